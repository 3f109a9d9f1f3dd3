//! Finds the **blanks** of a recording: stretches in which its picture is dark, or its sound is silent.
//!
//! It says only what it saw. A track that cannot be decoded, or a file with several tracks of a kind, is "not checked", and a
//! stretch reaches no further than its samples. `docs/use/station.md` has the thresholds for users.

use std::cmp::Reverse;
use std::process::Stdio;
use std::sync::Arc;
use std::time::Duration;

use strongroom_client::Failure;
use strongroom_types::media_facts::{BLANKS_MAX, MediaFacts, Pause};
use strongroom_types::{MediaType, msg};
use tokio::io::{AsyncBufReadExt as _, AsyncReadExt as _, BufReader};
use tokio::time::timeout;

use super::run::{Micros, not_run};
use super::viewing::{self, Conversion, Options, ProbedFile, Running};
use super::{InstalledFfmpeg, Offset, Track, Tracks, confine, tracks};
use crate::player::LocalFile;

/// A shorter stretch is none, as a shorter pause is no gap.
const STRETCH_MIN_MS: u32 = 10_000;
/// Nothing is said of the time between two samples that lie further apart.
const SAMPLES_APART_MAX_MS: u32 = 15_000;
/// One key frame in so many seconds is decoded, since that is nearly all of the cost.
const PICTURES_APART_S: u32 = 3;
/// Prints each picture's share of pixels below 32 of 255. Shrinking it first evens out a sensor's noise.
const DARKNESS: &str = "-v error -threads 1 -skip_frame nokey -skip_loop_filter all -copyts -f nut -i pipe:0 -vf \
    settb=AVTB,scale=320:180:flags=area,format=gray,blackframe=0:32,metadata=print:file=- -f null -";
/// The rest of a dark picture is for the time and the number that a camera writes into it.
const DARK_PERCENT_MIN: u32 = 95;
const SAMPLES_PER_SECOND: usize = 8000;
/// From the lowest to the highest sample of a silent second, of 65,536: -60 dBFS, which is below a quiet room.
const SILENT_SWING_MAX: i32 = 64;
/// A check may take this long, and a tenth of the recording's length.
const TIMEOUT_MIN: Duration = Duration::from_secs(120);
/// Two days of sound.
const SAMPLES_MAX: usize = 48 * 3600;

/// Whether the picture or the sound is blank at a position.
#[derive(Clone, Copy)]
struct Sample {
    at_ms: u32,
    is_blank: bool,
}

/// Whether a file is worth a check: film or sound of a known format that is long enough for a stretch, or of unknown length.
#[must_use]
pub fn can_have(facts: &MediaFacts, media_type: Option<MediaType>, length_ms: i64) -> bool {
    media_type.is_some_and(MediaType::has_length)
        && !facts.is_companion
        && !facts.container.is_empty()
        && !(1..STRETCH_MIN_MS.into()).contains(&length_ms)
}

/// Writes what it could check into `facts`, and fails if that was not all. Its programs give way to all other work.
pub async fn detect(file: LocalFile, facts: &mut MediaFacts) -> Result<(), Failure> {
    let file = Arc::new(file);
    let json = Running::on_local(&file, "ffprobe", ProbedFile::options()).await?.output().await?;
    let head = Arc::clone(&file).read(0, tracks::HEAD_BYTES).await.map_err(not_run)?;
    let probed = ProbedFile::of(Tracks::of(&json, &head, &[]));
    let (tracks, length_ms) = (&probed.tracks, probed.tracks.length.map(|length| Offset::of(length).0));
    let limit = TIMEOUT_MIN + Duration::from_millis(length_ms.unwrap_or(0).into()) / 10;
    let mut failure = None;
    let mut outcome = |checked: Result<Result<Vec<Sample>, Failure>, _>| {
        let checked = checked.unwrap_or_else(|_| Err(Failure::failed(msg!("viewing-timed-out", duration = limit))));
        checked.map_err(|why| failure = Some(why)).ok()
    };
    // A film that was cut short still has its whole length in its header, so the last picture must bear that out.
    let mut film_end_ms = None;
    if let [picture @ Track { is_playable: true, .. }] = &tracks.pictures[..]
        && let Some(samples) = outcome(timeout(limit, pictures(&file, picture, tracks.zero, &facts.pauses)).await)
    {
        let last_ms = samples.last().map_or(0, |last| last.at_ms);
        let apart_ms = samples.windows(2).map(|two| two[1].at_ms - two[0].at_ms).max().unwrap_or(SAMPLES_APART_MAX_MS);
        film_end_ms = Some(end_after(last_ms, apart_ms.min(SAMPLES_APART_MAX_MS), length_ms));
        facts.dark = Some(stretches(&samples, film_end_ms, &facts.pauses));
    }
    let samples = match &tracks.sounds[..] {
        [Track { is_playable: true, .. }] => outcome(timeout(limit, sound(&file, &probed)).await),
        // A track of an unknown kind may be sound, and so may one that begins after the part that was probed.
        [] if tracks.others == 0 && !tracks.is_stream() && film_end_ms.is_some() => Some(Vec::new()),
        _ => None,
    };
    facts.silent = samples.map(|mut samples| {
        // Where the film goes on after its sound has ended, it is silent.
        let rest = (samples.last().map_or(0, |last| last.at_ms + 1000)..film_end_ms.unwrap_or(0)).step_by(1000);
        samples.extend(rest.take(SAMPLES_MAX).map(|at_ms| Sample { at_ms, is_blank: true }));
        let sound_end_ms = samples.last().map(|last| end_after(last.at_ms + 1000, 0, length_ms));
        stretches(&samples, film_end_ms.or(sound_end_ms), &facts.pauses)
    });
    failure.map_or(Ok(()), Err)
}

/// One ffmpeg chooses the pictures and another decodes them, because no release before 7.0 can drop packets before a decoder.
async fn pictures(
    file: &Arc<LocalFile>,
    track: &Track,
    zero: Micros,
    pauses: &[Pause],
) -> Result<Vec<Sample>, Failure> {
    let rate = track.rate().map_or(25, |(count, seconds)| (count / seconds).clamp(1, 120));
    let thinning = InstalledFfmpeg::find().await?.thinning(PICTURES_APART_S * rate);
    let input = "-fflags +genpts -copyts".to_owned();
    let output = format!("-map 0:{} -c copy {thinning} -f nut pipe:1", track.index);
    let mut chooser = Running::on_local(file, "ffmpeg", Options { input, output }).await?.in_background();
    let chosen: Stdio = chooser.take_output().try_into().map_err(not_run)?;
    let decoder = viewing::spawn(confine::command("ffmpeg").args(DARKNESS.split_whitespace()).stdin(chosen), None);
    let mut decoder = Running::of(decoder.map_err(not_run)?).in_background();
    let (mut lines, mut at_ms, mut samples) =
        (BufReader::new(decoder.take_output().take(64 << 20)).lines(), None, Vec::new());
    while let Some(line) = lines.next_line().await.map_err(not_run)? {
        if let Some(percent) = line.strip_prefix("lavfi.blackframe.pblack=") {
            let is_blank = percent.parse().is_ok_and(|percent: u32| percent >= DARK_PERCENT_MIN);
            samples.extend(at_ms.take().map(|at_ms| Sample { at_ms, is_blank }));
        } else {
            let timestamp = line.split_whitespace().find_map(|word| word.strip_prefix("pts:")?.parse().ok());
            at_ms = timestamp.map(|timestamp| Offset::of(Micros(timestamp) - zero).0);
        }
    }
    let is_whole = chooser.has_succeeded().await.map_err(not_run)? && decoder.has_succeeded().await.map_err(not_run)?;
    // Where timestamps jump back, a position is ambiguous. ffmpeg then gives the later pictures one and the same.
    if !is_whole || samples.is_empty() || !samples.is_sorted_by(|one, next| one.at_ms < next.at_ms) {
        return Err(unreadable());
    }
    // Some cameras write few key frames while nothing moves, as behind a covered lens. "None found" would then be a guess.
    let hides = |two: &[Sample]| {
        let (from_ms, to_ms) = (two[0].at_ms, two[1].at_ms);
        (two[0].is_blank || two[1].is_blank) && !goes_on(from_ms, to_ms, &[]) && !is_paused(from_ms, to_ms, pauses)
    };
    let is_doubtful = samples.windows(2).any(hides) || matches!(samples[..], [Sample { is_blank: true, .. }]);
    if is_doubtful && stretches(&samples, None, pauses).is_empty() {
        return Err(Failure::failed(msg!("blanks-too-few-key-frames")));
    }
    Ok(samples)
}

/// A sample for each second. Two channels stay apart, since one can cancel the other.
async fn sound(file: &Arc<LocalFile>, probed: &ProbedFile) -> Result<Vec<Sample>, Failure> {
    let Conversion { first, second } = probed.sound("", &format!("-ac 2 -ar {SAMPLES_PER_SECOND} -f s16le pipe:1"));
    let mut decoder = Running::on_local(file, "ffmpeg", first).await?.feeding(second)?.in_background();
    let (mut output, mut second, mut samples) = (decoder.take_output(), vec![0; 4 * SAMPLES_PER_SECOND], Vec::new());
    for at_ms in (0..).step_by(1000).take(SAMPLES_MAX) {
        if output.read_exact(&mut second).await.is_err() {
            break;
        }
        let level = |two: &[u8]| i32::from(i16::from_le_bytes([two[0], two[1]]));
        let (mut low, mut high) = (i32::MAX, i32::MIN);
        let is_blank = second.chunks_exact(2).map(level).all(|level| {
            (low, high) = (low.min(level), high.max(level));
            high - low <= SILENT_SWING_MAX
        });
        samples.push(Sample { at_ms, is_blank });
    }
    drop(output);
    if decoder.has_succeeded().await.map_err(not_run)? { Ok(samples) } else { Err(unreadable()) }
}

/// The runs of blank samples, or the longest of them. A pause is a gap already, so it ends a run.
fn stretches(samples: &[Sample], length_ms: Option<u32>, pauses: &[Pause]) -> Vec<Pause> {
    let runs = samples.chunk_by(|one, next| one.is_blank && next.is_blank && goes_on(one.at_ms, next.at_ms, pauses));
    let last_ms = samples.last().map(|last| last.at_ms);
    let stretch = |run: &[Sample]| {
        let (first, last) = (run.first()?, run.last()?);
        let end_ms = length_ms.filter(|end_ms| Some(last.at_ms) == last_ms && goes_on(last.at_ms, *end_ms, pauses));
        let found = Pause { from_ms: first.at_ms, to_ms: end_ms.unwrap_or(last.at_ms) };
        (run.len() > 1 && found.to_ms - found.from_ms >= STRETCH_MIN_MS).then_some(found)
    };
    let mut found: Vec<_> = runs.filter_map(stretch).collect();
    found.sort_by_key(|one| Reverse(one.to_ms - one.from_ms));
    found.truncate(BLANKS_MAX);
    found.sort_by_key(|one| one.from_ms);
    found
}

/// The file's stated length if no further sample was due before it, and else the last position that was seen.
fn end_after(last_ms: u32, apart_ms: u32, length_ms: Option<u32>) -> u32 {
    length_ms.filter(|length_ms| length_ms.abs_diff(last_ms) <= apart_ms + 1000).unwrap_or(last_ms)
}

/// Whether a sample can speak for the time up to a later position.
fn goes_on(from_ms: u32, to_ms: u32, pauses: &[Pause]) -> bool {
    to_ms.checked_sub(from_ms).is_some_and(|apart| apart <= SAMPLES_APART_MAX_MS) && !is_paused(from_ms, to_ms, pauses)
}

fn is_paused(from_ms: u32, to_ms: u32, pauses: &[Pause]) -> bool {
    pauses.iter().any(|pause| pause.from_ms < to_ms && from_ms < pause.to_ms)
}

fn unreadable() -> Failure {
    Failure::failed(msg!("viewing-format-unknown"))
}

#[cfg(test)]
mod tests {
    use super::*;

    /// A sample every five seconds, of which `#` is blank.
    fn found(drawn: &str, length_s: u32, pauses: &[Pause]) -> Vec<(u32, u32)> {
        let samples = (0..).step_by(5000).zip(drawn.chars()).filter(|(_, sign)| *sign != ' ');
        let samples: Vec<_> = samples.map(|(at_ms, sign)| Sample { at_ms, is_blank: sign == '#' }).collect();
        let found = stretches(&samples, Some(length_s * 1000), pauses);
        found.iter().map(|one| (one.from_ms / 1000, one.to_ms / 1000)).collect()
    }

    #[test]
    fn a_stretch_claims_no_more_than_its_samples_show() {
        assert_eq!(found(".###.##..", 45, &[]), [(5, 15)], "five seconds are too few");
        assert_eq!(found("..###", 24, &[]), [(10, 24)], "the last sample speaks for the end");
        assert_eq!(found("..###", 60, &[]), [(10, 20)], "but not for an end that is far away");
        assert_eq!(found("....#", 34, &[]), [], "one picture is no stretch");
        assert_eq!(found("###    ###.", 55, &[]), [(0, 10), (35, 45)]);
        assert_eq!(found("#########.", 50, &[Pause { from_ms: 11_000, to_ms: 29_000 }]), [(0, 10), (30, 40)]);
        let many = found(&format!("{}#####.", "###.".repeat(100)), 9999, &[]);
        assert_eq!((many.len(), many.last()), (BLANKS_MAX, Some(&(2000, 2020))), "the longest stays");
    }
}
