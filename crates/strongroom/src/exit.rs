//! Ending the process while threads may still work.
#![allow(unsafe_code)] // one declaration of the C library

use std::ffi::c_int;
use std::io::Write as _;

unsafe extern "C" {
    safe fn _exit(status: c_int) -> !;
}

/// Exits without running C++ destructors. An interrupted command may leave a thread inside RocksDB, which aborts when
/// it finds its globals destroyed.
pub(crate) fn exit_without_destructors(code: u8) -> ! {
    // If stdout is closed, the rest is lost.
    let _ = std::io::stdout().flush();
    _exit(code.into())
}
