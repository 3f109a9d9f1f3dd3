//! Lifting is exact: lifting one reason leaves every other, and nothing of itself.

use strongroom_custody::{
    command::{LiftRestriction, ReleaseHold, RestrictItem},
    keeping::correction::Mistake,
};
use strongroom_profile::act::Act;

use crate::{
    agency::{id, why},
    draw::{Lot, keeping, reading},
    footage::Item,
    law::{Change, Clause, Faults},
    sight::{self, Guard},
    world::{Step, World},
};

const LAW: &str = "lifting is exact";
const UNDONE: Clause = Clause { law: LAW, says: "adding a reason and lifting it leaves all as it was" };
const HOLD: Clause = Clause { law: LAW, says: "a hold keeps an item until it is released" };
const ENTRY: Clause = Clause { law: LAW, says: "a trigger stands until it is corrected" };
const RESTRICTION: Clause = Clause { law: LAW, says: "a restriction stands until it is lifted" };
const ROLE: Clause = Clause { law: LAW, says: "a custodian lifts no secret" };
const NOTHING_LEFT: Clause = Clause { law: LAW, says: "nothing is held or restricted without a standing reason" };

pub(super) fn check(change: &Change<'_>, faults: &mut Faults) {
    let diary = &change.world.diary;
    for (item, before, after) in sight::pairs(change.before, change.after) {
        for hold in before.keeping.holds.difference(&after.keeping.holds) {
            let stands = diary.holds.iter().any(|(name, _)| name == hold);
            // A removal passes the duty to its receiver.
            let has_passed = change.records.iter().any(|record| record.act == Act::SecretExecute);
            faults.require(HOLD, !stands || has_passed, || format!("{hold} has left {item:?}"));
        }
        let is_lifted = before.access.guard == Guard::Secret && after.access.guard < Guard::Secret;
        faults
            .require(ROLE, !is_lifted || change.step.by != Some("custodian"), || format!("{item:?} is no secret now"));
    }
    for one in &diary.restrictions {
        let Some(access) = change.after.get(&one.on).map(|sight| sight.access) else { continue };
        faults.require(RESTRICTION, access.guard >= one.guard(), || format!("{one:?} has left {access:?}"));
    }
    for entry in diary.entries.values() {
        let Mistake::Trigger(item, _) = entry else { continue };
        let until = change.after.get(&Item::of(*item)).and_then(|sight| sight.keeping.until);
        faults.require(ENTRY, until.is_none(), || format!("{:?} is kept until {until:?}", Item::of(*item)));
    }
    for (item, sight) in change.after {
        let has_reason = diary.has_envelope || diary.restrictions.iter().any(|one| one.on.recording == item.recording);
        let (guard, holds) = (sight.access.guard, &sight.keeping.holds);
        let all_stand = holds.iter().all(|hold| diary.holds.iter().any(|(name, _)| name == hold));
        faults.require(NOTHING_LEFT, all_stand && (has_reason || guard == Guard::None), || {
            format!("{item:?} has {guard:?} and {holds:?}")
        });
    }
}

pub(super) fn add_and_lift(world: &mut World, mut lot: Lot, faults: &mut Faults) -> Option<()> {
    let (mut hand, mut fork) = (lot.hand(world), world.fork());
    if hand.dice.one_in(3) {
        fork.send(&keeping::hold(id("tried"), keeping::scope(&mut hand)?))?;
        for office in ["legal", "head"] {
            fork.send(&Step::new(office, ReleaseHold { hold: id("tried"), reason: why() }))?;
        }
    } else {
        let (item, kind) = (hand.item()?, Some(reading::kind(&mut hand)));
        let record = Some(fork.next_seq);
        fork.send(&Step::new("legal", RestrictItem { item, kind, reason: why() }))?;
        let exactly = Step::new("legal", LiftRestriction { item, kind, record, reason: why() });
        fork.send(&Step::new("legal", RestrictItem { item, kind: None, reason: why() }))
            .or_else(|| fork.send(&exactly))?;
    }
    faults.require_same(UNDONE, world.seen(), &fork.look());
    Some(())
}
