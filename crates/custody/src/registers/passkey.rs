//! The register of passkeys 通行密钥, and the check of what one has signed against it (`docs/dev/design/identity.md`).

use minicbor::bytes::ByteVec;
use strongroom_profile::act::Act;
pub use strongroom_types::states::PasskeyState;
use strongroom_types::{
    DecisionText, KeyHash, Message, PrincipalId, Reason, RecordSeq, Refusal, Rule, Sha256Digest, UnixMillis, msg,
    rows::{RowError, Rows, Table},
};

use crate::{
    base::{check::sha256, cluster::CLUSTER, context::CheckedSignature, step::Stop},
    registers::{
        access::{self, PRINCIPALS},
        assertion,
        console::{self, ConsoleAddress},
        login::LOGINS,
        signature,
    },
};

/// Passkeys by SHA-256 of their public key.
pub const PASSKEYS: Table<KeyHash, PasskeyRow> = Table::new(126, "passkeys");

/// The passkeys of each person that are not revoked.
pub(crate) const PASSKEYS_BY_PERSON: Table<PrincipalId, Vec<KeyHash>> = Table::new(127, "passkeys_by_person");

/// Passkeys by SHA-256 of the name that browsers know them by.
pub(crate) const PASSKEYS_BY_CREDENTIAL: Table<Sha256Digest, KeyHash> = Table::new(128, "passkeys_by_credential");

/// The finding that the counter of a passkey did not grow. It refuses nothing: two open pages may be sent in the other order.
pub const MAYBE_COPIED: &str = "KEY_MAYBE_COPIED";

#[derive(Clone, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub struct PasskeyRow {
    /// SHA-256 of its public key.
    #[n(0)]
    pub key: KeyHash,
    #[n(1)]
    pub person: PrincipalId,
    /// SubjectPublicKeyInfo in DER.
    #[n(2)]
    pub public_key: ByteVec,
    /// The name that browsers know it by.
    #[n(3)]
    pub credential: ByteVec,
    /// The person's name for it.
    #[n(4)]
    pub name: String,
    /// Record of the invitation.
    #[n(5)]
    pub invited: RecordSeq,
    /// Whether it counts.
    #[n(6)]
    pub state: PasskeyState,
    /// Since when it is in this state.
    #[n(7)]
    pub at: UnixMillis,
    #[n(8)]
    pub seq: RecordSeq,
    /// The highest counter that it has shown.
    #[n(9)]
    pub counter: u32,
    /// When it signed last.
    #[n(10)]
    pub used: Option<UnixMillis>,
    /// The last record at which its counter did not grow.
    #[n(11)]
    pub copied: Option<RecordSeq>,
    /// The certificate that the security officer had who registered it.
    #[n(12)]
    pub officer: Option<KeyHash>,
}

/// A passkey's signature that counts. Only [`check_signature`] makes one.
#[derive(Clone, Debug)]
pub struct AcceptedPasskeySignature {
    /// Whose passkey it is. For an offer, which is nobody's yet, the console.
    pub(crate) person: PrincipalId,
    pub(crate) key: KeyHash,
    /// Where it was made.
    pub(crate) console: ConsoleAddress,
    pub(crate) counter: u32,
    /// The signed text.
    pub(crate) text: String,
}

/// Checks that a passkey signed `assent` on a page of the very console that passes it on, and that it is the right
/// passkey: the caller's for a decision, anybody's for a login, the new one for an offer.
/// Refuses with `PASSKEY_REFUSED`, or `ASSENT_MISSING` where something else was signed.
pub fn check_signature(
    rows: &dyn Rows,
    caller: &KeyHash,
    assent: &DecisionText,
    signed: &CheckedSignature,
) -> Result<AcceptedPasskeySignature, Stop> {
    let by = access::identify_principal(rows, caller)?;
    let key = signature::signer_key_hash(&signed.signature);
    let person = if assent.act() == Act::PasskeyOffer.name() {
        (assent.subject() == key.to_string()).then_some(by.id.clone())
    } else {
        active_owner(rows, &key)?.filter(|owner| assent.act() == Act::LoginOpen.name() || *owner == by.id)
    };
    let person = person.ok_or_else(unknown_passkey_refusal)?;
    let verified = assertion::verify(&console::current_console_list(rows)?.rp_id, &signed.signature)?;
    let principal = match LOGINS.read(rows, caller)? {
        Some(login) => login.console.principal,
        None if by.is_person() => return Err(signature::missing_signature_refusal(assent).into()),
        None => by.id,
    };
    let console = ConsoleAddress { principal, origin: verified.origin.to_owned() };
    if !console::is_listed(rows, &console)? {
        refuse!(
            PasskeyRefused,
            Rule::C5,
            msg!("passkey-origin-not-listed", origin = Message::quoted(&console.origin), console = console.principal),
            msg!("hint-list-console-addresses")
        );
    }
    let text =
        CLUSTER.read(rows, &())?.map(|row| assent.render_for_signing(row.cluster, &signed.key, signed.signature.at));
    let text = text
        .filter(|text| verified.is_signature_of(text.as_bytes()))
        .ok_or_else(|| signature::missing_signature_refusal(assent))?;
    Ok(AcceptedPasskeySignature { person, key, console, counter: verified.counter, text })
}

/// The passkeys of a person that are not revoked, oldest first.
pub fn passkeys_of_person(rows: &dyn Rows, person: &PrincipalId) -> Result<Vec<PasskeyRow>, RowError> {
    let keys = PASSKEYS_BY_PERSON.read(rows, person)?.unwrap_or_default();
    keys.iter().filter_map(|key| PASSKEYS.read(rows, key).transpose()).collect()
}

/// The passkey that browsers know by this name.
pub fn find_by_credential(rows: &dyn Rows, credential: &[u8]) -> Result<Option<PasskeyRow>, RowError> {
    let Some(key) = PASSKEYS_BY_CREDENTIAL.read(rows, &Sha256Digest::new(sha256(credential)))? else { return Ok(None) };
    PASSKEYS.read(rows, &key)
}

/// Notes that a passkey has signed. True if its counter says that there may be a copy of it.
pub(crate) fn record_use_and_detect_copy(
    rows: &mut dyn Rows,
    touch: &AcceptedPasskeySignature,
    at: UnixMillis,
    seq: RecordSeq,
) -> Result<bool, RowError> {
    let Some(mut row) = PASSKEYS.read(rows, &touch.key)? else { return Ok(false) };
    let is_behind = row.counter != 0 && touch.counter <= row.counter;
    if is_behind {
        row.copied = Some(seq);
    }
    (row.counter, row.used) = (row.counter.max(touch.counter), Some(at));
    PASSKEYS.write(rows, &touch.key, &row);
    Ok(is_behind)
}

pub(crate) fn unknown_passkey_refusal() -> Refusal {
    Refusal::new(Reason::PasskeyRefused, Rule::C5, msg!("passkey-not-valid-for-signer"), msg!("hint-use-other-passkey"))
}

/// The person for whom a passkey counts now.
fn active_owner(rows: &dyn Rows, key: &KeyHash) -> Result<Option<PrincipalId>, RowError> {
    let Some(row) = PASSKEYS.read(rows, key)?.filter(|row| row.state == PasskeyState::Registered) else {
        return Ok(None);
    };
    Ok(PRINCIPALS.read(rows, &row.person)?.filter(|person| person.revoked_at.is_none()).map(|person| person.id))
}
