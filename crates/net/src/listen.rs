//! The acceptor: TCP to a verified caller.
//!
//! Handshakes run beside each other and each has a deadline, so that a silent caller does not hold up others. Each address
//! has a [share](crate::shares) of the handshakes, and each key one of the connections. A refused caller is told to the
//! node, which counts it into the ledger by source and minute. What comes out is a connection that knows whose key is at
//! the other end.

use std::io;
use std::net::{IpAddr, SocketAddr};
use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll};
use std::time::Duration;

use bytes::Bytes;
use futures::{Stream, future::BoxFuture, stream::BoxStream};
use rustls::{CertificateError, ServerConfig, ServerConnection};
use strongroom_proto::status;
use strongroom_types::{Cite, KeyHash, Reason, Refusal, UnixMillis, msg};
use tokio::io::{AsyncRead, AsyncWrite, ReadBuf};
use tokio::net::{TcpListener, TcpStream};
use tokio::task::JoinSet;
use tokio::time::Sleep;
use tokio_rustls::{TlsAcceptor, server::TlsStream};
use tonic::transport::{Server, server::Connected};
use tonic::{Extensions, Status, service::Routes};

use crate::open_files;
use crate::pki::{PkiError, parse_facts, public_key_of_certificate};
use crate::seats::{Seat, Seats, TELLING_TIME};
use crate::shares::Shares;
use crate::socket::Socket;
use crate::tuning::{
    NetTuning, SEND_BYTES_MAX, SHARDS_SUFFIX, UNACKNOWLEDGED_BY_CLIENT_MAX, UNACKNOWLEDGED_MAX, tune_server,
    tune_socket,
};

/// After `accept` failed for want of descriptors or memory.
const ACCEPT_PAUSE: Duration = Duration::from_millis(100);

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct AcceptLimits {
    /// A handshake must be done within this.
    pub handshake_timeout: Duration,
    /// Handshakes under way at once; at most a thirty-second of the limit of open files.
    pub handshakes_max: usize,
    /// Connections that are served at once; at most an eighth of the limit of open files.
    pub connections_max: usize,
    /// Encrypted bytes that one connection may buffer. All connections may reach it at once, where nobody reads.
    pub unsent_bytes_max: usize,
    /// A connection ends when the caller has taken nothing of what was sent for this long.
    pub unacknowledged_max: Duration,
}

impl AcceptLimits {
    /// For the peer port: a few nodes that exchange much.
    #[must_use]
    pub fn for_peers() -> Self {
        Self { unsent_bytes_max: SEND_BYTES_MAX, unacknowledged_max: UNACKNOWLEDGED_MAX, ..Self::default() }
    }
}

impl Default for AcceptLimits {
    fn default() -> Self {
        Self {
            handshake_timeout: Duration::from_secs(10),
            handshakes_max: 320,
            connections_max: 2048,
            unsent_bytes_max: 128 << 10,
            unacknowledged_max: UNACKNOWLEDGED_BY_CLIENT_MAX,
        }
    }
}

/// A caller who did not get in.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct RefusedHandshake {
    pub source: IpAddr,
    pub why: HandshakeFault,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub enum HandshakeFault {
    NoCertificate,
    /// The certificate is no longer good, or not yet.
    Expired,
    /// The certificate is not of this port's authority, or not good for calling.
    WrongAuthority,
    /// Nothing, or not enough, came in time.
    TimedOut,
    /// The caller offered no protocol of this port. A node with other rules offers none.
    OtherProtocol,
    /// The address has its share of the handshakes. Before TLS stands, nothing can tell it so.
    TooManyHandshakes,
    /// The key has its share of the connections.
    TooManyConnections,
    /// Anything else: no TLS at all, another version, a broken connection.
    Other(String),
}

impl std::fmt::Display for HandshakeFault {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        match self {
            Self::NoCertificate => f.write_str("no certificate was shown"),
            Self::Expired => f.write_str("the certificate is not good at this time"),
            Self::WrongAuthority => f.write_str("the certificate is not of the authority of this port"),
            Self::OtherProtocol => f.write_str("the caller has another protocol, or is a node with other rules"),
            Self::TimedOut => f.write_str("the handshake took too long"),
            Self::TooManyHandshakes => f.write_str("the address has its share of the handshakes"),
            Self::TooManyConnections => f.write_str("the key has its share of the connections"),
            Self::Other(detail) => f.write_str(detail),
        }
    }
}

/// The key at the other end of a connection. The rows say which principal has it, and what they may do.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct PeerIdentity {
    /// The key that the certificate speaks for and that the handshake proved.
    pub key: KeyHash,
    /// The same key whole: SubjectPublicKeyInfo in DER.
    pub public_key: Bytes,
    /// The certificate's common name: for people to read, never for a decision.
    pub subject: String,
    /// Where from.
    pub address: SocketAddr,
    /// The certificate is good until here; a connection may outlive it, a request may not.
    pub certificate_not_after: UnixMillis,
}

/// What each request knows of its connection. Only [`caller_identity`] opens it, so no service can overlook a refusal.
#[derive(Clone, Debug)]
pub struct Admission(Result<PeerIdentity, Refusal>);

/// Whose request this is. `OVERLOADED` if its connection is beyond the key's share, and `UNAUTHENTICATED` if it did not
/// come through [`verified_connections`].
pub fn caller_identity(request: &Extensions) -> Result<PeerIdentity, Status> {
    match request.get() {
        Some(Admission(Ok(identity))) => Ok(identity.clone()),
        Some(Admission(Err(refusal))) => Err(status::from_refusal(refusal)),
        None => Err(status::from_refusal(&Refusal::new(
            Reason::Unauthenticated,
            Cite::NONE,
            msg!("connection-certificate-missing"),
            msg!("hint-use-client-certificate"),
        ))),
    }
}

/// Answers the calls on `connections` until `stop` comes, and then those under way. Nothing here is generic, so HTTP/2 is
/// compiled in this crate, which every profile optimises.
pub fn serve(
    routes: Routes,
    tuning: &NetTuning,
    connections: BoxStream<'static, io::Result<TlsConnection>>,
    stop: BoxFuture<'static, ()>,
) -> BoxFuture<'static, Result<(), tonic::transport::Error>> {
    Box::pin(tune_server(Server::builder(), tuning).add_routes(routes).serve_with_incoming_shutdown(connections, stop))
}

/// The verified connections of a listener, for [`serve`]. Ends only by being dropped, which
/// closes the listener and aborts handshakes under way. `refused` is called for each caller who did not get in, on
/// the acceptor's task: it must not block.
pub fn verified_connections(
    listener: TcpListener,
    tls: Arc<ServerConfig>,
    limits: AcceptLimits,
    refused: impl Fn(RefusedHandshake) + Send + Sync + 'static,
) -> impl Stream<Item = io::Result<TlsConnection>> + Send {
    let acceptor = Acceptor {
        listener,
        tls: TlsAcceptor::from(tls),
        limits,
        seats: Seats::new(limits.connections_max.min(open_files::one_part_in(8))),
        handshake_shares: Shares::new(limits.handshakes_max.min(open_files::one_part_in(32))),
        handshakes: JoinSet::new(),
        refused: Box::new(refused),
    };
    futures::stream::unfold(acceptor, |mut acceptor| async move {
        let connection = acceptor.next_verified_connection().await;
        Some((Ok(connection), acceptor))
    })
}

/// The next connection and its address. A want of descriptors passes when connections end, so this waits it out.
pub async fn accept_next(listener: &TcpListener) -> (TcpStream, SocketAddr) {
    loop {
        match listener.accept().await {
            // A socket for both families shows a caller of IPv4 as `::ffff:192.0.2.4`.
            Ok((stream, address)) => return (stream, SocketAddr::new(address.ip().to_canonical(), address.port())),
            Err(error) => pause_after_accept_error(&error).await,
        }
    }
}

struct Acceptor {
    listener: TcpListener,
    tls: TlsAcceptor,
    limits: AcceptLimits,
    /// A peer's links for shards have a share of their own, so that they never crowd out its heartbeats.
    seats: Seats<(KeyHash, bool)>,
    handshake_shares: Shares<IpAddr>,
    handshakes: JoinSet<Result<Verified, RefusedHandshake>>,
    refused: Box<dyn Fn(RefusedHandshake) + Send + Sync>,
}

/// A finished handshake.
struct Verified {
    stream: TlsStream<Socket>,
    identity: PeerIdentity,
}

impl Acceptor {
    async fn next_verified_connection(&mut self) -> TlsConnection {
        loop {
            tokio::select! {
                // A finished handshake has given back its place, so it is seated before any new connection comes.
                biased;
                Some(done) = self.handshakes.join_next() => match done {
                    Ok(Ok(verified)) => {
                        if let Some(connection) = self.seat_connection(verified) {
                            return connection;
                        }
                    }
                    Ok(Err(RefusedHandshake { source, why })) => self.report_refused_handshake(source, why),
                    Err(error) => tracing::warn!(%error, "a handshake was broken off"),
                },
                (stream, address) = accept_next(&self.listener) => self.start_handshake(stream, address),
            }
        }
    }

    fn start_handshake(&mut self, stream: TcpStream, address: SocketAddr) {
        let source = address.ip();
        let Ok(place) = self.handshake_shares.take(source) else {
            self.report_refused_handshake(source, HandshakeFault::TooManyHandshakes);
            return;
        };
        let handshake = shake_hands(self.tls.clone(), stream, address, self.limits);
        let handshake = tokio::time::timeout(self.limits.handshake_timeout, handshake);
        self.handshakes.spawn(async move {
            let outcome = handshake.await.unwrap_or(Err(HandshakeFault::TimedOut));
            drop(place);
            outcome.map_err(|why| RefusedHandshake { source, why })
        });
    }

    fn seat_connection(&self, Verified { stream, identity }: Verified) -> Option<TlsConnection> {
        let seat = self.seats.take((identity.key, carries_shards(&stream)));
        let is_served = seat.as_ref().is_some_and(|seat| seat.refusal.is_none());
        if is_served {
            return Some(TlsConnection { stream, identity, seat: seat?, deadline: None });
        }
        self.report_refused_handshake(identity.address.ip(), HandshakeFault::TooManyConnections);
        let deadline = Some(Box::pin(tokio::time::sleep(TELLING_TIME)));
        let connection = TlsConnection { stream, identity, seat: seat?, deadline };
        // The protocol of shards has no word for this refusal.
        (!connection.carries_shards()).then_some(connection)
    }

    fn report_refused_handshake(&self, source: IpAddr, why: HandshakeFault) {
        tracing::debug!(%source, %why, "connection refused");
        (self.refused)(RefusedHandshake { source, why });
    }
}

async fn shake_hands(
    tls: TlsAcceptor,
    stream: TcpStream,
    address: SocketAddr,
    limits: AcceptLimits,
) -> Result<Verified, HandshakeFault> {
    tune_socket(&stream, limits.unacknowledged_max).map_err(|error| HandshakeFault::Other(error.to_string()))?;
    let stream = Socket::new(stream);
    let limited = |session: &mut ServerConnection| session.set_buffer_limit(Some(limits.unsent_bytes_max));
    let stream = tls.accept_with(stream, limited).await.map_err(|error| classify_handshake_error(&error))?;
    let identity = identity_from_certificate(&stream, address)?;
    Ok(Verified { stream, identity })
}

fn identity_from_certificate(stream: &TlsStream<Socket>, address: SocketAddr) -> Result<PeerIdentity, HandshakeFault> {
    let certificates = stream.get_ref().1.peer_certificates().unwrap_or_default();
    let certificate = certificates.first().ok_or(HandshakeFault::NoCertificate)?;
    let facts = parse_facts(certificate).map_err(|error: PkiError| HandshakeFault::Other(error.to_string()))?;
    let public_key =
        public_key_of_certificate(certificate).map_err(|error: PkiError| HandshakeFault::Other(error.to_string()))?;
    Ok(PeerIdentity {
        key: facts.key_hash,
        public_key: public_key.into(),
        subject: facts.subject,
        address,
        certificate_not_after: facts.not_after,
    })
}

fn classify_handshake_error(error: &io::Error) -> HandshakeFault {
    use CertificateError as Certificate;

    let tls = error.get_ref().and_then(|inner| inner.downcast_ref::<rustls::Error>());
    match tls {
        Some(rustls::Error::NoCertificatesPresented) => HandshakeFault::NoCertificate,
        Some(rustls::Error::InvalidCertificate(
            Certificate::Expired
            | Certificate::ExpiredContext { .. }
            | Certificate::NotValidYet
            | Certificate::NotValidYetContext { .. },
        )) => HandshakeFault::Expired,
        Some(rustls::Error::InvalidCertificate(
            Certificate::UnknownIssuer
            | Certificate::BadSignature
            | Certificate::InvalidPurpose
            | Certificate::InvalidPurposeContext { .. },
        )) => HandshakeFault::WrongAuthority,
        Some(rustls::Error::NoApplicationProtocol) => HandshakeFault::OtherProtocol,
        // Somebody else's enum: whatever else it says is shown as it is.
        Some(other) => HandshakeFault::Other(other.to_string()),
        None => HandshakeFault::Other(error.to_string()),
    }
}

/// A caller that hung up before it was accepted is nothing; a want of descriptors passes when connections end.
async fn pause_after_accept_error(error: &io::Error) {
    if matches!(error.kind(), io::ErrorKind::ConnectionAborted | io::ErrorKind::ConnectionReset) {
        return;
    }
    tracing::warn!(%error, "could not accept a connection");
    tokio::time::sleep(ACCEPT_PAUSE).await;
}

/// A connection whose caller has proved a key.
#[derive(Debug)]
pub struct TlsConnection {
    stream: TlsStream<Socket>,
    identity: PeerIdentity,
    seat: Seat<(KeyHash, bool)>,
    /// The end of a connection that is open only to be refused.
    deadline: Option<Pin<Box<Sleep>>>,
}

impl TlsConnection {
    /// Whose key is at the other end.
    #[must_use]
    pub const fn identity(&self) -> &PeerIdentity {
        &self.identity
    }

    /// Whether it carries shards and no calls: see [`crate::shard_link`].
    #[must_use]
    pub fn carries_shards(&self) -> bool {
        carries_shards(&self.stream)
    }
}

fn carries_shards(stream: &TlsStream<Socket>) -> bool {
    stream.get_ref().1.alpn_protocol().is_some_and(|protocol| protocol.ends_with(SHARDS_SUFFIX))
}

impl Connected for TlsConnection {
    type ConnectInfo = Admission;

    fn connect_info(&self) -> Admission {
        match &self.seat.refusal {
            None => Admission(Ok(self.identity.clone())),
            Some(refusal) => Admission(Err(refusal.clone())),
        }
    }
}

impl AsyncRead for TlsConnection {
    fn poll_read(mut self: Pin<&mut Self>, cx: &mut Context<'_>, buf: &mut ReadBuf<'_>) -> Poll<io::Result<()>> {
        if self.deadline.as_mut().is_some_and(|deadline| deadline.as_mut().poll(cx).is_ready()) {
            return Poll::Ready(Err(io::ErrorKind::TimedOut.into()));
        }
        Pin::new(&mut self.stream).poll_read(cx, buf)
    }
}

impl AsyncWrite for TlsConnection {
    fn poll_write(mut self: Pin<&mut Self>, cx: &mut Context<'_>, buf: &[u8]) -> Poll<io::Result<usize>> {
        Pin::new(&mut self.stream).poll_write(cx, buf)
    }

    fn poll_flush(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.stream).poll_flush(cx)
    }

    fn poll_shutdown(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.stream).poll_shutdown(cx)
    }

    fn poll_write_vectored(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        bufs: &[io::IoSlice<'_>],
    ) -> Poll<io::Result<usize>> {
        Pin::new(&mut self.stream).poll_write_vectored(cx, bufs)
    }

    fn is_write_vectored(&self) -> bool {
        self.stream.is_write_vectored()
    }
}
