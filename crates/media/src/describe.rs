//! Weighs the sources of each fact. What people typed comes first. Then the start is that of the name, the content or
//! the file system, and the length that of the content, the name or the file system.

use std::collections::BTreeSet;

use strongroom_types::media_facts::{FileDescription, Finding, MediaFacts, PATH_BYTES_MAX, Source};
use strongroom_types::{MediaType, UnixMillis};

use crate::{Content, EarlierChapters, EmbeddedTime, Kind, chapter, classify_file, kind, name};

/// Sources that are further apart disagree.
const TOLERANCE_MS: u64 = 2 * 60 * 1000;
/// No camera writes to one file for longer.
const RECORDING_MS_MAX: i64 = 24 * 3600 * 1000;

/// A file as its folder lists it.
#[derive(Clone, Copy, Debug, Default)]
pub struct Entry<'a> {
    /// From the folder that was named, with `/` between its parts.
    pub path: &'a str,
    pub size_bytes: u64,
    pub modified: UnixMillis,
    pub created: Option<UnixMillis>,
    /// Whether the camera itself wrote these times. Elsewhere they may be those of a copy.
    pub is_on_card: bool,
    /// Whether they were stored without a zone, and the mount does not say how it reads them.
    pub is_zone_assumed: bool,
    /// The start that a camera model reads in the path, and the length if it gives an end. They stand for the name's.
    pub named: Option<(UnixMillis, Option<i64>)>,
    /// Where it is a later chapter, and all those before it lie beside it.
    pub earlier_chapters: Option<EarlierChapters>,
}

/// The values that the sender typed.
#[derive(Clone, Copy, Debug, Default)]
pub struct TypedValues {
    pub start: Option<UnixMillis>,
    pub end: Option<UnixMillis>,
    pub media_type: Option<MediaType>,
}

/// Decides each fact of a file.
#[must_use]
pub fn decide_file_facts(entry: &Entry<'_>, content: &Content, typed: &TypedValues) -> FileDescription {
    let file_name = entry.path.rsplit('/').next().unwrap_or_default();
    let named_type = MediaType::from_file_name(file_name);
    let is_companion =
        typed.media_type.is_none() && classify_file(entry.path, entry.size_bytes, content) == Kind::Companion;
    let (media_type, type_source) = first_known_with_source([
        (typed.media_type, Source::Typed),
        (content.media_type, Source::Content),
        (named_type, Source::Name),
    ]);
    let is_timed = !is_companion && media_type.is_none_or(MediaType::has_duration);

    let read_length = content.length_ms.and_then(|ms| i64::try_from(ms).ok());
    let (stamp, is_of_first_chapter) = chapter::corrected_chapter_time(file_name, content, entry.earlier_chapters);
    let (named, named_length) = match entry.named {
        Some((start, length)) => (Some(start), length),
        None => start_and_length_from_name(file_name, stamp, read_length.unwrap_or(0)),
    };
    let written = if entry.is_on_card { entry.created.map(|created| entry.modified.ms_since(created)) } else { None };
    let guessed = [(named_length, Source::Name), (written, Source::FileSystem)];
    // Name and card say how long the camera ran, and not how much of that the file holds.
    let is_timed = is_timed && !content.is_unfinished && entry.size_bytes > 0;
    let [by_name, by_card] =
        guessed.map(|(ms, source)| (ms.filter(|ms| is_timed && (2001..=RECORDING_MS_MAX).contains(ms)), source));
    let (length, length_source) = first_known_with_source([(read_length, Source::Content), by_name, by_card]);
    let length = length.unwrap_or(0);

    let of_file = entry.modified.plus_ms(-length);
    let by_end = typed.end.map(|end| end.plus_ms(-length));
    // Another source can tell in which zone the content's time is, and whether it is the start or the end.
    let until_end = if chapter::is_gopro_name(file_name) { 0 } else { length };
    let confirm = |other| embedded_start_near(stamp, until_end, other);
    let by_file = if entry.is_zone_assumed { None } else { confirm(of_file) };
    let confirmed = [typed.start, named, by_end].into_iter().flatten().find_map(confirm);
    // A copy from a card that was read as UTC agrees with the content's time as UTC, and both are wrong.
    let is_local = embedded_start_near(stamp.map(EmbeddedTime::assume_beijing_time), until_end, of_file).is_some();
    let is_zone_known = !matches!(stamp, Some(EmbeddedTime::NominalUtc(_)))
        || confirmed.is_some()
        || (by_file.is_some() && (entry.is_on_card || is_local));
    let of_content = confirmed.or(by_file).or_else(|| stamp?.possible_starts(length).first().copied());
    // The time of saving is no more than the time of a copy. It counts where it shows that the file's time is not even that.
    let saved = name::app_save_time(file_name).filter(|saved| saved.0.abs_diff(entry.modified.0) > TOLERANCE_MS);
    let has_no_other_source = [typed.start, by_end, named, of_content] == [None; 4];
    let saved = if has_no_other_source { saved } else { None };
    let (start, start_source) = first_known_with_source([
        (typed.start, Source::Typed),
        (if length > 0 { by_end } else { None }, Source::Typed),
        (named, Source::Name),
        (of_content, Source::Content),
        (by_end, Source::Typed),
        (saved.map(|saved| saved.plus_ms(-length)), Source::Name),
    ]);
    let (start, start_source) = start.map_or((of_file, Source::FileSystem), |start| (start, start_source));
    let end = typed.end.unwrap_or_else(|| start.plus_ms(length));

    let others = [named, of_content, (entry.is_on_card && !entry.is_zone_assumed && length > 0).then_some(of_file)];
    let is_far = |one: i64, other: i64| one.abs_diff(other) > TOLERANCE_MS;
    let times_disagree = saved.is_some()
        || others.into_iter().flatten().any(|other| is_far(other.0, start.0))
        || read_length.is_some_and(|length| {
            named_length.into_iter().chain([end.ms_since(start)]).any(|other| is_far(length, other))
        });
    let is_zone_assumed = match start_source {
        Source::Content => !is_zone_known,
        Source::Name if entry.named.is_none() && name::claims_utc(file_name) => {
            confirmed.is_none() || matches!(stamp, Some(EmbeddedTime::NominalUtc(_)))
        }
        source => source == Source::FileSystem && entry.is_zone_assumed,
    };
    // One container holds film, or sound alone.
    let differs = |other: MediaType| {
        content.media_type.is_some_and(|read| read != other && !(read.has_duration() && other.has_duration()))
    };
    let types_disagree =
        typed.media_type.or(named_type).is_some_and(|said| said != MediaType::Document && differs(said));
    // Of a file in no known format, a typed length is all that anybody can say.
    let is_length_unread = read_length.is_none()
        && end > start
        && media_type.is_none_or(MediaType::has_duration)
        && (length > 0 || !content.container.is_empty());
    let findings: BTreeSet<_> = [
        (
            content.is_unfinished || (entry.size_bytes == 0 && media_type.is_some_and(MediaType::has_duration)),
            Finding::Unfinished,
        ),
        (times_disagree && !is_companion, Finding::TimesDisagree),
        (types_disagree, Finding::TypesDisagree),
        (is_zone_assumed, Finding::ZoneAssumed),
        (is_of_first_chapter && start_source == Source::Content && !is_companion, Finding::FirstChapterTime),
        (kind::is_in_recycle_bin(entry.path), Finding::FoundDeleted),
        ((content.may_hide_pauses || is_length_unread) && !is_companion, Finding::PausesNotChecked),
    ]
    .into_iter()
    .filter_map(|(is_found, finding)| is_found.then_some(finding))
    .collect();

    let facts = MediaFacts {
        start_source,
        length_source: match end.ms_since(start) {
            ..=0 => Source::Unknown,
            sealed if sealed == length && typed.start.zip(typed.end).is_none() => length_source,
            _ => Source::Typed,
        },
        type_source,
        container: content.container.clone(),
        codecs: content.codecs.clone(),
        picture: content.picture,
        position: content.position,
        path: if entry.path == file_name || entry.path.len() > PATH_BYTES_MAX {
            String::new()
        } else {
            entry.path.to_owned()
        },
        findings,
        is_companion,
        companion_of: None,
        pauses: content.pauses.clone(),
        dark: None,
        silent: None,
    };
    FileDescription { start, end, media_type, facts }
}

fn first_known_with_source<T, const N: usize>(candidates: [(Option<T>, Source); N]) -> (Option<T>, Source) {
    candidates.into_iter().find(|(value, _)| value.is_some()).unwrap_or((None, Source::Unknown))
}

/// The start that a content's time gives, where it agrees with another source.
fn embedded_start_near(stamp: Option<EmbeddedTime>, length_ms: i64, other: UnixMillis) -> Option<UnixMillis> {
    let starts = stamp?.possible_starts(length_ms).into_iter();
    starts.filter(|start| start.0.abs_diff(other.0) <= TOLERANCE_MS).min_by_key(|start| start.0.abs_diff(other.0))
}

/// The start in a name, and the length where an end follows it. Of unrelated times, that counts which the content
/// confirms, or else the latest: a serial number is older than the recording.
fn start_and_length_from_name(
    file_name: &str,
    stamp: Option<EmbeddedTime>,
    length_ms: i64,
) -> (Option<UnixMillis>, Option<i64>) {
    let times = name::times_in_name(file_name);
    let span = times
        .windows(2)
        .map(|pair| (pair[0], pair[1].ms_since(pair[0])))
        .rfind(|(_, ms)| (1..=RECORDING_MS_MAX).contains(ms));
    if let Some((start, ms)) = span {
        return (Some(start), Some(ms));
    }
    let confirmed = times.iter().find(|at| embedded_start_near(stamp, length_ms, **at).is_some());
    (confirmed.or_else(|| times.iter().max()).copied(), None)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn beijing_time(time: &str) -> UnixMillis {
        format!("2026-01-05T{time}:00+08:00").parse().expect("a time")
    }

    /// Start, minutes, their sources, and the findings.
    fn description_summary(entry: &Entry<'_>, content: &Content, typed: &TypedValues) -> String {
        let FileDescription { start, end, facts, .. } = decide_file_facts(entry, content, typed);
        let findings: String = facts.findings.iter().map(|finding| format!(" {}", finding.name())).collect();
        let time = &start.to_string()[11..16];
        let minutes = end.ms_since(start) / 60_000;
        format!("{time} {} {minutes} {}{findings}", facts.start_source.name(), facts.length_source.name())
    }

    #[test]
    fn each_fact_has_its_best_source_and_a_disagreement_is_a_finding() {
        let film = |start| Content {
            media_type: Some(MediaType::Video),
            container: "mp4".into(),
            length_ms: Some(600_000),
            start,
            ..Content::default()
        };
        // A phone writes UTC at 08:30, and a camera local time.
        let [utc, local] = ["08:30", "16:30"].map(|time| Some(EmbeddedTime::NominalUtc(beijing_time(time))));
        let named = "VID_20260105083000.mp4";
        let plain = "MOV0001.mp4";
        for (path, content, modified, expected) in [
            (named, film(None), "17:00", "08:30 name 10 content"),
            (named, film(utc), "17:00", "08:30 name 10 content"),
            (named, film(local), "17:00", "08:30 name 10 content"),
            (named, film(Some(EmbeddedTime::NominalUtc(beijing_time("08:40")))), "17:00", "08:30 name 10 content"),
            (
                named,
                film(Some(EmbeddedTime::Certain(beijing_time("09:30")))),
                "17:00",
                "08:30 name 10 content TIME_SOURCES_DISAGREE",
            ),
            (named, Content::default(), "17:00", "08:30 name 0 unknown"),
            ("20260105083000-20260105084500.dav", Content::default(), "17:00", "08:30 name 15 name PAUSES_NOT_CHECKED"),
            (
                "20260105083000-20260105084500.mp4",
                Content { is_unfinished: true, ..Content::default() },
                "17:00",
                "08:30 name 0 unknown UNFINISHED",
            ),
            ("20260105083000-20260105090000.mp4", film(None), "17:00", "08:30 name 10 content TIME_SOURCES_DISAGREE"),
            ("20260105083000_导出20260301090000.mp4", film(local), "17:00", "08:30 name 10 content"),
            (plain, film(utc), "08:40", "08:30 content 10 content TIME_ZONE_ASSUMED"),
            (plain, film(local), "08:40", "08:30 content 10 content"),
            (plain, film(local), "23:00", "08:30 content 10 content TIME_ZONE_ASSUMED"),
            // A copy that was given the time of its start does not move that start.
            (plain, film(Some(EmbeddedTime::Start(beijing_time("08:30")))), "08:30", "08:30 content 10 content"),
            (plain, film(Some(EmbeddedTime::End(beijing_time("08:40")))), "17:00", "08:30 content 10 content"),
            (named, film(Some(EmbeddedTime::End(beijing_time("08:30")))), "17:00", "08:30 name 10 content"),
            ("GH010001.MP4", film(local), "08:30", "08:30 content 10 content TIME_ZONE_ASSUMED"),
            (plain, film(None), "08:40", "08:30 file-system 10 content"),
            ("a.jpg", film(None), "08:40", "08:30 file-system 10 content TYPE_SOURCES_DISAGREE"),
            ("LOST.DIR/77", film(None), "08:40", "08:30 file-system 10 content FOUND_DELETED"),
        ] {
            let entry = Entry {
                path,
                size_bytes: 1,
                modified: beijing_time(modified),
                created: Some(beijing_time("08:00")),
                ..Entry::default()
            };
            assert_eq!(description_summary(&entry, &content, &TypedValues::default()), expected, "{path} {content:?}");
        }

        let card = Entry {
            path: plain,
            size_bytes: 1,
            modified: beijing_time("08:40"),
            created: Some(beijing_time("08:20")),
            is_on_card: true,
            is_zone_assumed: true,
            ..Entry::default()
        };
        assert_eq!(
            description_summary(&card, &Content::default(), &TypedValues::default()),
            "08:20 file-system 20 file-system TIME_ZONE_ASSUMED PAUSES_NOT_CHECKED"
        );
        let log = Entry { path: "a.log", is_zone_assumed: false, ..card };
        assert_eq!(
            description_summary(&log, &Content::default(), &TypedValues::default()),
            "08:40 file-system 0 unknown"
        );

        let copy = Entry { path: named, size_bytes: 1, ..Entry::default() };
        for (start, end, expected) in [
            (Some("08:31"), None, "08:31 typed 10 content"),
            (None, Some("08:41"), "08:31 typed 10 content"),
            (Some("09:30"), None, "09:30 typed 10 content TIME_SOURCES_DISAGREE"),
            (Some("08:30"), Some("09:30"), "08:30 typed 60 typed TIME_SOURCES_DISAGREE"),
        ] {
            assert_eq!(
                description_summary(
                    &copy,
                    &film(None),
                    &TypedValues { start: start.map(beijing_time), end: end.map(beijing_time), media_type: None }
                ),
                expected
            );
        }
    }
}
