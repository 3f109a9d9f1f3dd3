//! Recordings that come again: how the cluster knows that an original is an item already.

mod members;

use strongroom_types::{
    ItemId, RecordingDigest,
    rows::{Table, encode},
};

use crate::item::{Description, ReceivedOriginal};

pub(crate) use members::SAME_PARTS_MAX;
pub use members::{Member, MemberRelation, Recording};

const RECORDING_DOMAIN: &[u8] = b"strongroom recording 1\n";
const CONTENT_DOMAIN: &[u8] = b"strongroom content 1\n";

/// Sealed items by what makes their recordings known again: [`content_and_description_digest`] and
/// [`content_and_device_digest`]. Items from before rules version 3 have only the first.
pub const RECORDINGS: Table<RecordingDigest, ItemId> = Table::new(59, "recordings");

/// The digest of a device's bytes, whatever was said of them. Empty files, papers and derived items have none.
#[must_use]
pub fn content_and_device_digest(description: &Description, original: &ReceivedOriginal) -> Option<RecordingDigest> {
    let known_by = encode(&(original, &description.device, &description.unit));
    let digest = blake3::Hasher::new().update(CONTENT_DOMAIN).update(&known_by).finalize();
    (original.size_bytes > 0 && !description.device.is_desk()).then(|| RecordingDigest::new(*digest.as_bytes()))
}

/// The digest of the bytes and of all that the sender said of them: device, unit, file name, times, activity, labels and
/// the device's signature.
#[must_use]
pub fn content_and_description_digest(description: &Description, original: &ReceivedOriginal) -> RecordingDigest {
    let Description { device, unit, file_name, file_name_bytes, recorded_start, recorded_end, .. } = description;
    let Description { activity, labels, device_proof, .. } = description;
    let bytes = (original.size_bytes, original.blake3, original.sha256);
    let known_by = encode(&(
        bytes,
        device,
        unit,
        file_name,
        file_name_bytes,
        recorded_start,
        recorded_end,
        activity,
        labels,
        device_proof,
    ));
    let mut hasher = blake3::Hasher::new();
    hasher.update(RECORDING_DOMAIN).update(&known_by);
    if let Some(derived) = &description.derived {
        hasher.update(&encode(derived));
    }
    RecordingDigest::new(*hasher.finalize().as_bytes())
}
