//! Makes TLS connections to one address. After a failure it answers with that failure for a moment, without an attempt.

use std::io;
use std::sync::{Mutex, PoisonError};

use rustls::AlertDescription;
use rustls::pki_types::ServerName;
use tokio::net::TcpStream;
use tokio::time::Instant;
use tokio_rustls::{TlsConnector, client::TlsStream};

use crate::socket::Socket;
use crate::tuning::{NetTuning, SEND_BYTES_MAX, UNACKNOWLEDGED_MAX, tune_socket};

/// The kind of the error when the other end speaks none of the protocols that were offered.
const OTHER_RULES: io::ErrorKind = io::ErrorKind::Unsupported;

/// A connection that this process has made.
pub(crate) type PeerStream = TlsStream<Socket>;

/// Makes connections to one address, whose certificate must carry one name.
pub(crate) struct Connector {
    address: String,
    name: ServerName<'static>,
    tls: TlsConnector,
    tuning: NetTuning,
    failed: Mutex<Option<Failure>>,
}

struct Failure {
    at: Instant,
    kind: io::ErrorKind,
    text: String,
}

impl Connector {
    pub(crate) fn new(address: String, name: ServerName<'static>, tls: TlsConnector, tuning: NetTuning) -> Self {
        Self { address, name, tls, tuning, failed: Mutex::default() }
    }

    /// A new connection, within the time that the tuning allows; at once the last failure where that was a moment ago.
    pub(crate) async fn connect(&self) -> io::Result<PeerStream> {
        if let Some(error) = self.recent_failure() {
            return Err(error);
        }
        let outcome = match tokio::time::timeout(self.tuning.connect_timeout, self.try_connect()).await {
            Ok(outcome) => outcome,
            Err(_) => Err(io::Error::new(
                io::ErrorKind::TimedOut,
                format!("{} did not answer within {:?}", self.address, self.tuning.connect_timeout),
            )),
        };
        self.set_last_failure(outcome.as_ref().err());
        outcome
    }

    async fn try_connect(&self) -> io::Result<PeerStream> {
        let stream = TcpStream::connect(&self.address).await?;
        tune_socket(&stream, UNACKNOWLEDGED_MAX)?;
        let stream = Socket::new(stream);
        let limit = |session: &mut rustls::ClientConnection| session.set_buffer_limit(Some(SEND_BYTES_MAX));
        self.tls.connect_with(self.name.clone(), stream, limit).await.map_err(|error| self.explain_other_rules(error))
    }

    /// TLS says only that the two have no protocol in common.
    fn explain_other_rules(&self, error: io::Error) -> io::Error {
        let cause = error.get_ref().and_then(|cause| cause.downcast_ref());
        if cause != Some(&rustls::Error::AlertReceived(AlertDescription::NoApplicationProtocol)) {
            return error;
        }
        let text =
            format!("{} has other rules, or is another kind of port; all nodes must run one release", self.address);
        io::Error::new(OTHER_RULES, text)
    }

    fn recent_failure(&self) -> Option<io::Error> {
        let failed = self.failed.lock().unwrap_or_else(PoisonError::into_inner);
        let failure = failed.as_ref().filter(|failure| failure.at.elapsed() < self.tuning.reconnect_pause)?;
        Some(io::Error::new(failure.kind, failure.text.clone()))
    }

    fn set_last_failure(&self, error: Option<&io::Error>) {
        let mut failed = self.failed.lock().unwrap_or_else(PoisonError::into_inner);
        let was_logged = failed.as_ref().is_some_and(|last| last.kind == OTHER_RULES);
        if let Some(error) = error
            && error.kind() == OTHER_RULES
            && !was_logged
        {
            tracing::warn!(%error, "a node counts as unreachable");
        }
        *failed = error.map(|error| Failure { at: Instant::now(), kind: error.kind(), text: error.to_string() });
    }
}
