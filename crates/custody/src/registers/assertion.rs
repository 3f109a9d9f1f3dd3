//! Checks what a passkey signed (WebAuthn level 3, 7.2). It reads no rows, so every replica and every auditor comes to the same
//! result.
//!
//! ```text
//! authenticator data   SHA-256(RP ID): 32 │ flags: 1 │ counter: 4 │ extensions, which are ignored
//! client data          {"type":"webauthn.get","challenge":"…","origin":"…"} in any order, not from a frame
//! signed               authenticator data ‖ SHA-256(client data)
//! ```

use base64::{Engine as _, engine::general_purpose::URL_SAFE_NO_PAD};
use strongroom_types::{Reason, Refusal, Rule, msg};

use crate::{
    base::{check::sha256, context::Signature},
    registers::signature,
};

/// Longest part of an assertion: authenticator data, client data, signature, key or credential.
pub const PART_BYTES_MAX: usize = 1024;

const USER_PRESENT: u8 = 0x01;
const USER_VERIFIED: u8 = 0x04;
const BACKUP_ELIGIBLE: u8 = 0x08;
const BACKED_UP: u8 = 0x10;
const ATTESTED: u8 = 0x40;
const EXTENSIONS: u8 = 0x80;

/// The content of a verified signature.
#[derive(Clone, Copy, Debug)]
pub struct VerifiedAssertion<'a> {
    /// The address of the page that asked for it. The browser writes it, and no page can choose it.
    pub origin: &'a str,
    /// SHA-256 of the assent, in base64url.
    pub challenge: &'a str,
    /// How often the key has signed; many keys always say 0.
    pub counter: u32,
}

impl VerifiedAssertion<'_> {
    /// Whether it is over this text.
    #[must_use]
    pub fn is_signature_of(&self, text: &[u8]) -> bool {
        self.challenge == URL_SAFE_NO_PAD.encode(sha256(text))
    }
}

/// Verifies a passkey's signature. The caller checks whose key it is, the origin and the text.
/// Refuses with `PASSKEY_REFUSED`, with the check that failed.
pub fn verify<'a>(rp_id: &str, signature: &'a Signature) -> Result<VerifiedAssertion<'a>, Refusal> {
    let asserted = signature.passkey.as_deref().ok_or_else(unreadable_refusal)?;
    let authenticator = asserted.authenticator.as_slice();
    let client = asserted.client.as_slice();
    if authenticator.len().max(client.len()) > PART_BYTES_MAX {
        return Err(unreadable_refusal());
    }
    let read = parse_client_data_by_fixed_prefix(client).or_else(|| parse_client_data(client));
    let (challenge, origin) = read.ok_or_else(unreadable_refusal)?;
    let counter = check_authenticator_data(rp_id, authenticator)?;
    if !signature::is_valid_passkey_signature(&[authenticator, &sha256(client)].concat(), signature) {
        let message = msg!("passkey-signature-invalid");
        refuse!(PasskeyRefused, Rule::C5, message, msg!("hint-reload-and-sign-again"));
    }
    Ok(VerifiedAssertion { origin, challenge, counter })
}

/// Challenge and origin of any JSON. Firefox 128 leaves `crossOrigin` out. A field that stands twice is refused.
fn parse_client_data(client: &[u8]) -> Option<(&str, &str)> {
    #[derive(serde::Deserialize)]
    #[serde(rename_all = "camelCase")]
    struct ClientData<'a> {
        r#type: &'a str,
        challenge: &'a str,
        origin: &'a str,
        #[serde(default)]
        cross_origin: bool,
        top_origin: Option<&'a str>,
    }
    let data: ClientData<'_> = serde_json::from_slice(client).ok()?;
    if !client.starts_with(b"{") {
        return None;
    }
    let is_ours = data.r#type == "webauthn.get" && !data.cross_origin && data.top_origin.is_none();
    is_ours.then_some((data.challenge, data.origin))
}

/// The same by the limited verification algorithm (5.8.1.2).
fn parse_client_data_by_fixed_prefix(client: &[u8]) -> Option<(&str, &str)> {
    let rest = str::from_utf8(client).ok()?.strip_prefix("{\"type\":\"webauthn.get\",\"challenge\":\"")?;
    let (challenge, rest) = rest.split_once('"')?;
    let (origin, rest) = rest.strip_prefix(",\"origin\":\"")?.split_once('"')?;
    rest.strip_prefix(",\"crossOrigin\":false")?.starts_with(['}', ',']).then_some((challenge, origin))
}

/// The counter, where host name and flags are right.
fn check_authenticator_data(rp_id: &str, data: &[u8]) -> Result<u32, Refusal> {
    let (host, rest) = data.split_first_chunk::<32>().ok_or_else(unreadable_refusal)?;
    let (&[flags, counter @ ..], extensions) = rest.split_first_chunk::<5>().ok_or_else(unreadable_refusal)?;
    let has = |flag: u8| flags & flag != 0;
    if has(ATTESTED) || has(EXTENSIONS) == extensions.is_empty() {
        return Err(unreadable_refusal());
    }
    if *host != sha256(rp_id.as_bytes()) {
        let message = msg!("passkey-wrong-relying-party", rp_id);
        refuse!(PasskeyRefused, Rule::C5, message, msg!("hint-ask-for-passkey-invitation"));
    }
    if !has(USER_PRESENT) || !has(USER_VERIFIED) {
        let message = msg!("passkey-user-not-verified");
        refuse!(PasskeyRefused, Rule::C5, message, msg!("hint-set-passkey-pin"));
    }
    if has(BACKUP_ELIGIBLE) || has(BACKED_UP) {
        let message = msg!("passkey-synced");
        refuse!(PasskeyRefused, Rule::C5, message, msg!("hint-use-device-bound-passkey"));
    }
    Ok(u32::from_be_bytes(counter))
}

fn unreadable_refusal() -> Refusal {
    Refusal::new(
        Reason::PasskeyRefused,
        Rule::C5,
        msg!("passkey-assertion-malformed"),
        msg!("hint-use-supported-browser-tab"),
    )
}
