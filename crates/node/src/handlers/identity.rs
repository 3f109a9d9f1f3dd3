//! The caller's identity, consoles, passkeys and logins.

use sha2::{Digest as _, Sha256};
use strongroom_custody::{
    base::{check::all_rows, clock},
    organisation::{enrolment, place},
    registers::{
        access::{self, PRINCIPALS, PrincipalRow},
        console::{self, ConsoleAddress, PROPOSED_CONSOLES},
        login::{LOGIN_MS, LOGINS},
        passkey::{self, PASSKEYS, PasskeyRow, PasskeyState},
        signature::{DISOWNED, SIGNED, SignedDecisionRow},
        two_person,
        unit::UNITS,
    },
    rulebook::in_force::newest_profile,
};
use strongroom_proto::identity::{self as wire, *};
use strongroom_types::{Rule, Sha256Digest};

use super::{prelude::*, sign_on};

/// Roles that see other people's passkeys, besides the people who may confirm them.
const KEY_KEEPERS: [Role; 2] = [Role::Security, Role::Auditor];
/// Roles that see the decisions that other people have disowned.
const ALARMED: [Role; 3] = [Role::Head, Role::Security, Role::Auditor];

service! { identity_service_server::IdentityService, caller, asked;
    who_am_i(WhoAmIRequest) => caller.read_authorized(Act::WhoAmI, asked, |look, _| who_am_i(look, &caller.key)).await?;
    list_people(ListPeopleRequest) => caller.read_authorized(Act::PeopleList, asked, list_people).await?;
    set_consoles(SetConsolesRequest) records parse_set_consoles_command(asked)?;
    show_consoles(ShowConsolesRequest) => caller.read_authorized(Act::ConsoleShow, asked, show_consoles).await?;
    plan_signing(PlanSigningRequest) => caller.read_authorized(Act::WhoAmI, &asked, |look, asked| list_consoles_for_signing(look, &caller.key, asked)).await?;
    open_login(OpenLoginRequest) => {
        let command = OpenLogin { token: convert::parse_fixed_bytes("token_sha256", &asked.token_sha256)? };
        Response { record_seq: caller.commit_without_login(command.into()).await? }
    };
    open_sso_login(OpenSsoLoginRequest) => Response { record_seq: Box::pin(sign_on::log_in_with_id_token(caller, asked)).await? };
    list_accounts(ListAccountsRequest) => caller.read_authorized(Act::SsoList, asked, sign_on::list_accounts).await?;
    close_login(CloseLoginRequest) records {
        let CloseLoginRequest { .. } = asked;
        CloseLogin {}
    };
    invite_passkey(InvitePasskeyRequest) records InvitePasskey {
        person: parse_principal_id(&asked.principal_id)?,
        code: hash_invitation_code(&asked.code)?,
    };
    show_invitation(ShowInvitationRequest) => caller.read_authorized(Act::PasskeyOffer, hash_invitation_code(&asked.code)?, show_invitation).await?;
    offer_passkey(OfferPasskeyRequest) => {
        let command = OfferPasskey {
            person: parse_principal_id(&asked.principal_id)?,
            code: hash_invitation_code(&asked.code)?,
            public_key: asked.public_key.to_vec().into(),
            credential: asked.credential_id.to_vec().into(),
            name: asked.name,
        };
        Response { record_seq: caller.with_signer_public_key(&asked.public_key).commit_without_login(command.into()).await? }
    };
    list_passkeys(ListPasskeysRequest) => {
        caller.read_authorized(Act::PasskeyList, convert::parse_optional_text("principal_id", &asked.principal_id)?, list_passkeys).await?
    };
    list_assents(ListAssentsRequest) => caller.read_authorized(Act::AssentList, asked, list_signed_decisions).await?;
    {
        async fn show_decision_text(
            &self,
            request: tonic::Request<ShowDecisionTextRequest>,
        ) -> Result<tonic::Response<ShowDecisionTextResponse>, tonic::Status> {
            self.answer_decision_text_call(request).await
        }
    }
}

fn who_am_i(look: &ReadContext<'_>, key: &KeyHash) -> Result<WhoAmIResponse, Stop> {
    let rows = look.rows;
    let me = &look.principal;
    let unit = match &me.unit {
        Some(unit) => UNITS.read(rows, unit)?,
        None => UNITS.scan(rows, &(), None, 1)?.pop().map(|(_, row)| row),
    };
    let profile = unit.as_ref().map(|unit| newest_profile(rows, &unit.profile)).transpose()?;
    let login = LOGINS.read(rows, key)?;
    let set = console::current_console_list(rows)?;
    let trial_ms = clock::read(rows)?.trial_ms;
    let allowed = Act::ALL.iter().filter(|act| me.roles.iter().any(|role| act.roles().contains(role)));
    let nodes = look.node.directory.nodes();
    Ok(WhoAmIResponse {
        person: Some(person_to_wire(me)),
        unit_name: if me.unit.is_some() {
            text_or_empty(unit.as_ref().map(|unit| &unit.full_name))
        } else {
            String::new()
        },
        agency: text_or_empty(profile.map(|(_, row)| row.profile.agency.clone())),
        profile: text_or_empty(unit.map(|unit| unit.profile)),
        acts: to_strings(allowed.map(|act| act.name())),
        now_unix_ms: look.now()?.0,
        trial: look.node.genesis.create.cluster.trial,
        console: text_or_empty(login.as_ref().map(|login| &login.console.principal)),
        until_unix_ms: login.map(|login| login.at.plus_ms(LOGIN_MS).plus_ms(trial_ms).0),
        consoles: set.consoles.iter().map(console_to_wire).collect(),
        rp_id: set.rp_id,
        credential_ids: passkey_credential_ids(rows, &me.id)?,
        idle_minutes: console::idle_timeout_minutes(rows)?,
        node: look.node.id.to_string(),
        district: text_or_empty(nodes.iter().find(|row| row.id == look.node.id).map(|row| &row.district)),
    })
}

fn list_people(look: &ReadContext<'_>, _: ListPeopleRequest) -> Result<ListPeopleResponse, Stop> {
    let all = all_rows(&PRINCIPALS, look.rows)?;
    let active = all.iter().filter(|row| row.is_person() && row.revoked_at.is_none());
    Ok(ListPeopleResponse { people: active.map(person_to_wire).collect() })
}

fn parse_set_consoles_command(asked: SetConsolesRequest) -> Result<SetConsoles, Refusal> {
    let one = |told: wire::Console| {
        Ok(ConsoleAddress { principal: parse_principal_id(&told.principal_id)?, origin: told.origin })
    };
    Ok(SetConsoles {
        rp_id: asked.rp_id,
        consoles: asked.consoles.into_iter().map(one).collect::<Result<_, Refusal>>()?,
    })
}

fn show_consoles(look: &ReadContext<'_>, _: ShowConsolesRequest) -> Result<ShowConsolesResponse, Stop> {
    let set = console::current_console_list(look.rows)?;
    let (first, proposed) = match PROPOSED_CONSOLES.read(look.rows, &())? {
        Some((first, proposed)) if two_person::is_first_signature_valid(look.rows, &first, look.now()?)? => {
            (Some(first), Some(proposed))
        }
        Some(_) | None => (None, None),
    };
    let (provider, proposed_provider) = sign_on::admitted_and_proposed_provider(look.rows, look.now()?)?;
    Ok(ShowConsolesResponse {
        provider,
        proposed_provider,
        consoles: set.consoles.iter().map(console_to_wire).collect(),
        rp_id: set.rp_id,
        idle_minutes: console::idle_timeout_minutes(look.rows)?,
        proposed_by: text_or_empty(first.map(|step| step.by)),
        proposed_consoles: proposed.iter().flat_map(|set| &set.consoles).map(console_to_wire).collect(),
        proposed_rp_id: text_or_empty(proposed.map(|set| set.rp_id)),
    })
}

fn list_consoles_for_signing(
    look: &ReadContext<'_>,
    key: &KeyHash,
    asked: &PlanSigningRequest,
) -> Result<PlanSigningResponse, Stop> {
    let place = place::signing_place(look.rows, &asked.act, &asked.subject, &asked.roles)?;
    let mut consoles = Vec::new();
    for console in
        console::current_console_list(look.rows)?.consoles.iter().filter(|console| place.allows_console(console))
    {
        if PRINCIPALS.read(look.rows, &console.principal)?.is_some_and(|row| row.revoked_at.is_none()) {
            consoles.push(console_to_wire(console));
        }
    }
    let is_here = LOGINS.read(look.rows, key)?.is_none_or(|login| place.allows_console(&login.console));
    Ok(PlanSigningResponse { is_here, consoles })
}

fn show_invitation(look: &ReadContext<'_>, code: Sha256Digest) -> Result<ShowInvitationResponse, Stop> {
    let person = enrolment::usable_invitation(look.rows, &code, look.now()?)?.person;
    Ok(ShowInvitationResponse {
        principal_id: person.to_string(),
        rp_id: console::current_console_list(look.rows)?.rp_id,
        credential_ids: passkey_credential_ids(look.rows, &person)?,
    })
}

fn list_passkeys(look: &ReadContext<'_>, of: Option<PrincipalId>) -> Result<ListPasskeysResponse, Stop> {
    if let Some(person) = &of
        && !may_confirm_passkey(look, person)?
    {
        require_any_role(look, Act::PasskeyList, &KEY_KEEPERS)?;
    }
    let mut rows = all_rows(&PASSKEYS, look.rows)?;
    rows.retain(|row| of.as_ref().is_none_or(|person| row.person == *person));
    rows.sort_by(|one, other| (&one.person, one.invited).cmp(&(&other.person, other.invited)));
    let sees_others = require_any_role(look, Act::PasskeyList, &KEY_KEEPERS).is_ok();
    let mut passkeys = Vec::new();
    for row in rows {
        if may_confirm_passkey(look, &row.person)? || (sees_others && is_person_in_own_unit(look, &row.person)?) {
            passkeys.push(passkey_to_wire(row));
        }
    }
    Ok(ListPasskeysResponse { passkeys })
}

fn may_confirm_passkey(look: &ReadContext<'_>, person: &PrincipalId) -> Result<bool, Stop> {
    Ok(PRINCIPALS
        .read(look.rows, person)?
        .is_some_and(|row| enrolment::check_may_confirm(&look.principal, &row).is_ok()))
}

fn list_signed_decisions(look: &ReadContext<'_>, asked: ListAssentsRequest) -> Result<ListAssentsResponse, Stop> {
    let page = Page::from_request(asked.page_size, &asked.page_token);
    let (assents, next_page_token) = if asked.disowned {
        require_any_role(look, Act::AssentList, &ALARMED)?;
        page.fill_from_table(look.rows, &DISOWNED, &(), |_, row| {
            Ok(is_person_in_own_unit(look, &row.by)?.then(|| signed_decision_to_wire(row)))
        })?
    } else {
        page.fill_from_table(look.rows, &SIGNED, &look.principal.id, |_, row| Ok(Some(signed_decision_to_wire(row))))?
    };
    Ok(ListAssentsResponse { assents, next_page_token })
}

fn require_any_role(look: &ReadContext<'_>, act: Act, roles: &[Role]) -> Result<(), Refusal> {
    if look.principal.roles.iter().any(|role| roles.contains(role)) {
        return Ok(());
    }
    Err(access::role_refusal(&look.principal, Message::term(act.name()), roles, Rule::C5))
}

/// Whether a person is within the caller's unit.
fn is_person_in_own_unit(look: &ReadContext<'_>, person: &PrincipalId) -> Result<bool, Stop> {
    let unit = PRINCIPALS.read(look.rows, person)?.and_then(|row| row.unit);
    Ok(access::check_rights_over_unit_or_agency(&look.principal, unit.as_ref()).is_ok())
}

fn passkey_credential_ids(rows: &dyn Rows, person: &PrincipalId) -> Result<Vec<Bytes>, Stop> {
    let registered =
        passkey::passkeys_of_person(rows, person)?.into_iter().filter(|row| row.state == PasskeyState::Registered);
    Ok(registered.map(|row| row.credential.to_vec().into()).collect())
}

fn parse_principal_id(text: &str) -> Result<PrincipalId, Refusal> {
    convert::parse_text("principal_id", text)
}

fn hash_invitation_code(digits: &str) -> Result<Sha256Digest, Refusal> {
    if digits.len() != 12 || !digits.bytes().all(|digit| digit.is_ascii_digit()) {
        return Err(Refusal::invalid(msg!("invitation-code-wrong-length")));
    }
    Ok(Sha256Digest::new(Sha256::digest(digits).into()))
}

fn person_to_wire(row: &PrincipalRow) -> wire::Person {
    wire::Person {
        principal_id: row.id.to_string(),
        roles: to_strings(&row.roles),
        unit_id: text_or_empty(row.unit.as_ref()),
    }
}

fn console_to_wire(console: &ConsoleAddress) -> wire::Console {
    wire::Console { principal_id: console.principal.to_string(), origin: console.origin.clone() }
}

fn passkey_to_wire(row: PasskeyRow) -> wire::Passkey {
    wire::Passkey {
        principal_id: row.person.to_string(),
        key_hash: row.key.into(),
        name: row.name,
        state: row.state.name().to_owned(),
        at_unix_ms: row.at.0,
        record_seq: row.seq.0,
        used_unix_ms: row.used.map(|used| used.0),
        finding: text_or_empty(row.copied.map(|_| passkey::MAYBE_COPIED)),
    }
}

fn signed_decision_to_wire(row: SignedDecisionRow) -> wire::SignedAssent {
    wire::SignedAssent {
        principal_id: row.by.to_string(),
        record_seq: row.seq.0,
        at_unix_ms: row.at.0,
        act: row.act.name().to_owned(),
        subject: row.subject,
        key_hash: row.key.into(),
        console: text_or_empty(row.console),
        disowned_record_seq: row.disowned.map(|seq| seq.0),
    }
}
