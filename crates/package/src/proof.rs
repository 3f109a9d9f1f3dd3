//! Proofs: one JSON file with the ledger records of a disposal, a removal or a draw. Anybody can check it without the
//! cluster.
//!
//! ```text
//!  format       such as strongroom-certificate/1
//!  …            what the proof is about, with everything that the records bind by a digest only
//!  records      in the order of the ledger, each with record, salt, leaf and .tlog-proof
//!  tlog_policy  a .tlog-policy file
//! ```
//!
//! Each record is proved under the policy; [`Provable::conclude`] says whether they add up. The bytes are canonical:
//! what [`Proof::to_bytes`] writes, or they are refused.

use serde::{Deserialize, Serialize, de::DeserializeOwned};
use strongroom_ledger::{Policy, VerifiedCheckpoint};
use strongroom_types::{Message, RecordSeq, ToMessage, Unexplained, Unknown, msg};

use crate::{
    EvidenceError, FactsError, ProvedRecord, UnknownPartsFinder,
    evidence::{self, RecordForm},
};

/// The subject of a proof.
pub trait Provable: Serialize + DeserializeOwned {
    /// The `format` of its files.
    const FORMAT: &'static str;
    const BYTES_MAX: usize;
    /// The facts in one record.
    type Facts;
    /// The conclusion from all records.
    type Verdict;

    /// Whether the records add up. They are proved and in order; `checkpoint` is the newest one that proves them.
    fn conclude(
        &self,
        records: Vec<(&ProvedRecord, Self::Facts)>,
        checkpoint: VerifiedCheckpoint,
    ) -> Result<Self::Verdict, ProofError>;
}

/// Reads records; `custody` owns them.
pub trait RecordReader<T: Provable>: UnknownPartsFinder {
    /// Reads a record. Fails unless it is a step that was done and binds what `about` lists.
    fn facts(&self, about: &T, record: &[u8]) -> Result<T::Facts, FactsError>;
}

/// A proof. Ask [`Proof::verify`] whether it holds.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Proof<T> {
    about: T,
    records: Vec<ProvedRecord>,
    policy: Policy,
}

/// Why a proof does not read or does not hold.
#[derive(Debug, thiserror::Error, ToMessage)]
pub enum ProofError {
    #[message("proof-too-large", bytes = _0, max = _1)]
    TooLong(usize, usize),
    #[message("proof-kind-unrecognized")]
    NotAProof(#[source] serde_json::Error),
    #[message("proof-format-unsupported", found = Message::quoted(_0), expected = Message::quoted(_1))]
    UnknownFormat(String, &'static str),
    #[message("proof-field-undecodable", field = _0)]
    Field(&'static str),
    /// It reads, but would be written otherwise.
    #[message("proof-not-canonical")]
    NotCanonical,
    #[message("proof-record-unproven", record = seq)]
    NotProved { seq: RecordSeq, source: EvidenceError },
    #[message("proof-record-unreadable", record = seq)]
    Record { seq: RecordSeq, source: FactsError },
    /// The records do not add up.
    #[message("as-given", message = _0)]
    Story(Message),
    /// All else holds, and a step is lacking that a later release might record by an act of its own.
    #[message("as-given", message = _0)]
    Incomplete(Message),
    #[message("as-given", message = _0.problem)]
    Unconcluded(Box<ProvedButUnexplained>),
}

/// Records that are all proved, and do not add up without those of unknown acts. These may be the steps that are lacking.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ProvedButUnexplained {
    /// What the known records lack.
    pub problem: Message,
    /// The newest checkpoint of the proofs.
    pub checkpoint: VerifiedCheckpoint,
}

impl<T: Provable> Proof<T> {
    /// Writes a proof. It is verified before it is given out.
    pub fn issue(about: T, records: Vec<ProvedRecord>, reader: &impl RecordReader<T>) -> Result<Self, ProofError> {
        let policy = records.first().map(|first| first.policy.clone());
        let policy = policy.ok_or_else(|| ProofError::Story(msg!("proof-without-records")))?;
        let proof = Self { about, records, policy };
        proof.verify(reader)?;
        Ok(proof)
    }

    /// Reads a proof; only canonical bytes are taken.
    pub fn parse_canonical(bytes: &[u8]) -> Result<Self, ProofError> {
        if bytes.len() > T::BYTES_MAX {
            return Err(ProofError::TooLong(bytes.len(), T::BYTES_MAX));
        }
        let form: Form<T> = serde_json::from_slice(bytes).map_err(ProofError::NotAProof)?;
        if form.format != T::FORMAT {
            return Err(ProofError::UnknownFormat(form.format, T::FORMAT));
        }
        let policy = Policy::parse_canonical(&form.tlog_policy).map_err(|_| ProofError::Field("tlog_policy"))?;
        let records = form.records.iter().map(|record| record.to_proved(&policy).map_err(ProofError::Field));
        let proof = Self { about: form.about, records: records.collect::<Result<_, _>>()?, policy };
        if proof.to_bytes() == bytes { Ok(proof) } else { Err(ProofError::NotCanonical) }
    }

    /// The file's bytes: indented JSON with fields in fixed order and a newline at the end.
    #[must_use]
    pub fn to_bytes(&self) -> Vec<u8> {
        let form = Form {
            format: T::FORMAT.to_owned(),
            about: &self.about,
            records: self.records.iter().map(RecordForm::from_proved).collect(),
            tlog_policy: self.policy.to_string(),
        };
        let mut bytes = serde_json::to_vec_pretty(&form).expect("a form of texts and numbers is always JSON");
        bytes.push(b'\n');
        bytes
    }

    /// The policy under which its records are proved.
    #[must_use]
    pub const fn policy(&self) -> &Policy {
        &self.policy
    }

    /// The parts of its records that [`Self::verify`] passes over.
    pub fn unknown_parts(&self, reader: &impl UnknownPartsFinder) -> Unexplained {
        evidence::find_unknown_parts(&self.records, reader)
    }

    /// Whether the proof holds under its own policy, as far as the reader knows its records.
    pub fn verify(&self, reader: &impl RecordReader<T>) -> Result<T::Verdict, ProofError> {
        let mut records = Vec::<(&ProvedRecord, T::Facts)>::new();
        let mut newest = None::<VerifiedCheckpoint>;
        let mut last = None;
        for evidence in &self.records {
            let seq = evidence.leaf.seq;
            require(evidence.policy == self.policy, msg!("proof-record-policy-mismatch", record = seq))?;
            require(last.replace(seq) < Some(seq), msg!("proof-record-out-of-order", record = seq))?;
            let checkpoint = evidence.verify().map_err(|source| ProofError::NotProved { seq, source })?;
            if newest.as_ref().is_none_or(|newest| newest.head().size < checkpoint.head().size) {
                newest = Some(checkpoint);
            }
            if !reader.unknown(&evidence.record).iter().any(Unknown::is_act) {
                let facts = reader.facts(&self.about, &evidence.record);
                records.push((evidence, facts.map_err(|source| ProofError::Record { seq, source })?));
            }
        }
        let checkpoint = newest.ok_or_else(|| ProofError::Story(msg!("proof-without-records")))?;
        let has_unknown_acts = records.len() < self.records.len();
        match self.about.conclude(records, checkpoint.clone()) {
            Err(ProofError::Incomplete(problem)) if has_unknown_acts => {
                Err(ProofError::Unconcluded(Box::new(ProvedButUnexplained { problem, checkpoint })))
            }
            concluded => concluded,
        }
    }
}

/// Refuses a proof with these words if a condition does not hold.
pub(crate) fn require(holds: bool, otherwise: Message) -> Result<(), ProofError> {
    if holds { Ok(()) } else { Err(ProofError::Story(otherwise)) }
}

/// Like [`require`], for a step that a record of an unknown act may stand for. Ask this last: it must hide no other fault.
pub(crate) fn require_or_report_incomplete(holds: bool, otherwise: Message) -> Result<(), ProofError> {
    if holds { Ok(()) } else { Err(ProofError::Incomplete(otherwise)) }
}

/// The order of the fields is the order in the file.
#[derive(Serialize, Deserialize)]
struct Form<T> {
    format: String,
    #[serde(flatten)]
    about: T,
    records: Vec<RecordForm>,
    tlog_policy: String,
}

/// An id stands in JSON as its text.
pub(crate) mod text {
    use std::{fmt::Display, str::FromStr};

    use serde::{Deserialize, Deserializer, Serializer, de::Error};

    pub(crate) fn serialize<T: Display, S: Serializer>(id: &T, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.collect_str(id)
    }

    pub(crate) fn deserialize<'de, T, D>(deserializer: D) -> Result<T, D::Error>
    where
        T: FromStr<Err: Display>,
        D: Deserializer<'de>,
    {
        String::deserialize(deserializer)?.parse().map_err(D::Error::custom)
    }
}

/// As [`text`], for a list of ids.
pub(crate) mod texts {
    use std::{fmt::Display, str::FromStr};

    use serde::{Deserialize, Deserializer, Serializer, de::Error};

    pub(crate) fn serialize<T: Display, S: Serializer>(ids: &[T], serializer: S) -> Result<S::Ok, S::Error> {
        serializer.collect_seq(ids.iter().map(ToString::to_string))
    }

    pub(crate) fn deserialize<'de, T, D>(deserializer: D) -> Result<Vec<T>, D::Error>
    where
        T: FromStr<Err: Display>,
        D: Deserializer<'de>,
    {
        let texts = Vec::<String>::deserialize(deserializer)?;
        texts.iter().map(|text| text.parse().map_err(D::Error::custom)).collect()
    }
}
