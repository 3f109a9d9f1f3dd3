//! 隔离待核: what came from a device that is not registered, until the custodian and the head of the unit release it.

use maud::html;
use strongroom_profile::act::Act;
use strongroom_proto::catalog::{Item, ListItemRecordsRequest, Record, ReleaseQuarantineRequest};
use strongroom_proto::search::SearchItemsRequest;

use crate::form::{Field, Form};
use crate::handler::routes;
use crate::page_request::PageRequest;
use crate::parts::matter::{
    self, address_by_kind_and_id, step_signer_html, table_with_translated_heads, two_line_cell_html,
};
use crate::parts::{self, Tone, cells};
use crate::reply::{Answer, Page, Stop};
use crate::sign::Signing;
use crate::words::t;

routes! {
    Page "/quarantine" [DisposalList] list;
    Form "/quarantine/{item}" [QuarantineRelease] release;
}

async fn list(v: &PageRequest) -> Answer {
    let (hits, next) = v.fetch_list_page(SearchItemsRequest { quarantined: true, ..Default::default() }).await?;
    v.prepare_cards_from_hits(&hits).await;
    let mut rows = Vec::new();
    for hit in hits {
        let item = hit.item.unwrap_or_default();
        let first = fetch_last_release_record(v, &item).await?.unwrap_or_default();
        let address = address_by_kind_and_id("quarantine", &hex::encode(&item.item_id));
        rows.push(cells![
            two_line_cell_html(parts::item_card(v, &item), matter::finding_tags(v, &item.findings)),
            two_line_cell_html(v.device_name(&item.device_id), v.unit_name(&item.unit_id)),
            step_signer_html(v, &item.sent_by, item.sealed_at_unix_ms, item.record_seq),
            step_signer_html(v, &first.actor, first.wall_unix_ms, first.seq),
            match first.actor == v.me.name {
                true => parts::tag_html(Tone::Amber, v.translate("quarantine-waits-for-other-office")),
                false => parts::sign_button(v, &address, v.translate("ui-release")),
            },
        ]);
    }
    let table = table_with_translated_heads(v, "quarantine-heads").with_rows(rows).with_page_links(v, &next);
    Page::new(v.translate("ui-quarantine")).into_answer(html! {
        (matter::tab_links_html(v, super::disposal::TABS))
        .box { p.dim { (help_text(v)) } (table.into_html(v.translate("quarantine-nothing-is-in-quarantine"))) }
    })
}

async fn release(v: &PageRequest) -> Answer {
    let title = v.translate("quarantine-release-from-quarantine");
    let item_id = v.parse_item_id("item")?;
    let items = v.fetch_items_for_cards(std::slice::from_ref(&item_id)).await;
    Form::new(title, "/quarantine")
        .with_introduction(parts::item_cards(v, &items))
        .with_introduction(help_text(v))
        .with_field(Field::text_area("reason", v.translate("quarantine-what-you-found-out")))
        .with_button_label(v.translate("ui-go-on-to-sign"))
        .show_until_filled(v)?;
    let request = ReleaseQuarantineRequest { item_id, reason: v.param_line("reason"), ..Default::default() };
    Signing::new(title, "/quarantine").with_effect_preview(&request).submit_and_redirect(v, request).await
}

async fn fetch_last_release_record(v: &PageRequest, item: &Item) -> Result<Option<Record>, Stop> {
    if !v.has_role_for_act(Act::ItemRecords) {
        return Ok(None);
    }
    let records = v.call_cluster(ListItemRecordsRequest { item_id: item.item_id.clone() }).await?.records;
    // The newest: an earlier one was disowned.
    Ok(records.into_iter().rfind(|record| record.act == Act::QuarantineRelease.name() && record.was_carried_out()))
}

fn help_text(v: &PageRequest) -> String {
    t!(v, "quarantine-help", custodian = v.role_display_name("custodian"), unit_head = v.role_display_name("unit-head"))
}
