//! Checks a result before it is sealed: it decodes to its end, it has the tracks that were meant and no others, and
//! each of them ends where it does in the original.

use std::ops::Range;
use std::path::Path;

use strongroom_client::Failure;
use strongroom_profile::derived::Method;
use strongroom_types::{Message, msg};

use super::run::{Job, Micros};
use super::sound::Heard;
use super::streams::Streams;
use super::tracks::{Track, TrackChoice};
use super::{DerivationKind, Film, Offset, Plan};

/// Encoders add and drop a frame at the ends.
const TOLERANCE: Micros = Micros(300_000);
/// A clip ends with whole packets, and with so many pictures that are stored before its end and shown after it.
const CLIP_TOLERANCE: Micros = Micros(2_000_000);
const REORDERED_MAX: usize = 16;

#[derive(Default)]
pub(super) struct Checked {
    /// The part of the original that it shows; none for all of it.
    pub(super) part: Option<(Offset, Offset)>,
    pub(super) notes: Vec<Message>,
}

impl Film<'_> {
    /// Decodes a result to its end, and answers whether it has errors. Only a clip may: it copies those of its original.
    pub(super) async fn decode_result_and_detect_errors(
        &self,
        work: DerivationKind<'_>,
        result: &Path,
    ) -> Result<bool, Failure> {
        let input =
            if matches!(work, DerivationKind::Still(_)) { "-format_whitelist png_pipe -f png_pipe" } else { "" };
        let output = "-abort_on empty_output -map 0:V? -map 0:a? -fps_mode vfr -af asetpts=N -f null -";
        let has_errors =
            Job { file: result, ..self.new_ffmpeg_job(input, output) }.run_with_line_callback(|_| {}).await?;
        if has_errors && !matches!(work, DerivationKind::Clip(..)) {
            return Err(Failure::failed(msg!("derive-result-damaged")));
        }
        Ok(has_errors)
    }

    /// Of a damaged original, a track that ends early is a note. Any other difference is refused.
    pub(super) async fn compare_result_with_plan(
        &self,
        work: DerivationKind<'_>,
        plan: &Plan<'_>,
        result: &Path,
        is_damaged: bool,
    ) -> Result<Checked, Failure> {
        let mut start = plan.first - self.streams.tracks.zero;
        if matches!(work, DerivationKind::Still(_)) {
            return Ok(Checked {
                part: Some((Offset::from_micros(start), Offset::from_micros(start))),
                ..Checked::default()
            });
        }
        let made = Streams::probe(result, TrackChoice::default()).await?;
        if !plan.pictures.is_empty() && !made.has_pictures() {
            return Err(Failure::failed(msg!("derive-no-picture")));
        }
        let is_clip = matches!(work, DerivationKind::Clip(..));
        let mut length = made.tracks.length;
        if is_clip {
            let shapes = made.tracks.pictures.iter().map(Track::describe_picture_format);
            if !shapes.eq(plan.pictures.iter().map(|track| track.describe_picture_format())) {
                let message = msg!(
                    "derive-clip-differs",
                    made = made.describe_track_formats(),
                    original = self.streams.describe_track_formats()
                );
                return Err(Failure::failed(message).or_hint(msg!("hint-derive-playable-or-import")));
            }
            // Sound may begin before the first picture.
            let zero = made.tracks.zero;
            start = made.key_frames_up_to(zero).first().map_or(start, |key| start - (key.shown - zero));
        } else {
            // Without sound, it begins with its first picture, and only some versions count the wait for that in its length.
            start = start + made.tracks.zero;
            let last = made.start_of_frame_at(Micros(i64::MAX)).unwrap_or_default();
            let pictures =
                made.tracks.pictures.iter().filter_map(|track| Micros::parse(track.ffprobe_field("duration"))).max();
            let is_silent_and_late = made.tracks.sounds.is_empty() && made.tracks.zero > Micros(0);
            let own = if is_silent_and_late { pictures } else { None };
            length = length.map(|length| last.max(own.unwrap_or(length - made.tracks.zero)));
        }
        let length = if self.streams.has_timeline { length } else { None };
        let mut checked = Checked {
            part: length.map(|length| (Offset::from_micros(start), Offset::from_micros(start + length))),
            notes: Vec::new(),
        };

        let span = start..plan.end.unwrap_or(Micros(i64::MAX));
        let wanted = self.expected_track_ends(plan, &span);
        let tolerance = if is_clip { CLIP_TOLERANCE } else { TOLERANCE };
        let found = self.measure_track_ends(&made, result, is_clip).await?;
        let counts = |ends: (usize, usize)| format!("{}+{}", ends.0, ends.1);
        let meant = (wanted[0].len(), wanted[1].len());
        let has = (found[0].len(), found[1].len());
        // A clip may hold a track with next to nothing in it.
        let is_as_meant = has == meant || (is_clip && has.1 <= plan.sounds.len() && has.1 >= meant.1);
        if !is_as_meant || made.tracks.others > 0 {
            let message = msg!("derive-tracks-differ", made = counts(has), meant = counts(meant));
            return Err(Failure::failed(message).or_hint(msg!("hint-import-derived-file")));
        }
        let can_compare_ends = has == meant && length.is_some();
        if !can_compare_ends {
            return Ok(checked);
        }
        let kinds = [msg!("the-picture-track"), msg!("the-sound-track")];
        for ((kind, wanted), found) in kinds.into_iter().zip(wanted).zip(found) {
            for (wanted, end) in wanted.into_iter().zip(found) {
                let end = start + end;
                let kind = kind.clone();
                let message = msg!(
                    "derive-track-ends-elsewhere",
                    kind,
                    made = Offset::from_micros(end),
                    original = Offset::from_micros(wanted.start)
                );
                let is_early = end < wanted.start - tolerance;
                if end > wanted.end + tolerance || (is_early && !is_damaged) {
                    return Err(Failure::failed(message).or_hint(msg!("hint-import-derived-file")));
                }
                checked.notes.extend(is_early.then_some(message));
            }
        }
        Ok(checked)
    }

    /// Where each picture and each sound that has anything within a span may end there.
    fn expected_track_ends(&self, plan: &Plan<'_>, span: &Range<Micros>) -> [Vec<Range<Micros>>; 2] {
        let count = |positions: &[Micros]| {
            let count = positions.iter().rposition(|at| *at < span.end)? + 1;
            // Where timestamps jump back, nothing is cut.
            (positions[count - 1] >= span.start || !self.streams.has_timeline).then_some(count)
        };
        let of_picture = |track: &&Track| {
            let positions = self.streams.frame_positions(track);
            if positions.is_empty() && !self.streams.has_timeline {
                return Some(span.clone());
            }
            let over = if plan.method == Method::Clip { REORDERED_MAX } else { 0 };
            count(positions).map(|count| positions[count - 1]..positions[(count + over).min(positions.len()) - 1])
        };
        let of_sound = |(_, heard): &(&Track, &Heard)| {
            // Silence fills a pause in which the span ends, or lies.
            let goes_on = heard.positions.last().is_some_and(|last| *last >= span.end);
            match count(&heard.positions) {
                Some(count) => {
                    Some(heard.positions[count - 1]..if goes_on { span.end } else { heard.end_after_frames(count) })
                }
                None => (goes_on && plan.method != Method::Clip).then_some(span.start..span.end),
            }
        };
        [plan.pictures.iter().filter_map(of_picture).collect(), plan.sounds.iter().filter_map(of_sound).collect()]
    }

    /// Where each track of a result ends. Sound that was encoded anew is measured as players do it: by its samples.
    async fn measure_track_ends(
        &self,
        made: &Streams,
        result: &Path,
        is_clip: bool,
    ) -> Result<[Vec<Micros>; 2], Failure> {
        let last = |track| made.frame_positions(track).last().copied().unwrap_or_default();
        let by_samples = format!("asetpts=N/SR/TB+({})/TB,", made.tracks.zero);
        let mut sounds = Vec::new();
        for track in made.tracks.sounds.iter().filter(|track| track.is_playable) {
            let job = Job { file: result, ..self.new_ffmpeg_job("", "") };
            let heard = Heard::measure(job, &made.tracks, track, if is_clip { "" } else { &by_samples }).await?;
            sounds.push(heard.end_after_frames(heard.positions.len()));
        }
        Ok([made.tracks.pictures.iter().map(last).collect(), sounds])
    }
}
