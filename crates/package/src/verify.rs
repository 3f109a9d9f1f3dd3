//! The offline verifier of receipts: a receipt, the file if there is one, a policy if there is one.

use std::{fmt, io::Read};

use strongroom_ledger::{Policy, PolicyFingerprint, VerifiedCheckpoint};
use strongroom_types::{RecordSeq, Unexplained, UnixMillis, Unknown};

use crate::{FileDigests, ProvedRecord, Receipt, ReceiptError, RecordParser, SealFacts, UnknownPartsFinder, evidence};

/// The facts that a receipt proves. Only [`verify_receipt`] makes one.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct ReceiptVerdict {
    /// The original, the times, the device and the unit.
    pub facts: SealFacts,
    /// The record of the seal.
    pub seq: RecordSeq,
    /// The compliance clock at the seal.
    pub clock: UnixMillis,
    /// The checkpoint that holds it, and who cosigned that when.
    pub checkpoint: VerifiedCheckpoint,
    /// The file's length and digests, all equal to the sealed original's; none where no file was given.
    pub file: Option<FileDigests>,
    /// How far this can be believed.
    pub trust: TrustSource,
    /// What its records say beyond that, in a later release's terms.
    pub unexplained: Unexplained,
}

/// Whose word a verdict rests on.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum TrustSource {
    /// No policy was given. The receipt agrees with itself, but a forger could have chosen the keys.
    SelfConsistent {
        /// The policy in the receipt.
        policy: PolicyFingerprint,
    },
    /// The policy that was given from elsewhere is that of the receipt, or leads to it.
    Trusted {
        /// The given policy.
        policy: PolicyFingerprint,
        /// Changes of the voter set between it and the checkpoint, each cosigned by a majority of the set before.
        voter_changes: usize,
    },
    /// The way from the given policy passes a record of an unknown act. That record is genuine and names the next policy, but
    /// it may as well propose that policy as put it in force.
    Unfollowed {
        /// The given policy.
        policy: PolicyFingerprint,
    },
}

impl TrustSource {
    /// What is left of it at the end of these voter changes.
    pub(crate) fn after_voter_changes(self, changes: &[ProvedRecord], reader: &impl UnknownPartsFinder) -> Self {
        let Self::Trusted { policy, .. } = self else { return self };
        let mut crossed = changes.iter().skip_while(|change| change.policy.fingerprint() != policy);
        let is_unknown = crossed.any(|change| reader.unknown(&change.record).iter().any(Unknown::is_act));
        if is_unknown { Self::Unfollowed { policy } } else { self }
    }
}

impl fmt::Display for TrustSource {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::SelfConsistent { policy } => {
                write!(f, "self-consistent only: no policy was given to check against the receipt's own, {policy}")
            }
            Self::Trusted { policy, voter_changes: 0 } => write!(f, "trusted under the given policy {policy}"),
            Self::Trusted { policy, voter_changes } => {
                write!(f, "trusted under the given policy {policy}, after {voter_changes} changes of the voters")
            }
            Self::Unfollowed { policy } => write!(f, "not followed from the given policy {policy}"),
        }
    }
}

/// Verifies a receipt: that it reads, that its fields say what its record says, that the record is in the ledger, that
/// the checkpoint counts under the receipt's policy, that this policy is the given one or follows from it, and that the
/// file is the sealed original.
///
/// `policy` must have come from somewhere else than the receipt: published, printed on a stamped letter, or kept.
/// It may be a history of several policies. Look at the verdict's `trust` and `unexplained` before you call the receipt valid.
pub fn verify_receipt(
    receipt: &[u8],
    file: Option<&mut dyn Read>,
    policy: Option<&str>,
    reader: &impl RecordParser,
) -> Result<ReceiptVerdict, ReceiptError> {
    let receipt = Receipt::parse_canonical(receipt, reader)?;
    let checkpoint = receipt.verify(reader)?;
    let trust = determine_trust_source(&receipt, policy)?.after_voter_changes(receipt.voter_changes(), reader);
    let file = file.map(|file| check_file_matches_seal(receipt.facts(), file)).transpose()?;
    let unexplained =
        evidence::find_unknown_parts(receipt.voter_changes().iter().chain([receipt.seal_record()]), reader);
    let facts = receipt.facts().clone();
    let leaf = receipt.seal_record().leaf;
    Ok(ReceiptVerdict { facts, seq: leaf.seq, clock: leaf.clock, checkpoint, file, trust, unexplained })
}

fn determine_trust_source(receipt: &Receipt, given: Option<&str>) -> Result<TrustSource, ReceiptError> {
    let own = receipt.seal_record().policy.fingerprint();
    let Some(given) = given else { return Ok(TrustSource::SelfConsistent { policy: own }) };
    let given = Policy::parse_history(given).map_err(ReceiptError::GivenPolicy)?;
    match receipt.policies().rev().enumerate().find(|(_, held)| given.contains(held)) {
        Some((voter_changes, policy)) => Ok(TrustSource::Trusted { policy: policy.fingerprint(), voter_changes }),
        None => Err(ReceiptError::OtherPolicy { given: given[given.len() - 1].fingerprint(), receipt: own }),
    }
}

fn check_file_matches_seal(facts: &SealFacts, file: &mut dyn Read) -> Result<FileDigests, ReceiptError> {
    // One byte more than was sealed is enough to know, however long the file is.
    let mut bounded = file.take(facts.size_bytes.saturating_add(1));
    let digests = FileDigests::from_reader(&mut bounded).map_err(ReceiptError::ReadFile)?;
    if digests.size_bytes != facts.size_bytes {
        return Err(ReceiptError::FileSize { sealed: facts.size_bytes, found: digests.size_bytes });
    }
    if digests.sha256 != facts.sha256 {
        let sealed = facts.sha256.to_string();
        let found = digests.sha256.to_string();
        return Err(ReceiptError::FileDigest { digest: "SHA-256", sealed, found });
    }
    if digests.blake3 != facts.blake3 {
        let sealed = facts.blake3.to_string();
        let found = digests.blake3.to_string();
        return Err(ReceiptError::FileDigest { digest: "BLAKE3", sealed, found });
    }
    Ok(digests)
}

#[cfg(test)]
mod tests;
