//! Reads an original for the masking desk: the times of its frames, the loudness of its sound, its faces, and where a
//! target goes. All of it is read under the session, and nothing reaches a disk.

use std::io;
use std::process::Stdio;
use std::time::Duration;

use bytes::Bytes;
use futures::{Stream, StreamExt as _, stream};
use strongroom_client::Failure;
use strongroom_types::{Message, msg};
use tokio::time::timeout;

use super::assistant::{self, Assistant};
use super::failure::launch_failure;
use super::late;
use super::run::Micros;
use super::streams::{PACKETS, Packet};
use super::viewing::{Options, ProbedFile, Running, SessionItem};

/// Values of [`SessionItem::stream_loudness`].
pub const LOUDNESS_PER_SECOND: u32 = 50;
/// Pictures that [`SessionItem::follow_object_in_box`] and [`SessionItem::find_faces`] look at.
pub const BOXES_PER_SECOND: u32 = 15;
/// Frames are listed so far to each side of a position.
const FRAMES_AROUND: Micros = Micros(12_000_000);
/// A tracker or a face finder that prints nothing for so long is ended.
const STALL: Duration = Duration::from_secs(300);

impl SessionItem<'_> {
    /// The second at which each picture around a position begins, in order.
    pub async fn frame_times_around(&self, probed: &ProbedFile, around_s: f64) -> Result<Vec<f64>, Failure> {
        let tracks = &probed.tracks;
        let at = probed.timestamp_of_position(around_s);
        let Some(picture) = tracks.chosen_picture() else { return Ok(Vec::new()) };
        let from = Some(at - FRAMES_AROUND).filter(|from| *from > tracks.zero).map(|from| from.to_string());
        let interval = format!("{}%{}", from.unwrap_or_default(), at + FRAMES_AROUND);
        let output = format!("-select_streams {} -read_intervals {interval} {PACKETS}", picture.index);
        let input = format!("{}{}", tracks.packet_timestamp_option(), late::probing_options_for_tracks([picture]));
        let listed = self.start_program("ffprobe", Options { input, output }).await?.collect_output().await?;
        let listed = String::from_utf8_lossy(&listed);
        let shown = listed.lines().filter_map(Packet::parse).filter(|packet| packet.is_shown);
        let mut seconds: Vec<_> = shown.map(|packet| (packet.at.shown - tracks.zero).seconds()).collect();
        seconds.sort_by(f64::total_cmp);
        Ok(seconds)
    }

    /// A byte for each moment from position 0 on: 128 is silence, and 255 the loudest. Quiet sound is made larger.
    pub async fn stream_loudness(
        &self,
        probed: &ProbedFile,
    ) -> Result<impl Stream<Item = io::Result<Bytes>> + use<>, Failure> {
        let size =
            format!(",aformat=channel_layouts=mono,aeval='sqrt(abs(val(0)))':mono,aresample={LOUDNESS_PER_SECOND}");
        self.start_conversion(probed.sound_only_conversion(&size, "-flush_packets 1 -f u8 pipe:1"))
            .await?
            .into_nonempty_stream()
            .await
    }

    /// Follows what a box holds at a position. Each line is a box as `LEFT,TOP,WIDTH,HEIGHT` in percent, and they end
    /// where the target is lost or the film ends. Fails if the tracker gives no box at all.
    pub async fn follow_object_in_box(
        &self,
        probed: &ProbedFile,
        from_s: f64,
        sides: [f64; 4],
    ) -> Result<impl Stream<Item = io::Result<Bytes>> + use<>, Failure> {
        let (decoder, boxes) =
            self.pipe_frames_to_assistant(Assistant::Tracker, sides.to_vec(), probed, from_s, "").await?;
        Ok(boxes.map(move |piece| {
            let _decoder = &decoder;
            piece
        }))
    }

    /// The lines of the face finder for the pictures between two positions: `at SECOND` for its progress, `face KEY_FRAMES`
    /// for a box, and `doubt FROM-TO`. The line `end` comes last, and only if all those pictures were searched.
    pub async fn find_faces(
        &self,
        probed: &ProbedFile,
        from_s: f64,
        to_s: f64,
    ) -> Result<impl Stream<Item = io::Result<Bytes>> + use<>, Failure> {
        let rate = f64::from(BOXES_PER_SECOND);
        let count = format!("-frames:v {:.0}", ((to_s - from_s) * rate).ceil().max(0.0) + 1.0);
        let (mut decoder, lines) =
            self.pipe_frames_to_assistant(Assistant::FaceFinder, vec![from_s, rate], probed, from_s, &count).await?;
        // The face finder cannot tell the end of the film from a read that has failed.
        let end = async move {
            let is_whole = decoder.wait_and_report_success().await?;
            is_whole.then(|| Bytes::from_static(b"\nend\n")).ok_or_else(|| io::Error::other("the film was cut short"))
        };
        Ok(lines.chain(stream::once(end)))
    }

    /// Pipes the pictures from a position on into a program. Answers their decoder, and the program's output.
    async fn pipe_frames_to_assistant(
        &self,
        assistant: Assistant,
        numbers: Vec<f64>,
        probed: &ProbedFile,
        from_s: f64,
        limit: &str,
    ) -> Result<(Running, impl Stream<Item = io::Result<Bytes>> + use<>), Failure> {
        let from = probed.timestamp_of_position(from_s);
        let input = probed.find_seek_options(from, |options| self.run_ffmpeg(options)).await;
        let pictures = probed.picture_stream_options(from, BOXES_PER_SECOND, "scale='2*trunc(min(960,iw)/2)':-2");
        let output = format!("{pictures} {limit} -fps_mode vfr -pix_fmt rgb24 -c:v ppm -f image2pipe pipe:1");
        let mut decoder = self.start_program("ffmpeg", Options { input, output }).await?;
        let pictures: Stdio = decoder.take_output().try_into().map_err(launch_failure)?;
        let mut child = assistant.start(numbers.iter().map(f64::to_string), pictures, None)?;
        let errors = tokio::spawn(assistant::read_last_error_line(child.stderr.take()));
        let Ok(Ok(pieces)) = timeout(STALL, Running::from_child(child).into_nonempty_stream()).await else {
            let said = timeout(Duration::from_secs(1), errors).await.ok().and_then(Result::ok);
            let said = said.filter(|said| !said.is_empty());
            return Err(assistant.to_failure(said.map_or_else(|| msg!("assistant-gave-nothing"), Message::text)));
        };
        let until_stalled = stream::try_unfold(Box::pin(pieces), |mut pieces| async move {
            Ok::<_, io::Error>(timeout(STALL, pieces.next()).await?.transpose()?.map(|piece| (piece, pieces)))
        });
        Ok((decoder, until_stalled))
    }
}
