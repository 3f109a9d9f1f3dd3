//! Validates messages from other members before openraft gets them.
//!
//! openraft trusts every voter. It adopts any term that a voter names, until the terms run out. It accepts entries that
//! no node can apply, and then stops at every start. And if a leader's entries differ from the committed ones, openraft
//! treats them as the same. So messages that no correct voter would send are refused here. To Raft, a refused message
//! is a lost one, and losing messages is always safe (`docs/dev/design/consensus.md`).

use std::{
    sync::{Arc, Mutex, PoisonError},
    time::Duration,
};

use openraft::raft::{AppendEntriesRequest, VoteRequest};
use tokio::time::{Instant, sleep_until};

use crate::{
    core::Core,
    encoding::{ManifestRow, SnapshotHeaderRow},
    live::StateView,
    raft::{LogId, Payload, TypeConfig, Vote},
    store_error::StoreError,
};

/// Log2 of the most terms that one message may skip at a node that has a leader. A partitioned voter uses about one
/// term a second, so this allows for eight years. To exhaust the terms, a voter needs 2^36 messages, each of which
/// waits for an fsync.
const BITS_SKIPPED: u64 = 28;
/// At a node without a leader, the limit doubles after this many seconds, up to a maximum. Otherwise a node that was
/// offline while the others skipped as many terms as allowed could never follow again.
const SECONDS_PER_BIT: u64 = 10;
const BITS_SKIPPED_MAX: u64 = 48;

/// When this node last had a leader, itself included. Clones share it.
#[derive(Clone)]
pub(crate) struct Led(Arc<Mutex<Instant>>);

impl Led {
    /// Counts from startup, which gives the leader time to make contact.
    pub(crate) fn since_now() -> Self {
        Self(Arc::new(Mutex::new(Instant::now())))
    }

    pub(crate) fn note(&self) {
        *self.0.lock().unwrap_or_else(PoisonError::into_inner) = Instant::now();
    }

    /// Checks that the term of `said` is not too far ahead of `own`.
    pub(crate) fn check_term(&self, own: Vote, said: Vote) -> Result<(), BadMessage> {
        let alone = self.0.lock().unwrap_or_else(PoisonError::into_inner).elapsed();
        let (own, said) = (own.leader_id.term, said.leader_id.term);
        if said <= own.saturating_add(terms_skipped_max(alone)) { Ok(()) } else { Err(BadMessage::Term { own, said }) }
    }
}

fn terms_skipped_max(alone: Duration) -> u64 {
    1 << (BITS_SKIPPED + alone.as_secs() / SECONDS_PER_BIT).min(BITS_SKIPPED_MAX)
}

/// A node that refuses committed entries starts no election until this many leases after the last refusal.
const LEASES_ABSTAINED: u32 = 2;

/// Why a message is refused.
#[derive(Debug, thiserror::Error)]
pub enum BadMessage {
    /// The term is implausibly far ahead.
    #[error("it speaks of term {said}, and this is term {own}")]
    Term {
        /// This node's term.
        own: u64,
        /// The term in the message.
        said: u64,
    },
    /// A term from before the restore.
    #[error("it belongs to the group from before the restore: run `strongroom node restore` there")]
    Former,
    /// A leader whose vote is not committed, or a candidate whose vote is.
    #[error("it leads without being elected, or asks for a vote that it says to have")]
    Vote,
    /// Entries out of order, or of a later term than their leader's.
    #[error("entry {after} follows on {before}")]
    Order {
        /// The preceding log id, or the leader's vote.
        before: String,
        /// The log id that cannot follow it.
        after: String,
    },
    /// An entry that could never be applied.
    #[error("entry {index} cannot be applied: {why}")]
    Unreadable { index: u64, why: String },
    /// An entry that conflicts with a committed one.
    #[error(
        "its entry {said} is not the one that is committed here: it was elected without what a majority had. Nothing is lost \
         while this node's data is kept: stop that voter and those that follow it, start this node with another voter that has \
         its entries, and let two people replace the voters that have not"
    )]
    Rewritten {
        index: u64,
        /// The log id in the message.
        said: String,
    },
    /// A snapshot that a majority of voters has not signed.
    #[error(
        "its snapshot is not known to hold what the voters have: {why}. Nothing is changed here, and this node waits for a leader \
         that has a signed one: where none of them is of an older release, find out what that voter is, and have two people replace it"
    )]
    Unsigned {
        /// Why the signatures were refused.
        why: String,
    },
    /// A snapshot whose ledger does not extend this node's.
    #[error(
        "its snapshot, which most voters signed, does not continue the ledger of this node: {why}. Nothing is changed here. One of \
         them was put back in time: compare both with a checkpoint that was kept elsewhere before either is wiped"
    )]
    Forked {
        /// How the ledgers differ.
        why: String,
    },
    /// The log could not be read, or the rows of a snapshot are not those that its manifest names.
    #[error(transparent)]
    Store(#[from] StoreError),
}

/// Where a sound snapshot stands to this node's rows.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Offered {
    Needed,
    /// A leader that does not know how far this node is sends its newest snapshot, which may be older than the rows.
    Passed,
}

impl Core {
    /// Validates an AppendEntries request.
    pub(crate) async fn doubt_append(&self, request: &AppendEntriesRequest<TypeConfig>) -> Result<(), BadMessage> {
        self.doubt_leader(&request.vote)?;
        // Raft itself rejects a stale leader, whose entries may legitimately differ from ours.
        if request.vote < self.vote() {
            return Ok(());
        }
        check_order(request)?;
        let looked_at = self.doubt_entries(request).await;
        if let Err(BadMessage::Unreadable { index, .. } | BadMessage::Rewritten { index, .. }) = &looked_at
            && request.leader_commit.is_some_and(|committed| committed.index >= *index)
        {
            self.abstain();
        }
        looked_at
    }

    async fn doubt_entries(&self, request: &AppendEntriesRequest<TypeConfig>) -> Result<(), BadMessage> {
        for entry in &request.entries {
            let Payload::Normal(batch) = &entry.payload else { continue };
            for command in &batch.commands {
                let unreadable = |why| BadMessage::Unreadable { index: entry.log_id.index, why };
                self.state.check_readable(&command.0).map_err(unreadable)?;
            }
        }
        let said = request.prev_log_id.into_iter().chain(request.entries.iter().map(|entry| entry.log_id));
        match self.log.contradicted(said.collect(), self.state.last_applied()).await? {
            Some(said) => Err(BadMessage::Rewritten { index: said.index, said: said.to_string() }),
            None => Ok(()),
        }
    }

    /// Suspends elections on this node for a while. A node that refuses the leader's appends times out, and each
    /// election that it then loses would depose a leader that the others follow. Called only if the leader reports the
    /// refused entry as committed: before that, a new leader may be the way out, for example if most voters cannot read
    /// what a newer release wrote.
    fn abstain(&self) {
        self.led.note();
        self.start_no_election(LEASES_ABSTAINED);
    }

    pub(crate) fn start_no_election(&self, leases: u32) {
        let mut abstains_until = self.abstains_until.lock().unwrap_or_else(PoisonError::into_inner);
        if abstains_until.replace(Instant::now() + self.lease * leases).is_some() {
            return;
        }
        self.raft.runtime_config().elect(false);
        let (raft, shared) = (self.raft.clone(), Arc::clone(&self.abstains_until));
        tokio::spawn(async move {
            loop {
                let end = {
                    let mut abstains_until = shared.lock().unwrap_or_else(PoisonError::into_inner);
                    let Some(end) = abstains_until.filter(|end| *end > Instant::now()) else {
                        *abstains_until = None;
                        return raft.runtime_config().elect(true);
                    };
                    end
                };
                sleep_until(end).await;
            }
        });
    }

    /// Checks that a majority of voters signed the state in a snapshot's manifest.
    pub(crate) fn doubt_snapshot(&self, header: &SnapshotHeaderRow, manifest: &ManifestRow) -> Result<(), BadMessage> {
        let (Some(state), Some(proof)) = (manifest.state(), &header.proof) else {
            return Err(BadMessage::Unsigned { why: "no signatures came with it".to_owned() });
        };
        let checked = self.signing.signers.check(&*self.state.view().rows(), &state, &proof.0);
        checked.map_err(|why| BadMessage::Unsigned { why })
    }

    /// Compares this node's rows with a snapshot's verified rows, which stand after the entry `last`. The ledger of
    /// the later state must extend that of the earlier one.
    pub(crate) fn doubt_rows(&self, last: Option<LogId>, offered: &StateView) -> Result<Offered, BadMessage> {
        let (view, signers) = (self.state.view(), &self.signing.signers);
        // The checkpoint is read first, so that entries which are applied meanwhile do not put it ahead of the rows.
        let (cosigned, own, offered) = (self.guard.cosigned(), view.rows(), offered.rows());
        let applied = own
            .applied_index()
            .map_err(|source| StoreError::Apply { index: last.map_or(0, |last| last.index), source })?;
        let is_earlier = |(last, own): (LogId, LogId)| last.index < applied && last.leader_id <= own.leader_id;
        let checked = if last.zip(self.state.last_applied()).is_some_and(is_earlier) {
            signers.continues(&*offered, None, &*own).map(|()| Offered::Passed)
        } else {
            signers.continues(&*own, cosigned, &*offered).map(|()| Offered::Needed)
        };
        checked.map_err(|why| BadMessage::Forked { why })
    }

    /// Validates the vote of a node that claims to be the leader.
    pub(crate) fn doubt_leader(&self, vote: &Vote) -> Result<(), BadMessage> {
        if !vote.committed {
            return Err(BadMessage::Vote);
        }
        self.doubt_term(*vote)
    }

    /// Validates a RequestVote request.
    pub(crate) fn doubt_candidate(&self, request: &VoteRequest<u64>) -> Result<(), BadMessage> {
        if request.vote.committed {
            return Err(BadMessage::Vote);
        }
        self.doubt_term(request.vote)
    }

    fn doubt_term(&self, said: Vote) -> Result<(), BadMessage> {
        if said.leader_id.term < self.first_term {
            return Err(BadMessage::Former);
        }
        self.led.check_term(self.vote(), said)
    }
}

/// Checks that indexes have no gaps, terms never decrease, and no term is later than the leader's own.
fn check_order(request: &AppendEntriesRequest<TypeConfig>) -> Result<(), BadMessage> {
    let told = |id: Option<LogId>| id.map_or_else(|| "nothing".to_owned(), |id| id.to_string());
    let mut before = request.prev_log_id;
    for entry in &request.entries {
        let after = entry.log_id;
        let next = before.map_or(Some(0), |before| before.index.checked_add(1));
        if next != Some(after.index) || before > Some(after) {
            return Err(BadMessage::Order { before: told(before), after: after.to_string() });
        }
        before = Some(after);
    }
    match before.max(request.leader_commit) {
        Some(last) if last.leader_id > request.vote.leader_id => {
            Err(BadMessage::Order { before: request.vote.to_string(), after: last.to_string() })
        }
        Some(_) | None => Ok(()),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn whoever_was_away_hears_in_time_of_any_term_that_the_others_came_to() {
        let skipped = |seconds| terms_skipped_max(Duration::from_secs(seconds));
        assert_eq!(skipped(9), 1 << 28, "what one message does to a node that has a leader");
        assert_eq!(skipped(10), 1 << 29, "and what makes up for it");
        assert_eq!([skipped(200), skipped(u64::MAX / 2)], [1 << 48; 2]);
    }
}
