//! Draws the requests, lists and views by which footage is read.

use strongroom_custody::{
    command::{
        ApproveRequest, BeginPreview, BeginSession, CloseList, EndSession, GiveList, RejectRequest, RevokeRequest,
        SubmitRequest, WithdrawRequest,
    },
    disposal::removal::{REMOVALS, RemovalState},
    request::{REQUESTS, RequestRow, RequestState, session::SessionRight, viewlist::VIEW_LISTS},
};
use strongroom_profile::acts::RequestAct;
use strongroom_types::SessionId;

use crate::{
    agency::{self, DAY, LIST_VIEWERS, UNIT_HEADS, id, why},
    draw::{Hand, by, inspecting},
    footage::{File, Item},
    world::Step,
};

pub(crate) fn submit_request(hand: &mut Hand<'_>) -> Option<Step> {
    let takes_any = hand.dice.one_in(3);
    let first = hand.item_that(|item| takes_any || item.file == File::Film)?;
    let second =
        hand.dice.among(hand.world.seen().keys().copied()).filter(|item| hand.dice.one_in(3) && *item != first);
    let requesters = ["legal", "legal", hand.either("legal"), hand.unit_head(first)];
    Some(request(hand.dice.of(&requesters), RequestAct::Copy, [first].into_iter().chain(second)))
}

pub(crate) fn approve_request(hand: &mut Hand<'_>) -> Option<Step> {
    by(hand.either("approver"), ApproveRequest { request: pending(hand)?.id })
}

pub(crate) fn reject_request(hand: &mut Hand<'_>) -> Option<Step> {
    by("approver", RejectRequest { request: pending(hand)?.id, reason: why() })
}

pub(crate) fn withdraw_request(hand: &mut Hand<'_>) -> Option<Step> {
    let row = pending(hand)?;
    by(agency::name(&row.requester), WithdrawRequest { request: row.id, reason: why() })
}

pub(crate) fn revoke_request(hand: &mut Hand<'_>) -> Option<Step> {
    by("legal", RevokeRequest { request: grant(hand)?.id, reason: why() })
}

pub(crate) fn begin_session(hand: &mut Hand<'_>) -> Option<Step> {
    let ways = [copy_out, view_in_unit, view_listed, view_inspected, view_to_approve];
    hand.dice.of(&ways)(hand)
}

pub(crate) fn copy_out(hand: &mut Hand<'_>) -> Option<Step> {
    Some(session(hand.either("archivist"), hand.number, SessionRight::CopyOut(grant(hand)?.id)))
}

pub(crate) fn hand_over(hand: &mut Hand<'_>) -> Option<Step> {
    let removals = hand.world.list(&REMOVALS);
    let row =
        hand.row(removals, |row| (row.state == RemovalState::Approved && row.handed.is_none()).then_some(row.seq))?;
    Some(session("archivist", hand.number, SessionRight::Removal(row.id)))
}

pub(crate) fn view_in_unit(hand: &mut Hand<'_>) -> Option<Step> {
    let item = hand.item_that(|_| true)?;
    let readers = [hand.either("unit-head"), hand.dice.of(&UNIT_HEADS)];
    Some(view(hand.dice.of(&readers), hand.number, item))
}

pub(crate) fn view_listed(hand: &mut Hand<'_>) -> Option<Step> {
    let list = hand.world.diary.readers.lists.last()?;
    Some(view(agency::name(&list.viewer), hand.number, list.items[0]))
}

pub(crate) fn view_inspected(hand: &mut Hand<'_>) -> Option<Step> {
    let item = hand.dice.among(inspecting::awaited(hand.world).into_iter().map(|(_, item)| item))?;
    Some(view("inspector", hand.number, item))
}

pub(crate) fn begin_preview(hand: &mut Hand<'_>) -> Option<Step> {
    let session = SessionId::new(u128::from(hand.number).to_le_bytes());
    by("unit-head", BeginPreview { session, items: vec![hand.item()?] })
}

pub(crate) fn end_session(hand: &mut Hand<'_>) -> Option<Step> {
    let view = hand.world.diary.readers.views.last()?;
    by(agency::name(&view.reader), EndSession { session: view.session, complete: true })
}

pub(crate) fn give_list(hand: &mut Hand<'_>) -> Option<Step> {
    let (viewer, until) =
        (id(hand.dice.of(&LIST_VIEWERS)), hand.world.now.plus_ms(hand.dice.of(&[DAY / 10, 10 * DAY])));
    by(hand.either("unit-head"), GiveList { viewer, items: vec![hand.item()?], document: why(), until })
}

pub(crate) fn close_list(hand: &mut Hand<'_>) -> Option<Step> {
    let list = hand.row(hand.world.list(&VIEW_LISTS), |row| row.closed.is_none().then_some(row.seq))?;
    by("legal", CloseList { viewer: list.viewer, list: list.seq, result: why() })
}

pub(crate) fn request(requester: &'static str, act: RequestAct, items: impl IntoIterator<Item = Item>) -> Step {
    let (items, fields) = (items.into_iter().map(Item::id).collect(), [("reason".to_owned(), why())].into());
    Step::new(requester, SubmitRequest { act, items, fields })
}

pub(crate) fn view(reader: &'static str, number: u16, item: Item) -> Step {
    session(reader, number, SessionRight::StandingView(item.id(), why()))
}

pub(crate) fn session(reader: &'static str, number: u16, under: SessionRight) -> Step {
    let session = SessionId::new(u128::from(number).to_le_bytes());
    Step::new(reader, BeginSession { session, under, registered: Default::default() })
}

/// An approved request whose days are not over.
pub(crate) fn grant(hand: &mut Hand<'_>) -> Option<RequestRow> {
    let now = hand.world.now;
    request_that(hand, |state| matches!(state, RequestState::Approved(until) if *until > now))
}

pub(crate) fn pending(hand: &mut Hand<'_>) -> Option<RequestRow> {
    request_that(hand, |state| *state == RequestState::Pending)
}

fn view_to_approve(hand: &mut Hand<'_>) -> Option<Step> {
    let row = pending(hand)?;
    Some(session(hand.either("approver"), hand.number, SessionRight::View(row.id, row.items[0])))
}

fn request_that(hand: &mut Hand<'_>, fits: impl Fn(&RequestState) -> bool) -> Option<RequestRow> {
    hand.row(hand.world.list(&REQUESTS), |row| row.steps.first().filter(|_| fits(&row.state)).map(|step| step.seq))
}
