//! Reads the facts of a file that is still in the browser, with the parsers of `ingest`.
//!
//! The script sends the blocks that it was asked for so far. The answer names more blocks, or the facts. The console keeps
//! nothing in between, so each answer asks for as many blocks as it has: then all rounds cost twice the last one.

use std::collections::BTreeMap;
use std::io;
use std::ops::Range;
use std::sync::LazyLock;

use axum::body::Bytes;
use prost::Message as _;
use strongroom_media::{Content, Entry, Kind, TypedValues};
use strongroom_net::turns::Turns;
use strongroom_proto::ingest::OriginalDescription;
use strongroom_types::media_facts::Source;
use strongroom_types::{MediaType, UnixMillis};

use super::urlencoded_answer;
use crate::page_request::PageRequest;
use crate::reply::{Answer, Stop};

/// The script has the same number.
const BLOCK_BYTES: u64 = 256 << 10;
/// Facts that need more stay unknown, such as the length of an MP3 above 32 MiB.
const BLOCKS_MAX: usize = 128;

/// Each parser is a process with memory of its own.
static PARSERS: LazyLock<Turns<String>> = LazyLock::new(|| Turns::new(4));

pub(super) async fn probe_file_blocks(v: &PageRequest) -> Answer {
    let size_bytes = v.parse_param::<u64>("size")?;
    let path = v.param_line("path");
    let numbers: Result<Vec<u64>, _> = v.param("blocks").split_terminator('.').map(str::parse).collect();
    let numbers =
        numbers.ok().filter(|numbers| numbers.len() <= BLOCKS_MAX).ok_or_else(|| incomplete_facts_error(v))?;
    let mut body =
        axum::body::to_bytes(v.take_body(), numbers.len() << 18).await.map_err(|_| incomplete_facts_error(v))?;
    let mut blocks = BTreeMap::new();
    for number in numbers {
        let bytes = size_bytes.saturating_sub(number.saturating_mul(BLOCK_BYTES)).min(BLOCK_BYTES);
        let bytes = usize::try_from(bytes)
            .ok()
            .filter(|bytes| *bytes <= body.len())
            .ok_or_else(|| incomplete_facts_error(v))?;
        blocks.insert(number, body.split_to(bytes));
    }

    let turn = PARSERS.wait_for_turn(v.me.name.clone()).await;
    let probing = tokio::task::spawn_blocking(move || {
        let _turn = turn;
        (probe_blocks(size_bytes, &blocks), blocks)
    });
    let ((content, lacking), blocks) = probing.await.map_err(|_| incomplete_facts_error(v))?;
    if let Some(lacking) = lacking
        && blocks.len() < BLOCKS_MAX
    {
        let end = lacking.end.max(lacking.start + blocks.len() as u64).min(size_bytes.div_ceil(BLOCK_BYTES));
        let more = (lacking.start..end).filter(|number| !blocks.contains_key(number)).take(BLOCKS_MAX - blocks.len());
        return urlencoded_answer(&[("more", &more.map(|number| format!("{number}.")).collect::<String>())]);
    }

    let entry =
        Entry { path: &path, size_bytes, modified: UnixMillis(v.parse_param("modified_ms")?), ..Entry::default() };
    let read = strongroom_media::decide_file_facts(
        &entry,
        &content,
        &TypedValues { start: v.parse_optional_param("start")?, ..TypedValues::default() },
    );
    let findings = read.facts.findings.iter().map(|finding| v.translate_code("finding", finding.name()));
    let source = match read.facts.start_source {
        Source::FileSystem => v.translate("upload-time-from-file").to_owned(),
        source => v.translate_code("start source", source.name()),
    };
    // A file that was chosen by itself is always taken.
    let is_other = path.contains('/') && strongroom_media::classify_file(&path, size_bytes, &content) == Kind::Other;
    let original = OriginalDescription {
        recorded_start_unix_ms: read.start.0,
        recorded_end_unix_ms: read.end.0,
        media_type: read.media_type.map_or("", MediaType::name).to_owned(),
        facts: Some((&read.facts).into()),
        ..Default::default()
    };
    urlencoded_answer(&[
        ("start_ms", &read.start.0.to_string()),
        ("length", &crate::time::format_recording_length(v, read.start.0, read.end.0, &original.media_type)),
        ("source", &[source].into_iter().chain(findings).collect::<Vec<_>>().join(" · ")),
        ("left_out", if is_other { v.translate("upload-no-recording") } else { "" }),
        ("companion", if read.facts.is_companion { "yes" } else { "" }),
        ("rank", &strongroom_media::companion_owner_rank(&path).to_string()),
        ("read", &hex::encode(original.encode_to_vec())),
    ])
}

/// The content, which is unknown if its parser was stopped, and the blocks that the parser lacked.
fn probe_blocks(size_bytes: u64, blocks: &BTreeMap<u64, Bytes>) -> (Content, Option<Range<u64>>) {
    let mut lacking = None;
    let fits = size_bytes <= BLOCK_BYTES * BLOCKS_MAX as u64;
    let probe = if fits { strongroom_media::probe_content } else { strongroom_media::probe_skipping_middle };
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
    (content.unwrap_or_default(), lacking)
}

/// The times, the type and the facts that [`probe_file_blocks`] has answered, or the start and the length that a program gives.
pub(super) fn description_from_form(v: &PageRequest) -> Result<OriginalDescription, Stop> {
    if !v.has_param("read") {
        let start = v.parse_instant("start")?;
        return Ok(OriginalDescription {
            recorded_start_unix_ms: start,
            recorded_end_unix_ms: start.saturating_add(v.parse_param::<u32>("length_ms")?.into()),
            media_type: MediaType::from_file_name(v.param("name")).map_or("", MediaType::name).to_owned(),
            ..Default::default()
        });
    }
    let read = hex::decode(v.param("read")).ok().and_then(|bytes| OriginalDescription::decode(bytes.as_slice()).ok());
    let OriginalDescription { recorded_start_unix_ms, recorded_end_unix_ms, media_type, mut facts, .. } =
        read.ok_or_else(|| incomplete_facts_error(v))?;
    if let Some(facts) = &mut facts
        && v.has_param("recording")
    {
        facts.companion_of_item_id = v.parse_item_id("recording")?;
    }
    Ok(OriginalDescription { recorded_start_unix_ms, recorded_end_unix_ms, media_type, facts, ..Default::default() })
}

fn incomplete_facts_error(v: &PageRequest) -> Stop {
    v.invalid_input_error(v.translate("upload-facts-incomplete"))
}
