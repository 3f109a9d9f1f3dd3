//! Private keys under a passphrase (PKCS #8, PBES2), for keys that lie in a safe. `openssl pkey` opens them too.

use pkcs8::{
    EncryptedPrivateKeyInfoRef, LineEnding, PrivateKeyInfoRef, SecretDocument, der::pem::PemLabel as _, pkcs5::pbes2,
};
use strongroom_types::Message;

use super::{PkiError, PrivateKeyPem};

/// Rounds of PBKDF2 with SHA-256: about a quarter of a second for each guess at a passphrase.
const ROUNDS: u32 = 600_000;

impl PrivateKeyPem {
    /// The same key, which only the passphrase opens. The random bytes are used for this alone.
    pub fn encrypt_with_passphrase(&self, passphrase: &str, random: [u8; 32]) -> Result<Self, PkiError> {
        let wrong = |error: pkcs8::Error| PkiError::NotAKey(Message::english_prose(error));
        let (_, plain) = SecretDocument::from_pem(self.expose()).map_err(|error| wrong(error.into()))?;
        let (salt, iv) = random.split_at(16);
        let iv = iv.try_into().expect("half of 32 bytes");
        let parameters = pbes2::Parameters::generate_pbkdf2_sha256_aes256cbc(ROUNDS, salt, iv)
            .map_err(|error| wrong(error.into()))?;
        let locked = PrivateKeyInfoRef::try_from(plain.as_bytes())
            .and_then(|key| key.encrypt_with_params(parameters, passphrase))
            .map_err(wrong)?;
        let pem = locked.to_pem(EncryptedPrivateKeyInfoRef::PEM_LABEL, LineEnding::LF);
        Ok(Self(pem.map_err(|error| wrong(error.into()))?))
    }

    /// Whether a passphrase is needed to use the key in this PEM text.
    #[must_use]
    pub fn is_locked(pem: &str) -> bool {
        pem.contains(EncryptedPrivateKeyInfoRef::PEM_LABEL)
    }

    /// Opens a key that was locked.
    pub fn unlock(pem: &str, passphrase: &str) -> Result<Self, PkiError> {
        let wrong = |error: pkcs8::Error| PkiError::NotAKey(Message::english_prose(error));
        let (_, locked) = SecretDocument::from_pem(pem).map_err(|error| wrong(error.into()))?;
        let locked = EncryptedPrivateKeyInfoRef::try_from(locked.as_bytes()).map_err(wrong)?;
        // One wrong passphrase in 256 passes the decryption.
        let open = |with: &str| {
            locked.decrypt(with).ok().filter(|plain| PrivateKeyInfoRef::try_from(plain.as_bytes()).is_ok())
        };
        // Earlier releases took the byte order mark of a passphrase file for a part of the passphrase.
        let plain = open(passphrase).or_else(|| open(&zeroize::Zeroizing::new(["\u{feff}", passphrase].concat())));
        let plain = plain.ok_or(PkiError::WrongPassphrase)?;
        let pem = plain.to_pem(PrivateKeyInfoRef::PEM_LABEL, LineEnding::LF);
        Ok(Self(pem.map_err(|error| wrong(error.into()))?))
    }
}
