//! Decides a command by its own rule and keeps nothing, to say whose turn it is and what a person may do.

use strongroom_types::{
    KeyHash, RecordSeq, UnixMillis,
    rows::{Overlay, Rows},
};

use crate::{
    base::{
        context::CommandContext,
        record::{Actor, Record},
        step::Stop,
    },
    command::Command,
    registers::decision::Decision,
};

/// The records that the command would leave. No signature is asked for, and no index is written.
pub fn simulate_command(
    rows: &dyn Rows,
    caller: KeyHash,
    wall: UnixMillis,
    command: &Command,
) -> Result<Vec<Record>, Stop> {
    // Behind every record that there is.
    let next_seq = RecordSeq(u64::MAX / 2);
    let context = CommandContext { actor: Actor::Client(caller), wall, next_seq, signed: None };
    let mut overlay = Overlay::new(rows);
    let mut decision = Decision::new_without_subject(&mut overlay, &context, command.act())?;
    command.decide(&mut decision)?;
    Ok(decision.records)
}
