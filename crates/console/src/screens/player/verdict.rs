//! What is decided beside the picture: the result of an inspection, the verdict of a case review 案审, or a request.

use std::collections::BTreeMap;

use bytes::Bytes;
use maud::{Html, html};
use strongroom_forms::verdict_label_name_for_case;
use strongroom_profile::{Profile, act::Act, words::Of};
use strongroom_proto::case::Case;
use strongroom_proto::catalog::{Item, LabelItemRequest, ShowItemRequest};
use strongroom_proto::inspection::{HeadResult, RecordResultRequest, Rectification, ResultEntry};
use strongroom_proto::request;
use strongroom_proto::request::{Request, RequestState};
use strongroom_types::{DeviceId, Role};

use super::judged::{
    NO, QUESTIONS, REMARK, YES, check_verdict_saved, check_verdict_unchanged, parse_inspection_ref, verdict_tag,
};
use super::seat::{self, Seat};
use super::ways::Ways;
use super::{cameras, watch};
use crate::form::{Choices, Field};
use crate::may::{self, View};
use crate::page_request::PageRequest;
use crate::parts::{self, Tone, matter};
use crate::reply::{Answer, Reply, Stop};
use crate::viewings::sitting::Scope;
use crate::words::capitalise;
use crate::{pick, time};

/// The form for a first result proposes so many days to put something right.
const RECTIFICATION_DAYS: i64 = 7;
/// The field with what that form has proposed.
const PROPOSED: &str = "proposed";

/// Who is to put something right and by when, until the inspector says otherwise.
#[derive(Default)]
struct Proposal {
    responsible: String,
    due: String,
}

/// The two ways to give a verdict.
struct Choice<'a> {
    /// What the one button affirms, with its hidden fields.
    affirmed: Html,
    affirm: &'a str,
    /// The whole form.
    fields: Vec<Field>,
    /// Fields that are seldom needed, and folded away.
    further: Vec<Field>,
}

pub(super) async fn fetch_decision_panel_html(
    v: &PageRequest,
    seat: &Seat,
    ways: &Ways,
    item: &Item,
) -> Result<Html, Stop> {
    let playlist = &seat.sitting.playlist;
    let id = hex::encode(&item.item_id);
    let given = playlist.lock_progress().verdicts.get(&item.item_id).copied();
    let back = seat::scope_page_address(&seat.sitting.scope);
    let (title, body) = match &seat.sitting.scope {
        Scope::Inspection(_) if given.is_some() => {
            (v.translate("player-result"), parts::link_if_allowed(v, &back, v.translate("player-to-sheet")))
        }
        Scope::Inspection(_) if v.has_role_for_act(Act::InspectionResult) => {
            let forms = verdict_forms_html(v, seat, ways, &inspection_verdict_inputs(v, item).await?);
            (v.translate("player-result"), parts::html_if_allowed(v, &format!("{back}/result?item={id}"), forms))
        }
        Scope::Case(_) if v.me.roles.contains(&Role::Legal) && item.device_id != DeviceId::DESK => {
            let forms = verdict_forms_html(v, seat, ways, &case_verdict_inputs(v, item, &playlist.case));
            (v.translate("player-case-verdict"), parts::html_if_allowed(v, &format!("/items/{id}/label"), forms))
        }
        Scope::Request(_) if playlist.request.state() == RequestState::Pending => {
            (v.translate("player-decision"), fetch_request_decision_html(v, &playlist.request).await?)
        }
        Scope::Item(_)
        | Scope::Visit(_)
        | Scope::Case(_)
        | Scope::Request(_)
        | Scope::Inspection(_)
        | Scope::List(_) => {
            return Ok(html! {});
        }
    };
    let is_done = playlist.films.iter().all(|film| !playlist.awaits_verdict(&film.item));
    // Four films can be on the screen, and a verdict is on one of them.
    let judged = if playlist.request.request_id.is_empty() { playlist.find_film(&item.item_id) } else { None };
    let judged = judged.map(|film| {
        format!("{} {}", cameras::describe_camera(v, playlist, film), cameras::format_time_of_day(film.from_ms))
    });
    Ok(html! { section #verdict .box {
        h2 {
            (title) " " @if let Some(passed) = given { (verdict_tag(v, passed)) }
            @if let Some(judged) = &judged { small { (parts::user_text_html(judged)) } }
        }
        @if is_done && playlist.parts.len() == 1 { (parts::callout(Tone::Green, v.translate("player-all-judged"))) }
        div { (body) }
    } })
}

/// Records the verdict on the film that is open, and opens the next that has none.
pub(super) async fn record_verdict(v: &PageRequest) -> Answer {
    let seat = Seat::from_request(v)?;
    let playlist = &seat.sitting.playlist;
    let item_id = seat.viewing.items[0].item_id.clone();
    let passed = match &seat.sitting.scope {
        Scope::Inspection(id) => {
            let result = result_request_from_form(v, id, item_id.clone())?;
            let passed = result.heads.values().all(|head| head.met);
            v.call_cluster(result).await?;
            passed
        }
        Scope::Case(_) if QUESTIONS.iter().all(|name| [YES, NO].contains(&v.param(name))) => {
            let item = v.call_cluster(ShowItemRequest { item_id: item_id.clone() }).await?.item.unwrap_or_default();
            check_verdict_unchanged(v, &item, &playlist.case, "")?;
            // The remark goes first: if it is refused, no verdict stands without it.
            for name in [REMARK, QUESTIONS[0], QUESTIONS[1]] {
                if v.param(name) != v.param(&format!("{name}.before")) {
                    let value = v.param_line(name);
                    let name = verdict_label_name_for_case(name, &playlist.case);
                    v.call_cluster(LabelItemRequest { item_id: item_id.clone(), name, value, ..Default::default() })
                        .await?;
                }
            }
            check_verdict_saved(v, &item_id, &playlist.case, "").await?;
            QUESTIONS.iter().all(|name| v.param(name) == YES)
        }
        Scope::Item(_) | Scope::Visit(_) | Scope::Case(_) | Scope::Request(_) | Scope::List(_) => {
            return Err(v.invalid_input_error(v.translate("player-verdict-incomplete")));
        }
    };
    playlist.lock_progress().verdicts.insert(item_id, passed);
    if v.has_param("next")
        && let Some(next) = playlist.find_film(&v.parse_item_id("next")?)
        && Ways::can_still_open(v, &seat.sitting, next).await?
    {
        return watch::switch_to_film(v, &seat.sitting, &next.item.item_id).await;
    }
    v.console.sessions.invalidate_caches(&v.me.name);
    Ok(Reply::redirect(&seat.address()))
}

/// The field `id` for a label of a case review, after a hidden one with what it held.
pub(crate) fn case_label_fields(v: &PageRequest, id: &str, name: &str, before: &str) -> [Field; 2] {
    let words = v.agency_word_for_code(Of::Label, name);
    let field = if QUESTIONS.contains(&name) {
        Field::dropdown(
            id,
            &words,
            vec![(YES.into(), v.translate("case-yes").into()), (NO.into(), v.translate("case-no").into())],
        )
    } else {
        Field::text(id, &words).optional()
    };
    [Field::hidden(&format!("{id}.before"), before), field.with_initial_value(before)]
}

/// The fields for the result of an item that the page has described.
pub(crate) async fn inspection_result_fields(
    v: &PageRequest,
    profile: &Profile,
    item: &Item,
    before: &ResultEntry,
) -> Result<Vec<Field>, Stop> {
    let people = pick::people_choices(v, Act::InspectionRectify.roles(), &item.unit_id, &[]).await?;
    // A correction proposes nothing, because the rectification of the earlier entry stays due.
    let proposal =
        if before.record_seq == 0 { default_rectification_proposal(v, item, &people) } else { Proposal::default() };
    let main = main_result_fields(v, profile, before, (people, &proposal));
    Ok(main.into_iter().chain(optional_result_fields(v, profile, before)).collect())
}

/// Whoever had the camera, or else an officer who was there, if that person can answer.
fn default_rectification_proposal(v: &PageRequest, item: &Item, people: &Choices) -> Proposal {
    let officers = parts::card::cached_hit_or_fallback(v, item).officers;
    let responsible =
        [&item.recorded_by].into_iter().chain(&officers).find(|name| people.iter().any(|(id, _)| id == *name));
    Proposal {
        responsible: responsible.cloned().unwrap_or_default(),
        due: time::format_date(v.now().0 + RECTIFICATION_DAYS * time::DAY_MS),
    }
}

/// Each heading starts as met, so that a failed check takes one click for each fault.
fn main_result_fields(
    v: &PageRequest,
    profile: &Profile,
    before: &ResultEntry,
    (people, proposal): (Choices, &Proposal),
) -> Vec<Field> {
    let heads = profile.inspection.iter().flat_map(|stated| &stated.heads).map(|head| {
        let field =
            Field::radio(&format!("head.{}", head.code), &head.words, v.code_choices("found", &["met", "not met"]));
        field.with_initial_value(earlier_met_or_not_met(before, &head.code).unwrap_or("met"))
    });
    let others = [
        Field::text_area("problem", v.translate("inspection-problem"))
            .with_initial_value(&before.problem)
            .conditionally_required(v.translate("inspection-note-help")),
        Field::text("measure", v.translate("inspection-what-put-right"))
            .optional()
            .with_hint(v.translate("inspection-measure-help")),
        Field::dropdown("responsible", v.translate("inspection-by-whom"), people)
            .optional()
            .with_initial_value(&proposal.responsible),
        Field::date("due", v.translate("inspection-by-when")).optional().with_initial_value(&proposal.due),
        Field::hidden(PROPOSED, format!("{} {}", proposal.due, proposal.responsible)),
    ];
    heads.chain(others).collect()
}

fn optional_result_fields(v: &PageRequest, profile: &Profile, before: &ResultEntry) -> Vec<Field> {
    let points = profile.inspection.iter().flat_map(|stated| &stated.points).map(|point| {
        let field = Field::dropdown(
            &format!("head.{}", point.code),
            &point.words,
            v.code_choices("found", &["met", "not met"]),
        );
        field.with_initial_value(earlier_met_or_not_met(before, &point.code).unwrap_or_default())
    });
    let period = Field::text("period", v.translate("inspection-period-of-report"))
        .with_initial_value(&before.report_period)
        .with_hint(v.translate("inspection-period-help"));
    points.chain([period]).map(Field::optional).collect()
}

fn earlier_met_or_not_met(before: &ResultEntry, code: &str) -> Option<&'static str> {
    before.heads.get(code).map(|head| if head.met { "met" } else { "not met" })
}

/// What those fields say.
pub(crate) fn result_request_from_form(
    v: &PageRequest,
    inspection_id: &str,
    item_id: Bytes,
) -> Result<RecordResultRequest, Stop> {
    let rectification = match ["measure", "responsible", "due"].map(|name| v.has_param(name)) {
        [false, false, false] => None,
        // Nobody has touched what the form proposed, so no rectification is asked for.
        [false, ..] if v.param(PROPOSED) == format!("{} {}", v.param("due"), v.param("responsible")).trim() => None,
        [true, true, true] => Some(Rectification {
            measure: v.param_line("measure"),
            responsible: v.param_line("responsible"),
            due_unix_ms: v.parse_day_end("due")?,
        }),
        _ => return Err(v.invalid_input_error(v.translate("inspection-rectification-incomplete"))),
    };
    let mut heads = BTreeMap::new();
    for (name, value) in v.input.iter().filter(|(_, value)| !value.is_empty()) {
        let found = HeadResult { met: value == "met", note: String::new() };
        heads.extend(name.strip_prefix("head.").map(|code| (code.to_owned(), found)));
    }
    let corrects_record_seq = v.parse_optional_param("corrects")?.unwrap_or(0);
    Ok(request!(RecordResultRequest {
        inspection: Some(parse_inspection_ref(inspection_id)),
        item_id,
        heads,
        problem: v.param_line("problem"),
        rectification,
        report_period: v.param_line("period"),
        corrects_record_seq,
        reason: v.param_line("reason")
    }))
}

async fn inspection_verdict_inputs(v: &PageRequest, item: &Item) -> Result<Choice<'static>, Stop> {
    let profile = v.fetch_profile_of_items(std::slice::from_ref(item)).await?;
    let heads = profile.inspection.as_ref().map(|stated| stated.heads.as_slice()).unwrap_or_default();
    let affirmed = html! { ul.small { @for head in heads {
        li { (head.words) input type="hidden" name={ "head." (head.code) } value="met"; }
    } } };
    let people = pick::people_choices(v, Act::InspectionRectify.roles(), &item.unit_id, &[]).await?;
    let proposal = default_rectification_proposal(v, item, &people);
    let before = ResultEntry::default();
    let fields = main_result_fields(v, &profile, &before, (people, &proposal));
    Ok(Choice {
        affirmed,
        affirm: v.translate("inspection-everything-met"),
        fields,
        further: optional_result_fields(v, &profile, &before),
    })
}

fn case_verdict_inputs(v: &PageRequest, item: &Item, case: &Case) -> Choice<'static> {
    let before = |name| item.labels.get(&verdict_label_name_for_case(name, case)).map_or("", String::as_str);
    let fields = QUESTIONS.into_iter().chain([REMARK]).flat_map(|name| case_label_fields(v, name, name, before(name)));
    let affirmed = html! {
        @for name in QUESTIONS { input type="hidden" name=(name) value=(YES); }
        input type="hidden" name=(REMARK) value=(before(REMARK));
        @for name in QUESTIONS.into_iter().chain([REMARK]) { input type="hidden" name={ (name) ".before" } value=(before(name)); }
        @if !before(REMARK).is_empty() { p { (parts::user_text_html(before(REMARK))) } }
    };
    Choice {
        affirmed,
        affirm: v.translate("player-complete-and-proper"),
        fields: fields.collect(),
        further: Vec::new(),
    }
}

fn verdict_forms_html(v: &PageRequest, seat: &Seat, ways: &Ways, choice: &Choice<'_>) -> Html {
    let playlist = &seat.sitting.playlist;
    let [before, after] = playlist
        .find_film(&seat.viewing.items[0].item_id)
        .map(|lead| ways.openable_films_before_and_after(playlist, lead))
        .unwrap_or_default();
    let mut waiting = after.into_iter().chain(before).map(|film| &film.item);
    let next = waiting.find(|item| playlist.awaits_verdict(item));
    let form = |id: &str, fields: &Html, words: &str| {
        html! { form.stack id=(id) method="post" action={ (seat.address()) "/verdict" } data-in-place {
            (v.form_key_input_html())
            @if let Some(next) = next { input type="hidden" name="next" value=(hex::encode(&next.item_id)); }
            (fields)
            button.btn.go { (capitalise(words)) @if next.is_some() { (v.translate("player-and-next")) } }
        } }
    };
    let whole = html! {
        @for field in &choice.fields { (field.to_html(v)) }
        @if !choice.further.is_empty() { details {
            summary { (v.translate("player-further-fields")) }
            .stack { @for field in &choice.further { (field.to_html(v)) } }
        } }
    };
    html! {
        (form("affirm", &choice.affirmed, choice.affirm))
        details {
            summary { (v.translate("player-enter-in-full")) }
            (form("judge", &whole, v.translate("case-save")))
        }
    }
}

async fn fetch_request_decision_html(v: &PageRequest, request: &Request) -> Result<Html, Stop> {
    let to = |verb: &str| format!("{}/{verb}", matter::address_by_kind_and_id("requests", &request.request_id));
    let facts = parts::request_facts(v, request)
        .with_fact(v.translate("report-act"), v.translate_code("request act", request.act_word()));
    let approval = may::fetch_verdict_for_address(v, &to("approve")).await?;
    Ok(html! { .stack {
        (facts)
        (parts::request_warnings(v, request))
        .choices {
            (parts::sign_button(v, &to("approve"), v.translate("ui-approve")))
            @if request.paper.is_some() { (parts::sign_button(v, &to("attest"), v.translate("request-attest-paper"))) }
            (parts::secondary_button(v, &to("reject"), v.translate("request-reject")))
        }
        @if let (View::Refused(refusal), true) = (approval, v.has_role_for_act(Act::RequestApprove)) { (parts::refusal_small_print(v, &refusal)) }
    } })
}
