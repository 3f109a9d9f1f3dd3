//! Matroska and WebM.

use std::time::Duration;

use strongroom_types::{MediaType, UnixMillis};

use crate::reader::{Reader, big};
use crate::{Content, Stamp};

const SEGMENT: u64 = 0x1853_8067;
const INFO: u64 = 0x1549_a966;
const TIMESTAMP_SCALE: u64 = 0x2a_d7b1;
const DURATION: u64 = 0x4489;
const DATE_UTC: u64 = 0x4461;
const TRACKS: u64 = 0x1654_ae6b;
const TRACK_TYPE: u64 = 0x83;
const CODEC_ID: u64 = 0x86;
const VIDEO: u64 = 0xe0;
const PIXEL_WIDTH: u64 = 0xb0;
const PIXEL_HEIGHT: u64 = 0xba;

/// The start of 2001, where Matroska counts from.
const EPOCH: UnixMillis = UnixMillis(978_307_200_000);
/// Writers put `Info` and `Tracks` before the first picture.
const HEADERS_BYTES: u64 = 256 << 10;

pub(crate) fn read(head: &[u8], reader: &mut Reader<'_, '_>, content: &mut Content) -> Option<()> {
    if !head.starts_with(b"\x1a\x45\xdf\xa3") {
        return None;
    }
    (content.container, content.is_unfinished) = ("matroska", true);
    let headers = reader.read(0, HEADERS_BYTES)?;
    let segment = elements(&headers).find(|element| element.id == SEGMENT)?;
    content.is_unfinished = segment.end > reader.size_bytes;
    for track in elements(find(segment.body, TRACKS)?) {
        let media_type = match number(track.body, TRACK_TYPE) {
            Some(1) => MediaType::Video,
            Some(2) => MediaType::Audio,
            _ => continue,
        };
        content.add_track(media_type, codec(&String::from_utf8_lossy(find(track.body, CODEC_ID)?)));
        if let Some(video) = find(track.body, VIDEO) {
            content.add_picture(number(video, PIXEL_WIDTH)?, number(video, PIXEL_HEIGHT)?);
        }
    }
    let info = find(segment.body, INFO)?;
    let made_ms = number(info, DATE_UTC).map(|ns| ns.cast_signed() / 1_000_000).filter(|ms| *ms > 0);
    content.start = made_ms.map(|ms| Stamp::NominalUtc(EPOCH.plus_ms(ms)));
    let units = match find(info, DURATION)? {
        short @ [_, _, _, _] => f64::from(f32::from_be_bytes(*short.first_chunk()?)),
        long => f64::from_be_bytes(*long.first_chunk()?),
    };
    let unit_ns = u32::try_from(number(info, TIMESTAMP_SCALE).unwrap_or(1_000_000)).ok()?;
    let length = Duration::try_from_secs_f64(units * f64::from(unit_ns) / 1e9).ok()?;
    content.length_ms = u64::try_from(length.as_millis()).ok().filter(|_| !content.is_unfinished);
    Some(())
}

fn codec(id: &str) -> &str {
    match id.trim_end_matches('\0') {
        "V_MPEG4/ISO/AVC" => "h264",
        "V_MPEGH/ISO/HEVC" => "hevc",
        "V_MPEG4/ISO/ASP" => "mpeg4",
        "A_MPEG/L3" => "mp3",
        "A_MPEG/L2" => "mp2",
        "V_MS/VFW/FOURCC" | "A_MS/ACM" => "",
        other => other.get(2..).and_then(|name| name.split('/').next()).unwrap_or_default(),
    }
}

struct Element<'a> {
    id: u64,
    /// As much of it as was read.
    body: &'a [u8],
    /// As it claims. An element that is still being written claims the largest size.
    end: u64,
}

fn elements(bytes: &[u8]) -> impl Iterator<Item = Element<'_>> {
    let mut at = 0;
    std::iter::from_fn(move || {
        // The leading zeros of a number say how many more bytes it has.
        let width = |at: usize| Some(bytes.get(at)?.leading_zeros() as usize + 1).filter(|width| *width <= 8);
        let id_width = width(at)?;
        let (id, size_width) = (big(bytes, at, id_width)?, width(at + id_width)?);
        let all_ones = (1 << (7 * size_width)) - 1;
        let size = big(bytes, at + id_width, size_width)? & all_ones;
        let body = at + id_width + size_width;
        let end = if size == all_ones { u64::MAX } else { body as u64 + size };
        at = usize::try_from(end).unwrap_or(usize::MAX).min(bytes.len());
        Some(Element { id, body: bytes.get(body..at)?, end })
    })
}

fn find(bytes: &[u8], id: u64) -> Option<&[u8]> {
    elements(bytes).find(|element| element.id == id).map(|element| element.body)
}

fn number(bytes: &[u8], id: u64) -> Option<u64> {
    find(bytes, id).and_then(|body| big(body, 0, body.len().min(8)))
}
