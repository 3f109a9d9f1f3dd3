//! Runs the agency's speech recogniser: a program that is given a WAV file of 16 kHz, and prints WebVTT.

use std::ffi::OsString;
use std::path::Path;
use std::process::Stdio;
use std::time::Duration;

use strongroom_client::Failure;
use strongroom_profile::derived::Method;
use strongroom_types::{Message, msg};
use tokio::io::AsyncReadExt as _;
use tokio::process::Command;

use super::{Film, run::Job};
use crate::transcript::{BYTES_MAX, Transcript};

const TIMEOUT: Duration = Duration::from_secs(4 * 3600);

/// The program, if the machine has one.
#[must_use]
pub fn recogniser() -> Option<OsString> {
    std::env::var_os("STRONGROOM_RECOGNISER").filter(|program| !program.is_empty())
}

impl Film<'_> {
    /// A draft of what is said. The sound is in `folder` meanwhile.
    pub async fn recognise(&self, folder: &Path) -> Result<Transcript, Failure> {
        let failed =
            |error: Message| Failure::failed(msg!("recogniser-failed", error)).hint(msg!("hint-name-recogniser"));
        let program = recogniser().ok_or_else(|| failed(msg!("recogniser-not-named")))?;
        let sound =
            tempfile::Builder::new().suffix(".wav").tempfile_in(folder).map_err(Failure::file("write", folder))?;
        let plan = self.plan(Method::Transcript).await?;
        let chosen = plan.sounds.iter().find(|(track, _)| Some(*track) == self.streams.tracks.sound());
        let (track, heard) = chosen.ok_or_else(|| Failure::failed(msg!("derive-no-sound")))?;
        let timed = format!("asetpts=PTS-({})/TB,{}", self.streams.tracks.zero, heard.in_step(""));
        let (input, output) =
            (format!("-y {}", plan.input), format!("-map 0:{} -af {timed} -ac 1 -ar 16000 -f wav", track.index));
        Job { to: Some(sound.path()), ..self.job(&input, &output) }.run(|_| {}).await?;
        let mut text = String::new();
        let run = async {
            let mut command = Command::new(program);
            let mut child =
                command.arg(sound.path()).stdin(Stdio::null()).stdout(Stdio::piped()).kill_on_drop(true).spawn()?;
            child.stdout.take().expect("it is piped").take(BYTES_MAX + 1).read_to_string(&mut text).await?;
            child.wait().await
        };
        let status = tokio::time::timeout(TIMEOUT, run).await.map_err(|error| failed(Message::prose(error)))?;
        let status = status.map_err(|error| failed(Message::prose(error)))?;
        if text.len() as u64 > BYTES_MAX {
            return Err(failed(msg!("file-too-large-for-kind", max = "1 MiB")));
        } else if !status.success() {
            return Err(failed(Message::prose(status)));
        }
        Ok(Transcript { is_draft: true, ..Transcript::from_vtt(&text).map_err(|error| failed(error.0))? })
    }
}
