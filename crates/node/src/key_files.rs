//! The files of key-encryption keys. Each key of a rotation is a file `kek-NAME` beside the guard, where the node may
//! write. No key is overwritten with another, or deleted while the node keeps the catalogue.
//!
//! A file holds its key in hexadecimal, or wrapped by a key that never leaves a PKCS#11 device. Once a folder has the file
//! `device.uri`, every key that is written there is wrapped, so no caller can forget it.

use std::{
    io,
    path::{Path, PathBuf},
};

use anyhow::{Context, ensure};
use strongroom_codec::wrap::KeyEncryptionKey;
use strongroom_i18n::text_file;
use strongroom_machine::key_ring::KeyRing;
use strongroom_net::{
    pki,
    token::{Token, Uri},
};
use strongroom_types::{ToMessage, msg};
use zeroize::Zeroizing;

use crate::{Config, keys::read_secret, offline};

const PREFIX: &str = "kek-";
const DEVICE: &str = "device.uri";

/// Durably stores a key beside the guard.
pub fn store_rotated_key(guard: &Path, kek: &KeyEncryptionKey) -> anyhow::Result<()> {
    write_key(&guard.with_file_name(format!("{PREFIX}{}", kek.id())), kek)
}

/// Durably writes a key, wrapped by the device of its folder if that has one.
pub fn write_key(path: &Path, kek: &KeyEncryptionKey) -> anyhow::Result<()> {
    pki::write_secret(path, render_key_file(path, kek)?.as_bytes()).map_err(to_translatable_error)
}

/// The text of a key's file at this path.
pub fn render_key_file(path: &Path, kek: &KeyEncryptionKey) -> anyhow::Result<Zeroizing<String>> {
    match read_device_uri_beside(path)? {
        Some(uri) => wrap_with_device(&uri, kek),
        None => Ok(Zeroizing::new([Zeroizing::new(hex::encode(kek.expose())).as_str(), "\n"].concat())),
    }
}

/// Reads a key, and asks the device if one wraps it.
pub fn read_key(path: &Path) -> anyhow::Result<KeyEncryptionKey> {
    match read_wrapped_text(path) {
        Some(text) => unwrap_with_device(&text, read_device_uri_beside(path)?.as_ref())
            .with_context(|| msg!("key-device-did-not-open", path).into_error()),
        None => Ok(KeyEncryptionKey::from_bytes(*read_secret(path).map_err(to_translatable_error)?)),
    }
}

/// Whether a device wraps the key in this file.
#[must_use]
pub fn is_wrapped(path: &Path) -> bool {
    read_wrapped_text(path).is_some()
}

/// Reads every stored key. A damaged file is skipped: a voter fetches that key again from the other voters.
pub fn read_rotated_keys(config: &Config) -> anyhow::Result<Vec<KeyEncryptionKey>> {
    Ok(list_rotated_key_files(config)?.iter().filter_map(|path| read_rotated_key(path)).collect())
}

/// The key in force according to a stopped node's metadata. `first` is the key file that its configuration names.
pub fn read_key_in_force(config: &Config, first: &Path) -> anyhow::Result<KeyEncryptionKey> {
    let ring = KeyRing::new(read_key(first)?);
    read_rotated_keys(config)?.into_iter().for_each(|kek| ring.add(kek));
    // With only one key there is no choice, and a wrong key shows when the caller uses it.
    if let [only] = ring.held_keys().as_slice() {
        return Ok(only.clone());
    }
    let replica = offline::open_newest_replica(config)?.context(msg!("node-metadata-absent").into_error())?;
    replica.read_at_log_end(|rows| ring.key_in_force(&*rows))?.map_err(|refusal| refusal.into())
}

/// The keys that need no device. A node starts without waiting for one, and [`add_wrapped_keys_to_ring`] adds the others.
pub(crate) fn load_keys_needing_no_device(config: &Config, first: &Path) -> anyhow::Result<KeyRing> {
    let ring = if is_wrapped(first) { KeyRing::default() } else { KeyRing::new(read_key(first)?) };
    let plain = list_rotated_key_files(config)?.into_iter().filter(|path| !is_wrapped(path));
    plain.filter_map(|path| read_rotated_key(&path)).for_each(|kek| ring.add(kek));
    Ok(ring)
}

/// Has the device open every key that it wraps. True if it wraps them all.
pub(crate) fn add_wrapped_keys_to_ring(config: &Config, first: &Path, ring: &KeyRing) -> anyhow::Result<bool> {
    let (wrapped, plain): (Vec<_>, Vec<_>) =
        list_rotated_key_files(config)?.into_iter().partition(|path| is_wrapped(path));
    let wraps_first = is_wrapped(first);
    if wraps_first {
        ring.add_configured_key(read_key(first)?);
    }
    wrapped.iter().filter_map(|path| read_rotated_key(path)).for_each(|kek| ring.add(kek));
    Ok(wraps_first && plain.is_empty())
}

/// Has this device wrap every key in `folder`, and every later one; with none, writes them in the clear again. Answers how many
/// there are. Broken off anywhere, each file still opens, and it can be run again.
pub fn rewrap_keys_with_device(folder: &Path, first: Option<&Path>, uri: Option<&Uri>) -> anyhow::Result<usize> {
    let named = folder.join(DEVICE);
    if let Some(first) = first {
        ensure!(first.with_file_name(DEVICE) == named, msg!("key-file-outside-folder", path = first).into_error());
    }
    if let Some(uri) = uri {
        Token::open_with_pin_file(uri.clone())
            .and_then(|token| token.create_wrapping_key())
            .map_err(to_translatable_error)?;
        wrap_with_device(uri, &KeyEncryptionKey::from_bytes(rand::random()))?;
    }
    let before = read_device_uri_beside(&named)?;
    let open_all = || -> anyhow::Result<Vec<_>> {
        let paths = list_rotated_key_files_in_folder(folder)?
            .into_iter()
            .chain(first.filter(|path| path.exists()).map(Path::to_owned));
        let open = |path: PathBuf| {
            let key = match read_wrapped_text(&path) {
                Some(text) => unwrap_with_device(&text, uri.into_iter().chain(&before)),
                None => read_key(&path),
            };
            Ok((key.with_context(|| msg!("key-device-move-refused", path).into_error())?, path))
        };
        paths.map(open).collect()
    };
    open_all()?;
    match uri {
        Some(uri) => {
            pki::write_secret(&named, format!("{}\n", uri.as_str()).as_bytes()).map_err(to_translatable_error)?
        }
        None => strongroom_files::file::remove_if_exists(&named)?,
    }
    // Listed again: a running voter may have stored a key meanwhile.
    let keys = open_all()?;
    keys.iter().try_for_each(|(kek, path)| write_key(path, kek))?;
    Ok(keys.len())
}

/// The URI, then the key's public name, the IV and the ciphertext. It has been opened once.
fn wrap_with_device(uri: &Uri, kek: &KeyEncryptionKey) -> anyhow::Result<Zeroizing<String>> {
    let iv: [u8; 16] = rand::random();
    let encrypted = Token::open_with_pin_file(uri.clone())
        .and_then(|token| token.encrypt(iv, kek.expose()))
        .map_err(to_translatable_error)?;
    let text = format!("{}\n{} {} {}\n", uri.as_str(), kek.id(), hex::encode(iv), hex::encode(encrypted));
    unwrap_with_device(&text, None)?;
    Ok(Zeroizing::new(text))
}

/// Asks the device that the file names, and then `others`: the path of a module may have changed.
fn unwrap_with_device<'a>(text: &str, others: impl IntoIterator<Item = &'a Uri>) -> anyhow::Result<KeyEncryptionKey> {
    let damaged = || anyhow::Error::from(msg!("key-wrapping-damaged").into_error());
    let (uri, rest) = text.split_once('\n').ok_or_else(damaged)?;
    let [name, iv, encrypted] = rest.split_whitespace().collect::<Vec<_>>()[..] else { return Err(damaged()) };
    let iv = hex::FromHex::from_hex(iv).ok().ok_or_else(damaged)?;
    let encrypted = hex::decode(encrypted).ok().ok_or_else(damaged)?;
    let open = |uri: &Uri| {
        let plain = Token::open_with_pin_file(uri.clone())
            .and_then(|token| token.decrypt(iv, &encrypted))
            .map_err(to_translatable_error)?;
        let kek = plain.as_slice().try_into().ok().map(KeyEncryptionKey::from_bytes);
        kek.filter(|kek| kek.id().to_string() == name).ok_or_else(damaged)
    };
    let own: Uri = uri.parse().map_err(to_translatable_error)?;
    open(&own)
        .or_else(|error| others.into_iter().filter(|uri| **uri != own).find_map(|uri| open(uri).ok()).ok_or(error))
}

fn read_wrapped_text(path: &Path) -> Option<Zeroizing<String>> {
    text_file::read(path).ok().map(Zeroizing::new).filter(|text| Uri::is_token_uri(text))
}

fn read_device_uri_beside(path: &Path) -> anyhow::Result<Option<Uri>> {
    let named = path.with_file_name(DEVICE);
    match text_file::read(&named) {
        Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(None),
        text => {
            let text = text.with_context(|| msg!("path-unreadable", path = named).into_error())?;
            Ok(Some(text.parse().map_err(to_translatable_error)?))
        }
    }
}

pub(crate) fn list_rotated_key_files(config: &Config) -> anyhow::Result<Vec<PathBuf>> {
    list_rotated_key_files_in_folder(&config.keys.guard.with_file_name("."))
}

fn list_rotated_key_files_in_folder(folder: &Path) -> anyhow::Result<Vec<PathBuf>> {
    let entries = match std::fs::read_dir(folder) {
        Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(Vec::new()),
        entries => entries.with_context(|| msg!("path-unreadable", path = folder.display()).into_error())?,
    };
    Ok(entries.flatten().map(|entry| entry.path()).filter(|path| key_id_in_file_name(path).is_some()).collect())
}

fn key_id_in_file_name(path: &Path) -> Option<&str> {
    path.file_name()?.to_str()?.strip_prefix(PREFIX)
}

fn read_rotated_key(path: &Path) -> Option<KeyEncryptionKey> {
    read_key(path).ok().filter(|kek| Some(kek.id().to_string().as_str()) == key_id_in_file_name(path))
}

/// Keeps an error's message, so that it is told in the reader's language.
fn to_translatable_error(error: impl ToMessage + std::error::Error) -> anyhow::Error {
    strongroom_types::with_causes!(error).into_error().into()
}
