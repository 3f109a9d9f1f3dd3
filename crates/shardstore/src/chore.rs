//! What a disk does about erase orders without a permit. None of it can erase a shard.
//!
//! A disk holds nothing of most orders. It screens each one, and needs a permit and a tombstone only for what it holds.
//! A write may still be on its way, so a **fence** in the index refuses the rest for a while. The index also has the
//! **mark** of the last order that the disk has passed. An older image of the disk, or an index that a crash has set
//! back, has an older mark, and so the disk is shown those orders again.

use minicbor::{Decode, Encode};
use strongroom_types::{EraseList, ItemId, RecordSeq, TreeHash, UnixMillis, limits};

use crate::{EraseError, EraseScope, freeing, queue::Queue, shared::Shared};

/// An erase order that a disk has passed, with all before it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
pub struct LastEraseOrder {
    #[n(0)]
    pub order: RecordSeq,
    /// The root of its list. After a restore, another order may have the same number.
    #[n(1)]
    pub root: TreeHash,
}

#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub enum Chore {
    /// Changes nothing.
    #[n(0)]
    Look,
    /// Fences the items of an order, and finds out whether the order needs a permit.
    #[n(1)]
    Screen(#[n(0)] RecordSeq, #[n(1)] EraseList),
    /// Only finds that out, for an order so old that no write can be on its way.
    #[n(2)]
    Search(#[n(0)] EraseList),
    /// Moves the mark from the first to the second. A disk with another mark was swapped meanwhile, and keeps it.
    #[n(3)]
    Pass(#[n(0)] Option<LastEraseOrder>, #[n(1)] LastEraseOrder),
    /// Makes the fences and the mark durable.
    #[n(4)]
    Sync,
    /// Lifts the fences of the orders up to this one, and of any beyond the mark.
    #[n(5)]
    Lift(#[n(0)] RecordSeq),
    /// Deletes segments in which everything is erased. The time is the cluster's.
    #[n(6)]
    Free(#[n(0)] UnixMillis),
    /// Lists the next page of the items that have a tombstone, by id.
    #[n(7)]
    ListErased(#[n(0)] Option<ItemId>),
}

/// The answer to a [`Chore`].
#[derive(Clone, Debug, Default, PartialEq, Eq, Encode, Decode)]
pub struct ChoreResult {
    #[n(0)]
    pub mark: Option<LastEraseOrder>,
    /// The order needs a permit, or more segments may be freed.
    #[n(1)]
    pub has_work: bool,
    /// The disk cannot find a segment, so it cannot know that it has erased all that it was given.
    #[n(2)]
    #[cbor(default, skip_if = "strongroom_types::is_default")]
    pub misses_segments: bool,
    /// The answer to [`Chore::ListErased`]; empty after the last page.
    #[n(3)]
    #[cbor(default, skip_if = "strongroom_types::is_default")]
    pub erased: Vec<ItemId>,
}

/// Does a chore. Blocks.
pub(crate) fn run_erase_chore(shared: &Shared, queue: &Queue, chore: &Chore) -> Result<ChoreResult, EraseError> {
    // The index of a failed or unmounted disk may lack shards that its medium holds.
    if let Some(why) = shared.stop_writes_if_marker_gone().err().or_else(|| shared.failed.get().cloned()) {
        return Err(EraseError::DiskFailed { disk: shared.disk, why });
    }
    let index = &shared.index;
    let failed = |error| shared.stop_on_index_error(&error);
    let scopes = |list: &EraseList| -> Vec<_> {
        list.targets().iter().filter_map(|target| EraseScope::from_target(shared.disk, *target)).collect()
    };
    let mut has_work = false;
    let mut erased = Vec::new();
    match chore {
        Chore::Look => {}
        Chore::Screen(order, list) => {
            let scopes = scopes(list);
            index.add_fences(*order, &scopes).map_err(failed)?;
            // A put that the writer accepted before the fence is in the index once the writer has come to this job.
            queue.rewrite_tombstones_and_wait(Vec::new())?;
            has_work = index.has_shards_or_lacks_slot_tombstone(&scopes).map_err(failed)?;
        }
        Chore::Search(list) => has_work = index.has_shards_or_lacks_slot_tombstone(&scopes(list)).map_err(failed)?,
        Chore::Pass(from, to) => index.advance_last_erase_order(*from, to).map_err(failed)?,
        Chore::Sync => index.flush().map_err(failed)?,
        Chore::Lift(through) => index.lift_fences(*through).map_err(failed)?,
        Chore::Free(now) => has_work = freeing::free_segments_under_erase_lock(shared, queue, *now)?,
        Chore::ListErased(after) => erased = index.erased_items(*after, limits::PAGE_ROWS_MAX).map_err(failed)?,
    }
    let misses_segments = !shared.lock_missing_segments().is_empty();
    Ok(ChoreResult { mark: index.last_erase_order().map_err(failed)?, has_work, misses_segments, erased })
}
