//! Finds the tracks that begin late in an MPEG stream. It has no list of its tracks, so only reading on shows them.

use minicbor::{Decode, Encode};

use super::{
    Packet, STREAMS_MAX, Types, WRAP, add_stream_types, identify_type_and_codec, parse_packets, transport_packet_size,
};
use crate::Track;
use crate::reader::{find_pattern_offsets, units_to_ms};
use crate::timeline::TICKS_PER_SECOND;

/// A player looks for tracks in the first five seconds. This leaves room for the order in which they are stored.
const EARLY_TICKS: u64 = 3 * TICKS_PER_SECOND;
/// Of a track's first packet, enough to tell its codec.
const PAYLOAD_BYTES_MAX: usize = 256;

/// The units with which a picture can be decoded: the parameter sets of H.264 and H.265, and MPEG-2's sequence header.
const HEADERS: [u8; 6] = [0x27, 0x47, 0x67, 0x40, 0x42, 0xb3];

/// A search through the parts of a stream, in order.
#[derive(Clone, Default, Encode, Decode)]
pub(crate) struct Search {
    #[n(0)]
    stride: Option<usize>,
    #[n(1)]
    types: Types,
    #[n(2)]
    first_ticks: Option<u64>,
    #[n(3)]
    read_bytes: u64,
    #[n(4)]
    awaits_header: bool,
    #[n(5)]
    begun: Vec<FirstPacket>,
}

/// A track that has no packet in the first part of its stream, or in the first seconds.
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub struct LateTrack {
    #[n(0)]
    pub track: Track,
    /// It has begun within so many bytes of the stream.
    #[n(1)]
    pub within_bytes: u64,
    /// None where it has no time, or the clock has jumped back.
    #[n(2)]
    pub begins_ms: Option<u64>,
    /// When its last packet so far begins.
    #[n(3)]
    pub last_ms: Option<u64>,
}

#[derive(Clone, Encode, Decode)]
struct FirstPacket {
    #[n(0)]
    stream: u64,
    #[n(1)]
    id: u8,
    #[n(2)]
    payload: Vec<u8>,
    #[n(3)]
    within_bytes: u64,
    #[n(4)]
    after_ticks: Option<u64>,
    /// The same of the track's latest packet.
    #[n(5)]
    last_ticks: Option<u64>,
    #[n(6)]
    is_late: bool,
}

impl Search {
    pub(crate) fn new(awaits_header: bool) -> Self {
        Self { awaits_header, ..Self::default() }
    }

    pub(crate) fn scan_part(&mut self, part: &[u8]) {
        let is_head = self.read_bytes == 0;
        if is_head {
            self.stride = transport_packet_size(part);
        }
        let (packets, listed) = parse_packets(part, self.stride);
        self.read_bytes += part.len() as u64;
        add_stream_types(&mut self.types, listed);
        for packet in packets {
            let Packet { stream, id, ticks, payload, .. } = packet;
            let has_header = || {
                find_pattern_offsets(payload, b"\0\0\x01")
                    .any(|at| payload.get(at + 3).is_some_and(|unit| HEADERS.contains(unit)))
            };
            self.first_ticks = self.first_ticks.or(ticks);
            let after_ticks = ticks.zip(self.first_ticks).map(|(ticks, first)| (ticks + WRAP - first) % WRAP);
            let after_ticks = after_ticks.filter(|after| *after < WRAP / 2);
            if let Some(first) = self.begun.iter_mut().find(|first| first.stream == stream) {
                first.last_ticks = first.last_ticks.max(after_ticks);
            } else if self.begun.len() < STREAMS_MAX && (!(self.awaits_header && packet.is_video()) || has_header()) {
                self.begun.push(FirstPacket {
                    stream,
                    id,
                    payload: payload[..payload.len().min(PAYLOAD_BYTES_MAX)].to_vec(),
                    within_bytes: self.read_bytes,
                    after_ticks,
                    last_ticks: after_ticks,
                    is_late: !is_head || after_ticks > Some(EARLY_TICKS),
                });
            }
        }
    }

    pub(crate) const fn scanned_byte_count(&self) -> u64 {
        self.read_bytes
    }

    /// Whether both a picture and a sound have begun.
    pub(crate) fn has_video_and_audio(&self) -> bool {
        let kinds: Vec<_> = self.tracks().map(|(_, track)| track.media_type).collect();
        kinds.iter().any(|kind| *kind != kinds[0])
    }

    pub(crate) fn late_tracks(&self) -> Vec<LateTrack> {
        let late = |(first, track): (&FirstPacket, Track)| {
            let [begins_ms, last_ms] =
                [first.after_ticks, first.last_ticks].map(|ticks| units_to_ms(ticks?, TICKS_PER_SECOND));
            first.is_late.then_some(LateTrack { track, within_bytes: first.within_bytes, begins_ms, last_ms })
        };
        self.tracks().filter_map(late).collect()
    }

    /// The codecs are told only now, because the map that names a track may come after its first packet.
    fn tracks(&self) -> impl Iterator<Item = (&FirstPacket, Track)> {
        self.begun.iter().filter_map(|first| {
            let FirstPacket { stream, id, ref payload, .. } = *first;
            let stream_type = self.types.iter().find(|(other, _)| *other == stream).map(|(_, mapped)| *mapped);
            let packet = Packet { stream, id, ticks: None, decode_ticks: None, payload };
            let (media_type, codec) = identify_type_and_codec(stream_type, Some(&packet))?;
            let codec = if codec.is_empty() { "unknown" } else { codec }.to_owned();
            Some((first, Track { media_type, codec, id: Some(stream) }))
        })
    }
}
