//! Decrypts a chunk, and verifies it against the item's manifest.

use bytes::Bytes;
use strongroom_codec::{
    seal::{self, ChunkPosition, GcmTag, ItemKey},
    tree,
};
use strongroom_types::SubtreeValue;

/// The parameters to decrypt a chunk and verify its plaintext.
#[derive(Clone)]
pub(crate) struct Opening {
    pub(crate) key: ItemKey,
    pub(crate) at: ChunkPosition,
    pub(crate) plain_bytes: usize,
    /// The original has no other chunk.
    pub(crate) only: bool,
    pub(crate) value: SubtreeValue,
}

impl Opening {
    pub(crate) fn decrypt_and_verify(&self, sealed: &[Bytes], tag: &GcmTag) -> Result<Bytes, String> {
        let plain = seal::decrypt_chunk_pieces(&self.key, self.at, self.plain_bytes, sealed, tag)
            .map_err(|error| error.to_string())?;
        tree::verify_chunk_hash(self.at.index, self.only, &plain, &self.value).map_err(|error| error.to_string())?;
        Ok(plain)
    }
}
