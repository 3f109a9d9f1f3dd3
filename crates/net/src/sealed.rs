//! Letters that one receiver alone can read (HPKE, RFC 9180): what a node needs to join is carried by hand, mailed or left
//! on a share, and no private key or secret is in the open on the way.

use rustls::crypto::{
    aws_lc_rs::hpke::DH_KEM_X25519_HKDF_SHA256_AES_256,
    hpke::{EncapsulatedSecret, Hpke, HpkePrivateKey, HpkePublicKey},
};
use strongroom_types::ToMessage;
use zeroize::Zeroizing;

/// Bytes of either half of a key, and of what a letter begins with.
const KEY_BYTES: usize = 32;
/// So that a key is good for these letters and nothing else.
const PURPOSE: &[u8] = b"strongroom sealed letter v1";

fn hpke_suite() -> &'static dyn Hpke {
    DH_KEM_X25519_HKDF_SHA256_AES_256
}

/// Why a letter was not sealed or opened.
#[derive(Debug, thiserror::Error, ToMessage)]
pub enum SealError {
    /// The library below refused the key.
    #[message("receiver-key-unusable", error = _0)]
    Key(rustls::Error),
    /// It is another's, or was changed.
    #[message("sealed-message-decryption-failed")]
    NotForUs,
}

pub struct ReceiverKey {
    public: [u8; KEY_BYTES],
    private: HpkePrivateKey,
}

impl ReceiverKey {
    /// Draws one.
    pub fn create() -> Result<Self, SealError> {
        let (public, private) = hpke_suite().generate_key_pair().map_err(SealError::Key)?;
        let public = public.0.try_into().expect("an X25519 key has 32 bytes");
        Ok(Self { public, private })
    }

    /// Reads the text of its file.
    #[must_use]
    pub fn from_text(text: &str) -> Option<Self> {
        let mut halves = Zeroizing::new([0; 2 * KEY_BYTES]);
        hex::decode_to_slice(text.trim(), &mut *halves).ok()?;
        let (private, public) = halves.split_at(KEY_BYTES);
        Some(Self { public: public.try_into().ok()?, private: HpkePrivateKey::from(private.to_vec()) })
    }

    /// The text of its file: both halves.
    #[must_use]
    pub fn to_text(&self) -> Zeroizing<String> {
        let private = Zeroizing::new(hex::encode(self.private.secret_bytes()));
        Zeroizing::new(format!("{}{}", *private, hex::encode(self.public)))
    }

    /// The public key that senders seal to.
    #[must_use]
    pub const fn public_key(&self) -> &[u8; KEY_BYTES] {
        &self.public
    }

    /// Opens a letter that was sealed with the same open words.
    pub fn decrypt_message(&self, letter: &[u8], open_words: &[u8]) -> Result<Zeroizing<Vec<u8>>, SealError> {
        let (secret, text) = letter.split_at_checked(KEY_BYTES).ok_or(SealError::NotForUs)?;
        let secret = EncapsulatedSecret(secret.to_vec());
        let text = hpke_suite().open(&secret, PURPOSE, open_words, text, &self.private);
        text.map(Zeroizing::new).map_err(|_| SealError::NotForUs)
    }
}

/// Seals a letter. The open words go beside it for all to read, and cannot be changed without its noticing.
pub fn encrypt_for_receiver(receiver: &[u8; KEY_BYTES], text: &[u8], open_words: &[u8]) -> Result<Vec<u8>, SealError> {
    let receiver = HpkePublicKey(receiver.to_vec());
    let (secret, text) = hpke_suite().seal(PURPOSE, open_words, text, &receiver).map_err(SealError::Key)?;
    Ok([secret.0, text].concat())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_letter_is_read_by_its_receiver_alone_and_only_as_it_was_sealed() {
        let ours = ReceiverKey::create().expect("a key");
        let other = ReceiverKey::create().expect("a key");
        let letter = encrypt_for_receiver(ours.public_key(), b"secret", b"for n1").expect("seals");
        let ours = ReceiverKey::from_text(&ours.to_text()).expect("reads back");
        assert_eq!(ours.decrypt_message(&letter, b"for n1").expect("opens").as_slice(), b"secret");
        assert!(other.decrypt_message(&letter, b"for n1").is_err(), "another's key");
        assert!(ours.decrypt_message(&letter, b"for n2").is_err(), "other open words");
        for position in 0..letter.len() {
            let mut changed = letter.clone();
            changed[position] ^= 1;
            assert!(ours.decrypt_message(&changed, b"for n1").is_err(), "byte {position}");
        }
        assert!(ours.decrypt_message(&letter[..20], b"for n1").is_err());
    }
}
