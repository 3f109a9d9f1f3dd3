//! WAV and AVI.

use jiff::civil::DateTime;
use strongroom_types::MediaType;

use crate::content::codec_name_from_fourcc;
use crate::cover::Cover;
use crate::reader::{Reader, read_little_endian, units_to_ms};
use crate::{Content, EmbeddedTime, stamp};

const CHUNKS_MAX: usize = 1024;

/// A chunk. A list goes by the kind of its content.
#[derive(Clone, Copy)]
struct Chunk {
    kind: [u8; 4],
    body: u64,
    /// As it claims.
    end: u64,
}

pub(crate) fn has_signature(head: &[u8]) -> bool {
    head.starts_with(b"RIFF") && matches!(head.get(8..12), Some(b"WAVE" | b"AVI "))
}

pub(crate) fn read_content_facts(head: &[u8], reader: &mut Reader<'_, '_>, content: &mut Content) -> Option<()> {
    if head.get(8..12)? == b"WAVE" { read_wav(reader, content) } else { read_avi(reader, content) }
}

fn read_wav(reader: &mut Reader<'_, '_>, content: &mut Content) -> Option<()> {
    content.container = "wav".to_owned();
    content.media_type = Some(MediaType::Audio);
    content.is_unfinished = true;
    let inside = read_chunk_headers(reader, 12, u64::MAX);
    let format = read_chunk_body(reader, &inside, b"fmt ")?;
    let codec = audio_codec_name(&format)?;
    content.add_track(MediaType::Audio, codec, None);
    let made = read_chunk_body(reader, &inside, b"bext")
        .and_then(|bytes| stamp::parse_separated_beijing_time(bytes.get(320..338)?));
    content.start = made.map(EmbeddedTime::Certain);

    let data = inside.iter().find(|chunk| &chunk.kind == b"data")?;
    content.is_unfinished = data.end > reader.size_bytes || data.end == data.body;
    // A recorder that lost its power has written no size. What lies behind may be sound or not.
    let bytes = data.end.min(reader.size_bytes).saturating_sub(data.body);
    let blocks = bytes.checked_div(read_little_endian(&format, 12, 2)?)?;
    let samples = match codec {
        "pcm" | "pcm_alaw" | "pcm_mulaw" => blocks,
        "adpcm" => blocks * read_little_endian(&format, 18, 2)?,
        _ if content.is_unfinished => return None,
        _ => read_little_endian(&read_chunk_body(reader, &inside, b"fact")?, 0, 4)?,
    };
    content.length_ms = units_to_ms(samples, read_little_endian(&format, 4, 4)?);
    Some(())
}

fn read_avi(reader: &mut Reader<'_, '_>, content: &mut Content) -> Option<()> {
    content.container = "avi".to_owned();
    // Above 1 GiB, further lists follow the first.
    let parts = read_chunk_headers(reader, 0, u64::MAX);
    let is_cut =
        |part: &Chunk| part.kind.starts_with(b"AVI") && (part.end > reader.size_bytes || part.end <= part.body);
    content.is_unfinished = parts.iter().any(is_cut);
    let lists = read_chunk_headers(reader, 12, u64::MAX);
    let header = lists.iter().find(|chunk| &chunk.kind == b"hdrl")?;
    let inside = read_chunk_headers(reader, header.body, header.end);
    content.start = read_chunk_body(reader, &inside, b"IDIT").and_then(|text| parse_digitised_time(&text));
    let mut length_ms = None;
    let mut cover = Cover::default();
    let index = lists.iter().find(|chunk| &chunk.kind == b"idx1").map_or(0..0, |index| index.body..index.end);
    for (number, stream) in inside.iter().filter(|chunk| &chunk.kind == b"strl").enumerate() {
        let inside = read_chunk_headers(reader, stream.body, stream.end);
        let header = read_chunk_body(reader, &inside, b"strh")?;
        let format = read_chunk_body(reader, &inside, b"strf")?;
        match header.get(..4)? {
            b"vids" => {
                content.add_track(MediaType::Video, &codec_name_from_fourcc(format.get(16..20)?), None);
                content.set_picture_size_once(read_little_endian(&format, 4, 4)?, read_little_endian(&format, 8, 4)?);
            }
            b"auds" => content.add_track(MediaType::Audio, audio_codec_name(&format)?, None),
            _ => continue,
        }
        let each = read_little_endian(&header, 20, 4)?;
        let units_per_second = read_little_endian(&header, 24, 4)?;
        let lasts = units_to_ms(read_little_endian(&header, 32, 4)? * each, units_per_second);
        let mut time = 0;
        length_ms = length_ms.max(lasts);
        // Where each chunk is one frame, empty chunks are a pause. The index lists those of the first GiB.
        if read_little_endian(&header, 44, 4) == Some(0) {
            let name = format!("{number:02}");
            reader.for_each_entry(index.clone(), 16, |entry| {
                if entry.starts_with(name.as_bytes()) && entry.ends_with(&[0; 4]) {
                    time += each;
                } else if entry.starts_with(name.as_bytes()) {
                    cover.add_samples(&mut time, units_per_second, 1, each);
                }
            });
        }
        if let Some((from, to)) = units_to_ms(time, units_per_second).zip(lasts).filter(|(from, to)| from < to) {
            cover.add_span(from, to);
        }
    }
    // The header counts the frames of all lists, so a file that ends between two of them lacks some.
    let frames = |reader: &mut Reader<'_, '_>, chunks: &[Chunk], kind, at| {
        read_little_endian(&read_chunk_body(reader, chunks, kind)?, at, 4)
    };
    if let Some(extended) = inside.iter().find(|chunk| &chunk.kind == b"odml") {
        let extended = read_chunk_headers(reader, extended.body, extended.end);
        let is_continued = frames(reader, &extended, b"dmlh", 0) > frames(reader, &inside, b"avih", 16);
        content.is_unfinished |= is_continued && parts.iter().all(|part| &part.kind != b"AVIX");
    }
    content.length_ms = if content.is_unfinished { None } else { length_ms };
    cover.write_pauses_to_content(content, 0, !index.is_empty() && parts.iter().all(|part| &part.kind != b"AVIX"));
    Some(())
}

/// `Mon Jan 05 08:30:00 2026`, or digits in the order of their size.
fn parse_digitised_time(text: &[u8]) -> Option<EmbeddedTime> {
    let words = String::from_utf8_lossy(text.get(4..24).unwrap_or_default());
    let spelled = DateTime::strptime("%b %d %H:%M:%S %Y", &*words).ok().map(|time| time.to_string());
    stamp::parse_separated_beijing_time(spelled.as_ref().map_or(text, String::as_bytes)).map(EmbeddedTime::Certain)
}

fn audio_codec_name(format: &[u8]) -> Option<&'static str> {
    let tag = match read_little_endian(format, 0, 2)? {
        0xfffe => read_little_endian(format, 24, 2)?,
        tag => tag,
    };
    Some(match tag {
        1 | 3 => "pcm",
        2 | 0x11 => "adpcm",
        6 => "pcm_alaw",
        7 => "pcm_mulaw",
        0x50 => "mp2",
        0x55 => "mp3",
        0xff => "aac",
        0x2000 => "ac3",
        _ => "",
    })
}

fn read_chunk_headers(reader: &mut Reader<'_, '_>, mut at: u64, end: u64) -> Vec<Chunk> {
    let mut found = Vec::new();
    while at < end && found.len() < CHUNKS_MAX {
        let Some(chunk) = read_chunk_header(reader, at) else { break };
        at = chunk.end.max(chunk.body).next_multiple_of(2);
        found.push(chunk);
    }
    found
}

fn read_chunk_header(reader: &mut Reader<'_, '_>, at: u64) -> Option<Chunk> {
    let head = reader.read(at, 12)?;
    let skipped = if matches!(head.get(..4)?, b"RIFF" | b"LIST") { 8 } else { 0 };
    let body = at + if skipped > 0 { 12 } else { 8 };
    Some(Chunk { kind: *head.get(skipped..)?.first_chunk()?, body, end: at + 8 + read_little_endian(&head, 4, 4)? })
}

fn read_chunk_body(reader: &mut Reader<'_, '_>, chunks: &[Chunk], kind: &[u8; 4]) -> Option<Vec<u8>> {
    let chunk = chunks.iter().find(|chunk| &chunk.kind == kind)?;
    reader.read(chunk.body, chunk.end.saturating_sub(chunk.body).min(512))
}
