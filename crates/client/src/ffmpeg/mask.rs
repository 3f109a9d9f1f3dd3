//! What a masked copy hides: black boxes that move between key frames, and stretches of silence. No blur is offered, since a blur
//! can be undone in part.

use std::fmt::Write as _;
use std::str::FromStr;

use strongroom_types::message::MessageError;
use strongroom_types::msg;

use super::{Offset, streams::Streams};
use crate::Failure;

/// Key frames and stretches in all. Their filters must fit one argument of a program.
const KEYS_MAX: usize = 100;
/// A box moves in steps, and in each covers all that it passes.
const STEPS: u32 = 8;
/// Each step and each stretch begins this much earlier and ends this much later.
const MARGIN_S: f64 = 0.25;

#[derive(Clone, Debug, Default)]
pub struct Mask {
    pub boxes: Vec<MovingBox>,
    pub muted: Vec<Stretch>,
}

/// At least two key frames in order, written `POSITION@LEFT,TOP,WIDTH,HEIGHT` in percent of the picture as it is shown.
#[derive(Clone, Debug)]
pub struct MovingBox(Vec<(Offset, [f64; 4])>);

/// Written `FROM-TO`.
#[derive(Clone, Copy, Debug)]
pub struct Stretch(Offset, Offset);

impl Mask {
    /// The latest position at which something begins to be hidden.
    pub(super) fn last_start(&self, has_pictures: bool) -> Result<Offset, Failure> {
        if !has_pictures && !self.boxes.is_empty() {
            return Err(Failure::failed(msg!("derive-no-picture")));
        }
        let count = self.boxes.iter().map(|one| one.0.len()).sum::<usize>() + self.muted.len();
        let starts = self.boxes.iter().map(|one| one.0[0].0).chain(self.muted.iter().map(|one| one.0));
        starts.max().filter(|_| count <= KEYS_MAX).ok_or_else(|| Failure::usage(msg!("mask-size", max = KEYS_MAX)))
    }

    /// A box that hides nothing is a mistake in its positions, and what it was meant for would be seen.
    pub(super) fn check_boxes(&self, streams: &Streams) -> Result<(), Failure> {
        let mut spans = self.boxes.iter().map(|one| (one.0[0].0, one.0[one.0.len() - 1].0));
        let idle = spans.find(|(from, to)| !streams.has_picture_between(from.micros(), to.micros()));
        idle.map_or(Ok(()), |(from, to)| Err(Failure::usage(msg!("mask-box-covers-nothing", from, to))))
    }

    pub(super) fn picture_filters(&self, streams: &Streams) -> String {
        // Side data holds captions. With colour in every pixel, none is shared across the edge of a box.
        let mut filters = ",sidedata=delete,format=yuv444p".to_owned();
        for pair in self.boxes.iter().flat_map(|one| one.0.windows(2)) {
            let ((from, first), (to, last)) = (pair[0], pair[1]);
            let at = |step: u32| {
                let between = |first: f64, last: f64| first + (last - first) * f64::from(step) / f64::from(STEPS);
                let [left, top, width, height] = [0, 1, 2, 3].map(|side| between(first[side], last[side]) / 100.0);
                (
                    Offset(from.0 + (to.0 - from.0) / STEPS * step + (to.0 - from.0) % STEPS * step / STEPS),
                    [left, top, left + width, top + height],
                )
            };
            for step in 0..STEPS {
                let ((from, one), (to, next)) = (at(step), at(step + 1));
                // In a slow film, the picture on the screen has begun long before.
                let from = streams.on_screen(from.micros()).map_or(from, Offset::of);
                let (left, top) = (one[0].min(next[0]), one[1].min(next[1]));
                let (width, height) = (one[2].max(next[2]) - left, one[3].max(next[3]) - top);
                let place = format!("iw*{left:.4}-2:ih*{top:.4}-2:iw*{width:.4}+5:ih*{height:.4}+5");
                write!(filters, ",drawbox={place}:black:fill:{}", during(from, to)).expect("memory takes it");
            }
        }
        filters
    }

    pub(super) fn sound_filters(&self) -> String {
        let mute = |one: &Stretch| format!(",volume=0:{}", during(one.0, one.1));
        // A filter is switched on for whole frames of sound, which can be longer than the margin.
        [",asetnsamples=256:0".to_owned()].into_iter().chain(self.muted.iter().map(mute)).collect()
    }

    pub(super) fn summary(&self) -> String {
        format!("(black boxes: {}, muted stretches: {})", self.boxes.len(), self.muted.len())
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
        Offset::span(text).map(|(from, to)| Self(from, to)).ok_or_else(|| msg!("hint-stretch-syntax").into_error())
    }
}

fn seconds(at: Offset) -> f64 {
    f64::from(at.0) / 1000.0
}

fn during(from: Offset, to: Offset) -> String {
    format!("enable=between(t\\,{:.3}\\,{:.3})", seconds(from) - MARGIN_S, seconds(to) + MARGIN_S)
}
