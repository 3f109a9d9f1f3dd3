//! Found means kept: what a search shows for a query, at any time, a hold on that query keeps.

use std::collections::BTreeSet;

use strongroom_custody::search::{Query, card::Field};
use strongroom_types::HoldId;

use crate::{
    agency::id,
    draw::{Lot, keeping},
    footage::Item,
    law::{Clause, Faults},
    question::Question,
    sight,
    world::World,
};

const LAW: &str = "found means kept";
pub(crate) const SHOWN: Clause = Clause { law: LAW, says: "a hold keeps what its search shows" };
const SHOWN_EARLIER: Clause = Clause { law: LAW, says: "a hold keeps what its search has shown" };
const VISIT: Clause = Clause { law: LAW, says: "a hold on an item keeps the visit that its page shows" };

/// Places a hold on new searches, and on earlier ones that no longer show all that they did.
pub(super) fn search_then_hold(world: &mut World, mut lot: Lot, faults: &mut Faults) -> Option<()> {
    let mut hand = lot.hand(world);
    let questions: Vec<_> = (0..6).map(|_| Question::draw(&mut hand)).collect();
    for (question, earlier) in &world.diary.searches {
        try_hold(world, question, &(earlier - &shown(world, question)), SHOWN_EARLIER, faults);
    }
    for question in questions {
        let items = shown(world, &question);
        try_hold(world, &question, &items, SHOWN, faults);
        // Two people can take an item out of a case.
        if !items.is_empty() && matches!(question, Question::Query(_)) {
            world.diary.searches.push((question, items));
        }
    }
    Some(())
}

/// Searches for what the standing holds name, which may have arrived after them.
pub(super) fn search_under_holds(world: &mut World, _: Lot, faults: &mut Faults) -> Option<()> {
    let cards = world.find("legal", &Query::default());
    for (hold, scope) in &world.diary.holds {
        for question in Question::all_of(scope) {
            require_held(world, hold, &shown(world, &question), SHOWN, faults);
        }
        let named = cards.iter().filter(|card| scope.whole_activities && scope.items.contains(&card.item));
        for visit in named.flat_map(|card| card.texts(Field::Activity)) {
            let of_visit = cards.iter().filter(|card| card.texts(Field::Activity).any(|other| other == visit));
            require_held(world, hold, &of_visit.map(|card| Item::of(card.item)).collect(), VISIT, faults);
        }
    }
    Some(())
}

fn shown(world: &World, question: &Question) -> BTreeSet<Item> {
    world.find("legal", &question.search()).iter().map(|card| Item::of(card.item)).collect()
}

fn try_hold(world: &World, question: &Question, items: &BTreeSet<Item>, clause: Clause, faults: &mut Faults) {
    if !items.iter().any(|item| world.seen().contains_key(item)) || faults.0.contains_key(&clause) {
        return;
    }
    let (mut fork, hold) = (world.fork(), id::<HoldId>("tried"));
    if fork.send(&keeping::hold(hold.clone(), question.scope())).is_some() {
        require_held(&fork, &hold, items, clause, faults);
    }
}

fn require_held(world: &World, hold: &HoldId, items: &BTreeSet<Item>, clause: Clause, faults: &mut Faults) {
    let stored: Vec<_> = items.iter().copied().filter(|item| world.seen().contains_key(item)).collect();
    for (item, keeping) in stored.iter().zip(sight::keeping(&world.rows, &stored)) {
        let is_held = keeping.holds.contains(hold) && !keeping.may_go;
        faults.require(clause, is_held, || format!("{item:?} was shown for the hold {hold}, and has {keeping:?}"));
    }
}
