//! The storage behind an archive: objects that are written once, locked until a given time, and read in ranges.
//!
//! No name is reused, so nothing is overwritten. A bucket enforces the locks. In a folder they bind only this program.

mod bucket;
mod folder;
pub(crate) mod lazy;
pub(crate) mod silence;

use std::{sync::Arc, time::Duration};

use async_trait::async_trait;
use bytes::{Bytes, BytesMut};
use serde::{Deserialize, Serialize};
use strongroom_types::{ArchiveSettings, Cite, Clock, Message, Reason, Refusal, UnixMillis, msg};

pub(crate) use bucket::BUFFERED_BYTES_MAX;

/// A call may stand still for this long. Of the calls to a folder, only reads and writes show progress.
const SILENCE_MAX: Duration = Duration::from_secs(300);
/// Objects in one listing.
pub(crate) const LISTED_MAX: usize = 1_000_000;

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

/// Opens the target of these settings, without sending it a request.
pub async fn open(settings: &ArchiveSettings, clock: Arc<dyn Clock>) -> Result<Arc<dyn Target>, Refusal> {
    Ok(match settings.is_bucket() {
        true => Arc::new(bucket::Bucket::open(settings, clock).await?),
        false => Arc::new(folder::Folder::new(settings.place.clone().into(), clock)),
    })
}

pub(crate) fn wrong_state_refusal(cause: Message, remedy: Message) -> Refusal {
    Refusal::new(Reason::WrongState, Cite::NONE, cause, remedy)
}

/// Whether retrying a read is useless: the object is in cold storage, or on a bad sector.
#[must_use]
pub fn is_permanent_error(refusal: &Refusal) -> bool {
    refusal.reason == Reason::Corrupt || *refusal == cold_storage_refusal()
}

fn cold_storage_refusal() -> Refusal {
    wrong_state_refusal(msg!("archive-object-cold"), msg!("hint-archive-thaw"))
}

/// Prefixes a failure with the step of the probe that met it.
fn probe_step_error_mapper(step: Message) -> impl FnOnce(Refusal) -> Refusal {
    move |refusal| Refusal { message: msg!("archive-probe-failed", step).with_cause(refusal.message), ..refusal }
}

/// The refusal of a listing that is too long.
#[must_use]
pub fn listing_too_long_refusal() -> Refusal {
    wrong_state_refusal(msg!("archive-listing-too-long", max = LISTED_MAX), msg!("hint-archive-own-place"))
}
