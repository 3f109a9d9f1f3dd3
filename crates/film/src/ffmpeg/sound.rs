//! When a track has sound, and the filters that keep it in step with the picture.
//!
//! Pauses become silence, because players go by samples. Where the format of the sound changes, ffmpeg sets its filters up
//! anew, and one that fills up from position 0 would do that once more. A copy has listened to the whole track first, and
//! tells the new filters where the sound before them has ended. A conversion cannot wait for that, so a second ffmpeg fills
//! its pauses.

use strongroom_client::Failure;

use super::run::{Job, Micros};
use super::tracks::{Track, Tracks};
use super::{HALF_A_MILLISECOND, late};

/// Turns each gap between two frames into silence.
const FILL: &str = "aresample=async=1:min_hard_comp=0.03";
/// A shorter gap is jitter.
const GAP_MIN: Micros = Micros(30_000);
/// Their expression must fit one argument of a program. A result that lacks further ones fails its check.
const GAPS_MAX: usize = 200;

/// A track, as it decodes.
#[derive(Default)]
pub(super) struct Heard {
    /// The position at which each frame begins.
    pub(super) positions: Vec<Micros>,
    /// The frames with which another format begins.
    changes: Vec<usize>,
}

impl Heard {
    /// `filter` is empty, or ends with a comma.
    pub(super) async fn of(job: Job<'_>, tracks: &Tracks, track: &Track, filter: &str) -> Result<Self, Failure> {
        let input = format!("{}{} -copyts", tracks.input(true), late::reaching([track]));
        let listed = "asettb=AVTB,ametadata=add:k:1,ametadata=print:file=-";
        let (output, mut heard) = (format!("-map 0:{} -af {filter}{listed} -f null -", track.index), Self::default());
        let note = |line: &str| {
            let mut numbers = line.split_whitespace().map(|word| word.split_once(':')?.1.parse::<i64>().ok());
            let (Some(Some(frame)), Some(Some(at))) = (numbers.next(), numbers.next()) else { return };
            if frame == 0 && !heard.positions.is_empty() {
                heard.changes.push(heard.positions.len());
            }
            heard.positions.push(Micros(at) - tracks.zero);
        };
        Job { input: &input, output: &output, ..job }.run(note).await?;
        Ok(heard)
    }

    pub(super) fn changes_format(&self) -> bool {
        !self.changes.is_empty()
    }

    /// Where the first `count` frames end. The last lasts about as long as those before it.
    pub(super) fn end_of(&self, count: usize) -> Micros {
        let last = &self.positions[count.saturating_sub(3)..count];
        let step = last.windows(2).map(|pair| pair[1] - pair[0]).min().unwrap_or_default();
        last.last().map_or(Micros(0), |at| *at + step)
    }

    /// The span in which a filter must be switched on to reach all that a result plays between two positions.
    ///
    /// A filter is switched on for whole frames, by their start. Where the format changes, [`Self::in_step`] cannot cut
    /// frames into short ones.
    pub(super) fn reaching(&self, from: Micros, to: Micros) -> (Micros, Micros) {
        if !self.changes_format() {
            return (from, to);
        }
        let first = self.positions.iter().copied().filter(|start| *start <= from).max().unwrap_or(from);
        (first - HALF_A_MILLISECOND, to + HALF_A_MILLISECOND)
    }

    /// The filters, for timestamps that count from position 0. `mutes` are filters too, each before a comma.
    pub(super) fn in_step(&self, mutes: &str) -> String {
        if !self.changes_format() {
            // A filter is switched on for whole frames, and those of AVI and WAV can be longer than a mask's margin.
            return format!("{},asetnsamples=256:0,{mutes}anull", filled());
        }
        let gaps = [0].iter().chain(&self.changes).map(|frame| (self.positions[*frame], self.end_of(*frame)));
        let gaps = gaps.filter(|(at, before)| *at - *before > GAP_MIN).take(GAPS_MAX);
        let gaps: String = gaps.map(|(at, before)| format!("-lt(abs(T-{at}),0.01)*{}", at - before)).collect();
        // One silent sample marks the start of the pause, and the resampler fills what lies between it and the first frame.
        // A filter that cuts or joins frames would lose those that it holds at the next change. `ainterleave` needs that
        // time base, which a conversion of the samples in one branch would undo.
        let mark = format!("atrim=end_sample=1,volume=0,asetpts='min(PTS,(T{gaps})/TB)'");
        let marked = format!("aformat=fltp,asettb=AVTB,asplit[first][all];[first]{mark}[mark];[mark][all]ainterleave");
        format!("{mutes}{marked},{FILL},atrim=start=0")
    }
}

/// The filters for sound of one format: nothing before position 0, and silence before its first frame and in its pauses.
pub(super) fn filled() -> String {
    format!("atrim=start=0,{FILL}:first_pts=0")
}
