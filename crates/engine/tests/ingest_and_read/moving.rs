//! Slots go to another node, in memory: copied or made anew, resumed where they stood, and nothing that came meanwhile is missed.

use std::{sync::Arc, time::Duration};

use bytes::Bytes;
use strongroom_custody::{
    Actor, Command as Custody,
    disposal::erasure::{self, ReleaseSlots},
    ingest::upload,
    organisation::machines::{ChangeMachine, MachineChange},
};
use strongroom_engine::{
    Catalog, Engine,
    gather::ChunkAddress,
    ingest::{AnnouncedDigests, UploadStream},
    moves::{MoveError, MoveResources, Progress},
};
use strongroom_machine::StoredChunk;
use strongroom_shardstore::{DiskKeeper, MemoryFault};
use strongroom_topology::{DurabilityPolicy, MoveRow, NodeReturn, PlanMoves, VolumeRow, moves, read};
use strongroom_types::{Clock as _, ItemId, NodeId, Reason, Role, ShardIndex, limits::CHUNK_BYTES};

use crate::{
    cluster::{Cluster, actor_of_role, description, disk_id_of},
    footage,
};

/// The node that is free: it does not answer while the footage comes in.
const FREE: u64 = 6;
const LATER_MS: i64 = 60_000;

fn set_fault(cluster: &Cluster, node: u64, fault: MemoryFault) {
    cluster.disks[usize::try_from(node - 1).expect("few")].set_fault(disk_id_of(node), fault);
}

async fn change_machine(cluster: &Cluster, node: u64, change: MachineChange) {
    let reason = "a test".to_owned();
    let asked = ChangeMachine { node: NodeId(node), disk: None, change, reason, impossible: None };
    cluster.submit(actor_of_role(Role::Ops), Custody::ChangeMachine(Box::new(asked))).await.expect("ops may");
}

/// Plans what has to move, as the leader does.
async fn plan_moves(cluster: &Cluster) -> Vec<MoveRow> {
    let waiting = moves::volumes_waiting_to_move(&cluster.catalog.clone_rows(), &PlanMoves::default()).expect("reads");
    let volumes = waiting.iter().map(|one| one.volume).collect();
    let command = strongroom_topology::Command::PlanMoves(PlanMoves { volumes, ..PlanMoves::default() });
    cluster.catalog.submit(Actor::Node(NodeId(1)), command.into(), None).await.expect("is planned");
    moves::moves_under_way(&cluster.catalog.clone_rows()).expect("reads")
}

fn move_resources_of(cluster: &Cluster, node: u64) -> MoveResources {
    let disks = Arc::clone(&cluster.disks[usize::try_from(node - 1).expect("few")]);
    MoveResources::new(disks as Arc<dyn DiskKeeper>, || false)
}

async fn run_planned_move(cluster: &Cluster, engine: &Engine, row: &MoveRow) -> Result<bool, MoveError> {
    let place = move_resources_of(cluster, row.to.node.0);
    engine.run_moves_noting_hangs(&place, row.volume, &Progress::default()).await
}

/// Plans and works off until nothing has to move.
async fn run_moves_until_settled(cluster: &Cluster) {
    for _ in 0..20 {
        let planned = plan_moves(cluster).await;
        if planned.is_empty() {
            return;
        }
        for row in planned {
            let engine = cluster.engine_of_node(row.to.node.0);
            assert!(run_planned_move(cluster, &engine, &row).await.expect("gets on"), "{row:?}");
        }
    }
    panic!("slots go in circles");
}

fn volumes(cluster: &Cluster) -> Vec<VolumeRow> {
    read::volumes_page(&cluster.catalog.clone_rows(), None, 100).expect("reads")
}

fn volume_of_move(cluster: &Cluster, row: &MoveRow) -> VolumeRow {
    read::volume(&cluster.catalog.clone_rows(), row.volume).expect("reads").expect("a volume")
}

/// Every shard of an item is where it belongs now.
fn assert_all_shards_in_place(cluster: &Cluster, item: ItemId) {
    let rows = cluster.catalog.clone_rows();
    let mut shards = 0;
    for volume in volumes(cluster) {
        for chunk in StoredChunk::load_all_in_volume(&rows, &volume, item).expect("reads") {
            for (slot, place) in (0..).map(ShardIndex).zip(&volume.slots) {
                let store = &cluster.disks[usize::try_from(place.node.0 - 1).expect("few")];
                assert!(store.shard_addresses(place.disk).contains(&chunk.address(slot)), "{} {slot}", chunk.index);
                shards += 1;
            }
        }
    }
    assert!(shards > 0, "there is something of it");
}

/// A cluster with two originals, large and small, on five nodes of six.
async fn cluster_with_two_originals() -> (Cluster, Vec<(ItemId, Vec<u8>)>) {
    cluster_with_originals_of_size(6).await
}

async fn cluster_with_originals_of_size(full_chunks: usize) -> (Cluster, Vec<(ItemId, Vec<u8>)>) {
    let cluster = Cluster::new().await;
    set_fault(&cluster, FREE, MemoryFault::Unreachable);
    let engine = cluster.engine();
    let mut items = Vec::new();
    for size in [full_chunks * CHUNK_BYTES + 77, 5000] {
        let bytes = footage(size);
        engine.health().note_call_failed(NodeId(FREE), cluster.clock.boottime_ms());
        let (item, ..) = cluster.ingest(&engine, &bytes).await.expect("ingests");
        items.push((item, bytes));
    }
    set_fault(&cluster, FREE, MemoryFault::None);
    cluster.clock.advance(LATER_MS);
    assert!(volumes(&cluster).iter().all(|volume| volume.slot_on_node(NodeId(FREE)).is_none()), "it is free");
    (cluster, items)
}

async fn assert_items_read_back(cluster: &Cluster, items: &[(ItemId, Vec<u8>)]) {
    let engine = cluster.engine();
    for (item, bytes) in items {
        assert!(cluster.copy_out(&engine, *item).await.expect("reads") == *bytes, "{item} is as it was");
    }
}

#[tokio::test(start_paused = true)]
async fn what_a_lost_node_held_is_made_anew_on_another_and_survives_two_more_losses() {
    let (cluster, items) = cluster_with_two_originals().await;
    set_fault(&cluster, 3, MemoryFault::Unreachable);
    change_machine(&cluster, 3, MachineChange::LostIn(0)).await;
    run_moves_until_settled(&cluster).await;
    for (item, _) in &items {
        assert_all_shards_in_place(&cluster, *item);
    }
    for node in [1, 5] {
        set_fault(&cluster, node, MemoryFault::Unreachable);
    }
    assert_items_read_back(&cluster, &items).await;
}

#[tokio::test(start_paused = true)]
async fn a_drained_node_is_copied_without_asking_the_others() {
    let (cluster, items) = cluster_with_two_originals().await;
    let gets = |node: usize| cluster.disks[node - 1].put_and_get_counts(disk_id_of(node as u64)).1;
    let before: Vec<_> = (1..=4).map(gets).collect();
    change_machine(&cluster, 5, MachineChange::Drain).await;
    run_moves_until_settled(&cluster).await;
    for node in 1..=4 {
        assert_eq!(gets(node), before[node - 1], "node {node} was not asked");
    }
    for (item, _) in &items {
        assert_all_shards_in_place(&cluster, *item);
    }
    // The old place is released by a record, and then its disks are ordered to erase it.
    assert!(!moves::erasable_vacated_places(&cluster.catalog.clone_rows(), 9).expect("reads").is_empty());
    let release = Custody::ReleaseSlots(ReleaseSlots::default());
    cluster.submit(Actor::Node(NodeId(1)), release).await.expect("is released");
    let state = cluster.catalog.clone_rows();
    assert!(moves::erasable_vacated_places(&state, 9).expect("reads").is_empty());
    let orders = erasure::orders_after(&state, None, 99).expect("reads");
    assert!(orders.iter().any(|(_, order)| order.list.targets().iter().all(|target| target.is_vacated_slot())));
    change_machine(&cluster, 5, MachineChange::Remove).await;
    set_fault(&cluster, 5, MemoryFault::Unreachable);
    assert_items_read_back(&cluster, &items).await;
}

#[tokio::test(start_paused = true)]
async fn a_move_that_was_broken_off_goes_on_where_it_stood() {
    let (cluster, items) = cluster_with_originals_of_size(10).await;
    change_machine(&cluster, 3, MachineChange::Drain).await;
    let planned = plan_moves(&cluster).await;
    let large = items[0].0;
    let state = cluster.catalog.clone_rows();
    let has_large = |row: &&MoveRow| {
        let volume = read::volume(&state, row.volume).expect("reads").expect("a volume");
        !StoredChunk::load_all_in_volume(&state, &volume, large).expect("reads").is_empty()
    };
    let row = *planned.iter().find(has_large).expect("a slot of it moves");
    let engine = cluster.engine_of_node(row.to.node.0);
    let target = usize::try_from(row.to.node.0 - 1).expect("few");
    // Eight shards come at a time, and after the first of them the work ends.
    set_fault(&cluster, 3, MemoryFault::Slow(Duration::from_millis(100)));
    let working = run_planned_move(&cluster, &engine, &row);
    assert!(tokio::time::timeout(Duration::from_millis(150), working).await.is_err(), "it was broken off");
    assert!(!cluster.disks[target].shard_addresses(row.to.disk).is_empty());
    let (puts, _) = cluster.disks[target].put_and_get_counts(row.to.disk);
    let total = StoredChunk::load_all_in_volume(
        &state,
        &volumes(&cluster)[usize::try_from(row.volume.0 - 1).expect("few")],
        large,
    );
    let total = total.expect("reads").len() as u64;
    assert!(run_planned_move(&cluster, &engine, &row).await.expect("gets on"));
    let (after, _) = cluster.disks[target].put_and_get_counts(row.to.disk);
    assert!(after - puts < total, "what was there is not brought again: {puts}, then {after} of {total}");
    run_moves_until_settled(&cluster).await;
    assert_all_shards_in_place(&cluster, large);
}

/// Others have one shard too few of a chunk. What a lost node brings back completes it where its slot went, although another slot has
/// moved since.
#[tokio::test(start_paused = true)]
async fn the_last_shard_that_there_is_comes_back_with_the_node_that_has_it() {
    let (cluster, items) = cluster_with_two_originals().await;
    let (state, large) = (cluster.catalog.clone_rows(), items[0].0);
    let chunks = |volume: &VolumeRow| StoredChunk::load_all_in_volume(&state, volume, large).expect("reads");
    let volume = volumes(&cluster).into_iter().find(|volume| chunks(volume).len() > 3).expect("a volume of it");
    let chunk = chunks(&volume).remove(0);
    for node in [1, 2] {
        let slot = volume.slot_on_node(NodeId(node)).expect("five nodes");
        let store = &cluster.disks[usize::try_from(node - 1).expect("few")];
        assert!(store.remove_shard(disk_id_of(node), &chunk.address(slot)));
    }
    set_fault(&cluster, 3, MemoryFault::Unreachable);
    change_machine(&cluster, 3, MachineChange::LostIn(0)).await;
    let of_volume = |planned: Vec<MoveRow>| planned.into_iter().find(|row| row.volume == volume.id).expect("it moves");
    let lost = of_volume(plan_moves(&cluster).await);
    assert_eq!((lost.from.node, lost.to.node), (NodeId(3), NodeId(FREE)));
    let engine = cluster.engine_of_node(FREE);
    assert!(!run_planned_move(&cluster, &engine, &lost).await.expect("gets on"), "a shard is missing");

    set_fault(&cluster, 3, MemoryFault::None);
    cluster.clock.advance(LATER_MS);
    let back = strongroom_topology::Command::NoteReturn(NodeReturn { node: NodeId(3), without: Vec::new() });
    cluster.catalog.submit(Actor::Node(NodeId(1)), back.into(), None).await.expect("is noted");
    change_machine(&cluster, 5, MachineChange::Drain).await;
    let drained = of_volume(plan_moves(&cluster).await);
    assert_eq!((drained.from.node, drained.to.node), (NodeId(5), NodeId(3)), "the only place that is free");
    assert!(run_planned_move(&cluster, &engine, &lost).await.expect("gets on"), "the old place is asked");
    assert!(run_planned_move(&cluster, &cluster.engine_of_node(3), &drained).await.expect("gets on"));
    assert!(
        moves::unfinished_moves(&cluster.catalog.clone_rows())
            .expect("reads")
            .iter()
            .all(|row| row.volume != volume.id)
    );
    assert_items_read_back(&cluster, &items).await;
}

/// The first was planned to go while the others were only away. Its empty successor counted as a good slot, and so on for each of them.
#[tokio::test(start_paused = true)]
async fn nodes_that_are_lost_one_after_the_other_keep_their_slots_while_nothing_can_be_made() {
    let (cluster, items) = cluster_with_two_originals().await;
    let lose = async |node| {
        set_fault(&cluster, node, MemoryFault::Unreachable);
        change_machine(&cluster, node, MachineChange::LostIn(0)).await;
    };
    lose(3).await;
    let planned = plan_moves(&cluster).await;
    lose(1).await;
    lose(2).await;
    for row in &planned {
        run_planned_move(&cluster, &cluster.engine_of_node(row.to.node.0), row).await.expect("gets on");
    }
    let with_footage: Vec<_> = volumes(&cluster).into_iter().filter(|volume| volume.user_bytes > 0).collect();
    assert!(!with_footage.is_empty() && with_footage.iter().all(|volume| volume.slot_on_node(NodeId(3)).is_some()));
    set_fault(&cluster, 3, MemoryFault::None);
    assert_items_read_back(&cluster, &items).await;
}

/// Their nodes answered, so what the two disks held was taken for missing, and the slot moved with the few shards that had come.
#[tokio::test(start_paused = true)]
async fn a_slot_does_not_move_half_empty_while_disks_of_nodes_that_answer_cannot_be_read() {
    let (cluster, items) = cluster_with_originals_of_size(10).await;
    set_fault(&cluster, 3, MemoryFault::Unreachable);
    change_machine(&cluster, 3, MachineChange::LostIn(0)).await;
    let (planned, engine) = (plan_moves(&cluster).await, cluster.engine_of_node(FREE));
    let row = planned.iter().max_by_key(|row| volume_of_move(&cluster, row).user_bytes).expect("slots move");
    let set_both = |fault| [1, 2].map(|node| set_fault(&cluster, node, fault));
    set_both(MemoryFault::Slow(Duration::from_millis(100)));
    tokio::time::timeout(Duration::from_millis(150), run_planned_move(&cluster, &engine, row))
        .await
        .expect_err("broken off");
    assert!(!cluster.disks[5].shard_addresses(row.to.disk).is_empty(), "some have come");
    set_both(MemoryFault::Unreadable);
    assert!(matches!(run_planned_move(&cluster, &engine, row).await, Err(MoveError::Later(_))));
    assert!(volume_of_move(&cluster, row).slot_on_node(NodeId(3)).is_some());
    set_both(MemoryFault::None);
    run_moves_until_settled(&cluster).await;
    assert_all_shards_in_place(&cluster, items[0].0);
}

/// Node 3 is lost, and nodes 1 and 2 cannot read their shards of one chunk of the volume that is to move.
async fn with_one_unreadable_chunk() -> (Cluster, Vec<(ItemId, Vec<u8>)>, MoveRow) {
    let (cluster, items) = cluster_with_originals_of_size(24).await;
    set_fault(&cluster, 3, MemoryFault::Unreachable);
    change_machine(&cluster, 3, MachineChange::LostIn(0)).await;
    let row = plan_moves(&cluster)
        .await
        .into_iter()
        .max_by_key(|row| volume_of_move(&cluster, row).user_bytes)
        .expect("slots move");
    let chunks =
        StoredChunk::load_all_in_volume(&cluster.catalog.clone_rows(), &volume_of_move(&cluster, &row), items[0].0)
            .expect("reads");
    for node in [1, 2] {
        set_fault(&cluster, node, MemoryFault::UnreadableAt(chunks[1].index));
    }
    (cluster, items, row)
}

/// Each look ended with "later", so the slot never moved and no other slot of its volume was planned.
#[tokio::test(start_paused = true)]
async fn a_slot_moves_without_one_unreadable_chunk_and_gets_it_when_the_old_place_returns() {
    let (cluster, items, row) = with_one_unreadable_chunk().await;
    let engine = cluster.engine_of_node(FREE);
    assert!(!run_planned_move(&cluster, &engine, &row).await.expect("gets on"), "the old place may have the one shard");
    assert!(volume_of_move(&cluster, &row).slot_on_node(NodeId(FREE)).is_some());
    engine.report_faults().await.expect("the catalog answers");
    set_fault(&cluster, 3, MemoryFault::None);
    cluster.clock.advance(LATER_MS);
    assert!(run_planned_move(&cluster, &engine, &row).await.expect("gets on"));
    assert_items_read_back(&cluster, &items).await;
}

/// The queue of bad shards is short, so only the move itself remembers all that is missing.
#[tokio::test(start_paused = true)]
async fn a_move_does_not_end_while_disks_cannot_be_read_although_the_old_place_has_nothing() {
    let (cluster, items, row) = with_one_unreadable_chunk().await;
    cluster.disks[2].wipe_disk(disk_id_of(3));
    set_fault(&cluster, 3, MemoryFault::None);
    assert!(!run_planned_move(&cluster, &cluster.engine_of_node(FREE), &row).await.expect("gets on"));
    for node in [1, 2] {
        set_fault(&cluster, node, MemoryFault::None);
    }
    run_moves_until_settled(&cluster).await;
    assert_all_shards_in_place(&cluster, items[0].0);
}

/// After a short outage, the most endangered volumes still counted as stalled and had to share one worker.
#[tokio::test(start_paused = true)]
async fn a_move_no_longer_counts_as_stalled_once_a_shard_arrives() {
    let (cluster, _) = cluster_with_originals_of_size(24).await;
    set_fault(&cluster, 3, MemoryFault::Unreachable);
    change_machine(&cluster, 3, MachineChange::LostIn(0)).await;
    let (planned, engine) = (plan_moves(&cluster).await, cluster.engine_of_node(FREE));
    let row = planned.iter().max_by_key(|row| volume_of_move(&cluster, row).user_bytes).expect("slots move");
    let (place, progress) = (move_resources_of(&cluster, FREE), Progress::default());
    let set_both = |fault| [1, 2].map(|node| set_fault(&cluster, node, fault));
    set_both(MemoryFault::Unreachable);
    engine.run_moves_noting_hangs(&place, row.volume, &progress).await.expect_err("too few answer");
    assert!(progress.failed_rebuild_count() > 0);
    cluster.clock.advance(LATER_MS);
    set_both(MemoryFault::Slow(Duration::from_millis(100)));
    let working = engine.run_moves_noting_hangs(&place, row.volume, &progress);
    tokio::time::timeout(Duration::from_millis(150), working).await.expect_err("broken off");
    assert_eq!((progress.failed_rebuild_count(), progress.bytes_written() > 0), (0, true));
}

/// Every volume for that disk blocked a worker for a minute, again and again.
#[tokio::test(start_paused = true)]
async fn a_disk_that_hung_is_left_alone_for_some_minutes_and_its_moves_count_as_stalled() {
    let (cluster, _) = cluster_with_two_originals().await;
    change_machine(&cluster, 3, MachineChange::Drain).await;
    let (row, engine) = (plan_moves(&cluster).await[0], cluster.engine_of_node(FREE));
    let (place, progress) = (move_resources_of(&cluster, FREE), Progress::default());
    let look = || engine.run_moves_noting_hangs(&place, row.volume, &progress);
    set_fault(&cluster, FREE, MemoryFault::Stalled);
    assert!(matches!(look().await, Err(MoveError::Hangs(_))));
    let again = tokio::time::timeout(Duration::from_secs(1), look()).await;
    assert!(matches!(again, Ok(Err(MoveError::Hangs(_)))) && progress.failed_rebuild_count() > 0, "{again:?}");
    set_fault(&cluster, FREE, MemoryFault::None);
    tokio::time::sleep(Duration::from_secs(300)).await;
    assert!(look().await.expect("gets on"));
}

#[tokio::test(start_paused = true)]
async fn a_disk_whose_reads_hang_is_drained_out_of_the_others() {
    let (cluster, items) = cluster_with_two_originals().await;
    change_machine(&cluster, 3, MachineChange::Drain).await;
    set_fault(&cluster, 3, MemoryFault::Stalled);
    run_moves_until_settled(&cluster).await;
    for (item, _) in &items {
        assert_all_shards_in_place(&cluster, *item);
    }
}

#[tokio::test(start_paused = true)]
async fn a_disk_whose_writes_hang_does_not_keep_the_lanes_of_its_node() {
    let (cluster, _) = cluster_with_two_originals().await;
    change_machine(&cluster, 3, MachineChange::Drain).await;
    let row = plan_moves(&cluster).await[0];
    let engine = cluster.engine_of_node(FREE);
    // The new place is looked at first, and hangs by the time that the old one answers.
    set_fault(&cluster, 3, MemoryFault::Slow(Duration::from_secs(1)));
    let hang = async {
        tokio::time::sleep(Duration::from_millis(500)).await;
        set_fault(&cluster, FREE, MemoryFault::Stalled);
    };
    let working = tokio::time::timeout(Duration::from_secs(600), run_planned_move(&cluster, &engine, &row));
    let (ended, ()) = tokio::join!(working, hang);
    assert!(matches!(ended, Ok(Err(MoveError::Hangs(_)))), "{ended:?}");
}

#[tokio::test(start_paused = true)]
async fn a_disk_that_takes_nothing_is_left_for_another_and_what_returns_is_kept() {
    let (cluster, items) = cluster_with_two_originals().await;
    change_machine(&cluster, 3, MachineChange::Drain).await;
    let row = plan_moves(&cluster).await[0];
    set_fault(&cluster, row.to.node.0, MemoryFault::Full);
    let engine = cluster.engine_of_node(row.to.node.0);
    assert!(matches!(run_planned_move(&cluster, &engine, &row).await, Err(MoveError::Put(_))));
    engine.abort_move(row.volume).await.expect("is given up");
    assert!(moves::move_of_volume(&cluster.catalog.clone_rows(), row.volume).expect("reads").is_none());
    set_fault(&cluster, row.to.node.0, MemoryFault::None);
    change_machine(&cluster, 3, MachineChange::Undrain).await;
    assert_eq!(plan_moves(&cluster).await, []);
    assert_items_read_back(&cluster, &items).await;
    for (item, _) in &items {
        assert_all_shards_in_place(&cluster, *item);
    }
}

/// A stream whose first chunk was durable, and not committed, when a slot of its volume went to the node that was free.
async fn stream_overtaken_by_move(promise: DurabilityPolicy) -> (Cluster, Engine, UploadStream, Vec<u8>) {
    let cluster = Cluster::with_durability_policy(promise).await;
    set_fault(&cluster, FREE, MemoryFault::Unreachable);
    let engine = cluster.engine();
    engine.health().note_call_failed(NodeId(FREE), cluster.clock.boottime_ms());
    let station = actor_of_role(Role::Station);
    let opened = engine.open_upload(station.clone(), description(), cluster.fresh_idempotency()).await.expect("opens");
    let mut stream = engine.resume_upload(station, opened.item).await.expect("begins");
    let bytes = footage(2 * CHUNK_BYTES);
    stream.push(0, Bytes::copy_from_slice(&bytes)).await.expect("takes it");
    while cluster.disks[2].shard_addresses(disk_id_of(3)).is_empty() {
        tokio::time::sleep(Duration::from_millis(1)).await;
    }
    set_fault(&cluster, FREE, MemoryFault::None);
    cluster.clock.advance(LATER_MS);
    change_machine(&cluster, 3, MachineChange::Drain).await;
    run_moves_until_settled(&cluster).await;
    (cluster, engine, stream, bytes)
}

#[tokio::test(start_paused = true)]
async fn what_was_on_its_way_while_its_volume_moved_is_known_to_lack_that_shard() {
    let (cluster, engine, stream, bytes) = stream_overtaken_by_move(DurabilityPolicy::SurviveNode).await;
    let item = stream.item();
    let end = stream.finish().await.expect("is committed");
    let rows = cluster.catalog.clone_rows();
    let runs: Vec<_> =
        upload::read_manifest(&rows, item).expect("reads").into_iter().flat_map(|step| step.runs).collect();
    let is_moved = |volume: &VolumeRow| volume.placement_epoch.0 > 0;
    let moved: Vec<_> = volumes(&cluster).into_iter().filter(is_moved).map(|volume| volume.id).collect();
    let late: Vec<_> = runs.iter().filter(|run| moved.contains(&run.volume)).collect();
    assert!(!late.is_empty() && late.iter().all(|run| run.absent.len() >= run.chunks.len()), "{runs:?}");
    let (station, announced) = (actor_of_role(Role::Station), AnnouncedDigests::default());
    engine.seal(station, item, end.size_bytes, announced, cluster.fresh_idempotency()).await.expect("seals");
    assert_items_read_back(&cluster, &[(item, bytes)]).await;
}

/// A chunk that keeps its promise no more, because a slot of its volume went away under it, is not acknowledged.
#[tokio::test(start_paused = true)]
async fn what_would_not_keep_its_promise_is_sent_again() {
    let (_cluster, engine, stream, bytes) = stream_overtaken_by_move(DurabilityPolicy::SurviveDistrict).await;
    let item = stream.item();
    assert_eq!(stream.finish().await.expect_err("a district less is too much").reason, Reason::PromiseUnmet);
    let mut again = engine.resume_upload(actor_of_role(Role::Station), item).await.expect("resumes");
    let from = usize::try_from(again.next_offset()).expect("small");
    again.push(again.next_offset(), Bytes::copy_from_slice(&bytes[from..])).await.expect("takes it");
    assert_eq!(again.finish().await.expect("is committed").size_bytes, bytes.len() as u64);
}

#[tokio::test(start_paused = true)]
async fn a_rebuild_that_becomes_urgent_waits_for_no_limit() {
    let (cluster, _) = cluster_with_originals_of_size(2).await;
    set_fault(&cluster, 3, MemoryFault::Unreachable);
    change_machine(&cluster, 3, MachineChange::LostIn(0)).await;
    let row = plan_moves(&cluster)
        .await
        .into_iter()
        .find(|row| volume_of_move(&cluster, row).scheme.data_shards() > 1)
        .expect("the film's");
    let engine = crate::lines::engine_with_starved_line(&cluster, FREE);
    let (mut rebuild, minute) = (Box::pin(run_planned_move(&cluster, &engine, &row)), Duration::from_secs(60));
    assert!(tokio::time::timeout(minute, &mut rebuild).await.is_err(), "it keeps to the limit");
    change_machine(&cluster, 4, MachineChange::LostIn(0)).await;
    assert!(tokio::time::timeout(minute, rebuild).await.expect("is urgent").expect("gets on"));
}
