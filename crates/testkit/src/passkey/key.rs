//! A passkey in software, with the part that a browser adds. It uses nothing of the product.

use aws_lc_rs::{
    digest::{SHA256, digest},
    encoding::{AsDer, Pkcs8V1Der, PublicKeyX509Der},
    rand::SystemRandom,
    rsa::KeySize,
    signature::{
        ECDSA_P256_SHA256_ASN1_SIGNING, EcdsaKeyPair, Ed25519KeyPair, KeyPair as _, RSA_PKCS1_SHA256, RsaKeyPair,
    },
};
use base64::{Engine as _, engine::general_purpose::URL_SAFE_NO_PAD};

/// How a passkey signs.
#[derive(Clone, Copy, Debug)]
pub enum Algorithm {
    /// ECDSA over P-256.
    Es256,
    /// RSA with 2048 bits.
    Rs256,
    /// Ed25519.
    EdDsa,
}

/// A passkey whose counter is always 0.
#[derive(Clone, Debug)]
pub struct Passkey {
    algorithm: Algorithm,
    /// The private key, as a browser's virtual authenticator takes it.
    pub pkcs8: Vec<u8>,
    /// SubjectPublicKeyInfo in DER.
    pub public_key: Vec<u8>,
    /// The name that browsers know it by.
    pub credential: Vec<u8>,
    /// The host name that it is made for: `localhost` at first.
    pub rp_id: String,
}

/// What a browser answers when a passkey has signed.
#[derive(Clone, Debug)]
pub struct Touched {
    /// `authenticatorData`.
    pub authenticator_data: Vec<u8>,
    /// `clientDataJSON`.
    pub client_data: Vec<u8>,
    /// `signature`.
    pub signature: Vec<u8>,
}

impl Passkey {
    /// Draws a new one.
    #[must_use]
    pub fn new(algorithm: Algorithm) -> Self {
        let (pkcs8, public_key) = match algorithm {
            Algorithm::Es256 => {
                let pair = EcdsaKeyPair::generate(&ECDSA_P256_SHA256_ASN1_SIGNING).expect("a key");
                (pair.to_pkcs8v1().expect("encodes").as_ref().to_vec(), public_key_to_der(pair.public_key()))
            }
            Algorithm::Rs256 => {
                let pair = RsaKeyPair::generate(KeySize::Rsa2048).expect("a key");
                let private: Pkcs8V1Der<'_> = pair.as_der().expect("encodes");
                (private.as_ref().to_vec(), public_key_to_der(pair.public_key()))
            }
            Algorithm::EdDsa => {
                let pair = Ed25519KeyPair::generate().expect("a key");
                (pair.to_pkcs8v1().expect("encodes").as_ref().to_vec(), public_key_to_der(pair.public_key()))
            }
        };
        Self { algorithm, credential: sha256(&pkcs8).to_vec(), pkcs8, public_key, rp_id: "localhost".to_owned() }
    }

    /// SHA-256 of its public key.
    #[must_use]
    pub fn key_hash(&self) -> [u8; 32] {
        sha256(&self.public_key)
    }

    /// Signs `text` on a page of `origin`, with touch and PIN.
    #[must_use]
    pub fn sign(&self, origin: &str, text: &str) -> Touched {
        self.sign_with_tampering(origin, text, &|_, _| {})
    }

    /// Like [`sign`](Self::sign); `change` gets authenticator data and client data before they are signed.
    #[must_use]
    pub fn sign_with_tampering(&self, origin: &str, text: &str, change: &dyn Fn(&mut Vec<u8>, &mut String)) -> Touched {
        let challenge = URL_SAFE_NO_PAD.encode(sha256(text.as_bytes()));
        let mut client =
            format!(r#"{{"type":"webauthn.get","challenge":"{challenge}","origin":"{origin}","crossOrigin":false}}"#);
        let mut authenticator_data = [&sha256(self.rp_id.as_bytes())[..], &[0x05, 0, 0, 0, 0]].concat();
        change(&mut authenticator_data, &mut client);
        let signature = self.sign_raw_bytes(&[&authenticator_data[..], &sha256(client.as_bytes())].concat());
        Touched { authenticator_data, client_data: client.into_bytes(), signature }
    }

    fn sign_raw_bytes(&self, message: &[u8]) -> Vec<u8> {
        match self.algorithm {
            Algorithm::Es256 => {
                let pair = EcdsaKeyPair::from_pkcs8(&ECDSA_P256_SHA256_ASN1_SIGNING, &self.pkcs8).expect("a key");
                pair.sign(&SystemRandom::new(), message).expect("signs").as_ref().to_vec()
            }
            Algorithm::Rs256 => {
                let pair = RsaKeyPair::from_pkcs8(&self.pkcs8).expect("a key");
                let mut signature = vec![0; pair.public_modulus_len()];
                pair.sign(&RSA_PKCS1_SHA256, &SystemRandom::new(), message, &mut signature).expect("signs");
                signature
            }
            Algorithm::EdDsa => Ed25519KeyPair::from_pkcs8(&self.pkcs8).expect("a key").sign(message).as_ref().to_vec(),
        }
    }
}

fn public_key_to_der(key: &impl AsDer<PublicKeyX509Der<'static>>) -> Vec<u8> {
    key.as_der().expect("encodes").as_ref().to_vec()
}

fn sha256(bytes: &[u8]) -> [u8; 32] {
    digest(&SHA256, bytes).as_ref().try_into().expect("32 bytes")
}
