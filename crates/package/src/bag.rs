//! The files of a package 证据材料包: their names, and the forms of those that are ours (`docs/formats.md`).

use std::collections::BTreeMap;

use base64::{Engine, prelude::BASE64_STANDARD};
use serde::{Deserialize, Serialize};
use strongroom_ledger::{InclusionProof, Leaf, Policy, Salt, VerifiedCheckpoint};
use strongroom_types::{ClusterId, ItemDigest, ItemId, RequestId, Sha256Digest};

use crate::{
    ProvedRecord, ReceiptError, RecordParser,
    proof::text,
    receipt::{ChangeForm, RECEIPT_BYTES_MAX, check_voter_changes},
};

/// Says that a folder is a bag.
pub const DECLARATION: &str = "bagit.txt";
/// Describes the bag.
pub const INFO: &str = "bag-info.txt";
/// Lists every file under `data/`.
pub const MANIFEST: &str = "manifest-sha256.txt";
/// Lists the other files. Its SHA-256 is the package's digest.
pub const TAG_MANIFEST: &str = "tagmanifest-sha256.txt";
/// Holds the [`Contents`].
pub const CONTENTS: &str = "data/contents.json";
/// The checkpoint of receipts and histories.
pub const CHECKPOINT: &str = "proofs/checkpoint";
/// The policy of that checkpoint.
pub const POLICY: &str = "proofs/cluster.tlog-policy";
/// Holds the [`BagProof`].
pub const PROOF: &str = "proofs/package.json";
/// The proof in that file, for other tools.
pub const TLOG_PROOF: &str = "proofs/package.tlog-proof";

/// Where an item's receipt is.
#[must_use]
pub fn receipt_path(item: ItemId) -> String {
    format!("proofs/{item}.receipt")
}

/// Where the proof in that receipt is, for other tools.
#[must_use]
pub fn tlog_proof_path(item: ItemId) -> String {
    format!("proofs/{item}.tlog-proof")
}

/// Where an item's [`History`] is.
#[must_use]
pub fn history_path(item: ItemId) -> String {
    format!("data/audit/{item}.json")
}

/// The copy for viewing of an item that browsers do not play.
#[must_use]
pub fn playable_copy_path(item: ItemId) -> String {
    format!("data/playable/{item}.mp4")
}

/// Where a record is that several histories share.
#[must_use]
pub fn shared_record_path(seq: u64) -> String {
    format!("data/audit/record-{seq}.json")
}

/// Indented JSON with a newline at the end, as every JSON file of a package is written.
#[must_use]
pub fn to_pretty_json(form: &impl Serialize) -> Vec<u8> {
    let mut bytes = serde_json::to_vec_pretty(form).expect("a form of texts and numbers is always JSON");
    bytes.push(b'\n');
    bytes
}

/// Which file of a package is which item.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Contents {
    pub format: String,
    #[serde(with = "text")]
    pub cluster: ClusterId,
    #[serde(with = "text")]
    pub request: RequestId,
    pub receiver: String,
    pub cases: Vec<String>,
    /// Time of the first assembly.
    pub made_at: String,
    /// Its number in a disc set, from 1.
    pub bag: u32,
    /// How many the set has.
    pub bags: u32,
    pub items: Vec<ContentsItem>,
}

impl Contents {
    pub const FORMAT: &str = "strongroom-contents/1";
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ContentsItem {
    #[serde(with = "text")]
    pub item: ItemId,
    /// Its file, from the top of the package.
    pub path: String,
    pub size_bytes: u64,
    #[serde(with = "text")]
    pub sha256: Sha256Digest,
    #[serde(with = "text")]
    pub blake3: ItemDigest,
    /// Descriptive fields, for people.
    pub about: BTreeMap<String, String>,
}

/// The records of one item.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct History {
    pub format: String,
    #[serde(with = "text")]
    pub item: ItemId,
    /// Oldest first.
    pub records: Vec<HistoryRecord>,
}

impl History {
    pub const FORMAT: &str = "strongroom-history/1";
}

/// One record of a history. Bytes are in base64. A masked one has no `says`, `record` and `salt`.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct HistoryRecord {
    pub seq: u64,
    /// The record's contents, for people.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub says: BTreeMap<String, String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub record: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub salt: Option<String>,
    pub leaf: String,
    /// The hashes from the leaf up to [`CHECKPOINT`].
    pub path: Vec<String>,
    /// Whether the record stands in [`shared_record_path`] instead. One that names a thousand items would else stand a thousand times.
    #[serde(default, skip_serializing_if = "strongroom_types::is_default")]
    pub shared: bool,
}

impl HistoryRecord {
    /// Shows that there is a record, and nothing of what it says.
    #[must_use]
    pub fn masked_from_leaf_and_proof(leaf: &Leaf, proof: &InclusionProof) -> Self {
        Self {
            seq: leaf.seq.0,
            says: BTreeMap::new(),
            record: None,
            salt: None,
            shared: false,
            leaf: BASE64_STANDARD.encode(leaf.to_bytes()),
            path: proof.hashes.iter().map(|hash| BASE64_STANDARD.encode(hash.as_bytes())).collect(),
        }
    }

    /// Whether it is worth a file of its own.
    #[must_use]
    pub fn is_large(&self) -> bool {
        self.record.as_ref().is_some_and(|record| record.len() > 2048)
    }

    /// The entry that stands for a shared record in a history.
    #[must_use]
    pub fn into_shared_reference(self) -> Self {
        Self { says: BTreeMap::new(), record: None, salt: None, shared: true, ..self }
    }

    /// The same with the record.
    #[must_use]
    pub fn with_record(self, record: &[u8], salt: &Salt, says: BTreeMap<String, String>) -> Self {
        let record = BASE64_STANDARD.encode(record);
        let salt = BASE64_STANDARD.encode(salt.as_bytes());
        Self { says, record: Some(record), salt: Some(salt), ..self }
    }
}

/// The record of a package's digest, proved like a receipt. The caller reads what the record says.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct BagProof {
    pub evidence: ProvedRecord,
    /// The steps from the first policy to that of the evidence, oldest first.
    pub voter_changes: Vec<ProvedRecord>,
}

#[derive(Serialize, Deserialize)]
struct ProofForm {
    format: String,
    #[serde(flatten)]
    evidence: ChangeForm,
    voter_changes: Vec<ChangeForm>,
}

impl BagProof {
    pub const FORMAT: &str = "strongroom-package/1";

    /// Reads one; only canonical bytes are taken.
    pub fn parse_canonical(bytes: &[u8]) -> Result<Self, ReceiptError> {
        if bytes.len() > RECEIPT_BYTES_MAX {
            return Err(ReceiptError::TooLong(bytes.len()));
        }
        let form: ProofForm = serde_json::from_slice(bytes).map_err(ReceiptError::NotAReceipt)?;
        let voter_changes = form.voter_changes.iter().map(ChangeForm::to_proved).collect::<Result<_, _>>()?;
        let proof = Self { evidence: form.evidence.to_proved()?, voter_changes };
        if proof.to_bytes() == bytes { Ok(proof) } else { Err(ReceiptError::NotCanonical) }
    }

    #[must_use]
    pub fn to_bytes(&self) -> Vec<u8> {
        to_pretty_json(&ProofForm {
            format: Self::FORMAT.to_owned(),
            evidence: ChangeForm::from_proved(&self.evidence),
            voter_changes: self.voter_changes.iter().map(ChangeForm::from_proved).collect(),
        })
    }

    /// Whether the record is in the ledger, under the proof's own policies.
    pub fn verify(&self, reader: &impl RecordParser) -> Result<VerifiedCheckpoint, ReceiptError> {
        check_voter_changes(&self.voter_changes, &self.evidence.policy, reader)?;
        self.evidence.verify().map_err(ReceiptError::Seal)
    }

    /// The policies of the chain, oldest first.
    pub fn policies(&self) -> impl DoubleEndedIterator<Item = &Policy> {
        self.voter_changes.iter().chain([&self.evidence]).map(|evidence| &evidence.policy)
    }
}
