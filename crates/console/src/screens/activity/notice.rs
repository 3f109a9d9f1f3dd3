//! 待办提示: findings that the head of a unit is told of, and answers for.

use maud::{Markup, html};
use strongroom_proto::activity::{AcknowledgeNoticeRequest, ListNoticesRequest, Notice};
use strongroom_proto::request;

use crate::form::{Field, Form};
use crate::page_request::PageRequest;
use crate::parts::matter::{self, address_of, named, table, taken, two_lines};
use crate::parts::{self, cells};
use crate::reply::{Answer, Page};
use crate::{time, url};

pub(super) async fn list(v: &PageRequest) -> Answer {
    let (notices, next) =
        v.page(request!(ListNoticesRequest { unseen_only: !v.has("seen"), unit_id: v.text("unit") })).await?;
    v.items(&Vec::from_iter(notices.iter().map(|one| one.item_id.clone()).filter(|id| !id.is_empty()))).await;
    let rows = notices.iter().map(|one| {
        let about = html! {
            (named(v, "activity", &one.activity_id)) " " (named(v, "device", &one.device_id)) " " (named(v, "requests", &one.request_id))
            @if !one.case_id.is_empty() { (named(v, "case", &one.case_id)) " " }
            @if !one.item_id.is_empty() { (parts::item_with_id(v, &one.item_id)) }
        };
        cells![
            two_lines(v.value("finding", &one.finding), v.join(one.prompts.iter().map(|prompt| prompt.words.clone()))),
            two_lines(about, v.unit(&one.unit_id)),
            two_lines(time::at(v, one.at_unix_ms), parts::record(v, one.record_seq)),
            answer(v, one),
        ]
    });
    let table = table(v, "activity-notice-heads").rows(rows).next(v, &next);
    Page::new(v.t("activity-notices-to-heads"))
        .action(match v.has("seen") {
            true => parts::button(v, "/notices", v.t("activity-only-open-ones")),
            false => parts::button(v, "/notices?seen=yes", v.t("activity-answered-ones-too")),
        })
        .show(html! {
            (matter::tabs(v, super::TABS))
            .box { (table.show(v.t("activity-no-notices"))) }
        })
}

fn answer(v: &PageRequest, one: &Notice) -> Markup {
    let about = if one.activity_id.is_empty() {
        parts::item_address(&one.item_id)
    } else {
        address_of("activity", &one.activity_id)
    };
    let seen = url::address(&format!("/notices/{}", one.record_seq), &[("unit", &one.unit_id)]);
    html! {
        @if !one.seen_by.is_empty() { (one.opinion) (taken(v, &one.seen_by, one.seen_unix_ms, 0)) }
        @else if one.finding == "DELAY_TO_CONFIRM" { (parts::button(v, &about, v.t("activity-go-to-activity"))) }
        @else if let Some(prompt) = one.prompts.first() { .buttons {
            (parts::button(v, &url::address(&format!("{about}/keep"), &[("code", &prompt.trigger)]), v.t("ui-keep-without-end")))
            (parts::button(v, &seen, v.t("activity-does-not-apply")))
        } }
        @else if one.finding == "MARKED_IMPORTANT" { .buttons {
            (parts::button(v, &format!("{about}/keep"), v.t("ui-keep-without-end")))
            (parts::button(v, &seen, v.t("activity-acknowledge")))
        } }
        @else { (parts::button(v, &seen, v.t("activity-acknowledge"))) }
    }
}

pub(super) async fn acknowledge(v: &PageRequest) -> Answer {
    let (unit_id, number) = (v.text("unit"), v.parse::<u64>("number")?);
    let open =
        v.ask(ListNoticesRequest { unit_id: unit_id.clone(), unseen_only: true, ..Default::default() }).await?.notices;
    let one = open.into_iter().find(|one| one.record_seq == number).unwrap_or_default();
    let items = if one.item_id.is_empty() { Vec::new() } else { v.items(std::slice::from_ref(&one.item_id)).await };
    Form::new(v.t("activity-acknowledge-notice"), "/notices")
        .about(html! {
            b { (v.value("finding", &one.finding)) } " " (one.activity_id) (one.device_id) (one.request_id) " " (parts::record(v, number))
            @for item in &items { (parts::item(v, item)) }
            @for prompt in &one.prompts { (parts::law(v, &prompt.rule, &prompt.article)) }
        })
        .field(match one.prompts.is_empty() {
            true => Field::area("opinion", v.t("activity-what-you-say")).optional(),
            false => Field::area("opinion", v.t("activity-dismissal-reason")),
        })
        .filled(v)?;
    let request = AcknowledgeNoticeRequest { unit_id, number, opinion: v.text("opinion"), ..Default::default() };
    v.submit(request, "/notices").await
}
