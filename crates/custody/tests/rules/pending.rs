//! The index of open tasks: an inbox finds them behind any amount of finished work, and no change to an activity escapes it.

use strongroom_custody::{
    Command, CommandContext,
    base::{clock, cluster::newest_first_key},
    field::{
        activity::{ACTIVITIES, ACTIVITIES_BY_UNIT, row::ActivityRow},
        report,
    },
    ingest::label::LabelActivity,
    keeping::{
        case::{CASES, CloseCase, Outcome},
        hold::HOLDS,
        shared::ACTIVITY_ITEMS,
    },
    pending::{self, BackfillProgress, FILED, PENDING, UNCHECKED},
    request::{self, REQUESTS, REQUESTS_DUE},
};
use strongroom_profile::acts::RequestAct;
use strongroom_profile::inbox::Kind;
use strongroom_types::{
    RecordSeq, RequestId,
    rows::{MemoryRows, Rows},
};

use crate::{
    activities, cases, derived,
    fixture::{Cluster, DAY, item_id, parse_id, submit_command},
    holds, inboxes,
};

/// More rows than a list of the inbox may read.
const MANY: u32 = 40_000;

/// A command that changes what an activity lacks has it checked again. Every test's commands pass through here.
#[track_caller]
pub(crate) fn assert_changed_activities_queued(before: &MemoryRows, context: &CommandContext, command: &Command) {
    let activities = ACTIVITIES.scan(before, &(), None, 8).expect("reads");
    if activities.is_empty() {
        return;
    }
    let mut after = before.clone();
    activities.iter().for_each(|(_, row)| UNCHECKED.remove(&mut after, &row.id));
    strongroom_custody::apply(&mut after, context, command).expect("rows can be read");
    let now = clock::read(&after).expect("reads").t;
    for (_, row) in activities.iter().filter(|(_, row)| now.ms_since(row.opened_at) < 31 * DAY) {
        let lacks = |rows: &MemoryRows| {
            let report = report::build_report(rows, &ACTIVITIES.read(rows, &row.id).expect("reads")?, now).ok()?;
            let counted = report.items.iter().filter(|item| item.counts);
            Some((
                report.preservation,
                counted.map(|item| (item.id, item.times.labelled_at.is_some())).collect::<Vec<_>>(),
            ))
        };
        let is_listed = UNCHECKED.read(&after, &row.id).expect("reads").is_some()
            || FILED.read(&after, &()).expect("reads") != Some(BackfillProgress::ALL);
        assert!(is_listed || lacks(before) == lacks(&after), "{} is not checked again after {command:?}", row.id);
    }
}

fn inbox_subjects(cluster: &Cluster, name: &str, kind: Kind) -> (Vec<String>, Vec<&'static str>) {
    let inbox = inboxes::inbox_of(cluster, name);
    (inbox.entries.into_iter().filter(|entry| entry.kind == kind).map(|entry| entry.subject).collect(), inbox.cut)
}

/// A test writes its many holds and cases past the rules, so no record accounts for them.
fn cluster_without_replay_check() -> Cluster {
    let mut cluster = cases::cluster_with_case();
    cluster.replay = None;
    cluster
}

/// As a cluster that has just left rules version 4.
fn forget_index(cluster: &mut Cluster) {
    for (key, _) in PENDING.scan(&cluster.rows, &(), None, usize::MAX).expect("reads") {
        cluster.rows.remove(PENDING.id, &key);
    }
    FILED.remove(&mut cluster.rows, &());
}

#[test]
fn the_newest_release_and_the_newest_closed_case_are_found_behind_those_of_a_city() {
    let mut cluster = cluster_without_replay_check();
    cluster.apply_ok("legal", holds::hold_on_items("H-9", &[1]));
    let hold = HOLDS.read(&cluster.rows, &parse_id("H-9")).expect("reads").expect("is placed");
    let case = CASES.read(&cluster.rows, &parse_id("C-1")).expect("reads").expect("is open");
    cluster.apply_ok("legal", holds::release("H-9"));
    cluster.apply_ok(
        "legal",
        CloseCase { case: parse_id("C-1"), outcome: Outcome::NotFiled, reason: "5 号".to_owned() }.into(),
    );
    for number in 0..MANY {
        HOLDS.write(&mut cluster.rows, &parse_id(&format!("H-0{number}")), &hold);
        CASES.write(&mut cluster.rows, &parse_id(&format!("C-0{number}")), &case);
    }
    let found = |cluster: &Cluster| {
        [inbox_subjects(cluster, "head", Kind::ReleaseHold), inbox_subjects(cluster, "archivist", Kind::ArchiveCase)]
    };
    assert_eq!(found(&cluster), [(vec!["H-9".to_owned()], vec![]), (vec!["C-1".to_owned()], vec![])]);
    assert_eq!(inbox_subjects(&cluster, "archivist-u2", Kind::ArchiveCase), (vec![], vec![]));

    forget_index(&mut cluster);
    assert!(found(&cluster).iter().all(|(found, cut)| found.is_empty() && !cut.is_empty()), "the tables are too long");
}

#[test]
fn a_new_request_is_found_behind_a_month_of_used_grants_and_leaves_the_index_when_nothing_is_left_to_do() {
    let mut cluster = Cluster::with_items();
    cluster.replay = None;
    let ask = |cluster: &mut Cluster| {
        cluster.submit_request("legal", submit_command(RequestAct::Copy, &[1], &[("reason", "复议")]))
    };
    let listed =
        |cluster: &Cluster| Vec::from_iter(pending::open_request_ids(&cluster.rows).expect("reads").expect("is whole"));
    let [used, unused] = [ask(&mut cluster), ask(&mut cluster)];
    [used, unused].iter().for_each(|request| drop(cluster.approve("approver", *request)));
    cluster.apply_ok("archivist", derived::copy_out_command(1, used));
    assert_eq!(listed(&cluster), [unused]);
    let usable = request::open::open_requests_of_item(&cluster.rows, item_id(1)).expect("reads");
    assert_eq!(usable, Some([used, unused].into()));
    let new = ask(&mut cluster);
    let (row, mut busy) = (request::read(&cluster.rows, used).expect("reads"), cluster.clone());
    for number in 1000..11_000 {
        REQUESTS.write(&mut busy.rows, &!number, &row);
        REQUESTS_DUE.write(&mut busy.rows, &(row.submitted_at.plus_ms(DAY), RequestId(number)), &());
    }
    assert_eq!(inbox_subjects(&busy, "approver", Kind::ApproveRequest), (vec![new.to_string()], vec![]));
    forget_index(&mut busy);
    assert_eq!(inbox_subjects(&busy, "approver", Kind::ApproveRequest), (vec![], vec!["requests"]));

    forget_index(&mut cluster);
    cluster.pass_time_and_tick(1);
    assert_eq!(listed(&cluster), [unused, new], "as after an upgrade");
    cluster.pass_time_and_tick(400 * DAY);
    assert_eq!(listed(&cluster), []);
}

#[test]
fn a_new_request_is_found_among_more_than_ten_thousand_open_ones() {
    let mut cluster = Cluster::with_items();
    cluster.replay = None;
    let ask = |cluster: &mut Cluster| {
        cluster.submit_request("legal", submit_command(RequestAct::Copy, &[1], &[("reason", "复议")]))
    };
    let [urgent, unused] = [ask(&mut cluster), ask(&mut cluster)];
    drop(cluster.approve("approver", unused));
    let key = |number| [&[REQUESTS.id.0, 0][..], &newest_first_key(number).to_be_bytes()].concat();
    let copy = |cluster: &mut Cluster, of, number, due| {
        let row = request::RequestRow { id: RequestId(number), ..request::read(&cluster.rows, of).expect("reads") };
        REQUESTS.write(&mut cluster.rows, &newest_first_key(number), &row);
        REQUESTS_DUE.write(&mut cluster.rows, &(row.submitted_at.plus_ms(due), row.id), &());
        let listed = minicbor::bytes::ByteVec::from(newest_first_key(number).to_be_bytes().to_vec());
        cluster.rows.write(PENDING.id, &key(number), strongroom_types::rows::encode(&listed));
    };
    copy(&mut cluster, urgent, urgent.0, 1);
    (1000..12_000).for_each(|number| copy(&mut cluster, unused, number, DAY));
    copy(&mut cluster, urgent, 12_000, 2 * DAY);
    let (mut found, cut) = inbox_subjects(&cluster, "approver", Kind::ApproveRequest);
    found.sort();
    assert_eq!((found, cut), (vec![urgent.to_string(), RequestId(12_000).to_string()], vec!["requests"]));

    let finished = request::read(&cluster.rows, unused).expect("reads");
    REQUESTS.write(&mut cluster.rows, &newest_first_key(12_001), &finished);
    let open = pending::OpenRequests::load(&cluster.rows).expect("reads").expect("is whole");
    let first = REQUESTS.scan(&open, &(), None, 2).expect("reads");
    let rest = REQUESTS.scan(&open, &(), Some(&first[1].0), usize::MAX).expect("reads");
    assert_eq!([first[0].1.id.0, first[1].1.id.0, rest[0].1.id.0], [12_000, 11_999, 11_998]);
    assert_eq!(rest.len(), 11_001);
}

#[test]
fn tasks_from_earlier_rules_are_found_before_and_after_they_are_taken_in() {
    let mut cluster = cluster_without_replay_check();
    cluster.apply_ok("legal", holds::hold_on_items("H-9", &[1]));
    let hold = HOLDS.read(&cluster.rows, &parse_id("H-9")).expect("reads").expect("is placed");
    cluster.apply_ok("legal", holds::release("H-9"));
    cluster.apply_ok(
        "legal",
        CloseCase { case: parse_id("C-1"), outcome: Outcome::NotFiled, reason: "5 号".to_owned() }.into(),
    );
    (0..1500).for_each(|number| HOLDS.write(&mut cluster.rows, &parse_id(&format!("H-0{number}")), &hold));
    forget_index(&mut cluster);
    for is_whole in [false, false, true] {
        assert_eq!(FILED.read(&cluster.rows, &()).expect("reads") == Some(BackfillProgress::ALL), is_whole);
        assert_eq!(inbox_subjects(&cluster, "head", Kind::ReleaseHold), (vec!["H-9".to_owned()], vec![]));
        assert_eq!(inbox_subjects(&cluster, "archivist", Kind::ArchiveCase), (vec!["C-1".to_owned()], vec![]));
        cluster.pass_time_and_tick(1);
    }
}

#[test]
fn the_head_of_a_unit_finds_a_gap_behind_hundreds_of_complete_activities() {
    let mut cluster = activities::cluster_with_activity();
    activities::seal_recording(&mut cluster, 1, 0, 60);
    let label = LabelActivity { activity: parse_id("A-7"), name: "content".to_owned(), value: "巡查".to_owned() };
    cluster.apply_ok("recorder", label.into());
    let (complete, attached) = (activities::activity(&cluster), ACTIVITY_ITEMS.scan(&cluster.rows, &(), None, 1));
    let (_, attached) = attached.expect("reads").pop().expect("is attached");
    for number in 0..600 {
        // The oldest began an hour before its recording.
        let started_at = complete.started_at.plus_ms(if number == 0 { -DAY / 24 } else { 0 });
        let row = ActivityRow {
            id: parse_id(&format!("B-{number}")),
            seq: RecordSeq(10_000 + number),
            started_at,
            ..complete.clone()
        };
        ACTIVITIES.write(&mut cluster.rows, &row.id, &row);
        ACTIVITIES_BY_UNIT.write(&mut cluster.rows, &(row.unit.clone(), newest_first_key(row.seq.0)), &row.id);
        ACTIVITY_ITEMS.write(&mut cluster.rows, &(row.id, item_id(1)), &attached);
    }
    forget_index(&mut cluster);
    assert_eq!(inbox_subjects(&cluster, "unit-head", Kind::ExplainGaps), (vec![], vec!["activities"]));
    (0..6).for_each(|_| cluster.pass_time_and_tick(1));
    assert_eq!(inbox_subjects(&cluster, "unit-head", Kind::ExplainGaps), (vec!["B-0".to_owned()], vec![]));
}
