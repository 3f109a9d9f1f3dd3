//! Limits that keep one PC from using up the console: a share of the connections, and an end for those that take nothing.

use std::collections::HashMap;
use std::io;
use std::net::IpAddr;
use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll};
use std::time::Duration;

use tokio::io::{AsyncRead, AsyncWrite, ReadBuf};
use tokio::time::{Sleep, sleep};

const CONNECTIONS_MAX: usize = 900;
/// An address gets another connection while so many are free for each that it has. One address, which may be a whole office behind
/// a router, gets 180; each further greedy one gets fewer.
const FREE_PER_HELD: usize = 4;
/// How long a browser may take no byte. A paused player takes none, and its view lasts for half an hour.
const TAKING_TIMEOUT: Duration = Duration::from_secs(35 * 60);

/// Held for as long as a connection is open.
pub(super) type Seat = Arc<()>;

/// The open connections by address: each has a clone of its address's seat.
#[derive(Default)]
pub(super) struct Seats(HashMap<IpAddr, Seat>);

impl Seats {
    /// None where this address has its share.
    pub(super) fn take_within_share(&mut self, from: IpAddr) -> Option<Seat> {
        self.take_if_enough_free(from, FREE_PER_HELD)
    }

    /// For a gateway, which may have them all.
    pub(super) fn take_ignoring_share(&mut self, from: IpAddr) -> Option<Seat> {
        self.take_if_enough_free(from, 0)
    }

    fn take_if_enough_free(&mut self, from: IpAddr, free_per_held: usize) -> Option<Seat> {
        let held = |seat: &Seat| Arc::strong_count(seat) - 1;
        self.0.retain(|_, seat| held(seat) > 0);
        let free = CONNECTIONS_MAX - self.0.values().map(held).sum::<usize>();
        let seat = self.0.entry(from).or_default();
        (held(seat) * free_per_held < free).then(|| Arc::clone(seat))
    }
}

/// A stream whose writes fail when the other side has taken nothing for too long.
pub(super) struct Impatient<S> {
    stream: S,
    /// Runs while a write waits.
    deadline: Option<Pin<Box<Sleep>>>,
}

impl<S> Impatient<S> {
    pub(super) const fn new(stream: S) -> Self {
        Self { stream, deadline: None }
    }
}

impl<S: AsyncRead + Unpin> AsyncRead for Impatient<S> {
    fn poll_read(mut self: Pin<&mut Self>, cx: &mut Context<'_>, into: &mut ReadBuf<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.stream).poll_read(cx, into)
    }
}

impl<S: AsyncWrite + Unpin> AsyncWrite for Impatient<S> {
    fn poll_write(self: Pin<&mut Self>, cx: &mut Context<'_>, bytes: &[u8]) -> Poll<io::Result<usize>> {
        self.poll_write_vectored(cx, &[io::IoSlice::new(bytes)])
    }

    fn poll_write_vectored(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        parts: &[io::IoSlice<'_>],
    ) -> Poll<io::Result<usize>> {
        let written = Pin::new(&mut self.stream).poll_write_vectored(cx, parts);
        if written.is_ready() {
            self.deadline = None;
            return written;
        }
        let deadline = self.deadline.get_or_insert_with(|| Box::pin(sleep(TAKING_TIMEOUT)));
        deadline.as_mut().poll(cx).map(|()| Err(io::ErrorKind::TimedOut.into()))
    }

    fn is_write_vectored(&self) -> bool {
        self.stream.is_write_vectored()
    }

    fn poll_flush(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.stream).poll_flush(cx)
    }

    fn poll_shutdown(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.stream).poll_shutdown(cx)
    }
}

#[cfg(test)]
mod tests {
    use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
    use tokio::time::timeout;

    use super::*;

    #[test]
    fn greedy_addresses_leave_room_for_others_and_all_stay_within_the_bound() {
        let mut seats = Seats::default();
        let mut grab =
            |last: u8| std::iter::from_fn(|| seats.take_within_share([10, 0, 0, last].into())).collect::<Vec<_>>();
        let held: Vec<_> = (0..99).map(&mut grab).collect();
        assert_eq!((held[0].len(), held[1].len(), held.concat().len()), (180, 144, CONNECTIONS_MAX));
        assert!(held[12].len() >= 6, "a browser opens six");
        drop(held);
        assert_eq!(grab(0).len(), 180);
    }

    #[tokio::test(start_paused = true)]
    async fn a_paused_player_goes_on_and_a_browser_that_takes_nothing_is_cut_off() {
        let (ours, mut browser) = tokio::io::duplex(1);
        let mut ours = Impatient::new(ours);
        let pauses = async {
            for _ in 0..3 {
                sleep(Duration::from_secs(30 * 60)).await;
                browser.read_u8().await?;
            }
            Ok(())
        };
        tokio::try_join!(ours.write_all(b"film"), pauses).expect("goes on");
        let cut = timeout(2 * TAKING_TIMEOUT, ours.write_all(b"more")).await.expect("ends");
        assert_eq!(cut.expect_err("nobody reads").kind(), io::ErrorKind::TimedOut);
    }
}
