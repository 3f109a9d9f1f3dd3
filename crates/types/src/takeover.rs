//! The labels that hold an old system's claims about an item that was taken over from it.

use crate::media_facts::{Finding, Source};

/// The name of the takeover.
pub const NAME: &str = "takeover";
/// The item's number in the old system.
pub const NUMBER: &str = "old_number";
pub const OFFICER: &str = "old_officer";
/// The seal binds the item to this case.
pub const CASE: &str = "old_case";
pub const CASE_TITLE: &str = "old_case_title";
/// As `md5:…`, `sha256:…` or `sm3:…`; without an algorithm where none gives that digest.
pub const DIGEST: &str = "old_digest";

/// How to show the source of a time. What the sender of a taken-over item gave is the old system's claim.
#[must_use]
pub fn time_source_to_show<'a>(stored: &'a str, findings: &[String]) -> &'a str {
    let is_claim = stored == Source::Typed.name() && findings.iter().any(|it| it == Finding::TakenOver.name());
    if is_claim { "old-system" } else { stored }
}
