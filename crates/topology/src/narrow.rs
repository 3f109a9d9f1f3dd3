//! Volumes whose chunks are narrower than their class's scheme, because nodes were away when they were written.
//!
//! ```text
//!  narrow ── begin ──► closed, its chunks leave ── retire ──► counts for nothing ── release ──► its places are left
//! ```
//! A retired volume keeps its shards for restores of older metadata. `engine::reencoding` says when each step is due.

use minicbor::{Decode, Encode};
use strongroom_types::{
    Cite, ErasureScheme, Message, Reason, Refusal, ShardIndex, UnixMillis, VolumeId, limits, msg,
    rows::{RowError, Rows, Table},
};

use crate::{
    ClassName,
    command::PlanMoves,
    losses,
    moves::{self, Availability},
    outcome::{Outcome, done},
    place::Candidates,
    read,
    row::{ClassRow, CloseReason, LEFT, META, VOLUMES, VacatedPlace, VolumeRow},
    volumes,
};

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

#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
pub enum Stage {
    #[n(0)]
    Leaving,
    /// No manifest has named it since this time.
    #[n(1)]
    Retired(#[n(0)] UnixMillis),
    #[n(2)]
    Released,
}

/// Whether a chunk of this length would be cut into more data shards today. A short one is never cut.
#[must_use]
pub fn is_narrow(class: &ClassRow, volume: &VolumeRow, chunk_bytes: usize) -> bool {
    let is_meant_whole = volume.scheme.keeps_whole_chunks() && chunk_bytes <= limits::WHOLE_CHUNK_BYTES_MAX;
    !is_meant_whole && volume.scheme.data() < class.widest.data() && volume.scheme.parity() <= class.widest.parity()
}

/// Volumes with footage that is narrow, or may be: one of whole chunks usually has only short ones.
pub fn candidates(rows: &dyn Rows) -> Result<Vec<VolumeRow>, RowError> {
    let mut found = Vec::new();
    read::each_volume(rows, |volume| {
        let class = moves::class_of(rows, &volume)?;
        if volume.user_bytes > 0
            && is_narrow(&class, &volume, limits::CHUNK_BYTES)
            // Where the old shards must stay, only more parity is worth a second copy.
            && (is_releasable(rows, volume.id)? || volume.scheme.parity() < class.widest.parity() || of_volume(rows, volume.id)?.is_some())
        {
            found.push(volume);
        }
        Ok(())
    })?;
    Ok(found)
}

/// Bytes of originals that are known to wait, at most.
pub fn waiting_bytes(rows: &dyn Rows) -> Result<u64, RowError> {
    let waiting = |volume: &VolumeRow| {
        Ok(match of_volume(rows, volume.id)? {
            Some(row) => volume.user_bytes.saturating_sub(row.moved_bytes),
            None if volume.scheme.keeps_whole_chunks() => 0,
            None => volume.user_bytes,
        })
    };
    candidates(rows)?.iter().map(waiting).sum()
}

/// Whether the nodes and disks that take shards now can carry the scheme of every class.
pub fn has_width(rows: &dyn Rows, seen: &PlanMoves) -> Result<bool, RowError> {
    let standing = Availability::read(rows)?;
    let avoided = standing.avoided(seen);
    let candidates = Candidates::among(standing.nodes(), avoided.all());
    Ok(read::classes(rows)?.iter().all(|class| candidates.widest(class) == Some(class.widest)))
}

/// The classes that are set to fewer data shards than the usual 4+2, although the nodes could carry that.
pub fn outgrown(rows: &dyn Rows, seen: &PlanMoves) -> Result<Vec<ClassName>, RowError> {
    let usual = ErasureScheme::new(4, 2).expect("a scheme");
    let standing = Availability::read(rows)?;
    let avoided = standing.avoided(seen);
    let candidates = Candidates::among(standing.nodes(), avoided.all());
    let is_outgrown = |class: &ClassRow| {
        let is_narrower = class.widest.data() < usual.data() && class.widest.parity() == usual.parity();
        is_narrower && candidates.widest(&ClassRow { widest: usual, ..class.clone() }) == Some(usual)
    };
    Ok(read::classes(rows)?.into_iter().filter(is_outgrown).map(|class| class.name).collect())
}

pub fn all(rows: &dyn Rows) -> Result<Vec<Reencoding>, RowError> {
    read::all(&REENCODINGS, rows, &())
}

pub fn of_volume(rows: &dyn Rows, volume: VolumeId) -> Result<Option<Reencoding>, RowError> {
    REENCODINGS.read(rows, &volume)
}

/// Whether a volume is empty for good.
pub fn is_retired(rows: &dyn Rows, volume: VolumeId) -> Result<bool, RowError> {
    Ok(of_volume(rows, volume)?.is_some_and(|row| row.stage != Stage::Leaving))
}

/// Whether a permit can ever cover its places. Those from before a restore may hold footage that the rows do not know.
pub fn is_releasable(rows: &dyn Rows, volume: VolumeId) -> Result<bool, RowError> {
    Ok(Some(volume) >= META.read(rows, &())?.and_then(|meta| meta.kept_below))
}

/// The refusal of a step that is not the next one, or not due.
#[must_use]
pub fn not_due(volume: VolumeId) -> Refusal {
    Refusal::new(Reason::WrongState, Cite::NONE, msg!("reencoding-step-not-due", volume), Message::none())
}

pub(crate) fn count(rows: &mut dyn Rows, volume: VolumeId, bytes: u64) -> Outcome {
    let row = of_volume(rows, volume)?.ok_or_else(|| not_due(volume))?;
    REENCODINGS.write(rows, &volume, &Reencoding { moved_bytes: row.moved_bytes.saturating_add(bytes), ..row });
    done(Vec::new())
}

/// Takes a volume to its next stage. The caller has checked the manifests and the backups.
pub(crate) fn advance(rows: &mut dyn Rows, id: VolumeId, stage: Stage) -> Outcome {
    let (volume, known) = (volumes::existing(rows, id)?, of_volume(rows, id)?);
    let is_moving = moves::of_volume(rows, id)?.is_some() || !moves::old_places(rows, id)?.is_empty();
    match (known.map(|row| row.stage), stage) {
        (None, Stage::Leaving) if is_narrow(&moves::class_of(rows, &volume)?, &volume, limits::CHUNK_BYTES) => {
            if volume.is_open() {
                volumes::close_row(rows, volume, CloseReason::Superseded)?;
            }
        }
        (Some(Stage::Leaving), Stage::Retired(_)) if !is_moving => {
            losses::abandon(rows, id)?;
            VOLUMES.write(rows, &id, &VolumeRow { user_bytes: 0, ..volume });
        }
        (Some(Stage::Retired(_)), Stage::Released) => {
            for (slot, place) in (0..).map(ShardIndex).zip(&volume.slots) {
                let left = VacatedPlace { disk: place.disk, volume: id, slot, epoch: volume.placement_epoch };
                LEFT.write(rows, &left, &left);
            }
        }
        _ => return Err(not_due(id).into()),
    }
    REENCODINGS.write(
        rows,
        &id,
        &Reencoding { volume: id, moved_bytes: known.map_or(0, |row| row.moved_bytes), stage },
    );
    done(Vec::new())
}
