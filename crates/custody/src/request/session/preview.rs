//! Previews: one session and one record for the small pictures of a list.
//!
//! A preview opens what its reader could view without a request, or must view to approve one. It is no viewing: no register,
//! figure or mark counts it, so a masked copy must still be opened before it is approved.
//! So that nobody watches uncounted, only the console that began it reads under it, and a console passes on one picture.
//!
//! The record is a `session.read`, which is otherwise written only for refusals.

use std::collections::{BTreeMap, BTreeSet};

use strongroom_profile::{act::Act, acts::Duty};
use strongroom_types::{
    ItemId, RecordSeq, Refusal, RequestId, Rule, SessionId, limits, msg,
    rows::{RowError, Rows},
};

use crate::{
    base::step::Stop,
    registers::{access::PrincipalRow, decision::Decision},
    request::{
        duty, open,
        reading::{self, ReadingRight},
        session::{
            SESSIONS, SessionRow,
            begin::{self, Right},
        },
    },
};

#[derive(Clone, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub struct BeginPreview {
    /// The new session.
    #[n(0)]
    pub session: SessionId,
    /// The session gets those of them that the reader may view without a request. If there is none, it gets those of the
    /// first request that the reader is to approve.
    #[n(1)]
    pub items: Vec<ItemId>,
}

pub(crate) fn begin(decision: &mut Decision<'_>, command: &BeginPreview) -> Result<(SessionId, RecordSeq), Stop> {
    let reader = decision.authorize(Act::SessionRead)?;
    // The console of a trial calls with people's own certificates.
    let key = match &decision.login {
        Some((key, _)) => *key,
        None if decision.read_cluster_row()?.trial => reader.key,
        None => refuse!(OutsideGrant, Rule::C5, msg!("preview-needs-console"), msg!("hint-begin-own-session")),
    };
    check_item_count(&command.items)?;
    if SESSIONS.read(decision.rows, &command.session)?.is_some() {
        return Err(Refusal::invalid(msg!("session-id-reused")).into());
    }
    let asked: BTreeSet<_> = command.items.iter().copied().collect();
    let (items, deciding) = match viewable_without_request(decision, &reader, &asked) {
        Err(Stop::Refused(refusal)) => {
            let (request, items) = find_request_to_approve(decision, &reader, &asked)?.ok_or(refusal)?;
            (items, Some(request))
        }
        free => (free?, None),
    };
    let session = SessionRow {
        ends_at: decision.wall.plus_ms(duty::VIEW_MS),
        preview: Some(key),
        deciding,
        ..begin::new_row_without_request(decision, &reader, items, None)
    };
    SESSIONS.write(decision.rows, &command.session, &session);
    let mut facts = facts!(Session = command.session.as_bytes().as_slice(), State = "preview");
    if let Some(request) = deciding {
        facts.extend(facts!(ReasonGiven = request.to_string(), Basis = Duty::Approving.name()));
    }
    Ok((command.session, decision.append_record(Act::SessionRead, Rule::C5, session.items, facts)))
}

/// Whether nobody may preview this item now, so that a console must forget its picture.
pub fn is_item_unavailable(rows: &dyn Rows, item: ItemId) -> Result<bool, RowError> {
    match reading::check_readable(rows, ReadingRight::Standing, item) {
        Ok(()) => Ok(false),
        Err(Stop::Refused(_)) => Ok(true),
        Err(Stop::Rows(error)) => Err(error),
    }
}

/// Refuses a list that is empty, or longer than one call takes.
pub fn check_item_count(items: &[ItemId]) -> Result<(), Refusal> {
    if (1..=limits::PREVIEW_ITEMS_MAX).contains(&items.len()) {
        return Ok(());
    }
    Err(Refusal::invalid(msg!("preview-item-count", max = limits::PREVIEW_ITEMS_MAX)))
}

/// Those of these items that the reader may view without a request. If there is none, the refusal of the first.
fn viewable_without_request(
    decision: &Decision<'_>,
    reader: &PrincipalRow,
    asked: &BTreeSet<ItemId>,
) -> Result<Vec<ItemId>, Stop> {
    let mut items = Vec::new();
    let mut first_refusal = None;
    for item in asked {
        match check_previewable(decision, reader, *item) {
            Ok(()) => items.push(*item),
            Err(Stop::Refused(refusal)) => first_refusal = first_refusal.or(Some(refusal)),
            Err(error @ Stop::Rows(_)) => return Err(error),
        }
    }
    match first_refusal {
        Some(refusal) if items.is_empty() => Err(refusal.into()),
        Some(_) | None => Ok(items),
    }
}

/// The first request whose approval lets the reader view some of these items now, with those items.
fn find_request_to_approve(
    decision: &Decision<'_>,
    reader: &PrincipalRow,
    asked: &BTreeSet<ItemId>,
) -> Result<Option<(RequestId, Vec<ItemId>)>, Stop> {
    let mut by_request = BTreeMap::<RequestId, Vec<ItemId>>::new();
    for item in asked {
        if duty::passed_without_refusal(begin::check_duty_view(decision, reader, *item, Duty::Approving))? {
            for request in open::open_requests_of_item(&*decision.rows, *item)?.unwrap_or_default() {
                by_request.entry(request).or_default().push(*item);
            }
        }
    }
    for (request, items) in by_request {
        // The duty to approve is the same for all items of a request.
        if duty::duty_to_view_at_waiting_request(decision, reader, request, items[0])? == Some(Duty::Approving) {
            return Ok(Some((request, items)));
        }
    }
    Ok(None)
}

fn check_previewable(decision: &Decision<'_>, reader: &PrincipalRow, item: ItemId) -> Result<(), Stop> {
    match begin::authorize_view_without_request(decision, reader, item, "")? {
        Right::Standing(..) => Ok(()),
        Right::Labelling => begin::check_duty_view(decision, reader, item, Duty::Labelling),
    }
}
