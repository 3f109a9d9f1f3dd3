//! 待办提示: findings that the head of a unit is told of, and answers for.

use maud::{Html, html};
use strongroom_proto::activity::{AcknowledgeNoticeRequest, ListNoticesRequest, Notice};
use strongroom_proto::request;
use strongroom_types::media_facts::Finding;

use crate::form::{Field, Form};
use crate::page_request::PageRequest;
use crate::parts::matter::{
    self, address_by_kind_and_id, link_by_id, step_signer_html, table_with_translated_heads, two_line_cell_html,
};
use crate::parts::{self, cells};
use crate::reply::{Answer, Page};
use crate::{time, url};

pub(super) async fn list(v: &PageRequest) -> Answer {
    let (notices, next) = v
        .fetch_list_page(request!(ListNoticesRequest {
            unseen_only: !v.has_param("seen"),
            unit_id: v.param_line("unit")
        }))
        .await?;
    v.fetch_items_for_cards(&Vec::from_iter(notices.iter().map(|one| one.item_id.clone()).filter(|id| !id.is_empty())))
        .await;
    let rows = notices.iter().map(|one| {
        let about = html! {
            (link_by_id(v, "activity", &one.activity_id)) " " (link_by_id(v, "device", &one.device_id)) " " (link_by_id(v, "requests", &one.request_id))
            @if !one.case_id.is_empty() { (link_by_id(v, "case", &one.case_id)) " " }
            @if !one.item_id.is_empty() { (parts::item_card_by_id(v, &one.item_id)) }
        };
        cells![
            two_line_cell_html(v.translate_code("finding", &one.finding), v.join_words(one.prompts.iter().map(|prompt| prompt.words.clone()))),
            two_line_cell_html(about, v.unit_name(&one.unit_id)),
            two_line_cell_html(time::short_time_html(v, one.at_unix_ms), parts::ledger_record_link(v, one.record_seq)),
            answer_buttons(v, one),
        ]
    });
    let table = table_with_translated_heads(v, "activity-notice-heads").with_rows(rows).with_page_links(v, &next);
    Page::new(v.translate("activity-notices-to-heads"))
        .with_actions(match v.has_param("seen") {
            true => parts::secondary_button(v, "/notices", v.translate("activity-only-open-ones")),
            false => parts::secondary_button(v, "/notices?seen=yes", v.translate("activity-answered-ones-too")),
        })
        .into_answer(html! {
            (matter::tab_links_html(v, super::TABS))
            .box { (table.into_html(v.translate("activity-no-notices"))) }
        })
}

fn answer_buttons(v: &PageRequest, one: &Notice) -> Html {
    let about = if one.activity_id.is_empty() {
        parts::item_address(&one.item_id)
    } else {
        address_by_kind_and_id("activity", &one.activity_id)
    };
    let seen = url::with_query(&format!("/notices/{}", one.record_seq), &[("unit", &one.unit_id)]);
    html! {
        @if !one.seen_by.is_empty() { (one.opinion) (step_signer_html(v, &one.seen_by, one.seen_unix_ms, 0)) }
        @else if one.finding == "DELAY_TO_CONFIRM" { (parts::secondary_button(v, &about, v.translate("activity-go-to-activity"))) }
        @else if let Some(prompt) = one.prompts.first() { .buttons {
            (parts::secondary_button(v, &url::with_query(&format!("{about}/keep"), &[("code", &prompt.trigger)]), v.translate("ui-keep-without-end")))
            (parts::secondary_button(v, &seen, v.translate("activity-does-not-apply")))
        } }
        @else if one.finding == Finding::Marked.name() { .buttons {
            (parts::secondary_button(v, &format!("{about}/keep"), v.translate("ui-keep-without-end")))
            (parts::secondary_button(v, &seen, v.translate("activity-acknowledge")))
        } }
        @else { (parts::secondary_button(v, &seen, v.translate("activity-acknowledge"))) }
    }
}

pub(super) async fn acknowledge(v: &PageRequest) -> Answer {
    let unit_id = v.param_line("unit");
    let number = v.parse_param::<u64>("number")?;
    let open = v
        .call_cluster(ListNoticesRequest { unit_id: unit_id.clone(), unseen_only: true, ..Default::default() })
        .await?
        .notices;
    let one = open.into_iter().find(|one| one.record_seq == number).unwrap_or_default();
    let items = if one.item_id.is_empty() {
        Vec::new()
    } else {
        v.fetch_items_for_cards(std::slice::from_ref(&one.item_id)).await
    };
    Form::new(v.translate("activity-acknowledge-notice"), "/notices")
        .with_introduction(html! {
            b { (v.translate_code("finding", &one.finding)) } " " (one.activity_id) (one.device_id) (one.request_id) " " (parts::ledger_record_link(v, number))
            @for item in &items { (parts::item_card(v, item)) }
            @for prompt in &one.prompts { (parts::rule_quote_html(v, &prompt.rule, &prompt.article)) }
        })
        .with_field(match one.prompts.is_empty() {
            true => Field::text_area("opinion", v.translate("activity-what-you-say")).optional(),
            false => Field::text_area("opinion", v.translate("activity-dismissal-reason")),
        })
        .show_until_filled(v)?;
    let request = AcknowledgeNoticeRequest { unit_id, number, opinion: v.param_line("opinion"), ..Default::default() };
    v.call_and_redirect(request, "/notices").await
}
