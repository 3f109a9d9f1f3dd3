//! One request to a bucket: signing, retries, and error messages.
//!
//! The credentials are read for each request, so that they can be replaced while the node runs. No message holds a
//! signed URL.

use std::{io, sync::Arc, time::Duration};

use base64::{Engine as _, prelude::BASE64_STANDARD};
use bytes::{Bytes, BytesMut};
use md5::{Digest, Md5};
use quick_xml::events::Event;
use reqwest::{Client, Url, header::HeaderMap};
use rusty_s3::Method;
use strongroom_i18n::text_file;
use strongroom_net::web;
use strongroom_types::{ArchiveSettings, Clock, Message, Refusal, msg};
use zeroize::Zeroizing;

use super::elements::Elements;
use crate::targets::{
    interface::{Object, SILENCE_MAX},
    refusals::{cold_storage_refusal, wrong_state_refusal},
    silence::{Progress, with_stall_timeout},
};

const CONNECT_TIMEOUT: Duration = Duration::from_secs(10);
const PIECE_BYTES: usize = 64 << 10;
/// The backoff before each retry.
const PAUSES: [Duration; 3] = [Duration::from_millis(200), Duration::from_secs(1), Duration::from_secs(4)];
const SIGNED_SECONDS: u64 = 900;
/// Locks are times, so the two clocks have to agree.
pub(super) const SKEW_SECONDS_MAX: u64 = 300;
/// Enough for a listing of 1,000 long names.
const ANSWER_BYTES_MAX: usize = 4 << 20;

pub(super) struct Endpoint {
    client: Client,
    /// Ends with a slash.
    bucket: Url,
    /// The prefix of every key: empty, or ending with a slash.
    prefix: String,
    settings: ArchiveSettings,
    pub(super) clock: Arc<dyn Clock>,
}

pub(super) struct Request {
    method: Method,
    /// Empty for the bucket itself.
    name: String,
    query: Vec<(&'static str, String)>,
    headers: Vec<(&'static str, String)>,
    body: Bytes,
    expected_bytes: usize,
}

pub(super) struct Answer {
    pub(super) status: u16,
    headers: HeaderMap,
    pub(super) body: BytesMut,
}

impl Request {
    pub(super) fn new(method: Method, name: &str) -> Self {
        Self {
            method,
            name: name.to_owned(),
            query: Vec::new(),
            headers: Vec::new(),
            body: Bytes::new(),
            expected_bytes: 0,
        }
    }

    pub(super) fn for_object(method: Method, object: &Object) -> Self {
        let request = Self::new(method, &object.name);
        if object.version.is_empty() { request } else { request.with_query("versionId", &object.version) }
    }

    pub(super) fn with_query(mut self, name: &'static str, value: impl Into<String>) -> Self {
        self.query.push((name, value.into()));
        self.query.sort();
        self
    }

    pub(super) fn with_header(mut self, name: &'static str, value: impl Into<String>) -> Self {
        self.headers.push((name, value.into()));
        self.headers.sort();
        self
    }

    pub(super) async fn with_body(self, body: Bytes) -> Self {
        let hashed = body.clone();
        let digest = tokio::task::spawn_blocking(move || Md5::digest(&hashed)).await.unwrap_or_default();
        Self { body, ..self }.with_header("content-md5", BASE64_STANDARD.encode(digest))
    }

    pub(super) fn with_expected_bytes(self, expected_bytes: usize) -> Self {
        Self { expected_bytes, ..self }
    }
}

impl Endpoint {
    /// The address is `HOST/BUCKET/PREFIX`, or `BUCKET.HOST#PREFIX`.
    pub(super) async fn open(settings: &ArchiveSettings, clock: Arc<dyn Clock>) -> Result<Self, Refusal> {
        let mut bucket = Url::parse(&settings.place).map_err(|_| Refusal::invalid(msg!("archive-place-invalid")))?;
        let folders =
            |path: &str| Vec::from_iter(path.split('/').filter(|part| !part.is_empty()).map(|part| format!("{part}/")));
        let mut parts = folders(bucket.path()).into_iter();
        let marked = folders(bucket.fragment().unwrap_or_default());
        bucket.set_path(&parts.next().unwrap_or_default());
        bucket.set_fragment(None);
        let prefix: String = parts.chain(marked).collect();
        if prefix.split('/').any(|part| part == "." || part == "..")
            || !prefix.bytes().all(|byte| byte.is_ascii_alphanumeric() || b"-_./".contains(&byte))
        {
            return Err(Refusal::invalid(msg!("archive-place-invalid")));
        }
        let client = web::client_builder_for_url(&bucket).await.map_err(|error| unreachable_refusal(&*error))?;
        let client = client.connect_timeout(CONNECT_TIMEOUT).build().map_err(|error| unreachable_refusal(&error))?;
        Ok(Self { client, bucket, prefix, settings: settings.clone(), clock })
    }

    pub(super) const fn retention_ms(&self) -> Option<i64> {
        self.settings.bucket_retention_ms
    }

    pub(super) fn key_for_name(&self, name: &str) -> String {
        format!("{}{name}", self.prefix)
    }

    pub(super) fn name_from_key<'a>(&self, key: &'a str) -> Option<&'a str> {
        key.strip_prefix(&self.prefix)
    }

    /// Sends a request with retries. Returns the first response that is not a transient error, or else the last.
    pub(super) async fn send_with_retries(&self, request: Request) -> Result<Answer, Refusal> {
        for pause in PAUSES {
            match self.send_once_with_timeout(&request, self.signed_url(&request)?).await {
                Ok(answer) if !answer.is_transient_error() => return self.check_clock_skew(answer),
                Ok(_) | Err(_) => tokio::time::sleep(pause).await,
            }
        }
        self.check_clock_skew(self.send_once_with_timeout(&request, self.signed_url(&request)?).await?)
    }

    async fn send_once_with_timeout(&self, request: &Request, url: Url) -> Result<Answer, Refusal> {
        let answer = with_stall_timeout(SILENCE_MAX, self.send_once(request, url)).await;
        answer.ok_or_else(|| unreachable_refusal(&io::Error::from(io::ErrorKind::TimedOut)))?
    }

    async fn send_once(&self, request: &Request, url: Url) -> Result<Answer, Refusal> {
        let method = request.method.to_str().parse().expect("a method has a name");
        let mut sending = self.client.request(method, url);
        if matches!(request.method, Method::Put | Method::Post) {
            sending =
                sending.header("content-length", request.body.len()).body(body_with_progress(request.body.clone()));
        }
        for (name, value) in &request.headers {
            sending = sending.header(*name, value);
        }
        let broken = |error: reqwest::Error| unreachable_refusal(&error.without_url());
        let mut response = sending.send().await.map_err(broken)?;
        // The spare capacity saves a copy when a chunk is cut into shards.
        let mut body = BytesMut::with_capacity(request.expected_bytes + 4096);
        while let Some(piece) = response.chunk().await.map_err(broken)? {
            if body.len() + piece.len() > request.expected_bytes.max(ANSWER_BYTES_MAX) {
                return Err(unexpected_answer_refusal());
            }
            body.extend_from_slice(&piece);
            Progress::current().note();
        }
        let answer = Answer { status: response.status().as_u16(), headers: response.headers().clone(), body };
        // The completion of an upload can fail after its status was sent.
        let has_failed =
            matches!(request.method, Method::Post) && answer.status == 200 && !answer.error_code().is_empty();
        Ok(if has_failed { Answer { status: 500, ..answer } } else { answer })
    }

    fn signed_url(&self, request: &Request) -> Result<Url, Refusal> {
        let path = &self.settings.credentials;
        let unusable = |why| {
            wrong_state_refusal(
                msg!("archive-credentials-unreadable", path, error = why),
                msg!("hint-archive-credentials-file"),
            )
        };
        let file = Zeroizing::new(text_file::read(path).map_err(|error| unusable(Message::from_error(&error)))?);
        let value = |name: &str| {
            let mut lines = file.lines().filter_map(|line| line.split_once('='));
            let mut values =
                lines.by_ref().filter(|(key, _)| key.trim().eq_ignore_ascii_case(name)).map(|(_, value)| value.trim());
            // A file with several profiles is refused, rather than one of them guessed.
            let first = values.next()?;
            if values.next().is_none() { Some(first) } else { None }
        };
        let (Some(key), Some(secret)) = (value("aws_access_key_id"), value("aws_secret_access_key")) else {
            return Err(unusable(msg!("archive-credentials-incomplete")));
        };
        let mut url = self.bucket.clone();
        match request.name.as_str() {
            "" => url.set_path(self.bucket.path().trim_end_matches('/')),
            name => url.set_path(&format!("{}{}", self.bucket.path(), self.key_for_name(name))),
        }
        let now = jiff::Timestamp::from_millisecond(self.clock.wall().0).unwrap_or_default();
        let [query, headers] =
            [&request.query, &request.headers].map(|pairs| pairs.iter().map(|(name, value)| (*name, value.as_str())));
        let token = value("aws_session_token");
        let region = &self.settings.region;
        Ok(rusty_s3::signing::sign(
            &now,
            request.method,
            url,
            key,
            secret,
            token,
            region,
            SIGNED_SECONDS,
            query,
            headers,
        ))
    }

    fn check_clock_skew(&self, answer: Answer) -> Result<Answer, Refusal> {
        match answer.parse_time_header("date").map(|theirs| theirs.as_second().abs_diff(self.clock.wall().0 / 1000)) {
            Some(seconds) if seconds > SKEW_SECONDS_MAX => {
                Err(wrong_state_refusal(msg!("archive-clock-skewed", seconds), msg!("hint-archive-set-clocks")))
            }
            Some(_) | None => Ok(answer),
        }
    }
}

impl Answer {
    pub(super) fn header(&self, name: &str) -> Option<String> {
        Some(self.headers.get(name)?.to_str().ok()?.to_owned())
    }

    pub(super) fn parse_time_header(&self, header: &str) -> Option<jiff::Timestamp> {
        jiff::fmt::rfc2822::DateTimeParser::new().parse_timestamp(self.header(header)?).ok()
    }

    pub(super) fn parse_xml(&self) -> Result<Elements, Refusal> {
        let text = str::from_utf8(&self.body).map_err(|_| unexpected_answer_refusal())?;
        match quick_xml::de::from_str(text.trim_start()) {
            Ok(elements) if has_s3_root_element(text) => Ok(elements),
            _ => Err(unexpected_answer_refusal()),
        }
    }

    /// The S3 error code; empty if there is none.
    pub(super) fn error_code(&self) -> String {
        self.parse_xml().unwrap_or_default().code
    }

    pub(super) fn is_missing(&self) -> bool {
        self.status == 404 && ["", "NoSuchKey", "NoSuchVersion"].contains(&self.error_code().as_str())
    }

    fn is_transient_error(&self) -> bool {
        [408, 429, 500, 502, 503, 504].contains(&self.status)
            || (self.status == 400 && self.error_code() == "RequestTimeout")
    }

    /// The answer, unless it is an error.
    pub(super) fn require_success(self) -> Result<Self, Refusal> {
        if (200..300).contains(&self.status) {
            return Ok(self);
        }
        let Elements { code, message, .. } = self.parse_xml().unwrap_or_default();
        let said = Message::quoted(format!("{} {code} {message}", self.status).trim_end()).shortened(200);
        let (cause, remedy) = match (self.status, code.as_str()) {
            _ if self.status == 507 || code.contains("Quota") => (msg!("archive-full"), msg!("hint-archive-make-room")),
            (_, "NoSuchBucket") => (msg!("archive-bucket-missing"), msg!("hint-archive-create-locked-bucket")),
            (_, "InvalidObjectState") => return Err(cold_storage_refusal()),
            (_, "SecondLevelDomainForbidden" | "PathStyleDomainForbidden" | "VirtualHostDomainRequired") => {
                (msg!("archive-request-refused"), msg!("hint-archive-bucket-in-host"))
            }
            (401 | 403, _) => (msg!("archive-access-denied"), msg!("hint-archive-check-rights")),
            (429 | 503, _) => (msg!("archive-throttled"), msg!("hint-archive-lower-rate")),
            _ => (msg!("archive-request-refused"), msg!("hint-archive-check-address")),
        };
        Err(wrong_state_refusal(cause.with_cause(said), remedy))
    }
}

/// A proxy's page would otherwise pass for an empty listing. Servers may leave out the declaration and the namespace.
fn has_s3_root_element(text: &str) -> bool {
    let mut reader = quick_xml::Reader::from_str(text);
    loop {
        match reader.read_event() {
            Ok(Event::Start(root) | Event::Empty(root)) => {
                let endings = ["Result", "Output", "Error", "ObjectLockConfiguration"];
                return endings.iter().any(|ending| root.local_name().as_ref().ends_with(ending));
            }
            Ok(Event::Eof) | Err(_) => return false,
            Ok(_) => {}
        }
    }
}

pub(super) fn unexpected_answer_refusal() -> Refusal {
    wrong_state_refusal(msg!("archive-answer-unexpected"), msg!("hint-archive-check-address"))
}

/// A body that notes progress whenever the connection takes a piece.
fn body_with_progress(body: Bytes) -> reqwest::Body {
    if body.len() <= PIECE_BYTES {
        return body.into();
    }
    let progress = Progress::current();
    let pieces = (0..body.len()).step_by(PIECE_BYTES).map(move |start| {
        progress.note();
        io::Result::Ok(http_body::Frame::data(body.slice(start..body.len().min(start + PIECE_BYTES))))
    });
    reqwest::Body::wrap(http_body_util::StreamBody::new(futures::stream::iter(pieces)))
}

fn unreachable_refusal(error: &(dyn std::error::Error + 'static)) -> Refusal {
    wrong_state_refusal(
        msg!("archive-unreachable", error = Message::from_error(error)),
        msg!("hint-archive-check-address"),
    )
}
