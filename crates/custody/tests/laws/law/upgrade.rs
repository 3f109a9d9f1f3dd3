//! An upgrade only adds protection. The lives are those that earlier rules left in `tests/stored`.

use std::rc::Rc;

use strongroom_types::{ItemId, RecordSeq, UnixMillis};

use crate::{
    agency::parse_id,
    footage::Item,
    sight::{Access, Guard, Keeping, Sight, Sights},
    stored,
    world::World,
};

/// How many lives each folder has.
const LIVES: [(&str, u32); 2] = [("rules-5", 10), ("rules-6", 20)];
/// Enough to fill the indexes of so small a world.
const TICKS: usize = 8;
/// By the numbers that the files have for them.
const GUARDS: [Guard; 3] = [Guard::None, Guard::Restricted, Guard::Secret];

/// An item, with the fields of its [`Keeping`] and its [`Access`].
type StoredSight = (ItemId, (bool, Option<i64>, Vec<String>), (usize, bool, bool));

struct StoredLife {
    world: World,
    /// What the earlier rules said of each item.
    before: Sights,
    /// What each restriction and class demands that nobody has lifted. Rules 5 have none, because an item had one
    /// restriction, and so the diary could not tell which ones a lifting meant. Neither has one that the same person
    /// repeated in the same words, which overwrote nobody.
    marks: Vec<(ItemId, usize)>,
}

#[test]
fn an_upgrade_loosens_nothing_and_puts_overwritten_restrictions_and_classes_in_force_again() {
    for (folder, count) in LIVES {
        (1..=count).for_each(|number| assert_upgrade_only_adds(&format!("{folder}/life-{number}")));
    }
}

fn assert_upgrade_only_adds(name: &str) {
    let StoredLife { mut world, before, marks } = load_life(name);
    for ticks in [0, TICKS] {
        (0..ticks).for_each(|_| world.apply_or_panic(&world.tick_step()));
        let sights = world.refresh_sights();
        for (item, before) in &before {
            let after = sights.get(item).unwrap_or_else(|| panic!("{name}: {item:?} is gone after {ticks} ticks"));
            let holds =
                after.keeping.keeps_at_least_as_much(&before.keeping) && !after.access.is_looser_than(before.access);
            assert!(holds, "{name}: {item:?} had {before:?}, and has {after:?} after {ticks} ticks");
        }
    }
    for (id, guard) in marks {
        let (item, guard) = (Item::from_id(id), GUARDS[guard]);
        let Some(access) = world.last_sights().get(&item).map(|sight| sight.access) else { continue };
        assert!(access.satisfies_guard(guard), "{name}: a mark on {item:?} demands {guard:?}, and has left {access:?}");
    }
}

fn load_life(name: &str) -> StoredLife {
    let mut world = World::empty();
    let (now, next_seq, sights, marks): (_, _, Vec<StoredSight>, _) = stored::load(name, &mut world.rows);
    let before: Sights = sights.into_iter().map(parse_sight).collect();
    world.now = UnixMillis(now);
    world.next_seq = RecordSeq(next_seq);
    world.diary.sealed = before.keys().copied().collect();
    StoredLife { world, before, marks }
}

fn parse_sight((id, (may_go, until, holds), (guard, is_viewable, is_open)): StoredSight) -> (Item, Sight) {
    let holds = holds.iter().map(|hold| parse_id(hold)).collect();
    let keeping = Rc::new(Keeping { may_go, until: until.map(UnixMillis), holds });
    (Item::from_id(id), Sight { keeping, access: Access { guard: GUARDS[guard], is_viewable, is_open } })
}
