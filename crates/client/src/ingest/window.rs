//! Measures how many bytes of small originals may be under way in batches.
//!
//! A batch shows no progress and fails as a whole, so it must be short in time. The window is what the cluster has
//! lately sealed in [`SPAN`], whichever line or node set that pace. Where that is little, originals go alone.

use std::time::Duration;

use strongroom_types::limits;
use tokio::time::Instant;

/// So many originals may be under way whatever the window is.
pub(super) const ALONE_MAX: usize = 8;
const SPAN: Duration = Duration::from_secs(4);
/// A line may have filled up since an older measurement.
const GOOD_FOR: Duration = Duration::from_secs(60);
/// About what a description and a receipt add to an original.
const EXTRA_BYTES: u64 = 4 << 10;
/// A tiny first original measures only the round trip, so it opens at least this much.
const FIRST_BYTES: u64 = 128 << 10;
/// Two full batches: one is read and sent while the other is sealed.
const BYTES_MAX: u64 = 2 * (limits::ORIGINALS_BYTES_MAX as u64 + limits::ORIGINALS_PER_CALL_MAX as u64 * EXTRA_BYTES);

#[derive(Default)]
pub(super) struct Window {
    measured: Option<(Instant, u64)>,
    /// The weight of all that was sealed so far.
    sealed_bytes: u64,
}

/// The beginning of one measurement.
pub(super) struct Flight {
    began: Instant,
    sealed_bytes: u64,
}

/// What an original takes of the window.
pub(super) const fn size_with_overhead(size_bytes: u64) -> u64 {
    size_bytes.saturating_add(EXTRA_BYTES)
}

impl Window {
    /// None if there is no recent measurement.
    pub(super) fn recent_window_size_bytes(&self) -> Option<u64> {
        self.measured.filter(|(at, _)| at.elapsed() < GOOD_FOR).map(|(_, bytes)| bytes)
    }

    /// Whether an original of this size goes in a batch.
    pub(super) fn batchable_size_predicate(&self) -> impl Fn(u64) -> bool + use<> {
        let weight_max = self.recent_window_size_bytes().unwrap_or(0) / ALONE_MAX as u64;
        move |size_bytes| {
            size_bytes <= limits::SMALL_ORIGINAL_BYTES_MAX as u64 && size_with_overhead(size_bytes) <= weight_max
        }
    }

    pub(super) fn begin_measurement(&self) -> Flight {
        Flight { began: Instant::now(), sealed_bytes: self.sealed_bytes }
    }

    /// Notes that a call has sealed this weight. A call that failed gives none, and closes the window.
    pub(super) fn end_measurement(&mut self, flight: &Flight, weight: Option<u64>) {
        let bytes = weight.map_or(0, |weight| {
            self.sealed_bytes += weight;
            let took = flight.began.elapsed();
            // The calls that ended meanwhile have shared the line with this one.
            let in_span =
                u128::from(self.sealed_bytes - flight.sealed_bytes) * SPAN.as_millis() / took.as_millis().max(1);
            // A quick call with little in it does not show that the line is slow.
            let least = if took < SPAN { self.recent_window_size_bytes().unwrap_or(FIRST_BYTES) } else { 0 };
            u64::try_from(in_span).unwrap_or(u64::MAX).clamp(least, BYTES_MAX)
        });
        self.measured = Some((Instant::now(), bytes));
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const PHOTO: u64 = 256 << 10;

    /// Eight photos go side by side.
    async fn simulate_eight_uploads(window: &mut Window, bits_per_second: u64) {
        let flight = window.begin_measurement();
        tokio::time::advance(Duration::from_millis(8 * PHOTO * 8000 / bits_per_second)).await;
        (0..8).for_each(|_| window.end_measurement(&flight, Some(size_with_overhead(PHOTO))));
    }

    #[tokio::test(start_paused = true)]
    async fn photos_go_in_batches_only_while_the_line_is_known_to_be_quick() {
        let mut window = Window::default();
        assert!(!window.batchable_size_predicate()(0));
        for (bits_per_second, is_batched) in [(256_000, false), (10_000_000, true), (2_000_000, false), (1 << 30, true)]
        {
            simulate_eight_uploads(&mut window, bits_per_second).await;
            assert_eq!(window.batchable_size_predicate()(PHOTO), is_batched, "{bits_per_second}");
            assert!(
                window.recent_window_size_bytes().expect("measured") * 8 / bits_per_second <= 4,
                "{bits_per_second}"
            );
        }
        assert_eq!([1 << 20, (1 << 20) + 1].map(window.batchable_size_predicate()), [true, false]);
        window.end_measurement(&window.begin_measurement(), None);
        assert!(!window.batchable_size_predicate()(0), "after a failure");
        simulate_eight_uploads(&mut window, 1 << 30).await;
        tokio::time::advance(GOOD_FOR).await;
        assert!(!window.batchable_size_predicate()(0), "after a pause");
    }
}
