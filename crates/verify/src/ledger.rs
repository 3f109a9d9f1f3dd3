//! The checks of the ledger itself: a lone `.tlog-proof`, and that there is only one ledger.

use std::path::{Path, PathBuf};

use strongroom_client::Failure;
use strongroom_i18n::text_file;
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
    pub(crate) fn read_checkpoint_and_proofs(
        path: &Path,
        proofs: &[PathBuf],
        policy: Option<&str>,
    ) -> Result<Self, Failure> {
        let note = read_text_file(path)?;
        let checkpoint = verify_under_any_policy(path, policy, |policy| policy.verify(note.as_bytes()))?;
        let proof = |path: &PathBuf| {
            ConsistencyProof::parse_canonical(&read_text_file(path)?)
                .map_err(|error| verification_failure(path, &error))
        };
        Ok(Self { checkpoint, proofs: proofs.iter().map(proof).collect::<Result<_, _>>()? })
    }

    /// Whether the checkpoints of what lies at `path` are of the same ledger.
    pub(crate) fn check_same_ledger(&self, path: &Path, own: &[&VerifiedCheckpoint]) -> Result<(), Failure> {
        let mut lacking = None;
        let mut commands = Vec::new();
        for error in own.iter().filter_map(|own| fork::check_same_ledger([own, &self.checkpoint], &self.proofs).err()) {
            let failure = verification_failure(path, &error);
            let ForkError::NoProof { small, large } = error else {
                return Err(failure.or_hint(msg!("hint-keep-files-notify-auditor")));
            };
            commands.push(format!("`strongroom ledger consistency {small} {large}`"));
            lacking = Some(failure);
        }
        let hint = msg!("hint-request-consistency-proof", commands = commands.join(" + "));
        lacking.map_or(Ok(()), |failure| Err(failure.or_hint(hint)))
    }
}

/// Which record a `.tlog-proof` proves, under which checkpoint.
pub(crate) fn verify_inclusion_proof_file(
    path: &Path,
    policy: Option<&str>,
) -> Result<(RecordSeq, VerifiedCheckpoint), Failure> {
    let proof =
        TlogProof::parse_canonical(&read_text_file(path)?).map_err(|error| verification_failure(path, &error))?;
    let leaf = proof.leaf().ok_or_else(|| Failure::failed(msg!("proof-leaf-missing")))?;
    Ok((leaf.seq, verify_under_any_policy(path, policy, |policy| proof.verify(&leaf, policy))?))
}

/// Verifies under the newest of the given policies that takes it. The error is the newest policy's.
fn verify_under_any_policy<E: std::error::Error>(
    path: &Path,
    policies: Option<&str>,
    verify: impl Fn(&Policy) -> Result<VerifiedCheckpoint, E>,
) -> Result<VerifiedCheckpoint, Failure> {
    let policies = parse_required_policies(policies)?;
    let found = policies.iter().rev().find_map(|policy| verify(policy).ok());
    found.map_or_else(|| verify(&policies[policies.len() - 1]), Ok).map_err(|error| verification_failure(path, &error))
}

/// The policies that were given, oldest first, where nothing can be done without one.
pub(crate) fn parse_required_policies(policy: Option<&str>) -> Result<Vec<Policy>, Failure> {
    let policy = policy.ok_or_else(|| Failure::usage(msg!("verification-policy-required")))?;
    Policy::parse_history(policy)
        .map_err(|error| Failure::from_operation_and_cause(msg!("given-policy-unreadable"), with_causes!(error)))
}

fn read_text_file(path: &Path) -> Result<String, Failure> {
    text_file::read(path).map_err(Failure::file_error_mapper("read", path))
}

fn verification_failure(path: &Path, error: &dyn std::error::Error) -> Failure {
    Failure::from_operation_and_cause(msg!("path-verification-failed", path), with_causes!(error))
}
