//! The leader ticks the compliance clock with signed readings from a majority of the voters (rule C2).

use std::{
    sync::Arc,
    time::{Duration, Instant},
};

use bytes::Bytes;
use minicbor::bytes::ByteVec;
use strongroom_custody::Actor;
use strongroom_engine::Catalog;
use strongroom_ledger::VerifierKey;
use strongroom_machine::{Command, readings};
use strongroom_topology::NodeRow;

use crate::node::Node;

const INTERVAL: Duration = Duration::from_secs(5);
/// How often to check for a voter whose clock was never read: until it is, nothing shows that this voter has taken
/// part.
const LOOK: Duration = Duration::from_millis(500);

pub(super) async fn keep_ticking_compliance_clock(node: Arc<Node>) {
    let mut ticked = Instant::now();
    loop {
        tokio::time::sleep(LOOK).await;
        if node.is_leader()
            && (ticked.elapsed() >= INTERVAL
                || is_tick_awaited_and_possible(&node)
                || is_first_clock_reading_due(&node))
        {
            submit_tick(&node).await;
            ticked = Instant::now();
        }
    }
}

/// Whether commands are waiting for a tick, and a majority of the voters has a reading for it.
fn is_tick_awaited_and_possible(node: &Node) -> bool {
    let nodes = node.directory.nodes();
    let voters = || nodes.iter().filter(|row| row.voter);
    node.catalog.check_last_tick_recent().is_err()
        && 2 * voters().filter_map(|voter| verified_clock_reading(node, voter)).count() > voters().count()
}

fn is_first_clock_reading_due(node: &Node) -> bool {
    let read = node.voter_ids_having_clock_reading().unwrap_or_default();
    let nodes = node.directory.nodes();
    // The cluster's first tick is not brought forward: it waits for the cluster to be created.
    !read.is_empty()
        && nodes
            .iter()
            .filter(|row| row.voter && !read.contains(&row.id.0))
            .any(|voter| verified_clock_reading(node, voter).is_some())
}

async fn submit_tick(node: &Node) {
    let nodes = node.directory.nodes();
    let voters: Vec<_> = nodes.iter().filter(|row| row.voter).collect();
    let signed: Vec<ByteVec> = voters
        .iter()
        .filter_map(|voter| verified_clock_reading(node, voter))
        .map(|bytes| bytes.to_vec().into())
        .collect();
    if signed.len() <= voters.len() / 2 {
        let readings = signed.len();
        let voters = voters.len();
        tracing::warn!(readings, voters, "no majority of clock readings: the clock stands");
        return;
    }
    if let Err(refusal) = node.catalog.submit(Actor::Node(node.id), Command::Tick(signed), None).await {
        tracing::warn!(error = %refusal, "the clock was not ticked");
    }
}

/// A voter's recent reading for the next tick, if its signature is valid. Every replica verifies it again.
fn verified_clock_reading(node: &Node, voter: &NodeRow) -> Option<Bytes> {
    let signed = if voter.id == node.id {
        node.signed_clock_reading()
    } else {
        node.beats.fresh_answer(voter.id, node.boottime_ms())?.reading_cbor
    };
    // A voter that does not know its own history yet sends no reading.
    if signed.is_empty() {
        return None;
    }
    let vkey: VerifierKey = voter
        .clock_vkey
        .parse()
        .inspect_err(|error| tracing::error!(peer_id = %voter.id, %error, "clock key of a node does not parse"))
        .ok()?;
    let reading = readings::verify(voter.id, &vkey, &signed)
        .inspect_err(|error| tracing::error!(peer_id = %voter.id, %error, "clock reading of a node does not verify"))
        .ok()?;
    // Skip a reading from before the newest tick; the voter's next answer will count.
    (reading.tick == node.tick_count().ok()?).then_some(signed)
}
