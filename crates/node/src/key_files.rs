//! Key-encryption keys added by rotations. Each is a file `kek-NAME` beside the guard, where the node may write. No key
//! is ever overwritten or deleted.

use std::{
    io,
    path::{Path, PathBuf},
};

use anyhow::Context;
use strongroom_codec::wrap::KeyEncryptionKey;
use strongroom_machine::key_ring::KeyRing;
use strongroom_net::pki::{self, PkiError};
use strongroom_types::msg;
use zeroize::Zeroizing;

use crate::{Config, keys::read_secret, offline};

const PREFIX: &str = "kek-";

/// Durably stores a key beside the guard.
pub fn put(guard: &Path, kek: &KeyEncryptionKey) -> Result<(), PkiError> {
    let text = Zeroizing::new(hex::encode(kek.expose()));
    pki::write_secret(&guard.with_file_name(format!("{PREFIX}{}", kek.id())), text.as_bytes())
}

/// Reads every stored key. A damaged file is skipped: a voter fetches that key again from the other voters.
pub fn read(config: &Config) -> anyhow::Result<Vec<KeyEncryptionKey>> {
    let folder = config.keys.guard.with_file_name(".");
    let entries = match std::fs::read_dir(&folder) {
        Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(Vec::new()),
        entries => entries.with_context(|| msg!("path-unreadable", path = folder.display()).into_error())?,
    };
    let key = |path: PathBuf| {
        let name = path.file_name()?.to_str()?.strip_prefix(PREFIX)?;
        Some(KeyEncryptionKey::from_bytes(*read_secret(&path).ok()?)).filter(|kek| kek.id().to_string() == name)
    };
    Ok(entries.flatten().filter_map(|entry| key(entry.path())).collect())
}

/// The key in force according to a stopped node's metadata. `first` is the key file that its configuration names.
pub fn in_force(config: &Config, first: &Path) -> anyhow::Result<KeyEncryptionKey> {
    let ring = ring(config, first)?;
    // With only one key there is no choice, and a wrong key shows when the caller uses it.
    if let [only] = ring.held().as_slice() {
        return Ok(only.clone());
    }
    let replica = offline::open(config)?.context(msg!("node-metadata-absent").into_error())?;
    replica.at_end(|rows| ring.in_force(&*rows))?.map_err(|refusal| refusal.into())
}

pub(crate) fn ring(config: &Config, first: &Path) -> anyhow::Result<KeyRing> {
    let ring = KeyRing::new(KeyEncryptionKey::from_bytes(*read_secret(first)?));
    read(config)?.into_iter().for_each(|kek| ring.add(kek));
    Ok(ring)
}
