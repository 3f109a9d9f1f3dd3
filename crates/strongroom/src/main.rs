//! `strongroom`: one binary; `strongroom <noun> <verb>`. Data on stdout, talk on stderr.
//!
//! Exit 0 done · 1 failed · 2 usage · 3 refused by a rule · 4 too old to explain the records of a proof. A panic is
//! reported and ends the process (`docs/dev/design/consensus.md`).

mod arguments;
mod exit;
mod lang;
mod memory;
mod pages;
#[cfg(test)]
mod tests;

use std::io::Write as _;

use arguments::Arguments;

fn main() {
    strongroom_types::message::register_embedded_catalogues(lang::CATALOGUES);
    memory::disable_huge_pages();
    strongroom_host::worker::serve_or_enable_processes(&[
        &strongroom_media::PARSER,
        &strongroom_import::REGISTER_PARSER,
        &strongroom_import::INDEX_PARSER,
    ]);
    memory::reexec_for_fast_memcpy_on_amd();
    memory::set_mimalloc_purge_delay();
    memory::limit_glibc_arenas();
    forbid_core_dumps();
    install_abort_panic_hook();
    strongroom_node::version::set_build_commit(env!("STRONGROOM_COMMIT"));
    let mut words: Vec<_> = std::env::args_os().collect();
    let (globals, done) = loop {
        let Arguments { globals, command } = arguments::parse(words.clone());
        let globals = globals.with_default_context();
        strongroom_terminal::passphrase::install_key_passphrase_prompt(globals.output());
        let done = command.run(&globals);
        match done
            .as_ref()
            .err()
            .and_then(|failure| arguments::args_with_registered_spelling(&words, &globals, failure))
        {
            Some(again) => words = again,
            None => break (globals, done),
        }
    };
    globals.print_acting_identity();
    globals.warn_of_upgrade_gaps_in_answers();
    globals.warn_if_trial_cluster();
    if let Err(failure) = done {
        let told = failure.render(globals.output().lang);
        // If stderr is closed, the message is lost.
        let _ = std::io::stderr().lock().write_all(told.as_bytes());
        drop(globals);
        exit::exit_without_destructors(failure.exit_code());
    }
}

/// A broken invariant stops the process at once, whatever thread it is seen on. Where the rules panic at one command,
/// that command is refused, by every replica alike.
fn install_abort_panic_hook() {
    let report = std::panic::take_hook();
    std::panic::set_hook(Box::new(move |panic| {
        report(panic);
        if !strongroom_machine::confined::is_confined() {
            std::process::abort();
        }
    }));
}

/// A node aborts by design, with keys in memory. A limit of 0 on core files does not stop a dump that the kernel pipes to a
/// program, but this does. An `exec` undoes it, so it comes after those.
fn forbid_core_dumps() {
    rustix::process::set_dumpable_behavior(rustix::process::DumpableBehavior::NotDumpable)
        .expect("Linux lets every process give up its core dumps");
}
