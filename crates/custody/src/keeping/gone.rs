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
        rules::Rules,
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
        transfer::within_item,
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
pub(crate) fn obligations(
    rows: &(impl Rows + ?Sized),
    id: ItemId,
) -> Result<Option<Vec<InheritedObligation>>, RowError> {
    let Some(Tombstone::Removed(was)) = tombstone::tombstone(rows, id)? else { return Ok(None) };
    Ok(REMOVAL_ITEMS.read(rows, &(was.removal, id))?.map(|listed| listed.obligations))
}

/// Those of these items that were disposed of or removed, each with what became of it.
pub fn among(rows: &(impl Rows + ?Sized), items: &[ItemId]) -> Result<BTreeMap<ItemId, Refusal>, RowError> {
    let mut gone = BTreeMap::new();
    for item in items {
        match tombstone::tombstone(rows, *item)? {
            Some(was @ (Tombstone::Disposed(_) | Tombstone::Removed(_))) => {
                drop(gone.insert(*item, was.refusal(*item)))
            }
            Some(Tombstone::Expired(..)) | None => {}
        }
    }
    Ok(gone)
}

/// The activities of the items of a hold that are gone, as far as `who` reaches them. Their other items are held all the same.
pub fn activities(
    rows: &(impl Rows + ?Sized),
    scope: &HoldScope,
    who: Option<&PrincipalRow>,
) -> Result<BTreeSet<ActivityId>, RowError> {
    let mut activities = BTreeSet::new();
    if scope.whole_activities && scope.items.len() <= limits::BATCH_ITEMS_MAX && Rules::read(rows)?.knows_standings() {
        for item in &scope.items {
            if tombstone::tombstone(rows, *item)?.is_some_and(|was| who.is_none_or(|who| who.covers(was.unit()))) {
                activities.extend(tombstone::SENT_WITH.read(rows, item)?);
                activities.extend(scan::values(&ACTIVITIES_BY_ITEM, rows, item)?);
            }
        }
    }
    Ok(activities)
}

/// The items of a hold, and what stays of the recordings of those that are gone, as far as `who` reaches that. If nothing
/// does, a stored item of their activities stands in for them.
pub fn with_rest(rows: &dyn Rows, scope: &HoldScope, who: &PrincipalRow) -> Result<Vec<ItemId>, RowError> {
    let mut all = scope.items.clone();
    if all.len() > limits::BATCH_ITEMS_MAX || !Rules::read(rows)?.keeps_beyond_removal() {
        return Ok(all);
    }
    let is_reached = |id: ItemId| -> Result<bool, RowError> {
        Ok(ITEMS.read(rows, &id)?.is_some_and(|row| within_item(rows, who, id, &row).is_ok()))
    };
    let (gone, mut named) = (among(rows, &all)?, BTreeSet::from_iter(all.clone()));
    for id in gone.keys() {
        for member in Recording::of(rows, *id)?.stored() {
            if is_reached(member)? && named.insert(member) {
                all.push(member);
            }
        }
    }
    for activity in activities(rows, scope, Some(who))?.iter().filter(|_| named.len() == gone.len()) {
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

/// Notes those of a hold's items that are gone, as far as `who` reaches them.
pub(super) fn hold(
    rows: &mut dyn Rows,
    hold: &HoldId,
    who: &PrincipalRow,
    items: impl Iterator<Item = ItemId>,
) -> Result<(), RowError> {
    for item in items {
        if tombstone::tombstone(&*rows, item)?.is_some_and(|was| who.covers(was.unit())) {
            HOLDS_ON_GONE.write(rows, (item, hold.clone()), &(item, hold.clone()));
        }
    }
    Ok(())
}

/// The holds that stand, and that named this item when it was gone.
pub(crate) fn holds(rows: &(impl Rows + ?Sized), item: ItemId) -> Result<Vec<HoldRow>, RowError> {
    let mut holds = Vec::new();
    for (_, hold) in HOLDS_ON_GONE.values(rows, &item)? {
        holds.extend(HOLDS.read(rows, &hold)?.filter(HoldRow::stands));
    }
    Ok(holds)
}

/// The items that this hold named when they were gone.
pub fn held_by(rows: &(impl Rows + ?Sized), hold: &HoldId) -> Result<Vec<ItemId>, RowError> {
    let all = HOLDS_ON_GONE.values(rows, &())?;
    Ok(all.into_iter().filter(|(_, by)| by == hold).map(|(item, _)| item).collect())
}

/// The items that are left, and the others. A list of which nothing is left stays whole, and is refused, unless the command has
/// more to keep.
pub(super) fn set_apart(
    decision: &Decision<'_>,
    items: &[ItemId],
    keeps_more: bool,
) -> Result<(Vec<ItemId>, BTreeMap<ItemId, Refusal>), RowError> {
    if decision.rules.knows_standings() && items.len() <= limits::BATCH_ITEMS_MAX {
        let gone = among(&*decision.rows, items)?;
        let left: Vec<_> = items.iter().copied().filter(|item| !gone.contains_key(item)).collect();
        if keeps_more || !left.is_empty() {
            return Ok((left, gone));
        }
    }
    Ok((items.to_vec(), BTreeMap::new()))
}

pub(super) fn record(decision: &mut Decision<'_>, act: Act, gone: BTreeMap<ItemId, Refusal>) {
    gone.into_iter().for_each(|(item, refusal)| decision.record_left_out(act, &refusal, item, BTreeMap::new()));
}

/// Records that a removed item belongs to the activity that it was sent with, if a trigger keeps that activity.
///
/// Auditors' programs forget the activity with the item, and could not follow a correction of that trigger which names the item.
pub(crate) fn keep_activity(decision: &mut Decision<'_>, item: ItemId) -> Result<(), RowError> {
    let rows = &*decision.rows;
    let (Some(was), Some(activity)) = (tombstone::tombstone(rows, item)?, tombstone::SENT_WITH.read(rows, &item)?)
    else {
        return Ok(());
    };
    let key = (item, activity.clone());
    if shared::read(rows, &activity)?.triggers.is_empty() || ACTIVITIES_BY_ITEM.read(rows, &key)?.is_some() {
        return Ok(());
    }
    ACTIVITIES_BY_ITEM.write(decision.rows, &key, &activity);
    let facts = facts!(Activity = activity.as_str(), Unit = was.unit().as_str(), State = "attached");
    decision.record(Act::ActivityAttach, Rule::B10, vec![item], facts);
    Ok(())
}
