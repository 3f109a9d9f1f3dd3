//! Transfers trust from a cluster's previous voters to its voters after a restore. No majority of the previous voters
//! is left to sign the change, so two people sign it, whose registrations are proved under the previous policy.

use strongroom_custody::{
    PartlyKnownRecord, Record,
    base::check::sha256,
    organisation::{
        restore::{RestoreOrder, RestorePlan, UnverifiedRecord, order_of},
        voters::next_policy,
    },
};
use strongroom_ledger::{Leaf, Policy, Salt, TlogProof, commitment};
use strongroom_types::{Message, msg};

/// Verifies a restore record and returns its plan; `None` for any other record. A verifier that trusts `before` may
/// then trust the policy that the plan names.
pub fn restored(record: &[u8], before: &Policy) -> Result<Option<RestorePlan>, Message> {
    let Some(order) = order_of(record)? else { return Ok(None) };
    check_order(&order, before)?;
    // The record is proved only under the policy that it names. Anybody could put a genuine order into a record of their own.
    if next_policy(record)? != sha256(order.plan.policy.as_bytes()) {
        return Err(msg!("restore-order-other-next-policy"));
    }
    Ok(Some(order.plan))
}

/// Checks that two people signed the order, and that records proved under `before` authorise them.
pub fn check_order(order: &RestoreOrder, before: &Policy) -> Result<(), Message> {
    if order.plan.before != *before.fingerprint().as_bytes() {
        return Err(msg!("restore-order-policy-mismatch"));
    }
    let cluster =
        before.origin().cluster().ok_or_else(|| -> Message { msg!("restore-prior-policy-without-cluster") })?;
    let (mut people, mut last) = (Vec::new(), None);
    for shown in &order.people {
        let (record, seq) = proved(shown, before)?;
        if last.replace(seq) >= Some(seq) {
            return Err(msg!("restore-registrations-out-of-order"));
        }
        people.push(record);
    }
    order.signers(cluster, &people).map(|_| ())
}

fn proved(shown: &UnverifiedRecord, policy: &Policy) -> Result<(Record, u64), Message> {
    let leaf = Leaf::parse_canonical(&shown.leaf).map_err(Message::prose)?;
    if commitment::commit(&Salt::new(shown.salt), &shown.record) != leaf.commitment {
        return Err(msg!("restore-record-leaf-mismatch", record = leaf.seq));
    }
    let proof = TlogProof::parse_canonical(&shown.proof).map_err(Message::prose)?;
    proof.verify(&leaf, policy).map_err(|error| msg!("restore-record-unproved", record = leaf.seq, error))?;
    let record = PartlyKnownRecord::of(&shown.record).and_then(PartlyKnownRecord::known).map_err(Message::prose)?;
    Ok((record, leaf.seq.0))
}
