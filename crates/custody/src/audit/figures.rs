//! Figures of a period 通报、考评 (R-000-27, R-003-6d, R-004-23): what activities, footage, requests and devices come to, by unit
//! and by person.
//!
//! A figure is not stored. It counts rows and records, and each thing that it counts names its record, so that a reader
//! who doubts the figure can check it. Nothing is judged here: [`crate::field::late`] decides what is late and whose it
//! is, [`crate::field::gaps`] what is a gap.

use strongroom_profile::act::Act;
use strongroom_profile::figures::Figure;
use strongroom_types::{
    ActivityId, DeviceId, DrawId, ErrorKind, ItemId, Reason, RecordSeq, RequestId, UnitId, UnixMillis,
    rows::{Key, RowError, Rows},
};

use crate::{
    base::{
        cluster::{RECORDS_INDEXED, newest_first_key},
        record::{Fact, Record},
        scan::for_each_row,
        step::Stop,
    },
    field::{
        activity::{self, row::ActivityRow},
        deadline::Timeliness,
        device::{DEVICE_ENTRIES, DEVICE_INCIDENTS, history},
        late::{self, RecordingDeadlines},
        repeats,
        report::{self, PreservationStatus},
    },
    inspection::{self, InspectionId, draw::DRAWS},
    item,
    item::{ItemRow, trace},
    registers::{access::PRINCIPALS, equipment::DEVICES},
};

/// One thing that a figure counts.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct FigureEntry {
    pub figure: Figure,
    /// Tells it apart within the figure; may be empty.
    pub detail: String,
    /// None where it is of no unit, such as a refusal to somebody of the whole agency.
    pub unit: Option<UnitId>,
    /// Whose it is; may be empty.
    pub person: String,
    pub at: UnixMillis,
    /// The record that it rests on.
    pub seq: RecordSeq,
    pub activity: Option<ActivityId>,
    pub item: Option<ItemId>,
    pub device: Option<DeviceId>,
    pub request: Option<RequestId>,
    /// The deadline that it is judged by.
    pub due: Option<UnixMillis>,
}

/// The figures of an activity and of its recordings, as they stand at `now`.
pub fn activity_figures(
    rows: &(impl Rows + ?Sized),
    activity: &ActivityRow,
    now: UnixMillis,
) -> Result<Vec<FigureEntry>, Stop> {
    let report = report::build_report(rows, activity, now)?;
    let one = |figure| FigureEntry {
        figure,
        detail: String::new(),
        unit: Some(activity.unit.clone()),
        person: late::first_officer_or_opener(activity).to_owned(),
        at: activity.started_at,
        seq: activity.seq,
        activity: Some(activity.id.clone()),
        item: None,
        device: None,
        request: None,
        due: None,
    };
    let films = repeats::drop_repeated_recordings(RecordingDeadlines::all_for_activity(activity, &report).collect());
    let mut counted =
        vec![one(Figure::Activities), one(recording_status_figure(report.preservation, !films.is_empty()))];
    if late::is_footage_overdue(&report) {
        counted
            .push(FigureEntry { due: report.ingest_due.as_ref().map(|due| due.earliest), ..one(Figure::NotBroughtIn) });
    }
    for film in &films {
        let started = film.times.corrected_time(film.item.description.recorded_start);
        let is_backfilled =
            !film.item.is_left_out_of_reports() && !activity::late_recording_finding(activity, started).is_empty();
        let backfilled =
            is_backfilled.then(|| FigureEntry { at: started, ..recording_figure_entry(film, Figure::Backfilled) });
        let here = |it| FigureEntry { unit: Some(activity.unit.clone()), activity: Some(activity.id.clone()), ..it };
        counted.extend(deadline_figures(rows, film)?.into_iter().chain(backfilled).map(here));
    }
    // In a gap no camera ran. Of several people who filmed, the last to stop is not the one to blame.
    let only = films.first().map(|film| film.person).filter(|first| films.iter().all(|film| film.person == *first));
    let person = only.filter(|person| !person.is_empty()).unwrap_or_else(|| late::first_officer_or_opener(activity));
    // Where nothing was recorded at all, that is said already.
    for gap in report.gaps.iter().filter(|gap| !films.is_empty() && gap.is_unexplained()) {
        let detail = format!("{} – {}", gap.from, gap.to);
        let figure = if gap.is_unknown { Figure::CoverageUnknown } else { Figure::Gaps };
        counted.push(FigureEntry { detail, at: gap.from, person: person.to_owned(), ..one(figure) });
    }
    for told in &report.interruptions {
        let person = person.to_owned();
        counted.push(FigureEntry { at: told.from, seq: told.seq, person, ..one(Figure::Interruptions) });
    }
    Ok(counted)
}

/// The figures of a recording without an activity.
pub fn unassigned_item_figures(
    rows: &(impl Rows + ?Sized),
    id: ItemId,
    item: &ItemRow,
    now: UnixMillis,
) -> Result<Vec<FigureEntry>, Stop> {
    let Some(alone) = repeats::unassigned_status_unless_repeat(rows, id, item, now)? else { return Ok(Vec::new()) };
    let film = RecordingDeadlines::for_unassigned_item(id, item, &alone);
    let marks = [Figure::Unassigned].into_iter().chain(alone.is_undated.then_some(Figure::Undated));
    let marks = marks.map(|figure| FigureEntry { at: film.began, ..recording_figure_entry(&film, figure) });
    Ok(marks.chain(deadline_figures(rows, &film)?).collect())
}

/// The fate of the recording that an activity has to have: one figure for each activity.
const fn recording_status_figure(preservation: PreservationStatus, is_recorded: bool) -> Figure {
    match preservation {
        _ if is_recorded => Figure::Recorded,
        PreservationStatus::Exempt => Figure::Exempt,
        PreservationStatus::Sealed => Figure::DeviceSealed,
        PreservationStatus::NoFootage => Figure::NotRecorded,
        PreservationStatus::InProgress => Figure::NotEnded,
        PreservationStatus::Complete | PreservationStatus::Gaps(_) | PreservationStatus::TooManyItems => {
            Figure::Recorded
        }
    }
}

fn recording_figure_entry(film: &RecordingDeadlines<'_>, figure: Figure) -> FigureEntry {
    FigureEntry {
        figure,
        detail: String::new(),
        unit: Some(film.item.description.unit.clone()),
        person: film.person.to_owned(),
        at: film.item.sealed_at,
        seq: film.item.seq,
        activity: None,
        item: Some(film.id),
        device: Some(film.item.description.device.clone()),
        request: None,
        due: None,
    }
}

/// How a recording met its two deadlines.
fn deadline_figures(rows: &(impl Rows + ?Sized), film: &RecordingDeadlines<'_>) -> Result<Vec<FigureEntry>, RowError> {
    let about = &film.item.description;
    // The officer owes the footage to the station (R-003-5a), which may be the one that delayed it.
    let was_docked = match film.ingest_due {
        Some(due) if film.was_ingested_late() => {
            history::was_docked_within(rows, &about.device, &(film.times.corrected_time(about.recorded_end)..=due))?
        }
        _ => false,
    };
    let ingest = |figure| FigureEntry { due: film.ingest_due, ..recording_figure_entry(film, figure) };
    let label = |figure| FigureEntry {
        at: film.times.labelled_at.unwrap_or(film.item.sealed_at),
        seq: film.times.labelled_seq.unwrap_or(film.item.seq),
        due: film.label_due,
        ..recording_figure_entry(film, figure)
    };
    let counted = [
        (film.ingest == Timeliness::OnTime).then(|| ingest(Figure::OnTime)),
        film.was_ingested_late().then(|| ingest(Figure::Late)),
        was_docked.then(|| ingest(Figure::DockedInTime)),
        (film.label == Timeliness::Late).then(|| label(Figure::LabelledLate)),
        film.has_labels_overdue().then(|| label(Figure::Unlabelled)),
    ];
    Ok(counted.into_iter().flatten().collect())
}

/// At most `limit` records of faults and losses of devices, from `seq` back.
pub fn list_device_incident_seqs(rows: &dyn Rows, seq: RecordSeq, limit: usize) -> Result<Vec<RecordSeq>, Stop> {
    if RECORDS_INDEXED.read(rows, &())?.is_some() {
        let after = newest_first_key(seq.0.saturating_add(1)).to_bytes();
        let found = DEVICE_INCIDENTS.scan(rows, &(), Some(after.as_slice()), limit)?;
        return Ok(found.into_iter().map(|(_, seq)| seq).collect());
    }
    let mut found = Vec::new();
    for_each_row(&DEVICE_ENTRIES, rows, |entry| {
        found.extend((entry.what.is_incident() && entry.seq <= seq).then_some(entry.seq));
        Ok(())
    })?;
    found.sort_unstable();
    Ok(found.into_iter().rev().take(limit).collect())
}

/// The figures of a record.
pub fn figures_of_record(
    rows: &(impl Rows + ?Sized),
    seq: RecordSeq,
    record: &Record,
) -> Result<Vec<FigureEntry>, RowError> {
    let act = || record.fact_as_text(Fact::RequestAct).unwrap_or_default().to_owned();
    let (figure, detail) = match (record.refused, record.act) {
        // A refused caller whose key belongs to no registered person is not counted.
        (Some(_), _) if record.stamp.principal.is_none() => return Ok(Vec::new()),
        (Some(reason), _) if reason.kind() == ErrorKind::RefusedByPolicy => {
            let refusal = entry_from_record(rows, seq, record, Figure::Refusals, reason.name().to_owned())?;
            let is_unapproved = [Act::ViewBegin, Act::CopyOutBegin].contains(&record.act)
                && [Reason::ApprovalMissing, Reason::OutsideGrant, Reason::GrantEnded].contains(&reason);
            let unapproved = is_unapproved.then(|| FigureEntry { figure: Figure::Unapproved, ..refusal.clone() });
            return Ok([refusal].into_iter().chain(unapproved).collect());
        }
        // Somebody mistyped, or had to try again: no rule was in their way.
        (Some(_), _) => return Ok(Vec::new()),
        (None, Act::RequestSubmit) => (Figure::Requests, act()),
        (None, Act::RequestReject) => (Figure::Rejected, String::new()),
        (None, Act::ViewBegin) => (Figure::Views, String::new()),
        (None, Act::CopyOutBegin) => (Figure::HandedOut, act()),
        (None, Act::DeviceReportFault) => return incident_entries_for_holder(rows, seq, record, Figure::Faults),
        (None, Act::DeviceReportLoss) => return incident_entries_for_holder(rows, seq, record, Figure::Losses),
        (None, Act::DrawRecord) => (Figure::Draws, String::new()),
        (None, Act::InspectionResult) => return inspection_result_figures(rows, seq, record),
        (None, _) => return Ok(Vec::new()),
    };
    Ok(vec![entry_from_record(rows, seq, record, figure, detail)?])
}

/// A fault or a loss counts for whoever had the device, and not for the custodian who entered it.
fn incident_entries_for_holder(
    rows: &(impl Rows + ?Sized),
    seq: RecordSeq,
    record: &Record,
    figure: Figure,
) -> Result<Vec<FigureEntry>, RowError> {
    let one = entry_from_record(rows, seq, record, figure, String::new())?;
    let person = match (record.fact_as_text(Fact::Holder), &one.device) {
        (Some(holder), _) => Some(holder.to_owned()),
        (None, Some(device)) => history::holder_at(rows, device, record.wall)?.map(|holder| holder.to_string()),
        (None, None) => None,
    };
    Ok(vec![FigureEntry { person: person.unwrap_or_default(), ..one }])
}

/// A checked film counts once, and has failed if it failed under any head. Its newest result counts, at the time of its
/// first: a correction changes the month that was wrong.
fn inspection_result_figures(
    rows: &(impl Rows + ?Sized),
    seq: RecordSeq,
    record: &Record,
) -> Result<Vec<FigureEntry>, RowError> {
    let of = match parse_fact(record, Fact::Draw) {
        Some(draw) => Some(InspectionId::Draw(draw)),
        None => record.fact_as_number(Fact::Entry).map(|target| InspectionId::Target(RecordSeq(target))),
    };
    let (Some(of), Some(item)) = (of, record.items.first()) else { return Ok(Vec::new()) };
    let entries = inspection::read_item_results(rows, of, *item)?;
    let Some(newest) = entries.last() else { return Ok(Vec::new()) };
    if entries[0].seq != seq {
        return Ok(Vec::new());
    }
    let failed: Vec<_> = newest.heads.iter().filter(|(_, found)| !found.met).map(|(head, _)| head.as_str()).collect();
    let figure = if failed.is_empty() { Figure::Met } else { Figure::NotMet };
    let film = trace::read_item_or_trace(rows, *item)?.map(|found| found.item);
    let visit = film.as_ref().map(|film| activity::first_activity_of_item(rows, *item, film)).transpose()?.flatten();
    Ok(vec![FigureEntry {
        person: late::answerable_person(&activity::item_times(rows, *item)?, visit.as_ref()).to_owned(),
        activity: visit.map(|row| row.id),
        device: film.map(|film| film.description.device),
        ..entry_from_record(rows, newest.seq, record, figure, failed.join(","))?
    }])
}

fn entry_from_record(
    rows: &(impl Rows + ?Sized),
    seq: RecordSeq,
    record: &Record,
    figure: Figure,
    detail: String,
) -> Result<FigureEntry, RowError> {
    Ok(FigureEntry {
        figure,
        detail,
        unit: unit_of_record(rows, record)?,
        person: record.stamp.principal.as_ref().map(ToString::to_string).unwrap_or_default(),
        at: record.wall,
        seq,
        activity: parse_fact(record, Fact::Activity),
        item: if let [only] = record.items[..] { Some(only) } else { None },
        device: parse_fact(record, Fact::Device),
        request: parse_fact(record, Fact::Request),
        due: None,
    })
}

/// The unit that a record counts for: the unit of its footage, else the unit that it names or draws from, else the unit
/// of the person who acted.
pub fn unit_of_record(rows: &(impl Rows + ?Sized), record: &Record) -> Result<Option<UnitId>, RowError> {
    if let Some(item) = record.items.first()
        && let Some(unit) = item::unit_of(rows, *item)?
    {
        return Ok(Some(unit));
    }
    if let Some(unit) = parse_fact(record, Fact::Unit) {
        return Ok(Some(unit));
    }
    if let Some(device) = parse_fact(record, Fact::Device)
        && let Some(row) = DEVICES.read(rows, &device)?
    {
        return Ok(Some(row.unit));
    }
    if let Some(draw) = parse_fact::<DrawId>(record, Fact::Draw)
        && let Some(row) = DRAWS.read(rows, &newest_first_key(draw.0))?
        && row.query.unit.is_some()
    {
        return Ok(row.query.unit);
    }
    let Some(principal) = &record.stamp.principal else { return Ok(None) };
    Ok(PRINCIPALS.read(rows, principal)?.and_then(|row| row.unit))
}

fn parse_fact<T: std::str::FromStr>(record: &Record, fact: Fact) -> Option<T> {
    record.fact_as_text(fact)?.parse().ok()
}
