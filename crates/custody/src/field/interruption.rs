//! Interruptions 中断记录: why recording stopped, and what explains it. The gap itself is open until a record covers it.

use strongroom_profile::{
    Profile,
    act::Act,
    parts::{CodeWithWords, InterruptionRule},
};
use strongroom_types::{
    ActivityId, Cite, ItemId, Joint, Message, PrincipalId, Reason, RecordSeq, Refusal, Role, UnitId, UnixMillis,
    limits, msg,
    rows::{Rows, Table},
};

use crate::{
    base::{
        check::{check_text_length, refuse_future_time, require_text},
        cluster::newest_first_key,
        record::{Fact, Facts},
        step::Stop,
    },
    field::{
        activity::{
            self, ACTIVITIES,
            row::{ActivityRow, FiledStatement},
        },
        exemption::{EXEMPTIONS, ExemptionRow},
        gaps::{GAP_TOLERANCE_MS, RecordedSpan},
    },
    keeping::paper,
    registers::{access::PRINCIPALS, decision::Decision},
    rulebook::in_force,
};

/// Interruption records of a unit, newest first.
pub const INTERRUPTIONS: Table<(UnitId, u64), InterruptionRow> = Table::new(52, "interruptions");

/// A cause that no regulation lists 等客观原因: it must be described in words.
const OTHER: &str = "other";

/// A profile's requirements of an interruption. If it says nothing, R-000-13 and R-001-10 apply together.
struct Asked {
    profile: Profile,
}

impl Asked {
    const fn stated_rule(&self) -> Option<&InterruptionRule> {
        self.profile.interruption.as_ref()
    }

    fn rule_to_cite(&self) -> Cite<'_> {
        self.profile.interruption_citation()
    }

    /// Whether the regulation accepts this cause without an explanation (R-000-12).
    fn is_cause_self_explaining(&self, cause: &str) -> bool {
        self.stated_rule().is_some_and(|stated| find_cause(&stated.gaps, cause).is_some())
    }

    fn accepts_voice_note(&self) -> bool {
        self.stated_rule().is_none_or(|stated| stated.voice_note)
    }

    fn accepts_statement(&self) -> bool {
        self.stated_rule().is_none_or(|stated| stated.statement)
    }

    /// To whom it is reported, in the words of the regulation; none if nobody is told.
    fn report_recipient_title(&self) -> Option<&str> {
        self.stated_rule().map_or(Some("WHOM"), |stated| stated.report_to.as_ref().map(|person| person.words.as_str()))
    }

    /// Who keeps the report, in the same way.
    fn report_custodian_title(&self) -> Option<&str> {
        self.stated_rule()
            .map_or(Some("CUSTODIAN"), |stated| stated.kept_by.as_ref().map(|person| person.words.as_str()))
    }

    /// The regulation's words for this cause. If it lists no causes, any cause is accepted, and there are no words.
    fn look_up_cause_words_or_refuse(&self, cause: &str) -> Result<String, Refusal> {
        let Some(stated) = self.stated_rule() else { return Ok(String::new()) };
        if let Some(code) = find_cause(&stated.causes, cause).or_else(|| find_cause(&stated.gaps, cause)) {
            return Ok(code.words.clone());
        }
        let known = stated.causes.iter().chain(&stated.gaps);
        let known: Vec<_> = known.map(|known| format!("{} {}", known.code, known.words)).collect();
        Err(Refusal::new(
            Reason::InvalidArgument,
            self.rule_to_cite(),
            msg!("interruption-cause-unknown", profile = self.profile.name, cause = Message::quoted(cause)),
            msg!("hint-choose-one-of", choices = Joint::Semicolon.join_terms(known)),
        ))
    }

    fn unexplained_refusal(&self, what: Message) -> Refusal {
        let voice = msg!("the-voice-note-option");
        let report = self
            .report_recipient_title()
            .map_or_else(Message::none, |whom| msg!("the-reported-to-option", recipient = Message::term(whom)));
        let written = msg!("the-statement-option", report_option = report);
        let keeper = self
            .report_custodian_title()
            .map_or_else(Message::none, |keeper| msg!("the-kept-by-option", custodian = Message::term(keeper)));
        let give = match (self.accepts_voice_note(), self.accepts_statement()) {
            (true, true) => msg!("the-voice-note-or-statement", voice_note = voice, statement = written),
            (true, false) => voice,
            (false, _) => written,
        };
        Refusal::new(
            Reason::StatementMissing,
            self.rule_to_cite(),
            msg!("interruption-not-explained", problem = what),
            msg!("hint-explain-interruption", options = give, custodian_option = keeper),
        )
    }
}

fn find_cause<'a>(codes: &'a [CodeWithWords], cause: &str) -> Option<&'a CodeWithWords> {
    codes.iter().find(|code| code.code == cause)
}

/// The officer says why, on the recording that resumed.
#[derive(Clone, Copy, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub struct VoiceNote {
    #[n(0)]
    pub item: ItemId,
    /// From the start of the item.
    #[n(1)]
    pub offset_ms: u64,
}

/// An interruption, numbered by its record.
#[derive(Clone, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub struct InterruptionRow {
    #[n(0)]
    pub activity: ActivityId,
    /// When recording stopped.
    #[n(1)]
    pub from: UnixMillis,
    /// When recording resumed, or the activity ended.
    #[n(2)]
    pub to: UnixMillis,
    // Field 3 held a cause from a fixed list. Profiles list causes now; the number must not be used again.
    /// Cause in the caller's own words.
    #[n(4)]
    pub text: String,
    #[n(5)]
    pub voice_note: Option<VoiceNote>,
    #[n(6)]
    pub statement: Option<ItemId>,
    #[n(7)]
    pub reported_to: String,
    /// Custodian who keeps the report (R-001-10).
    #[n(8)]
    pub kept_by: Option<PrincipalId>,
    #[n(9)]
    pub by: PrincipalId,
    #[n(10)]
    pub at: UnixMillis,
    #[n(11)]
    pub seq: RecordSeq,
    /// Statements that were added later.
    #[n(12)]
    pub filed: Vec<FiledStatement>,
    /// Code of a cause that the profile lists.
    #[n(13)]
    pub cause: String,
    /// Words of the regulation for that cause.
    #[n(14)]
    pub cause_words: String,
}

#[derive(Clone, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub struct RecordInterruption {
    #[n(0)]
    pub activity: ActivityId,
    /// When recording stopped.
    #[n(1)]
    pub from: UnixMillis,
    /// When recording resumed, or the activity ended.
    #[n(2)]
    pub to: UnixMillis,
    // Field 3 held a cause from a fixed list. Profiles list causes now; the number must not be used again.
    /// Cause in the caller's own words.
    #[n(4)]
    pub text: String,
    #[n(5)]
    pub voice_note: Option<VoiceNote>,
    #[n(6)]
    pub statement: Option<ItemId>,
    #[n(7)]
    pub reported_to: String,
    /// Custodian who keeps the report.
    #[n(8)]
    pub kept_by: Option<PrincipalId>,
    /// Code of a cause that the profile lists.
    #[n(9)]
    pub cause: String,
}

impl RecordInterruption {
    /// Items that it names, each once.
    #[must_use]
    pub fn referenced_items(&self) -> Vec<ItemId> {
        let mut items: Vec<_> = self.statement.into_iter().chain(self.voice_note.map(|note| note.item)).collect();
        items.dedup();
        items
    }
}

/// Records an interruption if everything that it needs is given. Until then the gap stays open.
pub(crate) fn record_interruption(
    decision: &mut Decision<'_>,
    command: &RecordInterruption,
) -> Result<RecordSeq, Stop> {
    let who = decision.authorize(Act::ActivityInterruption)?;
    let mut activity = activity::read_if_in_callers_unit(decision, &who, &command.activity)?;
    check_text_length(Message::term("reported-to"), &command.reported_to)?;
    if command.to <= command.from {
        return Err(Refusal::invalid(msg!("interruption-times-reversed")).into());
    }
    refuse_future_time(command.to, decision.wall)?;
    let asked = Asked { profile: in_force::profile_of_unit(&*decision.rows, &activity.unit)? };
    require_text(msg!("the-interruption-cause"), &command.cause, asked.rule_to_cite())?;
    check_text_length(msg!("the-interruption-cause"), &command.cause)?;
    let cause_words = asked.look_up_cause_words_or_refuse(&command.cause)?;
    if command.cause == OTHER || cause_words.is_empty() {
        require_text(msg!("the-interruption-cause-description"), &command.text, asked.rule_to_cite())?;
    }
    check_text_length(msg!("the-interruption-text"), &command.text)?;
    activity::check_room_for_record(
        &activity.interruptions,
        limits::ACTIVITY_INTERRUPTIONS_MAX,
        Message::term("interruptions"),
    )?;
    if let Some(statement) = command.statement {
        activity::check_statement_item(decision, &activity, statement)?;
    }
    if let Some(keeper) = &command.kept_by {
        check_is_custodian(decision, &asked, keeper)?;
    }
    if !asked.is_cause_self_explaining(&command.cause) {
        check_explanation(decision, &asked, &activity, command)?;
    }
    // An item that is also the voice note is a recording, and no paper.
    if let Some(statement) = command.statement.filter(|item| command.voice_note.is_none_or(|note| note.item != *item)) {
        paper::link_to_activity(decision.rows, statement, &activity.id);
    }
    let facts = interruption_facts(command, &activity);
    let seq =
        decision.append_record(Act::ActivityInterruption, asked.rule_to_cite(), command.referenced_items(), facts);
    let row = InterruptionRow {
        activity: command.activity.clone(),
        from: command.from,
        to: command.to,
        text: command.text.clone(),
        voice_note: command.voice_note,
        statement: command.statement,
        reported_to: command.reported_to.clone(),
        kept_by: command.kept_by.clone(),
        by: who.id,
        at: decision.wall,
        seq,
        filed: Vec::new(),
        cause: command.cause.clone(),
        cause_words,
    };
    INTERRUPTIONS.write(decision.rows, &(activity.unit.clone(), newest_first_key(seq.0)), &row);
    activity.interruptions.push(seq);
    ACTIVITIES.write(decision.rows, &command.activity, &activity);
    Ok(seq)
}

fn check_is_custodian(decision: &Decision<'_>, asked: &Asked, id: &PrincipalId) -> Result<(), Stop> {
    let row = PRINCIPALS.read(&*decision.rows, id)?;
    if row.is_some_and(|row| row.roles.contains(&Role::Custodian) && row.revoked_at.is_none()) {
        return Ok(());
    }
    refuse!(
        InvalidArgument,
        asked.rule_to_cite(),
        msg!("interruption-keeper-not-custodian", person = id),
        msg!("hint-name-report-custodian")
    )
}

/// An interruption is explained by a voice note on the recording that resumed, if the regulation accepts one. Else it
/// needs a written statement and a report; if recording never resumed, a custodian must keep the report (R-001-10).
fn check_explanation(
    decision: &Decision<'_>,
    asked: &Asked,
    activity: &ActivityRow,
    command: &RecordInterruption,
) -> Result<(), Stop> {
    if let Some(note) = command.voice_note {
        check_voice_note(decision, asked, activity, command, note)?;
        if asked.accepts_voice_note() {
            return Ok(());
        }
    }
    let refuse = |what| Err(asked.unexplained_refusal(what).into());
    match (asked.accepts_voice_note(), asked.accepts_statement()) {
        (true, false) => return refuse(msg!("interruption-voice-note-missing")),
        (true, true) if command.statement.is_none() => {
            return refuse(msg!("interruption-explanation-missing"));
        }
        (false, true) if command.statement.is_none() => {
            return refuse(msg!("interruption-statement-missing"));
        }
        (_, _) => {}
    }
    if asked.report_recipient_title().is_some() && command.reported_to.trim().is_empty() {
        return refuse(msg!("interruption-report-recipient-missing"));
    }
    if asked.report_custodian_title().is_some()
        && command.kept_by.is_none()
        && !has_recording_resumed(decision, activity, command.to)?
    {
        return refuse(msg!("interruption-report-custodian-missing"));
    }
    Ok(())
}

fn check_voice_note(
    decision: &Decision<'_>,
    asked: &Asked,
    activity: &ActivityRow,
    command: &RecordInterruption,
    note: VoiceNote,
) -> Result<(), Stop> {
    let recording = activity::recorded_span_of_item(&*decision.rows, activity, note.item)?.ok_or_else(|| {
        Refusal::new(
            Reason::InvalidArgument,
            asked.rule_to_cite(),
            msg!("voice-note-outside-activity", item = note.item, activity = activity.id),
            msg!("hint-attach-item-to-activity"),
        )
    })?;
    let length_ms = u64::try_from(recording.end.ms_since(recording.start)).unwrap_or(0);
    if recording.end <= command.to || note.offset_ms > length_ms {
        refuse!(
            InvalidArgument,
            asked.rule_to_cite(),
            msg!("voice-note-outside-recording"),
            msg!("hint-locate-voice-note")
        );
    }
    Ok(())
}

/// Whether anything was recorded after `at`.
fn has_recording_resumed(decision: &Decision<'_>, activity: &ActivityRow, at: UnixMillis) -> Result<bool, Stop> {
    let recordings = activity::read_attached_items(&*decision.rows, activity)?;
    let begins_after = |recording: &RecordedSpan| recording.start.plus_ms(GAP_TOLERANCE_MS) >= at;
    Ok(recordings.timed.iter().any(begins_after))
}

fn interruption_facts(command: &RecordInterruption, activity: &ActivityRow) -> Facts {
    let mut facts = activity::activity_facts(&activity.id, &activity.unit);
    facts.insert(Fact::From, command.from.into());
    facts.insert(Fact::To, command.to.into());
    facts.insert(Fact::Cause, command.cause.as_str().into());
    facts.insert(Fact::ReasonGiven, command.text.as_str().into());
    facts.insert(Fact::ReportedTo, command.reported_to.as_str().into());
    if let Some(note) = command.voice_note {
        facts.insert(Fact::VoiceNoteMs, note.offset_ms.into());
    }
    facts.extend(Fact::KeptBy.pair_with_value_if_some(command.kept_by.as_ref()));
    facts
}

/// Interruptions and exemptions of an activity, oldest first.
pub fn read_interruptions_and_exemptions(
    rows: &(impl Rows + ?Sized),
    activity: &ActivityRow,
) -> Result<(Vec<InterruptionRow>, Vec<ExemptionRow>), Stop> {
    let key = |seq: &RecordSeq| (activity.unit.clone(), newest_first_key(seq.0));
    let mut interruptions = Vec::new();
    let mut exemptions = Vec::new();
    for seq in &activity.interruptions {
        interruptions.extend(INTERRUPTIONS.read(rows, &key(seq))?);
    }
    for seq in &activity.exemptions {
        exemptions.extend(EXEMPTIONS.read(rows, &key(seq))?);
    }
    Ok((interruptions, exemptions))
}
