//! What a worker does to itself before it reads a file. None of it can be undone.
#![allow(unsafe_code)] // three calls of the C library

use std::collections::BTreeMap;
use std::io;
use std::os::fd::RawFd;

use rustix::process::{DumpableBehavior, Resource, Rlimit, getrlimit, set_dumpable_behavior, setrlimit};
use seccompiler::{
    BpfProgram, SeccompAction, SeccompCmpArgLen, SeccompCmpOp, SeccompCondition, SeccompFilter, SeccompRule,
};

use super::{Limits, REUSE_SECONDS};

const STACK_BYTES: u64 = 8 << 20;
/// What the allocator, the standard library and an abort need. None of them reaches a file, a socket or another process.
const ALLOWED_CALLS: [i64; 15] = [
    libc::SYS_brk,
    libc::SYS_madvise,
    libc::SYS_mprotect,
    libc::SYS_mremap,
    libc::SYS_munmap,
    libc::SYS_clock_gettime,
    libc::SYS_futex,
    libc::SYS_getrandom,
    libc::SYS_getpid,
    libc::SYS_gettid,
    libc::SYS_rt_sigaction,
    libc::SYS_rt_sigprocmask,
    libc::SYS_rt_sigreturn,
    libc::SYS_restart_syscall,
    libc::SYS_exit_group,
];

/// `socket` is the one descriptor that stays usable.
pub(super) fn confine_this_process(limits: Limits, socket: RawFd) -> io::Result<()> {
    // A core dump would put footage on a disk.
    set_dumpable_behavior(DumpableBehavior::NotDumpable)?;
    lower_limit(Resource::Cpu, limits.processor_seconds + REUSE_SECONDS)?;
    lower_limit(Resource::Data, limits.memory_mib << 20)?;
    lower_limit(Resource::Stack, STACK_BYTES)?;
    // systemd and a terminal signal all processes of a program. The parent then finishes its uploads, and needs its workers.
    for signal in [libc::SIGHUP, libc::SIGINT, libc::SIGTERM] {
        // SAFETY: installs no handler.
        unsafe { libc::signal(signal, libc::SIG_IGN) };
    }
    // SAFETY: the name is a static text that ends with a zero. Without it, `top` would show `exe`.
    unsafe { libc::prctl(libc::PR_SET_NAME, c"strongroom-read".as_ptr()) };
    // Without seccomp in the kernel, or for this processor, the limits still hold.
    let _ = limit_system_calls(socket);
    Ok(())
}

/// Runs no destructors of libraries, which may need calls that are refused.
pub(super) fn exit_at_once(code: i32) -> ! {
    // SAFETY: takes no pointer, and does not return.
    unsafe { libc::_exit(code) }
}

/// At a hard limit of processor time, the kernel kills.
fn lower_limit(resource: Resource, wanted: u64) -> io::Result<()> {
    let limit = Some(getrlimit(resource).maximum.map_or(wanted, |maximum| maximum.min(wanted)));
    Ok(setrlimit(resource, Rlimit { current: limit, maximum: limit })?)
}

fn limit_system_calls(socket: RawFd) -> Result<(), seccompiler::Error> {
    let only_if = |argument: u8, is: SeccompCmpOp, value: u32| {
        let condition = SeccompCondition::new(argument, SeccompCmpArgLen::Dword, is, value.into())?;
        SeccompRule::new(vec![condition]).map(|rule| vec![rule])
    };
    // A call without rules is always allowed.
    let mut allowed: BTreeMap<_, _> = ALLOWED_CALLS.map(|call| (call, Vec::new())).into();
    for call in [libc::SYS_read, libc::SYS_recvfrom, libc::SYS_write, libc::SYS_sendto] {
        allowed.insert(call, only_if(0, SeccompCmpOp::Eq, socket.unsigned_abs())?);
    }
    // The limit of memory does not count shared mappings, nor those that pose as a stack.
    let private = (libc::MAP_PRIVATE | libc::MAP_ANONYMOUS).unsigned_abs();
    let kinds = private | (libc::MAP_SHARED | libc::MAP_GROWSDOWN).unsigned_abs();
    allowed.insert(libc::SYS_mmap, only_if(3, SeccompCmpOp::MaskedEq(kinds.into()), private)?);
    allowed.insert(libc::SYS_tgkill, only_if(0, SeccompCmpOp::Eq, std::process::id())?);
    let denial = SeccompAction::Errno(libc::EPERM.unsigned_abs());
    let filter = SeccompFilter::new(allowed, denial, SeccompAction::Allow, std::env::consts::ARCH.try_into()?)?;
    seccompiler::apply_filter(&BpfProgram::try_from(filter)?)
}
