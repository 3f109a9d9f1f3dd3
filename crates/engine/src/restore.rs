//! The cluster begins anew 恢复 after most voters were lost: what people are shown and sign, and the command that it comes to.
//!
//! ```text
//!  rows of the newest replica ─▶ plan, and proofs of who may sign it ─▶ two signatures ─▶ command: the new group's first
//! ```

use minicbor::bytes::ByteVec;
use sha2::{Digest, Sha256};
use strongroom_codec::wrap::KeyEncryptionKey;
use strongroom_custody::{
    Actor, Fact, Record,
    base::cluster::CLUSTER,
    organisation::restore::{RestoreCluster, RestoreNow, RestoreOrder, RestorePlan, ShownRecord},
    registers::{access::PRINCIPALS, signature::SIGNED_DECISIONS},
};
use strongroom_ledger::{KeyName, LogKey, OutsideRule, Policy, VerifierKey, tree};
use strongroom_profile::act::Act;
use strongroom_shardstore::restore::check_order;
use strongroom_topology::{self as topology, NodeState, Part, Reachability, ReachabilityNote, Registration};
use strongroom_types::{
    Message, NodeId, PrincipalId, Reason, RecordSeq, Refusal, Role, UnixMillis, limits, msg,
    rows::{Overlay, RowError, Rows, encode},
};
use zeroize::Zeroizing;

use crate::{
    NodeRequest,
    catalog::broken,
    machine::{CHECKPOINT, Envelope, machine_time},
    policies,
    receipt::evidence_under,
};

/// The first people are registered by the genesis: among so many records.
const FIRST_RECORDS: u64 = 10_000;

/// The key that signs checkpoints from then on. Whoever has the key-encryption key can make it, so the voters to come need no other
/// secret, and those of before, who may come back, have another.
///
/// # Errors
/// Where no key can be made of it.
pub fn log_key(origin: &KeyName, kek: &KeyEncryptionKey, plan_key: &str) -> Result<LogKey, Refusal> {
    LogKey::from_seed(origin.clone(), log_seed(kek, plan_key)).map_err(|error| broken(&error))
}

/// The seed of [`log_key`].
#[must_use]
pub fn log_seed(kek: &KeyEncryptionKey, plan_key: &str) -> Zeroizing<[u8; 32]> {
    kek.derive(&format!("log of the cluster after restore {plan_key}"))
}

/// The policy under which these nodes vote. The witnesses stay: they will say whether records were lost.
///
/// # Errors
/// `NOT_FOUND` for a node that is not registered.
pub fn policy_of(rows: &dyn Rows, log: VerifierKey, voters: &[NodeId]) -> Result<Policy, Refusal> {
    let mut keys = Vec::new();
    for voter in voters {
        let key = policies::cosigner_of(rows, *voter).map_err(|error| broken(&error))?;
        keys.push(key.ok_or_else(|| Refusal::not_found(msg!("the-node", node = voter)))?);
    }
    let (_, before) = policies::of_checkpoint(rows, u64::MAX).map_err(|error| broken(&error))?;
    let witnesses = before.map(|policy| policy.outside().to_vec()).unwrap_or_default();
    Policy::new(log, keys, witnesses, OutsideRule::Optional)
        .map_err(|error| Refusal::invalid(msg!("policy-invalid", error)))
}

/// The registrations of everybody who may decide that the cluster begins anew, proved under the policy of now.
///
/// # Errors
/// `WRONG_STATE` where the voters of now have cosigned no checkpoint yet, or a fault of ours.
pub fn people(rows: &dyn Rows) -> Result<Vec<ShownRecord>, Refusal> {
    let read = |error: RowError| broken(&error);
    let wrong = || Refusal::new(Reason::WrongState, "C3", msg!("current-voters-without-checkpoint"), Message::none());
    let checkpoint = CHECKPOINT.read(rows, &()).map_err(read)?.ok_or_else(wrong)?;
    let (_, policy) = policies::of_checkpoint(rows, checkpoint.size).map_err(read)?;
    let policy = policy.ok_or_else(wrong)?;
    if policies::current(rows).map_err(read)? != Some(policy.to_string()) {
        return Err(wrong());
    }
    let mut proved = Vec::new();
    for seq in registrations(rows).map_err(read)?.into_iter().filter(|seq| seq.0 < checkpoint.size) {
        let evidence = evidence_under(rows, seq, checkpoint.size, &checkpoint.note, policy.clone())?;
        proved.push(ShownRecord {
            record: evidence.record.into(),
            salt: *evidence.salt.as_bytes(),
            leaf: evidence.leaf.to_bytes().into(),
            proof: evidence.proof.to_string(),
        });
    }
    Ok(proved)
}

/// Records that registered those who may decide, or gave them another key, oldest first.
fn registrations(rows: &dyn Rows) -> Result<Vec<RecordSeq>, RowError> {
    let (mut wanted, mut officers) = (Vec::new(), Vec::new());
    let mut after = None::<Vec<u8>>;
    loop {
        let page = PRINCIPALS.scan(rows, &(), after.as_deref(), limits::PAGE_ROWS_MAX)?;
        let Some((last, _)) = page.last() else { break };
        after = Some(last.clone());
        for (_, row) in page {
            let decides = row.roles.iter().any(|role| [Role::Security, Role::Ops].contains(role));
            if row.roles.contains(&Role::Security) {
                officers.push(row.id.clone());
            }
            if decides && row.unit.is_none() && row.revoked_at.is_none() {
                wanted.push(row.id);
            }
        }
    }
    let is_of_them = |seq: RecordSeq| -> Result<bool, RowError> {
        let Some(stored) = tree::record(rows, seq)? else { return Ok(false) };
        let Ok(record) = Record::from_bytes(&stored.record) else { return Ok(false) };
        let registers = matches!(record.act, Act::PrincipalRegister | Act::PrincipalRotate) && record.refused.is_none();
        let of = record.text(Fact::Principal).and_then(|name| name.parse::<PrincipalId>().ok());
        Ok(registers && of.is_some_and(|of| wanted.contains(&of)))
    };
    let mut found = Vec::new();
    for seq in (0..tree::size(rows)?.min(FIRST_RECORDS)).map(RecordSeq) {
        if is_of_them(seq)? {
            found.push(seq);
        }
    }
    // Everybody later was registered by a security officer, who signed it.
    for officer in officers {
        let mut after = None::<Vec<u8>>;
        loop {
            let page = SIGNED_DECISIONS.scan(rows, &officer, after.as_deref(), limits::PAGE_ROWS_MAX)?;
            let Some((last, _)) = page.last() else { break };
            after = Some(last.clone());
            for (_, seq) in page {
                if is_of_them(seq)? {
                    found.push(seq);
                }
            }
        }
    }
    found.sort_unstable();
    found.dedup();
    Ok(found)
}

/// The command of a signed order, the same each time that it is made.
#[must_use]
pub fn command(order: &RestoreOrder) -> Envelope {
    let wall = order.signatures.iter().map(|signature| signature.at).max().unwrap_or(UnixMillis(0));
    let seed = Sha256::new().chain_update(b"strongroom restore\n").chain_update(encode(order)).finalize().into();
    let restore = RestoreCluster { order: order.clone(), now: RestoreNow::default() };
    Envelope {
        command: crate::machine::Command::Restore(crate::rules::NEWEST, Box::new(restore)),
        actor: Actor::Node(order.plan.node),
        wall,
        seed,
        idempotency: None,
    }
}

/// What custody has to know to let the cluster begin anew.
pub(crate) fn now(rows: &dyn Rows, order: &RestoreOrder) -> Result<RestoreNow, RowError> {
    let voters = topology::read::voters(rows)?;
    Ok(RestoreNow { impossible: impossible(rows, order)?, voters })
}

/// Why an order is not of this state, or would lead nobody to the voters that it names.
fn impossible(rows: &dyn Rows, order: &RestoreOrder) -> Result<Option<Refusal>, RowError> {
    let plan = &order.plan;
    let remedy = msg!("hint-redo-restore-plan");
    let wrong = |what: Message| Ok(Some(Refusal::new(Reason::WrongState, "C3", what, remedy)));
    let head = tree::head(rows)?;
    if (head.size, head.root) != (plan.size, plan.root) {
        return wrong(msg!("restore-plan-state-mismatch", ledger_size = head.size));
    }
    let before = policies::current(rows)?.and_then(|text| Policy::parse_canonical(&text).ok());
    let Some(before) = before else { return wrong(msg!("restore-cluster-absent")) };
    if let Err(why) = check_order(order, &before) {
        return wrong(why);
    }
    let next = match Policy::parse_canonical(&plan.policy) {
        Ok(next) => next,
        Err(error) => return wrong(msg!("policy-invalid", error)),
    };
    let mut after = Overlay::new(rows);
    let changed = change_nodes(&mut after, plan)?;
    if next.origin() != before.origin() || next.outside() != before.outside() || !is_of(&after, &next, plan)? {
        return wrong(msg!("restore-policy-voters-mismatch"));
    }
    if !plan.machines.is_empty() && plan.key != RestorePlan::key_of(&plan.machines, &plan.root) {
        return wrong(msg!("restore-machines-not-signed"));
    }
    Ok(changed.err())
}

/// What the new machines of a plan are registered as.
///
/// # Errors
/// `INVALID_ARGUMENT` where a request does not read.
pub fn registrations_of(origin: &str, machines: &[(NodeId, ByteVec)]) -> Result<Vec<Registration>, Refusal> {
    let unnamed = |error: strongroom_ledger::key::KeyError| Refusal::invalid(msg!("node-keys-unnamed", error));
    let origin: KeyName = origin.parse().map_err(unnamed)?;
    let registration = |(node, request): &(NodeId, ByteVec)| {
        NodeRequest::from_bytes(request).map_err(Refusal::invalid)?.registration(*node, &origin).map_err(unnamed)
    };
    machines.iter().map(registration).collect()
}

/// Registers the new machines of a plan, gives the votes, and calls the machines before them lost.
pub(crate) fn change_nodes(rows: &mut dyn Rows, plan: &RestorePlan) -> Result<Result<(), Refusal>, RowError> {
    let origin = CLUSTER.read(rows, &())?.map(|cluster| cluster.origin).unwrap_or_default();
    let (mut commands, mut lost) = (Vec::new(), Vec::new());
    if !plan.machines.is_empty() {
        match registrations_of(&origin, &plan.machines) {
            Ok(new) => commands.extend(new.into_iter().map(topology::Command::RegisterNode)),
            Err(refusal) => return Ok(Err(refusal)),
        }
        let (says, at) = (Reachability::LostIn(0), machine_time(rows)?);
        for old in topology::read::nodes(rows)?.into_iter().filter(|old| old.state != NodeState::Removed) {
            let part = Part { node: old.id, disk: None };
            lost.push(topology::Command::NoteReachability(ReachabilityNote { part, says, at }));
        }
    }
    commands.push(topology::Command::SetVoters { voters: plan.voters.clone() });
    for command in commands.iter().chain(&lost) {
        if let Err(refusal) = topology::apply(rows, command)? {
            return Ok(Err(refusal));
        }
    }
    Ok(Ok(()))
}

fn is_of(rows: &dyn Rows, policy: &Policy, plan: &RestorePlan) -> Result<bool, RowError> {
    let mut keys = Vec::new();
    for voter in &plan.voters {
        keys.extend(policies::cosigner_of(rows, *voter)?);
    }
    Ok(keys.len() == policy.voters().len() && keys.iter().all(|key| policy.voters().contains(key)))
}
