//! When an MP4 or QuickTime film was recorded. What a maker adds counts before the header's time, which has no zone and
//! which every export rewrites.

use strongroom_types::UnixMillis;

use super::{Span, child_boxes, child_boxes_at_path, last_chunk_offset, read_box_body};
use crate::reader::{Reader, find_pattern_offsets, read_big_endian, units_to_ms};
use crate::{EmbeddedTime, photo, stamp};

/// From 1904, where MP4 counts from, to 1970.
const EPOCH_SECONDS: i64 = 2_082_844_800;
const TEXT_BYTES: u64 = 128;
/// EXIF is no longer, and Sony's date comes early in its XML.
const DOCUMENT_BYTES: u64 = 66 << 10;

/// `meta` is the box of that name beside the index.
pub(super) fn read_recording_time(
    reader: &mut Reader<'_, '_>,
    created: u64,
    moov: &[Span],
    meta: Option<Span>,
) -> Option<EmbeddedTime> {
    let user = child_boxes_at_path(reader, moov, &[b"udta"]);
    let mut added = Vec::new();
    let mut is_android = false;
    for meta in moov.iter().chain(&user).chain(&meta).filter(|span| &span.kind == b"meta").take(4) {
        let inside = meta_child_boxes(reader, *meta);
        added.extend(
            read_meta_value_by_key(reader, &inside, b"com.apple.quicktime.creationdate")
                .and_then(|text| stamp::parse_iso(&text)),
        );
        added.extend(read_meta_item_value(reader, &inside, b"\xa9day").and_then(|text| stamp::parse_iso(&text)));
        added.extend(read_sony_recording_time(reader, &inside));
        is_android |= read_meta_value_by_key(reader, &inside, b"com.android.version").is_some();
    }
    // QuickTime puts a length and a language before a text.
    added
        .extend(read_box_body(reader, &user, b"\xa9day", TEXT_BYTES).and_then(|text| stamp::parse_iso(text.get(4..)?)));
    added.extend(read_box_body(reader, &user, b"date", TEXT_BYTES).and_then(|text| stamp::parse_iso(&text)));
    let canon = child_boxes_at_path(reader, &user, &[b"CNTH"]);
    added.extend(read_box_body(reader, &canon, b"CNDA", DOCUMENT_BYTES).and_then(|jpeg| photo::jpeg_taken_at(&jpeg)));

    // Writers without a clock put the start of 1904 or of 1970.
    let seconds = i64::try_from(created).ok().filter(|seconds| (EPOCH_SECONDS + 1..1 << 33).contains(seconds));
    let created = seconds.map(|seconds| UnixMillis((seconds - EPOCH_SECONDS) * 1000));
    added.extend(created.map(if is_android { EmbeddedTime::End } else { EmbeddedTime::NominalUtc }));
    added.into_iter().min_by_key(|stamp| matches!(stamp, EmbeddedTime::NominalUtc(_)))
}

/// Of a timecode track with one sample: the number of its first frame, in frames of the length that its entry gives.
pub(super) fn timecode_ms(reader: &mut Reader<'_, '_>, trak: Span) -> Option<u32> {
    let tables = child_boxes_at_path(reader, &[trak], &[b"trak", b"mdia", b"minf", b"stbl"]);
    let entry = read_box_body(reader, &tables, b"stsd", 40).filter(|entry| entry.get(12..16) == Some(b"tmcd"))?;
    read_box_body(reader, &tables, b"stsz", 12).filter(|sizes| read_big_endian(sizes, 8, 4) == Some(1))?;
    let offset = last_chunk_offset(reader, &tables)?;
    // Editors begin at 0.
    let frame = read_big_endian(&reader.read(offset, 4)?, 0, 4).filter(|frame| *frame > 0)?;
    u32::try_from(units_to_ms(frame * read_big_endian(&entry, 36, 4)?, read_big_endian(&entry, 32, 4)?)?).ok()
}

/// The box has a version in MP4, and none in QuickTime.
fn meta_child_boxes(reader: &mut Reader<'_, '_>, meta: Span) -> Vec<Span> {
    let has_version = reader.read(meta.body, 4).is_some_and(|bytes| bytes == [0; 4]);
    child_boxes(reader, Span { body: meta.body + if has_version { 4 } else { 0 }, ..meta })
}

/// The value of a key. Its item goes by the key's number.
fn read_meta_value_by_key(reader: &mut Reader<'_, '_>, meta: &[Span], name: &[u8]) -> Option<Vec<u8>> {
    let keys = meta.iter().find(|span| &span.kind == b"keys")?;
    let index = child_boxes(reader, Span { body: keys.body + 8, ..*keys })
        .into_iter()
        .position(|key| read_box_body(reader, &[key], b"mdta", TEXT_BYTES).is_some_and(|key| key == name))?;
    read_meta_item_value(reader, meta, &u32::try_from(index + 1).ok()?.to_be_bytes())
}

/// A value, without its type and language.
fn read_meta_item_value(reader: &mut Reader<'_, '_>, meta: &[Span], kind: &[u8; 4]) -> Option<Vec<u8>> {
    let inside = child_boxes_at_path(reader, meta, &[b"ilst", kind]);
    let data =
        read_box_body(reader, &inside, b"data", TEXT_BYTES).filter(|data| read_big_endian(data, 0, 4) == Some(1))?;
    Some(data.get(8..)?.to_vec())
}

fn read_sony_recording_time(reader: &mut Reader<'_, '_>, meta: &[Span]) -> Option<EmbeddedTime> {
    let xml = read_box_body(reader, meta, b"xml ", DOCUMENT_BYTES)?;
    let tag = b"<CreationDate value=\"";
    let at = find_pattern_offsets(&xml, tag).next()?;
    stamp::parse_iso(xml[at + tag.len()..].split(|byte| *byte == b'"').next()?)
}
