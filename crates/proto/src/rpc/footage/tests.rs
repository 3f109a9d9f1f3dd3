//! prost says what the bytes on the wire must be, and what they mean.

use std::{collections::VecDeque, fmt::Debug, iter, pin::Pin, task::Waker};

use http_body::{Body as _, Frame};
use prost::Message as _;
use tonic::{
    Code,
    codec::EncodeBody,
    codegen::tokio_stream::{self, StreamExt},
};

use super::{carrier::SHARED_BYTES_MIN, *};
use crate::ingest::UploadHeader;

struct Frames(VecDeque<Bytes>);

impl http_body::Body for Frames {
    type Data = Bytes;
    type Error = Status;

    fn poll_frame(mut self: Pin<&mut Self>, _: &mut Context<'_>) -> Poll<Option<Result<Frame<Bytes>, Status>>> {
        Poll::Ready(self.0.pop_front().map(|data| Ok(Frame::data(data))))
    }
}

fn busy_poll_iter<T>(mut poll: impl FnMut(&mut Context<'_>) -> Poll<Option<T>>) -> impl Iterator<Item = T> {
    iter::from_fn(move || {
        loop {
            if let Poll::Ready(next) = poll(&mut Context::from_waker(Waker::noop())) {
                return next;
            }
        }
    })
}

fn sample_footage(bytes: usize) -> Bytes {
    (0..251).cycle().take(bytes).collect()
}

fn with_grpc_frame_header(message: &[u8]) -> Bytes {
    [&[0], &u32::try_from(message.len()).expect("small").to_be_bytes()[..], message].concat().into()
}

fn encode_to_frames<M: Carrier>(messages: impl Stream<Item = M> + Send + 'static) -> impl Iterator<Item = Bytes> {
    let (encoder, wrap) = sending::encoder_and_body_wrapper::<M, M>(Ok);
    let mut body = wrap(Body::new(EncodeBody::new_client(encoder, messages.map(Ok), None, None)));
    busy_poll_iter(move |context| Pin::new(&mut body).poll_frame(context))
        .map(|frame| frame.expect("a frame").into_data().expect("data"))
}

fn decode_frames<M: Carrier>(frames: impl IntoIterator<Item = Bytes>) -> Result<Vec<M>, Code> {
    let (decoder, wrap) = receiving::decoder_and_body_wrapper::<M>();
    let body = wrap(Body::new(Frames(frames.into_iter().collect())));
    let mut messages = Streaming::new_request(decoder, body, None, Some(limits::MESSAGE_BYTES_MAX));
    busy_poll_iter(|context| Pin::new(&mut messages).poll_next(context))
        .map(|next| next.map_err(|status| status.code()))
        .collect()
}

#[test]
fn a_piece_has_the_bytes_of_plain_grpc_and_is_copied_at_neither_end() {
    fn assert_round_trip<M: Carrier + Clone + Debug + PartialEq>(offset_bytes: u64, data: &Bytes) {
        let message = M::of(offset_bytes, data.clone());
        let frames: Vec<_> = encode_to_frames(tokio_stream::once(message.clone())).collect();
        assert_eq!(frames.concat(), with_grpc_frame_header(&message.encode_to_vec()));
        let got = decode_frames::<M>(frames).expect("decodes");
        assert_eq!(got, [message]);
        assert!(data.len() < SHARED_BYTES_MIN || got[0].piece().expect("a piece").1.as_ptr() == data.as_ptr());
    }
    for data in [0, 1, SHARED_BYTES_MIN - 1, SHARED_BYTES_MIN, 3 << 20].map(sample_footage) {
        for offset_bytes in [0, 1, 1 << 40, u64::MAX] {
            assert_round_trip::<UploadRequest>(offset_bytes, &data);
            assert_round_trip::<ReadResponse>(offset_bytes, &data);
        }
    }
}

#[test]
fn a_message_is_taken_from_its_sender_only_when_the_one_before_has_gone() {
    let messages = tokio_stream::iter(0..3).map(|index| {
        assert_eq!(index, 0);
        ReadResponse::of(0, sample_footage(SHARED_BYTES_MIN))
    });
    assert_eq!(encode_to_frames(messages).take(2).count(), 2);
}

#[test]
fn frames_may_end_anywhere() {
    let data = sample_footage(40_005);
    let header = UploadRequest { part: Some(Part::Header(UploadHeader::default())) };
    let pieces =
        [0..20_000, 20_000..20_005, 20_005..40_005].map(|at| UploadRequest::of(at.start as u64, data.slice(at)));
    let others = [header, UploadRequest::default()];
    let wire: Vec<u8> =
        others.iter().chain(&pieces).flat_map(|message| with_grpc_frame_header(&message.encode_to_vec())).collect();
    for frame_bytes in [1, 7, 19, 16_384, wire.len()] {
        let got =
            decode_frames::<UploadRequest>(wire.chunks(frame_bytes).map(Bytes::copy_from_slice)).expect("decodes");
        assert_eq!(got[..2], others);
        let mut joined = Vec::new();
        for (offset_bytes, data) in got[2..].iter().map(|message| message.piece().expect("a piece")) {
            assert_eq!(offset_bytes, joined.len() as u64);
            joined.extend_from_slice(data);
        }
        assert_eq!(joined, data);
    }
}

#[test]
fn an_unusual_or_damaged_message_means_what_it_does_in_any_other_call() {
    let usual = UploadRequest::of(300, sample_footage(20_000)).encode_to_vec();
    let later_offset = UploadRequest::of(9, Bytes::new()).encode_to_vec();
    let unknown = [0x78, 1];
    let mut messages =
        [[&usual[..], &later_offset], [&usual, &unknown], [&unknown, &usual]].map(|it| it.concat()).to_vec();
    for bit in 0..12 * 8 {
        messages.push(usual.clone());
        messages.last_mut().expect("just added")[bit / 8] ^= 1 << (bit % 8);
    }
    for message in messages {
        let expected = crate::rpc::decode_and_check_request::<UploadRequest>(message.clone().into());
        assert_eq!(
            decode_frames([with_grpc_frame_header(&message)]),
            expected.map(|one| vec![one]).map_err(|status| status.code())
        );
    }
    assert_eq!(
        decode_frames::<UploadRequest>([with_grpc_frame_header(&[&usual[..], &unknown].concat())]),
        Err(Code::InvalidArgument)
    );
}

#[test]
fn a_stream_that_ends_inside_a_message_fails() {
    let wire = with_grpc_frame_header(&UploadRequest::of(300, sample_footage(20_000)).encode_to_vec());
    for end in (1..40).chain([wire.len() - 1]) {
        assert_eq!(decode_frames::<UploadRequest>([wire.slice(..end)]), Err(Code::Unavailable), "{end}");
    }
}

#[test]
fn no_message_evades_a_limit_by_arriving_in_parts() {
    for (bytes, expected) in [(limits::CHUNK_BYTES + 1, Ok(1)), (limits::MESSAGE_BYTES_MAX, Err(Code::OutOfRange))] {
        let wire = with_grpc_frame_header(&UploadRequest::of(0, vec![0; bytes].into()).encode_to_vec());
        assert_eq!(decode_frames::<UploadRequest>([wire.slice(..99), wire.slice(99..)]).map(|got| got.len()), expected);
    }
}
