//! Hands the binary its commit: `STRONGROOM_COMMIT` if that is set, else the checkout's, else `unknown`.
//!
//! Only this crate may depend on the commit. Any library that did would be compiled again after each one.

use std::env;
use std::path::Path;
use std::process::Command;

/// The checkout, from this crate's folder.
const ROOT: &str = "../..";

fn main() {
    println!("cargo:rerun-if-env-changed=STRONGROOM_COMMIT");
    let given = env::var("STRONGROOM_COMMIT").ok().filter(|commit| !commit.is_empty());
    let commit = given.or_else(watch_and_read_git_commit).unwrap_or_else(|| "unknown".to_owned());
    println!("cargo:rustc-env=STRONGROOM_COMMIT={commit}");
    // An unoptimised binary has 400,000 relocations, and the tests start it thousands of times. What we ship stays relocatable.
    if env::var("PROFILE").is_ok_and(|profile| profile == "debug")
        && env::var("TARGET").is_ok_and(|target| target.ends_with("-linux-gnu"))
    {
        println!("cargo:rustc-link-arg-bins=-no-pie");
    }
}

fn watch_and_read_git_commit() -> Option<String> {
    // A checkout moves one of the first two. A commit moves the branch, or, where that is packed, at least the log.
    let branch = run_git(&["symbolic-ref", "--quiet", "HEAD"]);
    for name in ["HEAD", "logs/HEAD"].into_iter().chain(branch.as_deref()) {
        let path = Path::new(ROOT).join(run_git(&["rev-parse", "--git-path", name])?);
        // Cargo would take a missing file for a changed one at every build.
        if path.exists() {
            println!("cargo:rerun-if-changed={}", path.display());
        }
    }
    run_git(&["rev-parse", "--short=7", "HEAD"])
}

/// Naming the repository keeps git from finding another one above an unpacked archive.
fn run_git(words: &[&str]) -> Option<String> {
    let done = Command::new("git").current_dir(ROOT).arg("--git-dir=.git").args(words).output().ok()?;
    done.status.success().then(|| String::from_utf8_lossy(&done.stdout).trim().to_owned())
}
