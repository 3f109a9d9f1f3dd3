//! A machine's request to become a node. Its keys are generated on the machine and stay there: the request holds their
//! public halves and no secret. People compare its fingerprint by phone, so it cannot be altered in transit.

use std::{collections::BTreeMap, net::IpAddr};

use sha2::{Digest, Sha256};
use strongroom_ledger::{KeyName, VerifierKey, key::KeyError, key::KeyKind};
use strongroom_topology::{NodeKind, Registration};
use strongroom_types::{DiskId, DistrictName, KeyHash, Message, NodeId, limits, msg, rows::encode, spoken};

/// A machine that asks to become a node.
#[derive(Clone, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub struct NodeRequest {
    /// The version of its program.
    #[n(0)]
    pub version: String,
    #[n(1)]
    pub district: DistrictName,
    /// Where clients will reach it, as `HOST:PORT`.
    #[n(2)]
    pub client_address: String,
    /// Where other nodes will reach it.
    #[n(3)]
    pub peer_address: String,
    #[n(4)]
    pub disks: Vec<DiskId>,
    /// The TLS key for other nodes, as SubjectPublicKeyInfo in DER.
    #[cbor(n(5), with = "minicbor::bytes")]
    pub peer_key: Vec<u8>,
    /// The TLS key for clients, in the same form.
    #[cbor(n(6), with = "minicbor::bytes")]
    pub server_key: Vec<u8>,
    /// The Ed25519 key that cosigns checkpoints.
    #[cbor(n(7), with = "minicbor::bytes")]
    pub cosigner_key: [u8; 32],
    /// The Ed25519 key that signs clock readings.
    #[cbor(n(8), with = "minicbor::bytes")]
    pub clock_key: [u8; 32],
    /// The X25519 key to which secrets for this machine are encrypted.
    #[cbor(n(9), with = "minicbor::bytes")]
    pub sealing_key: [u8; 32],
    /// Further names by which clients reach it.
    #[n(10)]
    pub names: Vec<String>,
    /// Whether it joins as a storage node.
    #[n(11)]
    #[cbor(default, skip_if = "strongroom_types::is_default")]
    pub storage: bool,
}

/// The node label that lists further host names for clients.
const NAMES: &str = "names";

/// Every host name by which clients reach a node, as its server certificate lists them. The first is from its address.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Hosts(pub Vec<String>);

impl Hosts {
    /// The names of a node with this address and these labels.
    #[must_use]
    pub fn new(client_address: &str, labels: &BTreeMap<String, String>) -> Self {
        let host = client_address.rsplit_once(':').map_or(client_address, |(host, _)| host);
        let host = host.trim_start_matches('[').trim_end_matches(']').to_owned();
        let further = labels.get(NAMES).into_iter().flat_map(|names| names.split(' '));
        let further = further.filter(|name| !is_same_host(name, &host)).map(str::to_owned).collect::<Vec<_>>();
        Self(std::iter::once(host).chain(further).collect())
    }

    /// The host of the node's address, unless it is among the names of a certificate.
    #[must_use]
    pub fn address_host_missing_from(&self, certified: &[String]) -> Option<&str> {
        let host = self.0.first()?;
        (!certified.iter().any(|name| is_same_host(name, host))).then_some(host)
    }

    /// A name that both have.
    #[must_use]
    pub fn first_name_shared_with(&self, other: &Self) -> Option<&str> {
        self.0.iter().map(String::as_str).find(|name| other.0.iter().any(|known| is_same_host(name, known)))
    }
}

fn is_same_host(one: &str, other: &str) -> bool {
    match (one.parse::<IpAddr>(), other.parse::<IpAddr>()) {
        (Ok(one), Ok(other)) => one == other,
        _ => one.eq_ignore_ascii_case(other),
    }
}

impl NodeRequest {
    /// Every name by which clients will reach it.
    #[must_use]
    pub fn hosts(&self) -> Hosts {
        Hosts::new(&self.client_address, &self.labels())
    }

    /// What it joins as.
    #[must_use]
    pub const fn kind(&self) -> NodeKind {
        if self.storage { NodeKind::Storage } else { NodeKind::Catalogue }
    }

    fn labels(&self) -> BTreeMap<String, String> {
        let names = (!self.names.is_empty()).then(|| (NAMES.to_owned(), self.names.join(" ")));
        names.into_iter().collect()
    }

    #[must_use]
    pub fn to_bytes(&self) -> Vec<u8> {
        encode(self)
    }

    pub fn from_bytes(bytes: &[u8]) -> Result<Self, Message> {
        if bytes.len() > limits::NODE_REQUEST_BYTES_MAX {
            return Err(msg!("node-request-size-invalid", size = bytes.len()));
        }
        minicbor::decode(bytes).map_err(|error| msg!("node-request-malformed", error))
    }

    /// The digits that people compare by phone.
    #[must_use]
    pub fn fingerprint(&self) -> String {
        spoken::fingerprint(spoken::NODE_REQUEST, &self.to_bytes())
    }

    /// The node's registration, once it has an id. Its keys are named after the cluster's log.
    pub fn to_registration(&self, id: NodeId, origin: &KeyName) -> Result<Registration, KeyError> {
        let name = origin.for_voter(id)?;
        let vkey = |public| VerifierKey::new(name.clone(), KeyKind::Cosigner, public).to_string();
        Ok(Registration {
            id,
            district: self.district.clone(),
            client_address: self.client_address.clone(),
            peer_address: self.peer_address.clone(),
            peer_key: KeyHash::new(Sha256::digest(&self.peer_key).into()),
            labels: self.labels(),
            disks: self.disks.clone(),
            cosigner_vkey: vkey(self.cosigner_key),
            clock_vkey: vkey(self.clock_key),
            kind: self.kind(),
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn names_are_the_same_however_they_are_written() {
        let hosts = |address: &str, names: &str| {
            let labels = (!names.is_empty()).then(|| (NAMES.to_owned(), names.to_owned()));
            Hosts::new(address, &labels.into_iter().collect())
        };
        assert_eq!(hosts("[2001:db8::4]:7443", "n4.example N4.example").0, ["2001:db8::4", "n4.example", "N4.example"]);
        assert_eq!(hosts("n4.example:7443", "N4.EXAMPLE files").0, ["n4.example", "files"]);
        for (one, other, shared) in [
            (hosts("n1.example:1", ""), hosts("n2.example:2", "N1.Example"), Some("n1.example")),
            (hosts("a:1", "2001:db8:0::4"), hosts("[2001:db8::4]:1", ""), Some("2001:db8:0::4")),
            (hosts("n1.example:1", "a"), hosts("n11.example:1", "b"), None),
        ] {
            assert_eq!(one.first_name_shared_with(&other), shared);
        }
    }
}
