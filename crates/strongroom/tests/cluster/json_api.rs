//! The calls as HTTP and JSON, made by clients that share no code with the node. The scripts in `tests/http/` do the work.

use std::path::Path;
use std::process::Command;

use crate::{BINARY, python_client};

#[test]
fn curl_goes_from_an_upload_to_a_copy_as_the_manual_says() {
    let printed = run_in_checkout_for_stdout(Command::new("bash").args(["tests/docs/guide.sh", BINARY, "http"]));
    assert!(printed.contains("clip.mp4: verified"), "{printed}");
}

#[test]
fn http_resumes_takes_ranges_and_keeps_the_rules() {
    pytest("tests/http/test_calls.py");
}

#[test]
fn schemathesis_finds_no_server_error_and_no_answer_outside_the_schema() {
    pytest("tests/http/test_schema.py");
}

#[track_caller]
fn pytest(script: &str) {
    let folder = Path::new(env!("CARGO_TARGET_TMPDIR")).join("http");
    python_client::ensure_venv(&folder, &Path::new(ROOT).join("tests/http/requirements.txt"));
    // By default, tests that run together would share their folders, and leave caches in the checkout.
    let work = tempfile::tempdir().expect("a folder");
    let mut command = Command::new(folder.join("venv/bin/python"));
    command
        .args(["-B", "-m", "pytest", "-q", "-p", "no:cacheprovider", script, "--basetemp"])
        .arg(work.path().join("t"));
    run_in_checkout_for_stdout(
        command.env("STRONGROOM_TEST_BINARY", BINARY).env("HYPOTHESIS_STORAGE_DIRECTORY", work.path()),
    );
}

const ROOT: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/../..");

/// Runs a command in the checkout, and returns its stdout.
#[track_caller]
fn run_in_checkout_for_stdout(command: &mut Command) -> String {
    let output = command.current_dir(ROOT).output().expect("it starts");
    let [stdout, stderr] = [&output.stdout, &output.stderr].map(|bytes| String::from_utf8_lossy(bytes).into_owned());
    assert!(output.status.success(), "{command:?}: {}\n{stdout}\n{stderr}", output.status);
    stdout
}
