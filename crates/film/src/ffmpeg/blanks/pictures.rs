//! Samples the darkness of a film's pictures. Key frames are cheap to decode, and mostly enough. Where they leave a doubt, every
//! picture is decoded.

use std::process::Stdio;
use std::sync::Arc;

use strongroom_client::Failure;
use strongroom_types::msg;
use tokio::io::{AsyncBufReadExt as _, AsyncReadExt as _, BufReader};

use super::{STRETCH_MIN_MS, Sample, Timeline, blank_runs, unreadable_failure};
use crate::ffmpeg::failure::launch_failure;
use crate::ffmpeg::run::Micros;
use crate::ffmpeg::viewing::{self, Options, Running};
use crate::ffmpeg::{InstalledFfmpeg, Offset, Track, Tracks, confine};
use crate::player::LocalFile;

/// One key frame in so many seconds is decoded, since that is nearly all of the cost.
const KEY_FRAMES_APART_S: u32 = 3;
/// NUT has no negative times, which a trimmed film and a clock that wraps have. So key frames travel this much later.
const NUT_SHIFT: Micros = Micros(172_800_000_000);
const QUICK_DECODING: &str = "-threads 1 -skip_loop_filter all -copyts";
/// Two pictures a second. A time that jumps back is let through, so that it is noticed.
const THINNING: &str = "select='isnan(prev_selected_t)+gte(abs(t-prev_selected_t),0.5)'";
/// Prints each picture's share of pixels below 32 of 255. Shrinking it first evens out a sensor's noise.
const DARKNESS: &str =
    "settb=AVTB,scale=320:180:flags=area,format=gray,blackframe=0:32,metadata=print:file=- -f null -";
/// The rest of a dark picture is for the time and the number that a camera writes into it.
const DARK_PERCENT_MIN: u32 = 95;
const OUTPUT_BYTES_MAX: u64 = 64 << 20;

/// Samples in the order of their positions.
pub(super) async fn sample_pictures(
    file: &Arc<LocalFile>,
    (tracks, track): (&Tracks, &Track),
    film: Timeline<'_>,
) -> Result<Vec<Sample>, Failure> {
    // Without the pictures between them, a decoder can give the key frames of open groups out of order.
    if let Ok(samples) = sample_key_frames(file, (tracks, track)).await
        && is_in_order(&samples)
        && are_key_frames_enough(&samples, film)
    {
        return Ok(samples);
    }
    let input = format!("{} {QUICK_DECODING}", tracks.packet_timestamp_option());
    let output = format!("-map 0:{} -vf {THINNING},{DARKNESS}", track.index);
    let samples = read_darkness_samples(
        Running::start_on_local_file(file, "ffmpeg", Options { input, output }).await?,
        tracks.zero,
    )
    .await?;
    if is_in_order(&samples) { Ok(samples) } else { Err(Failure::failed(msg!("blanks-timestamps-jump-back"))) }
}

/// One ffmpeg chooses the pictures and another decodes them, because no release before 7.0 can drop packets before a decoder.
async fn sample_key_frames(file: &Arc<LocalFile>, (tracks, track): (&Tracks, &Track)) -> Result<Vec<Sample>, Failure> {
    let rate = track.frame_rate().map_or(25, |(count, seconds)| (count / seconds).clamp(1, 120));
    let thinning = InstalledFfmpeg::find().await?.key_frame_thinning_option(KEY_FRAMES_APART_S * rate);
    let input = "-fflags +genpts -copyts".to_owned();
    let output = format!("-map 0:{} -c copy {thinning} -output_ts_offset {NUT_SHIFT} -f nut pipe:1", track.index);
    let mut chooser =
        Running::start_on_local_file(file, "ffmpeg", Options { input, output }).await?.with_low_priority();
    let chosen: Stdio = chooser.take_output().try_into().map_err(launch_failure)?;
    let options =
        format!("-v error {QUICK_DECODING} -skip_frame nokey -flags low_delay -f nut -i pipe:0 -vf {DARKNESS}");
    let decoder =
        viewing::spawn_confined(confine::command_with_clean_env("ffmpeg").args(options.split(' ')).stdin(chosen), None);
    let samples =
        read_darkness_samples(Running::from_child(decoder.map_err(launch_failure)?), tracks.zero + NUT_SHIFT).await?;
    if chooser.wait_and_report_success().await.map_err(launch_failure)? {
        Ok(samples)
    } else {
        Err(unreadable_failure())
    }
}

/// What [`DARKNESS`] prints. Pictures before `zero` are in the file, but an edit list hides them.
async fn read_darkness_samples(decoder: Running, zero: Micros) -> Result<Vec<Sample>, Failure> {
    let mut decoder = decoder.with_low_priority();
    let mut lines = BufReader::new(decoder.take_output().take(OUTPUT_BYTES_MAX)).lines();
    let mut at_ms = None;
    let mut samples = Vec::new();
    while let Some(line) = lines.next_line().await.map_err(launch_failure)? {
        if let Some(percent) = line.strip_prefix("lavfi.blackframe.pblack=") {
            let is_blank = percent.parse().is_ok_and(|percent: u32| percent >= DARK_PERCENT_MIN);
            samples.extend(at_ms.take().map(|at_ms| Sample { at_ms, is_blank }));
        } else {
            let timestamp = line.split_whitespace().find_map(|word| word.strip_prefix("pts:")?.parse().ok());
            let position = timestamp.map(|timestamp| Micros(timestamp) - zero);
            // Only the first ones are hidden, and rounding can put the first that is shown just before zero.
            let is_shown = |position: &Micros| !samples.is_empty() || *position > Micros(-1000);
            at_ms = position.filter(is_shown).map(|position| Offset::from_micros(position).0);
        }
    }
    drop(lines);
    let is_whole = decoder.wait_and_report_success().await.map_err(launch_failure)?;
    if is_whole && !samples.is_empty() { Ok(samples) } else { Err(unreadable_failure()) }
}

/// Where timestamps jump back, a position is ambiguous. ffmpeg may then give the later pictures one and the same.
fn is_in_order(samples: &[Sample]) -> bool {
    samples.is_sorted_by(|one, next| one.at_ms < next.at_ms)
}

/// Whether key frames cover the film, and show either a stretch or that there is none.
fn are_key_frames_enough(samples: &[Sample], film: Timeline<'_>) -> bool {
    // Without a true length, nobody knows what follows the last key frame.
    let Some(length_ms) = film.length_ms.filter(|length_ms| samples.iter().all(|one| one.at_ms <= *length_ms)) else {
        return false;
    };
    let lit = samples.iter().filter(|one| !one.is_blank).map(|one| one.at_ms);
    let lit: Vec<_> = [0].into_iter().chain(lit).chain([length_ms]).collect();
    let has_room_for_stretch = lit.windows(2).any(|two| film.recorded_ms_between(two[0], two[1]) > STRETCH_MIN_MS);
    film.is_covered_by(samples) && (!has_room_for_stretch || !blank_runs(samples, None, film.pauses).is_empty())
}
