//! Courts and auditors are not upgraded with the cluster. What a later release wrote gets a third answer from today's
//! programs, and a forgery does not get it by looking new.

use std::process::Command;

use serde_json::{Value, json};
use strongroom_custody::Fact;
use strongroom_machine::rules::CURRENT;
use strongroom_profile::act::Act;
use strongroom_types::msg;

use super::later::{BAG, CERTIFICATE, DRAW, Later, RECEIPT, RECORDS, UNKNOWN};
use crate::BINARY;
use crate::console::chromium::Chromium;

const POLICY: &str = "--policy cluster/policy.tlog-policy";
const FOOTAGE: &str = "data/originals/D1_20260301T093000_evidence";
/// An exit code, and the key `answer`.
type Answer = (i32, &'static str);
const VALID: Answer = (0, "valid");
const TOO_OLD: Answer = (4, "too-old");

#[test]
fn unknown_facts_are_named_and_everything_else_is_still_checked() {
    let mut later = Later::new();
    let verify = [BAG, CERTIFICATE, RECEIPT].map(|path| format!("verify {path} {POLICY}"));
    let lines: Vec<_> =
        verify.into_iter().chain([format!("draw verify {DRAW} {POLICY}"), recompute_command_line()]).collect();
    later.rewrite_all_files();
    for line in &lines {
        assert_eq!(run_expecting_verdict(&later, line, VALID)["unexplained"], json!([]), "{line}");
    }

    for act in [Act::ItemSeal, Act::DisposalSign, Act::DrawReveal] {
        later.entries_of_act(act).for_each(|entry| entry.has_unknown_fact = true);
    }
    later.rewrite_all_files();
    for line in &lines {
        let answer = run_expecting_verdict(&later, line, TOO_OLD);
        assert_eq!(
            (unexplained_parts(&answer), &answer["trust"]),
            (json!([["fact", UNKNOWN]]), &json!("trusted")),
            "{line}"
        );
    }
    let [package, certificate, receipt, draw, audit] =
        [0, 1, 2, 3, 4].map(|at| run_expecting_verdict(&later, &lines[at], TOO_OLD));
    assert_eq!((&package["items"][0]["path"], &receipt["file"]), (&json!(FOOTAGE), &json!(true)));
    assert_eq!((&certificate["disposed"], &certificate["unexplained"][0]["records"]), (&json!(1), &json!(2)));
    assert!(draw["sample"][0].is_string() && audit["rows_compared"].as_u64() > Some(0), "{draw:#}{audit:#}");

    for (lang, told, wrong) in [
        ("en", ["too old", "fact 9000 in 2 records", "later release"], ["✓", "✗", "error"]),
        ("zh", ["版本过旧", "记载事项 9000", "较新版本"], ["✓", "✗", "错误"]),
    ] {
        let (_, text) = run(&later, &format!("{} --lang {lang}", lines[1]));
        assert!(told.iter().all(|it| text.contains(it)) && !wrong.iter().any(|it| text.contains(it)), "{text}");
    }
    // One forged thing among undecided ones decides.
    later.write_file("files/evidence", "montage");
    assert_fails_with(&later, &format!("verify {BAG} {RECEIPT} {POLICY}"), "0 verified, 1 not, 1 undecided");
    later.write_file(&format!("{BAG}/{FOOTAGE}"), "montage");
    assert_fails_with(&later, &lines[0], FOOTAGE);
    later.write_file(CERTIFICATE, later.read_text(CERTIFICATE).replace("到期", "涉密"));
    assert_fails_with(&later, &lines[1], "not those that were proposed");
}

#[test]
fn a_certificate_with_an_unknown_step_is_not_called_complete_and_still_binds_its_items() {
    let (mut later, line) = (Later::new(), format!("verify {CERTIFICATE} {POLICY}"));
    later.entries_of_act(Act::DisposalErase).take(1).for_each(|entry| entry.has_unknown_act = true);
    later.entries_of_act(Act::DrawReveal).take(1).for_each(|entry| entry.has_unknown_act = true);
    later.rewrite_all_files();
    for line in [&line, &format!("draw verify {DRAW} {POLICY}")] {
        let answer = run_expecting_verdict(&later, line, TOO_OLD);
        assert_eq!((unexplained_parts(&answer), &answer["kind"]), (json!([["act", UNKNOWN]]), &json!("unconcluded")));
        assert!(run(&later, line).1.contains("NOT PROVED: that all steps were taken"));
    }

    let others = later.change_voters_by_unknown_act();
    later.write_file("other.tlog-policy", others.to_string());
    assert_fails_with(&later, &format!("verify {CERTIFICATE} --policy other.tlog-policy"), "policy");
    later.write_file(CERTIFICATE, later.read_text(CERTIFICATE).replace("\"disposed\": true", "\"disposed\": false"));
    run_expecting_verdict(&later, &line, (1, "invalid"));

    // Without these records nothing binds the list, or says who decided.
    for act in [Act::DisposalPropose, Act::DisposalApprove, Act::DisposalExecute] {
        let mut later = Later::new();
        later.entries_of_act(act).for_each(|entry| entry.has_unknown_act = true);
        later.rewrite_all_files();
        run_expecting_verdict(&later, &line, (1, "invalid"));
    }
}

#[test]
fn trust_does_not_cross_an_unknown_change_of_the_voters() {
    let mut later = Later::new();
    let first = later.change_voters_by_unknown_act();
    later.entries_of_act(Act::RequestApprove).for_each(|entry| entry.has_unknown_act = true);
    later.rewrite_all_files();
    for (policy, trust) in [(&first, "self-consistent"), (&later.policy, "trusted")] {
        let answer =
            run_expecting_verdict(&later, &format!("verify {BAG} --fingerprint {}", policy.fingerprint()), TOO_OLD);
        let unexplained = &answer["unexplained"][0];
        assert_eq!((&answer["trust"], &unexplained["records"]), (&json!(trust), &json!(2)), "the change, the approval");
    }
    assert_fails_with(&later, &format!("verify {BAG} --fingerprint {}", "7".repeat(64)), "cluster.tlog-policy");
}

#[test]
fn a_difference_accuses_the_cluster_only_before_the_first_unknown_record() {
    let mut later = Later::new();
    later.entries_of_act(Act::HoldPlace).for_each(|entry| entry.has_unknown_act = true);
    later.rewrite_all_files();
    let answer = run_expecting_verdict(&later, &recompute_command_line(), TOO_OLD);
    assert!(answer["difference"].is_string() && answer["rows_compared"].is_null(), "{answer:#}");
    assert!(run(&later, &recompute_command_line()).1.contains("undecided: A DIFFERENCE WAS FOUND"));
    // The records after the difference are still proved.
    let export = later.read_text(RECORDS);
    let size = usize::try_from(answer["checkpoint_size"].as_u64().expect("a number")).expect("few");
    later.write_file(RECORDS, export.split_inclusive('\n').take(size).collect::<String>());
    assert_fails_with(&later, &format!("ledger recompute {RECORDS} {POLICY}"), "the end is missing");

    let mut later = Later::new();
    let other_hold = |later: &mut Later| {
        later.entries_of_act(Act::HoldPlace).for_each(|entry| drop(entry.record.facts.insert(Fact::Hold, "H9".into())));
        later.rewrite_all_files();
    };
    later.entries_of_act(Act::PackageRecord).for_each(|entry| entry.has_unknown_act = true);
    other_hold(&mut later);
    assert_fails_with(&later, &recompute_command_line(), "digest");

    // No checkpoint covers the last record here, so anybody may have added it.
    let mut later = Later::new();
    later.rewrite_all_files();
    let (signed, rows) = (later.read_text(RECORDS), later.read_text("out/rows.jsonl"));
    let size = later.append_unknown_act();
    later.rewrite_all_files();
    later.write_file(RECORDS, signed + later.read_text(RECORDS).lines().last().expect("a line"));
    let mut page: Value = serde_json::from_str(&rows).expect("one page");
    page["ledger_size"] = json!(size);
    page["rows"].as_array_mut().expect("rows").pop();
    later.write_file("out/rows.jsonl", page.to_string());
    assert_fails_with(&later, &recompute_command_line(), "export the records after the rows");

    // Later rules may keep other rows for the same records, and need no new number for that.
    let mut later = Later::new();
    let state = minicbor::to_vec(msg!("state-rules-first", version = CURRENT + 1)).expect("encodes");
    for entry in later
        .entries_of_act(Act::NodeChange)
        .filter(|entry| entry.record.fact_as_message(Fact::State).is_some())
        .take(1)
    {
        entry.record.facts.insert(Fact::State, state.as_slice().into());
    }
    later.rewrite_all_files();
    run_expecting_verdict(&later, &recompute_command_line(), VALID);
    other_hold(&mut later);
    assert_eq!(
        unexplained_parts(&run_expecting_verdict(&later, &recompute_command_line(), TOO_OLD)),
        json!([["rules", CURRENT + 1]])
    );
}

#[test]
fn the_page_gives_the_same_third_answer() {
    let (mut later, chromium) = (Later::new(), Chromium::start());
    let (name, page) = strongroom_package::page::verifier_files().swap_remove(0);
    later.write_file(&name, page);
    let state = |later: &Later, fingerprint: &str| {
        chromium.open("file://", &later.path(&name).to_string_lossy());
        chromium.fill("#folder", &later.path(BAG).to_string_lossy());
        chromium.wait_until_js_true("!['ready', 'busy'].includes(document.body.dataset.state)");
        if chromium.evaluate_js("document.body.dataset.state") != "bad" {
            chromium.fill("#given", fingerprint);
        }
        chromium.evaluate_js("document.body.dataset.state + ($('unfollowed').offsetParent ? ', unfollowed' : '')")
    };
    let own = later.policy.fingerprint().to_string();
    assert_eq!(state(&later, &own), "trusted", "today's page checks a package of 0.2.0");
    later.entries_of_act(Act::RequestApprove).for_each(|entry| entry.has_unknown_act = true);
    later.rewrite_all_files();
    assert_eq!(state(&later, &own), "too-old", "for a record of a history");
    later.entries_of_act(Act::ItemSeal).for_each(|entry| entry.has_unknown_fact = true);
    later.rewrite_all_files();
    assert_eq!(state(&later, &own), "too-old");
    chromium.wait_for_text_on_page("记载事项 9000");

    let first = later.change_voters_by_unknown_act().fingerprint().to_string();
    later.rewrite_all_files();
    assert_eq!([&own, &first].map(|given| state(&later, given)), ["too-old", "too-old, unfollowed"]);
    chromium.note_accessibility_and_js_faults("verify-too-old");
    assert_eq!(state(&later, &"7".repeat(64)), "other-policy");
    later.write_file(&format!("{BAG}/{FOOTAGE}"), "montage");
    assert_eq!(state(&later, &own), "bad");
    chromium.close_asserting_no_faults();
}

fn recompute_command_line() -> String {
    format!("ledger recompute {RECORDS} --rows out/rows.jsonl {POLICY}")
}

/// The exit code, and all that is printed on a machine that knows no cluster.
fn run(later: &Later, line: &str) -> (i32, String) {
    let done = command(later, line).output().expect("runs");
    (done.status.code().expect("it exits"), String::from_utf8([done.stdout, done.stderr].concat()).expect("text"))
}

fn command(later: &Later, line: &str) -> Command {
    let mut command = Command::new(BINARY);
    command.args(line.split(' ')).current_dir(later.path("")).env("LANG", "C");
    command.env_remove("STRONGROOM_CONTEXT").env("STRONGROOM_STATE", "station-state");
    command
}

/// The JSON about one thing, which must have got this answer.
#[track_caller]
fn run_expecting_verdict(later: &Later, line: &str, (code, answer): Answer) -> Value {
    let done = command(later, line).args(["--output", "json"]).output().expect("runs");
    let json: Value = serde_json::from_slice(&done.stdout).unwrap_or_default();
    let json = json.get(0).unwrap_or(&json).clone();
    let said = String::from_utf8_lossy(&done.stderr);
    assert_eq!((done.status.code(), &json["answer"]), (Some(code), &json!(answer)), "{line}: {json:#}{said}");
    assert!(code == 0 || json["verified"] == false, "a program that knows only this key must not accept it: {json:#}");
    json
}

#[track_caller]
fn assert_fails_with(later: &Later, line: &str, words: &str) {
    let (code, text) = run(later, line);
    assert!(code == 1 && text.contains(words), "{line} exits with {code}: {text}");
}

fn unexplained_parts(answer: &Value) -> Value {
    super::expect_json_array(&answer["unexplained"]).iter().map(|one| json!([one["part"], one["number"]])).collect()
}
