//! Renews what nodes show clients, without the authority, whose key lies in a safe.
//!
//! Clients know nodes by their certificates alone, so those end soon, and voters make the next ones, each for a new key. Nodes and
//! people are known by their registered keys, and their certificates need no end (`docs/dev/design/identity.md`). The
//! key here is good for nodes' certificates for clients and for nothing else: whoever calls with another one that it
//! signed is turned away.

use std::ops::RangeInclusive;

use rcgen::{
    BasicConstraints, DnType, ExtendedKeyUsagePurpose, IsCa, Issuer, KeyPair, KeyUsagePurpose, PKCS_ECDSA_P256_SHA256,
    SubjectPublicKeyInfo,
};
use strongroom_types::{Message, NodeId, UnixMillis, msg};
use zeroize::Zeroizing;

use super::{Authority, AuthorityKind, CertificateUse, PkiError, Validity, certificate};
use crate::pki::certificate::COMMON_NAME;

/// How long a certificate is good that a node shows clients.
pub const SERVER_DAYS: u32 = 90;
/// It is renewed from this long before its end: a third of its life.
pub const RENEWED_BEFORE_MS: i64 = 30 * super::DAY_MS;

/// The authority with which voters renew certificates.
pub struct RenewalAuthority {
    /// Certificate and key.
    pem: Zeroizing<String>,
    certificate_pem: String,
    issuer: Issuer<'static, KeyPair>,
    not_after: UnixMillis,
}

impl RenewalAuthority {
    /// A new one, as long as the authority of clients is good that signs it.
    pub fn create(clients: &Authority, now: UnixMillis) -> Result<Self, PkiError> {
        if clients.kind != AuthorityKind::Client {
            return Err(PkiError::NotThisAuthority { kind: clients.kind, usage: CertificateUse::Server });
        }
        let validity = clients.validity_from_now_to_own_end(now).validate()?;
        let key = KeyPair::generate_for(&PKCS_ECDSA_P256_SHA256)?;
        let mut params = super::certificate_params(COMMON_NAME, validity, &key, &[])?;
        params.distinguished_name.push(DnType::OrganizationName, clients.cluster.to_string());
        params.is_ca = IsCa::Ca(BasicConstraints::Constrained(0));
        params.use_authority_key_identifier_extension = true;
        params.key_usages = vec![KeyUsagePurpose::KeyCertSign];
        params.extended_key_usages = vec![ExtendedKeyUsagePurpose::ServerAuth];
        let certificate_pem = params.signed_by(&key, &clients.issuer)?.pem();
        let key_pem = Zeroizing::new(key.serialize_pem());
        Self::load(&Zeroizing::new(certificate_pem + &key_pem))
    }

    /// Reads certificate and key.
    pub fn load(pem: &str) -> Result<Self, PkiError> {
        let facts = certificate::parse_facts(pem.as_bytes())?;
        if facts.subject != COMMON_NAME || facts.usage != CertificateUse::Authority {
            return Err(PkiError::NotAnAuthority { subject: facts.subject });
        }
        let start = pem.find("-----BEGIN PRIVATE KEY").ok_or_else(|| PkiError::NotAKey(msg!("none-present")))?;
        let (certificate_pem, key_pem) = pem.split_at(start);
        let key = KeyPair::from_pem(key_pem).map_err(|error| PkiError::NotAKey(Message::english_prose(error)))?;
        if certificate::key_hash_of_spki(&rcgen::PublicKeyData::subject_public_key_info(&key)) != facts.key_hash {
            return Err(PkiError::KeyMismatch { subject: facts.subject });
        }
        Ok(Self {
            pem: Zeroizing::new(pem.to_owned()),
            certificate_pem: certificate_pem.to_owned(),
            issuer: Issuer::from_ca_cert_pem(certificate_pem, key)?,
            not_after: facts.not_after,
        })
    }

    /// Certificate and key, for a file that only its owner may read.
    #[must_use]
    pub fn expose_certificate_and_key(&self) -> &str {
        &self.pem
    }

    /// The next certificate of a node: for a key that it has drawn anew (SubjectPublicKeyInfo in DER) and the names of the one that it
    /// shows clients, which the authority in `clients_pem` signed, or a voter for it. It comes with what proves it to clients.
    /// It is good at every instant that `now` may be, so that clocks which are ahead lock no client out.
    /// A node that has moved gets `new_host` as a further name.
    pub fn renew_server_certificate(
        &self,
        shown: &str,
        key: &[u8],
        node: NodeId,
        new_host: Option<&str>,
        clients_pem: &[u8],
        now: RangeInclusive<UnixMillis>,
    ) -> Result<String, PkiError> {
        let old = certificate::parse(shown.as_bytes())?;
        let is_its_own = old.facts.usage == CertificateUse::Server && old.facts.subject == node.to_string();
        if !is_its_own || !certificate::is_signed_by_authority(&old, shown, clients_pem)? {
            return Err(PkiError::IssuedByAnother { subject: old.facts.subject });
        }
        let key = SubjectPublicKeyInfo::from_der(key)?;
        let not_after = Validity::for_days_from(*now.end(), SERVER_DAYS).not_after.min(self.not_after);
        let validity = Validity { not_after, ..Validity::for_days_from(*now.start(), 0) };
        let usages = vec![ExtendedKeyUsagePurpose::ServerAuth];
        let hosts: Vec<_> = old.hosts.into_iter().chain(new_host.map(str::to_owned)).collect();
        let leaf = super::sign_leaf(&self.issuer, &old.facts.subject, usages, &hosts, validity, &key)?;
        Ok(leaf + &self.certificate_pem)
    }
}

impl std::fmt::Debug for RenewalAuthority {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Renewal").field("not_after", &self.not_after).finish_non_exhaustive()
    }
}

/// Whether a certificate was made under clocks that were ahead: it has not begun, or voters gave it longer than they ever do.
#[must_use]
pub fn is_dated_ahead(shown: &str, now: UnixMillis) -> bool {
    let is_of_voters = shown.matches("-----BEGIN CERTIFICATE").count() > 1;
    let latest = Validity::for_days_from(now, SERVER_DAYS + 1).not_after;
    certificate::parse_facts(shown.as_bytes())
        .is_ok_and(|facts| facts.not_before > now || is_of_voters && facts.not_after > latest)
}

/// Refuses what a voter gave in place of `shown`, unless it is for this key, the same use and all its names, clients of the authority in
/// `clients_pem` take it, and it has a further name, ends later or mends a wrong date.
pub fn check_renewed_certificate(
    shown: &str,
    renewed: &str,
    key: &[u8],
    clients_pem: &[u8],
    now: UnixMillis,
) -> Result<(), PkiError> {
    let [old, new] = [shown, renewed].map(|pem| certificate::parse(pem.as_bytes()));
    let old = old?;
    let new = new?;
    let is_the_same = new.spki == key
        && (&old.facts.subject, old.facts.usage) == (&new.facts.subject, new.facts.usage)
        && new.hosts.starts_with(&old.hosts);
    let has_further_name = new.hosts.len() > old.hosts.len();
    let end_before = if has_further_name || is_dated_ahead(shown, now) { now } else { old.facts.not_after };
    let is_later = new.facts.not_after > end_before && !is_dated_ahead(renewed, now);
    if is_the_same && is_later && certificate::is_signed_by_authority(&new, renewed, clients_pem)? {
        return Ok(());
    }
    Err(PkiError::NotRenewed { subject: old.facts.subject })
}

#[cfg(test)]
mod tests {
    use strongroom_types::ClusterId;

    use super::*;
    use crate::pki::{OwnKey, parse_facts};

    const NOW: UnixMillis = UnixMillis(1_780_000_000_000);

    fn new_authority(kind: AuthorityKind) -> Authority {
        Authority::create(kind, ClusterId::new([7; 16]), NOW).expect("an authority")
    }

    fn issue_server_certificate(clients: &Authority, name: &str) -> String {
        let hosts = ["n1.example.org".to_owned(), "192.0.2.1".to_owned()];
        clients.issue_server_certificate(name, &hosts, Validity::for_days_from(NOW, 1)).expect("issued").certificate_pem
    }

    fn new_public_key() -> Vec<u8> {
        OwnKey::create().expect("a key").public_key_der()
    }

    #[test]
    fn voters_renew_what_a_node_shows_clients_again_and_again() {
        let clients = new_authority(AuthorityKind::Client);
        let renewal =
            RenewalAuthority::load(RenewalAuthority::create(&clients, NOW).expect("made").expose_certificate_and_key())
                .expect("reads back");
        let ca = clients.certificate_pem().as_bytes();
        let mut shown = issue_server_certificate(&clients, "n1");
        for days in [400, 800] {
            // Long after the last one has ended.
            let key = new_public_key();
            let now = NOW.plus_ms(days * super::super::DAY_MS);
            let next = renewal.renew_server_certificate(&shown, &key, NodeId(1), None, ca, now..=now).expect("renewed");
            check_renewed_certificate(&shown, &next, &key, ca, now).expect("takes its place");
            let before = certificate::public_key_of_certificate(shown.as_bytes()).expect("a certificate");
            for (old, new, key) in [(&next, &shown, &before), (&shown, &next, &before)] {
                assert!(matches!(check_renewed_certificate(old, new, key, ca, now), Err(PkiError::NotRenewed { .. })));
            }
            shown = next;
        }
        let facts = parse_facts(shown.as_bytes()).expect("a certificate");
        assert_eq!(facts.not_after, NOW.plus_ms((800 + i64::from(SERVER_DAYS)) * super::super::DAY_MS));
    }

    #[test]
    fn a_node_that_moved_gets_its_new_host_beside_its_names_however_long_its_certificate_lasts() {
        let clients = new_authority(AuthorityKind::Client);
        let renewal = RenewalAuthority::create(&clients, NOW).expect("made");
        let ca = clients.certificate_pem().as_bytes();
        let issued =
            clients.issue_server_certificate("n1", &["192.0.2.1".to_owned()], Validity::for_days_from(NOW, 900));
        let shown = issued.expect("issued").certificate_pem;
        let key = new_public_key();
        let renew =
            |host| renewal.renew_server_certificate(&shown, &key, NodeId(1), host, ca, NOW..=NOW).expect("renewed");
        let moved = renew(Some("n1.example.org"));
        assert_eq!(
            certificate::hosts_of_certificate(moved.as_bytes()).expect("reads"),
            ["192.0.2.1", "n1.example.org"]
        );
        check_renewed_certificate(&shown, &moved, &key, ca, NOW).expect("takes its place");
        check_renewed_certificate(&shown, &renew(None), &key, ca, NOW).expect_err("only ends sooner");
    }

    #[test]
    fn what_was_renewed_under_clocks_that_were_ahead_is_replaced() {
        let clients = new_authority(AuthorityKind::Client);
        let renewal = RenewalAuthority::create(&clients, NOW).expect("made");
        let key = new_public_key();
        let ca = clients.certificate_pem().as_bytes();
        let ahead = NOW.plus_ms(365 * super::super::DAY_MS);
        let renewed = |now| {
            renewal
                .renew_server_certificate(&issue_server_certificate(&clients, "n1"), &key, NodeId(1), None, ca, now)
                .expect("renewed")
        };
        assert!(parse_facts(renewed(NOW..=ahead).as_bytes()).expect("a certificate").not_before < NOW);
        for wrong in [renewed(NOW..=ahead), renewed(ahead..=ahead)] {
            check_renewed_certificate(&wrong, &renewed(NOW..=NOW), &key, ca, NOW).expect("takes its place");
            check_renewed_certificate(&renewed(NOW..=NOW), &wrong, &key, ca, NOW).expect_err("is misdated");
        }
    }

    #[test]
    fn nobody_gets_the_certificate_of_another_or_for_another_use() {
        let clients = new_authority(AuthorityKind::Client);
        let other = new_authority(AuthorityKind::Client);
        let renewal = RenewalAuthority::create(&clients, NOW).expect("made");
        let ca = clients.certificate_pem().as_bytes();
        let person =
            clients.issue_client_certificate("n1", Validity::for_days_from(NOW, 1)).expect("issued").certificate_pem;
        for (what, shown) in [
            ("another node's", issue_server_certificate(&clients, "n2")),
            ("of another authority of the same name", issue_server_certificate(&other, "n1")),
            ("a person's", person),
        ] {
            let refused = renewal.renew_server_certificate(&shown, &new_public_key(), NodeId(1), None, ca, NOW..=NOW);
            assert!(matches!(refused, Err(PkiError::IssuedByAnother { .. })), "{what}: {refused:?}");
        }
        assert!(RenewalAuthority::create(&new_authority(AuthorityKind::Peer), NOW).is_err(), "nodes need none");
        let foreign = RenewalAuthority::create(&other, NOW).expect("made");
        let shown = issue_server_certificate(&clients, "n1");
        let key = new_public_key();
        let forged = foreign.renew_server_certificate(
            &issue_server_certificate(&other, "n1"),
            &key,
            NodeId(1),
            None,
            other.certificate_pem().as_bytes(),
            NOW..=NOW,
        );
        assert!(matches!(
            check_renewed_certificate(&shown, &forged.expect("made"), &key, ca, NOW),
            Err(PkiError::NotRenewed { .. })
        ));
    }
}
