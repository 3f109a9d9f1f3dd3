//! One realistic case under each of the five regulations, played by the scripts of `tests/regulations/` as a person would
//! type them: from the device's issue to the certificate of disposition, each refusal with its reason and its rule. Which
//! requirements a script names, it says itself.

use std::fs;
use std::path::Path;
use std::process::Command;

use strongroom_testkit::chinese::find_first_english_word;

use crate::BINARY;

/// People who are called after their roles, and other names of small letters.
const NAMES: &str = "recorder station custodian unit-head legal archivist approver head inspector ops security auditor \
    secrecy keeper jurist dev qidong-chengguan renfang shier-shi-zhujian xiamen-chengguan neiqiu-weijian";

/// Plays a script against a cluster of its own. The script ends the cluster, however it ends itself.
#[track_caller]
fn run_script(script: &str) {
    let folder = tempfile::tempdir().expect("a folder");
    let path = Path::new(env!("CARGO_MANIFEST_DIR")).join("../../tests/regulations").join(script);
    let output = Command::new("bash").arg(&path).args([Path::new(BINARY), folder.path()]).output().expect("bash runs");
    let (said, failed) = (String::from_utf8_lossy(&output.stdout), String::from_utf8_lossy(&output.stderr));
    assert!(output.status.success(), "{script}: {}\n{said}\n{failed}", output.status);
    // A script that did nothing would end well too.
    assert!(said.lines().count() > 10, "{script} told only: {said}");
    // What it was shown and refused, it was told in Chinese too.
    let chinese = fs::read_to_string(folder.path().join("chinese")).expect("what was said in Chinese");
    let mixed = chinese.split("\n> ").filter_map(|told| {
        let (command, told) = told.split_once('\n')?;
        let english = find_first_english_word(told, NAMES)?;
        Some(format!("{english}: {command}\n{told}"))
    });
    let mixed: Vec<_> = mixed.collect();
    assert!(chinese.contains("依据：") && mixed.is_empty(), "{script}: English in Chinese:\n{}", mixed.join("\n"));
}

#[test]
fn a_case_in_xiamen() {
    run_script("xiamen.sh");
}

#[test]
fn a_case_in_qidong() {
    run_script("qidong.sh");
}

#[test]
fn a_case_in_neiqiu() {
    run_script("neiqiu.sh");
}

#[test]
fn a_case_of_the_12th_division() {
    run_script("shier-shi.sh");
}

#[test]
fn a_case_of_the_civil_air_defence_office() {
    run_script("renfang.sh");
}
