//! Starts a program that parses a file which nobody vouches for. `SECURITY.md` says what a hostile file can still do.
//!
//! Landlock limits its files and its TCP ports, and seccomp its sockets and what it does to other processes. Both hold for the
//! thread that asks for them and for its children, so a thread of its own starts each program. A kernel gives what it has.

use std::collections::BTreeMap;
use std::io;
use std::path::{Path, PathBuf};

use landlock::{
    ABI, Access as _, AccessFs, AccessNet, CompatLevel, Compatible as _, NetPort, Ruleset, RulesetAttr as _,
    RulesetCreatedAttr as _, RulesetError, Scope, path_beneath_rules,
};
use rustix::process::{Pid, Resource, Rlimit, prlimit, setpriority_process};
use seccompiler::{
    BpfProgram, SeccompAction, SeccompCmpArgLen, SeccompCmpOp, SeccompCondition, SeccompFilter, SeccompRule,
};
use strongroom_host::programs;
use tokio::process::{Child, Command};

pub(super) const MEMORY_GIB_MAX: u64 = 4;
/// The newest that we know the rights of.
const LANDLOCK: ABI = ABI::V6;
/// Programs, libraries, fonts, and what the processor can do.
const SYSTEM: [&str; 10] = [
    "/usr",
    "/bin",
    "/lib",
    "/lib64",
    "/etc/ld.so.cache",
    "/etc/fonts",
    "/var/cache/fontconfig",
    "/sys/devices/system/cpu",
    "/proc/cpuinfo",
    "/dev/urandom",
];
const FONTS_AT_HOME: [&str; 2] = [".fonts", ".local/share/fonts"];
/// The rest of the environment may hold secrets.
const VARIABLES: [&str; 3] = ["PATH", "HOME", "LD_LIBRARY_PATH"];
/// System calls that no decoder needs, and that Landlock does not cover in every kernel.
const REFUSED_CALLS: &[i64] = &[
    libc::SYS_bind,
    libc::SYS_listen,
    libc::SYS_io_uring_setup,
    libc::SYS_ptrace,
    libc::SYS_process_vm_readv,
    libc::SYS_process_vm_writev,
    libc::SYS_kill,
    libc::SYS_tkill,
    libc::SYS_tgkill,
    libc::SYS_rt_sigqueueinfo,
    libc::SYS_rt_tgsigqueueinfo,
    libc::SYS_pidfd_send_signal,
    // The keyring of the session may hold a person's unlocked key.
    libc::SYS_keyctl,
    libc::SYS_add_key,
    libc::SYS_request_key,
    libc::SYS_truncate,
    libc::SYS_fchmodat,
    #[cfg(target_arch = "x86_64")]
    libc::SYS_chmod,
];

/// The files and the port that a program may use beside the system's programs, libraries and fonts.
#[derive(Default)]
pub(super) struct Reach<'a> {
    pub(super) reads: Vec<&'a Path>,
    /// A file that is there already.
    pub(super) writes: Option<&'a Path>,
    /// Without one, it gets no socket.
    pub(super) port: Option<u16>,
}

/// The resources that this machine's kernel can deny ffmpeg.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Confinement {
    /// Other files, and other ports than that of its stream.
    Whole,
    /// Other files. While it converts for a viewer, it can connect anywhere.
    Files,
    /// No files.
    Sockets,
}

#[must_use]
pub fn available_confinement() -> Confinement {
    let strict = || Ruleset::default().set_compatibility(CompatLevel::HardRequirement);
    if strict().handle_access(AccessNet::ConnectTcp).is_ok() {
        Confinement::Whole
    } else if strict().handle_access(AccessFs::ReadFile).is_ok() {
        Confinement::Files
    } else {
        Confinement::Sockets
    }
}

/// The program, with little of our environment.
pub(super) fn command_with_clean_env(program: &str) -> Command {
    clean_command_for_path(&programs::find_or_bundled_path(program))
}

pub(super) fn clean_command_for_path(program: &Path) -> Command {
    let mut command = Command::new(program);
    command.env_clear().envs(VARIABLES.into_iter().filter_map(|name| Some((name, std::env::var_os(name)?))));
    command.kill_on_drop(true);
    command
}

pub(super) fn spawn_confined(command: &mut Command, reach: &Reach<'_>) -> io::Result<Child> {
    let runtime = tokio::runtime::Handle::current();
    let start = || {
        let _runtime = runtime.enter();
        limit_files_and_ports(Path::new(command.as_std().get_program()), reach).map_err(io::Error::other)?;
        if let Err(error) = limit_system_calls(reach) {
            tracing::warn!(%error, "a decoder runs without seccomp");
        }
        command.spawn()
    };
    let started = std::thread::scope(|scope| {
        std::thread::Builder::new().spawn_scoped(scope, start)?.join().expect("starting a program does not panic")
    });
    started.inspect(limit_memory)
}

pub(super) fn limit_memory(child: &Child) {
    if let Some(pid) = child.id().and_then(|pid| Pid::from_raw(pid.cast_signed())) {
        let bytes = Some(MEMORY_GIB_MAX << 30);
        // This fails only where the limit is lower already, or the program has ended.
        let _ = prlimit(Some(pid), Resource::Data, Rlimit { current: bytes, maximum: bytes });
    }
}

pub(super) fn lower_priority(child: &Child) {
    if let Some(pid) = child.id().and_then(|pid| Pid::from_raw(pid.cast_signed())) {
        // This fails only where the program has ended.
        let _ = setpriority_process(Some(pid), 19);
    }
}

fn limit_files_and_ports(program: &Path, reach: &Reach<'_>) -> Result<(), RulesetError> {
    let mut read: Vec<PathBuf> = SYSTEM.map(PathBuf::from).into();
    // A build outside the system has its libraries beside it.
    if let Some(folder) = program.canonicalize().ok().as_deref().and_then(Path::parent) {
        read.extend([folder.to_owned(), folder.join("../lib")]);
    }
    read.extend(std::env::var_os("LD_LIBRARY_PATH").iter().flat_map(std::env::split_paths));
    read.extend(std::env::home_dir().iter().flat_map(|home| FONTS_AT_HOME.map(|fonts| home.join(fonts))));
    read.extend(reach.reads.iter().map(PathBuf::from));
    let written = reach.writes.into_iter().chain([Path::new("/dev/null")]);
    Ruleset::default()
        .handle_access(AccessFs::from_all(LANDLOCK))?
        .handle_access(AccessNet::from_all(LANDLOCK))?
        .scope(Scope::from_all(LANDLOCK))?
        .create()?
        .add_rules(path_beneath_rules(read, AccessFs::from_read(LANDLOCK)))?
        .add_rules(path_beneath_rules(written, AccessFs::ReadFile | AccessFs::WriteFile | AccessFs::Truncate))?
        .add_rules(reach.port.map(|port| Ok::<_, RulesetError>(NetPort::new(port, AccessNet::ConnectTcp))))?
        .restrict_self()
        .map(drop)
}

fn limit_system_calls(reach: &Reach<'_>) -> Result<(), seccompiler::Error> {
    const TYPE_BITS: u64 = 0xf;
    const SOCK_PACKET: i32 = 10;
    let rule = |argument: u8, is: SeccompCmpOp, value: i32| {
        let value = value.unsigned_abs().into();
        SeccompRule::new(vec![SeccompCondition::new(argument, SeccompCmpArgLen::Dword, is, value)?])
    };
    let of_types = |types: &[i32]| {
        types.iter().map(|kind| rule(1, SeccompCmpOp::MaskedEq(TYPE_BITS), *kind)).collect::<Result<Vec<_>, _>>()
    };
    // A call without rules is always refused.
    let mut refused: BTreeMap<_, _> = REFUSED_CALLS.iter().map(|call| (*call, Vec::new())).collect();
    let mut sockets = Vec::new();
    if reach.port.is_some() {
        sockets = of_types(&[libc::SOCK_DGRAM, libc::SOCK_RAW, libc::SOCK_SEQPACKET, SOCK_PACKET])?;
        sockets.extend([rule(0, SeccompCmpOp::Ne, libc::AF_INET)?, rule(2, SeccompCmpOp::Gt, libc::IPPROTO_TCP)?]);
    }
    refused.insert(libc::SYS_socket, sockets);
    // One of a pair can send datagrams to any other socket.
    refused.insert(libc::SYS_socketpair, of_types(&[libc::SOCK_DGRAM, libc::SOCK_RAW])?);
    // TCP Fast Open connects without `connect`.
    let fast_open = SeccompCmpOp::MaskedEq(libc::MSG_FASTOPEN.unsigned_abs().into());
    for (call, flags) in [(libc::SYS_sendto, 3), (libc::SYS_sendmsg, 2), (libc::SYS_sendmmsg, 3)] {
        refused.insert(call, vec![rule(flags, fast_open.clone(), libc::MSG_FASTOPEN)?]);
    }
    let denial = SeccompAction::Errno(libc::EACCES.unsigned_abs());
    let filter = SeccompFilter::new(refused, SeccompAction::Allow, denial, std::env::consts::ARCH.try_into()?)?;
    seccompiler::apply_filter(&BpfProgram::try_from(filter)?)
}

#[cfg(test)]
mod tests {
    use std::net::TcpListener;
    use std::process::Stdio;

    use super::*;

    #[tokio::test]
    async fn a_program_reaches_its_own_files_and_port_and_no_others() {
        let folder = tempfile::tempdir().expect("a folder");
        let [own, other, result] = ["own", "other", "result"].map(|name| folder.path().join(name));
        [&own, &other, &result].iter().for_each(|path| std::fs::write(path, "text").expect("writes"));
        let listeners = [(); 2].map(|()| TcpListener::bind("127.0.0.1:0").expect("listens"));
        let [stream, another] = listeners.each_ref().map(|one| one.local_addr().expect("an address").port());
        let succeeds = async |script: &str, port: Option<u16>| {
            let mut shell = command_with_clean_env("bash");
            shell.args(["-c", script]).current_dir(folder.path()).stderr(Stdio::null()).stdout(Stdio::null());
            let reach = Reach { reads: vec![&own], writes: Some(&result), port };
            spawn_confined(&mut shell, &reach).expect("runs").wait().await.expect("ends").success()
        };
        let connect = |protocol, port| format!("exec 3<>/dev/{protocol}/127.0.0.1/{port}");
        assert!(succeeds(&format!("cat own >result && {}", connect("tcp", stream)), Some(stream)).await);
        assert!(!succeeds(&connect("tcp", stream), None).await);
        for script in [&connect("udp", stream), "chmod 666 other", "kill -0 $PPID", "test -n \"$CARGO\""] {
            assert!(!succeeds(script, Some(stream)).await, "{script}");
        }
        // `KEYCTL_GET_KEYRING_ID` of the session's keyring.
        let keyring = format!("perl -e 'exit(syscall({}, 0, -3, 0) < 0 && $! == {})'", libc::SYS_keyctl, libc::EACCES);
        assert!(succeeds(&format!("{keyring}; test $? = 1"), None).await, "it reaches the keyring");
        // The doctor's verdict on this kernel is true.
        for script in ["cat other", "echo >own", "echo >new", "ls .", "cat /proc/$PPID/cmdline"] {
            assert_eq!(succeeds(script, None).await, available_confinement() == Confinement::Sockets, "{script}");
        }
        assert_eq!(
            succeeds(&connect("tcp", another), Some(stream)).await,
            available_confinement() != Confinement::Whole
        );
        assert!(std::fs::read(&other).is_ok(), "the caller is as free as before");
    }
}
