//! Samples the cluster's figures once a minute. The leader also commits the free space, from which daily quotas follow.

use std::{
    sync::Arc,
    time::{Duration, Instant},
};

use strongroom_custody::{
    Actor, Command,
    item::quota::{DEFAULTS, NoteRoom},
};
use strongroom_engine::Catalog;
use strongroom_proto::cluster::Sample;

use crate::{handlers, node::Node};

/// The delay before the first sample, so that every running node has answered. The leader starts as soon as all have,
/// so that a new cluster has its quotas.
const FIRST: Duration = Duration::from_secs(15);
const LOOK: Duration = Duration::from_millis(500);
const INTERVAL: Duration = Duration::from_secs(60);
/// The free space is committed again when it has changed by more than 1/`CHANGE_PARTS`.
const CHANGE_PARTS: u64 = 20;

pub(super) async fn run(node: Arc<Node>) {
    let (began, now_ms) = (Instant::now(), || node.boottime_ms());
    while began.elapsed() < node.timing.of(FIRST) {
        tokio::time::sleep(LOOK).await;
        let nodes = node.directory.nodes();
        let is_whole = !nodes.is_empty() && nodes.iter().all(|row| node.beats.fresh(row.id, now_ms()).is_some());
        if is_whole && node.leads() && node.settled.is_known() && node.clocks_read().is_ok_and(|read| !read.is_empty())
        {
            break;
        }
    }
    loop {
        if node.settled.is_known()
            && let Some(sample) = tokio::task::block_in_place(|| note(&node))
            && node.leads()
        {
            note_room(&node, &sample).await;
        }
        tokio::time::sleep(node.timing.of(INTERVAL)).await;
    }
}

/// A sample that fails is a gap in a plot. Other jobs raise the alarm about rows that cannot be read and disks that are
/// full.
fn note(node: &Node) -> Option<Sample> {
    let sample = handlers::sample(node, &*node.metastore.view().rows()).ok()?;
    if let Err(error) = node.samples.note(&sample) {
        tracing::debug!(%error, "a sample was not kept");
    }
    node.samples.forecast(sample);
    Some(sample)
}

async fn note_room(node: &Node, &Sample { free_bytes, .. }: &Sample) {
    let known = DEFAULTS.read(&*node.metastore.view().rows(), &()).ok().flatten().and_then(|row| row.free_bytes);
    if known.is_none_or(|known| known.abs_diff(free_bytes) > known / CHANGE_PARTS) {
        // A failure is ignored: the next sample retries, and older rules versions refuse this command.
        let _ = node.catalog.submit(Actor::Node(node.id), Command::from(NoteRoom { free_bytes }).into(), None).await;
    }
}
