//! The names of keys and logs.

use std::{fmt, str::FromStr};

use strongroom_types::{ClusterId, NodeId};

use crate::text;

pub const KEY_NAME_BYTES_MAX: usize = 160;

/// Name of a key or of a log: printable ASCII without spaces or plus, so that no two look alike.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct KeyName(Box<str>);

impl KeyName {
    /// A log's name: `host/CLUSTERID`.
    pub fn for_cluster(host: &str, cluster: ClusterId) -> Result<Self, KeyError> {
        format!("{host}/{cluster}").parse()
    }

    /// A voter's name under its log: `ORIGIN/n1`.
    pub fn for_voter(&self, node: NodeId) -> Result<Self, KeyError> {
        format!("{self}/{node}").parse()
    }

    /// The cluster whose log has this name, where the name is of that form.
    #[must_use]
    pub fn cluster(&self) -> Option<ClusterId> {
        let (_, id) = self.0.rsplit_once('/')?;
        id.parse::<ClusterId>().ok().filter(|cluster| cluster.to_string() == id)
    }

    #[must_use]
    pub fn as_str(&self) -> &str {
        &self.0
    }
}

impl FromStr for KeyName {
    type Err = KeyError;

    fn from_str(text: &str) -> Result<Self, KeyError> {
        let fits = (1..=KEY_NAME_BYTES_MAX).contains(&text.len());
        if fits && text.bytes().all(|byte| byte.is_ascii_graphic() && byte != b'+') {
            Ok(Self(text.into()))
        } else {
            Err(KeyError::NotAName(text::truncate_for_error(text)))
        }
    }
}

impl fmt::Display for KeyName {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.0)
    }
}

impl fmt::Debug for KeyName {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "KeyName({})", self.0)
    }
}

/// Why text is not a key or a name.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum KeyError {
    #[error("{0:?} is not a key name: 1 to {KEY_NAME_BYTES_MAX} printable ASCII characters without space or plus")]
    NotAName(String),
    #[error("{0:?} is not a verifier key: name+id+base64")]
    NotAVerifierKey(String),
    /// A signature type that we do not verify.
    #[error(
        "could not use a key of signature type {0:#04x}: only Ed25519 (0x01) and its cosignatures (0x04) are known"
    )]
    UnknownKind(u8),
    /// The id is not the digest of name, kind and key.
    #[error("key {name} has id {found:08x}, but its bytes give {expected:08x}")]
    WrongId {
        name: KeyName,
        /// Computed from name, kind and key.
        expected: u32,
        /// As in the text.
        found: u32,
    },
    /// The library below refused the seed.
    #[error("could not make a key pair from the seed")]
    Seed,
}
