//! Certificates: two authorities per cluster, and what they issue.
//!
//! Keys are ECDSA P-256, which rustls, OpenSSL and gRPC in every language take. Each certificate is good for one use:
//! a client's cannot be shown by a server, and neither opens the other authority's port. Times come in as
//! parameters. Renewal issues a new certificate for the same key, so that the principal's row stays as it is; what nodes show
//! clients is renewed by voters ([`RenewalAuthority`]).

mod certificate;
mod error;
mod files;
mod kinds;
mod locked;
mod own_key;
pub mod personal;
mod renewal;
mod statement;

use std::time::Duration;

use rcgen::{
    BasicConstraints, CertificateParams, DnType, ExtendedKeyUsagePurpose, IsCa, Issuer, KeyPair, KeyUsagePurpose,
    PKCS_ECDSA_P256_SHA256, PublicKeyData, SerialNumber, SubjectPublicKeyInfo,
};
use sha2::{Digest, Sha256};
use strongroom_types::{ClusterId, KeyHash, Message, NodeId, UnixMillis, time::DAY_MS};
use zeroize::Zeroizing;

pub use certificate::{
    CertificateFacts, IssuedBy, authority_keys_with_issuer_flag, combined_authority_key_hash,
    hash_for_keyless_principal, hosts_of_certificate, key_hash_of_certificate, parse_facts, public_key_of_certificate,
    usable_key_hash,
};
pub use error::PkiError;
pub use files::{write_certificate, write_private_key, write_secret};
pub use kinds::{AuthorityKind, CertificateUse};
pub use own_key::{CertificateRequest, OwnKey, parse_signing_request};
pub use renewal::{RENEWED_BEFORE_MS, RenewalAuthority, SERVER_DAYS, check_renewed_certificate, is_dated_ahead};
pub use statement::{StatementKey, parse_public_key};

/// How long an authority is good for, in days: twenty years, for what it signed must be explicable for as long as footage is kept.
pub const AUTHORITY_DAYS: u32 = 20 * 365 + 5;
/// A new certificate is good from this long before its issue, for machines whose clocks are behind.
const BACKDATED_MS: i64 = 10 * 60 * 1000;
/// The last second of the year 9999, the end of X.509's calendar.
const CALENDAR_END: UnixMillis = UnixMillis(253_402_300_799_000);

/// From when to when a certificate is good.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Validity {
    /// Good from here, to the second.
    pub not_before: UnixMillis,
    /// Good until here, to the second.
    pub not_after: UnixMillis,
}

impl Validity {
    /// Good from a few minutes before `now`, for machines whose clocks are behind, to `days` after it.
    #[must_use]
    pub fn for_days_from(now: UnixMillis, days: u32) -> Self {
        Self { not_before: now.plus_ms(-BACKDATED_MS), not_after: now.plus_ms(i64::from(days) * DAY_MS) }
    }

    fn validate(self) -> Result<Self, PkiError> {
        let refuse = |why| PkiError::Validity { not_before: self.not_before, not_after: self.not_after, why };
        if self.not_before < UnixMillis(0) || self.not_after > CALENDAR_END {
            return Err(refuse("certificates know the years 1970 to 9999"));
        }
        if self.not_before >= self.not_after {
            return Err(refuse("it ends before it begins"));
        }
        Ok(self)
    }
}

/// A private key as PEM (PKCS #8). Wiped when dropped, and never shown by `Debug`.
#[derive(Clone)]
pub struct PrivateKeyPem(Zeroizing<String>);

impl PrivateKeyPem {
    /// The PEM text, for a file that only its owner may read.
    #[must_use]
    pub fn expose(&self) -> &str {
        &self.0
    }
}

impl std::fmt::Debug for PrivateKeyPem {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str("PrivateKeyPem(..)")
    }
}

/// A new certificate with its new key.
#[derive(Clone, Debug)]
pub struct IssuedCertificate {
    pub certificate_pem: String,
    pub key_pem: PrivateKeyPem,
}

/// An authority with its key in memory: it can issue.
pub struct Authority {
    kind: AuthorityKind,
    cluster: ClusterId,
    not_after: UnixMillis,
    certificate_pem: String,
    key_pem: PrivateKeyPem,
    issuer: Issuer<'static, KeyPair>,
}

impl Authority {
    /// A new authority of a cluster, good for [`AUTHORITY_DAYS`].
    pub fn create(kind: AuthorityKind, cluster: ClusterId, now: UnixMillis) -> Result<Self, PkiError> {
        let validity = Validity::for_days_from(now, AUTHORITY_DAYS).validate()?;
        let key = KeyPair::generate_for(&PKCS_ECDSA_P256_SHA256)?;
        let mut params = certificate_params(kind.common_name(), validity, &key, &[])?;
        params.distinguished_name.push(DnType::OrganizationName, cluster.to_string());
        // Below that of clients is what voters renew with.
        params.is_ca = IsCa::Ca(BasicConstraints::Constrained(u8::from(kind == AuthorityKind::Client)));
        params.key_usages = vec![KeyUsagePurpose::KeyCertSign, KeyUsagePurpose::CrlSign];
        let certificate_pem = params.self_signed(&key)?.pem();
        Self::load(&certificate_pem, &key.serialize_pem())
    }

    /// An authority from its certificate and key.
    pub fn load(certificate_pem: &str, key_pem: &str) -> Result<Self, PkiError> {
        let facts = parse_facts(certificate_pem.as_bytes())?;
        let not_an_authority = || PkiError::NotAnAuthority { subject: facts.subject.clone() };
        let kind = AuthorityKind::from_common_name(&facts.subject).ok_or_else(not_an_authority)?;
        let IssuedBy::Authority { kind: issuer_kind, cluster } = facts.issuer else { return Err(not_an_authority()) };
        if issuer_kind != kind || facts.usage != CertificateUse::Authority {
            return Err(not_an_authority());
        }
        let key = KeyPair::from_pem(key_pem).map_err(|error| PkiError::NotAKey(Message::english_prose(error)))?;
        if certificate::key_hash_of_spki(&key.subject_public_key_info()) != facts.key_hash {
            return Err(PkiError::KeyMismatch { subject: facts.subject });
        }
        Ok(Self {
            kind,
            cluster,
            not_after: facts.not_after,
            certificate_pem: certificate_pem.to_owned(),
            key_pem: PrivateKeyPem(Zeroizing::new(key_pem.to_owned())),
            issuer: Issuer::from_ca_cert_pem(certificate_pem, key)?,
        })
    }

    #[must_use]
    pub const fn kind(&self) -> AuthorityKind {
        self.kind
    }

    #[must_use]
    pub const fn cluster(&self) -> ClusterId {
        self.cluster
    }

    /// Its certificate as PEM: what others are told to trust.
    #[must_use]
    pub fn certificate_pem(&self) -> &str {
        &self.certificate_pem
    }

    /// Its private key. It can issue certificates, so keep it secret.
    #[must_use]
    pub const fn key_pem(&self) -> &PrivateKeyPem {
        &self.key_pem
    }

    /// From now to its own end.
    #[must_use]
    pub fn validity_from_now_to_own_end(&self, now: UnixMillis) -> Validity {
        Validity { not_after: self.not_after, ..Validity::for_days_from(now, 0) }
    }

    /// A certificate for a person, station or service; good for calling nodes, never for answering.
    pub fn issue_client_certificate(&self, name: &str, validity: Validity) -> Result<IssuedCertificate, PkiError> {
        self.issue_certificate(name, CertificateUse::Client, &[], validity)
    }

    /// The certificate that a node shows on its client port; good for answering, never for calling.
    pub fn issue_server_certificate(
        &self,
        name: &str,
        hosts: &[String],
        validity: Validity,
    ) -> Result<IssuedCertificate, PkiError> {
        self.issue_certificate(name, CertificateUse::Server, hosts, validity)
    }

    /// The certificate that a node shows other nodes, calling and answering. It always carries [`peer_dns_name`], which
    /// peers ask for whatever address they reach it at.
    pub fn issue_peer_certificate(
        &self,
        node: NodeId,
        hosts: &[String],
        validity: Validity,
    ) -> Result<IssuedCertificate, PkiError> {
        self.issue_certificate(&node.to_string(), CertificateUse::Peer, &peer_certificate_names(node, hosts), validity)
    }

    /// A certificate for a key that stays with its owner, by its public half in DER (SubjectPublicKeyInfo).
    pub fn certify_key(
        &self,
        key: &[u8],
        usage: CertificateUse,
        name: &str,
        hosts: &[String],
        validity: Validity,
    ) -> Result<String, PkiError> {
        self.sign_certificate(name, usage, hosts, validity, &SubjectPublicKeyInfo::from_der(key)?)
    }

    /// As [`Self::issue_peer_certificate`], for a key that stays on the node.
    pub fn certify_peer_key(
        &self,
        key: &[u8],
        node: NodeId,
        hosts: &[String],
        validity: Validity,
    ) -> Result<String, PkiError> {
        self.certify_key(key, CertificateUse::Peer, &node.to_string(), &peer_certificate_names(node, hosts), validity)
    }

    /// A new certificate for the key, name, hosts and use of one that this authority issued.
    pub fn renew_certificate(&self, certificate_pem: &str, validity: Validity) -> Result<String, PkiError> {
        let old = certificate::parse(certificate_pem.as_bytes())?;
        if !certificate::is_signed_by_authority(&old, certificate_pem, self.certificate_pem.as_bytes())? {
            return Err(PkiError::IssuedByAnother { subject: old.facts.subject });
        }
        let key = SubjectPublicKeyInfo::from_der(&old.spki)?;
        self.sign_certificate(&old.facts.subject, old.facts.usage, &old.hosts, validity, &key)
    }

    fn issue_certificate(
        &self,
        name: &str,
        usage: CertificateUse,
        hosts: &[String],
        validity: Validity,
    ) -> Result<IssuedCertificate, PkiError> {
        let key = KeyPair::generate_for(&PKCS_ECDSA_P256_SHA256)?;
        let certificate_pem = self.sign_certificate(name, usage, hosts, validity, &key)?;
        Ok(IssuedCertificate { certificate_pem, key_pem: PrivateKeyPem(Zeroizing::new(key.serialize_pem())) })
    }

    fn sign_certificate(
        &self,
        name: &str,
        usage: CertificateUse,
        hosts: &[String],
        validity: Validity,
        key: &impl PublicKeyData,
    ) -> Result<String, PkiError> {
        let Validity { not_before, not_after } = validity.validate()?;
        if not_after > self.not_after {
            let why = "it would outlive its authority";
            return Err(PkiError::Validity { not_before, not_after, why });
        }
        sign_leaf(&self.issuer, name, self.key_usages(usage)?, hosts, validity, key)
    }
}

/// A certificate that signs no others.
fn sign_leaf(
    issuer: &Issuer<'static, KeyPair>,
    name: &str,
    usages: Vec<ExtendedKeyUsagePurpose>,
    hosts: &[String],
    validity: Validity,
    key: &impl PublicKeyData,
) -> Result<String, PkiError> {
    let mut params = certificate_params(name, validity.validate()?, key, hosts)?;
    params.is_ca = IsCa::ExplicitNoCa;
    params.use_authority_key_identifier_extension = true;
    params.key_usages = vec![KeyUsagePurpose::DigitalSignature];
    params.extended_key_usages = usages;
    Ok(params.signed_by(key, issuer)?.pem())
}

impl Authority {
    /// The key usages for this use; each authority issues only its own uses.
    fn key_usages(&self, usage: CertificateUse) -> Result<Vec<ExtendedKeyUsagePurpose>, PkiError> {
        match (self.kind, usage) {
            (AuthorityKind::Client, CertificateUse::Client) => Ok(vec![ExtendedKeyUsagePurpose::ClientAuth]),
            (AuthorityKind::Client, CertificateUse::Server) => Ok(vec![ExtendedKeyUsagePurpose::ServerAuth]),
            (AuthorityKind::Peer, CertificateUse::Peer) => {
                Ok(vec![ExtendedKeyUsagePurpose::ClientAuth, ExtendedKeyUsagePurpose::ServerAuth])
            }
            (AuthorityKind::Client, CertificateUse::Peer)
            | (AuthorityKind::Peer, CertificateUse::Client | CertificateUse::Server)
            | (_, CertificateUse::Authority | CertificateUse::Other) => {
                Err(PkiError::NotThisAuthority { kind: self.kind, usage })
            }
        }
    }
}

impl std::fmt::Debug for Authority {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Authority").field("kind", &self.kind).field("cluster", &self.cluster).finish_non_exhaustive()
    }
}

/// The DNS name in a node's peer certificate. It is looked up nowhere: it is how one node makes sure that the other end
/// is the node it meant, whatever its address is today.
#[must_use]
pub fn peer_dns_name(node: NodeId) -> String {
    format!("{node}.peer.strongroom.internal")
}

/// The hash by which a key is registered, of its SubjectPublicKeyInfo in DER.
#[must_use]
pub fn key_hash(key: &[u8]) -> KeyHash {
    certificate::key_hash_of_spki(key)
}

/// Whether a certificate can carry it: a DNS name or an IP address.
#[must_use]
pub fn is_valid_host(text: &str) -> bool {
    rustls::pki_types::ServerName::try_from(text).is_ok()
}

/// That name first, then other hosts.
fn peer_certificate_names(node: NodeId, hosts: &[String]) -> Vec<String> {
    let own = peer_dns_name(node);
    let others = hosts.iter().filter(|host| **host != own).cloned();
    std::iter::once(own.clone()).chain(others).collect()
}

fn certificate_params(
    name: &str,
    validity: Validity,
    key: &impl PublicKeyData,
    hosts: &[String],
) -> Result<CertificateParams, PkiError> {
    if let Some(bad) = hosts.iter().find(|host| !is_valid_host(host)) {
        return Err(PkiError::AlternativeName { name: bad.clone() });
    }
    let mut params = CertificateParams::new(hosts)?;
    params.distinguished_name = rcgen::DistinguishedName::new();
    params.distinguished_name.push(DnType::CommonName, name);
    params.not_before = rcgen::date_time_ymd(1970, 1, 1) + duration_since_epoch(validity.not_before);
    params.not_after = rcgen::date_time_ymd(1970, 1, 1) + duration_since_epoch(validity.not_after);
    params.serial_number = Some(derive_serial_number(name, validity, key));
    Ok(params)
}

/// Whole seconds, which is all that X.509 knows; never negative after [`Validity::validate`].
const fn duration_since_epoch(instant: UnixMillis) -> Duration {
    Duration::from_secs((instant.0 / 1000).unsigned_abs())
}

/// Differs between certificates of one key: rcgen's own serial depends on the key alone, and an authority must not
/// issue one serial twice.
fn derive_serial_number(name: &str, validity: Validity, key: &impl PublicKeyData) -> SerialNumber {
    let mut hash = Sha256::new();
    hash.update(key.subject_public_key_info());
    hash.update(validity.not_before.0.to_be_bytes());
    hash.update(validity.not_after.0.to_be_bytes());
    hash.update(name.as_bytes());
    let mut serial = hash.finalize()[..16].to_vec();
    // A positive number of full length, as RFC 5280 wants it.
    serial[0] = (serial[0] & 0x7f) | 0x40;
    SerialNumber::from(serial)
}

#[cfg(test)]
mod tests;
