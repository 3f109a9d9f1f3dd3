//! The stages of a repair at 4+2, all at once in one process, with no TLS records, protocol or metadata around them.
//!
//! The sum of the stages assumes that each is as fast beside the others as it is alone. That fails where processors share a core or
//! a host, or the disk is emulated. This measures what the machine really gives.

use std::io::{Read, Write};
use std::net::{TcpListener, TcpStream};
use std::thread;
use std::time::Instant;

use anyhow::Result;
use bytes::{Bytes, BytesMut};
use strongroom_codec::{
    erasure,
    seal::{self, GcmTag, ItemKey},
};
use strongroom_shardstore::{LocalShards, ShardStore, crc32c};
use strongroom_types::ShardIndex;
use tokio::runtime::Runtime;

use super::{
    codec::chunk_position,
    disk::{self, DISK, SHARD_BYTES},
};
use crate::{Scale, erasure_scheme, single_worker_runtime};

/// Pairs of a sender and a receiver: enough to keep the processors busy while some wait for the disk.
const LANES: usize = 16;
/// Shards that are stored first, and read in turn.
const STORED: usize = 128;

/// MiB of shards that are made in a second. It needs about a GiB in the temporary folder.
pub(crate) fn measure_rebuild_mib_per_second(scale: Scale) -> Result<f64> {
    let folder = tempfile::tempdir()?;
    let runtime = single_worker_runtime()?;
    // Two stores, as on two nodes: reads of a file wait for the writes that extend it.
    let source = disk::create_shard_store(folder.path().join("source"))?;
    let target = disk::create_shard_store(folder.path().join("target"))?;
    for index in 0..STORED {
        runtime.block_on(source.put(disk::put_shard_request(index, vec![1; SHARD_BYTES].into())))?;
    }
    let bench = Bench { source, target, runtime, key: ItemKey::from_bytes([7; 32]), each: scale.pick(64, 2) };
    let listener = TcpListener::bind("127.0.0.1:0")?;
    let start = Instant::now();
    thread::scope(|scope| {
        let bench = &bench;
        let mut running = Vec::new();
        for lane in 0..LANES {
            let sending = TcpStream::connect(listener.local_addr()?)?;
            let (receiving, _) = listener.accept()?;
            running.push(scope.spawn(move || bench.send_shards(lane, sending)));
            running.push(scope.spawn(move || bench.receive_and_rebuild_shards(lane, receiving)));
        }
        running.into_iter().try_for_each(|half| half.join().expect("no stage panics"))
    })?;
    let mib_s = (LANES * bench.each) as f64 / start.elapsed().as_secs_f64();
    for store in [&bench.source, &bench.target] {
        bench.runtime.block_on(store.shutdown());
    }
    Ok(mib_s)
}

struct Bench {
    source: LocalShards,
    target: LocalShards,
    runtime: Runtime,
    key: ItemKey,
    /// Shards that each lane makes.
    each: usize,
}

impl Bench {
    /// Reads shards, encrypts and sends them. Sealing also hashes each with BLAKE3, as the receiver would.
    fn send_shards(&self, lane: usize, mut socket: TcpStream) -> Result<()> {
        for number in 0..self.each * erasure_scheme().data_shards() {
            let address = disk::shard_address((lane * STORED / LANES + number) % STORED);
            let (_, payload) = self.runtime.block_on(self.source.get(DISK, &address))?.into_parts();
            let sealed = seal::encrypt_chunk(&self.key, chunk_position(0), payload.into());
            socket.write_all(sealed.tag.as_bytes())?;
            socket.write_all(&sealed.bytes)?;
        }
        Ok(())
    }

    /// Receives, decrypts and checks four shards, calculates a fifth, and stores it.
    fn receive_and_rebuild_shards(&self, lane: usize, mut socket: TcpStream) -> Result<()> {
        let mut shards: Vec<Option<Bytes>> = vec![None; erasure_scheme().total_shards()];
        for number in 0..self.each {
            for shard in &mut shards[..erasure_scheme().data_shards()] {
                let mut sealed = shard.take().map_or_else(|| BytesMut::zeroed(SHARD_BYTES), BytesMut::from);
                let mut tag = [0; 16];
                socket.read_exact(&mut tag)?;
                socket.read_exact(&mut sealed)?;
                let opened = seal::decrypt_chunk(&self.key, chunk_position(0), SHARD_BYTES, sealed, &GcmTag::new(tag))?;
                std::hint::black_box(crc32c(&opened));
                *shard = Some(opened);
            }
            let made = erasure::reconstruct_shard(erasure_scheme(), &shards, ShardIndex(5))?;
            self.runtime.block_on(self.target.put(disk::put_shard_request(lane * self.each + number, made)))?;
        }
        Ok(())
    }
}
