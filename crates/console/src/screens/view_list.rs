//! Viewing lists 查阅清单: items that one person hands to another for review.

use maud::html;
use strongroom_proto::request::{CloseViewListRequest, GiveViewListRequest, ListViewListsRequest, ViewList};
use strongroom_types::Role;

use super::player::{self, Scope};
use crate::form::{Field, Form};
use crate::handler::routes;
use crate::may::{self, View};
use crate::page_request::PageRequest;
use crate::parts::{self, Tone, card, cells, matter};
use crate::reply::{Answer, Page};
use crate::url::encode_segment;
use crate::words::t;
use crate::{pick, time};

routes! {
    Page "/lists" [ListShow] list;
    Form "/lists/new" [ListGive] assign_to_viewer;
    Form "/lists/{viewer}/{record}/close" [ListClose] (with_object_param "viewer", with_number_param "record") close;
}

/// So many items of a list are tried for its watch button.
const TRIED_MAX: usize = 20;

async fn list(v: &PageRequest) -> Answer {
    let (lists, next) = v.fetch_list_page(ListViewListsRequest::default()).await?;
    let mut watchable = Vec::new();
    for list in lists.iter().filter(|list| list.open && list.viewer == v.me.name) {
        // The first few say whether the list plays at all. Its screen explains each film that does not.
        let views = may::fetch_view_verdicts(v, &list.item_ids[..list.item_ids.len().min(TRIED_MAX)], "").await?;
        watchable.extend(views.iter().any(View::is_allowed_without_request).then_some(list.record_seq));
    }
    card::prefetch_first_cards(v, &Vec::from_iter(lists.iter().map(|list| list.item_ids.as_slice()))).await;
    let row = |list: &ViewList| {
        let items = html! {
            (card::first_few_cards_html(v, &list.item_ids))
            @for (number, id) in (1_u32..).zip(&list.item_ids).skip(card::SAMPLE_MAX) {
                (parts::link_if_allowed(v, &parts::item_address(id), &t!(v, "view-list-item-number", number))) " "
            }
        };
        let close = format!("/lists/{}/{}/close", encode_segment(&list.viewer), list.record_seq);
        let state = html! {
            @if watchable.contains(&list.record_seq) {
                (player::watch(v, &Scope::List(list.record_seq), &[], v.translate("player-watch-all"))) " "
            }
            @if list.open { (parts::secondary_button(v, &close, v.translate("view-list-close"))) }
            @else { (parts::tag_html(Tone::Plain, v.translate("view-list-state-closed"))) (list.result) }
        };
        let until = time::format_last_day(v, Some(list.until_unix_ms));
        cells![
            list.document,
            list.given_by,
            list.viewer,
            items,
            until,
            parts::ledger_record_link(v, list.record_seq),
            state
        ]
    };
    let table = matter::table_with_translated_heads(v, "view-list-heads")
        .with_rows(lists.iter().map(row))
        .with_page_links(v, &next);
    Page::new(v.translate("ui-viewing-lists"))
        .with_breadcrumb("/requests", v.translate("ui-requests"))
        .into_answer(html! { .box { (table.into_html(v.translate("view-list-none"))) } })
}

async fn assign_to_viewer(v: &PageRequest) -> Answer {
    let item_ids = v.parse_item_ids()?;
    let title = v.translate("ui-give-for-review");
    let items = pick::require_picked_items(v, title).await?;
    let viewers = pick::allowed_people_choices(v, &[Role::Legal, Role::Head, Role::Inspector], "").await?;
    Form::new(title, "/lists")
        .with_introduction(parts::item_cards(v, &items))
        .with_field(Field::dropdown("viewer", v.translate("view-list-viewer"), viewers))
        .with_field(Field::text("document", v.translate("view-list-number-of-dossier")))
        .with_field(
            Field::date("until", v.translate("view-list-until"))
                .with_initial_value(time::format_date(v.now().plus_ms(7 * time::DAY_MS).0)),
        )
        .show_until_filled(v)?;
    let viewer = v.param_line("viewer");
    let document = v.param_line("document");
    let until_unix_ms = v.parse_day_end("until")?;
    v.call_and_redirect(
        GiveViewListRequest { viewer, item_ids, document, until_unix_ms, ..Default::default() },
        "/lists",
    )
    .await
}

async fn close(v: &PageRequest) -> Answer {
    let result = Field::text_area("result", v.translate("view-list-what-came-of-it"));
    let viewer = v.param_line("viewer");
    let list_record_seq = v.parse_param("record")?;
    let lists = v.call_cluster(ListViewListsRequest { viewer: viewer.clone(), ..Default::default() }).await?.lists;
    let list = lists.into_iter().find(|list| list.record_seq == list_record_seq).unwrap_or_default();
    let facts = parts::Facts::new()
        .with_fact(v.translate("view-list-number-of-dossier"), &list.document)
        .with_fact(v.translate("view-list-viewer"), &viewer);
    Form::new(v.translate("view-list-close-viewing-list"), "/lists")
        .with_introduction(facts)
        .with_field(result)
        .show_until_filled(v)?;
    let result = v.param_line("result");
    v.call_and_redirect(CloseViewListRequest { viewer, list_record_seq, result, ..Default::default() }, "/lists").await
}
