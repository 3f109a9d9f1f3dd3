//! What operators decide about nodes and disks: who may, and that nothing the topology refuses is granted.

use strongroom_custody::{
    Command, Fact,
    organisation::{
        machines::{ChangeMachine, MachineChange},
        plans::{ApplyPlan, PlannedChange, PlannedClass},
    },
};
use strongroom_profile::act::Act;
use strongroom_types::{Cite, DiskId, Message, NodeId, Reason, Refusal};

use crate::fixture::Cluster;

fn change(change: MachineChange) -> ChangeMachine {
    ChangeMachine { node: NodeId(3), disk: None, change, reason: "主板损坏".to_owned(), impossible: None }
}

fn change_machine_command(change: ChangeMachine) -> Command {
    Command::ChangeMachine(Box::new(change))
}

#[test]
fn operators_decide_about_machines_and_nobody_else_does() {
    let mut cluster = Cluster::new();
    for (what, act, state) in [
        (MachineChange::Drain, Act::NodeDrain, "draining"),
        (MachineChange::Undrain, Act::NodeDrain, "in-service"),
        (MachineChange::Remove, Act::NodeRemove, "removed"),
        (MachineChange::LostIn(0), Act::NodeLost, "lost"),
        (MachineChange::LostIn(60_000), Act::NodeLost, "away"),
        (MachineChange::Rebalance, Act::NodeRebalance, "slots spread"),
        (MachineChange::PauseRebalance(60_000), Act::NodeRebalance, "spreading rests"),
        (MachineChange::EndRebalance, Act::NodeRebalance, "spreading ends"),
    ] {
        cluster.assert_refused("legal", change_machine_command(change(what)), Reason::RoleNotAllowed);
        cluster.assert_refused("security", change_machine_command(change(what)), Reason::RoleNotAllowed);
        cluster.assert_refused(
            "ops",
            change_machine_command(ChangeMachine { reason: " ".to_owned(), ..change(what) }),
            Reason::FieldMissing,
        );
        cluster.apply_ok(
            "ops",
            change_machine_command(ChangeMachine { disk: Some(DiskId::new([3; 16])), ..change(what) }),
        );
        let record = cluster.last_record();
        assert_eq!(
            (record.act, record.fact_as_text(Fact::State), record.fact_as_text(Fact::Node)),
            (act, Some(state), Some("n3"))
        );
        assert_eq!(record.fact_as_bytes(Fact::Disk), Some(&[3; 16][..]));
    }
}

#[test]
fn what_the_topology_refuses_is_refused_with_its_reason() {
    let mut cluster = Cluster::new();
    let impossible = Refusal::new(
        Reason::WrongState,
        Cite::NONE,
        Message::english_prose("node n3 still holds 4 slots of volumes"),
        Message::english_prose("wait"),
    );
    let refused = ChangeMachine { impossible: Some(impossible), ..change(MachineChange::Remove) };
    let refusal = cluster.assert_refused("ops", change_machine_command(refused), Reason::WrongState);
    assert!(refusal.message.render_english().contains("4 slots"), "{refusal:?}");
}

#[test]
fn a_plan_is_carried_out_by_operators_as_one_record() {
    let of = |node, change| PlannedChange { node: NodeId(node), disk: None, change };
    let class = PlannedClass { name: "evidence".to_owned(), promise: String::new(), scheme: "6+3".to_owned() };
    let plan = ApplyPlan {
        changes: vec![of(3, MachineChange::Drain), of(0, MachineChange::Rebalance)],
        classes: vec![class],
        planned_for: Vec::new(),
        reason: "新增机器".to_owned(),
        impossible: None,
    };
    let asked = |plan: ApplyPlan| Command::ApplyPlan(Box::new(plan));
    let mut cluster = Cluster::new();
    cluster.assert_refused("security", asked(plan.clone()), Reason::RoleNotAllowed);
    let changed = Refusal::new(
        Reason::WrongState,
        Cite::NONE,
        Message::english_prose("the cluster has changed"),
        Message::english_prose("plan again"),
    );
    cluster.assert_refused("ops", asked(ApplyPlan { impossible: Some(changed), ..plan.clone() }), Reason::WrongState);
    cluster.apply_ok("ops", asked(plan));
    let record = cluster.last_record();
    let told = "evidence 6+3; n3: draining; slots spread";
    assert_eq!((record.act, record.fact_as_text(Fact::State)), (Act::ClusterApply, Some(told)));
}
