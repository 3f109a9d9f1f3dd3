//! Verifies a package, and says which files are wrong.

use std::fs::File;
use std::path::Path;

use strongroom_client::Failure;
use strongroom_client::report::Reporter;
use strongroom_i18n::escape_to_one_line;
use strongroom_package::check::{self, BagRecordParser, Fault, Faults, Folder, ReaderInputs, Report};
use strongroom_package::{FileDigests, bag};
use strongroom_types::{Joint, Message, Sha256Digest, msg, with_causes};

use crate::receipts::original_path_for_receipt;

/// Verifies a package against itself. The caller compares its digest.
pub fn verify_self_consistent(
    reporter: &dyn Reporter,
    records: &impl BagRecordParser,
    top: &Path,
) -> Result<Report, Failure> {
    verify_against_inputs(reporter, records, top, ReaderInputs::default(), &[])
}

/// The failure has a line for each file that is wrong. If there are `digests`, the package must have one of them.
pub(crate) fn verify_against_inputs(
    reporter: &dyn Reporter,
    records: &impl BagRecordParser,
    top: &Path,
    given: ReaderInputs<'_>,
    digests: &[Sha256Digest],
) -> Result<Report, Failure> {
    let folder = Folder::scan_files(top).map_err(Failure::file_error_mapper("read", top))?;
    let bar = reporter.bytes(&reporter.render(&msg!("label-verifying-package")), folder.total_size_bytes());
    let outcome = check::verify_package(&folder, given, records, &|bytes| bar.advance(bytes));
    drop(bar);
    let own = outcome
        .as_ref()
        .map_or_else(|faults| digest_of_failed_package(faults, top), |report| Some(report.facts.digest));
    let other = own.filter(|own| !digests.is_empty() && !digests.contains(own));
    let faults = match outcome {
        Ok(report) if other.is_none() => return Ok(report),
        Ok(_) => Faults::new(),
        Err(faults) => faults,
    };
    let mut lines = vec![msg!("path-verification-failed", path = top)];
    lines.extend(other.map(|own| Joint::Space.join([msg!("package-given-digest-mismatch"), Message::text(own)])));
    // Added files come last, so that many of them cannot hide a changed one.
    let mut findings: Vec<_> = faults.iter().collect();
    findings.sort_by_key(|(_, fault)| matches!(fault, Fault::Unlisted));
    lines.extend(
        findings.into_iter().map(|(path, fault)| msg!("package-file-fault-line", path, fault = with_causes!(fault))),
    );

    let failure = Failure::failed(Joint::Line.join(lines).map_nested_parts(&|part| match part {
        Message::Text(text) | Message::Term(text) => Message::text(escape_to_one_line(&text)),
        Message::Prose(text) => Message::english_prose(escape_to_one_line(&text)),
        other => other,
    }));
    let advice = if own.zip(given.policy).is_some_and(|(own, policy)| own.to_string() == policy.to_string()) {
        msg!("hint-digest-given-as-fingerprint")
    } else if other.is_some() {
        msg!("hint-compare-digest-with-letter")
    } else if own.is_some() && faults.iter().all(|(path, fault)| is_merely_added_file(path, fault)) {
        msg!("hint-verify-without-added-files")
    } else {
        return Err(failure.or_hint(msg!("hint-keep-copy-contact-agency")));
    };
    Err(failure.or_hint(advice))
}

/// The digest of a package that failed, if its tag manifest was found to be as recorded.
fn digest_of_failed_package(faults: &Faults, top: &Path) -> Option<Sha256Digest> {
    if faults.contains_key(bag::PROOF) || faults.contains_key(bag::TAG_MANIFEST) {
        return None;
    }
    let mut file = File::open(top.join(bag::TAG_MANIFEST)).ok()?;
    Some(FileDigests::from_reader(&mut file).ok()?.sha256)
}

/// Whether a file was only added. An unlisted file that the check needs is worse: the steps after it were not taken.
fn is_merely_added_file(path: &str, fault: &Fault) -> bool {
    let is_needed = [bag::POLICY, bag::CHECKPOINT, bag::CONTENTS].contains(&path)
        || original_path_for_receipt(Path::new(path)).is_some();
    matches!(fault, Fault::Unlisted) && !is_needed
}
