//! Draws cases, holds, extensions and triggers, and their corrections.

use strongroom_custody::{
    command::{
        AnswerCase, ApproveCorrection, ArchiveCase, BindCase, CloseCase, ExtendItem, OfferCase, OpenCase, PlaceHold,
        ProposeCorrection, ReleaseHold, RenumberCase, ReopenCase, TriggerActivity, TriggerItem, WithdrawCorrection,
    },
    item::query::HoldQuery,
    keeping::{
        case::{self, CaseArchiving, CaseFileTerm, CaseState, Outcome},
        correction::{CORRECTIONS, Mistake},
        hold::{HOLDS, HoldScope, HoldState},
        transfer::CASE_OFFERS,
    },
};
use strongroom_types::{CaseId, HoldId, ItemId, Role};

use crate::{
    agency::{CASES, DAY, UNIT_LEGAL, UNITS, parse_id, placeholder_reason},
    draw::{Hand, step_by_person},
    footage::File,
    question::Question,
    world::Step,
};

pub(crate) fn extend_item_step(hand: &mut Hand<'_>) -> Option<Step> {
    let until = hand.world.now.plus_ms(hand.dice.pick(&[30, 250, 500]) * DAY);
    step_by_person(
        hand.dice.pick(&["legal", UNIT_LEGAL]),
        ExtendItem { item: hand.pick_item_id()?, until, reason: placeholder_reason() },
    )
}

pub(crate) fn trigger_item_step(hand: &mut Hand<'_>) -> Option<Step> {
    let whole_activity = hand.dice.one_in(2);
    step_by_person(
        "legal",
        TriggerItem {
            item: hand.pick_item_id()?,
            code: "complaint".to_owned(),
            basis: placeholder_reason(),
            whole_activity,
        },
    )
}

pub(crate) fn trigger_activity_step(hand: &mut Hand<'_>) -> Option<Step> {
    step_by_person(
        "legal",
        TriggerActivity { activity: hand.pick_activity()?, code: "complaint".to_owned(), basis: placeholder_reason() },
    )
}

pub(crate) fn open_case_step(hand: &mut Hand<'_>) -> Option<Step> {
    step_by_person(
        "legal",
        OpenCase {
            case: parse_id(hand.dice.pick(&CASES)),
            unit: parse_id(hand.focus.unit()),
            title: placeholder_reason(),
        },
    )
}

pub(crate) fn bind_case_step(hand: &mut Hand<'_>) -> Option<Step> {
    step_by_person("legal", BindCase { case: pick_case_where(hand, |_| true)?, items: vec![hand.pick_item_id()?] })
}

/// Somebody knows that it is evidence, while two offices are taking it out of the case.
pub(crate) fn rebind_disputed_item_step(hand: &mut Hand<'_>) -> Option<Step> {
    let Mistake::Binding(case, item) = hand.world.diary.entries.mistakes_awaiting_correction().next_back()? else {
        return None;
    };
    step_by_person(hand.dice.pick(&["legal", "unit-head"]), BindCase { case: case.clone(), items: vec![*item] })
}

pub(crate) fn close_case_step(hand: &mut Hand<'_>) -> Option<Step> {
    let outcome = hand.dice.pick(&[Outcome::Concluded, Outcome::Concluded, Outcome::NotFiled, Outcome::Mistaken]);
    step_by_person(
        "legal",
        CloseCase {
            case: pick_case_where(hand, |state| matches!(state, CaseState::Open(_)))?,
            outcome,
            reason: placeholder_reason(),
        },
    )
}

pub(crate) fn archive_case_step(hand: &mut Hand<'_>) -> Option<Step> {
    let case = pick_case_where(hand, |state| matches!(state, CaseState::Closed(..)))?;
    step_by_person(
        "archivist",
        ArchiveCase { case, date: hand.world.now, term: Some(CaseFileTerm::Months(hand.dice.pick(&[6, 12]))) },
    )
}

pub(crate) fn reopen_case_step(hand: &mut Hand<'_>) -> Option<Step> {
    step_by_person(
        "legal",
        ReopenCase {
            case: pick_case_where(hand, |state| !matches!(state, CaseState::Open(_)))?,
            reason: placeholder_reason(),
        },
    )
}

pub(crate) fn renumber_case_step(hand: &mut Hand<'_>) -> Option<Step> {
    step_by_person(
        "legal",
        RenumberCase {
            case: pick_case_where(hand, |_| true)?,
            number: parse_id(hand.dice.pick(&CASES)),
            reason: placeholder_reason(),
        },
    )
}

pub(crate) fn offer_case_step(hand: &mut Hand<'_>) -> Option<Step> {
    let case = hand.pick_row(hand.world.all_rows(&case::CASES), |row| Some(row.seq))?;
    let to = parse_id(UNITS[usize::from(case.unit.as_str() == UNITS[0])]);
    step_by_person(
        "legal",
        OfferCase { case: case.id, to, reason: placeholder_reason(), document: placeholder_reason() },
    )
}

pub(crate) fn answer_case_step(hand: &mut Hand<'_>) -> Option<Step> {
    let offer = hand.pick_row(hand.world.all_rows(&CASE_OFFERS), |row| Some(row.offered.seq))?;
    step_by_person(
        "unit-head",
        AnswerCase {
            case: offer.case,
            offer: offer.offered.seq,
            declined: hand.dice.one_in(4).then(placeholder_reason),
        },
    )
}

pub(crate) fn random_place_hold_step(hand: &mut Hand<'_>) -> Option<Step> {
    // The name of a standing hold widens that hold.
    let number = if hand.dice.one_in(2) { hand.dice.pick(&[1, 2, 3]) } else { hand.number };
    let name = parse_id(&format!("H-{number}"));
    Some(place_hold_step(name, pick_hold_scope(hand)?))
}

/// A hold by words that only the film has.
pub(crate) fn place_hold_by_file_name_step(hand: &mut Hand<'_>) -> Option<Step> {
    let query = HoldQuery { text: File::Film.file_name_for_stem(hand.focus.file_stem()), ..HoldQuery::default() };
    Some(place_hold_step(parse_id(&format!("H-{}", hand.number)), Question::Query(query.into()).to_hold_scope()))
}

pub(crate) fn release_hold_step(hand: &mut Hand<'_>) -> Option<Step> {
    let row = hand.pick_row(hand.world.all_rows(&HOLDS), |row| row.is_in_force().then_some(row.seq))?;
    let is_second = matches!(row.state, HoldState::Releasing(first, _) if first.role == Role::Legal);
    step_by_person(
        hand.pick_office_holder(if is_second { "head" } else { "legal" }),
        ReleaseHold { hold: row.id, reason: placeholder_reason() },
    )
}

pub(crate) fn propose_correction_step(hand: &mut Hand<'_>) -> Option<Step> {
    let mut entries: Vec<_> =
        hand.world.diary.entries.standing.iter().map(|(seq, entry)| (*seq, entry.named.clone())).collect();
    let term = CaseFileTerm::Months(hand.dice.pick(&[3, 36]));
    for case in hand.world.all_rows(&case::CASES) {
        let Some(last) = case.archives.last() else { continue };
        entries.push((last.seq, Mistake::Archive(case.id, last.seq, CaseArchiving { term, ..last.archive })));
    }
    let (_, mistake) = hand.pick_row(entries, |(seq, _)| Some(*seq))?;
    step_by_person(hand.pick_office_holder("legal"), ProposeCorrection { mistake, reason: placeholder_reason() })
}

pub(crate) fn approve_correction_step(hand: &mut Hand<'_>) -> Option<Step> {
    let rows = hand.world.all_rows(&CORRECTIONS);
    let row =
        hand.pick_row(rows, |row| (row.approved.is_none() && row.withdrawn.is_none()).then_some(row.proposed.seq))?;
    step_by_person(hand.pick_office_holder("head"), ApproveCorrection { correction: row.id })
}

pub(crate) fn withdraw_correction_step(hand: &mut Hand<'_>) -> Option<Step> {
    let row =
        hand.pick_row(hand.world.all_rows(&CORRECTIONS), |row| row.withdrawn.is_none().then_some(row.proposed.seq))?;
    step_by_person("legal", WithdrawCorrection { correction: row.id, reason: placeholder_reason() })
}

pub(crate) fn place_hold_step(hold: HoldId, scope: HoldScope) -> Step {
    Step::new(
        "legal",
        Box::new(PlaceHold {
            hold,
            authority: placeholder_reason(),
            document: placeholder_reason(),
            reason: placeholder_reason(),
            scope,
        }),
    )
}

pub(crate) fn pick_hold_scope(hand: &mut Hand<'_>) -> Option<HoldScope> {
    if hand.dice.one_in(2) {
        return Some(Question::pick_random(hand).to_hold_scope());
    }
    Some(HoldScope { whole_activities: !hand.dice.one_in(3), ..single_item_scope(hand.pick_item_id()?) })
}

pub(crate) fn single_item_scope(item: ItemId) -> HoldScope {
    HoldScope { items: vec![item], cases: Vec::new(), queries: Vec::new(), whole_activities: false }
}

fn pick_case_where(hand: &mut Hand<'_>, fits: impl Fn(&CaseState) -> bool) -> Option<CaseId> {
    hand.dice
        .pick_stably(hand.world.all_rows(&case::CASES).into_iter().filter(|row| fits(&row.state)).map(|row| row.id))
}
