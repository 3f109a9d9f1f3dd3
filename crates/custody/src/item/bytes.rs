//! Items by their bytes, also those that are gone. So the cluster knows footage again, whoever brings it and under whatever name.

use minicbor::bytes::ByteVec;
use strongroom_types::{
    ItemDigest, ItemId, Reason, Refusal, Rule, Sha256Digest, limits, msg,
    rows::{RowError, Rows, Table},
};

use crate::{
    base::{
        step::Stop,
        subtable::{Number, Subtable},
    },
    item::{derived, index::IndexCoverage},
};

/// No row is removed. Empty items have none.
pub(crate) const ITEMS_BY_BYTES: Table<(ItemDigest, ItemId), ItemId> = Table::new(195, "items_by_bytes");
/// The same, for people who know only the digest that a court cites. No rule reads it.
pub(crate) const ITEMS_BY_SHA256: Table<(Sha256Digest, ItemId), ItemId> = Table::new(239, "items_by_sha256");
/// How far `catch_up` is with what was stored before rules version 5. Absent: at its beginning.
pub const CAUGHT_UP: Table<(), BackfillPosition> = Table::new(196, "caught_up");

/// The same for the index of recordings, of rules version 6.
pub(crate) const FILLED: Subtable<(), Filled> = Subtable::new(Number::Filled, "recordings_filled");

/// The same for the review of restrictions and classes, of rules version 7.
pub(crate) const REVIEWED: Subtable<(), IndexCoverage> = Subtable::new(Number::DecisionsReviewed, "decisions_reviewed");

/// The same for the ties of that version, which are filled last.
pub(crate) const TIES_FILED: Subtable<(), IndexCoverage> = Subtable::new(Number::TiesFiled, "ties_filed");

/// Bytes that a station has withheld as a suspected state secret: true until the secrecy office releases them. They stay
/// suspect when that copy is erased.
pub(crate) const SUSPECT: Table<ItemDigest, bool> = Table::new(217, "suspect_bytes");

/// A camera can write the same short log beside every recording.
const TELLING_BYTES_MIN: u64 = 4096;

/// The table that is being read, with the last key that is done.
#[derive(Clone, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub enum BackfillPosition {
    #[n(0)]
    Tombstones(#[n(0)] Option<ByteVec>),
    #[n(1)]
    Requests(#[n(0)] Option<ByteVec>),
    #[n(2)]
    Items(#[n(0)] Option<ByteVec>),
    #[n(4)]
    Lists(#[n(0)] Option<ByteVec>),
    #[n(5)]
    Plans(#[n(0)] Option<ByteVec>),
    #[n(3)]
    All,
}

#[derive(Clone, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub(crate) enum Filled {
    /// So many tables are done, and the next one up to this key.
    #[n(0)]
    Before(#[n(0)] u8, #[n(1)] ByteVec),
    #[n(1)]
    All,
}

/// Whether two files with the same bytes are the same recording.
#[must_use]
pub const fn are_enough_to_identify(size_bytes: u64, is_companion: bool) -> bool {
    size_bytes >= if is_companion { TELLING_BYTES_MIN } else { 1 }
}

/// The items that have or had these bytes; at most a page.
pub fn items_with_blake3(rows: &(impl Rows + ?Sized), blake3: ItemDigest) -> Result<Vec<ItemId>, RowError> {
    items_with_blake3_up_to_limit(rows, blake3, limits::PAGE_ROWS_MAX)
}

pub(super) fn items_with_blake3_up_to_limit(
    rows: &(impl Rows + ?Sized),
    blake3: ItemDigest,
    limit: usize,
) -> Result<Vec<ItemId>, RowError> {
    Ok(ITEMS_BY_BYTES.scan(rows, &blake3, None, limit)?.into_iter().map(|(_, item)| item).collect())
}

/// The same for a BLAKE3 or a SHA-256 in hexadecimal; none for any other text.
pub(crate) fn items_with_hex_digest(rows: &(impl Rows + ?Sized), text: &str) -> Result<Vec<ItemId>, RowError> {
    let (Ok(blake3), Ok(sha256)) = (text.parse(), text.parse::<Sha256Digest>()) else { return Ok(Vec::new()) };
    let by_sha256 = ITEMS_BY_SHA256.scan(rows, &sha256, None, limits::PAGE_ROWS_MAX)?;
    Ok(items_with_blake3(rows, blake3)?.into_iter().chain(by_sha256.into_iter().map(|(_, item)| item)).collect())
}

/// Files a sealed item by its bytes, and a companion under its recording.
pub(crate) fn index_digests_and_link_companion(rows: &mut dyn Rows, id: ItemId, item: &super::ItemRow) {
    index_by_digests(rows, id, &item.original);
    if let Some(recording) = derived::film_named_by_companion(&item.description) {
        derived::COMPANIONS.write(rows, &(recording, id), &id);
    }
}

pub(crate) fn index_by_digests(rows: &mut dyn Rows, item: ItemId, original: &super::ReceivedOriginal) {
    if original.size_bytes > 0 {
        ITEMS_BY_BYTES.write(rows, &(original.blake3, item), &item);
        ITEMS_BY_SHA256.write(rows, &(original.sha256, item), &item);
    }
}

/// Whether the cluster cannot tell yet all that keeps an item, or where its copies are.
pub(crate) fn is_any_backfill_pending(rows: &(impl Rows + ?Sized)) -> Result<bool, RowError> {
    Ok(CAUGHT_UP.read(rows, &())? != Some(BackfillPosition::All)
        || FILLED.read(rows, ())? != Some(Filled::All)
        || is_tie_backfill_pending(rows)?)
}

/// Whether items from before rules version 7 may still lack a tie.
pub(crate) fn is_tie_backfill_pending(rows: &(impl Rows + ?Sized)) -> Result<bool, RowError> {
    Ok(TIES_FILED.read(rows, ())? != Some(IndexCoverage::All))
}

/// Refuses an erasure meanwhile.
pub(crate) fn refuse_during_backfill(rows: &(impl Rows + ?Sized)) -> Result<(), Stop> {
    if is_any_backfill_pending(rows)? { Err(catching_up_refusal().into()) } else { Ok(()) }
}

pub(crate) fn catching_up_refusal() -> Refusal {
    Refusal::new(Reason::Overloaded, Rule::C4, msg!("catalogue-catching-up"), msg!("hint-wait-for-catch-up"))
}
