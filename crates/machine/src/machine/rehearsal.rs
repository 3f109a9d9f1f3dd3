//! Tells a caller whether a command would be granted, and what to sign. A text can list items and quote a form, so only
//! somebody who may decide gets it.

use strongroom_custody::{
    Actor, Command, CommandContext,
    apply::apply_with_ledger,
    base::{
        context::{CheckedSignature, Signature},
        step::Stop,
    },
    dry_run, signed_decision,
};
use strongroom_ledger::tree;
use strongroom_types::{
    DecisionText, IdempotencyKey, KeyHash, RecordSeq, UnixMillis,
    rows::{Overlay, Rows},
};

use super::facts::add_cluster_facts_to_command;
use crate::{
    confined::{self, Panicked},
    error::internal_refusal,
};

/// A decision that is about to be signed.
pub struct DecisionDryRun {
    pub actor: Actor,
    pub key: IdempotencyKey,
    pub signed_at: UnixMillis,
    pub wall: UnixMillis,
}

impl DecisionDryRun {
    /// Refuses what the rules would refuse, apart from a missing signature.
    pub fn check_allowed(rows: &dyn Rows, caller: KeyHash, wall: UnixMillis, command: &Command) -> Result<(), Stop> {
        let tried = confined::run_rules_atomically(&mut Overlay::new(rows), |rows| {
            let filled = add_cluster_facts_to_command(rows, &Actor::Client(caller), command)?;
            Ok(filled.map(|filled| dry_run::simulate_command(rows, caller, wall, filled.as_ref().unwrap_or(command))))
        })?;
        tried.map_err(|Panicked(error)| internal_refusal(std::io::Error::other(error)))??.map(drop)
    }

    /// Decides the command as if it were signed, and keeps nothing but its text. None if it takes no signature.
    pub fn text_to_sign(self, rows: &dyn Rows, command: &Command) -> Result<Option<DecisionText>, Stop> {
        let signature =
            Signature { public_key: Vec::new().into(), value: Vec::new().into(), at: self.signed_at, passkey: None };
        let signed = Some(CheckedSignature { key: self.key, signature });
        let context =
            CommandContext { actor: self.actor, wall: self.wall, next_seq: RecordSeq(tree::size(rows)?), signed };
        let tried = confined::run_rules_atomically(&mut Overlay::new(rows), |rows| {
            let filled = match add_cluster_facts_to_command(rows, &context.actor, command)? {
                Ok(filled) => filled,
                Err(refusal) => return Ok(Err(refusal)),
            };
            let command = filled.as_ref().unwrap_or(command);
            let text = signed_decision::asked(&*rows, command)?;
            // Only a passkey gets these through the rules, and their texts repeat what the caller sent.
            if matches!(command, Command::OpenLogin(_) | Command::OfferPasskey(_)) {
                return Ok(Ok(text));
            }
            Ok(apply_with_ledger(rows, &context, command, crate::removal::read_record)?.outcome.map(|_| text))
        })?;
        Ok(tried.map_err(|Panicked(error)| internal_refusal(std::io::Error::other(error)))??)
    }
}
