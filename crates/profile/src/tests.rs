use strongroom_types::ToMessage;
use strongroom_types::message::{self, Catalogue};

use super::*;
use crate::{chain::Chain, explain::list_open_values};

const GOOD: &str = r#"
name = "city"
agency = "城管执法局"
[floor]
months = 12
rule = "R-003-5e"
[acts.copy]
requesters = ["legal"]
approvers = ["approver"]
executors = ["archivist"]
valid-days = 30
uses = 1
rule = "R-003-6c"
"#;

/// A file with two purposes of one act, one of them open, and a register.
const PURPOSES: &str = r#"
name = "purposes"
agency = "城管执法局"
[floor]
unspecified = true
[forms.view_register]
title = "查阅登记"
fields = [{ name = "viewer", words = "查阅人" }, { name = "viewed_at", words = "查阅时间" }]
rule = "R-000-25a"
[[acts.view]]
purpose = { code = "judicial", words = "办案机关查阅" }
requesters = ["legal"]
approvers = { all = ["legal", { any = ["approver", "head"] }] }
executors = ["custodian"]
register = "view_register"
recipients = ["police", "court"]
valid-days = 3
uses = 2
rule = "R-000-25a"
[[acts.view]]
purpose = { code = "other", words = "其他" }
unspecified = true
rule = "R-X"
article = "按规定审批"
[acts.publish]
unspecified = true
rule = "R-Y"
"#;

fn parse_profile(text: &str) -> Profile {
    Profile::from_toml(text).unwrap_or_else(|mistakes| panic!("{mistakes}"))
}

#[test]
fn a_profile_reads_back_and_always_asks_a_reason() {
    let profile = parse_profile(GOOD);
    let copy = profile.act_rule(RequestAct::Copy, None).expect("a rule");
    assert_eq!(copy.fields, ["reason"]);
    assert_eq!(copy.approvers, Chain::Role(Role::Approver));
    assert_eq!(profile.floor.as_ref().expect("a floor").months, 12);
    assert_eq!(
        profile.act_rule(RequestAct::View, None),
        Err(MissingActRule::Open(Source::default())),
        "nothing is guessed"
    );
    let bytes = strongroom_types::rows::encode(&profile);
    assert_eq!(minicbor::decode::<Profile>(&bytes).expect("decodes"), profile);
}

#[test]
fn purposes_are_told_apart_and_each_is_stated_or_open() {
    let profile = parse_profile(PURPOSES);
    let view = |purpose| profile.act_rule(RequestAct::View, purpose);
    let judicial = view(Some("judicial")).expect("a rule");
    assert_eq!(judicial.approvers.to_message().render_english(), "legal and (approver or head)");
    assert_eq!(judicial.registered, ["viewer", "viewed_at"]);
    let both = vec!["judicial".to_owned(), "other".to_owned()];
    for named in [None, Some("private")] {
        assert_eq!(view(named), Err(MissingActRule::Purpose(both.clone())));
    }
    for (act, purpose, rule) in [(RequestAct::View, Some("other"), "R-X"), (RequestAct::Publish, None, "R-Y")] {
        match profile.act_rule(act, purpose) {
            Err(MissingActRule::Open(source)) => assert_eq!(source.rule, rule),
            other => panic!("{other:?}"),
        }
    }
}

#[test]
fn every_mistake_is_named_with_its_line_and_what_would_be_right() {
    for (from, to, expected) in [
        ("months = 12", "months = 0", "line 5, column 10: floor.months: takes 1 to 1200 calendar months"),
        ("months = 12", "months = \"12\"", "line 5, column 10: floor.months: takes 1 to 1200"),
        ("months = 12", "", "line 4, column 1: floor: takes either"),
        (
            "months = 12",
            "months = 12\nunspecified = true",
            "floor.months: unknown key `months`: a section that is unspec",
        ),
        ("name = \"city\"", "name = \"ci\\nty\"", "line 2, column 8: name: "),
        ("[\"archivist\"]", "[]", "line 10, column 13: acts.copy.executors: names no role"),
        ("[\"archivist\"]", "[\"king\"]", "line 10, column 14: acts.copy.executors: \"king\" is not a role"),
        ("[\"archivist\"]", "\"archivist\"", "acts.copy.executors: takes a list in brackets, not text"),
        ("acts.copy", "acts.sell", "line 7, column 7: acts.sell: is no act; acts are view, copy"),
        ("[\"legal\"]", "[\"head\"]", "line 8, column 14: acts.copy.requesters: head may never request.submit"),
        ("[\"approver\"]", "[\"auditor\"]", "acts.copy.approvers: auditor may never request.approve"),
        (
            "[\"approver\"]",
            "{ any = [\"head\", { all = [\"legal\", \"head\"] }] }",
            "acts.copy.approvers: names head twice",
        ),
        ("[\"approver\"]", "{ some = [\"head\"] }", "acts.copy.approvers: takes a role, a list of roles"),
        ("[\"approver\"]", "[[[[[\"head\"]]]]]", "nested at most three deep"),
        ("[\"approver\"]", "[]", "acts.copy.approvers: names no role"),
        ("approvers = [\"approver\"]\n", "", "acts.copy.approvers: is missing"),
        (
            "[\"archivist\"]",
            "[\"recorder\"]",
            "acts.copy.executors: recorder may never copy-out.begin; these may: custod",
        ),
        ("uses = 1", "uses = 1\nfields = [\"a\\nb\"]", "line 13, column 10: acts.copy.fields: takes names"),
        ("uses = 1", "uses = 0", "line 12, column 8: acts.copy.uses: takes 1 to 1000 sessions"),
        ("uses = 1\n", "", "acts.copy.uses: is missing"),
        ("valid-days = 30", "valid-days = 0", "acts.copy.valid-days: takes 1 to 3650"),
        ("[\"legal\"]", "[\"legal\", \"legal\"]", "line 8, column 24: acts.copy.requesters: names legal twice"),
        (
            "uses = 1",
            "uses = 1\nuse = 2",
            "line 13, column 1: acts.copy.use: unknown key `use`; known here are appointment, approvers",
        ),
        ("uses = 1", "uses = 1\nregister = \"x\"", "acts.copy.register: there is no [forms.x]"),
        ("uses = 1", "uses = 1\nrecipients = [\"friends\"]", "acts.copy.recipients: \"friends\" is none of police"),
        ("uses = 1", "uses = 1\nrule = 5", "duplicate key"),
        ("rule = \"R-003-5e\"\n", "", "line 4, column 1: floor: names no rule"),
        ("uses = 1", "uses = 1\n[x]", "x: unknown key `x`; known here are accountability, activities"),
        ("uses = 1", "uses =", "line 12, column 7: "),
    ] {
        let text = GOOD.replace(from, to);
        assert_ne!(text, GOOD, "{from}");
        let error = Profile::from_toml(&text).expect_err(expected).to_string();
        assert!(error.contains(expected), "expected {expected}, found {error}");
    }
    for (section, expected) in [
        ("[standing-view]\nroles = [\"ops\"]\nover = \"unit\"", "standing-view.roles: ops may never view.begin"),
        ("[standing-view]\nroles = [\"legal\"]", "standing-view.over: is missing"),
        ("[naming]\nformat = \"{party}\"", "naming.format: {party} is neither of unit, inspect_date nor a label"),
        ("[naming]\nformat = \"x\"", "naming.format: names no field in braces"),
        ("[layout]\npath = \"/{year}\"", "layout.path: takes folder names"),
        ("[layout]\npath = \"{decade}\"", "layout.path: {decade} is none of year, month, day, case"),
        (
            "[long-term]\nmedia = [\"optical-disc\"]",
            "takes \"cluster\" at least: a disc is kept besides and never instead (G12)",
        ),
        ("[long-term]\nmedia = [\"cluster\"]", "long-term: names no trigger"),
        ("[ingest]\nstart = \"activity-end\"", "ingest: takes either hours = N or due"),
        ("[ingest]\nstart = \"some-day\"\nhours = 24", "ingest.start: \"some-day\" is none of activity-end"),
        ("[ingest]\nstart = \"activity-end\"\nhours = 24\nwarn-hours = [9, 8]", "takes numbers in ascending order"),
        ("[regulation]\ntitle = \"x\"\neffective = \"2017\"", "regulation.effective: takes a date such as"),
        ("[regulation]\ntitle = \"x\"", "regulation: takes effective = YYYY-MM-DD, or a note"),
        ("[roles.king]\nwords = \"王\"", "roles.king: \"king\" is not a role"),
        ("[activities]\nkinds = [{ code = \"A\", words = \"x\" }]", "takes small letters, digits and underscores"),
        (
            "[interruption]\ncauses = [{ code = \"午休\", words = \"x\" }]",
            "takes small letters, digits and underscores",
        ),
        ("[[acts.view]]\nunspecified = true\n[[acts.view]]\nunspecified = true", "takes a purpose"),
    ] {
        let text = format!("{GOOD}{section}\nrule = \"R-X\"\n");
        let error = Profile::from_toml(&text).expect_err(expected).to_string();
        assert!(error.contains(expected), "expected {expected}, found {error}");
    }
}

/// A file of an earlier version is not refused as if its author had mistyped something.
#[test]
fn a_key_that_there_was_is_refused_as_one_that_is_gone() {
    for (section, place) in [
        ("[devices]\ninternet = false", "devices: `devices`"),
        ("[evidence]\nterm = \"case-file\"", "evidence.term: `term`"),
        ("[forms.slip]\ntitle = \"调用单\"\nfields = [{ name = \"a\", words = \"甲\" }]\nkept-by = []", "`kept-by`"),
        (
            "[interruption]\ncauses = [{ code = \"a\", words = \"甲\" }]\nreport-to = { words = \"乙\", role = \"head\" }",
            "`role`",
        ),
    ] {
        let error = Profile::from_toml(&format!("{GOOD}{section}\nrule = \"R-X\"\n")).expect_err(place).to_string();
        let expected = format!("{place} is no key any more, because nothing followed from it: leave it out");
        assert!(error.contains(&expected), "{error}");
    }
}

#[test]
fn a_profile_that_was_stored_with_what_is_gone_is_read() {
    let profile = parse_profile(GOOD);
    let mut bytes = strongroom_types::rows::encode(&profile);
    let mut decoder = minicbor::Decoder::new(&bytes);
    decoder.array().expect("fields in their order");
    (0..19).for_each(|_| decoder.skip().expect("a field"));
    let at = decoder.position();
    assert_eq!(bytes[at..at + 2], [0xf6, 0xf6], "nothing stands where review and devices stood");
    bytes.splice(
        at..at + 2,
        [strongroom_types::rows::encode(&vec!["案审"]), strongroom_types::rows::encode(&(1, true))].concat(),
    );
    assert_eq!(minicbor::decode::<Profile>(&bytes).expect("reads"), profile);
    // Evidence had its term, its scope and whether it is stated before its source.
    let evidence =
        strongroom_types::rows::encode(&(0, "", true, Source { rule: "R-X".to_owned(), ..Source::default() }));
    assert_eq!(minicbor::decode::<CaseEvidenceRule>(&evidence).expect("reads").source.rule, "R-X");
}

#[test]
fn all_mistakes_are_told_at_once_in_the_order_of_the_text() {
    let text =
        GOOD.replace("months = 12", "months = 0").replace("uses = 1", "uses = 0").replace("\"legal\"", "\"king\"");
    let Mistakes(mistakes) = Profile::from_toml(&text).expect_err("three");
    let lines: Vec<_> = mistakes.iter().map(|mistake| mistake.line).collect();
    assert_eq!(lines, [5, 8, 12]);
    let Mistakes(syntax) = Profile::from_toml("name = \nagency = \"x\n[floor\n").expect_err("several");
    assert!(syntax.len() > 1 && syntax.is_sorted_by_key(|mistake| mistake.line), "{syntax:?}");
}

#[test]
fn what_is_left_open_is_told_with_what_follows() {
    let left = list_open_values(&parse_profile(PURPOSES));
    let of = |place: &str| left.iter().find(|left| left.place == place).unwrap_or_else(|| panic!("{place}: {left:?}"));
    assert!(of("floor").text.render_english().contains("FLOOR_UNSPECIFIED") && of("floor").source.is_some());
    assert_eq!(of("acts.view.other").source.as_ref().map(|source| source.rule.as_str()), Some("R-X"));
    assert!(of("acts.copy").text.render_english().contains("ACT_UNSPECIFIED") && of("acts.copy").source.is_none());
    assert!(left.iter().all(|left| left.place != "acts.view"), "one purpose is stated");
}

#[test]
fn what_is_told_of_a_file_is_bounded() {
    let junk: String = (0..2000).map(|number| format!("k{number} = \"{}\"\n", "x".repeat(20))).collect();
    let Mistakes(mistakes) = Profile::from_toml(&junk).expect_err("junk");
    assert_eq!(mistakes.len(), 50);
    let long = GOOD.replace("[\"legal\"]", &format!("[\"{}\"]", "x".repeat(4000)));
    let error = Profile::from_toml(&long).expect_err("no role").to_string();
    assert!(error.chars().count() < 600, "{error}");
}

#[test]
fn a_file_that_is_too_long_is_refused() {
    let text = format!("{GOOD}#{}\n", "x".repeat(TEXT_BYTES_MAX));
    let error = Profile::from_toml(&text).expect_err("too long").to_string();
    assert!(error.contains("takes at most 65536 bytes"), "{error}");
}

#[test]
fn an_explanation_tells_where_approval_may_be_delegated() {
    let text = include_str!("../../../profiles/qidong-chengguan.toml");
    let chinese = Catalogue::new("zh", &[&message::read_locale_file("zh.ftl")]);
    let tells_in_chinese = |part: &message::Message| {
        part.id().and_then(|id| chinese.entry_text(id, None)).is_some_and(|text| text.contains("经授权的人"))
    };
    let tells = |text: &str| {
        let lines = explain::describe_stated_values(&Profile::from_toml(text).expect("a profile"));
        lines.iter().any(|line| {
            line.text.render_english().contains("delegated")
                && line.text.self_and_nested_parts().into_iter().any(tells_in_chinese)
        })
    };
    assert!(tells(text) && !tells(&text.replace("delegation = true", "")));
}
