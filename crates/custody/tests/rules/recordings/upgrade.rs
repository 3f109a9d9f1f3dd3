//! The upgrade from rules version 5 only adds protection.

use strongroom_custody::{
    Answer, Fact,
    base::{
        rules::{Rules, VERSION},
        step::Stop,
    },
    command::ReleaseQuarantine,
    indexes::{self, FillIndex},
    item::{Description, ITEMS, query::HoldQuery},
    keeping::{
        self, RestrictItem,
        RestrictionKind::{NonDuty, PersonalInformation, SuspectedSecret},
    },
    request::{
        self,
        reading::{self, ReadingRight},
    },
    search::Query,
};
use strongroom_profile::{acts::RequestAct, derived::Method, inbox::Kind};
use strongroom_types::{ItemId, Reason};

use super::{
    apply_all_as_station, dispose,
    holds::{attach_items_to_activity, hold_on_whole_activity},
    is_held, is_readable,
    restrictions::{kinds, lift, restrict_as_legal},
    seal_companion_command, seal_film_command,
};
use crate::{
    activities, derived, disposals,
    fixture::{Cluster, DAY, fields, item_id, parse_id, submit_command},
    holds::{hold_on_items, hold_on_query},
    inboxes::people_with_entry_kind,
    refill, removals, searches,
};

fn downgrade_to_version_5(mut cluster: Cluster) -> Cluster {
    VERSION.write(&mut cluster.rows, &(), &5);
    indexes::all_indexes().filter(|index| index.since.0 > 5).for_each(|index| refill::clear(&mut cluster.rows, index));
    cluster
}

fn upgrade(cluster: &mut Cluster) {
    VERSION.write(&mut cluster.rows, &(), &Rules::NEWEST.0);
    cluster.store_ledger();
    cluster.assert_refused("archivist", disposals::propose_disposal_command(&[1]), Reason::Overloaded);
    cluster.pass_time_and_tick(1000);
}

#[test]
fn a_log_that_comes_back_is_not_late_and_gets_no_new_term_whenever_its_film_went() {
    let in_visit = |about: &mut Description, name: &str| {
        (about.activity, about.file_name) = (Some(parse_id("A-7")), name.to_owned())
    };
    let film = |number| super::seal_file_command(number, 1, 1000, |about| in_visit(about, "F1.MP4"));
    let log = |number, name| {
        super::seal_file_command(number, 2, 100, |about| {
            in_visit(about, name);
            super::mark_as_companion(about, None);
        })
    };
    for (version, is_log_first) in [(5, true), (5, false), (Rules::NEWEST.0, true), (Rules::NEWEST.0, false)] {
        let mut cluster = if version == 5 {
            downgrade_to_version_5(activities::cluster_with_activity())
        } else {
            activities::cluster_with_activity()
        };
        apply_all_as_station(&mut cluster, [film(1), log(2, "F1.GPS")]);
        dispose(&mut cluster, &[1, 2]);
        VERSION.write(&mut cluster.rows, &(), &Rules::NEWEST.0);
        cluster.store_ledger();
        cluster.pass_time_and_tick(1000);
        let again = if is_log_first { [log(4, "F1.GPS"), film(3)] } else { [film(3), log(4, "F1.GPS")] };
        apply_all_as_station(&mut cluster, again);
        let findings = |cluster: &Cluster, number| {
            let listed = activities::report(cluster).items.into_iter().find(|one| one.id == item_id(number));
            ["DISPOSED_BEFORE", "LATE_INGEST"]
                .map(|name| listed.as_ref().expect("listed").findings.iter().any(|it| it == name))
        };
        assert_eq!(findings(&cluster, 4), [true, false], "{version} {is_log_first}");
        assert!(
            super::members(&cluster, 3).contains(&4) && super::may_be_disposed_of(&cluster, 3),
            "{version} {is_log_first}"
        );

        // The same short log beside another film has never been here.
        apply_all_as_station(&mut cluster, [log(5, "F9.GPS")]);
        assert_eq!((findings(&cluster, 5), super::may_be_disposed_of(&cluster, 5)), ([false, true], false));
    }
}

#[test]
fn a_new_cluster_has_no_index_to_fill() {
    let mut cluster = Cluster::new();
    apply_all_as_station(&mut cluster, [seal_film_command(1, 1)]);
    assert_eq!(
        Vec::from_iter(indexes::list_unfilled(&cluster.rows).expect("reads").iter().map(|(it, _)| it.name)),
        [""; 0]
    );
}

#[test]
fn holds_of_earlier_rules_widen_but_not_one_that_left_its_visit_out() {
    let mut cluster = downgrade_to_version_5(Cluster::with_items());
    apply_all_as_station(&mut cluster, [seal_film_command(6, 6), seal_film_command(7, 7)]);
    cluster.apply_ok("legal", hold_on_whole_activity("H-1", 6));
    cluster.apply_ok("legal", hold_on_items("H-2", &[1]));
    let (unit, labels) = (Some(crate::fixture::parse_id("U3")), fields(&[("place", "north")]));
    cluster.apply_ok("legal", hold_on_query("H-3", HoldQuery { unit, labels, ..HoldQuery::default() }));
    cluster.apply_ok("recorder", activities::open_activity_command("A-1", "U1"));
    attach_items_to_activity(&mut cluster, &[6, 7]);
    assert_eq!([7, 5, 2].map(|it| is_held(&cluster, it)), [false; 3]);
    upgrade(&mut cluster);
    assert_eq!([7, 5, 2].map(|it| is_held(&cluster, it)), [true, true, false]);
}

#[test]
fn a_restriction_that_was_overwritten_is_restored_and_put_before_its_office() {
    let mut cluster = downgrade_to_version_5(Cluster::new());
    apply_all_as_station(
        &mut cluster,
        [seal_film_command(1, 1), seal_film_command(2, 2), seal_film_command(3, 3), seal_film_command(4, 2)],
    );
    let unrestrict = |number| RestrictItem { item: item_id(number), kind: None, reason: "已核实".to_owned() }.into();
    for (number, kind) in
        [(1, SuspectedSecret), (1, PersonalInformation), (2, NonDuty), (2, PersonalInformation), (3, NonDuty)]
    {
        restrict_as_legal(&mut cluster, number, kind, "申请");
    }
    cluster.assert_refused("secrecy", unrestrict(2), Reason::RoleNotAllowed);
    cluster.apply_ok("legal", unrestrict(2));
    cluster.apply_ok("legal", unrestrict(3));
    assert_eq!((kinds(&cluster, 1), is_readable(&cluster, 2)), (vec![PersonalInformation], true));
    upgrade(&mut cluster);
    assert_eq!(
        [1, 2, 3].map(|it| kinds(&cluster, it)),
        [vec![SuspectedSecret, PersonalInformation], vec![NonDuty], vec![]]
    );
    assert_eq!(
        searches::search_in_every_mode(&cluster, "inspector", &Query { place: "north".to_owned(), ..Query::default() }),
        [3]
    );

    let is_told = |it: &Cluster| {
        ["secrecy", "custodian"].map(|who| people_with_entry_kind(it, Kind::DecideRestriction).contains(who))
    };
    restrict_as_legal(&mut cluster, 2, PersonalInformation, "又申请");
    cluster.apply_ok("legal", lift(2, Some(PersonalInformation), None));
    assert_eq!(is_told(&cluster), [true, true]);
    cluster.pass_time_and_tick(91 * DAY);
    assert_eq!(is_told(&cluster), [true, false]);
}

#[test]
fn the_restriction_of_a_part_that_went_under_earlier_rules_reaches_its_film() {
    let mut cluster = downgrade_to_version_5(derived::cluster_with_derived_items());
    apply_all_as_station(&mut cluster, [seal_companion_command(9, 9, 1)]);
    cluster.apply_ok("recorder", derived::derived_item_seal(10, Method::Still).into());
    for (number, kind) in [(9, NonDuty), (10, SuspectedSecret), (2, NonDuty), (2, PersonalInformation)] {
        restrict_as_legal(&mut cluster, number, kind, "申请");
    }
    cluster.pass_months(100);
    dispose(&mut cluster, &[9, 10, 2]);
    assert!(is_readable(&cluster, 1) && is_readable(&cluster, 3));
    upgrade(&mut cluster);
    assert_eq!([1, 3].map(|it| kinds(&cluster, it)), [[NonDuty], [SuspectedSecret]]);
    assert!(people_with_entry_kind(&cluster, Kind::DecideRestriction).contains("secrecy"));
    apply_all_as_station(&mut cluster, [seal_film_command(11, 2)]);
    assert_eq!(kinds(&cluster, 11), [NonDuty, PersonalInformation]);
}

#[test]
fn the_words_of_a_log_that_was_removed_with_its_film_stay_hidden() {
    let mut cluster = downgrade_to_version_5(Cluster::new());
    apply_all_as_station(
        &mut cluster,
        [seal_film_command(1, 1), seal_companion_command(2, 2, 1), seal_film_command(3, 3)],
    );
    restrict_as_legal(&mut cluster, 1, SuspectedSecret, "疑似");
    super::remove(&mut cluster, &[1, 2]);
    let hidden = |it: &Cluster| {
        [2, 3, 4].map(|of| keeping::protection_in_effect(&it.rows, item_id(of)).expect("reads").is_text_hidden())
    };
    assert_eq!(hidden(&cluster), [true, false, false]);
    upgrade(&mut cluster);
    assert_eq!(hidden(&cluster), [true, false, false]);
}

#[test]
fn nothing_is_erased_before_the_last_page_of_decisions_is_read() {
    let mut cluster = downgrade_to_version_5(Cluster::new());
    apply_all_as_station(&mut cluster, (1..=27).map(|number| seal_film_command(number, number)));
    for hold in 0..20 {
        cluster.apply_ok("legal", hold_on_items(&format!("H-{hold}"), &Vec::from_iter(1..=25)));
    }
    cluster.apply_ok("legal", hold_on_whole_activity("last", 26));
    cluster.apply_ok("recorder", activities::open_activity_command("A-1", "U1"));
    attach_items_to_activity(&mut cluster, &[26, 27]);
    cluster.pass_time_and_tick(200 * DAY);
    upgrade(&mut cluster);
    cluster.assert_refused("archivist", disposals::propose_disposal_command(&[27]), Reason::Overloaded);
    cluster.pass_time_and_tick(1000);
    cluster.assert_refused("archivist", disposals::propose_disposal_command(&[27]), Reason::HoldActive);
}

#[test]
fn a_log_that_came_alone_is_tied_and_only_a_class_that_was_lowered_stays_low() {
    use super::restrictions::{class, classify};
    use keeping::Class::{Open, StateSecret, TradeSecret};
    let mut cluster = downgrade_to_version_5(Cluster::new());
    apply_all_as_station(
        &mut cluster,
        [
            seal_film_command(1, 1),
            super::name_only_companion_command(2, 1),
            seal_companion_command(3, 3, 1),
            seal_companion_command(4, 4, 1),
            super::seal_file_command(5, 4, 4096, |_| {}),
            seal_film_command(6, 6),
            seal_companion_command(7, 7, 6),
        ],
    );
    for (number, set) in [(1, TradeSecret), (3, Open), (5, Open), (7, StateSecret), (6, Open)] {
        cluster.apply_ok("legal", classify(number, set));
    }
    assert_eq!([2, 3, 4, 6].map(|it| class(&cluster, it)), [Open, Open, TradeSecret, Open]);
    upgrade(&mut cluster);
    assert_eq!([2, 3, 4, 6].map(|it| class(&cluster, it)), [TradeSecret, Open, TradeSecret, StateSecret]);
}

#[test]
fn a_trigger_of_earlier_rules_reaches_the_second_visit_of_its_film() {
    let mut cluster = downgrade_to_version_5(Cluster::with_items());
    apply_all_as_station(&mut cluster, [seal_film_command(6, 6)]);
    cluster.apply_ok(
        "legal",
        keeping::TriggerItem {
            item: item_id(1),
            code: "t1".to_owned(),
            basis: "投诉".to_owned(),
            whole_activity: true,
        }
        .into(),
    );
    cluster.apply_ok("recorder", activities::open_activity_command("A-1", "U1"));
    attach_items_to_activity(&mut cluster, &[1, 6]);
    cluster.pass_time_and_tick(200 * DAY);
    assert!(super::may_be_disposed_of(&cluster, 6));
    upgrade(&mut cluster);
    assert!(!super::may_be_disposed_of(&cluster, 6));
}

#[test]
fn a_companion_without_a_film_stays_until_all_films_are_filed_by_name() {
    let mut cluster = super::cluster_with_files([
        seal_film_command(1, 1),
        seal_companion_command(2, 2, 1),
        super::name_only_companion_command(3, 9),
    ]);
    cluster.pass_time_and_tick(200 * DAY);
    refill::clear(
        &mut cluster.rows,
        indexes::all_indexes().find(|index| index.name == "namesakes").expect("there is one"),
    );
    assert_eq!([1, 2, 3].map(|it| super::may_be_disposed_of(&cluster, it)), [true, true, false]);
    cluster.pass_time_and_tick(1000);
    assert!(super::may_be_disposed_of(&cluster, 3));
}

#[test]
fn a_restriction_does_not_wait_until_all_films_are_filed_by_name() {
    let mut cluster = downgrade_to_version_5(Cluster::new());
    apply_all_as_station(
        &mut cluster,
        [1, 3, 5, 7]
            .into_iter()
            .flat_map(|it| [seal_film_command(it, it), super::name_only_companion_command(it + 1, it)]),
    );
    // Filing goes by id, so its first page has none of the above.
    let mut filler = cluster.item_row(7);
    filler.description.device = crate::fixture::parse_id("desk");
    let fillers = (1..=1000_u128).map(|number| ItemId::new(number.to_be_bytes()));
    fillers.clone().for_each(|id| ITEMS.write(&mut cluster.rows, &id, &filler));
    restrict_as_legal(&mut cluster, 1, SuspectedSecret, "疑似");
    upgrade(&mut cluster);
    fillers.for_each(|id| ITEMS.remove(&mut cluster.rows, &id));
    restrict_as_legal(&mut cluster, 3, NonDuty, "申请");
    restrict_as_legal(&mut cluster, 6, SuspectedSecret, "疑似");
    assert_eq!([2, 4, 5, 8].map(|it| is_readable(&cluster, it)), [false, false, false, true]);
    assert_eq!(super::members(&cluster, 7), [7], "the others still wait");
    cluster.pass_time_and_tick(1000);
    assert_eq!(super::members(&cluster, 7), [7, 8]);
}

#[test]
fn nobody_reads_a_companion_that_an_earlier_restriction_may_not_have_reached() {
    let mut cluster = downgrade_to_version_5(Cluster::new());
    let under = |number, device: &str, name: &str| {
        super::seal_file_command(number, number, 100, |about| {
            (about.device, about.file_name) = (crate::fixture::parse_id(device), name.to_owned());
            if name.ends_with("LRV") {
                super::mark_as_companion(about, None);
            }
        })
    };
    apply_all_as_station(
        &mut cluster,
        [
            seal_film_command(1, 1),
            super::name_only_companion_command(2, 1),
            seal_film_command(3, 3),
            seal_companion_command(4, 4, 3),
            super::name_only_companion_command(5, 9),
        ],
    );
    apply_all_as_station(&mut cluster, [under(6, "A12345B", "F6.MP4"), under(7, "a12345B", "F6.LRV")]);
    for (number, who) in [(6, "unit-head"), (6, "custodian"), (7, "unit-head"), (7, "custodian")] {
        cluster.apply_ok(who, ReleaseQuarantine { item: item_id(number), reason: "借用".to_owned() }.into());
    }
    restrict_as_legal(&mut cluster, 1, SuspectedSecret, "疑似");
    restrict_as_legal(&mut cluster, 6, SuspectedSecret, "疑似");
    let request = cluster.submit_request(
        "legal",
        submit_command(RequestAct::Copy, &[5], &[("reason", "诉讼"), ("produced-by", "王五")]),
    );
    cluster.approve("approver", request);
    let awaits = |cluster: &Cluster, number| match reading::check_readable(
        &cluster.rows,
        ReadingRight::Standing,
        item_id(number),
    ) {
        Err(Stop::Refused(refusal)) => refusal.message.id() == Some("item-awaits-tie"),
        Ok(()) | Err(Stop::Rows(_)) => false,
    };

    VERSION.write(&mut cluster.rows, &(), &Rules::NEWEST.0);
    assert_eq!([2, 3, 4, 5, 7].map(|it| awaits(&cluster, it)), [true, false, false, true, true]);
    cluster.assert_refused("archivist", derived::copy_out_command(1, request), Reason::WrongState);
    let row = request::read(&cluster.rows, request).expect("reads");
    assert_eq!(reading::why_unusable(&cluster.rows, &row).expect("reads"), None, "the grant only waits");

    cluster.store_ledger();
    cluster.apply_as_node(FillIndex {}.into()).expect("fills the index of recordings");
    assert_eq!([2, 5, 7].map(|it| awaits(&cluster, it)), [false, false, true]);
    assert_eq!([2, 5].map(|it| is_readable(&cluster, it)), [false, true]);
    cluster.pass_time_and_tick(1000);
    assert_eq!(kinds(&cluster, 7), [SuspectedSecret]);
    cluster.apply_ok("archivist", derived::copy_out_command(1, request));
}

#[test]
fn under_earlier_rules_only_a_later_and_higher_class_of_its_film_counts_for_a_log() {
    use super::restrictions::classify;
    use keeping::Class::{Open, PersonalPrivacy, TradeSecret};
    for (of_film, counts) in [(Open, 2), (PersonalPrivacy, 2), (TradeSecret, 1)] {
        let mut cluster = downgrade_to_version_5(Cluster::new());
        apply_all_as_station(&mut cluster, [seal_film_command(1, 1), seal_companion_command(2, 2, 1)]);
        cluster.apply_ok("legal", classify(2, PersonalPrivacy));
        cluster.apply_ok("legal", classify(1, of_film));
        let set = keeping::read(&cluster.rows, item_id(counts)).expect("reads").class;
        assert_eq!(keeping::protection_in_effect(&cluster.rows, item_id(2)).expect("reads").class, set);
    }
}

#[test]
fn under_earlier_rules_only_a_suspicion_is_copied_to_the_same_bytes() {
    let mut cluster = downgrade_to_version_5(Cluster::new());
    apply_all_as_station(&mut cluster, [seal_film_command(1, 1), seal_film_command(2, 1)]);
    restrict_as_legal(&mut cluster, 2, NonDuty, "申请");
    assert_eq!(kinds(&cluster, 1), []);
    restrict_as_legal(&mut cluster, 1, SuspectedSecret, "疑似");
    assert_eq!(kinds(&cluster, 2), [SuspectedSecret]);
}

#[test]
fn an_older_log_is_tied_under_the_camera_that_it_was_filed_under() {
    let mut cluster = downgrade_to_version_5(Cluster::new());
    apply_all_as_station(
        &mut cluster,
        [super::seal_file_command(1, 1, 1000, |about| about.device = crate::fixture::parse_id("A123456"))],
    );
    cluster.apply_ok("custodian", crate::stations::number_device_command("D1", &["A123456"]));
    apply_all_as_station(&mut cluster, [super::name_only_companion_command(2, 1)]);
    upgrade(&mut cluster);
    assert_eq!(super::members(&cluster, 1), [1, 2]);
}

#[test]
fn under_earlier_rules_a_station_withholds_the_log_of_a_suspected_film() {
    use crate::holders::{copy_order_at_holder, held_copy, report_copies_command};
    let mut cluster = downgrade_to_version_5(Cluster::new());
    apply_all_as_station(&mut cluster, [seal_film_command(1, 1), seal_companion_command(2, 2, 1)]);
    cluster.apply_ok("station", report_copies_command(&[held_copy(2)], &[]));
    restrict_as_legal(&mut cluster, 1, SuspectedSecret, "疑似");
    assert!(copy_order_at_holder(&cluster, "station/1", 2).is_some());
}

#[test]
fn under_earlier_rules_a_paper_names_the_first_of_the_films_that_keep_it_longest() {
    use crate::interruptions::{cluster_with_recording_gap, interruption, record_interruption_command};
    use strongroom_custody::retention::ReasonToKeep;
    let (mut cluster, mut row) =
        (downgrade_to_version_5(cluster_with_recording_gap()), interruption("device_fault", 20, 30));
    (row.statement, row.reported_to) = (Some(item_id(9)), "队长".to_owned());
    cluster.apply_ok("recorder", record_interruption_command(row));
    apply_all_as_station(&mut cluster, [10, 11].map(|number| crate::fixture::small_original_seal(number, "U1").into()));
    cluster.apply_ok("legal", hold_on_items("H", &[10, 11]));
    assert!(
        cluster
            .reasons_to_keep(9)
            .iter()
            .any(|one| matches!(one.by, ReasonToKeep::Footage(film, _) if film == item_id(10)))
    );
}

#[test]
fn the_restriction_of_a_film_that_went_under_earlier_rules_reaches_a_log_that_came_alone() {
    let mut cluster = downgrade_to_version_5(Cluster::new());
    apply_all_as_station(
        &mut cluster,
        [seal_film_command(1, 1), super::name_only_companion_command(2, 1), super::name_only_companion_command(3, 9)],
    );
    restrict_as_legal(&mut cluster, 1, SuspectedSecret, "疑似");
    super::remove(&mut cluster, &[1]);
    assert!(is_readable(&cluster, 2));
    upgrade(&mut cluster);
    apply_all_as_station(&mut cluster, [super::name_only_companion_command(4, 1)]);
    assert_eq!([2, 3, 4].map(|it| is_readable(&cluster, it)), [false, true, false]);
}

#[test]
fn a_restriction_reaches_a_log_under_another_spelling_of_its_camera_at_once() {
    let mut cluster = downgrade_to_version_5(Cluster::new());
    let log = super::seal_file_command(2, 2, 100, |about| {
        (about.device, about.file_name) = (crate::fixture::parse_id("usb-a123456"), "F1.LRV".to_owned());
        super::mark_as_companion(about, None);
    });
    apply_all_as_station(
        &mut cluster,
        [super::seal_file_command(1, 1, 1000, |about| about.device = crate::fixture::parse_id("A123456")), log],
    );
    VERSION.write(&mut cluster.rows, &(), &Rules::NEWEST.0);
    restrict_as_legal(&mut cluster, 1, SuspectedSecret, "疑似");
    assert_eq!(kinds(&cluster, 2), [SuspectedSecret]);
}

#[test]
fn a_secret_is_removed_before_any_index_is_filled_and_the_copy_that_it_missed_is_restricted_and_reported() {
    let mut cluster = Cluster::new();
    VERSION.write(&mut cluster.rows, &(), &4);
    indexes::all_indexes().filter(|index| index.since.0 > 4).for_each(|index| refill::clear(&mut cluster.rows, index));
    let elsewhere = super::seal_file_command(4, 1, 1000, |about| about.device = crate::fixture::parse_id("D4"));
    apply_all_as_station(
        &mut cluster,
        [
            seal_film_command(1, 1),
            seal_companion_command(2, 2, 1),
            super::name_only_companion_command(3, 1),
            elsewhere,
            seal_film_command(5, 5),
        ],
    );
    restrict_as_legal(&mut cluster, 1, SuspectedSecret, "疑似");
    VERSION.write(&mut cluster.rows, &(), &Rules::NEWEST.0);
    cluster.assert_refused("archivist", disposals::propose_disposal_command(&[5]), Reason::Overloaded);
    for incomplete in [[1, 2], [1, 3]] {
        cluster.assert_refused("legal", removals::propose(&incomplete), Reason::WrongState);
    }
    super::remove(&mut cluster, &[1, 2, 3]);
    let form = cluster.last_record().fact_as_text(Fact::Form).expect("a form");
    assert!(form.lines().any(|line| line == "indexes=incomplete"), "{form}");
    // The copy under the other camera is in no index yet, but its own bytes lead to the secret.
    assert_eq!(kinds(&cluster, 4), [SuspectedSecret]);

    cluster.store_ledger();
    while cluster.apply_as_node(FillIndex {}.into()) == Ok(Answer::Changed(1)) {}
    assert!(kinds(&cluster, 4).contains(&SuspectedSecret) && is_readable(&cluster, 5));
    assert!(people_with_entry_kind(&cluster, Kind::DecideRestriction).contains("secrecy"));
}

#[test]
fn indexes_are_filled_in_turn_without_a_tick_and_tell_how_far_they_are() {
    let mut cluster = downgrade_to_version_5(Cluster::new());
    apply_all_as_station(&mut cluster, [seal_film_command(1, 1)]);
    cluster.pass_time_and_tick(1000);
    let mut filler = cluster.item_row(1);
    filler.description.device = crate::fixture::parse_id("desk");
    // Ids are spread evenly, as random ones are.
    let fillers = (1..2500).map(|number| ItemId::new((u128::MAX / 2499 * number).to_be_bytes()));
    fillers.clone().for_each(|id| ITEMS.write(&mut cluster.rows, &id, &filler));
    let shown = |cluster: &Cluster| {
        let unfilled = indexes::list_unfilled(&cluster.rows).expect("reads").into_iter();
        Vec::from_iter(unfilled.map(|(index, at)| (index.name, (at.millionths.expect("a share") + 5000) / 10_000)))
    };
    assert_eq!(shown(&cluster), []);
    VERSION.write(&mut cluster.rows, &(), &Rules::NEWEST.0);
    let later = [("protections", 0), ("ties", 0)];
    for expected in [
        [&[("recordings", 0), ("namesakes", 0)][..], &later].concat(),
        [&[("namesakes", 0)][..], &later].concat(),
        [&[("namesakes", 40)][..], &later].concat(),
        [&[("namesakes", 80)][..], &later].concat(),
        later.to_vec(),
        vec![("ties", 0)],
        vec![("ties", 40)],
        vec![("ties", 80)],
    ] {
        assert_eq!(shown(&cluster), expected);
        assert_eq!(cluster.apply_as_node(FillIndex {}.into()), Ok(Answer::Changed(1)));
    }
    assert_eq!((shown(&cluster), cluster.apply_as_node(FillIndex {}.into())), (vec![], Ok(Answer::Changed(0))));
    assert_eq!(indexes::filling_since(&cluster.rows).expect("reads"), Some(cluster.wall));
    fillers.for_each(|id| ITEMS.remove(&mut cluster.rows, &id));
}
