//! A cluster's authorities in a temporary folder, and servers on loopback.

use std::io;
use std::net::{IpAddr, Ipv4Addr, SocketAddr};
use std::path::PathBuf;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use futures::Stream;
use strongroom_net::channel::Channels;
use strongroom_net::listen::{
    AcceptLimits, HandshakeFault, PeerIdentity, RefusedHandshake, TlsConnection, caller_identity, verified_connections,
};
use strongroom_net::pki::{
    Authority, AuthorityKind, IssuedCertificate, Validity, write_certificate, write_private_key,
};
use strongroom_net::tls::{self, CertificateFiles, TlsTime, TrustedAuthority};
use strongroom_net::tuning::NetTuning;
use strongroom_types::{Clock, ClusterId, NodeId, UnixMillis};
use tempfile::TempDir;
use tokio::net::TcpListener;
use tokio::sync::mpsc;
use tonic::{Request, Status};
use tonic::{service::Routes, transport::Channel};
use tonic_health::pb::{HealthCheckRequest, health_client::HealthClient, health_server::HealthServer};
use tonic_health::server::{HealthReporter, HealthService};

/// The time of every clock here.
pub(crate) const NOW: UnixMillis = UnixMillis(1_780_000_000_000);
/// No wait here takes longer than this unless something is broken.
pub(crate) const TIMEOUT: Duration = Duration::from_secs(20);

#[derive(Debug)]
pub(crate) struct FixedClock;

impl Clock for FixedClock {
    fn wall(&self) -> UnixMillis {
        NOW
    }

    fn boottime_ms(&self) -> i64 {
        0
    }

    fn boot_id(&self) -> [u8; 16] {
        [0; 16]
    }
}

impl rustls::time_provider::TimeProvider for FixedClock {
    fn current_time(&self) -> Option<rustls::pki_types::UnixTime> {
        Some(rustls::pki_types::UnixTime::since_unix_epoch(Duration::from_millis(NOW.0.unsigned_abs())))
    }
}

pub(crate) fn fixed_tls_time() -> TlsTime {
    TlsTime::from_clock(Arc::new(FixedClock))
}

pub(crate) struct Pki {
    pub(crate) folder: TempDir,
    pub(crate) clients: Authority,
    pub(crate) peers: Authority,
}

impl Pki {
    pub(crate) fn new() -> Self {
        let cluster = ClusterId::new([1; 16]);
        let authority = |kind| Authority::create(kind, cluster, NOW).expect("an authority");
        Self {
            folder: tempfile::tempdir().expect("a folder"),
            clients: authority(AuthorityKind::Client),
            peers: authority(AuthorityKind::Peer),
        }
    }

    pub(crate) fn write_certificate_files(&self, name: &str, issued: &IssuedCertificate) -> Arc<CertificateFiles> {
        let (certificate, key) = self.certificate_and_key_paths(name);
        write_certificate(&certificate, &issued.certificate_pem).expect("writes");
        write_private_key(&key, &issued.key_pem).expect("writes");
        CertificateFiles::open(&certificate, &key).expect("opens")
    }

    pub(crate) fn certificate_and_key_paths(&self, name: &str) -> (PathBuf, PathBuf) {
        (self.folder.path().join(format!("{name}.pem")), self.folder.path().join(format!("{name}.key")))
    }

    pub(crate) fn issue_client_certificate(&self, name: &str) -> Arc<CertificateFiles> {
        self.write_certificate_files(
            name,
            &self.clients.issue_client_certificate(name, one_year_validity()).expect("issued"),
        )
    }

    pub(crate) fn issue_server_certificate(&self) -> Arc<CertificateFiles> {
        self.write_certificate_files(
            "server",
            &self
                .clients
                .issue_server_certificate("n1", &["127.0.0.1".to_owned()], one_year_validity())
                .expect("issued"),
        )
    }

    pub(crate) fn issue_peer_certificate(&self, node: NodeId) -> Arc<CertificateFiles> {
        self.write_certificate_files(
            &node.to_string(),
            &self.peers.issue_peer_certificate(node, &[], one_year_validity()).expect("issued"),
        )
    }
}

pub(crate) fn one_year_validity() -> Validity {
    Validity::for_days_from(NOW, 365)
}

pub(crate) fn trusted_authority(authority: &Authority) -> TrustedAuthority {
    TrustedAuthority::from_pem(authority.certificate_pem().as_bytes()).expect("an authority")
}

/// Remembers who asked.
#[derive(Clone, Default)]
pub(crate) struct Callers(Arc<Mutex<Vec<PeerIdentity>>>);

impl Callers {
    pub(crate) fn seen_identities(&self) -> Vec<PeerIdentity> {
        self.0.lock().expect("unpoisoned").clone()
    }
}

/// Asks whoever answers there whether it is well.
pub(crate) async fn call_health_check(channel: Channel) -> Result<(), Status> {
    let mut client = HealthClient::new(channel);
    let call = client.check(HealthCheckRequest::default());
    tokio::time::timeout(TIMEOUT, call).await.expect("in time").map(|_| ())
}

/// A server on loopback; ends with its runtime.
pub(crate) struct Running {
    pub(crate) address: SocketAddr,
    pub(crate) refused: mpsc::Receiver<RefusedHandshake>,
}

impl Running {
    pub(crate) async fn next_refusal(&mut self) -> (IpAddr, HandshakeFault) {
        let RefusedHandshake { source, why } =
            tokio::time::timeout(TIMEOUT, self.refused.recv()).await.expect("in time").expect("the server runs");
        (source, why)
    }
}

pub(crate) const ANYWHERE: SocketAddr = SocketAddr::new(IpAddr::V4(Ipv4Addr::LOCALHOST), 0);

pub(crate) async fn start_tls_listener(
    at: SocketAddr,
    tls: Arc<rustls::ServerConfig>,
    limits: AcceptLimits,
) -> (Running, impl Stream<Item = io::Result<TlsConnection>> + Send) {
    let listener = TcpListener::bind(at).await.expect("binds");
    let address = listener.local_addr().expect("bound");
    let (tell, refused) = mpsc::channel(64);
    let connections = verified_connections(listener, tls, limits, move |refusal| {
        assert!(tell.try_send(refusal).is_ok() || tell.is_closed(), "there is room")
    });
    (Running { address, refused }, connections)
}

/// Answers calls, whoever they are of.
pub(crate) async fn start_health_server(
    callers: Callers,
    tls: Arc<rustls::ServerConfig>,
    limits: AcceptLimits,
) -> Running {
    let (running, connections) = start_tls_listener(ANYWHERE, tls, limits).await;
    let health = HealthService::from_health_reporter(HealthReporter::new());
    let service = HealthServer::with_interceptor(health, move |request: Request<()>| {
        callers.0.lock().expect("unpoisoned").push(caller_identity(request.extensions())?);
        Ok(request)
    });
    let (connections, never) = (Box::pin(connections), Box::pin(std::future::pending()));
    let served = strongroom_net::listen::serve(Routes::new(service), &NetTuning::LAN, connections, never);
    tokio::spawn(async move { served.await.expect("serves") });
    running
}

pub(crate) fn client_channels(own: Arc<CertificateFiles>, servers: &Authority) -> Channels {
    Channels::new(
        tls::client_config(own, &trusted_authority(servers), fixed_tls_time()).expect("a client"),
        NetTuning::LAN,
    )
}

/// The rules version of the nodes in these tests.
pub(crate) const RULES: u32 = 8;

/// The peer port of n1.
pub(crate) fn peer_port_tls(pki: &Pki) -> Arc<rustls::ServerConfig> {
    let own = pki.issue_peer_certificate(NodeId(1));
    tls::peer_server_config(own, &trusted_authority(&pki.peers), fixed_tls_time(), RULES).expect("a server")
}

/// The channels of n2.
pub(crate) fn peer_channels(pki: &Pki, rules_version: u32) -> Channels {
    let own = pki.issue_peer_certificate(NodeId(2));
    let tls = tls::client_config(own, &trusted_authority(&pki.peers), fixed_tls_time()).expect("a client");
    Channels::between_nodes(tls, NetTuning::LAN, rules_version)
}
