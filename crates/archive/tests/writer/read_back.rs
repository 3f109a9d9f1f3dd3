//! Who reads an archive back, and what the rows claim once packs have vanished.

use std::collections::BTreeSet;

use strongroom_custody::{
    Actor, Command,
    archive::{
        VerifyArchive,
        copies::{COPIES, CopyRow, PackExtent, PackRow},
        notes::{ArchiveEvent, NoteArchive},
    },
};
use strongroom_types::{ItemId, NodeId, Role, UnixMillis};

use crate::World;

/// Packs for three lanes, and three nodes of which `running` work.
async fn three_node_world(running: u64) -> World {
    let mut world = World::new(1000, None).await;
    let lane = |name: &String| u64::from_str_radix(name.rsplit('/').next().unwrap(), 16).unwrap() % 3;
    for _ in 0..60 {
        if world.object_names_with_prefix("packs/").iter().map(lane).collect::<BTreeSet<_>>().len() == 3 {
            break;
        }
        world.archive_more_items(1).await;
    }
    *world.nodes.lock().unwrap() = vec![1, 2, 3];
    (2..=running).for_each(|node| world.start_jobs_on_node(node));
    world
}

/// The nodes that have read packs. Each pack must have been read and counted once.
fn check_and_list_pack_readers(world: &World) -> Vec<u64> {
    let (nodes, mut packs): (BTreeSet<_>, Vec<_>) = world.target.lock_state().pack_reads.iter().cloned().unzip();
    packs.sort();
    assert_eq!(packs, Vec::from_iter(world.object_names_with_prefix("packs/")));
    assert_eq!(world.archive_row().verification.unwrap().bytes, world.archive_row().counts.copied_bytes);
    nodes.into_iter().collect()
}

#[tokio::test(start_paused = true)]
async fn g1_nodes_share_a_read_back() {
    let world = three_node_world(3).await;
    assert_eq!(world.run_read_back().await, [0, 0]);
    assert_eq!(check_and_list_pack_readers(&world), [1, 2, 3]);
}

#[tokio::test(start_paused = true)]
async fn g1_a_read_back_waits_for_every_lane_and_others_take_over_from_a_node_that_is_gone() {
    let world = three_node_world(2).await;
    world.submit_as(Role::Ops, VerifyArchive { name: "nas".to_owned() }).await;
    world.pass_seconds_checking(10).await;
    assert_eq!(world.archive_row().verification.unwrap().finished_at, None);
    world.nodes.lock().unwrap().pop();
    assert_eq!(world.run_read_back().await, [0, 0]);
    assert_eq!(check_and_list_pack_readers(&world), [1, 2]);
}

fn read_copy_row(world: &World, item: ItemId) -> CopyRow {
    COPIES.read(&world.cluster.catalog.clone_rows(), &(world.archive_row().id, item)).unwrap().unwrap()
}

/// A world with a second item, which counts as archived although its pack is gone.
async fn world_missing_older_pack() -> (World, ItemId) {
    let world = World::new(10_000, None).await;
    let (engine, archive) = (world.cluster.engine(), world.archive_row().id);
    let (item, ..) = world.cluster.ingest(&engine, b"older footage").await.unwrap();
    let seq = strongroom_custody::item::read_sealed(&world.cluster.catalog.clone_rows(), item).unwrap().seq;
    engine.wait_for_receipt(item, seq).await.unwrap();
    // A pack of last week, which the target no longer has.
    let id = (read_copy_row(&world, world.item).extents[0].pack.0 - 7, 1);
    let pack = PackRow { id, version: String::new(), locked_until: UnixMillis(1 << 42), items: vec![item] };
    let note = ArchiveEvent::Packed(pack, vec![PackExtent { pack: id, offset_bytes: 0, first: 0, chunks: 1 }]);
    world.cluster.submit(Actor::Node(NodeId(1)), Command::from(Box::new(NoteArchive { archive, note }))).await.unwrap();
    world.wait_until_unchecked("its key", |row| row.archived_count() == 2).await;
    (world, item)
}

#[tokio::test(start_paused = true)]
async fn g1_once_one_pack_is_missed_the_items_of_older_missing_packs_do_not_count_as_archived() {
    let (world, item) = world_missing_older_pack().await;
    world.target.lock_state().objects.retain(|name, _| !name.starts_with("packs/"));
    world.wait_until_unchecked("the finding of both", |row| row.archived_count() == 0).await;
    assert!(read_copy_row(&world, item).is_lost_or_damaged() && world.archive_row().verification.is_none());
}

#[tokio::test(start_paused = true)]
async fn g1_the_loss_of_an_older_pack_alone_is_found_without_a_read_back() {
    let (world, item) = world_missing_older_pack().await;
    world.wait_until_unchecked("the finding", |row| row.archived_count() == 1).await;
    assert!(read_copy_row(&world, item).is_lost_or_damaged() && world.archive_row().verification.is_none());
}
