//! Passkeys, logins and the rule of two consoles (`docs/dev/design/identity.md`), with real signatures. The fixture has
//! the offline audit follow every record, so each signature here is verified twice.

use sha2::{Digest as _, Sha256};
use strongroom_custody::{
    Actor, Command, Fact, Record,
    audit::replay::Replay,
    base::{
        clock::{self, CLOCK, ClockRow},
        context::{CheckedSignature, PasskeyAssertion, Signature},
    },
    disposal::ApproveDisposal,
    ingest::upload::ResumeUpload,
    organisation::{
        disown::DisownDecision,
        enrolment::{ConfirmPasskey, INVITATIONS, InvitePasskey, OfferPasskey, RegisterPasskey, RevokePasskey},
        leave::LeavePrincipal,
        register::{RegisterPeople, RegisterPrincipal, RevokePrincipal, RotatePrincipal},
    },
    registers::{
        access,
        console::{self, ConsoleAddress, SetConsoles},
        login::{self, CloseLogin, LOGINS, LoginRow, OpenLogin},
        passkey::{PASSKEYS, PasskeyRow, PasskeyState},
        signature::{DISOWNED, SignedDecisionRow},
    },
    request::session::{authorize_read, preview::BeginPreview},
    signed_decision::asked,
};
use strongroom_profile::{act::Act, inbox::Kind};
use strongroom_types::{BatchId, KeyHash, Reason, RecordSeq, Role, Sha256Digest};

use crate::{
    corrections, disposals,
    fixture::{
        Cluster, DAY, GATEWAY, HOUR, MINUTE, START, Signing, create_cluster_command, item_id, key_hash_of,
        open_upload_command, parse_id, small_original_seal,
    },
    golden, holds, inboxes, mandates, proposals, removals,
};

#[allow(unreachable_pub, dead_code)] // the file is testkit's, where all of it is public
#[path = "../../../testkit/src/passkey/key.rs"]
mod software;

use software::{Algorithm, Passkey};

/// A console's principal and its origin.
type At = (&'static str, &'static str);
type Change<'a> = &'a dyn Fn(&mut Vec<u8>, &mut String);

const RP_ID: &str = "jlzx.example";
const A: At = ("console", "https://jlzx.example");
const B: At = ("console-2", "https://n2.jlzx.example:8443");

/// Who calls, which passkey signs, and on which page.
#[derive(Clone)]
struct Seat {
    caller: KeyHash,
    passkey: Passkey,
    origin: &'static str,
}

impl Seat {
    /// Somebody at a console who is not logged in.
    fn not_logged_in((console, origin): At, passkey: &Passkey) -> Self {
        Self { caller: key_hash_of(console), passkey: passkey.clone(), origin }
    }

    fn sign(&self, cluster: &Cluster, command: &Command, change: Change<'_>) -> Option<CheckedSignature> {
        let (key, at) = (parse_id(&format!("p{}", cluster.records.len())), cluster.machine_wall());
        let text = asked(&cluster.rows, command).expect("reads")?.render_for_signing(
            create_cluster_command().cluster.cluster,
            &key,
            at,
        );
        let touched = self.passkey.sign_with_tampering(self.origin, &text, change);
        let asserted =
            PasskeyAssertion { authenticator: touched.authenticator_data.into(), client: touched.client_data.into() };
        let (public_key, value) = (self.passkey.public_key.clone().into(), touched.signature.into());
        Some(CheckedSignature {
            key,
            signature: Signature { public_key, value, at, passkey: Some(Box::new(asserted)) },
        })
    }

    fn send(&self, cluster: &mut Cluster, command: &Command, signed: Option<CheckedSignature>) -> Result<(), Reason> {
        cluster.signing = signed.map_or(Signing::Never, Signing::Again);
        let outcome = cluster.apply_and_assert_invariants(&Actor::Client(self.caller), command);
        cluster.signing = Signing::Each;
        outcome.map(drop).map_err(|refusal| refusal.reason)
    }

    fn sign_altered_and_send(&self, cluster: &mut Cluster, command: Command, change: Change<'_>) -> Result<(), Reason> {
        let signed = self.sign(cluster, &command, change);
        self.send(cluster, &command, signed)
    }

    fn sign_and_send(&self, cluster: &mut Cluster, command: Command) -> Result<(), Reason> {
        self.sign_altered_and_send(cluster, command, &|_, _| {})
    }
}

fn set_consoles_command(rp_id: &str, consoles: &[At]) -> Command {
    let one = |(name, origin): &At| ConsoleAddress { principal: parse_id(name), origin: (*origin).to_owned() };
    SetConsoles { rp_id: rp_id.to_owned(), consoles: consoles.iter().map(one).collect() }.into()
}

fn register_principal_command(name: &str, roles: &[Role]) -> Command {
    RegisterPrincipal { principal: parse_id(name), key: key_hash_of(name), roles: roles.to_vec(), unit: None }.into()
}

fn with_consoles(mut cluster: Cluster) -> Cluster {
    cluster.apply_ok("security", register_principal_command(B.0, &[Role::Console]));
    cluster.apply_ok("security", set_consoles_command(RP_ID, &[A, B]));
    cluster.apply_ok("head", set_consoles_command(RP_ID, &[A, B]));
    cluster
}

fn cluster_with_hold() -> Cluster {
    let mut cluster = with_consoles(Cluster::with_items());
    cluster.apply_ok("legal", holds::hold_on_items("H-1", &[1]));
    cluster
}

fn cluster_with_disposal_batch() -> (Cluster, Command) {
    let mut cluster = with_consoles(Cluster::with_items());
    cluster.pass_time_and_tick(400 * DAY);
    cluster.apply_ok("archivist", disposals::propose_disposal_command(&[1]));
    cluster.pass_time_and_tick(8 * DAY);
    (cluster, ApproveDisposal { batch: BatchId(1) }.into())
}

fn release() -> Command {
    holds::release("H-1")
}

fn generate_passkey(algorithm: Algorithm) -> Passkey {
    let mut passkey = Passkey::new(algorithm);
    passkey.rp_id = RP_ID.to_owned();
    passkey
}

fn invite(name: &str) -> Command {
    InvitePasskey { person: parse_id(name), code: Sha256Digest::new([1; 32]) }.into()
}

fn offer(name: &str, passkey: &Passkey) -> Command {
    let (public_key, credential) = (passkey.public_key.clone().into(), passkey.credential.clone().into());
    OfferPasskey {
        person: parse_id(name),
        code: Sha256Digest::new([1; 32]),
        public_key,
        credential,
        name: "USB".to_owned(),
    }
    .into()
}

fn register(name: &str, passkey: &Passkey) -> Command {
    RegisterPasskey { person: parse_id(name), key: KeyHash::new(passkey.key_hash()) }.into()
}

fn revoke(passkey: &Passkey) -> Command {
    RevokePasskey { key: KeyHash::new(passkey.key_hash()), reason: "丢失".to_owned() }.into()
}

fn confirm(name: &str, passkey: &Passkey) -> Command {
    ConfirmPasskey { person: parse_id(name), key: KeyHash::new(passkey.key_hash()) }.into()
}

fn rotate(name: &str) -> Command {
    RotatePrincipal { principal: parse_id(name), key: key_hash_of(&format!("{name} again")) }.into()
}

fn enrol(cluster: &mut Cluster, name: &str, algorithm: Algorithm) -> Passkey {
    let passkey = enrol_without_confirming(cluster, name, algorithm);
    cluster.apply_ok("security-2", confirm(name, &passkey));
    passkey
}

fn enrol_without_confirming(cluster: &mut Cluster, name: &str, algorithm: Algorithm) -> Passkey {
    let passkey = generate_passkey(algorithm);
    cluster.apply_ok("security", invite(name));
    Seat::not_logged_in(A, &passkey).sign_and_send(cluster, offer(name, &passkey)).expect("is offered");
    cluster.apply_ok("security", register(name, &passkey));
    passkey
}

fn log_in(cluster: &mut Cluster, at: At, passkey: &Passkey) -> Result<Seat, Reason> {
    let token = Sha256Digest::new(Sha256::digest(cluster.records.len().to_string()).into());
    let before = Seat::not_logged_in(at, passkey);
    before.sign_and_send(cluster, OpenLogin { token }.into())?;
    Ok(Seat { caller: login::derive_login_key(&before.caller, &token), ..before })
}

fn enrol_and_log_in(cluster: &mut Cluster, name: &str, at: At) -> Seat {
    let passkey = enrol(cluster, name, Algorithm::Es256);
    log_in(cluster, at, &passkey).expect("logs in")
}

#[test]
fn each_kind_of_passkey_logs_in_and_decides_and_the_record_names_person_and_console() {
    for algorithm in [Algorithm::Es256, Algorithm::Rs256, Algorithm::EdDsa] {
        let mut cluster = cluster_with_hold();
        let passkey = enrol(&mut cluster, "legal", algorithm);
        let legal = log_in(&mut cluster, B, &passkey).expect("logs in");
        assert_eq!(legal.send(&mut cluster, &release(), None), Err(Reason::AssentMissing), "a login decides nothing");
        let mut forged = legal.sign(&cluster, &release(), &|_, _| {}).expect("is signed");
        forged.signature.value[20] ^= 1;
        assert_eq!(legal.send(&mut cluster, &release(), Some(forged)), Err(Reason::PasskeyRefused));
        assert_eq!(legal.sign_and_send(&mut cluster, release()), Ok(()), "{algorithm:?}");
        let record = cluster.last_record();
        assert_eq!(
            (record.stamp.principal.clone(), record.fact_as_text(Fact::Console)),
            (Some(parse_id("legal")), Some(B.0))
        );
        assert_eq!(cluster.replay.as_ref().expect("follows").passkeys().verified_count(), 3);
    }
}

#[test]
fn nobody_reads_footage_under_a_preview_with_their_own_certificate() {
    let (session, item) = (crate::fixture::session_id(1), crate::fixture::item_id(1));
    let preview = || Command::from(BeginPreview { session, items: vec![item] });
    let mut cluster = with_consoles(Cluster::with_items());
    let legal = enrol_and_log_in(&mut cluster, "legal", A);
    assert_eq!(legal.sign_and_send(&mut cluster, preview()), Ok(()));
    assert_eq!(
        [legal.caller, key_hash_of("legal")].map(|key| authorize_read(&cluster.rows, &key, session, item).is_ok()),
        [true, false]
    );

    let mut create = create_cluster_command();
    create.cluster.trial = false;
    Cluster::from(create).assert_refused("legal", preview(), Reason::OutsideGrant);
}

#[test]
fn each_check_of_an_assertion_refuses_alone() {
    let mut cluster = cluster_with_hold();
    let legal = enrol_and_log_in(&mut cluster, "legal", A);
    let (refused, long) = (Err(Reason::PasskeyRefused), format!(",\"x\":\"{}\"}}", "x".repeat(1024)));
    for (old, new, expected) in [
        ("}", ",\"other_keys_can_be_added_here\":\"do not compare\"}", Ok(())),
        ("webauthn.get", "webauthn.create", refused),
        ("challenge\":\"", "challenge\":\"A", Err(Reason::AssentMissing)),
        ("false", "true", refused),
        ("false", "falsely", refused),
        (",\"crossOrigin\":false", "", Ok(())),
        ("{", "{\"clientExtensions\":{}, ", Ok(())),
        ("crossOrigin\":false", "topOrigin\":\"https://evil.example\"", refused),
        ("crossOrigin\":false", "origin\":\"https://evil.example\"", refused),
        ("{", " {", refused),
        ("}", long.as_str(), refused),
        (A.1, "https://evil.jlzx.example", refused),
        (A.1, "https://jlzx.example:444", refused),
        (A.1, B.1, refused),
    ] {
        let outcome = legal
            .sign_altered_and_send(&mut cluster.clone(), release(), &|_, client| *client = client.replace(old, new));
        assert_eq!(outcome, expected, "{old} → {new}");
    }
    for (what, at, flipped, length, expected) in [
        ("extensions", 32, 0x80, 40, Ok(())),
        ("another host", 0, 0x01, 37, refused),
        ("no touch", 32, 0x01, 37, refused),
        ("no PIN", 32, 0x04, 37, refused),
        ("can be synced", 32, 0x08, 37, refused),
        ("is synced", 32, 0x10, 37, refused),
        ("an attestation", 32, 0x40, 37, refused),
        ("extensions are missing", 32, 0x80, 37, refused),
        ("more without extensions", 32, 0, 38, refused),
        ("too short", 32, 0, 36, refused),
        ("too long", 32, 0x80, 1025, refused),
    ] {
        let outcome = legal.sign_altered_and_send(&mut cluster.clone(), release(), &|data, _| {
            data[at] ^= flipped;
            data.resize(length, 0);
        });
        assert_eq!(outcome, expected, "{what}");
    }
}

#[test]
fn an_assertion_counts_once_for_its_own_call_and_its_own_person() {
    let mut cluster = cluster_with_hold();
    cluster.apply_ok("legal", holds::hold_on_items("H-2", &[2]));
    let (legal, head) = (enrol_and_log_in(&mut cluster, "legal", A), enrol_and_log_in(&mut cluster, "head", A));
    let signed = legal.sign(&cluster, &release(), &|_, _| {});
    assert_eq!(head.send(&mut cluster, &release(), signed.clone()), Err(Reason::PasskeyRefused));
    assert_eq!(legal.send(&mut cluster, &holds::release("H-2"), signed.clone()), Err(Reason::AssentMissing));
    let renamed = signed.clone().map(|signed| CheckedSignature { key: parse_id("another"), ..signed });
    assert_eq!(legal.send(&mut cluster, &release(), renamed), Err(Reason::AssentMissing));
    // A node says that it came with the certificate, so that no console would be remembered.
    let disguised = Seat { caller: key_hash_of("legal"), ..legal.clone() };
    assert_eq!(disguised.send(&mut cluster, &release(), signed.clone()), Err(Reason::AssentMissing));
    assert_eq!(legal.send(&mut cluster, &release(), signed.clone()), Ok(()));
    assert_eq!(legal.send(&mut cluster, &release(), signed), Err(Reason::IdempotencyKeyReused));
}

#[test]
fn a_passkey_is_revoked_by_its_owner_or_security_and_signs_nothing_afterwards() {
    let mut cluster = cluster_with_hold();
    let legal = enrol_and_log_in(&mut cluster, "legal", A);
    let lost = Seat { passkey: enrol(&mut cluster, "legal", Algorithm::EdDsa), ..legal.clone() };
    assert_eq!(lost.sign_and_send(&mut cluster.clone(), release()), Ok(()));
    cluster.assert_refused("head", revoke(&lost.passkey), Reason::RoleNotAllowed);
    cluster.assert_refused("security-u2", revoke(&lost.passkey), Reason::OutsideUnit);
    assert_eq!(legal.sign_and_send(&mut cluster, revoke(&lost.passkey)), Ok(()));
    assert_eq!(lost.sign_and_send(&mut cluster, release()), Err(Reason::PasskeyRefused));
    assert_eq!(log_in(&mut cluster, A, &lost.passkey).err(), Some(Reason::PasskeyRefused));
    cluster.assert_refused("security", register("legal", &lost.passkey), Reason::WrongState);
}

#[test]
fn a_login_ends_with_its_time_its_passkey_its_person_and_its_console() {
    let mut cluster = cluster_with_hold();
    let legal = enrol_and_log_in(&mut cluster, "legal", A);
    let hold = || holds::hold_on_items("H-2", &[2]);
    let ends = |name| Command::from(RevokePrincipal { principal: parse_id(name), reason: "调离".to_owned() });
    for steps in [
        vec![("security", revoke(&legal.passkey))],
        vec![("security", ends("legal"))],
        vec![("security", ends(A.0))],
        vec![("security", rotate(A.0))],
        vec![("security", rotate("legal"))],
        vec![("head", set_consoles_command(RP_ID, &[B])), ("security", set_consoles_command(RP_ID, &[B]))],
    ] {
        let mut cluster = cluster.clone();
        for (name, step) in steps.clone() {
            cluster.apply_ok(name, step);
        }
        assert_eq!(legal.sign_and_send(&mut cluster, hold()), Err(Reason::LoginEnded), "{steps:?}");
    }
    for (later_ms, stands) in [(10 * HOUR - 1, true), (10 * HOUR, false)] {
        let (mut rows, now) = (cluster.rows.clone(), clock::read(&cluster.rows).expect("reads"));
        CLOCK.write(&mut rows, &(), &ClockRow { wall: now.wall.plus_ms(later_ms), ..now });
        assert_eq!(access::identify_principal(&rows, &legal.caller).is_ok(), stands);
    }
    cluster.pass_time_and_tick(400 * DAY);
    assert_eq!(legal.sign_and_send(&mut cluster, hold()), Ok(()), "time that a trial lets pass logs nobody out");
    assert_eq!(legal.sign_and_send(&mut cluster, CloseLogin {}.into()), Ok(()));
    assert_eq!(legal.sign_and_send(&mut cluster, hold()), Err(Reason::LoginEnded));
}

#[test]
fn no_console_ends_the_access_of_those_who_watch_over_it() {
    let mut cluster = cluster_with_hold();
    let security = enrol_and_log_in(&mut cluster, "security", A);
    let ends = |name| Command::from(RevokePrincipal { principal: parse_id(name), reason: "调离".to_owned() });
    for name in ["head", "legal", B.0] {
        assert_eq!(security.sign_and_send(&mut cluster, ends(name)), Err(Reason::SignElsewhere), "{name}");
        let leaves =
            LeavePrincipal { person: parse_id(name), on: None, to: parse_id("archivist"), reason: "调离".to_owned() };
        assert_eq!(security.sign_and_send(&mut cluster, leaves.into()), Err(Reason::SignElsewhere), "{name}");
    }
    assert_eq!(security.sign_and_send(&mut cluster, ends("archivist")), Ok(()));
}

#[test]
fn a_token_counts_only_at_the_console_whose_page_was_signed_on() {
    let mut cluster = cluster_with_hold();
    let (passkey, token) = (enrol(&mut cluster, "legal", Algorithm::Es256), Sha256Digest::new([7; 32]));
    let mut opens = |at| Seat::not_logged_in(at, &passkey).sign_and_send(&mut cluster, OpenLogin { token }.into());
    assert_eq!(opens((B.0, A.1)), Err(Reason::PasskeyRefused), "a page of A asks for a login at B");
    assert_eq!([opens(A), opens(A)], [Ok(()), Err(Reason::AlreadyExists)]);
    let counts = |console| {
        access::identify_principal(&cluster.rows, &login::derive_login_key(&key_hash_of(console), &token)).is_ok()
    };
    assert_eq!((counts(A.0), counts(B.0)), (true, false));
}

#[test]
fn an_invitation_is_for_one_person_one_unsynced_key_and_ten_minutes() {
    let mut cluster = cluster_with_hold();
    let (passkey, other) = (generate_passkey(Algorithm::Es256), generate_passkey(Algorithm::Es256));
    let (guest, offered) = (Seat::not_logged_in(A, &passkey), offer("legal", &passkey));
    assert_eq!(guest.sign_and_send(&mut cluster, offered.clone()), Err(Reason::NotFound));
    cluster.assert_refused("security", invite("station"), Reason::InvalidArgument);
    cluster.assert_refused("security-u2", invite("legal"), Reason::OutsideUnit);
    cluster.apply_ok("security", invite("legal"));
    assert_eq!(guest.sign_and_send(&mut cluster, offer("head", &passkey)), Err(Reason::NotFound));
    assert_eq!(guest.sign_and_send(&mut cluster, offer("legal", &other)), Err(Reason::PasskeyRefused));
    assert_eq!(
        guest.sign_altered_and_send(&mut cluster, offered.clone(), &|data, _| data[32] |= 0x18),
        Err(Reason::PasskeyRefused)
    );
    let mut late = cluster.clone();
    late.pass_time_and_tick(10 * MINUTE);
    assert_eq!(guest.sign_and_send(&mut late, offered.clone()), Err(Reason::NotFound));
    assert_eq!(guest.sign_and_send(&mut cluster, offered), Ok(()));
    assert_eq!(
        Seat::not_logged_in(A, &other).sign_and_send(&mut cluster, offer("legal", &other)),
        Err(Reason::NotFound)
    );
    assert_eq!(log_in(&mut cluster, A, &passkey).err(), Some(Reason::PasskeyRefused), "it is not registered yet");
    cluster.assert_refused("security", register("head", &passkey), Reason::WrongState);
    cluster.apply_ok("security", invite("head"));
    assert_eq!(guest.sign_and_send(&mut cluster, offer("head", &passkey)), Err(Reason::AlreadyExists));
}

#[test]
fn a_counter_that_does_not_grow_is_a_finding_and_no_refusal() {
    let mut cluster = cluster_with_hold();
    let security = enrol_and_log_in(&mut cluster, "security", A);
    for (counter, is_found) in [(0, false), (5, false), (5, true), (0, true), (6, false)] {
        assert_eq!(security.sign_altered_and_send(&mut cluster, invite("head"), &|data, _| data[36] = counter), Ok(()));
        assert_eq!(cluster.last_record().fact_as_text(Fact::KeyFinding), is_found.then_some("KEY_MAYBE_COPIED"));
    }
    let row = PASSKEYS.read(&cluster.rows, &KeyHash::new(security.passkey.key_hash())).expect("reads");
    assert!(row.expect("is there").copied.is_some());
}

#[test]
fn the_two_steps_that_end_retention_come_through_two_consoles() {
    let ((batch, approve), (mistaken, [mistake, ..])) =
        (cluster_with_disposal_batch(), corrections::cluster_with_four_mistakes());
    for (mut cluster, office, first, second) in [
        (cluster_with_hold(), "legal", release(), release()),
        (batch, "legal", approve.clone(), approve),
        (
            with_consoles(mistaken),
            "legal",
            corrections::propose_correction_command(mistake),
            corrections::approve_correction_command(1),
        ),
        (with_consoles(removals::cluster_after_proposal()), "secrecy", removals::approve(), removals::approve()),
    ] {
        let (here, there) = (enrol_and_log_in(&mut cluster, "head", A), enrol_and_log_in(&mut cluster, "head", B));
        let mut by_certificate = cluster.clone();
        by_certificate.apply_ok(office, first.clone());
        assert_eq!(here.sign_and_send(&mut by_certificate, second.clone()), Ok(()));

        assert_eq!(enrol_and_log_in(&mut cluster, office, A).sign_and_send(&mut cluster, first), Ok(()));
        assert_eq!(here.sign_and_send(&mut cluster, second.clone()), Err(Reason::SignElsewhere), "{second:?}");
        // The first console has it signed on its own page, and gets it in under a login at the other.
        let smuggled = Seat { origin: A.1, ..there.clone() };
        assert_eq!(smuggled.sign_and_send(&mut cluster, second.clone()), Err(Reason::PasskeyRefused));
        cluster.clone().apply_ok("head", second.clone());
        assert_eq!(there.sign_and_send(&mut cluster, second), Ok(()));
    }
}

#[test]
fn one_console_cannot_get_itself_the_key_of_somebody_who_ends_retention() {
    let mut cluster = cluster_with_hold();
    let (here, there) = (enrol_and_log_in(&mut cluster, "security", A), enrol_and_log_in(&mut cluster, "security", B));
    let own = generate_passkey(Algorithm::Es256);
    assert_eq!(here.sign_and_send(&mut cluster, invite("head")), Ok(()));
    assert_eq!(Seat::not_logged_in(B, &own).sign_and_send(&mut cluster, offer("head", &own)), Ok(()));
    let listed = |name, role| {
        (
            RegisterPrincipal { principal: parse_id(name), key: key_hash_of(name), roles: vec![role], unit: None },
            String::new(),
        )
    };
    for trick in [
        register("head", &own),
        register_principal_command("mallory", &[Role::Recorder, Role::Head]),
        register_principal_command("console-3", &[Role::Console]),
        RegisterPeople { people: vec![listed("wang", Role::Recorder), listed("mallory", Role::Head)] }.into(),
        RotatePrincipal { principal: parse_id("legal"), key: key_hash_of("mallory") }.into(),
        set_consoles_command(RP_ID, &[A]),
    ] {
        assert_eq!(here.sign_and_send(&mut cluster, trick.clone()), Err(Reason::SignElsewhere), "{trick:?}");
    }
    assert_eq!(here.sign_and_send(&mut cluster, register_principal_command("wang", &[Role::Recorder])), Ok(()));
    assert_eq!(there.sign_and_send(&mut cluster, register("head", &own)), Ok(()));
}

#[test]
fn consoles_are_listed_by_two_offices_and_only_a_trial_has_localhost_unlisted() {
    let mut create = create_cluster_command();
    create.cluster.trial = false;
    let (mut cluster, mut trial, local) = (Cluster::from(create), Cluster::new(), Passkey::new(Algorithm::Es256));
    for (cluster, expected) in [(&mut cluster, Err(Reason::PasskeyRefused)), (&mut trial, Ok(()))] {
        cluster.apply_ok("security", invite("legal"));
        assert_eq!(
            Seat::not_logged_in((A.0, "http://localhost:7000"), &local).sign_and_send(cluster, offer("legal", &local)),
            expected
        );
    }
    cluster.assert_refused(
        "security",
        register_principal_command("both", &[Role::Console, Role::Legal]),
        Reason::RoleNotAllowed,
    );
    for origin in
        ["http://jlzx.example", "https://evil-jlzx.example", "https://jlzx.example:443", "https://jlzx.example/"]
    {
        cluster.assert_refused("security", set_consoles_command(RP_ID, &[(A.0, origin)]), Reason::InvalidArgument);
    }
    for wrong in [
        set_consoles_command("10.1.2.3", &[]),
        set_consoles_command(RP_ID, &[A, A]),
        set_consoles_command(RP_ID, &[("legal", A.1)]),
    ] {
        cluster.assert_refused("security", wrong, Reason::InvalidArgument);
    }
    for (name, consoles, in_force) in
        [("head", &[][..], ""), ("security", &[A], ""), ("security-2", &[A], ""), ("head", &[A], RP_ID)]
    {
        cluster.apply_ok(name, set_consoles_command(RP_ID, consoles));
        assert_eq!(console::current_console_list(&cluster.rows).expect("reads").rp_id, in_force, "{name}");
    }
}

#[test]
fn a_list_of_consoles_loses_the_signature_of_somebody_whose_access_has_ended() {
    let mut cluster = Cluster::new();
    cluster.apply_ok("head", set_consoles_command(RP_ID, &[A]));
    cluster.apply_ok("security", RevokePrincipal { principal: parse_id("head"), reason: "调离".to_owned() }.into());
    cluster.apply_ok("security", set_consoles_command(RP_ID, &[A]));
    assert_eq!(console::current_console_list(&cluster.rows).expect("reads").consoles, []);
}

#[test]
fn two_consoles_have_two_certificates_and_two_host_names() {
    let console = |(name, origin): At| ConsoleAddress { principal: parse_id(name), origin: origin.to_owned() };
    for (one, other, are_two) in [
        (A, B, true),
        (A, (A.0, B.1), false),
        (A, (B.0, "https://jlzx.example:8443"), false),
        ((A.0, "http://localhost:1"), (B.0, "http://localhost:2"), true),
    ] {
        assert_eq!(console(one).has_other_host_and_certificate(&console(other)), are_two, "{other:?}");
    }
}

#[test]
fn not_signed_by_me_withdraws_the_disposal_and_revokes_the_passkey() {
    let (mut cluster, approve) = cluster_with_disposal_batch();
    let legal = enrol_and_log_in(&mut cluster, "legal", A);
    let disown = Command::from(DisownDecision {
        assent: RecordSeq(cluster.records.len() as u64),
        reason: "非本人".to_owned(),
    });
    assert_eq!(legal.sign_and_send(&mut cluster, approve.clone()), Ok(()));
    cluster.assert_refused("head", disown.clone(), Reason::NotFound);
    assert_eq!(legal.sign_and_send(&mut cluster, disown.clone()), Ok(()));
    let acts: Vec<_> = cluster.records[cluster.records.len() - 3..].iter().map(|record| record.act).collect();
    assert_eq!(acts, [Act::AssentDisown, Act::DisposalWithdraw, Act::PasskeyRevoke]);
    cluster.assert_refused("head", approve, Reason::WrongState);
    cluster.assert_refused("legal", disown, Reason::NotFound);
    assert_eq!(DISOWNED.scan(&cluster.rows, &(), None, 9).expect("reads")[0].1.subject, "DSP-1");
}

#[test]
fn a_security_officer_alone_gives_nobody_a_passkey() {
    let mut cluster = cluster_with_hold();
    for (name, seconds) in [("recorder", "recorder unit-head head"), ("legal", "legal head"), ("security", "head")] {
        let passkey = enrol_without_confirming(&mut cluster, name, Algorithm::Es256);
        assert_eq!(log_in(&mut cluster, A, &passkey).err(), Some(Reason::PasskeyRefused));
        assert_eq!(inboxes::people_with_entry_kind(&cluster, Kind::ConfirmPasskey), seconds);
        cluster.assert_refused("security", confirm(name, &passkey), Reason::SamePerson);
        cluster.assert_refused("security-u2", confirm(name, &passkey), Reason::OutsideUnit);
        cluster.assert_refused("ops", confirm(name, &passkey), Reason::NotYourStep);
        cluster.assert_refused("ops", confirm("ops", &passkey), Reason::WrongState);
        let mut stolen = cluster.clone();
        stolen.apply_ok("security-2", rotate("security"));
        stolen.assert_refused("head", confirm(name, &passkey), Reason::WrongState);
        cluster.apply_ok("head", confirm(name, &passkey));
        log_in(&mut cluster, A, &passkey).expect("logs in");
    }
    let legal = enrol_and_log_in(&mut cluster, "legal", A);
    let second = Seat { passkey: enrol_without_confirming(&mut cluster, "legal", Algorithm::EdDsa), ..legal.clone() };
    assert_eq!(second.sign_and_send(&mut cluster, confirm("legal", &second.passkey)), Err(Reason::PasskeyRefused));
    assert_eq!(legal.sign_and_send(&mut cluster, confirm("legal", &second.passkey)), Ok(()));
}

#[test]
fn a_security_officer_with_spare_certificates_is_no_second_person() {
    let mut cluster = cluster_with_hold();
    let passkey = enrol_without_confirming(&mut cluster, "legal", Algorithm::Es256);
    cluster.apply_ok("security", register_principal_command("mallory", &[Role::Security]));
    cluster.apply_ok("mallory", register_principal_command("trudy", &[Role::Head]));
    cluster.apply_ok("security", rotate("security-2"));
    for puppet in ["mallory", "trudy", "security-2 again"] {
        cluster.assert_refused(puppet, confirm("legal", &passkey), Reason::SamePerson);
    }
    cluster.apply_ok("trudy", set_consoles_command(RP_ID, &[A]));
    cluster.assert_refused("security", set_consoles_command(RP_ID, &[A]), Reason::SamePerson);
    assert_eq!(inboxes::people_with_entry_kind(&cluster, Kind::CheckCertificate), "head security auditor");
    cluster.pass_time_and_tick(30 * DAY);
    assert_eq!(inboxes::people_with_entry_kind(&cluster, Kind::CheckCertificate), "");
    cluster.apply_ok("trudy", confirm("legal", &passkey));
}

#[test]
fn a_console_with_another_certificate_is_listed_again_by_two_people() {
    let mut cluster = cluster_with_hold();
    let passkey = enrol(&mut cluster, "legal", Algorithm::Es256);
    cluster.apply_ok("head", set_consoles_command(RP_ID, &[A]));
    cluster.apply_ok("security", rotate(A.0));
    for name in ["security", "head"] {
        assert_eq!(log_in(&mut cluster, ("console again", A.1), &passkey).err(), Some(Reason::PasskeyRefused));
        cluster.apply_ok(name, set_consoles_command(RP_ID, &[A]));
    }
    log_in(&mut cluster, ("console again", A.1), &passkey).expect("logs in");
}

pub(crate) fn disown_decision_command(assent: usize) -> Command {
    DisownDecision { assent: RecordSeq(assent as u64), reason: "非本人".to_owned() }.into()
}

#[test]
fn disowning_withdraws_each_step_that_has_a_way_back() {
    let (mistaken, [mistake, ..]) = corrections::cluster_with_four_mistakes();
    let mut cluster = with_consoles(mistaken);
    cluster.apply_ok("legal", holds::hold_on_items("H-1", &[1]));
    let passkey = enrol_without_confirming(&mut cluster, "legal", Algorithm::Es256);
    let next = RecordSeq(cluster.records.len() as u64);
    let profile = ("security", proposals::propose(&proposals::dev_profile_with_floor("months = 7")));
    let deputy = ("security", Command::from(mandates::appointment("approver", &cluster)));
    for (before, (name, step), expected) in [
        (None, ("legal", release()), Act::HoldKeep),
        (Some(("legal", release())), ("head", release()), Act::AssentDisown),
        (None, ("legal", corrections::propose_correction_command(mistake)), Act::CorrectionWithdraw),
        (None, profile.clone(), Act::ProfileWithdraw),
        (Some(profile), ("head", proposals::approve("dev", next)), Act::ProfileWithdraw),
        (None, deputy.clone(), Act::MandateRevoke),
        (Some(deputy), ("legal", mandates::confirm("approver", next)), Act::MandateRevoke),
        (None, ("head", confirm("legal", &passkey)), Act::PasskeyRevoke),
    ] {
        let mut cluster = cluster.clone();
        for (name, step) in before.into_iter().chain([(name, step)]) {
            cluster.apply_ok(name, step);
        }
        cluster.apply_ok(name, disown_decision_command(cluster.records.len() - 1));
        assert_eq!(cluster.last_record().act, expected);
    }
}

#[test]
fn an_old_signature_that_is_disowned_raises_the_alarm_and_withdraws_no_later_step() {
    let mut cluster = cluster_with_hold();
    let old = disown_decision_command(cluster.records.len());
    cluster.apply_ok("legal", release());
    cluster.pass_time_and_tick(100 * DAY);
    cluster.apply_ok("head", release());
    cluster.apply_ok("legal", old);
    assert_eq!(inboxes::people_with_entry_kind(&cluster, Kind::CheckDisowned), "head security auditor");
    assert_eq!(inboxes::people_with_entry_kind(&cluster, Kind::ReleaseHold), "legal");
}

#[test]
fn logins_and_invitations_that_are_over_leave_no_rows() {
    let mut cluster = cluster_with_hold();
    let old = enrol_and_log_in(&mut cluster, "legal", A);
    cluster.apply_ok("security", invite("head"));
    (0..600).for_each(|_| cluster.pass_time_and_tick(MINUTE));
    let new = log_in(&mut cluster, A, &old.passkey).expect("logs in");
    (0..256).for_each(|_| cluster.pass_time_and_tick(MINUTE));
    assert_eq!(LOGINS.read(&cluster.rows, &old.caller).expect("reads"), None);
    assert_eq!(INVITATIONS.scan(&cluster.rows, &(), None, 1).expect("reads"), []);
    assert_eq!(old.sign_and_send(&mut cluster, release()), Err(Reason::UnknownPrincipal));
    assert_eq!(cluster.last_record().stamp.principal, None);
    assert_eq!(new.sign_and_send(&mut cluster, release()), Ok(()));
}

#[test]
fn an_auditor_finds_a_record_that_its_passkey_did_not_sign() {
    let mut cluster = cluster_with_hold();
    cluster.apply_ok("legal", holds::hold_on_items("H-2", &[2]));
    let legal = enrol_and_log_in(&mut cluster, "legal", A);
    let mut revoked = cluster.clone();
    revoked.apply_ok("security", revoke(&legal.passkey));
    let before = cluster.replay.clone();
    assert_eq!(legal.sign_and_send(&mut cluster, release()), Ok(()));
    let record = cluster.last_record();
    let passes = |replay: &Option<Replay>, record: &Record| {
        replay.clone().expect("follows").apply_record(RecordSeq(99), START, record).is_ok()
    };
    assert!(passes(&before, record));
    assert!(!passes(&revoked.replay, record), "revoked earlier in the ledger");
    assert!(!passes(&cluster.replay, record), "a second time");
    let changes: [fn(&mut Record); 5] = [
        |record| record.stamp.principal = Some(parse_id("head")),
        |record| record.act = Act::RequestApprove,
        |record| drop(record.facts.insert(Fact::Hold, "H-2".into())),
        |record| drop(record.facts.remove(&Fact::AssentSignature)),
        |record| drop(record.facts.remove(&Fact::AssentText)),
    ];
    for (number, change) in changes.into_iter().enumerate() {
        let mut changed = record.clone();
        change(&mut changed);
        assert!(!passes(&before, &changed), "{number}");
    }
}

#[test]
fn people_upload_footage_in_their_own_name_and_go_on_only_with_their_own() {
    let mut cluster = cluster_with_hold();
    for (number, name) in [(6, "recorder"), (7, "custodian")] {
        assert_eq!(
            enrol_and_log_in(&mut cluster, name, A)
                .sign_and_send(&mut cluster, small_original_seal(number, "U1").into()),
            Ok(())
        );
        assert_eq!(cluster.item_row(number).sent_by, parse_id(name));
    }
    cluster.assert_refused("legal", small_original_seal(8, "U1").into(), Reason::RoleNotAllowed);
    cluster.apply_ok("recorder", open_upload_command(8, "U1").into());
    let resume = Command::from(ResumeUpload { item: item_id(8), gateway: GATEWAY });
    cluster.assert_refused("custodian", resume.clone(), Reason::NotYourStep);
    cluster.apply_ok("recorder", resume);
}

#[test]
fn rows_are_stored_as_they_always_were() {
    let (key, at, seq) = (key_hash_of("k"), START, RecordSeq(9));
    let console = ConsoleAddress { principal: parse_id(A.0), origin: A.1.to_owned() };
    let asserted = PasskeyAssertion { authenticator: vec![3].into(), client: vec![4].into() };
    let signature =
        Signature { public_key: vec![1].into(), value: vec![2].into(), at, passkey: Some(Box::new(asserted)) };
    let passkey = PasskeyRow {
        key,
        person: parse_id("legal"),
        public_key: vec![1].into(),
        credential: vec![2].into(),
        name: "USB".to_owned(),
        invited: RecordSeq(7),
        state: PasskeyState::Registered,
        at,
        seq,
        counter: 3,
        used: Some(at),
        copied: Some(seq),
        officer: None,
    };
    let signed = SignedDecisionRow {
        by: parse_id("legal"),
        seq,
        at,
        act: Act::HoldRelease,
        subject: "H-1".to_owned(),
        key,
        console: Some(parse_id(A.0)),
        disowned: Some(seq),
        disowned_at: None,
    };
    let lines = vec![
        golden::round_trip_hex_line("signature", &signature),
        golden::round_trip_hex_line("passkeys", &passkey),
        golden::round_trip_hex_line("signed", &signed),
        golden::round_trip_hex_line(
            "logins",
            &LoginRow { console, console_key: key, passkey: key, at, is_closed: true, signed_on: None },
        ),
        golden::round_trip_hex_line("login key", &login::derive_login_key(&key, &Sha256Digest::new([1; 32]))),
    ];
    golden::assert_matches_file("passkeys", lines);
}
