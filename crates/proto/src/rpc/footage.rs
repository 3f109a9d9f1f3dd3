//! The two streams that carry footage, `Upload` and `Read`, without copies into and out of tonic's buffers.
//!
//! The bytes on the wire are those of plain gRPC, and tonic still runs the call. But tonic sees an empty message in
//! place of each piece of footage, and the piece passes it in a queue between the codec and the HTTP body. A receiver
//! may get one long message as several shorter ones, each with its own offset.

mod carrier;
mod receiving;
mod sending;

use std::{
    convert::Infallible,
    marker::PhantomData,
    sync::Arc,
    task::{Context, Poll},
};

use bytes::Bytes;
use strongroom_types::limits;
use tonic::{
    Request, Response, Status, Streaming,
    body::Body,
    client,
    codec::BufferSettings,
    codegen::{
        BoxFuture, Service,
        http::{self, uri::PathAndQuery},
        tokio_stream::Stream,
    },
    server,
    transport::{self, Channel},
};
use tonic_prost::{ProstDecoder, ProstEncoder};

use super::{Answering, Call, Halves, Handler, Method, Requests, fail_body_if_broken_off, with_size_limits};
use crate::{
    access::{ReadRequest, ReadResponse},
    ingest::{UploadData, UploadRequest, UploadResponse, upload_request::Part},
};
use carrier::{Carrier, Wrap};

/// Begins an upload stream. An error among the requests resets the stream, so that it does not look finished.
pub async fn open_upload_stream(
    channel: Channel,
    requests: Request<impl Stream<Item = Result<UploadRequest, Status>> + Send + 'static>,
) -> Result<Streaming<UploadResponse>, Status> {
    let (encoder, wrap) = sending::encoder_and_body_wrapper(std::convert::identity);
    let mut grpc = Wrapped { channel, request: Some(wrap), response: None }.into_ready_client().await?;
    let codec = Halves(Some(encoder), Some(ProstDecoder::new(BufferSettings::default())));
    Ok(grpc.streaming(requests, PathAndQuery::from_static(UploadRequest::PATH), codec).await?.into_inner())
}

/// Begins a read.
pub async fn open_read_stream(
    channel: Channel,
    request: Request<ReadRequest>,
) -> Result<Streaming<ReadResponse>, Status> {
    let (decoder, wrap) = receiving::decoder_and_body_wrapper();
    let mut grpc = Wrapped { channel, request: None, response: Some(wrap) }.into_ready_client().await?;
    let codec = Halves(Some(ProstEncoder::new(BufferSettings::default())), Some(decoder));
    Ok(grpc.server_streaming(request, PathAndQuery::from_static(ReadRequest::PATH), codec).await?.into_inner())
}

/// A method with a stream of footage and a stream of answers.
pub(crate) fn bidirectional_streaming<T: Send + Sync + 'static, Q: Call + Carrier, S>(
    handlers: &Arc<T>,
    answer: Handler<T, Streaming<Q>, Response<S>>,
) -> (&'static str, Answering)
where
    S: Stream<Item = Result<Q::Answer, Status>> + Send + 'static,
{
    let handlers = Arc::clone(handlers);
    let answering = move |request| -> BoxFuture<http::Response<Body>, Infallible> {
        let method = Method { handlers: Arc::clone(&handlers), answer };
        let (decoder, wrap) = receiving::decoder_and_body_wrapper::<Q>();
        let codec = Halves(Some(ProstEncoder::<Q::Answer>::new(BufferSettings::default())), Some(decoder));
        let request = fail_body_if_broken_off(request).map(wrap);
        Box::pin(async move { Ok(with_size_limits(server::Grpc::new(codec)).streaming(method, request).await) })
    };
    (Q::PATH, Arc::new(answering))
}

/// As [`super::server_streaming`], for answers with footage.
pub(crate) fn server_streaming<T: Send + Sync + 'static, Q: Call<Answer: Carrier>, S>(
    handlers: &Arc<T>,
    answer: Handler<T, Q, Response<S>>,
) -> (&'static str, Answering)
where
    S: Stream<Item = Result<Q::Answer, Status>> + Send + 'static,
{
    let handlers = Arc::clone(handlers);
    let answering = move |request: http::Request<Body>| -> BoxFuture<http::Response<Body>, Infallible> {
        let method = Method { handlers: Arc::clone(&handlers), answer };
        let (encoder, wrap) = sending::encoder_and_body_wrapper::<Q::Answer, Q::Answer>(Ok);
        let codec = Halves(Some(encoder), Some(Requests::<Q>(PhantomData)));
        Box::pin(async move {
            Ok(with_size_limits(server::Grpc::new(codec)).server_streaming(method, request).await.map(wrap))
        })
    };
    (Q::PATH, Arc::new(answering))
}

impl Carrier for UploadRequest {
    const OUTER_FIELD: Option<u32> = Some(2);

    fn of(offset_bytes: u64, data: Bytes) -> Self {
        Self { part: Some(Part::Data(UploadData { offset_bytes, data })) }
    }

    fn piece(&self) -> Option<(u64, &Bytes)> {
        let Self { part: Some(Part::Data(UploadData { offset_bytes, data })) } = self else { return None };
        Some((*offset_bytes, data))
    }

    fn read(encoded: Bytes) -> Result<Self, Status> {
        super::decode_and_check_request(encoded)
    }
}

impl Carrier for ReadResponse {
    const OUTER_FIELD: Option<u32> = None;

    fn of(offset_bytes: u64, data: Bytes) -> Self {
        Self { offset_bytes, data }
    }

    fn piece(&self) -> Option<(u64, &Bytes)> {
        let Self { offset_bytes, data } = self;
        Some((*offset_bytes, data))
    }
}

/// The channel of one call.
struct Wrapped {
    channel: Channel,
    request: Option<Wrap>,
    response: Option<Wrap>,
}

impl Wrapped {
    async fn into_ready_client(self) -> Result<client::Grpc<Self>, Status> {
        let mut grpc = client::Grpc::new(self).max_decoding_message_size(limits::MESSAGE_BYTES_MAX);
        grpc.ready().await.map_err(|error| Status::from_error(error.into()))?;
        Ok(grpc)
    }
}

impl Service<http::Request<Body>> for Wrapped {
    type Response = http::Response<Body>;
    type Error = transport::Error;
    type Future = BoxFuture<Self::Response, Self::Error>;

    fn poll_ready(&mut self, context: &mut Context<'_>) -> Poll<Result<(), Self::Error>> {
        self.channel.poll_ready(context)
    }

    fn call(&mut self, request: http::Request<Body>) -> Self::Future {
        let taken = |wrap: &mut Option<Wrap>| wrap.take().unwrap_or_else(|| Box::new(std::convert::identity));
        let response = self.channel.call(request.map(taken(&mut self.request)));
        let wrap = taken(&mut self.response);
        Box::pin(async move { Ok(response.await?.map(wrap)) })
    }
}

#[cfg(test)]
mod tests;
