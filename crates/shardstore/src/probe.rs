//! Tries a write on a disk that gets none, so that its state is always that of a recent write.
//!
//! An idle disk would otherwise hide that it has become read-only. And a full disk is given no shards, so it would never
//! show that it has room again.

use std::{io, sync::atomic::Ordering};

use strongroom_types::limits::DISK_BLOCK_BYTES;

use crate::{
    segment::{Staging, is_no_space},
    shared::Shared,
};

/// Writes as much as was last refused, or one block. The outcome counts like that of a put.
pub(crate) fn try_write(shared: &Shared, staging: &mut Staging) {
    if shared.failed.get().is_some() {
        return;
    }
    let size_bytes = shared.refused_bytes.load(Ordering::Relaxed).max(DISK_BLOCK_BYTES);
    match write_and_sync_zeros(shared, staging, size_bytes) {
        Ok(()) => shared.refused_bytes.store(0, Ordering::Relaxed),
        // The file holds no shard, so a sync that finds no space loses nothing.
        Err(error) if is_no_space(&error) => shared.note_no_space_for(size_bytes),
        // The process lacks something, and the disk was not asked.
        Err(error) if matches!(error.raw_os_error(), Some(libc::EMFILE | libc::ENFILE | libc::ENOMEM)) => {
            tracing::warn!(disk = %shared.disk, %error, "a write could not be tried");
        }
        Err(error) => {
            shared.stop_writes(format!("could not write a test file: {error}"));
        }
    }
}

fn write_and_sync_zeros(shared: &Shared, staging: &mut Staging, size_bytes: u64) -> io::Result<()> {
    if shared.measure_space()?.free_bytes < size_bytes {
        return Err(io::Error::from_raw_os_error(libc::ENOSPC));
    }
    let file = shared.files.create_unnamed(shared.segments.folder())?;
    staging.reset_at_offset(0);
    staging.append_zeros(&*file, usize::try_from(size_bytes).expect("a record fits into memory"))?;
    staging.flush_remainder(&*file)?;
    file.sync()
}
