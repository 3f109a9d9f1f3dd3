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
use crate::url::segment;
use crate::words::t;
use crate::{pick, time};

routes! {
    Page "/lists" [ListShow] list;
    Form "/lists/new" [ListGive] give;
    Form "/lists/{viewer}/{record}/close" [ListClose] close;
}

/// So many items of a list are tried for its watch button.
const TRIED_MAX: usize = 20;

async fn list(v: &PageRequest) -> Answer {
    let (lists, next) = v.page(ListViewListsRequest::default()).await?;
    let mut watchable = Vec::new();
    for list in lists.iter().filter(|list| list.open && list.viewer == v.me.name) {
        // The first few say whether the list plays at all. Its screen explains each film that does not.
        let views = may::views(v, &list.item_ids[..list.item_ids.len().min(TRIED_MAX)], "").await?;
        watchable.extend(views.iter().any(View::is_free).then_some(list.record_seq));
    }
    card::describe_samples(v, &Vec::from_iter(lists.iter().map(|list| list.item_ids.as_slice()))).await;
    let row = |list: &ViewList| {
        let items = html! {
            (card::sample(v, &list.item_ids))
            @for (number, id) in (1_u32..).zip(&list.item_ids).skip(card::SAMPLE_MAX) {
                (parts::link(v, &parts::item_address(id), &t!(v, "view-list-item-number", number))) " "
            }
        };
        let close = format!("/lists/{}/{}/close", segment(&list.viewer), list.record_seq);
        let state = html! {
            @if watchable.contains(&list.record_seq) {
                (player::watch(v, &Scope::List(list.record_seq), &[], v.t("player-watch-all"))) " "
            }
            @if list.open { (parts::button(v, &close, v.t("view-list-close"))) }
            @else { (parts::tag(Tone::Plain, v.t("view-list-state-closed"))) (list.result) }
        };
        let until = time::until(v, Some(list.until_unix_ms));
        cells![list.document, list.given_by, list.viewer, items, until, parts::record(v, list.record_seq), state]
    };
    let table = matter::table(v, "view-list-heads").rows(lists.iter().map(row)).next(v, &next);
    Page::new(v.t("ui-viewing-lists"))
        .crumb("/requests", v.t("ui-requests"))
        .show(html! { .box { (table.show(v.t("view-list-none"))) } })
}

async fn give(v: &PageRequest) -> Answer {
    let (item_ids, title) = (v.item_ids()?, v.t("ui-give-for-review"));
    let items = pick::items(v, title).await?;
    let viewers = pick::allowed(v, &[Role::Legal, Role::Head, Role::Inspector], "").await?;
    Form::new(title, "/lists")
        .about(parts::items(v, &items))
        .field(Field::choice("viewer", v.t("view-list-viewer"), viewers))
        .field(Field::text("document", v.t("view-list-number-of-dossier")))
        .field(Field::date("until", v.t("view-list-until")).preset(time::date(v.now().plus_ms(7 * time::DAY_MS).0)))
        .filled(v)?;
    let (viewer, document, until_unix_ms) = (v.text("viewer"), v.text("document"), v.day_end("until")?);
    v.submit(GiveViewListRequest { viewer, item_ids, document, until_unix_ms, ..Default::default() }, "/lists").await
}

async fn close(v: &PageRequest) -> Answer {
    let result = Field::area("result", v.t("view-list-what-came-of-it"));
    Form::new(v.t("view-list-close-viewing-list"), "/lists").field(result).filled(v)?;
    let (viewer, list_record_seq, result) = (v.text("viewer"), v.parse("record")?, v.text("result"));
    v.submit(CloseViewListRequest { viewer, list_record_seq, result, ..Default::default() }, "/lists").await
}
