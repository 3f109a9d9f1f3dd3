//! Serves one item to a media player on this machine: one address on loopback with a secret in it, range by range as the
//! player asks. Nothing is saved here, and players are told not to keep anything.

use std::fs::File;
use std::net::Ipv4Addr;
use std::ops::Range;
use std::os::unix::fs::FileExt as _;
use std::sync::Arc;
use std::time::Duration;

use axum::body::Body;
use axum::extract::{Request, State};
use axum::http::{HeaderMap, HeaderValue, Method, Response, StatusCode, header};
use axum::middleware::Next;
use axum::response::IntoResponse as _;
use base64::{Engine as _, engine::general_purpose::STANDARD};
use bytes::Bytes;
use futures::{StreamExt as _, TryStreamExt as _, stream};
use strongroom_client::report::Reporter;
use strongroom_client::{Client, ClientError, Failure};
use strongroom_files::at_rest::Key;
use strongroom_proto::access::GrantedItem;
use strongroom_types::{ItemId, SessionId, argument, msg, with_causes};
use tokio::net::TcpListener;

use crate::media;

/// A local file is read in such pieces. ffmpeg drops the rest of an answer when it seeks, so they are small.
const PIECE_BYTES: u64 = 256 << 10;

/// The server for one item of a session.
pub struct Server {
    address: String,
    port: u16,
    listener: TcpListener,
    app: axum::Router,
}

impl Server {
    /// Listens on a free port. `reporter` hears why a player gets no more.
    pub async fn bind(
        client: Client,
        session: SessionId,
        item: ItemId,
        granted: &GrantedItem,
        reporter: Arc<dyn Reporter>,
    ) -> Result<Self, Failure> {
        let size_bytes = granted.size_bytes;
        let media_type = media::content_type(&granted.file_name);
        Self::bind_loopback(Shown {
            origin: Origin::Cluster(Box::new(client), session, item),
            size_bytes,
            media_type,
            reporter,
        })
        .await
    }

    /// The same for a file on this machine, which may be encrypted.
    pub(crate) async fn bind_local(file: Arc<LocalFile>, reporter: Arc<dyn Reporter>) -> Result<Self, Failure> {
        let size_bytes = file.size_bytes;
        let media_type = media::content_type("");
        Self::bind_loopback(Shown { origin: Origin::Local(file), size_bytes, media_type, reporter }).await
    }

    async fn bind_loopback(shown: Shown) -> Result<Self, Failure> {
        let path = format!("/{}", hex::encode(rand::random::<[u8; 16]>()));
        let app = axum::Router::new().route(&path, axum::routing::get(serve_range)).with_state(Arc::new(shown));
        let bound = |error| Failure::from_operation_and_cause(msg!("player-listen-failed"), with_causes!(error));
        let listener = TcpListener::bind((Ipv4Addr::LOCALHOST, 0)).await.map_err(bound)?;
        let local = listener.local_addr().map_err(bound)?;
        Ok(Self { address: format!("http://{local}{path}"), port: local.port(), listener, app })
    }

    /// Makes it answer only as a proxy with a password, and returns the value of `http_proxy` for that. Other users of this
    /// machine can read a program's arguments, and not its environment.
    pub(crate) fn enable_proxy_password(&mut self) -> String {
        let secret = hex::encode(rand::random::<[u8; 16]>());
        let wanted = blake3::hash(format!("Basic {}", STANDARD.encode(format!("p:{secret}"))).as_bytes());
        let check = move |request: Request, next: Next| async move {
            if request
                .headers()
                .get(header::PROXY_AUTHORIZATION)
                .is_some_and(|given| blake3::hash(given.as_bytes()) == wanted)
            {
                return next.run(request).await;
            }
            (StatusCode::PROXY_AUTHENTICATION_REQUIRED, [(header::PROXY_AUTHENTICATE, "Basic realm=\"view\"")])
                .into_response()
        };
        self.app = std::mem::take(&mut self.app).layer(axum::middleware::from_fn(check));
        self.address.rsplit_once('/').unwrap_or_default().0.replacen("//", &format!("//p:{secret}@"), 1)
    }

    /// The URL to open in a player.
    pub fn url(&self) -> &str {
        &self.address
    }

    pub(crate) const fn port(&self) -> u16 {
        self.port
    }

    /// Serves until it is dropped. A paused player keeps its connection for as long as it likes.
    pub async fn run(self) {
        strongroom_net::web::serve_router(self.listener, self.app, Duration::MAX).await
    }
}

/// An original on this machine, such as a copy in a station's spool.
pub struct LocalFile {
    pub file: File,
    /// None for a plain file.
    pub key: Option<Key>,
    pub size_bytes: u64,
}

impl LocalFile {
    /// Up to `length_max` plain bytes from this offset on.
    pub(crate) async fn read_plain_bytes(
        self: Arc<Self>,
        offset_bytes: u64,
        length_max: u64,
    ) -> std::io::Result<Vec<u8>> {
        let length = length_max.min(self.size_bytes.saturating_sub(offset_bytes));
        let mut piece = vec![0; usize::try_from(length).map_err(std::io::Error::other)?];
        let read = move || {
            self.file.read_exact_at(&mut piece, offset_bytes)?;
            self.key.iter().for_each(|key| key.apply_keystream(offset_bytes, &mut piece));
            Ok(piece)
        };
        tokio::task::spawn_blocking(read).await?
    }
}

enum Origin {
    Cluster(Box<Client>, SessionId, ItemId),
    Local(Arc<LocalFile>),
}

/// The item that the server serves.
struct Shown {
    origin: Origin,
    size_bytes: u64,
    media_type: &'static str,
    reporter: Arc<dyn Reporter>,
}

impl Shown {
    /// A range as the player takes it. Whether there is footage at all is known before it is answered.
    async fn range_body(self: &Arc<Self>, range: Range<u64>) -> Result<Body, ClientError> {
        let mut reading = match &self.origin {
            Origin::Cluster(client, session, item) => client.range_reader(*session, *item, range),
            Origin::Local(file) => return Ok(self.local_range_body(Arc::clone(file), range)),
        };
        let first = reading.next().await.inspect_err(|error| self.report_failure(error))?;
        let rest = stream::try_unfold(reading, |mut reading| async move {
            Ok::<_, ClientError>(reading.next().await?.map(|piece: Bytes| (piece, reading)))
        });
        let shown = Arc::clone(self);
        let pieces = stream::iter(first.map(Ok)).chain(rest).inspect_err(move |error| shown.report_failure(error));
        Ok(Body::from_stream(pieces))
    }

    fn local_range_body(&self, file: Arc<LocalFile>, range: Range<u64>) -> Body {
        let end = range.end;
        let reporter = Arc::clone(&self.reporter);
        let starts =
            stream::iter((0..).map(move |index| range.start + index * PIECE_BYTES).take_while(move |at| *at < end));
        let pieces = starts.then(move |at| Arc::clone(&file).read_plain_bytes(at, PIECE_BYTES.min(end - at)));
        Body::from_stream(pieces.inspect_err(move |error| reporter.note(&error.to_string())))
    }

    /// A player only sees that it ended.
    fn report_failure(&self, error: &ClientError) {
        let why = self.reporter.lang().render(&argument!(error));
        self.reporter
            .note(&self.reporter.lang().join_with_colon(self.reporter.render(&msg!("playback-interrupted")), why));
    }
}

async fn serve_range(State(shown): State<Arc<Shown>>, method: Method, headers: HeaderMap) -> Response<Body> {
    let asked = headers.get(header::RANGE).and_then(|value| value.to_str().ok());
    // Other units than bytes are as if nothing had been asked.
    let asked = asked.filter(|asked| asked.starts_with("bytes="));
    let Some(range) = strongroom_net::web::parse_range(asked, shown.size_bytes) else {
        return range_error_response(StatusCode::RANGE_NOT_SATISFIABLE, shown.size_bytes);
    };
    let length = range.end - range.start;
    let body = if method == Method::HEAD {
        Body::empty()
    } else {
        match shown.range_body(range.clone()).await {
            Ok(body) => body,
            Err(_) => return range_error_response(StatusCode::BAD_GATEWAY, shown.size_bytes),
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

fn range_error_response(code: StatusCode, size_bytes: u64) -> Response<Body> {
    let mut response = Response::new(Body::empty());
    *response.status_mut() = code;
    let text = format!("bytes */{size_bytes}");
    response.headers_mut().insert(header::CONTENT_RANGE, text.parse().expect("digits are a header's value"));
    response
}
