//! Digest of the whole state, by which replicas are compared at the same entry and voters sign a snapshot.
//!
//! The sum of all rows is a set hash that is updated incrementally (`types::set_hash`, 2 KiB). The digest is BLAKE3 of
//! that sum, the last applied entry and the membership. It is a commitment: it is not feasible to find other rows, or
//! other voters, with the same digest (`docs/dev/design/consensus.md`).

use std::collections::VecDeque;

use crate::live::Applied;

/// How many recent entries' digests are kept, so that replicas a few entries apart can still be compared.
const REMEMBERED: usize = 4096;

pub type StateDigest = [u8; 32];

/// The digest of a state, from its encoded [`Applied`].
pub(crate) fn state_digest(form: &[u8]) -> StateDigest {
    blake3::derive_key("strongroom 2026 state digest", form)
}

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

/// The state after one log entry, as voters sign it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct SignedStateSummary {
    /// Index of the last applied entry.
    pub index: u64,
    /// The state digest, which covers that entry's whole log id, the Raft membership and all rows.
    pub digest: StateDigest,
}

#[cfg(test)]
mod tests {
    use openraft::CommittedLeaderId;

    use super::*;
    use crate::raft::LogId;

    #[test]
    fn only_the_latest_digests_are_remembered_and_none_of_before_the_first_entry() {
        let mut recent = RecentDigests::default();
        recent.push(&Applied::default());
        assert_eq!(recent.digest_at(0), None);
        let after =
            |index| Applied { last: Some(LogId::new(CommittedLeaderId::new(1, 1), index)), ..Applied::default() };
        let last = u64::try_from(REMEMBERED).unwrap();
        (0..last).for_each(|index| recent.push(&after(index)));
        assert_eq!(recent.digest_at(0), Some(after(0).digest()));
        recent.push(&after(last));
        assert_eq!([recent.digest_at(0), recent.digest_at(1)], [None, Some(after(1).digest())]);
    }

    #[test]
    fn the_digest_that_voters_sign_is_fixed() {
        let applied = Applied { last: Some(LogId::new(CommittedLeaderId::new(2, 1), 7)), ..Applied::default() };
        // The entry, no members, the field that is no longer used, and the sum of no rows.
        let form = [b"\x84\x83\x02\x01\x07\x82\xf6\x82\x80\x80\xf6\x59\x08\x00".as_slice(), &[0; 2048]].concat();
        assert_eq!(applied.digest(), blake3::derive_key("strongroom 2026 state digest", &form));
    }
}
