//! The node's configuration: `node.toml` as it is written ([`RawConfig`]) and as it is used ([`Config`]).
//!
//! Unknown keys are refused, units are in the values (`"250ms"`, `"200GiB"`), secrets are only ever paths, and relative
//! paths are relative to the file. An error names the file, the key, and what would be right.

use std::{
    collections::{BTreeMap, BTreeSet},
    net::SocketAddr,
    path::{Path, PathBuf},
    time::Duration,
};

use serde::{Deserialize, Serialize};
use strongroom_i18n::text_file;
use strongroom_metastore::RaftTiming;
use strongroom_net::{channel::split_host_and_port, pki, tuning::NetTuning};
use strongroom_shardstore::DiskConfig;
use strongroom_types::{DiskId, Message, NodeId, ToMessage, argument, msg};

pub use strongroom_types::quantity::{ByteSize, QuantityError, TypedDuration};

/// The part of `memory-budget` that clients cannot draw on: the program and the metadata's caches (550 MiB at ten
/// million items), the chunks and shards in flight (208), the unfinished chunks of interrupted uploads (192), and
/// repairs and moves (72).
pub(crate) const OWN_BYTES: u64 = 1 << 30;
/// A voter refuses every vote for this long after it has heard a leader, so one voter's setting can halt the cluster.
const ELECTION_TIMEOUT_MAX: Duration = Duration::from_secs(30);
pub(crate) const MEMORY_BUDGET_BYTES_DEFAULT: u64 = OWN_BYTES + (512 << 20);
/// With less, the largest call or the widest window would not fit.
pub(crate) const MEMORY_BUDGET_BYTES_MIN: u64 = OWN_BYTES + (128 << 20);

/// `node.toml` as written, before validation.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case", deny_unknown_fields)]
pub struct RawConfig {
    /// The node's number, from 1.
    pub node_id: u64,
    /// Folder of the metadata.
    pub data_dir: PathBuf,
    /// The cluster's genesis file.
    pub genesis: PathBuf,
    /// For a node that joined later: its registration (`topology::Registration` in stored form).
    #[serde(skip_serializing_if = "Option::is_none")]
    pub registration: Option<PathBuf>,
    /// Where clients reach this node, as `HOST:PORT`, if that is not where it was installed or has moved to.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub client_address: Option<String>,
    /// The bytes that one upload may have in flight to this node, such as `8MiB` for distant stations.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub upload_window: Option<String>,
    /// The memory that this node may use, such as `4GiB`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub memory_budget: Option<String>,
    pub listen: RawListen,
    pub tls: RawTls,
    pub keys: RawKeys,
    /// Disks, already formatted; none for a node that only holds metadata.
    #[serde(rename = "disk", default, skip_serializing_if = "Vec::is_empty")]
    pub disks: Vec<RawDisk>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub raft: Option<RawRaft>,
    /// Peer addresses by node name, overriding the registered ones. A node reports its own entry to the cluster.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub peer_addresses: BTreeMap<String, String>,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case", deny_unknown_fields)]
pub struct RawListen {
    /// For clients: gRPC under the client CA.
    pub client: String,
    /// For peers: gRPC under the peer CA.
    pub peer: String,
    /// For Prometheus: plain HTTP.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub metrics: Option<String>,
    /// For monitors of the ledger: plain HTTP.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub tiles: Option<String>,
}

/// TLS certificates and keys.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case", deny_unknown_fields)]
pub struct RawTls {
    /// The CA of client certificates.
    pub client_ca: PathBuf,
    /// Presented to clients; issued by the client CA.
    pub server_certificate: PathBuf,
    pub server_key: PathBuf,
    /// The CA of peer certificates.
    pub peer_ca: PathBuf,
    /// Presented to peers.
    pub peer_certificate: PathBuf,
    pub peer_key: PathBuf,
}

/// Secrets, kept off the data disks.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case", deny_unknown_fields)]
pub struct RawKeys {
    /// Seed of the key that cosigns checkpoints: 64 hexadecimal digits.
    pub cosigner: PathBuf,
    /// Seed of the key that signs clock readings.
    pub clock: PathBuf,
    /// The key-encryption key; voters only.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub key_encryption_key: Option<PathBuf>,
    /// Seed of the log's key; voters only.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub log: Option<PathBuf>,
    /// Certificate and key of the renewal authority, which renews server certificates; voters only.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub renewal: Option<PathBuf>,
    /// The rollback guard, written by the node.
    pub guard: PathBuf,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case", deny_unknown_fields)]
pub struct RawDisk {
    /// The disk's folder.
    pub path: PathBuf,
    /// The space that may be used, such as `200GiB`; the whole disk by default.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub capacity: Option<String>,
    /// The disk's id. If it is set, the node also starts without the disk, and reports which disk is missing.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub id: Option<String>,
}

/// Raft's timeouts and log retention. A missing key has its default.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case", deny_unknown_fields)]
pub struct RawRaft {
    /// Such as `250ms`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub heartbeat: Option<String>,
    /// Such as `1s`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub election_min: Option<String>,
    /// Such as `2s`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub election_max: Option<String>,
    /// Entries after which a snapshot is written.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub snapshot_after_entries: Option<u64>,
    /// How long log entries are kept for unreachable members, such as `24h`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub log_time_kept: Option<String>,
    /// The approximate size limit of those entries, such as `1GiB`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub log_bytes_kept: Option<String>,
}

#[derive(Debug, thiserror::Error, ToMessage)]
pub enum ConfigError {
    #[message("file-unreadable-with-error", path = file.display(), error = source)]
    Read {
        file: PathBuf,
        #[source]
        source: std::io::Error,
    },
    /// Not TOML, an unknown or missing key, or a value of the wrong kind; the text names line and key.
    #[message("file-unusable-with-error", path = file.display(), error = detail)]
    Syntax {
        file: PathBuf,
        /// The parser's message.
        detail: Message,
    },
    /// An invalid value.
    #[message("node-config-value-invalid", path = file.display(), key, problem = what)]
    Value {
        file: PathBuf,
        /// The key, with its table.
        key: String,
        /// The problem, and what would be valid.
        what: Message,
    },
}

/// A checked configuration. Every path is absolute or relative to the working directory.
#[derive(Clone, Debug)]
pub struct Config {
    /// The configuration file. A running node rereads it to find added and removed disks.
    pub file: PathBuf,
    pub node: NodeId,
    /// Folder of the metadata: `data-dir`/meta.
    pub meta_dir: PathBuf,
    /// Folder of this voter's shares of draws, until they are revealed: `data-dir`/draws.
    pub draws_dir: PathBuf,
    /// The restore order, if one was applied on this machine: `data-dir`/restore.cbor.
    pub restore_order: PathBuf,
    /// The cluster's genesis file.
    pub genesis: PathBuf,
    /// The registration file of a node that joined later.
    pub registration: Option<PathBuf>,
    /// Overrides the address at which clients are told to reach this node.
    pub client_address: Option<String>,
    /// The bytes that one upload may have in flight to this node.
    pub upload_window_bytes: u32,
    pub memory_budget_bytes: u64,
    pub listen: Listen,
    pub tls: RawTls,
    pub keys: KeyPaths,
    pub disks: Vec<DiskConfig>,
    /// Disks that the file names by their id, each with its folder.
    pub named_disks: Vec<(PathBuf, DiskId)>,
    pub raft: RaftTiming,
    /// Entries after which a snapshot is written.
    pub snapshot_after: u64,
    /// How long log entries are kept for unreachable members; `None` for the default.
    pub log_time_kept: Option<Duration>,
    /// The size limit of those entries.
    pub log_bytes_kept: Option<u64>,
    /// Overrides of the peers' registered addresses.
    pub peer_addresses: BTreeMap<NodeId, String>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Listen {
    pub client: SocketAddr,
    pub peer: SocketAddr,
    /// For Prometheus.
    pub metrics: Option<SocketAddr>,
    /// For monitors of the ledger.
    pub tiles: Option<SocketAddr>,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct KeyPaths {
    /// Cosigns checkpoints.
    pub cosigner: PathBuf,
    /// Signs clock readings.
    pub clock: PathBuf,
    /// The additional keys of a voter.
    pub voter: Option<VoterKeyPaths>,
    /// The rollback guard.
    pub guard: PathBuf,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct VoterKeyPaths {
    /// The key-encryption key.
    pub kek: PathBuf,
    /// Seed of the log's key.
    pub log: PathBuf,
    /// Certificate and key of the renewal authority, which renews server certificates.
    pub renewal: Option<PathBuf>,
}

impl RawConfig {
    /// Reads and parses the file without validating its values.
    pub fn read_unvalidated(file: &Path) -> Result<Self, ConfigError> {
        let text = text_file::read_normalised_toml_text(file)
            .map_err(|source| ConfigError::Read { file: file.to_owned(), source })?;
        toml::from_str(&text).map_err(|error| ConfigError::Syntax {
            file: file.to_owned(),
            detail: Message::english_prose(error.to_string().trim()),
        })
    }

    /// The file's text.
    ///
    /// # Panics
    /// Never: everything here has a TOML form.
    #[must_use]
    pub fn to_toml(&self) -> String {
        toml::to_string(self).expect("paths and texts have a TOML form")
    }

    /// Validates every value, and fails at the first invalid one. Relative paths are resolved against `file`'s folder.
    pub fn into_validated_config(self, file: &Path) -> Result<Config, ConfigError> {
        let check = Check { file };
        check.require_condition(self.node_id > 0, "node-id", || msg!("config-node-number-zero"))?;
        let raft = self.raft.unwrap_or_default();
        Ok(Config {
            file: file.to_owned(),
            node: NodeId(self.node_id),
            meta_dir: check.resolve_path(&self.data_dir).join("meta"),
            draws_dir: check.resolve_path(&self.data_dir).join("draws"),
            restore_order: check.resolve_path(&self.data_dir).join("restore.cbor"),
            genesis: check.resolve_path(&self.genesis),
            registration: self.registration.as_deref().map(|path| check.resolve_path(path)),
            client_address: self.client_address.map(|text| check.parse_address("client-address", &text)).transpose()?,
            upload_window_bytes: check.parse_upload_window(self.upload_window.as_ref())?,
            memory_budget_bytes: check.parse_memory_budget(self.memory_budget.as_ref())?,
            listen: check.parse_listen_addresses(&self.listen)?,
            tls: check.resolve_tls_paths(&self.tls),
            keys: check.parse_key_paths(&self.keys)?,
            disks: check.parse_disks(&self.disks)?,
            named_disks: check.parse_disk_ids(&self.disks)?,
            raft: check.parse_raft_timing(&raft)?,
            snapshot_after: check.parse_snapshot_interval(&raft)?,
            log_time_kept: check.parse_duration("raft.log-time-kept", raft.log_time_kept.as_ref())?,
            log_bytes_kept: check.parse_byte_size("raft.log-bytes-kept", raft.log_bytes_kept.as_ref())?,
            peer_addresses: check.parse_peer_addresses(&self.peer_addresses)?,
        })
    }
}

impl Config {
    /// Reads and checks a configuration file.
    pub fn load(file: &Path) -> Result<Self, ConfigError> {
        RawConfig::read_unvalidated(file)?.into_validated_config(file)
    }
}

/// Checks values and says which key is wrong.
struct Check<'a> {
    file: &'a Path,
}

impl Check<'_> {
    fn error_at_key(&self, key: impl Into<String>, what: Message) -> ConfigError {
        ConfigError::Value { file: self.file.to_owned(), key: key.into(), what }
    }

    fn require_condition(&self, right: bool, key: &str, what: impl FnOnce() -> Message) -> Result<(), ConfigError> {
        if right { Ok(()) } else { Err(self.error_at_key(key, what())) }
    }

    /// Relative paths are relative to the file.
    fn resolve_path(&self, path: &Path) -> PathBuf {
        self.file.parent().unwrap_or_else(|| Path::new("")).join(path)
    }

    fn parse_listen_addresses(&self, raw: &RawListen) -> Result<Listen, ConfigError> {
        let address = |key: &str, text: &str| {
            text.parse::<SocketAddr>().map_err(|_| {
                self.error_at_key(key, msg!("config-listen-address-invalid", address = Message::quoted(text)))
            })
        };
        let listen = Listen {
            client: address("listen.client", &raw.client)?,
            peer: address("listen.peer", &raw.peer)?,
            metrics: raw.metrics.as_deref().map(|text| address("listen.metrics", text)).transpose()?,
            tiles: raw.tiles.as_deref().map(|text| address("listen.tiles", text)).transpose()?,
        };
        let used: Vec<_> =
            [Some(listen.client), Some(listen.peer), listen.metrics, listen.tiles].into_iter().flatten().collect();
        let fixed: Vec<_> = used.iter().filter(|address| address.port() != 0).collect();
        let distinct: BTreeSet<_> = fixed.iter().collect();
        self.require_condition(distinct.len() == fixed.len(), "listen", || msg!("config-listen-address-duplicate"))?;
        Ok(listen)
    }

    fn parse_upload_window(&self, raw: Option<&String>) -> Result<u32, ConfigError> {
        let least = NetTuning::CLIENTS.stream_window_bytes;
        let Some(bytes) = self.parse_byte_size("upload-window", raw)? else { return Ok(least) };
        // A window larger than a gateway forwards at once would only buffer data in its memory.
        let bytes = u32::try_from(bytes).ok().filter(|bytes| (least..=16 << 20).contains(bytes));
        bytes.ok_or_else(|| self.error_at_key("upload-window", msg!("hint-config-size-range")))
    }

    fn parse_memory_budget(&self, raw: Option<&String>) -> Result<u64, ConfigError> {
        let bytes = self.parse_byte_size("memory-budget", raw)?.unwrap_or(MEMORY_BUDGET_BYTES_DEFAULT);
        let too_small = || msg!("hint-config-size-least", least_mib = MEMORY_BUDGET_BYTES_MIN >> 20);
        self.require_condition(bytes >= MEMORY_BUDGET_BYTES_MIN, "memory-budget", too_small).map(|()| bytes)
    }

    fn resolve_tls_paths(&self, raw: &RawTls) -> RawTls {
        RawTls {
            client_ca: self.resolve_path(&raw.client_ca),
            server_certificate: self.resolve_path(&raw.server_certificate),
            server_key: self.resolve_path(&raw.server_key),
            peer_ca: self.resolve_path(&raw.peer_ca),
            peer_certificate: self.resolve_path(&raw.peer_certificate),
            peer_key: self.resolve_path(&raw.peer_key),
        }
    }

    fn parse_key_paths(&self, raw: &RawKeys) -> Result<KeyPaths, ConfigError> {
        let voter = match (&raw.key_encryption_key, &raw.log) {
            (Some(kek), Some(log)) => {
                let renewal = raw.renewal.as_ref().map(|path| self.resolve_path(path));
                Some(VoterKeyPaths { kek: self.resolve_path(kek), log: self.resolve_path(log), renewal })
            }
            (None, None) => None,
            (Some(_), None) => return Err(self.error_at_key("keys.log", msg!("config-voter-keys-incomplete"))),
            (None, Some(_)) => {
                return Err(self.error_at_key("keys.key-encryption-key", msg!("config-voter-keys-incomplete")));
            }
        };
        Ok(KeyPaths {
            cosigner: self.resolve_path(&raw.cosigner),
            clock: self.resolve_path(&raw.clock),
            voter,
            guard: self.resolve_path(&raw.guard),
        })
    }

    fn parse_disks(&self, raw: &[RawDisk]) -> Result<Vec<DiskConfig>, ConfigError> {
        let mut seen = BTreeSet::new();
        raw.iter()
            .enumerate()
            .map(|(position, disk)| {
                let key = |name: &str| format!("disk[{position}].{name}");
                let path = self.resolve_path(&disk.path);
                if !seen.insert(path.clone()) {
                    return Err(self.error_at_key(key("path"), msg!("config-folder-duplicate")));
                }
                Ok(DiskConfig { path, capacity_bytes: self.parse_byte_size(&key("capacity"), disk.capacity.as_ref())? })
            })
            .collect()
    }

    fn parse_disk_ids(&self, raw: &[RawDisk]) -> Result<Vec<(PathBuf, DiskId)>, ConfigError> {
        let named = raw.iter().enumerate().filter_map(|(position, disk)| Some((position, disk.id.as_ref()?)));
        let read = |(position, id): (usize, &String)| {
            let id = id
                .parse::<DiskId>()
                .map_err(|error| self.error_at_key(format!("disk[{position}].id"), argument!(error)));
            Ok((self.resolve_path(&raw[position].path), id?))
        };
        named.map(read).collect()
    }

    fn parse_raft_timing(&self, raw: &RawRaft) -> Result<RaftTiming, ConfigError> {
        let default = RaftTiming::default();
        let span = |key, text: &Option<String>| self.parse_duration(key, text.as_ref());
        let election_min = span("raft.election-min", &raw.election_min)?.unwrap_or(default.election_min);
        // Files that were written for the heartbeat of 0.2.0, which was half as long, stay valid.
        let usual_heartbeat = (election_min / 2).clamp(default.heartbeat / 2, default.heartbeat);
        let timing = RaftTiming {
            heartbeat: span("raft.heartbeat", &raw.heartbeat)?.unwrap_or(usual_heartbeat),
            election_min,
            election_max: span("raft.election-max", &raw.election_max)?.unwrap_or(default.election_max),
        };
        self.require_condition(timing.election_min >= timing.heartbeat * 2, "raft.election-min", || {
            msg!("config-election-min-too-short")
        })?;
        self.require_condition(timing.election_max > timing.election_min, "raft.election-max", || {
            msg!("config-election-max-too-short")
        })?;
        self.require_condition(timing.election_max <= ELECTION_TIMEOUT_MAX, "raft.election-max", || {
            msg!("config-election-max-too-long", seconds = ELECTION_TIMEOUT_MAX.as_secs())
        })?;
        Ok(timing)
    }

    fn parse_duration(&self, key: &str, text: Option<&String>) -> Result<Option<Duration>, ConfigError> {
        let Some(text) = text else { return Ok(None) };
        let TypedDuration(span) =
            text.parse().map_err(|error: QuantityError| self.error_at_key(key, argument!(error)))?;
        self.require_condition(!span.is_zero(), key, || msg!("config-value-not-positive"))?;
        Ok(Some(span))
    }

    fn parse_byte_size(&self, key: &str, text: Option<&String>) -> Result<Option<u64>, ConfigError> {
        let size = text.map(|text| text.parse::<ByteSize>()).transpose();
        Ok(size.map_err(|error| self.error_at_key(key, argument!(error)))?.map(|size| size.0))
    }

    fn parse_snapshot_interval(&self, raw: &RawRaft) -> Result<u64, ConfigError> {
        let entries = raw.snapshot_after_entries.unwrap_or(5000);
        self.require_condition((100..=1_000_000).contains(&entries), "raft.snapshot-after-entries", || {
            msg!("config-entries-out-of-range", entries)
        })?;
        Ok(entries)
    }

    fn parse_peer_addresses(&self, raw: &BTreeMap<String, String>) -> Result<BTreeMap<NodeId, String>, ConfigError> {
        let checked = raw.iter().map(|(name, address)| {
            let key = format!("peer-addresses.{name}");
            let node = name.parse().map_err(|_| self.error_at_key(key.clone(), msg!("config-node-name-invalid")))?;
            Ok((node, self.parse_address(&key, address)?))
        });
        checked.collect()
    }

    fn parse_address(&self, key: &str, address: &str) -> Result<String, ConfigError> {
        let is_address = split_host_and_port(address).is_ok_and(|(host, port)| pki::is_valid_host(host) && port != 0);
        self.require_condition(is_address, key, || {
            msg!("config-peer-address-invalid", address = Message::quoted(address))
        })?;
        Ok(address.to_owned())
    }
}

#[cfg(test)]
mod tests;
