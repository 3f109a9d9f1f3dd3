//! Asking a colleague for help 协助 with something that was refused: a note in their inbox, and their answer in one's own.
//!
//! A note gives no right and takes no step. Whoever helps does so by the usual acts.

use strongroom_profile::act::Act;
use strongroom_types::{Cite, Message, PrincipalId, RecordSeq, Refusal, Rule, UnixMillis, limits, msg, rows::Table};

use crate::{
    base::{
        check::{check_required_field, check_text_length},
        step::Stop,
    },
    registers::{access, decision::Decision},
};

/// Notes that wait: to whom, from whom, and their record.
pub const HELP_NOTES: Table<(PrincipalId, PrincipalId, RecordSeq), NoteRow> = Table::new(247, "help_notes");

/// A note in somebody's inbox.
#[derive(Clone, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub struct NoteRow {
    #[n(0)]
    pub by: PrincipalId,
    #[n(1)]
    pub at: UnixMillis,
    #[n(2)]
    pub seq: RecordSeq,
    #[n(3)]
    pub text: String,
    #[n(4)]
    pub page: String,
    #[n(5)]
    pub is_answer: bool,
}

/// Puts a note into a colleague's inbox.
#[derive(Clone, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub struct AskHelp {
    #[n(0)]
    pub to: PrincipalId,
    #[n(1)]
    pub text: String,
    /// The page of the console that it is about; may be empty.
    #[n(2)]
    pub page: String,
}

/// Takes a note out of the caller's inbox.
#[derive(Clone, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub struct CloseHelp {
    #[n(0)]
    pub from: PrincipalId,
    #[n(1)]
    pub note: RecordSeq,
    /// For the inbox of whoever wrote the note; may be empty.
    #[n(2)]
    pub answer: String,
}

pub(crate) fn ask(decision: &mut Decision<'_>, command: &AskHelp) -> Result<RecordSeq, Stop> {
    let by = decision.authorize(Act::HelpAsk)?.id;
    let AskHelp { to, text, page } = command.clone();
    check_required_field(msg!("the-reason"), &text, Cite::NONE)?;
    check_text_length(Message::term("page"), &page)?;
    let helper = access::read_principal(&*decision.rows, &to)?;
    if !helper.is_some_and(|helper| helper.is_person() && helper.revoked_at.is_none()) {
        return Err(Refusal::not_found(msg!("the-principal", principal = to)).into());
    }
    let waiting = HELP_NOTES.scan(&*decision.rows, &(to.clone(), by.clone()), None, limits::HELP_NOTES_MAX)?;
    if waiting.len() >= limits::HELP_NOTES_MAX {
        let message = msg!("help-too-many-open-notes", recipient = to, count = waiting.len());
        refuse!(WrongState, Rule::C5, message, msg!("hint-contact-note-recipient"));
    }
    let facts = facts!(Principal = to.as_str(), ReasonGiven = text.as_str());
    let seq = decision.append_record(Act::HelpAsk, Rule::C5, Vec::new(), facts);
    let note = NoteRow { by: by.clone(), at: decision.wall, seq, text, page, is_answer: false };
    HELP_NOTES.write(decision.rows, &(to, by, seq), &note);
    Ok(seq)
}

pub(crate) fn close(decision: &mut Decision<'_>, command: &CloseHelp) -> Result<RecordSeq, Stop> {
    let by = decision.authorize(Act::HelpClose)?.id;
    let CloseHelp { from, note, answer } = command.clone();
    check_text_length(msg!("the-reason"), &answer)?;
    let key = (by.clone(), from.clone(), note);
    let Some(row) = HELP_NOTES.read(&*decision.rows, &key)? else {
        refuse!(NotFound, Cite::NONE, msg!("help-note-not-in-inbox"), Message::none());
    };
    HELP_NOTES.remove(decision.rows, &key);
    let facts = facts!(Principal = from.as_str(), Entry = note.0, ReasonGiven = answer.as_str());
    let seq = decision.append_record(Act::HelpClose, Rule::C5, Vec::new(), facts);
    if !answer.trim().is_empty() {
        let note = NoteRow { by: by.clone(), at: decision.wall, seq, text: answer, page: row.page, is_answer: true };
        HELP_NOTES.write(decision.rows, &(from, by, seq), &note);
    }
    Ok(seq)
}
