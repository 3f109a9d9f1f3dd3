//! Takes an original from an earlier carrier in place of the cluster. Only its length and both digests say which file
//! it is, because names change.

use std::fs::{self, File, OpenOptions};
use std::io;
use std::path::Path;

use strongroom_files::file;

use super::part::{self, Part, Wanted};
use super::{CopyOutError, PART_ENDING};

/// Writes the original to `to`, unless that is there already or no file in `folder` has its bytes.
pub(super) fn copy_matching_original(folder: &Path, wanted: &Wanted, to: &Path) -> Result<(), CopyOutError> {
    if to.exists() {
        return Ok(());
    }
    for entry in fs::read_dir(folder).map_err(CopyOutError::file_error_mapper("read", folder))? {
        let from = entry.map_err(CopyOutError::file_error_mapper("read", folder))?.path();
        if from.is_file()
            && part::describe_file_mismatch(&from, wanted)
                .map_err(CopyOutError::file_error_mapper("read", &from))?
                .is_none()
        {
            let differs = copy_and_verify(&from, wanted, to).map_err(CopyOutError::file_error_mapper("write", to))?;
            return differs.map_or(Ok(()), |detail| Err(CopyOutError::WrongBytes { item: wanted.item, detail }));
        }
    }
    Ok(())
}

/// Writes over what a broken run has left, and verifies the copy like one from the cluster.
fn copy_and_verify(from: &Path, wanted: &Wanted, to: &Path) -> io::Result<Option<strongroom_types::Message>> {
    let path = file::with_suffix(to, PART_ENDING);
    io::copy(&mut File::open(from)?, &mut OpenOptions::new().write(true).create(true).truncate(false).open(&path)?)?;
    Part::open(&path, wanted)?.verify_and_rename(wanted, to)
}
