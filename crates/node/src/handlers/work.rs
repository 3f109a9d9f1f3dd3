//! One list of all unfinished background work, with what is left, its rate and its remaining time.

use strongroom_custody::{archive::ArchiveRegister, organisation::scrub};
use strongroom_proto::cluster::*;
use strongroom_topology::{
    MoveCause, NodeState, ScrubPosition, ScrubRow, faults, moves, narrow, read, rebalance, scrubs,
};
use strongroom_types::time::HOUR_MS;

use super::{machines, prelude::*};
use crate::{jobs, meter::checked_mul_div, progress::Total};

const RUNNING: &str = "running";
const WAITING: &str = "waiting";
const PAUSED: &str = "paused";

pub(super) fn list(look: &ReadContext<'_>, _: ListWorkRequest) -> Result<ListWorkResponse, Stop> {
    let ReadContext { rows, node, .. } = *look;
    let mut work = Vec::new();
    if let left @ 1.. = faults::queued_repair_count(rows)? {
        work.push(work_in_shards("repair", left, node.progress.rate_per_hour(Total::RepairedShards)));
    }
    work.extend(shard_move_progress(look)?);
    if let left @ 1.. = narrow::bytes_awaiting_reencoding(rows)? {
        let running = work_in_bytes("re-encode", left, node.progress.rate_per_hour(Total::ReencodedBytes));
        work.push(if jobs::reencoding::can_proceed(node, rows)? {
            running
        } else {
            mark_work_halted(WAITING, running)
        });
    }
    work.extend(archiving_progress(look)?);
    work.extend(scrubbing_progress(look)?);
    Ok(ListWorkResponse { work })
}

/// Rebalancing waits for necessary moves, so the rate of all moves is that of one of the two.
fn shard_move_progress(look: &ReadContext<'_>) -> Result<Vec<Work>, Stop> {
    let ReadContext { rows, node, .. } = *look;
    let all = machines::show_repair_status(node, rows)?;
    let mut work = Vec::new();
    let per_hour = Some(all.rate_bytes.saturating_mul(3600));
    let necessary: Vec<_> = all
        .moves
        .iter()
        .filter(|one| one.state == machines::COPYING && one.cause != MoveCause::Rebalance.name())
        .collect();
    let mut left = 0;
    if all.waiting_volumes > 0 {
        let whole = moves::volumes_waiting_to_move(rows, &jobs::move_planning_inputs(node))?
            .iter()
            .map(|one| one.bytes)
            .fold(0, u64::saturating_add);
        left = necessary.iter().map(|one| one.done_bytes).fold(whole, u64::saturating_sub);
        let running = work_in_bytes("rebuild", left, per_hour);
        // A slot that has no place to go to ends at no known time.
        let running = if all.stuck_volumes == 0 { running } else { Work { left_ms: None, ..running } };
        work.push(if necessary.is_empty() { mark_work_halted(WAITING, running) } else { running });
    }
    if rebalance::read_current(rows)?.is_some() {
        let running = work_in_bytes("rebalance", all.left_bytes.saturating_sub(left), per_hour);
        work.push(match all.spreading_rests_until_unix_ms {
            0 if necessary.is_empty() => running,
            0 => mark_work_halted(WAITING, running),
            _ => mark_work_halted(PAUSED, running),
        });
    }
    Ok(work)
}

fn archiving_progress(look: &ReadContext<'_>) -> Result<Vec<Work>, RowError> {
    let mut work = Vec::new();
    for row in ArchiveRegister::read(look.rows)?.archives {
        let mut add = |kind, left, total| {
            work.push(Work {
                archive: row.name.clone(),
                ..work_in_bytes(kind, left, look.node.progress.rate_per_hour(total))
            });
        };
        if row.waiting_count() > 0 {
            add("archive", row.counts.queued_bytes, Total::ArchivedBytes(row.id));
        }
        if let Some(pass) = row.verification.filter(|pass| pass.finished_at.is_none()) {
            add("archive-verify", row.counts.copied_bytes.saturating_sub(pass.bytes), Total::VerifiedBytes(row.id));
        }
    }
    Ok(work)
}

fn scrubbing_progress(look: &ReadContext<'_>) -> Result<Option<Work>, RowError> {
    let mut passes = Vec::new();
    for disk in read::nodes(look.rows)?.iter().filter(|row| row.state != NodeState::Removed).flat_map(|row| &row.disks)
    {
        passes.extend(scrubs::progress_of_disk(look.rows, disk.id)?.filter(|row| row.place != ScrubPosition::Done));
    }
    let is_paused = scrub::read_orders(look.rows)?.rests_until > Some(look.now()?);
    let running =
        passes.iter().map(scrub_pass_progress).filter(|pass| pass.left_shards() > 0).reduce(merge_parallel_work);
    Ok(running.map(|running| if is_paused { mark_work_halted(PAUSED, running) } else { running }))
}

/// A disk reports seldom, so its rate is that of its whole pass.
fn scrub_pass_progress(row: &ScrubRow) -> Work {
    let per_hour =
        checked_mul_div(row.counts.shards, HOUR_MS.unsigned_abs(), row.seen_at.ms_since(row.began).unsigned_abs());
    work_in_shards("scrub", row.shards_on_disk.saturating_sub(row.counts.shards), per_hour)
}

/// The work of two disks ends with the slower.
fn merge_parallel_work(one: Work, other: Work) -> Work {
    Work {
        left_shards: Some(one.left_shards().saturating_add(other.left_shards())),
        shards_per_hour: one.shards_per_hour.into_iter().chain(other.shards_per_hour).reduce(u64::saturating_add),
        left_ms: one.left_ms.zip(other.left_ms).map(|(one, other)| one.max(other)),
        ..one
    }
}

fn work_in_bytes(kind: &str, left: u64, per_hour: Option<u64>) -> Work {
    let bytes_per_second = per_hour.map(|bytes| bytes.div_ceil(3600));
    Work { left_bytes: Some(left), bytes_per_second, ..running_work(kind, left, per_hour) }
}

fn work_in_shards(kind: &str, left: u64, per_hour: Option<u64>) -> Work {
    Work { left_shards: Some(left), shards_per_hour: per_hour, ..running_work(kind, left, per_hour) }
}

fn running_work(kind: &str, left: u64, per_hour: Option<u64>) -> Work {
    let left_ms = per_hour.and_then(|rate| checked_mul_div(left, 3600, rate)?.checked_mul(1000)?.try_into().ok());
    Work { kind: kind.to_owned(), state: RUNNING.to_owned(), left_ms, ..Work::default() }
}

fn mark_work_halted(state: &str, work: Work) -> Work {
    let bytes_per_second = work.left_bytes.and(Some(0));
    let shards_per_hour = work.left_shards.and(Some(0));
    Work { state: state.to_owned(), bytes_per_second, shards_per_hour, left_ms: None, ..work }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_remaining_time_is_that_of_the_slower_disk_and_unknown_without_a_rate() {
        let with = |per_hour| {
            merge_parallel_work(work_in_shards("scrub", 100, Some(100)), work_in_shards("scrub", 30, per_hour))
        };
        assert_eq!([Some(10), Some(0), None].map(|rate| with(rate).left_ms), [Some(3 * HOUR_MS), None, None]);
        assert_eq!((with(Some(10)).left_shards, with(Some(10)).shards_per_hour), (Some(130), Some(110)));
        assert_eq!(mark_work_halted(PAUSED, with(Some(10))).left_ms, None);
    }
}
