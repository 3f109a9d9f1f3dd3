//! Draws the passing of time, and changes of units and profiles.

use strongroom_custody::{
    command::{
        AdvanceClock, ApproveProfile, ApproveUnitChange, ProposeProfile, ProposeUnitChange, WithdrawProfile,
        WithdrawUnitChange,
    },
    organisation::unit_change::{UNIT_CHANGES, UnitChange},
};

use crate::{
    agency::{self, DAY, HOUR, UNITS, id, why},
    draw::{Hand, by},
    world::Step,
};

pub(crate) fn advance_clock(hand: &mut Hand<'_>) -> Option<Step> {
    let by_ms = hand.dice.of(&[3 * HOUR, 25 * HOUR, 8 * DAY, 35 * DAY, 200 * DAY]);
    by("ops", AdvanceClock { by_ms, reason: why() })
}

pub(crate) fn tick(hand: &mut Hand<'_>) -> Option<Step> {
    Some(hand.world.tick())
}

pub(crate) fn propose_unit_change(hand: &mut Hand<'_>) -> Option<Step> {
    let [old, new] = hand.dice.of(&[UNITS, [UNITS[1], UNITS[0]]]).map(id);
    let change = if hand.dice.one_in(3) { UnitChange::Abolish(old, new) } else { UnitChange::Merge(vec![old], new) };
    by(
        hand.either("security"),
        Box::new(ProposeUnitChange { change, from: Some(hand.world.now.plus_ms(DAY)), basis: why() }),
    )
}

pub(crate) fn approve_unit_change(hand: &mut Hand<'_>) -> Option<Step> {
    by(hand.either("head"), ApproveUnitChange { proposal: hand.world.list(&UNIT_CHANGES).pop()?.seq })
}

pub(crate) fn withdraw_unit_change(hand: &mut Hand<'_>) -> Option<Step> {
    by("security", WithdrawUnitChange { proposal: hand.world.list(&UNIT_CHANGES).pop()?.seq, reason: why() })
}

pub(crate) fn propose_profile(hand: &mut Hand<'_>) -> Option<Step> {
    by(hand.either("security"), ProposeProfile { toml: agency::profile("short", hand.dice.of(&[7, 9])) })
}

pub(crate) fn approve_profile(hand: &mut Hand<'_>) -> Option<Step> {
    by(
        hand.either("head"),
        ApproveProfile { profile: id("short"), proposal: hand.world.diary.decisions.newest_profile()? },
    )
}

pub(crate) fn withdraw_profile(_: &mut Hand<'_>) -> Option<Step> {
    by("security", WithdrawProfile { profile: id("short"), reason: why() })
}
