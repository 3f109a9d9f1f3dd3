//! Approvals of requests that do not come from the approver's own hand (requirements B10): a signed form that one person files
//! and another attests to having seen, and an oral approval in urgent cases that legal enters with a witness.
//!
//! Both count as the approval of the named person, and only where the article of the request allows them. Requester,
//! named approver and executor are three people. As at a desk, the requester may file the signed form, and the executor
//! may attest to it. An oral approval takes two more people: the one who enters it and the witness. The head is told
//! each time. An oral approval must be confirmed within a day. After that, nothing more is handed out under it until it
//! is confirmed, and the delay stays a finding.

use strongroom_profile::{act::Act, acts::ActRule};
use strongroom_types::{
    ItemId, Message, PrincipalId, Reason, RecordSeq, Refusal, RequestId, Role, Rule, UnixMillis, limits, msg,
    rows::{Rows, Table},
};

use crate::{
    base::{
        check::check_required_field,
        record::{Fact, Facts},
        step::{RoleStepRow, Stop},
    },
    field::notice_list,
    item::{read_sealed, refuse_quarantined},
    keeping::{self, paper},
    registers::{
        access::{self, PrincipalRow, require_within_unit, role_refusal},
        decision::Decision,
        freeze::FREEZE,
        validity::Step,
    },
    request::{
        self, REQUESTS_DUE, RequestRow,
        mandate::{MandateKind, UnderMandate},
        require_different_person,
    },
};

/// The request that a signed form speaks for.
pub const PAPER_FORMS: Table<ItemId, RequestId> = Table::new(92, "paper_forms");

/// An approval that was given.
#[derive(Clone, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub struct ApprovalRow {
    #[n(0)]
    pub approver: PrincipalId,
    #[n(1)]
    pub role: Role,
    #[n(2)]
    pub at: UnixMillis,
    #[n(3)]
    pub seq: RecordSeq,
    /// Under which mandate, where the role is not the approver's own.
    #[n(4)]
    pub mandate: Option<UnderMandate>,
    /// On which paper, where it was signed.
    #[n(5)]
    pub paper: Option<PaperApproval>,
    /// How it was said, where it was.
    #[n(6)]
    pub oral: Option<OralApproval>,
    /// The restrictions that each item had when the approver signed in person. Rows of rules before version 7 lack them.
    #[n(7)]
    pub known: Option<Vec<(ItemId, RecordSeq)>>,
}

/// A signed form that somebody attested.
#[derive(Clone, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub struct PaperApproval {
    #[n(0)]
    pub form: ItemId,
    #[n(1)]
    pub filed_by: PrincipalId,
    /// Who attests to having seen it.
    #[n(2)]
    pub attested_by: PrincipalId,
}

#[derive(Clone, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub struct OralApproval {
    #[n(0)]
    pub entered_by: PrincipalId,
    /// The second person who heard it.
    #[n(1)]
    pub witness: PrincipalId,
    #[n(2)]
    pub said_at: UnixMillis,
    /// Why it could not wait.
    #[n(3)]
    pub reason: String,
    /// By when it has to be confirmed.
    #[n(4)]
    pub confirm_by: UnixMillis,
    #[n(5)]
    pub confirmed: Option<RoleStepRow>,
}

/// A signed form that waits for its attestation. Its number is the position of the record that filed it.
#[derive(Clone, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub struct PaperRow {
    #[n(0)]
    pub form: ItemId,
    /// Who signed it.
    #[n(1)]
    pub approver: PrincipalId,
    #[n(2)]
    pub filed_by: PrincipalId,
    #[n(3)]
    pub at: UnixMillis,
    #[n(4)]
    pub seq: RecordSeq,
}

/// Files a signed form.
#[derive(Clone, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub struct FilePaper {
    #[n(0)]
    pub request: RequestId,
    #[n(1)]
    pub form: ItemId,
    /// Who signed it.
    #[n(2)]
    pub approver: PrincipalId,
}

/// Attests to having seen a signed form.
#[derive(Clone, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub struct AttestPaper {
    #[n(0)]
    pub request: RequestId,
    /// Record that filed the form.
    #[n(1)]
    pub paper: RecordSeq,
}

#[derive(Clone, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub struct EnterOral {
    #[n(0)]
    pub request: RequestId,
    #[n(1)]
    pub approver: PrincipalId,
    /// The second person who heard it.
    #[n(2)]
    pub witness: PrincipalId,
    #[n(3)]
    pub said_at: UnixMillis,
    /// Why it could not wait.
    #[n(4)]
    pub reason: String,
}

#[derive(Clone, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub struct ConfirmOral {
    #[n(0)]
    pub request: RequestId,
}

impl ApprovalRow {
    /// Everybody who took a step of it.
    #[must_use]
    pub fn participants(&self) -> Vec<&PrincipalId> {
        let paper = self.paper.iter().flat_map(|paper| [&paper.filed_by, &paper.attested_by]);
        self.deciders().into_iter().chain(paper).collect()
    }

    /// The people who gave, lent, entered or heard it. A person who only filed or attested to a signed form is not one
    /// of them, and so may hand out what it grants, as people at a desk do.
    #[must_use]
    pub fn deciders(&self) -> Vec<&PrincipalId> {
        let oral = self.oral.iter().flat_map(|oral| [&oral.entered_by, &oral.witness]);
        std::iter::once(&self.approver).chain(self.delegator()).chain(oral).collect()
    }

    /// The steps on whose keys it rests. If one of those keys was stolen, the approval may be forged.
    pub(crate) fn signing_steps(&self) -> impl Iterator<Item = Step<'_>> {
        let step = |by| Step { by, seq: self.seq };
        let attester = self.paper.as_ref().map(|paper| step(&paper.attested_by));
        let oral =
            self.oral.as_ref().map(|oral| oral.confirmed.as_ref().map_or_else(|| step(&oral.entered_by), Step::from));
        std::iter::once(&self.approver).chain(self.delegator()).map(step).chain(attester).chain(oral)
    }

    /// Whose right it was given in, where that was delegated.
    #[must_use]
    pub fn delegator(&self) -> Option<&PrincipalId> {
        self.mandate.as_ref().filter(|under| under.kind == MandateKind::Delegation).map(|under| &under.given_by)
    }

    /// The confirmation that an oral approval still lacks, with the person who can give it.
    #[must_use]
    pub fn describe_missing_confirmation(&self) -> Option<Message> {
        let oral = self.oral.as_ref().filter(|oral| oral.confirmed.is_none())?;
        Some(msg!("the-oral-approval-confirmation", approver = self.approver, deadline = oral.confirm_by))
    }

    pub(crate) fn add_facts(&self, act: Act, facts: &mut Facts) {
        facts.insert(Fact::Role, self.role.name().into());
        if act != Act::RequestApprove {
            facts.insert(Fact::Principal, self.approver.as_str().into());
        }
        if let Some(under) = &self.mandate {
            facts.insert(Fact::Mandate, under.mandate.0.into());
            facts.insert(Fact::Basis, format!("{} by {}", under.kind.name(), under.given_by).into());
        }
        if let Some(oral) = &self.oral {
            facts.insert(Fact::Witness, oral.witness.as_str().into());
            facts.insert(Fact::At, oral.said_at.into());
            facts.insert(Fact::ReasonGiven, oral.reason.as_str().into());
            facts.insert(Fact::ConfirmBy, oral.confirm_by.into());
        }
    }
}

pub(crate) fn file_paper_approval(decision: &mut Decision<'_>, command: &FilePaper) -> Result<RequestRow, Stop> {
    let who = decision.authorize(Act::PaperFile)?;
    decision.note_item(command.form);
    let (mut row, rule) = request::read_pending(decision, command.request)?;
    require_method_allowed(rule.paper, msg!("paper-approval-not-accepted"), &rule)?;
    request::check_rights_over_items(decision, &who, &row)?;
    let approver = require_active_person(decision.rows, &command.approver)?;
    // The requester may file the signed form, because another person attests to it.
    require_different_person(&who.id, &approver.id, msg!("paper-filer-is-approver"))?;
    // The named person must be able to approve. This is checked now, so that nobody attests in vain, and again at the
    // attestation.
    request::check_approver(decision, &approver, &row)?;
    let office = request::deciding_office(decision, &approver, &row, &rule)?;
    check_signed_form(decision, &who, &row, command.form)?;
    refuse_if_restored_or_restricted(decision, &row)?;
    let seq = decision.next_seq();
    let filed_by = who.id;
    let at = decision.wall;
    row.paper = Some(PaperRow { form: command.form, approver: approver.id, filed_by, at, seq });
    request::add_history_step(decision, &mut row, Act::PaperFile);
    request::write(decision.rows, &row);
    paper::link_to_items(decision.rows, command.form, &row.items);
    let facts = facts!(..request::request_facts(&row), Principal = &command.approver, Role = office.role.name());
    let items = row.items.iter().copied().chain([command.form]).collect();
    decision.append_record(Act::PaperFile, &rule.source.rule, items, facts);
    Ok(row)
}

pub(crate) fn attest_paper_approval(decision: &mut Decision<'_>, command: &AttestPaper) -> Result<RequestRow, Stop> {
    let who = decision.authorize(Act::PaperAttest)?;
    let (mut row, rule) = request::read_pending(decision, command.request)?;
    let paper = row.paper.take().filter(|paper| paper.seq == command.paper).ok_or_else(|| {
        let message = msg!("paper-not-pending", paper = command.paper, request = command.request);
        let remedy = msg!("hint-show-or-file-paper");
        Refusal::new(Reason::WrongState, Rule::C5, message, remedy)
    })?;
    request::check_rights_over_items(decision, &who, &row)?;
    let approver = require_active_person(decision.rows, &paper.approver)?;
    require_different_person(&who.id, &paper.filed_by, msg!("paper-attest-same-person"))?;
    require_different_people(
        &[(&who.id, Message::term("attests")), (&approver.id, msg!("to-have-signed-paper"))],
        &row,
    )?;
    request::check_approver(decision, &approver, &row)?;
    let office = request::deciding_office(decision, &approver, &row, &rule)?;
    check_signed_form(decision, &who, &row, paper.form)?;
    refuse_if_restored_or_restricted(decision, &row)?;
    PAPER_FORMS.write(decision.rows, &paper.form, &row.id);
    notify_unit_heads(decision, &row, "PAPER_APPROVAL")?;
    let approval = ApprovalRow {
        approver: approver.id,
        role: office.role,
        at: decision.wall,
        seq: decision.next_seq(),
        mandate: office.mandate,
        paper: Some(PaperApproval { form: paper.form, filed_by: paper.filed_by, attested_by: who.id }),
        oral: None,
        known: None,
    };
    request::add_approval_and_grant_if_complete(decision, &mut row, &rule, Act::PaperAttest, approval)?;
    Ok(row)
}

pub(crate) fn enter_oral_approval(decision: &mut Decision<'_>, command: &EnterOral) -> Result<RequestRow, Stop> {
    let who = decision.authorize(Act::OralEnter)?;
    let (mut row, rule) = request::read_pending(decision, command.request)?;
    require_method_allowed(rule.urgent_oral, msg!("oral-approval-not-accepted"), &rule)?;
    check_required_field(msg!("the-reason"), &command.reason, &rule.source)?;
    check_oral_approval_time(command.said_at, &row, decision.wall)?;
    request::check_rights_over_items(decision, &who, &row)?;
    let approver = require_active_person(decision.rows, &command.approver)?;
    let witness = require_active_person(decision.rows, &command.witness)?;
    require_different_people(
        &[
            (&who.id, msg!("to-enter-oral-approval")),
            (&witness.id, msg!("to-have-witnessed-oral-approval")),
            (&approver.id, msg!("to-have-given-oral-approval")),
        ],
        &row,
    )?;
    request::check_approver(decision, &approver, &row)?;
    let office = request::deciding_office(decision, &approver, &row, &rule)?;
    refuse_if_restored_or_restricted(decision, &row)?;
    let confirm_by = command.said_at.plus_ms(limits::ORAL_CONFIRM_MS);
    REQUESTS_DUE.write(decision.rows, &(confirm_by, row.id), &());
    notify_unit_heads(decision, &row, "ORAL_APPROVAL")?;
    let approval = ApprovalRow {
        approver: approver.id,
        role: office.role,
        at: decision.wall,
        seq: decision.next_seq(),
        mandate: office.mandate,
        paper: None,
        oral: Some(OralApproval {
            entered_by: who.id,
            witness: witness.id,
            said_at: command.said_at,
            reason: command.reason.clone(),
            confirm_by,
            confirmed: None,
        }),
        known: None,
    };
    request::add_approval_and_grant_if_complete(decision, &mut row, &rule, Act::OralEnter, approval)?;
    Ok(row)
}

/// Confirms an oral approval. The approver does this, or the head. A late confirmation counts too, but stays a finding.
pub(crate) fn confirm_oral_approval(decision: &mut Decision<'_>, command: &ConfirmOral) -> Result<RequestRow, Stop> {
    let who = decision.authorize(Act::OralConfirm)?;
    let mut row = request::read_and_note_items(decision, command.request)?;
    let rule = request::act_rule_of_request(&*decision.rows, &row)?;
    request::check_rights_over_items(decision, &who, &row)?;
    let waits = |approval: &ApprovalRow| approval.oral.as_ref().is_some_and(|oral| oral.confirmed.is_none());
    let own = row.approvals.iter().position(|approval| waits(approval) && approval.approver == who.id);
    let Some(at) = own.or_else(|| row.approvals.iter().position(waits)) else {
        let message = msg!("oral-approval-not-pending", request = row.id);
        refuse!(WrongState, Rule::C5, message, msg!("hint-no-action-needed"));
    };
    if own.is_none() {
        check_head_may_confirm(&who, &row, &row.approvals[at], &rule)?;
    }
    let seq = decision.next_seq();
    let approval = &mut row.approvals[at];
    let confirmed = RoleStepRow { by: who.id, role: approval.role, at: decision.wall, seq };
    let mut late = false;
    if let Some(oral) = &mut approval.oral {
        late = decision.wall >= oral.confirm_by;
        oral.confirmed = Some(confirmed);
    }
    let mut facts = facts!(..request::request_facts(&row), Principal = row.approvals[at].approver.as_str());
    if late {
        facts.insert(Fact::Finding, "ORAL_CONFIRMED_LATE".into());
    }
    request::add_history_step(decision, &mut row, Act::OralConfirm);
    request::write(decision.rows, &row);
    decision.append_record(Act::OralConfirm, &rule.source.rule, row.items.clone(), facts);
    Ok(row)
}

/// The head confirms in place of the approver, and must have had no part in the request or the approval.
fn check_head_may_confirm(
    who: &PrincipalRow,
    row: &RequestRow,
    approval: &ApprovalRow,
    rule: &ActRule,
) -> Result<(), Refusal> {
    if !who.roles.contains(&Role::Head) {
        let what = msg!("to-confirm-oral-approval", approver = approval.approver, request = row.id);
        return Err(role_refusal(who, what.clone(), &[Role::Head], &rule.source));
    }
    require_different_person(&who.id, &row.requester, msg!("oral-confirmation-by-requester"))?;
    for person in approval.participants() {
        require_different_person(&who.id, person, msg!("oral-confirmation-by-participant"))?;
    }
    Ok(())
}

/// Records that an oral approval was not confirmed in time, if it is one that came due.
pub(crate) fn record_if_overdue(
    decision: &mut Decision<'_>,
    row: &mut RequestRow,
    rule: &ActRule,
    due: UnixMillis,
) -> Result<(), Stop> {
    let late = |oral: &OralApproval| oral.confirmed.is_none() && oral.confirm_by == due;
    let Some(approval) = row.approvals.iter().find(|approval| approval.oral.as_ref().is_some_and(late)) else {
        return Ok(());
    };
    let facts =
        facts!(..request::request_facts(row), Principal = approval.approver.as_str(), Finding = "ORAL_UNCONFIRMED");
    notify_unit_heads(decision, row, "ORAL_UNCONFIRMED")?;
    request::add_history_step(decision, row, Act::OralOverdue);
    request::write(decision.rows, row);
    decision.append_record(Act::OralOverdue, &rule.source.rule, row.items.clone(), facts);
    Ok(())
}

/// Refuses to hand anything out while what was said is not confirmed and its day is over.
pub(crate) fn refuse_overdue_oral_approval(row: &RequestRow, rule: &ActRule, now: UnixMillis) -> Result<(), Refusal> {
    let late = |oral: &OralApproval| oral.confirmed.is_none() && now >= oral.confirm_by;
    let Some(approval) = row.approvals.iter().find(|approval| approval.oral.as_ref().is_some_and(late)) else {
        return Ok(());
    };
    refuse!(
        ApprovalMissing,
        &rule.source,
        msg!("oral-approval-confirmation-overdue", request = row.id, approver = approval.approver),
        msg!("hint-confirm-oral-approval", approver = approval.approver)
    )
}

/// Nobody here knows when a paper was signed or a word was said. So neither counts if a restore or a restriction has come
/// since the submission.
fn refuse_if_restored_or_restricted(decision: &Decision<'_>, row: &RequestRow) -> Result<(), Stop> {
    let rows = &*decision.rows;
    let remedy = msg!("hint-approve-in-person-or-resubmit");
    if let Some(freeze) = FREEZE.read(rows, &())?.filter(|freeze| row.submission_seq() < freeze.restore) {
        refuse!(
            ApprovalMissing,
            Rule::C5,
            msg!("approval-may-predate-restore", request = row.id, record = freeze.restore),
            remedy
        );
    }
    for item in &row.items {
        if let Some(record) = keeping::protection_in_effect(rows, *item)?
            .find_restriction_after_decision(*item, row.submission_knowledge_cutoff())
        {
            refuse!(
                Restricted,
                Rule::C5,
                msg!("approval-may-predate-restriction", item, record, request = row.id),
                remedy
            );
        }
    }
    Ok(())
}

fn require_method_allowed(allowed: bool, what: Message, rule: &ActRule) -> Result<(), Refusal> {
    if allowed {
        return Ok(());
    }
    refuse!(
        ApprovalMissing,
        &rule.source,
        msg!("approval-method-not-in-profile", problem = what),
        msg!("hint-approve-in-person", approvers = rule.approvers)
    )
}

/// Each of these people takes their one step: none of them asked, or had a part in an approval before.
fn require_different_people(people: &[(&PrincipalId, Message)], row: &RequestRow) -> Result<(), Refusal> {
    for (at, (who, step)) in people.iter().enumerate() {
        for (other, their) in &people[..at] {
            require_different_person(who, other, msg!("approval-steps-same-person", other_step = their, step))?;
        }
        require_different_person(who, &row.requester, msg!("approval-step-by-requester", step))?;
        for other in row.approvals.iter().flat_map(ApprovalRow::participants) {
            require_different_person(who, other, msg!("approval-step-by-earlier-participant", step))?;
        }
    }
    Ok(())
}

/// A person who is named: registered, with access that has not ended.
fn require_active_person(rows: &(impl Rows + ?Sized), id: &PrincipalId) -> Result<PrincipalRow, Stop> {
    let row =
        access::read_principal(rows, id)?.ok_or_else(|| Refusal::not_found(msg!("the-principal", principal = id)))?;
    match row.revoked_at {
        None => Ok(row),
        Some(at) => refuse!(
            PrincipalRevoked,
            Rule::C5,
            msg!("principal-access-ended", principal = id, time = at),
            msg!("hint-name-active-person")
        ),
    }
}

/// The form is a sealed item of its own, and it speaks for one request only.
fn check_signed_form(decision: &Decision<'_>, who: &PrincipalRow, row: &RequestRow, form: ItemId) -> Result<(), Stop> {
    if row.items.contains(&form) {
        return Err(Refusal::invalid(msg!("paper-is-requested-item", item = form)).into());
    }
    let item = read_sealed(&*decision.rows, form)?;
    require_within_unit(who, &item.description.unit)?;
    refuse_quarantined(form, &item)?;
    if item.description.derived.is_some() {
        return Err(Refusal::invalid(msg!("paper-is-derived-item", item = form)).into());
    }
    match PAPER_FORMS.read(&*decision.rows, &form)? {
        Some(other) if other != row.id => refuse!(
            AlreadyExists,
            Rule::C5,
            msg!("paper-filed-for-other-request", form, request = other),
            msg!("hint-one-form-per-request")
        ),
        Some(_) | None => Ok(()),
    }
}

/// An oral approval is given after the request was submitted, and less than a day ago.
fn check_oral_approval_time(said_at: UnixMillis, row: &RequestRow, now: UnixMillis) -> Result<(), Refusal> {
    if said_at >= row.submitted_at && said_at <= now && now.ms_since(said_at) < limits::ORAL_CONFIRM_MS {
        return Ok(());
    }
    Err(Refusal::invalid(msg!("oral-approval-time-invalid", time = said_at)))
}

fn notify_unit_heads(decision: &mut Decision<'_>, row: &RequestRow, finding: &str) -> Result<(), Stop> {
    for unit in request::units_of_items(&*decision.rows, row)? {
        notice_list::add_request_notice(decision, &unit, finding, row.id)?;
    }
    Ok(())
}
