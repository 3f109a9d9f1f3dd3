//! The moves of one life, from its seed alone. Any of them can be left out, and the others still mean the same.

use std::iter;

use crate::{
    dice::Dice,
    draw::Lot,
    footage::Recording,
    law::{self, Experiment},
    table::Name,
};

const MOVES: usize = 250;

#[derive(Clone, Copy)]
pub(crate) struct Move {
    pub(crate) deed: Deed,
    pub(crate) lot: Lot,
}

#[derive(Clone, Copy)]
pub(crate) enum Deed {
    Send(Name),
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
    ($days:literal) => {
        Deed::WaitDays($days)
    };
}

/// The manual's procedures, with their weights. Chance alone would seldom finish one. A number is a wait in days.
const PROCEDURES: &[(usize, &[Deed])] = &[
    (5, deeds!(400 ProposeDisposal 8 ApproveDisposal ApproveDisposal ExecuteDisposal SweepDisposed)),
    (2, deeds!(200 ProposeSeries 8 ApproveDisposal ApproveDisposal ExecuteDisposal CarryOutSeries)),
    (1, deeds!(400 ProposeDisposal 8 ApproveDisposal ApproveDisposal RevokePrincipal ExecuteDisposal)),
    (3, deeds!(ProposeRemoval StepRemoval StepRemoval BeginSession EndSession StepRemoval ExecuteRemoval)),
    (5, deeds!(SubmitRequest ApproveRequest BeginSession SealOriginal EndSession)),
    (2, deeds!(OpenUpload CommitProgress Seal)),
    (2, deeds!(ReleaseQuarantine ReleaseQuarantine ReleaseQuarantine)),
    (3, deeds!(ReleaseHold ReleaseHold)),
    (1, deeds!(ReleaseHold ProposeCorrection RevokePrincipal ReleaseHold ApproveCorrection)),
    (3, deeds!(CloseCase ArchiveCase)),
    (3, deeds!(ProposeCorrection ApproveCorrection)),
    (1, deeds!(OfferCase AnswerCase)),
    (1, deeds!(OfferDevice AnswerOffer)),
    (1, deeds!(MoveDevice 1 SealOriginal CorrectItem NumberDevice RefileItems RefileItems)),
    (1, deeds!(ProposeUnitChange ApproveUnitChange)),
    (1, deeds!(ProposeProfile ApproveProfile)),
    (1, deeds!(ProposeProfile ProposeUnitChange WithdrawProfile WithdrawUnitChange)),
    (1, deeds!(SubmitRequest SubmitRequest GiveList RejectRequest WithdrawRequest CloseList)),
    (2, deeds!(OpenActivity AttachItem LabelActivity)),
];

pub(crate) fn moves(seed: u64) -> Vec<Move> {
    let mut dice = Dice(Dice(seed).roll());
    // Each life does without some commands and recordings. With all of them, everything would soon be kept for good.
    let names = Name::ALL.iter().filter(|name| **name == Name::SealOriginal || !dice.one_in(3));
    let names: Vec<_> = names.flat_map(|name| iter::repeat_n(*name, name.weight().unwrap_or(0))).collect();
    let recordings: Vec<_> = (0..dice.of(&[2, 3, 4, 8])).map(|_| dice.of(&Recording::ALL)).collect();
    let procedures: Vec<_> = PROCEDURES.iter().flat_map(|(weight, deeds)| iter::repeat_n(*deeds, *weight)).collect();

    let mut deeds: Vec<_> = (0..3).map(|_| (Deed::Send(Name::SealOriginal), dice.of(&recordings))).collect();
    while deeds.len() < MOVES {
        let focus = dice.of(&recordings);
        for deed in dice.of(&procedures) {
            deeds.push((*deed, focus));
            if dice.one_in(4) {
                deeds.push((Deed::Send(dice.of(&names)), focus));
            }
        }
        deeds.extend((0..dice.below(12)).map(|_| (Deed::Send(dice.of(&names)), dice.of(&recordings))));
        deeds.push((Deed::Try(dice.of(law::EXPERIMENTS)), focus));
    }
    let numbers = (1..).map(|index: u16| index * Lot::HANDS_MAX);
    let with_lot = |((deed, focus), number)| Move { deed, lot: Lot { dice: Dice(dice.roll()), focus, number } };
    deeds.into_iter().zip(numbers).map(with_lot).collect()
}
