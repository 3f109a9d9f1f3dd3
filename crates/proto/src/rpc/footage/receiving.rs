//! Hands footage on in the buffers in which HTTP/2 received it.
//!
//! Only the usual encoding of a piece is taken apart here: the offset, and then bytes that reach to the end of the
//! message. Any other message goes to tonic and prost unchanged, and they decode or refuse it.

use std::{
    mem,
    pin::Pin,
    sync::mpsc,
    task::{Context, Poll, ready},
};

use bytes::{Buf, Bytes};
use http_body::Frame;
use prost::encoding::{self, WireType};
use strongroom_types::limits;
use tonic::{
    Status,
    body::Body,
    codec::{DecodeBuf, Decoder},
};

use super::carrier::{Carrier, DATA_FIELD, OFFSET_FIELD, PREFIX_BYTES, SHARED_BYTES_MIN, Wrap};

/// The prefix, three keys, an offset and two lengths.
const HEAD_BYTES_MAX: usize = PREFIX_BYTES + 3 + 10 + 2 * 4;

/// A decoder, and the wrapping for the body that tonic reads for it.
pub(super) fn decoder_and_body_wrapper<M: Carrier>() -> (Queued<M>, Wrap) {
    let (queue, queued) = mpsc::sync_channel(1);
    let wrap = |body| Body::new(Receiving { body, unread: Bytes::new(), at: At::Head(Vec::new()), queue });
    (Queued(queued), Box::new(wrap))
}

/// Has an entry for each message that tonic sees: the piece that the message stands for, if any. tonic reads no further
/// before it has decoded a message, so one place is enough.
pub(super) struct Queued<M>(mpsc::Receiver<Option<M>>);

impl<M: Carrier> Decoder for Queued<M> {
    type Item = M;
    type Error = Status;

    fn decode(&mut self, buffer: &mut DecodeBuf<'_>) -> Result<Option<M>, Status> {
        let piece = self.0.try_recv().map_err(|error| Status::internal(error.to_string()))?;
        piece.map_or_else(|| M::read(buffer.copy_to_bytes(buffer.remaining())), Ok).map(Some)
    }
}

struct Receiving<M> {
    body: Body,
    /// The rest of the latest frame.
    unread: Bytes,
    at: At,
    queue: mpsc::SyncSender<Option<M>>,
}

enum At {
    /// The beginning of a message, until it shows whether the message is a piece.
    Head(Vec<u8>),
    Footage {
        offset_bytes: u64,
        left_bytes: usize,
    },
    Other {
        left_bytes: usize,
    },
}

impl<M: Carrier> http_body::Body for Receiving<M> {
    type Data = Bytes;
    type Error = Status;

    fn poll_frame(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<Option<Result<Frame<Bytes>, Status>>> {
        loop {
            while !self.unread.is_empty() {
                if let Some(for_tonic) = self.consume_next_bytes()? {
                    return Poll::Ready(Some(Ok(Frame::data(for_tonic))));
                }
            }
            match ready!(Pin::new(&mut self.body).poll_frame(context)).transpose()? {
                Some(frame) if frame.is_data() => self.unread = frame.into_data().unwrap_or_default(),
                end if matches!(&self.at, At::Head(head) if head.is_empty()) => return Poll::Ready(end.map(Ok)),
                // A part of the message may have been handed on, and must not pass for the end of an original.
                _ => return Poll::Ready(Some(Err(Status::unavailable("the stream ended inside a message")))),
            }
        }
    }
}

impl<M: Carrier> Receiving<M> {
    /// Takes at least one unread byte. Returns what tonic must see.
    fn consume_next_bytes(&mut self) -> Result<Option<Bytes>, Status> {
        let undecoded = |_| Status::internal("an earlier message was refused");
        let mut take = |left_bytes: &mut usize| {
            let taken = self.unread.split_to(self.unread.len().min(*left_bytes));
            *left_bytes -= taken.len();
            taken
        };
        let for_tonic = match &mut self.at {
            At::Head(head) => {
                head.push(self.unread.get_u8());
                let Some(next) = state_after_head::<M>(head) else { return Ok(None) };
                let head = mem::take(head);
                self.at = next;
                let At::Other { .. } = self.at else { return Ok(None) };
                self.queue.try_send(None).map_err(undecoded)?;
                head.into()
            }
            At::Footage { offset_bytes, left_bytes } => {
                let data = take(left_bytes);
                let end = offset_bytes.saturating_add(data.len() as u64);
                self.queue.try_send(Some(M::of(mem::replace(offset_bytes, end), data))).map_err(undecoded)?;
                Bytes::from_static(&[0; PREFIX_BYTES])
            }
            At::Other { left_bytes } => take(left_bytes),
        };
        if let At::Footage { left_bytes: 0, .. } | At::Other { left_bytes: 0 } = self.at {
            self.at = At::Head(Vec::new());
        }
        Ok(Some(for_tonic))
    }
}

/// What follows this beginning of a message. None if it is too short to tell.
fn state_after_head<M: Carrier>(head: &[u8]) -> Option<At> {
    let (&[compression, length @ ..], fields) = head.split_first_chunk::<PREFIX_BYTES>()?;
    let message_bytes = usize::try_from(u32::from_be_bytes(length)).expect("a word holds 32 bits");
    let left_bytes = message_bytes - fields.len();
    // A message of more than a chunk stays whole, so that the limits on its size apply.
    let may_be_piece = compression == 0 && (SHARED_BYTES_MIN..=limits::CHUNK_BYTES).contains(&message_bytes);
    if !may_be_piece || head.len() > HEAD_BYTES_MAX {
        return Some(At::Other { left_bytes });
    }
    Some(At::Footage { offset_bytes: parse_piece_offset_field::<M>(fields, left_bytes)?, left_bytes })
}

/// The offset, if `fields` are all that comes before the footage of a piece, and the footage has `data_bytes`.
fn parse_piece_offset_field<M: Carrier>(mut fields: &[u8], data_bytes: usize) -> Option<u64> {
    // A key, its number, and how many bytes of the message follow them.
    let mut next = || {
        let key = encoding::decode_key(&mut fields).ok()?;
        let number = encoding::decode_varint(&mut fields).ok()?;
        Some((key, number, (fields.len() + data_bytes) as u64))
    };
    if let Some(outer) = M::OUTER_FIELD {
        next().filter(|(key, length, left)| *key == (outer, WireType::LengthDelimited) && length == left)?;
    }
    let (offset_bytes, data) = match next()? {
        ((OFFSET_FIELD, WireType::Varint), offset_bytes, _) => (offset_bytes, next()?),
        data => (0, data),
    };
    (data == ((DATA_FIELD, WireType::LengthDelimited), data_bytes as u64, data_bytes as u64)).then_some(offset_bytes)
}
