//! Changes of units (requirements B10): a unit gets a new name, or units end and others succeed them.
//!
//! ```text
//!  propose(security) ──▶ waits ──approve(legal or head, another person)──▶ due ──tick at the date──▶ in effect
//!                          └──────────────withdraw──────────────────────────┘
//! ```
//! A merger 合并, a split 拆分 and an abolition 撤销 are one thing here, an `Ending`: units end, and their people and
//! powers go to successors. A second person approves it, and for 24 hours of compliance time after that, anybody who
//! may approve can withdraw it. Items, requests and records keep the unit that made them.
//!
//! A new name moves no powers, so one person is enough.

mod plan;

use std::{
    collections::{BTreeMap, BTreeSet},
    slice,
};

use strongroom_profile::act::Act;
use strongroom_types::{
    CaseId, DeviceId, Message, PrincipalId, RecordSeq, Refusal, Role, Rule, ToMessage, UnitId, UnixMillis, limits, msg,
    rows::{RowError, Rows, Table},
};

use crate::{
    base::{
        check::{all_rows, check_required_field},
        clock,
        record::{Fact, Facts, Value},
        step::{RoleStepRow, Stop},
    },
    field::device,
    keeping::{
        case::{self, number},
        transfer,
    },
    registers::{
        access::PRINCIPALS,
        decision::Decision,
        equipment::DEVICES,
        two_person::{self, ProposalApproval},
        unit::{self, FormerName, UNIT_FORMERS, UNIT_NAMES, UNITS, UnitEnd},
        validity::Step,
    },
    rulebook::in_force::newest_profile,
};

pub use plan::{Counts, SuccessorShare, count_what_moves};

/// Changes that are not in effect yet, by the record of their proposal.
pub const UNIT_CHANGES: Table<RecordSeq, UnitChangeRow> = Table::new(77, "unit_changes");

/// One tick puts at most this many changes in effect; the next tick goes on.
const PER_TICK: usize = 4;

#[derive(Clone, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub enum UnitChange {
    /// A unit gets a new full name. Its short name never changes.
    #[n(0)]
    Rename(#[n(0)] UnitId, #[n(1)] String),
    /// Several units end, and one existing unit succeeds them.
    #[n(1)]
    Merge(#[n(0)] Vec<UnitId>, #[n(1)] UnitId),
    /// One unit ends, and several succeed it. The first is the main successor.
    #[n(2)]
    Split(#[n(0)] UnitId, #[n(1)] Vec<UnitId>, #[n(2)] Vec<SuccessorAssignment>),
    /// One unit ends, and one succeeds it.
    #[n(3)]
    Abolish(#[n(0)] UnitId, #[n(1)] UnitId),
}

/// Something that goes to a named successor. Everything else goes to the main one.
#[derive(Clone, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub struct SuccessorAssignment {
    #[n(0)]
    pub what: MovedThing,
    #[n(1)]
    pub to: UnitId,
}

#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, minicbor::Encode, minicbor::Decode)]
pub enum MovedThing {
    #[n(0)]
    Case(#[n(0)] CaseId),
    #[n(1)]
    Device(#[n(0)] DeviceId),
    /// A person or a station.
    #[n(2)]
    Person(#[n(0)] PrincipalId),
}

impl ToMessage for MovedThing {
    fn to_message(&self) -> Message {
        match self {
            Self::Case(case) => msg!("the-case", case),
            Self::Device(device) => msg!("the-device", device),
            Self::Person(person) => msg!("the-person", person),
        }
    }
}

/// Units that end, and the units that succeed them.
#[derive(Clone, Copy, Debug)]
struct Ending<'a> {
    units: &'a [UnitId],
    /// The main successor comes first.
    successors: &'a [UnitId],
    moved: &'a [SuccessorAssignment],
}

impl UnitChange {
    #[must_use]
    pub const fn name(&self) -> &'static str {
        match self {
            Self::Rename(..) => "rename",
            Self::Merge(..) => "merge",
            Self::Split(..) => "split",
            Self::Abolish(..) => "abolish",
        }
    }

    /// Units that end, or the one that gets a new name.
    fn renamed_or_ended_units(&self) -> &[UnitId] {
        match self {
            Self::Merge(units, _) => units,
            Self::Rename(unit, _) | Self::Split(unit, ..) | Self::Abolish(unit, _) => slice::from_ref(unit),
        }
    }

    /// A merger, a split or an abolition, all read as the same thing; none for a new name.
    fn as_ending(&self) -> Option<Ending<'_>> {
        let (successors, moved): (&[UnitId], &[SuccessorAssignment]) = match self {
            Self::Rename(..) => return None,
            Self::Merge(_, successor) | Self::Abolish(_, successor) => (slice::from_ref(successor), &[]),
            Self::Split(_, successors, moved) => (successors, moved),
        };
        Some(Ending { units: self.renamed_or_ended_units(), successors, moved })
    }

    fn successors(&self) -> &[UnitId] {
        self.as_ending().map_or(&[], |ending| ending.successors)
    }
}

impl<'a> Ending<'a> {
    fn main(&self) -> Result<&'a UnitId, RowError> {
        self.successors.first().ok_or_else(|| corrupt_row_error("a unit ends without a successor"))
    }

    /// Where everything goes that does not go to the main successor.
    fn successor_assignments(&self) -> BTreeMap<&'a MovedThing, &'a UnitId> {
        self.moved.iter().map(|moved| (&moved.what, &moved.to)).collect()
    }
}

/// A change that is not in effect yet.
#[derive(Clone, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub struct UnitChangeRow {
    #[n(0)]
    pub change: UnitChange,
    /// Takes effect on this date at the earliest.
    #[n(1)]
    pub from: UnixMillis,
    /// The decision that the change rests on 依据.
    #[n(2)]
    pub basis: String,
    #[n(3)]
    pub proposed_by: PrincipalId,
    #[n(4)]
    pub proposed_at: UnixMillis,
    /// Record of the proposal, by which an approval names it.
    #[n(5)]
    pub seq: RecordSeq,
    /// A new name never has one.
    #[n(6)]
    pub approval: Option<ProposalApproval>,
}

impl UnitChangeRow {
    /// The earliest time at which it takes effect; none while its approval is missing.
    #[must_use]
    pub fn effective_at(&self) -> Option<UnixMillis> {
        match &self.approval {
            Some(approval) => Some(approval.effective_at.max(self.from)),
            None => self.change.as_ending().is_none().then_some(self.from),
        }
    }

    /// The date is of the wall clock. The time for withdrawing is of the compliance clock, which an outage sets behind.
    fn is_due(&self, wall: UnixMillis, t: UnixMillis) -> bool {
        let is_final = match &self.approval {
            Some(approval) => approval.effective_at <= t,
            None => self.change.as_ending().is_none(),
        };
        self.from <= wall && is_final
    }
}

#[derive(Clone, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub struct ProposeUnitChange {
    #[n(0)]
    pub change: UnitChange,
    /// None means as soon as possible.
    #[n(1)]
    pub from: Option<UnixMillis>,
    /// The decision that the change rests on.
    #[n(2)]
    pub basis: String,
}

#[derive(Clone, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub struct ApproveUnitChange {
    /// Record of the proposal that the approver has read.
    #[n(0)]
    pub proposal: RecordSeq,
}

/// Withdraws a change before it takes effect.
#[derive(Clone, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub struct WithdrawUnitChange {
    #[n(0)]
    pub proposal: RecordSeq,
    #[n(1)]
    pub reason: String,
}

pub(crate) fn propose(decision: &mut Decision<'_>, command: &ProposeUnitChange) -> Result<RecordSeq, Stop> {
    let security = decision.authorize_agency_wide(Act::UnitPropose)?;
    check_required_field(msg!("the-basis"), &command.basis, Rule::B10)?;
    check_change(decision.rows, &command.change)?;
    let from = effective_time_or_now(command.from, decision.wall, msg!("unit-powers-would-have-moved"))?;
    let row = UnitChangeRow {
        change: command.change.clone(),
        from,
        basis: command.basis.clone(),
        proposed_by: security.id,
        proposed_at: decision.wall,
        seq: decision.next_seq(),
        approval: None,
    };
    UNIT_CHANGES.write(decision.rows, &row.seq, &row);
    let mut facts = facts!(..change_facts(&row), From = from, Basis = &row.basis);
    if let UnitChange::Rename(_, name) = &row.change {
        facts.insert(Fact::After, name.as_str().into());
    }
    Ok(decision.append_record(Act::UnitPropose, Rule::B10, Vec::new(), facts))
}

pub(crate) fn approve(decision: &mut Decision<'_>, command: &ApproveUnitChange) -> Result<RecordSeq, Stop> {
    let approver = decision.authorize_agency_wide(Act::UnitApprove)?;
    let mut row = read_waiting(decision.rows, command.proposal)?;
    if let Some(due) = row.effective_at() {
        let why = match &row.approval {
            Some(approval) => msg!("proposal-already-approved", approver = approval.approver, time = due),
            None => msg!("unit-rename-needs-no-approval", time = due),
        };
        refuse!(WrongState, Rule::B10, why, msg!("hint-withdraw-wrong-rename"));
    }
    let by = (approver, Act::UnitApprove);
    let same_person = msg!("unit-change-same-person");
    let approval =
        two_person::build_delayed_approval(decision, by, Step { by: &row.proposed_by, seq: row.seq }, same_person)?;
    let ProposalApproval { role, effective_at, .. } = *row.approval.insert(approval);
    UNIT_CHANGES.write(decision.rows, &row.seq, &row);
    let facts = facts!(..change_facts(&row), Role = role.name(), EffectiveAt = effective_at.max(row.from));
    Ok(decision.append_record(Act::UnitApprove, Rule::B10, Vec::new(), facts))
}

pub(crate) fn withdraw(decision: &mut Decision<'_>, command: &WithdrawUnitChange) -> Result<RecordSeq, Stop> {
    decision.authorize_agency_wide(Act::UnitWithdraw)?;
    check_required_field(msg!("the-reason"), &command.reason, Rule::G9)?;
    let row = read_waiting(decision.rows, command.proposal)?;
    Ok(remove_and_record_withdrawal(decision, &row, &command.reason))
}

pub(super) fn remove_and_record_withdrawal(
    decision: &mut Decision<'_>,
    row: &UnitChangeRow,
    reason: &str,
) -> RecordSeq {
    UNIT_CHANGES.remove(decision.rows, &row.seq);
    decision.append_record(Act::UnitWithdraw, Rule::B10, Vec::new(), facts!(..change_facts(row), ReasonGiven = reason))
}

fn read_waiting(rows: &(impl Rows + ?Sized), proposal: RecordSeq) -> Result<UnitChangeRow, Stop> {
    let found = UNIT_CHANGES.read(rows, &proposal)?;
    found.ok_or_else(|| Refusal::not_found(msg!("the-pending-unit-change", record = proposal)).into())
}

/// Every change that is not in effect yet, oldest first.
pub fn all_waiting(rows: &(impl Rows + ?Sized)) -> Result<Vec<UnitChangeRow>, RowError> {
    let found = UNIT_CHANGES.scan(rows, &(), None, limits::UNIT_CHANGES_MAX)?;
    Ok(found.into_iter().map(|(_, row)| row).collect())
}

/// Puts in effect what is due. Runs at every tick of the clock.
pub(crate) fn apply_due_changes(decision: &mut Decision<'_>) -> Result<(), Stop> {
    let t = clock::read(decision.rows)?.t;
    let due = all_waiting(decision.rows)?.into_iter().filter(|row| row.is_due(decision.wall, t)).take(PER_TICK);
    for row in due.collect::<Vec<_>>() {
        UNIT_CHANGES.remove(decision.rows, &row.seq);
        if let UnitChange::Rename(unit, name) = &row.change {
            rename_unit(decision, &row, unit, name)?;
        }
        if let Some(ending) = row.change.as_ending() {
            end_units(decision, &row, ending)?;
        }
    }
    Ok(())
}

fn rename_unit(decision: &mut Decision<'_>, row: &UnitChangeRow, id: &UnitId, name: &str) -> Result<(), Stop> {
    let mut unit = unit::read_live_or_ended(decision.rows, id)?;
    let facts = facts!(..change_facts(row), Before = unit.full_name.as_str(), After = name);
    let seq = decision.append_record(Act::UnitChange, Rule::B10, Vec::new(), facts);
    let before = std::mem::replace(&mut unit.full_name, name.to_owned());
    let former = FormerName { name: before, until: decision.wall, seq };
    UNIT_NAMES.write(decision.rows, &(id.clone(), seq), &former);
    UNITS.write(decision.rows, id, &unit);
    Ok(())
}

fn end_units(decision: &mut Decision<'_>, row: &UnitChangeRow, ending: Ending<'_>) -> Result<(), Stop> {
    let at = decision.wall;
    let seq = decision.next_seq();
    let main = ending.main()?;
    let named = ending.successor_assignments();
    let profile = unit::read_live_or_ended(decision.rows, main)?.profile;
    let (version, _) = newest_profile(decision.rows, &profile)?;
    let mut divided = Vec::new();
    for (what, to) in &named {
        divided.extend(move_case_or_device(decision, row, what, to)?);
    }
    let mut people = 0u64;
    for mut person in all_rows(&PRINCIPALS, &*decision.rows)? {
        // People who have left have no powers that could move. Their row keeps the old unit.
        if person.revoked_at.is_none() && person.unit.as_ref().is_some_and(|unit| ending.units.contains(unit)) {
            let to = named.get(&MovedThing::Person(person.id.clone())).copied().unwrap_or(main);
            person.unit = Some(to.clone());
            PRINCIPALS.write(decision.rows, &person.id, &person);
            people += 1;
        }
    }
    for id in ending.units {
        inherit_powers(decision.rows, id, main)?;
        let mut unit = unit::read_live_or_ended(decision.rows, id)?;
        let successors = ending.successors.to_vec();
        unit.ended = Some(UnitEnd { at, successors, seq, profile: profile.clone(), version });
        UNITS.write(decision.rows, id, &unit);
    }
    let mut facts = facts!(..change_facts(row), Count = people, At = at, Profile = format!("{profile}@{version}"));
    if !divided.is_empty() {
        facts.insert(Fact::Divided, divided.join("\n").into());
    }
    decision.append_record(Act::UnitChange, Rule::B10, Vec::new(), facts);
    Ok(())
}

/// Gives a named case or device its new unit, unless it has left the old one since the proposal. For a case, this also
/// gives the line that the record has of it. People move later, together with those who are not named.
fn move_case_or_device(
    decision: &mut Decision<'_>,
    row: &UnitChangeRow,
    what: &MovedThing,
    to: &UnitId,
) -> Result<Option<String>, Stop> {
    let ends = |rows: &dyn Rows, unit: &UnitId| -> Result<bool, Stop> {
        Ok(row.change.renamed_or_ended_units().contains(&unit::current_successor(rows, unit)?.id))
    };
    match what {
        MovedThing::Case(id) => {
            let mut case = case::read(decision.rows, &number::current_number(decision.rows, id)?)?;
            if ends(decision.rows, &case.unit)? {
                let receipt =
                    transfer::give_case_to_successor(decision, &mut case, to, as_transfer_steps(row)?, &row.basis)?;
                return Ok(Some(format!("{}@{}\t{to}\t{}", receipt.profile, receipt.version, case.id)));
            }
        }
        MovedThing::Device(id) => {
            let Some(device) = DEVICES.read(decision.rows, id)? else { return Ok(None) };
            if ends(decision.rows, &device.unit)? {
                device::units::change_unit(decision, device, to, None, None)?;
            }
        }
        MovedThing::Person(_) => {}
    }
    Ok(None)
}

/// The proposal and the approval, as the two steps by which a case changes hands.
fn as_transfer_steps(row: &UnitChangeRow) -> Result<(RoleStepRow, RoleStepRow), RowError> {
    let approval =
        row.approval.clone().ok_or_else(|| corrupt_row_error("a change that was not approved is in effect"))?;
    let proposed = RoleStepRow { by: row.proposed_by.clone(), role: Role::Security, at: row.proposed_at, seq: row.seq };
    let ProposalApproval { approver: by, role, at, seq, .. } = approval;
    Ok((proposed, RoleStepRow { by, role, at, seq }))
}

/// The main successor gets the powers of a unit, and those that the unit itself had from others.
fn inherit_powers(rows: &mut dyn Rows, from: &UnitId, main: &UnitId) -> Result<(), RowError> {
    for former in unit::former_units(rows, from)? {
        UNIT_FORMERS.remove(rows, &(from.clone(), former.clone()));
        UNIT_FORMERS.write(rows, &(main.clone(), former.clone()), &former);
    }
    UNIT_FORMERS.write(rows, &(main.clone(), from.clone()), from);
    Ok(())
}

/// Refuses a change that is not possible now.
fn check_change(rows: &(impl Rows + ?Sized), change: &UnitChange) -> Result<(), Stop> {
    if let UnitChange::Rename(unit, name) = change {
        check_required_field(msg!("the-unit-name"), name, Rule::B10)?;
        if unit::read_live(rows, unit)?.full_name == *name {
            return Err(Refusal::invalid(msg!("unit-name-already-used", unit)).into());
        }
    }
    if let Some(ending) = change.as_ending() {
        check_units(rows, change, ending)?;
        check_assignments(rows, ending)?;
    }
    refuse_conflicting_change(rows, change)
}

fn check_units(rows: &(impl Rows + ?Sized), change: &UnitChange, ending: Ending<'_>) -> Result<(), Stop> {
    let max = limits::UNITS_OF_CHANGE_MAX;
    let Ending { units, successors, .. } = ending;
    let least = if matches!(change, UnitChange::Split(..)) { 2 } else { 1 };
    if units.is_empty() || successors.len() < least || units.len() + successors.len() > max {
        let told = msg!("unit-change-unit-count", change = Message::term(change.name()), min = least, max);
        return Err(Refusal::invalid(told).into());
    }
    let mut seen = BTreeSet::new();
    for id in units.iter().chain(successors) {
        unit::read_live(rows, id)?;
        if !seen.insert(id) {
            return Err(Refusal::invalid(msg!("unit-change-duplicate-unit", unit = id)).into());
        }
    }
    let main = ending.main()?;
    let mut formers = unit::former_units(rows, main)?.len() + units.len();
    for id in units {
        formers += unit::former_units(rows, id)?.len();
    }
    if formers > max {
        let told = msg!("unit-too-many-predecessors", unit = main, count = formers, max);
        return Err(Refusal::invalid(told).into());
    }
    Ok(())
}

/// Everything that a split names must belong to the unit that ends, and go to one of its successors.
fn check_assignments(rows: &(impl Rows + ?Sized), Ending { units, successors, moved }: Ending<'_>) -> Result<(), Stop> {
    if moved.len() > limits::UNIT_MOVES_MAX {
        let max = limits::UNIT_MOVES_MAX;
        return Err(Refusal::invalid(msg!("unit-split-too-many-entries", max)).into());
    }
    let mut seen = BTreeSet::new();
    for SuccessorAssignment { what, to } in moved {
        if !successors.contains(to) {
            return Err(Refusal::invalid(msg!("unit-split-target-not-successor", entry = what, unit = to)).into());
        }
        if !seen.insert(what) {
            return Err(Refusal::invalid(msg!("entry-named-twice", entry = what)).into());
        }
        let unit = match what {
            MovedThing::Case(id) => Some(case::read(rows, id)?.unit),
            MovedThing::Device(id) => {
                Some(DEVICES.read(rows, id)?.ok_or_else(|| Refusal::not_found(msg!("the-device", device = id)))?.unit)
            }
            MovedThing::Person(id) => {
                PRINCIPALS
                    .read(rows, id)?
                    .ok_or_else(|| Refusal::not_found(msg!("the-principal", principal = id)))?
                    .unit
            }
        };
        let current = unit.as_ref().map(|unit| unit::current_successor(rows, unit)).transpose()?;
        if !current.as_ref().is_some_and(|current| units.contains(&current.id)) {
            let whose = current.map_or_else(|| msg!("the-whole-agency"), |unit| msg!("the-unit", unit = unit.id));
            refuse!(
                OutsideUnit,
                Rule::B10,
                msg!("unit-split-entry-outside", entry = what, owner = whose),
                msg!("hint-name-units-own-entries")
            );
        }
    }
    Ok(())
}

/// Only one change of a unit waits at a time, and no unit goes to one that is about to end. So the order in which
/// changes take effect makes no difference.
fn refuse_conflicting_change(rows: &(impl Rows + ?Sized), change: &UnitChange) -> Result<(), Stop> {
    let waiting = all_waiting(rows)?;
    let crosses = |row: &&UnitChangeRow| {
        let other = &row.change;
        let is_in = |unit: &UnitId| other.renamed_or_ended_units().contains(unit) || other.successors().contains(unit);
        let ends = |unit: &UnitId| other.as_ending().is_some_and(|ending| ending.units.contains(unit));
        change.renamed_or_ended_units().iter().any(is_in) || change.successors().iter().any(ends)
    };
    if let Some(row) = waiting.iter().find(crosses) {
        refuse!(
            WrongState,
            Rule::B10,
            msg!(
                "unit-change-already-pending",
                change = Message::term(row.change.name()),
                record = row.seq,
                proposer = row.proposed_by
            ),
            msg!("hint-await-or-withdraw-change", record = row.seq.0)
        );
    }
    if waiting.len() >= limits::UNIT_CHANGES_MAX {
        let max = limits::UNIT_CHANGES_MAX;
        return Err(Refusal::invalid(msg!("unit-changes-too-many-pending", max)).into());
    }
    Ok(())
}

/// The time from which something holds: now if none was given. Refuses one that has passed.
pub(crate) fn effective_time_or_now(
    given: Option<UnixMillis>,
    now: UnixMillis,
    what: Message,
) -> Result<UnixMillis, Refusal> {
    match given {
        Some(given) if given < now => refuse!(
            InvalidArgument,
            Rule::B10,
            msg!("effective-time-in-past", event = what, time = given),
            msg!("hint-omit-effective-date")
        ),
        given => Ok(given.unwrap_or(now)),
    }
}

fn change_facts(row: &UnitChangeRow) -> Facts {
    facts!(..change_facts_without_proposal(&row.change), Proposal = row.seq.0)
}

/// The facts of a change, also if it is refused. A list that is too long, which is one reason to refuse, is cut.
pub(crate) fn change_facts_without_proposal(change: &UnitChange) -> Facts {
    let lines = |units: &[UnitId]| {
        let names = units.iter().take(limits::UNITS_OF_CHANGE_MAX).map(UnitId::as_str);
        Value::from(names.collect::<Vec<_>>().join("\n"))
    };
    let mut facts = facts!(Way = change.name(), Unit = lines(change.renamed_or_ended_units()));
    let Some(Ending { successors, moved, .. }) = change.as_ending() else { return facts };
    if !successors.is_empty() {
        facts.insert(Fact::Successor, lines(successors));
    }
    if !moved.is_empty() {
        let told = moved
            .iter()
            .take(limits::UNIT_MOVES_MAX)
            .map(|moved| format!("{} {}", moved.to, moved.what.to_message().render_frozen_wording()));
        facts.insert(Fact::Moved, told.collect::<Vec<_>>().join("\n").into());
    }
    facts
}

fn corrupt_row_error(detail: &str) -> RowError {
    RowError::Corrupt { table: UNIT_CHANGES.name, detail: detail.to_owned() }
}
