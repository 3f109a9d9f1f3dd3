//! Drafts of the acts that lead to footage: requests, their approval, views and hand-outs.

use std::collections::BTreeMap;

use strongroom_custody::{
    item,
    keeping::{case::CASE_ITEMS, transfer::check_rights_over_item},
    request::{
        self, register,
        session::{SessionRight, preview::BeginPreview},
        viewlist,
    },
    rulebook::in_force::{newest_profile, profile_of_unit},
};
use strongroom_profile::{
    acts::{ActRule, RecipientKind, RequestAct},
    fields::{PURPOSE, RECIPIENT_KIND, required_handover_fields},
};
use strongroom_types::SessionId;

use super::trial::{
    Drafts, Trial, hide_refusal_unless_wrong_state, invalid_field_refusal, placeholder_item_id, placeholder_text,
    treat_not_found_as_undecided, try_until_one_allowed, try_until_refusal_repeats,
};
use crate::handlers::{self, prelude::*};

/// So many items of a case are tried for one that can be asked for.
const CASE_ITEMS_MAX: usize = 200;

pub(super) const DRAFTS: Drafts = &[
    (Act::ViewBegin, try_view),
    // The only read that begins by itself is a preview.
    (Act::SessionRead, |it| {
        it.dry_run_command(BeginPreview { session: SessionId::new([0; 16]), items: it.require_items()? })
    }),
    (Act::CopyOutBegin, try_copy_out),
    // A package is made in the session of a copy-out.
    (Act::PackageOpen, try_copy_out),
    (Act::RequestSubmit, try_submit_request),
    (Act::RequestApprove, |it| it.dry_run_command(ApproveRequest { request: parse_request_id(it)? })),
    (Act::RequestReject, |it| {
        it.dry_run_command(RejectRequest { request: parse_request_id(it)?, reason: placeholder_text() })
    }),
    (Act::RequestWithdraw, |it| {
        it.dry_run_command(WithdrawRequest { request: parse_request_id(it)?, reason: placeholder_text() })
    }),
    (Act::RequestRevoke, |it| {
        it.dry_run_command(RevokeRequest { request: parse_request_id(it)?, reason: placeholder_text() })
    }),
    (Act::PaperFile, |it| {
        let request = parse_request_id(it)?;
        it.try_people_until_one_allowed(Act::RequestApprove.roles(), |approver| {
            treat_not_found_as_undecided(it.dry_run_command(FilePaper {
                request,
                form: placeholder_item_id(),
                approver,
            }))
        })
    }),
    (Act::PaperAttest, |it| {
        let row = request::read(it.rows, parse_request_id(it)?)?;
        it.dry_run_command(AttestPaper { request: row.id, paper: row.paper.map_or(RecordSeq(0), |paper| paper.seq) })
    }),
    (Act::OralEnter, try_enter_oral_approval),
    (Act::OralConfirm, |it| it.dry_run_command(ConfirmOral { request: parse_request_id(it)? })),
    (Act::ListGive, |it| {
        if it.action.item_ids.is_empty() {
            try_until_one_allowed(it.own_units()?, |unit| {
                viewlist::viewer_roles(&profile_of_unit(it.rows, &unit.id)?).map(drop)
            })?;
        }
        let until = it.now.plus_ms(limits::MANDATE_MS_MAX / 2);
        it.try_people_until_one_allowed(Act::ViewBegin.roles(), |viewer| {
            it.dry_run_command(GiveList { viewer, items: it.require_items()?, document: placeholder_text(), until })
        })
    }),
    (Act::ListClose, |it| {
        hide_refusal_unless_wrong_state(it.dry_run_command(CloseList {
            viewer: it.parse_public_object_id()?,
            list: it.require_record_seq()?,
            result: placeholder_text(),
        }))
    }),
];

fn parse_request_id(it: &Trial<'_>) -> Result<RequestId, Stop> {
    it.parse_id_noting_visibility(|id| handlers::request::require_visible(it.look, &request::read(it.rows, *id)?))
}

/// Without a request, it looks for the way: a standing view first, because that spends no use of a grant.
fn try_view(it: &Trial<'_>) -> Result<(), Stop> {
    let under = |request, item| {
        try_begin_session(it, SessionRight::View(request, item), placeholder_register_fields(it, request)?)?;
        it.grant.set(Some(request));
        Ok(())
    };
    if it.has_object() {
        let row = request::read(it.rows, parse_request_id(it)?)?;
        let items = if it.action.item_ids.is_empty() { row.items } else { vec![it.require_single_item()?] };
        return try_until_refusal_repeats(items, |item| under(row.id, item));
    }
    let item = it.require_single_item()?;
    let grants = request::open::open_requests_of_item(it.rows, item)?.unwrap_or_default();
    try_until_one_allowed([None].into_iter().chain(grants.into_iter().map(Some)), |grant| match grant {
        None => try_begin_session(it, SessionRight::StandingView(item, placeholder_text()), BTreeMap::new()),
        Some(request) => under(request, item),
    })
}

fn try_copy_out(it: &Trial<'_>) -> Result<(), Stop> {
    let request = parse_request_id(it)?;
    try_begin_session(it, SessionRight::CopyOut(request), placeholder_register_fields(it, request)?)
}

fn try_begin_session(it: &Trial<'_>, under: SessionRight, registered: BTreeMap<String, String>) -> Result<(), Stop> {
    it.dry_run_command(BeginSession { session: SessionId::new([0; 16]), under, registered })
}

/// The register, filled in with the caller's name: some fields take only somebody of the agency.
fn placeholder_register_fields(it: &Trial<'_>, request: RequestId) -> Result<BTreeMap<String, String>, Stop> {
    let row = request::read(it.rows, request)?;
    let rule = request::find_act_rule(it.rows, &row.profile, row.version, row.act, &row.fields)?;
    let missing = register::missing_fields(it.rows, &row, &rule, &BTreeMap::new())?;
    Ok(missing.into_iter().map(|name| (name, it.who.id.to_string())).collect())
}

/// The caller must reach all items of a whole case. Those that cannot be asked for are left out, so one is enough.
fn try_submit_request(it: &Trial<'_>) -> Result<(), Stop> {
    if !it.has_object() {
        return try_submit_request_for_items(it, &it.require_items()?);
    }
    let case = super::keeping::parse_case_id(it)?;
    let mut items = Vec::new();
    for (key, binding) in CASE_ITEMS.scan(it.rows, &case, None, CASE_ITEMS_MAX)? {
        let id = key.last_chunk().copied().map_or_else(placeholder_item_id, ItemId::new);
        if let Some(row) = item::ITEMS.read(it.rows, &id)?
            && binding.corrected.is_none()
        {
            check_rights_over_item(it.rows, it.who, id, &row)?;
            items.push(id);
        }
    }
    try_until_refusal_repeats(items, |item| try_submit_request_for_items(it, &[item]))
}

fn try_submit_request_for_items(it: &Trial<'_>, items: &[ItemId]) -> Result<(), Stop> {
    let (_, row) = newest_profile(it.rows, &item::read_sealed(it.rows, items[0])?.retention.profile)?;
    let (wanted, purpose) = it.action.detail.split_once(' ').unwrap_or((&it.action.detail, ""));
    let mut acts = parse_request_acts(wanted)?;
    // The refusal of an act that the profile has says more.
    acts.sort_by_key(|act| !row.profile.acts.contains_key(act));
    try_until_one_allowed(acts, |act| {
        let known = row.profile.purposes(act);
        try_until_one_allowed(
            if purpose.is_empty() && !known.is_empty() { known } else { vec![purpose.to_owned()] },
            |purpose| {
                let mut fields = row
                    .profile
                    .act_rule(act, Some(&purpose))
                    .map(|rule| placeholder_form_fields(it, act, rule))
                    .unwrap_or_default();
                fields.extend((!purpose.is_empty()).then(|| (PURPOSE.to_owned(), purpose)));
                it.dry_run_command(SubmitRequest { act, items: items.to_vec(), fields })
            },
        )
    })
}

/// The use of this name; all of them if it is empty.
pub(super) fn parse_request_acts(name: &str) -> Result<Vec<RequestAct>, Stop> {
    let acts: Vec<_> = RequestAct::ALL.into_iter().filter(|act| ["", act.name()].contains(&name)).collect();
    if acts.is_empty() { Err(invalid_field_refusal("detail")) } else { Ok(acts) }
}

fn placeholder_form_fields(it: &Trial<'_>, act: RequestAct, rule: &ActRule) -> BTreeMap<String, String> {
    let names = rule.fields.iter().map(String::as_str).chain(required_handover_fields(act, rule).iter().copied());
    let kind = rule.recipients.first().copied().unwrap_or(RecipientKind::ALL[0]);
    let fields = names.chain(["reason"]).map(|name| (name.to_owned(), it.who.id.to_string()));
    fields.chain([(RECIPIENT_KIND.to_owned(), kind.name().to_owned())]).collect()
}

/// The named person is the approver. Any third person can be the witness.
fn try_enter_oral_approval(it: &Trial<'_>) -> Result<(), Stop> {
    let row = request::read(it.rows, parse_request_id(it)?)?;
    let mut witnesses = it.other_people_with_any_role(&Role::ALL)?;
    witnesses.retain(|id| *id != row.requester && row.approvals.iter().all(|approval| approval.approver != *id));
    it.try_people_until_one_allowed(Act::RequestApprove.roles(), |approver| {
        let witness = witnesses.iter().find(|id| **id != approver).unwrap_or(&approver).clone();
        it.dry_run_command(EnterOral {
            request: row.id,
            approver,
            witness,
            said_at: it.now,
            reason: placeholder_text(),
        })
    })
}
