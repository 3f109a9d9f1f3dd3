//! Sends a message as two buffers: its encoded head, and the footage where it lies.

use std::{
    pin::Pin,
    sync::mpsc,
    task::{Context, Poll, ready},
};

use bytes::{BufMut, Bytes};
use http_body::Frame;
use prost::encoding::{self, WireType};
use tonic::{
    Status,
    body::Body,
    codec::{BufferSettings, EncodeBuf, Encoder},
};

use super::carrier::{Carrier, DATA_FIELD, OFFSET_FIELD, PREFIX_BYTES, SHARED_BYTES_MIN, Wrap};

/// An encoder, and the wrapping for the body that tonic makes with it.
pub(super) fn encoder_and_body_wrapper<I, M>(message_of: fn(I) -> Result<M, Status>) -> (Queuing<I, M>, Wrap) {
    let (queue, queued) = mpsc::sync_channel(2);
    (Queuing { message_of, queue }, Box::new(|body| Body::new(Sending { body, queued })))
}

pub(super) struct Queuing<I, M> {
    message_of: fn(I) -> Result<M, Status>,
    queue: mpsc::SyncSender<Bytes>,
}

impl<I, M: Carrier> Encoder for Queuing<I, M> {
    type Item = I;
    type Error = Status;

    fn encode(&mut self, item: I, _: &mut EncodeBuf<'_>) -> Result<(), Status> {
        let message = (self.message_of)(item)?;
        let mut head = vec![0];
        head.put_u32(u32::try_from(message.encoded_len()).expect("a message is at most a chunk"));
        let piece = message.piece().filter(|(_, data)| data.len() >= SHARED_BYTES_MIN);
        match piece {
            Some((offset_bytes, data)) => head.extend(encode_fields_before_footage::<M>(offset_bytes, data.len())),
            None => message.encode(&mut head).expect("the buffer grows"),
        }
        for buffer in [Some(head.into()), piece.map(|(_, data)| data.clone())].into_iter().flatten() {
            self.queue.try_send(buffer).map_err(|error| Status::internal(error.to_string()))?;
        }
        Ok(())
    }

    /// tonic must yield after each message. That bounds the queue, and keeps the sender waiting for the network.
    fn buffer_settings(&self) -> BufferSettings {
        BufferSettings::new(PREFIX_BYTES, 0)
    }
}

/// What protobuf writes of a piece before its footage.
fn encode_fields_before_footage<M: Carrier>(offset_bytes: u64, data_bytes: usize) -> Vec<u8> {
    let begin_field = |field, bytes: usize, buffer: &mut Vec<u8>| {
        encoding::encode_key(field, WireType::LengthDelimited, buffer);
        encoding::encode_varint(bytes as u64, buffer);
    };
    let mut outer = Vec::new();
    let mut inner = Vec::new();
    if offset_bytes != 0 {
        encoding::uint64::encode(OFFSET_FIELD, &offset_bytes, &mut inner);
    }
    begin_field(DATA_FIELD, data_bytes, &mut inner);
    if let Some(field) = M::OUTER_FIELD {
        begin_field(field, inner.len() + data_bytes, &mut outer);
    }
    [outer, inner].concat()
}

/// Sends the queued buffers in place of tonic's empty messages.
struct Sending {
    body: Body,
    queued: mpsc::Receiver<Bytes>,
}

impl http_body::Body for Sending {
    type Data = Bytes;
    type Error = Status;

    fn poll_frame(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<Option<Result<Frame<Bytes>, Status>>> {
        loop {
            if let Ok(buffer) = self.queued.try_recv() {
                return Poll::Ready(Some(Ok(Frame::data(buffer))));
            }
            match ready!(Pin::new(&mut self.body).poll_frame(context)) {
                Some(Ok(frame)) if frame.is_data() => {}
                end => return Poll::Ready(end),
            }
        }
    }

    fn is_end_stream(&self) -> bool {
        self.body.is_end_stream()
    }
}
