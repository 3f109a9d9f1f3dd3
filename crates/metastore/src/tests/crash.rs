//! Crash recovery, and the rollback guard on a whole node.

use std::{
    io::{BufRead, BufReader},
    path::Path,
    process::{Command, Stdio},
    sync::Arc,
    time::Duration,
};

use openraft::raft::AppendEntriesRequest;
use strongroom_proto::peer;
use strongroom_types::NodeId;

use super::harness::{Cluster, DEADLINE, Ledger, Signers, all_rows, fast_timing_config, read_row_text, wait_until};
use crate::{
    ChannelError, CosignError, GuardError, Metastore, MetastoreConfig, OpenError, PeerChannels, RaftRole, StoreError,
    encoding::{self, AppendRow},
};

const N1: NodeId = NodeId(1);
const N2: NodeId = NodeId(2);
const N3: NodeId = NodeId(3);
const CHILD: &str = "STRONGROOM_TEST_KILLED_NODE";

async fn propose_numbered_puts(cluster: &Cluster, range: std::ops::Range<u64>) {
    for number in range {
        cluster.store(N1).propose(format!("put k{number} {number}")).await.unwrap();
    }
}

fn copy_folder(from: &Path, to: &Path) {
    std::fs::create_dir_all(to).unwrap();
    for entry in std::fs::read_dir(from).unwrap() {
        let entry = entry.unwrap();
        let target = to.join(entry.file_name());
        if entry.path().is_dir() {
            copy_folder(&entry.path(), &target)
        } else {
            assert!(std::fs::copy(entry.path(), target).is_ok())
        }
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_killed_node_opens_with_the_same_state() {
    let mut cluster = Cluster::start_with_voters(1, |_| {}).await;
    propose_numbered_puts(&cluster, 0..20).await;
    let rows = all_rows(cluster.store(N1));
    for _ in 0..2 {
        let (index, digest) = cluster.store(N1).state_digest();
        cluster.kill_node(N1).await;
        cluster.start_node(N1).await.unwrap();
        // Each start elects anew, and the leader's first entry is empty.
        cluster.store(N1).wait_applied(index + 1, DEADLINE).await.unwrap();
        assert_eq!(all_rows(cluster.store(N1)), rows);
        assert_eq!(cluster.store(N1).digest_at(index), Some(digest));
        cluster.wait_and_assert_replicas_agree().await;
    }
    cluster.kill_all_nodes().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn state_behind_its_log_is_replayed_and_behind_the_purge_comes_from_the_snapshot() {
    let mut cluster = Cluster::start_with_voters(1, |config| {
        config.snapshot_after = 1_000_000;
        config.log_bytes_kept = 0;
    })
    .await;
    propose_numbered_puts(&cluster, 0..10).await;
    // The whole state is gone, the log is not: replayed from the first entry.
    let expected = all_rows(cluster.store(N1));
    cluster.kill_node(N1).await;
    std::fs::remove_dir_all(cluster.node_folder(N1).join("state/live-00000001")).unwrap();
    cluster.start_node(N1).await.unwrap();
    cluster.wait_for_leader().await;
    assert_eq!(all_rows(cluster.store(N1)), expected);
    // Now the log begins after the snapshot, and the state is gone again.
    let through = cluster.store(N1).state_digest().0;
    cluster.store(N1).purge_deleted_rows_through(through, DEADLINE).await.unwrap();
    propose_numbered_puts(&cluster, 10..15).await;
    let expected = all_rows(cluster.store(N1));
    cluster.kill_node(N1).await;
    std::fs::remove_dir_all(cluster.node_folder(N1).join("state/live-00000001")).unwrap();
    cluster.start_node(N1).await.unwrap();
    cluster.wait_for_leader().await;
    assert_eq!(all_rows(cluster.store(N1)), expected);
    cluster.wait_and_assert_replicas_agree().await;
    // Without the snapshot the state is lost, and opening reports that.
    cluster.kill_node(N1).await;
    let state = cluster.node_folder(N1).join("state");
    let pointer = std::fs::read_to_string(state.join("CURRENT")).unwrap();
    std::fs::remove_dir_all(state.join(pointer.trim())).unwrap();
    std::fs::remove_dir_all(cluster.node_folder(N1).join("snapshots")).unwrap();
    let lost = cluster.start_node(N1).await.unwrap_err();
    assert!(matches!(lost, OpenError::Store(StoreError::StateLost { .. })), "{lost}");
    cluster.kill_all_nodes().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_node_put_back_in_time_does_not_open() {
    let mut cluster = Cluster::start_with_voters(1, |_| {}).await;
    propose_numbered_puts(&cluster, 0..5).await;
    cluster.kill_node(N1).await;
    let old_image = cluster.node_folder(NodeId(99));
    copy_folder(&cluster.node_folder(N1), &old_image);
    cluster.start_node(N1).await.unwrap();
    cluster.wait_for_leader().await;
    propose_numbered_puts(&cluster, 5..8).await;
    cluster.store(N1).record_cosigned(8, [8; 32]).await.unwrap();
    assert!(matches!(cluster.store(N1).record_cosigned(7, [7; 32]).await, Err(CosignError::Smaller { .. })));
    assert!(matches!(cluster.store(N1).record_cosigned(8, [7; 32]).await, Err(CosignError::OtherRoot { size: 8 })));
    cluster.kill_node(N1).await;
    // The node opens with its current databases.
    cluster.start_node(N1).await.unwrap();
    assert_eq!(cluster.store(N1).last_cosigned(), Some((8, [8; 32])));
    cluster.kill_node(N1).await;
    // An old image of them is refused, and so are empty ones.
    std::fs::remove_dir_all(cluster.node_folder(N1)).unwrap();
    copy_folder(&old_image, &cluster.node_folder(N1));
    let refused = cluster.start_node(N1).await.unwrap_err();
    assert!(matches!(refused, OpenError::Guard(GuardError::RollbackSuspected { .. })), "{refused}");
    assert!(refused.to_string().contains("returns as a learner"), "{refused}");
    std::fs::remove_dir_all(cluster.node_folder(N1)).unwrap();
    let refused = cluster.start_node(N1).await.unwrap_err();
    assert!(matches!(refused, OpenError::Guard(GuardError::RollbackSuspected { .. })), "{refused}");
    // So are databases without their guard.
    std::fs::remove_dir_all(cluster.node_folder(N1)).unwrap();
    copy_folder(&old_image, &cluster.node_folder(N1));
    std::fs::remove_file(cluster.guard_file_path(N1)).unwrap();
    let refused = cluster.start_node(N1).await.unwrap_err();
    assert!(matches!(refused, OpenError::Guard(GuardError::Missing { .. })), "{refused}");
    cluster.kill_all_nodes().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_voter_that_was_set_back_with_its_guard_elects_nobody_who_lacks_what_it_had() {
    let mut cluster = Cluster::start_with_voters(3, |_| {}).await;
    let leader = cluster.wait_for_leader().await;
    let [back, away] = [1, 2].map(|step| NodeId((leader.0 + step - 1) % 3 + 1));
    cluster.wait_and_assert_replicas_agree().await;
    cluster.kill_node(away).await;
    cluster.kill_node(back).await;
    let image = tempfile::tempdir().unwrap();
    copy_folder(&cluster.node_folder(back), image.path());
    let guard = std::fs::read(cluster.guard_file_path(back)).unwrap();
    cluster.start_node(back).await.unwrap();
    cluster.store(back).core().raft.runtime_config().elect(false);
    cluster.wait_for_leader().await;
    cluster.store(leader).propose("put hold 1").await.unwrap();
    let committed = cluster.store(leader).core().log.last_log_id();
    let vote = cluster.store(leader).core().current_vote();
    cluster.kill_node(leader).await;
    cluster.kill_node(back).await;

    std::fs::remove_dir_all(cluster.node_folder(back)).unwrap();
    copy_folder(image.path(), &cluster.node_folder(back));
    std::fs::write(cluster.guard_file_path(back), guard).unwrap();
    cluster.start_node(back).await.unwrap();
    cluster.store(back).core().raft.runtime_config().elect(false);
    // The leader's last heartbeat arrives, and none of the entries.
    let heartbeat = AppendEntriesRequest { vote, prev_log_id: committed, entries: vec![], leader_commit: committed };
    let request_cbor = encoding::to_bytes(&AppendRow::from(&heartbeat)).into();
    cluster.store(back).handle_append(leader, peer::AppendRequest { request_cbor }).await.unwrap();
    cluster.store(back).core().raft.runtime_config().elect(true);
    cluster.start_node(away).await.unwrap();
    let has_stood_twice = |node| cluster.store(node).metrics().term >= vote.leader_id.term + 3;
    let leads = |node| cluster.store(node).metrics().role == RaftRole::Leader;
    let pair = [back, away];
    wait_until("both have stood", || pair.into_iter().all(has_stood_twice) || pair.into_iter().any(leads)).await;
    assert!(!pair.into_iter().any(leads), "a leader was elected without the hold");

    cluster.start_node(leader).await.unwrap();
    cluster.wait_for_leader().await;
    cluster.wait_and_assert_replicas_agree().await;
    assert_eq!(read_row_text(cluster.store(back), "hold").as_deref(), Some("1"));
    cluster.kill_all_nodes().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_node_of_another_version_or_id_does_not_open() {
    let mut cluster = Cluster::start_with_voters(1, |_| {}).await;
    cluster.kill_node(N1).await;
    let header = cluster.node_folder(N1).join("raft-log/FORMAT");
    let own = std::fs::read(&header).unwrap();
    std::fs::write(&header, "strongroom raft-log 9\n").unwrap();
    let refused = cluster.start_node(N1).await.unwrap_err();
    assert!(matches!(refused, OpenError::Format(_)), "{refused}");
    std::fs::write(&header, own).unwrap();
    let other = N2;
    std::fs::rename(cluster.node_folder(N1), cluster.node_folder(other)).unwrap();
    let refused = cluster.start_node(other).await.unwrap_err();
    assert!(matches!(refused, OpenError::Guard(GuardError::Missing { .. })), "{refused}");
    std::fs::copy(cluster.guard_file_path(N1), cluster.guard_file_path(other)).unwrap();
    let refused = cluster.start_node(other).await.unwrap_err();
    assert!(matches!(refused, OpenError::Guard(GuardError::OtherNode { .. })), "{refused}");
    cluster.kill_all_nodes().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_damaged_log_is_refused_and_a_torn_end_is_not() {
    let mut cluster = Cluster::start_with_voters(1, |_| {}).await;
    propose_numbered_puts(&cluster, 0..20).await;
    cluster.kill_node(N1).await;
    let wal = std::fs::read_dir(cluster.node_folder(N1).join("raft-log/db")).unwrap();
    let wal = wal.map(|entry| entry.unwrap().path()).filter(|path| path.extension().is_some_and(|end| end == "log"));
    let wal = wal.max().unwrap();
    let good = std::fs::read(&wal).unwrap();
    let mut damaged = good.clone();
    damaged[good.len() / 2] ^= 1;
    std::fs::write(&wal, damaged).unwrap();
    let refused = cluster.start_node(N1).await.unwrap_err();
    assert!(matches!(refused, OpenError::Store(StoreError::LogShort { .. })), "{refused}");
    assert!(refused.to_string().contains("returns as a learner"), "{refused}");
    std::fs::write(&wal, [good.as_slice(), &[0x5a; 5]].concat()).unwrap();
    cluster.start_node(N1).await.unwrap();
    cluster.wait_for_leader().await;
    assert_eq!(read_row_text(cluster.store(N1), "k19").as_deref(), Some("19"));
    cluster.kill_all_nodes().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_damaged_state_says_what_to_do_and_is_made_anew_without_its_folder() {
    let mut cluster = Cluster::start_with_voters(1, |_| {}).await;
    propose_numbered_puts(&cluster, 0..20).await;
    // After a restart, replayed entries are in SST files and no longer in the write-ahead log.
    cluster.kill_node(N1).await;
    cluster.start_node(N1).await.unwrap();
    cluster.wait_for_leader().await;
    let expected = all_rows(cluster.store(N1));
    cluster.kill_node(N1).await;
    let live = cluster.node_folder(N1).join("state/live-00000001");
    for name in ["manifest", "zeros", "absent"] {
        let kept = cluster.node_folder(NodeId(99)).join(name);
        copy_folder(&cluster.node_folder(N1), &kept);
        damage_database(&live, name);
        let refused = cluster.start_node(N1).await.unwrap_err();
        assert!(matches!(refused, OpenError::Store(StoreError::StateDamaged { .. })), "{name}: {refused}");
        assert!(refused.to_string().contains("start again without it"), "{name}: {refused}");
        std::fs::remove_dir_all(cluster.node_folder(N1)).unwrap();
        std::fs::rename(&kept, cluster.node_folder(N1)).unwrap();
    }
    damage_database(&live, "zeros");
    cluster.start_node(N1).await.unwrap_err();
    std::fs::rename(&live, cluster.node_folder(N1).join("damaged")).unwrap();
    cluster.start_node(N1).await.unwrap();
    cluster.wait_for_leader().await;
    assert_eq!(all_rows(cluster.store(N1)), expected);
    cluster.wait_and_assert_replicas_agree().await;
    cluster.kill_all_nodes().await;
}

/// Zeroes or deletes every SST file of a database, or inverts the bytes of its manifest.
fn damage_database(live: &Path, how: &str) {
    let files = std::fs::read_dir(live).unwrap().map(|entry| entry.unwrap().path()).collect::<Vec<_>>();
    let named = |path: &Path, text: &str| path.file_name().unwrap().to_string_lossy().contains(text);
    let found = files.iter().filter(|path| named(path, if how == "manifest" { "MANIFEST-" } else { ".sst" }));
    let found = found.collect::<Vec<_>>();
    assert!(!found.is_empty(), "{files:?}");
    for path in found {
        let bytes = std::fs::read(path).unwrap();
        match how {
            "manifest" => std::fs::write(path, bytes.iter().map(|byte| !byte).collect::<Vec<_>>()).unwrap(),
            "zeros" => std::fs::write(path, vec![0; bytes.len()]).unwrap(),
            _ => std::fs::remove_file(path).unwrap(),
        }
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_snapshot_that_came_just_before_a_crash_is_installed_at_the_next_start() {
    let config = |config: &mut MetastoreConfig| config.log_bytes_kept = 0;
    let mut cluster = Cluster::start_with_voters(1, config).await;
    cluster.start_node(N2).await.unwrap();
    let before = cluster.store(N1).add_learner(N2, &cluster.address(N2)).await.unwrap();
    cluster.store(N2).wait_applied(before, DEADLINE).await.unwrap();
    cluster.kill_node(N2).await;
    propose_numbered_puts(&cluster, 0..10).await;
    cluster.store(N1).write_signed_snapshot(DEADLINE).await.unwrap();
    // Simulate a snapshot that was fully received but not installed.
    copy_folder(&cluster.node_folder(N1).join("snapshots"), &cluster.node_folder(N2).join("snapshots"));
    cluster.start_node(N2).await.unwrap();
    assert_eq!(read_row_text(cluster.store(N2), "k9").as_deref(), Some("9"), "before a word from the leader");
    propose_numbered_puts(&cluster, 10..12).await;
    wait_until("it goes on from there", || read_row_text(cluster.store(N2), "k11").as_deref() == Some("11")).await;
    cluster.wait_and_assert_replicas_agree().await;
    cluster.kill_all_nodes().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn what_is_forgotten_is_on_no_disk_any_more() {
    let cluster = Cluster::start_with_voters(1, |_| {}).await;
    let secret = "wrappedkeyofadisposeditem";
    let store = cluster.store(N1);
    store.propose(format!("key k {secret}")).await.unwrap();
    store.write_signed_snapshot(DEADLINE).await.unwrap();
    let removed = store.propose("delkey k").await.unwrap();
    assert!(folder_contains_bytes(&cluster.node_folder(N1), secret.as_bytes()), "the test looks in the wrong place");
    let forgotten = store.purge_deleted_rows_through(removed.log_index, DEADLINE).await.unwrap();
    assert_eq!(forgotten.through, removed.log_index);
    // RocksDB removes files that are no longer needed in the background.
    wait_until("the key is on no disk", || !folder_contains_bytes(&cluster.node_folder(N1), secret.as_bytes())).await;
    cluster.wait_and_assert_replicas_agree().await;
    cluster.kill_all_nodes().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_key_is_not_called_forgotten_while_a_long_read_keeps_it() {
    let cluster = Cluster::start_with_voters(1, |_| {}).await;
    let store = cluster.store(N1);
    let secret = "wrappedkeyofadisposeditem";
    store.propose(format!("key k {secret}")).await.unwrap();
    let view = store.local_view();
    let long_read = view.rows();
    let removed = store.propose("delkey k").await.unwrap();
    let waits =
        store.purge_deleted_rows_through(removed.log_index, std::time::Duration::from_secs(2)).await.unwrap_err();
    assert!(matches!(waits, crate::ForgetError::ReaderBehind), "{waits}");

    drop(long_read);
    drop(view);
    store.purge_deleted_rows_through(removed.log_index, DEADLINE).await.unwrap();
    assert!(
        !folder_contains_bytes(&cluster.node_folder(N1).join("state"), secret.as_bytes()),
        "it is gone when that is said"
    );
    store.write_signed_snapshot(DEADLINE).await.unwrap();
    wait_until("the key is on no disk", || !folder_contains_bytes(&cluster.node_folder(N1), secret.as_bytes())).await;
    cluster.kill_all_nodes().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn forgetting_goes_on_however_often_it_is_asked_for() {
    let cluster = Cluster::start_with_voters(3, |config| config.log_bytes_kept = 0).await;
    for round in 0..40 {
        let removed = cluster.store(N1).propose(format!("delkey k{round}")).await.unwrap();
        for node in [N1, N2, N3] {
            // Raft may be asked to purge before it knows of the snapshot; the purge must not wait for the next
            // snapshot.
            let forgotten = cluster.store(node).purge_deleted_rows_through(removed.log_index, DEADLINE).await.unwrap();
            assert_eq!(forgotten.through, removed.log_index, "{node}, round {round}");
        }
    }
    cluster.wait_and_assert_replicas_agree().await;
    cluster.kill_all_nodes().await;
}

fn folder_contains_bytes(folder: &Path, needle: &[u8]) -> bool {
    std::fs::read_dir(folder).into_iter().flatten().flatten().any(|entry| {
        let path = entry.path();
        if path.is_dir() {
            return folder_contains_bytes(&path, needle);
        }
        let bytes = std::fs::read(&path).unwrap_or_default();
        bytes.windows(needle.len()).any(|window| window == needle)
    })
}

struct Alone;

impl PeerChannels for Alone {
    fn channel(&self, node: NodeId, address: &str) -> Result<tonic::transport::Channel, ChannelError> {
        Err(ChannelError { node, address: address.to_owned(), detail: "alone".to_owned() })
    }
}

/// The child process of the next test: proposes until it is killed, and prints each acknowledged count.
#[test]
fn child_that_proposes_until_it_is_killed() {
    let Ok(folder) = std::env::var(CHILD) else { return };
    let runtime = tokio::runtime::Runtime::new().unwrap();
    runtime.block_on(async {
        let folder = Path::new(&folder);
        let config = fast_timing_config(&folder.join("meta"), N1, &folder.join("guard"));
        let store = Metastore::open(config, Arc::new(Ledger), Arc::new(Signers(N1)), Arc::new(Alone)).await.unwrap();
        // Fails at later starts, when the node is already initialised.
        let _ = store.initialize_cluster([(N1, "nowhere".to_owned())].into()).await;
        loop {
            let answer = store.propose("add").await.unwrap();
            println!("acknowledged {}", String::from_utf8_lossy(&answer.outcome));
        }
    });
}

/// openraft #2039, #387, #361: users acknowledged a log that was not synced.
#[test]
fn what_a_killed_process_acknowledged_is_there() {
    let dir = tempfile::tempdir().unwrap();
    let mut acknowledged = 0;
    for _ in 0..3 {
        let mut child = Command::new(std::env::current_exe().unwrap())
            .args(["--exact", "tests::crash::child_that_proposes_until_it_is_killed", "--nocapture"])
            .env(CHILD, dir.path())
            .stdout(Stdio::piped())
            .spawn()
            .unwrap();
        let lines = BufReader::new(child.stdout.take().unwrap()).lines().map_while(Result::ok);
        let counts =
            lines.filter_map(|line| line.strip_prefix("acknowledged ").and_then(|count| count.parse::<u64>().ok()));
        let seen = counts.take(25).collect::<Vec<_>>();
        child.kill().unwrap();
        child.wait().unwrap();
        assert_eq!(seen.len(), 25, "the child ended by itself");
        assert!(seen[0] > acknowledged, "{} was acknowledged before, now {}", acknowledged, seen[0]);
        acknowledged = seen[24];
    }
    let runtime = tokio::runtime::Runtime::new().unwrap();
    runtime.block_on(async {
        let config = fast_timing_config(&dir.path().join("meta"), N1, &dir.path().join("guard"));
        let store = Metastore::open(config, Arc::new(Ledger), Arc::new(Signers(N1)), Arc::new(Alone)).await.unwrap();
        let index = store.read_index().await.unwrap();
        store.wait_applied(index, Duration::from_secs(30)).await.unwrap();
        let count = read_row_text(&store, "count").unwrap().parse::<u64>().unwrap();
        assert!(count >= acknowledged, "{acknowledged} were acknowledged, {count} are there");
        assert_eq!(store.recompute_digest().await.unwrap(), store.state_digest());
        store.shutdown().await;
    });
}
