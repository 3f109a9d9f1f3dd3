//! The freeze after a restore (rule C4). Restored metadata may lack holds, case bindings and revocations, so nothing is
//! disposed of until legal and the head have signed that those are entered again. It may lack restrictions too, so until
//! then `request::reading` shows no footage without a request.

use strongroom_types::{
    Message, RecordSeq, Rule, UnixMillis, msg,
    rows::{RowError, Rows, Table},
};

use crate::{
    base::step::{RoleStepRow, Stop},
    registers::two_person::LEGAL_AND_HEAD,
};

/// The freeze of the newest restore. The row stays when the freeze has ended.
pub const FREEZE: Table<(), FreezeRow> = Table::new(115, "disposal_freeze");

#[derive(Clone, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub struct FreezeRow {
    /// The record of the restore.
    #[n(0)]
    pub restore: RecordSeq,
    /// The time of the restored metadata: later decisions may be missing.
    #[n(1)]
    pub state_at: UnixMillis,
    /// Signatures under its end: none, the first office's, or both.
    #[n(2)]
    pub signatures: Vec<RoleStepRow>,
}

/// The freeze, while it is in force.
pub fn current_freeze(rows: &(impl Rows + ?Sized)) -> Result<Option<FreezeRow>, RowError> {
    Ok(FREEZE.read(rows, &())?.filter(|row| row.signatures.len() < LEGAL_AND_HEAD.len()))
}

/// Whether a record comes from before a restore that voided grants.
pub(crate) fn is_before_restore(rows: &(impl Rows + ?Sized), seq: RecordSeq) -> Result<bool, RowError> {
    Ok(FREEZE.read(rows, &())?.is_some_and(|row| seq < row.restore))
}

/// Refuses a step that leads to an erasure, while the freeze is in force.
pub(crate) fn refuse_frozen(rows: &(impl Rows + ?Sized)) -> Result<(), Stop> {
    let Some(row) = current_freeze(rows)? else { return Ok(()) };
    refuse!(WrongState, Rule::C4, row.frozen_message(), msg!("hint-resume-disposal"))
}

impl FreezeRow {
    /// The message that people are shown.
    #[must_use]
    pub fn frozen_message(&self) -> Message {
        msg!("disposal-frozen-after-restore", record = self.restore, time = self.state_at)
    }
}
