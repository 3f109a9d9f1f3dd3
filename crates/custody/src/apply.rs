//! The entry point for custody's commands. A command makes all its changes, or is refused and makes none.

use strongroom_profile::act::Act;
use strongroom_types::{
    Refusal,
    rows::{Overlay, RowError, Rows},
};

use crate::{
    aliases,
    audit::digest,
    base::{context::CommandContext, record::Record, step::Stop},
    command::{Answer, Command},
    indexes::{self, Entry},
    ingest::upload,
    organisation::{
        place::{self, SigningPlace},
        voiding,
    },
    registers::decision::{Decision, EarlierRecordReader},
    request, signed_decision, tagging,
};

/// The result of a command.
#[derive(Clone, Debug)]
pub struct Applied {
    /// The answer, or the refusal: a refused command changed no row.
    pub outcome: Result<Answer, Refusal>,
    /// Records to append, in order, from [`CommandContext::next_seq`] on.
    pub records: Vec<Record>,
}

/// Decides a command and changes the rows where it is granted.
/// An error means that state cannot be read: the node must stop.
pub fn apply(rows: &mut dyn Rows, context: &CommandContext, command: &Command) -> Result<Applied, RowError> {
    apply_with_ledger(rows, context, command, |_, _| Ok(None))
}

/// Like [`apply()`], with a way to read earlier records from the ledger, which the fills after an upgrade need.
pub fn apply_with_ledger(
    rows: &mut dyn Rows,
    context: &CommandContext,
    command: &Command,
    ledger: EarlierRecordReader,
) -> Result<Applied, RowError> {
    // A rule may refuse after it has written rows. So all writes go to an overlay, which a refusal throws away.
    let mut overlay = Overlay::new(&*rows);
    let mut decision = Decision::new(&mut overlay, context, command.act(), command.about())?;
    decision.ledger = ledger;
    // Work out what must be signed, and where, before the command changes the rows that say so.
    let signed = signed_decision::asked(&*decision.rows, command)?;
    let place = match &signed {
        Some(assent) => {
            place::signing_place(&*decision.rows, assent.act(), assent.subject(), &assent.role_line_values())?
        }
        None => SigningPlace::Anywhere,
    };
    // Check the signature before aliases are replaced by codes: the caller signed the command as it was sent.
    let decided = decision.check_and_spend_signature(signed.as_ref()).and_then(|()| {
        match aliases::replace_words_by_codes(&decision, command)? {
            Some(coded) => coded.decide(&mut decision),
            None => command.decide(&mut decision),
        }
    });
    // Check the place of signing after the rule, so that nobody is sent to another console only to be refused there.
    let decided =
        decided.and_then(|answer| place.check_and_note_console(&mut decision, command.act()).map(|()| answer));
    // The next five steps act on what the rule has recorded or removed. They share its overlay, so that the uploads
    // and package plans of a removed item go in the same log entry as the item.
    let decided = decided.and_then(|answer| voiding::void_decisions_after_command(&mut decision).map(|()| answer));
    let decided = decided
        .and_then(|answer| crate::keeping::hold::unit::give_moved_holds_to_agency(&mut decision).map(|()| answer));
    let decided = decided.and_then(|answer| tagging::match_recordings_after_command(&mut decision).map(|()| answer));
    let decided = decided.and_then(|answer| upload::expire_copies_of_gone_items(&mut decision).map(|()| answer));
    let decided =
        decided.and_then(|answer| request::package::erase_plans_of_gone_items(&mut decision).map(|()| answer));
    match decided {
        Ok(answer) => {
            let records = decision.records;
            let wall = decision.wall;
            let changes = overlay.into_changes();
            // The audit digest needs the old rows, so it is computed before `indexes::write_changes_and_update_indexes` overwrites them.
            let sum = digest::sum_after_changes(&*rows, &changes)?;
            indexes::write_changes_and_update_indexes(
                rows,
                changes,
                &Entry { seq: context.next_seq, wall, records: &records },
            )?;
            if let Some(sum) = sum {
                // Write the sum last: the command's own changes may include the digest's row, with the old sum.
                digest::write_sum(rows, &sum)?;
            }
            Ok(Applied { outcome: Ok(answer), records })
        }
        Err(Stop::Refused(refusal)) => {
            let record = decision.build_refusal_record(&refusal);
            Ok(Applied { outcome: Err(refusal), records: record.into_iter().collect() })
        }
        Err(Stop::Rows(error)) => Err(error),
    }
}

/// The record of a refusal that `strongroom_machine` decided before asking custody. `None` if the refusal only says to
/// try again.
pub fn refusal_record(
    rows: &dyn Rows,
    context: &CommandContext,
    command: &Command,
    refusal: &Refusal,
) -> Result<Option<Record>, RowError> {
    Ok(Decision::new(&mut Overlay::new(rows), context, command.act(), command.about())?.build_refusal_record(refusal))
}

/// Like [`refusal_record`], for an act that is no command of custody.
pub fn refusal_record_for_act(
    rows: &dyn Rows,
    context: &CommandContext,
    act: Act,
    refusal: &Refusal,
) -> Result<Option<Record>, RowError> {
    let mut overlay = Overlay::new(rows);
    Ok(Decision::new_without_subject(&mut overlay, context, act)?.build_refusal_record(refusal))
}
