//! Whether a checkpoint is of the same ledger as one from elsewhere, such as a witness's.
//!
//! Signatures cannot show this: a cluster that was copied, or put back to an older state, signs with the same keys.

use strongroom_ledger::{ConsistencyProof, VerifiedCheckpoint};
use strongroom_types::ToMessage;

/// Why two checkpoints are not shown to be of one ledger.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error, ToMessage)]
pub enum ForkError {
    #[message("checkpoint-cluster-mismatch")]
    OtherCluster,
    #[message("ledger-fork-same-size", size = _0)]
    Forked(u64),
    #[message("ledger-or-clocks-rolled-back", earlier_size = large, later_size = small)]
    RolledBack { small: u64, large: u64 },
    #[message("ledger-consistency-proof-failed", larger_size = large, smaller_size = small)]
    NotConsistent { small: u64, large: u64 },
    #[message("ledger-consistency-proof-missing", larger_size = large, smaller_size = small)]
    NoProof { small: u64, large: u64 },
}

/// Compares two checkpoints. If their sizes differ, one of `proofs` must lead from the smaller to the larger.
pub fn check_same_ledger(mut both: [&VerifiedCheckpoint; 2], proofs: &[ConsistencyProof]) -> Result<(), ForkError> {
    both.sort_by_key(|checkpoint| checkpoint.head().size);
    let [small, large] = both.map(|checkpoint| checkpoint.head().size);
    let [smaller, larger] = both;
    if smaller.origin() != larger.origin() {
        return Err(ForkError::OtherCluster);
    }
    if small == large {
        return if smaller.head() == larger.head() { Ok(()) } else { Err(ForkError::Forked(small)) };
    }
    let proof = proofs.iter().find(|proof| (proof.old_size, proof.new_size) == (small, large));
    let [small_times, large_times] =
        both.map(|one| one.cosigned_by().iter().filter(|by| by.is_voter).map(|by| by.time));
    let has_shrunk = small_times.min() > large_times.max();
    match proof.map(|proof| proof.verify(smaller.head(), larger.head())) {
        Some(Ok(())) => Ok(()),
        Some(Err(_)) | None if has_shrunk => Err(ForkError::RolledBack { small, large }),
        Some(Err(_)) => Err(ForkError::NotConsistent { small, large }),
        None => Err(ForkError::NoProof { small, large }),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::testing::{self, Cluster};

    #[test]
    fn two_ledgers_of_one_size_are_a_fork() {
        let ours = testing::cluster_with_proved_seal().1.verify().unwrap();
        let mut twin = Cluster::new();
        let [.., last] = [(); 3].map(|()| twin.append_seal_record(&twin.sample_seal_facts()));
        assert_eq!(check_same_ledger([&ours, &ours], &[]), Ok(()));
        assert_eq!(
            check_same_ledger([&ours, &twin.prove_record(last).verify().unwrap()], &[]),
            Err(ForkError::Forked(3))
        );
    }
}
