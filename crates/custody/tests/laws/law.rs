//! The nine laws. A check runs after every accepted command, and an experiment now and then, in forks of the world.

mod adding;
mod content;
mod ending;
mod found;
mod lifting;
mod order;
mod proposals;
mod roads;
mod saying;
mod upgrade;

use std::collections::BTreeMap;

use strongroom_custody::Record;

use crate::{
    diary::Event,
    draw::Lot,
    footage::{File, Item},
    sight::{self, Sights},
    table::Effect,
    world::World,
};

pub(crate) const EXPERIMENTS: &[Experiment] = &[
    found::check_new_holds_cover_searches,
    found::check_holds_cover_search_results,
    order::check_commands_commute,
    order::check_commands_commute,
    roads::compare_upload_routes,
    proposals::check_withdrawal_undoes_proposal,
    lifting::check_add_then_lift_changes_nothing,
    content::check_outsider_access,
    saying::compare_preview_with_action,
];

/// None if it could not be set up. It changes no row of the world.
pub(crate) type Experiment = fn(&mut World, Lot, &mut Faults) -> Option<()>;

/// One sentence of a law.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Clause {
    pub(crate) law: &'static str,
    pub(crate) says: &'static str,
}

/// What was seen when each clause was first broken.
#[derive(Default)]
pub(crate) struct Faults(pub(crate) BTreeMap<Clause, String>);

/// An accepted command, and the world after it.
pub(crate) struct Change<'a> {
    pub(crate) world: &'a World,
    pub(crate) event: &'a Event<'a>,
    pub(crate) effect: Effect,
    pub(crate) records: &'a [Record],
    pub(crate) before: &'a Sights,
    pub(crate) after: &'a Sights,
}

pub(crate) fn check_all_laws(change: &Change<'_>, faults: &mut Faults) {
    for check in [
        adding::check_protections_add_up,
        proposals::check_proposal_laws,
        lifting::check_lifting_laws,
        content::check_content_protected,
        ending::check_ended_decisions,
        saying::check_outcome_as_predicted,
    ] {
        check(change, faults);
    }
}

impl Change<'_> {
    /// A signed form stays as long as its footage, and so loses the holds and terms of footage that is erased.
    fn may_shorten_signed_form_retention(&self, item: Item) -> bool {
        item.file == File::Form && self.erased_items().next().is_some()
    }

    /// The items that the command has erased.
    fn erased_items(&self) -> impl Iterator<Item = Item> {
        self.before.keys().copied().filter(|item| !self.after.contains_key(item))
    }
}

impl Faults {
    fn add_unless(&mut self, clause: Clause, holds: bool, seen: impl FnOnce() -> String) {
        if !holds {
            self.0.entry(clause).or_insert_with(seen);
        }
    }

    fn add_if_sights_differ(&mut self, clause: Clause, one: &Sights, other: &Sights) {
        for (item, one, other) in sight::pair_common_items(one, other) {
            let (keeping, access) = ([&one.keeping, &other.keeping], [one.access, other.access]);
            self.add_unless(clause, keeping[0] == keeping[1], || format!("{item:?} differs: {keeping:?}"));
            self.add_unless(clause, access[0] == access[1], || format!("{item:?} differs: {access:?}"));
        }
    }
}
