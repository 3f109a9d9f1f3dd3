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
    agency::{self, DAY, LIST_VIEWERS, UNIT_HEADS, parse_id, placeholder_reason},
    draw::{Hand, inspecting, step_by_person},
    footage::{File, Item},
    world::Step,
};

pub(crate) fn random_submit_request_step(hand: &mut Hand<'_>) -> Option<Step> {
    let takes_any = hand.dice.one_in(3);
    let first = hand.pick_item_where(|item| takes_any || item.file == File::Film)?;
    let second = hand
        .dice
        .pick_stably(hand.world.last_sights().keys().copied())
        .filter(|item| hand.dice.one_in(3) && *item != first);
    let requesters = ["legal", "legal", hand.pick_office_holder("legal"), hand.unit_head_of_item(first)];
    Some(submit_request_step(hand.dice.pick(&requesters), RequestAct::Copy, [first].into_iter().chain(second)))
}

pub(crate) fn approve_request_step(hand: &mut Hand<'_>) -> Option<Step> {
    step_by_person(hand.pick_office_holder("approver"), ApproveRequest { request: pick_pending_request(hand)?.id })
}

pub(crate) fn reject_request_step(hand: &mut Hand<'_>) -> Option<Step> {
    step_by_person("approver", RejectRequest { request: pick_pending_request(hand)?.id, reason: placeholder_reason() })
}

pub(crate) fn withdraw_request_step(hand: &mut Hand<'_>) -> Option<Step> {
    let row = pick_pending_request(hand)?;
    step_by_person(
        agency::static_name_of(&row.requester),
        WithdrawRequest { request: row.id, reason: placeholder_reason() },
    )
}

pub(crate) fn revoke_request_step(hand: &mut Hand<'_>) -> Option<Step> {
    step_by_person("legal", RevokeRequest { request: pick_granted_request(hand)?.id, reason: placeholder_reason() })
}

pub(crate) fn random_begin_session_step(hand: &mut Hand<'_>) -> Option<Step> {
    let ways = [copy_out_step, view_in_unit_step, view_listed_step, view_inspected_step, view_as_approver_step];
    hand.dice.pick(&ways)(hand)
}

pub(crate) fn copy_out_step(hand: &mut Hand<'_>) -> Option<Step> {
    Some(begin_session_step(
        hand.pick_office_holder("archivist"),
        hand.number,
        SessionRight::CopyOut(pick_granted_request(hand)?.id),
    ))
}

pub(crate) fn hand_over_removal_step(hand: &mut Hand<'_>) -> Option<Step> {
    let removals = hand.world.all_rows(&REMOVALS);
    let row = hand
        .pick_row(removals, |row| (row.state == RemovalState::Approved && row.handed.is_none()).then_some(row.seq))?;
    Some(begin_session_step("archivist", hand.number, SessionRight::Removal(row.id)))
}

pub(crate) fn view_in_unit_step(hand: &mut Hand<'_>) -> Option<Step> {
    let item = hand.pick_item_where(|_| true)?;
    let readers = [hand.pick_office_holder("unit-head"), hand.dice.pick(&UNIT_HEADS)];
    Some(standing_view_step(hand.dice.pick(&readers), hand.number, item))
}

pub(crate) fn view_listed_step(hand: &mut Hand<'_>) -> Option<Step> {
    let list = hand.world.diary.readers.lists.last()?;
    Some(standing_view_step(agency::static_name_of(&list.viewer), hand.number, list.items[0]))
}

pub(crate) fn view_inspected_step(hand: &mut Hand<'_>) -> Option<Step> {
    let item =
        hand.dice.pick_stably(inspecting::items_awaiting_result(hand.world).into_iter().map(|(_, item)| item))?;
    Some(standing_view_step("inspector", hand.number, item))
}

pub(crate) fn begin_preview_step(hand: &mut Hand<'_>) -> Option<Step> {
    let session = SessionId::new(u128::from(hand.number).to_le_bytes());
    step_by_person("unit-head", BeginPreview { session, items: vec![hand.pick_item_id()?] })
}

pub(crate) fn end_session_step(hand: &mut Hand<'_>) -> Option<Step> {
    let view = hand.world.diary.readers.views.last()?;
    step_by_person(agency::static_name_of(&view.reader), EndSession { session: view.session, complete: true })
}

pub(crate) fn give_view_list_step(hand: &mut Hand<'_>) -> Option<Step> {
    let (viewer, until) =
        (parse_id(hand.dice.pick(&LIST_VIEWERS)), hand.world.now.plus_ms(hand.dice.pick(&[DAY / 10, 10 * DAY])));
    step_by_person(
        hand.pick_office_holder("unit-head"),
        GiveList { viewer, items: vec![hand.pick_item_id()?], document: placeholder_reason(), until },
    )
}

pub(crate) fn close_view_list_step(hand: &mut Hand<'_>) -> Option<Step> {
    let list = hand.pick_row(hand.world.all_rows(&VIEW_LISTS), |row| row.closed.is_none().then_some(row.seq))?;
    step_by_person("legal", CloseList { viewer: list.viewer, list: list.seq, result: placeholder_reason() })
}

pub(crate) fn submit_request_step(
    requester: &'static str,
    act: RequestAct,
    items: impl IntoIterator<Item = Item>,
) -> Step {
    let (items, fields) =
        (items.into_iter().map(Item::id).collect(), [("reason".to_owned(), placeholder_reason())].into());
    Step::new(requester, SubmitRequest { act, items, fields })
}

pub(crate) fn standing_view_step(reader: &'static str, number: u16, item: Item) -> Step {
    begin_session_step(reader, number, SessionRight::StandingView(item.id(), placeholder_reason()))
}

pub(crate) fn begin_session_step(reader: &'static str, number: u16, under: SessionRight) -> Step {
    let session = SessionId::new(u128::from(number).to_le_bytes());
    Step::new(reader, BeginSession { session, under, registered: Default::default() })
}

/// An approved request whose days are not over.
pub(crate) fn pick_granted_request(hand: &mut Hand<'_>) -> Option<RequestRow> {
    let now = hand.world.now;
    pick_request_where(hand, |state| matches!(state, RequestState::Approved(until) if *until > now))
}

pub(crate) fn pick_pending_request(hand: &mut Hand<'_>) -> Option<RequestRow> {
    pick_request_where(hand, |state| *state == RequestState::Pending)
}

fn view_as_approver_step(hand: &mut Hand<'_>) -> Option<Step> {
    let row = pick_pending_request(hand)?;
    Some(begin_session_step(hand.pick_office_holder("approver"), hand.number, SessionRight::View(row.id, row.items[0])))
}

fn pick_request_where(hand: &mut Hand<'_>, fits: impl Fn(&RequestState) -> bool) -> Option<RequestRow> {
    hand.pick_row(hand.world.all_rows(&REQUESTS), |row| {
        row.steps.first().filter(|_| fits(&row.state)).map(|step| step.seq)
    })
}
