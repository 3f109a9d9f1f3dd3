//! Adds and removes disks while the node runs. It opens disks that appear in `node.toml`, and tells the cluster. It
//! closes disks that disappear from the file or that the cluster has removed, so that they can be unmounted. Nothing on
//! a disk is deleted here.
//!
//! A registered disk that the file does not name is reported and treated as failed.

use std::{
    collections::{BTreeMap, BTreeSet},
    path::PathBuf,
    sync::Arc,
    time::Duration,
};

use strongroom_custody::Actor;
use strongroom_engine::Catalog;
use strongroom_ledger::Policy;
use strongroom_machine::{Command, error::internal_refusal};
use strongroom_shardstore::{DiskConfig, StoreSettings};
use strongroom_topology::{Registration, read};
use strongroom_types::{DiskId, ErrorKind, Refusal};
use tokio::task::JoinHandle;

use super::join;
use crate::{
    Config,
    home::expected_disk_marker,
    member::{IsRemoved, Member},
    metrics,
    node::Node,
};

const INTERVAL: Duration = Duration::from_secs(1);
/// The backoff after the cluster refused a disk: each refusal is a record.
const BACKOFF: Duration = Duration::from_secs(60);
const NOT_NAMED: &str = "node.toml does not name it";

/// A disk as the file names it. Another disk in the same folder is another entry.
type Entry = (PathBuf, Option<DiskId>);

pub(super) async fn keep_applying_and_reporting_disks(node: Arc<Node>, config: Config) {
    // Two separate loops, so that disks are opened and closed even while the cluster is unreachable.
    let is_removed = |disk| node.is_disk_removed(disk);
    tokio::join!(keep_disks_matching_config(&node, config, &is_removed), keep_reporting_new_disks(&node));
}

pub(crate) async fn keep_disks_matching_config(node: &Member, config: Config, is_removed: IsRemoved<'_>) {
    let taken = configured_disks(&config).into_keys().collect();
    let mut disks =
        Disks { last_read: configured_disks(&config), config, taken, unnamed: BTreeSet::new(), closing: Vec::new() };
    let mut told = None;
    loop {
        tokio::time::sleep(INTERVAL).await;
        let trouble = disks.apply_config_file(node).await.err().map(|error| format!("{error:#}"));
        if let Some(error) = trouble.as_ref()
            && trouble != told
        {
            tracing::warn!(error, "the disks are not yet as node.toml says");
        }
        told = trouble;
        disks.close_removed_and_missing_disks(node, is_removed);
    }
}

struct Disks {
    /// The configuration as read at startup.
    config: Config,
    last_read: BTreeMap<Entry, DiskConfig>,
    /// Entries that the node has a disk for.
    taken: BTreeSet<Entry>,
    /// Disks that the file does not name.
    unnamed: BTreeSet<DiskId>,
    /// Disks that were still being closed when this round began.
    closing: Vec<Closing>,
}

struct Closing {
    disk: DiskId,
    folder: PathBuf,
    task: JoinHandle<()>,
}

impl Disks {
    async fn apply_config_file(&mut self, node: &Member) -> anyhow::Result<()> {
        self.closing.retain(|closing| !closing.task.is_finished());
        let file = self.config.file.clone();
        let named = configured_disks(&tokio::task::spawn_blocking(move || Config::load(&file)).await??);
        // An editor may have written half of the file, so act only when two reads in a row agree.
        if std::mem::replace(&mut self.last_read, named.clone()) != named {
            return Ok(());
        }
        for (disk, folder) in node.local.0.disk_folders() {
            let has_changed = self.taken.iter().any(|entry| entry.0 == folder && !named.contains_key(entry));
            if !has_changed || self.unnamed.contains(&disk) {
                continue;
            }
            let own_entry = (folder, Some(disk));
            if named.contains_key(&own_entry) {
                // The file had another disk's id at this folder, and was corrected.
                self.taken.insert(own_entry);
            } else {
                self.unnamed.insert(disk);
                self.closing.extend(start_closing_disk(node, disk, NOT_NAMED));
            }
        }
        self.taken.retain(|entry| named.contains_key(entry));
        let mut outcome = Ok(());
        for (entry, disk) in named {
            if !self.taken.contains(&entry) {
                outcome = outcome.and(self.open_disk(node, entry, disk).await);
            }
        }
        outcome
    }

    async fn open_disk(&mut self, node: &Member, entry: Entry, disk: DiskConfig) -> anyhow::Result<()> {
        // RocksDB locks an index by its path and by its file, so the disk would fail permanently.
        if self.closing.iter().any(|closing| closing.folder == entry.0 || Some(closing.disk) == entry.1) {
            tracing::info!(path = %entry.0.display(), "a disk waits until it and its folder are closed");
            return Ok(());
        }
        let disks = Arc::clone(&node.local.0);
        let expected = expected_disk_marker(&self.config, &node.genesis);
        let first = Policy::parse_canonical(&node.genesis.create.cluster.policy)?;
        let add = move || disks.open_and_add_disk(&disk, &expected, &StoreSettings::default(), &first);
        let disk = tokio::task::spawn_blocking(add).await??;
        tracing::info!(%disk, path = %entry.0.display(), "a disk was taken up");
        self.unnamed.remove(&disk);
        self.taken.insert(entry);
        Ok(())
    }

    fn close_removed_and_missing_disks(&mut self, node: &Member, is_removed: IsRemoved<'_>) {
        let here = node.local.0.disk_folders();
        for disk in here.keys().copied().filter(|disk| is_removed(*disk)) {
            self.closing.extend(start_closing_disk(node, disk, "it was removed from the cluster"));
            metrics::clear_removed_disk_gauges(disk);
            if self.unnamed.remove(&disk) {
                node.local.0.forget_closed_disk(disk);
            }
        }
        for disk in node.directory.node(node.id).into_iter().flat_map(|own| own.disks) {
            if !here.contains_key(&disk.id) && !is_removed(disk.id) {
                self.unnamed.insert(disk.id);
                self.closing.extend(start_closing_disk(node, disk.id, NOT_NAMED));
            }
        }
    }
}

fn configured_disks(config: &Config) -> BTreeMap<Entry, DiskConfig> {
    config.disks.iter().map(|disk| ((disk.path.clone(), config.disk_id_written_at(&disk.path)), disk.clone())).collect()
}

fn start_closing_disk(node: &Member, disk: DiskId, why: &'static str) -> Option<Closing> {
    let open = node.local.0.take_out_of_service(disk, why)?;
    // Not awaited: a disk that hangs must not block opening a disk in another folder.
    let task = tokio::spawn(async move {
        open.shutdown_and_close_files().await;
        tracing::info!(%disk, why, "a disk was closed");
    });
    Some(Closing { disk, folder: node.local.0.disk_folders().remove(&disk)?, task })
}

async fn keep_reporting_new_disks(node: &Node) {
    loop {
        tokio::time::sleep(INTERVAL).await;
        if let Err(refusal) = report_new_disks(node).await
            && refusal.reason.kind() != ErrorKind::TryAgain
        {
            tracing::warn!(error = %refusal, "the cluster does not take a new disk");
            tokio::time::sleep(BACKOFF).await;
        }
    }
}

/// Tells the cluster of disks that it does not know.
async fn report_new_disks(node: &Node) -> Result<(), Refusal> {
    let Some(registration) = &node.registration else { return Ok(()) };
    let disks: Vec<_> = node.local.0.disk_folders().into_keys().collect();
    let has_new = || -> Result<bool, Refusal> {
        let own = read::node(&*node.catalog.read_here()?, node.id).map_err(internal_refusal)?;
        let Some(own) = own else { return Ok(false) };
        Ok(disks.iter().any(|disk| own.disks.iter().all(|known| known.id != *disk) && !node.is_disk_removed(*disk)))
    };
    if !has_new()? {
        return Ok(());
    }
    // The local rows may just be stale, so catch up with the leader and check again.
    node.catalog.read().await?;
    let now = Registration { disks: disks.clone(), ..registration.clone() };
    if has_new()?
        && let Some(said) = join::build_join_request(node, &now).map_err(internal_refusal)?
    {
        let command = Command::NodeSays(said.signed_registration.to_vec().into());
        node.catalog.submit(Actor::Node(node.id), command, None).await?;
    }
    Ok(())
}
