//! Logins: a console calls for a person whose passkey has signed that it may (`docs/dev/design/identity.md`).
//!
//! The rules know a caller by a key. The key of a login is a digest of the console's key and the token, so the token is
//! worth nothing with another certificate. It is the digest of no public key, so nothing can be signed with it.

use std::collections::BTreeMap;

use strongroom_profile::act::Act;
use strongroom_types::{
    KeyHash, PrincipalId, Reason, RecordSeq, Refusal, Rule, Sha256Digest, UnixMillis, msg,
    rows::{RowError, Rows, Table},
};

use crate::{
    base::{
        check::sha256,
        clock::{self, ClockRow},
        record::{Fact, Facts},
        step::Stop,
    },
    registers::{
        access::{self, PRINCIPALS, PRINCIPALS_BY_KEY},
        console::{self, ConsoleAddress},
        decision::Decision,
        passkey::{PASSKEYS, PasskeyState},
        provider,
    },
};

/// Logins by their key. One that was closed stays until its ten hours are over.
pub const LOGINS: Table<KeyHash, LoginRow> = Table::new(125, "logins");

/// A login lasts for a working day at most.
pub const LOGIN_MS: i64 = 10 * 3600 * 1000;

/// A login. [`PRINCIPALS_BY_KEY`] says whose it is.
#[derive(Clone, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub struct LoginRow {
    /// Where it was signed.
    #[n(0)]
    pub console: ConsoleAddress,
    /// The key of that console's certificate.
    #[n(1)]
    pub console_key: KeyHash,
    /// The passkey that signed it, or the key of the account that signed on.
    #[n(2)]
    pub passkey: KeyHash,
    /// When, without the time that a trial has let pass.
    #[n(3)]
    pub at: UnixMillis,
    /// Whether the person has logged out.
    #[n(4)]
    pub is_closed: bool,
    /// Its record, if the provider vouched for it.
    #[n(5)]
    pub signed_on: Option<RecordSeq>,
}

impl LoginRow {
    pub(crate) fn is_recent(&self, clock: &ClockRow) -> bool {
        clock.wall_at_last_tick().plus_ms(clock.trial_ms.saturating_neg()).ms_since(self.at).saturating_abs() < LOGIN_MS
    }
}

/// Logs the person in whose passkey signs it.
#[derive(Clone, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub struct OpenLogin {
    /// SHA-256 of the token.
    #[n(0)]
    pub token: Sha256Digest,
}

/// Ends the login under which it is called.
#[derive(Clone, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub struct CloseLogin {}

/// The key of a login, from the key of its console and the digest of its token.
#[must_use]
pub fn derive_login_key(console: &KeyHash, token: &Sha256Digest) -> KeyHash {
    KeyHash::new(sha256(&[b"strongroom login v1\n".as_slice(), console.as_bytes(), token.as_bytes()].concat()))
}

/// `LOGIN_ENDED`.
#[must_use]
pub fn ended_refusal() -> Refusal {
    Refusal::new(Reason::LoginEnded, Rule::C5, msg!("login-ended-or-foreign"), msg!("hint-log-in-again"))
}

/// Whether a login still counts: it is open and recent, and its passkey or account and its console still count too.
pub(crate) fn is_valid(rows: &(impl Rows + ?Sized), login: &LoginRow) -> Result<bool, RowError> {
    let machine = PRINCIPALS.read(rows, &login.console.principal)?;
    let is_vouched_for = match login.signed_on {
        Some(seq) => provider::vouches_for_login(rows, &login.passkey, seq)?,
        None => PASSKEYS.read(rows, &login.passkey)?.is_some_and(|passkey| passkey.state == PasskeyState::Registered),
    };
    Ok(!login.is_closed
        && login.is_recent(&clock::read(rows)?)
        && is_vouched_for
        && machine.is_some_and(|machine| machine.revoked_at.is_none() && machine.key == login.console_key)
        && console::is_listed(rows, &login.console)?)
}

pub(crate) fn open(decision: &mut Decision<'_>, command: &OpenLogin) -> Result<RecordSeq, Stop> {
    let machine = decision.authorize(Act::LoginOpen)?;
    let touch = decision.require_passkey_signature()?;
    let person = touch.person;
    let key = derive_login_key(&machine.key, &command.token);
    access::refuse_known_key(decision, &key)?;
    let at = decision.wall.plus_ms(clock::read(decision.rows)?.trial_ms.saturating_neg());
    let row = LoginRow {
        console: touch.console,
        console_key: machine.key,
        passkey: touch.key,
        at,
        is_closed: false,
        signed_on: None,
    };
    let facts = write_login_and_build_facts(decision, &key, person, &row);
    Ok(decision.append_record(Act::LoginOpen, Rule::C5, Vec::new(), facts))
}

/// Writes a login, and gives the facts for its record.
pub(crate) fn write_login_and_build_facts(
    decision: &mut Decision<'_>,
    key: &KeyHash,
    person: PrincipalId,
    row: &LoginRow,
) -> Facts {
    LOGINS.write(decision.rows, key, row);
    PRINCIPALS_BY_KEY.write(decision.rows, key, &person);
    BTreeMap::from([
        (Fact::Principal, person.into()),
        (Fact::Key, key.as_bytes().as_slice().into()),
        (Fact::ValidUntil, decision.wall.plus_ms(LOGIN_MS).into()),
    ])
}

pub(crate) fn close(decision: &mut Decision<'_>, _: &CloseLogin) -> Result<RecordSeq, Stop> {
    decision.authorize(Act::LoginClose)?;
    let (key, row) = decision.login.clone().ok_or_else(|| Refusal::invalid(msg!("certificate-caller-has-no-login")))?;
    LOGINS.write(decision.rows, &key, &LoginRow { is_closed: true, ..row });
    Ok(decision.append_record(Act::LoginClose, Rule::C5, Vec::new(), BTreeMap::new()))
}
