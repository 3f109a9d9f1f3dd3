//! Reads an object's size and lock from a bucket's headers. A lock that is not in compliance mode counts as none.

use rusty_s3::Method;
use strongroom_types::{Refusal, UnixMillis};

use super::request::{Answer, Endpoint, Request, unexpected_answer_refusal};
use crate::targets::interface::Object;

pub(super) const MODE: &str = "x-amz-object-lock-mode";
pub(super) const UNTIL: &str = "x-amz-object-lock-retain-until-date";
pub(super) const VERSION: &str = "x-amz-version-id";

/// The size and lock expiry of exactly this version. None if it is missing.
pub(super) async fn fetch_size_and_lock(
    endpoint: &Endpoint,
    object: &Object,
) -> Result<Option<(u64, UnixMillis)>, Refusal> {
    let answer = endpoint.send_with_retries(Request::for_object(Method::Head, object)).await?;
    (!answer.is_missing()).then(|| parse_size_and_lock(endpoint, answer)).transpose()
}

/// The size of an object, and the end of its compliance lock or of the bucket's retention.
pub(super) fn parse_size_and_lock(endpoint: &Endpoint, answer: Answer) -> Result<(u64, UnixMillis), Refusal> {
    let answer = answer.require_success()?;
    let until_ms = match endpoint.retention_ms() {
        Some(kept_ms) => {
            answer.parse_time_header("last-modified").ok_or_else(unexpected_answer_refusal)?.as_millisecond() + kept_ms
        }
        None => match answer.header(UNTIL) {
            Some(until) if answer.header(MODE).as_deref() == Some("COMPLIANCE") => {
                until.parse().map_or(0, jiff::Timestamp::as_millisecond)
            }
            _ => 0,
        },
    };
    let size_bytes =
        answer.header("content-length").and_then(|size| size.parse().ok()).ok_or_else(unexpected_answer_refusal)?;
    Ok((size_bytes, UnixMillis(until_ms)))
}
