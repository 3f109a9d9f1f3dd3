//! The keys that voters share are replaced 密钥轮换: the key-encryption key, and with it the log's key
//! (`docs/dev/design/identity.md`).
//!
//! ```text
//!  propose(ops) ─▶ waits ─approve(security)─▶ approved ─most voters hold it─▶ wrapping ─batch by batch─▶ finished
//!                    └────────── withdraw ───────┴─▶ withdrawn
//! ```
//! No rule can look into a wrapped key. So each step after the approval is signed by a majority of the voters, who can;
//! `strongroom_machine::rotation` verifies that. No secret is in these rows in the open.

use minicbor::bytes::ByteVec;
use strongroom_profile::act::Act;
use strongroom_types::states::ChangeState;
use strongroom_types::{
    ItemId, Message, PrincipalId, Reason, RecordSeq, Refusal, Rule, msg,
    rows::{RowError, Rows, Table},
    spoken,
};

use crate::{
    base::{check::check_required_field, cluster::newest_first_key, record::Facts, step::Stop},
    item::ITEM_KEYS,
    registers::{
        decision::Decision,
        two_person::{self, Proposal, ProposalOutcome},
    },
};

/// Rotations, newest first: the key is [`newest_first_key`] of the proposal's record.
pub const ROTATIONS: Table<u64, ClusterKeyRotationRow> = Table::new(220, "key_rotations");
/// Every key that was put in force, newest first, under the same key as its rotation.
pub const KEYS_IN_FORCE: Table<u64, InForceRow> = Table::new(221, "keys_in_force");

/// The public parts of new keys.
#[derive(Clone, Copy, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub struct NewKeys {
    /// Name of the key-encryption key, as its recovery shares have it.
    #[cbor(n(0), with = "minicbor::bytes")]
    pub kek: [u8; 8],
    /// Public half of the log's key, which is derived from it.
    #[cbor(n(1), with = "minicbor::bytes")]
    pub log: [u8; 32],
}

impl NewKeys {
    /// The security officer compares this with the person who made the recovery shares.
    #[must_use]
    pub fn fingerprint(&self) -> String {
        spoken::fingerprint(spoken::NEW_KEYS, &[&self.kek[..], &self.log].concat())
    }
}

/// A rotation, numbered by the record of its proposal.
#[derive(Clone, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub struct ClusterKeyRotationRow {
    #[n(0)]
    pub seq: RecordSeq,
    #[n(1)]
    pub keys: NewKeys,
    #[n(2)]
    pub reason: String,
    #[n(3)]
    pub proposed_by: PrincipalId,
    #[n(4)]
    pub approved_by: Option<PrincipalId>,
    #[n(5)]
    pub state: ClusterKeyRotationState,
    /// Item keys that were wrapped anew.
    #[n(6)]
    pub wrapped_count: u64,
    /// Item keys that did not open, and stay as they were.
    #[n(7)]
    pub damaged_count: u64,
}

impl Proposal for ClusterKeyRotationRow {
    const TABLE: Table<u64, Self> = ROTATIONS;
    const CHECKS_REASON_FIRST: bool = true;

    fn name(seq: RecordSeq) -> Message {
        msg!("the-key-rotation", record = seq)
    }

    fn proposed(&self) -> (RecordSeq, &PrincipalId) {
        (self.seq, &self.proposed_by)
    }

    fn check_open(&self, act: Act) -> Result<(), Stop> {
        // An approved rotation can be withdrawn until its keys are in force.
        let is_withdrawable = act == Act::KeysWithdraw && self.state == ClusterKeyRotationState::Approved;
        if self.state == ClusterKeyRotationState::Waits || is_withdrawable {
            Ok(())
        } else {
            Err(other_step_refusal(self.seq))
        }
    }

    fn close(&mut self, end: ProposalOutcome) {
        match end.withdrawn {
            Some(_) => self.state = ClusterKeyRotationState::Withdrawn,
            None => (self.approved_by, self.state) = (Some(end.by), ClusterKeyRotationState::Approved),
        }
    }

    fn facts(&self) -> Facts {
        facts!(Proposal = &self.seq, Key = self.keys.kek.as_slice(), State = self.state.name())
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub enum ClusterKeyRotationState {
    #[n(0)]
    Waits,
    #[n(1)]
    Approved,
    /// The keys are in force, and those of items up to this one are wrapped anew.
    #[n(2)]
    Wrapping(#[n(0)] Option<ItemId>),
    #[n(3)]
    Finished,
    #[n(4)]
    Withdrawn,
}

impl ClusterKeyRotationState {
    #[must_use]
    pub const fn name(self) -> &'static str {
        match self {
            Self::Waits => ChangeState::Waits.name(),
            Self::Approved => ChangeState::Approved.name(),
            Self::Wrapping(_) => ChangeState::UnderWay.name(),
            Self::Finished => ChangeState::Finished.name(),
            Self::Withdrawn => ChangeState::Withdrawn.name(),
        }
    }
}

/// Keys that were put in force.
#[derive(Clone, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub struct InForceRow {
    #[n(0)]
    pub keys: NewKeys,
    /// The key-encryption key before, wrapped by this one: so the newest alone opens every row.
    #[n(1)]
    pub before: ByteVec,
}

#[derive(Clone, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub struct ProposeKeys {
    #[n(0)]
    pub keys: NewKeys,
    #[n(1)]
    pub reason: String,
}

#[derive(Clone, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub struct ApproveKeys {
    /// Record of the proposal.
    #[n(0)]
    pub rotation: RecordSeq,
}

#[derive(Clone, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub struct WithdrawKeys {
    /// Record of the proposal.
    #[n(0)]
    pub rotation: RecordSeq,
    #[n(1)]
    pub reason: String,
}

/// The next step of a rotation that was approved.
#[derive(Clone, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub struct StepKeys {
    #[n(0)]
    pub step: SignedRotationStep,
    /// By cosigner keys of voters.
    #[n(1)]
    pub signatures: Vec<ByteVec>,
    #[n(2)]
    pub now: CurrentKeyFacts,
}

/// The step that voters sign.
#[derive(Clone, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub struct SignedRotationStep {
    #[n(0)]
    pub rotation: RecordSeq,
    #[n(1)]
    pub keys: NewKeys,
    #[n(2)]
    pub work: RotationWork,
}

#[derive(Clone, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub enum RotationWork {
    /// Puts the keys in force, with [`InForceRow::before`].
    #[n(0)]
    Change(#[n(0)] ByteVec),
    #[n(1)]
    Rewrap(#[n(0)] Rewrap),
}

impl RotationWork {
    #[must_use]
    pub const fn act(&self) -> Act {
        match self {
            Self::Change(_) => Act::KeysChange,
            Self::Rewrap(_) => Act::KeysRewrap,
        }
    }
}

/// The keys of a range of items, wrapped anew.
#[derive(Clone, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub struct Rewrap {
    /// None: from the first item.
    #[n(0)]
    pub after: Option<ItemId>,
    /// None: to the last item.
    #[n(1)]
    pub through: Option<ItemId>,
    /// Each new row, masked by the row that it replaces.
    #[n(2)]
    pub masked: Vec<(ItemId, ByteVec)>,
    #[n(3)]
    pub damaged_count: u64,
}

/// Values that custody cannot work out: `strongroom_machine` fills them in.
#[derive(Clone, Debug, Default, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub struct CurrentKeyFacts {
    /// Text of the policy with the new key of the log.
    #[n(0)]
    pub policy: String,
    /// SHA-256 of that text.
    #[cbor(n(1), with = "minicbor::bytes")]
    pub policy_digest: [u8; 32],
    /// The new rows of those items that still have a key.
    #[n(2)]
    pub wrapped: Vec<(ItemId, ByteVec)>,
}

/// The newest rotation: no other can be under way.
pub fn newest_rotation(rows: &(impl Rows + ?Sized)) -> Result<Option<ClusterKeyRotationRow>, RowError> {
    Ok(ROTATIONS.scan(rows, &(), None, 1)?.pop().map(|(_, row)| row))
}

/// The keys in force; none while they are those that the cluster began with.
pub fn keys_in_force(rows: &(impl Rows + ?Sized)) -> Result<Option<NewKeys>, RowError> {
    Ok(KEYS_IN_FORCE.scan(rows, &(), None, 1)?.pop().map(|(_, row)| row.keys))
}

pub(crate) fn propose(decision: &mut Decision<'_>, command: &ProposeKeys) -> Result<RecordSeq, Stop> {
    two_person::propose(decision, Act::KeysPropose, |decision, proposed_by| {
        check_required_field(msg!("the-reason"), &command.reason, Rule::C3)?;
        let is_open = |row: &ClusterKeyRotationRow| {
            !matches!(row.state, ClusterKeyRotationState::Finished | ClusterKeyRotationState::Withdrawn)
        };
        if let Some(row) = newest_rotation(&*decision.rows)?.filter(is_open) {
            let message = msg!("key-rotation-unfinished", record = row.seq);
            refuse!(AlreadyExists, Rule::C3, message, msg!("hint-see-keys-list"));
        }
        if keys_in_force(&*decision.rows)? == Some(command.keys) {
            refuse!(AlreadyExists, Rule::C3, msg!("rotation-keys-already-current"), msg!("hint-see-keys-list"));
        }
        let row = ClusterKeyRotationRow {
            seq: decision.next_seq(),
            keys: command.keys,
            reason: command.reason.clone(),
            proposed_by,
            approved_by: None,
            state: ClusterKeyRotationState::Waits,
            wrapped_count: 0,
            damaged_count: 0,
        };
        Ok((row, facts!(ReasonGiven = &command.reason)))
    })
}

pub(crate) fn approve(decision: &mut Decision<'_>, command: &ApproveKeys) -> Result<RecordSeq, Stop> {
    let same_person = msg!("key-rotation-same-person");
    two_person::approve(decision, Act::KeysApprove, command.rotation, same_person, |_: &ClusterKeyRotationRow| {
        Ok(Facts::new())
    })
}

pub(crate) fn withdraw(decision: &mut Decision<'_>, command: &WithdrawKeys) -> Result<RecordSeq, Stop> {
    two_person::withdraw::<ClusterKeyRotationRow>(decision, Act::KeysWithdraw, command.rotation, &command.reason)
}

/// Ends a rotation whose keys are not in force yet, when the cluster begins anew. It may have been withdrawn after the state that was
/// restored, and its recovery shares destroyed.
pub(crate) fn withdraw_pending_rotation(rows: &mut dyn Rows) -> Result<(), RowError> {
    if let Some(row) = newest_rotation(rows)?
        .filter(|row| matches!(row.state, ClusterKeyRotationState::Waits | ClusterKeyRotationState::Approved))
    {
        ROTATIONS.write(
            rows,
            &newest_first_key(row.seq.0),
            &ClusterKeyRotationRow { state: ClusterKeyRotationState::Withdrawn, ..row },
        );
    }
    Ok(())
}

/// Answers the record of the step, or that of the proposal where the step has none.
pub(crate) fn advance_key_rotation(decision: &mut Decision<'_>, command: &StepKeys) -> Result<RecordSeq, Stop> {
    decision.require_calling_node()?;
    let StepKeys { step, now, .. } = command;
    let expected = match &step.work {
        RotationWork::Change(_) => ClusterKeyRotationState::Approved,
        RotationWork::Rewrap(batch) => ClusterKeyRotationState::Wrapping(batch.after),
    };
    let mut row: ClusterKeyRotationRow = two_person::read_proposal(&*decision.rows, step.rotation)?;
    if row.state != expected || row.keys != step.keys {
        return Err(other_step_refusal(row.seq));
    }
    match &step.work {
        RotationWork::Change(before) => {
            KEYS_IN_FORCE.write(
                decision.rows,
                &newest_first_key(row.seq.0),
                &InForceRow { keys: row.keys, before: before.clone() },
            );
            row.state = ClusterKeyRotationState::Wrapping(None);
            let policy = facts!(Policy = now.policy_digest.as_slice(), PolicyText = now.policy.as_str());
            Ok(two_person::save_and_record_step(decision, Act::KeysChange, &row, policy))
        }
        RotationWork::Rewrap(batch) => {
            for (item, wrapped) in &now.wrapped {
                ITEM_KEYS.write(decision.rows, item, wrapped);
            }
            row.wrapped_count = row.wrapped_count.saturating_add(now.wrapped.len() as u64);
            row.damaged_count = row.damaged_count.saturating_add(batch.damaged_count);
            row.state = batch
                .through
                .map_or(ClusterKeyRotationState::Finished, |item| ClusterKeyRotationState::Wrapping(Some(item)));
            // The first batch has a record as well: it makes the log sign with its new key at once, and a restore needs that checkpoint.
            if batch.after.is_some() && batch.through.is_some() {
                ROTATIONS.write(decision.rows, &newest_first_key(row.seq.0), &row);
                return Ok(row.seq);
            }
            Ok(two_person::save_and_record_step(decision, Act::KeysRewrap, &row, facts!(Count = row.wrapped_count)))
        }
    }
}

fn other_step_refusal(seq: RecordSeq) -> Stop {
    Refusal::new(
        Reason::WrongState,
        Rule::C3,
        msg!("key-rotation-at-other-step", record = seq),
        msg!("hint-see-keys-list"),
    )
    .into()
}
