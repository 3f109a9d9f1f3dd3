//! Computes a chunk's name from a short excerpt of each data shard, so that a read-back need not fetch the shards.
//!
//! A name is the root of a BLAKE3 tree over the ciphertext and the tag. An excerpt has, from left to right, the value of each
//! largest subtree that lies within its shard, and the shard's bytes of any leaf that it shares with a neighbour or the tag.
//! That is 32 bytes for a full chunk at 4+2, and under 3 KiB for any.

use std::ops::Range;

use blake3::{
    CHUNK_LEN as LEAF_BYTES, Hasher,
    hazmat::{self, ChainingValue, HasherExt, Mode},
};
use strongroom_types::{ChunkDigest, ErasureScheme, ShardIndex};

use crate::seal::{GcmTag, TAG_BYTES};

/// The excerpt of a shard of a chunk of `sealed_bytes`. A parity shard has an empty one.
#[must_use]
pub fn shard_excerpt(slot: ShardIndex, shard: &[u8], sealed_bytes: usize) -> Vec<u8> {
    let own = slot_range(usize::from(slot.0), shard.len(), sealed_bytes);
    let mut excerpt = Vec::new();
    let mut open = Vec::new();
    open.push(0..sealed_bytes.saturating_add(TAG_BYTES));
    while let Some(node) = open.pop() {
        let Some(part) = overlap(&node, &own) else { continue };
        let bytes = &shard[part.start - own.start..part.end - own.start];
        if part == node {
            excerpt.extend(chaining_value(node.start, bytes));
        } else if let Some([left, right]) = child_ranges(&node) {
            open.extend([right, left]);
        } else {
            excerpt.extend(bytes);
        }
    }
    excerpt
}

/// The name that the excerpts of all data shards give, in slot order. None if one is missing or has a wrong length.
#[must_use]
pub fn chunk_digest_from_excerpts(
    scheme: ErasureScheme,
    sealed_bytes: usize,
    excerpts: &[&[u8]],
    tag: &GcmTag,
) -> Option<ChunkDigest> {
    let spans = (0..).map(|slot| slot_range(slot, scheme.shard_bytes(sealed_bytes), sealed_bytes));
    let shards = spans.zip(excerpts.get(..scheme.data_shards())?.iter().copied()).collect();
    let mut reader = Reader { shards, tag, sealed_bytes };
    let root = 0..sealed_bytes + TAG_BYTES;
    let name = match child_ranges(&root) {
        Some([left, right]) => hazmat::merge_subtrees_root(
            &reader.compute_node_chaining_value(&left)?,
            &reader.compute_node_chaining_value(&right)?,
            Mode::Hash,
        ),
        None => blake3::hash(&reader.read_leaf_bytes(&root)?),
    };
    reader.shards.iter().all(|(_, rest)| rest.is_empty()).then(|| ChunkDigest::new(*name.as_bytes()))
}

struct Reader<'a> {
    /// Each shard's place in the ciphertext, and the unread rest of its excerpt.
    shards: Vec<(Range<usize>, &'a [u8])>,
    tag: &'a GcmTag,
    sealed_bytes: usize,
}

impl Reader<'_> {
    fn compute_node_chaining_value(&mut self, node: &Range<usize>) -> Option<ChainingValue> {
        if let Some((_, rest)) = self.shards.iter_mut().find(|(own, _)| overlap(node, own).as_ref() == Some(node)) {
            return rest.split_off(..blake3::OUT_LEN)?.try_into().ok();
        }
        Some(match child_ranges(node) {
            Some([left, right]) => hazmat::merge_subtrees_non_root(
                &self.compute_node_chaining_value(&left)?,
                &self.compute_node_chaining_value(&right)?,
                Mode::Hash,
            ),
            None => chaining_value(node.start, &self.read_leaf_bytes(node)?),
        })
    }

    fn read_leaf_bytes(&mut self, node: &Range<usize>) -> Option<Vec<u8>> {
        let mut bytes = Vec::new();
        for (own, rest) in &mut self.shards {
            bytes.extend(rest.split_off(..overlap(node, own).map_or(0, |part| part.len()))?);
        }
        let [start, end] = [node.start, node.end].map(|at| at.saturating_sub(self.sealed_bytes));
        bytes.extend(&self.tag.as_bytes()[start..end]);
        Some(bytes)
    }
}

/// The ciphertext that a slot holds, without padding.
fn slot_range(slot: usize, shard_bytes: usize, sealed_bytes: usize) -> Range<usize> {
    slot * shard_bytes..sealed_bytes.min((slot + 1) * shard_bytes)
}

fn overlap(one: &Range<usize>, other: &Range<usize>) -> Option<Range<usize>> {
    Some(one.start.max(other.start)..one.end.min(other.end)).filter(|part| !part.is_empty())
}

/// None for a leaf.
fn child_ranges(node: &Range<usize>) -> Option<[Range<usize>; 2]> {
    let middle = node.start + node.len().div_ceil(2).next_power_of_two();
    (node.len() > LEAF_BYTES).then_some([node.start..middle, middle..node.end])
}

fn chaining_value(start: usize, bytes: &[u8]) -> ChainingValue {
    Hasher::new().set_input_offset(start as u64).update(bytes).finalize_non_root()
}

#[cfg(test)]
mod tests {
    use bytes::Bytes;
    use strongroom_types::limits::CHUNK_BYTES;

    use super::*;
    use crate::{erasure, seal};

    const TAG: GcmTag = GcmTag::new(*b"0123456789abcdef");

    fn pseudorandom_ciphertext(length: usize) -> Vec<u8> {
        let mut bytes = vec![0; length];
        Hasher::new().finalize_xof().fill(&mut bytes);
        bytes
    }

    fn shard_excerpts(scheme: ErasureScheme, sealed: &[u8]) -> Vec<Vec<u8>> {
        let shards = erasure::encode(scheme, &Bytes::copy_from_slice(sealed));
        (0..).zip(shards).map(|(slot, shard)| shard_excerpt(ShardIndex(slot), &shard, sealed.len())).collect()
    }

    fn digest_from_excerpts(scheme: ErasureScheme, length: usize, excerpts: &[Vec<u8>]) -> Option<ChunkDigest> {
        chunk_digest_from_excerpts(scheme, length, &Vec::from_iter(excerpts.iter().map(Vec::as_slice)), &TAG)
    }

    #[test]
    fn short_excerpts_give_the_name_of_every_chunk_in_every_scheme() {
        for length in [1, 5, 1008, 1009, 1024, 1025, 2040, 16_385, 65_536, 1_000_003, CHUNK_BYTES - 7, CHUNK_BYTES] {
            let sealed = pseudorandom_ciphertext(length);
            for data in [1, 2, 3, 4, 6, 7, 16] {
                let scheme = ErasureScheme::new(data, 2).expect("a scheme");
                let excerpts = shard_excerpts(scheme, &sealed);
                assert_eq!(
                    digest_from_excerpts(scheme, length, &excerpts),
                    Some(seal::chunk_digest(&sealed, &TAG)),
                    "{length} at {scheme}"
                );
                assert!(excerpts.iter().all(|excerpt| excerpt.len() < 3 << 10), "{length} at {scheme}");
            }
        }
    }

    #[test]
    fn an_excerpt_that_is_changed_cut_or_out_of_place_gives_no_such_name() {
        let scheme = ErasureScheme::new(3, 2).expect("a scheme");
        let sealed = pseudorandom_ciphertext(100_000);
        let spoilers: [fn(&mut Vec<Vec<u8>>); 5] = [
            |all| all[0][0] ^= 1,
            |all| all[1].push(0),
            |all| all[2].truncate(40),
            |all| all.swap(0, 1),
            |all| all.truncate(2),
        ];
        for spoil in spoilers {
            let mut excerpts = shard_excerpts(scheme, &sealed);
            spoil(&mut excerpts);
            assert_ne!(digest_from_excerpts(scheme, sealed.len(), &excerpts), Some(seal::chunk_digest(&sealed, &TAG)));
        }
    }
}
