//! Bad shards: whom they blame, that nothing is queued twice, and what one reporter can queue at most.

use strongroom_types::{ChunkIndex, ItemId, ShardIndex, UnixMillis, UploadEpoch};

use super::*;
use crate::{
    AbsentShards, FaultKind, Hindrance, REPAIRS_PER_VOLUME_AND_REPORTER_MAX, REPAIRS_PER_VOLUME_MAX, RepairOutcome,
    RepairReport, RepairRow, ShardFault, TriedShard, faults, read,
};

fn fault(volume: &VolumeRow, chunk: u64, reporter: u64) -> ShardFault {
    ShardFault {
        item: ItemId::new([7; 16]),
        chunk: ChunkIndex(chunk),
        upload_epoch: UploadEpoch(1),
        volume: volume.id,
        placement_epoch: volume.placement_epoch,
        slot: ShardIndex(1),
        disk: volume.slots[1].disk,
        kind: FaultKind::Lying,
        reporter: NodeId(reporter),
        seen_at: UnixMillis(1_000),
        repairs_before: None,
    }
}

fn note_fault_command(fault: ShardFault) -> Command {
    Command::NoteShardFault(fault)
}

#[test]
fn a_fault_blames_the_node_that_holds_the_slot_and_is_recorded_once_whoever_says_it_again() {
    let mut rows = cluster_rows(&[2, 2, 2], DurabilityPolicy::SurviveDistrict, "4+2");
    let volume = ensure_one_volume(&mut rows, &[]);
    let first = apply_expecting_success(&mut rows, &note_fault_command(fault(&volume, 3, 5)));
    let [Event::ShardFaultFound(row)] = first.events.as_slice() else { panic!("{first:?}") };
    assert_eq!((row.node, row.disk, row.reporter), (volume.slots[1].node, volume.slots[1].disk, NodeId(5)));
    let again = ShardFault { kind: FaultKind::Missing, seen_at: UnixMillis(2_000), ..fault(&volume, 3, 4) };
    let before = rows.clone();
    assert_eq!(apply_expecting_success(&mut rows, &note_fault_command(again)).events, []);
    assert_eq!(rows, before);
    assert_eq!(faults::shards_awaiting_repair(&rows, 10).expect("reads"), [*row]);
    assert_eq!(faults::queued_count_on_node(&rows, row.node).expect("reads"), 1);
    assert_eq!(faults::queued_repair_count(&rows).expect("reads"), 1);
    let bad = |item| read::bad_shard_count_of_item(&rows, volume.id, ItemId::new([item; 16])).expect("reads");
    assert_eq!((bad(7), bad(6), bad(8)), (1, 0, 0), "of that item and no other");
}

#[test]
fn faults_of_what_is_not_there_are_refused() {
    let mut rows = cluster_rows(&[2, 2, 2], DurabilityPolicy::SurviveDistrict, "4+2");
    let volume = ensure_one_volume(&mut rows, &[]);
    let good = fault(&volume, 3, 5);
    for (bad, reason) in [
        (ShardFault { volume: VolumeId(99), ..good }, Reason::NotFound),
        (ShardFault { slot: ShardIndex(6), ..good }, Reason::NotFound),
        (ShardFault { reporter: NodeId(99), ..good }, Reason::NotFound),
        (ShardFault { disk: volume.slots[2].disk, ..good }, Reason::WrongState),
    ] {
        assert_eq!(apply_expecting_refusal(&mut rows, &note_fault_command(bad)).reason, reason, "{bad:?}");
    }
}

#[test]
fn one_reporter_cannot_fill_a_volumes_queue_and_all_together_cannot_grow_it_without_bound() {
    let mut rows = cluster_rows(&[2, 2, 2], DurabilityPolicy::SurviveDistrict, "4+2");
    let volume = ensure_one_volume(&mut rows, &[]);
    let mut taken = 0;
    for reporter in 1..=6 {
        for chunk in 0..=REPAIRS_PER_VOLUME_AND_REPORTER_MAX {
            let fault = fault(&volume, reporter * 10_000 + chunk, reporter);
            taken += u64::from(apply(&mut rows, &note_fault_command(fault)).expect("reads").is_ok());
        }
        let most = (reporter * REPAIRS_PER_VOLUME_AND_REPORTER_MAX).min(REPAIRS_PER_VOLUME_MAX);
        assert_eq!(taken, most, "after n{reporter}");
    }
}

fn repair_outcome_command(row: &RepairRow, outcome: RepairOutcome) -> Command {
    let RepairRow { volume, slot, item, chunk, node, disk, .. } = *row;
    let shards = vec![TriedShard { volume, slot, item, chunk, outcome }];
    Command::SettleRepairs(RepairReport { node, disk, shards })
}

fn queued_repairs_on_disk(rows: &MemoryRows, disk: DiskId) -> Vec<RepairRow> {
    faults::queued_shards_on_disk(rows, disk, None, 99)
        .expect("reads")
        .into_iter()
        .map(|waiting| waiting.shard)
        .collect()
}

#[test]
fn what_a_chunk_counted_without_waits_in_any_number_and_leaves_no_record() {
    let mut rows = cluster_rows(&[2, 2, 2], DurabilityPolicy::SurviveDistrict, "4+2");
    let volume = ensure_one_volume(&mut rows, &[]);
    let many = REPAIRS_PER_VOLUME_MAX + 10;
    let shards = (0..many).map(|chunk| (ChunkIndex(chunk), ShardIndex(2))).collect();
    let absent = AbsentShards {
        item: ItemId::new([7; 16]),
        volume: volume.id,
        shards,
        reporter: NodeId(1),
        seen_at: UnixMillis(500),
    };
    assert_eq!(apply_expecting_success(&mut rows, &Command::NoteAbsentShards(absent)).events, []);
    assert_eq!(faults::queued_repair_count(&rows).expect("reads"), many);
    assert_eq!(faults::repairing_since(&rows).expect("reads"), Some(UnixMillis(500)));
    // It leaves room for what is found bad, and whoever meets one of them says nothing new.
    assert_eq!(apply_expecting_success(&mut rows, &note_fault_command(fault(&volume, 3, 5))).events.len(), 1);
    let met = ShardFault { slot: ShardIndex(2), disk: volume.slots[2].disk, ..fault(&volume, 4, 5) };
    assert_eq!(apply_expecting_success(&mut rows, &note_fault_command(met)).events, []);
    let first = queued_repairs_on_disk(&rows, volume.slots[2].disk)[0];
    assert_eq!(
        apply_expecting_success(&mut rows, &repair_outcome_command(&first, RepairOutcome::Repaired)).events,
        [],
        "nothing had gone wrong"
    );
    assert_eq!(faults::queued_repair_count(&rows).expect("reads"), many);
}

#[test]
fn chunks_with_the_fewest_spares_come_first_and_what_is_mended_leaves_the_queue() {
    let mut rows = cluster_rows(&[2, 2, 2], DurabilityPolicy::SurviveDistrict, "4+2");
    let volume = ensure_one_volume(&mut rows, &[]);
    let disk = volume.slots[1].disk;
    let chunks =
        |rows: &MemoryRows| queued_repairs_on_disk(rows, disk).iter().map(|row| row.chunk.0).collect::<Vec<_>>();
    for chunk in [3, 4, 5] {
        apply_expecting_success(&mut rows, &note_fault_command(fault(&volume, chunk, 5)));
    }
    assert_eq!(chunks(&rows), [3, 4, 5]);
    let second = ShardFault { slot: ShardIndex(4), disk: volume.slots[4].disk, ..fault(&volume, 5, 6) };
    apply_expecting_success(&mut rows, &note_fault_command(second));
    assert_eq!(chunks(&rows), [5, 3, 4], "another shard of chunk 5 is bad");

    let worst = queued_repairs_on_disk(&rows, disk)[0];
    apply_expecting_success(
        &mut rows,
        &repair_outcome_command(&worst, RepairOutcome::Hindered(Hindrance::TooFewShards)),
    );
    assert_eq!(
        queued_repairs_on_disk(&rows, disk)[0].hindrance,
        Some(Hindrance::TooFewShards),
        "it stays, and says why"
    );
    let other = queued_repairs_on_disk(&rows, volume.slots[4].disk)[0];
    let mended = apply_expecting_success(&mut rows, &repair_outcome_command(&other, RepairOutcome::Repaired));
    let event = Event::ShardsRepaired { node: other.node, disk: other.disk, shards: 1, items: vec![other.item] };
    assert_eq!(mended.events, [event]);
    assert_eq!(chunks(&rows), [3, 4, 5], "chunk 5 has a spare again");
    let stranger = RepairRow { node: NodeId(6), ..worst };
    apply_expecting_success(&mut rows, &repair_outcome_command(&stranger, RepairOutcome::Repaired));
    assert_eq!(chunks(&rows), [3, 4, 5], "another node does not say what is good on this disk");

    for row in queued_repairs_on_disk(&rows, disk) {
        apply_expecting_success(&mut rows, &repair_outcome_command(&row, RepairOutcome::NotNeeded));
    }
    assert_eq!((faults::queued_repair_count(&rows).expect("reads"), chunks(&rows)), (0, vec![]));
    assert_eq!(faults::repairing_since(&rows).expect("reads"), None);
    assert_eq!(
        apply_expecting_success(&mut rows, &note_fault_command(fault(&volume, 3, 5))).events.len(),
        1,
        "what goes bad again is found again"
    );
}

#[test]
fn what_waits_in_a_slot_that_moves_is_forgotten() {
    let mut rows = cluster_rows(&[3, 2, 2], DurabilityPolicy::SurviveDistrict, "4+2");
    let volume = ensure_one_volume(&mut rows, &[]);
    apply_expecting_success(&mut rows, &note_fault_command(fault(&volume, 3, 5)));
    apply_expecting_success(&mut rows, &Command::CloseVolume { volume: volume.id, why: CloseReason::Full });
    let free = (1..=7).find(|node| volume.slot_on_node(NodeId(*node)).is_none()).expect("seven nodes, six slots");
    let to = crate::Slot { node: NodeId(free), disk: disk_id(free, 0) };
    let moves = |slot| crate::SlotMove { volume: volume.id, slot, planned_epoch: volume.placement_epoch, to };
    let moved = (0..6)
        .map(ShardIndex)
        .find(|slot| apply_and_check_replica(&mut rows.clone(), &Command::MoveSlot(moves(*slot))).is_ok());
    let moved = moved.expect("one of them may");
    let fault = ShardFault { slot: moved, disk: volume.slots[usize::from(moved.0)].disk, ..fault(&volume, 9, 5) };
    apply_expecting_success(&mut rows, &note_fault_command(fault));
    apply_expecting_success(&mut rows, &Command::MoveSlot(moves(moved)));
    assert!(queued_repairs_on_disk(&rows, fault.disk).iter().all(|row| row.slot != moved));
    assert_eq!(faults::queued_repair_count(&rows).expect("reads"), u64::from(moved != ShardIndex(1)));
}
