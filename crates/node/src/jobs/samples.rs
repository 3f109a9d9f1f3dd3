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

pub(super) async fn keep_sampling_metrics(node: Arc<Node>) {
    let began = Instant::now();
    let now_ms = || node.boottime_ms();
    while began.elapsed() < node.timing.scale_duration(FIRST) {
        tokio::time::sleep(LOOK).await;
        let nodes = node.directory.nodes();
        let is_whole = !nodes.is_empty() && nodes.iter().all(|row| node.beats.fresh_answer(row.id, now_ms()).is_some());
        if is_whole
            && node.is_leader()
            && node.settled.is_rollback_ruled_out()
            && node.voter_ids_having_clock_reading().is_ok_and(|read| !read.is_empty())
        {
            break;
        }
    }
    loop {
        if node.settled.is_rollback_ruled_out()
            && let Some(sample) = tokio::task::block_in_place(|| take_and_store_sample(&node))
            && node.is_leader()
        {
            commit_free_space_if_changed(&node, &sample).await;
        }
        tokio::time::sleep(node.timing.scale_duration(INTERVAL)).await;
    }
}

/// A sample that fails is a gap in a plot. Other jobs raise the alarm about rows that cannot be read and disks that are
/// full.
fn take_and_store_sample(node: &Node) -> Option<Sample> {
    let sample = handlers::take_cluster_metrics_sample(node, &*node.metastore.local_view().rows()).ok()?;
    if let Err(error) = node.samples.write_sample(&sample) {
        tracing::debug!(%error, "a sample was not kept");
    }
    node.samples.update_forecast(sample);
    Some(sample)
}

async fn commit_free_space_if_changed(node: &Node, &Sample { free_bytes, .. }: &Sample) {
    let known = DEFAULTS.read(&*node.metastore.local_view().rows(), &()).ok().flatten().and_then(|row| row.free_bytes);
    if known.is_none_or(|known| known.abs_diff(free_bytes) > known / CHANGE_PARTS) {
        // A failure is ignored: the next sample retries.
        let _ = node.catalog.submit(Actor::Node(node.id), Command::from(NoteRoom { free_bytes }).into(), None).await;
    }
}
