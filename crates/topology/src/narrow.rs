//! Volumes whose chunks are narrower than their class's scheme, because nodes were away when they were written.
//!
//! ```text
//!  narrow ── begin ──► closed, its chunks leave ── retire ──► counts for nothing ── release ──► its places are left
//! ```
//! A retired volume keeps its shards for restores of older metadata. `engine::reencoding` says when each step is due.

use minicbor::{Decode, Encode};
use strongroom_types::{
    Cite, ErasureScheme, Message, Reason, Refusal, ShardIndex, VolumeId, limits, msg,
    rows::{RowError, Rows, Table},
};

use crate::{
    ClassName,
    command::PlanMoves,
    losses,
    moves::{self, Availability},
    outcome::{Outcome, done_with_events},
    place::Candidates,
    read,
    row::{ClassRow, CloseReason, LEFT, META, VOLUMES, VacatedPlace, VolumeRow},
    volumes,
};

pub use crate::row::Stage;

const REENCODINGS: Table<VolumeId, Reencoding> = Table::new(189, "reencodings");

#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
pub struct Reencoding {
    #[n(0)]
    pub volume: VolumeId,
    /// Bytes of originals that have left it.
    #[n(1)]
    pub moved_bytes: u64,
    #[n(2)]
    pub stage: Stage,
}

/// Whether a chunk of this length would be cut into more data shards today. A short one is never cut.
#[must_use]
pub fn is_narrow(class: &ClassRow, volume: &VolumeRow, chunk_bytes: usize) -> bool {
    let is_meant_whole = volume.scheme.keeps_whole_chunks() && chunk_bytes <= limits::WHOLE_CHUNK_BYTES_MAX;
    !is_meant_whole
        && volume.scheme.data_shards() < class.widest.data_shards()
        && volume.scheme.parity_shards() <= class.widest.parity_shards()
}

/// Volumes with footage that is narrow, or may be: one of whole chunks usually has only short ones.
pub fn volumes_to_reencode(rows: &dyn Rows) -> Result<Vec<VolumeRow>, RowError> {
    let mut found = Vec::new();
    read::for_each_unabandoned_volume(rows, |volume| {
        let class = moves::read_class_of_volume(rows, &volume)?;
        if volume.user_bytes > 0
            && is_narrow(&class, &volume, limits::CHUNK_BYTES)
            // Where the old shards must stay, only more parity is worth a second copy.
            && (is_volume_newer_than_restore(rows, volume.id)? || volume.scheme.parity_shards() < class.widest.parity_shards() || reencoding_of_volume(rows, volume.id)?.is_some())
        {
            found.push(volume);
        }
        Ok(())
    })?;
    Ok(found)
}

/// Bytes of originals that are known to wait, at most.
pub fn bytes_awaiting_reencoding(rows: &dyn Rows) -> Result<u64, RowError> {
    let waiting = |volume: &VolumeRow| {
        Ok(match reencoding_of_volume(rows, volume.id)? {
            Some(row) => volume.user_bytes.saturating_sub(row.moved_bytes),
            None if volume.scheme.keeps_whole_chunks() => 0,
            None => volume.user_bytes,
        })
    };
    volumes_to_reencode(rows)?.iter().map(waiting).sum()
}

/// Whether the nodes and disks that take shards now can carry the scheme of every class.
pub fn all_classes_fit_full_width(rows: &dyn Rows, seen: &PlanMoves) -> Result<bool, RowError> {
    let standing = Availability::read(rows)?;
    let avoided = standing.avoided_places(seen);
    let candidates = Candidates::from_usable_nodes(standing.nodes(), avoided.as_avoid());
    Ok(read::classes(rows)?.iter().all(|class| candidates.widest_scheme(class) == Some(class.widest)))
}

/// The classes that are set to fewer data shards than the usual 4+2, although the nodes could carry that.
pub fn classes_below_usual_width(rows: &dyn Rows, seen: &PlanMoves) -> Result<Vec<ClassName>, RowError> {
    let usual = ErasureScheme::new(4, 2).expect("a scheme");
    let standing = Availability::read(rows)?;
    let avoided = standing.avoided_places(seen);
    let candidates = Candidates::from_usable_nodes(standing.nodes(), avoided.as_avoid());
    let is_outgrown = |class: &ClassRow| {
        let is_narrower =
            class.widest.data_shards() < usual.data_shards() && class.widest.parity_shards() == usual.parity_shards();
        is_narrower && candidates.widest_scheme(&ClassRow { widest: usual, ..class.clone() }) == Some(usual)
    };
    Ok(read::classes(rows)?.into_iter().filter(is_outgrown).map(|class| class.name).collect())
}

pub fn read_reencodings(rows: &dyn Rows) -> Result<Vec<Reencoding>, RowError> {
    read::all_rows(&REENCODINGS, rows, &())
}

pub fn reencoding_of_volume(rows: &dyn Rows, volume: VolumeId) -> Result<Option<Reencoding>, RowError> {
    REENCODINGS.read(rows, &volume)
}

/// Whether a volume is empty for good.
pub fn is_volume_retired(rows: &dyn Rows, volume: VolumeId) -> Result<bool, RowError> {
    Ok(reencoding_of_volume(rows, volume)?.is_some_and(|row| row.stage != Stage::Leaving))
}

/// Whether a permit can ever cover its places. Those from before a restore may hold footage that the rows do not know.
pub fn is_volume_newer_than_restore(rows: &dyn Rows, volume: VolumeId) -> Result<bool, RowError> {
    Ok(Some(volume) >= META.read(rows, &())?.and_then(|meta| meta.kept_below))
}

/// The refusal of a step that is not the next one, or not due.
#[must_use]
pub fn step_not_due_refusal(volume: VolumeId) -> Refusal {
    Refusal::new(Reason::WrongState, Cite::NONE, msg!("reencoding-step-not-due", volume), Message::none())
}

pub(crate) fn add_reencoded_bytes(rows: &mut dyn Rows, volume: VolumeId, bytes: u64) -> Outcome {
    let row = reencoding_of_volume(rows, volume)?.ok_or_else(|| step_not_due_refusal(volume))?;
    REENCODINGS.write(rows, &volume, &Reencoding { moved_bytes: row.moved_bytes.saturating_add(bytes), ..row });
    done_with_events(Vec::new())
}

/// Takes a volume to its next stage. The caller has checked the manifests and the backups.
pub(crate) fn advance_reencoding_stage(rows: &mut dyn Rows, id: VolumeId, stage: Stage) -> Outcome {
    let volume = volumes::require_volume(rows, id)?;
    let known = reencoding_of_volume(rows, id)?;
    let is_moving =
        moves::move_of_volume(rows, id)?.is_some() || !moves::moves_with_kept_old_place(rows, id)?.is_empty();
    match (known.map(|row| row.stage), stage) {
        (None, Stage::Leaving)
            if is_narrow(&moves::read_class_of_volume(rows, &volume)?, &volume, limits::CHUNK_BYTES) =>
        {
            if volume.is_open() {
                volumes::mark_volume_closed(rows, volume, CloseReason::Superseded)?;
            }
        }
        (Some(Stage::Leaving), Stage::Retired(_)) if !is_moving => {
            losses::abandon_volume(rows, id)?;
            VOLUMES.write(rows, &id, &VolumeRow { user_bytes: 0, ..volume });
        }
        (Some(Stage::Retired(_)), Stage::Released) => {
            for (slot, place) in (0..).map(ShardIndex).zip(&volume.slots) {
                let left = VacatedPlace { disk: place.disk, volume: id, slot, epoch: volume.placement_epoch };
                LEFT.write(rows, &left, &left);
            }
        }
        _ => return Err(step_not_due_refusal(id).into()),
    }
    REENCODINGS.write(
        rows,
        &id,
        &Reencoding { volume: id, moved_bytes: known.map_or(0, |row| row.moved_bytes), stage },
    );
    done_with_events(Vec::new())
}
