//! The upload stream on the wire, with one thing that the generated client lacks: a stream that is broken off here
//! never looks finished there.
//!
//! A request stream that simply ends tells the node that the original is complete. If reading fails half-way, or a
//! stalled stream is given up, the end must be a reset instead. So the end has to be said; a channel that closes without
//! it makes the encoder fail, which resets the stream.

use std::pin::Pin;
use std::task::{Context, Poll};

use strongroom_proto::ingest::{UploadRequest, UploadResponse};
use strongroom_proto::rpc::footage;
use tokio::sync::mpsc;
use tokio_stream::Stream;
use tonic::transport::Channel;
use tonic::{Request, Status, Streaming};

/// The sending side of the stream.
#[derive(Debug)]
pub(super) enum Outgoing {
    Message(UploadRequest),
    /// Everything was sent: the stream ends well.
    Finished,
}

/// Begins an upload stream.
pub(super) async fn open_upload_stream(
    channel: Channel,
    messages: Request<mpsc::Receiver<Outgoing>>,
) -> Result<Streaming<UploadResponse>, Status> {
    footage::open_upload_stream(channel, messages.map(|messages| Body { messages, finished: false })).await
}

struct Body {
    messages: mpsc::Receiver<Outgoing>,
    finished: bool,
}

impl Stream for Body {
    type Item = Result<UploadRequest, Status>;

    fn poll_next(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<Option<Self::Item>> {
        if self.finished {
            return Poll::Ready(None);
        }
        self.messages.poll_recv(cx).map(|outgoing| match outgoing {
            Some(Outgoing::Message(message)) => Some(Ok(message)),
            Some(Outgoing::Finished) => {
                self.finished = true;
                None
            }
            None => {
                self.finished = true;
                Some(Err(Status::cancelled("the upload was broken off")))
            }
        })
    }
}
