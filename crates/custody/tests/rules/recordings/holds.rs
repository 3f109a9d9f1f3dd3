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

use super::{
    apply_all_as_station, cluster_with_files, is_held, may_be_disposed_of, seal_companion_command, seal_file_command,
    seal_film_command,
};
use crate::{
    activities, corrections, devices, disposals,
    fixture::{Cluster, DAY, HOUR, MINUTE, START, fields, item_id, parse_id, small_original_seal, submit_command},
    holds::{hold_on_items, hold_on_query, place_hold_command, release},
    inboxes, tagging, units,
};

fn would_query_hold_item(cluster: &Cluster, query: HoldQuery, number: u8) -> bool {
    let mut cluster = cluster.clone();
    cluster.apply_ok("legal", hold_on_query("H", query));
    is_held(&cluster, number)
}

fn query_by_label(name: &str, value: &str) -> HoldQuery {
    HoldQuery { labels: fields(&[(name, value)]), ..HoldQuery::default() }
}

fn query_by_text(text: &str) -> HoldQuery {
    HoldQuery { text: text.to_owned(), ..HoldQuery::default() }
}

pub(super) fn attach_items_to_activity(cluster: &mut Cluster, numbers: &[u8]) {
    for number in numbers {
        let attach =
            AttachItem { activity: parse_id("A-1"), item: item_id(*number), phase: None, angle: None, detach: None };
        cluster.apply_ok("custodian", attach.into());
    }
}

pub(super) fn hold_on_whole_activity(name: &str, number: u8) -> Command {
    place_hold_command(name, HoldScope { items: vec![item_id(number)], whole_activities: true, ..HoldScope::default() })
}

pub(super) fn revoke_principal(cluster: &mut Cluster, name: &str) {
    cluster.apply_ok("security", RevokePrincipal { principal: parse_id(name), reason: "密钥被盗".to_owned() }.into());
}

#[test]
fn a_hold_matches_every_text_that_was_ever_shown() {
    let (mut cluster, _) = tagging::cluster_with_tagged_recording();
    for to in [CorrectedField::Party("吕记餐饮店".to_owned()), CorrectedField::Matter("油烟".to_owned())] {
        cluster
            .apply_ok("custodian", CorrectActivity { activity: parse_id("M-1"), to, reason: "笔误".to_owned() }.into());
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
        assert_eq!(would_query_hold_item(&cluster, query_by_label(name, value), 9), is_covered, "{name}={value}");
    }
    let sha256 = cluster.item_row(9).original.sha256.to_string();
    for (text, is_covered) in [
        ("nanmen 油烟", true),
        ("nanmen 噪声", false),
        ("mov0001.mp4", true),
        ("09090909", true),
        (&sha256, true),
        (day, false),
    ] {
        assert_eq!(would_query_hold_item(&cluster, query_by_text(text), 9), is_covered, "{text}");
    }
    for nothing in [" ", "-", "a b c d e f g h i"] {
        cluster.assert_refused("legal", hold_on_query("H", query_by_text(nothing)), Reason::InvalidArgument);
    }
}

#[test]
fn a_hold_matches_the_holder_and_the_corrected_time_that_a_correction_has_replaced() {
    let mut cluster = devices::cluster_with_device_accepted();
    cluster.pass_time_and_tick(5 * HOUR);
    cluster.apply_ok("station", devices::dock_device_command(HOUR, 1));
    cluster.apply_ok("station", tagging::seal_recording_command(9, "D1", START.plus_ms(3 * HOUR)));
    let before = |to| HoldQuery { to: Some(START.plus_ms(to)), ..HoldQuery::default() };
    assert_eq!([2 * HOUR, 2 * HOUR + 1].map(|to| would_query_hold_item(&cluster, before(to), 9)), [false, true]);
    let (start, reason) = (Some(START.plus_ms(-MINUTE)), "校时".to_owned());
    cluster.apply_ok(
        "custodian",
        CorrectItem { item: item_id(9), start, end: None, media_type: None, blanks: None, reason }.into(),
    );
    assert!(would_query_hold_item(&cluster, query_by_label("officer", "recorder"), 9));
}

#[test]
fn a_hold_on_a_unit_covers_its_predecessor_and_what_its_successor_records_since() {
    let mut cluster = Cluster::with_own_items();
    units::bring_change_into_effect(&mut cluster, units::abolish("U1", "U2"));
    apply_all_as_station(&mut cluster, [crate::fixture::own_camera_seal_command(6, "U2").into()]);
    let of = |unit| {
        [1, 3, 6, 5].map(|it| {
            would_query_hold_item(&cluster, HoldQuery { unit: Some(parse_id(unit)), ..HoldQuery::default() }, it)
        })
    };
    assert_eq!([of("U1"), of("U2")], [[true, false, true, false], [true, true, true, false]]);
}

#[test]
fn a_hold_or_a_trigger_reaches_a_visit_that_is_named_later_unless_it_was_for_one_item() {
    let trigger = |whole_activity| TriggerItem {
        item: item_id(1),
        code: "t1".to_owned(),
        basis: "投诉".to_owned(),
        whole_activity,
    };
    for (decisions, reaches) in [
        (vec![hold_on_whole_activity("H", 1)], true),
        (vec![hold_on_whole_activity("H", 3)], true),
        (vec![hold_on_items("H", &[1])], false),
        (vec![hold_on_items("H", &[1]), hold_on_items("H", &[1])], false),
        (vec![hold_on_items("H", &[1]), hold_on_whole_activity("H", 1)], true),
        (vec![hold_on_whole_activity("H", 1), hold_on_items("H", &[1])], true),
        (vec![trigger(true).into()], true),
        (vec![trigger(false).into()], false),
    ] {
        let mut cluster = cluster_with_files([
            seal_film_command(1, 1),
            seal_film_command(2, 2),
            seal_companion_command(3, 3, 1),
            seal_companion_command(4, 4, 2),
        ]);
        decisions.iter().for_each(|decision| drop(cluster.apply_ok("legal", decision.clone())));
        cluster.apply_ok("recorder", activities::open_activity_command("A-1", "U1"));
        attach_items_to_activity(&mut cluster, &[1, 2]);
        cluster.pass_time_and_tick(200 * DAY);
        assert_eq!([1, 2, 4].map(|it| !may_be_disposed_of(&cluster, it)), [true, reaches, reaches], "{decisions:?}");
        assert_eq!(cluster.reasons_to_keep(1).len(), 2, "the minimum, and the decision once");
    }
}

#[test]
fn a_signature_that_has_lapsed_or_is_a_revoked_persons_releases_no_hold() {
    let ends: [fn(&mut Cluster); 2] =
        [|cluster| cluster.pass_time_and_tick(31 * DAY), |cluster| revoke_principal(cluster, "legal")];
    for end in ends {
        let mut cluster = cluster_with_files([seal_film_command(1, 1)]);
        cluster.apply_ok("legal", hold_on_items("H", &[1]));
        cluster.apply_ok("legal", release("H"));
        let missing = |it: &Cluster| {
            let row = hold::read(&it.rows, &parse_id("H")).expect("reads");
            hold::describe_missing_releases(
                &hold::without_lapsed_release_signature(&it.rows, row, it.wall).expect("reads"),
            )
            .len()
        };
        assert_eq!(missing(&cluster), 1);
        end(&mut cluster);
        assert_eq!(missing(&cluster), 2);
        assert!(inboxes::inbox_of(&cluster, "head").entries.iter().all(|entry| entry.kind != Kind::ReleaseHold));
        cluster.apply_ok("head", release("H"));
        assert!(is_held(&cluster, 1));
    }
}

#[test]
fn a_revoked_persons_waiting_signature_completes_no_other_decision() {
    let (mut cluster, [mistake, ..]) = corrections::cluster_with_four_mistakes();
    apply_all_as_station(&mut cluster, [seal_file_command(9, 9, 1000, |about| about.device = parse_id("D9"))]);
    cluster.pass_time_and_tick(200 * DAY);
    cluster.apply_ok("archivist", disposals::propose_disposal_command(&[2]));
    cluster.pass_time_and_tick(8 * DAY);
    let request = cluster.submit_request(
        "recorder",
        submit_command(RequestAct::Copy, &[3], &[("reason", "诉讼"), ("produced-by", "王五")]),
    );
    let admit = Command::from(ReleaseQuarantine { item: item_id(9), reason: "借用".to_owned() });
    cluster.approve("legal", request);
    cluster.apply_ok("legal", corrections::propose_correction_command(mistake));
    cluster.apply_ok("legal", disposals::approve_disposal_command());
    cluster.apply_ok("unit-head", admit.clone());
    ["legal", "unit-head"].into_iter().for_each(|name| revoke_principal(&mut cluster, name));

    cluster.assert_refused(
        "approver",
        strongroom_custody::request::ApproveRequest { request }.into(),
        Reason::ApprovalMissing,
    );
    cluster.assert_refused("head", corrections::approve_correction_command(1), Reason::ApprovalMissing);
    cluster.assert_refused("head", disposals::approve_disposal_command(), Reason::ApprovalMissing);
    cluster.apply_ok("custodian", admit);
    assert!(cluster.item_row(9).quarantined);
}

#[test]
fn a_trigger_on_a_film_of_one_visit_reaches_a_second_visit() {
    let mut cluster = cluster_with_files([small_original_seal(1, "U1").into(), seal_film_command(2, 2)]);
    cluster.apply_ok(
        "legal",
        TriggerItem { item: item_id(1), code: "t1".to_owned(), basis: "投诉".to_owned(), whole_activity: true }.into(),
    );
    cluster.apply_ok("recorder", activities::open_activity_command("A-1", "U1"));
    attach_items_to_activity(&mut cluster, &[1, 2]);
    cluster.pass_time_and_tick(200 * DAY);
    assert!(!may_be_disposed_of(&cluster, 2));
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
    let mut cluster = cluster_with_files(
        (1..=220)
            .map(|it| seal_file_command(it, it, 1000, |about| about.activity = (it == 1).then(|| parse_id("A-1")))),
    );
    cluster.apply_ok("legal", activities::open_activity_command("A-1", "U2"));
    let to = CorrectedField::Party("吕记餐饮店".to_owned());
    cluster.apply_ok("custodian", CorrectActivity { activity: parse_id("A-1"), to, reason: "笔误".to_owned() }.into());
    let query = strongroom_custody::search::Query { text: "吕记".to_owned(), ..Default::default() };
    assert!(crate::searches::search_in_every_mode(&cluster, "legal", &query).is_empty());
    units::bring_change_into_effect(&mut cluster, units::abolish("U2", "U1"));
    cluster.pass_time_and_tick(1000);
    assert_eq!(crate::searches::search_in_every_mode(&cluster, "legal", &query), [1]);
}

#[test]
fn a_hold_by_words_matches_a_units_name_and_not_the_digits_of_a_time() {
    let (cluster, _) = tagging::cluster_with_tagged_recording();
    assert_eq!(
        ["U1 中队", &START.to_string()[..10]].map(|text| would_query_hold_item(&cluster, query_by_text(text), 9)),
        [true, false]
    );
}

#[test]
fn a_second_complaint_is_a_trigger_of_its_own() {
    let trigger = |basis: &str, whole_activity| {
        Command::from(TriggerItem { item: item_id(1), code: "t1".to_owned(), basis: basis.to_owned(), whole_activity })
    };
    for in_activity in [false, true] {
        let mut cluster = cluster_with_files([seal_film_command(1, 1), seal_film_command(2, 2)]);
        if in_activity {
            cluster.apply_ok("recorder", activities::open_activity_command("A-1", "U1"));
            attach_items_to_activity(&mut cluster, &[1, 2]);
        }
        cluster.apply_ok("legal", trigger("投诉 7 号", false));
        for (who, basis) in [("legal", "投诉 7 号"), ("legal", "投诉 8 号"), ("unit-head", "投诉 8 号")] {
            cluster.apply_ok(who, trigger(basis, true));
            cluster.assert_refused(who, trigger(basis, true), Reason::AlreadyExists);
        }
        assert_eq!(cluster.reasons_to_keep(1).len(), 5, "the minimum and four triggers");
    }
}

#[test]
fn a_hold_that_names_a_removed_film_keeps_what_stays_of_its_recording() {
    let mut cluster = cluster_with_files([seal_film_command(1, 1), seal_film_command(2, 2)]);
    super::restrictions::restrict_as_legal(&mut cluster, 1, SuspectedSecret, "疑似");
    super::remove(&mut cluster, &[1]);
    super::apply_all_as_station(&mut cluster, [super::name_only_companion_command(3, 1)]);
    cluster.apply_ok("legal", hold_on_items("H", &[1, 2]));
    assert!(cluster.reasons_to_keep(3).iter().any(|kept| kept.by.hold_id().is_some()));
}

#[test]
fn a_trigger_that_is_corrected_in_one_visit_still_reaches_a_later_one() {
    let mut cluster = cluster_with_files([seal_film_command(1, 1), seal_film_command(2, 2), seal_film_command(3, 3)]);
    let join = |cluster: &mut Cluster, activity: &str, numbers: &[u8]| {
        cluster.apply_ok("recorder", activities::open_activity_command(activity, "U1"));
        for number in numbers {
            let attach = AttachItem {
                activity: parse_id(activity),
                item: item_id(*number),
                phase: None,
                angle: None,
                detach: None,
            };
            cluster.apply_ok("custodian", attach.into());
        }
    };
    join(&mut cluster, "A-1", &[1, 2]);
    join(&mut cluster, "A-2", &[1]);
    let trigger =
        TriggerItem { item: item_id(1), code: "t1".to_owned(), basis: "投诉".to_owned(), whole_activity: true };
    let record = corrections::seq_from_recorded_answer(cluster.apply_ok("legal", trigger.into()));
    join(&mut cluster, "A-3", &[1, 3]);
    cluster.apply_ok("legal", corrections::propose_correction_command(Mistake::Trigger(item_id(2), record)));
    cluster.apply_ok("head", corrections::approve_correction_command(1));
    cluster.pass_time_and_tick(200 * DAY);
    assert_eq!([1, 3].map(|it| !may_be_disposed_of(&cluster, it)), [true, true]);
}

#[test]
fn every_spelling_of_an_activity_is_held_also_if_it_came_before_the_opening() {
    let named = |number, activity: &str| {
        super::seal_file_command(number, number, 1000, |about| about.activity = Some(parse_id(activity)))
    };
    for (on, other) in [(1, 2), (2, 1)] {
        let mut cluster = Cluster::new();
        super::apply_all_as_station(&mut cluster, [named(1, "巡[2026]8号")]);
        cluster.apply_ok("recorder", activities::open_activity_command("巡〔2026〕8号", "U1"));
        super::apply_all_as_station(&mut cluster, [named(2, "巡〔2026〕8号")]);
        cluster.apply_ok("legal", hold_on_whole_activity("H", on));
        assert!(is_held(&cluster, other), "{on}");
        crate::refill::review_protections_again(&mut cluster);
        assert!(is_held(&cluster, other), "{on}");
    }
}

/// Item 1 named its activity in another spelling before the opening, and item 2 in the right one after it.
/// A hold names one of them with its whole activity.
#[test]
fn the_upgrade_holds_every_spelling_of_an_activity() {
    for (on, other) in [(1, 2), (2, 1)] {
        let cluster = Cluster::upgraded(&format!("rules-6/hold-on-spelling-{on}"));
        assert!(is_held(&cluster, other), "{on}");
    }
}

#[test]
fn a_units_hold_that_the_agency_widens_beyond_the_unit_is_the_agencys() {
    let mut cluster = Cluster::with_items();
    cluster.apply_ok("legal-u2", hold_on_items("H", &[3]));
    cluster.apply_ok("legal", hold_on_items("H", &[1]));
    cluster.assert_refused("legal-u2", release("H"), Reason::OutsideUnit);
}

#[test]
fn so_is_one_whose_case_moves_to_another_unit() {
    let mut cluster = Cluster::with_items();
    cluster.apply_ok("legal-u2", crate::cases::open_case_command("C-1", "U2"));
    cluster.apply_ok("legal-u2", crate::holds::hold_on_case("H", "C-1"));
    let offer = crate::transfers::submit_offer(&mut cluster, "legal-u2", "C-1", "U1");

    cluster.apply_ok("legal", crate::transfers::accept_offer_command("C-1", offer));
    cluster.assert_refused("legal-u2", release("H"), Reason::OutsideUnit);
}

#[test]
fn a_hold_that_names_only_a_removed_film_keeps_the_rest_of_its_visit() {
    let mut cluster = cluster_with_files([seal_film_command(1, 1), seal_film_command(2, 2)]);
    cluster.apply_ok("recorder", activities::open_activity_command("A-1", "U1"));
    attach_items_to_activity(&mut cluster, &[1, 2]);
    super::restrictions::restrict_as_legal(&mut cluster, 1, SuspectedSecret, "疑似");
    super::remove(&mut cluster, &[1]);

    cluster.apply_ok("legal", hold_on_whole_activity("H", 1));
    assert!(is_held(&cluster, 2));
}

#[test]
fn a_hold_that_names_only_a_disposed_film_waits_for_it() {
    let mut cluster = cluster_with_files([seal_film_command(1, 1), seal_film_command(2, 2)]);
    super::dispose(&mut cluster, &[1]);

    cluster.apply_ok("legal", hold_on_items("H", &[1]));
    apply_all_as_station(&mut cluster, [seal_film_command(3, 1)]);
    assert_eq!([3, 2].map(|it| is_held(&cluster, it)), [true, false]);
}

#[test]
fn a_units_hold_that_the_agency_widens_to_another_units_disposed_film_is_the_agencys() {
    let mut cluster = disposals::cluster_with_executed_batch(&[1]);
    cluster.apply_ok("legal-u2", crate::cases::open_case_command("C-1", "U2"));
    cluster.apply_ok("legal-u2", crate::holds::hold_on_case("H", "C-1"));
    cluster.apply_ok("legal", hold_on_items("H", &[1]));
    cluster.assert_refused("legal-u2", release("H"), Reason::OutsideUnit);
}

#[test]
fn a_hold_that_names_a_disposed_film_covers_it_when_it_comes_back() {
    let mut cluster = cluster_with_files([seal_film_command(1, 1), seal_film_command(2, 2)]);
    super::dispose(&mut cluster, &[1]);

    cluster.apply_ok("legal", hold_on_items("H", &[1, 2]));
    apply_all_as_station(&mut cluster, [seal_film_command(3, 1)]);
    assert!(is_held(&cluster, 3));
    cluster.apply_ok("legal", release("H"));
    cluster.apply_ok("head", release("H"));
    assert!(!is_held(&cluster, 3));
}
