//! Why a token could not be used.

use std::path::PathBuf;

use cryptoki::error::{Error, RvError};
use strongroom_types::{Message, ToMessage};

#[derive(Debug, thiserror::Error, ToMessage)]
pub enum TokenError {
    #[message("token-uri-invalid", problem = _0)]
    Uri(Message),
    #[message("token-module-unusable", path, error)]
    Module { path: PathBuf, error: Message },
    #[message("token-not-found", count = _0)]
    NotOneToken(usize),
    #[message("token-pin-unreadable", path, error)]
    NoPin { path: PathBuf, error: Message },
    #[message("token-pin-wrong")]
    WrongPin,
    /// One more wrong PIN locks the token, and that try is left to a person.
    #[message("token-last-try")]
    LastTry,
    /// The PIN of this file was tried in vain. Writing the file anew allows another try.
    #[message("token-pin-file-spent", path)]
    PinFileSpent { path: PathBuf },
    /// Only deleting the note allows another try.
    #[message("token-tries-spent", path, note)]
    TriesSpent { path: PathBuf, note: PathBuf },
    /// The token's last login failed, and no note says whether it was with this file.
    #[message("token-wrong-pin-seen", path)]
    WrongPinSeen { path: PathBuf },
    #[message("token-try-not-noted", path, error)]
    NotNoted { path: PathBuf, error: Message },
    #[message("token-pin-locked")]
    Locked,
    #[message("token-mechanism-missing")]
    NoMechanism,
    #[message("token-key-not-found", label = Message::quoted(_0))]
    NoKey(String),
    #[message("token-call-failed", error = _0)]
    Call(Message),
}

impl From<Error> for TokenError {
    fn from(error: Error) -> Self {
        match error {
            Error::Pkcs11(RvError::PinIncorrect | RvError::PinLenRange | RvError::PinInvalid, _) => Self::WrongPin,
            Error::Pkcs11(RvError::PinLocked, _) => Self::Locked,
            Error::Pkcs11(RvError::MechanismInvalid | RvError::CurveNotSupported, _) => Self::NoMechanism,
            Error::Pkcs11(code, function) => Self::Call(Message::text(format!("{function:?}: {code:?}"))),
            other => Self::Call(Message::english_prose(other)),
        }
    }
}
