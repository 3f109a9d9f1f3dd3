//! 隔离待核: what came from a device that is not registered, until the custodian and the head of the unit release it.

use maud::html;
use strongroom_profile::act::Act;
use strongroom_proto::catalog::{Item, ListItemRecordsRequest, Record, ReleaseQuarantineRequest};
use strongroom_proto::search::SearchItemsRequest;

use crate::form::{Field, Form};
use crate::handler::routes;
use crate::page_request::PageRequest;
use crate::parts::matter::{self, address_of, table, taken, two_lines};
use crate::parts::{self, Tone, cells};
use crate::reply::{Answer, Page, Stop};
use crate::sign::Signing;
use crate::words::t;

routes! {
    Page "/quarantine" [DisposalList] list;
    Form "/quarantine/{item}" [QuarantineRelease] release;
}

async fn list(v: &PageRequest) -> Answer {
    let (hits, next) = v.page(SearchItemsRequest { quarantined: true, ..Default::default() }).await?;
    v.describe_found(&hits).await;
    let mut rows = Vec::new();
    for hit in hits {
        let item = hit.item.unwrap_or_default();
        let first = first_step(v, &item).await?.unwrap_or_default();
        let address = address_of("quarantine", &hex::encode(&item.item_id));
        rows.push(cells![
            two_lines(parts::item(v, &item), matter::findings(v, &item.findings)),
            two_lines(v.device(&item.device_id), v.unit(&item.unit_id)),
            taken(v, &item.sent_by, item.sealed_at_unix_ms, item.record_seq),
            taken(v, &first.actor, first.wall_unix_ms, first.seq),
            match first.actor == v.me.name {
                true => parts::tag(Tone::Amber, v.t("quarantine-waits-for-other-office")),
                false => parts::sign_button(v, &address, v.t("ui-release")),
            },
        ]);
    }
    let table = table(v, "quarantine-heads").rows(rows).next(v, &next);
    Page::new(v.t("ui-quarantine")).show(html! {
        (matter::tabs(v, super::disposal::TABS))
        .box { p.dim { (explanation(v)) } (table.show(v.t("quarantine-nothing-is-in-quarantine"))) }
    })
}

async fn release(v: &PageRequest) -> Answer {
    let (title, item_id) = (v.t("quarantine-release-from-quarantine"), v.item_id("item")?);
    let items = v.items(std::slice::from_ref(&item_id)).await;
    Form::new(title, "/quarantine")
        .about(parts::items(v, &items))
        .about(explanation(v))
        .field(Field::area("reason", v.t("quarantine-what-you-found-out")))
        .button(v.t("ui-go-on-to-sign"))
        .filled(v)?;
    let request = ReleaseQuarantineRequest { item_id, reason: v.text("reason"), ..Default::default() };
    Signing::new(title, "/quarantine").effect_of(&request).submit(v, request).await
}

async fn first_step(v: &PageRequest, item: &Item) -> Result<Option<Record>, Stop> {
    if !v.may(Act::ItemRecords) {
        return Ok(None);
    }
    let records = v.ask(ListItemRecordsRequest { item_id: item.item_id.clone() }).await?.records;
    // The newest: an earlier one was disowned.
    Ok(records.into_iter().rfind(|record| record.act == Act::QuarantineRelease.name() && record.result == "done"))
}

fn explanation(v: &PageRequest) -> String {
    t!(v, "quarantine-help", custodian = v.role("custodian"), unit_head = v.role("unit-head"))
}
