//! Handles chunks that were in flight while a slot of their volume moved.
//!
//! Their shards went to the slot's old place, and the move may have missed them. So their manifest step marks these
//! shards as absent, and repair rebuilds them at the new place.

use strongroom_custody::item::manifest::{AbsentShard, CommittedChunks, ManifestRun};
use strongroom_topology::{self as topology, VolumeRow, read};
use strongroom_types::{
    ChunkIndex, Reason, Refusal, Rule, ShardIndex, msg,
    rows::{RowError, Rows},
};

/// A copy of `step` that marks as absent the shards sent to a slot's old place. None if there are no such shards.
pub(crate) fn with_moved_shards_absent(
    rows: &dyn Rows,
    step: &CommittedChunks,
) -> Result<Result<Option<CommittedChunks>, Refusal>, RowError> {
    let mut late = None;
    for (position, run) in step.runs.iter().enumerate() {
        let Some(volume) = read::volume(rows, run.volume)? else { continue };
        let slots = (0_u8..).map(ShardIndex).take(volume.slots.len());
        let moved: Vec<_> = slots.filter(|slot| volume.slot_placement_epoch(*slot) > run.placement_epoch).collect();
        let is_retired = topology::narrow::is_volume_retired(rows, volume.id)?;
        if moved.is_empty() && !is_retired {
            continue;
        }
        let run = with_moved_slots_absent(run, &moved);
        if is_retired || fails_durability_policy(rows, &run, &volume)? {
            let message = msg!("volume-moved-during-write", volume = volume.id);
            let remedy = msg!("hint-send-chunks-again");
            return Ok(Err(Refusal::new(Reason::PromiseUnmet, Rule::C4, message, remedy)));
        }
        late.get_or_insert_with(|| step.clone()).runs[position] = run;
    }
    Ok(Ok(late))
}

fn chunk_indexes(run: &ManifestRun) -> impl Iterator<Item = ChunkIndex> + use<> {
    (run.first.0..).take(run.chunks.len()).map(ChunkIndex)
}

fn with_moved_slots_absent(run: &ManifestRun, moved: &[ShardIndex]) -> ManifestRun {
    let mut run = run.clone();
    for chunk in chunk_indexes(&run) {
        for slot in moved {
            let absent = AbsentShard { chunk, slot: *slot };
            if !run.absent.contains(&absent) {
                run.absent.push(absent);
            }
        }
    }
    run
}

/// Whether any chunk of the run fails the durability policy with its remaining shards.
fn fails_durability_policy(rows: &dyn Rows, run: &ManifestRun, volume: &VolumeRow) -> Result<bool, RowError> {
    let Some(class) = read::class(rows, &volume.class)? else { return Ok(true) };
    let places = read::slot_nodes_and_districts(rows, volume)?;
    let keeps = |chunk| {
        let is_there = |slot: u8| !run.absent.contains(&AbsentShard { chunk, slot: ShardIndex(slot) });
        let durable: Vec<_> = (0_u8..).take(places.len()).map(is_there).collect();
        topology::meets_policy(class.promise, volume.scheme, &places, &durable)
    };
    Ok(!chunk_indexes(run).all(keeps))
}
