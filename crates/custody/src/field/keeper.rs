//! Custodians 保管人: each unit names one responsible person, and deputies with dates. Some regulations also want one
//! person for each device. Once somebody is named, others with the role of custodian can no longer do the custodian's
//! steps.

use strongroom_profile::{Source, act::Act, topic::Topic};
use strongroom_types::{
    DeviceId, PrincipalId, RecordSeq, Refusal, Role, UnitId, UnixMillis, limits, msg,
    rows::{Rows, Table},
};

use crate::{
    base::{
        record::{Fact, Facts},
        step::Stop,
    },
    field::device::{
        self,
        row::{DeviceCustodyRow, DeviceEvent},
    },
    registers::{
        access::{self, PrincipalRow, require_within_unit},
        decision::Decision,
        equipment::DEVICES,
        unit,
    },
    rulebook::in_force,
};

pub const KEEPERS: Table<UnitId, CustodiansRow> = Table::new(48, "keepers");

/// Custodians and deputies of a unit, current and future.
#[derive(Clone, Debug, Default, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub struct CustodiansRow {
    /// Terms that have ended are removed; the ledger still has them.
    #[n(0)]
    pub terms: Vec<CustodianTerm>,
}

#[derive(Clone, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub struct CustodianTerm {
    #[n(0)]
    pub principal: PrincipalId,
    #[n(1)]
    pub from: UnixMillis,
    /// A deputy's term has an end. A custodian's term ends when the next one begins.
    #[n(2)]
    pub until: Option<UnixMillis>,
    #[n(3)]
    pub seq: RecordSeq,
}

/// Names the custodian or a deputy of a unit, or the custodian of one device.
#[derive(Clone, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub struct NameKeeper {
    #[n(0)]
    pub unit: UnitId,
    /// Only for this device.
    #[n(1)]
    pub device: Option<DeviceId>,
    #[n(2)]
    pub principal: PrincipalId,
    /// None means at once.
    #[n(3)]
    pub from: Option<UnixMillis>,
    /// Given for a deputy, and only then.
    #[n(4)]
    pub until: Option<UnixMillis>,
}

impl CustodiansRow {
    /// The custodian who is responsible at `at`.
    #[must_use]
    pub fn custodian_at(&self, at: UnixMillis) -> Option<&CustodianTerm> {
        let begun = self.terms.iter().filter(|term| term.until.is_none() && term.from <= at);
        begun.max_by_key(|term| (term.from, term.seq))
    }

    pub fn deputies_at(&self, at: UnixMillis) -> impl Iterator<Item = &CustodianTerm> {
        self.terms.iter().filter(move |term| term.from <= at && term.until.is_some_and(|until| at < until))
    }

    /// Terms of this person that run at `at` or begin later.
    pub fn current_and_future_terms_of(
        &self,
        person: &PrincipalId,
        at: UnixMillis,
    ) -> impl Iterator<Item = &CustodianTerm> {
        let custodian = self.custodian_at(at).map(|term| term.seq);
        self.terms.iter().filter(move |term| {
            let matters = match term.until {
                Some(until) => at < until,
                None => term.from > at || Some(term.seq) == custodian,
            };
            matters && term.principal == *person
        })
    }

    /// Removes terms that no longer matter at `at`.
    fn remove_ended_terms(&mut self, at: UnixMillis) {
        let custodian = self.custodian_at(at).map(|term| term.seq);
        self.terms.retain(|term| match term.until {
            Some(until) => at < until,
            None => term.from > at || Some(term.seq) == custodian,
        });
    }
}

pub(crate) fn appoint_custodian(decision: &mut Decision<'_>, command: &NameKeeper) -> Result<RecordSeq, Stop> {
    let head = decision.authorize(Act::KeeperName)?;
    require_within_unit(&head, &command.unit)?;
    unit::read_live_or_ended(decision.rows, &command.unit)?;
    let rule = in_force::unit_citation_for_topic(decision.rows, &command.unit, Topic::Custodian)?;
    check_may_be_custodian(decision.rows, &command.principal, &command.unit)?;
    let from = checked_term_start(command, decision.wall, &rule)?;
    let mut facts = appointment_facts(command, from);
    match &command.device {
        Some(device) => set_device_custodian(decision, command, device, head.id)?,
        None => add_unit_custodian_term(decision, command, from)?,
    }
    facts.insert(Fact::Role, if command.until.is_some() { "deputy" } else { "custodian" }.into());
    Ok(decision.append_record(Act::KeeperName, &rule, Vec::new(), facts))
}

fn add_unit_custodian_term(decision: &mut Decision<'_>, command: &NameKeeper, from: UnixMillis) -> Result<(), Stop> {
    let mut row = KEEPERS.read(decision.rows, &command.unit)?.unwrap_or_default();
    row.remove_ended_terms(decision.wall);
    if row.terms.len() >= limits::KEEPER_TERMS_MAX {
        return Err(Refusal::invalid(msg!("custodian-too-many-terms", max = limits::KEEPER_TERMS_MAX)).into());
    }
    let seq = decision.next_seq();
    row.terms.push(CustodianTerm { principal: command.principal.clone(), from, until: command.until, seq });
    KEEPERS.write(decision.rows, &command.unit, &row);
    Ok(())
}

/// Names the custodian of one device (R-004-9). This takes effect at once and has no end date.
fn set_device_custodian(
    decision: &mut Decision<'_>,
    command: &NameKeeper,
    id: &DeviceId,
    by: PrincipalId,
) -> Result<(), Stop> {
    if command.from.is_some() || command.until.is_some() {
        return Err(Refusal::invalid(msg!("device-custodian-term-not-allowed")).into());
    }
    let device = DEVICES.read(decision.rows, id)?.ok_or_else(|| Refusal::not_found(msg!("the-device", device = id)))?;
    if !unit::is_same_unit(&*decision.rows, &device.unit, &command.unit)? {
        return Err(Refusal::invalid(msg!("device-in-other-unit", device = id, unit = device.unit)).into());
    }
    let mut custody = device::read_custody_row(decision.rows, id)?;
    custody.custodian = Some(command.principal.clone());
    device::append_plain_entry(decision, id, &mut custody, Some(by), DeviceEvent::Custodian(command.principal.clone()));
    device::write_custody_row(decision.rows, id, &custody);
    Ok(())
}

/// Refuses a custodian's step with this device if somebody else was named for it.
/// Refuses with `NOT_YOUR_STEP` where another person was named.
pub(crate) fn refuse_if_other_custodian_named(
    rows: &(impl Rows + ?Sized),
    who: &PrincipalRow,
    unit: &UnitId,
    custody: &DeviceCustodyRow,
    now: UnixMillis,
) -> Result<(), Stop> {
    let keepers = KEEPERS.read(rows, unit)?.unwrap_or_default();
    let custodian = custody.custodian.as_ref().or_else(|| keepers.custodian_at(now).map(|term| &term.principal));
    let Some(custodian) = custodian else { return Ok(()) };
    if *custodian == who.id || keepers.deputies_at(now).any(|term| term.principal == who.id) {
        return Ok(());
    }
    refuse!(
        NotYourStep,
        &in_force::unit_citation_for_topic(rows, unit, Topic::Custodian)?,
        msg!("device-wrong-custodian", person = who.id, custodian),
        msg!("hint-ask-custodian-or-deputy", custodian)
    )
}

pub(crate) fn check_may_be_custodian(rows: &(impl Rows + ?Sized), id: &PrincipalId, unit: &UnitId) -> Result<(), Stop> {
    let row =
        access::read_principal(rows, id)?.ok_or_else(|| Refusal::not_found(msg!("the-principal", principal = id)))?;
    require_within_unit(&row, unit)?;
    access::refuse_leaving_person(rows, id)?;
    if row.revoked_at.is_some() || !row.roles.contains(&Role::Custodian) {
        refuse!(
            InvalidArgument,
            &in_force::unit_citation_for_topic(rows, unit, Topic::Custodian)?,
            msg!("custodian-role-missing", person = id),
            msg!("hint-register-custodian")
        );
    }
    Ok(())
}

/// A custodian answers for nothing that happened before they were named, so a term cannot begin in the past.
fn checked_term_start(command: &NameKeeper, now: UnixMillis, rule: &Source) -> Result<UnixMillis, Refusal> {
    let from = command.from.unwrap_or(now);
    if from < now {
        refuse!(
            InvalidArgument,
            rule,
            msg!("custodian-term-starts-in-past", start = from),
            msg!("hint-omit-term-start")
        );
    }
    match command.until {
        Some(until) if until <= from => Err(Refusal::invalid(msg!("deputy-term-times-reversed"))),
        Some(_) | None => Ok(from),
    }
}

fn appointment_facts(command: &NameKeeper, from: UnixMillis) -> Facts {
    let mut facts = facts!(Unit = &command.unit, Principal = &command.principal, From = from);
    facts.extend(Fact::ValidUntil.pair_with_value_if_some(command.until));
    facts.extend(Fact::Device.pair_with_value_if_some(command.device.as_ref()));
    facts
}
