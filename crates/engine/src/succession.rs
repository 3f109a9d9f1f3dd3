//! How a node that was offline learns the current voters. A voter sends it each replacement since the genesis, with a
//! proof that the previous voters signed (`docs/dev/design/consensus.md`). No other node has to be reachable, and the
//! sending voter is not trusted.

use strongroom_custody::organisation::voters;
use strongroom_ledger::{
    ConsistencyProof, Leaf, Policy, PolicyFingerprint, ProofError, Salt, TlogProof, leaf::LeafError,
    policy::PolicyError, tree,
};
use strongroom_machine::{
    error::internal_refusal,
    policies::{self, PolicyChangeRow},
};
use strongroom_package::{EvidenceError, ProvedRecord, UnknownPartsFinder as _};
use strongroom_shardstore::{VoterChangeProof, restore::verify_restore_record};
use strongroom_types::{RecordSeq, Refusal, Unexplained, Unknown, msg, rows::Rows};

use crate::receipt::CustodyRecordParser;

/// A replacement of a voter, not yet verified.
#[derive(Clone, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub struct VoterSuccession {
    /// The exact bytes of the record, which names the next policy by its fingerprint.
    #[cbor(n(0), with = "minicbor::bytes")]
    pub record: Vec<u8>,
    /// The salt of its commitment.
    #[cbor(n(1), with = "minicbor::bytes")]
    pub salt: [u8; 32],
    /// Its leaf in stored form.
    #[cbor(n(2), with = "minicbor::bytes")]
    pub leaf: Vec<u8>,
    /// The inclusion proof under a checkpoint of the previous voters. Empty for a restore, whose record people signed.
    #[n(3)]
    pub proof: String,
    /// Text of the next policy.
    #[n(4)]
    pub next: String,
}

/// Why a replacement fails verification.
#[derive(Debug, thiserror::Error)]
pub enum SuccessionError {
    #[error("could not read the steps")]
    Steps(#[from] minicbor::decode::Error),
    #[error("could not read its leaf")]
    Leaf(#[from] LeafError),
    #[error("could not read its proof")]
    Proof(#[from] ProofError),
    #[error("could not read the next policy")]
    Policy(#[from] PolicyError),
    /// The previous voters did not cosign it.
    #[error("record {0} is not proved under the voters before it")]
    NotProved(RecordSeq, #[source] EvidenceError),
    /// The record is not a valid change of policy.
    #[error("{0}")]
    Record(String),
    /// A repeated or older replacement. Otherwise one signed record could be replayed for any number of steps.
    #[error("record {0} does not come after the replacement before it")]
    Order(RecordSeq),
    #[error("the record does not lead to policy {0}")]
    OtherNext(PolicyFingerprint),
    /// The previous voters cosigned it, and this program does not know what it does.
    #[error("record {0} is of an act that this program is too old to follow")]
    UnknownAct(RecordSeq),
}

/// Every policy change that has taken effect, oldest first.
pub fn policy_changes(rows: &dyn Rows) -> Result<Vec<VoterSuccession>, Refusal> {
    let steps = policies::read_changes(rows).map_err(internal_refusal)?;
    steps.iter().filter(|step| step.has_taken_effect()).map(|step| policy_change_to_wire(rows, step)).collect()
}

fn policy_change_to_wire(rows: &dyn Rows, step: &PolicyChangeRow) -> Result<VoterSuccession, Refusal> {
    let next = step.after.clone();
    if let Some(at) = step.settled.as_ref()
        && step.restored != Some(true)
    {
        let ProvedRecord { record, salt, leaf, proof, policy: _ } = policies::prove_policy_change(rows, step, at)?;
        return Ok(VoterSuccession {
            record,
            salt: *salt.as_bytes(),
            leaf: leaf.to_bytes(),
            proof: proof.to_string(),
            next,
        });
    }
    // Two people's signatures prove a restore: the new voters cannot cosign anything until other nodes follow them.
    let stored = tree::read_verified_record(rows, step.seq).map_err(internal_refusal)?;
    let leaf = tree::find_leaf(rows, step.seq).map_err(internal_refusal)?;
    let (Some(stored), Some(leaf)) = (stored, leaf) else {
        return Err(Refusal::not_found(msg!("the-ledger-record", record = step.seq)));
    };
    let salt = *stored.salt.as_bytes();
    let leaf = leaf.to_bytes();
    Ok(VoterSuccession { record: stored.record, salt, leaf, proof: String::new(), next })
}

/// Verifies the encoded steps of [`policy_changes`], and returns every policy from `first` on, oldest first.
pub fn verify_history(first: Policy, steps: &[u8]) -> Result<Vec<Policy>, SuccessionError> {
    let steps: Vec<VoterSuccession> = minicbor::decode(steps)?;
    verify_to_latest_policy(first.clone(), steps.clone())?;
    let later = steps.iter().map(|step| Ok(Policy::parse_canonical(&step.next)?));
    std::iter::once(Ok(first)).chain(later).collect()
}

/// The parts of those steps' records that [`verify_history`] passes over. This proves nothing, so ask that first.
#[must_use]
pub fn unknown_record_parts(steps: &[u8]) -> Unexplained {
    let mut unexplained = Unexplained::default();
    for step in minicbor::decode::<Vec<VoterSuccession>>(steps).unwrap_or_default() {
        if let Ok(leaf) = Leaf::parse_canonical(&step.leaf) {
            unexplained.add_record(leaf.seq, CustodyRecordParser.unknown(&step.record));
        }
    }
    unexplained
}

/// The policy that these replacements lead to from `first`.
pub fn verify_to_latest_policy(first: Policy, shown: Vec<VoterSuccession>) -> Result<Policy, SuccessionError> {
    let mut policy = first;
    let mut before = None;
    for VoterSuccession { record, salt, leaf, proof, next } in shown {
        let leaf = Leaf::parse_canonical(&leaf)?;
        let seq = leaf.seq;
        let next = Policy::parse_canonical(&next)?;
        if before.replace(seq) >= Some(seq) {
            return Err(SuccessionError::Order(seq));
        }
        if CustodyRecordParser.unknown(&record).iter().any(Unknown::is_act) {
            verify_cosigned_record(record, salt, leaf, &proof, policy)?;
            return Err(SuccessionError::UnknownAct(seq));
        }
        if voters::require_next_policy_fingerprint(&record)
            .map_err(|why| SuccessionError::Record(why.render_english()))?
            != *next.fingerprint().as_bytes()
        {
            return Err(SuccessionError::OtherNext(next.fingerprint()));
        }
        match verify_restore_record(&record, &policy).map_err(|why| SuccessionError::Record(why.render_english()))? {
            Some(plan) if plan.size == seq.0 => {}
            Some(_) => return Err(SuccessionError::Order(seq)),
            None => verify_cosigned_record(record, salt, leaf, &proof, policy)?,
        }
        policy = next;
    }
    Ok(policy)
}

fn verify_cosigned_record(
    record: Vec<u8>,
    salt: [u8; 32],
    leaf: Leaf,
    proof: &str,
    policy: Policy,
) -> Result<(), SuccessionError> {
    let evidence =
        ProvedRecord { record, salt: Salt::new(salt), leaf, proof: TlogProof::parse_canonical(proof)?, policy };
    evidence.verify().map(drop).map_err(|error| SuccessionError::NotProved(leaf.seq, error))
}

/// The proof that leads a disk from the policy `pinned` to the next one. The disk has verified `newest` records. None
/// if there is no later policy.
pub fn next_change_proof_for_disk(
    rows: &dyn Rows,
    pinned: PolicyFingerprint,
    newest: u64,
) -> Result<Option<VoterChangeProof>, Refusal> {
    for step in policies::read_changes(rows).map_err(internal_refusal)? {
        let Some(settled) = &step.settled else { continue };
        if policies::parse_stored_policy(&step.before).map_err(internal_refusal)?.fingerprint() != pinned {
            continue;
        }
        // The same policy can recur. A disk that has verified records beyond this step has already followed it.
        if step.restored != Some(true) && settled.size < newest {
            continue;
        }
        let ProvedRecord { record, salt, leaf, proof, policy: _ } =
            policies::prove_policy_change(rows, &step, settled)?;
        let consistency = if step.restored == Some(true) && newest > step.seq.0 {
            // The disk has verified records that this ledger lacks, so no consistency proof exists.
            ConsistencyProof { old_size: newest, new_size: settled.size, hashes: Vec::new() }
        } else {
            tree::consistency_proof(rows, newest, settled.size).map_err(internal_refusal)?
        };
        return Ok(Some(VoterChangeProof { record, salt, leaf, proof, next: step.after, consistency }));
    }
    Ok(None)
}
