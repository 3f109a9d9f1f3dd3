//! HTTP, for what is public and signed: checkpoints, tiles, cosignatures and time-stamps. The server authenticates nobody, so
//! nothing secret may go this way. Sizes, times and the number of connections are bounded.

mod client;
mod connections;
mod range;

use std::{error::Error, sync::Arc, time::Duration};

use axum::{Router, body::Body, extract::Request};
use bytes::Bytes;
use http::{Method, Response, StatusCode, header};
use http_body_util::{BodyExt, Limited};
use tokio::{net::TcpListener, sync::Semaphore, time::timeout};

pub use client::{WebError, client_builder_for_url, fetch_body, post_following_redirects, send_without_redirects};
pub use connections::{CONNECTION_TIME_MAX, refusing_router, serve_router};
pub use range::parse_range;

pub const TEXT: &str = "text/plain; charset=utf-8";

const BODY_BYTES_MAX: usize = 64 << 10;
/// Answers that are made at once. Strangers must not take the threads that ingest needs.
const ANSWERS_MAX: usize = 2;
const TIMEOUT: Duration = Duration::from_secs(10);

#[derive(Clone, Debug)]
pub struct Reply {
    pub status: u16,
    pub content_type: String,
    pub body: Bytes,
}

impl Reply {
    pub fn plain_text(status: u16, text: impl Into<Bytes>) -> Self {
        Self { status, content_type: TEXT.to_owned(), body: text.into() }
    }
}

/// A request to a server, with its path.
#[derive(Clone, Copy, Debug)]
pub enum WebRequest<'a> {
    Get(&'a str),
    Post(&'a str, &'a [u8]),
}

/// Answers requests. It may block.
pub type RequestHandler = Arc<dyn Fn(WebRequest<'_>) -> Reply + Send + Sync>;

type AnyError = Box<dyn Error + Send + Sync>;

/// Serves for ever. The connections end when this is dropped.
pub async fn serve(listener: TcpListener, answerer: RequestHandler) {
    let turns = Arc::new(Semaphore::new(ANSWERS_MAX));
    let router = Router::new().fallback(move |request| respond(request, Arc::clone(&answerer), Arc::clone(&turns)));
    serve_router(listener, router, CONNECTION_TIME_MAX).await
}

async fn respond(
    request: Request,
    answerer: RequestHandler,
    turns: Arc<Semaphore>,
) -> Result<Response<Body>, StatusCode> {
    let (head, body) = request.into_parts();
    let body = timeout(TIMEOUT, read_whole_body(body)).await.ok().and_then(Result::ok);
    let turn = turns.acquire_owned().await;
    let reply = tokio::task::spawn_blocking(move || {
        let _turn = turn;
        match (head.method, body) {
            (_, None) => Reply::plain_text(413, ""),
            (Method::GET | Method::HEAD, _) => answerer(WebRequest::Get(head.uri.path())),
            (Method::POST, Some(body)) => answerer(WebRequest::Post(head.uri.path(), &body)),
            _ => Reply::plain_text(405, ""),
        }
    });
    let reply = reply.await.unwrap_or_else(|_| Reply::plain_text(500, ""));
    Response::builder()
        .status(reply.status)
        .header(header::CONTENT_TYPE, reply.content_type)
        // Even a full tile changes when a cluster is restored from a backup.
        .header(header::CACHE_CONTROL, "no-cache")
        .body(Body::from(reply.body))
        .map_err(|_| StatusCode::INTERNAL_SERVER_ERROR)
}

async fn read_whole_body(body: impl hyper::body::Body<Error: Into<AnyError>>) -> Result<Bytes, AnyError> {
    Ok(Limited::new(body, BODY_BYTES_MAX).collect().await?.to_bytes())
}

#[cfg(test)]
mod tests {
    use tokio::net::TcpSocket;

    use super::*;

    #[tokio::test]
    async fn one_stranger_silences_no_server_and_a_long_answer_is_not_read() {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let address = listener.local_addr().unwrap();
        let twice = |asked: WebRequest<'_>| match asked {
            WebRequest::Post(_, body) => Reply::plain_text(200, body.repeat(2)),
            WebRequest::Get(_) => Reply::plain_text(404, ""),
        };
        tokio::spawn(serve(listener, Arc::new(twice)));
        let mut idle = Vec::new();
        for _ in 0..2 * connections::CONNECTIONS_MAX {
            let socket = TcpSocket::new_v4().unwrap();
            socket.bind(([127, 0, 0, 2], 0).into()).unwrap();
            idle.push(socket.connect(address).await.unwrap());
        }
        let url = format!("http://{address}");
        assert_eq!(post_following_redirects(&url, TEXT, b"a".into()).await.unwrap().body, "aa");
        assert!(post_following_redirects(&url, TEXT, vec![0; BODY_BYTES_MAX]).await.is_err());
    }
}
