//! Content, not rows: what protects one file of a recording protects all that show the same, also after it is gone.

use strongroom_custody::{Command, Fact, item::ITEMS, keeping::Class, search::Query};
use strongroom_profile::acts::RequestAct;

use crate::{
    diary::marks::Kind,
    draw::{Lot, reading},
    footage::Item,
    law::{Change, Clause, Faults},
    sight::Guard,
    world::World,
};

const LAW: &str = "content, not rows";
const KEPT: Clause = Clause { law: LAW, says: "a reason to keep one member keeps all" };
const RESTRICTED: Clause = Clause { law: LAW, says: "a restriction on one member restricts all" };
const HELD: Clause = Clause { law: LAW, says: "a hold on a member keeps all, also when that is gone" };
const SEALED: Clause = Clause { law: LAW, says: "what first arrives from a sealed camera is a secret" };
const CLASSED: Clause = Clause { law: LAW, says: "each class forbids its acts for a film and its parts" };
const QUARANTINE: Clause = Clause { law: LAW, says: "a part is in quarantine while one of its films is" };
const LISTS: Clause = Clause { law: LAW, says: "no search shows a restricted recording's marker to an outsider" };
const REMOVAL: Clause = Clause { law: LAW, says: "a removal leaves no member that shows the secret" };
const PAPERS: Clause = Clause { law: LAW, says: "a disposal's record names the members that stay" };

pub(super) fn check_content_protected(change: &Change<'_>, faults: &mut Faults) {
    let (diary, ties) = (&change.world.diary, &change.world.diary.ties);
    for (item, sight) in change.after {
        let (access, keeping) = (sight.access, &sight.keeping);
        // A part of a film and a photo has the reasons of both, and passes on only its own.
        for (other, within) in change
            .after
            .iter()
            .filter(|(other, _)| ties.possible_members(**other).is_subset(ties.recording_members(*item)))
        {
            faults.add_unless(KEPT, keeping.keeps_at_least_as_much(&within.keeping), || {
                format!("{other:?} has {:?}, but {item:?} has {keeping:?}", within.keeping)
            });
        }
        for mark in diary.marks.applying_to_item(*item, ties).filter(|mark| mark.on != *item) {
            faults.add_unless(RESTRICTED, access.satisfies_guard(mark.guard_level()), || {
                format!("{item:?} has {access:?} under {mark:?}")
            });
        }
        for (hold, scope) in &diary.holds {
            let is_named = scope.items.iter().any(|named| ties.are_in_same_recording(Item::from_id(*named), *item));
            faults.add_unless(HELD, !is_named || keeping.holds.contains(hold), || format!("{hold} misses {item:?}"));
        }
        let is_suspected = diary.envelopes.suspected.get(item) == Some(&change.event.seq);
        faults.add_unless(SEALED, !is_suspected || access.satisfies_guard(Guard::Secret), || {
            format!("{item:?} has {access:?}")
        });
    }
    check_survivors_of_erasure(change, faults);
}

pub(super) fn check_outsider_access(world: &mut World, lot: Lot, faults: &mut Faults) -> Option<()> {
    let diary = &world.diary;
    let is_restricted =
        |item| diary.marks.applying_to_item(item, &diary.ties).any(|mark| mark.guard_level() > Guard::None);
    for (outsider, text) in [("inspector", String::new()), ("recorder", lot.focus.marker_word())] {
        for card in world.search_as(outsider, &Query { text: text.clone(), ..Query::default() }) {
            let item = Item::from_id(card.item);
            let tells =
                !text.is_empty() || card.lines.iter().any(|line| line.text.contains(&item.recording.marker_word()));
            faults.add_unless(LISTS, !tells || !is_restricted(item), || format!("{outsider} finds {item:?}"));
        }
    }
    for (item, sight) in world.last_sights().iter() {
        faults.add_unless(QUARANTINE, !sight.access.is_viewable || !has_quarantined_film(world, *item), || {
            format!("{item:?} can be viewed")
        });
        // The profile has each lesser class forbid an act of its own.
        for (class, act) in [(Class::PersonalPrivacy, RequestAct::Publish), (Class::TradeSecret, RequestAct::View)] {
            if diary.marks.applying_to_item(*item, &diary.ties).any(|mark| mark.kind == Kind::Class(class)) {
                let is_refused = world
                    .silent_fork()
                    .apply_or_none_if_refused(&reading::submit_request_step("legal", act, [*item]))
                    .is_none();
                faults.add_unless(CLASSED, is_refused, || format!("{act:?} can be asked of {item:?} under {class:?}"));
            }
        }
    }
    Some(())
}

/// Whether the item has a stored film of which no copy is admitted.
fn has_quarantined_film(world: &World, item: Item) -> bool {
    let is_quarantined =
        |copy: &Item| ITEMS.read(&world.rows, &copy.id()).expect("reads").is_some_and(|row| row.quarantined);
    let mut stored =
        world.diary.ties.tied_films(item).into_iter().filter(|film| world.last_sights().contains_key(film));
    stored.any(|film| world.last_sights().keys().filter(|copy| copy.has_bytes_of(film)).all(is_quarantined))
}

fn check_survivors_of_erasure(change: &Change<'_>, faults: &mut Faults) {
    let (marks, ties) = (&change.world.diary.marks, &change.world.diary.ties);
    for gone in change.erased_items() {
        for stays in change.after.keys().filter(|item| ties.are_in_same_recording(gone, **item)) {
            let seen = || format!("{gone:?} is gone, and {stays:?} stays");
            if matches!(change.event.command, Command::ExecuteRemoval(_)) {
                let mut secrets = marks.applying_to_item(gone, ties).filter(|mark| mark.guard_level() == Guard::Secret);
                faults.add_unless(REMOVAL, !secrets.any(|mark| mark.applies_to_item(*stays, ties)), seen);
            } else {
                let mut forms = change.records.iter().filter_map(|record| record.fact_as_text(Fact::Form));
                faults.add_unless(PAPERS, forms.any(|form| form.contains(&stays.id().to_string())), seen);
            }
        }
    }
}
