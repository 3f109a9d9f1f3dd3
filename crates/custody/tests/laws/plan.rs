//! The moves of one life, from its seed alone. Any of them can be left out, and the others still mean the same.

use std::iter;

use crate::{
    dice::Dice,
    draw::{Lot, deciding, ending, field, keeping, reading, restricting, uploads},
    footage::Recording,
    law::{self, Experiment},
    table::{Generator, Name},
};

const MOVES: usize = 300;

#[derive(Clone, Copy)]
pub(crate) struct Move {
    pub(crate) deed: Deed,
    pub(crate) lot: Lot,
}

#[derive(Clone, Copy)]
pub(crate) enum Deed {
    Send(Name),
    /// One of the things that a command can say.
    Draw(Generator),
    WaitDays(i64),
    Try(Experiment),
}

macro_rules! deeds {
    ($($deed:tt)*) => { &[$(deed!($deed)),*] };
}

macro_rules! deed {
    ($name:ident) => {
        Deed::Send(Name::$name)
    };
    (($generator:path)) => {
        Deed::Draw($generator)
    };
    ($days:literal) => {
        Deed::WaitDays($days)
    };
}

/// The manual's procedures, with their weights. Chance alone would seldom finish one. A number is a wait in days.
const PROCEDURES: &[(usize, &[Deed])] = &[
    (5, deeds!(400 ProposeDisposal 8 ApproveDisposal ApproveDisposal ExecuteDisposal SweepDisposed)),
    (2, deeds!(200 ProposeSeries 8 ApproveDisposal ApproveDisposal ExecuteDisposal CarryOutSeries)),
    (
        3,
        deeds!(ProposeRemoval StepRemoval StepRemoval (reading::hand_over_removal_step) EndSession StepRemoval ExecuteRemoval),
    ),
    (4, deeds!(SubmitRequest ApproveRequest (reading::copy_out_step) (uploads::seal_any_derived_item_step) EndSession)),
    (
        1,
        deeds!(SubmitRequest ApproveRequest (reading::copy_out_step) (uploads::seal_any_derived_item_step) WithdrawItem),
    ),
    (1, deeds!(400 ProposeDisposal WithdrawDisposal)),
    (1, deeds!(SubmitRequest (uploads::seal_form_step) FilePaper AttestPaper (reading::copy_out_step))),
    (1, deeds!(SubmitRequest EnterOral (reading::copy_out_step) ConfirmOral)),
    (2, deeds!(RecordDraw CommitDraw RevealDraw (reading::view_inspected_step) RecordResult)),
    (2, deeds!(OpenUpload CommitProgress Seal)),
    (2, deeds!(ReleaseQuarantine ReleaseQuarantine ReleaseQuarantine)),
    (3, deeds!(ReleaseHold ReleaseHold)),
    (3, deeds!(CloseCase ArchiveCase)),
    (3, deeds!(ProposeCorrection ApproveCorrection)),
    (1, deeds!(OfferCase AnswerCase)),
    (1, deeds!(ExtendItem ProposeCorrection WithdrawCorrection)),
    (2, deeds!(OfferDevice AnswerOffer)),
    (
        2,
        deeds!(MoveDevice 1 SealOriginal CorrectItem NumberDevice BindCase (reading::view_in_unit_step) RefileItems
            RefileItems),
    ),
    (1, deeds!(ProposeUnitChange ApproveUnitChange)),
    (1, deeds!(ProposeProfile ApproveProfile)),
    (1, deeds!(ProposeProfile ProposeUnitChange WithdrawProfile WithdrawUnitChange)),
    (1, deeds!(SubmitRequest SubmitRequest GiveList RejectRequest WithdrawRequest CloseList)),
    (2, deeds!(OpenActivity AttachItem LabelActivity)),
];

/// Procedures that meet with something else halfway. [`ending::any_ending_step`] takes a decision's ground away.
#[rustfmt::skip]
const MISHAPS: &[&[Deed]] = &[
    deeds!(400 ProposeDisposal 8 ApproveDisposal ApproveDisposal (ending::any_ending_step) ResumeDisposal ResumeDisposal
        ExecuteDisposal),
    deeds!(400 ProposeSeries 8 ApproveDisposal (ending::any_ending_step) ApproveDisposal ExecuteDisposal (ending::any_ending_step)
        CarryOutSeries),
    deeds!(400 ProposeDisposal 8 ApproveDisposal (restricting::restrict_newest_record_item_step) ApproveDisposal ExecuteDisposal),
    deeds!((restricting::restrict_film_as_secret_step) ProposeRemoval StepRemoval StepRemoval (reading::hand_over_removal_step)
        (ending::any_ending_step) EndSession
        StepRemoval ExecuteRemoval),
    deeds!(RestrictItem (restricting::restrict_again_step) LiftRestriction ClassifyItem ClassifyItem),
    deeds!(ReleaseHold ProposeCorrection ReleaseQuarantine (ending::any_ending_step) ReleaseHold ApproveCorrection
        ReleaseQuarantine),
    deeds!(ExtendItem ProposeCorrection ApproveCorrection (ending::any_ending_step) 8),
    deeds!(BindCase ProposeCorrection ApproveCorrection (keeping::rebind_disputed_item_step) 8),
    deeds!(ProposeProfile ApproveProfile (ending::any_ending_step) 8),
    deeds!(ProposeUnitChange ApproveUnitChange (ending::any_ending_step) 8),
    deeds!(SubmitRequest ApproveRequest (reading::copy_out_step) (ending::any_ending_step)),
    deeds!(SubmitRequest ApproveRequest (reading::copy_out_step) (restricting::restrict_newest_record_item_step) LiftRestriction),
    deeds!((uploads::seal_form_step) SubmitRequest FilePaper (ending::any_ending_step) AttestPaper (ending::any_ending_step)),
    deeds!((uploads::seal_form_step) SubmitRequest (restricting::restrict_newest_record_item_step) FilePaper AttestPaper),
    deeds!(SubmitRequest (restricting::restrict_newest_record_item_step) EnterOral (ending::any_ending_step) ConfirmOral),
    deeds!(GiveMandate (ending::any_ending_step) SubmitRequest (deciding::approve_as_deputy_step) (ending::any_ending_step) RevokeMandate),
    deeds!((deciding::appoint_deputy_step) ConfirmMandate (ending::any_ending_step) SubmitRequest (deciding::approve_as_deputy_step)),
    deeds!(GiveList (reading::view_listed_step) (ending::any_ending_step) CloseList),
    deeds!(RestoreCluster ResumeDisposal (ending::any_ending_step) ResumeDisposal),
];

/// These need a world in which little has happened. Half of all lives begin with one.
#[rustfmt::skip]
const OPENINGS: &[&[Deed]] = &[
    deeds!((uploads::seal_film_step) SubmitRequest ApproveRequest (reading::copy_out_step) (uploads::seal_masked_copy_step) (keeping::place_hold_by_file_name_step)
        (restricting::restrict_film_as_secret_step) (restricting::lift_masked_copy_restriction_step) ProposeRemoval StepRemoval StepRemoval
        (reading::hand_over_removal_step) EndSession StepRemoval ExecuteRemoval),
    deeds!((field::seal_first_camera_step) (uploads::seal_from_unknown_camera_step) (field::restore_first_camera_step) (field::number_first_camera_step)),
];

/// After a restore nothing is viewed or erased, so the offices soon resume.
const RESUMPTION: &[Deed] = deeds!(ResumeDisposal ResumeDisposal);

pub(crate) fn moves_for_seed(seed: u64) -> Vec<Move> {
    let mut dice = Dice(Dice(seed).next_u64());
    // Each life does without some commands and recordings. With all of them, everything would soon be kept for good.
    let names = Name::ALL.iter().filter(|name| **name == Name::SealOriginal || !dice.one_in(3));
    let names: Vec<_> = names.flat_map(|name| iter::repeat_n(*name, name.weight().unwrap_or(0))).collect();
    let recordings: Vec<_> = (0..dice.pick(&[2, 3, 4, 8])).map(|_| dice.pick(&Recording::ALL)).collect();
    let procedures = PROCEDURES.iter().flat_map(|(weight, deeds)| iter::repeat_n(*deeds, *weight));
    let procedures: Vec<_> = procedures.chain(MISHAPS.iter().copied()).collect();

    let (opening, focus) = (if dice.one_in(2) { dice.pick(OPENINGS) } else { &[] }, dice.pick(&Recording::ALL));
    let mut deeds: Vec<_> = opening.iter().map(|deed| (*deed, focus)).collect();
    deeds.extend((0..4).map(|_| (Deed::Send(Name::SealOriginal), dice.pick(&recordings))));
    while deeds.len() < MOVES {
        let focus = dice.pick(&recordings);
        for deed in dice.pick(&procedures) {
            deeds.push((*deed, focus));
            if dice.one_in(4) {
                deeds.push((Deed::Send(dice.pick(&names)), focus));
            }
        }
        deeds.extend(RESUMPTION.iter().map(|deed| (*deed, focus)));
        deeds.extend((0..dice.number_below(12)).map(|_| (Deed::Send(dice.pick(&names)), dice.pick(&recordings))));
        deeds.push((Deed::Try(dice.pick(law::EXPERIMENTS)), focus));
    }
    let numbers = (1..).map(|index: u16| index * Lot::HANDS_MAX);
    let with_lot = |((deed, focus), number)| Move { deed, lot: Lot { dice: Dice(dice.next_u64()), focus, number } };
    deeds.into_iter().zip(numbers).map(with_lot).collect()
}
