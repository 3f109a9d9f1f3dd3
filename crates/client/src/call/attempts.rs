//! Decides whether a failed call is tried again, and after which pause.

use std::collections::BTreeSet;
use std::time::Duration;

use strongroom_net::channel::{is_connection_failure, tls_error_text};
use strongroom_proto::{handshake::Release, status};
use strongroom_types::{Message, Reason};
use tokio::time::Instant;
use tonic::{Code, Status};

use super::handshake::EarlierRelease;

/// Whether and how to retry after a failed attempt.
#[derive(Debug, PartialEq, Eq)]
pub(super) enum Verdict {
    /// The answer will not change.
    Final,
    /// A certificate is not good.
    NotTrusted(Message),
    /// The node runs this earlier release; another one may not.
    EarlierRelease(Option<Release>),
    /// The node did not answer; another one may.
    Elsewhere,
    /// The cluster asks to try again.
    Later,
}

impl Verdict {
    pub(super) fn from_status(status: &Status) -> Self {
        if let Some(detail) = tls_error_text(status) {
            return Self::NotTrusted(Message::english_prose(detail));
        }
        if let Some(EarlierRelease(release)) = std::error::Error::source(status).and_then(|cause| cause.downcast_ref())
        {
            return Self::EarlierRelease(*release);
        }
        // A node that answers `UNAVAILABLE` with a reason of ours is there.
        let local = std::error::Error::source(status).is_some() || status.details().is_empty();
        if status.code() == Code::DeadlineExceeded || (local && is_connection_failure(status)) {
            Self::Elsewhere
        } else if status::may_retry(status) && status::to_refusal(status).reason != Reason::QuotaExceeded {
            Self::Later
        } else {
            Self::Final
        }
    }
}

/// Bounds the attempts of one operation: growing pauses with jitter, until patience ends. The first round over the
/// nodes is not paused where they do not answer at all, and the last attempt begins when patience ends.
pub(crate) struct Attempts {
    started: Instant,
    patience: Duration,
    free: usize,
    next_pause: Duration,
    /// No pause is longer. It is set higher for attempts that cost the cluster something.
    pub(crate) pause_longest: Duration,
    /// Nodes whose certificate was not good, that took ours for that, or that run an earlier release.
    pub(super) distrusted: BTreeSet<String>,
    /// The nodes that have failed in this round.
    pub(super) tried: BTreeSet<String>,
    /// The last answer that asked to try again, and when it came.
    pub(super) put_off: Option<(Instant, Status)>,
    has_told_of_wait: bool,
}

/// An older answer may be from a node that has stopped since.
pub(super) const PUT_OFF_HOLDS: Duration = Duration::from_secs(15);
/// An election is over sooner, and needs no word.
const WAIT_TOLD_AFTER: Duration = Duration::from_secs(5);
const PAUSE_FIRST: Duration = Duration::from_millis(50);
pub(crate) const PAUSE_LONGEST: Duration = Duration::from_secs(2);
/// The last attempt has this long.
const LAST_ATTEMPT: Duration = Duration::from_secs(2);

impl Attempts {
    pub(crate) fn new(patience: Duration, nodes: usize) -> Self {
        Self {
            started: Instant::now(),
            patience,
            free: nodes.saturating_sub(1),
            next_pause: PAUSE_FIRST,
            pause_longest: PAUSE_LONGEST,
            distrusted: BTreeSet::new(),
            tried: BTreeSet::new(),
            put_off: None,
            has_told_of_wait: false,
        }
    }

    /// Progress was made: patience begins anew.
    pub(crate) fn reset_patience(&mut self) {
        self.started = Instant::now();
        self.next_pause = PAUSE_FIRST;
        self.put_off = None;
    }

    pub(crate) fn waited(&self) -> Duration {
        self.started.elapsed()
    }

    /// True once, when the wait has become long and will go on.
    pub(super) fn take_long_wait_notice(&mut self) -> bool {
        let is_long = self.waited() >= WAIT_TOLD_AFTER && !self.patience_left().is_zero();
        is_long && !std::mem::replace(&mut self.has_told_of_wait, true)
    }

    /// Until patience ends.
    pub(crate) fn patience_left(&self) -> Duration {
        self.patience.saturating_sub(self.waited())
    }

    /// How long an attempt that begins now may take.
    pub(crate) fn attempt_time_left(&self) -> Duration {
        self.patience.saturating_add(LAST_ATTEMPT).saturating_sub(self.waited())
    }

    /// False where patience has ended.
    pub(crate) async fn pause_before_retry(&mut self, unanswered: bool) -> bool {
        if unanswered && self.free > 0 && !self.attempt_time_left().is_zero() {
            self.free -= 1;
            return true;
        }
        let left = self.patience_left();
        if left.is_zero() {
            return false;
        }
        let pause = self.next_pause.min(self.pause_longest);
        self.next_pause = pause * 2;
        tokio::time::sleep(pause.mul_f64(rand::random_range(0.5..=1.0)).min(left)).await;
        true
    }
}

#[cfg(test)]
mod tests {
    use strongroom_types::{Cite, Refusal};

    use super::*;
    use crate::broken;

    #[test]
    fn an_answer_is_told_from_a_failed_connection() {
        let refused = |reason| {
            status::from_refusal(&Refusal::new(reason, Cite::NONE, Message::english_prose("x"), Message::none()))
        };
        for (status, expected) in [
            (refused(Reason::HoldActive), Verdict::Final),
            (refused(Reason::NotFound), Verdict::Final),
            (refused(Reason::Internal), Verdict::Final),
            (refused(Reason::QuotaExceeded), Verdict::Final),
            (refused(Reason::NoLeader), Verdict::Later),
            (refused(Reason::PromiseUnmet), Verdict::Later),
            (refused(Reason::Overloaded), Verdict::Later),
            (Status::unavailable("connection refused"), Verdict::Elsewhere),
            (Status::deadline_exceeded("x"), Verdict::Elsewhere),
            (broken::ended_early_status(), Verdict::Elsewhere),
            (Status::unimplemented("x"), Verdict::Final),
            (Status::from_error("broken pipe".into()), Verdict::Elsewhere),
        ] {
            assert_eq!(Verdict::from_status(&status), expected, "{status:?}");
        }
    }

    #[tokio::test(start_paused = true)]
    async fn a_long_wait_is_told_once() {
        let mut attempts = Attempts::new(Duration::from_secs(30), 3);
        let mut told = Vec::new();
        while attempts.pause_before_retry(true).await {
            told.extend(attempts.take_long_wait_notice().then(|| attempts.waited().as_secs()));
        }
        assert!(matches!(told[..], [5..=7]), "{told:?}");
    }

    #[tokio::test(start_paused = true)]
    async fn attempts_end_with_patience_and_begin_anew_with_progress() {
        let mut attempts = Attempts::new(Duration::from_secs(10), 3);
        let begun = Instant::now();
        assert!(attempts.pause_before_retry(true).await && attempts.pause_before_retry(true).await);
        assert_eq!(begun.elapsed(), Duration::ZERO, "the other nodes are tried at once");
        while attempts.pause_before_retry(true).await {}
        assert_eq!(begun.elapsed().as_secs(), 10, "the last one begins when patience ends");
        attempts.reset_patience();
        assert!(attempts.pause_before_retry(false).await);
    }
}
