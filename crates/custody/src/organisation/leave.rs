//! People leave 离岗 (requirements B10, R-000-3): at a date their access ends, and a successor takes over their posts.
//! Their past acts keep their name.
//!
//! ```text
//!  leave(security: date, successor) ──▶ noted ──tick at the date──▶ left
//!                                         └──stay──▶ (as before)
//! ```
//! A person cannot leave who still holds a device or owes recordings, must sign a disposal, or is the only one to hold
//! a role that decides. The successor gets the posts that name a person: custodian and deputy. Requests need no
//! successor: they name a role, and anybody else with that role can decide them. Mandates that the person holds or lent
//! end with their access, and the record lists them.

use strongroom_profile::act::Act;
use strongroom_types::{
    BatchId, DeviceId, Message, PrincipalId, RecordSeq, Refusal, RemovalId, RequestId, Role, Rule, UnitId, UnixMillis,
    msg,
    rows::{RowError, Rows, Table},
};

use crate::{
    base::{
        check::{all_rows, check_required_field},
        clock,
        record::Fact,
        scan::for_each_row,
        step::{RoleStepRow, Stop},
    },
    disposal::{
        BatchState, DISPOSALS, ExecutionRow,
        removal::{REMOVALS, RemovalState},
    },
    field::{
        clearance,
        device::{
            self, add_findings_fact,
            row::{DeviceEvent, Tie},
        },
        keeper::{CustodianTerm, KEEPERS},
        notice_list,
    },
    item::unit_of,
    keeping::transfer::check_rights_over_item_of_unit,
    organisation::{place, unit_change::effective_time_or_now},
    registers::{
        access::{
            self, DepartedRow, LEAVES, LeaveRow, PRINCIPALS, PrincipalRow, pending_leave, refuse_leaving_person,
            require_different_person, require_within_unit,
        },
        decision::Decision,
        equipment::DEVICES,
        unit::UNITS,
    },
    request::{
        self, REQUESTS, RequestState,
        mandate::{self, Mandate, MandateEnd},
    },
};

/// People who are about to leave, by date.
pub const LEAVES_DUE: Table<(UnixMillis, PrincipalId), PrincipalId> = Table::new(81, "leaves_due");

/// One tick ends the access of at most this many people; the next tick goes on.
const PER_TICK: usize = 16;

/// Roles that decide something. The only person who holds such a role cannot leave.
const OFFICES: [Role; 8] = [
    Role::Custodian,
    Role::UnitHead,
    Role::Legal,
    Role::Archivist,
    Role::Approver,
    Role::Head,
    Role::Security,
    Role::Secrecy,
];

/// Registers the date on which a person leaves.
#[derive(Clone, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub struct LeavePrincipal {
    #[n(0)]
    pub person: PrincipalId,
    /// None means at once.
    #[n(1)]
    pub on: Option<UnixMillis>,
    /// Takes over their posts.
    #[n(2)]
    pub to: PrincipalId,
    #[n(3)]
    pub reason: String,
}

/// Cancels a leave before its date.
#[derive(Clone, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub struct StayPrincipal {
    #[n(0)]
    pub person: PrincipalId,
    #[n(1)]
    pub reason: String,
}

pub(crate) fn schedule_departure(decision: &mut Decision<'_>, command: &LeavePrincipal) -> Result<RecordSeq, Stop> {
    let security = decision.authorize(Act::PrincipalLeave)?;
    check_required_field(msg!("the-reason"), &command.reason, Rule::B10)?;
    let person = access::read_active_principal(decision, &command.person)?;
    access::check_rights_over_unit_or_agency(&security, person.unit.as_ref())?;
    place::refuse_console_revoking_privileged(decision, &person)?;
    let on = check_leave_and_resolve_date(decision.rows, &security.id, &person, command, decision.wall)?;
    let seq = decision.next_seq();
    let noted = RoleStepRow { by: security.id, role: Role::Security, at: decision.wall, seq };
    let row = LeaveRow {
        person: person.id.clone(),
        to: command.to.clone(),
        on,
        reason: command.reason.clone(),
        noted,
        left: None,
    };
    LEAVES.write(decision.rows, &row.person, &row);
    LEAVES_DUE.write(decision.rows, &(on, row.person.clone()), &row.person);
    let facts = facts!(Principal = &row.person, Receiver = &row.to, EffectiveAt = on, ReasonGiven = &row.reason);
    decision.append_record(Act::PrincipalLeave, Rule::B10, Vec::new(), facts);
    Ok(seq)
}

pub(crate) fn cancel_departure(decision: &mut Decision<'_>, command: &StayPrincipal) -> Result<RecordSeq, Stop> {
    let security = decision.authorize(Act::PrincipalLeave)?;
    check_required_field(msg!("the-reason"), &command.reason, Rule::G9)?;
    let person = access::read_active_principal(decision, &command.person)?;
    access::check_rights_over_unit_or_agency(&security, person.unit.as_ref())?;
    let row = pending_leave(decision.rows, &command.person)?
        .ok_or_else(|| Refusal::not_found(msg!("the-leave-date", person = command.person)))?;
    LEAVES.remove(decision.rows, &row.person);
    LEAVES_DUE.remove(decision.rows, &(row.on, row.person.clone()));
    let facts = facts!(Principal = &row.person, State = "stays", ReasonGiven = &command.reason);
    Ok(decision.append_record(Act::PrincipalLeave, Rule::B10, Vec::new(), facts))
}

/// Checks that this person can leave and name that successor. Gives the date.
fn check_leave_and_resolve_date(
    rows: &(impl Rows + ?Sized),
    by: &PrincipalId,
    person: &PrincipalRow,
    command: &LeavePrincipal,
    now: UnixMillis,
) -> Result<UnixMillis, Stop> {
    require_different_person(by, &person.id, msg!("leave-recorded-by-self"))?;
    require_different_person(&person.id, &command.to, msg!("leave-successor-same-person"))?;
    let on = effective_time_or_now(command.on, now, msg!("leave-date-in-past"))?;
    if let Some(row) = pending_leave(rows, &person.id)? {
        refuse!(
            WrongState,
            Rule::B10,
            msg!("leave-already-recorded", person = person.id, date = row.on, record = row.noted.seq),
            msg!("hint-cancel-leave-first", person = person.id)
        );
    }
    clearance::require_nothing_owed(rows, &person.id, Message::term("leave"))?;
    let tasks = open_tasks(rows, person)?;
    if let Some(batch) = tasks.batches.first() {
        refuse!(
            WrongState,
            Rule::C4,
            msg!("leave-blocked-by-disposal", person = person.id, batch),
            msg!("hint-sign-disposal-before-leaving")
        );
    }
    if let Some(removal) = tasks.removals.first() {
        refuse!(
            WrongState,
            Rule::B10,
            msg!("leave-blocked-by-removal", person = person.id, removal),
            msg!("hint-close-removal-before-leaving")
        );
    }
    if let Some(other) = tasks.successor_of.first() {
        refuse!(
            WrongState,
            Rule::B10,
            msg!("leave-person-is-successor", predecessor = other, person = person.id),
            msg!("hint-name-another-successor", predecessor = other)
        );
    }
    check_successor(rows, person, &command.to, &tasks)?;
    refuse_last_holder_of_role(rows, person)?;
    Ok(on)
}

/// The successor must have access, cover the same unit, and hold the role that the posts need.
fn check_successor(
    rows: &(impl Rows + ?Sized),
    person: &PrincipalRow,
    id: &PrincipalId,
    tasks: &Tasks,
) -> Result<(), Stop> {
    let known = access::read_principal(rows, id)?.filter(|known| known.revoked_at.is_none());
    let to = known.ok_or_else(|| Refusal::not_found(msg!("the-unrevoked-principal", principal = id)))?;
    refuse_leaving_person(rows, id)?;
    match &person.unit {
        Some(unit) => require_within_unit(&to, unit)?,
        None => access::require_agency_wide(&to)?,
    }
    let posts = !tasks.posts.is_empty() || !tasks.device_posts.is_empty();
    if posts && !to.roles.contains(&Role::Custodian) {
        let what = msg!("to-take-over-custodian-posts", person = person.id);
        return Err(access::role_refusal(&to, what.clone(), &[Role::Custodian], Rule::C5).into());
    }
    Ok(())
}

/// Refuses if nobody else holds a role that decides: what waits for this role would wait for ever.
fn refuse_last_holder_of_role(rows: &(impl Rows + ?Sized), person: &PrincipalRow) -> Result<(), Stop> {
    let mut empty: Vec<Role> = OFFICES.into_iter().filter(|role| person.roles.contains(role)).collect();
    for other in all_rows(&PRINCIPALS, rows)? {
        if empty.is_empty() {
            return Ok(());
        }
        if other.id == person.id || other.revoked_at.is_some() || pending_leave(rows, &other.id)?.is_some() {
            continue;
        }
        if other.unit.is_none() || other.unit == person.unit {
            empty.retain(|role| !other.roles.contains(role));
        }
    }
    let Some(role) = empty.first() else { return Ok(()) };
    let place = person.unit.as_ref().map_or_else(|| msg!("the-whole-agency"), |unit| msg!("the-unit", unit));
    refuse!(
        WrongState,
        Rule::B10,
        msg!("leave-last-role-holder", person = person.id, role = Message::term(role), scope = place),
        msg!("hint-register-role-replacement", role)
    )
}

/// Ends the access of people whose date has come. Runs at every tick of the clock.
pub(crate) fn apply_due_leaves(decision: &mut Decision<'_>) -> Result<(), Stop> {
    // The date is of the wall clock. An outage sets the compliance clock behind for good: by that, access would last
    // longer.
    let now = decision.wall;
    for (_, person) in LEAVES_DUE.scan(decision.rows, &(), None, PER_TICK)? {
        let corrupt = || RowError::Corrupt { table: LEAVES.name, detail: format!("{person} is due and not there") };
        let row = LEAVES.read(decision.rows, &person)?.ok_or_else(corrupt)?;
        if row.on > now {
            break;
        }
        LEAVES_DUE.remove(decision.rows, &(row.on, person.clone()));
        end_access_and_hand_over(decision, row)?;
    }
    Ok(())
}

/// Ends the access even if something has come up since the leave was registered; that becomes a finding.
fn end_access_and_hand_over(decision: &mut Decision<'_>, mut row: LeaveRow) -> Result<(), Stop> {
    let corrupt = || RowError::Corrupt { table: PRINCIPALS.name, detail: format!("{} is not there", row.person) };
    let mut person = PRINCIPALS.read(decision.rows, &row.person)?.ok_or_else(corrupt)?;
    let mut findings = Vec::new();
    if clearance::device_ties_of_person(decision.rows, &row.person)?
        .iter()
        .any(|(_, tie)| tie.is_outstanding_obligation())
    {
        findings.push("DEVICES_OUTSTANDING".to_owned());
    }
    let stands = PRINCIPALS.read(decision.rows, &row.to)?.is_some_and(|to| to.revoked_at.is_none());
    let mut posts = 0;
    let mut devices = 0;
    if stands {
        posts = hand_over_posts(decision, &row)?;
        devices = hand_over_device_custodian_posts(decision, &row)?;
    } else {
        findings.push("SUCCESSOR_GONE".to_owned());
    }
    if let (Some(unit), false) = (&person.unit, findings.is_empty()) {
        notice_list::add_notice(decision, unit, &findings.join(" "), None, None)?;
    }
    if person.revoked_at.is_none() {
        person.revoked_at = Some(decision.wall);
        PRINCIPALS.write(decision.rows, &row.person, &person);
    }
    let mut facts = facts!(
        Principal = &row.person,
        Key = person.key.as_bytes().as_slice(),
        Receiver = &row.to,
        Count = posts + devices,
        Proposal = row.noted.seq.0
    );
    add_findings_fact(&mut facts, &findings);
    let ended = mandate::mandates_ending_with_leaver(decision.rows, &row.person, decision.wall)?;
    if !ended.is_empty() {
        let line = |(holder, mandate): &(PrincipalId, Mandate)| format!("{holder} {}", mandate.seq);
        facts.insert(Fact::MandatesEnded, ended.iter().map(line).collect::<Vec<_>>().join("\n").into());
    }
    let seq = decision.append_record(Act::PrincipalLeft, Rule::B10, Vec::new(), facts);
    for (holder, mandate) in &ended {
        let by = row.noted.by.clone();
        let reason = row.reason.clone();
        mandate::mark_revoked(decision.rows, holder, mandate.seq, MandateEnd { by, at: decision.wall, reason, seq })?;
    }
    let mandates = ended.len() as u64;
    row.left = Some(DepartedRow { at: decision.wall, seq, posts, devices, findings, mandates });
    LEAVES.write(decision.rows, &row.person, &row);
    Ok(())
}

fn hand_over_posts(decision: &mut Decision<'_>, row: &LeaveRow) -> Result<u64, Stop> {
    let now = decision.wall;
    let seq = decision.next_seq();
    let mut moved = 0;
    for unit in all_rows(&UNITS, &*decision.rows)? {
        let Some(mut keepers) = KEEPERS.read(decision.rows, &unit.id)? else { continue };
        let held: Vec<_> = keepers.current_and_future_terms_of(&row.person, now).cloned().collect();
        if held.is_empty() {
            continue;
        }
        keepers.terms.retain(|term| !held.contains(term));
        for term in &held {
            keepers.terms.push(CustodianTerm {
                principal: row.to.clone(),
                from: term.from.max(now),
                until: term.until,
                seq,
            });
        }
        moved += held.len() as u64;
        KEEPERS.write(decision.rows, &unit.id, &keepers);
    }
    Ok(moved)
}

fn hand_over_device_custodian_posts(decision: &mut Decision<'_>, row: &LeaveRow) -> Result<u64, Stop> {
    let mut moved = 0;
    for id in devices_with_custodian(&*decision.rows, &row.person)? {
        let mut custody = device::read_custody_row(decision.rows, &id)?;
        custody.custodian = Some(row.to.clone());
        device::append_plain_entry(decision, &id, &mut custody, None, DeviceEvent::Custodian(row.to.clone()));
        device::write_custody_row(decision.rows, &id, &custody);
        moved += 1;
    }
    Ok(moved)
}

/// Devices that name this person as their own custodian.
fn devices_with_custodian(rows: &(impl Rows + ?Sized), person: &PrincipalId) -> Result<Vec<DeviceId>, Stop> {
    let mut kept = Vec::new();
    for row in all_rows(&DEVICES, rows)? {
        if device::read_custody_row(rows, &row.id)?.custodian.as_ref() == Some(person) {
            kept.push(row.id);
        }
    }
    Ok(kept)
}

/// Open tasks that name a person.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Tasks {
    /// Devices that they hold, lost, or owe recordings on.
    pub devices: Vec<(DeviceId, Tie)>,
    /// Posts as custodian or deputy, current and future.
    pub posts: Vec<(UnitId, CustodianTerm)>,
    /// Mandates that they hold, and those that they lent, each with its holder. They end with the access.
    pub mandates: Vec<(PrincipalId, Mandate)>,
    /// Devices that name them as their own custodian.
    pub device_posts: Vec<DeviceId>,
    /// Disposals that they supervise and have not signed.
    pub batches: Vec<BatchId>,
    /// Removals that they must execute, or that they supervise and have not signed.
    pub removals: Vec<RemovalId>,
    /// People who leave and named them as successor.
    pub successor_of: Vec<PrincipalId>,
}

pub fn open_tasks(rows: &(impl Rows + ?Sized), person: &PrincipalRow) -> Result<Tasks, Stop> {
    let id = &person.id;
    let now = clock::read(rows)?.wall;
    let mut tasks = Tasks {
        devices: clearance::device_ties_of_person(rows, id)?,
        device_posts: devices_with_custodian(rows, id)?,
        mandates: mandate::mandates_ending_with_leaver(rows, id, now)?,
        ..Tasks::default()
    };
    for unit in all_rows(&UNITS, rows)? {
        if let Some(keepers) = KEEPERS.read(rows, &unit.id)? {
            tasks
                .posts
                .extend(keepers.current_and_future_terms_of(id, now).map(|term| (unit.id.clone(), term.clone())));
        }
    }
    for_each_row(&DISPOSALS, rows, |batch| {
        if let (BatchState::Executed, Some(execution)) = (&batch.state, &batch.execution) {
            let signed = execution.signatures.iter().any(|step| step.by == *id);
            if execution.supervisors.contains(id) && !signed && batch.series.is_none() {
                tasks.batches.push(batch.id);
            }
        }
        Ok(())
    })?;
    for_each_row(&REMOVALS, rows, |removal| {
        let unsigned = |execution: &ExecutionRow| {
            execution.supervisors.contains(id) && execution.signatures.iter().all(|step| step.by != *id)
        };
        let signs = removal.state == RemovalState::Executed && removal.execution.as_deref().is_some_and(unsigned);
        if signs || (removal.is_open() && removal.executor == *id) {
            tasks.removals.push(removal.id);
        }
        Ok(())
    })?;
    for row in all_rows(&LEAVES, rows)? {
        if row.to == *id && row.left.is_none() {
            tasks.successor_of.push(row.person);
        }
    }
    Ok(tasks)
}

/// Pending requests that this person could decide now. Others with the role can too.
pub fn decidable_requests(rows: &(impl Rows + ?Sized), person: &PrincipalRow) -> Result<Vec<RequestId>, Stop> {
    let mut found = Vec::new();
    for_each_row(&REQUESTS, rows, |row| {
        let spoken = row.approvals.iter().any(|approval| approval.approver == person.id);
        if row.state != RequestState::Pending || row.requester == person.id || spoken {
            return Ok(());
        }
        let given: Vec<_> = row.approvals.iter().map(|approval| approval.role).collect();
        let open = request::act_rule_of_request(rows, &row)?.approvers.roles_still_needed(&given);
        if open.iter().any(|role| person.roles.contains(role)) && has_rights_over_items(rows, person, &row.items)? {
            found.push(row.id);
        }
        Ok(())
    })?;
    Ok(found)
}

fn has_rights_over_items(
    rows: &(impl Rows + ?Sized),
    person: &PrincipalRow,
    items: &[strongroom_types::ItemId],
) -> Result<bool, Stop> {
    for id in items {
        let Some(unit) = unit_of(rows, *id)? else { continue };
        match check_rights_over_item_of_unit(rows, person, *id, &unit) {
            Ok(()) => {}
            Err(Stop::Refused(_)) => return Ok(false),
            Err(error @ Stop::Rows(_)) => return Err(error),
        }
    }
    Ok(true)
}

/// Why a leave would be refused now; none if it would not. Nothing is written.
pub fn preview_refusal(
    rows: &(impl Rows + ?Sized),
    by: &PrincipalId,
    command: &LeavePrincipal,
) -> Result<Option<Refusal>, Stop> {
    let known = access::read_principal(rows, &command.person)?.filter(|known| known.revoked_at.is_none());
    let person =
        known.ok_or_else(|| Refusal::not_found(msg!("the-unrevoked-principal", principal = command.person)))?;
    match check_leave_and_resolve_date(rows, by, &person, command, clock::read(rows)?.wall) {
        Ok(_) => Ok(None),
        Err(Stop::Refused(refusal)) => Ok(Some(refusal)),
        Err(error @ Stop::Rows(_)) => Err(error),
    }
}
