//! Reads an original for the masking desk: the times of its frames, the loudness of its sound, and where a
//! target goes. All of it is read under the session, and nothing reaches a disk.

use std::io;
use std::process::Stdio;

use bytes::Bytes;
use futures::{Stream, StreamExt as _};
use strongroom_client::Failure;
use strongroom_types::msg;
use tokio::process::Command;

use super::confine;
use super::run::Micros;
use super::streams::{PACKETS, Packet};
use super::viewing::{Options, Probed, Running, Source};

/// Values of [`Source::loudness`].
pub const LOUDNESS_PER_SECOND: u32 = 50;
/// Boxes of [`Source::follow`].
pub const BOXES_PER_SECOND: u32 = 15;
/// Frames are listed so far to each side of a position.
const FRAMES_AROUND: Micros = Micros(12_000_000);
/// The system's Python, for which Debian's OpenCV is built.
const TRACKER: [&str; 4] = ["/usr/bin/python3", "-I", "-c", include_str!("track.py")];

impl Source<'_> {
    /// The second at which each picture around a position begins, in order.
    pub async fn frames(&self, probed: &Probed, around_s: f64) -> Result<Vec<f64>, Failure> {
        let (tracks, at) = (&probed.tracks, probed.timestamp(around_s));
        let Some(picture) = tracks.picture() else { return Ok(Vec::new()) };
        let from = Some(at - FRAMES_AROUND).filter(|from| *from > tracks.zero).map(|from| from.to_string());
        let interval = format!("{}%{}", from.unwrap_or_default(), at + FRAMES_AROUND);
        let output = format!("-select_streams {} -read_intervals {interval} {PACKETS}", picture.index);
        let listed =
            self.start("ffprobe", Options { input: tracks.timing().to_owned(), output }).await?.output().await?;
        let listed = String::from_utf8_lossy(&listed);
        let shown = listed.lines().filter_map(Packet::parse).filter(|packet| packet.is_shown);
        let mut seconds: Vec<_> = shown.map(|packet| (packet.at.shown - tracks.zero).seconds()).collect();
        seconds.sort_by(f64::total_cmp);
        Ok(seconds)
    }

    /// A byte for each moment from position 0 on: 128 is silence, and 255 the loudest. Quiet sound is made larger.
    pub async fn loudness(&self, probed: &Probed) -> Result<impl Stream<Item = io::Result<Bytes>> + use<>, Failure> {
        let size =
            format!("aformat=channel_layouts=mono,aeval='sqrt(abs(val(0)))':mono,aresample={LOUDNESS_PER_SECOND}");
        let output = format!("{},{size} -flush_packets 1 -f u8 pipe:1", probed.sound_from(probed.timestamp(0.0)));
        self.start("ffmpeg", Options { input: probed.input(), output }).await?.pieces().await
    }

    /// Follows what a box holds at a position. Each line is a box as `LEFT,TOP,WIDTH,HEIGHT` in percent, and they end
    /// where the target is lost or the film ends. `STRONGROOM_TRACKER` names another program that does what `track.py`
    /// does. Fails if the tracker gives no box at all.
    pub async fn follow(
        &self,
        probed: &Probed,
        from_s: f64,
        sides: [f64; 4],
    ) -> Result<impl Stream<Item = io::Result<Bytes>> + use<>, Failure> {
        let failed = || Failure::failed(msg!("tracker-failed")).hint(msg!("hint-install-tracker"));
        let from = probed.timestamp(from_s);
        let input = probed.seek(from, |options| self.ffmpeg(options)).await;
        let pictures = probed.pictures_from(from, BOXES_PER_SECOND, "scale='2*trunc(min(960,iw)/2)':-2");
        let output = format!("{pictures} -fps_mode vfr -pix_fmt rgb24 -c:v ppm -f image2pipe pipe:1");
        let mut decoder = self.start("ffmpeg", Options { input, output }).await?;
        let pictures: Stdio = decoder.take_output().try_into().map_err(|_| failed())?;
        let named = std::env::var_os("STRONGROOM_TRACKER").filter(|program| !program.is_empty());
        let mut tracker = Command::new(named.as_deref().unwrap_or_else(|| TRACKER[0].as_ref()));
        tracker.args(if named.is_some() { &[] } else { &TRACKER[1..] }).args(sides.map(|side| side.to_string()));
        tracker.env("OPENBLAS_NUM_THREADS", "1").stdin(pictures).stdout(Stdio::piped()).stderr(Stdio::null());
        let child = tracker.kill_on_drop(true).spawn().inspect(confine::limit_memory).map_err(|_| failed())?;
        let boxes = Running::of(child).pieces().await.map_err(|_| failed())?;
        Ok(boxes.map(move |piece| {
            let _decoder = &decoder;
            piece
        }))
    }
}
