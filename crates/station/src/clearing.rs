//! The only deletion from a camera or a drop folder. Nothing is ever formatted or repaired.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};
use std::{fs, io};

use strongroom_files::file::{self, FileState};
use strongroom_types::{ItemDigest, ItemId};

use crate::link::Confirmed;

/// The facts that this docking has established about a file that was to be taken. The journal has no say.
pub(crate) struct Witnessed<'a> {
    pub(crate) path: &'a Path,
    /// How it looked before it was read.
    pub(crate) state: Option<FileState>,
    /// Its digest, where it was read whole.
    pub(crate) read: Option<ItemDigest>,
    /// The cluster's answer after it read the item back.
    pub(crate) confirmed: Option<&'a Confirmed>,
    pub(crate) is_clearable: bool,
}

/// The facts that hold for the whole docking.
#[derive(Clone, Copy)]
pub(crate) struct Conditions {
    pub(crate) is_switched_on: bool,
    /// Whether receipts were verified under the agency's policy.
    pub(crate) has_policy: bool,
    pub(crate) has_trouble: bool,
}

/// Files that may be deleted. Only [`plan_clearing`] makes one.
#[derive(Debug)]
pub(crate) struct Clearing(Vec<(PathBuf, FileState, ItemId)>);

/// A card is cleared only if every file was read whole in this docking, and the cluster has read each back and given a
/// receipt for those very bytes. A secret that the cluster has removed goes too.
pub(crate) fn plan_clearing<'a>(
    conditions: Conditions,
    files: impl Iterator<Item = Witnessed<'a>>,
) -> Option<Clearing> {
    let Conditions { is_switched_on: true, has_policy: true, has_trouble: false } = conditions else { return None };
    let mut clearing = Vec::new();
    for file in files {
        let state = file.state?;
        let read = file.read?;
        match file.confirmed? {
            Confirmed::Stored(receipt) if (receipt.blake3, receipt.size_bytes) == (read, state.size_bytes) => {
                clearing.extend(file.is_clearable.then(|| (file.path.to_owned(), state, receipt.item)));
            }
            Confirmed::Gone { of: Some((item, blake3)), .. } if *blake3 == read && file.is_clearable => {
                clearing.push((file.path.to_owned(), state, *item));
            }
            Confirmed::Gone { .. } => {}
            Confirmed::Stored(_) | Confirmed::Lost(_) => return None,
        }
    }
    Some(Clearing(clearing)).filter(|clearing| !clearing.0.is_empty())
}

impl Clearing {
    pub(crate) fn item_ids(&self) -> Vec<ItemId> {
        self.0.iter().map(|(.., item)| *item).collect::<BTreeSet<_>>().into_iter().collect()
    }

    /// Deletes each file that is still what was read, on a source that is still the same. `deleted` counts them.
    pub(crate) fn delete_files(&self, is_present: impl Fn() -> bool, deleted: &mut u64) -> io::Result<()> {
        let mut folders = std::collections::BTreeMap::new();
        for (path, state, _) in &self.0 {
            if !is_present() {
                return Err(io::ErrorKind::NotFound.into());
            }
            if FileState::from_metadata(&fs::symlink_metadata(path)?) == *state {
                fs::remove_file(path)?;
                *deleted += 1;
                folders.insert(path.parent(), path);
            }
        }
        folders.into_values().try_for_each(|path| file::sync_parent_folder(path))
    }
}

#[cfg(test)]
mod tests {
    use strongroom_client::{ReceiptFacts, SealedDescription};
    use strongroom_types::{ClusterId, RecordSeq, Sha256Digest, UnixMillis};

    use super::*;

    const ALL_WELL: Conditions = Conditions { is_switched_on: true, has_policy: true, has_trouble: false };

    fn stored_confirmation(digest: u8, size_bytes: u64) -> Confirmed {
        Confirmed::Stored(Box::new(ReceiptFacts {
            cluster: ClusterId::new([0; 16]),
            item: ItemId::new([digest; 16]),
            size_bytes,
            blake3: ItemDigest::new([digest; 32]),
            sha256: Sha256Digest::new([0; 32]),
            sealed_at: UnixMillis(0),
            record: RecordSeq(1),
            sealed_as: SealedDescription {
                device: "D1".parse().expect("a name"),
                unit: "U1".parse().expect("a name"),
                activity: None,
                recorded_start: UnixMillis(0),
                recorded_end: UnixMillis(0),
                quarantined: false,
                findings: Vec::new(),
                device_proof: None,
            },
        }))
    }

    #[test]
    fn one_doubt_keeps_the_whole_card_and_a_file_that_changed_stays() {
        let card = tempfile::tempdir().expect("a folder");
        let paths = ["a", "b"].map(|name| card.path().join(name));
        paths.iter().for_each(|path| fs::write(path, "film").expect("writes"));
        let states = paths.each_ref().map(|path| Some(FileState::from_metadata(&path.metadata().expect("is there"))));
        let good = stored_confirmation(1, 4);
        let decided = |conditions, read: Option<u8>, confirmed: Option<&Confirmed>| {
            let file = |index: usize, read: Option<u8>, confirmed| Witnessed {
                path: &paths[index],
                state: states[index],
                read: read.map(|digest| ItemDigest::new([digest; 32])),
                confirmed,
                is_clearable: true,
            };
            plan_clearing(conditions, [file(0, Some(1), Some(&good)), file(1, read, confirmed)].into_iter())
        };
        for conditions in [
            Conditions { is_switched_on: false, ..ALL_WELL },
            Conditions { has_policy: false, ..ALL_WELL },
            Conditions { has_trouble: true, ..ALL_WELL },
        ] {
            assert!(decided(conditions, Some(2), Some(&stored_confirmation(2, 4))).is_none());
        }
        for (read, confirmed) in [
            (None, Some(stored_confirmation(2, 4))),
            (Some(2), None),
            (Some(2), Some(stored_confirmation(3, 4))),
            (Some(2), Some(stored_confirmation(2, 5))),
            (Some(2), Some(Confirmed::Lost(None))),
        ] {
            assert!(decided(ALL_WELL, read, confirmed.as_ref()).is_none(), "{read:?} {confirmed:?}");
        }
        for (digest, count) in [(None, 1), (Some(3), 1), (Some(2), 2)] {
            let of = digest.map(|digest| (ItemId::new([2; 16]), ItemDigest::new([digest; 32])));
            let clearing = decided(ALL_WELL, Some(2), Some(&Confirmed::Gone { is_removed: false, of }));
            assert_eq!(
                clearing.expect("the other goes").item_ids().len(),
                count,
                "only the very bytes that are gone go too"
            );
        }

        let clearing = decided(ALL_WELL, Some(2), Some(&stored_confirmation(2, 4))).expect("both go");
        let mut deleted = 0;
        clearing.delete_files(|| false, &mut deleted).expect_err("another card is in the bay");
        fs::write(&paths[1], "film goes on").expect("writes");
        clearing.delete_files(|| true, &mut deleted).expect("deletes");
        assert_eq!((deleted, paths[0].exists(), paths[1].exists()), (1, false, true));
    }
}
