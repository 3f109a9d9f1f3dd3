//! Whether this machine runs a storage node, and what a change of its kind does to its files.
//!
//! ```text
//!  catalogue ─ kind.cbor: shedding ─▶ replica deleted ─ kind.cbor: storage ─▶ keys and names deleted
//!      ▲                                                                                │
//!      └──────────────── kind.cbor: catalogue ◀─ whole genesis file written ────────────┘
//! ```
//!
//! Each step is durable before the next, and a start repeats what a crash broke off. Only `shedding` deletes a replica,
//! and only the cluster's order writes it: metadata that somebody puts on a storage node is never deleted unasked.

use std::{
    fs, io,
    path::{Path, PathBuf},
};

use anyhow::{Context, ensure};
use strongroom_files::file;
use strongroom_machine::Genesis;
use strongroom_net::pki;
use strongroom_topology::NodeKind;
use strongroom_types::{msg, rows::encode};

use crate::{Config, RawConfig, key_files, metadata_space::MetadataSpace, roster::Roster, run};

/// The file `kind.cbor`. A node that has always kept the catalogue has none.
#[derive(Debug, minicbor::Encode, minicbor::Decode)]
struct KindFile {
    #[n(0)]
    kind: NodeKind,
    #[n(1)]
    roster: Roster,
}

/// Whether the node of this configuration starts as a storage node.
pub fn is_storage_node(config: &Config) -> anyhow::Result<bool> {
    match read(config)?.map(|file| file.kind) {
        Some(NodeKind::Shedding) => Ok(true),
        _ if strongroom_metastore::offline::is_there(&config.meta_dir) => Ok(false),
        Some(kind) => Ok(!kind.serves()),
        None => {
            let genesis = run::read_genesis(&config.genesis)?;
            let registration = config.registration.as_deref().map(run::read_registration).transpose()?;
            // A node that joined as a storage node may vote by now, and have lost only its data folder. A start as a
            // storage node would delete its keys.
            let joined_as = run::own_row(config, &genesis, registration.as_ref())?.kind;
            let keeps_catalogue = joined_as.serves() || config.keys.voter.is_some();
            Ok(!(genesis.is_whole() && keeps_catalogue))
        }
    }
}

/// Whether the node is or was a storage node.
pub(crate) fn was_ever_storage(config: &Config) -> bool {
    path(config).exists() || mark_path(config).exists()
}

/// Notes beside the keys that the node has been a storage node. The data folder may be lost, and the genesis file would
/// then call a founding voter one that lacks its keys.
pub(crate) fn mark_former_storage(config: &Config) {
    let mark = mark_path(config);
    if path(config).exists()
        && !mark.exists()
        && let Err(error) = file::replace(&mark, b"")
    {
        tracing::warn!(path = %mark.display(), %error, "only the data folder says that this node has been a storage node");
    }
}

/// Durably notes what the node is at its next start, and which peers it knows.
pub(crate) fn put(config: &Config, kind: NodeKind, roster: Roster) -> anyhow::Result<()> {
    let path = path(config);
    let folder = path.parent().map_or(Ok(()), file::create_folder);
    let written = folder.and_then(|()| file::replace(&path, &encode(&KindFile { kind, roster })));
    written.with_context(|| format!("could not write {}", path.display()))
}

/// Durably forgets which peers the node knows, and keeps its kind.
pub(crate) fn forget_roster(config: &Config) -> anyhow::Result<()> {
    read(config)?.map_or(Ok(()), |file| put(config, file.kind, Roster::default()))
}

/// Makes these files those of a storage node, and returns the roster. The replica must be closed.
pub(crate) fn shed(config: &Config) -> anyhow::Result<Roster> {
    let (kind, roster) = read(config)?.map(|file| (file.kind, file.roster)).unzip();
    let roster = roster.unwrap_or_default();
    if kind == Some(NodeKind::Shedding) {
        let [samples, rotated] = ["samples", "rotated"].map(|name| config.meta_dir.with_file_name(name));
        for path in [&config.meta_dir, &config.keys.guard, &config.draws_dir, &config.restore_order, &samples, &rotated]
        {
            delete(path)?;
        }
        tracing::info!(node_id = %config.node, "the catalogue is deleted from this node");
    }
    if kind != Some(NodeKind::Storage) {
        put(config, NodeKind::Storage, roster.clone())?;
    }
    // The shards must be served even where these files are read-only. The status names them then.
    for error in [forget_voter_keys(config), forget_names(config)].into_iter().filter_map(Result::err) {
        tracing::warn!(error = format!("{error:#}"), "a file stays that a storage node should not have");
    }
    Ok(roster)
}

/// What holds or opens item keys here, and waits for an operator to delete it. Metadata that a restore set aside is
/// among it, because it may be the only copy of the records that the restore lost.
pub(crate) fn leftovers(config: &Config) -> anyhow::Result<Vec<String>> {
    let mut found = MetadataSpace::at(&config.meta_dir).old_folders()?;
    found.extend(voter_keys(config)?.iter().filter(|path| path.exists()).map(|path| path.display().to_string()));
    Ok(found)
}

/// The genesis file, if [`shed`] has had to leave the founders' names in it.
pub(crate) fn genesis_with_names(config: &Config) -> anyhow::Result<Option<String>> {
    Ok(run::read_genesis(&config.genesis)?.is_whole().then(|| config.genesis.display().to_string()))
}

/// Makes these files those of a catalogue node that has no replica yet.
pub(crate) fn take_catalogue(config: &Config, genesis: &[u8]) -> anyhow::Result<()> {
    let own = run::read_genesis(&config.genesis)?;
    if !own.is_whole() {
        let is_ours = Genesis::from_bytes(genesis).is_ok_and(|whole| whole.digest() == own.digest());
        ensure!(is_ours, "the genesis file that came is not that of this cluster");
        pki::write_secret(&config.genesis, genesis)?;
    }
    put(config, NodeKind::Catalogue, Roster::default())
}

/// Durably deletes a file or a folder, if it is there.
pub(crate) fn delete(path: &Path) -> anyhow::Result<()> {
    let delete = || -> io::Result<()> {
        // Deleting only a link would leave what it leads to.
        let real = match fs::canonicalize(path) {
            Err(error) if error.kind() == io::ErrorKind::NotFound => return file::remove(path),
            real => real?,
        };
        let deleted = if real.is_dir() { fs::remove_dir_all(&real) } else { file::remove(&real) };
        // A mount point stays, and so does a folder whose parent is not the node's.
        if deleted.is_err() && fs::read_dir(&real).is_ok_and(|mut entries| entries.next().is_none()) {
            return fs::File::open(&real)?.sync_all();
        }
        deleted?;
        file::sync_folder(&real)?;
        file::remove(path)
    };
    delete().with_context(|| format!("could not delete {}", path.display()))
}

/// A former voter's keys open every item key. The voters have them all.
fn forget_voter_keys(config: &Config) -> anyhow::Result<()> {
    let keys = voter_keys(config)?;
    keys.iter().filter(|path| is_in_home(config, path)).try_for_each(|path| delete(path))?;
    if config.keys.voter.is_some() && !keys.iter().any(|path| path.exists()) {
        let mut raw = RawConfig::read(&config.file)?;
        (raw.keys.key_encryption_key, raw.keys.log, raw.keys.renewal) = (None, None, None);
        pki::write_secret(&config.file, raw.to_toml().as_bytes())?;
    }
    Ok(())
}

fn voter_keys(config: &Config) -> anyhow::Result<Vec<PathBuf>> {
    let named = config.keys.voter.iter().flat_map(|keys| [Some(&keys.kek), Some(&keys.log), keys.renewal.as_ref()]);
    Ok(key_files::rotated(config)?.into_iter().chain(named.flatten().cloned()).collect())
}

fn forget_names(config: &Config) -> anyhow::Result<()> {
    let (path, genesis) = (&config.genesis, run::read_genesis(&config.genesis)?);
    if genesis.is_whole() {
        ensure!(is_in_home(config, path), "{} names people, and lies outside the node's folder", path.display());
        pki::write_secret(path, &genesis.without_names().to_bytes())?;
    }
    Ok(())
}

/// A file elsewhere may be another node's too.
fn is_in_home(config: &Config, path: &Path) -> bool {
    let home = fs::canonicalize(config.file.with_file_name("."));
    home.is_ok_and(|home| fs::canonicalize(path).is_ok_and(|path| path.starts_with(home)))
}

fn read(config: &Config) -> anyhow::Result<Option<KindFile>> {
    let path = path(config);
    let bytes = file::read_durable(&path).with_context(|| msg!("path-unreadable", path).into_error())?;
    let file = bytes.map(|bytes| minicbor::decode(&bytes)).transpose();
    file.with_context(|| msg!("kind-file-damaged", path).into_error())
}

fn path(config: &Config) -> PathBuf {
    config.meta_dir.with_file_name("kind.cbor")
}

fn mark_path(config: &Config) -> PathBuf {
    config.keys.guard.with_file_name(format!("{}-was-storage", config.node))
}

#[cfg(test)]
mod tests;
