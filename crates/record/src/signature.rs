//! A person's signature under a decision, and the kinds of key that may make one.

use aws_lc_rs::signature::{
    ECDSA_P256_SHA256_ASN1, ECDSA_P384_SHA384_ASN1, ED25519, RSA_PKCS1_2048_8192_SHA256, UnparsedPublicKey,
    VerificationAlgorithm,
};
use minicbor::bytes::ByteVec;
use strongroom_types::{KeyHash, UnixMillis};

use crate::sha256;

/// A decider's signature, as it came with a call.
#[derive(Clone, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub struct Signature {
    /// The key of their certificate, or their passkey: SubjectPublicKeyInfo in DER.
    #[n(0)]
    pub public_key: ByteVec,
    /// Over the assent's text: ECDSA as DER, or Ed25519.
    #[n(1)]
    pub value: ByteVec,
    /// When it was made, by the signer's clock; the text names it.
    #[n(2)]
    pub at: UnixMillis,
    /// Where the key is a passkey: what it signed in place of the text.
    #[n(3)]
    pub passkey: Option<Box<PasskeyAssertion>>,
}

/// The data that a passkey signs (WebAuthn). The digest of the assent is in it.
#[derive(Clone, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub struct PasskeyAssertion {
    /// `authenticatorData`: host name, flags and counter.
    #[n(0)]
    pub authenticator: ByteVec,
    /// `clientDataJSON`: challenge and origin.
    #[n(1)]
    pub client: ByteVec,
}

/// SubjectPublicKeyInfo in DER before the key's own bytes (RFC 5480, RFC 8410), and how such a key signs.
const ALGORITHMS: [(&[u8], &dyn VerificationAlgorithm); 3] = [
    (
        &[
            0x30, 0x59, 0x30, 0x13, 0x06, 0x07, 0x2a, 0x86, 0x48, 0xce, 0x3d, 0x02, 0x01, 0x06, 0x08, 0x2a, 0x86, 0x48,
            0xce, 0x3d, 0x03, 0x01, 0x07, 0x03, 0x42, 0x00,
        ],
        &ECDSA_P256_SHA256_ASN1,
    ),
    (
        &[
            0x30, 0x76, 0x30, 0x10, 0x06, 0x07, 0x2a, 0x86, 0x48, 0xce, 0x3d, 0x02, 0x01, 0x06, 0x05, 0x2b, 0x81, 0x04,
            0x00, 0x22, 0x03, 0x62, 0x00,
        ],
        &ECDSA_P384_SHA384_ASN1,
    ),
    (&[0x30, 0x2a, 0x30, 0x05, 0x06, 0x03, 0x2b, 0x65, 0x70, 0x03, 0x21, 0x00], &ED25519),
];

/// The same for RSA with 2048 bits, which Windows Hello uses on older machines. Only passkeys may be of this kind.
const RSA_2048: (&[u8], &dyn VerificationAlgorithm) = (
    &[
        0x30, 0x82, 0x01, 0x22, 0x30, 0x0d, 0x06, 0x09, 0x2a, 0x86, 0x48, 0x86, 0xf7, 0x0d, 0x01, 0x01, 0x01, 0x05,
        0x00, 0x03, 0x82, 0x01, 0x0f, 0x00,
    ],
    &RSA_PKCS1_2048_8192_SHA256,
);

/// Whether a key, as SubjectPublicKeyInfo in DER, is of a kind that decisions can be signed with.
#[must_use]
pub fn is_supported_signing_key(key: &[u8]) -> bool {
    ALGORITHMS.iter().any(|(prefix, _)| key.starts_with(prefix))
}

/// Whether a signature is that of the key with this hash over a text.
#[must_use]
pub fn is_signed_by_key(key: &KeyHash, text: &str, signature: &Signature) -> bool {
    signer_key_hash(signature) == *key && is_valid_under_algorithms(&ALGORITHMS, text.as_bytes(), signature)
}

/// Whether a passkey's signature (ES256, EdDSA or RS256) is over `message`.
#[must_use]
pub fn is_valid_passkey_signature(message: &[u8], signature: &Signature) -> bool {
    let [p256, _, ed25519] = ALGORITHMS;
    is_valid_under_algorithms(&[p256, ed25519, RSA_2048], message, signature)
}

/// The hash of the key that a signature names.
#[must_use]
pub fn signer_key_hash(signature: &Signature) -> KeyHash {
    KeyHash::new(sha256(&signature.public_key))
}

fn is_valid_under_algorithms(
    kinds: &[(&[u8], &'static dyn VerificationAlgorithm)],
    message: &[u8],
    signature: &Signature,
) -> bool {
    let spki: &[u8] = &signature.public_key;
    let known = kinds.iter().find_map(|(prefix, algorithm)| Some((spki.strip_prefix(*prefix)?, *algorithm)));
    known.is_some_and(|(key, algorithm)| {
        UnparsedPublicKey::new(algorithm, key).verify(message, &signature.value).is_ok()
    })
}

#[cfg(test)]
mod tests {
    use aws_lc_rs::{
        encoding::{AsDer as _, PublicKeyX509Der},
        rand::SystemRandom,
        signature::{
            ECDSA_P256_SHA256_ASN1_SIGNING, ECDSA_P384_SHA384_ASN1_SIGNING, EcdsaKeyPair, EcdsaSigningAlgorithm,
            Ed25519KeyPair, KeyPair as _,
        },
    };

    use super::*;

    fn sign_with_new_ecdsa_key(algorithm: &'static EcdsaSigningAlgorithm, text: &str) -> Signature {
        let pair = EcdsaKeyPair::generate(algorithm).expect("a key");
        let spki: PublicKeyX509Der<'_> = pair.public_key().as_der().expect("encodes");
        let value = pair.sign(&SystemRandom::new(), text.as_bytes()).expect("signs");
        Signature {
            public_key: spki.as_ref().to_vec().into(),
            value: value.as_ref().to_vec().into(),
            at: UnixMillis(0),
            passkey: None,
        }
    }

    fn sign_with_new_ed25519_key(text: &str) -> Signature {
        let pair = Ed25519KeyPair::generate().expect("a key");
        let spki: PublicKeyX509Der<'_> = pair.public_key().as_der().expect("encodes");
        let value = pair.sign(text.as_bytes()).as_ref().to_vec();
        Signature { public_key: spki.as_ref().to_vec().into(), value: value.into(), at: UnixMillis(0), passkey: None }
    }

    fn public_key_hash(signature: &Signature) -> KeyHash {
        KeyHash::new(sha256(&signature.public_key))
    }

    #[test]
    fn the_signature_is_of_exactly_this_key_over_exactly_this_text() {
        let text = "strongroom assent v1\n";
        let made = [
            sign_with_new_ecdsa_key(&ECDSA_P256_SHA256_ASN1_SIGNING, text),
            sign_with_new_ecdsa_key(&ECDSA_P384_SHA384_ASN1_SIGNING, text),
            sign_with_new_ed25519_key(text),
        ];
        for (at, signature) in made.iter().enumerate() {
            let key = public_key_hash(signature);
            assert!(is_signed_by_key(&key, text, signature), "{at}");
            assert!(!is_signed_by_key(&key, "strongroom assent v2\n", signature), "another text");
            assert!(!is_signed_by_key(&public_key_hash(&made[(at + 1) % 3]), text, signature), "another's key");
            for part in [true, false] {
                let length = if part { signature.public_key.len() } else { signature.value.len() };
                for byte in 0..length {
                    let mut other = signature.clone();
                    let bytes = if part { &mut other.public_key } else { &mut other.value };
                    bytes[byte] ^= 1;
                    assert!(
                        !is_signed_by_key(&public_key_hash(&other), text, &other),
                        "key {at}, part {part}, byte {byte}"
                    );
                }
            }
        }
        let none =
            Signature { public_key: Vec::new().into(), value: Vec::new().into(), at: UnixMillis(0), passkey: None };
        assert!(!is_signed_by_key(&public_key_hash(&none), text, &none), "no key at all");
    }
}
