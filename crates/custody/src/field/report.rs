//! The report on an activity: its items with corrected times, gaps, deadlines and findings. It is not stored but
//! computed whenever it is shown, so it is never out of date. Ticks go by its gaps and labels ([`crate::pending`]), so a
//! change to what it finds needs a new rules version.

use std::collections::BTreeSet;

use strongroom_types::{
    ItemId, UnixMillis,
    media_facts::{DARK_STRETCH, Finding, SILENT_STRETCH},
    rows::{RowError, Rows},
};

use crate::{
    base::step::Stop,
    field::{
        activity::{
            self,
            row::{ActivityRow, ItemTimesRow, Moment},
        },
        deadline::{self, Deadline, IngestDeadlines, Timeliness},
        exemption::ExemptionRow,
        gaps::{self, ExplainedSpan, GAP_TOLERANCE_MS, Gap, PossibleSpan, RecordedSpan},
        interruption::{self, InterruptionRow},
        known, unassigned,
    },
    item::{
        DEVICE_TIME_MIN, ItemRow, bytes,
        trace::{self, Going, GoneItemTrace},
    },
    keeping::shared::ActivityAttachmentRow,
    rulebook::in_force,
};

/// The times of a document and of its recordings may differ by this much (R-000-10).
const DOCUMENT_TOLERANCE_MS: u64 = 60_000;

/// 记录保存情况, judged by times only: whether the stored bytes are good is checked elsewhere.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum PreservationStatus {
    /// Its end is not known yet.
    InProgress,
    /// No gap is open.
    Complete,
    /// Number of open gaps.
    Gaps(usize),
    /// Nothing was recorded, and an exemption explains it.
    Exempt,
    /// Recordings are on a sealed device and will never be ingested (B10).
    Sealed,
    /// Nothing was recorded, and nothing explains it.
    NoFootage,
    /// It has more items than one report reads.
    TooManyItems,
}

impl PreservationStatus {
    /// Stable word for people and scripts.
    #[must_use]
    pub const fn name(self) -> &'static str {
        match self {
            Self::InProgress => "in_progress",
            Self::Complete => "complete",
            Self::Gaps(_) => "gaps_open",
            Self::Exempt => "exempt",
            Self::Sealed => "sealed",
            Self::NoFootage => "no_footage",
            Self::TooManyItems => "too_many_items",
        }
    }
}

#[derive(Clone, Debug)]
pub struct ItemReport {
    pub id: ItemId,
    pub item: ItemRow,
    pub attached: ActivityAttachmentRow,
    pub times: ItemTimesRow,
    /// Whether it counts as a recording of this activity.
    pub counts: bool,
    /// Present if it was disposed of or removed. `item` then has its times, and nothing that people wrote.
    pub gone: Option<GoneItemTrace>,
    /// Its seal; or, if that was late, the first seal of the same recording.
    pub came: UnixMillis,
    pub ingest: Timeliness,
    pub label: Timeliness,
    pub findings: Vec<String>,
}

#[derive(Clone, Debug)]
pub struct ActivityReport {
    pub items: Vec<ItemReport>,
    /// Also closed ones.
    pub gaps: Vec<Gap>,
    pub interruptions: Vec<InterruptionRow>,
    pub exemptions: Vec<ExemptionRow>,
    /// Expected angles without a recording (R-000-17).
    pub missing_angles: Vec<String>,
    pub ingest_due: Option<Deadline>,
    pub label_due: Option<Deadline>,
    /// State of the activity as a whole.
    pub ingest: Timeliness,
    pub preservation: PreservationStatus,
    pub findings: Vec<String>,
}

impl ActivityReport {
    /// The recordings that still lack labels.
    pub(crate) fn unlabelled_items(&self) -> impl Iterator<Item = &ItemReport> {
        self.items.iter().filter(|item| item.counts && item.gone.is_none() && item.times.labelled_at.is_none())
    }
}

pub fn build_report(
    rows: &(impl Rows + ?Sized),
    activity: &ActivityRow,
    now: UnixMillis,
) -> Result<ActivityReport, Stop> {
    let rules = deadline::from_profile(&in_force::shared_profile_of_unit(rows, &activity.unit)?.profile);
    let (interruptions, exemptions) = interruption::read_interruptions_and_exemptions(rows, activity)?;
    let attached = activity::read_attached_items(rows, activity)?;
    let recordings = attached.recordings;
    let timed = attached.timed;
    // The end of a log says nothing of the activity.
    let recorded = timed.iter().map(|film| film.end).chain(recordings.iter().map(|any| any.start)).max();
    let ingest_due = deadline::ingest_deadline(&rules, activity, recorded);
    let label_due = deadline::label_deadline(&rules, activity, recorded);
    let due = (ingest_due.as_ref(), label_due.as_ref());
    let counts: BTreeSet<ItemId> = recordings.iter().map(|recording| recording.item).collect();
    let mut items = Vec::new();
    for (id, row) in attached.rows {
        items.extend(item_report(rows, activity, (id, row), counts.contains(&id), (&rules, due), now)?);
    }
    // Where the times of a recording are lost, nobody can say that there was a gap, or that a document differs.
    let is_untimed = items.iter().any(|item| item.counts && item.gone == Some(GoneItemTrace::Untimed));
    let mut gaps = if is_untimed { Vec::new() } else { find_activity_gaps(activity, &timed, &interruptions) };
    let possible = spans_of_uncertain_films(&items);
    gaps.iter_mut().for_each(|gap| gap.is_unknown = gaps::may_recordings_cover_gaps([&*gap], &possible));
    let preservation = preservation_status(activity, &recordings, &gaps, &exemptions, attached.whole);
    let ingest = overall_timeliness(ingest_due.as_ref(), &items, is_absence_explained(activity, &exemptions), now);
    let missing_angles = missing_camera_angles(activity, &items);
    let mut findings = activity.derive_findings();
    if !is_untimed && document_times_differ(activity, &timed, &possible) {
        findings.push("DOCUMENT_TIME_MISMATCH".to_owned());
    }
    add_findings(&mut findings, activity, &exemptions, &missing_angles, (preservation, &gaps, &possible));
    // These are no gaps, since a film of the night is dark too. But they qualify "complete", so the activity has them.
    for doubt in [Finding::PausesNotChecked.name(), DARK_STRETCH, SILENT_STRETCH] {
        let mut of_items = items.iter().filter(|item| item.counts).flat_map(|item| &item.findings);
        findings.extend(of_items.find(|finding| *finding == doubt).cloned());
    }
    Ok(ActivityReport {
        items,
        gaps,
        interruptions,
        exemptions,
        missing_angles,
        ingest_due,
        label_due,
        ingest,
        preservation,
        findings,
    })
}

fn find_activity_gaps(
    activity: &ActivityRow,
    recordings: &[RecordedSpan],
    interruptions: &[InterruptionRow],
) -> Vec<Gap> {
    let mut covered: Vec<_> =
        interruptions.iter().map(|row| ExplainedSpan { seq: row.seq, from: row.from, to: row.to }).collect();
    // A sealed device is never read, so its recordings may cover every gap; the activity gets a finding for it.
    let whole = |seq| ExplainedSpan { seq, from: activity.started_at, to: UnixMillis(i64::MAX / 2) };
    covered.splice(0..0, activity.sealed.iter().map(|(_, seq)| whole(*seq)));
    let ended = activity.newest_time_for(Moment::ActivityEnded);
    gaps::find_gaps(activity.started_at, ended, recordings, &covered, GAP_TOLERANCE_MS)
}

/// Of the films and sounds whose length or time is unknown. An empty file has recorded nothing.
fn spans_of_uncertain_films(items: &[ItemReport]) -> Vec<PossibleSpan> {
    let films = || {
        items
            .iter()
            .filter(|it| it.counts && it.item.description.is_video_or_audio() && it.item.original.size_bytes > 0)
    };
    let start_of = |film: &ItemReport| film.times.corrected_time(film.item.description.recorded_start);
    let span_of = |film: &ItemReport| {
        let about = &film.item.description;
        let start = start_of(film);
        if film.times.undated_at.is_some() || start < DEVICE_TIME_MIN {
            return Some(PossibleSpan::Anywhere { length_ms: about.length_ms() });
        }
        let later = films().filter(|other| other.item.description.device == about.device).map(start_of);
        about.length_ms().is_none().then(|| PossibleSpan::From { start, until: later.filter(|at| *at > start).min() })
    };
    films().filter_map(span_of).collect()
}

fn item_report(
    rows: &(impl Rows + ?Sized),
    activity: &ActivityRow,
    (id, attached): (ItemId, ActivityAttachmentRow),
    counts: bool,
    (rules, (ingest_due, label_due)): (&IngestDeadlines, (Option<&Deadline>, Option<&Deadline>)),
    now: UnixMillis,
) -> Result<Option<ItemReport>, RowError> {
    let Some(trace::ItemForReports { item, gone }) = trace::read_item_or_trace(rows, id)? else { return Ok(None) };
    let mut times = activity::item_times(rows, id)?;
    let stopped_at = if let Some(GoneItemTrace::Traced { unlabelled_at }) = gone { unlabelled_at } else { None };
    let lacks_required_labels = || match gone {
        None => known::missing_required_labels(rows, rules, id, &item).map(|untyped| !untyped.missing.is_empty()),
        Some(_) => Ok(stopped_at.is_some()),
    };
    if times.labelled_at.is_none() && !lacks_required_labels()? {
        // The opening of the activity said what was missing.
        times.labelled_at = Some(item.sealed_at.max(activity.opened_at));
    }
    let is_left_out = item.is_left_out_of_reports();
    let ingest_due = if is_left_out { None } else { ingest_due };
    let label_due = if is_left_out { None } else { label_due };
    let is_sealed_late = deadline::timeliness_at(ingest_due, Some(item.sealed_at), now) == Timeliness::Late;
    let came = if is_sealed_late { first_sealed_at(rows, &item)? } else { item.sealed_at };
    let ingest = deadline::timeliness_at(ingest_due, Some(came), now);
    let label = deadline::timeliness_at(label_due, times.labelled_at, stopped_at.unwrap_or(now));
    let mut findings =
        activity::late_recording_finding(activity, times.corrected_time(item.description.recorded_start));
    if ingest == Timeliness::Late {
        findings.push(super::intake::LATE.to_owned());
    }
    if !activity::was_item_in_activity_unit(rows, &item, activity)? {
        findings.push("ACTIVITY_OF_OTHER_UNIT".to_owned());
    }
    for finding in &item.findings {
        if !findings.contains(finding) {
            findings.push(finding.clone());
        }
    }
    Ok(Some(ItemReport { id, item, attached, times, counts, gone, came, ingest, label, findings }))
}

/// A recording that is sent again with a forgotten label has been here since it first came.
fn first_sealed_at(rows: &(impl Rows + ?Sized), item: &ItemRow) -> Result<UnixMillis, RowError> {
    let mut first = item.sealed_at;
    for twin in bytes::items_with_blake3(rows, item.original.blake3)? {
        if let Some(other) = trace::read_item_or_trace(rows, twin)?.filter(|other| item.is_repeat_of(&other.item)) {
            first = first.min(other.item.sealed_at);
        }
    }
    Ok(first)
}

/// The facts that reports have to remember of an item that is about to go.
pub(crate) fn report_facts_of_departing_item(
    rows: &dyn Rows,
    id: ItemId,
    item: &ItemRow,
    now: UnixMillis,
) -> Result<Going, Stop> {
    let rules = deadline::from_profile(&in_force::shared_profile_of_unit(rows, &item.description.unit)?.profile);
    Ok(Going {
        unlabelled_at: (!known::missing_required_labels(rows, &rules, id, item)?.missing.is_empty()).then_some(now),
        is_unassigned: unassigned::status_if_unassigned(rows, id, item, now)?.is_some(),
    })
}

/// Whether something explains why there is no recording.
fn is_absence_explained(activity: &ActivityRow, exemptions: &[ExemptionRow]) -> bool {
    !exemptions.is_empty() || !activity.sealed.is_empty()
}

/// Late as soon as one item is late. Without items it is not done, unless something explains it.
fn overall_timeliness(due: Option<&Deadline>, items: &[ItemReport], explained: bool, now: UnixMillis) -> Timeliness {
    match last_arrival_time(items) {
        None if explained => Timeliness::OnTime,
        // It has only footage that came back after its disposal, and that has no deadline.
        None if items.iter().any(|item| item.counts) => Timeliness::Open,
        newest => deadline::timeliness_at(due, newest, now),
    }
}

/// When the last recording that has a deadline came.
pub(super) fn last_arrival_time(items: &[ItemReport]) -> Option<UnixMillis> {
    items.iter().filter(|item| item.counts && !item.item.is_left_out_of_reports()).map(|item| item.came).max()
}

fn preservation_status(
    activity: &ActivityRow,
    recordings: &[RecordedSpan],
    gaps: &[Gap],
    exemptions: &[ExemptionRow],
    whole: bool,
) -> PreservationStatus {
    let open = gaps.iter().filter(|gap| gap.is_unexplained()).count();
    if !whole {
        PreservationStatus::TooManyItems
    } else if recordings.is_empty() && !exemptions.is_empty() {
        PreservationStatus::Exempt
    } else if recordings.is_empty() && !activity.sealed.is_empty() {
        PreservationStatus::Sealed
    } else if activity.newest_time_for(Moment::ActivityEnded).is_none() {
        PreservationStatus::InProgress
    } else if recordings.is_empty() {
        PreservationStatus::NoFootage
    } else if open > 0 {
        PreservationStatus::Gaps(open)
    } else {
        PreservationStatus::Complete
    }
}

fn missing_camera_angles(activity: &ActivityRow, items: &[ItemReport]) -> Vec<String> {
    let there: BTreeSet<&str> =
        items.iter().filter(|item| item.counts).filter_map(|item| item.attached.angle.as_deref()).collect();
    activity.angles.iter().filter(|angle| !there.contains(angle.as_str())).cloned().collect()
}

fn add_findings(
    findings: &mut Vec<String>,
    activity: &ActivityRow,
    exemptions: &[ExemptionRow],
    missing_angles: &[String],
    (preservation, gaps, possible): (PreservationStatus, &[Gap], &[PossibleSpan]),
) {
    if !missing_angles.is_empty() {
        findings.push("ANGLE_MISSING".to_owned());
    }
    if exemptions.iter().any(|exemption| !exemption.has_work_record()) {
        findings.push(super::exemption::WORK_RECORD_MISSING.to_owned());
    }
    for finding in exemptions.iter().flat_map(|exemption| &exemption.findings) {
        if !findings.contains(finding) {
            findings.push(finding.clone());
        }
    }
    match preservation {
        PreservationStatus::NoFootage => findings.push("NO_FOOTAGE_NO_EXEMPTION".to_owned()),
        PreservationStatus::Gaps(_) => {
            let open = || gaps.iter().filter(|gap| gap.is_unexplained());
            // Each gap may be unknown, while it is certain that not all of them were recorded.
            findings.extend((!gaps::may_recordings_cover_gaps(open(), possible)).then(|| "GAP_OPEN".to_owned()));
            findings.extend(open().any(|gap| gap.is_unknown).then(|| "COVERAGE_UNKNOWN".to_owned()));
        }
        PreservationStatus::InProgress
        | PreservationStatus::Complete
        | PreservationStatus::Exempt
        | PreservationStatus::Sealed
        | PreservationStatus::TooManyItems => {}
    }
    if !activity.sealed.is_empty() {
        findings.push("SUSPECTED_SECRET_NOT_UPLOADED".to_owned());
    }
}

/// Both values stay as they are; the difference is a finding.
fn document_times_differ(activity: &ActivityRow, recordings: &[RecordedSpan], possible: &[PossibleSpan]) -> bool {
    let Some(document) = &activity.document else { return false };
    let start = recordings.iter().map(|recording| recording.start).min();
    let end = recordings.iter().map(|recording| recording.end).max();
    let far = |said: Option<UnixMillis>, seen: Option<UnixMillis>| match (said, seen) {
        (Some(said), Some(seen)) => said.ms_since(seen).unsigned_abs() > DOCUMENT_TOLERANCE_MS,
        (_, _) => false,
    };
    let is_start_known = !possible.iter().any(|span| matches!(span, PossibleSpan::Anywhere { .. }));
    let is_end_known = possible.iter().all(|span| matches!(span, PossibleSpan::From { until: Some(_), .. }));
    (is_start_known && far(document.start, start)) || (is_end_known && far(document.end, end))
}
