//! The receipt 入库回执: one JSON file that shows an item to have been sealed.
//!
//! ```text
//!  format          strongroom-receipt/1
//!  cluster … unit  what people read; each equals what the record says
//!  record          base64 of the record's exact bytes        ┐
//!  salt            base64, opens the commitment              │ Evidence of the seal
//!  leaf            base64 of the leaf's CBOR                 │
//!  tlog_proof      a .tlog-proof file                        │
//!  tlog_policy     a .tlog-policy file                       ┘
//!  voter_changes   Evidence of each change of the voter set, oldest first; `tlog_policy` is the one before the change
//! ```
//!
//! A receipt's policies form a chain: each voter change is proved under the policy before it and names the policy after
//! it; the last one is that of the seal's checkpoint. So a policy that was published years ago still judges. Where most voters were
//! lost and the cluster began anew, two people signed the record, and it is proved under the policy after it.
//!
//! The bytes are canonical: they are what [`Receipt::to_bytes`] writes for this evidence and these facts, or they are
//! refused. JSON has many spellings of one text; a receipt has one.

use std::io;

use base64::{Engine, prelude::BASE64_STANDARD};
use serde::{Deserialize, Serialize};
use strongroom_ledger::{
    KeyName, Leaf, Policy, PolicyFingerprint, ProofError, Salt, TlogProof, VerifiedCheckpoint, leaf::LeafError,
    policy::PolicyError,
};
use strongroom_types::{ClusterId, Message, ToMessage};

use crate::{EvidenceError, FactsError, ProvedRecord, RecordParser, SealFacts};

/// The `format` of the receipts that are written and read here.
pub const FORMAT: &str = "strongroom-receipt/1";
/// Largest receipt in bytes: hundreds of voter changes.
pub const RECEIPT_BYTES_MAX: usize = 4 << 20;

/// A receipt whose fields agree with its record. Whether its proofs hold is asked of [`Receipt::verify`].
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Receipt {
    facts: SealFacts,
    seal: ProvedRecord,
    voter_changes: Vec<ProvedRecord>,
}

/// Why a receipt does not read or does not prove.
#[derive(Debug, thiserror::Error, ToMessage)]
pub enum ReceiptError {
    /// More than [`RECEIPT_BYTES_MAX`].
    #[message("receipt-too-large", bytes = _0, max = RECEIPT_BYTES_MAX)]
    TooLong(usize),
    /// Not the JSON of a receipt.
    #[message("receipt-unrecognized")]
    NotAReceipt(#[source] serde_json::Error),
    /// A format that this program does not know.
    #[message("receipt-format-unsupported", found = Message::quoted(_0), expected = Message::quoted(FORMAT))]
    UnknownFormat(String),
    /// A field that does not decode.
    #[message("receipt-field-undecodable", field)]
    Field {
        field: &'static str,
        #[source]
        source: FieldError,
    },
    /// The record does not say what it should.
    #[message("receipt-record-unreadable")]
    Record(#[source] FactsError),
    /// A field says something else than the record.
    #[message("receipt-record-field-mismatch", field = Message::term(field), in_receipt = Message::quoted(says), in_record = Message::quoted(record))]
    FieldDiffers {
        field: &'static str,
        /// In the receipt.
        says: String,
        record: String,
    },
    /// It reads, but would be written otherwise.
    #[message("receipt-not-canonical")]
    NotCanonical,
    /// The record of the seal is not proved.
    #[message("receipt-seal-unproven")]
    Seal(#[source] EvidenceError),
    /// The log of the policy is not that of the cluster.
    #[message("receipt-log-cluster-mismatch", origin, cluster)]
    OtherCluster {
        /// The policy's log.
        origin: KeyName,
        /// The record's cluster.
        cluster: ClusterId,
    },
    /// The record names a policy that the receipt's chain does not hold.
    #[message("receipt-seal-policy-missing", policy = _0)]
    PolicyMissing(PolicyFingerprint),
    /// A voter change does not lead from its policy to the next.
    #[message("receipt-voter-change-invalid", number)]
    VoterChange {
        /// From 1.
        number: usize,
        #[source]
        source: VoterChangeError,
    },
    /// The policy that was given does not read.
    #[message("given-policy-unreadable")]
    GivenPolicy(#[source] PolicyError),
    /// The policy that was given is not of the receipt's chain.
    #[message("receipt-policy-mismatch", policy = receipt, given_policy = given)]
    OtherPolicy {
        given: PolicyFingerprint,
        /// Fingerprint of the receipt's policy.
        receipt: PolicyFingerprint,
    },
    #[message("package-file-unreadable")]
    ReadFile(#[source] io::Error),
    /// The file has another length.
    #[message("receipt-file-size-mismatch", found, sealed)]
    FileSize {
        /// As in the record.
        sealed: u64,
        /// Bytes that were read: at most one more than that.
        found: u64,
    },
    /// The file has other content.
    #[message("receipt-file-digest-mismatch", algorithm = Message::term(digest), found, sealed)]
    FileDigest {
        digest: &'static str,
        /// As in the record.
        sealed: String,
        /// Computed from the file.
        found: String,
    },
}

/// Why a field of the receipt does not decode.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error, ToMessage)]
pub enum FieldError {
    #[message("receipt-field-not-base64")]
    Base64,
    #[message("commitment-bytes-wrong-length")]
    Length,
    #[error(transparent)]
    Leaf(#[from] LeafError),
    #[error(transparent)]
    Proof(#[from] ProofError),
    #[error(transparent)]
    Policy(#[from] PolicyError),
}

/// Why a voter change does not lead from its policy to the next.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error, ToMessage)]
pub enum VoterChangeError {
    /// Its record is not proved under the policy before it.
    #[message("voter-change-record-unproven")]
    Evidence(#[from] EvidenceError),
    /// Its record does not say what it should.
    #[message("voter-change-record-unreadable")]
    Record(#[source] FactsError),
    /// It leads to another policy than the one that follows.
    #[message("voter-change-policy-mismatch", policy = says, next_policy = follows)]
    OtherNext {
        /// As in the record.
        says: PolicyFingerprint,
        /// The policy that follows in the receipt.
        follows: PolicyFingerprint,
    },
    /// It is of another log, or not later than the one before.
    #[message("voter-change-out-of-sequence")]
    OutOfOrder,
}

impl Receipt {
    /// Writes a receipt for a proved seal. It is verified before it is given out.
    ///
    /// `voter_changes` come oldest first, each under the policy before it; none where the voters never changed.
    pub fn issue(
        seal: ProvedRecord,
        voter_changes: Vec<ProvedRecord>,
        reader: &impl RecordParser,
    ) -> Result<Self, ReceiptError> {
        let facts = reader.seal(&seal.record).map_err(ReceiptError::Record)?;
        let receipt = Self { facts, seal, voter_changes };
        receipt.verify(reader)?;
        Ok(receipt)
    }

    /// Reads a receipt; only canonical bytes that agree with their record are taken.
    pub fn parse_canonical(bytes: &[u8], reader: &impl RecordParser) -> Result<Self, ReceiptError> {
        if bytes.len() > RECEIPT_BYTES_MAX {
            return Err(ReceiptError::TooLong(bytes.len()));
        }
        let form: Form = serde_json::from_slice(bytes).map_err(ReceiptError::NotAReceipt)?;
        if form.format != FORMAT {
            return Err(ReceiptError::UnknownFormat(form.format));
        }
        let receipt = form.to_receipt(reader)?;
        form.check_fields_match_record(&receipt.to_json_form())?;
        if receipt.to_bytes() == bytes { Ok(receipt) } else { Err(ReceiptError::NotCanonical) }
    }

    /// The canonical bytes of a receipt that another program has saved, with other indentation, escapes or order of keys.
    /// None if it has other keys than a receipt.
    #[must_use]
    pub fn canonicalize_json(saved: &[u8]) -> Option<Vec<u8>> {
        let form: Form = serde_json::from_slice(saved).ok()?;
        // Serde also takes a list of the values.
        saved.trim_ascii_start().starts_with(b"{").then(|| form.to_bytes())
    }

    /// The file's bytes: indented JSON with fields in fixed order and a newline at the end.
    #[must_use]
    pub fn to_bytes(&self) -> Vec<u8> {
        self.to_json_form().to_bytes()
    }

    /// Whether the receipt proves, under its own policies, that the item was sealed.
    pub fn verify(&self, reader: &impl RecordParser) -> Result<VerifiedCheckpoint, ReceiptError> {
        let SealFacts { cluster, policy, .. } = self.facts;
        let checkpoint = self.seal.verify().map_err(ReceiptError::Seal)?;
        if checkpoint.origin().cluster() != Some(cluster) {
            return Err(ReceiptError::OtherCluster { origin: checkpoint.origin().clone(), cluster });
        }
        if self.policies().all(|held| held.fingerprint() != policy) {
            return Err(ReceiptError::PolicyMissing(policy));
        }
        check_voter_changes(&self.voter_changes, &self.seal.policy, reader)?;
        Ok(checkpoint)
    }

    /// The facts in the record.
    #[must_use]
    pub const fn facts(&self) -> &SealFacts {
        &self.facts
    }

    /// The seal's record and what proves it: also the `.tlog-proof` and `.tlog-policy` files for other tools.
    #[must_use]
    pub const fn seal_record(&self) -> &ProvedRecord {
        &self.seal
    }

    /// The changes of the voter set, oldest first.
    pub(crate) fn voter_changes(&self) -> &[ProvedRecord] {
        &self.voter_changes
    }

    /// The policies of the chain, oldest first; the last is that of the seal's checkpoint.
    pub fn policies(&self) -> impl DoubleEndedIterator<Item = &Policy> {
        self.voter_changes.iter().chain([&self.seal]).map(|evidence| &evidence.policy)
    }

    fn to_json_form(&self) -> Form {
        let Self { facts, seal, voter_changes } = self;
        Form {
            format: FORMAT.to_owned(),
            cluster: facts.cluster.to_string(),
            trial: facts.trial,
            item: facts.item.to_string(),
            file_name: facts.file_name.clone(),
            size_bytes: facts.size_bytes,
            blake3: facts.blake3.to_string(),
            sha256: facts.sha256.to_string(),
            sealed_at: facts.sealed_at.to_string(),
            device: facts.device.to_string(),
            unit: facts.unit.to_string(),
            record: BASE64_STANDARD.encode(&seal.record),
            salt: BASE64_STANDARD.encode(seal.salt.as_bytes()),
            leaf: BASE64_STANDARD.encode(seal.leaf.to_bytes()),
            tlog_proof: seal.proof.to_string(),
            tlog_policy: seal.policy.to_string(),
            voter_changes: voter_changes.iter().map(ChangeForm::from_proved).collect(),
        }
    }
}

/// Whether each change leads to the policy of the next one, and the last to `last`. A change by an unknown act passes if it
/// is proved and names the next policy; [`crate::TrustSource::after_voter_changes`] lets no trust cross it.
pub(crate) fn check_voter_changes(
    changes: &[ProvedRecord],
    last: &Policy,
    reader: &impl RecordParser,
) -> Result<(), ReceiptError> {
    let following = changes.iter().skip(1).map(|change| &change.policy).chain([last]);
    let mut before: Option<&ProvedRecord> = None;
    for (number, (change, next)) in (1..).zip(changes.iter().zip(following)) {
        check_voter_change(before, change, next, reader)
            .map_err(|source| ReceiptError::VoterChange { number, source })?;
        before = Some(change);
    }
    Ok(())
}

fn check_voter_change(
    before: Option<&ProvedRecord>,
    change: &ProvedRecord,
    next: &Policy,
    reader: &impl RecordParser,
) -> Result<(), VoterChangeError> {
    if reader.restored(&change.record, &change.policy).map_err(VoterChangeError::Record)? {
        ProvedRecord { policy: next.clone(), ..change.clone() }.verify()?;
    } else {
        change.verify()?;
    }
    let says = reader.voter_change(&change.record).map_err(VoterChangeError::Record)?.next_policy;
    let follows = next.fingerprint();
    if says != follows {
        return Err(VoterChangeError::OtherNext { says, follows });
    }
    let is_later = before.is_none_or(|before| before.leaf.seq < change.leaf.seq);
    if is_later && change.policy.origin() == next.origin() { Ok(()) } else { Err(VoterChangeError::OutOfOrder) }
}

/// The JSON of a receipt. The order of the fields is the order in the file.
#[derive(Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
struct Form {
    format: String,
    cluster: String,
    trial: bool,
    item: String,
    file_name: String,
    size_bytes: u64,
    blake3: String,
    sha256: String,
    sealed_at: String,
    device: String,
    unit: String,
    record: String,
    salt: String,
    leaf: String,
    tlog_proof: String,
    tlog_policy: String,
    voter_changes: Vec<ChangeForm>,
}

#[derive(Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct ChangeForm {
    record: String,
    salt: String,
    leaf: String,
    tlog_proof: String,
    tlog_policy: String,
}

impl Form {
    fn to_bytes(&self) -> Vec<u8> {
        let mut bytes = serde_json::to_vec_pretty(self).expect("a form of texts and numbers is always JSON");
        bytes.push(b'\n');
        bytes
    }

    /// The evidence of the form with the facts of its record; the texts for people are not looked at.
    fn to_receipt(&self, reader: &impl RecordParser) -> Result<Receipt, ReceiptError> {
        let seal = parse_proved_record(&self.record, &self.salt, &self.leaf, &self.tlog_proof, &self.tlog_policy)?;
        let facts = reader.seal(&seal.record).map_err(ReceiptError::Record)?;
        let voter_changes = self.voter_changes.iter().map(ChangeForm::to_proved).collect::<Result<_, _>>()?;
        Ok(Receipt { facts, seal, voter_changes })
    }

    /// Compares the texts for people with what the record gives, so that a difference has a name.
    fn check_fields_match_record(&self, from_record: &Self) -> Result<(), ReceiptError> {
        let fields = |form: &Self| {
            [
                ("cluster", form.cluster.clone()),
                ("trial", form.trial.to_string()),
                ("item", form.item.clone()),
                ("file_name", form.file_name.clone()),
                ("size_bytes", form.size_bytes.to_string()),
                ("blake3", form.blake3.clone()),
                ("sha256", form.sha256.clone()),
                ("sealed_at", form.sealed_at.clone()),
                ("device", form.device.clone()),
                ("unit", form.unit.clone()),
            ]
        };
        match fields(self).into_iter().zip(fields(from_record)).find(|((_, says), (_, record))| says != record) {
            Some(((field, says), (_, record))) => Err(ReceiptError::FieldDiffers { field, says, record }),
            None => Ok(()),
        }
    }
}

impl ChangeForm {
    pub(crate) fn from_proved(evidence: &ProvedRecord) -> Self {
        Self {
            record: BASE64_STANDARD.encode(&evidence.record),
            salt: BASE64_STANDARD.encode(evidence.salt.as_bytes()),
            leaf: BASE64_STANDARD.encode(evidence.leaf.to_bytes()),
            tlog_proof: evidence.proof.to_string(),
            tlog_policy: evidence.policy.to_string(),
        }
    }

    pub(crate) fn to_proved(&self) -> Result<ProvedRecord, ReceiptError> {
        parse_proved_record(&self.record, &self.salt, &self.leaf, &self.tlog_proof, &self.tlog_policy)
    }
}

fn parse_proved_record(
    record: &str,
    salt: &str,
    leaf: &str,
    tlog_proof: &str,
    tlog_policy: &str,
) -> Result<ProvedRecord, ReceiptError> {
    let salt = decode_base64_field("salt", salt)?;
    let salt = <[u8; 32]>::try_from(salt).map_err(|_| field_error_mapper("salt")(FieldError::Length))?;
    let leaf = decode_base64_field("leaf", leaf)?;
    let leaf = Leaf::parse_canonical(&leaf).map_err(FieldError::from).map_err(field_error_mapper("leaf"))?;
    let proof =
        TlogProof::parse_canonical(tlog_proof).map_err(FieldError::from).map_err(field_error_mapper("tlog_proof"))?;
    let policy =
        Policy::parse_canonical(tlog_policy).map_err(FieldError::from).map_err(field_error_mapper("tlog_policy"))?;
    Ok(ProvedRecord { record: decode_base64_field("record", record)?, salt: Salt::new(salt), leaf, proof, policy })
}

fn decode_base64_field(field: &'static str, text: &str) -> Result<Vec<u8>, ReceiptError> {
    BASE64_STANDARD.decode(text).map_err(|_| field_error_mapper(field)(FieldError::Base64))
}

fn field_error_mapper(field: &'static str) -> impl FnOnce(FieldError) -> ReceiptError {
    move |source| ReceiptError::Field { field, source }
}

#[cfg(test)]
mod tests;
