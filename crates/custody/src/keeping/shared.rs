//! Long-term triggers and holds that keep whole activities: a complaint is about the visit, and not about one clip of
//! it (R-000-21b, R-004-7).
//!
//! They reach every item that was ever part of the activity: footage of other cameras, later uploads, and items that
//! were taken out again. Otherwise people could take footage out of the activity to keep it from a complaint.

use std::collections::BTreeSet;

use strongroom_types::{
    ActivityId, ItemId, Message, PrincipalId, RecordSeq, Refusal, Rule, UnixMillis, msg,
    rows::{RowError, Rows, Table},
};

use crate::{
    base::{
        scan,
        step::Stop,
        subtable::{Number, Subtable},
    },
    item::{ItemRow, recording::Recording, trace},
    keeping::{self, TriggerRow, spellings},
};

/// Activities that an item was attached to by hand; the one that its station named is in its description. No row is removed.
pub const ACTIVITIES_BY_ITEM: Table<(ItemId, ActivityId), ActivityId> = Table::new(36, "activities_by_item");

/// Items by the number of their activity. An item can arrive before its activity is opened.
pub const ACTIVITY_ITEMS: Table<(ActivityId, ItemId), ActivityAttachmentRow> = Table::new(50, "activity_items");

/// The keeping of whole activities.
pub const ACTIVITY_KEEPING: Table<ActivityId, ActivityKeepingRow> = Table::new(37, "activity_keeping");

/// Items with a hold or a trigger of their own, under each activity of their recording.
pub(crate) const NAMED_BY_ACTIVITY: Subtable<(ActivityId, ItemId), ItemId> =
    Subtable::new(Number::NamedByActivity, "named_by_activity");

/// Holds and triggers, by their first record, that were meant for an item without its activities.
pub(crate) const ONLY_THIS: Subtable<(ItemId, RecordSeq), ()> = Subtable::new(Number::OnlyThis, "only_this");

/// Triggers that were set on an item and are stored with its activities, each with one of those.
pub(crate) const TRIGGERED_THROUGH: Subtable<(ItemId, RecordSeq), (RecordSeq, ActivityId)> =
    Subtable::new(Number::TriggeredThrough, "triggered_through");

/// People's decisions about the keeping of one activity; absent until somebody sets something.
#[derive(Clone, Debug, Default, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub struct ActivityKeepingRow {
    /// Long-term triggers, oldest first.
    #[n(0)]
    pub triggers: Vec<TriggerRow>,
}

/// An item's place in an activity.
#[derive(Clone, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub struct ActivityAttachmentRow {
    /// Counted from 1.
    #[n(0)]
    pub phase: Option<u32>,
    #[n(1)]
    pub angle: Option<String>,
    /// None if the station sent the item with the activity's number.
    #[n(2)]
    pub by: Option<PrincipalId>,
    #[n(3)]
    pub at: UnixMillis,
    #[n(4)]
    pub seq: RecordSeq,
    /// Set if the item turned out not to belong here.
    #[n(5)]
    pub detached: Option<Detachment>,
}

#[derive(Clone, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub struct Detachment {
    #[n(0)]
    pub reason: String,
    #[n(1)]
    pub by: PrincipalId,
    #[n(2)]
    pub at: UnixMillis,
    #[n(3)]
    pub seq: RecordSeq,
}

/// Activities that an item was ever part of, in all their spellings.
pub fn all_activities_of_item(
    rows: &(impl Rows + ?Sized),
    id: ItemId,
    item: &ItemRow,
) -> Result<BTreeSet<ActivityId>, RowError> {
    let mut activities = activities_as_spelt(rows, id, item)?;
    for activity in activities.clone() {
        activities.extend(spellings::other_spellings(rows, &activity)?);
    }
    Ok(activities)
}

/// The same without their other spellings. A trigger is set on these and corrected on these, because auditors know no others.
pub(crate) fn activities_as_spelt(
    rows: &(impl Rows + ?Sized),
    id: ItemId,
    item: &ItemRow,
) -> Result<BTreeSet<ActivityId>, RowError> {
    let attached = scan::values_under_prefix(&ACTIVITIES_BY_ITEM, rows, &id)?;
    Ok(item.description.activity.iter().cloned().chain(attached).collect())
}

/// Activities that any member of an item's recording was ever part of, as the members spell them.
pub fn activities_of_recording(rows: &(impl Rows + ?Sized), id: ItemId) -> Result<BTreeSet<ActivityId>, RowError> {
    let mut activities = BTreeSet::new();
    for member in Recording::load(rows, id)?.members() {
        if let Some(counted) = trace::read_item_or_trace(rows, member)? {
            activities.extend(activities_as_spelt(rows, member, &counted.item)?);
        }
    }
    Ok(activities)
}

/// Activities that an item is in now: those that it was sent with or attached to, and not taken out of.
pub fn current_activities(
    rows: &(impl Rows + ?Sized),
    id: ItemId,
    item: &ItemRow,
) -> Result<Vec<ActivityId>, RowError> {
    let mut current = Vec::new();
    for activity in activities_as_spelt(rows, id, item)? {
        if ACTIVITY_ITEMS.read(rows, &(activity.clone(), id))?.is_some_and(|row| row.detached.is_none()) {
            current.push(activity);
        }
    }
    Ok(current)
}

/// The keeping of an activity; empty if nothing was set.
pub fn read(rows: &(impl Rows + ?Sized), activity: &ActivityId) -> Result<ActivityKeepingRow, RowError> {
    Ok(ACTIVITY_KEEPING.read(rows, activity)?.unwrap_or_default())
}

/// The triggers that were set on an item, whether they are stored with it or with its activities.
pub(crate) fn all_triggers_of_item(rows: &(impl Rows + ?Sized), id: ItemId) -> Result<Vec<TriggerRow>, RowError> {
    let mut triggers = keeping::read(rows, id)?.triggers;
    for (seq, first) in TRIGGERED_THROUGH.values_under_prefix(rows, &id)? {
        let mut activities = BTreeSet::from([first]);
        // A correction may have ended it in one activity and left it in another.
        if let Some(counted) = trace::read_item_or_trace(rows, id)? {
            activities.extend(all_activities_of_item(rows, id, &counted.item)?);
        }
        for activity in activities {
            triggers.extend(read(rows, &activity)?.triggers.into_iter().find(|one| one.seq == seq));
        }
    }
    Ok(triggers)
}

/// Sets a trigger on whole activities. It is refused if it would add nothing to any of them.
pub(crate) fn set_trigger(
    rows: &mut (impl Rows + ?Sized),
    activities: &BTreeSet<ActivityId>,
    trigger: &TriggerRow,
) -> Result<(), Stop> {
    let mut repeats = Vec::new();
    for activity in activities {
        let standing = read(&*rows, activity)?.triggers;
        repeats.extend(refuse_repeated_trigger(&standing, trigger, msg!("the-activity", activity)).err());
    }
    if repeats.len() == activities.len()
        && let Some(refusal) = repeats.pop()
    {
        return Err(refusal.into());
    }

    // Each activity gets it, so that it stands there when an earlier one is corrected.
    for activity in activities {
        let mut row = read(&*rows, activity)?;
        keeping::check_item_mark_limit(row.triggers.len(), "triggers")?;
        row.triggers.push(trigger.clone());
        ACTIVITY_KEEPING.write(rows, activity, &row);
    }
    Ok(())
}

/// Refuses a trigger that says again what a standing one says. A second complaint is a trigger of its own.
pub(super) fn refuse_repeated_trigger(
    standing: &[TriggerRow],
    trigger: &TriggerRow,
    of: Message,
) -> Result<(), Refusal> {
    let is_same = |set: &&TriggerRow| {
        let says_the_same = (&set.basis, &set.by) == (&trigger.basis, &trigger.by);
        set.code == trigger.code && set.corrected.is_none() && says_the_same
    };
    let Some(same) = standing.iter().find(is_same) else { return Ok(()) };
    refuse!(
        AlreadyExists,
        Rule::G7,
        msg!("trigger-already-set", subject = of, trigger = trigger.code, record = same.seq),
        Message::none()
    )
}

/// Names of activities as records have them, one a line.
pub(super) fn join_activity_names(activities: &BTreeSet<ActivityId>) -> String {
    activities.iter().map(ActivityId::as_str).collect::<Vec<_>>().join("\n")
}
