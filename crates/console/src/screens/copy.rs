//! 复制: whoever hands out downloads what an approved request grants, with receipts and sums, and says whether all arrived.

use std::collections::BTreeMap;
use std::time::Duration;

use http::StatusCode;
use maud::{Html, html};
use strongroom_client::copy_out::name;
use strongroom_film::media;
use strongroom_profile::words::Of;
use strongroom_proto::access::{BeginCopyOutRequest, GrantedItem};
use strongroom_proto::convert;
use strongroom_proto::ingest::FetchReceiptRequest;
use strongroom_proto::request;
use strongroom_proto::request::{Request, ShowRequestRequest};
use strongroom_types::{Refusal, msg};

use crate::form::{Field, Form};
use crate::handler::routes;
use crate::page_request::PageRequest;
use crate::parts::{self, Facts, Table, Tone, cells};
use crate::reply::{Answer, Page, Reply, Stop};
use crate::subject::Work;
use crate::url::{encode_segment, with_query};
use crate::viewings::{Purpose, Viewing};
use crate::words::{REGISTER, t};
use crate::{guard, streaming, time};

routes! {
    Form "/copy/{request}" [CopyOutBegin] (with_object_param "request", with_unchecked_resume_of_work Work::Copy) begin_copy_session;
    Page "/copying/{session}" [CopyOutBegin] list_files;
    Page "/copying/{session}/sums" [CopyOutBegin] download_checksums;
    Page "/copying/{session}/original/{index}" [CopyOutBegin] download_original;
    Page "/copying/{session}/receipt/{index}" [CopyOutBegin] download_receipt;
    Post "/copying/{session}/end" [CopyOutBegin] (without_permission_check) end_copy_session;
}

/// As long as the cluster lets a session last.
const LASTS: Duration = Duration::from_secs(24 * 3600);
const BYTES: &str = "application/octet-stream";

async fn begin_copy_session(v: &PageRequest) -> Answer {
    let request = fetch_request_in_address(v).await?;
    let id = &request.request_id;
    // A session that was begun goes on, and spends no second use.
    let open = v.console.viewings.for_person(&v.me.name);
    if let Some(copy) = open.iter().find(|one| one.purpose == Purpose::Copy && one.request == *id) {
        return Ok(Reply::redirect(&format!("/copying/{}", copy.session)));
    }
    let items = v.fetch_items_for_cards(&request.item_ids).await;
    Form::new(t!(v, "copy-hand-out-id", id), request_address(id))
        .with_introduction(parts::request_warnings(v, &request))
        .with_introduction(parts::item_cards(v, &items))
        .with_introduction(t!(v, "copy-uses-so-far", uses = request.uses, uses_max = request.uses_max))
        .with_fields(register_form_fields(v, &request))
        .with_button_label(v.translate("copy-record-it-and-download"))
        .show_until_filled(v)?;
    streaming::check_open_session_limit(v)?;
    let asked =
        request!(BeginCopyOutRequest { request_id: id.clone(), registered: register_values_from_form(v, &request) });
    let begun = v.call_cluster(asked).await?;
    let session = convert::parse_fixed_bytes("session_id", &begun.session_id)?;
    let copy = Viewing {
        session,
        purpose: Purpose::Copy,
        person: v.me.name.clone(),
        login: v.cookie(guard::SESSION).to_owned(),
        client: v.client.clone(),
        request: id.clone(),
        reason: request.fields.get("reason").cloned().unwrap_or_default(),
        began: v.now(),
        record_seq: begun.record_seq,
        items: begun.items,
        sent: Default::default(),
        shown: Default::default(),
        searched: Default::default(),
        desk: Default::default(),
        sitting: None,
    };
    v.console.viewings.add(copy, LASTS);
    Ok(Reply::redirect(&format!("/copying/{session}")))
}

async fn list_files(v: &PageRequest) -> Answer {
    let copy = streaming::require_open_viewing(v, Purpose::Copy)?;
    let id = &copy.request;
    let here = format!("/copying/{}", copy.session);
    v.fetch_items_for_cards(&Vec::from_iter(copy.items.iter().map(|item| item.item_id.clone()))).await;
    let rows = copy.items.iter().zip(name::plan_names(&copy.items)).enumerate().map(|(index, (item, name))| {
        let named = html! {
            (parts::item_card_by_id(v, &item.item_id))
            @if copy.lock_sent_items().contains(&index) { (parts::tag_html(Tone::Green, v.translate("ui-sent"))) }
            .mono.dim.detail { (parts::user_text_html(&name)) " " (hex::encode(&item.sha256)) }
        };
        let buttons = html! { .nowrap {
            a.btn.go href={ (here) "/original/" (index) } { (v.translate("ui-download")) } " "
            a.btn href={ (here) "/receipt/" (index) } { (v.translate("ui-receipt")) } " "
            @if media::content_type(&item.file_name).starts_with("image/") {
                (parts::secondary_button(v, &derived_file_upload_address(&copy, &item.item_id), v.translate("copy-upload-masked-copy")))
            } @else {
                a.btn href={ (here) "/edit/" (index) } { (v.translate("ui-cut-and-mask")) } " "
                a.btn href={ (here) "/transcript/" (index) } { (v.translate("ui-transcript")) }
            }
        } };
        cells![named, parts::format_size(item.size_bytes), buttons]
    });
    let table =
        Table::new(&[v.translate("ui-item"), v.translate("ui-size"), ""]).right_align_columns(&[1, 2]).with_rows(rows);
    let facts = Facts::new().with_fact(v.translate("ui-reason"), parts::user_text_html(&copy.reason)).with_fact(
        v.translate("ui-began"),
        html! { (time::short_time_html(v, copy.began.0)) " " (parts::ledger_record_link(v, copy.record_seq)) },
    );
    let page = Page::new(t!(v, "copy-hand-out-id", id)).with_breadcrumb(request_address(id), id);
    page.with_actions(parts::print_button(v)).into_answer(html! { .split {
        .box { (table.into_html(v.translate("ui-no-items"))) }
        .stack {
            (parts::section_html(v.translate("copy-check-files"), html! {
                p { (v.translate("copy-sums-help")) }
                p.mono { "sha256sum -c SHA256SUMS" }
                p.small.dim { (v.translate("copy-on-windows")) span.mono { "certutil -hashfile … SHA256" } }
                a.btn href={ (here) "/sums" } { (v.translate("copy-download-list-of-sums")) }
            }))
            (parts::section_html(v.translate("copy-this-copy"), html! {
                (facts)
                p.small.dim { (v.translate("copy-download-again-help")) }
                .buttons {
                    (parts::post_button(v, &format!("{here}/end?complete=yes"), v.translate("copy-all-arrived-end-it")))
                    (parts::post_button(v, &format!("{here}/end"), v.translate("copy-break-off")))
                }
            }))
        }
    } })
}

async fn download_checksums(v: &PageRequest) -> Answer {
    let copy = streaming::require_open_viewing(v, Purpose::Copy)?;
    let line = |(item, name): (&GrantedItem, String)| format!("{}  {name}\n", hex::encode(&item.sha256));
    Ok(Reply::download(
        "SHA256SUMS",
        BYTES,
        copy.items.iter().zip(name::plan_names(&copy.items)).map(line).collect::<String>(),
    ))
}

async fn download_original(v: &PageRequest) -> Answer {
    let copy = streaming::require_open_viewing(v, Purpose::Copy)?;
    let (index, name) = file_index_and_name_in_path(v, &copy)?;
    let range = streaming::parse_range_header(v, copy.items[index].size_bytes)?;
    let body = streaming::read_range_as_body(v, copy.clone(), index, range.clone()).await?;
    Ok(streaming::with_content_range(
        v,
        Reply::download(&name, BYTES, body),
        (copy.items[index].size_bytes, &hex::encode(&copy.items[index].sha256)),
        &range,
    ))
}

async fn download_receipt(v: &PageRequest) -> Answer {
    let copy = streaming::require_open_viewing(v, Purpose::Copy)?;
    let (index, name) = file_index_and_name_in_path(v, &copy)?;
    let GrantedItem { item_id, mut receipt, .. } = copy.items[index].clone();
    if receipt.is_empty() {
        receipt = v.call_cluster(FetchReceiptRequest { item_id, check_stored: false }).await?.receipt;
    }
    Ok(Reply::download(&format!("{name}.receipt"), BYTES, receipt))
}

async fn end_copy_session(v: &PageRequest) -> Answer {
    let copy = streaming::require_open_viewing(v, Purpose::Copy)?;
    let complete = v.has_param("complete");
    let left = copy.unused_item_count();
    if complete && left > 0 {
        let way = parts::main_button(v, &format!("/copying/{}", copy.session), v.translate("copy-go-on-downloading"));
        return cannot_end_yet_page(v, &t!(v, "copy-files-not-downloaded-yet", left), &way);
    }
    if !copy.lock_editing_state().drafting.is_empty() {
        return cannot_end_yet_page(
            v,
            v.translate("copy-draft-would-be-lost"),
            &parts::main_button(v, "/", v.translate("ui-inbox")),
        );
    }
    v.client.stop_readers_and_end_session(copy.session, complete).await?;
    v.console.viewings.forget_session(copy.session);
    v.redirect_with_done_notice(&request_address(&copy.request))
}

/// Nothing was typed wrongly, so this is no refusal of a form.
fn cannot_end_yet_page(v: &PageRequest, why: &str, way: &Html) -> Answer {
    let page = Page { status: StatusCode::UNPROCESSABLE_ENTITY, ..Page::new(v.translate("copy-cannot-end-yet")) };
    page.into_answer(html! { .box.refusal role="alert" { p { (why) } .buttons { (way) } } })
}

/// The request that the address names.
pub(super) async fn fetch_request_in_address(v: &PageRequest) -> Result<Request, Stop> {
    Ok(v.call_cluster(ShowRequestRequest { request_id: v.param_line("request") }).await?.request.unwrap_or_default())
}

/// The fields that the agency's register asks of the executor.
pub(super) fn register_form_fields(v: &PageRequest, request: &Request) -> Vec<Field> {
    let approved = ["receiving_org", "recipient"].iter().find_map(|name| request.fields.get(*name));
    let field = |name: &String| {
        let id = format!("field.{name}");
        // The slip keeps the applicant that was approved, and prints these two beside it.
        let label = match name.as_str() {
            "applicant" => v.translate("copy-used-by").to_owned(),
            "applicant_unit" => v.translate("copy-used-by-unit").to_owned(),
            _ => v.agency_word_for_code(Of::Field, name),
        };
        // For the agency's own use, the rules take only the name of a registered unit.
        let field = if name == "applicant_unit" {
            Field::text_with_suggestions(
                &id,
                &label,
                v.unit_choices().into_iter().map(|(_, name)| (name, String::new())).collect(),
            )
        } else if name == "transcript" {
            // Nobody can hear the film before this form is sent, so the register says only whether a transcript follows.
            let entries = [t!(REGISTER, "copy-transcript-none"), t!(REGISTER, "copy-transcript-follows")];
            let entries = entries.map(|words| (words, String::new()));
            Field::text_with_suggestions(&id, &label, entries.into()).with_hint(v.translate("copy-transcript-help"))
        } else {
            Field::text(&id, &label)
        };
        let is_office = ["receiving_org", "applicant_unit", "viewer_org"].contains(&name.as_str());
        match approved {
            Some(approved) if is_office => field.with_initial_value(approved),
            _ => field,
        }
    };
    request.to_register.iter().map(field).collect()
}

/// The values of those fields.
pub(super) fn register_values_from_form(v: &PageRequest, request: &Request) -> BTreeMap<String, String> {
    request.to_register.iter().map(|name| (name.clone(), v.param_line(&format!("field.{name}")))).collect()
}

/// Where a file that another program made of this original is brought in.
pub(super) fn derived_file_upload_address(copy: &Viewing, original: &[u8]) -> String {
    with_query("/upload", &[("from", &hex::encode(original)), ("request", &copy.request)])
}

/// Index and name of the file that the path names.
fn file_index_and_name_in_path(v: &PageRequest, copy: &Viewing) -> Result<(usize, String), Stop> {
    let index = v.parse_param("index")?;
    let name = name::plan_names(&copy.items).into_iter().nth(index);
    Ok((index, name.ok_or_else(|| Refusal::not_found(msg!("the-item", item = index)))?))
}

fn request_address(id: &str) -> String {
    format!("/requests/{}", encode_segment(id))
}
