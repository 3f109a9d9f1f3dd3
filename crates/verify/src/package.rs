//! Verifies a package, and says which files are wrong.

use std::fs::File;
use std::path::Path;

use strongroom_client::Failure;
use strongroom_client::failure::chain;
use strongroom_client::report::Reporter;
use strongroom_package::check::{self, BagRecords, Fault, Faults, Folder, Given, Report};
use strongroom_package::{FileDigests, bag};
use strongroom_types::Sha256Digest;

use crate::receipts::original_of;

/// Verifies a package against itself. The caller compares its digest.
pub fn check_folder(reporter: &dyn Reporter, records: &impl BagRecords, top: &Path) -> Result<Report, Failure> {
    check(reporter, records, top, Given::default(), &[])
}

/// The failure has a line for each file that is wrong. If there are `digests`, the package must have one of them.
pub(crate) fn check(
    reporter: &dyn Reporter,
    records: &impl BagRecords,
    top: &Path,
    given: Given<'_>,
    digests: &[Sha256Digest],
) -> Result<Report, Failure> {
    let folder = Folder::walk(top).map_err(Failure::file("read", top))?;
    let bar = reporter.bytes(reporter.pick("verifying", "正在核验"), folder.size_bytes());
    let outcome = check::package(&folder, given, records, &|bytes| bar.inc(bytes));
    drop(bar);
    let own = outcome.as_ref().map_or_else(|faults| digest_despite(faults, top), |report| Some(report.facts.digest));
    let other = own.filter(|own| !digests.is_empty() && !digests.contains(own));
    let faults = match outcome {
        Ok(report) if other.is_none() => return Ok(report),
        Ok(_) => Faults::new(),
        Err(faults) => faults,
    };
    let mut lines = vec![plain(&format!("could not verify {}", top.display()))];
    let label = reporter
        .pick("this is not the package with the given digest; its own is", "与所给包校验值不符，本包的包校验值为");
    lines.extend(other.map(|own| format!("{label} {own}")));
    // Added files come last, so that many of them cannot hide a changed one.
    let mut findings: Vec<_> = faults.iter().collect();
    findings.sort_by_key(|(_, fault)| matches!(fault, Fault::Unlisted));
    lines.extend(findings.into_iter().map(|(path, fault)| plain(&format!("  {path}: {}", chain(fault)))));

    let failure = Failure::failed(lines.join("\n"));
    let advice = if own.zip(given.policy).is_some_and(|(own, policy)| own.to_string() == policy.to_string()) {
        reporter.pick(
            "you gave the package digest as the fingerprint; give it with --digest, and the letter's policy \
             fingerprint with --fingerprint",
            "所填的指纹其实是包校验值。包校验值请用 --digest 指定，--fingerprint 应填移送函上的策略文件指纹",
        )
    } else if other.is_some() {
        reporter.pick(
            "compare what you typed with the letter; if it is right, ask the agency for the package of that letter",
            "请对照移送函检查输入；如输入无误，请向出具机关索取该函所指的材料包",
        )
    } else if own.is_some() && faults.iter().all(|(path, fault)| is_stray(path, fault)) {
        reporter.pick(
            "files were added, but everything that the package lists is unchanged. Do not rely on the added files. \
             To finish the check, verify the disc itself, or a copy without them",
            "仅多出了文件，材料包清单所列文件均未改动。多出的文件不可采信。请核验光盘本身或不含这些文件的副本，以完成核验",
        )
    } else {
        return Err(failure.hint("keep this copy as it is and ask the agency that made it"));
    };
    Err(failure.hint(advice))
}

/// The digest of a package that failed, if its tag manifest was found to be as recorded.
fn digest_despite(faults: &Faults, top: &Path) -> Option<Sha256Digest> {
    if faults.contains_key(bag::PROOF) || faults.contains_key(bag::TAG_MANIFEST) {
        return None;
    }
    let mut file = File::open(top.join(bag::TAG_MANIFEST)).ok()?;
    Some(FileDigests::of(&mut file).ok()?.sha256)
}

/// Whether a file was only added. An unlisted file that the check needs is worse: the steps after it were not taken.
fn is_stray(path: &str, fault: &Fault) -> bool {
    let is_needed =
        [bag::POLICY, bag::CHECKPOINT, bag::CONTENTS].contains(&path) || original_of(Path::new(path)).is_some();
    matches!(fault, Fault::Unlisted) && !is_needed
}

/// A stranger's text must not steer the terminal or turn the direction of writing.
pub fn plain(text: &str) -> String {
    text.replace(|c: char| c.is_control() || matches!(c, '\u{202a}'..='\u{202e}' | '\u{2066}'..='\u{2069}'), "\u{fffd}")
}
