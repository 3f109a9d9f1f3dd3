//! The cluster begins anew 恢复 with what one node holds, after most of its voters were lost (rule C3).
//!
//! ```text
//!  plan: whose state, which voters, what is missing ─▶ two people sign it ─▶ first entry of the new group: the discontinuity
//! ```
//! Nobody is left who could cosign who votes from then on. So the record holds the order as people signed it, with the records by
//! which the voters before knew these people. Disks, nodes and receipts that believe those voters follow by it, and by
//! nothing else.
//!
//! Data that was written after the state that the cluster begins with is unknown here, and may be all there is of
//! something that was acknowledged. So no disk is ordered to erase it: neither what uploads of before left, nor places
//! of volumes of before.

use std::collections::BTreeSet;

use strongroom_profile::act::Act;
use strongroom_types::{
    KeyHash, Message, NodeId, PrincipalId, Reason, RecordSeq, Refusal, Role, Rule, limits, msg,
    rows::{RowError, Rows, Table, encode},
};

use crate::{
    base::{
        check::{check_required_field, sha256},
        clock::{self, CLOCK},
        cluster::newest_first_key,
        record::Record,
        step::Stop,
    },
    ingest::upload,
    organisation::{after_restore, lapsed, rotation},
    registers::{access, decision::Decision},
};

pub use strongroom_record::restore::{
    RestoreOrder, RestorePlan, TERMS_LEFT_OUT, UnverifiedRecord, is_term_gap_from_restore, possible_signers,
    read_restore_order,
};

/// Nodes that voted before the cluster began anew and do not any more, with the record of it. They get nothing until they begin
/// without their old metadata.
pub const SET_ASIDE: Table<NodeId, RecordSeq> = Table::new(200, "nodes_set_aside");
/// Every time that the cluster began anew, newest first: the key is [`newest_first_key`] of its record.
pub const RESTORES: Table<u64, RestoreRow> = Table::new(201, "restores");

/// Facts that custody cannot read: `strongroom_machine` fills it in.
#[derive(Clone, Debug, Default, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub struct ClusterFactsAtRestore {
    /// Why it cannot be, where it cannot.
    #[n(0)]
    pub impossible: Option<Refusal>,
    /// Who voted until then, sorted.
    #[n(1)]
    pub voters: Vec<NodeId>,
}

#[derive(Clone, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub struct RestoreCluster {
    #[n(0)]
    pub order: RestoreOrder,
    #[n(1)]
    pub now: ClusterFactsAtRestore,
}

/// Takes a node back that was set aside, once it has begun without its old metadata.
#[derive(Clone, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub struct ReturnNode {
    #[n(0)]
    pub node: NodeId,
}

/// A time that the cluster began anew.
#[derive(Clone, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub struct RestoreRow {
    #[n(0)]
    pub seq: RecordSeq,
    #[n(1)]
    pub plan: RestorePlan,
    #[n(2)]
    pub voters_before: Vec<NodeId>,
    /// The two people or more who decided it.
    #[n(3)]
    pub decided_by: Vec<PrincipalId>,
    /// Uploads that were open.
    #[n(4)]
    pub uploads: u64,
}

/// The last time that the cluster began anew.
pub fn last_restore(rows: &(impl Rows + ?Sized)) -> Result<Option<RestoreRow>, RowError> {
    Ok(RESTORES.scan(rows, &(), None, 1)?.into_iter().map(|(_, row)| row).next())
}

/// Begins anew. The first entry of the new group says it, and nothing that people ask for comes before it.
pub(crate) fn restore_cluster(decision: &mut Decision<'_>, command: &RestoreCluster) -> Result<RecordSeq, Stop> {
    let RestoreCluster { order, now } = command;
    let plan = &order.plan;
    if decision.require_calling_node()? != plan.node {
        return Err(wrong_state_refusal(msg!("restore-wrong-source-node", node = plan.node)).into());
    }
    check_required_field(msg!("the-reason"), &plan.reason, Rule::C3)?;
    if let Some(refusal) = &now.impossible {
        return Err(refusal.clone().into());
    }
    let seq = decision.next_seq();
    if seq.0 != plan.size {
        return Err(wrong_state_refusal(msg!(
            "restore-plan-size-mismatch",
            planned_size = plan.size,
            ledger_size = seq.0
        ))
        .into());
    }
    let decided_by = check_signers(decision, order)?;
    let uploads = upload::exempt_all_open_uploads_from_expiry(decision.rows, seq, plan.possible_lost_branch_count())?;
    rotation::withdraw_pending_rotation(decision.rows)?;
    lapsed::end_all_logins(decision.rows)?;
    if !plan.machines.is_empty() {
        crate::archive::reset_nodes_and_troubles(decision.rows)?;
    }
    for voter in &now.voters {
        if !plan.voters.contains(voter) {
            SET_ASIDE.write(decision.rows, voter, &seq);
        }
    }
    plan.voters.iter().for_each(|voter| SET_ASIDE.remove(decision.rows, voter));
    // The last readings from before would count nodes that are gone among the voters.
    let mut clock = clock::read(&*decision.rows)?;
    clock.readings.retain(|reading| plan.voters.contains(&reading.node));
    CLOCK.write(decision.rows, &(), &clock);
    let row = RestoreRow { seq, plan: plan.clone(), voters_before: now.voters.clone(), decided_by, uploads };
    RESTORES.write(decision.rows, &newest_first_key(seq.0), &row);
    let names = |nodes: &[NodeId]| nodes.iter().map(ToString::to_string).collect::<Vec<_>>().join(" ");
    let people = row.decided_by.iter().map(PrincipalId::as_str).collect::<Vec<_>>().join(" ");
    let facts = facts!(
        Node = plan.node.to_string(),
        Before = names(&now.voters),
        After = names(&plan.voters),
        ReasonGiven = plan.reason.as_str(),
        DecidedBy = people,
        RecordsMissing = plan.missing_record_count(),
        Policy = sha256(plan.policy.as_bytes()).as_slice(),
        PolicyText = plan.policy.as_str(),
        RestoreOrder = encode(order).as_slice()
    );
    decision.append_record(Act::ClusterRestore, Rule::C3, Vec::new(), facts);
    after_restore::skip_serial_numbers(decision.rows, plan.possible_lost_branch_count())?;
    crate::archive::forks::void_discard_signatures(decision.rows)?;
    after_restore::freeze_disposal_and_void_grants(decision, (seq, clock.wall), &row.decided_by[0])?;
    Ok(seq)
}

/// Who signed, where each of them still may: records of before may know them and not that they left since.
fn check_signers(decision: &Decision<'_>, order: &RestoreOrder) -> Result<Vec<PrincipalId>, Stop> {
    let cluster = decision.read_cluster_row()?.cluster;
    let records = order.people.iter().map(|shown| Record::from_bytes(&shown.record));
    let records = records
        .collect::<Result<Vec<_>, _>>()
        .map_err(|error| wrong_state_refusal(msg!("restore-record-unreadable", error)))?;
    let signers = order.verify_signers(cluster, &records).map_err(wrong_state_refusal)?;
    for signature in &order.signatures {
        let principal = access::identify_principal(&*decision.rows, &KeyHash::new(sha256(&signature.public_key)))?;
        access::require_agency_wide(&principal)?;
        if !signers.contains(&principal.id)
            || !principal.roles.iter().any(|role| [Role::Security, Role::Ops].contains(role))
        {
            return Err(wrong_state_refusal(msg!("restore-signer-not-allowed", person = principal.id)).into());
        }
    }
    Ok(signers)
}

pub(crate) fn readmit_set_aside_node(decision: &mut Decision<'_>, command: &ReturnNode) -> Result<RecordSeq, Stop> {
    decision.require_calling_node()?;
    if SET_ASIDE.read(&*decision.rows, &command.node)?.is_none() {
        return Err(Refusal::not_found(msg!("the-set-aside-node", node = command.node)).into());
    }
    SET_ASIDE.remove(decision.rows, &command.node);
    let facts = facts!(Node = command.node.to_string());
    Ok(decision.append_record(Act::NodeReturn, Rule::C3, Vec::new(), facts))
}

/// Nodes that were set aside.
pub fn list_set_aside_nodes(rows: &(impl Rows + ?Sized)) -> Result<BTreeSet<NodeId>, RowError> {
    let number = |(key, _): (Vec<u8>, RecordSeq)| {
        let number = key.as_slice().try_into().map(u64::from_be_bytes);
        number.map(NodeId).map_err(|error| RowError::Corrupt { table: SET_ASIDE.name, detail: error.to_string() })
    };
    SET_ASIDE.scan(rows, &(), None, limits::PAGE_ROWS_MAX)?.into_iter().map(number).collect()
}

fn wrong_state_refusal(message: Message) -> Refusal {
    let remedy = msg!("hint-redo-restore-plan");
    Refusal::new(Reason::WrongState, Rule::C3, message, remedy)
}
