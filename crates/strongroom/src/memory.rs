//! The process's memory: mimalloc, told to keep what is freed for a while, and glibc, told how to copy and to use few arenas.
//!
//! A node that works frees and takes buffers of megabytes all the time. By default mimalloc gives them back to the
//! kernel within milliseconds, and each new chunk then costs a page fault and the clearing of every page.
#![allow(unsafe_code)] // one call of each allocator, and one of the kernel

use std::ffi::{c_int, c_long};
use std::os::unix::process::CommandExt;
use std::process::Command;

/// Settings of glibc, which it reads before a program begins.
const TUNABLES: &str = "GLIBC_TUNABLES";
/// Says that it was done: where a program has rights of its own, glibc takes its settings out of the environment.
const BEGUN_AGAIN: &str = "STRONGROOM_BEGUN_AGAIN";
/// Blocks below 256 MiB are not copied with `rep movsb`.
const WITHOUT_REP_MOVSB: &str = "glibc.cpu.x86_rep_movsb_threshold=0x10000000";

/// Begins this program again with a setting that only the environment can bring, once, as the same process. On AMD's
/// processors glibc before 2.40 copies blocks of some KiB to odd addresses at a twentieth of the speed (its bug 30994),
/// and TLS does that with every record. Where the setting is there already, or the program cannot be begun again, it goes on
/// as it is: slower, and right.
pub(crate) fn reexec_for_fast_memcpy_on_amd() {
    if !is_amd() || [TUNABLES, BEGUN_AGAIN].iter().any(|name| std::env::var_os(name).is_some()) {
        return;
    }
    let (Ok(own), mut arguments) = (std::env::current_exe(), std::env::args_os()) else { return };
    // Begun by the loader's own command, `current_exe` is the loader.
    if own.file_name().is_none_or(|name| name.as_encoded_bytes().starts_with(b"ld-")) {
        return;
    }
    let mut again = Command::new(own);
    if let Some(name) = arguments.next() {
        again.arg0(name);
    }
    // Returns only where it failed.
    let _ = again.args(arguments).env(TUNABLES, WITHOUT_REP_MOVSB).env(BEGUN_AGAIN, "1").exec();
}

#[cfg(all(target_arch = "x86_64", target_env = "gnu"))]
fn is_amd() -> bool {
    let vendor = std::arch::x86_64::__cpuid(0);
    [vendor.ebx, vendor.edx, vendor.ecx].map(u32::to_le_bytes).concat() == b"AuthenticAMD"
}

#[cfg(not(all(target_arch = "x86_64", target_env = "gnu")))]
const fn is_amd() -> bool {
    false
}

#[global_allocator]
static ALLOCATOR: mimalloc::MiMalloc = mimalloc::MiMalloc;

/// `mi_option_purge_delay` in `mimalloc.h`.
const PURGE_DELAY: c_int = 15;
/// `mi_option_arena_purge_mult`, by which arenas multiply that delay.
const ARENA_PURGE_MULT: c_int = 24;
/// Memory that is not used again for this long goes back to the kernel.
const KEPT_MS: c_long = 5_000;

unsafe extern "C" {
    fn mi_option_set(option: c_int, value: c_long);
    fn prctl(option: c_int, ...) -> c_int;
}

/// Turns transparent huge pages off. With `no_thp`, mimalloc does not ask for them, but a kernel set to `always` gives them
/// anyway. Each thread then clears 2 MiB for its first byte, which cost a short command a third of its time.
pub(crate) fn disable_huge_pages() {
    const PR_SET_THP_DISABLE: c_int = 41;
    // SAFETY: sets one flag of this process, and takes no pointer. A kernel that lacks it answers with an error, which changes nothing.
    unsafe { prctl(PR_SET_THP_DISABLE, 1 as c_long, 0 as c_long, 0 as c_long, 0 as c_long) };
}

/// Keeps freed memory for [`KEPT_MS`].
pub(crate) fn set_mimalloc_purge_delay() {
    // SAFETY: sets integers of the allocator under its own synchronisation; an option that it does not know is
    // ignored by it.
    unsafe {
        mi_option_set(PURGE_DELAY, KEPT_MS);
        mi_option_set(ARENA_PURGE_MULT, 1);
    }
}

/// RocksDB allocates through glibc, which gives each thread an arena and reuses freed memory only within it. Entries are applied on
/// changing threads, so every arena grows to hold much of the block cache.
pub(crate) fn limit_glibc_arenas() {
    #[cfg(target_env = "gnu")]
    {
        const M_ARENA_MAX: c_int = -8;
        unsafe extern "C" {
            fn mallopt(option: c_int, value: c_int) -> c_int;
        }
        // SAFETY: sets one integer of the allocator under its own lock, and takes no pointer.
        unsafe { mallopt(M_ARENA_MAX, 2) };
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    unsafe extern "C" {
        fn mi_option_get(option: c_int) -> c_long;
    }

    #[test]
    #[cfg(target_env = "gnu")]
    fn twelve_threads_share_few_arenas() {
        use std::{alloc, collections::BTreeSet, sync::Barrier, thread};
        limit_glibc_arenas();
        let all_alive = Barrier::new(12);
        // An arena's heap is aligned to 64 MiB.
        let heap = || {
            // SAFETY: the size is not zero, and the block is never touched.
            let block = unsafe { alloc::GlobalAlloc::alloc(&alloc::System, alloc::Layout::new::<[u8; 4096]>()) };
            all_alive.wait();
            block.addr() >> 26
        };
        let heaps: BTreeSet<_> =
            thread::scope(|scope| [(); 12].map(|()| scope.spawn(heap)).map(|one| one.join().expect("ends"))).into();
        assert!(heaps.len() <= 4, "{heaps:?}");
    }

    #[test]
    fn the_delay_is_the_option_that_the_environment_calls_purge_delay() {
        const NAME: &str = "MIMALLOC_PURGE_DELAY";
        if std::env::var_os(NAME).is_none() {
            let own = std::env::current_exe().expect("this program");
            let test = "memory::tests::the_delay_is_the_option_that_the_environment_calls_purge_delay";
            let again = std::process::Command::new(own)
                .args(["--exact", test])
                .env(NAME, "4321")
                .env("MIMALLOC_ARENA_PURGE_MULT", "7")
                .status();
            assert!(again.expect("runs").success());
            return;
        }
        // SAFETY: reads integers of the allocator.
        let read = || [PURGE_DELAY, ARENA_PURGE_MULT].map(|option| unsafe { mi_option_get(option) });
        assert_eq!(read(), [4321, 7], "the options have other numbers in this version");
        set_mimalloc_purge_delay();
        assert_eq!(read(), [KEPT_MS, 1]);
    }
}
