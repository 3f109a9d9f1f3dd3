//! The socket between a worker and its caller. It carries frames, each a length and then bytes or a value in CBOR.

use std::io::{self, BufRead as _, BufReader, BufWriter, Read as _, Write as _};
use std::os::unix::net::UnixStream;
use std::time::{Duration, Instant};

use minicbor::{Decode, Encode};

use super::{Limits, ServeJob};

/// A usual request or answer fits, and so takes one system call.
const BUFFER_BYTES: usize = 32 << 10;

/// One end of the socket. What was sent leaves at the latest when this end waits for an answer.
pub struct Channel {
    input: BufReader<Socket>,
    frame_bytes_max: u64,
}

/// Fails once it has waited too long for the other end. Time that the caller takes between calls does not count.
struct Socket {
    output: BufWriter<UnixStream>,
    patience: Option<Duration>,
    waited: Duration,
}

impl Channel {
    pub(super) fn new(socket: UnixStream, limits: Limits, patience: Option<Duration>) -> io::Result<Self> {
        socket.set_read_timeout(patience)?;
        socket.set_write_timeout(patience)?;
        let socket =
            Socket { output: BufWriter::with_capacity(BUFFER_BYTES, socket), patience, waited: Duration::ZERO };
        Ok(Self { input: BufReader::with_capacity(BUFFER_BYTES, socket), frame_bytes_max: limits.memory_mib << 20 })
    }

    pub fn send(&mut self, value: &impl Encode<()>) -> io::Result<()> {
        self.send_bytes(&minicbor::to_vec(value).map_err(io::Error::other)?)
    }

    pub fn send_bytes(&mut self, bytes: &[u8]) -> io::Result<()> {
        self.input.get_mut().wait_for(|output| {
            output.write_all(&(bytes.len() as u64).to_le_bytes())?;
            output.write_all(bytes)
        })
    }

    pub fn receive<T: for<'b> Decode<'b, ()>>(&mut self) -> io::Result<T> {
        minicbor::decode(&self.receive_bytes()?).map_err(io::Error::other)
    }

    pub fn receive_bytes(&mut self) -> io::Result<Vec<u8>> {
        let mut length = [0; 8];
        self.input.read_exact(&mut length)?;
        let length = u64::from_le_bytes(length);
        if length > self.frame_bytes_max {
            return Err(io::ErrorKind::InvalidData.into());
        }
        let mut bytes = vec![0; usize::try_from(length).map_err(io::Error::other)?];
        self.input.read_exact(&mut bytes)?;
        Ok(bytes)
    }

    pub(super) fn reset_waited_time(&mut self) {
        self.input.get_mut().waited = Duration::ZERO;
    }

    /// The life of a worker. It ends when the caller does.
    pub(super) fn serve_until_closed(&mut self, serve_job: ServeJob) -> io::Result<()> {
        while !self.input.fill_buf()?.is_empty() {
            serve_job(self)?;
        }
        Ok(())
    }
}

impl Socket {
    fn wait_for<T>(&mut self, call: impl FnOnce(&mut BufWriter<UnixStream>) -> io::Result<T>) -> io::Result<T> {
        if self.patience.is_some_and(|patience| self.waited > patience) {
            return Err(io::ErrorKind::TimedOut.into());
        }
        let began = Instant::now();
        let done = call(&mut self.output);
        self.waited += began.elapsed();
        done
    }
}

impl io::Read for Socket {
    fn read(&mut self, into: &mut [u8]) -> io::Result<usize> {
        self.wait_for(|output| {
            output.flush()?;
            output.get_mut().read(into)
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_caller_gives_up_on_a_silent_worker_and_on_a_frame_that_no_worker_could_hold() {
        let limits = Limits { processor_seconds: 1, memory_mib: 1, jobs_at_once: 1, keeps_workers: false };
        let (ours, mut theirs) = UnixStream::pair().unwrap();
        let mut channel = Channel::new(ours, limits, Some(Duration::from_millis(1))).unwrap();
        theirs.write_all(&u64::MAX.to_le_bytes()).unwrap();
        assert_eq!(channel.receive_bytes().unwrap_err().kind(), io::ErrorKind::InvalidData);
        assert!(channel.receive_bytes().is_err());
    }
}
