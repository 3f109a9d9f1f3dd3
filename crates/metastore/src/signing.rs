//! A node installs a snapshot only if most voters have signed the state that it holds (`docs/dev/design/consensus.md`).
//!
//! ```text
//!  snapshot written ──▶ each voter: had I the same after that entry? signs ──▶ a majority: kept beside it, may be sent,
//!                                                                             and the log may be purged up to it
//! ```
//! They are asked when it is written, and not when it is sent: two voters of three then go on without the third.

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
    digest::StateDigest,
    network::{self, PeerChannels},
    state_machine::StateMachine,
};

/// A voter that is a little behind has this long to apply the entry that it is asked about.
const BEHIND_MAX: Duration = Duration::from_secs(2);
/// One question to one voter.
const CALL_DEADLINE: Duration = Duration::from_secs(5);
/// Between two rounds of questions.
const INTERVAL: Duration = Duration::from_secs(1);
/// Where too many have forgotten it, a newer snapshot is written after this.
const ANOTHER_AFTER: Duration = Duration::from_secs(5);
/// Without a majority for so long, it is logged, and again as often.
const TIMEOUT: Duration = Duration::from_secs(60);

/// A state: what voters sign.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct StateAfter {
    /// Log index of the last entry in it.
    pub index: u64,
    /// Its digest, which covers the whole id of that entry, who votes in the Raft group, and all rows.
    pub digest: StateDigest,
}

/// Whose signatures count, and what a ledger is: what this crate does not know of the rows.
pub trait StateSigners: Send + Sync + 'static {
    /// The voters whose signatures count after these rows, and how many of them are enough.
    ///
    /// # Errors
    /// Why that cannot be said.
    fn voters(&self, rows: &dyn Rows) -> Result<(Vec<NodeId>, usize), String>;

    /// This node's signature; none where it has no key for it.
    fn sign(&self, state: &StateAfter) -> Option<Vec<u8>>;

    /// Proof that most voters signed a state, for a node that was away and may not know the present voters; none if too
    /// few did.
    ///
    /// # Errors
    /// Why it cannot be made.
    fn proof(&self, rows: &dyn Rows, state: &StateAfter, signatures: &[Vec<u8>]) -> Result<Option<Vec<u8>>, String>;

    /// Whether a proof shows to a node with these rows, or with none, that most voters signed a state.
    fn check(&self, rows: &dyn Rows, state: &StateAfter, proof: &[u8]) -> Result<(), String>;

    /// Whether the ledger in `next` continues the one in `rows`, and the checkpoint (size and root) that this node cosigned last.
    fn continues(&self, rows: &dyn Rows, cosigned: Option<(u64, [u8; 32])>, next: &dyn Rows) -> Result<(), String>;
}

/// Why a voter does not sign.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum NotSigned {
    /// It has not applied the entry yet.
    #[error("this node stands at entry {applied}, and is asked about {index}")]
    Behind {
        /// Where it stands.
        applied: u64,
        /// What it is asked about.
        index: u64,
    },
    /// It has forgotten how its rows stood then.
    #[error("this node does not remember how its rows stood after entry {0}")]
    Forgotten(u64),
    /// Its rows stood otherwise.
    #[error("the rows of this node were others after entry {0}")]
    Others(u64),
    /// It has no key.
    #[error("this node holds no voter's keys")]
    NoKey,
}

impl From<NotSigned> for Status {
    fn from(why: NotSigned) -> Self {
        let message = why.to_string();
        match why {
            NotSigned::Behind { .. } => Self::unavailable(message),
            // Asking again does not help.
            NotSigned::Forgotten(_) | NotSigned::Others(_) | NotSigned::NoKey => Self::failed_precondition(message),
        }
    }
}

/// What came of asking for signatures.
pub(crate) enum Collected {
    /// A majority signed: the proof.
    Proof(Vec<u8>),
    /// Too many have forgotten that state: it takes a newer one.
    Lapsed,
    /// The node stops.
    Stopped,
}

/// Gives this node's signatures, and asks for those of others.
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
    /// No majority is left that could.
    lapsed: bool,
    /// What the others said last.
    said: BTreeMap<NodeId, String>,
}

impl Round {
    /// Whether another snapshot must be written. A voter that no longer remembers this state can sign only a newer one.
    /// It does not wait longer than [`TIMEOUT`] for a voter that is away, or that signs nonsense.
    fn is_over(&self, asked_for: Duration) -> bool {
        self.lapsed || (!self.lost.is_empty() && asked_for >= TIMEOUT)
    }
}

impl Signing {
    pub(crate) fn new(node: NodeId, signers: Arc<dyn StateSigners>, channels: Arc<dyn PeerChannels>) -> Self {
        Self { node, signers, channels, stop: watch::Sender::new(false) }
    }

    /// Ends what [`Self::collect`] waits for.
    pub(crate) fn stop(&self) {
        self.stop.send_replace(true);
    }

    /// This node's signature under a state that it had itself.
    pub(crate) async fn sign(&self, own: &StateMachine, asked: &StateAfter) -> Result<Vec<u8>, NotSigned> {
        let mut applied = own.applied_index();
        // Either way it is time to look.
        let _ = timeout(BEHIND_MAX, applied.wait_for(|applied| *applied >= asked.index)).await;
        let (applied, index) = (*applied.borrow(), asked.index);
        match own.digest_at(index) {
            Some(digest) if digest == asked.digest => self.signers.sign(asked).ok_or(NotSigned::NoKey),
            Some(_) => Err(NotSigned::Others(index)),
            None if applied < index => Err(NotSigned::Behind { applied, index }),
            None => Err(NotSigned::Forgotten(index)),
        }
    }

    /// Asks until a majority has signed a state of this node, or can no longer.
    pub(crate) async fn collect(&self, own: &StateMachine, state: &StateAfter) -> Collected {
        let mut stop = self.stop.subscribe();
        tokio::select! {
            collected = self.ask(own, state) => collected,
            _ = stop.wait_for(|stop| *stop) => Collected::Stopped,
        }
    }

    async fn ask(&self, own: &StateMachine, state: &StateAfter) -> Collected {
        let (mut round, began) = (Round::default(), Instant::now());
        let mut log_at = began + TIMEOUT;
        loop {
            match self.ask_once(own, state, &mut round).await {
                Ok(Some(proof)) => return Collected::Proof(proof),
                Ok(None) if round.is_over(began.elapsed()) => {
                    tracing::info!(index = state.index, said = ?round.said, "another snapshot is written: most voters cannot sign this one");
                    sleep(ANOTHER_AFTER).await;
                    return Collected::Lapsed;
                }
                Ok(None) => {}
                Err(why) => drop(round.said.insert(self.node, why)),
            }
            if Instant::now() >= log_at {
                log_at = Instant::now() + TIMEOUT;
                let (index, said) = (state.index, &round.said);
                tracing::warn!(
                    index,
                    ?said,
                    "most voters have not signed the newest snapshot: none is sent, and the log is kept"
                );
            }
            sleep(INTERVAL).await;
        }
    }

    /// Asks everybody once who has not signed yet and may still.
    async fn ask_once(
        &self,
        own: &StateMachine,
        state: &StateAfter,
        round: &mut Round,
    ) -> Result<Option<Vec<u8>>, String> {
        let (voters, majority) = self.signers.voters(&*own.view().rows())?;
        let left = voters.iter().filter(|voter| !round.signed.contains_key(voter) && !round.lost.contains(voter));
        let mut asked: FuturesUnordered<_> =
            left.map(|voter| async move { (*voter, self.ask_voter(own, *voter, state).await) }).collect();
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

    async fn ask_voter(&self, own: &StateMachine, voter: NodeId, state: &StateAfter) -> Result<Vec<u8>, Status> {
        if voter == self.node {
            return Ok(self.sign(own, state).await?);
        }
        let members = own.members();
        let address = members.addresses.get(&voter).ok_or_else(|| Status::unavailable("it has no address"))?;
        let mut client =
            network::client(&*self.channels, voter, address).map_err(|error| Status::unavailable(error.to_string()))?;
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
        assert!(!round(&[2], false).is_over(Duration::ZERO), "it may come back");
        assert!(round(&[2], false).is_over(TIMEOUT));
        assert!(!round(&[], false).is_over(TIMEOUT * 100), "nobody could sign another one either");
        assert!(round(&[2, 3], true).is_over(Duration::ZERO));
    }
}
