//! 证据材料包: whoever hands out makes the court's package, downloads it with its letter, and files the signed receipt.

use std::io::SeekFrom;
use std::path::{Path, PathBuf};

use axum::body::Body;
use futures::StreamExt as _;
use http::{StatusCode, header};
use maud::{Markup, html};
use strongroom_client::Failure;
use strongroom_export::{BagFile, PackageOrder, disc_bytes};
use strongroom_forms::{FieldValues, RequestDossier};
use strongroom_profile::act::Act;
use strongroom_proto::holder::HeldCopy;
use strongroom_proto::package::{self, ListPackagesRequest, PreviewPackageRequest, ReceivePackageRequest};
use strongroom_proto::request::{Request, RequestState};
use strongroom_types::{Reason, Refusal, Rule, Sha256Digest, msg};
use tokio::io::{AsyncReadExt as _, AsyncSeekExt as _};
use tokio_util::io::ReaderStream;

use super::copy;
use crate::form::{Field, Form};
use crate::handler::routes;
use crate::page_request::PageRequest;
use crate::parts::{self, Table, Tone, cells};
use crate::reply::{Answer, Page, Reply, Stop};
use crate::url::{address, segment};
use crate::words::t;
use crate::workshop::Stage;
use crate::workshop::resting::{self, LIMITS_FILE};
use crate::{pick, streaming, time};

routes! {
    Form "/package/{request}" [PackageOpen] begin;
    Page "/package/{request}/files" [PackageOpen] files;
    Page "/package/{request}/progress" [PackageOpen] progress;
    Page "/package/{request}/download" [PackageOpen] download;
    Post "/package/{request}/erase" [PackageOpen] erase;
    Form "/package/{request}/receipt" [PackageReceive] receipt;
}

const PIECE_BYTES: usize = 256 << 10;

async fn begin(v: &PageRequest) -> Answer {
    let (request, folder) = (copy::request(v).await?, folder(v)?);
    let (id, stage) = (&request.request_id, v.console.workshop.stage(&folder));
    if matches!(stage, Stage::Running | Stage::Ready(_)) {
        return Ok(Reply::redirect(&here(v, "files")));
    }
    let dossier = Box::pin(RequestDossier::of_request(&v.client, v.parse("request")?))
        .await
        .map_err(|error| v.failed(&error.into()))?;
    let [needed, of_letter] = dossier.to_type();
    let field = |(name, words): &(String, String)| {
        (!request.to_register.contains(name)).then(|| Field::text(&format!("field.{name}"), words))
    };
    let carriers = [
        ("zip", v.t("package-archive-zip")),
        ("zip-gbk", v.t("package-archive-gbk")),
        ("dvd", v.t("package-dvd")),
        ("dvd-dl", v.t("package-dvd-dual-layer")),
        ("bd", v.t("package-blu-ray")),
    ];
    let carriers = carriers.map(|(code, words)| (code.to_owned(), words.to_owned())).into();
    let items = v.items(&request.item_ids).await;
    Form::new(t!(v, "package-make-package-of", id), back(v))
        .about(parts::request_warnings(v, &request))
        .about(parts::items(v, &items))
        .about(v.t("package-help"))
        .field(Field::choice("carrier", v.t("package-carrier"), carriers).preset("zip"))
        .fields(dossier.leaves_agency().then(|| {
            Field::text("field.document_no", v.t("package-document-number-of-letter"))
                .optional()
                .hint(v.t("package-blank-help"))
        }))
        .fields(copy::register(v, &request))
        .fields(needed.iter().filter_map(field))
        .fields(of_letter.iter().filter_map(field).map(|field| field.optional().hint(v.t("package-draft-help"))))
        .button(if matches!(stage, Stage::BrokenOff) { v.t("package-go-on") } else { v.t("package-record-and-make") })
        .filled(v)?;
    let names = request.to_register.iter().chain(needed.iter().chain(&of_letter).map(|(name, _)| name));
    let said: FieldValues = names
        .chain([&"document_no".to_owned()])
        .map(|name| (name.clone(), v.text(&format!("field.{name}"))))
        .filter(|(_, text)| !text.is_empty())
        .collect();
    if matches!(stage, Stage::NotBegun) {
        dossier.check(&said).map_err(|error| v.failed(&error.into()))?;
    }
    let (disc, archives) = match v.get("carrier") {
        "zip" => (None, vec![BagFile::Zip]),
        "zip-gbk" => (None, vec![BagFile::ZipGbk]),
        disc => (Some(disc_bytes(disc).map_err(|error| Refusal::invalid(error.0))?), Vec::new()),
    };
    let package = PackageOrder {
        disc,
        archives,
        no_forms: false,
        no_playable: false,
        ..PackageOrder::plain(v.parse("request")?, folder.clone())
    };
    let limits = if matches!(stage, Stage::NotBegun) { Some(limits(v, &request).await?.join("\n")) } else { None };
    let granted =
        v.ask(PreviewPackageRequest { request_id: id.clone() }).await?.items.into_iter().filter_map(|one| one.item);
    let copies: Vec<_> = granted
        .map(|item| HeldCopy { blake3: item.blake3, size_bytes: item.size_bytes, ..Default::default() })
        .collect();
    v.console.workshop.announce(&v.console.client, &folder, &copies).await.map_err(|failure| v.failed(&failure))?;
    let started = v.console.workshop.start(package, v.client.clone(), v.lang, said);
    let started =
        started.and_then(|()| limits.map_or(Ok(()), |limits| std::fs::write(folder.join(LIMITS_FILE), limits)));
    started.map_err(|error| v.failed(&Failure::file("create", &folder)(error)))?;
    Ok(Reply::redirect(&here(v, "files")))
}

async fn files(v: &PageRequest) -> Answer {
    let (request, folder) = (copy::request(v).await?, folder(v)?);
    forget_if_ended(v, &request, &folder);
    let (id, stage, told) = (&request.request_id, v.console.workshop.stage(&folder), v.console.workshop.told(&folder));
    let row = |(name, size_bytes): &(String, u64)| {
        let button =
            html! { a.btn.go href=(address(&here(v, "download"), &[("name", name)])) { (v.t("ui-download")) } };
        cells![parts::typed(name), parts::size(*size_bytes), button]
    };
    let handed_out = handed_out(v, &request).await?;
    Page::new(t!(v, "package-package-of-id", id)).crumb(back(v), id).asset("progress.js").show(html! {
        @for note in &told.notes { (parts::note(Tone::Blue, note)) }
        @match &stage {
            Stage::Running => .box {
                p { (v.t("package-making")) }
                p #step { (told.step) }
                progress #progress data-address=(here(v, "progress")) aria-label=(v.t("ui-progress")) {}
                noscript { a.btn href=(v.here()) { (v.t("package-refresh")) } }
            },
            Stage::NotBegun | Stage::BrokenOff => .box {
                @if let Some(failure) = &told.failure { (parts::note(Tone::Amber, v.failure(failure))) }
                p { (v.t("package-console-no-finished-package")) }
                (parts::main_button(v, &format!("/package/{}", segment(id)), v.t("package-make-or-go-on")))
                @if folder.exists() { (parts::post_button(v, &here(v, "erase"), v.t("package-give-up"))) }
            },
            Stage::Ready(files) => (parts::section(v.t("ui-download"), html! {
                (Table::new(&[v.t("ui-file"), v.t("ui-size"), ""]).numbers(&[1, 2]).rows(files.iter().map(row)).show(""))
                p.small.dim { (v.t("package-download-help")) }
                (parts::post_button(v, &here(v, "erase"), v.t("package-all-arrived")))
            })),
        }
        (handed_out)
    })
}

/// The step and how far it is; nothing once the page has something else to show.
async fn progress(v: &PageRequest) -> Answer {
    let told = v.console.workshop.told(&folder(v)?);
    let json =
        told.is_running.then(|| serde_json::json!({ "step": told.step, "done": told.done, "total": told.total }));
    Ok(Reply::raw(
        StatusCode::OK,
        &[(header::CONTENT_TYPE, "application/json")],
        json.unwrap_or_default().to_string().into(),
    ))
}

async fn download(v: &PageRequest) -> Answer {
    // The cluster is asked each time, so that no file leaves after a logout, the end of the grant, or a change to an item.
    let (request, folder) = (copy::request(v).await?, folder(v)?);
    forget_if_ended(v, &request, &folder);
    let previewed = v.ask(PreviewPackageRequest { request_id: request.request_id.clone() }).await;
    if matches!(&previewed, Err(Stop::Failed(error)) if error.is(Reason::GrantEnded) || error.is(Reason::Disposed)) {
        v.console.workshop.forget(&folder);
    }
    previewed?;
    let files = if let Stage::Ready(files) = v.console.workshop.stage(&folder) { files } else { Vec::new() };
    let found = files.into_iter().find(|(name, _)| name == v.get("name"));
    let (name, size_bytes) = found.ok_or_else(|| Refusal::not_found(msg!("the-package", package = v.get("name"))))?;
    // The cluster's order to erase it takes a few seconds.
    if let Some(item) = v.entries(&request.item_ids).await?.iter().find(|item| item.withdrawn_record_seq > 0) {
        let message = msg!("item-withdrawn", item = hex::encode(&item.item_id), record = item.withdrawn_record_seq);
        return Err(Refusal::new(Reason::Restricted, Rule::G8, message, msg!("hint-request-without-withdrawn")).into());
    }
    let begun = std::fs::read_to_string(folder.join(LIMITS_FILE)).unwrap_or_default();
    if limits(v, &request).await?.iter().any(|limit| !begun.lines().any(|line| line == limit)) {
        return Err(v.mistake(v.t("package-item-changed")));
    }
    let (range, path) = (streaming::asked_range(v, size_bytes)?, folder.join(&name));
    let open = async {
        let (path, key) = resting::open(&folder, &name)?;
        let mut file = tokio::fs::File::open(&path).await?;
        file.seek(SeekFrom::Start(range.start)).await?;
        Ok((format!("{:?}", file.metadata().await?.modified()?), file.take(range.end - range.start), key))
    };
    let (written_at, file, key) = open.await.map_err(|error| v.failed(&Failure::file("read", &path)(error)))?;
    let (mut at, is_there) = (range.start, folder.join(format!("{name}.key")));
    let decrypted = ReaderStream::with_capacity(file, PIECE_BYTES).map(move |piece| {
        // An order to erase the package also ends its downloads.
        let mut piece = Vec::from(is_there.metadata().and(piece)?);
        key.apply(at, &mut piece);
        at += piece.len() as u64;
        Ok::<_, std::io::Error>(piece)
    });
    let reply = Reply::download(&name, "application/octet-stream", Body::from_stream(decrypted));
    Ok(streaming::ranged(v, reply, (size_bytes, &crate::guard::digest([written_at.as_str()])), &range))
}

async fn erase(v: &PageRequest) -> Answer {
    v.console.workshop.forget(&folder(v)?);
    v.done(&back(v))
}

/// Deletes the package of a request that grants nothing any more. One whose uses are spent has an end, too.
fn forget_if_ended(v: &PageRequest, request: &Request, folder: &Path) {
    let is_granted = [RequestState::Approved, RequestState::Spent].contains(&request.state());
    if folder.exists() && (!is_granted || request.valid_until_unix_ms.is_some_and(|until| until <= v.now().0)) {
        v.console.workshop.forget(folder);
    }
}

/// A line for each class, restriction and quarantine of the request's items, and for each item that is not shown.
async fn limits(v: &PageRequest, request: &Request) -> Result<Vec<String>, Stop> {
    let mut limits = Vec::new();
    for item in v.entries(&request.item_ids).await? {
        let states = [(item.quarantined, "quarantined"), (item.size_bytes == 0, "hidden")];
        let states = states.into_iter().filter_map(|(is, name)| is.then_some(name));
        let kinds = item.restrictions.iter().map(|one| one.kind.as_str());
        let all = states
            .chain(kinds)
            .chain([item.class.as_str(), &item.restriction])
            .chain(item.classes.iter().skip(1).map(String::as_str))
            .filter(|name| !["", "open"].contains(name));
        limits.extend(all.map(|name| format!("{} {name}", hex::encode(&item.item_id))));
    }
    Ok(limits)
}

async fn receipt(v: &PageRequest) -> Answer {
    let packages = packages(v, &copy::request(v).await?).await?;
    let named =
        |one: &package::Package| (hex::encode(&one.digest), format!("{}/{} · {}", one.bag, one.bags, one.receiver));
    Form::new(v.t("package-file-receiver-receipt"), back(v))
        .about(html! {
            (v.t("package-receipt-scan-help"))
            (parts::button(v, "/upload", v.t("ui-upload")))
        })
        .field(Field::choice("digest", v.t("package-package"), packages.iter().map(named).collect()))
        .field(Field::text("signer", v.t("package-signed-by")))
        .field(Field::date("handed_over", v.t("package-handed-over")).optional().hint(v.t("package-handed-over-help")))
        .field(Field::choice("scan", v.t("package-scan"), pick::papers(v, "").await?))
        .filled(v)?;
    let (digest, scan_item_id) = (v.parse::<Sha256Digest>("digest")?.into(), v.item_id("scan")?);
    let handed_over_unix_ms = v.has("handed_over").then(|| v.instant("handed_over")).transpose()?;
    let request = ReceivePackageRequest {
        digest,
        signer: v.text("signer"),
        scan_item_id,
        handed_over_unix_ms,
        ..Default::default()
    };
    v.submit(request, &back(v)).await
}

/// The button on a request's page: to its files, where this person has some here.
pub(super) fn button(v: &PageRequest, request: &Request, may_begin: bool) -> Markup {
    let folder = request.request_id.parse().map(|id| v.console.workshop.folder(&v.me.name, id));
    let begin = format!("/package/{}", segment(&request.request_id));
    // An attempt that failed before it read anything has left only its notes.
    let has_files = |folder: &PathBuf| {
        forget_if_ended(v, request, folder);
        v.console.workshop.told(folder).is_running
            || folder.read_dir().into_iter().flatten().flatten().any(|entry| !resting::is_note(&entry.file_name()))
    };
    if folder.as_ref().is_ok_and(has_files) {
        return parts::main_button(v, &format!("{begin}/files"), v.t("package-the-package"));
    }
    html! { @if may_begin { (parts::main_button(v, &begin, v.t("package-make-package"))) } }
}

/// The packages of a request, and who has signed for them.
pub(super) async fn handed_out(v: &PageRequest, request: &Request) -> Result<Markup, Stop> {
    let packages = packages(v, request).await?;
    let row = |one: &package::Package| {
        let signed = html! {
            @for receipt in &one.receipts { div {
                (parts::typed(&receipt.signer)) " "
                @if let Some(ms) = receipt.handed_over_unix_ms { (t!(v, "package-handed-over-on", day = time::date(ms))) }
                @else { span.dim { (v.t("package-hand-over-not-entered")) } }
                " " (parts::record(v, receipt.record_seq))
            } }
            @if one.receipts.is_empty() { (parts::tag(Tone::Amber, v.t("package-not-signed-for"))) }
        };
        cells![
            format!("{}/{}", one.bag, one.bags),
            one.receiver,
            time::at(v, one.made_at_unix_ms),
            signed,
            parts::record(v, one.record_seq)
        ]
    };
    let table = parts::matter::table(v, "package-heads").rows(packages.iter().map(row));
    let receipt = format!("/package/{}/receipt", segment(&request.request_id));
    Ok(html! { @if !packages.is_empty() {
        (parts::section(v.t("package-packages"), html! { (table.show("")) .buttons { (parts::button(v, &receipt, v.t("package-file-receipt"))) } }))
    } })
}

async fn packages(v: &PageRequest, request: &Request) -> Result<Vec<package::Package>, Stop> {
    if request.uses == 0 || !v.may(Act::PackageList) {
        return Ok(Vec::new());
    }
    let asked = ListPackagesRequest { request_id: request.request_id.clone(), ..Default::default() };
    let mut packages = Box::pin(v.client.list(asked, strongroom_types::limits::PAGE_ROWS_MAX)).await?.rows;
    // A node of an earlier release lists all.
    packages.retain(|one| one.request_id == request.request_id);
    Ok(packages)
}

fn folder(v: &PageRequest) -> Result<PathBuf, Stop> {
    Ok(v.console.workshop.folder(&v.me.name, v.parse("request")?))
}

fn here(v: &PageRequest, page: &str) -> String {
    format!("/package/{}/{page}", segment(v.get("request")))
}

fn back(v: &PageRequest) -> String {
    format!("/requests/{}", segment(v.get("request")))
}
