//! The request that carries a whole small original, whether it goes alone or in a batch.

use std::io;

use strongroom_proto::ingest::{IngestOriginalRequest, OriginalDescription};

use super::reading::Reader;

/// Reads the whole original into its request. Blocks.
pub(super) fn read_into_request(
    reader: &Reader,
    idempotency_key: String,
    description: OriginalDescription,
) -> io::Result<IngestOriginalRequest> {
    let data = reader.read_all()?;
    let digests = reader.final_digests()?;
    let blake3 = digests.blake3.into();
    let sha256 = digests.sha256_bytes();
    Ok(IngestOriginalRequest { idempotency_key, original: Some(description), data, blake3, sha256 })
}
