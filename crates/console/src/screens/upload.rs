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
use maud::{Html, html};
use prost::Message as _;
use sha2::{Digest as _, Sha256};
use strongroom_client::ClientError;
use strongroom_profile::{act::Act, derived::Method, words::Of};
use strongroom_proto::activity::ListActivitiesRequest;
use strongroom_proto::admin::ListDevicesRequest;
use strongroom_proto::catalog::{LabelItemRequest, ShowItemRequest};
use strongroom_proto::device::ShowDeviceRequest;
use strongroom_proto::ingest::{Derivation, FetchReceiptRequest, OpenUploadRequest, OriginalDescription, SealRequest};
use strongroom_proto::search::ListUploadsRequest;
use strongroom_types::media_facts::Finding;
use strongroom_types::{DeviceId, ItemId, MediaType, Reason, Role, Sha256Digest};

use crate::form::{Choices, Field};
use crate::handler::routes;
use crate::page_request::PageRequest;
use crate::parts::matter::{table_with_translated_heads, two_line_cell_html};
use crate::parts::{self, Table, Tone, cells};
use crate::reply::{Answer, Page, Reply, Stop};
use crate::{time, url};

mod facts;

routes! {
    Page "/upload" [UploadOpen] show_upload_page;
    Page "/upload/receipts" [UploadOpen] show_receipt_list;
    Put "/upload/facts" [UploadOpen] facts::probe_file_blocks;
    Put "/upload/open" [UploadOpen] open_upload;
    Put "/upload/alive" [UploadOpen] keep_login_alive;
    Put "/upload/{item}/bytes" [UploadResume] relay_file_bytes;
    Put "/upload/{item}/seal" [ItemSeal] seal_verify_and_label;
}

/// Labels that a profile may require and nobody types: the cluster takes them from the upload.
const KNOWN_LABELS: [&str; 5] = ["department", "device_no", "inspect_date", "rec_start", "rec_end"];

async fn show_upload_page(v: &PageRequest) -> Answer {
    let fields = build_form_fields(v).await?;
    let unfinished = fetch_unfinished_uploads_html(v).await?;
    let page =
        Page::new(v.translate("ui-upload")).with_html_beside_title(html! { span.dim { (v.translate("upload-help")) } });
    page.with_asset("media.css").with_asset("upload.js").into_answer(html! {
        noscript { (parts::callout(Tone::Amber, v.translate("upload-uploading-needs-javascript"))) }
        form.split #upload data-key=(v.form_key()) {
            .stack {
                #drop {
                    div {
                        b { (v.translate("upload-drop-here")) }
                        p.small.dim { (v.translate("upload-resume-help")) }
                    }
                    input.spoken #files type="file" multiple;
                    label.btn for="files" { (v.translate("upload-choose-files")) }
                }
                (progress_table_html(v))
                (unfinished)
            }
            (parts::section_html(v.translate("upload-these-files"), html! { .stack {
                @for field in &fields { (field.to_html(v)) }
                button.btn.go #start disabled { (v.translate("upload-times-are-right-upload")) }
            } }))
        }
    })
}

/// Uploads that stopped half way. The link of one's own fills in the form as it was, so that the same file goes on.
async fn fetch_unfinished_uploads_html(v: &PageRequest) -> Result<Html, Stop> {
    let (uploads, next) = v.fetch_list_page(ListUploadsRequest::default()).await?;
    if uploads.is_empty() && next.is_empty() {
        return Ok(html! {});
    }
    let rows = uploads.iter().map(|one| {
        let form = [("device", &*one.device_id), ("unit", &one.unit_id), ("activity", &one.activity_id)];
        let go_on = parts::secondary_button(v, &url::with_query("/upload", &form), v.translate("upload-go-on"));
        cells![
            two_line_cell_html(
                parts::user_text_html(&one.file_name),
                format!("{} · {}", v.device_name(&one.device_id), time::format_date_time(one.recorded_start_unix_ms))
            ),
            one.sent_by,
            parts::format_size(one.committed_bytes),
            time::short_time_html(v, one.expires_unix_ms),
            html! { @if one.sent_by == v.me.name { (go_on) } },
        ]
    });
    let table = table_with_translated_heads(v, "upload-unfinished-heads").with_rows(rows).with_page_links(v, &next);
    let advice = v.translate("upload-unfinished-help");
    Ok(
        html! { #begun { (parts::section_html(v.translate("upload-unfinished-uploads"), html! { p.small.dim { (advice) } (table.into_html("")) })) } },
    )
}

/// The fields that are asked once for all files.
async fn build_form_fields(v: &PageRequest) -> Result<Vec<Field>, Stop> {
    if v.has_param("from") {
        let methods = v.code_choices("method", &Method::ALL.map(Method::name));
        return Ok(vec![
            Field::hidden("from", ""),
            Field::hidden("request", ""),
            Field::dropdown("method", v.translate("upload-how-it-was-made"), methods)
                .with_hint(v.translate("upload-derived-help")),
            Field::text("tool", v.translate("upload-program-and-version")),
        ]);
    }
    let is_own = |unit: &str| v.me.unit.is_empty() || v.me.unit == unit;
    let mut devices = Choices::new();
    if v.me.roles.iter().any(|role| matches!(role, Role::Recorder | Role::Custodian)) {
        let listed =
            v.call_cluster(ListDevicesRequest {}).await?.devices.into_iter().filter(|device| is_own(&device.unit_id));
        devices.extend(
            listed.map(|device| (device.device_id.clone(), format!("{} {}", device.device_id, device.brand_model))),
        );
    }
    devices.push((DeviceId::DESK.to_owned(), v.translate("upload-scan-of-paper").to_owned()));
    let listed = v.call_cluster(ListActivitiesRequest { page_size: 30, ..Default::default() }).await?.reports;
    let activities = listed.into_iter().filter_map(|report| report.activity);
    let activities = activities
        .map(|one| (one.activity_id, format!("{} {}", time::format_date_time(one.started_unix_ms), one.place)));
    let mut fields = vec![
        Field::dropdown("device", v.translate("ui-device"), devices),
        Field::dropdown(
            "unit",
            v.translate("ui-unit"),
            v.unit_choices().into_iter().filter(|(unit, _)| is_own(unit)).collect(),
        ),
        Field::text_with_suggestions("activity", v.translate("ui-activity"), activities.collect()).optional(),
    ];
    if v.has_role_for_act(Act::ItemLabel) {
        let required = v.fetch_unit_profile(&v.me.unit).await?.labels.map(|labels| labels.required).unwrap_or_default();
        let typed = required.iter().filter(|label| !KNOWN_LABELS.contains(&label.name.as_str()));
        fields.extend(typed.map(|label| {
            Field::text(&format!("label.{}", label.name), &v.agency_word_for_code(Of::Label, &label.name))
                .conditionally_required(v.translate("upload-label-now-or-later"))
        }));
    }
    Ok(fields)
}

/// The table that the script fills, with all words that it says.
fn progress_table_html(v: &PageRequest) -> Html {
    let start = v.translate("ui-start-device-time");
    html! {
        .box #list hidden
            data-waits=(v.translate("upload-waits")) data-reads=(v.translate("upload-reading")) data-sends=(v.translate("ui-sent"))
            data-resumes=(v.translate("upload-resumed-sent")) data-seals=(v.translate("upload-waits-for-its-receipt"))
            data-done=(v.translate("upload-has-its-receipt")) data-again=(v.translate("upload-broken-off-trying-again"))
            data-failed=(v.translate("upload-not-sent"))
            data-unreadable=(v.translate("upload-file-unreadable"))
        { .scroll tabindex="0" { table {
            thead { tr {
                @for head in [v.translate("ui-file"), start, v.translate("ui-length"), v.translate("ui-size"), v.translate("ui-state")] {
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
            td { progress max="1" value="0" aria-label=(v.translate("ui-progress")) {} .state {} }
            td.nowrap {
                a.receipt download hidden { (v.translate("ui-receipt")) }
                button.btn type="button" { (v.translate("upload-leave-out")) }
            }
        } }
        div role="status" {
            #unfinished hidden { (parts::callout(Tone::Amber, html! {
                b { (v.translate("upload-keep-recorder")) }
                (v.translate("upload-files-with-receipt")) span #count {}
            })) }
            #finished hidden { (parts::callout(Tone::Green, html! {
                b { (v.translate("upload-all-receipted")) }
                a #receipts href="/upload/receipts" { (v.translate("upload-print-list-of-receipts")) }
            })) }
        }
    }
}

/// Opens the upload of a file, or finds it again.
async fn open_upload(v: &PageRequest) -> Answer {
    refuse_sealed_camera(v).await?;
    let file_name = v.param_line("name");
    let mut read = facts::description_from_form(v)?;
    if v.param("device") == DeviceId::DESK {
        (read.media_type, read.facts) = (MediaType::Document.name().to_owned(), None);
    }
    let original = OriginalDescription {
        device_id: v.param_line("device"),
        unit_id: v.param_line("unit"),
        file_name,
        activity_id: v.param_line("activity"),
        ..read
    };
    let original = if v.has_param("from") { derived_file_description(v, original).await? } else { original };
    let mut asked =
        OpenUploadRequest { original: Some(original), size_bytes: Some(v.parse_param("size")?), ..Default::default() };
    let sha256 = v.parse_param::<Sha256Digest>("sha256")?;
    let round = v.parse_param::<u8>("round")?;
    asked.idempotency_key =
        hex::encode(Sha256::digest([&sha256.as_bytes()[..], &[round], &asked.encode_to_vec()].concat()));
    match v.call_cluster(asked).await {
        Ok(opened) if opened.sealed => urlencoded_answer(&[("item", &hex::encode(&opened.item_id))]),
        Ok(opened) => urlencoded_answer(&[
            ("item", &hex::encode(&opened.item_id)),
            ("offset", &opened.committed_bytes.to_string()),
        ]),
        Err(stop) => answer_restart_if_unsealable(stop),
    }
}

/// A sealed camera is an exhibit. Nothing is sent from it, so the page never says that it may be cleared.
async fn refuse_sealed_camera(v: &PageRequest) -> Result<(), Stop> {
    let device_id = v.param_line("device");
    if device_id.is_empty() || device_id == DeviceId::DESK {
        return Ok(());
    }
    let device = match v.call_cluster(ShowDeviceRequest { device_id }).await {
        // The cluster decides what becomes of such a camera's footage.
        Err(Stop::Failed(error))
            if error.is_refused_for(Reason::NotFound) || error.is_refused_for(Reason::OutsideUnit) =>
        {
            return Ok(());
        }
        shown => shown?.device.unwrap_or_default(),
    };
    if device.under_seal {
        return Err(v.invalid_input_error(v.translate("upload-camera-sealed")));
    }
    Ok(())
}

/// A file that another program made has the unit and the times of its original.
async fn derived_file_description(v: &PageRequest, read: OriginalDescription) -> Result<OriginalDescription, Stop> {
    let from = v.call_cluster(ShowItemRequest { item_id: v.parse_item_id("from")? }).await?.item.unwrap_or_default();
    let derivation = Derivation {
        from_item_id: from.item_id,
        method: v.param_line("method"),
        tool: v.param_line("tool"),
        request_id: v.param_line("request"),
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
async fn keep_login_alive(_: &PageRequest) -> Answer {
    urlencoded_answer(&[])
}

async fn relay_file_bytes(v: &PageRequest) -> Answer {
    let item = v.parse_param("item")?;
    let rest = v.parse_param("offset")?..v.parse_param("size")?;
    let mut pieces = v.take_body().into_data_stream().scan((), |(), piece| ready(piece.ok())).boxed();
    if Box::pin(v.client.relay_upload(item, rest, &mut pieces)).await? {
        return urlencoded_answer(&[]);
    }
    Ok(Reply::raw(StatusCode::SERVICE_UNAVAILABLE, &[], "".into()))
}

/// Answers with the item only when its receipt was verified, and is of the bytes that the browser read.
async fn seal_verify_and_label(v: &PageRequest) -> Answer {
    // The camera may have been sealed while its file was on the way.
    refuse_sealed_camera(v).await?;
    let size_bytes = v.parse_param("size")?;
    let sha256 = v.parse_param::<Sha256Digest>("sha256")?;
    // All files of a page have one form key. Sealing twice does no harm, so the client draws the key.
    let asked =
        SealRequest { item_id: v.parse_item_id("item")?, size_bytes, sha256: sha256.into(), ..Default::default() };
    let mut sealed = match v.client.ask(asked).await {
        Ok(sealed) => sealed,
        Err(error) => return answer_restart_if_unsealable(error.into()),
    };
    if sealed.receipt.is_empty() {
        sealed.receipt =
            v.call_cluster(FetchReceiptRequest { item_id: sealed.item_id, check_stored: false }).await?.receipt;
    }
    let facts = (v.console.verify_receipt)(&sealed.receipt).map_err(|detail| ClientError::Protocol { detail })?;
    if (facts.cluster, facts.size_bytes, facts.sha256) != (v.client.cluster(), size_bytes, sha256) {
        return Err(v.invalid_input_error(v.translate("upload-receipt-mismatch")));
    }
    let note = match save_labels(v, facts.item).await {
        _ if facts.sealed_as.quarantined => v.translate("upload-in-quarantine-ask-custodian"),
        _ if facts.sealed_as.findings.iter().any(|found| found == Finding::DeviceDisputed.name()) => {
            v.translate("upload-named-for-other-camera")
        }
        Ok(()) => "",
        Err(_) => v.translate("upload-not-labelled"),
    };
    urlencoded_answer(&[("item", &facts.item.to_string()), ("note", note)])
}

/// Labels come after the seal: whoever goes on with an upload need not type the very same words again.
async fn save_labels(v: &PageRequest, item: ItemId) -> Result<(), Stop> {
    let known = v.call_cluster(ShowItemRequest { item_id: item.into() }).await?.item.unwrap_or_default().labels;
    for (field, _) in &v.input {
        let (Some(name), value) = (field.strip_prefix("label."), v.param_line(field)) else { continue };
        if !value.is_empty() && known.get(name) != Some(&value) {
            v.client
                .ask(LabelItemRequest { item_id: item.into(), name: name.to_owned(), value, ..Default::default() })
                .await?;
        }
    }
    Ok(())
}

async fn show_receipt_list(v: &PageRequest) -> Answer {
    let items = v.fetch_items_for_cards(&v.parse_item_ids()?).await;
    let rows = items.iter().map(|item| {
        cells![
            html! { (parts::item_card(v, item)) .mono.dim.detail { (hex::encode(&item.sha256)) } .printed { (parts::user_text_html(&item.file_name)) } },
            v.device_name(&item.device_id),
            parts::format_size(item.size_bytes),
            html! { (time::short_time_html(v, item.sealed_at_unix_ms)) " " (parts::ledger_record_link(v, item.record_seq)) },
            item.sent_by,
        ]
    });
    let heads = [
        v.translate("ui-item"),
        v.translate("ui-device"),
        v.translate("ui-size"),
        v.translate("ui-sealed"),
        v.translate("upload-sent-by"),
    ];
    let table = Table::new(&heads)
        .right_align_columns(&[2])
        .with_rows(rows)
        .into_html(v.translate("upload-no-files-uploaded-yet"));
    let page = Page::new(v.translate("upload-list-of-receipts")).with_breadcrumb("/upload", v.translate("ui-upload"));
    page.with_actions(parts::print_button(v)).into_answer(html! { .box { (table) } })
}

/// Has the script begin another upload where this one can never be sealed.
fn answer_restart_if_unsealable(stop: Stop) -> Answer {
    match stop {
        Stop::Failed(error)
            if error.is_refused_for(Reason::UploadExpired) || error.is_refused_for(Reason::DigestMismatch) =>
        {
            urlencoded_answer(&[("anew", "yes")])
        }
        Stop::Failed(_) | Stop::Shown(_) => Err(stop),
    }
}

/// An answer for the script.
fn urlencoded_answer(pairs: &[(&str, &str)]) -> Answer {
    let text = form_urlencoded::Serializer::new(String::new()).extend_pairs(pairs).finish();
    Ok(Reply::raw(StatusCode::OK, &[(header::CONTENT_TYPE, "application/x-www-form-urlencoded")], text.into()))
}
