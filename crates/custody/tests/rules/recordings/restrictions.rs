//! Restrictions add up, reach the recording, and are lifted one by one.

use strongroom_custody::{
    Command, Fact,
    keeping::{
        self, Class, ClassifyItem, LiftRestriction, RestrictItem,
        RestrictionKind::{self, NonDuty, PersonalInformation, SuspectedSecret},
    },
    request::{self, reading},
    search::Query,
};
use strongroom_profile::{acts::RequestAct, inbox::Kind};
use strongroom_types::{MediaType, Reason, RecordSeq, limits};

use super::{
    apply_all_as_station, cluster_with_files, dispose, is_readable, name_only_companion_command,
    seal_companion_command, seal_file_command, seal_film_command,
};
use crate::{
    corrections, derived,
    fixture::{Cluster, DAY, item_id, parse_id, submit_command},
    inboxes::people_with_entry_kind,
    removals, searches,
};

pub(super) fn restrict_as_legal(cluster: &mut Cluster, number: u8, kind: RestrictionKind, reason: &str) -> RecordSeq {
    let seq = RecordSeq(cluster.records.len() as u64);
    cluster
        .apply_ok("legal", RestrictItem { item: item_id(number), kind: Some(kind), reason: reason.to_owned() }.into());
    seq
}

pub(super) fn lift(number: u8, kind: Option<RestrictionKind>, record: Option<RecordSeq>) -> Command {
    LiftRestriction { item: item_id(number), kind, record, reason: "已核实".to_owned() }.into()
}

pub(super) fn kinds(cluster: &Cluster, number: u8) -> Vec<RestrictionKind> {
    let protection = keeping::protection_in_effect(&cluster.rows, item_id(number)).expect("reads");
    let kinds: Vec<_> = protection.restrictions.iter().map(|(_, one)| one.kind).collect();
    assert_eq!(protection.strongest_restriction(), kinds.first().copied());
    kinds
}

pub(super) fn classify(number: u8, class: Class) -> Command {
    ClassifyItem { item: item_id(number), class, basis: "审查意见".to_owned(), lifts: false }.into()
}

pub(super) fn class(cluster: &Cluster, number: u8) -> Class {
    keeping::protection_in_effect(&cluster.rows, item_id(number))
        .expect("reads")
        .class
        .map_or(Class::Open, |set| set.class)
}

#[test]
fn each_restriction_is_lifted_alone_and_by_its_own_offices() {
    let mut cluster = cluster_with_files([seal_film_command(1, 1)]);
    cluster.assert_refused("legal", lift(1, None, None), Reason::WrongState);
    restrict_as_legal(&mut cluster, 1, SuspectedSecret, "张三申请");
    assert_eq!(cluster.last_record().fact_as_text(Fact::Form), None);
    let first = restrict_as_legal(&mut cluster, 1, PersonalInformation, "张三申请");
    assert!(cluster.last_record().fact_as_text(Fact::Form).is_some_and(|all| all.contains("suspected-secret")));
    restrict_as_legal(&mut cluster, 1, PersonalInformation, "李四申请");
    assert_eq!(kinds(&cluster, 1), [SuspectedSecret, PersonalInformation, PersonalInformation]);

    for unclear in [lift(1, None, None), lift(1, Some(PersonalInformation), None), lift(1, Some(NonDuty), Some(first))]
    {
        let refusal = cluster.assert_refused("legal", unclear, Reason::WrongState);
        assert!(refusal.message.render_english().contains(&first.to_string()), "{refusal:?}");
    }
    cluster.assert_refused("custodian", lift(1, Some(SuspectedSecret), None), Reason::RoleNotAllowed);
    cluster.assert_refused("secrecy", lift(1, None, Some(first)), Reason::RoleNotAllowed);
    cluster.apply_ok("custodian", lift(1, None, Some(first)));
    assert_eq!(cluster.last_record().fact_as_text(Fact::After), Some("suspected-secret"));
    assert_eq!(cluster.last_record().facts.get(&Fact::Entry), Some(&first.0.into()));
    cluster.apply_ok("secrecy", lift(1, Some(SuspectedSecret), None));
    assert_eq!(kinds(&cluster, 1), [PersonalInformation]);
    cluster.apply_ok("custodian", lift(1, None, None));
    assert!(is_readable(&cluster, 1));
}

#[test]
fn a_request_says_that_a_suspicion_has_ended_it_whatever_is_added() {
    let mut cluster = Cluster::with_items();
    let form = [("reason", "诉讼"), ("produced-by", "王五")];
    let asked = [("legal", 1), ("recorder", 3), ("recorder", 3)]
        .map(|(who, number)| cluster.submit_request(who, submit_command(RequestAct::Copy, &[number], &form)));
    cluster.approve("approver", asked[0]);
    cluster.approve("legal", asked[1]);
    let ended = |cluster: &Cluster| {
        let of = |id| {
            reading::why_unusable(&cluster.rows, &request::read(&cluster.rows, id).expect("reads")).expect("reads")
        };
        asked.map(|id| of(id).map(|why| why.reason))
    };
    assert_eq!(ended(&cluster), [None; 3]);
    for number in [1, 3] {
        restrict_as_legal(&mut cluster, number, SuspectedSecret, "疑似");
        restrict_as_legal(&mut cluster, number, PersonalInformation, "申请");
    }
    cluster.assert_refused("archivist", derived::copy_out_command(1, asked[0]), Reason::GrantEnded);
    cluster.approve("legal", asked[2]);
    assert_eq!(ended(&cluster), [Some(Reason::GrantEnded), Some(Reason::GrantEnded), None]);
}

#[test]
fn a_restriction_reaches_copies_that_come_before_and_after_it_and_hides_their_words() {
    let mut cluster = cluster_with_files([seal_film_command(1, 1), seal_film_command(2, 1), seal_film_command(5, 5)]);
    restrict_as_legal(&mut cluster, 1, NonDuty, "非执法内容");
    apply_all_as_station(&mut cluster, [seal_film_command(3, 1), seal_companion_command(4, 4, 2)]);
    let found = |it: &Cluster| {
        searches::search_in_every_mode(it, "inspector", &Query { place: "north".to_owned(), ..Query::default() })
    };
    assert_eq!((found(&cluster), [1, 2, 3, 4].map(|it| is_readable(&cluster, it))), (vec![5], [false; 4]));
    cluster.apply_ok("custodian", lift(3, None, None));
    assert_eq!(found(&cluster).len(), 5);
}

#[test]
fn a_secret_is_not_asked_for_again_under_an_act_that_nobody_approves() {
    let mut cluster = crate::days::cluster_after_day_of_filming(&crate::days::NEIQIU);
    restrict_as_legal(&mut cluster, 1, SuspectedSecret, "疑似");
    let asking =
        crate::fixture::submit_command(strongroom_profile::acts::RequestAct::Copy, &[1], &[("reason", "审查")]);
    let request = cluster.submit_request("legal", asking);
    let refusal = cluster.apply_as("keeper", derived::copy_out_command(1, request)).expect_err("a secret");
    let remedy = refusal.remedy.render_english();
    assert!(remedy.contains("needs an approval") && !remedy.contains("submit another"), "{refusal:?}");
}

#[test]
fn a_secret_in_a_clip_closes_the_film_until_an_office_releases_that() {
    let mut cluster = derived::cluster_with_derived_items();
    let record = restrict_as_legal(&mut cluster, 7, SuspectedSecret, "字幕涉密");
    assert_eq!([3, 7, 8, 4].map(|it| is_readable(&cluster, it)), [false, false, false, true]);
    assert!(people_with_entry_kind(&cluster, Kind::DecideRestriction).contains("secrecy"));
    cluster.assert_refused("legal", removals::propose(&[7]), Reason::WrongState);
    cluster.assert_refused("secrecy", lift(3, None, None), Reason::WrongState);
    cluster.apply_ok("secrecy", lift(8, None, Some(record)));
    assert_eq!([3, 7, 8].map(|it| is_readable(&cluster, it)), [false, false, true]);
    cluster.apply_ok("secrecy", lift(3, None, Some(record)));
    assert_eq!([3, 7, 8].map(|it| is_readable(&cluster, it)), [true, false, true]);
    cluster.apply_ok("legal", removals::propose(&[7]));
    assert_eq!(people_with_entry_kind(&cluster, Kind::DecideRestriction), "");
}

#[test]
fn only_a_masked_copy_is_released_from_the_restriction_of_its_original() {
    let mut cluster = derived::cluster_with_derived_items();
    let record = restrict_as_legal(&mut cluster, 3, PersonalInformation, "申请");
    cluster.assert_refused("legal", lift(7, None, Some(record)), Reason::WrongState);
    cluster.apply_ok("legal", lift(8, None, Some(record)));
    assert_eq!([3, 7, 8].map(|it| is_readable(&cluster, it)), [false, false, true]);
    restrict_as_legal(&mut cluster, 7, PersonalInformation, "申请");
    restrict_as_legal(&mut cluster, 3, SuspectedSecret, "疑似");
    cluster.apply_ok("legal", removals::propose(&[3, 7, 8]));
}

#[test]
fn a_restriction_outlasts_its_item_and_can_still_be_lifted() {
    let mut cluster = cluster_with_files([
        seal_film_command(1, 1),
        seal_companion_command(2, 2, 1),
        seal_film_command(3, 1),
        seal_companion_command(4, 4, 3),
    ]);
    let record = restrict_as_legal(&mut cluster, 1, NonDuty, "非执法内容");
    dispose(&mut cluster, &[1, 2]);
    assert_eq!([1, 2, 3, 4].map(|it| kinds(&cluster, it)), [[NonDuty]; 4]);
    cluster.assert_refused("custodian", lift(3, None, None), Reason::WrongState);
    cluster.apply_ok("custodian", lift(3, None, Some(record)));
    assert!(is_readable(&cluster, 3) && is_readable(&cluster, 4));
}

#[test]
fn a_class_reaches_copies_and_parts_and_only_a_state_secret_goes_up() {
    let mut cluster =
        cluster_with_files([seal_film_command(1, 1), seal_companion_command(2, 2, 1), seal_film_command(3, 1)]);
    let classes = |cluster: &Cluster| [1, 2, 3].map(|it| class(cluster, it));
    cluster.apply_ok("legal", classify(2, Class::PersonalPrivacy));
    assert_eq!(classes(&cluster), [Class::Open, Class::PersonalPrivacy, Class::Open]);
    cluster.apply_ok("legal", classify(1, Class::TradeSecret));
    assert_eq!(classes(&cluster), [Class::TradeSecret; 3]);
    cluster.apply_ok("legal", classify(3, Class::TradeSecret));
    cluster.apply_ok("legal", classify(3, Class::Open));
    cluster.apply_ok("legal", classify(3, Class::PersonalPrivacy));
    assert_eq!(classes(&cluster), [Class::PersonalPrivacy; 3], "a lowering counts for all copies");
    cluster.apply_ok("legal", classify(2, Class::StateSecret));
    assert_eq!(classes(&cluster), [Class::StateSecret; 3]);
    assert!(
        !is_readable(&cluster, 3)
            && keeping::protection_in_effect(&cluster.rows, item_id(3)).expect("reads").is_text_hidden()
    );
    cluster.assert_refused("legal", classify(1, Class::Open), Reason::WrongState);
    cluster.apply_ok("legal", super::classes::lift(1, Class::StateSecret));
    cluster.apply_ok("legal", classify(1, Class::Open));
    assert_eq!(classes(&cluster), [Class::Open, Class::StateSecret, Class::Open]);
}

#[test]
fn one_unit_does_not_release_the_film_of_another_through_its_copy() {
    let mut cluster = Cluster::new();
    apply_all_as_station(
        &mut cluster,
        [
            seal_film_command(1, 1),
            seal_companion_command(2, 2, 1),
            seal_file_command(3, 1, 1000, |about| (about.device, about.unit) = (parse_id("D2"), parse_id("U2"))),
        ],
    );
    let record = restrict_as_legal(&mut cluster, 2, NonDuty, "非执法内容");
    cluster.assert_refused("legal-u2", lift(3, None, Some(record)), Reason::OutsideUnit);
    restrict_as_legal(&mut cluster, 1, NonDuty, "非执法内容");
    cluster.assert_refused("legal-u2", lift(3, None, None), Reason::OutsideUnit);
}

#[test]
fn a_preview_that_comes_after_its_restricted_film_has_gone_is_restricted() {
    let mut cluster = cluster_with_files([seal_film_command(1, 1), seal_film_command(2, 2)]);
    restrict_as_legal(&mut cluster, 1, NonDuty, "非执法内容");
    dispose(&mut cluster, &[1, 2]);
    apply_all_as_station(
        &mut cluster,
        [name_only_companion_command(3, 1), seal_companion_command(4, 4, 1), name_only_companion_command(5, 2)],
    );
    assert_eq!(
        ([3, 4].map(|it| kinds(&cluster, it)), super::members(&cluster, 5)),
        ([vec![NonDuty], vec![NonDuty]], vec![2, 5])
    );
}

#[test]
fn the_mistaken_extension_of_a_removed_part_keeps_its_film_until_it_is_corrected() {
    let mut cluster = cluster_with_files([seal_film_command(1, 1), seal_companion_command(2, 2, 1)]);
    let (extended, until) = (RecordSeq(cluster.records.len() as u64), cluster.wall.plus_ms(9000 * DAY));
    cluster.apply_ok("legal", keeping::ExtendItem { item: item_id(2), until, reason: "笔误".to_owned() }.into());
    let record = restrict_as_legal(&mut cluster, 2, SuspectedSecret, "轨迹涉密");
    cluster.apply_ok("secrecy", lift(1, None, Some(record)));
    super::remove(&mut cluster, &[2]);
    cluster.pass_time_and_tick(200 * DAY);
    assert!(!super::may_be_disposed_of(&cluster, 1));
    cluster.apply_ok(
        "legal",
        corrections::propose_correction_command(keeping::correction::Mistake::Extension(item_id(2), extended)),
    );
    cluster.apply_ok("head", corrections::approve_correction_command(1));
    cluster.pass_time_and_tick(8 * DAY);
    assert!(super::may_be_disposed_of(&cluster, 1));
}

#[test]
fn a_sealed_camera_makes_a_suspect_only_of_what_is_new() {
    let mut cluster = cluster_with_files([seal_film_command(1, 1), seal_film_command(4, 4)]);
    cluster.apply_ok("custodian", removals::seal_device_in_envelope_command("MF-1", None));
    apply_all_as_station(
        &mut cluster,
        [seal_film_command(2, 1), seal_film_command(3, 3), seal_companion_command(5, 5, 4)],
    );
    assert_eq!([1, 2, 3, 5].map(|it| is_readable(&cluster, it)), [true, true, false, false]);
}

#[test]
fn a_film_that_is_released_from_the_suspicion_of_its_log_is_still_kept_with_it() {
    let mut cluster = cluster_with_files([seal_film_command(1, 1), seal_companion_command(2, 2, 1)]);
    let record = restrict_as_legal(&mut cluster, 2, SuspectedSecret, "轨迹涉密");
    cluster.apply_ok("secrecy", lift(1, None, Some(record)));
    cluster.pass_time_and_tick(200 * DAY);
    assert!(is_readable(&cluster, 1) && !super::may_be_disposed_of(&cluster, 1));
    assert!(
        cluster
            .reasons_to_keep(1)
            .iter()
            .any(|one| matches!(one.by, super::ReasonToKeep::Recording(log, _) if log == item_id(2)))
    );
    cluster.apply_ok("secrecy", lift(2, None, None));
    assert!(super::may_be_disposed_of(&cluster, 1));
}

#[test]
fn what_is_lifted_on_a_log_that_came_back_is_lifted_for_its_film() {
    let mut cluster = cluster_with_files([seal_film_command(1, 1), seal_companion_command(2, 2, 1)]);
    let record = restrict_as_legal(&mut cluster, 2, NonDuty, "非执法内容");
    dispose(&mut cluster, &[2]);
    apply_all_as_station(&mut cluster, [seal_companion_command(3, 2, 1)]);
    cluster.apply_ok("custodian", lift(3, None, Some(record)));
    assert!(is_readable(&cluster, 1));
}

#[test]
fn no_number_of_other_restrictions_stands_in_the_way_of_a_suspicion() {
    let mut cluster = cluster_with_files([seal_film_command(1, 1)]);
    for number in 0..limits::ITEM_MARKS_MAX {
        restrict_as_legal(&mut cluster, 1, NonDuty, &number.to_string());
    }
    restrict_as_legal(&mut cluster, 1, SuspectedSecret, "疑似");
    assert_eq!(kinds(&cluster, 1)[0], SuspectedSecret);
}

#[test]
fn a_grant_that_was_approved_after_a_suspicion_reads() {
    let mut cluster = Cluster::with_items();
    restrict_as_legal(&mut cluster, 1, SuspectedSecret, "疑似");
    let asked = cluster.submit_request(
        "legal",
        submit_command(RequestAct::Copy, &[1], &[("reason", "诉讼"), ("produced-by", "王五")]),
    );
    cluster.approve("approver", asked);
    let grant = request::read(&cluster.rows, asked).expect("reads");
    assert!(reading::check_readable(&cluster.rows, reading::ReadingRight::Grant(&grant), item_id(1)).is_ok());
}

#[test]
fn a_station_learns_of_a_restriction_from_the_bytes_of_any_member() {
    let mut cluster = cluster_with_files([seal_film_command(1, 1), seal_companion_command(2, 2, 1)]);
    restrict_as_legal(&mut cluster, 1, SuspectedSecret, "疑似");
    let (own, bytes) = (
        keeping::standing::item_status(&cluster.rows, item_id(2)).expect("reads"),
        cluster.item_row(2).original.blake3,
    );
    assert_eq!(
        keeping::standing::status_of_bytes(&cluster.rows, bytes).expect("reads"),
        Some((own.expect("stored"), item_id(2)))
    );
}

#[test]
fn after_a_restore_footage_is_read_only_under_a_request_until_two_offices_resume() {
    use strongroom_custody::{
        organisation::after_restore::ResumeDisposal,
        registers::freeze::{FREEZE, FreezeRow},
    };
    let mut cluster = cluster_with_files([seal_film_command(1, 1)]);
    let restore = RecordSeq(cluster.records.len() as u64);
    FREEZE.write(&mut cluster.rows, &(), &FreezeRow { restore, state_at: cluster.wall, signatures: Vec::new() });
    apply_all_as_station(
        &mut cluster,
        [seal_film_command(2, 2), seal_file_command(3, 3, 1000, |about| about.media_type = Some(MediaType::Document))],
    );
    let is_for_attester = reading::check_readable(&cluster.rows, reading::ReadingRight::Duty, item_id(3)).is_ok();
    assert_eq!((is_for_attester, is_readable(&cluster, 3)), (true, false), "a new paper");
    let form = [("reason", "诉讼"), ("produced-by", "王五")];
    let request = cluster.submit_request("legal", submit_command(RequestAct::Copy, &[1], &form));
    assert!(reading::check_readable(&cluster.rows, reading::ReadingRight::Duty, item_id(1)).is_err());
    cluster.approve("approver", request);
    cluster.apply_ok("archivist", derived::copy_out_command(1, request));
    for who in ["legal", "head"] {
        assert_eq!([1, 2].map(|it| is_readable(&cluster, it)), [false, false], "a station may send lost footage again");
        cluster.apply_ok(who, ResumeDisposal { restore, reason: "已核对".to_owned() }.into());
    }
    assert!(is_readable(&cluster, 1));
}

#[test]
fn two_offices_that_give_the_same_reason_set_two_restrictions() {
    let mut cluster = cluster_with_files([seal_film_command(1, 1)]);
    cluster.apply_ok("secrecy", removals::restrict(1, SuspectedSecret));
    let second = RecordSeq(cluster.records.len() as u64);
    cluster.apply_ok("legal", removals::restrict(1, SuspectedSecret));
    cluster.apply_ok("legal", lift(1, None, Some(second)));
    assert!(!is_readable(&cluster, 1));
    crate::refill::review_protections_again(&mut cluster);
    assert_eq!(kinds(&cluster, 1), [SuspectedSecret], "the first stands, and only once");
}

/// Secrecy and then legal restricted item 1 in the same words, and legal lifted its own.
#[test]
fn the_upgrade_restores_the_first_of_two_restrictions_with_the_same_reason() {
    assert_eq!(kinds(&Cluster::upgraded("rules-6/same-reason-twice"), 1), [SuspectedSecret]);
}

#[test]
fn a_preview_that_was_released_before_its_film_came_is_closed_with_that_film() {
    let beside = |number, ending: &str| {
        seal_file_command(number, number, 100, |about| {
            about.file_name = format!("F1.{ending}");
            super::mark_as_companion(about, None);
        })
    };
    let mut cluster = cluster_with_files([beside(2, "GPS"), beside(3, "LRV")]);
    let record = restrict_as_legal(&mut cluster, 2, SuspectedSecret, "疑似涉密");
    cluster.apply_ok("legal", classify(2, Class::StateSecret));
    cluster.apply_ok("legal", lift(3, None, Some(record)));
    cluster.apply_ok("legal", super::classes::lift(3, Class::StateSecret));
    assert_eq!((kinds(&cluster, 3), class(&cluster, 3)), (vec![], Class::Open));

    apply_all_as_station(&mut cluster, [seal_film_command(1, 1)]);
    assert_eq!((kinds(&cluster, 3), class(&cluster, 3)), (vec![SuspectedSecret], Class::StateSecret));
    cluster.apply_ok("legal", lift(1, None, Some(record)));
    cluster.apply_ok("legal", super::classes::lift(1, Class::StateSecret));
    assert!(is_readable(&cluster, 1) && is_readable(&cluster, 3) && !is_readable(&cluster, 2));
}

#[test]
fn a_second_film_of_its_name_does_not_open_a_preview_that_was_released_before_the_first() {
    let gps = seal_file_command(2, 2, 100, |about| {
        about.file_name = "F1.GPS".to_owned();
        super::mark_as_companion(about, None);
    });
    let mut cluster = cluster_with_files([gps, name_only_companion_command(3, 1)]);
    let record = restrict_as_legal(&mut cluster, 2, SuspectedSecret, "疑似涉密");
    cluster.apply_ok("legal", classify(2, Class::StateSecret));
    let release = |cluster: &mut Cluster| {
        cluster.apply_ok("legal", lift(3, None, Some(record)));
        cluster.apply_ok("legal", super::classes::lift(3, Class::StateSecret));
    };
    release(&mut cluster);

    apply_all_as_station(
        &mut cluster,
        [seal_film_command(1, 1), seal_file_command(4, 4, 1000, |about| about.file_name = "F1.MOV".to_owned())],
    );
    assert_eq!((kinds(&cluster, 3), class(&cluster, 3)), (vec![SuspectedSecret], Class::StateSecret));
    release(&mut cluster);
    assert!(is_readable(&cluster, 3) && !is_readable(&cluster, 1), "legal now knows that it is tied in doubt");
}

#[test]
fn a_restriction_that_is_lifted_twice_is_said_to_be_lifted() {
    let mut cluster = cluster_with_files([seal_film_command(1, 1)]);
    let record = restrict_as_legal(&mut cluster, 1, PersonalInformation, "张三申请");
    restrict_as_legal(&mut cluster, 1, SuspectedSecret, "疑似涉密");
    cluster.apply_ok("legal", lift(1, None, Some(record)));
    let refusal = cluster.assert_refused("legal", lift(1, None, Some(record)), Reason::WrongState);
    assert_eq!(refusal.message.id(), Some("restriction-not-of-item"));
}

#[test]
fn a_grant_on_a_state_secret_ends_when_an_older_one_is_tied_to_it() {
    let mut cluster = cluster_with_files([seal_film_command(1, 1), name_only_companion_command(2, 9)]);
    cluster.apply_ok("legal", classify(2, Class::StateSecret));
    cluster.apply_ok("legal", classify(1, Class::StateSecret));
    let request = cluster.submit_request("legal", submit_command(RequestAct::Copy, &[1], &[("reason", "保密审查")]));
    cluster.approve("approver", request);
    let has_ended = |cluster: &Cluster| {
        let row = request::read(&cluster.rows, request).expect("is there");
        reading::why_unusable(&cluster.rows, &row).expect("reads").is_some()
    };
    assert!(!has_ended(&cluster));
    apply_all_as_station(&mut cluster, [seal_film_command(9, 1)]);
    assert!(has_ended(&cluster));
}
