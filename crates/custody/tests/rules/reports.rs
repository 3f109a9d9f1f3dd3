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
    activities::{self, activity, set},
    fixture::{Cluster, DAY, HOUR, MINUTE, START, created, id, item, small},
    inboxes,
    samples::{docking, opening},
};

/// A visit of an hour that has just ended. `recorder` is named first and holds D1; `unit-head` holds D2.
fn visit_of_two() -> Cluster {
    let mut create = created();
    create.devices.push(AddDevice { device: id("D2"), ..create.devices[0].clone() });
    let mut cluster = Cluster::from(create);
    for (device, holder) in [("D1", "recorder"), ("D2", "unit-head")] {
        let (accessories, content, to) = (String::new(), String::new(), Some(id(holder)));
        let offer = OfferDevice { device: id(device), way: Way::Issue, to, accessories, content, un_ingested: None };
        cluster.done("custodian", offer.into());
        cluster.done(holder, AnswerOffer { device: id(device), declined: None }.into());
    }
    cluster.pass(2 * HOUR);
    let officers =
        ["recorder", "unit-head"].map(|name| Officer { name: name.to_owned(), certificate: name.to_owned() });
    let open = OpenActivity { officers: officers.into(), started_at: START.plus_ms(HOUR), ..opening("A-7", "U1") };
    cluster.done("recorder", Command::OpenActivity(Box::new(open)));
    cluster.done("recorder", set(Moment::ActivityEnded, START.plus_ms(2 * HOUR), ""));
    cluster
}

/// Seals a film of these minutes of that visit.
fn film(cluster: &mut Cluster, number: u8, device: &str, minutes: [i64; 2]) {
    let mut seal = small(number, "U1");
    let about = &mut seal.open.description;
    about.device = id(device);
    [about.recorded_start, about.recorded_end] = minutes.map(|minute| START.plus_ms(HOUR + minute * MINUTE));
    cluster.done("station", seal.into());
}

fn of_visit(cluster: &Cluster) -> Vec<FigureEntry> {
    figures::of_activity(&cluster.rows, &activity(cluster), cluster.wall).expect("reads")
}

fn charged(cluster: &Cluster, figure: Figure) -> String {
    Vec::from_iter(of_visit(cluster).into_iter().filter(|one| one.figure == figure).map(|one| one.person)).join(" ")
}

#[test]
fn r_003_6d_a_film_counts_for_whoever_held_the_camera() {
    let mut cluster = visit_of_two();
    film(&mut cluster, 1, "D1", [0, 20]);
    cluster.pass(3 * DAY);
    film(&mut cluster, 2, "D2", [0, 40]);
    for (figure, people) in [
        (Figure::Activities, "recorder"),
        (Figure::OnTime, "recorder"),
        (Figure::Late, "unit-head"),
        (Figure::Unlabelled, "recorder unit-head"),
        (Figure::Gaps, "recorder"),
        (Figure::Backfilled, ""),
    ] {
        assert_eq!(charged(&cluster, figure), people, "{figure:?}");
    }
    film(&mut cluster, 3, "D2", [90, 95]);
    assert_eq!(charged(&cluster, Figure::Backfilled), "unit-head", "R-003-6e");

    let mut cluster = visit_of_two();
    film(&mut cluster, 1, "D2", [0, 40]);
    assert_eq!(charged(&cluster, Figure::Gaps), "unit-head", "nobody else filmed");
}

#[test]
fn a_recording_that_is_sent_again_counts_once() {
    let visit = Some("A-7");
    for (activities, unassigned, of_the_visit) in
        [([None, None], 1, 0), ([None, visit], 0, 1), ([visit, None], 0, 1), ([visit, visit], 0, 1)]
    {
        let (mut cluster, mut counted) = (visit_of_two(), Vec::new());
        for (number, activity) in (1..).zip(activities) {
            let mut seal = small(number, "U1");
            seal.end = small(1, "U1").end;
            let about = &mut seal.open.description;
            (about.recorded_start, about.recorded_end) = (START.plus_ms(HOUR), START.plus_ms(2 * HOUR));
            about.activity = activity.map(id);
            about.labels.insert("party".to_owned(), number.to_string());
            cluster.done("station", seal.into());
            cluster.pass(3 * DAY);
        }
        for number in [1, 2] {
            let row = cluster.item(number);
            counted.extend(figures::of_item(&cluster.rows, item(number), &row, cluster.wall).expect("reads"));
        }
        let count = |entries: &[FigureEntry], figure| entries.iter().filter(|one| one.figure == figure).count();
        assert_eq!(count(&counted, Figure::Unassigned), unassigned, "{activities:?}");
        assert_eq!(count(&of_visit(&cluster), Figure::OnTime), of_the_visit, "{activities:?}");
        assert_ne!(activities::report(&cluster).ingest, Timeliness::Late, "{activities:?}");
    }
}

#[test]
fn r_003_5a_a_late_film_says_whether_its_camera_was_docked_in_time() {
    let mut cluster = visit_of_two();
    for device in ["D1", "D2"] {
        cluster.done("station", DockDevice { device: id(device), docking: docking(0, 1) }.into());
        cluster.pass(3 * DAY);
    }
    film(&mut cluster, 1, "D1", [0, 50]);
    film(&mut cluster, 2, "D2", [0, 50]);
    assert_eq!(
        [Figure::Late, Figure::DockedInTime].map(|it| charged(&cluster, it)),
        ["recorder unit-head", "recorder"]
    );
}

#[test]
fn a_fault_or_a_loss_counts_for_the_holder_and_not_for_whoever_enters_it() {
    let (mut cluster, text) = (visit_of_two(), || "摔落".to_owned());
    let fault = ReportFault { device: id("D1"), found_at: cluster.wall, fault: text(), reported_to: text() };
    let loss = ReportLoss { device: id("D1"), noticed_at: cluster.wall, circumstances: text() };
    for (command, figure) in [(fault.into(), Figure::Faults), (loss.into(), Figure::Losses)] {
        cluster.done("custodian", command);
        let counted = figures::of_record(&cluster.rows, RecordSeq(0), cluster.last_record()).expect("reads");
        assert_eq!(Vec::from_iter(counted.iter().map(|one| (one.figure, one.person.as_str()))), [(figure, "recorder")]);
    }
}

#[test]
fn an_inbox_has_as_many_overdue_labels_as_the_report_with_or_without_a_visit_and_at_any_age() {
    let mut cluster = activities::opened();
    activities::record(&mut cluster, 1, 0, 60);
    let mut alone = small(2, "U1");
    alone.open.description.activity = None;
    cluster.done("station", alone.into());
    for (days, expected) in [(1, 0), (4, 2), (40, 2)] {
        cluster.pass(days * DAY);
        let mut counted = figures::of_item(&cluster.rows, item(2), &cluster.item(2), cluster.wall).expect("reads");
        counted.extend(of_visit(&cluster));
        assert_eq!(counted.iter().filter(|one| one.figure == Figure::Unlabelled).count() as u64, expected);
        for who in ["unit-head", "custodian"] {
            let mut entries = inboxes::of(&cluster, who).entries;
            entries.retain(|it| [Kind::LabelActivity, Kind::LabelItems].contains(&it.kind));
            let overdue = entries.iter().filter(|it| it.due.expect("labels have a deadline") < cluster.wall);
            assert_eq!(overdue.map(|it| it.items).sum::<u64>(), expected, "{who} after {days} days: {entries:?}");
        }
    }
}

fn report(late: u64, corrects: Option<RecordSeq>) -> IssueReport {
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

fn issue(cluster: &mut Cluster, report: IssueReport) -> RecordSeq {
    let Answer::Recorded(seq) = cluster.done("inspector", report.into()) else { panic!("no record") };
    seq
}

#[test]
fn r_003_6d_an_issued_report_is_sealed_and_only_a_correction_with_a_reason_follows_it() {
    let mut cluster = Cluster::new();
    cluster.refused("inspector", report(2, None).into(), Reason::WrongState);
    cluster.pass(31 * DAY);
    cluster.refused("inspector", report(2, Some(RecordSeq(1))).into(), Reason::NotFound);
    cluster.refused("legal-u2", report(2, None).into(), Reason::OutsideUnit);
    cluster.refused("legal-u2", IssueReport { unit: Some(id("U1")), ..report(2, None) }.into(), Reason::OutsideUnit);
    let first = issue(&mut cluster, report(2, None));
    let text = "month\tunit\tperson\tfigure\tcount\tmonth_before\n2026-03\tU1\t李\\t四\tlate\t2\t7\n";
    assert_eq!(cluster.last_record().bytes(Fact::Digest), Some(sha256(text.as_bytes()).as_slice()));

    cluster.refused("inspector", report(1, None).into(), Reason::AlreadyExists);
    cluster.refused("inspector", report(2, Some(first)).into(), Reason::WrongState);
    let unsaid = IssueReport { reason: String::new(), ..report(1, Some(first)) };
    cluster.refused("inspector", unsaid.into(), Reason::FieldMissing);
    let mut newest = issue(&mut cluster, report(1, Some(first)));
    assert_eq!(cluster.last_record().number(Fact::Corrects), Some(first.0));
    cluster.refused("head", report(3, Some(first)).into(), Reason::AlreadyExists);
    issue(&mut cluster, IssueReport { unit: Some(id("U1")), ..report(1, None) });

    let month = Month::parse("2026-03").expect("a month");
    let editions = issued::editions(&cluster.rows, month).expect("reads");
    assert_eq!(Vec::from_iter(editions.iter().map(|it| it.number)), [1, 2, 1], "a unit's report counts on its own");
    assert_eq!(issued::lines(&cluster.rows, first).expect("reads"), report(2, None).lines);
    for late in 3..=20 {
        newest = issue(&mut cluster, report(late, Some(newest)));
    }
    cluster.refused("inspector", report(21, Some(newest)).into(), Reason::WrongState);
    assert!(issued::text(month, &vec![report(1, None).lines.remove(0); 40_000]).is_err());
}
