//! Recordings that may belong to a matter of the case system. One form answers for all that raise the same question.

use maud::{Html, html};
use strongroom_proto::matter::{AnswerDoubtsRequest, Doubt, ListDoubtsRequest, Matter};
use strongroom_proto::request;

use crate::form::{Field, Form};
use crate::page_request::PageRequest;
use crate::parts::matter::{self, link_by_id, table_with_translated_heads, two_line_cell_html};
use crate::parts::{self, cells};
use crate::reply::{Answer, Page};
use crate::{time, url};

const LIST: &str = "/activities/matches";

pub(super) async fn list_uncertain_matches(v: &PageRequest) -> Answer {
    let (mut doubts, next) = v.fetch_list_page(ListDoubtsRequest::default()).await?;
    doubts.sort_by_key(|doubt| (doubt.officers.clone(), doubt.start_unix_ms));
    v.fetch_items_for_cards(&Vec::from_iter(doubts.iter().map(|doubt| doubt.item_id.clone()))).await;
    // Where several matters fit, each recording may belong to another.
    let is_alike = |one: &Doubt, next: &Doubt| {
        one.matters.len() == 1 && (&one.matters, &one.officers, &one.why) == (&next.matters, &next.officers, &next.why)
    };
    let rows = table_with_translated_heads(v, "activity-match-heads")
        .with_rows(doubts.chunk_by(is_alike).map(|alike| uncertain_match_row(v, alike)))
        .with_page_links(v, &next);
    Page::new(v.translate("activity-matches-to-confirm")).into_answer(html! {
        (matter::tab_links_html(v, super::TABS))
        .box {
            @if !doubts.is_empty() { p.dim { (v.translate("activity-matches-help")) } }
            (rows.into_html(v.translate("activity-no-matches")))
        }
    })
}

fn uncertain_match_row(v: &PageRequest, alike: &[Doubt]) -> Vec<Html> {
    let items: Vec<_> = alike.iter().map(|doubt| hex::encode(&doubt.item_id)).collect();
    let answer = |activity: &str, words| {
        let query: Vec<_> = items.iter().map(|item| ("item", item.as_str())).chain([("activity", activity)]).collect();
        parts::secondary_button(v, &url::with_query("/activities/match", &query), words)
    };
    let span =
        |start, end| format!("{} – {}", time::format_time(start, "%m-%d %H:%M"), time::format_time(end, "%H:%M"));
    let choice = |one: &Matter| {
        let when =
            html! { (link_by_id(v, "activity", &one.activity_id)) " " (span(one.start_unix_ms, one.end_unix_ms)) };
        let what = [&one.place, &one.party, &one.title, &one.case_id].map(String::as_str).join(" ");
        html! { (two_line_cell_html(when, parts::user_text_html(&what))) (answer(&one.activity_id, v.translate("activity-belongs-here"))) }
    };
    cells![
        html! { @for doubt in alike {
            (two_line_cell_html(parts::item_card_by_id(v, &doubt.item_id), span(doubt.start_unix_ms, doubt.end_unix_ms)))
        } },
        two_line_cell_html(
            parts::user_text_html(&alike[0].officers.join(" ")),
            v.translate_code("doubt", &alike[0].why)
        ),
        html! { @for one in &alike[0].matters { div { (choice(one)) } } },
        answer("", v.translate("activity-belongs-to-none")),
    ]
}

pub(super) async fn assign_items_to_activity_or_none(v: &PageRequest) -> Answer {
    let item_ids = v.parse_item_ids()?;
    let activity = v.param("activity");
    let title = if activity.is_empty() {
        v.translate("activity-belongs-to-none")
    } else {
        v.translate("activity-belongs-here")
    };
    let help =
        if activity.is_empty() { v.translate("activity-no-match-help") } else { v.translate("activity-match-help") };
    Form::new(title, LIST)
        .with_introduction(parts::item_cards(v, &v.fetch_items_for_cards(&item_ids).await))
        .with_introduction(html! { (help) " " (link_by_id(v, "activity", activity)) })
        .with_fields(v.param_values("item").into_iter().map(|item| Field::hidden("item", item)))
        .with_field(Field::hidden("activity", activity).optional())
        .show_until_filled(v)?;
    v.call_and_redirect(request!(AnswerDoubtsRequest { item_ids, activity_id: activity }), LIST).await
}
