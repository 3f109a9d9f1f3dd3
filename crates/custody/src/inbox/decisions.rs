//! Matters that take several people, each with the command of its next step.

use std::collections::{BTreeMap, BTreeSet};

use strongroom_profile::{act::Act, inbox::Kind};
use strongroom_types::{Role, Rule, SessionId, limits, msg, rows::Key, states::MandateState};

use crate::{
    base::step::Stop,
    command::Command,
    disposal::{
        ApproveDisposal, BatchState, DISPOSALS, ExecuteDisposal, SignDisposal,
        removal::{ExecuteRemoval, REMOVALS, RemovalState, RemovalStep, StepRemoval},
    },
    field::owner::OwningUnitFinder,
    inbox::{
        desk::{self, Desk, LIST_COST_MAX, TYPED},
        entry::Entry,
    },
    ingest::{
        camera::{self, CorrectCamera},
        quarantine::{ReleaseQuarantine, first_release_signature},
        refiling::{self, RefileItems},
    },
    item::{
        ITEMS,
        loss::{self, OPEN_LOSSES},
    },
    keeping::{
        case::{ArchiveCase, CASES, CaseFileTerm, CaseState},
        correction::{self, ApproveCorrection, CORRECTIONS},
        hold::{HOLDS, HoldState, ReleaseHold},
        transfer::{AnswerCase, CASE_OFFERS, check_rights_over_item},
    },
    organisation::{
        admission::{ADMISSIONS, ApproveNode, Candidate},
        after_restore::ResumeDisposal,
        proposal::{ApproveProfile, PROPOSALS},
        rotation::{self, ApproveKeys, ClusterKeyRotationState},
        unit_change::{ApproveUnitChange, UNIT_CHANGES},
        voters,
    },
    pending::{self, Group},
    registers::{
        access::require_agency_wide,
        freeze, two_person,
        validity::{self, Stage},
    },
    request::{
        self, ApproveRequest, REQUESTS_DUE, RequestRow, RequestState, RequestStatus,
        approval::{self, AttestPaper, ConfirmOral},
        mandate::{ConfirmMandate, MANDATES},
        reading,
        session::{BeginSession, SessionRight},
    },
    search::{
        self, PageRequest, Query,
        card::{Field, IndexPosition},
    },
};

/// Every request that is pending or granted has an end that is still to come, so the others are never read. Nor are
/// the grants that were used. The soonest ends come first. A new request ends last, so if those take half of what the
/// list may read, the rest goes to the newest.
pub(super) fn add_entries_for_all_requests(desk: &mut Desk<'_>) -> Result<(), Stop> {
    let mut seen = BTreeSet::new();
    let open = pending::open_request_ids(desk.rows)?;
    if open.as_ref().is_some_and(BTreeSet::is_empty) {
        return Ok(());
    }
    let is_indexed = pending::is_table_indexed(desk.rows, request::REQUESTS.id)?;
    let mut is_long = false;
    desk.walk_raw_rows(REQUESTS_DUE.id, Vec::new(), &mut |desk, key, _| {
        let (_, id) = request::parse_due_key(key)?;
        let is_open = match &open {
            Some(open) => open.contains(&id),
            None => !is_indexed || pending::is_request_indexed(desk.rows, id)?,
        };
        if is_open && seen.insert(id) {
            add_entries_for_request(desk, &request::read(desk.rows, id)?)?;
        }
        is_long = is_indexed && open.is_none() && desk.meter.cost() > LIST_COST_MAX / 2;
        Ok(!is_long)
    })?;
    if !is_long {
        return Ok(());
    }
    let newest = pending::OpenTaskKey::new(request::REQUESTS.id, None, &[]).to_bytes();
    desk.walk_raw_rows(pending::PENDING.id, newest, &mut |desk, key, _| {
        if let Some(id) = pending::request_id_from_key(key).filter(|id| seen.insert(*id)) {
            add_entries_for_request(desk, &request::read(desk.rows, id)?)?;
        }
        Ok(true)
    })
}

pub(super) fn add_entries_for_request(desk: &mut Desk<'_>, row: &RequestRow) -> Result<(), Stop> {
    let orals = row.approvals.iter().filter_map(|approval| approval.oral.as_ref());
    let confirm_by = orals.filter(|oral| oral.confirmed.is_none()).map(|oral| oral.confirm_by).min();
    let is_open = match row.state {
        RequestState::Pending => true,
        // Once everything was handed out or shown, further uses are a right and no task.
        RequestState::Approved(until) => {
            desk.now < until && (confirm_by.is_some() || request::open::unused_session_right(row).is_some())
        }
        RequestState::Rejected(..)
        | RequestState::Withdrawn(..)
        | RequestState::Revoked(..)
        | RequestState::Lapsed(_) => false,
    };
    if !is_open {
        return Ok(());
    }
    let request = row.id;
    let rule = request::act_rule_of_request(desk.rows, row)?;
    let entry = |kind, due, roles| Entry {
        text: row.fields.get("reason").cloned().unwrap_or_default(),
        detail: row.act.name().to_owned(),
        from: Some(row.requester.clone()),
        items: row.items.len() as u64,
        since: Some(row.steps.last().map_or(row.submitted_at, |step| step.at)),
        due: Some(due),
        roles,
        seq: row.steps.last().map(|step| step.seq),
        ..Entry::new(kind, &request)
    };
    if row.requester == desk.who.id
        && let Some(why) = reading::why_unusable(desk.rows, row)?
    {
        // It is nobody else's turn any more, so its requester would wait in vain.
        let ended = Entry { concern: why.message, due: None, ..entry(Kind::NoteEndedRequest, desk.now, Vec::new()) };
        desk.add_entry(ended, Act::RequestSubmit);
        return Ok(());
    }
    if let Some(due) = confirm_by {
        desk.add_entry_by_dry_run(entry(Kind::ConfirmOral, due, Vec::new()), ConfirmOral { request }.into())?;
    }
    let standing = request::status_at(row, &rule, desk.now);
    if standing == RequestStatus::Pending {
        let due = request::decision_deadline(row, &rule);
        let open = rule.approvers.roles_still_needed(&request::approved_roles(row));
        desk.add_entry_by_dry_run(entry(Kind::ApproveRequest, due, open), ApproveRequest { request }.into())?;
        if let Some(paper) = &row.paper {
            desk.add_entry_by_dry_run(
                entry(Kind::AttestPaper, due, Vec::new()),
                AttestPaper { request, paper: paper.seq }.into(),
            )?;
        }
    } else if let (RequestStatus::Approved, RequestState::Approved(until)) = (standing, request::effective_state(row, &rule))
        && let Some(under) = request::open::unused_session_right(row)
        // The rule asks this after the register, which a try leaves empty.
        && approval::refuse_overdue_oral_approval(row, &rule, desk.now).is_ok()
    {
        desk.add_entry_by_dry_run(
            entry(Kind::CarryOut, until, rule.executors),
            build_session_command_for_dry_run(under),
        )?;
    }
    Ok(())
}

/// One entry for all lost items that wait for this person's office. It is overdue from the start, and so stands at the top.
pub(super) fn add_lost_items_entry(desk: &mut Desk<'_>) -> Result<(), Stop> {
    let mut entry = Entry::new(Kind::WriteOffLoss, &"");
    desk.for_each_row(&OPEN_LOSSES, &(), |desk, _, id| {
        let (Some(row), Some(item)) =
            (loss::loss_unless_explained_by_erasure(desk.rows, id)?, ITEMS.read(desk.rows, &id)?)
        else {
            return Ok(());
        };
        let is_signed = row
            .signatures
            .iter()
            .any(|step| step.by == desk.who.id || !desk.has_role(other_approving_office(step.role)));
        if !is_signed && check_rights_over_item(desk.rows, desk.who, id, &item).is_ok() {
            entry.items += 1;
            entry.since = Some(entry.since.map_or(row.found_at, |since| since.min(row.found_at)));
        }
        Ok(())
    })?;
    if entry.items > 0 {
        let concern = msg!("items-lost", count = entry.items);
        desk.add_entry(Entry { due: entry.since, concern, rule: Rule::G1.id().to_owned(), ..entry }, Act::LossWriteOff);
    }
    Ok(())
}

const fn other_approving_office(role: Role) -> Role {
    if matches!(role, Role::Legal) { Role::Head } else { Role::Legal }
}

pub(super) fn add_resume_disposal_entry(desk: &mut Desk<'_>) -> Result<(), Stop> {
    let Some(row) = freeze::current_freeze(desk.rows)? else { return Ok(()) };
    let mut entry = Entry {
        concern: row.frozen_message(),
        due: Some(row.state_at),
        ..Entry::new(Kind::ResumeDisposal, &row.restore)
    };
    if let Some(first) = row.signatures.first() {
        entry = Entry {
            roles: vec![other_approving_office(first.role)],
            ..entry.with_initiator(&first.by, first.at, first.seq)
        };
    }
    desk.add_entry_by_dry_run(entry, ResumeDisposal { restore: row.restore, reason: TYPED.to_owned() }.into())
}

pub(super) fn add_hold_release_entries(desk: &mut Desk<'_>) -> Result<(), Stop> {
    desk.for_each_open_row(&HOLDS, (None, &()), |desk, _, row| {
        let HoldState::Releasing(first, text) = row.state else { return Ok(()) };
        let due = first.at.plus_ms(limits::SECOND_STEP_MS);
        if !two_person::is_first_signature_valid(desk.rows, &first, desk.now)? {
            return Ok(());
        }
        let entry = Entry::new(Kind::ReleaseHold, &row.id).with_initiator(&first.by, first.at, first.seq);
        let roles = offices_yet_to_decide(Act::HoldRelease, first.role);
        let entry = Entry { text, unit: row.unit, items: row.items, due: Some(due), roles, ..entry };
        desk.add_entry_by_dry_run(entry, ReleaseHold { hold: row.id, reason: TYPED.to_owned() }.into())
    })
}

pub(super) fn add_correction_entries(desk: &mut Desk<'_>) -> Result<(), Stop> {
    desk.for_each_open_row(&CORRECTIONS, (None, &()), |desk, _, row| {
        let first = row.proposed;
        let entry = Entry::new(Kind::ApproveCorrection, &row.id).with_initiator(&first.by, first.at, first.seq);
        let entry =
            Entry { text: row.reason, roles: offices_yet_to_decide(Act::CorrectionApprove, first.role), ..entry };
        // It keeps the case's items until somebody withdraws it.
        if let Some(ending) = validity::why_decision_ended(desk.rows, Stage::Incomplete, [&first])?
            && correction::only_lengthens_retention(desk.rows, &row.mistake)?
        {
            desk.add_entry(Entry { concern: ending.message(), ..entry }, Act::CorrectionApprove);
            return Ok(());
        }
        desk.add_entry_by_dry_run(entry, ApproveCorrection { correction: row.id }.into())
    })
}

pub(super) fn add_camera_correction_entries(desk: &mut Desk<'_>) -> Result<(), Stop> {
    desk.for_each_row(&camera::BEGUN.table, &camera::BEGUN.number, |desk, _, (item, device, first)| {
        if !two_person::is_first_signature_valid(desk.rows, &first, desk.now)?
            || ITEMS.read(desk.rows, &item)?.is_none()
        {
            return Ok(());
        }
        let entry = Entry::new(Kind::CorrectCamera, &item).with_initiator(&first.by, first.at, first.seq);
        let due = Some(first.at.plus_ms(limits::SECOND_STEP_MS));
        let roles = offices_yet_to_decide(Act::ItemCorrectCamera, first.role);
        let entry = Entry { text: device.to_string(), due, roles, ..entry };
        desk.add_entry_by_dry_run(entry, CorrectCamera { device, items: vec![item], reason: TYPED.to_owned() }.into())
    })
}

/// One entry for each first signature, with those of its items that are still misfiled.
pub(super) fn add_refiling_entries(desk: &mut Desk<'_>) -> Result<(), Stop> {
    let owners = OwningUnitFinder::default();
    let mut waiting = BTreeMap::new();
    desk.for_each_row(&refiling::BEGUN.table, &refiling::BEGUN.number, |desk, _, (id, to, first)| {
        if two_person::is_first_signature_valid(desk.rows, &first, desk.now)?
            && let Some(item) = ITEMS.read(desk.rows, &id)?.filter(|item| desk.who.covers_unit(&item.description.unit))
            && owners.find_right_unit_if_misfiled(desk.rows, id, &item)?.as_ref() == Some(&to)
        {
            let (.., count) = waiting.entry(first.seq).or_insert((id, to, first, 0));
            *count += 1;
        }
        Ok(())
    })?;
    for (id, to, first, items) in waiting.into_values().take(limits::INBOX_ENTRIES_MAX) {
        let entry = Entry::new(Kind::RefileItems, &to).with_initiator(&first.by, first.at, first.seq);
        let due = Some(first.at.plus_ms(limits::SECOND_STEP_MS));
        let roles = offices_yet_to_decide(Act::RefilingSign, first.role);
        let step = RefileItems { to, items: vec![id], reason: TYPED.to_owned() };
        desk.add_entry_by_dry_run(Entry { items, due, roles, ..entry }, step.into())?;
    }
    Ok(())
}

pub(super) fn add_disposal_entries(desk: &mut Desk<'_>) -> Result<(), Stop> {
    desk.for_each_open_row(&DISPOSALS, (None, &()), |desk, _, row| {
        let batch = row.id;
        let (supervisors, disks, replicas) = Default::default();
        let (kind, roles, step) = match row.state {
            BatchState::Proposed => (Kind::ApproveDisposal, vec![Role::Legal], ApproveDisposal { batch }.into()),
            BatchState::LegalApproved => (Kind::ApproveDisposal, vec![Role::Head], ApproveDisposal { batch }.into()),
            BatchState::Approved => (
                Kind::ExecuteDisposal,
                Vec::new(),
                Box::new(ExecuteDisposal { batch, supervisors, disks, replicas }).into(),
            ),
            BatchState::Executed => (Kind::SignDisposal, Vec::new(), SignDisposal { batch }.into()),
            BatchState::Closed | BatchState::Withdrawn(..) => return Ok(()),
        };
        let entry = Entry::new(kind, &batch).with_initiator(&row.proposer, row.proposed_at, row.seq);
        desk.add_entry_by_dry_run(Entry { text: row.basis, items: row.items.into(), roles, ..entry }, step)
    })
}

pub(super) fn add_removal_entries(desk: &mut Desk<'_>) -> Result<(), Stop> {
    desk.for_each_row(&REMOVALS, &(), |desk, _, row| {
        let removal = row.id;
        let (supervisors, disks, replicas, copies) = Default::default();
        let step = |step| Command::from(StepRemoval { removal, step });
        let (kind, roles, step) = match row.state {
            RemovalState::Proposed => (Kind::ApproveRemoval, vec![Role::Secrecy], step(RemovalStep::Approve)),
            RemovalState::SecrecyApproved => (Kind::ApproveRemoval, vec![Role::Head], step(RemovalStep::Approve)),
            RemovalState::Approved => {
                (Kind::HandOverRemoval, Vec::new(), build_session_command_for_dry_run(SessionRight::Removal(removal)))
            }
            RemovalState::Signed => {
                let execute = ExecuteRemoval { removal, supervisors, disks, replicas, copies };
                (Kind::ExecuteRemoval, Vec::new(), Box::new(execute).into())
            }
            RemovalState::Executed => (Kind::CloseRemoval, Vec::new(), step(RemovalStep::Close)),
            RemovalState::Closed | RemovalState::Withdrawn(..) => return Ok(()),
        };
        // Without its basis: an inbox stands open on a screen all day.
        let entry = Entry::new(kind, &removal).with_initiator(&row.proposer, row.proposed_at, row.seq);
        desk.add_entry_by_dry_run(Entry { items: row.items.into(), roles, ..entry }, step)
    })
}

pub(super) fn add_profile_and_unit_entries(desk: &mut Desk<'_>) -> Result<(), Stop> {
    desk.for_each_row(&PROPOSALS, &(), |desk, _, row| {
        if row.approval.is_some() {
            return Ok(());
        }
        let entry = Entry::new(Kind::ApproveProfile, &row.profile.name).with_initiator(
            &row.proposed_by,
            row.proposed_at,
            row.seq,
        );
        desk.add_entry_by_dry_run(entry, ApproveProfile { profile: row.profile.name, proposal: row.seq }.into())
    })?;
    desk.for_each_row(&UNIT_CHANGES, &(), |desk, _, row| {
        if row.effective_at().is_some() {
            return Ok(());
        }
        let entry =
            Entry::new(Kind::ApproveUnits, &row.seq.0).with_initiator(&row.proposed_by, row.proposed_at, row.seq);
        desk.add_entry_by_dry_run(Entry { text: row.basis, ..entry }, ApproveUnitChange { proposal: row.seq }.into())
    })
}

pub(super) fn add_mandate_entries(desk: &mut Desk<'_>) -> Result<(), Stop> {
    desk.for_each_row(&MANDATES, &(), |desk, key, row| {
        for one in row.mandates {
            let Some(holder) = desk::parse_name_key(key) else { continue };
            if one.state_at(desk.now) != MandateState::Unconfirmed {
                continue;
            }
            let step = ConfirmMandate { holder, mandate: one.seq };
            let entry = Entry::new(Kind::ConfirmMandate, &step.holder).with_initiator(&one.given_by, one.at, one.seq);
            desk.add_entry_by_dry_run(Entry { text: one.document, unit: one.scope.unit, ..entry }, step.into())?;
        }
        Ok(())
    })
}

pub(super) fn add_voter_and_node_entries(desk: &mut Desk<'_>) -> Result<(), Stop> {
    if let Some(row) = voters::waiting_change(desk.rows)? {
        let entry =
            Entry::new(Kind::ApproveVoter, &row.seq.0).with_initiator(&row.proposed_by, row.proposed_at, row.seq);
        let entry = Entry { text: row.reason, ..entry };
        // Its command cannot be tried here: it carries who votes now, which custody does not know.
        let may =
            Act::VoterApprove.roles().iter().any(|role| desk.has_role(*role)) && require_agency_wide(desk.who).is_ok();
        if may && desk.who.id != row.proposed_by {
            desk.add_entry(Entry { needs_signature: true, ..entry }, Act::VoterApprove);
        } else {
            desk.add_waiting_entry(entry, Act::VoterApprove);
        }
    }
    if let Some(row) = rotation::newest_rotation(desk.rows)?.filter(|row| row.state == ClusterKeyRotationState::Waits) {
        let entry = Entry::new(Kind::ApproveKeys, &row.seq.0);
        let entry = Entry { text: row.reason, from: Some(row.proposed_by), seq: Some(row.seq), ..entry };
        desk.add_entry_by_dry_run(entry, ApproveKeys { rotation: row.seq }.into())?;
    }
    desk.for_each_row(&ADMISSIONS, &(), |desk, _, row| {
        if row.end.is_some() {
            return Ok(());
        }
        let entry = Entry::new(Kind::ApproveNode, &row.node).with_initiator(&row.proposed_by, row.proposed_at, row.seq);
        desk.add_entry_by_dry_run(
            entry,
            Box::new(ApproveNode { admission: row.seq, candidate: Candidate::default() }).into(),
        )
    })
}

pub(super) fn add_quarantine_entries(desk: &mut Desk<'_>) -> Result<(), Stop> {
    let query = Query { quarantined: true, ..Query::default() };
    let page = PageRequest {
        cost_max: LIST_COST_MAX / 2,
        ..PageRequest::new(IndexPosition::default(), 4 * limits::INBOX_ENTRIES_MAX)
    };
    let found = search::find_items(desk.rows, desk.who, &query, page)?;
    desk.is_cut = found.next.is_some();
    for card in found.hits.into_iter().map(|hit| hit.card) {
        if !desk.may_continue_else_mark_cut() {
            break;
        }
        let mut entry = Entry {
            text: card.field_texts(Field::Device).collect(),
            ..Entry::new(Kind::ReleaseQuarantine, &card.item)
        };
        if let Some(first) = first_release_signature(desk.rows, card.item)? {
            entry = Entry {
                roles: offices_yet_to_decide(Act::QuarantineRelease, first.role),
                ..entry.with_initiator(&first.by, first.at, first.seq)
            };
        }
        desk.add_entry_by_dry_run(entry, ReleaseQuarantine { item: card.item, reason: TYPED.to_owned() }.into())?;
    }
    Ok(())
}

pub(super) fn add_case_transfer_entries(desk: &mut Desk<'_>) -> Result<(), Stop> {
    desk.for_each_row(&CASE_OFFERS, &(), |desk, _, row| {
        let entry =
            Entry::new(Kind::TakeCase, &row.case).with_initiator(&row.offered.by, row.offered.at, row.offered.seq);
        let entry = Entry { text: row.reason, unit: Some(row.from), items: row.items, ..entry };
        desk.add_entry_by_dry_run(entry, AnswerCase { case: row.case, offer: row.offered.seq, declined: None }.into())
    })
}

pub(super) fn add_case_archiving_entries(desk: &mut Desk<'_>) -> Result<(), Stop> {
    let groups = match desk.who.unit.is_some() && pending::is_table_indexed(desk.rows, CASES.id)? {
        true => search::resolve_units_to_search(desk.rows, desk.who, None)?
            .into_iter()
            .map(|unit| Some(Group::Of(unit)))
            .collect(),
        false => vec![None],
    };
    groups.into_iter().try_for_each(|group| {
        desk.for_each_open_row(&CASES, (group, &()), |desk, _, row| {
            let CaseState::Closed(_, seq) = row.state else { return Ok(()) };
            let entry = Entry::new(Kind::ArchiveCase, &row.id);
            let entry = Entry { text: row.title, unit: Some(row.unit), items: row.items, seq: Some(seq), ..entry };
            desk.add_entry_by_dry_run(
                entry,
                ArchiveCase { case: row.id, date: desk.now, term: Some(CaseFileTerm::Permanent) }.into(),
            )
        })
    })
}

fn build_session_command_for_dry_run(under: SessionRight) -> Command {
    BeginSession { session: SessionId::new(*b"tried, not begun"), under, registered: BTreeMap::new() }.into()
}

/// The offices of an act that have not spoken yet.
fn offices_yet_to_decide(act: Act, spoken: Role) -> Vec<Role> {
    act.roles().iter().copied().filter(|role| *role != spoken).collect()
}
