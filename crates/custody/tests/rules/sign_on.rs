//! Single sign-on: who admits and links, which claims log in, and what ends such a login.

use strongroom_custody::{
    Actor, Command,
    base::record::Fact,
    command::{
        AdmitProvider, ConfirmAccounts, DisownDecision, LinkAccounts, OpenSsoLogin, RemoveProvider, RevokePrincipal,
        RotatePrincipal, SetConsoles, UnlinkAccount,
    },
    registers::{access, console::ConsoleAddress, login},
};
use strongroom_types::{Reason, RecordSeq, Sha256Digest, UnixMillis, signed_decision::login_nonce};

use crate::fixture::{Cluster, HOUR, MINUTE, create_cluster_command, key_hash_of, parse_id};

const ISSUER: &str = "https://sso.example";
const ORIGIN: &str = "https://jlzx.example";

fn provider(issuer: &str) -> AdmitProvider {
    let (client_id, claim, name) = ("console".into(), "sub".into(), "市平台".into());
    AdmitProvider { issuer: issuer.into(), client_id, claim, name, without_auth_time: false }
}

fn admit(issuer: &str) -> Command {
    provider(issuer).into()
}

fn link(person: &str, account: &str) -> Command {
    LinkAccounts { issuer: ISSUER.into(), people: vec![parse_id(person)], accounts: vec![account.into()] }.into()
}

fn confirm(person: &str, account: &str) -> Command {
    ConfirmAccounts { issuer: ISSUER.into(), people: vec![parse_id(person)], accounts: vec![account.into()] }.into()
}

pub(crate) fn sso_login_opening(number: u8, account: &str, at: UnixMillis) -> OpenSsoLogin {
    let token = Sha256Digest::new([number; 32]);
    OpenSsoLogin {
        token,
        origin: ORIGIN.into(),
        issuer: ISSUER.into(),
        client_id: "console".into(),
        claim: "sub".into(),
        account: account.into(),
        nonce: login_nonce(create_cluster_command().cluster.cluster, ORIGIN, &token),
        issued_at: at,
        expires_at: at.plus_ms(HOUR),
        // Each login has its own password, a second after that of the one before.
        authenticated_at: Some(at.plus_ms(-20 * MINUTE + (i64::from(number) - 1) * 1000)),
    }
}

/// Legal is the account `a`, and has the login 1. Gives the record of the head's confirmation too.
fn cluster_with_sso_login() -> (Cluster, RecordSeq) {
    let mut cluster = Cluster::new();
    let consoles = vec![ConsoleAddress { principal: parse_id("console"), origin: ORIGIN.into() }];
    for who in ["security", "head"] {
        cluster.apply_ok(who, SetConsoles { rp_id: "jlzx.example".into(), consoles: consoles.clone() }.into());
        cluster.apply_ok(who, admit(ISSUER));
    }
    cluster.apply_ok("security", link("legal", "a"));
    let confirmed = RecordSeq(cluster.records.len() as u64);
    cluster.apply_ok("head", confirm("legal", "a"));
    cluster.apply_ok("console", sso_login_opening(1, "a", cluster.wall).into());
    assert!(is_logged_in(&cluster, 1));
    (cluster, confirmed)
}

fn is_logged_in(cluster: &Cluster, number: u8) -> bool {
    access::identify_principal(
        &cluster.rows,
        &login::derive_login_key(&key_hash_of("console"), &Sha256Digest::new([number; 32])),
    )
    .is_ok()
}

#[test]
fn only_a_fresh_token_for_this_login_of_a_linked_account_counts() {
    let (mut cluster, _) = cluster_with_sso_login();
    let (now, good) = (cluster.wall, sso_login_opening(2, "a", cluster.wall));
    for (wrong, reason) in [
        (sso_login_opening(1, "a", now), Reason::Unauthenticated),
        (sso_login_opening(2, "A", now), Reason::UnknownPrincipal),
        (sso_login_opening(2, "a", now.plus_ms(-6 * MINUTE)), Reason::Unauthenticated),
        (sso_login_opening(2, "a", now.plus_ms(2 * MINUTE)), Reason::Unauthenticated),
        (OpenSsoLogin { authenticated_at: Some(now.plus_ms(-40 * MINUTE)), ..good.clone() }, Reason::Unauthenticated),
        (OpenSsoLogin { authenticated_at: Some(UnixMillis(now.0 * 1000)), ..good.clone() }, Reason::Unauthenticated),
        (OpenSsoLogin { authenticated_at: None, ..good.clone() }, Reason::Unauthenticated),
        (OpenSsoLogin { expires_at: now, ..good.clone() }, Reason::Unauthenticated),
        (OpenSsoLogin { issuer: format!("{ISSUER}/"), ..good.clone() }, Reason::Unauthenticated),
        (OpenSsoLogin { client_id: "mail".into(), ..good.clone() }, Reason::Unauthenticated),
        (OpenSsoLogin { claim: "email".into(), ..good.clone() }, Reason::Unauthenticated),
        (OpenSsoLogin { token: Sha256Digest::new([3; 32]), ..good.clone() }, Reason::Unauthenticated),
        (OpenSsoLogin { origin: "https://b.jlzx.example".into(), ..good.clone() }, Reason::Unauthenticated),
    ] {
        cluster.assert_refused("console", wrong.into(), reason);
    }
    cluster.apply_ok("console", good.into());
}

#[test]
fn the_end_of_a_link_or_a_provider_goes_off_site_at_once() {
    let (mut cluster, _) = cluster_with_sso_login();
    cluster.propose_and_approve(crate::archives::propose_place_command("offsite", "/mnt/nas"));
    assert_eq!(cluster.first_archive().unsent, []);
    cluster.apply_ok("head", UnlinkAccount { person: parse_id("legal"), reason: "left".into() }.into());
    cluster.apply_ok("head", RemoveProvider { reason: "broken into".into() }.into());
    assert_eq!(cluster.first_archive().unsent.len(), 2);
}

#[test]
fn a_link_takes_two_people_and_names_one_person() {
    let (mut cluster, _) = cluster_with_sso_login();
    cluster.assert_refused("security", link("head", "a"), Reason::AlreadyExists);
    cluster.assert_refused("security", link("console", "b"), Reason::InvalidArgument);
    cluster.assert_refused("security", link("head", "b\u{202e}"), Reason::InvalidArgument);
    cluster.apply_ok("security", link("legal", "a"));
    assert!(is_logged_in(&cluster, 1), "a list can be given again");
    cluster.apply_ok("security", link("archivist", "b"));
    cluster.assert_refused("security", confirm("archivist", "b"), Reason::SamePerson);
    cluster.assert_refused("head", confirm("archivist", "c"), Reason::WrongState);
    cluster.assert_refused("head", confirm("head", "b"), Reason::WrongState);
    cluster.assert_refused("console", sso_login_opening(2, "b", cluster.wall).into(), Reason::UnknownPrincipal);
    for who in ["security", "head"] {
        cluster.apply_ok(who, admit("https://other.example"));
    }
    let there = OpenSsoLogin { issuer: "https://other.example".into(), ..sso_login_opening(2, "a", cluster.wall) };
    cluster.assert_refused("console", there.into(), Reason::UnknownPrincipal);
    assert!(!is_logged_in(&cluster, 1));
}

#[test]
fn a_login_ends_with_whatever_it_rests_on_and_does_not_come_back() {
    let reason = || "r".to_owned();
    for (who, end) in [
        ("head", RemoveProvider { reason: reason() }.into()),
        ("head", UnlinkAccount { person: parse_id("legal"), reason: reason() }.into()),
        ("security", link("legal", "b")),
        ("security", RevokePrincipal { principal: parse_id("legal"), reason: reason() }.into()),
        ("security", RotatePrincipal { principal: parse_id("legal"), key: key_hash_of("legal-anew") }.into()),
        ("head", DisownDecision { assent: cluster_with_sso_login().1, reason: reason() }.into()),
    ] {
        let (mut cluster, _) = cluster_with_sso_login();
        cluster.apply_ok(who, end);
        assert!(cluster.apply_as("console", sso_login_opening(2, "a", cluster.wall).into()).is_err());
        for (who, again) in [
            ("security", admit(ISSUER)),
            ("head", admit(ISSUER)),
            ("security", link("legal", "a")),
            ("head", confirm("legal", "a")),
        ] {
            let _ = cluster.apply_as(who, again);
            assert!(!is_logged_in(&cluster, 1));
        }
    }
}

#[test]
fn such_a_login_signs_nothing() {
    let (mut cluster, _) = cluster_with_sso_login();
    cluster.apply_ok("security", link("security", "s"));
    cluster.apply_ok("head", confirm("security", "s"));
    cluster.apply_ok("console", sso_login_opening(2, "s", cluster.wall).into());
    cluster.signing = crate::fixture::Signing::Never;
    let caller = Actor::Client(login::derive_login_key(&key_hash_of("console"), &Sha256Digest::new([2; 32])));
    assert_eq!(
        cluster.apply_and_assert_invariants(&caller, &link("head", "h")).expect_err("unsigned").reason,
        Reason::AssentMissing
    );
}

#[test]
fn a_password_at_the_provider_opens_one_login() {
    let (mut cluster, _) = cluster_with_sso_login();
    let now = cluster.wall;
    let typed = |number, ago_ms: i64| -> Command {
        OpenSsoLogin { authenticated_at: Some(now.plus_ms(-ago_ms)), ..sso_login_opening(number, "a", now) }.into()
    };
    cluster.apply_ok("console", typed(2, 10 * MINUTE));
    cluster.assert_refused("console", typed(3, 10 * MINUTE), Reason::Unauthenticated);
    // The officer has gone on to another computer, and the first one still has its session.
    cluster.apply_ok("console", typed(3, MINUTE));
    cluster.assert_refused("console", typed(4, 10 * MINUTE), Reason::Unauthenticated);
    // Two passwords within a second have the same time.
    cluster.apply_ok("console", typed(4, 0));
    cluster.apply_ok("console", typed(5, 0));
}

#[test]
fn only_both_signers_do_without_the_time_of_the_password_and_each_such_login_says_so() {
    let (mut cluster, _) = cluster_with_sso_login();
    let waiving = Command::from(AdmitProvider { without_auth_time: true, ..provider(ISSUER) });
    let timeless = Command::from(OpenSsoLogin { authenticated_at: None, ..sso_login_opening(2, "a", cluster.wall) });
    cluster.apply_ok("security", admit(ISSUER));
    cluster.apply_ok("head", waiving.clone());
    cluster.assert_refused("console", timeless.clone(), Reason::Unauthenticated);
    cluster.apply_ok("security", waiving);
    cluster.apply_ok("console", timeless);
    assert!(is_logged_in(&cluster, 2));
    assert_eq!(cluster.records.last().expect("a record").fact_as_text(Fact::Form), Some("without_auth_time=yes"));
}
