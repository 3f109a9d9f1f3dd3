//! Copies that rest on a station's or a console's disk. Each has a key of its own, so destroying a few bytes erases it.
//!
//! The cipher is AES-256-CTR from counter 0, which reads any range and keeps the length. It authenticates nothing: whoever reads a
//! copy compares a digest. A key encrypts one content only.

use std::fs::{self, File};
use std::io::{self, Read as _, Write as _};
use std::os::unix::fs::FileExt as _;
use std::path::Path;

use aws_lc_rs::cipher::{AES_256, EncryptingKey, EncryptionContext, UnboundCipherKey};

use crate::file;

const FILE_BYTES: usize = 73;
const BLOCK_BYTES: u64 = 16;
const PIECE_BYTES: u64 = 1 << 20;

/// The key of one copy. Its file holds 64 hexadecimal digits, a space, and 8 more that check them: with a damaged key, a
/// copy would read as noise without an error.
#[derive(Clone)]
pub struct Key([u8; 32]);

impl Key {
    /// Draws a key and stores it durably, in the place of any other.
    pub fn create(path: &Path) -> io::Result<Self> {
        let key = Self(rand::random());
        destroy_key(path)?;
        file::replace_atomically(path, key.to_hex_with_checksum().as_bytes()).map(|()| key)
    }

    pub fn load(path: &Path) -> io::Result<Self> {
        let mut text = Vec::new();
        let mut key = Self([0; 32]);
        File::open(path)?.take(FILE_BYTES as u64 + 1).read_to_end(&mut text)?;
        let is_whole = hex::decode_to_slice(text.get(..64).unwrap_or_default(), &mut key.0).is_ok()
            && key.to_hex_with_checksum().as_bytes() == text;
        if is_whole { Ok(key) } else { Err(io::ErrorKind::InvalidData.into()) }
    }

    fn to_hex_with_checksum(&self) -> String {
        format!("{} {}", hex::encode(self.0), &blake3::hash(&self.0).to_hex()[..8])
    }

    /// Encrypts or decrypts the bytes that stand at this offset of the copy.
    pub fn apply_keystream(&self, offset_bytes: u64, bytes: &mut [u8]) {
        let key = UnboundCipherKey::new(&AES_256, &self.0).and_then(EncryptingKey::ctr).expect("the key has 256 bits");
        let from_block = |block: u64, bytes: &mut [u8]| {
            let counter = EncryptionContext::Iv128(u128::from(block).to_be_bytes().into());
            key.less_safe_encrypt(bytes, counter).expect("counter mode takes any length");
        };
        let block = offset_bytes / BLOCK_BYTES;
        let within = usize::try_from(offset_bytes % BLOCK_BYTES).expect("below 16");
        let mut stream = [0; 16];
        from_block(block, &mut stream);
        let (first, rest) = bytes.split_at_mut(bytes.len().min(stream.len() - within));
        first.iter_mut().zip(&stream[within..]).for_each(|(byte, mask)| *byte ^= mask);
        from_block(block + 1, rest);
    }

    /// Writes a plain file again as `to`, whole and durable, and removes it.
    pub fn encrypt_and_remove_plain(&self, plain: &Path, to: &Path) -> io::Result<()> {
        let draft = file::with_suffix(to, ".new");
        let mut source = File::open(plain)?;
        let written = File::create(&draft).and_then(|mut copy| {
            let mut piece = Vec::new();
            let mut offset_bytes = 0;
            while (&mut source).take(PIECE_BYTES).read_to_end(&mut piece)? > 0 {
                self.apply_keystream(offset_bytes, &mut piece);
                copy.write_all(&piece)?;
                offset_bytes += piece.len() as u64;
                piece.clear();
            }
            copy.sync_all()
        });
        written.inspect_err(|_| drop(file::remove_if_exists(&draft)))?;
        fs::rename(&draft, to)?;
        file::sync_parent_folder(to)?;
        file::remove_if_exists(plain)
    }
}

impl std::fmt::Debug for Key {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str("Key")
    }
}

/// Overwrites the file of a key, if there is one, and removes it.
pub fn destroy_key(path: &Path) -> io::Result<()> {
    match File::options().write(true).open(path) {
        Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(()),
        opened => opened.and_then(|key| key.write_all_at(&[b'-'; FILE_BYTES], 0).and_then(|()| key.sync_data()))?,
    }
    file::remove_if_exists(path)
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The first block of the stream is AES-256 of zeros under a key of zeros, as `openssl enc -aes-256-ctr` has it.
    #[test]
    fn any_range_reads_as_it_does_within_the_whole() {
        let key = Key([0; 32]);
        let mut whole = [0; 100];
        key.apply_keystream(0, &mut whole);
        assert_eq!(hex::encode(&whole[..32]), "dc95c078a2408989ad48a21492842087530f8afbc74536b9a963b4f1c4cb738b");
        for (from, to) in [(0, 0), (1, 2), (15, 17), (16, 32), (7, 100), (33, 48)] {
            let mut part = vec![0; to - from];
            key.apply_keystream(from as u64, &mut part);
            assert_eq!(part, whole[from..to]);
        }
    }

    #[test]
    fn a_file_is_readable_only_while_its_key_is_there() {
        let folder = tempfile::tempdir().expect("a folder");
        let [plain, copy, path] = ["plain", "copy", "key"].map(|name| folder.path().join(name));
        let footage = b"footage ".repeat(300_000);
        fs::write(&plain, &footage).expect("writes");
        Key::create(&path).and_then(|key| key.encrypt_and_remove_plain(&plain, &copy)).expect("encrypts");
        let mut stored = fs::read(&copy).expect("reads");
        assert!(!plain.exists() && !stored.windows(8).any(|bytes| bytes == b"footage "));
        Key::load(&path).expect("a key").apply_keystream(0, &mut stored);
        assert_eq!(stored, footage);
        let damaged = folder.path().join("damaged");
        let mut digits = fs::read(&path).expect("reads");
        digits[5] = if digits[5] == b'0' { b'1' } else { b'0' };
        fs::write(&damaged, digits).expect("writes");
        Key::load(&damaged).expect_err("one digit is wrong");
        let linked = folder.path().join("linked");
        fs::hard_link(&path, &linked).expect("links");
        destroy_key(&path).expect("destroys");
        assert!(!path.exists() && Key::load(&linked).is_err());
    }
}
