//! Statements 书面说明: ingested like any original, and filed with the interruption or exemption that they explain.

use strongroom_profile::act::Act;
use strongroom_types::{ActivityId, ItemId, Message, RecordSeq, Refusal, limits, msg};

use crate::{
    base::{check::require_text, cluster::newest_first_key, record::Fact, step::Stop},
    field::{activity, exemption::EXEMPTIONS, interruption::INTERRUPTIONS},
    keeping::paper,
    registers::decision::Decision,
    rulebook::in_force,
};

pub use crate::field::activity::row::FiledStatement;

/// Register that a statement is added to.
#[derive(Clone, Copy, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
#[cbor(index_only)]
pub enum StatementSubject {
    #[n(0)]
    Interruption,
    #[n(1)]
    Exemption,
}

/// Adds a statement to an interruption or an exemption.
#[derive(Clone, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub struct FileStatement {
    #[n(0)]
    pub activity: ActivityId,
    #[n(1)]
    pub of: StatementSubject,
    /// Record of the interruption or exemption.
    #[n(2)]
    pub number: RecordSeq,
    /// The statement.
    #[n(3)]
    pub item: ItemId,
    #[n(4)]
    pub reported_to: String,
}

pub(crate) fn file_statement(decision: &mut Decision<'_>, command: &FileStatement) -> Result<RecordSeq, Stop> {
    let who = decision.authorize(Act::ActivityFile)?;
    let activity = activity::read_if_in_callers_unit(decision, &who, &command.activity)?;
    let profile = in_force::profile_of_unit(&*decision.rows, &activity.unit)?;
    let rule = match command.of {
        StatementSubject::Interruption => profile.interruption_citation(),
        StatementSubject::Exemption => profile.exemption_citation(),
    };
    require_text(Message::term("reported-to"), &command.reported_to, rule)?;
    activity::check_statement_item(decision, &activity, command.item)?;
    paper::link_to_activity(decision.rows, command.item, &activity.id);
    let seq = decision.next_seq();
    let at = decision.wall;
    let filed = FiledStatement { item: command.item, reported_to: command.reported_to.clone(), by: who.id, at, seq };
    let key = (activity.unit.clone(), newest_first_key(command.number.0));
    let unknown =
        || Refusal::not_found(msg!("the-activity-record", record = command.number, activity = command.activity));
    match command.of {
        StatementSubject::Interruption => {
            let row = INTERRUPTIONS.read(decision.rows, &key)?.filter(|row| row.activity == command.activity);
            let mut row = row.ok_or_else(unknown)?;
            push_statement_within_limit(&mut row.filed, filed)?;
            INTERRUPTIONS.write(decision.rows, &key, &row);
        }
        StatementSubject::Exemption => {
            let row = EXEMPTIONS.read(decision.rows, &key)?.filter(|row| row.activity == command.activity);
            let mut row = row.ok_or_else(unknown)?;
            push_statement_within_limit(&mut row.filed, filed)?;
            EXEMPTIONS.write(decision.rows, &key, &row);
        }
    }
    let mut facts = activity::activity_facts(&activity.id, &activity.unit);
    facts.insert(Fact::Entry, command.number.0.into());
    facts.insert(Fact::ReportedTo, command.reported_to.as_str().into());
    Ok(decision.append_record(Act::ActivityFile, rule, vec![command.item], facts))
}

fn push_statement_within_limit(filed: &mut Vec<FiledStatement>, new: FiledStatement) -> Result<(), Refusal> {
    if filed.len() >= limits::STATEMENTS_MAX {
        return Err(Refusal::invalid(msg!("statement-limit-reached", max = limits::STATEMENTS_MAX)));
    }
    filed.push(new);
    Ok(())
}
