//! Tagging from a case system: no wrong case, little work for officers, and nothing that a system says opens or ends footage.

mod guards;

use std::collections::{BTreeMap, BTreeSet};

use strongroom_custody::{
    Answer, Command, Fact,
    field::{
        activity::{
            ACTIVITIES,
            row::{AttachItem, Officer},
        },
        device::row::{AnswerOffer, DockDevice, Docking, OfferDevice, Way},
        matter::{DOUBTS, Doubt, Matter},
        notice::NOTICES,
    },
    ingest::label::LabelItem,
    item::Description,
    keeping::{
        RestrictionKind,
        case::{self, number::RenumberCase},
        shared,
    },
    organisation::register::{AddDevice, RegisterPrincipal, RevokePrincipal},
    request::session::{BeginSession, SessionRight},
    search::Query,
    tagging::{doubts::AnswerDoubts, post::PostMatters},
};
use strongroom_profile::{act::Act, equipment::DeviceType, inbox::Kind};
use strongroom_types::{Reason, Role, UnixMillis};

use crate::{
    cases,
    chains::standing_view_command,
    devices::{
        accept_offer_command, cluster_with_device_accepted, cluster_with_extra_staff, dock_device_command,
        issue_device_command,
    },
    fixture::{
        Cluster, DAY, HOUR, MINUTE, START, create_cluster_command, fields, item_id, key_hash_of, parse_id, session_id,
        small_original_seal, unit_id,
    },
    inboxes::people_with_entry_kind,
    removals,
    samples::{activity_opening, docking},
    searches, traces,
};

/// An hour's work of one officer, with a case of the same number.
pub(crate) fn matter(number: &str, officer: &str, start: UnixMillis) -> Matter {
    Matter {
        activity: parse_id(number),
        unit: parse_id("U1"),
        kind: "site_inspection".to_owned(),
        officers: vec![Officer { name: officer.to_owned(), certificate: format!("ZF-{officer}") }],
        start,
        end: start.plus_ms(HOUR),
        place: "南门市场".to_owned(),
        title: "占道经营".to_owned(),
        party: "无特定相对人".to_owned(),
        case: Some(parse_id(number)),
        labels: fields(&[("content", "现场检查")]),
        trusts_clocks: false,
    }
}

pub(crate) fn post(matters: &[Matter], is_complete: bool) -> Command {
    PostMatters { matters: matters.to_vec(), is_complete }.into()
}

/// Forty minutes from a time on the camera's clock.
pub(crate) fn seal_recording_command(number: u8, camera: &str, shown: UnixMillis) -> Command {
    let mut seal = small_original_seal(number, "U1");
    seal.open.description = Description {
        device: parse_id(camera),
        recorded_start: shown,
        recorded_end: shown.plus_ms(40 * MINUTE),
        activity: None,
        ..seal.open.description
    };
    Command::SealOriginal(seal)
}

pub(crate) fn answer_doubts_command(number: u8, activity: Option<&str>) -> Command {
    AnswerDoubts { items: vec![item_id(number)], activity: activity.map(parse_id) }.into()
}

fn cases_of(cluster: &Cluster, number: u8) -> Vec<String> {
    let bound = case::all_bindings_of_item(&cluster.rows, item_id(number)).expect("reads");
    bound.into_iter().map(|(case, _)| case.id.to_string()).collect()
}

fn activities_of(cluster: &Cluster, number: u8) -> Vec<String> {
    let current = shared::current_activities(&cluster.rows, item_id(number), &cluster.item_row(number)).expect("reads");
    current.into_iter().map(|activity| activity.to_string()).collect()
}

fn doubt(cluster: &Cluster, number: u8) -> Option<Doubt> {
    DOUBTS.read(&cluster.rows, &(unit_id("U1"), item_id(number))).expect("reads").map(|doubt| doubt.why)
}

/// The recorder has had D1 since an hour after the start, and docks it after six. Answers when their matter began.
pub(crate) fn cluster_with_docked_camera() -> (Cluster, UnixMillis) {
    let mut cluster = cluster_with_device_accepted();
    cluster.pass_time_and_tick(5 * HOUR);
    cluster.apply_ok("station", dock_device_command(0, 1));
    (cluster, START.plus_ms(3 * HOUR))
}

/// With recording 9 bound to M-1.
pub(crate) fn cluster_with_tagged_recording() -> (Cluster, Matter) {
    let (mut cluster, start) = cluster_with_docked_camera();
    let said = matter("M-1", "recorder", start);
    cluster.apply_ok("station", seal_recording_command(9, "D1", start));
    cluster.apply_ok("system", post(std::slice::from_ref(&said), true));
    assert_eq!(cases_of(&cluster, 9), ["M-1"]);
    (cluster, said)
}

#[test]
fn a_recording_is_tagged_in_the_name_of_the_system_whichever_comes_first() {
    for is_matter_first in [true, false] {
        let (mut cluster, start) = cluster_with_docked_camera();
        let mut steps = [
            ("station", seal_recording_command(9, "D1", start)),
            ("system", post(&[matter("M-1", "recorder", start)], false)),
        ];
        steps.rotate_left(usize::from(is_matter_first));
        steps.into_iter().for_each(|(who, command)| drop(cluster.apply_ok(who, command)));
        assert_eq!((activities_of(&cluster, 9), cases_of(&cluster, 9)), (vec!["M-1".to_owned()], Vec::new()));
        cluster.pass_time_and_tick(DAY);
        assert_eq!(cases_of(&cluster, 9), ["M-1"], "the wait for overlapping matters is over");

        let of_item =
            cluster.records.iter().filter(|record| record.items == [item_id(9)] && record.act != Act::ItemSeal);
        let named: Vec<_> = of_item.map(|record| (record.act, record.stamp.principal.clone())).collect();
        assert_eq!(
            named,
            [Act::ActivityAttach, Act::ItemLabel, Act::CaseBind].map(|act| (act, Some(parse_id("system"))))
        );
        let records = cluster.records.len();
        assert_eq!(cluster.apply_ok("system", post(&[matter("M-1", "recorder", start)], true)), Answer::Changed(0));
        assert_eq!(cluster.records.len(), records, "the same export does nothing");
    }
}

#[test]
fn a_matter_that_overlaps_within_the_wait_leaves_the_case_to_the_officer() {
    let (mut cluster, start) = cluster_with_docked_camera();
    cluster.apply_ok("station", seal_recording_command(9, "D1", start));
    cluster.apply_ok("system", post(&[matter("M-1", "recorder", start)], false));
    cluster.pass_time_and_tick(HOUR);
    cluster.apply_ok("system", post(&[matter("M-2", "recorder", start.plus_ms(5 * MINUTE))], false));
    cluster.pass_time_and_tick(2 * DAY);
    assert_eq!((doubt(&cluster, 9), cases_of(&cluster, 9)), (Some(Doubt::Overlap), Vec::new()));
    assert_eq!(people_with_entry_kind(&cluster, Kind::ConfirmMatches), "recorder");

    cluster.assert_refused("system", answer_doubts_command(9, Some("M-2")), Reason::RoleNotAllowed);
    cluster.assert_refused("recorder-2", answer_doubts_command(9, Some("M-2")), Reason::WrongState);
    cluster.assert_refused("custodian-u2", answer_doubts_command(9, Some("M-2")), Reason::OutsideUnit);
    cluster.assert_refused("recorder", answer_doubts_command(9, Some("A-7")), Reason::InvalidArgument);
    cluster.apply_ok("recorder", answer_doubts_command(9, Some("M-2")));
    assert_eq!([activities_of(&cluster, 9), cases_of(&cluster, 9)], [["M-2"]; 2]);
    cluster.apply_ok("system", post(&[matter("M-3", "recorder", start)], true));
    assert_eq!((doubt(&cluster, 9), cases_of(&cluster, 9)), (None, vec!["M-2".to_owned()]), "a person's answer stands");
    assert_eq!(people_with_entry_kind(&cluster, Kind::ConfirmMatches), "");
}

#[test]
fn what_is_not_certain_is_not_bound() {
    let is_left = |mut cluster: Cluster, start: UnixMillis, shown: UnixMillis, why: Doubt| {
        cluster.apply_ok("system", post(&[matter("M-1", "recorder", start)], true));
        cluster.apply_ok("station", seal_recording_command(9, "D1", shown));
        cluster.pass_time_and_tick(2 * DAY);
        assert_eq!((doubt(&cluster, 9), cases_of(&cluster, 9)), (Some(why), Vec::new()));
        cluster.apply_ok("recorder", answer_doubts_command(9, None));
        assert_eq!((doubt(&cluster, 9), activities_of(&cluster, 9)), (None, Vec::new()));
    };
    let (cluster, start) = cluster_with_docked_camera();
    is_left(cluster, start, start.plus_ms(45 * MINUTE), Doubt::Outside);
    let mut never_docked = cluster_with_device_accepted();
    never_docked.pass_time_and_tick(5 * HOUR);
    is_left(never_docked, start, start, Doubt::Clock);
    let mut signed_for_later = cluster_with_extra_staff();
    signed_for_later.apply_ok("custodian", issue_device_command("recorder"));
    signed_for_later.pass_time_and_tick(6 * HOUR);
    signed_for_later.apply_ok("recorder", accept_offer_command());
    signed_for_later.apply_ok("station", dock_device_command(0, 1));
    is_left(signed_for_later, start, start, Doubt::Holder);
}

#[test]
fn a_bad_matter_is_named_and_none_of_its_list_is_entered() {
    let (mut cluster, start) = cluster_with_docked_camera();
    let good = matter("M-1", "recorder", start);
    let second = || matter("M-2", "recorder", start.plus_ms(2 * HOUR));
    cluster.apply_ok("legal", cases::open_case_command("C-U2", "U2"));
    for (bad, reason) in [
        (Matter { end: start, ..second() }, Reason::InvalidArgument),
        (matter("M-2", "recorder", UnixMillis(start.0 / 1000)), Reason::InvalidArgument),
        (Matter { case: Some(parse_id("未立案")), ..second() }, Reason::InvalidArgument),
        (Matter { case: Some(parse_id("-1")), ..second() }, Reason::InvalidArgument),
        (Matter { case: Some(parse_id("3.50203e+17")), ..second() }, Reason::InvalidArgument),
        (Matter { case: Some(parse_id("C-1、C-2")), ..second() }, Reason::InvalidArgument),
        (matter("M-2", "nobody", start), Reason::NotFound),
        (Matter { case: Some(parse_id("C-U2")), ..second() }, Reason::OutsideUnit),
    ] {
        let refusal = cluster.assert_refused("system", post(&[good.clone(), bad], true), reason);
        assert!(refusal.message.render_english().contains("M-2"), "{refusal:?}");
    }
    assert_eq!(ACTIVITIES.read(&cluster.rows, &parse_id("M-1")).expect("reads"), None);
}

#[test]
fn nothing_that_a_system_corrects_shortens_retention() {
    let (cluster, said) = cluster_with_tagged_recording();
    let kept = cluster.reasons_to_keep(9);
    for corrected in [
        Matter { case: None, ..said.clone() },
        Matter { case: Some(parse_id("C-2")), ..said.clone() },
        Matter { start: START.plus_ms(-DAY), end: START.plus_ms(HOUR - DAY), ..said.clone() },
        matter("M-1", "recorder-2", said.start),
    ] {
        let mut cluster = cluster.clone();
        assert_eq!(cluster.apply_ok("system", post(std::slice::from_ref(&corrected), true)), Answer::Changed(1));
        cluster.pass_months(12);
        let now = cluster.reasons_to_keep(9);
        assert!(kept.iter().all(|keeps| now.contains(keeps)), "{corrected:?}: {now:?}");
        assert!(cluster.refusal_to_dispose(9).is_some(), "{corrected:?}");
    }
}

#[test]
fn nothing_that_a_system_says_opens_footage() {
    for over in ["own-activity", "own-case"] {
        let mut create = create_cluster_command();
        create.profiles[0] = create.profiles[0].replacen("over = \"unit\"", &format!("over = \"{over}\""), 1);
        let mut cluster = Cluster::from(create);
        cluster.apply_ok("recorder", cases::open_case_command("M-1", "U1"));
        cluster.apply_ok("custodian", issue_device_command("recorder"));
        cluster.apply_ok("recorder", accept_offer_command());
        cluster.pass_time_and_tick(5 * HOUR);
        cluster.apply_ok("station", dock_device_command(0, 1));
        cluster.apply_ok("system", post(&[matter("M-1", "recorder", START.plus_ms(HOUR))], true));
        cluster.apply_ok("station", seal_recording_command(9, "D1", START.plus_ms(HOUR)));
        assert_eq!(cases_of(&cluster, 9), ["M-1"]);
        cluster.assert_refused("recorder", standing_view_command(1, 9), Reason::ApprovalMissing);
        cluster.assert_refused("system", standing_view_command(1, 9), Reason::RoleNotAllowed);
    }
    let roles = vec![Role::System, Role::Legal];
    let both = RegisterPrincipal { principal: parse_id("both"), key: key_hash_of("both"), roles, unit: None };
    Cluster::new().assert_refused("security", both.into(), Reason::RoleNotAllowed);
}

#[test]
fn the_matters_of_a_revoked_system_go_to_the_officer() {
    let (mut cluster, start) = cluster_with_docked_camera();
    cluster.apply_ok("system", post(&[matter("M-1", "recorder", start)], true));
    cluster
        .apply_ok("security", RevokePrincipal { principal: parse_id("system"), reason: "密钥泄露".to_owned() }.into());
    cluster.apply_ok("station", seal_recording_command(9, "D1", start));
    assert_eq!((doubt(&cluster, 9), cases_of(&cluster, 9)), (Some(Doubt::Refused), Vec::new()));
    cluster.apply_ok("recorder", answer_doubts_command(9, Some("M-1")));
    assert_eq!((doubt(&cluster, 9), cases_of(&cluster, 9)), (None, vec!["M-1".to_owned()]));
}

const OFFICERS: [&str; 3] = ["recorder", "recorder-2", "recorder-3"];
const CAMERAS: [&str; 3] = ["D1", "D2", "D3"];
/// Some are as long as from one matter to the next, so that the uncorrected time fits a wrong matter.
const OFFSETS: [i64; 7] = [0, 2 * HOUR, 17_000, -2 * HOUR, 47 * MINUTE, 0, -8 * HOUR];

fn pass_camera(cluster: &mut Cluster, camera: &str, (way, from): (Way, &str), to: &str) {
    let (accessories, content, un_ingested) = (String::new(), "无".to_owned(), (way == Way::HandOver).then_some(0));
    cluster.apply_ok(
        from,
        OfferDevice { device: parse_id(camera), way, to: Some(parse_id(to)), accessories, content, un_ingested }.into(),
    );
    cluster.apply_ok(to, AnswerOffer { device: parse_id(camera), declined: None }.into());
}

/// All three officers have their matters at the same hours, so a wrong holder gives a wrong case.
#[test]
fn in_a_month_no_recording_gets_a_wrong_case_and_nine_in_ten_need_no_officer() {
    let mut cluster = cluster_with_extra_staff();
    let roles = vec![Role::Recorder];
    let third =
        RegisterPrincipal { principal: parse_id(OFFICERS[2]), key: key_hash_of(OFFICERS[2]), roles, unit: None };
    cluster.apply_ok("security", third.into());
    for (camera, officer) in CAMERAS.into_iter().zip(OFFICERS) {
        if camera != "D1" {
            let (device_type, brand_model) = (DeviceType::Bwc, "X1".to_owned());
            let added =
                AddDevice { device: parse_id(camera), unit: parse_id("U1"), device_type, brand_model, asset: None };
            cluster.apply_ok("custodian", added.into());
        }
        pass_camera(&mut cluster, camera, (Way::Issue, "custodian"), officer);
    }
    let (mut holders, mut truth, mut late, mut number) = (OFFICERS, BTreeMap::new(), Vec::new(), 10_u8);
    for day in 0..30_usize {
        let (morning, is_at_work) = (cluster.wall, day % 7 < 5);
        let (mut matters, mut cards) = (Vec::new(), [const { Vec::new() }; 3]);
        for slot in 0..3_u8 {
            // At noon of every third day two officers swap their cameras, and the docking finds the other holder.
            if is_at_work && slot == 2 && day % 3 == 0 {
                let (one, other) = (day / 3 % 3, (day / 3 + 1) % 3);
                pass_camera(&mut cluster, CAMERAS[one], (Way::HandOver, holders[one]), holders[other]);
                pass_camera(&mut cluster, CAMERAS[other], (Way::HandOver, holders[other]), holders[one]);
                holders.swap(one, other);
            }
            let start = morning.plus_ms((2 * i64::from(slot) + 1) * HOUR - 30 * MINUTE);
            for (camera, officer) in holders.into_iter().enumerate().filter(|_| is_at_work) {
                number += 1;
                let name = format!("M-{number}");
                matters.push(matter(&name, officer, start));
                if number % 23 == 0 {
                    // The officer's second matter is entered only the next morning.
                    late.push(matter(&format!("X-{number}"), officer, start.plus_ms(-5 * MINUTE)));
                }
                cards[camera].push((number, start.plus_ms((i64::from(number) % 30 - 5) * MINUTE)));
                truth.insert(number, if number % 46 == 0 { format!("X-{number}") } else { name });
            }
            cluster.pass_time_and_tick(2 * HOUR);
        }
        if day % 2 == 0 {
            cluster.apply_ok("system", post(&std::mem::take(&mut matters), false));
        }
        for (camera, card) in cards.into_iter().enumerate().filter(|_| is_at_work) {
            let offset_ms = OFFSETS[(day + 2 * camera) % OFFSETS.len()];
            // Once the station cannot read a clock, which is two hours fast.
            let measured = Docking { offset_ms: ((day, camera) != (8, 0)).then_some(offset_ms), ..docking(0, 3) };
            cluster.apply_ok("station", DockDevice { device: parse_id(CAMERAS[camera]), docking: measured }.into());
            for (number, start) in card {
                cluster.apply_ok("station", seal_recording_command(number, CAMERAS[camera], start.plus_ms(offset_ms)));
            }
        }
        cluster.pass_time_and_tick(18 * HOUR);
        matters.append(&mut late);
        cluster.apply_ok("system", post(&matters, false));
    }
    cluster.pass_time_and_tick(DAY);

    let asked = cluster.records.iter().filter(|record| record.act == Act::MatterDoubt);
    let causes: BTreeSet<_> = asked.filter_map(|record| record.fact_as_text(Fact::Cause)).collect();
    assert_eq!(causes, ["clock", "overlap"].into());
    let mut alone = 0;
    for (&number, case) in &truth {
        let bound = cases_of(&cluster, number);
        assert!(bound.iter().all(|bound| bound == case), "{number} is of {case}, and was bound to {bound:?}");
        assert!(bound.is_empty() || doubt(&cluster, number).is_none());
        alone += bound.len();
    }
    println!("{alone} of {} recordings needed no officer", truth.len());
    assert!(alone * 10 >= truth.len() * 9, "{alone} of {}", truth.len());
}

fn attach(activity: &str, detach: Option<&str>) -> Command {
    AttachItem {
        activity: parse_id(activity),
        item: item_id(9),
        phase: None,
        angle: None,
        detach: detach.map(str::to_owned),
    }
    .into()
}

#[test]
fn a_number_that_went_to_another_case_binds_nothing_to_that_case() {
    let (mut cluster, start) = cluster_with_docked_camera();
    let said = matter("M-1", "recorder", start);
    cluster.apply_ok("system", post(std::slice::from_ref(&said), true));
    cluster.apply_ok(
        "legal",
        RenumberCase { case: parse_id("M-1"), number: parse_id("C-9"), reason: "案号有误".to_owned() }.into(),
    );
    let next = Matter { case: Some(parse_id("M-1")), ..matter("M-2", "recorder", START) };
    cluster.assert_refused("system", post(&[next], true), Reason::NotFound);
    assert_eq!(cluster.apply_ok("system", post(&[said], true)), Answer::Changed(0));
    cluster.apply_ok("legal", cases::open_case_command("M-1", "U1"));
    cluster.apply_ok("station", seal_recording_command(9, "D1", start));
    assert_eq!(cases_of(&cluster, 9), ["C-9"]);
}

#[test]
fn what_others_say_of_a_recording_keeps_the_system_from_binding_it() {
    let start = cluster_with_docked_camera().1;
    let joint = Matter { unit: parse_id("U4"), ..matter("M-2", "recorder", start) };
    for (steps, why) in [
        (vec![("system", post(&[joint], false))], Doubt::Overlap),
        (
            vec![
                ("recorder", Command::OpenActivity(Box::new(activity_opening("A-1", "U1")))),
                ("recorder", attach("A-1", None)),
            ],
            Doubt::Overlap,
        ),
        (vec![("legal", removals::restrict(9, RestrictionKind::NonDuty))], Doubt::Restricted),
    ] {
        let mut cluster = cluster_with_docked_camera().0;
        cluster.apply_ok("station", seal_recording_command(9, "D1", start));
        cluster.apply_ok("system", post(&[matter("M-1", "recorder", start)], false));
        steps.into_iter().for_each(|(who, command)| drop(cluster.apply_ok(who, command)));
        cluster.pass_time_and_tick(2 * DAY);
        assert_eq!((doubt(&cluster, 9), cases_of(&cluster, 9)), (Some(why), Vec::new()));
    }
}

#[test]
fn a_binding_that_turns_out_wrong_is_told_to_the_head_of_the_unit() {
    let is_told = |cluster: &Cluster| {
        let notices = NOTICES.scan(&cluster.rows, &unit_id("U1"), None, 100).expect("reads");
        format!("{notices:?}").contains("BINDING_TO_CORRECT")
    };
    let (cluster, said) = cluster_with_tagged_recording();
    assert!(!is_told(&cluster));
    let other_case = post(&[Matter { case: Some(parse_id("C-2")), ..said }], true);
    for (who, command) in [("recorder", attach("M-1", Some("不属于"))), ("system", other_case)] {
        let mut cluster = cluster.clone();
        cluster.apply_ok(who, command);
        assert!(is_told(&cluster), "{who}");
    }
    let mut cluster = cluster;
    cluster.apply_ok("system", post(&[matter("M-2", "recorder", START)], true));
    cluster.apply_ok("recorder", attach("M-2", None));
    assert_eq!(doubt(&cluster, 9), Some(Doubt::Changed));
    cluster.apply_ok("recorder", answer_doubts_command(9, Some("M-2")));
    assert!(is_told(&cluster) && doubt(&cluster, 9).is_none());
}

#[test]
fn a_recording_has_the_required_labels_of_its_matter_as_long_as_it_is_in_it() {
    let (mut cluster, start) = cluster_with_docked_camera();
    let mut said = Matter { labels: BTreeMap::new(), ..matter("M-1", "recorder", start) };
    said.officers.extend(matter("M-1", "recorder-2", start).officers);
    cluster.apply_ok("station", seal_recording_command(9, "D1", start));
    cluster.apply_ok("system", post(std::slice::from_ref(&said), false));
    let content = |cluster: &Cluster| Some(cluster.item_row(9).labels.get("content")?.last()?.value.clone());
    assert_eq!(content(&cluster).as_deref(), Some("占道经营"));
    said.officers.reverse();
    assert_eq!(cluster.apply_ok("system", post(&[said], false)), Answer::Changed(0), "the order is no correction");
    cluster.apply_ok("recorder", attach("M-1", Some("不属于")));
    assert_eq!(content(&cluster).as_deref(), Some(""));
}

#[test]
fn a_recording_that_moves_to_another_systems_matter_gets_its_labels() {
    for (blanked_by, wanted) in [(None, "处警"), (Some("legal"), "")] {
        let (mut cluster, said) = cluster_with_tagged_recording();
        let roles = vec![Role::System];
        let other =
            RegisterPrincipal { principal: parse_id("dispatch"), key: key_hash_of("dispatch"), roles, unit: None };
        cluster.apply_ok("security", other.into());
        if let Some(who) = blanked_by {
            cluster
                .apply_ok(who, LabelItem { item: item_id(9), name: "content".to_owned(), value: String::new() }.into());
        }
        let rival = Matter { labels: fields(&[("content", "处警")]), ..matter("M-2", "recorder", said.start) };
        cluster.apply_ok("dispatch", post(&[rival], true));
        cluster.apply_ok("recorder", answer_doubts_command(9, Some("M-2")));
        let content = cluster.item_row(9).labels["content"].last().map(|label| label.value.clone());
        assert_eq!((activities_of(&cluster, 9), content), (vec!["M-2".to_owned()], Some(wanted.to_owned())));
    }
}

#[test]
fn a_recording_loses_the_labels_of_a_matter_that_was_corrected_away_from_it() {
    let (mut cluster, said) = cluster_with_tagged_recording();
    cluster.apply_ok("system", post(&[Matter { labels: fields(&[("source", "举报")]), ..said.clone() }], true));
    let moved = Matter { start: START, end: START.plus_ms(HOUR), labels: fields(&[("content", "巡查")]), ..said };
    cluster.apply_ok("system", post(&[moved], true));
    cluster.apply_ok("recorder", answer_doubts_command(9, None));
    let newest = |name| cluster.item_row(9).labels[name].last().is_some_and(|label| label.value.is_empty());
    assert_eq!(["content", "source"].map(newest), [true; 2]);
}

#[test]
fn footage_that_comes_back_is_not_bound_to_a_case_that_was_ruled_out() {
    for named in [None, Some("M-1")] {
        let (mut cluster, start) = cluster_with_docked_camera();
        let Command::SealOriginal(mut seal) = seal_recording_command(9, "D1", start) else { panic!("it seals") };
        seal.open.description.activity = named.map(parse_id);
        cluster.apply_ok("station", seal.clone().into());
        let said = matter("M-1", "recorder", start);
        cluster.apply_ok("system", post(&[Matter { case: None, ..said.clone() }], false));
        cluster.apply_ok("recorder", attach("M-1", Some("不属于")));
        cluster.apply_ok("system", post(&[said], true));
        traces::dispose_and_reingest(&mut cluster, seal);
        assert_eq!((activities_of(&cluster, 10).pop().as_deref(), cases_of(&cluster, 10)), (named, Vec::new()));
    }
}

#[test]
fn a_label_that_two_systems_share_goes_with_the_last_of_their_matters() {
    let (mut cluster, said) = cluster_with_tagged_recording();
    let other = RegisterPrincipal {
        principal: parse_id("other"),
        key: key_hash_of("other"),
        roles: vec![Role::System],
        unit: None,
    };
    cluster.apply_ok("security", other.into());
    cluster.apply_ok("other", post(&[matter("M-2", "recorder", said.start)], true));
    for (command, wanted) in [(answer_doubts_command(9, Some("M-2")), "现场检查"), (attach("M-2", Some("不属于")), "")]
    {
        cluster.apply_ok("recorder", command);
        assert_eq!(cluster.item_row(9).labels["content"].last().map(|label| label.value.as_str()), Some(wanted));
    }
}

fn newest_label_value(cluster: &Cluster, name: &str) -> String {
    cluster.item_row(9).labels[name].last().expect("a value").value.clone()
}

#[test]
fn a_label_that_a_correction_drops_goes_with_the_last_matter_that_has_it() {
    let (mut cluster, said) = cluster_with_tagged_recording();
    let plain = [said, matter("M-2", "recorder", START)];
    let sourced =
        plain.clone().map(|it| Matter { labels: fields(&[("source", "举报"), ("content", "现场检查")]), ..it });
    cluster.apply_ok("system", post(&sourced, true));
    cluster.apply_ok("recorder", attach("M-2", None));
    for (corrected, wanted) in plain.into_iter().zip(["举报", ""]) {
        cluster.apply_ok("system", post(&[corrected], true));
        assert_eq!(
            [newest_label_value(&cluster, "source"), newest_label_value(&cluster, "content")],
            [wanted, "现场检查"]
        );
    }
}

#[test]
fn two_matters_of_a_recording_do_not_overwrite_each_other() {
    let (mut cluster, _) = cluster_with_tagged_recording();
    let second = Matter { labels: fields(&[("content", "复查")]), ..matter("M-2", "recorder", START) };
    cluster.apply_ok("system", post(&[second], true));
    cluster.apply_ok("recorder", attach("M-2", None));
    cluster.apply_ok("system", post(&[matter("M-3", "recorder", START)], true));
    let values: Vec<_> = cluster.item_row(9).labels["content"].iter().map(|label| label.value.clone()).collect();
    assert_eq!(values, ["现场检查", "复查"], "each is there once, for a hold by query to find");
    cluster.apply_ok("recorder", attach("M-2", Some("不属于")));
    assert_eq!(newest_label_value(&cluster, "content"), "现场检查");
}

#[test]
fn the_labels_that_went_with_a_matter_are_asked_for_but_open_no_view() {
    let (mut cluster, start) = cluster_with_docked_camera();
    cluster.apply_ok("custodian", seal_recording_command(9, "D1", start));
    cluster.apply_ok("system", post(&[matter("M-1", "recorder", start)], true));
    let is_asked = |cluster: &mut Cluster, number| {
        let query = Query { unlabelled: true, mine: true, ..Query::default() };
        let under = SessionRight::StandingView(item_id(9), "补标注".to_owned());
        let view = BeginSession { session: session_id(number), under, registered: Default::default() };
        [
            searches::search_in_every_mode(cluster, "recorder", &query).contains(&9),
            cluster.apply_as("custodian", view.into()).is_ok(),
        ]
    };
    assert_eq!(is_asked(&mut cluster, 1), [false; 2]);
    cluster.apply_ok("recorder", attach("M-1", Some("不属于")));
    assert_eq!(is_asked(&mut cluster, 2), [true, false]);
    for name in cluster.item_row(9).labels.into_keys() {
        cluster.apply_ok("recorder", LabelItem { item: item_id(9), name, value: "巡查".to_owned() }.into());
    }
    assert_eq!(is_asked(&mut cluster, 3), [false; 2]);
}

#[test]
fn a_blank_label_of_a_matter_counts_as_none() {
    let (mut cluster, said) = cluster_with_tagged_recording();
    cluster.apply_ok("system", post(&[Matter { labels: fields(&[("content", ""), ("source", " ")]), ..said }], true));
    assert_eq!(
        (newest_label_value(&cluster, "content").as_str(), cluster.item_row(9).labels.get("source")),
        ("占道经营", None)
    );
}

#[test]
fn a_log_is_matched_to_no_matter_by_itself_whatever_its_sender_says() {
    let (mut cluster, start) = cluster_with_docked_camera();
    cluster.apply_ok("system", post(&[matter("M-1", "recorder", start)], true));

    let Command::SealOriginal(mut log) = seal_recording_command(9, "D1", start) else { unreachable!("it seals") };
    "MOV1.gps".clone_into(&mut log.open.description.file_name);
    cluster.apply_ok("station", log.into());
    assert_eq!(cases_of(&cluster, 9), [""; 0]);
}
