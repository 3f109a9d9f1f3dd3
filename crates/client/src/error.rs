//! Errors of a call, and the exit code that a tool should end with.

use std::time::Duration;

use strongroom_net::channel::AddressError;
use strongroom_net::tls::TlsError;
use strongroom_proto::handshake::Release;
use strongroom_types::{ErrorKind, Message, Reason, Refusal, ToMessage, msg};

use crate::context::ContextError;

/// Why a call was not answered with what was asked for.
#[derive(Debug, thiserror::Error, ToMessage)]
pub enum ClientError {
    /// The cluster refused: reason, rule and remedy are in the refusal.
    #[error(transparent)]
    Refused(#[from] Refusal),
    /// No node could be reached until patience ended.
    #[message("cluster-unreachable", duration = waited, endpoint, detail)]
    Unreachable {
        /// The endpoint tried last.
        endpoint: String,
        waited: Duration,
        /// The last failure.
        detail: Message,
    },
    /// One of the two certificates is not good: trying again does not help.
    #[message("endpoint-authentication-failed", endpoint, detail)]
    NotTrusted {
        endpoint: String,
        /// The TLS error.
        detail: Message,
    },
    /// The cluster runs an earlier release than this program.
    #[message("node-of-earlier-release", endpoint, release, own = Release::OWN.to_string())]
    EarlierRelease { endpoint: String, release: Message },
    /// The node answered something that it must not.
    #[message("node-response-invalid", detail)]
    Protocol { detail: Message },
    #[error(transparent)]
    Context(#[from] ContextError),
    /// A certificate, key or authority cannot be used.
    #[error(transparent)]
    Tls(#[from] TlsError),
    #[error(transparent)]
    Address(#[from] AddressError),
}

/// The meaning of an exit code.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ExitKind {
    /// 1: it failed.
    Failed,
    /// 2: it was asked for wrongly.
    Usage,
    /// 3: the rules refuse it.
    Refused,
    /// 4: a check met records that this program is too old to explain.
    TooOld,
}

impl ExitKind {
    #[must_use]
    pub const fn code(self) -> u8 {
        match self {
            Self::Failed => 1,
            Self::Usage => 2,
            Self::Refused => 3,
            Self::TooOld => 4,
        }
    }

    pub(crate) const fn from_reason(reason: Reason) -> Self {
        match reason.kind() {
            _ if matches!(reason, Reason::QuotaExceeded) => Self::Refused,
            ErrorKind::RefusedByPolicy => Self::Refused,
            // Only what a better command line would have mended: a missing item is a failure like any other.
            ErrorKind::FixYourRequest if matches!(reason, Reason::InvalidArgument | Reason::FieldMissing) => {
                Self::Usage
            }
            ErrorKind::FixYourRequest => Self::Failed,
            ErrorKind::TryAgain | ErrorKind::WeAreBroken => Self::Failed,
        }
    }
}

impl ClientError {
    #[must_use]
    pub const fn exit_kind(&self) -> ExitKind {
        match self {
            Self::Refused(refusal) => ExitKind::from_reason(refusal.reason),
            Self::Unreachable { .. }
            | Self::NotTrusted { .. }
            | Self::EarlierRelease { .. }
            | Self::Protocol { .. } => ExitKind::Failed,
            Self::Context(_) | Self::Tls(_) | Self::Address(_) => ExitKind::Usage,
        }
    }

    #[must_use]
    pub const fn refusal(&self) -> Option<&Refusal> {
        match self {
            Self::Refused(refusal) => Some(refusal),
            Self::Unreachable { .. }
            | Self::NotTrusted { .. }
            | Self::EarlierRelease { .. }
            | Self::Protocol { .. }
            | Self::Context(_)
            | Self::Tls(_)
            | Self::Address(_) => None,
        }
    }

    pub(crate) fn protocol(detail: Message) -> Self {
        Self::Protocol { detail }
    }

    pub(crate) fn earlier_release(endpoint: &str, release: Option<Release>) -> Self {
        let release = match release {
            Some(release) => msg!("the-release", release = release.to_string()),
            None => msg!("the-unnamed-release"),
        };
        Self::EarlierRelease { endpoint: endpoint.to_owned(), release }
    }

    /// Whether the cluster may still answer: no node could be reached, or it asks to try again. A quota needs somebody to be told.
    #[must_use]
    pub fn is_outage(&self) -> bool {
        let asks_again =
            |refusal: &Refusal| refusal.reason.kind() == ErrorKind::TryAgain && refusal.reason != Reason::QuotaExceeded;
        matches!(self, Self::Unreachable { .. }) || self.refusal().is_some_and(asks_again)
    }

    /// Whether the cluster refused for this reason.
    #[must_use]
    pub fn is_refused_for(&self, reason: Reason) -> bool {
        self.refusal().is_some_and(|refusal| refusal.reason == reason)
    }
}

#[cfg(test)]
mod tests {
    use strongroom_types::Cite;

    use super::*;

    #[test]
    fn exit_codes_tell_policy_from_usage_from_failure() {
        for (reason, code) in [
            (Reason::ApprovalMissing, 3),
            (Reason::Unauthenticated, 3),
            (Reason::FieldMissing, 2),
            (Reason::NotFound, 1),
            (Reason::NoLeader, 1),
            (Reason::Corrupt, 1),
        ] {
            let error =
                ClientError::Refused(Refusal::new(reason, Cite::NONE, Message::english_prose("x"), Message::none()));
            assert_eq!(error.exit_kind().code(), code, "{reason}");
        }
    }
}
