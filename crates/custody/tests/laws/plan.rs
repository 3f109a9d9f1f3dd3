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
    (3, deeds!(ProposeRemoval StepRemoval StepRemoval (reading::hand_over) EndSession StepRemoval ExecuteRemoval)),
    (4, deeds!(SubmitRequest ApproveRequest (reading::copy_out) (uploads::derive) EndSession)),
    (1, deeds!(SubmitRequest ApproveRequest (reading::copy_out) (uploads::derive) WithdrawItem)),
    (1, deeds!(400 ProposeDisposal WithdrawDisposal)),
    (1, deeds!(SubmitRequest (uploads::seal_form) FilePaper AttestPaper (reading::copy_out))),
    (1, deeds!(SubmitRequest EnterOral (reading::copy_out) ConfirmOral)),
    (2, deeds!(RecordDraw CommitDraw RevealDraw (reading::view_inspected) RecordResult)),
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
        deeds!(MoveDevice 1 SealOriginal CorrectItem NumberDevice BindCase (reading::view_in_unit) RefileItems
            RefileItems),
    ),
    (1, deeds!(ProposeUnitChange ApproveUnitChange)),
    (1, deeds!(ProposeProfile ApproveProfile)),
    (1, deeds!(ProposeProfile ProposeUnitChange WithdrawProfile WithdrawUnitChange)),
    (1, deeds!(SubmitRequest SubmitRequest GiveList RejectRequest WithdrawRequest CloseList)),
    (2, deeds!(OpenActivity AttachItem LabelActivity)),
];

/// Procedures that meet with something else halfway. [`ending::any`] takes a decision's ground away.
#[rustfmt::skip]
const MISHAPS: &[&[Deed]] = &[
    deeds!(400 ProposeDisposal 8 ApproveDisposal ApproveDisposal (ending::any) ResumeDisposal ResumeDisposal
        ExecuteDisposal),
    deeds!(400 ProposeSeries 8 ApproveDisposal (ending::any) ApproveDisposal ExecuteDisposal (ending::any)
        CarryOutSeries),
    deeds!(400 ProposeDisposal 8 ApproveDisposal (restricting::restrict_named) ApproveDisposal ExecuteDisposal),
    deeds!((restricting::suspect_film) ProposeRemoval StepRemoval StepRemoval (reading::hand_over)
        (ending::any) EndSession
        StepRemoval ExecuteRemoval),
    deeds!(RestrictItem (restricting::restrict_again) LiftRestriction ClassifyItem ClassifyItem),
    deeds!(ReleaseHold ProposeCorrection ReleaseQuarantine (ending::any) ReleaseHold ApproveCorrection
        ReleaseQuarantine),
    deeds!(ExtendItem ProposeCorrection ApproveCorrection (ending::any) 8),
    deeds!(BindCase ProposeCorrection ApproveCorrection (keeping::bind_again) 8),
    deeds!(ProposeProfile ApproveProfile (ending::any) 8),
    deeds!(ProposeUnitChange ApproveUnitChange (ending::any) 8),
    deeds!(SubmitRequest ApproveRequest (reading::copy_out) (ending::any)),
    deeds!(SubmitRequest ApproveRequest (reading::copy_out) (restricting::restrict_named) LiftRestriction),
    deeds!((uploads::seal_form) SubmitRequest FilePaper (ending::any) AttestPaper (ending::any)),
    deeds!((uploads::seal_form) SubmitRequest (restricting::restrict_named) FilePaper AttestPaper),
    deeds!(SubmitRequest (restricting::restrict_named) EnterOral (ending::any) ConfirmOral),
    deeds!(GiveMandate (ending::any) SubmitRequest (deciding::approve_as_deputy) (ending::any) RevokeMandate),
    deeds!((deciding::appoint) ConfirmMandate (ending::any) SubmitRequest (deciding::approve_as_deputy)),
    deeds!(GiveList (reading::view_listed) (ending::any) CloseList),
    deeds!(RestoreCluster ResumeDisposal (ending::any) ResumeDisposal),
];

/// These need a world in which little has happened. Half of all lives begin with one.
#[rustfmt::skip]
const OPENINGS: &[&[Deed]] = &[
    deeds!((uploads::seal_film) SubmitRequest ApproveRequest (reading::copy_out) (uploads::mask) (keeping::hold_by_name)
        (restricting::suspect_film) (restricting::release_masked) ProposeRemoval StepRemoval StepRemoval
        (reading::hand_over) EndSession StepRemoval ExecuteRemoval),
    deeds!((field::seal_first_camera) (uploads::seal_stray) (field::restore_first_camera) (field::number_first_camera)),
];

/// After a restore nothing is viewed or erased, so the offices soon resume.
const RESUMPTION: &[Deed] = deeds!(ResumeDisposal ResumeDisposal);

pub(crate) fn moves(seed: u64) -> Vec<Move> {
    let mut dice = Dice(Dice(seed).roll());
    // Each life does without some commands and recordings. With all of them, everything would soon be kept for good.
    let names = Name::ALL.iter().filter(|name| **name == Name::SealOriginal || !dice.one_in(3));
    let names: Vec<_> = names.flat_map(|name| iter::repeat_n(*name, name.weight().unwrap_or(0))).collect();
    let recordings: Vec<_> = (0..dice.of(&[2, 3, 4, 8])).map(|_| dice.of(&Recording::ALL)).collect();
    let procedures = PROCEDURES.iter().flat_map(|(weight, deeds)| iter::repeat_n(*deeds, *weight));
    let procedures: Vec<_> = procedures.chain(MISHAPS.iter().copied()).collect();

    let (opening, focus) = (if dice.one_in(2) { dice.of(OPENINGS) } else { &[] }, dice.of(&Recording::ALL));
    let mut deeds: Vec<_> = opening.iter().map(|deed| (*deed, focus)).collect();
    deeds.extend((0..4).map(|_| (Deed::Send(Name::SealOriginal), dice.of(&recordings))));
    while deeds.len() < MOVES {
        let focus = dice.of(&recordings);
        for deed in dice.of(&procedures) {
            deeds.push((*deed, focus));
            if dice.one_in(4) {
                deeds.push((Deed::Send(dice.of(&names)), focus));
            }
        }
        deeds.extend(RESUMPTION.iter().map(|deed| (*deed, focus)));
        deeds.extend((0..dice.below(12)).map(|_| (Deed::Send(dice.of(&names)), dice.of(&recordings))));
        deeds.push((Deed::Try(dice.of(law::EXPERIMENTS)), focus));
    }
    deeds.push((Deed::Try(law::upgrade::try_newest), recordings[0]));
    let numbers = (1..).map(|index: u16| index * Lot::HANDS_MAX);
    let with_lot = |((deed, focus), number)| Move { deed, lot: Lot { dice: Dice(dice.roll()), focus, number } };
    deeds.into_iter().zip(numbers).map(with_lot).collect()
}
