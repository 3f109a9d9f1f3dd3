//! `strongroom`: the one binary. It sets up the process and runs the command line.

mod memory;

use std::process::ExitCode;

fn main() -> ExitCode {
    memory::copy_fast();
    memory::keep_freed();
    strongroom_cli::main()
}
