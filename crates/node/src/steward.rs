//! A catalogue node as the steward of the storage nodes that chose it, its wards (`docs/dev/design/storage-nodes.md`).
//! This module answers their check-ins, and `jobs::wards` keeps their disks. None of its state is durable.

mod commits;
mod disks;

use std::{
    collections::BTreeMap,
    sync::{
        Arc, Mutex, MutexGuard, PoisonError,
        atomic::{AtomicBool, Ordering},
    },
    time::Duration,
};

use strongroom_custody::base::clock;
use strongroom_engine::Catalog;
use strongroom_machine::{error::internal_refusal, registrations};
use strongroom_proto::{
    convert,
    peer::{
        CheckInRequest, CheckInResponse, CommitForRequest, CommitForResponse, steward_service_server::StewardService,
    },
    status,
};
use strongroom_topology::{NodeKind, read, scrubs};
use strongroom_types::{
    Cite, DiskId, NodeId, Reason, Refusal, limits, msg,
    rows::{RowError, Rows, encode},
};
use tokio::{sync::Notify, time::Instant};
use tokio_util::sync::CancellationToken;
use tonic::{Request, Response, Status};

use crate::{
    arrivals::IncomingMoves, node::Node, peer, proof_turns::ProofTurns, roster::Roster, site::Site,
    storage::calls::Briefing,
};

pub(crate) use disks::WardDisks;

/// A ward that has not checked in for this long is gone, or has chosen another steward.
const SILENCE_MAX: Duration = Duration::from_secs(8);

#[derive(Default)]
pub(crate) struct Wards {
    all: Mutex<BTreeMap<NodeId, Arc<Ward>>>,
    /// Those whose jobs have not begun.
    new: Mutex<BTreeMap<NodeId, Arc<Ward>>>,
    came: Notify,
    /// A log index, and the digest of the roster there.
    roster: Mutex<Option<(u64, blake3::Hash)>>,
}

/// One storage node, from its choice of this steward until it restarts, chooses again or falls silent.
pub(crate) struct Ward {
    pub(crate) id: NodeId,
    report: Mutex<(Instant, CheckInRequest)>,
    arrivals: Arc<IncomingMoves>,
    over: CancellationToken,
    /// Whether its disks have verified a ledger that this replica does not continue.
    pub(crate) sees_rollback: AtomicBool,
}

impl Wards {
    /// Waits for a ward whose jobs have not begun.
    pub(crate) async fn wait_for_new_ward(&self) -> Arc<Ward> {
        loop {
            if let Some((_, ward)) = lock(&self.new).pop_first() {
                return ward;
            }
            self.came.notified().await;
        }
    }

    pub(crate) fn wards_seeing_rollback(&self) -> Vec<NodeId> {
        let sees = |ward: &&Arc<Ward>| !ward.over.is_cancelled() && ward.sees_rollback.load(Ordering::Relaxed);
        lock(&self.all).values().filter(sees).map(|ward| ward.id).collect()
    }

    /// A node's first check-in after a start never obeys. So jobs never outlive a start, after which a disk may be an
    /// older image.
    fn note_check_in(&self, id: NodeId, report: &CheckInRequest) -> Option<Arc<Ward>> {
        let mut all = lock(&self.all);
        let heard = (Instant::now(), report.clone());
        if !report.obeys {
            all.remove(&id)?.over.cancel();
            return None;
        }
        if let Some(ward) = all.get(&id).filter(|ward| !ward.over.is_cancelled()) {
            *lock(&ward.report) = heard;
            return Some(Arc::clone(ward));
        }
        let ward = Arc::new(Ward {
            id,
            report: heard.into(),
            arrivals: Arc::default(),
            over: CancellationToken::new(),
            sees_rollback: false.into(),
        });
        all.insert(id, Arc::clone(&ward));
        lock(&self.new).insert(id, Arc::clone(&ward));
        self.came.notify_one();
        Some(ward)
    }
}

impl Ward {
    pub(crate) fn build_site(self: &Arc<Self>, node: &Arc<Node>) -> (Arc<Site>, Arc<WardDisks>) {
        let catalog: Arc<dyn Catalog> = Arc::new(commits::InNameOf { node: Arc::clone(node), ward: self.id });
        let disks = Arc::new(WardDisks { steward: Arc::clone(&node.member), ward: Arc::clone(self) });
        let site = Site {
            id: self.id,
            node: Arc::clone(node),
            engine: node.engine.acting_for_node(self.id, Arc::clone(&catalog)),
            catalog,
            disks: Arc::clone(&disks) as _,
            proving: ProofTurns::default(),
            settled: Arc::default(),
            arrivals: Arc::clone(&self.arrivals),
        };
        (Arc::new(site), disks)
    }

    /// Looks at its last check-in.
    pub(crate) fn with_last_report<T>(&self, look: impl FnOnce(&CheckInRequest) -> T) -> T {
        look(&lock(&self.report).1)
    }

    /// Returns when this node is its steward no more.
    pub(crate) async fn wait_until_gone(&self) {
        let deadline = || lock(&self.report).0 + SILENCE_MAX;
        while Instant::now() < deadline() && tokio::time::timeout_at(deadline(), self.over.cancelled()).await.is_err() {
        }
        self.over.cancel();
    }
}

pub(crate) struct Steward(pub(crate) Arc<Node>);

#[tonic::async_trait]
impl StewardService for Steward {
    async fn check_in(&self, request: Request<CheckInRequest>) -> Result<Response<CheckInResponse>, Status> {
        let answer = answer_check_in(&self.0, peer::require_calling_node(&request)?, request.get_ref()).await;
        answer.map(Response::new).map_err(|refusal| status::from_refusal(&refusal))
    }

    async fn commit_for(&self, request: Request<CommitForRequest>) -> Result<Response<CommitForResponse>, Status> {
        commits::commit_as_leader(&self.0, peer::require_calling_node(&request)?, request.into_inner())
            .await
            .map(Response::new)
    }
}

async fn answer_check_in(node: &Node, caller: NodeId, report: &CheckInRequest) -> Result<CheckInResponse, Refusal> {
    let kind = |id| node.directory.node(id).map(|row| row.kind);
    if !node.ready.is_serving() || kind(node.id) != Some(NodeKind::Catalogue) {
        let what = msg!("steward-not-ready", node = node.id);
        return Err(Refusal::new(Reason::NoLeader, Cite::NONE, what, msg!("hint-retry-shortly")));
    }
    if report.disks.len() > limits::PAGE_ROWS_MAX {
        return Err(Refusal::invalid(msg!("check-in-too-many-disks", max = limits::PAGE_ROWS_MAX)));
    }
    let disks = report.disks.iter().map(|disk| convert::parse_fixed_bytes("disk_id", &disk.disk_id));
    let disks: Vec<DiskId> = disks.collect::<Result<_, _>>()?;
    let mut answer = CheckInResponse::default();
    // A stale roster would bring a removed node back, or undo a change of kind. So news comes only from a
    // linearizable read, and a check-in without news costs the leader nothing.
    if roster_digest(node).map_err(internal_refusal)?.as_bytes()[..] != report.roster_digest {
        let roster = Roster::read(&*node.catalog.read().await?).map_err(internal_refusal)?;
        if roster.node(caller).is_some_and(|row| row.kind.serves_catalogue()) {
            answer.genesis = node.genesis.to_bytes().into();
        }
        answer.roster_cbor = encode(&roster).into();
    }
    if let Some(ward) = node.wards.note_check_in(caller, report) {
        (answer.moves, answer.moved_bytes_per_second) =
            (ward.arrivals.progress_for_ping(), ward.arrivals.bytes_per_second());
    }
    Ok(CheckInResponse {
        reaches_caller: node.beats.is_reachable(caller, node.boottime_ms()),
        briefing_cbor: encode(&build_briefing(&*node.catalog.read_here()?, caller, &disks).map_err(internal_refusal)?)
            .into(),
        wall_unix_ms: node.system.clock.wall().0,
        ..answer
    })
}

fn roster_digest(node: &Node) -> Result<blake3::Hash, RowError> {
    let applied = *node.metastore.watch_applied_index().borrow();
    let mut cached = lock(&node.wards.roster);
    if let Some((_, digest)) = cached.filter(|(at, _)| *at == applied) {
        return Ok(digest);
    }
    let digest = blake3::hash(&encode(&Roster::read(&*node.metastore.local_view().rows())?));
    *cached = Some((applied, digest));
    Ok(digest)
}

fn build_briefing(rows: &dyn Rows, ward: NodeId, disks: &[DiskId]) -> Result<Briefing, RowError> {
    let mut removed_disks = Vec::new();
    let mut passes = Vec::new();
    for disk in disks {
        if read::is_removed_disk(rows, ward, *disk)? {
            removed_disks.push(*disk);
        } else {
            passes.extend(scrubs::progress_of_disk(rows, *disk)?);
        }
    }
    Ok(Briefing {
        clock: clock::read(rows)?,
        turn: registrations::last_update_number(rows, ward)?,
        removed_disks,
        scrubs: passes,
    })
}

fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}

#[cfg(test)]
mod tests {
    use futures::FutureExt;

    use super::*;

    #[tokio::test(start_paused = true)]
    async fn the_jobs_of_a_ward_begin_anew_after_its_restart_and_after_its_silence() {
        let wards = Wards::default();
        let checks_in = |obeys| {
            wards.note_check_in(NodeId(4), &CheckInRequest { obeys, ..CheckInRequest::default() });
            wards.wait_for_new_ward().now_or_never()
        };
        assert!(checks_in(false).is_none(), "it only asks");
        let first = checks_in(true).expect("a ward");
        assert!(checks_in(true).is_none() && first.wait_until_gone().now_or_never().is_none());

        assert!(checks_in(false).is_none() && first.wait_until_gone().now_or_never().is_some());
        let second = checks_in(true).expect("a ward again");
        let since = Instant::now();
        second.wait_until_gone().await;
        assert_eq!(since.elapsed().as_secs(), SILENCE_MAX.as_secs());
        assert!(checks_in(true).is_some());
    }
}
