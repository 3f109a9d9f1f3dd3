//! The manual matches the program: the commands of the README and the user guide run, and the list of commands is current.
//! The scripts in `tests/docs/` do the work.

use std::path::Path;
use std::process::Command;

use crate::BINARY;

/// Runs a script with the binary, and returns its stdout.
#[track_caller]
fn run_script(script: &str, arguments: &[&str]) -> String {
    let path = Path::new(env!("CARGO_MANIFEST_DIR")).join("../../tests/docs").join(script);
    let output = Command::new("bash").arg(path).arg(BINARY).args(arguments).output().expect("bash runs");
    assert!(output.status.success(), "{script}: {}\n{}", output.status, String::from_utf8_lossy(&output.stderr));
    String::from_utf8_lossy(&output.stdout).into_owned()
}

#[test]
fn the_commands_of_the_readme_run() {
    let printed = run_script("guide.sh", &["readme"]);
    for words in ["HOLD_ACTIVE", "every file is as recorded", "clip.mp4: verified"] {
        assert!(printed.contains(words), "{words}: {printed}");
    }
}

#[test]
fn the_commands_of_the_user_guide_run() {
    assert!(run_script("guide.sh", &["guide"]).contains("MOV0001.MP4: verified"));
}

#[test]
fn the_reference_of_commands_is_current() {
    let page = include_str!("../../../../docs/reference/commands.md");
    assert_eq!(run_script("commands.sh", &[]), page, "run the command at the top of the page");
}
