//! Found means kept: what a search shows for a query, at any time, a hold on that query keeps.

use std::collections::BTreeSet;

use strongroom_custody::search::{Query, card::Field};
use strongroom_types::HoldId;

use crate::{
    agency::parse_id,
    draw::{Lot, keeping},
    footage::Item,
    law::{Clause, Faults},
    question::Question,
    sight,
    world::World,
};

const LAW: &str = "found means kept";
const SHOWN: Clause = Clause { law: LAW, says: "a hold keeps what its search shows" };
const SHOWN_EARLIER: Clause = Clause { law: LAW, says: "a hold keeps what its search has shown" };
const VISIT: Clause = Clause { law: LAW, says: "a hold on an item keeps the visit that its page shows" };

/// Places a hold on new searches, and on earlier ones that no longer show all that they did.
pub(super) fn check_new_holds_cover_searches(world: &mut World, mut lot: Lot, faults: &mut Faults) -> Option<()> {
    let mut hand = lot.next_hand(world);
    let questions: Vec<_> = (0..6).map(|_| Question::pick_random(&mut hand)).collect();
    for (question, earlier) in &world.diary.searches {
        check_hold_covers_items(
            world,
            question,
            &(earlier - &items_found_by_question(world, question)),
            SHOWN_EARLIER,
            faults,
        );
    }
    for question in questions {
        let items = items_found_by_question(world, &question);
        check_hold_covers_items(world, &question, &items, SHOWN, faults);
        // Two people can take an item out of a case.
        if !items.is_empty() && matches!(question, Question::Query(_)) {
            world.diary.searches.push((question, items));
        }
    }
    Some(())
}

/// Searches for what the standing holds name, which may have arrived after them.
pub(super) fn check_holds_cover_search_results(world: &mut World, _: Lot, faults: &mut Faults) -> Option<()> {
    let cards = world.search_as("legal", &Query::default());
    for (hold, scope) in &world.diary.holds {
        for question in Question::questions_of_hold_scope(scope) {
            add_fault_unless_held(world, hold, &items_found_by_question(world, &question), SHOWN, faults);
        }
        let named = cards.iter().filter(|card| scope.whole_activities && scope.items.contains(&card.item));
        for visit in named.flat_map(|card| card.field_texts(Field::Activity)) {
            let of_visit = cards.iter().filter(|card| card.field_texts(Field::Activity).any(|other| other == visit));
            add_fault_unless_held(world, hold, &of_visit.map(|card| Item::from_id(card.item)).collect(), VISIT, faults);
        }
    }
    Some(())
}

fn items_found_by_question(world: &World, question: &Question) -> BTreeSet<Item> {
    world.search_as("legal", &question.to_search_query()).iter().map(|card| Item::from_id(card.item)).collect()
}

fn check_hold_covers_items(
    world: &World,
    question: &Question,
    items: &BTreeSet<Item>,
    clause: Clause,
    faults: &mut Faults,
) {
    if !items.iter().any(|item| world.last_sights().contains_key(item)) || faults.0.contains_key(&clause) {
        return;
    }
    let (mut fork, hold) = (world.fork(), parse_id::<HoldId>("tried"));
    if fork.apply_or_none_if_refused(&keeping::place_hold_step(hold.clone(), question.to_hold_scope())).is_some() {
        add_fault_unless_held(&fork, &hold, items, clause, faults);
    }
}

fn add_fault_unless_held(world: &World, hold: &HoldId, items: &BTreeSet<Item>, clause: Clause, faults: &mut Faults) {
    let stored: Vec<_> = items.iter().copied().filter(|item| world.last_sights().contains_key(item)).collect();
    for (item, keeping) in stored.iter().zip(sight::read_keepings(&world.rows, &stored)) {
        let is_held = keeping.holds.contains(hold) && !keeping.may_go;
        faults.add_unless(clause, is_held, || format!("{item:?} was shown for the hold {hold}, and has {keeping:?}"));
    }
}
