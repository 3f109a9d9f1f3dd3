//! The data path end to end, in memory: what goes in comes out, whatever the shards do, or a clear error does.

mod batches;
mod cluster;
mod leaderless;
mod lines;
mod losses;
mod moving;
#[path = "../people/mod.rs"]
mod people;
mod reencoding;
mod repairing;
mod shares;
mod slow_nodes;

use bytes::Bytes;
use cluster::{Cluster, actor_of_role, description, disk_id_of};
use people::key_hash_of_role;
use strongroom_custody::{
    Actor, Command,
    ingest::upload::{self, ExpireUploads},
    item::manifest::CommittedChunks,
    request::session::SessionRight,
    tick::AdvanceClock,
};
use strongroom_engine::{Catalog, ingest::AnnouncedDigests, receipt::CustodyRecordParser};
use strongroom_ledger::tree;
use strongroom_machine::Idempotency;
use strongroom_package::verify_receipt;
use strongroom_shardstore::{MemoryFault, ShardAddress};
use strongroom_topology::read;
use strongroom_types::{
    ChunkIndex, CommandDigest, ItemId, NodeId, Reason, Role, Sha256Digest, ShardIndex,
    limits::{self, CHUNK_BYTES},
};

fn footage(len: usize) -> Vec<u8> {
    // The bytes repeat after this many, and copying is much quicker than an unoptimised loop.
    const PERIOD: usize = 1 << 21;
    let period: Vec<_> = (0..len.min(PERIOD)).map(|i| (i.wrapping_mul(2_654_435_761) >> 13).to_le_bytes()[0]).collect();
    let mut all = period.repeat(len.div_ceil(PERIOD));
    all.truncate(len);
    all
}

/// Every shard of a chunk, with the node that holds it.
async fn shards_of_chunk(cluster: &Cluster, item: ItemId, index: u64) -> Vec<(u64, ShardAddress)> {
    let rows = cluster.catalog.read().await.expect("reads");
    let steps: Vec<CommittedChunks> = upload::read_manifest(&*rows, item).expect("reads");
    let run = steps
        .iter()
        .flat_map(|step| &step.runs)
        .find(|run| run.first.0 <= index && index < run.first.0 + run.chunks.len() as u64)
        .expect("a run");
    let volume = read::volume(&*rows, run.volume).expect("reads").expect("a volume");
    (0..)
        .zip(&volume.slots)
        .map(|(slot, place)| {
            let address = ShardAddress {
                item,
                index: ChunkIndex(index),
                upload_epoch: run.epoch,
                volume: run.volume,
                placement_epoch: run.placement_epoch,
                slot: ShardIndex(slot),
            };
            (place.node.0, address)
        })
        .collect()
}

#[tokio::test]
async fn originals_of_every_awkward_size_come_back_identical() {
    let cluster = Cluster::new().await;
    let engine = cluster.engine();
    for size in [0, 1, CHUNK_BYTES - 1, CHUNK_BYTES, CHUNK_BYTES + 1, 17 * CHUNK_BYTES + 12_345] {
        let bytes = footage(size);
        let (item, end, _) = cluster.ingest(&engine, &bytes).await.expect("ingests");
        assert_eq!(end.blake3.as_bytes(), blake3::hash(&bytes).as_bytes(), "{size}");
        assert_eq!(end.sha256, sha256(&bytes), "{size}");
        assert_eq!(cluster.copy_out(&engine, item).await.expect("reads"), bytes, "{size}");
    }
}

#[tokio::test]
async fn an_original_in_one_call_is_the_same_as_a_streamed_one() {
    let cluster = Cluster::new().await;
    let engine = cluster.engine();
    for size in [0, 1, 4096, 1 << 20] {
        let bytes = footage(size);
        let data = Bytes::from(bytes.clone());
        let once = cluster.fresh_idempotency();
        let ingest = |once| {
            engine.ingest_original(
                actor_of_role(Role::Station),
                description(),
                data.clone(),
                AnnouncedDigests::default(),
                once,
            )
        };
        let (sealed, end) = ingest(once.clone()).await.expect("ingests");
        assert_eq!(end.blake3.as_bytes(), blake3::hash(&bytes).as_bytes(), "{size}");
        assert_eq!(end.sha256, sha256(&bytes), "{size}");
        assert_eq!(ingest(once).await.expect("answers again"), (sealed, end), "the same key is the same item");
        assert_eq!(cluster.copy_out(&engine, sealed.item).await.expect("reads"), bytes, "{size}");
    }
    let wrong = AnnouncedDigests { sha256: Some(Sha256Digest::new([0; 32])), blake3: None };
    let refused = engine
        .ingest_original(
            actor_of_role(Role::Station),
            description(),
            Bytes::from_static(b"x"),
            wrong,
            cluster.fresh_idempotency(),
        )
        .await;
    assert_eq!(refused.expect_err("another digest").reason, Reason::DigestMismatch);
}

#[tokio::test]
async fn a_key_that_was_used_for_something_else_is_refused_and_the_refusal_is_a_record() {
    let cluster = Cluster::new().await;
    let engine = cluster.engine();
    let other = |mut once: Idempotency| {
        once.request = CommandDigest::new([0xee; 32]);
        once
    };
    let records = || {
        let rows = cluster.catalog.read_here().expect("reads");
        tree::head(&*rows).expect("reads").size
    };
    let station = actor_of_role(Role::Station);

    let once = cluster.fresh_idempotency();
    engine.open_upload(station.clone(), description(), once.clone()).await.expect("opens");
    let before = records();
    let refused = engine.open_upload(station.clone(), description(), other(once)).await.expect_err("another upload");
    assert_eq!((refused.reason, records()), (Reason::IdempotencyKeyReused, before + 1));

    let once = cluster.fresh_idempotency();
    let small = Bytes::from_static(b"small");
    let ingest =
        |once| engine.ingest_original(station.clone(), description(), small.clone(), AnnouncedDigests::default(), once);
    ingest(once.clone()).await.expect("ingests");
    let before = records();
    let refused = ingest(other(once)).await.expect_err("another original");
    assert_eq!((refused.reason, records()), (Reason::IdempotencyKeyReused, before + 1));
}

/// The cluster remembers a call for longer than it keeps what came of an upload. A station begins anew on this reason alone.
#[tokio::test]
async fn whoever_comes_back_to_an_upload_that_expired_is_told_to_begin_anew() {
    let cluster = Cluster::new().await;
    let (engine, station, once) = (cluster.engine(), actor_of_role(Role::Station), cluster.fresh_idempotency());
    engine.open_upload(station.clone(), description(), once.clone()).await.expect("opens");
    let week = AdvanceClock { by_ms: limits::UPLOAD_EXPIRY_MS, reason: "a test".to_owned() };
    cluster.submit(actor_of_role(Role::Ops), Command::AdvanceClock(week)).await.expect("a trial");
    let expire = Command::ExpireUploads(ExpireUploads { limit: 9 });
    cluster.submit(Actor::Node(NodeId(1)), expire).await.expect("expires it");
    let refused = engine.open_upload(station, description(), once).await.expect_err("it is gone");
    assert_eq!(refused.reason, Reason::UploadExpired);
}

#[tokio::test]
async fn an_upload_is_opened_received_and_sealed_by_three_commands() {
    let cluster = Cluster::new().await;
    let engine = cluster.engine();
    let station = actor_of_role(Role::Station);
    let bytes = footage(3 * CHUNK_BYTES + 9);
    let records = || tree::head(&*cluster.catalog.read_here().expect("reads")).expect("reads").size;
    let before = records();
    let opened = engine.open_upload(station.clone(), description(), cluster.fresh_idempotency()).await.expect("opens");
    let mut stream = engine.resume_upload(station.clone(), opened.item).await.expect("begins");
    assert_eq!(records(), before + 1, "the first stream has no record of its own");
    stream.push(0, Bytes::from(bytes.clone())).await.expect("takes");
    let once = cluster.fresh_idempotency();
    let size = bytes.len() as u64;
    let ended = stream.finish_and_seal(station.clone(), size, AnnouncedDigests::default(), once.clone()).await;
    let (end, sealed) = ended.expect("finishes");
    assert_eq!(end.sha256, sha256(&bytes));
    let sealed = sealed.expect("seals");
    assert_eq!(records(), before + 2);
    let again = engine.seal(station, opened.item, size, AnnouncedDigests::default(), once).await;
    assert_eq!(again.expect("the same call"), sealed);
    assert_eq!(cluster.copy_out(&engine, sealed.item).await.expect("reads"), bytes);
}

#[tokio::test]
async fn a_seal_that_is_refused_leaves_the_upload_received() {
    let cluster = Cluster::new().await;
    let engine = cluster.engine();
    let station = actor_of_role(Role::Station);
    let opened = engine.open_upload(station.clone(), description(), cluster.fresh_idempotency()).await.expect("opens");
    let mut stream = engine.resume_upload(station.clone(), opened.item).await.expect("begins");
    stream.push(0, Bytes::from_static(b"footage")).await.expect("takes");
    let wrong = AnnouncedDigests { sha256: Some(Sha256Digest::new([0; 32])), blake3: None };
    let ended = stream.finish_and_seal(station.clone(), 7, wrong, cluster.fresh_idempotency()).await;
    let (end, sealed) = ended.expect("finishes");
    assert_eq!(sealed.expect_err("other bytes were announced").reason, Reason::DigestMismatch);
    let sealed = engine
        .seal(station, opened.item, end.size_bytes, AnnouncedDigests::default(), cluster.fresh_idempotency())
        .await;
    assert_eq!(sealed.expect("seals what was received").item, opened.item);
}

/// Another node may have taken the upload over without the first one knowing: nonces and what counts are then the other's.
#[tokio::test]
async fn a_first_stream_that_comes_after_another_nodes_commits_nothing() {
    let cluster = Cluster::new().await;
    let (engine, other) = (cluster.engine(), cluster.engine());
    let station = actor_of_role(Role::Station);
    let opened = engine.open_upload(station.clone(), description(), cluster.fresh_idempotency()).await.expect("opens");
    let mut first = engine.resume_upload(station.clone(), opened.item).await.expect("begins");
    let mut second = other.resume_upload(station, opened.item).await.expect("takes over");
    first.push(0, Bytes::from_static(b"old")).await.expect("takes");
    second.push(0, Bytes::from_static(b"new")).await.expect("takes");
    assert_eq!(first.finish().await.expect_err("it is over").reason, Reason::UploadSuperseded);
    assert_eq!(second.finish().await.expect("finishes").blake3.as_bytes(), blake3::hash(b"new").as_bytes());
}

#[tokio::test]
async fn a_stream_whose_upload_was_taken_over_or_sealed_meanwhile_puts_no_more_shards() {
    for is_sealed in [false, true] {
        let cluster = Cluster::new().await;
        let (engine, other, station) = (cluster.engine(), cluster.engine(), actor_of_role(Role::Station));
        let item =
            engine.open_upload(station.clone(), description(), cluster.fresh_idempotency()).await.expect("opens").item;
        let mut first = engine.resume_upload(station.clone(), item).await.expect("begins");
        first.push(0, Bytes::from_static(b"old")).await.expect("takes");
        let mut second = other.resume_upload(station.clone(), item).await.expect("takes over");
        if is_sealed {
            second.push(0, Bytes::from_static(b"new")).await.expect("takes");
            second.finish().await.expect("finishes");
            other
                .seal(station, item, 3, AnnouncedDigests::default(), cluster.fresh_idempotency())
                .await
                .expect("seals");
        }
        let calls = || {
            (1..)
                .zip(&cluster.disks)
                .map(|(node, store)| store.put_and_get_counts(disk_id_of(node)))
                .collect::<Vec<_>>()
        };
        let before = calls();
        let refusal = first.finish().await.expect_err("it is over");
        assert_eq!(refusal.reason, if is_sealed { Reason::NotFound } else { Reason::UploadSuperseded });
        assert_eq!(calls(), before);
    }
}

#[tokio::test]
async fn a_newer_stream_takes_over_and_sends_nothing_committed_again() {
    let cluster = Cluster::new().await;
    let engine = cluster.engine();
    let bytes = footage(40 * CHUNK_BYTES + 7);
    let station = actor_of_role(Role::Station);
    let opened = engine.open_upload(station.clone(), description(), cluster.fresh_idempotency()).await.expect("opens");
    let mut first = engine.resume_upload(station.clone(), opened.item).await.expect("resumes");
    let sent = 39 * CHUNK_BYTES;
    first.push(0, Bytes::copy_from_slice(&bytes[..sent])).await.expect("takes");
    while first.committed_bytes() < 32 * CHUNK_BYTES as u64 {
        tokio::task::yield_now().await;
        first.push(sent as u64, Bytes::new()).await.expect("looks what has become durable");
    }
    assert_eq!(first.committed_bytes(), 32 * CHUNK_BYTES as u64, "two steps of 64 MiB");

    // Another gateway: nothing of the first stream's memory is there.
    let other = cluster.engine();
    let mut second = other.resume_upload(station.clone(), opened.item).await.expect("resumes");
    assert_eq!(second.next_offset(), 32 * CHUNK_BYTES as u64);
    let superseded = first.finish().await.expect_err("the first stream is over");
    assert_eq!(superseded.reason, Reason::UploadSuperseded);
    let from = 32 * CHUNK_BYTES;
    second.push(from as u64, Bytes::copy_from_slice(&bytes[from..])).await.expect("takes");
    let end = second.finish().await.expect("finishes");
    assert_eq!((end.blake3.as_bytes(), end.sha256), (blake3::hash(&bytes).as_bytes(), sha256(&bytes)));
    other
        .seal(station, opened.item, end.size_bytes, AnnouncedDigests::default(), cluster.fresh_idempotency())
        .await
        .expect("seals");
    assert_eq!(cluster.copy_out(&other, opened.item).await.expect("reads"), bytes);
}

#[tokio::test]
async fn however_short_a_stream_is_what_came_is_not_sent_again() {
    let station = actor_of_role(Role::Station);
    // Less than a chunk each; whole chunks each, the first alone; and one that ends where the original does.
    for (size, sent) in [
        (3 * CHUNK_BYTES + 77, CHUNK_BYTES / 3),
        (5 * CHUNK_BYTES, CHUNK_BYTES),
        (5 * CHUNK_BYTES + 1, 2 * CHUNK_BYTES + 5),
        (CHUNK_BYTES, CHUNK_BYTES),
        (CHUNK_BYTES - 1, 1 << 20),
    ] {
        let cluster = Cluster::new().await;
        let engine = cluster.engine();
        let bytes = footage(size);
        let opened =
            engine.open_upload(station.clone(), description(), cluster.fresh_idempotency()).await.expect("opens");
        for from in (0..size).step_by(sent) {
            let mut stream = engine.resume_upload(station.clone(), opened.item).await.expect("resumes");
            assert_eq!(stream.next_offset(), from as u64, "{size} in streams of {sent}");
            let piece = &bytes[from..size.min(from + sent)];
            stream.push(from as u64, Bytes::copy_from_slice(piece)).await.expect("takes");
            stream.leave_unfinished().await;
        }
        let last = engine.resume_upload(station.clone(), opened.item).await.expect("resumes");
        let end = last.finish().await.expect("finishes");
        assert_eq!((end.blake3.as_bytes(), end.sha256), (blake3::hash(&bytes).as_bytes(), sha256(&bytes)));
        engine
            .seal(
                station.clone(),
                opened.item,
                end.size_bytes,
                AnnouncedDigests::default(),
                cluster.fresh_idempotency(),
            )
            .await
            .expect("seals");
        assert_eq!(cluster.copy_out(&engine, opened.item).await.expect("reads"), bytes, "{size} in streams of {sent}");
    }
}

#[tokio::test]
async fn a_slow_stream_is_committed_by_time() {
    let cluster = Cluster::new().await;
    let engine = cluster.engine();
    let station = actor_of_role(Role::Station);
    let opened = engine.open_upload(station.clone(), description(), cluster.fresh_idempotency()).await.expect("opens");
    let mut slow = engine.resume_upload(station.clone(), opened.item).await.expect("resumes");
    let (chunk, piece) = (CHUNK_BYTES as u64, Bytes::from(footage(CHUNK_BYTES)));
    let mut sent = 0;
    while slow.committed_bytes() == 0 {
        assert!(sent < 16 * chunk, "nothing was committed before a full step");
        slow.push(sent, piece.clone()).await.expect("takes");
        sent += chunk;
        cluster.clock.advance(limits::PROGRESS_MS);
        tokio::task::yield_now().await;
    }
    // The node dies, and another takes over.
    let committed = slow.committed_bytes();
    let next = cluster.engine().resume_upload(station, opened.item).await.expect("resumes");
    assert_eq!(next.next_offset(), committed);
}

#[tokio::test]
async fn an_original_that_ends_before_what_came_of_it_is_refused() {
    let cluster = Cluster::new().await;
    let engine = cluster.engine();
    let station = actor_of_role(Role::Station);
    let opened = engine.open_upload(station.clone(), description(), cluster.fresh_idempotency()).await.expect("opens");
    let mut longer = engine.resume_upload(station.clone(), opened.item).await.expect("resumes");
    longer.push(0, footage(CHUNK_BYTES + 1).into()).await.expect("takes");
    longer.leave_unfinished().await;
    // At another node, which knows the committed chunk alone.
    let shorter = cluster.engine().resume_upload(station, opened.item).await.expect("resumes");
    assert_eq!(shorter.next_offset(), CHUNK_BYTES as u64);
    assert_eq!(shorter.finish().await.expect_err("it was longer").reason, Reason::OutOfOrder);
}

#[tokio::test]
async fn a_stream_that_finds_everything_received_takes_nothing_and_stands_at_the_end() {
    let cluster = Cluster::new().await;
    let engine = cluster.engine();
    let station = actor_of_role(Role::Station);
    for length in [0, 1, CHUNK_BYTES, CHUNK_BYTES + 7] {
        let bytes = footage(length);
        let opened =
            engine.open_upload(station.clone(), description(), cluster.fresh_idempotency()).await.expect("opens");
        let mut first = engine.resume_upload(station.clone(), opened.item).await.expect("resumes");
        first.push(0, bytes.into()).await.expect("takes");
        // Committed, and the answer is lost with the gateway.
        let end = first.finish().await.expect("finishes");
        let again = engine.resume_upload(station.clone(), opened.item).await.expect("resumes");
        assert!(again.is_fully_received());
        assert_eq!((again.next_offset(), again.committed_bytes()), (end.size_bytes, end.size_bytes), "{length} bytes");
        assert_eq!(again.finish().await.expect("finishes"), end);
    }
}

#[tokio::test]
async fn bytes_that_do_not_follow_are_refused() {
    let cluster = Cluster::new().await;
    let engine = cluster.engine();
    let station = actor_of_role(Role::Station);
    let opened = engine.open_upload(station.clone(), description(), cluster.fresh_idempotency()).await.expect("opens");
    let mut stream = engine.resume_upload(station, opened.item).await.expect("resumes");
    let refused = stream.push(1, Bytes::from_static(b"x")).await.expect_err("a gap");
    assert_eq!(refused.reason, Reason::OutOfOrder);
}

#[tokio::test(start_paused = true)]
async fn a_dead_node_or_district_sends_new_chunks_to_a_narrower_volume() {
    for (dead, scheme) in [(vec![4], "3+2"), (vec![1, 4], "2+2")] {
        let cluster = Cluster::new().await;
        let engine = cluster.engine();
        let before = footage(CHUNK_BYTES + 5);
        let (old, ..) = cluster.ingest(&engine, &before).await.expect("ingests");
        for node in &dead {
            cluster.disks[usize::try_from(node - 1).expect("few")]
                .set_fault(disk_id_of(*node), MemoryFault::Unreachable);
        }
        let bytes = footage(3 * CHUNK_BYTES);
        let (item, ..) = cluster.ingest(&engine, &bytes).await.expect("ingests with {dead:?} dead");
        let rows = cluster.catalog.read().await.expect("reads");
        let volume = upload::read_manifest(&*rows, item).expect("reads")[0].runs[0].volume;
        let volume = read::volume(&*rows, volume).expect("reads").expect("a volume");
        assert_eq!(volume.scheme.to_string(), scheme, "{dead:?} dead");
        assert!(volume.slots.iter().all(|slot| !dead.contains(&slot.node.0)));
        assert_eq!(cluster.copy_out(&engine, item).await.expect("reads"), bytes);
        assert_eq!(cluster.copy_out(&engine, old).await.expect("reads what was there"), before);
    }
}

#[tokio::test(start_paused = true)]
async fn a_node_that_does_not_answer_does_not_stall_the_camera() {
    let cluster = Cluster::new().await;
    let engine = cluster.engine();
    cluster.disks[2].set_fault(disk_id_of(3), MemoryFault::Stalled);
    let bytes = footage(2 * CHUNK_BYTES);
    let (item, ..) = cluster.ingest(&engine, &bytes).await.expect("ingests");
    assert_eq!(cluster.copy_out(&engine, item).await.expect("reads"), bytes);
}

/// MinIO: a write was acknowledged with k shards and none to spare.
#[tokio::test(start_paused = true)]
async fn without_two_districts_nothing_is_acknowledged_and_the_refusal_says_what_is_missing() {
    let cluster = Cluster::new().await;
    let engine = cluster.engine();
    for node in [1, 4, 2, 5] {
        cluster.disks[usize::try_from(node - 1_u64).expect("few")].set_fault(disk_id_of(node), MemoryFault::Full);
    }
    let refused = cluster.ingest(&engine, &footage(100)).await.expect_err("one district is left");
    assert_eq!(refused.reason, Reason::PromiseUnmet, "{refused:?}");
    assert!(refused.message.render_english().contains("district"), "{refused:?}");
}

#[tokio::test]
async fn bad_shards_on_two_nodes_are_read_around_and_named_and_three_are_a_clear_error() {
    type Harm = fn(&Cluster, u64, &ShardAddress);
    let corrupt: Harm = |cluster, node, address| {
        assert!(cluster.disks[usize::try_from(node - 1).expect("few")].corrupt_shard(disk_id_of(node), address));
    };
    let forge: Harm = |cluster, node, address| {
        let forged = Bytes::from(vec![7; CHUNK_BYTES / 4]);
        assert!(cluster.disks[usize::try_from(node - 1).expect("few")].forge_shard_payload(
            disk_id_of(node),
            address,
            forged
        ));
    };
    for (harm, fault) in [(corrupt, "corrupt"), (forge, "lying")] {
        let cluster = Cluster::new().await;
        let engine = cluster.engine();
        let bytes = footage(CHUNK_BYTES);
        let (item, ..) = cluster.ingest(&engine, &bytes).await.expect("ingests");
        let shards = shards_of_chunk(&cluster, item, 0).await;
        for (node, address) in &shards[..2] {
            harm(&cluster, *node, address);
        }
        assert_eq!(cluster.copy_out(&engine, item).await.expect("reads"), bytes, "two {fault}");
        let named: Vec<_> = engine.bad_shards().list(10).into_iter().map(|bad| (bad.node, bad.fault.name())).collect();
        let mut expected: Vec<_> = shards[..2].iter().map(|(node, _)| (NodeId(*node), fault)).collect();
        expected.sort_unstable();
        let mut named = named;
        named.sort_unstable();
        assert_eq!(named, expected, "each bad shard is named");
        for _ in 0..2 {
            engine.report_faults().await.expect("the catalog answers");
        }
        let rows = cluster.catalog.read().await.expect("reads");
        let queued = strongroom_topology::faults::shards_awaiting_repair(&*rows, 10).expect("reads");
        let mut queued: Vec<_> = queued.into_iter().map(|bad| (bad.node, bad.kind.name())).collect();
        queued.sort_unstable();
        assert_eq!(queued, expected, "each waits for repair, once");
        drop(rows);
        harm(&cluster, shards[2].0, &shards[2].1);
        let refused = cluster.copy_out(&engine, item).await.expect_err("three bad shards");
        assert_eq!(refused.reason, Reason::ShardsMissing, "{refused:?}");
    }
}

#[tokio::test]
async fn ranges_are_what_a_player_asked_for() {
    use futures::StreamExt;
    let cluster = Cluster::new().await;
    let engine = cluster.engine();
    let bytes = footage(2 * CHUNK_BYTES + 100);
    let (item, ..) = cluster.ingest(&engine, &bytes).await.expect("ingests");
    let once = cluster.fresh_idempotency();
    let under = SessionRight::StandingView(item, "labelling".to_owned());
    let begun = engine
        .begin_session(actor_of_role(Role::Legal), under, Default::default(), once)
        .await
        .expect("a standing view");
    let size = bytes.len() as u64;
    let chunk = CHUNK_BYTES as u64;
    for (offset, length) in [(0, 1), (chunk - 1, 2), (chunk, chunk), (size - 1, 1), (5, 0), (size, 0)] {
        let ticket =
            engine.issue_ticket(key_hash_of_role(Role::Legal), begun.session, item).await.expect("a ticket").into();
        let pieces: Vec<_> = engine.read_range(ticket, offset, length).expect("inside").collect().await;
        let read: Vec<u8> = pieces.into_iter().flat_map(|piece| piece.expect("reads").1).collect();
        let from = usize::try_from(offset).expect("small");
        let to = if length == 0 { bytes.len() } else { from + usize::try_from(length).expect("small") };
        assert_eq!(read, bytes[from..to], "{offset}+{length}");
    }
    let ticket =
        engine.issue_ticket(key_hash_of_role(Role::Legal), begun.session, item).await.expect("a ticket").into();
    assert!(engine.read_range(ticket, 0, size + 1).is_err());
}

#[tokio::test]
async fn a_read_goes_on_for_as_long_as_the_rules_let_it() {
    use futures::StreamExt;
    let cluster = Cluster::new().await;
    let engine = cluster.engine();
    // A fast read has fetched nine chunks when it gives the fifth.
    let bytes = footage(11 * CHUNK_BYTES);
    let (item, ..) = cluster.ingest(&engine, &bytes).await.expect("ingests");
    let under = SessionRight::StandingView(item, "labelling".to_owned());
    let begun = engine
        .begin_session(actor_of_role(Role::Legal), under, Default::default(), cluster.fresh_idempotency())
        .await
        .expect("a standing view");
    let ticket =
        engine.issue_ticket(key_hash_of_role(Role::Legal), begun.session, item).await.expect("a ticket").into();
    let mut pieces = std::pin::pin!(engine.read_range(ticket, 0, 0).expect("inside"));
    for index in 0..5 {
        let (offset, piece) = pieces.next().await.expect("more").expect("reads");
        assert!(piece == bytes[usize::try_from(offset).expect("small")..][..CHUNK_BYTES], "chunk {index}");
        cluster.clock.advance(limits::TICKET_MS);
    }
    engine
        .end_session(actor_of_role(Role::Legal), begun.session, true, cluster.fresh_idempotency())
        .await
        .expect("ends");
    // What was read ahead may still come, and may have renewed the ticket just before the end.
    cluster.clock.advance(limits::TICKET_MS);
    let refused = loop {
        if let Err(refusal) = pieces.next().await.expect("is told") {
            break refusal;
        }
    };
    assert_eq!(refused.reason, Reason::GrantEnded);
}

#[tokio::test]
async fn nobody_reads_outside_a_session_of_their_own() {
    let cluster = Cluster::new().await;
    let engine = cluster.engine();
    let (item, ..) = cluster.ingest(&engine, b"footage").await.expect("ingests");
    let (other, ..) = cluster.ingest(&engine, b"other footage").await.expect("ingests");
    let begun = engine
        .begin_session(
            actor_of_role(Role::Legal),
            SessionRight::StandingView(item, "labelling".to_owned()),
            Default::default(),
            cluster.fresh_idempotency(),
        )
        .await
        .expect("a standing view");
    for role in Role::ALL {
        let outcome = engine.issue_ticket(key_hash_of_role(role), begun.session, item).await;
        assert_eq!(outcome.is_ok(), role == Role::Legal, "{role}");
    }
    let outside =
        engine.issue_ticket(key_hash_of_role(Role::Legal), begun.session, other).await.expect_err("another item");
    assert_eq!(outside.reason, Reason::OutsideGrant);
    engine
        .end_session(actor_of_role(Role::Legal), begun.session, true, cluster.fresh_idempotency())
        .await
        .expect("ends");
    let ended = engine
        .issue_ticket(key_hash_of_role(Role::Legal), begun.session, item)
        .await
        .expect_err("the session has ended");
    assert_eq!(ended.reason, Reason::GrantEnded);
}

#[tokio::test]
async fn a_receipt_proves_the_seal_offline() {
    let cluster = Cluster::new().await;
    let engine = cluster.engine();
    let bytes = footage(5000);
    let (item, end, sealed) = cluster.ingest(&engine, &bytes).await.expect("ingests");
    let receipt = engine.wait_for_receipt(item, sealed.seq).await.expect("a receipt");
    let verdict = verify_receipt(&receipt, Some(&mut bytes.as_slice()), None, &CustodyRecordParser).expect("verifies");
    assert_eq!((verdict.facts.item, verdict.facts.blake3, verdict.seq), (item, end.blake3, sealed.seq));
    let mut other = bytes;
    other[17] ^= 1;
    assert!(verify_receipt(&receipt, Some(&mut other.as_slice()), None, &CustodyRecordParser).is_err());
}

fn sha256(bytes: &[u8]) -> Sha256Digest {
    use sha2::Digest;
    Sha256Digest::new(sha2::Sha256::digest(bytes).into())
}

#[tokio::test]
async fn a_small_original_lies_whole_on_one_node_of_each_district() {
    let cluster = Cluster::new().await;
    let engine = cluster.engine();
    let bytes = footage(16 << 10);
    let (item, ..) = cluster.ingest(&engine, &bytes).await.expect("ingests");
    let shards = shards_of_chunk(&cluster, item, 0).await;
    let mut districts: Vec<_> = shards.iter().map(|(node, _)| (node - 1) % 3).collect();
    districts.sort_unstable();
    assert_eq!(districts, [0, 1, 2], "{shards:?}");
    assert!(shards.iter().any(|(node, _)| *node == 1), "one of them at the node that took it: {shards:?}");
    // Any one of them is enough.
    for (node, _) in &shards[1..] {
        cluster.disks[usize::try_from(node - 1).expect("few")].set_fault(disk_id_of(*node), MemoryFault::Stalled);
    }
    assert_eq!(cluster.copy_out(&engine, item).await.expect("reads"), bytes);
}

/// Two copies keep the promise, and a third costs less now than a repair later.
#[tokio::test]
async fn a_small_original_that_lacks_a_copy_goes_to_other_nodes() {
    let cluster = Cluster::new().await;
    let engine = cluster.engine();
    let (first, ..) = cluster.ingest(&engine, &footage(5000)).await.expect("ingests");
    let (lost, _) = shards_of_chunk(&cluster, first, 0).await.into_iter().find(|(node, _)| *node != 1).expect("others");
    cluster.disks[usize::try_from(lost - 1).expect("few")].set_fault(disk_id_of(lost), MemoryFault::Full);
    let (second, ..) = cluster.ingest(&engine, &footage(5001)).await.expect("ingests");
    let nodes: Vec<_> = shards_of_chunk(&cluster, second, 0).await.into_iter().map(|(node, _)| node).collect();
    assert!(nodes.len() == 3 && !nodes.contains(&lost), "{nodes:?} without {lost}");
}

#[tokio::test]
async fn committed_bytes_are_counted_into_their_volume_and_a_closed_volume_takes_no_new_chunks() {
    let cluster = Cluster::new().await;
    let engine = cluster.engine();
    let volume_of = |item| {
        let catalog = cluster.catalog.clone();
        async move {
            let rows = catalog.read().await.expect("reads");
            let id = upload::read_manifest(&*rows, item).expect("reads")[0].runs[0].volume;
            read::volume(&*rows, id).expect("reads").expect("a volume")
        }
    };
    let size = 17 * CHUNK_BYTES + 20_000;
    let (first, ..) = cluster.ingest(&engine, &footage(size)).await.expect("ingests");
    let filled = volume_of(first).await;
    assert_eq!(filled.user_bytes, size as u64);
    let close =
        strongroom_topology::Command::CloseVolume { volume: filled.id, why: strongroom_topology::CloseReason::Full };
    let node = strongroom_custody::Actor::Node(NodeId(1));
    cluster.catalog.submit(node, close.into(), None).await.expect("closes");
    let (second, ..) = cluster.ingest(&engine, &footage(20_001)).await.expect("ingests");
    assert_ne!(volume_of(second).await.id, filled.id);
}
