//! Checks that every text for people has its Chinese, and that no Chinese text is left without its English.

use std::collections::{BTreeMap, BTreeSet};
use std::ffi::OsString;

use clap::CommandFactory as _;
use strongroom_custody::base::record::Fact;
use strongroom_i18n::words as catalogue;
use strongroom_i18n::{Lang, agency, json};
use strongroom_profile::{Profile, words};
use strongroom_proto::admin::{AgencyWords, Word};
use strongroom_types::{Message, Reason};

use super::sources::Literal;
use super::*;

#[test]
fn the_first_variable_that_is_set_decides() {
    for (variables, expected) in [
        (vec![], Lang::En),
        (vec![("LANG", "zh_CN.UTF-8")], Lang::Zh),
        (vec![("LC_ALL", "C"), ("LANG", "zh_CN.UTF-8")], Lang::En),
        (vec![("LC_ALL", ""), ("LANG", "zh_CN.UTF-8")], Lang::Zh),
        (vec![("LC_MESSAGES", "zh"), ("LANG", "en_US")], Lang::Zh),
    ] {
        let look =
            |name: &str| variables.iter().find(|(known, _)| *known == name).map(|(_, value)| (*value).to_owned());
        assert_eq!(Lang::from_environment(look), expected, "{variables:?}");
    }
}

#[test]
fn every_reason_has_a_meaning_of_its_own() {
    let meanings = Reason::ALL.iter().map(|reason| catalogue::reason_meaning(reason.name()).ok_or(reason));
    assert_eq!(meanings.collect::<Result<BTreeSet<_>, _>>().map(|all| all.len()), Ok(Reason::ALL.len()));
}

#[test]
fn english_shows_a_head_as_it_is() {
    assert_eq!([Lang::Zh, Lang::En].map(|lang| lang.column_head("receipt")), ["入库回执", "receipt"]);
}

#[test]
fn the_language_is_known_before_the_command_line_is_understood() {
    for (line, expected) in [
        ("strongroom item list --lang zh", Lang::Zh),
        ("strongroom --lang=zh --no-such", Lang::Zh),
        ("strongroom --lang en item", Lang::En),
        ("strongroom --lang klingon", Lang::En),
        ("strongroom --lang", Lang::En),
        ("strongroom item search -- --lang zh", Lang::En),
    ] {
        let words: Vec<OsString> = line.split(' ').map(OsString::from).collect();
        assert_eq!(Lang::from_command_line(&words, |_| None), expected, "{line}");
    }
}

/// The entries and attributes that the help of a command and of those below it reads. It panics at one that is missing.
fn collect_used_help_entries(command: &clap::Command, entries: &[String], lang: Lang, read: &mut BTreeSet<String>) {
    let own = entries.last().expect("an entry");
    assert!(lang.catalogue().entry_text(own, None).is_some(), "{lang:?} has no {own}");
    read.extend(["", ".Details", ".Example", ".Footer"].map(|part| format!("{own}{part}")));
    for arg in command.get_arguments() {
        let id = arg.get_id().as_str();
        assert!(arg.get_help().is_none(), "{own}.{id}: help belongs in the catalogues, and not in a doc comment");
        let find = |name: &str| {
            let has = |entry: &&String| lang.catalogue().entry_text(entry, Some(name)).is_some();
            entries.iter().rev().find(has).map(|entry| format!("{entry}.{name}"))
        };
        read.insert(find(id).unwrap_or_else(|| panic!("{lang:?} has no {own}.{id}")));
        read.extend(arg.get_possible_values().iter().filter_map(|value| find(&format!("{id}-{}", value.get_name()))));
        if !arg.is_hide_set() && !command.is_hide_set() {
            for name in &help::value_names(arg) {
                assert!(
                    has_chinese_and_no_spaces(name) || help::chinese_value_name(name).is_some(),
                    "{own}.{id}: names-of-values has no {name}"
                );
            }
        }
    }
    for below in command.get_subcommands() {
        collect_used_help_entries(below, &[entries, &[format!("{own}-{}", below.get_name())]].concat(), lang, read);
    }
}

fn has_chinese_and_no_spaces(text: &str) -> bool {
    text.chars().any(|letter| ('\u{4e00}'..='\u{9fff}').contains(&letter)) && !text.contains(' ')
}

#[test]
fn every_command_and_option_has_its_help_in_both_languages_and_no_help_is_unused() {
    let [english, chinese] = [(Lang::En, "en.ftl"), (Lang::Zh, "zh.ftl")].map(|(lang, file)| {
        let mut read = BTreeSet::new();
        let mut written = BTreeSet::new();
        let mut entry = "";
        collect_used_help_entries(&crate::arguments::Arguments::command(), &["cli".to_owned()], lang, &mut read);
        let source = strongroom_types::message::read_locale_file(file);
        for (name, _) in source.lines().filter_map(|line| line.split_once(" =")) {
            let attribute = name.strip_prefix("    ").filter(|name| name.starts_with('.'));
            entry = if name.starts_with(' ') { entry } else { name };
            if entry == "cli" || entry.starts_with("cli-") {
                written.insert(format!("{entry}{}", attribute.unwrap_or_default()));
            }
        }
        assert_eq!(written.difference(&read).collect::<Vec<_>>(), Vec::<&String>::new(), "unused in {file}");
        written.into_iter().filter(|name| !name.ends_with(".Example")).collect::<BTreeSet<_>>()
    });
    assert_eq!(english.symmetric_difference(&chinese).collect::<Vec<_>>(), Vec::<&String>::new());
}

/// Where the words stand that commands print of states and kinds.
const ENUMS: &[(&str, &str)] = &[
    ("types", "role.rs"),
    ("types", "media_type.rs"),
    ("topology", "row.rs"),
    ("declarations", "table.rs"),
    ("profile", "equipment.rs"),
    ("profile", "figures.rs"),
    ("custody", "audit/figures.rs"),
    ("custody", "keeping/case.rs"),
    ("custody", "field/deadline.rs"),
    ("custody", "disposal/row.rs"),
    ("custody", "field/device/row.rs"),
    ("custody", "inspection/draw/row.rs"),
    ("custody", "field/exemption.rs"),
    ("custody", "keeping/hold.rs"),
    ("custody", "inspection.rs"),
    ("custody", "keeping.rs"),
    ("custody", "request/mandate.rs"),
    ("custody", "disposal/removal/row.rs"),
    ("custody", "field/report.rs"),
    ("custody", "request/progress.rs"),
    ("custody", "registers/equipment.rs"),
    ("custody", "keeping/transfer.rs"),
    ("custody", "organisation/unit_change.rs"),
    ("node", "node.rs"),
    ("node", "handlers/cluster.rs"),
    ("node", "handlers/correction.rs"),
    ("node", "handlers/disposal.rs"),
];

#[test]
fn all_words_of_states_and_kinds_have_their_chinese() {
    let is_word = |literal: &Literal| {
        let is_matched = literal.before.ends_with("=>") || literal.before.ends_with("=> (");
        // As tables of acts and of `named!` have them: a number, the variant, its name.
        let is_numbered = literal.before.trim_start().starts_with(|letter: char| letter.is_ascii_digit());
        (is_matched || is_numbered)
            && literal.text.chars().all(|letter| letter.is_ascii_lowercase() || " -_.".contains(letter))
    };
    let of = |(name, file): &(&str, &str)| {
        sources::read_string_literals(&sources::crate_source_folder(name).join(file)).into_iter().filter(is_word)
    };
    let words: BTreeMap<_, _> = ENUMS.iter().flat_map(of).map(|literal| (literal.text, literal.place)).collect();
    assert!(words.len() > 250, "the sources are read wrongly: {} words", words.len());
    let words = words.into_iter().chain(json::words_of_all_enums().map(|word| (word, "proto/".to_owned())));
    let missing =
        words.filter(|(word, _)| !word.is_empty() && catalogue::chinese_words_for_code(word).next().is_none());
    assert_eq!(missing.collect::<Vec<_>>(), Vec::new());
}

#[test]
fn what_is_shown_is_said_and_what_people_typed_stays() {
    let item = "01".repeat(16);
    for (head, english, expected) in [
        ("state", "approved", "已批准"),
        ("case.state", "closed", "已结案"),
        ("volume.state", "closed", "不再写入"),
        ("requester", "legal", "legal"),
        ("approved by", "head (head), li (legal)", "head（局主要负责人）、li（法制部门）"),
        ("missing", "approval by approver or head; release by legal", "主管领导或局主要负责人审批；法制部门办理解除"),
        ("sealed at", "2026-03-01T09:30:00.123+08:00", "2026-03-01 09:30"),
        ("recorded start", "2026-03-01T09:30:05.000+08:00", "2026-03-01 09:30:05"),
        ("due", "2026-12-17T00:00:00.000+08:00", "2026-12-16 24时"),
        ("kept until", "never", "长期保存（不设期限）"),
        ("file", "approved", "approved"),
        ("reason", "the state: of things", "the state: of things"),
        ("covers", "unit=U1 from=2026-03-01T00:00:00.000+08:00", "单位=U1、起=2026-03-01 00:00"),
        ("basis", "delegation by head", "授权，授予人 head"),
        ("disposal.basis", "case closed", "case closed"),
        ("copy.place", "carrier K1 of RM-1", "RM-1 的涉密载体 K1"),
        ("copy.place", "backups in /srv/b", "/srv/b 中的备份"),
        ("copy.place", "legal", "legal"),
        ("follows it", "hold H1", "暂缓销毁 H1"),
        ("facts", "way=issue", "方式=领用"),
        ("facts", "7 as head until 2026-03-01T09:30:00.000+08:00", "7（局主要负责人），至 2026-03-01 09:30"),
        ("why", "暂缓销毁 H2（legal; head: x）", "暂缓销毁 H2（legal; head: x）"),
        ("facts", "事由=甲; 乙=丙", "事由=甲; 乙=丙"),
        ("state", "rules 1 to 2", "规则版本由 1 升至 2"),
        ("state", "data version 1 to 3", "数据版本由 1 迁移至 3"),
        ("result", "APPROVAL_MISSING", "尚缺审批"),
    ] {
        assert_eq!(Lang::Zh.translate_fact(head, english), expected, "{head}");
        assert_eq!(Lang::En.translate_fact(head, english), english);
    }
    for (english, expected) in [
        (format!("there is no item {item}"), format!("没有资料 {item}")),
        (
            "could not read 甲 b.mp4: No such file or directory (os error 2)".into(),
            "无法读取 甲 b.mp4：没有该文件或文件夹".into(),
        ),
        (
            "a.toml:7:10: floor.months: takes 1 to 1200 calendar months\na: b".into(),
            "a.toml:7:10：floor.months：应为 1 至 1200 个月\na: b".into(),
        ),
        ("占道: 经营; done by hand".into(), "占道: 经营; done by hand".into()),
        (
            "item I is kept: hold H of 法院 stands over it (record #4)".into(),
            "资料 I 仍须保存：法院 提出的暂缓销毁 H 有效（存证条目 #4）".into(),
        ),
    ] {
        assert_eq!(Lang::Zh.render(&Message::english_prose(english)), expected);
    }
}

/// Every agency whose profile is here.
pub(super) fn words_of_all_agencies() -> Vec<AgencyWords> {
    let profiles = [
        include_str!("../../../../profiles/qidong-chengguan.toml"),
        include_str!("../../../../profiles/renfang.toml"),
        include_str!("../../../../profiles/shier-shi-zhujian.toml"),
        include_str!("../../../../profiles/xiamen-chengguan.toml"),
        include_str!("../../../../profiles/neiqiu-weijian.toml"),
    ];
    let agency = |toml| {
        let profile = Profile::from_toml(toml).expect("a profile");
        let word = |word: words::Word| Word { of: word.of.name().to_owned(), code: word.code, words: word.words };
        let words = words::profile_words(&profile).into_iter().map(word).collect();
        AgencyWords { profile: profile.name.to_string(), unit_ids: vec![String::new()], words }
    };
    profiles.into_iter().map(agency).collect()
}

/// What nodes of rules version 1 said in the tests of the rules, each kind of message once, with the values that it had there.
const HEARD: &str = include_str!("heard.txt");

/// Names in it, of people, profiles and sections: people are called after their roles there.
const NAMES: &str = "recorder station custodian unit-head legal archivist approver head inspector ops security auditor \
    secrecy jack two stranger nobody li zhang wang city dev strict unset silent renfang qidong-chengguan xiamen-chengguan \
    neiqiu-weijian shier-shi-zhujian floor evidence confidentiality inspection trade_secret major_complex";

#[test]
fn what_version_1_recorded_is_chinese_throughout() {
    agency::set_word_source(words_of_all_agencies);
    let mixed = HEARD.lines().filter_map(|heard| {
        let said = Lang::Zh.render(&Message::english_prose(heard));
        let english = strongroom_testkit::chinese::find_first_english_word(&said, NAMES)?;
        Some(format!("{english}: {heard}\n\t{said}"))
    });
    let mixed: Vec<_> = mixed.collect();
    assert!(mixed.is_empty(), "{} are mixed:\n{}", mixed.len(), mixed.join("\n"));
}

#[test]
fn every_fact_of_a_record_has_its_chinese_name() {
    let is_told = |fact: &Fact| {
        has_chinese_and_no_spaces(&Lang::Zh.field_label("facts", fact.name())) || NAMES_OF_SUMS.contains(&fact.name())
    };
    let missing: Vec<_> = Fact::ALL.into_iter().filter(|fact| !is_told(fact)).map(Fact::name).collect();
    assert!(missing.is_empty(), "the crate `i18n` has no word for {missing:?}");
}

/// Digests are called what they are called everywhere.
const NAMES_OF_SUMS: [&str; 3] = ["blake3", "sha256", "sm3"];

/// What records say of themselves, as trails show it.
#[test]
fn a_trail_is_told_without_codes() {
    agency::set_word_source(words_of_all_agencies);
    let facts = serde_json::from_value(serde_json::json!({
        "activity": "A-1", "activity_kind": "patrol_inspection", "basis": "activity A-1", "call": "item.seal",
        "cause": "device_fault", "complete": "true", "field": "activity_ended", "finding": "LATE_INGEST",
        "label": "inspect_content", "management": "met", "devices": "not met", "notice": "met: 已告知", "message": "recorder (recorder) may not item.seal",
        "request_act": "view", "role": "recorder", "since": "2026-03-01T09:30:00.000+08:00", "state": "taken",
        "use": "not met: 未报身份",
    })).expect("texts by name");
    let told = strongroom_i18n::facts::record_facts_cell(&facts, &BTreeMap::new()).render(Lang::Zh);
    assert_eq!(strongroom_testkit::chinese::find_first_english_word(&told, NAMES), None, "{told}");
    assert!(told.contains("执法记录仪的使用=不符合：未报身份") && told.contains("执法活动=A-1"), "{told}");
    for (head, code, expected) in [
        ("finding", "labelled-late", "逾期标注"),
        ("finding", "LATE_INGEST", "逾期导出"),
        ("task", "DELAY_TO_CONFIRM", "延迟原因待确认"),
        ("task", "decide", "待批申请"),
        ("detail", "FIELD_MISSING", "必填项为空"),
        ("floor", "P12M", "12 个月"),
    ] {
        assert_eq!(Lang::Zh.translate_fact(head, code), expected, "{head}");
    }
}
