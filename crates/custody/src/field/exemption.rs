//! Exemptions 免录: why there is lawfully no recording of an activity, on what basis, and who agreed. Consent that was
//! late, or given by somebody to themselves, is accepted as a finding, and the head of the unit is told (R-000-16).

use strongroom_profile::{Profile, act::Act, parts::NamedOfficial};
use strongroom_types::{
    ActivityId, Cite, ItemId, Joint, Message, PrincipalId, RecordSeq, Refusal, UnitId, UnixMillis, limits, msg, named,
    rows::Table,
};

use crate::{
    base::{
        check::{check_text_length, refuse_future_time, require_text},
        cluster::newest_first_key,
        record::Fact,
        step::Stop,
    },
    field::{
        activity::{
            self, ACTIVITIES,
            row::{ActivityRow, FiledStatement, Moment},
        },
        device::add_findings_fact,
        notice_list,
    },
    keeping::paper,
    registers::decision::Decision,
    rulebook::in_force,
};

/// The finding of an exemption, and of its activity, until the work record is filed.
pub const WORK_RECORD_MISSING: &str = "WORK_RECORD_MISSING";

/// Exemptions of a unit, newest first.
pub const EXEMPTIONS: Table<(UnitId, u64), ExemptionRow> = Table::new(53, "exemptions");

named! {
    /// Office of the person who agreed that nothing was recorded (R-000-16, R-004-8).
    pub enum ConsentOffice {
        /// 现场负责人.
        0 OnScene = "on_scene",
        /// 办案部门领导.
        1 CaseUnit = "case_unit",
    }
}

/// An exemption, numbered by its record.
#[derive(Clone, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub struct ExemptionRow {
    #[n(0)]
    pub activity: ActivityId,
    // Field 1 held a cause from a fixed list. Profiles list causes now; the number must not be used again.
    /// Reason in the caller's own words.
    #[n(2)]
    pub text: String,
    #[n(3)]
    pub legal_basis: String,
    #[n(4)]
    pub consented_by: String,
    #[n(5)]
    pub consent_office: ConsentOffice,
    #[n(6)]
    pub consented_at: UnixMillis,
    /// 工作记录.
    #[n(7)]
    pub work_record: Option<ItemId>,
    #[n(8)]
    pub reported_to: String,
    #[n(9)]
    pub by: PrincipalId,
    #[n(10)]
    pub at: UnixMillis,
    #[n(11)]
    pub seq: RecordSeq,
    /// Consent that was late, or given by somebody to themselves.
    #[n(12)]
    pub findings: Vec<String>,
    /// Statements that were added later.
    #[n(13)]
    pub filed: Vec<FiledStatement>,
    /// Code of a reason that the profile lists.
    #[n(14)]
    pub cause: String,
    /// Words of the regulation for that reason.
    #[n(15)]
    pub cause_words: String,
}

impl ExemptionRow {
    /// Whether the work record is there. Until then people are reminded of it (R-002-7).
    #[must_use]
    pub fn has_work_record(&self) -> bool {
        self.work_record.is_some() || !self.filed.is_empty()
    }
}

/// Records why there is lawfully no recording.
#[derive(Clone, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub struct RecordExemption {
    #[n(0)]
    pub activity: ActivityId,
    // Field 1 held a cause from a fixed list. Profiles list causes now; the number must not be used again.
    /// Reason in the caller's own words.
    #[n(2)]
    pub text: String,
    #[n(3)]
    pub legal_basis: String,
    #[n(4)]
    pub consented_by: String,
    #[n(5)]
    pub consent_office: ConsentOffice,
    #[n(6)]
    pub consented_at: UnixMillis,
    #[n(7)]
    pub work_record: Option<ItemId>,
    #[n(8)]
    pub reported_to: String,
    /// Code of a reason that the profile lists.
    #[n(9)]
    pub cause: String,
}

pub(crate) fn record_exemption(decision: &mut Decision<'_>, command: &RecordExemption) -> Result<RecordSeq, Stop> {
    let who = decision.authorize(Act::ActivityExempt)?;
    let mut activity = activity::read_if_in_callers_unit(decision, &who, &command.activity)?;
    let profile = in_force::profile_of_unit(&*decision.rows, &activity.unit)?;
    let cause_words = check_fields_and_cause(&profile, command)?;
    refuse_future_time(command.consented_at, decision.wall)?;
    activity::check_room_for_record(
        &activity.exemptions,
        limits::ACTIVITY_EXEMPTIONS_MAX,
        Message::term("exemptions"),
    )?;
    if let Some(work_record) = command.work_record {
        activity::check_statement_item(decision, &activity, work_record)?;
        paper::link_to_activity(decision.rows, work_record, &activity.id);
    }
    let findings = findings_for_exemption(command, &activity, &who.id, decision.wall);
    // One notice for each exemption is enough: it names the first finding, and the row has all of them.
    if let Some(finding) = findings.first() {
        notice_list::add_notice(decision, &activity.unit, finding, Some(&command.activity), None)?;
    }
    let mut facts = activity::activity_facts(&activity.id, &activity.unit);
    facts.insert(Fact::Cause, command.cause.as_str().into());
    facts.insert(Fact::ReasonGiven, command.text.as_str().into());
    facts.insert(Fact::LegalBasis, command.legal_basis.as_str().into());
    facts.insert(Fact::ConsentedBy, command.consented_by.as_str().into());
    facts.insert(Fact::Role, command.consent_office.name().into());
    facts.insert(Fact::At, command.consented_at.into());
    facts.insert(Fact::ReportedTo, command.reported_to.as_str().into());
    add_findings_fact(&mut facts, &findings);
    let items = command.work_record.into_iter().collect();
    let seq = decision.append_record(Act::ActivityExempt, profile.exemption_citation(), items, facts);
    let row = ExemptionRow {
        activity: command.activity.clone(),
        text: command.text.clone(),
        legal_basis: command.legal_basis.clone(),
        consented_by: command.consented_by.clone(),
        consent_office: command.consent_office,
        consented_at: command.consented_at,
        work_record: command.work_record,
        reported_to: command.reported_to.clone(),
        by: who.id,
        at: decision.wall,
        seq,
        findings,
        filed: Vec::new(),
        cause: command.cause.clone(),
        cause_words,
    };
    EXEMPTIONS.write(decision.rows, &(activity.unit.clone(), newest_first_key(seq.0)), &row);
    activity.exemptions.push(seq);
    ACTIVITIES.write(decision.rows, &command.activity, &activity);
    Ok(seq)
}

/// Checks that the regulation lists the reason, and that everything it asks for is filled in. Gives its words for the
/// reason. If a regulation has no exemptions, every one is refused.
fn check_fields_and_cause(profile: &Profile, command: &RecordExemption) -> Result<String, Refusal> {
    let rule = profile.exemption_citation();
    let Some(asked) = &profile.exemption else {
        refuse!(
            InvalidArgument,
            rule,
            msg!("exemption-not-allowed", profile = profile.name),
            msg!("hint-record-as-interruption")
        );
    };
    let Some(reason) = asked.reasons.iter().find(|reason| reason.code == command.cause) else {
        let known: Vec<_> = asked.reasons.iter().map(|reason| format!("{} {}", reason.code, reason.words)).collect();
        refuse!(
            InvalidArgument,
            rule,
            msg!("exemption-cause-unknown", profile = profile.name, cause = Message::quoted(&command.cause)),
            msg!("hint-choose-one-of", choices = Joint::Semicolon.join_terms(known))
        );
    };
    require_text(msg!("the-reason"), &command.text, rule)?;
    check_text_length(msg!("the-exemption-legal-basis"), &command.legal_basis)?;
    if asked.required.iter().any(|field| field.name == "legal_basis") {
        require_text(msg!("the-exemption-legal-basis"), &command.legal_basis, rule)?;
    }
    require_official_named(Message::term("consented-by"), &command.consented_by, &asked.consent, rule)?;
    // A work record that comes later says then to whom it was reported.
    let reported: &[NamedOfficial] = if command.work_record.is_some() { asked.report_to.as_slice() } else { &[] };
    require_official_named(Message::term("reported-to"), &command.reported_to, reported, rule)?;
    Ok(reason.words.clone())
}

/// Refuses an empty name of somebody, where the text says who it is.
fn require_official_named(what: Message, name: &str, people: &[NamedOfficial], rule: Cite<'_>) -> Result<(), Refusal> {
    check_text_length(what.clone(), name)?;
    if people.is_empty() || !name.trim().is_empty() {
        return Ok(());
    }
    let people: Vec<_> = people.iter().map(|person| person.words.as_str()).collect();
    let remedy = msg!("hint-exemption-prescribed-people", people = people.join(" / "));
    refuse!(FieldMissing, rule, msg!("input-empty", input = what), remedy)
}

fn findings_for_exemption(
    command: &RecordExemption,
    activity: &ActivityRow,
    by: &PrincipalId,
    now: UnixMillis,
) -> Vec<String> {
    let mut findings = Vec::new();
    let ended = activity.newest_time_for(Moment::ActivityEnded);
    if ended.is_some_and(|ended| now > ended || command.consented_at > ended) {
        findings.push("EXEMPTION_LATE".to_owned());
    }
    let recorder = activity.officers.first().map(|officer| officer.name.as_str());
    if command.consented_by == by.as_str() || recorder == Some(command.consented_by.as_str()) {
        findings.push("EXEMPTION_SELF_CONSENTED".to_owned());
    }
    findings
}
