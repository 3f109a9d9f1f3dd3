//! The Python package against real nodes. The tests are in `tests/clients`, and the Java library passes the same.

use std::fs;
use std::path::Path;
use std::process::Command;

use crate::BINARY;

/// The files of `tests/clients` that take most of the time.
const UNDER_FAULTS: &str = "test_dock.py or test_restore.py or test_slow_line.py or test_table_of_faults.py";

#[test]
fn the_python_package_does_its_jobs() {
    test_jobs("python");
}

#[test]
fn the_python_package_docks_under_faults() {
    test_under_faults("python");
}

pub(crate) fn test_jobs(language: &str) {
    build_and_test_client(language, &format!("not ({UNDER_FAULTS})"));
}

pub(crate) fn test_under_faults(language: &str) {
    build_and_test_client(language, UNDER_FAULTS);
}

/// Builds the library of a language, and runs those tests of `tests/clients` with it that the expression chooses.
fn build_and_test_client(language: &str, expression: &str) {
    let script = Path::new(env!("CARGO_MANIFEST_DIR")).join("../../tests/clients/run.sh");
    run_expecting_success(Command::new(script).args([BINARY, language, "-k", expression]));
}

/// Makes `folder/venv` with these requirements, unless it has them.
pub(crate) fn ensure_venv(folder: &Path, requirements: &Path) {
    let lock = fs::File::create(folder.with_extension("lock")).expect("a file");
    lock.lock().expect("locks");
    let (stamp, wanted) = (folder.join("complete"), fs::read(requirements).expect("reads"));
    if fs::read(&stamp).ok().as_ref() != Some(&wanted) {
        let _ = fs::remove_dir_all(folder);
        fs::create_dir_all(folder).expect("a folder");
        run_expecting_success(Command::new("python3").args(["-m", "venv"]).arg(folder.join("venv")));
        let install = ["-m", "pip", "install", "--quiet", "--disable-pip-version-check", "-r"];
        run_expecting_success(Command::new(folder.join("venv/bin/python")).args(install).arg(requirements));
        fs::write(stamp, wanted).expect("writes");
    }
}

fn run_expecting_success(command: &mut Command) {
    let output = command.output().unwrap_or_else(|error| panic!("{command:?} could not be started: {error}"));
    let [stdout, stderr] = [&output.stdout, &output.stderr].map(|bytes| String::from_utf8_lossy(bytes).into_owned());
    assert!(output.status.success(), "{command:?}:\n{stdout}\n{stderr}");
}
