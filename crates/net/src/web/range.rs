//! The `Range` header of a read.

use std::ops::Range;

/// The bytes that a `Range` header asks for; none where it cannot be met. Of several ranges, which players do not ask
/// for, none is met.
#[must_use]
pub fn parse_range(asked: Option<&str>, size_bytes: u64) -> Option<Range<u64>> {
    let Some(asked) = asked else { return Some(0..size_bytes) };
    let (first, last) = asked.strip_prefix("bytes=")?.split_once('-')?;
    let range = match (first.trim(), last.trim()) {
        ("", suffix) => size_bytes.saturating_sub(suffix.parse().ok()?)..size_bytes,
        (first, "") => first.parse().ok()?..size_bytes,
        (first, last) => first.parse().ok()?..last.parse::<u64>().ok()?.saturating_add(1).min(size_bytes),
    };
    (range.start < range.end).then_some(range)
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
            assert_eq!(parse_range(asked, 10), expected, "{asked:?}");
        }
        assert_eq!(parse_range(None, 0), Some(0..0), "an empty original has a view, too");
    }
}
