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

use crate::{Config, RawConfig, home, key_files, metadata_space::MetadataSpace, roster::Roster};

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
    match read_kind_file(config)?.map(|file| file.kind) {
        Some(NodeKind::Shedding) => Ok(true),
        _ if strongroom_metastore::offline::has_metadata(&config.meta_dir) => Ok(false),
        Some(kind) => Ok(!kind.serves_catalogue()),
        None => {
            let genesis = home::read_genesis(&config.genesis)?;
            let registration = config.registration.as_deref().map(home::read_registration).transpose()?;
            // A node that joined as a storage node may vote by now, and have lost only its data folder. A start as a
            // storage node would delete its keys.
            let joined_as = home::own_node_row(config, &genesis, registration.as_ref())?.kind;
            let keeps_catalogue = joined_as.serves_catalogue() || config.keys.voter.is_some();
            Ok(!(genesis.has_names() && keeps_catalogue))
        }
    }
}

/// Whether the node is or was a storage node.
pub(crate) fn was_ever_storage(config: &Config) -> bool {
    kind_file_path(config).exists() || former_storage_mark_path(config).exists()
}

/// Notes beside the keys that the node has been a storage node. The data folder may be lost, and the genesis file would
/// then call a founding voter one that lacks its keys.
pub(crate) fn mark_former_storage(config: &Config) {
    let mark = former_storage_mark_path(config);
    if kind_file_path(config).exists()
        && !mark.exists()
        && let Err(error) = file::replace_atomically(&mark, b"")
    {
        tracing::warn!(path = %mark.display(), %error, "only the data folder says that this node has been a storage node");
    }
}

/// Durably notes what the node is at its next start, and which peers it knows.
pub(crate) fn write_kind_and_roster(config: &Config, kind: NodeKind, roster: Roster) -> anyhow::Result<()> {
    let path = kind_file_path(config);
    let folder = path.parent().map_or(Ok(()), file::create_folder_durably);
    let written = folder.and_then(|()| file::replace_atomically(&path, &encode(&KindFile { kind, roster })));
    written.with_context(|| format!("could not write {}", path.display()))
}

/// Durably forgets which peers the node knows, and keeps its kind.
pub(crate) fn forget_roster(config: &Config) -> anyhow::Result<()> {
    read_kind_file(config)?.map_or(Ok(()), |file| write_kind_and_roster(config, file.kind, Roster::default()))
}

/// Makes these files those of a storage node, and returns the roster. The replica must be closed.
pub(crate) fn convert_to_storage_node(config: &Config) -> anyhow::Result<Roster> {
    let (kind, roster) = read_kind_file(config)?.map(|file| (file.kind, file.roster)).unzip();
    let roster = roster.unwrap_or_default();
    if kind == Some(NodeKind::Shedding) {
        let [samples, rotated] = ["samples", "rotated"].map(|name| config.meta_dir.with_file_name(name));
        for path in [&config.meta_dir, &config.keys.guard, &config.draws_dir, &config.restore_order, &samples, &rotated]
        {
            delete_path_durably(path)?;
        }
        tracing::info!(node_id = %config.node, "the catalogue is deleted from this node");
    }
    if kind != Some(NodeKind::Storage) {
        write_kind_and_roster(config, NodeKind::Storage, roster.clone())?;
    }
    // The shards must be served even where these files are read-only. The status names them then.
    for error in [delete_voter_keys(config), strip_names_from_genesis(config)].into_iter().filter_map(Result::err) {
        tracing::warn!(error = format!("{error:#}"), "a file stays that a storage node should not have");
    }
    Ok(roster)
}

/// What holds or opens item keys here, and waits for an operator to delete it. Metadata that a restore set aside is
/// among it, because it may be the only copy of the records that the restore lost.
pub(crate) fn leftover_key_and_metadata_paths(config: &Config) -> anyhow::Result<Vec<String>> {
    let mut found = MetadataSpace::at(&config.meta_dir).list_old_metadata_folders()?;
    found.extend(voter_key_paths(config)?.iter().filter(|path| path.exists()).map(|path| path.display().to_string()));
    Ok(found)
}

/// The genesis file, if [`convert_to_storage_node`] has had to leave the founders' names in it.
pub(crate) fn genesis_path_if_it_has_names(config: &Config) -> anyhow::Result<Option<String>> {
    Ok(home::read_genesis(&config.genesis)?.has_names().then(|| config.genesis.display().to_string()))
}

/// Makes these files those of a catalogue node that has no replica yet.
pub(crate) fn become_catalogue_node(config: &Config, genesis: &[u8]) -> anyhow::Result<()> {
    let own = home::read_genesis(&config.genesis)?;
    if !own.has_names() {
        let is_ours = Genesis::from_bytes(genesis).is_ok_and(|whole| whole.digest() == own.digest());
        ensure!(is_ours, "the genesis file that came is not that of this cluster");
        pki::write_secret(&config.genesis, genesis)?;
    }
    write_kind_and_roster(config, NodeKind::Catalogue, Roster::default())
}

/// Durably deletes a file or a folder, if it is there.
pub(crate) fn delete_path_durably(path: &Path) -> anyhow::Result<()> {
    let delete = || -> io::Result<()> {
        // Deleting only a link would leave what it leads to.
        let real = match fs::canonicalize(path) {
            Err(error) if error.kind() == io::ErrorKind::NotFound => return file::remove_if_exists(path),
            real => real?,
        };
        let deleted = if real.is_dir() { fs::remove_dir_all(&real) } else { file::remove_if_exists(&real) };
        // A mount point stays, and so does a folder whose parent is not the node's.
        if deleted.is_err() && fs::read_dir(&real).is_ok_and(|mut entries| entries.next().is_none()) {
            return fs::File::open(&real)?.sync_all();
        }
        deleted?;
        file::sync_parent_folder(&real)?;
        file::remove_if_exists(path)
    };
    delete().with_context(|| format!("could not delete {}", path.display()))
}

/// A former voter's keys open every item key. The voters have them all.
fn delete_voter_keys(config: &Config) -> anyhow::Result<()> {
    let keys = voter_key_paths(config)?;
    keys.iter().filter(|path| is_in_home(config, path)).try_for_each(|path| delete_path_durably(path))?;
    if config.keys.voter.is_some() && !keys.iter().any(|path| path.exists()) {
        let mut raw = RawConfig::read_unvalidated(&config.file)?;
        (raw.keys.key_encryption_key, raw.keys.log, raw.keys.renewal) = (None, None, None);
        pki::write_secret(&config.file, raw.to_toml().as_bytes())?;
    }
    Ok(())
}

fn voter_key_paths(config: &Config) -> anyhow::Result<Vec<PathBuf>> {
    let named = config.keys.voter.iter().flat_map(|keys| [Some(&keys.kek), Some(&keys.log), keys.renewal.as_ref()]);
    Ok(key_files::list_rotated_key_files(config)?.into_iter().chain(named.flatten().cloned()).collect())
}

fn strip_names_from_genesis(config: &Config) -> anyhow::Result<()> {
    let path = &config.genesis;
    let genesis = home::read_genesis(&config.genesis)?;
    if genesis.has_names() {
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

fn read_kind_file(config: &Config) -> anyhow::Result<Option<KindFile>> {
    let path = kind_file_path(config);
    let bytes = file::read_and_sync(&path).with_context(|| msg!("path-unreadable", path).into_error())?;
    let file = bytes.map(|bytes| minicbor::decode(&bytes)).transpose();
    file.with_context(|| msg!("kind-file-damaged", path).into_error())
}

fn kind_file_path(config: &Config) -> PathBuf {
    config.meta_dir.with_file_name("kind.cbor")
}

fn former_storage_mark_path(config: &Config) -> PathBuf {
    config.keys.guard.with_file_name(format!("{}-was-storage", config.node))
}

#[cfg(test)]
mod tests;
