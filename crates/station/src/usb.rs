//! USB devices and their disks, as sysfs lists them.

use std::fs;
use std::os::unix::fs::MetadataExt as _;
use std::path::{Path, PathBuf};

use serde::{Deserialize, Serialize};

/// A device that is no hub.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Device {
    /// Its controller and the way through the hubs, such as `0000:00:14.0/2.3`. Unlike a bus number, that outlasts a reboot.
    pub port: String,
    /// Vendor and product, such as `0e8d:0002`.
    pub id: String,
    pub(crate) place: Place,
    /// Its partitions, and its disks that have none.
    pub(crate) volumes: Vec<Place>,
}

/// A folder of sysfs. A device plugged in later may get the same path, but not the same inode.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Place {
    pub(crate) path: PathBuf,
    inode: u64,
}

/// The devices that are plugged in now.
#[must_use]
pub fn plugged_devices() -> Vec<Device> {
    let mut blocks = list_sysfs_entries("/sys/class/block");
    blocks.retain(|block| block.path.to_string_lossy().contains("/usb") && block.is_present_with_medium());
    // Many cameras also show a CD-ROM with their driver.
    blocks.retain(|block| !block.path.file_name().is_some_and(|name| name.as_encoded_bytes().starts_with(b"sr")));
    let is_volume = |block: &&Place| blocks.iter().all(|other| other.path.parent() != Some(&block.path));
    let device = |place: Place| {
        // Interfaces have no such file, and root hubs are hubs.
        place.read_attribute("bDeviceClass").filter(|class| class != "09")?;
        let is_bus =
            |folder: &&Path| folder.file_name().is_some_and(|name| name.as_encoded_bytes().starts_with(b"usb"));
        let controller = place.path.ancestors().find(is_bus)?.parent()?.file_name()?.to_string_lossy();
        Some(Device {
            port: format!("{controller}/{}", place.read_attribute("devpath")?),
            id: format!("{}:{}", place.read_attribute("idVendor")?, place.read_attribute("idProduct")?),
            volumes: blocks
                .iter()
                .filter(|block| block.path.starts_with(&place.path))
                .filter(is_volume)
                .cloned()
                .collect(),
            place,
        })
    };
    list_sysfs_entries("/sys/bus/usb/devices").into_iter().filter_map(device).collect()
}

fn list_sysfs_entries(folder: &str) -> Vec<Place> {
    let place = |entry: fs::DirEntry| {
        let path = entry.path().canonicalize().ok()?;
        Some(Place { inode: path.metadata().ok()?.ino(), path })
    };
    let mut places: Vec<_> = fs::read_dir(folder).into_iter().flatten().flatten().filter_map(place).collect();
    places.sort_by(|one, other| one.path.cmp(&other.path));
    places
}

impl Place {
    pub(crate) fn read_attribute(&self, name: &str) -> Option<String> {
        Some(fs::read_to_string(self.path.join(name)).ok()?.trim().to_owned())
    }

    /// Whether this very disk is still there, with a medium in it.
    pub(crate) fn is_present_with_medium(&self) -> bool {
        self.path.metadata().is_ok_and(|found| found.ino() == self.inode)
            && self.read_attribute("size").is_some_and(|size| size != "0")
    }
}
