//! Transfers trust from a cluster's previous voters to its voters after a restore. No majority of the previous voters
//! is left to sign the change, so two people sign it, whose registrations are proved under the previous policy.

use strongroom_ledger::{Leaf, Policy, Salt, TlogProof, commitment};
use strongroom_record::{
    PartlyKnownRecord, Record,
    policy::require_next_policy_fingerprint,
    restore::{RestoreOrder, RestorePlan, UnverifiedRecord, read_restore_order},
    sha256,
};
use strongroom_types::{Message, msg};

/// Verifies a restore record and returns its plan; `None` for any other record. A verifier that trusts `before` may
/// then trust the policy that the plan names.
pub fn verify_restore_record(record: &[u8], before: &Policy) -> Result<Option<RestorePlan>, Message> {
    let Some(order) = read_restore_order(record)? else { return Ok(None) };
    check_order_authorised(&order, before)?;
    // The record is proved only under the policy that it names. Anybody could put a genuine order into a record of their own.
    if require_next_policy_fingerprint(record)? != sha256(order.plan.policy.as_bytes()) {
        return Err(msg!("restore-order-other-next-policy"));
    }
    Ok(Some(order.plan))
}

/// Checks that two people signed the order, and that records proved under `before` authorise them.
pub fn check_order_authorised(order: &RestoreOrder, before: &Policy) -> Result<(), Message> {
    if order.plan.before != *before.fingerprint().as_bytes() {
        return Err(msg!("restore-order-policy-mismatch"));
    }
    let cluster =
        before.origin().cluster().ok_or_else(|| -> Message { msg!("restore-prior-policy-without-cluster") })?;
    let mut people = Vec::new();
    let mut last = None;
    for shown in &order.people {
        let (record, seq) = verify_record_inclusion(shown, before)?;
        // A later record replaces a person's key, so another order could bring an old key back.
        if last.is_some_and(|last| seq <= last) {
            return Err(msg!("restore-registrations-out-of-order"));
        }
        last = Some(seq);
        people.push(record);
    }
    order.verify_signers(cluster, &people).map(|_| ())
}

fn verify_record_inclusion(shown: &UnverifiedRecord, policy: &Policy) -> Result<(Record, u64), Message> {
    let leaf = Leaf::parse_canonical(&shown.leaf).map_err(Message::english_prose)?;
    if commitment::compute(&Salt::new(shown.salt), &shown.record) != leaf.commitment {
        return Err(msg!("restore-record-leaf-mismatch", record = leaf.seq));
    }
    let proof = TlogProof::parse_canonical(&shown.proof).map_err(Message::english_prose)?;
    proof.verify(&leaf, policy).map_err(|error| msg!("restore-record-unproved", record = leaf.seq, error))?;
    let record = PartlyKnownRecord::from_bytes(&shown.record)
        .and_then(PartlyKnownRecord::into_known)
        .map_err(Message::english_prose)?;
    Ok((record, leaf.seq.0))
}
