//! The registers of people, units and devices, and what the cluster itself notes.

use std::collections::BTreeSet;

use strongroom_profile::{act::Act, equipment::DeviceType, topic::Topic};
use strongroom_types::{
    Cite, DeviceId, ItemId, KeyHash, Message, PrincipalId, ProfileName, Reason, RecordSeq, Refusal, Role, Rule, UnitId,
    limits, msg, text::fold_lookalikes,
};

use crate::{
    base::{
        check::{check_text_length, missing_field_refusal},
        names,
        record::{Fact, Facts, RecordedActor},
        step::Stop,
    },
    field::{device, keeper},
    holders::report,
    organisation::{
        cards::{self, CardHolders, holders_by_card_number},
        enrolment, place,
    },
    registers::{
        access::{
            PRINCIPALS, PRINCIPALS_BY_KEY, PrincipalRow, check_rights_over_unit_or_agency, read_active_principal,
            refuse_known_key, require_within_unit,
        },
        console,
        decision::{Decision, principal_of_key},
        equipment::{DEVICES, DeviceAsset, DeviceRow},
        sponsor,
        unit::{self, UNITS, UnitRow},
    },
    rulebook::in_force::{self, newest_profile},
};

pub use crate::organisation::cards::OFFICER_NUMBERS;

#[derive(Clone, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub struct RegisterPrincipal {
    #[n(0)]
    pub principal: PrincipalId,
    /// Key of its certificate.
    #[n(1)]
    pub key: KeyHash,
    #[n(2)]
    pub roles: Vec<Role>,
    /// None means the whole agency.
    #[n(3)]
    pub unit: Option<UnitId>,
}

/// Registers people without certificates under one signature: all of them, or none.
#[derive(Clone, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub struct RegisterPeople {
    /// Each with the number of their law-enforcement card 执法证号, which may be empty.
    #[n(0)]
    pub people: Vec<(RegisterPrincipal, String)>,
}

/// Replaces a principal's key.
#[derive(Clone, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub struct RotatePrincipal {
    #[n(0)]
    pub principal: PrincipalId,
    /// The new key.
    #[n(1)]
    pub key: KeyHash,
}

#[derive(Clone, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub struct RevokePrincipal {
    #[n(0)]
    pub principal: PrincipalId,
    #[n(1)]
    pub reason: String,
}

#[derive(Clone, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub struct AddUnit {
    #[n(0)]
    pub unit: UnitId,
    #[n(1)]
    pub full_name: String,
    #[n(2)]
    pub profile: ProfileName,
}

#[derive(Clone, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub struct AddDevice {
    #[n(0)]
    pub device: DeviceId,
    #[n(1)]
    pub unit: UnitId,
    #[n(2)]
    pub device_type: DeviceType,
    #[n(3)]
    pub brand_model: String,
    /// Further details for its register.
    #[n(4)]
    pub asset: Option<DeviceAsset>,
}

/// Records a refusal that a node decided by itself: of an unknown call, a handshake or a read.
#[derive(Clone, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub struct NoteRefusal {
    /// Key of the caller's certificate, if there was one.
    #[n(0)]
    pub key: Option<KeyHash>,
    #[n(1)]
    pub act: Act,
    /// Name of the call, or what was wrong with the handshake.
    #[n(2)]
    pub call: String,
    /// Address of the caller, without the port.
    #[n(3)]
    pub source: String,
    /// Number of equal refusals that this record stands for.
    #[n(4)]
    pub count: u64,
    #[n(5)]
    pub refusal: strongroom_types::Refusal,
    /// Item that was asked for, if any.
    #[n(6)]
    pub item: Option<ItemId>,
}

pub(crate) fn register_principal(decision: &mut Decision<'_>, command: &RegisterPrincipal) -> Result<RecordSeq, Stop> {
    let security = decision.authorize(Act::PrincipalRegister)?;
    check_rights_over_unit_or_agency(&security, command.unit.as_ref())?;
    sponsor::note_sponsor(decision, security.id, &command.principal)?;
    check_and_write_principal(decision, command)
}

pub(crate) fn register_people(decision: &mut Decision<'_>, command: &RegisterPeople) -> Result<RecordSeq, Stop> {
    decision.authorize(Act::PrincipalRegister)?;
    if !(1..=limits::PEOPLE_LISTED_MAX).contains(&command.people.len()) {
        return Err(Refusal::invalid(msg!("people-list-length", max = limits::PEOPLE_LISTED_MAX)).into());
    }
    let first = decision.next_seq();
    let has_cards = command.people.iter().any(|(_, number)| !number.is_empty());
    let mut holders_by_card = if has_cards { holders_by_card_number(&*decision.rows)? } else { CardHolders::new() };
    for (person, number) in &command.people {
        crate::base::check::check_text_length(msg!("the-officer-certificate-number"), number)?;
        register_principal(decision, person)?;
        if !number.is_empty() {
            OFFICER_NUMBERS.write(decision.rows, &person.principal, number);
            let holders = holders_by_card.entry(fold_lookalikes(number)).or_default();
            cards::refuse_card_in_use(&*decision.rows, number, holders)?;
            holders.push(person.principal.clone());
        }
    }
    Ok(first)
}

/// Checks and writes a new principal, with its record. Genesis uses this too.
pub(crate) fn check_and_write_principal(
    decision: &mut Decision<'_>,
    command: &RegisterPrincipal,
) -> Result<RecordSeq, Stop> {
    let distinct = command.roles.iter().enumerate().all(|(at, role)| !command.roles[..at].contains(role));
    if command.roles.is_empty() || !distinct {
        return Err(Refusal::invalid(msg!("principal-roles-invalid")).into());
    }
    refuse_conflicting_roles(&command.principal, &command.roles)?;
    if PRINCIPALS.read(decision.rows, &command.principal)?.is_some() {
        refuse!(
            AlreadyExists,
            Cite::NONE,
            msg!("principal-already-exists", principal = command.principal),
            msg!("hint-rotate-or-rename-principal")
        );
    }
    if let Some(unit) = &command.unit {
        unit::read_live(decision.rows, unit)?;
    }
    names::claim_name(decision.rows, &command.principal)?;
    refuse_known_key(decision, &command.key)?;
    let row = PrincipalRow {
        id: command.principal.clone(),
        key: command.key,
        roles: command.roles.clone(),
        unit: command.unit.clone(),
        revoked_at: None,
        formers: BTreeSet::new(),
    };
    PRINCIPALS.write(decision.rows, &command.principal, &row);
    PRINCIPALS_BY_KEY.write(decision.rows, &command.key, &command.principal);
    let roles = command.roles.iter().map(|role| role.name()).collect::<Vec<_>>().join(" ");
    let mut facts = facts!(..principal_facts(&command.principal, &command.key), Role = roles);
    facts.extend(Fact::Unit.pair_with_value_if_some(command.unit.as_ref()));
    Ok(decision.append_record(Act::PrincipalRegister, Rule::C5, Vec::new(), facts))
}

/// Refuses roles that one person must not hold together (requirements B9). Every other role can be shared by three people: one who
/// asks, one who approves and one who hands out.
fn refuse_conflicting_roles(person: &PrincipalId, roles: &[Role]) -> Result<(), Refusal> {
    if roles.contains(&Role::Console) && roles.len() > 1 {
        let message = msg!("console-role-exclusive", principal = person);
        refuse!(RoleNotAllowed, Rule::C5, message, msg!("hint-give-console-own-certificate"));
    }
    if roles.contains(&Role::System) && roles.len() > 1 {
        let message = msg!("system-role-exclusive", principal = person);
        refuse!(RoleNotAllowed, Rule::C5, message, msg!("hint-give-system-own-certificate"));
    }
    let apart = [
        (Role::Ops, Act::ViewBegin, msg!("role-operator-no-footage")),
        (Role::Auditor, Act::ViewBegin, msg!("role-auditor-no-footage")),
        (Role::Security, Act::RequestApprove, msg!("role-registrar-no-approval")),
    ];
    for (one, act, why) in apart.into_iter().filter(|(one, ..)| roles.contains(one)) {
        if let Some(other) = roles.iter().find(|role| act.roles().contains(role)) {
            refuse!(
                RoleNotAllowed,
                Rule::C5,
                msg!(
                    "roles-incompatible",
                    person,
                    role = Message::term(one),
                    other_role = Message::term(other),
                    reason = why
                ),
                msg!("hint-register-another-for-role", role = Message::term(one))
            );
        }
    }
    Ok(())
}

pub(crate) fn rotate_principal_key(decision: &mut Decision<'_>, command: &RotatePrincipal) -> Result<RecordSeq, Stop> {
    let security = decision.authorize(Act::PrincipalRotate)?;
    let mut row = read_active_principal(decision, &command.principal)?;
    check_rights_over_unit_or_agency(&security, row.unit.as_ref())?;
    if row.key == command.key {
        return Err(Refusal::invalid(msg!("principal-key-unchanged")).into());
    }
    refuse_known_key(decision, &command.key)?;
    // The old key stays in the index, so that the refusal can name the person who still uses it.
    row.key = command.key;
    PRINCIPALS.write(decision.rows, &command.principal, &row);
    PRINCIPALS_BY_KEY.write(decision.rows, &command.key, &command.principal);
    let facts = principal_facts(&command.principal, &command.key);
    sponsor::note_sponsor(decision, security.id, &row.id)?;
    let seq = decision.append_record(Act::PrincipalRotate, Rule::C5, Vec::new(), facts);
    enrolment::revoke_passkeys_of_person(decision, &row.id)?;
    super::sign_on::unlink_on_new_certificate(decision, &row.id)?;
    console::remove_from_list(decision.rows, &row.id)?;
    Ok(seq)
}

pub(crate) fn revoke_principal(decision: &mut Decision<'_>, command: &RevokePrincipal) -> Result<RecordSeq, Stop> {
    let security = decision.authorize(Act::PrincipalRevoke)?;
    check_text_length(msg!("the-reason"), &command.reason)?;
    if command.reason.trim().is_empty() {
        return Err(missing_field_refusal("reason", Rule::G9).into());
    }
    let mut row = read_active_principal(decision, &command.principal)?;
    check_rights_over_unit_or_agency(&security, row.unit.as_ref())?;
    if security.id == row.id {
        refuse!(
            SamePerson,
            Rule::C5,
            msg!("principal-self-revocation", person = row.id),
            msg!("hint-ask-another-security-officer")
        );
    }
    place::refuse_console_revoking_privileged(decision, &row)?;
    row.revoked_at = Some(decision.wall);
    PRINCIPALS.write(decision.rows, &command.principal, &row);
    let facts = facts!(..principal_facts(&command.principal, &row.key), ReasonGiven = &command.reason);
    Ok(decision.append_record(Act::PrincipalRevoke, Rule::C5, Vec::new(), facts))
}

pub(crate) fn add_unit(decision: &mut Decision<'_>, command: &AddUnit) -> Result<RecordSeq, Stop> {
    let security = decision.authorize(Act::UnitAdd)?;
    check_rights_over_unit_or_agency(&security, Some(&command.unit))?;
    check_and_write_unit(decision, command)
}

/// Checks and writes a new unit, with its record. Genesis uses this too.
pub(crate) fn check_and_write_unit(decision: &mut Decision<'_>, command: &AddUnit) -> Result<RecordSeq, Stop> {
    check_text_length(msg!("the-full-name"), &command.full_name)?;
    newest_profile(decision.rows, &command.profile)?;
    if UNITS.read(decision.rows, &command.unit)?.is_some() {
        return Err(already_exists_refusal(msg!("the-unit", unit = command.unit)).into());
    }
    names::claim_name(decision.rows, &command.unit)?;
    let row = UnitRow {
        id: command.unit.clone(),
        full_name: command.full_name.clone(),
        profile: command.profile.clone(),
        from: Some(decision.wall),
        ended: None,
    };
    UNITS.write(decision.rows, &command.unit, &row);
    let facts = facts!(Unit = &command.unit, Profile = &command.profile);
    Ok(decision.append_record(Act::UnitAdd, Cite::NONE, Vec::new(), facts))
}

pub(crate) fn add_device(decision: &mut Decision<'_>, command: &AddDevice) -> Result<RecordSeq, Stop> {
    let custodian = decision.authorize(Act::DeviceAdd)?;
    require_within_unit(&custodian, &command.unit)?;
    // Its footage would be filed under two cameras, and a log would not find its film.
    let other = crate::field::strays::resolve_device(&*decision.rows, &command.device)?;
    if other != command.device {
        let message = msg!("device-number-taken", number = command.device, device = other);
        refuse!(AlreadyExists, Rule::C1, message, msg!("hint-device-number-taken"));
    }
    check_and_write_device(decision, command, Some(custodian.id))
}

/// Checks and writes a new device, with its record. Genesis uses this too.
pub(crate) fn check_and_write_device(
    decision: &mut Decision<'_>,
    command: &AddDevice,
    by: Option<PrincipalId>,
) -> Result<RecordSeq, Stop> {
    check_text_length(msg!("the-brand-and-model"), &command.brand_model)?;
    unit::read_live(decision.rows, &command.unit)?;
    let keeper = command.asset.as_ref().and_then(|asset| asset.custodian.clone());
    if let Some(asset) = &command.asset {
        check_text_length(msg!("the-asset-number"), &asset.asset_no)?;
        check_text_length(Message::term("accessories"), &asset.accessories)?;
    }
    if let Some(keeper) = &keeper {
        keeper::check_may_be_custodian(decision.rows, keeper, &command.unit)?;
    }
    if command.device.is_desk() {
        return Err(Refusal::invalid(msg!("device-number-desk-reserved")).into());
    }
    if DEVICES.read(decision.rows, &command.device)?.is_some() {
        return Err(already_exists_refusal(msg!("the-device", device = command.device)).into());
    }
    names::claim_name(decision.rows, &command.device)?;
    let row = DeviceRow {
        id: command.device.clone(),
        unit: command.unit.clone(),
        device_type: command.device_type,
        brand_model: command.brand_model.clone(),
        asset: command.asset.clone(),
    };
    DEVICES.write(decision.rows, &command.device, &row);
    device::create_custody_row(decision, &command.device, by, keeper);
    let facts = facts!(Device = &command.device, Unit = &command.unit);
    let rule = in_force::unit_citation_for_topic(decision.rows, &command.unit, Topic::DeviceCustody)?;
    Ok(decision.append_record(Act::DeviceAdd, &rule, Vec::new(), facts))
}

pub(crate) fn record_refusal_from_node(decision: &mut Decision<'_>, command: &NoteRefusal) -> Result<RecordSeq, Stop> {
    let by = decision.require_calling_node()?;
    let principal = command.key.as_ref().map(|key| principal_of_key(decision.rows, key)).transpose()?.flatten();
    let stamp = RecordedActor { principal: principal.clone(), key: command.key, node: Some(by) };
    let facts = facts!(Call = &command.call, Source = &command.source, Count = command.count);
    let items = command.item.into_iter().collect();
    // Any wording in it came with the command, so every replica has the same.
    let as_text = |part| if let Message::Prose(text) = part { Message::Text(text) } else { part };
    let refusal = strongroom_types::Refusal {
        message: command.refusal.message.clone().map_nested_parts(&as_text),
        ..command.refusal.clone()
    };
    let seq = decision.append_refusal_record(stamp, command.act, &refusal, items, facts);
    if let Some((item, sender)) = command.item.zip(principal)
        && (command.call.as_str(), refusal.reason) == (report::CHECK_OF_FILE, Reason::Removed)
    {
        report::record_sighting_if_item_removed(decision, item, &sender)?;
    }
    Ok(seq)
}

fn principal_facts(principal: &PrincipalId, key: &KeyHash) -> Facts {
    facts!(Principal = principal.as_str(), Key = key.as_bytes().as_slice())
}

fn already_exists_refusal(what: Message) -> Refusal {
    Refusal::new(
        Reason::AlreadyExists,
        Cite::NONE,
        msg!("register-entry-exists", entry = what),
        msg!("hint-choose-another-name"),
    )
}
