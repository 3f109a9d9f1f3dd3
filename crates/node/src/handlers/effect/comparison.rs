//! What an item loses between two states of the rows. It asks only the functions that decide reading and disposal.

use std::cmp::Reverse;

use strongroom_custody::{
    item::{self, ITEMS, ItemRow},
    keeping::{self, Class, RestrictionRow, transfer::check_rights_over_item},
    registers::{
        access::{self, PrincipalRow},
        freeze,
    },
    request::{
        self, RequestState,
        reading::{self, ReadingRight},
    },
    retention::{self, KeptUntil, OpenQuestion, ReasonToKeep, ReasonsToKeep},
};
use strongroom_proto::plan::ItemEffect;
use strongroom_types::rows::Overlay;

use super::completion;
use crate::handlers::{effect::scope::now_for_expiry_checks, prelude::*, recording};

/// So many reasons to keep an item are told, of those that end and of those that stay. `item explain` has all.
const REASONS_MAX: usize = 3;
/// What people typed is cut to so many characters, so that a list fits into one answer.
const TYPED_MAX: usize = 100;

pub(super) struct Comparison<'a> {
    before: State<'a>,
    after: State<'a>,
    /// Somebody of the unit that items go to.
    receiver: Option<PrincipalRow>,
    now: UnixMillis,
}

struct State<'a> {
    rows: &'a dyn Rows,
    keepers: ReasonsToKeep<'a, dyn Rows + 'a>,
    is_frozen: bool,
}

/// What protects an item in one state.
struct Protection {
    restrictions: Vec<RestrictionRow>,
    classes: Vec<Class>,
    is_quarantined: bool,
    needs_request: bool,
    /// The approved requests that it can be read under.
    grants: Vec<RequestId>,
    is_reached_by_receiver: bool,
    /// The reasons to keep it that have not ended, the strongest first.
    reasons: Vec<KeptUntil>,
    until: Option<UnixMillis>,
    is_due: bool,
}

/// An item that loses a protection.
pub(super) struct Loosening {
    id: ItemId,
    row: Box<ItemRow>,
    openings: Vec<Message>,
    ended_reasons: Vec<KeptUntil>,
    /// The end of its retention, if that is earlier than before.
    earlier_end: Option<UnixMillis>,
    pub(super) becomes_due: bool,
    after: Protection,
}

impl<'a> Comparison<'a> {
    pub(super) fn new(look: &ReadContext<'a>, after: &'a dyn Rows, receiver: Option<UnitId>) -> Result<Self, Stop> {
        let mut staffed = Overlay::new(look.rows);
        let id = receiver.map(|unit| completion::register_placeholder_person(look, &mut staffed, &[], Some(unit)).id);
        // Read back, so that it comes with the units that its own has succeeded.
        let receiver = id.map(|id| access::read_principal(&staffed, &id)).transpose()?.flatten();
        Ok(Self {
            before: State::load(look.rows)?,
            after: State::load(after)?,
            receiver,
            now: now_for_expiry_checks(look.rows)?,
        })
    }

    /// None if the item loses nothing.
    pub(super) fn find_item_loosening(&self, id: ItemId) -> Result<Option<Loosening>, Stop> {
        let Some((old, row)) = ITEMS.read(self.before.rows, &id)?.zip(ITEMS.read(self.after.rows, &id)?) else {
            return Ok(None);
        };
        let before = self.item_protection(&self.before, id, &old)?;
        let after = self.item_protection(&self.after, id, &row)?;
        let openings = self.describe_opened_access(&before, &after);
        let has_ended = |was: &KeptUntil| after.reasons.iter().all(|is| is.by.root_reason() != was.by.root_reason());
        let ended_reasons: Vec<_> = before.reasons.into_iter().filter(has_ended).collect();
        let earlier_end = after.until.filter(|until| before.until.is_none_or(|was| *until < was));
        let becomes_due = after.is_due && !before.is_due;
        let loses = !openings.is_empty() || !ended_reasons.is_empty() || earlier_end.is_some() || becomes_due;
        Ok(loses.then(|| Loosening {
            id,
            row: Box::new(old),
            openings,
            ended_reasons,
            earlier_end,
            becomes_due,
            after,
        }))
    }

    fn item_protection(&self, state: &State<'_>, id: ItemId, row: &ItemRow) -> Result<Protection, Stop> {
        let rows = state.rows;
        let mut reasons = state.keepers.for_item(id, row)?;
        let until = retention::effective_until(&reasons);
        let is_due = retention::is_due_for_disposal(&reasons, self.now);
        reasons.retain(|one| one.until.is_none_or(|until| self.now < until));
        reasons.sort_by_key(|one| Reverse((one.by.hold_id().is_some(), one.until.is_none(), one.until)));
        let said = keeping::protection_in_effect(rows, id)?;
        let reach = self
            .receiver
            .as_ref()
            .map(|receiver| check_result_to_bool(check_rights_over_item(rows, receiver, id, row)));
        Ok(Protection {
            classes: recording::confidentiality_classes(&said),
            restrictions: said.restrictions.into_iter().map(|(_, restriction)| restriction).collect(),
            is_quarantined: item::is_item_or_recording_quarantined(rows, id, row)?,
            needs_request: !check_result_to_bool(reading::check_readable(rows, ReadingRight::Standing, id))?,
            grants: usable_grants_for_item(rows, id, &reasons)?,
            is_reached_by_receiver: reach.transpose()?.unwrap_or(false),
            reasons,
            until,
            is_due: is_due && !state.is_frozen,
        })
    }

    fn describe_opened_access(&self, before: &Protection, after: &Protection) -> Vec<Message> {
        let is_lifted = |was: &&RestrictionRow| after.restrictions.iter().all(|is| is.seq != was.seq);
        let lifted = before.restrictions.iter().filter(is_lifted).map(describe_restriction);
        let lowered = before.classes.iter().filter(|was| !after.classes.contains(was)).copied().map(describe_class);
        let released = (before.is_quarantined && !after.is_quarantined).then(|| msg!("the-quarantine-of-item"));
        let ended = lifted.chain(lowered).chain(released);
        let mut openings: Vec<_> = ended.map(|protection| msg!("effect-ends", protection)).collect();
        openings.extend((before.needs_request && !after.needs_request).then(|| msg!("effect-readable")));
        let revived = after.grants.iter().filter(|grant| !before.grants.contains(grant));
        openings.extend(revived.map(|request| msg!("effect-grant-works", request)));
        let is_new = after.is_reached_by_receiver && !before.is_reached_by_receiver;
        if is_new && let Some(unit) = self.receiver.as_ref().and_then(|receiver| receiver.unit.as_ref()) {
            openings.push(msg!("effect-reached-by-unit", unit));
        }
        openings
    }
}

impl<'a> State<'a> {
    fn load(rows: &'a dyn Rows) -> Result<Self, RowError> {
        Ok(Self { rows, keepers: ReasonsToKeep::load(rows)?, is_frozen: freeze::current_freeze(rows)?.is_some() })
    }
}

impl Loosening {
    pub(super) const fn opens_access(&self) -> bool {
        !self.openings.is_empty()
    }

    pub(super) const fn shortens_retention(&self) -> bool {
        self.earlier_end.is_some()
    }

    pub(super) const fn only_loses_reason_to_keep(&self) -> bool {
        !self.opens_access() && !self.shortens_retention() && !self.becomes_due
    }

    /// Sorts what cannot be made good first.
    pub(super) const fn severity_sort_key(&self) -> (bool, bool, bool, UnixMillis) {
        (!self.becomes_due, !self.opens_access(), !self.shortens_retention(), self.row.description.recorded_start)
    }

    /// In the words that this reader may see. What remains is told as it will be in the rows `after`.
    pub(super) fn describe_for_reader(&self, look: &ReadContext<'_>, after: &dyn Rows) -> Result<ItemEffect, Stop> {
        let mut changes = self.openings.clone();
        let mut remains = Vec::new();
        // The release is not refused, because it is the only remedy against a disk that lies about an erasure.
        if self.row.was_erased_before_restore() && !self.after.is_quarantined {
            changes.push(msg!("effect-erased-stays-unreadable"));
        }
        let ended = self.explain_reasons(look, look.rows, &self.ended_reasons)?;
        changes.extend(ended.into_iter().map(|reason| msg!("effect-reason-ends", reason)));
        changes.extend(self.earlier_end.map(|time| msg!("effect-kept-until", time)));
        changes.extend(self.becomes_due.then(|| msg!("effect-due")));
        if self.opens_access() {
            remains.extend(self.after.restrictions.iter().map(describe_restriction));
            remains.extend(self.after.classes.iter().copied().map(describe_class));
            remains.extend(self.after.is_quarantined.then(|| msg!("the-quarantine-of-item")));
        }
        if !self.ended_reasons.is_empty() || self.shortens_retention() {
            // Beside an opening, a bare reason to keep would read as if it kept the item closed.
            let qualified =
                |reason: Message| if self.opens_access() { msg!("effect-only-kept", reason) } else { reason };
            remains.extend(self.explain_reasons(look, after, &self.after.reasons)?.into_iter().map(qualified));
        }
        Ok(ItemEffect {
            item_id: self.id.into(),
            device_id: self.row.description.device.to_string(),
            recorded_start_unix_ms: self.row.description.recorded_start.0,
            opens: self.opens_access(),
            shortens: self.shortens_retention(),
            becomes_due: self.becomes_due,
            changes: typed::messages_to_english(&changes),
            changes_typed: typed::messages_to_wire(&changes),
            remains: typed::messages_to_english(&remains),
            remains_typed: typed::messages_to_wire(&remains),
        })
    }

    fn explain_reasons(
        &self,
        look: &ReadContext<'_>,
        state: &dyn Rows,
        reasons: &[KeptUntil],
    ) -> Result<Vec<Message>, Stop> {
        let (first, others) = reasons.split_at(reasons.len().min(REASONS_MAX));
        let told = recording::explain_reasons_in_state_masked(look, state, (self.id, &self.row), first.to_vec())?;
        let more = (!others.is_empty()).then(|| msg!("effect-more-reasons", count = others.len()));
        Ok(told.into_iter().map(|one| one.message.shortened(TYPED_MAX)).chain(more).collect())
    }
}

/// Every open request keeps its items, so the reasons name them all.
fn usable_grants_for_item(rows: &dyn Rows, id: ItemId, reasons: &[KeptUntil]) -> Result<Vec<RequestId>, Stop> {
    let mut grants = Vec::new();
    for one in reasons {
        let ReasonToKeep::Waiting(_, OpenQuestion::Request(request)) = one.by.root_reason() else { continue };
        let row = request::read(rows, *request)?;
        if matches!(row.state, RequestState::Approved(_))
            && row.items.contains(&id)
            && check_result_to_bool(reading::check_readable(rows, ReadingRight::Grant(&row), id))?
            && reading::why_unusable(rows, &row)?.is_none()
        {
            grants.push(*request);
        }
    }
    Ok(grants)
}

fn describe_restriction(row: &RestrictionRow) -> Message {
    msg!("the-restriction-of-record", kind = Message::term(row.kind.name()), record = row.seq)
}

fn describe_class(class: Class) -> Message {
    msg!("the-class-of-item", class = Message::term(class.name()))
}

fn check_result_to_bool(checked: Result<(), Stop>) -> Result<bool, Stop> {
    match checked {
        Ok(()) => Ok(true),
        Err(Stop::Refused(_)) => Ok(false),
        Err(stop @ Stop::Rows(_)) => Err(stop),
    }
}
