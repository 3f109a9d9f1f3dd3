//! A slice of the test of the whole product, which is in `tests/whole` (`docs/dev/whole-product-test.md`).

use std::process::Command;

use crate::BINARY;

fn run_python_scenario(program: &str, arguments: &[&str]) {
    let program = format!("{}/../../tests/whole/{program}", env!("CARGO_MANIFEST_DIR"));
    let status = Command::new("python3").args(["-B", &program, BINARY]).args(arguments).status().expect("python3 runs");
    assert!(status.success(), "what went wrong is printed above");
}

#[test]
fn random_lives_of_the_whole_product_keep_one_truth() {
    run_python_scenario("play.py", &["--seeds", "0..1", "--lives", "12"]);
}

#[test]
fn each_command_that_is_new_since_the_test_began_has_an_event() {
    run_python_scenario("play.py", &["--check-commands"]);
}

#[test]
fn every_reading_command_shows_every_state_in_each_form_and_language() {
    run_python_scenario("readings.py", &[]);
}

macro_rules! papers_and_figures_are_true_under {
    ($($name:ident)*) => {
        mod papers_and_figures_are_true_under {$(
            #[test]
            fn $name() {
                super::run_python_scenario("papers.py", &[&stringify!($name).replace('_', "-")]);
            }
        )*}
    };
}

papers_and_figures_are_true_under! { xiamen_chengguan qidong_chengguan shier_shi_zhujian neiqiu_weijian renfang }

#[test]
fn a_persons_key_is_under_a_passphrase_or_in_a_token_and_is_asked_for_once() {
    run_python_scenario("assessment.py", &["personal_keys"]);
}

#[test]
fn with_a_key_device_a_voters_files_open_nothing_and_its_absence_loses_nothing() {
    run_python_scenario("assessment.py", &["key_device"]);
}

#[test]
fn the_audit_centre_gets_every_record_through_outages_and_user_text_stays_text() {
    run_python_scenario("assessment.py", &["audit_centre"]);
}

#[test]
fn sm2_signatures_and_time_stamps_count_only_from_whom_the_reader_names() {
    run_python_scenario("assessment.py", &["sm2"]);
}

#[test]
fn behind_a_gateway_people_sign_on_and_no_expired_replayed_or_foreign_token_does() {
    run_python_scenario("assessment.py", &["sign_on"]);
}

#[test]
fn a_second_provider_is_tested_before_it_is_admitted_and_the_next_person_at_a_computer_is_asked() {
    run_python_scenario("assessment.py", &["second_provider"]);
}

#[test]
fn opencryptoki_wraps_a_key_and_sees_a_wrong_pin_once_through_restarts_and_a_crash() {
    let folder = concat!(env!("CARGO_MANIFEST_DIR"), "/../../tests/whole");
    let story = ["python3", "-B", &format!("{folder}/assessment.py"), BINARY, "second_token"];
    let status = Command::new(format!("{folder}/opencryptoki.sh")).args(story).status().expect("bash runs");
    assert!(status.success(), "what went wrong is printed above");
}
