//! The only way to the parsers: a job for a worker, which has limits of time and memory. It gets the file, and answers with
//! one row after another.

use std::io;

use minicbor::{Decode, Encode};
use strongroom_host::worker::{self, Channel, Parser, Stopped};
use strongroom_types::msg;

use super::{Each, Limits, Row, Unread};

/// For the program's start, which must know every parser. Imports are rare, so no worker is kept.
pub static REGISTER_PARSER: Parser = Parser::new(
    "registers",
    worker::Limits { processor_seconds: 20, memory_mib: 512, jobs_at_once: 1, keeps_workers: false },
    |caller| serve_job(caller, Limits::REGISTER),
);
/// The same for the index of an old store, of which a whole unpacked part may be in memory.
pub static INDEX_PARSER: Parser = Parser::new(
    "indexes",
    worker::Limits { processor_seconds: 1800, memory_mib: 8192, jobs_at_once: 1, keeps_workers: false },
    |caller| serve_job(caller, Limits::INDEX),
);

/// What a worker says.
#[derive(Encode, Decode)]
enum Step {
    /// With the name of its sheet, and its number.
    #[n(0)]
    Row(#[n(0)] String, #[n(1)] u32, #[n(2)] Row),
    #[n(1)]
    Done(#[n(0)] Option<Unread>),
}

/// Shows each row that is not empty, without keeping it. After an error, the rows so far must not be used. It blocks.
pub(crate) fn for_each_row(file: &[u8], limits: Limits, each: Each<'_>) -> Result<(), Unread> {
    let refusal = limits.parser.run_job(|worker| {
        worker.send_bytes(file)?;
        loop {
            match worker.receive()? {
                Step::Row(sheet, number, row) => each(&sheet, number, row),
                Step::Done(refusal) => return Ok(refusal),
            }
        }
    });
    refusal.map_err(|stopped| explain_stop(&stopped))?.map_or(Ok(()), Err)
}

fn explain_stop(stopped: &Stopped) -> Unread {
    match stopped {
        // The library for workbooks panics at some damaged records.
        Stopped::Panicked => Unread::damaged(),
        Stopped::OverLimit(_) => Unread(stopped.cause(), Some(msg!("hint-import-split"))),
        Stopped::NotStarted(_) => Unread(stopped.cause(), stopped.machine_remedy()),
    }
}

fn serve_job(caller: &mut Channel, limits: Limits) -> io::Result<()> {
    let file = caller.receive_bytes()?;
    let mut sent = Ok(());
    let read = super::parse_rows(&file, limits, &mut |sheet, number, row| {
        if sent.is_ok() {
            sent = caller.send(&Step::Row(sheet.to_owned(), number, row));
        }
    });
    sent?;
    caller.send(&Step::Done(read.err()))
}
