//! The offline verifier of packages.
//!
//! ```text
//!  policy ─ checkpoint ─ record of the package ─ tag manifest ─ manifest ─ every file
//!     └──── checkpoint ─ record of each seal ─ its file, and each record of a history
//! ```
//!
//! The first line shows that nothing changed after the package was made. The second is needed because the cluster records
//! whatever digest the maker tells it. A list is believed only after its own digest was compared, so the file that is
//! named is the one that was changed. Footage is read once. `page/check.js` takes the same steps.

mod folder;

use std::collections::{BTreeMap, BTreeSet};
use std::io::{self, Read};

use base64::{Engine, prelude::BASE64_STANDARD};
use sha2::{Digest, Sha256};
use strongroom_ledger::{
    CosignedBy, InclusionProof, Leaf, PolicyFingerprint, Salt, TreeHead, VerifiedCheckpoint, commitment,
};
use strongroom_types::{
    ClusterId, ItemId, RecordSeq, RequestId, Sha256Digest, ToMessage, TreeHash, Unexplained, UnixMillis,
};

use crate::agency::{self, SIGNATURES, SignatureError, Signer, VerifiedSignature};
use crate::bag::{self, BagProof, Contents, ContentsItem, History, HistoryRecord};
use crate::stamp::{self, Authority, Imprint, Stamp, StampError};
use crate::{FactsError, FileDigests, ProvedRecord, Receipt, ReceiptError, RecordParser, SealFacts, TrustSource};

pub use folder::Folder;

/// Where time-stamps of the package's digest are. No manifest can list them, so each is named by its own digest.
pub const STAMPS: &str = "proofs/stamps/";

const ORIGINALS: &str = "data/originals/";
const DERIVED: &str = "data/derived/";
/// Largest list, proof or history.
pub const TEXT_BYTES_MAX: u64 = 64 << 20;

/// Reads the records in a package; `custody` owns them.
pub trait BagRecordParser: RecordParser {
    /// Reads the record of a package.
    fn bag(&self, record: &[u8]) -> Result<BagFacts, FactsError>;

    /// The items of a record, and the words for its known parts in their histories.
    fn says(&self, record: &[u8]) -> Option<(BTreeSet<ItemId>, BTreeMap<String, String>)>;
}

/// The facts in a package's record.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct BagFacts {
    pub cluster: ClusterId,
    pub trial: bool,
    pub request: RequestId,
    pub receiver: String,
    /// SHA-256 of the tag manifest.
    pub digest: Sha256Digest,
    /// Its number in a disc set, from 1.
    pub bag: u64,
    /// How many the set has.
    pub bags: u64,
    pub items: BTreeSet<ItemId>,
    pub at: UnixMillis,
}

/// Inputs that the reader got from outside the package.
#[derive(Clone, Copy, Debug, Default)]
pub struct ReaderInputs<'a> {
    pub policy: Option<PolicyFingerprint>,
    /// With this, the package must have a time-stamp from it.
    pub authority: Option<&'a Authority>,
    /// With this, the package must have the agency's signature by its key.
    pub signer: Option<&'a Signer>,
}

/// The facts that a package proves. Only [`verify_package`] makes one.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct Report {
    pub facts: BagFacts,
    /// The checkpoint that holds the record of the package.
    pub checkpoint: VerifiedCheckpoint,
    /// The earlier one of receipts and histories.
    pub items_checkpoint: VerifiedCheckpoint,
    /// The outside witnesses that cosigned both checkpoints with one key. Nothing else ties the two to one ledger: the
    /// receipts could come from a fork that no witness saw.
    ///
    /// Each comes with its key as text. Only the key says who it is: the agency can give any name to a key of its own.
    pub witnesses: Vec<(CosignedBy, String)>,
    /// Each item's path, and what its seal says.
    pub items: Vec<(String, SealFacts)>,
    pub signatures: Vec<VerifiedSignature>,
    pub stamps: Vec<Stamp>,
    /// Time-stamps of a kind that this program cannot check.
    pub unchecked_stamp_count: usize,
    pub trust: TrustSource,
    /// What its records say beyond that, in a later release's terms.
    pub unexplained: Unexplained,
}

/// The faults of a package, by path.
pub type Faults = BTreeMap<String, Fault>;

/// A fault of one file.
#[derive(Debug, thiserror::Error, ToMessage)]
pub enum Fault {
    #[message("package-file-missing")]
    Missing,
    #[message("package-file-changed")]
    Changed,
    #[message("package-file-unlisted")]
    Unlisted,
    #[message("package-file-not-regular")]
    NotAFile,
    #[message("package-file-unreadable")]
    Unreadable(#[from] io::Error),
    #[message("package-file-malformed")]
    Malformed,
    #[message("package-file-ledger-mismatch")]
    Disagrees,
    #[message("package-file-seal-mismatch")]
    NotSealed,
    #[message("package-file-proof-invalid")]
    Proof(#[from] Box<ReceiptError>),
    #[message("package-policy-mismatch", policy = own, given_policy = given)]
    OtherPolicy { own: PolicyFingerprint, given: PolicyFingerprint },
    #[error(transparent)]
    Stamp(#[from] StampError),
    #[message("package-timestamp-missing")]
    NotStamped,
    #[error(transparent)]
    Signature(#[from] SignatureError),
    #[message("package-signature-missing")]
    NotSigned,
}

/// Verifies a package. `advance` is told of bytes as they are hashed. The error lists every wrong file, but none that a
/// wrong proof or manifest lists.
pub fn verify_package(
    folder: &Folder,
    given: ReaderInputs<'_>,
    reader: &impl BagRecordParser,
    advance: &dyn Fn(u64),
) -> Result<Report, Faults> {
    let mut check = Check {
        folder,
        listed: BTreeMap::new(),
        found: BTreeMap::new(),
        shared: BTreeMap::new(),
        unexplained: Unexplained::default(),
        faults: Faults::new(),
    };
    match check.check_all(given, reader, advance) {
        Some(report) if check.faults.is_empty() => Ok(report),
        _ => Err(check.faults),
    }
}

/// Where this time-stamp belongs in a package.
#[must_use]
pub fn stamp_path(reply: &[u8]) -> String {
    format!("{STAMPS}{}.tsr", &sha256(reply).to_string()[..16])
}

/// A check under way. A step that answers `None` has noted a fault.
struct Check<'a> {
    folder: &'a Folder,
    /// The digests in the record and the manifests.
    listed: BTreeMap<String, Sha256Digest>,
    /// The files that are as listed.
    found: BTreeMap<String, FileDigests>,
    /// The items of each shared record that was proved.
    shared: BTreeMap<u64, Option<BTreeSet<ItemId>>>,
    unexplained: Unexplained,
    faults: Faults,
}

impl Check<'_> {
    fn check_all(
        &mut self,
        given: ReaderInputs<'_>,
        reader: &impl BagRecordParser,
        advance: &dyn Fn(u64),
    ) -> Option<Report> {
        let (proof, checkpoint, facts) =
            self.read_and_check_file_noting_fault(bag::PROOF, |bytes| verify_bag_proof(bytes, reader))?;
        self.note_unknown_record_parts(proof.voter_changes.iter().chain([&proof.evidence]), reader);
        self.listed.insert(bag::TAG_MANIFEST.to_owned(), facts.digest);
        self.load_manifest(bag::TAG_MANIFEST)?;
        self.load_manifest(bag::MANIFEST)?;
        self.check_file_equals(bag::TLOG_PROOF, &proof.evidence.proof.to_string());
        self.check_digests_and_unlisted_files(advance);
        let manifest = self.read_and_check_file_noting_fault(bag::TAG_MANIFEST, |bytes| Ok(bytes.to_vec()))?;
        let (stamps, unchecked_stamp_count) = self.check_stamps(Imprint::by_hashing_bytes(&manifest), given.authority);
        let signatures = self.check_signatures(&manifest, given.signer);

        let (policy, trust) = self.read_and_check_file_noting_fault(bag::POLICY, |bytes| {
            // A policy vouches only for those after it: anybody can put one of their own before a chain.
            let chain: Vec<_> =
                proof.policies().rev().skip_while(|held| held.to_string().as_bytes() != bytes).collect();
            let policy = *chain.first().ok_or(Fault::Disagrees)?;
            let own = policy.fingerprint();
            let Some(given) = given.policy else { return Ok((policy, TrustSource::SelfConsistent { policy: own })) };
            let voter_changes = chain.iter().position(|held| held.fingerprint() == given);
            let voter_changes = voter_changes.ok_or(Fault::OtherPolicy { own, given })?;
            Ok((
                policy,
                TrustSource::Trusted { policy: given, voter_changes }.after_voter_changes(&proof.voter_changes, reader),
            ))
        })?;
        let items_checkpoint = self.read_and_check_file_noting_fault(bag::CHECKPOINT, |note| {
            policy.verify(note).map_err(|_| Fault::Disagrees)
        })?;
        let contents =
            self.read_and_check_file_noting_fault(bag::CONTENTS, |bytes| parse_and_check_contents(bytes, &facts))?;
        let items = contents.iter().filter_map(|item| self.check_item(item, &items_checkpoint, reader)).collect();
        let sealed: BTreeSet<_> = contents.iter().map(|item| &item.path).collect();
        // A record that no history shares was proved by nothing. Where a history has failed, that is the fault.
        let shared: BTreeSet<_> = self.shared.keys().map(|seq| bag::shared_record_path(*seq)).collect();
        let is_whole = self.faults.is_empty();
        let is_stray = |path: &String| is_whole && path.starts_with("data/audit/record-") && !shared.contains(path);
        let playable: BTreeSet<_> = contents.iter().map(|item| bag::playable_copy_path(item.item)).collect();
        for path in self.listed.keys().filter(|path| !is_supporting_file(path) || is_stray(path)) {
            if !sealed.contains(path) && !playable.contains(path) {
                self.faults.insert(path.clone(), Fault::NotSealed);
            }
        }
        let saw_both = |by: &&CosignedBy| {
            let later_keys = proof.evidence.policy.outside_witnesses();
            policy.outside_witnesses().iter().any(|key| *key.name() == by.name && later_keys.contains(key))
                && items_checkpoint.cosigned_by().iter().any(|earlier| earlier.name == by.name)
        };
        let with_key = |by: &CosignedBy| {
            policy
                .outside_witnesses()
                .iter()
                .find(|key| *key.name() == by.name)
                .map(|key| (by.clone(), key.to_string()))
        };
        let witnesses = checkpoint.cosigned_by().iter().filter(saw_both).filter_map(with_key).collect();
        Some(Report {
            facts,
            checkpoint,
            items_checkpoint,
            witnesses,
            items,
            signatures,
            stamps,
            unchecked_stamp_count,
            trust,
            unexplained: std::mem::take(&mut self.unexplained),
        })
    }

    fn load_manifest(&mut self, name: &str) -> Option<()> {
        for (path, digest) in
            self.read_and_check_file_noting_fault(name, |bytes| parse_manifest_lines(bytes).ok_or(Fault::Malformed))?
        {
            let is_new = self.listed.insert(path, digest).is_none();
            self.note_fault(name, require(is_new, Fault::Malformed))?;
        }
        Some(())
    }

    /// Hashes what is listed, and names what is not.
    fn check_digests_and_unlisted_files(&mut self, advance: &dyn Fn(u64)) {
        for (path, listed) in self.listed.clone() {
            let found = self.folder.file_digests(&path, advance);
            let found = found.and_then(|found| require(found.sha256 == listed, Fault::Changed).map(|()| found));
            if let Some(found) = self.note_fault(&path, found) {
                self.found.insert(path, found);
            }
        }
        let unlisted =
            self.folder.paths().filter(|path| !self.listed.contains_key(*path) && !is_outside_manifests(path));
        self.faults.extend(unlisted.map(|path| (path.to_owned(), Fault::Unlisted)));
    }

    /// The stamps that hold, and how many are unsupported.
    fn check_stamps(&mut self, digest: Imprint, authority: Option<&Authority>) -> (Vec<Stamp>, usize) {
        let folder = self.folder;
        let mut stamps = Vec::new();
        let mut unsupported = None;
        for path in folder.paths().filter(|path| path.starts_with(STAMPS)) {
            stamps.extend(self.read_and_check_file_noting_fault(path, |reply| {
                require(path == stamp_path(reply), Fault::Changed)?;
                // A further stamp from another authority does no harm.
                let verify = |authority| stamp::verify(reply, digest, None, authority);
                let verified = verify(authority).or_else(|error| {
                    unsupported = unsupported.take().or_else(|| Some(error).filter(StampError::is_unsupported));
                    verify(None)
                });
                match verified {
                    Err(error) if error.is_unsupported() => Ok(None),
                    verified => Ok(Some(verified?)),
                }
            }));
        }
        let is_stamped = authority.is_none() || stamps.iter().flatten().any(|stamp| stamp.is_trusted);
        self.note_fault(STAMPS, require(is_stamped, unsupported.map_or(Fault::NotStamped, Fault::Stamp)));
        let unchecked_count = stamps.iter().filter(|stamp| stamp.is_none()).count();
        (stamps.into_iter().flatten().collect(), unchecked_count)
    }

    fn check_signatures(&mut self, manifest: &[u8], signer: Option<&Signer>) -> Vec<VerifiedSignature> {
        let folder = self.folder;
        let mut all = Vec::new();
        for path in folder.paths().filter(|path| path.starts_with(SIGNATURES)) {
            all.extend(self.read_and_check_file_noting_fault(path, |file| {
                require(path == agency::signature_path(file), Fault::Changed)?;
                Ok(agency::verify_signature_file(file, manifest, signer)?)
            }));
        }
        self.note_fault(
            SIGNATURES,
            require(signer.is_none() || all.iter().any(|one| one.is_trusted), Fault::NotSigned),
        );
        all
    }

    fn check_item(
        &mut self,
        entry: &ContentsItem,
        checkpoint: &VerifiedCheckpoint,
        reader: &impl BagRecordParser,
    ) -> Option<(String, SealFacts)> {
        let item = entry.item;
        let receipt = self.read_and_check_file_noting_fault(&bag::receipt_path(item), |bytes| {
            let receipt = Receipt::parse_canonical(bytes, reader).map_err(Box::new)?;
            let under = receipt.verify(reader).map_err(Box::new)?;
            require(under == *checkpoint && receipt.facts().item == item, Fault::Disagrees).map(|()| receipt)
        })?;
        self.note_unknown_record_parts(receipt.voter_changes().iter().chain([receipt.seal_record()]), reader);
        self.check_file_equals(&bag::tlog_proof_path(item), &receipt.seal_record().proof.to_string());
        let path = bag::history_path(item);
        if let Some(history) = self.read_and_check_file_noting_fault(&path, |bytes| {
            serde_json::from_slice::<History>(bytes).map_err(|_| Fault::Malformed)
        }) {
            let is_in_order = history.records.is_sorted_by(|one, next| one.seq < next.seq);
            let has_seal = history.records.iter().any(|record| record.seq == receipt.seal_record().leaf.seq.0);
            let holds =
                history.records.iter().all(|record| self.check_history_entry(item, record, checkpoint.head(), reader));
            self.note_fault(&path, require(history.item == item && is_in_order && has_seal && holds, Fault::Disagrees));
        }

        let seal = receipt.facts();
        let sealed = FileDigests { size_bytes: seal.size_bytes, blake3: seal.blake3, sha256: seal.sha256 };
        let told = FileDigests { size_bytes: entry.size_bytes, blake3: entry.blake3, sha256: entry.sha256 };
        self.note_fault(bag::CONTENTS, require(told == sealed, Fault::Disagrees));
        let is_in_place = entry.path.starts_with(if seal.derived.is_some() { DERIVED } else { ORIGINALS });
        let is_sealed = is_in_place && self.found.get(&entry.path) == Some(&sealed);
        self.note_fault(&entry.path, require(is_sealed, Fault::NotSealed))?;
        Some((entry.path.clone(), seal.clone()))
    }

    /// Whether a record of a history is proved, and names the item if it is shown.
    fn check_history_entry(
        &mut self,
        item: ItemId,
        entry: &HistoryRecord,
        head: TreeHead,
        reader: &impl BagRecordParser,
    ) -> bool {
        if entry.shared && !self.shared.contains_key(&entry.seq) {
            let path = bag::shared_record_path(entry.seq);
            let whole = self.read_and_check_file_noting_fault(&path, |bytes| {
                serde_json::from_slice::<HistoryRecord>(bytes).map_err(|_| Fault::Malformed)
            });
            let items = whole.and_then(|whole| {
                let items = verify_history_record(&whole, head, reader, &mut self.unexplained).flatten();
                let agreed = match items {
                    Some(items) if whole.seq == entry.seq => Ok(items),
                    _ => Err(Fault::Disagrees),
                };
                self.note_fault(&path, agreed)
            });
            self.shared.insert(entry.seq, items);
        }
        // A shared record that fails is named by itself, and not by each history.
        let names_it = |items: &Option<BTreeSet<_>>| items.as_ref().is_none_or(|items| items.contains(&item));
        verify_history_record(entry, head, reader, &mut self.unexplained).as_ref().is_some_and(names_it)
            && (!entry.shared || names_it(&self.shared[&entry.seq]))
    }

    fn note_unknown_record_parts<'e>(
        &mut self,
        records: impl Iterator<Item = &'e ProvedRecord>,
        reader: &impl BagRecordParser,
    ) {
        records.for_each(|evidence| self.unexplained.add_record(evidence.leaf.seq, reader.unknown(&evidence.record)));
    }

    fn check_file_equals(&mut self, path: &str, text: &str) {
        self.read_and_check_file_noting_fault(path, |bytes| require(bytes == text.as_bytes(), Fault::Changed));
    }

    fn read_and_check_file_noting_fault<T>(
        &mut self,
        path: &str,
        work: impl FnOnce(&[u8]) -> Result<T, Fault>,
    ) -> Option<T> {
        let outcome = self.read_verified_bytes(path).and_then(|bytes| work(&bytes));
        self.note_fault(path, outcome)
    }

    /// A small file. It is compared at each reading, because a medium may give other bytes the second time.
    fn read_verified_bytes(&self, path: &str) -> Result<Vec<u8>, Fault> {
        let mut bytes = Vec::new();
        let mut file = self.folder.open(path)?.take(TEXT_BYTES_MAX);
        file.read_to_end(&mut bytes)?;
        require(file.limit() > 0, Fault::Malformed)?;
        require(is_outside_manifests(path) || self.listed.get(path) == Some(&sha256(&bytes)), Fault::Changed)?;
        Ok(bytes)
    }

    /// Keeps the first fault of each file.
    fn note_fault<T>(&mut self, path: &str, outcome: Result<T, Fault>) -> Option<T> {
        outcome.map_err(|fault| self.faults.entry(path.to_owned()).or_insert(fault)).ok()
    }
}

fn verify_bag_proof(
    bytes: &[u8],
    reader: &impl BagRecordParser,
) -> Result<(BagProof, VerifiedCheckpoint, BagFacts), Fault> {
    let proof = BagProof::parse_canonical(bytes).map_err(|_| Fault::Changed)?;
    let checkpoint = proof.verify(reader).map_err(Box::new)?;
    let facts = reader.bag(&proof.evidence.record).map_err(|_| Fault::Disagrees)?;
    require(checkpoint.origin().cluster() == Some(facts.cluster), Fault::Disagrees)?;
    Ok((proof, checkpoint, facts))
}

fn parse_manifest_lines(manifest: &[u8]) -> Option<Vec<(String, Sha256Digest)>> {
    let lines = str::from_utf8(manifest).ok()?.strip_suffix('\n')?.split('\n');
    lines.map(|line| line.split_once("  ").and_then(|(sum, path)| Some((path.to_owned(), sum.parse().ok()?)))).collect()
}

fn parse_and_check_contents(bytes: &[u8], facts: &BagFacts) -> Result<Vec<ContentsItem>, Fault> {
    let told: Contents = serde_json::from_slice(bytes).map_err(|_| Fault::Malformed)?;
    require(told.format == Contents::FORMAT, Fault::Malformed)?;
    let mut items: Vec<_> = told.items.iter().map(|entry| entry.item).collect();
    items.sort_unstable();
    let agrees = (told.cluster, told.request, &told.receiver) == (facts.cluster, facts.request, &facts.receiver)
        && [told.bag, told.bags].map(u64::from) == [facts.bag, facts.bags]
        && items.iter().eq(&facts.items);
    require(agrees, Fault::Disagrees).map(|()| told.items)
}

/// None unless a record of a history is in the tree, and says what stands beside it. Then its items, unless it is masked.
fn verify_history_record(
    entry: &HistoryRecord,
    head: TreeHead,
    reader: &impl BagRecordParser,
    unexplained: &mut Unexplained,
) -> Option<Option<BTreeSet<ItemId>>> {
    let bytes = |text: &str| BASE64_STANDARD.decode(text).ok();
    let leaf = Leaf::parse_canonical(&bytes(&entry.leaf)?).ok()?;
    let hashes = entry.path.iter().map(|hash| TreeHash::try_from(bytes(hash)?.as_slice()).ok());
    let proof = InclusionProof { seq: RecordSeq(entry.seq), hashes: hashes.collect::<Option<_>>()? };
    proof.verify(&leaf, head).ok()?;
    let Some(record) = &entry.record else { return entry.says.is_empty().then_some(None) };
    let record = bytes(record)?;
    let salt = Salt::new(bytes(entry.salt.as_ref()?)?.try_into().ok()?);
    let (items, says) = reader.says(&record)?;
    let unknown = reader.unknown(&record);
    // A later release has a word for each part that is unknown here.
    let is_said = says.iter().all(|(name, words)| entry.says.get(name) == Some(words))
        && entry.says.len() <= says.len() + unknown.len();
    unexplained.add_record(leaf.seq, unknown);
    (commitment::compute(&salt, &record) == leaf.commitment && is_said).then_some(Some(items))
}

/// Whether a file has the place and the ending of a form, a history or a proof. A reader would take any other for an item.
fn is_supporting_file(path: &str) -> bool {
    let (folder, name) = path.rsplit_once('/').unwrap_or(("", path));
    let ending = name.rsplit_once('.').map_or("", |(_, ending)| ending);
    [bag::CONTENTS, bag::CHECKPOINT, bag::POLICY, crate::page::PAGE, "B3SUMS", "SM3SUMS"].contains(&path)
        || matches!(
            (folder, ending),
            ("", "txt")
                | ("data/audit", "json")
                | ("data/forms", "pdf" | "csv" | "json")
                | ("proofs", "receipt" | "tlog-proof")
                | ("verify", "txt" | "py")
        )
}

/// Whether a file speaks of the package's digest, and so is in no manifest.
fn is_outside_manifests(path: &str) -> bool {
    [bag::PROOF, bag::TLOG_PROOF].contains(&path) || [STAMPS, SIGNATURES].iter().any(|at| path.starts_with(at))
}

fn sha256(bytes: &[u8]) -> Sha256Digest {
    Sha256Digest::new(Sha256::digest(bytes).into())
}

fn require(holds: bool, otherwise: Fault) -> Result<(), Fault> {
    if holds { Ok(()) } else { Err(otherwise) }
}

#[cfg(test)]
mod tests;
