//! Encrypts ("seals") one chunk in place with AES-256-GCM, and names the result by its digest.
//!
//! ```text
//! nonce            upload epoch u32 BE ‖ chunk index u64 BE                          12 bytes
//! associated data  item id ‖ chunk index u64 BE ‖ plain length u64 BE                32 bytes
//! name             BLAKE3(ciphertext ‖ tag)
//! ```
//!
//! GCM loses both secrecy and authenticity if a nonce is used twice with a key. So each item has its own random key,
//! each opened or resumed upload stream has its own epoch, and a stream seals each index once.
//!
//! The associated data ties a chunk to its item, position and length, so a misplaced chunk fails to decrypt.
//!
//! The name is a digest of the ciphertext, so that repair can verify a chunk without the key. The name also covers the
//! tag, which is stored in the shard headers, so a wrong tag is detected like wrong bytes.

use bytes::{Bytes, BytesMut};
use strongroom_types::{ChunkDigest, ChunkIndex, ErasureScheme, ItemId, UploadEpoch, limits::CHUNK_BYTES};

use crate::{
    cipher::{self, Cipher, NotAuthentic},
    erasure, secret,
};

pub const TAG_BYTES: usize = 16;

secret::secret_key! {
    /// The random key of one item's chunks. Once all copies of the key are destroyed, the chunks cannot be read.
    ItemKey
}

/// Where a sealed chunk belongs. The same position is never sealed twice under one key.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ChunkPosition {
    pub item: ItemId,
    /// The upload stream that sealed it.
    pub upload_epoch: UploadEpoch,
    pub index: ChunkIndex,
}

/// The tag that authenticates a sealed chunk. Not secret; kept in each shard's header.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, minicbor::Encode, minicbor::Decode)]
#[cbor(transparent)]
pub struct GcmTag(#[cbor(n(0), with = "minicbor::bytes")] [u8; TAG_BYTES]);

impl GcmTag {
    /// Wraps bytes that are already of the right length.
    #[must_use]
    pub const fn new(bytes: [u8; TAG_BYTES]) -> Self {
        Self(bytes)
    }

    #[must_use]
    pub const fn as_bytes(&self) -> &[u8; TAG_BYTES] {
        &self.0
    }
}

impl std::fmt::Debug for GcmTag {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "GcmTag({})", hex::encode(self.0))
    }
}

/// The bytes given for a tag have the wrong length.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
#[error("a tag takes {TAG_BYTES} bytes, found {found}")]
pub struct WrongTagLength {
    pub found: usize,
}

impl TryFrom<&[u8]> for GcmTag {
    type Error = WrongTagLength;

    fn try_from(bytes: &[u8]) -> Result<Self, WrongTagLength> {
        bytes.try_into().map(Self).map_err(|_| WrongTagLength { found: bytes.len() })
    }
}

/// A chunk as it is stored: ciphertext, tag and name.
#[derive(Clone, Debug)]
pub struct SealedChunk {
    /// BLAKE3 of ciphertext and tag.
    pub name: ChunkDigest,
    /// Kept beside the ciphertext, in each shard's header.
    pub tag: GcmTag,
    /// The ciphertext, as long as the plain chunk.
    pub bytes: Bytes,
    // The buffer of `bytes`, plus the zeros for erasure coding if they fitted. Data shards are slices of this buffer.
    padded: Bytes,
}

impl SealedChunk {
    /// Names bytes that were sealed before. Compare the name with the manifest's.
    #[must_use]
    pub fn from_sealed_bytes(ciphertext: BytesMut, tag: GcmTag) -> Self {
        Self::with_known_name(chunk_digest(&ciphertext, &tag), ciphertext, tag)
    }

    /// Like [`Self::from_sealed_bytes`], but skips the hashing. The caller must have verified the bytes against `name`.
    #[must_use]
    pub fn with_known_name(name: ChunkDigest, ciphertext: BytesMut, tag: GcmTag) -> Self {
        let sealed_bytes = ciphertext.len();
        let padded = erasure::pad_in_place(ciphertext);
        Self { name, tag, bytes: padded.slice(..sealed_bytes), padded }
    }

    /// Cuts the ciphertext into k + m shards, as [`erasure::encode`] does, but without copying any data shard if the
    /// buffer had room for padding (those of the chunker have).
    #[must_use]
    pub fn shards(&self, scheme: ErasureScheme) -> Vec<Bytes> {
        erasure::encode_padded(scheme, &self.padded, self.bytes.len())
    }
}

/// Bytes that are not the sealed chunk of this position.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
pub enum OpenError {
    /// Another length than the manifest says.
    #[error("could not open chunk {index} of item {item}: {found} sealed bytes instead of {expected}", item = at.item, index = at.index)]
    WrongLength {
        /// The position asked for.
        at: ChunkPosition,
        /// Plain length of the chunk, which is its sealed length.
        expected: usize,
        found: usize,
    },
    /// Other bytes, another key or another position.
    #[error("could not open chunk {index} of item {item}: it is not authentic", item = at.item, index = at.index)]
    NotAuthentic {
        /// The position asked for.
        at: ChunkPosition,
    },
}

/// Encrypts a chunk of 1 to [`CHUNK_BYTES`] bytes in place, and computes its name.
#[must_use]
pub fn encrypt_chunk(key: &ItemKey, at: ChunkPosition, mut plain: BytesMut) -> SealedChunk {
    assert!(!plain.is_empty(), "no chunk is empty");
    assert!(plain.len() <= CHUNK_BYTES, "a chunk is at most {CHUNK_BYTES} bytes");
    let sealed_bytes = plain.len();
    let tag = GcmTag(Cipher::new(&key.0).encrypt_in_place(nonce(at), &associated_data(at, sealed_bytes), &mut plain));
    SealedChunk::from_sealed_bytes(plain, tag)
}

/// Decrypts a chunk in place. Fails unless the chunk was sealed with this key, position and length.
pub fn decrypt_chunk(
    key: &ItemKey,
    at: ChunkPosition,
    plain_len: usize,
    mut sealed: BytesMut,
    tag: &GcmTag,
) -> Result<Bytes, OpenError> {
    if sealed.len() != plain_len {
        return Err(OpenError::WrongLength { at, expected: plain_len, found: sealed.len() });
    }
    Cipher::new(&key.0)
        .decrypt_in_place(nonce(at), &associated_data(at, plain_len), tag.0, &mut sealed)
        .map_err(|NotAuthentic| OpenError::NotAuthentic { at })?;
    Ok(sealed.freeze())
}

/// As [`decrypt_chunk`], for a chunk that lies in several buffers, such as its data shards.
pub fn decrypt_chunk_pieces(
    key: &ItemKey,
    at: ChunkPosition,
    plain_len: usize,
    sealed: &[Bytes],
    tag: &GcmTag,
) -> Result<Bytes, OpenError> {
    let found = sealed.iter().map(Bytes::len).sum();
    if found != plain_len {
        return Err(OpenError::WrongLength { at, expected: plain_len, found });
    }
    let plain = cipher::decrypt_pieces(&key.0, nonce(at), &associated_data(at, plain_len), tag.0, sealed);
    plain.map(Bytes::from).map_err(|NotAuthentic| OpenError::NotAuthentic { at })
}

/// The name of a sealed chunk: BLAKE3 of its ciphertext, then its tag.
#[must_use]
pub fn chunk_digest(ciphertext: &[u8], tag: &GcmTag) -> ChunkDigest {
    Namer::new(ciphertext).digest_with_tag(tag)
}

/// The hash state after a ciphertext, so that several tags can be tried without hashing the ciphertext again.
pub(crate) struct Namer(blake3::Hasher);

impl Namer {
    pub(crate) fn new(ciphertext: &[u8]) -> Self {
        Self::from_pieces([ciphertext])
    }

    pub(crate) fn from_pieces<'a>(pieces: impl IntoIterator<Item = &'a [u8]>) -> Self {
        let mut hasher = blake3::Hasher::new();
        for piece in pieces {
            hasher.update(piece);
        }
        Self(hasher)
    }

    pub(crate) fn digest_with_tag(&self, tag: &GcmTag) -> ChunkDigest {
        ChunkDigest::new(*self.0.clone().update(&tag.0).finalize().as_bytes())
    }
}

fn nonce(at: ChunkPosition) -> [u8; 12] {
    let mut bytes = [0; 12];
    bytes[..4].copy_from_slice(&at.upload_epoch.0.to_be_bytes());
    bytes[4..].copy_from_slice(&at.index.0.to_be_bytes());
    bytes
}

fn associated_data(at: ChunkPosition, plain_len: usize) -> [u8; 32] {
    let mut bytes = [0; 32];
    bytes[..16].copy_from_slice(at.item.as_bytes());
    bytes[16..24].copy_from_slice(&at.index.0.to_be_bytes());
    bytes[24..].copy_from_slice(&(plain_len as u64).to_be_bytes());
    bytes
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;
    use crate::testing::pseudorandom_bytes;

    const AT: ChunkPosition = ChunkPosition {
        item: ItemId::new([
            0xa0, 0xa1, 0xa2, 0xa3, 0xa4, 0xa5, 0xa6, 0xa7, 0xa8, 0xa9, 0xaa, 0xab, 0xac, 0xad, 0xae, 0xaf,
        ]),
        upload_epoch: UploadEpoch(7),
        index: ChunkIndex(258),
    };

    fn key() -> ItemKey {
        ItemKey::generate(std::array::from_fn(|at| u8::try_from(at).expect("below 32")))
    }

    fn seal_slice(plain: &[u8]) -> SealedChunk {
        encrypt_chunk(&key(), AT, BytesMut::from(plain))
    }

    #[test]
    fn a_sealed_chunk_has_the_bytes_that_another_implementation_gives() {
        // Computed with Python's `cryptography` from the layout above.
        let sealed = seal_slice(b"chunk 258 of an original");
        assert_eq!(hex::encode(&sealed.bytes), "5e45881db7b89870d06f4fae58f9b2dabea1f9b43264c510");
        assert_eq!(format!("{:?}", sealed.tag), "GcmTag(74d6aac014b3d132ec82dd1bdec9e0d7)");
        let all = [&sealed.bytes[..], sealed.tag.as_bytes()].concat();
        assert_eq!(sealed.name.as_bytes(), blake3::hash(&all).as_bytes());
        assert_eq!(sealed.name, chunk_digest(&sealed.bytes, &sealed.tag));
    }

    #[test]
    fn a_chunk_opens_only_where_it_belongs() {
        let plain = pseudorandom_bytes(1000);
        let sealed = seal_slice(&plain);
        let open_at =
            |key: &ItemKey, at, len| decrypt_chunk(key, at, len, BytesMut::from(&sealed.bytes[..]), &sealed.tag);
        assert_eq!(open_at(&key(), AT, 1000), Ok(plain));
        for elsewhere in [
            ChunkPosition { item: ItemId::new([1; 16]), ..AT },
            ChunkPosition { upload_epoch: UploadEpoch(8), ..AT },
            ChunkPosition { index: ChunkIndex(259), ..AT },
        ] {
            assert_eq!(open_at(&key(), elsewhere, 1000), Err(OpenError::NotAuthentic { at: elsewhere }));
        }
        assert_eq!(open_at(&ItemKey::from_bytes([9; 32]), AT, 1000), Err(OpenError::NotAuthentic { at: AT }));
        let short = open_at(&key(), AT, 999).expect_err("another length");
        assert_eq!(short, OpenError::WrongLength { at: AT, expected: 999, found: 1000 });
        assert_eq!(
            short.to_string(),
            "could not open chunk 258 of item a0a1a2a3a4a5a6a7a8a9aaabacadaeaf: 1000 sealed bytes instead of 999"
        );
    }

    #[test]
    fn one_changed_bit_in_bytes_or_tag_is_not_authentic_and_changes_the_name() {
        let sealed = seal_slice(&pseudorandom_bytes(100));
        for at in [0, 50, 99] {
            let mut bytes = BytesMut::from(&sealed.bytes[..]);
            bytes[at] ^= 0x80;
            assert_ne!(chunk_digest(&bytes, &sealed.tag), sealed.name);
            assert_eq!(decrypt_chunk(&key(), AT, 100, bytes, &sealed.tag), Err(OpenError::NotAuthentic { at: AT }));
        }
        let mut tag = *sealed.tag.as_bytes();
        tag[15] ^= 1;
        let tag = GcmTag::new(tag);
        assert_ne!(chunk_digest(&sealed.bytes, &tag), sealed.name);
        let bytes = BytesMut::from(&sealed.bytes[..]);
        assert_eq!(decrypt_chunk(&key(), AT, 100, bytes, &tag), Err(OpenError::NotAuthentic { at: AT }));
    }

    #[test]
    fn sealing_and_opening_stay_in_the_same_buffer() {
        let mut plain = erasure::chunk_buffer();
        plain.extend_from_slice(&pseudorandom_bytes(CHUNK_BYTES));
        let place = plain.as_ptr();
        let SealedChunk { tag, bytes, padded, .. } = encrypt_chunk(&key(), AT, plain);
        assert_eq!((bytes.as_ptr(), bytes.len()), (place, CHUNK_BYTES));
        drop(padded);
        let sealed = bytes.try_into_mut().expect("nobody else holds it");
        let opened = decrypt_chunk(&key(), AT, CHUNK_BYTES, sealed, &tag).expect("authentic");
        assert_eq!(opened.as_ptr(), place);
        assert!(opened == pseudorandom_bytes(CHUNK_BYTES));
    }

    #[test]
    fn a_key_does_not_print() {
        assert_eq!(format!("{:?}", key()), "ItemKey(redacted)");
    }

    #[test]
    fn a_tag_is_stored_as_sixteen_bytes() {
        let tag = GcmTag::new([0xab; TAG_BYTES]);
        let stored = minicbor::to_vec(tag).expect("encodes");
        assert_eq!(hex::encode(&stored), "50abababababababababababababababab");
        assert_eq!(minicbor::decode::<GcmTag>(&stored).expect("decodes"), tag);
        assert_eq!(GcmTag::try_from([0xab; 16].as_slice()), Ok(tag));
        assert_eq!(GcmTag::try_from([0xab; 17].as_slice()), Err(WrongTagLength { found: 17 }));
        assert!(minicbor::decode::<GcmTag>(&hex::decode("4fababababababababababababababab").expect("hex")).is_err());
    }

    proptest! {
        #![proptest_config(ProptestConfig::with_cases(32))]
        #[test]
        fn what_is_sealed_opens_again(len in 1..70_000_usize, epoch: u32, index in 0..1_u64 << 40, secret: [u8; 32]) {
            let key = ItemKey::generate(secret);
            let at = ChunkPosition { upload_epoch: UploadEpoch(epoch), index: ChunkIndex(index), ..AT };
            let plain = pseudorandom_bytes(len);
            let sealed = encrypt_chunk(&key, at, BytesMut::from(&plain[..]));
            prop_assert_ne!(&sealed.bytes, &plain);
            let opened = decrypt_chunk(&key, at, len, BytesMut::from(&sealed.bytes[..]), &sealed.tag);
            prop_assert_eq!(opened, Ok(plain));
        }
    }
}
