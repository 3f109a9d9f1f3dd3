//! MP3, AAC and AMR without a container. A header may be missing or describe a file that was cut since, so the length
//! is that of the frames that are there.

use strongroom_types::MediaType;

use crate::Content;
use crate::reader::{Reader, find_pattern_offsets, read_big_endian, units_to_ms};

const PART_BYTES: u64 = 1 << 20;
/// So many frames in a row are no accident.
const FRAMES_MIN: u64 = 4;
/// Tags at the end take less. Behind more, frames may go on, and the length is unknown.
const TRAILER_BYTES_MAX: u64 = 4096;

struct Frame {
    codec: &'static str,
    bytes: usize,
    samples: u64,
    samples_per_second: u64,
}

/// Reads the header of a frame.
type FrameOf = fn(&[u8]) -> Option<Frame>;

pub(crate) fn has_signature(head: &[u8]) -> bool {
    head.starts_with(b"#!AMR") || head.starts_with(b"ID3") || matches!(head, [0xff, 0xe0..=0xff, ..])
}

pub(crate) fn read_content_facts(head: &[u8], reader: &mut Reader<'_, '_>, content: &mut Content) -> Option<()> {
    let (container, mut at, frame_of): (_, u64, FrameOf) = if head.starts_with(b"#!AMR\n") {
        ("amr", 6, |bytes| parse_amr_frame(bytes, "amr_nb", [12, 13, 15, 17, 19, 20, 26, 31, 5, 0]))
    } else if head.starts_with(b"#!AMR-WB\n") {
        ("amr", 9, |bytes| parse_amr_frame(bytes, "amr_wb", [17, 23, 32, 36, 40, 46, 50, 58, 60, 5]))
    } else {
        let tag = head.strip_prefix(b"ID3").and_then(|tag| tag.get(3..7));
        let at = tag.map_or(0, |size| 10 + size.iter().fold(0, |sum, byte| sum << 7 | u64::from(byte & 0x7f)));
        if parse_adts_frame(&reader.read(at, 8)?).is_some() {
            ("aac", at, parse_adts_frame)
        } else {
            ("mp3", at, parse_mpeg_frame)
        }
    };
    let first = reader.read(at, 64)?;
    let Frame { codec, samples_per_second, .. } = frame_of(&first)?;
    // An encoder's table of contents poses as a frame.
    let is_table = container == "mp3"
        && [b"Xing", b"Info"].iter().any(|name| find_pattern_offsets(&first, *name).next().is_some());
    let mut frames = 0;
    let mut samples = 0;
    while let Some(part) = reader.read(at, PART_BYTES) {
        let mut within = 0;
        while let Some(frame) =
            part.get(within..).and_then(frame_of).filter(|frame| frame.samples_per_second == samples_per_second)
        {
            if at + (within + frame.bytes) as u64 > reader.size_bytes {
                content.is_unfinished = frames >= FRAMES_MIN;
                break;
            }
            samples += if frames == 0 && is_table { 0 } else { frame.samples };
            (frames, within) = (frames + 1, within + frame.bytes);
        }
        if within == 0 {
            break;
        }
        at += within as u64;
    }
    if frames < FRAMES_MIN && container != "amr" {
        return None;
    }
    content.container = container.to_owned();
    content.add_track(MediaType::Audio, codec, None);
    content.length_ms = match units_to_ms(samples, samples_per_second) {
        Some(length_ms) if reader.size_bytes - at <= TRAILER_BYTES_MAX => Some(length_ms),
        _ => None,
    };
    Some(())
}

fn parse_amr_frame(bytes: &[u8], codec: &'static str, sizes: [usize; 10]) -> Option<Frame> {
    let head = bytes.first().filter(|head| *head & 0x83 == 0)?;
    let size = sizes.get(usize::from(head >> 3)).copied().or_else(|| (head >> 3 >= 14).then_some(0))?;
    Some(Frame { codec, bytes: 1 + size, samples: 1, samples_per_second: 50 })
}

fn parse_adts_frame(bytes: &[u8]) -> Option<Frame> {
    const RATES: [u64; 13] =
        [96_000, 88_200, 64_000, 48_000, 44_100, 32_000, 24_000, 22_050, 16_000, 12_000, 11_025, 8000, 7350];
    let head = read_big_endian(bytes, 0, 7).filter(|head| head >> 40 & 0xfff6 == 0xfff0)?;
    let samples_per_second = *RATES.get(usize::try_from(head >> 34 & 0xf).ok()?)?;
    let bytes = usize::try_from(head >> 13 & 0x1fff).ok().filter(|bytes| *bytes >= 7)?;
    Some(Frame { codec: "aac", bytes, samples: 1024 * ((head & 3) + 1), samples_per_second })
}

fn parse_mpeg_frame(bytes: &[u8]) -> Option<Frame> {
    const LAYER_2: [u64; 14] = [32, 48, 56, 64, 80, 96, 112, 128, 160, 192, 224, 256, 320, 384];
    const LAYER_3: [u64; 14] = [32, 40, 48, 56, 64, 80, 96, 112, 128, 160, 192, 224, 256, 320];
    const LOW_RATES: [u64; 14] = [8, 16, 24, 32, 40, 48, 56, 64, 80, 96, 112, 128, 144, 160];
    let [0xff, kind @ 0xe0..=0xff, rates, ..] = *bytes else { return None };
    let (codec, kilobits, samples, divisor) = match (kind >> 3 & 3, kind >> 1 & 3) {
        (3, 1) => ("mp3", LAYER_3, 1152, 1),
        (2, 1) => ("mp3", LOW_RATES, 576, 2),
        (0, 1) => ("mp3", LOW_RATES, 576, 4),
        (3, 2) => ("mp2", LAYER_2, 1152, 1),
        (2, 2) => ("mp2", LOW_RATES, 1152, 2),
        _ => return None,
    };
    let samples_per_second = [44_100, 48_000, 32_000].get(usize::from(rates >> 2 & 3))? / divisor;
    let size = samples * 125 * kilobits.get(usize::from(rates >> 4).checked_sub(1)?)? / samples_per_second;
    Some(Frame { codec, bytes: usize::try_from(size).ok()? + usize::from(rates >> 1 & 1), samples, samples_per_second })
}
