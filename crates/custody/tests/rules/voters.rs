//! A voter is replaced by two people, and the record of it leads from one policy to the next.

use strongroom_custody::{
    Answer, Command, Fact,
    organisation::voters::{self, ApproveVoter, CurrentVoterFacts, ProposeVoter, WithdrawVoter},
};
use strongroom_profile::act::Act;
use strongroom_types::{NodeId, Reason, RecordSeq};

use crate::fixture::Cluster;

const OLD: NodeId = NodeId(2);
const NEW: NodeId = NodeId(4);

/// Three voters, one of which has gone, and a node in service besides.
fn current_voter_facts() -> CurrentVoterFacts {
    CurrentVoterFacts {
        voters: vec![NodeId(1), OLD, NodeId(3)],
        serving: vec![NodeId(1), NodeId(3), NEW],
        unsettled: false,
        storage: Vec::new(),
        policy: "the next policy".to_owned(),
        policy_digest: [0xdd; 32],
    }
}

fn propose(old: NodeId, new: NodeId, now: CurrentVoterFacts) -> Command {
    Command::ProposeVoter(Box::new(ProposeVoter {
        old, new, reason: "主板损坏".to_owned(), now, wanted: Vec::new()
    }))
}

/// These nodes are to vote, and nobody else.
fn propose_voter_set_command(wanted: &[u64], now: CurrentVoterFacts) -> Command {
    let (none, wanted) = (NodeId(0), wanted.iter().copied().map(NodeId).collect());
    Command::ProposeVoter(Box::new(ProposeVoter { old: none, new: none, reason: "扩容".to_owned(), now, wanted }))
}

fn approve_voter_command(change: RecordSeq, now: CurrentVoterFacts) -> Command {
    Command::ApproveVoter(Box::new(ApproveVoter { change, now }))
}

fn withdraw(change: RecordSeq) -> Command {
    Command::WithdrawVoter(WithdrawVoter { change, reason: "已修复".to_owned() })
}

fn submit_proposal(cluster: &mut Cluster) -> RecordSeq {
    match cluster.apply_ok("ops", propose(OLD, NEW, current_voter_facts())) {
        Answer::Recorded(seq) => seq,
        other => panic!("no record but {other:?}"),
    }
}

#[test]
fn c3_a_voter_is_replaced_by_two_people_and_the_record_names_the_next_policy() {
    let mut cluster = Cluster::new();
    let change = submit_proposal(&mut cluster);
    assert_eq!(voters::waiting_change(&cluster.rows).expect("reads").map(|row| row.seq), Some(change));
    cluster.apply_ok("security", approve_voter_command(change, current_voter_facts()));
    let record = cluster.last_record();
    assert_eq!((record.act, record.rule.as_str()), (Act::VoterApprove, "C3"));
    assert_eq!(
        (record.fact_as_text(Fact::Before), record.fact_as_text(Fact::After)),
        (Some("n1 n2 n3"), Some("n1 n3 n4"))
    );
    assert_eq!(record.fact_as_text(Fact::PolicyText), Some("the next policy"));
    assert_eq!(voters::require_next_policy_fingerprint(&record.to_bytes()), Ok([0xdd; 32]));
    assert_eq!(voters::waiting_change(&cluster.rows).expect("reads"), None);
    let end = voters::read_change(&cluster.rows, change).expect("a row").end.expect("approved");
    assert_eq!((end.by.as_str(), end.withdrawn), ("security", None));
}

#[test]
fn c3_neither_one_person_nor_another_office_replaces_a_voter() {
    let mut cluster = Cluster::new();
    for name in ["security", "legal", "head", "auditor", "custodian"] {
        cluster.assert_refused(name, propose(OLD, NEW, current_voter_facts()), Reason::RoleNotAllowed);
    }
    let change = submit_proposal(&mut cluster);
    for name in ["ops", "legal", "head", "auditor"] {
        cluster.assert_refused(name, approve_voter_command(change, current_voter_facts()), Reason::RoleNotAllowed);
    }
    cluster.assert_refused("security-u2", approve_voter_command(change, current_voter_facts()), Reason::OutsideUnit);
    let refusal = cluster.assert_refused("ops", propose(OLD, NEW, current_voter_facts()), Reason::AlreadyExists);
    assert!(refusal.remedy.render_english().contains(&format!("voter withdraw {}", change.0)), "{refusal:?}");
    cluster.apply_ok("security-2", withdraw(change));
    assert_eq!(cluster.last_record().act, Act::VoterWithdraw);
    cluster.assert_refused("security", approve_voter_command(change, current_voter_facts()), Reason::WrongState);
    cluster.assert_refused("ops", withdraw(change), Reason::WrongState);
    cluster.assert_refused("ops", withdraw(RecordSeq(1)), Reason::NotFound);
    submit_proposal(&mut cluster);
}

#[test]
fn c3_what_cannot_be_is_refused_when_it_is_proposed_and_when_it_is_approved() {
    let none = CurrentVoterFacts { policy: String::new(), ..current_voter_facts() };
    let gone = CurrentVoterFacts { serving: vec![NodeId(1), NodeId(3)], ..current_voter_facts() };
    let draining = CurrentVoterFacts { serving: vec![NodeId(1), NEW], ..current_voter_facts() };
    let unsettled = CurrentVoterFacts { unsettled: true, ..current_voter_facts() };
    for (old, new, state, told) in [
        (NEW, NodeId(5), current_voter_facts(), "n4 does not vote"),
        (OLD, NodeId(3), current_voter_facts(), "n3 votes already"),
        (OLD, NodeId(9), current_voter_facts(), "n9 is not in service"),
        (OLD, NEW, gone.clone(), "n4 is not in service"),
        (OLD, NEW, draining.clone(), "voter n3 is not in service"),
        (OLD, NEW, unsettled.clone(), "not cosigned yet"),
        (OLD, NEW, none.clone(), "no policy"),
    ] {
        let refusal = Cluster::new().assert_refused("ops", propose(old, new, state), Reason::WrongState);
        assert!(
            refusal.message.render_english().contains(told) && refusal.rule == "C3" && !refusal.remedy.is_empty(),
            "{refusal:?}"
        );
    }
    for state in [gone, draining, unsettled, none] {
        let mut cluster = Cluster::new();
        let change = submit_proposal(&mut cluster);
        cluster.assert_refused("security", approve_voter_command(change, state), Reason::WrongState);
        cluster.apply_ok("security", approve_voter_command(change, current_voter_facts()));
    }
}

#[test]
fn c3_three_voters_become_five_and_three_again_in_the_same_way() {
    let all = CurrentVoterFacts { serving: (1..=6).map(NodeId).collect(), ..current_voter_facts() };
    let five = CurrentVoterFacts { voters: (1..=5).map(NodeId).collect(), ..all.clone() };
    for (wanted, state, before, after) in [
        (&[1, 2, 3, 4, 5][..], all.clone(), "n1 n2 n3", "n1 n2 n3 n4 n5"),
        (&[5, 1, 3], five, "n1 n2 n3 n4 n5", "n1 n3 n5"),
    ] {
        let mut cluster = Cluster::new();
        let Answer::Recorded(change) = cluster.apply_ok("ops", propose_voter_set_command(wanted, state.clone())) else {
            panic!("no record")
        };
        cluster.assert_refused("ops", approve_voter_command(change, state.clone()), Reason::RoleNotAllowed);
        cluster.apply_ok("security", approve_voter_command(change, state));
        let record = cluster.last_record();
        assert_eq!((record.fact_as_text(Fact::Before), record.fact_as_text(Fact::After)), (Some(before), Some(after)));
    }
    for (wanted, told) in [
        (&[1, 2, 3, 4][..], "4 nodes cannot vote"),
        (&[1, 2, 3, 4, 4], "cannot vote"),
        (&[1, 2, 3], "vote already"),
        (&[1, 2, 3, 4, 9], "n9 is not in service"),
    ] {
        let refusal =
            Cluster::new().assert_refused("ops", propose_voter_set_command(wanted, all.clone()), Reason::WrongState);
        assert!(refusal.message.render_english().contains(told) && !refusal.remedy.is_empty(), "{refusal:?}");
    }
}

#[test]
fn no_other_record_leads_to_a_policy() {
    let mut cluster = Cluster::new();
    submit_proposal(&mut cluster);
    let proposal = cluster.last_record().to_bytes();
    assert!(voters::require_next_policy_fingerprint(&proposal).is_err(), "one person's word");
    cluster.assert_refused("head", approve_voter_command(RecordSeq(1), current_voter_facts()), Reason::RoleNotAllowed);
    assert!(voters::require_next_policy_fingerprint(&cluster.last_record().to_bytes()).is_err(), "a refusal");
    assert!(voters::require_next_policy_fingerprint(b"nonsense").is_err());
}
