//! The request to a witness 见证方, and how it decides (C2SP tlog-witness).
//!
//! ```text
//!  old 5                 the size that the witness cosigned last
//!  HASH                  the proof that the new tree begins with that one
//!  …
//!
//!  SIGNED CHECKPOINT
//! ```
//!
//! The standard asks only for the log's signature. Every voter has that key, and with it one voter alone could lead a witness onto
//! a false tree for good. So our witness also asks for the cosignatures of most voters.

use std::fmt;

use crate::{Checkpoint, ConsistencyProof, Cosignature, Policy, SignedCheckpoint, TreeHead, VerifyError, text};

/// The content type of the answer that names the size which the witness cosigned last.
pub const SIZE_TYPE: &str = "text/x.tlog.size";

const PROOF_LINES_MAX: usize = 63;
const SIGNATURE_LINES_MAX: usize = 100;

/// The body of `add-checkpoint`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct AddCheckpoint {
    /// From the size that the witness cosigned last.
    pub proof: ConsistencyProof,
    pub checkpoint: SignedCheckpoint,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum WitnessRefusal {
    /// Not the text form.
    Malformed,
    OtherLog,
    /// Not signed by the log and most voters that the witness knows.
    NotSigned,
    /// The proof starts at another size than the witness has. The caller only has to ask again.
    OtherOldSize,
    /// The tree has fewer leaves than the witness has cosigned.
    Shorter {
        size: u64,
    },
    /// The same size with another root. The two checkpoints prove a fork to anybody.
    OtherRoot,
    /// The tree is not shown to begin with the one that the witness has cosigned.
    NotContinued {
        size: u64,
    },
}

impl WitnessRefusal {
    /// The HTTP status that the standard gives it.
    #[must_use]
    pub const fn http_status(self) -> u16 {
        match self {
            Self::Malformed => 400,
            Self::NotSigned => 403,
            Self::OtherLog => 404,
            Self::OtherOldSize | Self::Shorter { .. } => 409,
            Self::NotContinued { .. } | Self::OtherRoot => 422,
        }
    }
}

impl fmt::Display for AddCheckpoint {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        writeln!(f, "old {}", self.proof.old_size)?;
        self.proof.hashes.iter().try_for_each(|hash| writeln!(f, "{}", text::to_hash_line(hash)))?;
        write!(f, "\n{}", self.checkpoint)
    }
}

/// The checkpoint that a witness may cosign after `last`, with the signatures of log and voters. It must store it first.
pub fn verify_request(policy: &Policy, last: TreeHead, request: &[u8]) -> Result<SignedCheckpoint, WitnessRefusal> {
    let (proof, checkpoint, signatures) = parse_request(request).ok_or(WitnessRefusal::Malformed)?;
    if checkpoint.origin() != policy.origin() {
        return Err(WitnessRefusal::OtherLog);
    }
    let signed = verify_known_signatures(policy, &checkpoint, &signatures).ok_or(WitnessRefusal::NotSigned)?;
    let head = checkpoint.head();
    if proof.old_size > head.size {
        return Err(WitnessRefusal::Malformed);
    }
    if head.size < last.size {
        return Err(WitnessRefusal::Shorter { size: head.size });
    }
    if proof.old_size != last.size {
        return Err(WitnessRefusal::OtherOldSize);
    }
    if head.size == last.size && head != last {
        return Err(WitnessRefusal::OtherRoot);
    }
    proof.verify(last, head).map_err(|_| WitnessRefusal::NotContinued { size: head.size })?;
    Ok(signed)
}

fn parse_request(request: &[u8]) -> Option<(ConsistencyProof, Checkpoint, Vec<&str>)> {
    let (proof, note) = std::str::from_utf8(request).ok()?.split_once("\n\n")?;
    let (checkpoint, signatures) = note.split_once("\n\n")?;
    let checkpoint = Checkpoint::parse_canonical(&format!("{checkpoint}\n")).ok()?;
    let mut lines = proof.split('\n');
    let old_size = text::from_decimal(lines.next()?.strip_prefix("old ")?)?;
    let hashes: Vec<_> = lines.map(text::from_hash_line).collect::<Option<_>>()?;
    let signatures: Vec<_> = signatures.split_inclusive('\n').collect();
    let fits = hashes.len() <= PROOF_LINES_MAX && signatures.len() <= SIGNATURE_LINES_MAX;
    fits.then_some((ConsistencyProof { old_size, new_size: checkpoint.head().size, hashes }, checkpoint, signatures))
}

/// The checkpoint with the signatures of log and voters, where they are enough. Other lines are ignored, as the standard asks.
fn verify_known_signatures(policy: &Policy, checkpoint: &Checkpoint, lines: &[&str]) -> Option<SignedCheckpoint> {
    let alone = |line: &&str| SignedCheckpoint::parse_canonical(format!("{checkpoint}\n{line}").as_bytes()).ok();
    let mut signed = lines.iter().filter_map(alone).find(|signed| policy.check_log_signature(signed).is_ok())?;
    for cosignature in lines.iter().filter_map(|line| Cosignature::parse_canonical(line).ok()) {
        if policy.check_cosignature(checkpoint, &cosignature).is_ok_and(|by| by.is_voter) {
            signed = signed.with_cosignature(cosignature).ok()?;
        }
    }
    matches!(policy.verify_parsed(&signed), Ok(_) | Err(VerifyError::WitnessesMissing { .. })).then_some(signed)
}

#[cfg(test)]
mod tests {
    use strongroom_types::{UnixMillis, rows::MemoryRows};

    use super::*;
    use crate::{CosignerKey, LogKey, WitnessQuorum, tree};

    fn log_key(seed: u8) -> LogKey {
        LogKey::from_seed("log".parse().unwrap(), [seed; 32].into()).unwrap()
    }

    fn voter_key(number: u8) -> CosignerKey {
        CosignerKey::from_seed(format!("n{number}").parse().unwrap(), [number; 32].into()).unwrap()
    }

    /// Each letter is a record.
    fn add_checkpoint_request(records: &str, old_size: u64, log: &LogKey, voters: &[u8]) -> AddCheckpoint {
        let mut rows = MemoryRows::default();
        for record in records.bytes() {
            tree::append_record(&mut rows, UnixMillis(0), &[0; 32], vec![record]).unwrap();
        }
        let head = tree::head(&rows).unwrap();
        let mut checkpoint = log.sign(head).unwrap();
        for number in voters {
            let cosignature = voter_key(*number).cosign(checkpoint.checkpoint(), UnixMillis(0)).unwrap();
            checkpoint = checkpoint.with_cosignature(cosignature).unwrap();
        }
        AddCheckpoint { proof: tree::consistency_proof(&rows, old_size, head.size).unwrap(), checkpoint }
    }

    #[test]
    fn a_witness_cosigns_only_what_most_voters_signed_and_what_continues_its_tree() {
        let voters = [1, 2, 3].map(|number| voter_key(number).verifier().clone()).to_vec();
        let policy = Policy::new(log_key(0).verifier().clone(), voters, Vec::new(), WitnessQuorum::Optional).unwrap();
        let last = add_checkpoint_request("abcde", 0, &log_key(0), &[]).checkpoint.checkpoint().head();
        let signed =
            |log_seed, voters: &[u8]| add_checkpoint_request("abcdefg", 5, &log_key(log_seed), voters).to_string();
        let of = |records, old_size| add_checkpoint_request(records, old_size, &log_key(0), &[1, 2]).to_string();
        let alone = signed(0, &[1]);
        let twice = format!("{alone}{}\n", alone.lines().next_back().unwrap());
        for (asked, expected) in [
            (of("abcdefg", 5), None),
            (of("abcde", 5), None),
            (signed(0, &[1, 2, 9]), None),
            (of("abcdefg", 0), Some(WitnessRefusal::OtherOldSize)),
            (of("abcdXfg", 4), Some(WitnessRefusal::OtherOldSize)),
            (of("abcd", 0), Some(WitnessRefusal::Shorter { size: 4 })),
            (of("abcdX", 5), Some(WitnessRefusal::OtherRoot)),
            (of("abXdefg", 5), Some(WitnessRefusal::NotContinued { size: 7 })),
            (alone, Some(WitnessRefusal::NotSigned)),
            (twice, Some(WitnessRefusal::NotSigned)),
            (signed(0, &[1, 9]), Some(WitnessRefusal::NotSigned)),
            (signed(8, &[1, 2]), Some(WitnessRefusal::NotSigned)),
            (of("abcdefg", 5).replace("\nlog\n", "\nother\n"), Some(WitnessRefusal::OtherLog)),
            (of("abcdefg", 5).replace("old 5", "old 8"), Some(WitnessRefusal::Malformed)),
            (of("abcdefg", 5).replace("old 5", "old 05"), Some(WitnessRefusal::Malformed)),
        ] {
            assert_eq!(verify_request(&policy, last, asked.as_bytes()).err(), expected, "{asked}");
        }
        let good = of("abcdefg", 5).into_bytes();
        assert!((0..good.len()).all(|length| verify_request(&policy, last, &good[..length]).is_err()));
    }
}
