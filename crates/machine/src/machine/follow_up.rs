//! Applies the effects of an accepted custody command on the rest of the state: voters, nodes, disks, volumes and the
//! repair queue.

use std::collections::BTreeMap;

use strongroom_custody::{
    Actor,
    base::{clock, step::Stop},
    disposal::erasure::ReleaseSlots,
    ingest::upload,
    item::{loss::LOSSES, manifest::CommittedChunks},
    organisation::{
        admission::{self, ApproveNode},
        kinds::SetKind,
        orphans,
        restore::RestorePlan,
        rotation::RotationWork,
        voters::{self, ApproveVoter},
    },
};
use strongroom_profile::act::Act;
use strongroom_topology::{self as topology, AbsentShards, KindChange, VacatedPlace};
use strongroom_types::{ChunkIndex, Rule, VolumeId};
use strongroom_types::{
    EraseTarget, ItemId, Message, NodeId, Reason, RecordSeq, Refusal, limits, msg,
    rows::{RowError, Rows},
};

use super::{CommandEnvelope, forget_expired_outcomes, plans::apply_plan};
use crate::{
    machine::{
        changes::apply_machine_change,
        joining::{admission_command, registration_from_request},
    },
    media,
    policies::{self, POLICY_CHANGES, PolicyChangeRow},
};

pub(super) fn apply_side_effects(
    rows: &mut dyn Rows,
    envelope: &CommandEnvelope,
    command: &strongroom_custody::Command,
    answer: &strongroom_custody::Answer,
) -> Result<(), RowError> {
    if let strongroom_custody::Command::Tick(_) = command {
        forget_expired_outcomes(rows)?;
    }
    if let strongroom_custody::Command::ApproveVoter(approved) = command {
        apply_voter_change(rows, approved)?;
    }
    if let strongroom_custody::Command::RestoreCluster(restored) = command
        && let strongroom_custody::Answer::Recorded(seq) = answer
    {
        apply_restore(rows, *seq, &restored.order.plan)?;
    }
    if let strongroom_custody::Command::StepKeys(told) = command
        && let (RotationWork::Change(_), strongroom_custody::Answer::Recorded(seq)) = (&told.step.work, answer)
        && let Some(before) = policies::current_policy_text(rows)?
    {
        // Like a new voter, the new log key takes effect once a checkpoint under the old policy covers this record.
        let row = PolicyChangeRow { seq: *seq, before, after: told.now.policy.clone(), settled: None, restored: None };
        POLICY_CHANGES.write(rows, seq, &row);
    }
    if let strongroom_custody::Command::SetWitness(told) = command
        && let (Some(after), strongroom_custody::Answer::Recorded(seq)) = (told.policy.clone(), answer)
        && let Some(before) = policies::current_policy_text(rows)?
    {
        POLICY_CHANGES.write(rows, seq, &PolicyChangeRow { seq: *seq, before, after, settled: None, restored: None });
    }
    if let strongroom_custody::Command::ChangeMachine(change) = command
        && let Err(refusal) = apply_machine_change(rows, change)?
    {
        return Err(RowError::Corrupt { table: "nodes", detail: refusal.to_string() });
    }
    if let strongroom_custody::Command::SetKind(told) = command
        && let Err(refusal) = change_node_kinds(rows, told)?
    {
        return Err(RowError::Corrupt { table: "nodes", detail: refusal.to_string() });
    }
    if let strongroom_custody::Command::ApplyPlan(plan) = command
        && let Err(refusal) = apply_plan(rows, plan)?
    {
        return Err(RowError::Corrupt { table: "nodes", detail: refusal.to_string() });
    }
    if let strongroom_custody::Command::SetSpan(span) = command
        && let Err(refusal) = topology::apply(rows, &topology::Command::SetSpan(span.districts))?
    {
        return Err(RowError::Corrupt { table: "volumes", detail: refusal.to_string() });
    }
    if let strongroom_custody::Command::AdoptOrphans(adopted) = command
        && !orphans::awaits_second_signature(rows, Act::OrphanAdopt)?
        && let Err(refusal) = topology::apply(rows, &topology::Command::AdoptSlots(adopted.slots.clone()))?
    {
        return Err(RowError::Corrupt { table: "volumes", detail: refusal.to_string() });
    }
    if let strongroom_custody::Command::ReleaseSlots(ReleaseSlots { list: Some(list) }) = command {
        let place = |target: &EraseTarget| match *target {
            EraseTarget::Slot(disk, volume, slot, epoch) => Some(VacatedPlace { disk, volume, slot, epoch }),
            EraseTarget::Item(_) | EraseTarget::Upload(..) => None,
        };
        let places = list.targets().iter().filter_map(place).collect();
        let _ = topology::apply(rows, &topology::Command::ForgetLeft { places })?;
    }
    if let strongroom_custody::Command::ApproveNode(approved) = command {
        register_approved_node(rows, approved)?;
    }
    if let strongroom_custody::Command::CommitProgress(progress) = command {
        add_volume_bytes(rows, &progress.step, progress.bytes)?;
        if let Actor::Node(gateway) = &envelope.actor {
            queue_absent_shard_repairs(rows, envelope, (progress.item, *gateway), &progress.step)?;
        }
    }
    // If the answer names an existing item, the upload was a duplicate and none of it is kept.
    if let strongroom_custody::Command::SealOriginal(seal) = command
        && matches!(answer, strongroom_custody::Answer::Sealed(item, ..) if *item == seal.open.item)
    {
        add_volume_bytes(rows, &seal.step, seal.end.size_bytes)?;
        queue_absent_shard_repairs(rows, envelope, (seal.open.item, seal.open.gateway), &seal.step)?;
    }
    apply_storage_effects(rows, envelope, command)
}

/// Applies the effects of losses, recoveries, re-encoding and disk transfers on the repair queue, volumes and disks.
fn apply_storage_effects(
    rows: &mut dyn Rows,
    envelope: &CommandEnvelope,
    command: &strongroom_custody::Command,
) -> Result<(), RowError> {
    use strongroom_custody::Command as Of;
    let mut commands = Vec::new();
    match command {
        Of::NoteLoss(note) => {
            for (item, chunks) in &note.lost {
                for (volume, chunks) in chunks_by_volume(rows, *item, |chunk| chunks.contains(chunk))? {
                    commands.push(topology::Command::DropRepairs { volume, item: *item, chunks });
                }
            }
            for (item, chunks) in &note.readable {
                let volumes = chunks_by_volume(rows, *item, |chunk| chunks.contains(chunk))?.into_keys();
                commands.extend(volumes.map(topology::Command::ReviveVolume));
            }
        }
        // An open upload does not keep a volume from being abandoned, but an item does.
        Of::Seal(seal)
            if topology::losses::has_abandoned_volumes(rows)? && LOSSES.read(rows, &seal.item)?.is_none() =>
        {
            commands
                .extend(chunks_by_volume(rows, seal.item, |_| true)?.into_keys().map(topology::Command::ReviveVolume));
        }
        Of::RecoverChunks(recovered) => {
            add_volume_bytes(rows, &recovered.step, recovered.bytes)?;
            if let Actor::Node(node) = &envelope.actor {
                queue_absent_shard_repairs(rows, envelope, (recovered.item, *node), &recovered.step)?;
            }
        }
        Of::ReencodeChunks(moved) => {
            add_volume_bytes(rows, &moved.step, moved.bytes)?;
            if let Actor::Node(node) = &envelope.actor {
                queue_absent_shard_repairs(rows, envelope, (moved.item, *node), &moved.step)?;
            }
            let chunks = moved.step.runs.iter().map(|run| run.first).collect();
            commands.push(topology::Command::DropRepairs { volume: moved.from, item: moved.item, chunks });
            commands.push(topology::Command::CountReencoded(moved.from, moved.bytes));
        }
        Of::TransferDisk(transfer) if !orphans::awaits_second_signature(rows, Act::DiskTransfer)? => {
            commands.push(topology::Command::TransferDisk { disk: transfer.disk, to: transfer.to });
        }
        _ => {}
    }
    for command in commands {
        // A transfer has passed a dry run, and the others are refused only for a volume that does not exist.
        let _ = topology::apply(rows, &command)?;
    }
    if matches!(command, Of::TransferDisk(_)) { media::update_removed_and_awaited_media(rows) } else { Ok(()) }
}

/// The wanted chunks of an item, by the volume that holds them.
fn chunks_by_volume(
    rows: &dyn Rows,
    item: ItemId,
    is_wanted: impl Fn(ChunkIndex) -> bool,
) -> Result<BTreeMap<VolumeId, Vec<ChunkIndex>>, RowError> {
    let mut found = BTreeMap::<_, Vec<_>>::new();
    for run in upload::read_manifest(rows, item)?.into_iter().flat_map(|step| step.runs) {
        for chunk in (run.first.0..).take(run.chunks.len()).map(ChunkIndex).filter(|chunk| is_wanted(*chunk)) {
            found.entry(run.volume).or_default().push(chunk);
        }
    }
    Ok(found)
}

/// Applies an order to change nodes' kinds. On an overlay it is a dry run. It writes no record, because the order has its own.
pub fn change_node_kinds(rows: &mut dyn Rows, told: &SetKind) -> Result<Result<(), Refusal>, RowError> {
    // A replaced voter needs its replica until it has cosigned the replacement.
    if told.storage && policies::unsettled_change(rows)?.is_some() {
        let message = msg!("voter-replacement-not-cosigned");
        let remedy = msg!("hint-retry-after-checkpoint");
        return Ok(Err(Refusal::new(Reason::WrongState, Rule::C3, message, remedy)));
    }
    let change =
        KindChange { nodes: told.nodes.clone(), storage: told.storage, last_in_district: told.last_in_district };
    Ok(topology::apply(rows, &topology::Command::ChangeKind(change))?.map(drop))
}

/// Sets the new voters in the topology, and stores the policy that takes effect once this change is cosigned.
fn apply_voter_change(rows: &mut dyn Rows, approved: &ApproveVoter) -> Result<(), RowError> {
    let corrupt = |detail: String| RowError::Corrupt { table: voters::VOTER_CHANGES.name, detail };
    let change = voters::read_change(rows, approved.change).map_err(|stop| match stop {
        Stop::Rows(error) => error,
        Stop::Refused(refusal) => corrupt(refusal.to_string()),
    })?;
    let Some(end) = &change.end else { return Err(corrupt(format!("{} is not decided", change.seq))) };
    let before = policies::current_policy_text(rows)?.ok_or_else(|| corrupt("there is no cluster".to_owned()))?;
    let row =
        PolicyChangeRow { seq: end.seq, before, after: approved.now.policy.clone(), settled: None, restored: None };
    POLICY_CHANGES.write(rows, &row.seq, &row);
    let voters = change.voters_after(&approved.now.voters);
    // The approval is already recorded, and custody has checked that the topology will accept this.
    match topology::apply(rows, &topology::Command::SetVoters { voters })? {
        Ok(_) => Ok(()),
        Err(refusal) => Err(corrupt(refusal.to_string())),
    }
}

/// Applies a restore: sets the voters that two people named after the quorum was lost, and protects any shards on the
/// disks that are newer than this state.
fn apply_restore(rows: &mut dyn Rows, seq: RecordSeq, plan: &RestorePlan) -> Result<(), RowError> {
    let corrupt = |refusal: Refusal| RowError::Corrupt { table: POLICY_CHANGES.name, detail: refusal.to_string() };
    // A pending policy change can no longer be cosigned.
    for change in policies::read_changes(rows)?.into_iter().filter(|change| !change.has_taken_effect()) {
        POLICY_CHANGES.remove(rows, &change.seq);
    }
    let before =
        policies::current_policy_text(rows)?.ok_or_else(|| corrupt(Refusal::not_found(Message::term("cluster"))))?;
    let row = PolicyChangeRow { seq, before, after: plan.policy.clone(), settled: None, restored: Some(true) };
    POLICY_CHANGES.write(rows, &seq, &row);
    crate::restore::apply_plan_to_topology(rows, plan)?.map_err(corrupt)?;
    for _ in 0..plan.possible_lost_branch_count() {
        topology::apply(rows, &topology::Command::RestoreCluster)?.map_err(corrupt)?;
    }
    media::await_disks_after_restore(rows, plan)?;
    media::update_removed_and_awaited_media(rows)
}

/// Registers an approved node, or its new keys. The approval is already recorded, and has passed a dry run.
fn register_approved_node(rows: &mut dyn Rows, approved: &ApproveNode) -> Result<(), RowError> {
    let corrupt =
        |refusal: Refusal| RowError::Corrupt { table: admission::ADMISSIONS.name, detail: refusal.to_string() };
    let row = admission::read(&*rows, approved.admission).map_err(|stop| match stop {
        Stop::Rows(error) => error,
        Stop::Refused(refusal) => corrupt(refusal),
    })?;
    let registration = registration_from_request(&*rows, row.node, &row.request)?.map_err(corrupt)?;
    topology::apply(rows, &admission_command(registration, row.renews))?.map_err(corrupt)?;
    media::await_readmitted_disks(rows, row.node)?;
    media::update_removed_and_awaited_media(rows)
}

/// Adds committed bytes to their volumes, which close when full. Only the last chunk of a step can be short.
fn add_volume_bytes(rows: &mut dyn Rows, step: &CommittedChunks, bytes: u64) -> Result<(), RowError> {
    let mut left = bytes;
    for run in &step.runs {
        let bytes = left.min(run.chunks.len() as u64 * limits::CHUNK_BYTES as u64);
        left -= bytes;
        // A volume that has closed or gone meanwhile must not fail a durable write. The bytes are just not counted.
        let _ = topology::apply(rows, &topology::Command::AddVolumeBytes { volume: run.volume, bytes })?;
    }
    Ok(())
}

/// Queues for repair the shards that a committed step lists as absent.
fn queue_absent_shard_repairs(
    rows: &mut dyn Rows,
    envelope: &CommandEnvelope,
    (item, reporter): (ItemId, NodeId),
    step: &CommittedChunks,
) -> Result<(), RowError> {
    let seen_at = clock::read(rows)?.clamp_wall_time(envelope.wall);
    for run in step.runs.iter().filter(|run| !run.absent.is_empty()) {
        let shards = run.absent.iter().map(|absent| (absent.chunk, absent.slot)).collect();
        let absent = AbsentShards { item, volume: run.volume, shards, reporter, seen_at };
        // Refused only if the volume does not exist, and then there is nothing to repair.
        let _ = topology::apply(rows, &topology::Command::NoteAbsentShards(absent))?;
    }
    Ok(())
}
