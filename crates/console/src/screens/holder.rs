//! 副本登记: the stations and consoles that keep copies, and what people decide about those.

use maud::html;
use strongroom_proto::holder::{
    CloseHolderRequest, Holder, ListCopiesRequest, ListHoldersRequest, Order, RegisteredCopy, ReleaseCopiesRequest,
    ResendCopiesRequest,
};
use strongroom_types::ItemDigest;

use crate::form::{Field, Form};
use crate::handler::routes;
use crate::page_request::PageRequest;
use crate::parts::matter::{self, named, table, two_lines};
use crate::parts::{self, Tone, cells};
use crate::reply::{Answer, Page, Stop};
use crate::sign::Signing;
use crate::words::t;
use crate::{time, url};

routes! {
    Page "/holders" [HolderList] list;
    Page "/holders/copies" [HolderList] copies;
    Form "/holders/release" [HolderRelease] release;
    Form "/holders/resend" [HolderResend] resend;
    Form "/holders/close" [HolderClose] close;
}

async fn list(v: &PageRequest) -> Answer {
    let (holders, next) = v.page(ListHoldersRequest::default()).await?;
    let row = |one: &Holder| {
        let with = |path| url::address(path, &[("holder", &one.holder_id)]);
        cells![
            two_lines(
                parts::link(v, &with("/holders/copies"), &one.holder_id),
                matter::said(v, "holder.kind", &one.kind)
            ),
            parts::count(one.copies),
            parts::count(one.to_erase),
            time::at(v, one.reported_unix_ms),
            html! {
                @for name in &one.closed_by { div { (parts::typed(name)) } }
                @if one.closed { (parts::tag(Tone::Amber, v.t("holder-given-up"))) }
                @else { (parts::button(v, &with("/holders/close"), v.t("holder-give-it-up"))) }
            },
        ]
    };
    let table = table(v, "holder-heads");
    Page::new(v.t("ui-copies")).show(html! {
        (matter::tabs(v, super::disposal::TABS))
        .box { (table.rows(holders.iter().map(row)).next(v, &next).show(v.t("holder-none"))) }
    })
}

async fn copies(v: &PageRequest) -> Answer {
    let (holder_id, ordered_only) = (v.text("holder"), v.get("all").is_empty());
    let (copies, next) = v.page(ListCopiesRequest { holder_id, ordered_only, ..Default::default() }).await?;
    let row = |one: &RegisteredCopy| {
        let digest = hex::encode(&one.blake3);
        let with = |path| url::address(path, &[("holder", v.get("holder")), ("copy", &digest)]);
        let standing = matter::said(v, "copy.standing", &one.standing);
        cells![
            two_lines(named(v, "device", &one.device_id), parts::detail(html! { code { (digest) } })),
            two_lines(parts::size(one.size_bytes), time::at(v, one.recorded_start_unix_ms)),
            html! { @if one.item_id.is_empty() { (standing) } @else { (parts::link(v, &parts::item_address(&one.item_id), &standing)) } },
            html! {
                @match one.order() {
                    Order::Erase => (v.t("holder-to-be-erased")),
                    Order::Recover | Order::Resend => (v.t("holder-to-be-sent-again")),
                    Order::Withhold => { (v.t("holder-withheld")) (parts::button(v, &with("/holders/release"), v.t("holder-release"))) },
                    Order::Unspecified if one.order != 0 => (v.value("copy_order", one.order_word())),
                    Order::Unspecified => (parts::button(v, &with("/holders/resend"), v.t("holder-check-and-resend"))),
                }
                @if !one.erasure_signed_by.is_empty() { div { (t!(v, "holder-signed-for-erasure", erasure_signed_by = one.erasure_signed_by)) } }
            },
        ]
    };
    let table = table(v, "holder-copy-heads");
    let all = url::address("/holders/copies", &[("holder", v.get("holder")), ("all", "yes")]);
    Page::new(t!(v, "holder-copies-at-holder", holder = v.get("holder"))).crumb("/holders", v.t("ui-copies")).show(
        html! {
            .box {
                (table.rows(copies.iter().map(row)).next(v, &next).show(v.t("holder-no-copy-waits")))
                @if ordered_only { (parts::button(v, &all, v.t("holder-show-all-copies"))) }
                p.small.dim {
                    (v.t("holder-erase-help"))
                    code { "strongroom holder erase" }
                }
            }
        },
    )
}

async fn release(v: &PageRequest) -> Answer {
    let title = v.t("holder-release-copy");
    let (holder_id, copies, reason) = ordered(v, title, v.t("holder-send-help"))?;
    let request = ReleaseCopiesRequest { holder_id, copies, reason, ..Default::default() };
    Signing::new(title, back(v)).effect_of(&request).submit(v, request).await
}

async fn resend(v: &PageRequest) -> Answer {
    let (holder_id, copies, reason) = ordered(v, v.t("holder-check-and-resend"), v.t("holder-check-help"))?;
    v.submit(ResendCopiesRequest { holder_id, copies, reason, ..Default::default() }, &back(v)).await
}

async fn close(v: &PageRequest) -> Answer {
    let title = t!(v, "holder-give-up-holder", holder = v.get("holder"));
    Form::new(&title, "/holders")
        .about(v.t("holder-give-up-help"))
        .field(Field::hidden("holder", v.get("holder")))
        .field(Field::area("reason", v.t("holder-what-became-disk")))
        .button(v.t("ui-go-on-to-sign"))
        .filled(v)?;
    let request = CloseHolderRequest { holder_id: v.text("holder"), reason: v.text("reason"), ..Default::default() };
    Signing::new(title, "/holders").submit(v, request).await
}

/// The holder, the copy and the reason, once the form is filled in.
fn ordered(v: &PageRequest, title: &str, about: &str) -> Result<(String, Vec<bytes::Bytes>, String), Stop> {
    let copy: ItemDigest = v.parse("copy")?;
    let hidden = ["holder", "copy"].map(|name| Field::hidden(name, v.get(name)));
    Form::new(title, back(v)).about(about).fields(hidden).field(Field::reason(v)).filled(v)?;
    Ok((v.text("holder"), vec![copy.into()], v.text("reason")))
}

fn back(v: &PageRequest) -> String {
    url::address("/holders/copies", &[("holder", v.get("holder"))])
}
