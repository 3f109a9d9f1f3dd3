//! Brings the metadata of a stopped cluster from any earlier release to this one (`docs/dev/design/upgrades.md`).
//!
//! ```text
//!  survey of each node ─▶ order, on the node with the newest state ─▶ every node holds it ─▶ each node switches
//!
//!  data/meta-migration   the order, and the state for a node that is behind
//!  data/meta-migrating   the new metadata, until the switch moves it to data/meta
//!  data/meta-migrated    the earlier metadata, until the new cluster has committed an entry
//! ```
//!
//! Every node switches to the same state, wherever its own log had stopped. The earlier metadata is never changed, and
//! [`decide_next_step`] goes by the surveys alone, so a run that broke off can be repeated.

mod folders;
mod order;
mod survey;

use std::{fs::File, path::Path};

use anyhow::{Context, bail, ensure};
use strongroom_custody::indexes;
use strongroom_ledger::{TreeHead, tree};
use strongroom_machine::migration::{self as rules, Migrated, Occasion};
use strongroom_metastore::{
    FormatError, MetastoreConfig, OpenError, StoreError,
    migration::{self, Changes, EarlierFormat, EarlierReplica, EarlierState},
    offline::LogEnd,
};
use strongroom_shardstore::Disk;
use strongroom_types::{ClusterId, ToMessage as _, TreeHash, message::MessageError, msg, rows::Rows};

use crate::{Config, home, kind};
use folders::Folders;
pub(crate) use folders::{delete_leftovers, finish_interrupted_switch, has_leftovers};
pub use order::{ORDER_FILE, Order, STATE_FOLDER};
pub use survey::{Cut, NextStep, Position, Stage, Survey, decide_next_step};

/// What a migration of one state changes.
#[derive(Clone, Debug)]
pub struct Outcome {
    pub migrated: Migrated,
    /// Whether the rows that decide retention match a replay of the records. Only data version 1 is checked.
    pub recomputes: Option<bool>,
    pub changed_rows: usize,
    /// The indexes that the cluster fills after its start.
    pub indexes: Vec<&'static str>,
}

/// A node on this machine. It is locked against other migrations until this is dropped.
pub struct LocalNode {
    config: Config,
    cluster: ClusterId,
    /// The rules version that the cluster began with.
    first_rules: u32,
    folders: Folders,
    _lock: Option<File>,
}

/// The format of a node's metadata, if it needs a migration.
pub fn read_earlier_format(config: &Config) -> anyhow::Result<Option<EarlierFormat>> {
    let Some(format) = migration::read_earlier_format(&config.meta_dir) else { return Ok(None) };
    // A node that is becoming a storage node deletes its metadata at the next start.
    Ok((!kind::is_storage_node(config)?).then_some(format))
}

/// Refuses a node whose log only the earlier release can apply.
pub(crate) fn require_current_metadata(config: &Config) -> anyhow::Result<()> {
    let refusal = FormatError::Earlier { path: config.meta_dir.clone() };
    ensure!(read_earlier_format(config)?.is_none(), refusal.to_message().into_error());
    Ok(())
}

/// The last log entry of a stopped node that has metadata of an earlier release.
pub(super) fn read_earlier_log_end(config: &Config) -> anyhow::Result<Option<LogEnd>> {
    if read_earlier_format(config)?.is_none() {
        return Ok(None);
    }
    Ok(EarlierReplica::open(&MetastoreConfig::new(&config.meta_dir, config.node, &config.keys.guard))?.log_end())
}

impl LocalNode {
    pub fn lock(config: Config) -> anyhow::Result<Self> {
        let genesis = home::read_genesis(&config.genesis)?;
        let lock = File::open(config.meta_dir.with_file_name(".")).ok();
        if let Some(lock) = &lock {
            lock.try_lock().with_context(|| msg!("migration-already-running", node = config.node).into_error())?;
        }
        finish_interrupted_switch(&config)?;
        Ok(Self {
            cluster: genesis.create.cluster.cluster,
            first_rules: genesis.first_rules_version(),
            folders: Folders::of(&config),
            config,
            _lock: lock,
        })
    }

    #[must_use]
    pub const fn config(&self) -> &Config {
        &self.config
    }

    #[must_use]
    pub const fn cluster(&self) -> ClusterId {
        self.cluster
    }

    #[must_use]
    pub fn order_folder(&self) -> &Path {
        &self.folders.order
    }

    /// Migrates the node's own state in memory. The node may be running. `None` if there is nothing to migrate.
    pub fn rehearse(&self) -> anyhow::Result<Option<Outcome>> {
        let Some(format) = read_earlier_format(&self.config)? else { return Ok(None) };
        self.folders.check_switch_is_possible()?;
        let state = EarlierState::open_in_metadata(&self.config.meta_dir).with_context(|| self.unreadable())?;
        let Some(applied) = state.last_applied() else { return Ok(None) };
        let occasion = Occasion { node: self.config.node, log_index: applied.index, operator: None };
        Ok(Some(migrate_in_memory(&state, format, &occasion)?.0))
    }

    /// Changes nothing. Fails if the node runs on metadata of an earlier release.
    pub fn survey(&self) -> anyhow::Result<Survey> {
        let held = Order::read(&self.folders.order)?;
        let (stage, order) = match (self.open_earlier_replica()?, self.folders.read_mark()?) {
            (Some((replica, format)), _) => {
                let position = self.position(&replica, format)?;
                let order = held.filter(|order| order.still_fits(self.config.node, &position));
                (Stage::Earlier(position), order)
            }
            (None, Some(mark)) => (Stage::Switched, held.filter(|order| mark == order.id())),
            (None, None) => (Stage::Unconcerned, None),
        };
        let order_folder = std::path::absolute(&self.folders.order)?.display().to_string();
        Ok(Survey { cluster: self.cluster, node: self.config.node, stage, order, order_folder })
    }

    /// What a migration of this node's state would change, as the source of `cut`.
    pub fn plan(&self, cut: &Cut, operator: Option<&str>) -> anyhow::Result<Outcome> {
        let (replica, format) = self.require_earlier_replica()?;
        Ok(migrate_in_memory(&replica.state, format, &cut.to_occasion(operator))?.0)
    }

    /// Writes the order and the state, as the source of `cut`.
    pub fn write_order(&self, cut: &Cut, operator: Option<&str>) -> anyhow::Result<Order> {
        let (replica, format) = self.require_earlier_replica()?;
        ensure!(replica.state.last_applied() == Some(cut.entry), self.has_run());
        // Other nodes may hold that order already. A second one, in another's name, would give them other rows.
        if let Some(held) = Order::read(&self.folders.order)?
            && held.cut == *cut
            && self.open_exported_state(&held).is_ok()
        {
            return Ok(held);
        }
        let occasion = cut.to_occasion(operator);
        let (_, changes) = migrate_in_memory(&replica.state, format, &occasion)?;
        self.folders.clear_order()?;
        let exported = self.folders.order.join(STATE_FOLDER);
        replica.state.export(&exported)?;
        let files = migration::hash_database(&exported)?;
        let order = Order { cut: cut.clone(), occasion, changes: changes.hash(), files };
        order.write(&self.folders.order)?;
        Ok(order)
    }

    /// Takes the order from a source on this machine, and the state if this node is behind.
    pub fn copy_order(&self, order: &Order, source: &Self) -> anyhow::Result<()> {
        self.folders.clear_order()?;
        if order.cut.is_behind(self.config.node) {
            migration::copy_database(&source.folders.order.join(STATE_FOLDER), &self.folders.order.join(STATE_FOLDER))?;
        }
        order.write(&self.folders.order)
    }

    /// Fails where [`Self::switch`] would refuse. Changes nothing.
    pub fn check_switch(&self, order: &Order) -> anyhow::Result<()> {
        self.folders.check_switch_is_possible()?;
        self.with_migrated_state(order, |_, _, _| Ok(()))
    }

    /// Gives the node the migrated state. The node must hold the order.
    pub fn switch(&self, order: &Order) -> anyhow::Result<()> {
        self.with_migrated_state(order, |replica, state, changes| {
            self.folders.replace_metadata(Some(order.id()), |draft| {
                Ok(replica.write_migrated(state, changes, (order.cut.term, order.cut.source), draft)?)
            })
        })
    }

    /// Leaves the node without a state, so that it takes a snapshot from the migrated cluster.
    pub fn switch_without_state(&self) -> anyhow::Result<()> {
        let (replica, _) = self.require_earlier_replica()?;
        self.folders.clear_order()?;
        self.folders.replace_metadata(None, |draft| Ok(replica.write_empty(&self.config.keys.guard, draft)?))
    }

    /// Checks that this node can follow the order, and passes on the state that it names, with the changes to it.
    fn with_migrated_state(
        &self,
        order: &Order,
        then: impl FnOnce(&EarlierReplica, &EarlierState, &Changes) -> anyhow::Result<()>,
    ) -> anyhow::Result<()> {
        let node = self.config.node;
        let (replica, format) = self.require_earlier_replica()?;
        ensure!(order.still_fits(node, &self.position(&replica, format)?), self.has_run());
        let exported = if order.cut.is_behind(node) { Some(self.open_exported_state(order)?) } else { None };
        let state = exported.as_ref().unwrap_or(&replica.state);
        state.dry_run(|rows| self.check_ledger_extends_verified(&replica, rows))?;
        let (_, changes) = migrate_in_memory(state, format, &order.occasion)?;
        ensure!(changes.hash() == order.changes, msg!("migration-other-result", node).into_error());
        then(&replica, state, &changes)
    }

    fn position(&self, replica: &EarlierReplica, format: EarlierFormat) -> anyhow::Result<Position> {
        let members = replica.state.members();
        let (stored_rules, _) = replica.state.dry_run(|rows| strongroom_machine::rules::stored_version(rows))?;
        let (records, _) = replica.state.dry_run(|rows| tree::size(rows))?;
        Ok(Position {
            format,
            rules: stored_rules.max(self.first_rules),
            applied: replica.state.last_applied(),
            digest: replica.state.digest(),
            log_end: replica.log_end(),
            term: replica.term(),
            unapplied: replica.unapplied_entries(|command| rules::is_housekeeping(command)),
            voter_sets: members.sets,
            learners: members.learners,
            records,
            records_verified: self.verified_heads(replica).map(|head| head.size).max().unwrap_or(0),
        })
    }

    fn open_earlier_replica(&self) -> anyhow::Result<Option<(EarlierReplica, EarlierFormat)>> {
        let Some(format) = read_earlier_format(&self.config)? else { return Ok(None) };
        let node = self.config.node;
        match EarlierReplica::open(&MetastoreConfig::new(&self.config.meta_dir, node, &self.config.keys.guard)) {
            Err(OpenError::Store(StoreError::InUse)) => bail!(msg!("node-must-be-stopped", node).into_error()),
            opened => Ok(Some((opened.with_context(|| self.unreadable())?, format))),
        }
    }

    fn require_earlier_replica(&self) -> anyhow::Result<(EarlierReplica, EarlierFormat)> {
        self.open_earlier_replica()?.with_context(|| self.has_run())
    }

    fn open_exported_state(&self, order: &Order) -> anyhow::Result<EarlierState> {
        let folder = self.folders.order.join(STATE_FOLDER);
        let is_whole = migration::hash_database(&folder).is_ok_and(|hash| hash == order.files);
        let incomplete = msg!("migration-state-incomplete", path = folder.display(), source = order.cut.source);
        ensure!(is_whole, incomplete.into_error());
        Ok(EarlierState::open(&folder)?)
    }

    /// The tree heads that this node has cosigned or its disks have verified.
    fn verified_heads(&self, replica: &EarlierReplica) -> impl Iterator<Item = TreeHead> {
        let cosigned = replica.last_cosigned().map(|(size, root)| TreeHead { size, root: TreeHash::new(root) });
        let trusts = self.config.disks.iter().filter_map(|disk| Disk::read_trust(&disk.path).ok().flatten());
        trusts.map(|trust| trust.newest).chain(cosigned).filter(|head| head.size > 0)
    }

    fn check_ledger_extends_verified(&self, replica: &EarlierReplica, rows: &dyn Rows) -> anyhow::Result<()> {
        for head in self.verified_heads(replica) {
            let extends = head.size <= tree::size(rows)? && tree::root_at_size(rows, head.size)? == head.root;
            ensure!(extends, msg!("migration-other-ledger", node = self.config.node).into_error());
        }
        Ok(())
    }

    fn unreadable(&self) -> MessageError {
        msg!("path-unreadable", path = self.config.meta_dir.display()).into_error()
    }

    fn has_run(&self) -> MessageError {
        msg!("migration-node-has-run", node = self.config.node).into_error()
    }
}

fn migrate_in_memory(
    state: &EarlierState,
    format: EarlierFormat,
    occasion: &Occasion,
) -> anyhow::Result<(Outcome, Changes)> {
    let ((migrated, recomputes, indexes), changes) = state.dry_run(|rows| {
        let recomputes = match format {
            EarlierFormat::DataVersion1 => Some(rules::migrate_from_data_version_1(rows, occasion)?),
            EarlierFormat::EarlierRules => None,
        };
        let migrated = rules::migrate_rows(rows, occasion)?;
        let indexes = indexes::list_unfilled(rows)?.into_iter().map(|(index, _)| index.name).collect();
        anyhow::Ok((migrated, recomputes, indexes))
    })?;
    Ok((Outcome { migrated, recomputes, changed_rows: changes.row_count(), indexes }, changes))
}
