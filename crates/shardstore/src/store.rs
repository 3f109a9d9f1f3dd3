//! The interface through which the rest of the system stores and reads shards, local or remote.

use std::{path::PathBuf, time::Duration};

use async_trait::async_trait;
use bytes::Bytes;
use strongroom_codec::excerpt;
use strongroom_types::{DiskId, ErrorKind, Reason};

use crate::{
    Corruption, ErasePermit, EraseResult, PutShard, ShardAddress, ShardHeader, TransferProgress, VerifiedShard,
};

/// Shards by disk: on this node ([`crate::LocalShards`]), on a peer (`RemoteShards` in `net`), or in memory
/// ([`crate::MemoryShards`]).
#[async_trait]
pub trait ShardStore: Send + Sync {
    /// Stores a shard; durable when `Ok`. Repeating the same put succeeds. After an error the shard is not
    /// acknowledged, though parts of it may be on the disk.
    ///
    /// A put whose future is dropped may still be stored.
    async fn put(&self, shard: PutShard) -> Result<(), PutError>;

    /// Reads a shard and verifies it. Never returns other bytes than those that were put.
    async fn get(&self, disk: DiskId, address: &ShardAddress) -> Result<VerifiedShard, GetError>;

    /// Like [`Self::put`]. A remote store also obeys the transfer's priority and reports progress, so that the caller
    /// can tell a slow link from a silent node.
    async fn send(&self, shard: PutShard, _: &TransferProgress) -> Result<(), PutError> {
        self.put(shard).await
    }

    /// Like [`Self::send`] for shards of one disk, which then share a call and a sync. `Ok` only if all are durable.
    async fn send_all(&self, shards: Vec<PutShard>, transfer: &TransferProgress) -> Result<(), PutError> {
        for shard in shards {
            self.send(shard, transfer).await?;
        }
        Ok(())
    }

    /// Like [`Self::get`], with priority and progress as in [`Self::send`].
    async fn fetch(
        &self,
        disk: DiskId,
        address: &ShardAddress,
        _: &TransferProgress,
    ) -> Result<VerifiedShard, GetError> {
        self.get(disk, address).await
    }

    /// Reads and verifies a shard where it is, and returns only its [`excerpt`].
    async fn excerpt(
        &self,
        disk: DiskId,
        address: &ShardAddress,
        _: &TransferProgress,
    ) -> Result<(ShardHeader, Bytes), GetError> {
        let (header, payload) = self.get(disk, address).await?.into_parts();
        let sealed_bytes = usize::try_from(header.sealed_bytes).unwrap_or(usize::MAX);
        let hashed =
            tokio::task::spawn_blocking(move || excerpt::shard_excerpt(header.address.slot, &payload, sealed_bytes));
        Ok((header, hashed.await.map_err(|error| GetError::Unavailable { why: error.to_string() })?.into()))
    }
}

/// Operations that only the node with the disk may ask for.
#[async_trait]
pub trait DiskKeeper: ShardStore {
    /// Verifies a shard on the medium, bypassing any cache, and returns its header. Changes nothing.
    async fn scrub(&self, disk: DiskId, address: &ShardAddress) -> Result<ShardHeader, GetError>;

    /// Stores a shard that repair rebuilt from the others. Unlike a put, it supersedes different content at its
    /// address: that content is no longer read, and stays on the medium until the shard is erased.
    async fn mend(&self, shard: PutShard) -> Result<(), PutError>;

    /// Up to `limit` shards of a disk in the order of their addresses, from `after` (exclusive) on.
    async fn list(
        &self,
        disk: DiskId,
        after: Option<ShardAddress>,
        limit: usize,
    ) -> Result<Vec<ListedShard>, ListError>;

    /// The state and usage of each disk.
    fn stat(&self) -> Vec<DiskStat>;

    /// Erases the permit's scopes from one disk and writes tombstones, so that they can never be put again. Durable
    /// when `Ok`; idempotent. After an error the erase may be partly done, and must be retried. A restart completes an
    /// erase that had begun.
    async fn erase(&self, disk: DiskId, permit: &ErasePermit) -> Result<EraseResult, EraseError>;
}

#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum PutError {
    #[error("disk {disk} is not on this node")]
    UnknownDisk { disk: DiskId },
    /// Empty or larger than any shard.
    #[error("a shard has 1 to {max} bytes, this one has {found}")]
    PayloadSize {
        /// The payload's size in bytes.
        found: usize,
        max: usize,
    },
    /// The payload was corrupted in transit.
    #[error("payload of {address} came with checksum {found:08x} instead of {announced:08x}")]
    ChecksumMismatch {
        address: ShardAddress,
        /// The sender's checksum.
        announced: u32,
        /// The checksum of the received bytes.
        found: u32,
    },
    /// The address already holds different content, which a put never overwrites.
    #[error("{address} is stored with other content")]
    Conflict { address: ShardAddress },
    /// The address was erased for good.
    #[error("{address} was erased and cannot be stored again")]
    Erased { address: ShardAddress },
    /// No space above the reserve. Reads go on, and puts resume when there is space.
    #[error("disk {disk} is full: {needed_bytes} bytes needed, {free_bytes} free above the reserve")]
    DiskFull {
        disk: DiskId,
        /// The size of the record.
        needed_bytes: u64,
        /// The free space above the reserve.
        free_bytes: u64,
    },
    /// The disk takes no writes: it has failed and needs an operator, or is rebuilding its index.
    #[error("disk {disk} takes no writes: {why}")]
    DiskFailed {
        disk: DiskId,
        /// The first failure, or the rebuild.
        why: String,
    },
    /// The store cannot be reached or is shutting down.
    #[error("could not reach the shard store: {why}")]
    Unavailable { why: String },
}

impl PutError {
    #[must_use]
    pub const fn reason(&self) -> Reason {
        match self {
            Self::UnknownDisk { .. } => Reason::NotFound,
            Self::PayloadSize { .. } => Reason::InvalidArgument,
            Self::ChecksumMismatch { .. } => Reason::DigestMismatch,
            Self::Conflict { .. } => Reason::AlreadyExists,
            Self::Erased { .. } => Reason::WrongState,
            Self::DiskFull { .. } | Self::DiskFailed { .. } => Reason::DiskUnavailable,
            Self::Unavailable { .. } => Reason::Overloaded,
        }
    }

    #[must_use]
    pub const fn kind(&self) -> ErrorKind {
        self.reason().kind()
    }
}

#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum GetError {
    #[error("disk {disk} is not on this node")]
    UnknownDisk { disk: DiskId },
    /// The disk does not hold the shard.
    #[error("{address} is not on disk {disk}")]
    NotFound { disk: DiskId, address: ShardAddress },
    /// The shard was erased for good: neither missing nor corrupt, and not to be repaired.
    #[error("{address} was erased from disk {disk}")]
    Erased { disk: DiskId, address: ShardAddress },
    /// The stored shard is damaged, and must be repaired from the other shards.
    #[error("{address} on disk {disk} is corrupt: {what}")]
    Corrupt { disk: DiskId, address: ShardAddress, what: Corruption },
    /// The disk cannot be read now.
    #[error("disk {disk} could not be read: {why}")]
    DiskUnavailable { disk: DiskId, why: String },
    /// The store cannot be reached or is shutting down.
    #[error("could not reach the shard store: {why}")]
    Unavailable { why: String },
}

impl GetError {
    #[must_use]
    pub const fn reason(&self) -> Reason {
        match self {
            Self::UnknownDisk { .. } | Self::NotFound { .. } => Reason::NotFound,
            Self::Erased { .. } => Reason::WrongState,
            Self::Corrupt { .. } => Reason::Corrupt,
            Self::DiskUnavailable { .. } => Reason::DiskUnavailable,
            Self::Unavailable { .. } => Reason::Overloaded,
        }
    }

    #[must_use]
    pub const fn kind(&self) -> ErrorKind {
        self.reason().kind()
    }
}

#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum ListError {
    #[error("disk {disk} is not on this node")]
    UnknownDisk { disk: DiskId },
    #[error("disk {disk} could not be listed: {why}")]
    DiskUnavailable { disk: DiskId, why: String },
    /// The store cannot be reached or is shutting down.
    #[error("could not reach the shard store: {why}")]
    Unavailable { why: String },
}

impl ListError {
    #[must_use]
    pub const fn reason(&self) -> Reason {
        match self {
            Self::UnknownDisk { .. } => Reason::NotFound,
            Self::DiskUnavailable { .. } => Reason::DiskUnavailable,
            Self::Unavailable { .. } => Reason::Overloaded,
        }
    }

    #[must_use]
    pub const fn kind(&self) -> ErrorKind {
        self.reason().kind()
    }
}

#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum EraseError {
    #[error("disk {disk} is not on this node")]
    UnknownDisk { disk: DiskId },
    /// The permit is for another disk.
    #[error("the permit is for disk {permitted}, not for {disk}")]
    OtherDisk {
        /// The requested disk.
        disk: DiskId,
        permitted: DiskId,
    },
    /// Not even the reserve has room for the tombstone.
    #[error("disk {disk} has no room for a tombstone")]
    DiskFull { disk: DiskId },
    /// The disk takes no writes: it has failed and needs an operator, or is rebuilding its index.
    #[error("disk {disk} takes no writes: {why}")]
    DiskFailed {
        disk: DiskId,
        /// The first failure, or the rebuild.
        why: String,
    },
    /// The store cannot be reached or is shutting down.
    #[error("could not reach the shard store: {why}")]
    Unavailable { why: String },
}

impl EraseError {
    #[must_use]
    pub const fn reason(&self) -> Reason {
        match self {
            Self::UnknownDisk { .. } => Reason::NotFound,
            Self::OtherDisk { .. } => Reason::InvalidArgument,
            Self::DiskFull { .. } | Self::DiskFailed { .. } => Reason::DiskUnavailable,
            Self::Unavailable { .. } => Reason::Overloaded,
        }
    }

    #[must_use]
    pub const fn kind(&self) -> ErrorKind {
        self.reason().kind()
    }
}

/// A shard's index entry; the shard itself was not read.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ListedShard {
    pub address: ShardAddress,
    pub payload_bytes: u32,
    pub payload_crc32c: u32,
}

/// Whether a disk takes shards.
///
/// ```text
///  Rebuilding → InService        the index is built
///  InService ⇄ Full              space comes and goes
///  any → Failed                  for good, until the disk is opened again
/// ```
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum DiskState {
    /// The disk takes shards.
    InService,
    /// Puts are refused for lack of space; reads and erases work.
    Full,
    /// The index is being rebuilt from the segments; puts and reads are refused until then.
    Rebuilding,
    /// The disk did not open, or a write or sync failed. Puts are refused; reads are served where possible.
    Failed {
        /// The first failure.
        why: String,
    },
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct DiskStat {
    pub disk: DiskId,
    pub path: PathBuf,
    pub state: DiskState,
    /// Bytes in segments; holes are not counted.
    pub used_bytes: u64,
    /// Bytes that can still be put, not counting the reserve.
    pub free_bytes: u64,
    /// Size of the disk, or of the share of it that the configuration allows.
    pub total_bytes: u64,
    /// Shards in the index.
    pub shards: u64,
    /// Segments that should be there and are not.
    pub missing_segments: u64,
    /// How long the oldest unfinished read or write has taken.
    pub waiting: Duration,
}
