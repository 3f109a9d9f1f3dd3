//! The rebuild of a lost node uses all lines that its volumes' promise allows.

use strongroom_types::limits;

use super::{
    moves::{apply_slot_move, end_move, mark_node_lost, plan_with_view},
    *,
};
use crate::{DiskSpace, PlanMoves, crossing::Crossing, moves};

/// Closed volumes of 4+2, of which the lost node n1 has at least 24.
fn cluster_with_first_node_lost(shape: &[usize], span: Option<u32>) -> MemoryRows {
    let mut rows = cluster_rows(shape, DurabilityPolicy::SurviveDistrict, "4+2");
    // The checks of `accept` would copy the rows for every volume.
    let mut done = |command| apply(&mut rows, &command).expect("reads").expect("is accepted");
    done(Command::SetSpan(span));
    let mut on_first = 0;
    while on_first < 24 {
        let Answer::Volumes(volumes) = done(ensure_volume_command(&[])).answer else { panic!("no volumes") };
        for volume in volumes {
            on_first += usize::from(nodes_of(&volume).contains(&1));
            done(Command::AddVolumeBytes { volume: volume.id, bytes: 4 << 30 });
            done(Command::CloseVolume { volume: volume.id, why: CloseReason::Full });
        }
    }
    mark_node_lost(&mut rows, 1);
    rows
}

fn busiest_line_bytes(crossing: &Crossing) -> u64 {
    crossing.lines_with_traffic().map(|(_, line)| line.inward.max(line.outward)).max().unwrap_or(0)
}

/// Rebuilds everything, and returns the most slots that a volume then has in one district.
fn rebuild_and_count_max_per_district(rows: &mut MemoryRows) -> usize {
    for row in plan_with_view(rows, PlanMoves::default()) {
        apply_slot_move(rows, &row);
        end_move(rows, row.volume);
    }
    assert_eq!(plan_with_view(rows, PlanMoves::default()), [], "nothing moves back");
    let fullest = |volume: &VolumeRow| {
        check_volume(rows, DurabilityPolicy::SurviveDistrict, volume);
        assert!(!nodes_of(volume).contains(&1));
        let places = read::slot_nodes_and_districts(rows, volume).expect("reads");
        places.iter().map(|(_, one)| places.iter().filter(|(_, other)| other == one).count()).max().expect("slots")
    };
    read::volumes_page(rows, None, 1000).expect("reads").iter().map(fullest).max().expect("volumes")
}

#[test]
fn a_rebuild_shares_the_lines_and_keeps_each_volume_as_spread_as_it_can() {
    // 24 GiB are lost. The other districts share three or four times as much, and the plan may err by a quarter.
    for (shape, span, busiest_gib_max, slots_in_a_district) in [
        (vec![3; 6], Some(3), 24, 2),
        (vec![2; 7], None, 20, 1),
        // Only the lost node's own district has no other slot of these volumes.
        (vec![2; 6], None, 20, 2),
        // Any other district would take three slots with it.
        (vec![3; 3], None, 72, 2),
    ] {
        let mut rows = cluster_with_first_node_lost(&shape, span);
        let busiest = busiest_line_bytes(&moves::simulate_moves(&rows, &PlanMoves::default()).expect("reads").crossing);
        assert!(busiest > 0 && busiest <= busiest_gib_max << 30, "{shape:?} {span:?}: {busiest}");
        assert_eq!(rebuild_and_count_max_per_district(&mut rows), slots_in_a_district, "{shape:?} {span:?}");
    }
}

#[test]
fn the_busiest_line_of_a_city_carries_what_the_manual_plans_for() {
    let mut rows = cluster_rows(&[10; 10], DurabilityPolicy::SurviveDistrict, "4+2");
    let mut done = |command| apply(&mut rows, &command).expect("reads").expect("is accepted");
    let mut lost_bytes = 0;
    // The volumes fill one after the other, and each is replaced at once.
    for _ in 0..3000 {
        let Answer::Volumes(volumes) = done(ensure_volume_command(&[])).answer else { panic!("no volumes") };
        let oldest = volumes.iter().min_by_key(|volume| volume.id).expect("a volume");
        lost_bytes += u64::from(nodes_of(oldest).contains(&1)) * limits::VOLUME_BYTES_MAX / 4;
        done(Command::AddVolumeBytes { volume: oldest.id, bytes: limits::VOLUME_BYTES_MAX });
    }
    mark_node_lost(&mut rows, 1);
    let busiest = busiest_line_bytes(&moves::simulate_moves(&rows, &PlanMoves::default()).expect("reads").crossing);
    // Nine lines send four bytes for each that is lost, and the plan may err by a quarter.
    assert!(busiest * 9 <= lost_bytes * 5, "{busiest} for {lost_bytes}");
}

#[test]
fn a_line_that_is_slow_or_has_no_room_behind_it_gets_fewer_slots() {
    let mut rows = cluster_with_first_node_lost(&[2; 6], None);
    let full = |node| DiskSpace { disk: disk_id(node, 0), free_bytes: 0, total_bytes: 1 };
    let seen = PlanMoves { rooms: vec![full(3), full(4)], ..PlanMoves::default() };
    let volumes: Vec<_> =
        moves::volumes_waiting_to_move(&rows, &seen).expect("reads").iter().map(|one| one.volume).collect();
    let is_behind_slow_line = |row: &crate::MoveRow| [5, 6].contains(&row.to.node.0);
    for next in volumes.chunks(6) {
        apply_expecting_success(&mut rows, &Command::PlanMoves(PlanMoves { volumes: next.to_vec(), ..seen.clone() }));
        for row in moves::moves_under_way(&rows).expect("reads").iter().filter(|row| !is_behind_slow_line(row)) {
            assert!(![3, 4].contains(&row.to.node.0), "{row:?}");
            apply_slot_move(&mut rows, row);
            end_move(&mut rows, row.volume);
        }
    }
    let slow = moves::moves_under_way(&rows).expect("reads").len();
    assert!((1..=2).contains(&slow), "{slow} of {} wait for one line", volumes.len());
}
