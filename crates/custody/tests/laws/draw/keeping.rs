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
    agency::{CASES, DAY, UNIT_LEGAL, UNITS, id, why},
    draw::{Hand, by},
    footage::File,
    question::Question,
    world::Step,
};

pub(crate) fn extend_item(hand: &mut Hand<'_>) -> Option<Step> {
    let until = hand.world.now.plus_ms(hand.dice.of(&[30, 250, 500]) * DAY);
    by(hand.dice.of(&["legal", UNIT_LEGAL]), ExtendItem { item: hand.item()?, until, reason: why() })
}

pub(crate) fn trigger_item(hand: &mut Hand<'_>) -> Option<Step> {
    let whole_activity = hand.dice.one_in(2);
    by("legal", TriggerItem { item: hand.item()?, code: "complaint".to_owned(), basis: why(), whole_activity })
}

pub(crate) fn trigger_activity(hand: &mut Hand<'_>) -> Option<Step> {
    by("legal", TriggerActivity { activity: hand.visit()?, code: "complaint".to_owned(), basis: why() })
}

pub(crate) fn open_case(hand: &mut Hand<'_>) -> Option<Step> {
    by("legal", OpenCase { case: id(hand.dice.of(&CASES)), unit: id(hand.focus.unit()), title: why() })
}

pub(crate) fn bind_case(hand: &mut Hand<'_>) -> Option<Step> {
    by("legal", BindCase { case: case_that(hand, |_| true)?, items: vec![hand.item()?] })
}

/// Somebody knows that it is evidence, while two offices are taking it out of the case.
pub(crate) fn bind_again(hand: &mut Hand<'_>) -> Option<Step> {
    let Mistake::Binding(case, item) = hand.world.diary.entries.disputed().next_back()? else { return None };
    by(hand.dice.of(&["legal", "unit-head"]), BindCase { case: case.clone(), items: vec![*item] })
}

pub(crate) fn close_case(hand: &mut Hand<'_>) -> Option<Step> {
    let outcome = hand.dice.of(&[Outcome::Concluded, Outcome::Concluded, Outcome::NotFiled, Outcome::Mistaken]);
    by(
        "legal",
        CloseCase { case: case_that(hand, |state| matches!(state, CaseState::Open(_)))?, outcome, reason: why() },
    )
}

pub(crate) fn archive_case(hand: &mut Hand<'_>) -> Option<Step> {
    let case = case_that(hand, |state| matches!(state, CaseState::Closed(..)))?;
    by(
        "archivist",
        ArchiveCase { case, date: hand.world.now, term: Some(CaseFileTerm::Months(hand.dice.of(&[6, 12]))) },
    )
}

pub(crate) fn reopen_case(hand: &mut Hand<'_>) -> Option<Step> {
    by("legal", ReopenCase { case: case_that(hand, |state| !matches!(state, CaseState::Open(_)))?, reason: why() })
}

pub(crate) fn renumber_case(hand: &mut Hand<'_>) -> Option<Step> {
    by("legal", RenumberCase { case: case_that(hand, |_| true)?, number: id(hand.dice.of(&CASES)), reason: why() })
}

pub(crate) fn offer_case(hand: &mut Hand<'_>) -> Option<Step> {
    let case = hand.row(hand.world.list(&case::CASES), |row| Some(row.seq))?;
    let to = id(UNITS[usize::from(case.unit.as_str() == UNITS[0])]);
    by("legal", OfferCase { case: case.id, to, reason: why(), document: why() })
}

pub(crate) fn answer_case(hand: &mut Hand<'_>) -> Option<Step> {
    let offer = hand.row(hand.world.list(&CASE_OFFERS), |row| Some(row.offered.seq))?;
    by("unit-head", AnswerCase { case: offer.case, offer: offer.offered.seq, declined: hand.dice.one_in(4).then(why) })
}

pub(crate) fn place_hold(hand: &mut Hand<'_>) -> Option<Step> {
    // The name of a standing hold widens that hold.
    let number = if hand.dice.one_in(2) { hand.dice.of(&[1, 2, 3]) } else { hand.number };
    let name = id(&format!("H-{number}"));
    Some(hold(name, scope(hand)?))
}

/// A hold by words that only the film has.
pub(crate) fn hold_by_name(hand: &mut Hand<'_>) -> Option<Step> {
    let query = HoldQuery { text: File::Film.named(hand.focus.name()), ..HoldQuery::default() };
    Some(hold(id(&format!("H-{}", hand.number)), Question::Query(query.into()).scope()))
}

pub(crate) fn release_hold(hand: &mut Hand<'_>) -> Option<Step> {
    let row = hand.row(hand.world.list(&HOLDS), |row| row.stands().then_some(row.seq))?;
    let is_second = matches!(row.state, HoldState::Releasing(first, _) if first.role == Role::Legal);
    by(hand.either(if is_second { "head" } else { "legal" }), ReleaseHold { hold: row.id, reason: why() })
}

pub(crate) fn propose_correction(hand: &mut Hand<'_>) -> Option<Step> {
    let mut entries: Vec<_> =
        hand.world.diary.entries.standing.iter().map(|(seq, entry)| (*seq, entry.named.clone())).collect();
    let term = CaseFileTerm::Months(hand.dice.of(&[3, 36]));
    for case in hand.world.list(&case::CASES) {
        let Some(last) = case.archives.last() else { continue };
        entries.push((last.seq, Mistake::Archive(case.id, last.seq, CaseArchiving { term, ..last.archive })));
    }
    let (_, mistake) = hand.row(entries, |(seq, _)| Some(*seq))?;
    by(hand.either("legal"), ProposeCorrection { mistake, reason: why() })
}

pub(crate) fn approve_correction(hand: &mut Hand<'_>) -> Option<Step> {
    let rows = hand.world.list(&CORRECTIONS);
    let row = hand.row(rows, |row| (row.approved.is_none() && row.withdrawn.is_none()).then_some(row.proposed.seq))?;
    by(hand.either("head"), ApproveCorrection { correction: row.id })
}

pub(crate) fn withdraw_correction(hand: &mut Hand<'_>) -> Option<Step> {
    let row = hand.row(hand.world.list(&CORRECTIONS), |row| row.withdrawn.is_none().then_some(row.proposed.seq))?;
    by("legal", WithdrawCorrection { correction: row.id, reason: why() })
}

pub(crate) fn hold(hold: HoldId, scope: HoldScope) -> Step {
    Step::new("legal", Box::new(PlaceHold { hold, authority: why(), document: why(), reason: why(), scope }))
}

pub(crate) fn scope(hand: &mut Hand<'_>) -> Option<HoldScope> {
    if hand.dice.one_in(2) {
        return Some(Question::draw(hand).scope());
    }
    Some(HoldScope { whole_activities: !hand.dice.one_in(3), ..only(hand.item()?) })
}

pub(crate) fn only(item: ItemId) -> HoldScope {
    HoldScope { items: vec![item], cases: Vec::new(), queries: Vec::new(), whole_activities: false }
}

fn case_that(hand: &mut Hand<'_>, fits: impl Fn(&CaseState) -> bool) -> Option<CaseId> {
    hand.dice.among(hand.world.list(&case::CASES).into_iter().filter(|row| fits(&row.state)).map(|row| row.id))
}
