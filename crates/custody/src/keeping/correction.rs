//! Corrections 更正: how a mistake about the keeping of an item, or an outage that a wrong clock recorded, is made good
//! without editing anything (rules C1, C2).
//!
//! One of two offices proposes, the other approves, and for seven days of the compliance clock either can withdraw.
//! Both values stay: the corrected row names its correction, and the correction says what it was about. Everything else
//! that keeps an item goes on keeping it. A correction of outages changes only the value that the clock is compared
//! with (`crate::keeping::outage`).

use std::collections::BTreeSet;

use strongroom_profile::act::Act;
use strongroom_types::{
    ActivityId, CaseId, CorrectionId, ItemId, Joint, Message, Reason, RecordSeq, Refusal, Rule, UnitId, UnixMillis,
    limits, msg, named,
    rows::{RowError, Rows, Table},
};

use crate::{
    base::{
        check::check_required_field,
        clock,
        cluster::newest_first_key,
        record::{self, Fact, Facts},
        scan,
        step::{RoleStepRow, Stop},
    },
    item::{read_sealed, tombstone},
    keeping::{
        self, KEEPING, KeepingRow,
        case::{self, CASE_ITEMS, CASES, CaseArchiving, CaseRow},
        outage::{self, CorrectedOutage, OUTAGE_CORRECTION},
        shared::{self, ACTIVITIES_BY_ITEM, ACTIVITY_KEEPING},
    },
    registers::{
        access::{self, PrincipalRow, require_agency_wide, require_within_unit},
        decision::Decision,
        two_person::{self, LEGAL_AND_HEAD},
        validity::{self, Stage},
    },
};

/// Corrections by number, newest first: the key is [`newest_first_key`] of the number.
pub const CORRECTIONS: Table<u64, CorrectionRow> = Table::new(28, "corrections");

#[derive(Clone, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub struct CorrectionRow {
    #[n(0)]
    pub id: CorrectionId,
    /// The mistake that it corrects.
    #[n(1)]
    pub mistake: Mistake,
    #[n(2)]
    pub reason: String,
    #[n(3)]
    pub proposed: RoleStepRow,
    /// Who approved it, and when it comes into force.
    #[n(4)]
    pub approved: Option<CorrectionApprovalRow>,
    #[n(5)]
    pub withdrawn: Option<RoleStepRow>,
    /// The record that put a correction of outages in force; a tick of the clock does that, where the sum still fits.
    #[n(6)]
    pub effected: Option<RecordSeq>,
}

/// An approval and what follows from it.
#[derive(Clone, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub struct CorrectionApprovalRow {
    #[n(0)]
    pub step: RoleStepRow,
    /// Compliance time from which the correction is in force.
    #[n(1)]
    pub in_force: UnixMillis,
}

/// A mistake that can be corrected, with the right value if there is one.
#[derive(Clone, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub enum Mistake {
    /// The extension that this record set.
    #[n(0)]
    Extension(#[n(0)] ItemId, #[n(1)] RecordSeq),
    /// The long-term trigger that this record set, for the item or for its whole activity.
    #[n(1)]
    Trigger(#[n(0)] ItemId, #[n(1)] RecordSeq),
    /// That the item is evidence of the case.
    #[n(2)]
    Binding(#[n(0)] CaseId, #[n(1)] ItemId),
    /// Date and term that this record archived the case with, and what is right.
    #[n(3)]
    Archive(#[n(0)] CaseId, #[n(1)] RecordSeq, #[n(2)] CaseArchiving),
    /// The lengths of these outages of the compliance clock.
    #[n(150)]
    Outages(#[n(0)] Vec<CorrectedOutage>),
}

impl Mistake {
    #[must_use]
    pub const fn name(&self) -> &'static str {
        match self {
            Self::Extension(..) => "extension",
            Self::Trigger(..) => "trigger",
            Self::Binding(..) => "binding",
            Self::Archive(..) => "archive",
            Self::Outages(_) => "outages",
        }
    }

    /// The paragraph that lets it be corrected.
    const fn rule(&self) -> Rule {
        match self {
            Self::Extension(..) | Self::Trigger(..) | Self::Binding(..) | Self::Archive(..) => Rule::C1,
            Self::Outages(_) => Rule::C2,
        }
    }

    /// The item that it is about, where it is about one.
    #[must_use]
    pub const fn item(&self) -> Option<ItemId> {
        match self {
            Self::Extension(item, _) | Self::Trigger(item, _) | Self::Binding(_, item) => Some(*item),
            Self::Archive(..) | Self::Outages(_) => None,
        }
    }

    /// The record that set what is mistaken, where it is named by it.
    #[must_use]
    pub const fn mistaken_record_seq(&self) -> Option<RecordSeq> {
        match self {
            Self::Extension(_, seq) | Self::Trigger(_, seq) | Self::Archive(_, seq, _) => Some(*seq),
            Self::Binding(..) | Self::Outages(_) => None,
        }
    }

    /// The case that it is about, where it is about one.
    #[must_use]
    pub const fn case(&self) -> Option<&CaseId> {
        match self {
            Self::Extension(..) | Self::Trigger(..) | Self::Outages(_) => None,
            Self::Binding(case, _) | Self::Archive(case, ..) => Some(case),
        }
    }
}

#[derive(Clone, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub struct ProposeCorrection {
    /// The mistake that it corrects.
    #[n(0)]
    pub mistake: Mistake,
    #[n(1)]
    pub reason: String,
}

#[derive(Clone, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub struct ApproveCorrection {
    #[n(0)]
    pub correction: CorrectionId,
}

/// Withdraws a correction that is not yet in force.
#[derive(Clone, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub struct WithdrawCorrection {
    #[n(0)]
    pub correction: CorrectionId,
    #[n(1)]
    pub reason: String,
}

named! {
    /// Where a correction stands at a given time.
    pub enum CorrectionStatus {
        /// One office has proposed it.
        0 Proposed = "proposed",
        /// Both offices want it; it can still be withdrawn.
        1 Approved = "approved",
        2 InForce = "in-force",
        3 Withdrawn = "withdrawn",
    }
}

/// Where a correction stands at compliance time `t`.
#[must_use]
pub fn state_at(row: &CorrectionRow, t: UnixMillis) -> CorrectionStatus {
    let waits = |approved: &CorrectionApprovalRow| match row.mistake {
        Mistake::Extension(..) | Mistake::Trigger(..) | Mistake::Binding(..) | Mistake::Archive(..) => {
            t < approved.in_force
        }
        Mistake::Outages(_) => row.effected.is_none(),
    };
    match (&row.withdrawn, &row.approved) {
        (Some(_), _) => CorrectionStatus::Withdrawn,
        (None, None) => CorrectionStatus::Proposed,
        (None, Some(approved)) if waits(approved) => CorrectionStatus::Approved,
        (None, Some(_)) => CorrectionStatus::InForce,
    }
}

/// The correction of this number.
pub fn read(rows: &(impl Rows + ?Sized), id: CorrectionId) -> Result<CorrectionRow, Stop> {
    CORRECTIONS
        .read(rows, &newest_first_key(id.0))?
        .ok_or_else(|| Refusal::not_found(msg!("the-correction", correction = id)).into())
}

/// What the correction that a row names does to that row now. Naming one proves nothing: a proposal is named at once.
#[derive(Clone, Debug)]
pub enum CorrectionEffect {
    None,
    /// The row counts as it is, while this waits for its approval or for its seven days.
    Proposed(Box<CorrectionRow>),
    InForce(CorrectionId),
}

pub fn read_pending_or_effective_state(
    rows: &(impl Rows + ?Sized),
    named: Option<CorrectionId>,
) -> Result<CorrectionEffect, RowError> {
    let row = named.map(|id| CORRECTIONS.read(rows, &newest_first_key(id.0))).transpose()?;
    let Some(row) = row.flatten() else { return Ok(CorrectionEffect::None) };
    Ok(match state_at(&row, clock::read(rows)?.t) {
        CorrectionStatus::Proposed | CorrectionStatus::Approved => CorrectionEffect::Proposed(Box::new(row)),
        CorrectionStatus::InForce => CorrectionEffect::InForce(row.id),
        CorrectionStatus::Withdrawn => CorrectionEffect::None,
    })
}

/// Whether the correction that a row names takes effect at `t`. In doubt it does not, and the row goes on keeping.
pub(crate) fn is_in_force(
    rows: &(impl Rows + ?Sized),
    id: Option<CorrectionId>,
    t: UnixMillis,
) -> Result<bool, RowError> {
    Ok(row_if_in_force(rows, id, t)?.is_some())
}

/// The right archive date and term of a case, if a correction of them is in force at `t`.
pub(crate) fn corrected_archiving_in_force(
    rows: &(impl Rows + ?Sized),
    id: Option<CorrectionId>,
    t: UnixMillis,
) -> Result<Option<CaseArchiving>, RowError> {
    Ok(row_if_in_force(rows, id, t)?.and_then(|row| match row.mistake {
        Mistake::Archive(_, _, right) => Some(right),
        Mistake::Extension(..) | Mistake::Trigger(..) | Mistake::Binding(..) | Mistake::Outages(_) => None,
    }))
}

fn row_if_in_force(
    rows: &(impl Rows + ?Sized),
    id: Option<CorrectionId>,
    t: UnixMillis,
) -> Result<Option<CorrectionRow>, RowError> {
    let Some(id) = id else { return Ok(None) };
    let row = CORRECTIONS.read(rows, &newest_first_key(id.0))?;
    Ok(row.filter(|row| state_at(row, t) == CorrectionStatus::InForce))
}

pub(crate) fn propose(
    decision: &mut Decision<'_>,
    command: &ProposeCorrection,
) -> Result<(CorrectionId, RecordSeq), Stop> {
    let by = decision.authorize(Act::CorrectionPropose)?;
    check_required_field(msg!("the-reason"), &command.reason, Rule::C1)?;
    check_rights_over_mistake(decision.rows, &by, &command.mistake)?;
    check_outage_correction_fits(decision.rows, &command.mistake)?;
    let id = next_id(decision.rows)?;
    let before = mark_corrected_row(decision, &command.mistake, id)?;
    let proposed = two_person::new_step_in_any_office(decision, &by, &LEGAL_AND_HEAD);
    let row = CorrectionRow {
        id,
        mistake: command.mistake.clone(),
        reason: command.reason.clone(),
        proposed,
        approved: None,
        withdrawn: None,
        effected: None,
    };
    write(decision.rows, &row);
    let mut facts =
        facts!(..correction_facts(&row), Before = record::message_as_fact(&before), ReasonGiven = &command.reason);
    match &row.mistake {
        Mistake::Extension(..) | Mistake::Trigger(..) | Mistake::Binding(..) => {}
        Mistake::Archive(_, _, right) => facts.extend(case::archive_facts(right)),
        Mistake::Outages(right) => {
            facts.insert(
                Fact::After,
                record::message_as_fact(&outage::describe_outages(right, |one| Ok(one.right_ms))?),
            );
        }
    }
    facts.extend(Fact::Corrects.pair_with_value_if_some(row.mistake.mistaken_record_seq().map(|corrects| corrects.0)));
    record_correction(decision, Act::CorrectionPropose, &row, facts);
    Ok((id, row.proposed.seq))
}

pub(crate) fn approve(
    decision: &mut Decision<'_>,
    command: &ApproveCorrection,
) -> Result<(CorrectionId, RecordSeq), Stop> {
    let by = decision.authorize(Act::CorrectionApprove)?;
    let mut row = read_correction_within_reach(decision, &by, command.correction)?;
    if row.approved.is_some() || row.withdrawn.is_some() {
        return Err(wrong_state_refusal(decision, &row, msg!("hint-approve-only-proposed-correction"))?.into());
    }
    validity::refuse_ended_decision(&*decision.rows, Stage::Incomplete, [&row.proposed])?;
    let offices = (&LEGAL_AND_HEAD[..], Some(&row.proposed));
    let step = two_person::check_and_build_next_office_step(
        decision,
        &by,
        offices,
        msg!("correction-approve-same-person"),
        |open| {
            let message = msg!("correction-approve-same-office", correction = row.id, role = row.proposed.role);
            let remedy = msg!("hint-correction-needs-approval", role = Message::term(open[0]));
            Refusal::new(Reason::ApprovalMissing, row.mistake.rule(), message, remedy)
        },
    )?;
    check_outage_correction_fits(decision.rows, &row.mistake)?;
    let in_force = clock::read(decision.rows)?.t.plus_ms(limits::CORRECTION_MS);
    let seq = step.seq;
    row.approved = Some(CorrectionApprovalRow { step, in_force });
    write(decision.rows, &row);
    let facts = facts!(..correction_facts(&row), InForce = in_force);
    record_correction(decision, Act::CorrectionApprove, &row, facts);
    Ok((row.id, seq))
}

pub(crate) fn withdraw(
    decision: &mut Decision<'_>,
    command: &WithdrawCorrection,
) -> Result<(CorrectionId, RecordSeq), Stop> {
    let by = decision.authorize(Act::CorrectionWithdraw)?;
    check_required_field(msg!("the-reason"), &command.reason, Rule::C1)?;
    let row = read_correction_within_reach(decision, &by, command.correction)?;
    let t = clock::read(decision.rows)?.t;
    if matches!(state_at(&row, t), CorrectionStatus::Withdrawn | CorrectionStatus::InForce) {
        return Err(wrong_state_refusal(decision, &row, msg!("hint-set-corrected-value-again"))?.into());
    }
    let id = row.id;
    let step = two_person::new_step_in_any_office(decision, &by, &LEGAL_AND_HEAD);
    let seq = step.seq;
    withdraw_and_record(decision, row, step, &command.reason).map(|()| (id, seq))
}

/// Withdraws a correction that is not in force, by the record that comes next.
pub(crate) fn withdraw_and_record(
    decision: &mut Decision<'_>,
    mut row: CorrectionRow,
    step: RoleStepRow,
    reason: &str,
) -> Result<(), Stop> {
    row.withdrawn = Some(step);
    write(decision.rows, &row);
    match unmark_corrected_row(decision, &row) {
        // What it named may be gone, and a revocation must not fail for that.
        Err(Stop::Refused(_)) => {}
        unmarked => unmarked?,
    }
    let facts = facts!(..correction_facts(&row), ReasonGiven = reason);
    record_correction(decision, Act::CorrectionWithdraw, &row, facts);
    Ok(())
}

/// Whether a correction only keeps footage for longer.
pub(crate) fn only_lengthens_retention(rows: &dyn Rows, mistake: &Mistake) -> Result<bool, RowError> {
    let Mistake::Archive(case, seq, right) = mistake else { return Ok(false) };
    let mut archives = CASES.read(rows, case)?.into_iter().flat_map(|case| case.archives);
    Ok(archives.any(|archived| archived.seq == *seq && archived.ends_earlier_than(*right)))
}

/// Names the correction in the row that it corrects. Returns what that row says, in words.
fn mark_corrected_row(decision: &mut Decision<'_>, mistake: &Mistake, id: CorrectionId) -> Result<Message, Stop> {
    let (before, standing) = edit_correction_mark_on_row(decision, mistake, Renamed { from: None, to: Some(id) })?;
    match standing {
        None => Ok(before),
        Some(earlier) => refuse!(
            AlreadyExists,
            mistake.rule(),
            msg!("correction-already-exists", correction = earlier),
            msg!("hint-see-earlier-correction", correction = earlier)
        ),
    }
}

fn unmark_corrected_row(decision: &mut Decision<'_>, row: &CorrectionRow) -> Result<(), Stop> {
    edit_correction_mark_on_row(decision, &row.mistake, Renamed { from: Some(row.id), to: None }).map(|_| ())
}

/// The correction that a mistaken row names, and the one that it comes to name.
#[derive(Clone, Copy)]
struct Renamed {
    from: Option<CorrectionId>,
    to: Option<CorrectionId>,
}

impl Renamed {
    /// Changes a row that names `from`. Returns what another names instead, which stays.
    fn replace_correction_id(self, named: &mut Option<CorrectionId>) -> Option<CorrectionId> {
        if *named != self.from {
            return *named;
        }
        *named = self.to;
        None
    }
}

/// Finds the mistaken row, changes which correction it names, and writes it. Returns what the row says, and the correction that
/// stands in the way, where one does.
fn edit_correction_mark_on_row(
    decision: &mut Decision<'_>,
    mistake: &Mistake,
    change: Renamed,
) -> Result<(Message, Option<CorrectionId>), Stop> {
    match mistake {
        Mistake::Extension(item, seq) => edit_keeping(decision, *item, |row| {
            let one = row
                .extensions
                .iter_mut()
                .find(|one| one.seq == *seq)
                .ok_or_else(|| target_not_found_refusal("extension", *seq))?;
            Ok((
                msg!("correction-target-kept-until", time = one.until),
                change.replace_correction_id(&mut one.corrected),
            ))
        }),
        Mistake::Trigger(item, seq) => edit_trigger_correction_mark(decision, *item, *seq, change),
        Mistake::Binding(case, item) => {
            let key = (case.clone(), *item);
            let mut row = CASE_ITEMS
                .read(decision.rows, &key)?
                .ok_or_else(|| Refusal::not_found(msg!("the-case-binding", item, case)))?;
            let standing = change.replace_correction_id(&mut row.corrected);
            CASE_ITEMS.write(decision.rows, &key, &row);
            Ok((msg!("correction-target-bound-by-record", record = row.seq), standing))
        }
        Mistake::Archive(case, seq, right) => {
            case::checked_term(Some(right.term))?;
            let mut row: CaseRow = case::read(decision.rows, case)?;
            let one = row
                .archives
                .iter_mut()
                .find(|one| one.seq == *seq)
                .ok_or_else(|| target_not_found_refusal("archiving", *seq))?;
            let told = msg!("correction-target-archived", date = one.archive.date, term = one.archive.term);
            let standing = change.replace_correction_id(&mut one.corrected);
            CASES.write(decision.rows, case, &row);
            Ok((told, standing))
        }
        Mistake::Outages(right) => {
            let counts_ms = |one: &CorrectedOutage| match one.outage {
                Some(seq) => outage::read(&*decision.rows, seq).map(|row| row.right_ms),
                None => Ok(0),
            };
            let told = outage::describe_outages(right, counts_ms)?;
            // One correction of them waits at a time: the next is planned with what it came to.
            let mut waits = OUTAGE_CORRECTION.read(decision.rows, &())?;
            let standing = change.replace_correction_id(&mut waits);
            match waits {
                Some(id) => OUTAGE_CORRECTION.write(decision.rows, &(), &id),
                None => OUTAGE_CORRECTION.remove(decision.rows, &()),
            }
            Ok((told, standing))
        }
    }
}

/// A trigger of the item alone, or of its activities: then it is taken back for each of them that no other correction has
/// taken it back for.
fn edit_trigger_correction_mark(
    decision: &mut Decision<'_>,
    item: ItemId,
    seq: RecordSeq,
    change: Renamed,
) -> Result<(Message, Option<CorrectionId>), Stop> {
    let mut row = keeping::read(decision.rows, item)?;
    if let Some(one) = row.triggers.iter_mut().find(|one| one.seq == seq) {
        let changed =
            (msg!("the-trigger", trigger = Message::term(&one.code)), change.replace_correction_id(&mut one.corrected));
        KEEPING.write(decision.rows, &item, &row);
        return Ok(changed);
    }
    let mut code = None;
    let mut changed = Vec::new();
    let mut standing = None;
    for activity in activities_reached_via_item(decision.rows, item)? {
        let mut row = shared::read(decision.rows, &activity)?;
        let Some(one) = row.triggers.iter_mut().find(|one| one.seq == seq) else { continue };
        code = Some(one.code.clone());
        match change.replace_correction_id(&mut one.corrected) {
            None => changed.push(activity.to_string()),
            other => standing = other,
        }
        ACTIVITY_KEEPING.write(decision.rows, &activity, &row);
    }
    let code = code.ok_or_else(|| target_not_found_refusal("trigger", seq))?;
    let standing = if changed.is_empty() { standing } else { None };
    Ok((
        msg!(
            "correction-target-activity-trigger",
            trigger = Message::term(code),
            activities = Joint::Comma.join(changed)
        ),
        standing,
    ))
}

/// The activities whose triggers a correction reaches through this item. Once it is removed, those are the ones that records
/// have attached it to ([`super::gone::attach_removed_to_activity`]).
fn activities_reached_via_item(rows: &dyn Rows, item: ItemId) -> Result<BTreeSet<ActivityId>, Stop> {
    let attached = BTreeSet::from_iter(scan::values_under_prefix(&ACTIVITIES_BY_ITEM, rows, &item)?);
    let is_gone = tombstone::read_tombstone(rows, item)?.is_some();
    if is_gone && !attached.is_empty() {
        return Ok(attached);
    }
    Ok(shared::activities_as_spelt(rows, item, &read_sealed(rows, item)?)?)
}

fn edit_keeping<T>(
    decision: &mut Decision<'_>,
    item: ItemId,
    change: impl FnOnce(&mut KeepingRow) -> Result<T, Refusal>,
) -> Result<T, Stop> {
    let mut row = keeping::read(decision.rows, item)?;
    let changed = change(&mut row)?;
    KEEPING.write(decision.rows, &item, &row);
    Ok(changed)
}

fn target_not_found_refusal(what: &str, seq: RecordSeq) -> Refusal {
    Refusal::not_found(msg!("the-correction-target", target = Message::term(what), record = seq))
}

/// Refuses to correct a mistake outside the caller's unit. The clock belongs to the whole agency.
fn check_rights_over_mistake(rows: &dyn Rows, by: &PrincipalRow, mistake: &Mistake) -> Result<(), Stop> {
    let unit = match mistake {
        Mistake::Extension(item, seq) | Mistake::Trigger(item, seq)
            if let Some(unit) = unit_of_gone_item_marked_by_record(rows, *item, *seq)? =>
        {
            unit
        }
        Mistake::Trigger(item, seq) => {
            refuse_other_units_trigger(rows, by, *item, *seq)?;
            match tombstone::read_tombstone(rows, *item)? {
                Some(was) => was.unit().clone(),
                None => read_sealed(rows, *item)?.description.unit,
            }
        }
        Mistake::Extension(item, _) => read_sealed(rows, *item)?.description.unit,
        Mistake::Binding(case, _) | Mistake::Archive(case, ..) => case::read(rows, case)?.unit,
        Mistake::Outages(_) => return Ok(require_agency_wide(by)?),
    };
    Ok(require_within_unit(by, &unit)?)
}

/// The unit of an item that is gone, if this record set something on it that still keeps the rest of its recording.
fn unit_of_gone_item_marked_by_record(
    rows: &dyn Rows,
    item: ItemId,
    seq: RecordSeq,
) -> Result<Option<UnitId>, RowError> {
    let row = keeping::read(rows, item)?;
    let mut set = row.extensions.iter().map(|one| one.seq).chain(row.triggers.iter().map(|one| one.seq));
    let keeps = set.any(|set| set == seq);
    Ok(match tombstone::read_tombstone(rows, item)? {
        Some(was) if keeps => Some(was.unit().clone()),
        _ => None,
    })
}

/// A station may name an activity of another unit. A trigger of that activity can be taken back only by people whose
/// rights reach the unit of the person who set it, as with a hold.
fn refuse_other_units_trigger(rows: &dyn Rows, by: &PrincipalRow, item: ItemId, seq: RecordSeq) -> Result<(), Stop> {
    for activity in activities_reached_via_item(rows, item)? {
        let row = shared::read(rows, &activity)?;
        let Some(trigger) = row.triggers.iter().find(|one| one.seq == seq) else { continue };
        match access::read_principal(rows, &trigger.by)?.and_then(|setter| setter.unit) {
            Some(unit) => require_within_unit(by, &unit)?,
            None => require_agency_wide(by)?,
        }
    }
    Ok(())
}

fn check_outage_correction_fits(rows: &dyn Rows, mistake: &Mistake) -> Result<(), Stop> {
    match mistake {
        Mistake::Extension(..) | Mistake::Trigger(..) | Mistake::Binding(..) | Mistake::Archive(..) => Ok(()),
        Mistake::Outages(right) => Ok(outage::check_plan_fits_clocks(
            &clock::read(rows)?,
            outage::compute_effect_of_corrections(rows, right)?,
        )?),
    }
}

fn read_correction_within_reach(
    decision: &mut Decision<'_>,
    by: &PrincipalRow,
    id: CorrectionId,
) -> Result<CorrectionRow, Stop> {
    let row = read(decision.rows, id)?;
    if let Some(item) = row.mistake.item() {
        decision.note_item(item);
    }
    let gone = row.mistake.item().map(|item| tombstone::read_tombstone(&*decision.rows, item)).transpose()?.flatten();
    match gone {
        Some(was) if matches!(row.mistake, Mistake::Trigger(..)) => require_within_unit(by, was.unit())?,
        _ => check_rights_over_mistake(decision.rows, by, &row.mistake)?,
    }
    Ok(row)
}

fn record_correction(decision: &mut Decision<'_>, act: Act, row: &CorrectionRow, facts: Facts) {
    decision.append_record(act, row.mistake.rule(), row.mistake.item().into_iter().collect(), facts);
}

fn correction_facts(row: &CorrectionRow) -> Facts {
    let mut facts = facts!(Correction = row.id.0, Mistake = row.mistake.name());
    facts.extend(Fact::Case.pair_with_value_if_some(row.mistake.case()));
    facts
}

fn wrong_state_refusal(decision: &Decision<'_>, row: &CorrectionRow, remedy: Message) -> Result<Refusal, RowError> {
    let state = state_at(row, clock::read(&*decision.rows)?.t).name();
    Ok(Refusal::new(
        Reason::WrongState,
        row.mistake.rule(),
        msg!("correction-wrong-state", correction = row.id, state = Message::term(state)),
        remedy,
    ))
}

pub(crate) fn write(rows: &mut dyn Rows, row: &CorrectionRow) {
    CORRECTIONS.write(rows, &newest_first_key(row.id.0), row);
}

fn next_id(rows: &dyn Rows) -> Result<CorrectionId, RowError> {
    let newest = CORRECTIONS.scan(rows, &(), None, 1)?;
    Ok(CorrectionId(crate::base::cluster::next_serial_number(rows, newest.first().map_or(0, |(_, row)| row.id.0))?))
}
