//! Restored metadata takes up slots that had moved after it.

use strongroom_types::{OrphanSlot, PlacementEpoch, ShardIndex};

use super::{
    moves::{complete_all_moves, mark_node_lost},
    *,
};

#[test]
fn c3_adopted_slots_are_where_the_lost_metadata_had_them_and_a_liar_gets_no_second_slot() {
    let mut lost = cluster_rows(&[2, 2, 2], DurabilityPolicy::SurviveNode, "2+2");
    let volume = ensure_one_volume(&mut lost, &[]);
    apply_expecting_success(&mut lost, &Command::AddVolumeBytes { volume: volume.id, bytes: 1000 });
    let mut rows = lost.clone();
    volume.slots[..2].iter().for_each(|slot| mark_node_lost(&mut lost, slot.node.0));
    complete_all_moves(&mut lost);
    let moved = stored_volume(&lost, volume.id);
    let found = [0, 1].map(|index| {
        let slot = ShardIndex(index);
        let place = moved.slots[usize::from(index)];
        OrphanSlot {
            volume: volume.id,
            slot,
            epoch: moved.slot_placement_epoch(slot),
            node: place.node,
            disk: place.disk,
        }
    });
    apply_expecting_refusal(&mut rows, &Command::AdoptSlots(found.to_vec()));

    apply_expecting_success(&mut rows, &Command::RestoreCluster);
    assert!(!stored_volume(&rows, volume.id).is_open());
    for lie in [
        OrphanSlot { node: volume.slots[3].node, disk: volume.slots[3].disk, ..found[0] },
        OrphanSlot { disk: found[1].disk, ..found[0] },
        OrphanSlot { epoch: PlacementEpoch(u32::MAX), ..found[0] },
        OrphanSlot { slot: ShardIndex(4), ..found[0] },
    ] {
        apply_expecting_refusal(&mut rows, &Command::AdoptSlots(vec![found[1], lie]));
    }
    for _ in 0..2 {
        apply_expecting_success(&mut rows, &Command::AdoptSlots(vec![found[1], found[0]]));
        assert_eq!(VolumeRow { state: moved.state, ..stored_volume(&rows, volume.id) }, moved);
        let carried = |rows: &MemoryRows| read::all_rows(&crate::row::DISK_USE, rows, &()).expect("reads");
        assert_eq!(carried(&rows), carried(&lost));
    }
}
