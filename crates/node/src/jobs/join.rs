//! A node that is not in the genesis file asks to join, and a known node reports new addresses and disks. The node
//! signs these messages, because the node that forwards them is not trusted (`docs/dev/design/consensus.md`).

use std::{sync::Arc, time::Duration};

use strongroom_machine::{registrations, rules};
use strongroom_proto::{peer::JoinRequest, status};
use strongroom_topology::{Registration, read};
use strongroom_types::{
    ErrorKind,
    rows::{RowError, encode},
};

use crate::{member::Member, node::Node};

const INTERVAL: Duration = Duration::from_secs(1);
/// The backoff after the cluster found that a disk or key belongs to another node: each refusal is a record.
const AFTER_CONFLICT: Duration = Duration::from_secs(60);
/// The timeout of one call.
const DEADLINE: Duration = Duration::from_secs(5);

pub(super) async fn run(node: Arc<Node>) {
    let Some(registration) = &node.registration else { return };
    let mut joining = Joining::default();
    loop {
        match build_join_request(&node, registration) {
            Ok(Some(request)) if joining.try_to_join(&node, &request).await => break,
            Ok(_) => {}
            Err(error) => tracing::error!(%error, "rows could not be read"),
        }
        tokio::time::sleep(INTERVAL).await;
    }
}

/// This node's signed request to join. A node of the genesis file sends none until the genesis has registered it.
pub(super) fn build_join_request(node: &Node, registration: &Registration) -> Result<Option<JoinRequest>, RowError> {
    let view = node.metastore.local_view();
    let rows = view.rows();
    let is_first = node.genesis.nodes.iter().any(|first| first.id == node.id);
    if is_first && !node.begins_anew && read::node(&*rows, node.id)?.is_none() {
        return Ok(None);
    }
    let request = sign_join_request(node, registration, registrations::last_update_number(&*rows, node.id)?);
    Ok(Some(JoinRequest { begins_anew: node.begins_anew, ..request }))
}

/// `last_turn` is the number of the node's newest known registration.
pub(crate) fn sign_join_request(node: &Member, registration: &Registration, last_turn: u64) -> JoinRequest {
    // Later than this node's previous request, even if its rows are stale or its clock was set back.
    let turn = u64::try_from(node.system.clock.wall().0).unwrap_or(0).max(last_turn.saturating_add(1));
    let cluster = node.genesis.create.cluster.cluster;
    let signed =
        registrations::sign_update(cluster, turn, registration, rules::CURRENT, |word| node.clock_key.sign(word));
    JoinRequest {
        node_row_cbor: encode(registration).into(),
        signed_registration: signed.into(),
        begins_anew: false,
        run_id: node.run.0,
    }
}

/// Attempts to join. The same refusal is logged once.
#[derive(Default)]
pub(crate) struct Joining {
    heard: String,
}

impl Joining {
    /// Returns whether the cluster has taken the request.
    pub(crate) async fn try_to_join(&mut self, node: &Member, request: &JoinRequest) -> bool {
        match send_to_catalogue_nodes(node, request).await {
            Answer::TakenIn => {
                node.ready.set_join_refusal(None);
                return true;
            }
            Answer::Refused(said) => {
                if self.heard != said {
                    tracing::warn!(node_id = %node.id, error = said, "the cluster does not take this node in");
                }
                node.ready.set_join_refusal(Some(said.clone()));
                self.heard = said;
            }
            Answer::Conflict(said) => {
                tracing::warn!(node_id = %node.id, error = said, "the cluster does not take this node's registration");
                node.ready.set_join_conflict(said);
                tokio::time::sleep(AFTER_CONFLICT).await;
            }
            Answer::Silence => {}
        }
        false
    }
}

/// The cluster's answer to a request to join.
enum Answer {
    TakenIn,
    /// The reason and the remedy.
    Refused(String),
    /// The number, a disk or a key of this node belongs to another node.
    Conflict(String),
    Silence,
}

/// Asks each catalogue node in turn, until one gives a definite answer.
async fn send_to_catalogue_nodes(node: &Member, request: &JoinRequest) -> Answer {
    for other in
        node.directory.other_nodes_not_removed(node.id).into_iter().filter(|other| other.kind.serves_catalogue())
    {
        let Some(mut client) = node.meta_client(&other) else { continue };
        match tokio::time::timeout(DEADLINE, client.join(request.clone())).await {
            Ok(Ok(_)) => {
                tracing::info!(node_id = %node.id, peer_id = %other.id, "this node is registered");
                return Answer::TakenIn;
            }
            Ok(Err(said)) => {
                let refusal = status::to_refusal(&said);
                if refusal.reason.kind() == ErrorKind::RefusedByPolicy {
                    return Answer::Refused(format!("{refusal}: {}", refusal.remedy.render_english()));
                }
                if refusal.reason == strongroom_types::Reason::AlreadyExists {
                    return Answer::Conflict(refusal.to_string());
                }
                tracing::debug!(peer_id = %other.id, error = said.message(), "not taken in");
            }
            Err(_) => tracing::debug!(peer_id = %other.id, error = "no answer in time", "not taken in"),
        }
    }
    Answer::Silence
}
