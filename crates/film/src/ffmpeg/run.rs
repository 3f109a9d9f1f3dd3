//! Runs ffmpeg or ffprobe on a file that nobody vouches for: confined, with no other protocol, and with a limit on time.

use std::fmt;
use std::ops::{Add, Sub};
use std::os::unix::process::ExitStatusExt as _;
use std::path::Path;
use std::process::Stdio;
use std::time::Duration;

use strongroom_client::Failure;
use strongroom_types::msg;
use tokio::io::{AsyncBufReadExt as _, BufReader};

use super::InstalledFfmpeg;
use super::confine::{self, MEMORY_GIB_MAX, Reach};
use super::failure::launch_failure;

/// Formats of recorders alone: a playlist that is named like a film would read other files, or the network.
pub(super) const FORMATS: &str = "mov,avi,matroska,mpegts,mpeg,asf,flv,dhav,h264,hevc,wav,mp3,aac,amr,ogg,flac";
/// A run may take this long, a second more for each MB of the file, and 20 times the film's length, up to a day.
const TIMEOUT_MIN: Duration = Duration::from_secs(600);
const TIMEOUT_MAX: Duration = Duration::from_secs(24 * 3600);
/// Of the program's errors, the first name the cause.
const ERROR_BYTES_MAX: usize = 1024;
/// After these ffmpeg can exit with 0, though its file is not whole.
const WRITE_ERRORS: [&str; 2] = ["Error writing trailer", "Error closing file"];
/// Errors that ffmpeg logs while it probes sound that it misreads. It has decoded nothing by then.
const MISREADINGS: [&str; 3] = ["[mp2 @", "Decoder requires channel count", "PCM channels out of bounds"];
/// Beginnings of lines that say nothing about the file. Version 4.2 takes the filters of two tracks for those of one, and uses both.
const REMARKS: [&str; 4] = ["Last message repeated", "Fontconfig error: No writable cache", "Only '-vf ", "Only '-af "];

/// A timestamp or a length, in microseconds.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Micros(pub(super) i64);

/// One run. Its options are split at spaces.
pub(super) struct Job<'a> {
    pub(super) program: &'static str,
    pub(super) input: &'a str,
    pub(super) file: &'a Path,
    pub(super) output: &'a str,
    /// A file that is there already.
    pub(super) to: Option<&'a Path>,
    /// A folder with files that the options name.
    pub(super) scripts: Option<&'a Path>,
    pub(super) length: Option<Micros>,
    pub(super) has_misread_sound: bool,
}

impl<'a> Job<'a> {
    pub(super) const fn for_file(file: &'a Path) -> Self {
        Self {
            program: "ffmpeg",
            input: "",
            file,
            output: "",
            to: None,
            scripts: None,
            length: None,
            has_misread_sound: false,
        }
    }

    /// Gives each line of its output to `each`, and answers whether it reported errors that it survived.
    pub(super) async fn run_with_line_callback(&self, mut each: impl FnMut(&str)) -> Result<bool, Failure> {
        let program = self.program;
        let mut command = confine::command_with_clean_env(self.program);
        let installed = InstalledFfmpeg::find().await?;
        let input = installed.translate_options(self.input)?;
        let output = installed.translate_options(self.output)?;
        command
            .args(["-v", "error", "-protocol_whitelist", "file", "-format_whitelist", FORMATS])
            .args(input.split_terminator(' '))
            .arg("-i")
            .arg(std::path::absolute(self.file).map_err(launch_failure)?);
        command.args(output.split(' ')).args(self.to.map(std::path::absolute).transpose().map_err(launch_failure)?);
        command.current_dir(self.scripts.unwrap_or_else(|| Path::new("/")));
        command.stdin(Stdio::null()).stdout(Stdio::piped()).stderr(Stdio::piped());
        let reach = Reach { reads: [self.file].into_iter().chain(self.scripts).collect(), writes: self.to, port: None };
        let mut child = confine::spawn_confined(&mut command, &reach).map_err(launch_failure)?;
        let (stdout, stderr) = child.stdout.take().zip(child.stderr.take()).expect("they are piped");
        let follow = async {
            let mut lines = BufReader::new(stdout).split(b'\n');
            while let Some(line) = lines.next_segment().await? {
                each(&String::from_utf8_lossy(&line));
            }
            Ok(())
        };
        let mut is_cut = false;
        let errors = async {
            let mut first = Vec::new();
            let mut lines = BufReader::new(stderr).split(b'\n');
            while let Some(line) = lines.next_segment().await? {
                if WRITE_ERRORS.iter().any(|error| line.starts_with(error.as_bytes())) {
                    (first, is_cut) = (line, true);
                } else if first.len() < ERROR_BYTES_MAX && !self.is_harmless_error(&String::from_utf8_lossy(&line)) {
                    first.extend(line.into_iter().take(ERROR_BYTES_MAX).chain(*b"\n"));
                }
            }
            Ok(first)
        };
        let timeout = self.timeout();
        let ended = tokio::time::timeout(timeout, async { tokio::try_join!(follow, errors, child.wait()) }).await;
        let message = match ended {
            Ok(Ok(((), errors, status))) if status.success() && !is_cut => return Ok(!errors.is_empty()),
            Ok(Ok(((), errors, status))) => match status.signal() {
                Some(signal) => msg!("ffmpeg-killed", program, signal = i64::from(signal), gib = MEMORY_GIB_MAX),
                None => msg!("ffmpeg-command-failed", error = failure_cause(&String::from_utf8_lossy(&errors))),
            },
            Ok(Err(error)) => return Err(launch_failure(error)),
            Err(_) => msg!("ffmpeg-timed-out", program, minutes = timeout.as_secs() / 60),
        };
        Err(Failure::failed(message).or_hint(msg!("hint-import-derived-file")))
    }

    fn is_harmless_error(&self, error: &str) -> bool {
        REMARKS.iter().any(|remark| error.trim_start().starts_with(remark))
            || (self.has_misread_sound && MISREADINGS.iter().any(|words| error.contains(words)))
    }

    fn timeout(&self) -> Duration {
        let size_mb = self.file.metadata().map_or(0, |metadata| metadata.len() / 1_000_000);
        let length = Duration::from_micros(self.length.map_or(0, |length| length.0.unsigned_abs()));
        TIMEOUT_MAX.min(TIMEOUT_MIN + Duration::from_secs(size_mb) + 20 * length)
    }
}

/// The first lines, without the addresses before them. The last one says only that it failed.
fn failure_cause(errors: &str) -> String {
    let plain = errors.lines().map(|line| {
        line.strip_prefix('[').and_then(|line| line.split_once("] ")).map_or(line, |(_, text)| text).trim()
    });
    plain.take(3).collect::<Vec<_>>().join("; ")
}

impl Micros {
    pub(super) fn seconds(self) -> f64 {
        self.0 as f64 / 1e6
    }

    /// Seconds with six decimals, as ffprobe prints them.
    pub(super) fn parse(text: &str) -> Option<Self> {
        let (whole, fraction) = text.split_once('.').filter(|(_, fraction)| fraction.len() == 6)?;
        format!("{whole}{fraction}").parse().ok().map(Self)
    }
}

impl fmt::Display for Micros {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let sign = if self.0 < 0 { "-" } else { "" };
        let size = self.0.unsigned_abs();
        write!(f, "{sign}{}.{:06}", size / 1_000_000, size % 1_000_000)
    }
}

impl Add for Micros {
    type Output = Self;

    fn add(self, other: Self) -> Self {
        Self(self.0.saturating_add(other.0))
    }
}

impl Sub for Micros {
    type Output = Self;

    fn sub(self, other: Self) -> Self {
        Self(self.0.saturating_sub(other.0))
    }
}
