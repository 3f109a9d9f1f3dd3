//! Today's program answers about a lived-in cluster as the last release did. `tests/releases/answers.py` compares, and
//! `make answers` has it compare with the releases' own programs.

use std::process::Command;

use super::RELEASES;
use crate::BINARY;

#[test]
fn each_difference_from_the_last_releases_answers_has_a_written_reason() {
    python(&["answers.py", "quick", BINARY]);
}

#[test]
fn the_comparison_fails_for_a_moved_column_a_new_state_and_a_reason_without_a_difference() {
    python(&["test_answers.py"]);
}

fn python(words: &[&str]) {
    let done = Command::new("python3").arg("-B").args(words).current_dir(RELEASES).output().expect("runs");
    let said = [&done.stdout, &done.stderr].map(|bytes| String::from_utf8_lossy(bytes));
    assert!(done.status.success(), "{}{}", said[0], said[1]);
}
