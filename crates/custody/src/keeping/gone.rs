//! What still counts of an item that is gone, and lists that name one.
//!
//! A hold or a binding keeps the others all the same, because a series may reach them next.

use std::collections::{BTreeMap, BTreeSet};

use strongroom_profile::act::Act;
use strongroom_types::{
    ActivityId, HoldId, ItemId, RecordSeq, Refusal, RemovalId, Rule, UnitId, UnixMillis, limits,
    rows::{RowError, Rows, Table},
};

use crate::{
    base::{
        scan,
        subtable::{Number, Subtable},
    },
    item::{
        ITEMS, ReceivedOriginal,
        recording::Recording,
        tombstone::{self, Tombstone},
    },
    keeping::{
        hold::{HOLDS, HoldRow, HoldScope},
        shared::{self, ACTIVITIES_BY_ITEM, ACTIVITY_ITEMS},
        transfer::check_rights_over_item,
    },
    registers::{access::PrincipalRow, decision::Decision},
};

/// The items of each removal.
pub const REMOVAL_ITEMS: Table<(RemovalId, ItemId), RemovalItemRow> = Table::new(97, "removal_items");

/// Holds that named an item when it was gone, released ones too. Their records leave the item out, and so does the retention
/// digest. They count for footage that comes back.
const HOLDS_ON_GONE: Subtable<(ItemId, HoldId), (ItemId, HoldId)> = Subtable::new(Number::HoldsOnGone, "holds_on_gone");

/// One item of a removal. Kept for good.
#[derive(Clone, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub struct RemovalItemRow {
    #[n(0)]
    pub unit: UnitId,
    /// Length and digests.
    #[n(1)]
    pub original: ReceivedOriginal,
    /// The obligations that kept it when it went, and go with it; empty before.
    #[n(2)]
    pub obligations: Vec<InheritedObligation>,
}

/// Something that kept an item when it was removed, and follows the bytes.
#[derive(Clone, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub struct InheritedObligation {
    /// Its name, such as `hold 专案一`.
    #[n(0)]
    pub by: String,
    /// Rule or article id.
    #[n(1)]
    pub rule: String,
    #[n(2)]
    pub text_zh: String,
    #[n(3)]
    pub text_en: String,
    /// Until when; none where it has no end.
    #[n(4)]
    pub until: Option<UnixMillis>,
    /// Record that set it.
    #[n(5)]
    pub seq: RecordSeq,
}

/// What kept an item when it was removed. None if it was not removed.
pub(crate) fn obligations_of_removed_item(
    rows: &(impl Rows + ?Sized),
    id: ItemId,
) -> Result<Option<Vec<InheritedObligation>>, RowError> {
    let Some(Tombstone::Removed(was)) = tombstone::read_tombstone(rows, id)? else { return Ok(None) };
    Ok(REMOVAL_ITEMS.read(rows, &(was.removal, id))?.map(|listed| listed.obligations))
}

/// Those of these items that were disposed of or removed, each with what became of it.
pub fn gone_items_with_refusals(
    rows: &(impl Rows + ?Sized),
    items: &[ItemId],
) -> Result<BTreeMap<ItemId, Refusal>, RowError> {
    let mut gone = BTreeMap::new();
    for item in items {
        match tombstone::read_tombstone(rows, *item)? {
            Some(was @ (Tombstone::Disposed(_) | Tombstone::Removed(_))) => {
                drop(gone.insert(*item, was.refusal(*item)))
            }
            Some(Tombstone::Expired(..)) | None => {}
        }
    }
    Ok(gone)
}

/// The activities of the items of a hold that are gone, as far as `who` reaches them. Their other items are held all the same.
pub fn activities_of_gone_scope_items(
    rows: &(impl Rows + ?Sized),
    scope: &HoldScope,
    who: Option<&PrincipalRow>,
) -> Result<BTreeSet<ActivityId>, RowError> {
    let mut activities = BTreeSet::new();
    if scope.whole_activities && scope.items.len() <= limits::BATCH_ITEMS_MAX {
        for item in &scope.items {
            if tombstone::read_tombstone(rows, *item)?
                .is_some_and(|was| who.is_none_or(|who| who.covers_unit(was.unit())))
            {
                activities.extend(tombstone::SENT_WITH.read(rows, item)?);
                activities.extend(scan::values_under_prefix(&ACTIVITIES_BY_ITEM, rows, item)?);
            }
        }
    }
    Ok(activities)
}

/// The items of a hold, and what stays of the recordings of those that are gone, as far as `who` reaches that. If nothing
/// does, a stored item of their activities stands in for them.
pub fn scope_items_plus_surviving_members(
    rows: &dyn Rows,
    scope: &HoldScope,
    who: &PrincipalRow,
) -> Result<Vec<ItemId>, RowError> {
    let mut all = scope.items.clone();
    if all.len() > limits::BATCH_ITEMS_MAX {
        return Ok(all);
    }
    let is_reached = |id: ItemId| -> Result<bool, RowError> {
        Ok(ITEMS.read(rows, &id)?.is_some_and(|row| check_rights_over_item(rows, who, id, &row).is_ok()))
    };
    let gone = gone_items_with_refusals(rows, &all)?;
    let mut named = BTreeSet::from_iter(all.clone());
    for id in gone.keys() {
        for member in Recording::load(rows, *id)?.stored_members() {
            if is_reached(member)? && named.insert(member) {
                all.push(member);
            }
        }
    }
    let activities = activities_of_gone_scope_items(rows, scope, Some(who))?;
    if named.len() != gone.len() {
        return Ok(all);
    }
    for activity in &activities {
        for (key, _) in ACTIVITY_ITEMS.scan(rows, activity, None, limits::ACTIVITY_ITEMS_MAX)? {
            if let Some(id) = key.last_chunk().map(|id| ItemId::new(*id))
                && is_reached(id)?
            {
                all.push(id);
                return Ok(all);
            }
        }
    }
    Ok(all)
}

/// Whether `who` reaches a disposed item among these. Its footage may come back, and so is worth a hold. That of a removed item
/// is turned away.
pub(super) fn has_disposed_item_within_reach(
    rows: &dyn Rows,
    items: &[ItemId],
    who: &PrincipalRow,
) -> Result<bool, RowError> {
    if items.len() > limits::BATCH_ITEMS_MAX {
        return Ok(false);
    }
    for item in items {
        if let Some(was @ Tombstone::Disposed(_)) = tombstone::read_tombstone(rows, *item)?
            && who.covers_unit(was.unit())
        {
            return Ok(true);
        }
    }
    Ok(false)
}

/// Notes those of a hold's items that are gone, as far as `who` reaches them.
pub(super) fn index_hold_on_gone_items(
    rows: &mut dyn Rows,
    hold: &HoldId,
    who: &PrincipalRow,
    items: impl Iterator<Item = ItemId>,
) -> Result<(), RowError> {
    for item in items {
        if tombstone::read_tombstone(&*rows, item)?.is_some_and(|was| who.covers_unit(was.unit())) {
            HOLDS_ON_GONE.write(rows, (item, hold.clone()), &(item, hold.clone()));
        }
    }
    Ok(())
}

/// The holds that stand, and that named this item when it was gone.
pub(crate) fn holds_naming_gone_item(rows: &(impl Rows + ?Sized), item: ItemId) -> Result<Vec<HoldRow>, RowError> {
    let mut holds = Vec::new();
    for (_, hold) in HOLDS_ON_GONE.values_under_prefix(rows, &item)? {
        holds.extend(HOLDS.read(rows, &hold)?.filter(HoldRow::is_in_force));
    }
    Ok(holds)
}

/// The items that this hold named when they were gone.
pub fn gone_items_named_by_hold(rows: &(impl Rows + ?Sized), hold: &HoldId) -> Result<Vec<ItemId>, RowError> {
    let all = HOLDS_ON_GONE.values_under_prefix(rows, &())?;
    Ok(all.into_iter().filter(|(_, by)| by == hold).map(|(item, _)| item).collect())
}

/// The items that are left, and the others. A list of which nothing is left stays whole, and is refused, unless the command has
/// more to keep.
pub(super) fn split_off_gone_items(
    decision: &Decision<'_>,
    items: &[ItemId],
    keeps_more: bool,
) -> Result<(Vec<ItemId>, BTreeMap<ItemId, Refusal>), RowError> {
    if items.len() <= limits::BATCH_ITEMS_MAX {
        let gone = gone_items_with_refusals(&*decision.rows, items)?;
        let left: Vec<_> = items.iter().copied().filter(|item| !gone.contains_key(item)).collect();
        if keeps_more || !left.is_empty() {
            return Ok((left, gone));
        }
    }
    Ok((items.to_vec(), BTreeMap::new()))
}

pub(super) fn record_left_out_items(decision: &mut Decision<'_>, act: Act, gone: BTreeMap<ItemId, Refusal>) {
    gone.into_iter().for_each(|(item, refusal)| decision.record_left_out_item(act, &refusal, item, BTreeMap::new()));
}

/// Records that a removed item belongs to the activity that it was sent with, if a trigger keeps that activity.
///
/// Auditors' programs forget the activity with the item, and could not follow a correction of that trigger which names the item.
pub(crate) fn attach_removed_to_activity(decision: &mut Decision<'_>, item: ItemId) -> Result<(), RowError> {
    let rows = &*decision.rows;
    let (Some(was), Some(activity)) = (tombstone::read_tombstone(rows, item)?, tombstone::SENT_WITH.read(rows, &item)?)
    else {
        return Ok(());
    };
    let key = (item, activity.clone());
    if shared::read(rows, &activity)?.triggers.is_empty() || ACTIVITIES_BY_ITEM.read(rows, &key)?.is_some() {
        return Ok(());
    }
    ACTIVITIES_BY_ITEM.write(decision.rows, &key, &activity);
    let facts = facts!(Activity = activity.as_str(), Unit = was.unit().as_str(), State = "attached");
    decision.append_record(Act::ActivityAttach, Rule::B10, vec![item], facts);
    Ok(())
}
