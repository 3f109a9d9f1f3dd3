//! Filling an index again gives the rows that it got by following commands. Every test ends with this check of every index.

use std::collections::BTreeSet;

use strongroom_custody::{
    Actor, CommandContext,
    base::clock::{self, ClockReading},
    indexes::{self, Index},
    pending::PENDING,
    tick::Tick,
};
use strongroom_types::{
    NodeId, RecordSeq,
    rows::{MemoryRows, Rows, TableId},
};

use crate::fixture::{Cluster, START};

/// Larger states take several ticks, and have tests of their own.
const ROWS_MAX: usize = 1500;

pub(crate) fn assert_refill_matches_indexes(cluster: &Cluster) {
    if cluster.rows.iter().nth(ROWS_MAX).is_some() {
        return;
    }
    let mut followed = cluster.rows.clone();
    if !tick(cluster, &mut followed, 1) {
        return;
    }
    let mut filled = followed.clone();
    indexes::all_indexes().for_each(|index| clear(&mut filled, index));
    assert!(tick(cluster, &mut followed, 2) && tick(cluster, &mut filled, 2));
    for index in indexes::all_indexes() {
        let (followed, filled) = (rows_of_index(&followed, index), rows_of_index(&filled, index));
        // An activity stays listed as a possible task after it has become too old for any inbox.
        let is_old_task = |(table, key, _): &Row| {
            *table == PENDING.id && key[0] == strongroom_custody::field::activity::ACTIVITIES_BY_UNIT.id.0
        };
        let lacking: Vec<_> = followed.difference(&filled).filter(|row| !is_old_task(row)).collect();
        let added: Vec<_> = filled.difference(&followed).collect();
        assert!(lacking.is_empty() && added.is_empty(), "{}: filling lacks {lacking:?} and adds {added:?}", index.name);
    }
}

/// Fills the indexes that restore protections once more, although the rules have kept them up.
pub(crate) fn review_protections_again(cluster: &mut Cluster) {
    for index in indexes::all_indexes().filter(|index| ["protections", "ties"].contains(&index.name)) {
        clear(&mut cluster.rows, index);
    }
    cluster.store_ledger();
    cluster.pass_time_and_tick(1000);
}

pub(crate) fn clear(rows: &mut MemoryRows, index: &Index) {
    rows_of_index(rows, index).into_iter().for_each(|(table, key, _)| rows.remove(table, &key));
}

type Row = (TableId, Vec<u8>, Vec<u8>);

fn rows_of_index(rows: &MemoryRows, index: &Index) -> BTreeSet<Row> {
    let own = rows
        .iter()
        .filter(|(table, key, _)| index.rows.iter().any(|(of, prefix)| of == table && key.starts_with(prefix)));
    own.map(|(table, key, value)| (table, key.to_vec(), value.to_vec())).collect()
}

/// False where a test has left the clock in a state that takes no tick.
fn tick(cluster: &Cluster, rows: &mut MemoryRows, count: u64) -> bool {
    let (wall, tick) = (cluster.machine_wall(), clock::read(rows).expect("reads").ticks);
    let reading =
        |node| ClockReading { node: NodeId(node), boot_id: [1; 16], boottime_ms: wall.ms_since(START), wall, tick };
    let next_seq = RecordSeq(cluster.records.len() as u64 + 1000 * count);
    let context = CommandContext { actor: Actor::Node(NodeId(1)), wall, next_seq, signed: None };
    let tick = Tick { readings: (1..=3).map(reading).collect(), voters: 3 };
    strongroom_custody::apply(rows, &context, &tick.into()).expect("reads").outcome.is_ok()
}
