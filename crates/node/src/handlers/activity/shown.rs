//! Rows of activities as messages.

use std::collections::BTreeSet;

use strongroom_custody::field::{
    activity::row::{self, ActivityRow},
    deadline,
    exemption::ExemptionRow,
    gaps,
    interruption::InterruptionRow,
    late::{self, ActivityPastDeadline, RecordingDeadlines},
    long_term,
    notice::NoticeRow,
    report::{ActivityReport, ItemReport, PreservationStatus},
    statement::FiledStatement,
};
use strongroom_profile::figures::Month;
use strongroom_proto::activity::{ActivityReport as WireReport, *};

use super::super::{catalog::prompt_to_wire, wire::text_or_empty};
use crate::handlers::prelude::*;

/// State of the shards of an activity's items.
#[derive(Clone, Copy)]
pub(super) enum Fixity {
    /// No shard waits for repair.
    Good,
    /// The number of shards that wait for repair, plus one for each lost item.
    Bad(u32),
    /// There are too many shards to check in one call, or too many of their disks are unreachable.
    Unknown,
}

pub(super) fn report_to_wire(
    row: &ActivityRow,
    report: &ActivityReport,
    fixity: Fixity,
    is_listed: impl Fn(&ItemReport) -> bool,
) -> WireReport {
    let kept = || report.items.iter().filter(|item| item.gone.is_none());
    WireReport {
        preservation_detail: preservation_detail_name(report, fixity).to_owned(),
        activity: Some(activity_to_wire(row)),
        items: kept().filter(|one| is_listed(one)).map(|one| item_to_wire(row, one)).collect(),
        item_count: u32::try_from(kept().count()).unwrap_or(u32::MAX),
        gaps: report.gaps.iter().map(|found| gap_to_wire(row, found)).collect(),
        interruptions: report.interruptions.iter().map(|told| interruption_to_wire(row.unit.as_str(), told)).collect(),
        exemptions: report.exemptions.iter().map(|told| exemption_to_wire(row.unit.as_str(), told)).collect(),
        missing_angles: report.missing_angles.clone(),
        ingest_due: report.ingest_due.as_ref().map(deadline_to_wire),
        label_due: report.label_due.as_ref().map(deadline_to_wire),
        ingest: report.ingest.name().to_owned(),
        preservation: preservation_status_name(report.preservation, fixity).to_owned(),
        bad_shards: if let Fixity::Bad(count) = fixity { count } else { 0 },
        findings: report.findings.clone(),
        prompts: Vec::new(),
    }
}

/// An activity is complete only if it has no open gap and its shards are intact (R-003-5c).
const fn preservation_status_name(times: PreservationStatus, fixity: Fixity) -> &'static str {
    match (times, fixity) {
        (PreservationStatus::Complete, Fixity::Bad(_)) => "fixity_bad",
        (PreservationStatus::Complete, Fixity::Unknown) => "fixity_unknown",
        (times, _) => times.name(),
    }
}

/// Qualifies the status, because a reader takes "complete" to mean that everything was recorded and still exists. An
/// explained gap is still a gap.
fn preservation_detail_name(report: &ActivityReport, fixity: Fixity) -> &'static str {
    let gone = || report.items.iter().filter(|item| item.counts).map(|item| item.gone.is_some());
    match report.preservation {
        _ if gone().any(|is| is) && gone().all(|is| is) => "gone",
        PreservationStatus::Complete if matches!(fixity, Fixity::Bad(_)) => "",
        PreservationStatus::Complete if gone().any(|is| is) => "partly_gone",
        PreservationStatus::Complete if !report.gaps.is_empty() => "gaps_explained",
        PreservationStatus::Gaps(_) if report.gaps.iter().all(|gap| gap.is_unknown || !gap.is_unexplained()) => {
            "coverage_unknown"
        }
        _ => "",
    }
}

fn activity_to_wire(row: &ActivityRow) -> Activity {
    let moments = row.moments.iter().flat_map(|(name, values)| values.iter().map(|value| moment_to_wire(*name, value)));
    Activity {
        activity_id: row.id.to_string(),
        unit_id: row.unit.to_string(),
        kind: row.kind.clone(),
        officers: row
            .officers
            .iter()
            .map(|officer| Officer { name: officer.name.clone(), certificate: officer.certificate.clone() })
            .collect(),
        place: row.place.clone(),
        started_unix_ms: row.started_at.0,
        matter: row.matter.clone(),
        party: row.party.clone(),
        document: row.document.as_ref().map(|document| Document {
            name: document.name.clone(),
            start_unix_ms: time_to_wire(document.start),
            end_unix_ms: time_to_wire(document.end),
        }),
        angles: row.angles.clone(),
        opened_by: row.opened_by.to_string(),
        opened_unix_ms: row.opened_at.0,
        record_seq: row.seq.0,
        phases: row.phases.iter().map(phase_to_wire).collect(),
        moments: moments.collect(),
        corrections: row.corrections.iter().map(correction_to_wire).collect(),
    }
}

fn phase_to_wire(phase: &row::Phase) -> Phase {
    Phase {
        name: phase.name.clone(),
        place: phase.place.clone(),
        started_unix_ms: phase.started_at.0,
        ended_unix_ms: time_to_wire(phase.ended_at),
        record_seq: phase.seq.0,
    }
}

fn moment_to_wire(name: row::Moment, value: &row::GivenTime) -> Moment {
    let delay = value.delay.as_ref();
    let answer = delay.and_then(|delay| delay.answer.as_ref());
    Moment {
        name: name.name().to_owned(),
        at_unix_ms: value.at.0,
        by: value.by.to_string(),
        entered_unix_ms: value.entered_at.0,
        reason: value.reason.clone(),
        delay: text_or_empty(delay.map(row::Delay::code_or_words)),
        record_seq: value.seq.0,
        delay_words: text_or_empty(delay.map(|delay| &delay.words)),
        delay_state: text_or_empty(delay.map(row::Delay::state_word)),
        delay_answered_by: text_or_empty(answer.map(|answer| &answer.by)),
        delay_refusal: text_or_empty(answer.and_then(|answer| answer.refused.as_ref())),
    }
}

pub(super) fn late_activity_to_wire(
    row: &ActivityRow,
    report: &ActivityReport,
    late: &ActivityPastDeadline,
) -> LateActivity {
    let late_films = RecordingDeadlines::all_for_activity(row, report).filter(RecordingDeadlines::was_ingested_late);
    let films = strongroom_custody::field::repeats::drop_repeated_recordings(late_films.collect());
    let missing = late::is_footage_overdue(report).then(|| late::first_officer_or_opener(row));
    let people: BTreeSet<_> = films.iter().map(|film| film.person).chain(missing).collect();
    let told = late.delay.as_ref().map(|value| moment_to_wire(row::Moment::ReturnedToUnit, value)).unwrap_or_default();
    LateActivity {
        unit_id: row.unit.to_string(),
        month: late.due_month(),
        activity_id: row.id.to_string(),
        officers: row.officers.iter().map(|officer| officer.name.as_str()).collect::<Vec<_>>().join("、"),
        due_unix_ms: late.due.0,
        came_unix_ms: time_to_wire(late.came),
        state: late.state.name().to_owned(),
        delay: told.delay,
        delay_words: told.delay_words,
        delay_by: told.by,
        delay_state: told.delay_state,
        delay_answered_by: told.delay_answered_by,
        delay_refusal: told.delay_refusal,
        item_ids: films.iter().map(|film| film.id.into()).collect(),
        counts_for: people.into_iter().filter(|person| !person.is_empty()).map(str::to_owned).collect(),
        report_month: Month::name_at(row.earliest_start),
    }
}

fn correction_to_wire(correction: &row::Correction) -> Correction {
    Correction {
        field: correction.field.clone(),
        before: correction.before.clone(),
        after: correction.after.clone(),
        reason: correction.reason.clone(),
        by: correction.by.to_string(),
        at_unix_ms: correction.at.0,
        record_seq: correction.seq.0,
    }
}

fn item_to_wire(row: &ActivityRow, report: &ItemReport) -> ActivityItem {
    let about = &report.item.description;
    ActivityItem {
        item_id: item_id_to_wire(Some(report.id)),
        device_id: about.device.to_string(),
        recorded_start_unix_ms: about.recorded_start.0,
        recorded_end_unix_ms: about.recorded_end.0,
        corrected_start_unix_ms: report.times.corrected_time(about.recorded_start).0,
        corrected_end_unix_ms: report.times.corrected_time(about.recorded_end).0,
        clock_offset_ms: report.times.clock.as_ref().map(|clock| clock.offset_ms),
        sealed_unix_ms: report.item.sealed_at.0,
        labelled_unix_ms: time_to_wire(report.times.labelled_at),
        phase: report.attached.phase,
        angle: report.attached.angle.clone().unwrap_or_default(),
        counts: report.counts,
        counts_for: late::answerable_person(&report.times, Some(row)).to_owned(),
        detached_because: text_or_empty(report.attached.detached.as_ref().map(|gone| &gone.reason)),
        ingest: report.ingest.name().to_owned(),
        label: report.label.name().to_owned(),
        findings: report.findings.clone(),
    }
}

fn gap_to_wire(row: &ActivityRow, gap: &gaps::Gap) -> Gap {
    Gap {
        activity_id: row.id.to_string(),
        from_unix_ms: gap.from.0,
        to_unix_ms: gap.to.0,
        after_item_id: item_id_to_wire(gap.after),
        before_item_id: item_id_to_wire(gap.before),
        phase: row.phase_number_at(gap.from),
        closed_by: gap.closed_by.map(|seq| seq.0),
        unknown: gap.is_unknown,
    }
}

fn deadline_to_wire(deadline: &deadline::Deadline) -> Deadline {
    Deadline {
        first_unix_ms: deadline.first.0,
        current_unix_ms: deadline.current.0,
        earliest_unix_ms: deadline.earliest.0,
        assumed: deadline.assumed,
    }
}

pub(super) fn interruption_to_wire(unit: &str, row: &InterruptionRow) -> Interruption {
    Interruption {
        record_seq: row.seq.0,
        activity_id: row.activity.to_string(),
        unit_id: unit.to_owned(),
        from_unix_ms: row.from.0,
        to_unix_ms: row.to.0,
        cause: row.cause.clone(),
        cause_zh: row.cause_words.clone(),
        text: row.text.clone(),
        voice_note_item_id: item_id_to_wire(row.voice_note.map(|note| note.item)),
        voice_note_offset_ms: row.voice_note.map_or(0, |note| note.offset_ms),
        statement_item_id: item_id_to_wire(row.statement),
        reported_to: row.reported_to.clone(),
        kept_by: text_or_empty(row.kept_by.as_ref()),
        by: row.by.to_string(),
        at_unix_ms: row.at.0,
        filed: row.filed.iter().map(statement_to_wire).collect(),
    }
}

pub(super) fn exemption_to_wire(unit: &str, row: &ExemptionRow) -> Exemption {
    let mut findings = row.findings.clone();
    if !row.has_work_record() {
        findings.push(strongroom_custody::field::exemption::WORK_RECORD_MISSING.to_owned());
    }
    Exemption {
        record_seq: row.seq.0,
        activity_id: row.activity.to_string(),
        unit_id: unit.to_owned(),
        cause: row.cause.clone(),
        cause_zh: row.cause_words.clone(),
        text: row.text.clone(),
        legal_basis: row.legal_basis.clone(),
        consented_by: row.consented_by.clone(),
        consent_office: row.consent_office.name().to_owned(),
        consented_unix_ms: row.consented_at.0,
        work_record_item_id: item_id_to_wire(row.work_record),
        reported_to: row.reported_to.clone(),
        by: row.by.to_string(),
        at_unix_ms: row.at.0,
        findings,
        filed: row.filed.iter().map(statement_to_wire).collect(),
    }
}

fn statement_to_wire(filed: &FiledStatement) -> Statement {
    Statement {
        item_id: item_id_to_wire(Some(filed.item)),
        reported_to: filed.reported_to.clone(),
        by: filed.by.to_string(),
        at_unix_ms: filed.at.0,
        record_seq: filed.seq.0,
    }
}

pub(super) fn notice_to_wire(row: &NoticeRow, prompts: Vec<long_term::TriggerPrompt>) -> Notice {
    Notice {
        record_seq: row.seq.0,
        unit_id: row.unit.to_string(),
        finding: row.finding.clone(),
        activity_id: text_or_empty(row.activity.as_ref()),
        device_id: text_or_empty(row.device.as_ref()),
        at_unix_ms: row.at.0,
        seen_by: text_or_empty(row.seen.as_ref().map(|seen| &seen.by)),
        seen_unix_ms: row.seen.as_ref().map_or(0, |seen| seen.at.0),
        opinion: text_or_empty(row.seen.as_ref().map(|seen| &seen.opinion)),
        request_id: text_or_empty(row.request.as_ref()),
        case_id: text_or_empty(row.case.as_ref()),
        item_id: item_id_to_wire(row.item),
        prompts: prompts.into_iter().map(prompt_to_wire).collect(),
        next: Vec::new(),
    }
}

fn item_id_to_wire(item: Option<ItemId>) -> Bytes {
    item.map(Bytes::from).unwrap_or_default()
}

fn time_to_wire(at: Option<UnixMillis>) -> Option<i64> {
    at.map(|at| at.0)
}
