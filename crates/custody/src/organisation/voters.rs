//! A voter 表决节点 is replaced (rules C2, C3): one loses its vote, a node in service gets it, by two people. In the same way
//! three voters become five, or five three.
//!
//! ```text
//!  propose(ops: old, new) ──▶ waits ──approve(security)──▶ decided ──a checkpoint of the voters before covers it──▶ counts
//!                               └──withdraw──▶ (as before)
//! ```
//! The record of the approval holds the fingerprint of the next policy 信任策略. So disks, receipts and auditors that trust
//! the old voters can learn to trust the new ones. The replacement counts once a majority of the old voters has
//! cosigned that record; `strongroom_machine` sees to this, because it can read the rows of nodes. Neither of the two
//! people sees footage or decides about it: ops run the machines, and security says whom the cluster trusts.

use strongroom_profile::act::Act;
use strongroom_types::{
    Message, NodeId, PrincipalId, Reason, RecordSeq, Refusal, Rule, UnixMillis, limits, msg,
    rows::{RowError, Rows, Table},
};

use crate::{
    base::{check::check_required_field, record::Facts, step::Stop},
    registers::{
        decision::Decision,
        two_person::{self, Proposal, ProposalOutcome},
    },
};

pub use crate::registers::two_person::ProposalOutcome as VoterChangeEnd;
pub use strongroom_record::policy::require_next_policy_fingerprint;

/// How many voters there may be: so many have a majority when one or two of them are gone.
const VOTER_COUNTS: [usize; 3] = [1, 3, 5];

/// Replacements of voters, newest first: the key is `newest_first` of the proposal's record.
pub const VOTER_CHANGES: Table<u64, VoterChangeRow> = Table::new(72, "voter_changes");

/// A replacement of a voter, numbered by the record of its proposal.
#[derive(Clone, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub struct VoterChangeRow {
    #[n(0)]
    pub seq: RecordSeq,
    /// Loses the vote.
    #[n(1)]
    pub old: NodeId,
    /// Gets the vote.
    #[n(2)]
    pub new: NodeId,
    #[n(3)]
    pub reason: String,
    #[n(4)]
    pub proposed_by: PrincipalId,
    #[n(5)]
    pub proposed_at: UnixMillis,
    /// None while it waits.
    #[n(6)]
    pub end: Option<ProposalOutcome>,
    /// Who votes afterwards, where their number changes. Then nobody is replaced, and `old` and `new` are 0.
    #[n(7)]
    #[cbor(default, skip_if = "strongroom_types::is_default")]
    pub wanted: Vec<NodeId>,
}

impl VoterChangeRow {
    /// Who votes after it, where these do before.
    #[must_use]
    pub fn voters_after(&self, voters: &[NodeId]) -> Vec<NodeId> {
        voters_after((self.old, self.new), &self.wanted, voters)
    }
}

impl Proposal for VoterChangeRow {
    const TABLE: Table<u64, Self> = VOTER_CHANGES;

    fn name(seq: RecordSeq) -> Message {
        msg!("the-voter-replacement", record = seq)
    }

    fn proposed(&self) -> (RecordSeq, &PrincipalId) {
        (self.seq, &self.proposed_by)
    }

    fn check_open(&self, _: Act) -> Result<(), Stop> {
        if self.end.is_some() {
            let message = msg!("voter-change-already-settled", record = self.seq);
            refuse!(WrongState, Rule::C3, message, msg!("hint-propose-again-if-needed"));
        }
        Ok(())
    }

    fn close(&mut self, end: ProposalOutcome) {
        self.end = Some(end);
    }

    fn facts(&self) -> Facts {
        facts!(Node = changed_node_names((self.old, self.new), &self.wanted))
    }
}

/// The voters after a change: those that are wanted, or the new one in place of the old one.
#[must_use]
pub fn voters_after((old, new): (NodeId, NodeId), wanted: &[NodeId], voters: &[NodeId]) -> Vec<NodeId> {
    let replaced = |voter: &NodeId| if *voter == old { new } else { *voter };
    let mut after: Vec<_> = if wanted.is_empty() { voters.iter().map(replaced).collect() } else { wanted.to_vec() };
    after.sort_unstable();
    after
}

/// Facts about the cluster that custody cannot read: `strongroom_machine` fills them in.
#[derive(Clone, Debug, Default, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub struct CurrentVoterFacts {
    /// Sorted by id.
    #[n(0)]
    pub voters: Vec<NodeId>,
    /// Nodes in service, sorted by id.
    #[n(1)]
    pub serving: Vec<NodeId>,
    /// Whether an approved replacement still lacks the cosignatures of the voters before it.
    #[n(2)]
    pub unsettled: bool,
    /// Text of the policy with the voters to come; empty if there is none.
    #[n(3)]
    pub policy: String,
    /// SHA-256 of that text.
    #[cbor(n(4), with = "minicbor::bytes")]
    pub policy_digest: [u8; 32],
    /// Nodes that do not keep the catalogue, sorted by id.
    #[n(5)]
    #[cbor(default, skip_if = "strongroom_types::is_default")]
    pub storage: Vec<NodeId>,
}

#[derive(Clone, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub struct ProposeVoter {
    #[n(0)]
    pub old: NodeId,
    #[n(1)]
    pub new: NodeId,
    #[n(2)]
    pub reason: String,
    #[n(3)]
    pub now: CurrentVoterFacts,
    /// Who votes afterwards, where their number changes; `old` and `new` are 0 then.
    #[n(4)]
    #[cbor(default, skip_if = "strongroom_types::is_default")]
    pub wanted: Vec<NodeId>,
}

impl ProposeVoter {
    /// Who it is about.
    pub(crate) fn node_names(&self) -> String {
        changed_node_names((self.old, self.new), &self.wanted)
    }
}

#[derive(Clone, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub struct ApproveVoter {
    /// Record of its proposal.
    #[n(0)]
    pub change: RecordSeq,
    #[n(1)]
    pub now: CurrentVoterFacts,
}

/// Withdraws a replacement before it is approved.
#[derive(Clone, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub struct WithdrawVoter {
    /// Record of its proposal.
    #[n(0)]
    pub change: RecordSeq,
    #[n(1)]
    pub reason: String,
}

/// The replacement that this record proposed.
pub fn read_change(rows: &(impl Rows + ?Sized), seq: RecordSeq) -> Result<VoterChangeRow, Stop> {
    two_person::read_proposal(rows, seq)
}

/// The replacement that waits for its approval.
pub fn waiting_change(rows: &(impl Rows + ?Sized)) -> Result<Option<VoterChangeRow>, RowError> {
    let newest = VOTER_CHANGES.scan(rows, &(), None, 1)?;
    Ok(newest.into_iter().map(|(_, row)| row).find(|row| row.end.is_none()))
}

/// Every replacement that was approved, newest first.
pub fn approved_changes(rows: &(impl Rows + ?Sized)) -> Result<Vec<VoterChangeRow>, RowError> {
    let changes = VOTER_CHANGES.scan(rows, &(), None, limits::PAGE_ROWS_MAX)?;
    let is_approved = |row: &VoterChangeRow| row.end.as_ref().is_some_and(|end| end.withdrawn.is_none());
    Ok(changes.into_iter().map(|(_, row)| row).filter(is_approved).collect())
}

/// Refuses a change that the present voters and nodes do not allow. The rights of the caller are checked elsewhere.
/// Refuses with `WRONG_STATE`, `ALREADY_EXISTS` or `NOT_FOUND`.
pub fn refuse_impossible_change(
    (old, new): (NodeId, NodeId),
    wanted: &[NodeId],
    now: &CurrentVoterFacts,
) -> Result<(), Refusal> {
    let wrong = |message: Message, remedy: Message| Err(Refusal::new(Reason::WrongState, Rule::C3, message, remedy));
    if wanted.is_empty() && !now.voters.contains(&old) {
        return wrong(msg!("node-not-voter", node = old), msg!("hint-replace-only-voters"));
    }
    if wanted.is_empty() && now.voters.contains(&new) {
        return wrong(msg!("node-already-voter", node = new), msg!("hint-name-non-voter"));
    }
    let after = voters_after((old, new), wanted, &now.voters);
    if after == now.voters {
        return wrong(msg!("voter-set-unchanged"), msg!("hint-see-voter-list"));
    }
    if !VOTER_COUNTS.contains(&after.len()) || after.windows(2).any(|pair| pair[0] == pair[1]) {
        return wrong(msg!("voter-count-invalid", count = after.len()), msg!("hint-three-or-five-voters"));
    }
    let is_new = |node: &&NodeId| !now.voters.contains(node);
    if let Some(new) = after.iter().filter(is_new).find(|node| !now.serving.contains(node)) {
        return wrong(msg!("voter-candidate-not-in-service", node = new), msg!("hint-admit-node-first"));
    }
    if let Some(node) = after.iter().find(|node| now.storage.contains(node)) {
        return wrong(msg!("storage-node-cannot-vote", node), msg!("hint-give-catalogue-first", node));
    }
    // The topology accepts only voters in service, and would refuse this later.
    if let Some(other) = after.iter().find(|voter| !now.serving.contains(voter)) {
        return wrong(msg!("voter-not-in-service", voter = other), msg!("hint-replace-inactive-voter-first"));
    }
    if now.unsettled {
        return wrong(msg!("voter-replacement-not-cosigned"), msg!("hint-retry-after-checkpoint"));
    }
    if now.policy.is_empty() {
        return wrong(
            msg!("voter-keys-without-policy", voters = join_node_names(&after)),
            msg!("hint-register-new-cosigner-key"),
        );
    }
    Ok(())
}

pub(crate) fn propose_change(decision: &mut Decision<'_>, command: &ProposeVoter) -> Result<RecordSeq, Stop> {
    two_person::propose(decision, Act::VoterPropose, |decision, proposed_by| {
        check_required_field(msg!("the-reason"), &command.reason, Rule::C3)?;
        if let Some(row) = waiting_change(&*decision.rows)? {
            refuse!(
                AlreadyExists,
                Rule::C3,
                msg!("voter-change-pending", record = row.seq),
                msg!("hint-settle-pending-voter-change", record = row.seq.0)
            );
        }
        refuse_impossible_change((command.old, command.new), &command.wanted, &command.now)?;
        let row = VoterChangeRow {
            seq: decision.next_seq(),
            old: command.old,
            new: command.new,
            reason: command.reason.clone(),
            proposed_by,
            proposed_at: decision.wall,
            end: None,
            wanted: command.wanted.clone(),
        };
        let facts = facts!(..change_facts(&row, &command.now), ReasonGiven = &command.reason);
        Ok((row, facts))
    })
}

pub(crate) fn approve_change(decision: &mut Decision<'_>, command: &ApproveVoter) -> Result<RecordSeq, Stop> {
    let now = &command.now;
    let same_person = msg!("voter-replacement-same-person");
    two_person::approve(decision, Act::VoterApprove, command.change, same_person, |row: &VoterChangeRow| {
        refuse_impossible_change((row.old, row.new), &row.wanted, now)?;
        Ok(facts!(..change_facts(row, now), Policy = now.policy_digest.as_slice(), PolicyText = now.policy.as_str()))
    })
}

pub(crate) fn withdraw_change(decision: &mut Decision<'_>, command: &WithdrawVoter) -> Result<RecordSeq, Stop> {
    two_person::withdraw::<VoterChangeRow>(decision, Act::VoterWithdraw, command.change, &command.reason)
}

/// Names the voters before and after, so that the record can be read without others.
fn change_facts(row: &VoterChangeRow, now: &CurrentVoterFacts) -> Facts {
    facts!(Before = join_node_names(&now.voters), After = join_node_names(&row.voters_after(&now.voters)))
}

/// Whom a change is about.
fn changed_node_names((old, new): (NodeId, NodeId), wanted: &[NodeId]) -> String {
    if wanted.is_empty() { format!("{old} {new}") } else { join_node_names(wanted) }
}

fn join_node_names(voters: &[NodeId]) -> String {
    voters.iter().map(ToString::to_string).collect::<Vec<_>>().join(" ")
}
