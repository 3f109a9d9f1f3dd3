//! A mask: black boxes that move between key frames, and stretches of silence. No blur is offered, since a blur
//! can be undone in part.

use std::fmt::Write as _;
use std::str::FromStr;

use strongroom_client::Failure;
use strongroom_types::message::MessageError;
use strongroom_types::msg;

use super::{InstalledFfmpeg, Offset, Tracks, run::Micros, sound, streams::Streams};

/// ffmpeg allocates the rest of a script anew for each of its words, so a long one would pass the memory limit.
const SCRIPT_LINES: usize = 50;
/// Boxes and stretches in all. Their filters must fit one argument of a program.
pub const PARTS_MAX: usize = 500;
pub const KEYS_MAX: usize = 20_000;
/// A box moves in steps, and in each covers all that it passes.
const STEP: Micros = Micros(100_000);
/// Where no script can move a box, each step is a filter of its own. They must fit one argument of a program.
const FILTERS_MAX: usize = 600;
/// Each step and each stretch begins this much earlier and ends this much later.
const MARGIN: Micros = Micros(250_000);

#[derive(Clone, Debug, Default)]
pub struct Mask {
    pub boxes: Vec<MovingBox>,
    pub muted: Vec<Stretch>,
    /// The copy holds nothing before this position.
    pub start: Option<Offset>,
    /// Nor from this one on.
    pub end: Option<Offset>,
}

/// At least two key frames in order, written `POSITION@LEFT,TOP,WIDTH,HEIGHT` in percent of the picture as it is shown.
#[derive(Clone, Debug)]
pub struct MovingBox(Vec<(Offset, [f64; 4])>);

/// Written `FROM-TO`.
#[derive(Clone, Copy, Debug)]
pub struct Stretch(Offset, Offset);

impl Mask {
    /// The latest position at which something begins.
    pub(super) fn validate_and_find_last_start(&self, tracks: &Tracks) -> Result<Offset, Failure> {
        if tracks.chosen_picture().is_none() && !self.boxes.is_empty() {
            return Err(Failure::failed(msg!("derive-no-picture")));
        }
        let keys: usize = self.boxes.iter().map(|one| one.0.len()).sum();
        let fits = keys <= KEYS_MAX && self.boxes.len() + self.muted.len() <= PARTS_MAX;
        let starts = self.boxes.iter().map(|one| one.time_span().0).chain(self.muted.iter().map(|one| one.0));
        match starts.max() {
            Some(last) if fits => Ok(last.max(self.start.unwrap_or_default())),
            _ => Err(Failure::usage(msg!("mask-size", max = PARTS_MAX, keys = KEYS_MAX))),
        }
    }

    /// A box that hides nothing is a mistake in its positions, and what it was meant for would be seen.
    pub(super) fn check_boxes(&self, streams: &Streams) -> Result<(), Failure> {
        let mut spans = self.boxes.iter().map(MovingBox::time_span);
        if let Some((from, to)) = spans.find(|(from, to)| !streams.has_picture_between(from.micros(), to.micros())) {
            return Err(Failure::usage(msg!("mask-box-covers-nothing", from, to)));
        }
        // Somebody who counts from the start of the part would get a copy that shows everything.
        let mut spans = self.boxes.iter().map(MovingBox::time_span).chain(self.muted.iter().map(|one| (one.0, one.1)));
        let is_outside = |(from, to): &(Offset, Offset)| {
            self.start.is_some_and(|start| *to <= start) || self.end.is_some_and(|end| *from >= end)
        };
        spans.find(is_outside).map_or(Ok(()), |(from, to)| Err(Failure::usage(msg!("mask-outside-part", from, to))))
    }

    /// The filters, and the texts of the scripts that move the boxes. Each script is a file that is named by its index.
    pub(super) fn picture_filters_and_scripts(
        &self,
        streams: &Streams,
        ffmpeg: &InstalledFfmpeg,
    ) -> Result<(String, Vec<String>), Failure> {
        let mut filters = String::new();
        let mut script = String::new();
        let mut count = 0;
        let takes_scripts = ffmpeg.require_script_support().is_ok();
        let drawn =
            |place: &str, from: Micros, to: Micros| format!("{place}:black:fill:enable=between(t\\,{from}\\,{to})");
        for (number, one) in self.boxes.iter().enumerate() {
            let from = one.time_span().0.micros();
            let to = one.time_span().1.micros();
            // In a slow film, the picture on the screen has begun long before.
            let from = streams.start_of_frame_at(from).unwrap_or(from) - MARGIN;
            let to = to + MARGIN;
            let target = format!("drawbox@b{number}");
            if takes_scripts {
                // Until it is told its place, it covers the whole picture.
                filters += &format!(",{target}={}", drawn("0:0:iw:ih", from, to));
            }
            let steps = one.timed_rectangles((from, to), streams);
            let ends = steps.iter().skip(1).map(|(at, _)| *at).chain([to + STEP]);
            for (index, ((at, place), end)) in steps.iter().zip(ends).enumerate() {
                if takes_scripts {
                    let [x, y, w, h] = place;
                    writeln!(script, "{at}-{end} {target} x {x},{target} y {y},{target} w {w},{target} h {h};")
                        .expect("memory takes it");
                } else {
                    let at = if index == 0 { from } else { *at };
                    filters += &format!(",drawbox={}", drawn(&place.join(":"), at, end.min(to)));
                    count += 1;
                }
            }
            if count > FILTERS_MAX {
                ffmpeg.require_script_support()?;
            }
        }
        let lines: Vec<_> = script.split_inclusive('\n').collect();
        let scripts: Vec<_> = lines.chunks(SCRIPT_LINES).map(<[&str]>::concat).collect();
        let senders: String = (0..scripts.len()).map(|index| format!(",sendcmd=f={index}")).collect();
        // Side data holds captions. With colour in every pixel, none is shared across the edge of a box.
        let trim = self.trim_filter();
        let shift = self.pts_shift_expression();
        Ok((format!(",{trim},sidedata=delete,format=yuv444p{senders}{filters},setpts={shift}"), scripts))
    }

    pub(super) fn sound_filters(&self) -> String {
        let mute = |one: &Stretch| {
            let from = one.0.micros() - MARGIN;
            let to = one.1.micros() + MARGIN;
            format!("volume=0:enable=between(t\\,{from}\\,{to}),")
        };
        let mutes: String = self.muted.iter().map(mute).collect();
        format!("{},a{},asetpts={}", sound::audio_sync_filters(&mutes), self.trim_filter(), self.pts_shift_expression())
    }

    /// Forms read these words.
    pub(super) fn summary(&self, tracks: &Tracks) -> String {
        let part = if self.start.is_some() || self.end.is_some() { ", a part" } else { "" };
        let track = match tracks.chosen_track_numbers().picture {
            Some(number) if tracks.pictures.len() > 1 => format!(", picture track: {number}"),
            _ => String::new(),
        };
        format!("(black boxes: {}, muted stretches: {}{part}{track})", self.boxes.len(), self.muted.len())
    }

    fn trim_filter(&self) -> String {
        let end = self.end.map(|end| format!(":end={}", end.micros())).unwrap_or_default();
        // Timestamps are finer than positions, and a picture whose time was rounded up belongs to the part.
        format!("trim=start={}{end}", self.start.unwrap_or_default().micros() - super::HALF_A_MILLISECOND)
    }

    fn pts_shift_expression(&self) -> String {
        format!("max(0\\,PTS-{}/TB)", self.start.unwrap_or_default().micros())
    }
}

impl MovingBox {
    fn time_span(&self) -> (Offset, Offset) {
        (self.0[0].0, self.0[self.0.len() - 1].0)
    }

    /// Each time at which it moves from `from` on, with its left, top, width and height from then on.
    fn timed_rectangles(&self, (from, to): (Micros, Micros), streams: &Streams) -> Vec<(Micros, [String; 4])> {
        let mut steps: Vec<(Micros, [String; 4])> = Vec::new();
        let mut at = from.max(Micros(0));
        while at <= to {
            // The step's last picture stays on the screen until the next one.
            let next = streams.next_frame_start(at + STEP - Micros(1));
            let [left, top, right, bottom] = self.swept_area(at - MARGIN, next.unwrap_or(to) + MARGIN);
            let width = right - left;
            let height = bottom - top;
            let place = [
                format!("iw*{left:.4}-2"),
                format!("ih*{top:.4}-2"),
                format!("iw*{width:.4}+5"),
                format!("ih*{height:.4}+5"),
            ];
            if steps.last().is_none_or(|(_, last)| *last != place) {
                steps.push((at, place));
            }
            let Some(next) = next else { break };
            // A step begins a little before its first picture, whose timestamp ffmpeg rounds.
            at = (next - super::HALF_A_MILLISECOND).max(at + STEP - super::HALF_A_MILLISECOND);
        }
        steps
    }

    /// The left, top, right and bottom of all that it passes between two positions, as parts of the picture.
    fn swept_area(&self, from: Micros, to: Micros) -> [f64; 4] {
        let after = |at: Micros| self.0.partition_point(|key| key.0.micros() <= at);
        let sides_at = |at: Micros| {
            let next = after(at).clamp(1, self.0.len() - 1);
            let (from, first) = self.0[next - 1];
            let (to, last) = self.0[next];
            let part = ((at.seconds() - from.seconds()) / (to.seconds() - from.seconds())).clamp(0.0, 1.0);
            [0, 1, 2, 3].map(|side| first[side] + (last[side] - first[side]) * part)
        };
        let keys = self.0[after(from)..after(to)].iter().map(|key| key.1);
        let edges =
            keys.chain([sides_at(from), sides_at(to)]).map(|[x, y, width, height]| [x, y, x + width, y + height]);
        let all = edges.reduce(|a, b| [a[0].min(b[0]), a[1].min(b[1]), a[2].max(b[2]), a[3].max(b[3])]);
        all.expect("there are two ends").map(|percent| percent / 100.0)
    }
}

impl FromStr for MovingBox {
    type Err = MessageError;

    fn from_str(text: &str) -> Result<Self, Self::Err> {
        let key = |text: &str| {
            let (at, sides) = text.split_once('@')?;
            let sides: Vec<f64> = sides.split([',', '，']).map(|side| side.parse().ok()).collect::<Option<_>>()?;
            let sides @ [left, top, width, height] = <[f64; 4]>::try_from(sides).ok()?;
            let fits = |from: f64, length: f64| (0.0..100.0).contains(&from) && length > 0.0 && length <= 100.0;
            (fits(left, width) && fits(top, height)).then_some((at.parse::<Offset>().ok()?, sides))
        };
        let keys: Option<Vec<_>> = text.split_whitespace().map(key).collect();
        let keys = keys.filter(|keys| keys.len() > 1 && keys.is_sorted_by(|one, next| one.0 < next.0));
        keys.map(Self).ok_or_else(|| msg!("hint-box-syntax").into_error())
    }
}

impl FromStr for Stretch {
    type Err = MessageError;

    fn from_str(text: &str) -> Result<Self, Self::Err> {
        Offset::parse_span(text)
            .map(|(from, to)| Self(from, to))
            .ok_or_else(|| msg!("hint-stretch-syntax").into_error())
    }
}
