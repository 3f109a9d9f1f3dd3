//! Random choices that survive the shrinking of a story.

use std::hash::{Hash, Hasher};

/// SplitMix64, which gives the same numbers with every compiler.
#[derive(Clone, Copy)]
pub(crate) struct Dice(pub(crate) u64);

impl Dice {
    pub(crate) fn next_u64(&mut self) -> u64 {
        self.0 = self.0.wrapping_add(0x9e37_79b9_7f4a_7c15);
        self.finish()
    }

    pub(crate) fn number_below(&mut self, count: usize) -> usize {
        usize::try_from(self.next_u64() % count as u64).expect("it is below a usize")
    }

    pub(crate) fn one_in(&mut self, count: usize) -> bool {
        self.number_below(count) == 0
    }

    pub(crate) fn pick<T: Copy>(&mut self, choices: &[T]) -> T {
        choices[self.number_below(choices.len())]
    }

    /// Chooses the same again when other choices are taken away.
    pub(crate) fn pick_stably<T: Hash>(&mut self, choices: impl IntoIterator<Item = T>) -> Option<T> {
        let salt = self.next_u64();
        choices.into_iter().min_by_key(|choice| {
            let mut rank = Self(salt);
            choice.hash(&mut rank);
            rank.finish()
        })
    }
}

impl Hasher for Dice {
    fn write(&mut self, bytes: &[u8]) {
        bytes.iter().for_each(|byte| self.0 = (self.0 ^ u64::from(*byte)).wrapping_mul(0x0100_0000_01b3));
    }

    fn finish(&self) -> u64 {
        let mixed = (self.0 ^ (self.0 >> 30)).wrapping_mul(0xbf58_476d_1ce4_e5b9);
        let mixed = (mixed ^ (mixed >> 27)).wrapping_mul(0x94d0_49bb_1331_11eb);
        mixed ^ (mixed >> 31)
    }
}
