//! The registers of people, units and devices, the first command, and what the cluster itself notes.

use strongroom_custody::{
    Actor, Answer, Command, CommandContext, Fact, apply,
    base::{
        clock::{self, CLOCK, ClockReading},
        cluster::CLUSTER,
    },
    organisation::{
        genesis::CreateCluster,
        register::{AddDevice, AddUnit, NoteRefusal, RegisterPrincipal, RevokePrincipal, RotatePrincipal},
    },
    registers::{access::PRINCIPALS, unit::UNITS},
    request::session::{BeginSession, SessionRight},
    rulebook::in_force::PROFILES,
    tick::{AdvanceClock, Tick},
};
use strongroom_profile::{act::Act, acts::RequestAct, equipment::DeviceType};
use strongroom_types::{Cite, Message, NodeId, Reason, RecordSeq, Refusal, Role, limits, rows::MemoryRows};

use crate::{
    fixture::{
        Cluster, DAY, MINUTE, START, create_cluster_command, item_id, key_hash_of, parse_id, session_id,
        submit_command, unit_id,
    },
    samples,
};

fn register(name: &str, roles: &[Role], of: Option<&str>) -> Command {
    Command::RegisterPrincipal(RegisterPrincipal {
        principal: parse_id(name),
        key: key_hash_of(name),
        roles: roles.to_vec(),
        unit: of.map(parse_id),
    })
}

fn rotate(name: &str, to: &str) -> Command {
    Command::RotatePrincipal(RotatePrincipal { principal: parse_id(name), key: key_hash_of(to) })
}

fn revoke(name: &str, reason: &str) -> Command {
    Command::RevokePrincipal(RevokePrincipal { principal: parse_id(name), reason: reason.to_owned() })
}

fn add_unit(name: &str, profile: &str) -> Command {
    Command::AddUnit(AddUnit { unit: parse_id(name), full_name: "新".to_owned(), profile: parse_id(profile) })
}

fn add_device(name: &str, of: &str) -> Command {
    let brand_model = "C1".to_owned();
    Command::AddDevice(AddDevice {
        device: parse_id(name),
        unit: parse_id(of),
        device_type: DeviceType::Bwc,
        brand_model,
        asset: None,
    })
}

#[test]
fn a_registered_principal_acts_at_once() {
    let mut cluster = Cluster::with_items();
    cluster.apply_ok("security", register("new", &[Role::Station], Some("U1")));
    let record = cluster.last_record();
    assert_eq!((record.fact_as_text(Fact::Role), record.fact_as_text(Fact::Unit)), (Some("station"), Some("U1")));
    assert_eq!(record.fact_as_bytes(Fact::Key), Some(key_hash_of("new").as_bytes().as_slice()));
    cluster.apply_ok("new", Command::SealOriginal(crate::fixture::small_original_seal(7, "U1")));
}

#[test]
fn c5_whoever_runs_audits_or_registers_neither_sees_footage_nor_approves() {
    let mut cluster = Cluster::with_items();
    for (roles, named) in [
        ([Role::Ops, Role::Legal], ["ops", "legal"]),
        ([Role::Custodian, Role::Auditor], ["auditor", "custodian"]),
        ([Role::Security, Role::Head], ["security", "head"]),
        ([Role::Inspector, Role::Ops], ["ops", "inspector"]),
    ] {
        let refusal = cluster.assert_refused("security", register("new", &roles, None), Reason::RoleNotAllowed);
        assert_eq!(refusal.rule, "C5");
        assert!(named.iter().all(|role| refusal.message.render_english().contains(role)), "{refusal:?}");
    }
    cluster.apply_ok("security", register("machines", &[Role::Ops, Role::Security, Role::Auditor], None));
}

/// A small office: whoever asks, approves and hands out are three people, and these have every role that footage takes.
#[test]
fn c5_three_people_can_do_everything_with_footage() {
    let mut cluster = Cluster::with_items();
    for (name, roles) in [
        ("li", &[Role::Recorder, Role::UnitHead, Role::Inspector][..]),
        ("wang", &[Role::Legal, Role::Approver, Role::Head]),
        ("zhao", &[Role::Custodian, Role::Archivist, Role::Security, Role::Secrecy]),
    ] {
        cluster.apply_ok("security", register(name, roles, None));
    }
    let request = cluster.submit_request("li", submit_command(RequestAct::Copy, &[1], &[("reason", "办案")]));
    cluster.approve("wang", request);
    let (under, registered) = (SessionRight::CopyOut(request), Default::default());
    cluster.apply_ok("zhao", Command::BeginSession(BeginSession { session: session_id(1), under, registered }));
}

#[test]
fn what_cannot_be_registered_is_refused() {
    let same_key = Command::RegisterPrincipal(RegisterPrincipal {
        principal: parse_id("other"),
        key: key_hash_of("legal"),
        roles: vec![Role::Legal],
        unit: None,
    });
    let long = "x".repeat(limits::TEXT_BYTES_MAX + 1);
    let cases = [
        ("security", register("new", &[], None), Reason::InvalidArgument),
        ("security", register("new", &[Role::Legal, Role::Legal], None), Reason::InvalidArgument),
        ("security", register("legal", &[Role::Legal], None), Reason::AlreadyExists),
        ("security", register("new", &[Role::Legal], Some("U99")), Reason::NotFound),
        ("security", same_key, Reason::AlreadyExists),
        ("security", rotate("nobody", "x"), Reason::NotFound),
        ("security", rotate("legal", "legal"), Reason::InvalidArgument),
        ("security", rotate("legal", "head"), Reason::AlreadyExists),
        ("security", revoke("nobody", "left"), Reason::NotFound),
        ("security", revoke("legal", ""), Reason::FieldMissing),
        ("security", revoke("legal", &long), Reason::InvalidArgument),
        ("security", revoke("security", "left"), Reason::SamePerson),
        ("security", add_unit("U1", "dev"), Reason::AlreadyExists),
        ("security", add_unit("U9", "none"), Reason::NotFound),
        ("custodian", add_device("D1", "U1"), Reason::AlreadyExists),
        ("custodian", add_device("D9", "U99"), Reason::NotFound),
    ];
    for (who, command, reason) in cases {
        Cluster::new().assert_refused(who, command, reason);
    }
}

#[test]
fn an_officer_of_one_unit_registers_for_that_unit_only() {
    for (command, allowed) in [
        (register("new", &[Role::Recorder], Some("U2")), true),
        (register("new", &[Role::Recorder], Some("U1")), false),
        (register("new", &[Role::Head], None), false),
        (rotate("station-u2", "x"), true),
        (rotate("legal", "x"), false),
        (revoke("legal-u2", "left"), true),
        (revoke("security", "left"), false),
        (add_unit("U9", "dev"), false),
    ] {
        let mut cluster = Cluster::new();
        if allowed {
            cluster.apply_ok("security-u2", command);
        } else {
            cluster.assert_refused("security-u2", command, Reason::OutsideUnit);
        }
    }
}

#[test]
fn a_key_belongs_to_one_principal_for_ever() {
    let mut cluster = Cluster::new();
    cluster.apply_ok("security", rotate("legal", "second key"));
    cluster.assert_refused("security", rotate("legal", "legal"), Reason::AlreadyExists);
    cluster.assert_refused("security", rotate("head", "legal"), Reason::AlreadyExists);
    cluster.apply_ok("security", revoke("legal", "left"));
    cluster.assert_refused("security", rotate("legal", "third key"), Reason::WrongState);
    cluster.assert_refused("security", revoke("legal", "left again"), Reason::WrongState);
    let mut again = create_cluster_command().principals.remove(0);
    (again.principal, again.key) = (parse_id("other"), key_hash_of("second key"));
    cluster.assert_refused("security", Command::RegisterPrincipal(again), Reason::AlreadyExists);
    let row = PRINCIPALS.read(&cluster.rows, &parse_id("legal")).expect("reads").expect("stays");
    assert_eq!(row.revoked_at, Some(START), "who left stays in the register");
}

#[test]
fn a_cluster_is_created_once_with_a_record_of_everything_in_it() {
    let mut cluster = Cluster::empty();
    let create = || Command::CreateCluster(Box::new(create_cluster_command()));
    cluster.apply_as_node(create()).expect("creates");
    assert_eq!(cluster.records[0].fact_as_bytes(Fact::Digest), Some([0xaa; 32].as_slice()));
    for (act, count) in
        [(Act::ProfileActivate, 3), (Act::UnitAdd, 4), (Act::DeviceAdd, 1), (Act::PrincipalRegister, 24)]
    {
        assert_eq!(cluster.records.iter().filter(|record| record.act == act).count(), count, "{}", act.name());
    }
    let profile = PROFILES.read(&cluster.rows, &(parse_id("strict"), 1)).expect("reads").expect("is there");
    assert_eq!(
        cluster.records[usize::try_from(profile.seq.0).expect("few")].fact_as_text(Fact::Profile),
        Some("strict@1")
    );
    cluster.assert_node_refused(create(), Reason::AlreadyExists);
}

#[test]
fn a_genesis_that_contradicts_itself_creates_nothing() {
    type Change = fn(&mut CreateCluster);
    let cases: [(&str, Change, Reason); 11] = [
        (
            "no security officer",
            |c| c.principals.retain(|p| !p.roles.contains(&Role::Security)),
            Reason::InvalidArgument,
        ),
        ("a profile that does not read", |c| c.profiles[0].push_str("x = 1"), Reason::InvalidArgument),
        ("a profile twice", |c| c.profiles.push(c.profiles[0].clone()), Reason::InvalidArgument),
        ("a unit under no profile", |c| c.units[0].profile = parse_id("none"), Reason::NotFound),
        ("a unit twice", |c| c.units.push(c.units[0].clone()), Reason::AlreadyExists),
        ("a device of no unit", |c| c.devices[0].unit = parse_id("U99"), Reason::NotFound),
        ("a device twice", |c| c.devices.push(c.devices[0].clone()), Reason::AlreadyExists),
        ("a principal of no unit", |c| c.principals[0].unit = Some(parse_id("U99")), Reason::NotFound),
        ("a principal without a role", |c| c.principals[0].roles.clear(), Reason::InvalidArgument),
        ("a principal twice", |c| c.principals.push(c.principals[0].clone()), Reason::AlreadyExists),
        ("a key twice", |c| c.principals[0].key = c.principals[1].key, Reason::AlreadyExists),
    ];
    for (name, change, reason) in cases {
        let mut cluster = Cluster::empty();
        let mut create = create_cluster_command();
        change(&mut create);
        let refusal = cluster.apply_as_node(Command::CreateCluster(Box::new(create))).expect_err(name);
        assert_eq!(refusal.reason, reason, "{name}: {refusal:?}");
        assert_eq!(cluster.rows, MemoryRows::default(), "{name}");
    }
}

#[test]
fn devices_are_added_within_the_keepers_unit() {
    let mut cluster = Cluster::new();
    cluster.apply_ok("security", register("keeper", &[Role::Custodian], Some("U2")));
    cluster.assert_refused("keeper", add_device("D9", "U1"), Reason::OutsideUnit);
    cluster.apply_ok("keeper", add_device("D9", "U2"));
    assert_eq!(cluster.last_record().fact_as_text(Fact::Device), Some("D9"));
    assert!(UNITS.read(&cluster.rows, &unit_id("U2")).expect("reads").is_some());
}

#[test]
fn a_refusal_at_the_edge_is_recorded_as_it_was_answered() {
    let mut cluster = Cluster::new();
    let [note] = samples::node_commands()
        .into_iter()
        .filter_map(|command| if let Command::NoteRefusal(note) = command { Some(note) } else { None })
        .collect::<Vec<_>>()
        .try_into()
        .expect("one");
    cluster.apply_as_node(Command::NoteRefusal(note.clone())).expect("notes");
    let record = cluster.last_record();
    assert_eq!((record.act, record.refused, record.rule.as_str()), (Act::NoSuchCall, Some(Reason::NoSuchAct), "G1"));
    assert_eq!(
        (record.stamp.principal.as_ref(), record.stamp.key),
        (Some(&parse_id("legal")), Some(key_hash_of("legal")))
    );
    assert_eq!((record.fact_as_text(Fact::Call), record.fact_as_number(Fact::Count)), (Some("DeleteItem"), Some(3)));
    assert_eq!(record.items, [item_id(8)]);
    let stranger = NoteRefusal {
        key: None,
        refusal: Refusal::new(
            Reason::Unauthenticated,
            Cite::from_rule_id("R-001-15"),
            Message::english_prose("no certificate"),
            Message::none(),
        ),
        item: None,
        ..note
    };
    cluster.apply_as_node(Command::NoteRefusal(stranger)).expect("notes");
    assert_eq!(cluster.last_record().stamp.principal, None);
}

#[test]
fn c2_time_passes_at_once_in_a_trial_cluster_and_in_no_other() {
    let advance = |by_ms| Command::AdvanceClock(AdvanceClock { by_ms, reason: "a trial".to_owned() });
    let mut cluster = Cluster::with_items();
    for by_ms in [0, -1, limits::CLOCK_ADVANCE_MS_MAX + 1] {
        cluster.assert_refused("ops", advance(by_ms), Reason::InvalidArgument);
    }
    assert!(cluster.refusal_to_dispose(1).is_some());
    let before = clock::read(&cluster.rows).expect("reads");
    cluster.apply_ok("ops", advance(400 * DAY));
    let after = clock::read(&cluster.rows).expect("reads");
    assert_eq!((after.t.ms_since(before.t), after.wall.ms_since(before.wall)), (400 * DAY, 400 * DAY));
    assert_eq!(cluster.refusal_to_dispose(1), None, "a floor of six months is over");

    let mut row = CLUSTER.read(&cluster.rows, &()).expect("reads").expect("a cluster");
    row.trial = false;
    CLUSTER.write(&mut cluster.rows, &(), &row);
    let context = CommandContext {
        actor: Actor::Client(key_hash_of("ops")),
        wall: cluster.wall,
        next_seq: RecordSeq(0),
        signed: None,
    };
    let applied = apply(&mut cluster.rows, &context, &advance(DAY)).expect("reads");
    assert_eq!(applied.outcome.expect_err("no trial").reason, Reason::NotATrial);
}

#[test]
fn an_outage_of_the_clock_is_one_record_with_its_length() {
    let mut cluster = Cluster::new();
    let mut tick = |boot: u8, boottime_ms: i64, wall: i64| {
        cluster.wall = START.plus_ms(wall);
        let (wall, tick) = (START.plus_ms(wall), clock::read(&cluster.rows).expect("reads").ticks);
        let reading = |node| ClockReading { node: NodeId(node), boot_id: [boot; 16], boottime_ms, wall, tick };
        let before = cluster.records.len();
        let answer = cluster.apply_as_node(Command::Tick(Tick { readings: (1..=3).map(reading).collect(), voters: 3 }));
        (answer, cluster.records[before..].to_vec())
    };
    let ticked = |minutes: i64| Ok(Answer::Ticked(START.plus_ms(minutes * MINUTE)));
    assert_eq!(tick(1, MINUTE, MINUTE), (ticked(1), Vec::new()), "a tick is no event");
    let (answer, records) = tick(2, 5, 6 * MINUTE);
    assert_eq!(answer, ticked(1), "T stands while nobody measures it");
    let [record] = records.as_slice() else { panic!("{records:?}") };
    assert_eq!((record.act, record.rule.as_str()), (Act::ClockOutage, "C2"));
    assert_eq!(record.fact_as_number(Fact::OutageMs), Some(u64::try_from(5 * MINUTE).expect("positive")));
    assert_eq!(tick(2, 5 + MINUTE, 7 * MINUTE), (ticked(2), Vec::new()), "it is never repaid and told once");
}

#[test]
fn c2_a_jump_of_most_clocks_is_recorded_and_so_is_its_end() {
    let mut cluster = Cluster::new();
    let mut tick = |minutes: i64, off: [i64; 3]| {
        let (wall, tick) = (START.plus_ms(minutes * MINUTE), clock::read(&cluster.rows).expect("reads").ticks);
        let reading = |(node, off): (u64, i64)| ClockReading {
            node: NodeId(node),
            boot_id: [1; 16],
            boottime_ms: minutes * MINUTE,
            wall: wall.plus_ms(off * MINUTE),
            tick,
        };
        cluster.wall = wall.plus_ms(off[0] * MINUTE);
        let readings = (1..).zip(off).map(reading).collect();
        cluster.apply_as_node(Command::Tick(Tick { readings, voters: 3 })).expect("ticks");
        let recorded = cluster.records.iter().filter(|record| record.act == Act::ClockJump).count();
        let row = strongroom_custody::keeping::jump::recent_clock_jump(&cluster.rows).expect("reads");
        (recorded, row.map(|row| (row.by_ms / MINUTE, row.back.is_some())))
    };
    assert_eq!(tick(1, [0, 0, 9000]), (0, None), "one clock");
    assert_eq!(tick(2, [9000, 0, 9000]), (1, Some((9000, false))));
    assert_eq!(tick(3, [9000, 0, 9000]), (1, Some((9000, false))));
    assert_eq!(tick(4, [0, 0, 9000]), (2, Some((9000, true))));
    assert_eq!(tick(5, [2, 2, 2]), (2, Some((9000, true))), "a small step");
}

#[test]
fn c2_clocks_that_were_ahead_at_a_reboot_and_are_set_right_mark_the_records_between() {
    let mut cluster = Cluster::new();
    for (boot, minutes, off) in [(1, 1, 0), (2, 2, 480), (2, 3, 480), (2, 4, 0)] {
        let (wall, tick) = (START.plus_ms((minutes + off) * MINUTE), clock::read(&cluster.rows).expect("reads").ticks);
        let reading =
            |node| ClockReading { node: NodeId(node), boot_id: [boot; 16], boottime_ms: minutes * MINUTE, wall, tick };
        cluster.wall = wall;
        cluster
            .apply_as_node(Command::Tick(Tick { readings: (1..=3).map(reading).collect(), voters: 3 }))
            .expect("ticks");
    }
    let jump = strongroom_custody::keeping::jump::recent_clock_jump(&cluster.rows).expect("reads").expect("a jump");
    assert!(jump.by_ms == 480 * MINUTE && jump.back > Some(jump.seq), "{jump:?}");
}

#[test]
fn ticks_below_a_majority_change_nothing() {
    let mut cluster = Cluster::new();
    let before = cluster.rows.clone();
    let reading =
        ClockReading { node: NodeId(1), boot_id: [1; 16], boottime_ms: MINUTE, wall: START.plus_ms(MINUTE), tick: 1 };
    cluster.apply_as_node(Command::Tick(Tick { readings: vec![reading; 3], voters: 3 })).expect("ticks");
    assert_eq!(cluster.rows, before);
    assert!(CLOCK.read(&cluster.rows, &()).expect("reads").is_some());
}
