//! 证据材料包: whoever hands out makes the court's package, downloads it with its letter, and files the signed receipt.

use std::io::SeekFrom;
use std::path::{Path, PathBuf};

use axum::body::Body;
use futures::StreamExt as _;
use http::{StatusCode, header};
use maud::{Html, html};
use strongroom_client::Failure;
use strongroom_export::{BagFile, PackageOrder, parse_disc_size};
use strongroom_forms::{FieldValues, RequestDossier};
use strongroom_profile::act::Act;
use strongroom_proto::holder::HeldCopy;
use strongroom_proto::package::{self, ListPackagesRequest, PreviewPackageRequest, ReceivePackageRequest};
use strongroom_proto::request::{Request, RequestState};
use strongroom_types::states::Class;
use strongroom_types::{Reason, Refusal, Rule, Sha256Digest, msg};
use tokio::io::{AsyncReadExt as _, AsyncSeekExt as _};
use tokio_util::io::ReaderStream;

use super::copy;
use crate::form::{Field, Form};
use crate::handler::routes;
use crate::page_request::PageRequest;
use crate::parts::{self, Table, Tone, cells};
use crate::reply::{Answer, Page, Reply, Stop};
use crate::subject::Work;
use crate::url::{encode_segment, with_query};
use crate::words::t;
use crate::workshop::Stage;
use crate::workshop::resting::{self, LIMITS_FILE};
use crate::{pick, streaming, time};

routes! {
    Form "/package/{request}" [PackageOpen] (with_object_param "request", with_unchecked_resume_of_work Work::Package) start_export;
    Page "/package/{request}/files" [PackageOpen] list_files;
    Page "/package/{request}/progress" [PackageOpen] serve_progress;
    Page "/package/{request}/download" [PackageOpen] download_file;
    Post "/package/{request}/erase" [PackageOpen] (without_permission_check) erase_files;
    Form "/package/{request}/receipt" [PackageReceive] (with_object_param "request") file_receiver_receipt;
}

const PIECE_BYTES: usize = 256 << 10;

async fn start_export(v: &PageRequest) -> Answer {
    let request = copy::fetch_request_in_address(v).await?;
    let folder = package_folder_for_request(v)?;
    let id = &request.request_id;
    let stage = v.console.workshop.package_stage(&folder);
    if matches!(stage, Stage::Running | Stage::Ready(_)) {
        return Ok(Reply::redirect(&subpage_address(v, "files")));
    }
    let dossier = Box::pin(RequestDossier::fetch(&v.client, v.parse_param("request")?))
        .await
        .map_err(|error| v.stop_from_failure(&error.into()))?;
    let [needed, of_letter] = dossier.fields_to_type();
    let field = |(name, words): &(String, String)| {
        (!request.to_register.contains(name)).then(|| Field::text(&format!("field.{name}"), words))
    };
    let carriers = [
        ("zip", v.translate("package-archive-zip")),
        ("zip-gbk", v.translate("package-archive-gbk")),
        ("dvd", v.translate("package-dvd")),
        ("dvd-dl", v.translate("package-dvd-dual-layer")),
        ("bd", v.translate("package-blu-ray")),
    ];
    let carriers = carriers.map(|(code, words)| (code.to_owned(), words.to_owned())).into();
    let items = v.fetch_items_for_cards(&request.item_ids).await;
    Form::new(t!(v, "package-make-package-of", id), request_page_address(v))
        .with_introduction(parts::request_warnings(v, &request))
        .with_introduction(parts::item_cards(v, &items))
        .with_introduction(v.translate("package-help"))
        .with_field(Field::dropdown("carrier", v.translate("package-carrier"), carriers).with_initial_value("zip"))
        .with_fields(dossier.leaves_agency().then(|| {
            Field::text("field.document_no", v.translate("package-document-number-of-letter"))
                .optional()
                .with_hint(v.translate("package-blank-help"))
        }))
        .with_fields(copy::register_form_fields(v, &request))
        .with_fields(needed.iter().filter_map(field))
        .with_fields(
            of_letter
                .iter()
                .filter_map(field)
                .map(|field| field.optional().with_hint(v.translate("package-draft-help"))),
        )
        .with_button_label(if matches!(stage, Stage::BrokenOff) {
            v.translate("package-go-on")
        } else {
            v.translate("package-record-and-make")
        })
        .show_until_filled(v)?;
    let names = request.to_register.iter().chain(needed.iter().chain(&of_letter).map(|(name, _)| name));
    let said: FieldValues = names
        .chain([&"document_no".to_owned()])
        .map(|name| (name.clone(), v.param_line(&format!("field.{name}"))))
        .filter(|(_, text)| !text.is_empty())
        .collect();
    if matches!(stage, Stage::NotBegun) {
        dossier.check_forms_fillable(&said).map_err(|error| v.stop_from_failure(&error.into()))?;
    }
    let (disc, archives) = match v.param("carrier") {
        "zip" => (None, vec![BagFile::Zip]),
        "zip-gbk" => (None, vec![BagFile::ZipGbk]),
        disc => (Some(parse_disc_size(disc).map_err(|error| Refusal::invalid(error.0))?), Vec::new()),
    };
    let package = PackageOrder {
        disc,
        archives,
        no_forms: false,
        no_playable: false,
        ..PackageOrder::without_extras(v.parse_param("request")?, folder.clone())
    };
    let limits = if matches!(stage, Stage::NotBegun) {
        Some(fetch_item_protection_notes(v, &request).await?.join("\n"))
    } else {
        None
    };
    let granted = v
        .call_cluster(PreviewPackageRequest { request_id: id.clone() })
        .await?
        .items
        .into_iter()
        .filter_map(|one| one.item);
    let copies: Vec<_> = granted
        .map(|item| HeldCopy { blake3: item.blake3, size_bytes: item.size_bytes, ..Default::default() })
        .collect();
    v.console
        .workshop
        .register_copies_with_cluster(&v.console.client, &folder, &copies)
        .await
        .map_err(|failure| v.stop_from_failure(&failure))?;
    let started = v.console.workshop.start_package_job(package, v.client.clone(), v.lang, said);
    let started =
        started.and_then(|()| limits.map_or(Ok(()), |limits| std::fs::write(folder.join(LIMITS_FILE), limits)));
    started.map_err(|error| v.stop_from_failure(&Failure::file_error_mapper("create", &folder)(error)))?;
    Ok(Reply::redirect(&subpage_address(v, "files")))
}

async fn list_files(v: &PageRequest) -> Answer {
    let request = copy::fetch_request_in_address(v).await?;
    let folder = package_folder_for_request(v)?;
    delete_if_grant_ended(v, &request, &folder);
    let id = &request.request_id;
    let stage = v.console.workshop.package_stage(&folder);
    let told = v.console.workshop.job_progress(&folder);
    let row = |(name, size_bytes): &(String, u64)| {
        let button = html! { a.btn.go href=(with_query(&subpage_address(v, "download"), &[("name", name)])) { (v.translate("ui-download")) } };
        cells![parts::user_text_html(name), parts::format_size(*size_bytes), button]
    };
    let handed_out = handed_out_packages_section(v, &request).await?;
    Page::new(t!(v, "package-package-of-id", id)).with_breadcrumb(request_page_address(v), id).with_asset("progress.js").into_answer(html! {
        @for note in &told.notes { (parts::callout(Tone::Blue, note)) }
        @match &stage {
            Stage::Running => .box {
                p { (v.translate("package-making")) }
                p #step { (told.step) }
                progress #progress data-address=(subpage_address(v, "progress")) aria-label=(v.translate("ui-progress")) {}
                noscript { a.btn href=(v.current_address()) { (v.translate("package-refresh")) } }
            },
            Stage::NotBegun | Stage::BrokenOff => .box {
                @if let Some(failure) = &told.failure { (parts::callout(Tone::Amber, v.describe_failure(failure))) }
                p { (v.translate("package-console-no-finished-package")) }
                (parts::main_button(v, &format!("/package/{}", encode_segment(id)), v.translate("package-make-or-go-on")))
                @if folder.exists() { (parts::post_button(v, &subpage_address(v, "erase"), v.translate("package-give-up"))) }
            },
            Stage::Ready(files) => (parts::section_html(v.translate("ui-download"), html! {
                (Table::new(&[v.translate("ui-file"), v.translate("ui-size"), ""]).right_align_columns(&[1, 2]).with_rows(files.iter().map(row)).into_html(""))
                p.small.dim { (v.translate("package-download-help")) }
                (parts::post_button(v, &subpage_address(v, "erase"), v.translate("package-all-arrived")))
            })),
        }
        (handed_out)
    })
}

/// The step and how far it is; nothing once the page has something else to show.
async fn serve_progress(v: &PageRequest) -> Answer {
    let told = v.console.workshop.job_progress(&package_folder_for_request(v)?);
    let json =
        told.is_running.then(|| serde_json::json!({ "step": told.step, "done": told.done, "total": told.total }));
    Ok(Reply::raw(
        StatusCode::OK,
        &[(header::CONTENT_TYPE, "application/json")],
        json.unwrap_or_default().to_string().into(),
    ))
}

async fn download_file(v: &PageRequest) -> Answer {
    // The cluster is asked each time, so that no file leaves after a logout, the end of the grant, or a change to an item.
    let request = copy::fetch_request_in_address(v).await?;
    let folder = package_folder_for_request(v)?;
    delete_if_grant_ended(v, &request, &folder);
    let previewed = v.call_cluster(PreviewPackageRequest { request_id: request.request_id.clone() }).await;
    if matches!(&previewed, Err(Stop::Failed(error)) if error.is_refused_for(Reason::GrantEnded) || error.is_refused_for(Reason::Disposed))
    {
        v.console.workshop.delete_package(&folder);
    }
    previewed?;
    let files = if let Stage::Ready(files) = v.console.workshop.package_stage(&folder) { files } else { Vec::new() };
    let found = files.into_iter().find(|(name, _)| name == v.param("name"));
    let (name, size_bytes) = found.ok_or_else(|| Refusal::not_found(msg!("the-package", package = v.param("name"))))?;
    // The cluster's order to erase it takes a few seconds.
    if let Some(item) = v.fetch_items(&request.item_ids).await?.iter().find(|item| item.withdrawn_record_seq > 0) {
        let message = msg!("item-withdrawn", item = hex::encode(&item.item_id), record = item.withdrawn_record_seq);
        return Err(Refusal::new(Reason::Restricted, Rule::G8, message, msg!("hint-request-without-withdrawn")).into());
    }
    let begun = std::fs::read_to_string(folder.join(LIMITS_FILE)).unwrap_or_default();
    if fetch_item_protection_notes(v, &request).await?.iter().any(|limit| !begun.lines().any(|line| line == limit)) {
        return Err(v.invalid_input_error(v.translate("package-item-changed")));
    }
    let range = streaming::parse_range_header(v, size_bytes)?;
    let path = folder.join(&name);
    let open = async {
        let (path, key) = resting::load_path_and_key(&folder, &name)?;
        let mut file = tokio::fs::File::open(&path).await?;
        file.seek(SeekFrom::Start(range.start)).await?;
        Ok((format!("{:?}", file.metadata().await?.modified()?), file.take(range.end - range.start), key))
    };
    let (written_at, file, key) =
        open.await.map_err(|error| v.stop_from_failure(&Failure::file_error_mapper("read", &path)(error)))?;
    let mut at = range.start;
    let is_there = folder.join(format!("{name}.key"));
    let decrypted = ReaderStream::with_capacity(file, PIECE_BYTES).map(move |piece| {
        // An order to erase the package also ends its downloads.
        let mut piece = Vec::from(is_there.metadata().and(piece)?);
        key.apply_keystream(at, &mut piece);
        at += piece.len() as u64;
        Ok::<_, std::io::Error>(piece)
    });
    let reply = Reply::download(&name, "application/octet-stream", Body::from_stream(decrypted));
    Ok(streaming::with_content_range(
        v,
        reply,
        (size_bytes, &crate::guard::short_hex_digest([written_at.as_str()])),
        &range,
    ))
}

async fn erase_files(v: &PageRequest) -> Answer {
    v.console.workshop.delete_package(&package_folder_for_request(v)?);
    v.redirect_with_done_notice(&request_page_address(v))
}

/// Deletes the package of a request that grants nothing any more. One whose uses are spent has an end, too.
fn delete_if_grant_ended(v: &PageRequest, request: &Request, folder: &Path) {
    let is_granted = [RequestState::Approved, RequestState::Spent].contains(&request.state());
    if folder.exists() && (!is_granted || request.valid_until_unix_ms.is_some_and(|until| until <= v.now().0)) {
        v.console.workshop.delete_package(folder);
    }
}

/// A line for each class, restriction and quarantine of the request's items, and for each item that is not shown.
async fn fetch_item_protection_notes(v: &PageRequest, request: &Request) -> Result<Vec<String>, Stop> {
    let mut limits = Vec::new();
    for item in v.fetch_items(&request.item_ids).await? {
        let states = [(item.quarantined, "quarantined"), (item.size_bytes == 0, "hidden")];
        let states = states.into_iter().filter_map(|(is, name)| is.then_some(name));
        let kinds = item.restrictions.iter().map(|one| one.kind.as_str());
        let all = states
            .chain(kinds)
            .chain([item.class.as_str(), &item.restriction])
            .chain(item.classes.iter().skip(1).map(String::as_str))
            .filter(|name| !["", Class::Open.name()].contains(name));
        limits.extend(all.map(|name| format!("{} {name}", hex::encode(&item.item_id))));
    }
    Ok(limits)
}

async fn file_receiver_receipt(v: &PageRequest) -> Answer {
    let packages = fetch_packages(v, &copy::fetch_request_in_address(v).await?).await?;
    let named =
        |one: &package::Package| (hex::encode(&one.digest), format!("{}/{} · {}", one.bag, one.bags, one.receiver));
    Form::new(v.translate("package-file-receiver-receipt"), request_page_address(v))
        .with_introduction(html! {
            (v.translate("package-receipt-scan-help"))
            (parts::secondary_button(v, "/upload", v.translate("ui-upload")))
        })
        .with_field(Field::dropdown("digest", v.translate("package-package"), packages.iter().map(named).collect()))
        .with_field(Field::text("signer", v.translate("package-signed-by")))
        .with_field(
            Field::date("handed_over", v.translate("package-handed-over"))
                .optional()
                .with_hint(v.translate("package-handed-over-help")),
        )
        .with_field(Field::dropdown("scan", v.translate("package-scan"), pick::paper_choices(v, "").await?))
        .show_until_filled(v)?;
    let digest = v.parse_param::<Sha256Digest>("digest")?.into();
    let scan_item_id = v.parse_item_id("scan")?;
    let handed_over_unix_ms = v.has_param("handed_over").then(|| v.parse_instant("handed_over")).transpose()?;
    let request = ReceivePackageRequest {
        digest,
        signer: v.param_line("signer"),
        scan_item_id,
        handed_over_unix_ms,
        ..Default::default()
    };
    v.call_and_redirect(request, &request_page_address(v)).await
}

/// The button on a request's page: to its files, where this person has some here.
pub(super) fn open_or_export_button(v: &PageRequest, request: &Request, may_begin: bool) -> Html {
    let folder = request.request_id.parse().map(|id| v.console.workshop.package_folder_path(&v.me.name, id));
    let begin = format!("/package/{}", encode_segment(&request.request_id));
    // An attempt that failed before it read anything has left only its notes.
    let has_files = |folder: &PathBuf| {
        delete_if_grant_ended(v, request, folder);
        v.console.workshop.job_progress(folder).is_running
            || folder
                .read_dir()
                .into_iter()
                .flatten()
                .flatten()
                .any(|entry| !resting::is_metadata_file(&entry.file_name()))
    };
    if folder.as_ref().is_ok_and(has_files) {
        return parts::main_button(v, &format!("{begin}/files"), v.translate("package-the-package"));
    }
    html! { @if may_begin { (parts::main_button(v, &begin, v.translate("package-make-package"))) } }
}

/// The packages of a request, and who has signed for them.
pub(super) async fn handed_out_packages_section(v: &PageRequest, request: &Request) -> Result<Html, Stop> {
    let packages = fetch_packages(v, request).await?;
    let row = |one: &package::Package| {
        let signed = html! {
            @for receipt in strongroom_i18n::hand_over::distinct_receipts(&one.receipts) { div {
                (parts::user_text_html(&receipt.signer)) " "
                @if let Some(ms) = receipt.handed_over_unix_ms { (t!(v, "package-handed-over-on", day = time::format_date(ms))) }
                @else { span.dim { (v.translate("package-hand-over-not-entered")) } }
                " " (parts::ledger_record_link(v, receipt.record_seq))
            } }
            @if one.receipts.is_empty() { (parts::tag_html(Tone::Amber, v.translate("package-not-signed-for"))) }
        };
        cells![
            format!("{}/{}", one.bag, one.bags),
            one.receiver,
            time::short_time_html(v, one.made_at_unix_ms),
            signed,
            parts::ledger_record_link(v, one.record_seq)
        ]
    };
    let table = parts::matter::table_with_translated_heads(v, "package-heads").with_rows(packages.iter().map(row));
    let receipt = format!("/package/{}/receipt", encode_segment(&request.request_id));
    Ok(html! { @if !packages.is_empty() {
        (parts::section_html(v.translate("package-packages"), html! { (table.into_html("")) .buttons { (parts::secondary_button(v, &receipt, v.translate("package-file-receipt"))) } }))
    } })
}

async fn fetch_packages(v: &PageRequest, request: &Request) -> Result<Vec<package::Package>, Stop> {
    if request.uses == 0 || !v.has_role_for_act(Act::PackageList) {
        return Ok(Vec::new());
    }
    let asked = ListPackagesRequest { request_id: request.request_id.clone(), ..Default::default() };
    Ok(Box::pin(v.client.list(asked, strongroom_types::limits::PAGE_ROWS_MAX)).await?.rows)
}

fn package_folder_for_request(v: &PageRequest) -> Result<PathBuf, Stop> {
    Ok(v.console.workshop.package_folder_path(&v.me.name, v.parse_param("request")?))
}

fn subpage_address(v: &PageRequest, page: &str) -> String {
    format!("/package/{}/{page}", encode_segment(v.param("request")))
}

fn request_page_address(v: &PageRequest) -> String {
    format!("/requests/{}", encode_segment(v.param("request")))
}
