//! MP4 and QuickTime, also in fragments or cut short.
//!
//! The walk through the boxes is ours and `mp4-atom` decodes the leaves: its own walk loads all sample tables, and refuses
//! a whole file for one box that a camera wrote oddly.

mod time;

use std::collections::BTreeMap;
use std::ops::Range;

use mp4_atom::{Atom, Mvhd, Tfdt, Tfhd, Trex, Trun, TrunSamples};
use strongroom_types::MediaType;
use strongroom_types::media_facts::Position;

use crate::Content;
use crate::content::codec_name_from_fourcc;
use crate::cover::Cover;
use crate::reader::{Reader, find_pattern_offsets, read_big_endian, units_to_ms};

const CHILDREN_MAX: usize = 1024;
/// Where the middle is skipped, the last fragments are looked for in so much of the end of a file.
const TAIL_BYTES: [u64; 2] = [1 << 20, 8 << 20];
/// Most edits of a track that are followed.
const EDITS_MAX: u64 = 16;

/// A box. Its end is the one that it claims, and may lie behind that of the file.
#[derive(Clone, Copy)]
struct Span {
    kind: [u8; 4],
    body: u64,
    end: u64,
}

/// The parameters that measure a track's fragments.
#[derive(Clone, Copy, Default)]
struct Track {
    units_per_second: u64,
    sample_units: u32,
    /// Where its samples begin and end, as far as they were read.
    from: Option<u64>,
    to: u64,
}

pub(crate) fn has_signature(head: &[u8]) -> bool {
    matches!(head.get(4..8), Some(b"ftyp" | b"moov" | b"mdat" | b"wide"))
}

pub(crate) fn read_content_facts(head: &[u8], reader: &mut Reader<'_, '_>, content: &mut Content) -> Option<()> {
    let brand = if head[4] == b'f' { head.get(8..12) } else { None };
    content.container = if brand.is_none_or(|brand| brand == b"qt  ") { "mov" } else { "mp4" }.to_owned();
    let mut at = 0;
    let mut moov = None;
    let mut meta = None;
    let mut first_fragment = None;
    while let Some(span) = read_box_header(reader, at) {
        match &span.kind {
            b"moov" if moov.is_none() => moov = Some(span),
            b"meta" => meta = Some(span),
            b"moof" => {
                first_fragment = Some(at);
                break;
            }
            _ => {}
        }
        content.is_unfinished |= span.end > reader.size_bytes && matches!(&span.kind, b"moov" | b"mdat");
        at = span.end;
    }
    content.is_unfinished |= moov.is_none();
    let inside = child_boxes(reader, moov?);
    let header: Mvhd = decode_leaf_box(reader, &inside)?;
    content.start = time::read_recording_time(reader, header.creation_time, &inside, meta);
    content.position = read_gps_position(reader, &inside);

    let mut tracks = BTreeMap::new();
    let mut cover = Cover::default();
    for trak in inside.iter().filter(|span| &span.kind == b"trak") {
        content.timecode_ms = content.timecode_ms.or_else(|| time::timecode_ms(reader, *trak));
        let Some((id, track)) = read_and_add_track(reader, *trak, content) else { continue };
        add_sample_times(reader, *trak, [header.timescale.into(), track.units_per_second], &mut cover);
        tracks.insert(id, track);
    }
    if let Some(first) = first_fragment {
        for span in child_boxes_at_path(reader, &inside, &[b"mvex"]) {
            if let Some(defaults) = decode_leaf_box::<Trex>(reader, &[span]) {
                tracks
                    .entry(defaults.track_id)
                    .and_modify(|track| track.sample_units = defaults.default_sample_duration);
            }
        }
        let rest = skip_to_last_fragments(reader, first, &mut tracks);
        content.is_unfinished |=
            add_fragments_and_detect_cut(reader, rest.unwrap_or(first)..u64::MAX, &mut tracks, &mut cover);
        let from = tracks.values().filter_map(|track| units_to_ms(track.from?, track.units_per_second)).min()?;
        let to = tracks.values().filter_map(|track| units_to_ms(track.to, track.units_per_second)).max()?;
        content.length_ms = to.checked_sub(from);
        content.may_hide_pauses = rest.is_some();
        if rest.is_none() {
            cover.write_pauses_to_content(content, from, true);
        }
    } else if !content.is_unfinished && header.duration != u64::from(u32::MAX) {
        content.length_ms = units_to_ms(header.duration, header.timescale.into());
        let origin = cover.subtract_lead_from_length(content);
        cover.write_pauses_to_content(content, origin, true);
    }
    Some(())
}

/// Notes a track of film or sound, and answers its id.
fn read_and_add_track(reader: &mut Reader<'_, '_>, trak: Span, content: &mut Content) -> Option<(u32, Track)> {
    let inside = child_boxes(reader, trak);
    let media = child_boxes_at_path(reader, &inside, &[b"mdia"]);
    let media_type = match read_box_body(reader, &media, b"hdlr", 12)?.get(8..)? {
        b"vide" => MediaType::Video,
        b"soun" => MediaType::Audio,
        _ => return None,
    };
    let tables = child_boxes_at_path(reader, &media, &[b"minf", b"stbl"]);
    let entry = read_box_body(reader, &tables, b"stsd", 512).unwrap_or_default();
    // Both headers begin with a version, on which the width of their times depends.
    let after_times = |bytes: &[u8]| if bytes.first() == Some(&1) { (20, 8) } else { (12, 4) };
    let id = read_box_body(reader, &inside, b"tkhd", 24)
        .and_then(|header| read_big_endian(&header, after_times(&header).0, 4));
    content.add_track(media_type, &parse_codec_name(&entry).unwrap_or_default(), id);
    if let (MediaType::Video, Some(width), Some(height)) =
        (media_type, read_big_endian(&entry, 40, 2), read_big_endian(&entry, 42, 2))
    {
        content.set_picture_size_once(width, height);
    }
    content.is_unfinished |= last_chunk_offset(reader, &tables).is_some_and(|offset| offset >= reader.size_bytes);

    let id = u32::try_from(id?).ok()?;
    let timing = read_box_body(reader, &media, b"mdhd", 32)?;
    let (at, width) = after_times(&timing);
    let has_samples = last_chunk_offset(reader, &tables).is_some();
    let to = if has_samples { read_big_endian(&timing, at + 4, width).unwrap_or(0) } else { 0 };
    Some((
        id,
        Track {
            units_per_second: read_big_endian(&timing, at, 4)?,
            sample_units: 0,
            from: has_samples.then_some(0),
            to,
        },
    ))
}

/// `mp4a` and `mp4v` name their codec in a descriptor.
fn parse_codec_name(entry: &[u8]) -> Option<String> {
    let letters = entry.get(12..16)?;
    let Some(esds) = find_pattern_offsets(entry, b"esds").next() else { return Some(codec_name_from_fourcc(letters)) };
    // Each descriptor is a tag and a length of up to four bytes. The second begins with the object type.
    let behind_length = |at: usize| Some(at + 2 + entry.get(at + 1..)?.iter().take(4).position(|byte| *byte < 0x80)?);
    let name = match entry.get(behind_length(behind_length(esds + 8)? + 3)?)? {
        0x40 | 0x66..=0x68 => "aac",
        0x69 | 0x6b => "mp3",
        0x20 => "mpeg4",
        0x6c => "mjpeg",
        _ => "",
    };
    Some(name.to_owned())
}

/// The offset of a track's last chunk; none where the track has no samples outside fragments.
fn last_chunk_offset(reader: &mut Reader<'_, '_>, tables: &[Span]) -> Option<u64> {
    let span = tables.iter().find(|span| matches!(&span.kind, b"stco" | b"co64"))?;
    let width = if &span.kind == b"stco" { 4 } else { 8 };
    let last = read_big_endian(&reader.read(span.body, 8)?, 4, 4)?.checked_sub(1)?;
    read_big_endian(&reader.read(span.body + 8 + last * width as u64, 8)?, 0, width)
}

/// Adds the samples that a track has outside fragments, at the times where its edit list shows them.
fn add_sample_times(
    reader: &mut Reader<'_, '_>,
    trak: Span,
    [of_film, of_track]: [u64; 2],
    cover: &mut Cover,
) -> Option<()> {
    let inside = child_boxes(reader, trak);
    let tables = child_boxes_at_path(reader, &inside, &[b"mdia", b"minf", b"stbl"]);
    let times = tables.iter().find(|span| &span.kind == b"stts")?;
    let mut own = Cover::default();
    let mut time = 0;
    let table_bytes = 8 * read_big_endian(&reader.read(times.body, 8)?, 4, 4)?;
    reader.for_each_entry(times.body + 8..times.end.min(times.body + 8 + table_bytes), 8, |entry| {
        let [count, each] = [0, 4].map(|at| read_big_endian(entry, at, 4).unwrap_or(0));
        own.add_samples(&mut time, of_track, count, each);
    })?;

    let edits = child_boxes_at_path(reader, &inside, &[b"edts"]);
    let list = read_box_body(reader, &edits, b"elst", 8 + 20 * EDITS_MAX).unwrap_or_default();
    if !(1..=EDITS_MAX).contains(&read_big_endian(&list, 4, 4).unwrap_or(0)) {
        return own.spans.iter().try_for_each(|(from, to)| cover.add_span(*from, *to));
    }
    let width = if list[0] == 1 { 8 } else { 4 };
    let mut shown_at = 0_u64;
    for edit in list[8..].chunks_exact(2 * width + 4) {
        let lasts = units_to_ms(read_big_endian(edit, 0, width)?, of_film)?;
        // An edit that begins at -1 shows nothing, and one without a length shows all the rest.
        if edit[width] < 0x80 {
            let begins = units_to_ms(read_big_endian(edit, width, width)?, of_track)?;
            let ends = if lasts == 0 { u64::MAX } else { begins.saturating_add(lasts) };
            let shown = |at: u64| shown_at.saturating_add(at.clamp(begins, ends) - begins);
            let mut spans = own.spans.iter().filter(|(from, to)| *from < ends && *to >= begins);
            spans.try_for_each(|(from, to)| cover.add_span(shown(*from), shown(*to)))?;
        }
        shown_at = shown_at.saturating_add(lasts);
    }
    Some(())
}

/// Adds the first fragment and answers where the last few begin, if the reader asks for that and they state their times.
fn skip_to_last_fragments(reader: &mut Reader<'_, '_>, first: u64, tracks: &mut BTreeMap<u32, Track>) -> Option<u64> {
    let moof = read_box_header(reader, first)?;
    if !reader.skips_middle {
        return None;
    }
    let inside = child_boxes(reader, moof);
    let runs = child_boxes_at_path(reader, &inside, &[b"traf"]);
    decode_leaf_box::<Tfdt>(reader, &runs)?;
    let last = TAIL_BYTES.into_iter().find_map(|bytes| {
        let from = reader.size_bytes.checked_sub(bytes).filter(|from| *from > first)?;
        let tail = reader.read(from, bytes)?;
        let found: Vec<_> = find_pattern_offsets(&tail, b"moof\0\0\0\x10mfhd").collect();
        // The last may be cut, and film and sound may have fragments of their own.
        (from + *found.iter().rev().nth(2)? as u64).checked_sub(4)
    })?;
    add_fragments_and_detect_cut(reader, first..first + 1, tracks, &mut Cover::default());
    Some(last)
}

/// Adds each fragment to its tracks once its data is there. Answers whether the last one is cut or damaged.
fn add_fragments_and_detect_cut(
    reader: &mut Reader<'_, '_>,
    within: Range<u64>,
    tracks: &mut BTreeMap<u32, Track>,
    cover: &mut Cover,
) -> bool {
    let mut at = within.start;
    let mut waiting = None;
    let mut is_closed = false;
    while let Some(span) = read_box_header(reader, at)
        && (at < within.end || waiting.is_some())
    {
        if span.kind == [0; 4] {
            return !is_closed;
        }
        // Behind the index of the fragments, zeros are reserved room and no damage.
        is_closed = &span.kind == b"mfra" || (is_closed && &span.kind != b"moof");
        if span.end > reader.size_bytes {
            return waiting.is_some() || matches!(&span.kind, b"moof" | b"mdat");
        }
        if &span.kind == b"moof" {
            waiting = Some(span);
        } else if let Some(moof) = waiting.take_if(|_| &span.kind == b"mdat") {
            for traf in child_boxes(reader, moof).into_iter().filter(|span| &span.kind == b"traf") {
                add_track_run_times(reader, traf, tracks, cover);
            }
        }
        at = span.end;
    }
    waiting.is_some()
}

fn add_track_run_times(
    reader: &mut Reader<'_, '_>,
    traf: Span,
    tracks: &mut BTreeMap<u32, Track>,
    cover: &mut Cover,
) -> Option<()> {
    let inside = child_boxes(reader, traf);
    let header: Tfhd = decode_leaf_box(reader, &inside)?;
    let track = tracks.get_mut(&header.track_id)?;
    let usual = header.default_sample_duration.unwrap_or(track.sample_units);
    track.to = decode_leaf_box::<Tfdt>(reader, &inside).map_or(track.to, |time| time.base_media_decode_time);
    track.from.get_or_insert(track.to);
    let mut add = |count: u32, each: u32| {
        cover.add_samples(&mut track.to, track.units_per_second, count.into(), each.into());
    };
    for span in inside {
        match decode_leaf_box::<Trun>(reader, &[span]).map(|run| run.samples) {
            Some(TrunSamples::Inherited { count, .. }) => add(count, usual),
            Some(TrunSamples::Explicit(samples)) => {
                samples.iter().for_each(|one| add(1, one.duration.unwrap_or(usual)))
            }
            None => {}
        }
    }
    Some(())
}

/// From `©xyz`, in ISO 6709 such as `+31.8081+121.6570/`, or from 3GPP's `loci`.
fn read_gps_position(reader: &mut Reader<'_, '_>, moov: &[Span]) -> Option<Position> {
    let inside = child_boxes_at_path(reader, moov, &[b"udta"]);
    if let Some(bytes) = read_box_body(reader, &inside, b"\xa9xyz", 64) {
        let text = std::str::from_utf8(bytes.get(4..)?).ok()?;
        let signs: Vec<_> = text.match_indices(['+', '-', '/']).map(|(at, _)| at).collect();
        let degrees = |part: usize| {
            let (whole, fraction) = text.get(*signs.get(part)?..*signs.get(part + 1)?)?.split_once('.')?;
            format!("{whole}{fraction:0<6.6}").parse().ok()
        };
        return Position::new(degrees(0)?, degrees(1)?);
    }
    let bytes = read_box_body(reader, &inside, b"loci", 256)?;
    let at = 8 + bytes.get(6..)?.iter().position(|byte| *byte == 0)?;
    let degrees =
        |at| Some(i64::from(u32::try_from(read_big_endian(&bytes, at, 4)?).ok()?.cast_signed()) * 1_000_000 / 65_536);
    Position::new(degrees(at + 4)?, degrees(at)?)
}

fn read_box_header(reader: &mut Reader<'_, '_>, at: u64) -> Option<Span> {
    let head = reader.read(at, 16)?;
    let (head_bytes, size) = match read_big_endian(&head, 0, 4)? {
        0 => (8, reader.size_bytes - at),
        1 => (16, read_big_endian(&head, 8, 8)?),
        size => (8, size),
    };
    let kind = *head.get(4..)?.first_chunk()?;
    (size >= head_bytes).then(|| Span { kind, body: at + head_bytes, end: at.saturating_add(size) })
}

fn child_boxes(reader: &mut Reader<'_, '_>, parent: Span) -> Vec<Span> {
    let mut at = parent.body;
    let mut found = Vec::new();
    while at < parent.end && found.len() < CHILDREN_MAX {
        let Some(span) = read_box_header(reader, at) else { break };
        at = span.end;
        found.push(span);
    }
    found
}

/// The boxes at the end of a path that starts among these.
fn child_boxes_at_path(reader: &mut Reader<'_, '_>, spans: &[Span], path: &[&[u8; 4]]) -> Vec<Span> {
    path.iter().fold(spans.to_vec(), |spans, kind| {
        spans.iter().find(|span| &span.kind == *kind).map(|span| child_boxes(reader, *span)).unwrap_or_default()
    })
}

/// The beginning of the first box of a kind.
fn read_box_body(reader: &mut Reader<'_, '_>, spans: &[Span], kind: &[u8; 4], bytes_max: u64) -> Option<Vec<u8>> {
    let span = spans.iter().find(|span| &span.kind == kind)?;
    reader.read(span.body, (span.end - span.body).min(bytes_max))
}

fn decode_leaf_box<T: Atom>(reader: &mut Reader<'_, '_>, spans: &[Span]) -> Option<T> {
    T::decode_body(&mut read_box_body(reader, spans, &T::KIND.into(), 1 << 20)?.as_slice()).ok()
}
