//! The kernel and systemd of this machine, against the oldest that the product and its units are made for.

use std::fs;
use std::path::Path;
use std::process::Command;

use strongroom_types::{Joint, Message, msg};

const KERNEL_MIN: [u32; 2] = [4, 19];
const SYSTEMD_MIN: u32 = 243;

pub struct Platform {
    pub kernel: String,
    /// None where it is not what started the machine.
    pub systemd: Option<u32>,
    /// Places of swap that are neither memory nor a dm-crypt device.
    pub open_swaps: Vec<String>,
    /// Only under cgroup v2 does `MemorySwapMax` keep a service out of swap.
    pub can_deny_swap: bool,
}

impl Platform {
    #[must_use]
    pub fn detect() -> Self {
        let read = |path| fs::read_to_string(path).unwrap_or_default();
        let systemd = || {
            let ran = Command::new("systemctl").arg("--version").output().ok()?;
            numbers_in_text(&String::from_utf8_lossy(&ran.stdout)).next()
        };
        Self {
            kernel: read("/proc/sys/kernel/osrelease").trim().to_owned(),
            systemd: Path::new("/run/systemd/system").is_dir().then(systemd).flatten(),
            open_swaps: unencrypted_swaps(&read("/proc/swaps")),
            can_deny_swap: Path::new("/sys/fs/cgroup/cgroup.controllers").exists(),
        }
    }

    /// What is too old, each with its remedy.
    #[must_use]
    pub fn too_old_warnings(&self) -> Vec<Message> {
        let kernel: Vec<_> = numbers_in_text(&self.kernel).take(2).collect();
        let oldest = format!("{}.{}", KERNEL_MIN[0], KERNEL_MIN[1]);
        let kernel = (!kernel.is_empty() && kernel[..] < KERNEL_MIN[..])
            .then(|| msg!("platform-too-old", program = "Linux", version = self.kernel, oldest));
        let systemd = self.systemd.filter(|version| *version < SYSTEMD_MIN).map(|version| {
            let version = version.to_string();
            let oldest = SYSTEMD_MIN.to_string();
            msg!("platform-too-old", program = "systemd", version, oldest)
        });
        kernel.into_iter().chain(systemd).collect()
    }

    /// The warning about swap that is not encrypted, if there is any.
    #[must_use]
    pub fn swap_warning(&self) -> Option<Message> {
        let places = Joint::Comma.join(&self.open_swaps);
        match (self.open_swaps.is_empty(), self.can_deny_swap) {
            (true, _) => None,
            (false, true) => Some(msg!("doctor-swap-open", places)),
            (false, false) => Some(msg!("platform-swap-not-denied", places)),
        }
    }
}

/// Whether the kernel has a file system now. A module counts once a mount has asked for it.
#[must_use]
pub fn has_file_system(name: &str) -> bool {
    fs::read_to_string("/proc/filesystems").is_ok_and(|listed| listed.split_whitespace().any(|word| word == name))
}

fn numbers_in_text(text: &str) -> impl Iterator<Item = u32> {
    text.split(|letter: char| !letter.is_ascii_digit()).filter_map(|digits| digits.parse().ok())
}

fn unencrypted_swaps(listed: &str) -> Vec<String> {
    let is_safe = |device: &str| {
        device.starts_with("zram")
            || fs::read(Path::new("/sys/block").join(device).join("dm/uuid")).is_ok_and(|id| id.starts_with(b"CRYPT-"))
    };
    let places = listed.lines().skip(1).filter_map(|line| line.split_whitespace().next());
    places.filter(|place| !place.strip_prefix("/dev/").is_some_and(is_safe)).map(str::to_owned).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn platform(kernel: &str, systemd: Option<u32>) -> Platform {
        Platform { kernel: kernel.to_owned(), systemd, open_swaps: Vec::new(), can_deny_swap: false }
    }

    #[test]
    fn swap_in_memory_is_safe_and_on_a_disk_is_not() {
        let listed = "Filename\tType\tSize\n/dev/zram0 partition 8\n/swapfile   file\t8\n/dev/sda2 partition 8\n";
        assert_eq!(unencrypted_swaps(listed), ["/swapfile", "/dev/sda2"]);
        let mut platform = platform("6.1.0", None);
        assert!(platform.swap_warning().is_none());
        platform.open_swaps = unencrypted_swaps(listed);
        assert!(platform.swap_warning().is_some_and(|warning| warning.render_english().contains("cgroup v1")));
    }

    #[test]
    fn only_what_is_older_than_stated_is_named() {
        for (kernel, systemd, count) in [
            ("4.19.90-52.22.v2207.ky10.aarch64", Some(243), 0),
            ("5.4.18", None, 0),
            ("10.1.0", Some(257), 0),
            ("", None, 0),
            ("4.9.337", Some(243), 1),
            ("3.10.0-1160.el7.x86_64", Some(219), 2),
        ] {
            assert_eq!(platform(kernel, systemd).too_old_warnings().len(), count, "{kernel}");
        }
    }
}
