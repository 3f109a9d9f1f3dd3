//! Shards that were lost, damaged or never written are made anew out of the others, without an item's key.

use std::{sync::Arc, time::Duration};

use strongroom_custody::{
    Actor, Command as Custody, Record, ingest::upload::ExpireUploads, organisation::scrub::SteerScrub,
    tick::AdvanceClock,
};
use strongroom_engine::{gather::ChunkAddress, repair::Repairer, scrub::Scrubber};
use strongroom_ledger::tree;
use strongroom_machine::StoredChunk;
use strongroom_profile::act::Act;
use strongroom_shardstore::{DiskKeeper, MemoryFault, PutShard, ShardAddress, ShardStore};
use strongroom_topology::{
    DurabilityPolicy, FaultKind, Hindrance, ScrubCounts, ScrubPosition, ScrubRow, faults, read, scrubs,
};
use strongroom_types::{
    ItemId, NodeId, Reason, RecordSeq, Role, ShardIndex,
    limits::{self, CHUNK_BYTES},
};

use crate::{
    cluster::{Cluster, actor_of_role, description, disk_id_of},
    footage,
};

/// Every chunk of an item, in order.
fn chunks_of(cluster: &Cluster, item: ItemId) -> Vec<StoredChunk> {
    let rows = cluster.catalog.clone_rows();
    let volumes = read::volumes_page(&rows, None, 100).expect("reads");
    let mut chunks: Vec<_> = volumes
        .iter()
        .flat_map(|volume| StoredChunk::load_all_in_volume(&rows, volume, item).expect("reads"))
        .collect();
    chunks.sort_by_key(|chunk| chunk.index);
    chunks
}

#[tokio::test]
async fn any_shard_is_made_anew_out_of_the_others_as_it_was() {
    let cluster = Cluster::new().await;
    let engine = cluster.engine();
    for size in [5000, 2 * CHUNK_BYTES + 77] {
        let (item, ..) = cluster.ingest(&engine, &footage(size)).await.expect("ingests");
        let chunks = chunks_of(&cluster, item);
        assert_eq!(chunks.iter().map(|chunk| chunk.plain_bytes).sum::<usize>(), size);
        for chunk in &chunks {
            for (slot, place) in (0..).map(ShardIndex).zip(&chunk.volume.slots) {
                let node = usize::try_from(place.node.0 - 1).expect("few");
                let stored = cluster.disks[node].get(place.disk, &chunk.address(slot)).await.expect("is there");
                // Its own slot is no help: that is what is to be mended.
                assert!(cluster.disks[node].remove_shard(place.disk, &chunk.address(slot)));
                let made = engine.gather_and_rebuild_shard(chunk, slot).await.expect("k others are there");
                assert_eq!((made.disk, made.address, made.chunk), (place.disk, chunk.address(slot), chunk.entry.name));
                assert!(made.payload == *stored.payload() && made.tag == stored.header().tag, "slot {slot}");
                cluster.disks[node].put(made).await.expect("is put back");
            }
        }
    }
}

#[tokio::test(start_paused = true)]
async fn a_shard_that_cannot_be_made_now_is_refused_with_what_is_missing() {
    let cluster = Cluster::new().await;
    let engine = cluster.engine();
    let (item, ..) = cluster.ingest(&engine, &footage(CHUNK_BYTES)).await.expect("ingests");
    let chunk = chunks_of(&cluster, item).remove(0);
    for place in &chunk.volume.slots[1..4] {
        let node = usize::try_from(place.node.0 - 1).expect("few");
        cluster.disks[node].set_fault(disk_id_of(place.node.0), MemoryFault::Unreachable);
    }
    let refused = engine.gather_and_rebuild_shard(&chunk, ShardIndex(0)).await.expect_err("two are left");
    assert_eq!(refused.reason, Reason::ShardsMissing, "{refused:?}");
}

/// What waits for repair, as slot and chunk, with what hinders it.
fn repair_queue(cluster: &Cluster) -> Vec<(u8, u64, Option<Hindrance>)> {
    let queue = faults::shards_awaiting_repair(&cluster.catalog.clone_rows(), 1000).expect("reads");
    queue.into_iter().map(|shard| (shard.slot.0, shard.chunk.0, shard.hindrance)).collect()
}

/// One round on every disk, each by its own node.
async fn run_repair_round_on_all_disks(cluster: &Cluster) -> u64 {
    let mut tried = 0;
    for (node, store) in (1..).zip(&cluster.disks) {
        let keeper = Arc::clone(store) as Arc<dyn DiskKeeper>;
        let mut repairer = Repairer::new(keeper, disk_id_of(node));
        tried +=
            repairer.repair_round(&cluster.engine_of_node(node), &|| false).await.expect("the catalog answers").tried;
    }
    tried
}

#[tokio::test(start_paused = true)]
async fn whatever_is_wrong_with_a_shard_its_node_makes_it_good_in_place() {
    let cluster = Cluster::new().await;
    let engine = cluster.engine();
    let bytes = footage(2 * CHUNK_BYTES + 100_000);
    let (item, ..) = cluster.ingest(&engine, &bytes).await.expect("ingests");
    let chunks = chunks_of(&cluster, item);
    // Two of each chunk: one is gone, and one lies or is corrupt.
    for chunk in &chunks {
        let at =
            |slot: u8| (&cluster.disks[node_index_of_slot(chunk, slot)], chunk.volume.slots[usize::from(slot)].disk);
        let (store, id) = at(0);
        assert!(store.remove_shard(id, &chunk.address(ShardIndex(0))));
        let (store, id) = at(1);
        let address = chunk.address(ShardIndex(1));
        let length = chunk.volume.scheme.shard_bytes(chunk.plain_bytes);
        let harmed = if chunk.index.0 == 0 {
            store.corrupt_shard(id, &address)
        } else {
            store.forge_shard_payload(id, &address, vec![7; length].into())
        };
        assert!(harmed);
    }
    assert_eq!(cluster.copy_out(&engine, item).await.expect("reads around them"), bytes);
    engine.report_faults().await.expect("the catalog answers");
    assert_eq!(repair_queue(&cluster).len(), 2 * chunks.len());

    while run_repair_round_on_all_disks(&cluster).await > 0 {}
    assert_eq!(repair_queue(&cluster), []);
    // Without two others, every mended shard is needed.
    for slot in [4, 5] {
        let place = chunks[0].volume.slots[slot];
        cluster.disks[usize::try_from(place.node.0 - 1).expect("few")].set_fault(place.disk, MemoryFault::Unreachable);
    }
    assert_eq!(cluster.copy_out(&engine, item).await.expect("reads"), bytes);
}

#[tokio::test(start_paused = true)]
async fn a_report_that_arrives_after_the_repair_is_dropped_and_new_damage_is_not() {
    let cluster = Cluster::new().await;
    let (item, ..) = cluster.ingest(&cluster.engine(), &footage(CHUNK_BYTES)).await.expect("ingests");
    let chunk = chunks_of(&cluster, item).remove(0);
    let (store, id) = (&cluster.disks[node_index_of_slot(&chunk, 0)], chunk.volume.slots[0].disk);
    let faults = || {
        let rows = cluster.catalog.clone_rows();
        let stored = (0..tree::size(&rows).expect("reads"))
            .filter_map(|seq| tree::read_verified_record(&rows, RecordSeq(seq)).expect("reads"));
        stored.filter(|stored| Record::from_bytes(&stored.record).expect("a record").act == Act::ShardFault).count()
    };
    for damage in 1..=2 {
        assert!(store.corrupt_shard(id, &chunk.address(ShardIndex(0))));
        let [first, late] = [1, 2].map(|node| cluster.engine_of_node(node));
        for reader in [&first, &late] {
            cluster.copy_out(reader, item).await.expect("reads around it");
            assert_eq!(reader.bad_shards().unreported_count(), 1);
        }
        first.report_faults().await.expect("the catalog answers");
        assert_eq!((faults(), repair_queue(&cluster).len()), (damage, 1));
        while run_repair_round_on_all_disks(&cluster).await > 0 {}
        late.report_faults().await.expect("the catalog answers");
        assert_eq!((faults(), repair_queue(&cluster).len()), (damage, 0));
    }
}

#[tokio::test(start_paused = true)]
async fn what_cannot_be_mended_says_why_and_what_is_disposed_of_needs_no_repair() {
    let cluster = Cluster::new().await;
    let engine = cluster.engine();
    let station = actor_of_role(Role::Station);
    let opened = engine.open_upload(station.clone(), description(), cluster.fresh_idempotency()).await.expect("opens");
    let mut stream = engine.resume_upload(station, opened.item).await.expect("resumes");
    stream.push(0, footage(CHUNK_BYTES).into()).await.expect("takes");
    stream.finish().await.expect("is committed, and not sealed");
    let chunk = chunks_of(&cluster, opened.item).remove(0);
    for slot in 0..2 {
        let address = chunk.address(ShardIndex(slot));
        let place = chunk.volume.slots[usize::from(slot)];
        assert!(cluster.disks[node_index_of_slot(&chunk, slot)].remove_shard(place.disk, &address));
    }
    // This one may come back. If it were gone too, the chunk would be marked lost and leave the queue.
    cluster.disks[node_index_of_slot(&chunk, 2)].set_fault(chunk.volume.slots[2].disk, MemoryFault::Unreachable);
    let refused = engine.gather_and_rebuild_shard(&chunk, ShardIndex(0)).await.expect_err("three are left");
    assert_eq!(refused.reason, Reason::ShardsMissing);
    engine.report_faults().await.expect("the catalog answers");
    // The one that was to be made was not looked at.
    let stuck = Some(Hindrance::TooFewShards);
    run_repair_round_on_all_disks(&cluster).await;
    assert_eq!(repair_queue(&cluster)[0], (1, 0, stuck));

    // Soon at first, since the others may only restart, and then once a minute.
    let place = chunk.volume.slots[1];
    let mut repairer =
        Repairer::new(Arc::clone(&cluster.disks[node_index_of_slot(&chunk, 1)]) as Arc<dyn DiskKeeper>, place.disk);
    let its_engine = cluster.engine_of_node(place.node.0);
    for (later_ms, tried) in [(0, 1), (1000, 0), (2000, 1), (600_000, 1), (59_000, 0), (1000, 1)] {
        cluster.clock.advance(later_ms);
        assert_eq!(
            repairer.repair_round(&its_engine, &|| false).await.expect("answers").tried,
            tried,
            "{later_ms} ms later"
        );
    }

    let week = AdvanceClock { by_ms: limits::UPLOAD_EXPIRY_MS, reason: "a test".to_owned() };
    cluster.submit(actor_of_role(Role::Ops), Custody::AdvanceClock(week)).await.expect("a trial");
    let expire = Custody::ExpireUploads(ExpireUploads { limit: 9 });
    cluster.submit(Actor::Node(NodeId(1)), expire).await.expect("expires it");
    while run_repair_round_on_all_disks(&cluster).await > 0 {}
    assert_eq!(repair_queue(&cluster), [], "its upload has expired");
}

#[tokio::test(start_paused = true)]
async fn what_a_chunk_counted_without_is_made_good_once_the_disk_is_back() {
    let cluster = Cluster::with_durability_policy(DurabilityPolicy::SurviveNode).await;
    let engine = cluster.engine();
    cluster.disks[2].set_fault(disk_id_of(3), MemoryFault::Stalled);
    let bytes = footage(3 * CHUNK_BYTES);
    let (item, ..) = cluster.ingest(&engine, &bytes).await.expect("ingests");
    let absent = repair_queue(&cluster);
    assert!(!absent.is_empty(), "the first chunk counted without node 3");
    let faults = cluster.catalog.clone_rows();
    assert!(faults::shards_awaiting_repair(&faults, 9).expect("reads").iter().all(|bad| bad.kind == FaultKind::Absent));
    // A reader asks the others first.
    let (_, gets) = cluster.disks[2].put_and_get_counts(disk_id_of(3));
    assert_eq!(cluster.copy_out(&engine, item).await.expect("reads"), bytes);
    assert_eq!(cluster.disks[2].put_and_get_counts(disk_id_of(3)).1, gets);
    cluster.disks[2].set_fault(disk_id_of(3), MemoryFault::None);
    while run_repair_round_on_all_disks(&cluster).await > 0 {}
    assert_eq!(repair_queue(&cluster), []);
    for chunk in chunks_of(&cluster, item) {
        for (slot, place) in (0..).map(ShardIndex).zip(&chunk.volume.slots) {
            let store = &cluster.disks[node_index_of_slot(&chunk, slot.0)];
            store.get(place.disk, &chunk.address(slot)).await.expect("every shard is there");
        }
    }
}

fn node_index_of_slot(chunk: &StoredChunk, slot: u8) -> usize {
    usize::try_from(chunk.volume.slots[usize::from(slot)].node.0 - 1).expect("few")
}

/// Takes the pass through a disk on until it rests; answers for how long.
async fn scrub_until_rest(cluster: &Cluster, scrubber: &mut Scrubber, node: u64) -> Duration {
    let engine = cluster.engine_of_node(node);
    loop {
        let stat = cluster.disks[usize::try_from(node - 1).expect("few")].stat().remove(0);
        let wait = scrubber.advance_if_due(&engine, &stat, &|| false).await.expect("goes on");
        if !wait.is_zero() {
            return wait;
        }
    }
}

fn scrubber(cluster: &Cluster, node: u64) -> Scrubber {
    let store = &cluster.disks[usize::try_from(node - 1).expect("few")];
    Scrubber::new(Arc::clone(store) as Arc<dyn DiskKeeper>, disk_id_of(node))
}

fn scrub_progress_of(cluster: &Cluster, node: u64) -> ScrubRow {
    scrubs::progress_of_disk(&cluster.catalog.clone_rows(), disk_id_of(node)).expect("reads").expect("a pass")
}

#[tokio::test(start_paused = true)]
async fn a_scrub_finds_what_is_missing_corrupt_and_named_by_nothing_and_takes_its_time() {
    let cluster = Cluster::new().await;
    let engine = cluster.engine();
    let (item, ..) = cluster.ingest(&engine, &footage(6 * CHUNK_BYTES)).await.expect("ingests");
    let chunks = chunks_of(&cluster, item);
    let node = chunks[0].volume.slots[2].node.0;
    let store = &cluster.disks[usize::try_from(node - 1).expect("few")];
    let address = |chunk: usize| chunks[chunk].address(ShardIndex(2));
    assert!(store.remove_shard(disk_id_of(node), &address(1)) && store.corrupt_shard(disk_id_of(node), &address(4)));
    let stray = store.get(disk_id_of(node), &address(0)).await.expect("is there");
    let (header, payload) = stray.into_parts();
    let nobody = ShardAddress { item: ItemId::new([0xee; 16]), ..header.address };
    let put = PutShard {
        disk: disk_id_of(node),
        address: nobody,
        chunk: header.chunk,
        tag: header.tag,
        sealed_bytes: header.sealed_bytes,
        payload,
        payload_crc32c: None,
    };
    store.put(put).await.expect("is put");

    let mut first = scrubber(&cluster, node);
    assert!(!scrub_until_rest(&cluster, &mut first, node).await.is_zero(), "nothing is due at once");
    assert_eq!(scrub_progress_of(&cluster, node).counts, ScrubCounts::default());
    cluster.clock.advance(limits::SCRUB_PASS_MS / 2);
    scrub_until_rest(&cluster, &mut first, node).await;
    assert_ne!(scrub_progress_of(&cluster, node).place, ScrubPosition::Done, "half of the time is over");
    // Another process goes on where this one said it was.
    cluster.clock.advance(limits::SCRUB_PASS_MS);
    let mut second = scrubber(&cluster, node);
    scrub_until_rest(&cluster, &mut second, node).await;
    let counts = scrub_progress_of(&cluster, node).finished.expect("it was finished").counts;
    assert_eq!((counts.shards, counts.missing, counts.corrupt, counts.extra, counts.misplaced), (6, 1, 1, 1, 0));
    assert_eq!(repair_queue(&cluster), [(2, 1, None), (2, 4, None)], "both wait for repair");
    assert!(store.shard_addresses(disk_id_of(node)).contains(&nobody), "what nothing names is not touched");
}

#[tokio::test(start_paused = true)]
async fn a_disk_that_comes_back_empty_is_looked_through_at_once() {
    let cluster = Cluster::new().await;
    let (item, ..) = cluster.ingest(&cluster.engine(), &footage(3 * CHUNK_BYTES)).await.expect("ingests");
    let node = chunks_of(&cluster, item)[0].volume.slots[2].node.0;
    scrub_until_rest(&cluster, &mut scrubber(&cluster, node), node).await;
    assert_eq!(scrub_progress_of(&cluster, node).finished, None, "a whole disk takes its time");
    let store = &cluster.disks[usize::try_from(node - 1).expect("few")];
    assert!(
        store.shard_addresses(disk_id_of(node)).iter().all(|address| store.remove_shard(disk_id_of(node), address))
    );
    cluster.clock.advance(1000);
    scrub_until_rest(&cluster, &mut scrubber(&cluster, node), node).await;
    assert_eq!(scrub_progress_of(&cluster, node).finished.expect("at once").counts.missing, 3);
    assert_eq!(repair_queue(&cluster).len(), 3);
}

#[tokio::test(start_paused = true)]
async fn operators_begin_a_pass_and_let_it_rest() {
    let cluster = Cluster::new().await;
    let engine = cluster.engine();
    cluster.ingest(&engine, &footage(3 * CHUNK_BYTES)).await.expect("ingests");
    let mut scrubber = scrubber(&cluster, 2);
    scrub_until_rest(&cluster, &mut scrubber, 2).await;
    let steer = |rest_ms| Custody::SteerScrub(SteerScrub { rest_ms, reason: "a test".to_owned() });
    cluster.submit(actor_of_role(Role::Ops), steer(0)).await.expect("is asked for");
    cluster.submit(actor_of_role(Role::Ops), steer(3600 * 1000)).await.expect("rests");
    scrub_until_rest(&cluster, &mut scrubber, 2).await;
    assert_ne!(scrub_progress_of(&cluster, 2).place, ScrubPosition::Done, "it rests");
    let later = AdvanceClock { by_ms: 3600 * 1000, reason: "a test".to_owned() };
    cluster.submit(actor_of_role(Role::Ops), Custody::AdvanceClock(later)).await.expect("a trial");
    scrub_until_rest(&cluster, &mut scrubber, 2).await;
    let done = scrub_progress_of(&cluster, 2);
    assert_eq!((done.place, done.asked_for, done.counts.shards), (ScrubPosition::Done, true, 3), "at once");
    scrub_until_rest(&cluster, &mut scrubber, 2).await;
    assert_eq!(scrub_progress_of(&cluster, 2), done, "once");
}

#[tokio::test(start_paused = true)]
async fn a_repair_that_becomes_urgent_waits_for_no_limit() {
    let cluster = Cluster::new().await;
    let (item, ..) = cluster.ingest(&cluster.engine(), &footage(100_000)).await.expect("ingests");
    let chunk = chunks_of(&cluster, item).remove(0);
    let lose = async |slot: u8| {
        let (reader, place) = (cluster.engine(), chunk.volume.slots[usize::from(slot)]);
        assert!(
            cluster.disks[node_index_of_slot(&chunk, slot)].remove_shard(place.disk, &chunk.address(ShardIndex(slot)))
        );
        cluster.copy_out(&reader, item).await.expect("reads around it");
        reader.report_faults().await.expect("the catalog answers");
    };
    lose(0).await;
    let place = chunk.volume.slots[0];
    let mut repairer = Repairer::new(Arc::clone(&cluster.disks[node_index_of_slot(&chunk, 0)]) as _, place.disk);
    let (engine, minute) = (crate::lines::engine_with_starved_line(&cluster, place.node.0), Duration::from_secs(60));
    let mut repair =
        Box::pin(async { while repairer.repair_round(&engine, &|| false).await.expect("runs").shards == 0 {} });
    assert!(tokio::time::timeout(minute, &mut repair).await.is_err(), "it keeps to the limit");
    lose(1).await;
    tokio::time::timeout(minute, repair).await.expect("is urgent");
}
