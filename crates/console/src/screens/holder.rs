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
use crate::parts::matter::{self, link_by_id, table_with_translated_heads, two_line_cell_html};
use crate::parts::{self, Tone, cells};
use crate::reply::{Answer, Page, Stop};
use crate::sign::Signing;
use crate::words::t;
use crate::{time, url};

routes! {
    Page "/holders" [HolderList] list;
    Page "/holders/copies" [HolderList] list_copies;
    Form "/holders/release" [HolderRelease] (with_object_param "holder", with_detail_params &["copy"]) release_withheld_copy;
    Form "/holders/resend" [HolderResend] (with_object_param "holder", with_detail_params &["copy"]) resend_copy;
    Form "/holders/close" [HolderClose] (with_object_param "holder") give_up_holder;
}

async fn list(v: &PageRequest) -> Answer {
    let (holders, next) = v.fetch_list_page(ListHoldersRequest::default()).await?;
    let row = |one: &Holder| {
        let with = |path| url::with_query(path, &[("holder", &one.holder_id)]);
        cells![
            two_line_cell_html(
                parts::link_if_allowed(v, &with("/holders/copies"), &one.holder_id),
                matter::code_in_words(v, "holder.kind", &one.kind)
            ),
            parts::format_count(one.copies),
            parts::format_count(one.to_erase),
            time::short_time_html(v, one.reported_unix_ms),
            html! {
                @for name in &one.closed_by { div { (parts::user_text_html(name)) } }
                @if one.closed { (parts::tag_html(Tone::Amber, v.translate("holder-given-up"))) }
                @else { (parts::secondary_button(v, &with("/holders/close"), v.translate("holder-give-it-up"))) }
            },
        ]
    };
    let table = table_with_translated_heads(v, "holder-heads");
    Page::new(v.translate("ui-copies")).into_answer(html! {
        (matter::tab_links_html(v, super::disposal::TABS))
        .box { (table.with_rows(holders.iter().map(row)).with_page_links(v, &next).into_html(v.translate("holder-none"))) }
    })
}

async fn list_copies(v: &PageRequest) -> Answer {
    let holder_id = v.param_line("holder");
    let ordered_only = v.param("all").is_empty();
    let (copies, next) = v.fetch_list_page(ListCopiesRequest { holder_id, ordered_only, ..Default::default() }).await?;
    let row = |one: &RegisteredCopy| {
        let digest = hex::encode(&one.blake3);
        let with = |path| url::with_query(path, &[("holder", v.param("holder")), ("copy", &digest)]);
        let standing = matter::code_in_words(v, "copy.standing", &one.standing);
        cells![
            two_line_cell_html(
                link_by_id(v, "device", &one.device_id),
                parts::detail_only_html(html! { code { (digest) } })
            ),
            two_line_cell_html(
                parts::format_size(one.size_bytes),
                time::short_time_html(v, one.recorded_start_unix_ms)
            ),
            html! { @if one.item_id.is_empty() { (standing) } @else { (parts::link_if_allowed(v, &parts::item_address(&one.item_id), &standing)) } },
            html! {
                @match one.order() {
                    Order::Erase => (v.translate("holder-to-be-erased")),
                    Order::Recover | Order::Resend => (v.translate("holder-to-be-sent-again")),
                    Order::Withhold => { (v.translate("holder-withheld")) (parts::secondary_button(v, &with("/holders/release"), v.translate("holder-release"))) },
                    Order::Unspecified if one.order != 0 => (v.translate_code("copy_order", one.order_word())),
                    Order::Unspecified => (parts::secondary_button(v, &with("/holders/resend"), v.translate("holder-check-and-resend"))),
                }
                @if !one.erasure_signed_by.is_empty() { div { (t!(v, "holder-signed-for-erasure", erasure_signed_by = one.erasure_signed_by)) } }
            },
        ]
    };
    let table = table_with_translated_heads(v, "holder-copy-heads");
    let all = url::with_query("/holders/copies", &[("holder", v.param("holder")), ("all", "yes")]);
    Page::new(t!(v, "holder-copies-at-holder", holder = v.param("holder")))
        .with_breadcrumb("/holders", v.translate("ui-copies"))
        .into_answer(html! {
            .box {
                (table.with_rows(copies.iter().map(row)).with_page_links(v, &next).into_html(v.translate("holder-no-copy-waits")))
                @if ordered_only { (parts::secondary_button(v, &all, v.translate("holder-show-all-copies"))) }
                p.small.dim {
                    (v.translate("holder-erase-help"))
                    code { "strongroom holder erase" }
                }
            }
        })
}

async fn release_withheld_copy(v: &PageRequest) -> Answer {
    let title = v.translate("holder-release-copy");
    let (holder_id, copies, reason) = require_copy_and_reason_form(v, title, v.translate("holder-send-help"))?;
    let request = ReleaseCopiesRequest { holder_id, copies, reason, ..Default::default() };
    Signing::new(title, holder_copies_address(v)).with_effect_preview(&request).submit_and_redirect(v, request).await
}

async fn resend_copy(v: &PageRequest) -> Answer {
    let (holder_id, copies, reason) =
        require_copy_and_reason_form(v, v.translate("holder-check-and-resend"), v.translate("holder-check-help"))?;
    v.call_and_redirect(
        ResendCopiesRequest { holder_id, copies, reason, ..Default::default() },
        &holder_copies_address(v),
    )
    .await
}

async fn give_up_holder(v: &PageRequest) -> Answer {
    let title = t!(v, "holder-give-up-holder", holder = v.param("holder"));
    Form::new(&title, "/holders")
        .with_introduction(v.translate("holder-give-up-help"))
        .with_field(Field::hidden("holder", v.param("holder")))
        .with_field(Field::text_area("reason", v.translate("holder-what-became-disk")))
        .with_button_label(v.translate("ui-go-on-to-sign"))
        .show_until_filled(v)?;
    let request =
        CloseHolderRequest { holder_id: v.param_line("holder"), reason: v.param_line("reason"), ..Default::default() };
    Signing::new(title, "/holders").submit_and_redirect(v, request).await
}

/// The holder, the copy and the reason, once the form is filled in.
fn require_copy_and_reason_form(
    v: &PageRequest,
    title: &str,
    about: &str,
) -> Result<(String, Vec<bytes::Bytes>, String), Stop> {
    let copy: ItemDigest = v.parse_param("copy")?;
    let hidden = ["holder", "copy"].map(|name| Field::hidden(name, v.param(name)));
    Form::new(title, holder_copies_address(v))
        .with_introduction(about)
        .with_fields(hidden)
        .with_field(Field::reason_text_area(v))
        .show_until_filled(v)?;
    Ok((v.param_line("holder"), vec![copy.into()], v.param_line("reason")))
}

fn holder_copies_address(v: &PageRequest) -> String {
    url::with_query("/holders/copies", &[("holder", v.param("holder"))])
}
