//! Matroska and WebM.

use std::ops::Range;
use std::time::Duration;

use strongroom_types::{MediaType, UnixMillis};

use crate::cover::{Cover, PAUSE_MS_MIN};
use crate::reader::{Reader, read_big_endian};
use crate::{Content, EmbeddedTime};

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
const CLUSTER: u64 = 0x1f43_b675;
const TIMESTAMP: u64 = 0xe7;
const BLOCK_GROUP: u64 = 0xa0;
const BLOCK: u64 = 0xa1;
const SIMPLE_BLOCK: u64 = 0xa3;

/// The start of 2001, where Matroska counts from.
const EPOCH: UnixMillis = UnixMillis(978_307_200_000);
/// Writers put `Info` and `Tracks` before the first picture.
const HEADERS_BYTES: u64 = 256 << 10;

pub(crate) fn has_signature(head: &[u8]) -> bool {
    head.starts_with(b"\x1a\x45\xdf\xa3")
}

pub(crate) fn read_content_facts(_: &[u8], reader: &mut Reader<'_, '_>, content: &mut Content) -> Option<()> {
    content.container = "matroska".to_owned();
    content.is_unfinished = true;
    let headers = reader.read(0, HEADERS_BYTES)?;
    let segment = parse_elements(&headers).find(|element| element.id == SEGMENT)?;
    content.is_unfinished = segment.end > reader.size_bytes;
    for track in parse_elements(find_element_body(segment.body, TRACKS)?) {
        let media_type = match find_element_number(track.body, TRACK_TYPE) {
            Some(1) => MediaType::Video,
            Some(2) => MediaType::Audio,
            _ => continue,
        };
        content.add_track(
            media_type,
            codec_name(&String::from_utf8_lossy(find_element_body(track.body, CODEC_ID)?)),
            None,
        );
        if let Some(video) = find_element_body(track.body, VIDEO) {
            content.set_picture_size_once(
                find_element_number(video, PIXEL_WIDTH)?,
                find_element_number(video, PIXEL_HEIGHT)?,
            );
        }
    }
    let info = find_element_body(segment.body, INFO)?;
    let made_ms = find_element_number(info, DATE_UTC).map(|ns| ns.cast_signed() / 1_000_000).filter(|ms| *ms > 0);
    content.start = made_ms.map(|ms| EmbeddedTime::NominalUtc(EPOCH.plus_ms(ms)));
    let units = match find_element_body(info, DURATION)? {
        short @ [_, _, _, _] => f64::from(f32::from_be_bytes(*short.first_chunk()?)),
        long => f64::from_be_bytes(*long.first_chunk()?),
    };
    let unit_ns = u32::try_from(find_element_number(info, TIMESTAMP_SCALE).unwrap_or(1_000_000)).ok()?;
    let length = Duration::try_from_secs_f64(units * f64::from(unit_ns) / 1e9).ok()?;
    content.length_ms = if content.is_unfinished { None } else { u64::try_from(length.as_millis()).ok() };
    if !content.is_unfinished {
        let mut cover = Cover::default();
        let is_all_read = add_cluster_times(reader, segment.start..segment.end, unit_ns, &mut cover).is_some();
        let origin = cover.subtract_lead_from_length(content);
        cover.write_pauses_to_content(content, origin, is_all_read);
    }
    Some(())
}

/// Reads the blocks of a cluster only where the next one does not follow soon. None if it stops before the end.
fn add_cluster_times(reader: &mut Reader<'_, '_>, segment: Range<u64>, unit_ns: u32, cover: &mut Cover) -> Option<()> {
    let ms = |units: u64| units.saturating_mul(unit_ns.into()) / 1_000_000;
    let time_of =
        |element: &Element<'_>| if element.id == CLUSTER { find_element_number(element.body, TIMESTAMP) } else { None };
    let mut at = segment.start;
    let mut cluster_time = 0;
    while at < segment.end {
        let head = reader.read(at, 64)?;
        let element = parse_elements(&head).next()?;
        let inside = at + element.start;
        let behind = at.saturating_add(element.end);
        at = behind;
        match element.id {
            CLUSTER => {
                cluster_time = time_of(&element)?;
                cover.add_span(ms(cluster_time), ms(cluster_time)).filter(|()| !reader.skips_middle)?;
                let next = reader.read(behind, 64).and_then(|head| time_of(&parse_elements(&head).next()?));
                if next.is_none_or(|next| ms(next.abs_diff(cluster_time)) > PAUSE_MS_MIN) {
                    at = inside;
                }
            }
            BLOCK_GROUP => at = inside,
            BLOCK | SIMPLE_BLOCK => {
                let time = element.body.get(element.body.first()?.leading_zeros() as usize + 1..)?.first_chunk()?;
                let moment = ms(cluster_time.saturating_add_signed(i16::from_be_bytes(*time).into()));
                cover.add_span(moment, moment)?;
            }
            _ => {}
        }
    }
    Some(())
}

fn codec_name(id: &str) -> &str {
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
    /// Of its body.
    start: u64,
    /// As it claims. An element that is still being written claims the largest size.
    end: u64,
}

fn parse_elements(bytes: &[u8]) -> impl Iterator<Item = Element<'_>> {
    let mut at = 0;
    std::iter::from_fn(move || {
        // The leading zeros of a number say how many more bytes it has.
        let width = |at: usize| Some(bytes.get(at)?.leading_zeros() as usize + 1).filter(|width| *width <= 8);
        let id_width = width(at)?;
        let id = read_big_endian(bytes, at, id_width)?;
        let size_width = width(at + id_width)?;
        let all_ones = (1 << (7 * size_width)) - 1;
        let size = read_big_endian(bytes, at + id_width, size_width)? & all_ones;
        let body = at + id_width + size_width;
        let end = if size == all_ones { u64::MAX } else { body as u64 + size };
        at = usize::try_from(end).unwrap_or(usize::MAX).min(bytes.len());
        Some(Element { id, body: bytes.get(body..at)?, start: body as u64, end })
    })
}

fn find_element_body(bytes: &[u8], id: u64) -> Option<&[u8]> {
    parse_elements(bytes).find(|element| element.id == id).map(|element| element.body)
}

fn find_element_number(bytes: &[u8], id: u64) -> Option<u64> {
    find_element_body(bytes, id).and_then(|body| read_big_endian(body, 0, body.len().min(8)))
}
