//! A read-back that several nodes share. Its packs are divided into lanes by their random numbers.
//!
//! A lane belongs to no node, so any node continues where another has stopped. A stretch of a lane counts once, however
//! many nodes have read it, and a read-back ends only after all its lanes.

use minicbor::{Decode, Encode};
use strongroom_types::RecordSeq;

use super::{ArchiveRow, ReadBack, copies::PackId};

/// The lanes are in a row that every seal reads.
pub const LANES_MAX: u64 = 32;

/// How far a lane is read.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
pub enum ReadBackLane {
    /// The last pack that was read; none before the first.
    #[n(0)]
    After(#[n(0)] Option<PackId>),
    #[n(1)]
    Done,
}

/// Packs of one lane that a node has read.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
pub struct ReadPacks {
    /// With `is_routine`, this names the read-back.
    #[n(0)]
    pub seq: RecordSeq,
    #[n(1)]
    pub is_routine: bool,
    #[n(2)]
    pub lane: u64,
    #[n(3)]
    pub after: Option<PackId>,
    #[n(4)]
    pub reached: ReadBackLane,
    #[n(5)]
    pub bytes: u64,
    /// Packs that the target would not give. Damage has a note of its own.
    #[n(6)]
    pub unread: u64,
}

/// Begins a read-back in the place of any other.
pub(super) fn begin_read_back(archive: &mut ArchiveRow, seq: RecordSeq) {
    archive.verification = Some(ReadBack { seq, ..ReadBack::default() });
    archive.lanes.clear();
}

/// Divides what is left of the open read-back, unless that was done.
pub(super) fn divide_read_back_into_lanes(archive: &mut ArchiveRow, count: u64) {
    if let Some(open) = archive.verification.filter(|known| known.finished_at.is_none() && archive.lanes.is_empty()) {
        archive.lanes = (0..count).map(|_| ReadBackLane::After(open.after)).collect();
    }
}

/// Takes a stretch that continues its lane. Another node may have been faster.
pub(super) fn advance_lane(archive: &mut ArchiveRow, read: &ReadPacks) {
    let lane = usize::try_from(read.lane).ok().and_then(|index| archive.lanes.get_mut(index));
    if let (Some(open), Some(lane)) = (&mut archive.verification, lane)
        && (open.seq, open.is_routine) == (read.seq, read.is_routine)
        && *lane == ReadBackLane::After(read.after)
    {
        *lane = read.reached;
        open.bytes = open.bytes.saturating_add(read.bytes);
        open.unread = open.unread.saturating_add(read.unread);
    }
}
