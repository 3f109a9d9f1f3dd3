//! Dahua's `.dav`. Each frame has the recorder's local date in seconds, and 16 bits of a clock in milliseconds.
//!
//! The dates measure the film. The clock adds fractions within each part that is read, so the length of a large file may
//! be a second off.

use strongroom_types::{MediaType, UnixMillis};

use crate::reader::{Reader, find_pattern_offsets, read_little_endian};
use crate::timeline::{self, Moment, TICKS_PER_SECOND};
use crate::{Content, EmbeddedTime, stamp};

const MAGIC: &[u8] = b"DHAV";
const HEADER_BYTES: usize = 24;
/// A frame ends with its magic in lower case and its size.
const FOOTER_BYTES: usize = 8;
/// No date comes near it.
const WRAP: u64 = 1 << 60;
const SOUND: u8 = 0xf0;
/// The recorder's own notes.
const NOTES: u8 = 0xf1;

struct Frame<'a> {
    kind: u8,
    date: UnixMillis,
    clock_ms: i64,
    extensions: &'a [u8],
    /// Where it ends in its part, as it claims.
    end: usize,
}

pub(crate) fn has_signature(head: &[u8]) -> bool {
    head.starts_with(MAGIC) || head.starts_with(b"DAHUA")
}

pub(crate) fn read_content_facts(_: &[u8], reader: &mut Reader<'_, '_>, content: &mut Content) -> Option<()> {
    content.container = "dhav".to_owned();
    content.media_type = Some(MediaType::Video);
    let mut last_offset = 0;
    timeline::build_by_sampling_stream(reader, WRAP, &mut |offset, bytes| {
        let mut frames = parse_frames(bytes);
        if offset >= last_offset {
            last_offset = offset;
            content.is_unfinished = frames.last().is_none_or(|last| is_last_frame_truncated(last, bytes));
        }
        frames.retain(|frame| frame.kind != NOTES);
        if offset == 0 {
            content.start = frames.first().map(|first| EmbeddedTime::Start(first.date));
        }
        frames.iter().for_each(|frame| add_track(frame, content));
        frame_timestamps(&frames)
    })?
    .write_length_and_pauses(content)
}

/// Whether the last frame lacks its end, or only the beginning of a header follows it.
fn is_last_frame_truncated(last: &Frame<'_>, bytes: &[u8]) -> bool {
    let Some((frame, rest)) = bytes.split_at_checked(last.end) else { return true };
    frame.ends_with(&[0; FOOTER_BYTES]) || (!rest.is_empty() && rest.iter().zip(MAGIC).all(|(one, other)| one == other))
}

fn parse_frames(bytes: &[u8]) -> Vec<Frame<'_>> {
    let mut frames = Vec::new();
    let mut at = 0;
    while let Some(found) = bytes.get(at..).and_then(|rest| find_pattern_offsets(rest, MAGIC).next()) {
        let frame = parse_frame_at(bytes, at + found);
        at = frame.as_ref().map_or(at + found + 1, |frame| frame.end);
        frames.extend(frame);
    }
    frames
}

fn parse_frame_at(bytes: &[u8], at: usize) -> Option<Frame<'_>> {
    let (header, rest) = bytes[at..].split_first_chunk::<HEADER_BYTES>()?;
    let size = usize::try_from(read_little_endian(header, 12, 4)?).ok().filter(|size| *size >= HEADER_BYTES)?;
    Some(Frame {
        kind: Some(header[4]).filter(|kind| matches!(*kind, SOUND | NOTES | 0xfb..=0xfd))?,
        date: stamp::parse_bit_packed_time(read_little_endian(header, 16, 4)?)?,
        clock_ms: i64::from(u16::from_le_bytes([header[20], header[21]])),
        extensions: rest.get(..header[22].into()).unwrap_or_default(),
        end: at.checked_add(size)?,
    })
}

/// Each stream follows its clock, and begins again at the date where that strays from it.
fn frame_timestamps(frames: &[Frame<'_>]) -> Vec<Moment> {
    let mut last = [None::<(i64, i64)>; 2];
    let moment = |frame: &Frame<'_>| {
        let is_video = frame.kind != SOUND;
        let last = &mut last[usize::from(is_video)];
        let by_clock = last.map(|(ms, clock_ms)| ms + (frame.clock_ms - clock_ms).rem_euclid(1 << 16));
        let ms = by_clock.filter(|ms| ms.abs_diff(frame.date.0) < 2000).unwrap_or(frame.date.0);
        *last = Some((ms, frame.clock_ms));
        let ticks = ms.unsigned_abs() * (TICKS_PER_SECOND / 1000);
        Moment { stream: is_video.into(), is_video, ticks, decode_ticks: ticks }
    };
    frames.iter().map(moment).collect()
}

/// Key frames and sound name their codec in extensions, whose width depends on their tag.
fn add_track(frame: &Frame<'_>, content: &mut Content) {
    let media_type = if frame.kind == SOUND { MediaType::Audio } else { MediaType::Video };
    if frame.kind == 0xfc || content.tracks.iter().any(|track| track.media_type == media_type) {
        return;
    }
    let mut rest = frame.extensions;
    let mut codec = "";
    while let Some(tag) = rest.first() {
        let width = if matches!(tag, 0x82 | 0x88 | 0x8c | 0x91..=0x93 | 0x95 | 0x9a | 0x9b | 0xb3) { 8 } else { 4 };
        let Some((extension, behind)) = rest.split_at_checked(width) else { break };
        match (media_type, extension) {
            (MediaType::Video, &[0x80, _, width, height]) => {
                content.set_picture_size_once(8 * u64::from(width), 8 * u64::from(height));
            }
            (MediaType::Video, [0x82, ..]) => {
                let [width, height] = [4, 6].map(|at| read_little_endian(extension, at, 2).unwrap_or(0));
                content.picture = None;
                content.set_picture_size_once(width, height);
            }
            (MediaType::Video, [0x81, _, number, _]) => codec = video_codec_name(*number),
            (MediaType::Audio, [0x83, _, number, _] | [0x8c, _, _, number, ..]) => codec = audio_codec_name(*number),
            _ => {}
        }
        rest = behind;
    }
    content.add_track(media_type, codec, None);
}

fn video_codec_name(number: u8) -> &'static str {
    match number {
        1 => "mpeg4",
        2 | 4 | 8 => "h264",
        3 => "mjpeg",
        12 => "hevc",
        _ => "",
    }
}

fn audio_codec_name(number: u8) -> &'static str {
    match number {
        0x07 | 0x0c | 0x10 => "pcm",
        0x0a | 0x16 => "pcm_mulaw",
        0x0d => "adpcm",
        0x0e => "pcm_alaw",
        0x1a => "aac",
        0x1f => "mp2",
        0x21 => "mp3",
        _ => "",
    }
}
