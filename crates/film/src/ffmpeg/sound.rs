//! When a track has sound, and the filters that keep it in step with the picture.
//!
//! Pauses become silence, because players go by samples. Where the format of the sound changes, ffmpeg sets its filters up
//! anew, and one that fills up from position 0 would do that once more. So one run makes such a sound **steady**: it gives
//! the sound one format, and keeps its times. A second run fills the pauses.

use std::fs::File;
use std::path::Path;

use strongroom_client::Failure;

use super::run::{Job, Micros};
use super::tracks::{Track, Tracks};
use super::{Film, Plan, late};

/// Nothing before position 0, and silence before the first frame and in each pause. A gap under 30 ms is jitter.
pub(super) const FILLED: &str = "atrim=start=0,aresample=async=1:min_hard_comp=0.03:first_pts=0";

/// A track, as it decodes.
#[derive(Default)]
pub(super) struct Heard {
    /// The position at which each frame begins.
    pub(super) positions: Vec<Micros>,
    changes_format: bool,
}

impl Heard {
    /// `filter` is empty, or ends with a comma.
    pub(super) async fn measure(job: Job<'_>, tracks: &Tracks, track: &Track, filter: &str) -> Result<Self, Failure> {
        let input = format!("{}{} -copyts", tracks.input_options(true), late::probing_options_for_tracks([track]));
        let listed = "asettb=AVTB,ametadata=add:k:1,ametadata=print:file=-";
        let output = format!("-map 0:{} -af {filter}{listed} -f null -", track.index);
        let mut heard = Self::default();
        let note = |line: &str| {
            let mut numbers = line.split_whitespace().map(|word| word.split_once(':')?.1.parse::<i64>().ok());
            let (Some(Some(frame)), Some(Some(at))) = (numbers.next(), numbers.next()) else { return };
            // The count of frames begins anew with the filters.
            heard.changes_format |= frame == 0 && !heard.positions.is_empty();
            heard.positions.push(Micros(at) - tracks.zero);
        };
        Job { input: &input, output: &output, ..job }.run_with_line_callback(note).await?;
        Ok(heard)
    }

    pub(super) const fn changes_format(&self) -> bool {
        self.changes_format
    }

    /// Where the first `count` frames end. The last lasts about as long as those before it.
    pub(super) fn end_after_frames(&self, count: usize) -> Micros {
        let last = &self.positions[count.saturating_sub(3)..count];
        let step = last.windows(2).map(|pair| pair[1] - pair[0]).min().unwrap_or_default();
        last.last().map_or(Micros(0), |at| *at + step)
    }
}

impl Film<'_> {
    /// Writes each sound of a plan that needs it into `folder`, in one format and with its times. Answers whether ffmpeg
    /// reported errors. Files of the same names are overwritten, so the folder must be the run's own.
    pub(super) async fn write_uniform_sound_files(&self, plan: &Plan<'_>, folder: &Path) -> Result<bool, Failure> {
        let input = format!("-y {}", plan.input);
        let mut had_errors = false;
        for index in plan.format_changing_sound_indexes() {
            let file = folder.join(format!("{index}.nut"));
            File::create(&file).map_err(Failure::file_error_mapper("write", &file))?;
            // NUT has no negative times, which a stream can have.
            let output = format!("-map 0:{index} -af asetpts=PTS-({})/TB -ar 48000 -c:a pcm_s16le -f nut", plan.zero);
            had_errors |=
                Job { to: Some(&file), ..self.new_ffmpeg_job(&input, &output) }.run_with_line_callback(|_| {}).await?;
        }
        Ok(had_errors)
    }
}

/// The filters of a copy, for timestamps that count from position 0. `mutes` are filters too, each before a comma.
pub(super) fn audio_sync_filters(mutes: &str) -> String {
    // A filter is switched on for whole frames, and those of AVI and WAV can be longer than a mask's margin.
    format!("{FILLED},asetnsamples=256:0,{mutes}anull")
}
