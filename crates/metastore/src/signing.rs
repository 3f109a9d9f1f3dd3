//! A node installs a snapshot only if a majority of voters has signed its state (`docs/dev/design/consensus.md`).
//!
//! ```text
//!  snapshot written ──▶ each voter signs if its digest at that entry matches ──▶ majority: the proof is stored, the
//!                                                                                snapshot may be sent, and the log
//!                                                                                may be purged up to it
//! ```
//! Signatures are collected when the snapshot is written, not when it is sent, so that two voters of three can then go
//! on without the third.

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
    time::Duration,
};

use futures::{StreamExt, stream::FuturesUnordered};
use strongroom_proto::peer::SignStateRequest;
use strongroom_types::{NodeId, rows::Rows};
use tokio::{
    sync::watch,
    time::{Instant, sleep, timeout},
};
use tonic::{Code, Request, Status};

use crate::{
    digest::SignedStateSummary,
    network::{self, PeerChannels},
    state_machine::StateMachine,
};

/// How long a lagging voter waits to apply the entry that it is asked to sign.
const BEHIND_MAX: Duration = Duration::from_secs(2);
/// Timeout of one request to one voter.
const CALL_DEADLINE: Duration = Duration::from_secs(5);
/// Delay between two rounds of requests.
const INTERVAL: Duration = Duration::from_secs(1);
/// Delay before writing a newer snapshot when this one cannot get a majority.
const ANOTHER_AFTER: Duration = Duration::from_secs(5);
/// How often a missing majority is logged; also the limit in [`Round::needs_newer_snapshot`].
const TIMEOUT: Duration = Duration::from_secs(60);

/// The parts of snapshot signing that depend on the meaning of rows: whose signatures count, and what the ledger is.
pub trait StateSigners: Send + Sync + 'static {
    /// The voters whose signatures count according to these rows, and how many of them are a majority.
    fn voters(&self, rows: &dyn Rows) -> Result<(Vec<NodeId>, usize), String>;

    /// This node's signature; `None` if it has no key.
    fn sign(&self, state: &SignedStateSummary) -> Option<Vec<u8>>;

    /// Builds the proof that a majority of voters signed a state, for a lagging node that may not know the current
    /// voters; `None` if too few signed.
    fn proof(
        &self,
        rows: &dyn Rows,
        state: &SignedStateSummary,
        signatures: &[Vec<u8>],
    ) -> Result<Option<Vec<u8>>, String>;

    /// Checks that a proof shows a majority's signatures on a state. `rows` are the verifying node's, and may be empty.
    fn check(&self, rows: &dyn Rows, state: &SignedStateSummary, proof: &[u8]) -> Result<(), String>;

    /// Checks that the ledger in `next` extends both the one in `rows` and the checkpoint (size and root) that this
    /// node cosigned last.
    fn continues(&self, rows: &dyn Rows, cosigned: Option<(u64, [u8; 32])>, next: &dyn Rows) -> Result<(), String>;
}

/// Why a voter does not sign.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum NotSigned {
    /// The voter has not applied the entry yet.
    #[error("this node stands at entry {applied}, and is asked about {index}")]
    Behind { applied: u64, index: u64 },
    /// The voter no longer has the digest for that entry.
    #[error("this node does not remember how its rows stood after entry {0}")]
    Forgotten(u64),
    /// The voter's digest for that entry is different.
    #[error("the rows of this node were others after entry {0}")]
    Others(u64),
    /// The node has no voter's keys.
    #[error("this node holds no voter's keys")]
    NoKey,
}

impl From<NotSigned> for Status {
    fn from(why: NotSigned) -> Self {
        let message = why.to_string();
        match why {
            NotSigned::Behind { .. } => Self::unavailable(message),
            // A retry does not help.
            NotSigned::Forgotten(_) | NotSigned::Others(_) | NotSigned::NoKey => Self::failed_precondition(message),
        }
    }
}

/// The result of collecting signatures.
pub(crate) enum Collected {
    /// A majority signed: the proof.
    Proof(Vec<u8>),
    /// This state cannot get a majority in time: a newer snapshot is needed.
    Lapsed,
    /// The node stops.
    Stopped,
}

/// Signs states for this node, and collects the signatures of other voters.
pub(crate) struct Signing {
    node: NodeId,
    pub(crate) signers: Arc<dyn StateSigners>,
    channels: Arc<dyn PeerChannels>,
    stop: watch::Sender<bool>,
}

/// The signatures for one snapshot so far.
#[derive(Default)]
struct Round {
    signed: BTreeMap<NodeId, Vec<u8>>,
    /// Voters that will never sign it.
    lost: BTreeSet<NodeId>,
    /// Too few voters remain for a majority.
    lapsed: bool,
    /// The last error from each voter.
    said: BTreeMap<NodeId, String>,
}

impl Round {
    /// Whether a newer snapshot must be written. A voter that no longer has this state's digest can sign only a newer
    /// one, so once there is such a voter, unreachable or faulty voters are awaited for at most [`TIMEOUT`].
    fn needs_newer_snapshot(&self, asked_for: Duration) -> bool {
        self.lapsed || (!self.lost.is_empty() && asked_for >= TIMEOUT)
    }
}

impl Signing {
    pub(crate) fn new(node: NodeId, signers: Arc<dyn StateSigners>, channels: Arc<dyn PeerChannels>) -> Self {
        Self { node, signers, channels, stop: watch::Sender::new(false) }
    }

    /// Cancels [`Self::collect_signatures`].
    pub(crate) fn stop(&self) {
        self.stop.send_replace(true);
    }

    /// Signs a state if this node had the same digest at that entry.
    pub(crate) async fn sign_if_digest_matches(
        &self,
        own: &StateMachine,
        asked: &SignedStateSummary,
    ) -> Result<Vec<u8>, NotSigned> {
        let mut applied = own.watch_applied_index();
        // A timeout is reported below, as `Behind`.
        let _ = timeout(BEHIND_MAX, applied.wait_for(|applied| *applied >= asked.index)).await;
        let applied = *applied.borrow();
        let index = asked.index;
        match own.digest_at(index) {
            Some(digest) if digest == asked.digest => self.signers.sign(asked).ok_or(NotSigned::NoKey),
            Some(_) => Err(NotSigned::Others(index)),
            None if applied < index => Err(NotSigned::Behind { applied, index }),
            None => Err(NotSigned::Forgotten(index)),
        }
    }

    /// Requests signatures until a majority has signed this node's state, or no longer can.
    pub(crate) async fn collect_signatures(&self, own: &StateMachine, state: &SignedStateSummary) -> Collected {
        let mut stop = self.stop.subscribe();
        tokio::select! {
            collected = self.ask_voters_until_decided(own, state) => collected,
            _ = stop.wait_for(|stop| *stop) => Collected::Stopped,
        }
    }

    async fn ask_voters_until_decided(&self, own: &StateMachine, state: &SignedStateSummary) -> Collected {
        let mut round = Round::default();
        let began = Instant::now();
        let mut log_at = began + TIMEOUT;
        loop {
            match self.ask_remaining_voters_once(own, state, &mut round).await {
                Ok(Some(proof)) => return Collected::Proof(proof),
                Ok(None) if round.needs_newer_snapshot(began.elapsed()) => {
                    tracing::info!(index = state.index, said = ?round.said, "another snapshot is written: most voters cannot sign this one");
                    sleep(ANOTHER_AFTER).await;
                    return Collected::Lapsed;
                }
                Ok(None) => {}
                Err(why) => drop(round.said.insert(self.node, why)),
            }
            if Instant::now() >= log_at {
                log_at = Instant::now() + TIMEOUT;
                let index = state.index;
                let said = &round.said;
                tracing::warn!(
                    index,
                    ?said,
                    "most voters have not signed the newest snapshot: none is sent, and the log is kept"
                );
            }
            sleep(INTERVAL).await;
        }
    }

    /// Sends one request to each voter that has not signed yet and still could.
    async fn ask_remaining_voters_once(
        &self,
        own: &StateMachine,
        state: &SignedStateSummary,
        round: &mut Round,
    ) -> Result<Option<Vec<u8>>, String> {
        let (voters, majority) = self.signers.voters(&*own.view().rows())?;
        let left = voters.iter().filter(|voter| !round.signed.contains_key(voter) && !round.lost.contains(voter));
        let mut asked: FuturesUnordered<_> =
            left.map(|voter| async move { (*voter, self.ask_voter_to_sign(own, *voter, state).await) }).collect();
        while let Some((voter, answer)) = asked.next().await {
            match answer {
                Ok(signature) => drop(round.signed.insert(voter, signature)),
                Err(status) => {
                    if status.code() == Code::FailedPrecondition {
                        round.lost.insert(voter);
                    }
                    round.said.insert(voter, status.message().to_owned());
                }
            }
            if majority > 0 && round.signed.len() >= majority {
                let signatures: Vec<_> = round.signed.values().cloned().collect();
                if let Some(proof) = self.signers.proof(&*own.view().rows(), state, &signatures)? {
                    return Ok(Some(proof));
                }
            }
        }
        round.lapsed = voters.iter().filter(|voter| !round.lost.contains(voter)).count() < majority;
        Ok(None)
    }

    async fn ask_voter_to_sign(
        &self,
        own: &StateMachine,
        voter: NodeId,
        state: &SignedStateSummary,
    ) -> Result<Vec<u8>, Status> {
        if voter == self.node {
            return Ok(self.sign_if_digest_matches(own, state).await?);
        }
        let members = own.members();
        let address = members.addresses.get(&voter).ok_or_else(|| Status::unavailable("it has no address"))?;
        let mut client = network::meta_service_client(&*self.channels, voter, address)
            .map_err(|error| Status::unavailable(error.to_string()))?;
        let digest = state.digest.to_vec().into();
        let mut request = Request::new(SignStateRequest { log_index: state.index, digest });
        request.set_timeout(CALL_DEADLINE);
        match timeout(CALL_DEADLINE, client.sign_state(request)).await {
            Ok(answer) => Ok(answer?.into_inner().signature.to_vec()),
            Err(_) => Err(Status::unavailable("it did not answer in time")),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn nobody_waits_for_ever_for_a_voter_that_is_away_where_another_one_has_forgotten() {
        let round = |lost: &[u64], lapsed| Round {
            lost: lost.iter().copied().map(NodeId).collect(),
            lapsed,
            ..Round::default()
        };
        assert!(!round(&[2], false).needs_newer_snapshot(Duration::ZERO), "it may come back");
        assert!(round(&[2], false).needs_newer_snapshot(TIMEOUT));
        assert!(!round(&[], false).needs_newer_snapshot(TIMEOUT * 100), "nobody could sign another one either");
        assert!(round(&[2, 3], true).needs_newer_snapshot(Duration::ZERO));
    }
}
