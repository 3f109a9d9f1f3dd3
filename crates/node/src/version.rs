//! This program's version.
//!
//! The binary passes in its commit at startup, so that a new commit does not recompile any library.

use std::sync::OnceLock;

use strongroom_machine::rules;
use strongroom_metastore::DATA_VERSION;

static COMMIT: OnceLock<&str> = OnceLock::new();

/// Sets the commit that the program was built from. Only the first call has an effect.
pub fn set_build_commit(commit: &'static str) {
    COMMIT.get_or_init(|| commit);
}

#[must_use]
pub fn build_commit() -> &'static str {
    COMMIT.get().unwrap_or(&"unknown")
}

/// The text that `--version` prints after the program's name. Scripts read it, so it is the same in every language.
pub fn version_text() -> &'static str {
    static LINE: OnceLock<String> = OnceLock::new();
    LINE.get_or_init(|| {
        let version = env!("CARGO_PKG_VERSION");
        let commit = build_commit();
        let rules = rules::CURRENT;
        format!("{version} (commit {commit}, data version {DATA_VERSION}, rules version {rules})")
    })
}
