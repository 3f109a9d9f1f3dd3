//! People of tests: somebody of each role with a key as their certificate would hold it, who signs what they decide.

use aws_lc_rs::signature::{Ed25519KeyPair, KeyPair as _};
use sha2::{Digest, Sha256};
use strongroom_custody::{
    Actor,
    base::{clock, cluster::CLUSTER, context::Signature},
    signed_decision,
};
use strongroom_machine::{Command, Idempotency};
use strongroom_types::{CommandDigest, KeyHash, Role, UnixMillis, rows::Rows};

/// SubjectPublicKeyInfo of an Ed25519 key before the key's own bytes (RFC 8410).
const ED25519_SPKI: [u8; 12] = [0x30, 0x2a, 0x30, 0x05, 0x06, 0x03, 0x2b, 0x65, 0x70, 0x03, 0x21, 0x00];

fn key_number_of_role(role: Role) -> u8 {
    let number = Role::ALL.iter().position(|other| *other == role).expect("a role");
    u8::try_from(number).expect("few")
}

fn numbered_key_pair(number: u8) -> Ed25519KeyPair {
    Ed25519KeyPair::from_seed_unchecked(&[number; 32]).expect("a key")
}

fn numbered_public_key(number: u8) -> Vec<u8> {
    [&ED25519_SPKI, numbered_key_pair(number).public_key().as_ref()].concat()
}

/// The key of whoever has this role.
pub(crate) fn key_hash_of_role(role: Role) -> KeyHash {
    numbered_key_hash(key_number_of_role(role))
}

/// Any key. Roles have the first ones.
pub(crate) fn numbered_key_hash(number: u8) -> KeyHash {
    KeyHash::new(Sha256::digest(numbered_public_key(number)).into())
}

/// What somebody of this role signs.
pub(crate) fn sign_text_as_role(role: Role, text: &str, at: UnixMillis) -> Signature {
    sign_with_numbered_key(key_number_of_role(role), text, at)
}

/// What is signed with any key.
pub(crate) fn sign_with_numbered_key(number: u8, text: &str, at: UnixMillis) -> Signature {
    let value = numbered_key_pair(number).sign(text.as_bytes()).as_ref().to_vec();
    Signature { public_key: numbered_public_key(number).into(), value: value.into(), at, passkey: None }
}

/// The call's idempotency, with its caller's signature where they decide something. Where none was given, `fresh` names one.
pub(crate) fn idempotency_with_signature(
    rows: &(impl Rows + ?Sized),
    actor: &Actor,
    command: &Command,
    idempotency: Option<Idempotency>,
    fresh: &str,
) -> Option<Idempotency> {
    let (Actor::Client(by), Command::Custody(command)) = (actor, command) else { return idempotency };
    let Some(role) = Role::ALL.into_iter().find(|role| key_hash_of_role(*role) == *by) else { return idempotency };
    let Some(asked) = signed_decision::asked(rows, command).expect("reads") else { return idempotency };
    let given = idempotency.unwrap_or_else(|| Idempotency {
        key: fresh.parse().expect("a key"),
        request: CommandDigest::new([0x77; 32]),
        assent: None,
        source: None,
    });
    let cluster = CLUSTER.read(rows, &()).expect("reads").expect("a cluster").cluster;
    let at = clock::read(rows).expect("reads");
    let at = at.t.plus_ms(-at.trial_ms);
    let text = asked.render_for_signing(cluster, &given.key, at);
    Some(Idempotency { assent: Some(sign_text_as_role(role, &text, at)), ..given })
}
