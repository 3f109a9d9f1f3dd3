//! Migrates a stopped cluster from data version 1 to the current metadata.
//!
//! ```text
//!  the newest state of all nodes ─▶ data/meta-migrating, on each node   then:  data/meta ─▶ data/meta-version-1
//!                                                                              data/meta-migrating ─▶ data/meta
//! ```
//!
//! Every node gets the same state, wherever its own log had stopped. A run reads only the old folders and does not
//! change them. So after a power cut the next run computes the same state, and finishes the remaining steps.

use std::{
    cmp::Reverse,
    collections::{BTreeMap, BTreeSet},
    fs::File,
    path::PathBuf,
};

use anyhow::{Context, bail, ensure};
use strongroom_ledger::{TreeHead, tree};
use strongroom_machine::migration::{self as rules, Migrated};
use strongroom_metastore::{
    MetastoreConfig, OpenError, StoreError,
    migration::{self, Changes, OldReplica},
    offline::LogEnd,
};
use strongroom_shardstore::Disk;
use strongroom_types::{Message, NodeId, TreeHash, msg, rows::Rows};

use super::backup::move_durably;
use crate::{Config, home};

/// A planned migration. It locks its nodes against other migrations until it is dropped.
pub struct Plan {
    /// The node whose state every node gets.
    pub source: NodeId,
    /// The last entry in that state.
    pub log_index: u64,
    /// The number of later entries, which are dropped: ticks, checkpoints, and entries that were never committed.
    pub dropped: u64,
    pub migrated: Migrated,
    /// Members of the cluster that were not named.
    pub unnamed: Vec<NodeId>,
    nodes: BTreeMap<NodeId, OldNode>,
    changes: Changes,
}

/// A node that is to be migrated.
pub struct Step {
    pub node: NodeId,
    /// The last entry in the node's own state.
    pub log_index: u64,
    /// The folder where the node's old metadata is kept.
    pub kept: PathBuf,
}

struct OldNode {
    config: Config,
    replica: OldReplica,
    /// The name of the changes that the node was migrated with; `None` if it is not migrated.
    mark: Option<String>,
    _lock: File,
}

/// Whether a node has metadata of version 1, or its migration was interrupted between the two renames.
#[must_use]
pub fn is_needed(config: &Config) -> bool {
    migration::has_data_version_1(&config.meta_dir) || !config.meta_dir.exists() && draft_path(config).exists()
}

/// Plans the migration of the nodes that need it; `None` if none does. Changes nothing. Fails if a node is running, no
/// majority of the voters is named, or no node has applied an entry that may have been acknowledged.
pub fn plan_migration(configs: Vec<Config>) -> anyhow::Result<Option<Plan>> {
    if !configs.iter().any(is_needed) {
        return Ok(None);
    }
    let nodes = open_old_nodes(configs)?;
    let (applied, source) = choose_source(&nodes)?;
    let ends = nodes.values().rev().filter_map(|node| Some((node.replica.log_end()?, node)));
    let (end, longest) = ends.max_by_key(|(end, _)| *end).unwrap_or((applied, source));
    let members = source.replica.members();
    let mut committed_max = u64::MAX;
    for voters in &members.sets {
        committed_max = committed_max.min(majority_log_index_max(&nodes, voters)?);
    }
    // Every committed entry is in the newest log of any majority. An entry that no majority can have was never
    // acknowledged.
    let undecided = longest.replica.commands_in_range(applied.index + 1..=committed_max);
    if !undecided.is_some_and(|commands| commands.iter().all(|command| rules::is_housekeeping(command))) {
        return Err(needs_old_release_error(msg!("migration-log-has-unapplied", node = longest.config.node)));
    }
    let (migrated, changes) = source.replica.dry_run(|rows, leader| {
        nodes
            .values()
            .filter(|node| node.mark.is_none())
            .try_for_each(|node| node.check_ledger_extends_verified(rows))?;
        anyhow::Ok(rules::migrate_rows_from_data_version_1(rows, leader, applied.index)?)
    })?;
    let name = changes.hash_hex();
    if let Some(other) = nodes.values().find(|node| node.mark.as_ref().is_some_and(|mark| *mark != name)) {
        bail!(msg!("migration-of-other-state", node = other.config.node).into_error());
    }
    let unnamed = members.voters.union(&members.learners).copied().filter(|node| !nodes.contains_key(node)).collect();
    let source = source.config.node;
    let log_index = applied.index;
    let dropped = end.index.saturating_sub(applied.index);
    Ok(Some(Plan { source, log_index, dropped, migrated, unnamed, nodes, changes }))
}

/// The node whose state every node gets, and the last entry in that state. This is the newest state, unless an earlier
/// run chose another, which some node may already have.
fn choose_source(nodes: &BTreeMap<NodeId, OldNode>) -> anyhow::Result<(LogEnd, &OldNode)> {
    let mut states: Vec<_> = nodes.values().filter_map(|node| Some((node.replica.last_applied()?, node))).collect();
    states.sort_by_key(|(applied, _)| Reverse(*applied));
    let newest = *states.first().ok_or_else(|| needs_old_release_error(msg!("migration-log-never-applied")))?;
    let mut taken = nodes.values().find_map(|node| Some((node, node.mark.clone()?)));
    let members = newest.1.replica.members();
    if members.voters.union(&members.learners).any(|member| !nodes.contains_key(member)) {
        // A finished draft shows that a node which is not named may have been switched over.
        for node in nodes.values() {
            taken = taken.or(migration::read_migration_mark(&draft_path(&node.config))?.map(|mark| (node, mark)));
        }
    }
    let Some((marked, mark)) = taken else { return Ok(newest) };
    for (applied, node) in states {
        let (_, changes) = node.replica.dry_run(|rows, leader| {
            anyhow::Ok(rules::migrate_rows_from_data_version_1(rows, leader, applied.index)?)
        })?;
        if changes.hash_hex() == mark {
            return Ok((applied, node));
        }
    }
    bail!(msg!("migration-source-not-named", node = marked.config.node).into_error())
}

impl Plan {
    /// The nodes that are not migrated yet.
    pub fn remaining_steps(&self) -> impl Iterator<Item = Step> {
        self.unmigrated_nodes().map(|node| Step {
            node: node.config.node,
            log_index: node.replica.last_applied().map_or(0, |applied| applied.index),
            kept: old_metadata_path(&node.config),
        })
    }

    /// Migrates the remaining nodes. After an error a new plan resumes.
    pub fn carry_out(self) -> anyhow::Result<()> {
        let source = &self.nodes[&self.source].replica;
        for node in self.unmigrated_nodes() {
            // Once the old folder was moved, the draft is complete and must stay: it keeps the node from starting
            // empty.
            let is_written = !node.config.meta_dir.exists();
            if !is_written
                || migration::read_migration_mark(&draft_path(&node.config))? != Some(self.changes.hash_hex())
            {
                let written = source.write_migrated_replica(&self.changes, &node.replica, &draft_path(&node.config));
                written.with_context(|| {
                    msg!("path-write-failed", path = draft_path(&node.config).display()).into_error()
                })?;
            }
        }
        let configs: Vec<_> = self.unmigrated_nodes().map(|node| &node.config).collect();
        for config in configs {
            if config.meta_dir.exists() {
                move_durably(&config.meta_dir, &old_metadata_path(config))?;
            }
            move_durably(&draft_path(config), &config.meta_dir)?;
        }
        Ok(())
    }

    fn unmigrated_nodes(&self) -> impl Iterator<Item = &OldNode> {
        self.nodes.values().filter(|node| node.mark.is_none())
    }
}

/// The highest index that a majority of the voters' logs may reach. A voter that is not named may have any index.
fn majority_log_index_max(nodes: &BTreeMap<NodeId, OldNode>, voters: &BTreeSet<NodeId>) -> anyhow::Result<u64> {
    let named = voters.iter().filter_map(|voter| nodes.get(voter));
    let mut ends: Vec<_> = named.map(|node| node.replica.log_end().map_or(0, |end| end.index)).collect();
    let named = ends.len();
    let all = voters.len();
    ensure!(named > all / 2, msg!("migration-voters-missing", count = named, voters = all).into_error());
    ends.sort_unstable();
    Ok(ends[(all - 1) / 2])
}

/// Opens the nodes that have version 1 metadata, in place or already moved aside.
fn open_old_nodes(configs: Vec<Config>) -> anyhow::Result<BTreeMap<NodeId, OldNode>> {
    let mut nodes = BTreeMap::new();
    let mut cluster = None;
    for config in configs {
        let node = config.node;
        let genesis = home::read_genesis(&config.genesis)?.digest();
        let (first, its_genesis) = *cluster.get_or_insert((node, genesis));
        ensure!(genesis == its_genesis, msg!("migration-other-cluster", node, first).into_error());
        ensure!(!nodes.contains_key(&node), msg!("migration-node-named-twice", node).into_error());
        nodes.extend(OldNode::open(config)?.map(|old| (node, old)));
    }
    Ok(nodes)
}

impl OldNode {
    fn open(config: Config) -> anyhow::Result<Option<Self>> {
        let node = config.node;
        let kept = old_metadata_path(&config);
        let mark = migration::read_migration_mark(&config.meta_dir)?;
        let folder = match (migration::has_data_version_1(&config.meta_dir), migration::has_data_version_1(&kept)) {
            (false, false) => return Ok(None),
            (true, false) => &config.meta_dir,
            (false, true) if mark.is_some() || !config.meta_dir.exists() => &kept,
            (_, true) => bail!(
                msg!(
                    "migration-two-metadata-folders",
                    path = config.meta_dir.display(),
                    other_path = kept.display(),
                    node
                )
                .into_error()
            ),
        };
        let lock = File::open(folder.with_file_name("."))?;
        lock.try_lock().with_context(|| msg!("migration-already-running", node).into_error())?;
        let replica = match OldReplica::open(&MetastoreConfig::new(folder, node, &config.keys.guard)) {
            Err(OpenError::Store(StoreError::InUse)) => bail!(msg!("node-must-be-stopped", node).into_error()),
            opened => opened.with_context(|| msg!("path-unreadable", path = folder.display()).into_error())?,
        };
        Ok(Some(Self { config, replica, mark, _lock: lock }))
    }

    /// Refuses a ledger that does not extend the tree heads that this node has cosigned or its disks have verified.
    fn check_ledger_extends_verified(&self, rows: &dyn Rows) -> anyhow::Result<()> {
        let cosigned = self.replica.last_cosigned().map(|(size, root)| TreeHead { size, root: TreeHash::new(root) });
        let trusts = self.config.disks.iter().filter_map(|disk| Disk::read_trust(&disk.path).ok().flatten());
        for head in trusts.map(|trust| trust.newest).chain(cosigned).filter(|head| head.size > 0) {
            if head.size > tree::size(rows)? || tree::root_at_size(rows, head.size)? != head.root {
                return Err(needs_old_release_error(msg!(
                    "migration-verified-records-absent",
                    node = self.config.node
                )));
            }
        }
        Ok(())
    }
}

fn needs_old_release_error(what: Message) -> anyhow::Error {
    anyhow::anyhow!(msg!("migration-needs-old-release", problem = what).into_error())
}

fn draft_path(config: &Config) -> PathBuf {
    config.meta_dir.with_file_name("meta-migrating")
}

fn old_metadata_path(config: &Config) -> PathBuf {
    config.meta_dir.with_file_name("meta-version-1")
}
