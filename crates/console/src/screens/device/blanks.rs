//! 较暗与无声: the cameras whose latest recordings have dark or silent stretches, so that a custodian can try them.

use std::cmp::Reverse;
use std::collections::BTreeMap;

use maud::html;
use strongroom_proto::catalog::{Item, ListItemsRequest};
use strongroom_proto::request;

use super::TABS;
use crate::page_request::PageRequest;
use crate::parts::matter::{self, link_by_id, table_with_translated_heads};
use crate::parts::{self, Blank, cells};
use crate::reply::{Answer, Page};
use crate::words::t;
use crate::{form, pick, time};

/// The items that one page counts.
const ITEMS_MAX: u32 = 1000;

pub(super) async fn list_blank_recordings(v: &PageRequest) -> Answer {
    let mut by_device = BTreeMap::<String, Vec<Item>>::new();
    let asked = request!(ListItemsRequest {
        unit_id: v.param_line("unit"),
        device_id: v.param_line("device"),
        page_size: ITEMS_MAX
    });
    let listed = v.call_cluster(ListItemsRequest { page_token: v.parse_page_token()?, ..asked }).await?;
    let items = listed.items;
    let count = items.len();
    for item in items.into_iter().filter(|item| Blank::ALL.iter().any(|kind| kind.stretches_in_item(item).is_some())) {
        by_device.entry(item.device_id.clone()).or_default().push(item);
    }
    let checked: usize = by_device.values().map(Vec::len).sum();
    let has_blank = |item: &&Item| Blank::all_stretches_in_item(item).next().is_some();
    let mut devices: Vec<_> =
        by_device.into_iter().filter(|(_, items)| items.iter().any(|it| has_blank(&it))).collect();
    devices.sort_by_key(|(_, items)| Reverse(items.iter().filter(has_blank).count()));
    let rows = devices.iter().map(|(device, items)| {
        let with =
            |kind: Blank| items.iter().filter(|item| kind.stretches_in_item(item).is_some_and(|found| !found.is_empty())).count();
        let latest = items.iter().filter(has_blank).max_by_key(|item| item.recorded_start_unix_ms);
        let latest = html! { @if let Some(item) = latest {
            (parts::link_if_allowed(v, &parts::item_address(&item.item_id), &time::format_date_time(item.recorded_start_unix_ms)))
        } };
        cells![link_by_id(v, "device", device), items.len(), with(Blank::Dark), with(Blank::Silent), latest]
    });
    let table = table_with_translated_heads(v, "device-blank-heads")
        .right_align_columns(&[1, 2, 3])
        .with_rows(rows)
        .with_page_links(v, &listed.next_page_token);
    Page::new(v.translate("device-blanks")).into_answer(html! {
        (matter::tab_links_html(v, TABS))
        (form::filter_row(v, vec![pick::unit_field(v), form::Field::text("device", v.translate("device-number"))]))
        p.dim { (t!(v, "device-blanks-help", count, checked)) }
        .box { (table.into_html(v.translate("device-no-blanks"))) }
    })
}
