//! A person's key file: a plain key, a key under a passphrase, or the URI of a key in a token.
//!
//! A passphrase or PIN is asked once for a sitting. What it opens waits in the kernel's keyring of the login session, which
//! reaches neither disk nor swap. Where there is no keyring, each command asks.

use std::collections::BTreeMap;
use std::path::Path;
use std::sync::{Arc, Mutex, OnceLock, PoisonError};

use linux_keyutils::{Key, KeyRing, KeyRingIdentifier};
use rustls::pki_types::SubjectPublicKeyInfoDer;
use rustls::sign::{Signer, SigningKey};
use rustls::{SignatureAlgorithm, SignatureScheme};
use sha2::{Digest as _, Sha256};
use strongroom_i18n::text_file;
use strongroom_types::{Message, msg};
use zeroize::Zeroizing;

use super::{OwnKey, PkiError, PrivateKeyPem, own_key};
use crate::token::{Token, Uri};

/// Names a file with the passphrase, for programs.
pub const SECRET_VARIABLE: &str = "STRONGROOM_KEY_PASSPHRASE_FILE";
/// A sitting ends so long after the last command.
const SITTING_SECONDS: usize = 15 * 60;

/// Asks a person a question whose answer is secret.
pub type AskSecret = dyn Fn(&Message) -> Result<Zeroizing<String>, Message> + Send + Sync;

static ASK: OnceLock<Box<AskSecret>> = OnceLock::new();
/// What this process has opened, by the name of its key file's text.
static OPENED: Mutex<BTreeMap<String, PersonalKey>> = Mutex::new(BTreeMap::new());

#[derive(Clone, Debug)]
pub enum PersonalKey {
    InFile(PrivateKeyPem),
    InToken(Arc<TokenKey>),
}

/// A P-256 key that signs inside its token.
#[derive(Clone, Debug)]
pub struct TokenKey {
    token: Token,
    point: Vec<u8>,
}

/// Sets how this process asks. Without it, only programs that name a file can open a protected key.
pub fn set_secret_prompt(ask: Box<AskSecret>) {
    ASK.get_or_init(|| ask);
}

/// Whether the key file with this text needs a passphrase or a PIN.
#[must_use]
pub fn needs_passphrase_or_pin(text: &str) -> bool {
    PrivateKeyPem::is_locked(text) || Uri::is_token_uri(text)
}

/// Ends the sitting of the key file with this text. False if it had none.
pub fn forget_unlocked_key(text: &str) -> bool {
    find_in_session_keyring(&keyring_entry_name(text)).is_some_and(|key| key.invalidate().is_ok())
}

/// The passphrase that a program has named.
pub fn read_passphrase_from_env_file() -> Result<Option<Zeroizing<String>>, PkiError> {
    let Some(path) = std::env::var_os(SECRET_VARIABLE).filter(|path| !path.is_empty()) else { return Ok(None) };
    let unreadable = |error| PkiError::NotOpened(msg!("file-unreadable-with-error", path = Path::new(&path), error));
    let text = Zeroizing::new(text_file::read(&path).map_err(unreadable)?);
    Ok(Some(Zeroizing::new(text.lines().next().unwrap_or_default().to_owned())))
}

impl PersonalKey {
    /// Opens the key file at `path`, which has this text.
    pub fn open(path: &Path, text: &str) -> Result<Self, PkiError> {
        Self::open_or_create(path, text, false)
    }

    /// Has a token generate the key, unless it has one with this label. The text of its key file is the URI.
    pub fn create_in_token(path: &Path, uri: &Uri) -> Result<Self, PkiError> {
        Self::open_or_create(path, uri.as_str(), true)
    }

    fn open_or_create(path: &Path, text: &str, may_create: bool) -> Result<Self, PkiError> {
        if !needs_passphrase_or_pin(text) {
            return Ok(Self::InFile(PrivateKeyPem(Zeroizing::new(text.to_owned()))));
        }
        // Held while a person is asked, so that two threads ask once.
        let mut opened = OPENED.lock().unwrap_or_else(PoisonError::into_inner);
        let name = keyring_entry_name(text);
        if let Some(key) = opened.get(&name) {
            return Ok(key.clone());
        }
        let key = match Uri::is_token_uri(text).then(|| text.parse::<Uri>()).transpose()? {
            Some(uri) if uri.pin_source.is_some() => {
                TokenKey::open_as_personal_key(Token::open_with_pin_file(uri)?, may_create)?
            }
            Some(uri) => {
                let open = |pin| TokenKey::open_as_personal_key(Token::new(uri.clone(), pin), may_create);
                unlock_with_session_cache(&name, &msg!("label-token-pin", path), Ok, open)?
            }
            // It is never tried as a PIN: a few commands would lock the token.
            None if let Some(passphrase) = read_passphrase_from_env_file()? => {
                Self::InFile(PrivateKeyPem::unlock(text, &passphrase)?)
            }
            None => {
                let unlock = |passphrase: Zeroizing<String>| Ok(PrivateKeyPem::unlock(text, &passphrase)?.0);
                let open = |pem| Ok(Self::InFile(PrivateKeyPem(pem)));
                unlock_with_session_cache(&name, &msg!("label-key-passphrase", path), unlock, open)?
            }
        };
        opened.insert(name, key.clone());
        Ok(key)
    }

    /// The public half in DER (SubjectPublicKeyInfo).
    pub fn public_key_der(&self) -> Result<Vec<u8>, PkiError> {
        match self {
            Self::InFile(pem) => Ok(OwnKey::load(pem.expose())?.public_key_der()),
            Self::InToken(key) => Ok(rcgen::PublicKeyData::subject_public_key_info(&**key)),
        }
    }

    /// A request for a certificate (PKCS #10) in PEM.
    pub fn signing_request(&self, name: &str) -> Result<String, PkiError> {
        match self {
            Self::InFile(pem) => OwnKey::load(pem.expose())?.signing_request(name),
            Self::InToken(key) => own_key::build_signing_request(&**key, name),
        }
    }
}

/// `unlock` makes of a person's answer what the sitting keeps, and `open` makes the key of that.
fn unlock_with_session_cache(
    name: &str,
    question: &Message,
    unlock: impl Fn(Zeroizing<String>) -> Result<Zeroizing<String>, PkiError>,
    open: impl Fn(Zeroizing<String>) -> Result<PersonalKey, PkiError>,
) -> Result<PersonalKey, PkiError> {
    if let Some(entry) = find_in_session_keyring(name)
        && let Some(kept) = entry.read_to_vec().ok().and_then(|bytes| String::from_utf8(bytes).ok())
    {
        let opened = open(Zeroizing::new(kept));
        // A token that was pulled out ends the sitting, and a PIN that was changed is not tried again.
        let _ = if opened.is_ok() { entry.set_timeout(SITTING_SECONDS) } else { entry.invalidate() };
        return opened;
    }
    let ask = ASK.get().ok_or_else(|| PkiError::NotOpened(msg!("key-needs-terminal")))?;
    let kept = unlock(ask(question).map_err(PkiError::NotOpened)?)?;
    let key = open(kept.clone())?;
    if let Some(entry) = session_keyring().and_then(|ring| ring.add_key(name, kept.as_bytes()).ok())
        && entry.set_timeout(SITTING_SECONDS).is_err()
    {
        let _ = entry.invalidate();
    }
    Ok(key)
}

fn session_keyring() -> Option<KeyRing> {
    KeyRing::from_special_id(KeyRingIdentifier::Session, false).ok()
}

fn find_in_session_keyring(name: &str) -> Option<Key> {
    session_keyring()?.search(name).ok()
}

fn keyring_entry_name(text: &str) -> String {
    format!("strongroom:{}", hex::encode(Sha256::digest(text.trim())))
}

impl TokenKey {
    fn open_as_personal_key(token: Token, may_create: bool) -> Result<PersonalKey, PkiError> {
        if may_create {
            token.create_signing_key()?;
        }
        Ok(PersonalKey::InToken(Arc::new(Self { point: token.public_point()?, token })))
    }
}

impl SigningKey for TokenKey {
    fn choose_scheme(&self, offered: &[SignatureScheme]) -> Option<Box<dyn Signer>> {
        offered.contains(&self.scheme()).then(|| Box::new(self.clone()) as _)
    }

    fn public_key(&self) -> Option<SubjectPublicKeyInfoDer<'_>> {
        Some(rcgen::PublicKeyData::subject_public_key_info(self).into())
    }

    fn algorithm(&self) -> SignatureAlgorithm {
        SignatureAlgorithm::ECDSA
    }
}

impl Signer for TokenKey {
    fn sign(&self, message: &[u8]) -> Result<Vec<u8>, rustls::Error> {
        self.token.sign(message).map_err(|error| rustls::Error::Other(rustls::OtherError(Arc::new(error))))
    }

    fn scheme(&self) -> SignatureScheme {
        SignatureScheme::ECDSA_NISTP256_SHA256
    }
}

impl rcgen::PublicKeyData for TokenKey {
    fn der_bytes(&self) -> &[u8] {
        &self.point
    }

    fn algorithm(&self) -> &'static rcgen::SignatureAlgorithm {
        &rcgen::PKCS_ECDSA_P256_SHA256
    }
}

impl rcgen::SigningKey for TokenKey {
    fn sign(&self, message: &[u8]) -> Result<Vec<u8>, rcgen::Error> {
        self.token.sign(message).map_err(|_| rcgen::Error::RemoteKeyError)
    }
}
