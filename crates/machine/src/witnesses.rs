//! Outside signatures on the ledger: cosignatures of witnesses, and time-stamps (`docs/dev/design/ledger.md`). Every
//! replica verifies them before it stores them. They arrive seconds after the voters' checkpoint, and no receipt waits
//! for them.

use std::collections::BTreeMap;

use strongroom_custody::{
    Actor, Command,
    base::step::Stop,
    registers::{
        time_stamps::{self, SetTimeAuthority, StampCheckpoint},
        witnesses::{NoteWitness, SetWitness, WitnessStatus},
    },
};
use strongroom_ledger::{Policy, VerifiedCheckpoint, VerifierKey, tree};
use strongroom_package::stamp::{self, Authority};
use strongroom_topology::read;
use strongroom_types::{
    Message, Reason, Refusal, Rule, UnixMillis, argument, msg,
    rows::{RowError, Rows, Table},
};

use crate::{
    checkpoint::{CHECKPOINT, CheckpointRow},
    policies,
};

/// The newest checkpoint that witnesses have cosigned.
pub const WITNESSED: Table<(), CheckpointRow> = Table::new(145, "witnessed");
/// Size and time of the newest cosignature of each witness, by its verifier key.
pub const COSIGNED: Table<(), BTreeMap<String, (u64, UnixMillis)>> = Table::new(146, "witness_cosignatures");

/// Witnesses of one cluster.
const WITNESSES_MAX: usize = 8;
/// Every receipt carries every step of the policy. Witnesses must leave room there for changes of voters and keys.
const POLICY_STEPS_MAX: usize = 32;

/// A checkpoint that covers `size` records: the witnesses' if it does, or else the voters' newest.
pub fn best_covering_checkpoint(rows: &dyn Rows, size: u64) -> Result<Option<CheckpointRow>, RowError> {
    Ok(WITNESSED.read(rows, &())?.into_iter().chain(CHECKPOINT.read(rows, &())?).find(|row| row.size >= size))
}

/// Keeps a published checkpoint, if witnesses have cosigned it. It was verified under the policy in force.
pub(crate) fn keep_checkpoint_if_witnessed(
    rows: &mut dyn Rows,
    policy: &Policy,
    verified: &VerifiedCheckpoint,
    note: &[u8],
) -> Result<(), RowError> {
    let size = verified.head().size;
    let cosigners = verified.cosigned_by();
    // A checkpoint from before a policy change is proved under the old policy, which may not list this witness.
    if cosigners.iter().all(|by| by.is_voter)
        || policies::changes_and_policy_of_checkpoint(rows, size)?.1.as_ref() != Some(policy)
    {
        return Ok(());
    }
    let before = COSIGNED.read(rows, &())?.unwrap_or_default();
    let newest = |key: &VerifierKey| {
        let now = cosigners.iter().find(|by| by.name == *key.name()).map(|by| (size, by.time));
        Some((key.to_string(), now.max(before.get(&key.to_string()).copied())?))
    };
    COSIGNED.write(rows, &(), &policy.outside_witnesses().iter().filter_map(newest).collect());
    // Of two checkpoints with the same size, the longer note has more cosignatures.
    if WITNESSED.read(rows, &())?.is_none_or(|known| (known.size, known.note.len()) <= (size, note.len())) {
        WITNESSED.write(rows, &(), &CheckpointRow { size, note: note.to_vec().into() });
    }
    Ok(())
}

/// Checks the commands about witnesses, time-stamps and SM3, and adds the facts that custody cannot know. None if
/// nothing is added.
pub(crate) fn check_and_complete_command(
    rows: &dyn Rows,
    actor: &Actor,
    command: &Command,
) -> Result<Option<Command>, Stop> {
    if let (Command::NoteWitness(_) | Command::StampCheckpoint(_) | Command::NoteSm3(_), Actor::Node(node)) =
        (command, actor)
        && !read::voters(rows)?.contains(node)
    {
        return Err(
            Refusal::new(Reason::RoleNotAllowed, Rule::C5, msg!("node-not-voter", node), Message::none()).into()
        );
    }
    Ok(match command {
        Command::SetWitness(told) => {
            let (policy, impossible) = match policy_after_witness_change(rows, told) {
                Ok(policy) => (policy, None),
                Err(Stop::Refused(refusal)) => (None, Some(refusal)),
                Err(error @ Stop::Rows(_)) => return Err(error),
            };
            Some(Box::new(SetWitness { policy, impossible, ..(**told).clone() }).into())
        }
        Command::NoteWitness(NoteWitness { key, standing: WitnessStatus::Gone, .. }) => {
            if settled_policy(rows)?.outside_witnesses().iter().any(|listed| listed.to_string() == *key) {
                return Err(Refusal::new(
                    Reason::WrongState,
                    Rule::C3,
                    msg!("witness-still-in-policy"),
                    Message::none(),
                )
                .into());
            }
            None
        }
        Command::SetTimeAuthority(told) => {
            let impossible =
                Authority::from_pem(told.certificate.as_bytes()).err().map(|error| Refusal::invalid(argument!(error)));
            Some(Box::new(SetTimeAuthority { impossible, ..(**told).clone() }).into())
        }
        Command::StampCheckpoint(told) => Some(verify_and_complete_stamp(rows, told)?.into()),
        _ => None,
    })
}

/// The policy in force. `RECEIPT_PENDING` while a change is pending.
pub fn settled_policy(rows: &dyn Rows) -> Result<Policy, Stop> {
    if policies::unsettled_change(rows)?.is_some() {
        let message = msg!("policy-change-not-cosigned");
        return Err(Refusal::new(Reason::ReceiptPending, Rule::C3, message, msg!("hint-ask-again-shortly")).into());
    }
    Ok(policies::parse_stored_policy(
        &policies::current_policy_text(rows)?.ok_or_else(|| Refusal::not_found(Message::term("cluster")))?,
    )?)
}

/// Verifies that the cluster's time-stamp authority stamped a checkpoint of this ledger, and fills in size and time.
pub fn verify_and_complete_stamp(rows: &dyn Rows, told: &StampCheckpoint) -> Result<StampCheckpoint, Stop> {
    let authority =
        time_stamps::read_authority(rows)?.ok_or_else(|| Refusal::not_found(msg!("the-time-stamp-authority")))?;
    let authority =
        Authority::from_pem(authority.certificate.as_bytes()).map_err(|error| Refusal::invalid(argument!(error)))?;
    let head = settled_policy(rows)?
        .verify(&told.checkpoint)
        .map_err(|error| Refusal::invalid(msg!("time-stamp-checkpoint-invalid", error)))?
        .head();
    let imprint = stamp::Imprint::by_hashing_bytes(&told.checkpoint);
    let stamp = stamp::verify(&told.reply, imprint, None, Some(&authority))
        .map_err(|error| Refusal::invalid(argument!(error)))?;
    match tree::root_at_size(rows, head.size) {
        Err(tree::TreeError::Rows(error)) => Err(error.into()),
        Ok(root) if root == head.root && stamp.is_trusted => {
            Ok(StampCheckpoint { size: head.size, time: stamp.time, ..told.clone() })
        }
        Ok(_) | Err(_) => Err(Refusal::invalid(msg!("time-stamp-origin-mismatch")).into()),
    }
}

/// The policy after a witness is added or removed. None if only an address changes.
fn policy_after_witness_change(rows: &dyn Rows, told: &SetWitness) -> Result<Option<String>, Stop> {
    let policy = settled_policy(rows)?;
    // Key names under the log's origin are reserved for nodes, including future ones.
    let is_outside = |key: &VerifierKey| !key.name().as_str().starts_with(policy.origin().as_str());
    let key = told.key.parse().ok().filter(is_outside).ok_or_else(|| Refusal::invalid(msg!("witness-key-invalid")))?;
    let mut outside = policy.outside_witnesses().to_vec();
    match (outside.contains(&key), told.url.is_empty()) {
        (true, false) => return Ok(None),
        (true, true) => outside.retain(|listed| *listed != key),
        (false, true) => return Err(Refusal::not_found(msg!("the-named-witness")).into()),
        (false, false)
            if outside.len() >= WITNESSES_MAX || policies::effective_change_count(rows)? >= POLICY_STEPS_MAX =>
        {
            let message = msg!("witness-limit-reached", max_witnesses = WITNESSES_MAX, max_changes = POLICY_STEPS_MAX);
            return Err(Refusal::invalid(message).into());
        }
        (false, false) => outside.push(key),
    }
    Ok(Some(
        policy.with_witnesses(outside).map_err(|error| Refusal::invalid(msg!("policy-invalid", error)))?.to_string(),
    ))
}
