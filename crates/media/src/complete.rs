//! Completes what a sender has said of a file without looking into it, as a library or a program over HTTP does.
//!
//! The sender's times and type count as typed, so the result is that of `ingest` with those options. The file system's times
//! did not travel, so what only they could tell stays unknown.

use strongroom_types::media_facts::{FileDescription, Finding, MediaFacts, Source};
use strongroom_types::{MediaType, UnixMillis};

use crate::{Content, Entry, TypedValues, decide_file_facts};

/// A file as its sender has described it.
#[derive(Clone, Copy, Debug)]
pub struct SentFile<'a> {
    pub name: &'a str,
    /// 0 where the sender does not know it.
    pub start: UnixMillis,
    /// The start, where the sender does not know the length.
    pub end: UnixMillis,
    pub media_type: Option<MediaType>,
    pub facts: Option<&'a MediaFacts>,
}

impl SentFile<'_> {
    /// Whether all its facts are the sender's word, and none was read from the file.
    #[must_use]
    pub fn has_only_typed_facts(&self) -> bool {
        let is_word = |source| matches!(source, Source::Unknown | Source::Typed);
        self.facts.is_none_or(|it| it.container.is_empty() && is_word(it.start_source) && is_word(it.length_source))
    }

    fn typed_values(&self) -> TypedValues {
        let is_type_guessed = self.facts.is_some_and(|facts| facts.type_source == Source::Name);
        let end = Some(self.end).filter(|end| *end != self.start);
        TypedValues {
            start: Some(self.start).filter(|start| start.0 != 0 || end.is_some()),
            end,
            media_type: if is_type_guessed { None } else { self.media_type },
        }
    }
}

/// None if neither the content nor the name adds anything.
#[must_use]
pub fn complete_description(sent: &SentFile<'_>, size_bytes: u64, content: &Content) -> Option<FileDescription> {
    let said = sent.facts.cloned().unwrap_or(MediaFacts::UNKNOWN);
    let entry = Entry { path: sent.name, size_bytes, ..Entry::default() };
    let FileDescription { mut start, mut end, media_type, facts: mut read } =
        decide_file_facts(&entry, content, &sent.typed_values());
    if read.start_source == Source::FileSystem {
        (start, end) = (sent.start, sent.start.plus_ms(end.ms_since(start)));
        read.start_source = Source::Unknown;
    }
    let is_new = !content.container.is_empty()
        || (start, end) != (sent.start, sent.end)
        || (read.is_companion && !said.is_companion)
        || (read.findings.contains(&Finding::Unfinished) && !said.findings.contains(&Finding::Unfinished));
    let facts = MediaFacts {
        findings: said.findings.union(&read.findings).copied().collect(),
        is_companion: said.is_companion || read.is_companion,
        position: said.position.or(read.position),
        pauses: if said.pauses.is_empty() { read.pauses } else { said.pauses },
        path: said.path,
        companion_of: said.companion_of,
        dark: said.dark,
        silent: said.silent,
        ..read
    };
    is_new.then(|| FileDescription { start, end, media_type: media_type.or(sent.media_type), facts })
}

#[cfg(test)]
mod tests {
    use super::*;

    const UNKNOWN: UnixMillis = UnixMillis(0);

    fn beijing_time(time: &str) -> UnixMillis {
        format!("2026-01-05T{time}:00+08:00").parse().expect("a time")
    }

    #[test]
    fn the_senders_word_stays_and_what_nothing_tells_stays_unknown() {
        let film = Content { container: "mp4".into(), length_ms: Some(600_000), ..Content::default() };
        let named = "VID_20260105083000.mp4";
        let plain = "MOV0001.mp4";
        let nine = beijing_time("09:00");
        for (name, [start, end], content, expected) in [
            (plain, [nine, nine], &film, Some((nine, "typed", 10, "content"))),
            (plain, [nine, beijing_time("09:11")], &film, Some((nine, "typed", 11, "typed"))),
            (named, [UNKNOWN; 2], &film, Some((beijing_time("08:30"), "name", 10, "content"))),
            (plain, [UNKNOWN; 2], &film, Some((UNKNOWN, "unknown", 10, "content"))),
            (named, [UNKNOWN; 2], &Content::default(), Some((beijing_time("08:30"), "name", 0, "unknown"))),
            ("a.gps", [nine, nine], &Content::default(), Some((nine, "typed", 0, "unknown"))),
            (plain, [nine, nine], &Content::default(), None),
            (plain, [nine, beijing_time("08:00")], &Content::default(), None),
        ] {
            let sent = SentFile { name, start, end, media_type: None, facts: None };
            let told =
                complete_description(&sent, 9000, content).map(|FileDescription { start, end, facts, .. }| {
                    (start, facts.start_source.name(), end.ms_since(start) / 60_000, facts.length_source.name())
                });
            assert_eq!(told, expected, "{sent:?}");
        }
    }
}
