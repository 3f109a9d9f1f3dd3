//! Positions in a recording, as people type and read them.

use std::str::FromStr;
use std::time::Duration;

use strongroom_types::{UnixMillis, msg};

use super::{HALF_A_MILLISECOND, run::Micros};

/// Milliseconds from the start of a recording.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub struct Offset(pub(super) u32);

impl Offset {
    pub(super) fn from_micros(time: Micros) -> Self {
        Self(u32::try_from(((time + HALF_A_MILLISECOND).0 / 1000).max(0)).unwrap_or(u32::MAX))
    }

    pub(super) fn micros(self) -> Micros {
        Micros(i64::from(self.0) * 1000)
    }

    /// Reads `FROM-TO`, of which the end is the later.
    pub(crate) fn parse_span(text: &str) -> Option<(Self, Self)> {
        let text = to_half_width(text);
        let (from, to) = text.split_once(['-', '~', '–', '—'])?;
        let to = to.trim_start_matches('—');
        Some((from.trim().parse().ok()?, to.trim().parse().ok()?)).filter(|(from, to)| from < to)
    }

    #[must_use]
    pub fn seconds(self) -> f64 {
        self.micros().seconds()
    }

    /// Minutes and seconds, as the editor's player writes them: `0:03` or `75:10.5`. It reads back exactly.
    pub(crate) fn short_text(self) -> String {
        let seconds = self.0 / 1000;
        let exact = format!("{}:{:02}.{:03}", seconds / 60, seconds % 60, self.0 % 1000);
        exact.trim_end_matches('0').trim_end_matches('.').to_owned()
    }

    pub fn to_wall_time(self, start: UnixMillis) -> UnixMillis {
        start.plus_ms(self.0.into())
    }
}

impl FromStr for Offset {
    type Err = strongroom_types::message::MessageError;

    /// As players show it: seconds, with minutes and hours before them.
    fn from_str(text: &str) -> Result<Self, Self::Err> {
        let add = |sum: Duration, part: &str| {
            sum.checked_mul(60)?.checked_add(Duration::try_from_secs_f64(part.parse().ok()?).ok()?)
        };
        let sum = to_half_width(text).splitn(3, ':').try_fold(Duration::ZERO, add);
        sum.and_then(|sum| u32::try_from(sum.as_millis()).ok())
            .map(Self)
            .ok_or_else(|| msg!("hint-position-syntax").into_error())
    }
}

impl std::fmt::Display for Offset {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        let seconds = self.0 / 1000;
        write!(f, "{:02}:{:02}:{:02}.{:03}", seconds / 3600, seconds / 60 % 60, seconds % 60, self.0 % 1000)
    }
}

/// With ASCII for the full-width digits and marks that a Chinese keyboard types.
fn to_half_width(text: &str) -> String {
    icu_normalizer::ComposingNormalizer::new_nfkc().normalize(text).into_owned()
}
