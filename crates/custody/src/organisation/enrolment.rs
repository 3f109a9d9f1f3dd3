//! How a person gets a passkey and loses it: the security officer invites, the new key signs its own offer, the officer
//! registers it, and a second person confirms it. Revoking needs no signature, because taking power away has to be easy.

use minicbor::bytes::ByteVec;
use strongroom_profile::act::Act;
use strongroom_types::{
    KeyHash, Message, PrincipalId, Reason, RecordSeq, Refusal, Role, Rule, Sha256Digest, UnixMillis, msg,
    rows::{Rows, Table},
};

use crate::{
    base::{
        check::{check_required_field, require_text, sha256},
        record::Facts,
        step::Stop,
    },
    field::notice_list,
    registers::{
        access::{self, PRINCIPALS, PrincipalRow},
        assertion::PART_BYTES_MAX,
        decision::Decision,
        passkey::{self, PASSKEYS, PASSKEYS_BY_CREDENTIAL, PASSKEYS_BY_PERSON, PasskeyRow, PasskeyState},
        sponsor,
    },
};

/// Invitations that were not used, by the digest of their code.
pub const INVITATIONS: Table<Sha256Digest, InvitationRow> = Table::new(129, "invitations");

const INVITATION_MS: i64 = 10 * 60 * 1000;
const PASSKEYS_PER_PERSON_MAX: usize = 16;

/// Lets a person offer one passkey.
#[derive(Clone, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub struct InvitePasskey {
    #[n(0)]
    pub person: PrincipalId,
    /// SHA-256 of the code that they are told.
    #[n(1)]
    pub code: Sha256Digest,
}

/// Offers a passkey, which signs this itself.
#[derive(Clone, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub struct OfferPasskey {
    #[n(0)]
    pub person: PrincipalId,
    /// SHA-256 of the invitation's code.
    #[n(1)]
    pub code: Sha256Digest,
    /// SubjectPublicKeyInfo in DER.
    #[n(2)]
    pub public_key: ByteVec,
    /// The name that browsers know it by.
    #[n(3)]
    pub credential: ByteVec,
    /// The person's name for it.
    #[n(4)]
    pub name: String,
}

/// Registers a passkey that was offered.
#[derive(Clone, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub struct RegisterPasskey {
    #[n(0)]
    pub person: PrincipalId,
    /// SHA-256 of its public key.
    #[n(1)]
    pub key: KeyHash,
}

/// Confirms a passkey that a security officer has registered. Only then does it count.
#[derive(Clone, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub struct ConfirmPasskey {
    #[n(0)]
    pub person: PrincipalId,
    /// SHA-256 of its public key.
    #[n(1)]
    pub key: KeyHash,
}

/// Ends a passkey, and with it its logins.
#[derive(Clone, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub struct RevokePasskey {
    /// SHA-256 of its public key.
    #[n(0)]
    pub key: KeyHash,
    #[n(1)]
    pub reason: String,
}

#[derive(Clone, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub struct InvitationRow {
    #[n(0)]
    pub person: PrincipalId,
    #[n(1)]
    pub until: UnixMillis,
    #[n(2)]
    pub seq: RecordSeq,
}

/// The invitation with this code, where it can still be used.
pub fn usable_invitation(rows: &dyn Rows, code: &Sha256Digest, now: UnixMillis) -> Result<InvitationRow, Stop> {
    INVITATIONS.read(rows, code)?.filter(|row| now < row.until).ok_or_else(invalid_invitation_refusal)
}

pub(crate) fn invite_to_enrol_passkey(decision: &mut Decision<'_>, command: &InvitePasskey) -> Result<RecordSeq, Stop> {
    let security = decision.authorize(Act::PasskeyInvite)?;
    let person = access::read_active_principal(decision, &command.person)?;
    access::check_rights_over_unit_or_agency(&security, person.unit.as_ref())?;
    if !person.is_person() {
        return Err(Refusal::invalid(msg!("passkey-owner-is-machine", principal = person.id)).into());
    }
    if PASSKEYS_BY_PERSON.read(decision.rows, &person.id)?.unwrap_or_default().len() >= PASSKEYS_PER_PERSON_MAX {
        let message = msg!("passkey-limit-reached", person = person.id);
        refuse!(WrongState, Rule::C5, message, msg!("hint-revoke-unused-passkey"));
    }
    let row =
        InvitationRow { person: person.id, until: decision.wall.plus_ms(INVITATION_MS), seq: decision.next_seq() };
    INVITATIONS.write(decision.rows, &command.code, &row);
    let facts = facts!(Principal = row.person, ValidUntil = row.until);
    Ok(decision.append_record(Act::PasskeyInvite, Rule::C5, Vec::new(), facts))
}

pub(crate) fn submit_new_passkey(decision: &mut Decision<'_>, command: &OfferPasskey) -> Result<RecordSeq, Stop> {
    decision.authorize(Act::PasskeyOffer)?;
    let touch = decision.require_passkey_signature()?;
    let invited = usable_invitation(decision.rows, &command.code, decision.wall)?;
    if invited.person != command.person {
        return Err(invalid_invitation_refusal());
    }
    require_text(Message::term("name"), &command.name, Rule::C5)?;
    if !(1..=PART_BYTES_MAX).contains(&command.credential.len()) {
        return Err(Refusal::invalid(msg!("passkey-id-size", max = PART_BYTES_MAX)).into());
    }
    let credential = Sha256Digest::new(sha256(&command.credential));
    if PASSKEYS.read(decision.rows, &touch.key)?.is_some()
        || PASSKEYS_BY_CREDENTIAL.read(decision.rows, &credential)?.is_some()
    {
        refuse!(AlreadyExists, Rule::C5, msg!("passkey-already-offered"), msg!("hint-create-new-passkey"));
    }
    let mut own = PASSKEYS_BY_PERSON.read(decision.rows, &command.person)?.unwrap_or_default();
    own.push(touch.key);
    PASSKEYS_BY_PERSON.write(decision.rows, &command.person, &own);
    PASSKEYS_BY_CREDENTIAL.write(decision.rows, &credential, &touch.key);
    INVITATIONS.remove(decision.rows, &command.code);
    let row = PasskeyRow {
        key: touch.key,
        person: invited.person,
        public_key: command.public_key.clone(),
        credential: command.credential.clone(),
        name: command.name.clone(),
        invited: invited.seq,
        state: PasskeyState::Offered,
        at: decision.wall,
        seq: decision.next_seq(),
        counter: touch.counter,
        used: None,
        copied: None,
        officer: None,
    };
    let facts = write_state_and_build_facts(decision, row, PasskeyState::Offered);
    Ok(decision.append_record(Act::PasskeyOffer, Rule::C5, Vec::new(), facts))
}

pub(crate) fn register_submitted_passkey(
    decision: &mut Decision<'_>,
    command: &RegisterPasskey,
) -> Result<RecordSeq, Stop> {
    let security = decision.authorize(Act::PasskeyRegister)?;
    let person = access::read_active_principal(decision, &command.person)?;
    access::check_rights_over_unit_or_agency(&security, person.unit.as_ref())?;
    let row = read_passkey(decision.rows, &command.key)?;
    if row.person != person.id || row.state != PasskeyState::Offered {
        let message = msg!("passkey-not-awaiting-registration", passkey = row.key.short(), person = person.id);
        refuse!(WrongState, Rule::C5, message, msg!("hint-invite-person-again"));
    }
    if let Some(unit) = &person.unit {
        notice_list::add_notice(decision, unit, "PASSKEY_REGISTERED", None, None)?;
    }
    let facts = write_state_and_build_facts(
        decision,
        PasskeyRow { officer: Some(security.key), ..row },
        PasskeyState::Unconfirmed,
    );
    Ok(decision.append_record(Act::PasskeyRegister, Rule::C5, Vec::new(), facts))
}

pub(crate) fn confirm_passkey(decision: &mut Decision<'_>, command: &ConfirmPasskey) -> Result<RecordSeq, Stop> {
    let by = decision.authorize(Act::PasskeyConfirm)?;
    let person = access::read_active_principal(decision, &command.person)?;
    let row = read_passkey(decision.rows, &command.key)?;
    check_may_confirm(&by, &person)?;
    let wrong = |message: Message| {
        Stop::from(Refusal::new(Reason::WrongState, Rule::C5, message, msg!("hint-invite-person-again")))
    };
    let awaits_confirmation = row.person == person.id && row.state == PasskeyState::Unconfirmed;
    let officer = match row.officer {
        Some(officer) if awaits_confirmation => officer,
        _ => {
            let message = msg!("passkey-not-awaiting-confirmation", passkey = row.key.short(), person = person.id);
            return Err(wrong(message));
        }
    };
    let officer = access::identify_principal(&*decision.rows, &officer).map_err(|stop| match stop {
        Stop::Refused(_) => wrong(msg!("passkey-registrar-certificate-ended")),
        Stop::Rows(_) => stop,
    })?;
    access::require_different_person(&by.id, &officer.id, msg!("passkey-confirm-same-person"))?;
    sponsor::refuse_common_sponsor(decision, &officer.id, &by.id)?;
    let facts = write_state_and_build_facts(decision, row, PasskeyState::Registered);
    Ok(decision.append_record(Act::PasskeyConfirm, Rule::C5, Vec::new(), facts))
}

/// Refuses somebody who is not a second person for the passkeys of `person`. The owner is one: to sign, they need a key that counts already.
/// Refuses with `NOT_YOUR_STEP` or `OUTSIDE_UNIT`.
pub fn check_may_confirm(by: &PrincipalRow, person: &PrincipalRow) -> Result<(), Refusal> {
    let has = |role| by.roles.contains(&role);
    let is_guarded = person.roles.iter().any(|role| role.is_privileged());
    if by.id == person.id || has(Role::Head) || has(Role::Security) || (has(Role::UnitHead) && !is_guarded) {
        return access::check_rights_over_unit_or_agency(by, person.unit.as_ref());
    }
    refuse!(
        NotYourStep,
        Rule::C5,
        msg!("passkey-confirmer-not-allowed", confirmer = by.id, owner = person.id),
        msg!("hint-passkey-eligible-confirmers")
    )
}

pub(crate) fn revoke_passkey(decision: &mut Decision<'_>, command: &RevokePasskey) -> Result<RecordSeq, Stop> {
    let by = decision.authorize(Act::PasskeyRevoke)?;
    check_required_field(msg!("the-reason"), &command.reason, Rule::G9)?;
    let row = read_passkey(decision.rows, &command.key)?;
    if row.person != by.id {
        if !by.roles.contains(&Role::Security) {
            return Err(access::role_refusal(
                &by,
                Message::term(Act::PasskeyRevoke.name()),
                &[Role::Security],
                Rule::C5,
            )
            .into());
        }
        access::check_rights_over_unit_or_agency(
            &by,
            PRINCIPALS.read(decision.rows, &row.person)?.and_then(|owner| owner.unit).as_ref(),
        )?;
    }
    if row.state == PasskeyState::Revoked {
        let message = msg!("passkey-already-revoked", passkey = row.key.short());
        refuse!(WrongState, Rule::C5, message, msg!("hint-ask-for-passkey-invitation"));
    }
    revoke_and_record(decision, row, &command.reason)
}

/// Revokes the passkeys of somebody who gets another certificate: whoever had the old one may have confirmed them.
pub(crate) fn revoke_passkeys_of_person(decision: &mut Decision<'_>, person: &PrincipalId) -> Result<(), Stop> {
    for row in passkey::passkeys_of_person(decision.rows, person)? {
        revoke_and_record(decision, row, Act::PrincipalRotate.name())?;
    }
    Ok(())
}

/// Revokes a passkey that made a disowned signature, or that rests on one.
pub(crate) fn revoke_disowned_passkey(decision: &mut Decision<'_>, key: &KeyHash, reason: &str) -> Result<(), Stop> {
    let row = PASSKEYS.read(decision.rows, key)?.filter(|row| row.state != PasskeyState::Revoked);
    row.map_or(Ok(()), |row| revoke_and_record(decision, row, reason).map(drop))
}

fn revoke_and_record(decision: &mut Decision<'_>, row: PasskeyRow, reason: &str) -> Result<RecordSeq, Stop> {
    let mut own = PASSKEYS_BY_PERSON.read(decision.rows, &row.person)?.unwrap_or_default();
    own.retain(|key| *key != row.key);
    PASSKEYS_BY_PERSON.write(decision.rows, &row.person, &own);
    let facts = facts!(..write_state_and_build_facts(decision, row, PasskeyState::Revoked), ReasonGiven = reason);
    Ok(decision.append_record(Act::PasskeyRevoke, Rule::C5, Vec::new(), facts))
}

fn read_passkey(rows: &dyn Rows, key: &KeyHash) -> Result<PasskeyRow, Stop> {
    PASSKEYS.read(rows, key)?.ok_or_else(|| Refusal::not_found(msg!("the-passkey", passkey = key.short())).into())
}

/// Writes a passkey in its new state, and gives the facts for the record that follows.
fn write_state_and_build_facts(decision: &mut Decision<'_>, row: PasskeyRow, state: PasskeyState) -> Facts {
    let row = PasskeyRow { state, at: decision.wall, seq: decision.next_seq(), ..row };
    PASSKEYS.write(decision.rows, &row.key, &row);
    facts!(Principal = row.person, Key = row.key.as_bytes().as_slice(), State = state.name())
}

fn invalid_invitation_refusal() -> Stop {
    let message = msg!("passkey-invitation-invalid");
    Refusal::new(Reason::NotFound, Rule::C5, message, msg!("hint-ask-for-passkey-invitation")).into()
}
