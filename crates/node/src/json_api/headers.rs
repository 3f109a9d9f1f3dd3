//! The HTTP headers that requests and answers share.

use axum::http::{HeaderMap, header};

pub(super) const JSON: &str = "application/json";
/// A header's value; empty if it is absent or no text.
pub(super) fn header_text(headers: &HeaderMap, name: header::HeaderName) -> &str {
    headers.get(name).and_then(|value| value.to_str().ok()).unwrap_or_default()
}
