//! Migrates the rows of data version 1 to the current version, and records that.
//!
//! The result depends only on the rows, so a node that is migrated later, or after a power cut, reaches the same state.

use sha2::{Digest, Sha256};
use strongroom_custody::{
    Record,
    audit::{
        replay::{Replay, ReplayError},
        version_1,
    },
    base::clock,
    ingest::upload,
    migration,
};
use strongroom_ledger::tree::{self, AppendError};
use strongroom_topology::{self as topology, AbsentShards};
use strongroom_types::{
    NodeId, RecordSeq, UnixMillis,
    rows::{RowError, Rows},
};

use crate::machine::{Command, CommandEnvelope};

#[derive(Clone, Copy, Debug)]
pub struct Migrated {
    /// The migration's record, which is the last in the ledger.
    pub record: RecordSeq,
    /// Whether the rows that decide retention match a replay of the records.
    pub recomputes: bool,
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

/// Migrates the rows as they stood after the entry `log_index`, which `leader` wrote.
pub fn migrate_rows_from_data_version_1(
    rows: &mut dyn Rows,
    leader: NodeId,
    log_index: u64,
) -> Result<Migrated, MigrationError> {
    let head = tree::head(rows)?;
    let clock = clock::read(rows)?;
    let mut replay = Replay::default();
    // The seed is derived from the salts, which are known only to readers of the records.
    let mut seed = Sha256::new_with_prefix(b"strongroom migration\n");
    for seq in (0..head.size).map(RecordSeq) {
        let (leaf, stored) = tree::find_leaf(rows, seq)?
            .zip(tree::read_verified_record(rows, seq)?)
            .ok_or(MigrationError::Record(seq.0))?;
        let record = Record::from_bytes(&stored.record).map_err(|_| MigrationError::Record(seq.0))?;
        seed.update(stored.salt.as_bytes());
        replay.apply_record(seq, leaf.clock, &record)?;
        migration::migrate_delay_reason(rows, seq, &record)?;
    }
    let recomputes = migration::add_retention_indexes_and_verify(rows, &replay)?;
    migration::add_item_indexes(rows)?;
    topology::faults::build_urgency_index(rows)?;
    queue_absent_shard_repairs(rows, leader, clock.wall_at_last_tick())?;
    let record = version_1::build_migration_record(leader, clock.wall_at_last_tick(), log_index);
    let leaf = tree::append_record(rows, clock.t, &seed.finalize().into(), record.to_bytes())?;
    Ok(Migrated { record: leaf.seq, recomputes })
}

/// Whether a version 1 command has no waiting caller, and is submitted again by the cluster itself.
#[must_use]
pub fn is_housekeeping(command: &[u8]) -> bool {
    let envelope = minicbor::decode::<CommandEnvelope>(command);
    envelope.is_ok_and(|envelope| matches!(envelope.command, Command::Tick(_) | Command::PublishCheckpoint(_)))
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
