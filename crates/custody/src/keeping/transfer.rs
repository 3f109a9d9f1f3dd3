//! Cases that change hands 案件移交, between units and between agencies, by a receipt of two sides (requirements B10).
//!
//! ```text
//!  offer(giving side) ──▶ offered ──answer: take(receiving side, another person)──▶ taken: the receiver's case
//!                            └─────answer: decline(either side)──▶ declined: the giver's case, as before
//! ```
//! Until the case is taken, the giver handles it. Afterwards the receiver does, and reaches the items that are bound to
//! it. The units that made these items reach them as before. Items stay under the profile that sealed them and come
//! under the receiver's besides: the longer of both keeps them (G3), also when the case moves on or back.

use strongroom_profile::act::Act;
use strongroom_types::{
    CaseId, ItemId, ProfileName, RecordSeq, Refusal, Role, Rule, UnitId, limits, msg,
    rows::{RowError, Rows, Table},
};

use crate::{
    base::{
        check::{check_required_field, check_text_length},
        clock,
        record::{Fact, Facts},
        scan,
        step::{RoleStepRow, Stop},
    },
    item::{ItemRow, derived, trace},
    keeping::{
        case::{self, CASES, CaseRow},
        correction,
    },
    registers::{
        access::{PrincipalRow, require_different_person, require_within_unit},
        decision::Decision,
        two_person, unit,
        validity::{self, Stage},
    },
    rulebook::in_force::newest_profile,
};

/// Cases that are offered to another unit.
pub const CASE_OFFERS: Table<CaseId, TransferRow> = Table::new(78, "case_offers");

/// The outcomes of offers of a case, by the record that decided.
pub const CASE_TRANSFERS: Table<(CaseId, RecordSeq), TransferRow> = Table::new(79, "case_transfers");

/// The offices that speak for a side.
const OFFICES: [Role; 2] = [Role::Legal, Role::UnitHead];

/// A case that is offered, or changed hands.
#[derive(Clone, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub struct TransferRow {
    #[n(0)]
    pub case: CaseId,
    /// Unit that gives it.
    #[n(1)]
    pub from: UnitId,
    /// Unit that is to have it.
    #[n(2)]
    pub to: UnitId,
    /// Why 移交事由.
    #[n(3)]
    pub reason: String,
    /// Number of the letter 文号; may be empty.
    #[n(4)]
    pub document: String,
    /// Items that were bound to it when it was offered.
    #[n(5)]
    pub items: u64,
    /// The giver's step.
    #[n(6)]
    pub offered: RoleStepRow,
    #[n(7)]
    pub state: TransferState,
}

/// The outcome of an offer.
#[derive(Clone, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub enum TransferState {
    /// Not answered yet.
    #[n(0)]
    Offered,
    /// Taken: the receiver's side of the receipt.
    #[n(1)]
    Taken(#[n(0)] TransferAnswer),
    /// Not taken, or taken back: by whom, when and why.
    #[n(2)]
    Declined(#[n(0)] RoleStepRow, #[n(1)] String),
    /// Its unit was divided, and this case went with a part of it: proposed and approved by two people.
    #[n(3)]
    Divided(#[n(0)] TransferAnswer),
}

impl TransferState {
    #[must_use]
    pub const fn name(&self) -> &'static str {
        match self {
            Self::Offered => "offered",
            Self::Taken(_) => "taken",
            Self::Declined(..) => "declined",
            Self::Divided(_) => "divided",
        }
    }

    /// The receipt, where the case changed hands.
    #[must_use]
    pub const fn receipt(&self) -> Option<&TransferAnswer> {
        match self {
            Self::Taken(receipt) | Self::Divided(receipt) => Some(receipt),
            Self::Offered | Self::Declined(..) => None,
        }
    }
}

/// The receiver's side.
#[derive(Clone, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub struct TransferAnswer {
    /// The receiver's step.
    #[n(0)]
    pub taken: RoleStepRow,
    /// Items that were bound to the case then: those that records up to the step bind.
    #[n(1)]
    pub items: u64,
    /// Profile of the receiver: its floor is one more that those items have.
    #[n(2)]
    pub profile: ProfileName,
    #[n(3)]
    pub version: u64,
}

/// Offers a case to another unit.
#[derive(Clone, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub struct OfferCase {
    #[n(0)]
    pub case: CaseId,
    /// Unit that is to have it.
    #[n(1)]
    pub to: UnitId,
    #[n(2)]
    pub reason: String,
    /// Number of the letter; may be empty.
    #[n(3)]
    pub document: String,
}

/// Takes a case that is offered, or ends the offer.
#[derive(Clone, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub struct AnswerCase {
    #[n(0)]
    pub case: CaseId,
    /// Record of the offer that was read.
    #[n(1)]
    pub offer: RecordSeq,
    /// Why it is not taken; none where it is.
    #[n(2)]
    pub declined: Option<String>,
}

pub(crate) fn offer(decision: &mut Decision<'_>, command: &OfferCase) -> Result<RecordSeq, Stop> {
    let giver = decision.authorize(Act::CaseOffer)?;
    let case = case::read(decision.rows, &command.case)?;
    require_within_unit(&giver, &case.unit)?;
    check_required_field(msg!("the-reason"), &command.reason, Rule::B10)?;
    check_text_length(msg!("the-document"), &command.document)?;
    unit::read_live(decision.rows, &command.to)?;
    if unit::is_same_unit(&*decision.rows, &case.unit, &command.to)? {
        return Err(Refusal::invalid(msg!("case-already-in-unit", case = case.id, unit = command.to)).into());
    }
    if let Some(open) = CASE_OFFERS.read(decision.rows, &case.id)? {
        refuse!(
            WrongState,
            Rule::B10,
            msg!(
                "case-transfer-pending",
                case = case.id,
                unit = open.to,
                person = open.offered.by,
                time = open.offered.at,
                record = open.offered.seq
            ),
            msg!("hint-accept-or-decline-case")
        );
    }
    check_offer_limit(decision.rows, &case.id)?;
    let row = TransferRow {
        case: case.id.clone(),
        from: unit::current_successor(decision.rows, &case.unit)?.id,
        to: command.to.clone(),
        reason: command.reason.clone(),
        document: command.document.clone(),
        items: case.items,
        offered: two_person::new_step_in_any_office(decision, &giver, &OFFICES),
        state: TransferState::Offered,
    };
    CASE_OFFERS.write(decision.rows, &case.id, &row);
    let mut facts =
        facts!(..transfer_facts(&row), Role = row.offered.role.name(), ReasonGiven = &row.reason, Count = row.items);
    if !row.document.is_empty() {
        facts.insert(Fact::Document, row.document.as_str().into());
    }
    Ok(decision.append_record(Act::CaseOffer, Rule::B10, Vec::new(), facts))
}

/// The other side's step. Only the receiver takes a case; either side ends an offer.
pub(crate) fn accept_or_decline_offer(decision: &mut Decision<'_>, command: &AnswerCase) -> Result<RecordSeq, Stop> {
    let who = decision.authorize(Act::CaseAccept)?;
    let mut case = case::read(decision.rows, &command.case)?;
    let Some(mut row) = CASE_OFFERS.read(decision.rows, &case.id)? else {
        refuse!(
            WrongState,
            Rule::B10,
            msg!("case-transfer-not-offered", case = case.id),
            msg!("hint-offer-case-first")
        );
    };
    if row.offered.seq != command.offer {
        refuse!(
            WrongState,
            Rule::B10,
            msg!(
                "case-transfer-offer-mismatch",
                case = case.id,
                current_record = row.offered.seq,
                given_record = command.offer
            ),
            msg!("hint-reread-case-transfer")
        );
    }
    let mut facts = transfer_facts(&row);
    let taken = two_person::new_step_in_any_office(decision, &who, &OFFICES);
    facts.insert(Fact::Role, taken.role.name().into());
    match &command.declined {
        Some(why) => {
            check_required_field(msg!("the-reason"), why, Rule::B10)?;
            require_within_unit(&who, &row.to)
                .or_else(|refusal| require_within_unit(&who, &row.from).map_err(|_| refusal))?;
            facts.insert(Fact::ReasonGiven, why.as_str().into());
            row.state = TransferState::Declined(taken, why.clone());
        }
        None => {
            require_within_unit(&who, &row.to)?;
            require_different_person(&who.id, &row.offered.by, msg!("case-transfer-same-person"))?;
            validity::refuse_ended_decision(&*decision.rows, Stage::Incomplete, [&row.offered])?;
            let receiver = unit::current_successor(decision.rows, &row.to)?;
            let (version, _) = newest_profile(decision.rows, &receiver.profile)?;
            facts.insert(Fact::Count, case.items.into());
            facts.insert(Fact::Profile, format!("{}@{version}", receiver.profile).into());
            case.unit = receiver.id;
            CASES.write(decision.rows, &case.id, &case);
            row.state =
                TransferState::Taken(TransferAnswer { taken, items: case.items, profile: receiver.profile, version });
        }
    }
    facts.insert(Fact::State, row.state.name().into());
    CASE_OFFERS.remove(decision.rows, &case.id);
    CASE_TRANSFERS.write(decision.rows, &(case.id, decision.next_seq()), &row);
    Ok(decision.append_record(Act::CaseAccept, Rule::B10, Vec::new(), facts))
}

/// Gives a case to a part of its unit that was divided, under the record that comes next. An offer of the old unit's
/// ends with it.
pub(crate) fn give_case_to_successor(
    decision: &mut Decision<'_>,
    case: &mut CaseRow,
    to: &UnitId,
    (proposed, approved): (RoleStepRow, RoleStepRow),
    reason: &str,
) -> Result<TransferAnswer, Stop> {
    let seq = decision.next_seq();
    if let Some(mut open) = CASE_OFFERS.read(decision.rows, &case.id)? {
        open.state = TransferState::Declined(approved.clone(), reason.to_owned());
        CASE_OFFERS.remove(decision.rows, &case.id);
        CASE_TRANSFERS.write(decision.rows, &(case.id.clone(), open.offered.seq), &open);
    }
    let profile = unit::read_live_or_ended(decision.rows, to)?.profile;
    let (version, _) = newest_profile(decision.rows, &profile)?;
    let taken = RoleStepRow { at: decision.wall, seq, ..approved };
    let receipt = TransferAnswer { taken, items: case.items, profile, version };
    let row = TransferRow {
        case: case.id.clone(),
        from: std::mem::replace(&mut case.unit, to.clone()),
        to: to.clone(),
        reason: reason.to_owned(),
        document: String::new(),
        items: case.items,
        offered: proposed,
        state: TransferState::Divided(receipt.clone()),
    };
    CASE_TRANSFERS.write(decision.rows, &(case.id.clone(), seq), &row);
    CASES.write(decision.rows, &case.id, case);
    Ok(receipt)
}

/// Every offer of a case, oldest first; the one that waits comes last.
pub fn offers_of_case(rows: &(impl Rows + ?Sized), case: &CaseId) -> Result<Vec<TransferRow>, RowError> {
    let mut transfers = scan::values_under_prefix(&CASE_TRANSFERS, rows, case)?;
    transfers.extend(CASE_OFFERS.read(rows, case)?);
    Ok(transfers)
}

/// Refuses what concerns an item that this person's unit neither made nor handles (`OUTSIDE_UNIT`).
pub fn check_rights_over_item(
    rows: &(impl Rows + ?Sized),
    principal: &PrincipalRow,
    id: ItemId,
    item: &ItemRow,
) -> Result<(), Stop> {
    check_rights_over_item_of_unit(rows, principal, id, &item.description.unit)
}

/// Like [`check_rights_over_item`], of an item that may be gone and was of `unit`. Refuses with `OUTSIDE_UNIT`.
pub fn check_rights_over_item_of_unit(
    rows: &(impl Rows + ?Sized),
    principal: &PrincipalRow,
    id: ItemId,
    unit: &UnitId,
) -> Result<(), Stop> {
    match require_within_unit(principal, unit) {
        Ok(()) => Ok(()),
        Err(_) if is_item_in_own_unit_case(rows, principal, id)? => Ok(()),
        Err(refusal) => Err(refusal.into()),
    }
}

/// Whether the item, or its film or original, is evidence of a case that this person's unit has: one that was handed to it,
/// or its own if the item has been refiled from there.
fn is_item_in_own_unit_case(
    rows: &(impl Rows + ?Sized),
    principal: &PrincipalRow,
    id: ItemId,
) -> Result<bool, RowError> {
    let t = clock::read(rows)?.t;
    let mut cases = case::all_bindings_of_item(rows, id)?;
    let mut was_own = false;
    if let Some(counted) = trace::read_item_or_trace(rows, id)? {
        was_own = counted.item.past_and_present_units().any(|unit| principal.covers_unit(unit));
        for whole in derived::likeliest_films_or_original(rows, id, &counted)? {
            cases.extend(case::all_bindings_of_item(rows, whole)?);
        }
    }
    for (case, binding) in cases {
        if principal.covers_unit(&case.unit) && !correction::is_in_force(rows, binding.corrected, t)? {
            let changed_hands =
                offers_of_case(rows, &case.id)?.iter().any(|transfer| transfer.state.receipt().is_some());
            if changed_hands || was_own {
                return Ok(true);
            }
        }
    }
    Ok(false)
}

/// Refuses one offer too many. Reading a case reads all its offers, and only a mistake makes more than a few.
fn check_offer_limit(rows: &(impl Rows + ?Sized), case: &CaseId) -> Result<(), Stop> {
    let max = limits::CASE_TRANSFERS_MAX;
    if offers_of_case(rows, case)?.len() < max {
        return Ok(());
    }
    Err(Refusal::invalid(msg!("case-transfer-limit", max)).into())
}

fn transfer_facts(row: &TransferRow) -> Facts {
    facts!(Case = &row.case, Unit = &row.from, ToUnit = &row.to, Proposal = row.offered.seq.0)
}
