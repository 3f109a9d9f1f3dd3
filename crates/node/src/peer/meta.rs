//! The peer service for Raft messages, pings, calls that only voters answer, and joining the cluster.

use std::sync::Arc;

use bytes::Bytes;
use strongroom_custody::{
    Actor,
    organisation::restore::{self, RestorePlan, ReturnNode},
};
use strongroom_engine::Catalog;
use strongroom_machine::{Command, error::internal_refusal, registrations, rules};
use strongroom_metastore::abort_process;
use strongroom_net::listen::caller_identity;
use strongroom_proto::{
    peer::{
        AppendRequest, AppendResponse, ConfirmKeyStepRequest, ConfirmKeyStepResponse, CosignRequest, CosignResponse,
        FetchKeyRequest, FetchKeyResponse, InstallSnapshotRequest, InstallSnapshotResponse, IntroduceRequest,
        IntroduceResponse, JoinRequest, JoinResponse, NewItemKeyRequest, NewItemKeyResponse, PingRequest, PingResponse,
        ProposeRequest, ProposeResponse, ReadIndexRequest, ReadIndexResponse, RenewCertificateRequest,
        RenewCertificateResponse, SignStateRequest, SignStateResponse, UnwrapSessionKeyRequest,
        UnwrapSessionKeyResponse, UnwrapUploadKeyRequest, UnwrapUploadKeyResponse, VoteRequest, VoteResponse,
        meta_service_server::MetaService,
    },
    status,
};
use strongroom_topology::{self as topology, NodeRow, Registration, read};
use strongroom_types::{Cite, Message, NodeId, Reason, Refusal, Rule, msg};
use tonic::{Request, Response, Status, Streaming};

use super::{is_from_second_process, require_calling_node};
use crate::{
    edge::report_refusal_as_status,
    introduction,
    node::Node,
    refusals::{PeerFault, Refusals},
    roster::Roster,
    runs::RunId,
};

pub(super) struct Meta {
    pub(super) node: Arc<Node>,
    pub(super) refusals: Arc<Refusals>,
}

#[tonic::async_trait]
impl MetaService for Meta {
    async fn append(&self, request: Request<AppendRequest>) -> Result<Response<AppendResponse>, Status> {
        let leader = self.require_calling_voter(&request)?;
        Ok(Response::new(self.node.metastore.handle_append(leader, request.into_inner()).await?))
    }

    async fn vote(&self, request: Request<VoteRequest>) -> Result<Response<VoteResponse>, Status> {
        let candidate = self.require_calling_voter(&request)?;
        Ok(Response::new(self.node.metastore.handle_vote(candidate, request.into_inner()).await?))
    }

    async fn install_snapshot(
        &self,
        request: Request<Streaming<InstallSnapshotRequest>>,
    ) -> Result<Response<InstallSnapshotResponse>, Status> {
        let leader = self.require_calling_voter(&request)?;
        Ok(Response::new(self.node.metastore.handle_install_snapshot(leader, request.into_inner()).await?))
    }

    async fn propose(&self, request: Request<ProposeRequest>) -> Result<Response<ProposeResponse>, Status> {
        let from = require_calling_node(&request)?;
        Ok(Response::new(self.node.metastore.handle_propose(from, request.into_inner()).await?))
    }

    async fn read_index(&self, request: Request<ReadIndexRequest>) -> Result<Response<ReadIndexResponse>, Status> {
        Ok(Response::new(self.node.metastore.handle_read_index(request.into_inner()).await?))
    }

    async fn new_item_key(&self, request: Request<NewItemKeyRequest>) -> Result<Response<NewItemKeyResponse>, Status> {
        outcome_to_response(self.node.catalog.handle_new_item_key(request.get_ref()))
    }

    async fn unwrap_upload_key(
        &self,
        request: Request<UnwrapUploadKeyRequest>,
    ) -> Result<Response<UnwrapUploadKeyResponse>, Status> {
        let node = require_calling_node(&request)?;
        outcome_to_response(self.node.catalog.handle_unwrap_upload_key(node, request.get_ref()).await)
    }

    async fn unwrap_session_key(
        &self,
        request: Request<UnwrapSessionKeyRequest>,
    ) -> Result<Response<UnwrapSessionKeyResponse>, Status> {
        outcome_to_response(self.node.catalog.handle_unwrap_session_key(request.get_ref()).await)
    }

    async fn cosign(&self, request: Request<CosignRequest>) -> Result<Response<CosignResponse>, Status> {
        outcome_to_response(self.node.catalog.handle_cosign(request.get_ref()).await)
    }

    async fn fetch_key(&self, request: Request<FetchKeyRequest>) -> Result<Response<FetchKeyResponse>, Status> {
        outcome_to_response(self.node.wrapped_key_for_voter(require_calling_node(&request)?, request.get_ref()).await)
    }

    async fn confirm_key_step(
        &self,
        request: Request<ConfirmKeyStepRequest>,
    ) -> Result<Response<ConfirmKeyStepResponse>, Status> {
        let step = minicbor::decode(&request.get_ref().step_cbor)
            .map_err(|error| status::from_refusal(&Refusal::invalid(msg!("key-step-undecodable", error))))?;
        let signed = self.node.sign_rotation_step(&step).await;
        outcome_to_response(signed.map(|signature| ConfirmKeyStepResponse { signature: signature.into() }))
    }

    async fn sign_state(&self, request: Request<SignStateRequest>) -> Result<Response<SignStateResponse>, Status> {
        Ok(Response::new(self.node.metastore.handle_sign_state(request.into_inner()).await?))
    }

    async fn ping(&self, request: Request<PingRequest>) -> Result<Response<PingResponse>, Status> {
        // Take the applied index first: everything read after it is at least as new.
        let mut answer = self.node.ping_response();
        answer.follows_caller = self.accepts_as_leader(require_calling_node(&request)?);
        if let Some(run) = request.get_ref().run_id.map(RunId) {
            answer.caller_is_second_process = is_from_second_process(&self.node, &self.refusals, &request, run)?;
        }
        crate::jobs::slow_transfers_for_readers(&self.node, &request.get_ref().awaited_node_ids);
        if request.get_ref().probe {
            answer.unreached_node_ids =
                crate::jobs::find_silent_nodes_by_ping(&self.node).await.iter().map(|id| id.0).collect();
        }
        if request.get_ref().with_voters {
            answer.voters = Some(self.node.known_voters().await?);
            answer.have_voted = self
                .node
                .past_and_present_voters()
                .map_err(|error| report_refusal_as_status(&internal_refusal(error)))?;
            let restored = restore::last_restore(&*self.node.metastore.local_view().rows());
            answer.restored = restored.map_err(|error| report_refusal_as_status(&internal_refusal(error)))?.is_some();
        }
        Ok(Response::new(answer))
    }

    async fn renew_certificate(
        &self,
        request: Request<RenewCertificateRequest>,
    ) -> Result<Response<RenewCertificateResponse>, Status> {
        let node = require_calling_node(&request)?;
        let RenewCertificateRequest { certificate, public_key } = request.into_inner();
        let renewed = self.node.issue_renewed_certificate(node, &certificate, &public_key).await;
        outcome_to_response(renewed.map(|certificate| RenewCertificateResponse { certificate }))
    }

    async fn join(&self, request: Request<JoinRequest>) -> Result<Response<JoinResponse>, Status> {
        let identity = caller_identity(request.extensions())?;
        let registration: Registration = minicbor::decode(&request.get_ref().node_row_cbor)
            .map_err(|error| status::from_refusal(&Refusal::invalid(msg!("join-registration-undecodable", error))))?;
        if registration.peer_key != identity.key {
            self.refusals.count_peer_refusal(identity.address.ip(), PeerFault::JoinsAsAnother);
            return Err(status::from_refusal(&Refusal::new(
                Reason::RoleNotAllowed,
                Cite::NONE,
                msg!("registration-certificate-key-mismatch"),
                msg!("hint-use-own-peer-certificate"),
            )));
        }
        let JoinRequest { signed_registration: signed, begins_anew, run_id, .. } = request.into_inner();
        let answer = match self.readmit_set_aside_voter(&registration, begins_anew).await {
            Ok(()) => self.submit_registration(registration, signed, RunId(run_id)).await,
            Err(refusal) => Err(refusal),
        };
        if answer.as_ref().is_err_and(|refusal| refusal.reason == Reason::RoleNotAllowed) {
            self.refusals.count_peer_refusal(identity.address.ip(), PeerFault::Unapproved);
        }
        outcome_to_response(answer)
    }

    async fn introduce(&self, request: Request<IntroduceRequest>) -> Result<Response<IntroduceResponse>, Status> {
        let key = caller_identity(request.extensions())?.key;
        let view = self.node.metastore.local_view();
        let rows = view.rows();
        let roster = Roster::read(&*rows).map_err(|error| report_refusal_as_status(&internal_refusal(error)))?;
        let shown = introduction::verify(&self.node.genesis, &roster, &key, request.into_inner());
        let voter = shown.map_err(|refusal| status::from_refusal(&refusal))?;
        let known =
            restore::last_restore(&*rows).map_err(|error| report_refusal_as_status(&internal_refusal(error)))?;
        // A second restore can start from the same backup as the first, or from an older one.
        let is_news = |plan: &&RestorePlan| {
            known.as_ref().is_none_or(|known| known.plan.size < plan.size || known.plan.next_term < plan.next_term)
        };
        let missed: Vec<_> = voter.restored.iter().filter(is_news).collect();
        self.abort_or_refuse_on_missed_restore(&missed).map_err(|refusal| status::from_refusal(&refusal))?;
        tracing::info!(peer_id = %voter.row.id, changes = voter.changes, "a voter proved itself that this node did not know");
        self.node.directory.remember_introduced_voter(voter);
        self.node.directory.refresh_from_roster(roster);
        Ok(Response::new(IntroduceResponse {}))
    }
}

impl Meta {
    /// The caller, if it is a voter. Only a voter can lead or stand for election, whatever the request claims.
    fn require_calling_voter<T>(&self, request: &Request<T>) -> Result<NodeId, Status> {
        let node = require_calling_node(request)?;
        if !self.node.history.is_raft_state_known_intact() {
            return Err(Status::unavailable(format!("{} does not know yet whether it has voted before", self.node.id)));
        }
        if self.accepts_as_leader(node) {
            return Ok(node);
        }
        let refusal =
            Refusal::new(Reason::RoleNotAllowed, Cite::NONE, msg!("non-voter-cannot-lead", node), Message::none());
        let who = "a node asks for what only voters do: it got its vote while this one was away, or was taken over";
        tracing::error!(error = %refusal, "{who}");
        Err(status::from_refusal(&refusal))
    }

    /// Whether this node accepts `node` as a leader. The rows name the intended voters; the log also names those that
    /// still or already vote during a change.
    fn accepts_as_leader(&self, node: NodeId) -> bool {
        // While a former voter replays the log, rows and log name past voters, including removed ones.
        if let Some((voters, since)) = self.node.returning.get()
            && *self.node.metastore.watch_applied_index().borrow() < *since
        {
            return voters.contains(&node);
        }
        self.node.directory.node(node).is_some_and(|row| row.voter) || self.node.metastore.may_lead(node)
    }

    /// Handles the news of restores that this node did not know of. A former voter that the last one left out aborts:
    /// with another such voter it could form a quorum of the old group. So does a node that has applied entries which a
    /// restore gave up: it can never follow again.
    fn abort_or_refuse_on_missed_restore(&self, plans: &[&RestorePlan]) -> Result<(), Refusal> {
        let Some(plan) = plans.last() else { return Ok(()) };
        let node = &self.node;
        let remedy = msg!("hint-keep-metadata-restore-node");
        if node.metastore.may_lead(node.id) && !plan.voters.contains(&node.id) {
            abort_process(
                &msg!(
                    "restore-excluded-this-voter",
                    node = node.id,
                    ledger_size = plan.size,
                    reason = plan.reason,
                    remedy
                )
                .render_english(),
            );
        }
        let metrics = node.metastore.metrics();
        let what = msg!("restore-node-has-extra-entries", node = node.id);
        if plans.iter().any(|plan| plan.gives_up_entry(metrics.last_applied_term, metrics.last_applied)) {
            abort_process(&format!("{}: {}", what.render_english(), remedy.render_english()));
        }
        if plans.iter().any(|plan| metrics.last_log_index > plan.index && metrics.term < plan.next_term) {
            return Err(Refusal::new(Reason::WrongState, Rule::C3, what, remedy));
        }
        Ok(())
    }

    /// Readmits a voter that a restore set aside, provided that it starts without its old metadata.
    async fn readmit_set_aside_voter(&self, registration: &Registration, begins_anew: bool) -> Result<(), Refusal> {
        let known = {
            let rows = self.node.catalog.read().await?;
            let aside = restore::list_set_aside_nodes(&*rows).map_err(internal_refusal)?;
            let row = read::node(&*rows, registration.id).map_err(internal_refusal)?;
            row.filter(|row| aside.contains(&row.id))
        };
        // `join` has checked that the caller holds the key in the registration.
        if known.is_none_or(|row| row.peer_key != registration.peer_key) {
            return Ok(());
        }
        if !begins_anew {
            let what = msg!("restore-former-voter-stale-metadata", node = registration.id);
            let remedy = msg!("hint-run-node-restore");
            return Err(Refusal::new(Reason::RoleNotAllowed, Rule::C3, what, remedy));
        }
        let command = strongroom_custody::Command::ReturnNode(ReturnNode { node: registration.id });
        self.node.catalog.submit(Actor::Node(self.node.id), command.into(), None).await?;
        Ok(())
    }

    /// Submits a node's registration. A node that two people have not approved gets neither metadata nor shards, and
    /// its claims to have stored shards are not trusted. The leader adds a node to the Raft group when it sees its row.
    async fn submit_registration(
        &self,
        registration: Registration,
        signed: Bytes,
        run: RunId,
    ) -> Result<JoinResponse, Refusal> {
        // Refuse here, before the refusal becomes a record: the node retries every second.
        if let Some(claimed) = registrations::claimed_rules_version(&signed) {
            rules::check_program_has_version(rules::CURRENT, claimed)?;
        }
        let (nodes, new_kind) = {
            let rows = self.node.catalog.read().await?;
            let row = read::node(&*rows, registration.id).map_err(internal_refusal)?;
            let new_kind = row
                .map_or(Ok(None), |row| registrations::changed_node_kind_after_report(&*rows, &row, registration.kind));
            (read::nodes(&*rows).map_err(internal_refusal)?, new_kind.map_err(internal_refusal)?)
        };
        let is_a_node = nodes.iter().any(|row| row.peer_key == registration.peer_key);
        let known = nodes.into_iter().find(|row| row.id == registration.id);
        let command = match known {
            Some(row) if row.state == topology::NodeState::Removed && row.peer_key == registration.peer_key => {
                let what = msg!("node-permanently-removed", node = row.id);
                return Err(Refusal::new(Reason::WrongState, Rule::C3, what, msg!("hint-stop-removed-node")));
            }
            // The registration of a restarted node is usually unchanged.
            Some(row) if new_kind.is_none() && row_matches_registration(&row, &registration) => {
                return Ok(self.join_response());
            }
            Some(row) if row.peer_key == registration.peer_key => {
                self.refuse_while_other_run_answers(row.id, run)?;
                Command::NodeSays(signed.to_vec().into())
            }
            // The topology refuses and records a node that claims another's id. Only registered nodes get that far: an
            // unknown one could fill the ledger this way.
            Some(_) if is_a_node => topology::Command::RegisterNode(registration).into(),
            Some(_) => {
                let what = msg!("node-registered-keys-differ", node = registration.id);
                let remedy = msg!("hint-approve-keys-or-readmit");
                return Err(Refusal::new(Reason::RoleNotAllowed, Rule::C3, what, remedy));
            }
            None => {
                let what = msg!("node-admission-pending", node = registration.id);
                let remedy = msg!("hint-admit-node");
                return Err(Refusal::new(Reason::RoleNotAllowed, Rule::C3, what, remedy));
            }
        };
        self.node.catalog.submit(Actor::Node(self.node.id), command, None).await?;
        Ok(self.join_response())
    }

    /// Keeps a clone from taking a running node's address or disks. The caller must be the process that answers at the
    /// registered address, or no voter may reach one there. A node that has moved asks again, and then gets through.
    fn refuse_while_other_run_answers(&self, node: NodeId, run: RunId) -> Result<(), Refusal> {
        if self.node.runs.answering(node) == Some(run) {
            return Ok(());
        }
        let view_of = |voter| self.node.beats.fresh_answer(voter, self.node.boottime_ms());
        // Just after its start, this node has heard from nobody.
        let has_views = self.node.metastore.metrics().leader.and_then(view_of).is_some();
        let nodes = self.node.directory.nodes();
        let mut views = nodes.iter().filter(|row| row.voter).filter_map(|row| view_of(row.id));
        if has_views && views.all(|view| view.unreached_node_ids.contains(&node.0)) {
            return Ok(());
        }
        let what = msg!("node-answers-elsewhere", node);
        Err(Refusal::new(Reason::NoLeader, Rule::C3, what, msg!("hint-retry-shortly")))
    }

    fn join_response(&self) -> JoinResponse {
        JoinResponse { log_index: self.node.metastore.metrics().last_applied }
    }
}

/// Whether a node's row already matches its registration.
fn row_matches_registration(row: &NodeRow, said: &Registration) -> bool {
    let addresses = (&row.client_address, &row.peer_address, &row.labels);
    row.peer_key == said.peer_key
        && addresses == (&said.client_address, &said.peer_address, &said.labels)
        && said.disks.iter().all(|id| row.disks.iter().any(|disk| disk.id == *id))
}

fn outcome_to_response<T>(outcome: Result<T, Refusal>) -> Result<Response<T>, Status> {
    outcome.map(Response::new).map_err(|refusal| status::from_refusal(&refusal))
}
