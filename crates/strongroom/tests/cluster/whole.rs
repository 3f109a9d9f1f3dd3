//! A slice of the test of the whole product, which is in `tests/whole` (`docs/dev/whole-product-test.md`).

use std::process::Command;

use crate::BINARY;

fn play(program: &str, arguments: &[&str]) {
    let program = format!("{}/../../tests/whole/{program}", env!("CARGO_MANIFEST_DIR"));
    let status = Command::new("python3").args(["-B", &program, BINARY]).args(arguments).status().expect("python3 runs");
    assert!(status.success(), "what went wrong is printed above");
}

#[test]
fn random_lives_of_the_whole_product_keep_one_truth() {
    play("play.py", &["--seeds", "0..1", "--lives", "12"]);
}

#[test]
fn each_command_that_is_new_since_the_test_began_has_an_event() {
    play("play.py", &["--check-commands"]);
}

#[test]
fn every_reading_command_shows_every_state_in_each_form_and_language() {
    play("readings.py", &[]);
}

macro_rules! papers_and_figures_are_true_under {
    ($($name:ident)*) => {
        mod papers_and_figures_are_true_under {$(
            #[test]
            fn $name() {
                super::play("papers.py", &[&stringify!($name).replace('_', "-")]);
            }
        )*}
    };
}

papers_and_figures_are_true_under! { xiamen_chengguan qidong_chengguan shier_shi_zhujian neiqiu_weijian renfang }
