//! Completes a custody command, before it is decided, with facts that custody cannot know: disks and replicas, voters,
//! node keys, and shards whose slots have moved meanwhile.

use std::collections::BTreeSet;

use strongroom_custody::{
    Actor,
    base::{
        cluster::{self, CLUSTER},
        step::Stop,
    },
    disposal::{
        ExecuteDisposal,
        erasure::{self, AttestKeys, NoteErasure, ReleaseSlots},
        removal::ExecuteRemoval,
        series::CarryOutSeries,
    },
    ingest::upload::{CommitProgress, SealOriginal},
    inspection::draw::{self, CommitDraw, RecordDraw},
    loss::RecoverChunks,
    organisation::disk_transfer::TransferDisk,
    organisation::{
        admission::{self, ApproveNode, Candidate, ProposeNode},
        kinds::SetKind,
        lines::{LimitLine, SetSpan},
        machines::ChangeMachine,
        maintenance::AnnounceMaintenance,
        orphans::AdoptOrphans,
        plans::ApplyPlan,
        restore::RestoreCluster,
        rotation::StepKeys,
        voters::{self, ApproveVoter, CurrentVoterFacts, ProposeVoter},
    },
    relocation::ReencodeChunks,
};
use strongroom_ledger::VerifierKey;
use strongroom_topology::{self as topology, NodeRow, NodeState};
use strongroom_types::{
    ClusterId, DiskId, EraseList, EraseTarget, NodeId, Reason, Refusal, Rule, limits, msg,
    rows::{Overlay, RowError, Rows},
};

use super::{follow_up::change_node_kinds, nodes_only_refusal, plans::apply_plan};
use crate::{
    keepers, late,
    machine::{
        changes::apply_machine_change,
        joining::{admission_command, registration_from_request},
    },
    node_request::Hosts,
    policies, removal, restore, rotation, witnesses,
};

/// Completes a command with facts that custody cannot know: disks and replicas, voters, and the keys by which nodes
/// have signed. None if the command needs no such facts.
pub(super) fn add_cluster_facts_to_command(
    rows: &dyn Rows,
    actor: &Actor,
    command: &strongroom_custody::Command,
) -> Result<Result<Option<strongroom_custody::Command>, Refusal>, RowError> {
    use strongroom_custody::Command as Of;
    if let Of::ExecuteDisposal(told) = command {
        let (disks, replicas) = keepers::erasure_sites_of_batch(rows, told.batch)?;
        let filled = ExecuteDisposal { disks, replicas, ..(**told).clone() };
        return Ok(Ok(Some(Of::ExecuteDisposal(Box::new(filled)))));
    }
    if let Of::CarryOutSeries(told) = command {
        let (disks, replicas) = keepers::erasure_sites_of_next_batch(rows, told.series)?;
        return Ok(Ok(Some(Box::new(CarryOutSeries { series: told.series, disks, replicas }).into())));
    }
    if let Of::ExecuteRemoval(told) = command {
        let (disks, replicas) = keepers::erasure_sites_of_removal(rows, told.removal)?;
        let copies = removal::find_copies_of_removal_items(rows, told.removal)?;
        let filled = ExecuteRemoval { disks, replicas, copies, ..(**told).clone() };
        return Ok(Ok(Some(Of::ExecuteRemoval(Box::new(filled)))));
    }
    if let Of::ChangeMachine(told) = command {
        let impossible = match &told.impossible {
            Some(refusal) => Some(refusal.clone()),
            None => apply_machine_change(&mut Overlay::new(rows), told)?.err(),
        };
        return Ok(Ok(Some(Of::ChangeMachine(Box::new(ChangeMachine { impossible, ..(**told).clone() })))));
    }
    if let Of::SetKind(told) = command {
        let impossible = change_node_kinds(&mut Overlay::new(rows), told)?.err().or_else(|| told.impossible.clone());
        return Ok(Ok(Some(Box::new(SetKind { impossible, ..(**told).clone() }).into())));
    }
    if let Of::AnnounceMaintenance(told) = command {
        let living = nodes_not_removed(rows)?;
        let unknown = told.nodes.iter().copied().find(|node| living.iter().all(|row| row.id != *node));
        return Ok(Ok(Some(AnnounceMaintenance { unknown, ..told.clone() }.into())));
    }
    if let Of::LimitLine(told) = command {
        let known: BTreeSet<_> = nodes_not_removed(rows)?.into_iter().map(|node| node.district).collect();
        return Ok(Ok(Some(LimitLine { known: known.into_iter().collect(), ..told.clone() }.into())));
    }
    if let Of::SetSpan(told) = command {
        let impossible = topology::apply(&mut Overlay::new(rows), &topology::Command::SetSpan(told.districts))?.err();
        return Ok(Ok(Some(Box::new(SetSpan { impossible, ..(**told).clone() }).into())));
    }
    if let Of::ApplyPlan(told) = command {
        let impossible = match &told.impossible {
            Some(refusal) => Some(refusal.clone()),
            None => apply_plan(&mut Overlay::new(rows), told)?.err(),
        };
        return Ok(Ok(Some(Of::ApplyPlan(Box::new(ApplyPlan { impossible, ..(**told).clone() })))));
    }
    if let Of::AdoptOrphans(told) = command {
        let adopt = topology::Command::AdoptSlots(told.slots.clone());
        let impossible = topology::apply(&mut Overlay::new(rows), &adopt)?.err();
        return Ok(Ok(Some(Of::AdoptOrphans(Box::new(AdoptOrphans { impossible, ..(**told).clone() })))));
    }
    if let Of::TransferDisk(told) = command {
        let transfer = topology::Command::TransferDisk { disk: told.disk, to: told.to };
        let impossible = topology::apply(&mut Overlay::new(rows), &transfer)?.err();
        return Ok(Ok(Some(Of::TransferDisk(Box::new(TransferDisk { impossible, ..(**told).clone() })))));
    }
    if let Of::RecoverChunks(told) = command {
        let filled = |step| Of::RecoverChunks(RecoverChunks { step, ..told.clone() });
        return Ok(late::with_moved_shards_absent(rows, &told.step)?.map(|step| step.map(filled)));
    }
    if let Of::ReencodeChunks(told) = command {
        if let (Actor::Node(_), Some(refusal)) = (actor, crate::reencoding::refusal_if_not_allowed(rows, told)?) {
            return Ok(Err(refusal));
        }
        let filled = |step| Of::ReencodeChunks(ReencodeChunks { step, ..told.clone() });
        return Ok(late::with_moved_shards_absent(rows, &told.step)?.map(|step| step.map(filled)));
    }
    if let Of::ReleaseSlots(_) = command {
        let left = topology::moves::erasable_vacated_places(rows, limits::ERASE_TARGETS_MAX)?;
        let places = left.iter().map(|place| EraseTarget::Slot(place.disk, place.volume, place.slot, place.epoch));
        return Ok(Ok(Some(Of::ReleaseSlots(ReleaseSlots { list: EraseList::new(places).ok() }))));
    }
    if let Of::CommitProgress(told) = command {
        let filled = |step| Of::CommitProgress(CommitProgress { step, ..told.clone() });
        return Ok(late::with_moved_shards_absent(rows, &told.step)?.map(|step| step.map(filled)));
    }
    if let Of::OpenUpload(open) | Of::SealOriginal(SealOriginal { open, .. }) = command
        && let Some(refusal) = rotation::refusal_if_wrapped_by_old_key(rows, &open.wrapped_key)?
    {
        return Ok(Err(refusal));
    }
    if let Of::StepKeys(told) = command {
        return Ok(rotation::verified_step_facts(rows, told)?
            .map(|now| Some(Of::StepKeys(Box::new(StepKeys { now, ..(**told).clone() })))));
    }
    if let Of::SealOriginal(told) = command {
        let filled = |step| Of::SealOriginal(SealOriginal { step, ..told.clone() });
        return Ok(late::with_moved_shards_absent(rows, &told.step)?.map(|step| step.map(filled)));
    }
    if let Of::NoteCertificate(told) = command {
        let is_node = topology::read::node(rows, told.node)?.is_some_and(|node| node.state != NodeState::Removed);
        let gone = || Refusal::not_found(msg!("the-node", node = told.node));
        return Ok(if is_node { Ok(None) } else { Err(gone()) });
    }
    if let Of::NoteErasure(told) = command {
        let signed = |cluster, node| erasure::disk_receipt_bytes_to_sign(cluster, node, told);
        let signer = verified_node_signing_key(rows, actor, signed, &told.signature, Some(told.disk))?;
        return Ok(signer.map(|vkey| Some(Of::NoteErasure(Box::new(NoteErasure { vkey, ..(**told).clone() })))));
    }
    if let Of::AttestKeys(told) = command {
        let signed = |cluster, node| erasure::key_attestation_bytes_to_sign(cluster, node, told);
        let signer = verified_node_signing_key(rows, actor, signed, &told.signature, None)?;
        return Ok(signer.map(|vkey| Some(Of::AttestKeys(Box::new(AttestKeys { vkey, ..(**told).clone() })))));
    }
    if let Of::RecordDraw(told) = command {
        let voters = topology::read::voters(rows)?;
        return Ok(Ok(Some(Of::RecordDraw(Box::new(RecordDraw { voters, ..(**told).clone() })))));
    }
    if let Of::ProposeVoter(told) = command {
        let now = current_voter_facts(rows, (told.old, told.new), &told.wanted)?;
        return Ok(Ok(Some(Of::ProposeVoter(Box::new(ProposeVoter { now, ..(**told).clone() })))));
    }
    if let Of::ApproveVoter(told) = command {
        // Custody refuses an unknown proposal itself.
        let now = match voters::read_change(rows, told.change) {
            Ok(row) => current_voter_facts(rows, (row.old, row.new), &row.wanted)?,
            Err(Stop::Refused(_)) => CurrentVoterFacts::default(),
            Err(Stop::Rows(error)) => return Err(error),
        };
        return Ok(Ok(Some(Of::ApproveVoter(Box::new(ApproveVoter { now, ..(**told).clone() })))));
    }
    if let Of::ProposeNode(told) = command {
        let known = topology::read::nodes(rows)?.last().map_or(0, |node| node.id.0);
        let next = NodeId(known.max(admission::highest_node_number(rows)?).saturating_add(1));
        let candidate =
            node_admission_facts(rows, told.keys_of.unwrap_or(next), &told.request, told.keys_of.is_some())?;
        return Ok(Ok(Some(Of::ProposeNode(Box::new(ProposeNode { candidate, ..(**told).clone() })))));
    }
    if let Of::ApproveNode(told) = command {
        // Custody refuses an unknown proposal itself.
        let candidate = match admission::read(rows, told.admission) {
            Ok(row) => node_admission_facts(rows, row.node, &row.request, row.renews)?,
            Err(Stop::Refused(_)) => Candidate::default(),
            Err(Stop::Rows(error)) => return Err(error),
        };
        return Ok(Ok(Some(Of::ApproveNode(Box::new(ApproveNode { candidate, ..(**told).clone() })))));
    }
    if let Of::RestoreCluster(told) = command {
        let filled =
            RestoreCluster { now: restore::current_cluster_facts(rows, &told.order)?, order: told.order.clone() };
        return Ok(Ok(Some(Of::RestoreCluster(Box::new(filled)))));
    }
    if let Of::CommitDraw(told) = command {
        let signed = |cluster, node| draw::commitment_bytes_to_sign(cluster, node, told);
        let signer = verified_node_signing_key(rows, actor, signed, &told.signature, None)?;
        return Ok(signer.map(|vkey| Some(Of::CommitDraw(Box::new(CommitDraw { vkey, ..(**told).clone() })))));
    }
    match witnesses::check_and_complete_command(rows, actor, command) {
        Ok(filled) => Ok(Ok(filled)),
        Err(Stop::Refused(refusal)) => Ok(Err(refusal)),
        Err(Stop::Rows(error)) => Err(error),
    }
}

/// The facts that custody needs to admit a machine as a node.
fn node_admission_facts(rows: &dyn Rows, node: NodeId, request: &[u8], renews: bool) -> Result<Candidate, RowError> {
    let registration = match registration_from_request(rows, node, request)? {
        Ok(registration) => registration,
        Err(refused) => return Ok(Candidate { node: node.0, refused: Some(refused), ..Candidate::default() }),
    };
    let tried = topology::apply(&mut Overlay::new(rows), &admission_command(registration.clone(), renews))?;
    let taken =
        refusal_if_host_name_taken(rows, node, &Hosts::new(&registration.client_address, &registration.labels))?;
    Ok(Candidate {
        node: node.0,
        district: registration.district.to_string(),
        peer_key: Some(registration.peer_key),
        keys: format!("{}\n{}", registration.cosigner_vkey, registration.clock_vkey),
        refused: taken.or_else(|| tried.err()),
        storage: !registration.kind.serves_catalogue(),
    })
}

/// Refuses a host name that another node has: with a certificate for it, the machine could impersonate that node to
/// clients. Trial clusters are exempt, because their nodes share a machine. A lost node's names are free for its
/// replacement.
pub fn refusal_if_host_name_taken(rows: &dyn Rows, asking: NodeId, hosts: &Hosts) -> Result<Option<Refusal>, RowError> {
    if CLUSTER.read(rows, &())?.is_some_and(|cluster| cluster.trial) {
        return Ok(None);
    }
    let away = topology::unreachable::unreachable_nodes_and_disks(rows)?;
    let is_lost = |node| away.iter().any(|row| row.lost && row.part == topology::NodeOrDisk { node, disk: None });
    let others = nodes_not_removed(rows)?.into_iter().filter(|node| node.id != asking && !is_lost(node.id));
    let mut taken = others.filter_map(|node| {
        let name = hosts.first_name_shared_with(&Hosts::new(&node.client_address, &node.labels))?;
        let message = msg!("admission-name-taken", node = node.id, name);
        let remedy = msg!("hint-reinit-with-own-names");
        Some(Refusal::new(Reason::AlreadyExists, Rule::C3, message, remedy))
    });
    Ok(taken.next())
}

/// The facts that custody needs to replace a voter or to change the number of voters.
pub fn current_voter_facts(
    rows: &dyn Rows,
    replaced: (NodeId, NodeId),
    wanted: &[NodeId],
) -> Result<CurrentVoterFacts, RowError> {
    let nodes = topology::read::nodes(rows)?;
    let voters = topology::read::voters(rows)?;
    let policy = policies::policy_after_voter_change(rows, &voters, &voters::voters_after(replaced, wanted, &voters))?;
    Ok(CurrentVoterFacts {
        voters,
        serving: nodes.iter().filter(|node| node.state == NodeState::InService).map(|node| node.id).collect(),
        unsettled: policies::unsettled_change(rows)?.is_some(),
        storage: nodes.iter().filter(|node| !node.kind.serves_catalogue()).map(|node| node.id).collect(),
        policy_digest: policy.as_ref().map_or([0; 32], |policy| *policy.fingerprint().as_bytes()),
        policy: policy.map_or_else(String::new, |policy| policy.to_string()),
    })
}

/// Every node that is not removed.
fn nodes_not_removed(rows: &dyn Rows) -> Result<Vec<NodeRow>, RowError> {
    let mut nodes = topology::read::nodes(rows)?;
    nodes.retain(|node| node.state != NodeState::Removed);
    Ok(nodes)
}

/// The registered key of the submitting node, if its signature is valid and `disk`, where given, is its own.
fn verified_node_signing_key(
    rows: &dyn Rows,
    actor: &Actor,
    message: impl Fn(ClusterId, NodeId) -> Vec<u8>,
    signature: &[u8],
    disk: Option<DiskId>,
) -> Result<Result<String, Refusal>, RowError> {
    let Actor::Node(speaks) = actor else {
        return Ok(Err(nodes_only_refusal(msg!("to-report-own-state"))));
    };
    let (Some(cluster), Some(node)) = (cluster::CLUSTER.read(rows, &())?, topology::read::node(rows, *speaks)?) else {
        return Ok(Err(Refusal::not_found(msg!("the-node", node = speaks))));
    };
    if let Some(disk) = disk.filter(|disk| node.disks.iter().all(|own| own.id != *disk)) {
        return Ok(Err(Refusal::not_found(msg!("the-disk-of-node", disk, node = speaks))));
    }
    let is_signed = node
        .clock_vkey
        .parse::<VerifierKey>()
        .is_ok_and(|key| key.verifies_statement(&message(cluster.cluster, *speaks), signature));
    Ok(if is_signed {
        Ok(node.clock_vkey)
    } else {
        Err(Refusal::invalid(msg!("node-report-signature-invalid", node = speaks)))
    })
}
