//! Shards on local disks: durable put, verified read, scrub, permit-checked erase.
//!
//! Guarantees:
//!
//! - **Nothing is acknowledged before it is durable.** `put` returns `Ok` after an fdatasync that covers the record
//!   (and an fsync of the folder when the segment is new). A failed sync, or a write that fails for any reason but
//!   lack of space, stops the disk for writes.
//! - **Nothing acknowledged is altered.** Segments are append-only. A put of other content to a stored address is a
//!   conflict; only repair ([`DiskKeeper::mend`]) may supersede it. After a restart a store appends to a new segment,
//!   never to an old tail.
//! - **No unverified byte comes out.** Reads return a [`VerifiedShard`]: the checksums of header and payload match
//!   and the header names the shard that was asked for.
//! - **Nothing is erased without an [`ErasePermit`]**, and puts of an erased shard stay refused, also after a restart
//!   and after the index was rebuilt, for at least 400 days. A segment is deleted only when all its shards are erased.
//! - **When in doubt, keep.** Recovery discards only bad records past the offset known to be synced; a bad record
//!   before that is reported, skipped and left in place.
//!
//! ```text
//!  put ─ crc ─ queue (bounded in bytes) ─ writer thread ─ segment: header + payload, … ─ fdatasync ─ index ─ Ok
//!  get ─ index ─ segment: one read ─ header, address, crc ─ VerifiedShard
//!  erase ─ writer thread: tombstone ─ fdatasync ─ punch holes ─ fdatasync ─ drop index rows ─ Erasure
//! ```
//!
//! The index (RocksDB) is derived data: a put does not sync it, and it can always be rebuilt from the segments.
//! `layout.rs` shows the byte layout, as does `docs/formats/shardstore.md` for readers without the source. The crate
//! knows nothing of keys, manifests, placement or networks.

#![deny(unsafe_code)]

mod shard;
mod store;
pub mod transfer;

mod local;
mod memory;

mod chore;
mod disk;
mod marker;
mod permit;
mod probe;
mod proof;
pub mod restore;
mod trust;

mod freeing;
mod recovery;
mod shared;
mod writer;

mod index;
mod layout;
mod queue;
mod reading;
mod running;
mod segment;
mod sys;

#[cfg(test)]
mod tests;

pub use chore::{Chore, ChoreResult, LastEraseOrder};
pub use disk::{Disk, DiskConfig, OpenError, ReadTrustError, StoreSettings};
pub use local::LocalShards;
pub use marker::{DiskMarker, ExpectedMarker, MarkerError};
pub use memory::{MemoryFault, MemoryShards};
pub use permit::{ErasePermit, EraseResult, EraseScope};
pub use proof::{CheckpointProof, PermitError, PermitProof, TrustError, VoterChangeProof};
pub use recovery::{DamagedRange, RecoveryReport};
pub use shard::{Corruption, PAYLOAD_BYTES_MAX, PutShard, ShardAddress, ShardHeader, VerifiedShard, crc32c};
pub use store::{DiskKeeper, DiskStat, DiskState, EraseError, GetError, ListError, ListedShard, PutError, ShardStore};
pub use sys::{Space, allocate_file_space, file_system_space};
pub use transfer::TransferProgress;
pub use trust::DiskTrust;
