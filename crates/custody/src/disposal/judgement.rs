//! Judges each item of a batch again at its execution, because a reason to keep it may have come since the proposal.

use strongroom_types::{ItemId, Refusal, Rule, UnixMillis, msg, rows::Rows};

use crate::{
    base::step::Stop,
    disposal::{BatchItemRow, BatchRow, batches},
    item::{ItemRow, read_sealed, recording::Recording},
    keeping::{self, Given},
    registers::decision::Decision,
    retention::ReasonsToKeep,
};

/// The items of a batch, divided into those that go and those that stay.
#[derive(Default)]
pub(super) struct Judged {
    pub(super) going: Vec<GoingItem>,
    pub(super) dropped: Vec<DroppedItem>,
}

/// An item that nothing keeps.
pub(super) struct GoingItem {
    pub(super) id: ItemId,
    pub(super) item: ItemRow,
    pub(super) listed: BatchItemRow,
}

/// An item that drops out of its batch, and stays.
pub(super) struct DroppedItem {
    pub(super) id: ItemId,
    pub(super) listed: BatchItemRow,
    pub(super) refusal: Refusal,
}

/// Changes nothing. All items are judged before the first is removed, so that none is freed by another's going.
pub(super) fn judge_items(decision: &Decision<'_>, batch: &BatchRow, now: UnixMillis) -> Result<Judged, Stop> {
    let rows = &*decision.rows;
    let reasons_to_keep = ReasonsToKeep::load(rows)?;
    let check_may_go = |id: ItemId, listed: &BatchItemRow| -> Result<ItemRow, Stop> {
        let item = read_sealed(rows, id)?;
        reasons_to_keep.refuse_if_kept(id, &item, now)?;
        refuse_change_since_proposal(rows, batch, id, listed)?;
        Ok(item)
    };

    let mut judged = Judged::default();
    for (id, listed) in batches::batch_items(rows, batch.id)? {
        match check_may_go(id, &listed) {
            Ok(item) => judged.going.push(GoingItem { id, item, listed }),
            Err(Stop::Refused(refusal)) => judged.dropped.push(DroppedItem { id, listed, refusal }),
            Err(stop @ Stop::Rows(_)) => return Err(stop),
        }
    }
    Ok(judged)
}

/// Refuses an item that drops out although no reason keeps it. The approvers may have read the list at any time since the
/// proposal, so they answer for nothing later.
pub fn refuse_change_since_proposal(
    rows: &dyn Rows,
    batch: &BatchRow,
    id: ItemId,
    listed: &BatchItemRow,
) -> Result<(), Stop> {
    refuse_later_case(rows, batch, id)?;
    refuse_later_restriction(rows, batch, id, listed)
}

/// Refuses an item whose recording was bound to a case after the proposal, or is in a case that is changing hands.
fn refuse_later_case(rows: &dyn Rows, batch: &BatchRow, id: ItemId) -> Result<(), Stop> {
    let listed_at = batch.approvals.first().map_or(batch.seq, |first| first.seq.min(batch.seq));
    for member in Recording::load(rows, id)?.members() {
        let cases = keeping::case::all_bindings_of_item(rows, member)?;
        if let Some((_, binding)) = cases.iter().find(|(_, binding)| binding.seq > listed_at) {
            let message = msg!("item-bound-after-proposal", item = id, record = binding.seq);
            refuse!(RetentionActive, Rule::C4, message, msg!("hint-propose-item-again"));
        }
        // The unit that takes the case may have to keep it longer.
        for (case, _) in &cases {
            if let Some(offer) = keeping::transfer::CASE_OFFERS.read(rows, &case.id)? {
                let message = msg!("item-in-offered-case", item = id, record = offer.offered.seq);
                refuse!(RetentionActive, Rule::C4, message, msg!("hint-accept-or-decline-case"));
            }
        }
    }
    Ok(())
}

/// Refuses an item with a restriction that the proposer or the first approver could not know of.
fn refuse_later_restriction(rows: &dyn Rows, batch: &BatchRow, id: ItemId, listed: &BatchItemRow) -> Result<(), Stop> {
    let protection = keeping::protection_in_effect(rows, id)?;
    let proposed = listed.known.as_deref().map_or(Given::In(batch.seq), Given::Knowing);
    // A batch of a series is proposed after the series was approved.
    let approved = batch.approvals.first().map(|first| Given::In(first.seq));
    for given in approved.into_iter().chain([proposed]) {
        if let Some(record) = protection.find_restriction_after_decision(id, given) {
            let message = msg!("item-restricted-after-proposal", item = id, record);
            refuse!(Restricted, Rule::C4, message, msg!("hint-propose-item-again"));
        }
    }
    Ok(())
}
