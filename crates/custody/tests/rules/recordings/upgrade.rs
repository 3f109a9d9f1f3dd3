//! The upgrade from the rows of rules 4 and 5 only adds protection.

use strongroom_custody::{
    Answer, Fact,
    base::step::Stop,
    indexes::{self, FillIndex},
    item::{Description, ITEMS},
    keeping::{
        self,
        RestrictionKind::{NonDuty, PersonalInformation, SuspectedSecret},
    },
    request::{
        self,
        reading::{self, ReadingRight},
    },
    search::Query,
};
use strongroom_profile::inbox::Kind;
use strongroom_types::{ItemId, Reason, RequestId};

use super::{
    apply_all_as_station, dispose, is_held, is_readable,
    restrictions::{kinds, lift, restrict_as_legal},
    seal_companion_command, seal_film_command,
};
use crate::{
    activities, derived, disposals,
    fixture::{Cluster, DAY, item_id, parse_id},
    inboxes::people_with_entry_kind,
    refill, removals, searches,
};

/// After the first tick, before which nothing can be disposed of.
fn upgraded(name: &str) -> Cluster {
    let mut cluster = Cluster::stored(name);
    tick_after_upgrade(&mut cluster);
    cluster
}

fn tick_after_upgrade(cluster: &mut Cluster) {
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
    let mut today = activities::cluster_with_activity();
    apply_all_as_station(&mut today, [film(1), log(2, "F1.GPS")]);
    dispose(&mut today, &[1, 2]);
    today.store_ledger();
    for (is_stored, is_log_first) in [(true, true), (true, false), (false, true), (false, false)] {
        let mut cluster = if is_stored { Cluster::stored("rules-5/disposed-film-with-log") } else { today.clone() };
        cluster.pass_time_and_tick(1000);
        let again = if is_log_first { [log(4, "F1.GPS"), film(3)] } else { [film(3), log(4, "F1.GPS")] };
        apply_all_as_station(&mut cluster, again);
        let findings = |cluster: &Cluster, number| {
            let listed = activities::report(cluster).items.into_iter().find(|one| one.id == item_id(number));
            ["DISPOSED_BEFORE", "LATE_INGEST"]
                .map(|name| listed.as_ref().expect("listed").findings.iter().any(|it| it == name))
        };
        assert_eq!(findings(&cluster, 4), [true, false], "{is_stored} {is_log_first}");
        assert!(
            super::members(&cluster, 3).contains(&4) && super::may_be_disposed_of(&cluster, 3),
            "{is_stored} {is_log_first}"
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

/// One hold names item 6 with its whole activity, which items 6 and 7 joined later. One names item 1 without its
/// activity, which item 2 is in. One asks for U3's place `north`, and that of item 5 is `north gate`.
#[test]
fn holds_of_earlier_rules_widen_but_not_one_that_left_its_visit_out() {
    let cluster = upgraded("rules-5/holds");
    assert_eq!([7, 5, 2].map(|it| is_held(&cluster, it)), [true, true, false]);
}

/// Item 1 was a suspected secret, and items 2 and 3 were not of duty. Items 1 and 2 were then restricted as personal,
/// and legal lifted what items 2 and 3 had. Item 4 has the bytes of item 2.
#[test]
fn a_restriction_that_was_overwritten_is_restored_and_put_before_its_office() {
    let mut cluster = upgraded("rules-5/overwritten-restrictions");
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

/// Three items were restricted and then disposed of: film 1's log as not of duty, a still of film 3 as a suspected
/// secret, and film 2 as not of duty and then as personal.
#[test]
fn the_restriction_of_a_part_that_went_under_earlier_rules_reaches_its_film() {
    let mut cluster = upgraded("rules-5/disposed-restricted-parts");
    assert_eq!([1, 3].map(|it| kinds(&cluster, it)), [[NonDuty], [SuspectedSecret]]);
    assert!(people_with_entry_kind(&cluster, Kind::DecideRestriction).contains("secrecy"));
    apply_all_as_station(&mut cluster, [seal_film_command(11, 2)]);
    assert_eq!(kinds(&cluster, 11), [NonDuty, PersonalInformation]);
}

/// Film 1 was removed with its log, item 2. Item 3 is another film.
#[test]
fn the_words_of_a_log_that_was_removed_with_its_film_stay_hidden() {
    let mut cluster = Cluster::stored("rules-5/removed-film-with-log");
    let hidden = |it: &Cluster| {
        [2, 3, 4].map(|of| keeping::protection_in_effect(&it.rows, item_id(of)).expect("reads").is_text_hidden())
    };
    assert_eq!(hidden(&cluster), [true, false, false]);
    tick_after_upgrade(&mut cluster);
    assert_eq!(hidden(&cluster), [true, false, false]);
}

/// Twenty holds name 25 items each. The last names item 26 with its whole activity, which item 27 joined later.
#[test]
fn nothing_is_erased_before_the_last_page_of_decisions_is_read() {
    let mut cluster = upgraded("rules-5/many-holds");
    cluster.assert_refused("archivist", disposals::propose_disposal_command(&[27]), Reason::Overloaded);
    cluster.pass_time_and_tick(1000);
    cluster.assert_refused("archivist", disposals::propose_disposal_command(&[27]), Reason::HoldActive);
}

/// Film 1 is a trade secret. Item 2 has only its name, and items 3 and 4 are its logs. Item 3 was then classed as open,
/// and so was a film with the bytes of item 4. Film 6 was classed as open after its log had become a state secret.
#[test]
fn a_log_that_came_alone_is_tied_and_only_a_class_that_was_lowered_stays_low() {
    use super::restrictions::class;
    use keeping::Class::{Open, StateSecret, TradeSecret};
    let cluster = upgraded("rules-5/classes-of-logs");
    assert_eq!([2, 3, 4, 6].map(|it| class(&cluster, it)), [TradeSecret, Open, TradeSecret, StateSecret]);
}

/// Item 1 has a trigger for its whole activity, and joined a second one with item 6, which has expired.
#[test]
fn a_trigger_of_earlier_rules_reaches_the_second_visit_of_its_film() {
    let cluster = upgraded("rules-5/trigger");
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

/// Each of the films 1, 3, 5 and 7 is followed by a preview that has only its name. Film 1 is a suspected secret.
#[test]
fn a_restriction_does_not_wait_until_all_films_are_filed_by_name() {
    let mut cluster = Cluster::stored("rules-5/films-with-namesakes");
    // Filing goes by id, so its first page has none of the above.
    let mut filler = cluster.item_row(7);
    filler.description.device = crate::fixture::parse_id("desk");
    let fillers = (1..=1000_u128).map(|number| ItemId::new(number.to_be_bytes()));
    fillers.clone().for_each(|id| ITEMS.write(&mut cluster.rows, &id, &filler));
    tick_after_upgrade(&mut cluster);
    fillers.for_each(|id| ITEMS.remove(&mut cluster.rows, &id));
    restrict_as_legal(&mut cluster, 3, NonDuty, "申请");
    restrict_as_legal(&mut cluster, 6, SuspectedSecret, "疑似");
    assert_eq!([2, 4, 5, 8].map(|it| is_readable(&cluster, it)), [false, false, false, true]);
    assert_eq!(super::members(&cluster, 7), [7], "the others still wait");
    cluster.pass_time_and_tick(1000);
    assert_eq!(super::members(&cluster, 7), [7, 8]);
}

/// Films 1 and 6 are suspected secrets. Preview 2 has only the name of the first, and preview 7 that of the second, under
/// another spelling of its camera. Item 4 names its film 3. Preview 5 has no film, and its copy is granted.
#[test]
fn nobody_reads_a_companion_that_an_earlier_restriction_may_not_have_reached() {
    let mut cluster = Cluster::stored("rules-5/companions-of-restricted-films");
    let request = RequestId(1);
    let awaits = |cluster: &Cluster, number| match reading::check_readable(
        &cluster.rows,
        ReadingRight::Standing,
        item_id(number),
    ) {
        Err(Stop::Refused(refusal)) => refusal.message.id() == Some("item-awaits-tie"),
        Ok(()) | Err(Stop::Rows(_)) => false,
    };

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

/// Film 1 came under a number that D1 got later, and then a preview of its name came from D1.
#[test]
fn an_older_log_is_tied_under_the_camera_that_it_was_filed_under() {
    let cluster = upgraded("rules-5/film-under-number");
    assert_eq!(super::members(&cluster, 1), [1, 2]);
}

/// Film 1 was removed as a secret. Preview 2 has only its name, and preview 3 has another.
#[test]
fn the_restriction_of_a_film_that_went_under_earlier_rules_reaches_a_log_that_came_alone() {
    let mut cluster = upgraded("rules-5/removed-film-with-namesake");
    apply_all_as_station(&mut cluster, [super::name_only_companion_command(4, 1)]);
    assert_eq!([2, 3, 4].map(|it| is_readable(&cluster, it)), [false, true, false]);
}

/// Film 1 came under `A123456`, and a preview of its name under `usb-a123456`.
#[test]
fn a_restriction_reaches_a_log_under_another_spelling_of_its_camera_at_once() {
    let mut cluster = Cluster::stored("rules-5/two-spellings-of-camera");
    restrict_as_legal(&mut cluster, 1, SuspectedSecret, "疑似");
    assert_eq!(kinds(&cluster, 2), [SuspectedSecret]);
}

/// Film 1 is a suspected secret. Item 2 names it, item 3 has only its name, and item 4 has its bytes from another
/// camera. Item 5 is another film.
#[test]
fn a_secret_is_removed_before_any_index_is_filled_and_the_copy_that_it_missed_is_restricted_and_reported() {
    let mut cluster = Cluster::stored("rules-4/suspected-film");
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

/// Item 1 is a film, and the indexes of its rules are whole.
#[test]
fn indexes_are_filled_in_turn_without_a_tick_and_tell_how_far_they_are() {
    let mut cluster = Cluster::stored("rules-5/one-film");
    let mut filler = cluster.item_row(1);
    filler.description.device = crate::fixture::parse_id("desk");
    // Ids are spread evenly, as random ones are.
    let fillers = (1..2500).map(|number| ItemId::new((u128::MAX / 2499 * number).to_be_bytes()));
    fillers.clone().for_each(|id| ITEMS.write(&mut cluster.rows, &id, &filler));
    let shown = |cluster: &Cluster| {
        let unfilled = indexes::list_unfilled(&cluster.rows).expect("reads").into_iter();
        Vec::from_iter(unfilled.map(|(index, at)| (index.name, (at.millionths.expect("a share") + 5000) / 10_000)))
    };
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
