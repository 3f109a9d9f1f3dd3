//! How long a plan's work takes on the nodes and on the lines, and how much footage it has re-encoded.

use std::collections::{BTreeMap, BTreeSet};

use strongroom_custody::{
    item::manifest,
    organisation::lines::{self, BandwidthLimit},
};
use strongroom_machine::StoredChunk;
use strongroom_topology::{
    NodeState, PlanMoves, VolumeRow,
    crossing::{Crossing, LineBytes},
    narrow, read,
};
use strongroom_types::{
    DistrictName, UnixMillis, limits,
    rows::{RowError, Rows},
    time::{DAY_MS, MINUTE_MS},
};

use crate::node::Node;

/// So many items of a volume of whole chunks are searched for a long chunk. A plan must be fast.
const ITEMS_SEARCHED_MAX: usize = 200;

/// What one node knows of the rates at which work goes on.
pub(super) struct Rates<'a> {
    node: &'a Node,
    /// What the nodes write together, if no line holds them back.
    bytes_per_second: u64,
    limits: BTreeMap<DistrictName, BandwidthLimit>,
    now: UnixMillis,
}

impl<'a> Rates<'a> {
    pub(super) fn read(node: &'a Node, rows: &dyn Rows, bytes_per_second: u64) -> Result<Self, RowError> {
        let limits = lines::read_bandwidth_limits(rows)?.into_iter().collect();
        Ok(Self { node, bytes_per_second, limits, now: node.best_known_wall_time(rows)? })
    }

    /// The time in which so many bytes are written, and all lines have carried their part.
    pub(super) fn work_duration_ms(&self, written_bytes: u64, crossing: &Crossing) -> u64 {
        let on_nodes_ms = transfer_time_ms(written_bytes, self.bytes_per_second);
        let on_line_ms = |(district, bytes): (&DistrictName, LineBytes)| {
            let rate = self.node.lines.capacity_bits_per_second(district).unwrap_or(0);
            let free_ms = transfer_time_ms(bytes.inward.max(bytes.outward), rate / 8).max(on_nodes_ms);
            let Some(limit) = self.limits.get(district) else { return free_ms };
            let limited_ms = transfer_time_ms(bytes.inward.saturating_add(bytes.outward), limit.bits_per_second / 8);
            duration_under_limit_ms(limit, self.now, Durations { free_ms, limited_ms: limited_ms.max(free_ms) })
        };
        crossing.lines_with_traffic().map(on_line_ms).max().unwrap_or(on_nodes_ms)
    }

    /// The lines that are crossed, and of which neither a rate nor a limit for the whole day is known.
    pub(super) fn links_with_unknown_rate(&self, crossings: [&Crossing; 2]) -> Vec<String> {
        let crossed: BTreeSet<_> =
            crossings.into_iter().flat_map(Crossing::lines_with_traffic).map(|(name, _)| name).collect();
        let is_known = |district: &DistrictName| {
            let is_always_limited = self.limits.get(district).is_some_and(|limit| limit.hours.is_none());
            is_always_limited || self.node.lines.capacity_bits_per_second(district).is_some()
        };
        crossed.into_iter().filter(|district| !is_known(district)).map(ToString::to_string).collect()
    }
}

/// Footage that is narrower than its class's scheme, and the work of re-encoding it.
#[derive(Default)]
pub(super) struct NarrowFootage {
    pub(super) original_bytes: u64,
    pub(super) written_bytes: u64,
    pub(super) crossing: Crossing,
}

/// The narrow footage that a plan sets going, and the bytes of that which goes on waiting for more nodes.
pub(super) fn estimate_reencoding_work(
    (now, planned): (&dyn Rows, &dyn Rows),
    seen: &PlanMoves,
) -> Result<(NarrowFootage, u64), RowError> {
    let narrow = narrow::volumes_to_reencode(planned)?;
    if !narrow::all_classes_fit_full_width(planned, seen)? {
        return Ok((NarrowFootage::default(), estimate_reencoding_bytes(planned, &narrow)?.original_bytes));
    }
    let going_on =
        if narrow::all_classes_fit_full_width(now, seen)? { narrow::volumes_to_reencode(now)? } else { Vec::new() };
    let going_on: BTreeSet<_> = going_on.iter().map(|volume| volume.id).collect();
    let begun: Vec<_> = narrow.into_iter().filter(|volume| !going_on.contains(&volume.id)).collect();
    Ok((estimate_reencoding_bytes(planned, &begun)?, 0))
}

/// The nodes share the items, so each district reads and writes an equal part.
fn estimate_reencoding_bytes(rows: &dyn Rows, volumes: &[VolumeRow]) -> Result<NarrowFootage, RowError> {
    let nodes = read::nodes(rows)?;
    let classes = read::classes(rows)?;
    let in_service = nodes.iter().filter(|node| node.state == NodeState::InService);
    let districts: BTreeSet<_> = in_service.map(|node| &node.district).collect();
    let parts = districts.len().max(1) as u64;
    let mut footage = NarrowFootage::default();
    let mut crossing_bytes = 0;
    for volume in volumes {
        let Some(class) = classes.iter().find(|class| class.name == volume.class) else { continue };
        let bytes = match narrow::reencoding_of_volume(rows, volume.id)? {
            Some(begun) => volume.user_bytes.saturating_sub(begun.moved_bytes),
            None if volume.scheme.keeps_whole_chunks() && !has_long_chunk(rows, volume)? => 0,
            None => volume.user_bytes,
        };
        let [stored, written] = [volume.scheme, class.widest]
            .map(|scheme| bytes / scheme.data_shards() as u64 * scheme.total_shards() as u64);
        footage.original_bytes += bytes;
        footage.written_bytes += written;
        crossing_bytes += bytes.saturating_sub(stored / parts) + written - written / parts;
    }
    for district in districts {
        let bytes = crossing_bytes / parts;
        footage.crossing.add_line_bytes(district, LineBytes { inward: bytes, outward: bytes });
    }
    Ok(footage)
}

fn has_long_chunk(rows: &dyn Rows, volume: &VolumeRow) -> Result<bool, RowError> {
    for item in manifest::items_in_volume(rows, volume.id, None, ITEMS_SEARCHED_MAX)? {
        let chunks = StoredChunk::load_all_in_volume(rows, volume, item)?;
        if chunks.iter().any(|chunk| chunk.plain_bytes > limits::WHOLE_CHUNK_BYTES_MAX) {
            return Ok(true);
        }
    }
    Ok(false)
}

/// No time at all where the rate is unknown.
pub(super) fn transfer_time_ms(bytes: u64, bytes_per_second: u64) -> u64 {
    bytes.saturating_mul(1000).checked_div(bytes_per_second).unwrap_or(0)
}

/// How long the whole work would take without a limit, and under it.
#[derive(Clone, Copy)]
struct Durations {
    free_ms: u64,
    limited_ms: u64,
}

/// The time that work takes if it begins now, and the limit holds during its hours.
fn duration_under_limit_ms(
    limit: &BandwidthLimit,
    now: UnixMillis,
    Durations { free_ms, limited_ms }: Durations,
) -> u64 {
    /// The work is counted in so many parts.
    const WHOLE: u128 = 1 << 80;
    const MINUTE: u128 = MINUTE_MS.unsigned_abs() as u128;
    let parts_a_ms = |minute: i64| {
        let whole_ms = if limit.applies_at(now.plus_ms(minute * MINUTE_MS)) { limited_ms } else { free_ms };
        WHOLE / u128::from(whole_ms.max(1))
    };
    let day: Vec<_> = (0..DAY_MS / MINUTE_MS).map(parts_a_ms).collect();
    let parts_a_day = day.iter().sum::<u128>() * MINUTE;
    let mut ms = WHOLE / parts_a_day * u128::from(DAY_MS.unsigned_abs());
    let mut left = WHOLE % parts_a_day;
    for rate in day {
        let worked_ms = (left / rate).min(MINUTE);
        ms += worked_ms;
        left -= worked_ms * rate;
        if worked_ms < MINUTE {
            break;
        }
    }
    ms.try_into().unwrap_or(u64::MAX)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_limit_slows_work_only_during_its_hours() {
        const HOUR: u64 = 3_600_000;
        // It is 08:00 in Beijing.
        let hours_taken = |hours: Option<&str>, free_hours: u64| {
            let limit = BandwidthLimit { bits_per_second: 1, hours: hours.map(|hours| hours.parse().unwrap()) };
            let durations = Durations { free_ms: free_hours * HOUR, limited_ms: 10 * free_hours * HOUR };
            (duration_under_limit_ms(&limit, UnixMillis(0), durations) + HOUR / 2) / HOUR
        };
        assert_eq!(hours_taken(None, 3), 30);
        assert_eq!(hours_taken(Some("20-22"), 3), 3);
        // The ten limited hours do the work of one.
        assert_eq!(hours_taken(Some("8-18"), 3), 12);
        assert_eq!(hours_taken(Some("8-18"), 33), 60);
    }
}
