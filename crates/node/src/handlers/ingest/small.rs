//! Ingests small originals. A single one is a batch of one, so either call can retry the other.

use strongroom_engine::ingest::{HashedBytes, SmallOriginal};
use strongroom_machine::{Idempotency, error::internal_refusal, machine::stored_outcome_for_retry};
use strongroom_proto::ingest::{original_outcome::Outcome, *};

use super::{parse_digests, parse_offered_original};
use crate::{handlers::prelude::*, metrics};

/// The rest of a response is left to the refusals.
const RECEIPTS_BYTES_MAX: usize = limits::MESSAGE_BYTES_MAX - limits::ORIGINALS_PER_CALL_MAX * limits::STATUS_BYTES_MAX;

pub(super) async fn ingest_one(caller: Caller, asked: IngestOriginalsRequest) -> Result<IngestOriginalResponse, Stop> {
    Ok(ingest_originals(&caller, asked.originals).await?.remove(0)?)
}

pub(super) async fn ingest_batch(
    caller: Caller,
    asked: IngestOriginalsRequest,
) -> Result<IngestOriginalsResponse, Stop> {
    let count = asked.originals.len();
    let bytes = asked.originals.iter().map(|one| one.data.len()).sum::<usize>();
    let count_max = limits::ORIGINALS_PER_CALL_MAX;
    let bytes_max = limits::ORIGINALS_BYTES_MAX;
    if !(1..=count_max).contains(&count) || bytes > bytes_max {
        return Err(Refusal::invalid(msg!("originals-do-not-fit-call", count, bytes, count_max, bytes_max)).into());
    }
    let outcomes = ingest_originals(&caller, asked.originals).await?.into_iter().map(|ingested| match ingested {
        Ok(sealed) => Outcome::Sealed(sealed),
        Err(refusal) => Outcome::Refused((&caller.edge.status_with_spelling_hint(refusal.into(), true)).into()),
    });
    Ok(IngestOriginalsResponse { outcomes: outcomes.map(|one| OriginalOutcome { outcome: Some(one) }).collect() })
}

async fn ingest_originals(
    caller: &Caller,
    asked: Vec<IngestOriginalRequest>,
) -> Result<Vec<Result<IngestOriginalResponse, Refusal>>, Stop> {
    let hashed = HashedBytes::hash_all(asked.iter().map(|one| one.data.clone()).collect()).await;
    let mut originals = Vec::new();
    let mut parsed = Vec::new();
    for (asked, bytes) in asked.into_iter().zip(hashed) {
        parsed.push(parse_small_original(caller, asked, bytes).map(|original| originals.push(original)));
    }
    let outcomes = match caller.engine().ingest_originals(&caller.actor(), &originals).await {
        Ok(outcomes) => outcomes,
        Err(refusal) => return Err(caller.record_refusal(Act::ItemSeal, refusal).await),
    };
    let seals: Vec<_> = outcomes.iter().flatten().map(|sealed| sealed.seq).collect();
    let mut receipts = caller.engine().wait_for_receipts(&seals, RECEIPTS_BYTES_MAX).await?.into_iter();
    let mut answers = outcomes.into_iter().zip(originals).map(|(sealed, original)| {
        let sealed = sealed?;
        let end = original.bytes.size_and_digests();
        metrics::count_seal();
        Ok(IngestOriginalResponse {
            item_id: sealed.item.into(),
            blake3: end.blake3.into(),
            sha256: end.sha256.into(),
            receipt: receipts.next().unwrap_or_default().into(),
            record_seq: sealed.seq.0,
            sealed_at_unix_ms: sealed.sealed_at.0,
            was_there: sealed.was_there,
        })
    });
    Ok(parsed.into_iter().map(|parsed| parsed.and_then(|()| answers.next().expect("each has an outcome"))).collect())
}

fn parse_small_original(
    caller: &Caller,
    mut asked: IngestOriginalRequest,
    bytes: Result<HashedBytes, Refusal>,
) -> Result<SmallOriginal, Refusal> {
    metrics::count_bytes_in(asked.data.len());
    let bytes = bytes?;
    Ok(SmallOriginal {
        idempotency: idempotency_for_original(caller, &mut asked, &bytes)?,
        offered: parse_offered_original(asked.original)?,
        announced: parse_digests(&asked.blake3, &asked.sha256)?,
        bytes,
    })
}

/// In the digest of a request, the original's SHA-256 stands for its bytes, which saves a pass over them. A key that
/// 0.2.0 stored has the digest of the whole request.
fn idempotency_for_original(
    caller: &Caller,
    asked: &mut IngestOriginalRequest,
    bytes: &HashedBytes,
) -> Result<Idempotency, Refusal> {
    let key = std::mem::take(&mut asked.idempotency_key);
    let rows = caller.local_rows()?;
    let originals = vec![IngestOriginalRequest { data: bytes.size_and_digests().sha256.into(), ..asked.clone() }];
    let short = caller.idempotency_of_part(&key, &IngestOriginalsRequest { originals })?;
    let before = stored_outcome_for_retry(&*rows, &caller.actor(), &short).map_err(internal_refusal)?;
    if before.is_none_or(|outcome| outcome.into_result().is_ok()) {
        return Ok(short);
    }
    caller.idempotency_of_part(&key, asked)
}
