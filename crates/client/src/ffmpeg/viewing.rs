//! Converts an item for one viewer's browser while it is viewed. The programs read it range by range under the viewer's session, and
//! write to a pipe: nothing reaches a disk.

use std::io;
use std::process::Stdio;
use std::sync::Arc;
use std::time::Duration;

use bytes::{Bytes, BytesMut};
use futures::{Stream, stream};
use serde_json::Value;
use strongroom_i18n::Lang;
use strongroom_proto::access::GrantedItem;
use strongroom_proto::convert::fixed;
use strongroom_types::{Message, SessionId, msg};
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
use tokio::process::{Child, Command};
use tokio::task::JoinSet;

use super::run::{FORMATS, limit_memory, not_run};
use crate::player::Server;
use crate::report::{Progress, Reporter};
use crate::{Client, Failure};

const PICTURES: &str = "jpeg_pipe,png_pipe,bmp_pipe,tiff_pipe,webp_pipe,gif";
/// Fragments of half a second, at most 720 lines high, encoded for speed.
const FILM: &str = "-map 0:V:0? -map 0:a:0? -map_metadata -1 -vf scale=-2:'2*trunc(min(720,ih)/2)':flags=fast_bilinear -c:v libx264 \
    -preset ultrafast -tune zerolatency -crf 23 -pix_fmt yuv420p -fps_mode vfr -c:a aac -ac 2 -ar 48000 -f mp4 \
    -movflags empty_moov+default_base_moof -frag_duration 500000 pipe:1";
/// For one picture, one page, or a probe.
const TIMEOUT: Duration = Duration::from_secs(30);
const OUTPUT_BYTES_MAX: u64 = 32 << 20;
/// A PDF is held in memory.
const PDF_BYTES_MAX: u64 = 64 << 20;

/// An item under a session.
pub struct Source<'a> {
    pub client: &'a Client,
    pub session: SessionId,
    pub granted: &'a GrantedItem,
}

/// What a file holds, by its content.
#[derive(Clone, Debug, PartialEq)]
pub struct Probed {
    /// Its type, where every browser shows it as it is.
    pub playable_as: Option<&'static str>,
    pub is_still: bool,
    pub has_picture: bool,
    pub length_s: Option<f64>,
}

/// A running program, and the server that it reads from. Both end with this.
struct Running {
    child: Child,
    _server: JoinSet<Result<(), Failure>>,
}

impl Source<'_> {
    /// # Errors
    /// Where ffprobe is missing, or does not know the file.
    pub async fn probe(&self) -> Result<Probed, Failure> {
        let asked = "-of json -show_entries format=format_name,duration:stream=codec_type,codec_name,pix_fmt";
        let found: Value =
            serde_json::from_slice(&output(self.start("ffprobe", 0.0, asked).await?).await?).unwrap_or_default();
        Ok(Probed::of(&found))
    }

    /// H.264 and AAC in fragmented MP4, from this position on. It is made as fast as it is taken.
    ///
    /// # Errors
    /// Where ffmpeg is missing.
    pub async fn film(&self, from_s: f64) -> Result<impl Stream<Item = io::Result<Bytes>> + use<>, Failure> {
        Ok(stream::try_unfold(self.start("ffmpeg", from_s, FILM).await?, |mut running| async move {
            let mut piece = BytesMut::with_capacity(64 << 10);
            if running.child.stdout.as_mut().expect("it is piped").read_buf(&mut piece).await? > 0 {
                return Ok(Some((piece.freeze(), running)));
            }
            // A film that was cut short must not look as if it had ended.
            if running.child.wait().await?.success() { Ok(None) } else { Err(io::Error::other("ffmpeg has failed")) }
        }))
    }

    /// The picture at this position as JPEG, at most so wide.
    ///
    /// # Errors
    /// Where ffmpeg is missing or finds none.
    pub async fn picture(&self, at_s: f64, width: u32) -> Result<Vec<u8>, Failure> {
        let asked = format!("-frames:v 1 -vf scale='min({width},iw)':-1 -q:v 3 -c:v mjpeg -f image2pipe pipe:1");
        output(self.start("ffmpeg", at_s, &asked).await?).await
    }

    /// How many pages a PDF has.
    ///
    /// # Errors
    /// Where Poppler is missing, or does not read it.
    pub async fn page_count(&self) -> Result<u32, Failure> {
        let told = String::from_utf8_lossy(&self.poppler("pdfinfo", "-").await?).into_owned();
        // A title stands before it, and may hold any line.
        Ok(told.lines().rev().find_map(|line| line.strip_prefix("Pages:")?.trim().parse().ok()).unwrap_or(1))
    }

    /// A page of a PDF as JPEG, from 1.
    ///
    /// # Errors
    /// As [`Self::page_count`].
    pub async fn page(&self, number: u32) -> Result<Vec<u8>, Failure> {
        self.poppler("pdftoppm", &format!("-jpeg -scale-to 2000 -singlefile -f {number} -l {number} -")).await
    }

    async fn poppler(&self, program: &str, options: &str) -> Result<Vec<u8>, Failure> {
        let failed = |error: Message| Failure::failed(msg!("poppler-failed", error)).hint(msg!("hint-install-poppler"));
        if self.granted.size_bytes > PDF_BYTES_MAX {
            return Err(failed(msg!("file-too-large-for-kind", max = "64 MiB")));
        }
        let mut child = spawn(Command::new(program).args(options.split(' ')).stdin(Stdio::piped()))
            .map_err(|error| failed(Message::prose(error)))?;
        let mut input = child.stdin.take().expect("it is piped");
        let mut reading =
            self.client.read(self.session, fixed("item_id", &self.granted.item_id)?, 0..self.granted.size_bytes);
        let feed = async move {
            // A program that stops reading says why by its end.
            while let Some(piece) = reading.next().await?
                && input.write_all(&piece).await.is_ok()
            {}
            Ok::<_, Failure>(())
        };
        let (fed, made) = tokio::join!(feed, output(Running { child, _server: JoinSet::new() }));
        fed.and_then(|()| made.map_err(|failure| failed(failure.message().clone())))
    }

    async fn start(&self, program: &str, at_s: f64, options: &str) -> Result<Running, Failure> {
        let item = fixed("item_id", &self.granted.item_id)?;
        let mut server = Server::bind(self.client.clone(), self.session, item, self.granted, Arc::new(Log)).await?;
        let mut command = Command::new(program);
        command.env("http_proxy", server.lock()).env_remove("no_proxy").stdin(Stdio::null());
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
        if at_s > 0.0 {
            command.arg("-ss").arg(format!("{at_s:.3}"));
        }
        let child = spawn(command.arg("-i").arg(server.address()).args(options.split_whitespace())).map_err(not_run)?;
        Ok(Running { child, _server: JoinSet::from_iter([server.run()]) })
    }
}

impl Probed {
    fn of(found: &Value) -> Self {
        let first = |kind: &str| found["streams"].as_array()?.iter().find(|stream| stream["codec_type"] == kind);
        let codec = |kind| first(kind).map(|stream| stream["codec_name"].as_str().unwrap_or_default());
        let format = found["format"]["format_name"].as_str().unwrap_or_default().split(',').next().unwrap_or_default();
        let has_usual_colours =
            first("video").is_none_or(|stream| ["yuv420p", "yuvj420p"].iter().any(|usual| stream["pix_fmt"] == *usual));
        let playable_as = match (format, codec("video"), codec("audio")) {
            ("mov", None | Some("h264"), None | Some("aac" | "mp3")) if has_usual_colours => Some("video/mp4"),
            ("mp3", None, _) => Some("audio/mpeg"),
            ("wav", None, Some("pcm_s16le" | "pcm_u8")) => Some("audio/wav"),
            ("jpeg_pipe", ..) => Some("image/jpeg"),
            ("png_pipe", ..) => Some("image/png"),
            _ => None,
        };
        Self {
            playable_as,
            is_still: PICTURES.split(',').any(|known| known == format),
            has_picture: first("video").is_some(),
            length_s: found["format"]["duration"].as_str().and_then(|seconds| seconds.parse().ok()),
        }
    }
}

fn spawn(command: &mut Command) -> io::Result<Child> {
    command.stdout(Stdio::piped()).stderr(Stdio::null()).kill_on_drop(true).spawn().inspect(limit_memory)
}

async fn output(mut running: Running) -> Result<Vec<u8>, Failure> {
    let mut bytes = Vec::new();
    let whole = async {
        running.child.stdout.take().expect("it is piped").take(OUTPUT_BYTES_MAX).read_to_end(&mut bytes).await?;
        running.child.wait().await
    };
    match tokio::time::timeout(TIMEOUT, whole).await {
        Ok(Ok(status)) if status.success() && !bytes.is_empty() => Ok(bytes),
        Ok(Ok(_)) => Err(Failure::failed(msg!("viewing-format-unknown"))),
        Ok(Err(error)) => Err(not_run(error)),
        Err(_) => Err(Failure::failed(msg!("viewing-timed-out", duration = TIMEOUT))),
    }
}

/// Nobody watches a terminal here.
pub(super) struct Log;

impl Reporter for Log {
    fn lang(&self) -> Lang {
        Lang::En
    }

    fn note(&self, text: &str) {
        tracing::warn!(note = text, "a conversion was not smooth");
    }

    fn bytes(&self, _: &str, _: u64) -> Progress {
        Progress::new(drop)
    }

    fn count(&self, _: &'static str, _: u64) -> Progress {
        Progress::new(drop)
    }
}
