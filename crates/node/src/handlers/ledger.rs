//! The ledger service for auditors and outsiders. Its answers can be verified offline.

use prost::Message as _;
use strongroom_custody::{
    Fact, Record,
    audit::{digest, retained},
};
use strongroom_ledger::{
    Leaf, SignedCheckpoint, TlogProof,
    tree::{self, TreeError},
};
use strongroom_machine::{
    machine::{CHECKPOINT, CheckpointRow},
    policies,
};
use strongroom_proto::{catalog, ledger::*};
use strongroom_types::Rule;

use super::{page, prelude::*, record, witnesses};

service! { ledger_service_server::LedgerService, caller, asked;
    fetch_checkpoint(FetchCheckpointRequest) => caller.read_authorized(Act::LedgerProve, asked, fetch_checkpoint).await?;
    list_records(ListRecordsRequest) => caller.read_authorized(Act::LedgerRecords, asked, list_records).await?;
    prove_inclusion(ProveInclusionRequest) => caller.read_authorized(Act::LedgerProve, asked, inclusion_proof).await?;
    prove_consistency(ProveConsistencyRequest) => caller.read_authorized(Act::LedgerProve, asked, prove_consistency).await?;
    fetch_policy(FetchPolicyRequest) => caller.read_authorized(Act::LedgerProve, asked, fetch_policy).await?;
    list_digests(ListDigestsRequest) => caller.read_authorized(Act::LedgerProve, asked, list_retention_digests).await?;
    list_retained(ListRetainedRequest) => caller.read_authorized(Act::LedgerRecords, asked, list_retention_rows).await?;
    list_witnesses(ListWitnessesRequest) => caller.read_authorized(Act::LedgerProve, asked, witnesses::list).await?;
    list_time_stamps(ListTimeStampsRequest) => caller.read_authorized(Act::LedgerProve, asked, witnesses::list_time_stamps).await?;
    set_witness(SetWitnessRequest) records Box::new(SetWitness {
        key: asked.key,
        url: asked.address,
        reason: asked.reason,
        ..SetWitness::default()
    });
    set_time_authority(SetTimeAuthorityRequest) records Box::new(SetTimeAuthority {
        url: asked.address,
        certificate: asked.certificate,
        reason: asked.reason,
        impossible: None,
    });
}

fn fetch_checkpoint(look: &ReadContext<'_>, _: FetchCheckpointRequest) -> Result<FetchCheckpointResponse, Stop> {
    Ok(FetchCheckpointResponse { checkpoint: Vec::from(newest_checkpoint(look.rows)?.note).into() })
}

fn prove_consistency(look: &ReadContext<'_>, asked: ProveConsistencyRequest) -> Result<ProveConsistencyResponse, Stop> {
    let new_size = if asked.new_size == 0 { newest_checkpoint(look.rows)?.size } else { asked.new_size };
    let proof = tree::consistency_proof(look.rows, asked.old_size, new_size).map_err(tree_error_to_stop)?;
    let hashes = proof.hashes.into_iter().map(Into::into).collect();
    Ok(ProveConsistencyResponse { new_size: proof.new_size, hashes })
}

fn fetch_policy(look: &ReadContext<'_>, asked: FetchPolicyRequest) -> Result<FetchPolicyResponse, Stop> {
    let policy =
        policies::current_policy_text(look.rows)?.ok_or_else(|| Refusal::not_found(Message::term("cluster")))?;
    let mut answer = FetchPolicyResponse { policy: policy.into(), ..FetchPolicyResponse::default() };
    if asked.history {
        answer.first_policy = policies::changes_and_policy_of_checkpoint(look.rows, 0)?
            .1
            .map(|first| first.to_string())
            .unwrap_or_default()
            .into();
        answer.successions =
            strongroom_types::rows::encode(&strongroom_engine::succession::policy_changes(look.rows)?).into();
    }
    Ok(answer)
}

/// Walks the retention digests backwards: each names the one before it.
fn list_retention_digests(look: &ReadContext<'_>, asked: ListDigestsRequest) -> Result<ListDigestsResponse, Stop> {
    let rows = look.rows;
    let mut next = match asked.before_seq {
        0 => digest::read_digest_row(rows)?.and_then(|row| row.newest).map(|newest| newest.seq),
        before => previous_digest_seq(&read_retention_digest_record(rows, RecordSeq(before))?),
    };
    let mut digests = Vec::new();
    while let Some(seq) = next
        && digests.len() < page::effective_page_size(asked.page_size)
    {
        let record = read_retention_digest_record(rows, seq)?;
        digests.push(RetentionDigest {
            seq: seq.0,
            wall_unix_ms: record.wall.0,
            clock_unix_ms: read_leaf(rows, seq)?.clock.0,
            digest: Bytes::copy_from_slice(record.fact_as_bytes(Fact::Digest).unwrap_or_default()),
            rows: record.fact_as_number(Fact::Count).unwrap_or_default(),
        });
        next = previous_digest_seq(&record);
    }
    Ok(ListDigestsResponse { digests })
}

fn read_retention_digest_record(rows: &dyn Rows, seq: RecordSeq) -> Result<Record, Stop> {
    let absent = || Refusal::not_found(msg!("the-retention-digest-record", record = seq));
    let (_, record) = record::read(rows, seq)?.ok_or_else(absent)?;
    if record.act == Act::LedgerDigest && record.refused.is_none() { Ok(record) } else { Err(absent().into()) }
}

fn previous_digest_seq(record: &Record) -> Option<RecordSeq> {
    record.fact_as_number(Fact::EarlierDigest).map(RecordSeq)
}

fn list_retention_rows(look: &ReadContext<'_>, asked: ListRetainedRequest) -> Result<ListRetainedResponse, Stop> {
    let rows = look.rows;
    let wanted = page::effective_page_size(asked.page_size);
    let found = retained::read_page(rows, &asked.after, wanted)?;
    let mut is_last = found.len() < wanted;
    let mut bytes = 0;
    let mut shown = Vec::new();
    for (key, value) in found {
        if bytes > page::BYTES_MAX {
            is_last = false;
            break;
        }
        bytes += key.len() + value.len();
        shown.push(RetainedRow { key: key.into(), value: value.into() });
    }
    Ok(ListRetainedResponse { rows: shown, ledger_size: tree::size(rows)?, is_last })
}

fn newest_checkpoint(rows: &dyn Rows) -> Result<CheckpointRow, Stop> {
    let none = || {
        Refusal::new(
            Reason::ReceiptPending,
            Rule::C3,
            msg!("cosigned-checkpoint-none-yet"),
            msg!("hint-ask-again-shortly"),
        )
    };
    Ok(CHECKPOINT.read(rows, &())?.ok_or_else(none)?)
}

fn list_records(look: &ReadContext<'_>, asked: ListRecordsRequest) -> Result<ListRecordsResponse, Stop> {
    let ledger_size = tree::size(look.rows)?;
    let wanted = page::effective_page_size(asked.page_size) as u64;
    let end = asked.from_seq.saturating_add(wanted).min(ledger_size);
    let mut records = Vec::new();
    let mut bytes = 0;
    for seq in asked.from_seq..end {
        let record = record_with_leaf_to_wire(look.rows, RecordSeq(seq))?;
        bytes += record.encoded_len();
        records.push(record);
        if bytes > page::BYTES_MAX {
            break;
        }
    }
    Ok(ListRecordsResponse { records, ledger_size })
}

fn record_with_leaf_to_wire(rows: &dyn Rows, seq: RecordSeq) -> Result<LedgerRecord, RowError> {
    let catalog::Record { seq: _, wall_unix_ms, actor, act, result, rule, facts, facts_typed, record, salt } =
        record::read_as_wire(rows, seq)?;
    let leaf = read_leaf(rows, seq)?.to_bytes().into();
    Ok(LedgerRecord { seq: seq.0, wall_unix_ms, actor, act, result, rule, facts, facts_typed, record, salt, leaf })
}

/// A `.tlog-proof` file under the newest checkpoint.
fn inclusion_proof(look: &ReadContext<'_>, asked: ProveInclusionRequest) -> Result<ProveInclusionResponse, Stop> {
    let rows = look.rows;
    let seq = RecordSeq(asked.seq);
    let checkpoint = newest_checkpoint(rows)?;
    if seq.0 >= tree::size(rows)? {
        return Err(Refusal::not_found(msg!("the-ledger-record", record = seq)).into());
    }
    if seq.0 >= checkpoint.size {
        return Err(Refusal::new(
            Reason::ReceiptPending,
            Rule::C3,
            msg!("record-awaits-cosigned-checkpoint", record = seq),
            msg!("hint-ask-again-shortly"),
        )
        .into());
    }
    // Only the leaf is needed, so a proof holds even if the record itself was erased.
    let leaf = read_leaf(rows, seq)?;
    let inclusion = tree::inclusion_proof(rows, seq, checkpoint.size).map_err(tree_error_to_stop)?;
    let signed = SignedCheckpoint::parse_canonical(&checkpoint.note)
        .map_err(|error| RowError::Corrupt { table: CHECKPOINT.name, detail: error.to_string() })?;
    Ok(ProveInclusionResponse {
        tlog_proof: TlogProof::from_leaf_and_inclusion(&leaf, inclusion, signed).to_string().into(),
    })
}

fn read_leaf(rows: &dyn Rows, seq: RecordSeq) -> Result<Leaf, RowError> {
    tree::find_leaf(rows, seq)?
        .ok_or_else(|| RowError::Corrupt { table: "leaves", detail: format!("leaf {seq} is missing") })
}

fn tree_error_to_stop(error: TreeError) -> Stop {
    match error {
        TreeError::Rows(error) => Stop::Rows(error),
        other => Stop::Refused(Refusal::invalid(Message::english_prose(other))),
    }
}
