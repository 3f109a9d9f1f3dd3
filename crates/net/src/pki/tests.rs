use std::fs;
use std::os::unix::fs::PermissionsExt;

use super::*;

const NOW: UnixMillis = UnixMillis(1_780_000_000_000);

fn sample_cluster_id() -> ClusterId {
    ClusterId::new([7; 16])
}

fn new_authority(kind: AuthorityKind) -> Authority {
    Authority::create(kind, sample_cluster_id(), NOW).expect("an authority")
}

fn one_year_validity() -> Validity {
    Validity::for_days_from(NOW, 365)
}

#[test]
fn each_certificate_is_good_for_its_one_use() {
    let clients = new_authority(AuthorityKind::Client);
    let peers = new_authority(AuthorityKind::Peer);
    let hosts = ["127.0.0.1".to_owned(), "node.example".to_owned()];
    for (issued, usage, kind, subject) in [
        (
            clients.issue_client_certificate("王 legal", one_year_validity()),
            CertificateUse::Client,
            AuthorityKind::Client,
            "王 legal",
        ),
        (
            clients.issue_server_certificate("n1", &hosts, one_year_validity()),
            CertificateUse::Server,
            AuthorityKind::Client,
            "n1",
        ),
        (
            peers.issue_peer_certificate(NodeId(3), &hosts, one_year_validity()),
            CertificateUse::Peer,
            AuthorityKind::Peer,
            "n3",
        ),
    ] {
        let facts = parse_facts(issued.expect("issued").certificate_pem.as_bytes()).expect("a certificate");
        assert_eq!(facts.usage, usage);
        assert_eq!(facts.subject, subject);
        assert_eq!(facts.issuer, IssuedBy::Authority { kind, cluster: sample_cluster_id() });
        assert_eq!(facts.not_after, UnixMillis(NOW.0 + 365 * DAY_MS));
        assert_eq!(facts.not_before, UnixMillis(NOW.0 - 600_000));
    }
}

#[test]
fn renewal_keeps_the_key_the_name_and_the_hosts() {
    let peers = new_authority(AuthorityKind::Peer);
    let old = peers
        .issue_peer_certificate(NodeId(1), &["::1".to_owned(), "10.0.0.7".to_owned()], one_year_validity())
        .expect("issued");
    let later = Validity::for_days_from(NOW.plus_ms(400 * DAY_MS), 365);
    let new = peers.renew_certificate(&old.certificate_pem, later).expect("renewed, although the old one has expired");

    let (old, new) = [&old.certificate_pem, &new].map(|pem| certificate::parse(pem.as_bytes()).expect("reads")).into();
    assert_eq!(new.facts.key_hash, old.facts.key_hash);
    assert_eq!(new.facts.subject, "n1");
    assert_eq!(new.facts.usage, CertificateUse::Peer);
    assert_eq!(new.hosts, ["n1.peer.strongroom.internal", "::1", "10.0.0.7"]);
    assert_eq!(new.facts.not_after, later.not_after);
}

#[test]
fn two_certificates_of_one_key_have_different_serials() {
    let clients = new_authority(AuthorityKind::Client);
    let old = clients.issue_client_certificate("a", one_year_validity()).expect("issued").certificate_pem;
    let new = clients.renew_certificate(&old, Validity::for_days_from(NOW, 366)).expect("renewed");
    let serial = |pem: &str| {
        let (_, pem) = x509_parser::pem::parse_x509_pem(pem.as_bytes()).expect("PEM");
        pem.parse_x509().expect("a certificate").raw_serial().to_vec()
    };
    assert_ne!(serial(&old), serial(&new));
}

#[test]
fn an_authority_renews_only_what_it_signed() {
    let clients = new_authority(AuthorityKind::Client);
    let namesake = new_authority(AuthorityKind::Client);
    for foreign in [
        namesake.issue_client_certificate("a", one_year_validity()).expect("issued").certificate_pem,
        namesake
            .issue_server_certificate("n1", &["localhost".to_owned()], one_year_validity())
            .expect("issued")
            .certificate_pem,
        new_authority(AuthorityKind::Peer)
            .issue_peer_certificate(NodeId(1), &[], one_year_validity())
            .expect("issued")
            .certificate_pem,
        clients.certificate_pem().to_owned(),
    ] {
        assert!(matches!(
            clients.renew_certificate(&foreign, one_year_validity()),
            Err(PkiError::IssuedByAnother { .. })
        ));
    }
}

#[test]
fn an_authority_is_the_same_after_loading() {
    let made = new_authority(AuthorityKind::Peer);
    let loaded = Authority::load(made.certificate_pem(), made.key_pem().expose()).expect("loads");
    assert_eq!((loaded.kind(), loaded.cluster()), (AuthorityKind::Peer, sample_cluster_id()));
    let issued = loaded.issue_peer_certificate(NodeId(2), &[], one_year_validity()).expect("issued");
    made.renew_certificate(&issued.certificate_pem, one_year_validity()).expect("both have one key");
}

#[test]
fn an_authority_with_another_key_or_a_mere_certificate_does_not_load() {
    let one = new_authority(AuthorityKind::Client);
    let other = new_authority(AuthorityKind::Client);
    assert!(matches!(
        Authority::load(one.certificate_pem(), other.key_pem().expose()),
        Err(PkiError::KeyMismatch { .. })
    ));
    let leaf = one.issue_client_certificate("Strongroom client authority", one_year_validity()).expect("issued");
    assert!(matches!(
        Authority::load(&leaf.certificate_pem, leaf.key_pem.expose()),
        Err(PkiError::NotAnAuthority { .. })
    ));
}

#[test]
fn each_authority_issues_only_its_own_uses() {
    let clients = new_authority(AuthorityKind::Client);
    let peers = new_authority(AuthorityKind::Peer);
    for refused in [
        peers.issue_client_certificate("a", one_year_validity()),
        peers.issue_server_certificate("n1", &["localhost".to_owned()], one_year_validity()),
        clients.issue_peer_certificate(NodeId(1), &[], one_year_validity()),
    ] {
        assert!(matches!(refused, Err(PkiError::NotThisAuthority { .. })));
    }
}

#[test]
fn validity_that_makes_no_sense_is_refused() {
    let clients = new_authority(AuthorityKind::Client);
    for (not_before, not_after) in [
        (NOW, NOW),
        (UnixMillis(-1), NOW),
        (NOW, UnixMillis(i64::MAX)),
        // Longer than the authority.
        (NOW, NOW.plus_ms(i64::from(AUTHORITY_DAYS + 1) * DAY_MS)),
    ] {
        let validity = Validity { not_before, not_after };
        assert!(
            matches!(clients.issue_client_certificate("a", validity), Err(PkiError::Validity { .. })),
            "{validity:?}"
        );
    }
}

#[test]
fn a_host_that_is_no_host_is_refused() {
    let clients = new_authority(AuthorityKind::Client);
    for bad in ["", "two words", "a/b", "汉字"] {
        let refused = clients.issue_server_certificate("n1", &[bad.to_owned()], one_year_validity());
        assert!(matches!(refused, Err(PkiError::AlternativeName { .. })), "{bad:?}");
    }
}

#[test]
fn the_key_hash_is_that_of_the_public_key_as_openssl_prints_it() {
    // openssl req -x509 -newkey ec … | openssl x509 -noout -pubkey | openssl pkey -pubin -outform der | sha256sum
    let facts = parse_facts(include_bytes!("testdata/openssl.pem")).expect("a certificate");
    assert_eq!(facts.key_hash.to_string(), include_str!("testdata/openssl.sha256").trim());
    assert!(matches!(facts.issuer, IssuedBy::Other(_)));
}

#[test]
fn bytes_that_are_no_certificate_are_refused() {
    for bad in
        [&b""[..], b"hello", b"\x30\x03\x02\x01\x01", b"-----BEGIN CERTIFICATE-----\nAAAA\n-----END CERTIFICATE-----\n"]
    {
        assert!(matches!(key_hash_of_certificate(bad), Err(PkiError::NotACertificate(_))), "{bad:?}");
    }
}

#[test]
fn a_key_file_is_readable_by_its_owner_alone_even_where_another_stood() {
    let folder = tempfile::tempdir().expect("a folder");
    let path = folder.path().join("legal.key");
    fs::write(&path, "old and open").expect("writes");
    fs::set_permissions(&path, fs::Permissions::from_mode(0o644)).expect("sets");
    let issued =
        new_authority(AuthorityKind::Client).issue_client_certificate("legal", one_year_validity()).expect("issued");
    write_private_key(&path, &issued.key_pem).expect("writes");
    write_certificate(&folder.path().join("legal.pem"), &issued.certificate_pem).expect("writes");
    assert_eq!(fs::metadata(&path).expect("there").permissions().mode() & 0o777, 0o600);
    assert_eq!(fs::read_to_string(&path).expect("reads"), issued.key_pem.expose());
    assert_eq!(fs::read_dir(folder.path()).expect("lists").count(), 2, "no leftovers");
}

#[test]
fn a_private_key_is_not_shown_by_debug() {
    let issued =
        new_authority(AuthorityKind::Client).issue_client_certificate("legal", one_year_validity()).expect("issued");
    assert!(!format!("{issued:?}").contains("PRIVATE"));
}

#[test]
fn a_key_that_never_leaves_its_owner_gets_a_certificate() {
    let key = OwnKey::load(OwnKey::create().expect("a key").private_pem().expose()).expect("reads back");
    let request = key.signing_request("王芳").expect("a request");
    let asked = super::parse_signing_request(request.as_bytes()).expect("reads");
    assert_eq!(asked, CertificateRequest { name: Some("王芳".to_owned()), key: key.public_key_der() });
    let clients = new_authority(AuthorityKind::Client);
    let issued =
        clients.certify_key(&asked.key, CertificateUse::Client, "王芳", &[], one_year_validity()).expect("certified");
    assert_eq!(public_key_of_certificate(issued.as_bytes()).expect("a certificate"), key.public_key_der());

    // Somebody else's key in it no longer fits the signature.
    let other = OwnKey::create().expect("a key").signing_request("王芳").expect("a request");
    let lines = |text: &str| text.lines().map(str::to_owned).collect::<Vec<_>>();
    let mut mixed = lines(&request);
    let other = lines(&other);
    mixed[2].clone_from(&other[2]);
    assert!(matches!(super::parse_signing_request(mixed.join("\n").as_bytes()), Err(PkiError::NotARequest(_))));
    assert!(matches!(super::parse_signing_request(b"hello"), Err(PkiError::NotARequest(_))));
    assert!(clients.certify_key(b"no key", CertificateUse::Client, "a", &[], one_year_validity()).is_err());
}

#[test]
fn a_locked_key_opens_with_its_passphrase_alone() {
    let clients = new_authority(AuthorityKind::Client);
    let locked = clients.key_pem().encrypt_with_passphrase("correct horse", [7; 32]).expect("locks");
    assert!(PrivateKeyPem::is_locked(locked.expose()) && !PrivateKeyPem::is_locked(clients.key_pem().expose()));
    assert!(matches!(PrivateKeyPem::unlock(locked.expose(), "wrong"), Err(PkiError::WrongPassphrase)));
    let opened = PrivateKeyPem::unlock(locked.expose(), "correct horse").expect("opens");
    Authority::load(clients.certificate_pem(), opened.expose()).expect("is the same key");
}
