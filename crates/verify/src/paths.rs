//! Finds out what each path is (a package, a receipt, a file with one, a certificate, a draw, a proof or a copied-out folder), and
//! verifies it. Everything is looked at, also after something was found wrong.

use std::collections::BTreeSet;
use std::fs::{self, File};
use std::path::{Path, PathBuf};

use serde_json::Value;
use strongroom_client::report::Reporter;
use strongroom_client::{Failure, copy_out, ingest};
use strongroom_i18n::{escape_to_one_line, text_file};
use strongroom_ledger::{PolicyFingerprint, VerifiedCheckpoint};
use strongroom_package::agency::Signer;
use strongroom_package::certificate::CertifiedDisposal;
use strongroom_package::check::{BagRecordParser, Folder, ReaderInputs, Report};
use strongroom_package::draw::Draw;
use strongroom_package::removal::Removal;
use strongroom_package::stamp::Authority;
use strongroom_package::{
    CertificateVerdict, DrawVerdict, FileDigests, Provable, ProvedButUnexplained, ReceiptVerdict, RecordReader,
    RemovalVerdict, TrustSource,
};
use strongroom_types::{ItemId, Message, RecordSeq, Sha256Digest, ToMessage, Unexplained, msg, with_causes};

use crate::receipts::{self, Conclusion, ProvedCertificate, original_path_for_receipt};
use crate::{ledger, package};

/// How the name of a certificate ends.
const CERTIFICATE: &str = "certificate";
/// How the name of a draw's proof ends.
pub const DRAW: &str = "draw";

/// The paths to verify, and the independent data to compare them with.
#[derive(Debug, Default)]
pub struct VerifyRequest {
    pub paths: Vec<PathBuf>,
    /// Text of the trust policy.
    pub policy: Option<String>,
    /// Folder of the receipts that do not lie beside their files.
    pub receipts: Option<PathBuf>,
    /// For packages, instead of the policy: its fingerprint as it was typed.
    pub fingerprint: Option<String>,
    /// Package digests as they were typed. If there are any, a package must have one of them.
    pub digests: Vec<String>,
    /// File of a checkpoint that must be of the same ledger.
    pub checkpoint: Option<PathBuf>,
    /// Files of consistency proofs that lead to that checkpoint or from it.
    pub consistency: Vec<PathBuf>,
    /// Certificate of the authority whose time-stamp a package must have.
    pub authority_certificate: Option<PathBuf>,
    /// Certificate of the agency whose SM2 signature a package must have.
    pub agency_certificate: Option<PathBuf>,
}

/// Reads every kind of record that is verified here.
pub trait AnyRecordParser:
    BagRecordParser + RecordReader<CertifiedDisposal> + RecordReader<Removal> + RecordReader<Draw>
{
}

impl<R: BagRecordParser + RecordReader<CertifiedDisposal> + RecordReader<Removal> + RecordReader<Draw>> AnyRecordParser
    for R
{
}

/// One thing that was looked at.
pub struct CheckedPath {
    pub path: PathBuf,
    pub outcome: Result<VerifiedThing, Failure>,
}

impl CheckedPath {
    /// The parts of its records that this program is too old to explain, if it has any. It is then neither valid nor forged.
    pub fn unknown_parts(&self) -> Option<&Unexplained> {
        let unexplained = match self.outcome.as_ref().ok()? {
            VerifiedThing::Receipt(verdict) => &verdict.unexplained,
            VerifiedThing::Certificate(certified) => &certified.unexplained,
            VerifiedThing::Removal(certified) => &certified.unexplained,
            VerifiedThing::Draw(certified) => &certified.unexplained,
            VerifiedThing::Unconcluded(certified) => &certified.unexplained,
            VerifiedThing::Package(report) => &report.unexplained,
            VerifiedThing::Sums(_) | VerifiedThing::Inclusion(..) => return None,
        };
        Some(unexplained).filter(|unexplained| !unexplained.is_empty())
    }

    /// Whether it agrees with itself, and nothing from elsewhere was there to compare it with.
    pub fn is_self_consistent(&self) -> bool {
        let trust = match &self.outcome {
            Ok(VerifiedThing::Receipt(verdict)) => verdict.trust,
            Ok(VerifiedThing::Certificate(certified)) => certified.trust,
            Ok(VerifiedThing::Removal(certified)) => certified.trust,
            Ok(VerifiedThing::Draw(certified)) => certified.trust,
            Ok(VerifiedThing::Unconcluded(certified)) => certified.trust,
            Ok(VerifiedThing::Package(report)) => report.trust,
            Ok(VerifiedThing::Sums(_) | VerifiedThing::Inclusion(..)) | Err(_) => return false,
        };
        matches!(trust, TrustSource::SelfConsistent { .. })
    }
}

/// A thing in which no fault was found.
pub enum VerifiedThing {
    /// A receipt, with its file or without.
    Receipt(Box<ReceiptVerdict>),
    /// A certificate of disposition.
    Certificate(Box<ProvedCertificate<CertificateVerdict>>),
    /// A certificate of a removal to a classified carrier.
    Removal(Box<ProvedCertificate<RemovalVerdict>>),
    /// The proof of a draw, drawn again.
    Draw(Box<ProvedCertificate<DrawVerdict>>),
    /// A certificate or a draw, some of whose steps are unknown.
    Unconcluded(Box<ProvedCertificate<ProvedButUnexplained>>),
    /// A list of digests, and how many files it names.
    Sums(usize),
    Package(Box<Report>),
    /// A lone `.tlog-proof` of this record.
    Inclusion(RecordSeq, VerifiedCheckpoint),
}

impl VerifiedThing {
    pub(crate) fn checkpoints(&self) -> Vec<&VerifiedCheckpoint> {
        match self {
            Self::Receipt(verdict) => vec![&verdict.checkpoint],
            Self::Certificate(certified) => vec![&certified.verdict.checkpoint],
            Self::Removal(certified) => vec![&certified.verdict.checkpoint],
            Self::Draw(certified) => vec![&certified.verdict.checkpoint],
            Self::Unconcluded(certified) => vec![&certified.verdict.checkpoint],
            Self::Sums(_) => Vec::new(),
            Self::Package(report) => vec![&report.items_checkpoint, &report.checkpoint],
            Self::Inclusion(_, checkpoint) => vec![checkpoint],
        }
    }
}

impl VerifyRequest {
    /// One outcome for each thing that was found.
    pub fn verify_all(
        &self,
        reporter: &dyn Reporter,
        records: &impl AnyRecordParser,
    ) -> Result<Vec<CheckedPath>, Failure> {
        let policy = self.policy.as_deref();
        let kept = self.receipts.as_deref();
        let elsewhere = self
            .checkpoint
            .as_deref()
            .map(|path| ledger::Elsewhere::read_checkpoint_and_proofs(path, &self.consistency, policy));
        let elsewhere = elsewhere.transpose()?;
        let authority = self.authority_certificate.as_deref().map(read_timestamp_authority).transpose()?;
        let signer = self.agency_certificate.as_deref().map(read_agency_certificate).transpose()?;
        let mut all = Vec::new();
        let digests = self.parse_package_digests()?;
        let needs_package =
            self.fingerprint.is_some() || authority.is_some() || signer.is_some() || !digests.is_empty();
        for path in &self.paths {
            let mut packages = find_packages_at_top_level(path);
            let mut deeper = if Folder::is_package(path) { Vec::new() } else { find_packages_recursively(path) };
            // Then nothing but packages is checked, so every other file of the folder fails, at any depth.
            if needs_package || !packages.is_empty() {
                packages.append(&mut deeper);
                packages.sort();
                packages.dedup();
            }
            if packages.is_empty() {
                // An archive that has a receipt is itself an original.
                if is_zip_tar_or_iso(path) && (needs_package || !has_receipt(path, kept)?) {
                    let advice = msg!("hint-unpack-before-verifying");
                    all.push(CheckedPath {
                        path: path.clone(),
                        outcome: Err(not_a_package_failure(path).or_hint(advice)),
                    });
                    continue;
                }
                // A forger must not get past these options by making a package look like something else.
                if needs_package {
                    return Err(not_a_package_failure(path));
                }
                verify_path_by_kind(records, path, policy, kept, &mut all)?;
            }
            all.extend(stray_files_beside_packages(path, &packages).into_iter().map(|other| {
                let advice = msg!("hint-name-package-folder");
                CheckedPath { outcome: Err(not_a_package_failure(&other).or_hint(advice)), path: other }
            }));
            for path in packages.into_iter().chain(deeper) {
                let given = ReaderInputs {
                    policy: self.expected_policy_fingerprint(policy)?,
                    authority: authority.as_ref(),
                    signer: signer.as_ref(),
                };
                let outcome = package::verify_against_inputs(reporter, records, &path, given, &digests)
                    .map(|report| VerifiedThing::Package(Box::new(report)));
                all.push(CheckedPath { path, outcome });
            }
        }
        for checked in &mut all {
            if let (Some(elsewhere), Ok(found)) = (&elsewhere, &checked.outcome)
                && let Err(failure) = elsewhere.check_same_ledger(&checked.path, &found.checkpoints())
            {
                checked.outcome = Err(failure);
            }
        }
        Ok(all)
    }

    fn parse_package_digests(&self) -> Result<Vec<Sha256Digest>, Failure> {
        let mistake = msg!("package-digest-malformed");
        self.digests
            .iter()
            .map(|typed| normalize_typed_hex(typed).parse().map_err(|_| Failure::usage(mistake.clone())))
            .collect()
    }

    fn expected_policy_fingerprint(&self, policy: Option<&str>) -> Result<Option<PolicyFingerprint>, Failure> {
        match (&self.fingerprint, policy) {
            (Some(typed), _) => normalize_typed_hex(typed)
                .parse()
                .map(Some)
                .map_err(|_| Failure::usage(msg!("policy-fingerprint-invalid"))),
            // A package holds the chain from the first policy to its own, so the oldest one vouches for every package.
            (None, Some(_)) => Ok(Some(ledger::parse_required_policies(policy)?[0].fingerprint())),
            (None, None) => Ok(None),
        }
    }
}

/// Hex digits as typed from a letter, without what groups them.
fn normalize_typed_hex(typed: &str) -> String {
    typed.replace(|c: char| c.is_whitespace() || matches!(c, '-' | ':'), "").to_ascii_lowercase()
}

fn not_a_package_failure(path: &Path) -> Failure {
    Failure::failed(msg!("folder-not-package", path = escape_to_one_line(&path.display().to_string())))
}

fn is_zip_tar_or_iso(path: &Path) -> bool {
    let ending = path.extension().unwrap_or_default();
    path.is_file() && ["zip", "tar", "iso"].into_iter().any(|known| ending.eq_ignore_ascii_case(known))
}

fn is_pdf_file(path: &Path) -> bool {
    path.is_file() && path.extension().is_some_and(|ending| ending == "pdf")
}

fn has_receipt(path: &Path, kept: Option<&Path>) -> Result<bool, Failure> {
    Ok(receipts::receipt_path_for(path).exists()
        || kept.filter(|kept| kept.is_dir()).map_or(Ok(None), |kept| find_receipt_by_digest(path, kept))?.is_some())
}

fn read_agency_certificate(path: &Path) -> Result<Signer, Failure> {
    let bytes = text_file::read_pem_or_der(path).map_err(Failure::file_error_mapper("read", path))?;
    Signer::from_der_or_pem(&bytes)
        .map_err(|error| Failure::from_operation_and_cause(path.to_message(), with_causes!(error)))
}

fn read_timestamp_authority(path: &Path) -> Result<Authority, Failure> {
    let pem = text_file::read_pem_or_der(path).map_err(Failure::file_error_mapper("read", path))?;
    Authority::from_pem(&pem).map_err(|error| Failure::from_operation_and_cause(path.to_message(), with_causes!(error)))
}

/// The package that a folder is, or those in it, as of a disc set. A folder with receipts is a copied-out one.
fn find_packages_at_top_level(path: &Path) -> Vec<PathBuf> {
    if Folder::is_package(path) {
        return vec![path.to_owned()];
    }
    let mut inside: Vec<_> = fs::read_dir(path).into_iter().flatten().flatten().map(|entry| entry.path()).collect();
    let has_receipts = inside.iter().any(|path| original_path_for_receipt(path).is_some());
    inside.retain(|path| !has_receipts && Folder::is_package(path));
    inside.sort();
    inside
}

/// The packages at any depth of a folder. Links are not followed, so the walk ends.
fn find_packages_recursively(top: &Path) -> Vec<PathBuf> {
    let mut packages = Vec::new();
    let mut folders = vec![top.to_owned()];
    while let Some(folder) = folders.pop() {
        let entries = fs::read_dir(folder).into_iter().flatten().flatten();
        for inner in entries.filter(|entry| entry.file_type().is_ok_and(|kind| kind.is_dir())).map(|entry| entry.path())
        {
            if Folder::is_package(&inner) { packages.push(inner) } else { folders.push(inner) }
        }
    }
    packages.sort();
    packages
}

/// Files beside packages, other than their letters, labels and carriers. A reader would take them for checked. A folder
/// without any package is named as a whole.
fn stray_files_beside_packages(folder: &Path, packages: &[PathBuf]) -> Vec<PathBuf> {
    if packages.is_empty() || Folder::is_package(folder) {
        return Vec::new();
    }
    let inside = fs::read_dir(folder).into_iter().flatten().flatten().map(|entry| entry.path());
    let mut others = Vec::new();
    for path in inside.filter(|path| !packages.contains(path) && !is_zip_tar_or_iso(path) && !is_pdf_file(path)) {
        if packages.iter().any(|package| package.starts_with(&path)) {
            others.extend(stray_files_beside_packages(&path, packages));
        } else {
            others.push(path);
        }
    }
    others.sort();
    others
}

/// Looks at one path. `kept` is the folder of receipts that lie elsewhere.
fn verify_path_by_kind(
    records: &impl AnyRecordParser,
    path: &Path,
    policy: Option<&str>,
    kept: Option<&Path>,
    all: &mut Vec<CheckedPath>,
) -> Result<(), Failure> {
    let metadata = fs::metadata(path).map_err(Failure::file_error_mapper("read", path))?;
    if metadata.is_dir() {
        return verify_folder_contents(records, path, policy, kept, all);
    }
    // `--to` gives our files any name. One that has a receipt of its own is an original.
    let is = |format: &str| !receipts::receipt_path_for(path).exists() && starts_with_format_name(path, format);
    if path.extension().is_some_and(|extension| extension == CERTIFICATE)
        || [CertifiedDisposal::FORMAT, Removal::FORMAT, Draw::FORMAT].into_iter().any(is)
    {
        all.push(CheckedPath { path: path.to_owned(), outcome: verify_certificate_or_draw(records, path, policy) });
        return Ok(());
    }
    if path.extension().is_some_and(|extension| extension == "tlog-proof") {
        let outcome = ledger::verify_inclusion_proof_file(path, policy)
            .map(|(seq, checkpoint)| VerifiedThing::Inclusion(seq, checkpoint));
        all.push(CheckedPath { path: path.to_owned(), outcome });
        return Ok(());
    }
    let (receipt, original) = match original_path_for_receipt(path) {
        Some(original) => (path.to_owned(), Some(original).filter(|original| original.exists())),
        None if is(strongroom_package::receipt::FORMAT) => (path.to_owned(), None),
        None => (receipts::receipt_path_for(path), Some(path.to_owned())),
    };
    let verify = |receipt: &Path| check_receipt(records, receipt, original.as_deref(), policy);
    let beside = if receipt.exists() {
        verify(&receipt)
    } else {
        Err(Failure::failed(msg!("file-receipt-not-found", path = path.display()))
            .or_hint(msg!("hint-locate-or-fetch-receipt")))
    };
    // There may be none beside it, or that of another file, as where a camera has begun its numbers again.
    let elsewhere = match kept {
        Some(kept) if beside.is_err() && receipt != path => find_receipt_by_digest(path, kept)?,
        Some(_) | None => None,
    };
    let outcome = elsewhere.map_or(beside, |receipt| verify(&receipt));
    all.push(CheckedPath { path: original.unwrap_or(receipt), outcome });
    Ok(())
}

/// Whether a file begins as JSON of this format does.
fn starts_with_format_name(path: &Path, format: &str) -> bool {
    let mut head = Vec::new();
    let read =
        File::open(path).and_then(|file| std::io::Read::read_to_end(&mut std::io::Read::take(file, 128), &mut head));
    read.is_ok() && String::from_utf8_lossy(&head).contains(&format!("\"{format}\""))
}

/// The receipt of a file in a folder of receipts, by the file's digest.
fn find_receipt_by_digest(original: &Path, kept: &Path) -> Result<Option<PathBuf>, Failure> {
    let mut file = File::open(original).map_err(Failure::file_error_mapper("read", original))?;
    let digests = FileDigests::from_reader(&mut file).map_err(Failure::file_error_mapper("read", original))?;
    let found = match ingest::find_receipt_by_digest(kept, &digests.blake3) {
        Ok(None) => find_library_receipt(kept, &digests.blake3.to_string()),
        found => found,
    };
    found.map_err(Failure::file_error_mapper("read", kept))
}

/// The libraries name a receipt after its item, so only its text tells whose it is. The caller verifies what is found.
fn find_library_receipt(kept: &Path, blake3: &str) -> std::io::Result<Option<PathBuf>> {
    use std::io::Read as _;
    // The digest follows a few short fields and the file's name.
    const HEAD_BYTES: u64 = 4096;

    if !kept.is_dir() {
        return Ok(None);
    }
    for entry in fs::read_dir(kept)? {
        let path = entry?.path();
        let item = path.file_name().and_then(|name| name.to_str()?.strip_suffix(".receipt"));
        if item.is_none_or(|item| item.parse::<ItemId>().is_err()) {
            continue;
        }
        let mut head = Vec::new();
        File::open(&path)?.take(HEAD_BYTES).read_to_end(&mut head)?;
        if String::from_utf8_lossy(&head).contains(&format!("\"{blake3}\"")) {
            return Ok(Some(path));
        }
    }
    Ok(None)
}

fn check_receipt(
    records: &impl AnyRecordParser,
    receipt: &Path,
    file: Option<&Path>,
    policy: Option<&str>,
) -> Result<VerifiedThing, Failure> {
    Ok(VerifiedThing::Receipt(Box::new(receipts::verify_receipt_and_original(records, receipt, file, policy)?)))
}

fn verify_certificate_or_draw(
    records: &impl AnyRecordParser,
    path: &Path,
    policy: Option<&str>,
) -> Result<VerifiedThing, Failure> {
    let bytes = text_file::read_up_to(path, strongroom_types::limits::LIST_FILE_BYTES_MAX)
        .map(|text| receipts::trim_line_ends(&text).into_bytes())
        .map_err(Failure::file_error_mapper("read", path))?;
    let name = path.display().to_string();
    let form = serde_json::from_slice::<Value>(&bytes).unwrap_or_default();
    if form["format"] == Draw::FORMAT {
        return Ok(conclusion_to_verified_thing(
            receipts::verify_certificate_or_draw_proof::<Draw>(records, &name, &bytes, policy)?,
            VerifiedThing::Draw,
        ));
    }
    if form["format"] == Removal::FORMAT {
        return Ok(conclusion_to_verified_thing(
            receipts::verify_certificate_or_draw_proof::<Removal>(records, &name, &bytes, policy)?,
            VerifiedThing::Removal,
        ));
    }
    Ok(conclusion_to_verified_thing(
        receipts::verify_certificate_or_draw_proof::<CertifiedDisposal>(records, &name, &bytes, policy)?,
        VerifiedThing::Certificate,
    ))
}

fn conclusion_to_verified_thing<V>(
    conclusion: Conclusion<V>,
    kind: fn(Box<ProvedCertificate<V>>) -> VerifiedThing,
) -> VerifiedThing {
    match conclusion {
        Conclusion::Reached(certified) => kind(certified),
        Conclusion::Open(certified) => VerifiedThing::Unconcluded(certified),
    }
}

/// Every receipt in the folder with its file, the certificates and lists of digests that lie there, and all other footage.
fn verify_folder_contents(
    records: &impl AnyRecordParser,
    folder: &Path,
    policy: Option<&str>,
    kept: Option<&Path>,
    all: &mut Vec<CheckedPath>,
) -> Result<(), Failure> {
    let mut paths = Vec::new();
    for entry in fs::read_dir(folder).map_err(Failure::file_error_mapper("read", folder))? {
        paths.push(entry.map_err(Failure::file_error_mapper("read", folder))?.path());
    }
    paths.sort();
    let before = all.len();
    for receipt in paths.iter().filter(|path| path.is_file()) {
        if receipt.extension().is_some_and(|end| end == CERTIFICATE || end == DRAW)
            && !receipts::receipt_path_for(receipt).exists()
        {
            all.push(CheckedPath {
                path: receipt.clone(),
                outcome: verify_certificate_or_draw(records, receipt, policy),
            });
        }
        let Some(original) = original_path_for_receipt(receipt) else { continue };
        if ingest::has_digest_suffix(receipt) {
            all.push(CheckedPath { path: receipt.clone(), outcome: check_receipt(records, receipt, None, policy) });
            continue;
        }
        let outcome = if original.is_file() {
            check_receipt(records, receipt, Some(&original), policy)
        } else {
            Err(Failure::failed(msg!("receipt-original-missing", path = original.display())))
        };
        all.push(CheckedPath { path: original, outcome });
    }
    let with_receipts: BTreeSet<_> = all[before..].iter().map(|checked| checked.path.clone()).collect();
    for (name, digest) in [("SHA256SUMS", Digest::Sha256), ("B3SUMS", Digest::Blake3)] {
        let path = folder.join(name);
        if path.is_file() {
            all.push(CheckedPath { outcome: verify_checksum_list(&path, &with_receipts, digest), path });
        }
    }
    let mut others = Vec::new();
    let has_packages = !find_packages_recursively(folder).is_empty();
    for footage in find_unchecked_footage(folder, &all[before..], has_packages)? {
        if let Err(failure) = verify_path_by_kind(records, &footage, policy, kept, &mut others) {
            others.push(CheckedPath { path: footage, outcome: Err(failure) });
        }
    }
    let lacks_receipt =
        |other: &CheckedPath| other.outcome.is_err() && !receipts::receipt_path_for(&other.path).exists();
    if all.len() == before && !has_packages && others.iter().all(lacks_receipt) {
        return Err(Failure::failed(msg!("folder-nothing-to-verify", folder = folder.display())));
    }
    all.append(&mut others);
    // The files that did arrive are good, and nothing else in the folder tells that one is missing.
    if folder.join(copy_out::STATE_FILE).exists() {
        let unfinished = Failure::failed(msg!("verify-copy-out-unfinished", folder = folder.display()));
        all.push(CheckedPath { path: folder.to_owned(), outcome: Err(unfinished) });
    }
    Ok(())
}

/// What `ingest` would take from the folder and its subfolders, except what is `checked`. People clear a card when its
/// folder verifies, so a file without a receipt must not pass unseen.
fn find_unchecked_footage(folder: &Path, checked: &[CheckedPath], has_packages: bool) -> Result<Vec<PathBuf>, Failure> {
    let known: BTreeSet<&Path> = checked.iter().map(|one| one.path.as_path()).collect();
    let is_in_package = |path: &Path| path.ancestors().skip(1).take_while(|it| *it != folder).any(Folder::is_package);
    let found = strongroom_card::find_footage_filtered(&[folder.to_owned()], None, &mut |path, _| {
        !known.contains(path) && !is_in_package(path)
    });
    if let Some((_, why)) = found.unread.into_iter().next() {
        return Err(Failure::failed(why));
    }
    // Offices keep their papers and notes beside what the cluster handed out.
    let is_handed_out =
        has_packages || checked.iter().any(|one| !matches!(one.outcome, Ok(VerifiedThing::Receipt(_)) | Err(_)));
    let footage = found.files.into_iter().filter(|it| !(is_handed_out && (it.is_companion || is_pdf_file(&it.path))));
    Ok(footage.map(|it| it.path).collect())
}

#[derive(Clone, Copy)]
enum Digest {
    Sha256,
    Blake3,
}

/// Lines as `sha256sum` and `b3sum` write them: digest, two spaces, name. Anybody can write a list, so it may only name files whose
/// receipts were looked at.
fn verify_checksum_list(
    list: &Path,
    with_receipts: &BTreeSet<PathBuf>,
    digest: Digest,
) -> Result<VerifiedThing, Failure> {
    let text = text_file::read(list).map_err(Failure::file_error_mapper("read", list))?;
    let mut count = 0;
    for line in text.lines() {
        let (listed, name) = line.split_once("  ").ok_or_else(|| {
            Failure::failed(msg!("digest-list-line-malformed", list = list.display(), line = Message::quoted(line)))
        })?;
        let path = list.parent().unwrap_or(list).join(name);
        if !with_receipts.contains(&path) || !path.is_file() {
            let path = escape_to_one_line(&path.display().to_string());
            return Err(Failure::failed(msg!("listed-file-receipt-missing", path, list = list.display()))
                .or_hint(msg!("hint-request-complete-package")));
        }
        let mut file = File::open(&path).map_err(Failure::file_error_mapper("read", &path))?;
        let digests = FileDigests::from_reader(&mut file).map_err(Failure::file_error_mapper("read", &path))?;
        let found = match digest {
            Digest::Sha256 => digests.sha256.to_string(),
            Digest::Blake3 => digests.blake3.to_string(),
        };
        if found != listed {
            return Err(Failure::failed(msg!("listed-file-digest-mismatch", path, list)));
        }
        count += 1;
    }
    Ok(VerifiedThing::Sums(count))
}

#[cfg(test)]
mod tests {
    use strongroom_engine::receipt::CustodyRecordParser;

    use super::*;

    #[test]
    fn the_receipt_of_a_file_is_found_by_name() {
        assert_eq!(original_path_for_receipt(Path::new("/a/x.mp4.receipt")), Some(PathBuf::from("/a/x.mp4")));
        assert_eq!(original_path_for_receipt(Path::new("/a/x.mp4")), None);
        assert_eq!(original_path_for_receipt(Path::new("/a/.receipt")), None);
        assert_eq!(receipts::receipt_path_for(Path::new("/a/x.mp4")), PathBuf::from("/a/x.mp4.receipt"));
    }

    #[test]
    fn lists_of_digests_are_compared_with_the_files() {
        let folder = tempfile::tempdir().expect("a folder");
        fs::write(folder.path().join("a"), b"abc").expect("writes");
        let list = folder.path().join("SHA256SUMS");
        let sum = "ba7816bf8f01cfea414140de5dae2223b00361a396177a9cb410ff61f20015ad";
        fs::write(&list, format!("{sum}  a\n")).expect("writes");
        let with_receipts = BTreeSet::from([folder.path().join("a")]);
        assert!(matches!(verify_checksum_list(&list, &with_receipts, Digest::Sha256), Ok(VerifiedThing::Sums(1))));
        assert!(verify_checksum_list(&list, &with_receipts, Digest::Blake3).is_err());
        fs::write(folder.path().join("a"), b"abd").expect("writes");
        assert!(verify_checksum_list(&list, &with_receipts, Digest::Sha256).is_err());
    }

    #[test]
    fn footage_without_a_receipt_fails_its_folder_at_any_depth() {
        let card = tempfile::tempdir().expect("a folder");
        fs::create_dir(card.path().join("DCIM")).expect("a folder");
        for name in ["a.mp4", "a.mp4.receipt", "b.jpg", "b.log", "DCIM/c.mp4", "Thumbs.db", "settings.ini"] {
            fs::write(card.path().join(name), b"abc").expect("writes");
        }
        let mut all = Vec::new();
        verify_path_by_kind(&CustodyRecordParser, card.path(), None, None, &mut all).expect("it can be looked at");
        let failed: Vec<_> = all.into_iter().filter(|one| one.outcome.is_err()).map(|one| one.path).collect();
        assert_eq!(failed, ["a.mp4", "DCIM/c.mp4", "b.jpg", "b.log"].map(|name| card.path().join(name)));
    }

    #[test]
    fn a_file_that_was_cut_short_is_called_so() {
        let folder = tempfile::tempdir().expect("a folder");
        for name in ["DSP-1.certificate", "DRAW-1.draw", "a.mp4.receipt", "a.mp4"] {
            fs::write(folder.path().join(name), b"{\n  \"format\": \"strongroom-").expect("writes");
        }
        let mut all = Vec::new();
        verify_path_by_kind(&CustodyRecordParser, folder.path(), None, None, &mut all).expect("it can be looked at");
        let causes: Vec<_> = all.iter().map(|one| one.outcome.as_ref().err()?.message().id()).collect();
        assert_eq!(causes, [Some("proof-cut-short"); 3]);
    }

    #[test]
    fn a_file_without_a_receipt_is_not_verified() {
        let folder = tempfile::tempdir().expect("a folder");
        let file = folder.path().join("a.mp4");
        fs::write(&file, b"abc").expect("writes");
        let mut all = Vec::new();
        verify_path_by_kind(&CustodyRecordParser, &file, None, Some(&folder.path().join("receipts")), &mut all)
            .expect("it can be looked at");
        assert!(all[0].outcome.is_err());
        assert!(
            verify_path_by_kind(&CustodyRecordParser, folder.path(), None, None, &mut all).is_err(),
            "an empty folder proves nothing"
        );
    }
}
