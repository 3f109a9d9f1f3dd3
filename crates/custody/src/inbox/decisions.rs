//! Matters that take several people, each with the command of its next step.

use std::collections::{BTreeMap, BTreeSet};

use strongroom_profile::{act::Act, inbox::Kind};
use strongroom_types::{Role, Rule, SessionId, limits};

use crate::{
    base::{rules::Rules, step::Stop},
    command::Command,
    disposal::{
        ApproveDisposal, BatchState, DISPOSALS, ExecuteDisposal, SignDisposal,
        removal::{ExecuteRemoval, REMOVALS, RemovalState, RemovalStep, StepRemoval},
    },
    field::owner::OwningUnitFinder,
    inbox::{Desk, Entry, LIST_COST_MAX, TYPED, name_in},
    ingest::{
        camera::{self, CorrectCamera},
        quarantine::{ReleaseQuarantine, first_release},
        refiling::{self, RefileItems},
    },
    item::{
        ITEMS,
        loss::{self, OPEN_LOSSES},
    },
    keeping::transfer::within_item,
    keeping::{
        case::{ArchiveCase, CASES, CaseFileTerm, CaseState},
        correction::{self, ApproveCorrection, CORRECTIONS},
        hold::{HOLDS, HoldState, ReleaseHold},
        transfer::{AnswerCase, CASE_OFFERS},
    },
    organisation::after_restore::ResumeDisposal,
    organisation::{
        admission::{ADMISSIONS, ApproveNode, Candidate},
        proposal::{ApproveProfile, PROPOSALS},
        rotation::{self, ApproveKeys, ClusterKeyRotationState},
        unit_change::{ApproveUnitChange, UNIT_CHANGES},
        voters,
    },
    pending::{self, Group},
    registers::access::whole_agency,
    registers::freeze,
    registers::two_person,
    registers::validity::{self, Stage},
    request::{
        self, ApproveRequest, REQUESTS_DUE, RequestRow, RequestState, RequestStatus,
        approval::{self, AttestPaper, ConfirmOral},
        mandate::{ConfirmMandate, MANDATES},
        session::{BeginSession, SessionRight},
    },
    search::{
        self, PageRequest, Query,
        card::{Field, IndexPosition},
    },
};
use strongroom_types::{msg, rows::Key};

/// Every request that is pending or granted has an end that is still to come, so the others are never read. Nor are
/// the grants that were used. The soonest ends come first. A new request ends last, so if those take half of what the
/// list may read, the rest goes to the newest.
pub(super) fn requests(desk: &mut Desk<'_>) -> Result<(), Stop> {
    let (mut seen, open) = (BTreeSet::new(), pending::requests(desk.rows)?);
    if open.as_ref().is_some_and(BTreeSet::is_empty) {
        return Ok(());
    }
    let (is_indexed, mut is_long) = (pending::is_whole(desk.rows, request::REQUESTS.id)?, false);
    desk.walk(REQUESTS_DUE.id, Vec::new(), &mut |desk, key, _| {
        let (_, id) = request::due_of(key)?;
        let is_open = match &open {
            Some(open) => open.contains(&id),
            None => !is_indexed || pending::lists_request(desk.rows, id)?,
        };
        if is_open && seen.insert(id) {
            request(desk, &request::read(desk.rows, id)?)?;
        }
        is_long = is_indexed && open.is_none() && desk.meter.cost() > super::LIST_COST_MAX / 2;
        Ok(!is_long)
    })?;
    if !is_long {
        return Ok(());
    }
    let newest = pending::OpenTaskKey::new(request::REQUESTS.id, None, &[]).to_bytes();
    desk.walk(pending::PENDING.id, newest, &mut |desk, key, _| {
        if let Some(id) = pending::request_in(key).filter(|id| seen.insert(*id)) {
            request(desk, &request::read(desk.rows, id)?)?;
        }
        Ok(true)
    })
}

pub(super) fn request(desk: &mut Desk<'_>, row: &RequestRow) -> Result<(), Stop> {
    let orals = row.approvals.iter().filter_map(|approval| approval.oral.as_ref());
    let confirm_by = orals.filter(|oral| oral.confirmed.is_none()).map(|oral| oral.confirm_by).min();
    let is_open = match row.state {
        RequestState::Pending => true,
        // Once everything was handed out or shown, further uses are a right and no task.
        RequestState::Approved(until) => {
            desk.now < until && (confirm_by.is_some() || request::open::unused(row).is_some())
        }
        RequestState::Rejected(..)
        | RequestState::Withdrawn(..)
        | RequestState::Revoked(..)
        | RequestState::Lapsed(_) => false,
    };
    if !is_open {
        return Ok(());
    }
    let (request, rule) = (row.id, request::rule_of_row(desk.rows, row)?);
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
    if let Some(due) = confirm_by {
        desk.try_step(entry(Kind::ConfirmOral, due, Vec::new()), ConfirmOral { request }.into())?;
    }
    let standing = request::standing(row, &rule, desk.now);
    if standing == RequestStatus::Pending {
        let (due, open) = (request::decide_by(row, &rule), rule.approvers.open_roles(&request::roles_given(row)));
        desk.try_step(entry(Kind::ApproveRequest, due, open), ApproveRequest { request }.into())?;
        if let Some(paper) = &row.paper {
            desk.try_step(entry(Kind::AttestPaper, due, Vec::new()), AttestPaper { request, paper: paper.seq }.into())?;
        }
    } else if let (RequestStatus::Approved, RequestState::Approved(until)) = (standing, request::state(row, &rule))
        && let Some(under) = request::open::unused(row)
        // The rule asks this after the register, which a try leaves empty.
        && approval::refuse_unconfirmed(row, &rule, desk.now).is_ok()
    {
        desk.try_step(entry(Kind::CarryOut, until, rule.executors), begin(under))?;
    }
    Ok(())
}

/// One entry for all lost items that wait for this person's office. It is overdue from the start, and so stands at the top.
pub(super) fn losses(desk: &mut Desk<'_>) -> Result<(), Stop> {
    let mut entry = Entry::new(Kind::WriteOffLoss, &"");
    desk.each(&OPEN_LOSSES, &(), |desk, _, id| {
        let (Some(row), Some(item)) = (loss::of(desk.rows, id)?, ITEMS.read(desk.rows, &id)?) else {
            return Ok(());
        };
        let is_signed = row.signatures.iter().any(|step| step.by == desk.who.id || !desk.has(other_office(step.role)));
        if !is_signed && within_item(desk.rows, desk.who, id, &item).is_ok() {
            entry.items += 1;
            entry.since = Some(entry.since.map_or(row.found_at, |since| since.min(row.found_at)));
        }
        Ok(())
    })?;
    if entry.items > 0 {
        let concern = msg!("items-lost", count = entry.items);
        desk.add(Entry { due: entry.since, concern, rule: Rule::G1.id().to_owned(), ..entry }, Act::LossWriteOff);
    }
    Ok(())
}

const fn other_office(role: Role) -> Role {
    if matches!(role, Role::Legal) { Role::Head } else { Role::Legal }
}

pub(super) fn frozen(desk: &mut Desk<'_>) -> Result<(), Stop> {
    let Some(row) = freeze::in_force(desk.rows)? else { return Ok(()) };
    let mut entry =
        Entry { concern: row.concern(), due: Some(row.state_at), ..Entry::new(Kind::ResumeDisposal, &row.restore) };
    if let Some(first) = row.signatures.first() {
        entry = Entry { roles: vec![other_office(first.role)], ..entry.begun(&first.by, first.at, first.seq) };
    }
    desk.try_step(entry, ResumeDisposal { restore: row.restore, reason: TYPED.to_owned() }.into())
}

pub(super) fn holds(desk: &mut Desk<'_>) -> Result<(), Stop> {
    desk.each_open(&HOLDS, (None, &()), |desk, _, row| {
        let HoldState::Releasing(first, text) = row.state else { return Ok(()) };
        let due = first.at.plus_ms(limits::SECOND_STEP_MS);
        if !two_person::counts(desk.rows, &first, desk.now)? {
            return Ok(());
        }
        let entry = Entry::new(Kind::ReleaseHold, &row.id).begun(&first.by, first.at, first.seq);
        let roles = others(Act::HoldRelease, first.role);
        let entry = Entry { text, unit: row.unit, items: row.items, due: Some(due), roles, ..entry };
        desk.try_step(entry, ReleaseHold { hold: row.id, reason: TYPED.to_owned() }.into())
    })
}

pub(super) fn corrections(desk: &mut Desk<'_>) -> Result<(), Stop> {
    desk.each_open(&CORRECTIONS, (None, &()), |desk, _, row| {
        let first = row.proposed;
        let entry = Entry::new(Kind::ApproveCorrection, &row.id).begun(&first.by, first.at, first.seq);
        let entry = Entry { text: row.reason, roles: others(Act::CorrectionApprove, first.role), ..entry };
        // It keeps the case's items until somebody withdraws it.
        if let Some(ending) = validity::ending(desk.rows, Stage::Incomplete, [&first])?
            && Rules::read(desk.rows)?.ends_decisions_alike()
            && correction::lengthens(desk.rows, &row.mistake)?
        {
            desk.add(Entry { concern: ending.message(), ..entry }, Act::CorrectionApprove);
            return Ok(());
        }
        desk.try_step(entry, ApproveCorrection { correction: row.id }.into())
    })
}

pub(super) fn cameras(desk: &mut Desk<'_>) -> Result<(), Stop> {
    desk.each(&camera::BEGUN.table, &camera::BEGUN.number, |desk, _, (item, device, first)| {
        if !two_person::counts(desk.rows, &first, desk.now)? || ITEMS.read(desk.rows, &item)?.is_none() {
            return Ok(());
        }
        let entry = Entry::new(Kind::CorrectCamera, &item).begun(&first.by, first.at, first.seq);
        let (due, roles) = (Some(first.at.plus_ms(limits::SECOND_STEP_MS)), others(Act::ItemCorrectCamera, first.role));
        let entry = Entry { text: device.to_string(), due, roles, ..entry };
        desk.try_step(entry, CorrectCamera { device, items: vec![item], reason: TYPED.to_owned() }.into())
    })
}

/// One entry for each first signature, with those of its items that are still misfiled.
pub(super) fn refilings(desk: &mut Desk<'_>) -> Result<(), Stop> {
    let (owners, mut waiting) = (OwningUnitFinder::default(), BTreeMap::new());
    desk.each(&refiling::BEGUN.table, &refiling::BEGUN.number, |desk, _, (id, to, first)| {
        if two_person::counts(desk.rows, &first, desk.now)?
            && let Some(item) = ITEMS.read(desk.rows, &id)?.filter(|item| desk.who.covers(&item.description.unit))
            && owners.misfiled(desk.rows, id, &item)?.as_ref() == Some(&to)
        {
            let (.., count) = waiting.entry(first.seq).or_insert((id, to, first, 0));
            *count += 1;
        }
        Ok(())
    })?;
    for (id, to, first, items) in waiting.into_values().take(limits::INBOX_ENTRIES_MAX) {
        let entry = Entry::new(Kind::RefileItems, &to).begun(&first.by, first.at, first.seq);
        let (due, roles) = (Some(first.at.plus_ms(limits::SECOND_STEP_MS)), others(Act::RefilingSign, first.role));
        let step = RefileItems { to, items: vec![id], reason: TYPED.to_owned() };
        desk.try_step(Entry { items, due, roles, ..entry }, step.into())?;
    }
    Ok(())
}

pub(super) fn disposals(desk: &mut Desk<'_>) -> Result<(), Stop> {
    desk.each_open(&DISPOSALS, (None, &()), |desk, _, row| {
        let (batch, (supervisors, disks, replicas)) = (row.id, Default::default());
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
        let entry = Entry::new(kind, &batch).begun(&row.proposer, row.proposed_at, row.seq);
        desk.try_step(Entry { text: row.basis, items: row.items.into(), roles, ..entry }, step)
    })
}

pub(super) fn removals(desk: &mut Desk<'_>) -> Result<(), Stop> {
    desk.each(&REMOVALS, &(), |desk, _, row| {
        let (removal, (supervisors, disks, replicas, copies)) = (row.id, Default::default());
        let step = |step| Command::from(StepRemoval { removal, step });
        let (kind, roles, step) = match row.state {
            RemovalState::Proposed => (Kind::ApproveRemoval, vec![Role::Secrecy], step(RemovalStep::Approve)),
            RemovalState::SecrecyApproved => (Kind::ApproveRemoval, vec![Role::Head], step(RemovalStep::Approve)),
            RemovalState::Approved => (Kind::HandOverRemoval, Vec::new(), begin(SessionRight::Removal(removal))),
            RemovalState::Signed => {
                let execute = ExecuteRemoval { removal, supervisors, disks, replicas, copies };
                (Kind::ExecuteRemoval, Vec::new(), Box::new(execute).into())
            }
            RemovalState::Executed => (Kind::CloseRemoval, Vec::new(), step(RemovalStep::Close)),
            RemovalState::Closed | RemovalState::Withdrawn(..) => return Ok(()),
        };
        // Without its basis: an inbox stands open on a screen all day.
        let entry = Entry::new(kind, &removal).begun(&row.proposer, row.proposed_at, row.seq);
        desk.try_step(Entry { items: row.items.into(), roles, ..entry }, step)
    })
}

pub(super) fn proposals(desk: &mut Desk<'_>) -> Result<(), Stop> {
    desk.each(&PROPOSALS, &(), |desk, _, row| {
        if row.approval.is_some() {
            return Ok(());
        }
        let entry =
            Entry::new(Kind::ApproveProfile, &row.profile.name).begun(&row.proposed_by, row.proposed_at, row.seq);
        desk.try_step(entry, ApproveProfile { profile: row.profile.name, proposal: row.seq }.into())
    })?;
    desk.each(&UNIT_CHANGES, &(), |desk, _, row| {
        if row.effective_at().is_some() {
            return Ok(());
        }
        let entry = Entry::new(Kind::ApproveUnits, &row.seq.0).begun(&row.proposed_by, row.proposed_at, row.seq);
        desk.try_step(Entry { text: row.basis, ..entry }, ApproveUnitChange { proposal: row.seq }.into())
    })
}

pub(super) fn mandates(desk: &mut Desk<'_>) -> Result<(), Stop> {
    desk.each(&MANDATES, &(), |desk, key, row| {
        for one in row.mandates {
            let Some(holder) = name_in(key).filter(|_| one.state_name(desk.now) == "unconfirmed") else { continue };
            let step = ConfirmMandate { holder, mandate: one.seq };
            let entry = Entry::new(Kind::ConfirmMandate, &step.holder).begun(&one.given_by, one.at, one.seq);
            desk.try_step(Entry { text: one.document, unit: one.scope.unit, ..entry }, step.into())?;
        }
        Ok(())
    })
}

pub(super) fn machines(desk: &mut Desk<'_>) -> Result<(), Stop> {
    if let Some(row) = voters::waiting(desk.rows)? {
        let entry = Entry::new(Kind::ApproveVoter, &row.seq.0).begun(&row.proposed_by, row.proposed_at, row.seq);
        let entry = Entry { text: row.reason, ..entry };
        // Its command cannot be tried here: it carries who votes now, which custody does not know.
        let may = Act::VoterApprove.roles().iter().any(|role| desk.has(*role)) && whole_agency(desk.who).is_ok();
        if may && desk.who.id != row.proposed_by {
            desk.add(Entry { needs_signature: true, ..entry }, Act::VoterApprove);
        } else {
            desk.wait(entry, Act::VoterApprove);
        }
    }
    if let Some(row) = rotation::newest(desk.rows)?.filter(|row| row.state == ClusterKeyRotationState::Waits) {
        let entry = Entry::new(Kind::ApproveKeys, &row.seq.0);
        let entry = Entry { text: row.reason, from: Some(row.proposed_by), seq: Some(row.seq), ..entry };
        desk.try_step(entry, ApproveKeys { rotation: row.seq }.into())?;
    }
    desk.each(&ADMISSIONS, &(), |desk, _, row| {
        if row.end.is_some() {
            return Ok(());
        }
        let entry = Entry::new(Kind::ApproveNode, &row.node).begun(&row.proposed_by, row.proposed_at, row.seq);
        desk.try_step(entry, Box::new(ApproveNode { admission: row.seq, candidate: Candidate::default() }).into())
    })
}

pub(super) fn quarantine(desk: &mut Desk<'_>) -> Result<(), Stop> {
    let query = Query { quarantined: true, ..Query::default() };
    let page = PageRequest {
        cost_max: LIST_COST_MAX / 2,
        ..PageRequest::new(IndexPosition::default(), 4 * limits::INBOX_ENTRIES_MAX)
    };
    let found = search::find(desk.rows, desk.who, &query, page)?;
    desk.is_cut = found.next.is_some();
    for card in found.hits.into_iter().map(|hit| hit.card) {
        if !desk.goes_on() {
            break;
        }
        let mut entry =
            Entry { text: card.texts(Field::Device).collect(), ..Entry::new(Kind::ReleaseQuarantine, &card.item) };
        if let Some(first) = first_release(desk.rows, card.item)? {
            entry = Entry {
                roles: others(Act::QuarantineRelease, first.role),
                ..entry.begun(&first.by, first.at, first.seq)
            };
        }
        desk.try_step(entry, ReleaseQuarantine { item: card.item, reason: TYPED.to_owned() }.into())?;
    }
    Ok(())
}

pub(super) fn transfers(desk: &mut Desk<'_>) -> Result<(), Stop> {
    desk.each(&CASE_OFFERS, &(), |desk, _, row| {
        let entry = Entry::new(Kind::TakeCase, &row.case).begun(&row.offered.by, row.offered.at, row.offered.seq);
        let entry = Entry { text: row.reason, unit: Some(row.from), items: row.items, ..entry };
        desk.try_step(entry, AnswerCase { case: row.case, offer: row.offered.seq, declined: None }.into())
    })
}

pub(super) fn cases(desk: &mut Desk<'_>) -> Result<(), Stop> {
    let groups = match desk.who.unit.is_some() && pending::is_whole(desk.rows, CASES.id)? {
        true => search::units(desk.rows, desk.who, None)?.into_iter().map(|unit| Some(Group::Of(unit))).collect(),
        false => vec![None],
    };
    groups.into_iter().try_for_each(|group| {
        desk.each_open(&CASES, (group, &()), |desk, _, row| {
            let CaseState::Closed(_, seq) = row.state else { return Ok(()) };
            let entry = Entry::new(Kind::ArchiveCase, &row.id);
            let entry = Entry { text: row.title, unit: Some(row.unit), items: row.items, seq: Some(seq), ..entry };
            desk.try_step(
                entry,
                ArchiveCase { case: row.id, date: desk.now, term: Some(CaseFileTerm::Permanent) }.into(),
            )
        })
    })
}

fn begin(under: SessionRight) -> Command {
    BeginSession { session: SessionId::new(*b"tried, not begun"), under, registered: BTreeMap::new() }.into()
}

/// The offices of an act that have not spoken yet.
fn others(act: Act, spoken: Role) -> Vec<Role> {
    act.roles().iter().copied().filter(|role| *role != spoken).collect()
}
