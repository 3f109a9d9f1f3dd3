//! The figures that operators see over time.

use strongroom_custody::base::clock;
use strongroom_machine::machine::CHECKPOINT;
use strongroom_proto::{cluster::*, peer::PingDisk};
use strongroom_topology::{NodeState, faults, read};

use super::{machines, prelude::*, record};
use crate::node::{Node, REMOVED};

pub(super) fn list(look: &ReadContext<'_>, asked: ListSamplesRequest) -> Result<ListSamplesResponse, Stop> {
    let now = sample(look.node, look.rows)?;
    let mut samples = look.node.samples.before(UnixMillis(now.at_unix_ms), asked.span_ms);
    samples.push(now);
    Ok(ListSamplesResponse { samples })
}

/// The cluster as this node sees it now.
pub(crate) fn sample(node: &Node, rows: &dyn Rows) -> Result<Sample, Stop> {
    let (clock, nodes) = (clock::read(rows)?, read::nodes(rows)?);
    // Not clamped to the newest tick: there are no ticks without a quorum, and the plot must show that time.
    let now = node.known_wall(rows)?.plus_ms(clock.trial_ms);
    let living = nodes.iter().filter(|row| row.state != NodeState::Removed);
    let answers = living.filter_map(|row| node.beats.fresh(row.id, node.boottime_ms()));
    let disks: Vec<_> = answers.flat_map(|answer| answer.disks).filter(|disk| disk.state != REMOVED).collect();
    let sum = |bytes: fn(&PingDisk) -> u64| disks.iter().map(bytes).fold(0, u64::saturating_add);
    Ok(Sample {
        at_unix_ms: now.0,
        used_bytes: sum(|disk| disk.used_bytes),
        free_bytes: sum(|disk| disk.free_bytes),
        total_bytes: sum(|disk| disk.total_bytes),
        ingested_bytes: ingested_bytes(rows)?,
        moving_bytes: machines::repair(node, rows)?.left_bytes,
        bad_shards: faults::queued(rows)?,
        clock_lag_ms: clock.unexplained_ms(),
        checkpoint_lag_ms: checkpoint_lag_ms(node, rows)?,
        silent_nodes: machines::silent(node, &nodes).len() as u64,
    })
}

/// How long the oldest record without a cosigned checkpoint has waited.
pub(crate) fn checkpoint_lag_ms(node: &Node, rows: &dyn Rows) -> Result<i64, Stop> {
    let now = node.known_wall(rows)?.plus_ms(clock::read(rows)?.trial_ms);
    let cosigned = CHECKPOINT.read(rows, &())?.map_or(0, |row| row.size);
    Ok(record::read(rows, RecordSeq(cosigned))?.map_or(0, |(_, record)| now.since_ms(record.wall).max(0)))
}

fn ingested_bytes(rows: &dyn Rows) -> Result<u64, RowError> {
    let (mut bytes, mut after) = (0, None);
    loop {
        let page = read::volumes(rows, after, limits::PAGE_ROWS_MAX)?;
        let Some(last) = page.last() else { return Ok(bytes) };
        after = Some(last.id);
        bytes = page.iter().map(|volume| volume.user_bytes).fold(bytes, u64::saturating_add);
    }
}
