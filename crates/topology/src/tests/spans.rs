//! Volumes under a span: few districts each, all districts together, and never a weaker or narrower volume.

use proptest::prelude::*;

use strongroom_types::UnixMillis;

use super::{moves, *};
use crate::{DiskSpace, PlanMoves, RebalanceStep, rebalance, span};

fn cluster_with_span(nodes_in_districts: &[usize], span: u32) -> MemoryRows {
    let mut rows = cluster_rows(nodes_in_districts, DurabilityPolicy::SurviveDistrict, "4+2");
    apply_expecting_success(&mut rows, &Command::SetSpan(Some(span)));
    rows
}

fn districts_of(rows: &MemoryRows, volume: &VolumeRow) -> BTreeSet<DistrictName> {
    read::slot_nodes_and_districts(rows, &stored_volume(rows, volume.id))
        .expect("reads")
        .into_iter()
        .map(|place| place.1)
        .collect()
}

#[test]
fn a_volume_takes_more_districts_than_the_span_only_where_nodes_are_too_few() {
    for (shape, span, avoid, expected) in [
        (vec![2; 7], 3, vec![], vec![3, 3, 3]),
        (vec![2; 4], 4, vec![], vec![4]),
        (vec![2; 3], 99, vec![], vec![3]),
        (vec![1; 6], 3, vec![], vec![6]),
        (vec![2, 1, 2, 2], 3, vec![], vec![3, 4]),
        (vec![2; 4], 3, vec![1, 3], vec![4]),
    ] {
        let mut rows = cluster_with_span(&shape, span);
        let volumes = ensure_volumes(&mut rows, &avoid);
        let taken: Vec<_> = volumes.iter().map(|volume| districts_of(&rows, volume).len()).collect();
        assert_eq!(taken, expected, "{shape:?} without {avoid:?}");
    }
}

#[test]
fn another_span_supersedes_open_volumes_unless_it_cannot_keep_the_policy() {
    let mut rows = cluster_with_span(&[2; 6], 3);
    apply_expecting_success(&mut rows, &Command::RestoreCluster);
    let first = ensure_volumes(&mut rows, &[]).remove(0);
    for too_few in [0, 2] {
        assert_eq!(
            apply_expecting_refusal(&mut rows, &Command::SetSpan(Some(too_few))).reason,
            Reason::InvalidArgument
        );
    }
    for (span, state, districts) in [(Some(3), VolumeState::Open, 3), (None, closed_state(CloseReason::Superseded), 6)]
    {
        apply_expecting_success(&mut rows, &Command::SetSpan(span));
        assert_eq!(stored_volume(&rows, first.id).state, state);
        assert_eq!(span::class_layouts(&rows).expect("reads")[0].districts, districts);
    }
}

#[test]
fn a_rebuilt_slot_stays_in_its_volumes_districts_while_they_have_a_node_for_it() {
    for (nodes, lost, expected) in [(3, vec![1], 3), (2, vec![1], 4), (2, vec![1, 2], 3)] {
        let mut rows = cluster_with_span(&[nodes; 5], 3);
        let volume = ensure_volumes(&mut rows, &[]).remove(0);
        apply_expecting_success(&mut rows, &Command::AddVolumeBytes { volume: volume.id, bytes: 1 << 20 });
        lost.iter().for_each(|node| moves::mark_node_lost(&mut rows, *node));
        moves::complete_all_moves(&mut rows);
        assert_ne!(stored_volume(&rows, volume.id).slots, volume.slots);
        assert_eq!(districts_of(&rows, &volume).len(), expected, "{nodes} nodes each, without {lost:?}");
    }
}

#[test]
fn rebalancing_fills_a_new_node_only_from_volumes_of_its_district() {
    for (place, is_filled) in [(1, true), (4, false)] {
        let mut rows = cluster_with_span(&[2; 3], 3);
        for _ in 0..4 {
            let volume = ensure_one_volume(&mut rows, &[]).id;
            apply_expecting_success(&mut rows, &Command::AddVolumeBytes { volume, bytes: 400 });
            apply_expecting_success(&mut rows, &Command::CloseVolume { volume, why: CloseReason::Full });
        }
        apply_expecting_success(&mut rows, &Command::RegisterNode(registration(7, place, 1)));
        apply_expecting_success(&mut rows, &Command::SteerRebalance(RebalanceStep::Begin { at: UnixMillis(1) }));
        let rooms =
            (1..=7).map(|node| DiskSpace { disk: disk_id(node, 0), free_bytes: 600, total_bytes: 1000 }).collect();
        let ahead =
            rebalance::forecast_remaining_moves(&rows, &PlanMoves { rooms, ..PlanMoves::default() }).expect("reads");
        assert_eq!(ahead.slots > 0, is_filled);
    }
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(32))]

    #[test]
    fn a_span_keeps_policy_and_width_and_leaves_no_district_out(
        shape in prop::collection::vec(1..4_usize, 3..8),
        span in 3..7_u32,
    ) {
        let mut rows = cluster_rows(&shape, DurabilityPolicy::SurviveDistrict, "4+2");
        let widest = ensure_volumes(&mut rows, &[])[0].scheme;
        apply_expecting_success(&mut rows, &Command::SetSpan(Some(span)));
        let volumes = ensure_volumes(&mut rows, &[]);
        for volume in &volumes {
            check_volume(&rows, DurabilityPolicy::SurviveDistrict, volume);
            prop_assert_eq!(volume.scheme, widest);
        }
        let used: BTreeSet<_> = volumes.iter().flat_map(|volume| districts_of(&rows, volume)).collect();
        prop_assert_eq!(used.len(), shape.len());
        prop_assert_eq!(ensure_volumes(&mut rows, &[]), volumes);
    }
}

#[test]
fn the_writes_of_a_hundred_nodes_with_many_disks_go_to_nearly_all_of_them() {
    for span in [None, Some(3)] {
        let mut rows = cluster_rows(&[], DurabilityPolicy::SurviveDistrict, "4+2");
        // The checks of `accept` would copy the rows for every node.
        let mut done = |command| apply(&mut rows, &command).expect("reads").expect("is accepted");
        for (node, place) in (1..=100).zip((1..=10).cycle()) {
            let kind = if node > 20 { crate::NodeKind::Storage } else { crate::NodeKind::Catalogue };
            done(Command::RegisterNode(Registration { kind, ..registration(node, place, 12) }));
        }
        done(Command::SetSpan(span));
        let Answer::Volumes(volumes) = done(ensure_volume_command(&[])).answer else { panic!("no volumes") };
        let busy: BTreeSet<_> = volumes.iter().flat_map(nodes_of).collect();
        assert!(busy.len() >= 90, "only {} nodes take writes with the span {span:?}", busy.len());
    }
}
