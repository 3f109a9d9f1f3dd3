//! A disk is known by the id in its marker. Device names change between boots, so a folder of `node.toml` may hold
//! another of the node's disks than the one that is written beside it. The id and the capacity go with the disk.

use std::path::Path;

use strongroom_shardstore::{Disk, DiskConfig};
use strongroom_types::DiskId;

use crate::Config;

/// What a folder holds.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct HeldDisk {
    /// The index of the `[[disk]]` entry that describes it.
    pub entry_index: usize,
    /// By its marker, or else by that entry.
    pub id: Option<DiskId>,
}

impl Config {
    /// The id that the file writes beside this folder.
    #[must_use]
    pub fn disk_id_written_at(&self, folder: &Path) -> Option<DiskId> {
        self.named_disks.iter().find(|(path, _)| path == folder).map(|(_, id)| *id)
    }

    /// What each folder holds, in the order of the entries. Blocks to read the markers, but for that of the entry
    /// `unread`, whose disk may hang.
    #[must_use]
    pub fn identify_disks(&self, unread: Option<usize>) -> Vec<HeldDisk> {
        let own_marker = |(index, disk): (usize, &DiskConfig)| {
            let marker = if unread == Some(index) { None } else { Disk::read_marker(&disk.path).ok() }?;
            (marker.node == self.node).then_some(marker.disk)
        };
        let found: Vec<_> = self.disks.iter().enumerate().map(own_marker).collect();
        let written: Vec<_> = self.disks.iter().map(|disk| self.disk_id_written_at(&disk.path)).collect();
        match_folders_to_entries(&written, &found)
    }

    /// This configuration with each id and capacity at the folder where that disk is now. Blocks.
    #[must_use]
    pub(crate) fn with_disks_as_mounted(&self) -> Self {
        let mut mounted = Self { disks: Vec::new(), named_disks: Vec::new(), ..self.clone() };
        for (disk, held) in self.disks.iter().zip(self.identify_disks(None)) {
            mounted.disks.push(DiskConfig { path: disk.path.clone(), ..self.disks[held.entry_index].clone() });
            mounted.named_disks.extend(held.id.map(|id| (disk.path.clone(), id)));
        }
        mounted
    }
}

/// A folder gets the entry that names its disk. Failing that it keeps its own entry, or gets one that is left over.
fn match_folders_to_entries(written: &[Option<DiskId>], found: &[Option<DiskId>]) -> Vec<HeldDisk> {
    let mut free: Vec<usize> = (0..written.len()).collect();
    let mut claim = |is_wanted: &dyn Fn(usize) -> bool| {
        let position = free.iter().position(|entry| is_wanted(*entry))?;
        Some(free.remove(position))
    };
    let mut entries: Vec<_> = found.iter().map(|id| claim(&|entry| id.is_some() && written[entry] == *id)).collect();
    for (own, entry) in entries.iter_mut().enumerate() {
        *entry = entry.or_else(|| claim(&|entry| entry == own));
    }
    let held = |(entry, id): (Option<usize>, &Option<DiskId>)| {
        let entry_index = entry.or_else(|| claim(&|_| true)).expect("there are as many entries as folders");
        HeldDisk { entry_index, id: id.or(written[entry_index]) }
    };
    entries.into_iter().zip(found).map(held).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_entry_goes_with_its_disk_and_an_empty_folder_gets_that_of_a_missing_one() {
        let ids = |letters: &str| -> Vec<_> {
            letters.bytes().map(|letter| (letter != b'-').then(|| DiskId::new([letter; 16]))).collect()
        };
        for (written, found, entries, expected) in [
            ("abc", "abc", [0, 1, 2], "abc"),
            ("abc", "cab", [2, 0, 1], "cab"),
            ("abc", "bc-", [1, 2, 0], "bca"),
            ("abc", "c--", [2, 1, 0], "cba"),
            ("a--", "-b-", [0, 1, 2], "ab-"),
            ("abc", "xb-", [0, 1, 2], "xbc"),
        ] {
            let held = match_folders_to_entries(&ids(written), &ids(found));
            assert_eq!(held.iter().map(|disk| disk.entry_index).collect::<Vec<_>>(), entries, "{written} {found}");
            assert_eq!(held.iter().map(|disk| disk.id).collect::<Vec<_>>(), ids(expected), "{written} {found}");
        }
    }
}
