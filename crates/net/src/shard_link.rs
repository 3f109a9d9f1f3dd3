//! Connections that carry shards between nodes: TLS 1.3 on the peer port, one call at a time on each, no HTTP/2.
//!
//! ```text
//! frame   0  length of the message   u32 BE    at most MESSAGE_BYTES_MAX
//!         4  length of the payload   u32 BE    at most a shard's
//!         8  message                 `ShardCall` to the node that holds the disk, `ShardAnswer` back
//!            payload                 the shard's bytes, where the message speaks of any
//! ```
//!
//! The caller [paces](crate::line) a payload in either direction with counts: a number of bytes and the sender's stamp, both
//! u32 BE. The called node counts what it has received of a call's payload. Of an answer's payload it sends only the pieces
//! that the caller's counts ask for, each behind a count.
//!
//! A caller asks for such a connection in its handshake; certificates, authority and key are those of the calls
//! between nodes. The caller keeps connections that were used lately and opens more while calls are under way. One that is
//! given up half-way is closed, so an answer never meets the wrong call. `docs/dev/design/data-path.md` has what
//! this saves.

use std::io;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use bytes::{Buf, BufMut, Bytes, BytesMut};
use futures::{FutureExt, future::OptionFuture};
use prost::Message;
use strongroom_types::{Priority, buffer, limits};
use tokio::io::{AsyncRead, AsyncReadExt, AsyncWrite, AsyncWriteExt};
use tokio::sync::{SemaphorePermit, mpsc};
use tokio::time::{Instant, timeout};

use crate::connector::{Connector, PeerStream};
use crate::line::{self, Direction, Flight, Line, TransferKeepAlive};
use crate::listen::TlsConnection;

/// No message is longer: an address, two digests, or a sentence about a fault.
const MESSAGE_BYTES_MAX: usize = 16 << 10;
const LENGTHS_BYTES: usize = 8;
const PIECES_ASKED_MAX: usize = 256;

/// A connection that carried nothing for this long is closed by the node that calls.
const IDLE_MAX: Duration = Duration::from_secs(30);
/// The node that is called closes it later, so that it does not end under a call that begins.
const IDLE_MAX_CALLED: Duration = Duration::from_secs(120);
/// A call that has begun to arrive may stand still for this long.
const SILENCE_MAX: Duration = Duration::from_secs(20);
/// An answer may wait this long for its caller to ask for more. Background work waits behind all else on a full line.
const ASKED_WITHIN: Duration = Duration::from_secs(3600);

/// The connections to one other node. Clones share them.
#[derive(Clone)]
pub struct ShardLinks(Arc<Inner>);

struct Inner {
    connector: Connector,
    idle: Mutex<Vec<Idle>>,
    line: Line,
}

struct Idle {
    link: PeerStream,
    since: Instant,
}

impl ShardLinks {
    pub(crate) fn new(connector: Connector) -> Self {
        Self(Arc::new(Inner { connector, idle: Mutex::default(), line: Line::new() }))
    }

    #[must_use]
    pub fn line(&self) -> &Line {
        &self.0.line
    }

    /// Asks the other node, and waits for its answer. Every call may be made twice: where a connection had ended since its
    /// last call, another one carries this one.
    pub async fn call<Q: Message, A: Message + Default>(
        &self,
        message: &Q,
        payload: &Bytes,
        (priority, moving): (Priority, TransferKeepAlive<'_>),
    ) -> io::Result<(A, Bytes)> {
        let direction = if payload.is_empty() { Direction::In } else { Direction::Out };
        let head = encode_frame_head(message, payload)?;
        let flight = || self.0.line.begin_transfer(direction, priority, moving);
        let _admission = flight().acquire_call_permit().await;
        // A shard can wait for its turn longer than the other node keeps a silent connection.
        let turn = || {
            OptionFuture::from((direction == Direction::Out).then_some(async move { flight().wait_for_turn().await }))
        };
        let mut own_turn = turn().await;
        if let Some(link) = self.take_idle() {
            match self.call_on_link(link, [head.clone(), payload.clone()], flight(), own_turn).await {
                Err(error) if is_connection_closed_error(&error) => own_turn = turn().await,
                outcome => return outcome,
            }
        }
        let link = self.0.connector.connect().await?;
        moving(Instant::now() + self.0.line.tolerated_silence());
        self.call_on_link(link, [head, payload.clone()], flight(), own_turn).await
    }

    async fn call_on_link<A: Message + Default>(
        &self,
        mut link: PeerStream,
        [head, payload]: [Bytes; 2],
        flight: Flight<'_>,
        turn: Option<SemaphorePermit<'_>>,
    ) -> io::Result<(A, Bytes)> {
        match turn {
            Some(turn) => send_paced(&mut link, [head, payload], &flight, turn).await?,
            None => write_and_flush(&mut link, head).await?,
        }
        let lengths = read_frame_lengths(&mut link).await?;
        let answer = read_message(&mut link, &lengths).await?;
        let payload = receive_payload(&mut link, lengths.payload, &flight).await?;
        self.lock_idle_links().push(Idle { link, since: Instant::now() });
        Ok((answer, payload))
    }

    /// Closes the connections that nobody needed for a while. Among many nodes, the next call may be hours away.
    pub fn close_idle(&self) {
        self.lock_idle_links().retain(|idle| idle.since.elapsed() < IDLE_MAX);
    }

    /// The connection that was used last, without those that nobody needed for a while.
    fn take_idle(&self) -> Option<PeerStream> {
        self.close_idle();
        self.lock_idle_links().pop().map(|idle| idle.link)
    }

    fn lock_idle_links(&self) -> MutexGuard<'_, Vec<Idle>> {
        self.0.idle.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl std::fmt::Debug for ShardLinks {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("ShardLinks").field("idle", &self.lock_idle_links().len()).finish_non_exhaustive()
    }
}

async fn send_paced(
    link: &mut PeerStream,
    [mut head, mut payload]: [Bytes; 2],
    flight: &Flight<'_>,
    turn: SemaphorePermit<'_>,
) -> io::Result<()> {
    let (mut from, mut to) = tokio::io::split(link);
    let mut missing_bytes = payload.len();
    let sending = async {
        let _turn = turn;
        while !payload.is_empty() {
            // The head waits for the first piece, because the other node sets memory aside when it sees it.
            let piece = payload.split_to(flight.wait_to_send_next_piece(payload.len()).await);
            write_and_flush(&mut to, std::mem::take(&mut head).chain(piece)).await?;
        }
        io::Result::Ok(())
    };
    let counting = async {
        while missing_bytes > 0 {
            let (bytes, stamp) = read_count_and_timestamp(&mut from, missing_bytes).await?;
            missing_bytes -= bytes;
            flight.record_arrived_bytes(bytes, stamp);
        }
        Ok(())
    };
    tokio::try_join!(sending, counting).map(drop)
}

/// The payload of an answer.
async fn receive_payload(link: &mut PeerStream, length: usize, flight: &Flight<'_>) -> io::Result<Bytes> {
    if length == 0 {
        return Ok(Bytes::new());
    }
    let (mut from, mut to) = tokio::io::split(link);
    let mut payload = buffer::aligned_with_capacity(length).limit(length);
    let asking = async {
        let _turn = flight.wait_for_turn().await;
        let mut left_bytes = length;
        while left_bytes > 0 {
            let bytes = flight.wait_to_send_next_piece(left_bytes).await;
            left_bytes -= bytes;
            write_and_flush(&mut to, &encode_count_and_timestamp(bytes)?[..]).await?;
        }
        io::Result::Ok(())
    };
    let receiving = async {
        while payload.has_remaining_mut() {
            let (bytes, stamp) = read_count_and_timestamp(&mut from, payload.remaining_mut()).await?;
            let mut piece = (&mut payload).limit(bytes);
            while piece.has_remaining_mut() {
                flight.record_arrived_bytes(wait_and_read_available_bytes(&mut from, &mut piece).await?, stamp);
            }
        }
        Ok(())
    };
    tokio::try_join!(asking, receiving)?;
    Ok(payload.into_inner().freeze())
}

/// Whether the other end had closed the connection, or its machine forgot it.
fn is_connection_closed_error(error: &io::Error) -> bool {
    use io::ErrorKind::{BrokenPipe, ConnectionAborted, ConnectionReset, NotConnected, UnexpectedEof};
    matches!(error.kind(), BrokenPipe | ConnectionAborted | ConnectionReset | NotConnected | UnexpectedEof)
}

/// How long the next call of a connection is; none where the caller has closed it, or has asked nothing for long.
pub async fn read_next_call_lengths(link: &mut (impl AsyncRead + Unpin)) -> io::Result<Option<FrameLengths>> {
    match timeout(IDLE_MAX_CALLED, read_frame_lengths(link)).await {
        Ok(Err(error)) if is_connection_closed_error(&error) => Ok(None),
        Ok(outcome) => outcome.map(Some),
        Err(_) => Ok(None),
    }
}

/// The rest of that call.
pub async fn receive_call<M: Message + Default>(
    link: &mut TlsConnection,
    lengths: FrameLengths,
) -> io::Result<(M, Bytes)> {
    let message = timeout(SILENCE_MAX, read_message(link, &lengths)).await??;
    // From there a disk writes it without another copy.
    let mut payload = buffer::aligned_with_capacity(lengths.payload).limit(lengths.payload);
    while payload.has_remaining_mut() {
        let bytes = timeout(SILENCE_MAX, wait_and_read_available_bytes(link, &mut payload)).await??;
        timeout(SILENCE_MAX, write_and_flush(link, &encode_count_and_timestamp(bytes)?[..])).await??;
    }
    Ok((message, payload.into_inner().freeze()))
}

/// Answers a call.
pub async fn answer_call(link: &mut TlsConnection, message: &impl Message, mut payload: Bytes) -> io::Result<()> {
    let head = encode_frame_head(message, &payload)?;
    write_and_flush(link, head).await?;
    // A piece is stamped when it is asked for. Its wait for a full socket would otherwise count for the way here, and
    // the caller would ask for ever more.
    let (mut from, mut to) = tokio::io::split(link);
    let (asked, mut pieces) = mpsc::channel(PIECES_ASKED_MAX);
    let listening = async move {
        while !payload.is_empty() {
            let (bytes, _) = timeout(ASKED_WITHIN, read_count_and_timestamp(&mut from, payload.len())).await??;
            asked
                .send((encode_count_and_timestamp(bytes)?, payload.split_to(bytes)))
                .await
                .map_err(io::Error::other)?;
        }
        io::Result::Ok(())
    };
    let sending = async {
        while let Some((count, piece)) = pieces.recv().await {
            write_and_flush(&mut to, Buf::chain(&count[..], piece)).await?;
        }
        Ok(())
    };
    tokio::try_join!(listening, sending).map(drop)
}

/// A frame without its payload.
fn encode_frame_head(message: &impl Message, payload: &Bytes) -> io::Result<Bytes> {
    let mut head = BytesMut::with_capacity(LENGTHS_BYTES + message.encoded_len());
    head.put_u32(frame_length_as_u32(message.encoded_len())?);
    head.put_u32(frame_length_as_u32(payload.len())?);
    message.encode(&mut head).expect("the buffer has room for it");
    Ok(head.freeze())
}

fn frame_length_as_u32(bytes: usize) -> io::Result<u32> {
    u32::try_from(bytes).map_err(|_| malformed_error("a frame is too long"))
}

async fn write_and_flush(link: &mut (impl AsyncWrite + Unpin), mut bytes: impl Buf) -> io::Result<()> {
    link.write_all_buf(&mut bytes).await?;
    link.flush().await
}

fn encode_count_and_timestamp(bytes: usize) -> io::Result<[u8; 8]> {
    Ok((u64::from(frame_length_as_u32(bytes)?) << 32 | u64::from(line::clock_micros())).to_be_bytes())
}

async fn read_count_and_timestamp(link: &mut (impl AsyncRead + Unpin), left_bytes: usize) -> io::Result<(usize, u32)> {
    let bytes = usize::try_from(link.read_u32().await?).ok().filter(|bytes| (1..=left_bytes).contains(bytes));
    Ok((bytes.ok_or_else(|| malformed_error("a count does not fit its payload"))?, link.read_u32().await?))
}

/// The lengths at the beginning of a frame, in bytes.
pub struct FrameLengths {
    message: usize,
    pub payload: usize,
}

async fn read_frame_lengths(link: &mut (impl AsyncRead + Unpin)) -> io::Result<FrameLengths> {
    let mut bytes = [0; LENGTHS_BYTES];
    link.read_exact(&mut bytes).await?;
    let mut bytes = &bytes[..];
    let mut length = || usize::try_from(bytes.get_u32()).expect("a word holds 32 bits");
    let lengths = FrameLengths { message: length(), payload: length() };
    if lengths.message > MESSAGE_BYTES_MAX || lengths.payload > limits::SHARD_BYTES_MAX {
        return Err(malformed_error("a frame is longer than any"));
    }
    Ok(lengths)
}

async fn read_message<M: Message + Default>(
    link: &mut (impl AsyncRead + Unpin),
    lengths: &FrameLengths,
) -> io::Result<M> {
    let mut message = vec![0; lengths.message];
    link.read_exact(&mut message).await?;
    M::decode(Bytes::from(message)).map_err(|error| io::Error::new(io::ErrorKind::InvalidData, error))
}

/// Waits for bytes, takes all that have come, and returns how many.
async fn wait_and_read_available_bytes(
    link: &mut (impl AsyncRead + Unpin),
    buffer: &mut impl BufMut,
) -> io::Result<usize> {
    let room = buffer.remaining_mut();
    let mut read = Some(link.read_buf(buffer).await?);
    while read.is_some() && buffer.has_remaining_mut() {
        if read == Some(0) {
            return Err(io::ErrorKind::UnexpectedEof.into());
        }
        read = link.read_buf(buffer).now_or_never().transpose()?;
    }
    Ok(room - buffer.remaining_mut())
}

fn malformed_error(what: &'static str) -> io::Error {
    io::Error::new(io::ErrorKind::InvalidData, what)
}
