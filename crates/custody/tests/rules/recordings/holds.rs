//! A hold keeps what the catalogue shows or has shown, and the visit that is named later.

use strongroom_custody::{
    Command,
    command::{AttachItem, CorrectActivity, CorrectItem, ReleaseQuarantine, RevokePrincipal, TriggerItem},
    field::activity::row::CorrectedField,
    item::query::HoldQuery,
    keeping::{
        RestrictionKind::SuspectedSecret,
        correction::Mistake,
        hold::{self, HoldScope},
    },
};
use strongroom_profile::{acts::RequestAct, inbox::Kind};
use strongroom_types::Reason;

use super::{before_and_now, file, film, is_held, log, may_go, send, sent};
use crate::{
    activities, corrections, devices, disposals,
    fixture::{Cluster, DAY, HOUR, MINUTE, START, fields, id, item, small, submit},
    holds::{on_items, on_query, place, release},
    inboxes, tagging, units,
};

fn covers(cluster: &Cluster, query: HoldQuery, number: u8) -> bool {
    let mut cluster = cluster.clone();
    cluster.done("legal", on_query("H", query));
    is_held(&cluster, number)
}

fn labelled(name: &str, value: &str) -> HoldQuery {
    HoldQuery { labels: fields(&[(name, value)]), ..HoldQuery::default() }
}

fn worded(text: &str) -> HoldQuery {
    HoldQuery { text: text.to_owned(), ..HoldQuery::default() }
}

pub(super) fn attach(cluster: &mut Cluster, numbers: &[u8]) {
    for number in numbers {
        let attach = AttachItem { activity: id("A-1"), item: item(*number), phase: None, angle: None, detach: None };
        cluster.done("custodian", attach.into());
    }
}

pub(super) fn whole(name: &str, number: u8) -> Command {
    place(name, HoldScope { items: vec![item(number)], whole_activities: true, ..HoldScope::default() })
}

pub(super) fn revoke(cluster: &mut Cluster, name: &str) {
    cluster.done("security", RevokePrincipal { principal: id(name), reason: "密钥被盗".to_owned() }.into());
}

#[test]
fn a_hold_matches_every_text_that_was_ever_shown() {
    let (mut cluster, _) = tagging::tagged();
    for to in [CorrectedField::Party("吕记餐饮店".to_owned()), CorrectedField::Matter("油烟".to_owned())] {
        cluster.done("custodian", CorrectActivity { activity: id("M-1"), to, reason: "笔误".to_owned() }.into());
    }
    let day = &START.to_string()[..10];
    for (name, value, is_covered) in [
        ("officer", "recorder", true),
        ("执法人员", "ZF-recorder", true),
        ("cert_numbers", "ZF-rec", true),
        ("officer", "南门", false),
        ("place", "南门 市场", true),
        ("place", "南门 广场", false),
        ("party", "luji", true),
        ("party", "lvji", true),
        ("party", "记吕", false),
        ("party", "无特定相对人", true),
        ("party", "", false),
        ("content", "占道", true),
        ("department", "U1 中队", true),
        ("department", "中队", false),
        ("device_no", "U1 中队", false),
        ("inspect_date", day, true),
    ] {
        assert_eq!(covers(&cluster, labelled(name, value), 9), is_covered, "{name}={value}");
    }
    let sha256 = cluster.item(9).original.sha256.to_string();
    for (text, is_covered) in [
        ("nanmen 油烟", true),
        ("nanmen 噪声", false),
        ("mov0001.mp4", true),
        ("09090909", true),
        (&sha256, true),
        (day, false),
    ] {
        assert_eq!(covers(&cluster, worded(text), 9), is_covered, "{text}");
    }
    for nothing in [" ", "-", "a b c d e f g h i"] {
        cluster.refused("legal", on_query("H", worded(nothing)), Reason::InvalidArgument);
    }
}

#[test]
fn a_hold_matches_the_holder_and_the_corrected_time_that_a_correction_has_replaced() {
    let mut cluster = devices::held();
    cluster.pass(5 * HOUR);
    cluster.done("station", devices::dock(HOUR, 1));
    cluster.done("station", tagging::recording(9, "D1", START.plus_ms(3 * HOUR)));
    let before = |to| HoldQuery { to: Some(START.plus_ms(to)), ..HoldQuery::default() };
    assert_eq!([2 * HOUR, 2 * HOUR + 1].map(|to| covers(&cluster, before(to), 9)), [false, true]);
    let (start, reason) = (Some(START.plus_ms(-MINUTE)), "校时".to_owned());
    cluster.done(
        "custodian",
        CorrectItem { item: item(9), start, end: None, media_type: None, blanks: None, reason }.into(),
    );
    assert!(covers(&cluster, labelled("officer", "recorder"), 9));
}

#[test]
fn a_hold_on_a_unit_covers_its_predecessor_and_what_its_successor_records_since() {
    let mut cluster = Cluster::with_own_items();
    units::effect(&mut cluster, units::abolish("U1", "U2"));
    send(&mut cluster, [crate::fixture::own(6, "U2").into()]);
    let of =
        |unit| [1, 3, 6, 5].map(|it| covers(&cluster, HoldQuery { unit: Some(id(unit)), ..HoldQuery::default() }, it));
    assert_eq!([of("U1"), of("U2")], [[true, false, true, false], [true, true, true, false]]);
}

#[test]
fn a_hold_or_a_trigger_reaches_a_visit_that_is_named_later_unless_it_was_for_one_item() {
    let trigger =
        |whole_activity| TriggerItem {
            item: item(1), code: "t1".to_owned(), basis: "投诉".to_owned(), whole_activity
        };
    for (decisions, reaches) in [
        (vec![whole("H", 1)], true),
        (vec![whole("H", 3)], true),
        (vec![on_items("H", &[1])], false),
        (vec![on_items("H", &[1]), on_items("H", &[1])], false),
        (vec![on_items("H", &[1]), whole("H", 1)], true),
        (vec![whole("H", 1), on_items("H", &[1])], true),
        (vec![trigger(true).into()], true),
        (vec![trigger(false).into()], false),
    ] {
        let mut cluster = sent([film(1, 1), film(2, 2), log(3, 3, 1), log(4, 4, 2)]);
        decisions.iter().for_each(|decision| drop(cluster.done("legal", decision.clone())));
        cluster.done("recorder", activities::open("A-1", "U1"));
        attach(&mut cluster, &[1, 2]);
        cluster.pass(200 * DAY);
        assert_eq!([1, 2, 4].map(|it| !may_go(&cluster, it)), [true, reaches, reaches], "{decisions:?}");
        assert_eq!(cluster.kept(1).len(), 2, "the minimum, and the decision once");
    }
}

#[test]
fn a_signature_that_has_lapsed_or_is_a_revoked_persons_releases_no_hold() {
    let ends: [fn(&mut Cluster); 2] = [|cluster| cluster.pass(31 * DAY), |cluster| revoke(cluster, "legal")];
    for end in ends {
        let mut cluster = sent([film(1, 1)]);
        cluster.done("legal", on_items("H", &[1]));
        cluster.done("legal", release("H"));
        let missing = |it: &Cluster| {
            let row = hold::read(&it.rows, &id("H")).expect("reads");
            hold::still_missing(&hold::as_it_counts(&it.rows, row, it.wall).expect("reads")).len()
        };
        assert_eq!(missing(&cluster), 1);
        end(&mut cluster);
        assert_eq!(missing(&cluster), 2);
        assert!(inboxes::of(&cluster, "head").entries.iter().all(|entry| entry.kind != Kind::ReleaseHold));
        cluster.done("head", release("H"));
        assert!(is_held(&cluster, 1));
    }
}

#[test]
fn a_revoked_persons_waiting_signature_completes_no_other_decision() {
    let (mut cluster, [mistake, ..]) = corrections::mistaken();
    send(&mut cluster, [file(9, 9, 1000, |about| about.device = id("D9"))]);
    cluster.pass(200 * DAY);
    cluster.done("archivist", disposals::propose(&[2]));
    cluster.pass(8 * DAY);
    let request =
        cluster.request("recorder", submit(RequestAct::Copy, &[3], &[("reason", "诉讼"), ("produced-by", "王五")]));
    let admit = Command::from(ReleaseQuarantine { item: item(9), reason: "借用".to_owned() });
    cluster.approve("legal", request);
    cluster.done("legal", corrections::propose(mistake));
    cluster.done("legal", disposals::approve());
    cluster.done("unit-head", admit.clone());
    ["legal", "unit-head"].into_iter().for_each(|name| revoke(&mut cluster, name));

    cluster.refused(
        "approver",
        strongroom_custody::request::ApproveRequest { request }.into(),
        Reason::ApprovalMissing,
    );
    cluster.refused("head", corrections::approve(1), Reason::ApprovalMissing);
    cluster.refused("head", disposals::approve(), Reason::ApprovalMissing);
    cluster.done("custodian", admit);
    assert!(cluster.item(9).quarantined);
}

#[test]
fn a_trigger_on_a_film_of_one_visit_reaches_a_second_visit() {
    let mut cluster = sent([small(1, "U1").into(), film(2, 2)]);
    cluster.done(
        "legal",
        TriggerItem { item: item(1), code: "t1".to_owned(), basis: "投诉".to_owned(), whole_activity: true }.into(),
    );
    cluster.done("recorder", activities::open("A-1", "U1"));
    attach(&mut cluster, &[1, 2]);
    cluster.pass(200 * DAY);
    assert!(!may_go(&cluster, 2));
}

/// Holds match by readings, so replicas with different tables would erase different items.
#[test]
fn every_character_has_the_readings_of_rules_version_6() {
    let mut hasher = blake3::Hasher::new();
    for character in '\0'..=char::MAX {
        for reading in pinyin::ToPinyinMulti::to_pinyin_multi(&character).into_iter().flatten() {
            hasher.update(format!("{character}{}", reading.plain()).as_bytes());
        }
    }
    assert_eq!(
        &hasher.finalize().to_hex()[..16],
        "f346d5fb512cf512",
        "an update of `pinyin` needs a new rules version"
    );
}

#[test]
fn after_a_merger_a_film_is_found_by_the_words_of_the_other_units_activity() {
    let mut cluster =
        sent((1..=220).map(|it| file(it, it, 1000, |about| about.activity = (it == 1).then(|| id("A-1")))));
    cluster.done("legal", activities::open("A-1", "U2"));
    let to = CorrectedField::Party("吕记餐饮店".to_owned());
    cluster.done("custodian", CorrectActivity { activity: id("A-1"), to, reason: "笔误".to_owned() }.into());
    let query = strongroom_custody::search::Query { text: "吕记".to_owned(), ..Default::default() };
    assert!(crate::searches::found(&cluster, "legal", &query).is_empty());
    units::effect(&mut cluster, units::abolish("U2", "U1"));
    cluster.pass(1000);
    assert_eq!(crate::searches::found(&cluster, "legal", &query), [1]);
}

#[test]
fn a_hold_by_words_matches_a_units_name_and_not_the_digits_of_a_time() {
    let (cluster, _) = tagging::tagged();
    assert_eq!(["U1 中队", &START.to_string()[..10]].map(|text| covers(&cluster, worded(text), 9)), [true, false]);
}

#[test]
fn a_second_complaint_is_a_trigger_of_its_own() {
    let trigger = |basis: &str, whole_activity| {
        Command::from(TriggerItem { item: item(1), code: "t1".to_owned(), basis: basis.to_owned(), whole_activity })
    };
    for in_activity in [false, true] {
        let mut cluster = sent([film(1, 1), film(2, 2)]);
        if in_activity {
            cluster.done("recorder", activities::open("A-1", "U1"));
            attach(&mut cluster, &[1, 2]);
        }
        cluster.done("legal", trigger("投诉 7 号", false));
        for (who, basis) in [("legal", "投诉 7 号"), ("legal", "投诉 8 号"), ("unit-head", "投诉 8 号")] {
            cluster.done(who, trigger(basis, true));
            cluster.refused(who, trigger(basis, true), Reason::AlreadyExists);
        }
        assert_eq!(cluster.kept(1).len(), 5, "the minimum and four triggers");
    }
}

#[test]
fn a_hold_that_names_a_removed_film_keeps_what_stays_of_its_recording() {
    let is_held = before_and_now(&sent([film(1, 1), film(2, 2)]), |cluster| {
        super::restrictions::restrict(cluster, 1, SuspectedSecret, "疑似");
        super::remove(cluster, &[1]);
        super::send(cluster, [super::loose(3, 1)]);
        cluster.done("legal", on_items("H", &[1, 2]));
        cluster.kept(3).iter().any(|kept| kept.by.hold().is_some())
    });
    assert_eq!(is_held, [false, true]);
}

#[test]
fn a_trigger_that_is_corrected_in_one_visit_still_reaches_a_later_one() {
    let is_kept = before_and_now(&sent([film(1, 1), film(2, 2), film(3, 3)]), |cluster| {
        let join = |cluster: &mut Cluster, activity: &str, numbers: &[u8]| {
            cluster.done("recorder", activities::open(activity, "U1"));
            for number in numbers {
                let attach =
                    AttachItem { activity: id(activity), item: item(*number), phase: None, angle: None, detach: None };
                cluster.done("custodian", attach.into());
            }
        };
        join(cluster, "A-1", &[1, 2]);
        join(cluster, "A-2", &[1]);
        let trigger =
            TriggerItem { item: item(1), code: "t1".to_owned(), basis: "投诉".to_owned(), whole_activity: true };
        let record = corrections::recorded(cluster.done("legal", trigger.into()));
        join(cluster, "A-3", &[1, 3]);
        cluster.done("legal", corrections::propose(Mistake::Trigger(item(2), record)));
        cluster.done("head", corrections::approve(1));
        cluster.pass(200 * DAY);
        [1, 3].map(|it| !may_go(cluster, it))
    });
    assert_eq!(is_kept, [[true, false], [true, true]]);
}

#[test]
fn every_spelling_of_an_activity_is_held_also_if_it_came_before_the_opening() {
    let named = |number, activity: &str| super::file(number, number, 1000, |about| about.activity = Some(id(activity)));
    for (on, other) in [(1, 2), (2, 1)] {
        let is_held = before_and_now(&Cluster::new(), |cluster| {
            super::send(cluster, [named(1, "巡[2026]8号")]);
            cluster.done("recorder", activities::open("巡〔2026〕8号", "U1"));
            super::send(cluster, [named(2, "巡〔2026〕8号")]);
            cluster.done("legal", whole("H", on));
            let was_held = super::is_held(cluster, other);
            super::upgrade_from_6(cluster);
            assert!(super::is_held(cluster, other), "the upgrade joins them too");
            was_held
        });
        assert_eq!(is_held, [false, true], "{on}");
    }
}

#[test]
fn a_units_hold_that_the_agency_widens_beyond_the_unit_is_the_agencys() {
    let may_sign = before_and_now(&Cluster::with_items(), |cluster| {
        cluster.done("legal-u2", on_items("H", &[3]));
        cluster.done("legal", on_items("H", &[1]));
        cluster.by("legal-u2", crate::holds::release("H")).is_ok()
    });
    assert_eq!(may_sign, [true, false]);
}

#[test]
fn so_is_one_whose_case_moves_to_another_unit() {
    let mut cluster = Cluster::with_items();
    cluster.done("legal-u2", crate::cases::open("C-1", "U2"));
    cluster.done("legal-u2", crate::holds::on_case("H", "C-1"));
    let offer = crate::transfers::give(&mut cluster, "legal-u2", "C-1", "U1");
    let may_sign = before_and_now(&cluster, |cluster| {
        cluster.done("legal", crate::transfers::take("C-1", offer));
        cluster.by("legal-u2", crate::holds::release("H")).is_ok()
    });
    assert_eq!(may_sign, [true, false]);
}

#[test]
fn a_hold_that_names_only_a_removed_film_keeps_the_rest_of_its_visit() {
    let mut cluster = sent([film(1, 1), film(2, 2)]);
    cluster.done("recorder", activities::open("A-1", "U1"));
    attach(&mut cluster, &[1, 2]);
    super::restrictions::restrict(&mut cluster, 1, SuspectedSecret, "疑似");
    super::remove(&mut cluster, &[1]);
    let is_held =
        before_and_now(&cluster, |cluster| cluster.by("legal", whole("H", 1)).is_ok() && super::is_held(cluster, 2));
    assert_eq!(is_held, [false, true]);
}

#[test]
fn a_hold_that_names_a_disposed_film_covers_it_when_it_comes_back() {
    let mut cluster = sent([film(1, 1), film(2, 2)]);
    super::dispose(&mut cluster, &[1]);
    let is_held = before_and_now(&cluster, |cluster| {
        cluster.done("legal", on_items("H", &[1, 2]));
        send(cluster, [film(3, 1)]);
        let is_held_now = is_held(cluster, 3);
        cluster.done("legal", release("H"));
        cluster.done("head", release("H"));
        [is_held_now, is_held(cluster, 3)]
    });
    assert_eq!(is_held, [[false, false], [true, false]]);
}
