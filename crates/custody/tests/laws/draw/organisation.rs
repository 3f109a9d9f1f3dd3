//! Draws the passing of time, and changes of units and profiles.

use strongroom_custody::{
    command::{
        AdvanceClock, ApproveProfile, ApproveUnitChange, ProposeProfile, ProposeUnitChange, WithdrawProfile,
        WithdrawUnitChange,
    },
    organisation::unit_change::{UNIT_CHANGES, UnitChange},
};

use crate::{
    agency::{self, DAY, HOUR, UNITS, parse_id, placeholder_reason},
    draw::{Hand, step_by_person},
    world::Step,
};

pub(crate) fn advance_clock_step(hand: &mut Hand<'_>) -> Option<Step> {
    let by_ms = hand.dice.pick(&[3 * HOUR, 25 * HOUR, 8 * DAY, 35 * DAY, 200 * DAY]);
    step_by_person("ops", AdvanceClock { by_ms, reason: placeholder_reason() })
}

pub(crate) fn tick_step(hand: &mut Hand<'_>) -> Option<Step> {
    Some(hand.world.tick_step())
}

pub(crate) fn propose_unit_change_step(hand: &mut Hand<'_>) -> Option<Step> {
    let [old, new] = hand.dice.pick(&[UNITS, [UNITS[1], UNITS[0]]]).map(parse_id);
    let change = if hand.dice.one_in(3) { UnitChange::Abolish(old, new) } else { UnitChange::Merge(vec![old], new) };
    step_by_person(
        hand.pick_office_holder("security"),
        Box::new(ProposeUnitChange { change, from: Some(hand.world.now.plus_ms(DAY)), basis: placeholder_reason() }),
    )
}

pub(crate) fn approve_unit_change_step(hand: &mut Hand<'_>) -> Option<Step> {
    step_by_person(
        hand.pick_office_holder("head"),
        ApproveUnitChange { proposal: hand.world.all_rows(&UNIT_CHANGES).pop()?.seq },
    )
}

pub(crate) fn withdraw_unit_change_step(hand: &mut Hand<'_>) -> Option<Step> {
    step_by_person(
        "security",
        WithdrawUnitChange { proposal: hand.world.all_rows(&UNIT_CHANGES).pop()?.seq, reason: placeholder_reason() },
    )
}

pub(crate) fn propose_profile_step(hand: &mut Hand<'_>) -> Option<Step> {
    step_by_person(
        hand.pick_office_holder("security"),
        ProposeProfile { toml: agency::profile_toml("short", hand.dice.pick(&[7, 9])) },
    )
}

pub(crate) fn approve_profile_step(hand: &mut Hand<'_>) -> Option<Step> {
    step_by_person(
        hand.pick_office_holder("head"),
        ApproveProfile { profile: parse_id("short"), proposal: hand.world.diary.decisions.newest_profile_proposal()? },
    )
}

pub(crate) fn withdraw_profile_step(_: &mut Hand<'_>) -> Option<Step> {
    step_by_person("security", WithdrawProfile { profile: parse_id("short"), reason: placeholder_reason() })
}
