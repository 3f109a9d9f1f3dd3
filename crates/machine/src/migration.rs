//! Brings the rows of any earlier release to today's rules, and records that.
//!
//! The result depends only on the rows and the [`Occasion`], so every node that migrates one state reaches the same.
//! A change of the rules that changes rows adds its step to [`adopt_current_rules`]. Long work belongs in the fill of
//! an index, which runs after the nodes have started.

use std::ops::Bound;

use sha2::{Digest, Sha256};
use strongroom_custody::{
    Fact, Record,
    audit::{
        replay::{Replay, ReplayError},
        version_1,
    },
    base::{clock, record::message_as_fact, rules::VERSION},
    ingest::upload,
    migration,
};
use strongroom_ledger::tree::{self, AppendError};
use strongroom_topology::{self as topology, AbsentShards};
use strongroom_types::{
    NodeId, RecordSeq, UnixMillis, msg,
    rows::{RowError, Rows, Table},
};

use crate::{
    machine::{Command, CommandEnvelope},
    media, rules,
};

/// Up to rules version 7: the newest version that each node supported.
const KNOWN_RULES: Table<NodeId, u32> = Table::new(214, "known_rules");
/// A receipt shows the salt of one record, and a batch of receipts those of many in a row.
const SALTS_IN_SEED: u64 = 4096;

/// What the record of a migration says beside the versions.
#[derive(Clone, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub struct Occasion {
    /// The node whose state is migrated.
    #[n(0)]
    pub node: NodeId,
    /// The last log entry in that state.
    #[n(1)]
    pub log_index: u64,
    /// The name that the operator gave. No node was running to check it.
    #[n(2)]
    pub operator: Option<String>,
}

#[derive(Clone, Copy, Debug)]
pub struct Migrated {
    /// The rules version that the rows had.
    pub rules_before: u32,
    /// The migration's record, which is the last in the ledger.
    pub record: RecordSeq,
}

/// Why rows were not migrated.
#[derive(Debug, thiserror::Error)]
pub enum MigrationError {
    #[error("could not read record #{0}")]
    Record(u64),
    #[error(transparent)]
    Replay(#[from] ReplayError),
    #[error(transparent)]
    Append(#[from] AppendError),
    #[error(transparent)]
    Rows(#[from] RowError),
}

/// Migrates rows of today's data version. The record bears the time at which the cluster stopped.
pub fn migrate_rows(rows: &mut dyn Rows, occasion: &Occasion) -> Result<Migrated, MigrationError> {
    let rules_before = rules::stored_version(rows)?;
    adopt_current_rules(rows)?;
    let wall = clock::read(rows)?.wall_at_last_tick();
    let mut record = version_1::build_migration_record(occasion.node, wall, occasion.log_index);
    let state = msg!("state-rules-raised", before = rules_before, now = rules::CURRENT);
    record.facts.insert(Fact::State, message_as_fact(&state));
    record.facts.extend(occasion.operator.as_deref().map(|name| (Fact::DecidedBy, name.into())));
    Ok(Migrated { rules_before, record: append_record(rows, &record)? })
}

/// Changes the rows that earlier rules kept otherwise. A restore from an earlier release's backup does this too.
pub(crate) fn adopt_current_rules(rows: &mut dyn Rows) -> Result<(), RowError> {
    for (key, _) in rows.scan(KNOWN_RULES.id, &[], Bound::Unbounded, usize::MAX)? {
        rows.remove(KNOWN_RULES.id, &key);
    }
    // Rules before version 7 kept no list of the disks and replicas that have left.
    media::update_removed_and_awaited_media(rows)?;
    VERSION.write(rows, &(), &rules::CURRENT);
    Ok(())
}

/// Brings rows of data version 1 to today's data version, with a record of its own. Returns whether the rows that
/// decide retention match a replay of the records.
pub fn migrate_from_data_version_1(rows: &mut dyn Rows, occasion: &Occasion) -> Result<bool, MigrationError> {
    let wall = clock::read(rows)?.wall_at_last_tick();
    let mut replay = Replay::default();
    for seq in (0..tree::size(rows)?).map(RecordSeq) {
        let (leaf, stored) = tree::find_leaf(rows, seq)?
            .zip(tree::read_verified_record(rows, seq)?)
            .ok_or(MigrationError::Record(seq.0))?;
        let record = Record::from_bytes(&stored.record).map_err(|_| MigrationError::Record(seq.0))?;
        replay.apply_record(seq, leaf.clock, &record)?;
        migration::migrate_delay_reason(rows, seq, &record)?;
    }
    let recomputes = migration::add_retention_indexes_and_verify(rows, &replay)?;
    migration::add_item_indexes(rows)?;
    topology::faults::build_urgency_index(rows)?;
    queue_absent_shard_repairs(rows, occasion.node, wall)?;
    append_record(rows, &version_1::build_migration_record(occasion.node, wall, occasion.log_index))?;
    Ok(recomputes)
}

/// Whether a command of any release has no waiting caller, and is submitted again by the cluster itself.
#[must_use]
pub fn is_housekeeping(command: &[u8]) -> bool {
    let envelope = minicbor::decode::<CommandEnvelope>(command);
    envelope.is_ok_and(|envelope| matches!(envelope.command, Command::Tick(_) | Command::PublishCheckpoint(_)))
}

/// The record's salt must be secret and the same on every node. So it follows from the salts of the last records,
/// which only their readers know.
fn append_record(rows: &mut dyn Rows, record: &Record) -> Result<RecordSeq, MigrationError> {
    let mut seed = Sha256::new_with_prefix(b"strongroom migration\n");
    let size = tree::size(rows)?;
    for seq in size.saturating_sub(SALTS_IN_SEED)..size {
        let stored = tree::read_verified_record(rows, RecordSeq(seq))?.ok_or(MigrationError::Record(seq))?;
        seed.update(stored.salt.as_bytes());
    }
    let t = clock::read(rows)?.t;
    Ok(tree::append_record(rows, t, &seed.finalize().into(), record.to_bytes())?.seq)
}

/// Version 1 listed the absent shards of a chunk, but never repaired them.
fn queue_absent_shard_repairs(rows: &mut dyn Rows, reporter: NodeId, seen_at: UnixMillis) -> Result<(), RowError> {
    for (item, step) in migration::read_all_manifest_steps(rows)? {
        if upload::committed_size_bytes(rows, item)?.is_none() {
            continue;
        }
        for run in step.runs.iter().filter(|run| !run.absent.is_empty()) {
            let shards = run.absent.iter().map(|absent| (absent.chunk, absent.slot)).collect();
            let absent = AbsentShards { item, volume: run.volume, shards, reporter, seen_at };
            // Refused only if the volume does not exist, and then there is nothing to repair.
            let _ = topology::apply(rows, &topology::Command::NoteAbsentShards(absent))?;
        }
    }
    Ok(())
}
