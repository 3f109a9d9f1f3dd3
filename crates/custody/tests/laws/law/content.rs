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
pub(crate) const KEPT: Clause = Clause { law: LAW, says: "a reason to keep one member keeps all" };
pub(crate) const RESTRICTED: Clause = Clause { law: LAW, says: "a restriction on one member restricts all" };
pub(crate) const HELD: Clause = Clause { law: LAW, says: "a hold on a member keeps all, also when that is gone" };
pub(crate) const SEALED: Clause = Clause { law: LAW, says: "what first arrives from a sealed camera is a secret" };
const CLASSED: Clause = Clause { law: LAW, says: "each class forbids its acts for a film and its parts" };
const QUARANTINE: Clause = Clause { law: LAW, says: "a part is in quarantine while one of its films is" };
const LISTS: Clause = Clause { law: LAW, says: "no search shows a restricted recording's marker to an outsider" };
const REMOVAL: Clause = Clause { law: LAW, says: "a removal leaves no member that shows the secret" };
const PAPERS: Clause = Clause { law: LAW, says: "a disposal's record names the members that stay" };

pub(super) fn check(change: &Change<'_>, faults: &mut Faults) {
    let (diary, ties) = (&change.world.diary, &change.world.diary.ties);
    for (item, sight) in change.after {
        let (access, keeping) = (sight.access, &sight.keeping);
        // A part of a film and a photo has the reasons of both, and passes on only its own.
        for (other, within) in
            change.after.iter().filter(|(other, _)| ties.candidates(**other).is_subset(ties.members(*item)))
        {
            faults.require(KEPT, keeping.includes(&within.keeping), || {
                format!("{other:?} has {:?}, but {item:?} has {keeping:?}", within.keeping)
            });
        }
        for mark in diary.marks.reaching(*item, ties).filter(|mark| mark.on != *item) {
            faults
                .require(RESTRICTED, access.obeys(mark.guard()), || format!("{item:?} has {access:?} under {mark:?}"));
        }
        for (hold, scope) in &diary.holds {
            let is_named = scope.items.iter().any(|named| ties.joins(Item::of(*named), *item));
            faults.require(HELD, !is_named || keeping.holds.contains(hold), || format!("{hold} misses {item:?}"));
        }
        let is_suspected = diary.envelopes.suspected.get(item) == Some(&change.event.seq);
        faults.require(SEALED, !is_suspected || access.obeys(Guard::Secret), || format!("{item:?} has {access:?}"));
    }
    check_what_stays(change, faults);
}

pub(super) fn look_as_outsider(world: &mut World, lot: Lot, faults: &mut Faults) -> Option<()> {
    let diary = &world.diary;
    let is_restricted = |item| diary.marks.reaching(item, &diary.ties).any(|mark| mark.guard() > Guard::None);
    for (outsider, text) in [("inspector", String::new()), ("recorder", lot.focus.marker())] {
        for card in world.find(outsider, &Query { text: text.clone(), ..Query::default() }) {
            let item = Item::of(card.item);
            let tells = !text.is_empty() || card.lines.iter().any(|line| line.text.contains(&item.recording.marker()));
            faults.require(LISTS, !tells || !is_restricted(item), || format!("{outsider} finds {item:?}"));
        }
    }
    for (item, sight) in world.seen().iter() {
        faults.require(QUARANTINE, !sight.access.is_viewable || !waits(world, *item), || {
            format!("{item:?} can be viewed")
        });
        // The profile has each lesser class forbid an act of its own.
        for (class, act) in [(Class::PersonalPrivacy, RequestAct::Publish), (Class::TradeSecret, RequestAct::View)] {
            if diary.marks.reaching(*item, &diary.ties).any(|mark| mark.kind == Kind::Class(class)) {
                let is_refused = world.silent_fork().send(&reading::request("legal", act, [*item])).is_none();
                faults.require(CLASSED, is_refused, || format!("{act:?} can be asked of {item:?} under {class:?}"));
            }
        }
    }
    Some(())
}

/// Whether the item has a stored film of which no copy is admitted.
fn waits(world: &World, item: Item) -> bool {
    let is_quarantined =
        |copy: &Item| ITEMS.read(&world.rows, &copy.id()).expect("reads").is_some_and(|row| row.quarantined);
    let mut stored = world.diary.ties.films(item).into_iter().filter(|film| world.seen().contains_key(film));
    stored.any(|film| world.seen().keys().filter(|copy| copy.has_bytes_of(film)).all(is_quarantined))
}

fn check_what_stays(change: &Change<'_>, faults: &mut Faults) {
    let (marks, ties) = (&change.world.diary.marks, &change.world.diary.ties);
    for gone in change.gone() {
        for stays in change.after.keys().filter(|item| ties.joins(gone, **item)) {
            let seen = || format!("{gone:?} is gone, and {stays:?} stays");
            if matches!(change.event.command, Command::ExecuteRemoval(_)) {
                let mut secrets = marks.reaching(gone, ties).filter(|mark| mark.guard() == Guard::Secret);
                faults.require(REMOVAL, !secrets.any(|mark| mark.reaches(*stays, ties)), seen);
            } else {
                let mut forms = change.records.iter().filter_map(|record| record.text(Fact::Form));
                faults.require(PAPERS, forms.any(|form| form.contains(&stays.id().to_string())), seen);
            }
        }
    }
}
