//! Matters from a case system, and the matches that wait for a person. `custody::tagging` has the rules.

use strongroom_custody::{
    field::{
        activity::{self, row},
        matter::{self, DOUBTS, DoubtRow, MATTERS},
    },
    item,
    tagging::{doubts, post},
};
use strongroom_proto::matter::*;
use strongroom_types::case_number;

use super::prelude::*;

service! { matter_service_server::MatterService, caller, asked;
    post_matters(PostMattersRequest) => {
        let matters = parse_matters(asked.matters)?;
        let warnings: Vec<_> = matters.iter().filter_map(doubtful_case_number_warning).collect();
        match caller.submit_command(PostMatters { matters, is_complete: asked.complete }).await? {
            Answer::Changed(changed) => {
                Response { changed, warnings: typed::messages_to_english(&warnings), warnings_typed: typed::messages_to_wire(&warnings) }
            }
            other => return Err(unexpected_answer_error(&other)),
        }
    };
    plan_matters(PlanMattersRequest) => caller.read_authorized(Act::MatterPost, parse_matters(asked.matters)?, dry_run_posting_matters).await?;
    list_doubts(ListDoubtsRequest) => caller.read_authorized(Act::MatterAnswer, asked, list_doubtful_matches).await?;
}

/// Released programs post such numbers, so none is refused. It goes by the number alone, so that a retry hears the same.
fn doubtful_case_number_warning(matter: &matter::Matter) -> Option<Message> {
    let case = matter.case.as_ref()?.as_str();
    let why = case_number::why_doubtful(case).or_else(|| {
        case_number::may_be_spreadsheet_mangled(case).then(|| msg!("import-case-may-be-converted", cases = case))
    })?;
    Some(msg!("matter-case-doubtful", activity = matter.activity, why))
}

fn dry_run_posting_matters(look: &ReadContext<'_>, matters: Vec<matter::Matter>) -> Result<PlanMattersResponse, Stop> {
    let planned = |outcome: Result<post::PlannedPost, Refusal>| match outcome {
        Ok(post::PlannedPost { effect, row, opens_case, namesakes }) => PlannedMatter {
            plan: effect.name().to_owned(),
            matter: Some(matter_to_wire(row.matter)),
            opens_case,
            namesakes: to_strings(&namesakes),
            ..PlannedMatter::default()
        },
        Err(refusal) => {
            let problem =
                Joint::Semicolon.join([refusal.message, refusal.remedy].iter().filter(|part| !part.is_empty()));
            PlannedMatter {
                plan: "bad".to_owned(),
                problem: problem.render_english(),
                problem_typed: typed::message_to_wire(&problem),
                ..PlannedMatter::default()
            }
        }
    };
    let outcomes = post::dry_run_posting(look.rows, &look.principal, look.node.system.clock.wall(), &matters)?;
    Ok(PlanMattersResponse { matters: outcomes.into_iter().map(planned).collect() })
}

fn list_doubtful_matches(look: &ReadContext<'_>, asked: ListDoubtsRequest) -> Result<ListDoubtsResponse, Stop> {
    let show = |_: &[u8], doubt: DoubtRow| {
        if !doubts::may_answer(&look.principal, &doubt) {
            return Ok(None);
        }
        let about = item::read_sealed(look.rows, doubt.item)?.description;
        let times = activity::item_times(look.rows, doubt.item)?;
        let mut matters = Vec::new();
        for number in &doubt.matters {
            matters.extend(MATTERS.read(look.rows, number)?.map(|row| matter_to_wire(row.matter)));
        }
        Ok(look.principal.covers_unit(&about.unit).then(|| Doubt {
            item_id: doubt.item.into(),
            officers: to_strings(&doubt.officers),
            start_unix_ms: times.corrected_time(about.recorded_start).0,
            end_unix_ms: times.corrected_time(about.recorded_end).0,
            why: doubt.why.name().to_owned(),
            matters,
        }))
    };
    let (doubts, next_page_token) =
        Page::from_request(asked.page_size, &asked.page_token).fill_from_table(look.rows, &DOUBTS, &(), show)?;
    Ok(ListDoubtsResponse { doubts, next_page_token })
}

fn parse_matters(matters: Vec<Matter>) -> Result<Vec<matter::Matter>, Refusal> {
    let one = |(index, sent): (usize, Matter)| {
        let field = |name: &str| format!("matters[{index}].{name}");
        let officer = |Officer { name, certificate }| row::Officer { name, certificate };
        // Zero is what a field that was left out reads as.
        let time = |name, unix_ms| {
            convert::parse_instant(
                &field(name),
                convert::require_field(&field(name), Some(unix_ms).filter(|ms| *ms != 0))?,
            )
        };
        Ok(matter::Matter {
            activity: convert::parse_text(&field("activity_id"), &sent.activity_id)?,
            unit: convert::parse_text(&field("unit_id"), &sent.unit_id)?,
            start: time("start_unix_ms", sent.start_unix_ms)?,
            end: time("end_unix_ms", sent.end_unix_ms)?,
            case: convert::parse_optional_text(&field("case_id"), &sent.case_id)?,
            officers: sent.officers.into_iter().map(officer).collect(),
            kind: sent.kind,
            place: sent.place,
            title: sent.title,
            party: sent.party,
            labels: sent.labels,
            trusts_clocks: sent.trust_clocks,
        })
    };
    matters.into_iter().enumerate().map(one).collect()
}

fn matter_to_wire(matter: matter::Matter) -> Matter {
    Matter {
        activity_id: matter.activity.to_string(),
        unit_id: matter.unit.to_string(),
        officers: matter
            .officers
            .into_iter()
            .map(|row::Officer { name, certificate }| Officer { name, certificate })
            .collect(),
        start_unix_ms: matter.start.0,
        end_unix_ms: matter.end.0,
        case_id: text_or_empty(matter.case),
        kind: matter.kind,
        place: matter.place,
        title: matter.title,
        party: matter.party,
        labels: Default::default(),
        trust_clocks: matter.trusts_clocks,
    }
}
