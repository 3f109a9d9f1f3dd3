//! Makes this node's replica forget the keys of disposed items, and gives its word for it.
//!
//! The word is given only after the log is purged past the execution, older snapshots are deleted and the column of keys
//! is compacted to its bottom level (`Metastore::forget_through`). One look covers all batches that wait by then.
//! After a rotation of keys it forgets in the same way how item keys were wrapped before.

use std::{
    path::{Path, PathBuf},
    sync::Arc,
    time::Duration,
};

use strongroom_custody::{
    Actor,
    disposal::erasure::{self, AttestKeys, Keeper},
    organisation::{
        restore,
        rotation::{self, RotationState},
    },
};
use strongroom_engine::{Catalog, catalog::broken};
use strongroom_net::pki;
use strongroom_types::{BatchId, Refusal, limits};

use crate::node::Node;

const INTERVAL: Duration = Duration::from_secs(2);
/// One try may take so long.
const WITHIN: Duration = Duration::from_secs(120);
/// After a try that failed.
const TIMEOUT: Duration = Duration::from_secs(20);

/// The file `rotated` names the key in force, once this replica holds nothing that an earlier one opens.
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
    let (batches, applied) = waiting(node).map_err(|refusal| refusal.to_string())?;
    if batches.is_empty() {
        return Ok(());
    }
    if let Some(folder) = node.room.old_folders().map_err(|error| error.to_string())?.first() {
        return Err(format!("{folder} holds the same keys: delete it"));
    }
    // The rows show the batches as executed, so that everything up to this entry is past their keys.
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

/// The batches whose keys this replica may still hold, and the entry after which the rows say so.
fn waiting(node: &Node) -> Result<(Vec<BatchId>, u64), Refusal> {
    let view = node.metastore.view();
    let rows = view.rows();
    let waiting = erasure::pending(&*rows, Keeper::Replica(node.id), limits::PAGE_ROWS_MAX);
    let waiting = waiting.map_err(|error| broken(&error))?;
    let applied = rows.applied_index().map_err(|error| broken(&error))?;
    Ok((waiting.into_iter().map(|(_, batch)| batch).collect(), applied))
}
