//! Lifting is exact: lifting one reason leaves every other, and nothing of itself.

use strongroom_custody::{
    Command,
    command::{LiftRestriction, ReleaseHold, RestrictItem},
    item::ITEMS,
    keeping::{
        case::{CASES, CaseState},
        correction::Mistake,
        standing::{self, ItemStatus},
    },
};
use strongroom_profile::acts::RequestAct;
use strongroom_types::Reason;

use crate::{
    agency::{UNIT_HEADS, UNITS, parse_id, placeholder_reason},
    diary::entries::Entry,
    draw::{Lot, keeping, reading, restricting},
    footage::Item,
    law::{Change, Clause, Faults},
    sight::{self, Guard},
    table::Effect,
    world::{Step, World},
};

const LAW: &str = "lifting is exact";
const UNDONE: Clause = Clause { law: LAW, says: "adding a reason and lifting it leaves all as it was" };
const HOLD: Clause = Clause { law: LAW, says: "a hold keeps an item until it is released" };
const ENTRY: Clause = Clause { law: LAW, says: "an extension, trigger or binding stands until it is corrected" };
const MARK: Clause = Clause { law: LAW, says: "a restriction or class stands until it is lifted" };
const ROLE: Clause = Clause { law: LAW, says: "a custodian lifts no secret, and only legal ends a class" };
const OWN_CASE: Clause = Clause { law: LAW, says: "a refiling leaves a unit the evidence of its own case" };
const LATE_PART: Clause = Clause { law: LAW, says: "a part that comes after its film's removal is a suspected secret" };
const NOTHING_LEFT: Clause = Clause { law: LAW, says: "nothing is held or restricted without a standing reason" };

pub(super) fn check_lifting_laws(change: &Change<'_>, faults: &mut Faults) {
    let (diary, by) = (&change.world.diary, change.event.by.as_ref().map_or("node", |by| by.as_str()));
    let stands = |hold| diary.holds.iter().any(|(name, _)| name == hold);
    for (item, before, after) in sight::pair_common_items(change.before, change.after) {
        for hold in before.keeping.holds.difference(&after.keeping.holds) {
            faults.add_unless(HOLD, !stands(hold) || change.may_shorten_signed_form_retention(item), || {
                format!("{hold} has left {item:?}")
            });
        }
        let is_lifted = before.access.guard == Guard::Secret && after.access.guard < Guard::Secret;
        faults.add_unless(ROLE, !is_lifted || !by.starts_with("custodian"), || format!("{item:?} is no secret now"));
        if matches!(change.event.command, Command::ClassifyItem(_)) && change.effect == Effect::Opens {
            let is_allowed = by.starts_with("legal") || !after.access.is_looser_than(before.access);
            faults.add_unless(ROLE, is_allowed, || format!("{by} has ended a class of {item:?}"));
        }
    }
    for mark in &diary.marks.0 {
        let Some(access) = change.after.get(&mark.on).map(|sight| sight.access) else { continue };
        faults.add_unless(MARK, access.satisfies_guard(mark.guard_level()), || format!("{mark:?} has left {access:?}"));
    }
    diary.entries.standing.values().for_each(|entry| check_entry_keeps_recording(change, entry, faults));
    check_case_unit_reaches_refiled_item(change, faults);
    for (item, sight) in change.after {
        let marked = diary.marks.0.iter().filter(|mark| mark.guard_level() > Guard::None).map(|mark| &mark.on);
        let has_reason = marked
            .chain(&diary.envelopes.arrived)
            .chain(diary.removals.late_parts.keys())
            .any(|member| diary.ties.possible_members(*member).contains(&item.content_identity()));
        let (guard, holds) = (sight.access.guard, &sight.keeping.holds);
        faults.add_unless(NOTHING_LEFT, holds.iter().all(stands) && (has_reason || guard == Guard::None), || {
            format!("{item:?} has {guard:?} and {holds:?}")
        });
        let has_just_come_late = diary.removals.late_parts.get(item) == Some(&change.event.seq);
        faults
            .add_unless(LATE_PART, !has_just_come_late || guard == Guard::Secret, || format!("{item:?} has {guard:?}"));
    }
}

pub(super) fn check_add_then_lift_changes_nothing(world: &mut World, mut lot: Lot, faults: &mut Faults) -> Option<()> {
    let (mut hand, mut fork) = (lot.next_hand(world), world.fork());
    if hand.dice.one_in(3) {
        fork.apply_or_none_if_refused(&keeping::place_hold_step(
            parse_id("tried"),
            keeping::pick_hold_scope(&mut hand)?,
        ))?;
        for office in ["legal", "head"] {
            fork.apply_or_none_if_refused(&Step::new(
                office,
                ReleaseHold { hold: parse_id("tried"), reason: placeholder_reason() },
            ))?;
        }
    } else {
        let any = (hand.pick_item_id()?, Some(restricting::pick_restriction_kind(&mut hand)));
        let like_earlier = restricting::pick_active_restriction(&mut hand).filter(|_| hand.dice.one_in(2));
        let (item, kind) = like_earlier.map_or(any, |mark| (mark.on.id(), mark.restriction_kind()));
        let record = Some(fork.next_seq);
        fork.apply_or_none_if_refused(&Step::new("legal", RestrictItem { item, kind, reason: hand.pick_reason() }))?;
        let exactly = Step::new("legal", LiftRestriction { item, kind, record, reason: placeholder_reason() });
        fork.apply_or_none_if_refused(&Step::new(
            "legal",
            RestrictItem { item, kind: None, reason: placeholder_reason() },
        ))
        .or_else(|| fork.apply_or_none_if_refused(&exactly))?;
    }
    faults.add_if_sights_differ(UNDONE, world.last_sights(), &fork.refresh_sights());
    Some(())
}

/// It keeps the whole recording, also when its own item was removed.
fn check_entry_keeps_recording(Change { world, after, .. }: &Change<'_>, entry: &Entry, faults: &mut Faults) {
    let is_open =
        |case| CASES.read(&world.rows, case).expect("reads").is_some_and(|row| matches!(row.state, CaseState::Open(_)));
    let on = match &entry.named {
        Mistake::Extension(item, _) | Mistake::Trigger(item, _) => *item,
        Mistake::Binding(case, item) if is_open(case) => *item,
        Mistake::Binding(..) | Mistake::Archive(..) | Mistake::Outages(_) => return,
    };
    // Its term was over, though its case may have been reopened since.
    if matches!(standing::item_status(&world.rows, on).expect("reads"), Some(ItemStatus::Disposed(_))) {
        return;
    }
    for (item, sight) in
        after.iter().filter(|(item, _)| world.diary.ties.are_in_same_recording(Item::from_id(on), **item))
    {
        let until = sight.keeping.until;
        let is_kept = until.is_none_or(|until| entry.until.is_some_and(|least| least <= until.max(world.now)));
        faults.add_unless(ENTRY, is_kept, || {
            format!("{item:?} is kept until {until:?} under {:?} of {:?}", entry.named, Item::from_id(on))
        });
    }
}

fn check_case_unit_reaches_refiled_item(Change { world, event, .. }: &Change<'_>, faults: &mut Faults) {
    if !matches!(event.command, Command::RefileItems(_)) {
        return;
    }
    for entry in world.diary.entries.standing.values() {
        let Mistake::Binding(case, item) = &entry.named else { continue };
        let (case, row) =
            (CASES.read(&world.rows, case).expect("reads"), ITEMS.read(&world.rows, item).expect("reads"));
        let Some((case, row)) = case.zip(row) else { continue };
        if row.refilings.last().is_some_and(|last| last.seq >= event.seq && last.from == case.unit) {
            let head = UNIT_HEADS[usize::from(case.unit.as_str() == UNITS[1])];
            let refusal = world
                .silent_fork()
                .apply(&reading::submit_request_step(head, RequestAct::Copy, [Item::from_id(*item)]))
                .outcome
                .err();
            let is_outside = refusal.is_some_and(|refusal| refusal.reason == Reason::OutsideUnit);
            faults.add_unless(OWN_CASE, !is_outside, || format!("{head} cannot ask for {:?}", Item::from_id(*item)));
        }
    }
}
