//! Facts from the content of a file.

use minicbor::{Decode, Encode};
use strongroom_types::MediaType;
use strongroom_types::media_facts::{CODECS_MAX, Pause, Position};

use crate::EmbeddedTime;

/// Facts from the content of a file. Empty fields are unknown.
#[derive(Clone, Debug, Default, PartialEq, Eq, Encode, Decode)]
pub struct Content {
    #[n(0)]
    pub media_type: Option<MediaType>,
    /// Such as `mp4`.
    #[n(1)]
    pub container: String,
    /// Of each track, in ffmpeg's names where we know them.
    #[n(2)]
    pub codecs: Vec<String>,
    /// Those of picture and of sound, in the file's order.
    #[n(3)]
    pub tracks: Vec<Track>,
    #[n(4)]
    pub length_ms: Option<u64>,
    /// They are part of the length.
    #[n(5)]
    pub pauses: Vec<Pause>,
    /// Whether it may have more of them.
    #[n(6)]
    pub may_hide_pauses: bool,
    /// Width and height as stored, before any rotation.
    #[n(7)]
    pub picture: Option<(u32, u32)>,
    #[n(8)]
    pub start: Option<EmbeddedTime>,
    /// The time of day of the first frame, by a timecode track.
    #[n(9)]
    pub timecode_ms: Option<u32>,
    #[n(10)]
    pub position: Option<Position>,
    /// Whether it ends before its headers say so, or lacks its index.
    #[n(11)]
    pub is_unfinished: bool,
}

/// A track of picture or of sound, whether or not anything decodes it.
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub struct Track {
    #[n(0)]
    pub media_type: MediaType,
    /// As in [`Content::codecs`].
    #[n(1)]
    pub codec: String,
    /// The PID in a transport stream, the stream id in a program stream, or the track id in MP4.
    #[n(2)]
    pub id: Option<u64>,
}

impl Content {
    /// Notes a track of film or sound.
    pub(crate) fn add_track(&mut self, media_type: MediaType, codec: &str, id: Option<u64>) {
        if self.media_type != Some(MediaType::Video) {
            self.media_type = Some(media_type);
        }
        let plain = codec.chars().filter(|letter| letter.is_ascii_alphanumeric() || *letter == '_').take(24);
        let codec = plain.collect::<String>().to_ascii_lowercase();
        if self.codecs.len() < CODECS_MAX {
            let codec = if codec.is_empty() { "unknown".to_owned() } else { codec };
            self.codecs.push(codec.clone());
            self.tracks.push(Track { media_type, codec, id });
        }
    }

    /// Notes the size of the first picture.
    pub(crate) fn set_picture_size_once(&mut self, width: u64, height: u64) {
        let side = |pixels| u32::try_from(pixels).ok().filter(|pixels| (1..=1 << 17).contains(pixels));
        self.picture = self.picture.or_else(|| side(width).zip(side(height)));
    }
}

/// The usual name of a codec that MP4 or AVI gives in four letters.
pub(crate) fn codec_name_from_fourcc(letters: &[u8]) -> String {
    let letters = String::from_utf8_lossy(letters).to_ascii_lowercase();
    let name = match letters.as_str() {
        "avc1" | "avc3" | "h264" | "x264" => "h264",
        "hvc1" | "hev1" | "hevc" | "h265" => "hevc",
        "mp4v" | "fmp4" | "xvid" | "divx" | "dx50" => "mpeg4",
        "jpeg" | "mjpg" => "mjpeg",
        "s263" => "h263",
        "sowt" | "twos" | "lpcm" | "ipcm" | "in24" | "raw " => "pcm",
        "alaw" => "pcm_alaw",
        "ulaw" => "pcm_mulaw",
        "ima4" => "adpcm",
        "samr" => "amr_nb",
        "sawb" => "amr_wb",
        other => other,
    };
    name.to_owned()
}
