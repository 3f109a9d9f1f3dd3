//! What a client has learned of the cluster's nodes, and the file in which it leaves that for the next command or start.
//!
//! The file is never the context, which people write and which may be read-only. A client that cannot read or write it
//! starts from the context's endpoints again, so its errors end nothing.

use std::collections::BTreeMap;
use std::fs;
use std::path::{Path, PathBuf};

use serde::{Deserialize, Serialize};
use strongroom_i18n::text_file;
use strongroom_net::channel::split_host_and_port;
use strongroom_net::pki::is_valid_host;
use strongroom_types::limits;

use crate::Context;

#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Memory {
    /// The nodes that serve clients, as the last answer named them.
    pub(super) named: Vec<NamedNode>,
    /// Addresses that only an earlier answer or a refusal named, the newest first. A node that is cut off names the
    /// cluster of long ago, so its word alone makes a client forget nothing.
    pub(super) others: Vec<String>,
    /// The addresses that gave no answer when they were last asked, and when that was.
    pub(super) silent: BTreeMap<String, i64>,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct NamedNode {
    pub(super) address: String,
    /// None while the cluster does not hear from the node.
    pub(super) district: Option<String>,
}

impl Memory {
    /// A context that gets other endpoints, as after a restore on new machines, gets another file, and begins anew.
    pub(super) fn file_for_context(state_folder: &Path, context: &Context) -> PathBuf {
        let way_in = blake3::hash(context.endpoints.join(",").as_bytes()).to_hex();
        state_folder.join(format!("nodes/{}-{}.json", context.cluster, &way_in[..16]))
    }

    pub(super) fn read(path: &Path) -> Self {
        let stored = text_file::read_bytes(path).ok().and_then(|bytes| serde_json::from_slice(&bytes).ok());
        stored.filter(Self::is_usable).unwrap_or_default()
    }

    /// Every call waits meanwhile, so the file is not synced. A torn one is ignored.
    pub(super) fn write(&self, path: &Path) {
        let bytes = serde_json::to_vec(self).expect("strings and numbers have a JSON form");
        let written = path.parent().map_or(Ok(()), fs::create_dir_all);
        if let Err(error) = written.and_then(|()| fs::write(path, bytes)) {
            tracing::warn!(path = %path.display(), %error, "the cluster's nodes are not remembered for the next start");
        }
    }

    pub(super) fn find_named(&self, address: &str) -> Option<&NamedNode> {
        self.named.iter().find(|node| node.address == address)
    }

    pub(super) fn has_other(&self, address: &str) -> bool {
        self.others.iter().any(|other| other == address)
    }

    /// Puts these addresses before the other ones that are not named.
    pub(super) fn add_others(&mut self, addresses: impl IntoIterator<Item = String>) {
        let mut others: Vec<_> = addresses.into_iter().filter(|address| !self.has_other(address)).collect();
        others.append(&mut self.others);
        others.retain(|address| self.find_named(address).is_none());
        others.truncate(limits::NODES_TOLD_MAX);
        self.others = others;
    }

    pub(super) fn addresses(&self) -> impl Iterator<Item = &String> {
        self.named.iter().map(|node| &node.address).chain(&self.others)
    }

    fn is_usable(&self) -> bool {
        self.addresses().count() <= 3 * limits::NODES_TOLD_MAX && self.addresses().all(|address| is_callable(address))
    }
}

/// The nodes in an answer's two headers: `HOST:PORT,…` and `HOST:PORT DISTRICT_IN_HEX,…`. What is neither is left out.
pub(super) fn parse_named_nodes(serving: &str, answering: &str) -> Vec<NamedNode> {
    let mut nodes: Vec<NamedNode> = Vec::new();
    let entries = [serving, answering].into_iter().flat_map(|list| list.split(',').take(limits::NODES_TOLD_MAX));
    for entry in entries {
        let (address, district) = entry.split_once(' ').map_or((entry, None), |(address, hex)| (address, Some(hex)));
        let district = district.and_then(|name| String::from_utf8(hex::decode(name).ok()?).ok());
        if let Some(known) = nodes.iter_mut().find(|known| known.address == address) {
            known.district = district;
        } else if is_callable(address) {
            nodes.push(NamedNode { address: address.to_owned(), district });
        }
    }
    nodes
}

fn is_callable(address: &str) -> bool {
    split_host_and_port(address).is_ok_and(|(host, _)| is_valid_host(host))
}
