//! Chance that can be repeated: everything that a fault round decides comes from one seed.

/// splitmix64: small, and good enough to choose faults.
#[derive(Clone, Debug)]
pub struct Random(u64);

impl Random {
    /// Starts from a seed.
    #[must_use]
    pub const fn new(seed: u64) -> Self {
        Self(seed)
    }

    /// Any number.
    pub fn next_u64(&mut self) -> u64 {
        self.0 = self.0.wrapping_add(0x9e37_79b9_7f4a_7c15);
        let mut mixed = self.0;
        mixed = (mixed ^ (mixed >> 30)).wrapping_mul(0xbf58_476d_1ce4_e5b9);
        mixed = (mixed ^ (mixed >> 27)).wrapping_mul(0x94d0_49bb_1331_11eb);
        mixed ^ (mixed >> 31)
    }

    /// A number below `end`, which is not 0.
    pub fn next_below(&mut self, end: u64) -> u64 {
        self.next_u64() % end
    }

    /// A position in something of `count` parts, which is not empty.
    pub fn next_index(&mut self, count: usize) -> usize {
        let count = u64::try_from(count).expect("counts fit");
        usize::try_from(self.next_below(count)).expect("below a usize")
    }

    /// One of them.
    ///
    /// # Panics
    /// Where there is none.
    pub fn choose<'a, T>(&mut self, choices: &'a [T]) -> &'a T {
        &choices[self.next_index(choices.len())]
    }

    /// Another chain of chance, which goes on by itself.
    #[must_use]
    pub fn fork_generator(&mut self) -> Self {
        Self(self.next_u64())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_same_seed_gives_the_same_numbers_and_another_gives_others() {
        let numbers = |seed| -> Vec<u64> {
            let mut random = Random::new(seed);
            (0..8).map(|_| random.next_below(1000)).collect()
        };
        assert_eq!(numbers(3), numbers(3));
        assert_ne!(numbers(3), numbers(4));
        assert!(numbers(3).iter().any(|number| *number != numbers(3)[0]));
    }
}
