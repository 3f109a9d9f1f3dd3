//! Channels to other nodes: connected when first used, kept, reconnected by themselves.
//!
//! A dead machine is noticed by unanswered pings, and calls to it fail quickly: after a failed connect, calls are
//! answered with that failure at once for a moment, instead of each waiting for an attempt of its own.

use std::collections::{BTreeMap, HashMap};
use std::io;
use std::sync::{Arc, Mutex, PoisonError};

use hyper_util::rt::TokioIo;
use rustls::ClientConfig;
use rustls::pki_types::ServerName;
use strongroom_types::{Message, NodeId, ToMessage};
use tokio_rustls::TlsConnector;
use tonic::transport::{Channel, Endpoint};
use tonic::{Code, Status};

use crate::connector::Connector;
use crate::pki::peer_dns_name;
use crate::shard_link::ShardLinks;
use crate::tuning::{NetTuning, SHARDS_SUFFIX, peer_protocol, tune_endpoint};

/// An address or name that cannot be called.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error, ToMessage)]
pub enum AddressError {
    #[message("connection-address-invalid", address = Message::quoted(address))]
    NotAnAddress { address: String },
    /// Not a name that a certificate can carry.
    #[message("host-name-invalid", host = Message::quoted(name))]
    NotAName { name: String },
}

/// Makes channels to any node with one certificate, and keeps them: one per address and expected name.
#[derive(Clone)]
pub struct Channels {
    inner: Arc<Inner>,
    /// Nodes that are elsewhere than the cluster says.
    moved: Arc<BTreeMap<NodeId, String>>,
}

struct Inner {
    tls: TlsConnector,
    tls_for_shards: TlsConnector,
    tuning: NetTuning,
    open: Kept<Channel>,
    links: Kept<ShardLinks>,
}

/// By address and expected name.
type Kept<T> = Mutex<HashMap<(String, String), T>>;

/// The cached value for an address and a name, made on first use.
fn cached_or_create<T: Clone>(
    all: &Kept<T>,
    address: &str,
    name: &str,
    make: impl FnOnce() -> Result<T, AddressError>,
) -> Result<T, AddressError> {
    let mut all = all.lock().unwrap_or_else(PoisonError::into_inner);
    let key = (address.to_owned(), name.to_owned());
    if let Some(one) = all.get(&key) {
        return Ok(one.clone());
    }
    let one = make()?;
    all.insert(key, one.clone());
    Ok(one)
}

impl Channels {
    #[must_use]
    pub fn new(tls: Arc<ClientConfig>, tuning: NetTuning) -> Self {
        let mut for_shards = ClientConfig::clone(&tls);
        for_shards.alpn_protocols.iter_mut().for_each(|protocol| protocol.extend(SHARDS_SUFFIX));
        let inner = Inner {
            tls: TlsConnector::from(tls),
            tls_for_shards: TlsConnector::from(Arc::new(for_shards)),
            tuning,
            open: Kept::default(),
            links: Kept::default(),
        };
        Self { inner: Arc::new(inner), moved: Arc::default() }
    }

    /// Channels to peer ports. A node with another rules version is as unreachable through them as one that is stopped.
    #[must_use]
    pub fn between_nodes(tls: Arc<ClientConfig>, tuning: NetTuning, rules_version: u32) -> Self {
        let mut tls = Arc::unwrap_or_clone(tls);
        tls.alpn_protocols = vec![peer_protocol(rules_version)];
        Self::new(Arc::new(tls), tuning)
    }

    /// The same, with nodes that are called at these addresses, whatever the cluster says: a majority that moved has to find
    /// itself before it can say anything. Each must still prove to be that very node.
    #[must_use]
    pub fn with_address_overrides(self, moved: BTreeMap<NodeId, String>) -> Self {
        Self { moved: Arc::new(moved), ..self }
    }

    /// The channel to `HOST:PORT`, whose certificate must carry that host.
    pub fn channel_to_address(&self, address: &str) -> Result<Channel, AddressError> {
        let host = split_host_and_port(address)?.0.to_owned();
        self.channel_with_server_name(address, &host)
    }

    /// The channel to a node's peer port: whatever answers at the address must be that very node.
    pub fn peer_channel(&self, node: NodeId, address: &str) -> Result<Channel, AddressError> {
        self.channel_with_server_name(self.effective_address(node, address), &peer_dns_name(node))
    }

    /// The connections that carry shards to and from a node, which must prove itself as for [`Self::peer_channel`].
    pub fn shard_links(&self, node: NodeId, address: &str) -> Result<ShardLinks, AddressError> {
        let address = self.effective_address(node, address);
        let name = peer_dns_name(node);
        cached_or_create(&self.inner.links, address, &name, || {
            Ok(ShardLinks::new(self.build_connector(address, &name, &self.inner.tls_for_shards)?))
        })
    }

    fn effective_address<'a>(&'a self, node: NodeId, address: &'a str) -> &'a str {
        self.moved.get(&node).map_or(address, String::as_str)
    }

    /// The channel to `HOST:PORT`, whose certificate must carry `name`.
    pub fn channel_with_server_name(&self, address: &str, name: &str) -> Result<Channel, AddressError> {
        cached_or_create(&self.inner.open, address, name, || self.connect_lazily(address, name))
    }

    /// Forgets the channels to an address, such as that of a node that was removed. Calls under way go on.
    pub fn forget_address(&self, address: &str) {
        self.inner.open.lock().unwrap_or_else(PoisonError::into_inner).retain(|(other, _), _| other != address);
        self.inner.links.lock().unwrap_or_else(PoisonError::into_inner).retain(|(other, _), _| other != address);
    }

    fn connect_lazily(&self, address: &str, name: &str) -> Result<Channel, AddressError> {
        let connector = Arc::new(self.build_connector(address, name, &self.inner.tls)?);
        let not_an_address = |_| AddressError::NotAnAddress { address: address.to_owned() };
        // TLS is ours and below tonic, which therefore sees plain `http`; the origin tells the server the truth.
        let endpoint = Endpoint::from_shared(format!("http://{address}")).map_err(not_an_address)?;
        let origin = format!("https://{address}")
            .parse()
            .map_err(|_| AddressError::NotAnAddress { address: address.to_owned() })?;
        let connect = tower::service_fn(move |_| {
            let connector = Arc::clone(&connector);
            async move { connector.connect().await.map(TokioIo::new) }
        });
        Ok(tune_endpoint(endpoint, &self.inner.tuning).origin(origin).connect_with_connector_lazy(connect))
    }

    fn build_connector(&self, address: &str, name: &str, tls: &TlsConnector) -> Result<Connector, AddressError> {
        split_host_and_port(address)?;
        let name =
            ServerName::try_from(name.to_owned()).map_err(|_| AddressError::NotAName { name: name.to_owned() })?;
        Ok(Connector::new(address.to_owned(), name, tls.clone(), self.inner.tuning))
    }
}

impl std::fmt::Debug for Channels {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Channels").field("tuning", &self.inner.tuning).finish_non_exhaustive()
    }
}

/// Whether a call failed because the connection did, so that another node may well answer it. A status that the other
/// end sent carries no local cause.
#[must_use]
pub fn is_connection_failure(status: &Status) -> bool {
    std::error::Error::source(status).is_some() || status.code() == Code::Unavailable
}

/// The TLS error, if it made the call fail: a retry will not fix a certificate.
#[must_use]
pub fn tls_error_text(status: &Status) -> Option<String> {
    let mut cause = std::error::Error::source(status);
    while let Some(error) = cause {
        let tls = error.downcast_ref::<io::Error>().and_then(|io| io.get_ref()?.downcast_ref::<rustls::Error>());
        if let Some(fault @ (rustls::Error::InvalidCertificate(_) | rustls::Error::AlertReceived(_))) = tls {
            return Some(fault.to_string());
        }
        cause = error.source();
    }
    None
}

/// Host and port of `HOST:PORT`; an IPv6 address stands in brackets there, and without them here.
pub fn split_host_and_port(address: &str) -> Result<(&str, u16), AddressError> {
    let parts = || {
        let (host, port) = address.rsplit_once(':')?;
        let host = match host.strip_prefix('[') {
            Some(inner) => inner.strip_suffix(']')?,
            None if host.contains(':') => return None,
            None => host,
        };
        if host.is_empty() || !port.bytes().all(|byte| byte.is_ascii_digit()) {
            return None;
        }
        Some((host, port.parse().ok()?))
    };
    parts().ok_or_else(|| AddressError::NotAnAddress { address: address.to_owned() })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_address_is_a_host_and_a_port() {
        for (text, expected) in [
            ("127.0.0.1:7443", Some(("127.0.0.1", 7443))),
            ("node.example:1", Some(("node.example", 1))),
            ("[::1]:7443", Some(("::1", 7443))),
            ("::1:7443", None),
            ("node", None),
            (":7443", None),
            ("node:", None),
            ("node:+1", None),
            ("node:70000", None),
        ] {
            assert_eq!(split_host_and_port(text).ok(), expected, "{text}");
        }
    }
}
