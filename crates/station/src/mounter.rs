//! The one part that needs root: it mounts the cards at the configured ports, and nothing else, for the service.
//!
//! A card is mounted read-only, because a writable mount changes it. It reads no file and talks to no cluster.
//! `crate::card` describes what the service sees.

use std::convert::Infallible;
use std::fs;
use std::io::{self, BufRead as _, BufReader, Read as _, Seek as _, Write as _};
use std::os::unix::fs::{DirBuilderExt as _, MetadataExt as _, PermissionsExt as _, symlink};
use std::os::unix::net::{UnixListener, UnixStream};
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};
use std::sync::{Arc, Mutex};
use std::thread::sleep;
use std::time::{Duration, Instant};

use serde::Deserialize;
use strongroom_client::Failure;
use strongroom_files::file;
use strongroom_host::platform;
use strongroom_types::{UnixMillis, msg};

use crate::card::{self, DONE, Note, SOCKET};
use crate::config::{Bay, Config};
use crate::journal;
use crate::threads::{lock, spawn_detached_thread};
use crate::usb::{self, Device, Place};

const POLL_INTERVAL: Duration = Duration::from_secs(1);
/// A camera may leave the bus for so many polls when it is unlocked, and come back as another device.
const AWAY_POLLS_MAX: u32 = 4;
/// A device that shows no disk for so long is told so.
const DISK_TIMEOUT: Duration = Duration::from_secs(30);
const PROGRAM_TIMEOUT: Duration = Duration::from_secs(60);
const OUTPUT_BYTES_MAX: u64 = 64 << 10;
/// In the folder of mounts: where the cards really are.
const CARDS: &str = ".cards";

/// A file system, and its options for names.
type Kind = (&'static str, &'static str);
/// A Chinese camera writes short names in GBK.
const FAT_GBK: Kind = ("vfat", "utf8,codepage=936");
/// A kernel without that code page still reads the long names.
const FAT: Kind = ("vfat", "utf8");
const EXFAT: Kind = ("exfat", "iocharset=utf8");

/// The output of an unlock program.
#[derive(Deserialize)]
struct Unlocked {
    serial: Option<String>,
    /// The camera's time, read just before it is printed.
    clock: Option<String>,
    battery: Option<u8>,
}

struct Mounter {
    config: Config,
    now: fn() -> UnixMillis,
    devices: Mutex<Vec<Device>>,
    /// For each bay.
    cards: Vec<Mutex<Option<Mounted>>>,
}

/// The card that the service sees at a bay.
struct Mounted {
    root: PathBuf,
    /// Each volume with its place and its file system.
    volumes: Vec<(Place, PathBuf, Kind)>,
}

/// Mounts and unmounts until the process is ended. The next one takes down what this one leaves.
pub fn run(config: Config, now: fn() -> UnixMillis) -> Result<Infallible, Failure> {
    if !rustix::process::geteuid().is_root() {
        return Err(Failure::usage(msg!("station-mount-needs-root")));
    }
    let socket = config.mounts.join(SOCKET);
    if UnixStream::connect(&socket).is_ok() {
        return Err(Failure::failed(msg!("station-runs-already", path = config.mounts.display())));
    }
    // Root follows the links in it.
    if config.mounts.metadata().is_ok_and(|found| found.uid() != 0 || found.mode() & 0o022 != 0) {
        return Err(Failure::usage(msg!("station-mounts-not-roots", path = config.mounts.display())));
    }
    let listener = reset_mounts_and_bind_socket(&config).map_err(Failure::file_error_mapper("open", &config.mounts))?;
    let cards = config.bays.iter().map(|_| Mutex::default()).collect();
    let mounter = Arc::new(Mounter { config, now, devices: Mutex::default(), cards });
    for index in 0..mounter.config.bays.len() {
        let mounter = Arc::clone(&mounter);
        spawn_detached_thread(move || mounter.keep_mounting_cards_in_bay(index));
    }
    let serving = Arc::clone(&mounter);
    spawn_detached_thread(move || {
        for stream in listener.incoming().flatten() {
            let mounter = Arc::clone(&serving);
            spawn_detached_thread(move || drop(mounter.serve_writable_request(&stream)));
        }
    });
    loop {
        let devices = usb::plugged_devices();
        *lock(&mounter.devices) = devices;
        sleep(POLL_INTERVAL);
    }
}

fn reset_mounts_and_bind_socket(config: &Config) -> io::Result<UnixListener> {
    let cards = config.mounts.join(CARDS);
    let socket = config.mounts.join(SOCKET);
    fs::DirBuilder::new().recursive(true).mode(0o750).create(&cards)?;
    config.bays.iter().try_for_each(|bay| file::remove_if_exists(&config.mounts.join(&bay.name)))?;
    fs::read_dir(&cards)?.flatten().for_each(|left| unmount_and_remove_folders(&left.path()));
    file::remove_if_exists(&socket)?;
    let listener = UnixListener::bind(&socket)?;
    fs::set_permissions(&socket, fs::Permissions::from_mode(0o660))?;
    Ok(listener)
}

impl Mounter {
    fn keep_mounting_cards_in_bay(&self, index: usize) {
        let bay = &self.config.bays[index];
        let card = &self.cards[index];
        let mut before = None::<Device>;
        let mut since = Instant::now();
        let mut away_polls = 0_u32;
        let mut unlocked = None::<(&str, Note)>;
        loop {
            sleep(POLL_INTERVAL);
            let device = lock(&self.devices).iter().find(|device| bay.ports.contains(&device.port)).cloned();
            let unlocks = |device: &Device| {
                self.config.models.iter().find(|model| model.unlock.is_some() && model.has_usb_id(&device.id))
            };
            let model = device.as_ref().and_then(unlocks);
            away_polls = if device.is_none() { away_polls.saturating_add(1) } else { 0 };
            // One camera's answer must not count for the next.
            unlocked.take_if(|(name, _)| {
                away_polls > AWAY_POLLS_MAX || (device.is_some() && model.is_none_or(|model| model.name != *name))
            });
            if device != before {
                if let Some(mounted) = lock(card).take() {
                    tracing::info!(bay = bay.name, "a card has left");
                    let _ = file::remove_if_exists(&self.config.mounts.join(&bay.name));
                    unmount_and_remove_folders(&mounted.root);
                }
                // Disks and partitions appear one by one, so it has to look the same twice.
                (before, since) = (device, Instant::now());
                continue;
            }
            let Some(device) = device else { continue };
            if lock(card).is_some() {
                continue;
            }
            // It is asked also where it is a disk already, as after a restart: its answer may be all that tells who it is.
            if let Some(model) = model
                && unlocked.is_none()
                && let Some(program) = &model.unlock
            {
                let note = self
                    .run_unlock_program(program, &device)
                    .unwrap_or_else(|error| Note { error: Some(error.to_string()), ..Note::default() });
                (unlocked, since) = (Some((model.name.as_str(), note)), Instant::now());
            } else if !device.volumes.is_empty() || since.elapsed() > DISK_TIMEOUT {
                let note = unlocked.take().map(|(_, note)| note).unwrap_or_default();
                match self.mount_and_publish_card(bay, &device, note) {
                    Ok(mounted) => *lock(card) = Some(mounted),
                    Err(error) => tracing::error!(bay = bay.name, %error, "a card cannot be shown to the service"),
                }
            }
        }
    }

    fn run_unlock_program(&self, program: &Path, device: &Device) -> io::Result<Note> {
        let said: Unlocked =
            serde_json::from_str(&run_for_output_with_timeout(Command::new(program).arg(&device.place.path))?)?;
        let clock = said.clock.map(|clock| clock.parse::<UnixMillis>()).transpose().map_err(io::Error::other)?;
        Ok(Note {
            usb_ids: vec![device.id.clone()],
            unlocked: said.serial,
            offset_ms: clock.map(|clock| clock.ms_since((self.now)())),
            battery_percent: said.battery,
            ..Note::default()
        })
    }

    /// Mounts all volumes or none: a card that is shown in part would look as if nothing else were on it.
    fn mount_and_publish_card(&self, bay: &Bay, device: &Device, mut note: Note) -> io::Result<Mounted> {
        let root = self.config.mounts.join(CARDS).join(journal::new_id());
        fs::create_dir(&root)?;
        note.usb_ids.push(device.id.clone());
        note.serials.extend(device.place.read_attribute("serial"));
        // An extended partition holds only the table of others.
        let places = device.volumes.iter().filter(|place| place.read_attribute("size").as_deref() != Some("2"));
        // No camera records on the image of a disc, which some show as a disk.
        let places: Vec<_> =
            places.filter(|place| probe_blkid_tag(place, "TYPE").as_deref() != Some("iso9660")).collect();
        let mut volumes = Vec::new();
        let mounted = places.iter().enumerate().try_for_each(|(index, place)| {
            let at = if places.len() == 1 { root.clone() } else { root.join((index + 1).to_string()) };
            fs::create_dir_all(&at)?;
            let first = |kind| mount_volume(place, &at, kind, "ro").map(|()| kind);
            let kind = first(FAT_GBK).or_else(|_| first(FAT)).or_else(|_| first(EXFAT)).map_err(|error| {
                let is_exfat = probe_blkid_tag(place, "TYPE").as_deref() == Some("exfat");
                if is_exfat && !platform::has_file_system("exfat") { io::Error::other(card::NO_EXFAT) } else { error }
            })?;
            note.serials.extend(probe_blkid_tag(place, "LABEL"));
            volumes.push(((*place).clone(), at, kind));
            Ok::<_, io::Error>(())
        });
        note.serials.retain(|serial| !serial.is_empty());
        note.error = match mounted {
            Ok(()) if volumes.is_empty() => Some(note.error.unwrap_or_default()),
            Ok(()) => note.error,
            Err(error) => Some(error.to_string()),
        };
        note.volumes = volumes.iter().map(|(place, ..)| place.clone()).collect();
        tracing::info!(
            bay = bay.name,
            usb_id = device.id,
            volumes = volumes.len(),
            error = note.error,
            "a device has come"
        );
        let entry = self.config.mounts.join(&bay.name);
        let shown = file::replace_atomically(&card::mounter_note_path(&entry), &serde_json::to_vec(&note)?)
            .and_then(|()| symlink(&root, &entry));
        shown.inspect_err(|_| unmount_and_remove_folders(&root))?;
        Ok(Mounted { root, volumes })
    }

    /// Makes the card that a connection names writable, until the service has no more to say or has ended.
    fn serve_writable_request(&self, mut stream: &UnixStream) -> io::Result<()> {
        stream.set_read_timeout(Some(10 * PROGRAM_TIMEOUT))?;
        let mut lines = BufReader::new(stream.take(OUTPUT_BYTES_MAX));
        let mut name = String::new();
        lines.read_line(&mut name)?;
        let said =
            |done: io::Result<()>| done.map_or_else(|error| error.to_string().replace('\n', " "), |()| DONE.to_owned());
        let _ = writeln!(stream, "{}", said(self.remount_card(name.trim(), "rw")))
            .and_then(|()| lines.read_line(&mut String::new()));
        writeln!(stream, "{}", said(self.remount_card(name.trim(), "ro")))
    }

    /// Unmounting syncs the card and marks it clean. And unlike a remount, it reaches the service's own mount namespace.
    fn remount_card(&self, name: &str, mode: &str) -> io::Result<()> {
        for card in &self.cards {
            let card = lock(card);
            let Some(mounted) = card.as_ref().filter(|mounted| mounted.root.file_name().is_some_and(|own| own == name))
            else {
                continue;
            };
            let volumes = mounted.volumes.clone();
            drop(card);
            return volumes.iter().try_for_each(|(place, at, kind)| {
                run_for_output_with_timeout(Command::new("umount").arg(at))?;
                mount_volume(place, at, *kind, mode).inspect_err(|_| drop(mount_volume(place, at, *kind, "ro")))
            });
        }
        Err(io::ErrorKind::NotFound.into())
    }
}

/// Only the group of this process, which is the service's, may look at the card.
fn mount_volume(place: &Place, at: &Path, (kind, names): Kind, mode: &str) -> io::Result<()> {
    if !place.is_present_with_medium() {
        return Err(io::ErrorKind::NotFound.into());
    }
    let group = rustix::process::getegid().as_raw();
    let options = format!("{mode},nosuid,nodev,noexec,noatime,gid={group},dmask=007,fmask=117,time_offset=480,{names}");
    let only = if mode == "rw" { "-iw" } else { "-ir" };
    run_for_output_with_timeout(
        Command::new("mount").args([only, "-t", kind, "-o", &options]).arg(device_node_path(place)).arg(at),
    )
    .map(drop)
}

/// Unmounts a card and removes the empty folders that it was on. A folder that is not empty stays.
fn unmount_and_remove_folders(root: &Path) {
    let unmount = |at: &Path| run_for_output_with_timeout(Command::new("umount").arg("-l").arg(at)).is_ok();
    if !unmount(root) {
        for part in fs::read_dir(root).into_iter().flatten().flatten() {
            unmount(&part.path());
            let _ = fs::remove_dir(part.path());
        }
    }
    let _ = fs::remove_dir(root);
}

fn probe_blkid_tag(place: &Place, tag: &str) -> Option<String> {
    let said = run_for_output_with_timeout(
        Command::new("blkid").args(["-p", "-s", tag, "-o", "value"]).arg(device_node_path(place)),
    );
    said.ok().map(|said| said.trim().to_owned())
}

fn device_node_path(place: &Place) -> PathBuf {
    Path::new("/dev").join(place.path.file_name().unwrap_or_default())
}

/// Runs a program for a limited time, and returns what it printed.
fn run_for_output_with_timeout(command: &mut Command) -> io::Result<String> {
    let memory =
        || Ok::<_, io::Error>(fs::File::from(rustix::fs::memfd_create("output", rustix::fs::MemfdFlags::CLOEXEC)?));
    let out = memory()?;
    let errors = memory()?;
    let began = Instant::now();
    let mut child = command.stdin(Stdio::null()).stdout(out.try_clone()?).stderr(errors.try_clone()?).spawn()?;
    let status = loop {
        match child.try_wait()? {
            Some(status) => break status,
            None if began.elapsed() > PROGRAM_TIMEOUT => child.kill()?,
            None => {}
        }
        sleep(Duration::from_millis(20));
    };
    let mut file = if status.success() { out } else { errors };
    let mut bytes = Vec::new();
    file.rewind()?;
    file.take(OUTPUT_BYTES_MAX).read_to_end(&mut bytes)?;
    let text = String::from_utf8_lossy(&bytes).into_owned();
    if status.success() {
        Ok(text)
    } else {
        Err(io::Error::other(format!("{}: {status}: {}", command.get_program().display(), text.trim())))
    }
}
