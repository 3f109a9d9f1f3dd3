//! Ingest stations: the numbers of cameras, the permit to clear, reports, important marks and proposed visits.

use strongroom_custody::{
    Command, Fact,
    field::{
        device::{
            self,
            docking::{ClearDevice, FinishDocking},
            numbers::{self, NumberDevice},
            row::{DockDevice, Docking, StationDockingReport},
        },
        notice::{AcknowledgeNotice, NOTICES},
        station::{self, Concern, ReportStation},
    },
    item::Description,
    registers::access::PRINCIPALS,
    search::visits,
};
use strongroom_profile::inbox::Kind;
use strongroom_types::{
    MediaType, Reason, UnixMillis,
    media_facts::{Finding, MediaFacts},
};

use crate::{
    activities,
    devices::{dock, held, staffed},
    fixture::{Cluster, DAY, HOUR, id, item, small},
    inboxes::told,
    samples::docking,
};

pub(crate) fn number(device: &str, numbers: &[&str]) -> Command {
    Command::NumberDevice(NumberDevice { device: id(device), numbers: numbers.iter().map(|one| id(one)).collect() })
}

pub(crate) fn clear(device: &str, items: &[u8]) -> Command {
    let items = items.iter().copied().map(item).collect();
    Command::ClearDevice(ClearDevice { device: id(device), docking: "0a".to_owned(), items })
}

pub(crate) fn finish(device: &str, docked_at: UnixMillis, un_ingested: u64) -> Command {
    Command::FinishDocking(FinishDocking {
        device: id(device),
        docking: "0a".to_owned(),
        docked_at,
        un_ingested,
        deleted: Some(3),
    })
}

pub(crate) fn report(change: impl FnOnce(&mut ReportStation)) -> Command {
    let mut report = ReportStation {
        unit: id("U1"),
        equipment: None,
        version: "0.1.0".to_owned(),
        clock_offset_ms: Some(-20),
        room_bytes: 1 << 40,
        room_hours: Some(240),
        backlog_files: 0,
        backlog_bytes: 0,
        backlog_age_ms: 0,
        troubles: Vec::new(),
    };
    change(&mut report);
    Command::ReportStation(Box::new(report))
}

fn seal(cluster: &mut Cluster, upload: u8, bytes: u8, change: impl FnOnce(&mut Description)) {
    let mut seal = small(bytes, "U1");
    (seal.open.item, seal.open.description.activity) = (item(upload), None);
    change(&mut seal.open.description);
    cluster.done("station", Command::SealOriginal(seal));
}

fn mark(about: &mut Description) {
    about.file_name = "MOV0001_IMP.mp4".to_owned();
    about.facts = Some(Box::new(MediaFacts { findings: [Finding::Marked].into(), ..MediaFacts::UNKNOWN }));
}

#[test]
fn a_number_is_that_of_one_device() {
    let mut cluster = staffed();
    let mut add = crate::fixture::created().devices.remove(0);
    add.device = id("D2");
    cluster.done("custodian", Command::AddDevice(add));
    cluster.done("custodian", number("D1", &["A1", "S1"]));
    for taken in ["A1", "a1", "D1"] {
        cluster.refused("custodian", number("D2", &["B2", taken]), Reason::AlreadyExists);
    }
    cluster.refused("custodian", number("D1", &["1", "2", "3", "4", "5", "6", "7", "8", "9"]), Reason::InvalidArgument);
    for typo in ["Ａ１", "A1,A2"] {
        cluster.refused("custodian", number("D1", &[typo]), Reason::InvalidArgument);
    }
    cluster.refused("custodian-u2", number("D1", &[]), Reason::OutsideUnit);
    cluster.done("custodian", number("D1", &["S1"]));
    cluster.done("custodian", number("D2", &["A1"]));
    assert_eq!(
        ["D1", "D2"].map(|device| numbers::of(&cluster.rows, &id(device)).expect("reads")),
        [[id("S1")], [id("A1")]]
    );
}

#[test]
fn a_clearing_is_a_record_of_its_items_and_needs_each_sealed_and_released() {
    let mut cluster = staffed();
    seal(&mut cluster, 20, 20, |about| about.device = id("D77"));
    cluster.refused("station", clear("D1", &[1, 99]), Reason::NotFound);
    cluster.refused("station", clear("D1", &[]), Reason::InvalidArgument);
    cluster.refused("station", clear("D1", &[1, 20]), Reason::Quarantined);
    cluster.refused("custodian", clear("D1", &[1]), Reason::RoleNotAllowed);
    cluster.done("station", clear("D1", &[1, 2]));
    assert_eq!(cluster.last_record().items, [item(1), item(2)]);
}

#[test]
fn a_docking_that_is_entered_late_replaces_no_newer_word() {
    let mut cluster = held();
    let left = |cluster: &Cluster| device::custody(&cluster.rows, &id("D1")).expect("reads").un_ingested;
    cluster.pass(HOUR);
    let early = cluster.wall;
    cluster.pass(HOUR);
    cluster.done("station", dock(0, 4));
    cluster.pass(HOUR);
    let at_station = Some(StationDockingReport { at: Some(early), ..StationDockingReport::default() });
    cluster.done(
        "station",
        Command::DockDevice(DockDevice { device: id("D1"), docking: Docking { at_station, ..docking(0, 2) } }),
    );
    cluster.done("station", finish("D1", early, 0));
    assert_eq!(left(&cluster), Some(4));
    cluster.done("station", finish("D1", cluster.wall, 0));
    assert_eq!(left(&cluster), Some(0));
    assert!(cluster.last_record().text(Fact::Form).expect("facts").contains("deleted=3"));
}

#[test]
fn files_in_a_watched_folder_say_nothing_of_what_the_camera_holds() {
    let mut cluster = held();
    cluster.done("station", dock(5000, 4));
    let at_station = Some(StationDockingReport { via_folder: Some(true), ..StationDockingReport::default() });
    cluster.done(
        "station",
        Command::DockDevice(DockDevice {
            device: id("D1"),
            docking: Docking { at_station, offset_ms: None, ..docking(0, 0) },
        }),
    );
    let row = device::custody(&cluster.rows, &id("D1")).expect("reads");
    assert_eq!((row.un_ingested, row.owing.len(), row.clock.is_some()), (Some(4), 1, true));
}

#[test]
fn a_station_needs_somebody_for_silence_backlog_room_red_bays_and_its_clock() {
    type Change = fn(&mut ReportStation);
    let cases: [(Change, i64, &[Concern]); 8] = [
        (|_| {}, DAY - HOUR, &[]),
        (|_| {}, DAY + HOUR, &[Concern::Silent]),
        (|report| report.backlog_files = 1, HOUR / 4, &[]),
        (|report| report.backlog_files = 1, HOUR, &[Concern::Silent]),
        (|report| (report.backlog_files, report.backlog_age_ms) = (1, 5 * 3_600_000), 0, &[Concern::Backlog]),
        (|report| report.room_hours = Some(71), 0, &[Concern::Room]),
        (|report| report.troubles = vec![("3".to_owned(), "of-a-newer-station".to_owned())], 0, &[Concern::RedBays]),
        (|report| report.clock_offset_ms = Some(i64::MIN), 0, &[Concern::Clock]),
    ];
    for (change, later_ms, expected) in cases {
        let mut cluster = Cluster::new();
        cluster.done("station", report(change));
        cluster.pass(later_ms);
        let concerns = station::in_service(&cluster.rows).expect("reads")[0].concerns(cluster.wall);
        assert_eq!(concerns.iter().map(|(concern, _)| *concern).collect::<Vec<_>>(), expected);
        let told = told(&cluster, Kind::TendStation);
        assert_eq!(
            ["custodian", "unit-head", "ops"].map(|who| told.contains(who)),
            [!expected.is_empty(); 3],
            "{told}"
        );
    }
    Cluster::new().refused("station", report(|report| report.version = "9".repeat(9999)), Reason::InvalidArgument);
}

#[test]
fn a_camera_that_stays_away_is_missed_only_where_there_is_a_station() {
    let mut cluster = held();
    cluster.pass(4 * DAY);
    assert_eq!(told(&cluster, Kind::DockCameras), "");
    cluster.done("station", report(|_| {}));
    assert_eq!(told(&cluster, Kind::DockCameras).split(' ').count(), 3, "its holder, the custodian and the head");
    cluster.done("station", dock(0, 0));
    assert_eq!(told(&cluster, Kind::DockCameras), "");
}

#[test]
fn a_camera_that_docks_in_another_unit_is_missed_too() {
    let mut cluster = held();
    let elsewhere = || report(|report| report.unit = id("U2"));
    cluster.pass(4 * DAY);
    cluster.done("station", elsewhere());
    assert_eq!(told(&cluster, Kind::DockCameras), "", "it may be emptied by hand");
    cluster.done("station", dock(0, 0));
    cluster.pass(4 * DAY);
    cluster.done("station", elsewhere());
    assert_eq!(told(&cluster, Kind::DockCameras).split(' ').count(), 3);
}

#[test]
fn an_important_mark_keeps_an_item_until_the_head_answers_also_when_it_comes_later() {
    for comes_later in [false, true] {
        let mut cluster = Cluster::new();
        if comes_later {
            seal(&mut cluster, 1, 1, |_| {});
        }
        seal(&mut cluster, 1 + u8::from(comes_later), 1, mark);
        seal(&mut cluster, 3, 1, mark);
        let notices = NOTICES.scan(&cluster.rows, &(), None, 9).expect("reads");
        assert_eq!((notices.len(), told(&cluster, Kind::ReadNotice).contains("unit-head")), (1, true));
        let notice = notices[0].1.seq;
        cluster.pass_months(40);
        let may_go = |cluster: &Cluster| {
            strongroom_custody::disposal::refuse_kept(&cluster.rows, item(1), &cluster.item(1), cluster.wall).is_ok()
        };
        let term = strongroom_custody::retention::effective_until(&cluster.kept(1));
        assert!(term.is_some_and(|until| until < cluster.wall) && !may_go(&cluster), "only the mark keeps it");
        cluster.done(
            "unit-head",
            Command::AcknowledgeNotice(AcknowledgeNotice { unit: id("U1"), notice, opinion: "误按".to_owned() }),
        );
        assert!(may_go(&cluster));
    }
}

#[test]
fn recordings_less_than_a_quarter_of_an_hour_apart_are_one_visit_of_their_officer() {
    let (mut cluster, minute) = (held(), HOUR / 60);
    let begun = cluster.wall;
    cluster.pass(3 * HOUR);
    cluster.done("recorder", activities::open("A-9", "U1"));
    for (number, start, activity) in [(11, 1, None), (12, 25, None), (13, 50, None), (14, 90, Some("A-9"))] {
        seal(&mut cluster, number, number, |about| {
            (about.recorded_start, about.recorded_end) =
                (begun.plus_ms(start * minute), begun.plus_ms((start + 10) * minute));
            (about.activity, about.media_type) = (activity.map(id), Some(MediaType::Video));
        });
    }
    let of = |name: &str| {
        let who = PRINCIPALS.read(&cluster.rows, &id(name)).expect("reads").expect("is known");
        visits::of(&cluster.rows, &who, cluster.wall)
            .expect("reads")
            .0
            .into_iter()
            .map(|visit| visit.items)
            .collect::<Vec<_>>()
    };
    assert_eq!(of("recorder"), [vec![item(11), item(12)], vec![item(13)]]);
    assert_eq!((of("recorder-2").len(), told(&cluster, Kind::ConfirmVisits)), (0, "recorder".to_owned()));
}
