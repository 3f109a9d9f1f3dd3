//! `strongroom verify`: packages, receipts and their files, proofs, and copied-out folders. Needs no server and no network.
//!
//! What it proves starts at the station: from docking on. Of what happened between recording and docking it says nothing.

mod ledger;
pub(crate) mod package;

use std::collections::BTreeSet;
use std::fs::{self, File};
use std::path::{Path, PathBuf};

use clap::Args;
use serde_json::{Value, json};
use strongroom_client::{Failure, ingest};
use strongroom_i18n::Lang;
use strongroom_i18n::table::Page;
use strongroom_i18n::units::size;
use strongroom_ledger::{PolicyFingerprint, VerifiedCheckpoint};
use strongroom_package::certificate::Disposal;
use strongroom_package::check::{Folder, Given, Report};
use strongroom_package::removal::Removal;
use strongroom_package::stamp::Authority;
use strongroom_package::{CertificateVerdict, FileDigests, Provable, ReceiptVerdict, RemovalVerdict, Trust};
use strongroom_types::{ItemDigest, ItemId, PrincipalId, RecordSeq, Sha256Digest, UnixMillis};

use crate::output::Output;
use crate::receipts::{self, StationFolder};
use crate::session::Globals;

/// How the name of a certificate ends.
const CERTIFICATE: &str = "certificate";

/// How many findings of one package are printed. JSON has all.
const FINDINGS_SHOWN: usize = 20;

/// What to verify.
#[derive(Debug, Args)]
pub(crate) struct Verify {
    /// Packages, receipts, files with a receipt, `.tlog-proof` files, or copied-out folders
    #[arg(required = true, value_name = "PATH")]
    paths: Vec<PathBuf>,
    /// Folder of the receipts that do not lie beside their files; without it, `receipts` of the station's state folder
    #[arg(long, value_name = "DIR")]
    receipts: Option<PathBuf>,
    #[command(flatten)]
    state: StationFolder,
    /// Policy, got from somewhere else than what is verified: published, or printed on the stamped letter. Without
    /// one, the context's; without either, a receipt is only found to agree with itself
    #[arg(long, value_name = "FILE")]
    policy: Option<PathBuf>,
    /// For packages, instead of the policy: its fingerprint, from the stamped letter
    #[arg(long, value_name = "DIGITS")]
    fingerprint: Option<String>,
    /// The package digest from the stamped letter: any other package is refused. For a disc set, give it once for
    /// each disc
    #[arg(long, value_name = "DIGITS")]
    digest: Vec<String>,
    /// A checkpoint from elsewhere, such as a witness's: what is not of the same ledger is refused
    #[arg(long, value_name = "FILE")]
    checkpoint: Option<PathBuf>,
    /// A proof from `ledger consistency`, where that checkpoint has another size; may be given several times
    #[arg(long, value_name = "FILE", requires = "checkpoint")]
    consistency: Vec<PathBuf>,
    /// Certificate of a time-stamp authority: a package must have its time-stamp
    #[arg(long, value_name = "FILE")]
    authority_certificate: Option<PathBuf>,
}

/// One thing that was looked at.
struct Checked {
    path: PathBuf,
    outcome: Result<Found, Failure>,
}

/// What was found good.
enum Found {
    /// A receipt, with its file or without.
    Receipt(Box<ReceiptVerdict>),
    /// A certificate of disposition.
    Certificate(Box<Certified<CertificateVerdict>>),
    /// A certificate of a removal to a classified carrier.
    Removal(Box<Certified<RemovalVerdict>>),
    /// A list of digests, and how many files it names.
    Sums(usize),
    Package(Box<Report>),
    /// A lone `.tlog-proof` of this record.
    Inclusion(RecordSeq, VerifiedCheckpoint),
}

impl Found {
    fn checkpoints(&self) -> Vec<&VerifiedCheckpoint> {
        match self {
            Self::Receipt(verdict) => vec![&verdict.checkpoint],
            Self::Certificate(certified) => vec![&certified.verdict.checkpoint],
            Self::Removal(certified) => vec![&certified.verdict.checkpoint],
            Self::Sums(_) => Vec::new(),
            Self::Package(report) => vec![&report.items_checkpoint, &report.checkpoint],
            Self::Inclusion(_, checkpoint) => vec![checkpoint],
        }
    }
}

/// A certificate that holds, and under whose policy.
struct Certified<V> {
    verdict: V,
    trust: Trust,
}

impl Verify {
    /// Does it. Everything is looked at, also after something was found wrong.
    pub(crate) fn run(self, globals: &Globals) -> Result<(), Failure> {
        let policy = match (&self.policy, &globals.context) {
            (Some(path), _) => Some(receipts::read_policy(path)?),
            (None, Some(_)) => receipts::policy_of(&globals.context()?)?,
            (None, None) => None,
        };
        let kept = self.receipts.clone().or_else(|| Some(self.state.station().ok()?.receipts()));
        let output = globals.output();
        let all = self.check_all(output, policy.as_deref(), kept.as_deref())?;
        let bad = all.iter().filter(|checked| checked.outcome.is_err()).count();
        output.show(&all.iter().map(json).collect(), |page| {
            // Of one everything is told; of many which they are, and how many.
            for checked in &all {
                checked.show(page, output, all.len() == 1);
            }
            if all.len() > 1 {
                let (good, bad) = (all.len() - bad, bad);
                page.line(match output.lang {
                    Lang::En => format!("{good} verified, {bad} not; --output json tells everything of each"),
                    Lang::Zh => format!("验证通过 {good}，未通过 {bad}；--output json 给出每项全部内容"),
                });
            }
            if bad == 0 && self.checkpoint.is_some() {
                page.tell("the given checkpoint is of the same ledger");
            }
            let (packages, others): (Vec<&Checked>, Vec<&Checked>) =
                all.iter().partition(|checked| matches!(checked.outcome, Ok(Found::Package(_))));
            if packages.iter().any(|checked| !self.paths.contains(&checked.path)) {
                page.line(output.pick(
                    "Archives, disc images and PDF files beside a package were not checked.",
                    "材料包旁的压缩包、光盘映像和 PDF 文件未经核验。",
                ));
            }
            if !packages.is_empty() && self.digest.is_empty() {
                page.line(output.pick(
                    "To be sure that this is the package of your letter, give its package digest: --digest DIGITS",
                    "要确认这正是移送函所指的材料包，请以 --digest 指定函上的包校验值",
                ));
            }
            if packages.into_iter().any(Checked::is_self_consistent) {
                page.line(output.pick(
                    "NOT PROVED: that this comes from the agency's cluster. Give the policy fingerprint from the \
                     stamped letter, not from these files: --fingerprint DIGITS",
                    "尚未证明：材料包确由该机关的集群出具。请以 --fingerprint 指定盖章移送函上的策略文件指纹\
                     （不得取自包内文件）",
                ));
            }
            if others.into_iter().any(Checked::is_self_consistent) {
                page.line(output.pick(
                    "NOT PROVED: that this comes from the agency's cluster. Without its trust policy anybody could have written \
                     it. Get the policy from the agency itself, not with these files, and give it: --policy FILE",
                    "尚未证明：以上内容确由该机关的集群出具。没有信任策略，任何人都可能伪造。请直接向该机关索取信任策略\
                     （不得随本批文件一并取得），并以 --policy FILE 指定",
                ));
            }
            page.line(output.pick(
                "What is proved starts where the original was docked; between recording and docking nothing is.",
                "证明自接入采集站时起；录制至接入之间不在证明范围内。",
            ));
        })?;
        if bad == 0 { Ok(()) } else { Err(Failure::failed(format!("{bad} of {} could not be verified", all.len()))) }
    }

    fn check_all(&self, output: Output, policy: Option<&str>, kept: Option<&Path>) -> Result<Vec<Checked>, Failure> {
        let elsewhere = self.checkpoint.as_deref().map(|path| ledger::Elsewhere::read(path, &self.consistency, policy));
        let elsewhere = elsewhere.transpose()?;
        let authority = self.authority_certificate.as_deref().map(read_authority).transpose()?;
        let mut all = Vec::new();
        let digests = self.digests(output)?;
        for path in &self.paths {
            let packages = packages_at(path);
            if packages.is_empty() {
                let needs_package = self.fingerprint.is_some() || authority.is_some() || !digests.is_empty();
                // An archive that has a receipt is itself an original.
                if is_archive(path) && (needs_package || !has_receipt(path, kept)?) {
                    let advice = output.pick(
                        "unpack the archive into an empty folder, or mount the disc image, and verify that folder",
                        "请先将压缩包解压到空文件夹，或装载光盘映像，再核验该文件夹",
                    );
                    all.push(Checked { path: path.clone(), outcome: Err(no_package(path).hint(advice)) });
                    continue;
                }
                // A forger must not get past these options by making a package look like something else.
                if needs_package {
                    return Err(no_package(path));
                }
                check(path, policy, kept, &mut all)?;
            }
            all.extend(beside(path, &packages).into_iter().map(|other| {
                let advice = output.pick(
                    "nothing is proved of it; to check a package alone, name its own folder",
                    "该文件未经任何证明；如只需核验材料包，请指定材料包自身的文件夹",
                );
                Checked { outcome: Err(no_package(&other).hint(advice)), path: other }
            }));
            for path in packages {
                let given = Given { policy: self.fingerprint(policy)?, authority: authority.as_ref() };
                let outcome =
                    package::check(output, &path, given, &digests).map(|report| Found::Package(Box::new(report)));
                all.push(Checked { path, outcome });
            }
        }
        for checked in &mut all {
            if let (Some(elsewhere), Ok(found)) = (&elsewhere, &checked.outcome)
                && let Err(failure) = elsewhere.compare(&checked.path, &found.checkpoints())
            {
                checked.outcome = Err(failure);
            }
        }
        Ok(all)
    }

    fn digests(&self, output: Output) -> Result<Vec<Sha256Digest>, Failure> {
        let mistake = output.pick("a package digest has 64 hex digits", "包校验值应为 64 位十六进制数字");
        self.digest.iter().map(|typed| digits(typed).parse().map_err(|_| Failure::usage(mistake))).collect()
    }

    fn fingerprint(&self, policy: Option<&str>) -> Result<Option<PolicyFingerprint>, Failure> {
        match (&self.fingerprint, policy) {
            (Some(typed), _) => {
                digits(typed).parse().map(Some).map_err(|_| Failure::usage("a policy's fingerprint has 64 hex digits"))
            }
            (None, Some(_)) => Ok(Some(ledger::needed(policy)?.fingerprint())),
            (None, None) => Ok(None),
        }
    }
}

/// Hex digits as typed from a letter, without what groups them.
fn digits(typed: &str) -> String {
    typed.replace(|c: char| c.is_whitespace() || matches!(c, '-' | ':'), "").to_ascii_lowercase()
}

fn no_package(path: &Path) -> Failure {
    Failure::failed(format!("{} is not the folder of a package", package::plain(&path.display().to_string())))
}

fn is_archive(path: &Path) -> bool {
    let ending = path.extension().unwrap_or_default();
    path.is_file() && ["zip", "tar", "iso"].into_iter().any(|known| ending.eq_ignore_ascii_case(known))
}

fn has_receipt(path: &Path, kept: Option<&Path>) -> Result<bool, Failure> {
    Ok(receipts::path_of(path).exists()
        || kept.filter(|kept| kept.is_dir()).map_or(Ok(None), |kept| kept_receipt(path, kept))?.is_some())
}

fn read_authority(path: &Path) -> Result<Authority, Failure> {
    let pem = fs::read(path).map_err(Failure::file("read", path))?;
    Authority::from_pem(&pem).map_err(|error| Failure::caused_by(path.display().to_string(), &error))
}

/// The package that a folder is, or those in it, as of a disc set. A folder with receipts is a copied-out one.
fn packages_at(path: &Path) -> Vec<PathBuf> {
    if Folder::is_package(path) {
        return vec![path.to_owned()];
    }
    let mut inside: Vec<_> = fs::read_dir(path).into_iter().flatten().flatten().map(|entry| entry.path()).collect();
    let has_receipts = inside.iter().any(|path| original_of(path).is_some());
    inside.retain(|path| !has_receipts && Folder::is_package(path));
    inside.sort();
    inside
}

/// What else lies in a folder of packages, other than their letters, labels and carriers. A reader would take it for checked.
fn beside(folder: &Path, packages: &[PathBuf]) -> Vec<PathBuf> {
    if packages.is_empty() || Folder::is_package(folder) {
        return Vec::new();
    }
    let is_paper = |path: &Path| path.is_file() && path.extension().is_some_and(|ending| ending == "pdf");
    let inside = fs::read_dir(folder).into_iter().flatten().flatten().map(|entry| entry.path());
    let mut others: Vec<_> =
        inside.filter(|path| !packages.contains(path) && !is_archive(path) && !is_paper(path)).collect();
    others.sort();
    others
}

/// Looks at one path. `kept` is the folder of receipts that lie elsewhere.
fn check(path: &Path, policy: Option<&str>, kept: Option<&Path>, all: &mut Vec<Checked>) -> Result<(), Failure> {
    let metadata = fs::metadata(path).map_err(Failure::file("read", path))?;
    if metadata.is_dir() {
        return check_folder(path, policy, all);
    }
    if path.extension().is_some_and(|extension| extension == CERTIFICATE) {
        all.push(Checked { path: path.to_owned(), outcome: check_certificate(path, policy) });
        return Ok(());
    }
    if path.extension().is_some_and(|extension| extension == "tlog-proof") {
        let outcome = ledger::inclusion(path, policy).map(|(seq, checkpoint)| Found::Inclusion(seq, checkpoint));
        all.push(Checked { path: path.to_owned(), outcome });
        return Ok(());
    }
    let (receipt, original) = match original_of(path) {
        Some(original) => (path.to_owned(), Some(original).filter(|original| original.exists())),
        None => (receipts::path_of(path), Some(path.to_owned())),
    };
    let verify = |receipt: &Path| {
        receipts::verify_files(receipt, original.as_deref(), policy).map(|verdict| Found::Receipt(Box::new(verdict)))
    };
    let beside = if receipt.exists() {
        verify(&receipt)
    } else {
        Err(Failure::failed(format!("there is no receipt beside {}", path.display())).hint(
            "a file is verified with its receipt; where it lies elsewhere, say --receipts DIR; where it was lost, \
                   `strongroom receipt fetch ITEM` fetches it again",
        ))
    };
    // There may be none beside it, or that of another file, as where a camera has begun its numbers again.
    let elsewhere = match kept {
        Some(kept) if beside.is_err() && receipt != path => kept_receipt(path, kept)?,
        Some(_) | None => None,
    };
    let outcome = elsewhere.map_or(beside, |receipt| verify(&receipt));
    all.push(Checked { path: original.unwrap_or(receipt), outcome });
    Ok(())
}

/// The receipt of a file in a folder of receipts, by the file's digest.
fn kept_receipt(original: &Path, kept: &Path) -> Result<Option<PathBuf>, Failure> {
    let mut file = File::open(original).map_err(Failure::file("read", original))?;
    let digests = FileDigests::of(&mut file).map_err(Failure::file("read", original))?;
    ingest::receipt_in(kept, &digests.blake3).map_err(Failure::file("read", kept))
}

fn check_certificate(path: &Path, policy: Option<&str>) -> Result<Found, Failure> {
    let bytes = fs::read(path).map_err(Failure::file("read", path))?;
    let name = path.display().to_string();
    let is_removal = serde_json::from_slice::<Value>(&bytes).is_ok_and(|form| form["format"] == Removal::FORMAT);
    if is_removal {
        let (verdict, trust) = receipts::verify_proof::<Removal>(&name, &bytes, policy)?;
        return Ok(Found::Removal(Box::new(Certified { verdict, trust })));
    }
    let (verdict, trust) = receipts::verify_proof::<Disposal>(&name, &bytes, policy)?;
    Ok(Found::Certificate(Box::new(Certified { verdict, trust })))
}

/// Every receipt in the folder with its file, and the lists of digests that lie there.
fn check_folder(folder: &Path, policy: Option<&str>, all: &mut Vec<Checked>) -> Result<(), Failure> {
    let mut paths = Vec::new();
    for entry in fs::read_dir(folder).map_err(Failure::file("read", folder))? {
        paths.push(entry.map_err(Failure::file("read", folder))?.path());
    }
    paths.sort();
    let before = all.len();
    for receipt in paths.iter().filter(|path| path.is_file()) {
        let Some(original) = original_of(receipt) else { continue };
        if ingest::is_kept_apart(receipt) {
            let verdict = receipts::verify_files(receipt, None, policy);
            all.push(Checked {
                path: receipt.clone(),
                outcome: verdict.map(|verdict| Found::Receipt(Box::new(verdict))),
            });
            continue;
        }
        let outcome = if original.is_file() {
            receipts::verify_files(receipt, Some(&original), policy).map(|verdict| Found::Receipt(Box::new(verdict)))
        } else {
            Err(Failure::failed(format!("{} is missing: only its receipt is there", original.display())))
        };
        all.push(Checked { path: original, outcome });
    }
    let with_receipts: BTreeSet<_> = all[before..].iter().map(|checked| checked.path.clone()).collect();
    for (name, digest) in [("SHA256SUMS", Digest::Sha256), ("B3SUMS", Digest::Blake3)] {
        let path = folder.join(name);
        if path.is_file() {
            all.push(Checked { outcome: check_sums(&path, &with_receipts, digest), path });
        }
    }
    if all.len() == before {
        return Err(Failure::failed(format!("{} holds no receipt and no list of digests", folder.display())));
    }
    Ok(())
}

#[derive(Clone, Copy)]
enum Digest {
    Sha256,
    Blake3,
}

/// Lines as `sha256sum` and `b3sum` write them: digest, two spaces, name. Anybody can write a list, so it may only name files whose
/// receipts were looked at.
fn check_sums(list: &Path, with_receipts: &BTreeSet<PathBuf>, digest: Digest) -> Result<Found, Failure> {
    let text = fs::read_to_string(list).map_err(Failure::file("read", list))?;
    let mut count = 0;
    for line in text.lines() {
        let (listed, name) = line
            .split_once("  ")
            .ok_or_else(|| Failure::failed(format!("{}: {line:?} is no digest and name", list.display())))?;
        let path = list.parent().unwrap_or(list).join(name);
        if !with_receipts.contains(&path) || !path.is_file() {
            let path = package::plain(&path.display().to_string());
            return Err(Failure::failed(format!("{path} is listed in {}, but has no receipt", list.display()))
                .hint("a list proves nothing by itself; if this was a package, ask the agency for a whole one"));
        }
        let mut file = File::open(&path).map_err(Failure::file("read", &path))?;
        let digests = FileDigests::of(&mut file).map_err(Failure::file("read", &path))?;
        let found = match digest {
            Digest::Sha256 => digests.sha256.to_string(),
            Digest::Blake3 => digests.blake3.to_string(),
        };
        if found != listed {
            return Err(Failure::failed(format!("{} is not what {} lists", path.display(), list.display())));
        }
        count += 1;
    }
    Ok(Found::Sums(count))
}

/// The file that a receipt's name speaks of.
fn original_of(path: &Path) -> Option<PathBuf> {
    (path.extension()? == "receipt").then(|| path.with_extension(""))
}

impl Checked {
    /// Whether it agrees with itself, and nothing from elsewhere was there to compare it with.
    fn is_self_consistent(&self) -> bool {
        let trust = match &self.outcome {
            Ok(Found::Receipt(verdict)) => verdict.trust,
            Ok(Found::Certificate(certified)) => certified.trust,
            Ok(Found::Removal(certified)) => certified.trust,
            Ok(Found::Package(report)) => report.trust,
            Ok(Found::Sums(_) | Found::Inclusion(..)) | Err(_) => return false,
        };
        matches!(trust, Trust::SelfConsistent { .. })
    }

    fn show(&self, page: &mut Page, output: Output, whole: bool) {
        let (path, lang) = (package::plain(&self.path.display().to_string()), output.lang);
        match &self.outcome {
            Ok(Found::Receipt(verdict)) if !whole => {
                let trust = match verdict.trust {
                    Trust::Trusted { .. } => output.pick("trusted", "可信"),
                    Trust::SelfConsistent { .. } => output.pick("self-consistent only", "仅自身一致"),
                };
                page.line(format!("✓ {path}  {}  {trust}", verdict.facts.item));
            }
            Ok(Found::Receipt(verdict)) => {
                let file = match verdict.file {
                    Some(_) => output.pick("verified, bit for bit the sealed original", "已验证，与入库原件逐位一致"),
                    None => output.pick("receipt verified; no file was given", "回执已验证；未提供文件"),
                };
                page.line(lang.pair(format!("✓ {path}"), file));
                receipt_facts(page, verdict);
                page.line(receipts::trust_text(output.lang, verdict.trust));
                page.line("");
            }
            Ok(Found::Certificate(certified)) => {
                let told = output.pick("disposed of, and nothing is left", "已销毁，无残留");
                page.line(lang.pair(format!("✓ {path}"), told));
                certificate_facts(page, &certified.verdict);
                page.line(receipts::trust_text(output.lang, certified.trust));
                page.line("");
            }
            Ok(Found::Removal(certified)) => {
                let verdict = &certified.verdict;
                let told =
                    output.pick("transferred to a classified carrier, and nothing is left", "已移交涉密载体，无残留");
                page.line(lang.pair(format!("✓ {path}"), told));
                removal_facts(page, output, verdict);
                page.line(receipts::trust_text(output.lang, certified.trust));
                page.line("");
            }
            Ok(Found::Package(report)) => {
                let told = output.pick(
                    "every file is as recorded, every item as sealed",
                    "全部文件与登记时一致，全部资料与入库时一致",
                );
                page.line(lang.pair(format!("✓ {path}"), told));
                package::show(page, output, report);
                page.line(receipts::trust_text(lang, report.trust));
                page.line("");
            }
            Ok(Found::Inclusion(seq, checkpoint)) => {
                let message = format!("record {seq} is in the ledger, but this file does not show what it says");
                page.line(lang.pair(format!("✓ {path}"), lang.say(&message)));
                page.line(receipts::trust_text(lang, Trust::Trusted { policy: checkpoint.policy(), voter_changes: 0 }));
            }
            Ok(Found::Sums(count)) => {
                let told = format!("{count} {}", output.pick("files as listed", "个文件与清单一致"));
                page.line(lang.pair(format!("✓ {path}"), told));
            }
            Err(failure) => {
                page.line(format!("✗ {}", failure.clone().shortened(FINDINGS_SHOWN, lang).told(lang).trim_end()))
            }
        }
    }
}

fn receipt_facts(page: &mut Page, verdict: &ReceiptVerdict) {
    let facts = &verdict.facts;
    let cosigners: Vec<_> = verdict
        .checkpoint
        .cosigned_by()
        .iter()
        .map(|by| format!("{} {}", by.name.as_str().rsplit('/').next().unwrap_or_default(), by.time))
        .collect();
    let (from, method, tool) =
        facts.derived.clone().map(|(from, method, tool)| (from.to_string(), method, tool)).unwrap_or_default();
    page.facts(&[
        ("item", facts.item.to_string()),
        ("file", facts.file_name.clone()),
        ("derived from", from),
        ("method", method),
        ("tool", tool),
        ("size", size(facts.size_bytes)),
        ("blake3", facts.blake3.to_string()),
        ("sha256", facts.sha256.to_string()),
        ("sealed at", facts.sealed_at.to_string()),
        ("device", facts.device.to_string()),
        ("unit", facts.unit.to_string()),
        ("record", verdict.seq.to_string()),
        ("checkpoint", verdict.checkpoint.head().size.to_string()),
        ("cosigned by", cosigners.join(", ")),
        ("cluster", facts.cluster.to_string()),
        ("trial", if facts.trial { "yes".to_owned() } else { String::new() }),
    ]);
}

fn certificate_facts(page: &mut Page, verdict: &CertificateVerdict) {
    page.facts(&[
        ("batch", verdict.batch.to_string()),
        ("items disposed of", verdict.disposed.to_string()),
        ("items that dropped out", verdict.dropped.to_string()),
        ("disks erased", verdict.disks_erased.to_string()),
        ("replicas without keys", verdict.replicas_clean.to_string()),
        ("closed as lost", verdict.lost.to_string()),
        ("backups with keys (until)", verdict.backups.clone().unwrap_or_default()),
        ("checkpoint", verdict.checkpoint.head().size.to_string()),
        ("cluster", verdict.cluster.to_string()),
    ]);
    for (step, by, at, seq) in &verdict.steps {
        page.tell(format!("  {step} by {by} at {at} (#{})", seq.0));
    }
}

fn removal_facts(page: &mut Page, output: crate::output::Output, verdict: &RemovalVerdict) {
    let execution = &verdict.execution;
    page.facts(&[
        ("removal", verdict.removal.to_string()),
        ("carrier", execution.carrier.clone()),
        ("receiving organ", execution.organ.clone()),
        ("receiver", execution.receiver.clone()),
        ("items", execution.items.len().to_string()),
        ("disks erased", verdict.disks_erased.to_string()),
        ("replicas without keys", verdict.replicas_clean.to_string()),
        ("closed as lost", verdict.lost.to_string()),
        ("copies", execution.copies.to_string()),
        ("checkpoint", verdict.checkpoint.head().size.to_string()),
        ("cluster", execution.parts.cluster.to_string()),
    ]);
    for (item, _, sha256, _) in &execution.items {
        page.line(format!("  {item} sha256 {sha256}"));
    }
    for item in &verdict.items {
        for one in &item.obligations {
            let until = one.until_unix_ms.map_or_else(|| "never".to_owned(), crate::shown::time);
            let words = output.pick(&one.text_en, &one.text_zh);
            page.line(format!("  {} {}: {words} ({until}, #{})", item.item, one.by, one.record));
        }
    }
    for (step, by, at, seq) in &verdict.steps {
        page.tell(format!("  {step} by {by} at {at} (#{})", seq.0));
    }
}

fn removal_json(path: &str, certified: &Certified<RemovalVerdict>) -> Value {
    let (verdict, execution) = (&certified.verdict, &certified.verdict.execution);
    let item = |(item, size_bytes, sha256, blake3): &_| {
        let of = |of: &&strongroom_package::removal::RemovedItem| of.item == *item;
        let follows = verdict.items.iter().find(of).map(|of| json!(of.obligations));
        json!({
            "item": ItemId::to_string(item),
            "size_bytes": u64::clone(size_bytes),
            "sha256": Sha256Digest::to_string(sha256),
            "blake3": ItemDigest::to_string(blake3),
            "obligations": follows,
        })
    };
    let step = |(step, by, at, seq): &(String, PrincipalId, UnixMillis, RecordSeq)| json!({ "step": step, "by": by.as_str(), "at": at.to_string(), "record": seq.0 });
    json!({
        "path": path,
        "verified": true,
        "kind": "removal-certificate",
        "trust": receipts::trust_name(certified.trust),
        "policy": verdict.checkpoint.policy().to_string(),
        "removal": verdict.removal.to_string(),
        "cluster": execution.parts.cluster.to_string(),
        "carrier": execution.carrier,
        "organ": execution.organ,
        "receiver": execution.receiver,
        "items": execution.items.iter().map(item).collect::<Vec<_>>(),
        "copies": execution.copies,
        "disks_erased": verdict.disks_erased,
        "replicas_clean": verdict.replicas_clean,
        "lost": verdict.lost,
        "steps": verdict.steps.iter().map(step).collect::<Vec<_>>(),
        "checkpoint_size": verdict.checkpoint.head().size,
    })
}

fn json(checked: &Checked) -> Value {
    let path = checked.path.display().to_string();
    match &checked.outcome {
        Ok(Found::Receipt(verdict)) => {
            let facts = &verdict.facts;
            json!({
                "path": path,
                "verified": true,
                "kind": "receipt",
                "file": verdict.file.is_some(),
                "trust": receipts::trust_name(verdict.trust),
                "policy": verdict.checkpoint.policy().to_string(),
                "item": facts.item.to_string(),
                "file_name": facts.file_name,
                "size_bytes": facts.size_bytes,
                "blake3": facts.blake3.to_string(),
                "sha256": facts.sha256.to_string(),
                "sealed_at": facts.sealed_at.to_string(),
                "device": facts.device.as_str(),
                "derived_from": facts.derived.as_ref().map(|(from, ..)| from.to_string()),
                "unit": facts.unit.as_str(),
                "cluster": facts.cluster.to_string(),
                "trial": facts.trial,
                "record": verdict.seq.0,
                "checkpoint_size": verdict.checkpoint.head().size,
                "cosigned_by": cosigned_json(&verdict.checkpoint),
            })
        }
        Ok(Found::Certificate(certified)) => {
            let verdict = &certified.verdict;
            let steps: Vec<_> = verdict
                .steps
                .iter()
                .map(|(step, by, at, seq)| {
                    json!({ "step": step, "by": by.as_str(), "at": at.to_string(), "record": seq.0 })
                })
                .collect();
            json!({
                "path": path,
                "verified": true,
                "kind": "certificate",
                "trust": receipts::trust_name(certified.trust),
                "policy": verdict.checkpoint.policy().to_string(),
                "batch": verdict.batch.to_string(),
                "cluster": verdict.cluster.to_string(),
                "disposed": verdict.disposed,
                "dropped": verdict.dropped,
                "disks_erased": verdict.disks_erased,
                "replicas_clean": verdict.replicas_clean,
                "lost": verdict.lost,
                "backups": verdict.backups,
                "steps": steps,
                "checkpoint_size": verdict.checkpoint.head().size,
            })
        }
        Ok(Found::Removal(certified)) => removal_json(&path, certified),
        Ok(Found::Package(report)) => package::json(&path, report),
        Ok(Found::Inclusion(seq, checkpoint)) => json!({
            "path": path,
            "verified": true,
            "kind": "tlog-proof",
            "trust": "trusted",
            "record": seq.0,
            "checkpoint_size": checkpoint.head().size,
            "cosigned_by": cosigned_json(checkpoint),
        }),
        Ok(Found::Sums(count)) => json!({ "path": path, "verified": true, "kind": "sums", "files": count }),
        Err(failure) => json!({ "path": path, "verified": false, "error": failure.message() }),
    }
}

fn cosigned_json(checkpoint: &VerifiedCheckpoint) -> Value {
    let all = checkpoint.cosigned_by().iter();
    all.map(|by| json!({ "name": by.name.as_str(), "time": by.time.to_string(), "voter": by.is_voter })).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_receipt_of_a_file_is_found_by_name() {
        assert_eq!(original_of(Path::new("/a/x.mp4.receipt")), Some(PathBuf::from("/a/x.mp4")));
        assert_eq!(original_of(Path::new("/a/x.mp4")), None);
        assert_eq!(original_of(Path::new("/a/.receipt")), None);
        assert_eq!(receipts::path_of(Path::new("/a/x.mp4")), PathBuf::from("/a/x.mp4.receipt"));
    }

    #[test]
    fn lists_of_digests_are_compared_with_the_files() {
        let folder = tempfile::tempdir().expect("a folder");
        fs::write(folder.path().join("a"), b"abc").expect("writes");
        let list = folder.path().join("SHA256SUMS");
        let sum = "ba7816bf8f01cfea414140de5dae2223b00361a396177a9cb410ff61f20015ad";
        fs::write(&list, format!("{sum}  a\n")).expect("writes");
        let with_receipts = BTreeSet::from([folder.path().join("a")]);
        assert!(matches!(check_sums(&list, &with_receipts, Digest::Sha256), Ok(Found::Sums(1))));
        assert!(check_sums(&list, &with_receipts, Digest::Blake3).is_err());
        fs::write(folder.path().join("a"), b"abd").expect("writes");
        assert!(check_sums(&list, &with_receipts, Digest::Sha256).is_err());
    }

    #[test]
    fn a_file_without_a_receipt_is_not_verified() {
        let folder = tempfile::tempdir().expect("a folder");
        let file = folder.path().join("a.mp4");
        fs::write(&file, b"abc").expect("writes");
        let mut all = Vec::new();
        check(&file, None, Some(&folder.path().join("receipts")), &mut all).expect("it can be looked at");
        assert!(all[0].outcome.is_err());
        assert!(check(folder.path(), None, None, &mut all).is_err(), "an empty folder proves nothing");
    }
}
