//! What every target offers, and the limits that all of them keep.

use std::time::Duration;

use async_trait::async_trait;
use bytes::{Bytes, BytesMut};
use serde::{Deserialize, Serialize};
use strongroom_types::{Refusal, UnixMillis, time::DAY_MS};

/// A call may stand still for this long. Of the calls to a folder, only reads and writes show progress.
pub(super) const SILENCE_MAX: Duration = Duration::from_secs(300);
/// Objects in one listing.
pub(crate) const LISTED_MAX: usize = 1_000_000;
/// Nobody can shorten a lock, so a mistaken extension must not cost a century of storage.
pub(crate) const AHEAD_MS_MAX: i64 = 10 * 365 * DAY_MS;

/// One version of an object.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct Object {
    pub name: String,
    /// Empty in a folder.
    pub version: String,
}

/// Read-only access to an archive, for restores and drills.
///
/// Each method retries briefly if that can help, and then fails with the cause and the remedy.
#[async_trait]
pub trait ArchiveReader: Send + Sync {
    /// Every version whose name begins with `prefix`, with its size, in the order of names. Nothing below the prefix
    /// may be a folder.
    async fn list(&self, prefix: &str) -> Result<Vec<(Object, u64)>, Refusal>;

    /// None if the object is missing or too short. A bad sector is `CORRUPT`.
    async fn read(&self, object: &Object, offset_bytes: u64, size_bytes: usize) -> Result<Option<BytesMut>, Refusal>;
}

#[async_trait]
pub trait Target: ArchiveReader {
    /// Checks that the target is reachable and can hold an archive. This writes nothing.
    async fn check(&self) -> Result<(), Refusal>;

    /// Tries every operation that an archive needs, on small objects below `probes/` with `random` in their names.
    async fn probe(&self, random: &str) -> Result<(), Refusal>;

    /// Whether any object's name begins with `prefix`.
    async fn has_any(&self, prefix: &str) -> Result<bool, Refusal>;

    async fn create(&self, name: &str, locked_until: UnixMillis) -> Result<Box<dyn Upload>, Refusal>;

    async fn put(&self, name: &str, bytes: Bytes, locked_until: UnixMillis) -> Result<Object, Refusal> {
        let mut upload = self.create(name, locked_until).await?;
        upload.write(bytes).await?;
        upload.finish().await
    }

    /// None if the object is missing.
    async fn locked_until(&self, object: &Object) -> Result<Option<UnixMillis>, Refusal>;

    /// Locks an object at least until then. False if it is missing, or if a fixed retention ends sooner.
    async fn lock(&self, object: &Object, until: UnixMillis) -> Result<bool, Refusal>;

    /// Ends a lock sooner. A bucket cannot, and needs no such remedy: it takes no lock from a node with a wrong clock.
    async fn shorten(&self, _object: &Object, _until: UnixMillis) -> Result<(), Refusal> {
        Ok(())
    }

    /// Deletes an object whose lock has ended. False if it is still there.
    async fn delete(&self, object: &Object) -> Result<bool, Refusal>;
}

/// An object that is being written. Dropping it aborts the write.
#[async_trait]
pub trait Upload: Send {
    async fn write(&mut self, bytes: Bytes) -> Result<(), Refusal>;

    /// Returns once the target has confirmed size and lock.
    async fn finish(self: Box<Self>) -> Result<Object, Refusal>;
}
