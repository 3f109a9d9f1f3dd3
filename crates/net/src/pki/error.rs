//! Why a key or a certificate could not be read, made or stored.

use strongroom_types::{Message, ToMessage, UnixMillis};

use super::kinds::{AuthorityKind, CertificateUse};

#[derive(Debug, thiserror::Error, ToMessage)]
pub enum PkiError {
    #[message("pki-certificate-unreadable", error = _0)]
    NotACertificate(Message),
    /// The bytes are no private key that we take.
    #[message("pki-private-key-unreadable", error = _0)]
    NotAKey(Message),
    #[message("certificate-key-unusable")]
    UnusableKey,
    /// The key is under another passphrase.
    #[message("private-key-passphrase-wrong")]
    WrongPassphrase,
    /// No passphrase or PIN could be had.
    #[message("as-given", message = _0)]
    NotOpened(Message),
    #[error(transparent)]
    Token(#[from] crate::token::TokenError),
    /// The bytes ask for no certificate.
    #[message("certificate-request-unreadable", error = _0)]
    NotARequest(String),
    /// The certificate is not one of our authorities'.
    #[message("certificate-not-strongroom-authority", subject = Message::quoted(subject))]
    NotAnAuthority { subject: String },
    /// The key belongs to another certificate.
    #[message("private-key-certificate-mismatch", subject = Message::quoted(subject))]
    KeyMismatch {
        /// The certificate's common name.
        subject: String,
    },
    /// The certificate was signed by somebody else.
    #[message("certificate-issuer-mismatch", subject = Message::quoted(subject))]
    IssuedByAnother {
        /// The certificate's common name.
        subject: String,
    },
    /// The offered certificate is for something else, or does not last longer than the old one.
    #[message("renewed-certificate-mismatch", subject = Message::quoted(subject))]
    NotRenewed {
        /// The certificate's common name.
        subject: String,
    },
    /// The other authority issues these.
    #[message("authority-certificate-usage-unsupported", kind = format!("{kind:?}"), usage = format!("{usage:?}"))]
    NotThisAuthority {
        /// Which authority was asked.
        kind: AuthorityKind,
        usage: CertificateUse,
    },
    /// Bounds of validity that make no sense.
    #[message("certificate-validity-not-issuable", not_before, not_after, reason = why)]
    Validity {
        /// Asked start.
        not_before: UnixMillis,
        /// Asked end.
        not_after: UnixMillis,
        why: &'static str,
    },
    /// A subject alternative name that is neither a DNS name nor an IP address.
    #[message("host-name-invalid", host = Message::quoted(name))]
    AlternativeName { name: String },
    /// The library could not sign or encode.
    #[message("certificate-generation-failed", error = _0)]
    Make(#[from] rcgen::Error),
    #[message("path-write-failed", path)]
    Write {
        path: std::path::PathBuf,
        #[source]
        source: std::io::Error,
    },
}
