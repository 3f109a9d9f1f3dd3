//! A catalogue node as the steward of the storage nodes that chose it, its wards (`docs/dev/design/storage-nodes.md`).
//! This module answers their check-ins, and `jobs::wards` keeps their disks. None of its state is durable.

mod commits;
mod disks;

use std::sync::Arc;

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
use tonic::{Request, Response, Status};

use crate::{
    node::Node, peer, proof_turns::ProofTurns, refusals::Refusals, roster::Roster, runs::RunId, site::Site,
    storage::calls::Briefing, wards::Ward,
};

pub(crate) use disks::WardDisks;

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
}

pub(crate) struct Steward {
    pub(crate) node: Arc<Node>,
    pub(crate) refusals: Arc<Refusals>,
}

#[tonic::async_trait]
impl StewardService for Steward {
    async fn check_in(&self, request: Request<CheckInRequest>) -> Result<Response<CheckInResponse>, Status> {
        if let Some(run) = request.get_ref().run_id.map(RunId)
            && peer::is_from_second_process(&self.node, &self.refusals, &request, run)?
        {
            return Ok(Response::new(CheckInResponse { caller_is_second_process: true, ..CheckInResponse::default() }));
        }
        let answer = answer_check_in(&self.node, peer::require_calling_node(&request)?, request.get_ref()).await;
        answer.map(Response::new).map_err(|refusal| status::from_refusal(&refusal))
    }

    async fn commit_for(&self, request: Request<CommitForRequest>) -> Result<Response<CommitForResponse>, Status> {
        commits::commit_as_leader(&self.node, peer::require_calling_node(&request)?, request.into_inner())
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
    let mut cached = node.wards.lock_roster_digest();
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
