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
    organisation::register::{AddDevice, NoteRefusal, RegisterPrincipal, RevokePrincipal},
    request::{
        mandate::GiveMandate,
        session::{BeginSession, SessionRight},
    },
    search::Query,
    tagging::{doubts::AnswerDoubts, post::PostMatters},
};
use strongroom_profile::{act::Act, equipment::DeviceType, inbox::Kind};
use strongroom_types::{Reason, Role, UnixMillis};

use crate::{
    cases,
    chains::standing,
    devices::{accept, dock, held, issue, staffed},
    fixture::{Cluster, DAY, HOUR, MINUTE, START, created, fields, id, item, key, session, small, unit},
    inboxes::told,
    removals,
    samples::{self, docking, opening},
    searches, traces,
};

/// An hour's work of one officer, with a case of the same number.
pub(crate) fn matter(number: &str, officer: &str, start: UnixMillis) -> Matter {
    Matter {
        activity: id(number),
        unit: id("U1"),
        kind: "site_inspection".to_owned(),
        officers: vec![Officer { name: officer.to_owned(), certificate: format!("ZF-{officer}") }],
        start,
        end: start.plus_ms(HOUR),
        place: "南门市场".to_owned(),
        title: "占道经营".to_owned(),
        party: "无特定相对人".to_owned(),
        case: Some(id(number)),
        labels: fields(&[("content", "现场检查")]),
        trusts_clocks: false,
    }
}

pub(crate) fn post(matters: &[Matter], is_complete: bool) -> Command {
    PostMatters { matters: matters.to_vec(), is_complete }.into()
}

/// Forty minutes from a time on the camera's clock.
pub(crate) fn recording(number: u8, camera: &str, shown: UnixMillis) -> Command {
    let mut seal = small(number, "U1");
    seal.open.description = Description {
        device: id(camera),
        recorded_start: shown,
        recorded_end: shown.plus_ms(40 * MINUTE),
        activity: None,
        ..seal.open.description
    };
    Command::SealOriginal(seal)
}

pub(crate) fn answer(number: u8, activity: Option<&str>) -> Command {
    AnswerDoubts { items: vec![item(number)], activity: activity.map(id) }.into()
}

fn cases_of(cluster: &Cluster, number: u8) -> Vec<String> {
    let bound = case::ever_of_item(&cluster.rows, item(number)).expect("reads");
    bound.into_iter().map(|(case, _)| case.id.to_string()).collect()
}

fn activities_of(cluster: &Cluster, number: u8) -> Vec<String> {
    let current = shared::current_activities(&cluster.rows, item(number), &cluster.item(number)).expect("reads");
    current.into_iter().map(|activity| activity.to_string()).collect()
}

fn doubt(cluster: &Cluster, number: u8) -> Option<Doubt> {
    DOUBTS.read(&cluster.rows, &(unit("U1"), item(number))).expect("reads").map(|doubt| doubt.why)
}

/// The recorder has had D1 since an hour after the start, and docks it after six. Answers when their matter began.
pub(crate) fn docked() -> (Cluster, UnixMillis) {
    let mut cluster = held();
    cluster.pass(5 * HOUR);
    cluster.done("station", dock(0, 1));
    (cluster, START.plus_ms(3 * HOUR))
}

/// With recording 9 bound to M-1.
pub(crate) fn tagged() -> (Cluster, Matter) {
    let (mut cluster, start) = docked();
    let said = matter("M-1", "recorder", start);
    cluster.done("station", recording(9, "D1", start));
    cluster.done("system", post(std::slice::from_ref(&said), true));
    assert_eq!(cases_of(&cluster, 9), ["M-1"]);
    (cluster, said)
}

#[test]
fn a_recording_is_tagged_in_the_name_of_the_system_whichever_comes_first() {
    for is_matter_first in [true, false] {
        let (mut cluster, start) = docked();
        let mut steps =
            [("station", recording(9, "D1", start)), ("system", post(&[matter("M-1", "recorder", start)], false))];
        steps.rotate_left(usize::from(is_matter_first));
        steps.into_iter().for_each(|(who, command)| drop(cluster.done(who, command)));
        assert_eq!((activities_of(&cluster, 9), cases_of(&cluster, 9)), (vec!["M-1".to_owned()], Vec::new()));
        cluster.pass(DAY);
        assert_eq!(cases_of(&cluster, 9), ["M-1"], "the wait for overlapping matters is over");

        let of_item = cluster.records.iter().filter(|record| record.items == [item(9)] && record.act != Act::ItemSeal);
        let named: Vec<_> = of_item.map(|record| (record.act, record.stamp.principal.clone())).collect();
        assert_eq!(named, [Act::ActivityAttach, Act::ItemLabel, Act::CaseBind].map(|act| (act, Some(id("system")))));
        let records = cluster.records.len();
        assert_eq!(cluster.done("system", post(&[matter("M-1", "recorder", start)], true)), Answer::Changed(0));
        assert_eq!(cluster.records.len(), records, "the same export does nothing");
    }
}

#[test]
fn a_matter_that_overlaps_within_the_wait_leaves_the_case_to_the_officer() {
    let (mut cluster, start) = docked();
    cluster.done("station", recording(9, "D1", start));
    cluster.done("system", post(&[matter("M-1", "recorder", start)], false));
    cluster.pass(HOUR);
    cluster.done("system", post(&[matter("M-2", "recorder", start.plus_ms(5 * MINUTE))], false));
    cluster.pass(2 * DAY);
    assert_eq!((doubt(&cluster, 9), cases_of(&cluster, 9)), (Some(Doubt::Overlap), Vec::new()));
    assert_eq!(told(&cluster, Kind::ConfirmMatches), "recorder");

    cluster.refused("system", answer(9, Some("M-2")), Reason::RoleNotAllowed);
    cluster.refused("recorder-2", answer(9, Some("M-2")), Reason::WrongState);
    cluster.refused("custodian-u2", answer(9, Some("M-2")), Reason::OutsideUnit);
    cluster.refused("recorder", answer(9, Some("A-7")), Reason::InvalidArgument);
    cluster.done("recorder", answer(9, Some("M-2")));
    assert_eq!([activities_of(&cluster, 9), cases_of(&cluster, 9)], [["M-2"]; 2]);
    cluster.done("system", post(&[matter("M-3", "recorder", start)], true));
    assert_eq!((doubt(&cluster, 9), cases_of(&cluster, 9)), (None, vec!["M-2".to_owned()]), "a person's answer stands");
    assert_eq!(told(&cluster, Kind::ConfirmMatches), "");
}

#[test]
fn what_is_not_certain_is_not_bound() {
    let is_left = |mut cluster: Cluster, start: UnixMillis, shown: UnixMillis, why: Doubt| {
        cluster.done("system", post(&[matter("M-1", "recorder", start)], true));
        cluster.done("station", recording(9, "D1", shown));
        cluster.pass(2 * DAY);
        assert_eq!((doubt(&cluster, 9), cases_of(&cluster, 9)), (Some(why), Vec::new()));
        cluster.done("recorder", answer(9, None));
        assert_eq!((doubt(&cluster, 9), activities_of(&cluster, 9)), (None, Vec::new()));
    };
    let (cluster, start) = docked();
    is_left(cluster, start, start.plus_ms(45 * MINUTE), Doubt::Outside);
    let mut never_docked = held();
    never_docked.pass(5 * HOUR);
    is_left(never_docked, start, start, Doubt::Clock);
    let mut signed_for_later = staffed();
    signed_for_later.done("custodian", issue("recorder"));
    signed_for_later.pass(6 * HOUR);
    signed_for_later.done("recorder", accept());
    signed_for_later.done("station", dock(0, 1));
    is_left(signed_for_later, start, start, Doubt::Holder);
}

#[test]
fn a_bad_matter_is_named_and_none_of_its_list_is_entered() {
    let (mut cluster, start) = docked();
    let good = matter("M-1", "recorder", start);
    let second = || matter("M-2", "recorder", start.plus_ms(2 * HOUR));
    cluster.done("legal", cases::open("C-U2", "U2"));
    for (bad, reason) in [
        (Matter { end: start, ..second() }, Reason::InvalidArgument),
        (matter("M-2", "recorder", UnixMillis(start.0 / 1000)), Reason::InvalidArgument),
        (Matter { case: Some(id("未立案")), ..second() }, Reason::InvalidArgument),
        (Matter { case: Some(id("-1")), ..second() }, Reason::InvalidArgument),
        (Matter { case: Some(id("3.50203e+17")), ..second() }, Reason::InvalidArgument),
        (Matter { case: Some(id("C-1、C-2")), ..second() }, Reason::InvalidArgument),
        (matter("M-2", "nobody", start), Reason::NotFound),
        (Matter { case: Some(id("C-U2")), ..second() }, Reason::OutsideUnit),
    ] {
        let refusal = cluster.refused("system", post(&[good.clone(), bad], true), reason);
        assert!(refusal.message.english().contains("M-2"), "{refusal:?}");
    }
    assert_eq!(ACTIVITIES.read(&cluster.rows, &id("M-1")).expect("reads"), None);
}

#[test]
fn nothing_that_a_system_corrects_shortens_retention() {
    let (cluster, said) = tagged();
    let kept = cluster.kept(9);
    for corrected in [
        Matter { case: None, ..said.clone() },
        Matter { case: Some(id("C-2")), ..said.clone() },
        Matter { start: START.plus_ms(-DAY), end: START.plus_ms(HOUR - DAY), ..said.clone() },
        matter("M-1", "recorder-2", said.start),
    ] {
        let mut cluster = cluster.clone();
        assert_eq!(cluster.done("system", post(std::slice::from_ref(&corrected), true)), Answer::Changed(1));
        cluster.pass_months(12);
        let now = cluster.kept(9);
        assert!(kept.iter().all(|keeps| now.contains(keeps)), "{corrected:?}: {now:?}");
        assert!(cluster.refusal_to_dispose(9).is_some(), "{corrected:?}");
    }
}

#[test]
fn nothing_that_a_system_says_opens_footage() {
    for over in ["own-activity", "own-case"] {
        let mut create = created();
        create.profiles[0] = create.profiles[0].replacen("over = \"unit\"", &format!("over = \"{over}\""), 1);
        let mut cluster = Cluster::from(create);
        cluster.done("recorder", cases::open("M-1", "U1"));
        cluster.done("custodian", issue("recorder"));
        cluster.done("recorder", accept());
        cluster.pass(5 * HOUR);
        cluster.done("station", dock(0, 1));
        cluster.done("system", post(&[matter("M-1", "recorder", START.plus_ms(HOUR))], true));
        cluster.done("station", recording(9, "D1", START.plus_ms(HOUR)));
        assert_eq!(cases_of(&cluster, 9), ["M-1"]);
        cluster.refused("recorder", standing(1, 9), Reason::ApprovalMissing);
        cluster.refused("system", standing(1, 9), Reason::RoleNotAllowed);
    }
    let roles = vec![Role::System, Role::Legal];
    let both = RegisterPrincipal { principal: id("both"), key: key("both"), roles, unit: None };
    Cluster::new().refused("security", both.into(), Reason::RoleNotAllowed);
}

#[test]
fn the_matters_of_a_revoked_system_go_to_the_officer() {
    let (mut cluster, start) = docked();
    cluster.done("system", post(&[matter("M-1", "recorder", start)], true));
    cluster.done("security", RevokePrincipal { principal: id("system"), reason: "密钥泄露".to_owned() }.into());
    cluster.done("station", recording(9, "D1", start));
    assert_eq!((doubt(&cluster, 9), cases_of(&cluster, 9)), (Some(Doubt::Refused), Vec::new()));
    cluster.done("recorder", answer(9, Some("M-1")));
    assert_eq!((doubt(&cluster, 9), cases_of(&cluster, 9)), (None, vec!["M-1".to_owned()]));
}

const OFFICERS: [&str; 3] = ["recorder", "recorder-2", "recorder-3"];
const CAMERAS: [&str; 3] = ["D1", "D2", "D3"];
/// Some are as long as from one matter to the next, so that the uncorrected time fits a wrong matter.
const OFFSETS: [i64; 7] = [0, 2 * HOUR, 17_000, -2 * HOUR, 47 * MINUTE, 0, -8 * HOUR];

fn pass_camera(cluster: &mut Cluster, camera: &str, (way, from): (Way, &str), to: &str) {
    let (accessories, content, un_ingested) = (String::new(), "无".to_owned(), (way == Way::HandOver).then_some(0));
    cluster.done(
        from,
        OfferDevice { device: id(camera), way, to: Some(id(to)), accessories, content, un_ingested }.into(),
    );
    cluster.done(to, AnswerOffer { device: id(camera), declined: None }.into());
}

/// All three officers have their matters at the same hours, so a wrong holder gives a wrong case.
#[test]
fn in_a_month_no_recording_gets_a_wrong_case_and_nine_in_ten_need_no_officer() {
    let mut cluster = staffed();
    let roles = vec![Role::Recorder];
    let third = RegisterPrincipal { principal: id(OFFICERS[2]), key: key(OFFICERS[2]), roles, unit: None };
    cluster.done("security", third.into());
    for (camera, officer) in CAMERAS.into_iter().zip(OFFICERS) {
        if camera != "D1" {
            let (device_type, brand_model) = (DeviceType::Bwc, "X1".to_owned());
            let added = AddDevice { device: id(camera), unit: id("U1"), device_type, brand_model, asset: None };
            cluster.done("custodian", added.into());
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
            cluster.pass(2 * HOUR);
        }
        if day % 2 == 0 {
            cluster.done("system", post(&std::mem::take(&mut matters), false));
        }
        for (camera, card) in cards.into_iter().enumerate().filter(|_| is_at_work) {
            let offset_ms = OFFSETS[(day + 2 * camera) % OFFSETS.len()];
            // Once the station cannot read a clock, which is two hours fast.
            let measured = Docking { offset_ms: ((day, camera) != (8, 0)).then_some(offset_ms), ..docking(0, 3) };
            cluster.done("station", DockDevice { device: id(CAMERAS[camera]), docking: measured }.into());
            for (number, start) in card {
                cluster.done("station", recording(number, CAMERAS[camera], start.plus_ms(offset_ms)));
            }
        }
        cluster.pass(18 * HOUR);
        matters.append(&mut late);
        cluster.done("system", post(&matters, false));
    }
    cluster.pass(DAY);

    let asked = cluster.records.iter().filter(|record| record.act == Act::MatterDoubt);
    let causes: BTreeSet<_> = asked.filter_map(|record| record.text(Fact::Cause)).collect();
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
    AttachItem { activity: id(activity), item: item(9), phase: None, angle: None, detach: detach.map(str::to_owned) }
        .into()
}

#[test]
fn a_number_that_went_to_another_case_binds_nothing_to_that_case() {
    let (mut cluster, start) = docked();
    let said = matter("M-1", "recorder", start);
    cluster.done("system", post(std::slice::from_ref(&said), true));
    cluster.done("legal", RenumberCase { case: id("M-1"), number: id("C-9"), reason: "案号有误".to_owned() }.into());
    let next = Matter { case: Some(id("M-1")), ..matter("M-2", "recorder", START) };
    cluster.refused("system", post(&[next], true), Reason::NotFound);
    assert_eq!(cluster.done("system", post(&[said], true)), Answer::Changed(0));
    cluster.done("legal", cases::open("M-1", "U1"));
    cluster.done("station", recording(9, "D1", start));
    assert_eq!(cases_of(&cluster, 9), ["C-9"]);
}

#[test]
fn what_others_say_of_a_recording_keeps_the_system_from_binding_it() {
    let start = docked().1;
    let joint = Matter { unit: id("U4"), ..matter("M-2", "recorder", start) };
    for (steps, why) in [
        (vec![("system", post(&[joint], false))], Doubt::Overlap),
        (
            vec![
                ("recorder", Command::OpenActivity(Box::new(opening("A-1", "U1")))),
                ("recorder", attach("A-1", None)),
            ],
            Doubt::Overlap,
        ),
        (vec![("legal", removals::restrict(9, RestrictionKind::NonDuty))], Doubt::Restricted),
    ] {
        let mut cluster = docked().0;
        cluster.done("station", recording(9, "D1", start));
        cluster.done("system", post(&[matter("M-1", "recorder", start)], false));
        steps.into_iter().for_each(|(who, command)| drop(cluster.done(who, command)));
        cluster.pass(2 * DAY);
        assert_eq!((doubt(&cluster, 9), cases_of(&cluster, 9)), (Some(why), Vec::new()));
    }
}

#[test]
fn a_binding_that_turns_out_wrong_is_told_to_the_head_of_the_unit() {
    let is_told = |cluster: &Cluster| {
        let notices = NOTICES.scan(&cluster.rows, &unit("U1"), None, 100).expect("reads");
        format!("{notices:?}").contains("BINDING_TO_CORRECT")
    };
    let (cluster, said) = tagged();
    assert!(!is_told(&cluster));
    let other_case = post(&[Matter { case: Some(id("C-2")), ..said }], true);
    for (who, command) in [("recorder", attach("M-1", Some("不属于"))), ("system", other_case)] {
        let mut cluster = cluster.clone();
        cluster.done(who, command);
        assert!(is_told(&cluster), "{who}");
    }
    let mut cluster = cluster;
    cluster.done("system", post(&[matter("M-2", "recorder", START)], true));
    cluster.done("recorder", attach("M-2", None));
    assert_eq!(doubt(&cluster, 9), Some(Doubt::Changed));
    cluster.done("recorder", answer(9, Some("M-2")));
    assert!(is_told(&cluster) && doubt(&cluster, 9).is_none());
}

#[test]
fn no_older_replica_is_sent_an_act_or_a_role_that_it_cannot_decode() {
    let of = |act| {
        let mut notes = samples::of_nodes().into_iter().filter_map(|sample| match sample {
            Command::NoteRefusal(note) => Some(Command::NoteRefusal(NoteRefusal { act, ..note })),
            _ => None,
        });
        notes.next().expect("a sample").first_rules().0
    };
    assert_eq!([Act::ItemShow, Act::HolderList, Act::EventList].map(of), [1, 5, 5]);
    let gives = samples::of_clients().into_iter().filter_map(|sample| match sample {
        Command::GiveMandate(give) => Some(Command::GiveMandate(GiveMandate { role: Role::System, ..give })),
        _ => None,
    });
    assert_eq!(gives.map(|give| give.first_rules().0).min(), Some(5));
}

#[test]
fn a_recording_has_the_required_labels_of_its_matter_as_long_as_it_is_in_it() {
    let (mut cluster, start) = docked();
    let mut said = Matter { labels: BTreeMap::new(), ..matter("M-1", "recorder", start) };
    said.officers.extend(matter("M-1", "recorder-2", start).officers);
    cluster.done("station", recording(9, "D1", start));
    cluster.done("system", post(std::slice::from_ref(&said), false));
    let content = |cluster: &Cluster| Some(cluster.item(9).labels.get("content")?.last()?.value.clone());
    assert_eq!(content(&cluster).as_deref(), Some("占道经营"));
    said.officers.reverse();
    assert_eq!(cluster.done("system", post(&[said], false)), Answer::Changed(0), "the order is no correction");
    cluster.done("recorder", attach("M-1", Some("不属于")));
    assert_eq!(content(&cluster).as_deref(), Some(""));
}

#[test]
fn a_recording_that_moves_to_another_systems_matter_gets_its_labels() {
    for (blanked_by, wanted) in [(None, "处警"), (Some("legal"), "")] {
        let (mut cluster, said) = tagged();
        let roles = vec![Role::System];
        let other = RegisterPrincipal { principal: id("dispatch"), key: key("dispatch"), roles, unit: None };
        cluster.done("security", other.into());
        if let Some(who) = blanked_by {
            cluster.done(who, LabelItem { item: item(9), name: "content".to_owned(), value: String::new() }.into());
        }
        let rival = Matter { labels: fields(&[("content", "处警")]), ..matter("M-2", "recorder", said.start) };
        cluster.done("dispatch", post(&[rival], true));
        cluster.done("recorder", answer(9, Some("M-2")));
        let content = cluster.item(9).labels["content"].last().map(|label| label.value.clone());
        assert_eq!((activities_of(&cluster, 9), content), (vec!["M-2".to_owned()], Some(wanted.to_owned())));
    }
}

#[test]
fn a_recording_loses_the_labels_of_a_matter_that_was_corrected_away_from_it() {
    let (mut cluster, said) = tagged();
    cluster.done("system", post(&[Matter { labels: fields(&[("source", "举报")]), ..said.clone() }], true));
    let moved = Matter { start: START, end: START.plus_ms(HOUR), labels: fields(&[("content", "巡查")]), ..said };
    cluster.done("system", post(&[moved], true));
    cluster.done("recorder", answer(9, None));
    let newest = |name| cluster.item(9).labels[name].last().is_some_and(|label| label.value.is_empty());
    assert_eq!(["content", "source"].map(newest), [true; 2]);
}

#[test]
fn footage_that_comes_back_is_not_bound_to_a_case_that_was_ruled_out() {
    for named in [None, Some("M-1")] {
        let (mut cluster, start) = docked();
        let Command::SealOriginal(mut seal) = recording(9, "D1", start) else { panic!("it seals") };
        seal.open.description.activity = named.map(id);
        cluster.done("station", seal.clone().into());
        let said = matter("M-1", "recorder", start);
        cluster.done("system", post(&[Matter { case: None, ..said.clone() }], false));
        cluster.done("recorder", attach("M-1", Some("不属于")));
        cluster.done("system", post(&[said], true));
        traces::bring_back(&mut cluster, seal);
        assert_eq!((activities_of(&cluster, 10).pop().as_deref(), cases_of(&cluster, 10)), (named, Vec::new()));
    }
}

#[test]
fn a_label_that_two_systems_share_goes_with_the_last_of_their_matters() {
    let (mut cluster, said) = tagged();
    let other = RegisterPrincipal { principal: id("other"), key: key("other"), roles: vec![Role::System], unit: None };
    cluster.done("security", other.into());
    cluster.done("other", post(&[matter("M-2", "recorder", said.start)], true));
    for (command, wanted) in [(answer(9, Some("M-2")), "现场检查"), (attach("M-2", Some("不属于")), "")] {
        cluster.done("recorder", command);
        assert_eq!(cluster.item(9).labels["content"].last().map(|label| label.value.as_str()), Some(wanted));
    }
}

fn newest(cluster: &Cluster, name: &str) -> String {
    cluster.item(9).labels[name].last().expect("a value").value.clone()
}

#[test]
fn a_label_that_a_correction_drops_goes_with_the_last_matter_that_has_it() {
    let (mut cluster, said) = tagged();
    let plain = [said, matter("M-2", "recorder", START)];
    let sourced =
        plain.clone().map(|it| Matter { labels: fields(&[("source", "举报"), ("content", "现场检查")]), ..it });
    cluster.done("system", post(&sourced, true));
    cluster.done("recorder", attach("M-2", None));
    for (corrected, wanted) in plain.into_iter().zip(["举报", ""]) {
        cluster.done("system", post(&[corrected], true));
        assert_eq!([newest(&cluster, "source"), newest(&cluster, "content")], [wanted, "现场检查"]);
    }
}

#[test]
fn two_matters_of_a_recording_do_not_overwrite_each_other() {
    let (mut cluster, _) = tagged();
    let second = Matter { labels: fields(&[("content", "复查")]), ..matter("M-2", "recorder", START) };
    cluster.done("system", post(&[second], true));
    cluster.done("recorder", attach("M-2", None));
    cluster.done("system", post(&[matter("M-3", "recorder", START)], true));
    let values: Vec<_> = cluster.item(9).labels["content"].iter().map(|label| label.value.clone()).collect();
    assert_eq!(values, ["现场检查", "复查"], "each is there once, for a hold by query to find");
    cluster.done("recorder", attach("M-2", Some("不属于")));
    assert_eq!(newest(&cluster, "content"), "现场检查");
}

#[test]
fn the_labels_that_went_with_a_matter_are_asked_for_but_open_no_view() {
    let (mut cluster, start) = docked();
    cluster.done("custodian", recording(9, "D1", start));
    cluster.done("system", post(&[matter("M-1", "recorder", start)], true));
    let is_asked = |cluster: &mut Cluster, number| {
        let query = Query { unlabelled: true, mine: true, ..Query::default() };
        let under = SessionRight::StandingView(item(9), "补标注".to_owned());
        let view = BeginSession { session: session(number), under, registered: Default::default() };
        [searches::found(cluster, "recorder", &query).contains(&9), cluster.by("custodian", view.into()).is_ok()]
    };
    assert_eq!(is_asked(&mut cluster, 1), [false; 2]);
    cluster.done("recorder", attach("M-1", Some("不属于")));
    assert_eq!(is_asked(&mut cluster, 2), [true, false]);
    for name in cluster.item(9).labels.into_keys() {
        cluster.done("recorder", LabelItem { item: item(9), name, value: "巡查".to_owned() }.into());
    }
    assert_eq!(is_asked(&mut cluster, 3), [false; 2]);
}

#[test]
fn a_blank_label_of_a_matter_counts_as_none() {
    let (mut cluster, said) = tagged();
    cluster.done("system", post(&[Matter { labels: fields(&[("content", ""), ("source", " ")]), ..said }], true));
    assert_eq!((newest(&cluster, "content").as_str(), cluster.item(9).labels.get("source")), ("占道经营", None));
}

#[test]
fn a_log_is_matched_to_no_matter_by_itself_whatever_its_sender_says() {
    let (mut cluster, start) = docked();
    cluster.done("system", post(&[matter("M-1", "recorder", start)], true));
    let cases = crate::recordings::before_and_now(&cluster, |cluster| {
        let Command::SealOriginal(mut log) = recording(9, "D1", start) else { unreachable!("it seals") };
        "MOV1.gps".clone_into(&mut log.open.description.file_name);
        cluster.done("station", log.into());
        cases_of(cluster, 9)
    });
    assert_eq!(cases, [vec!["M-1"], vec![]]);
}
