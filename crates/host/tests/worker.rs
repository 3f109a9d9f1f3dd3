//! Real workers. This program is started again for each of them, without arguments, so it must have only one test.

use std::hint::black_box;
use std::io;
use std::net::TcpListener;
use std::process::Command;

use rustix::process::{Pid, Signal, WaitId, WaitIdOptions, kill_process, waitid};
use strongroom_host::worker::{self, Channel, Limits, Parser, Stopped};

/// That of the product, since it decides what a limit of memory means.
#[global_allocator]
static ALLOCATOR: mimalloc::MiMalloc = mimalloc::MiMalloc;

static PARSER: Parser =
    Parser::new("test", Limits { processor_seconds: 1, memory_mib: 128, jobs_at_once: 1, keeps_workers: true }, obey);

fn obey(channel: &mut Channel) -> io::Result<()> {
    let fill = |mib: usize| black_box(Vec::from_iter((0..mib).map(|_| vec![1_u8; 1 << 20]))).len() == mib;
    let has_done = match channel.receive::<String>()?.as_str() {
        "say who you are" => return channel.send(&std::process::id()),
        "take 64 MiB" => fill(64),
        "take 160 MiB" => fill(160),
        "take 160 MiB at once" => !black_box(vec![1_u8; 160 << 20]).is_empty(),
        "loop" => (0_u64..).map(black_box).any(|count| count == u64::MAX),
        "open a file" => std::fs::File::open("/proc/self/exe").is_ok(),
        "open a socket" => TcpListener::bind("127.0.0.1:0").is_ok(),
        "start a program" => Command::new("/bin/true").status().is_ok(),
        "read the environment" => std::env::var_os("PATH").is_some(),
        other => panic!("{other}"),
    };
    channel.send(&has_done)
}

fn ask<T: for<'b> minicbor::Decode<'b, ()>>(order: &str) -> Result<T, Stopped> {
    PARSER.run_job(|channel| channel.send(&order).and_then(|()| channel.receive()))
}

#[test]
fn a_worker_reaches_nothing_and_is_replaced_when_it_passes_a_limit() {
    worker::serve_or_enable_processes(&[&PARSER]);
    for order in ["open a file", "open a socket", "start a program", "read the environment"] {
        assert!(!ask::<bool>(order).unwrap(), "{order}");
    }
    for order in ["take 160 MiB", "take 160 MiB at once", "loop"] {
        let answer = ask::<bool>(order);
        assert!(matches!(answer, Err(Stopped::OverLimit(_))), "{order}: {answer:?}");
        assert!(ask::<bool>("take 64 MiB").unwrap(), "after {order}");
    }
    assert!(matches!(ask::<bool>("panic"), Err(Stopped::Panicked)));

    // The signal with which systemd stops a service does not end a job.
    let pid = PARSER.run_job(|channel| {
        channel.send(&"say who you are")?;
        let pid = Pid::from_raw(channel.receive()?).unwrap();
        kill_process(pid, Signal::TERM)?;
        channel.send(&"take 64 MiB")?;
        assert!(channel.receive::<bool>()?);
        Ok(pid)
    });
    // On a busy machine this worker may have been replaced already, and is then no child any more.
    let pid = pid.unwrap();
    if waitid(WaitId::Pid(pid), WaitIdOptions::EXITED | WaitIdOptions::NOWAIT | WaitIdOptions::NOHANG).is_ok() {
        kill_process(pid, Signal::KILL).unwrap();
        waitid(WaitId::Pid(pid), WaitIdOptions::EXITED | WaitIdOptions::NOWAIT).unwrap();
    }
    assert!(ask::<bool>("take 64 MiB").unwrap(), "a worker that was killed while it was idle fails no job");
}
