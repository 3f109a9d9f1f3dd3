//! Snapshots between nodes: a snapshot is sent, is accepted or allows a purge only if a majority of voters signed it.

use std::time::Duration;

use bytes::Bytes;
use futures::{StreamExt, stream};
use openraft::{RaftSnapshotBuilder, storage::RaftStateMachine};
use strongroom_proto::peer::{self, install_snapshot_request::Part};
use strongroom_types::NodeId;

use super::{
    harness::{Cluster, DEADLINE, Ledger, Signers, await_or_panic_on_timeout, read_row_text, wait_until},
    stores::{open_state, snapshot_parts_with_manifest},
};
use crate::{
    HandleError, Metastore, MetastoreConfig, SignedStateSummary,
    encoding::{self, ManifestRow},
    raft::{self, Batch, Entry, Opaque, Payload, Vote},
};

const N1: NodeId = NodeId(1);
const N4: NodeId = NodeId(4);
const ALL: [NodeId; 3] = [N1, NodeId(2), NodeId(3)];

fn other_nodes(node: NodeId) -> [NodeId; 2] {
    let others = ALL.into_iter().filter(|other| *other != node).collect::<Vec<_>>();
    others.try_into().unwrap()
}

fn keep_no_spare_log(config: &mut MetastoreConfig) {
    config.log_bytes_kept = 0;
}

async fn install_snapshot_parts(store: &Metastore, from: NodeId, parts: Vec<Part>) -> Result<(), HandleError> {
    let parts = stream::iter(parts).map(|part| Ok(peer::InstallSnapshotRequest { part: Some(part) }));
    store.handle_install_snapshot(from, parts).await.map(|_| ())
}

/// Otherwise a leader, or a node that claims to lead, could replace the rows of all others.
#[tokio::test(flavor = "multi_thread")]
async fn a_snapshot_that_most_voters_did_not_sign_changes_nobodys_rows() {
    let cluster = Cluster::start_with_voters(3, |_| {}).await;
    let leader = cluster.wait_for_leader().await;
    let [victim, liar] = other_nodes(leader);
    cluster.store(leader).propose("put first 1").await.unwrap();
    let (last, digest) = cluster.wait_and_assert_replicas_agree().await;
    let term = cluster.store(victim).metrics().term;
    // The liar can also reuse signatures that the others make meanwhile.
    cluster.cuts.isolate(victim, &[leader, liar]);
    cluster.store(leader).propose("put later 1").await.unwrap();
    await_or_panic_on_timeout("two of three sign", cluster.store(leader).write_signed_snapshot(DEADLINE))
        .await
        .unwrap();
    let signed = cluster.store(leader).core().state.snapshots().newest_signed().unwrap();

    let dir = tempfile::tempdir().unwrap();
    let mut forged = open_state(dir.path(), Ledger);
    let log_id = raft::log_id(term, leader.0, last + 9);
    let command = Opaque(Bytes::from_static(b"put first 0"));
    forged.apply_entry(Entry { log_id, payload: Payload::Normal(Batch::new(vec![command])) }).unwrap();
    let forged = forged.get_snapshot_builder().await.build_snapshot().await.unwrap().snapshot;
    let own = forged.manifest();
    let stolen = ManifestRow { files: own.files.clone(), ..signed.manifest().clone() };
    let by = |nodes: &[NodeId], state: &SignedStateSummary| {
        Opaque(nodes.iter().map(|node| Signers::fake_signature(*node, state)).collect::<Vec<_>>().concat().into())
    };
    let alone = by(&[liar], &own.state_to_sign().unwrap());
    let all = by(&ALL, &own.state_to_sign().unwrap());
    let vote = Vote::new_committed(term + 1000, liar.0);
    for (manifest, proof, why) in [
        (own, None, "no signatures came with it"),
        (own, Some(&alone), "too few"),
        (own, signed.majority_proof(), "too few"),
        (&stolen, signed.majority_proof(), "does not hold the state"),
        (own, Some(&all), "does not continue the ledger"),
    ] {
        let refused = install_snapshot_parts(
            cluster.store(victim),
            liar,
            snapshot_parts_with_manifest(vote, manifest, proof, &forged, 1 << 20),
        )
        .await;
        assert_eq!(read_row_text(cluster.store(victim), "first").as_deref(), Some("1"), "{why}: {refused:?}");
        let refused = refused.unwrap_err();
        assert!(matches!(&refused, HandleError::Doubted { from, .. } if *from == liar), "{refused}");
        assert!(refused.to_string().contains(why), "{refused}");
    }
    assert_eq!(cluster.store(victim).state_digest(), (last, digest));
    assert!(cluster.store(victim).metrics().term < term + 1000, "it followed");
    cluster.cuts.heal();
    cluster.wait_and_assert_replicas_agree().await;
    cluster.kill_all_nodes().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_snapshot_that_a_node_has_passed_is_no_fork_unless_its_ledger_differs() {
    let cluster = Cluster::start_with_voters(3, |_| {}).await;
    let leader = cluster.wait_for_leader().await;
    let [receiver, _] = other_nodes(leader);
    for (next, is_fork) in [("put first 1", false), ("put first 2", true)] {
        cluster.store(leader).propose("put a 1").await.unwrap();
        await_or_panic_on_timeout("all sign", cluster.store(leader).write_signed_snapshot(DEADLINE)).await.unwrap();
        let signed = cluster.store(leader).core().state.snapshots().newest_signed().unwrap();
        cluster.store(leader).propose(next).await.unwrap();
        cluster.wait_and_assert_replicas_agree().await;
        let vote = Vote::new_committed(cluster.store(receiver).metrics().term + 1, leader.0);
        let parts = snapshot_parts_with_manifest(vote, signed.manifest(), signed.majority_proof(), &signed, 1 << 20);
        let refused =
            install_snapshot_parts(cluster.store(receiver), leader, parts).await.err().map(|error| error.to_string());
        assert_eq!(refused.map(|error| error.contains("put back in time")), is_fork.then_some(true));
        assert_eq!(read_row_text(cluster.store(receiver), "first").as_deref(), next.strip_prefix("put first "));
    }
    cluster.kill_all_nodes().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_signed_snapshot_that_raft_could_not_install_stops_nobody() {
    let cluster = Cluster::start_with_voters(3, |_| {}).await;
    let leader = cluster.wait_for_leader().await;
    let [victim, liar] = other_nodes(leader);
    cluster.store(leader).propose("put a 1").await.unwrap();
    let (last, digest) = cluster.wait_and_assert_replicas_agree().await;
    let term = cluster.store(victim).metrics().term + 1000;
    let vote = Vote::new_committed(term, liar.0);
    for (log_id, why) in [
        (raft::log_id(term + 1, liar.0, last + 9), "follows on"),
        (raft::log_id(term, liar.0, last), "is committed here"),
    ] {
        let dir = tempfile::tempdir().unwrap();
        let mut other = open_state(dir.path(), Ledger);
        other.apply_entry(Entry { log_id, payload: Payload::Blank }).unwrap();
        let folder = other.build_snapshot().await.unwrap().snapshot;
        let state = folder.manifest().state_to_sign().unwrap();
        let proof = Opaque(ALL.map(|node| Signers::fake_signature(node, &state)).concat().into());
        let parts = snapshot_parts_with_manifest(vote, folder.manifest(), Some(&proof), &folder, 1 << 20);
        let refused = install_snapshot_parts(cluster.store(victim), liar, parts).await.unwrap_err();
        assert!(refused.to_string().contains(why), "{refused}");
    }
    assert_eq!(cluster.store(victim).digest_at(last), Some(digest));
    cluster.store(victim).propose("put a 2").await.unwrap();
    cluster.wait_and_assert_replicas_agree().await;
    cluster.kill_all_nodes().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_snapshot_that_stands_still_keeps_no_other_out() {
    let cluster = Cluster::start_with_voters(3, |_| {}).await;
    let leader = cluster.wait_for_leader().await;
    let [receiver, slow] = other_nodes(leader);
    cluster.store(leader).propose("put a 1").await.unwrap();
    cluster.wait_and_assert_replicas_agree().await;
    await_or_panic_on_timeout("all sign", cluster.store(leader).write_signed_snapshot(DEADLINE)).await.unwrap();
    let signed = cluster.store(leader).core().state.snapshots().newest_signed().unwrap();
    let term = cluster.store(receiver).metrics().term;
    let parts = |from: NodeId| {
        snapshot_parts_with_manifest(
            Vote::new_committed(term + 1, from.0),
            signed.manifest(),
            signed.majority_proof(),
            &signed,
            1 << 20,
        )
    };
    let begun = stream::iter(parts(slow)).take(2).chain(stream::pending());
    let begun = begun.map(|part| Ok(peer::InstallSnapshotRequest { part: Some(part) }));
    let mut standing = Box::pin(cluster.store(receiver).handle_install_snapshot(slow, begun));
    assert!(futures::poll!(&mut standing).is_pending());
    let arriving = peer::ArrivingSnapshot { received_bytes: 0, size_bytes: signed.manifest().size_bytes() };
    assert_eq!(cluster.store(receiver).arriving_snapshot(), Some(arriving));
    let again = install_snapshot_parts(cluster.store(receiver), slow, parts(slow)).await.unwrap_err();
    assert!(matches!(again, HandleError::Receiving), "{again}");
    install_snapshot_parts(cluster.store(receiver), leader, parts(leader)).await.unwrap();
    drop(standing);
    assert_eq!(cluster.store(receiver).arriving_snapshot(), None);
    install_snapshot_parts(cluster.store(receiver), slow, parts(slow)).await.unwrap();
    cluster.kill_all_nodes().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn who_was_away_comes_back_by_snapshot_while_another_voter_is_down() {
    let mut cluster = Cluster::start_with_voters(3, keep_no_spare_log).await;
    let leader = cluster.wait_for_leader().await;
    let [away, other] = other_nodes(leader);
    cluster.kill_node(away).await;
    let answer = cluster.store(leader).propose("put a 1").await.unwrap();
    for node in [leader, other] {
        await_or_panic_on_timeout("two of three sign", cluster.store(node).write_signed_snapshot(DEADLINE))
            .await
            .unwrap();
        wait_until("its log is purged", || cluster.store(node).metrics().purged_index >= answer.log_index).await;
    }
    cluster.kill_node(other).await;
    cluster.start_node(away).await.unwrap();
    await_or_panic_on_timeout("it has what it missed", cluster.store(away).wait_applied(answer.log_index, DEADLINE))
        .await
        .unwrap();
    let by_snapshot = || cluster.store(away).metrics().snapshot_index >= answer.log_index;
    wait_until("it came by snapshot, not by log", by_snapshot).await;
    cluster.store(away).propose("put a 2").await.unwrap();
    cluster.wait_and_assert_replicas_agree().await;
    cluster.kill_all_nodes().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_snapshot_without_its_majority_keeps_the_log_and_the_one_before() {
    let mut cluster = Cluster::start_with_voters(3, keep_no_spare_log).await;
    let leader = cluster.wait_for_leader().await;
    let [second, third] = other_nodes(leader);
    cluster.store(leader).propose("put a 1").await.unwrap();
    cluster.wait_and_assert_replicas_agree().await;
    await_or_panic_on_timeout("all sign", cluster.store(leader).write_signed_snapshot(DEADLINE)).await.unwrap();
    let last = cluster.store(leader).propose("put a 2").await.unwrap().log_index;
    let snapshots = |cluster: &Cluster| {
        let snapshots = cluster.store(leader).core().state.snapshots();
        let newest =
            snapshots.newest().and_then(|newest| newest.manifest().state_to_sign()).map_or(0, |state| state.index);
        (snapshots.signed_index(), newest)
    };
    let (signed, _) = snapshots(&cluster);
    for node in [second, third] {
        cluster.kill_node(node).await;
    }
    // Raft ignores the trigger until it has noted the end of the build before, so the test repeats it as the store does.
    let another = async {
        while snapshots(&cluster).1 < last {
            cluster.store(leader).core().raft.trigger().snapshot().await.unwrap();
            tokio::time::sleep(Duration::from_millis(50)).await;
        }
    };
    await_or_panic_on_timeout("another is written", another).await;
    assert_eq!(snapshots(&cluster).0, signed, "nobody is there to sign it");
    assert!(cluster.store(leader).metrics().purged_index <= signed);

    // The leader stops before a majority signs. After the restart no voter has that state's digest, so a newer snapshot
    // is signed.
    cluster.kill_node(leader).await;
    for node in ALL {
        cluster.start_node(node).await.unwrap();
    }
    assert_eq!(snapshots(&cluster).0, signed, "the one that was signed is still there");
    cluster.wait_for_leader().await;
    await_or_panic_on_timeout("a newer one", cluster.store(leader).write_signed_snapshot(DEADLINE)).await.unwrap();
    assert!(snapshots(&cluster).0 >= last);
    wait_until("older ones are gone", || {
        !cluster.store(leader).core().state.snapshots().has_folder_numbered_below(3).unwrap()
    })
    .await;
    cluster.wait_and_assert_replicas_agree().await;
    cluster.kill_all_nodes().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_node_whose_snapshot_nobody_ever_signed_soon_has_one_for_others() {
    let mut cluster = Cluster::start_with_voters(1, keep_no_spare_log).await;
    let answer = cluster.store(N1).propose("put a 1").await.unwrap();
    cluster.store(N1).write_signed_snapshot(DEADLINE).await.unwrap();
    wait_until("its log is purged", || cluster.store(N1).metrics().purged_index >= answer.log_index).await;
    let signed = cluster.store(N1).core().state.snapshots().newest_signed().unwrap();
    // Rewrite the snapshot as an older release would have left it.
    let folder = signed.file_path("").parent().unwrap().to_owned();
    let older = ManifestRow { digest: None, ..signed.manifest().clone() };
    drop(signed);
    cluster.kill_node(N1).await;
    std::fs::remove_file(folder.join("signatures")).unwrap();
    std::fs::write(folder.join("manifest"), encoding::encode_with_checksum(b"SRSNAP01", &older)).unwrap();
    cluster.start_node(N1).await.unwrap();
    cluster.wait_for_leader().await;
    cluster.start_node(N4).await.unwrap();
    let index = cluster.store(N1).add_learner(N4, &cluster.address(N4)).await.unwrap();
    await_or_panic_on_timeout("a new node gets it", cluster.store(N4).wait_applied(index, DEADLINE)).await.unwrap();
    cluster.wait_and_assert_replicas_agree().await;
    cluster.kill_all_nodes().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_snapshot_signed_by_voters_of_before_serves_after_one_was_replaced() {
    let mut cluster = Cluster::start_with_voters(3, keep_no_spare_log).await;
    let leader = cluster.wait_for_leader().await;
    let [replaced, away] = other_nodes(leader);
    cluster.kill_node(away).await;
    let answer = cluster.store(leader).propose("put a 1").await.unwrap();
    await_or_panic_on_timeout("two of three sign", cluster.store(leader).write_signed_snapshot(DEADLINE))
        .await
        .unwrap();
    wait_until("its log is purged", || cluster.store(leader).metrics().purged_index >= answer.log_index).await;
    cluster.start_node(N4).await.unwrap();
    let index = cluster.store(leader).add_learner(N4, &cluster.address(N4)).await.unwrap();
    await_or_panic_on_timeout("the learner catches up", cluster.store(N4).wait_applied(index, DEADLINE)).await.unwrap();
    cluster.store(leader).change_voters([leader, away, N4].into()).await.unwrap();
    cluster.kill_node(replaced).await;
    cluster.start_node(away).await.unwrap();
    await_or_panic_on_timeout("it has what it missed", cluster.store(away).wait_applied(index, DEADLINE))
        .await
        .unwrap();
    cluster.wait_and_assert_replicas_agree().await;
    cluster.kill_all_nodes().await;
}
