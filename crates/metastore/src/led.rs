//! What this node has heard from leaders: when it last had one, and what is committed.

use std::{
    sync::{Arc, Mutex, MutexGuard, PoisonError},
    time::Duration,
};

use tokio::time::Instant;

use crate::{
    bad_message::BadMessage,
    raft::{LogId, Vote},
};

/// Log2 of the most terms that one message may skip at a node that has a leader. A partitioned voter uses about one
/// term a second, so this allows for eight years. To exhaust the terms, a voter needs 2^36 messages, each of which
/// waits for an fsync.
const BITS_SKIPPED: u64 = 28;
/// At a node without a leader, the limit doubles after this many seconds, up to a maximum. Otherwise a node that was
/// offline while the others skipped as many terms as allowed could never follow again.
const SECONDS_PER_BIT: u64 = 10;
const BITS_SKIPPED_MAX: u64 = 48;

/// Clones share it.
#[derive(Clone)]
pub(crate) struct Led(Arc<Mutex<Heard>>);

struct Heard {
    /// When this node last had a leader, itself included.
    at: Instant,
    /// The newest entry that a leader has called committed, whether or not this node has it.
    committed: Option<LogId>,
}

impl Led {
    /// Counts from startup, which gives the leader time to make contact.
    pub(crate) fn starting_now() -> Self {
        Self(Arc::new(Mutex::new(Heard { at: Instant::now(), committed: None })))
    }

    pub(crate) fn record_leader_contact(&self) {
        self.lock().at = Instant::now();
    }

    pub(crate) fn record_committed(&self, committed: Option<LogId>) {
        let mut heard = self.lock();
        heard.committed = heard.committed.max(committed);
    }

    /// Checks that a candidate whose log ends with `last` has all that is known to be committed.
    ///
    /// Raft compares only with the voter's own log. But a machine that was set back to a snapshot, guard and all, has
    /// lost entries that it acknowledged, and could help to elect a leader without them.
    pub(crate) fn check_candidate_has_committed(&self, last: Option<LogId>) -> Result<(), BadMessage> {
        match self.lock().committed {
            Some(committed) if last < Some(committed) => Err(BadMessage::LacksCommitted { index: committed.index }),
            Some(_) | None => Ok(()),
        }
    }

    /// Checks that the term of `said` is not too far ahead of `own`.
    pub(crate) fn check_term_not_far_ahead(&self, own: Vote, said: Vote) -> Result<(), BadMessage> {
        let alone = self.lock().at.elapsed();
        let own = own.leader_id.term;
        let said = said.leader_id.term;
        if said <= own.saturating_add(max_allowed_term_jump(alone)) {
            Ok(())
        } else {
            Err(BadMessage::Term { own, said })
        }
    }

    fn lock(&self) -> MutexGuard<'_, Heard> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

fn max_allowed_term_jump(alone: Duration) -> u64 {
    1 << (BITS_SKIPPED + alone.as_secs() / SECONDS_PER_BIT).min(BITS_SKIPPED_MAX)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn whoever_was_away_hears_in_time_of_any_term_that_the_others_came_to() {
        let skipped = |seconds| max_allowed_term_jump(Duration::from_secs(seconds));
        assert_eq!(skipped(9), 1 << 28, "what one message does to a node that has a leader");
        assert_eq!(skipped(10), 1 << 29, "and what makes up for it");
        assert_eq!([skipped(200), skipped(u64::MAX / 2)], [1 << 48; 2]);
    }
}
