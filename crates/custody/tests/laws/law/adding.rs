//! Adding never loosens: after a hold, restriction, binding, label or upload, nothing is more readable or erasable.

use strongroom_custody::{
    Answer, Command,
    base::rules::{Rules, VERSION},
};

use crate::{
    draw::Lot,
    footage::{File, Item},
    law::{Change, Clause, Faults},
    sight,
    table::Effect,
    world::World,
};

const LAW: &str = "adding never loosens";
pub(crate) const RESTRICTIONS_ADD_UP: Clause = Clause { law: LAW, says: "a restriction weakens no other" };
const READING: Clause = Clause { law: LAW, says: "only a lifting makes an item more readable" };
const TERM: Clause = Clause { law: LAW, says: "only a release, a correction or a case's end shortens a term" };
const ERASING: Clause = Clause { law: LAW, says: "an addition lets nothing go" };
pub(crate) const UPGRADE: Clause = Clause { law: LAW, says: "an upgrade only adds protection" };

/// Enough to fill the new indexes of so small a world.
const UPGRADE_TICKS: usize = 8;

pub(super) fn check(change: &Change<'_>, faults: &mut Faults) {
    let restricts = matches!(change.step.command, Command::RestrictItem(_));
    for (item, before, after) in sight::pairs(change.before, change.after) {
        let (was, is) = (before.access, after.access);
        let is_looser = if may_admit(change, item) { is.guard < was.guard } else { is.is_looser_than(was) };
        let clause = if restricts { RESTRICTIONS_ADD_UP } else { READING };
        faults.require(clause, change.effect == Effect::Opens || !is_looser, || {
            format!("{item:?} had {was:?}, and has {is:?}")
        });

        let (was, is) = (&before.keeping, &after.keeping);
        let seen = || format!("{item:?} had {was:?}, and has {is:?}");
        if matches!(change.effect, Effect::Proposes | Effect::Adds | Effect::Answers | Effect::Opens) {
            faults.require(TERM, !is.ends_before(was), seen);
        }
        if matches!(change.effect, Effect::Proposes | Effect::Adds) {
            faults.require(ERASING, was.may_go || !is.may_go, seen);
        }
    }
}

/// Does nothing in a life under the newest rules.
pub(super) fn upgrade(world: &mut World, _: Lot, faults: &mut Faults) -> Option<()> {
    if Rules::read(&world.rows).expect("reads").0 == Rules::NEWEST.0 {
        return None;
    }
    let mut fork = world.fork();
    fork.tell(|| "the cluster is upgraded".to_owned());
    VERSION.write(&mut fork.rows, &(), &Rules::NEWEST.0);
    for ticks in [0, UPGRADE_TICKS] {
        (0..ticks).for_each(|_| fork.must(&fork.tick()));
        for (item, before, after) in sight::pairs(world.seen(), &fork.look()) {
            let (was, is) = (&before.keeping, &after.keeping);
            let is_kept = was.holds.is_subset(&is.holds) && !is.ends_before(was) && (was.may_go || !is.may_go);
            let holds = is_kept && !after.access.is_looser_than(before.access);
            faults.require(UPGRADE, holds, || format!("{item:?} had {before:?}, and has {after:?}"));
        }
    }
    Some(())
}

/// A part waits only while all its films are in quarantine. An upload can give it another film, and an erasure take one.
fn may_admit(change: &Change<'_>, part: Item) -> bool {
    let is_upload = matches!(change.answer, Answer::Sealed(item, ..) if Item::of(*item).recording == part.recording);
    part.file != File::Film && (is_upload || change.effect == Effect::Erases)
}
