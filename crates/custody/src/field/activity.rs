//! Activities 执法活动: the piece of enforcement work that recordings belong to, with its phases and the events that
//! deadlines are counted from. Nothing is overwritten: a correction is added, and the first value stays visible.
//!
//! A station knows only the number of an activity, and may send items before anybody opens the activity. They wait
//! under that number. An activity is never a reason to refuse an item.

pub mod row;

use strongroom_profile::words::DISOWNED;
use strongroom_types::{
    ActivityId, DeviceId, ItemId, Message, PrincipalId, Reason, RecordSeq, Refusal, Rule, UnitId, UnixMillis, limits,
    msg,
    rows::{RowError, Rows, Table},
};

use crate::{
    base::{record::Facts, step::Stop},
    field::{
        activity::row::{ActivityRow, ItemTimesRow, Moment},
        device,
        gaps::RecordedSpan,
    },
    item::{Description, ItemRow, read_sealed, refuse_quarantined, trace},
    keeping::shared::{ACTIVITY_ITEMS, ActivityAttachmentRow, current_activities},
    registers::{
        access::{self, PrincipalRow, require_within_unit},
        decision::Decision,
        unit,
    },
};

pub use row::{AddPhase, AttachItem, CorrectActivity, OpenActivity, SetMoment};

pub const ACTIVITIES: Table<ActivityId, ActivityRow> = Table::new(49, "activities");

/// Clock offset and labelling time of each item.
pub const ITEM_TIMES: Table<ItemId, ItemTimesRow> = Table::new(51, "item_times");

/// Activities of a unit, newest first.
pub const ACTIVITIES_BY_UNIT: Table<(UnitId, u64), ActivityId> = Table::new(54, "activities_by_unit");

/// The activity of an item, if it is this person's own work. The station must have sent the item with the activity's
/// number. And either they opened the activity before that, or another person named them as an officer of it. This
/// stops people from claiming footage as their own afterwards. Whoever had the camera by the custodian's register claims
/// nothing, so an activity of theirs counts whenever the item came into it.
pub fn find_own_activity_of_item(
    rows: &(impl Rows + ?Sized),
    who: &PrincipalId,
    id: ItemId,
    item: &ItemRow,
) -> Result<Option<ActivityId>, RowError> {
    let has_recorded = item_times(rows, id)?.user.as_ref() == Some(who) && !is_item_disowned_by(item, who);
    if has_recorded {
        for number in current_activities(rows, id, item)? {
            let Some(row) = ACTIVITIES.read(rows, &number)? else { continue };
            // A system's word counts once a person has attached the recording.
            let attached_by = ACTIVITY_ITEMS.read(rows, &(number.clone(), id))?.and_then(|attached| attached.by);
            let is_by_system = access::is_external_system(rows, attached_by.as_ref().unwrap_or(&row.opened_by))?;
            let is_theirs = row.opened_by == *who || row.officers.iter().any(|officer| officer.name == who.as_str());
            if is_theirs && !is_by_system {
                return Ok(Some(number));
            }
        }
    }
    let Some(number) = &item.description.activity else { return Ok(None) };
    let (Some(row), Some(attached)) =
        (ACTIVITIES.read(rows, number)?, ACTIVITY_ITEMS.read(rows, &(number.clone(), id))?)
    else {
        return Ok(None);
    };
    let officers_by_themselves = row.opened_by == *who
        || row.corrections.iter().any(|correction| correction.field == "officers" && correction.by == *who);
    let is_officer = row.officers.iter().any(|officer| officer.name == who.as_str())
        && !officers_by_themselves
        && !access::is_external_system(rows, &row.opened_by)?;
    let opened_before = row.opened_by == *who && row.seq < item.seq;
    let own = row.unit == item.description.unit && attached.detached.is_none() && (opened_before || is_officer);
    Ok(own.then(|| number.clone()))
}

/// An activity of the item that names this person as an officer. That alone does not make the item their own work.
pub(crate) fn item_activity_naming_officer(
    rows: &(impl Rows + ?Sized),
    who: &PrincipalId,
    id: ItemId,
    item: &ItemRow,
) -> Result<Option<ActivityId>, RowError> {
    for number in current_activities(rows, id, item)? {
        let Some(row) = ACTIVITIES.read(rows, &number)? else { continue };
        if row.opened_by == *who || row.officers.iter().any(|officer| officer.name == who.as_str()) {
            return Ok(Some(number));
        }
    }
    Ok(None)
}

/// The first activity that an item is a recording of. A station may have named one of another unit.
pub fn first_activity_of_item(
    rows: &(impl Rows + ?Sized),
    id: ItemId,
    item: &ItemRow,
) -> Result<Option<ActivityRow>, RowError> {
    for number in current_activities(rows, id, item)? {
        if let Some(row) = ACTIVITIES.read(rows, &number)?
            && recorded_span_of_item(rows, &row, id)?.is_some()
        {
            return Ok(Some(row));
        }
    }
    Ok(None)
}

/// Whether this person's last word on the item is that it is not theirs.
#[must_use]
pub fn is_item_disowned_by(item: &ItemRow, who: &PrincipalId) -> bool {
    let last = item.labels.get(DISOWNED).and_then(|values| values.iter().rfind(|label| label.by == *who));
    last.is_some_and(|label| !label.value.trim().is_empty())
}

pub fn item_times(rows: &(impl Rows + ?Sized), item: ItemId) -> Result<ItemTimesRow, RowError> {
    Ok(ITEM_TIMES.read(rows, &item)?.unwrap_or_default())
}

/// Notes that a device was sealed which recorded this activity. The record that is appended next explains what is
/// missing.
pub(crate) fn note_sealed_camera_on_activity(
    decision: &mut Decision<'_>,
    unit: &UnitId,
    id: &ActivityId,
    device: &DeviceId,
) -> Result<(), Stop> {
    let mut row = read(&*decision.rows, id)?;
    if !unit::is_same_unit(&*decision.rows, unit, &row.unit)? {
        return Err(
            Refusal::invalid(msg!("activity-device-unit-mismatch", activity = id, unit = row.unit, device)).into()
        );
    }
    if row.sealed.len() >= limits::ACTIVITY_ANGLES_MAX {
        return Err(
            Refusal::invalid(msg!("activity-sealed-device-limit", count = row.sealed.len(), activity = id)).into()
        );
    }
    row.sealed.push((device.clone(), decision.next_seq()));
    ACTIVITIES.write(decision.rows, id, &row);
    Ok(())
}

/// The activity, if it is of the caller's unit.
pub(crate) fn read_if_in_callers_unit(
    decision: &Decision<'_>,
    who: &PrincipalRow,
    id: &ActivityId,
) -> Result<ActivityRow, Stop> {
    let row = read(&*decision.rows, id)?;
    require_within_unit(who, &row.unit)?;
    Ok(row)
}

/// The activity of this number.
pub fn read(rows: &(impl Rows + ?Sized), id: &ActivityId) -> Result<ActivityRow, Stop> {
    ACTIVITIES.read(rows, id)?.ok_or_else(|| {
        Refusal::new(Reason::NotFound, Rule::B10, msg!("activity-not-open", activity = id), msg!("hint-open-activity"))
            .into()
    })
}

/// Items that were attached to an activity.
#[derive(Clone, Debug, Default)]
pub struct ActivityItems {
    /// Every item that was ever attached, also detached ones and those of other units.
    pub rows: Vec<(ItemId, ActivityAttachmentRow)>,
    /// Those that count as recordings of the activity, photos included, also if they are gone.
    pub recordings: Vec<RecordedSpan>,
    /// Those of them that are film or sound, cut at their pauses: only they are recorded time.
    pub timed: Vec<RecordedSpan>,
    /// False if there are more items than were read.
    pub whole: bool,
}

pub fn read_attached_items(rows: &(impl Rows + ?Sized), activity: &ActivityRow) -> Result<ActivityItems, RowError> {
    let page = ACTIVITY_ITEMS.scan(rows, &activity.id, None, limits::ACTIVITY_ITEMS_MAX)?;
    let mut attached = ActivityItems { whole: page.len() < limits::ACTIVITY_ITEMS_MAX, ..ActivityItems::default() };
    for (key, row) in page {
        let start = key.len().saturating_sub(16);
        let id = ItemId::try_from(&key[start..])
            .map_err(|error| RowError::Corrupt { table: ACTIVITY_ITEMS.name, detail: error.to_string() })?;
        if let Some((recording, timed)) = item_span_and_unpaused_parts(rows, activity, id)?
            && row.detached.is_none()
        {
            attached.recordings.push(recording);
            attached.timed.extend(timed);
        }
        attached.rows.push((id, row));
    }
    Ok(attached)
}

/// An item as a recording of an activity; none if it does not belong to it.
pub fn recorded_span_of_item(
    rows: &(impl Rows + ?Sized),
    activity: &ActivityRow,
    item: ItemId,
) -> Result<Option<RecordedSpan>, RowError> {
    match ACTIVITY_ITEMS.read(rows, &(activity.id.clone(), item))? {
        Some(row) if row.detached.is_none() => {
            Ok(item_span_and_unpaused_parts(rows, activity, item)?.map(|(recording, _)| recording))
        }
        Some(_) | None => Ok(None),
    }
}

/// With the times in which it has film or sound. Items of another unit, items in quarantine, companions, papers from a
/// desk and what was taken over do not count.
fn item_span_and_unpaused_parts(
    rows: &(impl Rows + ?Sized),
    activity: &ActivityRow,
    id: ItemId,
) -> Result<Option<(RecordedSpan, Vec<RecordedSpan>)>, RowError> {
    let Some(trace::ItemForReports { item, .. }) = trace::read_item_or_trace(rows, id)? else { return Ok(None) };
    if item.quarantined
        || item.description.device.is_desk()
        || item.description.is_companion()
        || item.description.is_from_old_store()
        || !was_item_in_activity_unit(rows, &item, activity)?
    {
        return Ok(None);
    }
    let times = item_times(rows, id)?;
    let start = times.corrected_time(item.description.recorded_start);
    // The device's clock was set back while it recorded: the length is unknown, so only the start counts.
    let end = times.corrected_time(item.description.recorded_end).max(start);
    let whole = RecordedSpan { item: id, start, end };
    let about = &item.description;
    Ok(Some((whole, if about.is_video_or_audio() { whole.without_pauses(about.pauses()) } else { Vec::new() })))
}

/// Whether an item is of an activity's unit, or was before it was refiled.
pub(super) fn was_item_in_activity_unit(
    rows: &(impl Rows + ?Sized),
    item: &ItemRow,
    activity: &ActivityRow,
) -> Result<bool, RowError> {
    item.past_and_present_units().try_fold(false, |was, own| Ok(was || unit::is_same_unit(rows, own, &activity.unit)?))
}

/// A finding if the recording began after the activity's end 事后补录. The earliest end that was ever given counts.
#[must_use]
pub fn late_recording_finding(activity: &ActivityRow, started: UnixMillis) -> Vec<String> {
    let ended = activity.times_given_for(Moment::ActivityEnded).iter().map(|value| value.at).min();
    if ended.is_some_and(|ended| started > ended) { vec!["SUSPECTED_BACKFILL".to_owned()] } else { Vec::new() }
}

pub(crate) fn activity_facts(id: &ActivityId, unit: &UnitId) -> Facts {
    facts!(Activity = id.as_str(), Unit = unit.as_str())
}

/// The clock offset and the officer of a recording.
pub(crate) fn clock_offset_and_officer_at_seal(
    rows: &(impl Rows + ?Sized),
    about: &Description,
) -> Result<ItemTimesRow, RowError> {
    // The register here says nothing of a camera's life under another system.
    if about.is_from_old_store() {
        return Ok(ItemTimesRow::default());
    }
    let clock = device::history::clock_offset_for_recording(rows, &about.device, about.recorded_start)?;
    let times = ItemTimesRow { clock, ..ItemTimesRow::default() };
    let user = device::history::holder_at(rows, &about.device, times.corrected_time(about.recorded_start))?;
    Ok(ItemTimesRow { user, ..times })
}

pub(super) fn check_below_limit(present: usize, most: usize, what: Message) -> Result<(), Refusal> {
    if present < most {
        return Ok(());
    }
    Err(Refusal::invalid(msg!("activity-limit-reached", max = most, entries = what)))
}

/// Refuses another record if the activity has as many as it takes.
pub(crate) fn check_room_for_record(present: &[RecordSeq], most: usize, what: Message) -> Result<(), Refusal> {
    check_below_limit(present.len(), most, what)
}

/// A statement must be a sealed item of the same unit.
pub(crate) fn check_statement_item(decision: &Decision<'_>, activity: &ActivityRow, id: ItemId) -> Result<(), Stop> {
    let item = read_sealed(&*decision.rows, id)?;
    refuse_quarantined(id, &item)?;
    if unit::is_same_unit(&*decision.rows, &item.description.unit, &activity.unit)? {
        return Ok(());
    }
    refuse!(
        OutsideUnit,
        Rule::C5,
        msg!("statement-unit-mismatch", item = id, item_unit = item.description.unit, activity_unit = activity.unit),
        msg!("hint-ingest-statement-for-unit")
    )
}
