//! Purges the keys of disposed items from this node's replica, and attests to it.
//!
//! The attestation is signed only after the log is purged past the execution, older snapshots are deleted and the
//! column of keys is compacted to its bottom level (`Metastore::forget_through`). One round covers all batches that are
//! pending by then. A purge rewrites all keys, so a series waits for its last batch. It also forces a snapshot on
//! unreachable replicas, so a series waits for those too. Both waits end a day after the series' latest batch. After a
//! key rotation, the old wrappings of item keys are purged in the same way.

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
        erasure::{self, AttestKeys, ErasureSite, joint},
        series,
    },
    organisation::{
        restore,
        rotation::{self, ClusterKeyRotationState},
    },
};
use strongroom_engine::Catalog;
use strongroom_machine::error::refusal_of;
use strongroom_net::pki;
use strongroom_types::{BatchId, RecordSeq, limits, rows::Rows};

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
    let mut purged = None;
    loop {
        tokio::time::sleep(INTERVAL).await;
        if let Err(error) = forget(&node, &mut purged).await {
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
    let is_wrapping = newest.is_some_and(|row| matches!(row.state, ClusterKeyRotationState::Wrapping(_)));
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

/// `purged` is the last order of an unfinished series whose keys are purged.
async fn forget(node: &Node, purged: &mut Option<RecordSeq>) -> Result<(), String> {
    let due = due(node, *purged).map_err(|stop| refusal_of(stop).to_string())?;
    let Some(Purge { batches, unfinished, applied }) = due else { return Ok(()) };
    if let Some(folder) = node.room.old_folders().map_err(|error| error.to_string())?.first() {
        return Err(format!("{folder} holds the same keys: delete it"));
    }
    // The rows show the batches as executed, so a purge through this entry covers their keys.
    let forgotten = node.metastore.forget_through(applied, WITHIN).await.map_err(|error| error.to_string())?;
    *purged = unfinished;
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

/// What a purge covers.
struct Purge {
    /// The series, batches and removals to attest afterwards.
    batches: Vec<BatchId>,
    /// The last order of a series that has more batches to come, and so cannot be attested yet.
    unfinished: Option<RecordSeq>,
    /// The applied index of the rows that say so.
    applied: u64,
}

/// The purge that is due; none if all keys that this replica may still hold can wait.
fn due(node: &Node, purged: Option<RecordSeq>) -> Result<Option<Purge>, Stop> {
    let view = node.metastore.view();
    let rows = view.rows();
    let mut purge = Purge { batches: Vec::new(), unfinished: None, applied: rows.applied_index()? };
    let (mut is_due, mut patient) = (false, None);
    for (_, number) in erasure::pending(&*rows, ErasureSite::Replica(node.id), 2 * limits::SERIES_BATCHES_MAX)? {
        let unfinished = joint::of(&*rows, number)?.filter(|joint| joint.waiting > 0).map(|joint| joint.through);
        purge.unfinished = purge.unfinished.max(unfinished);
        match unfinished {
            None => purge.batches.push(number),
            Some(_) if unfinished <= purged => continue,
            Some(_) => {}
        }
        // A removal has no disposal row, so it belongs to no series.
        let of = disposal::read(&*rows, number).ok().and_then(|row| row.series.or_else(|| row.list.map(|_| number)));
        match of {
            Some(series) if is_due || patient == of || can_wait(node, &*rows, series)? => patient = of,
            Some(_) | None => is_due = true,
        }
    }
    Ok(is_due.then_some(purge))
}

fn can_wait(node: &Node, rows: &dyn Rows, series: BatchId) -> Result<bool, Stop> {
    let (row, now) = (disposal::read(rows, series)?, clock::read(rows)?.wall);
    let mut is_awaited = series::waiting(&row) > 0;
    for other in node.directory.others(node.id) {
        is_awaited |= !node.beats.answers(other.id, node.boottime_ms())
            && !erasure::pending(rows, ErasureSite::Replica(other.id), 1)?.is_empty();
    }
    let order = joint::of(rows, series)?.map(|joint| erasure::ERASE_ORDERS.read(rows, &joint.through)).transpose()?;
    let latest = erasure::execution(rows, order.flatten().and_then(|order| order.batch).unwrap_or(series))?;
    Ok(is_awaited && latest.is_some_and(|execution| now.since_ms(execution.step.at) < ABSENT_MS))
}
