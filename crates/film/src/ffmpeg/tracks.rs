//! The tracks of a file, as ffprobe and our own parser find them together, and the options with which ffmpeg reads them.
//!
//! ffmpeg does not know the stream types of GB/T 28181, and takes all their sound for MP2. Where the file's map names a codec
//! and ffmpeg has only guessed, the map counts.

use serde_json::Value;
use strongroom_client::Failure;
use strongroom_media::LateTrack;
use strongroom_types::{MediaType, Message, msg};

use super::{EVEN_SIDES, Offset, run::Micros};

/// ffprobe's options for [`Tracks::from_probe`].
pub(super) const ENTRIES: &str = "-of json -read_intervals %+#8 -show_entries format=format_name,start_time,duration:\
    stream=index,id,codec_type,codec_name,codec_tag_string,start_time,duration,width,height,sample_aspect_ratio,pix_fmt,color_space,\
    color_primaries,color_transfer,avg_frame_rate,has_b_frames,sample_fmt,channels:stream_disposition=attached_pic:\
    stream_side_data=rotation:frame=stream_index:frame_side_data=rotation";
/// The beginning of a file, in which our parser looks for tracks.
pub(super) const HEAD_BYTES: u64 = 2 << 20;
/// Codecs that ffmpeg decodes once an option names them.
const G711: [&str; 2] = ["pcm_alaw", "pcm_mulaw"];

#[derive(Clone, Debug, Default, PartialEq)]
pub struct Tracks {
    /// In the file's order. People count them from 1.
    pub pictures: Vec<Track>,
    pub sounds: Vec<Track>,
    /// How many are neither, such as subtitles or positions.
    pub others: usize,
    /// Whether it is an MPEG stream that was not read to its end, so that a further track may begin there.
    pub may_have_more: bool,
    /// How many ffprobe has listed.
    listed: usize,
    /// How many more it met when it read the whole file, which our parser did not take for picture or sound.
    unlisted: usize,
    pub(super) format: String,
    /// The timestamp that a player shows as 0.
    pub(super) zero: Micros,
    /// None where the file does not say.
    pub(super) length: Option<Micros>,
    /// Whether single frames ask to be turned. ffmpeg would turn only those, out of their boxes.
    turns_frames: bool,
    choice: TrackChoice,
}

#[derive(Clone, Debug, Default, PartialEq)]
pub struct Track {
    pub codec: String,
    pub is_playable: bool,
    /// Among all that ffmpeg finds.
    pub(super) index: u64,
    /// Whether ffmpeg takes it for something else.
    pub(super) is_misread: bool,
    pub(super) late: Option<LateTrack>,
    /// ffprobe's entry for the stream.
    said: Value,
}

/// The picture and the sound that are shown where only one of each can be, by their numbers. Else the first that play.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct TrackChoice {
    pub picture: Option<usize>,
    pub sound: Option<usize>,
}

impl Tracks {
    /// From ffprobe's answer to [`ENTRIES`], the tracks in an MPEG stream's first [`HEAD_BYTES`], and those that begin later.
    pub(super) fn from_probe(json: &[u8], early: &[strongroom_media::Track], late: &[LateTrack]) -> Self {
        let json: Value = serde_json::from_slice(json).unwrap_or_default();
        let format = json_str_or_empty(&json["format"]["format_name"]).split(',').next().unwrap_or_default().to_owned();
        // The dates of its frames have whole seconds, and a mask must reach the last frame.
        let doubt = Micros(if format == "dhav" { 1_000_000 } else { 0 });
        let mut tracks = Self {
            zero: Micros::parse(json_str_or_empty(&json["format"]["start_time"])).unwrap_or_default(),
            length: Micros::parse(json_str_or_empty(&json["format"]["duration"])).map(|length| length + doubt),
            listed: json["streams"].as_array().map_or(0, Vec::len),
            format,
            ..Self::default()
        };
        let mut ours = early.to_vec();
        ours.retain(|own| late.iter().all(|late| late.track.id != own.id));
        ours.extend(late.iter().map(|late| late.track.clone()));
        let late_of = |id| late.iter().find(|late| late.track.id == id).cloned();
        for said in json["streams"].as_array().into_iter().flatten() {
            // ffmpeg has the start code before the id of a program stream.
            let id = u64::from_str_radix(json_str_or_empty(&said["id"]).trim_start_matches("0x"), 16).ok();
            let id = id.map(|id| if tracks.format == "mpeg" && id >> 8 == 1 { id & 0xff } else { id });
            let own = ours.iter().position(|own| own.id.is_some() && own.id == id).map(|at| ours.remove(at));
            let kind = match json_str_or_empty(&said["codec_type"]) {
                _ if said["disposition"]["attached_pic"] == 1 => None,
                "video" => Some(MediaType::Video),
                "audio" => Some(MediaType::Audio),
                _ => own.as_ref().map(|own| own.media_type),
            };
            tracks.add_track(kind, Track { late: late_of(id), ..Track::from_probe(said, own.map(|own| own.codec)) });
        }
        for own in ours {
            tracks
                .add_track(Some(own.media_type), Track { codec: own.codec, late: late_of(own.id), ..Track::default() });
        }
        tracks.turns_frames = json["frames"].as_array().into_iter().flatten().any(|frame| rotation_degrees(frame) != 0)
            && tracks.pictures.iter().all(|track| rotation_degrees(&track.said) == 0);
        // ffmpeg can be told only one codec, for all sound.
        let told = tracks.sounds.iter().filter(|sound| sound.is_playable).min_by_key(|sound| sound.is_misread);
        let told = told.filter(|sound| sound.is_misread).map(|sound| sound.codec.clone());
        for sound in tracks.sounds.iter_mut().filter(|sound| sound.is_misread) {
            sound.is_playable &= told.as_ref() == Some(&sound.codec);
        }
        tracks
    }

    /// Fails for a track that is missing or does not play.
    pub fn choose(&mut self, choice: TrackChoice) -> Result<(), Failure> {
        for (number, (kind, all)) in [choice.picture, choice.sound].into_iter().zip(self.lists_by_kind()) {
            let Some(number) = number else { continue };
            match number.checked_sub(1).and_then(|at| all.get(at)) {
                Some(track) if track.is_playable => {}
                Some(track) => return Err(Failure::usage(track.unplayable_message(&kind, number))),
                None => return Err(Failure::usage(msg!("track-unknown", kind, number, count = all.len()))),
            }
        }
        self.choice = choice;
        Ok(())
    }

    /// The numbers of the tracks that are shown.
    #[must_use]
    pub fn chosen_track_numbers(&self) -> TrackChoice {
        let first = |all: &[Track]| all.iter().position(|track| track.is_playable).map(|at| at + 1);
        TrackChoice {
            picture: self.choice.picture.or_else(|| first(&self.pictures)),
            sound: self.choice.sound.or_else(|| first(&self.sounds)),
        }
    }

    #[must_use]
    pub fn chosen_picture(&self) -> Option<&Track> {
        self.pictures.get(self.chosen_track_numbers().picture? - 1)
    }

    #[must_use]
    pub fn chosen_sound(&self) -> Option<&Track> {
        self.sounds.get(self.chosen_track_numbers().sound? - 1)
    }

    /// A sentence for each track that does not play, and one for those that were met only late.
    #[must_use]
    pub fn describe_unplayable(&self) -> Vec<Message> {
        let mut sentences = self.describe_each_with(|track, kind, number| {
            (!track.is_playable).then(|| track.unplayable_message(kind, number))
        });
        sentences.extend((self.unlisted > 0).then(|| msg!("tracks-begin-late", count = self.unlisted)));
        sentences
    }

    /// A sentence for each track that plays, and begins late.
    #[must_use]
    pub fn describe_late(&self) -> Vec<Message> {
        self.describe_each_with(|track, kind, number| {
            if !track.is_playable {
                return None;
            }
            let position = Offset::from_micros(track.late_start()?);
            Some(msg!("track-begins-at", kind = kind.clone(), number, position))
        })
    }

    /// Takes the number of tracks that the whole file has.
    pub(super) const fn set_total_count(&mut self, count: usize) {
        self.unlisted = count.saturating_sub(self.listed);
    }

    /// A sentence for each that plays and is not chosen.
    pub(super) fn describe_not_chosen(&self) -> Vec<Message> {
        self.describe_each_with(|track, kind, number| {
            let is_left_out = track.is_playable && ![self.chosen_picture(), self.chosen_sound()].contains(&Some(track));
            is_left_out.then(|| msg!("track-not-chosen", kind = kind.clone(), number))
        })
    }

    /// The option that gives every packet a time.
    pub(super) fn packet_timestamp_option(&self) -> &'static str {
        // AVI has no times for showing, and those that ffmpeg generates for it are a frame late.
        if self.format == "avi" { "-fflags -genpts" } else { "-fflags +genpts" }
    }

    /// The options before the file. Where the sample rate changes, ffmpeg must not work out the times that a transport stream
    /// leaves out: it would go by the first rate.
    pub(super) fn input_options(&self, may_change: bool) -> String {
        let timing =
            if may_change && self.format == "mpegts" { "-fflags +nofillin" } else { self.packet_timestamp_option() };
        let timing = format!("{timing}{}", if self.turns_frames { " -noautorotate" } else { "" });
        let told: Vec<_> = self.sounds.iter().filter(|sound| sound.is_playable && sound.is_misread).collect();
        let Some(Track { codec, .. }) = told.first() else { return timing };
        let each: String = told.iter().map(|sound| format!(" -c:{} {codec}", sound.index)).collect();
        let recast =
            if told.iter().all(|sound| sound.ffprobe_field("codec_type") == "audio") { "" } else { " -recast_media" };
        // With `a` before them, these reach the decoder, and not the demuxer, which would refuse them.
        format!("{timing}{recast} -c:a {codec}{each} -aar 8000 -ach_layout mono")
    }

    /// Whether it is pictures without timestamps, whose rate ffmpeg guesses.
    pub(super) fn is_raw_video_stream(&self) -> bool {
        ["h264", "hevc"].contains(&self.format.as_str())
    }

    pub(super) fn is_mpeg(&self) -> bool {
        ["mpeg", "mpegts"].contains(&self.format.as_str())
    }

    /// Whether no header fixes its tracks and the format of its sound.
    pub(super) fn is_headerless_stream(&self) -> bool {
        ["mpegts", "mpeg", "dhav", "flv", "aac", "mp3"].contains(&self.format.as_str())
    }

    fn add_track(&mut self, kind: Option<MediaType>, track: Track) {
        match kind {
            Some(MediaType::Video) => self.pictures.push(track),
            Some(_) => self.sounds.push(track),
            None => self.others += 1,
        }
    }

    fn lists_by_kind(&self) -> [(Message, &[Track]); 2] {
        [(msg!("the-picture-track"), &self.pictures), (msg!("the-sound-track"), &self.sounds)]
    }

    fn describe_each_with(&self, name: impl Fn(&Track, &Message, usize) -> Option<Message>) -> Vec<Message> {
        let of_kind = |(kind, all): (Message, &[Track])| {
            all.iter().zip(1..).filter_map(|(track, number)| name(track, &kind, number)).collect::<Vec<_>>()
        };
        self.lists_by_kind().into_iter().flat_map(of_kind).collect()
    }
}

impl Track {
    /// `mapped` is the codec that our parser has read for it.
    fn from_probe(said: &Value, mapped: Option<String>) -> Self {
        // ffprobe knows these only once a decoder has opened.
        let decodes = |format: &str, size: &str| said[format].is_string() && said[size].as_u64() > Some(0);
        let found = json_str_or_empty(&said["codec_name"]);
        let decodes = decodes("pix_fmt", "width") || decodes("sample_fmt", "channels");
        let is_guess = !decodes || ["mp2", "mp3"].contains(&found);
        let mapped = mapped.filter(|codec| is_guess && ![found, "mp2", "mp3", "unknown"].contains(&codec.as_str()));
        Self {
            is_playable: mapped.as_ref().map_or(decodes && !found.is_empty(), |codec| G711.contains(&codec.as_str())),
            is_misread: mapped.is_some(),
            codec: mapped.unwrap_or_else(|| {
                let tag = json_str_or_empty(&said["codec_tag_string"]);
                let is_word = !tag.is_empty() && tag.chars().all(|letter| letter.is_ascii_alphanumeric());
                Some(found)
                    .filter(|found| !found.is_empty())
                    .or_else(|| is_word.then_some(tag))
                    .unwrap_or("unknown")
                    .to_owned()
            }),
            index: said["index"].as_u64().unwrap_or_default(),
            late: None,
            said: said.clone(),
        }
    }

    /// The position at which it begins, if that is late.
    pub(super) fn late_start(&self) -> Option<Micros> {
        Some(Micros(i64::try_from(self.late.as_ref()?.begins_ms?).ok()?.saturating_mul(1000)))
    }

    /// Pictures, and the seconds that they take on average.
    pub(super) fn frame_rate(&self) -> Option<(u32, u32)> {
        parse_fraction(self.ffprobe_field("avg_frame_rate")).filter(|(count, _)| *count > 0)
    }

    pub(super) fn ffprobe_field(&self, entry: &str) -> &str {
        json_str_or_empty(&self.said[entry])
    }

    pub(super) fn has_square_pixels(&self) -> bool {
        self.pixel_aspect_ratio() == "1:1"
    }

    /// Codec, size, pixel shape and rotation, which a clip must keep.
    pub(super) fn describe_picture_format(&self) -> String {
        let rotation = rotation_degrees(&self.said);
        format!(
            "{} {}x{} {} {rotation}°",
            self.codec,
            self.said["width"],
            self.said["height"],
            self.pixel_aspect_ratio()
        )
    }

    /// Filters that give a picture of wide gamut the colours of an ordinary screen, each before a comma.
    pub(super) fn colour_filters(&self) -> String {
        const TONES: &str = "zscale=t=linear:npl=203,format=gbrpf32le,zscale=p=bt709,tonemap=mobius:desat=0,\
            zscale=t=bt709:m=bt709:r=tv,format=yuv420p";
        let or = |entry, usual| Some(self.ffprobe_field(entry)).filter(|said| said.starts_with("bt")).unwrap_or(usual);
        let matrix = or("color_space", "bt2020nc");
        let primaries = or("color_primaries", "bt2020");
        match (self.ffprobe_field("color_transfer"), self.ffprobe_field("color_primaries")) {
            (curve @ ("smpte2084" | "arib-std-b67"), _) => {
                format!(
                    "{EVEN_SIDES},setparams=colorspace={matrix}:color_primaries={primaries}:color_trc={curve},{TONES},"
                )
            }
            (_, "bt2020") => format!("{EVEN_SIDES},colorspace=all=bt709:iall=bt2020:format=yuv420p,"),
            _ => String::new(),
        }
    }

    /// Whether its pictures are stored in another order than they are shown.
    pub(super) fn has_b_frames(&self) -> bool {
        self.said["has_b_frames"] != 0
    }

    fn pixel_aspect_ratio(&self) -> &str {
        Some(self.ffprobe_field("sample_aspect_ratio")).filter(|shape| !["", "0:1"].contains(shape)).unwrap_or("1:1")
    }

    fn unplayable_message(&self, kind: &Message, number: usize) -> Message {
        msg!("track-unplayable", kind = kind.clone(), number, codec = self.codec)
    }
}

/// Of a stream or a frame, in degrees.
fn rotation_degrees(said: &Value) -> i64 {
    let data = said["side_data_list"].as_array().into_iter().flatten();
    data.filter_map(|data| data["rotation"].as_i64()).next().unwrap_or(0).rem_euclid(360)
}

fn json_str_or_empty(value: &Value) -> &str {
    value.as_str().unwrap_or_default()
}

pub(super) fn parse_fraction(text: &str) -> Option<(u32, u32)> {
    let (above, below) = text.split_once('/')?;
    Some((above.parse().ok()?, below.parse().ok().filter(|below| *below > 0)?))
}
