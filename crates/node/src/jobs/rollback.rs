//! Detects a rollback of the metadata by comparing it with this node's disks. This works even if every voter's metadata
//! was rolled back together with the guards, because the disks still know the newer checkpoint.
//!
//! Each disk is periodically shown the newest checkpoint, which it verifies and stores. If the ledger is shorter than
//! that checkpoint or has another root, it was rolled back or forked. Then the process aborts, so that it neither votes
//! nor appends nor answers. After a start, clients are sent to another node until ledger and disks have been compared
//! ([`crate::node::Settled`]).
//!
//! ```text
//!  disk: N records, root ─┬─ ledger here has N or more: its root at N is the same ──▶ settled
//!                         ├─ its root at N is another ──────────────────────────────▶ abort
//!                         └─ it has fewer ─ ask the leader ─ now it has N ──────────▶ settled
//!                                                          └ it still has fewer ────▶ abort
//! ```

use std::{
    sync::{
        Arc,
        atomic::{AtomicBool, Ordering},
    },
    time::Duration,
};

use strongroom_engine::{disposal::checkpoint_proof, succession};
use strongroom_ledger::{Policy, TreeHead, tree};
use strongroom_machine::{error::internal_refusal, policies};
use strongroom_metastore::FatalHook;
use strongroom_shardstore::{DiskState, PermitError};
use strongroom_types::{
    Cite, DiskId, Message, Reason, Refusal, Rule, msg,
    rows::{RowError, Rows},
};

use super::each_disk;
use crate::site::{Site, Trust};

/// The retry interval until the first comparison succeeds: clients wait for it.
const FIRST_INTERVAL: Duration = Duration::from_millis(100);
const INTERVAL: Duration = Duration::from_secs(1);
/// Each checkpoint that a disk is shown costs an fsync.
const SHOWN_EVERY: Duration = Duration::from_secs(5);
/// The same for a storage node's disks, where it costs calls as well.
const SHOWN_TO_WARD_EVERY: Duration = Duration::from_secs(60);
/// The backoff after a disk did not accept a checkpoint: the cause is not fixed in seconds.
const BACKOFF: Duration = Duration::from_secs(60);

pub(super) async fn rule_out_rollback_or_abort(site: Arc<Site>, on_fatal: FatalHook) {
    loop {
        match detect_rollback_or_fork(&site).await {
            Ok(None) => site.settled.mark_rollback_ruled_out(),
            Ok(Some(suspicion)) => return on_fatal(&suspicion),
            Err(refusal) => tracing::debug!(error = %refusal, "disks and ledger are not compared yet"),
        }
        tokio::time::sleep(if site.settled.is_rollback_ruled_out() { INTERVAL } else { FIRST_INTERVAL }).await;
    }
}

/// Waits until the ledger is known to extend what a storage node's disks have verified. A suspicion keeps the jobs off
/// those disks, but ends no process: one storage node could otherwise stop every catalogue node in turn. The status
/// shows it by `is_suspected`.
pub(super) async fn wait_until_no_rollback_suspected(site: &Site, is_suspected: &AtomicBool) {
    loop {
        match detect_rollback_or_fork(site)
            .await
            .inspect(|suspicion| is_suspected.store(suspicion.is_some(), Ordering::Relaxed))
        {
            Ok(None) => return site.settled.mark_rollback_ruled_out(),
            Ok(Some(suspicion)) => {
                tracing::error!(error = suspicion, "a storage node's disks are left alone");
                tokio::time::sleep(BACKOFF).await;
            }
            Err(refusal) => tracing::debug!(error = %refusal, "disks and ledger are not compared yet"),
        }
        tokio::time::sleep(INTERVAL).await;
    }
}

/// The newest checkpoint that each disk has verified. A disk without pinned voters has none; it reports this when it is
/// asked to erase.
async fn verified_checkpoints(site: &Site) -> Result<Vec<(DiskId, TreeHead)>, Refusal> {
    let mut verified = Vec::new();
    for stat in site.disks.stat() {
        match site.disks.trust(stat.disk).await {
            Ok(trust) => verified.push((stat.disk, trust.newest)),
            // A lost answer must not pass for a disk that has verified nothing.
            Err(error @ PermitError::Unavailable { .. }) if !matches!(stat.state, DiskState::Failed { .. }) => {
                return Err(Refusal::new(error.reason(), Cite::NONE, Message::english_prose(error), Message::none()));
            }
            Err(_) => {}
        }
    }
    Ok(verified)
}

/// Describes the suspected rollback or fork; `None` if the ledger extends every disk's checkpoint.
async fn detect_rollback_or_fork(site: &Site) -> Result<Option<String>, Refusal> {
    let applied = tree::size(&*site.catalog.read_here()?).map_err(internal_refusal)?;
    if verified_checkpoints(site).await?.iter().any(|(_, newest)| newest.size > applied) {
        // This replica may only be behind, so catch up with the leader. The missing entries may include a restore.
        site.catalog.read().await?;
    }
    if advance_disks_past_restores(site).await? {
        let what = msg!("restore-not-cosigned");
        return Err(Refusal::new(Reason::NoLeader, Rule::C3, what, Message::none()));
    }
    for (disk, newest) in verified_checkpoints(site).await? {
        let what =
            match compare_ledger_with_checkpoint(&*site.catalog.read_here()?, newest).map_err(internal_refusal)? {
                LedgerComparison::Continues => continue,
                LedgerComparison::Shorter(size) => format!("this metadata knows {size}"),
                LedgerComparison::Other => "this metadata has others in their place".to_owned(),
            };
        return Ok(Some(format!(
            "rollback suspected on node {}: its disk {disk} has verified a ledger of {} records, and {what}; the metadata of \
             the voters was put back, or is another's: find out who did it, and put back what is newer",
            site.id, newest.size
        )));
    }
    Ok(None)
}

/// A restore, which two people approved, may drop records that disks have verified. So disks are shown its proof before
/// the comparison. Returns whether some disk must wait because the restore is not cosigned yet.
async fn advance_disks_past_restores(site: &Site) -> Result<bool, Refusal> {
    let steps = policies::read_changes(&*site.catalog.read_here()?).map_err(internal_refusal)?;
    let mut waits = false;
    // A disk may have missed several.
    for restored in steps.into_iter().filter(|step| step.restored == Some(true)) {
        let before = Policy::parse_canonical(&restored.before).map_err(internal_refusal)?.fingerprint();
        for (disk, _) in
            verified_checkpoints(site).await?.into_iter().filter(|(_, newest)| newest.size > restored.seq.0)
        {
            if site.disks.trust(disk).await.map_err(internal_refusal)?.policy != before {
                continue;
            }
            waits |= restored.settled.is_none();
            let _turn = site.proving.lock_disk(disk).await;
            let newest = site.disks.trust(disk).await.map_err(internal_refusal)?.newest;
            if let Err(error) = advance_disk_voters(site, disk, newest).await {
                tracing::error!(%disk, %error, "a disk does not take it that the cluster began anew");
            }
        }
    }
    Ok(waits)
}

/// How a ledger compares with the newest checkpoint that a disk has verified.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum LedgerComparison {
    Continues,
    /// The ledger has only this many records.
    Shorter(u64),
    /// The ledger has different records.
    Other,
}

fn compare_ledger_with_checkpoint(rows: &dyn Rows, newest: TreeHead) -> Result<LedgerComparison, RowError> {
    let size = tree::size(rows)?;
    if size < newest.size {
        return Ok(LedgerComparison::Shorter(size));
    }
    match tree::root_at_size(rows, newest.size) {
        Ok(root) if root == newest.root => Ok(LedgerComparison::Continues),
        Err(tree::TreeError::Rows(error)) => Err(error),
        Ok(_) | Err(_) => Ok(LedgerComparison::Other),
    }
}

/// Periodically shows each disk the newest checkpoint that the voters cosigned.
pub(super) async fn keep_sending_disks_checkpoints(site: Arc<Site>) {
    let site = &*site;
    let every =
        if site.id == site.node.id { SHOWN_EVERY } else { site.node.timing.scale_duration(SHOWN_TO_WARD_EVERY) };
    each_disk::run_work_per_disk(site, |disk| async move {
        loop {
            tokio::time::sleep(every).await;
            if site.settled.is_rollback_ruled_out() && !send_checkpoint_to_disk(site, disk).await {
                tokio::time::sleep(BACKOFF - SHOWN_EVERY).await;
            }
        }
    })
    .await;
}

/// Returns false if the disk should have accepted a checkpoint and did not.
async fn send_checkpoint_to_disk(site: &Site, disk: DiskId) -> bool {
    let _turn = site.proving.lock_disk(disk).await;
    let Ok(Trust { newest, .. }) = site.disks.trust(disk).await else { return true };
    let newest = match advance_disk_voters(site, disk, newest).await {
        Ok(newest) => newest,
        Err(LeadError::Permit(PermitError::Unavailable { .. })) => return true,
        Err(error) => {
            tracing::error!(%disk, %error, "a disk does not follow the voters to those after them");
            return false;
        }
    };
    let Ok(Trust { policy: pinned, .. }) = site.disks.trust(disk).await else { return true };
    let proof = site.catalog.read_here().and_then(|rows| {
        let waits = policies::is_checkpoint_under_other_policy(&*rows, pinned).map_err(internal_refusal)?;
        if waits { Ok(None) } else { checkpoint_proof(&*rows, newest) }
    });
    let proof = match proof {
        Ok(Some(proof)) => proof,
        Ok(None) => return true,
        Err(error) => {
            tracing::error!(%disk, %error, "there is no checkpoint to show to a disk");
            return false;
        }
    };
    let followed = site.disks.follow(disk, proof).await;
    // A full disk, for example, keeps its previous checkpoint.
    followed.inspect_err(|error| tracing::warn!(%disk, %error, "a disk does not follow the ledger")).is_ok()
}

/// Why a disk could not be advanced to the current voters.
#[derive(Debug, thiserror::Error)]
pub(super) enum LeadError {
    /// The proof could not be made.
    #[error("{0}")]
    Refused(#[from] Refusal),
    /// The disk rejects the proof.
    #[error("{0}")]
    Permit(#[from] PermitError),
}

/// Advances a disk from the voters that it trusts to their successors, one change at a time. Returns the tree head that
/// it has verified afterwards.
pub(super) async fn advance_disk_voters(
    site: &Site,
    disk: DiskId,
    mut newest: TreeHead,
) -> Result<TreeHead, LeadError> {
    loop {
        let pinned = site.disks.trust(disk).await?.policy;
        let Some(change) = succession::next_change_proof_for_disk(&*site.catalog.read_here()?, pinned, newest.size)?
        else {
            return Ok(newest);
        };
        let seq = change.leaf.seq;
        site.disks.trust_new_voters(disk, change).await?;
        tracing::info!(%disk, record = %seq, "a disk believes the voters after a replacement");
        newest = site.disks.trust(disk).await?.newest;
    }
}

#[cfg(test)]
mod tests {
    use strongroom_types::{UnixMillis, rows::MemoryRows};

    use super::*;

    fn ledger_with_records(records: &[&str]) -> MemoryRows {
        let mut rows = MemoryRows::default();
        for record in records {
            tree::append_record(&mut rows, UnixMillis(1), &[1; 32], record.as_bytes().to_vec()).expect("appends");
        }
        rows
    }

    #[test]
    fn a_shorter_ledger_and_another_one_are_not_what_a_disk_has_verified() {
        let newest = tree::head(&ledger_with_records(&["a", "b", "a hold"])).expect("reads");
        for (records, expected) in [
            (&["a", "b", "a hold"][..], LedgerComparison::Continues),
            (&["a", "b", "a hold", "c"], LedgerComparison::Continues),
            (&["a", "b"], LedgerComparison::Shorter(2)),
            (&["a", "b", "a disposal"], LedgerComparison::Other),
            (&["a", "b", "a disposal", "c"], LedgerComparison::Other),
        ] {
            assert_eq!(
                compare_ledger_with_checkpoint(&ledger_with_records(records), newest).expect("reads"),
                expected,
                "{records:?}"
            );
        }
        assert_eq!(
            compare_ledger_with_checkpoint(&ledger_with_records(&[]), TreeHead::EMPTY).expect("reads"),
            LedgerComparison::Continues,
            "a new disk"
        );
    }
}
