//! Draws restrictions and classes, and their lifting.

use strongroom_custody::{
    command::{ClassifyItem, LiftRestriction, RestrictItem},
    keeping::{Class, RestrictionKind},
};

use crate::{
    agency::UNIT_LEGAL,
    diary::marks::Mark,
    draw::{Hand, step_by_person},
    footage::{File, Item},
    world::Step,
};

const OFFICES: [&str; 5] = ["legal", "legal", "custodian", "secrecy", UNIT_LEGAL];

pub(crate) fn restrict_item_step(hand: &mut Hand<'_>) -> Option<Step> {
    if hand.dice.one_in(4) {
        let diary = &hand.world.diary;
        let restricted = diary.marks.0.iter().map(|mark| mark.on).chain(diary.envelopes.arrived.iter().copied());
        let item = hand.dice.pick_stably(restricted)?.id();
        return step_by_person(hand.dice.pick(&OFFICES), RestrictItem { item, kind: None, reason: hand.pick_reason() });
    }
    let (item, kind) = (hand.pick_item_where(|_| true)?, pick_restriction_kind(hand));
    Some(restrict_step(hand, item, kind))
}

/// An office restricts what was just asked for or proposed for disposal.
pub(crate) fn restrict_newest_record_item_step(hand: &mut Hand<'_>) -> Option<Step> {
    let (item, kind) = (hand.item_of_newest_ledger_record()?, pick_restriction_kind(hand));
    Some(restrict_step(hand, item, kind))
}

/// Another office has the same thought.
pub(crate) fn restrict_again_step(hand: &mut Hand<'_>) -> Option<Step> {
    let earlier = pick_active_restriction(hand)?;
    Some(restrict_step(hand, earlier.on, earlier.restriction_kind()?))
}

pub(crate) fn restrict_film_as_secret_step(hand: &mut Hand<'_>) -> Option<Step> {
    let film = hand.pick_item_where(|item| item.file == File::Film)?;
    Some(restrict_step(hand, film, RestrictionKind::SuspectedSecret))
}

pub(crate) fn lift_restriction_step(hand: &mut Hand<'_>) -> Option<Step> {
    let (mark, ties) = (pick_active_restriction(hand)?, &hand.world.diary.ties);
    let (item, kind) =
        (hand.pick_item_where(|item| ties.are_in_same_recording(mark.on, item))?.id(), mark.restriction_kind());
    let (kind, record) = hand.dice.pick(&[(kind, None), (None, Some(mark.seq)), (kind, Some(mark.seq))]);
    step_by_person(hand.dice.pick(&OFFICES), LiftRestriction { item, kind, record, reason: hand.pick_reason() })
}

/// Finds that a masked copy does not show what a restriction is about.
pub(crate) fn lift_masked_copy_restriction_step(hand: &mut Hand<'_>) -> Option<Step> {
    let (mark, ties) = (pick_active_restriction(hand)?, &hand.world.diary.ties);
    let item =
        hand.pick_item_where(|item| ties.are_in_same_recording(mark.on, item) && item.file == File::Masked)?.id();
    step_by_person("legal", LiftRestriction { item, kind: None, record: Some(mark.seq), reason: hand.pick_reason() })
}

pub(crate) fn classify_item_step(hand: &mut Hand<'_>) -> Option<Step> {
    let classes = hand.world.diary.marks.0.clone();
    let (earlier, any) = (hand.pick_row(classes, |mark| mark.class().map(|_| mark.seq)), hand.pick_item_id()?);
    let class = hand.dice.pick(&Class::ALL);
    let (item, class, lifts) = match (earlier, hand.dice.number_below(4)) {
        (Some(mark), 0) => (mark.on.id(), mark.class()?, true),
        (Some(mark), 1 | 2) => (mark.on.id(), class, hand.dice.one_in(6)),
        _ => (any, class, hand.dice.one_in(6)),
    };
    step_by_person(hand.dice.pick(&OFFICES), ClassifyItem { item, class, basis: hand.pick_reason(), lifts })
}

pub(crate) fn pick_restriction_kind(hand: &mut Hand<'_>) -> RestrictionKind {
    let lesser = hand.dice.pick(&[RestrictionKind::PersonalInformation, RestrictionKind::NonDuty]);
    hand.dice.pick(&[RestrictionKind::SuspectedSecret, lesser])
}

fn restrict_step(hand: &mut Hand<'_>, item: Item, kind: RestrictionKind) -> Step {
    Step::new(hand.dice.pick(&OFFICES), RestrictItem { item: item.id(), kind: Some(kind), reason: hand.pick_reason() })
}

pub(crate) fn pick_active_restriction(hand: &mut Hand<'_>) -> Option<Mark> {
    hand.pick_row(hand.world.diary.marks.0.clone(), |mark| mark.restriction_kind().map(|_| mark.seq))
}
