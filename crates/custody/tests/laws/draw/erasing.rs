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
    agency::{CLUSTER, NODE, parse_id, placeholder_reason},
    draw::{Hand, step_by_person},
    footage::Item,
    sight::Guard,
    world::Step,
};

pub(crate) fn propose_disposal_step(hand: &mut Hand<'_>) -> Option<Step> {
    step_by_person("archivist", proposal_of_due_items(hand)?)
}

pub(crate) fn propose_series_step(hand: &mut Hand<'_>) -> Option<Step> {
    step_by_person("archivist", ProposeSeries { series: None, batch: proposal_of_due_items(hand)? })
}

pub(crate) fn approve_disposal_step(hand: &mut Hand<'_>) -> Option<Step> {
    let row = pick_open_batch(hand)?;
    let office = if row.state == BatchState::Proposed { "legal" } else { "head" };
    step_by_person(hand.pick_office_holder(office), ApproveDisposal { batch: row.id })
}

pub(crate) fn withdraw_disposal_step(hand: &mut Hand<'_>) -> Option<Step> {
    step_by_person("legal", WithdrawDisposal { batch: pick_open_batch(hand)?.id, reason: placeholder_reason() })
}

pub(crate) fn execute_disposal_step(hand: &mut Hand<'_>) -> Option<Step> {
    let batch = pick_open_batch(hand)?.id;
    step_by_person(
        "custodian",
        Box::new(ExecuteDisposal { batch, supervisors: supervisors(), disks: disks(), replicas: vec![NODE] }),
    )
}

pub(crate) fn carry_out_series_step(hand: &mut Hand<'_>) -> Option<Step> {
    let series = hand.world.all_rows(&BUSY_SERIES).pop()?;
    Some(Step::sent_by_node(Box::new(CarryOutSeries { series, disks: disks(), replicas: vec![NODE] })))
}

pub(crate) fn sweep_disposed_step(_: &mut Hand<'_>) -> Option<Step> {
    Some(Step::sent_by_node(SweepDisposed { limit: 500 }))
}

pub(crate) fn propose_removal_step(hand: &mut Hand<'_>) -> Option<Step> {
    let seen = hand.world.last_sights();
    let is_secret = |item: Item| seen[&item].access.guard == Guard::Secret;
    let (found, is_alone) = (hand.pick_item_where(is_secret)?, hand.dice.one_in(5));
    // The parts of a film may belong to a photo too.
    let ties = &hand.world.diary.ties;
    let is_near = |item: Item| !ties.possible_members(found).is_disjoint(ties.possible_members(item));
    let is_named = |item: &Item| *item == found || (!is_alone && is_near(*item) && is_secret(*item));
    let items = seen.keys().copied().filter(is_named).map(Item::id).collect();
    let receiver_key = receiver_key_pair().public_key().as_ref().try_into().expect("32 bytes");
    let form = RemovalForm {
        organ: placeholder_reason(),
        receiver: placeholder_reason(),
        receiver_key,
        carrier: placeholder_reason(),
        basis: placeholder_reason(),
    };
    step_by_person(
        "legal",
        Box::new(ProposeRemoval { items, form, executor: parse_id("archivist"), copies: Vec::new() }),
    )
}

pub(crate) fn advance_removal_step(hand: &mut Hand<'_>) -> Option<Step> {
    let row = hand.pick_row(hand.world.all_rows(&REMOVALS), |row| row.is_open().then_some(row.seq))?;
    let (who, step) = match row.state {
        RemovalState::Proposed => (hand.pick_office_holder("secrecy"), RemovalStep::Approve),
        RemovalState::SecrecyApproved => (hand.pick_office_holder("head"), RemovalStep::Approve),
        RemovalState::Approved => {
            let statement =
                removal::build_statement_from_rows(&hand.world.rows, CLUSTER, &row).expect("reads").to_bytes();
            ("archivist", RemovalStep::FileSignature(receiver_key_pair().sign(&statement).as_ref().to_vec().into()))
        }
        RemovalState::Signed | RemovalState::Executed | RemovalState::Closed | RemovalState::Withdrawn(..) => {
            ("legal", RemovalStep::Withdraw(placeholder_reason()))
        }
    };
    step_by_person(who, StepRemoval { removal: row.id, step })
}

pub(crate) fn execute_removal_step(hand: &mut Hand<'_>) -> Option<Step> {
    let removal = hand.pick_row(hand.world.all_rows(&REMOVALS), |row| row.is_open().then_some(row.seq))?.id;
    let (supervisors, disks) = (supervisors(), disks());
    step_by_person(
        "archivist",
        Box::new(ExecuteRemoval { removal, supervisors, disks, replicas: vec![NODE], copies: Vec::new() }),
    )
}

pub(crate) fn disposal_proposal(items: impl IntoIterator<Item = Item>) -> ProposeDisposal {
    let items = items.into_iter().map(|item| ProposedItem { item: item.id(), basis: String::new() }).collect();
    ProposeDisposal { items, basis: placeholder_reason() }
}

/// One item that may go, or all such of its recording.
fn proposal_of_due_items(hand: &mut Hand<'_>) -> Option<ProposeDisposal> {
    let (seen, rows) = (hand.world.last_sights(), &hand.world.rows);
    let is_due =
        |item: Item| seen[&item].keeping.may_go && DISPOSAL_BY_ITEM.read(rows, &item.id()).expect("reads").is_none();
    let (first, is_alone) = (hand.pick_item_where(is_due)?, hand.dice.one_in(2));
    let is_named = |item: &Item| *item == first || (!is_alone && item.recording == first.recording && is_due(*item));
    Some(disposal_proposal(seen.keys().copied().filter(is_named)))
}

fn pick_open_batch(hand: &mut Hand<'_>) -> Option<BatchRow> {
    hand.pick_row(hand.world.all_rows(&DISPOSALS), |row| (row.is_open() && row.series.is_none()).then_some(row.seq))
}

fn supervisors() -> Vec<PrincipalId> {
    vec![parse_id("inspector"), parse_id("unit-head")]
}

fn disks() -> Vec<DiskOfNode> {
    vec![DiskOfNode { disk: DiskId::new([1; 16]), node: NODE }]
}

fn receiver_key_pair() -> Ed25519KeyPair {
    Ed25519KeyPair::from_seed_unchecked(&[7; 32]).expect("a key")
}
