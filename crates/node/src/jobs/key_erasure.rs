//! Purges the keys of disposed items from this node's replica, and attests to it.
//!
//! The attestation is signed only after the log is purged past the execution, older snapshots are deleted and the
//! column of keys is compacted to its bottom level (`Metastore::forget_through`). One round covers all batches that are
//! pending by then. A purge rewrites all keys, so a series waits for its last batch. It also forces a snapshot on
//! unreachable nodes, so a series waits up to a day for those. After a key rotation, the old wrappings of item keys are
//! purged in the same way.

use std::{
    path::{Path, PathBuf},
    sync::Arc,
    time::Duration,
};

use strongroom_custody::{
    Actor,
    base::{clock, step::Stop},
    disposal::{
        self,
        erasure::{self, AttestKeys, Keeper},
        series,
    },
    organisation::{
        restore,
        rotation::{self, RotationState},
    },
};
use strongroom_engine::Catalog;
use strongroom_machine::error::refusal_of;
use strongroom_net::pki;
use strongroom_types::{BatchId, limits, rows::Rows};

use crate::node::Node;

const INTERVAL: Duration = Duration::from_secs(2);
/// The timeout of one purge.
const WITHIN: Duration = Duration::from_secs(120);
/// The backoff after a failed purge.
const TIMEOUT: Duration = Duration::from_secs(20);

/// How long a series waits at most. It cannot close without an unreachable node's attestation anyway.
const ABSENT_MS: i64 = 24 * 3600 * 1000;

/// The file `rotated` names the key in force, once this replica holds nothing that an earlier key unwraps.
pub(super) async fn run(node: Arc<Node>, rotated: PathBuf) {
    loop {
        tokio::time::sleep(INTERVAL).await;
        if let Err(error) = forget(&node).await {
            tracing::warn!(error, "keys of disposed items are not forgotten yet");
            tokio::time::sleep(TIMEOUT).await;
        }
        if let Err(error) = forget_old_wrapping(&node, &rotated).await {
            tracing::warn!(%error, "item keys under the old key-encryption key are not forgotten yet");
            tokio::time::sleep(TIMEOUT).await;
        }
    }
}

async fn forget_old_wrapping(node: &Node, rotated: &Path) -> anyhow::Result<()> {
    let (in_force, newest, restored, applied) = {
        let view = node.metastore.view();
        let rows = view.rows();
        (rotation::in_force(&*rows)?, rotation::newest(&*rows)?, restore::last(&*rows)?, rows.applied_index()?)
    };
    let is_wrapping = newest.is_some_and(|row| matches!(row.state, RotationState::Wrapping(_)));
    let Some(name) = in_force.filter(|_| !is_wrapping).map(|keys| hex::encode(keys.kek)) else { return Ok(()) };
    // A restore may bring old rows back, and the same key may be put in force again after it.
    let name = name + restored.as_ref().map_or("", |row| row.plan.key.as_str());
    if std::fs::read_to_string(rotated).is_ok_and(|done| done == name) {
        return Ok(());
    }
    node.metastore.forget_through(applied, WITHIN).await?;
    tracing::info!(name, "item keys under the old key-encryption key are forgotten");
    let rotated = rotated.to_owned();
    Ok(tokio::task::spawn_blocking(move || pki::write_public(&rotated, &name)).await??)
}

async fn forget(node: &Node) -> Result<(), String> {
    let (batches, applied) = waiting(node).map_err(|stop| refusal_of(stop).to_string())?;
    if batches.is_empty() {
        return Ok(());
    }
    if let Some(folder) = node.room.old_folders().map_err(|error| error.to_string())?.first() {
        return Err(format!("{folder} holds the same keys: delete it"));
    }
    // The rows show the batches as executed, so a purge through this entry covers their keys.
    let forgotten = node.metastore.forget_through(applied, WITHIN).await.map_err(|error| error.to_string())?;
    let cluster = node.genesis.create.cluster.cluster;
    for batch in batches {
        let mut word =
            AttestKeys { batch, purged_to: forgotten.through, signature: Vec::new().into(), vkey: String::new() };
        word.signature = node.clock_key.sign(&erasure::keys_message(cluster, node.id, &word)).into();
        let command = strongroom_custody::Command::AttestKeys(Box::new(word));
        let said = node.catalog.submit(Actor::Node(node.id), command.into(), None).await;
        said.map_err(|refusal| refusal.to_string())?;
        tracing::info!(%batch, purged_to = forgotten.through, "keys of a disposed batch are forgotten");
    }
    Ok(())
}

/// The batches whose keys this replica may still hold, or none if all of them can wait; and the applied index of the
/// rows that say so.
fn waiting(node: &Node) -> Result<(Vec<BatchId>, u64), Stop> {
    let view = node.metastore.view();
    let rows = view.rows();
    let waiting = erasure::pending(&*rows, Keeper::Replica(node.id), 2 * limits::SERIES_BATCHES_MAX)?;
    let batches: Vec<_> = waiting.into_iter().map(|(_, batch)| batch).collect();
    let mut patient = None;
    for batch in &batches {
        // A removal has no disposal row, so it belongs to no series.
        let of = disposal::read(&*rows, *batch).ok().and_then(|row| row.series);
        match of {
            Some(series) if patient == of || can_wait(node, &*rows, series)? => patient = of,
            Some(_) | None => return Ok((batches, rows.applied_index()?)),
        }
    }
    Ok((Vec::new(), 0))
}

fn can_wait(node: &Node, rows: &dyn Rows, series: BatchId) -> Result<bool, Stop> {
    let (row, now) = (disposal::read(rows, series)?, clock::read(rows)?.wall);
    let mut is_awaited = series::waiting(&row) > 0;
    for other in node.directory.others(node.id) {
        is_awaited |= !node.beats.answers(other.id, node.boottime_ms())
            && !erasure::pending(rows, Keeper::Replica(other.id), 1)?.is_empty();
    }
    Ok(is_awaited && row.execution.is_some_and(|execution| now.since_ms(execution.step.at) < ABSENT_MS))
}
