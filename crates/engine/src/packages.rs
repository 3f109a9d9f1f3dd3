//! The proofs in a package. They are identical on every request, because their checkpoint is kept
//! (`docs/dev/design/applications.md`).

use std::time::Duration;

use strongroom_custody::{
    Actor, Record,
    item::RECORDS_BY_ITEM,
    registers::witnesses::{self, WitnessStatus},
    request::package,
};
use strongroom_ledger::tree;
use strongroom_machine::{
    Command,
    error::{internal_refusal, refusal_from_stop},
    machine::CheckpointRow,
    packages::{pending_refusal, read_kept_checkpoint},
    policies,
    witnesses::WITNESSED,
};
use strongroom_package::bag::{self, BagProof, History, HistoryRecord};
use strongroom_types::{
    ItemId, RecordSeq, Refusal, RequestId, msg,
    rows::{Key, Rows},
};

use crate::{
    bag_records,
    receipt::{self, RECEIPT_WAIT_MS},
    system::Engine,
};

/// Records of a history in one answer. Each may name a thousand items.
const HISTORY_PAGE: usize = 64;

const WITNESS_TIMEOUT: Duration = Duration::from_secs(15);
const POLL_INTERVAL: Duration = Duration::from_millis(100);

#[derive(Debug)]
pub struct ItemProofs {
    pub receipt: Vec<u8>,
    /// One page of the history, as JSON.
    pub history: Vec<u8>,
    /// Where the next page begins.
    pub next: Option<RecordSeq>,
}

impl Engine {
    /// Ensures that a checkpoint covering a package's record is kept. Waits briefly for voters and witnesses.
    /// `RECEIPT_PENDING` if the voters have cosigned none yet.
    pub async fn ensure_covering_checkpoint_kept(&self, seq: RecordSeq) -> Result<(), Refusal> {
        if read_kept_checkpoint(&*self.catalog.read_here()?, seq).is_ok() {
            return Ok(());
        }
        if !self.catalog.checkpoint_covers(seq.0 + 1, RECEIPT_WAIT_MS).await {
            return Err(pending_refusal(seq));
        }
        self.wait_for_witnesses(seq.0 + 1).await;
        self.catalog.submit(Actor::Node(self.node), Command::KeepCheckpoint(seq), None).await.map(|_| ())
    }

    /// Waits briefly until witnesses have cosigned `size` records, unless they are all known not to cosign.
    pub async fn wait_for_witnesses(&self, size: u64) {
        let is_expected = || {
            let rows = self.catalog.read_here().ok()?;
            let listed = witnesses::read_all(&*rows).ok()?;
            let answers =
                listed.values().any(|row| matches!(row.standing, WitnessStatus::New | WitnessStatus::Cosigns));
            Some(answers && WITNESSED.read(&*rows, &()).ok()?.is_none_or(|row| row.size < size))
        };
        let start = tokio::time::Instant::now();
        while is_expected() == Some(true) && start.elapsed() < WITNESS_TIMEOUT {
            tokio::time::sleep(POLL_INTERVAL).await;
        }
    }
}

/// The proof of a package's record.
pub fn build_proof(rows: &dyn Rows, seq: RecordSeq) -> Result<BagProof, Refusal> {
    let CheckpointRow { size, note } = read_kept_checkpoint(rows, seq)?;
    Ok(BagProof {
        evidence: receipt::proved_record(rows, seq, size, &note)?,
        voter_changes: policies::change_proofs(rows, size)?,
    })
}

/// The receipt and history of an item, as of the first assembly of the request's package. The `known` records are
/// referenced instead of repeated.
pub fn item_receipt_and_history(
    rows: &dyn Rows,
    request: RequestId,
    item: ItemId,
    from: RecordSeq,
    known: &[u64],
) -> Result<ItemProofs, Refusal> {
    let opened = package::stored_plan(rows, request).map_err(refusal_from_stop)?.seq;
    let checkpoint = read_kept_checkpoint(rows, opened)?;
    let sealed = strongroom_custody::item::read_sealed(rows, item).map_err(refusal_from_stop)?.seq;
    let after = from.0.checked_sub(1).map(|before| (item, RecordSeq(before)).to_bytes());
    let keys = RECORDS_BY_ITEM.scan(rows, &item, after.as_deref(), HISTORY_PAGE + 1).map_err(internal_refusal)?;
    let all = keys.iter().filter_map(|(key, ())| Some(RecordSeq(u64::from_be_bytes(*key.last_chunk()?))));
    let mut seqs = all.filter(|seq| *seq <= opened);
    let page = seqs.by_ref().take(HISTORY_PAGE).map(|seq| history_record(rows, request, seq, checkpoint.size, known));
    let history = History { format: History::FORMAT.to_owned(), item, records: page.collect::<Result<_, _>>()? };
    Ok(ItemProofs {
        receipt: receipt::build_under_checkpoint(rows, sealed, &checkpoint)?,
        history: bag::to_pretty_json(&history),
        next: seqs.next(),
    })
}

fn history_record(
    rows: &dyn Rows,
    request: RequestId,
    seq: RecordSeq,
    size: u64,
    known: &[u64],
) -> Result<HistoryRecord, Refusal> {
    let leaf = tree::find_leaf(rows, seq).map_err(internal_refusal)?;
    let leaf = leaf.ok_or_else(|| Refusal::not_found(msg!("the-ledger-leaf", record = seq)))?;
    let masked = HistoryRecord::masked_from_leaf_and_proof(
        &leaf,
        &tree::inclusion_proof(rows, seq, size).map_err(internal_refusal)?,
    );
    if known.contains(&seq.0) {
        return Ok(masked.into_shared_reference());
    }
    let Some(stored) = tree::read_verified_record(rows, seq).map_err(internal_refusal)? else { return Ok(masked) };
    let record = Record::from_bytes(&stored.record).map_err(internal_refusal)?;
    if !package::includes_history_record(&record, request) {
        return Ok(masked);
    }
    Ok(masked.with_record(&stored.record, &stored.salt, bag_records::record_fields_for_history(&record.into())))
}
