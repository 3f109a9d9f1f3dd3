//! Derived items 派生资料: what people made of an original that was handed out to them (G1).
//!
//! Each names one original, never another derived item. It comes from a desk, so it counts for no activity and no device. It is kept at
//! least as long as its original, and has its class and restriction.

use strongroom_profile::derived::Method;
use strongroom_types::{
    ItemId, RequestId, limits,
    rows::{RowError, Rows, Table},
};

use crate::{
    base::{
        scan,
        subtable::{Number, Subtable},
    },
    item::{
        Description, ending,
        trace::{self, ItemForReports},
    },
};

/// The items derived from each original, as long as it is kept.
pub const DERIVED_ITEMS: Table<(ItemId, ItemId), ItemId> = Table::new(35, "derived_items");

/// The logs and previews of each recording, and all its parts that are gone.
pub(crate) const COMPANIONS: Table<(ItemId, ItemId), ItemId> = Table::new(216, "companions");

/// The film or original of a part whose description does not name it: it was tied after its seal, or is gone.
const WHOLES: Subtable<(ItemId, ItemId), ItemId> = Subtable::new(Number::Wholes, "wholes");

/// Companions of one name that met while one of them had no film. Each is listed under the other.
pub(crate) const SIBLINGS: Subtable<(ItemId, ItemId), ItemId> = Subtable::new(Number::Siblings, "siblings");

/// Of what an item was made, and how. Method and tool are its maker's word.
#[derive(Clone, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub struct Derivation {
    /// The original.
    #[n(0)]
    pub from: ItemId,
    #[n(1)]
    pub method: Method,
    /// The program with its version and settings, or who did it by hand.
    #[n(2)]
    pub tool: String,
    /// The request under which the original was handed out.
    #[n(3)]
    pub request: RequestId,
}

/// The items that were made of an original; at most a page.
pub fn items_derived_from(rows: &(impl Rows + ?Sized), original: ItemId) -> Result<Vec<ItemId>, RowError> {
    Ok(DERIVED_ITEMS.scan(rows, &original, None, limits::PAGE_ROWS_MAX)?.into_iter().map(|(_, item)| item).collect())
}

/// The items that show what this one shows: what was made of it, and its companions; at most a page of each.
pub(crate) fn derived_items_and_companions(
    rows: &(impl Rows + ?Sized),
    original: ItemId,
) -> Result<Vec<ItemId>, RowError> {
    let companions = COMPANIONS.scan(rows, &original, None, limits::PAGE_ROWS_MAX)?;
    Ok(items_derived_from(rows, original)?.into_iter().chain(companions.into_iter().map(|(_, item)| item)).collect())
}

/// The item whose restriction and class this one has.
pub(crate) fn protection_source_item(about: &Description) -> Option<ItemId> {
    about.derived.as_ref().map(|derived| derived.from).or_else(|| film_named_by_companion(about))
}

/// The recording that a companion belongs to.
pub(crate) fn film_named_by_companion(about: &Description) -> Option<ItemId> {
    about.facts.as_ref()?.companion_of
}

/// Every companion and derived item of a film, stored or gone.
pub(super) fn parts_of_film(rows: &(impl Rows + ?Sized), whole: ItemId) -> Result<Vec<ItemId>, RowError> {
    Ok([
        scan::values_under_prefix(&DERIVED_ITEMS, rows, &whole)?,
        scan::values_under_prefix(&COMPANIONS, rows, &whole)?,
    ]
    .concat())
}

/// The films or the original of a part; none for any other item.
pub(crate) fn films_or_original_of(
    rows: &(impl Rows + ?Sized),
    id: ItemId,
    counted: &ItemForReports,
) -> Result<Vec<ItemId>, RowError> {
    let about = &counted.item.description;
    let tied = if may_be_tied_companion(counted) { WHOLES.values_under_prefix(rows, &id)? } else { Vec::new() };
    Ok(protection_source_item(about).into_iter().chain(tied).collect())
}

/// Those of a part's [`films_or_original_of`] that it most likely belongs to: the one that its sender named, or else the nearest in
/// time, with all that began then. A doubtful tie protects, and must open nothing.
pub(crate) fn likeliest_films_or_original(
    rows: &(impl Rows + ?Sized),
    id: ItemId,
    counted: &ItemForReports,
) -> Result<Vec<ItemId>, RowError> {
    let about = &counted.item.description;
    let mut starts = Vec::new();
    for whole in films_or_original_of(rows, id, counted)? {
        starts.extend(trace::read_item_or_trace(rows, whole)?.map(|it| (whole, it.item.description.recorded_start)));
    }
    let named = protection_source_item(about);
    let best =
        starts.iter().min_by_key(|(whole, start)| (Some(*whole) != named, start.0.abs_diff(about.recorded_start.0)));
    let best = best.map(|(_, start)| *start);
    Ok(starts.into_iter().filter(|(_, start)| Some(*start) == best).map(|(whole, _)| whole).collect())
}

/// The companions that share a name with this one, where there may be no film to join them.
pub(super) fn sibling_companions(
    rows: &(impl Rows + ?Sized),
    id: ItemId,
    counted: &ItemForReports,
) -> Result<Vec<ItemId>, RowError> {
    if may_be_tied_companion(counted) { SIBLINGS.values_under_prefix(rows, &id) } else { Ok(Vec::new()) }
}

/// What is gone has no name to tell by.
fn may_be_tied_companion(counted: &ItemForReports) -> bool {
    counted.gone.is_some() || ending::may_be_companion(&counted.item)
}

pub(crate) fn is_part_tied_to_whole(rows: &dyn Rows, whole: ItemId, part: ItemId) -> Result<bool, RowError> {
    Ok(COMPANIONS.read(rows, &(whole, part))?.is_some())
}

/// Ties a part to its film or original for good.
pub(crate) fn tie_part_to_whole(rows: &mut dyn Rows, whole: ItemId, part: ItemId) {
    COMPANIONS.write(rows, &(whole, part), &part);
    WHOLES.write(rows, (part, whole), &whole);
}
