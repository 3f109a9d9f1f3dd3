//! People leave: their posts are another's from the date, their access ends, and their names stay.

use strongroom_custody::{
    Answer, Command, Fact,
    base::step::RoleStepRow,
    field::{
        device::{
            self,
            row::{AnswerOffer, OfferDevice, Way},
        },
        keeper::{KEEPERS, NameKeeper},
        notice::NOTICES,
    },
    ingest::label::LabelItem,
    organisation::{
        leave::{self, LEAVES_DUE, LeavePrincipal, StayPrincipal, decidable_requests, preview_refusal},
        register::{AddDevice, RegisterPrincipal, RevokePrincipal},
    },
    registers::{
        access::{self, DepartedRow, LEAVES, LeaveRow, PRINCIPALS},
        equipment::DeviceAsset,
    },
    request::{
        ApproveRequest,
        mandate::{ConfirmMandate, GiveMandate, MANDATES, MandateKind, MandateScope},
    },
};
use strongroom_profile::{act::Act, acts::RequestAct, equipment::DeviceType};
use strongroom_types::{Reason, RecordSeq, Role, UnixMillis};

use crate::{
    fixture::{Cluster, DAY, START, item_id, key_hash_of, parse_id, submit_command, unit_id},
    golden,
};

fn leave(name: &str, to: &str, on: Option<UnixMillis>) -> Command {
    Command::LeavePrincipal(leave_details(name, to, on))
}

fn leave_details(name: &str, to: &str, on: Option<UnixMillis>) -> LeavePrincipal {
    LeavePrincipal { person: parse_id(name), on, to: parse_id(to), reason: "调离".to_owned() }
}

fn stay(name: &str) -> Command {
    Command::StayPrincipal(StayPrincipal { person: parse_id(name), reason: "不调了".to_owned() })
}

fn name_keeper_command(of: &str, name: &str, device: Option<&str>, times: [Option<UnixMillis>; 2]) -> Command {
    let [from, until] = times;
    Command::NameKeeper(NameKeeper {
        unit: unit_id(of),
        device: device.map(parse_id),
        principal: parse_id(name),
        from,
        until,
    })
}

fn label(number: u8) -> Command {
    Command::LabelItem(LabelItem { item: item_id(number), name: "place".to_owned(), value: "gate".to_owned() })
}

/// A text that lets approvers and heads lend their rights.
const LENDING: &str = r#"
name = "lending"
agency = "某局"
[floor]
months = 6
rule = "G2"
[acts.view]
requesters = ["legal"]
approvers = { any = ["approver", "head"] }
executors = ["custodian"]
delegation = true
valid-days = 3
uses = 2
rule = "C5"
[acts.copy]
requesters = ["legal"]
approvers = { any = ["approver", "head"] }
executors = ["custodian"]
delegation = true
valid-days = 3
uses = 2
rule = "C5"
"#;

/// U1 with two heads, two custodians and two recorders; wang keeps its devices.
fn staffed_cluster() -> Cluster {
    with_staff(Cluster::with_items())
}

fn with_staff(mut cluster: Cluster) -> Cluster {
    for (name, roles, of) in [
        ("zhao", vec![Role::UnitHead], "U1"),
        ("qian", vec![Role::UnitHead], "U1"),
        ("wang", vec![Role::Custodian], "U1"),
        ("li", vec![Role::Custodian, Role::Recorder], "U1"),
        ("sun", vec![Role::Recorder], "U1"),
        ("zhou", vec![Role::Custodian, Role::UnitHead], "U4"),
    ] {
        let register =
            RegisterPrincipal { principal: parse_id(name), key: key_hash_of(name), roles, unit: Some(unit_id(of)) };
        cluster.apply_ok("security", Command::RegisterPrincipal(register));
    }
    cluster.apply_ok("zhao", name_keeper_command("U1", "wang", None, [None, None]));
    cluster
}

fn is_principal_unrevoked(cluster: &Cluster, name: &str) -> bool {
    PRINCIPALS.read(&cluster.rows, &parse_id(name)).expect("reads").expect("stays").revoked_at.is_none()
}

fn custodian_of_unit(cluster: &Cluster, of: &str) -> String {
    let keepers = KEEPERS.read(&cluster.rows, &unit_id(of)).expect("reads").expect("named");
    keepers.custodian_at(cluster.wall).expect("one").principal.to_string()
}

#[test]
fn r_000_3_access_ends_at_the_date_and_posts_go_to_the_successor() {
    let mut cluster = staffed_cluster();
    let date = START.plus_ms(10 * DAY);
    let asset = DeviceAsset { custodian: Some(parse_id("wang")), ..DeviceAsset::default() };
    cluster.apply_ok(
        "custodian",
        Command::AddDevice(AddDevice {
            device: parse_id("D7"),
            unit: parse_id("U1"),
            device_type: DeviceType::Bwc,
            brand_model: "X1".to_owned(),
            asset: Some(asset),
        }),
    );
    cluster.apply_ok("zhou", name_keeper_command("U4", "zhou", None, [None, None]));
    let deputy = [Some(START.plus_ms(5 * DAY)), Some(START.plus_ms(20 * DAY))];
    cluster.apply_ok("zhao", name_keeper_command("U1", "wang", None, deputy));
    cluster.apply_ok("security", leave("wang", "li", Some(date)));
    let record = cluster.last_record();
    assert_eq!((record.act, record.fact_as_text(Fact::Principal)), (Act::PrincipalLeave, Some("wang")));
    assert_eq!((record.fact_as_text(Fact::Receiver), record.fact_as_time(Fact::EffectiveAt)), (Some("li"), Some(date)));
    cluster.pass_time_and_tick(10 * DAY - 1);
    assert!(is_principal_unrevoked(&cluster, "wang"));
    cluster.apply_ok("wang", label(1));
    assert_eq!(custodian_of_unit(&cluster, "U1"), "wang");
    cluster.pass_time_and_tick(1);

    assert!(!is_principal_unrevoked(&cluster, "wang"));
    cluster.assert_refused("wang", label(1), Reason::PrincipalRevoked);
    assert_eq!(custodian_of_unit(&cluster, "U1"), "li");
    assert_eq!(custodian_of_unit(&cluster, "U4"), "zhou", "who does not leave stays in office");
    let keepers = KEEPERS.read(&cluster.rows, &unit_id("U1")).expect("reads").expect("named");
    let stands_in: Vec<_> =
        keepers.deputies_at(cluster.wall).map(|term| (term.principal.as_str(), term.until)).collect();
    assert_eq!(stands_in, [("li", deputy[1])], "a deputy's term goes on until its end");
    assert_eq!(
        device::read_custody_row(&cluster.rows, &parse_id("D7")).expect("reads").custodian,
        Some(parse_id("li"))
    );
    let record = cluster.records.iter().rev().find(|record| record.act == Act::PrincipalLeft).expect("a record");
    assert_eq!((record.fact_as_number(Fact::Count), record.fact_as_text(Fact::Finding)), (Some(3), None));
    assert_eq!(record.stamp.principal, None);
    let row = LEAVES.read(&cluster.rows, &parse_id("wang")).expect("reads").expect("stays").left.expect("left");
    assert_eq!((row.at, row.posts, row.devices), (date, 2, 1));
    assert!(LEAVES_DUE.scan(&cluster.rows, &(), None, 9).expect("reads").is_empty());
    assert_eq!(cluster.item_row(1).labels["place"].last().expect("a value").by, parse_id("wang"), "the name stays");
    cluster.pass_time_and_tick(DAY);
    let times = cluster.records.iter().filter(|record| record.act == Act::PrincipalLeft).count();
    assert_eq!(times, 1, "it ends once");
}

#[test]
fn r_000_3_nobody_leaves_who_owes_a_device_or_recordings() {
    let mut cluster = staffed_cluster();
    let step = |cluster: &mut Cluster, giver: &str, way, to: Option<&str>, un_ingested, taker: &str| {
        let offer = OfferDevice {
            device: parse_id("D1"),
            way,
            to: to.map(parse_id),
            accessories: String::new(),
            content: String::new(),
            un_ingested,
        };
        cluster.apply_ok(giver, Command::OfferDevice(offer));
        cluster.apply_ok(taker, Command::AnswerOffer(AnswerOffer { device: parse_id("D1"), declined: None }));
    };
    step(&mut cluster, "wang", Way::Issue, Some("sun"), None, "sun");
    let refusal = cluster.assert_refused("security", leave("sun", "li", None), Reason::DevicesOutstanding);
    assert!(refusal.message.render_english().contains("sun cannot leave: D1 is not returned"), "{refusal:?}");
    let told = preview_refusal(&cluster.rows, &parse_id("security"), &leave_details("sun", "li", None)).expect("reads");
    assert_eq!(told, Some(refusal));
    step(&mut cluster, "sun", Way::Return, None, Some(2), "wang");
    let refusal = cluster.assert_refused("security", leave("sun", "li", None), Reason::DevicesOutstanding);
    assert!(refusal.message.render_english().contains("recordings on D1"), "{refusal:?}");
}

#[test]
fn r_000_3_what_is_owed_at_the_date_is_a_finding_and_access_ends_all_the_same() {
    let mut cluster = staffed_cluster();
    let date = START.plus_ms(2 * DAY);
    cluster.apply_ok("security", leave("sun", "li", Some(date)));
    let offer = |to: &str| {
        Command::OfferDevice(OfferDevice {
            device: parse_id("D1"),
            way: Way::Issue,
            to: Some(parse_id(to)),
            accessories: String::new(),
            content: String::new(),
            un_ingested: None,
        })
    };
    let refusal = cluster.assert_refused("wang", offer("sun"), Reason::WrongState);
    assert!(
        refusal.message.render_english().contains("sun leaves on") && refusal.remedy.render_english().contains("li"),
        "{refusal:?}"
    );
    cluster.apply_ok("security", stay("sun"));
    cluster.apply_ok("wang", offer("sun"));
    cluster.apply_ok("security", leave("sun", "li", Some(date)));
    cluster.apply_ok("sun", Command::AnswerOffer(AnswerOffer { device: parse_id("D1"), declined: None }));
    cluster.apply_ok(
        "security",
        Command::RevokePrincipal(RevokePrincipal { principal: parse_id("li"), reason: "left".to_owned() }),
    );
    cluster.pass_time_and_tick(2 * DAY);
    assert!(!is_principal_unrevoked(&cluster, "sun"));
    let record = cluster.last_record();
    assert_eq!(record.fact_as_text(Fact::Finding), Some("DEVICES_OUTSTANDING SUCCESSOR_GONE"));
    let notices = NOTICES.scan(&cluster.rows, &unit_id("U1"), None, 9).expect("reads");
    assert_eq!(notices[0].1.finding, "DEVICES_OUTSTANDING SUCCESSOR_GONE", "the head is told");
}

#[test]
fn r_000_3_mandates_that_somebody_who_leaves_holds_or_lent_end_and_others_stand() {
    let mut cluster = with_staff(Cluster::with_extra_profile(LENDING));
    let until = START.plus_ms(90 * DAY);
    let mut give = |by: &str, kind, holder: &str, role, acts: &[RequestAct]| {
        let scope = MandateScope { acts: acts.to_vec(), ..MandateScope::default() };
        let document = "任字7号".to_owned();
        let give = GiveMandate { kind, holder: parse_id(holder), role, scope, from: None, until, document };
        match cluster.apply_ok(by, Command::GiveMandate(give)) {
            Answer::Recorded(seq) => seq,
            other => panic!("{other:?}"),
        }
    };
    let (delegation, appointment) = (MandateKind::Delegation, MandateKind::Appointment);
    let lent = give("approver", delegation, "unit-head", Role::Approver, &[RequestAct::View]);
    let of_other = give("approver-2", delegation, "unit-head", Role::Approver, &[RequestAct::View]);
    let held = give("head", delegation, "approver", Role::Head, &[RequestAct::Copy]);
    let entered = give("security", appointment, "legal", Role::Head, &[]);
    let waits = give("security-2", appointment, "approver", Role::Head, &[]);
    let person = |cluster: &Cluster, name: &str| {
        access::read_principal(&cluster.rows, &parse_id(name)).expect("reads").expect("registered")
    };
    let told = leave::open_tasks(&cluster.rows, &person(&cluster, "approver")).expect("reads").mandates;
    let told: Vec<_> = told.iter().map(|(holder, mandate)| (holder.as_str(), mandate.seq)).collect();
    assert_eq!(told, [("approver", held), ("approver", waits), ("unit-head", lent)]);

    cluster.apply_ok("security-2", leave("security", "security-2", Some(START.plus_ms(2 * DAY))));
    cluster.apply_ok("security", leave("approver", "approver-2", Some(START.plus_ms(DAY))));
    cluster.pass_time_and_tick(DAY - 1);
    let state = |cluster: &Cluster, holder: &str, seq: RecordSeq| {
        let row = MANDATES.read(&cluster.rows, &parse_id(holder)).expect("reads").expect("some");
        let mandate = row.mandates.iter().find(|mandate| mandate.seq == seq).expect("stays").clone();
        (mandate.state_name(cluster.wall), mandate.revoked)
    };
    assert_eq!(state(&cluster, "unit-head", lent), ("in force", None));
    cluster.pass_time_and_tick(1);
    let record = cluster.last_record().clone();
    assert_eq!(record.act, Act::PrincipalLeft);
    let ended = format!("approver {held}\napprover {waits}\nunit-head {lent}");
    assert_eq!(record.fact_as_text(Fact::MandatesEnded), Some(&*ended));
    for (holder, seq) in [("unit-head", lent), ("approver", held), ("approver", waits)] {
        let (now, end) = state(&cluster, holder, seq);
        let end = end.expect("ended");
        assert_eq!((now, end.by, end.reason.as_str(), end.at), ("revoked", parse_id("security"), "调离", cluster.wall));
    }
    assert_eq!(state(&cluster, "unit-head", of_other).0, "in force");
    let left = LEAVES.read(&cluster.rows, &parse_id("approver")).expect("reads").expect("stays").left.expect("left");
    assert_eq!(left.mandates, 3);
    cluster.apply_ok("head", Command::ConfirmMandate(ConfirmMandate { holder: parse_id("legal"), mandate: entered }));
    cluster.pass_time_and_tick(DAY);
    assert!(!is_principal_unrevoked(&cluster, "security"));
    assert_eq!(state(&cluster, "legal", entered).0, "in force", "the document appoints, not who typed it");
    assert_eq!(cluster.last_record().fact_as_text(Fact::MandatesEnded), None);
}

#[test]
fn b10_what_cannot_be_is_refused_with_what_would_mend_it() {
    let mut cluster = staffed_cluster();
    for (by, command, reason, told) in [
        ("security", leave("wang", "wang", None), Reason::SamePerson, "cannot be the successor"),
        ("security", leave("security", "security-2", None), Reason::SamePerson, "their own leaving"),
        ("security", leave("nobody", "li", None), Reason::NotFound, "nobody"),
        ("security", leave("wang", "nobody", None), Reason::NotFound, "nobody"),
        ("security", leave("wang", "li", Some(START.plus_ms(-1))), Reason::InvalidArgument, "has passed"),
        ("security", leave("wang", "zhou", None), Reason::OutsideUnit, "U4"),
        ("security", leave("legal", "sun", None), Reason::OutsideUnit, "whole agency"),
        ("security", leave("wang", "sun", None), Reason::RoleNotAllowed, "keep what wang keeps"),
        ("security-u2", leave("wang", "li", None), Reason::OutsideUnit, "U1"),
        ("security", stay("wang"), Reason::NotFound, "wang"),
    ] {
        let refusal = cluster.assert_refused(by, command, reason);
        assert!(refusal.message.render_english().contains(told), "{told}: {refusal:?}");
        assert!(reason == Reason::NotFound || !refusal.remedy.is_empty(), "{refusal:?}");
    }
    let empty = LeavePrincipal { reason: " ".to_owned(), ..leave_details("wang", "li", None) };
    cluster.assert_refused("security", Command::LeavePrincipal(empty), Reason::FieldMissing);
    cluster.apply_ok("security", leave("wang", "li", Some(START.plus_ms(DAY))));
    let refusal = cluster.assert_refused("security", leave("wang", "li", None), Reason::WrongState);
    assert!(refusal.remedy.render_english().contains("principal stay wang"), "{refusal:?}");
    let refusal = cluster.assert_refused("security", leave("li", "custodian", None), Reason::WrongState);
    assert!(
        refusal.message.render_english().contains("wang leaves too"),
        "a chain of successors has an end: {refusal:?}"
    );
    cluster.assert_refused("zhao", name_keeper_command("U1", "wang", None, [None, None]), Reason::WrongState);
    cluster.apply_ok("security", stay("wang"));
    assert_eq!(cluster.last_record().fact_as_text(Fact::State), Some("stays"));
    cluster.pass_time_and_tick(2 * DAY);
    assert!(is_principal_unrevoked(&cluster, "wang"));
}

#[test]
fn what_somebody_approved_stands_when_they_leave_and_not_if_they_were_revoked_first() {
    let mut grant = Cluster::with_items();
    let form = [("reason", "诉讼"), ("produced-by", "王五")];
    let request = grant.submit_request("recorder", submit_command(RequestAct::Copy, &[3], &form));
    ["legal", "approver"].into_iter().for_each(|who| _ = grant.approve(who, request));
    grant.apply_ok("security", leave("legal", "legal-2", Some(grant.wall.plus_ms(DAY / 2))));
    grant.pass_time_and_tick(DAY / 2);
    assert!(!is_principal_unrevoked(&grant, "legal"));
    grant.apply_ok("archivist", crate::derived::copy_out_command(1, request));

    for is_revoked in [false, true] {
        let mut batch = crate::disposals::cluster_with_approved_batch(&[1]);
        batch.apply_ok("security", leave("legal", "legal-2", Some(batch.wall.plus_ms(DAY))));
        if is_revoked {
            batch.apply_ok(
                "security",
                RevokePrincipal { principal: parse_id("legal"), reason: "密钥被盗".to_owned() }.into(),
            );
        }
        batch.pass_time_and_tick(DAY);
        assert!(!is_principal_unrevoked(&batch, "legal"));
        if is_revoked {
            batch.assert_refused("custodian", crate::disposals::execute_disposal_command(), Reason::ApprovalMissing);
        } else {
            batch.apply_ok("custodian", crate::disposals::execute_disposal_command());
        }
    }
}

#[test]
fn b10_an_office_that_decides_is_never_left_empty() {
    let mut cluster = staffed_cluster();
    cluster.apply_ok(
        "security",
        Command::RevokePrincipal(RevokePrincipal { principal: parse_id("jack"), reason: "left".to_owned() }),
    );
    let refusal = cluster.assert_refused("security", leave("head", "legal", None), Reason::WrongState);
    assert!(refusal.message.render_english().contains("nobody but head is head"), "{refusal:?}");
    cluster.apply_ok("security", leave("zhao", "li", Some(START.plus_ms(DAY))));
    // The cluster's own unit head reaches U1 too; without that one qian is the last.
    cluster.apply_ok(
        "security",
        Command::RevokePrincipal(RevokePrincipal { principal: parse_id("unit-head"), reason: "left".to_owned() }),
    );
    let refusal = cluster.assert_refused("security", leave("qian", "li", None), Reason::WrongState);
    assert!(refusal.message.render_english().contains("unit U1"), "{refusal:?}");
}

#[test]
fn b10_tasks_by_name_and_by_office_are_told() {
    let mut cluster = staffed_cluster();
    let request =
        cluster.submit_request("sun", submit_command(RequestAct::View, &[1], &[("reason", "复核"), ("viewer", "李")]));
    let person = |cluster: &Cluster, name: &str| {
        access::read_principal(&cluster.rows, &parse_id(name)).expect("reads").expect("registered")
    };
    let could: Vec<_> = ["zhao", "legal", "approver", "head", "zhou", "sun"]
        .into_iter()
        .filter(|name| decidable_requests(&cluster.rows, &person(&cluster, name)).expect("reads").contains(&request))
        .collect();
    let able: Vec<_> = ["zhao", "legal", "approver", "head", "zhou", "sun"]
        .into_iter()
        .filter(|name| cluster.clone().apply_as(name, Command::ApproveRequest(ApproveRequest { request })).is_ok())
        .collect();
    assert_eq!(could, able, "exactly those who can decide it");
    assert!(!able.is_empty());
    let tasks = leave::open_tasks(&cluster.rows, &person(&cluster, "wang")).expect("reads");
    assert_eq!(tasks.posts.len(), 1);
    assert!(tasks.devices.is_empty() && tasks.batches.is_empty() && tasks.successor_of.is_empty());
    cluster.apply_ok("security", leave("wang", "li", Some(START.plus_ms(DAY))));
    let tasks = leave::open_tasks(&cluster.rows, &person(&cluster, "li")).expect("reads");
    assert_eq!(tasks.successor_of, [parse_id("wang")]);
}

#[test]
fn g8_one_person_of_several_roles_takes_one_step_of_a_request_only() {
    let mut cluster = Cluster::with_items();
    for name in ["one", "two"] {
        let register = RegisterPrincipal {
            principal: parse_id(name),
            key: key_hash_of(name),
            roles: vec![Role::Recorder, Role::UnitHead, Role::Legal, Role::Approver, Role::Archivist],
            unit: None,
        };
        cluster.apply_ok("security", Command::RegisterPrincipal(register));
    }
    // U2 is under `strict`: the legal office and an approver, both.
    let form = [("reason", "复核"), ("viewer", "李"), ("viewed-at", "x")];
    let request = cluster.submit_request("one", submit_command(RequestAct::View, &[3], &form));
    let approve = || Command::ApproveRequest(ApproveRequest { request });
    assert_eq!(cluster.assert_refused("one", approve(), Reason::SamePerson).rule, "G8");
    cluster.apply_ok("two", approve());
    assert_eq!(cluster.assert_refused("two", approve(), Reason::SamePerson).rule, "G8");
    cluster.apply_ok("approver", approve());
}

#[test]
fn rows_are_stored_as_they_always_were() {
    let noted = RoleStepRow { by: parse_id("security"), role: Role::Security, at: START, seq: RecordSeq(4) };
    let row = |left| LeaveRow {
        person: parse_id("wang"),
        to: parse_id("li"),
        on: START,
        reason: "调离".to_owned(),
        noted: noted.clone(),
        left,
    };
    let left = DepartedRow {
        at: START,
        seq: RecordSeq(9),
        posts: 2,
        devices: 1,
        findings: vec!["DEVICES_OUTSTANDING".to_owned()],
        mandates: 3,
    };
    let lines = vec![
        golden::round_trip_hex_line("leaves", &row(None)),
        golden::round_trip_hex_line("leaves left", &row(Some(left))),
    ];
    golden::assert_matches_file("leaves", lines);
}
