//! 较暗与无声: the cameras whose latest recordings have dark or silent stretches, so that a custodian can try them.

use std::cmp::Reverse;
use std::collections::BTreeMap;

use maud::html;
use strongroom_proto::catalog::{Item, ListItemsRequest};
use strongroom_proto::request;

use super::TABS;
use crate::page_request::PageRequest;
use crate::parts::matter::{self, named, table};
use crate::parts::{self, Blank, cells};
use crate::reply::{Answer, Page};
use crate::words::t;
use crate::{form, pick, time};

/// The items that one page counts.
const ITEMS_MAX: u32 = 1000;

pub(super) async fn list(v: &PageRequest) -> Answer {
    let mut by_device = BTreeMap::<String, Vec<Item>>::new();
    let asked =
        request!(ListItemsRequest { unit_id: v.text("unit"), device_id: v.text("device"), page_size: ITEMS_MAX });
    let listed = v.ask(ListItemsRequest { page_token: v.page_token()?, ..asked }).await?;
    let items = listed.items;
    let count = items.len();
    for item in items.into_iter().filter(|item| Blank::ALL.iter().any(|kind| kind.of(item).is_some())) {
        by_device.entry(item.device_id.clone()).or_default().push(item);
    }
    let checked: usize = by_device.values().map(Vec::len).sum();
    let has_blank = |item: &&Item| Blank::all_of(item).next().is_some();
    let mut devices: Vec<_> =
        by_device.into_iter().filter(|(_, items)| items.iter().any(|it| has_blank(&it))).collect();
    devices.sort_by_key(|(_, items)| Reverse(items.iter().filter(has_blank).count()));
    let rows = devices.iter().map(|(device, items)| {
        let with =
            |kind: Blank| items.iter().filter(|item| kind.of(item).is_some_and(|found| !found.is_empty())).count();
        let latest = items.iter().filter(has_blank).max_by_key(|item| item.recorded_start_unix_ms);
        let latest = html! { @if let Some(item) = latest {
            (parts::link(v, &parts::item_address(&item.item_id), &time::full(item.recorded_start_unix_ms)))
        } };
        cells![named(v, "device", device), items.len(), with(Blank::Dark), with(Blank::Silent), latest]
    });
    let table = table(v, "device-blank-heads").numbers(&[1, 2, 3]).rows(rows).next(v, &listed.next_page_token);
    Page::new(v.t("device-blanks")).show(html! {
        (matter::tabs(v, TABS))
        (form::filters(v, vec![pick::unit(v), form::Field::text("device", v.t("device-number"))]))
        p.dim { (t!(v, "device-blanks-help", count, checked)) }
        .box { (table.show(v.t("device-no-blanks"))) }
    })
}
