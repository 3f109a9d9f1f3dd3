//! The commands that open and correct an activity and attach items to it. [`crate::field::activity`] has the tables
//! and the lookups.

use std::collections::BTreeMap;

use strongroom_profile::{Profile, act::Act, topic::Topic, words::check_label_name};
use strongroom_types::{
    ActivityId, Cite, Joint, Message, RecordSeq, Refusal, Rule, UnixMillis, limits, msg, rows::Rows,
};

use crate::{
    base::{
        check::{self, check_text_length, refuse_future_time, require_text},
        cluster::newest_first_key,
        names,
        record::Fact,
        step::Stop,
    },
    field::{
        activity::{
            ACTIVITIES, ACTIVITIES_BY_UNIT, activity_facts, check_below_limit, item_times, late_recording_finding,
            read_if_in_callers_unit,
            row::{ActivityRow, CorrectedField, Correction, DELAY_TO_CONFIRM, Document, GivenTime, Officer, Phase},
            was_item_in_activity_unit,
        },
        delay,
        device::add_findings_fact,
        long_term, notice_list,
    },
    item::{ItemRow, read_sealed, refuse_quarantined},
    keeping::shared::{ACTIVITIES_BY_ITEM, ACTIVITY_ITEMS, ActivityAttachmentRow, Detachment},
    registers::{access::require_within_unit, decision::Decision, unit},
    rulebook::in_force::{profile_of_unit, unit_citation_for_topic},
};

pub use crate::field::activity::row::{AddPhase, AttachItem, CorrectActivity, OpenActivity, SetMoment};

/// Refuses a kind of activity that the profile does not list. A profile without a list accepts any word.
fn check_kind(profile: &Profile, kind: &str) -> Result<(), Refusal> {
    require_text(msg!("the-activity-kind"), kind, profile.activity_kinds_citation())?;
    let Some(activities) = &profile.activities else { return Ok(()) };
    if activities.kinds.iter().any(|known| known.code == kind) {
        return Ok(());
    }
    let known: Vec<_> = activities.kinds.iter().map(|known| format!("{} {}", known.code, known.words)).collect();
    refuse!(
        InvalidArgument,
        &activities.source,
        msg!("activity-kind-unknown", profile = profile.name, kind = Message::quoted(kind)),
        msg!("hint-choose-one-of", choices = Joint::Semicolon.join_terms(known))
    )
}

pub(crate) fn open(decision: &mut Decision<'_>, command: &OpenActivity) -> Result<RecordSeq, Stop> {
    let who = decision.authorize(Act::ActivityOpen)?;
    require_within_unit(&who, &command.unit)?;
    unit::read_live(decision.rows, &command.unit)?;
    let profile = profile_of_unit(decision.rows, &command.unit)?;
    check_kind(&profile, &command.kind)?;
    check_opening_fields(&profile, command)?;
    refuse_future_time(command.started_at, decision.wall)?;
    if ACTIVITIES.read(decision.rows, &command.activity)?.is_some() {
        refuse!(
            AlreadyExists,
            Cite::NONE,
            msg!("activity-already-exists", activity = command.activity),
            msg!("hint-correct-existing-activity")
        );
    }
    names::claim_name(decision.rows, &command.activity)?;
    let seq = decision.next_seq();
    let row = ActivityRow {
        id: command.activity.clone(),
        unit: command.unit.clone(),
        kind: command.kind.clone(),
        officers: command.officers.clone(),
        place: command.place.clone(),
        started_at: command.started_at,
        matter: command.matter.clone(),
        party: command.party.clone(),
        document: command.document.clone(),
        angles: command.angles.clone(),
        opened_by: who.id,
        opened_at: decision.wall,
        seq,
        phases: Vec::new(),
        moments: BTreeMap::new(),
        corrections: Vec::new(),
        interruptions: Vec::new(),
        exemptions: Vec::new(),
        earliest_start: command.started_at,
        sealed: Vec::new(),
    };
    ACTIVITIES.write(decision.rows, &row.id, &row);
    ACTIVITIES_BY_UNIT.write(decision.rows, &(row.unit.clone(), newest_first_key(seq.0)), &row.id);
    let mut facts = activity_facts(&row.id, &row.unit);
    facts.insert(Fact::ActivityKind, row.kind.as_str().into());
    facts.insert(Fact::From, row.started_at.into());
    facts.insert(Fact::Form, render_opening_fields(&row).into());
    add_findings_fact(&mut facts, &row.derive_findings());
    long_term::raise_trigger_questions(decision, &row.unit, (Some(row.id.clone()), None), &[&row.matter], &profile)?;
    Ok(decision.append_record(Act::ActivityOpen, profile.citation_for_topic(Topic::Phases), Vec::new(), facts))
}

pub(crate) fn add_phase(decision: &mut Decision<'_>, command: &AddPhase) -> Result<RecordSeq, Stop> {
    let who = decision.authorize(Act::ActivityPhase)?;
    let mut row = read_if_in_callers_unit(decision, &who, &command.activity)?;
    let rule = unit_citation_for_topic(decision.rows, &row.unit, Topic::Phases)?;
    require_text(msg!("the-activity-phase"), &command.name, &rule)?;
    check_text_length(msg!("the-place"), &command.place)?;
    if command.ended_at.is_some_and(|ended| ended < command.started_at) {
        return Err(Refusal::invalid(msg!("activity-phase-times-reversed")).into());
    }
    check_below_limit(row.phases.len(), limits::ACTIVITY_PHASES_MAX, Message::term("phases"))?;
    let mut facts = facts!(..activity_facts(&row.id, &row.unit), Phase = &command.name, From = command.started_at);
    facts.extend(Fact::To.pair_with_value_if_some(command.ended_at));
    let seq = decision.append_record(Act::ActivityPhase, &rule, Vec::new(), facts);
    row.phases.push(Phase {
        name: command.name.clone(),
        place: command.place.clone(),
        started_at: command.started_at,
        ended_at: command.ended_at,
        seq,
    });
    ACTIVITIES.write(decision.rows, &command.activity, &row);
    Ok(seq)
}

/// Sets when something happened. Another value needs a reason, and the earlier ones stay (R-003-5a, R-000-19).
pub(crate) fn set_event_time(decision: &mut Decision<'_>, command: &SetMoment) -> Result<RecordSeq, Stop> {
    let who = decision.authorize(Act::ActivityMoment)?;
    let mut row = read_if_in_callers_unit(decision, &who, &command.activity)?;
    let profile = profile_of_unit(decision.rows, &row.unit)?;
    let rule = profile.ingest_citation();
    check_text_length(msg!("the-reason"), &command.reason)?;
    refuse_future_time(command.at, decision.wall)?;
    if command.at < row.earliest_start {
        return Err(Refusal::invalid(msg!("activity-moment-before-start", start = row.earliest_start)).into());
    }
    let delay = delay::parse_delay_reason(&profile, command, row.times_given_for(command.moment).is_empty())?;
    let values = row.moments.entry(command.moment).or_default();
    check_below_limit(values.len(), limits::ACTIVITY_CORRECTIONS_MAX, msg!("the-activity-moment-values"))?;
    if !values.is_empty() {
        require_text(msg!("the-moment-correction-reason"), &command.reason, rule)?;
    }
    let before = values.last().map(|value| value.at);
    // On the first return, what was given as the reason is the reason for delay.
    let is_said = before.is_none() && command.delay.is_none() && delay.is_some();
    values.push(GivenTime {
        at: command.at,
        by: who.id,
        entered_at: decision.wall,
        reason: if is_said { String::new() } else { command.reason.clone() },
        seq: decision.next_seq(),
        delay: delay.clone(),
    });
    let mut facts = facts!(..activity_facts(&row.id, &row.unit), Field = command.moment.name(), At = command.at);
    if let Some(before) = before {
        facts.insert(Fact::Before, before.to_string().into());
        facts.insert(Fact::ReasonGiven, command.reason.as_str().into());
    }
    if let Some(delay) = delay {
        facts.insert(Fact::Cause, delay.code_or_words().into());
        notice_list::add_notice(decision, &row.unit, DELAY_TO_CONFIRM, Some(&row.id), None)?;
    }
    ACTIVITIES.write(decision.rows, &command.activity, &row);
    Ok(decision.append_record(Act::ActivityMoment, rule, Vec::new(), facts))
}

pub(crate) fn correct(decision: &mut Decision<'_>, command: &CorrectActivity) -> Result<RecordSeq, Stop> {
    let who = decision.authorize(Act::ActivityCorrect)?;
    let mut row = read_if_in_callers_unit(decision, &who, &command.activity)?;
    let profile = profile_of_unit(decision.rows, &row.unit)?;
    let rule = profile.citation_for_topic(Topic::Archive);
    require_text(msg!("the-reason"), &command.reason, rule)?;
    check_below_limit(row.corrections.len(), limits::ACTIVITY_CORRECTIONS_MAX, Message::term("corrections"))?;
    let before = field_as_text(&row, &command.to);
    match &command.to {
        CorrectedField::Kind(kind) => {
            check_kind(&profile, kind)?;
            row.kind.clone_from(kind);
        }
        CorrectedField::Place(place) => {
            require_text(msg!("the-place"), place, rule)?;
            row.place.clone_from(place);
        }
        CorrectedField::Matter(matter) => {
            check_text_length(msg!("the-activity-matter"), matter)?;
            row.matter.clone_from(matter);
        }
        CorrectedField::Party(party) => {
            check_party(&profile, party)?;
            row.party.clone_from(party);
        }
        CorrectedField::StartedAt(at) => {
            refuse_future_time(*at, decision.wall)?;
            row.started_at = *at;
            row.earliest_start = row.earliest_start.min(*at);
        }
        CorrectedField::Document(document) => {
            check_document(&profile, document)?;
            row.document = Some(document.clone());
        }
        CorrectedField::Officers(officers) => {
            check_officers(&profile, officers)?;
            row.officers.clone_from(officers);
        }
    }
    let after = field_as_text(&row, &command.to);
    let mut facts = activity_facts(&row.id, &row.unit);
    facts.insert(Fact::Field, command.to.name().into());
    facts.insert(Fact::Before, before.as_str().into());
    facts.insert(Fact::FieldValue, after.as_str().into());
    facts.insert(Fact::ReasonGiven, command.reason.as_str().into());
    if let CorrectedField::Matter(matter) = &command.to {
        long_term::raise_trigger_questions(decision, &row.unit, (Some(row.id.clone()), None), &[matter], &profile)?;
    }
    let seq = decision.append_record(Act::ActivityCorrect, rule, Vec::new(), facts);
    let field = command.to.name().to_owned();
    let reason = command.reason.clone();
    let at = decision.wall;
    row.corrections.push(Correction { field, before, after, reason, by: who.id, at, seq });
    ACTIVITIES.write(decision.rows, &command.activity, &row);
    Ok(seq)
}

/// Attaches an item to an activity, or detaches it. A recording that began after the activity's end is a finding.
pub(crate) fn attach_or_detach_item(decision: &mut Decision<'_>, command: &AttachItem) -> Result<RecordSeq, Stop> {
    let who = decision.authorize(Act::ActivityAttach)?;
    let row = read_if_in_callers_unit(decision, &who, &command.activity)?;
    let rule = unit_citation_for_topic(decision.rows, &row.unit, Topic::Phases)?;
    let item = read_sealed(decision.rows, command.item)?;
    require_within_unit(&who, &item.description.unit)?;
    refuse_quarantined(command.item, &item)?;
    check_attachment(decision.rows, &row, &item, command)?;
    let key = (command.activity.clone(), command.item);
    let present = ACTIVITY_ITEMS.read(decision.rows, &key)?;
    let mut facts = activity_facts(&row.id, &row.unit);
    let seq = decision.next_seq();
    let attached = match (&command.detach, present) {
        (Some(why), Some(mut attached)) if attached.detached.is_none() => {
            require_text(msg!("the-activity-detach-reason"), why, &rule)?;
            facts.insert(Fact::State, "detached".into());
            facts.insert(Fact::ReasonGiven, why.as_str().into());
            attached.detached = Some(Detachment { reason: why.clone(), by: who.id, at: decision.wall, seq });
            attached
        }
        (Some(_), _) => {
            return Err(Refusal::not_found(msg!("the-item-in-activity", item = command.item, activity = row.id)).into());
        }
        (None, present) => {
            if present.is_none() {
                check_room_for_item(decision.rows, &row.id)?;
            }
            let times = item_times(decision.rows, command.item)?;
            let started = times.corrected_time(item.description.recorded_start);
            add_findings_fact(&mut facts, &late_recording_finding(&row, started));
            facts.insert(Fact::State, "attached".into());
            // Everything that keeps the activity keeps this item from now on, also if it is taken out again.
            ACTIVITIES_BY_ITEM.write(decision.rows, &(command.item, row.id.clone()), &row.id);
            long_term::move_questions_to_activity(decision.rows, command.item, &row.id)?;
            let by = Some(who.id);
            let at = decision.wall;
            ActivityAttachmentRow { phase: command.phase, angle: command.angle.clone(), by, at, seq, detached: None }
        }
    };
    ACTIVITY_ITEMS.write(decision.rows, &key, &attached);
    Ok(decision.append_record(Act::ActivityAttach, &rule, vec![command.item], facts))
}

fn check_opening_fields(profile: &Profile, command: &OpenActivity) -> Result<(), Refusal> {
    require_text(msg!("the-place"), &command.place, profile.citation_for_topic(Topic::Archive))?;
    check_text_length(msg!("the-activity-matter"), &command.matter)?;
    check_party(profile, &command.party)?;
    check_officers(profile, &command.officers)?;
    command.document.as_ref().map_or(Ok(()), |document| check_document(profile, document))?;
    if command.angles.len() > limits::ACTIVITY_ANGLES_MAX {
        return Err(Refusal::invalid(msg!("activity-too-many-angles", max = limits::ACTIVITY_ANGLES_MAX)));
    }
    command.angles.iter().try_for_each(|angle| check_label_name(angle))
}

fn check_party(profile: &Profile, party: &str) -> Result<(), Refusal> {
    check_text_length(msg!("the-activity-party"), party)?;
    if party.trim().is_empty() {
        refuse!(
            FieldMissing,
            profile.citation_for_topic(Topic::Archive),
            msg!("activity-party-missing"),
            msg!("hint-name-activity-party")
        );
    }
    Ok(())
}

fn check_officers(profile: &Profile, officers: &[Officer]) -> Result<(), Refusal> {
    if officers.is_empty() || officers.len() > limits::ACTIVITY_OFFICERS_MAX {
        refuse!(
            FieldMissing,
            profile.citation_for_topic(Topic::Archive),
            msg!("activity-officer-count", max = limits::ACTIVITY_OFFICERS_MAX),
            msg!("hint-name-activity-officers")
        );
    }
    for officer in officers {
        require_text(msg!("the-officer-name"), &officer.name, profile.citation_for_topic(Topic::Archive))?;
        require_text(
            msg!("the-officer-certificate-number"),
            &officer.certificate,
            profile.citation_for_topic(Topic::Certificates),
        )?;
    }
    Ok(())
}

fn check_document(profile: &Profile, document: &Document) -> Result<(), Refusal> {
    require_text(msg!("the-document-name"), &document.name, profile.citation_for_topic(Topic::Documents))?;
    match (document.start, document.end) {
        (Some(start), Some(end)) if end < start => Err(Refusal::invalid(msg!("activity-document-times-reversed"))),
        (_, _) => Ok(()),
    }
}

fn check_attachment(
    rows: &(impl Rows + ?Sized),
    row: &ActivityRow,
    item: &ItemRow,
    command: &AttachItem,
) -> Result<(), Stop> {
    // A refiled item counts for its old activity, so a mistake there must stay correctable.
    let may_leave = command.detach.is_some() && was_item_in_activity_unit(rows, item, row)?;
    if !may_leave && !unit::is_same_unit(rows, &item.description.unit, &row.unit)? {
        refuse!(
            OutsideUnit,
            Rule::C5,
            msg!(
                "activity-item-unit-mismatch",
                item = command.item,
                item_unit = item.description.unit,
                activity = row.id,
                activity_unit = row.unit
            ),
            msg!("hint-open-activity-in-unit")
        );
    }
    let phases = u32::try_from(row.phases.len()).unwrap_or(u32::MAX);
    if command.phase.is_some_and(|phase| phase == 0 || phase > phases) {
        return Err(Refusal::invalid(msg!("activity-phase-out-of-range", activity = row.id, max = phases)).into());
    }
    Ok(command.angle.as_deref().map_or(Ok(()), check_label_name)?)
}

fn check_room_for_item(rows: &(impl Rows + ?Sized), activity: &ActivityId) -> Result<(), Stop> {
    let present = ACTIVITY_ITEMS.scan(rows, activity, None, limits::ACTIVITY_ITEMS_MAX)?.len();
    Ok(check_below_limit(present + 1, limits::ACTIVITY_ITEMS_MAX, Message::term("items"))?)
}

fn render_opening_fields(row: &ActivityRow) -> String {
    let mut form = BTreeMap::from([
        ("officers".to_owned(), officers_text(&row.officers)),
        ("place".to_owned(), row.place.clone()),
        ("matter".to_owned(), row.matter.clone()),
        ("party".to_owned(), row.party.clone()),
    ]);
    if let Some(document) = &row.document {
        form.insert("document".to_owned(), document_text(document));
    }
    if !row.angles.is_empty() {
        form.insert("angles".to_owned(), row.angles.join(", "));
    }
    check::render_form_fields(&form).unwrap_or_default()
}

/// The present value of the field that a correction changes, as text.
fn field_as_text(row: &ActivityRow, field: &CorrectedField) -> String {
    match field {
        CorrectedField::Kind(_) => row.kind.clone(),
        CorrectedField::Place(_) => row.place.clone(),
        CorrectedField::Matter(_) => row.matter.clone(),
        CorrectedField::Party(_) => row.party.clone(),
        CorrectedField::StartedAt(_) => row.started_at.to_string(),
        CorrectedField::Document(_) => row.document.as_ref().map_or_else(String::new, document_text),
        CorrectedField::Officers(_) => officers_text(&row.officers),
    }
}

fn officers_text(officers: &[Officer]) -> String {
    officers.iter().map(|officer| format!("{}:{}", officer.name, officer.certificate)).collect::<Vec<_>>().join(", ")
}

fn document_text(document: &Document) -> String {
    let time = |time: Option<UnixMillis>| time.map_or_else(|| "?".to_owned(), |time| time.to_string());
    format!("{} {} – {}", document.name, time(document.start), time(document.end))
}
