//! The device register: two sides to every change of hands, no gap and no two holders, and nobody is cleared who owes.

use proptest::prelude::*;
use strongroom_custody::{
    Command, Fact,
    field::{
        clearance::{self, CLEARANCES, ClearPerson, ClearanceRow},
        device::{
            self, DEVICE_ENTRIES,
            row::{
                Accessory, AnswerOffer, ClockOffset, ConfirmFault, CorrectEntry, DeviceCustodyRow, DeviceEntry,
                DeviceEvent, DeviceLocation, DockDevice, Docking, FootageCollected, LocationInterval, Offer,
                OfferDevice, OpenFault, ReportFault, ReportLoss, RestoreDevice, SendToRepair, Tie, Way,
            },
        },
        keeper::{CustodianTerm, CustodiansRow, KEEPERS, NameKeeper},
        notice::{AcknowledgeNotice, Acknowledgement, NOTICES, NoticeRow},
    },
    organisation::register::{AddDevice, RegisterPrincipal},
    registers::equipment::{DeviceAsset, DeviceRow},
};
use strongroom_profile::{act::Act, equipment::DeviceType, inbox::Kind};
use strongroom_types::{DeviceId, Reason, RecordSeq, Role, UnixMillis, limits};

use crate::{
    fixture::{Cluster, DAY, HOUR, START, key_hash_of, parse_id, unit_id},
    golden,
    inboxes::people_with_entry_kind,
    samples::docking,
};

/// The fixture with more people: a second recorder and custodian, and some of unit U2 only.
pub(crate) fn cluster_with_extra_staff() -> Cluster {
    let mut cluster = Cluster::with_items();
    for (name, role, of) in [
        ("recorder-2", Role::Recorder, None),
        ("custodian-2", Role::Custodian, None),
        ("custodian-u2", Role::Custodian, Some("U2")),
        ("recorder-u2", Role::Recorder, Some("U2")),
        ("unit-head-2", Role::UnitHead, None),
    ] {
        let register = RegisterPrincipal {
            principal: parse_id(name),
            key: key_hash_of(name),
            roles: vec![role],
            unit: of.map(parse_id),
        };
        cluster.apply_ok("security", Command::RegisterPrincipal(register));
    }
    cluster
}

fn d1() -> DeviceId {
    parse_id("D1")
}

fn offer_device_command(way: Way, to: Option<&str>, un_ingested: Option<u64>) -> Command {
    Command::OfferDevice(OfferDevice {
        device: d1(),
        way,
        to: to.map(parse_id),
        accessories: "充电座".to_owned(),
        content: "两起检查".to_owned(),
        un_ingested,
    })
}

pub(crate) fn issue_device_command(to: &str) -> Command {
    offer_device_command(Way::Issue, Some(to), None)
}

fn hand_over_device_command(to: &str, un_ingested: u64) -> Command {
    offer_device_command(Way::HandOver, Some(to), Some(un_ingested))
}

fn return_device_command(un_ingested: u64) -> Command {
    offer_device_command(Way::Return, None, Some(un_ingested))
}

pub(crate) fn accept_offer_command() -> Command {
    Command::AnswerOffer(AnswerOffer { device: d1(), declined: None })
}

fn decline_offer_command(why: &str) -> Command {
    Command::AnswerOffer(AnswerOffer { device: d1(), declined: Some(why.to_owned()) })
}

fn report_loss_command() -> Command {
    Command::ReportLoss(ReportLoss { device: d1(), noticed_at: START, circumstances: "途中遗失".to_owned() })
}

fn report_fault_command() -> Command {
    Command::ReportFault(ReportFault {
        device: d1(),
        found_at: START,
        fault: "不能开机".to_owned(),
        reported_to: "unit-head".to_owned(),
    })
}

fn confirm_fault_command() -> Command {
    Command::ConfirmFault(ConfirmFault { device: d1() })
}

fn send_to_repair_command(un_ingested: Option<u64>, explanation: &str) -> Command {
    Command::SendToRepair(SendToRepair {
        device: d1(),
        repairer: "海康".to_owned(),
        un_ingested,
        explanation: explanation.to_owned(),
    })
}

fn restore_device_command() -> Command {
    Command::RestoreDevice(RestoreDevice { device: d1(), note: "已修复".to_owned() })
}

pub(crate) fn dock_device_command(offset_ms: i64, un_ingested: u64) -> Command {
    Command::DockDevice(DockDevice { device: d1(), docking: docking(offset_ms, un_ingested) })
}

fn clear_person_command(person: &str) -> Command {
    Command::ClearPerson(ClearPerson { person: parse_id(person) })
}

fn name_keeper_command(
    principal: &str,
    device: Option<&str>,
    from: Option<UnixMillis>,
    until: Option<UnixMillis>,
) -> Command {
    let (unit, device, principal) = (parse_id("U1"), device.map(parse_id), parse_id(principal));
    Command::NameKeeper(NameKeeper { unit, device, principal, from, until })
}

fn custody(cluster: &Cluster) -> DeviceCustodyRow {
    device::read_custody_row(&cluster.rows, &d1()).expect("reads")
}

fn entries(cluster: &Cluster) -> Vec<DeviceEntry> {
    let page = DEVICE_ENTRIES.scan(&cluster.rows, &d1(), None, limits::PAGE_ROWS_MAX).expect("reads");
    page.into_iter().map(|(_, entry)| entry).collect()
}

pub(crate) fn cluster_with_device_accepted() -> Cluster {
    let mut cluster = cluster_with_extra_staff();
    cluster.apply_ok("custodian", issue_device_command("recorder"));
    cluster.pass_time_and_tick(HOUR);
    cluster.apply_ok("recorder", accept_offer_command());
    cluster
}

#[test]
fn r_001_9_a_device_changes_hands_in_two_steps() {
    let mut cluster = cluster_with_extra_staff();
    cluster.apply_ok("custodian", issue_device_command("recorder"));
    assert_eq!(custody(&cluster).place, DeviceLocation::Store, "the receiver's step is missing");
    cluster.pass_time_and_tick(HOUR);
    cluster.apply_ok("recorder", accept_offer_command());
    assert_eq!(custody(&cluster).place, DeviceLocation::Person(parse_id("recorder")));
    cluster.pass_time_and_tick(HOUR);
    cluster.apply_ok("recorder", hand_over_device_command("recorder-2", 1));
    cluster.pass_time_and_tick(HOUR);
    cluster.apply_ok("recorder-2", accept_offer_command());
    cluster.apply_ok("recorder-2", return_device_command(0));
    cluster.pass_time_and_tick(HOUR);
    cluster.apply_ok("custodian-2", accept_offer_command());
    let row = custody(&cluster);
    assert_eq!(
        (&row.place, row.collected.map(|collected| collected.by)),
        (&DeviceLocation::Store, Some(parse_id("custodian-2")))
    );
    let told: Vec<_> = device::location_intervals(&entries(&cluster))
        .into_iter()
        .map(|interval| (interval.place.holder().to_owned(), interval.from.ms_since(START) / HOUR))
        .collect();
    let expected = [("", 0), ("recorder", 1), ("recorder-2", 3), ("", 4)];
    assert_eq!(told, expected.map(|(holder, hours)| (holder.to_owned(), hours)), "R-000-3: without a gap");
}

#[test]
fn r_001_9_a_step_belongs_to_its_person() {
    type Case<'a> = (&'a str, fn() -> Cluster, &'a str, Command, Reason);
    let step = Reason::NotYourStep;
    let cases: [Case<'_>; 12] = [
        ("nothing to accept", cluster_with_extra_staff, "recorder", accept_offer_command(), Reason::WrongState),
        ("somebody else accepts", cluster_with_device_offered, "recorder-2", accept_offer_command(), step),
        ("the giver accepts", cluster_with_device_offered, "custodian", accept_offer_command(), Reason::SamePerson),
        (
            "issued a second time",
            cluster_with_device_offered,
            "custodian",
            issue_device_command("recorder-2"),
            Reason::WrongState,
        ),
        (
            "issued to oneself",
            cluster_with_extra_staff,
            "custodian",
            issue_device_command("custodian"),
            Reason::SamePerson,
        ),
        (
            "issued to nobody",
            cluster_with_extra_staff,
            "custodian",
            offer_device_command(Way::Issue, None, None),
            Reason::FieldMissing,
        ),
        (
            "issued to a stranger",
            cluster_with_extra_staff,
            "custodian",
            issue_device_command("stranger"),
            Reason::NotFound,
        ),
        (
            "issued to somebody of another unit",
            cluster_with_extra_staff,
            "custodian",
            issue_device_command("recorder-u2"),
            Reason::OutsideUnit,
        ),
        (
            "issued to a station",
            cluster_with_extra_staff,
            "custodian",
            issue_device_command("station"),
            Reason::InvalidArgument,
        ),
        (
            "issued while somebody holds it",
            cluster_with_device_accepted,
            "custodian",
            issue_device_command("recorder-2"),
            Reason::WrongState,
        ),
        (
            "handed over by another",
            cluster_with_device_accepted,
            "recorder-2",
            hand_over_device_command("legal", 0),
            step,
        ),
        ("returned by another", cluster_with_device_accepted, "custodian", return_device_command(0), step),
    ];
    for (name, cluster, who, command, reason) in cases {
        let refusal = cluster().assert_refused(who, command, reason);
        assert!(!refusal.rule.is_empty() || reason != step, "{name}: {refusal:?}");
    }
}

fn cluster_with_device_offered() -> Cluster {
    let mut cluster = cluster_with_extra_staff();
    cluster.apply_ok("custodian", issue_device_command("recorder"));
    cluster
}

#[test]
fn r_001_9_a_return_is_accepted_by_a_custodian_and_not_by_the_giver() {
    let mut cluster = cluster_with_device_accepted();
    cluster.apply_ok("recorder", return_device_command(0));
    cluster.assert_refused("recorder", accept_offer_command(), Reason::SamePerson);
    cluster.assert_refused("legal", accept_offer_command(), Reason::NotYourStep);
    cluster.assert_refused("custodian-u2", accept_offer_command(), Reason::OutsideUnit);
    cluster.assert_refused("recorder", hand_over_device_command("recorder-2", 0), Reason::WrongState);
    cluster.apply_ok("custodian", accept_offer_command());
}

#[test]
fn r_001_9_either_side_ends_an_offer_and_says_why() {
    for who in ["custodian", "recorder"] {
        let mut cluster = cluster_with_device_offered();
        cluster.assert_refused("recorder-2", decline_offer_command("mine"), Reason::NotYourStep);
        cluster.assert_refused(who, decline_offer_command(" "), Reason::FieldMissing);
        cluster.apply_ok(who, decline_offer_command("电池坏了"));
        assert_eq!(cluster.last_record().fact_as_text(Fact::State), Some("declined"));
        assert_eq!(custody(&cluster).place, DeviceLocation::Store);
        cluster.apply_ok("custodian", issue_device_command("recorder-2"));
    }
}

#[test]
fn r_000_3_who_holds_a_device_says_what_is_on_it_before_it_goes() {
    let mut cluster = cluster_with_device_accepted();
    for way in [Way::HandOver, Way::Return] {
        let to = (way == Way::HandOver).then_some("recorder-2");
        let refusal = cluster.assert_refused("recorder", offer_device_command(way, to, None), Reason::FieldMissing);
        assert_eq!(refusal.rule, "R-001-9");
    }
    cluster.assert_refused(
        "recorder",
        offer_device_command(Way::Return, Some("custodian"), Some(0)),
        Reason::InvalidArgument,
    );
}

#[test]
fn r_000_3_nobody_is_cleared_who_holds_a_device_or_owes_recordings() {
    let mut cluster = cluster_with_device_accepted();
    let refusal = cluster.assert_refused("custodian", clear_person_command("recorder"), Reason::DevicesOutstanding);
    assert!(
        refusal.message.render_english().contains("D1 is not returned") && refusal.rule == "R-001-9",
        "{refusal:?}"
    );
    cluster.apply_ok("recorder", return_device_command(2));
    cluster.assert_refused("custodian", clear_person_command("recorder"), Reason::DevicesOutstanding);
    cluster.apply_ok("custodian", accept_offer_command());
    let refusal = cluster.assert_refused("custodian", clear_person_command("recorder"), Reason::DevicesOutstanding);
    assert!(refusal.message.render_english().contains("recordings on D1 are not ingested"), "{refusal:?}");
    cluster.apply_ok("custodian", dock_device_command(0, 1));
    cluster.assert_refused("custodian", clear_person_command("recorder"), Reason::DevicesOutstanding);
    cluster.apply_ok("station", dock_device_command(0, 0));
    cluster.apply_ok("custodian", clear_person_command("recorder"));
    assert_eq!(cluster.last_record().act, Act::DeviceClearance);
}

/// R-000-3: 「设备和配件上交后,方可办理相关手续」.
#[test]
fn r_000_3_nobody_is_cleared_who_owes_accessories() {
    let mut cluster = cluster_with_extra_staff();
    let with = |way, to: Option<&str>, accessories: &str| {
        let un_ingested = (way != Way::Issue).then_some(0);
        let (to, accessories, content) = (to.map(parse_id), accessories.to_owned(), String::new());
        Command::OfferDevice(OfferDevice { device: d1(), way, to, accessories, content, un_ingested })
    };
    let correct = |entry, value: &str| {
        let (field, value, reason) = ("accessories".to_owned(), value.to_owned(), "次日补交".to_owned());
        Command::CorrectEntry(CorrectEntry { device: d1(), entry, field, value, reason })
    };
    cluster.apply_ok("custodian", with(Way::Issue, Some("recorder"), "充电座、背夹，备用电池"));
    let issue = custody(&cluster).entries - 1;
    cluster.apply_ok("recorder", accept_offer_command());
    cluster.apply_ok("recorder", with(Way::HandOver, Some("recorder-2"), "背夹"));
    cluster.apply_ok("recorder-2", accept_offer_command());
    let refusal = cluster.assert_refused("custodian", clear_person_command("recorder"), Reason::DevicesOutstanding);
    assert!(refusal.message.render_english().contains("充电座、备用电池 of D1 not returned"), "{refusal:?}");
    cluster.apply_ok("recorder-2", with(Way::Return, None, ""));
    let back = custody(&cluster).entries - 1;
    cluster.apply_ok("custodian", accept_offer_command());
    cluster.assert_refused("custodian", clear_person_command("recorder-2"), Reason::DevicesOutstanding);
    cluster.apply_ok("custodian", correct(back, "背夹"));
    cluster.apply_ok("custodian", clear_person_command("recorder-2"));
    // He was never given a battery, and hands the other in later.
    cluster.apply_ok("custodian", correct(issue, "充电座、背夹"));
    let refusal = cluster.assert_refused("custodian", clear_person_command("recorder"), Reason::DevicesOutstanding);
    assert!(refusal.message.render_english().contains(": 充电座 of D1"), "{refusal:?}");
    cluster.apply_ok("custodian", correct(issue, "无"));
    cluster.apply_ok("custodian", clear_person_command("recorder"));
}

#[test]
fn r_000_3_recordings_stay_owed_by_whoever_made_them_when_the_device_goes_on() {
    let mut cluster = cluster_with_device_accepted();
    cluster.apply_ok("recorder", hand_over_device_command("recorder-2", 3));
    cluster.apply_ok("recorder-2", accept_offer_command());
    let ties =
        |cluster: &Cluster, person| clearance::device_ties_of_person(&cluster.rows, &parse_id(person)).expect("reads");
    assert_eq!(ties(&cluster, "recorder"), [(d1(), Tie::OwesRecordings)]);
    assert_eq!(ties(&cluster, "recorder-2"), [(d1(), Tie::Holds)]);
    cluster.assert_refused("custodian", clear_person_command("recorder"), Reason::DevicesOutstanding);
    cluster.apply_ok("recorder-2", return_device_command(0));
    cluster.apply_ok("custodian", accept_offer_command());
    assert_eq!((ties(&cluster, "recorder"), ties(&cluster, "recorder-2")), (Vec::new(), Vec::new()));
    cluster.apply_ok("unit-head", clear_person_command("recorder"));
}

#[test]
fn r_000_3_a_loss_lets_clearance_go_on_as_a_finding() {
    let mut cluster = cluster_with_device_accepted();
    cluster.assert_refused("recorder-2", report_loss_command(), Reason::NotYourStep);
    let future = ReportLoss { device: d1(), noticed_at: START.plus_ms(DAY), circumstances: "x".to_owned() };
    cluster.assert_refused("recorder", Command::ReportLoss(future), Reason::InvalidArgument);
    let empty = ReportLoss { device: d1(), noticed_at: START, circumstances: " ".to_owned() };
    cluster.assert_refused("recorder", Command::ReportLoss(empty), Reason::FieldMissing);
    cluster.apply_ok("recorder", report_loss_command());
    let record = cluster.last_record();
    assert_eq!(record.fact_as_text(Fact::Holder), Some("recorder"), "R-001-17: who held it then");
    assert_eq!(record.fact_as_text(Fact::Finding), Some("DEVICE_LOST RECORDINGS_MAY_BE_LOST"));
    assert_eq!(custody(&cluster).place, DeviceLocation::Lost(Some(parse_id("recorder"))));
    cluster.assert_refused("custodian", report_loss_command(), Reason::WrongState);
    cluster.apply_ok("custodian", clear_person_command("recorder"));
    let cleared = CLEARANCES.scan(&cluster.rows, &parse_id::<strongroom_types::PrincipalId>("recorder"), None, 9);
    assert_eq!(cleared.expect("reads")[0].1.lost, [d1()]);
    assert_eq!(cluster.last_record().fact_as_text(Fact::Finding), Some("DEVICE_LOST"));
    let notices = NOTICES.scan(&cluster.rows, &unit_id("U1"), None, 9).expect("reads");
    assert_eq!(notices[0].1.finding, "DEVICE_LOST", "the unit's head is told");
    cluster.apply_ok("custodian", restore_device_command());
    assert_eq!(
        clearance::device_ties_of_person(&cluster.rows, &parse_id("recorder")).expect("reads"),
        [],
        "found again"
    );
}

#[test]
fn r_000_3_nobody_clears_themselves_or_somebody_of_another_unit() {
    let mut cluster = cluster_with_extra_staff();
    cluster.assert_refused("custodian", clear_person_command("custodian"), Reason::SamePerson);
    cluster.assert_refused("custodian", clear_person_command("stranger"), Reason::NotFound);
    let register = RegisterPrincipal {
        principal: parse_id("recorder-u1"),
        key: key_hash_of("recorder-u1"),
        roles: vec![Role::Recorder],
        unit: Some(parse_id("U1")),
    };
    cluster.apply_ok("security", Command::RegisterPrincipal(register));
    cluster.assert_refused("custodian-u2", clear_person_command("recorder-u1"), Reason::OutsideUnit);
    cluster.apply_ok("custodian", clear_person_command("recorder-u1"));
}

/// R-004-13: so does Neiqiu.
#[test]
fn r_001_16_a_device_goes_to_repair_only_after_its_recordings_were_asked_for() {
    let mut cluster = cluster_with_extra_staff();
    cluster.assert_refused("custodian", send_to_repair_command(Some(0), ""), Reason::WrongState);
    cluster.apply_ok("custodian", report_fault_command());
    cluster.assert_refused("custodian", send_to_repair_command(Some(0), ""), Reason::WrongState);
    cluster.assert_refused("recorder-2", report_fault_command(), Reason::NotYourStep);
    cluster.apply_ok("unit-head", confirm_fault_command());
    cluster.assert_refused("unit-head", confirm_fault_command(), Reason::WrongState);
    let refusal = cluster.assert_refused("custodian", send_to_repair_command(None, ""), Reason::FieldMissing);
    assert_eq!(refusal.rule, "R-001-16");
    cluster.assert_refused("custodian", send_to_repair_command(Some(4), " "), Reason::FieldMissing);
    cluster.apply_ok("custodian", send_to_repair_command(Some(4), "不能开机，无法导出"));
    let record = cluster.last_record();
    assert_eq!(record.fact_as_number(Fact::UnIngested), Some(4));
    assert_eq!(record.fact_as_text(Fact::Finding), Some("UN_INGESTED_AT_REPAIR"));
    assert_eq!(custody(&cluster).place, DeviceLocation::Repair("海康".to_owned()));
    cluster.assert_refused("custodian", issue_device_command("recorder"), Reason::WrongState);
    cluster.apply_ok("custodian", restore_device_command());
    let row = custody(&cluster);
    assert_eq!((row.place, row.fault), (DeviceLocation::Store, None));
    cluster.assert_refused("custodian", restore_device_command(), Reason::WrongState);
}

#[test]
fn r_001_16_who_reports_a_fault_does_not_confirm_it() {
    let mut cluster = cluster_with_extra_staff();
    cluster.assert_refused("unit-head", confirm_fault_command(), Reason::WrongState);
    cluster.apply_ok("unit-head", report_fault_command());
    cluster.assert_refused("unit-head", confirm_fault_command(), Reason::SamePerson);
    cluster.apply_ok("unit-head-2", confirm_fault_command());
    cluster.assert_refused("recorder", send_to_repair_command(Some(0), ""), Reason::RoleNotAllowed);
}

/// R-001-11, R-002-5 and R-004-10 ask for the same comparison.
#[test]
fn r_000_7_docking_records_the_clock_and_an_offset_is_a_finding() {
    let mut cluster = cluster_with_extra_staff();
    for (offset_ms, finding) in
        [(0, None), (60_000, None), (-60_001, Some("CLOCK_OFFSET")), (90_000, Some("CLOCK_OFFSET"))]
    {
        cluster.apply_ok("station", dock_device_command(offset_ms, 0));
        let record = cluster.last_record();
        assert_eq!(record.fact_as_text(Fact::ClockOffset), Some(offset_ms.to_string().as_str()));
        assert_eq!(record.fact_as_text(Fact::Finding), finding, "{offset_ms}");
        assert_eq!(custody(&cluster).clock.map(|clock| clock.offset_ms), Some(offset_ms));
    }
    // R-003-3: the picture shows the time.
    for (shows_time, finding) in [(Some(true), None), (Some(false), Some("TIME_NOT_SHOWN")), (None, None)] {
        let docking = Docking { shows_time, ..docking(0, 0) };
        cluster.apply_ok("station", Command::DockDevice(DockDevice { device: d1(), docking }));
        assert_eq!(cluster.last_record().fact_as_text(Fact::Finding), finding, "{shows_time:?}");
    }
    let mut wrong = docking(0, 0);
    wrong.battery_percent = Some(101);
    cluster.assert_refused(
        "station",
        Command::DockDevice(DockDevice { device: d1(), docking: wrong }),
        Reason::InvalidArgument,
    );
    let mut wrong = docking(0, 0);
    wrong.against.clear();
    cluster.assert_refused(
        "station",
        Command::DockDevice(DockDevice { device: d1(), docking: wrong }),
        Reason::FieldMissing,
    );
    cluster_with_extra_staff().assert_refused("custodian-u2", dock_device_command(0, 0), Reason::OutsideUnit);
}

#[test]
fn r_001_9_an_entry_is_corrected_by_another_and_never_edited() {
    let mut cluster = cluster_with_device_accepted();
    let before = entries(&cluster);
    let correct = |entry, reason: &str| {
        Command::CorrectEntry(CorrectEntry {
            device: d1(),
            entry,
            field: "accessories".to_owned(),
            value: "无".to_owned(),
            reason: reason.to_owned(),
        })
    };
    cluster.assert_refused("custodian", correct(9, "x"), Reason::NotFound);
    cluster.assert_refused("custodian", correct(1, " "), Reason::FieldMissing);
    cluster.assert_refused("recorder", correct(1, "x"), Reason::RoleNotAllowed);
    cluster.apply_ok("custodian", correct(1, "登记有误"));
    let after = entries(&cluster);
    assert_eq!(after[..before.len()], before, "what was written stays");
    let what = DeviceEvent::Corrected(1, "accessories".to_owned(), "无".to_owned(), "登记有误".to_owned());
    assert_eq!(after[before.len()].what, what);
}

#[test]
fn r_001_9_a_named_custodian_and_dated_deputies_take_the_custodians_steps() {
    let mut cluster = cluster_with_extra_staff();
    cluster.assert_refused("unit-head", name_keeper_command("recorder", None, None, None), Reason::InvalidArgument);
    cluster.assert_refused("unit-head", name_keeper_command("custodian-u2", None, None, None), Reason::OutsideUnit);
    let past = Some(START.plus_ms(-1));
    cluster.assert_refused("unit-head", name_keeper_command("custodian", None, past, None), Reason::InvalidArgument);
    let (tomorrow, later) = (START.plus_ms(DAY), START.plus_ms(2 * DAY));
    let backward = name_keeper_command("custodian-2", None, Some(later), Some(tomorrow));
    cluster.assert_refused("unit-head", backward, Reason::InvalidArgument);
    cluster.apply_ok("unit-head", name_keeper_command("custodian", None, None, None));
    cluster.apply_ok("unit-head", name_keeper_command("custodian-2", None, Some(tomorrow), Some(later)));
    let refusal = cluster.assert_refused("custodian-2", issue_device_command("recorder"), Reason::NotYourStep);
    assert!(refusal.remedy.render_english().starts_with("custodian or a deputy"), "{refusal:?}");
    cluster.pass_time_and_tick(DAY);
    cluster.apply_ok("custodian-2", issue_device_command("recorder"));
    cluster.apply_ok("custodian-2", decline_offer_command("x"));
    cluster.pass_time_and_tick(DAY);
    cluster.assert_refused("custodian-2", issue_device_command("recorder"), Reason::NotYourStep);
    cluster.apply_ok("custodian", issue_device_command("recorder"));
}

#[test]
fn r_001_9_a_unit_has_one_custodian_at_a_time_and_old_terms_make_room() {
    let mut cluster = cluster_with_extra_staff();
    for day in 1..200 {
        let who = if day % 2 == 0 { "custodian" } else { "custodian-2" };
        cluster.apply_ok("unit-head", name_keeper_command(who, None, None, None));
        cluster.pass_time_and_tick(DAY);
        let row = KEEPERS.read(&cluster.rows, &unit_id("U1")).expect("reads").expect("named");
        assert_eq!(row.custodian_at(cluster.wall).map(|term| term.principal.as_str()), Some(who));
        assert!(row.terms.len() <= 2, "{row:?}");
    }
    let until = |count: usize| Some(time_of_step(count));
    let mut cluster = cluster_with_extra_staff();
    for count in 0..limits::KEEPER_TERMS_MAX {
        cluster.apply_ok("unit-head", name_keeper_command("custodian", None, None, until(count)));
    }
    cluster.assert_refused(
        "unit-head",
        name_keeper_command("custodian", None, None, until(0)),
        Reason::InvalidArgument,
    );
}

fn time_of_step(count: usize) -> UnixMillis {
    START.plus_ms(DAY + i64::try_from(count).expect("few"))
}

#[test]
fn r_004_9_a_device_may_have_a_custodian_of_its_own() {
    let mut cluster = cluster_with_extra_staff();
    cluster.apply_ok("unit-head", name_keeper_command("custodian", None, None, None));
    cluster.apply_ok("unit-head", name_keeper_command("custodian-2", Some("D1"), None, None));
    let refusal = cluster.assert_refused("custodian", issue_device_command("recorder"), Reason::NotYourStep);
    assert_eq!(refusal.rule, "R-001-9");
    cluster.apply_ok("custodian-2", issue_device_command("recorder"));
    cluster.assert_refused("unit-head", name_keeper_command("custodian", Some("D77"), None, None), Reason::NotFound);
    let dated = name_keeper_command("custodian", Some("D1"), None, Some(START.plus_ms(DAY)));
    cluster.assert_refused("unit-head", dated, Reason::InvalidArgument);
    let other = NameKeeper {
        unit: parse_id("U2"),
        device: Some(d1()),
        principal: parse_id("custodian"),
        from: None,
        until: None,
    };
    cluster.assert_refused("unit-head", Command::NameKeeper(other), Reason::InvalidArgument);
    let add = AddDevice {
        device: parse_id("D2"),
        unit: parse_id("U1"),
        device_type: DeviceType::Bwc,
        brand_model: "X1".to_owned(),
        asset: Some(DeviceAsset {
            asset_no: "GZ-2".to_owned(),
            accessories: "支架".to_owned(),
            custodian: Some(parse_id("recorder")),
        }),
    };
    cluster.assert_refused("custodian", Command::AddDevice(add.clone()), Reason::InvalidArgument);
    let asset = DeviceAsset { custodian: Some(parse_id("custodian")), ..add.asset.clone().expect("given") };
    cluster.apply_ok("custodian", Command::AddDevice(AddDevice { asset: Some(asset), ..add }));
    let row = device::read_custody_row(&cluster.rows, &parse_id("D2")).expect("reads");
    assert_eq!(row.custodian, Some(parse_id("custodian")));
}

#[test]
fn a_person_holds_no_more_devices_than_are_looked_at_together() {
    let mut cluster = cluster_with_extra_staff();
    for number in 0..=limits::DEVICES_OF_PERSON_MAX {
        let device: DeviceId = parse_id(&format!("M{number}"));
        let add = AddDevice {
            device: device.clone(),
            unit: parse_id("U1"),
            device_type: DeviceType::Bwc,
            brand_model: String::new(),
            asset: None,
        };
        cluster.apply_ok("custodian", Command::AddDevice(add));
        let give = OfferDevice {
            device: device.clone(),
            way: Way::Issue,
            to: Some(parse_id("recorder")),
            accessories: String::new(),
            content: String::new(),
            un_ingested: None,
        };
        cluster.apply_ok("custodian", Command::OfferDevice(give));
        let take = Command::AnswerOffer(AnswerOffer { device, declined: None });
        if number < limits::DEVICES_OF_PERSON_MAX {
            cluster.apply_ok("recorder", take);
        } else {
            cluster.assert_refused("recorder", take, Reason::InvalidArgument);
        }
    }
    let refusal = cluster.assert_refused("custodian", clear_person_command("recorder"), Reason::DevicesOutstanding);
    assert!(refusal.message.render_english().contains("and 190 more"), "{refusal:?}");
}

#[test]
fn recordings_of_few_people_are_on_a_device_at_once() {
    let mut cluster = cluster_with_device_accepted();
    let people = ["recorder", "recorder-2", "legal", "legal-2", "unit-head", "custodian", "jack"];
    let mut owed = 0;
    for turn in 0..2 * people.len() {
        let (giver, receiver) = (people[turn % people.len()], people[(turn + 1) % people.len()]);
        cluster.apply_ok(giver, hand_over_device_command(receiver, 1));
        cluster.apply_ok(receiver, accept_offer_command());
        owed = owed.max(custody(&cluster).owing.len());
    }
    assert_eq!(owed, people.len(), "each person once, however often");
    assert!(owed <= limits::DEVICE_OWING_MAX);
}

#[test]
fn a_notice_is_answered_for_once_by_the_head() {
    let mut cluster = cluster_with_device_accepted();
    cluster.apply_ok("recorder", report_loss_command());
    let notice = NOTICES.scan(&cluster.rows, &unit_id("U1"), None, 9).expect("reads")[0].1.seq;
    let acknowledge = |unit: &str| {
        Command::AcknowledgeNotice(AcknowledgeNotice { unit: parse_id(unit), notice, opinion: "已阅".to_owned() })
    };
    cluster.assert_refused("custodian", acknowledge("U1"), Reason::RoleNotAllowed);
    cluster.assert_refused("head", acknowledge("U2"), Reason::NotFound);
    assert_eq!(people_with_entry_kind(&cluster, Kind::ReadNotice), "unit-head");
    cluster.apply_ok("head", acknowledge("U1"));
    assert_eq!(people_with_entry_kind(&cluster, Kind::ReadNotice), "");
    cluster.assert_refused("unit-head", acknowledge("U1"), Reason::WrongState);
}

/// One step of a device's life, by somebody who may or may not take it.
fn actor_and_command(who: u8, what: u8, count: u8) -> (&'static str, Command) {
    const WHO: [&str; 6] = ["custodian", "custodian-2", "recorder", "recorder-2", "unit-head", "legal"];
    let (name, other) = (WHO[usize::from(who % 6)], WHO[usize::from((who / 6) % 6)]);
    let count = u64::from(count % 3);
    let command = match what % 12 {
        0 | 1 => issue_device_command(other),
        2 => hand_over_device_command(other, count),
        3 => return_device_command(count),
        4..=6 => accept_offer_command(),
        7 => decline_offer_command("x"),
        8 => report_loss_command(),
        9 => report_fault_command(),
        10 => {
            if count == 0 {
                confirm_fault_command()
            } else {
                send_to_repair_command(Some(count - 1), "x")
            }
        }
        _ => {
            if count == 0 {
                restore_device_command()
            } else {
                dock_device_command(0, count - 1)
            }
        }
    };
    (name, command)
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(64))]

    /// Whatever is tried: the register has no gap, the device is in one place, and who is tied to it agrees with that.
    /// R-004-12: whoever wears it answers for it.
    #[test]
    fn r_000_3_custody_has_no_gap_and_no_two_holders(
        life in prop::collection::vec((0..36_u8, 0..12_u8, 0..3_u8), 1..60),
    ) {
        let mut cluster = cluster_with_extra_staff();
        for (who, what, count) in life {
            cluster.pass_time_and_tick(60_000);
            let (name, command) = actor_and_command(who, what, count);
            // What is refused is checked by the fixture: it changed nothing and left its record.
            let _ = cluster.apply_as(name, command);
            let intervals: Vec<LocationInterval> = device::location_intervals(&entries(&cluster));
            for pair in intervals.windows(2) {
                prop_assert_eq!(pair[0].until, Some(pair[1].from));
            }
            let last = intervals.last().expect("it was registered");
            let row = custody(&cluster);
            prop_assert_eq!((&last.place, last.from, last.until), (&row.place, row.since, None));
            let mut holders = 0;
            for person in ["custodian", "custodian-2", "recorder", "recorder-2", "unit-head", "legal"] {
                let ties = clearance::device_ties_of_person(&cluster.rows, &parse_id(person)).expect("reads");
                let holds = row.place == DeviceLocation::Person(parse_id(person));
                prop_assert_eq!(ties.iter().any(|(_, tie)| *tie == Tie::Holds), holds);
                holders += usize::from(holds);
                let owes = row.owing.contains(&parse_id(person));
                prop_assert!(!owes || !ties.is_empty(), "{} owes and is not tied", person);
            }
            prop_assert!(holders <= 1);
            prop_assert!(row.un_ingested != Some(0) || row.owing.is_empty());
        }
    }
}

#[test]
fn rows_of_devices_are_stored_as_they_always_were() {
    let (by, to, accessories) = (parse_id("custodian"), Some(parse_id("recorder")), "充电座".to_owned());
    let offer = Offer { way: Way::Issue, by, to, at: START, un_ingested: None, accessories };
    let row = DeviceCustodyRow {
        place: DeviceLocation::Person(parse_id("recorder")),
        since: START,
        offer: Some(offer.clone()),
        entries: 3,
        fault: Some(OpenFault { entry: 2, by: parse_id("recorder"), confirmed: true }),
        clock: Some(ClockOffset { offset_ms: -1500, measured_at: START, against: "station".to_owned(), entry: 1 }),
        un_ingested: Some(2),
        owing: vec![parse_id("recorder-2")],
        collected: Some(FootageCollected { at: START, by: parse_id("custodian") }),
        custodian: Some(parse_id("custodian")),
        accessories: vec![Accessory { name: "充电座".to_owned(), with: parse_id("recorder") }],
    };
    let entry = |what: DeviceEvent, moved_to: Option<DeviceLocation>| DeviceEntry {
        at: START,
        by: Some(parse_id("custodian")),
        seq: RecordSeq(9),
        what,
        moved_to,
        findings: Vec::new(),
    };
    let words = || ("a".to_owned(), "b".to_owned());
    let (a, b) = words();
    let asset = DeviceAsset { asset_no: "GZ-1".to_owned(), accessories: "充电座".to_owned(), custodian: None };
    let term = CustodianTerm { principal: parse_id("custodian"), from: START, until: Some(START), seq: RecordSeq(4) };
    let seen = Acknowledgement { by: parse_id("head"), at: START, opinion: "已阅".to_owned(), seq: RecordSeq(10) };
    let notice = NoticeRow {
        unit: parse_id("U1"),
        finding: "DEVICE_LOST".to_owned(),
        activity: None,
        device: Some(d1()),
        at: START,
        seq: RecordSeq(8),
        seen: Some(seen),
        request: None,
        item: None,
        triggers: Vec::new(),
        further: Vec::new(),
        case: None,
    };
    let described = DeviceRow {
        id: d1(),
        unit: parse_id("U1"),
        device_type: DeviceType::Bwc,
        brand_model: "X1".to_owned(),
        asset: Some(asset),
    };
    let lines = vec![
        golden::round_trip_hex_line("devices with asset", &described),
        golden::round_trip_hex_line("device_custody", &row),
        golden::round_trip_hex_line(
            "device_custody lost",
            &DeviceCustodyRow { place: DeviceLocation::Lost(None), ..row.clone() },
        ),
        golden::round_trip_hex_line(
            "device_entries registered",
            &entry(DeviceEvent::Registered, Some(DeviceLocation::Store)),
        ),
        golden::round_trip_hex_line("device_entries offered", &entry(DeviceEvent::Offered(offer, a, b), None)),
        golden::round_trip_hex_line(
            "device_entries taken",
            &entry(DeviceEvent::Taken(Way::Return), Some(DeviceLocation::Store)),
        ),
        golden::round_trip_hex_line("device_entries declined", &entry(DeviceEvent::Declined("x".to_owned()), None)),
        golden::round_trip_hex_line(
            "device_entries lost",
            &entry(DeviceEvent::Lost(START, "x".to_owned()), Some(DeviceLocation::Lost(None))),
        ),
        golden::round_trip_hex_line(
            "device_entries restored",
            &entry(DeviceEvent::Restored("x".to_owned()), Some(DeviceLocation::Store)),
        ),
        golden::round_trip_hex_line(
            "device_entries fault",
            &entry(DeviceEvent::Fault(START, words().0, words().1), None),
        ),
        golden::round_trip_hex_line("device_entries confirmed", &entry(DeviceEvent::FaultConfirmed(2), None)),
        golden::round_trip_hex_line(
            "device_entries repair",
            &entry(DeviceEvent::Repair(1, "x".to_owned()), Some(DeviceLocation::Repair("海康".to_owned()))),
        ),
        golden::round_trip_hex_line("device_entries docked", &entry(DeviceEvent::Docked(docking(5, 0)), None)),
        golden::round_trip_hex_line(
            "device_entries corrected",
            &entry(DeviceEvent::Corrected(1, words().0, words().1, "c".to_owned()), None),
        ),
        golden::round_trip_hex_line(
            "device_entries keeper",
            &entry(DeviceEvent::Custodian(parse_id("custodian")), None),
        ),
        golden::round_trip_hex_line(
            "device_entries unit",
            &entry(DeviceEvent::UnitMoved(parse_id("U1"), parse_id("U2")), None),
        ),
        golden::round_trip_hex_line("devices_of", &Tie::OwesRecordings),
        golden::round_trip_hex_line("keepers", &CustodiansRow { terms: vec![term] }),
        golden::round_trip_hex_line("notices", &notice),
        golden::round_trip_hex_line(
            "clearances",
            &ClearanceRow {
                by: parse_id("custodian"),
                at: START,
                seq: RecordSeq(5),
                lost: vec![d1()],
                sealed: vec![parse_id("D2")],
            },
        ),
    ];
    golden::assert_matches_file("devices", lines);
}
