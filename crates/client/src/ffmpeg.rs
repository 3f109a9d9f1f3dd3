//! Runs ffmpeg on an original. The same work gives the same bytes again, and no file is written over another.

use std::fs::File;
use std::io;
use std::path::{Path, PathBuf};
use std::process::Stdio;
use std::str::FromStr;
use std::time::Duration;

use strongroom_profile::derived::Method;
use strongroom_proto::catalog::Item;
use strongroom_types::{UnixMillis, msg, with_causes};
use tokio::io::{AsyncBufReadExt as _, BufReader};
use tokio::process::Command;

use crate::Failure;
use crate::report::Reporter;

/// Formats of recorders alone: a playlist that is named like a film would read other files, or the network.
const INPUT: &str = "-v error -protocol_whitelist file -format_whitelist \
    mov,avi,matroska,mpegts,mpeg,asf,flv,dhav,h264,hevc,wav,mp3,aac,amr,ogg,flac";
const PLAYABLE: &str = "-map 0:v:0? -map 0:a:0? -vf pad=ceil(iw/2)*2:ceil(ih/2)*2 -c:v libx264 -preset veryfast -crf 20 \
    -pix_fmt yuv420p -c:a aac -movflags +faststart";
/// Of the original's name, so that the new one fits a file system.
const NAME_LETTERS_MAX: usize = 48;
/// A picture is stored at most this long before it is shown.
const STORED_EARLY_MS: u32 = 1000;

/// Milliseconds from the start of a recording.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Offset(u32);

#[derive(Clone, Copy, Debug)]
pub enum Work {
    Clip(Offset, Offset),
    Playable,
    Still(Offset),
}

/// An original that ffmpeg reads.
pub struct Film<'a> {
    path: PathBuf,
    item: &'a Item,
    /// None where the file does not say.
    length: Option<Offset>,
    /// Whether its streams fit into an MP4 file as they are. The G.711 sound of many cameras does not.
    fits_mp4: bool,
    /// Without an index, as in MPEG-TS, ffmpeg seeks to the key frame after a moment, and not to the one before.
    has_index: bool,
    /// Of ffmpeg.
    version: String,
}

impl<'a> Film<'a> {
    pub async fn open(path: &Path, item: &'a Item) -> Result<Self, Failure> {
        let path = std::path::absolute(path).map_err(Failure::file("read", path))?;
        let version = succeeded(Command::new("ffmpeg").arg("-version").output().await)?;
        let asked = "-show_entries format=duration,format_name:stream=codec_name -of default=nw=1";
        let found =
            succeeded(Command::new("ffprobe").args(INPUT.split(' ')).args(asked.split(' ')).arg(&path).output().await)?;
        let values = |name: &'static str| found.lines().filter_map(move |line| line.strip_prefix(name));
        let length = values("duration=").find_map(|seconds| seconds.parse().ok());
        let fits_mp4 = values("codec_name=").all(|codec| ["h264", "hevc", "aac"].contains(&codec));
        let has_index =
            values("format_name=").any(|name| ["mov,", "avi", "matroska"].iter().any(|known| name.starts_with(known)));
        Ok(Self {
            path,
            item,
            length,
            fits_mp4,
            has_index,
            version: version.split(' ').nth(2).unwrap_or_default().to_owned(),
        })
    }

    /// Refuses a moment after the end: ffmpeg would give other pictures than the item is said to show.
    pub fn check(&self, work: Work) -> Result<(), Failure> {
        match (work, self.length) {
            (Work::Clip(_, last) | Work::Still(last), Some(length)) if last > length => {
                Err(Failure::usage(msg!("recording-position-past-end", length, position = last)))
            }
            _ => Ok(()),
        }
    }

    pub async fn make(&self, reporter: &dyn Reporter, work: Work, folder: &Path) -> Result<Made, Failure> {
        let (method, part, seek, ending, settings) = match work {
            Work::Clip(start, end) => {
                let ending = format!("{start}-{end}.{}", if self.fits_mp4 { "mp4" } else { "mkv" });
                let key = self.key_frame_before(start).await?;
                let start = if self.has_index { start } else { Offset(key.0.saturating_sub(STORED_EARLY_MS)) };
                // Without the last option, the pictures from the key frame to the start would be in the file and hidden.
                let settings =
                    format!("-t {} -map 0:v? -map 0:a? -c copy -avoid_negative_ts make_zero", Offset(end.0 - start.0));
                (Method::Clip, Some((key.min(start), end)), start, ending, settings)
            }
            Work::Playable => (Method::Transcode, None, Offset(0), "h264.mp4".to_owned(), PLAYABLE.to_owned()),
            Work::Still(at) => (
                Method::Still,
                Some((at, at)),
                at,
                format!("{at}.png"),
                format!("-frames:v 1 -vf {} -c:v png -f image2pipe", self.mark(at)),
            ),
        };
        let stem: String =
            self.path.file_stem().unwrap_or_default().to_string_lossy().chars().take(NAME_LETTERS_MAX).collect();
        let name = format!("{stem}.{}", ending.replace(':', ""));
        let file = folder.join(&name);
        let seek = if seek.0 > 0 { format!("-ss {seek} ") } else { String::new() };
        // Said after the input, it reads from the beginning: slow, and exact.
        let (seek, skip) = if self.has_index { (seek.as_str(), "") } else { ("", seek.as_str()) };
        let draft =
            tempfile::Builder::new().suffix(&name).tempfile_in(folder).map_err(Failure::file("write", folder))?;
        let settings = format!("{skip}{settings} -bitexact");

        let mut command = Command::new("ffmpeg");
        command.args(format!("-y -progress pipe:1 -abort_on empty_output {INPUT} -fflags +genpts {seek}-i").split(' '));
        command.arg(&self.path).args(settings.split(' ')).arg(draft.path());
        let length = part.map(|(start, end)| Offset(end.0 - start.0)).or(self.length);
        let ended = run(reporter, command, length).await;
        // It passes over what it cannot read, as at the end of a file whose camera lost its power.
        let had_errors = ended.as_ref().is_ok_and(|ended| !ended.stderr.is_empty());
        succeeded(ended)?;
        if had_errors {
            reporter.note(&reporter.say(&msg!("ffmpeg-reported-errors")));
        }
        let remark = if had_errors { " (with errors)" } else { "" };

        // One that is there may be of a run whose upload broke off.
        if !file.exists() || digest_of(reporter, &file)? != digest_of(reporter, draft.path())? {
            let kept = draft.as_file().sync_all().and_then(|()| Ok(draft.persist_noclobber(&file)?));
            kept.map_err(Failure::file("write", &file))?;
        }
        let tool = format!(
            "ffmpeg {} -fflags +genpts {seek}-i {} {settings}{remark}",
            self.version,
            hex::encode(&self.item.item_id)
        );
        Ok(Made { file, method: method.name().to_owned(), tool, part })
    }

    /// Where a clip has to begin to show `moment`. Key frames can be half a minute apart; sound alone has none.
    async fn key_frame_before(&self, moment: Offset) -> Result<Offset, Failure> {
        let until = Offset(moment.0.saturating_add(2 * STORED_EARLY_MS));
        let entries = "packet=pts_time,dts_time,flags:format=start_time";
        let asked = format!("{INPUT} -select_streams V:0 -read_intervals %+{until} -show_entries {entries} -of csv");
        let found = succeeded(Command::new("ffprobe").args(asked.split(' ')).arg(&self.path).output().await)?;
        Ok(last_key_frame(&found, moment))
    }

    /// A strip below the picture, which hides nothing of it: the time by the device's clock, then the original and the place in it.
    fn mark(&self, at: Offset) -> String {
        let time = at.after(UnixMillis(self.item.recorded_start_unix_ms)).to_string().replace('T', " ");
        let line = |text: String, y: &str| {
            // Settings are split at plain spaces.
            let text = text.replace(':', "\\:").replace(' ', "\u{a0}");
            format!("drawtext=text='{text}':fontcolor=white:fontsize=w/36:x=w/80:y=h-w*{y}")
        };
        let place = format!("{} +{at}", hex::encode(&self.item.item_id));
        format!("format=rgb24,pad=iw:ih+iw/12,{},{}", line(time + " device clock", "0.072"), line(place, "0.035"))
    }
}

/// Reads ffprobe's list of packets. Pictures without a key frame before `moment` are taken from the beginning.
fn last_key_frame(found: &str, moment: Offset) -> Offset {
    let first_time = |line: &str| line.split(',').find_map(|field| field.parse::<Offset>().ok());
    let zero = found.lines().find(|line| line.starts_with("format,")).and_then(first_time).map_or(0, |zero| zero.0);
    let keys = found.lines().filter(|line| line.contains(",K")).filter_map(first_time);
    let last = keys.map(|key| Offset(key.0.saturating_sub(zero))).filter(|key| *key <= moment).max();
    if found.contains("packet,") { last.unwrap_or(Offset(0)) } else { moment }
}

async fn run(
    reporter: &dyn Reporter,
    mut command: Command,
    length: Option<Offset>,
) -> io::Result<std::process::Output> {
    let mut child =
        command.stdin(Stdio::null()).stdout(Stdio::piped()).stderr(Stdio::piped()).kill_on_drop(true).spawn()?;
    let mut lines = BufReader::new(child.stdout.take().expect("it is piped")).lines();
    let bar = reporter.count("seconds", length.map_or(0, |length| u64::from(length.0 / 1000)));
    let follow = async {
        while let Ok(Some(line)) = lines.next_line().await {
            if let Some(Ok(done_us)) = line.strip_prefix("out_time_us=").map(str::parse::<u64>) {
                bar.set_position(done_us / 1_000_000);
            }
        }
    };
    let ((), ended) = tokio::join!(follow, child.wait_with_output());
    drop(bar);
    ended
}

/// What a program wrote, where it did its work.
fn succeeded(ended: io::Result<std::process::Output>) -> Result<String, Failure> {
    let ended = ended.map_err(|error| {
        Failure::caused_by(msg!("ffmpeg-launch-failed"), with_causes!(error)).hint(msg!("hint-install-ffmpeg"))
    })?;
    if ended.status.success() {
        return Ok(String::from_utf8_lossy(&ended.stdout).into_owned());
    }
    let said = String::from_utf8_lossy(&ended.stderr);
    Err(Failure::failed(msg!("ffmpeg-command-failed", error = said.trim().lines().next_back().unwrap_or_default()))
        .hint(msg!("hint-import-derived-file")))
}

impl Offset {
    pub fn after(self, start: UnixMillis) -> UnixMillis {
        start.plus_ms(self.0.into())
    }
}

impl FromStr for Offset {
    type Err = strongroom_types::message::MessageError;

    /// As players show it: seconds, with minutes and hours before them.
    fn from_str(text: &str) -> Result<Self, Self::Err> {
        let add = |sum: Duration, part: &str| {
            sum.checked_mul(60)?.checked_add(Duration::try_from_secs_f64(part.parse().ok()?).ok()?)
        };
        let sum = text.splitn(3, [':', '：']).try_fold(Duration::ZERO, add);
        sum.and_then(|sum| u32::try_from(sum.as_millis()).ok())
            .map(Self)
            .ok_or_else(|| msg!("hint-position-syntax").into_error())
    }
}

impl std::fmt::Display for Offset {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        let seconds = self.0 / 1000;
        write!(f, "{:02}:{:02}:{:02}.{:03}", seconds / 3600, seconds / 60 % 60, seconds % 60, self.0 % 1000)
    }
}

/// A file that was made of an original.
pub struct Made {
    pub file: PathBuf,
    pub method: String,
    pub tool: String,
    /// Which part of the recording it shows; none for all of it.
    pub part: Option<(Offset, Offset)>,
}

pub fn digest_of(reporter: &dyn Reporter, path: &Path) -> Result<blake3::Hash, Failure> {
    let digest = File::open(path).and_then(|file| {
        let bar = reporter.bytes("", file.metadata()?.len());
        Ok(blake3::Hasher::new().update_reader(bar.wrap_read(file))?.finalize())
    });
    digest.map_err(Failure::file("read", path))
}
