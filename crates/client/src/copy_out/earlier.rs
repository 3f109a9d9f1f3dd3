//! Takes an original from an earlier carrier in place of the cluster. Only its length and both digests say which file
//! it is, because names change.

use std::fs::{self, File, OpenOptions};
use std::io;
use std::path::Path;

use strongroom_files::file;

use super::part::{self, Part, Wanted};
use super::{CopyOutError, PART_ENDING};

/// Writes the original to `to`, unless that is there already or no file in `folder` has its bytes.
pub(super) fn take(folder: &Path, wanted: &Wanted, to: &Path) -> Result<(), CopyOutError> {
    if to.exists() {
        return Ok(());
    }
    for entry in fs::read_dir(folder).map_err(CopyOutError::file("read", folder))? {
        let from = entry.map_err(CopyOutError::file("read", folder))?.path();
        if from.is_file() && part::compare_file(&from, wanted).map_err(CopyOutError::file("read", &from))?.is_none() {
            let differs = copy(&from, wanted, to).map_err(CopyOutError::file("write", to))?;
            return differs.map_or(Ok(()), |detail| Err(CopyOutError::WrongBytes { item: wanted.item, detail }));
        }
    }
    Ok(())
}

/// Writes over what a broken run has left, and verifies the copy like one from the cluster.
fn copy(from: &Path, wanted: &Wanted, to: &Path) -> io::Result<Option<strongroom_types::Message>> {
    let path = file::beside(to, PART_ENDING);
    io::copy(&mut File::open(from)?, &mut OpenOptions::new().write(true).create(true).truncate(false).open(&path)?)?;
    Part::open(&path, wanted)?.finish(wanted, to)
}
