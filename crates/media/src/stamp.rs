//! Times as cameras write them: mostly without a zone, and often wrongly called UTC.

use jiff::civil::DateTime;
use minicbor::{Decode, Encode};
pub(crate) use strongroom_types::time::{CHINA_MS, DAY_MS};
use strongroom_types::{CHINA, UnixMillis};

/// A time in the content of a file.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
pub enum EmbeddedTime {
    /// It names its zone, or the format means the local time.
    #[n(0)]
    Certain(#[n(0)] UnixMillis),
    /// The format means UTC. Phones keep to that, while most cameras write their local time.
    #[n(1)]
    NominalUtc(#[n(0)] UnixMillis),
    /// It is certain, and that of the first frame.
    #[n(2)]
    Start(#[n(0)] UnixMillis),
    /// It is certain, and was taken when the index was written, as Android does.
    #[n(3)]
    End(#[n(0)] UnixMillis),
}

impl EmbeddedTime {
    pub(crate) fn time(self) -> UnixMillis {
        let (Self::Certain(at) | Self::NominalUtc(at) | Self::Start(at) | Self::End(at)) = self;
        at
    }

    /// The starts that it can mean, the likeliest first. Most formats leave open whether it is the start or the end.
    pub(crate) fn possible_starts(self, length_ms: i64) -> Vec<UnixMillis> {
        let either = |at: UnixMillis| [at, at.plus_ms(-length_ms)];
        match self {
            Self::Certain(at) => either(at).into(),
            Self::NominalUtc(at) => [either(at.plus_ms(-CHINA_MS)), either(at)].concat(),
            Self::Start(at) => vec![at],
            Self::End(at) => vec![at.plus_ms(-length_ms), at],
        }
    }

    /// The same without the reading as UTC, where that is in doubt.
    pub(crate) fn assume_beijing_time(self) -> Self {
        match self {
            Self::NominalUtc(at) => Self::Certain(at.plus_ms(-CHINA_MS)),
            Self::Certain(_) | Self::Start(_) | Self::End(_) => self,
        }
    }
}

/// A start such as `2026-01-05T08:30:00+0800`. Without an offset, it is no better than any time that is called UTC.
pub(crate) fn parse_iso(text: &[u8]) -> Option<EmbeddedTime> {
    let text = std::str::from_utf8(text).ok()?.trim_matches(['\0', ' ']);
    let (time, rest) = text.split_at_checked(19)?;
    let as_utc = parse_separated_beijing_time(time.as_bytes())?.plus_ms(CHINA_MS);
    // Writers without a clock put the start of 1904 or of 1970.
    if as_utc.0 < DAY_MS {
        return None;
    }
    let zoned = if rest.contains(['+', '-']) { UnixMillis::from_rfc_3339(text) } else { None };
    Some(zoned.map_or(EmbeddedTime::NominalUtc(as_utc), EmbeddedTime::Start))
}

/// A time in Beijing, from its 14 digits.
pub(crate) fn parse_beijing(digits: &str) -> Option<UnixMillis> {
    let part = |at: usize| digits.get(at..at + 2)?.parse::<i8>().ok();
    if digits.len() != 14 {
        return None;
    }
    let year = digits.get(..4)?.parse().ok()?;
    let time = DateTime::new(year, part(4)?, part(6)?, part(8)?, part(10)?, part(12)?, 0).ok()?;
    Some(UnixMillis(CHINA.to_timestamp(time).ok()?.as_millisecond()))
}

/// A time in Beijing as recorders pack it: the years since 2000, then 4, 5, 5, 6 and 6 bits from the month to the second.
pub(crate) fn parse_bit_packed_time(bits: u64) -> Option<UnixMillis> {
    let part = |shift: u32, width: u32| i8::try_from(bits >> shift & ((1 << width) - 1)).ok();
    let year = 2000 + i16::from(part(26, 8)?);
    let time = DateTime::new(year, part(22, 4)?, part(17, 5)?, part(12, 5)?, part(6, 6)?, part(0, 6)?, 0).ok()?;
    Some(UnixMillis(CHINA.to_timestamp(time).ok()?.as_millisecond()))
}

/// A local time such as `2026:01:05 08:30:00`, with any signs between its numbers.
pub(crate) fn parse_separated_beijing_time(text: &[u8]) -> Option<UnixMillis> {
    parse_beijing(&text.iter().filter(|byte| byte.is_ascii_digit()).map(|digit| char::from(*digit)).collect::<String>())
}

/// The same with its zone, such as `+09:00`.
pub(crate) fn parse_zoned(text: &[u8], zone: &[u8]) -> Option<UnixMillis> {
    let (hours, minutes) = std::str::from_utf8(zone).ok()?.split_once(':')?;
    let size = i64::from(hours.get(1..)?.parse::<u8>().ok()?) * 60 + i64::from(minutes.parse::<u8>().ok()?);
    let ahead_minutes = if hours.starts_with('-') { -size } else { size };
    Some(parse_separated_beijing_time(text)?.plus_ms(CHINA_MS - ahead_minutes * 60_000))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_stated_time_is_certain_only_with_an_offset() {
        let at = "2026-01-05T00:30:00Z".parse().expect("a time");
        for (text, expected) in [
            ("2026-01-05T08:30:00+0800", Some(EmbeddedTime::Start(at))),
            ("2026-01-05 06:00:00.000+05:30\0", Some(EmbeddedTime::Start(at))),
            ("2026-01-05T00:30:00Z", Some(EmbeddedTime::NominalUtc(at))),
            ("2026-01-05T00:30:00", Some(EmbeddedTime::NominalUtc(at))),
            ("1970-01-01T08:00:00+0800", None),
            ("2026-13-05T08:30:00+0800", None),
            ("2026", None),
        ] {
            assert_eq!(parse_iso(text.as_bytes()), expected, "{text}");
        }
    }
}
