//! Connections that carry shards between nodes: TLS 1.3 on the peer port, one call at a time on each, no HTTP/2.
//!
//! ```text
//! frame   0  length of the message   u32 BE    at most MESSAGE_BYTES_MAX
//!         4  length of the payload   u32 BE    at most a shard's
//!         8  message                 `ShardCall` to the node that holds the disk, `ShardAnswer` back
//!            payload                 the shard's bytes, where the message speaks of any
//! ```
//!
//! A caller offers the protocol `ALPN_SHARDS` in its handshake; certificates, authority and key are those of the calls
//! between nodes. The caller keeps connections that were used lately and opens more while calls are under way. One that is
//! given up half-way is closed, so an answer never meets the wrong call. `docs/dev/design/data-path.md` has what
//! this saves.

use std::io;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use bytes::{Buf, BufMut, Bytes, BytesMut};
use prost::Message;
use strongroom_types::{buffer, limits};
use tokio::io::{AsyncRead, AsyncReadExt, AsyncWrite, AsyncWriteExt};
use tokio::sync::Semaphore;
use tokio::time::{Instant, timeout};

use crate::channel::{Connector, PeerStream};

/// The ALPN id of connections that carry shards.
pub(crate) const ALPN_SHARDS: &[u8] = b"strongroom-shards/1";

/// No message is longer: an address, two digests, or a sentence about a fault.
const MESSAGE_BYTES_MAX: usize = 16 << 10;
const LENGTHS_BYTES: usize = 8;

/// Calls to one node that are under way at once; more wait. As many as a gateway has chunks, so that calls to a disk that hangs
/// hold up none to the others of its node.
const CALLS_MAX: usize = limits::GATEWAY_CHUNKS_IN_FLIGHT + limits::GATEWAY_LATE_CHUNKS;
/// A connection that carried nothing for this long is closed by the node that calls.
const IDLE_MAX: Duration = Duration::from_secs(30);
/// The node that is called closes it later, so that it does not end under a call that begins.
const IDLE_MAX_CALLED: Duration = Duration::from_secs(120);
/// The rest of a frame must have come within this.
const FRAME_TIMEOUT: Duration = Duration::from_secs(10);

/// The connections to one other node. Clones share them.
#[derive(Clone)]
pub struct ShardLinks(Arc<Inner>);

struct Inner {
    connector: Connector,
    idle: Mutex<Vec<Idle>>,
    calls: Semaphore,
}

struct Idle {
    link: PeerStream,
    since: Instant,
}

impl ShardLinks {
    pub(crate) fn new(connector: Connector) -> Self {
        Self(Arc::new(Inner { connector, idle: Mutex::default(), calls: Semaphore::new(CALLS_MAX) }))
    }

    /// Asks the other node, and waits for its answer. Both calls that there are may be made twice: where a connection had
    /// ended since its last call, another one carries this one.
    pub async fn call<Q: Message, A: Message + Default>(&self, message: &Q, payload: &Bytes) -> io::Result<(A, Bytes)> {
        let _turn = self.0.calls.acquire().await.expect("the semaphore is never closed");
        if let Some(link) = self.take_idle() {
            match self.call_on(link, message, payload).await {
                Err(error) if has_ended(&error) => {}
                outcome => return outcome,
            }
        }
        self.call_on(self.0.connector.connect().await?, message, payload).await
    }

    async fn call_on<Q: Message, A: Message + Default>(
        &self,
        mut link: PeerStream,
        message: &Q,
        payload: &Bytes,
    ) -> io::Result<(A, Bytes)> {
        send(&mut link, message, payload.clone()).await?;
        let answer = receive(&mut link).await?;
        self.idle().push(Idle { link, since: Instant::now() });
        Ok(answer)
    }

    /// The connection that was used last, without those that nobody needed for a while.
    fn take_idle(&self) -> Option<PeerStream> {
        let mut idle = self.idle();
        idle.retain(|idle| idle.since.elapsed() < IDLE_MAX);
        idle.pop().map(|idle| idle.link)
    }

    fn idle(&self) -> MutexGuard<'_, Vec<Idle>> {
        self.0.idle.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl std::fmt::Debug for ShardLinks {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("ShardLinks").field("idle", &self.idle().len()).finish_non_exhaustive()
    }
}

/// Whether the other end had closed the connection, or its machine forgot it.
fn has_ended(error: &io::Error) -> bool {
    use io::ErrorKind::{BrokenPipe, ConnectionAborted, ConnectionReset, NotConnected, UnexpectedEof};
    matches!(error.kind(), BrokenPipe | ConnectionAborted | ConnectionReset | NotConnected | UnexpectedEof)
}

/// How long the next call of a connection is; none where the caller has closed it, or has asked nothing for long.
pub async fn next_call(link: &mut (impl AsyncRead + Unpin)) -> io::Result<Option<Lengths>> {
    match timeout(IDLE_MAX_CALLED, read_lengths(link)).await {
        Ok(Err(error)) if has_ended(&error) => Ok(None),
        Ok(outcome) => outcome.map(Some),
        Err(_) => Ok(None),
    }
}

/// The rest of that call.
pub async fn receive_call<M: Message + Default>(
    link: &mut (impl AsyncRead + Unpin),
    lengths: Lengths,
) -> io::Result<(M, Bytes)> {
    let late = |_| Err(io::Error::new(io::ErrorKind::TimedOut, "a call did not come to its end"));
    timeout(FRAME_TIMEOUT, read_rest(link, lengths)).await.unwrap_or_else(late)
}

/// Sends one frame.
pub async fn send(link: &mut (impl AsyncWrite + Unpin), message: &impl Message, payload: Bytes) -> io::Result<()> {
    let length = |bytes: usize| u32::try_from(bytes).map_err(|_| malformed("a frame is too long"));
    let mut head = BytesMut::with_capacity(LENGTHS_BYTES + message.encoded_len());
    head.put_u32(length(message.encoded_len())?);
    head.put_u32(length(payload.len())?);
    message.encode(&mut head).expect("the buffer has room for it");
    link.write_all_buf(&mut head.chain(payload)).await?;
    link.flush().await
}

async fn receive<M: Message + Default>(link: &mut (impl AsyncRead + Unpin)) -> io::Result<(M, Bytes)> {
    let lengths = read_lengths(link).await?;
    read_rest(link, lengths).await
}

/// The lengths at the beginning of a frame, in bytes.
pub struct Lengths {
    message: usize,
    pub payload: usize,
}

async fn read_lengths(link: &mut (impl AsyncRead + Unpin)) -> io::Result<Lengths> {
    let mut bytes = [0; LENGTHS_BYTES];
    link.read_exact(&mut bytes).await?;
    let mut bytes = &bytes[..];
    let mut length = || usize::try_from(bytes.get_u32()).expect("a word holds 32 bits");
    let lengths = Lengths { message: length(), payload: length() };
    if lengths.message > MESSAGE_BYTES_MAX || lengths.payload > limits::SHARD_BYTES_MAX {
        return Err(malformed("a frame is longer than any"));
    }
    Ok(lengths)
}

async fn read_rest<M: Message + Default>(
    link: &mut (impl AsyncRead + Unpin),
    lengths: Lengths,
) -> io::Result<(M, Bytes)> {
    let message = read_into(link, BytesMut::with_capacity(lengths.message), lengths.message).await?;
    let message = M::decode(message).map_err(|error| io::Error::new(io::ErrorKind::InvalidData, error))?;
    // From there a disk writes it without another copy.
    Ok((message, read_into(link, buffer::aligned(lengths.payload), lengths.payload).await?))
}

async fn read_into(link: &mut (impl AsyncRead + Unpin), buffer: BytesMut, length: usize) -> io::Result<Bytes> {
    let mut bytes = buffer.limit(length);
    while bytes.has_remaining_mut() {
        if link.read_buf(&mut bytes).await? == 0 {
            return Err(io::ErrorKind::UnexpectedEof.into());
        }
    }
    Ok(bytes.into_inner().freeze())
}

fn malformed(what: &'static str) -> io::Error {
    io::Error::new(io::ErrorKind::InvalidData, what)
}
