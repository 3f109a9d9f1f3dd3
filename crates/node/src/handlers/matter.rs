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
        let matters = parsed(asked.matters)?;
        let warnings: Vec<_> = matters.iter().filter_map(warning).collect();
        match caller.submit(PostMatters { matters, is_complete: asked.complete }).await? {
            Answer::Changed(changed) => {
                Response { changed, warnings: typed::english(&warnings), warnings_typed: typed::all(&warnings) }
            }
            other => return Err(unexpected(&other)),
        }
    };
    plan_matters(PlanMattersRequest) => caller.look(Act::MatterPost, parsed(asked.matters)?, plan).await?;
    list_doubts(ListDoubtsRequest) => caller.look(Act::MatterAnswer, asked, list).await?;
}

/// Released programs post such numbers, so none is refused. It goes by the number alone, so that a retry hears the same.
fn warning(matter: &matter::Matter) -> Option<Message> {
    let case = matter.case.as_ref()?.as_str();
    let why = case_number::doubt(case)
        .or_else(|| case_number::may_be_converted(case).then(|| msg!("import-case-may-be-converted", cases = case)))?;
    Some(msg!("matter-case-doubtful", activity = matter.activity, why))
}

fn plan(look: &ReadContext<'_>, matters: Vec<matter::Matter>) -> Result<PlanMattersResponse, Stop> {
    let planned = |outcome: Result<post::PlannedPost, Refusal>| match outcome {
        Ok(post::PlannedPost { effect, row, opens_case, namesakes }) => PlannedMatter {
            plan: effect.name().to_owned(),
            matter: Some(message(row.matter)),
            opens_case,
            namesakes: texts(&namesakes),
            ..PlannedMatter::default()
        },
        Err(refusal) => {
            let problem = Joint::Semicolon.of([refusal.message, refusal.remedy].iter().filter(|part| !part.is_empty()));
            PlannedMatter {
                plan: "bad".to_owned(),
                problem: problem.english(),
                problem_typed: typed::one(&problem),
                ..PlannedMatter::default()
            }
        }
    };
    let outcomes = post::plan(look.rows, &look.principal, look.node.system.clock.wall(), &matters)?;
    Ok(PlanMattersResponse { matters: outcomes.into_iter().map(planned).collect() })
}

fn list(look: &ReadContext<'_>, asked: ListDoubtsRequest) -> Result<ListDoubtsResponse, Stop> {
    let show = |_: &[u8], doubt: DoubtRow| {
        if !doubts::may_answer(&look.principal, &doubt) {
            return Ok(None);
        }
        let (about, times) =
            (item::sealed(look.rows, doubt.item)?.description, activity::times(look.rows, doubt.item)?);
        let mut matters = Vec::new();
        for number in &doubt.matters {
            matters.extend(MATTERS.read(look.rows, number)?.map(|row| message(row.matter)));
        }
        Ok(look.principal.covers(&about.unit).then(|| Doubt {
            item_id: doubt.item.into(),
            officers: texts(&doubt.officers),
            start_unix_ms: times.corrected(about.recorded_start).0,
            end_unix_ms: times.corrected(about.recorded_end).0,
            why: doubt.why.name().to_owned(),
            matters,
        }))
    };
    let (doubts, next_page_token) = Page::of(asked.page_size, &asked.page_token).fill(look.rows, &DOUBTS, &(), show)?;
    Ok(ListDoubtsResponse { doubts, next_page_token })
}

fn parsed(matters: Vec<Matter>) -> Result<Vec<matter::Matter>, Refusal> {
    let one = |(index, sent): (usize, Matter)| {
        let field = |name: &str| format!("matters[{index}].{name}");
        let officer = |Officer { name, certificate }| row::Officer { name, certificate };
        // Zero is what a field that was left out reads as.
        let time = |name, unix_ms| {
            convert::instant(&field(name), convert::required(&field(name), Some(unix_ms).filter(|ms| *ms != 0))?)
        };
        Ok(matter::Matter {
            activity: convert::parsed(&field("activity_id"), &sent.activity_id)?,
            unit: convert::parsed(&field("unit_id"), &sent.unit_id)?,
            start: time("start_unix_ms", sent.start_unix_ms)?,
            end: time("end_unix_ms", sent.end_unix_ms)?,
            case: convert::optional_parsed(&field("case_id"), &sent.case_id)?,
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

fn message(matter: matter::Matter) -> Matter {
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
        case_id: text(matter.case),
        kind: matter.kind,
        place: matter.place,
        title: matter.title,
        party: matter.party,
        labels: Default::default(),
        trust_clocks: matter.trusts_clocks,
    }
}
