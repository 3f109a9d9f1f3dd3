//! Inspections. `custody::inspection::draw` decides a draw's population, how it is drawn and who may see it.

use strongroom_custody::{
    inspection::{
        self, InspectionId, ItemResultRow,
        consequence::FaultSubject,
        draw::{
            self, DRAWS, TARGETS,
            row::{DrawRow, DrawState, TargetedInspectionRow, VoterRow},
        },
    },
    item::{self, query::HoldQuery},
    rulebook::in_force::newest_profile,
};
use strongroom_engine::draw::build_proof;
use strongroom_proto::{
    hold::Query,
    inspection::{DrawState as WireState, enter_consequence_request::About as WireAbout, *},
};
use strongroom_types::DrawId;

use super::{hold, prelude::*};

service! { inspection_service_server::InspectionService, caller, asked;
    preview_draw(PreviewDrawRequest) => caller.read_authorized(Act::DrawRecord, asked, preview_draw).await?;
    record_draw(RecordDrawRequest) => record_draw(caller, asked).await?;
    show_draw(ShowDrawRequest) => caller.read_authorized(Act::DrawShow, parse_draw_id(&asked.draw_id)?, show_draw).await?;
    list_draws(ListDrawsRequest) => caller.read_authorized(Act::DrawList, asked, list_draws).await?;
    fetch_draw_proof(FetchDrawProofRequest) => caller.read_authorized(Act::DrawShow, parse_draw_id(&asked.draw_id)?, fetch_draw_proof).await?;
    list_targets(ListTargetsRequest) => caller.read_authorized(Act::DrawList, asked, list_targeted_inspections).await?;
    record_result(RecordResultRequest) records Box::new(parse_result_command(asked)?);
    answer_rectification(AnswerRectificationRequest) records AnswerRectification {
        of: parse_inspection_id(asked.inspection)?,
        item: convert::parse_fixed_bytes("item_id", &asked.item_id)?,
        entry: RecordSeq(asked.entry_record_seq),
        done: asked.done,
    };
    enter_consequence(EnterConsequenceRequest) records Box::new(parse_consequence_command(asked)?);
    show_sheet(ShowSheetRequest) => caller.read_authorized(Act::InspectionSheet, asked, show_result_sheet).await?;
}

fn parse_consequence_command(asked: EnterConsequenceRequest) -> Result<EnterConsequence, Refusal> {
    Ok(EnterConsequence {
        about: match convert::require_field("about", asked.about)? {
            WireAbout::ItemId(id) => FaultSubject::Item(convert::parse_fixed_bytes("item_id", &id)?),
            WireAbout::ActivityId(id) => FaultSubject::Activity(convert::parse_text("activity_id", &id)?),
        },
        person: asked.person,
        sanction: asked.sanction,
        decided_by: asked.decided_by,
        document: asked.document,
        reason: asked.reason,
        corrects: (asked.corrects_record_seq > 0).then_some(RecordSeq(asked.corrects_record_seq)),
    })
}

fn preview_draw(look: &ReadContext<'_>, asked: PreviewDrawRequest) -> Result<PreviewDrawResponse, Stop> {
    let plan = draw::plan_draw(
        look.rows,
        &look.principal,
        &parse_query(asked.query)?,
        ratio_unless_zero(asked.ratio_percent),
    )?;
    Ok(PreviewDrawResponse {
        item_count: plan.items.len() as u64,
        sample_count: plan.sample as u64,
        ratio_percent: plan.ratio_percent,
        profile: plan.profile.to_string(),
        rule: plan.inspection.source.rule,
        role: plan.role.to_string(),
        repeats_draw_id: text_or_empty(plan.repeats.map(|row| row.id)),
    })
}

async fn record_draw(mut caller: Caller, asked: RecordDrawRequest) -> Result<RecordDrawResponse, Stop> {
    let mut command = RecordDraw {
        query: parse_query(asked.query)?,
        ratio_percent: ratio_unless_zero(asked.ratio_percent),
        reason: asked.reason,
        // The state machine fills these in from the rows when it applies the command.
        voters: Vec::new(),
        count: None,
    };
    // Each command counts some more of the items. A retried call gets the stored answers of the same commands, and
    // continues after them.
    loop {
        match caller.submit_command(Box::new(command.clone())).await? {
            Answer::Counting(number) => command.count = Some(number),
            Answer::Draw(row) => return Ok(RecordDrawResponse { draw: Some(draw_to_wire(&row)) }),
            other => return Err(unexpected_answer_error(&other)),
        }
        caller.advance_idempotency_key();
    }
}

/// The draw, if the caller's rights reach the unit that it drew from.
fn read_draw_in_own_unit(look: &ReadContext<'_>, id: DrawId) -> Result<DrawRow, Stop> {
    let row = draw::read(look.rows, id)?;
    draw::check_unit_or_agency_rights(&look.principal, row.query.unit.as_ref())?;
    Ok(row)
}

fn show_draw(look: &ReadContext<'_>, id: DrawId) -> Result<ShowDrawResponse, Stop> {
    let row = read_draw_in_own_unit(look, id)?;
    let sample_item_ids = item_ids_to_wire(&draw::drawn_items(look.rows, &row)?);
    Ok(ShowDrawResponse { draw: Some(draw_to_wire(&row)), sample_item_ids })
}

fn fetch_draw_proof(look: &ReadContext<'_>, id: DrawId) -> Result<FetchDrawProofResponse, Stop> {
    read_draw_in_own_unit(look, id)?;
    Ok(FetchDrawProofResponse { proof: build_proof(look.rows, id)?.into() })
}

fn list_draws(look: &ReadContext<'_>, asked: ListDrawsRequest) -> Result<ListDrawsResponse, Stop> {
    let page = Page::from_request(asked.page_size, &asked.page_token);
    let (draws, next_page_token) = page.fill_from_table(look.rows, &DRAWS, &(), |_, row| {
        Ok(draw::check_unit_or_agency_rights(&look.principal, row.query.unit.as_ref())
            .is_ok()
            .then(|| draw_to_wire(&row)))
    })?;
    Ok(ListDrawsResponse { draws, next_page_token })
}

fn list_targeted_inspections(look: &ReadContext<'_>, asked: ListTargetsRequest) -> Result<ListTargetsResponse, Stop> {
    let page = Page::from_request(asked.page_size, &asked.page_token);
    let (targets, next_page_token) = page.fill_from_table(look.rows, &TARGETS, &(), |_, row| {
        Ok(draw::check_unit_or_agency_rights(&look.principal, row.unit.as_ref())
            .is_ok()
            .then(|| targeted_inspection_to_wire(&row)))
    })?;
    Ok(ListTargetsResponse { targets, next_page_token })
}

fn parse_inspection_id(of: Option<InspectionRef>) -> Result<InspectionId, Refusal> {
    let of = convert::require_field("inspection", of)?;
    match (of.draw_id.is_empty(), of.target_record_seq) {
        (false, 0) => Ok(InspectionId::Draw(convert::parse_text("draw_id", &of.draw_id)?)),
        (true, seq) if seq > 0 => Ok(InspectionId::Target(RecordSeq(seq))),
        (_, _) => Err(Refusal::invalid(msg!("inspection-needs-draw-or-record"))),
    }
}

fn parse_result_command(asked: RecordResultRequest) -> Result<RecordResult, Refusal> {
    if asked.heads.len() > limits::LABELS_MAX {
        return Err(Refusal::invalid(msg!("inspection-result-too-many-criteria", max = limits::LABELS_MAX)));
    }
    let head =
        |(code, head): (String, HeadResult)| (code, inspection::CriterionResult { met: head.met, note: head.note });
    let rectification = |asked: Rectification| {
        Ok::<_, Refusal>(inspection::Rectification {
            measure: asked.measure,
            responsible: convert::parse_text("responsible", &asked.responsible)?,
            due: convert::parse_instant("due_unix_ms", asked.due_unix_ms)?,
        })
    };
    Ok(RecordResult {
        of: parse_inspection_id(asked.inspection)?,
        item: convert::parse_fixed_bytes("item_id", &asked.item_id)?,
        heads: asked.heads.into_iter().map(head).collect(),
        problem: asked.problem,
        rectification: asked.rectification.map(rectification).transpose()?,
        report_period: asked.report_period,
        corrects: Some(asked.corrects_record_seq).filter(|seq| *seq > 0).map(RecordSeq),
        reason: asked.reason,
    })
}

fn show_result_sheet(look: &ReadContext<'_>, asked: ShowSheetRequest) -> Result<ShowSheetResponse, Stop> {
    let of = parse_inspection_id(asked.inspection)?;
    let rows = look.rows;
    let now = look.node.system.clock.wall();
    let sheet = inspection::build_sheet(rows, of)?;
    draw::check_unit_or_agency_rights(&look.principal, sheet.subject.unit.as_ref())?;
    let (ratio_percent, seed) = match of {
        InspectionId::Draw(id) => {
            let row = draw::read(rows, id)?;
            let seed = match &row.state {
                DrawState::Completed(seed, _) => (*seed).into(),
                _ => Bytes::new(),
            };
            (row.ratio_percent, seed)
        }
        InspectionId::Target(_) => (0, Bytes::new()),
    };
    let mut heads: Vec<InspectionHead> = Vec::new();
    for id in &sheet.subject.items {
        // For an item that is gone, the heads of inspection are only in its entries.
        let Ok(sealed) = item::read_sealed(rows, *id) else { continue };
        let (_, row) = newest_profile(rows, &sealed.retention.profile)?;
        let Some(stated) = row.profile.inspection.clone() else { continue };
        let is_judged =
            |code: &String| sheet.lines.iter().flat_map(|(_, rows)| rows).any(|row| row.heads.contains_key(code));
        let points = stated.points.into_iter().filter(|point| is_judged(&point.code));
        let each = stated.heads.into_iter().map(|head| (head.code, head.words));
        for (code, words) in each.chain(points.map(|point| (point.code, point.words))) {
            if heads.iter().all(|known| known.code != code) {
                heads.push(InspectionHead { code, words });
            }
        }
    }
    let mut rest = sheet.lines.iter().skip(asked.first_line_index.unwrap_or_default() as usize);
    let mut lines = Vec::new();
    let mut bytes = 0;
    while (asked.first_line_index.is_none() || bytes <= super::page::BYTES_MAX)
        && let Some((item, entries)) = rest.next()
    {
        let line = SheetLine {
            item_id: (*item).into(),
            entries: entries.iter().map(|row| result_entry_to_wire(row, now)).collect(),
            gone: item::ITEMS.read(rows, item)?.is_none(),
        };
        bytes += prost::Message::encoded_len(&line);
        lines.push(line);
    }
    Ok(ShowSheetResponse {
        inspector: sheet.subject.inspector.to_string(),
        ratio_percent,
        seed,
        heads,
        missing_count: u32::try_from(sheet.missing_result_count()).unwrap_or(u32::MAX),
        lines,
        lines_left: u32::try_from(rest.len()).unwrap_or(u32::MAX),
    })
}

fn result_entry_to_wire(row: &ItemResultRow, now: UnixMillis) -> ResultEntry {
    let head = |(code, head): (&String, &inspection::CriterionResult)| {
        (code.clone(), HeadResult { met: head.met, note: head.note.clone() })
    };
    let (corrects, reason) = row.corrects.clone().map_or((0, String::new()), |(seq, why)| (seq.0, why));
    let (done, done_by, done_at) = match &row.answered {
        Some(answered) => (answered.done.clone(), answered.by.to_string(), answered.at.0),
        None => (String::new(), String::new(), 0),
    };
    ResultEntry {
        heads: row.heads.iter().map(head).collect(),
        problem: row.problem.clone(),
        rectification: row.rectification.as_ref().map(|asked| Rectification {
            measure: asked.measure.clone(),
            responsible: asked.responsible.to_string(),
            due_unix_ms: asked.due.0,
        }),
        report_period: row.report_period.clone(),
        by: row.by.to_string(),
        at_unix_ms: row.at.0,
        record_seq: row.seq.0,
        corrects_record_seq: corrects,
        reason,
        done,
        done_by,
        done_at_unix_ms: done_at,
        state: row.rectification_state(now).unwrap_or_default().to_owned(),
        rule: row.rule.clone(),
    }
}

fn parse_draw_id(text: &str) -> Result<DrawId, Refusal> {
    convert::parse_text("draw_id", text)
}

/// `None` for 0, which selects the profile's ratio.
fn ratio_unless_zero(percent: u32) -> Option<u32> {
    Some(percent).filter(|percent| *percent != 0)
}

/// The query of a draw has the same form as that of a hold.
fn parse_query(query: Option<DrawQuery>) -> Result<HoldQuery, Refusal> {
    let DrawQuery { unit_id, device_id, activity_id, labels, from_unix_ms, to_unix_ms } =
        convert::require_field("query", query)?;
    if labels.len() > limits::LABELS_MAX {
        return Err(Refusal::invalid(msg!("query-too-many-labels", max = limits::LABELS_MAX)));
    }
    hold::parse_query(Query { unit_id, device_id, activity_id, labels, from_unix_ms, to_unix_ms, text: String::new() })
}

fn query_to_wire(query: &HoldQuery) -> DrawQuery {
    let Query { unit_id, device_id, activity_id, labels, from_unix_ms, to_unix_ms, text: _ } =
        hold::query_to_wire(query);
    DrawQuery { unit_id, device_id, activity_id, labels, from_unix_ms, to_unix_ms }
}

fn draw_to_wire(row: &DrawRow) -> Draw {
    let (state, until, seed) = match &row.state {
        DrawState::Committing(until) => (WireState::Committing, Some(until.0), Bytes::new()),
        DrawState::Revealing(_, until) => (WireState::Revealing, Some(until.0), Bytes::new()),
        DrawState::Overdue(_, until) => (WireState::Overdue, Some(until.0), Bytes::new()),
        DrawState::Completed(seed, _) => (WireState::Completed, None, (*seed).into()),
        DrawState::Void(..) => (WireState::Void, None, Bytes::new()),
    };
    let missing = match &row.state {
        DrawState::Void(missing, _) => missing.clone(),
        DrawState::Committing(_) | DrawState::Revealing(..) | DrawState::Overdue(..) | DrawState::Completed(..) => {
            row.awaited_voters()
        }
    };
    Draw {
        draw_id: row.id.to_string(),
        state: state.into(),
        inspector: row.inspector.to_string(),
        role: row.role.to_string(),
        query: Some(query_to_wire(&row.query)),
        ratio_percent: row.ratio_percent,
        profile: row.profile.to_string(),
        rule: row.rule.clone(),
        item_count: row.items,
        population_digest: row.population.into(),
        sample_count: row.sample,
        repeats_draw_id: text_or_empty(row.repeats),
        reason: row.reason.clone(),
        recorded_at_unix_ms: row.recorded_at.0,
        record_seq: row.seq.0,
        digest: row.digest.into(),
        voters: row.voters().iter().map(draw_voter_to_wire).collect(),
        missing_node_ids: missing.into_iter().map(|NodeId(node)| node).collect(),
        until_unix_ms: until,
        seed,
    }
}

fn draw_voter_to_wire(row: &VoterRow) -> DrawVoter {
    let (commitment, commitment_record_seq) =
        row.committed.map(|(given, seq)| (given.into(), seq.0)).unwrap_or_default();
    let (share, share_record_seq) = row.revealed.map(|(given, seq)| (given.into(), seq.0)).unwrap_or_default();
    DrawVoter { node_id: row.node.0, commitment, commitment_record_seq, share, share_record_seq }
}

fn targeted_inspection_to_wire(row: &TargetedInspectionRow) -> Target {
    Target {
        inspector: row.inspector.to_string(),
        item_ids: item_ids_to_wire(&row.items),
        complaint: row.complaint.clone(),
        reason: row.reason.clone(),
        recorded_at_unix_ms: row.recorded_at.0,
        record_seq: row.seq.0,
    }
}
