//! Reads the ledger of a running cluster, and verifies checkpoints, proofs and records before it believes them.

use strongroom_client::{Client, ClientSettings, Context, Failure};
use strongroom_ledger::{ConsistencyProof, Leaf, Policy, Salt, TlogProof, TreeHead, VerifiedCheckpoint, commitment};
use strongroom_proto::ledger::{
    FetchCheckpointRequest, FetchPolicyRequest, LedgerRecord, ProveConsistencyRequest, ProveInclusionRequest,
};
use strongroom_types::{Message, RecordSeq, TreeHash, msg, with_causes};

use crate::receipts;

/// A reader of the ledger who believes only what a policy from elsewhere confirms.
pub struct Auditor {
    pub client: Client,
    /// None where the context names none: then the cluster's own is used, and said to be.
    pub policy: Option<Policy>,
}

impl Auditor {
    /// Connects as this identity, and trusts the policy that the context names.
    pub fn connect(context: &Context, identity: Option<&str>) -> Result<Self, Failure> {
        let policy = receipts::read_context_policy(context)?
            .map(|text| Policy::parse_history(&text).map(|mut history| history.remove(history.len() - 1)))
            .transpose()
            .map_err(|error| {
                Failure::from_operation_and_cause(msg!("context-policy-unreadable"), with_causes!(error))
            })?;
        let client = Client::connect_with(context, identity, ClientSettings::for_command())?;
        Ok(Self { client, policy })
    }

    pub const fn trust_level_name(&self) -> &'static str {
        if self.policy.is_some() { "trusted" } else { "self-consistent" }
    }

    async fn given_or_fetched_policy(&self) -> Result<Policy, Failure> {
        match &self.policy {
            Some(policy) => Ok(policy.clone()),
            None => parse_policy(&self.client.ask(FetchPolicyRequest::default()).await?.policy),
        }
    }

    /// The newest checkpoint, verified.
    pub async fn fetch_verified_checkpoint(&self) -> Result<(Vec<u8>, VerifiedCheckpoint), Failure> {
        let note = self.client.ask(FetchCheckpointRequest {}).await?.checkpoint;
        let verified = self.given_or_fetched_policy().await?.verify(&note).map_err(|error| {
            Failure::from_operation_and_cause(msg!("checkpoint-verification-failed"), with_causes!(error))
        })?;
        Ok((note.to_vec(), verified))
    }

    /// Proves that the tree of `new` begins with that of `old`.
    pub async fn fetch_and_verify_consistency(&self, old: TreeHead, new: TreeHead) -> Result<(), Failure> {
        let old_size = old.size;
        let new_size = new.size;
        if new_size < old_size {
            return Err(Failure::failed(msg!("checkpoint-smaller-than-earlier", new_size, old_size)));
        }
        self.fetch_consistency_proof(ProveConsistencyRequest { old_size, new_size }).await?.verify(old, new).map_err(
            |error| Failure::from_operation_and_cause(msg!("ledger-consistency-unverified"), with_causes!(error)),
        )
    }

    pub async fn fetch_consistency_proof(&self, request: ProveConsistencyRequest) -> Result<ConsistencyProof, Failure> {
        let ProveConsistencyRequest { old_size, new_size } = request;
        let proof = self.client.ask(request).await?;
        let hashes = proof.hashes.iter().map(|hash| TreeHash::try_from(hash.as_ref())).collect::<Result<_, _>>();
        let hashes = hashes
            .map_err(|error| Failure::from_operation_and_cause(msg!("audit-proof-unreadable"), with_causes!(error)))?;
        Ok(ConsistencyProof { old_size, new_size, hashes })
    }

    /// Proves that a record is in the ledger; answers its leaf, the proof file and the checkpoint.
    pub async fn fetch_and_verify_inclusion(
        &self,
        seq: RecordSeq,
    ) -> Result<(Leaf, String, VerifiedCheckpoint), Failure> {
        let bytes = self.client.ask(ProveInclusionRequest { seq: seq.0 }).await?.tlog_proof;
        let text = String::from_utf8(bytes.to_vec()).map_err(|_| Failure::failed(msg!("proof-not-text")))?;
        let unproved = |error| {
            Failure::from_operation_and_cause(
                msg!("record-proof-verification-failed", record = seq),
                Message::from_error(&error),
            )
        };
        let proof = TlogProof::parse_canonical(&text).map_err(unproved)?;
        let leaf = proof.leaf().ok_or_else(|| Failure::failed(msg!("proof-leaf-missing")))?;
        if leaf.seq != seq {
            return Err(Failure::failed(msg!("proof-for-wrong-record", record = seq, proved_record = leaf.seq)));
        }
        let checkpoint = proof.verify(&leaf, &self.given_or_fetched_policy().await?).map_err(unproved)?;
        Ok((leaf, text, checkpoint))
    }
}

/// Whether the record's bytes open the leaf that the tree holds. An erased record has no bytes; its leaf stays.
pub fn check_record_matches_leaf(record: &LedgerRecord) -> Result<Leaf, Failure> {
    let wrong = |what: Message| Failure::failed(msg!("audit-record-leaf-mismatch", record = record.seq, reason = what));
    let leaf = Leaf::parse_canonical(&record.leaf).map_err(|error| wrong(Message::english_prose(error)))?;
    if leaf.seq.0 != record.seq {
        return Err(wrong(msg!("audit-leaf-position-mismatch")));
    }
    if record.record.is_empty() {
        return Ok(leaf);
    }
    let salt = <[u8; 32]>::try_from(record.salt.as_ref()).map_err(|_| wrong(msg!("audit-salt-wrong-length")))?;
    if commitment::compute(&Salt::new(salt), &record.record) == leaf.commitment {
        Ok(leaf)
    } else {
        Err(wrong(msg!("audit-record-bytes-differ")))
    }
}

pub fn parse_policy(bytes: &[u8]) -> Result<Policy, Failure> {
    let text = std::str::from_utf8(bytes).map_err(|_| Failure::failed(msg!("policy-not-text")))?;
    Policy::parse_canonical(text)
        .map_err(|error| Failure::from_operation_and_cause(msg!("cluster-policy-unreadable"), with_causes!(error)))
}
