//! Runs the disk jobs of each storage node for as long as this node is its steward, and commits what that node has to
//! report. A job may be cancelled anywhere: the next steward goes on from the rows and the disks, as after a crash.

use std::{sync::Arc, time::Duration};

use futures::future::join_all;
use strongroom_custody::{
    Actor, Command,
    disposal::erasure::{self, AttestKeys, ErasureSite},
    organisation::register::NoteRefusal,
};
use strongroom_machine::error::broken;
use strongroom_profile::act::Act;
use strongroom_types::{ErrorKind, Refusal, limits};
use tokio::{task::JoinSet, time::sleep};
use tracing::Instrument;

use super::{certificates, rollback};
use crate::{
    node::Node,
    refusals,
    site::Site,
    steward::{Ward, WardDisks},
};

const INTERVAL: Duration = Duration::from_secs(5);
/// How often refused callers become records, and the backoff after a refusal, which is a record too.
const MINUTE: Duration = Duration::from_secs(60);

pub(super) async fn run(node: Arc<Node>) {
    let mut running = JoinSet::new();
    loop {
        tokio::select! {
            ward = node.wards.next() => {
                let span = tracing::info_span!("ward", peer_id = %ward.id);
                running.spawn(look_after(Arc::clone(&node), ward).instrument(span));
            }
            Some(ended) = running.join_next() => assert!(!ended.is_err_and(|error| error.is_panic()), "a ward's job panicked"),
        }
    }
}

async fn look_after(node: Arc<Node>, ward: Arc<Ward>) {
    tracing::info!("this node is the steward of a storage node");
    let (site, disks) = ward.site(&node);
    let jobs = async {
        rollback::settle(&site, &ward.sees_rollback).await;
        let of_disks = join_all(super::of_disks(&site).map(|(_, job)| job));
        tokio::join!(of_disks, report(&site, &ward), record_refusals(&site, &disks));
    };
    tokio::select! {
        () = Box::pin(jobs) => {}
        () = ward.left() => tracing::info!("a storage node has left this steward"),
    }
}

async fn report(site: &Site, ward: &Ward) {
    loop {
        let mut outcome = attest_keys(site).await;
        if let Ok(note) = ward.reported(|report| minicbor::decode(&report.authorities_cbor)) {
            outcome = outcome.and(certificates::note_authorities(&*site.catalog, site.id, note).await);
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
async fn attest_keys(site: &Site) -> Result<(), Refusal> {
    let pending = erasure::pending(&*site.catalog.read_here()?, ErasureSite::Replica(site.id), limits::PAGE_ROWS_MAX);
    let purged_to = *site.node.metastore.applied_watch().borrow();
    let mut outcome = Ok(());
    for (_, batch) in pending.map_err(broken)? {
        let word = AttestKeys { batch, purged_to, signature: Vec::new().into(), vkey: String::new() };
        let signed = site.disks.attest(Command::AttestKeys(Box::new(word))).await?;
        // A series that is still being executed must not hold up the batches behind it.
        outcome = outcome.and(site.catalog.submit(Actor::Node(site.id), signed.into(), None).await.map(drop));
    }
    outcome
}

async fn record_refusals(site: &Site, disks: &WardDisks) {
    loop {
        sleep(MINUTE).await;
        // A storage node knows no people and no items, so it cannot have refused any.
        let is_counted = |notes: &[NoteRefusal]| {
            notes.len() <= refusals::SOURCES_MAX + 1
                && notes.iter().all(|note| (note.act, note.key, note.item) == (Act::Connect, None, None))
        };
        match disks.take_refusals().await {
            Ok(notes) if is_counted(&notes) => {
                for note in notes {
                    refusals::commit(&*site.catalog, site.id, note).await;
                }
            }
            Ok(_) => tracing::error!("a storage node reports refusals that it cannot have made"),
            Err(error) => tracing::debug!(?error, "a storage node's refusals are not recorded yet"),
        }
    }
}
