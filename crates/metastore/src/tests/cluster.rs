//! Clusters on loopback: order, forwarding, reads, lost leaders, network partitions, new members.

use std::{
    collections::BTreeSet,
    sync::{
        Arc,
        atomic::{AtomicU64, Ordering},
    },
    time::Duration,
};

use bytes::Bytes;
use futures::future::join_all;
use openraft::raft::{AppendEntriesRequest, VoteRequest};
use strongroom_proto::peer;
use strongroom_types::{NodeId, limits};
use tokio::time::Instant;

use super::harness::{Cluster, DEADLINE, SLOW, await_or_panic_on_timeout, parse_number, read_row_text, wait_until};
use crate::{
    ChangeError, HandleError, ProposeError, RaftRole, ReadError,
    encoding::{self, AppendRow, OpaquesRow, VoteAskRow},
    raft::{self, Batch, Entry, LogId, Opaque, Payload, TypeConfig, Vote},
};

const N1: NodeId = NodeId(1);
const N2: NodeId = NodeId(2);
const N3: NodeId = NodeId(3);
const ALL: [NodeId; 3] = [N1, N2, N3];

fn other_nodes(node: NodeId) -> Vec<NodeId> {
    ALL.into_iter().filter(|other| *other != node).collect()
}

#[tokio::test(flavor = "multi_thread")]
async fn commands_keep_their_order_and_share_entries() {
    let cluster = Cluster::start_with_voters(1, |_| {}).await;
    let store = cluster.store(N1);
    let asked = (0..1000).map(|_| store.propose("add")).collect::<Vec<_>>();
    let answers = await_or_panic_on_timeout("a thousand commands", join_all(asked)).await;
    let answers = answers.into_iter().map(Result::unwrap).collect::<Vec<_>>();
    let counts = answers.iter().map(|answer| parse_number(&answer.outcome)).collect::<Vec<_>>();
    assert_eq!(counts, (1..=1000).collect::<Vec<_>>(), "commands overtook each other");
    let entries = answers.iter().map(|answer| answer.log_index).collect::<BTreeSet<_>>();
    assert!(entries.len() < 100, "{} entries for 1000 commands", entries.len());
    assert!(entries.len() >= 1000 / limits::BATCH_COMMANDS_MAX, "an entry holds too many");
    cluster.wait_and_assert_replicas_agree().await;
    cluster.kill_all_nodes().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_large_entry_arrives_although_it_takes_longer_than_a_heartbeat() {
    let cluster = Cluster::start_with_voters(3, |config| {
        (config.timing.election_min, config.timing.election_max) = (Duration::from_secs(2), Duration::from_secs(3));
    })
    .await;
    let store = cluster.store(cluster.wait_for_leader().await);
    for value in ["a", "b"].map(|letter| letter.repeat(100_000)) {
        await_or_panic_on_timeout("a large entry", store.propose(format!("{SLOW}{value}"))).await.unwrap();
        await_or_panic_on_timeout("the next one", store.propose("add")).await.unwrap();
        cluster.wait_and_assert_replicas_agree().await;
        assert!(ALL.iter().all(|node| read_row_text(cluster.store(*node), "slow").as_ref() == Some(&value)));
    }
    cluster.kill_all_nodes().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn what_peers_send_at_once_shares_entries_and_a_follower_sends_nothing_on() {
    let cluster = Cluster::start_with_voters(3, |_| {}).await;
    let leader = cluster.wait_for_leader().await;
    let peer = other_nodes(leader)[0];
    let batch = |commands: usize| {
        let items = vec![Opaque(Bytes::from_static(b"add")); commands];
        peer::ProposeRequest { batch_cbor: encoding::to_bytes(&OpaquesRow { items }).into() }
    };
    let sent = (1..=20).map(|commands| cluster.store(leader).handle_propose(peer, batch(commands)));
    let answers = await_or_panic_on_timeout("twenty batches", join_all(sent)).await;
    let mut entries = BTreeSet::new();
    let mut counts = Vec::new();
    for (answer, commands) in answers.into_iter().zip(1..) {
        let answer = answer.unwrap();
        let row = encoding::from_bytes::<OpaquesRow>("outcomes", &answer.outcomes_cbor).unwrap();
        assert_eq!(row.items.len(), commands, "outcomes went to another batch");
        entries.insert(answer.log_index);
        counts.extend(row.items.iter().map(|outcome| parse_number(&outcome.0)));
    }
    assert_eq!(counts, (1..=210).collect::<Vec<_>>(), "batches overtook each other");
    assert!(entries.len() <= 5, "{} entries for 20 batches that came at once", entries.len());
    let refused = cluster.store(peer).handle_propose(leader, batch(1)).await;
    assert!(matches!(refused, Err(HandleError::Propose(ProposeError::NoLeader { .. }))), "{refused:?}");
    cluster.wait_and_assert_replicas_agree().await;
    assert_eq!(read_row_text(cluster.store(leader), "count").as_deref(), Some("210"));
    cluster.kill_all_nodes().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn followers_forward_commands_and_read_what_was_acknowledged() {
    let cluster = Cluster::start_with_voters(3, |_| {}).await;
    for (count, node) in ALL.into_iter().cycle().take(9).enumerate() {
        let answer = cluster.store(node).propose("add").await.unwrap();
        assert_eq!(parse_number(&answer.outcome), u64::try_from(count).unwrap() + 1);
        for reader in ALL {
            let view = cluster.store(reader).view_linearizable().await.unwrap();
            let rows = view.rows();
            assert!(rows.applied_index().unwrap() >= answer.log_index, "{reader} read an old state");
            assert_eq!(rows.read(super::harness::ROWS, b"count").unwrap(), Some(answer.outcome.to_vec()));
        }
    }
    let leader = cluster.wait_for_leader().await;
    let follower = other_nodes(leader)[0];
    let asked = (0..200).map(|_| cluster.store(follower).propose("add"));
    for answer in await_or_panic_on_timeout("forwarded commands", join_all(asked)).await {
        answer.unwrap();
    }
    cluster.wait_and_assert_replicas_agree().await;
    assert_eq!(read_row_text(cluster.store(leader), "count").as_deref(), Some("209"));
    cluster.kill_all_nodes().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn what_was_acknowledged_survives_the_leader_and_the_leader_comes_back() {
    let mut cluster = Cluster::start_with_voters(3, |_| {}).await;
    let old = cluster.wait_for_leader().await;
    cluster.store(old).propose("put a 1").await.unwrap();
    cluster.store(other_nodes(old)[0]).propose("key k wrapped").await.unwrap();
    cluster.kill_node(old).await;
    let new = cluster.wait_for_leader().await;
    assert_ne!(new, old);
    assert_eq!(read_row_text(cluster.store(new), "a").as_deref(), Some("1"));
    let answer = cluster.store(other_nodes(old)[1]).propose("put a 2").await.unwrap();
    assert_eq!(answer.outcome.as_ref(), b"1");
    cluster.start_node(old).await.unwrap();
    await_or_panic_on_timeout("the old leader catches up", cluster.store(old).wait_applied(answer.log_index, DEADLINE))
        .await
        .unwrap();
    assert_eq!(read_row_text(cluster.store(old), "a").as_deref(), Some("2"));
    cluster.wait_and_assert_replicas_agree().await;
    cluster.kill_all_nodes().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn after_a_restart_of_all_voters_a_read_waits_for_an_entry_of_a_new_term() {
    let mut cluster = Cluster::start_with_voters(3, |_| {}).await;
    let old = cluster.wait_for_leader().await;
    let acknowledged = cluster.store(old).propose("put a 1").await.unwrap().log_index;
    cluster.kill_node(old).await;
    for node in other_nodes(old) {
        cluster.kill_node(node).await;
    }
    cluster.start_node(old).await.unwrap();
    assert!(cluster.store(old).is_initialized().await.unwrap());
    assert_ne!(cluster.store(old).metrics().role, RaftRole::Leader, "it leads without an election");
    for node in other_nodes(old) {
        cluster.start_node(node).await.unwrap();
    }
    cluster.wait_for_leader().await;
    for node in ALL {
        // The committed mark is not synced, so only this bound holds after a power cut.
        assert!(cluster.store(node).read_index().await.unwrap() > acknowledged);
        cluster.store(node).view_linearizable().await.unwrap();
        assert_eq!(read_row_text(cluster.store(node), "a").as_deref(), Some("1"));
    }
    cluster.kill_all_nodes().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_learner_that_returns_empty_is_filled_again_by_the_same_leader() {
    let mut cluster = Cluster::start_with_voters(1, |_| {}).await;
    cluster.start_node(N2).await.unwrap();
    cluster.store(N1).add_learner(N2, &cluster.address(N2)).await.unwrap();
    for _ in 0..40 {
        cluster.store(N1).propose("add").await.unwrap();
    }
    let (last, _) = cluster.wait_and_assert_replicas_agree().await;
    wait_until("the leader knows what it has", || cluster.store(N1).metrics().replicated[&N2] == last).await;
    cluster.kill_node(N2).await;
    std::fs::remove_dir_all(cluster.node_folder(N2)).unwrap();
    std::fs::remove_file(cluster.guard_file_path(N2)).unwrap();
    cluster.start_node(N2).await.unwrap();
    cluster.wait_and_assert_replicas_agree().await;
    assert_eq!(read_row_text(cluster.store(N2), "count").as_deref(), Some("40"));
    cluster.kill_all_nodes().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_command_cut_from_the_log_is_unknown_and_never_proposed_again() {
    let cluster = Cluster::start_with_voters(3, |_| {}).await;
    let old = cluster.wait_for_leader().await;
    cluster.store(old).propose("put a 1").await.unwrap();
    cluster.cuts.isolate(old, &other_nodes(old));
    let store = cluster.store(old).clone();
    let lost = tokio::spawn(async move { store.propose("add").await });
    wait_until("the others elect a leader", || {
        other_nodes(old).iter().any(|node| cluster.store(*node).metrics().leader == Some(*node))
    })
    .await;
    let new = other_nodes(old).into_iter().find(|node| cluster.store(*node).metrics().leader == Some(*node)).unwrap();
    let answer = cluster.store(new).propose("put a 2").await.unwrap();
    let read = tokio::time::timeout(Duration::from_millis(700), cluster.store(old).read_index()).await;
    assert!(!matches!(read, Ok(Ok(_))), "a leader without a majority answered a read: {read:?}");
    assert!(!lost.is_finished(), "a command was answered without a majority");
    cluster.cuts.heal();
    let lost = await_or_panic_on_timeout("the lost command is answered", lost).await.unwrap();
    let Err(ProposeError::Unknown { detail }) = &lost else { panic!("{lost:?}") };
    assert!(detail.render_english().contains("does not lead"), "it was not cut but timed out: {detail:?}");
    await_or_panic_on_timeout("the old leader follows", cluster.store(old).wait_applied(answer.log_index, DEADLINE))
        .await
        .unwrap();
    cluster.wait_and_assert_replicas_agree().await;
    assert_eq!(read_row_text(cluster.store(old), "count"), None, "the command was proposed again");
    cluster.kill_all_nodes().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_leader_that_no_majority_answers_refuses_before_its_callers_give_up() {
    let cluster = Cluster::start_with_voters(3, |config| config.leader_timeout = Duration::from_millis(400)).await;
    let old = cluster.wait_for_leader().await;
    cluster.store(old).propose("put a 1").await.unwrap();
    cluster.cuts.isolate(old, &other_nodes(old));
    // In flight when the network was partitioned, so it may yet be committed.
    let under_way = await_or_panic_on_timeout("it is answered", cluster.store(old).propose("put a 2")).await;
    assert!(matches!(under_way, Err(ProposeError::Unknown { .. })), "{under_way:?}");
    let later = await_or_panic_on_timeout("it takes nothing more", async {
        loop {
            match cluster.store(old).propose("put a 3").await {
                Err(ProposeError::Unknown { .. }) => {}
                answer => return answer,
            }
        }
    })
    .await;
    assert!(matches!(later, Err(ProposeError::NoLeader { .. })), "{later:?}");
    let read = await_or_panic_on_timeout("it is refused", cluster.store(old).read_index()).await;
    assert!(matches!(read, Err(ReadError::NoLeader { .. })), "{read:?}");
    cluster.cuts.heal();
    cluster.wait_and_assert_replicas_agree().await;
    cluster.kill_all_nodes().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn without_a_leader_nothing_is_proposed_and_without_a_majority_the_fate_is_unknown() {
    let mut cluster = Cluster::new(|config| config.propose_timeout = Duration::from_millis(300));
    cluster.start_node(N1).await.unwrap();
    let refused = cluster.store(N1).propose("add").await;
    assert!(matches!(refused, Err(ProposeError::NoLeader { .. })), "{refused:?}");
    assert!(matches!(cluster.store(N1).read_index().await, Err(ReadError::NoLeader { .. })));
    let huge = vec![0; limits::BATCH_BYTES_MAX + 1];
    assert!(matches!(cluster.store(N1).propose(huge).await, Err(ProposeError::TooLarge { .. })));
    cluster.kill_all_nodes().await;

    let mut cluster = Cluster::start_with_voters(3, |config| config.propose_timeout = Duration::from_millis(800)).await;
    let leader = cluster.wait_for_leader().await;
    for other in other_nodes(leader) {
        cluster.kill_node(other).await;
    }
    let unknown = cluster.store(leader).propose("add").await;
    assert!(matches!(unknown, Err(ProposeError::Unknown { .. })), "{unknown:?}");
    assert!(matches!(cluster.store(leader).read_index().await, Err(ReadError::NoLeader { .. })));
    cluster.kill_all_nodes().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_learner_catches_up_by_snapshot_and_voters_change() {
    let mut cluster = Cluster::start_with_voters(1, |config| {
        config.snapshot_after = 20;
        config.log_bytes_kept = 0;
    })
    .await;
    for number in 0..60 {
        cluster.store(N1).propose(format!("put k{number} {number}")).await.unwrap();
    }
    cluster.store(N1).propose("key k wrapped").await.unwrap();
    // Several messages of a mebibyte, which do not compress.
    for number in 0..3_u64 {
        let mut noise = vec![0; 700_000];
        blake3::Hasher::new().update(&number.to_be_bytes()).finalize_xof().fill(&mut noise);
        let text = noise.iter().map(|byte| format!("{byte:02x}")).collect::<String>();
        cluster.store(N1).propose(format!("put large{number} {text}")).await.unwrap();
    }
    cluster.store(N1).write_signed_snapshot(DEADLINE).await.unwrap();
    wait_until("the log is purged", || cluster.store(N1).metrics().purged_index > 20).await;
    for node in [N2, N3] {
        cluster.start_node(node).await.unwrap();
        let before = cluster.store(node).local_view();
        let index = cluster.store(N1).add_learner(node, &cluster.address(node)).await.unwrap();
        await_or_panic_on_timeout("the learner catches up", cluster.store(node).wait_applied(index, DEADLINE))
            .await
            .unwrap();
        assert!(cluster.store(node).metrics().snapshot_index > 20, "it came by log, not by snapshot");
        assert_eq!(before.rows().applied_index().unwrap(), 0, "an old view changed under its reader");
        assert_eq!(cluster.store(node).metrics().role, RaftRole::Learner);
    }
    cluster.wait_and_assert_replicas_agree().await;

    let voters = BTreeSet::from(ALL);
    let refused = cluster.store(N2).change_voters(voters.clone()).await;
    assert_eq!(refused, Err(ChangeError::NotLeader { leader: Some(N1) }));
    cluster.store(N1).change_voters(voters.clone()).await.unwrap();
    wait_until("all vote", || ALL.iter().all(|node| cluster.store(*node).members().voters == voters)).await;
    assert!(!cluster.store(N1).members().changing);

    // The leader removes its own vote. The others elect a new leader, and it becomes a learner.
    cluster.store(N1).change_voters(BTreeSet::from([N2, N3])).await.unwrap();
    wait_until("one of the others leads", || {
        let leader = cluster.store(N2).metrics().leader;
        leader == Some(N2) || leader == Some(N3)
    })
    .await;
    let answer =
        await_or_panic_on_timeout("a command through the new leader", cluster.store(N1).propose("put after 1"))
            .await
            .unwrap();
    await_or_panic_on_timeout("the old leader learns", cluster.store(N1).wait_applied(answer.log_index, DEADLINE))
        .await
        .unwrap();
    assert_eq!(cluster.store(N1).members().learners, BTreeSet::from([N1]));
    cluster.wait_and_assert_replicas_agree().await;

    let leader = cluster.wait_for_leader().await;
    let voter = cluster.store(leader).remove_learner(leader).await;
    assert!(matches!(voter, Err(ChangeError::Refused(_))), "a voter was removed: {voter:?}");
    cluster.store(leader).remove_learner(N1).await.unwrap();
    assert!(!cluster.store(leader).members().addresses.contains_key(&N1));
    cluster.kill_all_nodes().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_change_of_voters_that_was_broken_off_is_finished() {
    let mut cluster = Cluster::start_with_voters(1, |config| config.propose_timeout = Duration::from_secs(2)).await;
    for node in [N2, N3] {
        cluster.start_node(node).await.unwrap();
        let index = cluster.store(N1).add_learner(node, &cluster.address(node)).await.unwrap();
        await_or_panic_on_timeout("the learner catches up", cluster.store(node).wait_applied(index, DEADLINE))
            .await
            .unwrap();
    }
    cluster.cuts.isolate(N1, &[N2, N3]);
    let broken_off = cluster.store(N1).change_voters(BTreeSet::from([N2, N3])).await;
    assert!(matches!(broken_off, Err(ChangeError::Unknown(_))), "{broken_off:?}");
    cluster.cuts.heal();
    wait_until("both sets decide", || cluster.store(N1).members().changing).await;
    let sets = cluster.store(N2).membership_in_log().await.unwrap().members.sets;
    assert_eq!(sets, [BTreeSet::from([N1]), BTreeSet::from([N2, N3])]);
    assert!(ALL.iter().all(|node| cluster.store(N2).may_lead(*node)), "until it is over");

    cluster.store(N1).finish_voter_change().await.unwrap();
    wait_until("the new ones decide alone", || {
        let members = cluster.store(N2).members();
        !members.changing && members.voters == BTreeSet::from([N2, N3])
    })
    .await;
    cluster.kill_all_nodes().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_leader_lets_another_one_lead_also_while_a_third_is_away() {
    let mut cluster = Cluster::start_with_voters(3, |_| {}).await;
    let old = cluster.wait_for_leader().await;
    cluster.kill_node(other_nodes(old)[0]).await;
    cluster.store(old).propose("put a 1").await.unwrap();
    assert!(await_or_panic_on_timeout("another one leads", cluster.store(old).transfer_leadership()).await);
    let stays = other_nodes(old)[1];
    let answer = await_or_panic_on_timeout("it does", cluster.store(old).propose("put a 2")).await.unwrap();
    assert_eq!((answer.outcome.as_ref(), cluster.wait_for_leader().await), (&b"1"[..], stays));
    cluster.kill_all_nodes().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_node_ahead_of_a_leader_does_not_follow_it_and_keeps_what_it_has() {
    let cluster = Cluster::start_with_voters(3, |_| {}).await;
    let leader = cluster.wait_for_leader().await;
    let [ahead, elected] = other_nodes(leader)[..] else { unreachable!("two others") };
    let answer = cluster.store(leader).propose("put a 1").await.unwrap();
    await_or_panic_on_timeout("it is applied", cluster.store(ahead).wait_applied(answer.log_index, DEADLINE))
        .await
        .unwrap();

    // A leader elected with the vote of a node that lost its log sends other entries in place of committed ones.
    let term = cluster.store(ahead).metrics().term + 1;
    let log_id = |index| raft::log_id(term, elected.0, index);
    let entries = vec![Entry { log_id: log_id(answer.log_index), payload: Payload::Blank }];
    let vote = Vote::new_committed(term, elected.0);
    let append = AppendEntriesRequest::<TypeConfig> { vote, prev_log_id: None, entries, leader_commit: None };
    let request_cbor = Bytes::from(encoding::to_bytes(&AppendRow::from(&append)));
    let refused = cluster.store(ahead).handle_append(elected, peer::AppendRequest { request_cbor }).await;
    assert!(matches!(refused, Err(HandleError::Doubted { .. })), "{refused:?}");
    assert_eq!(read_row_text(cluster.store(ahead), "a").as_deref(), Some("1"));
    assert!(cluster.store(ahead).metrics().last_log_index >= answer.log_index, "its log is whole");
    cluster.kill_all_nodes().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_member_moves_to_another_address() {
    let cluster = Cluster::start_with_voters(1, |_| {}).await;
    cluster.store(N1).add_learner(N2, "127.0.0.1:1").await.unwrap();
    cluster.store(N1).change_member_address(N2, "127.0.0.1:2").await.unwrap();
    assert_eq!(cluster.store(N1).members().addresses[&N2], "127.0.0.1:2");
    assert!(matches!(cluster.store(N1).change_member_address(N3, "127.0.0.1:3").await, Err(ChangeError::Refused(_))));
    let again = cluster.store(N1).initialize_cluster([(N1, cluster.address(N1))].into()).await;
    assert_eq!(again, Err(ChangeError::AlreadyInitialized));
    cluster.kill_all_nodes().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_node_speaks_for_itself_alone() {
    let cluster = Cluster::start_with_voters(3, |_| {}).await;
    let leader = cluster.wait_for_leader().await;
    let [victim, liar] = other_nodes(leader)[..] else { unreachable!("two others") };
    let before = cluster.store(victim).metrics();

    // A genuine message from the leader with a later term would be accepted at once.
    let vote = Vote::new(before.term + 7, leader.0);
    let ask = VoteRequest::new(vote, None);
    let request_cbor = Bytes::from(encoding::to_bytes(&VoteAskRow::from(&ask)));
    let refused = cluster.store(victim).handle_vote(liar, peer::VoteRequest { request_cbor }).await.unwrap_err();
    assert!(matches!(refused, HandleError::NotTheSender { from, claimed } if (from, claimed) == (liar, leader)));

    let vote = Vote::new_committed(before.term + 7, leader.0);
    let append = AppendEntriesRequest::<TypeConfig> { vote, prev_log_id: None, entries: vec![], leader_commit: None };
    let request_cbor = Bytes::from(encoding::to_bytes(&AppendRow::from(&append)));
    let refused = cluster.store(victim).handle_append(liar, peer::AppendRequest { request_cbor }).await.unwrap_err();
    assert!(matches!(refused, HandleError::NotTheSender { .. }), "{refused}");
    assert_eq!(cluster.store(victim).metrics().term, before.term);
    cluster.kill_all_nodes().await;
}

/// Regression: after one append in term 2^64 - 1, no voter could start again.
#[tokio::test(flavor = "multi_thread")]
async fn a_voter_stops_nobody_by_what_it_says() {
    let mut cluster = Cluster::start_with_voters(3, |_| {}).await;
    let leader = cluster.wait_for_leader().await;
    let [victim, liar] = other_nodes(leader)[..] else { unreachable!("two others") };
    for number in 0..5 {
        cluster.store(leader).propose(format!("put k{number} 1")).await.unwrap();
    }
    let (last, digest) = cluster.wait_and_assert_replicas_agree().await;
    let term = cluster.store(victim).metrics().term;
    let id = |term: u64, index: u64| raft::log_id(term, leader.0, index);
    let other = |index: u64| raft::log_id(term, 99, index);
    let entry = |log_id: LogId, command: &'static str| Entry {
        log_id,
        payload: Payload::Normal(Batch::new(vec![Opaque(Bytes::from_static(command.as_bytes()))])),
    };
    let next = Vote::new_committed(term + 1, liar.0);
    let ours = Some(id(term, last));
    let cases = [
        ("of term", Vote::new_committed(u64::MAX, liar.0), None, vec![]),
        ("without being elected", Vote::new(term + 1, liar.0), None, vec![]),
        ("follows on", next, ours, vec![entry(id(term, last + 2), "add")]),
        ("follows on", next, ours, vec![entry(id(term - 1, last + 1), "add")]),
        ("follows on", next, ours, vec![entry(id(term + 2, last + 1), "add")]),
        ("told to break", next, ours, vec![entry(id(term, last + 1), "break")]),
        ("is committed here", next, Some(other(last)), vec![]),
        ("is committed here", next, Some(id(term, last - 3)), vec![entry(other(last - 2), "put k3 2")]),
    ];
    for (why, vote, prev_log_id, entries) in cases {
        let append = AppendEntriesRequest::<TypeConfig> { vote, prev_log_id, entries, leader_commit: ours };
        let request_cbor = Bytes::from(encoding::to_bytes(&AppendRow::from(&append)));
        let refused =
            cluster.store(victim).handle_append(liar, peer::AppendRequest { request_cbor }).await.unwrap_err();
        assert!(matches!(&refused, HandleError::Doubted { from, .. } if *from == liar), "{refused}");
        assert!(refused.to_string().contains(why), "{refused}");
    }
    for vote in [Vote::new(u64::MAX, liar.0), Vote::new_committed(term + 1, liar.0)] {
        let ask = VoteRequest::new(vote, Some(id(u64::MAX, u64::MAX)));
        let request_cbor = Bytes::from(encoding::to_bytes(&VoteAskRow::from(&ask)));
        let refused = cluster.store(victim).handle_vote(liar, peer::VoteRequest { request_cbor }).await.unwrap_err();
        assert!(matches!(refused, HandleError::Doubted { .. }), "{refused}");
    }
    assert_eq!(cluster.store(victim).metrics().term, term);
    assert_eq!(cluster.store(victim).state_digest(), (last, digest));
    cluster.kill_node(victim).await;
    cluster.start_node(victim).await.unwrap();
    cluster.store(victim).propose("put after 1").await.unwrap();
    cluster.wait_and_assert_replicas_agree().await;
    cluster.kill_all_nodes().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_voter_that_cannot_read_what_is_committed_ends_no_leader() {
    let mut cluster = Cluster::start_with_voters(3, |_| {}).await;
    let leader = cluster.wait_for_leader().await;
    let older = other_nodes(leader)[0];
    cluster.kill_node(older).await;
    cluster.older = Some(older);
    cluster.start_node(older).await.unwrap();
    // The older node must not become leader while it still has every entry.
    cluster.store(older).core().raft.runtime_config().elect(false);
    let before = cluster.store(leader).propose("put a 1").await.unwrap();
    await_or_panic_on_timeout("it follows", cluster.store(older).wait_applied(before.log_index, DEADLINE))
        .await
        .unwrap();
    cluster.store(older).core().raft.runtime_config().elect(true);

    // A busy machine causes an occasional election. A voter that timed out on its leader would start one every two
    // seconds.
    let terms = || [leader, older].map(|node| cluster.store(node).metrics().term);
    let begun = Instant::now();
    let mut unreadable = None;
    let mut quiet_terms = terms();
    let mut quiet_since = begun;
    while unreadable.is_none() || quiet_since.elapsed() < Duration::from_secs(6) {
        assert!(begun.elapsed() < 4 * DEADLINE, "elections do not end: terms {quiet_terms:?}");
        let committed = await_or_panic_on_timeout("the others go on", cluster.store(leader).propose("put new 1")).await;
        if committed.is_err() || terms() != quiet_terms {
            (quiet_terms, quiet_since) = (terms(), Instant::now());
        }
        unreadable = unreadable.or_else(|| committed.ok().map(|committed| committed.log_index));
    }
    assert!(Some(cluster.store(older).metrics().last_log_index) < unreadable, "it took what it cannot read");

    // After the upgrade, the node follows again.
    cluster.kill_node(older).await;
    cluster.older = None;
    cluster.start_node(older).await.unwrap();
    cluster.wait_and_assert_replicas_agree().await;
    cluster.kill_all_nodes().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn what_would_stop_every_replica_is_not_taken_from_another_node() {
    let cluster = Cluster::start_with_voters(3, |_| {}).await;
    let leader = cluster.wait_for_leader().await;
    let liar = other_nodes(leader)[0];
    let items = vec![Opaque(Bytes::from_static(b"add")), Opaque(Bytes::from_static(b"break"))];
    let batch_cbor = Bytes::from(encoding::to_bytes(&OpaquesRow { items }));
    let before = cluster.store(leader).metrics().last_log_index;
    let refused = cluster.store(leader).handle_propose(liar, peer::ProposeRequest { batch_cbor }).await.unwrap_err();
    assert!(matches!(refused, HandleError::NotAdmitted { from, .. } if from == liar), "{refused}");
    assert_eq!(cluster.store(leader).metrics().last_log_index, before, "nothing of the batch is in the log");
    cluster.kill_all_nodes().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_voter_that_is_alone_waits_for_room_and_does_not_end() {
    static FREE_BYTES: AtomicU64 = AtomicU64::new(u64::MAX);
    let cluster = Cluster::start_with_voters(1, |config| {
        config.free_bytes = Arc::new(|| FREE_BYTES.load(Ordering::Relaxed));
        config.leader_timeout = Duration::from_millis(200);
    })
    .await;
    let store = cluster.store(N1);
    store.propose("put a 1").await.unwrap();
    let before = store.metrics().last_log_index;
    FREE_BYTES.store(1 << 20, Ordering::Relaxed);
    let refused = store.propose("put a 2").await.unwrap_err();
    assert!(
        matches!(&refused, ProposeError::NoLeader { detail, .. } if detail.render_english().contains("make room")),
        "{refused}"
    );
    assert_eq!(store.metrics().last_log_index, before, "nothing was written");
    store.read_index().await.unwrap();
    FREE_BYTES.store(u64::MAX, Ordering::Relaxed);
    store.propose("put a 2").await.unwrap();
    assert_eq!(read_row_text(store, "a").as_deref(), Some("2"));
    assert!(cluster.nodes[&N1].fatal.lock().unwrap().is_empty());
    cluster.kill_all_nodes().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn an_entry_that_cannot_be_applied_stops_the_node_and_leaves_no_trace() {
    let mut cluster = Cluster::start_with_voters(1, |_| {}).await;
    cluster.store(N1).propose("put a 1").await.unwrap();
    let before = cluster.store(N1).state_digest();
    let store = cluster.store(N1);
    let (first, broken) = tokio::join!(store.propose("put a 2"), store.propose("break"));
    assert!(broken.is_err(), "{broken:?}");
    wait_until("the hook is called", || !cluster.nodes[&N1].fatal.lock().unwrap().is_empty()).await;
    let reason = cluster.nodes[&N1].fatal.lock().unwrap()[0].clone();
    assert!(reason.contains("told to break"), "{reason}");
    let shown = read_row_text(store, "a");
    assert_eq!(shown.as_deref() == Some("2"), first.is_ok(), "the entry was half written");
    if first.is_err() {
        assert_eq!(store.state_digest(), before);
    }
    assert!(matches!(store.propose("add").await, Err(ProposeError::Stopped { .. })));
    cluster.kill_node(N1).await;
    // The entry is committed, so it is replayed at startup and stops the node again.
    let refused = cluster.start_node(N1).await.unwrap_err();
    assert!(refused.to_string().contains("told to break"), "{refused}");
    cluster.kill_all_nodes().await;
}
