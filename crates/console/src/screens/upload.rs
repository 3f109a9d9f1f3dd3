//! 上传: for units without a station, and for scans of signed forms. The console keeps nothing of an upload.
//!
//! ```text
//!  upload.js: facts, SHA-256 ────── open ─┬─ the rest, from what is committed ─┬─ seal ─ receipt, verified here ─ labels
//!                                         └────────── broken: again ───────────┘
//! ```
//!
//! The idempotency key is made of the file's digest and what is said of it, so the same file goes on where it stopped, tomorrow
//! or at another PC. The rest is sent in one request and not in slices: every stream of an upload is a record in the ledger.

use futures::{StreamExt as _, future::ready};
use http::{StatusCode, header};
use maud::{Markup, html};
use prost::Message as _;
use sha2::{Digest as _, Sha256};
use strongroom_client::ClientError;
use strongroom_profile::{act::Act, derived::Method, words::Of};
use strongroom_proto::activity::ListActivitiesRequest;
use strongroom_proto::admin::ListDevicesRequest;
use strongroom_proto::catalog::{LabelItemRequest, ShowItemRequest};
use strongroom_proto::ingest::{Derivation, FetchReceiptRequest, OpenUploadRequest, OriginalDescription, SealRequest};
use strongroom_proto::search::ListUploadsRequest;
use strongroom_types::media_facts::Finding;
use strongroom_types::{DeviceId, ItemId, MediaType, Reason, Role, Sha256Digest};

use crate::form::{Choices, Field};
use crate::handler::routes;
use crate::page_request::PageRequest;
use crate::parts::matter::{table, two_lines};
use crate::parts::{self, Table, Tone, cells};
use crate::reply::{Answer, Page, Reply, Stop};
use crate::{time, url};

mod facts;

routes! {
    Page "/upload" [UploadOpen] page;
    Page "/upload/receipts" [UploadOpen] receipts;
    Put "/upload/facts" [UploadOpen] facts::read;
    Put "/upload/open" [UploadOpen] open;
    Put "/upload/alive" [UploadOpen] alive;
    Put "/upload/{item}/bytes" [UploadResume] send;
    Put "/upload/{item}/seal" [ItemSeal] seal;
}

/// Labels that a profile may require and nobody types: the cluster takes them from the upload.
const KNOWN_LABELS: [&str; 5] = ["department", "device_no", "inspect_date", "rec_start", "rec_end"];

async fn page(v: &PageRequest) -> Answer {
    let fields = fields(v).await?;
    let unfinished = unfinished(v).await?;
    let page = Page::new(v.t("ui-upload")).beside(html! { span.dim { (v.t("upload-help")) } });
    page.asset("media.css").asset("upload.js").show(html! {
        noscript { (parts::note(Tone::Amber, v.t("upload-uploading-needs-javascript"))) }
        form.split #upload data-key=(v.form_key()) {
            .stack {
                #drop {
                    div {
                        b { (v.t("upload-drop-here")) }
                        p.small.dim { (v.t("upload-resume-help")) }
                    }
                    input.spoken #files type="file" multiple;
                    label.btn for="files" { (v.t("upload-choose-files")) }
                }
                (list(v))
                (unfinished)
            }
            (parts::section(v.t("upload-these-files"), html! { .stack {
                @for field in &fields { (field.show(v)) }
                button.btn.go #start disabled { (v.t("upload-times-are-right-upload")) }
            } }))
        }
    })
}

/// Uploads that stopped half way. The link of one's own fills in the form as it was, so that the same file goes on.
async fn unfinished(v: &PageRequest) -> Result<Markup, Stop> {
    let (uploads, next) = v.page(ListUploadsRequest::default()).await?;
    if uploads.is_empty() && next.is_empty() {
        return Ok(html! {});
    }
    let rows = uploads.iter().map(|one| {
        let form = [("device", &*one.device_id), ("unit", &one.unit_id), ("activity", &one.activity_id)];
        let go_on = parts::button(v, &url::address("/upload", &form), v.t("upload-go-on"));
        cells![
            two_lines(
                parts::typed(&one.file_name),
                format!("{} · {}", v.device(&one.device_id), time::full(one.recorded_start_unix_ms))
            ),
            one.sent_by,
            parts::size(one.committed_bytes),
            time::at(v, one.expires_unix_ms),
            html! { @if one.sent_by == v.me.name { (go_on) } },
        ]
    });
    let table = table(v, "upload-unfinished-heads").rows(rows).next(v, &next);
    let advice = v.t("upload-unfinished-help");
    Ok(
        html! { #begun { (parts::section(v.t("upload-unfinished-uploads"), html! { p.small.dim { (advice) } (table.show("")) })) } },
    )
}

/// The fields that are asked once for all files.
async fn fields(v: &PageRequest) -> Result<Vec<Field>, Stop> {
    if v.has("from") {
        let methods = v.values("method", &Method::ALL.map(Method::name));
        return Ok(vec![
            Field::hidden("from", ""),
            Field::hidden("request", ""),
            Field::choice("method", v.t("upload-how-it-was-made"), methods).hint(v.t("upload-derived-help")),
            Field::text("tool", v.t("upload-program-and-version")),
        ]);
    }
    let is_own = |unit: &str| v.me.unit.is_empty() || v.me.unit == unit;
    let mut devices = Choices::new();
    if v.me.roles.iter().any(|role| matches!(role, Role::Recorder | Role::Custodian)) {
        let listed = v.ask(ListDevicesRequest {}).await?.devices.into_iter().filter(|device| is_own(&device.unit_id));
        devices.extend(
            listed.map(|device| (device.device_id.clone(), format!("{} {}", device.device_id, device.brand_model))),
        );
    }
    devices.push((DeviceId::DESK.to_owned(), v.t("upload-scan-of-paper").to_owned()));
    let listed = v.ask(ListActivitiesRequest { page_size: 30, ..Default::default() }).await?.reports;
    let activities = listed.into_iter().filter_map(|report| report.activity);
    let activities =
        activities.map(|one| (one.activity_id, format!("{} {}", time::full(one.started_unix_ms), one.place)));
    let mut fields = vec![
        Field::choice("device", v.t("ui-device"), devices),
        Field::choice("unit", v.t("ui-unit"), v.units().into_iter().filter(|(unit, _)| is_own(unit)).collect()),
        Field::suggest("activity", v.t("ui-activity"), activities.collect()).optional(),
    ];
    if v.may(Act::ItemLabel) {
        let required = v.profile(&v.me.unit).await?.labels.map(|labels| labels.required).unwrap_or_default();
        let typed = required.iter().filter(|label| !KNOWN_LABELS.contains(&label.name.as_str()));
        fields.extend(typed.map(|label| {
            Field::text(&format!("label.{}", label.name), &v.word(Of::Label, &label.name))
                .required_as(v.t("upload-label-now-or-later"))
        }));
    }
    Ok(fields)
}

/// The table that the script fills, with all words that it says.
fn list(v: &PageRequest) -> Markup {
    let start = v.t("ui-start-device-time");
    html! {
        .box #list hidden
            data-waits=(v.t("upload-waits")) data-reads=(v.t("upload-reading")) data-sends=(v.t("ui-sent"))
            data-resumes=(v.t("upload-resumed-sent")) data-seals=(v.t("upload-waits-for-its-receipt"))
            data-done=(v.t("upload-has-its-receipt")) data-again=(v.t("upload-broken-off-trying-again"))
            data-failed=(v.t("upload-not-sent"))
            data-unreadable=(v.t("upload-file-unreadable"))
        { .scroll tabindex="0" { table {
            thead { tr {
                @for head in [v.t("ui-file"), start, v.t("ui-length"), v.t("ui-size"), v.t("ui-state")] {
                    th scope="col" { (head) }
                }
                td {}
            } }
            tbody {}
        } } }
        template #row { tr {
            td { a.name {} }
            td { input type="datetime-local" step="1" required aria-label=(start); .source.small.dim {} }
            td.length {}
            td.size.nowrap {}
            td { progress max="1" value="0" aria-label=(v.t("ui-progress")) {} .state {} }
            td.nowrap {
                a.receipt download hidden { (v.t("ui-receipt")) }
                button.btn type="button" { (v.t("upload-leave-out")) }
            }
        } }
        div role="status" {
            #unfinished hidden { (parts::note(Tone::Amber, html! {
                b { (v.t("upload-keep-recorder")) }
                (v.t("upload-files-with-receipt")) span #count {}
            })) }
            #finished hidden { (parts::note(Tone::Green, html! {
                b { (v.t("upload-all-receipted")) }
                a #receipts href="/upload/receipts" { (v.t("upload-print-list-of-receipts")) }
            })) }
        }
    }
}

/// Opens the upload of a file, or finds it again.
async fn open(v: &PageRequest) -> Answer {
    let (file_name, mut read) = (v.text("name"), facts::answered(v)?);
    if v.get("device") == DeviceId::DESK {
        (read.media_type, read.facts) = (MediaType::Document.name().to_owned(), None);
    }
    let original = OriginalDescription {
        device_id: v.text("device"),
        unit_id: v.text("unit"),
        file_name,
        activity_id: v.text("activity"),
        ..read
    };
    let original = if v.has("from") { derived(v, original).await? } else { original };
    let mut asked =
        OpenUploadRequest { original: Some(original), size_bytes: Some(v.parse("size")?), ..Default::default() };
    let (sha256, round) = (v.parse::<Sha256Digest>("sha256")?, v.parse::<u8>("round")?);
    asked.idempotency_key =
        hex::encode(Sha256::digest([&sha256.as_bytes()[..], &[round], &asked.encode_to_vec()].concat()));
    match v.ask(asked).await {
        Ok(opened) if opened.sealed => told(&[("item", &hex::encode(&opened.item_id))]),
        Ok(opened) => told(&[("item", &hex::encode(&opened.item_id)), ("offset", &opened.committed_bytes.to_string())]),
        Err(stop) => anew(stop),
    }
}

/// A file that another program made has the unit and the times of its original.
async fn derived(v: &PageRequest, read: OriginalDescription) -> Result<OriginalDescription, Stop> {
    let from = v.ask(ShowItemRequest { item_id: v.item_id("from")? }).await?.item.unwrap_or_default();
    let derivation = Derivation {
        from_item_id: from.item_id,
        method: v.text("method"),
        tool: v.text("tool"),
        request_id: v.text("request"),
    };
    Ok(OriginalDescription {
        device_id: DeviceId::DESK.to_owned(),
        unit_id: from.unit_id,
        recorded_start_unix_ms: from.recorded_start_unix_ms,
        recorded_end_unix_ms: from.recorded_end_unix_ms,
        facts: None,
        derived: Some(derivation),
        ..read
    })
}

/// Keeps the login from ending for silence while one long file is sent.
async fn alive(_: &PageRequest) -> Answer {
    told(&[])
}

async fn send(v: &PageRequest) -> Answer {
    let (item, rest) = (v.parse("item")?, v.parse("offset")?..v.parse("size")?);
    let mut pieces = v.body().into_data_stream().scan((), |(), piece| ready(piece.ok())).boxed();
    if Box::pin(v.client.relay(item, rest, &mut pieces)).await? {
        return told(&[]);
    }
    Ok(Reply::raw(StatusCode::SERVICE_UNAVAILABLE, &[], "".into()))
}

/// Answers with the item only when its receipt was verified, and is of the bytes that the browser read.
async fn seal(v: &PageRequest) -> Answer {
    let (size_bytes, sha256) = (v.parse("size")?, v.parse::<Sha256Digest>("sha256")?);
    // All files of a page have one form key. Sealing twice does no harm, so the client draws the key.
    let asked = SealRequest { item_id: v.item_id("item")?, size_bytes, sha256: sha256.into(), ..Default::default() };
    let mut sealed = match v.client.ask(asked).await {
        Ok(sealed) => sealed,
        Err(error) => return anew(error.into()),
    };
    if sealed.receipt.is_empty() {
        sealed.receipt = v.ask(FetchReceiptRequest { item_id: sealed.item_id, check_stored: false }).await?.receipt;
    }
    let facts = (v.console.verify_receipt)(&sealed.receipt).map_err(|detail| ClientError::Protocol { detail })?;
    if (facts.cluster, facts.size_bytes, facts.sha256) != (v.client.cluster(), size_bytes, sha256) {
        return Err(v.mistake(v.t("upload-receipt-mismatch")));
    }
    let note = match label(v, facts.item).await {
        _ if facts.sealed_as.quarantined => v.t("upload-in-quarantine-ask-custodian"),
        _ if facts.sealed_as.findings.iter().any(|found| found == Finding::DeviceDisputed.name()) => {
            v.t("upload-named-for-other-camera")
        }
        Ok(()) => "",
        Err(_) => v.t("upload-not-labelled"),
    };
    told(&[("item", &facts.item.to_string()), ("note", note)])
}

/// Labels come after the seal: whoever goes on with an upload need not type the very same words again.
async fn label(v: &PageRequest, item: ItemId) -> Result<(), Stop> {
    let known = v.ask(ShowItemRequest { item_id: item.into() }).await?.item.unwrap_or_default().labels;
    for (field, _) in &v.input {
        let (Some(name), value) = (field.strip_prefix("label."), v.text(field)) else { continue };
        if !value.is_empty() && known.get(name) != Some(&value) {
            v.client
                .ask(LabelItemRequest { item_id: item.into(), name: name.to_owned(), value, ..Default::default() })
                .await?;
        }
    }
    Ok(())
}

async fn receipts(v: &PageRequest) -> Answer {
    let items = v.items(&v.item_ids()?).await;
    let rows = items.iter().map(|item| {
        cells![
            html! { (parts::item(v, item)) .mono.dim.detail { (hex::encode(&item.sha256)) } .printed { (parts::typed(&item.file_name)) } },
            v.device(&item.device_id),
            parts::size(item.size_bytes),
            html! { (time::at(v, item.sealed_at_unix_ms)) " " (parts::record(v, item.record_seq)) },
            item.sent_by,
        ]
    });
    let heads = [v.t("ui-item"), v.t("ui-device"), v.t("ui-size"), v.t("ui-sealed"), v.t("upload-sent-by")];
    let table = Table::new(&heads).numbers(&[2]).rows(rows).show(v.t("upload-no-files-uploaded-yet"));
    let page = Page::new(v.t("upload-list-of-receipts")).crumb("/upload", v.t("ui-upload"));
    page.action(parts::print_button(v)).show(html! { .box { (table) } })
}

/// Has the script begin another upload where this one can never be sealed.
fn anew(stop: Stop) -> Answer {
    match stop {
        Stop::Failed(error) if error.is(Reason::UploadExpired) || error.is(Reason::DigestMismatch) => {
            told(&[("anew", "yes")])
        }
        Stop::Failed(_) | Stop::Shown(_) => Err(stop),
    }
}

/// An answer for the script.
fn told(pairs: &[(&str, &str)]) -> Answer {
    let text = form_urlencoded::Serializer::new(String::new()).extend_pairs(pairs).finish();
    Ok(Reply::raw(StatusCode::OK, &[(header::CONTENT_TYPE, "application/x-www-form-urlencoded")], text.into()))
}
