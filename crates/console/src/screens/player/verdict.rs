//! What is decided beside the picture: the result of an inspection, the verdict of a case review 案审, or a request.

use std::collections::BTreeMap;

use bytes::Bytes;
use maud::{Markup, html};
use strongroom_forms::verdict_label;
use strongroom_profile::{Profile, act::Act, words::Of};
use strongroom_proto::case::Case;
use strongroom_proto::catalog::{Item, LabelItemRequest, ShowItemRequest};
use strongroom_proto::inspection::{HeadResult, InspectionRef, RecordResultRequest, Rectification, ResultEntry};
use strongroom_proto::request;
use strongroom_proto::request::{Request, RequestState};
use strongroom_types::{DeviceId, Role};

use super::{Seat, cameras, playlist::Ways, watch};
use crate::form::{Choices, Field};
use crate::may::{self, View};
use crate::page_request::PageRequest;
use crate::parts::{self, Tone, matter};
use crate::reply::{Answer, Reply, Stop};
use crate::viewings::sitting::{Playlist, Scope};
use crate::words::{capital, t};
use crate::{pick, time};

/// The labels of a case review that are answered with yes or no, and the one for remarks.
const QUESTIONS: [&str; 2] = ["review.complete", "review.standard"];
const REMARK: &str = "review.remark";
/// The review sheet prints the labels as they are.
const YES: &str = "是";
const NO: &str = "否";

/// The form beside the picture proposes so many days to put something right.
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
    affirmed: Markup,
    affirm: &'a str,
    /// The whole form.
    fields: Vec<Field>,
    /// Fields that are seldom needed, and folded away.
    further: Vec<Field>,
}

pub(super) async fn panel(v: &PageRequest, seat: &Seat, ways: &Ways, item: &Item) -> Result<Markup, Stop> {
    let (playlist, id) = (&seat.sitting.playlist, hex::encode(&item.item_id));
    let given = playlist.progress().verdicts.get(&item.item_id).copied();
    let back = watch::back(&seat.sitting.scope);
    let (title, body) = match &seat.sitting.scope {
        Scope::Inspection(_) if given.is_some() => {
            (v.t("player-result"), parts::link(v, &back, v.t("player-to-sheet")))
        }
        Scope::Inspection(_) if v.may(Act::InspectionResult) => {
            let forms = forms(v, seat, ways, &of_inspection(v, playlist, item).await?);
            (v.t("player-result"), parts::if_allowed(v, &format!("{back}/result?item={id}"), forms))
        }
        Scope::Case(_) if v.me.roles.contains(&Role::Legal) && item.device_id != DeviceId::DESK => {
            let forms = forms(v, seat, ways, &of_case(v, item, &playlist.case));
            (v.t("player-case-verdict"), parts::if_allowed(v, &format!("/items/{id}/label"), forms))
        }
        Scope::Request(_) if playlist.request.state() == RequestState::Pending => {
            (v.t("player-decision"), decision(v, &playlist.request).await?)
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
    let judged = playlist.find(&item.item_id).filter(|_| playlist.request.request_id.is_empty());
    let judged = judged.map(|film| format!("{} {}", cameras::name(v, playlist, film), cameras::clock(film.from_ms)));
    Ok(html! { section #verdict .box {
        h2 {
            (title) " " @if let Some(passed) = given { (tag(v, passed)) }
            @if let Some(judged) = &judged { small { (parts::typed(judged)) } }
        }
        @if is_done && playlist.parts.len() == 1 { (parts::note(Tone::Green, v.t("player-all-judged"))) }
        div { (body) }
    } })
}

/// Records the verdict on the film that is open, and opens the next that has none.
pub(super) async fn give(v: &PageRequest) -> Answer {
    let seat = Seat::of(v)?;
    let (playlist, item_id) = (&seat.sitting.playlist, seat.viewing.items[0].item_id.clone());
    let passed = match &seat.sitting.scope {
        Scope::Inspection(id) => {
            let result = result(v, id, item_id.clone())?;
            let passed = result.heads.values().all(|head| head.met);
            v.ask(result).await?;
            passed
        }
        Scope::Case(_) if QUESTIONS.iter().all(|name| [YES, NO].contains(&v.get(name))) => {
            let item = v.ask(ShowItemRequest { item_id: item_id.clone() }).await?.item.unwrap_or_default();
            check_unchanged(v, &item, &playlist.case, "")?;
            // The remark goes first: if it is refused, no verdict stands without it.
            for name in [REMARK, QUESTIONS[0], QUESTIONS[1]] {
                if v.get(name) != v.get(&format!("{name}.before")) {
                    let (name, value) = (verdict_label(name, &playlist.case), v.text(name));
                    v.ask(LabelItemRequest { item_id: item_id.clone(), name, value, ..Default::default() }).await?;
                }
            }
            QUESTIONS.iter().all(|name| v.get(name) == YES)
        }
        Scope::Item(_) | Scope::Visit(_) | Scope::Case(_) | Scope::Request(_) | Scope::List(_) => {
            return Err(v.mistake(v.t("player-verdict-incomplete")));
        }
    };
    playlist.progress().verdicts.insert(item_id, passed);
    if v.has("next")
        && let Some(next) = playlist.find(&v.item_id("next")?)
        && Ways::still_opens(v, &seat.sitting, next).await?
    {
        return watch::go_to(v, &seat.sitting, &next.item.item_id).await;
    }
    v.console.sessions.changed(&v.me.name);
    Ok(Reply::redirect(&seat.address()))
}

/// Refuses a case's verdict if another was saved since its form was drawn. The item's fields begin with `prefix`.
pub(crate) fn check_unchanged(v: &PageRequest, item: &Item, case: &Case, prefix: &str) -> Result<(), Stop> {
    for name in QUESTIONS.into_iter().chain([REMARK]) {
        let stored = item.labels.get(&verdict_label(name, case)).map_or("", |value| value.trim());
        // A form that is sent again finds its own answers.
        if stored != v.get(&format!("{prefix}{name}.before")) && stored != v.text(&format!("{prefix}{name}")) {
            return Err(v.mistake(t!(v, "player-verdict-changed", item = parts::item_name(v, item))));
        }
    }
    Ok(())
}

pub(super) fn tag(v: &PageRequest, passed: bool) -> Markup {
    if passed {
        parts::tag(Tone::Green, v.t("player-passed"))
    } else {
        parts::tag(Tone::Amber, v.t("inspection-not-met"))
    }
}

/// Whether an item has passed the review of a case; none until both questions are answered.
pub(super) fn in_case(item: &Item, case: &Case) -> Option<bool> {
    let answer = |name| item.labels.get(&verdict_label(name, case)).filter(|answer| !answer.is_empty());
    QUESTIONS.into_iter().try_fold(true, |passed, name| Some(answer(name)? == YES && passed))
}

/// The field `id` for a label of a case review, after a hidden one with what it held.
pub(crate) fn label_fields(v: &PageRequest, id: &str, name: &str, before: &str) -> [Field; 2] {
    let words = v.word(Of::Label, name);
    let field = if QUESTIONS.contains(&name) {
        Field::choice(id, &words, vec![(YES.into(), v.t("case-yes").into()), (NO.into(), v.t("case-no").into())])
    } else {
        Field::text(id, &words).optional()
    };
    [Field::hidden(&format!("{id}.before"), before), field.preset(before)]
}

/// An address names a draw by its id, and a targeted inspection by its record.
pub(crate) fn inspection(id: &str) -> InspectionRef {
    match id.parse() {
        Ok(target_record_seq) => InspectionRef { draw_id: String::new(), target_record_seq },
        Err(_) => InspectionRef { draw_id: id.to_owned(), target_record_seq: 0 },
    }
}

/// The fields for the result of an item of this unit.
pub(crate) async fn result_fields(
    v: &PageRequest,
    profile: &Profile,
    unit: &str,
    before: &ResultEntry,
) -> Result<Vec<Field>, Stop> {
    let people = pick::people(v, Act::InspectionRectify.roles(), unit, &[]).await?;
    let main = main_fields(v, profile, before, (people, &Proposal::default()));
    Ok(main.into_iter().chain(further_fields(v, profile, before)).collect())
}

/// Each heading starts as met, so that a failed check takes one click for each fault.
fn main_fields(
    v: &PageRequest,
    profile: &Profile,
    before: &ResultEntry,
    (people, proposal): (Choices, &Proposal),
) -> Vec<Field> {
    let heads = profile.inspection.iter().flat_map(|stated| &stated.heads).map(|head| {
        let field = Field::radio(&format!("head.{}", head.code), &head.words, v.values("found", &["met", "not met"]));
        field.preset(found(before, &head.code).unwrap_or("met"))
    });
    let others = [
        Field::area("problem", v.t("inspection-problem"))
            .preset(&before.problem)
            .required_as(v.t("inspection-note-help")),
        Field::text("measure", v.t("inspection-what-put-right")).optional().hint(v.t("inspection-measure-help")),
        Field::choice("responsible", v.t("inspection-by-whom"), people).optional().preset(&proposal.responsible),
        Field::date("due", v.t("inspection-by-when")).optional().preset(&proposal.due),
    ];
    heads.chain(others).collect()
}

fn further_fields(v: &PageRequest, profile: &Profile, before: &ResultEntry) -> Vec<Field> {
    let points = profile.inspection.iter().flat_map(|stated| &stated.points).map(|point| {
        let field =
            Field::choice(&format!("head.{}", point.code), &point.words, v.values("found", &["met", "not met"]));
        field.preset(found(before, &point.code).unwrap_or_default())
    });
    let period = Field::text("period", v.t("inspection-period-of-report"))
        .preset(&before.report_period)
        .hint(v.t("inspection-period-help"));
    points.chain([period]).map(Field::optional).collect()
}

fn found(before: &ResultEntry, code: &str) -> Option<&'static str> {
    before.heads.get(code).map(|head| if head.met { "met" } else { "not met" })
}

/// What those fields say.
pub(crate) fn result(v: &PageRequest, inspection_id: &str, item_id: Bytes) -> Result<RecordResultRequest, Stop> {
    let rectification = match ["measure", "responsible", "due"].map(|name| v.has(name)) {
        [false, false, false] => None,
        // Nobody has touched what the form proposed, so no rectification is asked for.
        [false, ..] if v.get(PROPOSED) == format!("{} {}", v.get("due"), v.get("responsible")).trim() => None,
        [true, true, true] => Some(Rectification {
            measure: v.text("measure"),
            responsible: v.text("responsible"),
            due_unix_ms: v.day_end("due")?,
        }),
        _ => return Err(v.mistake(v.t("inspection-rectification-incomplete"))),
    };
    let mut heads = BTreeMap::new();
    for (name, value) in v.input.iter().filter(|(_, value)| !value.is_empty()) {
        let found = HeadResult { met: value == "met", note: String::new() };
        heads.extend(name.strip_prefix("head.").map(|code| (code.to_owned(), found)));
    }
    let corrects_record_seq = v.optional("corrects")?.unwrap_or(0);
    Ok(request!(RecordResultRequest {
        inspection: Some(inspection(inspection_id)),
        item_id,
        heads,
        problem: v.text("problem"),
        rectification,
        report_period: v.text("period"),
        corrects_record_seq,
        reason: v.text("reason")
    }))
}

async fn of_inspection(v: &PageRequest, playlist: &Playlist, item: &Item) -> Result<Choice<'static>, Stop> {
    let profile = v.profile_of(std::slice::from_ref(item)).await?;
    let heads = profile.inspection.as_ref().map(|stated| stated.heads.as_slice()).unwrap_or_default();
    let affirmed = html! { ul.small { @for head in heads {
        li { (head.words) input type="hidden" name={ "head." (head.code) } value="met"; }
    } } };
    let people = pick::people(v, Act::InspectionRectify.roles(), &item.unit_id, &[]).await?;
    let visit = item.activity_ids.first().and_then(|id| playlist.visits.get(id)?.activity.as_ref());
    let officers = visit.into_iter().flat_map(|visit| &visit.officers).map(|officer| &officer.name);
    let responsible =
        [&item.recorded_by].into_iter().chain(officers).find(|name| people.iter().any(|(id, _)| id == *name));
    let proposal = Proposal {
        responsible: responsible.cloned().unwrap_or_default(),
        due: time::date(v.now().0 + RECTIFICATION_DAYS * time::DAY_MS),
    };
    let before = ResultEntry::default();
    let mut fields = main_fields(v, &profile, &before, (people, &proposal));
    fields.push(Field::hidden(PROPOSED, format!("{} {}", proposal.due, proposal.responsible)));
    Ok(Choice {
        affirmed,
        affirm: v.t("inspection-everything-met"),
        fields,
        further: further_fields(v, &profile, &before),
    })
}

fn of_case(v: &PageRequest, item: &Item, case: &Case) -> Choice<'static> {
    let before = |name| item.labels.get(&verdict_label(name, case)).map_or("", String::as_str);
    let fields = QUESTIONS.into_iter().chain([REMARK]).flat_map(|name| label_fields(v, name, name, before(name)));
    let affirmed = html! {
        @for name in QUESTIONS { input type="hidden" name=(name) value=(YES); }
        input type="hidden" name=(REMARK) value=(before(REMARK));
        @for name in QUESTIONS.into_iter().chain([REMARK]) { input type="hidden" name={ (name) ".before" } value=(before(name)); }
        @if !before(REMARK).is_empty() { p { (parts::typed(before(REMARK))) } }
    };
    Choice { affirmed, affirm: v.t("player-complete-and-proper"), fields: fields.collect(), further: Vec::new() }
}

fn forms(v: &PageRequest, seat: &Seat, ways: &Ways, choice: &Choice<'_>) -> Markup {
    let playlist = &seat.sitting.playlist;
    let [before, after] =
        playlist.find(&seat.viewing.items[0].item_id).map(|lead| ways.around(playlist, lead)).unwrap_or_default();
    let mut waiting = after.into_iter().chain(before).map(|film| &film.item);
    let next = waiting.find(|item| playlist.awaits_verdict(item));
    let form = |id: &str, fields: &Markup, words: &str| {
        html! { form.stack id=(id) method="post" action={ (seat.address()) "/verdict" } data-in-place {
            (v.key_field())
            @if let Some(next) = next { input type="hidden" name="next" value=(hex::encode(&next.item_id)); }
            (fields)
            button.btn.go { (capital(words)) @if next.is_some() { (v.t("player-and-next")) } }
        } }
    };
    let whole = html! {
        @for field in &choice.fields { (field.show(v)) }
        @if !choice.further.is_empty() { details {
            summary { (v.t("player-further-fields")) }
            .stack { @for field in &choice.further { (field.show(v)) } }
        } }
    };
    html! {
        (form("affirm", &choice.affirmed, choice.affirm))
        details {
            summary { (v.t("player-enter-in-full")) }
            (form("judge", &whole, v.t("case-save")))
        }
    }
}

async fn decision(v: &PageRequest, request: &Request) -> Result<Markup, Stop> {
    let to = |verb: &str| format!("{}/{verb}", matter::address_of("requests", &request.request_id));
    let facts = parts::request_facts(v, request).fact(v.t("report-act"), v.value("request act", request.act_word()));
    let approval = may::verdict(v, &to("approve")).await?;
    Ok(html! { .stack {
        (facts)
        (parts::request_warnings(v, request))
        .choices {
            (parts::sign_button(v, &to("approve"), v.t("ui-approve")))
            @if request.paper.is_some() { (parts::sign_button(v, &to("attest"), v.t("request-attest-paper"))) }
            (parts::button(v, &to("reject"), v.t("request-reject")))
        }
        @if let (View::Refused(refusal), true) = (approval, v.may(Act::RequestApprove)) { (parts::why_not(v, &refusal)) }
    } })
}
