//! The client calls as HTTP and JSON, by the Connect protocol, on the port of gRPC.
//!
//! Each request is translated by its descriptors and passed to the gRPC router with the same identity. So no handler,
//! rule or limit knows of it, and there is no second way in.

mod calls;
mod error;
mod footage;
mod hex_ids;
mod openapi;
mod page;

use std::{
    sync::{Arc, LazyLock},
    time::Duration,
};

use axum::{
    Router,
    body::Body,
    extract::{Request, State},
    http::{HeaderMap, Method, StatusCode, Version, header, request::Parts},
    middleware::Next,
    response::{IntoResponse as _, Response},
};
use bytes::Bytes;
use futures::{Stream, StreamExt as _, stream};
use http_body::Body as _;
use prost_reflect::{DescriptorPool, ServiceDescriptor};
use strongroom_net::listen::identity_of;
use strongroom_proto::{COMMENTED_DESCRIPTORS, rpc};
use strongroom_types::msg;
use tokio::sync::{Mutex, Semaphore};
use tonic::{Code, Status, Streaming};
use tower::ServiceExt as _;

use crate::{budget::Claim, edge::Edge};
use error::Error;

pub(crate) static DESCRIPTORS: LazyLock<DescriptorPool> =
    LazyLock::new(|| DescriptorPool::decode(COMMENTED_DESCRIPTORS).expect("the build wrote them"));

const JSON: &str = "application/json";
/// After an early answer, the rest of a body is discarded until it is silent for this long.
const DISCARD_SILENCE_MAX: Duration = Duration::from_secs(30);
/// So many bodies are discarded at once. Callers who were refused get that too, outside the memory budget.
static DISCARDS: Semaphore = Semaphore::const_new(256);

type Pieces = stream::BoxStream<'static, Result<Bytes, Status>>;

#[derive(Clone)]
pub(crate) struct JsonApi {
    pub(crate) edge: Edge,
    /// The services behind their guard.
    pub(crate) grpc: Router,
}

/// Passes gRPC on, and answers everything else.
pub(crate) async fn serve(State(api): State<JsonApi>, request: Request, next: Next) -> Response {
    let kind = text(request.headers(), header::CONTENT_TYPE);
    if request.version() == Version::HTTP_2 && kind.starts_with("application/grpc") && !kind.contains("grpc-web") {
        return next.run(request).await;
    }
    // A stream's refusal comes inside a successful answer.
    let is_stream = kind.starts_with("application/connect+") || request.method() == Method::PUT;
    let (head, body) = request.into_parts();
    let rest = Arc::new(Mutex::new(pieces(&head, body).fuse()));
    let mut lent = Arc::clone(&rest).lock_owned().await;
    let answer =
        Box::pin(api.route(&head, stream::poll_fn(move |context| lent.poll_next_unpin(context)).boxed())).await;
    // Java reads no answer before it has sent everything, and hangs if the stream is reset. So the rest is read away,
    // once the handler has let go of the body.
    if answer.is_err() || is_stream {
        let streams = Arc::clone(&api.edge.streams);
        tokio::spawn(async move {
            let discard = async {
                let mut rest = rest.lock().await;
                let Ok(_permit) = DISCARDS.try_acquire() else { return };
                while let Ok(Some(Ok(_))) = tokio::time::timeout(DISCARD_SILENCE_MAX, rest.next()).await {}
            };
            tokio::select! { () = discard => {}, () = streams.stopped() => {} }
        });
    }
    let mut response = answer.unwrap_or_else(|error| error.response(&head.headers));
    response.headers_mut().insert(header::X_CONTENT_TYPE_OPTIONS, "nosniff".parse().expect("a header's value"));
    response
}

impl JsonApi {
    async fn route(&self, head: &Parts, body: Pieces) -> Result<Response, Error> {
        if !["", "identity"].contains(&text(&head.headers, header::CONTENT_ENCODING)) {
            return Err(Error::invalid(StatusCode::UNSUPPORTED_MEDIA_TYPE, msg!("http-body-compressed")));
        }
        let only = |method: Method| match head.method == method {
            true => Ok(()),
            false => {
                Err(Error::invalid(StatusCode::METHOD_NOT_ALLOWED, msg!("http-method-wrong", method = method.as_str()))
                    .with(header::ALLOW, method.as_str()))
            }
        };
        let page = |kind: &'static str, text: &'static str| ([(header::CONTENT_TYPE, kind)], text).into_response();
        match head.uri.path().split('/').skip(1).collect::<Vec<_>>()[..] {
            [""] => only(Method::GET).map(|()| page("text/html; charset=utf-8", &page::PAGE)),
            ["openapi.json"] => only(Method::GET).map(|()| page(JSON, &openapi::DOCUMENT)),
            ["uploads", item] => {
                only(Method::PUT)?;
                footage::upload(self, head, item, body).await
            }
            ["sessions", session, "items", item] => {
                only(Method::GET)?;
                footage::read(self, head, session, item).await
            }
            [service, method] if service.starts_with("strongroom.") => {
                only(Method::POST)?;
                calls::call(self, head, (service, method), body).await
            }
            _ => Err(Error::invalid(StatusCode::NOT_FOUND, msg!("http-path-unknown"))),
        }
    }

    /// Checks the caller as the guard does, before anything of the body is read.
    async fn admit(&self, head: &Parts) -> Result<Arc<Claim>, Status> {
        let caller = identity_of(&head.extensions)?;
        self.edge.admit(&caller).await?;
        Ok(self.edge.budget.call(caller.key))
    }

    /// Makes the gRPC call of this path with these encoded messages, as the caller of `head`.
    async fn call(
        &self,
        head: &Parts,
        path: &str,
        messages: impl Stream<Item = Result<Bytes, Status>> + Send + 'static,
    ) -> Result<Streaming<Bytes>, Status> {
        let mut request = rpc::local_request(path, messages)?;
        *request.extensions_mut() = head.extensions.clone();
        let ours = head.headers.iter().filter(|(name, _)| name.as_str().starts_with("strongroom-"));
        request.headers_mut().extend(ours.map(|(name, value)| (name.clone(), value.clone())));
        let Ok(response) = self.grpc.clone().oneshot(request).await;
        rpc::local_answers(response)
    }
}

/// The services of the client port.
fn services() -> impl Iterator<Item = ServiceDescriptor> {
    DESCRIPTORS.services().filter(|service| !service.full_name().starts_with("strongroom.peer."))
}

/// The pieces of a body. HTTP/2 can break one off without an error, and that must not look like its end.
fn pieces(head: &Parts, body: Body) -> Pieces {
    let can_end_silently = head.version == Version::HTTP_2;
    let broken = |error: &dyn std::fmt::Display| {
        strongroom_proto::status::failure(Code::Aborted, &msg!("call-body-interrupted", error = error.to_string()))
    };
    let next = move |mut body: axum::body::BodyDataStream| async move {
        match body.next().await {
            Some(Ok(piece)) => Ok(Some((piece, body))),
            Some(Err(error)) => Err(broken(&error)),
            None if can_end_silently && !body.is_end_stream() => Err(broken(&"reset")),
            None => Ok(None),
        }
    };
    stream::try_unfold(body.into_data_stream(), next).boxed()
}

/// A header's value; empty if it is absent or no text.
fn text(headers: &HeaderMap, name: header::HeaderName) -> &str {
    headers.get(name).and_then(|value| value.to_str().ok()).unwrap_or_default()
}
