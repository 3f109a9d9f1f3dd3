//! Draws the steps of disposals and of the removal of secrets.

use aws_lc_rs::signature::{Ed25519KeyPair, KeyPair};
use strongroom_custody::{
    command::{
        ApproveDisposal, CarryOutSeries, ExecuteDisposal, ExecuteRemoval, ProposeDisposal, ProposeRemoval,
        ProposeSeries, StepRemoval, SweepDisposed, WithdrawDisposal,
    },
    disposal::{
        BatchRow, BatchState, DISPOSAL_BY_ITEM, DISPOSALS, DiskOfNode, ProposedItem,
        removal::{self, REMOVALS, RemovalForm, RemovalState, RemovalStep},
        series::BUSY_SERIES,
    },
};
use strongroom_types::{DiskId, PrincipalId};

use crate::{
    agency::{CLUSTER, NODE, id, why},
    draw::{Hand, by},
    footage::Item,
    sight::Guard,
    world::Step,
};

pub(crate) fn propose_disposal(hand: &mut Hand<'_>) -> Option<Step> {
    by("archivist", due(hand)?)
}

pub(crate) fn propose_series(hand: &mut Hand<'_>) -> Option<Step> {
    by("archivist", ProposeSeries { series: None, batch: due(hand)? })
}

pub(crate) fn approve_disposal(hand: &mut Hand<'_>) -> Option<Step> {
    let row = open_batch(hand)?;
    let office = if row.state == BatchState::Proposed { "legal" } else { "head" };
    by(hand.either(office), ApproveDisposal { batch: row.id })
}

pub(crate) fn withdraw_disposal(hand: &mut Hand<'_>) -> Option<Step> {
    by("legal", WithdrawDisposal { batch: open_batch(hand)?.id, reason: why() })
}

pub(crate) fn execute_disposal(hand: &mut Hand<'_>) -> Option<Step> {
    let batch = open_batch(hand)?.id;
    by(
        "custodian",
        Box::new(ExecuteDisposal { batch, supervisors: supervisors(), disks: disks(), replicas: vec![NODE] }),
    )
}

pub(crate) fn carry_out_series(hand: &mut Hand<'_>) -> Option<Step> {
    let series = hand.world.list(&BUSY_SERIES).pop()?;
    Some(Step::of_node(Box::new(CarryOutSeries { series, disks: disks(), replicas: vec![NODE] })))
}

pub(crate) fn sweep_disposed(_: &mut Hand<'_>) -> Option<Step> {
    Some(Step::of_node(SweepDisposed { limit: 500 }))
}

pub(crate) fn propose_removal(hand: &mut Hand<'_>) -> Option<Step> {
    let seen = hand.world.seen();
    let is_secret = |item: Item| seen[&item].access.guard == Guard::Secret;
    let (found, is_alone) = (hand.item_that(is_secret)?, hand.dice.one_in(5));
    // The parts of a film may belong to a photo too.
    let ties = &hand.world.diary.ties;
    let is_near = |item: Item| !ties.candidates(found).is_disjoint(ties.candidates(item));
    let is_named = |item: &Item| *item == found || (!is_alone && is_near(*item) && is_secret(*item));
    let items = seen.keys().copied().filter(is_named).map(Item::id).collect();
    let receiver_key = receiver().public_key().as_ref().try_into().expect("32 bytes");
    let form = RemovalForm { organ: why(), receiver: why(), receiver_key, carrier: why(), basis: why() };
    by("legal", Box::new(ProposeRemoval { items, form, executor: id("archivist"), copies: Vec::new() }))
}

pub(crate) fn step_removal(hand: &mut Hand<'_>) -> Option<Step> {
    let row = hand.row(hand.world.list(&REMOVALS), |row| row.is_open().then_some(row.seq))?;
    let (who, step) = match row.state {
        RemovalState::Proposed => (hand.either("secrecy"), RemovalStep::Approve),
        RemovalState::SecrecyApproved => (hand.either("head"), RemovalStep::Approve),
        RemovalState::Approved => {
            let statement = removal::statement_of(&hand.world.rows, CLUSTER, &row).expect("reads").to_bytes();
            ("archivist", RemovalStep::FileSignature(receiver().sign(&statement).as_ref().to_vec().into()))
        }
        RemovalState::Signed | RemovalState::Executed | RemovalState::Closed | RemovalState::Withdrawn(..) => {
            ("legal", RemovalStep::Withdraw(why()))
        }
    };
    by(who, StepRemoval { removal: row.id, step })
}

pub(crate) fn execute_removal(hand: &mut Hand<'_>) -> Option<Step> {
    let removal = hand.row(hand.world.list(&REMOVALS), |row| row.is_open().then_some(row.seq))?.id;
    let (supervisors, disks) = (supervisors(), disks());
    by("archivist", Box::new(ExecuteRemoval { removal, supervisors, disks, replicas: vec![NODE], copies: Vec::new() }))
}

pub(crate) fn proposal(items: impl IntoIterator<Item = Item>) -> ProposeDisposal {
    let items = items.into_iter().map(|item| ProposedItem { item: item.id(), basis: String::new() }).collect();
    ProposeDisposal { items, basis: why() }
}

/// One item that may go, or all such of its recording.
fn due(hand: &mut Hand<'_>) -> Option<ProposeDisposal> {
    let (seen, rows) = (hand.world.seen(), &hand.world.rows);
    let is_due =
        |item: Item| seen[&item].keeping.may_go && DISPOSAL_BY_ITEM.read(rows, &item.id()).expect("reads").is_none();
    let (first, is_alone) = (hand.item_that(is_due)?, hand.dice.one_in(2));
    let is_named = |item: &Item| *item == first || (!is_alone && item.recording == first.recording && is_due(*item));
    Some(proposal(seen.keys().copied().filter(is_named)))
}

fn open_batch(hand: &mut Hand<'_>) -> Option<BatchRow> {
    hand.row(hand.world.list(&DISPOSALS), |row| (row.is_open() && row.series.is_none()).then_some(row.seq))
}

fn supervisors() -> Vec<PrincipalId> {
    vec![id("inspector"), id("unit-head")]
}

fn disks() -> Vec<DiskOfNode> {
    vec![DiskOfNode { disk: DiskId::new([1; 16]), node: NODE }]
}

fn receiver() -> Ed25519KeyPair {
    Ed25519KeyPair::from_seed_unchecked(&[7; 32]).expect("a key")
}
