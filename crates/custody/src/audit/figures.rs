//! Figures of a period 通报、考评 (R-000-27, R-003-6d, R-004-23): what activities, footage, requests and devices come to, by unit
//! and by person.
//!
//! A figure is not stored. It counts rows and records, and each thing that it counts names its record, so that a reader
//! who doubts the figure can check it. Nothing is judged here: [`crate::field::deadline`] decides what is late,
//! [`crate::field::gaps`] what is a gap.

use strongroom_profile::act::Act;
use strongroom_profile::figures::Figure;
use strongroom_types::{
    ActivityId, DeviceId, DrawId, ErrorKind, ItemId, RecordSeq, RequestId, UnitId, UnixMillis,
    rows::{Key, RowError, Rows},
};

use crate::{
    base::{
        cluster::{RECORDS_INDEXED, newest_first},
        record::{Fact, Record},
        scan::each,
        step::Stop,
    },
    field::{activity::row::ItemTimesRow, unassigned},
    field::{
        activity::{self, row::ActivityRow},
        deadline::Standing,
        device::{DEVICE_ENTRIES, DEVICE_INCIDENTS},
        gaps::Gap,
        report::{self, Preservation},
    },
    inspection::{self, InspectionOf, draw::DRAWS},
    item,
    item::{ItemRow, trace},
    registers::{access::PRINCIPALS, equipment::DEVICES},
};

/// One thing that a figure counts.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Counted {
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
}

/// The figures of an activity, as it stands at `now`. It counts for its first officer, or else for the person
/// who opened it.
pub fn of_activity(rows: &(impl Rows + ?Sized), activity: &ActivityRow, now: UnixMillis) -> Result<Vec<Counted>, Stop> {
    let report = report::of(rows, activity, now)?;
    let one = |figure| Counted {
        figure,
        detail: String::new(),
        unit: Some(activity.unit.clone()),
        person: first_officer(activity),
        at: activity.started_at,
        seq: activity.seq,
        activity: Some(activity.id.clone()),
        item: None,
        device: None,
        request: None,
    };
    let is_recorded = report.items.iter().any(|item| item.counts);
    let mut counted = vec![one(Figure::Activities), one(fate(report.preservation, is_recorded))];
    if report.ingest == Standing::Overdue {
        counted.push(one(Figure::NotBroughtIn));
    }
    for item in report.items.iter().filter(|item| item.counts) {
        let of_item = |(figure, at, seq)| Counted {
            at,
            seq,
            item: Some(item.id),
            device: Some(item.item.description.device.clone()),
            ..one(figure)
        };
        counted.extend(item_figures(&item.item, &item.times, item.ingest, item.label).map(of_item));
    }
    let gap = |gap: &Gap| Counted { detail: format!("{} – {}", gap.from, gap.to), at: gap.from, ..one(Figure::Gaps) };
    // Where nothing was recorded at all, that is said already.
    counted.extend(report.gaps.iter().filter(|gap| is_recorded && gap.is_open()).map(gap));
    Ok(counted)
}

/// The figures of a recording without an activity. It counts for whoever had the device, or else for nobody.
pub fn of_item(rows: &(impl Rows + ?Sized), id: ItemId, item: &ItemRow, now: UnixMillis) -> Result<Vec<Counted>, Stop> {
    let Some(alone) = unassigned::of(rows, id, item, now)? else { return Ok(Vec::new()) };
    let one = |(figure, at, seq)| Counted {
        figure,
        detail: String::new(),
        unit: Some(item.description.unit.clone()),
        person: alone.times.user.as_ref().map(ToString::to_string).unwrap_or_default(),
        at,
        seq,
        activity: None,
        item: Some(id),
        device: Some(item.description.device.clone()),
        request: None,
    };
    let marks = [Figure::Unassigned].into_iter().chain(alone.is_undated.then_some(Figure::Undated));
    let marks = marks.map(|figure| (figure, alone.started.unwrap_or(item.sealed_at), item.seq));
    Ok(marks.chain(item_figures(item, &alone.times, alone.ingest, alone.label)).map(one).collect())
}

/// The fate of the recording that an activity has to have: one figure for each activity.
const fn fate(preservation: Preservation, is_recorded: bool) -> Figure {
    match preservation {
        _ if is_recorded => Figure::Recorded,
        Preservation::Exempt => Figure::Exempt,
        Preservation::Sealed => Figure::DeviceSealed,
        Preservation::NoFootage => Figure::NotRecorded,
        Preservation::InProgress => Figure::NotEnded,
        Preservation::Complete | Preservation::Gaps(_) | Preservation::TooManyItems => Figure::Recorded,
    }
}

fn item_figures(
    sealed: &ItemRow,
    labelled: &ItemTimesRow,
    ingest: Standing,
    label: Standing,
) -> impl Iterator<Item = (Figure, UnixMillis, RecordSeq)> + use<> {
    let ingest = match ingest {
        Standing::OnTime => Some(Figure::OnTime),
        Standing::Late => Some(Figure::Late),
        Standing::Open | Standing::Due | Standing::Warned | Standing::Overdue => None,
    };
    let label = match label {
        Standing::Late => Some(Figure::LabelledLate),
        Standing::Overdue => Some(Figure::Unlabelled),
        Standing::Open | Standing::Due | Standing::Warned | Standing::OnTime => None,
    };
    let ingest = ingest.map(|figure| (figure, sealed.sealed_at, sealed.seq));
    let at = (labelled.labelled_at.unwrap_or(sealed.sealed_at), labelled.labelled_seq.unwrap_or(sealed.seq));
    ingest.into_iter().chain(label.map(|figure| (figure, at.0, at.1)))
}

/// At most `limit` records of faults and losses of devices, from `seq` back.
pub fn incidents(rows: &dyn Rows, seq: RecordSeq, limit: usize) -> Result<Vec<RecordSeq>, Stop> {
    if RECORDS_INDEXED.read(rows, &())?.is_some() {
        let after = newest_first(seq.0.saturating_add(1)).to_bytes();
        let found = DEVICE_INCIDENTS.scan(rows, &(), Some(after.as_slice()), limit)?;
        return Ok(found.into_iter().map(|(_, seq)| seq).collect());
    }
    let mut found = Vec::new();
    each(&DEVICE_ENTRIES, rows, |entry| {
        found.extend((entry.what.is_incident() && entry.seq <= seq).then_some(entry.seq));
        Ok(())
    })?;
    found.sort_unstable();
    Ok(found.into_iter().rev().take(limit).collect())
}

/// The figures of a record.
pub fn of_record(rows: &(impl Rows + ?Sized), seq: RecordSeq, record: &Record) -> Result<Vec<Counted>, RowError> {
    let act = || record.text(Fact::RequestAct).unwrap_or_default().to_owned();
    let (figure, detail) = match (record.refused, record.act) {
        // A refused caller whose key belongs to no registered person is not counted.
        (Some(_), _) if record.stamp.principal.is_none() => return Ok(Vec::new()),
        (Some(reason), _) if reason.kind() == ErrorKind::RefusedByPolicy => {
            (Figure::Refusals, reason.name().to_owned())
        }
        // Somebody mistyped, or had to try again: no rule was in their way.
        (Some(_), _) => return Ok(Vec::new()),
        (None, Act::RequestSubmit) => (Figure::Requests, act()),
        (None, Act::RequestReject) => (Figure::Rejected, String::new()),
        (None, Act::ViewBegin) => (Figure::Views, String::new()),
        (None, Act::CopyOutBegin) => (Figure::HandedOut, act()),
        (None, Act::DeviceReportFault) => (Figure::Faults, String::new()),
        (None, Act::DeviceReportLoss) => (Figure::Losses, String::new()),
        (None, Act::DrawRecord) => (Figure::Draws, String::new()),
        (None, Act::InspectionResult) => return results(rows, seq, record),
        (None, _) => return Ok(Vec::new()),
    };
    Ok(vec![told(rows, seq, record, figure, detail)?])
}

/// Counts the heads of an inspection result, met or not met, for whoever recorded. An entry that a later one corrects no longer counts.
fn results(rows: &(impl Rows + ?Sized), seq: RecordSeq, record: &Record) -> Result<Vec<Counted>, RowError> {
    let of = match named_in(record, Fact::Draw) {
        Some(draw) => Some(InspectionOf::Draw(draw)),
        None => record.number(Fact::Entry).map(|target| InspectionOf::Target(RecordSeq(target))),
    };
    let (Some(of), Some(item)) = (of, record.items.first()) else { return Ok(Vec::new()) };
    let Some(newest) = inspection::entries(rows, of, *item)?.pop().filter(|entry| entry.seq == seq) else {
        return Ok(Vec::new());
    };
    let figure = |met| if met { Figure::Met } else { Figure::NotMet };
    let (person, activity) = answerable(rows, *item)?;
    let one = |(head, met)| {
        Ok(Counted {
            person: person.clone(),
            activity: activity.clone(),
            ..told(rows, seq, record, figure(met), head)?
        })
    };
    newest.heads.into_iter().map(|(head, found)| (head, found.met)).map(one).collect()
}

/// The person who had the camera, and the recording's activity. If they were not at it, its first officer.
fn answerable(rows: &(impl Rows + ?Sized), id: ItemId) -> Result<(String, Option<ActivityId>), RowError> {
    let Some(trace::Counted { item, .. }) = trace::read(rows, id)? else { return Ok(Default::default()) };
    let holder = activity::times(rows, id)?.user.map(|user| user.to_string()).unwrap_or_default();
    Ok(match activity::first_of(rows, id, &item)? {
        Some(row) if row.officers.iter().any(|officer| officer.name == holder) => (holder, Some(row.id)),
        Some(row) => (first_officer(&row), Some(row.id)),
        None => (holder, None),
    })
}

fn first_officer(activity: &ActivityRow) -> String {
    activity.officers.first().map_or_else(|| activity.opened_by.to_string(), |first| first.name.clone())
}

fn told(
    rows: &(impl Rows + ?Sized),
    seq: RecordSeq,
    record: &Record,
    figure: Figure,
    detail: String,
) -> Result<Counted, RowError> {
    Ok(Counted {
        figure,
        detail,
        unit: unit_of(rows, record)?,
        person: record.stamp.principal.as_ref().map(ToString::to_string).unwrap_or_default(),
        at: record.wall,
        seq,
        activity: named_in(record, Fact::Activity),
        item: record.items.first().copied().filter(|_| record.items.len() == 1),
        device: named_in(record, Fact::Device),
        request: named_in(record, Fact::Request),
    })
}

/// The unit that a record counts for: the unit of its footage, else the unit that it names or draws from, else the unit
/// of the person who acted.
pub fn unit_of(rows: &(impl Rows + ?Sized), record: &Record) -> Result<Option<UnitId>, RowError> {
    if let Some(item) = record.items.first()
        && let Some(unit) = item::unit_of(rows, *item)?
    {
        return Ok(Some(unit));
    }
    if let Some(unit) = named_in(record, Fact::Unit) {
        return Ok(Some(unit));
    }
    if let Some(device) = named_in(record, Fact::Device)
        && let Some(row) = DEVICES.read(rows, &device)?
    {
        return Ok(Some(row.unit));
    }
    if let Some(draw) = named_in::<DrawId>(record, Fact::Draw)
        && let Some(row) = DRAWS.read(rows, &newest_first(draw.0))?
        && row.query.unit.is_some()
    {
        return Ok(row.query.unit);
    }
    let Some(principal) = &record.stamp.principal else { return Ok(None) };
    Ok(PRINCIPALS.read(rows, principal)?.and_then(|row| row.unit))
}

fn named_in<T: std::str::FromStr>(record: &Record, fact: Fact) -> Option<T> {
    record.text(fact)?.parse().ok()
}
