//! The client calls as HTTP and JSON, by the Connect protocol, on the port of gRPC.
//!
//! Each request is translated by its descriptors and passed to the gRPC router with the same identity. So no handler,
//! rule or limit knows of it, and there is no second way in.

mod api;
mod calls;
mod error;
mod footage;
mod headers;
mod hex_ids;
mod openapi;
mod page;

use std::{sync::Arc, time::Duration};

use axum::{
    body::Body,
    extract::{Request, State},
    http::{Method, StatusCode, Version, header, request::Parts},
    middleware::Next,
    response::{IntoResponse as _, Response},
};
use futures::{StreamExt as _, stream};
use http_body::Body as _;
use strongroom_types::msg;
use tokio::sync::Mutex;
use tonic::Code;

use api::Pieces;
use error::Error;
use headers::{JSON, header_text};

pub(crate) use api::JsonApi;
pub(crate) use openapi::client_service_descriptors;

/// After an early answer, the rest of a body is discarded until it is silent for this long.
const DISCARD_SILENCE_MAX: Duration = Duration::from_secs(30);

/// Passes gRPC on, and answers everything else.
pub(crate) async fn serve_or_pass_to_grpc(State(api): State<JsonApi>, request: Request, next: Next) -> Response {
    let kind = header_text(request.headers(), header::CONTENT_TYPE);
    if request.version() == Version::HTTP_2 && kind.starts_with("application/grpc") && !kind.contains("grpc-web") {
        return crate::calls::run_within_share(State(api.edge.calls), request, next).await;
    }
    // A stream's refusal comes inside a successful answer.
    let is_stream = kind.starts_with("application/connect+") || request.method() == Method::PUT;
    let (head, body) = request.into_parts();
    let rest = Arc::new(Mutex::new(body_stream_detecting_cutoff(&head, body).fuse()));
    let mut lent = Arc::clone(&rest).lock_owned().await;
    let body = stream::poll_fn(move |context| lent.poll_next_unpin(context)).boxed();
    let place = match api.edge.calls.take_place(&head.extensions) {
        Ok(place) => Arc::new(place),
        Err(refused) => return with_nosniff(Error::from(refused).into_localized_response(&head.headers)),
    };
    let answer = Box::pin(api.dispatch_request(&head, body)).await;
    // Java reads no answer before it has sent everything, and hangs if the stream is reset. So the rest is read away,
    // once the handler has let go of the body. That is outside the memory budget, and the call keeps its place meanwhile.
    if answer.is_err() || is_stream {
        let streams = Arc::clone(&api.edge.streams);
        let place = Arc::clone(&place);
        let discarding = tokio::spawn(async move {
            let _place = place;
            let discard = async {
                let mut rest = rest.lock().await;
                while let Ok(Some(Ok(_))) = tokio::time::timeout(DISCARD_SILENCE_MAX, rest.next()).await {}
            };
            tokio::select! { () = discard => {}, () = streams.wait_for_stop_signal() => {} }
        });
        // Over HTTP/2, curl stops sending when a success arrives, and then waits for the stream to end.
        if answer.is_ok() && head.method == Method::PUT {
            let _ = discarding.await;
        }
    }
    let response = answer.unwrap_or_else(|error| error.into_localized_response(&head.headers));
    crate::calls::hold_until_sent(with_nosniff(response), place)
}

fn with_nosniff(mut response: Response) -> Response {
    response.headers_mut().insert(header::X_CONTENT_TYPE_OPTIONS, "nosniff".parse().expect("a header's value"));
    response
}

impl JsonApi {
    async fn dispatch_request(&self, head: &Parts, body: Pieces) -> Result<Response, Error> {
        if !["", "identity"].contains(&header_text(&head.headers, header::CONTENT_ENCODING)) {
            return Err(Error::invalid_request(StatusCode::UNSUPPORTED_MEDIA_TYPE, msg!("http-body-compressed")));
        }
        let only = |method: Method| match head.method == method {
            true => Ok(()),
            false => Err(Error::invalid_request(
                StatusCode::METHOD_NOT_ALLOWED,
                msg!("http-method-wrong", method = method.as_str()),
            )
            .with_header(header::ALLOW, method.as_str())),
        };
        let page = |kind: &'static str, text: &'static str| ([(header::CONTENT_TYPE, kind)], text).into_response();
        match head.uri.path().split('/').skip(1).collect::<Vec<_>>()[..] {
            [""] => only(Method::GET).map(|()| page("text/html; charset=utf-8", &page::PAGE)),
            ["openapi.json"] => only(Method::GET).map(|()| page(JSON, &openapi::DOCUMENT)),
            ["uploads", item] => {
                only(Method::PUT)?;
                footage::handle_upload_put(self, head, item, body).await
            }
            ["sessions", session, "items", item] => {
                only(Method::GET)?;
                footage::handle_footage_get(self, head, session, item).await
            }
            [service, method] if service.starts_with("strongroom.") => {
                only(Method::POST)?;
                calls::handle_call(self, head, (service, method), body).await
            }
            _ => Err(Error::invalid_request(StatusCode::NOT_FOUND, msg!("http-path-unknown"))),
        }
    }
}

/// The pieces of a body. HTTP/2 can break one off without an error, and that must not look like its end.
fn body_stream_detecting_cutoff(head: &Parts, body: Body) -> Pieces {
    let can_end_silently = head.version == Version::HTTP_2;
    let broken = |error: &dyn std::fmt::Display| {
        strongroom_proto::status::non_refusal_status(
            Code::Aborted,
            &msg!("call-body-interrupted", error = error.to_string()),
        )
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
