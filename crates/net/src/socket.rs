//! The socket under TLS, which the kernel reads straight into the buffer where rustls decrypts.
//!
//! rustls moves whatever follows a record to the front of its buffer. And whenever that buffer is empty, rustls shrinks
//! it and then grows it again in steps, copying each time. So a read of a long record ends just behind the next
//! record's header. Only the sizes of reads are chosen here: every byte reaches rustls unchanged, and rustls checks it.

use std::io;
use std::pin::Pin;
use std::task::{Context, Poll, ready};

use tokio::io::{AsyncRead, AsyncWrite, ReadBuf};
use tokio::net::TcpStream;

/// A record's header, whose last two bytes are the length of what follows (RFC 8446, 5.1).
const HEADER_BYTES: usize = 5;
/// Shorter records are read together, because moving them costs less than a system call for each.
const LONG_BYTES_MIN: u16 = 4096;
/// Between two long records there may be the end of one frame and the head of the next. If those were read together with
/// what follows, rustls would move a long record once for each of them.
const SHORT_RECORDS_READ_ALONE: u8 = 3;

#[derive(Debug)]
pub(crate) struct Socket {
    stream: TcpStream,
    at: Position,
}

impl Socket {
    pub(crate) fn new(stream: TcpStream) -> Self {
        Self { stream, at: Position::default() }
    }
}

/// How far the current record has been read.
#[derive(Debug, Default)]
struct Position {
    header_bytes: usize,
    /// The latest two bytes of a header.
    length: u16,
    left_bytes: usize,
    /// How many records, with the current one, are still read alone.
    alone_records: u8,
}

impl Position {
    fn next_read_bytes_max(&self) -> usize {
        if self.left_bytes > 0 && self.alone_records > 0 { self.left_bytes + HEADER_BYTES } else { usize::MAX }
    }

    fn advance_over_records(&mut self, mut read: &[u8]) {
        while let Some([byte, rest @ ..]) = read.get(self.left_bytes..) {
            self.length = self.length << 8 | u16::from(*byte);
            self.header_bytes = (self.header_bytes + 1) % HEADER_BYTES;
            self.left_bytes = 0;
            if self.header_bytes == 0 {
                self.left_bytes = self.length.into();
                self.alone_records = match self.length {
                    LONG_BYTES_MIN.. => 1 + SHORT_RECORDS_READ_ALONE,
                    _ => self.alone_records.saturating_sub(1),
                };
            }
            read = rest;
        }
        self.left_bytes -= read.len();
    }
}

impl AsyncRead for Socket {
    fn poll_read(mut self: Pin<&mut Self>, cx: &mut Context<'_>, buf: &mut ReadBuf<'_>) -> Poll<io::Result<()>> {
        let mut part = ReadBuf::new(buf.initialize_unfilled_to(buf.remaining().min(self.at.next_read_bytes_max())));
        ready!(Pin::new(&mut self.stream).poll_read(cx, &mut part))?;
        self.at.advance_over_records(part.filled());
        let read_bytes = part.filled().len();
        buf.advance(read_bytes);
        Poll::Ready(Ok(()))
    }
}

impl AsyncWrite for Socket {
    fn poll_write(mut self: Pin<&mut Self>, cx: &mut Context<'_>, buf: &[u8]) -> Poll<io::Result<usize>> {
        Pin::new(&mut self.stream).poll_write(cx, buf)
    }

    fn poll_flush(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.stream).poll_flush(cx)
    }

    fn poll_shutdown(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.stream).poll_shutdown(cx)
    }

    fn poll_write_vectored(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        bufs: &[io::IoSlice<'_>],
    ) -> Poll<io::Result<usize>> {
        Pin::new(&mut self.stream).poll_write_vectored(cx, bufs)
    }

    fn is_write_vectored(&self) -> bool {
        self.stream.is_write_vectored()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_read_of_a_long_record_ends_behind_the_next_header_however_the_bytes_came() {
        let record = |length: u16| [&[23, 3, 3], &length.to_be_bytes()[..], &vec![0xff; length.into()]].concat();
        let wire = [30, 0, 16_401, 25, 5000].map(record).concat();
        for step in [1, 2, 5, 4096, wire.len()] {
            for (read, expected) in [(10, usize::MAX), (45, 16_406), (wire.len() - 1, 6), (wire.len(), usize::MAX)] {
                let mut at = Position::default();
                wire[..read].chunks(step).for_each(|bytes| at.advance_over_records(bytes));
                assert_eq!(at.next_read_bytes_max(), expected, "{read} bytes in steps of {step}");
            }
        }
    }

    #[test]
    fn only_the_first_short_records_behind_a_long_one_are_read_alone() {
        let mut at = Position::default();
        let limits = [16_401_u16, 25, 25, 25, 25].map(|length| {
            at.advance_over_records(&[&[23, 3, 3], &length.to_be_bytes()[..]].concat());
            let limit = at.next_read_bytes_max();
            at.advance_over_records(&vec![0xff; length.into()]);
            limit
        });
        assert_eq!(limits, [16_406, 30, 30, 30, usize::MAX]);
    }
}
