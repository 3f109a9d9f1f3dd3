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
    cameras::{agency, film, give, misfiled, refile, unit_of, upgraded},
    disposals,
    fixture::{Cluster, DAY, HOUR, START, fields, id, item, key, small, submit},
    holders,
    holds::on_query,
    units,
};

/// Item 1 is from the camera of U2, which keeps for a year. It is filed under U1, which keeps for six months.
fn with_misfiled() -> Cluster {
    let mut seal = small(1, "U1");
    seal.open.description.device = id("D2");
    upgraded(|cluster| {
        cluster.done("recorder", activities::open("A-7", "U1"));
        cluster.done("station", seal.into());
    })
}

fn put_right(cluster: &mut Cluster) {
    for who in ["legal", "head"] {
        cluster.done(who, refile(&[1], "U2"));
    }
}

fn register(cluster: &mut Cluster, name: &str, role: Role, unit: &str) {
    let person = RegisterPrincipal { principal: id(name), key: key(name), roles: vec![role], unit: Some(id(unit)) };
    cluster.done("security", person.into());
}

fn correct(start: UnixMillis) -> Command {
    CorrectItem {
        item: item(1),
        start: Some(start),
        end: None,
        media_type: None,
        blanks: None,
        reason: "校时".to_owned(),
    }
    .into()
}

fn order(verb: Verb, copy: &HeldCopy) -> Command {
    OrderCopies { holder: id("station-u2/1"), verb, copies: vec![copy.blake3], reason: "经审查".to_owned() }.into()
}

#[test]
fn misfiled_footage_has_its_true_units_minimum_before_anybody_refiles_it() {
    let mut cluster = with_misfiled();
    cluster.pass_months(7);
    cluster.refused("archivist", disposals::propose(&[1]), Reason::RetentionActive);
    cluster.pass_months(6);
    cluster.done("archivist", disposals::propose(&[1]));
}

#[test]
fn a_corrected_time_adds_a_units_minimum_and_takes_none_away() {
    let mut cluster = agency();
    cluster.done("custodian", give("U2"));
    cluster.pass(DAY);
    cluster.done("station", film(1, START).into());
    let after = |months| Some(cluster.item(1).retention.start.plus_months_rounded_up(months));
    for (start, until) in
        [(START.plus_ms(HOUR), after(6)), (cluster.wall.plus_ms(-HOUR), after(12)), (START, after(12))]
    {
        cluster.done("legal", correct(start));
        assert_eq!(retention::effective_until(&cluster.kept(1)), until);
    }
}

#[test]
fn a_factory_date_gives_the_unit_at_arrival_and_a_correction_is_believed() {
    let mut cluster = agency();
    cluster.done("custodian", give("U2"));
    cluster.done("station", film(1, START.plus_ms(-2000 * DAY)).into());
    assert_eq!((unit_of(&cluster, 1), misfiled(&cluster).len()), ("U2".to_owned(), 0));
    cluster.done("legal", correct(START.plus_ms(-9 * DAY)));
    assert_eq!(misfiled(&cluster), ["1 U1"]);
}

#[test]
fn refiling_ends_the_grants_of_the_old_unit_only() {
    let mut cluster = with_misfiled();
    register(&mut cluster, "legal-u1", Role::Legal, "U1");
    let grants = ["legal-u1", "legal"].map(|who| {
        let asked =
            cluster.request(who, submit(RequestAct::Copy, &[1], &[("reason", "诉讼"), ("produced-by", "王五")]));
        cluster.approve("approver", asked)
    });
    let ended = |cluster: &Cluster| {
        grants.each_ref().map(|row| reading::ended(&cluster.rows, row).expect("reads").map(|why| why.reason))
    };
    assert_eq!(ended(&cluster), [None, None]);
    put_right(&mut cluster);
    assert_eq!(ended(&cluster), [Some(Reason::GrantEnded), None]);
}

#[test]
fn a_stations_unit_does_not_decide_on_the_only_copy_of_another_units_footage() {
    for verb in [Verb::Erase, Verb::Release] {
        let mut cluster = agency();
        register(&mut cluster, "secrecy-u2", Role::Secrecy, "U2");
        let copies = [(8, "D1"), (9, "D2")].map(|(number, camera)| HeldCopy {
            device: Some(id(camera)),
            is_suspect: true,
            ..holders::copy(number)
        });
        cluster.done("station-u2", holders::report(&copies, &[]));
        cluster.refused("secrecy-u2", order(verb, &copies[0]), Reason::OutsideUnit);
        cluster.done("secrecy-u2", order(verb, &copies[1]));
        cluster.done("secrecy", order(verb, &copies[0]));
    }
}

#[test]
fn a_hold_on_a_former_unit_keeps_the_only_copy_of_its_successors_footage() {
    for (successor, camera) in [("U1", "D1"), ("U2", "unregistered")] {
        let (mut cluster, copy) = (agency(), HeldCopy { device: Some(id(camera)), ..holders::copy(9) });
        cluster.done("legal", on_query("H", HoldQuery { unit: Some(id("U4")), ..HoldQuery::default() }));
        cluster.done("station-u2", holders::report(std::slice::from_ref(&copy), &[]));
        cluster.clone().done("custodian", order(Verb::Erase, &copy));
        units::effect(&mut cluster, units::abolish("U4", successor));
        cluster.refused("custodian", order(Verb::Erase, &copy), Reason::HoldActive);
    }
}

#[test]
fn a_refiled_film_counts_for_its_activity_also_when_it_is_gone() {
    let counts = |cluster: &Cluster| {
        let film = activities::report(cluster).items.remove(0);
        film.counts && !film.findings.contains(&"ACTIVITY_OF_OTHER_UNIT".to_owned())
    };
    let mut cluster = with_misfiled();
    put_right(&mut cluster);
    assert!(counts(&cluster));

    let (mut detached, detach) = (cluster.clone(), Some("误关联".to_owned()));
    let attach = AttachItem { activity: id("A-7"), item: item(1), phase: None, angle: None, detach: None };
    detached.done("recorder", AttachItem { detach, ..attach.clone() }.into());
    assert!(!counts(&detached));
    detached.refused("recorder", attach.into(), Reason::OutsideUnit);

    cluster.pass_months(13);
    cluster.done("archivist", disposals::propose(&[1]));
    cluster.pass(7 * DAY);
    cluster.done("legal", disposals::approve());
    cluster.done("head", disposals::approve());
    cluster.done("custodian", disposals::execute());
    assert!(!disposals::keeps(&cluster, 1) && counts(&cluster));
}

#[test]
fn an_old_case_is_taken_over_whole_whichever_units_cameras_filmed_it() {
    let mut cluster = agency();
    cluster.done("legal", OpenTakeover { name: id("old"), system: id("旧系统"), custodian: id("custodian") }.into());
    for (number, camera) in [(1, "D1"), (2, "D2")] {
        let mut seal = film(number, START.plus_ms(HOUR));
        let about = &mut seal.open.description;
        (about.device, about.labels) = (id(camera), fields(&[(takeover::NAME, "old"), (takeover::CASE, "C-1")]));
        about.facts = Some(MediaFacts { findings: [Finding::TakenOver].into(), ..MediaFacts::UNKNOWN }.into());
        cluster.done("custodian", seal.into());
    }
    assert_eq!([1, 2].map(|it| unit_of(&cluster, it)), ["U2", "U2"]);
    assert_eq!(misfiled(&cluster), ["1 U1"]);
}

#[test]
fn a_unit_can_request_its_own_case_after_a_film_of_it_was_refiled() {
    let mut cluster = with_misfiled();
    register(&mut cluster, "legal-u1", Role::Legal, "U1");
    let refusals = [false, true].map(|is_evidence| {
        crate::recordings::before_and_now(&cluster, |cluster| {
            cluster.done("legal", crate::cases::open("C-1", "U1"));
            if is_evidence {
                cluster.done("legal", crate::cases::bind("C-1", &[1]));
            }
            put_right(cluster);
            let asked = submit(RequestAct::Copy, &[1], &[("reason", "诉讼"), ("produced-by", "王五")]);
            cluster.by("legal-u1", asked.into()).err().map(|refusal| refusal.reason)
        })
    });
    assert_eq!(refusals, [[Some(Reason::OutsideUnit); 2], [Some(Reason::OutsideUnit), None]]);
}
