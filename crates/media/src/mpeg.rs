//! MPEG transport and program streams.

pub(crate) mod late;

use h264_reader::nal::sps::SeqParameterSet;
use h264_reader::rbsp::{self, BitReader};
use strongroom_types::MediaType::{self, Audio, Video};

use crate::reader::{Reader, find_pattern_offsets, read_big_endian};
use crate::timeline::{self, Moment};
use crate::{Content, EmbeddedTime, stamp};

const PACKET_BYTES: usize = 188;
/// Timestamps have 33 bits, and wrap after 26.5 hours.
const WRAP: u64 = 1 << 33;
const STREAMS_MAX: usize = 64;
/// The notes of a picture lie in so many of its packets.
const NOTES_PACKETS: usize = 16;
/// The stream id of private data.
const PRIVATE: u8 = 0xbd;
/// Added to the types from 0x80 on in AVCHD and on Blu-ray, where they mean something else: 0x90 is a subtitle.
const BLU_RAY: u16 = 0x100;

/// The types in a program map. 0x80 and those from 0x90 to 0x9b are of GB/T 28181.
const TYPES: [(u16, MediaType, &str); 23] = [
    (0x01, Video, "mpeg2video"),
    (0x02, Video, "mpeg2video"),
    (0x0f, Audio, "aac"),
    (0x10, Video, "mpeg4"),
    (0x11, Audio, "aac_latm"),
    (0x1b, Video, "h264"),
    (0x24, Video, "hevc"),
    (0x42, Video, "cavs"),
    (0x80, Video, "svac"),
    (0x81, Audio, "ac3"),
    (0x87, Audio, "eac3"),
    (0x90, Audio, "pcm_alaw"),
    (0x91, Audio, "pcm_mulaw"),
    (0x92, Audio, "g7221"),
    (0x93, Audio, "g723_1"),
    (0x99, Audio, "g729"),
    (0x9b, Audio, "svac"),
    (0xd2, Video, "avs2"),
    (0xd4, Video, "avs3"),
    (BLU_RAY + 0x80, Audio, "pcm_bluray"),
    (BLU_RAY + 0x81, Audio, "ac3"),
    (BLU_RAY + 0x82, Audio, "dts"),
    (BLU_RAY + 0x84, Audio, "eac3"),
];

/// Streams and their types, in the order of their map.
type Types = Vec<(u64, u16)>;

/// The beginning of a packet of one stream.
struct Packet<'a> {
    /// The PID, or the stream id in a program stream.
    stream: u64,
    /// The stream id, which says whether it is picture, sound or something else.
    id: u8,
    /// When it is shown.
    ticks: Option<u64>,
    /// When it is decoded, if that is earlier.
    decode_ticks: Option<u64>,
    payload: &'a [u8],
}

pub(crate) fn has_signature(head: &[u8]) -> bool {
    // One make puts a header of its own before the stream.
    let is_program = [0, 40].iter().any(|at| head.get(*at..).is_some_and(|rest| rest.starts_with(b"\0\0\x01\xba")));
    is_program || transport_packet_size(head).is_some()
}

pub(crate) fn read_content_facts(head: &[u8], reader: &mut Reader<'_, '_>, content: &mut Content) -> Option<()> {
    let stride = transport_packet_size(head);
    content.container = if stride.is_some() { "mpegts" } else { "mpeg" }.to_owned();
    content.is_unfinished = stride.and_then(|stride| is_last_packet_truncated(reader, stride)).unwrap_or(false);

    let mut types = Types::new();
    timeline::build_by_sampling_stream(reader, WRAP, &mut |offset, bytes| {
        let (mut packets, listed) = parse_packets(bytes, stride);
        add_stream_types(&mut types, listed);
        if offset == 0 {
            content.start = stride.map_or_else(
                || hikvision_recording_time(bytes),
                |stride| avchd_recording_time(bytes, stride, &packets),
            );
        }
        let moments = packets.iter().filter_map(Packet::timestamps).collect();
        // A later part may begin at bytes that only look like a packet.
        packets.retain(|packet| offset == 0 || types.iter().any(|(stream, _)| *stream == packet.stream));
        add_new_tracks(&packets, &types, stride.is_some(), content);
        moments
    })?
    .write_length_and_pauses(content)
}

impl Packet<'_> {
    fn is_video(&self) -> bool {
        (0xe0..=0xef).contains(&self.id)
    }

    fn timestamps(&self) -> Option<Moment> {
        let stream = self.stream;
        let is_video = self.is_video();
        let ticks = self.ticks?;
        Some(Moment { stream, is_video, ticks, decode_ticks: self.decode_ticks.unwrap_or(ticks) })
    }
}

/// The size of the packets of a transport stream; None for another file. Camcorders put four bytes before each packet.
fn transport_packet_size(head: &[u8]) -> Option<usize> {
    [PACKET_BYTES, PACKET_BYTES + 4].into_iter().find(|stride| has_sync_bytes_at(head, stride - PACKET_BYTES, *stride))
}

fn parse_packets(bytes: &[u8], stride: Option<usize>) -> (Vec<Packet<'_>>, Types) {
    stride.map_or_else(|| parse_program_packets(bytes), |stride| parse_transport_packets(bytes, stride))
}

/// The first map that names a stream counts.
fn add_stream_types(types: &mut Types, listed: Types) {
    for (stream, stream_type) in listed {
        if types.len() < STREAMS_MAX && types.iter().all(|(other, _)| *other != stream) {
            types.push((stream, stream_type));
        }
    }
}

/// Whether the last packet is cut. Other bytes behind a whole one are a dashcam's positions, or reserved room.
fn is_last_packet_truncated(reader: &mut Reader<'_, '_>, stride: usize) -> Option<bool> {
    let rest = reader.size_bytes % stride as u64;
    let before = 3 * stride as u64;
    let tail = reader.read(reader.size_bytes.checked_sub(before + rest)?, before + rest)?;
    Some(rest > 0 && tail.iter().skip(stride - PACKET_BYTES).step_by(stride).all(|byte| *byte == 0x47))
}

/// Notes the tracks that are new in a part. As in ffmpeg, the map of a transport stream makes a track even without packets.
fn add_new_tracks(packets: &[Packet<'_>], types: &Types, is_transport: bool, content: &mut Content) {
    let mut streams = if is_transport { types.iter().map(|(stream, _)| *stream).collect() } else { Vec::new() };
    for packet in packets {
        if !streams.contains(&packet.stream) && streams.len() < STREAMS_MAX {
            streams.push(packet.stream);
        }
    }
    for stream in streams {
        let mut of_it = packets.iter().filter(|packet| packet.stream == stream).peekable();
        let stream_type = types.iter().find(|(other, _)| *other == stream).map(|(_, stream_type)| *stream_type);
        let is_new = content.tracks.iter().all(|track| track.id != Some(stream));
        let Some((media_type, codec)) = identify_type_and_codec(stream_type, of_it.peek().copied()) else {
            continue;
        };
        if !is_new {
            continue;
        }
        content.add_track(media_type, codec, Some(stream));
        if let Some((width, height)) = of_it.find_map(|packet| picture_size(packet.payload, codec)) {
            content.set_picture_size_once(width, height);
        }
    }
}

/// By the stream's type in the program map, or else by how it begins.
fn identify_type_and_codec(stream_type: Option<u16>, first: Option<&Packet<'_>>) -> Option<(MediaType, &'static str)> {
    let (id, payload) = first.map_or((0, &[][..]), |packet| (packet.id, packet.payload));
    let is_video = first.is_some_and(Packet::is_video);
    // Remuxed Blu-ray keeps its types and loses its name, so the packets have to agree.
    let named = TYPES.iter().find(|(number, media_type, _)| {
        Some(*number) == stream_type && (first.is_none() || is_video == (*media_type == Video))
    });
    if let Some((_, media_type, codec)) = named {
        return Some((*media_type, codec));
    }
    let first_unit = find_pattern_offsets(payload, b"\0\0\x01").next().and_then(|at| payload.get(at + 3));
    Some(match (id, first_unit, payload) {
        (_, Some(0xb3), _) if is_video => (Video, "mpeg2video"),
        (_, Some(0x09 | 0x27 | 0x67), _) if is_video => (Video, "h264"),
        (_, Some(0x40 | 0x46), _) if is_video => (Video, "hevc"),
        _ if is_video => (Video, ""),
        (.., [0xff, 0xf0 | 0xf1 | 0xf8 | 0xf9, ..]) if id != PRIVATE => (Audio, "aac"),
        (.., [0xff, 0xf4 | 0xf5 | 0xfc | 0xfd, ..]) => (Audio, "mp2"),
        (.., [0xff, 0xe2 | 0xe3 | 0xf2 | 0xf3 | 0xfa | 0xfb, ..]) => (Audio, "mp3"),
        (PRIVATE, _, [0x0b, 0x77, _, _, _, 0x58..=0x87, ..]) => (Audio, "eac3"),
        (PRIVATE, _, [0x0b, 0x77, ..] | [0x80..=0x87, _, _, _, 0x0b, 0x77, ..]) => (Audio, "ac3"),
        (PRIVATE, _, [0x7f, 0xe0..=0xff, ..]) if stream_type == Some(6) => (Audio, "opus"),
        (PRIVATE, _, [0xa0..=0xa7, _, _, _, _, _, 0x80, ..]) if stream_type.is_none() => (Audio, "pcm_dvd"),
        (0xc0..=0xdf, ..) => (Audio, ""),
        _ if matches!(stream_type, Some(3 | 4)) => (Audio, ""),
        _ => return None,
    })
}

fn picture_size(payload: &[u8], codec: &str) -> Option<(u64, u64)> {
    find_pattern_offsets(payload, b"\0\0\x01").take(8).find_map(|at| match (codec, &payload[at + 3..]) {
        ("mpeg2video", unit @ [0xb3, ..]) => read_big_endian(unit, 1, 3).map(|size| (size >> 12, size & 0xfff)),
        ("h264", unit @ [kind, ..]) if kind & 0x1f == 7 => {
            let end = find_pattern_offsets(unit, b"\0\0\x01").next().unwrap_or(unit.len());
            let unit = rbsp::decode_nal(&unit[..=unit[..end].iter().rposition(|byte| *byte != 0)?]).ok()?;
            let (width, height) = SeqParameterSet::from_bits(BitReader::new(&*unit)).ok()?.pixel_dimensions().ok()?;
            Some((width.into(), height.into()))
        }
        _ => None,
    })
}

/// From a descriptor in the first map, if that comes before all pictures. It does not say in which zone it is.
fn hikvision_recording_time(bytes: &[u8]) -> Option<EmbeddedTime> {
    let head = &bytes[..find_pattern_offsets(bytes, b"\0\0\x01\xe0").next()?];
    let map = &head[find_pattern_offsets(head, b"\0\0\x01\xbc").next()?..];
    let bits = read_big_endian(map, find_pattern_offsets(map, b"\x40\x0eHK").next()? + 6, 6)?;
    stamp::parse_bit_packed_time(bits >> 14).map(|at| EmbeddedTime::NominalUtc(at.plus_ms(stamp::CHINA_MS)))
}

/// From the camcorder's notes in the first picture: packs of a tag and four bytes, with a zone and decimal digits.
fn avchd_recording_time(bytes: &[u8], stride: usize, packets: &[Packet<'_>]) -> Option<EmbeddedTime> {
    let pid = packets.iter().find(|packet| packet.is_video())?.stream;
    let payloads = transport_payloads(bytes, stride).filter(|(other, ..)| *other == pid).take(NOTES_PACKETS);
    let picture: Vec<u8> = payloads.flat_map(|(.., payload)| payload).copied().collect();
    let notes = &picture[find_pattern_offsets(&picture, b"\x9a\x66MDPM").next()? + 6..];
    // H.264 puts a 3 behind two zeros.
    let plain = (0..notes.len()).filter(|at| !notes[..=*at].ends_with(b"\0\0\x03")).map(|at| notes[at]);
    let notes: Vec<u8> = plain.collect();
    let (count, packs) = notes.split_first()?;
    let at = packs.chunks(5).take((*count).into()).position(|pack| pack[0] == 0x18)?;
    let [_, zone, century, year, month, 0x19, day, hour, minute, second, ..] = packs[5 * at..] else { return None };
    let time = format!("{century:02x}{year:02x}-{month:02x}-{day:02x}T{hour:02x}:{minute:02x}:{second:02x}");
    let offset = format!("{}{:02}:{}0", if zone & 0x20 == 0 { '+' } else { '-' }, zone >> 1 & 15, (zone & 1) * 3);
    // With summer time, it is open whether the offset includes it. An unknown zone has that bit too.
    stamp::parse_iso((if zone & 0x40 == 0 { time + &offset } else { time }).as_bytes())
}

fn has_sync_bytes_at(bytes: &[u8], at: usize, stride: usize) -> bool {
    (0..5).all(|packet| bytes.get(at + packet * stride) == Some(&0x47))
}

/// The packets of a part of a transport stream, and the types that its program maps give the streams.
fn parse_transport_packets(bytes: &[u8], stride: usize) -> (Vec<Packet<'_>>, Types) {
    let mut packets = Vec::new();
    let mut types = Types::new();
    for (pid, _, payload) in transport_payloads(bytes, stride).filter(|(_, is_beginning, _)| *is_beginning) {
        if let [0, 2, ..] = payload {
            types.extend(parse_program_map(&payload[1..]).unwrap_or_default());
        }
        packets.extend(parse_pes(payload, Some(pid)));
    }
    (packets, types)
}

/// Of each undamaged packet: its PID, whether a section or a frame begins in it, and what it carries.
fn transport_payloads(bytes: &[u8], stride: usize) -> impl Iterator<Item = (u64, bool, &[u8])> {
    let first = (0..stride).find(|at| has_sync_bytes_at(bytes, *at, stride)).unwrap_or(bytes.len());
    bytes[first..].chunks(stride).filter_map(<[u8]>::first_chunk::<PACKET_BYTES>).filter_map(|packet| {
        let skipped = if packet[3] & 0x20 == 0 { 4 } else { 5 + usize::from(packet[4]) };
        let payload = packet.get(skipped..)?;
        let is_damaged = packet[0] != 0x47 || packet[1] & 0x80 != 0;
        if is_damaged {
            return None;
        }
        Some((read_big_endian(packet, 1, 2)? & 0x1fff, packet[1] & 0x40 != 0, payload))
    })
}

fn parse_program_map(section: &[u8]) -> Option<Types> {
    let length = |at| usize::try_from(read_big_endian(section, at, 2)? & 0xfff).ok();
    let mut at = 12 + length(10)?;
    let end = length(1)?.checked_sub(1)?;
    let mut types = Vec::new();
    let is_blu_ray = find_pattern_offsets(section.get(12..at)?, b"HDMV").next().is_some();
    while at < end {
        let stream_type = u16::from(*section.get(at)?);
        let added = if is_blu_ray && stream_type >= 0x80 { BLU_RAY } else { 0 };
        types.push((read_big_endian(section, at + 1, 2)? & 0x1fff, stream_type + added));
        at += 5 + length(at + 3)?;
    }
    Some(types)
}

/// The same of a program stream. Sound can look like the start of a packet, so each is passed over as a whole.
fn parse_program_packets(bytes: &[u8]) -> (Vec<Packet<'_>>, Types) {
    let mut packets = Vec::new();
    let mut types = Types::new();
    let mut at = find_pattern_offsets(bytes, b"\0\0\x01\xba").next().unwrap_or(bytes.len());
    while let Some(found) = bytes.get(at..).and_then(|rest| find_pattern_offsets(rest, b"\0\0\x01").next()) {
        let rest = &bytes[at + found..];
        let length = match read_big_endian(rest, 4, 2) {
            Some(length) if rest[3] > 0xba => usize::try_from(length + 6).ok(),
            _ => None,
        };
        let packet = &rest[..length.unwrap_or(3).min(rest.len())];
        if packet.get(3) == Some(&0xbc) {
            types.extend(parse_stream_map(packet).unwrap_or_default());
        }
        packets.extend(parse_pes(packet, None));
        at += found + packet.len();
    }
    (packets, types)
}

fn parse_stream_map(packet: &[u8]) -> Option<Types> {
    let length = |at| usize::try_from(read_big_endian(packet, at, 2)?).ok();
    let mut at = 12 + length(8)?;
    let mut types = Vec::new();
    let end = at + length(at - 2)?;
    while at < end {
        types.push((read_big_endian(packet, at + 1, 1)?, u16::from(*packet.get(at)?)));
        at += 4 + length(at + 2)?;
    }
    Some(types)
}

/// A packet of film or sound. In a transport stream, AC-3 comes as private data or with the id 0xfd.
fn parse_pes(bytes: &[u8], pid: Option<u64>) -> Option<Packet<'_>> {
    let [0, 0, 1, id @ (PRIVATE | 0xc0..=0xef | 0xfd), _, _, header @ ..] = bytes else { return None };
    let (stamp, payload) = if header.first()? & 0xc0 == 0x80 {
        let stamp = match header.get(3..) {
            Some(stamp) if header[1] & 0x80 != 0 => Some(stamp),
            _ => None,
        };
        (stamp, header.get(3 + usize::from(*header.get(2)?)..)?)
    } else {
        // MPEG-1 has stuffing and the size of a buffer before its timestamps.
        let rest = &header[header.iter().position(|byte| *byte != 0xff)?..];
        let rest = if rest[0] & 0xc0 == 0x40 { rest.get(2..)? } else { rest };
        match rest.first()? >> 4 {
            2 => (Some(rest), rest.get(5..)?),
            3 => (Some(rest), rest.get(10..)?),
            _ => (None, &rest[1..]),
        }
    };
    let ticks_at = |at| {
        let bits = read_big_endian(stamp?, at, 5)?;
        Some((bits >> 3 & 0x1_c000_0000) | (bits >> 2 & 0x3fff_8000) | (bits >> 1 & 0x7fff))
    };
    let ticks = ticks_at(0);
    let has_two = stamp.and_then(<[u8]>::first).is_some_and(|byte| byte >> 4 == 3);
    // Makers stamp their private data by clocks of their own.
    let is_timed = *id != PRIVATE || payload.starts_with(b"\x0b\x77");
    Some(Packet {
        stream: pid.unwrap_or_else(|| (*id).into()),
        id: *id,
        ticks: if is_timed { ticks } else { None },
        decode_ticks: if has_two { ticks_at(5) } else { None },
        payload,
    })
}
