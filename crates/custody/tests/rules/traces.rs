//! Whose work a recording is, and how it counts when it is gone.

use strongroom_custody::{
    Command,
    audit::figures,
    disposal::{ApproveDisposal, ExecuteDisposal},
    field::{
        activity::{
            self,
            row::{AttachItem, Moment, SetMoment},
        },
        deadline::Timeliness,
        notice,
        report::PreservationStatus,
    },
    ingest::{
        label::{LabelActivity, LabelItem},
        quarantine::ReleaseQuarantine,
        upload::SealOriginal,
    },
    inspection::draw::count::PopulationWalk,
    item::{query::HoldQuery, trace},
};
use strongroom_profile::{figures::Figure, inbox::Kind, words::DISOWNED};
use strongroom_types::{BatchId, Reason};

use crate::{
    activities::{activity, cluster_with_activity, open_activity_command, report, seal_recording},
    devices::{accept_offer_command, cluster_with_extra_staff, issue_device_command},
    disposals::{approve_disposal_command, execute_disposal_command, propose_disposal_command},
    fixture::{Cluster, DAY, HOUR, MINUTE, START, item_id, parse_id, small_original_seal},
    inboxes::{self, people_with_entry_kind},
};

#[test]
fn a_disposal_changes_no_figure_and_no_gap() {
    for (spans, preservation) in
        [([(0, 30), (30, 60)], PreservationStatus::Complete), ([(0, 9), (30, 60)], PreservationStatus::Gaps(1))]
    {
        let mut cluster = cluster_with_activity();
        for (number, (from, to)) in (1..).zip(spans) {
            seal_recording(&mut cluster, number, from, to);
        }
        cluster.pass_time_and_tick(200 * DAY);
        cluster.apply_ok("archivist", propose_disposal_command(&[1, 2]));
        cluster.pass_time_and_tick(7 * DAY);
        cluster.apply_ok("legal", approve_disposal_command());
        cluster.apply_ok("head", approve_disposal_command());
        let counted = |cluster: &Cluster| {
            let figures = figures::activity_figures(&cluster.rows, &activity(cluster), cluster.wall).expect("reads");
            let report = report(cluster);
            (format!("{figures:?}"), report.gaps, report.preservation)
        };
        let before = counted(&cluster);
        cluster.apply_ok("custodian", execute_disposal_command());
        assert_eq!((before.2, counted(&cluster)), (preservation, before));
        let gone = trace::read_item_or_trace(&cluster.rows, item_id(1)).expect("reads").expect("a trace");
        let about = &gone.item.description;
        assert!(gone.gone.is_some() && about.file_name.is_empty() && about.labels.is_empty(), "no word is kept");
    }
}

/// Takes the item through the disposal of this number.
fn dispose(cluster: &mut Cluster, number: u8, batch: u64) {
    let batch = BatchId(batch);
    let Command::ExecuteDisposal(first) = execute_disposal_command() else { panic!("it executes") };
    cluster.apply_ok("archivist", propose_disposal_command(&[number]));
    cluster.pass_time_and_tick(7 * DAY);
    for who in ["legal", "head"] {
        cluster.apply_ok(who, ApproveDisposal { batch }.into());
    }
    cluster.apply_ok("custodian", Command::ExecuteDisposal(Box::new(ExecuteDisposal { batch, ..*first })));
}

#[test]
fn disposed_footage_that_comes_back_changes_no_figure() {
    for (named, is_released) in [(None, false), (None, true), (Some("A-7"), false), (Some("A-7"), true)] {
        let send = |cluster: &mut Cluster, number| {
            let mut seal = small_original_seal(1, "U1");
            (seal.open.item, seal.open.description.activity) = (item_id(number), named.map(parse_id));
            cluster.apply_ok("station", seal.into());
        };
        let counted = |cluster: &Cluster| {
            let mut counted =
                figures::activity_figures(&cluster.rows, &activity(cluster), cluster.wall).expect("reads");
            for number in [1, 9] {
                let Some(found) = trace::read_item_or_trace(&cluster.rows, item_id(number)).expect("reads") else {
                    continue;
                };
                counted.extend(
                    figures::unassigned_item_figures(&cluster.rows, item_id(number), &found.item, cluster.wall)
                        .expect("reads"),
                );
            }
            let query = HoldQuery {
                unit: Some(parse_id("U1")),
                from: Some(START),
                to: Some(cluster.wall),
                ..HoldQuery::default()
            };
            let drawn = PopulationWalk::begin(&cluster.rows, &query)
                .expect("reads")
                .next_page(&cluster.rows, &query)
                .expect("reads");
            (counted, report(cluster).ingest, drawn)
        };
        let mut cluster = cluster_with_activity();
        send(&mut cluster, 1);
        cluster.pass_time_and_tick(200 * DAY);
        dispose(&mut cluster, 1, 1);
        let before = counted(&cluster);
        assert!(before.0.iter().any(|one| one.figure == Figure::OnTime), "{before:?}");

        send(&mut cluster, 9);
        assert_eq!(counted(&cluster), before, "in quarantine");
        let listed = report(&cluster).items.into_iter().flat_map(|item| item.findings);
        assert!(cluster.item_row(9).findings.into_iter().chain(listed).all(|finding| finding != "LATE_INGEST"));
        for who in ["custodian", "unit-head"].into_iter().filter(|_| is_released) {
            cluster.apply_ok(who, ReleaseQuarantine { item: item_id(9), reason: "仍需要".to_owned() }.into());
        }
        assert_eq!((cluster.item_row(9).quarantined, counted(&cluster)), (!is_released, before.clone()));
        assert_eq!(
            people_with_entry_kind(&cluster, Kind::LabelItems).is_empty(),
            !is_released,
            "nobody can label it in quarantine"
        );
        let listed = report(&cluster).items.into_iter().find(|one| one.id == item_id(9));
        let wanted = named.map(|_| (is_released, Timeliness::Open));
        assert_eq!(listed.map(|one| (one.counts, one.label)), wanted, "it is the activity's footage once released");
        dispose(&mut cluster, 9, 2);
        assert_eq!(counted(&cluster), before, "disposed of again");
    }
}

/// Disposes of an item of the first 200 days, and has two people release the same bytes as item 10.
pub(crate) fn dispose_and_reingest(cluster: &mut Cluster, mut seal: SealOriginal) {
    cluster.pass_time_and_tick(200 * DAY);
    dispose(cluster, seal.open.item.as_bytes()[0], 1);
    seal.open.item = item_id(10);
    cluster.apply_ok("station", seal.into());
    for who in ["custodian", "unit-head"] {
        cluster.apply_ok(who, ReleaseQuarantine { item: item_id(10), reason: "仍需要".to_owned() }.into());
    }
}

#[test]
fn an_activity_that_has_only_footage_which_came_back_is_recorded_and_not_late() {
    let (mut cluster, mut seal) = (cluster_with_activity(), small_original_seal(1, "U1"));
    seal.open.description.activity = None;
    cluster.apply_ok("station", seal.clone().into());
    dispose_and_reingest(&mut cluster, seal);
    let attach = AttachItem { activity: parse_id("A-7"), item: item_id(10), phase: None, angle: None, detach: None };
    cluster.apply_ok("recorder", attach.into());
    let counted = figures::activity_figures(&cluster.rows, &activity(&cluster), cluster.wall).expect("reads");
    assert_eq!(counted.iter().map(|one| one.figure).collect::<Vec<_>>(), [Figure::Activities, Figure::Recorded]);

    // An activity that is entered now, long after its deadline.
    cluster.apply_ok("recorder", open_activity_command("A-8", "U1"));
    let ended = SetMoment {
        activity: parse_id("A-8"),
        moment: Moment::ActivityEnded,
        at: START,
        delay: None,
        reason: String::new(),
    };
    cluster.apply_ok("recorder", ended.into());
    cluster.apply_ok(
        "recorder",
        AttachItem { activity: parse_id("A-8"), item: item_id(10), phase: None, angle: None, detach: None }.into(),
    );
    let tasks = inboxes::inbox_of(&cluster, "recorder").entries.into_iter().filter(|it| it.kind == Kind::LabelActivity);
    assert_eq!(tasks.map(|task| task.due).collect::<Vec<_>>(), [None]);
}

#[test]
fn footage_is_the_work_of_whoever_had_the_camera_until_they_disown_it() {
    let mut cluster = cluster_with_extra_staff();
    cluster.apply_ok("custodian", issue_device_command("recorder"));
    cluster.apply_ok("recorder", accept_offer_command());
    cluster.pass_time_and_tick(HOUR);
    let mut seal = small_original_seal(9, "U1");
    let about = &mut seal.open.description;
    (about.activity, about.recorded_start, about.recorded_end) = (None, cluster.wall.plus_ms(-MINUTE), cluster.wall);
    cluster.apply_ok("station", Command::SealOriginal(seal));
    let is_own = |cluster: &Cluster, who: &str| {
        activity::find_own_activity_of_item(&cluster.rows, &parse_id(who), item_id(9), &cluster.item_row(9))
            .expect("reads")
            .is_some()
    };
    for (who, name) in [("recorder-2", "A-2"), ("recorder", "A-1")] {
        assert!(!is_own(&cluster, "recorder"));
        cluster.apply_ok(who, open_activity_command(name, "U1"));
        let attach = AttachItem { activity: parse_id(name), item: item_id(9), phase: None, angle: None, detach: None };
        cluster.apply_ok(who, Command::AttachItem(attach));
    }
    assert!(is_own(&cluster, "recorder") && !is_own(&cluster, "recorder-2"), "attaching claims nothing");

    let disown =
        || Command::LabelItem(LabelItem { item: item_id(9), name: DISOWNED.to_owned(), value: "借出".to_owned() });
    cluster.assert_refused("recorder-2", disown(), Reason::InvalidArgument);
    let whole = LabelActivity { activity: parse_id("A-1"), name: DISOWNED.to_owned(), value: "借出".to_owned() };
    cluster.assert_refused("recorder", Command::LabelActivity(whole), Reason::InvalidArgument);
    let notices = |cluster: &Cluster| notice::waiting_notices(&cluster.rows, None).expect("reads").len();
    let before = notices(&cluster);
    cluster.apply_ok("recorder", disown());
    assert!(!is_own(&cluster, "recorder") && notices(&cluster) == before + 1);
}
