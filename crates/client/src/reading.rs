//! Footage on its way here: one range of an item, in order, over as many streams and nodes as it takes.
//!
//! The caller may pause for as long as they like. A node ends a stream from which nothing is taken, and a node may die
//! meanwhile. The next piece then comes by another stream, from where the last one ended, within the same session.

use std::ops::Range;
use std::time::Duration;

use bytes::Bytes;
use strongroom_proto::access::{EndSessionRequest, ReadRequest, ReadResponse};
use strongroom_proto::rpc;
use strongroom_types::{ItemId, SessionId, msg};
use tonic::{Status, Streaming};

use crate::broken;
use crate::call::{Attempts, Client, Endpoint};
use crate::error::ClientError;

/// Without a piece for this long, from any node, reading ends.
const STALL_TIMEOUT: Duration = Duration::from_secs(300);
/// A stream that says nothing for this long is given up for another. A message takes half a minute at 256 kbit/s.
const SILENCE_MAX: Duration = Duration::from_secs(90);

/// A range that is being read.
pub struct RangeReader {
    client: Client,
    session: SessionId,
    item: ItemId,
    /// The range that has not arrived yet.
    left: Range<u64>,
    stream: Option<(Endpoint, Streaming<ReadResponse>)>,
}

impl Client {
    /// Reads a range of one item of a session. Nothing is asked for before the first piece is.
    #[must_use]
    pub fn range_reader(&self, session: SessionId, item: ItemId, range: Range<u64>) -> RangeReader {
        RangeReader { client: self.clone(), session, item, left: range, stream: None }
    }

    /// Ends a session of which ranges may still be read. Their readers stop first, and go on if the session does not end.
    pub async fn stop_readers_and_end_session(&self, session: SessionId, complete: bool) -> Result<(), ClientError> {
        self.ended_sessions().add(session);
        let ending = EndSessionRequest { session_id: session.into(), complete, ..Default::default() };
        let ended = Box::pin(self.ask(ending)).await;
        if ended.is_err() {
            self.ended_sessions().remove(session);
        }
        ended.map(drop)
    }
}

impl RangeReader {
    /// The next bytes; none at the end of the range. Fails if no node sends a byte for too long.
    pub async fn next(&mut self) -> Result<Option<Bytes>, ClientError> {
        let mut attempts = Attempts::new(STALL_TIMEOUT, 1);
        let mut is_reassured = false;
        let mut has_failed = false;
        while !self.left.is_empty() {
            if let Err(refusal) = self.client.ended_sessions().refuse_if_ended(self.session) {
                self.stream = None;
                return Err(refusal.into());
            }
            let (endpoint, mut stream) = match self.stream.take() {
                Some(open) => open,
                None => {
                    let endpoint = self.client.current_endpoint()?;
                    match with_timeout(attempts.attempt_time_left(), self.open_stream(&endpoint)).await {
                        Ok(stream) => (endpoint, stream),
                        Err(status) => {
                            self.client.prepare_retry_or_fail(&mut attempts, &endpoint, &status).await?;
                            continue;
                        }
                    }
                }
            };
            let answer =
                with_timeout(if is_reassured { SILENCE_MAX } else { attempts.attempt_time_left() }, stream.message())
                    .await;
            is_reassured = matches!(answer, Ok(Some(_)));
            has_failed |= !is_reassured;
            match answer {
                Ok(Some(message)) => {
                    self.stream = Some((endpoint, stream));
                    if !message.data.is_empty() {
                        return self.accept_piece(message).map(Some);
                    }
                    // Streams that each live for a while and bring nothing must still end the patience.
                    if !has_failed {
                        attempts.reset_patience();
                    }
                }
                Ok(None) => {
                    let early = broken::ended_early_status();
                    self.client.prepare_retry_or_fail(&mut attempts, &endpoint, &early).await?;
                }
                Err(status) => self.client.prepare_retry_or_fail(&mut attempts, &endpoint, &status).await?,
            }
        }
        Ok(None)
    }

    async fn open_stream(&self, endpoint: &Endpoint) -> Result<Streaming<ReadResponse>, Status> {
        let request = ReadRequest {
            session_id: self.session.into(),
            item_id: self.item.into(),
            offset_bytes: self.left.start,
            length_bytes: self.left.end - self.left.start,
            with_progress: true,
        };
        rpc::footage::open_read_stream(endpoint.channel.clone(), self.client.wrap_with_login(request)).await
    }

    fn accept_piece(&mut self, message: ReadResponse) -> Result<Bytes, ClientError> {
        let at = self.left.start;
        let length = message.data.len() as u64;
        if message.offset_bytes != at || length > self.left.end - at {
            let detail = msg!("read-offset-mismatch", length, offset = message.offset_bytes, expected_offset = at);
            return Err(ClientError::protocol(detail));
        }
        self.left.start += length;
        Ok(message.data)
    }
}

async fn with_timeout<T>(left: Duration, answer: impl Future<Output = Result<T, Status>>) -> Result<T, Status> {
    tokio::time::timeout(SILENCE_MAX.min(left), answer).await.unwrap_or_else(|_| Err(broken::silence_timeout_status()))
}
