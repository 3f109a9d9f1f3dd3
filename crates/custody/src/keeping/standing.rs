//! The one standing of an item (`docs/dev/design/copies.md`).
//!
//! Whatever reads, keeps or takes an item asks here, and matches the answer without `_`. So a new standing does not compile until
//! each of them handles it.

use strongroom_types::{
    ItemDigest, ItemId, RecordSeq,
    rows::{RowError, Rows},
};

use crate::{
    item::{
        ITEMS, bytes,
        loss::LOSSES,
        recording::Recording,
        tombstone::{self, Tombstone},
    },
    keeping::{self, Class, RestrictionKind},
};

/// Of several items with the same bytes, the greatest standing counts for their copies.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum ItemStatus {
    /// By this record.
    Disposed(RecordSeq),
    /// To a classified carrier, by this record.
    Removed(RecordSeq),
    Stored(AllowedReaders),
    /// Some or all of it cannot be read.
    Lost(AllowedReaders),
}

/// Who may read an item that is not gone.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum AllowedReaders {
    None,
    /// Only by an approved request.
    Restricted,
    /// A suspected or classed state secret, since this record.
    Secret(RecordSeq),
}

/// None for an id that was never sealed.
pub fn item_status(rows: &(impl Rows + ?Sized), id: ItemId) -> Result<Option<ItemStatus>, RowError> {
    status_with_given_readers(rows, id, || reader_limit_of_item(rows, id))
}

fn status_with_given_readers(
    rows: &(impl Rows + ?Sized),
    id: ItemId,
    limit: impl FnOnce() -> Result<AllowedReaders, RowError>,
) -> Result<Option<ItemStatus>, RowError> {
    if ITEMS.read(rows, &id)?.is_some() {
        let limit = limit()?;
        return Ok(Some(if LOSSES.read(rows, &id)?.is_some() {
            ItemStatus::Lost(limit)
        } else {
            ItemStatus::Stored(limit)
        }));
    }
    Ok(match tombstone::read_tombstone(rows, id)? {
        Some(Tombstone::Disposed(was)) => Some(ItemStatus::Disposed(was.disposed_by)),
        Some(Tombstone::Removed(was)) => Some(ItemStatus::Removed(was.removed_by)),
        Some(Tombstone::Expired(..)) | None => None,
    })
}

/// The standing of some bytes, with the item that has it. None for bytes that were never sealed.
pub fn status_of_bytes(
    rows: &(impl Rows + ?Sized),
    blake3: ItemDigest,
) -> Result<Option<(ItemStatus, ItemId)>, RowError> {
    let mut greatest = None;
    let mut last = (Recording::default(), AllowedReaders::None);
    for id in bytes::items_with_blake3(rows, blake3)? {
        // Copies share their limit, and finding it reads them all.
        let shared = || {
            if !last.0.is_item_or_its_copy(id) {
                last = (Recording::load(rows, id)?, reader_limit_of_item(rows, id)?);
            }
            Ok(last.1)
        };
        greatest = greatest.max(status_with_given_readers(rows, id, shared)?.map(|standing| (standing, id)));
    }
    Ok(greatest)
}

/// A removed item that had these bytes, even if another still has them.
pub(crate) fn find_removed_item_with_bytes(
    rows: &(impl Rows + ?Sized),
    blake3: ItemDigest,
) -> Result<Option<(ItemId, Tombstone)>, RowError> {
    for id in bytes::items_with_blake3(rows, blake3)? {
        if let Some(was @ Tombstone::Removed(_)) = tombstone::read_tombstone(rows, id)? {
            return Ok(Some((id, was)));
        }
    }
    Ok(None)
}

/// An item that is made of a secret, or lies beside it, is one too, whatever restriction it has of its own.
pub fn reader_limit_of_item(rows: &(impl Rows + ?Sized), id: ItemId) -> Result<AllowedReaders, RowError> {
    let said = keeping::protection_in_effect(rows, id)?;
    let restricted = said.restrictions.iter().map(|(_, restriction)| match restriction.kind {
        RestrictionKind::SuspectedSecret => AllowedReaders::Secret(restriction.seq),
        RestrictionKind::PersonalInformation | RestrictionKind::NonDuty => AllowedReaders::Restricted,
    });
    let classed = said.class.filter(|set| set.class == Class::StateSecret).map(|set| AllowedReaders::Secret(set.seq));
    Ok(restricted.chain(classed).max().unwrap_or(AllowedReaders::None))
}
