//! Notices 待办提示: findings that a regulation wants the head of a unit to be told of. A notice stays on the list until the
//! head confirms that they have seen it. Only that of an important mark blocks anything.

use strongroom_profile::{
    act::Act,
    topic::{Topic, cited},
};
use strongroom_types::{
    ActivityId, DeviceId, ItemId, PrincipalId, RecordSeq, Refusal, RequestId, Role, UnitId, UnixMillis, limits, msg,
    rows::{RowError, Rows, Table},
};

use crate::{
    base::{
        check::{check_text, required},
        cluster::newest_first,
        step::Stop,
    },
    field::{delay, long_term, mark},
    item::Description,
    registers::{
        access::{role_refused, within_unit},
        decision::Decision,
        unit,
    },
    rulebook::in_force,
};

/// Notices to the head of a unit, newest first.
pub const NOTICES: Table<(UnitId, u64), NoticeRow> = Table::new(55, "notices");

/// A notice, numbered by the record that caused it.
#[derive(Clone, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub struct NoticeRow {
    /// The head of this unit is told.
    #[n(0)]
    pub unit: UnitId,
    /// Such as `EXEMPTION_LATE`.
    #[n(1)]
    pub finding: String,
    #[n(2)]
    pub activity: Option<ActivityId>,
    #[n(3)]
    pub device: Option<DeviceId>,
    #[n(4)]
    pub at: UnixMillis,
    /// Record that caused it.
    #[n(5)]
    pub seq: RecordSeq,
    #[n(6)]
    pub seen: Option<Seen>,
    /// A notice about a request is for the head of the agency.
    #[n(7)]
    pub request: Option<RequestId>,
    #[n(8)]
    pub item: Option<ItemId>,
    /// Long-term triggers that somebody's words speak of: the head says whether they apply.
    #[n(9)]
    #[cbor(default, skip_if = "strongroom_types::is_default")]
    pub triggers: Vec<String>,
    /// What else the same record's words are asked of: one label may be that of recordings of several activities.
    #[n(10)]
    #[cbor(default, skip_if = "strongroom_types::is_default")]
    pub further: Vec<Question>,
}

/// Whether long-term triggers apply to an activity, or to an item without one.
#[derive(Clone, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub struct Question {
    #[n(0)]
    pub activity: Option<ActivityId>,
    /// The item that the words were said of, where it was one.
    #[n(1)]
    pub item: Option<ItemId>,
    #[n(2)]
    pub triggers: Vec<String>,
}

impl NoticeRow {
    /// What the head is asked; nothing where the notice only tells.
    #[must_use]
    pub fn questions(&self) -> Vec<Question> {
        let first = Question { activity: self.activity.clone(), item: self.item, triggers: self.triggers.clone() };
        let first = Some(first).filter(|question| !question.triggers.is_empty());
        first.into_iter().chain(self.further.iter().cloned()).collect()
    }
}

#[derive(Clone, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub struct Seen {
    #[n(0)]
    pub by: PrincipalId,
    #[n(1)]
    pub at: UnixMillis,
    #[n(2)]
    pub opinion: String,
    #[n(3)]
    pub seq: RecordSeq,
}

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

/// Adds a notice. The record that is appended next is its cause.
pub(crate) fn give(
    decision: &mut Decision<'_>,
    unit: &UnitId,
    finding: &str,
    activity: Option<&ActivityId>,
    device: Option<&DeviceId>,
) -> Result<(), Stop> {
    let (activity, device) = (activity.cloned(), device.cloned());
    let row = NoticeRow { activity, device, ..about_nothing(decision, unit, finding)? };
    NOTICES.write(decision.rows, &(row.unit.clone(), newest_first(row.seq.0)), &row);
    Ok(())
}

/// Adds a notice about a request, for the head of the agency. The record that is appended next is its cause.
pub(crate) fn give_of_request(
    decision: &mut Decision<'_>,
    unit: &UnitId,
    finding: &str,
    request: RequestId,
) -> Result<(), Stop> {
    let row = NoticeRow { request: Some(request), ..about_nothing(decision, unit, finding)? };
    NOTICES.write(decision.rows, &(row.unit.clone(), newest_first(row.seq.0)), &row);
    Ok(())
}

/// Adds a notice about an item. The record that is appended next is its cause.
pub(crate) fn give_of_item(
    decision: &mut Decision<'_>,
    (item, about): (ItemId, &Description),
    finding: &str,
) -> Result<(), Stop> {
    let (item, device) = (Some(item), Some(about.device.clone()));
    let row = NoticeRow { item, device, ..about_nothing(decision, &about.unit, finding)? };
    NOTICES.write(decision.rows, &(row.unit.clone(), newest_first(row.seq.0)), &row);
    Ok(())
}

/// Asks the head of a unit. Returns by which unit and record the notice is known.
pub(crate) fn ask(decision: &mut Decision<'_>, unit: &UnitId, question: Question) -> Result<(UnitId, RecordSeq), Stop> {
    let mut row = about_nothing(decision, unit, "LONG_TERM_TO_DECIDE")?;
    let key = (row.unit.clone(), newest_first(row.seq.0));
    if let Some(asked) = NOTICES.read(decision.rows, &key)? {
        row = asked;
        row.further.push(question);
    } else {
        (row.activity, row.item, row.triggers) = (question.activity, question.item, question.triggers);
    }
    NOTICES.write(decision.rows, &key, &row);
    Ok((row.unit, row.seq))
}

/// Whether somebody still has to look at it.
pub fn waits(rows: &(impl Rows + ?Sized), notice: &NoticeRow) -> Result<bool, RowError> {
    if notice.finding == delay::TO_CONFIRM {
        return delay::waits(rows, notice);
    }
    let questions = notice.questions();
    let mut answered = !questions.is_empty() && notice.finding != mark::FINDING;
    for question in &questions {
        answered &= long_term::unset(rows, question)?.is_empty();
    }
    Ok(notice.seen.is_none() && !answered)
}

/// Notices that wait for the head of a unit, or of any, newest first in each unit: of a thousand.
pub fn waiting(rows: &(impl Rows + ?Sized), unit: Option<&UnitId>) -> Result<Vec<NoticeRow>, RowError> {
    let found = match unit {
        Some(unit) => NOTICES.scan(rows, unit, None, limits::PAGE_ROWS_MAX)?,
        None => NOTICES.scan(rows, &(), None, limits::PAGE_ROWS_MAX)?,
    };
    let mut waiting = Vec::new();
    for (_, notice) in found {
        if notice.request.is_none() && waits(rows, &notice)? {
            waiting.push(notice);
        }
    }
    Ok(waiting)
}

/// The commands that answer it, where seeing it is not enough.
pub fn next(rows: &(impl Rows + ?Sized), notice: &NoticeRow) -> Result<Vec<String>, Stop> {
    match &notice.activity {
        Some(activity) if notice.finding == delay::TO_CONFIRM => Ok(vec![delay::confirmation(activity, notice.seq)]),
        Some(_) | None => Ok(long_term::told(rows, notice)?.into_iter().map(|prompt| prompt.command).collect()),
    }
}

fn about_nothing(decision: &Decision<'_>, unit: &UnitId, finding: &str) -> Result<NoticeRow, Stop> {
    Ok(NoticeRow {
        // The unit may have ended: then its successor's head is told.
        unit: unit::current(&*decision.rows, unit)?.id,
        finding: finding.to_owned(),
        activity: None,
        device: None,
        at: decision.wall,
        seq: decision.next_seq(),
        seen: None,
        request: None,
        item: None,
        triggers: Vec::new(),
        further: Vec::new(),
    })
}

pub(crate) fn acknowledge(decision: &mut Decision<'_>, command: &AcknowledgeNotice) -> Result<RecordSeq, Stop> {
    let head = decision.authorize(Act::NoticeAcknowledge)?;
    within_unit(&head, &command.unit)?;
    check_text(msg!("the-notice-opinion"), &command.opinion)?;
    let mut row = read(decision.rows, &command.unit, command.notice)?;
    let profile = in_force::profile_of(&*decision.rows, &command.unit)?;
    let rule = match (&row.request, &row.device) {
        (Some(_), _) => "C5".into(),
        (None, Some(_)) if row.finding == mark::FINDING => "G7".into(),
        (None, Some(_)) => profile.rule_on(Topic::DeviceCustody),
        (None, None) if !row.triggers.is_empty() => {
            cited(profile.long_term.as_ref().map(|long_term| &long_term.source), "G7")
        }
        (None, None) => profile.exemption_rule(),
    };
    if waits(&*decision.rows, &row)? && !row.triggers.is_empty() {
        required(msg!("the-long-term-refusal-reason"), &command.opinion, rule)?;
    }
    if row.request.is_some() && !head.roles.contains(&Role::Head) {
        return Err(role_refused(&head, msg!("to-answer-notice"), &[Role::Head], rule).into());
    }
    if let Some(seen) = &row.seen {
        refuse!(
            WrongState,
            rule,
            msg!("notice-already-seen", notice = command.notice, person = seen.by, time = seen.at),
            msg!("hint-notice-needs-no-action")
        );
    }
    if row.finding == delay::TO_CONFIRM {
        let command = row.activity.as_ref().map(|activity| delay::confirmation(activity, row.seq));
        refuse!(
            WrongState,
            profile.ingest_rule(),
            msg!("notice-delay-needs-decision"),
            msg!("hint-bare-command", command = command.unwrap_or_default())
        );
    }
    let facts = facts!(
        Unit = command.unit.as_str(),
        Entry = command.notice.0,
        Finding = row.finding.as_str(),
        ReasonGiven = command.opinion.as_str()
    );
    let seq = decision.record(Act::NoticeAcknowledge, rule, Vec::new(), facts);
    if let Some(item) = row.item.filter(|_| row.finding == mark::FINDING) {
        mark::OPEN_MARKS.remove(decision.rows, &item);
    }
    row.seen = Some(Seen { by: head.id, at: decision.wall, opinion: command.opinion.clone(), seq });
    NOTICES.write(decision.rows, &(command.unit.clone(), newest_first(command.notice.0)), &row);
    Ok(seq)
}

fn read(rows: &(impl Rows + ?Sized), unit: &UnitId, notice: RecordSeq) -> Result<NoticeRow, Stop> {
    NOTICES
        .read(rows, &(unit.clone(), newest_first(notice.0)))?
        .ok_or_else(|| Refusal::not_found(msg!("the-unit-notice", notice, unit)).into())
}
