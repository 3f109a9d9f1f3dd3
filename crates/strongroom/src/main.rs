//! `strongroom`: one binary; `strongroom <noun> <verb>`. Data on stdout, talk on stderr.
//!
//! Exit 0 done · 1 failed · 2 usage · 3 refused by policy. A panic is reported and ends the process
//! (`docs/dev/design/consensus.md`).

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
    strongroom_types::message::embed(lang::CATALOGUES);
    memory::use_small_pages();
    memory::copy_fast();
    memory::keep_freed();
    memory::use_few_arenas();
    forbid_core_dumps();
    abort_on_panic();
    strongroom_node::version::set_commit(env!("STRONGROOM_COMMIT"));
    let mut words: Vec<_> = std::env::args_os().collect();
    let (globals, done) = loop {
        let Arguments { globals, command } = arguments::parse(words.clone());
        let globals = globals.or_own_context();
        strongroom_terminal::passphrase::ask_for_keys(globals.output());
        let done = command.run(&globals);
        match done.as_ref().err().and_then(|failure| arguments::respelled(&words, &globals, failure)) {
            Some(again) => words = again,
            None => break (globals, done),
        }
    };
    globals.tell_who_acted();
    globals.tell_of_gaps();
    globals.tell_of_trial();
    globals.remember_nodes();
    if let Err(failure) = done {
        let told = failure.render(globals.output().lang);
        // If stderr is closed, the message is lost.
        let _ = std::io::stderr().lock().write_all(told.as_bytes());
        drop(globals);
        exit::at_once(failure.exit_code());
    }
}

/// A broken invariant stops the process at once, whatever thread it is seen on. Where the rules panic at one command,
/// that command is refused, by every replica alike.
fn abort_on_panic() {
    let report = std::panic::take_hook();
    std::panic::set_hook(Box::new(move |panic| {
        // The reader of spreadsheets reports the file as damaged.
        if strongroom_import::is_reading() {
            return;
        }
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
