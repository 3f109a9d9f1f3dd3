//! Probes a file, and reads on in an MPEG stream for tracks that begin late, as sound does after a camera's silent pre-recording.
//!
//! ffmpeg knows only the tracks of the part that it has probed. Each run that uses a late track must probe as far.

use std::ops::Range;
use std::time::Duration;

use strongroom_client::Failure;
use strongroom_media::{LateTrackSearch, Stopped};
use strongroom_types::limits;
use tokio::time::Instant;

use super::tracks::{HEAD_BYTES, Track, Tracks};

/// A viewer waits for a quick search, so it ends after about a minute of film, or sooner on a slow line.
const QUICK_BYTES_MAX: u64 = 64 << 20;
const QUICK_TIME_MAX: Duration = Duration::from_secs(2);
/// ffmpeg's own limit, which it needs behind a track's first packet too.
const PROBE_BYTES: u64 = 5_000_000;
/// A day, so that only the bytes limit a probe.
const ANALYZE_MICROS: u64 = 86_400_000_000;

/// How far a stream is read for its tracks.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum SearchDepth {
    /// Until a picture and a sound have begun, within limits.
    Quick,
    WholeFile,
}

/// `ffprobe` answers `tracks::ENTRIES` with these options before the file.
pub(super) async fn probe_all_tracks<R, P>(
    (size_bytes, depth): (u64, SearchDepth),
    read: impl Fn(Range<u64>) -> R,
    ffprobe: impl Fn(String) -> P,
) -> Result<Tracks, Failure>
where
    R: Future<Output = Result<Vec<u8>, Failure>>,
    P: Future<Output = Result<Vec<u8>, Failure>>,
{
    // A viewer makes do with the first answer. A copy must not, because it would lack a track.
    let or_first = |further: Result<Vec<u8>, Failure>, first| match depth {
        SearchDepth::Quick => Ok(further.unwrap_or(first)),
        SearchDepth::WholeFile => further,
    };
    let mut json = ffprobe(String::new()).await?;
    let tracks = Tracks::from_probe(&json, &[], &[]);
    if !tracks.is_mpeg() {
        // A copy of a stream that was cut between two key frames has its header as late as the stream has.
        let further = format!("-probesize {QUICK_BYTES_MAX} -analyzeduration {ANALYZE_MICROS}");
        return Ok(if lacks_picture_header(&tracks) {
            Tracks::from_probe(&or_first(ffprobe(further).await, json)?, &[], &[])
        } else {
            tracks
        });
    }
    let head = read(0..size_bytes.min(HEAD_BYTES)).await?;
    let early = parse_early_tracks(head.clone()).await?;
    // Our parser sees only the start of each packet, so it may miss a header. It looks for one only where ffprobe has none.
    let awaits_header = lacks_picture_header(&Tracks::from_probe(&json, &early, &[]));
    let mut search = scan_part(LateTrackSearch::new(awaits_header), head).await?;
    let began = Instant::now();
    while search.scanned_byte_count() < size_bytes {
        let from = search.scanned_byte_count();
        let is_enough = search.has_video_and_audio() || from >= QUICK_BYTES_MAX || began.elapsed() >= QUICK_TIME_MAX;
        if depth == SearchDepth::Quick && is_enough {
            break;
        }
        match read(from..size_bytes.min((from + 1).next_multiple_of(limits::CHUNK_BYTES as u64))).await {
            Ok(part) if !part.is_empty() => search = scan_part(search, part).await?,
            Err(failure) if depth == SearchDepth::WholeFile => return Err(failure),
            // An item whose end is lost still plays up to there. Its tracks then say that more may follow.
            Ok(_) | Err(_) => break,
        }
    }
    let late = search.late_tracks();
    if let Some(within_bytes) = late.iter().map(|late| late.within_bytes).max() {
        // Without this answer the late tracks are still named, as ones that do not play.
        json = or_first(ffprobe(probing_options(within_bytes)).await, json)?;
    }
    let mut tracks = Tracks::from_probe(&json, &early, late);
    tracks.may_have_more = search.scanned_byte_count() < size_bytes;
    Ok(tracks)
}

/// The tracks that our own parser finds in the first part of a stream.
pub(super) async fn parse_early_tracks(head: Vec<u8>) -> Result<Vec<strongroom_media::Track>, Failure> {
    let probe = move || {
        strongroom_media::probe_skipping_middle(head.len() as u64, &mut |offset, buffer| {
            let from = usize::try_from(offset).map_err(std::io::Error::other)?;
            buffer.copy_from_slice(&head[from..][..buffer.len()]);
            Ok(())
        })
    };
    Ok(wait_for_parser(probe).await?.tracks)
}

async fn scan_part(search: LateTrackSearch, part: Vec<u8>) -> Result<LateTrackSearch, Failure> {
    wait_for_parser(move || search.with_next_part(&part)).await
}

/// Without our parser, sound could be decoded as the wrong codec, so a film whose parser is stopped is not played.
async fn wait_for_parser<T: Send + 'static>(
    job: impl FnOnce() -> Result<T, Stopped> + Send + 'static,
) -> Result<T, Failure> {
    let done = tokio::task::spawn_blocking(job).await.expect("a parser's panic stays in its worker");
    done.map_err(|stopped| {
        stopped.machine_remedy().into_iter().fold(Failure::failed(stopped.cause()), Failure::or_hint)
    })
}

/// Whether a picture has a codec that ffmpeg decodes, and ffprobe has not met the header that gives its size.
fn lacks_picture_header(tracks: &Tracks) -> bool {
    tracks.pictures.iter().any(|it| !it.is_playable && ["h264", "hevc", "mpeg2video"].contains(&it.codec.as_str()))
}

/// The options before the file with which ffmpeg finds these tracks. They begin with a space, if there are any.
pub(super) fn probing_options_for_tracks<'a>(tracks: impl IntoIterator<Item = &'a Track>) -> String {
    let within_bytes = tracks.into_iter().filter_map(|track| track.late.as_ref()).map(|late| late.within_bytes).max();
    within_bytes.map(|bytes| format!(" {}", probing_options(bytes))).unwrap_or_default()
}

/// With `nobuffer` the probed packets are not kept in memory. None is lost, because ffmpeg reads an MPEG file anew after
/// it has looked for the length.
fn probing_options(within_bytes: u64) -> String {
    format!("-fflags +nobuffer -probesize {} -analyzeduration {ANALYZE_MICROS}", within_bytes + PROBE_BYTES)
}
