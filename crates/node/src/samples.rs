//! Cluster-wide figures over time, as this node saw them: one sample a minute for two days, one an hour for two years.
//!
//! They are for plots, not evidence. The file is never fsynced and never grows beyond its two ring buffers. A sample's
//! time determines its slot, so a restart needs no recovery, and a slot with a bad checksum is a gap in the plot.
//!
//! ```text
//!  file: 2,880 slots of minutes │ 17,520 slots of hours
//!  slot: 8 bytes of SHA-256 of the rest │ `Sample` of the wire, after its length │ zeros up to 128 bytes
//! ```

use std::{
    fs::{self, OpenOptions},
    io,
    os::unix::fs::FileExt as _,
    path::PathBuf,
    sync::{Mutex, PoisonError},
};

use prost::Message as _;
use sha2::{Digest as _, Sha256};
use strongroom_proto::{cluster::Sample, growth};
use strongroom_types::UnixMillis;

/// The most samples in one answer. Longer series are thinned evenly.
const LISTED_MAX: usize = 1500;
const SLOT_BYTES: usize = 128;
const CHECK_BYTES: usize = 8;
const MINUTES: Ring = Ring { first_slot: 0, slots: 2 * 24 * 60, step_ms: 60_000 };
const HOURS: Ring = Ring { first_slot: MINUTES.slots, slots: 2 * 365 * 24, step_ms: 3_600_000 };

/// The file of samples. Access to it is blocking I/O.
pub(crate) struct Samples {
    path: PathBuf,
    days_until_full: Mutex<Option<u64>>,
}

impl Samples {
    pub(crate) const fn at(path: PathBuf) -> Self {
        Self { path, days_until_full: Mutex::new(None) }
    }

    /// The last result of [`Self::update_forecast`].
    pub(crate) fn days_until_full(&self) -> Option<u64> {
        *self.days_until_full.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Recomputes the days until the disks are full.
    pub(crate) fn update_forecast(&self, now: Sample) {
        let mut samples = self.recent_samples(UnixMillis(now.at_unix_ms), i64::MAX);
        samples.push(now);
        *self.days_until_full.lock().unwrap_or_else(PoisonError::into_inner) = growth::days_until_full(&samples);
    }

    /// Writes a sample to the slots of its minute and its hour.
    pub(crate) fn write_sample(&self, sample: &Sample) -> io::Result<()> {
        let mut contents = sample.encode_length_delimited_to_vec();
        contents.resize(SLOT_BYTES - CHECK_BYTES, 0);
        let slot = [&Sha256::digest(&contents)[..CHECK_BYTES], &contents[..]].concat();
        let file = OpenOptions::new().write(true).create(true).truncate(false).open(&self.path)?;
        [MINUTES, HOURS].iter().try_for_each(|ring| file.write_all_at(&slot, ring.slot_offset_at(sample.at_unix_ms)))
    }

    /// Samples of the `span_ms` before `now`, oldest first. A file that cannot be read has none.
    pub(crate) fn recent_samples(&self, now: UnixMillis, span_ms: i64) -> Vec<Sample> {
        let ring = if span_ms <= MINUTES.step_ms * i64::from(MINUTES.slots) { MINUTES } else { HOURS };
        let file = fs::read(&self.path).unwrap_or_default();
        let slots = file.as_chunks::<SLOT_BYTES>().0.iter().skip(ring.first_slot.into()).take(ring.slots.into());
        let span = now.0.saturating_sub(span_ms)..now.0;
        let mut samples: Vec<_> =
            slots.filter_map(|slot| decode_slot(slot)).filter(|sample| span.contains(&sample.at_unix_ms)).collect();
        samples.sort_by_key(|sample| sample.at_unix_ms);
        let step = samples.len().div_ceil(LISTED_MAX).max(1);
        samples.into_iter().step_by(step).collect()
    }
}

struct Ring {
    first_slot: u16,
    slots: u16,
    step_ms: i64,
}

impl Ring {
    fn slot_offset_at(&self, at_unix_ms: i64) -> u64 {
        let index = at_unix_ms.div_euclid(self.step_ms).rem_euclid(self.slots.into()).unsigned_abs();
        (u64::from(self.first_slot) + index) * SLOT_BYTES as u64
    }
}

fn decode_slot(slot: &[u8]) -> Option<Sample> {
    let (check, contents) = slot.split_at(CHECK_BYTES);
    let is_good = contents[0] != 0 && Sha256::digest(contents)[..CHECK_BYTES] == *check;
    if is_good { Sample::decode_length_delimited(contents).ok() } else { None }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn minutes_last_two_days_hours_longer_and_damage_is_a_gap() {
        let folder = tempfile::tempdir().expect("a folder");
        let samples = Samples::at(folder.path().join("samples"));
        let minutes = |span: i64| -> Vec<i64> {
            let listed = samples.recent_samples(UnixMillis(3000 * 60_000), span * 60_000);
            listed.iter().map(|sample| sample.at_unix_ms / 60_000).collect()
        };
        assert!(minutes(60).is_empty());
        for minute in [1, 2, 2881, 2990, 2991, 3005] {
            samples.write_sample(&Sample { at_unix_ms: minute * 60_000, ..Sample::default() }).expect("writes");
        }
        assert_eq!(minutes(60), [2990, 2991]);
        assert_eq!(minutes(2880), [2881, 2990, 2991]);
        assert_eq!(minutes(9000), [2, 2881, 2991]);
        let file = OpenOptions::new().write(true).open(&samples.path).expect("opens");
        file.write_all_at(&[1], MINUTES.slot_offset_at(2990 * 60_000) + 100).expect("damages");
        assert_eq!(minutes(60), [2991]);
    }

    #[test]
    fn the_longest_sample_fits_its_slot() {
        let longest = Sample {
            at_unix_ms: -1,
            used_bytes: u64::MAX,
            free_bytes: u64::MAX,
            total_bytes: u64::MAX,
            ingested_bytes: u64::MAX,
            moving_bytes: u64::MAX,
            bad_shards: u64::MAX,
            clock_lag_ms: -1,
            checkpoint_lag_ms: -1,
            silent_nodes: u64::MAX,
        };
        assert!(longest.encode_length_delimited_to_vec().len() <= SLOT_BYTES - CHECK_BYTES);
    }
}
