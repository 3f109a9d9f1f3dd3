//! Finds the caller and checks their role: the first check of every act.

use std::collections::BTreeSet;

use strongroom_profile::act::Act;
use strongroom_types::{
    Cite, Joint, KeyHash, Message, PrincipalId, Reason, RecordSeq, Refusal, Role, Rule, UnitId, UnixMillis, msg,
    rows::{RowError, Rows, Table},
};

use crate::{
    base::step::{RoleStepRow, Stop},
    registers::{
        decision::{Decision, principal_of_key},
        login::{self, LOGINS},
        unit,
    },
};

pub const PRINCIPALS: Table<PrincipalId, PrincipalRow> = Table::new(1, "principals");

/// The principal that a key belongs to: that of a certificate, or of a login.
pub const PRINCIPALS_BY_KEY: Table<KeyHash, PrincipalId> = Table::new(2, "principals_by_key");

/// People who leave or have left.
pub const LEAVES: Table<PrincipalId, LeaveRow> = Table::new(80, "leaves");

#[derive(Clone, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub struct PrincipalRow {
    #[n(0)]
    pub id: PrincipalId,
    #[n(1)]
    pub key: KeyHash,
    #[n(2)]
    pub roles: Vec<Role>,
    /// Its unit; none means the whole agency.
    #[n(3)]
    pub unit: Option<UnitId>,
    /// When access ended.
    #[n(4)]
    pub revoked_at: Option<UnixMillis>,
    /// Units that its unit succeeded: looked up with the principal, never stored with it.
    #[cbor(skip)]
    pub formers: BTreeSet<UnitId>,
}

impl PrincipalRow {
    /// Whether its rights reach subjects of `unit`: its own, or one that its own succeeded.
    #[must_use]
    pub fn covers_unit(&self, unit: &UnitId) -> bool {
        self.unit.as_ref().is_none_or(|own| own == unit || self.formers.contains(unit))
    }

    /// Whether it is a person, and not only a station, a console or another system.
    #[must_use]
    pub fn is_person(&self) -> bool {
        self.roles.iter().any(|role| role.is_person())
    }

    /// The role that lets this principal do `act`. Ask only after [`authorize`] for the same act.
    pub(crate) fn role_for(&self, act: Act) -> Role {
        let able = |role: &Role| act.roles().contains(role);
        self.roles.iter().copied().find(able).expect("`authorize` refuses whoever has no role for the act")
    }
}

/// Somebody who leaves, or has left.
#[derive(Clone, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub struct LeaveRow {
    #[n(0)]
    pub person: PrincipalId,
    /// The person who has their posts afterwards.
    #[n(1)]
    pub to: PrincipalId,
    #[n(2)]
    pub on: UnixMillis,
    #[n(3)]
    pub reason: String,
    #[n(4)]
    pub noted: RoleStepRow,
    /// The end of their access; none before the date.
    #[n(5)]
    pub left: Option<DepartedRow>,
}

/// The end of somebody's access at the date.
#[derive(Clone, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub struct DepartedRow {
    #[n(0)]
    pub at: UnixMillis,
    #[n(1)]
    pub seq: RecordSeq,
    /// Posts of custodians and deputies that went to the successor.
    #[n(2)]
    pub posts: u64,
    /// Devices that did.
    #[n(3)]
    pub devices: u64,
    /// Findings, such as `DEVICES_OUTSTANDING`.
    #[n(4)]
    pub findings: Vec<String>,
    /// Mandates that they held or lent, and that ended.
    #[n(5)]
    pub mandates: u64,
}

/// The principal whose key this is, where it may do `act`.
/// Refuses with `UNKNOWN_PRINCIPAL`, `PRINCIPAL_REVOKED` or `ROLE_NOT_ALLOWED`.
pub fn authorize(rows: &(impl Rows + ?Sized), key: &KeyHash, act: Act) -> Result<PrincipalRow, Stop> {
    let roles = act.roles();
    let principal = identify_principal(rows, key)?;
    if principal.roles.iter().any(|role| roles.contains(role)) {
        Ok(principal)
    } else {
        Err(role_refusal(&principal, Message::term(act.name()), roles, Rule::C5).into())
    }
}

/// The principal whose key this is, revoked ones refused.
/// Refuses with `UNKNOWN_PRINCIPAL`, `PRINCIPAL_REVOKED` or `LOGIN_ENDED`.
pub fn identify_principal(rows: &(impl Rows + ?Sized), key: &KeyHash) -> Result<PrincipalRow, Stop> {
    let id = PRINCIPALS_BY_KEY.read(rows, key)?.ok_or_else(|| unknown_key_refusal(key))?;
    let principal = read_principal(rows, &id)?.ok_or_else(|| unknown_key_refusal(key))?;
    if principal.key != *key {
        let login = LOGINS.read(rows, key)?.ok_or_else(|| replaced_key_refusal(&id, key))?;
        if principal.revoked_at.is_some() || !login::is_valid(rows, &login)? {
            return Err(login::ended_refusal().into());
        }
    }
    match principal.revoked_at {
        None => Ok(principal),
        Some(at) => refuse!(
            PrincipalRevoked,
            Rule::C5,
            msg!("principal-access-ended", principal = id, time = at),
            msg!("hint-register-new-principal")
        ),
    }
}

/// The principal of this name with everything that its rights reach, revoked or not.
pub fn read_principal(rows: &(impl Rows + ?Sized), id: &PrincipalId) -> Result<Option<PrincipalRow>, RowError> {
    let Some(mut row) = PRINCIPALS.read(rows, id)? else { return Ok(None) };
    if let Some(unit) = &row.unit {
        row.formers = unit::former_units(rows, unit)?;
    }
    Ok(Some(row))
}

/// Whether this principal is another system. What a system says opens no footage to anybody.
pub fn is_external_system(rows: &(impl Rows + ?Sized), id: &PrincipalId) -> Result<bool, RowError> {
    Ok(PRINCIPALS.read(rows, id)?.is_some_and(|row| row.roles.contains(&Role::System)))
}

/// `UNKNOWN_PRINCIPAL`, for a key that was never registered.
#[must_use]
pub fn unknown_key_refusal(key: &KeyHash) -> Refusal {
    Refusal::new(
        Reason::UnknownPrincipal,
        Rule::C5,
        msg!("principal-key-unregistered", key = key.short()),
        msg!("hint-register-certificate"),
    )
}

fn replaced_key_refusal(id: &PrincipalId, key: &KeyHash) -> Refusal {
    Refusal::new(
        Reason::UnknownPrincipal,
        Rule::C5,
        msg!("principal-key-replaced", key = key.short(), principal = id),
        msg!("hint-use-latest-certificate"),
    )
}

/// Refuses a subject outside the principal's unit (`OUTSIDE_UNIT`).
pub fn require_within_unit(principal: &PrincipalRow, unit: &UnitId) -> Result<(), Refusal> {
    if principal.covers_unit(unit) {
        return Ok(());
    }
    let own = principal.unit.as_ref().map_or("", UnitId::as_str);
    refuse!(
        OutsideUnit,
        Rule::C5,
        msg!("principal-outside-unit", principal = principal.id, own_unit = own, unit),
        msg!("hint-ask-unit-member", unit)
    )
}

/// Refuses somebody of one unit where a whole agency is concerned (`OUTSIDE_UNIT`).
pub fn require_agency_wide(principal: &PrincipalRow) -> Result<(), Refusal> {
    let Some(own) = &principal.unit else { return Ok(()) };
    refuse!(
        OutsideUnit,
        Rule::C5,
        msg!("principal-not-agency-wide", principal = principal.id, unit = own),
        msg!("hint-ask-agency-wide-person")
    )
}

/// Refuses a second step of one matter by one person (`SAME_PERSON`).
pub fn require_different_person(who: &PrincipalId, other: &PrincipalId, steps: Message) -> Result<(), Refusal> {
    if who != other {
        return Ok(());
    }
    refuse!(SamePerson, Rule::B10, msg!("steps-same-person", person = who, steps), msg!("hint-ask-another-role-holder"))
}

/// `ROLE_NOT_ALLOWED`, naming the roles that would do.
#[must_use]
pub fn role_refusal<'a>(principal: &PrincipalRow, what: Message, roles: &[Role], rule: impl Into<Cite<'a>>) -> Refusal {
    let names = |roles: &[Role]| Joint::Comma.join_terms(roles);
    let remedy = if roles.is_empty() {
        msg!("act-reserved-for-cluster")
    } else {
        msg!("hint-ask-permitted-role", roles = names(roles))
    };
    Refusal::new(
        Reason::RoleNotAllowed,
        rule,
        msg!("principal-role-not-allowed", principal = principal.id, roles = names(&principal.roles), act = what),
        remedy,
    )
}

/// Refuses to give something new to somebody who is about to leave (`WRONG_STATE`).
pub(crate) fn refuse_leaving_person(rows: &(impl Rows + ?Sized), id: &PrincipalId) -> Result<(), Stop> {
    let Some(row) = pending_leave(rows, id)? else { return Ok(()) };
    refuse!(
        WrongState,
        Rule::B10,
        msg!("person-leaving", person = id, date = row.on, record = row.noted.seq),
        msg!("hint-name-leavers-successor", successor = row.to)
    )
}

/// That somebody leaves, where it is noted and the date has not come.
pub(crate) fn pending_leave(rows: &(impl Rows + ?Sized), id: &PrincipalId) -> Result<Option<LeaveRow>, RowError> {
    Ok(LEAVES.read(rows, id)?.filter(|row| row.left.is_none()))
}

/// Rights are scoped by unit: an officer of one unit cannot register people for another unit or for the whole agency.
/// Refuses with `OUTSIDE_UNIT`.
pub fn check_rights_over_unit_or_agency(officer: &PrincipalRow, unit: Option<&UnitId>) -> Result<(), Refusal> {
    match (unit, &officer.unit) {
        (Some(unit), _) => require_within_unit(officer, unit),
        (None, None) => Ok(()),
        (None, Some(own)) => refuse!(
            OutsideUnit,
            Rule::C5,
            msg!("principal-not-agency-wide", principal = officer.id, unit = own),
            msg!("hint-ask-agency-security-officer")
        ),
    }
}

pub(crate) fn read_active_principal(decision: &Decision<'_>, principal: &PrincipalId) -> Result<PrincipalRow, Stop> {
    let row = PRINCIPALS
        .read(&*decision.rows, principal)?
        .ok_or_else(|| Refusal::not_found(msg!("the-principal", principal)))?;
    match row.revoked_at {
        None => Ok(row),
        Some(at) => refuse!(
            WrongState,
            Rule::C5,
            msg!("principal-access-ended", principal, time = at),
            msg!("hint-register-under-new-name")
        ),
    }
}

/// One key belongs to one principal for ever, also after it was replaced or revoked.
pub(crate) fn refuse_known_key(decision: &Decision<'_>, key: &KeyHash) -> Result<(), Stop> {
    match principal_of_key(&*decision.rows, key)? {
        None => Ok(()),
        Some(owner) => refuse!(
            AlreadyExists,
            Rule::C5,
            msg!("principal-key-already-used", key = key.short(), owner),
            msg!("hint-certificate-with-new-key")
        ),
    }
}
