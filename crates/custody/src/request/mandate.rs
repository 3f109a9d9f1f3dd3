//! Mandates 授权: dated rows by which somebody decides requests in an office that is not their own.
//!
//! ```text
//!  appointment   given by security ──confirmed by legal or head──▶ counts from … until ──▶ over
//!  delegation    given by the right's owner ─────────────────────▶ counts from … until ──▶ over
//!                                     └────── revoked, at any time ──────┘
//! ```
//! An **appointment** 主持工作的副职 makes a deputy the head. Security enters it with the number of the document, and
//! it counts when a second person has compared it with the document. Requirements B10 leaves more than one reading
//! open; this is the stricter. A **delegation** 经授权的负责人 lends one's own right for named acts. Neither gives a
//! role: the holder of a mandate must also hold a role that may decide requests. A mandate is never passed on. The
//! article of a request says whether a mandate counts for it.
//!
//! When people leave, the mandates that they hold end, and so do the delegations of their own rights. An appointment
//! that they only entered stands, because its right comes from the document.

use strongroom_profile::{
    act::Act,
    acts::{ActRule, RequestAct},
};
use strongroom_types::states::MandateState;
use strongroom_types::{
    Joint, Message, PrincipalId, ProfileName, Reason, RecordSeq, Refusal, Role, Rule, UnitId, UnixMillis, limits, msg,
    named,
    rows::{RowError, Rows, Table},
};

use crate::{
    base::{
        check::{all_rows, check_required_field, check_text_length},
        record::{Fact, Facts},
        step::{RoleStepRow, Stop},
        subtable::{Number, Subtable},
    },
    registers::{
        access::{self, PRINCIPALS, PrincipalRow, require_different_person, require_within_unit, role_refusal},
        decision::Decision,
        unit::UNITS,
        validity::Step,
    },
    request::{self, RequestRow},
    rulebook::in_force::{newest_profile, profile_of_unit},
};

/// Mandates of a person.
pub const MANDATES: Table<PrincipalId, MandatesRow> = Table::new(90, "mandates");
/// The confirmations of appointments that have left their holder's row.
const PAST_CONFIRMATIONS: Subtable<(PrincipalId, RecordSeq), RoleStepRow> =
    Subtable::new(Number::PastConfirmations, "past_confirmations");

/// The mandates of one person: those that count, wait or are to come. Those that are over go with the next one that is
/// given, and stay in the ledger.
#[derive(Clone, Debug, Default, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub struct MandatesRow {
    /// Oldest first.
    #[n(0)]
    pub mandates: Vec<Mandate>,
}

/// A mandate. Its number is the position of the record that gave it.
#[derive(Clone, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub struct Mandate {
    /// Which of the two.
    #[n(0)]
    pub kind: MandateKind,
    /// The office in which its holder decides.
    #[n(1)]
    pub role: Role,
    #[n(2)]
    pub scope: MandateScope,
    #[n(3)]
    pub from: UnixMillis,
    #[n(4)]
    pub until: UnixMillis,
    /// Number of the document 文号; empty for a delegation without one.
    #[n(5)]
    pub document: String,
    /// The person who gave it; of a delegation, the person whose right it is.
    #[n(6)]
    pub given_by: PrincipalId,
    #[n(7)]
    pub at: UnixMillis,
    #[n(8)]
    pub seq: RecordSeq,
    /// Who compared an appointment with its document.
    #[n(9)]
    pub confirmed: Option<RoleStepRow>,
    /// Who ended it, and why.
    #[n(10)]
    pub revoked: Option<MandateEnd>,
}

named! {
    /// The two kinds of mandate.
    pub enum MandateKind {
        /// 主持工作的副职.
        0 Appointment = "appointment",
        /// 经授权的负责人.
        1 Delegation = "delegation",
    }
}

/// For what a mandate counts.
#[derive(Clone, Debug, Default, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub struct MandateScope {
    /// Acts; none named means every act, which only an appointment has.
    #[n(0)]
    pub acts: Vec<RequestAct>,
    /// Only footage of this unit.
    #[n(1)]
    pub unit: Option<UnitId>,
    /// Only footage under this agency's profile.
    #[n(2)]
    pub profile: Option<ProfileName>,
}

/// The end of a mandate before its time.
#[derive(Clone, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub struct MandateEnd {
    #[n(0)]
    pub by: PrincipalId,
    #[n(1)]
    pub at: UnixMillis,
    #[n(2)]
    pub reason: String,
    #[n(3)]
    pub seq: RecordSeq,
}

/// The mandate that an approval was given under.
#[derive(Clone, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub struct UnderMandate {
    /// Record that gave it.
    #[n(0)]
    pub mandate: RecordSeq,
    /// Which of the two.
    #[n(1)]
    pub kind: MandateKind,
    #[n(2)]
    pub given_by: PrincipalId,
}

#[derive(Clone, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub struct GiveMandate {
    /// Which of the two.
    #[n(0)]
    pub kind: MandateKind,
    #[n(1)]
    pub holder: PrincipalId,
    /// For which office.
    #[n(2)]
    pub role: Role,
    #[n(3)]
    pub scope: MandateScope,
    /// From when; none means at once.
    #[n(4)]
    pub from: Option<UnixMillis>,
    #[n(5)]
    pub until: UnixMillis,
    /// Number of the document.
    #[n(6)]
    pub document: String,
}

/// Says that an appointment is what its document says.
#[derive(Clone, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub struct ConfirmMandate {
    #[n(0)]
    pub holder: PrincipalId,
    /// Record that gave it.
    #[n(1)]
    pub mandate: RecordSeq,
}

/// Ends a mandate before its time.
#[derive(Clone, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub struct RevokeMandate {
    #[n(0)]
    pub holder: PrincipalId,
    /// Record that gave it.
    #[n(1)]
    pub mandate: RecordSeq,
    #[n(2)]
    pub reason: String,
}

impl Mandate {
    /// Where it stands at `now`, as one word.
    #[must_use]
    pub fn state_name(&self, now: UnixMillis) -> &'static str {
        self.state_at(now).name()
    }

    pub(crate) fn state_at(&self, now: UnixMillis) -> MandateState {
        match (&self.revoked, self.kind, &self.confirmed) {
            (Some(_), ..) => MandateState::Revoked,
            _ if now >= self.until => MandateState::Over,
            (None, MandateKind::Appointment, None) => MandateState::Unconfirmed,
            _ if now < self.from => MandateState::ToCome,
            _ => MandateState::InForce,
        }
    }

    /// Whether it is revoked or over at `now`.
    pub(crate) fn has_ended(&self, now: UnixMillis) -> bool {
        matches!(self.state_at(now), MandateState::Revoked | MandateState::Over)
    }

    /// The steps on whose keys it rests.
    pub(crate) fn signing_steps(&self) -> impl Iterator<Item = Step<'_>> {
        [Step { by: &self.given_by, seq: self.seq }].into_iter().chain(self.confirmed.iter().map(Step::from))
    }

    fn to_mandate_reference(&self) -> UnderMandate {
        UnderMandate { mandate: self.seq, kind: self.kind, given_by: self.given_by.clone() }
    }
}

/// The act that giving a mandate is recorded as.
#[must_use]
pub const fn act_for_giving(kind: MandateKind) -> Act {
    match kind {
        MandateKind::Appointment => Act::MandateAppoint,
        MandateKind::Delegation => Act::MandateDelegate,
    }
}

pub(crate) fn give(decision: &mut Decision<'_>, command: &GiveMandate) -> Result<RecordSeq, Stop> {
    let giver = decision.authorize(act_for_giving(command.kind))?;
    let holder = check_and_read_holder(decision.rows, &giver, command)?;
    match command.kind {
        MandateKind::Appointment => check_appointment(command)?,
        MandateKind::Delegation => check_delegation(&giver, command)?,
    }
    check_scope(decision.rows, &giver, &holder, &command.scope)?;
    if command.kind == MandateKind::Delegation {
        refuse_undelegable_right(decision.rows, &holder, command)?;
    }
    let from = check_dates_and_resolve_start(command, decision.wall)?;
    let mut row = MANDATES.read(decision.rows, &holder.id)?.unwrap_or_default();
    remove_ended_mandates(decision, &holder.id, &mut row);
    if row.mandates.len() >= limits::MANDATES_MAX {
        return Err(Refusal::invalid(msg!("mandates-too-many", max = limits::MANDATES_MAX)).into());
    }
    let mandate = Mandate {
        kind: command.kind,
        role: command.role,
        scope: command.scope.clone(),
        from,
        until: command.until,
        document: command.document.clone(),
        given_by: giver.id,
        at: decision.wall,
        seq: decision.next_seq(),
        confirmed: None,
        revoked: None,
    };
    let facts = mandate_facts(&holder.id, &mandate);
    row.mandates.push(mandate);
    MANDATES.write(decision.rows, &holder.id, &row);
    Ok(decision.append_record(act_for_giving(command.kind), RULE, Vec::new(), facts))
}

pub(crate) fn confirm(decision: &mut Decision<'_>, command: &ConfirmMandate) -> Result<RecordSeq, Stop> {
    let who = decision.authorize(Act::MandateConfirm)?;
    let (mut row, at) = find_row_and_index(decision.rows, &command.holder, command.mandate)?;
    let mandate = &mut row.mandates[at];
    let state = mandate.state_at(decision.wall);
    if state != MandateState::Unconfirmed {
        refuse!(
            WrongState,
            Rule::C5,
            wrong_state_message(&command.holder, mandate, state),
            msg!("hint-confirm-only-pending-appointment")
        );
    }
    require_scope_in_reach(&who, &mandate.scope)?;
    require_different_person(&who.id, &mandate.given_by, msg!("appointment-confirmation-same-person"))?;
    require_different_person(&who.id, &command.holder, msg!("appointment-self-confirmation"))?;
    let role = who.role_for(Act::MandateConfirm);
    let facts = facts!(..mandate_facts(&command.holder, mandate), Entry = mandate.seq.0);
    let seq = decision.append_record(Act::MandateConfirm, RULE, Vec::new(), facts);
    mandate.confirmed = Some(RoleStepRow { by: who.id, role, at: decision.wall, seq });
    MANDATES.write(decision.rows, &command.holder, &row);
    Ok(seq)
}

pub(crate) fn revoke(decision: &mut Decision<'_>, command: &RevokeMandate) -> Result<RecordSeq, Stop> {
    let who = decision.authorize(Act::MandateRevoke)?;
    check_required_field(msg!("the-reason"), &command.reason, Rule::G9)?;
    let (row, at) = find_row_and_index(decision.rows, &command.holder, command.mandate)?;
    let mandate = &row.mandates[at];
    let state = mandate.state_at(decision.wall);
    if mandate.has_ended(decision.wall) {
        refuse!(
            WrongState,
            Rule::C5,
            wrong_state_message(&command.holder, mandate, state),
            msg!("hint-no-action-needed")
        );
    }
    check_may_revoke(&who, mandate)?;
    revoke_and_record(decision, (&command.holder, mandate), who.id, &command.reason)
}

/// Ends a mandate, and records that.
pub(crate) fn revoke_and_record(
    decision: &mut Decision<'_>,
    (holder, mandate): (&PrincipalId, &Mandate),
    by: PrincipalId,
    reason: &str,
) -> Result<RecordSeq, Stop> {
    let facts = facts!(..mandate_facts(holder, mandate), Entry = mandate.seq.0, ReasonGiven = reason);
    let seq = decision.append_record(Act::MandateRevoke, RULE, Vec::new(), facts);
    mark_revoked(
        decision.rows,
        holder,
        mandate.seq,
        MandateEnd { by, at: decision.wall, reason: reason.to_owned(), seq },
    )?;
    Ok(seq)
}

/// Makes room in a person's row. Approvals outlast their mandate, so its confirmation is kept for [`mandate_steps_behind_approvals`].
fn remove_ended_mandates(decision: &mut Decision<'_>, holder: &PrincipalId, row: &mut MandatesRow) {
    let now = decision.wall;
    for ended in row.mandates.extract_if(.., |mandate| mandate.has_ended(now)) {
        if let Some(step) = ended.confirmed {
            PAST_CONFIRMATIONS.write(decision.rows, (holder.clone(), ended.seq), &step);
        }
    }
}

/// Who gave and confirmed the mandates under which a request was approved, each with the record. An approval outlasts the end
/// of its mandate, but not a doubt about those people.
pub(crate) fn mandate_steps_behind_approvals(
    rows: &(impl Rows + ?Sized),
    row: &RequestRow,
) -> Result<Vec<(PrincipalId, RecordSeq)>, RowError> {
    let mut steps = Vec::new();
    for approval in &row.approvals {
        let Some(under) = &approval.mandate else { continue };
        steps.push((under.given_by.clone(), under.mandate));
        let held = MANDATES.read(rows, &approval.approver)?.unwrap_or_default().mandates;
        let confirmed = match held.into_iter().find(|mandate| mandate.seq == under.mandate) {
            Some(mandate) => mandate.confirmed,
            None => PAST_CONFIRMATIONS.read(rows, (approval.approver.clone(), under.mandate))?,
        };
        steps.extend(confirmed.map(|step| (step.by, step.seq)));
    }
    Ok(steps)
}

/// The mandates that end when somebody leaves: those that they hold, and delegations of their own rights, each with its
/// holder.
pub(crate) fn mandates_ending_with_leaver(
    rows: &(impl Rows + ?Sized),
    person: &PrincipalId,
    now: UnixMillis,
) -> Result<Vec<(PrincipalId, Mandate)>, Stop> {
    let mut found = Vec::new();
    for holder in all_rows(&PRINCIPALS, rows)? {
        let row = MANDATES.read(rows, &holder.id)?.unwrap_or_default();
        let ends = |mandate: &Mandate| {
            let own = mandate.kind == MandateKind::Delegation && mandate.given_by == *person;
            (holder.id == *person || own) && !mandate.has_ended(now)
        };
        found.extend(row.mandates.into_iter().filter(ends).map(|mandate| (holder.id.clone(), mandate)));
    }
    Ok(found)
}

/// Ends a mandate of `holder`.
pub(crate) fn mark_revoked(
    rows: &mut dyn Rows,
    holder: &PrincipalId,
    mandate: RecordSeq,
    how: MandateEnd,
) -> Result<(), Stop> {
    let (mut row, at) = find_row_and_index(rows, holder, mandate)?;
    row.mandates[at].revoked = Some(how);
    MANDATES.write(rows, holder, &row);
    Ok(())
}

/// The mandate under which `holder` can decide this request in one of the `open` roles, and that role.
/// Refuses with `ROLE_NOT_ALLOWED` or `SAME_PERSON`, where there is one for such a role and it does not count here.
pub(crate) fn usable_mandate(
    rows: &(impl Rows + ?Sized),
    holder: &PrincipalId,
    request: &Asked<'_>,
    open: &[Role],
) -> Result<Option<(Role, UnderMandate)>, Stop> {
    let row = MANDATES.read(rows, holder)?.unwrap_or_default();
    let mut told = None;
    // The newest first: what was given last is what people speak of.
    for mandate in row.mandates.iter().rev().filter(|mandate| open.contains(&mandate.role)) {
        match refuse_inapplicable(rows, holder, mandate, request) {
            Ok(()) => return Ok(Some((mandate.role, mandate.to_mandate_reference()))),
            Err(Stop::Refused(refusal)) => told = told.or(Some(refusal)),
            Err(stop @ Stop::Rows(_)) => return Err(stop),
        }
    }
    told.map_or(Ok(None), |refusal| Err(refusal.into()))
}

/// A request that somebody would decide under a mandate.
pub(crate) struct Asked<'a> {
    pub(crate) row: &'a RequestRow,
    pub(crate) rule: &'a ActRule,
    /// Units of its items.
    pub(crate) units: &'a [UnitId],
    pub(crate) now: UnixMillis,
}

fn refuse_inapplicable(
    rows: &(impl Rows + ?Sized),
    holder: &PrincipalId,
    mandate: &Mandate,
    request: &Asked<'_>,
) -> Result<(), Stop> {
    let named = msg!("the-mandate-of-kind", kind = Message::term(mandate.kind.name()), mandate = mandate.seq, holder);
    let unfit = |why: Message, remedy: Message| -> Result<(), Stop> {
        let message = msg!("mandate-not-applicable", mandate = named, request = request.row.id, reason = why);
        Err(Refusal::new(Reason::RoleNotAllowed, &request.rule.source, message, remedy).into())
    };
    let in_person = msg!("hint-role-decides-in-person", role = Message::term(mandate.role));
    let allowed = match mandate.kind {
        MandateKind::Appointment => request.rule.appointment,
        MandateKind::Delegation => request.rule.delegation,
    };
    if !allowed {
        let article = &request.rule.source.article;
        let says = if article.is_empty() { Message::none() } else { Joint::Colon.join(["", article]) };
        return unfit(
            msg!("mandate-kind-not-allowed", kind = Message::term(mandate.kind.name()), article = says),
            in_person.clone(),
        );
    }
    if mandate.kind == MandateKind::Delegation {
        request::require_different_person(&mandate.given_by, &request.row.requester, msg!("mandate-own-request"))?;
    }
    let state = mandate.state_at(request.now);
    if state != MandateState::InForce {
        let state = Message::term(state.name());
        let dates = msg!("mandate-not-in-force", state, start = mandate.from, end = mandate.until);
        return unfit(dates, in_person.clone());
    }
    let MandateScope { acts, unit, profile } = &mandate.scope;
    if !acts.is_empty() && !acts.contains(&request.row.act) {
        return unfit(msg!("mandate-act-not-covered", act = Message::term(request.row.act.name())), in_person.clone());
    }
    if unit.as_ref().is_some_and(|unit| request.units.iter().any(|of| of != unit))
        || profile.as_ref().is_some_and(|profile| *profile != request.row.profile)
    {
        return unfit(msg!("mandate-footage-not-covered"), in_person.clone());
    }
    if mandate.kind == MandateKind::Delegation && !delegator_still_has_right(rows, mandate, request.units)? {
        return unfit(msg!("mandate-grantor-lost-right", grantor = mandate.given_by), in_person.clone());
    }
    Ok(())
}

/// Whether the person who delegated a right still holds it.
fn delegator_still_has_right(
    rows: &(impl Rows + ?Sized),
    mandate: &Mandate,
    units: &[UnitId],
) -> Result<bool, RowError> {
    let giver = access::read_principal(rows, &mandate.given_by)?;
    Ok(giver.is_some_and(|giver| {
        giver.revoked_at.is_none()
            && giver.roles.contains(&mandate.role)
            && units.iter().all(|unit| giver.covers_unit(unit))
    }))
}

fn check_and_read_holder(
    rows: &(impl Rows + ?Sized),
    giver: &PrincipalRow,
    command: &GiveMandate,
) -> Result<PrincipalRow, Stop> {
    let id = &command.holder;
    let holder =
        access::read_principal(rows, id)?.ok_or_else(|| Refusal::not_found(msg!("the-principal", principal = id)))?;
    require_different_person(&giver.id, id, msg!("mandate-to-self"))?;
    let deciding = Act::RequestApprove.roles();
    if holder.revoked_at.is_some() || !holder.roles.iter().any(|role| deciding.contains(role)) {
        refuse!(
            InvalidArgument,
            RULE,
            msg!("mandate-holder-not-in-charge", person = id),
            msg!("hint-name-person-in-charge")
        );
    }
    if holder.roles.contains(&command.role) {
        return Err(
            Refusal::invalid(msg!("mandate-holder-has-role", person = id, role = Message::term(command.role))).into()
        );
    }
    Ok(holder)
}

/// 主持工作的副职: only the head's office, by a document, for whatever the head decides.
fn check_appointment(command: &GiveMandate) -> Result<(), Refusal> {
    check_required_field(msg!("the-document"), &command.document, RULE)?;
    if command.role != Role::Head || !command.scope.acts.is_empty() {
        return Err(Refusal::invalid(msg!("appointment-scope-invalid")));
    }
    Ok(())
}

/// People can delegate only a right that they hold themselves, and not one that they have under a mandate.
fn check_delegation(giver: &PrincipalRow, command: &GiveMandate) -> Result<(), Refusal> {
    check_text_length(msg!("the-document"), &command.document)?;
    if !Act::MandateDelegate.roles().contains(&command.role) || !giver.roles.contains(&command.role) {
        let what = msg!("to-delegate-role-not-held", role = Message::term(command.role));
        return Err(role_refusal(giver, what.clone(), &[command.role], RULE));
    }
    let acts = &command.scope.acts;
    if acts.is_empty() || acts.iter().enumerate().any(|(at, act)| acts[..at].contains(act)) {
        return Err(Refusal::invalid(msg!("delegation-acts-invalid")));
    }
    Ok(())
}

fn check_scope(
    rows: &(impl Rows + ?Sized),
    giver: &PrincipalRow,
    holder: &PrincipalRow,
    scope: &MandateScope,
) -> Result<(), Stop> {
    if let Some(unit) = &scope.unit {
        UNITS.read(rows, unit)?.ok_or_else(|| Refusal::not_found(msg!("the-unit", unit)))?;
        require_within_unit(holder, unit)?;
    }
    if let Some(profile) = &scope.profile {
        newest_profile(rows, profile)?;
    }
    Ok(require_scope_in_reach(giver, scope)?)
}

/// Refuses to lend a right that no text of the footage in question lets anybody lend: it would be listed as in force, and count for
/// nothing.
fn refuse_undelegable_right(
    rows: &(impl Rows + ?Sized),
    holder: &PrincipalRow,
    command: &GiveMandate,
) -> Result<(), Stop> {
    let profiles = match (&command.scope.profile, &command.scope.unit) {
        (Some(profile), _) => vec![newest_profile(rows, profile)?.1.profile.clone()],
        (None, Some(unit)) => vec![profile_of_unit(rows, unit)?],
        (None, None) => {
            let own = all_rows(&UNITS, rows)?.into_iter().filter(|unit| holder.covers_unit(&unit.id));
            own.map(|unit| profile_of_unit(rows, &unit.id)).collect::<Result<_, _>>()?
        }
    };
    let role = command.role;
    for act in &command.scope.acts {
        let rules = || {
            let rules = profiles.iter().filter_map(|profile| profile.acts.get(act)).flatten();
            rules.filter(move |rule| rule.approvers.roles().contains(&role))
        };
        if rules().any(|rule| rule.delegation) {
            continue;
        }
        let Some(rule) = rules().next() else { continue };
        let alone = rule.approvers.roles().into_iter().filter(|other| rule.approvers.is_satisfied_by(&[*other]));
        let who: Vec<_> =
            if rule.approvers.is_satisfied_by(&[role]) { alone.collect() } else { rule.approvers.roles() };
        let who: Vec<_> = who.into_iter().map(Role::name).collect();
        refuse!(
            RoleNotAllowed,
            &rule.source,
            msg!("delegation-not-allowed", role = Message::term(role), act = Message::term(act.name())),
            msg!("hint-approvers-decide-in-person", approvers = Joint::Or.join_terms(who))
        );
    }
    Ok(())
}

/// Somebody of one unit speaks for that unit only.
fn require_scope_in_reach(who: &PrincipalRow, scope: &MandateScope) -> Result<(), Refusal> {
    match (&who.unit, &scope.unit) {
        (None, _) => Ok(()),
        (Some(_), Some(unit)) => require_within_unit(who, unit),
        (Some(_), None) => access::require_agency_wide(who),
    }
}

/// A mandate cannot begin in the past, and lasts a year at most. After that it must be given again.
fn check_dates_and_resolve_start(command: &GiveMandate, now: UnixMillis) -> Result<UnixMillis, Refusal> {
    let from = command.from.unwrap_or(now);
    let wrong = |message: Message, remedy: Message| Err(Refusal::new(Reason::InvalidArgument, RULE, message, remedy));
    if from < now {
        return wrong(msg!("mandate-start-in-past", start = from), msg!("hint-omit-term-start"));
    }
    if command.until <= from || command.until.ms_since(from) > limits::MANDATE_MS_MAX {
        let message = msg!("mandate-duration-invalid", start = from, end = command.until);
        return wrong(message, msg!("hint-renew-mandate-at-end"));
    }
    Ok(from)
}

/// A delegation is taken back by whose right it is; legal, head and security end any mandate.
fn check_may_revoke(who: &PrincipalRow, mandate: &Mandate) -> Result<(), Refusal> {
    require_scope_in_reach(who, &mandate.scope)?;
    let offices = [Role::Legal, Role::Head, Role::Security];
    if who.id == mandate.given_by || who.roles.iter().any(|role| offices.contains(role)) {
        return Ok(());
    }
    refuse!(
        NotYourStep,
        Rule::C5,
        msg!(
            "mandate-given-by-other",
            kind = Message::term(mandate.kind.name()),
            mandate = mandate.seq,
            grantor = mandate.given_by
        ),
        msg!("hint-who-can-revoke-mandate", grantor = mandate.given_by)
    )
}

fn find_row_and_index(
    rows: &(impl Rows + ?Sized),
    holder: &PrincipalId,
    mandate: RecordSeq,
) -> Result<(MandatesRow, usize), Stop> {
    let row = MANDATES.read(rows, holder)?.unwrap_or_default();
    let at = row.mandates.iter().position(|own| own.seq == mandate);
    let at = at.ok_or_else(|| Refusal::not_found(msg!("the-mandate", mandate, holder)))?;
    Ok((row, at))
}

/// A mandate is a dated row with a scope, whatever the text that it is used under: that one says whether it counts.
fn wrong_state_message(holder: &PrincipalId, mandate: &Mandate, state: MandateState) -> Message {
    let kind = Message::term(mandate.kind.name());
    let state = Message::term(state.name());
    msg!("mandate-wrong-state", kind, mandate = mandate.seq, holder, state)
}

const RULE: Rule = Rule::C5;

fn mandate_facts(holder: &PrincipalId, mandate: &Mandate) -> Facts {
    let mut facts = facts!(
        Principal = holder.as_str(),
        Role = mandate.role.name(),
        From = mandate.from,
        ValidUntil = mandate.until
    );
    let MandateScope { acts, unit, profile } = &mandate.scope;
    if !acts.is_empty() {
        facts.insert(Fact::RequestAct, acts.iter().map(|act| act.name()).collect::<Vec<_>>().join(" ").into());
    }
    facts.extend(Fact::Unit.pair_with_value_if_some(unit.as_ref()));
    facts.extend(Fact::Profile.pair_with_value_if_some(profile.as_ref()));
    if !mandate.document.is_empty() {
        facts.insert(Fact::Document, mandate.document.as_str().into());
    }
    facts
}
