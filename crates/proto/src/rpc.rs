//! How messages travel: encoded and decoded for each type, sent and answered by code that is compiled once for all calls.
//!
//! tonic's generator has all of gRPC compiled for every call, which took most of the time of building a node
//! (`docs/dev/design/data-path.md`). Nothing is copied for it: a message is written straight into the buffer that is
//! sent, and the bytes of a received one are shared.

pub mod footage;

use std::{
    collections::HashMap,
    convert::Infallible,
    fmt,
    marker::PhantomData,
    pin::Pin,
    sync::Arc,
    task::{Context, Poll, ready},
};

use bytes::{Buf, BufMut, Bytes};
use http_body::{Frame, SizeHint};
use prost::Message;
use strongroom_types::limits;
use tonic::{
    Code, Request, Response, Status, Streaming,
    body::Body,
    client,
    codec::{BufferSettings, Codec, DecodeBuf, Decoder, EncodeBuf, Encoder},
    codegen::{
        BoxFuture, Service,
        http::{self, uri::PathAndQuery},
        tokio_stream::{self, Stream},
    },
    server,
    transport::Channel,
};
use tonic_prost::{ProstCodec, ProstEncoder};

use crate::{handshake, shape::Shape, status};

/// How the paths of the calls between nodes begin.
const PEERS: &str = "/strongroom.peer.";

/// A request: it knows its method and its answer.
pub trait Call: Message + Default + 'static {
    /// The answer, sent once or as a stream.
    type Answer: Message + Default + 'static;
    /// Path of its method.
    const PATH: &'static str;
    const SHAPE: &'static Shape;

    /// The key by which a request that changes something is known when it comes again; none where it changes nothing.
    fn idempotency_key(&mut self) -> Option<&mut String> {
        None
    }
}

/// Answers a call that the table of declarations describes. Its service's trait has no method for it.
#[tonic::async_trait]
pub trait ServesCall<Q: Call> {
    async fn serve(&self, request: Request<Q>) -> Result<Response<Q::Answer>, Status>;
}

/// A request that is answered with a page of a list.
pub trait Paged: Call + Clone {
    /// A row of the list.
    type Row;

    /// Asks for at most `size` rows from `token` on, which the page before gave; an empty one asks for the first page.
    fn turn_to(&mut self, size: u32, token: Bytes);

    /// The rows of a page, and the token of the next one; empty after the last.
    fn rows(answer: Self::Answer) -> (Vec<Self::Row>, Bytes);
}

/// A message that is encoded when its turn comes.
type Outgoing = Box<dyn Encoded>;

trait Encoded: Send + Sync {
    fn write(&self, buffer: &mut EncodeBuf<'_>);
}

impl<M: Message> Encoded for M {
    fn write(&self, buffer: &mut EncodeBuf<'_>) {
        self.encode(buffer).expect("the buffer grows");
    }
}

struct Written(Bytes);

impl Encoded for Written {
    fn write(&self, buffer: &mut EncodeBuf<'_>) {
        buffer.put_slice(&self.0);
    }
}

/// Passes messages on as bytes. The caller knows their types.
struct Wire;

impl Codec for Wire {
    type Encode = Outgoing;
    type Decode = Bytes;
    type Encoder = Self;
    type Decoder = Self;

    fn encoder(&mut self) -> Self {
        Self
    }

    fn decoder(&mut self) -> Self {
        Self
    }
}

impl Encoder for Wire {
    type Item = Outgoing;
    type Error = Status;

    fn encode(&mut self, message: Outgoing, buffer: &mut EncodeBuf<'_>) -> Result<(), Status> {
        message.write(buffer);
        Ok(())
    }
}

impl Decoder for Wire {
    type Item = Bytes;
    type Error = Status;

    fn decode(&mut self, buffer: &mut DecodeBuf<'_>) -> Result<Option<Bytes>, Status> {
        Ok(Some(buffer.copy_to_bytes(buffer.remaining())))
    }
}

/// A message from its bytes. `INTERNAL` if the other side sent something else.
pub fn decode<M: Message + Default>(bytes: Bytes) -> Result<M, Status> {
    M::decode(bytes).map_err(|error| Status::internal(error.to_string()))
}

/// A request as a node reads it. Nodes of two releases with the same rules work together, and must
/// pass over each other's newer fields.
fn decode_and_check_request<Q: Call>(bytes: Bytes) -> Result<Q, Status> {
    let encoded = bytes.clone();
    let request = decode(bytes)?;
    if !Q::PATH.starts_with(PEERS) {
        handshake::refuse_unknown_fields(Q::SHAPE, &encoded).map_err(|refusal| status::from_refusal(&refusal))?;
    }
    Ok(request)
}

/// Decodes the requests of a streaming call.
struct Requests<Q>(PhantomData<Q>);

impl<Q: Call> Decoder for Requests<Q> {
    type Item = Q;
    type Error = Status;

    fn decode(&mut self, buffer: &mut DecodeBuf<'_>) -> Result<Option<Q>, Status> {
        decode_and_check_request(buffer.copy_to_bytes(buffer.remaining())).map(Some)
    }
}

/// The codec of one call.
struct Halves<E, D>(Option<E>, Option<D>);

impl<E, D> Codec for Halves<E, D>
where
    E: Encoder<Item: Send + 'static, Error = Status> + Send + 'static,
    D: Decoder<Item: Send + 'static, Error = Status> + Send + 'static,
{
    type Encode = E::Item;
    type Decode = D::Item;
    type Encoder = E;
    type Decoder = D;

    fn encoder(&mut self) -> E {
        self.0.take().expect("a call has one encoder")
    }

    fn decoder(&mut self) -> D {
        self.1.take().expect("a call has one decoder")
    }
}

// --- Asking ---

/// Sends a request and waits for its one answer.
pub async fn call_unary<Q: Call>(channel: Channel, request: Request<Q>) -> Result<Response<Q::Answer>, Status> {
    let answer = call_unary_outgoing(channel, Q::PATH, request.map(|message| Box::new(message) as Outgoing)).await?;
    let (metadata, message, extensions) = answer.into_parts();
    Ok(Response::from_parts(metadata, decode(message)?, extensions))
}

/// Like [`call_unary`], for a request that is sent several times and encoded once. The answer is for [`decode`].
pub fn call_unary_encoded(
    channel: Channel,
    path: &'static str,
    request: Request<Bytes>,
) -> BoxFuture<Response<Bytes>, Status> {
    call_unary_outgoing(channel, path, request.map(|message| Box::new(Written(message)) as Outgoing))
}

fn call_unary_outgoing(
    channel: Channel,
    path: &'static str,
    request: Request<Outgoing>,
) -> BoxFuture<Response<Bytes>, Status> {
    Box::pin(async move {
        wait_for_ready_client(channel).await?.unary(request, PathAndQuery::from_static(path), Wire).await
    })
}

/// Sends a stream and waits for its one answer.
pub async fn call_client_streaming<Q: Call>(
    channel: Channel,
    requests: Request<impl Stream<Item = Q> + Send + 'static>,
) -> Result<Response<Q::Answer>, Status> {
    let path = PathAndQuery::from_static(Q::PATH);
    wait_for_ready_client(channel).await?.client_streaming(requests, path, ProstCodec::default()).await
}

/// Sends a request and gives the stream that it is answered with.
pub async fn call_server_streaming<Q: Call>(
    channel: Channel,
    request: Request<Q>,
) -> Result<Response<Streaming<Q::Answer>>, Status> {
    call_bidirectional(channel, request.map(tokio_stream::once)).await
}

/// Sends a stream and gives the stream that it is answered with.
pub async fn call_bidirectional<Q: Call>(
    channel: Channel,
    requests: Request<impl Stream<Item = Q> + Send + 'static>,
) -> Result<Response<Streaming<Q::Answer>>, Status> {
    let path = PathAndQuery::from_static(Q::PATH);
    wait_for_ready_client(channel).await?.streaming(requests, path, ProstCodec::default()).await
}

async fn wait_for_ready_client(channel: Channel) -> Result<client::Grpc<Channel>, Status> {
    let mut grpc = client::Grpc::new(channel).max_decoding_message_size(limits::MESSAGE_BYTES_MAX);
    grpc.ready().await.map_err(|error| Status::from_error(error.into()))?;
    Ok(grpc)
}

/// A request for a router in this process, of messages that are encoded already. An error among them breaks it off.
pub fn build_in_process_request(
    path: &str,
    messages: impl Stream<Item = Result<Bytes, Status>> + Send + 'static,
) -> Result<http::Request<Body>, Status> {
    let request = http::Request::post(path).version(http::Version::HTTP_2).header("content-type", "application/grpc");
    let body = Local { messages: Box::pin(messages), headed: None, is_ended: false };
    request.body(Body::new(body)).map_err(|error| Status::invalid_argument(error.to_string()))
}

/// The encoded answers to a [`build_in_process_request`].
pub fn in_process_answer_stream<B>(response: http::Response<B>) -> Result<Streaming<Bytes>, Status>
where
    B: http_body::Body<Error: Into<tonic::codegen::StdError>> + Send + 'static,
{
    match Status::from_header_map(response.headers()) {
        Some(status) if status.code() != Code::Ok => Err(status),
        _ => Ok(Streaming::new_response(
            Wire,
            response.into_body(),
            http::StatusCode::OK,
            None,
            Some(limits::MESSAGE_BYTES_MAX),
        )),
    }
}

/// Puts gRPC's head before each message, and says when they have ended, as [`Whole`] asks.
struct Local {
    messages: Pin<Box<dyn Stream<Item = Result<Bytes, Status>> + Send>>,
    /// The message whose head has gone out.
    headed: Option<Bytes>,
    is_ended: bool,
}

impl http_body::Body for Local {
    type Data = Bytes;
    type Error = Status;

    fn poll_frame(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<Option<Result<Frame<Bytes>, Status>>> {
        if self.headed.is_some() || self.is_ended {
            return Poll::Ready(self.headed.take().map(|message| Ok(Frame::data(message))));
        }
        let next = ready!(self.messages.as_mut().poll_next(context));
        self.is_ended = next.is_none();
        Poll::Ready(next.map(|message| {
            let length = u32::try_from(self.headed.insert(message?).len()).expect("a message is small");
            Ok(Frame::data([&[0], &length.to_be_bytes()[..]].concat().into()))
        }))
    }

    fn is_end_stream(&self) -> bool {
        self.is_ended
    }
}

// --- Answering ---

type Answering = Arc<dyn Fn(http::Request<Body>) -> BoxFuture<http::Response<Body>, Infallible> + Send + Sync>;

/// The methods of a service.
#[derive(Clone)]
pub struct ServiceMethods {
    methods: Arc<HashMap<&'static str, Answering>>,
}

impl ServiceMethods {
    pub fn new(methods: impl IntoIterator<Item = (&'static str, Answering)>) -> Self {
        Self { methods: Arc::new(methods.into_iter().collect()) }
    }

    pub fn dispatch_request(&self, request: http::Request<Body>) -> BoxFuture<http::Response<Body>, Infallible> {
        match self.methods.get(request.uri().path()) {
            Some(method) => method(request),
            None => Box::pin(async { Ok(Status::unimplemented("there is no such call").into_http()) }),
        }
    }
}

impl fmt::Debug for ServiceMethods {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_set().entries(self.methods.keys()).finish()
    }
}

/// Calls one method of handlers.
type Handler<T, Q, R> = fn(Arc<T>, Request<Q>) -> BoxFuture<R, Status>;

type Encoding = dyn Fn(Request<Bytes>) -> BoxFuture<Response<Outgoing>, Status> + Send + Sync;

/// A method with one request and one answer.
pub fn unary<T: Send + Sync + 'static, Q: Call>(
    handlers: &Arc<T>,
    answer: Handler<T, Q, Response<Q::Answer>>,
) -> (&'static str, Answering) {
    let handlers = Arc::clone(handlers);
    let encoding: Arc<Encoding> = Arc::new(move |request| {
        let handlers = Arc::clone(&handlers);
        Box::pin(async move {
            let (metadata, extensions, message) = request.into_parts();
            let answer =
                answer(handlers, Request::from_parts(metadata, extensions, decode_and_check_request(message)?)).await?;
            Ok(answer.map(|message| Box::new(message) as Outgoing))
        })
    });
    (Q::PATH, Arc::new(move |request| serve_encoded_unary(Arc::clone(&encoding), request)))
}

fn serve_encoded_unary(
    handlers: Arc<Encoding>,
    request: http::Request<Body>,
) -> BoxFuture<http::Response<Body>, Infallible> {
    let method = Method { handlers, answer: |encoding, request| encoding(request) };
    Box::pin(async move { Ok(with_size_limits(server::Grpc::new(Wire)).unary(method, request).await) })
}

/// A stream of requests that ends only where its client ended it. To tonic one that was broken off ends like a complete one,
/// and half an original would be taken for the whole.
struct Whole(Body);

impl http_body::Body for Whole {
    type Data = Bytes;
    type Error = Status;

    fn poll_frame(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<Option<Result<Frame<Bytes>, Status>>> {
        let frame = ready!(Pin::new(&mut self.0).poll_frame(context));
        let is_broken_off = match &frame {
            Some(Ok(_)) => false,
            Some(Err(status)) => status.code() == Code::Cancelled,
            None => !self.0.is_end_stream(),
        };
        // Any code but `CANCELLED`, which tonic passes over.
        Poll::Ready(if is_broken_off { Some(Err(Status::aborted("the client broke off"))) } else { frame })
    }

    fn is_end_stream(&self) -> bool {
        self.0.is_end_stream()
    }

    fn size_hint(&self) -> SizeHint {
        self.0.size_hint()
    }
}

fn fail_body_if_broken_off(request: http::Request<Body>) -> http::Request<Body> {
    request.map(|body| Body::new(Whole(body)))
}

/// A method whose requests or answers are streams.
macro_rules! streaming {
    ($(#[$doc:meta])* $way:ident<$($stream:ident)?>($request:ty) -> $answer:ty, of $body:expr) => {
        $(#[$doc])*
        pub(crate) fn $way<T: Send + Sync + 'static, Q: Call $(, $stream)?>(
            handlers: &Arc<T>,
            answer: Handler<T, $request, Response<$answer>>,
        ) -> (&'static str, Answering)
        $(where $stream: Stream<Item = Result<Q::Answer, Status>> + Send + 'static)?
        {
            let handlers = Arc::clone(handlers);
            let answering = move |request| -> BoxFuture<http::Response<Body>, Infallible> {
                let method = Method { handlers: Arc::clone(&handlers), answer };
                let encoder = ProstEncoder::<Q::Answer>::new(BufferSettings::default());
                let mut grpc = with_size_limits(server::Grpc::new(Halves(Some(encoder), Some(Requests::<Q>(PhantomData)))));
                let request = $body(request);
                Box::pin(async move { Ok(grpc.$way(method, request).await) })
            };
            (Q::PATH, Arc::new(answering))
        }
    };
}

streaming! {
    /// A method with a stream of requests and one answer.
    client_streaming<>(Streaming<Q>) -> Q::Answer, of fail_body_if_broken_off
}
streaming! {
    /// A method with one request and a stream of answers.
    server_streaming<S>(Q) -> S, of std::convert::identity
}

/// One method of some handlers, as tonic calls it.
struct Method<T: ?Sized, Q, R> {
    handlers: Arc<T>,
    answer: Handler<T, Q, R>,
}

impl<T: ?Sized, Q, R> Service<Request<Q>> for Method<T, Q, R> {
    type Response = R;
    type Error = Status;
    type Future = BoxFuture<R, Status>;

    fn poll_ready(&mut self, _: &mut Context<'_>) -> Poll<Result<(), Status>> {
        Poll::Ready(Ok(()))
    }

    fn call(&mut self, request: Request<Q>) -> Self::Future {
        (self.answer)(Arc::clone(&self.handlers), request)
    }
}

fn with_size_limits<C: Codec>(grpc: server::Grpc<C>) -> server::Grpc<C> {
    grpc.max_decoding_message_size(limits::MESSAGE_BYTES_MAX).max_encoding_message_size(limits::MESSAGE_BYTES_MAX)
}

#[cfg(test)]
mod tests {
    use std::{collections::VecDeque, sync::Mutex, task::Waker};

    use super::*;

    impl Call for () {
        type Answer = ();
        const PATH: &'static str = "/test";
        const SHAPE: &'static Shape = &Shape { name: "Empty", fields: &[] };
    }

    /// The data of a request, and whether its client ended it.
    struct Sent {
        frames: VecDeque<Result<Frame<Bytes>, Status>>,
        is_ended: bool,
    }

    impl http_body::Body for Sent {
        type Data = Bytes;
        type Error = Status;

        fn poll_frame(mut self: Pin<&mut Self>, _: &mut Context<'_>) -> Poll<Option<Result<Frame<Bytes>, Status>>> {
            Poll::Ready(self.frames.pop_front())
        }

        fn is_end_stream(&self) -> bool {
            self.is_ended && self.frames.is_empty()
        }
    }

    /// How many messages a handler hears, and whether it hears of an orderly end.
    fn count_messages_and_see_clean_end(end: Option<Status>, is_ended: bool) -> (usize, bool) {
        let heard = Arc::new(Mutex::new(None));
        let served = ServiceMethods::new([client_streaming::<_, ()>(&heard, |heard, request| {
            Box::pin(async move {
                let mut messages = request.into_inner();
                let mut count = 0;
                let end = loop {
                    match messages.message().await {
                        Ok(Some(())) => count += 1,
                        end => break end,
                    }
                };
                *heard.lock().expect("nobody panicked") = Some((count, end.is_ok()));
                Ok(Response::new(()))
            })
        })]);
        // An empty message is its head alone.
        let message = Ok(Frame::data(Bytes::from_static(&[0; 5])));
        let frames = [message].into_iter().chain(end.map(Err)).collect();
        let request = http::Request::post("/test").body(Body::new(Sent { frames, is_ended })).expect("a request");
        let mut answer = served.dispatch_request(request);
        assert!(answer.as_mut().poll(&mut Context::from_waker(Waker::noop())).is_ready(), "nothing is waited for");
        heard.lock().expect("nobody panicked").expect("the handler was called")
    }

    #[test]
    fn a_stream_that_was_broken_off_does_not_look_finished() {
        assert_eq!(count_messages_and_see_clean_end(None, true), (1, true));
        assert_eq!(count_messages_and_see_clean_end(Some(Status::cancelled("reset")), false), (1, false));
        assert_eq!(count_messages_and_see_clean_end(None, false), (1, false), "reset without an error");
    }
}
