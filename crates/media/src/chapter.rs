//! Chapters: a GoPro splits a long recording into files, and many models give them all the time of the first.
//!
//! Only names that say so are chapters. Elsewhere, equal times with a counter may be those of a front and a rear camera.

use strongroom_types::UnixMillis;

use crate::stamp::{CHINA_MS, DAY_MS};
use crate::{Content, EmbeddedTime};

/// A timecode strays from the clock by less, and a chapter that another follows lasts longer.
const STRAY_MS: i64 = 2 * 60 * 1000;
/// A timecode that is further ahead for each chapter is taken to be no time of day.
const CHAPTER_MS_MAX: i64 = 3600 * 1000;

/// The facts from the chapters before a file.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct EarlierChapters {
    /// The time in the first.
    start: UnixMillis,
    length_ms: i64,
}

impl EarlierChapters {
    /// From the contents of all files that [`earlier_chapter_names`] names, in its order. None if one cannot tell its part.
    #[must_use]
    pub fn from_contents(contents: &[Content]) -> Option<Self> {
        let lengths = contents.iter().map(|content| if content.is_unfinished { None } else { content.length_ms });
        Some(Self { start: contents.first()?.start?.time(), length_ms: lengths.sum::<Option<u64>>()?.try_into().ok()? })
    }
}

/// The names of the chapters before a file in its folder, from the first. Most files have none.
#[must_use]
pub fn earlier_chapter_names(file_name: &str) -> Vec<String> {
    let Some((letters, number, rest)) = parse_chapter_name(file_name) else { return Vec::new() };
    let mut names: Vec<_> = (1..number).map(|number| format!("{letters}{number:02}{rest}")).collect();
    match letters {
        "GP" => names.insert(0, format!("GOPR{rest}")),
        "gp" => names.insert(0, format!("gopr{rest}")),
        _ => {}
    }
    names
}

/// Whether a GoPro gave the name. Its time is that of a start, never of an end.
pub(crate) fn is_gopro_name(file_name: &str) -> bool {
    parse_chapter_name(file_name).is_some()
        || file_name.get(..4).is_some_and(|letters| letters.eq_ignore_ascii_case("GOPR"))
}

/// `GH020123.MP4` is chapter 2 of recording 123.
fn parse_chapter_name(file_name: &str) -> Option<(&str, u8, &str)> {
    let letters = file_name.get(..2)?;
    let digits = file_name.get(2..8)?;
    let ending = file_name.get(8..)?;
    let is_gopro = ["GH", "GL", "GP", "GS", "GX"].contains(&&*letters.to_ascii_uppercase())
        && digits.bytes().all(|byte| byte.is_ascii_digit())
        && ending.starts_with('.');
    let number = digits.get(..2)?.parse().ok().filter(|number| is_gopro && *number > 0)?;
    Some((letters, number, &file_name[4..]))
}

/// The time of the file itself, and whether that may still be the time of its first chapter.
pub(crate) fn corrected_chapter_time(
    file_name: &str,
    content: &Content,
    earlier: Option<EarlierChapters>,
) -> (Option<EmbeddedTime>, bool) {
    let before = i64::try_from(earlier_chapter_names(file_name).len()).unwrap_or(0);
    let Some(stamp) = content.start else { return (None, false) };
    let at = stamp.time();
    // A timecode is the local time of day, and goes on through the chapters. So it also shows a time to be in UTC.
    let ahead_max = (STRAY_MS + before * CHAPTER_MS_MAX).min(CHINA_MS - STRAY_MS);
    let ahead_of = |zone_ms: i64| {
        let ahead = (i64::from(content.timecode_ms?) - at.0 - zone_ms + STRAY_MS).rem_euclid(DAY_MS) - STRAY_MS;
        (ahead < ahead_max).then_some(if ahead > STRAY_MS { ahead } else { 0 })
    };
    let in_utc = ahead_of(CHINA_MS);
    let is_nominal = matches!(stamp, EmbeddedTime::NominalUtc(_));
    let by_timecode = in_utc.or_else(|| if is_nominal { ahead_of(0) } else { None });
    // A time that is nearer to the end of the earlier chapters than to their start is the camera's word for this one.
    let by_earlier = earlier.map(|EarlierChapters { start, length_ms }| {
        let since = at.ms_since(start);
        if since.saturating_abs() < length_ms / 2 { length_ms - since } else { 0 }
    });
    let ahead = if before == 0 { Some(0) } else { by_earlier.or(by_timecode) };
    let at = at.plus_ms(ahead.unwrap_or(0));
    let stamp = match stamp {
        EmbeddedTime::NominalUtc(_) if in_utc.is_some() => EmbeddedTime::Start(at),
        EmbeddedTime::NominalUtc(_) => EmbeddedTime::NominalUtc(at),
        EmbeddedTime::Certain(_) => EmbeddedTime::Certain(at),
        EmbeddedTime::Start(_) => EmbeddedTime::Start(at),
        EmbeddedTime::End(_) => EmbeddedTime::End(at),
    };
    (Some(stamp), ahead.is_none())
}

#[cfg(test)]
mod tests {
    #[test]
    fn a_name_gives_the_chapters_before_it() {
        for (name, earlier) in [
            ("GX030123.MP4", "GX010123.MP4 GX020123.MP4"),
            ("GP020123.MP4", "GOPR0123.MP4 GP010123.MP4"),
            ("gp010123.mp4", "gopr0123.mp4"),
            ("GH010123.MP4", ""),
            ("GOPR0123.MP4", ""),
            ("GP000123.MP4", ""),
            ("GH20260105083000.MP4", ""),
            ("GH+20123.MP4", ""),
            ("G录像0123.MP4", ""),
        ] {
            assert_eq!(super::earlier_chapter_names(name).join(" "), earlier, "{name}");
        }
    }
}
