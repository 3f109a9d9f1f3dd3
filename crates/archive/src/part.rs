//! A part of the metadata: a table, an index or a list, stored twice and read only against the digest in its head.

use bytes::BytesMut;
use serde::{Deserialize, Serialize};
use strongroom_types::{Refusal, msg};

use crate::targets::{ArchiveReader, Object, wrong_state_refusal};

/// The suffix of a second copy's id.
pub(crate) const SPARE: &str = "+spare";
const RANGE_BYTES: usize = 8 << 20;

/// An object below `meta/`.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct MetadataPart {
    /// Parts with the same id have the same content.
    pub id: String,
    /// The archive's count of metadata rewrites when this part was written.
    pub rewrites: u64,
    #[serde(flatten)]
    pub object: Object,
    pub size_bytes: u64,
    /// The digest of the stored bytes.
    pub blake3: String,
    pub locked_until_unix_ms: i64,
}

/// A part and its spare.
pub(crate) type Pair = [MetadataPart; 2];

pub(crate) fn damaged_refusal(name: &str) -> Refusal {
    wrong_state_refusal(msg!("archive-object-damaged", object = name), msg!("hint-archive-older-head"))
}

/// Reads a part range by range, and returns whether it matches the digest in its head.
pub(crate) async fn read_verified_part(
    target: &dyn ArchiveReader,
    part: &MetadataPart,
    mut each: impl FnMut(BytesMut) -> Result<(), Refusal>,
) -> Result<bool, Refusal> {
    let mut hasher = blake3::Hasher::new();
    while hasher.count() < part.size_bytes {
        let size_bytes =
            usize::try_from(part.size_bytes - hasher.count()).map_or(RANGE_BYTES, |left| left.min(RANGE_BYTES));
        let Some(bytes) = target.read(&part.object, hasher.count(), size_bytes).await? else { return Ok(false) };
        hasher.update(&bytes);
        each(bytes)?;
    }
    Ok(hasher.finalize().to_hex().as_str() == part.blake3)
}
