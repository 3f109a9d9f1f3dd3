//! Decisions that take two people, in their two forms.
//!
//! ```text
//!  a proposal    propose ──▶ waits ──approve(another person)──▶ approved
//!                              └──withdraw──▶ withdrawn
//!  two offices   one signs ──▶ waits ──another person signs the same, for the other office──▶ decided
//! ```
//! A new proposal implements `Proposal` for its row, and its three rules call `propose`, `approve` and
//! `withdraw`. A new decision of legal and the head keeps a list of signatures and calls `sign`.
//!
//! The first check that fails gives the refusal, and refusals are recorded. So the order of the checks here is fixed.

use strongroom_profile::act::Act;
use strongroom_types::{
    Message, PrincipalId, RecordSeq, Refusal, Role, Rule, UnixMillis, msg,
    rows::{RowError, Rows, Table},
};

use crate::{
    base::{
        check::{check_required_field, join_names},
        clock,
        cluster::newest_first_key,
        record::Facts,
        step::{RoleStepRow, Stop},
    },
    registers::{
        access::{PrincipalRow, require_different_person, role_refusal},
        decision::Decision,
        validity::{self, Stage, Step},
    },
};

/// The two offices that most decisions about keeping and erasing take.
pub(crate) const LEGAL_AND_HEAD: [Role; 2] = [Role::Legal, Role::Head];

/// The rule that every [`Proposal`] rests on.
const RULE: Rule = Rule::C3;

/// The row of a proposal about the whole cluster. The record that proposed it is its number.
pub(crate) trait Proposal: minicbor::Encode<()> + for<'b> minicbor::Decode<'b, ()> {
    /// Newest first: the key is [`newest_first_key`] of the proposal's record.
    const TABLE: Table<u64, Self>;
    /// Whether a withdrawal without a reason is refused before the proposal is looked up.
    const CHECKS_REASON_FIRST: bool = false;

    /// Names the proposal of this record in a refusal.
    fn name(seq: RecordSeq) -> Message;

    /// Its record, and the person who proposed it.
    fn proposed(&self) -> (RecordSeq, &PrincipalId);

    /// Refuses to approve or withdraw it, if it is past that step.
    fn check_open(&self, act: Act) -> Result<(), Stop>;

    /// Notes the approval or the withdrawal.
    fn close(&mut self, end: ProposalOutcome);

    /// The facts that each of its records has.
    fn facts(&self) -> Facts;
}

/// The approval or withdrawal of a proposal.
#[derive(Clone, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub struct ProposalOutcome {
    #[n(0)]
    pub by: PrincipalId,
    #[n(1)]
    pub at: UnixMillis,
    #[n(2)]
    pub seq: RecordSeq,
    /// Reason of the withdrawal; none if it was approved.
    #[n(3)]
    pub withdrawn: Option<String>,
}

/// An approved version can be withdrawn for this long, in compliance time.
const WITHDRAWABLE_MS: i64 = 24 * 3600 * 1000;

/// Approval of a proposed version of a profile, or of a change of units.
#[derive(Clone, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub struct ProposalApproval {
    #[n(0)]
    pub approver: PrincipalId,
    #[n(1)]
    pub role: Role,
    #[n(2)]
    pub at: UnixMillis,
    #[n(3)]
    pub seq: RecordSeq,
    /// Compliance time at which it takes effect.
    #[n(4)]
    pub effective_at: UnixMillis,
}

impl ProposalApproval {
    pub(crate) const fn as_signing_step(&self) -> Step<'_> {
        Step { by: &self.approver, seq: self.seq }
    }
}

/// Whether a first signature that lapses can still be followed by the second.
pub fn is_first_signature_valid(
    rows: &(impl Rows + ?Sized),
    first: &RoleStepRow,
    now: UnixMillis,
) -> Result<bool, RowError> {
    Ok(first.may_still_take_second_step(now) && validity::is_step_still_valid(rows, Stage::Incomplete, first)?)
}

/// The first signature, if it [`is_first_signature_valid`].
pub fn valid_first_signature(
    rows: &dyn Rows,
    first: Option<RoleStepRow>,
    now: UnixMillis,
) -> Result<Option<RoleStepRow>, RowError> {
    first.map_or(Ok(None), |first| Ok(is_first_signature_valid(rows, &first, now)?.then_some(first)))
}

/// Drops a first signature that no longer counts, so that the next one is the first again.
pub(crate) fn drop_void_first_signature(rows: &dyn Rows, signatures: &mut Vec<RoleStepRow>) -> Result<(), RowError> {
    if let [first] = &signatures[..]
        && !validity::is_step_still_valid(rows, Stage::Incomplete, first)?
    {
        signatures.clear();
    }
    Ok(())
}

/// The proposal of this record, or `NOT_FOUND`.
pub(crate) fn read_proposal<P: Proposal>(rows: &(impl Rows + ?Sized), seq: RecordSeq) -> Result<P, Stop> {
    P::TABLE.read(rows, &newest_first_key(seq.0))?.ok_or_else(|| Refusal::not_found(P::name(seq)).into())
}

/// Takes the first step. `draft` checks the command, and makes the row and further facts for the proposer.
pub(crate) fn propose<P: Proposal>(
    decision: &mut Decision<'_>,
    act: Act,
    draft: impl FnOnce(&Decision<'_>, PrincipalId) -> Result<(P, Facts), Stop>,
) -> Result<RecordSeq, Stop> {
    let by = decision.authorize_agency_wide(act)?;
    let (row, more) = draft(decision, by.id)?;
    Ok(save_and_record_step(decision, act, &row, more))
}

/// Takes the second step. `check` refuses a proposal that has become impossible, and gives further facts.
pub(crate) fn approve<P: Proposal>(
    decision: &mut Decision<'_>,
    act: Act,
    seq: RecordSeq,
    same_person: Message,
    check: impl FnOnce(&P) -> Result<Facts, Stop>,
) -> Result<RecordSeq, Stop> {
    let by = decision.authorize_agency_wide(act)?;
    let mut row: P = read_proposal(&*decision.rows, seq)?;
    row.check_open(act)?;
    require_different_person(&by.id, row.proposed().1, same_person)?;
    validity::refuse_ended_decision(&*decision.rows, Stage::Incomplete, [Step { by: row.proposed().1, seq }])?;
    let more = facts!(..check(&row)?, Proposal = &seq);
    row.close(ProposalOutcome { by: by.id, at: decision.wall, seq: decision.next_seq(), withdrawn: None });
    Ok(save_and_record_step(decision, act, &row, more))
}

/// Ends a proposal without effect. One person is enough.
pub(crate) fn withdraw<P: Proposal>(
    decision: &mut Decision<'_>,
    act: Act,
    seq: RecordSeq,
    reason: &str,
) -> Result<RecordSeq, Stop> {
    let by = decision.authorize_agency_wide(act)?;
    let given = check_required_field(msg!("the-reason"), reason, RULE);
    if P::CHECKS_REASON_FIRST {
        given.clone()?;
    }
    let mut row: P = read_proposal(&*decision.rows, seq)?;
    row.check_open(act)?;
    given?;
    row.close(ProposalOutcome {
        by: by.id,
        at: decision.wall,
        seq: decision.next_seq(),
        withdrawn: Some(reason.to_owned()),
    });
    Ok(save_and_record_step(decision, act, &row, facts!(Proposal = &seq, ReasonGiven = reason)))
}

/// Writes the row and appends the record of the step. A fact in `more` replaces the row's own.
pub(crate) fn save_and_record_step<P: Proposal>(
    decision: &mut Decision<'_>,
    act: Act,
    row: &P,
    more: Facts,
) -> RecordSeq {
    P::TABLE.write(decision.rows, &newest_first_key(row.proposed().0.0), row);
    decision.append_record(act, RULE, Vec::new(), row.facts().into_iter().chain(more).collect())
}

/// Approves something that takes effect only when the time for withdrawing it is over.
pub(crate) fn build_delayed_approval(
    decision: &Decision<'_>,
    (by, act): (PrincipalRow, Act),
    proposal: Step<'_>,
    same_person: Message,
) -> Result<ProposalApproval, Stop> {
    require_different_person(&by.id, proposal.by, same_person)?;
    validity::refuse_ended_decision(&*decision.rows, Stage::Incomplete, [proposal])?;
    let role = by.role_for(act);
    let effective_at = clock::read(&*decision.rows)?.t.plus_ms(WITHDRAWABLE_MS);
    Ok(ProposalApproval { approver: by.id, role, at: decision.wall, seq: decision.next_seq(), effective_at })
}

/// The step of one of `offices`. After a first step, it must be another person's, in another office.
///
/// `no_office` makes the refusal of a person who holds none of the offices that are still open, which it is given.
pub(crate) fn check_and_build_next_office_step(
    decision: &Decision<'_>,
    by: &PrincipalRow,
    (offices, first): (&[Role], Option<&RoleStepRow>),
    same_person: Message,
    no_office: impl FnOnce(&[Role]) -> Refusal,
) -> Result<RoleStepRow, Refusal> {
    if let Some(first) = first {
        require_different_person(&by.id, &first.by, same_person)?;
    }
    let open: Vec<_> = offices_yet_to_sign(offices, first).collect();
    let role = open.iter().find(|role| by.roles.contains(role)).ok_or_else(|| no_office(&open))?;
    Ok(decision.new_role_step(&by.id, *role))
}

/// A step that any of `offices` may take. Ask only after authorizing an act that no other role has.
pub(crate) fn new_step_in_any_office(decision: &Decision<'_>, by: &PrincipalRow, offices: &[Role]) -> RoleStepRow {
    let role = offices.iter().find(|role| by.roles.contains(role)).expect("the table lets only these offices in");
    decision.new_role_step(&by.id, *role)
}

/// The offices that can still sign after this first step.
pub(crate) fn offices_yet_to_sign(offices: &[Role], first: Option<&RoleStepRow>) -> impl Iterator<Item = Role> {
    offices.iter().copied().filter(move |role| first.is_none_or(|first| first.role != *role))
}

/// Adds a signature under a decision of legal and the head. With the second, the facts name both people.
pub(crate) fn add_legal_or_head_signature(
    decision: &Decision<'_>,
    by: &PrincipalRow,
    signatures: &mut Vec<RoleStepRow>,
) -> Result<Facts, Stop> {
    drop_void_first_signature(&*decision.rows, signatures)?;
    let offices = (&LEGAL_AND_HEAD[..], signatures.first());
    let same_person = msg!("decision-needs-legal-and-head");
    let no_office = |open: &[Role]| role_refusal(by, msg!("to-sign-for-other-office"), open, Rule::C5);
    signatures.push(check_and_build_next_office_step(decision, by, offices, same_person, no_office)?);
    Ok(match &signatures[..] {
        [first, second] => facts!(DecidedBy = join_names(&[first.by.clone(), second.by.clone()])),
        _ => Facts::new(),
    })
}
