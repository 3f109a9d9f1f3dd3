//! Single sign-on: two people admit a provider and link its accounts to people, and one person ends either. The provider says who
//! is there. It grants no role, and its login signs nothing.

use std::{collections::BTreeSet, ops::Range};

use strongroom_profile::act::Act;
use strongroom_types::{
    KeyHash, Message, PrincipalId, Reason, RecordSeq, Refusal, Role, Rule, Sha256Digest, UnixMillis, limits, msg,
    rows::{RowError, Rows},
    signed_decision::login_nonce,
};

pub use crate::registers::provider::AdmitProvider;
use crate::{
    base::{
        check::{all_rows, check_reason},
        clock,
        record::Facts,
        step::Stop,
    },
    registers::{
        access::{self, PRINCIPALS, PrincipalRow},
        console::{self, ConsoleAddress},
        decision::Decision,
        login::{self, LoginRow},
        provider::{self, ACCOUNTS, ACCOUNTS_BY_PERSON, AccountRow, ProvidersRow},
        sponsor, two_person,
    },
};

/// OpenID Connect allows no longer subject.
const NAME_BYTES_MAX: usize = 255;
/// The provider's clock may be so far off.
const SKEW_MS: i64 = 60 * 1000;
/// A console passes a token on at once, however long the provider lets it live.
const TOKEN_AGE_MS_MAX: i64 = 5 * 60 * 1000;
/// Whoever typed a password so shortly before is still there. Providers count in seconds, and some do not ask again so soon.
const JUST_ASKED_MS: i64 = 5 * 1000;

#[derive(Clone, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub struct RemoveProvider {
    #[n(0)]
    pub reason: String,
}

/// Links each account to the person at its position.
#[derive(Clone, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub struct LinkAccounts {
    #[n(0)]
    pub issuer: String,
    #[n(1)]
    pub people: Vec<PrincipalId>,
    #[n(2)]
    pub accounts: Vec<String>,
}

/// Confirms links, written as in [`LinkAccounts`].
#[derive(Clone, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub struct ConfirmAccounts {
    #[n(0)]
    pub issuer: String,
    #[n(1)]
    pub people: Vec<PrincipalId>,
    #[n(2)]
    pub accounts: Vec<String>,
}

#[derive(Clone, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub struct UnlinkAccount {
    #[n(0)]
    pub person: PrincipalId,
    #[n(1)]
    pub reason: String,
}

/// Logs in by the claims of an ID token. The node that took the call has verified its signature with the keys that the provider
/// publishes, and has itself asked UserInfo for an account that the token lacks. No call carries these fields.
#[derive(Clone, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub struct OpenSsoLogin {
    /// SHA-256 of the login's token.
    #[n(0)]
    pub token: Sha256Digest,
    /// Of the console.
    #[n(1)]
    pub origin: String,
    #[n(2)]
    pub issuer: String,
    /// The client that the ID token was issued to.
    #[n(3)]
    pub client_id: String,
    /// The claim that `account` was read from.
    #[n(4)]
    pub claim: String,
    #[n(5)]
    pub account: String,
    #[n(6)]
    pub nonce: String,
    #[n(7)]
    pub issued_at: UnixMillis,
    #[n(8)]
    pub expires_at: UnixMillis,
    /// When the provider last asked who is there. None for a provider that was admitted without it.
    #[n(9)]
    pub authenticated_at: Option<UnixMillis>,
}

/// The provider that is admitted. Refuses with `WRONG_STATE`.
pub fn admitted_provider(rows: &dyn Rows) -> Result<AdmitProvider, Stop> {
    let Some((provider, _)) = provider::read_providers_row(rows)?.admitted else {
        refuse!(WrongState, Rule::C5, msg!("sso-no-provider"), msg!("hint-admit-provider"));
    };
    Ok(provider)
}

/// The refusal of an ID token.
#[must_use]
pub fn token_refusal(why: Message) -> Refusal {
    Refusal::new(Reason::Unauthenticated, Rule::C5, msg!("sso-token-refused", why), msg!("hint-sign-on-again"))
}

/// Only a trial may reach its provider without TLS, and only on its own machine.
pub fn check_issuer_url(issuer: &str, is_trial: bool) -> Result<(), Refusal> {
    let is_here = ["http://127.0.0.1:", "http://localhost:"].iter().any(|start| issuer.starts_with(start));
    let is_safe = issuer.starts_with("https://") || (is_here && is_trial);
    if !is_safe || issuer.contains(['?', '#', '@', ' ']) {
        return Err(Refusal::invalid(msg!("sso-issuer-invalid", issuer = Message::quoted(issuer))));
    }
    Ok(())
}

/// `life` runs from an ID token's issue to its expiry.
pub fn check_token_lifetime(life: Range<UnixMillis>, now: UnixMillis) -> Result<(), Message> {
    if !(-SKEW_MS..=TOKEN_AGE_MS_MAX).contains(&now.ms_since(life.start)) || now >= life.end {
        return Err(msg!("sso-token-expired", from = life.start, until = life.end, now));
    }
    Ok(())
}

/// A session at the provider must not undo the idle timeout. `session` runs from the password to the ID token's issue.
pub fn check_session_age(session: &Range<UnixMillis>, minutes: u64) -> Result<(), Message> {
    if session.end.ms_since(session.start) > minutes.cast_signed() * 60 * 1000 + SKEW_MS {
        return Err(msg!("sso-session-too-old", minutes));
    }
    Ok(())
}

/// A password that was typed once opens one login. So the session that somebody leaves behind at the provider opens nothing
/// for the next person, whichever console they go to and whatever their browser asks for.
pub fn check_session_not_reused(session: &Range<UnixMillis>, spent: Option<UnixMillis>) -> Result<(), Message> {
    let age_ms = session.end.ms_since(session.start);
    // Such a time, as one in milliseconds is, would pass every check.
    if age_ms < -SKEW_MS {
        return Err(msg!("sso-auth-time-ahead"));
    }
    if age_ms > JUST_ASKED_MS && Some(session.start) <= spent {
        return Err(msg!("sso-session-spent"));
    }
    Ok(())
}

pub(crate) fn sign_provider_admission(decision: &mut Decision<'_>, command: &AdmitProvider) -> Result<RecordSeq, Stop> {
    let by = decision.authorize_agency_wide(Act::SsoAdmit)?;
    let AdmitProvider { issuer, client_id, claim, name, without_auth_time: _ } = command;
    for (field, text) in [("issuer", issuer), ("client_id", client_id), ("claim", claim), ("name", name)] {
        check_visible_characters(field, text)?;
    }
    check_issuer_url(issuer, decision.read_cluster_row()?.trial)?;
    let step = decision.new_role_step(&by.id, by.role_for(Act::SsoAdmit));
    let mut row = provider::read_providers_row(decision.rows)?;
    // One person always signs in the same role, so another role is another person.
    let first = row.proposed.take().filter(|(said, first)| said == command && first.role != step.role);
    match first.map(|(_, first)| first) {
        Some(first)
            if two_person::is_first_signature_valid(&*decision.rows, &first, decision.wall)?
                && is_person_active(decision.rows, &first.by)? =>
        {
            sponsor::refuse_common_sponsor(decision, &first.by, &by.id)?;
            row.admitted = Some((command.clone(), [first, step]));
        }
        Some(_) | None => row.proposed = Some((command.clone(), step)),
    }
    provider::write_providers_row(decision.rows, &row);
    let state = if row.proposed.is_none() { "approved" } else { "proposed" };
    let facts = facts!(
        ..password_waiver_facts(command),
        Provider = issuer,
        Receiver = client_id,
        Field = claim,
        Title = name,
        State = state
    );
    Ok(decision.append_record(Act::SsoAdmit, Rule::C5, Vec::new(), facts))
}

/// The links stay, and count again if the same provider is admitted again.
pub(crate) fn remove_provider(decision: &mut Decision<'_>, command: &RemoveProvider) -> Result<RecordSeq, Stop> {
    decision.authorize_agency_wide(Act::SsoRemove)?;
    check_reason(&command.reason)?;
    let provider = match provider::read_providers_row(decision.rows)? {
        ProvidersRow { admitted: None, proposed: Some((provider, _)) } => provider,
        ProvidersRow { .. } => admitted_provider(decision.rows)?,
    };
    provider::write_providers_row(decision.rows, &ProvidersRow::default());
    let facts = facts!(Provider = provider.issuer, ReasonGiven = &command.reason);
    Ok(decision.append_record(Act::SsoRemove, Rule::C5, Vec::new(), facts))
}

/// A link that counts already is left as it is, so that a whole list can be given again.
pub(crate) fn propose_account_links(decision: &mut Decision<'_>, command: &LinkAccounts) -> Result<RecordSeq, Stop> {
    let by = decision.authorize(Act::SsoLink)?;
    let links = validate_and_build_links(decision, &by, &command.issuer, (&command.people, &command.accounts))?;
    let step = decision.new_role_step(&by.id, Role::Security);
    for (person, account, key) in links.iter().cloned() {
        match ACCOUNTS.read(decision.rows, &key)? {
            Some(row) if row.person == person && row.confirmed.is_some() => continue,
            Some(row) if row.person != person => {
                let message = msg!("sso-account-taken", account = Message::quoted(&account), person = row.person);
                refuse!(AlreadyExists, Rule::C5, message, msg!("hint-unlink-first", person = row.person));
            }
            Some(_) | None => {}
        }
        remove_link(decision.rows, &person)?;
        ACCOUNTS_BY_PERSON.write(decision.rows, &person, &key);
        let row = AccountRow { person, account, linked: step.clone(), confirmed: None, spent: None };
        ACCOUNTS.write(decision.rows, &key, &row);
    }
    Ok(record_links(decision, Act::SsoLink, &command.issuer, &links))
}

pub(crate) fn confirm_account_links(decision: &mut Decision<'_>, command: &ConfirmAccounts) -> Result<RecordSeq, Stop> {
    let by = decision.authorize(Act::SsoConfirm)?;
    let links = validate_and_build_links(decision, &by, &command.issuer, (&command.people, &command.accounts))?;
    let step = decision.new_role_step(&by.id, by.role_for(Act::SsoConfirm));
    for (person, _, key) in &links {
        let waiting = ACCOUNTS.read(decision.rows, key)?.filter(|row| row.person == *person && row.confirmed.is_none());
        let row = match waiting {
            Some(row) if is_person_active(decision.rows, &row.linked.by)? => row,
            Some(_) | None => {
                refuse!(WrongState, Rule::C5, msg!("sso-link-not-waiting", person), msg!("hint-link-again"))
            }
        };
        access::require_different_person(&by.id, &row.linked.by, msg!("sso-confirm-same-person"))?;
        sponsor::refuse_common_sponsor(decision, &row.linked.by, &by.id)?;
        ACCOUNTS.write(decision.rows, key, &AccountRow { confirmed: Some(step.clone()), ..row });
    }
    Ok(record_links(decision, Act::SsoConfirm, &command.issuer, &links))
}

pub(crate) fn unlink(decision: &mut Decision<'_>, command: &UnlinkAccount) -> Result<RecordSeq, Stop> {
    let by = decision.authorize(Act::SsoUnlink)?;
    check_reason(&command.reason)?;
    access::check_rights_over_unit_or_agency(
        &by,
        PRINCIPALS.read(decision.rows, &command.person)?.and_then(|row| row.unit).as_ref(),
    )?;
    let row = remove_link(decision.rows, &command.person)?;
    let row = row.ok_or_else(|| Refusal::not_found(msg!("the-linked-account", person = command.person)))?;
    let facts = facts!(Principal = row.person, Account = row.account, ReasonGiven = &command.reason);
    Ok(decision.append_record(Act::SsoUnlink, Rule::C5, Vec::new(), facts))
}

/// The nonce ties a token to one login at one console of one cluster, and that login's key is never given out twice.
pub(crate) fn open_sso_login(decision: &mut Decision<'_>, command: &OpenSsoLogin) -> Result<RecordSeq, Stop> {
    let machine = decision.authorize(Act::LoginSso)?;
    let provider = admitted_provider(decision.rows)?;
    let console = ConsoleAddress { principal: machine.id, origin: command.origin.clone() };
    if !console::is_listed(decision.rows, &console)? {
        let message = msg!("sso-origin-not-listed", origin = Message::quoted(&console.origin));
        refuse!(Unauthenticated, Rule::C5, message, msg!("hint-list-console-addresses"));
    }
    let is_ours = (&command.issuer, &command.client_id, &command.claim)
        == (&provider.issuer, &provider.client_id, &provider.claim);
    if !is_ours || command.nonce != login_nonce(decision.read_cluster_row()?.cluster, &command.origin, &command.token) {
        return Err(token_refusal(msg!("sso-token-foreign")).into());
    }
    // A trial's clock was set ahead, the provider's was not.
    let now = decision.wall.plus_ms(clock::read(decision.rows)?.trial_ms.saturating_neg());
    check_token_lifetime(command.issued_at..command.expires_at, now).map_err(token_refusal)?;
    let session = command.authenticated_at.map(|asked_at| asked_at..command.issued_at);
    match &session {
        Some(session) => {
            check_session_age(session, console::idle_timeout_minutes(decision.rows)?).map_err(token_refusal)?
        }
        None if provider.without_auth_time => {}
        None => return Err(token_refusal(msg!("sso-auth-time-missing")).into()),
    }
    let account = provider.account_key(&command.account);
    let mut link = match ACCOUNTS.read(decision.rows, &account)? {
        Some(row) if row.confirmed.is_some() && is_person_active(decision.rows, &row.person)? => row,
        Some(_) | None => {
            let message = msg!("sso-account-not-linked", account = Message::quoted(&command.account));
            refuse!(UnknownPrincipal, Rule::C5, message, msg!("hint-ask-for-account-link"));
        }
    };
    let key = login::derive_login_key(&machine.key, &command.token);
    if access::refuse_known_key(decision, &key).is_err() {
        return Err(token_refusal(msg!("sso-token-replayed")).into());
    }
    if let Some(session) = session {
        check_session_not_reused(&session, link.spent).map_err(token_refusal)?;
        link.spent = link.spent.max(Some(session.start));
        ACCOUNTS.write(decision.rows, &account, &link);
    }
    let signed_on = Some(decision.next_seq());
    let row = LoginRow { console, console_key: machine.key, passkey: account, at: now, is_closed: false, signed_on };
    let mut facts = facts!(..password_waiver_facts(&provider), Provider = &provider.issuer, Account = &command.account);
    facts.extend(login::write_login_and_build_facts(decision, &key, link.person, &row));
    Ok(decision.append_record(Act::LoginSso, Rule::C5, Vec::new(), facts))
}

/// Ends whatever rests on the step with this record.
pub(crate) fn void_disowned_step(rows: &mut dyn Rows, step: RecordSeq) -> Result<(), Stop> {
    let mut row = provider::read_providers_row(rows)?;
    row.proposed.take_if(|(_, first)| first.seq == step);
    row.admitted.take_if(|(_, steps)| steps.iter().any(|one| one.seq == step));
    provider::write_providers_row(rows, &row);
    for link in all_rows(&ACCOUNTS, &*rows)? {
        if link.linked.seq == step || link.confirmed.is_some_and(|second| second.seq == step) {
            remove_link(rows, &link.person)?;
        }
    }
    Ok(())
}

/// Ends the link of somebody who gets another certificate, and the first steps that the old one has signed.
pub(crate) fn unlink_on_new_certificate(decision: &mut Decision<'_>, person: &PrincipalId) -> Result<(), Stop> {
    let mut row = provider::read_providers_row(decision.rows)?;
    if row.proposed.take_if(|(_, first)| first.by == *person).is_some() {
        provider::write_providers_row(decision.rows, &row);
    }
    for link in all_rows(&ACCOUNTS, &*decision.rows)? {
        if link.person == *person || (link.linked.by == *person && link.confirmed.is_none()) {
            remove_link(decision.rows, &link.person)?;
            let facts =
                facts!(Principal = link.person, Account = link.account, ReasonGiven = Act::PrincipalRotate.name());
            decision.append_record(Act::SsoUnlink, Rule::C5, Vec::new(), facts);
        }
    }
    Ok(())
}

/// Tells an auditor that nothing proves a password.
fn password_waiver_facts(provider: &AdmitProvider) -> Facts {
    if provider.without_auth_time { facts!(Form = "without_auth_time=yes") } else { Facts::new() }
}

/// A person, an account and that account's key.
type Link = (PrincipalId, String, KeyHash);

fn validate_and_build_links(
    decision: &Decision<'_>,
    by: &PrincipalRow,
    issuer: &str,
    (people, accounts): (&[PrincipalId], &[String]),
) -> Result<Vec<Link>, Stop> {
    let provider = admitted_provider(decision.rows)?;
    if provider.issuer != issuer {
        refuse!(WrongState, Rule::C5, msg!("sso-other-provider", issuer = provider.issuer), msg!("hint-link-again"));
    }
    let counts = [people.len(), accounts.len(), BTreeSet::from_iter(people).len(), BTreeSet::from_iter(accounts).len()];
    if counts != [people.len(); 4] || !(1..=limits::PAGE_ROWS_MAX).contains(&people.len()) {
        return Err(Refusal::invalid(msg!("sso-list-invalid", max = limits::PAGE_ROWS_MAX)).into());
    }
    let link = |(id, account): (&PrincipalId, &String)| {
        let person = access::read_active_principal(decision, id)?;
        access::check_rights_over_unit_or_agency(by, person.unit.as_ref())?;
        if !person.is_person() {
            return Err(Refusal::invalid(msg!("sso-owner-is-machine", principal = id)).into());
        }
        check_visible_characters(id.as_str(), account)?;
        Ok((person.id, account.clone(), provider.account_key(account)))
    };
    people.iter().zip(accounts).map(link).collect()
}

/// A signer must see every character of what they sign.
fn check_visible_characters(field: &str, text: &str) -> Result<(), Refusal> {
    let is_unseen = |letter: char| letter.is_control() || strongroom_types::text::is_invisible(letter);
    if (1..=NAME_BYTES_MAX).contains(&text.len()) && text.trim() == text && !text.contains(is_unseen) {
        return Ok(());
    }
    Err(Refusal::invalid(msg!("sso-name-invalid", field, max = NAME_BYTES_MAX)))
}

fn record_links(decision: &mut Decision<'_>, act: Act, issuer: &str, links: &[Link]) -> RecordSeq {
    let lines: Vec<_> = links.iter().map(|(person, account, _)| format!("{person}={account}")).collect();
    let facts = facts!(Provider = issuer, Account = lines.join("\n"), Count = links.len() as u64);
    decision.append_record(act, Rule::C5, Vec::new(), facts)
}

fn remove_link(rows: &mut dyn Rows, person: &PrincipalId) -> Result<Option<AccountRow>, RowError> {
    let Some(key) = ACCOUNTS_BY_PERSON.read(rows, person)? else { return Ok(None) };
    let row = ACCOUNTS.read(rows, &key)?;
    ACCOUNTS_BY_PERSON.remove(rows, person);
    ACCOUNTS.remove(rows, &key);
    Ok(row)
}

fn is_person_active(rows: &dyn Rows, person: &PrincipalId) -> Result<bool, RowError> {
    Ok(PRINCIPALS.read(rows, person)?.is_some_and(|row| row.revoked_at.is_none()))
}
