//! The voter set: this node's view of it, finishing an interrupted membership change, and leadership transfer.

use std::sync::atomic::Ordering;

use openraft::rt::WatchReceiver;
use strongroom_types::NodeId;
use tokio::time::timeout;

use crate::{
    applier::{EntryPosition, Members},
    metastore::{ChangeError, Metastore},
};

/// Timeout of a leadership transfer, in leases. One lease passes without heartbeats before a follower starts an
/// election.
const LEASES_TO_HAND_OVER: u32 = 4;
/// Long enough for four of five voters to hand over in turn.
const LEASES_ASIDE: u32 = 4 * LEASES_TO_HAND_OVER;

/// The membership in this node's log. It may be uncommitted, or older than that of other nodes.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct KnownGroup {
    /// The entry that set it; zeros if there is none.
    pub since: EntryPosition,
    pub members: Members,
    /// Last entry of the log.
    pub last_log_index: u64,
}

impl Metastore {
    /// The membership in this node's log.
    pub async fn membership_in_log(&self) -> Result<KnownGroup, ChangeError> {
        // Metrics are empty right after a start, until Raft has answered a call.
        self.is_initialized().await?;
        let metrics = self.core().raft.metrics();
        let metrics = metrics.borrow_watched();
        let since = metrics.membership_config.log_id().map_or(EntryPosition { term: 0, index: 0 }, |id| {
            EntryPosition { term: id.leader_id.term, index: id.index }
        });
        Ok(KnownGroup {
            since,
            members: Members::from(metrics.membership_config.membership()),
            last_log_index: metrics.last_log_index.unwrap_or(0),
        })
    }

    /// Whether a node may lead, as far as this node knows. Outgoing voters may lead until this node has applied the end
    /// of the membership change, which may need them to complete.
    #[must_use]
    pub fn may_lead(&self, node: NodeId) -> bool {
        self.metrics().members.voters.contains(&node) || self.members().voters.contains(&node)
    }

    /// Completes a change of voters that its leader left unfinished: the new set becomes the only one. Leader only;
    /// [`ChangeError::InProgress`] until the joint configuration is committed.
    pub async fn finish_voter_change(&self) -> Result<u64, ChangeError> {
        let to_come = self.metrics().members.sets.pop().unwrap_or_default();
        self.change_voters(to_come).await
    }

    /// Transfers leadership: this leader stops taking commands and sending heartbeats, so that the others elect a new
    /// one. Returns whether they did; otherwise this node goes on leading.
    pub async fn transfer_leadership(&self) -> bool {
        let core = self.core();
        let own = core.node.0;
        core.hands_over.store(true, Ordering::Release);
        core.raft.runtime_config().heartbeat(false);
        let mut metrics = core.raft.server_metrics();
        let followed = metrics.wait_until(|metrics| metrics.current_leader != Some(own));
        let followed = timeout(core.lease * LEASES_TO_HAND_OVER, followed).await.is_ok_and(|seen| seen.is_ok());
        core.raft.runtime_config().heartbeat(true);
        core.hands_over.store(false, Ordering::Release);
        followed
    }

    /// Hands over, and starts no election for a while. Two nodes that must not lead could otherwise take turns.
    pub async fn step_down_and_pause_elections(&self) -> bool {
        self.core().suspend_elections_for_leases(LEASES_ASIDE);
        self.transfer_leadership().await
    }
}
