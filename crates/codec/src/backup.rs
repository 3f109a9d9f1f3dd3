//! Encryption of backups. The same bytes always give the same result, so that a folder need not take a file twice.
//!
//! ```text
//!  piece = seed (32) ‖ AES-256-GCM of the bytes ‖ tag (16)      seed = keyed BLAKE3 of the bytes,  key = keyed BLAKE3 of the seed
//! ```
//! Other bytes get another key, so the fixed nonce is never used for two messages. The order of pieces is not protected here:
//! the reader compares the digest of the whole file.

use zeroize::Zeroizing;

use crate::{
    cipher::Cipher,
    seal::TAG_BYTES,
    wrap::{KekId, KeyEncryptionKey},
};

/// A file is encrypted in pieces of this length; its last may be shorter.
pub const PIECE_BYTES: u64 = 1 << 20;
/// Bytes that encryption adds to a piece.
pub const OVERHEAD_BYTES: u64 = 32 + TAG_BYTES as u64;

const NONCE: [u8; 12] = [0; 12];

/// Encrypts and opens the backups of one key-encryption key.
pub struct BackupKey {
    kek: KekId,
    names: Zeroizing<[u8; 32]>,
    seeds: Zeroizing<[u8; 32]>,
    keys: Zeroizing<[u8; 32]>,
}

impl BackupKey {
    #[must_use]
    pub fn derive(kek: &KeyEncryptionKey) -> Self {
        let [names, seeds, keys] = ["backup names", "backup seeds", "backup keys"].map(|what| kek.derive_secret(what));
        Self { kek: kek.id(), names, seeds, keys }
    }

    /// The key that it is derived from.
    #[must_use]
    pub const fn kek_id(&self) -> KekId {
        self.kek
    }

    /// The public name of the file with this BLAKE3 digest.
    #[must_use]
    pub fn keyed_file_name(&self, digest: &[u8; 32]) -> [u8; 32] {
        blake3::keyed_hash(&self.names, digest).into()
    }

    #[must_use]
    pub fn encrypt(&self, plain: &[u8]) -> Vec<u8> {
        let seed: [u8; 32] = blake3::keyed_hash(&self.seeds, plain).into();
        let mut piece = [&seed[..], plain, &[0; TAG_BYTES]].concat();
        let (bytes, tag) = piece[seed.len()..].split_at_mut(plain.len());
        tag.copy_from_slice(&self.cipher(&seed).encrypt_in_place(NONCE, &seed, bytes));
        piece
    }

    /// Decrypts in place; none where the piece was changed, or is of another key.
    #[must_use]
    pub fn decrypt_in_place<'a>(&self, piece: &'a mut [u8]) -> Option<&'a [u8]> {
        let (seed, rest) = piece.split_first_chunk_mut()?;
        let (bytes, tag) = rest.split_last_chunk_mut()?;
        self.cipher(seed).decrypt_in_place(NONCE, seed, *tag, bytes).ok()?;
        Some(bytes)
    }

    fn cipher(&self, seed: &[u8; 32]) -> Cipher {
        let key: Zeroizing<[u8; 32]> = Zeroizing::new(blake3::keyed_hash(&self.keys, seed).into());
        Cipher::new(&key)
    }
}

/// The length of a file of `plain_bytes` once it is encrypted.
#[must_use]
pub const fn encrypted_size_bytes(plain_bytes: u64) -> u64 {
    plain_bytes + plain_bytes.div_ceil(PIECE_BYTES) * OVERHEAD_BYTES
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_piece_opens_only_unchanged_and_with_its_key() {
        let [key, other] = [1, 2].map(|byte| BackupKey::derive(&KeyEncryptionKey::from_bytes([byte; 32])));
        let piece = key.encrypt(b"rows");
        assert_eq!(
            hex::encode(&piece),
            "7a56adfb8f5220c82b142b171ca6c14a7bc247d4f4e4fb477782ff7666e0f1558d1c345c99ac42a437fa39a036d0b51dfb303115"
        );
        assert_eq!(piece.len() as u64, encrypted_size_bytes(4));
        assert_eq!(key.decrypt_in_place(&mut piece.clone()), Some(&b"rows"[..]));
        assert_eq!(other.decrypt_in_place(&mut piece.clone()), None);
        for at in 0..piece.len() {
            let mut changed = piece.clone();
            changed[at] ^= 1;
            assert_eq!(key.decrypt_in_place(&mut changed), None, "byte {at}");
            assert_eq!(key.decrypt_in_place(&mut piece.clone()[..at]), None, "{at} bytes");
        }
    }
}
