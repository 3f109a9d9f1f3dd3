//! How fast the disks fill, from samples of the cluster.

use crate::cluster::Sample;
use strongroom_types::time::DAY_MS;

/// Growth is measured over the last quarter, and over a week at least.
const DAYS: std::ops::RangeInclusive<i64> = 7..=90;

/// The newest sample with all nodes, and the bytes by which the disks filled in a day. Nodes that were away do not count as shrinking.
#[must_use]
pub fn latest_sample_and_daily_growth(samples: &[Sample]) -> Option<(&Sample, f64)> {
    let mut whole = samples.iter().filter(|sample| sample.silent_nodes == 0);
    let last = whole.next_back()?;
    let age_ms = |sample: &Sample| last.at_unix_ms.saturating_sub(sample.at_unix_ms);
    let first = whole.find(|sample| DAYS.contains(&(age_ms(sample) / DAY_MS)))?;
    Some((last, (last.used_bytes as f64 - first.used_bytes as f64) * DAY_MS as f64 / age_ms(first) as f64))
}

/// Whole days until no room is left; none where the disks do not fill, or it is not known.
#[must_use]
#[allow(clippy::cast_possible_truncation, reason = "days are rounded down")]
pub fn days_until_full(samples: &[Sample]) -> Option<u64> {
    latest_sample_and_daily_growth(samples)
        .filter(|(_, bytes)| *bytes > 0.0)
        .map(|(last, bytes)| (last.free_bytes as f64 / bytes) as u64)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_forecast_needs_a_week_of_growth_with_all_nodes() {
        let on = |day: i64, used_bytes: u64| Sample {
            at_unix_ms: day * DAY_MS,
            used_bytes,
            free_bytes: 1000 - used_bytes,
            ..Sample::default()
        };
        assert_eq!(days_until_full(&[on(0, 100), on(6, 160)]), None);
        assert_eq!(days_until_full(&[on(0, 100), on(10, 90)]), None);
        assert_eq!(days_until_full(&[on(0, 100), on(10, 200), Sample { silent_nodes: 1, ..on(11, 150) }]), Some(80));
    }
}
