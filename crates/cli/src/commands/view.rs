//! `strongroom view`: one item, shown to a player on this machine: of an approved request, or where the regulation
//! gives a standing view 常设查阅.
//!
//! It serves one address on loopback with a secret in it, range by range as the player asks, for as long as the
//! command runs: a player may be paused for hours and goes on, at another node where need be. Nothing is saved here, and
//! players are told not to keep anything.

use std::net::Ipv4Addr;
use std::ops::Range;
use std::sync::Arc;

use axum::body::Body;
use axum::extract::State;
use axum::http::{HeaderMap, HeaderValue, Method, Response, StatusCode, header};
use bytes::Bytes;
use clap::Args;
use futures::{StreamExt as _, TryStreamExt as _, stream};
use serde_json::json;
use strongroom_client::{Client, ClientError, Failure, media};
use strongroom_proto::access::BeginViewRequest;
use strongroom_types::{IdempotencyKey, ItemId, RequestId, SessionId};
use tokio::net::TcpListener;

use crate::output::Output;
use crate::session::{Globals, Usual};
use crate::shown::or_empty;
use crate::{clock, parse, signals};

/// What to view.
///
/// Examples: strongroom --as archivist view REQ-1 ITEM; under a standing view, strongroom --as unit-head view ITEM --reason 日常检查
#[derive(Debug, Args)]
#[command(allow_missing_positional = true)]
pub(crate) struct View {
    /// Such as REQ-1; without it, the view is one that the profile gives without a request
    request: Option<RequestId>,
    /// The item
    item: ItemId,
    /// Why, where there is no request
    #[arg(long, value_name = "TEXT", required_unless_present = "request", conflicts_with = "request")]
    reason: Option<String>,
    /// Field of the register that whoever shows it fills in; say it again for each
    #[arg(long = "field", value_parser = parse::pair, value_name = "NAME=VALUE", requires = "request")]
    fields: Vec<(String, String)>,
}

/// What the one address shows.
struct Shown {
    client: Client,
    session: SessionId,
    item: ItemId,
    size_bytes: u64,
    media_type: &'static str,
    output: Output,
}

impl View {
    /// Does it, until Ctrl-C.
    pub(crate) async fn run(self, globals: &Globals) -> Result<(), Failure> {
        let output = globals.output();
        let client = globals.client(if self.request.is_some() { Usual::Archivist } else { Usual::UnitHead })?;
        let system = clock::system()?;
        let key: IdempotencyKey = hex::encode(system.draw::<16>()).parse().expect("hexadecimal digits are a name");
        let request = BeginViewRequest {
            idempotency_key: key.to_string(),
            request_id: or_empty(self.request),
            item_id: self.item.into(),
            reason: self.reason.unwrap_or_default(),
            registered: parse::once(self.fields)?.into_iter().collect(),
        };
        let begun = client.ask(request).await?;
        let session = SessionId::try_from(begun.session_id.as_ref())
            .map_err(|error| Failure::caused_by("could not read the session", &error))?;
        let granted = begun.item.ok_or_else(|| Failure::failed("the node granted no item"))?;
        let shown = Arc::new(Shown {
            client: client.clone(),
            session,
            item: self.item,
            size_bytes: granted.size_bytes,
            media_type: media::content_type(&granted.file_name),
            output,
        });
        let path = format!("/{}", hex::encode(system.draw::<16>()));
        let app = axum::Router::new().route(&path, axum::routing::get(serve)).with_state(shown);
        let bound = |error| Failure::caused_by("could not listen on loopback", &error);
        let listener = TcpListener::bind((Ipv4Addr::LOCALHOST, 0)).await.map_err(bound)?;
        let address = format!("http://{}{path}", listener.local_addr().map_err(bound)?);
        let json = json!({ "address": address, "session": session.to_string(), "record": begun.record_seq });
        output.show(&json, |page| page.line(&address))?;
        output.talk(output.pick("open it in a player; Ctrl-C ends the session", "请用播放器打开；按 Ctrl-C 结束会话"));
        tokio::select! {
            served = axum::serve(listener, app).into_future() => {
                served.map_err(|error| Failure::caused_by("could not serve the player", &error))?;
            }
            // A paused player keeps its connection for as long as it likes: nobody waits for it.
            () = signals::told_to_end() => {}
        }
        let end_key = format!("{key}-end").parse().expect("a name and a suffix are a name");
        client.end_session(&end_key, session, true).await?;
        Ok(())
    }
}

impl Shown {
    /// A range as the player takes it. Whether there is footage at all is known before it is answered.
    async fn read(self: &Arc<Self>, range: Range<u64>) -> Result<Body, ClientError> {
        let mut reading = self.client.read(self.session, self.item, range);
        let first = reading.next().await.inspect_err(|error| self.tell(error))?;
        let rest = stream::try_unfold(reading, |mut reading| async move {
            Ok::<_, ClientError>(reading.next().await?.map(|piece: Bytes| (piece, reading)))
        });
        let shown = Arc::clone(self);
        let pieces = stream::iter(first.map(Ok)).chain(rest).inspect_err(move |error| shown.tell(error));
        Ok(Body::from_stream(pieces))
    }

    /// A player only sees that it ended.
    fn tell(&self, error: &ClientError) {
        let why = self.output.lang.say(&error.to_string());
        self.output.talk(self.output.lang.pair(self.output.pick("the player gets no more", "播放中断"), why));
    }
}

async fn serve(State(shown): State<Arc<Shown>>, method: Method, headers: HeaderMap) -> Response<Body> {
    let asked = headers.get(header::RANGE).and_then(|value| value.to_str().ok());
    // Other units than bytes are as if nothing had been asked.
    let asked = asked.filter(|asked| asked.starts_with("bytes="));
    let Some(range) = media::range(asked, shown.size_bytes) else {
        return refuse(StatusCode::RANGE_NOT_SATISFIABLE, shown.size_bytes);
    };
    let length = range.end - range.start;
    let body = if method == Method::HEAD {
        Body::empty()
    } else {
        match shown.read(range.clone()).await {
            Ok(body) => body,
            Err(_) => return refuse(StatusCode::BAD_GATEWAY, shown.size_bytes),
        }
    };
    let mut response = Response::new(body);
    let headers = response.headers_mut();
    headers.insert(header::CONTENT_TYPE, HeaderValue::from_static(shown.media_type));
    headers.insert(header::CONTENT_LENGTH, length.into());
    headers.insert(header::ACCEPT_RANGES, HeaderValue::from_static("bytes"));
    headers.insert(header::CACHE_CONTROL, HeaderValue::from_static("no-store"));
    if asked.is_some() {
        let text = format!("bytes {}-{}/{}", range.start, range.end.saturating_sub(1), shown.size_bytes);
        headers.insert(header::CONTENT_RANGE, text.parse().expect("digits are a header's value"));
        *response.status_mut() = StatusCode::PARTIAL_CONTENT;
    }
    response
}

fn refuse(code: StatusCode, size_bytes: u64) -> Response<Body> {
    let mut response = Response::new(Body::empty());
    *response.status_mut() = code;
    let text = format!("bytes */{size_bytes}");
    response.headers_mut().insert(header::CONTENT_RANGE, text.parse().expect("digits are a header's value"));
    response
}
