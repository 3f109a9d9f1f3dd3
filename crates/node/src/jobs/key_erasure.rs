//! Purges the keys of disposed items from this node's replica, and attests to it.
//!
//! The attestation is signed only after the log is purged past the execution, older snapshots are deleted and the
//! column of keys is compacted to its bottom level (`Metastore::purge_deleted_rows_through`). One round covers all batches that are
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
use strongroom_machine::error::refusal_from_stop;
use strongroom_net::pki;
use strongroom_types::{BatchId, RecordSeq, UnixMillis, limits, rows::Rows};

use crate::node::Node;

const INTERVAL: Duration = Duration::from_secs(2);
const PURGE_TIMEOUT: Duration = Duration::from_secs(120);
/// The backoff after a failed purge.
const BACKOFF: Duration = Duration::from_secs(20);

/// How long a series waits at most. It cannot close without an unreachable node's attestation anyway.
const ABSENT_MS: i64 = 24 * 3600 * 1000;

/// The file `rotated` names the key in force, once this replica holds nothing that an earlier key unwraps.
pub(super) async fn run(node: Arc<Node>, rotated: PathBuf) {
    let mut purged = None;
    loop {
        tokio::time::sleep(INTERVAL).await;
        if let Err(error) = purge_item_keys_and_attest(&node, &mut purged).await {
            tracing::warn!(error, "keys of disposed items are not forgotten yet");
            tokio::time::sleep(BACKOFF).await;
        }
        if let Err(error) = purge_keys_wrapped_by_old_kek(&node, &rotated).await {
            tracing::warn!(%error, "item keys under the old key-encryption key are not forgotten yet");
            tokio::time::sleep(BACKOFF).await;
        }
    }
}

async fn purge_keys_wrapped_by_old_kek(node: &Node, rotated: &Path) -> anyhow::Result<()> {
    let (in_force, newest, restored, applied) = {
        let view = node.metastore.local_view();
        let rows = view.rows();
        (
            rotation::keys_in_force(&*rows)?,
            rotation::newest_rotation(&*rows)?,
            restore::last_restore(&*rows)?,
            rows.applied_index()?,
        )
    };
    let is_wrapping = newest.is_some_and(|row| matches!(row.state, ClusterKeyRotationState::Wrapping(_)));
    if is_wrapping {
        // Some items still have only their old wrapping.
        return Ok(());
    }
    let Some(name) = in_force.map(|keys| hex::encode(keys.kek)) else { return Ok(()) };
    // A restore may bring old rows back, and the same key may be put in force again after it.
    let name = name + restored.as_ref().map_or("", |row| row.plan.key.as_str());
    if std::fs::read_to_string(rotated).is_ok_and(|done| done == name) {
        return Ok(());
    }
    node.metastore.purge_deleted_rows_through(applied, PURGE_TIMEOUT).await?;
    tracing::info!(name, "item keys under the old key-encryption key are forgotten");
    let rotated = rotated.to_owned();
    Ok(tokio::task::spawn_blocking(move || pki::write_certificate(&rotated, &name)).await??)
}

/// `purged` is the last order of an unfinished series whose keys are purged.
async fn purge_item_keys_and_attest(node: &Node, purged: &mut Option<RecordSeq>) -> Result<(), String> {
    let due = due_purge(node, *purged).map_err(|stop| refusal_from_stop(stop).to_string())?;
    let Some(Purge { batches, unfinished, applied }) = due else { return Ok(()) };
    // A purge does not reach metadata that a restore has set aside, so the attestation would be false.
    if let Some(folder) = node.room.list_old_metadata_folders().map_err(|error| error.to_string())?.first() {
        return Err(format!("{folder} holds the same keys: delete it"));
    }
    // The rows show the batches as executed, so a purge through this entry covers their keys.
    let forgotten =
        node.metastore.purge_deleted_rows_through(applied, PURGE_TIMEOUT).await.map_err(|error| error.to_string())?;
    *purged = unfinished;
    // Sign only now. After a crash before this point the parts are still pending, and the node purges again.
    let cluster = node.genesis.create.cluster.cluster;
    for batch in batches {
        let mut word =
            AttestKeys { batch, purged_to: forgotten.through, signature: Vec::new().into(), vkey: String::new() };
        word.signature = node.clock_key.sign(&erasure::key_attestation_bytes_to_sign(cluster, node.id, &word)).into();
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
///
/// Waiting is safe, because it only delays the attestation: the keys have left the rows, so no read can use them, and
/// no supervisor can sign before this replica has attested. One purge covers all that is pending, due or not.
fn due_purge(node: &Node, purged: Option<RecordSeq>) -> Result<Option<Purge>, Stop> {
    let view = node.metastore.local_view();
    let rows = view.rows();
    let mut purge = Purge { batches: Vec::new(), unfinished: None, applied: rows.applied_index()? };
    let mut is_due = false;
    // The series that was last found able to wait. Its further batches need not ask again.
    let mut waiting_series = None;
    for (_, number) in
        erasure::pending_orders_of_site(&*rows, ErasureSite::Replica(node.id), 2 * limits::SERIES_BATCHES_MAX)?
    {
        match joint::find_covering_erasure(&*rows, number)? {
            Some(joint) if joint.waiting > 0 => {
                purge.unfinished = purge.unfinished.max(Some(joint.through));
                let is_purged_so_far = Some(joint.through) <= purged;
                if is_purged_so_far {
                    continue;
                }
            }
            Some(_) | None => purge.batches.push(number),
        }
        if is_due {
            continue;
        }
        let Some(series) = series_of_batch(&*rows, number) else {
            // A single batch or a removal never waits.
            is_due = true;
            continue;
        };
        if waiting_series == Some(series) || should_purge_wait(node, &*rows, series)? {
            waiting_series = Some(series);
        } else {
            is_due = true;
        }
    }
    Ok(is_due.then_some(purge))
}

/// The series that has this number, or whose batch has it. A removal has no disposal row, so it belongs to none.
fn series_of_batch(rows: &dyn Rows, number: BatchId) -> Option<BatchId> {
    let row = disposal::read_batch(rows, number).ok()?;
    let is_series = row.list.is_some();
    row.series.or_else(|| is_series.then_some(number))
}

/// Whether a purge for this series had better wait: for its further batches, or for a replica that does not answer.
fn should_purge_wait(node: &Node, rows: &dyn Rows, series: BatchId) -> Result<bool, Stop> {
    let has_more_batches = series::waiting_batch_count(&disposal::read_batch(rows, series)?) > 0;
    let mut awaits_silent_replica = false;
    for other in node.directory.other_nodes_not_removed(node.id) {
        let is_silent = !node.beats.is_reachable(other.id, node.boottime_ms());
        if is_silent && !erasure::pending_orders_of_site(rows, ErasureSite::Replica(other.id), 1)?.is_empty() {
            awaits_silent_replica = true;
        }
    }
    let now = clock::read(rows)?.wall;
    let is_recent = series_last_execution_time(rows, series)?.is_some_and(|at| now.ms_since(at) < ABSENT_MS);
    Ok((has_more_batches || awaits_silent_replica) && is_recent)
}

/// When the latest batch of a series was executed. Without a joint attestation, the series' own execution counts.
fn series_last_execution_time(rows: &dyn Rows, series: BatchId) -> Result<Option<UnixMillis>, Stop> {
    let last_order = match joint::find_covering_erasure(rows, series)? {
        Some(joint) => erasure::ERASE_ORDERS.read(rows, &joint.through)?,
        None => None,
    };
    let batch = last_order.and_then(|order| order.batch).unwrap_or(series);
    Ok(erasure::read_execution(rows, batch)?.map(|execution| execution.step.at))
}
