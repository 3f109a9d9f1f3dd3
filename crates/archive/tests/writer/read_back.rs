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
async fn three_nodes(rules: u32, running: u64) -> World {
    let mut world = World::under(rules, 1000, None).await;
    let lane = |name: &String| u64::from_str_radix(name.rsplit('/').next().unwrap(), 16).unwrap() % 3;
    for _ in 0..60 {
        if world.names("packs/").iter().map(lane).collect::<BTreeSet<_>>().len() == 3 {
            break;
        }
        world.archive(1).await;
    }
    *world.nodes.lock().unwrap() = vec![1, 2, 3];
    (2..=running).for_each(|node| world.start(node));
    world
}

/// The nodes that have read packs. Each pack must have been read and counted once.
fn readers(world: &World) -> Vec<u64> {
    let (nodes, mut packs): (BTreeSet<_>, Vec<_>) = world.target.state().pack_reads.iter().cloned().unzip();
    packs.sort();
    assert_eq!(packs, Vec::from_iter(world.names("packs/")));
    assert_eq!(world.row().verification.unwrap().bytes, world.row().counts.copied_bytes);
    nodes.into_iter().collect()
}

#[tokio::test(start_paused = true)]
async fn g1_nodes_share_a_read_back_from_rules_version_6_on() {
    for (rules, expected) in [(5, vec![1]), (6, vec![1, 2, 3])] {
        let world = three_nodes(rules, 3).await;
        assert_eq!(world.read_back().await, [0, 0]);
        assert_eq!(readers(&world), expected);
    }
}

#[tokio::test(start_paused = true)]
async fn g1_a_read_back_waits_for_every_lane_and_others_take_over_from_a_node_that_is_gone() {
    let world = three_nodes(6, 2).await;
    world.by(Role::Ops, VerifyArchive { name: "nas".to_owned() }).await;
    world.pass(10).await;
    assert_eq!(world.row().verification.unwrap().finished_at, None);
    world.nodes.lock().unwrap().pop();
    assert_eq!(world.read_back().await, [0, 0]);
    assert_eq!(readers(&world), [1, 2]);
}

fn copy(world: &World, item: ItemId) -> CopyRow {
    COPIES.read(&world.cluster.catalog.state(), &(world.row().id, item)).unwrap().unwrap()
}

/// A world with a second item, which counts as archived although its pack is gone.
async fn lacking_an_older_pack() -> (World, ItemId) {
    let world = World::new(10_000, None).await;
    let (engine, archive) = (world.cluster.engine(), world.row().id);
    let (item, ..) = world.cluster.ingest(&engine, b"older footage").await.unwrap();
    let seq = strongroom_custody::item::sealed(&world.cluster.catalog.state(), item).unwrap().seq;
    engine.receipt(item, seq).await.unwrap();
    // A pack of last week, which the target no longer has.
    let id = (copy(&world, world.item).extents[0].pack.0 - 7, 1);
    let pack = PackRow { id, version: String::new(), locked_until: UnixMillis(1 << 42), items: vec![item] };
    let note = ArchiveEvent::Packed(pack, vec![PackExtent { pack: id, offset_bytes: 0, first: 0, chunks: 1 }]);
    world.cluster.submit(Actor::Node(NodeId(1)), Command::from(Box::new(NoteArchive { archive, note }))).await.unwrap();
    world.quietly_until("its key", |row| row.archived() == 2).await;
    (world, item)
}

#[tokio::test(start_paused = true)]
async fn g1_once_one_pack_is_missed_the_items_of_older_missing_packs_do_not_count_as_archived() {
    let (world, item) = lacking_an_older_pack().await;
    world.target.state().objects.retain(|name, _| !name.starts_with("packs/"));
    world.quietly_until("the finding of both", |row| row.archived() == 0).await;
    assert!(copy(&world, item).is_missing() && world.row().verification.is_none());
}

#[tokio::test(start_paused = true)]
async fn g1_the_loss_of_an_older_pack_alone_is_found_without_a_read_back() {
    let (world, item) = lacking_an_older_pack().await;
    world.quietly_until("the finding", |row| row.archived() == 1).await;
    assert!(copy(&world, item).is_missing() && world.row().verification.is_none());
}
