//! Bytes from one process' socket to another's over loopback in writes of 1 MiB, without TLS or a protocol: the least that
//! a transport can cost here. What it costs to encrypt them is in the codecs' stages.
//!
//! What is sent no cache holds, and what was received is kept for a while, as on the path, where a shard is sent once and then
//! written.

use std::collections::VecDeque;
use std::io::{Read, Write};
use std::net::{TcpListener, TcpStream};
use std::thread;
use std::time::Duration;

use anyhow::{Context, Result};

use super::{Stages, cpu_seconds_per_gib, median};
use crate::{Scale, sys};

const WRITE_BYTES: usize = 1 << 20;
/// Buffers that are sent in turn: together they are larger than a processor's caches.
const IN_TURN: usize = 128;
/// Buffers that the receiver keeps before it gives their memory back.
const KEPT: usize = 16;

pub(super) fn measure(scale: Scale, stages: &mut Stages) -> Result<()> {
    let payloads: Vec<_> =
        (0..IN_TURN as u64).map(|seed| strongroom_testkit::seeded_random_bytes(WRITE_BYTES, seed)).collect();
    let rounds = scale.pick(5, 3);
    let writes = scale.pick(512, 64);
    let mut sent = Vec::new();
    let mut received = Vec::new();
    for _ in 0..rounds {
        let listener = TcpListener::bind("127.0.0.1:0").context("loopback has no free port")?;
        let mut socket = TcpStream::connect(listener.local_addr()?)?;
        let (other, _) = listener.accept()?;
        let receiver = thread::spawn(move || measure_receive_cpu(other, writes));
        let start = sys::thread_cpu();
        for payload in payloads.iter().cycle().take(writes) {
            socket.write_all(payload)?;
        }
        sent.push(cpu_seconds_per_gib(sys::thread_cpu() - start, writes * WRITE_BYTES));
        let cpu = receiver.join().expect("receiving does not panic")?;
        received.push(cpu_seconds_per_gib(cpu, writes * WRITE_BYTES));
    }
    (stages.tcp_send, stages.tcp_receive) = (median(sent), median(received));
    Ok(())
}

fn measure_receive_cpu(mut socket: TcpStream, writes: usize) -> Result<Duration> {
    let start = sys::thread_cpu();
    let mut kept = VecDeque::with_capacity(KEPT + 1);
    for _ in 0..writes {
        let mut buffer = Vec::with_capacity(WRITE_BYTES);
        (&mut socket).take(WRITE_BYTES as u64).read_to_end(&mut buffer)?;
        kept.push_back(buffer);
        if kept.len() > KEPT {
            kept.pop_front();
        }
    }
    Ok(sys::thread_cpu() - start)
}
