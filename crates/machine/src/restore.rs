//! Restores 恢复 a cluster after its quorum was lost: the plan that people check and sign, and the resulting command.
//!
//! ```text
//!  rows of the newest replica ─▶ plan, and proofs of who may sign ─▶ two signatures ─▶ the new group's first command
//! ```

use minicbor::bytes::ByteVec;
use sha2::{Digest, Sha256};
use strongroom_codec::wrap::KeyEncryptionKey;
use strongroom_custody::{
    Actor, Fact, Record,
    base::cluster::CLUSTER,
    organisation::restore::{ClusterFactsAtRestore, RestoreCluster, RestoreOrder, RestorePlan, UnverifiedRecord},
    registers::{access::PRINCIPALS, signature::SIGNED_DECISIONS},
};
use strongroom_ledger::{KeyName, LogKey, Policy, VerifierKey, WitnessQuorum, tree};
use strongroom_profile::act::Act;
use strongroom_shardstore::restore::check_order_authorised;
use strongroom_topology::{
    self as topology, KindChange, NodeKind, NodeOrDisk, NodeState, Reachability, ReachabilityNote, Registration,
};
use strongroom_types::{
    Message, NodeId, PrincipalId, Reason, RecordSeq, Refusal, Role, Rule, UnixMillis, limits, msg,
    rows::{Overlay, RowError, Rows, encode},
};
use zeroize::Zeroizing;

use crate::{
    NodeRequest,
    checkpoint::CHECKPOINT,
    error::internal_refusal,
    machine::{CommandEnvelope, time_without_trial_offset},
    policies::{self, prove_record},
};

/// The genesis registers the first people within this many records.
const FIRST_RECORDS: u64 = 10_000;

/// The key that signs checkpoints after the restore. It is derived from the key-encryption key, so the new voters need
/// no other secret. It differs from the key of the old voters, which may come back.
pub fn derive_log_key(origin: &KeyName, kek: &KeyEncryptionKey, plan_key: &str) -> Result<LogKey, Refusal> {
    LogKey::from_seed(origin.clone(), derive_log_seed(kek, plan_key)).map_err(internal_refusal)
}

/// The seed of [`derive_log_key`].
#[must_use]
pub fn derive_log_seed(kek: &KeyEncryptionKey, plan_key: &str) -> Zeroizing<[u8; 32]> {
    kek.derive_secret(&format!("log of the cluster after restore {plan_key}"))
}

/// The policy with these nodes as voters. The witnesses stay, because they will reveal whether records were lost.
pub fn policy_for_voters(rows: &dyn Rows, log: VerifierKey, voters: &[NodeId]) -> Result<Policy, Refusal> {
    let mut keys = Vec::new();
    for voter in voters {
        let key = policies::cosigner_key(rows, *voter).map_err(internal_refusal)?;
        keys.push(key.ok_or_else(|| Refusal::not_found(msg!("the-node", node = voter)))?);
    }
    let (_, before) = policies::changes_and_policy_of_checkpoint(rows, u64::MAX).map_err(internal_refusal)?;
    let witnesses = before.map(|policy| policy.outside_witnesses().to_vec()).unwrap_or_default();
    Policy::new(log, keys, witnesses, WitnessQuorum::Optional)
        .map_err(|error| Refusal::invalid(msg!("policy-invalid", error)))
}

/// The registrations of everybody who may sign a restore, proved under the current policy. `WRONG_STATE` until the
/// current voters have cosigned a checkpoint.
pub fn prove_signer_registrations(rows: &dyn Rows) -> Result<Vec<UnverifiedRecord>, Refusal> {
    let wrong =
        || Refusal::new(Reason::WrongState, Rule::C3, msg!("current-voters-without-checkpoint"), Message::none());
    let checkpoint = CHECKPOINT.read(rows, &()).map_err(internal_refusal)?.ok_or_else(wrong)?;
    let (_, policy) = policies::changes_and_policy_of_checkpoint(rows, checkpoint.size).map_err(internal_refusal)?;
    let policy = policy.ok_or_else(wrong)?;
    if policies::current_policy_text(rows).map_err(internal_refusal)? != Some(policy.to_string()) {
        return Err(wrong());
    }
    let mut proved = Vec::new();
    for seq in
        signer_registration_seqs(rows).map_err(internal_refusal)?.into_iter().filter(|seq| seq.0 < checkpoint.size)
    {
        let evidence = prove_record(rows, seq, checkpoint.size, &checkpoint.note, policy.clone())?;
        proved.push(UnverifiedRecord {
            record: evidence.record.into(),
            salt: *evidence.salt.as_bytes(),
            leaf: evidence.leaf.to_bytes().into(),
            proof: evidence.proof.to_string(),
        });
    }
    Ok(proved)
}

/// The records that registered the people who may sign a restore, or rotated their keys, oldest first.
fn signer_registration_seqs(rows: &dyn Rows) -> Result<Vec<RecordSeq>, RowError> {
    let mut wanted = Vec::new();
    let mut officers = Vec::new();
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
        let Some(stored) = tree::read_verified_record(rows, seq)? else { return Ok(false) };
        let Ok(record) = Record::from_bytes(&stored.record) else { return Ok(false) };
        let registers = matches!(record.act, Act::PrincipalRegister | Act::PrincipalRotate) && record.refused.is_none();
        let of = record.fact_as_text(Fact::Principal).and_then(|name| name.parse::<PrincipalId>().ok());
        Ok(registers && of.is_some_and(|of| wanted.contains(&of)))
    };
    let mut found = Vec::new();
    for seq in (0..tree::size(rows)?.min(FIRST_RECORDS)).map(RecordSeq) {
        if is_of_them(seq)? {
            found.push(seq);
        }
    }
    // Later people were registered by a security officer's signed decision.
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

/// Builds the command for a signed order, deterministically.
#[must_use]
pub fn restore_command(order: &RestoreOrder) -> CommandEnvelope {
    let wall = order.signatures.iter().map(|signature| signature.at).max().unwrap_or(UnixMillis(0));
    let seed = Sha256::new().chain_update(b"strongroom restore\n").chain_update(encode(order)).finalize().into();
    let restore = RestoreCluster { order: order.clone(), now: ClusterFactsAtRestore::default() };
    CommandEnvelope {
        command: crate::machine::Command::Restore(Box::new(restore)),
        actor: Actor::Node(order.plan.node),
        wall,
        seed,
        idempotency: None,
    }
}

/// The facts that custody needs to decide a restore.
pub(crate) fn current_cluster_facts(rows: &dyn Rows, order: &RestoreOrder) -> Result<ClusterFactsAtRestore, RowError> {
    let voters = topology::read::voters(rows)?;
    Ok(ClusterFactsAtRestore { impossible: refusal_if_impossible(rows, order)?, voters })
}

/// Refuses an order that was made for another state, or that does not validly lead to the voters that it names.
fn refusal_if_impossible(rows: &dyn Rows, order: &RestoreOrder) -> Result<Option<Refusal>, RowError> {
    let plan = &order.plan;
    let remedy = msg!("hint-redo-restore-plan");
    let wrong = |what: Message| Ok(Some(Refusal::new(Reason::WrongState, Rule::C3, what, remedy)));
    let head = tree::head(rows)?;
    if (head.size, head.root) != (plan.size, plan.root) {
        return wrong(msg!("restore-plan-state-mismatch", ledger_size = head.size));
    }
    let before = policies::current_policy_text(rows)?.and_then(|text| Policy::parse_canonical(&text).ok());
    let Some(before) = before else { return wrong(msg!("restore-cluster-absent")) };
    if let Err(why) = check_order_authorised(order, &before) {
        return wrong(why);
    }
    let next = match Policy::parse_canonical(&plan.policy) {
        Ok(next) => next,
        Err(error) => return wrong(msg!("policy-invalid", error)),
    };
    let mut after = Overlay::new(rows);
    let changed = apply_plan_to_topology(&mut after, plan)?;
    if next.origin() != before.origin()
        || next.outside_witnesses() != before.outside_witnesses()
        || !policy_has_planned_voters(&after, &next, plan)?
    {
        return wrong(msg!("restore-policy-voters-mismatch"));
    }
    if !plan.machines.is_empty() && plan.key != RestorePlan::derive_idempotency_key(&plan.machines, &plan.root) {
        return wrong(msg!("restore-machines-not-signed"));
    }
    Ok(changed.err())
}

/// The registrations of a plan's new machines.
pub fn new_machine_registrations(origin: &str, machines: &[(NodeId, ByteVec)]) -> Result<Vec<Registration>, Refusal> {
    let unnamed = |error: strongroom_ledger::key::KeyError| Refusal::invalid(msg!("node-keys-unnamed", error));
    let origin: KeyName = origin.parse().map_err(unnamed)?;
    let registration = |(node, request): &(NodeId, ByteVec)| {
        NodeRequest::from_bytes(request).map_err(Refusal::invalid)?.to_registration(*node, &origin).map_err(unnamed)
    };
    machines.iter().map(registration).collect()
}

/// Sets a plan's voters. If it has new machines, registers them and marks all old nodes as lost.
pub(crate) fn apply_plan_to_topology(rows: &mut dyn Rows, plan: &RestorePlan) -> Result<Result<(), Refusal>, RowError> {
    let origin = CLUSTER.read(rows, &())?.map(|cluster| cluster.origin).unwrap_or_default();
    let mut commands = Vec::new();
    let mut lost = Vec::new();
    if !plan.machines.is_empty() {
        match new_machine_registrations(&origin, &plan.machines) {
            Ok(new) => commands.extend(new.into_iter().map(topology::Command::RegisterNode)),
            Err(refusal) => return Ok(Err(refusal)),
        }
        let says = Reachability::LostIn(0);
        let at = time_without_trial_offset(rows)?;
        for old in topology::read::nodes(rows)?.into_iter().filter(|old| old.state != NodeState::Removed) {
            let part = NodeOrDisk { node: old.id, disk: None };
            lost.push(topology::Command::NoteReachability(ReachabilityNote { part, says, at }));
        }
    }
    // When the catalogue nodes are lost, a backup can be loaded on storage nodes. They vote with it.
    for node in topology::read::nodes(rows)?
        .iter()
        .filter(|node| !node.kind.serves_catalogue() && plan.voters.contains(&node.id))
    {
        let change = KindChange { nodes: vec![node.id], storage: false, last_in_district: false };
        commands
            .extend([topology::Command::NoteKind(node.id, NodeKind::Storage), topology::Command::ChangeKind(change)]);
    }
    commands.push(topology::Command::SetVoters { voters: plan.voters.clone() });
    for command in commands.iter().chain(&lost) {
        if let Err(refusal) = topology::apply(rows, command)? {
            return Ok(Err(refusal));
        }
    }
    Ok(Ok(()))
}

fn policy_has_planned_voters(rows: &dyn Rows, policy: &Policy, plan: &RestorePlan) -> Result<bool, RowError> {
    let mut keys = Vec::new();
    for voter in &plan.voters {
        keys.extend(policies::cosigner_key(rows, *voter)?);
    }
    Ok(keys.len() == policy.voters().len() && keys.iter().all(|key| policy.voters().contains(key)))
}
