//! The feed of events and tagging, as the agency's case system meets them. `tests/systems/case_system.py` plays it.

use std::process::Command;

use crate::BINARY;

fn run_python_scenario(part: &str) {
    let program = concat!(env!("CARGO_MANIFEST_DIR"), "/../../tests/systems/case_system.py");
    let status = Command::new("python3").args(["-B", program, BINARY, part]).status().expect("python3 runs");
    assert!(status.success(), "what went wrong is printed above");
}

#[test]
fn each_event_comes_once_and_only_to_those_who_may_see_it() {
    run_python_scenario("feed");
}

#[test]
fn a_webhook_gets_every_event_although_it_fails_and_the_forwarder_is_killed() {
    run_python_scenario("webhook");
}

#[test]
fn a_sheet_of_matters_is_entered_once_and_without_its_bad_rows() {
    run_python_scenario("sheets");
}

#[test]
fn a_recording_meets_its_matter_in_either_order_or_waits_for_its_officer() {
    run_python_scenario("matching");
}

#[test]
fn plan_and_run_agree_on_random_sheets() {
    run_python_scenario("plans");
}
