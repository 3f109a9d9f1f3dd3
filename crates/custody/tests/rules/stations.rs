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
    devices::{cluster_with_device_accepted, cluster_with_extra_staff, dock_device_command},
    fixture::{Cluster, DAY, HOUR, item_id, parse_id, small_original_seal},
    inboxes::people_with_entry_kind,
    samples::docking,
};

pub(crate) fn number_device_command(device: &str, numbers: &[&str]) -> Command {
    Command::NumberDevice(NumberDevice {
        device: parse_id(device),
        numbers: numbers.iter().map(|one| parse_id(one)).collect(),
    })
}

pub(crate) fn clear(device: &str, items: &[u8]) -> Command {
    let items = items.iter().copied().map(item_id).collect();
    Command::ClearDevice(ClearDevice { device: parse_id(device), docking: "0a".to_owned(), items })
}

pub(crate) fn finish_docking_command(device: &str, docked_at: UnixMillis, un_ingested: u64) -> Command {
    Command::FinishDocking(FinishDocking {
        device: parse_id(device),
        docking: "0a".to_owned(),
        docked_at,
        un_ingested,
        deleted: Some(3),
    })
}

pub(crate) fn station_report_command(change: impl FnOnce(&mut ReportStation)) -> Command {
    let mut report = ReportStation {
        unit: parse_id("U1"),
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

fn seal_item_as_station(cluster: &mut Cluster, upload: u8, bytes: u8, change: impl FnOnce(&mut Description)) {
    let mut seal = small_original_seal(bytes, "U1");
    (seal.open.item, seal.open.description.activity) = (item_id(upload), None);
    change(&mut seal.open.description);
    cluster.apply_ok("station", Command::SealOriginal(seal));
}

fn mark_as_important(about: &mut Description) {
    about.file_name = "MOV0001_IMP.mp4".to_owned();
    about.facts = Some(Box::new(MediaFacts { findings: [Finding::Marked].into(), ..MediaFacts::UNKNOWN }));
}

#[test]
fn a_number_is_that_of_one_device() {
    let mut cluster = cluster_with_extra_staff();
    let mut add = crate::fixture::create_cluster_command().devices.remove(0);
    add.device = parse_id("D2");
    cluster.apply_ok("custodian", Command::AddDevice(add));
    cluster.apply_ok("custodian", number_device_command("D1", &["A1", "S1"]));
    for taken in ["A1", "a1", "D1"] {
        cluster.assert_refused("custodian", number_device_command("D2", &["B2", taken]), Reason::AlreadyExists);
    }
    cluster.assert_refused(
        "custodian",
        number_device_command("D1", &["1", "2", "3", "4", "5", "6", "7", "8", "9"]),
        Reason::InvalidArgument,
    );
    for typo in ["Ａ１", "A1,A2"] {
        cluster.assert_refused("custodian", number_device_command("D1", &[typo]), Reason::InvalidArgument);
    }
    cluster.assert_refused("custodian-u2", number_device_command("D1", &[]), Reason::OutsideUnit);
    cluster.apply_ok("custodian", number_device_command("D1", &["S1"]));
    cluster.apply_ok("custodian", number_device_command("D2", &["A1"]));
    assert_eq!(
        ["D1", "D2"].map(|device| numbers::device_numbers(&cluster.rows, &parse_id(device)).expect("reads")),
        [[parse_id("S1")], [parse_id("A1")]]
    );
}

#[test]
fn a_clearing_is_a_record_of_its_items_and_needs_each_sealed_and_released() {
    let mut cluster = cluster_with_extra_staff();
    seal_item_as_station(&mut cluster, 20, 20, |about| about.device = parse_id("D77"));
    cluster.assert_refused("station", clear("D1", &[1, 99]), Reason::NotFound);
    cluster.assert_refused("station", clear("D1", &[]), Reason::InvalidArgument);
    cluster.assert_refused("station", clear("D1", &[1, 20]), Reason::Quarantined);
    cluster.assert_refused("custodian", clear("D1", &[1]), Reason::RoleNotAllowed);
    cluster.apply_ok("station", clear("D1", &[1, 2]));
    assert_eq!(cluster.last_record().items, [item_id(1), item_id(2)]);
}

#[test]
fn a_docking_that_is_entered_late_replaces_no_newer_word() {
    let mut cluster = cluster_with_device_accepted();
    let left = |cluster: &Cluster| device::read_custody_row(&cluster.rows, &parse_id("D1")).expect("reads").un_ingested;
    cluster.pass_time_and_tick(HOUR);
    let early = cluster.wall;
    cluster.pass_time_and_tick(HOUR);
    cluster.apply_ok("station", dock_device_command(0, 4));
    cluster.pass_time_and_tick(HOUR);
    let at_station = Some(StationDockingReport { at: Some(early), ..StationDockingReport::default() });
    cluster.apply_ok(
        "station",
        Command::DockDevice(DockDevice { device: parse_id("D1"), docking: Docking { at_station, ..docking(0, 2) } }),
    );
    cluster.apply_ok("station", finish_docking_command("D1", early, 0));
    assert_eq!(left(&cluster), Some(4));
    cluster.apply_ok("station", finish_docking_command("D1", cluster.wall, 0));
    assert_eq!(left(&cluster), Some(0));
    assert!(cluster.last_record().fact_as_text(Fact::Form).expect("facts").contains("deleted=3"));
}

#[test]
fn files_in_a_watched_folder_say_nothing_of_what_the_camera_holds() {
    let mut cluster = cluster_with_device_accepted();
    cluster.apply_ok("station", dock_device_command(5000, 4));
    let at_station = Some(StationDockingReport { via_folder: Some(true), ..StationDockingReport::default() });
    cluster.apply_ok(
        "station",
        Command::DockDevice(DockDevice {
            device: parse_id("D1"),
            docking: Docking { at_station, offset_ms: None, ..docking(0, 0) },
        }),
    );
    let row = device::read_custody_row(&cluster.rows, &parse_id("D1")).expect("reads");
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
        cluster.apply_ok("station", station_report_command(change));
        cluster.pass_time_and_tick(later_ms);
        let concerns = station::list_in_service(&cluster.rows).expect("reads")[0].concerns(cluster.wall);
        assert_eq!(concerns.iter().map(|(concern, _)| *concern).collect::<Vec<_>>(), expected);
        let told = people_with_entry_kind(&cluster, Kind::TendStation);
        assert_eq!(
            ["custodian", "unit-head", "ops"].map(|who| told.contains(who)),
            [!expected.is_empty(); 3],
            "{told}"
        );
    }
    Cluster::new().assert_refused(
        "station",
        station_report_command(|report| report.version = "9".repeat(9999)),
        Reason::InvalidArgument,
    );
}

#[test]
fn a_camera_that_stays_away_is_missed_only_where_there_is_a_station() {
    let mut cluster = cluster_with_device_accepted();
    cluster.pass_time_and_tick(4 * DAY);
    assert_eq!(people_with_entry_kind(&cluster, Kind::DockCameras), "");
    cluster.apply_ok("station", station_report_command(|_| {}));
    assert_eq!(
        people_with_entry_kind(&cluster, Kind::DockCameras).split(' ').count(),
        3,
        "its holder, the custodian and the head"
    );
    cluster.apply_ok("station", dock_device_command(0, 0));
    assert_eq!(people_with_entry_kind(&cluster, Kind::DockCameras), "");
}

#[test]
fn a_camera_that_docks_in_another_unit_is_missed_too() {
    let mut cluster = cluster_with_device_accepted();
    let elsewhere = || station_report_command(|report| report.unit = parse_id("U2"));
    cluster.pass_time_and_tick(4 * DAY);
    cluster.apply_ok("station", elsewhere());
    assert_eq!(people_with_entry_kind(&cluster, Kind::DockCameras), "", "it may be emptied by hand");
    cluster.apply_ok("station", dock_device_command(0, 0));
    cluster.pass_time_and_tick(4 * DAY);
    cluster.apply_ok("station", elsewhere());
    assert_eq!(people_with_entry_kind(&cluster, Kind::DockCameras).split(' ').count(), 3);
}

#[test]
fn an_important_mark_keeps_an_item_until_the_head_answers_also_when_it_comes_later() {
    for comes_later in [false, true] {
        let mut cluster = Cluster::new();
        if comes_later {
            seal_item_as_station(&mut cluster, 1, 1, |_| {});
        }
        seal_item_as_station(&mut cluster, 1 + u8::from(comes_later), 1, mark_as_important);
        seal_item_as_station(&mut cluster, 3, 1, mark_as_important);
        let notices = NOTICES.scan(&cluster.rows, &(), None, 9).expect("reads");
        assert_eq!(
            (notices.len(), people_with_entry_kind(&cluster, Kind::ReadNotice).contains("unit-head")),
            (1, true)
        );
        let notice = notices[0].1.seq;
        cluster.pass_months(40);
        let may_go = |cluster: &Cluster| {
            strongroom_custody::disposal::refuse_if_item_kept(
                &cluster.rows,
                item_id(1),
                &cluster.item_row(1),
                cluster.wall,
            )
            .is_ok()
        };
        let term = strongroom_custody::retention::effective_until(&cluster.reasons_to_keep(1));
        assert!(term.is_some_and(|until| until < cluster.wall) && !may_go(&cluster), "only the mark keeps it");
        cluster.apply_ok(
            "unit-head",
            Command::AcknowledgeNotice(AcknowledgeNotice {
                unit: parse_id("U1"), notice, opinion: "误按".to_owned()
            }),
        );
        assert!(may_go(&cluster));
    }
}

#[test]
fn recordings_less_than_a_quarter_of_an_hour_apart_are_one_visit_of_their_officer() {
    let (mut cluster, minute) = (cluster_with_device_accepted(), HOUR / 60);
    let begun = cluster.wall;
    cluster.pass_time_and_tick(3 * HOUR);
    cluster.apply_ok("recorder", activities::open_activity_command("A-9", "U1"));
    for (number, start, activity) in [(11, 1, None), (12, 25, None), (13, 50, None), (14, 90, Some("A-9"))] {
        seal_item_as_station(&mut cluster, number, number, |about| {
            (about.recorded_start, about.recorded_end) =
                (begun.plus_ms(start * minute), begun.plus_ms((start + 10) * minute));
            (about.activity, about.media_type) = (activity.map(parse_id), Some(MediaType::Video));
        });
    }
    let of = |name: &str| {
        let who = PRINCIPALS.read(&cluster.rows, &parse_id(name)).expect("reads").expect("is known");
        visits::recent_visits_without_activity(&cluster.rows, &who, cluster.wall)
            .expect("reads")
            .0
            .into_iter()
            .map(|visit| visit.items)
            .collect::<Vec<_>>()
    };
    assert_eq!(of("recorder"), [vec![item_id(11), item_id(12)], vec![item_id(13)]]);
    assert_eq!(
        (of("recorder-2").len(), people_with_entry_kind(&cluster, Kind::ConfirmVisits)),
        (0, "recorder".to_owned())
    );
}
