//! The jobs of an archive over a cluster and a target in memory. Whatever fails, the rows never claim more than a restore would find.
#![allow(clippy::unwrap_used, reason = "helpers of tests")]

#[path = "../../../engine/tests/ingest_and_read/cluster.rs"]
#[allow(dead_code, reason = "the engine's tests use the rest")]
mod cluster;
mod formats;
mod memory;
#[path = "../../../engine/tests/people/mod.rs"]
#[allow(dead_code, reason = "the engine's tests use the rest")]
mod people;
mod read_back;

use std::{
    collections::BTreeSet,
    io,
    sync::{Arc, Mutex},
    time::Duration,
};

use async_trait::async_trait;
use cluster::{Cluster, actor_of_role};
use memory::{Fault, Memory};
use strongroom_archive::{
    ArchivingNode, ClusterMember,
    layout::{self, Head},
    voter::{EncryptedMetadata, VoterAccess},
};
use strongroom_codec::{
    backup::BackupKey,
    seal::ItemKey,
    wrap::{KeyEncryptionKey, WrappedKey},
};
use strongroom_custody::{
    Command,
    archive::{ApproveArchive, ArchiveRegister, ArchiveRow, ProposeArchive, VerifyArchive, forks::DiscardHistory},
    keeping::{RestrictItem, RestrictionKind},
    tick::AdvanceClock,
};
use strongroom_engine::memory::MemoryCatalog;
use strongroom_types::{ArchiveSettings, ItemId, NodeId, Refusal, Role, UnixMillis, rows::Rows};
use tokio::task::JoinSet;

fn backup_key() -> BackupKey {
    BackupKey::derive(&KeyEncryptionKey::from_bytes([1; 32]))
}

/// With the number of tables that never change.
struct InMemory(Arc<MemoryCatalog>, u32);

/// Tables that all states share, and one that changes with the ledger. Each holds its own name.
struct SomeTables(BackupKey, u64, u32);

#[async_trait]
impl VoterAccess for InMemory {
    async fn tables(&self, records: u64) -> Result<Arc<dyn EncryptedMetadata>, Refusal> {
        Ok(Arc::new(SomeTables(backup_key(), records, self.1)))
    }
    async fn compact(&self) -> bool {
        true
    }
    fn backup_key(&self) -> Result<BackupKey, Refusal> {
        Ok(backup_key())
    }
    fn item_key(&self, _: &dyn Rows, item: ItemId, _: &WrappedKey) -> Result<ItemKey, Refusal> {
        self.0.item_key(item)
    }
}

impl EncryptedMetadata for SomeTables {
    fn key(&self) -> &BackupKey {
        &self.0
    }
    fn contents(&self) -> Vec<u8> {
        Vec::new()
    }
    fn names(&self) -> Vec<[u8; 32]> {
        let shared = (0..self.2).map(|number| number.to_be_bytes().repeat(8).try_into().unwrap());
        shared.chain([blake3::hash(&self.1.to_be_bytes()).into()]).collect()
    }
    fn send(&self, name: [u8; 32], send: &mut dyn FnMut(Vec<u8>) -> io::Result<()>) -> io::Result<()> {
        send(name.to_vec())
    }
}

struct World {
    cluster: Cluster,
    target: Memory,
    item: ItemId,
    jobs: JoinSet<()>,
    shared_tables: u32,
    /// The nodes that answer. Only the first votes.
    nodes: Arc<Mutex<Vec<u64>>>,
}

impl World {
    /// With one archived item.
    async fn new(every_ms: i64, fault: Option<Fault>) -> Self {
        let cluster = Cluster::new().await;
        let (item, ..) = cluster.ingest(&cluster.engine(), b"footage").await.unwrap();
        cluster.engine().wait_for_receipt(item, strongroom_types::RecordSeq(0)).await.unwrap();
        let mut world = Self {
            target: Memory::new(cluster.clock.clone(), fault),
            cluster,
            item,
            jobs: JoinSet::new(),
            shared_tables: 1,
            nodes: Arc::new(Mutex::new(vec![1])),
        };
        let settings =
            ArchiveSettings { place: "/memory".to_owned(), key_lock_ms: 8 * every_ms, every_ms, ..Default::default() };
        world
            .submit_as(
                Role::Ops,
                Box::new(ProposeArchive { name: "nas".to_owned(), settings: Some(settings), reason: "r".to_owned() }),
            )
            .await;
        let proposal = ArchiveRegister::read(&world.cluster.catalog.clone_rows()).unwrap().proposals[0].seq;
        world.submit_as(Role::Security, ApproveArchive { proposal }).await;
        // Nothing ticks here, and a small item waits a while for others.
        world.submit_as(Role::Ops, AdvanceClock { by_ms: 3600 * 1000, reason: "r".to_owned() }).await;
        world.restart_jobs();
        world.wait_until_checking("the copy", |row| row.archived_count() == 1).await;
        world
    }

    fn restart_jobs(&mut self) {
        self.jobs.abort_all();
        self.start_jobs_on_node(1);
    }

    fn start_jobs_on_node(&mut self, node: u64) {
        let (cluster, target) = (&self.cluster, self.target.view_for_node(node));
        let (nodes, member) =
            (Arc::clone(&self.nodes), |node: &u64| ClusterMember { node: NodeId(*node), votes: *node == 1 });
        self.jobs.spawn(strongroom_archive::run_archive_jobs(ArchivingNode {
            node: NodeId(node),
            genesis: cluster.genesis.clone(),
            client_ca: String::new(),
            engine: cluster.engine(),
            catalog: cluster.catalog.clone(),
            voter: Box::new(InMemory(Arc::clone(&cluster.catalog), self.shared_tables)),
            open: Box::new(move |_| Box::pin(std::future::ready(target.open()))),
            system: cluster.system.clone(),
            members: Box::new(move || nodes.lock().unwrap().iter().map(member).collect()),
        }));
    }

    async fn submit_as(&self, role: Role, command: impl Into<Command>) {
        self.cluster.submit(actor_of_role(role), command.into()).await.unwrap();
    }

    fn archive_row(&self) -> ArchiveRow {
        ArchiveRegister::read(&self.cluster.catalog.clone_rows()).unwrap().archives.remove(0)
    }

    fn object_names_with_prefix(&self, start: &str) -> BTreeSet<String> {
        self.target.lock_state().objects.keys().filter(|name| name.starts_with(start)).cloned().collect()
    }

    async fn newest_readable_head(&self) -> Option<Head> {
        let copy = self.target.snapshot();
        for (_, listed) in layout::list_heads(&copy, "").await.unwrap() {
            if let Some(head) = layout::open_head(&copy, &backup_key(), &listed).await.unwrap() {
                return Some(head);
            }
        }
        None
    }

    /// Lets time pass, and holds the rows against the target each second.
    async fn pass_seconds_checking(&self, seconds: usize) {
        for _ in 0..seconds {
            tokio::time::sleep(Duration::from_secs(1)).await;
            self.cluster.clock.advance(1000);
            let (row, fault) = (self.archive_row(), self.target.lock_state().fault);
            let Some(claimed) = row.head else { continue };
            let head = self.newest_readable_head().await.expect("the rows name a head");
            // One index has room for all items of these tests.
            assert!(
                head.records >= claimed.records && head.indexes.len() as u64 >= row.archived_count().min(1),
                "{fault:?}"
            );
            assert!(self.object_names_with_prefix("packs/").len() as u64 >= row.archived_count(), "{fault:?}");
            for part in head.parts() {
                let lock = self.target.lock_state().objects.get(&part.object.name).map(|(_, until)| *until);
                assert!(lock >= Some(claimed.locked_until), "{part:?} after {fault:?}");
            }
        }
    }

    async fn wait_until_checking(&self, what: &str, is_so: impl Fn(&ArchiveRow) -> bool) {
        for _ in 0..600 {
            if is_so(&self.archive_row()) {
                return;
            }
            self.pass_seconds_checking(1).await;
        }
        panic!("{what} never came after {:?}: {:#?}", self.target.lock_state().fault, self.archive_row());
    }

    async fn run_read_back(&self) -> [u64; 2] {
        self.submit_as(Role::Ops, VerifyArchive { name: "nas".to_owned() }).await;
        self.wait_until_checking("the read-back", |row| row.verification.unwrap().finished_at.is_some()).await;
        self.archive_row().verification.map(|found| [found.damaged, found.unread]).unwrap()
    }

    /// Lets time pass without holding the rows against the target, which may be large or damaged.
    async fn wait_until_unchecked(&self, what: &str, is_so: impl Fn(&ArchiveRow) -> bool) {
        for _ in 0..600 {
            if is_so(&self.archive_row()) {
                return;
            }
            tokio::time::sleep(Duration::from_secs(1)).await;
            self.cluster.clock.advance(1000);
        }
        panic!("{what} never came: {:#?}", self.archive_row());
    }

    /// Archives further items.
    async fn archive_more_items(&self, count: u64) {
        let (engine, before) = (self.cluster.engine(), self.archive_row().archived_count());
        for number in before..before + count {
            let (item, ..) = self.cluster.ingest(&engine, &number.to_be_bytes()).await.unwrap();
            let seq = strongroom_custody::item::read_sealed(&self.cluster.catalog.clone_rows(), item).unwrap().seq;
            engine.wait_for_receipt(item, seq).await.unwrap();
        }
        self.submit_as(Role::Ops, AdvanceClock { by_ms: 3600 * 1000, reason: "r".to_owned() }).await;
        self.wait_until_unchecked("the copies", |row| row.archived_count() == before + count).await;
    }

    async fn restrict_item(&self) {
        self.submit_as(
            Role::Legal,
            RestrictItem { item: self.item, kind: Some(RestrictionKind::SuspectedSecret), reason: "r".to_owned() },
        )
        .await;
    }
}

/// Copies, restarts, reads back and prunes. Answers the target.
async fn run_archive_lifecycle(fault: Option<Fault>) -> Memory {
    let mut world = World::new(1000, fault).await;
    let (first, before) = (world.newest_readable_head().await.unwrap(), world.object_names_with_prefix("heads/"));
    world.restart_jobs();
    world.restrict_item().await;
    assert_eq!(world.run_read_back().await, [0, 0], "{fault:?} is no damage");
    world
        .wait_until_checking("the pruning", |row| {
            let left = world.object_names_with_prefix("");
            left.is_disjoint(&before)
                && !left.contains(&first.tables[1].object.name)
                && row.troubles.is_empty()
                && row.unsent.is_empty()
        })
        .await;
    assert_eq!(
        (world.archive_row().damaged_at, world.object_names_with_prefix("tools/").len()),
        (None, 2),
        "{fault:?}"
    );
    world.target
}

#[tokio::test(start_paused = true)]
async fn g1_each_step_of_the_jobs_can_fail_once() {
    let steps = run_archive_lifecycle(None).await.lock_state().calls.clone();
    assert!(steps.len() >= 25, "{steps:?}");
    for (step, count) in steps {
        // The first calls of each kind reach every place that makes one.
        for number in 1..=count.min(4) {
            run_archive_lifecycle(Some(Fault { step, calls: (number, 1), is_late: false })).await;
            if ["finish", "lock", "delete"].contains(&step.0) {
                run_archive_lifecycle(Some(Fault { step, calls: (number, 1), is_late: true })).await;
            }
        }
    }
}

#[tokio::test(start_paused = true)]
async fn g1_a_pack_that_is_throttled_is_not_called_damaged() {
    for (failures, unread) in [(3, 0), (999, 1)] {
        let world =
            World::new(20_000, Some(Fault { step: ("read", "packs"), calls: (1, failures), is_late: false })).await;
        assert_eq!(world.run_read_back().await, [0, unread]);
        assert_eq!((world.archive_row().archived_count(), world.object_names_with_prefix("packs/").len()), (1, 1));
    }
}

#[tokio::test(start_paused = true)]
async fn b10_a_restriction_goes_off_site_without_waiting_for_its_turn() {
    let world = World::new(60_000, None).await;
    world.restrict_item().await;
    let record = world.archive_row().unsent[0].last;
    world.pass_seconds_checking(3).await;
    assert!(world.archive_row().unsent.is_empty() && world.newest_readable_head().await.unwrap().records > record.0);
}

#[tokio::test(start_paused = true)]
async fn g1_one_bad_object_stops_no_restore_and_is_found_without_being_asked() {
    let world = World::new(10_000, None).await;
    let flip = |name: &str| world.target.lock_state().objects.get_mut(name).unwrap().0[3] ^= 1;
    let head = world.newest_readable_head().await.unwrap();
    flip(&head.name);
    flip(&head.tables[0].object.name);
    let (twin, folder) = (world.newest_readable_head().await.unwrap(), tempfile::tempdir().unwrap());
    assert_eq!(twin.at_unix_ms, head.at_unix_ms);
    layout::download_tables(&world.target, &twin, folder.path(), drop).await.unwrap();
    assert_eq!(std::fs::read(folder.path().join(hex::encode([0; 32]))).unwrap(), [0; 32]);
    world.wait_until_checking("the finding", |row| row.damaged_at.is_some()).await;
    world.pass_seconds_checking(12).await;
    assert_eq!((world.run_read_back().await, world.archive_row().damaged_at), ([0, 0], None));

    flip(world.object_names_with_prefix("packs/").first().unwrap());
    world.submit_as(Role::Ops, AdvanceClock { by_ms: 91 * 24 * 3600 * 1000, reason: "r".to_owned() }).await;
    world
        .wait_until_checking("the finding", |row| row.verification.unwrap().damaged == 1 && row.archived_count() == 0)
        .await;
    world.submit_as(Role::Ops, AdvanceClock { by_ms: 3600 * 1000, reason: "r".to_owned() }).await;
    world.wait_until_checking("a new copy", |row| row.archived_count() == 1).await;
}

#[tokio::test(start_paused = true)]
async fn g1_an_older_copy_in_the_place_of_the_archive_is_noticed_and_filled() {
    // The copy lacks a state, a pack, or both.
    for (has_state, has_pack) in [(false, false), (true, false), (false, true)] {
        let world = World::new(10_000, None).await;
        let older = world.object_names_with_prefix("");
        let (item, ..) = world.cluster.ingest(&world.cluster.engine(), b"later footage").await.unwrap();
        let seq = strongroom_custody::item::read_sealed(&world.cluster.catalog.clone_rows(), item).unwrap().seq;
        world.cluster.engine().wait_for_receipt(item, seq).await.unwrap();
        world.submit_as(Role::Ops, AdvanceClock { by_ms: 3600 * 1000, reason: "r".to_owned() }).await;
        world.wait_until_checking("the second copy", |row| row.archived_count() == 2).await;
        let stays =
            |name: &String| older.contains(name) || if name.starts_with("packs/") { has_pack } else { has_state };
        world.target.lock_state().objects.retain(|name, _| stays(name));
        for _ in 0..22 {
            tokio::time::sleep(Duration::from_secs(1)).await;
            world.cluster.clock.advance(1000);
        }
        assert_eq!(world.archive_row().archived_count(), 1 + u64::from(has_pack), "{has_state} {has_pack}");
        assert!(world.archive_row().damaged_at.is_some(), "{has_state} {has_pack}");
        assert!(
            world.newest_readable_head().await.unwrap().records >= world.archive_row().head.unwrap().records,
            "{has_state} {has_pack}"
        );
        world.submit_as(Role::Ops, AdvanceClock { by_ms: 3600 * 1000, reason: "r".to_owned() }).await;
        world.wait_until_checking("a whole archive", |row| row.archived_count() == 2).await;
        assert_eq!(world.run_read_back().await, [0, 0]);
    }
}

#[tokio::test(start_paused = true)]
async fn c4_nothing_is_deleted_beside_another_history_until_both_offices_give_it_up() {
    let world = World::new(1000, None).await;
    let id = format!("{}-{}", hex::encode([9; 16]), world.archive_row().id.0);
    let write = |records: u64| {
        let names =
            [format!("heads/{id}-1048577-{records}-5-00000000-abcdefabcdef"), format!("meta/{id}-0-00-abcdefabcdef")];
        world.target.lock_state().objects.extend(names.map(|name| (name, (vec![7], UnixMillis(0)))));
    };
    let discard = |records| DiscardHistory {
        archive: "nas".to_owned(),
        history: "abcdefabcdef".to_owned(),
        records,
        reason: "r".to_owned(),
    };
    write(70);
    let before = world.object_names_with_prefix("");
    world.wait_until_checking("the fork", |row| row.forks.values().any(|fork| fork.tip.is_later)).await;
    world.submit_as(Role::Legal, discard(70)).await;
    // It goes on, so what legal saw is not all.
    write(71);
    world.pass_seconds_checking(3).await;
    world.cluster.submit(actor_of_role(Role::Head), discard(70).into()).await.expect_err("it has more now");
    world.submit_as(Role::Head, discard(71)).await;
    world.pass_seconds_checking(20).await;
    assert!(world.object_names_with_prefix("").is_superset(&before));
    world.submit_as(Role::Legal, discard(71)).await;
    world.wait_until_checking("its end", |row| row.forks.is_empty()).await;
    assert!(world.object_names_with_prefix("").iter().all(|name| !name.ends_with("abcdef")));
}

#[tokio::test(start_paused = true)]
async fn c2_a_clock_that_jumps_ahead_ends_no_lock_and_sets_none_for_years() {
    const YEAR_MS: i64 = 365 * 24 * 3600 * 1000;
    let world = World::new(60_000, None).await;
    let (before, too_late) =
        (world.object_names_with_prefix(""), world.cluster.system.clock.wall().plus_ms(YEAR_MS / 2));
    world.cluster.clock.advance(YEAR_MS);
    world.restrict_item().await;
    world.wait_until_checking("a further head", |row| row.unsent.is_empty()).await;
    world.pass_seconds_checking(3).await;
    assert!(world.object_names_with_prefix("").is_superset(&before));
    assert!(
        world
            .target
            .lock_state()
            .objects
            .iter()
            .all(|(name, (_, until))| name.starts_with("packs/") || *until < too_late)
    );
}

#[tokio::test(start_paused = true)]
async fn c4_a_history_that_vanishes_stays_known_until_it_is_given_up() {
    let world = World::new(1000, None).await;
    let name =
        format!("heads/{}-{}-1048577-70-5-00000000-abcdefabcdef", hex::encode([9; 16]), world.archive_row().id.0);
    world.target.lock_state().objects.insert(name.clone(), (vec![7], UnixMillis(0)));
    world.wait_until_checking("the fork", |row| !row.forks.is_empty()).await;
    world.target.lock_state().objects.remove(&name);
    world.pass_seconds_checking(10).await;
    for office in [Role::Legal, Role::Head] {
        let (archive, history, reason) = ("nas".to_owned(), "abcdefabcdef".to_owned(), "r".to_owned());
        world.submit_as(office, DiscardHistory { archive, history, records: 70, reason }).await;
    }
    world.wait_until_checking("its end", |row| row.forks.is_empty()).await;
}

#[tokio::test(start_paused = true)]
async fn g1_a_head_with_a_new_copy_has_more_records_than_any_state_without_it() {
    let world = World::new(10_000, None).await;
    let (item, ..) = world.cluster.ingest(&world.cluster.engine(), b"later footage").await.unwrap();
    let seq = strongroom_custody::item::read_sealed(&world.cluster.catalog.clone_rows(), item).unwrap().seq;
    world.cluster.engine().wait_for_receipt(item, seq).await.unwrap();
    world.submit_as(Role::Ops, AdvanceClock { by_ms: 3600 * 1000, reason: "r".to_owned() }).await;
    let without = strongroom_ledger::tree::size(&world.cluster.catalog.clone_rows()).unwrap();
    world.wait_until_checking("the second copy", |row| row.archived_count() == 2).await;
    assert!(world.archive_row().head.unwrap().records > without);
}

#[tokio::test(start_paused = true)]
async fn c4_a_cluster_that_was_set_back_writes_no_head_over_its_own_future() {
    let (ahead, mut behind) = (World::new(1000, None).await, World::new(1000, None).await);
    ahead.restrict_item().await;
    ahead.pass_seconds_checking(3).await;
    behind.target = ahead.target.snapshot();
    behind.restart_jobs();
    let before = behind.object_names_with_prefix("");
    // Its own ledger grows longer than the one that it has forgotten.
    for _ in 0..4 {
        behind.submit_as(Role::Ops, VerifyArchive { name: "nas".to_owned() }).await;
    }
    behind.pass_seconds_checking(30).await;
    assert_eq!(
        behind.object_names_with_prefix("heads/"),
        before.into_iter().filter(|name| name.starts_with("heads/")).collect()
    );
    assert!(behind.archive_row().troubles.values().any(|why| why.render_english().contains("set back")));
}

#[tokio::test(start_paused = true)]
async fn a_node_that_cannot_open_the_archive_is_named_and_the_others_take_its_share() {
    let mut world = World::new(10_000, None).await;
    world.target.lock_state().closed_to = Some(2);
    world.nodes.lock().unwrap().push(2);
    world.start_jobs_on_node(2);
    world.archive_more_items(8).await;
    world.submit_as(Role::Ops, VerifyArchive { name: "nas".to_owned() }).await;
    world.wait_until_unchecked("the read-back", |row| row.verification.unwrap().finished_at.is_some()).await;
    assert_eq!(world.archive_row().verification.map(|found| [found.damaged, found.unread]), Some([0, 0]));
    let troubles = world.archive_row().troubles;
    assert!(troubles.iter().any(|((node, _), why)| node.0 == 2 && why.render_english().contains("no authorities")));
    world.target.lock_state().closed_to = None;
    world.wait_until_unchecked("its return", |row| row.troubles.is_empty()).await;
}

#[tokio::test(start_paused = true)]
async fn g1_a_missing_pack_is_found_in_a_folder_that_is_too_full_to_list() {
    let world = World::new(10_000, None).await;
    world.target.lock_state().is_crowded = true;
    world.target.lock_state().objects.retain(|name, _| !name.starts_with("packs/"));
    world.wait_until_unchecked("the finding", |row| row.damaged_at.is_some() && row.archived_count() == 0).await;
}

#[tokio::test(start_paused = true)]
async fn g1_metadata_that_the_writer_finds_missing_is_recorded_once_before_it_is_replaced() {
    for folder in ["heads/", "meta/"] {
        let mut world = World::new(60_000, None).await;
        let older = world.object_names_with_prefix("");
        world.restrict_item().await;
        world.wait_until_checking("a further head", |row| row.unsent.is_empty()).await;
        let lost = world.archive_row().head;
        world.target.lock_state().objects.retain(|name, _| older.contains(name) || !name.starts_with(folder));
        // After a restart the writer comes before the read-back. Its first attempts fail.
        let done = world.target.lock_state().calls[&("create", "heads")];
        world.target.lock_state().fault =
            Some(Fault { step: ("create", "heads"), calls: (done + 1, 2), is_late: false });
        world.restart_jobs();
        world.wait_until_unchecked("a new head", |row| row.head != lost).await;
        assert_eq!((world.archive_row().damaged_at.is_some(), world.archive_row().rewrites), (true, 1), "{folder}");
        assert_eq!(world.run_read_back().await, [0, 0], "{folder}");
    }
}

#[tokio::test(start_paused = true)]
async fn c2_locks_from_a_start_with_wrong_clocks_run_anew_from_the_correction() {
    const YEAR_MS: i64 = 365 * 24 * 3600 * 1000;
    let world = World::new(10_000, None).await;
    let set_clocks = |by_ms| {
        world.cluster.clock.advance(by_ms);
        world.cluster.catalog.change_clock(|clock| clock.wall = clock.wall.plus_ms(by_ms));
    };
    let before = world.object_names_with_prefix("heads/");
    set_clocks(YEAR_MS);
    world.cluster.catalog.change_clock(|clock| clock.outages_ms += YEAR_MS);
    world.restrict_item().await;
    world.wait_until_unchecked("a further head", |row| row.unsent.is_empty()).await;
    let ahead = &world.object_names_with_prefix("heads/") - &before;
    set_clocks(-YEAR_MS);
    world.pass_seconds_checking(120).await;
    assert!(
        !ahead.is_empty() && world.object_names_with_prefix("heads/").is_superset(&ahead),
        "the clocks might be behind now"
    );
    world.cluster.catalog.change_clock(|clock| clock.corrected_ms -= YEAR_MS);
    world.pass_seconds_checking(60).await;
    assert!(world.object_names_with_prefix("heads/").is_superset(&ahead), "they are locked for 80 seconds");
    world.pass_seconds_checking(50).await;
    assert!(world.object_names_with_prefix("heads/").is_disjoint(&ahead));
}
