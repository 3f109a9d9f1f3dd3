//! Writes down the commands that tests apply, with the rows that they meet, where `RECORD_COMMANDS_TO` names a folder.
//! The log that `engine/tests/replay.rs` replays is chosen from these.

use std::{cell::RefCell, fs::File, io::Write as _, path::Path};

use minicbor::bytes::ByteVec;
use strongroom_types::rows::{MemoryRows, Rows as _, encode};

/// The rules that a command is for.
#[derive(Clone, Copy, Debug, minicbor::Encode, minicbor::Decode)]
#[cbor(index_only)]
pub(crate) enum Rules {
    /// An envelope.
    #[n(0)]
    Machine,
    /// Actor, wall time, next record, idempotency key with signature, and command.
    #[n(1)]
    Custody,
    #[n(2)]
    Topology,
}

#[derive(Clone, Debug, minicbor::Encode, minicbor::Decode)]
pub(crate) struct Step {
    /// How the rows that the command meets differ from those that the previous step met.
    #[n(0)]
    pub(crate) rows: Vec<(u8, ByteVec, Option<ByteVec>)>,
    #[n(1)]
    pub(crate) rules: Rules,
    #[n(2)]
    pub(crate) command: ByteVec,
}

impl Step {
    pub(crate) fn new(previous: &MemoryRows, rows: &MemoryRows, rules: Rules, command: Vec<u8>) -> Self {
        let held = |rows: &MemoryRows, table, key| rows.read(table, key).expect("reads");
        let gone = previous.iter().filter(|(table, key, _)| held(rows, *table, key).is_none());
        let set = rows.iter().filter(|(table, key, value)| held(previous, *table, key).as_deref() != Some(value));
        let gone = gone.map(|(table, key, _)| (table.0, key.to_vec().into(), None));
        let set = set.map(|(table, key, value)| (table.0, key.to_vec().into(), Some(value.to_vec().into())));
        Self { rows: gone.chain(set).collect(), rules, command: command.into() }
    }
}

/// Larger states make the log large and add no rule to it.
const ROWS_MAX: usize = 1500;

/// Notes a command that is about to be applied to `rows`.
pub(crate) fn record_command(rows: &MemoryRows, rules: Rules, command: impl FnOnce() -> Vec<u8>) {
    thread_local!(static LOG: RefCell<Option<(File, MemoryRows)>> = const { RefCell::new(None) });
    let Some(folder) = std::env::var_os("RECORD_COMMANDS_TO") else { return };
    if rows.iter().nth(ROWS_MAX).is_some() {
        return;
    }
    LOG.with_borrow_mut(|log| {
        let (file, previous) = log.get_or_insert_with(|| {
            let name = format!("{rules:?}-{}", std::thread::current().name().expect("a test"));
            (File::create(Path::new(&folder).join(name)).expect("a file"), MemoryRows::default())
        });
        file.write_all(&encode(&Step::new(previous, rows, rules, command()))).expect("writes");
        previous.clone_from(rows);
    });
}
