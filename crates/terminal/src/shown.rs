//! What many commands show in one way: a change with its record, a list, an item, a request.

use std::fs::File;
use std::io::{ErrorKind, Write as _};
use std::path::Path;

use bytes::Bytes;
use prost::Name;
use serde_json::{Value, json};
use strongroom_client::{Client, Failure};
use strongroom_i18n::cell::Columns;
use strongroom_i18n::table::Page;
use strongroom_i18n::{Lang, json};
use strongroom_proto::catalog::Item;
use strongroom_proto::request::Request;
use strongroom_proto::rpc::Paged;
use strongroom_types::{Joint, Message, UnixMillis, msg};

use crate::session::Globals;

/// An instant as RFC 3339 in Beijing time.
pub fn time(unix_ms: i64) -> String {
    UnixMillis(unix_ms).to_string()
}

/// Shows what was changed, and the record of it.
pub fn done(globals: &Globals, what: &'static str, name: impl ToString, record_seq: u64) -> Result<(), Failure> {
    let field = what.rsplit_once('.').map_or(what, |(_, field)| field);
    globals.output().thing(&json!({ field: name.to_string(), "record": record_seq }), &[what, "record"])
}

/// The first `limit` rows of a list with these columns. If there are more, a message says so.
pub async fn list<Q>(
    globals: &Globals,
    client: &Client,
    request: Q,
    limit: usize,
    columns: &[&'static str],
) -> Result<(), Failure>
where
    Q: Paged<Row: Name>,
{
    list_as(globals, client, request, limit, columns, json::of).await
}

/// Like [`list`], of rows that `told` has more to say of.
pub async fn list_as<Q: Paged>(
    globals: &Globals,
    client: &Client,
    request: Q,
    limit: usize,
    columns: &[&'static str],
    told: impl Fn(&Q::Row) -> Value,
) -> Result<(), Failure> {
    let listed = client.list(request, limit).await?;
    tell_of_more(globals, listed.is_cut);
    globals.output().things(&listed.rows.iter().map(told).collect::<Vec<_>>(), columns)
}

/// The first `limit` rows of a list, fetched page by page. If there are more, a message says so.
pub async fn pages<Q: Paged<Row: Name>>(
    globals: &Globals,
    client: &Client,
    request: Q,
    limit: usize,
    columns: &Columns<'_, Q::Row>,
) -> Result<(), Failure> {
    let listed = client.list(request, limit).await?;
    tell_of_more(globals, listed.is_cut);
    globals.output().rows(&listed.rows, columns)
}

/// Says that a list is not whole.
pub fn tell_of_more(globals: &Globals, is_cut: bool) {
    if is_cut {
        globals.output().warn(msg!("hint-raise-list-limit"));
    }
}

/// Says that so many of the items at hand cannot be read.
pub fn tell_of_lost(globals: &Globals, count: usize) {
    if count > 0 {
        globals.output().warn(msg!("lost-among-these", count));
    }
}

/// What the rules would answer.
pub fn refused(lang: Lang, [reason, rule]: [&str; 2], message: Message, remedy: Message) -> String {
    let reason = Message::term(reason);
    let reason = if rule.is_empty() { reason } else { msg!("with-remark", subject = reason, remark = rule) };
    lang.render(&Joint::Colon.of([reason, Joint::Semicolon.of([message, remedy])]))
}

/// A catalogue entry.
pub fn item(globals: &Globals, item: &Item) -> Result<(), Failure> {
    let facts = [
        "item",
        "removed",
        "file=file_name",
        "size=size_bytes.exact",
        "blake3",
        "sha256",
        "sm3",
        "sealed at",
        "record",
        "device",
    ];
    // Of an item that was removed nothing else is here.
    let here = [
        "device.kind=device_type",
        "media type",
        "derived from",
        "method",
        "tool",
        "derived items",
        "device signed=device_proof",
        "unit",
        "recorded start",
        "start source=media.start_source",
        "recorded end",
        "length",
        "length source=media.length_source",
        "pauses",
        "container=media.container",
        "codecs=media.codecs",
        "picture",
        "position=media.position",
        "path on card=media.path",
        "companion=media.companion",
        "other statements",
        "activity=activities",
        "ingest due",
        "ingest",
        "labels",
        "known labels",
        "labels missing",
        "display name",
        "folders",
        "kept until=retention.kept_until",
        "profile=retention.profile",
        "holds",
        "off-site copies=archives",
        "restriction",
        "class",
        "quarantined",
        "findings",
    ];
    let facts: Vec<_> = facts.into_iter().chain(here.into_iter().filter(|_| item.removed.is_none())).collect();
    let loss = item.loss.as_ref().map(|loss| {
        let (lost, size, record) = (loss.lost_bytes, loss.size_bytes, loss.record_seq);
        match loss.signatures.last().filter(|_| loss.written_off) {
            Some(signed) => msg!("item-loss-written-off", lost, size, record = signed.record_seq),
            None => msg!("item-loss-open", lost, size, record),
        }
    });
    let recovered =
        (item.recovered_record_seq > 0).then(|| msg!("item-was-recovered", record = item.recovered_record_seq));
    let withdrawn = (item.withdrawn_record_seq > 0)
        .then(|| msg!("item-withdrawn", item = hex::encode(&item.item_id), record = item.withdrawn_record_seq));
    let length_ms = Some(item.recorded_end_unix_ms.saturating_sub(item.recorded_start_unix_ms)).filter(|ms| *ms > 0);
    let is_unknown = length_ms.is_none() && ["video", "audio"].contains(&item.media_type.as_str());
    let clock =
        |ms: i64| format!("{:02}:{:02}:{:02}.{:03}", ms / 3_600_000, ms / 60_000 % 60, ms / 1000 % 60, ms % 1000);
    let pauses = item.media.iter().flat_map(|media| &media.pauses);
    let pauses: Vec<_> =
        pauses.map(|one| format!("{}–{}", clock(one.from_ms.into()), clock(one.to_ms.into()))).collect();
    let length = length_ms.map(clock);
    let picture = item.media.as_ref().and_then(|media| Some(format!("{}x{}", media.width?, media.height?)));
    let json = json::of(item);
    let mut item = json.clone();
    (item["length"], item["picture"]) =
        (length.or_else(|| is_unknown.then(|| "unknown".to_owned())).into(), picture.into());
    item["pauses"] = pauses.into();
    if item["media"].is_null() {
        // The answer of an earlier release.
        item["activities"] = item["activity"].clone();
    }
    if is_unknown {
        item["recorded_end"].take();
    }
    globals.output().show(&json, |page| {
        loss.or(recovered).into_iter().chain(withdrawn).for_each(|note| page.print(note));
        page.thing(&item, &facts);
        prompts(page, &item);
    })
}

/// Long-term triggers that somebody has to decide about, with the commands that do.
pub fn prompts(page: &mut Page, thing: &Value) {
    page.things(&thing["prompts"], &["trigger", "circumstance=words", "article", "rule"]);
    let text = |value: &Value| value.as_str().unwrap_or_default().to_owned();
    for prompt in thing["prompts"].as_array().into_iter().flatten() {
        page.line("");
        page.facts(&[
            ("set it", text(&prompt["command"])),
            ("burn a disc too", text(&prompt["disc"])),
            ("does not apply", text(&prompt["dismissal"])),
        ]);
    }
}

/// Columns of a list of items.
pub const ITEMS: [&str; 8] = [
    "item",
    "recorded start",
    "sealed at",
    "size=size_bytes",
    "device",
    "unit",
    "kept until=retention.kept_until",
    "file=file_name",
];

/// A request with its steps.
pub fn request(globals: &Globals, request: Option<Request>) -> Result<(), Failure> {
    let request = json::of(&request.unwrap_or_default());
    globals.output().show(&request, |page| {
        page.thing(
            &request,
            &[
                "request",
                "state",
                "act",
                "items",
                "lost items",
                "facts=fields",
                "requester",
                "submitted=submitted_at",
                "approved by=approvals",
                "waits for=missing",
                "valid until",
                "uses",
                "uses at most=uses_max",
                "executor",
                "rejection",
                "next",
            ],
        );
        page.things(&request["steps"], &["act", "actor=by", "when=at", "item", "record"]);
    })
}

/// Ids of items as messages carry them.
pub fn ids<T: Copy + Into<Bytes>>(items: &[T]) -> Vec<Bytes> {
    items.iter().map(|item| (*item).into()).collect()
}

/// An option as messages carry it: empty if it was not given.
pub fn or_empty(said: Option<impl ToString>) -> String {
    said.map(|said| said.to_string()).unwrap_or_default()
}

/// A text, or nothing where it is empty.
pub fn some(text: &str) -> Option<&str> {
    Some(text).filter(|text| !text.is_empty())
}

/// Items with what the rules say of each, where it is only planned that they go.
pub fn planned<T: Name>(items: &[T]) -> Vec<Value> {
    let one = |item: &T| {
        let mut planned = json::of(item);
        planned["eligible"] = planned["verdict"]["reason"].is_null().into();
        planned
    };
    items.iter().map(one).collect()
}

/// Columns of what is planned.
pub const PLANNED: [&str; 5] =
    ["item", "may go=eligible", "verdict=verdict.reason", "rule=verdict.rule", "verdict.why=verdict.message"];

/// What each disk and each replica of the metadata has done about an erasure. A replica erases keys.
pub fn parts(page: &mut Page, parts: &Value) {
    let told = |part: &Value| {
        let mut told = part.clone();
        if told["disk"].is_null() {
            told["disk"] = "(keys)".into();
        }
        told
    };
    let parts = parts.as_array().into_iter().flatten().map(told).collect();
    page.things(&parts, &["node", "disk", "state", "shards", "record"]);
}

/// Writes a file that the cluster made, never over another one, and says where it is and how to check it.
pub fn written(
    globals: &Globals,
    what: (&'static str, impl ToString),
    kind: &'static str,
    path: &Path,
    content: &[u8],
    check: &str,
) -> Result<(), Failure> {
    let mut file = File::create_new(path).map_err(|error| match error.kind() {
        ErrorKind::AlreadyExists => Failure::failed(msg!("path-already-exists", path = path.display()))
            .hint(msg!("hint-choose-another-output-file")),
        _ => Failure::file("create", path)(error),
    })?;
    file.write_all(content).map_err(Failure::file("write", path))?;
    let path = path.display().to_string();
    globals.output().show(&json!({ what.0: what.1.to_string(), kind: path }), |page| {
        page.print(msg!("file-written-verify-with", path, command = check));
    })
}
