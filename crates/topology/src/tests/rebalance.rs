//! Slots that spread over new disks: until they are about even, and then no more.

use proptest::prelude::*;

use strongroom_types::UnixMillis;

use super::{moves, *};
use crate::{DiskSpace, MoveCause, MoveRow, PlanMoves, RebalanceStep, rebalance};

const TOTAL: u64 = 1 << 40;

/// A leader's view of disks of one size.
fn view_of_equal_disks(rows: &MemoryRows) -> PlanMoves {
    let nodes = read::nodes(rows).expect("reads");
    let disks = nodes.iter().flat_map(|node| &node.disks).map(|disk| disk.id);
    let rooms = disks.map(|disk| DiskSpace { disk, free_bytes: TOTAL, total_bytes: TOTAL }).collect();
    PlanMoves { rooms, ..PlanMoves::default() }
}

/// A cluster whose disks carry closed volumes of these sizes, in GiB.
fn cluster_with_closed_volumes(
    districts: &[usize],
    promise: DurabilityPolicy,
    widest: &str,
    sizes: &[u64],
) -> MemoryRows {
    let mut rows = cluster_rows(districts, promise, widest);
    for size in sizes {
        let volume = ensure_volumes(&mut rows, &[]).remove(0);
        apply_expecting_success(&mut rows, &Command::AddVolumeBytes { volume: volume.id, bytes: size << 30 });
        apply_expecting_success(&mut rows, &Command::CloseVolume { volume: volume.id, why: CloseReason::Full });
    }
    rows
}

fn register_node(rows: &mut MemoryRows, node: u64, place: usize) {
    apply_expecting_success(rows, &Command::RegisterNode(registration(node, place, 1)));
}

fn begin(rows: &mut MemoryRows) {
    apply_expecting_success(rows, &Command::SteerRebalance(RebalanceStep::Begin { at: UnixMillis(1) }));
}

/// Plans what spreads next; with it, whether that is over.
fn plan(rows: &mut MemoryRows) -> (Vec<MoveRow>, bool) {
    let seen = view_of_equal_disks(rows);
    let events = apply_expecting_success(rows, &Command::RebalanceSlots(seen)).events;
    (moves::under_way(rows), events == [Event::SlotsRebalanced { since: UnixMillis(1) }])
}

/// Spreads to the end, and counts what moved.
fn run_to_end_and_count_moves(rows: &mut MemoryRows) -> u64 {
    let mut moved = 0;
    for _ in 0..10_000 {
        let (planned, is_over) = plan(rows);
        if is_over {
            assert_eq!(planned, []);
            return moved;
        }
        for row in planned {
            moves::apply_slot_move(rows, &row);
            moves::end_move(rows, row.volume);
            moved += 1;
        }
    }
    panic!("slots go to and fro");
}

fn fullest_and_emptiest_fill(rows: &MemoryRows) -> (u64, u64) {
    rebalance::forecast_remaining_moves(rows, &view_of_equal_disks(rows)).expect("reads").before
}

#[test]
fn what_is_from_before_a_restore_does_not_spread_because_its_places_stay_taken() {
    let mut rows = cluster_with_closed_volumes(&[2, 2, 2], DurabilityPolicy::SurviveDistrict, "4+2", &[128; 24]);
    apply_expecting_success(&mut rows, &Command::RestoreCluster);
    register_node(&mut rows, 7, 1);
    begin(&mut rows);
    assert_eq!(
        (
            rebalance::forecast_remaining_moves(&rows, &view_of_equal_disks(&rows)).expect("reads").slots,
            run_to_end_and_count_moves(&mut rows)
        ),
        (0, 0)
    );
}

#[test]
fn a_new_node_takes_its_share_and_then_nothing_moves_any_more() {
    let mut rows = cluster_with_closed_volumes(&[2, 2, 2], DurabilityPolicy::SurviveDistrict, "4+2", &[128; 24]);
    register_node(&mut rows, 7, 1);
    let before = rows.clone();
    assert_eq!(plan(&mut rows), (vec![], false), "nobody asked for it");
    assert_eq!(rows, before);

    let ahead = rebalance::forecast_remaining_moves(&rows, &view_of_equal_disks(&rows)).expect("reads");
    assert!(ahead.before.1 == 0 && ahead.bytes > 0, "{ahead:?}");
    begin(&mut rows);
    assert_eq!(run_to_end_and_count_moves(&mut rows), ahead.slots, "what was said before is what comes");
    assert_eq!(fullest_and_emptiest_fill(&rows), ahead.after);
    for volume in read::volumes_page(&rows, None, 100).expect("reads") {
        check_volume(&rows, DurabilityPolicy::SurviveDistrict, &volume);
    }
    begin(&mut rows);
    assert_eq!(run_to_end_and_count_moves(&mut rows), 0, "asked for again it ends at once");
}

/// Ozone's balancer went on for ever where containers are larger than what disks are apart.
#[test]
fn a_slot_too_large_to_even_things_out_stays() {
    let mut rows = cluster_with_closed_volumes(&[3], DurabilityPolicy::SurviveNode, "2+1", &[256]);
    register_node(&mut rows, 4, 1);
    begin(&mut rows);
    assert_eq!(run_to_end_and_count_moves(&mut rows), 0, "the new disk would be as full as the old one was");
}

#[test]
fn a_lost_node_comes_before_what_only_spreads_and_an_end_leaves_everything_where_it_was() {
    let mut rows = cluster_with_closed_volumes(&[3, 3, 3], DurabilityPolicy::SurviveDistrict, "4+2", &[128; 30]);
    register_node(&mut rows, 10, 1);
    begin(&mut rows);
    let (planned, _) = plan(&mut rows);
    assert!(!planned.is_empty() && planned.iter().all(|row| row.cause == MoveCause::Rebalance));
    let nodes: Vec<_> = planned.iter().flat_map(|row| [row.from.node, row.to.node]).collect();
    assert_eq!(nodes.iter().collect::<BTreeSet<_>>().len(), nodes.len(), "a node gives or takes one at a time");

    let volume = stored_volume(&rows, planned[0].volume);
    let dead = volume.slots.iter().find(|slot| **slot != planned[0].from).expect("six").node;
    moves::mark_node_lost(&mut rows, dead.0);
    let volumes = moves::volumes_waiting_to_move(&rows).iter().map(|one| one.volume).collect();
    let urgent = PlanMoves { volumes, ..view_of_equal_disks(&rows) };
    apply_expecting_success(&mut rows, &Command::PlanMoves(urgent));
    let now = moves::under_way(&rows).into_iter().find(|row| row.volume == volume.id).expect("on its way");
    assert_eq!((now.cause, now.from.node), (MoveCause::Lost, dead));

    let before = read::volumes_page(&rows, None, 100).expect("reads");
    apply_expecting_success(&mut rows, &Command::SteerRebalance(RebalanceStep::End));
    assert!(moves::under_way(&rows).iter().all(|row| row.cause == MoveCause::Lost));
    let slots = |volumes: &[VolumeRow]| volumes.iter().map(|volume| volume.slots.clone()).collect::<Vec<_>>();
    assert_eq!(slots(&read::volumes_page(&rows, None, 100).expect("reads")), slots(&before));
    assert_eq!(
        apply_expecting_refusal(&mut rows, &Command::SteerRebalance(RebalanceStep::End)).reason,
        Reason::WrongState
    );
}

#[test]
fn a_rest_is_over_by_itself_and_what_is_on_its_way_waits_with_it() {
    let mut rows = cluster_with_closed_volumes(&[2, 2, 2], DurabilityPolicy::SurviveDistrict, "4+2", &[128; 12]);
    register_node(&mut rows, 7, 1);
    let rest = Command::SteerRebalance(RebalanceStep::Rest { until: UnixMillis(9) });
    assert_eq!(apply_expecting_refusal(&mut rows, &rest).reason, Reason::WrongState);
    begin(&mut rows);
    apply_expecting_success(&mut rows, &rest);
    let waits = |rows: &MemoryRows, now| rebalance::is_paused_or_yielding(rows, UnixMillis(now)).expect("reads");
    assert!(waits(&rows, 8) && !waits(&rows, 9));
    apply_expecting_success(&mut rows, &Command::SteerRebalance(RebalanceStep::Begin { at: UnixMillis(5) }));
    assert!(!waits(&rows, 8), "or when somebody ends it");
    assert_eq!(rebalance::read_current(&rows).expect("reads").expect("under way").since, UnixMillis(1));
}

proptest! {
    #![proptest_config(ProptestConfig { cases: 48, failure_persistence: None, ..ProptestConfig::default() })]

    #[test]
    fn spreading_ends_keeps_every_promise_and_never_makes_disks_less_even(
        districts in prop::collection::vec(2..4_usize, 2..4),
        sizes in prop::collection::vec(1..256_u64, 1..40),
        joining in prop::collection::vec(1..5_usize, 1..4),
        district_promise in any::<bool>(),
    ) {
        let promise = if district_promise { DurabilityPolicy::SurviveDistrict } else { DurabilityPolicy::SurviveNode };
        let mut rows = cluster_with_closed_volumes(&districts, promise, "2+2", &sizes);
        let nodes = districts.iter().sum::<usize>() as u64;
        for (node, place) in (nodes + 1..).zip(&joining) {
            register_node(&mut rows, node, *place);
        }
        let before = fullest_and_emptiest_fill(&rows);
        begin(&mut rows);
        run_to_end_and_count_moves(&mut rows);
        let after = fullest_and_emptiest_fill(&rows);
        prop_assert!(after.0 <= before.0 && after.1 >= before.1, "{before:?}, then {after:?}");
        for volume in read::volumes_page(&rows, None, 1000).expect("reads") {
            check_volume(&rows, promise, &volume);
        }
    }
}
