//! Reads a certificate's facts and its issuer.

use std::sync::Arc;
use std::time::Duration;

use rustls::RootCertStore;
use rustls::client::verify_server_cert_signed_by_trust_anchor;
use rustls::crypto::aws_lc_rs;
use rustls::pki_types::{CertificateDer, UnixTime, pem::PemObject};
use rustls::server::{ParsedCertificate, WebPkiClientVerifier};
use sha2::{Digest, Sha256};
use strongroom_types::{ClusterId, KeyHash, Message, UnixMillis, msg};
use x509_parser::extensions::GeneralName;
use x509_parser::prelude::{FromDer, X509Certificate};
use x509_parser::public_key::PublicKey;
use x509_parser::x509::{SubjectPublicKeyInfo, X509Name};

use super::error::PkiError;
use super::kinds::{AuthorityKind, CertificateUse};

/// The signer of a certificate, by the name in it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum IssuedBy {
    /// One of a cluster's two authorities.
    Authority { kind: AuthorityKind, cluster: ClusterId },
    /// Somebody else; the whole name as text.
    Other(String),
}

/// The contents of a certificate. Nothing here has been verified.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct CertificateFacts {
    pub subject: String,
    pub not_before: UnixMillis,
    pub not_after: UnixMillis,
    /// The key that it speaks for: what a principal's row names.
    pub key_hash: KeyHash,
    /// The signer, by the name in the certificate.
    pub issuer: IssuedBy,
    pub usage: CertificateUse,
}

/// Reads the first certificate of a PEM file, or one in DER.
pub fn parse_facts(pem_or_der: &[u8]) -> Result<CertificateFacts, PkiError> {
    parse(pem_or_der).map(|certificate| certificate.facts)
}

/// SHA-256 of the key in a certificate (its SubjectPublicKeyInfo in DER): the same for every certificate of that key.
pub fn key_hash_of_certificate(pem_or_der: &[u8]) -> Result<KeyHash, PkiError> {
    parse_facts(pem_or_der).map(|facts| facts.key_hash)
}

/// The same, for a key that is about to be registered. It refuses one with which no TLS handshake of ours can succeed.
pub fn usable_key_hash(pem_or_der: &[u8]) -> Result<KeyHash, PkiError> {
    /// The algorithm's id follows two DER heads, of at most this many bytes together.
    const HEADS_BYTES_MAX: usize = 6;
    let certificate = parse(pem_or_der)?;
    let (_, key) = SubjectPublicKeyInfo::from_der(&certificate.spki).map_err(not_a_certificate_error)?;
    let is_known = aws_lc_rs::default_provider().signature_verification_algorithms.all.iter().any(|algorithm| {
        let id = algorithm.public_key_alg_id();
        certificate.spki.windows(id.len()).take(HEADS_BYTES_MAX + 1).any(|bytes| bytes == &*id)
    });
    let is_misfit = matches!(key.parsed(), Ok(PublicKey::RSA(rsa)) if !(2048..=8192).contains(&rsa.key_size()));
    if is_known && !is_misfit { Ok(certificate.facts.key_hash) } else { Err(PkiError::UnusableKey) }
}

/// Stands for the key of a person without a certificate. It is not the hash of a public key, so no certificate has it.
#[must_use]
pub fn hash_for_keyless_principal(principal: &str) -> KeyHash {
    let text = format!("strongroom: no certificate\n{principal}");
    KeyHash::new(Sha256::digest(text).into())
}

/// Identifies the authorities in a PEM text: the hash of the one key, or of all keys while an authority is being
/// replaced.
pub fn combined_authority_key_hash(pem: &[u8]) -> Result<KeyHash, PkiError> {
    let keys = CertificateDer::pem_slice_iter(pem)
        .map(|der| key_hash_of_certificate(&der.map_err(not_a_certificate_error)?))
        .collect::<Result<Vec<_>, _>>()?;
    match keys.as_slice() {
        [] => Err(not_a_certificate_error(msg!("none-present").into_error())),
        [one] => Ok(*one),
        several => Ok(KeyHash::new(
            Sha256::digest(several.iter().map(KeyHash::as_bytes).copied().collect::<Vec<_>>().concat()).into(),
        )),
    }
}

/// The key of each authority in a file, and whether that authority issued a certificate.
pub fn authority_keys_with_issuer_flag(
    authorities_pem: &str,
    certificate_pem: &str,
) -> Result<Vec<(KeyHash, bool)>, PkiError> {
    const END: &str = "-----END CERTIFICATE-----";
    let certificate = parse(certificate_pem.as_bytes())?;
    let each = authorities_pem.split_inclusive(END).filter(|pem| pem.ends_with(END)).map(str::as_bytes);
    each.map(|pem| Ok((key_hash_of_certificate(pem)?, is_signed_by_authority(&certificate, certificate_pem, pem)?)))
        .collect()
}

/// The key in a certificate: its SubjectPublicKeyInfo in DER.
pub fn public_key_of_certificate(pem_or_der: &[u8]) -> Result<Vec<u8>, PkiError> {
    parse(pem_or_der).map(|certificate| certificate.spki)
}

/// The host names and addresses that a certificate is good for.
pub fn hosts_of_certificate(pem_or_der: &[u8]) -> Result<Vec<String>, PkiError> {
    parse(pem_or_der).map(|certificate| certificate.hosts)
}

/// A certificate taken apart.
pub(super) struct Certificate {
    pub(super) facts: CertificateFacts,
    /// Host names and addresses it may be reached at.
    pub(super) hosts: Vec<String>,
    /// SubjectPublicKeyInfo in DER.
    pub(super) spki: Vec<u8>,
    der: CertificateDer<'static>,
}

pub(super) fn parse(pem_or_der: &[u8]) -> Result<Certificate, PkiError> {
    let der = to_der(pem_or_der)?;
    let (facts, hosts, spki) = {
        let (rest, x509) = X509Certificate::from_der(&der).map_err(not_a_certificate_error)?;
        if !rest.is_empty() {
            return Err(not_a_certificate_error(msg!("certificate-trailing-bytes").into_error()));
        }
        let spki = x509.tbs_certificate.subject_pki.raw.to_vec();
        let facts = CertificateFacts {
            subject: common_name(x509.subject()).unwrap_or_default(),
            not_before: UnixMillis(x509.validity().not_before.timestamp().saturating_mul(1000)),
            not_after: UnixMillis(x509.validity().not_after.timestamp().saturating_mul(1000)),
            key_hash: key_hash_of_spki(&spki),
            issuer: classify_issuer(x509.issuer()),
            usage: certificate_use(&x509)?,
        };
        (facts, subject_alternative_names(&x509)?, spki)
    };
    Ok(Certificate { facts, hosts, spki, der })
}

pub(super) fn key_hash_of_spki(spki: &[u8]) -> KeyHash {
    KeyHash::new(Sha256::digest(spki).into())
}

/// Whether one of the authorities signed the certificate that `pem` begins with, or whom it names behind that. It is asked as of the
/// certificate's own end, so that an expired one can be renewed.
pub(super) fn is_signed_by_authority(
    certificate: &Certificate,
    pem: &str,
    authorities_pem: &[u8],
) -> Result<bool, PkiError> {
    let chain = CertificateDer::pem_slice_iter(pem.as_bytes()).skip(1).collect::<Result<Vec<_>, _>>();
    let chain = &chain.map_err(not_a_certificate_error)?[..];
    let mut roots = RootCertStore::empty();
    for authority in CertificateDer::pem_slice_iter(authorities_pem) {
        roots.add(authority.map_err(not_a_certificate_error)?).map_err(not_a_certificate_error)?;
    }
    let seconds = u64::try_from(certificate.facts.not_after.0 / 1000).map_err(not_a_certificate_error)?;
    let then = UnixTime::since_unix_epoch(Duration::from_secs(seconds));
    let provider = Arc::new(aws_lc_rs::default_provider());
    Ok(match certificate.facts.usage {
        CertificateUse::Client | CertificateUse::Peer => {
            WebPkiClientVerifier::builder_with_provider(Arc::new(roots), provider)
                .build()
                .map_err(not_a_certificate_error)?
                .verify_client_cert(&certificate.der, chain, then)
                .is_ok()
        }
        CertificateUse::Server => {
            let parsed = ParsedCertificate::try_from(&certificate.der).map_err(not_a_certificate_error)?;
            let algorithms = provider.signature_verification_algorithms.all;
            verify_server_cert_signed_by_trust_anchor(&parsed, &roots, chain, then, algorithms).is_ok()
        }
        CertificateUse::Authority | CertificateUse::Other => false,
    })
}

fn to_der(pem_or_der: &[u8]) -> Result<CertificateDer<'static>, PkiError> {
    if pem_or_der.first() == Some(&0x30) {
        Ok(CertificateDer::from(pem_or_der.to_vec()))
    } else {
        CertificateDer::from_pem_slice(pem_or_der).map_err(not_a_certificate_error)
    }
}

fn common_name(name: &X509Name<'_>) -> Option<String> {
    name.iter_common_name().next().and_then(|attribute| attribute.as_str().ok()).map(str::to_owned)
}

fn classify_issuer(name: &X509Name<'_>) -> IssuedBy {
    let by_name = |text: String| match text.as_str() {
        // It signs for the authority of clients.
        COMMON_NAME => Some(AuthorityKind::Client),
        _ => AuthorityKind::from_common_name(&text),
    };
    let kind = common_name(name).and_then(by_name);
    let cluster = name.iter_organization().next().and_then(|attribute| attribute.as_str().ok()?.parse().ok());
    match (kind, cluster) {
        (Some(kind), Some(cluster)) => IssuedBy::Authority { kind, cluster },
        (None, _) | (_, None) => IssuedBy::Other(name.to_string()),
    }
}

fn certificate_use(x509: &X509Certificate<'_>) -> Result<CertificateUse, PkiError> {
    if x509.is_ca() {
        return Ok(CertificateUse::Authority);
    }
    let Some(extended) = x509.extended_key_usage().map_err(not_a_certificate_error)? else {
        return Ok(CertificateUse::Other);
    };
    Ok(match (extended.value.client_auth, extended.value.server_auth) {
        (true, true) => CertificateUse::Peer,
        (true, false) => CertificateUse::Client,
        (false, true) => CertificateUse::Server,
        (false, false) => CertificateUse::Other,
    })
}

fn subject_alternative_names(x509: &X509Certificate<'_>) -> Result<Vec<String>, PkiError> {
    let Some(names) = x509.subject_alternative_name().map_err(not_a_certificate_error)? else { return Ok(Vec::new()) };
    names
        .value
        .general_names
        .iter()
        .map(|name| match name {
            GeneralName::DNSName(host) => Ok((*host).to_owned()),
            GeneralName::IPAddress(bytes) => format_ip_address(bytes),
            other => Err(not_a_certificate_error(msg!("certificate-name-kind-unknown", name = other).into_error())),
        })
        .collect()
}

fn format_ip_address(bytes: &[u8]) -> Result<String, PkiError> {
    if let Ok(v4) = <[u8; 4]>::try_from(bytes) {
        Ok(std::net::Ipv4Addr::from(v4).to_string())
    } else if let Ok(v6) = <[u8; 16]>::try_from(bytes) {
        Ok(std::net::Ipv6Addr::from(v6).to_string())
    } else {
        Err(not_a_certificate_error(msg!("certificate-address-length").into_error()))
    }
}

fn not_a_certificate_error(why: impl std::error::Error + 'static) -> PkiError {
    PkiError::NotACertificate(Message::from_error(&why))
}

pub(super) const COMMON_NAME: &str = "Strongroom renewal authority";
