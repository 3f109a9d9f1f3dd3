//! Verifies a package, and tells what it proves or which files are wrong.

use std::fs::File;
use std::path::Path;

use serde_json::{Value, json};
use strongroom_client::Failure;
use strongroom_client::failure::chain;
use strongroom_engine::receipt::CustodyRecords;
use strongroom_i18n::table::Page;
use strongroom_package::check::{self, Fault, Faults, Folder, Given, Report};
use strongroom_package::{FileDigests, bag};
use strongroom_types::Sha256Digest;

use crate::output::Output;
use crate::receipts;
use crate::session::Globals;

/// Verifies a package against itself. The caller compares its digest.
pub(crate) fn check_folder(globals: &Globals, top: &Path) -> Result<Report, Failure> {
    check(globals.output(), top, Given::default(), &[])
}

/// The failure has a line for each file that is wrong. If there are `digests`, the package must have one of them.
pub(super) fn check(output: Output, top: &Path, given: Given<'_>, digests: &[Sha256Digest]) -> Result<Report, Failure> {
    let folder = Folder::walk(top).map_err(Failure::file("read", top))?;
    let bar = output.bar(output.pick("verifying", "正在核验"), folder.size_bytes());
    let outcome = check::package(&folder, given, &CustodyRecords, &|bytes| bar.inc(bytes));
    bar.finish_and_clear();
    let own = outcome.as_ref().map_or_else(|faults| digest_despite(faults, top), |report| Some(report.facts.digest));
    let other = own.filter(|own| !digests.is_empty() && !digests.contains(own));
    let faults = match outcome {
        Ok(report) if other.is_none() => return Ok(report),
        Ok(_) => Faults::new(),
        Err(faults) => faults,
    };
    let mut lines = vec![plain(&format!("could not verify {}", top.display()))];
    let label = output
        .pick("this is not the package with the given digest; its own is", "与所给包校验值不符，本包的包校验值为");
    lines.extend(other.map(|own| format!("{label} {own}")));
    // Added files come last, so that many of them cannot hide a changed one.
    let mut findings: Vec<_> = faults.iter().collect();
    findings.sort_by_key(|(_, fault)| matches!(fault, Fault::Unlisted));
    lines.extend(findings.into_iter().map(|(path, fault)| plain(&format!("  {path}: {}", chain(fault)))));

    let failure = Failure::failed(lines.join("\n"));
    let advice = if own.zip(given.policy).is_some_and(|(own, policy)| own.to_string() == policy.to_string()) {
        output.pick(
            "you gave the package digest as the fingerprint; give it with --digest, and the letter's policy \
             fingerprint with --fingerprint",
            "所填的指纹其实是包校验值。包校验值请用 --digest 指定，--fingerprint 应填移送函上的策略文件指纹",
        )
    } else if other.is_some() {
        output.pick(
            "compare what you typed with the letter; if it is right, ask the agency for the package of that letter",
            "请对照移送函检查输入；如输入无误，请向出具机关索取该函所指的材料包",
        )
    } else if own.is_some() && faults.iter().all(|(path, fault)| is_stray(path, fault)) {
        output.pick(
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
        [bag::POLICY, bag::CHECKPOINT, bag::CONTENTS].contains(&path) || super::original_of(Path::new(path)).is_some();
    matches!(fault, Fault::Unlisted) && !is_needed
}

pub(super) fn show(page: &mut Page, output: Output, report: &Report) {
    let facts = &report.facts;
    for (path, seal) in &report.items {
        let kind = match seal.derived {
            Some(_) => output.pick("derived, NOT an original; sealed", "派生资料，非原件，入库于"),
            None => output.pick("original, sealed", "原件，入库于"),
        };
        let at = output.lang.value("sealed at", &seal.sealed_at.to_string());
        page.line(format!("  {}  {kind} {at}", plain(path)));
        // The maker chose the path, with the device and the time in it. These are the seal's.
        let start = output.lang.value("sealed at", &seal.recorded_start.to_string());
        let label = output.pick("name, device and start as sealed:", "入库时的文件名、设备、摄录开始时间：");
        page.line(plain(&format!("    {label} {}  {}  {start}", seal.file_name, seal.device)));
    }
    let voters = report.checkpoint.cosigned_by().iter().filter(|by| by.is_voter);
    let voters: Vec<_> = voters.filter_map(|by| by.name.as_str().rsplit('/').next()).collect();
    page.facts(&[
        ("request", facts.request.to_string()),
        ("receiver", plain(&facts.receiver)),
        ("digest", facts.digest.to_string()),
        ("when", facts.at.to_string()),
        ("checkpoint", report.checkpoint.head().size.to_string()),
        ("cosigned by", voters.join(", ")),
        ("cluster", facts.cluster.to_string()),
        ("trial", if facts.trial { "yes".to_owned() } else { String::new() }),
    ]);
    if facts.bags > 1 {
        page.tell(format!("this is part {} of a set of {}", facts.bag, facts.bags));
    }
    if report.witnesses.is_empty() {
        page.tell("no outside witness has cosigned");
    }
    for (by, key) in &report.witnesses {
        page.tell(format!("outside witness {} cosigned at {}", by.name, by.time));
        let label = output.pick(
            "the name is the agency's word; ask the witness whether this is its key:",
            "名称由出具机关提供，请向见证方核对其公钥：",
        );
        page.line(format!("  {label} {key}"));
    }
    for stamp in &report.stamps {
        page.tell(format!("time-stamped at {} by {}", stamp.time, plain(&stamp.signer)));
        if !stamp.is_trusted {
            page.tell("who made this time-stamp is not proved without `--authority-certificate`");
        }
    }
}

pub(super) fn json(path: &str, report: &Report) -> Value {
    let facts = &report.facts;
    let items = report.items.iter().map(|(path, seal)| {
        json!({
            "item": seal.item.to_string(),
            "path": path,
            "sha256": seal.sha256.to_string(),
            "sealed_at": seal.sealed_at.to_string(),
            "file_name": seal.file_name,
            "device": seal.device.to_string(),
            "recorded_start": seal.recorded_start.to_string(),
            "derived": seal.derived.is_some(),
        })
    });
    json!({
        "path": path,
        "verified": true,
        "kind": "package",
        "trust": receipts::trust_name(report.trust),
        "policy": report.items_checkpoint.policy().to_string(),
        "digest": facts.digest.to_string(),
        "request": facts.request.to_string(),
        "receiver": facts.receiver,
        "bag": facts.bag,
        "bags": facts.bags,
        "cluster": facts.cluster.to_string(),
        "trial": facts.trial,
        "checkpoint_size": report.checkpoint.head().size,
        "cosigned_by": super::cosigned_json(&report.checkpoint),
        "witnesses": report.witnesses.iter().map(|(by, _)| by.name.as_str()).collect::<Value>(),
        "witness_keys": report.witnesses.iter().map(|(_, key)| key.as_str()).collect::<Value>(),
        "items": items.collect::<Value>(),
        "stamps": report.stamps.iter().map(crate::commands::stamp::json).collect::<Value>(),
    })
}

/// A stranger's text must not steer the terminal or turn the direction of writing.
pub(super) fn plain(text: &str) -> String {
    text.replace(|c: char| c.is_control() || matches!(c, '\u{202a}'..='\u{202e}' | '\u{2066}'..='\u{2069}'), "\u{fffd}")
}
