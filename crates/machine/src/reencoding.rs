//! The conditions for re-encoding the chunks of a narrow volume, and for retiring and releasing that volume.

use std::sync::Arc;

use strongroom_custody::{
    base::clock,
    item::{loss, manifest},
    registers::backups,
    relocation::ReencodeChunks,
};
use strongroom_topology::{
    moves,
    narrow::{self, Stage},
    read,
};
use strongroom_types::{
    Cite, Message, Reason, Refusal, VolumeId, limits, msg,
    rows::{RowError, Rows},
};

use crate::StoredChunk;

/// Old shards stay at least this long: for reads in flight, and for a restore from a lagging node.
pub const KEPT_MS: i64 = 24 * 3600 * 1000;

/// Whether manifests, moves and backups let a volume go to this stage.
pub fn may_enter_stage(rows: &dyn Rows, volume: VolumeId, next: Stage) -> Result<bool, RowError> {
    Ok(match (next, narrow::reencoding_of_volume(rows, volume)?.map(|row| row.stage)) {
        (Stage::Leaving, _) => true,
        (Stage::Retired(_), _) => {
            manifest::items_in_volume(rows, volume, None, 1)?.is_empty()
                && moves::move_of_volume(rows, volume)?.is_none()
                && moves::moves_with_kept_old_place(rows, volume)?.is_empty()
        }
        (Stage::Released, Some(Stage::Retired(at))) => {
            let has_only_newer = |folder: &backups::FolderRow| {
                !folder.holds_older
                    && folder.complete.is_some_and(|newest| newest.at.ms_since(at) > folder.said.keep_ms)
            };
            clock::read(rows)?.wall.ms_since(at) >= KEPT_MS && backups::list_folders(rows)?.iter().all(has_only_newer)
                && narrow::is_volume_newer_than_restore(rows, volume)?
                // The old shards may be the last ones of a lost item.
                && loss::list_not_written_off(rows, 1)?.is_empty()
        }
        (Stage::Released, Some(Stage::Leaving | Stage::Released) | None) => false,
    })
}

/// Refuses a command that would re-encode chunks of a volume that is not being emptied, or into one that is no better.
pub(crate) fn refusal_if_not_allowed(rows: &dyn Rows, told: &ReencodeChunks) -> Result<Option<Refusal>, RowError> {
    let from = read::volume(rows, told.from)?.map(Arc::new);
    let (Some(from), Some(_)) = (from, narrow::reencoding_of_volume(rows, told.from)?) else {
        return Ok(Some(no_better_volume_refusal()));
    };
    for run in told.step.runs.iter().take(limits::PROGRESS_CHUNKS) {
        if let Some(chunk) = StoredChunk::load_one(rows, &from, told.item, run.first)?
            && !is_better_volume(rows, &chunk, run.volume)?
        {
            return Ok(Some(no_better_volume_refusal()));
        }
    }
    Ok(None)
}

/// Whether the chunk would not be narrow in `to`, and `to` has at least as much redundancy as the chunk's scheme.
pub fn is_better_volume(rows: &dyn Rows, chunk: &StoredChunk, to: VolumeId) -> Result<bool, RowError> {
    let (Some(to), Some(class)) = (read::volume(rows, to)?, read::class(rows, &chunk.volume.class)?) else {
        return Ok(false);
    };
    Ok(narrow::reencoding_of_volume(rows, to.id)?.is_none()
        && !narrow::is_narrow(&class, &to, chunk.plain_bytes)
        && moves::remaining_redundancy(rows, to.id)? >= Some(chunk.volume.scheme.parity_shards()))
}

/// The refusal while no better volume can take a chunk.
#[must_use]
pub fn no_better_volume_refusal() -> Refusal {
    Refusal::new(Reason::PromiseUnmet, Cite::NONE, msg!("reencoding-waits"), Message::none())
}
