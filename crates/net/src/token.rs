//! Keys that stay in a PKCS#11 token: a person's USB key, or a node's hardware security module.
//!
//! Each use initialises the module anew, so a token that was away works again without a restart. Every call blocks.

mod error;
mod info;
mod tries;
mod uri;

use std::collections::btree_map::Entry;
use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};
use std::sync::{Mutex, PoisonError};

use cryptoki::context::{CInitializeArgs, CInitializeFlags, Pkcs11};
use cryptoki::error::{Error, RvError};
use cryptoki::mechanism::Mechanism;
use cryptoki::object::{Attribute, AttributeType, KeyType, ObjectClass, ObjectHandle};
use cryptoki::session::{Session, UserType};
use cryptoki::slot::Slot;
use cryptoki::types::AuthPin;
use cryptoki_sys::{CKF_TOKEN_INITIALIZED, CKF_USER_PIN_COUNT_LOW, CKF_USER_PIN_FINAL_TRY};
use sha2::{Digest as _, Sha256};
use strongroom_types::{Message, msg};
use zeroize::Zeroizing;

pub use error::TokenError;
use info::{Info, Reader};
use tries::{Tries, Verdict, Writing};
pub use uri::Uri;

/// The object identifier of P-256, in DER.
const P256: &[u8] = &[0x06, 0x08, 0x2a, 0x86, 0x48, 0xce, 0x3d, 0x03, 0x01, 0x07];
const POINT_BYTES: usize = 65;

/// A key in a token, with the PIN that reaches it.
#[derive(Clone)]
pub struct Token {
    uri: Uri,
    pin: Zeroizing<String>,
    /// Of the PIN file, when `pin` was read from it.
    writing: Writing,
}

struct Loaded {
    /// A module stays loaded: many crash at exit once they were unloaded.
    modules: BTreeMap<PathBuf, (Pkcs11, Reader)>,
    /// A token locks itself after a few wrong PINs, so a process tries none twice. [`Tries`] outlasts the process.
    wrong_pins: BTreeSet<[u8; 32]>,
}

static LOADED: Mutex<Loaded> = Mutex::new(Loaded { modules: BTreeMap::new(), wrong_pins: BTreeSet::new() });

impl Token {
    #[must_use]
    pub fn new(uri: Uri, pin: Zeroizing<String>) -> Self {
        Self { uri, pin, writing: Writing::default() }
    }

    /// With the PIN in the file that the URI names.
    pub fn open_with_pin_file(uri: Uri) -> Result<Self, TokenError> {
        let path =
            uri.pin_source.clone().ok_or_else(|| TokenError::Uri(msg!("token-uri-lacks", name = "pin-source")))?;
        let writing = Writing::from_pin_file(&path);
        let text = strongroom_i18n::text_file::read(&path).map(Zeroizing::new).map_err(Message::english_prose);
        let pin = text.and_then(|text| match text.lines().next() {
            None | Some("") => Err(msg!("token-pin-empty")),
            Some(pin) => Ok(Zeroizing::new(pin.to_owned())),
        });
        Ok(Self { uri, pin: pin.map_err(|error| TokenError::NoPin { path, error })?, writing })
    }

    /// Has the token generate an AES-256 key that never leaves it, unless it has one with this label.
    pub fn create_wrapping_key(&self) -> Result<(), TokenError> {
        self.in_session(|session| {
            if session.find_objects(&self.key_attributes(ObjectClass::SECRET_KEY))?.is_empty() {
                let uses = [Attribute::Encrypt(true), Attribute::Decrypt(true), Attribute::KeyType(KeyType::AES)];
                let length = [Attribute::ValueLen(32.into())];
                let template =
                    [&self.unextractable_key_attributes(ObjectClass::SECRET_KEY)[..], &uses, &length].concat();
                session.generate_key(&Mechanism::AesKeyGen, &template)?;
            }
            Ok(())
        })
    }

    /// Encrypts whole blocks with AES-CBC, which every token has. The caller checks what it decrypts.
    pub fn encrypt(&self, iv: [u8; 16], plain: &[u8]) -> Result<Vec<u8>, TokenError> {
        self.in_session(|session| {
            Ok(session.encrypt(&Mechanism::AesCbc(iv), self.find_key(session, ObjectClass::SECRET_KEY)?, plain)?)
        })
    }

    pub fn decrypt(&self, iv: [u8; 16], encrypted: &[u8]) -> Result<Zeroizing<Vec<u8>>, TokenError> {
        self.in_session(|session| {
            let key = self.find_key(session, ObjectClass::SECRET_KEY)?;
            Ok(Zeroizing::new(session.decrypt(&Mechanism::AesCbc(iv), key, encrypted)?))
        })
    }

    /// Has the token generate a P-256 key that never leaves it, unless it has one with this label.
    pub fn create_signing_key(&self) -> Result<(), TokenError> {
        self.in_session(|session| {
            if session.find_objects(&self.key_attributes(ObjectClass::PRIVATE_KEY))?.is_empty() {
                let id = [Attribute::Id(rand::random::<[u8; 16]>().to_vec())];
                let shown = [Attribute::Token(true), Attribute::Verify(true), Attribute::EcParams(P256.to_vec())];
                let public = [&self.key_attributes(ObjectClass::PUBLIC_KEY)[..], &shown, &id].concat();
                let private =
                    [&self.unextractable_key_attributes(ObjectClass::PRIVATE_KEY)[..], &[Attribute::Sign(true)], &id]
                        .concat();
                session.generate_key_pair(&Mechanism::EccKeyPairGen, &public, &private)?;
            }
            Ok(())
        })
    }

    /// The public half of the P-256 key, as an uncompressed point.
    pub fn public_point(&self) -> Result<Vec<u8>, TokenError> {
        self.in_session(|session| {
            let key = self.find_key(session, ObjectClass::PUBLIC_KEY)?;
            match &session.get_attributes(key, &[AttributeType::EcParams, AttributeType::EcPoint])?[..] {
                // The standard wraps the point in an OCTET STRING, and some tokens do not.
                [Attribute::EcParams(curve), Attribute::EcPoint(point)] if curve == P256 => {
                    Ok(point[point.len().saturating_sub(POINT_BYTES)..].to_vec())
                }
                _ => Err(TokenError::Call(msg!("token-key-not-p256"))),
            }
        })
    }

    /// ECDSA with SHA-256, in DER.
    pub fn sign(&self, message: &[u8]) -> Result<Vec<u8>, TokenError> {
        let signature = self.in_session(|session| {
            let key = self.find_key(session, ObjectClass::PRIVATE_KEY)?;
            Ok(session.sign(&Mechanism::Ecdsa, key, &Sha256::digest(message))?)
        })?;
        if signature.len() != 64 {
            return Err(TokenError::Call(msg!("token-key-not-p256")));
        }
        let integers: Vec<_> = signature.chunks(32).flat_map(der_integer).collect();
        Ok(der_element(0x30, &integers))
    }

    fn key_attributes(&self, class: ObjectClass) -> [Attribute; 2] {
        [Attribute::Class(class), Attribute::Label(self.uri.object.clone().into_bytes())]
    }

    fn unextractable_key_attributes(&self, class: ObjectClass) -> Vec<Attribute> {
        let kept = [Attribute::Token, Attribute::Private, Attribute::Sensitive].map(|attribute| attribute(true));
        [&self.key_attributes(class)[..], &kept, &[Attribute::Extractable(false)]].concat()
    }

    fn find_key(&self, session: &Session, class: ObjectClass) -> Result<ObjectHandle, TokenError> {
        match session.find_objects(&self.key_attributes(class))?[..] {
            [only] => Ok(only),
            _ => Err(TokenError::NoKey(self.uri.object.clone())),
        }
    }

    fn in_session<T>(&self, work: impl FnOnce(&Session) -> Result<T, TokenError>) -> Result<T, TokenError> {
        let mut loaded = LOADED.lock().unwrap_or_else(PoisonError::into_inner);
        let Loaded { modules, wrong_pins } = &mut *loaded;
        let path = &self.uri.module;
        // A PIN file that was written anew gets another try.
        let source = format!("{} {:?}", self.uri.as_str(), self.uri.pin_source.as_deref().map(Writing::from_pin_file));
        let tried: [u8; 32] = Sha256::new().chain_update(source).chain_update(&*self.pin).finalize().into();
        if self.pin.is_empty() || wrong_pins.contains(&tried) {
            return Err(TokenError::WrongPin);
        }
        let unusable = |error| TokenError::Module { path: path.clone(), error: Message::english_prose(error) };
        let (module, reader) = match modules.entry(path.clone()) {
            Entry::Occupied(known) => known.into_mut(),
            Entry::Vacant(new) => {
                new.insert((Pkcs11::new(path).map_err(unusable)?, Reader::load(path).map_err(unusable)?))
            }
        };
        module.initialize(CInitializeArgs::new(CInitializeFlags::OS_LOCKING_OK))?;
        let done = self.log_in(module, reader).and_then(|session| work(&session));
        // If this fails, so does the next use, which says why.
        let _ = module.clone().finalize();
        if matches!(done, Err(TokenError::WrongPin)) {
            wrong_pins.insert(tried);
        }
        done
    }

    fn log_in(&self, module: &Pkcs11, reader: &Reader) -> Result<Session, TokenError> {
        let (slot, token) = self.find_matching_slot(module, reader)?;
        let session = module.open_rw_session(slot)?;
        match self.uri.pin_source.as_deref().map(|path| (path, Writing::from_pin_file(path))) {
            None => self.present_pin(&session)?,
            // A program that has run since before the PIN was changed must not try the old one.
            Some((path, now)) if now.is_known() && now != self.writing => {
                Self::open_with_pin_file(self.uri.clone())?.present_pin_with_try_limit(&session, &token, path)?;
            }
            Some((path, _)) => self.present_pin_with_try_limit(&session, &token, path)?,
        }
        Ok(session)
    }

    /// A broken token in another slot is no obstacle. It is told of only if no token fits.
    fn find_matching_slot(&self, module: &Pkcs11, reader: &Reader) -> Result<(Slot, Info), TokenError> {
        let mut found = Vec::new();
        let mut fault = None;
        for slot in module.get_slots_with_token()? {
            match reader.read_token_info(slot) {
                Ok(token) if token.has_flag(CKF_TOKEN_INITIALIZED) && self.uri.selects_token(&token) => {
                    found.push((slot, token))
                }
                Ok(_) => {}
                Err(error) => fault = Some(error),
            }
        }
        match (<[_; 1]>::try_from(found), fault) {
            (Ok([only]), _) => Ok(only),
            (Err(found), Some(error)) if found.is_empty() => Err(error.into()),
            (Err(found), _) => Err(TokenError::NotOneToken(found.len())),
        }
    }

    fn present_pin_with_try_limit(&self, session: &Session, token: &Info, pin_file: &Path) -> Result<(), TokenError> {
        if token.has_flag(CKF_USER_PIN_FINAL_TRY) {
            return Err(TokenError::LastTry);
        }
        // A read-only machine must not keep a program from its key. There, only the token remembers a wrong PIN.
        let Some(tries) = Tries::open_note_file(&token.names, pin_file)? else {
            if token.has_flag(CKF_USER_PIN_COUNT_LOW) {
                return Err(TokenError::WrongPinSeen { path: pin_file.to_owned() });
            }
            return Ok(self.present_pin(session)?);
        };
        tries.record_or_refuse_try(self.writing, token.has_flag(CKF_USER_PIN_COUNT_LOW))?;
        let answer = self.present_pin(session);
        let is_away = matches!(answer, Err(Error::Pkcs11(RvError::DeviceRemoved | RvError::TokenNotPresent, _)));
        let answer = answer.map_err(TokenError::from);
        let verdict = match &answer {
            Ok(()) => Verdict::Accepted,
            Err(TokenError::WrongPin) => Verdict::Refused,
            Err(error) if is_away || matches!(error, TokenError::Locked) => Verdict::NotTried,
            Err(_) => Verdict::Unclear,
        };
        tries.record_verdict(self.writing, verdict).and(answer)
    }

    fn present_pin(&self, session: &Session) -> Result<(), Error> {
        session.login(UserType::User, Some(&AuthPin::from(self.pin.as_str())))
    }
}

impl std::fmt::Debug for Token {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str(self.uri.as_str())
    }
}

/// An unsigned number as an INTEGER: the fewest bytes that leave the sign bit clear.
fn der_integer(number: &[u8]) -> Vec<u8> {
    let padded = [&[0], number].concat();
    let unneeded = padded.windows(2).take_while(|pair| pair[0] == 0 && pair[1] < 0x80).count();
    der_element(0x02, &padded[unneeded..])
}

fn der_element(tag: u8, content: &[u8]) -> Vec<u8> {
    [&[tag, u8::try_from(content.len()).expect("a signature has at most 70 bytes")], content].concat()
}

#[cfg(test)]
mod tests {
    #[test]
    fn a_number_loses_leading_zeros_and_stays_positive() {
        assert_eq!(super::der_integer(&[0, 0, 0x7f]), [2, 1, 0x7f]);
        assert_eq!(super::der_integer(&[0, 0x80, 1]), [2, 3, 0, 0x80, 1]);
        assert_eq!(super::der_integer(&[0xff]), [2, 2, 0, 0xff]);
    }
}
