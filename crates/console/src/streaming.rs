//! Shared by the player and the downloads: the session that a request names, and ranges of an original's bytes.

use std::ops::Range;
use std::sync::Arc;

use aws_lc_rs::digest::{Context, SHA256};
use axum::body::Body;
use futures::{StreamExt as _, stream};
use http::{StatusCode, header};
use strongroom_client::ClientError;
use strongroom_proto::convert;
use strongroom_types::{SessionId, msg};

use crate::page_request::PageRequest;
use crate::reply::{Reply, Stop};
use crate::viewings::{Purpose, Viewing};

/// Sessions of one person at one console.
const OPEN_MAX: usize = 32;

/// Asked before a session begins, because that spends a use of the grant.
pub(crate) fn check_open_session_limit(v: &PageRequest) -> Result<(), Stop> {
    if v.console.viewings.for_person(&v.me.name).len() < OPEN_MAX {
        return Ok(());
    }
    Err(v.invalid_input_error(v.translate("streaming-too-many")))
}

/// The session that the path names, if it is open and this person's.
pub(crate) fn require_open_viewing(v: &PageRequest, purpose: Purpose) -> Result<Arc<Viewing>, Stop> {
    let session: SessionId = v.parse_param("session")?;
    let found = v
        .console
        .viewings
        .for_person(&v.me.name)
        .into_iter()
        .find(|one| one.session == session && one.purpose == purpose);
    found.ok_or_else(|| v.invalid_input_error(v.translate("streaming-ended")))
}

/// A range of the item at `index`. A refusal is known before the answer begins. Where the range is the whole original, its
/// last piece is sent only if SHA-256 of all is what was sealed: a browser never finishes such a file with wrong bytes.
pub(crate) async fn read_range_as_body(
    v: &PageRequest,
    viewing: Arc<Viewing>,
    index: usize,
    range: Range<u64>,
) -> Result<Body, Stop> {
    let item = convert::parse_fixed_bytes("item_id", &viewing.items[index].item_id)?;
    let mut reading = Box::new(v.client.range_reader(viewing.session, item, range.clone()));
    let first = reading.next().await?.unwrap_or_default();
    let rest = stream::try_unfold(reading, |mut reading| async move {
        Ok::<_, ClientError>(reading.next().await?.map(|piece| (piece, reading)))
    });
    let mut digest = (range == (0..viewing.items[index].size_bytes)).then(|| Context::new(&SHA256));
    // A player at the masking desk saves nothing.
    let mut at = range.start;
    let is_saved = v.header("sec-fetch-dest") != "video";
    let mut checked = move |piece: bytes::Bytes| {
        let granted = &viewing.items[index];
        at += piece.len() as u64;
        digest.iter_mut().for_each(|digest| digest.update(&piece));
        if at == granted.size_bytes {
            if digest.take().is_some_and(|digest| digest.finish().as_ref() != granted.sha256) {
                tracing::error!(item_id = %item, "a node sent other bytes than were sealed");
                return Err(ClientError::Protocol { detail: msg!("stream-digest-mismatch") });
            }
            viewing.lock_sent_items().extend(is_saved.then_some(index));
        }
        Ok(piece)
    };
    let first = checked(first)?;
    Ok(Body::from_stream(stream::iter([Ok(first)]).chain(rest.map(move |piece| checked(piece?)))))
}

/// The bytes that the header `Range` asks for; all without it.
pub(crate) fn parse_range_header(v: &PageRequest, size_bytes: u64) -> Result<Range<u64>, Stop> {
    let asked = Some(v.header("range")).filter(|asked| !asked.is_empty());
    strongroom_net::web::parse_range(asked, size_bytes).ok_or_else(|| {
        let all = format!("bytes */{size_bytes}");
        Stop::Shown(Reply::raw(StatusCode::RANGE_NOT_SATISFIABLE, &[(header::CONTENT_RANGE, &all)], Body::empty()))
    })
}

/// Makes `reply` say which bytes of the original it has. Who asked for a range gets 206: Chromium takes 200 for "cannot seek".
pub(crate) fn with_content_range(
    v: &PageRequest,
    mut reply: Reply,
    (size_bytes, version): (u64, &str),
    range: &Range<u64>,
) -> Reply {
    if let Reply::Raw(response) = &mut reply {
        let mut headers = vec![
            (header::ACCEPT_RANGES, "bytes".to_owned()),
            (header::CONTENT_LENGTH, (range.end - range.start).to_string()),
            // Without it a browser begins a broken download again.
            (header::ETAG, format!("\"{version}\"")),
        ];
        if !v.header("range").is_empty() {
            *response.status_mut() = StatusCode::PARTIAL_CONTENT;
            headers.push((header::CONTENT_RANGE, format!("bytes {}-{}/{}", range.start, range.end - 1, size_bytes)));
        }
        for (name, value) in headers {
            response.headers_mut().insert(name, value.parse().expect("digits and letters are a header's value"));
        }
    }
    reply
}
