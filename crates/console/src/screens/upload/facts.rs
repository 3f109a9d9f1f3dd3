//! Reads the facts of a file that is still in the browser, with the parsers of `ingest`.
//!
//! The script sends the blocks that it was asked for so far. The answer names more blocks, or the facts. The console keeps
//! nothing in between, so each answer asks for as many blocks as it has: then all rounds cost twice the last one.

use std::collections::BTreeMap;
use std::io;

use prost::Message as _;
use strongroom_media::{Entry, Kind, TypedValues};
use strongroom_proto::ingest::OriginalDescription;
use strongroom_types::media_facts::Source;
use strongroom_types::{MediaType, UnixMillis};

use super::told;
use crate::page_request::PageRequest;
use crate::reply::{Answer, Stop};

/// The script has the same number.
const BLOCK_BYTES: u64 = 256 << 10;
/// Facts that need more stay unknown, such as the length of an MP3 above 32 MiB.
const BLOCKS_MAX: usize = 128;

pub(super) async fn read(v: &PageRequest) -> Answer {
    let (size_bytes, path) = (v.parse::<u64>("size")?, v.text("path"));
    let numbers: Result<Vec<u64>, _> = v.get("blocks").split_terminator('.').map(str::parse).collect();
    let numbers = numbers.ok().filter(|numbers| numbers.len() <= BLOCKS_MAX).ok_or_else(|| not_ours(v))?;
    let mut body = axum::body::to_bytes(v.body(), numbers.len() << 18).await.map_err(|_| not_ours(v))?;
    let mut blocks = BTreeMap::new();
    for number in numbers {
        let bytes = size_bytes.saturating_sub(number.saturating_mul(BLOCK_BYTES)).min(BLOCK_BYTES);
        let bytes = usize::try_from(bytes).ok().filter(|bytes| *bytes <= body.len()).ok_or_else(|| not_ours(v))?;
        blocks.insert(number, body.split_to(bytes));
    }

    let mut lacking = None;
    let fits = size_bytes <= BLOCK_BYTES * BLOCKS_MAX as u64;
    let probe = if fits { strongroom_media::probe } else { strongroom_media::probe_ends };
    let content = probe(size_bytes, &mut |mut offset, mut buffer| {
        while !buffer.is_empty() {
            let Some(block) = blocks.get(&(offset / BLOCK_BYTES)) else {
                lacking = Some(offset / BLOCK_BYTES..(offset + buffer.len() as u64).div_ceil(BLOCK_BYTES));
                return Err(io::ErrorKind::WouldBlock.into());
            };
            let count = io::Write::write(
                &mut buffer,
                &block[usize::try_from(offset % BLOCK_BYTES).map_err(io::Error::other)?..],
            )?;
            offset += count as u64;
        }
        Ok(())
    });
    if let Some(lacking) = lacking.filter(|_| blocks.len() < BLOCKS_MAX) {
        let end = lacking.end.max(lacking.start + blocks.len() as u64).min(size_bytes.div_ceil(BLOCK_BYTES));
        let more = (lacking.start..end).filter(|number| !blocks.contains_key(number)).take(BLOCKS_MAX - blocks.len());
        return told(&[("more", &more.map(|number| format!("{number}.")).collect::<String>())]);
    }

    let entry = Entry { path: &path, size_bytes, modified: UnixMillis(v.parse("modified_ms")?), ..Entry::default() };
    let read = strongroom_media::describe(
        &entry,
        &content,
        &TypedValues { start: v.optional("start")?, ..TypedValues::default() },
    );
    let findings = read.facts.findings.iter().map(|finding| v.value("finding", finding.name()));
    let source = match read.facts.start_source {
        Source::FileSystem => v.t("upload-time-from-file").to_owned(),
        source => v.value("start source", source.name()),
    };
    // A file that was chosen by itself is always taken.
    let is_other = path.contains('/') && strongroom_media::kind(&path, size_bytes, &content) == Kind::Other;
    let original = OriginalDescription {
        recorded_start_unix_ms: read.start.0,
        recorded_end_unix_ms: read.end.0,
        media_type: read.media_type.map_or("", MediaType::name).to_owned(),
        facts: Some((&read.facts).into()),
        ..Default::default()
    };
    told(&[
        ("start_ms", &read.start.0.to_string()),
        ("length", &crate::time::recorded(v, read.start.0, read.end.0, &original.media_type)),
        ("source", &[source].into_iter().chain(findings).collect::<Vec<_>>().join(" · ")),
        ("left_out", if is_other { v.t("upload-no-recording") } else { "" }),
        ("companion", if read.facts.is_companion { "yes" } else { "" }),
        ("rank", &strongroom_media::film_rank(&path).to_string()),
        ("read", &hex::encode(original.encode_to_vec())),
    ])
}

/// The times, the type and the facts that [`read`] has answered, or the start and the length that a program gives.
pub(super) fn answered(v: &PageRequest) -> Result<OriginalDescription, Stop> {
    if !v.has("read") {
        let start = v.instant("start")?;
        return Ok(OriginalDescription {
            recorded_start_unix_ms: start,
            recorded_end_unix_ms: start.saturating_add(v.parse::<u32>("length_ms")?.into()),
            media_type: MediaType::of_name(v.get("name")).map_or("", MediaType::name).to_owned(),
            ..Default::default()
        });
    }
    let read = hex::decode(v.get("read")).ok().and_then(|bytes| OriginalDescription::decode(bytes.as_slice()).ok());
    let OriginalDescription { recorded_start_unix_ms, recorded_end_unix_ms, media_type, mut facts, .. } =
        read.ok_or_else(|| not_ours(v))?;
    if let Some(facts) = facts.as_mut().filter(|_| v.has("recording")) {
        facts.companion_of_item_id = v.item_id("recording")?;
    }
    Ok(OriginalDescription { recorded_start_unix_ms, recorded_end_unix_ms, media_type, facts, ..Default::default() })
}

fn not_ours(v: &PageRequest) -> Stop {
    v.mistake(v.t("upload-facts-incomplete"))
}
