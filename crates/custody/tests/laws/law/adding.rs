//! Adding never loosens: after a hold, restriction, binding, label or upload, nothing is more readable or erasable.

use strongroom_custody::{Answer, Command, item::ITEMS};

use crate::{
    footage::Item,
    law::{Change, Clause, Faults},
    sight,
    table::Effect,
};

const LAW: &str = "adding never loosens";
const RESTRICTIONS_ADD_UP: Clause = Clause { law: LAW, says: "a restriction weakens no other" };
const CLASSES_ADD_UP: Clause = Clause { law: LAW, says: "a class weakens no other" };
const READING: Clause = Clause { law: LAW, says: "only a lifting makes an item more readable" };
const TERM: Clause = Clause { law: LAW, says: "only a release, a correction or a case's end shortens a term" };
const TIME: Clause = Clause { law: LAW, says: "time shortens a term only by a correction that still counts" };
const ERASING: Clause = Clause { law: LAW, says: "an addition lets nothing go" };

pub(super) fn check_protections_add_up(change: &Change<'_>, faults: &mut Faults) {
    let clause = match change.event.command {
        Command::RestrictItem(_) => RESTRICTIONS_ADD_UP,
        Command::ClassifyItem(_) => CLASSES_ADD_UP,
        _ => READING,
    };
    let (now, corrected_at) = (change.world.now, change.world.diary.entries.corrected_at);
    for (item, before, after) in sight::pair_common_items(change.before, change.after) {
        let (was, is) = (before.access, after.access);
        let is_looser = is.is_looser_than(was) && (is.guard < was.guard || !may_end_quarantine(change, item));
        faults.add_unless(clause, change.effect == Effect::Opens || !is_looser, || {
            format!("{item:?} had {was:?}, and has {is:?}")
        });

        let (was, is) = (&before.keeping, &after.keeping);
        let seen = || format!("{item:?} had {was:?}, and has {is:?}");
        match change.effect {
            Effect::Frees | Effect::Releases => {}
            Effect::Passes => faults.add_unless(TIME, !is.ends_before(was) || corrected_at == Some(now), seen),
            Effect::Erases if change.may_shorten_signed_form_retention(item) => {}
            // A term that is over may go with the member that had it.
            Effect::Erases => {
                faults.add_unless(TERM, !is.ends_before(was) || was.until.is_some_and(|end| end <= now), seen)
            }
            Effect::Proposes | Effect::Adds | Effect::Answers | Effect::Admits | Effect::Opens => {
                faults.add_unless(TERM, !is.ends_before(was), seen);
            }
        }
        if matches!(change.effect, Effect::Proposes | Effect::Adds) {
            faults.add_unless(ERASING, was.may_go || !is.may_go, seen);
        }
    }
}

/// A part waits in quarantine while one of its stored films does, and it is tied to no admitted copy of that film. So
/// another copy of a stored film can end the wait, as can that film's erasure, and a correction or a sender that ties such
/// a copy.
fn may_end_quarantine(change: &Change<'_>, item: Item) -> bool {
    let is_its_film = |film: Item| {
        item.file.is_companion_or_derived()
            && change.world.diary.ties.whole_files_of(item).contains(&film.content_identity())
    };
    let is_copy = |film: Item| change.before.keys().any(|stored| stored.has_bytes_of(film));
    let is_sent_again = matches!(change.event.answer, Answer::Sealed(sent, ..) if is_its_film(Item::from_id(*sent)) && is_copy(Item::from_id(*sent)));
    let is_stored_twice = |film: Item| change.before.keys().filter(|stored| stored.has_bytes_of(film)).count() > 1;
    let has_come_again = matches!(change.event.answer, Answer::Sealed(sent, ..) if Item::from_id(*sent) == item);
    let ties_copy = (has_come_again || matches!(change.event.command, Command::CorrectItem(_)))
        && change.before.keys().any(|film| is_its_film(*film) && is_stored_twice(*film));
    let ends_wait =
        change.effect == Effect::Admits || is_sent_again || ties_copy || change.erased_items().any(is_its_film);
    ends_wait && !is_named_film_in_quarantine(change, item)
}

fn is_named_film_in_quarantine(change: &Change<'_>, item: Item) -> bool {
    let read = |id| ITEMS.read(&change.world.rows, &id).expect("reads");
    let named = read(item.id()).and_then(|row| row.description.facts?.companion_of);
    named.and_then(read).is_some_and(|film| film.quarantined)
}
