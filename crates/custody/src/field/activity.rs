//! Activities 执法活动: the piece of enforcement work that recordings belong to, with its phases and the events that
//! deadlines are counted from. Nothing is overwritten: a correction is added, and the first value stays visible.
//!
//! A station knows only the number of an activity, and may send items before anybody opens the activity. They wait
//! under that number. An activity is never a reason to refuse an item.

pub mod row;

use std::collections::BTreeMap;

use strongroom_profile::{
    Profile,
    act::Act,
    topic::Topic,
    words::{DISOWNED, check_label_name},
};
use strongroom_types::{
    ActivityId, DeviceId, ItemId, Joint, Message, PrincipalId, Reason, RecordSeq, Refusal, UnitId, UnixMillis, limits,
    msg,
    rows::{RowError, Rows, Table},
};

use crate::{
    base::{
        check::{self, check_text, refuse_future, required},
        cluster::newest_first,
        names,
        record::{Fact, Facts},
        rules::Rules,
        step::Stop,
    },
    field::{
        activity::row::{
            ActivityRow, Corrected, Correction, Document, ItemTimesRow, Moment, MomentValue, Officer, Phase,
        },
        deadline::{self, Standing},
        delay,
        device::{self, finding_fact, row::Place},
        gaps::Recording,
        known, long_term, notice,
    },
    item::{Description, ItemRow, refuse_quarantined, sealed, trace},
    keeping::shared::{ACTIVITIES_BY_ITEM, ACTIVITY_ITEMS, AttachedRow, Detached, current_activities},
    registers::{
        access::{PrincipalRow, within_unit},
        decision::Decision,
        unit,
    },
    rulebook::in_force::{newest_profile, profile_of, rule_of},
};

pub use row::{AddPhase, AttachItem, CorrectActivity, OpenActivity, SetMoment};

pub const ACTIVITIES: Table<ActivityId, ActivityRow> = Table::new(49, "activities");

/// Clock offset and labelling time of each item.
pub const ITEM_TIMES: Table<ItemId, ItemTimesRow> = Table::new(51, "item_times");

/// Activities of a unit, newest first.
pub const ACTIVITIES_BY_UNIT: Table<(UnitId, u64), ActivityId> = Table::new(54, "activities_by_unit");

/// Refuses a kind of activity that the profile does not list. A profile without a list accepts any word.
fn check_kind(profile: &Profile, kind: &str) -> Result<(), Refusal> {
    required(msg!("the-activity-kind"), kind, profile.kinds_rule())?;
    let Some(activities) = &profile.activities else { return Ok(()) };
    if activities.kinds.iter().any(|known| known.code == kind) {
        return Ok(());
    }
    let known: Vec<_> = activities.kinds.iter().map(|known| format!("{} {}", known.code, known.words)).collect();
    Err(Refusal::new(
        Reason::InvalidArgument,
        &activities.source,
        msg!("activity-kind-unknown", profile = profile.name, kind = Message::quoted(kind)),
        msg!("hint-choose-one-of", choices = Joint::Semicolon.terms(known)),
    ))
}

pub(crate) fn open(decision: &mut Decision<'_>, command: &OpenActivity) -> Result<RecordSeq, Stop> {
    let who = decision.authorize(Act::ActivityOpen)?;
    within_unit(&who, &command.unit)?;
    unit::live(decision.rows, &command.unit)?;
    let profile = profile_of(decision.rows, &command.unit)?;
    check_kind(&profile, &command.kind)?;
    check_content(&profile, command)?;
    refuse_future(command.started_at, decision.wall)?;
    if ACTIVITIES.read(decision.rows, &command.activity)?.is_some() {
        refuse!(
            AlreadyExists,
            "",
            msg!("activity-already-exists", activity = command.activity),
            msg!("hint-correct-existing-activity")
        );
    }
    names::claim(decision.rows, decision.rules, &command.activity)?;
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
    ACTIVITIES_BY_UNIT.write(decision.rows, &(row.unit.clone(), newest_first(seq.0)), &row.id);
    let mut facts = facts(&row.id, &row.unit);
    facts.insert(Fact::ActivityKind, row.kind.as_str().into());
    facts.insert(Fact::From, row.started_at.into());
    facts.insert(Fact::Form, opening_form(&row).into());
    finding_fact(&mut facts, &row.findings());
    long_term::look(decision, &row.unit, (Some(row.id.clone()), None), &[&row.matter], &profile)?;
    Ok(decision.record(Act::ActivityOpen, profile.rule_on(Topic::Phases), Vec::new(), facts))
}

pub(crate) fn add_phase(decision: &mut Decision<'_>, command: &AddPhase) -> Result<RecordSeq, Stop> {
    let who = decision.authorize(Act::ActivityPhase)?;
    let mut row = own(decision, &who, &command.activity)?;
    let rule = rule_of(decision.rows, &row.unit, Topic::Phases)?;
    required(msg!("the-activity-phase"), &command.name, &rule)?;
    check_text(msg!("the-place"), &command.place)?;
    if command.ended_at.is_some_and(|ended| ended < command.started_at) {
        return Err(Refusal::invalid(msg!("activity-phase-times-reversed")).into());
    }
    room(row.phases.len(), limits::ACTIVITY_PHASES_MAX, Message::term("phases"))?;
    let mut facts = facts!(..facts(&row.id, &row.unit), Phase = command.name.as_str(), From = command.started_at);
    if let Some(ended) = command.ended_at {
        facts.insert(Fact::To, ended.into());
    }
    let seq = decision.record(Act::ActivityPhase, &rule, Vec::new(), facts);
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
pub(crate) fn set_moment(decision: &mut Decision<'_>, command: &SetMoment) -> Result<RecordSeq, Stop> {
    let who = decision.authorize(Act::ActivityMoment)?;
    let mut row = own(decision, &who, &command.activity)?;
    let profile = profile_of(decision.rows, &row.unit)?;
    let rule = profile.ingest_rule();
    check_text(msg!("the-reason"), &command.reason)?;
    refuse_future(command.at, decision.wall)?;
    if command.at < row.earliest_start {
        return Err(Refusal::invalid(msg!("activity-moment-before-start", start = row.earliest_start)).into());
    }
    let delay = delay::given(&profile, command, row.moments_of(command.moment).is_empty())?;
    let values = row.moments.entry(command.moment).or_default();
    room(values.len(), limits::ACTIVITY_CORRECTIONS_MAX, msg!("the-activity-moment-values"))?;
    if !values.is_empty() {
        required(msg!("the-moment-correction-reason"), &command.reason, rule)?;
    }
    let before = values.last().map(|value| value.at);
    // On the first return, what was given as the reason is the reason for delay.
    let is_said = before.is_none() && command.delay.is_none() && delay.is_some();
    values.push(MomentValue {
        at: command.at,
        by: who.id,
        entered_at: decision.wall,
        reason: if is_said { String::new() } else { command.reason.clone() },
        seq: decision.next_seq(),
        delay: delay.clone(),
    });
    let mut facts = facts!(..facts(&row.id, &row.unit), Field = command.moment.name(), At = command.at);
    if let Some(before) = before {
        facts.insert(Fact::Before, before.to_string().into());
        facts.insert(Fact::ReasonGiven, command.reason.as_str().into());
    }
    if let Some(delay) = delay {
        facts.insert(Fact::Cause, delay.said().into());
        notice::give(decision, &row.unit, delay::TO_CONFIRM, Some(&row.id), None)?;
    }
    ACTIVITIES.write(decision.rows, &command.activity, &row);
    Ok(decision.record(Act::ActivityMoment, rule, Vec::new(), facts))
}

pub(crate) fn correct(decision: &mut Decision<'_>, command: &CorrectActivity) -> Result<RecordSeq, Stop> {
    let who = decision.authorize(Act::ActivityCorrect)?;
    let mut row = own(decision, &who, &command.activity)?;
    let profile = profile_of(decision.rows, &row.unit)?;
    let rule = profile.rule_on(Topic::Archive);
    required(msg!("the-reason"), &command.reason, rule)?;
    room(row.corrections.len(), limits::ACTIVITY_CORRECTIONS_MAX, Message::term("corrections"))?;
    let before = shown(&row, &command.to);
    match &command.to {
        Corrected::Kind(kind) => {
            check_kind(&profile, kind)?;
            row.kind.clone_from(kind);
        }
        Corrected::Place(place) => {
            required(msg!("the-place"), place, rule)?;
            row.place.clone_from(place);
        }
        Corrected::Matter(matter) => {
            check_text(msg!("the-activity-matter"), matter)?;
            row.matter.clone_from(matter);
        }
        Corrected::Party(party) => {
            check_party(&profile, party)?;
            row.party.clone_from(party);
        }
        Corrected::StartedAt(at) => {
            refuse_future(*at, decision.wall)?;
            row.started_at = *at;
            row.earliest_start = row.earliest_start.min(*at);
        }
        Corrected::Document(document) => {
            check_document(&profile, document)?;
            row.document = Some(document.clone());
        }
        Corrected::Officers(officers) => {
            check_officers(&profile, officers)?;
            row.officers.clone_from(officers);
        }
    }
    let after = shown(&row, &command.to);
    let mut facts = facts(&row.id, &row.unit);
    facts.insert(Fact::Field, command.to.field().into());
    facts.insert(Fact::Before, before.as_str().into());
    facts.insert(Fact::FieldValue, after.as_str().into());
    facts.insert(Fact::ReasonGiven, command.reason.as_str().into());
    if let Corrected::Matter(matter) = &command.to {
        long_term::look(decision, &row.unit, (Some(row.id.clone()), None), &[matter], &profile)?;
    }
    let seq = decision.record(Act::ActivityCorrect, rule, Vec::new(), facts);
    let (field, reason, at) = (command.to.field().to_owned(), command.reason.clone(), decision.wall);
    row.corrections.push(Correction { field, before, after, reason, by: who.id, at, seq });
    ACTIVITIES.write(decision.rows, &command.activity, &row);
    Ok(seq)
}

/// Attaches an item to an activity, or detaches it. A recording that began after the activity's end is a finding.
pub(crate) fn attach(decision: &mut Decision<'_>, command: &AttachItem) -> Result<RecordSeq, Stop> {
    let who = decision.authorize(Act::ActivityAttach)?;
    let row = own(decision, &who, &command.activity)?;
    let rule = rule_of(decision.rows, &row.unit, Topic::Phases)?;
    let item = sealed(decision.rows, command.item)?;
    within_unit(&who, &item.description.unit)?;
    refuse_quarantined(command.item, &item)?;
    check_place(decision.rows, &row, &item, command)?;
    let key = (command.activity.clone(), command.item);
    let present = ACTIVITY_ITEMS.read(decision.rows, &key)?;
    let mut facts = facts(&row.id, &row.unit);
    let seq = decision.next_seq();
    let attached = match (&command.detach, present) {
        (Some(why), Some(mut attached)) if attached.detached.is_none() => {
            required(msg!("the-activity-detach-reason"), why, &rule)?;
            facts.insert(Fact::State, "detached".into());
            facts.insert(Fact::ReasonGiven, why.as_str().into());
            attached.detached = Some(Detached { reason: why.clone(), by: who.id, at: decision.wall, seq });
            attached
        }
        (Some(_), _) => {
            return Err(Refusal::not_found(msg!("the-item-in-activity", item = command.item, activity = row.id)).into());
        }
        (None, present) => {
            if present.is_none() {
                check_room(decision.rows, &row.id)?;
            }
            let times = times(decision.rows, command.item)?;
            let started = times.corrected(item.description.recorded_start);
            finding_fact(&mut facts, &backfill(&row, started));
            facts.insert(Fact::State, "attached".into());
            // What keeps the activity keeps this item from now on, also if it is taken out again.
            ACTIVITIES_BY_ITEM.write(decision.rows, &(command.item, row.id.clone()), &row.id);
            let (by, at) = (Some(who.id), decision.wall);
            AttachedRow { phase: command.phase, angle: command.angle.clone(), by, at, seq, detached: None }
        }
    };
    ACTIVITY_ITEMS.write(decision.rows, &key, &attached);
    Ok(decision.record(Act::ActivityAttach, &rule, vec![command.item], facts))
}

/// The activity of an item, if it is this person's own work. The station must have sent the item with the activity's
/// number. And either they opened the activity before that, or another person named them as an officer of it. This
/// stops people from claiming footage as their own afterwards. Whoever had the camera by the custodian's register claims
/// nothing, so an activity of theirs counts whenever the item came into it.
pub fn own_of(
    rows: &(impl Rows + ?Sized),
    who: &PrincipalId,
    id: ItemId,
    item: &ItemRow,
) -> Result<Option<ActivityId>, RowError> {
    let has_recorded = times(rows, id)?.user.as_ref() == Some(who) && !is_disowned(item, who);
    if has_recorded && Rules::read(rows)?.knows_holders_visits() {
        for number in current_activities(rows, id, item)? {
            let is_theirs = |row: ActivityRow| {
                row.opened_by == *who || row.officers.iter().any(|officer| officer.name == who.as_str())
            };
            if ACTIVITIES.read(rows, &number)?.is_some_and(is_theirs) {
                return Ok(Some(number));
            }
        }
    }
    let Some(number) = &item.description.activity else { return Ok(None) };
    let (Some(row), Some(attached)) =
        (ACTIVITIES.read(rows, number)?, ACTIVITY_ITEMS.read(rows, &(number.clone(), id))?)
    else {
        return Ok(None);
    };
    let officers_by_themselves = row.opened_by == *who
        || row.corrections.iter().any(|correction| correction.field == "officers" && correction.by == *who);
    let is_officer = row.officers.iter().any(|officer| officer.name == who.as_str()) && !officers_by_themselves;
    let opened_before = row.opened_by == *who && row.seq < item.seq;
    let own = row.unit == item.description.unit && attached.detached.is_none() && (opened_before || is_officer);
    Ok(own.then(|| number.clone()))
}

/// The first activity that an item is a recording of. A station may have named one of another unit.
pub fn first_of(rows: &(impl Rows + ?Sized), id: ItemId, item: &ItemRow) -> Result<Option<ActivityRow>, RowError> {
    for number in current_activities(rows, id, item)? {
        if let Some(row) = ACTIVITIES.read(rows, &number)?
            && recording_of(rows, &row, id)?.is_some()
        {
            return Ok(Some(row));
        }
    }
    Ok(None)
}

/// Whether this person's last word on the item is that it is not theirs.
#[must_use]
pub fn is_disowned(item: &ItemRow, who: &PrincipalId) -> bool {
    let last = item.labels.get(DISOWNED).and_then(|values| values.iter().rfind(|label| label.by == *who));
    last.is_some_and(|label| !label.value.trim().is_empty())
}

/// Findings that an item gets from its activity when it is sealed.
pub(crate) fn findings_at_seal(
    rows: &(impl Rows + ?Sized),
    about: &Description,
    profile: &Profile,
    sealed_at: UnixMillis,
) -> Result<Vec<String>, RowError> {
    let Some(id) = &about.activity else { return Ok(Vec::new()) };
    let Some(activity) = ACTIVITIES.read(rows, id)? else { return Ok(Vec::new()) };
    if !unit::same(rows, &activity.unit, &about.unit)? {
        return Ok(vec!["ACTIVITY_OF_OTHER_UNIT".to_owned()]);
    }
    let times = times_at_seal(rows, about)?;
    let mut findings = backfill(&activity, times.corrected(about.recorded_start));
    // A deadline that is counted from an assumed end gives no finding: a finding stays for good, and the real end may
    // still be entered.
    let due = deadline::ingest(&deadline::of_profile(profile), &activity, None).filter(|due| !due.assumed);
    if deadline::standing(due.as_ref(), Some(sealed_at), sealed_at) == Standing::Late {
        findings.push("LATE_INGEST".to_owned());
    }
    Ok(findings)
}

/// Lists a sealed item under its activity, and keeps the clock offset of its device.
pub(crate) fn note_seal(rows: &mut dyn Rows, id: ItemId, item: &ItemRow, profile: &Profile) -> Result<(), RowError> {
    if let Some(activity) = &item.description.activity {
        let (at, seq) = (item.sealed_at, item.seq);
        let attached = AttachedRow { phase: None, angle: None, by: None, at, seq, detached: None };
        ACTIVITY_ITEMS.write(rows, &(activity.clone(), id), &attached);
    }
    let mut times = times_at_seal(rows, &item.description)?;
    let rules = deadline::of_profile(profile);
    if known::untyped(rows, &rules, id, item)?.missing.is_empty() {
        times.labelled_at = Some(item.sealed_at);
        times.labelled_seq = Some(item.seq);
    }
    if times != ItemTimesRow::default() {
        ITEM_TIMES.write(rows, &id, &times);
    }
    Ok(())
}

/// Notes when an item first had every label that it needs. This is final: labels are only ever added.
pub(crate) fn note_label(
    rows: &mut dyn Rows,
    id: ItemId,
    item: &ItemRow,
    at: UnixMillis,
    seq: RecordSeq,
) -> Result<(), Stop> {
    let mut times = times(rows, id)?;
    if times.labelled_at.is_some() {
        return Ok(());
    }
    let (_, profile) = newest_profile(rows, &item.retention.profile)?;
    if known::untyped(rows, &deadline::of_profile(&profile.profile), id, item)?.missing.is_empty() {
        times.labelled_at = Some(at);
        times.labelled_seq = Some(seq);
        ITEM_TIMES.write(rows, &id, &times);
    }
    Ok(())
}

pub fn times(rows: &(impl Rows + ?Sized), item: ItemId) -> Result<ItemTimesRow, RowError> {
    Ok(ITEM_TIMES.read(rows, &item)?.unwrap_or_default())
}

/// Notes that a device was sealed which recorded this activity. The record that is appended next explains what is
/// missing.
pub(crate) fn note_sealed(
    decision: &mut Decision<'_>,
    unit: &UnitId,
    id: &ActivityId,
    device: &DeviceId,
) -> Result<(), Stop> {
    let mut row = read(&*decision.rows, id)?;
    if !unit::same(&*decision.rows, unit, &row.unit)? {
        return Err(
            Refusal::invalid(msg!("activity-device-unit-mismatch", activity = id, unit = row.unit, device)).into()
        );
    }
    if row.sealed.len() >= limits::ACTIVITY_ANGLES_MAX {
        return Err(
            Refusal::invalid(msg!("activity-sealed-device-limit", count = row.sealed.len(), activity = id)).into()
        );
    }
    row.sealed.push((device.clone(), decision.next_seq()));
    ACTIVITIES.write(decision.rows, id, &row);
    Ok(())
}

/// The activity, if it is of the caller's unit.
pub(crate) fn own(decision: &Decision<'_>, who: &PrincipalRow, id: &ActivityId) -> Result<ActivityRow, Stop> {
    let row = read(&*decision.rows, id)?;
    within_unit(who, &row.unit)?;
    Ok(row)
}

/// The activity of this number.
///
/// # Errors
/// [`Stop`] with `NOT_FOUND`.
pub fn read(rows: &(impl Rows + ?Sized), id: &ActivityId) -> Result<ActivityRow, Stop> {
    ACTIVITIES.read(rows, id)?.ok_or_else(|| {
        Refusal::new(Reason::NotFound, "B10", msg!("activity-not-open", activity = id), msg!("hint-open-activity"))
            .into()
    })
}

/// Items that were attached to an activity.
#[derive(Clone, Debug, Default)]
pub struct Attached {
    /// Every item that was ever attached, also detached ones and those of other units.
    pub rows: Vec<(ItemId, AttachedRow)>,
    /// Those that count as recordings of the activity, photos included, also if they are gone.
    pub recordings: Vec<Recording>,
    /// Those of them that are film or sound, cut at their pauses: only they are recorded time.
    pub timed: Vec<Recording>,
    /// False if there are more items than were read.
    pub whole: bool,
}

pub fn recordings(rows: &(impl Rows + ?Sized), activity: &ActivityRow) -> Result<Attached, RowError> {
    let page = ACTIVITY_ITEMS.scan(rows, &activity.id, None, limits::ACTIVITY_ITEMS_MAX)?;
    let mut attached = Attached { whole: page.len() < limits::ACTIVITY_ITEMS_MAX, ..Attached::default() };
    for (key, row) in page {
        let start = key.len().saturating_sub(16);
        let id = ItemId::try_from(&key[start..])
            .map_err(|error| RowError::Corrupt { table: ACTIVITY_ITEMS.name, detail: error.to_string() })?;
        if let Some((recording, timed)) = recorded(rows, activity, id)?.filter(|_| row.detached.is_none()) {
            attached.recordings.push(recording);
            attached.timed.extend(timed);
        }
        attached.rows.push((id, row));
    }
    Ok(attached)
}

/// What an item recorded of an activity; none if it does not belong to it.
pub fn recording_of(
    rows: &(impl Rows + ?Sized),
    activity: &ActivityRow,
    item: ItemId,
) -> Result<Option<Recording>, RowError> {
    match ACTIVITY_ITEMS.read(rows, &(activity.id.clone(), item))? {
        Some(row) if row.detached.is_none() => Ok(recorded(rows, activity, item)?.map(|(recording, _)| recording)),
        Some(_) | None => Ok(None),
    }
}

/// With the times in which it has film or sound. Items of another unit, items in quarantine, companions and papers from a desk do not count.
fn recorded(
    rows: &(impl Rows + ?Sized),
    activity: &ActivityRow,
    id: ItemId,
) -> Result<Option<(Recording, Vec<Recording>)>, RowError> {
    let Some(trace::Counted { item, .. }) = trace::read(rows, id)? else { return Ok(None) };
    if item.quarantined
        || item.description.device.is_desk()
        || item.description.is_companion()
        || !unit::same(rows, &item.description.unit, &activity.unit)?
    {
        return Ok(None);
    }
    let times = times(rows, id)?;
    let start = times.corrected(item.description.recorded_start);
    // The device's clock was set back while it recorded: the length is unknown, so only the start counts.
    let end = times.corrected(item.description.recorded_end).max(start);
    let (whole, about) = (Recording { item: id, start, end }, &item.description);
    Ok(Some((whole, if about.has_length() { whole.without(about.pauses()) } else { Vec::new() })))
}

/// A finding if the recording began after the activity's end 事后补录. The earliest end that was ever given counts.
#[must_use]
pub fn backfill(activity: &ActivityRow, started: UnixMillis) -> Vec<String> {
    let ended = activity.moments_of(Moment::ActivityEnded).iter().map(|value| value.at).min();
    if ended.is_some_and(|ended| started > ended) { vec!["SUSPECTED_BACKFILL".to_owned()] } else { Vec::new() }
}

pub(crate) fn facts(id: &ActivityId, unit: &UnitId) -> Facts {
    facts!(Activity = id.as_str(), Unit = unit.as_str())
}

/// The clock offset and the officer of a recording.
pub(crate) fn times_at_seal(rows: &(impl Rows + ?Sized), about: &Description) -> Result<ItemTimesRow, RowError> {
    if Rules::read(rows)?.knows_media() {
        let clock = device::history::clock_of(rows, &about.device, about.recorded_start)?;
        let times = ItemTimesRow { clock, ..ItemTimesRow::default() };
        let user = device::history::holder_at(rows, &about.device, times.corrected(about.recorded_start))?;
        return Ok(ItemTimesRow { user, ..times });
    }
    let device = device::custody(rows, &about.device)?;
    let user = match device.place {
        Place::Person(holder) => Some(holder),
        Place::Store | Place::Repair(_) | Place::Lost(_) | Place::Sealed(..) => device.owing.into_iter().next_back(),
    };
    Ok(ItemTimesRow { clock: device.clock, user, ..ItemTimesRow::default() })
}

fn check_content(profile: &Profile, command: &OpenActivity) -> Result<(), Refusal> {
    required(msg!("the-place"), &command.place, profile.rule_on(Topic::Archive))?;
    check_text(msg!("the-activity-matter"), &command.matter)?;
    check_party(profile, &command.party)?;
    check_officers(profile, &command.officers)?;
    command.document.as_ref().map_or(Ok(()), |document| check_document(profile, document))?;
    if command.angles.len() > limits::ACTIVITY_ANGLES_MAX {
        return Err(Refusal::invalid(msg!("activity-too-many-angles", max = limits::ACTIVITY_ANGLES_MAX)));
    }
    command.angles.iter().try_for_each(|angle| check_label_name(angle))
}

fn check_party(profile: &Profile, party: &str) -> Result<(), Refusal> {
    check_text(msg!("the-activity-party"), party)?;
    if party.trim().is_empty() {
        return Err(Refusal::new(
            Reason::FieldMissing,
            profile.rule_on(Topic::Archive),
            msg!("activity-party-missing"),
            msg!("hint-name-activity-party"),
        ));
    }
    Ok(())
}

fn check_officers(profile: &Profile, officers: &[Officer]) -> Result<(), Refusal> {
    if officers.is_empty() || officers.len() > limits::ACTIVITY_OFFICERS_MAX {
        return Err(Refusal::new(
            Reason::FieldMissing,
            profile.rule_on(Topic::Archive),
            msg!("activity-officer-count", max = limits::ACTIVITY_OFFICERS_MAX),
            msg!("hint-name-activity-officers"),
        ));
    }
    for officer in officers {
        required(msg!("the-officer-name"), &officer.name, profile.rule_on(Topic::Archive))?;
        required(msg!("the-officer-certificate-number"), &officer.certificate, profile.rule_on(Topic::Certificates))?;
    }
    Ok(())
}

fn check_document(profile: &Profile, document: &Document) -> Result<(), Refusal> {
    required(msg!("the-document-name"), &document.name, profile.rule_on(Topic::Documents))?;
    match (document.start, document.end) {
        (Some(start), Some(end)) if end < start => Err(Refusal::invalid(msg!("activity-document-times-reversed"))),
        (_, _) => Ok(()),
    }
}

fn check_place(
    rows: &(impl Rows + ?Sized),
    row: &ActivityRow,
    item: &ItemRow,
    command: &AttachItem,
) -> Result<(), Stop> {
    if !unit::same(rows, &item.description.unit, &row.unit)? {
        refuse!(
            OutsideUnit,
            "C5",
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

fn check_room(rows: &(impl Rows + ?Sized), activity: &ActivityId) -> Result<(), Stop> {
    let present = ACTIVITY_ITEMS.scan(rows, activity, None, limits::ACTIVITY_ITEMS_MAX)?.len();
    Ok(room(present + 1, limits::ACTIVITY_ITEMS_MAX, Message::term("items"))?)
}

fn room(present: usize, most: usize, what: Message) -> Result<(), Refusal> {
    if present < most {
        return Ok(());
    }
    Err(Refusal::invalid(msg!("activity-limit-reached", max = most, entries = what)))
}

/// Refuses another record if the activity has as many as it takes.
pub(crate) fn room_for(present: &[RecordSeq], most: usize, what: Message) -> Result<(), Refusal> {
    room(present.len(), most, what)
}

fn opening_form(row: &ActivityRow) -> String {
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
    check::form(&form).unwrap_or_default()
}

/// The present value of the field that a correction changes, as text.
fn shown(row: &ActivityRow, field: &Corrected) -> String {
    match field {
        Corrected::Kind(_) => row.kind.clone(),
        Corrected::Place(_) => row.place.clone(),
        Corrected::Matter(_) => row.matter.clone(),
        Corrected::Party(_) => row.party.clone(),
        Corrected::StartedAt(_) => row.started_at.to_string(),
        Corrected::Document(_) => row.document.as_ref().map_or_else(String::new, document_text),
        Corrected::Officers(_) => officers_text(&row.officers),
    }
}

fn officers_text(officers: &[Officer]) -> String {
    officers.iter().map(|officer| format!("{}:{}", officer.name, officer.certificate)).collect::<Vec<_>>().join(", ")
}

fn document_text(document: &Document) -> String {
    let time = |time: Option<UnixMillis>| time.map_or_else(|| "?".to_owned(), |time| time.to_string());
    format!("{} {} – {}", document.name, time(document.start), time(document.end))
}
