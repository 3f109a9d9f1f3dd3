//! Digests, sealing and erasure coding of 4 MiB chunks, on one thread. Buffers are made before the clock starts.

use std::hint::black_box;

use bytes::{Bytes, BytesMut};
use strongroom_codec::{
    erasure,
    seal::{self, ChunkPosition, ItemKey, SealedChunk},
    sha::Sha256Stream,
    tree,
};
use strongroom_shardstore::crc32c;
use strongroom_testkit::seeded_random_bytes as pattern;
use strongroom_types::{ChunkIndex, ErasureScheme, ItemId, UploadEpoch, limits::CHUNK_BYTES};

use super::{Stages, cpu_seconds_per_gib, median};
use crate::{Scale, erasure_scheme, sys};

/// More than any cache holds, as on the path, where each chunk is new.
const CHUNKS: u64 = 24;
const SHARD_BYTES: usize = 1 << 20;

pub(super) fn measure(scale: Scale, stages: &mut Stages) {
    let plain: Vec<Bytes> = (0..CHUNKS).map(|seed| pattern(CHUNK_BYTES, seed).into()).collect();
    let key = ItemKey::from_bytes([7; 32]);
    let sealed: Vec<SealedChunk> = (0..)
        .zip(&plain)
        .map(|(index, chunk)| seal::encrypt_chunk(&key, chunk_position(index), copy_to_chunk_buffer(chunk)))
        .collect();
    let rounds = Rounds { count: scale.pick(5, 3) };

    stages.blake3_plain = rounds.median_cpu_cost(&plain, |chunk| {
        black_box(tree::chunk_subtree_hash(ChunkIndex(1), false, &chunk));
    });
    stages.blake3_sealed = rounds.median_cpu_cost(&sealed, |chunk| {
        black_box(seal::chunk_digest(&chunk.bytes, &chunk.tag));
    });
    let mut sha256 = Sha256Stream::new();
    stages.sha256 = rounds.median_cpu_cost(&plain, |chunk| sha256.update(&chunk));
    black_box(sha256.finish());
    stages.crc32c = rounds.median_cpu_cost(&sealed, |chunk| {
        chunk.bytes.chunks(SHARD_BYTES).for_each(|shard| {
            black_box(crc32c(shard));
        });
    });
    stages.rs_encode = rounds.median_cpu_cost(&sealed, |chunk| {
        black_box(chunk.shards(erasure_scheme()));
    });
    // Sealing names the chunk as well: what is left is AES.
    let seal_and_name = rounds.median_cpu_cost_fresh_inputs(
        || (0..).zip(&plain).map(|(index, chunk)| (chunk_position(index), copy_to_chunk_buffer(chunk))).collect(),
        |(at, chunk)| {
            black_box(seal::encrypt_chunk(&key, at, chunk));
        },
    );
    stages.aes_seal = (seal_and_name - stages.blake3_sealed).max(0.0);
    stages.aes_open = rounds.median_cpu_cost_fresh_inputs(
        || {
            (0..)
                .zip(&sealed)
                .map(|(index, chunk)| (chunk_position(index), copy_to_chunk_buffer(&chunk.bytes), chunk.tag))
                .collect()
        },
        |(at, chunk, tag)| {
            black_box(seal::decrypt_chunk(&key, at, CHUNK_BYTES, chunk, &tag).expect("authentic"));
        },
    );
    stages.rs_join = rounds.median_cpu_cost(&shards_without(&sealed, &[4, 5]), decode);
    stages.rs_reconstruct = rounds.median_cpu_cost(&shards_without(&sealed, &[0, 2]), decode);
}

fn decode(shards: Vec<Option<Bytes>>) {
    black_box(erasure::reconstruct(erasure_scheme(), &shards, CHUNK_BYTES).expect("enough shards"));
}

fn shards_without(sealed: &[SealedChunk], lost: &[usize]) -> Vec<Vec<Option<Bytes>>> {
    let with_gaps = |chunk: &SealedChunk, scheme: ErasureScheme| {
        let shards = chunk.shards(scheme).into_iter().enumerate();
        shards.map(|(index, shard)| (!lost.contains(&index)).then_some(shard)).collect()
    };
    sealed.iter().map(|chunk| with_gaps(chunk, erasure_scheme())).collect()
}

pub(super) const fn chunk_position(index: u64) -> ChunkPosition {
    ChunkPosition { item: ItemId::new([3; 16]), upload_epoch: UploadEpoch(1), index: ChunkIndex(index) }
}

/// A chunk in a buffer as the chunker makes it.
fn copy_to_chunk_buffer(chunk: &[u8]) -> BytesMut {
    let mut buffer = erasure::chunk_buffer();
    buffer.extend_from_slice(chunk);
    buffer
}

struct Rounds {
    count: usize,
}

impl Rounds {
    /// The median over rounds of work on each of `chunks`, which are cheap to clone.
    fn median_cpu_cost<T: Clone>(&self, chunks: &[T], work: impl FnMut(T)) -> f64 {
        self.median_cpu_cost_fresh_inputs(|| chunks.to_vec(), work)
    }

    /// The same where each round needs inputs of its own.
    fn median_cpu_cost_fresh_inputs<T>(&self, prepare: impl Fn() -> Vec<T>, mut work: impl FnMut(T)) -> f64 {
        let rounds = (0..self.count).map(|_| {
            let chunks = prepare();
            let bytes = chunks.len() * CHUNK_BYTES;
            let start = sys::thread_cpu();
            chunks.into_iter().for_each(&mut work);
            cpu_seconds_per_gib(sys::thread_cpu() - start, bytes)
        });
        median(rounds.collect())
    }
}
