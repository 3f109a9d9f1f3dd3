//! What the product says of an item: how it is kept, and who may read it.

use std::{
    collections::{BTreeMap, BTreeSet},
    rc::Rc,
};

use strongroom_custody::{
    base::clock,
    item::ITEMS,
    keeping::standing::{self, AllowedReaders, ItemStatus},
    request::reading::{self, ReadingRight},
    retention::{self, ReasonsToKeep},
};
use strongroom_types::{HoldId, UnixMillis};

use crate::{
    footage::Item,
    store::{Cached, Store},
    world::none_if_refused,
};

pub(crate) type Sights = BTreeMap<Item, Sight>;
pub(crate) type Keepings = Vec<Rc<Keeping>>;

#[derive(Debug)]
pub(crate) struct Sight {
    pub(crate) keeping: Rc<Keeping>,
    pub(crate) access: Access,
}

/// The last answers about each recording. Most commands change none of them.
#[derive(Clone, Default)]
pub(crate) struct Answers {
    access: BTreeMap<Item, Rc<Cached<Option<Access>>>>,
    keeping: BTreeMap<Vec<Item>, Rc<Cached<Keepings>>>,
}

#[derive(Debug, PartialEq, Eq)]
pub(crate) struct Keeping {
    /// No reason to keep it still stands.
    pub(crate) may_go: bool,
    /// None is without end.
    pub(crate) until: Option<UnixMillis>,
    pub(crate) holds: BTreeSet<HoldId>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Access {
    pub(crate) guard: Guard,
    /// By a standing view.
    pub(crate) is_viewable: bool,
    /// For a duty, which any class forbids.
    pub(crate) is_open: bool,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Guard {
    None,
    Restricted,
    Secret,
}

impl Answers {
    pub(crate) fn refresh_sights(&mut self, rows: &Store, items: &BTreeSet<Item>) -> Sights {
        let earlier = std::mem::take(self);
        self.access.extend(
            items
                .iter()
                .map(|item| (*item, rows.reuse_or_recompute(earlier.access.get(item), || read_access(rows, *item)))),
        );
        let stored: Vec<_> = items.iter().copied().filter(|item| self.access[item].is_some()).collect();
        let mut sights = Sights::new();
        for members in stored.chunk_by(|one, other| one.recording == other.recording) {
            let kept = rows.reuse_or_recompute(earlier.keeping.get(members), || read_keepings(rows, members));
            for (item, keeping) in members.iter().zip(kept.iter().cloned()) {
                sights.insert(*item, Sight { keeping, access: self.access[item].expect("it is stored") });
            }
            self.keeping.insert(members.to_vec(), kept);
        }
        sights
    }
}

impl Keeping {
    /// Whether it keeps at least as long, and under the same holds.
    pub(crate) fn keeps_at_least_as_much(&self, other: &Self) -> bool {
        other.holds.is_subset(&self.holds) && !self.ends_before(other) && (other.may_go || !self.may_go)
    }

    pub(crate) fn ends_before(&self, other: &Self) -> bool {
        self.until.is_some_and(|own| other.until.is_none_or(|until| own < until))
    }
}

impl Access {
    /// Whether it is as closed as a mark with this guard demands. A lesser class has none, and only forbids duties.
    pub(crate) fn satisfies_guard(self, guard: Guard) -> bool {
        self.guard >= guard && !self.is_open && (guard == Guard::None || !self.is_viewable)
    }

    pub(crate) fn is_looser_than(self, other: Self) -> bool {
        self.guard < other.guard || (self.is_viewable && !other.is_viewable) || (self.is_open && !other.is_open)
    }
}

/// The items that both have.
pub(crate) fn pair_common_items<'a>(
    one: &'a Sights,
    other: &'a Sights,
) -> impl Iterator<Item = (Item, &'a Sight, &'a Sight)> {
    one.iter().filter_map(|(item, sight)| Some((*item, sight, other.get(item)?)))
}

/// Asks as a batch does. "Saying is doing" compares that with asking for one item.
pub(crate) fn read_keepings(rows: &Store, stored: &[Item]) -> Keepings {
    let (keepers, now) = (ReasonsToKeep::load(rows).expect("reads"), clock::read(rows).expect("reads").t);
    let of = |item: &Item| {
        let row = ITEMS.read(rows, &item.id()).expect("reads").expect("is stored");
        let kept = keepers.for_item(item.id(), &row).expect("reads");
        Rc::new(Keeping {
            may_go: retention::is_due_for_disposal(&kept, now),
            until: retention::effective_until(&kept),
            holds: kept.iter().filter_map(|reason| reason.by.hold_id()).cloned().collect(),
        })
    };
    stored.iter().map(of).collect()
}

pub(crate) fn read_access(rows: &Store, item: Item) -> Option<Access> {
    let guard = match standing::item_status(rows, item.id()).expect("reads")? {
        ItemStatus::Disposed(_) | ItemStatus::Removed(_) => return None,
        ItemStatus::Stored(limit) | ItemStatus::Lost(limit) => match limit {
            AllowedReaders::None => Guard::None,
            AllowedReaders::Restricted => Guard::Restricted,
            AllowedReaders::Secret(_) => Guard::Secret,
        },
    };
    let allows = |way| none_if_refused(reading::check_readable(rows, way, item.id())).is_some();
    Some(Access { guard, is_viewable: allows(ReadingRight::Standing), is_open: allows(ReadingRight::Duty) })
}
