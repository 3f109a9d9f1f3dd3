//! Where receipts lie. A receipt is never written over another, and never to a source that cannot take it.

use std::ffi::OsStr;
use std::fs;
use std::io;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use strongroom_i18n::text_file;
use strongroom_types::{ItemDigest, ItemId};

use super::station::UploadStateFolder;
use super::{IngestError, ReceiptDestination};
use strongroom_files::file;

const ENDING: &str = ".receipt";
/// Digits of the digest in a name: with so many no two receipts of a folder are taken for one another.
const DIGEST_DIGITS: usize = 24;
/// Most bytes of the original's name in that of its receipt: a name has 255, and there is more in it.
const NAME_BYTES_MAX: usize = 200;

/// The receipt in `folder` of the original with this digest, whatever the original was called. A missing folder has no
/// receipt.
pub fn find_receipt_by_digest(folder: &Path, blake3: &ItemDigest) -> io::Result<Option<PathBuf>> {
    Ok(list_receipts_with_digest(folder, blake3)?.into_iter().next())
}

fn list_receipts_with_digest(folder: &Path, blake3: &ItemDigest) -> io::Result<Vec<PathBuf>> {
    let ending = digest_suffix(blake3);
    let mut found = Vec::new();
    let entries = match fs::read_dir(folder) {
        Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(found),
        entries => entries?,
    };
    for entry in entries {
        let entry = entry?;
        if entry.file_name().to_str().is_some_and(|name| name.ends_with(&ending)) {
            found.push(entry.path());
        }
    }
    Ok(found)
}

/// Whether a receipt has the name of one that lies in a folder of receipts, without its original.
#[must_use]
pub fn has_digest_suffix(receipt: &Path) -> bool {
    let name = receipt.file_name().and_then(OsStr::to_str).and_then(|name| name.strip_suffix(ENDING));
    let digits = name.and_then(|name| name.rsplit_once('~')).map_or("", |(_, digits)| digits);
    digits.len() == DIGEST_DIGITS && digits.bytes().all(|digit| digit.is_ascii_hexdigit())
}

/// Places for the receipt of one original, the wanted one first. All of it blocks.
#[derive(Clone)]
pub(super) struct Places {
    pub(super) original: PathBuf,
    /// The original's name as people read it.
    pub(super) name: String,
    pub(super) wanted: ReceiptDestination,
    pub(super) station: Arc<UploadStateFolder>,
    pub(super) on_card: bool,
}

impl Places {
    /// The receipt that may stand beside the original.
    pub(super) fn read_beside_original(&self) -> Option<(PathBuf, Vec<u8>)> {
        let path = file::with_suffix(&self.original, ENDING);
        // If it cannot be read, it is no receipt: it may be a folder of that name, or the name may be too long.
        let there = if self.on_card {
            text_file::read_bytes(&path).ok()
        } else {
            file::read_and_sync(&path).unwrap_or_default()
        };
        there.map(|receipt| (path, receipt))
    }

    /// The same, where it is wanted there: not on a card, which is cleared with all that lies on it.
    pub(super) fn read_beside_if_stored_there(&self) -> Option<(PathBuf, Vec<u8>)> {
        if self.wanted == ReceiptDestination::Beside && !self.on_card { self.read_beside_original() } else { None }
    }

    /// The receipt of a known original, where an earlier run put it.
    pub(super) fn read_from_receipt_folder(
        &self,
        item: ItemId,
        blake3: &ItemDigest,
    ) -> Result<Option<(PathBuf, Vec<u8>)>, IngestError> {
        let Some(folder) = self.receipt_folder() else { return Ok(None) };
        for name in [self.name_with_item_id(item, blake3), self.name_in_folder(blake3)] {
            let path = folder.join(name);
            if let Some(receipt) = file::read_and_sync(&path).map_err(IngestError::file_error_mapper("read", &path))? {
                return Ok(Some((path, receipt)));
            }
        }
        Ok(None)
    }

    /// Keeps a receipt durably; answers where.
    pub(super) fn write_receipt(
        &self,
        item: ItemId,
        blake3: &ItemDigest,
        receipt: &[u8],
    ) -> Result<Option<PathBuf>, IngestError> {
        let beside = file::with_suffix(&self.original, ENDING);
        if self.wanted == ReceiptDestination::Beside && !self.on_card && write_if_absent(&beside, receipt).is_ok() {
            return Ok(Some(beside));
        }
        let Some(folder) = self.receipt_folder() else { return Ok(None) };
        let path = folder.join(self.name_in_folder(blake3));
        match file::create_folder_durably(&folder).and_then(|()| write_if_absent(&path, receipt)) {
            // The same bytes under the same name are another item: of another cluster, or two empty recordings.
            Err(error) if error.kind() == io::ErrorKind::AlreadyExists => {
                let path = folder.join(self.name_with_item_id(item, blake3));
                file::replace_atomically(&path, receipt).map_err(IngestError::file_error_mapper("write", &path))?;
                Ok(Some(path))
            }
            put => put.map(|()| Some(path.clone())).map_err(IngestError::file_error_mapper("write", &path)),
        }
    }

    /// Where [`Self::write_receipt`] would put a receipt, for a caller that writes many at once. Fails if another receipt may be
    /// in the way.
    pub(super) fn vacant_path(&self, blake3: &ItemDigest) -> io::Result<Option<PathBuf>> {
        let Some(folder) = self.receipt_folder() else { return Ok(None) };
        let vacant = |path: PathBuf| {
            if path.try_exists()? { Err(io::Error::from(io::ErrorKind::AlreadyExists)) } else { Ok(path) }
        };
        let apart = vacant(folder.join(self.name_in_folder(blake3)))?;
        if self.wanted == ReceiptDestination::Beside && !self.on_card {
            let beside = vacant(file::with_suffix(&self.original, ENDING))?;
            if rustix::fs::access(beside.with_file_name("."), rustix::fs::Access::WRITE_OK).is_ok() {
                return Ok(Some(beside));
            }
        }
        file::create_folder_durably(&folder).map(|()| Some(apart))
    }

    /// Renames the receipts of an item that the cluster has lost. They prove that it was taken in, so they stay in their folders.
    pub(super) fn rename_receipts_as_lost(&self, item: ItemId, blake3: &ItemDigest) -> Result<(), IngestError> {
        if !self.on_card {
            // The folder of the original may take no change.
            let _ = rename_as_lost(&file::with_suffix(&self.original, ENDING), item);
        }
        let Some(folder) = self.receipt_folder() else { return Ok(()) };
        let paths =
            list_receipts_with_digest(&folder, blake3).map_err(IngestError::file_error_mapper("read", &folder))?;
        paths
            .iter()
            .try_for_each(|path| rename_as_lost(path, item).map_err(IngestError::file_error_mapper("write", path)))
    }

    /// The folder for what does not lie beside its original.
    fn receipt_folder(&self) -> Option<PathBuf> {
        match &self.wanted {
            ReceiptDestination::Beside => Some(self.station.receipts_folder()),
            ReceiptDestination::In(folder) => Some(folder.clone()),
            ReceiptDestination::Nowhere => None,
        }
    }

    /// `MOV0001.MP4~50c1ce5cd4c5b65a4e02f304.receipt`: every card has a MOV0001.MP4.
    fn name_in_folder(&self, blake3: &ItemDigest) -> String {
        self.truncated_name(NAME_BYTES_MAX) + &digest_suffix(blake3)
    }

    /// The same with the item, where another item's receipt has that name.
    fn name_with_item_id(&self, item: ItemId, blake3: &ItemDigest) -> String {
        let item = format!("~{item}");
        self.truncated_name(NAME_BYTES_MAX - item.len()) + &item + &digest_suffix(blake3)
    }

    fn truncated_name(&self, bytes: usize) -> String {
        let name = self.name.replace(['/', '\0'], "_");
        let end = (0..=bytes.min(name.len())).rev().find(|end| name.is_char_boundary(*end)).unwrap_or(0);
        name[..end].to_owned()
    }
}

fn digest_suffix(blake3: &ItemDigest) -> String {
    format!("~{}{ENDING}", &blake3.to_string()[..DIGEST_DIGITS])
}

/// Renames a receipt if it names `item`. It is not verified: after a restore the policy may be another.
fn rename_as_lost(path: &Path, item: ItemId) -> io::Result<()> {
    let Some(receipt) = file::read_and_sync(path)? else { return Ok(()) };
    let names_item = String::from_utf8_lossy(&receipt).contains(&item.to_string());
    if !names_item {
        return Ok(());
    }
    // With its digest in the name, it can replace nothing but its own copy.
    let digest = blake3::hash(&receipt).to_hex();
    fs::rename(path, path.with_file_name(format!("{item}-{}{ENDING}.lost", &digest[..DIGEST_DIGITS])))?;
    file::sync_parent_folder(path)
}

/// Puts a receipt where nothing else lies.
fn write_if_absent(path: &Path, receipt: &[u8]) -> io::Result<()> {
    match file::read_and_sync(path)? {
        None => file::replace_atomically(path, receipt),
        Some(there) if there == receipt => Ok(()),
        Some(_) => Err(io::ErrorKind::AlreadyExists.into()),
    }
}
