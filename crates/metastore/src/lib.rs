//! Raft metadata: a replicated log of opaque commands, and the rows that they change.
//!
//! All use of openraft, and of RocksDB for metadata, is in this crate. Apart from [`catalog`], [`signers`] and
//! [`migration`] it does not interpret commands: an [`Applier`] turns the commands of an entry into row changes and
//! outcomes. The crate guarantees that every replica applies the same entries in the same order, each atomically; that
//! an acknowledged entry is on the disks of a majority; that a replica which was rolled back does not open; and that
//! replicas can be compared by digest.
//!
//! ```text
//!   propose ──► proposer ──► openraft ──► log store (RocksDB, synced)
//!                  │ not the leader ──► Propose RPC      │ committed
//!                                                        ▼
//!   view ◄── live state (RocksDB) ◄── state machine ◄── Applier
//!                                        │ every so many entries
//!                                        ▼
//!                                    snapshots (hard-linked checkpoints) ── signed by a majority ──► InstallSnapshot
//! ```
//!
//! An entry that cannot be applied, a failed write to the log or the state, and a failed fsync stop the node: it calls
//! the [`FatalHook`], which aborts the process unless a test replaces it. `docs/formats/metastore.md` describes the
//! files on disk.

mod applier;
pub mod backup;
mod bad_message;
pub mod catalog;
mod config;
mod core;
mod digest;
mod durable;
mod encoding;
mod group;
mod guard;
mod led;
mod live;
pub mod load;
mod log_store;
mod message_check;
mod metastore;
pub mod migration;
mod network;
pub mod offline;
mod proposer;
mod purges;
mod raft;
mod reader;
mod recent_digests;
mod reception;
mod rocks;
pub mod signers;
mod signing;
mod snapshot;
mod state_machine;
mod store_error;
mod synced;
mod transfers;

#[cfg(test)]
mod tests;

pub use applier::{Applier, EntryPosition, Members};
pub use bad_message::BadMessage;
pub use config::{FatalHook, FreeBytes, MetastoreConfig, RaftTiming, abort_process};
pub use digest::{SignedStateSummary, StateDigest};
pub use durable::{DATA_VERSION, FileError, FormatError};
pub use encoding::EncodingError;
pub use group::KnownGroup;
pub use guard::{CosignError, GuardError};
pub use live::{KEY_TABLE, ReadRows, StateView};
pub use metastore::{
    ChangeError, ForgetError, HandleError, Metastore, MetastoreMetrics, OpenError, PurgeProof, RaftRole,
};
pub use network::{ChannelError, PeerChannels};
pub use proposer::{Committed, ProposeError};
pub use reader::ReadError;
pub use reception::ReceiveError;
pub use signing::{NotSigned, StateSigners};
pub use store_error::StoreError;
