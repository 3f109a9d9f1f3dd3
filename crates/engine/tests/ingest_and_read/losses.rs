//! More is lost than the policy covers. What the cluster says of each item is held against what can really be read.

use std::{collections::BTreeMap, sync::Arc};

use bytes::Bytes;
use strongroom_custody::{
    Actor, Command as Custody,
    ingest::upload,
    item::{
        Description,
        loss::{self, LOSSES, RECOVERED},
        manifest::CommittedChunks,
    },
    loss::{RecoverChunks, WriteOff},
    organisation::{
        disk_transfer::TransferDisk,
        machines::{ChangeMachine, MachineChange},
    },
};
use strongroom_engine::{
    catalog::Catalog as _,
    gather::ChunkAddress,
    ingest::{AnnouncedDigests, OfferedOriginal},
    loss::{ItemCheckResult, recoverable_items},
    repair::Repairer,
    scrub::Scrubber,
};
use strongroom_machine::StoredChunk;
use strongroom_shardstore::{DiskKeeper, MemoryFault, ShardStore as _};
use strongroom_topology::{self as topology, faults, losses, moves, read};
use strongroom_types::{ChunkIndex, ItemId, NodeId, Reason, Refusal, Role, ShardIndex, limits::CHUNK_BYTES};

use crate::{
    cluster::{Cluster, NODES, actor_of_role, description, disk_id_of},
    footage,
};

fn shard_store_of(cluster: &Cluster, node: u64) -> &Arc<strongroom_shardstore::MemoryShards> {
    &cluster.disks[usize::try_from(node - 1).expect("few")]
}

fn chunks_of(cluster: &Cluster, item: ItemId) -> Vec<StoredChunk> {
    let rows = cluster.catalog.clone_rows();
    let volumes = read::volumes_page(&rows, None, 1000).expect("reads");
    let mut chunks: Vec<_> = volumes
        .iter()
        .flat_map(|volume| StoredChunk::load_all_in_volume(&rows, volume, item).expect("reads"))
        .collect();
    chunks.sort_by_key(|chunk| chunk.index);
    chunks
}

/// Removes the first shards of a chunk.
fn remove_first_shards(cluster: &Cluster, chunk: &StoredChunk, count: usize) {
    for (slot, place) in (0..).map(ShardIndex).zip(&chunk.volume.slots).take(count) {
        shard_store_of(cluster, place.node.0).remove_shard(place.disk, &chunk.address(slot));
    }
}

async fn change_machine(cluster: &Cluster, node: u64, change: MachineChange) -> Result<(), Refusal> {
    let asked = ChangeMachine { node: NodeId(node), disk: None, change, reason: "a test".to_owned(), impossible: None };
    cluster.submit(actor_of_role(Role::Ops), Box::new(asked).into()).await.map(drop)
}

async fn declare_node_lost(cluster: &Cluster, node: u64) {
    shard_store_of(cluster, node).set_fault(disk_id_of(node), MemoryFault::Unreachable);
    change_machine(cluster, node, MachineChange::LostIn(0)).await.expect("ops may");
}

async fn write_off_items_as(cluster: &Cluster, role: Role, items: &[ItemId]) -> Result<(), Refusal> {
    let command = WriteOff { items: items.to_vec(), reason: "火灾".to_owned(), archived_too: false };
    cluster.submit(actor_of_role(role), command.into()).await.map(drop)
}

/// What the leader does again and again.
async fn run_leader_duties(cluster: &Cluster) {
    let engine = cluster.engine();
    for (volume, _) in losses::volumes_with_lost_slots(&cluster.catalog.clone_rows()).expect("reads") {
        engine.mark_volume_chunks_lost(volume.id).await.expect("marks");
    }
    engine.recheck_losses().await.expect("rechecks");
    engine.abandon_empty_lost_volumes().await.expect("abandons");
    for (item, upload) in recoverable_items(&cluster.catalog.clone_rows()).expect("reads") {
        let [key, copy] = [item, upload].map(|id| cluster.catalog.item_key(id).expect("a key"));
        engine.recover_from_upload(item, &key, (upload, &copy)).await.expect("recovers");
    }
}

/// Scrubs and repairs these nodes side by side, for some minutes of the paused clock.
async fn scrub_and_repair(cluster: &Cluster, nodes: &[u64]) {
    let steer = strongroom_custody::organisation::scrub::SteerScrub { rest_ms: 0, reason: "a test".to_owned() };
    cluster.submit(actor_of_role(Role::Ops), steer.into()).await.expect("ops may");
    let work = nodes.iter().map(|node| async move {
        let (engine, keeper) =
            (cluster.engine_of_node(*node), Arc::clone(shard_store_of(cluster, *node)) as Arc<dyn DiskKeeper>);
        let (mut scrubber, mut repairer) =
            (Scrubber::new(Arc::clone(&keeper), disk_id_of(*node)), Repairer::new(keeper, disk_id_of(*node)));
        let scrub = async {
            let stat = shard_store_of(cluster, *node)
                .stat()
                .into_iter()
                .find(|stat| stat.disk == disk_id_of(*node))
                .expect("a disk");
            while scrubber.advance_if_due(&engine, &stat, &|| false).await.expect("scrubs").is_zero() {}
        };
        let repair = async {
            for _ in 0..40 {
                while repairer.repair_round(&engine, &|| false).await.expect("repairs").tried > 0 {}
                tokio::time::sleep(std::time::Duration::from_secs(2)).await;
            }
        };
        tokio::join!(scrub, repair);
    });
    futures::future::join_all(work).await;
}

fn numbered_description(number: usize) -> Description {
    Description { file_name: format!("{number}.mp4"), ..description() }
}

/// Sends a small original as a station does, while the leader works.
async fn ingest_small_original(cluster: &Cluster, number: usize, bytes: &[u8]) -> Result<ItemId, Refusal> {
    let engine = cluster.engine();
    let (data, once) = (Bytes::copy_from_slice(bytes), cluster.fresh_idempotency());
    let sent = engine.ingest_original(
        actor_of_role(Role::Station),
        numbered_description(number),
        data,
        AnnouncedDigests::default(),
        once,
    );
    let leader = async {
        loop {
            tokio::time::sleep(std::time::Duration::from_millis(500)).await;
            run_leader_duties(cluster).await;
        }
    };
    tokio::select! {
        sent = sent => sent.map(|(sealed, _)| sealed.item),
        () = leader => unreachable!("it never ends"),
    }
}

fn open_losses(cluster: &Cluster) -> Vec<ItemId> {
    loss::list_not_written_off(&cluster.catalog.clone_rows(), usize::MAX).expect("reads")
}

#[tokio::test(start_paused = true)]
async fn g1_a_lost_item_is_not_called_stored_and_comes_back_from_a_copy() {
    let cluster = Cluster::new().await;
    let (engine, bytes) = (cluster.engine(), footage(3 * CHUNK_BYTES + 99));
    let (item, _, sealed) = cluster.ingest(&engine, &bytes).await.expect("ingests");
    assert_eq!(engine.read_back_and_mark_losses(item).await, Ok(ItemCheckResult::Readable));
    let chunks = chunks_of(&cluster, item);
    [1, 3].into_iter().for_each(|index| remove_first_shards(&cluster, &chunks[index], 3));

    let waits = cluster.ingest(&engine, &bytes).await.expect_err("it is not stored");
    assert_eq!(waits.reason, Reason::ReceiptPending, "{waits:?}");
    let row = LOSSES.read(&cluster.catalog.clone_rows(), &item).expect("reads").expect("a mark");
    assert_eq!(row.chunks.chunks_within_size(bytes.len() as u64), [1, 3].map(ChunkIndex).into());

    // A node cannot put other chunks in their place.
    let upload = recoverable_items(&cluster.catalog.clone_rows()).expect("reads")[0].1;
    let run = |of| {
        upload::find_run_of_chunk(&cluster.catalog.clone_rows(), of, ChunkIndex(1)).expect("reads").expect("a run")
    };
    for (run, what, reason) in [
        (run(upload).run_of_single_chunk(ChunkIndex(1)), "another name", Reason::OriginalImmutable),
        (run(item).run_of_single_chunk(ChunkIndex(0)), "not lost", Reason::ReceiptPending),
    ] {
        let step = CommittedChunks { runs: run.into_iter().collect() };
        let forged = Custody::from(RecoverChunks { item, upload, step, archive: None, bytes: CHUNK_BYTES as u64 });
        let refused = cluster.submit(Actor::Node(NodeId(1)), forged).await.expect_err(what);
        // A node that was only slower than another leaves no refusal in the history of the item.
        assert_eq!((refused.reason, refused.record_seq > 0), (reason, reason == Reason::OriginalImmutable), "{what}");
    }

    let offered = OfferedOriginal { description: numbered_description(1), recovers: Some(item), size_bytes: None };
    let other = engine.ingest_original(
        actor_of_role(Role::Station),
        offered,
        Bytes::from("other"),
        AnnouncedDigests::default(),
        cluster.fresh_idempotency(),
    );
    assert_eq!(other.await.expect_err("no copy").reason, Reason::DigestMismatch);

    run_leader_duties(&cluster).await;
    assert_eq!(open_losses(&cluster), []);
    cluster.catalog.item_key(upload).expect_err("the copy does not outlive the recovery");
    assert!(RECOVERED.read(&cluster.catalog.clone_rows(), &item).expect("reads").is_some());
    assert_eq!(cluster.copy_out(&engine, item).await.expect("is read"), bytes);
    assert_eq!(cluster.ingest(&engine, &bytes).await.expect("is stored").2.seq, sealed.seq);
}

#[tokio::test(start_paused = true)]
async fn g1_nodes_that_are_only_silent_make_an_item_unknown_and_not_lost() {
    let cluster = Cluster::new().await;
    let engine = cluster.engine();
    let (item, ..) = cluster.ingest(&engine, &footage(CHUNK_BYTES)).await.expect("ingests");
    (4..=6).for_each(|node| shard_store_of(&cluster, node).set_fault(disk_id_of(node), MemoryFault::Unreachable));
    assert_eq!(engine.read_back_and_mark_losses(item).await.expect_err("unknown").reason, Reason::PromiseUnmet);
    assert_eq!(open_losses(&cluster), []);
}

#[tokio::test(start_paused = true)]
async fn g1_lost_chunks_do_not_keep_others_from_being_repaired() {
    let cluster = Cluster::new().await;
    let mut items = Vec::new();
    for number in 0..320 {
        items.push(ingest_small_original(&cluster, number, &footage(20_000 + number)).await.expect("ingests"));
    }
    // Scrub goes by id, so the repairable ones come last.
    items.sort();
    let (hopeless, repairable) = items.split_at(300);
    for (items, count) in [(hopeless, 3), (repairable, 1)] {
        items.iter().for_each(|item| remove_first_shards(&cluster, &chunks_of(&cluster, *item)[0], count));
    }
    scrub_and_repair(&cluster, &[1, 2, 3, 4, 5, 6]).await;
    assert_eq!(open_losses(&cluster), hopeless);
    assert_eq!(faults::queued_repair_count(&cluster.catalog.clone_rows()).expect("reads"), 0);
    for chunk in repairable.iter().flat_map(|item| chunks_of(&cluster, *item)) {
        let place = chunk.volume.slots[0];
        shard_store_of(&cluster, place.node.0)
            .get(place.disk, &chunk.address(ShardIndex(0)))
            .await
            .expect("is repaired");
    }
}

#[tokio::test(start_paused = true)]
async fn g1_a_write_off_takes_both_offices_erases_nothing_and_ends_when_the_disks_return() {
    let cluster = Cluster::new().await;
    let (engine, bytes) = (cluster.engine(), footage(CHUNK_BYTES));
    let (item, ..) = cluster.ingest(&engine, &bytes).await.expect("ingests");
    assert_eq!(
        write_off_items_as(&cluster, Role::Legal, &[item]).await.expect_err("not lost").reason,
        Reason::WrongState
    );
    for node in 4..=6 {
        declare_node_lost(&cluster, node).await;
    }
    run_leader_duties(&cluster).await;
    assert_eq!(open_losses(&cluster), [item]);
    let volume = chunks_of(&cluster, item)[0].volume.id;
    let abandon =
        || cluster.catalog.submit(Actor::Node(NodeId(1)), topology::Command::AbandonVolume(volume).into(), None);
    abandon().await.expect_err("a node alone gives nothing up");

    write_off_items_as(&cluster, Role::Ops, &[item]).await.expect_err("not their office");
    write_off_items_as(&cluster, Role::Legal, &[item]).await.expect("signs");
    assert_eq!(write_off_items_as(&cluster, Role::Legal, &[item]).await.expect_err("twice").reason, Reason::SamePerson);
    run_leader_duties(&cluster).await;
    change_machine(&cluster, 6, MachineChange::Remove).await.expect_err("one office is not enough");
    write_off_items_as(&cluster, Role::Head, &[item]).await.expect("signs");
    run_leader_duties(&cluster).await;
    change_machine(&cluster, 6, MachineChange::Remove).await.expect("holds nothing any more");
    let rows = cluster.catalog.clone_rows();
    assert_eq!(
        (open_losses(&cluster), moves::class_risks_without(&rows, &[], &[]).expect("reads")[0].unreadable),
        (vec![], 0)
    );
    assert_eq!(moves::erasable_vacated_places(&rows, 10).expect("reads"), [], "no place is released");

    // A laboratory saves the disk of the node that was removed.
    let transfer = |to| {
        Box::new(TransferDisk { disk: disk_id_of(6), to: NodeId(to), reason: "抢救".to_owned(), impossible: None })
    };
    cluster.submit(actor_of_role(Role::Ops), transfer(4).into()).await.expect_err("that node is lost");
    cluster.submit(actor_of_role(Role::Ops), transfer(3).into()).await.expect("signs");
    cluster.submit(actor_of_role(Role::Ops), transfer(3).into()).await.expect_err("twice");
    assert_eq!(chunks_of(&cluster, item)[0].volume.slot_on_node(NodeId(6)).map(drop), Some(()));
    cluster.submit(actor_of_role(Role::Security), transfer(3).into()).await.expect("signs");
    assert_eq!(chunks_of(&cluster, item)[0].volume.slot_on_node(NodeId(6)), None);

    shard_store_of(&cluster, 4).set_fault(disk_id_of(4), MemoryFault::None);
    let back = topology::Command::NoteReturn(topology::NodeReturn { node: NodeId(4), without: Vec::new() });
    cluster.catalog.submit(Actor::Node(NodeId(1)), back.into(), None).await.expect("is noted");
    run_leader_duties(&cluster).await;
    let rows = cluster.catalog.clone_rows();
    assert_eq!(LOSSES.read(&rows, &item).expect("reads"), None);
    assert!(!losses::is_abandoned(&rows, volume).expect("reads"), "its slots are looked after again");
    assert_eq!(cluster.copy_out(&cluster.engine(), item).await.expect("is read"), bytes);
}

/// `LOSSES=0..300` chooses the seeds.
#[tokio::test(start_paused = true)]
async fn g1_after_any_damage_each_item_is_readable_or_marked_and_never_both() {
    let seeds = std::env::var("LOSSES").unwrap_or_else(|_| "0..30".to_owned());
    let (first, end) = seeds.split_once("..").expect("a range");
    for seed in first.parse::<u64>().expect("a number")..end.parse().expect("a number") {
        let mut random = blake3::Hasher::new().update(&seed.to_be_bytes()).finalize_xof();
        let mut below = |end: u64| {
            let mut bytes = [0; 8];
            random.fill(&mut bytes);
            u64::from_be_bytes(bytes) % end
        };
        let (cluster, mut items) = (Cluster::new().await, BTreeMap::new());
        for number in 0..6 {
            let bytes = footage(usize::try_from(1 + below(2) * 20_000 + below(3000)).expect("small"));
            items.insert(ingest_small_original(&cluster, number, &bytes).await.expect("ingests"), (number, bytes));
        }
        for chunk in items.keys().flat_map(|item| chunks_of(&cluster, *item)) {
            for (slot, place) in (0..).map(ShardIndex).zip(&chunk.volume.slots) {
                let (store, address) = (shard_store_of(&cluster, place.node.0), chunk.address(slot));
                match below(8) {
                    0 => store.remove_shard(place.disk, &address),
                    1 => store.corrupt_shard(place.disk, &address),
                    _ => true,
                };
            }
        }
        let burnt: Vec<_> = (4..=NODES).filter(|_| below(3) == 0).collect();
        for node in &burnt {
            declare_node_lost(&cluster, *node).await;
        }
        let alive: Vec<_> = (1..=NODES).filter(|node| !burnt.contains(node)).collect();
        scrub_and_repair(&cluster, &alive).await;
        run_leader_duties(&cluster).await;

        let marked = open_losses(&cluster);
        for (item, (_, bytes)) in &items {
            match cluster.copy_out(&cluster.engine(), *item).await {
                Ok(read) => assert!(read == *bytes && !marked.contains(item), "seed {seed}: {item} is readable"),
                Err(refusal) => assert!(marked.contains(item), "seed {seed}: {item} is not marked: {refusal:?}"),
            }
        }
        // With three nodes the cluster takes no footage.
        for (item, (number, bytes)) in items.iter().filter(|_| burnt.len() < 2) {
            assert_eq!(ingest_small_original(&cluster, *number, bytes).await, Ok(*item), "seed {seed}");
            assert!(cluster.copy_out(&cluster.engine(), *item).await.as_ref() == Ok(bytes), "seed {seed}");
        }
    }
}
