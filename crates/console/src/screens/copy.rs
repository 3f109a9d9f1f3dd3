//! 复制: whoever hands out downloads what an approved request grants, with receipts and sums, and says whether all arrived.

use std::collections::BTreeMap;
use std::time::Duration;

use maud::html;
use strongroom_client::copy_out::name;
use strongroom_film::media;
use strongroom_profile::words::Of;
use strongroom_proto::access::{BeginCopyOutRequest, EndSessionRequest, GrantedItem};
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
use crate::url::{address, segment};
use crate::viewings::{Purpose, Viewing};
use crate::words::t;
use crate::{guard, streaming, time};

routes! {
    Form "/copy/{request}" [CopyOutBegin] begin;
    Page "/copying/{session}" [CopyOutBegin] files;
    Page "/copying/{session}/sums" [CopyOutBegin] sums;
    Page "/copying/{session}/original/{index}" [CopyOutBegin] original;
    Page "/copying/{session}/receipt/{index}" [CopyOutBegin] receipt;
    Post "/copying/{session}/end" [CopyOutBegin] end;
}

/// As long as the cluster lets a session last.
const LASTS: Duration = Duration::from_secs(24 * 3600);
const BYTES: &str = "application/octet-stream";

async fn begin(v: &PageRequest) -> Answer {
    let request = request(v).await?;
    let id = &request.request_id;
    // A session that was begun goes on, and spends no second use.
    let open = v.console.viewings.of(&v.me.name);
    if let Some(copy) = open.iter().find(|one| one.purpose == Purpose::Copy && one.request == *id) {
        return Ok(Reply::redirect(&format!("/copying/{}", copy.session)));
    }
    let items = v.items(&request.item_ids).await;
    Form::new(t!(v, "copy-hand-out-id", id), request_address(id))
        .about(parts::request_warnings(v, &request))
        .about(parts::items(v, &items))
        .about(t!(v, "copy-uses-so-far", uses = request.uses, uses_max = request.uses_max))
        .fields(register(v, &request))
        .button(v.t("copy-record-it-and-download"))
        .filled(v)?;
    streaming::check_room(v)?;
    let asked = request!(BeginCopyOutRequest { request_id: id.clone(), registered: registered(v, &request) });
    let begun = v.ask(asked).await?;
    let session = convert::fixed("session_id", &begun.session_id)?;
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

async fn files(v: &PageRequest) -> Answer {
    let copy = streaming::viewing(v, Purpose::Copy)?;
    let (id, here) = (&copy.request, format!("/copying/{}", copy.session));
    v.items(&Vec::from_iter(copy.items.iter().map(|item| item.item_id.clone()))).await;
    let rows = copy.items.iter().zip(name::plan(&copy.items)).enumerate().map(|(index, (item, name))| {
        let named = html! {
            (parts::item_with_id(v, &item.item_id))
            @if copy.sent().contains(&index) { (parts::tag(Tone::Green, v.t("ui-sent"))) }
            .mono.dim.detail { (parts::typed(&name)) " " (hex::encode(&item.sha256)) }
        };
        let buttons = html! { .nowrap {
            a.btn.go href={ (here) "/original/" (index) } { (v.t("ui-download")) } " "
            a.btn href={ (here) "/receipt/" (index) } { (v.t("ui-receipt")) } " "
            @if media::content_type(&item.file_name).starts_with("image/") {
                (parts::button(v, &upload_address(&copy, &item.item_id), v.t("copy-upload-masked-copy")))
            } @else {
                a.btn href={ (here) "/edit/" (index) } { (v.t("ui-cut-and-mask")) } " "
                a.btn href={ (here) "/transcript/" (index) } { (v.t("ui-transcript")) }
            }
        } };
        cells![named, parts::size(item.size_bytes), buttons]
    });
    let table = Table::new(&[v.t("ui-item"), v.t("ui-size"), ""]).numbers(&[1, 2]).rows(rows);
    let facts = Facts::new()
        .fact(v.t("ui-reason"), parts::typed(&copy.reason))
        .fact(v.t("ui-began"), html! { (time::at(v, copy.began.0)) " " (parts::record(v, copy.record_seq)) });
    let page = Page::new(t!(v, "copy-hand-out-id", id)).crumb(request_address(id), id);
    page.action(parts::print_button(v)).show(html! { .split {
        .box { (table.show(v.t("ui-no-items"))) }
        .stack {
            (parts::section(v.t("copy-check-files"), html! {
                p { (v.t("copy-sums-help")) }
                p.mono { "sha256sum -c SHA256SUMS" }
                p.small.dim { (v.t("copy-on-windows")) span.mono { "certutil -hashfile … SHA256" } }
                a.btn href={ (here) "/sums" } { (v.t("copy-download-list-of-sums")) }
            }))
            (parts::section(v.t("copy-this-copy"), html! {
                (facts)
                p.small.dim { (v.t("copy-download-again-help")) }
                .buttons {
                    (parts::post_button(v, &format!("{here}/end?complete=yes"), v.t("copy-all-arrived-end-it")))
                    (parts::post_button(v, &format!("{here}/end"), v.t("copy-break-off")))
                }
            }))
        }
    } })
}

async fn sums(v: &PageRequest) -> Answer {
    let copy = streaming::viewing(v, Purpose::Copy)?;
    let line = |(item, name): (&GrantedItem, String)| format!("{}  {name}\n", hex::encode(&item.sha256));
    Ok(Reply::download(
        "SHA256SUMS",
        BYTES,
        copy.items.iter().zip(name::plan(&copy.items)).map(line).collect::<String>(),
    ))
}

async fn original(v: &PageRequest) -> Answer {
    let copy = streaming::viewing(v, Purpose::Copy)?;
    let (index, name) = file(v, &copy)?;
    let range = streaming::asked_range(v, copy.items[index].size_bytes)?;
    let body = streaming::read(v, copy.clone(), index, range.clone()).await?;
    Ok(streaming::ranged(
        v,
        Reply::download(&name, BYTES, body),
        (copy.items[index].size_bytes, &hex::encode(&copy.items[index].sha256)),
        &range,
    ))
}

async fn receipt(v: &PageRequest) -> Answer {
    let copy = streaming::viewing(v, Purpose::Copy)?;
    let (index, name) = file(v, &copy)?;
    let GrantedItem { item_id, mut receipt, .. } = copy.items[index].clone();
    if receipt.is_empty() {
        receipt = v.ask(FetchReceiptRequest { item_id, check_stored: false }).await?.receipt;
    }
    Ok(Reply::download(&format!("{name}.receipt"), BYTES, receipt))
}

async fn end(v: &PageRequest) -> Answer {
    let copy = streaming::viewing(v, Purpose::Copy)?;
    let (complete, left) = (v.has("complete"), copy.unused_count());
    if complete && left > 0 {
        v.if_refused(&format!("/copying/{}", copy.session), v.t("copy-go-on-downloading"));
        return Err(v.mistake(t!(v, "copy-files-not-downloaded-yet", left)));
    }
    if !copy.desk().drafting.is_empty() {
        v.if_refused("/", v.t("ui-inbox"));
        return Err(v.mistake(v.t("copy-draft-would-be-lost")));
    }
    v.ask(EndSessionRequest { session_id: copy.session.into(), complete, ..Default::default() }).await?;
    v.console.viewings.forget(copy.session);
    v.done(&request_address(&copy.request))
}

/// The request that the address names.
pub(super) async fn request(v: &PageRequest) -> Result<Request, Stop> {
    Ok(v.ask(ShowRequestRequest { request_id: v.text("request") }).await?.request.unwrap_or_default())
}

/// The fields that the agency's register asks of the executor.
pub(super) fn register(v: &PageRequest, request: &Request) -> Vec<Field> {
    let approved = ["receiving_org", "recipient"].iter().find_map(|name| request.fields.get(*name));
    let field = |name: &String| {
        let id = format!("field.{name}");
        // The slip keeps the applicant that was approved, and prints these two beside it.
        let label = match name.as_str() {
            "applicant" => v.t("copy-used-by").to_owned(),
            "applicant_unit" => v.t("copy-used-by-unit").to_owned(),
            _ => v.word(Of::Field, name),
        };
        // For the agency's own use, the rules take only the name of a registered unit.
        let field = if name == "applicant_unit" {
            Field::suggest(&id, &label, v.units().into_iter().map(|(_, name)| (name, String::new())).collect())
        } else {
            Field::text(&id, &label)
        };
        let is_office = ["receiving_org", "applicant_unit", "viewer_org"].contains(&name.as_str());
        approved.filter(|_| is_office).into_iter().fold(field, Field::preset)
    };
    request.to_register.iter().map(field).collect()
}

/// The values of those fields.
pub(super) fn registered(v: &PageRequest, request: &Request) -> BTreeMap<String, String> {
    request.to_register.iter().map(|name| (name.clone(), v.text(&format!("field.{name}")))).collect()
}

/// Where a file that another program made of this original is brought in.
pub(super) fn upload_address(copy: &Viewing, original: &[u8]) -> String {
    address("/upload", &[("from", &hex::encode(original)), ("request", &copy.request)])
}

/// Index and name of the file that the path names.
fn file(v: &PageRequest, copy: &Viewing) -> Result<(usize, String), Stop> {
    let index = v.parse("index")?;
    let name = name::plan(&copy.items).into_iter().nth(index);
    Ok((index, name.ok_or_else(|| Refusal::not_found(msg!("the-item", item = index)))?))
}

fn request_address(id: &str) -> String {
    format!("/requests/{}", segment(id))
}
