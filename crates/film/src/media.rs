//! Content types and byte ranges of HTTP, for players.

use std::ops::Range;

/// The bytes that a `Range` header asks for; none where it cannot be met. Of several ranges, which players do not ask
/// for, none is met.
#[must_use]
pub fn range(asked: Option<&str>, size_bytes: u64) -> Option<Range<u64>> {
    let Some(asked) = asked else { return Some(0..size_bytes) };
    let (first, last) = asked.strip_prefix("bytes=")?.split_once('-')?;
    let range = match (first.trim(), last.trim()) {
        ("", suffix) => size_bytes.saturating_sub(suffix.parse().ok()?)..size_bytes,
        (first, "") => first.parse().ok()?..size_bytes,
        (first, last) => first.parse().ok()?..last.parse::<u64>().ok()?.saturating_add(1).min(size_bytes),
    };
    (range.start < range.end).then_some(range)
}

/// The content type for a player. It is never a type that a browser would run.
#[must_use]
pub fn content_type(file_name: &str) -> &'static str {
    let extension = file_name.rsplit_once('.').map(|(_, extension)| extension.to_ascii_lowercase());
    match extension.as_deref() {
        Some("mp4" | "m4v") => "video/mp4",
        Some("mov") => "video/quicktime",
        Some("mkv") => "video/x-matroska",
        Some("ts" | "mts") => "video/mp2t",
        Some("avi") => "video/x-msvideo",
        Some("mp3") => "audio/mpeg",
        Some("wav") => "audio/wav",
        Some("m4a" | "aac") => "audio/aac",
        Some("jpg" | "jpeg") => "image/jpeg",
        Some("png") => "image/png",
        Some(_) | None => "application/octet-stream",
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn ranges_are_those_of_http() {
        for (asked, expected) in [
            (None, Some(0..10)),
            (Some("bytes=0-"), Some(0..10)),
            (Some("bytes=3-5"), Some(3..6)),
            (Some("bytes=3-99"), Some(3..10)),
            (Some("bytes=-4"), Some(6..10)),
            (Some("bytes=-99"), Some(0..10)),
            (Some("bytes=10-"), None),
            (Some("bytes=5-3"), None),
            (Some("bytes=0-1,4-5"), None),
            (Some("bytes=-0"), None),
        ] {
            assert_eq!(range(asked, 10), expected, "{asked:?}");
        }
        assert_eq!(range(None, 0), Some(0..0), "an empty original has a view, too");
    }

    #[test]
    fn players_are_told_what_it_is() {
        assert_eq!(content_type("a.b.MP4"), "video/mp4");
        assert_eq!(content_type("mp4"), "application/octet-stream");
    }
}
