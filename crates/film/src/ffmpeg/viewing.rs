//! Converts an item for one viewer's browser while it is viewed. The programs read it range by range under the viewer's session, and
//! write to a pipe: nothing reaches a disk. Positions are those of clips, stills and masks.

use std::io;
use std::ops::Range;
use std::process::Stdio;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use bytes::{Bytes, BytesMut};
use futures::{Stream, StreamExt as _, stream};
use strongroom_client::report::{Progress, Reporter};
use strongroom_client::{Client, Failure};
use strongroom_i18n::Lang;
use strongroom_proto::access::GrantedItem;
use strongroom_proto::convert::parse_fixed_bytes;
use strongroom_types::{Message, SessionId, msg};
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
use tokio::process::{Child, ChildStdout, Command};
use tokio::task::JoinSet;

use super::confine::{self, Reach};
use super::failure::launch_failure;
use super::late::{self, SearchDepth};
use super::run::{FORMATS, Micros};
use super::tracks::{self, Track, TrackChoice, Tracks};
use super::{HALF_A_MILLISECOND, InstalledFfmpeg, sound};
use crate::player::{LocalFile, Server};

pub(super) const PICTURES: &str = "jpeg_pipe,png_pipe,bmp_pipe,tiff_pipe,webp_pipe,gif";
/// Fragments of half a second. Their pictures are encoded for speed.
const FILM: &str = "-map_metadata -1 -map_chapters -1 -c:a aac -ac 2 -ar 48000 -f mp4 \
    -movflags empty_moov+default_base_moof -frag_duration 500000 pipe:1";
const FILM_PICTURES: &str = "-c:v libx264 -preset ultrafast -tune zerolatency -crf 23 -pix_fmt yuv420p -fps_mode vfr";
/// How the first run of a [`Conversion`] hands over to the second: sound of one format, with its timestamps. The second gives
/// no picture until it has met some sound, so it also gets the sound from before position 0. NUT has no negative times.
const TO_SECOND_RUN: &str = "-c:a pcm_s16le -ac 2 -ar 48000 -output_ts_offset 172800 -flush_packets 1 -f nut pipe:1";
const FROM_FIRST_RUN: &str = "-analyzeduration 1 -fpsprobesize 0 -copyts -itsoffset -172800 -f nut";
const FILM_SIZE: &str = "scale=-2:'2*trunc(min(720,ih)/2)':flags=fast_bilinear";
/// How far before a position a key frame is sought, in turn. After that, the file is read from its beginning.
const LEADS_S: [i64; 5] = [0, 2, 8, 32, 128];
/// A late track joins a conversion so long before it begins.
const JOINS_EARLIER: Micros = Micros(5_000_000);
/// For one picture, one page, or a probe.
const TIMEOUT: Duration = Duration::from_secs(30);
const OUTPUT_BYTES_MAX: u64 = 32 << 20;
/// A PDF is held in memory.
const PDF_BYTES_MAX: u64 = 64 << 20;

/// An item under a session.
pub struct SessionItem<'a> {
    pub client: &'a Client,
    pub session: SessionId,
    pub granted: &'a GrantedItem,
}

/// A file's kind, length and tracks, by its content.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct ProbedFile {
    /// Its type, where every browser shows all of it as it is.
    pub playable_as: Option<&'static str>,
    pub is_still: bool,
    pub length_s: Option<f64>,
    pub tracks: Tracks,
}

/// The options of one run, before and after its file.
pub(super) struct Options {
    pub(super) input: String,
    pub(super) output: String,
}

/// The runs of ffmpeg that convert a file. The second reads the output of the first.
pub(super) struct Conversion {
    pub(super) first: Options,
    pub(super) second: Option<Options>,
}

/// A running program, and the server that it reads from. Both end with this.
pub(super) struct Running {
    child: Child,
    /// The program whose output it reads.
    feeder: Option<Child>,
    log: Arc<Log>,
    _server: JoinSet<()>,
}

impl SessionItem<'_> {
    pub async fn probe(&self, depth: SearchDepth) -> Result<ProbedFile, Failure> {
        let item = parse_fixed_bytes("item_id", &self.granted.item_id)?;
        let read = |range: Range<u64>| async move {
            let mut reading = self.client.range_reader(self.session, item, range);
            let mut bytes = Vec::new();
            while let Some(piece) = reading.next().await? {
                bytes.extend_from_slice(&piece);
            }
            Ok(bytes)
        };
        // An item whose end is lost still plays up to there, so a failed read does not count here.
        let ffprobe = |input| async move {
            let options = Options { input, ..ProbedFile::ffprobe_options() };
            Running { log: Arc::default(), ..self.start_program("ffprobe", options).await? }.collect_output().await
        };
        Box::pin(late::probe_all_tracks((self.granted.size_bytes, depth), read, ffprobe))
            .await
            .map(ProbedFile::from_tracks)
    }

    /// H.264 and AAC in fragmented MP4, from this position on. It is made as fast as it is taken.
    pub async fn stream_as_mp4(
        &self,
        probed: &ProbedFile,
        from_s: f64,
    ) -> Result<impl Stream<Item = io::Result<Bytes>> + use<>, Failure> {
        self.start_conversion(probed.mp4_conversion_options(from_s, |options| self.run_ffmpeg(options)).await)
            .await?
            .into_nonempty_stream()
            .await
    }

    /// The picture at this position as JPEG, at most so wide.
    pub async fn render_frame_jpeg(&self, probed: &ProbedFile, at_s: f64, width: u32) -> Result<Vec<u8>, Failure> {
        self.run_ffmpeg(probed.jpeg_frame_options(at_s, width, |options| self.run_ffmpeg(options)).await).await
    }

    /// How many pages a PDF has.
    pub async fn count_pdf_pages(&self) -> Result<u32, Failure> {
        let told = String::from_utf8_lossy(&self.run_poppler("pdfinfo", "-").await?).into_owned();
        // A title stands before it, and may hold any line.
        Ok(told.lines().rev().find_map(|line| line.strip_prefix("Pages:")?.trim().parse().ok()).unwrap_or(1))
    }

    /// A page of a PDF as JPEG, from 1.
    pub async fn render_pdf_page(&self, number: u32) -> Result<Vec<u8>, Failure> {
        self.run_poppler("pdftoppm", &format!("-jpeg -scale-to 2000 -singlefile -f {number} -l {number} -")).await
    }

    async fn run_poppler(&self, program: &str, options: &str) -> Result<Vec<u8>, Failure> {
        let failed =
            |error: Message| Failure::failed(msg!("poppler-failed", error)).or_hint(msg!("hint-install-poppler"));
        if self.granted.size_bytes > PDF_BYTES_MAX {
            return Err(failed(msg!("file-too-large-for-kind", max = "64 MiB")));
        }
        let mut child = spawn_confined(
            confine::command_with_clean_env(program).args(options.split(' ')).stdin(Stdio::piped()),
            None,
        )
        .map_err(|error| failed(Message::english_prose(error)))?;
        let mut input = child.stdin.take().expect("it is piped");
        let mut reading = self.client.range_reader(
            self.session,
            parse_fixed_bytes("item_id", &self.granted.item_id)?,
            0..self.granted.size_bytes,
        );
        let feed = async move {
            // A program that stops reading says why by its end.
            while let Some(piece) = reading.next().await?
                && input.write_all(&piece).await.is_ok()
            {}
            Ok::<_, Failure>(())
        };
        let (fed, made) = tokio::join!(feed, Running::from_child(child).collect_output());
        fed.and_then(|()| made.map_err(|failure| failed(failure.message().clone())))
    }

    pub(super) async fn run_ffmpeg(&self, options: Options) -> Result<Vec<u8>, Failure> {
        Box::pin(async { self.start_program("ffmpeg", options).await?.collect_output().await }).await
    }

    pub(super) async fn start_conversion(&self, Conversion { first, second }: Conversion) -> Result<Running, Failure> {
        self.start_program("ffmpeg", first).await?.pipe_into_second(second)
    }

    pub(super) async fn start_program(&self, program: &str, options: Options) -> Result<Running, Failure> {
        let item = parse_fixed_bytes("item_id", &self.granted.item_id)?;
        let log = Arc::new(Log::default());
        let server = Server::bind(self.client.clone(), self.session, item, self.granted, Arc::<Log>::clone(&log));
        Running::start(program, options, server.await?, log).await
    }
}

impl Options {
    pub(super) fn for_installed(&self, installed: &InstalledFfmpeg) -> Result<Self, Failure> {
        Ok(Self {
            input: installed.translate_options(&self.input)?,
            output: installed.translate_options(&self.output)?,
        })
    }
}

impl Running {
    /// A program that reads a file of this machine.
    pub(super) async fn start_on_local_file(
        file: &Arc<LocalFile>,
        program: &str,
        options: Options,
    ) -> Result<Self, Failure> {
        let log = Arc::new(Log::default());
        Self::start(program, options, Server::bind_local(Arc::clone(file), Arc::<Log>::clone(&log)).await?, log).await
    }

    async fn start(program: &str, options: Options, mut server: Server, log: Arc<Log>) -> Result<Self, Failure> {
        let options = options.for_installed(&*InstalledFfmpeg::find().await?)?;
        let mut command = confine::command_with_clean_env(program);
        command.env("http_proxy", server.enable_proxy_password()).stdin(Stdio::null());
        command.args([
            "-v",
            "error",
            "-reconnect",
            "1",
            "-reconnect_delay_max",
            "2",
            "-protocol_whitelist",
            "http,tcp",
        ]);
        command.arg("-format_whitelist").arg(format!("{FORMATS},{PICTURES}"));
        command.args(options.input.split_whitespace()).arg("-i").arg(server.url());
        let child = spawn_confined(command.args(options.output.split_whitespace()), Some(server.port()))
            .map_err(launch_failure)?;
        Ok(Self { child, feeder: None, log, _server: JoinSet::from_iter([server.run()]) })
    }

    /// Pipes its output into the second run of a [`Conversion`], if there is one.
    pub(super) fn pipe_into_second(mut self, second: Option<Options>) -> Result<Self, Failure> {
        let Some(Options { input, output }) = second else { return Ok(self) };
        let (mut command, fed): (_, Stdio) =
            (confine::command_with_clean_env("ffmpeg"), self.take_output().try_into().map_err(launch_failure)?);
        command.args(["-v", "error"]).args(input.split_whitespace()).args(["-i", "pipe:0"]);
        let second =
            spawn_confined(command.args(output.split_whitespace()).stdin(fed), None).map_err(launch_failure)?;
        self.feeder = Some(std::mem::replace(&mut self.child, second));
        Ok(self)
    }

    /// Lets all other work of the machine come first.
    pub(super) fn with_low_priority(self) -> Self {
        self.feeder.iter().chain([&self.child]).for_each(confine::lower_priority);
        self
    }

    /// A program that reads from no server.
    pub(super) fn from_child(child: Child) -> Self {
        Self { child, feeder: None, log: Arc::default(), _server: JoinSet::new() }
    }

    pub(super) fn take_output(&mut self) -> ChildStdout {
        self.child.stdout.take().expect("it is piped")
    }

    /// Its output, as fast as that is taken. Fails if there is none, so that no answer begins for it.
    pub(super) async fn into_nonempty_stream(self) -> Result<impl Stream<Item = io::Result<Bytes>> + use<>, Failure> {
        let mut pieces = Box::pin(self.into_output_stream());
        let first = pieces.next().await.and_then(Result::ok);
        let first = first.ok_or_else(|| Failure::failed(msg!("viewing-format-unknown")))?;
        Ok(stream::iter([Ok(first)]).chain(pieces))
    }

    fn into_output_stream(mut self) -> impl Stream<Item = io::Result<Bytes>> {
        stream::try_unfold((self.take_output(), self), |(mut output, mut running)| async move {
            let mut piece = BytesMut::with_capacity(64 << 10);
            if output.read_buf(&mut piece).await? > 0 {
                return Ok(Some((piece.freeze(), (output, running))));
            }
            // Output that was cut short must not look as if it had ended.
            if running.wait_and_report_success().await? {
                Ok(None)
            } else {
                Err(io::Error::other("the program has failed"))
            }
        })
    }

    pub(super) async fn collect_output(mut self) -> Result<Vec<u8>, Failure> {
        let mut bytes = Vec::new();
        let whole = async {
            self.take_output().take(OUTPUT_BYTES_MAX).read_to_end(&mut bytes).await?;
            self.wait_and_report_success().await
        };
        match tokio::time::timeout(TIMEOUT, whole).await {
            Ok(Ok(true)) if !bytes.is_empty() => Ok(bytes),
            Ok(Ok(_)) => Err(Failure::failed(msg!("viewing-format-unknown"))),
            Ok(Err(error)) => Err(launch_failure(error)),
            Err(_) => Err(Failure::failed(msg!("viewing-timed-out", duration = TIMEOUT))),
        }
    }

    /// ffmpeg takes a read that fails for the end of the file.
    pub(super) async fn wait_and_report_success(&mut self) -> io::Result<bool> {
        let mut status = self.child.wait().await?;
        // The second run takes a first that breaks off for the end of the film.
        if let Some(feeder) = &mut self.feeder
            && status.success()
        {
            status = feeder.wait().await?;
        }
        if !status.success() {
            tracing::warn!(%status, "a conversion has failed");
        }
        Ok(status.success() && !self.log.has_notes.load(Ordering::SeqCst))
    }
}

impl ProbedFile {
    pub(super) fn ffprobe_options() -> Options {
        Options { input: String::new(), output: tracks::ENTRIES.to_owned() }
    }

    pub(super) fn from_tracks(tracks: Tracks) -> Self {
        let [picture, sound] =
            [tracks.chosen_picture(), tracks.chosen_sound()].map(|track| track.map(|track| track.codec.as_str()));
        let is_usual = |track: &Track| {
            ["yuv420p", "yuvj420p"].contains(&track.ffprobe_field("pix_fmt")) && track.colour_filters().is_empty()
        };
        // A browser would take the first of each kind, whether or not it can play that.
        let has_no_more = tracks.pictures.len() == picture.iter().len() && tracks.sounds.len() == sound.iter().len();
        let playable_as = match (tracks.format.as_str(), picture, sound) {
            ("jpeg_pipe", ..) => Some("image/jpeg"),
            ("png_pipe", ..) => Some("image/png"),
            _ if !has_no_more => None,
            ("mov", None | Some("h264"), None | Some("aac" | "mp3")) if tracks.pictures.iter().all(is_usual) => {
                Some("video/mp4")
            }
            ("mp3", None, _) => Some("audio/mpeg"),
            ("wav", None, Some("pcm_s16le" | "pcm_u8")) => Some("audio/wav"),
            _ => None,
        };
        let is_still = PICTURES.split(',').any(|known| known == tracks.format);
        Self { playable_as, is_still, length_s: tracks.length.map(Micros::seconds), tracks }
    }

    /// Fails if it must be converted for a browser, and this machine's ffmpeg cannot do that.
    pub async fn check_convertible(&self) -> Result<(), Failure> {
        if self.playable_as.is_some() || self.is_still {
            return Ok(());
        }
        let colours = self.tracks.chosen_picture().map(Track::colour_filters).unwrap_or_default();
        InstalledFfmpeg::find().await?.check_options_supported(&(self.input_options() + &colours + FILM_PICTURES))
    }

    /// The same with other tracks shown.
    pub fn with_track_choice(&self, choice: TrackChoice) -> Result<Self, Failure> {
        let mut probed = self.clone();
        probed.tracks.choose(choice).map(|()| probed)
    }

    /// Whether a browser that plays it as it is counts positions as clips and masks do. Among reordered pictures, Chromium
    /// can show a later key frame than the one that is on the screen.
    #[must_use]
    pub fn has_exact_browser_positions(&self) -> bool {
        self.playable_as == Some("video/mp4")
            && self.tracks.zero == Micros(0)
            && !self.tracks.pictures.iter().any(Track::has_b_frames)
    }

    /// Takes a length that was measured, if its header states less or none, and answers whether it did.
    pub fn extend_to_measured_length(&mut self, last_s: f64) -> bool {
        let is_longer = self.length_s.is_none_or(|length_s| last_s > length_s + 0.1);
        if is_longer {
            // A browser would go by the header.
            (self.length_s, self.playable_as) = (Some(last_s + 0.04), None);
        }
        is_longer
    }

    /// The second at which a conversion from an earlier position ends, so that the player asks for the rest. The picture or
    /// the sound begins soon after it, and ffmpeg would give nothing of the other one until it has met both.
    #[must_use]
    pub fn conversion_split_second(&self) -> Option<f64> {
        let begins = self.tracks.chosen_picture()?.late_start().max(self.tracks.chosen_sound()?.late_start())?;
        (begins > JOINS_EARLIER + JOINS_EARLIER).then(|| (begins - JOINS_EARLIER).seconds().floor())
    }

    /// `ffmpeg` runs that program on the file.
    pub(super) async fn mp4_conversion_options<F>(&self, from_s: f64, ffmpeg: impl Fn(Options) -> F) -> Conversion
    where
        F: Future<Output = Result<Vec<u8>, Failure>>,
    {
        let from = self.timestamp_of_position(from_s);
        let mut picture = self.tracks.chosen_picture();
        let mut sound = self.tracks.chosen_sound();
        let mut ends = (String::new(), String::new());
        if let Some(length_s) =
            self.conversion_split_second().map(|joint_s| joint_s - from_s).filter(|length_s| *length_s > 1.0)
        {
            let [of_picture, of_sound] = [picture, sound].map(|track| track.and_then(Track::late_start));
            *(if of_picture > of_sound { &mut picture } else { &mut sound }) = None;
            ends = (format!(",trim=end={length_s:.3}"), format!(",atrim=end={length_s:.3}"));
        }
        // ffmpeg would wait for a sound that has ended, too. The margin covers its last packet.
        let last_ms =
            if self.tracks.may_have_more { None } else { sound.and_then(|track| track.late.as_ref()?.last_ms) };
        if picture.is_some() && last_ms.is_some_and(|last_ms| from_s > last_ms as f64 / 1000.0 + 1.0) {
            sound = None;
        }
        let pictures = picture
            .map(|_| self.picture_stream_options(from, self.output_frame_rate(), &format!("{FILM_SIZE}{}", ends.0)));
        let pictures = pictures.map(|pictures| format!("{pictures} {FILM_PICTURES}")).unwrap_or_default();
        let input = self.find_seek_options(from, ffmpeg).await
            + &late::probing_options_for_tracks(sound.into_iter().chain(picture));
        self.build_conversion_with_sound(input, (sound, from), &pictures, (&ends.1, FILM))
    }

    pub(super) async fn jpeg_frame_options<F>(&self, at_s: f64, width: u32, ffmpeg: impl Fn(Options) -> F) -> Options
    where
        F: Future<Output = Result<Vec<u8>, Failure>>,
    {
        let at = self.timestamp_of_position(at_s);
        let size = format!("scale='min({width},iw)':");
        let (input, filters) = if self.is_still {
            (String::new(), format!("-vf {size}-1"))
        } else {
            (
                self.find_seek_options(at, ffmpeg).await,
                self.picture_stream_options(at, self.output_frame_rate(), &format!("{size}-2")),
            )
        };
        let output = format!("-frames:v 1 {filters} -q:v 3 -c:v mjpeg -f image2pipe pipe:1");
        Options { input, output }
    }

    pub(super) fn timestamp_of_position(&self, at_s: f64) -> Micros {
        self.tracks.zero + Micros::parse(&format!("{at_s:.6}")).unwrap_or_default() + HALF_A_MILLISECOND
    }

    /// Options for pictures of a size. They begin with the one that is on the screen by then, and hold one through a pause.
    pub(super) fn picture_stream_options(&self, from: Micros, per_second: u32, size: &str) -> String {
        let (index, colours) =
            self.tracks.chosen_picture().map(|track| (track.index, track.colour_filters())).unwrap_or_default();
        // Whole pictures are counted off afterwards. Version 4.2 would else hold the last one up to the file's last timestamp.
        let count = from.0.saturating_mul(per_second.into()).div_euclid(1_000_000);
        let start = Micros((count * 1_000_000).div_euclid(per_second.into()));
        let timed = format!(
            "settb=AVTB,{},fps={per_second}:start_time={start}:round=up,setpts=PTS-({count})",
            rebase_timestamps_filter(from - start)
        );
        format!("-map 0:{index} -vf {timed},{size},{colours}null")
    }

    /// Its sound alone, from position 0 on. `filters` each begin with a comma.
    pub(super) fn sound_only_conversion(&self, filters: &str, output: &str) -> Conversion {
        let sound = self.tracks.chosen_sound();
        self.build_conversion_with_sound(
            self.input_options() + &late::probing_options_for_tracks(sound),
            (sound, self.timestamp_of_position(0.0)),
            "",
            (filters, output),
        )
    }

    /// Adds a sound from a timestamp on to the options of the pictures.
    fn build_conversion_with_sound(
        &self,
        input: String,
        (sound, from): (Option<&Track>, Micros),
        pictures: &str,
        (filters, output): (&str, &str),
    ) -> Conversion {
        let Some(track) = sound else {
            return Conversion { first: Options { input, output: format!("{pictures} {output}") }, second: None };
        };
        let timed = format!("{pictures} -map 0:{} -af asettb=AVTB,a{}", track.index, rebase_timestamps_filter(from));
        let filled = format!("{}{filters} {output}", sound::FILLED);
        if !self.tracks.is_headerless_stream() {
            return Conversion { first: Options { input, output: format!("{timed},{filled}") }, second: None };
        }
        let second = Options { input: FROM_FIRST_RUN.to_owned(), output: format!("-map 0 -c:v copy -af {filled}") };
        Conversion { first: Options { input, output: format!("{timed} {TO_SECOND_RUN}") }, second: Some(second) }
    }

    pub(super) fn input_options(&self) -> String {
        format!("{} -copyts", self.tracks.input_options(true))
    }

    /// Pictures in a second of a conversion.
    fn output_frame_rate(&self) -> u32 {
        let rate = self.tracks.chosen_picture().and_then(Track::frame_rate);
        rate.map_or(0, |(count, seconds)| count.div_ceil(seconds)).clamp(25, 60)
    }

    /// Input options with which decoding begins by this timestamp. In a file without an index, a seek lands between key frames.
    pub(super) async fn find_seek_options<F>(&self, wanted: Micros, ffmpeg: impl Fn(Options) -> F) -> String
    where
        F: Future<Output = Result<Vec<u8>, Failure>>,
    {
        let leading = self.tracks.chosen_picture().or_else(|| self.tracks.chosen_sound());
        let whole = self.input_options() + &late::probing_options_for_tracks(leading);
        let track = leading.map_or(0, |track| track.index);
        // MPEG-PS times only some pictures, and after a seek the others are wrong until the next that it does.
        let wanted = wanted - Micros(if self.tracks.format == "mpeg" { 2_000_000 } else { 0 });
        for lead_s in LEADS_S {
            let from = wanted - Micros(lead_s * 1_000_000);
            if self.tracks.is_raw_video_stream() || from - self.tracks.zero < Micros(1_000_000) {
                break;
            }
            let input = format!("{whole} -seek_timestamp 1 -noaccurate_seek -ss {from}");
            // A copy begins with a key frame.
            let output = format!("-map 0:{track} -c copy -frames 1 -f framecrc pipe:1");
            let Ok(listed) = ffmpeg(Options { input: input.clone(), output }).await else { break };
            if parse_first_timestamp(&String::from_utf8_lossy(&listed)).is_some_and(|key| key <= wanted) {
                return input;
            }
        }
        whole
    }
}

/// The filter that counts from this timestamp. Where timestamps jump back, it counts on, so that nothing is left out.
fn rebase_timestamps_filter(from: Micros) -> String {
    format!("setpts='st(0,ld(0)+if(gt(PREV_INPTS-PTS,500000),PREV_INPTS-PTS));PTS+ld(0)-({})'", from.0)
}

/// Of what `framecrc` lists.
fn parse_first_timestamp(listed: &str) -> Option<Micros> {
    let (seconds, ticks) = tracks::parse_fraction(listed.lines().find_map(|line| line.strip_prefix("#tb 0: "))?)?;
    let shown: i64 = listed.lines().find(|line| !line.starts_with('#'))?.split(',').nth(2)?.trim().parse().ok()?;
    i64::try_from(i128::from(shown) * i128::from(seconds) * 1_000_000 / i128::from(ticks)).ok().map(Micros)
}

pub(super) fn spawn_confined(command: &mut Command, port: Option<u16>) -> io::Result<Child> {
    confine::spawn_confined(command.stdout(Stdio::piped()).stderr(Stdio::null()), &Reach { port, ..Reach::default() })
}

/// Nobody watches a terminal here.
#[derive(Default)]
struct Log {
    /// A server has notes only of reads that failed.
    has_notes: AtomicBool,
}

impl Reporter for Log {
    fn lang(&self) -> Lang {
        Lang::En
    }

    fn note(&self, text: &str) {
        self.has_notes.store(true, Ordering::SeqCst);
        tracing::warn!(note = text, "a conversion was not smooth");
    }

    fn bytes(&self, _: &str, _: u64) -> Progress {
        Progress::new(drop)
    }

    fn count(&self, _: &'static str, _: u64) -> Progress {
        Progress::new(drop)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn a_program_that_gives_nothing_fails_before_an_answer_begins() {
        let pieces = |program| {
            Running::from_child(spawn_confined(&mut confine::command_with_clean_env(program), None).expect("runs"))
                .into_nonempty_stream()
        };
        assert!(pieces("false").await.is_err() && pieces("true").await.is_err());
        let all: Vec<_> = pieces("echo").await.expect("gives a line").collect().await;
        assert!(matches!(&all[..], [Ok(line)] if line == "\n"), "{all:?}");
    }

    #[tokio::test]
    async fn a_program_that_ends_well_after_a_failed_read_has_failed() {
        let running =
            || Running::from_child(spawn_confined(&mut confine::command_with_clean_env("echo"), None).expect("runs"));
        let cut = running();
        cut.log.note("no more");
        assert!(running().collect_output().await.is_ok() && cut.collect_output().await.is_err());
    }
}
