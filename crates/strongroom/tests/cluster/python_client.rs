//! The Python package against real nodes. The tests are in `tests/clients`, and the Java library passes the same.

use std::fs;
use std::path::Path;
use std::process::Command;

use crate::BINARY;

#[test]
fn the_python_package_does_its_jobs_and_passes_the_table_of_faults() {
    build_and_test_client("python");
}

/// Builds the library of a language, and runs `tests/clients` with it.
pub(crate) fn build_and_test_client(language: &str) {
    let script = Path::new(env!("CARGO_MANIFEST_DIR")).join("../../tests/clients/run.sh");
    run_expecting_success(Command::new(script).arg(BINARY).arg(language));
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
