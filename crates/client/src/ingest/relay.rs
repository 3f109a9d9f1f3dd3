//! Bytes that somebody else reads from a file, passed on to an open upload as they come: what the console does for a browser.
//!
//! It is one stream at one node, and nothing is kept here. Where it breaks off, the sender asks what is committed and sends from
//! there. It never tells the node that the original is complete unless exactly the announced bytes came.

use std::ops::Range;
use std::time::Duration;

use bytes::Bytes;
use strongroom_proto::ingest::upload_request::Part as Sent;
use strongroom_proto::ingest::upload_response::Part as Told;
use strongroom_proto::ingest::{UploadData, UploadHeader, UploadRequest, UploadResponse};
use strongroom_types::{ItemId, limits};
use tokio::sync::mpsc;
use tokio_stream::{Stream, StreamExt as _};
use tonic::{Status, Streaming};

use super::stream::PIECES_AHEAD;
use super::wire::{self, Outgoing};
use crate::broken::{self, ended_early_status};
use crate::call::{Attempts, Client};
use crate::error::ClientError;

/// Neither the sender nor the node is waited for longer.
const SILENCE_MAX: Duration = Duration::from_secs(120);

impl Client {
    /// Sends `pieces`, which are the `rest` of an original up to its end. True when all of it is durable and can be
    /// sealed; false where more or fewer bytes came, or the node needs earlier ones. After a node fails, the next call
    /// goes to another.
    pub async fn relay_upload(
        &self,
        item: ItemId,
        rest: Range<u64>,
        pieces: &mut (dyn Stream<Item = Bytes> + Send + Unpin),
    ) -> Result<bool, ClientError> {
        let endpoint = self.current_endpoint()?;
        let channel = self.upload_channel(&endpoint)?;
        let (send, requests) = mpsc::channel(PIECES_AHEAD);
        send.try_send(outgoing_message(Sent::Header(UploadHeader { item_id: item.into() })))
            .expect("a new channel has room");
        let relayed = async {
            let mut answers = with_timeout(wire::open_upload_stream(channel, self.wrap_with_login(requests))).await??;
            let Told::Accepted(accepted) = next_answer(&mut answers).await? else { return Err(ended_early_status()) };
            if !forward_pieces(rest, accepted.offset_bytes, pieces, send).await? {
                return Ok(false);
            }
            while !matches!(next_answer(&mut answers).await?, Told::Received(_)) {}
            Ok::<bool, Status>(true)
        };
        match relayed.await {
            Ok(is_whole) => Ok(is_whole),
            Err(status) => self
                .prepare_retry_or_fail(&mut Attempts::new(Duration::ZERO, 1), &endpoint, &status)
                .await
                .map(|()| false),
        }
    }
}

/// Sends what lies behind `wanted`: the node may have more than the sender knew. False where the sender failed.
async fn forward_pieces(
    rest: Range<u64>,
    wanted: u64,
    pieces: &mut (dyn Stream<Item = Bytes> + Send + Unpin),
    send: mpsc::Sender<Outgoing>,
) -> Result<bool, Status> {
    if !(rest.start..=rest.end).contains(&wanted) {
        return Ok(false);
    }
    let mut at = rest.start;
    while let Ok(Some(mut piece)) = with_timeout(pieces.next()).await {
        if piece.len() as u64 > rest.end - at {
            return Ok(false);
        }
        let known = usize::try_from(wanted.saturating_sub(at)).unwrap_or(usize::MAX).min(piece.len());
        at += piece.split_to(known).len() as u64;
        while !piece.is_empty() {
            let offset_bytes = at;
            let data = piece.split_to(piece.len().min(limits::SMALL_ORIGINAL_BYTES_MAX));
            at += data.len() as u64;
            if with_timeout(send.send(outgoing_message(Sent::Data(UploadData { offset_bytes, data })))).await?.is_err()
            {
                // The node has ended the stream, and its answer says why.
                return Ok(true);
            }
        }
    }
    if at == rest.end {
        // A node that had everything already does not wait for this.
        let _ = with_timeout(send.send(Outgoing::Finished)).await?;
    }
    Ok(at == rest.end)
}

fn outgoing_message(part: Sent) -> Outgoing {
    Outgoing::Message(UploadRequest { part: Some(part) })
}

async fn next_answer(answers: &mut Streaming<UploadResponse>) -> Result<Told, Status> {
    with_timeout(answers.message()).await??.and_then(|answer| answer.part).ok_or_else(ended_early_status)
}

async fn with_timeout<T>(work: impl Future<Output = T>) -> Result<T, Status> {
    tokio::time::timeout(SILENCE_MAX, work).await.map_err(|_| broken::silence_timeout_status())
}
