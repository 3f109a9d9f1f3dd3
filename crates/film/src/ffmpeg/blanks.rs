//! Finds the **blanks** of a recording: stretches in which its picture is dark, or its sound is silent.
//!
//! It says only what it saw. A track that cannot be decoded, or a file with several tracks of a kind, is "not checked". A
//! stretch reaches no further than its samples, and "none found" needs samples of the whole film. `docs/use/station.md` has
//! the thresholds for users.

mod pictures;

use std::cmp::Reverse;
use std::sync::Arc;
use std::time::Duration;

use strongroom_client::Failure;
use strongroom_types::media_facts::{BLANKS_MAX, MediaFacts, Pause};
use strongroom_types::{MediaType, msg};
use tokio::io::AsyncReadExt as _;

use super::failure::launch_failure;
use super::viewing::{Conversion, ProbedFile, Running};
use super::{Offset, Track, Tracks, late, tracks};
use crate::player::LocalFile;

/// A shorter stretch is none, as a shorter pause is no gap.
const STRETCH_MIN_MS: u32 = 10_000;
/// Nothing is said of the time between two samples that lie further apart.
const SAMPLES_APART_MAX_MS: u32 = 7_000;
/// A lower rate would filter out high tones, and leave silence.
const SAMPLES_PER_SECOND: usize = 48_000;
/// From the lowest to the highest sample of a silent second, of 65,536: -60 dBFS, which is below a quiet room.
const SILENT_SWING_MAX: i32 = 64;
/// A check may take this long, and half the recording's length.
const TIMEOUT_MIN: Duration = Duration::from_secs(120);
/// Two days of sound.
const SAMPLES_MAX: usize = 48 * 3600;

/// Whether the picture or the sound is blank at a position.
#[derive(Clone, Copy)]
struct Sample {
    at_ms: u32,
    is_blank: bool,
}

/// What a file says of its time.
#[derive(Clone, Copy)]
struct Timeline<'a> {
    length_ms: Option<u32>,
    pauses: &'a [Pause],
}

/// Whether a file is worth a check: film or sound of a known format that is long enough for a stretch, or of unknown length.
#[must_use]
pub fn may_have_blank_stretches(facts: &MediaFacts, media_type: Option<MediaType>, length_ms: i64) -> bool {
    media_type.is_some_and(MediaType::has_duration)
        && !facts.is_companion
        && !facts.container.is_empty()
        && !(1..STRETCH_MIN_MS.into()).contains(&length_ms)
}

/// Writes what it could check into `facts`, and fails if that was not all. Its programs give way to all other work.
pub async fn detect_blanks(file: LocalFile, facts: &mut MediaFacts) -> Result<(), Failure> {
    let file = Arc::new(file);
    let json =
        Running::start_on_local_file(&file, "ffprobe", ProbedFile::ffprobe_options()).await?.collect_output().await?;
    let mut early = Vec::new();
    if Tracks::from_probe(&json, &[], &[]).is_mpeg() {
        let head = Arc::clone(&file).read_plain_bytes(0, tracks::HEAD_BYTES).await.map_err(launch_failure)?;
        early = late::parse_early_tracks(head).await?;
    }
    let probed = ProbedFile::from_tracks(Tracks::from_probe(&json, &early, &[]));
    let tracks = &probed.tracks;
    let film = Timeline { length_ms: tracks.length.map(|length| Offset::from_micros(length).0), pauses: &facts.pauses };

    let mut film_end_ms = None;
    let dark = match &tracks.pictures[..] {
        [picture @ Track { is_playable: true, .. }] => {
            Some(film.run_with_timeout(pictures::sample_pictures(&file, (tracks, picture), film)).await.and_then(
                |samples| {
                    film_end_ms = Some(film.film_end_from_pictures(&samples));
                    film.conclusive_blank_stretches(&samples, film_end_ms)
                },
            ))
        }
        _ => None,
    };
    let heard = match &tracks.sounds[..] {
        [Track { is_playable: true, .. }] => Some(film.run_with_timeout(sample_sound(&file, &probed)).await),
        // A track of an unknown kind may be sound, and so may one that begins after the part that was probed.
        [] if tracks.others == 0 && !tracks.is_headerless_stream() && film_end_ms.is_some() => Some(Ok(Vec::new())),
        _ => None,
    };
    let silent = heard.map(|samples| find_silent_stretches(samples?, film, film_end_ms));

    let dark = dark.transpose();
    let silent = silent.transpose();
    facts.dark = dark.as_ref().ok().cloned().flatten();
    facts.silent = silent.as_ref().ok().cloned().flatten();
    dark.and(silent).map(drop)
}

impl Timeline<'_> {
    async fn run_with_timeout<T>(self, check: impl Future<Output = Result<T, Failure>>) -> Result<T, Failure> {
        let duration = TIMEOUT_MIN + Duration::from_millis(self.length_ms.unwrap_or(0).into()) / 2;
        let checked = tokio::time::timeout(duration, Box::pin(check)).await;
        checked.unwrap_or_else(|_| Err(Failure::failed(msg!("viewing-timed-out", duration))))
    }

    /// The stretches that the samples show. That there is none is said only if they leave no time out.
    fn conclusive_blank_stretches(self, samples: &[Sample], end_ms: Option<u32>) -> Result<Vec<Pause>, Failure> {
        let found = blank_runs(samples, end_ms, self.pauses);
        if found.is_empty() && !self.is_covered_by(samples) {
            return Err(Failure::failed(msg!("blanks-part-not-seen")));
        }
        Ok(found)
    }

    /// Whether all that the film has recorded is near a sample.
    fn is_covered_by(self, samples: &[Sample]) -> bool {
        let positions: Vec<_> =
            [0].into_iter().chain(samples.iter().map(|one| one.at_ms)).chain(self.length_ms).collect();
        !samples.is_empty()
            && positions.windows(2).all(|two| self.recorded_ms_between(two[0], two[1]) <= SAMPLES_APART_MAX_MS)
    }

    /// The time between two positions, without the pauses.
    fn recorded_ms_between(self, from_ms: u32, to_ms: u32) -> u32 {
        let paused = self.pauses.iter().map(|pause| pause.to_ms.min(to_ms).saturating_sub(pause.from_ms.max(from_ms)));
        paused.fold(to_ms.saturating_sub(from_ms), u32::saturating_sub)
    }

    /// A film that was cut short still has its whole length in its header, so the last picture must bear that out.
    fn film_end_from_pictures(self, samples: &[Sample]) -> u32 {
        let apart_ms = samples.windows(2).map(|two| two[1].at_ms - two[0].at_ms).max().unwrap_or(SAMPLES_APART_MAX_MS);
        self.plausible_end_ms(samples.last().map_or(0, |last| last.at_ms), apart_ms.min(SAMPLES_APART_MAX_MS))
    }

    /// The stated length if no further sample was due before it, and else the last position that was seen.
    fn plausible_end_ms(self, last_ms: u32, apart_ms: u32) -> u32 {
        self.length_ms.filter(|length_ms| length_ms.abs_diff(last_ms) <= apart_ms + 1000).unwrap_or(last_ms)
    }
}

/// Where the film goes on after its sound has ended, it is silent.
fn find_silent_stretches(
    mut samples: Vec<Sample>,
    film: Timeline<'_>,
    film_end_ms: Option<u32>,
) -> Result<Vec<Pause>, Failure> {
    let rest = (samples.last().map_or(0, |last| last.at_ms + 1000)..film_end_ms.unwrap_or(0)).step_by(1000);
    samples.extend(rest.take(SAMPLES_MAX).map(|at_ms| Sample { at_ms, is_blank: true }));
    // The sound may also go on after the last picture.
    let sound_end_ms = samples.last().map(|last| film.plausible_end_ms(last.at_ms + 1000, 0));
    let goes_on = sound_end_ms > film_end_ms.map(|end_ms| end_ms + 1000);
    film.conclusive_blank_stretches(&samples, if goes_on { sound_end_ms } else { film_end_ms })
}

/// A sample for each second. Two channels stay apart, since one can cancel the other.
async fn sample_sound(file: &Arc<LocalFile>, probed: &ProbedFile) -> Result<Vec<Sample>, Failure> {
    let Conversion { first, second } =
        probed.sound_only_conversion("", &format!("-ac 2 -ar {SAMPLES_PER_SECOND} -f s16le pipe:1"));
    let mut decoder =
        Running::start_on_local_file(file, "ffmpeg", first).await?.pipe_into_second(second)?.with_low_priority();
    let mut output = decoder.take_output();
    let mut second = vec![0; 4 * SAMPLES_PER_SECOND];
    let mut samples = Vec::new();
    for at_ms in (0..).step_by(1000).take(SAMPLES_MAX) {
        if output.read_exact(&mut second).await.is_err() {
            break;
        }
        let level = |two: &[u8; 2]| i32::from(i16::from_le_bytes(*two));
        let mut low = i32::MAX;
        let mut high = i32::MIN;
        let is_blank = second.as_chunks::<2>().0.iter().map(level).all(|level| {
            (low, high) = (low.min(level), high.max(level));
            high - low <= SILENT_SWING_MAX
        });
        samples.push(Sample { at_ms, is_blank });
    }
    drop(output);
    if decoder.wait_and_report_success().await.map_err(launch_failure)? {
        Ok(samples)
    } else {
        Err(unreadable_failure())
    }
}

/// The runs of blank samples, or the longest of them. A pause is a gap already, so it ends a run.
fn blank_runs(samples: &[Sample], length_ms: Option<u32>, pauses: &[Pause]) -> Vec<Pause> {
    let runs =
        samples.chunk_by(|one, next| one.is_blank && next.is_blank && is_continuous(one.at_ms, next.at_ms, pauses));
    let last_ms = samples.last().map(|last| last.at_ms);
    let stretch = |run: &[Sample]| {
        let first = run.first()?;
        let last = run.last()?;
        let end_ms =
            length_ms.filter(|end_ms| Some(last.at_ms) == last_ms && is_continuous(last.at_ms, *end_ms, pauses));
        let found = Pause { from_ms: first.at_ms, to_ms: end_ms.unwrap_or(last.at_ms) };
        (run.len() > 1 && found.to_ms - found.from_ms >= STRETCH_MIN_MS).then_some(found)
    };
    let mut found: Vec<_> = runs.filter_map(stretch).collect();
    found.sort_by_key(|one| Reverse(one.to_ms - one.from_ms));
    found.truncate(BLANKS_MAX);
    found.sort_by_key(|one| one.from_ms);
    found
}

/// Whether a sample can speak for the time up to a later position.
fn is_continuous(from_ms: u32, to_ms: u32, pauses: &[Pause]) -> bool {
    to_ms.checked_sub(from_ms).is_some_and(|apart| apart <= SAMPLES_APART_MAX_MS)
        && !overlaps_pause(from_ms, to_ms, pauses)
}

fn overlaps_pause(from_ms: u32, to_ms: u32, pauses: &[Pause]) -> bool {
    pauses.iter().any(|pause| pause.from_ms < to_ms && from_ms < pause.to_ms)
}

fn unreadable_failure() -> Failure {
    Failure::failed(msg!("viewing-format-unknown"))
}

#[cfg(test)]
mod tests {
    use super::*;

    /// A sample every five seconds, of which `#` is blank.
    fn blank_runs_in_pattern(drawn: &str, length_s: u32, pauses: &[Pause]) -> Vec<(u32, u32)> {
        let samples = (0..).step_by(5000).zip(drawn.chars()).filter(|(_, sign)| *sign != ' ');
        let samples: Vec<_> = samples.map(|(at_ms, sign)| Sample { at_ms, is_blank: sign == '#' }).collect();
        let found = blank_runs(&samples, Some(length_s * 1000), pauses);
        found.iter().map(|one| (one.from_ms / 1000, one.to_ms / 1000)).collect()
    }

    #[test]
    fn a_stretch_claims_no_more_than_its_samples_show() {
        assert_eq!(blank_runs_in_pattern(".###.##..", 45, &[]), [(5, 15)], "five seconds are too few");
        assert_eq!(blank_runs_in_pattern("..###", 24, &[]), [(10, 24)], "the last sample speaks for the end");
        assert_eq!(blank_runs_in_pattern("..###", 60, &[]), [(10, 20)], "but not for an end that is far away");
        assert_eq!(blank_runs_in_pattern("....#", 34, &[]), [], "one picture is no stretch");
        assert_eq!(blank_runs_in_pattern("###    ###.", 55, &[]), [(0, 10), (35, 45)]);
        assert_eq!(
            blank_runs_in_pattern("#########.", 50, &[Pause { from_ms: 11_000, to_ms: 29_000 }]),
            [(0, 10), (30, 40)]
        );
        let many = blank_runs_in_pattern(&format!("{}#####.", "###.".repeat(100)), 9999, &[]);
        assert_eq!((many.len(), many.last()), (BLANKS_MAX, Some(&(2000, 2020))), "the longest stays");
    }
}
