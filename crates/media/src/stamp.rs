//! Times as cameras write them: mostly without a zone, and often wrongly called UTC.

use jiff::civil::DateTime;
use strongroom_types::{CHINA, UnixMillis};

const CHINA_MS: i64 = 8 * 3600 * 1000;

/// A time in the content of a file.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Stamp {
    /// It names its zone, or the format means the local time.
    Certain(UnixMillis),
    /// The format means UTC. Phones keep to that, while most cameras write their local time.
    NominalUtc(UnixMillis),
}

impl Stamp {
    /// What it can mean, the likelier first.
    pub(crate) fn readings(self) -> Vec<UnixMillis> {
        match self {
            Self::Certain(at) => vec![at],
            Self::NominalUtc(at) => vec![at.plus_ms(-CHINA_MS), at],
        }
    }
}

/// A time in Beijing, from its 14 digits.
pub(crate) fn in_beijing(digits: &str) -> Option<UnixMillis> {
    let part = |at: usize| digits.get(at..at + 2)?.parse::<i8>().ok();
    let year = digits.get(..4)?.parse().ok().filter(|_| digits.len() == 14)?;
    let time = DateTime::new(year, part(4)?, part(6)?, part(8)?, part(10)?, part(12)?, 0).ok()?;
    Some(UnixMillis(CHINA.to_timestamp(time).ok()?.as_millisecond()))
}

/// A local time such as `2026:01:05 08:30:00`, with any signs between its numbers.
pub(crate) fn local(text: &[u8]) -> Option<UnixMillis> {
    in_beijing(&text.iter().filter(|byte| byte.is_ascii_digit()).map(|digit| char::from(*digit)).collect::<String>())
}

/// The same with its zone, such as `+09:00`.
pub(crate) fn zoned(text: &[u8], zone: &[u8]) -> Option<UnixMillis> {
    let (hours, minutes) = std::str::from_utf8(zone).ok()?.split_once(':')?;
    let size = i64::from(hours.get(1..)?.parse::<u8>().ok()?) * 60 + i64::from(minutes.parse::<u8>().ok()?);
    let ahead_minutes = if hours.starts_with('-') { -size } else { size };
    Some(local(text)?.plus_ms(CHINA_MS - ahead_minutes * 60_000))
}
