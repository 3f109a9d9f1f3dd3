//! A worker's process, as its parent starts and ends it, and as it sees itself.

use std::env;
use std::ffi::OsString;
use std::io;
use std::os::fd::{AsFd as _, AsRawFd as _, OwnedFd};
use std::os::unix::net::UnixStream;
use std::os::unix::process::CommandExt as _;
use std::process::{Child, Command, Stdio};

use super::{Channel, Limits, Parser, Stopped, confine};

/// Names the parser of a worker.
const PARSER_VARIABLE: &str = "STRONGROOM_READER";
/// The rest of the environment may hold secrets.
const VARIABLES: [&str; 2] = ["LD_LIBRARY_PATH", "GLIBC_TUNABLES"];
/// mimalloc would reserve 1 GiB before the limit of memory is set, and could use all of it afterwards.
const ALLOCATOR_SETTING: (&str, &str) = ("MIMALLOC_ARENA_RESERVE", "32MiB");
const EXIT_PANICKED: i32 = 101;

/// It is killed when it is dropped.
pub(super) struct Process(Child);

impl Process {
    pub(super) fn start(parser_name: &str, socket: UnixStream) -> io::Result<Self> {
        // This path is the running program also after an upgrade has replaced its file.
        Command::new("/proc/self/exe")
            .arg0(format!("strongroom-reader-of-{parser_name}"))
            .env_clear()
            .envs(VARIABLES.into_iter().filter_map(|name| Some((name, env::var_os(name)?))))
            .envs([(PARSER_VARIABLE, parser_name), ALLOCATOR_SETTING])
            .current_dir("/")
            .stdin(OwnedFd::from(socket))
            .stdout(Stdio::null())
            .stderr(Stdio::null())
            .spawn()
            .map(Self)
    }

    pub(super) fn is_running(&mut self) -> bool {
        matches!(self.0.try_wait(), Ok(None))
    }

    /// Ends a worker whose job has failed, and says why it did. Every limit ends it by a signal: the kernel's, its own
    /// when it gets no memory, or ours.
    pub(super) fn stop(mut self, limits: Limits) -> Stopped {
        match self.kill_and_wait() {
            None => Stopped::OverLimit(limits),
            Some(EXIT_PANICKED) => Stopped::Panicked,
            Some(code) => Stopped::NotStarted(io::Error::other(format!("exit code {code}"))),
        }
    }

    /// Its exit code, if it had ended by itself.
    fn kill_and_wait(&mut self) -> Option<i32> {
        self.0.kill().and_then(|()| self.0.wait()).ok()?.code()
    }
}

impl Drop for Process {
    fn drop(&mut self) {
        self.kill_and_wait();
    }
}

/// None in a process that is no worker.
pub(super) fn own_parser_name() -> Option<OsString> {
    env::var_os(PARSER_VARIABLE)
}

pub(super) fn serve_and_exit(parser: Option<&Parser>) -> ! {
    std::panic::set_hook(Box::new(|_| confine::exit_at_once(EXIT_PANICKED)));
    let served = parser.ok_or_else(|| io::ErrorKind::NotFound.into()).and_then(confine_and_serve);
    confine::exit_at_once(served.is_err().into())
}

/// The limits hold before the first byte of a file is read.
fn confine_and_serve(parser: &Parser) -> io::Result<()> {
    let socket = UnixStream::from(io::stdin().as_fd().try_clone_to_owned()?);
    let descriptor = socket.as_raw_fd();
    let mut channel = Channel::new(socket, parser.limits, None)?;
    confine::confine_this_process(parser.limits, descriptor)?;
    channel.serve_until_closed(parser.serve_job)
}
