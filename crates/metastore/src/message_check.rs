//! Validates messages from other members before openraft gets them.
//!
//! openraft trusts every voter. It adopts any term that a voter names, until the terms run out. It accepts entries that
//! no node can apply, and then stops at every start. And if a leader's entries differ from the committed ones, openraft
//! treats them as the same. So messages that no correct voter would send are refused here. To Raft, a refused message
//! is a lost one, and losing messages is always safe (`docs/dev/design/consensus.md`).

use std::sync::{Arc, PoisonError};

use openraft::raft::{AppendEntriesRequest, VoteRequest};
use tokio::time::{Instant, sleep_until};

use crate::{
    bad_message::BadMessage,
    core::Core,
    encoding::{ManifestRow, SnapshotHeaderRow},
    live::StateView,
    raft::{LogId, Payload, TypeConfig, Vote},
    store_error::StoreError,
};

/// A node that refuses committed entries starts no election until this many leases after the last refusal.
const LEASES_ABSTAINED: u32 = 2;

/// Where a sound snapshot stands to this node's rows.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Offered {
    Needed,
    /// A leader that does not know how far this node is sends its newest snapshot, which may be older than the rows.
    Passed,
}

impl Core {
    /// Validates an AppendEntries request.
    pub(crate) async fn validate_append(&self, request: &AppendEntriesRequest<TypeConfig>) -> Result<(), BadMessage> {
        self.validate_leader_vote(&request.vote)?;
        // Raft itself rejects a stale leader, whose entries may legitimately differ from ours.
        if request.vote < self.current_vote() {
            return Ok(());
        }
        check_entry_order(request)?;
        let looked_at = self.check_readable_and_no_rewrite(request).await;
        if let Err(BadMessage::Unreadable { index, .. } | BadMessage::Rewritten { index, .. }) = &looked_at
            && request.leader_commit.is_some_and(|committed| committed.index >= *index)
        {
            self.suspend_elections_after_refusal();
        }
        looked_at
    }

    async fn check_readable_and_no_rewrite(
        &self,
        request: &AppendEntriesRequest<TypeConfig>,
    ) -> Result<(), BadMessage> {
        for entry in &request.entries {
            let Payload::Normal(batch) = &entry.payload else { continue };
            for command in &batch.commands {
                let unreadable = |why| BadMessage::Unreadable { index: entry.log_id.index, why };
                self.state.check_command_decodable(&command.0).map_err(unreadable)?;
            }
        }
        let said = request.prev_log_id.into_iter().chain(request.entries.iter().map(|entry| entry.log_id));
        self.check_no_rewrite(said.collect()).await
    }

    async fn check_no_rewrite(&self, said: Vec<LogId>) -> Result<(), BadMessage> {
        match self.log.first_conflict_with_committed(said, self.state.last_applied()).await? {
            Some(said) => Err(BadMessage::Rewritten { index: said.index, said: said.to_string() }),
            None => Ok(()),
        }
    }

    /// Suspends elections on this node for a while. A node that refuses the leader's appends times out, and each
    /// election that it then loses would depose a leader that the others follow. Called only if the leader reports the
    /// refused entry as committed: before that, a new leader may be the way out, for example if most voters cannot read
    /// what a newer release wrote.
    fn suspend_elections_after_refusal(&self) {
        self.led.record_leader_contact();
        self.suspend_elections_for_leases(LEASES_ABSTAINED);
    }

    pub(crate) fn suspend_elections_for_leases(&self, leases: u32) {
        let mut abstains_until = self.abstains_until.lock().unwrap_or_else(PoisonError::into_inner);
        if abstains_until.replace(Instant::now() + self.lease * leases).is_some() {
            return;
        }
        self.raft.runtime_config().elect(false);
        let raft = self.raft.clone();
        let shared = Arc::clone(&self.abstains_until);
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
    pub(crate) fn check_snapshot_signed(
        &self,
        header: &SnapshotHeaderRow,
        manifest: &ManifestRow,
    ) -> Result<(), BadMessage> {
        let (Some(state), Some(proof)) = (manifest.state_to_sign(), &header.proof) else {
            return Err(BadMessage::Unsigned { why: "no signatures came with it".to_owned() });
        };
        let checked = self.signing.signers.check(&*self.state.view().rows(), &state, &proof.0);
        checked.map_err(|why| BadMessage::Unsigned { why })
    }

    /// Compares this node's rows with a snapshot's verified rows, which stand after the entry `last`. The ledger of
    /// the later state must extend that of the earlier one.
    pub(crate) fn check_snapshot_ledger_not_forked(
        &self,
        last: Option<LogId>,
        offered: &StateView,
    ) -> Result<Offered, BadMessage> {
        let view = self.state.view();
        let signers = &self.signing.signers;
        // The checkpoint is read first, so that entries which are applied meanwhile do not put it ahead of the rows.
        let cosigned = self.guard.last_cosigned();
        let own = view.rows();
        let offered = offered.rows();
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

    /// Checks that a snapshot's last entry is of no later term than its sender's, and replaces no committed entry.
    /// openraft panics at either.
    pub(crate) async fn validate_snapshot_position(&self, vote: &Vote, last: Option<LogId>) -> Result<(), BadMessage> {
        check_not_after_leader(vote, last)?;
        self.check_no_rewrite(last.into_iter().collect()).await
    }

    /// Validates the vote of a node that claims to be the leader.
    pub(crate) fn validate_leader_vote(&self, vote: &Vote) -> Result<(), BadMessage> {
        if !vote.committed {
            return Err(BadMessage::Vote);
        }
        self.validate_term(*vote)
    }

    /// Validates a RequestVote request.
    pub(crate) fn validate_vote_request(&self, request: &VoteRequest<TypeConfig>) -> Result<(), BadMessage> {
        if request.vote.committed {
            return Err(BadMessage::Vote);
        }
        self.validate_term(request.vote)?;
        // Raft itself refuses a log that is shorter than this node's, and tells the candidate of the newer vote.
        if request.last_log_id < self.log.last_log_id() {
            return Ok(());
        }
        self.led.check_candidate_has_committed(request.last_log_id)
    }

    fn validate_term(&self, said: Vote) -> Result<(), BadMessage> {
        if said.leader_id.term < self.first_term {
            return Err(BadMessage::Former);
        }
        self.led.check_term_not_far_ahead(self.current_vote(), said)
    }
}

/// Checks that indexes have no gaps, terms never decrease, and no term is later than the leader's own.
fn check_entry_order(request: &AppendEntriesRequest<TypeConfig>) -> Result<(), BadMessage> {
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
    check_not_after_leader(&request.vote, before.max(request.leader_commit))
}

fn check_not_after_leader(vote: &Vote, last: Option<LogId>) -> Result<(), BadMessage> {
    match last {
        Some(last) if last.leader_id > vote.leader_id => {
            Err(BadMessage::Order { before: vote.to_string(), after: last.to_string() })
        }
        Some(_) | None => Ok(()),
    }
}
