//! Minimums, grants, copies, activities and cases of footage that concerns two units.

use strongroom_custody::{
    Command,
    command::{AttachItem, CorrectItem, OpenTakeover, RegisterPrincipal},
    holders::{
        decisions::{OrderCopies, Verb},
        report::HeldCopy,
    },
    item::query::HoldQuery,
    request::reading,
    retention,
};
use strongroom_profile::acts::RequestAct;
use strongroom_types::{
    Reason, Role, UnixMillis,
    media_facts::{Finding, MediaFacts},
    takeover,
};

use crate::{
    activities,
    cameras::{
        cluster_with_unit_staff, film_seal, misfiled_items_with_right_unit, move_camera_command, refile_items_command,
        unit_of_item,
    },
    disposals,
    fixture::{Cluster, DAY, HOUR, START, fields, item_id, key_hash_of, parse_id, submit_command},
    holders,
    holds::hold_on_query,
    units,
};

/// Item 1 is from the camera of U2, which keeps for a year. It is filed under U1, which keeps for six months,
/// and is in the activity A-7 of U1.
fn cluster_with_misfiled_item() -> Cluster {
    Cluster::stored("rules-5/misfiled-film-of-activity")
}

fn refile_to_camera_unit(cluster: &mut Cluster) {
    for who in ["legal", "head"] {
        cluster.apply_ok(who, refile_items_command(&[1], "U2"));
    }
}

fn register_person(cluster: &mut Cluster, name: &str, role: Role, unit: &str) {
    let person = RegisterPrincipal {
        principal: parse_id(name),
        key: key_hash_of(name),
        roles: vec![role],
        unit: Some(parse_id(unit)),
    };
    cluster.apply_ok("security", person.into());
}

fn correct_start_command(start: UnixMillis) -> Command {
    CorrectItem {
        item: item_id(1),
        start: Some(start),
        end: None,
        media_type: None,
        blanks: None,
        reason: "校时".to_owned(),
    }
    .into()
}

fn order_copies_command(verb: Verb, copy: &HeldCopy) -> Command {
    OrderCopies { holder: parse_id("station-u2/1"), verb, copies: vec![copy.blake3], reason: "经审查".to_owned() }
        .into()
}

#[test]
fn misfiled_footage_has_its_true_units_minimum_before_anybody_refiles_it() {
    let mut cluster = cluster_with_misfiled_item();
    cluster.pass_months(7);
    cluster.assert_refused("archivist", disposals::propose_disposal_command(&[1]), Reason::RetentionActive);
    cluster.pass_months(6);
    cluster.apply_ok("archivist", disposals::propose_disposal_command(&[1]));
}

#[test]
fn a_corrected_time_adds_a_units_minimum_and_takes_none_away() {
    let mut cluster = cluster_with_unit_staff();
    cluster.apply_ok("custodian", move_camera_command("U2"));
    cluster.pass_time_and_tick(DAY);
    cluster.apply_ok("station", film_seal(1, START).into());
    let after = |months| Some(cluster.item_row(1).retention.start.plus_months_rounded_up(months));
    for (start, until) in
        [(START.plus_ms(HOUR), after(6)), (cluster.wall.plus_ms(-HOUR), after(12)), (START, after(12))]
    {
        cluster.apply_ok("legal", correct_start_command(start));
        assert_eq!(retention::effective_until(&cluster.reasons_to_keep(1)), until);
    }
}

#[test]
fn a_factory_date_gives_the_unit_at_arrival_and_a_correction_is_believed() {
    let mut cluster = cluster_with_unit_staff();
    cluster.apply_ok("custodian", move_camera_command("U2"));
    cluster.apply_ok("station", film_seal(1, START.plus_ms(-2000 * DAY)).into());
    assert_eq!((unit_of_item(&cluster, 1), misfiled_items_with_right_unit(&cluster).len()), ("U2".to_owned(), 0));
    cluster.apply_ok("legal", correct_start_command(START.plus_ms(-9 * DAY)));
    assert_eq!(misfiled_items_with_right_unit(&cluster), ["1 U1"]);
}

#[test]
fn refiling_ends_the_grants_of_the_old_unit_only() {
    let mut cluster = cluster_with_misfiled_item();
    register_person(&mut cluster, "legal-u1", Role::Legal, "U1");
    let grants = ["legal-u1", "legal"].map(|who| {
        let asked = cluster.submit_request(
            who,
            submit_command(RequestAct::Copy, &[1], &[("reason", "诉讼"), ("produced-by", "王五")]),
        );
        cluster.approve("approver", asked)
    });
    let ended = |cluster: &Cluster| {
        grants.each_ref().map(|row| reading::why_unusable(&cluster.rows, row).expect("reads").map(|why| why.reason))
    };
    assert_eq!(ended(&cluster), [None, None]);
    refile_to_camera_unit(&mut cluster);
    assert_eq!(ended(&cluster), [Some(Reason::GrantEnded), None]);
}

#[test]
fn a_stations_unit_does_not_decide_on_the_only_copy_of_another_units_footage() {
    for verb in [Verb::Erase, Verb::Release] {
        let mut cluster = cluster_with_unit_staff();
        register_person(&mut cluster, "secrecy-u2", Role::Secrecy, "U2");
        let copies = [(8, "D1"), (9, "D2")].map(|(number, camera)| HeldCopy {
            device: Some(parse_id(camera)),
            is_suspect: true,
            ..holders::held_copy(number)
        });
        cluster.apply_ok("station-u2", holders::report_copies_command(&copies, &[]));
        cluster.assert_refused("secrecy-u2", order_copies_command(verb, &copies[0]), Reason::OutsideUnit);
        cluster.apply_ok("secrecy-u2", order_copies_command(verb, &copies[1]));
        cluster.apply_ok("secrecy", order_copies_command(verb, &copies[0]));
    }
}

#[test]
fn a_hold_on_a_former_unit_keeps_the_only_copy_of_its_successors_footage() {
    for (successor, camera) in [("U1", "D1"), ("U2", "unregistered")] {
        let (mut cluster, copy) =
            (cluster_with_unit_staff(), HeldCopy { device: Some(parse_id(camera)), ..holders::held_copy(9) });
        cluster.apply_ok("legal", hold_on_query("H", HoldQuery { unit: Some(parse_id("U4")), ..HoldQuery::default() }));
        cluster.apply_ok("station-u2", holders::report_copies_command(std::slice::from_ref(&copy), &[]));
        cluster.clone().apply_ok("custodian", order_copies_command(Verb::Erase, &copy));
        units::bring_change_into_effect(&mut cluster, units::abolish("U4", successor));
        cluster.assert_refused("custodian", order_copies_command(Verb::Erase, &copy), Reason::HoldActive);
    }
}

#[test]
fn a_refiled_film_counts_for_its_activity_also_when_it_is_gone() {
    let counts = |cluster: &Cluster| {
        let film = activities::report(cluster).items.remove(0);
        film.counts && !film.findings.contains(&"ACTIVITY_OF_OTHER_UNIT".to_owned())
    };
    let mut cluster = cluster_with_misfiled_item();
    refile_to_camera_unit(&mut cluster);
    assert!(counts(&cluster));

    let (mut detached, detach) = (cluster.clone(), Some("误关联".to_owned()));
    let attach = AttachItem { activity: parse_id("A-7"), item: item_id(1), phase: None, angle: None, detach: None };
    detached.apply_ok("recorder", AttachItem { detach, ..attach.clone() }.into());
    assert!(!counts(&detached));
    detached.assert_refused("recorder", attach.into(), Reason::OutsideUnit);

    cluster.pass_months(13);
    cluster.apply_ok("archivist", disposals::propose_disposal_command(&[1]));
    cluster.pass_time_and_tick(7 * DAY);
    cluster.apply_ok("legal", disposals::approve_disposal_command());
    cluster.apply_ok("head", disposals::approve_disposal_command());
    cluster.apply_ok("custodian", disposals::execute_disposal_command());
    assert!(!disposals::has_item_and_key(&cluster, 1) && counts(&cluster));
}

#[test]
fn an_old_case_is_taken_over_whole_whichever_units_cameras_filmed_it() {
    let mut cluster = cluster_with_unit_staff();
    cluster.apply_ok(
        "legal",
        OpenTakeover { name: parse_id("old"), system: parse_id("旧系统"), custodian: parse_id("custodian") }.into(),
    );
    for (number, camera) in [(1, "D1"), (2, "D2")] {
        let mut seal = film_seal(number, START.plus_ms(HOUR));
        let about = &mut seal.open.description;
        (about.device, about.labels) = (parse_id(camera), fields(&[(takeover::NAME, "old"), (takeover::CASE, "C-1")]));
        about.facts = Some(MediaFacts { findings: [Finding::TakenOver].into(), ..MediaFacts::UNKNOWN }.into());
        cluster.apply_ok("custodian", seal.into());
    }
    assert_eq!([1, 2].map(|it| unit_of_item(&cluster, it)), ["U2", "U2"]);
    assert_eq!(misfiled_items_with_right_unit(&cluster), ["1 U1"]);
}

#[test]
fn a_unit_can_request_its_own_case_after_a_film_of_it_was_refiled() {
    let mut cluster = cluster_with_misfiled_item();
    register_person(&mut cluster, "legal-u1", Role::Legal, "U1");
    let refusals = [false, true].map(|is_evidence| {
        let mut cluster = cluster.clone();
        cluster.apply_ok("legal", crate::cases::open_case_command("C-1", "U1"));
        if is_evidence {
            cluster.apply_ok("legal", crate::cases::bind_case_command("C-1", &[1]));
        }
        refile_to_camera_unit(&mut cluster);
        let asked = submit_command(RequestAct::Copy, &[1], &[("reason", "诉讼"), ("produced-by", "王五")]);
        cluster.apply_as("legal-u1", asked.into()).err().map(|refusal| refusal.reason)
    });
    assert_eq!(refusals, [Some(Reason::OutsideUnit), None]);
}
