//! What a request takes in memory once it is decoded, found out before it is. Its size does not say: an empty entry of
//! a list is two bytes on the wire, and hundreds in memory.
//!
//! Nothing here checks a request's form. The decoder refuses a malformed one, and builds no more than was weighed.

use prost_reflect::{Kind, MessageDescriptor};
use strongroom_types::{Refusal, msg};

/// The most that the entries of one request may take. It fits the least budget beside the request's own bytes.
const WEIGHT_BYTES_MAX: u64 = 40 << 20;
/// A nested message, as a struct.
const MESSAGE_BYTES: u64 = 512;
/// A field, or an entry of a list, without its contents.
const VALUE_BYTES: u64 = 32;
/// A flag and a length precede each message of gRPC.
const HEAD_BYTES: usize = 5;
/// A shorter message cannot weigh much, and most calls are spared the look at their descriptor.
const WEIGHED_BYTES_MIN: u64 = 1024;

/// The weight of a request in JSON.
pub(crate) fn json_weight(text: &[u8]) -> Result<u64, Refusal> {
    let mut weight = 0;
    let mut is_quoted = false;
    let mut bytes = text.iter();
    while let Some(byte) = bytes.next() {
        match (byte, is_quoted) {
            (b'"', _) => is_quoted = !is_quoted,
            (b'\\', true) => _ = bytes.next(),
            (b'{', false) => weight += MESSAGE_BYTES,
            (b'[' | b',', false) => weight += VALUE_BYTES,
            _ => {}
        }
    }
    check_weight_limit(weight)
}

/// The weight of a request in protobuf.
pub(crate) fn protobuf_weight(of: &MessageDescriptor, message: &[u8]) -> Result<u64, Refusal> {
    Scale { open: vec![(of.clone(), message.len() as u64)], ..Scale::new(|| None) }.weigh_piece(message)
}

/// Weighs the body of a gRPC call piece by piece, and keeps none of it.
pub(super) struct Scale<F> {
    /// Finds the type of the call's request.
    request: F,
    /// The messages that have begun, outermost first, each with the offset of its end.
    open: Vec<(MessageDescriptor, u64)>,
    offset: u64,
    /// The offset before which all is contents.
    skipped_to: u64,
    awaits: Awaits,
    /// The bytes of a head or a varint so far.
    number: Vec<u8>,
    weight: u64,
}

#[derive(Clone, Copy)]
enum Awaits {
    Key,
    Varint,
    LengthOf(u64),
}

impl<F: Fn() -> Option<MessageDescriptor>> Scale<F> {
    pub(super) const fn new(request: F) -> Self {
        Self { request, open: Vec::new(), offset: 0, skipped_to: 0, awaits: Awaits::Key, number: Vec::new(), weight: 0 }
    }

    /// The weight that this piece adds.
    pub(super) fn weigh_piece(&mut self, piece: &[u8]) -> Result<u64, Refusal> {
        let start = self.offset;
        let before = self.weight;
        loop {
            self.offset = self.offset.max(self.skipped_to).min(start + piece.len() as u64);
            while self.open.pop_if(|(_, end)| *end <= self.offset).is_some() {
                self.awaits = Awaits::Key;
                self.number.clear();
            }
            let Some(byte) = usize::try_from(self.offset - start).ok().and_then(|at| piece.get(at)) else {
                return Ok(self.weight - before);
            };
            self.offset += 1;
            self.number.push(*byte);
            match self.open.last().cloned() {
                None => self.open_or_skip_grpc_frame(),
                Some((within, end)) if *byte < 0x80 => self.weigh_and_advance_after_varint(&within, end),
                Some(_) => {}
            }
            check_weight_limit(self.weight)?;
        }
    }

    fn open_or_skip_grpc_frame(&mut self) {
        let Ok([_, length @ ..]) = <[u8; HEAD_BYTES]>::try_from(&self.number[..]) else { return };
        let length = u64::from(u32::from_be_bytes(length));
        self.number.clear();
        match (length >= WEIGHED_BYTES_MIN).then(&self.request).flatten() {
            Some(request) => self.open.push((request, self.offset + length)),
            None => self.skipped_to = self.offset + length,
        }
    }

    fn weigh_and_advance_after_varint(&mut self, within: &MessageDescriptor, end: u64) {
        let number = self.number.drain(..).rev().fold(0, |high: u64, byte| high << 7 | u64::from(byte & 0x7f));
        // No length reaches past its message, or a false one could hide the fields that follow.
        let after = |length: u64| self.offset.saturating_add(length).min(end);
        match std::mem::replace(&mut self.awaits, Awaits::Key) {
            Awaits::Key => {
                self.weight += VALUE_BYTES;
                // Protobuf's wire types.
                match number & 7 {
                    0 => self.awaits = Awaits::Varint,
                    1 => self.skipped_to = after(8),
                    2 => self.awaits = Awaits::LengthOf(number >> 3),
                    5 => self.skipped_to = after(4),
                    _ => {}
                }
            }
            Awaits::Varint => {}
            Awaits::LengthOf(field) => {
                match u32::try_from(field).ok().and_then(|field| within.get_field(field)).map(|field| field.kind()) {
                    Some(Kind::Message(inner)) => {
                        self.weight += if inner.is_map_entry() { 0 } else { MESSAGE_BYTES };
                        self.open.push((inner, after(number)));
                    }
                    Some(Kind::String | Kind::Bytes) | None => self.skipped_to = after(number),
                    // Each byte of a packed list may be an entry.
                    Some(_) => {
                        self.skipped_to = after(number);
                        self.weight += VALUE_BYTES * (self.skipped_to - self.offset);
                    }
                }
            }
        }
    }
}

fn check_weight_limit(weight: u64) -> Result<u64, Refusal> {
    if weight <= WEIGHT_BYTES_MAX {
        return Ok(weight);
    }
    let message = msg!("request-too-many-entries", max_mib = WEIGHT_BYTES_MAX >> 20);
    Err(Refusal { remedy: msg!("hint-send-shorter-lists"), ..Refusal::invalid(message) })
}

#[cfg(test)]
mod tests {
    use strongroom_proto::{
        cluster::PlanStopRequest,
        ingest::{MediaFacts, OpenUploadRequest, OriginalDescription, UploadRequest},
        matter::{Matter, PostMattersRequest},
        plan::{RehearseRequest, Step, step},
        rpc::Call,
    };

    use super::*;
    use crate::bodies::request_descriptor;

    fn request_with_matters(count: usize) -> PostMattersRequest {
        PostMattersRequest { matters: vec![Matter::default(); count], ..Default::default() }
    }

    fn weigh_in_pieces<Q: Call>(request: &Q, piece_bytes: usize) -> Result<u64, Refusal> {
        let length = u32::try_from(request.encoded_len()).expect("it is small").to_be_bytes();
        let body = [&[0], &length[..], &request.encode_to_vec()].concat();
        let mut scale = Scale::new(|| request_descriptor(Q::PATH));
        body.chunks(piece_bytes).map(|piece| scale.weigh_piece(piece)).sum()
    }

    #[test]
    fn entries_weigh_and_contents_do_not_however_the_body_is_cut() {
        let request = PostMattersRequest { idempotency_key: "\u{12}\0".repeat(1000), ..request_with_matters(50) };
        for piece_bytes in [1, 2, 7, 1 << 20] {
            assert_eq!(
                weigh_in_pieces(&request, piece_bytes),
                Ok(50 * MESSAGE_BYTES + 51 * VALUE_BYTES),
                "{piece_bytes}"
            );
        }
        assert_eq!(json_weight(br#"{"a\"{,[": [{}, {}]}"#), Ok(3 * MESSAGE_BYTES + 2 * VALUE_BYTES));
    }

    #[test]
    fn a_short_request_with_very_many_entries_is_refused_in_every_encoding() {
        let request = request_with_matters(80_000);
        let of = request_descriptor(PostMattersRequest::PATH).expect("a call");
        assert!(weigh_in_pieces(&request, 16 << 10).is_err());
        assert!(protobuf_weight(&of, &prost::Message::encode_to_vec(&request)).is_err());
        assert!(json_weight(format!(r#"{{"matters":[{}{{}}]}}"#, "{},".repeat(80_000)).as_bytes()).is_err());
        assert!(
            weigh_in_pieces(&PlanStopRequest { node_ids: vec![1; 1_400_000], ..Default::default() }, 16 << 10).is_err()
        );
    }

    #[test]
    fn the_longest_list_that_any_call_allows_is_light_enough() {
        let labels = (0..10).map(|number| (format!("label{number}"), "text".to_owned())).collect();
        let description = OriginalDescription { labels, facts: Some(MediaFacts::default()), ..Default::default() };
        let upload = OpenUploadRequest { original: Some(description), ..Default::default() };
        let steps =
            vec![Step { call: Some(step::Call::Upload(upload)) }; strongroom_types::limits::STEPS_REHEARSED_MAX];
        let weight = weigh_in_pieces(&RehearseRequest { steps }, 16 << 10).expect("it is allowed");
        assert!(weight < WEIGHT_BYTES_MAX / 5 * 4, "room is left for the other fields: {weight}");
    }

    #[test]
    fn an_upload_stream_has_no_list_and_so_needs_no_weighing() {
        let mut messages = vec![request_descriptor(UploadRequest::PATH).expect("a call")];
        while let Some(message) = messages.pop() {
            assert!(message.fields().all(|field| !field.is_list() && !field.is_map()), "{}", message.name());
            messages.extend(message.fields().filter_map(|field| field.kind().as_message().cloned()));
        }
    }
}
