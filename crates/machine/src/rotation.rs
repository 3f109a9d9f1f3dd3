//! The steps of an approved key rotation (`docs/dev/design/identity.md`).
//!
//! ```text
//!  leader: next ─▶ each voter: confirm, by recomputing it ─▶ a majority signs ─▶ every replica: now
//! ```
//! So one dishonest voter can neither change an item key nor put in force a key that it alone holds.

use minicbor::bytes::ByteVec;
use strongroom_codec::wrap::{self, KekId, WrappedKey};
use strongroom_custody::{
    item::ITEM_KEYS,
    organisation::rotation::{
        self, ClusterKeyRotationState, CurrentKeyFacts, NewKeys, Rewrap, RotationWork, SignedRotationStep, StepKeys,
    },
};
use strongroom_ledger::{Policy, VerifierKey};
use strongroom_topology::read;
use strongroom_types::{
    ItemId, Message, NodeId, Reason, Refusal, Rule, msg,
    rows::{RowError, Rows, encode},
};

use crate::{
    error::internal_refusal,
    key_ring::{KeyRing, missing_key_refusal},
    policies,
};

/// Items of one step: about 50 KiB of the log.
pub const BATCH_ITEMS: usize = 500;
/// The limit when a voter recomputes a step: new items may have entered its range.
const BATCH_ITEMS_MAX: usize = 2 * BATCH_ITEMS;
/// Prefix of the signed bytes, for domain separation.
const DOMAIN: &[u8] = b"strongroom key step v1\n";

/// The keys that a node should hold: for a voter those in force and those approved, for any other node none.
pub fn keys_node_should_hold(rows: &dyn Rows, node: NodeId) -> Result<Vec<NewKeys>, RowError> {
    let Some(newest) = rotation::newest_rotation(rows)? else { return Ok(Vec::new()) };
    let votes = read::voters(rows)?.contains(&node);
    // A voter that is being replaced may still have to cosign its replacement.
    let cosigns = votes || policies::cosigners_and_quorum(rows)?.0.contains(&node);
    let approved = (votes && newest.state == ClusterKeyRotationState::Approved).then_some(newest.keys);
    let in_force = rotation::keys_in_force(rows)?;
    let cosigned = if cosigns { in_force } else { None };
    Ok(cosigned.into_iter().chain(approved).collect())
}

/// The next step, if one is due. Refuses a new key that was in force before.
pub fn next_step(rows: &dyn Rows, ring: &KeyRing) -> Result<Option<SignedRotationStep>, Refusal> {
    let through = match rotation::newest_rotation(rows).map_err(internal_refusal)?.map(|row| row.state) {
        Some(ClusterKeyRotationState::Wrapping(after)) => {
            read_wrapped_item_keys(rows, after, BATCH_ITEMS)?.get(BATCH_ITEMS - 1).map(|(item, _)| *item)
        }
        Some(_) | None => None,
    };
    due_step_ending_at(rows, ring, through)
}

/// The bytes that a voter signs for a step, if it computes the same step from its own rows and keys. Otherwise it is
/// `OUT_OF_ORDER`.
pub fn statement_if_step_matches_own(
    rows: &dyn Rows,
    ring: &KeyRing,
    step: &SignedRotationStep,
) -> Result<Vec<u8>, Refusal> {
    let through = match &step.work {
        RotationWork::Change(_) => None,
        RotationWork::Rewrap(batch) => batch.through,
    };
    if due_step_ending_at(rows, ring, through)?.as_ref() == Some(step) {
        Ok(statement_to_sign(step))
    } else {
        Err(step_not_due_refusal())
    }
}

/// The bytes that voters sign.
#[must_use]
pub fn statement_to_sign(step: &SignedRotationStep) -> Vec<u8> {
    [DOMAIN, &encode(step)].concat()
}

/// Whether a majority of the voters of a policy signed a step.
#[must_use]
pub fn is_signed_by_majority(policy: &Policy, step: &SignedRotationStep, signatures: &[ByteVec]) -> bool {
    let statement = statement_to_sign(step);
    let voters = policy.voters();
    let signed = |voter: &&VerifierKey| {
        signatures.iter().take(voters.len()).any(|signature| voter.verifies_statement(&statement, signature))
    };
    voters.iter().filter(signed).count() >= policy.majority()
}

/// The facts that custody needs to apply a step, if a majority of voters signed it.
pub(crate) fn verified_step_facts(
    rows: &dyn Rows,
    told: &StepKeys,
) -> Result<Result<CurrentKeyFacts, Refusal>, RowError> {
    let policy = policies::current_policy_text(rows)?.and_then(|text| Policy::parse_canonical(&text).ok());
    let Some(policy) = policy.filter(|policy| is_signed_by_majority(policy, &told.step, &told.signatures)) else {
        let message = msg!("key-rotation-majority-missing");
        return Ok(Err(Refusal::new(Reason::RoleNotAllowed, Rule::C3, message, Message::none())));
    };
    // One change of the policy at a time.
    if policies::unsettled_change(rows)?.is_some() {
        return Ok(Err(step_not_due_refusal()));
    }
    match &told.step.work {
        RotationWork::Change(_) => Ok(match policy.with_log_key(told.step.keys.log) {
            Ok(next) => Ok(CurrentKeyFacts {
                policy: next.to_string(),
                policy_digest: *next.fingerprint().as_bytes(),
                wrapped: Vec::new(),
            }),
            Err(error) => Err(Refusal::invalid(msg!("policy-invalid", error))),
        }),
        RotationWork::Rewrap(batch) => {
            let kek = KekId::new(told.step.keys.kek);
            let mut wrapped = Vec::new();
            for (item, masked) in &batch.masked {
                // A key that was destroyed meanwhile stays destroyed. Unmasking with any row but the one that the
                // voters saw gives noise.
                let row = ITEM_KEYS.read(rows, item)?.map(|before| wrap::xor_mask_row(&before, kek, masked));
                wrapped.extend(row.filter(|row| wrapping_kek_id(row) == Some(kek)).map(|row| (*item, row.into())));
            }
            Ok(Ok(CurrentKeyFacts { wrapped, ..CurrentKeyFacts::default() }))
        }
    }
}

/// Refuses a new item's key that was wrapped just before a rotation, whose batches may already have passed its id.
pub(crate) fn refusal_if_wrapped_by_old_key(rows: &dyn Rows, wrapped: &[u8]) -> Result<Option<Refusal>, RowError> {
    let is_old =
        rotation::keys_in_force(rows)?.is_some_and(|keys| wrapping_kek_id(wrapped) != Some(KekId::new(keys.kek)));
    Ok(is_old.then(|| {
        Refusal::new(Reason::NoLeader, Rule::C3, msg!("key-encryption-key-just-replaced"), msg!("hint-retry-shortly"))
    }))
}

/// The step that is due; if it is a batch, the one that ends at `through`.
fn due_step_ending_at(
    rows: &dyn Rows,
    ring: &KeyRing,
    through: Option<ItemId>,
) -> Result<Option<SignedRotationStep>, Refusal> {
    let Some(row) = rotation::newest_rotation(rows).map_err(internal_refusal)? else { return Ok(None) };
    let work = match row.state {
        ClusterKeyRotationState::Approved => wrap_old_kek_under_new(rows, ring, &row.keys)?,
        ClusterKeyRotationState::Wrapping(after) => {
            rewrap_batch(rows, ring, Rewrap { after, through, masked: Vec::new(), damaged_count: 0 })?
        }
        ClusterKeyRotationState::Waits | ClusterKeyRotationState::Finished | ClusterKeyRotationState::Withdrawn => {
            return Ok(None);
        }
    };
    let is_settled = policies::unsettled_change(rows).map_err(internal_refusal)?.is_none();
    Ok(is_settled.then_some(SignedRotationStep { rotation: row.seq, keys: row.keys, work }))
}

fn wrap_old_kek_under_new(rows: &dyn Rows, ring: &KeyRing, keys: &NewKeys) -> Result<RotationWork, Refusal> {
    let new = ring.find(keys).ok_or_else(|| missing_key_refusal(keys))?;
    if ring.current_and_earlier_keys(rows)?.iter().any(|old| old.id() == new.id()) {
        let remedy = msg!("hint-generate-new-cluster-keys");
        return Err(Refusal::new(Reason::WrongState, Rule::C3, msg!("cluster-keys-reused"), remedy));
    }
    Ok(RotationWork::Change(encode(&wrap::wrap_kek(&new, &ring.key_in_force(rows)?)).into()))
}

/// Fills a batch with every key of its range that is not wrapped by the key in force.
fn rewrap_batch(rows: &dyn Rows, ring: &KeyRing, mut batch: Rewrap) -> Result<RotationWork, Refusal> {
    let new = ring.key_in_force(rows)?;
    let history = ring.current_and_earlier_keys(rows)?;
    let mut page = read_wrapped_item_keys(rows, batch.after, BATCH_ITEMS_MAX)?;
    page.retain(|(item, _)| batch.through.is_none_or(|through| *item <= through));
    let goes_back = batch.through.is_some() && batch.through <= batch.after;
    if goes_back || page.len() == BATCH_ITEMS_MAX {
        return Err(step_not_due_refusal());
    }
    let id = new.id();
    for (item, before) in page.into_iter().filter(|(_, row)| wrapping_kek_id(row) != Some(id)) {
        let open = |wrapped: WrappedKey| history.iter().find_map(|kek| wrap::unwrap(kek, item, &wrapped).ok());
        match minicbor::decode(&before).ok().and_then(open) {
            Some(key) => {
                let row = encode(&wrap::wrap_deterministically(&new, item, &key));
                batch.masked.push((item, wrap::xor_mask_row(&before, id, &row).into()));
            }
            None => batch.damaged_count += 1,
        }
    }
    Ok(RotationWork::Rewrap(batch))
}

fn read_wrapped_item_keys(
    rows: &dyn Rows,
    after: Option<ItemId>,
    limit: usize,
) -> Result<Vec<(ItemId, ByteVec)>, Refusal> {
    let after = after.as_ref().map(|item| item.as_bytes().as_slice());
    let page = ITEM_KEYS.scan(rows, &(), after, limit).map_err(internal_refusal)?;
    let item = |key: &[u8]| <[u8; 16]>::try_from(key).map(ItemId::new).map_err(internal_refusal);
    page.into_iter().map(|(key, row)| Ok((item(&key)?, row))).collect()
}

fn wrapping_kek_id(row: &[u8]) -> Option<KekId> {
    minicbor::decode::<WrappedKey>(row).ok().map(|wrapped| wrapped.kek_id())
}

fn step_not_due_refusal() -> Refusal {
    Refusal::new(Reason::OutOfOrder, Rule::C3, msg!("key-rotation-step-not-due"), Message::none())
}
