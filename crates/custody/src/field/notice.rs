//! Notices 待办提示: findings that a regulation wants the head of a unit to be told of. A notice stays on the list until the
//! head confirms that they have seen it. An important mark and a long-term question keep their items meanwhile.

use strongroom_profile::{
    act::Act,
    topic::{Topic, citation_or_general_rule},
};
use strongroom_types::{
    RecordSeq, Refusal, Role, Rule, UnitId, limits, msg,
    rows::{RowError, Rows},
};

use crate::{
    base::{
        check::{check_text_length, require_text},
        cluster::newest_first_key,
        step::Stop,
    },
    field::{activity::row::DELAY_TO_CONFIRM, delay, long_term, mark},
    registers::{
        access::{require_within_unit, role_refusal},
        decision::Decision,
    },
    rulebook::in_force,
};

pub use crate::field::notice_list::{Acknowledgement, NOTICES, NoticeRow, TriggerQuestion};

#[derive(Clone, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub struct AcknowledgeNotice {
    #[n(0)]
    pub unit: UnitId,
    /// Record that caused it.
    #[n(1)]
    pub notice: RecordSeq,
    /// May be empty.
    #[n(2)]
    pub opinion: String,
}

/// Whether somebody still has to look at it.
pub fn awaits_review(rows: &(impl Rows + ?Sized), notice: &NoticeRow) -> Result<bool, RowError> {
    if notice.finding == DELAY_TO_CONFIRM {
        return delay::awaits_answer(rows, notice);
    }
    let questions = notice.questions();
    let mut answered = !questions.is_empty() && notice.finding != mark::FINDING;
    for question in &questions {
        answered &= long_term::triggers_not_yet_set(rows, question)?.is_empty();
    }
    Ok(notice.seen.is_none() && !answered)
}

/// Notices that wait for the head of a unit, or of any, newest first in each unit: of a thousand.
pub fn waiting_notices(rows: &(impl Rows + ?Sized), unit: Option<&UnitId>) -> Result<Vec<NoticeRow>, RowError> {
    let found = match unit {
        Some(unit) => NOTICES.scan(rows, unit, None, limits::PAGE_ROWS_MAX)?,
        None => NOTICES.scan(rows, &(), None, limits::PAGE_ROWS_MAX)?,
    };
    let mut waiting = Vec::new();
    for (_, notice) in found {
        if notice.request.is_none() && awaits_review(rows, &notice)? {
            waiting.push(notice);
        }
    }
    Ok(waiting)
}

/// The commands that answer it, where seeing it is not enough.
pub fn cli_commands_to_answer(rows: &(impl Rows + ?Sized), notice: &NoticeRow) -> Result<Vec<String>, Stop> {
    match &notice.activity {
        Some(activity) if notice.finding == DELAY_TO_CONFIRM => {
            Ok(vec![delay::cli_command_to_confirm(activity, notice.seq)])
        }
        Some(_) | None => {
            Ok(long_term::open_questions(rows, notice)?.into_iter().map(|prompt| prompt.command).collect())
        }
    }
}

pub(crate) fn acknowledge(decision: &mut Decision<'_>, command: &AcknowledgeNotice) -> Result<RecordSeq, Stop> {
    let head = decision.authorize(Act::NoticeAcknowledge)?;
    require_within_unit(&head, &command.unit)?;
    check_text_length(msg!("the-notice-opinion"), &command.opinion)?;
    let mut row = read(decision.rows, &command.unit, command.notice)?;
    let profile = in_force::profile_of_unit(&*decision.rows, &command.unit)?;
    let rule = match (&row.request, &row.device) {
        (Some(_), _) => Rule::C5.into(),
        (None, Some(_)) if row.finding == mark::FINDING => Rule::G7.into(),
        (None, Some(_)) => profile.citation_for_topic(Topic::DeviceCustody),
        (None, None) if !row.triggers.is_empty() => {
            citation_or_general_rule(profile.long_term.as_ref().map(|long_term| &long_term.source), Rule::G7)
        }
        (None, None) => profile.exemption_citation(),
    };
    if awaits_review(&*decision.rows, &row)? && !row.triggers.is_empty() {
        require_text(msg!("the-long-term-refusal-reason"), &command.opinion, rule)?;
    }
    if row.request.is_some() && !head.roles.contains(&Role::Head) {
        return Err(role_refusal(&head, msg!("to-answer-notice"), &[Role::Head], rule).into());
    }
    if let Some(seen) = &row.seen {
        refuse!(
            WrongState,
            rule,
            msg!("notice-already-seen", notice = command.notice, person = seen.by, time = seen.at),
            msg!("hint-notice-needs-no-action")
        );
    }
    if row.finding == DELAY_TO_CONFIRM {
        let command = row.activity.as_ref().map(|activity| delay::cli_command_to_confirm(activity, row.seq));
        refuse!(
            WrongState,
            profile.ingest_citation(),
            msg!("notice-delay-needs-decision"),
            msg!("hint-bare-command", command = command.unwrap_or_default())
        );
    }
    let facts =
        facts!(Unit = &command.unit, Entry = command.notice.0, Finding = &row.finding, ReasonGiven = &command.opinion);
    let seq = decision.append_record(Act::NoticeAcknowledge, rule, Vec::new(), facts);
    if let Some(item) = row.item
        && row.finding == mark::FINDING
    {
        mark::OPEN_MARKS.remove(decision.rows, &item);
    }
    row.seen = Some(Acknowledgement { by: head.id, at: decision.wall, opinion: command.opinion.clone(), seq });
    NOTICES.write(decision.rows, &(command.unit.clone(), newest_first_key(command.notice.0)), &row);
    Ok(seq)
}

fn read(rows: &(impl Rows + ?Sized), unit: &UnitId, notice: RecordSeq) -> Result<NoticeRow, Stop> {
    NOTICES
        .read(rows, &(unit.clone(), newest_first_key(notice.0)))?
        .ok_or_else(|| Refusal::not_found(msg!("the-unit-notice", notice, unit)).into())
}
