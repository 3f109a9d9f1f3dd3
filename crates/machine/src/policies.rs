//! The current and earlier policies by which checkpoints are verified. Each replacement of a voter leads from one to
//! the next.
//!
//! ```text
//!  policy 0 ── record of the replacement ── a checkpoint under policy 0 covers it ──▶ policy 1 ── …
//!              (no effect yet)              (kept here as proof of the step)
//! ```
//! The old voters cosign until that checkpoint is published, so that a disk, a receipt or an auditor that trusts them
//! can follow the change. The cluster's own row keeps the first policy, which is the genesis file's.

use strongroom_custody::base::cluster::CLUSTER;
use strongroom_ledger::{Policy, PolicyFingerprint, SignedCheckpoint, TlogProof, VerifierKey, tree};
use strongroom_package::ProvedRecord;
use strongroom_topology::read;
use strongroom_types::{
    NodeId, RecordSeq, Refusal, limits, msg,
    rows::{RowError, Rows, Table},
};

use crate::{checkpoint::CheckpointRow, error::internal_refusal};

/// Steps from one policy to the next, by the record that decided.
pub(crate) const POLICY_CHANGES: Table<RecordSeq, PolicyChangeRow> = Table::new(173, "policy_changes");

/// A step from one policy to the next.
#[derive(Clone, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub struct PolicyChangeRow {
    /// The record of the replacement.
    #[n(0)]
    pub seq: RecordSeq,
    #[n(1)]
    pub before: String,
    #[n(2)]
    pub after: String,
    /// The first checkpoint that covers the record, verified under the old policy. None until it is published.
    #[n(3)]
    pub settled: Option<CheckpointRow>,
    /// Set for a restore, in which two people chose the voters after the quorum was lost. It takes effect at once, and
    /// the new voters cosign it.
    #[n(4)]
    pub restored: Option<bool>,
}

impl PolicyChangeRow {
    /// Whether the new policy has taken effect.
    #[must_use]
    pub const fn has_taken_effect(&self) -> bool {
        self.settled.is_some() || matches!(self.restored, Some(true))
    }

    /// Whether this step took effect before the checkpoint of `size` records. The checkpoint that settles a replacement
    /// is the old voters' last. The one that settles a restore is the new voters' first.
    fn took_effect_before(&self, size: u64) -> bool {
        match (&self.settled, self.restored) {
            (_, Some(true)) => self.seq.0 < size,
            (settled, _) => settled.as_ref().is_some_and(|settled| settled.size < size),
        }
    }
}

/// Every step, oldest first.
pub fn read_changes(rows: &(impl Rows + ?Sized)) -> Result<Vec<PolicyChangeRow>, RowError> {
    Ok(POLICY_CHANGES.scan(rows, &(), None, limits::PAGE_ROWS_MAX)?.into_iter().map(|(_, row)| row).collect())
}

/// The number of steps that have taken effect.
pub fn effective_change_count(rows: &(impl Rows + ?Sized)) -> Result<usize, RowError> {
    Ok(read_changes(rows)?.iter().filter(|change| change.has_taken_effect()).count())
}

/// The record that put the keys of the last rotation in force.
pub fn last_key_rotation_seq(rows: &(impl Rows + ?Sized)) -> Result<Option<RecordSeq>, RowError> {
    fn log_key_line(policy: &str) -> Option<&str> {
        policy.lines().find(|line| line.starts_with("log "))
    }
    let rotates = |change: &PolicyChangeRow| {
        change.restored != Some(true) && log_key_line(&change.before) != log_key_line(&change.after)
    };
    Ok(read_changes(rows)?.into_iter().rfind(rotates).map(|change| change.seq))
}

/// Text of the policy that the next checkpoint must satisfy. None before the cluster is created.
pub fn current_policy_text(rows: &(impl Rows + ?Sized)) -> Result<Option<String>, RowError> {
    let settled = read_changes(rows)?.into_iter().rfind(PolicyChangeRow::has_taken_effect);
    match settled {
        Some(change) => Ok(Some(change.after)),
        None => Ok(CLUSTER.read(rows, &())?.map(|cluster| cluster.policy)),
    }
}

/// The step that no published checkpoint covers yet.
pub fn unsettled_change(rows: &(impl Rows + ?Sized)) -> Result<Option<PolicyChangeRow>, RowError> {
    Ok(read_changes(rows)?.into_iter().rfind(|change| change.settled.is_none()))
}

/// The policy after the voters change from `before` to `after`. None if no valid policy results.
pub fn policy_after_voter_change(
    rows: &dyn Rows,
    before: &[NodeId],
    after: &[NodeId],
) -> Result<Option<Policy>, RowError> {
    let Some(policy) = current_policy_text(rows)? else { return Ok(None) };
    let keys = |nodes: &[NodeId], others: &[NodeId]| {
        let only = nodes.iter().filter(|node| !others.contains(node));
        only.map(|node| cosigner_key(rows, *node)).collect::<Result<Option<Vec<_>>, _>>()
    };
    let (Some(leaving), Some(joining)) = (keys(before, after)?, keys(after, before)?) else { return Ok(None) };
    Ok(parse_stored_policy(&policy)?.with_voters_replaced(&leaving, joining).ok())
}

/// The policy that a published checkpoint satisfied, and the steps to it from the first one.
pub fn changes_and_policy_of_checkpoint(
    rows: &(impl Rows + ?Sized),
    size: u64,
) -> Result<(Vec<PolicyChangeRow>, Option<Policy>), RowError> {
    let mut steps = read_changes(rows)?;
    steps.retain(|step| step.took_effect_before(size));
    let text = match steps.last() {
        Some(step) => Some(step.after.clone()),
        None => CLUSTER.read(rows, &())?.map(|cluster| cluster.policy),
    };
    Ok((steps, text.map(|text| parse_stored_policy(&text)).transpose()?))
}

/// Whether the newest checkpoint is under another of the cluster's policies than `pinned`. That happens briefly while
/// voters change: a disk would refuse the checkpoint although nothing is wrong.
pub fn is_checkpoint_under_other_policy(rows: &dyn Rows, pinned: PolicyFingerprint) -> Result<bool, RowError> {
    let Some(checkpoint) = crate::checkpoint::CHECKPOINT.read(rows, &())? else { return Ok(false) };
    if changes_and_policy_of_checkpoint(rows, checkpoint.size)?.1.is_none_or(|policy| policy.fingerprint() == pinned) {
        return Ok(false);
    }
    for step in read_changes(rows)? {
        if parse_stored_policy(&step.before)?.fingerprint() == pinned
            || parse_stored_policy(&step.after)?.fingerprint() == pinned
        {
            return Ok(true);
        }
    }
    Ok(false)
}

/// A record with everything that proves it under the checkpoint of `size` records and its policy.
pub fn prove_record(
    rows: &dyn Rows,
    seq: RecordSeq,
    size: u64,
    note: &[u8],
    policy: Policy,
) -> Result<ProvedRecord, Refusal> {
    let stored = tree::read_verified_record(rows, seq)
        .map_err(internal_refusal)?
        .ok_or_else(|| Refusal::not_found(msg!("the-ledger-record", record = seq)))?;
    let leaf = tree::find_leaf(rows, seq)
        .map_err(internal_refusal)?
        .ok_or_else(|| Refusal::not_found(msg!("the-ledger-leaf", record = seq)))?;
    let inclusion = tree::inclusion_proof(rows, seq, size).map_err(internal_refusal)?;
    let signed = SignedCheckpoint::parse_canonical(note).map_err(internal_refusal)?;
    Ok(ProvedRecord {
        record: stored.record,
        salt: stored.salt,
        proof: TlogProof::from_leaf_and_inclusion(&leaf, inclusion, signed),
        leaf,
        policy,
    })
}

/// The proof of a step under its old policy.
pub fn prove_policy_change(
    rows: &dyn Rows,
    step: &PolicyChangeRow,
    settled: &CheckpointRow,
) -> Result<ProvedRecord, Refusal> {
    let policy = parse_stored_policy(&step.before).map_err(internal_refusal)?;
    prove_record(rows, step.seq, settled.size, &settled.note, policy)
}

/// The proofs of the steps that lead to a checkpoint's policy, oldest first.
pub fn change_proofs(rows: &dyn Rows, size: u64) -> Result<Vec<ProvedRecord>, Refusal> {
    let (steps, _) = changes_and_policy_of_checkpoint(rows, size).map_err(internal_refusal)?;
    steps
        .iter()
        .filter_map(|step| Some((step, step.settled.as_ref()?)))
        .map(|(step, at)| prove_policy_change(rows, step, at))
        .collect()
}

/// The nodes that may cosign the next checkpoint, and its quorum. These are the policy's voters, one of which may be
/// about to lose or gain its vote.
pub fn cosigners_and_quorum(rows: &dyn Rows) -> Result<(Vec<NodeId>, usize), RowError> {
    cosigners_and_quorum_among_likely(rows, [])
}

/// As [`cosigners_and_quorum`], but reads no other node's row if all of them are among the `likely`.
pub fn cosigners_and_quorum_among_likely(
    rows: &dyn Rows,
    likely: impl IntoIterator<Item = NodeId>,
) -> Result<(Vec<NodeId>, usize), RowError> {
    let Some(policy) = current_policy_text(rows)? else { return Ok((Vec::new(), 0)) };
    let policy = parse_stored_policy(&policy)?;
    let is_listed = |vkey: &str| vkey.parse().is_ok_and(|key: VerifierKey| policy.voters().contains(&key));
    let mut nodes = Vec::new();
    for id in likely {
        nodes.extend(read::node(rows, id)?.filter(|node| is_listed(&node.cosigner_vkey)));
    }
    if nodes.len() < policy.voters().len() {
        nodes = read::nodes(rows)?.into_iter().filter(|node| is_listed(&node.cosigner_vkey)).collect();
    }
    Ok((nodes.iter().map(|node| node.id).collect(), policy.majority()))
}

/// A node's cosigner key, if the node is registered.
pub fn cosigner_key(rows: &dyn Rows, node: NodeId) -> Result<Option<VerifierKey>, RowError> {
    Ok(read::node(rows, node)?.and_then(|row| row.cosigner_vkey.parse().ok()))
}

/// Parses the stored text of a policy.
pub fn parse_stored_policy(text: &str) -> Result<Policy, RowError> {
    Policy::parse_canonical(text)
        .map_err(|error| RowError::Corrupt { table: POLICY_CHANGES.name, detail: error.to_string() })
}
