//! The outside programs that propose to a clerk: the speech recogniser, the face finder and the tracker.
//!
//! They get raw sound or pictures, and run confined as ffmpeg does. The exception is a program that `STRONGROOM_RECOGNISER` or
//! `STRONGROOM_TRACKER` names: 0.2.0 promised it the user's files and network, and it keeps them.

use std::ffi::{OsStr, OsString};
use std::io;
use std::path::{Path, PathBuf};
use std::process::Stdio;
use std::time::Duration;

use strongroom_client::Failure;
use strongroom_types::{Message, msg};
use tokio::io::AsyncReadExt as _;
use tokio::process::{Child, ChildStderr, Command};

use super::confine::{self, Reach};

/// Names the folder that `deploy/models/pack.py` has made.
const MODELS: &str = "STRONGROOM_MODELS";
const LANGUAGE: &str = "WHISPER_LANGUAGE";
/// The system's Python, for which Debian's OpenCV is built.
const PYTHON: &str = "/usr/bin/python3";
const CHECK_TIMEOUT: Duration = Duration::from_secs(60);
const ERROR_BYTES_MAX: usize = 4096;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Assistant {
    Recogniser,
    FaceFinder,
    Tracker,
}

impl Assistant {
    pub const ALL: [Self; 3] = [Self::Recogniser, Self::FaceFinder, Self::Tracker];

    /// Whether this machine is set up for it. Only [`Self::run_self_check`] shows that it runs.
    #[must_use]
    pub fn is_set_up(self) -> bool {
        self == Self::Tracker || self.program_from_environment().is_some() || self.program_in_model_pack().is_some()
    }

    #[must_use]
    pub fn is_confined(self) -> bool {
        self.program_from_environment().is_none()
    }

    #[must_use]
    pub fn name(self) -> Message {
        match self {
            Self::Recogniser => msg!("the-recogniser"),
            Self::FaceFinder => msg!("the-face-finder"),
            Self::Tracker => msg!("the-tracker"),
        }
    }

    #[must_use]
    pub fn setup_hint(self) -> Message {
        if self == Self::Tracker { msg!("hint-install-tracker") } else { msg!("hint-make-model-pack") }
    }

    /// Why one is not set up.
    #[must_use]
    pub fn why_not_set_up() -> Message {
        model_pack_folder().map_or_else(|| msg!("assistant-not-set-up"), |path| msg!("assistant-not-in-pack", path))
    }

    /// Has a confined one load its libraries.
    pub async fn run_self_check(self) -> Result<(), Failure> {
        let failed = |error| self.to_failure(Message::english_prose(error));
        let mut child = self.start(["--check"], Stdio::null(), None)?;
        let errors = read_last_error_line(child.stderr.take());
        let ended = tokio::time::timeout(CHECK_TIMEOUT, async { tokio::join!(errors, child.wait()) }).await;
        let (said, status) = ended.map_err(|timeout| failed(io::Error::from(timeout)))?;
        if status.map_err(failed)?.success() { Ok(()) } else { Err(self.to_failure(Message::text(said))) }
    }

    /// Its output and errors are piped. It may read `file`, and the pack.
    pub(super) fn start(
        self,
        arguments: impl IntoIterator<Item = impl AsRef<OsStr>>,
        input: Stdio,
        file: Option<&Path>,
    ) -> Result<Child, Failure> {
        let pack = if self == Self::Tracker { None } else { model_pack_folder() };
        let mut command = match (self.program_from_environment(), self.program_in_model_pack()) {
            (Some(program), _) => Command::new(program),
            (None, Some(program)) => confine::clean_command_for_path(&program),
            (None, None) if self == Self::Tracker => {
                let mut python = confine::clean_command_for_path(Path::new(PYTHON));
                python.args(["-I", "-c", include_str!("track.py")]);
                python
            }
            (None, None) => return Err(self.to_failure(Self::why_not_set_up())),
        };
        command.envs(std::env::var_os(LANGUAGE).map(|language| (LANGUAGE, language)));
        command.envs((self == Self::Tracker).then_some(("OPENBLAS_NUM_THREADS", "1")));
        command.args(arguments).stdin(input).stdout(Stdio::piped()).stderr(Stdio::piped()).kill_on_drop(true);
        let started = if self.is_confined() {
            let reads = pack.as_deref().into_iter().chain(file).collect();
            confine::spawn_confined(command.current_dir("/"), &Reach { reads, ..Reach::default() })
        } else {
            command.spawn()
        };
        let child = started.map_err(|error| self.to_failure(Message::english_prose(error)))?;
        if self == Self::Tracker {
            confine::limit_memory(&child);
        }
        Ok(child)
    }

    pub(super) fn to_failure(self, error: Message) -> Failure {
        Failure::failed(msg!("assistant-failed", assistant = self.name(), error)).or_hint(self.setup_hint())
    }

    fn program_from_environment(self) -> Option<OsString> {
        let variable = match self {
            Self::Recogniser => "STRONGROOM_RECOGNISER",
            Self::Tracker => "STRONGROOM_TRACKER",
            Self::FaceFinder => return None,
        };
        std::env::var_os(variable).filter(|program| !program.is_empty())
    }

    fn program_in_model_pack(self) -> Option<PathBuf> {
        let name = match self {
            Self::Recogniser => "recognise",
            Self::FaceFinder => "find-faces",
            Self::Tracker => return None,
        };
        Some(model_pack_folder()?.join(name)).filter(|program| program.is_file())
    }
}

fn model_pack_folder() -> Option<PathBuf> {
    std::path::absolute(std::env::var_os(MODELS)?).ok()
}

/// Reads a program's errors to their end, so that it never waits for room, and answers their last line.
pub(super) async fn read_last_error_line(errors: Option<ChildStderr>) -> String {
    let (Some(mut errors), mut kept) = (errors, Vec::new()) else { return String::new() };
    while let Ok(1..) = errors.read_buf(&mut kept).await {
        kept.drain(..kept.len().saturating_sub(ERROR_BYTES_MAX));
    }
    String::from_utf8_lossy(&kept).trim().lines().next_back().unwrap_or_default().to_owned()
}
