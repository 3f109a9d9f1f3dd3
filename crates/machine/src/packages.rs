//! Keeps the checkpoint under which the record of a package is proved, so that its proofs never change.

use strongroom_custody::Record;
use strongroom_ledger::tree;
use strongroom_profile::act::Act;
use strongroom_types::{
    Reason, RecordSeq, Refusal, Rule, msg,
    rows::{RowError, Rows, Table},
};

use crate::{
    checkpoint::CheckpointRow,
    error::internal_refusal,
    outcome::{Answer, Outcome},
    witnesses,
};

/// For each record of a package, the checkpoint under which it is proved.
const KEPT_CHECKPOINTS: Table<RecordSeq, CheckpointRow> = Table::new(194, "kept_checkpoints");

/// The checkpoint that is kept for a record. `RECEIPT_PENDING` if there is none.
pub fn read_kept_checkpoint(rows: &dyn Rows, seq: RecordSeq) -> Result<CheckpointRow, Refusal> {
    KEPT_CHECKPOINTS.read(rows, &seq).map_err(internal_refusal)?.ok_or_else(|| pending_refusal(seq))
}

/// Applies [`crate::Command::KeepCheckpoint`]. A checkpoint that is already kept is never replaced.
pub(crate) fn keep_checkpoint(rows: &mut dyn Rows, seq: RecordSeq) -> Result<Outcome, RowError> {
    if let Some(kept) = KEPT_CHECKPOINTS.read(rows, &seq)? {
        return Ok(Outcome::Done(Answer::Checkpoint(kept.size)));
    }
    let record = tree::read_verified_record(rows, seq)?.and_then(|stored| Record::from_bytes(&stored.record).ok());
    let done = record.filter(|record| record.refused.is_none());
    if !done.is_some_and(|record| matches!(record.act, Act::PackageOpen | Act::PackageRecord)) {
        return Ok(Outcome::Refused(Refusal::not_found(msg!("the-package", package = seq))));
    }
    let Some(best) = witnesses::best_covering_checkpoint(rows, seq.0 + 1)? else {
        return Ok(Outcome::Refused(pending_refusal(seq)));
    };
    KEPT_CHECKPOINTS.write(rows, &seq, &best);
    Ok(Outcome::Done(Answer::Checkpoint(best.size)))
}

/// The refusal while no cosigned checkpoint covers the record of a package.
#[must_use]
pub fn pending_refusal(seq: RecordSeq) -> Refusal {
    let message = msg!("package-record-not-cosigned", record = seq);
    Refusal::new(Reason::ReceiptPending, Rule::C3, message, msg!("hint-ask-again-shortly"))
}
