//! Activities and their registers. The rules are in `custody::field::activity` and `custody::field::interruption`, and
//! an activity's report is in `custody::field::report`.

mod shown;

use strongroom_custody::{
    field::{
        activity::{
            self, ACTIVITIES_BY_UNIT,
            row::{self, AddPhase, AttachItem, CorrectActivity, CorrectedField, Document, Moment, Officer, SetMoment},
        },
        deadline::Timeliness,
        exemption::{ConsentOffice, EXEMPTIONS},
        gaps::Gap,
        interruption::{INTERRUPTIONS, VoiceNote},
        late::{self, ActivityPastDeadline},
        long_term,
        notice::{self, NOTICES},
        report::{self, ActivityReport, PreservationStatus},
        statement::StatementSubject,
    },
    ingest::upload,
    registers::access::require_within_unit,
    search::visits,
};
use strongroom_proto::activity::{ActivityReport as WireReport, Document as WireDocument, Officer as WireOfficer, *};
use strongroom_types::{ActivityId, rows::Table};

use self::shown::Fixity;
use super::{catalog, page::OfUnit, prelude::*, report::unassigned};

/// The most manifest steps, of 64 MiB each, that one fixity check reads.
const FIXITY_STEPS_MAX: usize = 10_000;

/// A report reads about this many rows for its activity, and as many again for each item.
const REPORT_ROWS: usize = 6;

service! { activity_service_server::ActivityService, caller, asked;
    open_activity(OpenActivityRequest) records Box::new(parse_open_command(asked)?);
    add_phase(AddPhaseRequest) records parse_phase_command(asked)?;
    set_moment(SetMomentRequest) records parse_moment_command(asked)?;
    correct_activity(CorrectActivityRequest) records parse_correction_command(asked)?;
    attach_item(AttachItemRequest) records AttachItem {
        activity: parse_activity_id(&asked.activity_id)?,
        item: convert::parse_fixed_bytes("item_id", &asked.item_id)?,
        phase: asked.phase,
        angle: Some(asked.angle).filter(|angle| !angle.is_empty()),
        detach: asked.detach.then_some(asked.reason),
    };
    record_interruption(RecordInterruptionRequest) records Box::new(parse_interruption_command(asked)?);
    record_exemption(RecordExemptionRequest) records Box::new(parse_exemption_command(asked)?);
    file_statement(FileStatementRequest) records FileStatement {
        activity: parse_activity_id(&asked.activity_id)?,
        of: if asked.exemption { StatementSubject::Exemption } else { StatementSubject::Interruption },
        number: RecordSeq(asked.number),
        item: convert::parse_fixed_bytes("item_id", &asked.item_id)?,
        reported_to: asked.reported_to,
    };
    answer_delay(AnswerDelayRequest) records AnswerDelay {
        activity: parse_activity_id(&asked.activity_id)?,
        delay: RecordSeq(asked.number),
        refused: asked.refuse.then_some(asked.reason),
    };
    show_activity(ShowActivityRequest) => caller.read_authorized(Act::ActivityShow, parse_activity_id(&asked.activity_id)?, show).await?;
    list_activities(ListActivitiesRequest) => caller.read_authorized(Act::ActivityShow, asked, list).await?;
    list_visits(ListVisitsRequest) => caller.read_authorized(Act::ActivityShow, asked, list_proposed_visits).await?;
    list_late(ListLateRequest) => caller.read_authorized(Act::ActivityShow, asked, list_late_activities).await?;
    list_interruptions(ListInterruptionsRequest) => caller.read_authorized(Act::ActivityShow, asked, list_interruptions).await?;
    list_exemptions(ListExemptionsRequest) => caller.read_authorized(Act::ActivityShow, asked, list_exemptions).await?;
    list_notices(ListNoticesRequest) => caller.read_authorized(Act::ActivityShow, asked, list_notices).await?;
}

fn parse_open_command(asked: OpenActivityRequest) -> Result<row::OpenActivity, Refusal> {
    let told = convert::require_field("activity", asked.activity)?;
    Ok(row::OpenActivity {
        activity: parse_activity_id(&told.activity_id)?,
        unit: convert::parse_text("unit_id", &told.unit_id)?,
        kind: told.kind,
        officers: parse_officers(told.officers),
        place: told.place,
        started_at: convert::parse_instant("started_unix_ms", told.started_unix_ms)?,
        matter: told.matter,
        party: told.party,
        document: told.document.map(parse_document).transpose()?,
        angles: told.angles,
    })
}

fn parse_phase_command(asked: AddPhaseRequest) -> Result<AddPhase, Refusal> {
    let phase = convert::require_field("phase", asked.phase)?;
    Ok(AddPhase {
        activity: parse_activity_id(&asked.activity_id)?,
        name: phase.name,
        place: phase.place,
        started_at: convert::parse_instant("phase.started_unix_ms", phase.started_unix_ms)?,
        ended_at: convert::parse_optional_instant("phase.ended_unix_ms", phase.ended_unix_ms)?,
    })
}

fn parse_moment_command(asked: SetMomentRequest) -> Result<SetMoment, Refusal> {
    Ok(SetMoment {
        activity: parse_activity_id(&asked.activity_id)?,
        moment: parse_choice("moment", &asked.moment, Moment::from_name, &Moment::ALL.map(Moment::name))?,
        at: convert::parse_instant("at_unix_ms", asked.at_unix_ms)?,
        reason: asked.reason,
        delay: Some(asked.delay).filter(|delay| !delay.is_empty()),
    })
}

fn parse_correction_command(asked: CorrectActivityRequest) -> Result<CorrectActivity, Refusal> {
    let activity = parse_activity_id(&asked.activity_id)?;
    let to = match asked.field.as_str() {
        "kind" => CorrectedField::Kind(asked.value),
        "place" => CorrectedField::Place(asked.value),
        "matter" => CorrectedField::Matter(asked.value),
        "party" => CorrectedField::Party(asked.value),
        "started_at" => {
            let at = convert::require_field("started_unix_ms", asked.started_unix_ms)?;
            CorrectedField::StartedAt(convert::parse_instant("started_unix_ms", at)?)
        }
        "document" => CorrectedField::Document(parse_document(convert::require_field("document", asked.document)?)?),
        "officers" => CorrectedField::Officers(parse_officers(asked.officers)),
        other => return Err(Refusal::invalid(msg!("activity-field-not-correctable", field = Message::quoted(other)))),
    };
    Ok(CorrectActivity { activity, to, reason: asked.reason })
}

fn parse_interruption_command(asked: RecordInterruptionRequest) -> Result<RecordInterruption, Refusal> {
    let told = convert::require_field("interruption", asked.interruption)?;
    let voice_note = convert::parse_optional_fixed_bytes("voice_note_item_id", &told.voice_note_item_id)?;
    Ok(RecordInterruption {
        activity: parse_activity_id(&told.activity_id)?,
        from: convert::parse_instant("from_unix_ms", told.from_unix_ms)?,
        to: convert::parse_instant("to_unix_ms", told.to_unix_ms)?,
        cause: told.cause,
        text: told.text,
        voice_note: voice_note.map(|item| VoiceNote { item, offset_ms: told.voice_note_offset_ms }),
        statement: convert::parse_optional_fixed_bytes("statement_item_id", &told.statement_item_id)?,
        reported_to: told.reported_to,
        kept_by: convert::parse_optional_text("kept_by", &told.kept_by)?,
    })
}

fn parse_exemption_command(asked: RecordExemptionRequest) -> Result<RecordExemption, Refusal> {
    let told = convert::require_field("exemption", asked.exemption)?;
    let offices = ConsentOffice::ALL.map(ConsentOffice::name);
    Ok(RecordExemption {
        activity: parse_activity_id(&told.activity_id)?,
        cause: told.cause,
        text: told.text,
        legal_basis: told.legal_basis,
        consented_by: told.consented_by,
        consent_office: parse_choice("consent_office", &told.consent_office, ConsentOffice::from_name, &offices)?,
        consented_at: convert::parse_instant("consented_unix_ms", told.consented_unix_ms)?,
        work_record: convert::parse_optional_fixed_bytes("work_record_item_id", &told.work_record_item_id)?,
        reported_to: told.reported_to,
    })
}

fn parse_activity_id(text: &str) -> Result<ActivityId, Refusal> {
    convert::parse_text("activity_id", text)
}

/// Parses one of a fixed set of names.
fn parse_choice<T>(field: &str, text: &str, from_name: fn(&str) -> Option<T>, names: &[&str]) -> Result<T, Refusal> {
    from_name(text).ok_or_else(|| {
        Refusal::invalid(msg!(
            "activity-field-choice-unknown",
            field,
            text = Message::quoted(text),
            choices = Joint::Comma.join_terms(names)
        ))
    })
}

fn parse_officers(officers: Vec<WireOfficer>) -> Vec<Officer> {
    officers.into_iter().map(|officer| Officer { name: officer.name, certificate: officer.certificate }).collect()
}

fn parse_document(document: WireDocument) -> Result<Document, Refusal> {
    Ok(Document {
        name: document.name,
        start: convert::parse_optional_instant("document.start_unix_ms", document.start_unix_ms)?,
        end: convert::parse_optional_instant("document.end_unix_ms", document.end_unix_ms)?,
    })
}

fn show(look: &ReadContext<'_>, id: ActivityId) -> Result<ShowActivityResponse, Stop> {
    let row = activity::read(look.rows, &id)?;
    require_within_unit(&look.principal, &row.unit)?;
    let report = report::build_report(look.rows, &row, look.now()?)?;
    let fixity = shard_fixity_of_activity(look, &report)?;
    let prompts =
        long_term::open_prompts_of_activity(look.rows, &id)?.into_iter().map(catalog::prompt_to_wire).collect();
    Ok(ShowActivityResponse {
        report: Some(WireReport { prompts, ..shown::report_to_wire(&row, &report, fixity, |_| true) }),
    })
}

/// An activity is complete only while none of its items is lost or waits for repair (R-003-5c).
fn shard_fixity_of_activity(look: &ReadContext<'_>, report: &ActivityReport) -> Result<Fixity, RowError> {
    let rows = look.rows;
    let out = super::machines::unreadable_nodes_and_disks(look.node, &strongroom_topology::read::nodes(rows)?);
    let is_out = |slot: &&strongroom_topology::Slot| {
        out.iter().any(|part| part.node == slot.node && part.disk.is_none_or(|disk| disk == slot.disk))
    };
    let mut steps_left = FIXITY_STEPS_MAX;
    let mut bad = 0;
    for item in report.items.iter().filter(|item| item.counts && item.gone.is_none()) {
        let Some((volumes, steps)) = upload::volumes_and_step_count(rows, item.id, steps_left)? else {
            return Ok(Fixity::Unknown);
        };
        steps_left -= steps;
        // The shards of lost chunks are not in the repair queue.
        bad += usize::from(strongroom_custody::item::loss::LOSSES.read(rows, &item.id)?.is_some());
        for volume in volumes {
            let row = strongroom_topology::read::volume(rows, volume)?;
            if bad == 0 && row.is_some_and(|row| row.slots.iter().filter(is_out).count() > row.scheme.parity_shards()) {
                return Ok(Fixity::Unknown);
            }
            bad += strongroom_topology::read::bad_shard_count_of_item(rows, volume, item.id)?;
        }
    }
    Ok(u32::try_from(bad).map_or(Fixity::Bad(u32::MAX), |bad| if bad == 0 { Fixity::Good } else { Fixity::Bad(bad) }))
}

/// Newest first within a unit.
fn list(look: &ReadContext<'_>, asked: ListActivitiesRequest) -> Result<ListActivitiesResponse, Stop> {
    let page = Page::from_request(asked.page_size, &asked.page_token);
    let now = look.now()?;
    let unit = OfUnit::requested_or_own(look, &asked.unit_id)?;
    let (reports, next_page_token) = page.fill_from_table(look.rows, &ACTIVITIES_BY_UNIT, &unit, |_, id| {
        let row = activity::read(look.rows, &id)?;
        if !involves_person(&asked.person, &row) {
            return Ok(None);
        }
        let report = report::build_report(look.rows, &row, now)?;
        page.charge_scanned_rows((1 + report.items.len()) * REPORT_ROWS);
        let is_listed = |item: &report::ItemReport| asked.overdue && is_label_overdue(item);
        Ok(report_matches_filters(&asked, &report)
            .then(|| shown::report_to_wire(&row, &report, Fixity::Unknown, is_listed)))
    })?;
    Ok(ListActivitiesResponse { reports, next_page_token })
}

fn involves_person(person: &str, row: &row::ActivityRow) -> bool {
    person.is_empty() || row.opened_by.as_str() == person || row.officers.iter().any(|officer| officer.name == person)
}

fn report_matches_filters(asked: &ListActivitiesRequest, report: &ActivityReport) -> bool {
    let open = matches!(report.preservation, PreservationStatus::Gaps(_) | PreservationStatus::NoFootage)
        || report.gaps.iter().any(Gap::is_unexplained);
    let overdue = late::is_footage_overdue(report) || report.items.iter().any(is_label_overdue);
    (!asked.with_gaps || open) && (!asked.overdue || overdue)
}

fn is_label_overdue(item: &report::ItemReport) -> bool {
    item.counts && item.gone.is_none() && item.label == Timeliness::Overdue
}

fn list_proposed_visits(look: &ReadContext<'_>, _: ListVisitsRequest) -> Result<ListVisitsResponse, Stop> {
    let (mut found, cut) = visits::recent_visits_without_activity(look.rows, &look.principal, look.now()?)?;
    visits::assign_overlapping_activities(look.rows, &look.principal, &mut found)?;
    let visits = found.into_iter().map(|visit| ProposedVisit {
        unit_id: visit.unit.to_string(),
        start_unix_ms: visit.start.0,
        end_unix_ms: visit.end.0,
        item_starts_unix_ms: visit.spans.iter().map(|(start, _)| start.0).collect(),
        item_ends_unix_ms: visit.spans.iter().map(|(_, end)| end.0).collect(),
        item_ids: visit.items.into_iter().map(Into::into).collect(),
        device_ids: super::wire::to_strings(visit.devices),
        marked: visit.is_marked,
        activity_id: super::wire::text_or_empty(visit.activity),
    });
    let number = strongroom_custody::organisation::register::OFFICER_NUMBERS.read(look.rows, &look.principal.id)?;
    Ok(ListVisitsResponse { visits: visits.collect(), cut, officer_number: number.unwrap_or_default() })
}

fn list_late_activities(look: &ReadContext<'_>, asked: ListLateRequest) -> Result<ListLateResponse, Stop> {
    if !asked.month.is_empty() && format!("{}-01T00:00:00", asked.month).parse::<UnixMillis>().is_err() {
        return Err(Refusal::invalid(msg!("activity-month-invalid", month = Message::quoted(&asked.month))).into());
    }
    let page = Page::from_request(asked.page_size, &asked.page_token);
    let now = look.now()?;
    let unit = OfUnit::requested_or_own(look, &asked.unit_id)?;
    if asked.unlabelled || asked.page_token.starts_with(unassigned::TOKEN) {
        return unassigned::list_late_unassigned_recordings(look, &asked);
    }
    let (late, next) = page.fill_from_table(look.rows, &ACTIVITIES_BY_UNIT, &unit, |_, id| {
        let row = activity::read(look.rows, &id)?;
        let report = report::build_report(look.rows, &row, now)?;
        page.charge_scanned_rows(report.items.len());
        let late = late::lateness_from_report(&row, &report, now);
        let wanted = |late: &ActivityPastDeadline| asked.month.is_empty() || late.due_month() == asked.month;
        Ok(late.filter(wanted).map(|late| shown::late_activity_to_wire(&row, &report, &late)))
    })?;
    let next_page_token = if next.is_empty() { Bytes::from_static(unassigned::TOKEN) } else { next };
    Ok(ListLateResponse { late, next_page_token })
}

fn list_interruptions(
    look: &ReadContext<'_>,
    asked: ListInterruptionsRequest,
) -> Result<ListInterruptionsResponse, Stop> {
    let page = Page::from_request(asked.page_size, &asked.page_token);
    let unit = OfUnit::requested_or_own(look, &asked.unit_id)?;
    let (interruptions, next_page_token) = page.fill_from_table(look.rows, &INTERRUPTIONS, &unit, |key, row| {
        Ok(Some(shown::interruption_to_wire(&unit_name_from_key(&INTERRUPTIONS, key)?, &row)))
    })?;
    Ok(ListInterruptionsResponse { interruptions, next_page_token })
}

fn list_exemptions(look: &ReadContext<'_>, asked: ListExemptionsRequest) -> Result<ListExemptionsResponse, Stop> {
    let page = Page::from_request(asked.page_size, &asked.page_token);
    let unit = OfUnit::requested_or_own(look, &asked.unit_id)?;
    let (exemptions, next_page_token) = page.fill_from_table(look.rows, &EXEMPTIONS, &unit, |key, row| {
        Ok(Some(shown::exemption_to_wire(&unit_name_from_key(&EXEMPTIONS, key)?, &row)))
    })?;
    Ok(ListExemptionsResponse { exemptions, next_page_token })
}

fn list_notices(look: &ReadContext<'_>, asked: ListNoticesRequest) -> Result<ListNoticesResponse, Stop> {
    let page = Page::from_request(asked.page_size, &asked.page_token);
    let unit = OfUnit::requested_or_own(look, &asked.unit_id)?;
    let (notices, next_page_token) = page.fill_from_table(look.rows, &NOTICES, &unit, |_, row| {
        let wanted = !asked.unseen_only || notice::awaits_review(look.rows, &row)?;
        let (prompts, next) = match wanted {
            true => (long_term::open_questions(look.rows, &row)?, notice::cli_commands_to_answer(look.rows, &row)?),
            false => return Ok(None),
        };
        Ok(Some(Notice { next, ..shown::notice_to_wire(&row, prompts) }))
    })?;
    Ok(ListNoticesResponse { notices, next_page_token })
}

/// A register's key begins with the unit's name and ends with a number of eight bytes.
fn unit_name_from_key<V>(table: &Table<(UnitId, u64), V>, key: &[u8]) -> Result<String, RowError> {
    let name = key.len().checked_sub(9).and_then(|end| key.get(..end));
    let text = name.and_then(|name| std::str::from_utf8(name).ok());
    text.map(str::to_owned)
        .ok_or_else(|| RowError::Corrupt { table: table.name, detail: "a key does not begin with a name".to_owned() })
}
