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
use cluster::{Cluster, client};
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

fn key() -> BackupKey {
    BackupKey::of(&KeyEncryptionKey::from_bytes([1; 32]))
}

/// With the number of tables that never change.
struct InMemory(Arc<MemoryCatalog>, u32);

/// Tables that all states share, and one that changes with the ledger. Each holds its own name.
struct SomeTables(BackupKey, u64, u32);

#[async_trait]
impl VoterAccess for InMemory {
    async fn tables(&self, records: u64) -> Result<Arc<dyn EncryptedMetadata>, Refusal> {
        Ok(Arc::new(SomeTables(key(), records, self.1)))
    }
    async fn compact(&self) -> bool {
        true
    }
    fn backup_key(&self) -> Result<BackupKey, Refusal> {
        Ok(key())
    }
    fn item_key(&self, _: &dyn Rows, item: ItemId, _: &WrappedKey) -> Result<ItemKey, Refusal> {
        self.0.key(item)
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
        Self::under(strongroom_machine::rules::NEWEST, every_ms, fault).await
    }

    async fn under(rules: u32, every_ms: i64, fault: Option<Fault>) -> Self {
        let cluster = Cluster::new().await;
        cluster.catalog.set_rules(rules);
        let (item, ..) = cluster.ingest(&cluster.engine(), b"footage").await.unwrap();
        cluster.engine().receipt(item, strongroom_types::RecordSeq(0)).await.unwrap();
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
            .by(
                Role::Ops,
                Box::new(ProposeArchive { name: "nas".to_owned(), settings: Some(settings), reason: "r".to_owned() }),
            )
            .await;
        let proposal = ArchiveRegister::read(&world.cluster.catalog.state()).unwrap().proposals[0].seq;
        world.by(Role::Security, ApproveArchive { proposal }).await;
        // Nothing ticks here, and a small item waits a while for others.
        world.by(Role::Ops, AdvanceClock { by_ms: 3600 * 1000, reason: "r".to_owned() }).await;
        world.restart();
        world.until("the copy", |row| row.archived() == 1).await;
        world
    }

    fn restart(&mut self) {
        self.jobs.abort_all();
        self.start(1);
    }

    fn start(&mut self, node: u64) {
        let (cluster, target) = (&self.cluster, self.target.seen_by(node));
        let (nodes, member) =
            (Arc::clone(&self.nodes), |node: &u64| ClusterMember { node: NodeId(*node), votes: *node == 1 });
        self.jobs.spawn(strongroom_archive::run(ArchivingNode {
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

    async fn by(&self, role: Role, command: impl Into<Command>) {
        self.cluster.submit(client(role), command.into()).await.unwrap();
    }

    fn row(&self) -> ArchiveRow {
        ArchiveRegister::read(&self.cluster.catalog.state()).unwrap().archives.remove(0)
    }

    fn names(&self, start: &str) -> BTreeSet<String> {
        self.target.state().objects.keys().filter(|name| name.starts_with(start)).cloned().collect()
    }

    async fn head(&self) -> Option<Head> {
        let copy = self.target.copy();
        for (_, listed) in layout::heads(&copy, "").await.unwrap() {
            if let Some(head) = layout::open_head(&copy, &key(), &listed).await.unwrap() {
                return Some(head);
            }
        }
        None
    }

    /// Lets time pass, and holds the rows against the target each second.
    async fn pass(&self, seconds: usize) {
        for _ in 0..seconds {
            tokio::time::sleep(Duration::from_secs(1)).await;
            self.cluster.clock.advance(1000);
            let (row, fault) = (self.row(), self.target.state().fault);
            let Some(claimed) = row.head else { continue };
            let head = self.head().await.expect("the rows name a head");
            // One index has room for all items of these tests.
            assert!(head.records >= claimed.records && head.indexes.len() as u64 >= row.archived().min(1), "{fault:?}");
            assert!(self.names("packs/").len() as u64 >= row.archived(), "{fault:?}");
            for part in head.parts() {
                let lock = self.target.state().objects.get(&part.object.name).map(|(_, until)| *until);
                assert!(lock >= Some(claimed.locked_until), "{part:?} after {fault:?}");
            }
        }
    }

    async fn until(&self, what: &str, is_so: impl Fn(&ArchiveRow) -> bool) {
        for _ in 0..600 {
            if is_so(&self.row()) {
                return;
            }
            self.pass(1).await;
        }
        panic!("{what} never came after {:?}: {:#?}", self.target.state().fault, self.row());
    }

    async fn read_back(&self) -> [u64; 2] {
        self.by(Role::Ops, VerifyArchive { name: "nas".to_owned() }).await;
        self.until("the read-back", |row| row.verification.unwrap().finished_at.is_some()).await;
        self.row().verification.map(|found| [found.damaged, found.unread]).unwrap()
    }

    /// Lets time pass without holding the rows against the target, which may be large or damaged.
    async fn quietly_until(&self, what: &str, is_so: impl Fn(&ArchiveRow) -> bool) {
        for _ in 0..600 {
            if is_so(&self.row()) {
                return;
            }
            tokio::time::sleep(Duration::from_secs(1)).await;
            self.cluster.clock.advance(1000);
        }
        panic!("{what} never came: {:#?}", self.row());
    }

    /// Archives further items.
    async fn archive(&self, count: u64) {
        let (engine, before) = (self.cluster.engine(), self.row().archived());
        for number in before..before + count {
            let (item, ..) = self.cluster.ingest(&engine, &number.to_be_bytes()).await.unwrap();
            let seq = strongroom_custody::item::sealed(&self.cluster.catalog.state(), item).unwrap().seq;
            engine.receipt(item, seq).await.unwrap();
        }
        self.by(Role::Ops, AdvanceClock { by_ms: 3600 * 1000, reason: "r".to_owned() }).await;
        self.quietly_until("the copies", |row| row.archived() == before + count).await;
    }

    async fn restrict(&self) {
        self.by(
            Role::Legal,
            RestrictItem { item: self.item, kind: Some(RestrictionKind::SuspectedSecret), reason: "r".to_owned() },
        )
        .await;
    }
}

/// Copies, restarts, reads back and prunes. Answers the target.
async fn life(fault: Option<Fault>) -> Memory {
    let mut world = World::new(1000, fault).await;
    let (first, before) = (world.head().await.unwrap(), world.names("heads/"));
    world.restart();
    world.restrict().await;
    assert_eq!(world.read_back().await, [0, 0], "{fault:?} is no damage");
    world
        .until("the pruning", |row| {
            let left = world.names("");
            left.is_disjoint(&before)
                && !left.contains(&first.tables[1].object.name)
                && row.troubles.is_empty()
                && row.unsent.is_empty()
        })
        .await;
    assert_eq!((world.row().damaged_at, world.names("tools/").len()), (None, 2), "{fault:?}");
    world.target
}

#[tokio::test(start_paused = true)]
async fn g1_each_step_of_the_jobs_can_fail_once() {
    let steps = life(None).await.state().calls.clone();
    assert!(steps.len() >= 25, "{steps:?}");
    for (step, count) in steps {
        // The first calls of each kind reach every place that makes one.
        for number in 1..=count.min(4) {
            life(Some(Fault { step, calls: (number, 1), is_late: false })).await;
            if ["finish", "lock", "delete"].contains(&step.0) {
                life(Some(Fault { step, calls: (number, 1), is_late: true })).await;
            }
        }
    }
}

#[tokio::test(start_paused = true)]
async fn g1_a_pack_that_is_throttled_is_not_called_damaged() {
    for (failures, unread) in [(3, 0), (999, 1)] {
        let world =
            World::new(20_000, Some(Fault { step: ("read", "packs"), calls: (1, failures), is_late: false })).await;
        assert_eq!(world.read_back().await, [0, unread]);
        assert_eq!((world.row().archived(), world.names("packs/").len()), (1, 1));
    }
}

#[tokio::test(start_paused = true)]
async fn b10_a_restriction_goes_off_site_without_waiting_for_its_turn() {
    let world = World::new(60_000, None).await;
    world.restrict().await;
    let record = world.row().unsent[0].last;
    world.pass(3).await;
    assert!(world.row().unsent.is_empty() && world.head().await.unwrap().records > record.0);
}

#[tokio::test(start_paused = true)]
async fn g1_one_bad_object_stops_no_restore_and_is_found_without_being_asked() {
    let world = World::new(10_000, None).await;
    let flip = |name: &str| world.target.state().objects.get_mut(name).unwrap().0[3] ^= 1;
    let head = world.head().await.unwrap();
    flip(&head.name);
    flip(&head.tables[0].object.name);
    let (twin, folder) = (world.head().await.unwrap(), tempfile::tempdir().unwrap());
    assert_eq!(twin.at_unix_ms, head.at_unix_ms);
    layout::download(&world.target, &twin, folder.path(), drop).await.unwrap();
    assert_eq!(std::fs::read(folder.path().join(hex::encode([0; 32]))).unwrap(), [0; 32]);
    world.until("the finding", |row| row.damaged_at.is_some()).await;
    world.pass(12).await;
    assert_eq!((world.read_back().await, world.row().damaged_at), ([0, 0], None));

    flip(world.names("packs/").first().unwrap());
    world.by(Role::Ops, AdvanceClock { by_ms: 91 * 24 * 3600 * 1000, reason: "r".to_owned() }).await;
    world.until("the finding", |row| row.verification.unwrap().damaged == 1 && row.archived() == 0).await;
    world.by(Role::Ops, AdvanceClock { by_ms: 3600 * 1000, reason: "r".to_owned() }).await;
    world.until("a new copy", |row| row.archived() == 1).await;
}

#[tokio::test(start_paused = true)]
async fn g1_an_older_copy_in_the_place_of_the_archive_is_noticed_and_filled() {
    // The copy lacks a state, a pack, or both.
    for (has_state, has_pack) in [(false, false), (true, false), (false, true)] {
        let world = World::new(10_000, None).await;
        let older = world.names("");
        let (item, ..) = world.cluster.ingest(&world.cluster.engine(), b"later footage").await.unwrap();
        let seq = strongroom_custody::item::sealed(&world.cluster.catalog.state(), item).unwrap().seq;
        world.cluster.engine().receipt(item, seq).await.unwrap();
        world.by(Role::Ops, AdvanceClock { by_ms: 3600 * 1000, reason: "r".to_owned() }).await;
        world.until("the second copy", |row| row.archived() == 2).await;
        let stays =
            |name: &String| older.contains(name) || if name.starts_with("packs/") { has_pack } else { has_state };
        world.target.state().objects.retain(|name, _| stays(name));
        for _ in 0..22 {
            tokio::time::sleep(Duration::from_secs(1)).await;
            world.cluster.clock.advance(1000);
        }
        assert_eq!(world.row().archived(), 1 + u64::from(has_pack), "{has_state} {has_pack}");
        assert!(world.row().damaged_at.is_some(), "{has_state} {has_pack}");
        assert!(world.head().await.unwrap().records >= world.row().head.unwrap().records, "{has_state} {has_pack}");
        world.by(Role::Ops, AdvanceClock { by_ms: 3600 * 1000, reason: "r".to_owned() }).await;
        world.until("a whole archive", |row| row.archived() == 2).await;
        assert_eq!(world.read_back().await, [0, 0]);
    }
}

#[tokio::test(start_paused = true)]
async fn c4_nothing_is_deleted_beside_another_history_until_both_offices_give_it_up() {
    let world = World::new(1000, None).await;
    let id = format!("{}-{}", hex::encode([9; 16]), world.row().id.0);
    let write = |records: u64| {
        let names =
            [format!("heads/{id}-1048577-{records}-5-00000000-abcdefabcdef"), format!("meta/{id}-0-00-abcdefabcdef")];
        world.target.state().objects.extend(names.map(|name| (name, (vec![7], UnixMillis(0)))));
    };
    let discard = |records| DiscardHistory {
        archive: "nas".to_owned(),
        history: "abcdefabcdef".to_owned(),
        records,
        reason: "r".to_owned(),
    };
    write(70);
    let before = world.names("");
    world.until("the fork", |row| row.forks.values().any(|fork| fork.tip.is_later)).await;
    world.by(Role::Legal, discard(70)).await;
    // It goes on, so what legal saw is not all.
    write(71);
    world.pass(3).await;
    world.cluster.submit(client(Role::Head), discard(70).into()).await.expect_err("it has more now");
    world.by(Role::Head, discard(71)).await;
    world.pass(20).await;
    assert!(world.names("").is_superset(&before));
    world.by(Role::Legal, discard(71)).await;
    world.until("its end", |row| row.forks.is_empty()).await;
    assert!(world.names("").iter().all(|name| !name.ends_with("abcdef")));
}

#[tokio::test(start_paused = true)]
async fn c2_a_clock_that_jumps_ahead_ends_no_lock_and_sets_none_for_years() {
    const YEAR_MS: i64 = 365 * 24 * 3600 * 1000;
    let world = World::new(60_000, None).await;
    let (before, too_late) = (world.names(""), world.cluster.system.clock.wall().plus_ms(YEAR_MS / 2));
    world.cluster.clock.advance(YEAR_MS);
    world.restrict().await;
    world.until("a further head", |row| row.unsent.is_empty()).await;
    world.pass(3).await;
    assert!(world.names("").is_superset(&before));
    assert!(
        world.target.state().objects.iter().all(|(name, (_, until))| name.starts_with("packs/") || *until < too_late)
    );
}

#[tokio::test(start_paused = true)]
async fn c4_a_history_that_vanishes_stays_known_until_it_is_given_up() {
    let world = World::new(1000, None).await;
    let name = format!("heads/{}-{}-1048577-70-5-00000000-abcdefabcdef", hex::encode([9; 16]), world.row().id.0);
    world.target.state().objects.insert(name.clone(), (vec![7], UnixMillis(0)));
    world.until("the fork", |row| !row.forks.is_empty()).await;
    world.target.state().objects.remove(&name);
    world.pass(10).await;
    for office in [Role::Legal, Role::Head] {
        let (archive, history, reason) = ("nas".to_owned(), "abcdefabcdef".to_owned(), "r".to_owned());
        world.by(office, DiscardHistory { archive, history, records: 70, reason }).await;
    }
    world.until("its end", |row| row.forks.is_empty()).await;
}

#[tokio::test(start_paused = true)]
async fn g1_a_head_with_a_new_copy_has_more_records_than_any_state_without_it() {
    let world = World::new(10_000, None).await;
    let (item, ..) = world.cluster.ingest(&world.cluster.engine(), b"later footage").await.unwrap();
    let seq = strongroom_custody::item::sealed(&world.cluster.catalog.state(), item).unwrap().seq;
    world.cluster.engine().receipt(item, seq).await.unwrap();
    world.by(Role::Ops, AdvanceClock { by_ms: 3600 * 1000, reason: "r".to_owned() }).await;
    let without = strongroom_ledger::tree::size(&world.cluster.catalog.state()).unwrap();
    world.until("the second copy", |row| row.archived() == 2).await;
    assert!(world.row().head.unwrap().records > without);
}

#[tokio::test(start_paused = true)]
async fn c4_a_cluster_that_was_set_back_writes_no_head_over_its_own_future() {
    let (ahead, mut behind) = (World::new(1000, None).await, World::new(1000, None).await);
    ahead.restrict().await;
    ahead.pass(3).await;
    behind.target = ahead.target.copy();
    behind.restart();
    let before = behind.names("");
    // Its own ledger grows longer than the one that it has forgotten.
    for _ in 0..4 {
        behind.by(Role::Ops, VerifyArchive { name: "nas".to_owned() }).await;
    }
    behind.pass(30).await;
    assert_eq!(behind.names("heads/"), before.into_iter().filter(|name| name.starts_with("heads/")).collect());
    assert!(behind.row().troubles.values().any(|why| why.english().contains("set back")));
}

#[tokio::test(start_paused = true)]
async fn a_node_that_cannot_open_the_archive_is_named_and_the_others_take_its_share() {
    let mut world = World::new(10_000, None).await;
    world.target.state().closed_to = Some(2);
    world.nodes.lock().unwrap().push(2);
    world.start(2);
    world.archive(8).await;
    world.by(Role::Ops, VerifyArchive { name: "nas".to_owned() }).await;
    world.quietly_until("the read-back", |row| row.verification.unwrap().finished_at.is_some()).await;
    assert_eq!(world.row().verification.map(|found| [found.damaged, found.unread]), Some([0, 0]));
    let troubles = world.row().troubles;
    assert!(troubles.iter().any(|((node, _), why)| node.0 == 2 && why.english().contains("no authorities")));
    world.target.state().closed_to = None;
    world.quietly_until("its return", |row| row.troubles.is_empty()).await;
}

#[tokio::test(start_paused = true)]
async fn g1_a_missing_pack_is_found_in_a_folder_that_is_too_full_to_list() {
    let world = World::new(10_000, None).await;
    world.target.state().is_crowded = true;
    world.target.state().objects.retain(|name, _| !name.starts_with("packs/"));
    world.quietly_until("the finding", |row| row.damaged_at.is_some() && row.archived() == 0).await;
}

#[tokio::test(start_paused = true)]
async fn g1_metadata_that_the_writer_finds_missing_is_recorded_once_before_it_is_replaced() {
    for folder in ["heads/", "meta/"] {
        let mut world = World::new(60_000, None).await;
        let older = world.names("");
        world.restrict().await;
        world.until("a further head", |row| row.unsent.is_empty()).await;
        let lost = world.row().head;
        world.target.state().objects.retain(|name, _| older.contains(name) || !name.starts_with(folder));
        // After a restart the writer comes before the read-back. Its first attempts fail.
        let done = world.target.state().calls[&("create", "heads")];
        world.target.state().fault = Some(Fault { step: ("create", "heads"), calls: (done + 1, 2), is_late: false });
        world.restart();
        world.quietly_until("a new head", |row| row.head != lost).await;
        assert_eq!((world.row().damaged_at.is_some(), world.row().rewrites), (true, 1), "{folder}");
        assert_eq!(world.read_back().await, [0, 0], "{folder}");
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
    let before = world.names("heads/");
    set_clocks(YEAR_MS);
    world.cluster.catalog.change_clock(|clock| clock.outages_ms += YEAR_MS);
    world.restrict().await;
    world.quietly_until("a further head", |row| row.unsent.is_empty()).await;
    let ahead = &world.names("heads/") - &before;
    set_clocks(-YEAR_MS);
    world.pass(120).await;
    assert!(!ahead.is_empty() && world.names("heads/").is_superset(&ahead), "the clocks might be behind now");
    world.cluster.catalog.change_clock(|clock| clock.corrected_ms -= YEAR_MS);
    world.pass(60).await;
    assert!(world.names("heads/").is_superset(&ahead), "they are locked for 80 seconds");
    world.pass(50).await;
    assert!(world.names("heads/").is_disjoint(&ahead));
}
