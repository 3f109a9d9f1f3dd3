//! The card of an item: everything that it can be found by, gathered from its labels, activities and cases.

use std::collections::BTreeSet;

use strongroom_types::{
    ActivityId, ItemId, PrincipalId, RecordSeq, UnixMillis, limits,
    rows::{Key, RowError, Rows},
};

use crate::{
    base::{cluster::newest_first_key, step::Stop},
    field::{
        activity::{self, ACTIVITIES, row::ItemTimesRow},
        deadline, known, matter,
    },
    item::{ItemRow, words::truncated_search_text},
    keeping::{self, case::CASES_BY_ITEM, shared},
    registers::unit,
    rulebook::in_force::newest_profile,
    selector::{activity_search_lines, item_search_lines},
};

pub use crate::item::words::{Field, SearchText};

/// The terms that an item can be found by.
#[derive(Clone, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub struct SearchEntry {
    #[n(0)]
    pub item: ItemId,
    #[n(1)]
    pub lines: Vec<SearchText>,
    #[n(2)]
    pub sent_by: PrincipalId,
    /// Restricted, or classed as a state secret: only people of the lawful chains find it by its words.
    #[n(3)]
    pub guarded: bool,
    #[n(4)]
    pub quarantined: bool,
    /// It never had all labels that it must have, or lacks one since a case system took some back.
    #[n(5)]
    pub unlabelled: bool,
}

/// Where an item stands in an index: the latest instant first, then the newest seal. It is also the token of a page.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub struct IndexPosition(u128);

impl SearchEntry {
    /// The texts of one field.
    pub fn field_texts(&self, field: Field) -> impl Iterator<Item = &str> {
        self.lines.iter().filter(move |line| line.field == field).map(|line| line.text.as_str())
    }

    /// At its seal an item has no case and no second activity, unless a takeover or a matter gives it one.
    /// Not looking for them keeps a seal cheap.
    pub(super) fn for_newly_sealed_item(
        rows: &dyn Rows,
        id: ItemId,
        item: &ItemRow,
        times: &ItemTimesRow,
    ) -> Result<Self, RowError> {
        if crate::item::derived::protection_source_item(&item.description).is_some()
            || keeping::KEEPING.read(rows, &id)?.is_some()
            || item.description.is_from_old_store()
            || matter::has_any_system_posted(rows)?
        {
            return Self::from_item(rows, id, item, times);
        }
        let mut lines = item_search_lines(item, times);
        if let Some(activity) = &item.description.activity {
            lines.extend(activity_lines(rows, activity, item)?);
        }
        Ok(Self::from_lines(id, item, times.labelled_at.is_none(), lines))
    }

    pub(super) fn from_item(
        rows: &dyn Rows,
        id: ItemId,
        item: &ItemRow,
        times: &ItemTimesRow,
    ) -> Result<Self, RowError> {
        let mut lines = item_search_lines(item, times);
        for activity in shared::current_activities(rows, id, item)? {
            lines.extend(activity_lines(rows, &activity, item)?);
        }
        let cases = CASES_BY_ITEM.scan(rows, &id, None, limits::CARD_LINES_MAX)?;
        lines.extend(cases.iter().map(|(_, case)| truncated_search_text(Field::Case, case.as_str())));
        let said = keeping::protection_in_effect(rows, id)?;
        let card = Self::from_lines(id, item, known::may_lack_labels(rows, item, times)?, lines);
        Ok(Self {
            guarded: said.is_text_hidden(),
            unlabelled: card.unlabelled && lacks_required_labels(rows, id, item)?,
            ..card
        })
    }

    fn from_lines(id: ItemId, item: &ItemRow, may_lack_labels: bool, lines: BTreeSet<SearchText>) -> Self {
        // Nobody can label what has come back, until two people decide to keep it.
        let is_unwanted = item.quarantined && item.is_resealed_after_disposal();
        Self {
            item: id,
            lines: lines.into_iter().filter(|line| !line.text.is_empty()).take(limits::CARD_LINES_MAX).collect(),
            sent_by: item.sent_by.clone(),
            guarded: false,
            quarantined: item.quarantined,
            unlabelled: may_lack_labels && !item.description.is_paper_document() && !is_unwanted,
        }
    }
}

impl IndexPosition {
    /// The position that these bytes end in.
    #[must_use]
    pub fn from_key_end(key: &[u8]) -> Option<Self> {
        key.last_chunk().map(|bytes| Self(u128::from_be_bytes(*bytes)))
    }

    #[must_use]
    pub fn timestamp(self) -> UnixMillis {
        UnixMillis(u64::try_from(self.0 >> 64).expect("half of the bits are left").cast_signed() ^ i64::MAX)
    }

    /// The first position of an instant.
    #[must_use]
    pub fn first_at_instant(at: UnixMillis) -> Self {
        Self(u128::from((at.0 ^ i64::MAX).cast_unsigned()) << 64)
    }

    pub(super) fn for_item(at: UnixMillis, item: &ItemRow) -> Self {
        Self::from_time_and_seq(at, item.seq)
    }

    pub(crate) fn from_time_and_seq(at: UnixMillis, seq: RecordSeq) -> Self {
        Self(Self::first_at_instant(at).0 | u128::from(newest_first_key(seq.0)))
    }

    /// By the corrected start of the recording. The offset is fixed at the seal, so a card moves only when the start is corrected.
    pub(super) fn read_with_item_times(
        rows: &dyn Rows,
        id: ItemId,
        item: &ItemRow,
    ) -> Result<(Self, ItemTimesRow), RowError> {
        let times = activity::item_times(rows, id)?;
        let at = times.undated_at.unwrap_or_else(|| times.corrected_time(item.description.recorded_start));
        Ok((Self::for_item(at, item), times))
    }

    /// No item has the very last position: record 0 is no seal.
    pub(crate) const fn next(self) -> Self {
        Self(self.0.saturating_add(1))
    }
}

impl Key for IndexPosition {
    fn write_to(&self, bytes: &mut Vec<u8>) {
        bytes.extend_from_slice(&self.0.to_be_bytes());
    }
}

fn activity_lines(rows: &dyn Rows, id: &ActivityId, item: &ItemRow) -> Result<Vec<SearchText>, RowError> {
    let mut lines = vec![truncated_search_text(Field::Activity, id.as_str())];
    // A station can name any number. That must not show one unit the words of another.
    if let Some(row) = ACTIVITIES.read(rows, id)?
        && unit::is_same_unit(rows, &row.unit, &item.description.unit)?
    {
        lines.extend(activity_search_lines(&row));
    }
    Ok(lines)
}

/// An activity that was opened after the seal may have said what was missing.
fn lacks_required_labels(rows: &dyn Rows, id: ItemId, item: &ItemRow) -> Result<bool, RowError> {
    match newest_profile(rows, &item.retention.profile) {
        Ok((_, row)) => Ok(!known::missing_required_labels(rows, &deadline::from_profile(&row.profile), id, item)?
            .missing
            .is_empty()),
        Err(Stop::Refused(_)) => Ok(false),
        Err(Stop::Rows(error)) => Err(error),
    }
}
