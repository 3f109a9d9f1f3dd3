//! The profiles of the five regulations: every value cites its source, and is the one
//! that the register of requirements names.

use std::collections::BTreeSet;

use strongroom_profile::{
    Profile,
    acts::{ActRule, MissingActRule, Over, RecipientKind, RequestAct},
    chain::Chain,
    explain::{OpenValue, describe_stated_values, list_open_values},
    parts::{CodeWithWords, Due, Field, Medium, Start},
    quotations,
};
use strongroom_types::Role;
use strongroom_types::message::{self, Catalogue};

const DEV: &str = include_str!("../../../../profiles/dev.toml");
/// Regulation number and profile file.
const REGULATIONS: [(&str, &str); 5] = [
    ("000", include_str!("../../../../profiles/qidong-chengguan.toml")),
    ("001", include_str!("../../../../profiles/renfang.toml")),
    ("002", include_str!("../../../../profiles/shier-shi-zhujian.toml")),
    ("003", include_str!("../../../../profiles/xiamen-chengguan.toml")),
    ("004", include_str!("../../../../profiles/neiqiu-weijian.toml")),
];

fn profile_of_regulation(number: &str) -> Profile {
    let (_, toml) = REGULATIONS.iter().find(|(own, ..)| *own == number).expect("a regulation");
    Profile::from_toml(toml).unwrap_or_else(|mistakes| panic!("{number}: {mistakes}"))
}

fn codes(codes: &[CodeWithWords]) -> Vec<&str> {
    codes.iter().map(|code| code.code.as_str()).collect()
}

fn names(fields: &[Field]) -> Vec<&str> {
    fields.iter().map(|field| field.name.as_str()).collect()
}

#[track_caller]
fn act_rule<'a>(profile: &'a Profile, act: RequestAct, purpose: Option<&str>) -> &'a ActRule {
    profile.act_rule(act, purpose).unwrap_or_else(|none| panic!("{}: {none:?}", act.name()))
}

/// The act is left open, by this rule.
#[track_caller]
fn assert_act_left_open(profile: &Profile, act: RequestAct, purpose: Option<&str>, by: &str) {
    match profile.act_rule(act, purpose) {
        Err(MissingActRule::Open(source)) => assert_eq!(source.rule, by, "{}", act.name()),
        other => panic!("{}: {other:?}", act.name()),
    }
}

#[track_caller]
fn assert_retention_floor(number: &str, months: Option<u32>, by: &str) {
    let profile = profile_of_regulation(number);
    let found = profile.floor.as_ref().map(|floor| (floor.months, floor.source.rule.as_str()));
    assert_eq!(found, months.map(|months| (months, by)));
    if months.is_none() {
        assert_eq!(profile.open["floor"].rule, by);
    }
}

#[test]
fn every_profile_of_the_folder_is_read() {
    let folder = concat!(env!("CARGO_MANIFEST_DIR"), "/../../profiles");
    let mut known: BTreeSet<String> = REGULATIONS.map(|(_, toml)| toml.to_owned()).into();
    known.insert(DEV.to_owned());
    for entry in std::fs::read_dir(folder).expect("the folder is there") {
        let path = entry.expect("an entry").path();
        if path.extension().is_some_and(|extension| extension == "toml") {
            let text = std::fs::read_to_string(&path).expect("reads");
            assert!(known.remove(&text), "{} is checked by no test", path.display());
            let profile = Profile::from_toml(&text).unwrap_or_else(|mistakes| panic!("{}: {mistakes}", path.display()));
            assert_eq!(path.file_stem().and_then(|stem| stem.to_str()), Some(profile.name.as_str()));
        }
    }
    assert_eq!(known, BTreeSet::new());
}

#[test]
fn every_value_cites_its_regulation_and_every_quotation_is_compared() {
    for (number, toml) in REGULATIONS {
        let profile = profile_of_regulation(number);
        let sources = describe_stated_values(&profile).into_iter().map(|line| (line.place, line.source));
        let sources: Vec<_> = sources.chain(profile.open.clone()).collect();
        for (place, source) in &sources {
            assert!(!source.article.is_empty() || source.interpreted || !source.note.is_empty(), "{number} {place}");
            let of_this = source.rule.starts_with(&format!("R-{number}"));
            assert!(
                of_this || (source.rule.is_empty() && !source.note.is_empty()),
                "{number} {place}: {}",
                source.rule
            );
        }
        // `profile check --text` misses none.
        let compared = quotations::compare_with_regulation(&profile, "");
        let quoted = toml.lines().filter_map(|line| line.strip_prefix("article = \"")?.strip_suffix('"'));
        for article in quoted {
            let is_missed = |one: &quotations::Quotation| one.article == article && one.missing.is_some();
            assert!(compared.iter().any(is_missed), "{number}: {article} is not compared");
        }
    }
}

#[test]
fn floors_are_those_of_the_texts() {
    assert_retention_floor("000", Some(6), "R-000-21a");
    assert_retention_floor("001", Some(24), "R-001-14b");
    assert_retention_floor("002", Some(12), "R-002-14");
    assert_retention_floor("003", Some(12), "R-003-5e");
    assert_retention_floor("004", None, "R-004-RET");
}

#[test]
fn evidence_is_stated_interpreted_or_open() {
    for (number, expected) in [
        ("000", Some(("R-000-22", true))),
        ("001", Some(("R-001-14c", false))),
        ("002", Some(("R-002-14", false))),
        ("003", Some(("R-003-5e", false))),
        ("004", None),
    ] {
        let profile = profile_of_regulation(number);
        let evidence = profile.evidence.as_ref().map(|evidence| &evidence.source);
        let found = evidence.map(|source| (source.rule.as_str(), source.interpreted));
        assert_eq!(found, expected, "{number}");
        assert_eq!(found.is_none(), profile.open.contains_key("evidence"));
    }
}

#[test]
fn long_term_triggers_are_those_of_r_000_21b_and_r_004_7() {
    let triggers = |number: &str| -> Vec<String> {
        profile_of_regulation(number)
            .long_term
            .iter()
            .flat_map(|long| &long.triggers)
            .map(|trigger| trigger.code.clone())
            .collect()
    };
    assert_eq!(
        triggers("000"),
        [
            "hostile_or_prior_conflict",
            "objection_complaint_petition",
            "evade_refuse_obstruct_abuse_assault",
            "mass_or_sudden_incident",
            "other_important",
        ]
    );
    assert_eq!(
        triggers("004"),
        [
            "objection_complaint_petition",
            "evade_refuse_obstruct_abuse_assault",
            "mass_or_sudden_incident",
            "major_complex",
        ]
    );
    for number in ["001", "002", "003"] {
        assert!(
            triggers(number).is_empty() && profile_of_regulation(number).open.contains_key("long-term"),
            "{number}"
        );
    }
    let media = |number: &str| profile_of_regulation(number).long_term.expect("triggers").media;
    assert_eq!(media("000"), [Medium::Cluster, Medium::OpticalDisc]);
    assert_eq!(media("004"), [Medium::Cluster]);
    let prompts: Vec<_> = profile_of_regulation("000").long_term.expect("triggers").triggers.remove(1).prompts;
    assert!(prompts.contains(&"投诉".to_owned()), "a label word prompts: {prompts:?}");
}

#[test]
fn deadlines_start_where_the_texts_start_them() {
    for (number, start, due, warn, by) in [
        ("000", Start::ActivityEnd, Due::SameDay, None, "R-000-19"),
        ("001", Start::ActivityEnd, Due::Hours(24), None, "R-001-14a"),
        ("002", Start::ActivityEnd, Due::SameDay, None, "R-002-13"),
        ("003", Start::WorkDayEnd, Due::Hours(24), Some(Start::ActivityEnd), "R-003-5a"),
        ("004", Start::ActivityEnd, Due::Hours(24), None, "R-004-16"),
    ] {
        let ingest = profile_of_regulation(number).ingest.expect("a deadline");
        let deadline = &ingest.deadline;
        assert_eq!((deadline.start, deadline.due, deadline.warn_start), (start, due, warn), "{number}");
        assert_eq!(ingest.source.rule, by);
        let late: Vec<_> = ingest.exceptions.iter().map(|late| (late.words.as_str(), late.start, late.hours)).collect();
        if matches!(number, "000" | "002") {
            let back = Start::ReturnedToUnit;
            assert_eq!(late, [("连续工作", back, 24), ("异地执法", back, 24), ("偏远、交通不便地区", back, 24)]);
        } else {
            assert!(late.is_empty(), "{number}");
        }
        assert!(ingest.evening.is_none(), "{number}: 当天 is 当天, and no text gives two hours more");
        // R-004-16 speaks of the end of a matter, which nobody but the officer would enter.
        assert_eq!(ingest.source.interpreted, number == "004");
    }
}

#[test]
fn labelling_is_due_in_xiamen_within_48_hours_r_003_5a() {
    let labels = profile_of_regulation("003").labels.expect("labels");
    let deadline = labels.deadline.expect("a deadline");
    assert_eq!((deadline.start, deadline.due), (Start::ActivityEnd, Due::Hours(48)));
    assert_eq!(deadline.warn_hours, [36, 44]);
    assert!(labels.source.interpreted, "where the 48 hours begin is silent");
    assert!(profile_of_regulation("000").labels.expect("labels").deadline.is_none());
}

#[test]
fn labelled_takes_the_fields_of_r_000_20_and_r_003_5b_and_none_where_a_text_is_silent() {
    for (number, by, expected) in [
        ("000", "R-000-20", &["department", "device_no", "officer", "rec_start", "rec_end", "content"][..]),
        ("003", "R-003-5a", &["party", "inspect_date", "inspect_content"]),
    ] {
        let labels = profile_of_regulation(number).labels.expect("labels");
        assert_eq!((names(&labels.required).as_slice(), labels.source.rule.as_str()), (expected, by));
    }
    // R-002-8 is what officers say aloud, R-004-14 registers devices: neither speaks of each recording.
    for number in ["001", "002", "004"] {
        assert!(profile_of_regulation(number).open.contains_key("labels"), "{number}");
    }
}

#[test]
fn names_and_folders_are_those_of_r_003_5b_and_r_004_14() {
    let naming = profile_of_regulation("003").naming.expect("a format");
    assert_eq!(naming.format, "{unit}+{party}+{inspect_date}+{inspect_content}");
    assert_eq!(naming.source.rule, "R-003-5b");
    let layout = profile_of_regulation("004").layout.expect("folders");
    assert_eq!(layout.path, "现场执法记录设备影像资料/{year}/{month}/{day}/{case}");
    assert_eq!(layout.source.rule, "R-004-14");
    for number in ["000", "001", "002", "004"] {
        assert!(profile_of_regulation(number).naming.is_none(), "{number}");
    }
}

#[test]
fn kinds_of_activity_are_as_many_as_the_texts_list() {
    for (number, by, count) in
        [("000", "R-000-14", 12), ("002", "R-002-6", 5), ("003", "R-003-2", 8), ("004", "R-004-5", 5)]
    {
        let activities = profile_of_regulation(number).activities.expect("kinds");
        assert_eq!((activities.kinds.len(), activities.source.rule.as_str()), (count, by));
    }
    assert!(profile_of_regulation("001").activities.is_none());
}

#[test]
fn exemptions_and_interruptions_are_agreed_to_and_reported_as_the_texts_say() {
    for (number, by) in [("000", "R-000-16"), ("004", "R-004-8")] {
        let exemption = profile_of_regulation(number).exemption.expect("exemptions");
        let consent: Vec<_> = exemption.consent.iter().map(|who| who.words.as_str()).collect();
        assert_eq!(consent, ["现场负责人", "办案部门领导"]);
        assert_eq!(exemption.source.rule, by);
    }
    let exemption = profile_of_regulation("002").exemption.expect("R-002-7");
    assert!(exemption.consent.is_empty());
    assert_eq!(exemption.report_to.map(|who| who.words).as_deref(), Some("局主管领导"));
    assert_eq!(names(&exemption.required), ["exemption_reason", "legal_basis"]);
    assert!(profile_of_regulation("001").exemption.is_none());
    let causes = |number: &str| profile_of_regulation(number).interruption.expect("causes");
    for (number, by) in [("000", "R-000-13"), ("002", "R-002-11")] {
        let interruption = causes(number);
        assert_eq!(
            codes(&interruption.causes),
            ["device_fault", "bad_weather", "battery_low", "storage_full", "place_changed", "other"]
        );
        assert!(interruption.voice_note && interruption.statement);
        assert_eq!(interruption.report_to.map(|who| who.words).as_deref(), Some("所属部门负责人"));
        assert_eq!(interruption.source.rule, by);
    }
    assert_eq!(codes(&causes("000").gaps), ["art12_same_phase_different_place_time"], "R-000-11/12");
    assert_eq!(causes("001").kept_by.map(|who| who.words).as_deref(), Some("本单位记录仪管理员"), "R-001-10");
    assert_eq!(causes("003").source.rule, "R-003-6b");
    assert_eq!(codes(&causes("004").causes), ["technical"], "R-004-6");
    assert!(!causes("004").statement && !causes("004").voice_note, "R-004-6 asks for no explanation");
}

#[test]
fn r_000_25_and_26_legal_asks_the_head_approves_and_the_owning_unit_provides() {
    let profile = profile_of_regulation("000");
    let judicial = act_rule(&profile, RequestAct::View, Some("judicial"));
    let transfer = act_rule(&profile, RequestAct::Transfer, None);
    for (rule, by) in [(judicial, "R-000-25a"), (transfer, "R-000-25b")] {
        assert_eq!((rule.requesters.as_slice(), &rule.approvers), ([Role::Legal].as_slice(), &Chain::Role(Role::Head)));
        assert!(rule.owning_unit && rule.appointment && !rule.delegation, "{by}");
        assert_eq!(rule.executors, [Role::Custodian, Role::UnitHead]);
        // 等部门: the list does not end with the three.
        let named = [RecipientKind::Police, RecipientKind::Procuratorate, RecipientKind::Court];
        assert_eq!(rule.recipients, [&named[..], &[RecipientKind::Supervision, RecipientKind::Authority]].concat());
        assert_eq!(rule.source.rule, by);
        assert!(!rule.urgent_oral, "off unless a profile turns it on");
    }
    assert_eq!(judicial.registered, ["viewer_org", "viewer", "reason", "viewed_at", "content_viewed"]);
    assert_eq!(transfer.registered, ["receiving_org", "receiver", "reason", "transferred_at"]);
    assert!(transfer.keep_copy && !judicial.keep_copy, "复制留存");
    let internal = act_rule(&profile, RequestAct::View, Some("internal_department"));
    assert!(internal.delegation && internal.keep_copy && internal.owning_unit);
    assert_eq!((&internal.approvers, internal.source.rule.as_str()), (&Chain::Role(Role::Head), "R-000-26"));
    assert_eq!(internal.registered, ["viewer_dept", "viewer", "reason", "viewed_at", "content_viewed"]);
    let disc = act_rule(&profile, RequestAct::Copy, None);
    assert_eq!((&disc.approvers, disc.source.rule.as_str()), (&Chain::Role(Role::UnitHead), "R-000-23"));
    assert_eq!(
        (disc.register.as_deref(), disc.papers.as_slice()),
        (Some("disc_burn_record"), ["production_note".to_owned()].as_slice())
    );
    for act in [RequestAct::Provide, RequestAct::Publish] {
        let rule = act_rule(&profile, act, None);
        assert_eq!((&rule.approvers, rule.source.interpreted), (&Chain::Role(Role::Head), true), "R-000-24");
    }
}

#[test]
fn r_001_15_names_no_approver_so_every_act_is_open() {
    let profile = profile_of_regulation("001");
    for act in RequestAct::ALL {
        assert_act_left_open(&profile, act, None, "R-001-15");
    }
    assert!(profile.standing_views.is_empty());
}

#[test]
fn r_002_16_and_17_take_the_legal_office_and_the_leader_both() {
    let profile = profile_of_regulation("002");
    let leader = Chain::Any(vec![Chain::Role(Role::Approver), Chain::Role(Role::Head)]);
    let both = Chain::All(vec![Chain::Role(Role::Legal), leader]);
    for (act, purpose, by) in [
        (RequestAct::View, "work", "R-002-16"),
        (RequestAct::View, "litigation", "R-002-17"),
        (RequestAct::View, "supervision", "R-002-17"),
        (RequestAct::View, "case_study", "R-002-17"),
        (RequestAct::Copy, "litigation", "R-002-17"),
        (RequestAct::Copy, "supervision", "R-002-17"),
        (RequestAct::Copy, "case_study", "R-002-17"),
    ] {
        let rule = act_rule(&profile, act, Some(purpose));
        assert_eq!((&rule.approvers, rule.source.rule.as_str()), (&both, by), "{purpose}");
        assert_eq!((rule.executors.as_slice(), rule.registered.len()), ([Role::Custodian].as_slice(), 3));
        assert_eq!(rule.registered, ["viewer", "reason", "viewed_at"]);
        assert!(!rule.approvers.is_satisfied_by(&[Role::Legal]) && !rule.approvers.is_satisfied_by(&[Role::Approver]));
    }
    let evidence = act_rule(&profile, RequestAct::Copy, Some("evidence"));
    assert!(
        evidence.approvers.is_satisfied_by(&[]) && evidence.source.rule == "R-002-15",
        "作为证据使用: {evidence:?}"
    );
    let transfer = act_rule(&profile, RequestAct::Transfer, None);
    assert_eq!((&transfer.approvers, transfer.source.rule.as_str()), (&both, "R-002-17"), "涉法涉诉");
    assert_act_left_open(&profile, RequestAct::Provide, None, "R-002-18");
    assert!(profile.standing_views.is_empty() && profile.open["standing-view"].rule == "R-002-16");
}

#[test]
fn r_003_6c_takes_the_leader_the_slip_and_the_archivist() {
    let profile = profile_of_regulation("003");
    let copy = act_rule(&profile, RequestAct::Copy, None);
    assert_eq!(
        (&copy.approvers, copy.executors.as_slice()),
        (&Chain::Any(vec![Chain::Role(Role::Approver), Chain::Role(Role::Head)]), [Role::Archivist].as_slice())
    );
    assert!(copy.registered.contains(&"slip_no".to_owned()));
    assert!(act_rule(&profile, RequestAct::View, None).source.interpreted, "no article speaks of viewing alone");
    for act in [RequestAct::Transfer, RequestAct::Provide] {
        let rule = act_rule(&profile, act, None);
        assert_eq!((&rule.approvers, rule.source.rule.as_str()), (&copy.approvers, "R-003-6c"), "有关人员、单位");
    }
    assert_act_left_open(&profile, RequestAct::Publish, None, "R-003-6e");
    assert_eq!(
        names(&profile.forms["matters_list"].fields),
        [
            "seq",
            "category",
            "matter",
            "record_item",
            "department",
            "recorder",
            "place",
            "start",
            "end",
            "preservation_status",
        ]
    );
}

#[test]
fn r_004_17_and_18_take_the_heads_named_there() {
    let profile = profile_of_regulation("004");
    let judicial = act_rule(&profile, RequestAct::View, Some("judicial"));
    assert_eq!((&judicial.approvers, judicial.source.rule.as_str()), (&Chain::Role(Role::Head), "R-004-18"));
    assert_eq!((judicial.executors.as_slice(), judicial.registered.len()), ([Role::Custodian].as_slice(), 3));
    let publish = act_rule(&profile, RequestAct::Publish, None);
    assert_eq!(publish.approvers, Chain::Any(vec![Chain::Role(Role::Approver), Chain::Role(Role::Head)]));
    assert!(
        act_rule(&profile, RequestAct::Copy, None).approvers.is_satisfied_by(&[]),
        "one's own dossier is no outsider"
    );
    assert_eq!(act_rule(&profile, RequestAct::Transfer, None).approvers, Chain::Role(Role::Head));
    assert_act_left_open(&profile, RequestAct::Provide, None, "R-004-15");
}

#[test]
fn standing_views_reach_what_the_texts_let_them_reach() {
    let views = |number: &str| -> Vec<(Role, Over)> {
        profile_of_regulation(number)
            .standing_views
            .iter()
            .flat_map(|view| view.roles.iter().map(|role| (*role, view.over)))
            .collect()
    };
    let (recorder, inspector) = ((Role::Recorder, Over::OwnActivity), (Role::Inspector, Over::Draw));
    let views_of_draws = [inspector, (Role::Legal, Over::Draw)];
    assert_eq!(views("000"), [&[recorder, (Role::UnitHead, Over::Unit)][..], &views_of_draws].concat());
    assert_eq!(views("003"), [recorder, inspector, (Role::Legal, Over::HandedOver)]);
    assert_eq!(views("004"), [(Role::Legal, Over::Agency), (Role::UnitHead, Over::Unit), recorder], "R-004-22");
    for number in ["001", "002"] {
        assert!(
            views(number).is_empty() && profile_of_regulation(number).open.contains_key("standing-view"),
            "{number}"
        );
    }
}

#[test]
fn registers_hold_the_fields_that_the_articles_name() {
    for (number, form, by, expected) in [
        (
            "000",
            "disc_burn_record",
            "R-000-23",
            &[
                "officers",
                "recorder",
                "rec_start",
                "rec_end",
                "place",
                "brand_model",
                "device_no",
                "format",
                "duration",
            ][..],
        ),
        (
            "000",
            "production_note",
            "R-000-22",
            &["production_method", "produced_at", "produced_by", "purpose_of_proof", "transcript"],
        ),
        ("001", "device_ledger", "R-001-9", &["user", "handover_at", "content"]),
        ("001", "interruption_report", "R-001-10", &["interruption_reason"]),
        ("002", "production_note", "R-002-15", &["produced_by", "extracted_by", "extracted_at"]),
        ("002", "work_record", "R-002-7", &["exemption_reason", "legal_basis"]),
        ("004", "view_register", "R-004-18", &["viewer", "reason", "viewed_at"]),
    ] {
        let found = &profile_of_regulation(number).forms[form];
        assert_eq!((names(&found.fields).as_slice(), found.source.rule.as_str()), (expected, by), "{form}");
    }
    assert_eq!(
        profile_of_regulation("000").forms["disc_burn_record"].signed_by,
        ["参与案件办理的所有执法人员", "使用部门室主要负责人"]
    );
    for form in ["matters_list", "retrieval_slip", "ledger", "duty_log", "disc_label"] {
        assert!(profile_of_regulation("003").forms.contains_key(form), "{form}");
    }
    assert!(profile_of_regulation("001").forms.contains_key("fault_register"), "R-001-16");
}

#[test]
fn classes_and_inspection_are_those_of_the_texts() {
    let classes = |number: &str| -> Vec<String> {
        profile_of_regulation(number).confidentiality.iter().map(|class| class.code.clone()).collect()
    };
    assert_eq!(classes("000"), ["state_secret", "trade_secret", "personal_privacy"], "R-000-24");
    assert_eq!(classes("002"), ["state_secret", "trade_secret"], "R-002-19");
    assert_eq!(classes("004"), ["state_secret", "trade_secret"], "R-004-19");
    for number in ["000", "002", "004"] {
        let secret = profile_of_regulation(number).confidentiality.remove(0);
        assert_eq!(secret.refuses, [RequestAct::Publish], "{number}: no state secret is published");
    }
    let inspection = profile_of_regulation("000").inspection.expect("R-000-27");
    assert_eq!((inspection.heads.len(), inspection.ratio_percent), (5, None));
    assert_eq!(inspection.by, [Role::Inspector, Role::Legal]);
    assert!(profile_of_regulation("000").open.contains_key("inspection.ratio-percent"), "按一定比例");
    assert_eq!(profile_of_regulation("003").inspection.expect("R-003-6d").by, [Role::Inspector]);
    assert_eq!(profile_of_regulation("004").inspection.expect("R-004-22").by, [Role::Legal]);
}

/// R-000-30, R-001-19, R-002-22, R-004-24: a day that a text does not give is open, never guessed.
#[test]
fn the_texts_hold_from_the_days_that_they_name() {
    for (number, effective) in [
        ("000", Some("2017-10-01")),
        ("001", None),
        ("002", None),
        ("003", Some("2021-04-02")),
        ("004", Some("2019-07-01")),
    ] {
        let text = profile_of_regulation(number).regulation.expect("a text");
        assert_eq!(text.effective.map(|day| day.to_string()).as_deref(), effective, "{number}");
        assert_eq!(effective.is_none(), text.source.note.contains("原文未载"), "{number}: null and a note");
    }
}

#[test]
fn offices_have_the_names_that_the_texts_give_them() {
    for (number, role, words) in [
        ("000", Role::Legal, "局法制科"),
        ("000", Role::Head, "局主要领导"),
        ("001", Role::Custodian, "执法记录仪管理员"),
        ("002", Role::Approver, "主管领导"),
        ("003", Role::Archivist, "档案管理员"),
        ("004", Role::Head, "局主要负责人"),
    ] {
        assert_eq!(profile_of_regulation(number).roles[&role].words, words, "{number}");
    }
}

#[test]
fn what_is_left_open_is_told_with_what_is_refused_for_it() {
    let left = |number: &str| list_open_values(&profile_of_regulation(number));
    let has = |left: &[OpenValue], place: &str| left.iter().any(|left| left.place == place);
    assert!(has(&left("004"), "floor") && has(&left("002"), "acts.provide") && has(&left("004"), "acts.provide"));
    let (all, chinese) = (left("001"), Catalogue::new("zh", &[&message::read_locale_file("zh.ftl")]));
    for act in RequestAct::ALL {
        let place = format!("acts.{}", act.name());
        let found = all.iter().find(|left| left.place == place).expect("every act is open");
        let zh = found.text.id().and_then(|id| chinese.entry_text(id, None)).expect("a sentence");
        assert!(found.text.render_english().contains("ACT_UNSPECIFIED") && zh.contains("拒绝"), "{found:?}");
    }
}

/// A view that the text does not speak of opens something: it is no stricter reading, and the file says what it is for.
#[test]
fn no_standing_view_is_called_the_stricter_reading() {
    for (number, ..) in REGULATIONS {
        for view in profile_of_regulation(number).standing_views {
            assert!(!view.source.interpreted, "{number}: {view:?}");
            assert!(!view.source.article.is_empty() || view.source.note.contains("原文未设"), "{number}: {view:?}");
        }
    }
}

/// R-000-9, R-000-15, R-003-A1, R-004-4: what a recording should show or be, for inspectors to judge.
#[test]
fn inspectors_are_given_what_the_texts_ask_of_a_recording() {
    for (number, expected) in [
        ("000", &["R-000-9", "R-000-15", "R-000-15", "R-000-15", "R-000-15"][..]),
        ("002", &["R-002-8", "R-002-9", "R-002-10", "R-002-10", "R-002-11", "R-002-4"]),
        ("003", &["R-003-A1"]),
        ("004", &["R-004-4"]),
    ] {
        let points = profile_of_regulation(number).inspection.expect("it inspects").points;
        assert_eq!(points.iter().map(|point| point.source.rule.as_str()).collect::<Vec<_>>(), expected, "{number}");
    }
}
