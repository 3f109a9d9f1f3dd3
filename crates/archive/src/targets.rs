//! The storage behind an archive: objects that are written once, locked until a given time, and read in ranges.
//!
//! No name is reused, so nothing is overwritten. A bucket enforces the locks. In a folder they bind only this program.

mod bucket;
mod folder;
mod interface;
pub(crate) mod lazy;
mod refusals;
pub(crate) mod silence;

use std::sync::Arc;

use strongroom_types::{ArchiveSettings, Clock, Refusal};

pub(crate) use bucket::BUFFERED_BYTES_MAX;
pub(crate) use interface::{AHEAD_MS_MAX, LISTED_MAX};
pub use interface::{ArchiveReader, Object, Target, Upload};
pub(crate) use refusals::wrong_state_refusal;
pub use refusals::{is_permanent_error, listing_too_long_refusal};

/// Opens the target of these settings, without sending it a request.
pub async fn open(settings: &ArchiveSettings, clock: Arc<dyn Clock>) -> Result<Arc<dyn Target>, Refusal> {
    Ok(match settings.is_bucket() {
        true => Arc::new(bucket::Bucket::open(settings, clock).await?),
        false => Arc::new(folder::Folder::new(settings.place.clone().into(), clock)),
    })
}
