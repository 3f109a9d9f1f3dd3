//! Real connections on loopback: who gets in, who does not, and what each side learns.

use std::sync::Arc;
use std::time::Duration;

use crate::common::{
    Callers, FixedClock, NOW, Pki, RULES, Running, TIMEOUT, call_health_check, client_channels, fixed_tls_time,
    one_year_validity, peer_channels, peer_port_tls, start_health_server, trusted_authority,
};
use rustls::ClientConfig;
use strongroom_net::channel::{Channels, is_connection_failure, tls_error_text};
use strongroom_net::listen::{AcceptLimits, HandshakeFault};
use strongroom_net::pki::{
    Authority, AuthorityKind, Validity, key_hash_of_certificate, peer_dns_name, write_certificate, write_private_key,
};
use strongroom_net::tls::{self, CertificateFiles, Reloaded};
use strongroom_net::tuning::NetTuning;
use strongroom_types::{ClusterId, KeyHash, NodeId};
use tokio::net::{TcpListener, TcpStream};

async fn start_client_port_server(pki: &Pki, asked: Callers) -> Running {
    let tls = tls::server_config(pki.issue_server_certificate(), &trusted_authority(&pki.clients), fixed_tls_time())
        .expect("a server");
    start_health_server(asked, tls, AcceptLimits::default()).await
}

async fn start_peer_port_server(pki: &Pki, asked: Callers) -> Running {
    let tls =
        tls::server_config(pki.issue_peer_certificate(NodeId(1)), &trusted_authority(&pki.peers), fixed_tls_time())
            .expect("a server");
    start_health_server(asked, tls, AcceptLimits::default()).await
}

#[tokio::test]
async fn a_caller_with_a_certificate_gets_in_and_is_known_by_its_key() {
    let pki = Pki::new();
    let asked = Callers::default();
    let running = start_client_port_server(&pki, asked.clone()).await;
    let legal = pki.issue_client_certificate("legal");
    let channel = client_channels(Arc::clone(&legal), &pki.clients)
        .channel_to_address(&running.address.to_string())
        .expect("an address");
    call_health_check(channel).await.expect("put");

    let callers = asked.seen_identities();
    let pem = std::fs::read(pki.certificate_and_key_paths("legal").0).expect("reads");
    assert_eq!(callers[0].key, key_hash_of_certificate(&pem).expect("a certificate"));
    assert_eq!(callers[0].subject, "legal");
    assert_eq!(callers[0].certificate_not_after, legal.certificate_facts().not_after);
    assert!(callers[0].address.ip().is_loopback());
}

#[tokio::test]
async fn certificates_that_do_not_fit_the_port_are_refused_and_reported() {
    let pki = Pki::new();
    let stranger = Authority::create(AuthorityKind::Client, ClusterId::new([1; 16]), NOW).expect("an authority");
    let past = Validity { not_before: NOW.plus_ms(-2_000_000), not_after: NOW.plus_ms(-1000) };
    let future = Validity { not_before: NOW.plus_ms(1000), not_after: NOW.plus_ms(2_000_000) };
    let of_stranger = pki.write_certificate_files(
        "stranger",
        &stranger.issue_client_certificate("legal", one_year_validity()).expect("issued"),
    );
    let expired =
        pki.write_certificate_files("expired", &pki.clients.issue_client_certificate("legal", past).expect("issued"));
    let early =
        pki.write_certificate_files("early", &pki.clients.issue_client_certificate("legal", future).expect("issued"));

    let mut clients = start_client_port_server(&pki, Callers::default()).await;
    let mut peers = start_peer_port_server(&pki, Callers::default()).await;
    let (legal, peer, server) =
        (pki.issue_client_certificate("legal"), pki.issue_peer_certificate(NodeId(2)), pki.issue_server_certificate());
    for (what, on_peer_port, own, expected) in [
        ("wrong authority", false, of_stranger, HandshakeFault::WrongAuthority),
        ("expired", false, expired, HandshakeFault::Expired),
        ("not good yet", false, early, HandshakeFault::Expired),
        ("peer on client port", false, peer, HandshakeFault::WrongAuthority),
        ("server as client", false, server, HandshakeFault::WrongAuthority),
        ("client on peer port", true, legal, HandshakeFault::WrongAuthority),
    ] {
        let (port, channel) = if on_peer_port {
            let channel = client_channels(own, &pki.peers).peer_channel(NodeId(1), &peers.address.to_string());
            (&mut peers, channel)
        } else {
            let channel = client_channels(own, &pki.clients).channel_to_address(&clients.address.to_string());
            (&mut clients, channel)
        };
        let status = call_health_check(channel.expect("an address")).await.expect_err(what);
        assert!(is_connection_failure(&status), "{what}: {status:?}");
        let (source, why) = port.next_refusal().await;
        assert_eq!(why, expected, "{what}");
        assert!(source.is_loopback());
    }
}

#[tokio::test]
async fn nodes_with_other_rules_or_without_a_version_cannot_connect_in_either_direction() {
    let pki = Pki::new();
    let asked = Callers::default();
    let mut current = start_health_server(asked.clone(), peer_port_tls(&pki), AcceptLimits::for_peers()).await;
    let call = async |channels: Channels, to: &Running| {
        call_health_check(channels.peer_channel(NodeId(1), &to.address.to_string()).expect("an address")).await
    };
    let without_version = client_channels(pki.issue_peer_certificate(NodeId(2)), &pki.peers);
    for channels in [without_version, peer_channels(&pki, RULES - 1), peer_channels(&pki, RULES + 1)] {
        let status = call(channels, &current).await.expect_err("is refused");
        assert!(is_connection_failure(&status), "{status:?}");
        assert_eq!(current.next_refusal().await.1, HandshakeFault::OtherProtocol);
    }
    let earlier = start_peer_port_server(&pki, asked.clone()).await;
    let status = call(peer_channels(&pki, RULES), &earlier).await.expect_err("is refused");
    assert!(format!("{status:?}").contains("has other rules"), "{status:?}");
    assert!(asked.seen_identities().is_empty());

    call(peer_channels(&pki, RULES), &current).await.expect("the rules are the same");
}

/// R-001-15, R-002-12: only machines that were let in are answered.
#[tokio::test]
async fn a_caller_without_a_certificate_or_without_tls_is_refused_and_reported() {
    let pki = Pki::new();
    let mut running = start_client_port_server(&pki, Callers::default()).await;

    let mut roots = rustls::RootCertStore::empty();
    for certificate in rustls::pki_types::pem::PemObject::pem_slice_iter(pki.clients.certificate_pem().as_bytes()) {
        roots.add(certificate.expect("a certificate")).expect("an authority");
    }
    let provider = Arc::new(rustls::crypto::aws_lc_rs::default_provider());
    let anonymous = ClientConfig::builder_with_details(provider, Arc::new(FixedClock))
        .with_protocol_versions(&[&rustls::version::TLS13])
        .expect("TLS 1.3")
        .with_root_certificates(roots)
        .with_no_client_auth();
    let channels = Channels::new(Arc::new(anonymous), NetTuning::LAN);
    let channel = channels.channel_to_address(&running.address.to_string()).expect("an address");
    call_health_check(channel).await.expect_err("no certificate");
    let (_, why) = running.next_refusal().await;
    assert_eq!(why, HandshakeFault::NoCertificate);

    let stream = TcpStream::connect(running.address).await.expect("connects");
    stream.writable().await.expect("connected");
    stream.try_write(b"GET / HTTP/1.1\r\n\r\n").expect("writes");
    let (_, why) = running.next_refusal().await;
    assert!(matches!(why, HandshakeFault::Other(_)), "{why:?}");
}

#[tokio::test]
async fn a_client_refuses_a_server_of_another_authority_or_another_node() {
    let pki = Pki::new();
    let running = start_client_port_server(&pki, Callers::default()).await;
    let address = running.address.to_string();
    let stranger = Authority::create(AuthorityKind::Client, ClusterId::new([1; 16]), NOW).expect("an authority");
    let channel = client_channels(pki.issue_client_certificate("legal"), &stranger)
        .channel_to_address(&address)
        .expect("an address");
    let status = call_health_check(channel).await.expect_err("another authority");
    assert!(is_connection_failure(&status));
    assert!(tls_error_text(&status).expect("TLS says why").contains("BadSignature"), "{status:?}");
    let channel = client_channels(pki.issue_client_certificate("legal"), &pki.clients)
        .channel_with_server_name(&address, "localhost")
        .expect("an address");
    assert!(is_connection_failure(&call_health_check(channel).await.expect_err("another name")));

    let peers = start_peer_port_server(&pki, Callers::default()).await;
    let channels = client_channels(pki.issue_peer_certificate(NodeId(3)), &pki.peers);
    let channel = channels.peer_channel(NodeId(2), &peers.address.to_string()).expect("an address");
    assert!(is_connection_failure(&call_health_check(channel).await.expect_err("n1 answers where n2 was meant")));
}

#[tokio::test]
async fn a_node_is_taken_only_with_the_key_that_it_is_registered_with() {
    let pki = Pki::new();
    let peers = start_peer_port_server(&pki, Callers::default()).await;
    let ask_where = async |is_registered: bool| {
        let registered = Arc::new(move |name: &str, _: &KeyHash| name == peer_dns_name(NodeId(1)) && is_registered);
        let tls = tls::peer_client_config(
            pki.issue_peer_certificate(NodeId(3)),
            &trusted_authority(&pki.peers),
            fixed_tls_time(),
            registered,
        )
        .expect("a client");
        let channel = Channels::new(tls, NetTuning::LAN).peer_channel(NodeId(1), &peers.address.to_string());
        call_health_check(channel.expect("an address")).await
    };
    ask_where(true).await.expect("n1 with its key");
    let status = ask_where(false).await.expect_err("n1 by its certificate, with another key");
    assert!(is_connection_failure(&status), "{status:?}");
}

#[tokio::test]
async fn a_renewed_certificate_is_shown_without_a_restart_by_both_sides() {
    let pki = Pki::new();
    let asked = Callers::default();
    let server_files = pki.issue_server_certificate();
    let tls = tls::server_config(Arc::clone(&server_files), &trusted_authority(&pki.clients), fixed_tls_time())
        .expect("a server");
    let running = start_health_server(asked.clone(), tls, AcceptLimits::default()).await;
    let client_files = pki.issue_client_certificate("legal");
    let client = tls::client_config(Arc::clone(&client_files), &trusted_authority(&pki.clients), fixed_tls_time())
        .expect("a client");
    let fresh = |client: &Arc<ClientConfig>| {
        Channels::new(Arc::clone(client), NetTuning::LAN)
            .channel_to_address(&running.address.to_string())
            .expect("an address")
    };
    call_health_check(fresh(&client)).await.expect("put");
    assert_eq!(client_files.reload().expect("reads"), Reloaded::Unchanged);

    let later = Validity::for_days_from(NOW, 700);
    for (name, files) in [("legal", &client_files), ("server", &server_files)] {
        let (path, _) = pki.certificate_and_key_paths(name);
        let old = std::fs::read_to_string(&path).expect("reads");
        write_certificate(&path, &pki.clients.renew_certificate(&old, later).expect("renewed")).expect("writes");
        assert!(
            matches!(files.reload().expect("reads"), Reloaded::Renewed(facts) if facts.not_after == later.not_after)
        );
    }
    call_health_check(fresh(&client)).await.expect("put");

    let callers = asked.seen_identities();
    assert_eq!(callers[1].certificate_not_after, later.not_after);
    assert_eq!(callers[1].key, callers[0].key, "renewal keeps the key");
}

#[tokio::test]
async fn a_new_key_and_its_certificate_are_put_in_place_also_after_that_was_broken_off() {
    let pki = Pki::new();
    let files = pki.issue_server_certificate();
    let (certificate, key) = pki.certificate_and_key_paths("server");
    let new = |days| {
        let issued =
            pki.clients.issue_server_certificate("n1", &["127.0.0.1".to_owned()], Validity::for_days_from(NOW, days));
        issued.expect("issued")
    };
    let (first, second) = (new(500), new(600));
    write_private_key(&key.with_extension("next"), &first.key_pem).expect("writes");
    assert_eq!(files.reload().expect("reads"), Reloaded::Unchanged, "its certificate is missing");
    write_certificate(&certificate, &first.certificate_pem).expect("writes");
    assert!(matches!(files.reload().expect("reads"), Reloaded::Renewed(_)));
    assert!(matches!(
        files.replace_certificate_and_key(&second.certificate_pem, &second.key_pem).expect("writes"),
        Reloaded::Renewed(_)
    ));
    assert_eq!(std::fs::read_to_string(&key).expect("reads"), second.key_pem.expose());
    assert!(!key.with_extension("next").exists());
    CertificateFiles::open(&certificate, &key).expect("they belong together");
}

#[test]
fn a_certificate_is_renewed_while_its_files_are_watched() {
    let pki = Pki::new();
    let files = pki.issue_server_certificate();
    std::thread::scope(|scope| {
        let renewing = scope.spawn(|| {
            for days in 500..520 {
                let new = pki.clients.issue_server_certificate(
                    "n1",
                    &["127.0.0.1".to_owned()],
                    Validity::for_days_from(NOW, days),
                );
                let new = new.expect("issued");
                assert!(matches!(
                    files.replace_certificate_and_key(&new.certificate_pem, &new.key_pem),
                    Ok(Reloaded::Renewed(_))
                ));
                assert_eq!(files.certificate_pem(), new.certificate_pem);
            }
        });
        while !renewing.is_finished() {
            assert_eq!(files.reload().expect("reads"), Reloaded::Unchanged);
            std::thread::yield_now();
        }
    });
}

#[tokio::test]
async fn a_half_replaced_pair_leaves_the_old_certificate_in_use() {
    let pki = Pki::new();
    let files = pki.issue_client_certificate("legal");
    let before = files.certificate_facts();
    let (path, _) = pki.certificate_and_key_paths("legal");
    let other = pki.clients.issue_client_certificate("legal", one_year_validity()).expect("issued");
    write_certificate(&path, &other.certificate_pem).expect("writes");
    assert!(files.reload().is_err());
    assert_eq!(files.certificate_facts(), before);
    std::fs::remove_file(&path).expect("removes");
    assert!(files.reload().is_err());
    assert_eq!(files.certificate_facts(), before);
    assert!(CertificateFiles::open(&path, &path).is_err());
}

#[tokio::test]
async fn silent_callers_hold_up_nobody_and_are_cut_off() {
    let pki = Pki::new();
    let tls = tls::server_config(pki.issue_server_certificate(), &trusted_authority(&pki.clients), fixed_tls_time())
        .expect("a server");
    let limits = AcceptLimits { handshake_timeout: Duration::from_millis(300), ..AcceptLimits::default() };
    let mut running = start_health_server(Callers::default(), tls, limits).await;
    let silent = TcpStream::connect(running.address).await.expect("connects");
    let channel = client_channels(pki.issue_client_certificate("legal"), &pki.clients)
        .channel_to_address(&running.address.to_string())
        .expect("an address");
    call_health_check(channel).await.expect("put, with a silent caller beside");
    assert_eq!(running.next_refusal().await.1, HandshakeFault::TimedOut);
    drop(silent);
}

#[tokio::test]
async fn beyond_the_limits_callers_are_turned_away_at_once() {
    let pki = Pki::new();
    let tls = tls::server_config(pki.issue_server_certificate(), &trusted_authority(&pki.clients), fixed_tls_time())
        .expect("a server");
    let limits = AcceptLimits { handshakes_max: 10, ..AcceptLimits::default() };
    let mut running = start_health_server(Callers::default(), tls, limits).await;
    let mut silent = Vec::new();
    for _ in 0..3 {
        silent.push(TcpStream::connect(running.address).await.expect("connects"));
    }
    assert_eq!(running.next_refusal().await.1, HandshakeFault::TooManyHandshakes);

    let tls = tls::server_config(pki.issue_server_certificate(), &trusted_authority(&pki.clients), fixed_tls_time())
        .expect("a server");
    let mut running =
        start_health_server(Callers::default(), tls, AcceptLimits { connections_max: 1, ..AcceptLimits::default() })
            .await;
    let address = running.address.to_string();
    let first = client_channels(pki.issue_client_certificate("legal"), &pki.clients)
        .channel_to_address(&address)
        .expect("an address");
    call_health_check(first.clone()).await.expect("the only connection");
    let second = client_channels(pki.issue_client_certificate("legal"), &pki.clients)
        .channel_to_address(&address)
        .expect("an address");
    call_health_check(second).await.expect_err("one too many");
    assert_eq!(running.next_refusal().await.1, HandshakeFault::TooManyConnections);
    call_health_check(first).await.expect("the first goes on");
}

#[tokio::test]
async fn a_key_beyond_its_share_of_connections_is_told_so_and_another_key_gets_in() {
    let pki = Pki::new();
    let tls = tls::server_config(pki.issue_server_certificate(), &trusted_authority(&pki.clients), fixed_tls_time())
        .expect("a server");
    let limits = AcceptLimits { connections_max: 10, ..AcceptLimits::default() };
    let address = start_health_server(Callers::default(), tls, limits).await.address.to_string();
    let connect = |own| client_channels(own, &pki.clients).channel_to_address(&address).expect("an address");
    let station = pki.issue_client_certificate("station");
    let held = [connect(station.clone()), connect(station.clone())];
    for channel in &held {
        call_health_check(channel.clone()).await.expect("within its share");
    }
    let refused = call_health_check(connect(station)).await.expect_err("beyond its share");
    assert!(refused.message().contains("share of the connections"), "{refused}");
    call_health_check(connect(pki.issue_client_certificate("legal"))).await.expect("it has its own share");
}

#[tokio::test]
async fn after_a_failed_connect_calls_fail_at_once_without_another_attempt() {
    let pki = Pki::new();
    let listener = TcpListener::bind("127.0.0.1:0").await.expect("binds");
    let address = listener.local_addr().expect("bound").to_string();
    let attempts = tokio::spawn(async move {
        let mut attempts = 0;
        while let Ok(Ok((stream, _))) = tokio::time::timeout(Duration::from_millis(500), listener.accept()).await {
            attempts += 1;
            drop(stream);
        }
        attempts
    });
    let client =
        tls::client_config(pki.issue_client_certificate("legal"), &trusted_authority(&pki.clients), fixed_tls_time())
            .expect("a client");
    let tuning = NetTuning { reconnect_pause: TIMEOUT, ..NetTuning::LAN };
    let channel = Channels::new(client, tuning).channel_to_address(&address).expect("an address");
    for _ in 0..5 {
        assert!(is_connection_failure(&call_health_check(channel.clone()).await.expect_err("nobody there")));
    }
    assert_eq!(attempts.await.expect("counts"), 1);
}

#[tokio::test]
async fn one_channel_is_kept_per_address_until_it_is_forgotten() {
    let pki = Pki::new();
    let asked = Callers::default();
    let running = start_client_port_server(&pki, asked.clone()).await;
    let address = running.address.to_string();
    let channels = client_channels(pki.issue_client_certificate("legal"), &pki.clients);
    for _ in 0..2 {
        call_health_check(channels.channel_to_address(&address).expect("an address")).await.expect("put");
    }
    channels.forget_address(&address);
    call_health_check(channels.channel_to_address(&address).expect("an address")).await.expect("put");
    let callers = asked.seen_identities();
    let ports: Vec<u16> = callers.iter().map(|caller| caller.address.port()).collect();
    assert_eq!(ports[0], ports[1], "one connection");
    assert_ne!(ports[1], ports[2], "another after it was forgotten");
}
