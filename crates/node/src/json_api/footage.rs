//! `Upload` and `Read` with plain bytes, as `curl -T` sends and players fetch them.

use axum::{
    body::Body,
    http::{StatusCode, header, request::Parts},
    response::{IntoResponse as _, Response},
};
use base64::{Engine as _, engine::general_purpose::URL_SAFE_NO_PAD};
use bytes::Bytes;
use futures::{Stream, StreamExt as _, TryStreamExt as _, stream};
use prost::Message as _;
use strongroom_custody::item::ITEMS;
use strongroom_machine::error::internal_refusal;
use strongroom_net::web;
use strongroom_proto::{
    access::{ReadRequest, ReadResponse},
    convert,
    ingest::{UploadData, UploadHeader, UploadRequest, UploadResponse, upload_request, upload_response::Part},
    rpc::{self, Call as _},
};
use strongroom_types::{Cite, ItemId, Reason, Refusal, limits, msg};
use tokio::sync::oneshot;
use tonic::Status;

use super::{
    api::{JsonApi, Pieces},
    calls,
    error::Error,
    headers::header_text,
};
use crate::edge::report_refusal_as_status;

/// `PUT /uploads/{item}`. The body reaches to the end of the original, and begins where `Content-Range` says or at 0. What
/// the node has already is passed over, so a caller may always begin too early.
pub(super) async fn handle_upload_put(
    api: &JsonApi,
    head: &Parts,
    item: &str,
    body: Pieces,
) -> Result<Response, Error> {
    let item_id = parse_path_id("itemId", item)?;
    let (start, end) = match head.headers.contains_key(header::CONTENT_RANGE) {
        true => parse_final_content_range(header_text(&head.headers, header::CONTENT_RANGE))
            .ok_or_else(|| Error::invalid_request(StatusCode::BAD_REQUEST, msg!("http-content-range-invalid")))?,
        false => (0, header_text(&head.headers, header::CONTENT_LENGTH).parse().ok()),
    };
    // A form's boundaries would become part of the original.
    if header_text(&head.headers, header::CONTENT_TYPE).to_ascii_lowercase().starts_with("multipart/") {
        let message = msg!("http-content-type-wrong", wanted = "application/octet-stream");
        return Err(Error::invalid_request(StatusCode::UNSUPPORTED_MEDIA_TYPE, message));
    }
    let (accept, accepted) = oneshot::channel();
    let wanted = async { accepted.await.map_err(|_| Status::aborted("the upload was not accepted")) };
    let mut body = Some(body);
    let mut accept = Some(accept);
    let data = stream::once(wanted)
        .map_ok(move |wanted| body_from_offset(body.take().expect("it comes once"), (start, end), wanted));
    let parts = stream::iter([Ok(upload_request::Part::Header(UploadHeader { item_id }))]).chain(data.try_flatten());
    let messages = parts.map_ok(|part| UploadRequest { part: Some(part) }.encode_to_vec().into());
    let mut answers = api.call_grpc(head, UploadRequest::PATH, messages).await?;
    while let Some(answer) = answers.message().await? {
        match rpc::decode::<UploadResponse>(answer)?.part {
            Some(Part::Accepted(it)) => drop(accept.take().map(|accept| accept.send(it.offset_bytes))),
            Some(Part::Received(received)) => {
                // An upload that has ended takes nothing more, whatever was sent.
                let Some(end) = end.filter(|end| *end != received.size_bytes) else {
                    return calls::json_response(&received);
                };
                let message = msg!("http-upload-ended", size = received.size_bytes, end);
                return Err(
                    Refusal::new(Reason::DigestMismatch, Cite::NONE, message, msg!("hint-http-upload-anew")).into()
                );
            }
            Some(Part::Progress(_) | Part::Sealed(_)) | None => {}
        }
    }
    Err(Status::internal("an upload ended without an answer").into())
}

/// The body from `wanted` on. It fails unless it has that position and its announced end, since a stream that ends
/// normally ends the original.
fn body_from_offset(
    body: impl Stream<Item = Result<Bytes, Status>> + Send + Unpin,
    (start, end): (u64, Option<u64>),
    wanted: u64,
) -> impl Stream<Item = Result<upload_request::Part, Status>> + Send {
    let misplaced = move |offset: u64| {
        let message = msg!("upload-offset-mismatch", offset, expected = wanted);
        report_refusal_as_status(&Refusal::new(
            Reason::OutOfOrder,
            Cite::NONE,
            message,
            msg!("hint-resume-upload-at-offset"),
        ))
    };
    let other_length = || report_refusal_as_status(&Refusal::invalid(msg!("http-content-range-invalid")));
    stream::try_unfold((body, start, Bytes::new()), move |(mut body, mut at, mut held)| async move {
        while held.is_empty() && start <= wanted {
            match body.try_next().await? {
                Some(piece) => held = piece,
                None if at < wanted => return Err(misplaced(at)),
                None if end.is_some_and(|end| end != at) => return Err(other_length()),
                None => return Ok(None),
            }
            let known = usize::try_from(wanted.saturating_sub(at)).unwrap_or(usize::MAX).min(held.len());
            at += held.split_to(known).len() as u64;
        }
        if start > wanted {
            return Err(misplaced(start));
        }
        let data = held.split_to(held.len().min(limits::MESSAGE_DATA_BYTES));
        let next = at + data.len() as u64;
        Ok(Some((upload_request::Part::Data(UploadData { offset_bytes: at, data }), (body, next, held))))
    })
}

/// Start and end of `bytes START-LAST/SIZE`, if that is the end of the original.
fn parse_final_content_range(range: &str) -> Option<(u64, Option<u64>)> {
    let (range, size) = range.strip_prefix("bytes ")?.split_once('/')?;
    let (start, last) = range.split_once('-')?;
    let start: u64 = start.parse().ok()?;
    let last: u64 = last.parse().ok()?;
    let size: u64 = size.parse().ok()?;
    (start <= last && last.checked_add(1) == Some(size)).then_some((start, Some(size)))
}

/// `GET /sessions/{session}/items/{item}`, with one `Range` or none. A read that fails halfway breaks the connection off
/// before `Content-Length`.
pub(super) async fn handle_footage_get(
    api: &JsonApi,
    head: &Parts,
    session: &str,
    item: &str,
) -> Result<Response, Error> {
    let session_id = parse_path_id("sessionId", session)?;
    let item_id = parse_path_id("itemId", item)?;
    api.admit_caller(head).await?;
    let row = ITEMS.read(
        &*api.edge.node.engine.catalog().read().await?,
        &convert::parse_fixed_bytes::<ItemId>("itemId", &item_id)?,
    );
    // The caller learns nothing of it unless `Read` lets them read.
    let (size, version) = row
        .map_err(internal_refusal)?
        .map(|row| (row.original.size_bytes, row.original.sha256.to_string()))
        .unwrap_or_default();
    let asked = Some(header_text(&head.headers, header::RANGE)).filter(|asked| !asked.is_empty());
    let range = web::parse_range(asked, size);
    let (offset_bytes, length_bytes) = range.as_ref().map_or((size, 0), |range| (range.start, range.end - range.start));
    let request = ReadRequest { session_id, item_id, offset_bytes, length_bytes, with_progress: false }.encode_to_vec();
    let mut answers = api.call_grpc(head, ReadRequest::PATH, stream::iter([Ok(request.into())])).await?;
    let first = answers.message().await?;
    let Some(range) = range else {
        let error = Error::invalid_request(StatusCode::RANGE_NOT_SATISFIABLE, msg!("http-range-invalid", size));
        return Err(error.with_header(header::CONTENT_RANGE, &format!("bytes */{size}")));
    };
    let data = stream::iter(first.map(Ok))
        .chain(answers)
        .map(|answer| Ok::<_, Status>(rpc::decode::<ReadResponse>(answer?)?.data));
    let headers = [
        (header::CONTENT_TYPE, "application/octet-stream".to_owned()),
        (header::CONTENT_LENGTH, length_bytes.to_string()),
        (header::ACCEPT_RANGES, "bytes".to_owned()),
        (header::CACHE_CONTROL, "no-store".to_owned()),
        (header::ETAG, format!("\"{version}\"")),
    ];
    let part = asked.map(|_| [(header::CONTENT_RANGE, format!("bytes {}-{}/{size}", range.start, range.end - 1))]);
    let status = if part.is_some() { StatusCode::PARTIAL_CONTENT } else { StatusCode::OK };
    Ok((status, headers, part, Body::from_stream(data)).into_response())
}

/// An id of 16 bytes in a path: as hex digits, as people see it, or in base64, as JSON has it.
fn parse_path_id(field: &str, text: &str) -> Result<Bytes, Error> {
    let escapes =
        [("%2B", "-"), ("%2b", "-"), ("+", "-"), ("%2F", "_"), ("%2f", "_"), ("%3D", ""), ("%3d", ""), ("=", "")];
    let plain = escapes.iter().fold(text.to_owned(), |text, (escaped, plain)| text.replace(escaped, plain));
    let bytes = hex::decode(text).ok().filter(|bytes| bytes.len() == 16).or_else(|| URL_SAFE_NO_PAD.decode(plain).ok());
    let bytes = bytes.filter(|bytes| bytes.len() == 16).map(Bytes::from);
    bytes.ok_or_else(|| Error::invalid_request(StatusCode::BAD_REQUEST, msg!("http-id-invalid", field)))
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The offsets and bytes that are passed on; none if the stream fails.
    async fn collect_body_from_offset(range: (u64, Option<u64>), wanted: u64) -> Option<Vec<(u64, Bytes)>> {
        let body = stream::iter(["abc", "", "def"].map(|piece| Ok(Bytes::from(piece))));
        let part = |part| match part {
            upload_request::Part::Data(it) => (it.offset_bytes, it.data),
            other => panic!("{other:?}"),
        };
        body_from_offset(body, range, wanted).map_ok(part).try_collect().await.ok()
    }

    #[tokio::test]
    async fn an_upload_passes_over_what_is_there_and_never_ends_at_a_wrong_place() {
        assert_eq!(collect_body_from_offset((0, None), 0).await, Some(vec![(0, "abc".into()), (3, "def".into())]));
        assert_eq!(collect_body_from_offset((10, Some(16)), 14).await, Some(vec![(14, "ef".into())]));
        assert_eq!(collect_body_from_offset((0, None), 6).await, Some(Vec::new()));
        for (range, wanted) in [((0, None), 7), ((1, Some(7)), 0), ((0, Some(7)), 0), ((0, Some(5)), 0)] {
            assert_eq!(collect_body_from_offset(range, wanted).await, None, "{range:?} from {wanted}");
        }
        assert_eq!(
            ["bytes 4-9/10", "bytes 4-8/10", "bytes 4-9/*"].map(parse_final_content_range),
            [Some((4, Some(10))), None, None]
        );
    }
}
