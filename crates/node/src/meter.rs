//! The recent rate of a total that grows.

use std::collections::VecDeque;

/// The last `READINGS` readings of a total, each after its time in milliseconds.
#[derive(Default)]
pub(crate) struct Meter<const READINGS: usize>(VecDeque<(i64, u64)>);

impl<const READINGS: usize> Meter<READINGS> {
    /// A total that has fallen is counted anew.
    pub(crate) fn note_total(&mut self, now_ms: i64, total: u64) {
        if self.0.back().is_some_and(|(_, last)| total < *last) {
            self.0.clear();
        }
        self.0.push_back((now_ms, total));
        if self.0.len() > READINGS {
            self.0.pop_front();
        }
    }

    /// The growth in this many milliseconds; none before the second reading.
    pub(crate) fn growth_per_period(&self, period_ms: u64) -> Option<u64> {
        let ((from_ms, from), (to_ms, to)) = self.0.front().zip(self.0.back())?;
        checked_mul_div(to - from, period_ms, to_ms.abs_diff(*from_ms))
    }
}

/// `amount × times ÷ by`, if there is such a number.
pub(crate) fn checked_mul_div(amount: u64, times: u64, by: u64) -> Option<u64> {
    (u128::from(amount) * u128::from(times)).checked_div(by.into())?.try_into().ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_rate_is_of_the_last_readings_since_the_total_fell() {
        let mut meter = Meter::<3>::default();
        let mut now_ms = 0;
        let rates = [50, 50, 50, 60, 90, 90, 90, 5].map(|total| {
            now_ms += 1000;
            meter.note_total(now_ms, total);
            meter.growth_per_period(1000)
        });
        assert_eq!(rates, [None, Some(0), Some(0), Some(5), Some(20), Some(15), Some(0), None]);
    }
}
