//! Commands in the name of a ward. The leader asks the ward who its steward is, so a faulty catalogue node can speak
//! only for the storage nodes that chose it.

use std::{sync::Arc, time::Duration};

use async_trait::async_trait;
use strongroom_codec::{seal::ItemKey, wrap::WrappedKey};
use strongroom_custody::Actor;
use strongroom_engine::{CallerCommand, Catalog, Snapshot};
use strongroom_machine::{Answer, Command, Idempotency, Outcome, error::internal_refusal};
use strongroom_proto::{
    peer::{CommitForRequest, CommitForResponse, PingRequest},
    status,
};
use strongroom_types::{Cite, ItemId, Message, NodeId, Reason, Refusal, SessionId, UploadEpoch, msg, rows::encode};
use tokio::time::Instant;
use tonic::{Code, Status};

use crate::node::Node;

/// How long a command is retried under its idempotency key.
const SUBMIT_DEADLINE: Duration = Duration::from_secs(30);
const RETRY_AFTER: Duration = Duration::from_millis(500);
const COMMIT_TIMEOUT: Duration = Duration::from_secs(15);
const PING_TIMEOUT: Duration = Duration::from_secs(4);

/// This node's replica, for the jobs of one ward.
pub(super) struct InNameOf {
    pub(super) node: Arc<Node>,
    pub(super) ward: NodeId,
}

/// The leader's side.
pub(super) async fn commit_as_leader(
    node: &Node,
    caller: NodeId,
    request: CommitForRequest,
) -> Result<CommitForResponse, Status> {
    let ward = NodeId(request.node_id);
    let refused = || status::from_refusal(&crate::storage::calls::not_steward_refusal(ward, caller));
    let row = node.directory.node(ward).filter(|row| !row.kind.serves_catalogue()).ok_or_else(refused)?;
    if node.call_peer(&row, PingRequest::default(), PING_TIMEOUT).await?.steward_node_id != caller.0 {
        return Err(refused());
    }
    Ok(CommitForResponse { outcome_cbor: node.metastore.propose_as_peer(ward, request.envelope_cbor).await? })
}

impl InNameOf {
    async fn send_commit_to_leader(&self, request: CommitForRequest) -> Result<CommitForResponse, Status> {
        let node = &self.node;
        match node.metastore.metrics().leader.and_then(|leader| node.directory.node(leader)) {
            Some(leader) if leader.id == node.id => commit_as_leader(node, node.id, request).await,
            Some(leader) => node.call_peer(&leader, request, COMMIT_TIMEOUT).await,
            None => Err(status::from_refusal(&no_leader_refusal(msg!("cluster-has-no-leader")))),
        }
    }
}

#[async_trait]
impl Catalog for InNameOf {
    async fn submit(
        &self,
        actor: Actor,
        command: Command,
        idempotency: Option<Idempotency>,
    ) -> Result<Answer, Refusal> {
        let envelope_cbor =
            encode(&self.node.catalog.build_envelope(CallerCommand { actor, command, idempotency })).into();
        let request = CommitForRequest { node_id: self.ward.0, envelope_cbor };
        let deadline = Instant::now() + SUBMIT_DEADLINE;
        loop {
            match self.send_commit_to_leader(request.clone()).await {
                Ok(done) => {
                    return minicbor::decode::<Outcome>(&done.outcome_cbor).map_err(internal_refusal)?.into_result();
                }
                Err(said) if said.code() == Code::InvalidArgument => return Err(status::to_refusal(&said)),
                // A job takes any other reason for a decision of the rules.
                Err(said) if Instant::now() >= deadline => {
                    return Err(no_leader_refusal(status::to_refusal(&said).message));
                }
                Err(_) => tokio::time::sleep(RETRY_AFTER).await,
            }
        }
    }

    async fn read(&self) -> Result<Snapshot, Refusal> {
        self.node.catalog.read().await
    }

    fn read_here(&self) -> Result<Snapshot, Refusal> {
        self.node.catalog.read_here()
    }

    async fn new_item_key(&self, item: ItemId) -> Result<(ItemKey, WrappedKey), Refusal> {
        self.node.catalog.new_item_key(item).await
    }

    async fn upload_key(&self, item: ItemId, epoch: UploadEpoch) -> Result<ItemKey, Refusal> {
        self.node.catalog.upload_key(item, epoch).await
    }

    async fn session_key(&self, session: SessionId, item: ItemId) -> Result<ItemKey, Refusal> {
        self.node.catalog.session_key(session, item).await
    }

    async fn checkpoint_covers(&self, size: u64, wait_ms: u64) -> bool {
        self.node.catalog.checkpoint_covers(size, wait_ms).await
    }
}

fn no_leader_refusal(why: Message) -> Refusal {
    Refusal::new(Reason::NoLeader, Cite::NONE, why, msg!("hint-retry-after-election"))
}
