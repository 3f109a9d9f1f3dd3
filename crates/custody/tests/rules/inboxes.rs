//! The inbox. [`check_turn`] compares it with what the rules decide, at every step that any test of this program takes.

use strongroom_custody::{
    Actor, Answer, Command, CommandContext,
    disposal::removal::RemovalStep,
    inbox::{self, Inbox},
    ingest::label::LabelActivity,
    organisation::help::{AskHelp, CloseHelp},
    registers::access,
    request::session::{BeginSession, SessionRight},
};
use strongroom_profile::{acts::RequestAct, inbox::Kind};
use strongroom_types::{Reason, Refusal, Role, limits, rows::MemoryRows};

use crate::{
    activities, days, disposals,
    fixture::{Cluster, DAY, id, key, session, submit},
    holds,
};

/// A step that was granted was in the person's inbox; one that was refused because it was not their turn, was not.
#[track_caller]
pub(crate) fn check_turn(
    before: &MemoryRows,
    context: &CommandContext,
    command: &Command,
    outcome: &Result<Answer, Refusal>,
) {
    let (kind, subject) = match command {
        Command::ApproveRequest(step) => (Kind::ApproveRequest, step.request.to_string()),
        Command::AttestPaper(step) => (Kind::AttestPaper, step.request.to_string()),
        Command::ConfirmOral(step) => (Kind::ConfirmOral, step.request.to_string()),
        Command::ApproveCorrection(step) => (Kind::ApproveCorrection, step.correction.to_string()),
        Command::ApproveDisposal(step) => (Kind::ApproveDisposal, step.batch.to_string()),
        Command::SignDisposal(step) => (Kind::SignDisposal, step.batch.to_string()),
        Command::StepRemoval(step) if step.step == RemovalStep::Approve => {
            (Kind::ApproveRemoval, step.removal.to_string())
        }
        Command::StepRemoval(step) if step.step == RemovalStep::Close => (Kind::CloseRemoval, step.removal.to_string()),
        Command::ApproveProfile(step) => (Kind::ApproveProfile, step.profile.to_string()),
        Command::ApproveUnitChange(step) => (Kind::ApproveUnits, step.proposal.0.to_string()),
        Command::ConfirmMandate(step) => (Kind::ConfirmMandate, step.holder.to_string()),
        Command::ApproveVoter(step) => (Kind::ApproveVoter, step.change.0.to_string()),
        Command::ApproveKeys(step) => (Kind::ApproveKeys, step.rotation.0.to_string()),
        Command::ReleaseQuarantine(step) => (Kind::ReleaseQuarantine, step.item.to_string()),
        Command::AnswerCase(step) if step.declined.is_none() => (Kind::TakeCase, step.case.to_string()),
        Command::AnswerOffer(step) if step.declined.is_none() => (Kind::TakeDevice, step.device.to_string()),
        Command::ConfirmFault(step) => (Kind::ConfirmFault, step.device.to_string()),
        Command::RegisterPasskey(step) => (Kind::RegisterPasskey, step.person.to_string()),
        Command::ConfirmPasskey(step) => (Kind::ConfirmPasskey, step.person.to_string()),
        // These are also refused for the supervisors that they name.
        Command::ExecuteDisposal(step) if outcome.is_ok() => (Kind::ExecuteDisposal, step.batch.to_string()),
        Command::ExecuteRemoval(step) if outcome.is_ok() => (Kind::ExecuteRemoval, step.removal.to_string()),
        _ => return,
    };
    let Actor::Client(key) = &context.actor else { return };
    let Ok(who) = access::identify(before, key) else { return };
    let inbox = inbox::of(before, &who, context.wall).expect("an inbox is never refused");
    let is_listed = inbox.entries.iter().any(|entry| entry.kind == kind && entry.subject == subject);
    let not_theirs =
        [Reason::RoleNotAllowed, Reason::SamePerson, Reason::OutsideUnit, Reason::NotYourStep, Reason::CoolingOff];
    match outcome {
        Ok(_) => assert!(is_listed || !inbox.cut.is_empty(), "{} was not told of {command:?}: {inbox:?}", who.id),
        Err(refusal) => assert!(!(is_listed && not_theirs.contains(&refusal.reason)), "{refusal:?}: {inbox:?}"),
    }
}

pub(crate) fn of(cluster: &Cluster, name: &str) -> Inbox {
    let who = access::identify(&cluster.rows, &key(name)).expect("is registered");
    inbox::of(&cluster.rows, &who, cluster.machine_wall()).expect("reads")
}

/// Who has an entry of this kind: of one person for each role, and two of unit U2.
pub(crate) fn told(cluster: &Cluster, kind: Kind) -> String {
    let people = Role::ALL.into_iter().map(Role::name).chain(["legal-u2", "archivist-u2"]);
    people.filter(|name| of(cluster, name).entries.iter().any(|entry| entry.kind == kind)).collect::<Vec<_>>().join(" ")
}

#[test]
fn a_request_goes_from_inbox_to_inbox_while_its_requester_waits() {
    let mut cluster = Cluster::with_items();
    let request = cluster.request("legal", submit(RequestAct::Copy, &[1], &[("reason", "复议")]));
    assert_eq!([Kind::ApproveRequest, Kind::CarryOut].map(|kind| told(&cluster, kind)), ["approver head", ""]);
    let entry = &of(&cluster, "approver").entries[0];
    assert_eq!((entry.text.as_str(), entry.needs_signature, &entry.roles[..]), ("复议", true, &[Role::Approver][..]));
    assert_eq!(of(&cluster, "legal").waiting[0].roles, [Role::Approver, Role::Head]);
    assert_eq!(of(&cluster, "legal-2").waiting, []);

    let mut lapsed = cluster.clone();
    lapsed.advance(entry.due.expect("it lapses").since_ms(cluster.wall));
    assert_eq!(told(&lapsed, Kind::ApproveRequest), "");

    cluster.approve("approver", request);
    assert_eq!([Kind::ApproveRequest, Kind::CarryOut].map(|kind| told(&cluster, kind)), ["", "archivist"]);
    assert!(!of(&cluster, "archivist").entries[0].needs_signature);
    let begin =
        BeginSession { session: session(1), under: SessionRight::CopyOut(request), registered: Default::default() };
    cluster.done("archivist", begin.into());
    assert_eq!((told(&cluster, Kind::CarryOut).as_str(), of(&cluster, "legal").waiting), ("", vec![]));
}

#[test]
fn a_release_waits_for_the_other_office_as_long_as_its_first_step_counts() {
    let mut cluster = Cluster::with_items();
    cluster.done("legal", holds::on_items("H-1", &[1]));
    assert_eq!(told(&cluster, Kind::ReleaseHold), "");
    cluster.done("legal", holds::release("H-1"));
    assert_eq!(told(&cluster, Kind::ReleaseHold), "head");
    cluster.pass(limits::SECOND_STEP_MS);
    assert_eq!(told(&cluster, Kind::ReleaseHold), "");
}

#[test]
fn items_at_their_end_go_through_every_office() {
    let mut cluster = Cluster::with_items();
    let turn = |cluster: &Cluster| {
        [Kind::Appraise, Kind::ApproveDisposal, Kind::ExecuteDisposal].map(|kind| told(cluster, kind))
    };
    assert_eq!(turn(&cluster), ["", "", ""]);
    cluster.pass(200 * DAY);
    assert_eq!(turn(&cluster), ["legal archivist", "", ""]);
    cluster.done("archivist", disposals::propose(&[1, 2]));
    assert_eq!(turn(&cluster), ["", "", ""], "it waits for objections");
    cluster.pass(7 * DAY);
    assert_eq!(turn(&cluster), ["", "legal", ""]);
    cluster.done("legal", disposals::approve());
    assert_eq!(turn(&cluster), ["", "head", ""]);
    cluster.done("head", disposals::approve());
    assert_eq!(turn(&cluster), ["", "", "custodian"], "the archivist proposed it");
}

#[test]
fn officers_are_told_at_once_what_their_activity_lacks_and_others_when_it_is_late() {
    let mut cluster = activities::opened();
    let kinds = [Kind::BringIn, Kind::LabelActivity, Kind::LabelItems, Kind::ExplainGaps];
    let turn = |cluster: &Cluster| kinds.map(|kind| told(cluster, kind));
    assert_eq!(turn(&cluster), ["recorder", "", "", ""]);
    cluster.pass(5 * DAY);
    assert_eq!(turn(&cluster), ["recorder custodian", "", "", ""]);
    activities::record(&mut cluster, 1, 0, 20);
    assert_eq!(turn(&cluster), ["", "recorder unit-head", "custodian", "recorder unit-head"]);
    activities::record(&mut cluster, 2, 20, 60);
    cluster.done(
        "recorder",
        LabelActivity { activity: id("A-7"), name: "content".to_owned(), value: "巡查".to_owned() }.into(),
    );
    assert_eq!(turn(&cluster), ["", "", "", ""]);
}

#[test]
fn a_note_is_for_one_colleague_who_answers_it_and_cannot_be_flooded() {
    let mut cluster = Cluster::with_items();
    let ask = |to: &str| Command::from(AskHelp { to: id(to), text: "请解除暂缓".to_owned(), page: String::new() });
    let close =
        |from: &str, note, answer: &str| Command::from(CloseHelp { from: id(from), note, answer: answer.to_owned() });
    let first = |cluster: &Cluster, name: &str| of(cluster, name).entries[0].seq.expect("a record");
    cluster.refused("ops", ask("station"), Reason::NotFound);
    for _ in 0..limits::HELP_NOTES_MAX {
        cluster.done("ops", ask("legal"));
    }
    cluster.refused("ops", ask("legal"), Reason::WrongState);
    assert_eq!(told(&cluster, Kind::Help), "legal");

    let note = first(&cluster, "legal");
    cluster.refused("legal-2", close("ops", note, ""), Reason::NotFound);
    cluster.done("legal", close("ops", note, "已办"));
    assert_eq!(told(&cluster, Kind::ReadAnswer), "ops");
    cluster.done("ops", close("legal", first(&cluster, "ops"), ""));
    assert_eq!(told(&cluster, Kind::ReadAnswer), "");
    cluster.done("ops", ask("legal"));
}

#[test]
fn a_device_that_stayed_out_overnight_is_the_custodians_to_collect() {
    let mut cluster = days::day_under(&days::NEIQIU);
    assert_eq!(told(&cluster, Kind::CollectDevice), "");
    cluster.pass(DAY);
    assert_eq!(told(&cluster, Kind::CollectDevice), "custodian");
}

#[test]
fn a_list_that_is_too_long_shows_the_earliest_deadlines_and_says_that_there_is_more() {
    let mut cluster = Cluster::with_items();
    for _ in 0..=limits::INBOX_ENTRIES_MAX {
        assert!(of(&cluster, "approver").cut.is_empty());
        cluster.request("legal", submit(RequestAct::Copy, &[1], &[("reason", "复议")]));
        cluster.pass(1);
    }
    let inbox = of(&cluster, "approver");
    assert_eq!((inbox.entries.len(), inbox.entries[0].subject.as_str()), (limits::INBOX_ENTRIES_MAX, "REQ-1"));
    assert_eq!(inbox.cut, ["requests"]);
}
