//! A machine becomes a node when two people have said so, and its number is nobody else's ever after.

use strongroom_custody::{
    Answer, Command, Fact,
    organisation::admission::{self, ApproveNode, Candidate, ProposeNode, WithdrawNode},
};
use strongroom_profile::act::Act;
use strongroom_types::{Cite, KeyHash, Message, NodeId, Reason, RecordSeq, Refusal};

use crate::fixture::Cluster;

/// What `strongroom_machine` makes of a request.
fn candidate(node: u64) -> Candidate {
    Candidate {
        node,
        district: "d2".to_owned(),
        peer_key: Some(KeyHash::new([7; 32])),
        keys: "cosigner\nclock".to_owned(),
        refused: None,
        storage: false,
    }
}

fn propose_node_command(request: &[u8], candidate: Candidate) -> Command {
    Command::ProposeNode(Box::new(ProposeNode { request: request.to_vec().into(), candidate, keys_of: None }))
}

fn approve_node_command(admission: RecordSeq, candidate: Candidate) -> Command {
    Command::ApproveNode(Box::new(ApproveNode { admission, candidate }))
}

fn withdraw_node_command(admission: RecordSeq) -> Command {
    Command::WithdrawNode(WithdrawNode { admission, reason: "指纹不符".to_owned() })
}

fn propose_and_return_seq(cluster: &mut Cluster, request: &[u8], node: u64) -> RecordSeq {
    match cluster.apply_ok("ops", propose_node_command(request, candidate(node))) {
        Answer::Recorded(seq) => seq,
        other => panic!("no record but {other:?}"),
    }
}

#[test]
fn c3_a_node_is_taken_in_by_two_people_and_the_record_names_its_keys() {
    let mut cluster = Cluster::new();
    let seq = propose_and_return_seq(&mut cluster, b"a machine", 4);
    for name in ["ops", "legal", "head", "auditor"] {
        cluster.assert_refused(name, approve_node_command(seq, candidate(4)), Reason::RoleNotAllowed);
    }
    cluster.assert_refused("security-u2", approve_node_command(seq, candidate(4)), Reason::OutsideUnit);
    cluster.apply_ok("security", approve_node_command(seq, candidate(4)));
    let record = cluster.last_record();
    assert_eq!((record.act, record.rule.as_str()), (Act::NodeApprove, "C3"));
    assert_eq!((record.fact_as_text(Fact::Node), record.fact_as_text(Fact::District)), (Some("n4"), Some("d2")));
    assert_eq!(record.fact_as_text(Fact::SignerKey), Some("cosigner\nclock"));
    assert_eq!(record.fact_as_bytes(Fact::Key), Some([7; 32].as_slice()));
    let end = admission::read(&cluster.rows, seq).expect("a row").end.expect("approved");
    assert_eq!((end.by.as_str(), end.withdrawn), ("security", None));
    cluster.assert_refused("security", approve_node_command(seq, candidate(4)), Reason::WrongState);
}

#[test]
fn c3_one_machine_is_proposed_once_and_numbers_are_not_used_again() {
    let mut cluster = Cluster::new();
    for name in ["security", "legal", "head", "auditor", "custodian"] {
        cluster.assert_refused(name, propose_node_command(b"a machine", candidate(4)), Reason::RoleNotAllowed);
    }
    assert_eq!(admission::highest_node_number(&cluster.rows).expect("reads"), 0);
    let seq = propose_and_return_seq(&mut cluster, b"a machine", 4);
    let refusal =
        cluster.assert_refused("ops", propose_node_command(b"a machine", candidate(5)), Reason::AlreadyExists);
    assert!(refusal.remedy.render_english().contains(&format!("admission approve {}", seq.0)), "{refusal:?}");
    cluster.apply_ok("security-2", withdraw_node_command(seq));
    assert_eq!(cluster.last_record().act, Act::NodeWithdraw);
    cluster.assert_refused("security", approve_node_command(seq, candidate(4)), Reason::WrongState);
    cluster.assert_refused("ops", withdraw_node_command(RecordSeq(1)), Reason::NotFound);
    assert_eq!(admission::highest_node_number(&cluster.rows).expect("reads"), 4, "a withdrawn number stays used");
    propose_and_return_seq(&mut cluster, b"a machine", 5);

    // New keys of a node that there is give no number.
    let keys = ProposeNode { request: b"n2".to_vec().into(), candidate: candidate(2), keys_of: Some(NodeId(2)) };
    cluster.apply_ok("ops", Command::ProposeNode(Box::new(keys)));
    assert_eq!(cluster.last_record().fact_as_text(Fact::State), Some("new keys"));
    assert_eq!(admission::highest_node_number(&cluster.rows).expect("reads"), 5);
}

#[test]
fn c3_what_cannot_be_a_node_is_refused_when_it_is_proposed_and_when_it_is_approved() {
    let impossible = || {
        let refused = Refusal::new(
            Reason::AlreadyExists,
            Cite::NONE,
            Message::english_prose("the peer key belongs to node n1"),
            Message::english_prose("make a new key"),
        );
        Candidate { refused: Some(refused), ..candidate(4) }
    };
    let mut cluster = Cluster::new();
    cluster.assert_refused("ops", propose_node_command(b"a machine", impossible()), Reason::AlreadyExists);
    cluster.assert_refused("legal", propose_node_command(b"a machine", impossible()), Reason::RoleNotAllowed);
    let seq = propose_and_return_seq(&mut cluster, b"a machine", 4);
    cluster.assert_refused("security", approve_node_command(seq, impossible()), Reason::AlreadyExists);
    cluster.apply_ok("security", approve_node_command(seq, candidate(4)));
}
