//! Every agency is cited its own text: what the cluster does for all of them is refused and recorded by the article of the
//! one that it is done for, or by a general rule where that text says nothing.

use strongroom_custody::{
    Command,
    field::{
        activity::row::{Moment, OpenActivity, SetMoment},
        deadline,
        device::row::{DockDevice, Docking, ReportFault, ReportLoss},
        exemption::{ConsentOffice, RecordExemption},
        keeper::NameKeeper,
        long_term::TriggerActivity,
    },
    ingest::label::LabelActivity,
    organisation::register::AddDevice,
};
use strongroom_profile::{Profile, equipment::DeviceType, topic::Topic};
use strongroom_types::{Cite, Reason, Refusal};

use crate::{
    fixture::{Cluster, START, item_id, parse_id},
    interruptions::cluster_with_gap_under_profile,
    samples::activity_opening,
};

const QIDONG: &str = include_str!("../../../../profiles/qidong-chengguan.toml");
const RENFANG: &str = include_str!("../../../../profiles/renfang.toml");
const SHIER: &str = include_str!("../../../../profiles/shier-shi-zhujian.toml");
const XIAMEN: &str = include_str!("../../../../profiles/xiamen-chengguan.toml");
const NEIQIU: &str = include_str!("../../../../profiles/neiqiu-weijian.toml");
/// Each text with the beginning of its rule ids.
const TEXTS: [(&str, &str); 5] =
    [(QIDONG, "R-000-"), (RENFANG, "R-001-"), (SHIER, "R-002-"), (XIAMEN, "R-003-"), (NEIQIU, "R-004-")];

/// A cluster with unit U5 under a text, and a device of it.
fn cluster_under_profile(toml: &str) -> Cluster {
    let mut cluster = Cluster::with_extra_profile(toml);
    let device = AddDevice {
        device: parse_id("D5"),
        unit: parse_id("U5"),
        device_type: DeviceType::Bwc,
        brand_model: "X1".to_owned(),
        asset: None,
    };
    cluster.apply_ok("custodian", Command::AddDevice(device));
    cluster
}

fn rule_cited_for_missing_field(cluster: &mut Cluster, by: &str, command: Command) -> String {
    cluster.assert_refused(by, command, Reason::FieldMissing).rule
}

fn blank_loss_report() -> Command {
    Command::ReportLoss(ReportLoss { device: parse_id("D5"), noticed_at: START, circumstances: " ".to_owned() })
}

fn blank_fault_report() -> Command {
    let (fault, reported_to) = (" ".to_owned(), "x".to_owned());
    Command::ReportFault(ReportFault { device: parse_id("D5"), found_at: START, fault, reported_to })
}

fn dock_device_command() -> Command {
    let docking = Docking {
        offset_ms: Some(0),
        at_station: None,
        against: String::new(),
        battery_percent: None,
        free_bytes: None,
        un_ingested: 0,
        shows_time: None,
    };
    Command::DockDevice(DockDevice { device: parse_id("D5"), docking })
}

fn name_keeper_command() -> Command {
    let (unit, principal) = (parse_id("U5"), parse_id("archivist"));
    Command::NameKeeper(NameKeeper { unit, principal, device: None, from: None, until: None })
}

#[test]
fn devices_are_refused_by_the_article_of_their_own_agency() {
    for (toml, custody, faults, check, custodian) in [
        (QIDONG, "R-000-3", "B10", "R-000-7", "R-000-3"),
        (RENFANG, "R-001-9", "R-001-16", "R-001-11", "R-001-9"),
        (SHIER, "B10", "B10", "R-002-5", "B10"),
        (XIAMEN, "R-003-6a", "B10", "G4", "B10"),
        (NEIQIU, "R-004-14", "R-004-13", "R-004-10", "R-004-9"),
    ] {
        let mut cluster = cluster_under_profile(toml);
        assert_eq!(cluster.last_record().rule, custody, "the register begins by it");
        assert_eq!(rule_cited_for_missing_field(&mut cluster, "custodian", blank_loss_report()), custody);
        assert_eq!(rule_cited_for_missing_field(&mut cluster, "custodian", blank_fault_report()), faults);
        assert_eq!(rule_cited_for_missing_field(&mut cluster, "station", dock_device_command()), check);
        assert_eq!(cluster.assert_refused("unit-head", name_keeper_command(), Reason::InvalidArgument).rule, custodian);
    }
}

#[test]
fn activities_are_refused_by_the_article_of_their_own_agency() {
    type Change = fn(&mut OpenActivity);
    let no_kind: Change = |opening| opening.kind = " ".to_owned();
    let no_place: Change = |opening| opening.place.clear();
    let no_number: Change = |opening| opening.officers[0].certificate.clear();
    for (toml, kind, kinds, archive, certificates) in [
        (QIDONG, "site_inspection", "R-000-14", "R-000-20", "B10"),
        (RENFANG, "any", "B10", "B10", "B10"),
        (SHIER, "service", "R-002-6", "B10", "R-002-8"),
        (XIAMEN, "service", "R-003-2", "B10", "R-003-4"),
        (NEIQIU, "complaint", "R-004-5", "B10", "B10"),
    ] {
        let mut cluster = cluster_under_profile(toml);
        for (change, rule) in [(no_kind, kinds), (no_place, archive), (no_number, certificates)] {
            let mut opening = OpenActivity { kind: kind.to_owned(), ..activity_opening("A-5", "U5") };
            change(&mut opening);
            assert_eq!(
                rule_cited_for_missing_field(&mut cluster, "recorder", Command::OpenActivity(Box::new(opening))),
                rule,
                "{kind}"
            );
        }
    }
}

#[test]
fn what_may_go_unrecorded_is_what_each_text_names() {
    let exempt = |cause: &str, legal_basis: &str, consented_by: &str| {
        Command::RecordExemption(Box::new(RecordExemption {
            activity: parse_id("A-9"),
            text: "x".to_owned(),
            legal_basis: legal_basis.to_owned(),
            consented_by: consented_by.to_owned(),
            consent_office: ConsentOffice::CaseUnit,
            consented_at: START,
            work_record: None,
            reported_to: String::new(),
            cause: cause.to_owned(),
        }))
    };
    for (toml, kind, cause, basis, consent, expected, rule) in [
        (QIDONG, "site_inspection", "evidence_need", "", "王五", None, "R-000-16"),
        (QIDONG, "site_inspection", "evidence_need", "", "", Some(Reason::FieldMissing), "R-000-16"),
        (QIDONG, "site_inspection", "secrecy", "x", "王五", Some(Reason::InvalidArgument), "R-000-16"),
        (RENFANG, "巡查", "force_majeure", "x", "王五", Some(Reason::InvalidArgument), "R-001-10"),
        (SHIER, "service", "secrecy", "第七条（一）", "", None, "R-002-7"),
        (SHIER, "service", "secrecy", "", "", Some(Reason::FieldMissing), "R-002-7"),
        (SHIER, "service", "force_majeure", "x", "", Some(Reason::InvalidArgument), "R-002-7"),
        (XIAMEN, "service", "bad_weather", "", "", None, "R-003-6b"),
        (XIAMEN, "service", "evidence_need", "", "", Some(Reason::InvalidArgument), "R-003-6b"),
        (NEIQIU, "complaint", "force_majeure", "", "王五", None, "R-004-8"),
        (NEIQIU, "complaint", "urgent", "", "王五", Some(Reason::InvalidArgument), "R-004-8"),
    ] {
        let mut cluster = cluster_with_gap_under_profile(toml, kind);
        let command = exempt(cause, basis, consent);
        match expected {
            None => {
                cluster.apply_ok("recorder", command);
                assert_eq!(cluster.last_record().rule, rule, "{cause}");
            }
            Some(reason) => {
                let refusal: Refusal = cluster.assert_refused("recorder", command, reason);
                assert_eq!(refusal.rule, rule, "{cause}: {refusal:?}");
            }
        }
    }
}

/// 写明无法使用的原因和依据，报局主管领导: whoever is asked for a name reads whose it is.
#[test]
fn a_work_record_says_to_whom_it_was_reported_r_002_7() {
    let mut cluster = cluster_with_gap_under_profile(SHIER, "service");
    let command = Command::RecordExemption(Box::new(RecordExemption {
        activity: parse_id("A-9"),
        text: "x".to_owned(),
        legal_basis: "第七条（一）".to_owned(),
        consented_by: String::new(),
        consent_office: ConsentOffice::CaseUnit,
        consented_at: START,
        work_record: Some(item_id(1)),
        reported_to: " ".to_owned(),
        cause: "secrecy".to_owned(),
    }));
    let refusal = cluster.assert_refused("recorder", command, Reason::FieldMissing);
    assert_eq!(
        (refusal.rule.as_str(), refusal.remedy.render_english().as_str()),
        ("R-002-7", "the text names: 局主管领导")
    );
}

/// Whatever a profile cites is of its own text.
#[test]
fn no_profile_cites_the_text_of_another_agency() {
    for (toml, own) in TEXTS {
        let profile = Profile::from_toml(toml).expect("a profile");
        let deadlines = deadline::from_profile(&profile);
        let sections = [
            Cite::from_rule_id(&deadlines.rule),
            profile.ingest_citation(),
            profile.labels_citation(),
            profile.exemption_citation(),
            profile.interruption_citation(),
            profile.activity_kinds_citation(),
            profile.unspecified_floor_citation(),
        ];
        for Cite { rule, .. } in sections.into_iter().chain(Topic::ALL.map(|topic| profile.citation_for_topic(topic))) {
            assert!(rule.starts_with(own) || !rule.starts_with("R-"), "{} cites {rule}", profile.name);
        }
    }
    let silent =
        Profile::from_toml("name = \"silent\"\nagency = \"某局\"\n[floor]\nunspecified = true\n").expect("a profile");
    assert_eq!(deadline::from_profile(&silent).rule, "C1", "what no text says is not cited from one that does");
}

#[test]
fn a_topic_that_there_is_not_is_told_by_its_line() {
    let toml = format!("{RENFANG}\n[articles.weather]\nrule = \"R-001-1\"\narticle = \"\"\n");
    let mistakes = Profile::from_toml(&toml).expect_err("there is no such topic").to_string();
    assert!(mistakes.contains("articles.weather") && mistakes.contains("device-custody"), "{mistakes}");
}

/// One id stands for several sentences. Whoever is refused reads the one that refuses, and not the first of that id.
#[test]
fn a_refusal_quotes_the_sentence_that_it_rests_on() {
    let visit = |kind: &str| {
        Command::OpenActivity(Box::new(OpenActivity { kind: kind.to_owned(), ..activity_opening("A-5", "U5") }))
    };
    let trigger = |code: &str| {
        let (activity, code, basis) = (parse_id("A-5"), code.to_owned(), "12345工单".to_owned());
        Command::TriggerActivity(TriggerActivity { activity, code, basis })
    };
    let returned = || {
        Command::SetMoment(SetMoment {
            activity: parse_id("A-5"),
            moment: Moment::ReturnedToUnit,
            at: START,
            reason: String::new(),
            delay: Some("堵车".to_owned()),
        })
    };
    let label = || {
        let (activity, name, value) = (parse_id("A-5"), "content".to_owned(), "占道经营".to_owned());
        Command::LabelActivity(LabelActivity { activity, name, value })
    };
    for (toml, kind, by, command, rule, sentence) in [
        (QIDONG, "site_inspection", "custodian", label(), "R-000-20", "按照部门名称"),
        (QIDONG, "site_inspection", "unit-head", trigger("complaint"), "R-000-21b", "有下列情形之一的"),
        (QIDONG, "site_inspection", "recorder", returned(), "R-000-19", "连续工作、异地执法"),
        (QIDONG, "site_inspection", "recorder", visit("picnic"), "R-000-14", "对下列执法行为的实施过程"),
        (QIDONG, "site_inspection", "custodian", blank_loss_report(), "R-000-3", "配件上交后"),
        (QIDONG, "site_inspection", "unit-head", name_keeper_command(), "R-000-3", "谁使用、谁保管、谁负责"),
        (NEIQIU, "complaint", "custodian", blank_loss_report(), "R-004-14", "编号登记"),
        (RENFANG, "any", "station", dock_device_command(), "R-001-11", "保证电池电量"),
    ] {
        let mut cluster = cluster_under_profile(toml);
        cluster.apply_ok("recorder", visit(kind));
        let refusal = cluster.apply_as(by, command).expect_err(rule);
        assert_eq!(refusal.rule, rule, "{refusal:?}");
        assert!(refusal.article.contains(sentence), "{sentence}: {refusal:?}");
    }
}
