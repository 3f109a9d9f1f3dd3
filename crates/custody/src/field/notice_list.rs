//! The stored notices, and how a rule adds one. [`crate::field::notice`] says which of them still wait, and answers them.

use strongroom_types::{
    ActivityId, CaseId, DeviceId, ItemId, PrincipalId, RecordSeq, RequestId, UnitId, UnixMillis, rows::Table,
};

use crate::{
    base::{cluster::newest_first_key, step::Stop},
    item::Description,
    registers::{decision::Decision, unit},
};

/// Notices to the head of a unit, newest first.
pub const NOTICES: Table<(UnitId, u64), NoticeRow> = Table::new(55, "notices");

/// The finding of a notice that only asks about long-term triggers.
pub(crate) const LONG_TERM_TO_DECIDE: &str = "LONG_TERM_TO_DECIDE";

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
    pub seen: Option<Acknowledgement>,
    /// A notice about a request is for the head of the agency.
    #[n(7)]
    pub request: Option<RequestId>,
    #[n(8)]
    pub item: Option<ItemId>,
    /// Long-term triggers that somebody's words speak of: the head says whether they apply.
    #[n(9)]
    #[cbor(default, skip_if = "strongroom_types::is_default")]
    pub triggers: Vec<String>,
    /// Further questions of the same record: one label may be that of recordings of several activities.
    #[n(10)]
    #[cbor(default, skip_if = "strongroom_types::is_default")]
    pub further: Vec<TriggerQuestion>,
    /// The case that the item was bound to by mistake.
    #[n(11)]
    pub case: Option<CaseId>,
}

/// Whether long-term triggers apply to an activity, or to an item without one.
#[derive(Clone, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub struct TriggerQuestion {
    #[n(0)]
    pub activity: Option<ActivityId>,
    /// The item that the words were said of, where it was one.
    #[n(1)]
    pub item: Option<ItemId>,
    #[n(2)]
    pub triggers: Vec<String>,
}

impl NoticeRow {
    /// The questions to the head; nothing where the notice only tells.
    #[must_use]
    pub fn questions(&self) -> Vec<TriggerQuestion> {
        let first =
            TriggerQuestion { activity: self.activity.clone(), item: self.item, triggers: self.triggers.clone() };
        let first = Some(first).filter(|question| !question.triggers.is_empty());
        first.into_iter().chain(self.further.iter().cloned()).collect()
    }
}

#[derive(Clone, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub struct Acknowledgement {
    #[n(0)]
    pub by: PrincipalId,
    #[n(1)]
    pub at: UnixMillis,
    #[n(2)]
    pub opinion: String,
    #[n(3)]
    pub seq: RecordSeq,
}

/// Adds a notice. The record that is appended next is its cause.
pub(crate) fn add_notice(
    decision: &mut Decision<'_>,
    unit: &UnitId,
    finding: &str,
    activity: Option<&ActivityId>,
    device: Option<&DeviceId>,
) -> Result<(), Stop> {
    let activity = activity.cloned();
    let device = device.cloned();
    let row = NoticeRow { activity, device, ..new_notice_row(decision, unit, finding)? };
    NOTICES.write(decision.rows, &(row.unit.clone(), newest_first_key(row.seq.0)), &row);
    Ok(())
}

/// Adds a notice about a request, for the head of the agency. The record that is appended next is its cause.
pub(crate) fn add_request_notice(
    decision: &mut Decision<'_>,
    unit: &UnitId,
    finding: &str,
    request: RequestId,
) -> Result<(), Stop> {
    let row = NoticeRow { request: Some(request), ..new_notice_row(decision, unit, finding)? };
    NOTICES.write(decision.rows, &(row.unit.clone(), newest_first_key(row.seq.0)), &row);
    Ok(())
}

/// Adds a notice about an item. The record that is appended next is its cause.
pub(crate) fn add_item_notice(
    decision: &mut Decision<'_>,
    (item, about): (ItemId, &Description),
    finding: &str,
) -> Result<(), Stop> {
    let item = Some(item);
    let device = Some(about.device.clone());
    let row = NoticeRow { item, device, ..new_notice_row(decision, &about.unit, finding)? };
    NOTICES.write(decision.rows, &(row.unit.clone(), newest_first_key(row.seq.0)), &row);
    Ok(())
}

/// Adds a notice about the binding of an activity's item. The record that is appended next is its cause.
pub(crate) fn add_case_binding_notice(
    decision: &mut Decision<'_>,
    unit: &UnitId,
    finding: &str,
    (activity, item, case): (&ActivityId, ItemId, &CaseId),
) -> Result<(), Stop> {
    let activity = Some(activity.clone());
    let item = Some(item);
    let case = Some(case.clone());
    let row = NoticeRow { activity, item, case, ..new_notice_row(decision, unit, finding)? };
    NOTICES.write(decision.rows, &(row.unit.clone(), newest_first_key(row.seq.0)), &row);
    Ok(())
}

/// Asks the head of a unit. Returns by which unit and record the notice is known.
pub(crate) fn add_trigger_question(
    decision: &mut Decision<'_>,
    unit: &UnitId,
    question: TriggerQuestion,
) -> Result<(UnitId, RecordSeq), Stop> {
    let mut row = new_notice_row(decision, unit, LONG_TERM_TO_DECIDE)?;
    let key = (row.unit.clone(), newest_first_key(row.seq.0));
    if let Some(asked) = NOTICES.read(decision.rows, &key)? {
        row = asked;
        row.further.push(question);
    } else {
        (row.activity, row.item, row.triggers) = (question.activity, question.item, question.triggers);
    }
    NOTICES.write(decision.rows, &key, &row);
    Ok((row.unit, row.seq))
}

fn new_notice_row(decision: &Decision<'_>, unit: &UnitId, finding: &str) -> Result<NoticeRow, Stop> {
    Ok(NoticeRow {
        // The unit may have ended: then its successor's head is told.
        unit: unit::current_successor(&*decision.rows, unit)?.id,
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
        case: None,
    })
}
