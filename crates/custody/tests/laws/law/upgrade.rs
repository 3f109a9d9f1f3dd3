//! An upgrade only adds protection. This is the one law that holds under every earlier version of the rules.

use strongroom_custody::base::rules::{Rules, VERSION};

use crate::{
    draw::Lot,
    law::{Clause, Faults},
    sight,
    world::World,
};

pub(crate) const LAW: &str = "an upgrade only adds protection";
const NOTHING_LOOSER: Clause = Clause { law: LAW, says: "nothing is more readable or erasable after an upgrade" };
const PUT_BACK: Clause =
    Clause { law: LAW, says: "an upgrade puts overwritten restrictions and classes in force again" };

/// Enough to fill the new indexes of so small a world.
const TICKS: usize = 8;

/// Does nothing in a life under the newest rules.
pub(crate) fn check_upgrade_to_newest(world: &mut World, _: Lot, faults: &mut Faults) -> Option<()> {
    let rules = Rules::read(&world.rows).expect("reads");
    if rules == Rules::NEWEST {
        return None;
    }
    let mut fork = world.fork();
    fork.add_story_line(|| "the cluster is upgraded".to_owned());
    VERSION.write(&mut fork.rows, &(), &Rules::NEWEST.0);
    fork.story = None;
    for ticks in [0, TICKS] {
        (0..ticks).for_each(|_| fork.apply_or_panic(&fork.tick_step()));
        for (item, before, after) in sight::pair_common_items(world.last_sights(), &fork.refresh_sights()) {
            let holds =
                after.keeping.keeps_at_least_as_much(&before.keeping) && !after.access.is_looser_than(before.access);
            faults.add_unless(NOTHING_LOOSER, holds, || format!("{item:?} had {before:?}, and has {after:?}"));
        }
    }
    // Before version 6 an item had one restriction, so the diary cannot tell which ones a lifting meant.
    // One person who said the same twice overwrote nobody.
    for mark in world.diary.marks.0.iter().filter(|mark| rules.0 >= 6 && !mark.is_repeated) {
        let Some(access) = fork.last_sights().get(&mark.on).map(|sight| sight.access) else { continue };
        faults.add_unless(PUT_BACK, access.satisfies_guard(mark.guard_level()), || {
            format!("{mark:?} has left {access:?}")
        });
    }
    Some(())
}
