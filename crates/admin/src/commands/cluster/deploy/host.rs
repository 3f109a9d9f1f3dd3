//! Runs shell scripts on the machines of an inventory, through the operator's own `ssh`.
//!
//! `ssh` asks nothing: it fails for a host whose key it does not know. That known key takes the place of the fingerprints that
//! people compare when files are carried.

use std::fs::File;
use std::io::{self, BufRead as _, BufReader, PipeWriter, Write as _};
use std::path::Path;
use std::process::{Command, Stdio};

use strongroom_client::Failure;
use strongroom_types::{Joint, Message, msg};

/// Characters of what a failed script has said that are shown, from its end.
const SAID_CHARS_MAX: usize = 1500;

/// Stands before and after what a script prints, because a login may print anything.
const MARK: &str = "\n-- strongroom --\n";

#[derive(Clone)]
pub(super) enum Host {
    /// The operator's own account.
    Here,
    Ssh(String),
}

impl Host {
    pub(super) fn name(&self) -> &str {
        match self {
            Self::Here => "localhost",
            Self::Ssh(destination) => destination,
        }
    }

    /// As [`Self::run_script`], with a text as the input.
    pub(super) fn run_script_with_text_input(
        &self,
        script: &str,
        words: &[&str],
        input: &str,
    ) -> Result<String, Failure> {
        self.run_script(script, words, Some(write_temp_file(input)?.path()))
    }

    /// Runs a script with `words` as its arguments and a file as its input, and answers what it prints. Values are never part of the script.
    pub(super) fn run_script(&self, script: &str, words: &[&str], input: Option<&Path>) -> Result<String, Failure> {
        let input = input.map(|path| File::open(path).map_err(Failure::file_error_mapper("read", path))).transpose()?;
        self.run_with_stdin(script, words, input.map_or_else(Stdio::null, Stdio::from))
    }

    /// As [`Self::run_script`], with an input that another thread writes. None of it touches a disk of this machine.
    pub(super) fn run_script_with_piped_input(
        &self,
        script: &str,
        words: &[&str],
        write: impl FnOnce(PipeWriter) -> io::Result<()> + Send,
    ) -> Result<String, Failure> {
        let failed = |error| {
            Failure::failed(msg!("deploy-machine-failed", machine = self.name(), said = Message::english_prose(error)))
        };
        let (reader, writer) = io::pipe().map_err(failed)?;
        std::thread::scope(|scope| {
            let writing = scope.spawn(|| write(writer));
            let printed = self.run_with_stdin(script, words, reader.into());
            let written = writing.join();
            match written.expect("a panic ends the process") {
                // The script has ended early, and says why.
                Err(error) if error.kind() == io::ErrorKind::BrokenPipe && printed.is_err() => printed,
                written => written.map_err(failed).and(printed),
            }
        })
    }

    /// Runs a script and passes on the bytes that it prints, followed by the closing mark.
    pub(super) fn pipe_script(&self, script: &str, words: &[&str], mut to: PipeWriter) -> io::Result<()> {
        let mut child = self.to_command(script, words)?.stdin(Stdio::null()).stdout(Stdio::piped()).spawn()?;
        let mut printed = BufReader::new(child.stdout.take().expect("it is piped"));
        let mut line = Vec::new();
        while !line.ends_with(&MARK.as_bytes()[1..]) {
            line.clear();
            if printed.read_until(b'\n', &mut line)? == 0 {
                break;
            }
        }
        let copied = io::copy(&mut printed, &mut to);
        drop(printed);
        let status = child.wait()?;
        copied?;
        if status.success() { Ok(()) } else { Err(io::Error::other(format!("{}: {status}", self.name()))) }
    }

    fn to_command(&self, script: &str, words: &[&str]) -> io::Result<Command> {
        // Scripts call this very program here, and the installed one elsewhere.
        let own = std::env::current_exe()?.display().to_string();
        let script = format!("printf '{0}'\n({script}\n)\nprintf '{0}'", MARK.escape_default());
        let shell = |program| [&["sh", "-ec", script.as_str(), program], words].concat();
        match self {
            Self::Here => {
                let mut command = Command::new("sh");
                command.args(&shell(&own)[1..]).env_remove("STRONGROOM_CONTEXT");
                Ok(command)
            }
            Self::Ssh(destination) => {
                let mut command = Command::new("ssh");
                command.args(["-T", "-o", "BatchMode=yes", "-o", "ConnectTimeout=15", "-o", "ServerAliveInterval=15"]);
                command.args(["--", destination]).arg(shlex::try_join(shell("strongroom")).map_err(io::Error::other)?);
                Ok(command)
            }
        }
    }

    fn run_with_stdin(&self, script: &str, words: &[&str], input: Stdio) -> Result<String, Failure> {
        let failed = |said| Failure::failed(msg!("deploy-machine-failed", machine = self.name(), said));
        let ran = self.to_command(script, words).and_then(|mut command| command.stdin(input).output());
        let ran = ran.map_err(|error| failed(Message::english_prose(error)).or_hint(msg!("hint-deploy-ssh")))?;
        if ran.status.success() {
            return match String::from_utf8_lossy(&ran.stdout).split(MARK).collect::<Vec<_>>()[..] {
                [_, printed, _] => Ok(printed.to_owned()),
                _ => Err(failed(msg!("deploy-script-not-run")).or_hint(msg!("hint-deploy-ssh"))),
            };
        }
        let said: Vec<char> = String::from_utf8_lossy(&ran.stderr).trim().chars().collect();
        let said = Message::text(said[said.len().saturating_sub(SAID_CHARS_MAX)..].iter().collect::<String>());
        // With this code `ssh` says that the failure is its own.
        Err(match ran.status.code() {
            Some(255) => Failure::failed(msg!("deploy-machine-unreached", machine = self.name(), said))
                .or_hint(msg!("hint-deploy-ssh")),
            _ => failed(said).or_hint(msg!("hint-deploy-again")),
        })
    }
}

pub(super) fn write_temp_file(text: &str) -> Result<tempfile::NamedTempFile, Failure> {
    let written = tempfile::NamedTempFile::new().and_then(|mut file| file.write_all(text.as_bytes()).map(|()| file));
    written.map_err(Failure::file_error_mapper("write", &std::env::temp_dir()))
}

/// Whether `ssh` did not get into the machine at all.
pub(super) fn is_ssh_unreachable(failure: &Failure) -> bool {
    failure.message().id() == Some("deploy-machine-unreached")
}

/// The end of a run that went on without some machines.
pub(super) fn require_no_skipped_machines(machines: &[String]) -> Result<(), Failure> {
    if machines.is_empty() {
        return Ok(());
    }
    Err(Failure::failed(msg!("deploy-machines-left-out", machines = Joint::Comma.join(machines)))
        .or_hint(msg!("hint-deploy-again")))
}

/// Works on several machines at once, and answers in their order.
pub(super) fn map_in_parallel<T: Sync, A: Send>(things: &[T], work: impl Fn(&T) -> A + Sync) -> Vec<A> {
    /// An sshd refuses some connections beyond ten that have not logged in.
    const AT_ONCE: usize = 8;
    let some = |some: &[T]| {
        std::thread::scope(|scope| {
            let running: Vec<_> = some.iter().map(|thing| scope.spawn(|| work(thing))).collect();
            running.into_iter().map(|one| one.join().expect("a panic ends the process")).collect::<Vec<_>>()
        })
    };
    things.chunks(AT_ONCE).flat_map(some).collect()
}
