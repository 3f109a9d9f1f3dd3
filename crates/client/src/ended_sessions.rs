//! The sessions that this client has ended itself. A read that comes after the end is refused, and the ledger records that
//! refusal against the reader, so a player's late reads must not reach the cluster.

use std::collections::VecDeque;
use std::sync::{Mutex, MutexGuard, PoisonError};

use strongroom_types::{Reason, Refusal, Rule, SessionId, msg};

/// A session's last reads come within seconds of its end, so only the newest sessions matter.
const KEPT_MAX: usize = 1024;

#[derive(Default)]
pub(crate) struct EndedSessions(Mutex<VecDeque<SessionId>>);

impl EndedSessions {
    pub(crate) fn add(&self, session: SessionId) {
        let mut ended = self.lock();
        if ended.len() == KEPT_MAX {
            ended.pop_front();
        }
        ended.push_back(session);
    }

    pub(crate) fn remove(&self, session: SessionId) {
        self.lock().retain(|ended| *ended != session);
    }

    /// Refuses as the cluster would.
    pub(crate) fn refuse_if_ended(&self, session: SessionId) -> Result<(), Refusal> {
        if !self.lock().contains(&session) {
            return Ok(());
        }
        let message = msg!("session-ended", session);
        Err(Refusal::new(Reason::GrantEnded, Rule::C5, message, msg!("hint-begin-another-session")))
    }

    fn lock(&self) -> MutexGuard<'_, VecDeque<SessionId>> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}
