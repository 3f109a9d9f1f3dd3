//! Corrections. `custody::keeping::correction` decides who may make them, and when they take effect.

use strongroom_custody::{
    base::clock,
    keeping::{
        case::{self, CaseArchiving},
        correction::{self, CORRECTIONS, CorrectionRow, CorrectionStatus, Mistake},
        outage::{self, CorrectedOutage},
    },
};
use strongroom_proto::correction::{
    Archive as WireArchive, Mistake as WireMistake, RightOutage as WireRightOutage, mistake::Kind, *,
};
use strongroom_types::CorrectionId;

use super::{
    case::{parse_term, term_to_wire},
    prelude::*,
};

service! { correction_service_server::CorrectionService, caller, asked;
    propose_correction(ProposeCorrectionRequest) => {
        let command = ProposeCorrection { mistake: parse_mistake(asked.mistake)?, reason: asked.reason };
        Response { correction: Some(commit_step(&caller, command).await?) }
    };
    approve_correction(ApproveCorrectionRequest) => {
        let command = ApproveCorrection { correction: parse_correction_id(&asked.correction_id)? };
        Response { correction: Some(commit_step(&caller, command).await?) }
    };
    withdraw_correction(WithdrawCorrectionRequest) => {
        let command = WithdrawCorrection { correction: parse_correction_id(&asked.correction_id)?, reason: asked.reason };
        Response { correction: Some(commit_step(&caller, command).await?) }
    };
    plan_outages(PlanOutagesRequest) => caller.read_authorized(Act::ClockShow, asked, plan_outage_corrections).await?;
    show_correction(ShowCorrectionRequest) => {
        caller.read_authorized(Act::CorrectionList, parse_correction_id(&asked.correction_id)?, show).await?
    };
    list_corrections(ListCorrectionsRequest) => caller.read_authorized(Act::CorrectionList, asked, list).await?;
}

/// Commits one step, and returns the correction's state afterwards.
async fn commit_step(caller: &Caller, command: impl Into<Command>) -> Result<Correction, Stop> {
    let id = match caller.submit_command(command).await? {
        Answer::Correction(id, _) => id,
        other => return Err(unexpected_answer_error(&other)),
    };
    let rows = caller.rows_without_access_check().await?;
    Ok(correction_to_wire(&correction::read(&*rows, id)?, clock::read(&*rows)?.t))
}

fn show(look: &ReadContext<'_>, id: CorrectionId) -> Result<ShowCorrectionResponse, Stop> {
    let row = correction::read(look.rows, id)?;
    Ok(ShowCorrectionResponse { correction: Some(correction_to_wire(&row, clock::read(look.rows)?.t)) })
}

fn list(look: &ReadContext<'_>, asked: ListCorrectionsRequest) -> Result<ListCorrectionsResponse, Stop> {
    let page = Page::from_request(asked.page_size, &asked.page_token);
    let t = clock::read(look.rows)?.t;
    let (corrections, next_page_token) =
        page.fill_from_table(look.rows, &CORRECTIONS, &(), |_, row| Ok(Some(correction_to_wire(&row, t))))?;
    Ok(ListCorrectionsResponse { corrections, next_page_token })
}

fn plan_outage_corrections(look: &ReadContext<'_>, asked: PlanOutagesRequest) -> Result<PlanOutagesResponse, Stop> {
    let clock = clock::read(look.rows)?;
    let planned = outage::compute_effect_of_corrections(look.rows, &parse_outages(asked.outages.unwrap_or_default()))?;
    let shown = PlanOutagesResponse {
        explained_before_ms: planned.before_ms,
        explained_after_ms: planned.after_ms,
        apart_ms: clock.wall.ms_since(clock.t),
        ..PlanOutagesResponse::default()
    };
    Ok(match outage::check_plan_fits_clocks(&clock, planned) {
        Ok(()) => shown,
        Err(refusal) => refusing!(refusal, PlanOutagesResponse { ..shown }),
    })
}

fn parse_outages(outages: Outages) -> Vec<CorrectedOutage> {
    let right =
        |one: &WireRightOutage| CorrectedOutage { outage: one.record_seq.map(RecordSeq), right_ms: one.right_ms };
    outages.outages.iter().map(right).collect()
}

fn parse_correction_id(text: &str) -> Result<CorrectionId, Refusal> {
    convert::parse_text("correction_id", text)
}

fn parse_mistake(mistake: Option<WireMistake>) -> Result<Mistake, Refusal> {
    let item = |bytes| convert::parse_fixed_bytes::<ItemId>("item_id", bytes);
    match convert::require_field("mistake", mistake.and_then(|mistake| mistake.kind))? {
        Kind::Extension(mark) => Ok(Mistake::Extension(item(&mark.item_id)?, RecordSeq(mark.record_seq))),
        Kind::Trigger(mark) => Ok(Mistake::Trigger(item(&mark.item_id)?, RecordSeq(mark.record_seq))),
        Kind::Binding(binding) => {
            Ok(Mistake::Binding(convert::parse_text("case_id", &binding.case_id)?, item(&binding.item_id)?))
        }
        Kind::Archive(archive) => {
            let date = convert::parse_instant("date_unix_ms", archive.date_unix_ms)?;
            let term = case::checked_term(parse_term(archive.term_months, archive.permanent)?)?;
            let id = convert::parse_text("case_id", &archive.case_id)?;
            Ok(Mistake::Archive(id, RecordSeq(archive.record_seq), CaseArchiving { date, term }))
        }
        Kind::Outages(wrong) => Ok(Mistake::Outages(parse_outages(wrong))),
    }
}

fn correction_to_wire(row: &CorrectionRow, t: UnixMillis) -> Correction {
    let step = role_step!(Step);
    Correction {
        correction_id: row.id.to_string(),
        mistake: Some(WireMistake { kind: Some(mistake_to_wire(&row.mistake)) }),
        reason: row.reason.clone(),
        state: state_to_wire(correction::state_at(row, t)).into(),
        proposed: Some(step(&row.proposed)),
        approved: row.approved.as_ref().map(|approved| step(&approved.step)),
        withdrawn: row.withdrawn.as_ref().map(step),
        in_force_unix_ms: row.approved.as_ref().map(|approved| approved.in_force.0),
        in_force_record_seq: row.effected.map(|seq| seq.0),
    }
}

fn mistake_to_wire(mistake: &Mistake) -> Kind {
    match mistake {
        Mistake::Extension(item, seq) => Kind::Extension(Mark { item_id: (*item).into(), record_seq: seq.0 }),
        Mistake::Trigger(item, seq) => Kind::Trigger(Mark { item_id: (*item).into(), record_seq: seq.0 }),
        Mistake::Binding(case, item) => Kind::Binding(Binding { case_id: case.to_string(), item_id: (*item).into() }),
        Mistake::Archive(case, seq, right) => {
            let (term_months, permanent) = term_to_wire(right.term);
            Kind::Archive(WireArchive {
                case_id: case.to_string(),
                record_seq: seq.0,
                date_unix_ms: right.date.0,
                term_months,
                permanent,
            })
        }
        Mistake::Outages(right) => {
            let line = |one: &CorrectedOutage| WireRightOutage {
                record_seq: one.outage.map(|seq| seq.0),
                right_ms: one.right_ms,
            };
            Kind::Outages(Outages { outages: right.iter().map(line).collect() })
        }
    }
}

const fn state_to_wire(standing: CorrectionStatus) -> CorrectionState {
    match standing {
        CorrectionStatus::Proposed => CorrectionState::Proposed,
        CorrectionStatus::Approved => CorrectionState::Approved,
        CorrectionStatus::InForce => CorrectionState::InForce,
        CorrectionStatus::Withdrawn => CorrectionState::Withdrawn,
    }
}
