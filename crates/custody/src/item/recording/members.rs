//! The items that make up one recording (`docs/dev/design/keeping.md`). Keeping, restriction and removal all ask here.
//!
//! ```text
//!  film ═══ same bytes ═══ film (gone)         wholes
//!   ├─ log                  └─ transcript      parts
//!   └─ clip ═══ same bytes ═══ clip
//! ```
//! The walk goes up to the wholes, and then only down. So two films that happen to have the same log stay two recordings.

use std::collections::{BTreeMap, BTreeSet};

use strongroom_types::{
    ItemDigest, ItemId, limits,
    rows::{RowError, Rows},
};

use crate::item::{bytes, derived, trace};

/// A part whose bytes more items have says nothing of its film: a black preview, or an empty transcript.
pub(crate) const SAME_PARTS_MAX: usize = 16;

/// No two recordings give so many equal bytes by chance, so a part of this size is known by them however often it comes.
const TELLING_PART_BYTES_MIN: u64 = 1 << 20;

/// An item with every item that shows the same content, stored or gone.
#[derive(Clone, Debug, Default)]
pub struct Recording(BTreeMap<ItemId, Member>);

#[derive(Clone, Copy, Debug)]
pub struct Member {
    pub kin: MemberRelation,
    pub is_stored: bool,
    /// Members with the same bytes have the same one of them here.
    pub(crate) copy_of: ItemId,
}

/// What a member is to the item that was asked about, the nearest first.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum MemberRelation {
    /// The item itself, or one with its bytes.
    Same,
    /// Its film or original, so many steps up.
    Whole(usize),
    /// A companion or a derived item of any of those.
    Part,
}

impl Recording {
    /// Empty for an id that was never sealed.
    pub fn load(rows: &(impl Rows + ?Sized), id: ItemId) -> Result<Self, RowError> {
        let mut walk = Walk::default();
        walk.add_item_and_copies(rows, id, MemberRelation::Same)?;
        for steps in 1.. {
            let wholes = std::mem::take(&mut walk.wholes);
            if wholes.is_empty() {
                break;
            }
            wholes
                .into_iter()
                .try_for_each(|whole| walk.add_item_and_copies(rows, whole, MemberRelation::Whole(steps)))?;
        }
        std::mem::take(&mut walk.siblings)
            .into_iter()
            .try_for_each(|other| walk.add_item_and_copies(rows, other, MemberRelation::Part))?;
        while let Some(whole) = walk.unopened.pop() {
            derived::parts_of_film(rows, whole)?
                .into_iter()
                .try_for_each(|part| walk.add_item_and_copies(rows, part, MemberRelation::Part))?;
        }
        Ok(walk.found)
    }

    /// All of them by id, the item itself included.
    pub fn members(&self) -> impl Iterator<Item = ItemId> {
        self.0.keys().copied()
    }

    /// The members that are not gone.
    pub fn stored_members(&self) -> impl Iterator<Item = ItemId> {
        self.iter().filter(|(_, member)| member.is_stored).map(|(id, _)| id)
    }

    /// The item's films and originals that are not gone.
    pub(crate) fn stored_films_and_originals(&self) -> impl Iterator<Item = ItemId> {
        let wholes = self.iter().filter(|(_, member)| matches!(member.kin, MemberRelation::Whole(_)));
        wholes.filter(|(_, member)| member.is_stored).map(|(id, _)| id)
    }

    pub fn iter(&self) -> impl Iterator<Item = (ItemId, Member)> {
        self.0.iter().map(|(id, member)| (*id, *member))
    }

    /// Whether [`Self::load`] gives the same for this item. A faulty camera can write the same bytes a thousand times.
    pub(crate) fn is_item_or_its_copy(&self, id: ItemId) -> bool {
        self.member(id).is_some_and(|member| member.kin == MemberRelation::Same)
    }

    #[must_use]
    pub fn member(&self, id: ItemId) -> Option<Member> {
        self.0.get(&id).copied()
    }
}

#[derive(Default)]
struct Walk {
    found: Recording,
    /// The bytes whose items are found already.
    digests: BTreeSet<ItemDigest>,
    /// The next step up.
    wholes: Vec<ItemId>,
    /// Those of the item and of its originals, if they are companions.
    siblings: Vec<ItemId>,
    /// Members whose parts are not found yet.
    unopened: Vec<ItemId>,
}

impl Walk {
    /// Adds an item and those with its bytes.
    fn add_item_and_copies(
        &mut self,
        rows: &(impl Rows + ?Sized),
        first: ItemId,
        kin: MemberRelation,
    ) -> Result<(), RowError> {
        let mut open = vec![first];
        let mut is_common = false;
        while let Some(id) = open.pop() {
            if self.found.0.contains_key(&id) {
                continue;
            }
            let Some(counted) = trace::read_item_or_trace(rows, id)? else { continue };
            let original = counted.item.original;
            let is_companion = counted.item.description.is_companion();
            let wholes = derived::films_or_original_of(rows, id, &counted)?;
            let may_be_common = (is_companion || !wholes.is_empty()) && original.size_bytes < TELLING_PART_BYTES_MIN;
            let is_telling = bytes::are_enough_to_identify(original.size_bytes, is_companion);
            if id != first && (!is_telling || (may_be_common && is_common)) {
                continue;
            }
            if is_telling && self.digests.insert(original.blake3) {
                let limit = if may_be_common { SAME_PARTS_MAX + 1 } else { limits::PAGE_ROWS_MAX };
                let same = bytes::items_with_blake3_up_to_limit(rows, original.blake3, limit)?;
                is_common = same.len() > SAME_PARTS_MAX;
                if !(may_be_common && is_common) {
                    open.extend(same);
                }
            }
            self.found.0.insert(id, Member { kin, is_stored: counted.gone.is_none(), copy_of: first });
            self.wholes.extend(wholes);
            if kin != MemberRelation::Part {
                self.siblings.extend(derived::sibling_companions(rows, id, &counted)?);
            }
            self.unopened.push(id);
        }
        Ok(())
    }
}
