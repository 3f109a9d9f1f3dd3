//! The digests of the states after the latest entries, by which replicas are compared at the same entry.

use std::collections::VecDeque;

use crate::{digest::StateDigest, live::Applied};

/// How many recent entries' digests are kept, so that replicas a few entries apart can still be compared.
const REMEMBERED: usize = 4096;

/// The digests after the latest entries.
#[derive(Debug, Default)]
pub(crate) struct RecentDigests {
    digests: VecDeque<(u64, StateDigest)>,
}

impl RecentDigests {
    /// Skips a state with no applied entry, which would be mistaken for the state after entry 0.
    pub(crate) fn push(&mut self, applied: &Applied) {
        let Some(last) = applied.last else { return };
        if self.digests.len() == REMEMBERED {
            self.digests.pop_front();
        }
        self.digests.push_back((last.index, applied.digest()));
    }

    pub(crate) fn clear(&mut self) {
        self.digests.clear();
    }

    pub(crate) fn digest_at(&self, index: u64) -> Option<StateDigest> {
        let position = self.digests.binary_search_by_key(&index, |(index, _)| *index).ok()?;
        Some(self.digests[position].1)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::raft;

    #[test]
    fn only_the_latest_digests_are_remembered_and_none_of_before_the_first_entry() {
        let mut recent = RecentDigests::default();
        recent.push(&Applied::default());
        assert_eq!(recent.digest_at(0), None);
        let after = |index| Applied { last: Some(raft::log_id(1, 1, index)), ..Applied::default() };
        let last = u64::try_from(REMEMBERED).unwrap();
        (0..last).for_each(|index| recent.push(&after(index)));
        assert_eq!(recent.digest_at(0), Some(after(0).digest()));
        recent.push(&after(last));
        assert_eq!([recent.digest_at(0), recent.digest_at(1)], [None, Some(after(1).digest())]);
    }
}
