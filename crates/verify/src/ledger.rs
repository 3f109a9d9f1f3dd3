//! What `verify` checks of the ledger itself: a lone `.tlog-proof`, and that there is only one ledger.

use std::fs;
use std::path::{Path, PathBuf};

use strongroom_client::Failure;
use strongroom_ledger::{ConsistencyProof, Policy, TlogProof, VerifiedCheckpoint};
use strongroom_package::fork::{self, ForkError};
use strongroom_types::{RecordSeq, msg, with_causes};

/// A checkpoint from elsewhere, and the proofs that lead to it or from it.
pub(crate) struct Elsewhere {
    checkpoint: VerifiedCheckpoint,
    proofs: Vec<ConsistencyProof>,
}

impl Elsewhere {
    /// The checkpoint is verified first: a damaged file must not accuse a cluster.
    pub(crate) fn read(path: &Path, proofs: &[PathBuf], policy: Option<&str>) -> Result<Self, Failure> {
        let checkpoint = needed(policy)?.verify(text(path)?.as_bytes()).map_err(|error| unproved(path, &error))?;
        let proof =
            |path: &PathBuf| ConsistencyProof::parse_canonical(&text(path)?).map_err(|error| unproved(path, &error));
        Ok(Self { checkpoint, proofs: proofs.iter().map(proof).collect::<Result<_, _>>()? })
    }

    /// Whether the checkpoints of what lies at `path` are of the same ledger.
    pub(crate) fn compare(&self, path: &Path, own: &[&VerifiedCheckpoint]) -> Result<(), Failure> {
        let (mut lacking, mut commands) = (None, Vec::new());
        for error in own.iter().filter_map(|own| fork::compare([own, &self.checkpoint], &self.proofs).err()) {
            let failure = unproved(path, &error);
            let ForkError::NoProof { small, large } = error else {
                return Err(failure.hint(msg!("hint-keep-files-notify-auditor")));
            };
            commands.push(format!("`strongroom ledger consistency {small} {large}`"));
            lacking = Some(failure);
        }
        let hint = msg!("hint-request-consistency-proof", commands = commands.join(" + "));
        lacking.map_or(Ok(()), |failure| Err(failure.hint(hint)))
    }
}

/// Which record a `.tlog-proof` proves, under which checkpoint.
pub(crate) fn inclusion(path: &Path, policy: Option<&str>) -> Result<(RecordSeq, VerifiedCheckpoint), Failure> {
    let proof = TlogProof::parse_canonical(&text(path)?).map_err(|error| unproved(path, &error))?;
    let leaf = proof.leaf().ok_or_else(|| Failure::failed(msg!("proof-leaf-missing")))?;
    Ok((leaf.seq, proof.verify(&leaf, &needed(policy)?).map_err(|error| unproved(path, &error))?))
}

/// The policy that was given, where nothing can be done without one.
pub(crate) fn needed(policy: Option<&str>) -> Result<Policy, Failure> {
    let policy = policy.ok_or_else(|| Failure::usage(msg!("verification-policy-required")))?;
    Policy::parse_canonical(policy)
        .map_err(|error| Failure::caused_by(msg!("given-policy-unreadable"), with_causes!(error)))
}

fn text(path: &Path) -> Result<String, Failure> {
    fs::read_to_string(path).map_err(Failure::file("read", path))
}

fn unproved(path: &Path, error: &dyn std::error::Error) -> Failure {
    Failure::caused_by(msg!("path-verification-failed", path), with_causes!(error))
}
