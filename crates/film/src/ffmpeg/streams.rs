//! When a file has pictures, and where its key frames are.

use std::collections::BTreeMap;
use std::fs::File;
use std::ops::Range;
use std::path::Path;
use std::sync::Arc;

use strongroom_client::Failure;

use super::late::{self, SearchDepth};
use super::run::{Job, Micros};
use super::tracks::{self, Track, TrackChoice, Tracks};
use crate::player::LocalFile;

/// ffprobe's options for [`Packet::parse`].
pub(super) const PACKETS: &str = "-of csv=p=0 -show_entries packet=stream_index,pts_time,dts_time,flags";
/// A step back of less than this is jitter.
const STEP_BACK_MAX: Micros = Micros(500_000);
/// Key frames closer than this are not all noted, which bounds the list where every picture is one.
const KEY_STEP_MIN: Micros = Micros(10_000);
/// How long the last packet is taken to last, where the header does not say.
const LAST_PICTURE: Micros = Micros(40_000);
/// A picture that stays for longer is a pause.
const PICTURE_MAX: Micros = Micros(10_000_000);

pub(super) struct Streams {
    pub(super) tracks: Tracks,
    /// The index of the chosen picture, or else of the chosen sound.
    leading: u64,
    /// Of that track, in order.
    keys: Vec<Key>,
    /// The position at which each packet is shown, in order: of that track and of every picture.
    positions: BTreeMap<u64, Vec<Micros>>,
    /// Whether it has timestamps, and they never jump back.
    pub(super) has_timeline: bool,
}

/// A key frame. Where pictures are reordered, it is stored before it is shown.
#[derive(Clone, Copy)]
pub(super) struct Key {
    pub(super) stored: Micros,
    pub(super) shown: Micros,
}

pub(super) struct Packet {
    track: u64,
    pub(super) at: Key,
    is_key: bool,
    /// An edit list may hide it.
    pub(super) is_shown: bool,
}

impl Streams {
    pub(super) async fn probe(file: &Path, choice: TrackChoice) -> Result<Self, Failure> {
        let mut tracks = Box::pin(probe_tracks(file, SearchDepth::WholeFile)).await?;
        tracks.choose(choice)?;

        let leading = tracks.chosen_picture().or_else(|| tracks.chosen_sound()).map_or(0, |track| track.index);
        let selected = if tracks.chosen_picture().is_some() { "V".to_owned() } else { leading.to_string() };
        // With the options of the tracks' listing, so that both count the same tracks.
        let input = format!(
            "{}{}",
            tracks.packet_timestamp_option(),
            late::probing_options_for_tracks(tracks.pictures.iter().chain(&tracks.sounds))
        );
        let output = format!("-select_streams {selected} {PACKETS}:format=nb_streams");
        let mut last = None;
        let has_timeline = !tracks.is_raw_video_stream();
        let mut streams = Self { tracks, leading, keys: Vec::new(), positions: BTreeMap::new(), has_timeline };
        let note = |line: &str| {
            // The last line. An MPEG stream has no list of its tracks, so the count grows while it is read.
            if let Ok(count) = line.parse() {
                streams.tracks.set_total_count(count);
            }
            let Some(Packet { track, at, is_key, is_shown }) = Packet::parse(line) else { return };
            streams.positions.entry(track).or_default().extend(is_shown.then(|| at.shown - streams.tracks.zero));
            if track == leading {
                streams.has_timeline &= last.replace(at.stored).is_none_or(|last| last - at.stored < STEP_BACK_MAX);
                if is_key && streams.keys.last().is_none_or(|key| at.shown - key.shown >= KEY_STEP_MIN) {
                    streams.keys.push(at);
                }
            }
        };
        Job { program: "ffprobe", input: &input, output: &output, ..Job::for_file(file) }
            .run_with_line_callback(note)
            .await?;
        // ffprobe cuts sound that it misreads into other packets.
        if !streams.has_pictures() && streams.tracks.chosen_sound().is_some_and(|sound| sound.is_misread) {
            streams.keys.clear();
        }
        streams.positions.values_mut().for_each(|positions| positions.sort_unstable());
        // A header can state less than the file holds, or nothing.
        let last = streams.positions.values().filter_map(|positions| positions.last().copied()).max();
        let is_longer = |last: &Micros| streams.has_timeline && Some(*last) >= streams.tracks.length;
        streams.tracks.length = last.filter(is_longer).map(|last| last + LAST_PICTURE).or(streams.tracks.length);
        Ok(streams)
    }

    /// The key frames that are shown by then, and the first in any case.
    pub(super) fn key_frames_up_to(&self, at: Micros) -> &[Key] {
        &self.keys[..self.keys.partition_point(|key| key.shown <= at).max(1).min(self.keys.len())]
    }

    pub(super) fn frame_positions(&self, picture: &Track) -> &[Micros] {
        self.positions.get(&picture.index).map_or(&[], Vec::as_slice)
    }

    /// Where the picture began that is on the screen at this position.
    pub(super) fn start_of_frame_at(&self, at: Micros) -> Option<Micros> {
        let positions = self.positions.get(&self.leading)?;
        positions[..positions.partition_point(|shown| *shown <= at)].last().copied()
    }

    /// Where the first picture after this position begins.
    pub(super) fn next_frame_start(&self, at: Micros) -> Option<Micros> {
        let positions = self.positions.get(&self.leading)?;
        positions.get(positions.partition_point(|shown| *shown <= at)).copied()
    }

    /// Whether a picture runs between these positions: they are neither before the first, nor within a pause.
    pub(super) fn has_picture_between(&self, from: Micros, to: Micros) -> bool {
        let next = self.next_frame_start(to).or(self.tracks.length).unwrap_or(to);
        self.start_of_frame_at(to).is_some_and(|last| last >= from || next - last <= PICTURE_MAX)
    }

    pub(super) fn has_pictures(&self) -> bool {
        self.tracks.chosen_picture().is_some()
    }

    /// Of the tracks that play.
    pub(super) fn describe_track_formats(&self) -> String {
        let pictures =
            self.tracks.pictures.iter().filter(|track| track.is_playable).map(Track::describe_picture_format);
        let sounds = self.tracks.sounds.iter().filter(|track| track.is_playable).map(|track| track.codec.clone());
        pictures.chain(sounds).collect::<Vec<_>>().join(", ")
    }
}

pub(super) async fn probe_tracks(path: &Path, depth: SearchDepth) -> Result<Tracks, Failure> {
    let opened =
        File::open(path).and_then(|file| Ok(LocalFile { size_bytes: file.metadata()?.len(), file, key: None }));
    let file = &Arc::new(opened.map_err(Failure::file_error_mapper("read", path))?);
    let read = |range: Range<u64>| async move {
        Arc::clone(file)
            .read_plain_bytes(range.start, range.end - range.start)
            .await
            .map_err(Failure::file_error_mapper("read", path))
    };
    let ffprobe = |input: String| async move {
        let job = Job { program: "ffprobe", input: &input, output: tracks::ENTRIES, ..Job::for_file(path) };
        let mut json = Vec::new();
        job.run_with_line_callback(|line| json.extend(line.bytes())).await?;
        Ok(json)
    };
    late::probe_all_tracks((file.size_bytes, depth), read, ffprobe).await
}

impl Packet {
    pub(super) fn parse(line: &str) -> Option<Self> {
        let mut fields = line.split(',');
        let track = fields.next()?.parse().ok()?;
        let shown = Micros::parse(fields.next()?);
        let stored = Micros::parse(fields.next()?);
        let flags = fields.next()?;
        let at = Key { shown: shown.or(stored)?, stored: stored.or(shown)? };
        Some(Self { track, at, is_key: flags.contains('K'), is_shown: !flags.contains('D') })
    }
}
