//! Reads secret files, and signs clock readings and this node's statements about its disks and replica.

use std::{
    os::unix::fs::PermissionsExt,
    path::{Path, PathBuf},
};

use aws_lc_rs::signature::{Ed25519KeyPair, KeyPair};
use strongroom_custody::base::clock::ClockReading;
use strongroom_engine::ClockAndRandom;
use strongroom_i18n::text_file;
use strongroom_ledger::VerifierKey;
use strongroom_machine::readings;
use strongroom_types::{NodeId, ToMessage};
use zeroize::Zeroizing;

#[derive(Debug, thiserror::Error, ToMessage)]
pub(crate) enum KeyFileError {
    #[message("file-unreadable-with-error", path, error = source)]
    Read {
        path: PathBuf,
        #[source]
        source: std::io::Error,
    },
    #[message("key-file-not-hex", path)]
    NotHex { path: PathBuf },
}

/// Reads a file of 64 hexadecimal digits.
pub(crate) fn read_secret(path: &Path) -> Result<Zeroizing<[u8; 32]>, KeyFileError> {
    let failed = |source| KeyFileError::Read { path: path.to_owned(), source };
    let text = Zeroizing::new(text_file::read(path).map_err(failed)?);
    let mode = std::fs::metadata(path).map_err(failed)?.permissions().mode();
    if mode & 0o077 != 0 {
        tracing::warn!(path = %path.display(), "others than its owner may read this secret: chmod 600");
    }
    let mut bytes = Zeroizing::new([0; 32]);
    hex::decode_to_slice(text.trim(), &mut *bytes).map_err(|_| KeyFileError::NotHex { path: path.to_owned() })?;
    Ok(bytes)
}

/// Signs this node's clock readings and statements.
pub(crate) struct ClockKey {
    pair: Ed25519KeyPair,
}

impl ClockKey {
    pub(crate) fn from_seed(seed: &[u8; 32]) -> Option<Self> {
        Ed25519KeyPair::from_seed_unchecked(seed).ok().map(|pair| Self { pair })
    }

    /// Whether this is the key that `vkey` verifies.
    pub(crate) fn matches_verifier_key(&self, vkey: &VerifierKey) -> bool {
        self.pair.public_key().as_ref() == vkey.public_key_bytes()
    }

    /// Signs a statement of this node. The statement must begin with its own domain separator, so that the signature is
    /// valid for nothing else.
    pub(crate) fn sign(&self, statement: &[u8]) -> Vec<u8> {
        self.pair.sign(statement).as_ref().to_vec()
    }

    /// A signed reading of the clocks, for the tick after the first `tick` ticks.
    pub(crate) fn sign_clock_reading(&self, node: NodeId, system: &ClockAndRandom, tick: u64) -> Vec<u8> {
        let clock = &system.clock;
        let boot_id = clock.boot_id();
        let boottime_ms = clock.boottime_ms();
        let wall = clock.wall();
        readings::sign(&self.pair, &ClockReading { node, boot_id, boottime_ms, wall, tick })
    }
}

#[cfg(test)]
mod tests {
    use strongroom_ledger::CosignerKey;
    use strongroom_machine::readings::{ReadingError, verify};

    use super::*;

    const SEED: [u8; 32] = [7; 32];

    fn sample_verifier_key() -> VerifierKey {
        let name = "strongroom.local/test/n1".parse().expect("a name");
        CosignerKey::from_seed(name, Zeroizing::new(SEED)).expect("a key").verifier().clone()
    }

    #[test]
    fn a_reading_counts_only_as_it_was_signed_and_for_its_own_node() {
        let key = ClockKey::from_seed(&SEED).expect("a key");
        assert!(key.matches_verifier_key(&sample_verifier_key()));
        assert!(!ClockKey::from_seed(&[8; 32]).expect("a key").matches_verifier_key(&sample_verifier_key()));
        let bytes = key.sign_clock_reading(NodeId(1), &crate::clock::system_clock_and_random().expect("a system"), 7);
        assert_eq!(verify(NodeId(1), &sample_verifier_key(), &bytes).expect("verifies").node, NodeId(1));
        assert!(matches!(verify(NodeId(2), &sample_verifier_key(), &bytes), Err(ReadingError::OtherNode { .. })));
        for position in 0..bytes.len() {
            let mut bad = bytes.clone();
            bad[position] ^= 1;
            assert!(verify(NodeId(1), &sample_verifier_key(), &bad).is_err(), "byte {position}");
        }
    }

    #[test]
    fn a_key_file_is_64_hexadecimal_digits() {
        let folder = tempfile::tempdir().expect("a folder");
        let path = folder.path().join("seed");
        std::fs::write(&path, format!("{}\n", hex::encode(SEED))).expect("writes");
        assert_eq!(*read_secret(&path).expect("reads"), SEED);
        std::fs::write(&path, "secret").expect("writes");
        let error = read_secret(&path).expect_err("refused").to_string();
        assert!(error.contains("64 hexadecimal digits") && !error.contains("secret\""), "{error}");
    }
}
