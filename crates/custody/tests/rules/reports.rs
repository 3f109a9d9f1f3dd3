//! What people are appraised by: whom a figure counts for, that inboxes agree with it, and that an issued report stays.

use strongroom_custody::{
    Answer, Command, Fact,
    audit::{
        figures::{self, FigureEntry},
        issued::{self, FigureLine, IssueReport},
    },
    base::check::sha256,
    command::{AnswerOffer, DockDevice, OfferDevice, OpenActivity, ReportFault, ReportLoss},
    field::{
        activity::row::{Moment, Officer},
        deadline::Timeliness,
        device::row::Way,
    },
    organisation::register::AddDevice,
};
use strongroom_profile::{
    figures::{Figure, Month},
    inbox::Kind,
};
use strongroom_types::{Reason, RecordSeq};

use crate::{
    activities::{self, activity, set_moment_command},
    fixture::{Cluster, DAY, HOUR, MINUTE, START, create_cluster_command, item_id, parse_id, small_original_seal},
    inboxes,
    samples::{activity_opening, docking},
};

/// A visit of an hour that has just ended. `recorder` is named first and holds D1; `unit-head` holds D2.
fn cluster_with_two_officer_visit() -> Cluster {
    let mut create = create_cluster_command();
    create.devices.push(AddDevice { device: parse_id("D2"), ..create.devices[0].clone() });
    let mut cluster = Cluster::from(create);
    for (device, holder) in [("D1", "recorder"), ("D2", "unit-head")] {
        let (accessories, content, to) = (String::new(), String::new(), Some(parse_id(holder)));
        let offer =
            OfferDevice { device: parse_id(device), way: Way::Issue, to, accessories, content, un_ingested: None };
        cluster.apply_ok("custodian", offer.into());
        cluster.apply_ok(holder, AnswerOffer { device: parse_id(device), declined: None }.into());
    }
    cluster.pass_time_and_tick(2 * HOUR);
    let officers =
        ["recorder", "unit-head"].map(|name| Officer { name: name.to_owned(), certificate: name.to_owned() });
    let open =
        OpenActivity { officers: officers.into(), started_at: START.plus_ms(HOUR), ..activity_opening("A-7", "U1") };
    cluster.apply_ok("recorder", Command::OpenActivity(Box::new(open)));
    cluster.apply_ok("recorder", set_moment_command(Moment::ActivityEnded, START.plus_ms(2 * HOUR), ""));
    cluster
}

/// Seals a film of these minutes of that visit.
fn seal_visit_film(cluster: &mut Cluster, number: u8, device: &str, minutes: [i64; 2]) {
    let mut seal = small_original_seal(number, "U1");
    let about = &mut seal.open.description;
    about.device = parse_id(device);
    [about.recorded_start, about.recorded_end] = minutes.map(|minute| START.plus_ms(HOUR + minute * MINUTE));
    cluster.apply_ok("station", seal.into());
}

fn visit_figures(cluster: &Cluster) -> Vec<FigureEntry> {
    figures::activity_figures(&cluster.rows, &activity(cluster), cluster.wall).expect("reads")
}

fn people_charged_with(cluster: &Cluster, figure: Figure) -> String {
    Vec::from_iter(visit_figures(cluster).into_iter().filter(|one| one.figure == figure).map(|one| one.person))
        .join(" ")
}

#[test]
fn r_003_6d_a_film_counts_for_whoever_held_the_camera() {
    let mut cluster = cluster_with_two_officer_visit();
    seal_visit_film(&mut cluster, 1, "D1", [0, 20]);
    cluster.pass_time_and_tick(3 * DAY);
    seal_visit_film(&mut cluster, 2, "D2", [0, 40]);
    for (figure, people) in [
        (Figure::Activities, "recorder"),
        (Figure::OnTime, "recorder"),
        (Figure::Late, "unit-head"),
        (Figure::Unlabelled, "recorder unit-head"),
        (Figure::Gaps, "recorder"),
        (Figure::Backfilled, ""),
    ] {
        assert_eq!(people_charged_with(&cluster, figure), people, "{figure:?}");
    }
    seal_visit_film(&mut cluster, 3, "D2", [90, 95]);
    assert_eq!(people_charged_with(&cluster, Figure::Backfilled), "unit-head", "R-003-6e");

    let mut cluster = cluster_with_two_officer_visit();
    seal_visit_film(&mut cluster, 1, "D2", [0, 40]);
    assert_eq!(people_charged_with(&cluster, Figure::Gaps), "unit-head", "nobody else filmed");
}

#[test]
fn a_recording_that_is_sent_again_counts_once() {
    let visit = Some("A-7");
    for (activities, unassigned, of_the_visit) in
        [([None, None], 1, 0), ([None, visit], 0, 1), ([visit, None], 0, 1), ([visit, visit], 0, 1)]
    {
        let (mut cluster, mut counted) = (cluster_with_two_officer_visit(), Vec::new());
        for (number, activity) in (1..).zip(activities) {
            let mut seal = small_original_seal(number, "U1");
            seal.end = small_original_seal(1, "U1").end;
            let about = &mut seal.open.description;
            (about.recorded_start, about.recorded_end) = (START.plus_ms(HOUR), START.plus_ms(2 * HOUR));
            about.activity = activity.map(parse_id);
            about.labels.insert("party".to_owned(), number.to_string());
            cluster.apply_ok("station", seal.into());
            cluster.pass_time_and_tick(3 * DAY);
        }
        for number in [1, 2] {
            let row = cluster.item_row(number);
            counted.extend(
                figures::unassigned_item_figures(&cluster.rows, item_id(number), &row, cluster.wall).expect("reads"),
            );
        }
        let count = |entries: &[FigureEntry], figure| entries.iter().filter(|one| one.figure == figure).count();
        assert_eq!(count(&counted, Figure::Unassigned), unassigned, "{activities:?}");
        assert_eq!(count(&visit_figures(&cluster), Figure::OnTime), of_the_visit, "{activities:?}");
        assert_ne!(activities::report(&cluster).ingest, Timeliness::Late, "{activities:?}");
    }
}

#[test]
fn r_003_5a_a_late_film_says_whether_its_camera_was_docked_in_time() {
    let mut cluster = cluster_with_two_officer_visit();
    for device in ["D1", "D2"] {
        cluster.apply_ok("station", DockDevice { device: parse_id(device), docking: docking(0, 1) }.into());
        cluster.pass_time_and_tick(3 * DAY);
    }
    seal_visit_film(&mut cluster, 1, "D1", [0, 50]);
    seal_visit_film(&mut cluster, 2, "D2", [0, 50]);
    assert_eq!(
        [Figure::Late, Figure::DockedInTime].map(|it| people_charged_with(&cluster, it)),
        ["recorder unit-head", "recorder"]
    );
}

#[test]
fn a_fault_or_a_loss_counts_for_the_holder_and_not_for_whoever_enters_it() {
    let (mut cluster, text) = (cluster_with_two_officer_visit(), || "摔落".to_owned());
    let fault = ReportFault { device: parse_id("D1"), found_at: cluster.wall, fault: text(), reported_to: text() };
    let loss = ReportLoss { device: parse_id("D1"), noticed_at: cluster.wall, circumstances: text() };
    for (command, figure) in [(fault.into(), Figure::Faults), (loss.into(), Figure::Losses)] {
        cluster.apply_ok("custodian", command);
        let counted = figures::figures_of_record(&cluster.rows, RecordSeq(0), cluster.last_record()).expect("reads");
        assert_eq!(Vec::from_iter(counted.iter().map(|one| (one.figure, one.person.as_str()))), [(figure, "recorder")]);
    }
}

#[test]
fn an_inbox_has_as_many_overdue_labels_as_the_report_with_or_without_a_visit_and_at_any_age() {
    let mut cluster = activities::cluster_with_activity();
    activities::seal_recording(&mut cluster, 1, 0, 60);
    let mut alone = small_original_seal(2, "U1");
    alone.open.description.activity = None;
    cluster.apply_ok("station", alone.into());
    for (days, expected) in [(1, 0), (4, 2), (40, 2)] {
        cluster.pass_time_and_tick(days * DAY);
        let mut counted =
            figures::unassigned_item_figures(&cluster.rows, item_id(2), &cluster.item_row(2), cluster.wall)
                .expect("reads");
        counted.extend(visit_figures(&cluster));
        assert_eq!(counted.iter().filter(|one| one.figure == Figure::Unlabelled).count() as u64, expected);
        for who in ["unit-head", "custodian"] {
            let mut entries = inboxes::inbox_of(&cluster, who).entries;
            entries.retain(|it| [Kind::LabelActivity, Kind::LabelItems].contains(&it.kind));
            let overdue = entries.iter().filter(|it| it.due.expect("labels have a deadline") < cluster.wall);
            assert_eq!(overdue.map(|it| it.items).sum::<u64>(), expected, "{who} after {days} days: {entries:?}");
        }
    }
}

fn report_to_issue(late: u64, corrects: Option<RecordSeq>) -> IssueReport {
    let line = FigureLine {
        unit: "U1".to_owned(),
        person: "李\t四".to_owned(),
        figure: Figure::Late,
        count: late,
        month_before: 7,
    };
    let reason = corrects.map(|_| "补登".to_owned()).unwrap_or_default();
    IssueReport { month: START, unit: None, lines: vec![line], corrects, reason }
}

fn issue_report_as_inspector(cluster: &mut Cluster, report: IssueReport) -> RecordSeq {
    let Answer::Recorded(seq) = cluster.apply_ok("inspector", report.into()) else { panic!("no record") };
    seq
}

#[test]
fn r_003_6d_an_issued_report_is_sealed_and_only_a_correction_with_a_reason_follows_it() {
    let mut cluster = Cluster::new();
    cluster.assert_refused("inspector", report_to_issue(2, None).into(), Reason::WrongState);
    cluster.pass_time_and_tick(31 * DAY);
    cluster.assert_refused("inspector", report_to_issue(2, Some(RecordSeq(1))).into(), Reason::NotFound);
    cluster.assert_refused("legal-u2", report_to_issue(2, None).into(), Reason::OutsideUnit);
    cluster.assert_refused(
        "legal-u2",
        IssueReport { unit: Some(parse_id("U1")), ..report_to_issue(2, None) }.into(),
        Reason::OutsideUnit,
    );
    let first = issue_report_as_inspector(&mut cluster, report_to_issue(2, None));
    let text = "month\tunit\tperson\tfigure\tcount\tmonth_before\n2026-03\tU1\t李\\t四\tlate\t2\t7\n";
    assert_eq!(cluster.last_record().fact_as_bytes(Fact::Digest), Some(sha256(text.as_bytes()).as_slice()));

    cluster.assert_refused("inspector", report_to_issue(1, None).into(), Reason::AlreadyExists);
    cluster.assert_refused("inspector", report_to_issue(2, Some(first)).into(), Reason::WrongState);
    let unsaid = IssueReport { reason: String::new(), ..report_to_issue(1, Some(first)) };
    cluster.assert_refused("inspector", unsaid.into(), Reason::FieldMissing);
    let mut newest = issue_report_as_inspector(&mut cluster, report_to_issue(1, Some(first)));
    assert_eq!(cluster.last_record().fact_as_number(Fact::Corrects), Some(first.0));
    cluster.assert_refused("head", report_to_issue(3, Some(first)).into(), Reason::AlreadyExists);
    issue_report_as_inspector(&mut cluster, IssueReport { unit: Some(parse_id("U1")), ..report_to_issue(1, None) });

    let month = Month::parse("2026-03").expect("a month");
    let editions = issued::read_editions(&cluster.rows, month).expect("reads");
    assert_eq!(Vec::from_iter(editions.iter().map(|it| it.number)), [1, 2, 1], "a unit's report counts on its own");
    assert_eq!(issued::read_figure_lines(&cluster.rows, first).expect("reads"), report_to_issue(2, None).lines);
    for late in 3..=20 {
        newest = issue_report_as_inspector(&mut cluster, report_to_issue(late, Some(newest)));
    }
    cluster.assert_refused("inspector", report_to_issue(21, Some(newest)).into(), Reason::WrongState);
    assert!(issued::render_report_tsv(month, &vec![report_to_issue(1, None).lines.remove(0); 40_000]).is_err());
}
