//! Digest of the whole state, by which replicas are compared at the same entry and voters sign a snapshot.
//!
//! The sum of all rows is a set hash that is updated incrementally (`types::set_hash`, 2 KiB). The digest is BLAKE3 of
//! that sum, the last applied entry and the membership. It is a commitment: it is not feasible to find other rows, or
//! other voters, with the same digest (`docs/dev/design/consensus.md`).

pub type StateDigest = [u8; 32];

/// The digest of a state, from its encoded [`Applied`](crate::live::Applied).
pub(crate) fn state_digest(form: &[u8]) -> StateDigest {
    blake3::derive_key("strongroom 2026 state digest", form)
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
    use crate::{live::Applied, raft};

    #[test]
    fn the_digest_that_voters_sign_is_fixed() {
        let applied = Applied { last: Some(raft::log_id(2, 1, 7)), ..Applied::default() };
        // The entry, no members, the field that is no longer used, and the sum of no rows.
        let form = [b"\x84\x83\x02\x01\x07\x82\xf6\x82\x80\x80\xf6\x59\x08\x00".as_slice(), &[0; 2048]].concat();
        assert_eq!(applied.digest(), blake3::derive_key("strongroom 2026 state digest", &form));
    }
}
