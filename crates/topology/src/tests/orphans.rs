//! Restored metadata takes up slots that had moved after it.

use strongroom_types::{OrphanSlot, PlacementEpoch, ShardIndex};

use super::{
    moves::{lose, settle},
    *,
};

#[test]
fn c3_adopted_slots_are_where_the_lost_metadata_had_them_and_a_liar_gets_no_second_slot() {
    let mut lost = cluster(&[2, 2, 2], DurabilityPolicy::SurviveNode, "2+2");
    let volume = ensure_one(&mut lost, &[]);
    accept(&mut lost, &Command::AddVolumeBytes { volume: volume.id, bytes: 1000 });
    let mut rows = lost.clone();
    volume.slots[..2].iter().for_each(|slot| lose(&mut lost, slot.node.0));
    settle(&mut lost);
    let moved = stored(&lost, volume.id);
    let found = [0, 1].map(|index| {
        let (slot, place) = (ShardIndex(index), moved.slots[usize::from(index)]);
        OrphanSlot { volume: volume.id, slot, epoch: moved.since(slot), node: place.node, disk: place.disk }
    });
    refuse(&mut rows, &Command::AdoptSlots(found.to_vec()));

    accept(&mut rows, &Command::RestoreCluster);
    assert!(!stored(&rows, volume.id).is_open());
    for lie in [
        OrphanSlot { node: volume.slots[3].node, disk: volume.slots[3].disk, ..found[0] },
        OrphanSlot { disk: found[1].disk, ..found[0] },
        OrphanSlot { epoch: PlacementEpoch(u32::MAX), ..found[0] },
        OrphanSlot { slot: ShardIndex(4), ..found[0] },
    ] {
        refuse(&mut rows, &Command::AdoptSlots(vec![found[1], lie]));
    }
    for _ in 0..2 {
        accept(&mut rows, &Command::AdoptSlots(vec![found[1], found[0]]));
        assert_eq!(VolumeRow { state: moved.state, ..stored(&rows, volume.id) }, moved);
        let carried = |rows: &MemoryRows| read::all(&crate::row::DISK_USE, rows, &()).expect("reads");
        assert_eq!(carried(&rows), carried(&lost));
    }
}
