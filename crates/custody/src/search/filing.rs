//! The tables that searches read, and how they follow every command.
//!
//! ```text
//!  TEXTS      鑫禾餐饮店                 every different text, once
//!  POSTINGS   digest of it, position     who has this text
//!  CARDS      unit, position             all texts of one item
//! ```
//! No rule has to remember them: [`crate::apply()`] sees which rows a command changes, and files those items anew. The entry that takes
//! an item away also takes its card, and every text that no other item has.

use std::collections::{BTreeMap, BTreeSet};

use strongroom_types::{
    ItemId, ProfileName, UnitId, UnixMillis, limits,
    rows::{Key, RowError, Rows, Table, TableId},
};

use crate::{
    field::activity::ACTIVITIES,
    item::{
        ITEMS, ItemRow, derived,
        index::{self, IndexCoverage},
        words,
    },
    keeping::{KEEPING, case::CASES_BY_ITEM, shared::ACTIVITY_ITEMS},
    search::{
        card::{IndexPosition, SearchEntry, SearchText},
        start_of_beijing_day,
    },
    selector,
};

/// The card of each item.
pub const CARDS: Table<(UnitId, IndexPosition), SearchEntry> = Table::new(233, "search_cards");

/// The cards that have a term.
pub const POSTINGS: Table<(TermDigest, IndexPosition), UnitId> = Table::new(234, "search_postings");

/// Every text of which a part can be searched for.
pub const TEXTS: Table<TextKey, ()> = Table::new(235, "search_texts");

/// How many cards a unit has of each day, the latest day first.
pub const DAYS: Table<(UnitId, IndexPosition), u64> = Table::new(236, "items_by_day");

/// Items by the start of their retention, the latest first.
pub const ITEMS_BY_AGE: Table<(ProfileName, IndexPosition), (UnitId, ItemId)> = Table::new(237, "items_by_age");

/// Which items are in these tables. A state from before they existed has no such row.
pub const FILED: Table<(), IndexCoverage> = Table::new(238, "items_filed");

/// A text or a mark that cards have in common, by its digest.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct TermDigest([u8; 12]);

/// A text in its plain form, as a key.
#[derive(Debug)]
pub struct TextKey(String);

/// The items whose cards a command may change, each as it was before and with its position then; none for one that it seals.
pub(crate) type Touched = BTreeMap<ItemId, Option<(ItemRow, IndexPosition)>>;

impl TermDigest {
    pub(super) const QUARANTINED: Self = Self([0; 12]);
    pub(super) const UNLABELLED: Self = Self([1; 12]);

    /// Of a text that is in [`TEXTS`].
    pub(super) fn for_substring_searchable_text(text: &str) -> Self {
        Self::new(0, text)
    }

    /// Of a text that is found only as a whole.
    pub(super) fn for_exact_match_text(text: &str) -> Self {
        Self::new(1, text)
    }

    fn new(kind: u8, text: &str) -> Self {
        let digest = blake3::Hasher::new().update(&[kind]).update(TextKey::from_text(text).0.as_bytes()).finalize();
        Self(*digest.as_bytes().first_chunk().expect("a digest has 32 bytes"))
    }
}

impl Key for TermDigest {
    fn write_to(&self, bytes: &mut Vec<u8>) {
        bytes.extend_from_slice(&self.0);
    }
}

impl TextKey {
    fn from_text(text: &str) -> Self {
        Self(text.chars().map(words::fold_character).collect())
    }
}

impl Key for TextKey {
    fn write_to(&self, bytes: &mut Vec<u8>) {
        bytes.extend_from_slice(self.0.as_bytes());
    }
}

/// Whether every item is filed.
pub fn is_index_complete(rows: &dyn Rows) -> Result<bool, RowError> {
    Ok(FILED.read(rows, &())? == Some(IndexCoverage::All))
}

/// Asked before the changes of a command are written.
pub(crate) fn affected_items(
    before: &dyn Rows,
    changes: &BTreeMap<(TableId, Vec<u8>), Option<Vec<u8>>>,
) -> Result<Touched, RowError> {
    let mut ids = BTreeSet::<[u8; 16]>::new();
    for ((table, key), value) in changes {
        if *table == KEEPING.id
            && let Some(original) = key.first_chunk::<16>()
        {
            ids.extend(
                derived::derived_items_and_companions(before, ItemId::new(*original))?
                    .iter()
                    .map(|made| *made.as_bytes()),
            );
        }
        if [ITEMS.id, KEEPING.id, CASES_BY_ITEM.id].contains(table) {
            ids.extend(key.first_chunk::<16>());
        } else if *table == ACTIVITY_ITEMS.id {
            ids.extend(key.last_chunk::<16>());
        } else if *table == ACTIVITIES.id
            && let Some(value) = value
        {
            let row = ACTIVITIES.decode(value)?;
            if ACTIVITIES
                .read(before, &row.id)?
                .is_none_or(|was| selector::activity_search_lines(&was) != selector::activity_search_lines(&row))
            {
                let attached = ACTIVITY_ITEMS.scan(before, &row.id, None, limits::ACTIVITY_ITEMS_MAX)?;
                ids.extend(attached.iter().filter_map(|(key, _)| key.last_chunk::<16>()));
            }
        }
    }
    ids.into_iter().map(ItemId::new).map(|id| with_index_position(before, id, ITEMS.read(before, &id)?)).collect()
}

fn with_index_position(
    rows: &dyn Rows,
    id: ItemId,
    item: Option<ItemRow>,
) -> Result<(ItemId, Option<(ItemRow, IndexPosition)>), RowError> {
    let position = item.as_ref().map(|item| IndexPosition::read_with_item_times(rows, id, item)).transpose()?;
    Ok((id, item.zip(position.map(|(position, _)| position))))
}

/// Done after the changes of a command are written.
pub(crate) fn update_index(rows: &mut dyn Rows, touched: Touched) -> Result<(), RowError> {
    let mut dropped = BTreeMap::new();
    let mut steps = Vec::new();
    for (id, before) in touched {
        let (before, position) = before.unzip();
        let after = ITEMS.read(rows, &id)?;
        let both = before.as_ref().zip(after.as_ref()).map(|(was, is)| (&was.description, &is.description));
        if both.is_some_and(|(was, is)| was.recorded_start != is.recorded_start || was.unit != is.unit) {
            // The card leaves its position, and is filed at another.
            steps.push((id, before.clone(), None, position));
        }
        steps.push((id, before, after, None));
    }
    for (id, before, after, left) in steps {
        let Some(item) = after.as_ref().or(before.as_ref()) else { continue };
        let (position, times) = IndexPosition::read_with_item_times(rows, id, item)?;
        let position = left.unwrap_or(position);
        let key = (item.description.unit.clone(), position);
        let (old, new) = match (&before, &after) {
            (None, _) => (None, Some(SearchEntry::for_newly_sealed_item(rows, id, item, &times)?)),
            (Some(_), Some(_)) => (CARDS.read(rows, &key)?, Some(SearchEntry::from_item(rows, id, item, &times)?)),
            (Some(_), None) => (CARDS.read(rows, &key)?, None),
        };
        if old == new {
            continue;
        }
        let mut had = old.as_ref().map(terms_of_card).unwrap_or_default();
        for (term, text) in new.iter().flat_map(terms_of_card).filter(|(term, _)| had.remove(term).is_none()) {
            POSTINGS.write(rows, &(term, position), &key.0);
            if let Some(text) = text
                && TEXTS.read(rows, &text)?.is_none()
            {
                TEXTS.write(rows, &text, &());
            }
        }
        for (term, text) in had {
            POSTINGS.remove(rows, &(term, position));
            dropped.extend(text.map(|text| (term, text)));
        }
        let age = (item.retention.profile.clone(), IndexPosition::for_item(item.retention.start, item));
        if let Some(card) = &new {
            CARDS.write(rows, &key, card);
        } else {
            CARDS.remove(rows, &key);
            ITEMS_BY_AGE.remove(rows, &age);
            adjust_day_count(rows, &key.0, position.timestamp(), -1)?;
        }
        if old.is_none() {
            ITEMS_BY_AGE.write(rows, &age, &(key.0.clone(), id));
            adjust_day_count(rows, &key.0, position.timestamp(), 1)?;
        }
    }
    for (term, text) in dropped {
        if POSTINGS.scan(rows, &term, None, 1)?.is_empty() {
            TEXTS.remove(rows, &text);
        }
    }
    Ok(())
}

/// Files items again whose own rows have not changed.
pub(crate) fn reindex_items(rows: &mut dyn Rows, items: &BTreeSet<ItemId>) -> Result<(), RowError> {
    let touched =
        items.iter().map(|id| with_index_position(rows, *id, ITEMS.read(rows, id)?)).collect::<Result<_, _>>()?;
    update_index(rows, touched)
}

/// Files the next page of items that were sealed before these tables existed. Every tick does.
pub(crate) fn backfill_next_page(rows: &mut dyn Rows) -> Result<(), RowError> {
    let page = index::take_next_backfill_page(rows, &FILED, &())?;
    let touched =
        page.into_iter().map(|(id, item)| with_index_position(rows, id, Some(item))).collect::<Result<_, _>>()?;
    update_index(rows, touched)
}

/// Each with its row of [`TEXTS`], where it has one.
fn terms_of_card(card: &SearchEntry) -> BTreeMap<TermDigest, Option<TextKey>> {
    let of_line = |SearchText { field, text }: &SearchText| match field.matches_only_whole_text() {
        true => (TermDigest::for_exact_match_text(text), None),
        false => (TermDigest::for_substring_searchable_text(text), Some(TextKey::from_text(text))),
    };
    let marks =
        [card.quarantined.then_some(TermDigest::QUARANTINED), card.unlabelled.then_some(TermDigest::UNLABELLED)];
    card.lines.iter().map(of_line).chain(marks.into_iter().flatten().map(|mark| (mark, None))).collect()
}

fn adjust_day_count(rows: &mut dyn Rows, unit: &UnitId, at: UnixMillis, more: i64) -> Result<(), RowError> {
    let key = (unit.clone(), IndexPosition::first_at_instant(start_of_beijing_day(at)));
    match DAYS.read(rows, &key)?.unwrap_or(0).saturating_add_signed(more) {
        0 => DAYS.remove(rows, &key),
        count => DAYS.write(rows, &key, &count),
    }
    Ok(())
}
