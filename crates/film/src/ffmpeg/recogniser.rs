//! Drafts a transcript. The recogniser is a program that is given a WAV file of 16 kHz, and prints WebVTT.
//!
//! Taking the sound is a step of its own, so that the original and the reader's login are not needed for the hours that follow.

use std::path::Path;
use std::process::Stdio;
use std::time::Duration;

use strongroom_client::Failure;
use strongroom_client::report::Reporter;
use strongroom_profile::derived::Method;
use strongroom_types::{Message, msg};
use tempfile::NamedTempFile;
use tokio::io::{AsyncBufReadExt as _, AsyncReadExt as _, BufReader};

use super::assistant::{self, Assistant};
use super::{Film, Offset, run::Job, sound};
use crate::transcript::{BYTES_MAX, Transcript};

/// A recogniser may take this long, or five times the length of its sound.
const TIMEOUT_MIN: Duration = Duration::from_secs(4 * 3600);
const BYTES_PER_SECOND: u64 = 32_000;

/// A part of a recording's sound, in a file that goes with this.
pub struct Speech {
    file: NamedTempFile,
    start: Offset,
    length_s: u64,
}

impl Film<'_> {
    /// Writes the chosen sound between two positions into `folder`.
    pub async fn extract_speech(
        &self,
        start: Option<Offset>,
        end: Option<Offset>,
        folder: &Path,
    ) -> Result<Speech, Failure> {
        let start = start.unwrap_or_default();
        let tracks = &self.streams.tracks;
        if end.is_some_and(|end| end <= start) {
            return Err(Failure::usage(msg!("clip-end-not-after-start")));
        }
        let folder = std::path::absolute(folder).map_err(Failure::file_error_mapper("write", folder))?;
        let file = tempfile::Builder::new()
            .suffix(".wav")
            .tempfile_in(&folder)
            .map_err(Failure::file_error_mapper("write", &folder))?;
        let mut plan = self.base_plan_of_playable_tracks(Method::Transcript).await?;
        plan.pictures.clear();
        plan.sounds.retain(|(track, _)| Some(*track) == tracks.chosen_sound());
        let (_, heard) = plan.sounds.first().ok_or_else(|| Failure::failed(msg!("derive-no-sound")))?;
        let length = Offset::from_micros(heard.end_after_frames(heard.positions.len()));
        if start >= length {
            return Err(Failure::usage(msg!("recording-position-past-end", length, position = start)));
        }
        let until = end.map(|end| format!(":end={}", end.micros())).unwrap_or_default();
        let timed = format!(
            "asetpts=PTS-({})/TB,{},atrim=start={}{until}",
            plan.zero,
            sound::audio_sync_filters(""),
            start.micros()
        );
        let input = format!("-y {}", plan.input);
        let output = format!("{} -af {timed} -ac 1 -ar 16000 -f wav", plan.input_and_map_options());
        let sounds = tempfile::tempdir_in(&folder).map_err(Failure::file_error_mapper("write", &folder))?;
        self.write_uniform_sound_files(&plan, sounds.path()).await?;
        Job { to: Some(file.path()), scripts: Some(sounds.path()), ..self.new_ffmpeg_job(&input, &output) }
            .run_with_line_callback(|_| {})
            .await?;
        let size_bytes = file.path().metadata().map_err(Failure::file_error_mapper("read", file.path()))?.len();
        Ok(Speech { file, start, length_s: size_bytes / BYTES_PER_SECOND })
    }
}

impl Speech {
    /// A draft of what is said, with the positions of the whole recording.
    pub async fn recognise(&self, reporter: &dyn Reporter) -> Result<Transcript, Failure> {
        let failed = |error: Message| Assistant::Recogniser.to_failure(error);
        let mut child = Assistant::Recogniser.start([self.file.path()], Stdio::null(), Some(self.file.path()))?;
        let bar = reporter.count("seconds", self.length_s);
        let mut text = String::new();
        let output = child.stdout.take().expect("it is piped");
        let errors = assistant::read_last_error_line(child.stderr.take());
        let read = async {
            let mut lines = BufReader::new(output.take(BYTES_MAX + 1)).lines();
            while let Some(line) = lines.next_line().await? {
                let end = line.split_once("-->").and_then(|(_, end)| end.trim().parse::<Offset>().ok());
                end.iter().for_each(|end| bar.set_position(self.length_s.min(u64::from(end.0 / 1000))));
                text.extend([&line, "\n"]);
            }
            Ok::<_, std::io::Error>(())
        };
        let limit = TIMEOUT_MIN.max(Duration::from_secs(5 * self.length_s));
        let ended = tokio::time::timeout(limit, async { tokio::join!(read, errors, child.wait()) }).await;
        let (read, said, status) = ended.map_err(|error| failed(Message::english_prose(error)))?;
        let status = read.and(status).map_err(|error| failed(Message::english_prose(error)))?;
        if text.len() as u64 > BYTES_MAX {
            return Err(failed(msg!("file-too-large-for-kind", max = "1 MiB")));
        } else if !status.success() {
            return Err(failed(if said.is_empty() { Message::english_prose(status) } else { Message::text(said) }));
        }
        let mut lines = Transcript::from_vtt(&text).map_err(|error| failed(error.0))?.lines;
        for line in &mut lines {
            [line.from, line.to] = [line.from, line.to].map(|at| Offset(at.0.saturating_add(self.start.0)));
        }
        Ok(Transcript { lines, is_draft: true })
    }
}
