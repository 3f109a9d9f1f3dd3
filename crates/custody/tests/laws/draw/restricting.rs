//! Draws restrictions and classes, and their lifting.

use strongroom_custody::{
    base::rules::Rules,
    command::{ClassifyItem, LiftRestriction, RestrictItem},
    keeping::{Class, RestrictionKind},
};

use crate::{
    agency::UNIT_LEGAL,
    diary::marks::Mark,
    draw::{Hand, by},
    footage::{File, Item},
    world::Step,
};

const OFFICES: [&str; 5] = ["legal", "legal", "custodian", "secrecy", UNIT_LEGAL];

pub(crate) fn restrict_item(hand: &mut Hand<'_>) -> Option<Step> {
    if hand.dice.one_in(4) {
        let diary = &hand.world.diary;
        let restricted = diary.marks.0.iter().map(|mark| mark.on).chain(diary.envelopes.arrived.iter().copied());
        let item = hand.dice.among(restricted)?.id();
        return by(hand.dice.of(&OFFICES), RestrictItem { item, kind: None, reason: hand.reason() });
    }
    let (item, kind) = (hand.item_that(|_| true)?, kind(hand));
    Some(restriction(hand, item, kind))
}

/// An office restricts what was just asked for or proposed for disposal.
pub(crate) fn restrict_named(hand: &mut Hand<'_>) -> Option<Step> {
    let (item, kind) = (hand.last_named()?, kind(hand));
    Some(restriction(hand, item, kind))
}

/// Another office has the same thought.
pub(crate) fn restrict_again(hand: &mut Hand<'_>) -> Option<Step> {
    let earlier = standing(hand)?;
    Some(restriction(hand, earlier.on, earlier.restriction()?))
}

pub(crate) fn suspect_film(hand: &mut Hand<'_>) -> Option<Step> {
    let film = hand.item_that(|item| item.file == File::Film)?;
    Some(restriction(hand, film, RestrictionKind::SuspectedSecret))
}

pub(crate) fn lift_restriction(hand: &mut Hand<'_>) -> Option<Step> {
    let (mark, ties) = (standing(hand)?, &hand.world.diary.ties);
    let (item, kind) = (hand.item_that(|item| ties.joins(mark.on, item))?.id(), mark.restriction());
    let (kind, record) = hand.dice.of(&[(kind, None), (None, Some(mark.seq)), (kind, Some(mark.seq))]);
    by(hand.dice.of(&OFFICES), LiftRestriction { item, kind, record, reason: hand.reason() })
}

/// Finds that a masked copy does not show what a restriction is about.
pub(crate) fn release_masked(hand: &mut Hand<'_>) -> Option<Step> {
    let (mark, ties) = (standing(hand)?, &hand.world.diary.ties);
    let item = hand.item_that(|item| ties.joins(mark.on, item) && item.file == File::Masked)?.id();
    by("legal", LiftRestriction { item, kind: None, record: Some(mark.seq), reason: hand.reason() })
}

pub(crate) fn classify_item(hand: &mut Hand<'_>) -> Option<Step> {
    let classes = hand.world.diary.marks.0.clone();
    let (earlier, any) = (hand.row(classes, |mark| mark.class().map(|_| mark.seq)), hand.item()?);
    let class = hand.dice.of(&Class::ALL);
    let (item, class, lifts) = match (earlier, hand.dice.below(4)) {
        (Some(mark), 0) => (mark.on.id(), mark.class()?, true),
        (Some(mark), 1 | 2) => (mark.on.id(), class, hand.dice.one_in(6)),
        _ => (any, class, hand.dice.one_in(6)),
    };
    // Earlier rules do not know the field.
    let lifts = lifts && Rules::read(&hand.world.rows).expect("reads").0 >= 7;
    by(hand.dice.of(&OFFICES), ClassifyItem { item, class, basis: hand.reason(), lifts })
}

pub(crate) fn kind(hand: &mut Hand<'_>) -> RestrictionKind {
    let lesser = hand.dice.of(&[RestrictionKind::PersonalInformation, RestrictionKind::NonDuty]);
    hand.dice.of(&[RestrictionKind::SuspectedSecret, lesser])
}

fn restriction(hand: &mut Hand<'_>, item: Item, kind: RestrictionKind) -> Step {
    Step::new(hand.dice.of(&OFFICES), RestrictItem { item: item.id(), kind: Some(kind), reason: hand.reason() })
}

pub(crate) fn standing(hand: &mut Hand<'_>) -> Option<Mark> {
    hand.row(hand.world.diary.marks.0.clone(), |mark| mark.restriction().map(|_| mark.seq))
}
