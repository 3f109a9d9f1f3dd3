//! Receipts 入库回执: the record of a seal, its place in the tree, and a checkpoint that the voters cosigned.

use strongroom_custody::{self as custody, Fact, PartlyKnownRecord, Record, Value};
use strongroom_ledger::{Policy, PolicyFingerprint};
use strongroom_machine::{
    error::{internal_refusal, refusal_from_stop},
    machine::{CHECKPOINT, CheckpointRow},
    policies::{self, prove_record},
};
use strongroom_package::{
    FactsError, Proof, Provable, ProvedRecord, Receipt, RecordParser, RecordReader, SealFacts, UnknownPartsFinder,
    VoterChangeFacts,
};
use strongroom_profile::act::Act;
use strongroom_types::{
    ClusterId, ItemDigest, ItemId, Message, Reason, RecordSeq, Refusal, Rule, Sha256Digest, Unknown, msg, rows::Rows,
};

use crate::{catalog::Snapshot, read_cache::ReadCache, system::Engine};

/// How long a caller of seal waits for the checkpoint before it is told to retry.
pub(crate) const RECEIPT_WAIT_MS: u64 = 10_000;

/// Reads custody's records for receipts and their verifier.
#[derive(Clone, Copy, Debug, Default)]
pub struct CustodyRecordParser;

impl UnknownPartsFinder for CustodyRecordParser {
    fn unknown(&self, record: &[u8]) -> Vec<Unknown> {
        // The record of a restore embeds the records that registered its signers, so those are checked too.
        let order = custody::organisation::restore::read_restore_order(record).ok().flatten();
        let within = order.iter().flat_map(|order| &order.people).map(|shown| &shown.record[..]);
        within.chain([record]).flat_map(PartlyKnownRecord::from_bytes).flat_map(|reading| reading.unknown).collect()
    }
}

impl RecordParser for CustodyRecordParser {
    fn seal(&self, record: &[u8]) -> Result<SealFacts, FactsError> {
        let record = decode_accepted_record(record)?;
        if record.act != Act::ItemSeal {
            return Err(FactsError(format!("the record is of {}, no seal", record.act.name())));
        }
        let [item] = record.items.as_slice() else { return Err(missing_fact_error("one item")) };
        let digest = |fact| record.fact_as_bytes(fact).and_then(|bytes| <[u8; 32]>::try_from(bytes).ok());
        Ok(SealFacts {
            cluster: record
                .fact_as_bytes(Fact::Cluster)
                .and_then(|id| ClusterId::try_from(id).ok())
                .ok_or_else(|| missing_fact_error("a cluster"))?,
            trial: record.facts.get(&Fact::Trial) == Some(&Value::Flag(true)),
            item: *item,
            file_name: record.fact_as_text(Fact::FileName).ok_or_else(|| missing_fact_error("a file name"))?.to_owned(),
            size_bytes: record.fact_as_number(Fact::SizeBytes).ok_or_else(|| missing_fact_error("a size"))?,
            blake3: digest(Fact::Blake3).map(ItemDigest::new).ok_or_else(|| missing_fact_error("a BLAKE3"))?,
            sha256: digest(Fact::Sha256).map(Sha256Digest::new).ok_or_else(|| missing_fact_error("a SHA-256"))?,
            sealed_at: record.fact_as_time(Fact::SealedAt).ok_or_else(|| missing_fact_error("a time of sealing"))?,
            device: record
                .fact_as_text(Fact::Device)
                .and_then(|id| id.parse().ok())
                .ok_or_else(|| missing_fact_error("a device"))?,
            unit: record
                .fact_as_text(Fact::Unit)
                .and_then(|id| id.parse().ok())
                .ok_or_else(|| missing_fact_error("a unit"))?,
            activity: record.fact_as_text(Fact::Activity).and_then(|id| id.parse().ok()),
            recorded_start: record.fact_as_time(Fact::RecordedStart).ok_or_else(|| missing_fact_error("a start"))?,
            recorded_end: record.fact_as_time(Fact::RecordedEnd).ok_or_else(|| missing_fact_error("an end"))?,
            quarantined: record.facts.get(&Fact::Quarantined) == Some(&Value::Flag(true)),
            findings: record.fact_as_text(Fact::Finding).unwrap_or_default().to_owned(),
            derived: match record.fact_as_bytes(Fact::DerivedFrom) {
                Some(from) => {
                    let [method, tool] =
                        [Fact::Method, Fact::Tool].map(|fact| record.fact_as_text(fact).unwrap_or_default().to_owned());
                    Some((from.try_into().map_err(|_| missing_fact_error("one item"))?, method, tool))
                }
                None => None,
            },
            device_proof: record
                .fact_as_text(Fact::DeviceScheme)
                .zip(record.fact_as_bytes(Fact::DeviceProof))
                .map(|(scheme, value)| (scheme.to_owned(), value.to_vec())),
            policy: digest(Fact::Policy).map(PolicyFingerprint::new).ok_or_else(|| missing_fact_error("a policy"))?,
        })
    }

    fn voter_change(&self, record: &[u8]) -> Result<VoterChangeFacts, FactsError> {
        let next_policy = match decode_if_unknown_act(record)
            .as_ref()
            .and_then(|reading| reading.facts.get(&Fact::Policy))
        {
            Some(Value::Bytes(policy)) => policy.as_slice().try_into().map_err(|_| missing_fact_error("a policy"))?,
            _ => custody::organisation::voters::require_next_policy_fingerprint(record)
                .map_err(|why| FactsError(why.render_english()))?,
        };
        Ok(VoterChangeFacts { next_policy: PolicyFingerprint::new(next_policy) })
    }

    fn restored(&self, record: &[u8], before: &Policy) -> Result<bool, FactsError> {
        if decode_if_unknown_act(record).is_some() {
            return Ok(false);
        }
        let plan = strongroom_shardstore::restore::verify_restore_record(record, before)
            .map_err(|why| FactsError(why.render_english()))?;
        Ok(plan.is_some())
    }
}

impl Engine {
    /// The receipt of a sealed item. Waits briefly for its checkpoint. `RECEIPT_PENDING` if none comes.
    pub async fn wait_for_receipt(&self, item: ItemId, seq: RecordSeq) -> Result<Vec<u8>, Refusal> {
        // The proof needs a cosigned tree that includes the seal. Records count from 0, hence the size `seq + 1`.
        if !self.catalog.checkpoint_covers(seq.0 + 1, RECEIPT_WAIT_MS).await {
            return Err(receipt_pending_refusal(item));
        }
        self.receipt_without_waiting(&self.catalog.read_here()?, item)
    }

    /// The receipts of seals under one checkpoint, for which it waits briefly. Stops before a seal that the checkpoint
    /// does not cover, and before the receipts exceed `bytes_max` together.
    pub async fn wait_for_receipts(&self, seals: &[RecordSeq], bytes_max: usize) -> Result<Vec<Vec<u8>>, Refusal> {
        let Some(last) = seals.iter().max() else { return Ok(Vec::new()) };
        self.catalog.checkpoint_covers(last.0 + 1, RECEIPT_WAIT_MS).await;
        let rows = self.catalog.read_here()?;
        // Neighbouring records share most of their proofs.
        let rows = ReadCache::new(&*rows);
        let Some(CheckpointRow { size, note }) = CHECKPOINT.read(&rows, &()).map_err(internal_refusal)? else {
            return Ok(Vec::new());
        };
        let policy = policy_at_ledger_size(&rows, size)?;
        let changes = policies::change_proofs(&rows, size)?;
        let mut receipts = Vec::new();
        let mut bytes = 0;
        for seq in seals.iter().take_while(|seq| seq.0 < size) {
            let evidence = prove_record(&rows, *seq, size, &note, policy.clone())?;
            let receipt =
                Receipt::issue(evidence, changes.clone(), &CustodyRecordParser).map_err(internal_refusal)?.to_bytes();
            bytes += receipt.len();
            if bytes > bytes_max {
                break;
            }
            receipts.push(receipt);
        }
        Ok(receipts)
    }

    /// The receipt from these rows, without waiting. `RECEIPT_PENDING` if no checkpoint covers the seal.
    pub fn receipt_without_waiting(&self, rows: &Snapshot, item: ItemId) -> Result<Vec<u8>, Refusal> {
        let rows = &**rows;
        let seq = custody::item::read_sealed(rows, item).map_err(refusal_from_stop)?.seq;
        let Some(checkpoint) = CHECKPOINT.read(rows, &()).map_err(internal_refusal)?.filter(|row| row.size > seq.0)
        else {
            return Err(receipt_pending_refusal(item));
        };
        build_under_checkpoint(rows, seq, &checkpoint)
    }
}

/// The receipt of the seal `seq` under a checkpoint that covers it.
pub(crate) fn build_under_checkpoint(
    rows: &dyn Rows,
    seq: RecordSeq,
    checkpoint: &CheckpointRow,
) -> Result<Vec<u8>, Refusal> {
    let evidence = proved_record(rows, seq, checkpoint.size, &checkpoint.note)?;
    let changes = policies::change_proofs(rows, checkpoint.size)?;
    let receipt = Receipt::issue(evidence, changes, &CustodyRecordParser).map_err(internal_refusal)?;
    Ok(receipt.to_bytes())
}

/// Builds a proof from this replica's records, under its newest checkpoint unless another is given. `done` names the
/// outcome in a refusal. `RECEIPT_PENDING` if the last record is not cosigned yet.
pub(crate) fn build_records_proof<T>(
    rows: &dyn Rows,
    about: T,
    mut records: Vec<RecordSeq>,
    under: Option<CheckpointRow>,
    done: Message,
) -> Result<Vec<u8>, Refusal>
where
    T: Provable,
    CustodyRecordParser: RecordReader<T>,
{
    records.sort_unstable();
    records.dedup();
    let checkpoint = under.or(CHECKPOINT.read(rows, &()).map_err(internal_refusal)?);
    let covers = |size: u64| records.last().is_none_or(|last| size > last.0);
    let Some(checkpoint) = checkpoint.filter(|checkpoint| covers(checkpoint.size)) else {
        return Err(Refusal::new(
            Reason::ReceiptPending,
            Rule::C3,
            msg!("last-record-not-cosigned", outcome = done),
            msg!("hint-ask-again-shortly"),
        ));
    };
    let proved = records.into_iter().map(|seq| proved_record(rows, seq, checkpoint.size, &checkpoint.note));
    let proof = Proof::issue(about, proved.collect::<Result<_, _>>()?, &CustodyRecordParser);
    Ok(proof.map_err(internal_refusal)?.to_bytes())
}

/// A record with everything that proves it under the checkpoint of `size` records.
pub fn proved_record(rows: &dyn Rows, seq: RecordSeq, size: u64, note: &[u8]) -> Result<ProvedRecord, Refusal> {
    prove_record(rows, seq, size, note, policy_at_ledger_size(rows, size)?)
}

fn policy_at_ledger_size(rows: &dyn Rows, size: u64) -> Result<Policy, Refusal> {
    policies::changes_and_policy_of_checkpoint(rows, size)
        .map_err(internal_refusal)?
        .1
        .ok_or_else(|| Refusal::not_found(Message::term("cluster")))
}

/// The record, if its act was accepted but is unknown to this release.
fn decode_if_unknown_act(record: &[u8]) -> Option<PartlyKnownRecord> {
    PartlyKnownRecord::from_bytes(record).ok().filter(|reading| reading.act.is_none() && !reading.is_refused)
}

/// Decodes what this program knows of a record, and rejects the record of a refusal.
pub(crate) fn decode_accepted_record(bytes: &[u8]) -> Result<Record, FactsError> {
    let record = PartlyKnownRecord::from_bytes(bytes)
        .and_then(PartlyKnownRecord::into_known)
        .map_err(|error| FactsError(error.to_string()))?;
    match record.refused {
        None => Ok(record),
        Some(reason) => Err(FactsError(format!("the record is of a refusal: {reason}"))),
    }
}

pub(crate) fn missing_fact_error(what: &str) -> FactsError {
    FactsError(format!("the record does not name {what}"))
}

fn receipt_pending_refusal(item: ItemId) -> Refusal {
    Refusal::new(
        Reason::ReceiptPending,
        Rule::C3,
        msg!("seal-checkpoint-not-cosigned", item),
        msg!("hint-retry-seal-receipt"),
    )
}
