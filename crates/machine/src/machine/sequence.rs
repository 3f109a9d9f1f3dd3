//! Decides one caller's commands in order, on rows that are thrown away. So a plan meets the refusals of its run.
//!
//! It serves commands that need only custody's own rows: nothing here knows disks, nodes or keys.

use strongroom_custody::{
    Actor, Answer, Command, CommandContext,
    apply::apply_with_ledger,
    base::{
        context::{CheckedSignature, Signature},
        step::Stop,
    },
};
use strongroom_ledger::tree;
use strongroom_types::{
    IdempotencyKey, RecordSeq, UnixMillis,
    rows::{Overlay, Rows},
};

use crate::{
    confined::{self, Panicked},
    error::internal_refusal,
};

pub struct DryRunSequence<'a> {
    rows: Overlay<'a>,
    actor: Actor,
    wall: UnixMillis,
}

impl<'a> DryRunSequence<'a> {
    #[must_use]
    pub fn new(rows: &'a dyn Rows, actor: Actor, wall: UnixMillis) -> Self {
        Self { rows: Overlay::new(rows), actor, wall }
    }

    /// The rows as the commands so far have left them.
    #[must_use]
    pub fn rows(&self) -> &dyn Rows {
        &self.rows
    }

    /// Decides the next command as if it were signed under this key. A refused one changes nothing.
    pub fn decide_as_if_signed(&mut self, command: &Command, key: IdempotencyKey) -> Result<Answer, Stop> {
        let actor = self.actor.clone();
        let wall = self.wall;
        let next_seq = RecordSeq(tree::size(self.rows())?);
        let signature = Signature { public_key: Vec::new().into(), value: Vec::new().into(), at: wall, passkey: None };
        let context = CommandContext { actor, wall, next_seq, signed: Some(CheckedSignature { key, signature }) };
        let tried = confined::run_rules_atomically(&mut self.rows, |rows| {
            let applied = apply_with_ledger(rows, &context, command, crate::removal::read_record)?;
            // Rows are keyed by the numbers of records, so the ledger has to grow too.
            super::append_records(rows, &[0; 32], &applied.records)?;
            Ok(applied.outcome)
        })?;
        Ok(tried.map_err(|Panicked(error)| internal_refusal(std::io::Error::other(error)))??)
    }
}
