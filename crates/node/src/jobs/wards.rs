//! Runs the disk jobs of each storage node for as long as this node is its steward, and commits what that node has to
//! report. A job may be cancelled anywhere: the next steward goes on from the rows and the disks, as after a crash.

use std::{sync::Arc, time::Duration};

use futures::future::join_all;
use strongroom_custody::{
    Actor, Command,
    disposal::erasure::{self, AttestKeys, ErasureSite},
    organisation::register::NoteRefusal,
};
use strongroom_machine::error::internal_refusal;
use strongroom_profile::act::Act;
use strongroom_types::{ErrorKind, Refusal, limits};
use tokio::{task::JoinSet, time::sleep};
use tracing::Instrument;

use super::{certificates, rollback};
use crate::{node::Node, refusals, site::Site, steward::WardDisks, wards::Ward};

const INTERVAL: Duration = Duration::from_secs(5);
/// How often refused callers become records, and the backoff after a refusal, which is a record too.
const MINUTE: Duration = Duration::from_secs(60);

pub(super) async fn keep_running_storage_node_jobs(node: Arc<Node>) {
    let mut running = JoinSet::new();
    loop {
        tokio::select! {
            ward = node.wards.wait_for_new_ward() => {
                let span = tracing::info_span!("ward", peer_id = %ward.id);
                running.spawn(run_storage_node_jobs(Arc::clone(&node), ward).instrument(span));
            }
            Some(ended) = running.join_next() => assert!(!ended.is_err_and(|error| error.is_panic()), "a ward's job panicked"),
        }
    }
}

async fn run_storage_node_jobs(node: Arc<Node>, ward: Arc<Ward>) {
    tracing::info!("this node is the steward of a storage node");
    let (site, disks) = ward.build_site(&node);
    let jobs = async {
        rollback::wait_until_no_rollback_suspected(&site, &ward.sees_rollback).await;
        let of_disks = join_all(super::disk_jobs(&site).map(|(_, job)| job));
        tokio::join!(of_disks, keep_committing_ward_reports(&site, &ward), keep_recording_ward_refusals(&site, &disks));
    };
    tokio::select! {
        () = Box::pin(jobs) => {}
        () = ward.wait_until_gone() => tracing::info!("a storage node has left this steward"),
    }
}

async fn keep_committing_ward_reports(site: &Site, ward: &Ward) {
    loop {
        let mut outcome = attest_replica_keys_gone(site).await;
        if let Ok(note) = ward.with_last_report(|report| minicbor::decode(&report.authorities_cbor)) {
            outcome = outcome.and(certificates::report_authorities_if_changed(&*site.catalog, site.id, note).await);
        }
        if let Err(refusal) = outcome
            && refusal.reason.kind() != ErrorKind::TryAgain
        {
            tracing::warn!(error = %refusal, "a storage node's report was not committed");
            sleep(MINUTE).await;
        }
        sleep(INTERVAL).await;
    }
}

/// Disposals await a node's replica until the node has confirmed that it is gone.
async fn attest_replica_keys_gone(site: &Site) -> Result<(), Refusal> {
    let pending = erasure::pending_orders_of_site(
        &*site.catalog.read_here()?,
        ErasureSite::Replica(site.id),
        limits::PAGE_ROWS_MAX,
    );
    let purged_to = *site.node.metastore.watch_applied_index().borrow();
    let mut outcome = Ok(());
    for (_, batch) in pending.map_err(internal_refusal)? {
        let word = AttestKeys { batch, purged_to, signature: Vec::new().into(), vkey: String::new() };
        let signed = site.disks.attest(Command::AttestKeys(Box::new(word))).await?;
        // A series that is still being executed must not hold up the batches behind it.
        outcome = outcome.and(site.catalog.submit(Actor::Node(site.id), signed.into(), None).await.map(drop));
    }
    outcome
}

async fn keep_recording_ward_refusals(site: &Site, disks: &WardDisks) {
    loop {
        sleep(MINUTE).await;
        // A storage node knows no people and no items, so it cannot have refused any.
        let is_counted = |notes: &[NoteRefusal]| {
            notes.len() <= refusals::SOURCES_MAX + 1
                && notes.iter().all(|note| (note.act, note.key, note.item) == (Act::Connect, None, None))
        };
        match disks.drain_refusals().await {
            Ok(notes) if is_counted(&notes) => {
                for note in notes {
                    refusals::commit_refusal_with_retry(&*site.catalog, site.id, note).await;
                }
            }
            Ok(_) => tracing::error!("a storage node reports refusals that it cannot have made"),
            Err(error) => tracing::debug!(?error, "a storage node's refusals are not recorded yet"),
        }
    }
}
