//! Operators order nodes to give up the catalogue, and a node without it gets no vote.

use strongroom_custody::{
    Command, Fact,
    organisation::{
        kinds::SetKind,
        voters::{self, CurrentVoterFacts},
    },
};
use strongroom_types::{Message, NodeId, Reason, Refusal, Rule};

use crate::fixture::Cluster;

pub(crate) fn set_kind_command(impossible: Option<Refusal>) -> Command {
    let (nodes, reason) = (vec![NodeId(4), NodeId(5)], "growth".to_owned());
    Command::SetKind(Box::new(SetKind { nodes, storage: true, last_in_district: false, reason, impossible }))
}

#[test]
fn an_order_is_recorded_with_its_nodes_unless_it_is_impossible() {
    let mut cluster = Cluster::new();
    cluster.apply_ok("ops", set_kind_command(None));
    let record = cluster.last_record();
    assert_eq!((record.fact_as_text(Fact::Node), record.fact_as_text(Fact::State)), (Some("n4 n5"), Some("storage")));
    let impossible = Refusal::new(Reason::WrongState, Rule::C3, Message::text("it votes"), Message::text("replace it"));
    assert_eq!(
        cluster.apply_as("ops", set_kind_command(Some(impossible))).expect_err("refused").reason,
        Reason::WrongState
    );
}

#[test]
fn a_storage_node_cannot_replace_a_voter() {
    let now = CurrentVoterFacts {
        voters: (1..=3).map(NodeId).collect(),
        serving: (1..=5).map(NodeId).collect(),
        storage: vec![NodeId(5)],
        policy: "the next policy".to_owned(),
        ..CurrentVoterFacts::default()
    };
    assert_eq!(voters::refuse_impossible_change((NodeId(1), NodeId(4)), &[], &now), Ok(()));
    let refusal = voters::refuse_impossible_change((NodeId(1), NodeId(5)), &[], &now).expect_err("it has no replica");
    assert_eq!(refusal.message.id(), Some("storage-node-cannot-vote"));
}
