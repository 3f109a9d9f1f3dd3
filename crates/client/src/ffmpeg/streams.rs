//! What ffprobe says of a file's tracks and key frames.

use std::path::Path;

use serde_json::Value;

use super::run::{Job, Micros};
use crate::Failure;

/// A step back of less than this is jitter.
const STEP_BACK_MAX: Micros = Micros(500_000);
/// Key frames closer than this are not all noted, which bounds the list where every picture is one.
const KEY_STEP_MIN: Micros = Micros(10_000);
/// A picture that stays for longer is a pause.
const PICTURE_MAX: Micros = Micros(10_000_000);

pub(super) struct Streams {
    format: String,
    /// The timestamp that a player shows as 0.
    pub(super) zero: Micros,
    /// None where the file does not say.
    pub(super) length: Option<Micros>,
    videos: Vec<Video>,
    sound_codecs: Vec<String>,
    /// Tracks that are neither film nor sound.
    pub(super) others: usize,
    /// Of the first video track, or else of the first sound track, in order.
    keys: Vec<Key>,
    /// The position at which each packet of that track is shown, in order.
    positions: Vec<Micros>,
    /// Whether it has timestamps, and they never jump back.
    pub(super) has_timeline: bool,
}

#[derive(PartialEq, Eq)]
struct Video {
    codec: String,
    size: String,
    pixel_shape: String,
    rotation: i64,
}

/// A key frame. Where pictures are reordered, it is stored before it is shown.
#[derive(Clone, Copy)]
pub(super) struct Key {
    pub(super) stored: Micros,
    pub(super) shown: Micros,
}

impl Streams {
    pub(super) async fn of(file: &Path) -> Result<Self, Failure> {
        let job = |input, output| Job { program: "ffprobe", input, file, output, to: None, length: None };
        let entries = "-of json -show_entries format=format_name,start_time,duration:stream_side_data=rotation:\
            stream=codec_type,codec_name,width,height,sample_aspect_ratio:stream_disposition=attached_pic";
        let mut json = String::new();
        job("", entries).run(|line| json.push_str(line)).await?;
        let mut streams = Self::read(&serde_json::from_str(&json).unwrap_or_default());

        let track = if streams.videos.is_empty() { "a:0" } else { "V:0" };
        let (packets, mut last) =
            (format!("-select_streams {track} -of csv=p=0 -show_entries packet=pts_time,dts_time,flags"), None);
        let input = streams.input();
        let note = |line: &str| {
            let mut times = line.split(',').map(Micros::parse);
            let (shown, stored) = (times.next().flatten(), times.next().flatten());
            let Some((shown, stored)) = shown.or(stored).zip(stored.or(shown)) else { return };
            streams.has_timeline &= last.replace(stored).is_none_or(|last| last - stored < STEP_BACK_MAX);
            streams.positions.push(shown - streams.zero);
            if line.contains(",K") && streams.keys.last().is_none_or(|key| shown - key.shown >= KEY_STEP_MIN) {
                streams.keys.push(Key { stored, shown });
            }
        };
        job(input, &packets).run(note).await?;
        streams.positions.sort_unstable();
        Ok(streams)
    }

    fn read(json: &Value) -> Self {
        let text = |value: &Value| value.as_str().unwrap_or_default().to_owned();
        let all = json["streams"].as_array().map_or(&[][..], Vec::as_slice);
        let of_type = |kind: &'static str| {
            all.iter().filter(move |one| one["codec_type"] == kind && one["disposition"]["attached_pic"] != 1)
        };
        let video = |one: &Value| Video {
            codec: text(&one["codec_name"]),
            size: format!("{}x{}", one["width"], one["height"]),
            pixel_shape: one["sample_aspect_ratio"]
                .as_str()
                .filter(|shape| *shape != "0:1")
                .unwrap_or("1:1")
                .to_owned(),
            rotation: one["side_data_list"]
                .as_array()
                .into_iter()
                .flatten()
                .find_map(|data| data["rotation"].as_i64())
                .unwrap_or(0)
                .rem_euclid(360),
        };
        let videos: Vec<_> = of_type("video").map(video).collect();
        let sound_codecs: Vec<_> = of_type("audio").map(|one| text(&one["codec_name"])).collect();
        let format = text(&json["format"]["format_name"]);
        Self {
            zero: Micros::parse(&text(&json["format"]["start_time"])).unwrap_or_default(),
            length: Micros::parse(&text(&json["format"]["duration"])),
            others: all.len() - videos.len() - sound_codecs.len(),
            has_timeline: !is_bare(&format),
            keys: Vec::new(),
            positions: Vec::new(),
            format,
            videos,
            sound_codecs,
        }
    }

    /// The key frames that are shown by then, and the first in any case.
    pub(super) fn keys_up_to(&self, at: Micros) -> &[Key] {
        &self.keys[..self.keys.partition_point(|key| key.shown <= at).max(1).min(self.keys.len())]
    }

    /// Where the picture began that is on the screen at this position.
    pub(super) fn on_screen(&self, at: Micros) -> Option<Micros> {
        self.positions[..self.positions.partition_point(|shown| *shown <= at)].last().copied()
    }

    /// Whether a picture runs between these positions: they are neither before the first, nor within a pause.
    pub(super) fn has_picture_between(&self, from: Micros, to: Micros) -> bool {
        let next = self.positions.iter().copied().find(|shown| *shown > to).or(self.length).unwrap_or(to);
        self.on_screen(to).is_some_and(|last| last >= from || next - last <= PICTURE_MAX)
    }

    /// AVI has no times for showing, and those that ffmpeg generates for it are a frame late.
    pub(super) fn is_avi(&self) -> bool {
        self.format == "avi"
    }

    pub(super) fn input(&self) -> &'static str {
        input_for(&self.format)
    }

    pub(super) fn has_pictures(&self) -> bool {
        !self.videos.is_empty()
    }

    pub(super) fn has_square_pixels(&self) -> bool {
        self.videos.first().is_none_or(|video| video.pixel_shape == "1:1")
    }

    /// The ending of a container that takes these tracks as they are. Matroska takes every codec, but loses the rotation.
    pub(super) fn container_for_copy(&self) -> &'static str {
        let mut codecs = self.videos.iter().map(|video| &video.codec).chain(&self.sound_codecs);
        if codecs.clone().all(|codec| ["h264", "hevc", "aac"].contains(&codec.as_str())) {
            "mp4"
        } else if !self.format.starts_with("mov,") {
            "mkv"
        } else if codecs.any(|codec| ["av1", "flac", "opus", "vp9"].contains(&codec.as_str())) {
            "mp4"
        } else {
            "mov"
        }
    }

    /// Whether it has the pictures' shape and the codecs of an original. A sound track may have nothing in this part.
    pub(super) fn is_part_of(&self, original: &Self) -> bool {
        self.videos == original.videos && self.sound_codecs.iter().all(|codec| original.sound_codecs.contains(codec))
    }

    pub(super) fn shape(&self) -> String {
        let video =
            |Video { codec, size, pixel_shape, rotation }: &Video| format!("{codec} {size} {pixel_shape} {rotation}°");
        self.videos.iter().map(video).chain(self.sound_codecs.iter().cloned()).collect::<Vec<_>>().join(", ")
    }
}

/// The option that gives every packet of this format a time.
pub(super) fn input_for(format: &str) -> &'static str {
    if format == "avi" { "-fflags -genpts" } else { "-fflags +genpts" }
}

/// Whether a format is pictures without timestamps, whose rate ffmpeg guesses.
pub(super) fn is_bare(format: &str) -> bool {
    ["h264", "hevc"].contains(&format)
}
