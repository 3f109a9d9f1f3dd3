//! Bootstraps a node and a new cluster. A node without metadata finds out whether it ever voted before it takes part in
//! Raft. The first voter creates the Raft group, and its leader proposes the genesis. Every step is safe to repeat
//! after a crash.

use std::{collections::BTreeSet, sync::Arc, time::Duration};

use futures::future::join_all;
use strongroom_custody::{Actor, base::cluster::CLUSTER};
use strongroom_engine::Catalog;
use strongroom_metastore::{ChangeError, FatalHook};
use strongroom_proto::peer::{PingRequest, PingResponse};
use strongroom_topology::read;
use strongroom_types::{NodeId, rows::RowError};

use crate::{
    node::Node,
    voter_history::{Verdict, VoterHistory},
};

const INTERVAL: Duration = Duration::from_millis(100);
/// The backoff after a refused command: an immediate retry would fail too, and each refusal is a record.
const AFTER_REFUSAL: Duration = Duration::from_secs(5);
/// The timeout of one ping.
const ASK_DEADLINE: Duration = Duration::from_secs(1);
/// The nodes that this one waits for are logged once in this many rounds.
const ROUNDS_TO_SAY: usize = 100;

pub(super) async fn run(node: Arc<Node>, on_fatal: FatalHook) {
    let is_pristine = match node.metastore.is_initialized().await {
        Ok(is_initialized) => !is_initialized,
        Err(error) => return on_fatal(&format!("could not ask whether there is a cluster: {error}")),
    };
    let past = if is_pristine { discover_voter_history(&node).await } else { Past::Known };
    if let Past::HasVoted { witness } = past {
        let id = node.id;
        return on_fatal(&format!(
            "{id} has no metadata, but {witness} knows that it has taken part as a voter: its metadata and its guard were lost, and with them what \
             it had answered for. It must not vote as if it had never voted. Put its data back as it was last. Or let two \
             people give its vote to another node, with `strongroom cluster voter replace {id} NEW`; then it starts as a learner, \
             with its disks"
        ));
    }
    node.history.mark_raft_state_intact();
    if past == Past::NoCluster && is_first_voter(&node) {
        create_raft_group(&node, &on_fatal).await;
    }
    loop {
        match is_cluster_created(&node) {
            Ok(true) => return,
            Ok(false) if node.is_leader() => propose_genesis_commands(&node).await,
            Ok(false) => {}
            Err(error) => tracing::error!(%error, "rows could not be read"),
        }
        tokio::time::sleep(INTERVAL).await;
    }
}

/// This node's history as a voter.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Past {
    /// The node has its metadata.
    Known,
    /// The node never voted, and there is no cluster yet.
    NoCluster,
    /// The node never voted in the existing cluster, or has lost its vote since.
    New,
    /// The node voted, and has lost its Raft state.
    HasVoted {
        /// The node that reports this.
        witness: NodeId,
    },
}

/// Asks the other nodes until it is certain whether this node, which has no metadata, was ever a voter.
async fn discover_voter_history(node: &Node) -> Past {
    let history = VoterHistory::new(node.id, &node.genesis);
    let mut history = if node.begins_anew { history.after_restore() } else { history };
    let mut round = 0_usize;
    loop {
        if node.ready.is_join_refused() {
            // Peers reject a node that is not approved yet, and would count each call as an unknown caller's.
            tokio::time::sleep(INTERVAL).await;
            continue;
        }
        let others = node.directory.other_nodes_not_removed(node.id);
        history.trust_proved_voters(others.iter().filter(|other| other.voter).map(|other| other.id));
        let others = others
            .into_iter()
            .filter(|other| other.kind.serves_catalogue())
            .map(|other| (other.id, other.peer_address));
        // Ask at both addresses: a reported one may be false, and a known one may be stale.
        let asked: BTreeSet<_> = others.chain(history.other_voter_addresses().cloned()).collect();
        let answers = asked.iter().map(|(other, address)| ping_peer(node, *other, address));
        for ((other, _), answer) in asked.iter().zip(join_all(answers).await) {
            if let Some(answer) = answer {
                history.note_answer(*other, &answer);
            }
        }
        match history.decide_if_node_was_voter() {
            Verdict::New if history.is_cluster_created() => return Past::New,
            Verdict::New => return Past::NoCluster,
            Verdict::HasVoted { witness } => return Past::HasVoted { witness },
            Verdict::Unclear if round.is_multiple_of(ROUNDS_TO_SAY) => {
                let voters: Vec<_> = history.other_newest_voters().iter().map(ToString::to_string).collect();
                tracing::info!(node_id = %node.id, voters = voters.join(" "), "asks the voters whether it ever was one");
            }
            Verdict::Former => {
                tracing::warn!(node_id = %node.id, "this former voter has no metadata, and returns as a learner");
                node.returning.get_or_init(|| (history.other_newest_voters(), history.newest_membership_index()));
                return Past::New;
            }
            Verdict::FormerAwaiting(other) if round.is_multiple_of(ROUNDS_TO_SAY) => tracing::warn!(
                node_id = %node.id,
                peer_id = %other,
                "this former voter has no metadata, and waits until that node knows the present voters: start or remove it"
            ),
            Verdict::Unclear | Verdict::FormerAwaiting(_) => {}
        }
        round += 1;
        tokio::time::sleep(INTERVAL).await;
    }
}

async fn ping_peer(node: &Node, other: NodeId, address: &str) -> Option<PingResponse> {
    let mut client = node.meta_client_at(other, address)?;
    let answer =
        tokio::time::timeout(ASK_DEADLINE, client.ping(PingRequest { with_voters: true, ..PingRequest::default() }))
            .await;
    answer.ok()?.ok().map(tonic::Response::into_inner)
}

fn is_first_voter(node: &Node) -> bool {
    node.genesis.voters.iter().min() == Some(&node.id)
}

/// Creates the Raft group. Only the first voter does this.
async fn create_raft_group(node: &Node, on_fatal: &FatalHook) {
    let address = |voter: &NodeId| Some((*voter, node.directory.node(*voter)?.peer_address));
    let voters = node.genesis.voters.iter().filter_map(address).collect();
    match node.metastore.initialize_cluster(voters).await {
        Ok(()) => tracing::info!(node_id = %node.id, "the cluster's first voters are set"),
        Err(ChangeError::AlreadyInitialized) => {}
        Err(error) => on_fatal(&format!("could not set the first voters: {error}")),
    }
}

/// The last command of the genesis sets the voters.
fn is_cluster_created(node: &Node) -> Result<bool, RowError> {
    let view = node.metastore.local_view();
    let rows = view.rows();
    Ok(CLUSTER.read(&*rows, &())?.is_some() && !read::voters(&*rows)?.is_empty())
}

async fn propose_genesis_commands(node: &Node) {
    for (command, idempotency) in node.genesis.creation_commands() {
        if let Err(refusal) = node.catalog.submit(Actor::Node(node.id), command, Some(idempotency)).await {
            tracing::error!(error = %refusal, "a command of the genesis was not applied");
            tokio::time::sleep(AFTER_REFUSAL).await;
            return;
        }
    }
    tracing::info!(node_id = %node.id, cluster = %node.genesis.create.cluster.cluster, "the cluster is created");
}
