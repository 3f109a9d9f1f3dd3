//! Erasure coding: a sealed chunk to k + m equal shards, and back from any k of them.
//!
//! The data shards are the sealed chunk itself, cut; behind its end come zeros, at most [`PADDING_BYTES_MAX`] in
//! all. Encoding copies no full data shard, and none at all where the buffer has room for the zeros
//! ([`chunk_buffer`] makes such buffers). Decoding writes the chunk at most once.
//!
//! [`decode_unverified_from_k_shards`] is the quick way back, for a caller that opens the chunk with its key at once: that fails unless every
//! byte is right. [`decode_verified`] believes no shard: what it returns has the name that was asked for, and shards that
//! are not those of that chunk are named as liars. [`reconstruct`] and [`reconstruct_shard`] only calculate; their callers
//! compare names themselves.

use bytes::{Bytes, BytesMut};
use strongroom_types::{
    ErasureScheme, ShardIndex, buffer,
    limits::{CHUNK_BYTES, DATA_SHARDS_MAX},
};

mod code;
mod verified;

pub use verified::{
    COMBINATIONS_MAX, DecodeError, VerifiedChunk, decode_unverified_from_k_shards, decode_verified,
    decode_verified_with_limit, rebuild_shard_and_verify,
};

use code::Code;

/// Most zeros behind a sealed chunk that make it divisible by a scheme.
pub const PADDING_BYTES_MAX: usize = DATA_SHARDS_MAX as usize - 1;

/// Why shards do not give what was asked for.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
pub enum ReconstructError {
    /// One place for each shard of the scheme, or it is unclear which is which.
    #[error("could not reconstruct: {found} places for the {expected} shards of {scheme}")]
    WrongCount { scheme: ErasureScheme, expected: usize, found: usize },
    #[error("could not reconstruct: {scheme} needs {} shards, found {found}", scheme.data_shards())]
    TooFew { scheme: ErasureScheme, found: usize },
    /// A shard of another length than the others, or than the chunk's.
    #[error("could not reconstruct: shard {index} has {found} bytes instead of {expected}")]
    WrongLength { index: ShardIndex, expected: usize, found: usize },
    /// A shard that the scheme does not have.
    #[error("could not reconstruct: {scheme} has no shard {index}")]
    NoSuchShard { scheme: ErasureScheme, index: ShardIndex },
}

/// An empty buffer for one chunk, with room for the zeros behind it. Its full shards are written to a disk from where they
/// stand.
#[must_use]
pub fn chunk_buffer() -> BytesMut {
    buffer::aligned_with_capacity(CHUNK_BYTES + PADDING_BYTES_MAX)
}

/// Cuts a sealed chunk (not empty) into k data shards and calculates m parity shards, in this order.
///
/// Data shards share the chunk's memory, except the few that reach past its end. A
/// [`SealedChunk`](crate::seal::SealedChunk) cuts itself without this exception.
#[must_use]
pub fn encode(scheme: ErasureScheme, sealed: &Bytes) -> Vec<Bytes> {
    encode_padded(scheme, sealed, sealed.len())
}

/// The same for a chunk of `sealed_bytes` that may have zeros behind it.
pub(crate) fn encode_padded(scheme: ErasureScheme, padded: &Bytes, sealed_bytes: usize) -> Vec<Bytes> {
    assert!(sealed_bytes > 0, "no chunk is empty");
    assert!(padded[sealed_bytes..].iter().all(|byte| *byte == 0), "padding is zeros");
    let shard_bytes = scheme.shard_bytes(sealed_bytes);
    let mut shards: Vec<Bytes> =
        (0..scheme.data_shards()).map(|index| cut_shard(padded, index * shard_bytes, shard_bytes)).collect();
    let mut parity = buffer::aligned_with_capacity(scheme.parity_shards() * shard_bytes);
    parity.resize(scheme.parity_shards() * shard_bytes, 0);
    let inputs: Vec<&[u8]> = shards.iter().map(AsRef::as_ref).collect();
    let mut outputs: Vec<&mut [u8]> = parity.chunks_exact_mut(shard_bytes).collect();
    code::multiply_into_shards(Code::for_scheme(scheme).parity_rows(), &inputs, &mut outputs);
    let mut parity = parity.freeze();
    shards.extend((0..scheme.parity_shards()).map(|_| parity.split_to(shard_bytes)));
    shards
}

/// One shard of a sealed chunk (not empty) as [`encode`] would give it, for the cost of that one.
///
/// # Panics
/// Where the scheme has no such shard.
#[must_use]
pub fn encode_shard(scheme: ErasureScheme, sealed: &Bytes, index: ShardIndex) -> Bytes {
    assert!(!sealed.is_empty(), "no chunk is empty");
    let index = usize::from(index.0);
    let shard_bytes = scheme.shard_bytes(sealed.len());
    assert!(index < scheme.total_shards(), "{scheme} has no shard {index}");
    let Some(parity) = index.checked_sub(scheme.data_shards()) else {
        return cut_shard(sealed, index * shard_bytes, shard_bytes);
    };
    let data: Vec<Bytes> =
        (0..scheme.data_shards()).map(|index| cut_shard(sealed, index * shard_bytes, shard_bytes)).collect();
    let inputs: Vec<&[u8]> = data.iter().map(AsRef::as_ref).collect();
    let mut shard = buffer::aligned_with_capacity(shard_bytes);
    shard.resize(shard_bytes, 0);
    code::multiply_into_shards(&Code::for_scheme(scheme).parity_rows()[parity..=parity], &inputs, &mut [&mut shard]);
    shard.freeze()
}

fn cut_shard(padded: &Bytes, start: usize, len: usize) -> Bytes {
    if start + len <= padded.len() {
        return padded.slice(start..start + len);
    }
    let mut shard = BytesMut::with_capacity(len);
    shard.extend_from_slice(&padded[start.min(padded.len())..]);
    shard.resize(len, 0);
    shard.freeze()
}

/// Adds zeros behind a chunk where the buffer has room for them; never moves it.
pub(crate) fn pad_in_place(mut chunk: BytesMut) -> Bytes {
    if chunk.capacity() - chunk.len() >= PADDING_BYTES_MAX {
        chunk.resize(chunk.len() + PADDING_BYTES_MAX, 0);
    }
    chunk.freeze()
}

/// The sealed chunk of `sealed_bytes` (> 0) from any k of its shards; `shards[i]` is shard i, if it is there.
///
/// The result is not verified: that is for [`decode_verified`].
pub fn reconstruct(
    scheme: ErasureScheme,
    shards: &[Option<Bytes>],
    sealed_bytes: usize,
) -> Result<BytesMut, ReconstructError> {
    assert!(sealed_bytes > 0, "no chunk is empty");
    let chosen = first_k_shards(scheme, shards, Some(scheme.shard_bytes(sealed_bytes)))?;
    let mut sealed = BytesMut::new();
    decode_into(&mut sealed, scheme, &chosen);
    sealed.truncate(sealed_bytes);
    Ok(sealed)
}

/// One shard from any k others, without the whole chunk: what repair needs. A shard that is there is returned as it is.
pub fn reconstruct_shard(
    scheme: ErasureScheme,
    shards: &[Option<Bytes>],
    index: ShardIndex,
) -> Result<Bytes, ReconstructError> {
    let wanted = usize::from(index.0);
    if wanted >= scheme.total_shards() {
        return Err(ReconstructError::NoSuchShard { scheme, index });
    }
    let chosen = first_k_shards(scheme, shards, None)?;
    if let Some(shard) = &shards[wanted] {
        return Ok(shard.clone());
    }
    let (present, inputs): (Vec<usize>, Vec<&[u8]>) = chosen.into_iter().unzip();
    let mut shard = BytesMut::zeroed(inputs[0].len());
    code::multiply_into_shards(
        &Code::for_scheme(scheme).reconstruction_rows(&present, &[wanted]),
        &inputs,
        &mut [&mut shard],
    );
    Ok(shard.freeze())
}

/// The first k shards that are there, with their indexes: data before parity. All that are there are measured,
/// against each other if no length is asked for.
fn first_k_shards(
    scheme: ErasureScheme,
    shards: &[Option<Bytes>],
    shard_bytes: Option<usize>,
) -> Result<Vec<(usize, &[u8])>, ReconstructError> {
    if shards.len() != scheme.total_shards() {
        return Err(ReconstructError::WrongCount { scheme, expected: scheme.total_shards(), found: shards.len() });
    }
    let there = || (0_u8..).zip(shards).filter_map(|(index, shard)| shard.as_ref().map(|shard| (index, shard)));
    let found = there().count();
    if found < scheme.data_shards() {
        return Err(ReconstructError::TooFew { scheme, found });
    }
    let expected = shard_bytes.or_else(|| there().next().map(|(_, first)| first.len())).unwrap_or(0);
    if let Some((index, shard)) = there().find(|(_, shard)| shard.len() != expected) {
        return Err(ReconstructError::WrongLength { index: ShardIndex(index), expected, found: shard.len() });
    }
    Ok(there().take(scheme.data_shards()).map(|(index, shard)| (usize::from(index), shard.as_ref())).collect())
}

/// Writes the data shards, one behind the other, from k shards of equal length (not empty) in the order of their
/// indexes. Data shards that are there are copied, the others are calculated.
fn decode_into(buffer: &mut BytesMut, scheme: ErasureScheme, chosen: &[(usize, &[u8])]) {
    let shard_bytes = chosen[0].1.len();
    buffer.clear();
    buffer.reserve(scheme.data_shards() * shard_bytes);
    let mut missing = Vec::new();
    for index in 0..scheme.data_shards() {
        match chosen.iter().find(|(there, _)| *there == index) {
            Some((_, shard)) => buffer.extend_from_slice(shard),
            None => {
                missing.push(index);
                buffer.resize(buffer.len() + shard_bytes, 0);
            }
        }
    }
    if missing.is_empty() {
        return;
    }
    let (present, inputs): (Vec<usize>, Vec<&[u8]>) = chosen.iter().copied().unzip();
    let slots = buffer.chunks_exact_mut(shard_bytes).enumerate();
    let mut outputs: Vec<&mut [u8]> =
        slots.filter_map(|(index, slot)| missing.contains(&index).then_some(slot)).collect();
    code::multiply_into_shards(
        &Code::for_scheme(scheme).reconstruction_rows(&present, &missing),
        &inputs,
        &mut outputs,
    );
}

#[cfg(test)]
mod tests;
