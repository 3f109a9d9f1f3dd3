//! Recordings that may belong to a matter of the case system. One form answers for all that raise the same question.

use maud::{Markup, html};
use strongroom_proto::matter::{AnswerDoubtsRequest, Doubt, ListDoubtsRequest, Matter};
use strongroom_proto::request;

use crate::form::{Field, Form};
use crate::page_request::PageRequest;
use crate::parts::matter::{self, named, table, two_lines};
use crate::parts::{self, cells};
use crate::reply::{Answer, Page};
use crate::{time, url};

const LIST: &str = "/activities/matches";

pub(super) async fn list(v: &PageRequest) -> Answer {
    let (mut doubts, next) = v.page(ListDoubtsRequest::default()).await?;
    doubts.sort_by_key(|doubt| (doubt.officers.clone(), doubt.start_unix_ms));
    v.items(&Vec::from_iter(doubts.iter().map(|doubt| doubt.item_id.clone()))).await;
    // Where several matters fit, each recording may belong to another.
    let is_alike = |one: &Doubt, next: &Doubt| {
        one.matters.len() == 1 && (&one.matters, &one.officers, &one.why) == (&next.matters, &next.officers, &next.why)
    };
    let rows =
        table(v, "activity-match-heads").rows(doubts.chunk_by(is_alike).map(|alike| row(v, alike))).next(v, &next);
    Page::new(v.t("activity-matches-to-confirm")).show(html! {
        (matter::tabs(v, super::TABS))
        .box { p.dim { (v.t("activity-matches-help")) } (rows.show(v.t("activity-no-matches"))) }
    })
}

fn row(v: &PageRequest, alike: &[Doubt]) -> Vec<Markup> {
    let items: Vec<_> = alike.iter().map(|doubt| hex::encode(&doubt.item_id)).collect();
    let answer = |activity: &str, words| {
        let query: Vec<_> = items.iter().map(|item| ("item", item.as_str())).chain([("activity", activity)]).collect();
        parts::button(v, &url::address("/activities/match", &query), words)
    };
    let span = |start, end| format!("{} – {}", time::written(start, "%m-%d %H:%M"), time::written(end, "%H:%M"));
    let choice = |one: &Matter| {
        let when = html! { (named(v, "activity", &one.activity_id)) " " (span(one.start_unix_ms, one.end_unix_ms)) };
        let what = [&one.place, &one.party, &one.title, &one.case_id].map(String::as_str).join(" ");
        html! { (two_lines(when, parts::typed(&what))) (answer(&one.activity_id, v.t("activity-belongs-here"))) }
    };
    cells![
        html! { @for doubt in alike {
            (two_lines(parts::item_with_id(v, &doubt.item_id), span(doubt.start_unix_ms, doubt.end_unix_ms)))
        } },
        two_lines(parts::typed(&alike[0].officers.join(" ")), v.value("doubt", &alike[0].why)),
        html! { @for one in &alike[0].matters { div { (choice(one)) } } },
        answer("", v.t("activity-belongs-to-none")),
    ]
}

pub(super) async fn answer(v: &PageRequest) -> Answer {
    let (item_ids, activity) = (v.item_ids()?, v.get("activity"));
    let title = if activity.is_empty() { v.t("activity-belongs-to-none") } else { v.t("activity-belongs-here") };
    let help = if activity.is_empty() { v.t("activity-no-match-help") } else { v.t("activity-match-help") };
    Form::new(title, LIST)
        .about(parts::items(v, &v.items(&item_ids).await))
        .about(html! { (help) " " (named(v, "activity", activity)) })
        .fields(v.all("item").into_iter().map(|item| Field::hidden("item", item)))
        .field(Field::hidden("activity", activity).optional())
        .filled(v)?;
    v.submit(request!(AnswerDoubtsRequest { item_ids, activity_id: activity }), LIST).await
}
