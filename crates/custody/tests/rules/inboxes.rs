//! The inbox. [`assert_inbox_matches_outcome`] compares it with what the rules decide, at every step that any test of this program takes.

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
    fixture::{Cluster, DAY, key_hash_of, parse_id, session_id, submit_command},
    holds,
};

/// A step that was granted was in the person's inbox; one that was refused because it was not their turn, was not.
#[track_caller]
pub(crate) fn assert_inbox_matches_outcome(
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
    let Ok(who) = access::identify_principal(before, key) else { return };
    let inbox = inbox::build_inbox(before, &who, context.wall).expect("an inbox is never refused");
    let is_listed = inbox.entries.iter().any(|entry| entry.kind == kind && entry.subject == subject);
    let not_theirs =
        [Reason::RoleNotAllowed, Reason::SamePerson, Reason::OutsideUnit, Reason::NotYourStep, Reason::CoolingOff];
    match outcome {
        Ok(_) => assert!(is_listed || !inbox.cut.is_empty(), "{} was not told of {command:?}: {inbox:?}", who.id),
        Err(refusal) => assert!(!(is_listed && not_theirs.contains(&refusal.reason)), "{refusal:?}: {inbox:?}"),
    }
}

pub(crate) fn inbox_of(cluster: &Cluster, name: &str) -> Inbox {
    let who = access::identify_principal(&cluster.rows, &key_hash_of(name)).expect("is registered");
    inbox::build_inbox(&cluster.rows, &who, cluster.machine_wall()).expect("reads")
}

/// Who has an entry of this kind: of one person for each role, and two of unit U2.
pub(crate) fn people_with_entry_kind(cluster: &Cluster, kind: Kind) -> String {
    let people = Role::ALL.into_iter().map(Role::name).chain(["legal-u2", "archivist-u2"]);
    people
        .filter(|name| inbox_of(cluster, name).entries.iter().any(|entry| entry.kind == kind))
        .collect::<Vec<_>>()
        .join(" ")
}

#[test]
fn a_request_goes_from_inbox_to_inbox_while_its_requester_waits() {
    let mut cluster = Cluster::with_items();
    let request = cluster.submit_request("legal", submit_command(RequestAct::Copy, &[1], &[("reason", "复议")]));
    assert_eq!(
        [Kind::ApproveRequest, Kind::CarryOut].map(|kind| people_with_entry_kind(&cluster, kind)),
        ["approver head", ""]
    );
    let entry = &inbox_of(&cluster, "approver").entries[0];
    assert_eq!((entry.text.as_str(), entry.needs_signature, &entry.roles[..]), ("复议", true, &[Role::Approver][..]));
    assert_eq!(inbox_of(&cluster, "legal").waiting[0].roles, [Role::Approver, Role::Head]);
    assert_eq!(inbox_of(&cluster, "legal-2").waiting, []);

    let mut lapsed = cluster.clone();
    lapsed.advance_without_tick(entry.due.expect("it lapses").ms_since(cluster.wall));
    assert_eq!(people_with_entry_kind(&lapsed, Kind::ApproveRequest), "");

    cluster.approve("approver", request);
    assert_eq!(
        [Kind::ApproveRequest, Kind::CarryOut].map(|kind| people_with_entry_kind(&cluster, kind)),
        ["", "archivist"]
    );
    assert!(!inbox_of(&cluster, "archivist").entries[0].needs_signature);
    let begin =
        BeginSession { session: session_id(1), under: SessionRight::CopyOut(request), registered: Default::default() };
    cluster.apply_ok("archivist", begin.into());
    assert_eq!(
        (people_with_entry_kind(&cluster, Kind::CarryOut).as_str(), inbox_of(&cluster, "legal").waiting),
        ("", vec![])
    );
}

#[test]
fn a_release_waits_for_the_other_office_as_long_as_its_first_step_counts() {
    let mut cluster = Cluster::with_items();
    cluster.apply_ok("legal", holds::hold_on_items("H-1", &[1]));
    assert_eq!(people_with_entry_kind(&cluster, Kind::ReleaseHold), "");
    cluster.apply_ok("legal", holds::release("H-1"));
    assert_eq!(people_with_entry_kind(&cluster, Kind::ReleaseHold), "head");
    cluster.pass_time_and_tick(limits::SECOND_STEP_MS);
    assert_eq!(people_with_entry_kind(&cluster, Kind::ReleaseHold), "");
}

#[test]
fn items_at_their_end_go_through_every_office() {
    let mut cluster = Cluster::with_items();
    let turn = |cluster: &Cluster| {
        [Kind::Appraise, Kind::ApproveDisposal, Kind::ExecuteDisposal].map(|kind| people_with_entry_kind(cluster, kind))
    };
    assert_eq!(turn(&cluster), ["", "", ""]);
    cluster.pass_time_and_tick(200 * DAY);
    assert_eq!(turn(&cluster), ["legal archivist", "", ""]);
    cluster.apply_ok("archivist", disposals::propose_disposal_command(&[1, 2]));
    assert_eq!(turn(&cluster), ["", "", ""], "it waits for objections");
    cluster.pass_time_and_tick(7 * DAY);
    assert_eq!(turn(&cluster), ["", "legal", ""]);
    cluster.apply_ok("legal", disposals::approve_disposal_command());
    assert_eq!(turn(&cluster), ["", "head", ""]);
    cluster.apply_ok("head", disposals::approve_disposal_command());
    assert_eq!(turn(&cluster), ["", "", "custodian"], "the archivist proposed it");
}

#[test]
fn officers_are_told_at_once_what_their_activity_lacks_and_others_when_it_is_late() {
    let mut cluster = activities::cluster_with_activity();
    let kinds = [Kind::BringIn, Kind::LabelActivity, Kind::LabelItems, Kind::ExplainGaps];
    let turn = |cluster: &Cluster| kinds.map(|kind| people_with_entry_kind(cluster, kind));
    assert_eq!(turn(&cluster), ["recorder", "", "", ""]);
    cluster.pass_time_and_tick(5 * DAY);
    assert_eq!(turn(&cluster), ["recorder custodian", "", "", ""]);
    activities::seal_recording(&mut cluster, 1, 0, 20);
    assert_eq!(turn(&cluster), ["", "recorder unit-head", "custodian", "recorder unit-head"]);
    activities::seal_recording(&mut cluster, 2, 20, 60);
    cluster.apply_ok(
        "recorder",
        LabelActivity { activity: parse_id("A-7"), name: "content".to_owned(), value: "巡查".to_owned() }.into(),
    );
    assert_eq!(turn(&cluster), ["", "", "", ""]);
}

#[test]
fn a_note_is_for_one_colleague_who_answers_it_and_cannot_be_flooded() {
    let mut cluster = Cluster::with_items();
    let ask =
        |to: &str| Command::from(AskHelp { to: parse_id(to), text: "请解除暂缓".to_owned(), page: String::new() });
    let close = |from: &str, note, answer: &str| {
        Command::from(CloseHelp { from: parse_id(from), note, answer: answer.to_owned() })
    };
    let first = |cluster: &Cluster, name: &str| inbox_of(cluster, name).entries[0].seq.expect("a record");
    cluster.assert_refused("ops", ask("station"), Reason::NotFound);
    for _ in 0..limits::HELP_NOTES_MAX {
        cluster.apply_ok("ops", ask("legal"));
    }
    cluster.assert_refused("ops", ask("legal"), Reason::WrongState);
    assert_eq!(people_with_entry_kind(&cluster, Kind::Help), "legal");

    let note = first(&cluster, "legal");
    cluster.assert_refused("legal-2", close("ops", note, ""), Reason::NotFound);
    cluster.apply_ok("legal", close("ops", note, "已办"));
    assert_eq!(people_with_entry_kind(&cluster, Kind::ReadAnswer), "ops");
    cluster.apply_ok("ops", close("legal", first(&cluster, "ops"), ""));
    assert_eq!(people_with_entry_kind(&cluster, Kind::ReadAnswer), "");
    cluster.apply_ok("ops", ask("legal"));
}

#[test]
fn a_device_that_stayed_out_overnight_is_the_custodians_to_collect() {
    let mut cluster = days::cluster_after_day_of_filming(&days::NEIQIU);
    assert_eq!(people_with_entry_kind(&cluster, Kind::CollectDevice), "");
    cluster.pass_time_and_tick(DAY);
    assert_eq!(people_with_entry_kind(&cluster, Kind::CollectDevice), "custodian");
}

#[test]
fn a_list_that_is_too_long_shows_the_earliest_deadlines_and_says_that_there_is_more() {
    let mut cluster = Cluster::with_items();
    for _ in 0..=limits::INBOX_ENTRIES_MAX {
        assert!(inbox_of(&cluster, "approver").cut.is_empty());
        cluster.submit_request("legal", submit_command(RequestAct::Copy, &[1], &[("reason", "复议")]));
        cluster.pass_time_and_tick(1);
    }
    let inbox = inbox_of(&cluster, "approver");
    assert_eq!((inbox.entries.len(), inbox.entries[0].subject.as_str()), (limits::INBOX_ENTRIES_MAX, "REQ-1"));
    assert_eq!(inbox.cut, ["requests"]);
}
