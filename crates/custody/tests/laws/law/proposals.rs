//! Proposals change nothing: what is not in force protects or does nothing, and what is withdrawn leaves only records.

use strongroom_custody::{
    Answer, Command,
    command::{
        AnswerCase, ApproveCorrection, StepRemoval, WithdrawCorrection, WithdrawDisposal, WithdrawRequest,
        WithdrawUnitChange,
    },
    disposal::removal::RemovalStep,
    field::matter::DOUBTS,
    inspection::InspectionId,
    keeping::RestrictionKind,
    search::{Query, card::SearchEntry},
};
use strongroom_profile::act::Act;

use crate::{
    agency::{CASES, DAY, parse_id, placeholder_reason},
    draw::{Lot, inspecting},
    footage::Item,
    law::{Change, Clause, Faults},
    sight,
    table::{Effect, Name},
    world::{Step, World},
};

const LAW: &str = "proposals change nothing";
const READINGS: Clause = Clause { law: LAW, says: "until one is in force, other readings are as before" };
const WITHDRAWN: Clause = Clause { law: LAW, says: "a withdrawn one leaves only its records" };
const DOUBT: Clause = Clause { law: LAW, says: "a doubt keeps its item" };
const BINDING: Clause = Clause { law: LAW, says: "a binding that waits keeps its item" };
const SUSPICION: Clause = Clause { law: LAW, says: "a suspected secret is kept" };
const INSPECTION: Clause = Clause { law: LAW, says: "the inspection of a complaint keeps its items" };
const SPOT_CHECK: Clause = Clause { law: LAW, says: "a spot check keeps what it has drawn" };

pub(super) fn check_proposal_laws(change: &Change<'_>, faults: &mut Faults) {
    if change.effect == Effect::Proposes {
        for (item, before, after) in sight::pair_common_items(change.before, change.after) {
            let [was, is] = [before, after].map(|sight| (sight.access, sight.keeping.until, &sight.keeping.holds));
            faults.add_unless(READINGS, was == is, || format!("{item:?} had {was:?}, and has {is:?}"));
        }
    }
    check_open_questions(change, faults);
}

pub(super) fn check_withdrawal_undoes_proposal(world: &mut World, mut lot: Lot, faults: &mut Faults) -> Option<()> {
    let others =
        [Name::ProposeDisposal, Name::ProposeRemoval, Name::ProposeUnitChange, Name::OfferCase, Name::SubmitRequest];
    let name = if lot.dice.one_in(2) { Name::ProposeCorrection } else { lot.dice.pick(&others) };
    let (proposal, mut fork) = (name.generate_step(lot.next_hand(world))?, world.fork());
    let answer = fork.apply_or_none_if_refused(&proposal)?;
    if let Answer::Correction(correction, _) = answer
        && lot.dice.one_in(2)
    {
        fork.apply_or_none_if_refused(&Step::new("head", ApproveCorrection { correction }))?;
    }
    let (was, is) = (search_all_and_by_case(world), search_all_and_by_case(&fork));
    faults.add_unless(READINGS, was == is, || format!("searches showed {was:?}, and show {is:?}"));
    fork.apply_or_none_if_refused(&withdrawal_step(proposal, answer))?;
    let wait_ms = lot.dice.pick(&[1, 8 * DAY]);
    fork.advance_clock(wait_ms);
    let mut without = world.fork();
    without.advance_clock(wait_ms);
    faults.add_if_sights_differ(WITHDRAWN, &fork.refresh_sights(), &without.refresh_sights());
    Some(())
}

fn check_open_questions(Change { world, effect, records, before, after, .. }: &Change<'_>, faults: &mut Faults) {
    let doubts = world.all_rows(&DOUBTS).into_iter().map(|doubt| (DOUBT, Item::from_id(doubt.item)));
    let suspected =
        world.diary.marks.0.iter().filter(|one| one.restriction_kind() == Some(RestrictionKind::SuspectedSecret));
    let inspected = inspecting::items_awaiting_result(world).into_iter().map(|(inspection, item)| match inspection {
        InspectionId::Target(_) => (INSPECTION, item),
        InspectionId::Draw(_) => (SPOT_CHECK, item),
    });
    for (clause, item) in doubts.chain(suspected.map(|one| (SUSPICION, one.on))).chain(inspected) {
        let may_go = after.get(&item).is_some_and(|sight| sight.keeping.may_go);
        faults.add_unless(clause, !may_go, || format!("{item:?} may go"));
    }
    let bound_by_time = records.iter().filter(|record| *effect == Effect::Passes && record.act == Act::CaseBind);
    for item in bound_by_time.flat_map(|record| &record.items).map(|item| Item::from_id(*item)) {
        let could_go = before.get(&item).is_some_and(|sight| sight.keeping.may_go);
        faults.add_unless(BINDING, !could_go, || format!("{item:?} could go until time alone bound it"));
    }
}

/// All items, and those of each case.
fn search_all_and_by_case(world: &World) -> Vec<Vec<SearchEntry>> {
    let cases = CASES.into_iter().map(|case| Some(parse_id(case))).chain([None]);
    cases.map(|case| world.search_as("legal", &Query { case, ..Query::default() })).collect()
}

fn withdrawal_step(proposal: Step, answer: Answer) -> Step {
    let reason = placeholder_reason();
    match (proposal.command, answer) {
        (_, Answer::Correction(correction, _)) => Step::new("legal", WithdrawCorrection { correction, reason }),
        (_, Answer::Disposal(row)) => Step::new("legal", WithdrawDisposal { batch: row.id, reason }),
        (_, Answer::Request(row)) => {
            Step::new(proposal.by.expect("people ask"), WithdrawRequest { request: row.id, reason })
        }
        (_, Answer::Removal(row)) => {
            Step::new("legal", StepRemoval { removal: row.id, step: RemovalStep::Withdraw(reason) })
        }
        (Command::OfferCase(offered), Answer::Recorded(offer)) => {
            Step::new("unit-head", AnswerCase { case: offered.case, offer, declined: Some(reason) })
        }
        (Command::ProposeUnitChange(_), Answer::Recorded(proposal)) => {
            Step::new("security", WithdrawUnitChange { proposal, reason })
        }
        other => panic!("{other:?} is no proposal"),
    }
}
