//! A record with everything that proves it to be in the ledger.

use base64::{Engine, prelude::BASE64_STANDARD};
use serde::{Deserialize, Serialize};
use strongroom_ledger::{Leaf, Policy, ProofError, Salt, TlogProof, VerifiedCheckpoint, commitment};
use strongroom_types::{ToMessage, Unexplained};

use crate::UnknownPartsFinder;

/// A record, what opens its commitment, its leaf, the way up to a checkpoint, and whom to believe about that.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ProvedRecord {
    pub record: Vec<u8>,
    pub salt: Salt,
    pub leaf: Leaf,
    /// From the leaf to a signed checkpoint.
    pub proof: TlogProof,
    /// The policy that the checkpoint satisfies.
    pub policy: Policy,
}

#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error, ToMessage)]
pub enum EvidenceError {
    /// Record and salt do not open the leaf.
    #[message("evidence-record-leaf-mismatch", leaf = _0)]
    OtherRecord(strongroom_types::RecordSeq),
    /// The leaf is not in the log.
    #[message("leaf-inclusion-unproven")]
    Proof(#[from] ProofError),
}

impl ProvedRecord {
    /// Whether the record is in the ledger of its policy.
    pub fn verify(&self) -> Result<VerifiedCheckpoint, EvidenceError> {
        if commitment::compute(&self.salt, &self.record) != self.leaf.commitment {
            return Err(EvidenceError::OtherRecord(self.leaf.seq));
        }
        Ok(self.proof.verify(&self.leaf, &self.policy)?)
    }
}

/// The parts of these records that the reader does not know.
pub(crate) fn find_unknown_parts<'a>(
    all: impl IntoIterator<Item = &'a ProvedRecord>,
    reader: &impl UnknownPartsFinder,
) -> Unexplained {
    let mut unexplained = Unexplained::default();
    all.into_iter().for_each(|evidence| unexplained.add_record(evidence.leaf.seq, reader.unknown(&evidence.record)));
    unexplained
}

/// A record with its proof as files of several records have it; the policy stands there once.
#[derive(Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct RecordForm {
    record: String,
    salt: String,
    leaf: String,
    tlog_proof: String,
}

impl RecordForm {
    pub(crate) fn from_proved(evidence: &ProvedRecord) -> Self {
        Self {
            record: BASE64_STANDARD.encode(&evidence.record),
            salt: BASE64_STANDARD.encode(evidence.salt.as_bytes()),
            leaf: BASE64_STANDARD.encode(evidence.leaf.to_bytes()),
            tlog_proof: evidence.proof.to_string(),
        }
    }

    /// The evidence, or the name of the field that does not decode.
    pub(crate) fn to_proved(&self, policy: &Policy) -> Result<ProvedRecord, &'static str> {
        let bytes = |name, text: &str| BASE64_STANDARD.decode(text).map_err(|_| name);
        let salt = <[u8; 32]>::try_from(bytes("salt", &self.salt)?).map_err(|_| "salt")?;
        let leaf = Leaf::parse_canonical(&bytes("leaf", &self.leaf)?).map_err(|_| "leaf")?;
        let proof = TlogProof::parse_canonical(&self.tlog_proof).map_err(|_| "tlog_proof")?;
        let record = bytes("record", &self.record)?;
        Ok(ProvedRecord { record, salt: Salt::new(salt), leaf, proof, policy: policy.clone() })
    }
}
