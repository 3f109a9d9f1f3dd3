//! Draws restrictions and classes, and the requests, lists and inspections by which footage is read.

use strongroom_custody::{
    command::{
        ApproveRequest, BeginPreview, BeginSession, ClassifyItem, CloseList, EndSession, GiveList, LiftRestriction,
        RecordResult, RejectRequest, RestrictItem, RevokeRequest, SubmitRequest, TargetInspection, WithdrawRequest,
    },
    disposal::removal::{REMOVALS, RemovalState},
    inspection::{CriterionResult, InspectionId},
    keeping::{Class, RestrictionKind},
    request::{REQUESTS, RequestState, session::SessionRight, viewlist::VIEW_LISTS},
};
use strongroom_profile::acts::RequestAct;
use strongroom_types::{RequestId, SessionId};

use crate::{
    agency::{DAY, id, why},
    draw::{Hand, by},
    footage::File,
    world::Step,
};

pub(crate) fn restrict_item(hand: &mut Hand<'_>) -> Option<Step> {
    if hand.dice.one_in(4) {
        let item = hand.dice.among(hand.world.diary.restrictions.iter().map(|one| one.on))?.id();
        return by(hand.dice.of(&["legal", "custodian"]), RestrictItem { item, kind: None, reason: why() });
    }
    // The same kind for the same reason would be one restriction, said again.
    by("legal", RestrictItem { item: hand.item()?, kind: Some(kind(hand)), reason: hand.number.to_string() })
}

pub(crate) fn lift_restriction(hand: &mut Hand<'_>) -> Option<Step> {
    let one = hand.row(hand.world.diary.restrictions.clone(), |one| one.kind.map(|_| one.seq))?;
    let item = hand.item_that(|item| item.recording == one.on.recording)?.id();
    let (kind, record) = hand.dice.of(&[(one.kind, None), (None, Some(one.seq)), (one.kind, Some(one.seq))]);
    by(hand.dice.of(&["legal", "custodian", "secrecy"]), LiftRestriction { item, kind, record, reason: why() })
}

pub(crate) fn classify_item(hand: &mut Hand<'_>) -> Option<Step> {
    let class = hand.dice.of(&[Class::Open, Class::TradeSecret, Class::StateSecret]);
    by(hand.dice.of(&["legal", "secrecy"]), ClassifyItem { item: hand.item()?, class, basis: why(), lifts: false })
}

pub(crate) fn submit_request(hand: &mut Hand<'_>) -> Option<Step> {
    let takes_any = hand.dice.one_in(3);
    let items = vec![hand.item_that(|item| takes_any || item.file == File::Film)?.id()];
    by("legal", SubmitRequest { act: RequestAct::Copy, items, fields: [("reason".to_owned(), why())].into() })
}

pub(crate) fn approve_request(hand: &mut Hand<'_>) -> Option<Step> {
    by("approver", ApproveRequest { request: pending(hand)? })
}

pub(crate) fn reject_request(hand: &mut Hand<'_>) -> Option<Step> {
    by("approver", RejectRequest { request: pending(hand)?, reason: why() })
}

pub(crate) fn withdraw_request(hand: &mut Hand<'_>) -> Option<Step> {
    by("legal", WithdrawRequest { request: pending(hand)?, reason: why() })
}

pub(crate) fn revoke_request(hand: &mut Hand<'_>) -> Option<Step> {
    by("approver", RevokeRequest { request: grant(hand)?, reason: why() })
}

pub(crate) fn begin_session(hand: &mut Hand<'_>) -> Option<Step> {
    let removals = hand.world.list(&REMOVALS);
    let removal =
        hand.row(removals, |row| (row.state == RemovalState::Approved && row.handed.is_none()).then_some(row.seq));
    let under = match (removal, grant(hand)) {
        (Some(removal), _) => SessionRight::Removal(removal.id),
        (None, Some(request)) => SessionRight::CopyOut(request),
        (None, None) => SessionRight::StandingView(hand.item()?, why()),
    };
    Some(session(hand.number, under))
}

pub(crate) fn begin_preview(hand: &mut Hand<'_>) -> Option<Step> {
    let session = SessionId::new(u128::from(hand.number).to_le_bytes());
    by("unit-head", BeginPreview { session, items: vec![hand.item()?] })
}

pub(crate) fn end_session(hand: &mut Hand<'_>) -> Option<Step> {
    by("archivist", EndSession { session: hand.world.diary.session?, complete: true })
}

pub(crate) fn give_list(hand: &mut Hand<'_>) -> Option<Step> {
    let until = hand.world.now.plus_ms(10 * DAY);
    by("unit-head", GiveList { viewer: id("legal"), items: vec![hand.item()?], document: why(), until })
}

pub(crate) fn close_list(hand: &mut Hand<'_>) -> Option<Step> {
    let list = hand.row(hand.world.list(&VIEW_LISTS), |row| row.closed.is_none().then_some(row.seq))?;
    by("legal", CloseList { viewer: list.viewer, list: list.seq, result: why() })
}

pub(crate) fn target_inspection(hand: &mut Hand<'_>) -> Option<Step> {
    by("inspector", TargetInspection { items: vec![hand.item()?], complaint: why(), reason: why() })
}

pub(crate) fn record_result(hand: &mut Hand<'_>) -> Option<Step> {
    let (seq, item) = *hand.dice.among(&hand.world.diary.inspections)?;
    let result = RecordResult {
        of: InspectionId::Target(seq),
        item: item.id(),
        heads: [("use".to_owned(), CriterionResult { met: true, note: String::new() })].into(),
        problem: String::new(),
        rectification: None,
        report_period: String::new(),
        corrects: None,
        reason: String::new(),
    };
    by("inspector", Box::new(result))
}

pub(crate) fn kind(hand: &mut Hand<'_>) -> RestrictionKind {
    let lesser = hand.dice.of(&[RestrictionKind::PersonalInformation, RestrictionKind::NonDuty]);
    hand.dice.of(&[RestrictionKind::SuspectedSecret, lesser])
}

pub(crate) fn session(number: u16, under: SessionRight) -> Step {
    let reader = if matches!(under, SessionRight::StandingView(..)) { "unit-head" } else { "archivist" };
    let session = SessionId::new(u128::from(number).to_le_bytes());
    Step::new(reader, BeginSession { session, under, registered: Default::default() })
}

/// An approved request whose days are not over.
pub(crate) fn grant(hand: &mut Hand<'_>) -> Option<RequestId> {
    let now = hand.world.now;
    request_that(hand, |state| matches!(state, RequestState::Approved(until) if *until > now))
}

fn pending(hand: &mut Hand<'_>) -> Option<RequestId> {
    request_that(hand, |state| *state == RequestState::Pending)
}

fn request_that(hand: &mut Hand<'_>, fits: impl Fn(&RequestState) -> bool) -> Option<RequestId> {
    let rows = hand.world.list(&REQUESTS);
    Some(hand.row(rows, |row| row.steps.first().filter(|_| fits(&row.state)).map(|step| step.seq))?.id)
}
