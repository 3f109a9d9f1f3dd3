//! Withdrawal 作废 of a derived item that is wrong, such as a masked copy that shows a face.
//!
//! It is for good. The item stays, as proof of what was made and perhaps handed out, and no request gives it to anybody again.

use strongroom_profile::act::Act;
use strongroom_types::{
    ItemDigest, ItemId, PrincipalId, RecordSeq, Role, Rule, msg,
    rows::{RowError, Rows},
};

use crate::{
    base::{check::check_required_field, step::Stop},
    item::{ITEMS, bytes},
    keeping::{self, KEEPING},
    registers::{access, decision::Decision},
};

#[derive(Clone, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub struct WithdrawItem {
    #[n(0)]
    pub item: ItemId,
    #[n(1)]
    pub reason: String,
}

#[derive(Clone, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub struct WithdrawalRow {
    #[n(0)]
    pub reason: String,
    #[n(1)]
    pub by: PrincipalId,
    #[n(2)]
    pub seq: RecordSeq,
}

/// Its maker does it, or the legal office.
pub(crate) fn withdraw_derived_item(decision: &mut Decision<'_>, command: &WithdrawItem) -> Result<RecordSeq, Stop> {
    let id = command.item;
    let (by, item, mut row) = keeping::authorize_and_read_item(decision, Act::ItemWithdraw, id)?;
    check_required_field(msg!("the-reason"), &command.reason, Rule::G1)?;
    if item.description.derived.is_none() {
        let message = msg!("withdrawal-of-original", item = id);
        let remedy = msg!("hint-restrict-original");
        refuse!(InvalidArgument, Rule::G1, message, remedy);
    }
    if item.sent_by != by.id && !by.roles.contains(&Role::Legal) {
        let what = msg!("to-withdraw-item-of-another", item = id, maker = item.sent_by);
        return Err(access::role_refusal(&by, what, &[Role::Legal], Rule::G1).into());
    }
    refuse_withdrawn(&*decision.rows, id)?;
    let facts = facts!(ReasonGiven = &command.reason);
    let seq = decision.append_record(Act::ItemWithdraw, Rule::G1, vec![id], facts);
    row.withdrawal = Some(WithdrawalRow { reason: command.reason.clone(), by: by.id, seq });
    KEEPING.write(decision.rows, &id, &row);
    Ok(seq)
}

/// The record that has withdrawn a derived item, or another with the same bytes. No withdrawal reaches an original.
pub fn find_withdrawal_record(rows: &(impl Rows + ?Sized), item: ItemId) -> Result<Option<RecordSeq>, RowError> {
    let derived = ITEMS.read(rows, &item)?.filter(|row| row.description.derived.is_some());
    derived.map_or(Ok(None), |row| Ok(withdrawal_of_bytes(rows, row.original.blake3)?.or(own_withdrawal(rows, item)?)))
}

/// The record that has withdrawn a derived item with the bytes of this original. Those who hand the original out are told.
///
/// It is not refused, because the withdrawn item may have been a camera's film that somebody imported by mistake.
pub fn twin_withdrawal_seq_of_original(
    rows: &(impl Rows + ?Sized),
    item: ItemId,
) -> Result<Option<RecordSeq>, RowError> {
    let original = ITEMS.read(rows, &item)?.filter(|row| row.description.derived.is_none());
    original.map_or(Ok(None), |row| withdrawal_of_bytes(rows, row.original.blake3))
}

/// The latest record that has withdrawn an item with these bytes.
pub(crate) fn withdrawal_of_bytes(
    rows: &(impl Rows + ?Sized),
    blake3: ItemDigest,
) -> Result<Option<RecordSeq>, RowError> {
    bytes::items_with_blake3(rows, blake3)?
        .into_iter()
        .try_fold(None, |latest, item| Ok(own_withdrawal(rows, item)?.max(latest)))
}

pub(crate) fn refuse_withdrawn(rows: &(impl Rows + ?Sized), item: ItemId) -> Result<(), Stop> {
    let Some(record) = find_withdrawal_record(rows, item)? else { return Ok(()) };
    let message = msg!("item-withdrawn", item, record);
    let remedy = msg!("hint-request-without-withdrawn");
    refuse!(Restricted, Rule::G8, message, remedy)
}

fn own_withdrawal(rows: &(impl Rows + ?Sized), item: ItemId) -> Result<Option<RecordSeq>, RowError> {
    Ok(keeping::read(rows, item)?.withdrawal.map(|withdrawal| withdrawal.seq))
}
