//! Slots that go elsewhere: where to, that a move which ends anywhere leaves the volume as it was, and what is released.

use proptest::{prelude::*, sample::Index};

use strongroom_types::{PlacementEpoch, ShardIndex, UnixMillis};

use super::*;
use crate::{
    DiskSpace, MoveCause, MoveRow, NodeOrDisk, NodeReturn, PlanMoves, Reachability, ReachabilityNote, Slot, SlotMove,
    VacatedPlace, moves, read, unreachable::LOST_AFTER_MS,
};

pub(super) fn volumes_waiting_to_move(rows: &MemoryRows) -> Vec<moves::VolumeToMove> {
    moves::volumes_waiting_to_move(rows, &PlanMoves::default()).expect("reads")
}

fn whole_node(node: u64) -> NodeOrDisk {
    NodeOrDisk { node: NodeId(node), disk: None }
}

fn reachability_command(node: u64, says: Reachability, at: i64) -> Command {
    Command::NoteReachability(ReachabilityNote { part: whole_node(node), says, at: UnixMillis(at) })
}

pub(super) fn mark_node_lost(rows: &mut MemoryRows, node: u64) {
    apply_expecting_success(rows, &reachability_command(node, Reachability::LostIn(0), 0));
}

pub(super) fn under_way(rows: &MemoryRows) -> Vec<MoveRow> {
    moves::moves_under_way(rows).expect("reads")
}

/// Plans whatever has to move.
fn plan(rows: &mut MemoryRows) -> Vec<MoveRow> {
    plan_with_view(rows, PlanMoves::default())
}

/// The same where the leader sees this.
pub(super) fn plan_with_view(rows: &mut MemoryRows, seen: PlanMoves) -> Vec<MoveRow> {
    let waiting = moves::volumes_waiting_to_move(rows, &seen).expect("reads").into_iter().filter(|one| one.has_place);
    let volumes = waiting.map(|one| one.volume).take(moves::MOVES_MAX).collect();
    apply_expecting_success(rows, &Command::PlanMoves(PlanMoves { volumes, ..seen }));
    under_way(rows)
}

pub(super) fn apply_slot_move(rows: &mut MemoryRows, row: &MoveRow) {
    let MoveRow { volume, slot, planned_epoch, to, .. } = *row;
    apply_expecting_success(rows, &Command::MoveSlot(SlotMove { volume, slot, planned_epoch, to }));
}

pub(super) fn end_move(rows: &mut MemoryRows, volume: VolumeId) -> Applied {
    apply_expecting_success(rows, &Command::EndMove { volume, whole: true })
}

/// Works off everything that can move.
pub(super) fn complete_all_moves(rows: &mut MemoryRows) {
    for _ in 0..200 {
        let planned = plan(rows);
        if planned.is_empty() {
            return;
        }
        for row in planned {
            if !row.moved {
                apply_slot_move(rows, &row);
            }
            end_move(rows, row.volume);
        }
    }
    panic!("slots go in circles: {:?}", under_way(rows));
}

fn erasable_vacated_places(rows: &MemoryRows) -> Vec<VacatedPlace> {
    moves::erasable_vacated_places(rows, 1000).expect("reads")
}

/// A closed volume with footage.
fn add_full_closed_volume(rows: &mut MemoryRows) -> VolumeRow {
    let volume = ensure_one_volume(rows, &[]);
    apply_expecting_success(rows, &Command::AddVolumeBytes { volume: volume.id, bytes: 4 << 30 });
    apply_expecting_success(rows, &Command::CloseVolume { volume: volume.id, why: CloseReason::Full });
    stored_volume(rows, volume.id)
}

#[test]
fn what_a_lost_node_held_is_made_anew_where_the_promise_is_kept() {
    let mut rows = cluster_rows(&[3, 3, 3], DurabilityPolicy::SurviveDistrict, "4+2");
    let volume = add_full_closed_volume(&mut rows);
    let dead = volume.slots[2];
    assert_eq!(plan(&mut rows), [], "nothing has to move");
    mark_node_lost(&mut rows, dead.node.0);
    let [row] = plan(&mut rows)[..] else { panic!("{:?}", under_way(&rows)) };
    assert_eq!((row.volume, row.slot, row.from, row.cause), (volume.id, ShardIndex(2), dead, MoveCause::Lost));
    assert!(volume.slot_on_node(row.to.node).is_none(), "a node holds one slot of a volume");
    assert_eq!(stored_volume(&rows, volume.id), volume, "a plan moves nothing");
    assert_eq!(plan(&mut rows), [row], "said again it plans nothing more");

    apply_slot_move(&mut rows, &row);
    let moved = stored_volume(&rows, volume.id);
    assert_eq!((moved.slots[2], moved.placement_epoch), (row.to, PlacementEpoch(1)));
    let epochs: Vec<_> = (0..6).map(|slot| moved.shard_epoch(ShardIndex(slot), PlacementEpoch(0)).0).collect();
    assert_eq!(epochs, [0, 0, 1, 0, 0, 0], "shards at a new place have its epoch");
    check_volume(&rows, DurabilityPolicy::SurviveDistrict, &moved);
    assert_eq!(erasable_vacated_places(&rows), [], "the old place stays until what was added meanwhile is looked for");
    end_move(&mut rows, volume.id);
    let place = VacatedPlace { disk: dead.disk, volume: volume.id, slot: ShardIndex(2), epoch: PlacementEpoch(0) };
    assert_eq!(erasable_vacated_places(&rows), [place]);
    assert_eq!(plan(&mut rows), []);
    apply_expecting_success(&mut rows, &Command::ForgetLeft { places: vec![place] });
    assert_eq!(erasable_vacated_places(&rows), []);
}

/// Ozone and Ceph users: a reboot began a rebuild that starved everything.
#[test]
fn a_reboot_moves_nothing_and_who_comes_back_ends_the_moves_that_nobody_needs() {
    let mut rows = cluster_rows(&[3, 3, 3], DurabilityPolicy::SurviveDistrict, "4+2");
    let volume = add_full_closed_volume(&mut rows);
    let node = volume.slots[0].node.0;
    for at in [0, 1, LOST_AFTER_MS - 1] {
        assert_eq!(
            apply_expecting_success(&mut rows, &reachability_command(node, Reachability::Silent, at)).events,
            []
        );
        assert_eq!(plan(&mut rows), [], "at {at}");
    }
    apply_expecting_success(&mut rows, &reachability_command(node, Reachability::Back, LOST_AFTER_MS - 1));
    apply_expecting_success(&mut rows, &reachability_command(node, Reachability::Silent, LOST_AFTER_MS));
    assert_eq!(plan(&mut rows), [], "its time began anew");
    let lost = apply_expecting_success(&mut rows, &reachability_command(node, Reachability::Silent, 2 * LOST_AFTER_MS));
    assert_eq!(lost.events, [Event::PartLost { part: whole_node(node), since: UnixMillis(LOST_AFTER_MS) }]);
    let [row] = plan(&mut rows)[..] else { panic!("{:?}", under_way(&rows)) };

    let back = apply_expecting_success(&mut rows, &reachability_command(node, Reachability::Back, 2 * LOST_AFTER_MS));
    assert_eq!(back.events, [Event::PartBack { part: whole_node(node) }]);
    assert_eq!(plan(&mut rows), []);
    let now = stored_volume(&rows, volume.id);
    assert_eq!(now.slots, volume.slots);
    // The copied shards go, and a later move to that disk has another epoch.
    let copied = VacatedPlace { disk: row.to.disk, volume: volume.id, slot: row.slot, epoch: row.new_epoch() };
    assert_eq!(erasable_vacated_places(&rows), [copied]);
    mark_node_lost(&mut rows, node);
    let [again] = plan(&mut rows)[..] else { panic!("{:?}", under_way(&rows)) };
    assert!(again.new_epoch() > copied.epoch, "{again:?}");
}

#[test]
fn operators_say_how_long_a_node_has_to_come_back() {
    let mut rows = cluster_rows(&[2, 2, 2], DurabilityPolicy::SurviveDistrict, "4+2");
    let is_lost = |rows: &MemoryRows| crate::read::unreachable_nodes_and_disks(rows).expect("reads")[0].lost;
    apply_expecting_success(&mut rows, &reachability_command(3, Reachability::LostIn(4 * 3_600_000), 0));
    apply_expecting_success(&mut rows, &reachability_command(3, Reachability::Silent, 2 * LOST_AFTER_MS));
    assert!(!is_lost(&rows));
    apply_expecting_success(&mut rows, &reachability_command(3, Reachability::Silent, 4 * 3_600_000));
    assert!(is_lost(&rows));
    assert_eq!(
        apply_expecting_refusal(&mut rows, &reachability_command(9, Reachability::LostIn(0), 0)).reason,
        Reason::NotFound
    );
    assert_eq!(
        apply_expecting_refusal(&mut rows, &reachability_command(3, Reachability::LostIn(u64::MAX), 0)).reason,
        Reason::InvalidArgument
    );
    let volume = ensure_one_volume(&mut rows, &[]);
    assert!(volume.slot_on_node(NodeId(3)).is_none(), "nothing new goes to what is lost");
}

#[test]
fn a_node_is_drained_when_its_last_slot_has_gone_and_can_leave_then() {
    let mut rows = cluster_with_disks(&[3, 3, 3], 2, DurabilityPolicy::SurviveDistrict, "4+2");
    let volumes: Vec<_> = (0..5).map(|_| add_full_closed_volume(&mut rows)).collect();
    let node = volumes[0].slots[0].node;
    apply_expecting_success(&mut rows, &set_state_command(node.0, NodeState::Draining));
    assert_eq!(
        apply_expecting_refusal(&mut rows, &set_state_command(node.0, NodeState::Drained)).reason,
        Reason::WrongState
    );
    complete_all_moves(&mut rows);
    let row = read::node(&rows, node).expect("reads").expect("registered");
    assert_eq!(row.state, NodeState::Drained);
    for volume in &volumes {
        check_volume(&rows, DurabilityPolicy::SurviveDistrict, &stored_volume(&rows, volume.id));
    }
    apply_expecting_success(&mut rows, &set_state_command(node.0, NodeState::Removed));
}

#[test]
fn a_slot_that_returns_to_a_disk_is_not_what_it_left_there() {
    let mut rows = cluster_rows(&[2, 2, 3], DurabilityPolicy::SurviveNode, "4+2");
    let volume = add_full_closed_volume(&mut rows);
    let first = volume.slots[0];
    apply_expecting_success(&mut rows, &set_state_command(first.node.0, NodeState::Draining));
    complete_all_moves(&mut rows);
    let second = stored_volume(&rows, volume.id).slots[0];
    assert_ne!(first, second);
    apply_expecting_success(&mut rows, &set_state_command(first.node.0, NodeState::InService));
    apply_expecting_success(&mut rows, &set_state_command(second.node.0, NodeState::Draining));
    complete_all_moves(&mut rows);
    let now = stored_volume(&rows, volume.id);
    assert_eq!(now.slots[0], first, "it is the only place");
    let at_first: Vec<_> =
        erasable_vacated_places(&rows).into_iter().filter(|place| place.disk == first.disk).collect();
    assert!(at_first.iter().all(|place| place.epoch < now.slot_placement_epoch(ShardIndex(0))), "{at_first:?}");
}

#[test]
fn a_volume_that_cannot_be_read_waits_for_those_who_have_it() {
    let mut rows = cluster_rows(&[3, 4, 4], DurabilityPolicy::SurviveDistrict, "4+2");
    let volume = add_full_closed_volume(&mut rows);
    for slot in &volume.slots[..3] {
        mark_node_lost(&mut rows, slot.node.0);
    }
    assert_eq!(plan(&mut rows), [], "nothing can be made out of three");
    assert_eq!(volumes_waiting_to_move(&rows)[0].spares, None);
    apply_expecting_success(&mut rows, &reachability_command(volume.slots[0].node.0, Reachability::Back, 1));
    complete_all_moves(&mut rows);
    check_volume(&rows, DurabilityPolicy::SurviveDistrict, &stored_volume(&rows, volume.id));
}

/// No single step leads from three, three and none to two in each district.
#[test]
fn a_district_that_was_lost_and_comes_back_gets_its_slots_again() {
    let mut rows = cluster_rows(&[3, 3, 3], DurabilityPolicy::SurviveDistrict, "4+2");
    let volume = add_full_closed_volume(&mut rows);
    for node in 7..=9 {
        mark_node_lost(&mut rows, node);
    }
    complete_all_moves(&mut rows);
    assert!(stored_volume(&rows, volume.id).slots.iter().all(|slot| slot.node.0 < 7), "it is whole in two districts");
    for node in 7..=9 {
        apply_expecting_success(&mut rows, &reachability_command(node, Reachability::Back, 1));
    }
    complete_all_moves(&mut rows);
    assert_eq!(volumes_waiting_to_move(&rows), []);
    check_volume(&rows, DurabilityPolicy::SurviveDistrict, &stored_volume(&rows, volume.id));
}

#[test]
fn the_volumes_with_the_fewest_spares_come_first() {
    let mut rows = cluster_rows(&[3, 4, 4], DurabilityPolicy::SurviveDistrict, "4+2");
    let volumes: Vec<_> = (0..6).map(|_| add_full_closed_volume(&mut rows)).collect();
    for slot in &volumes[3].slots[..2] {
        mark_node_lost(&mut rows, slot.node.0);
    }
    let waiting = volumes_waiting_to_move(&rows);
    assert_eq!(waiting[0].spares, Some(0));
    assert!(waiting.is_sorted_by_key(|one| one.spares), "{waiting:?}");
}

#[test]
fn risks_say_what_is_lost_with_a_district() {
    let mut rows = cluster_rows(&[2, 2, 2], DurabilityPolicy::SurviveDistrict, "4+2");
    let volume = add_full_closed_volume(&mut rows);
    let risk = |rows: &MemoryRows, nodes: &[u64]| {
        let parts: Vec<_> = nodes.iter().copied().map(whole_node).collect();
        let mut risks = moves::class_risks_without(rows, &parts, &[]).expect("reads");
        let risk = risks.remove(0);
        (risk.volumes_by_spares, risk.unreadable, risk.writes.map(|scheme| scheme.to_string()))
    };
    assert_eq!(risk(&rows, &[]), (vec![0, 0, 1], 0, Some("4+2".to_owned())));
    assert_eq!(risk(&rows, &[1, 2]), (vec![1, 0, 0], 0, Some("2+2".to_owned())));
    assert_eq!(risk(&rows, &[1, 2, 3]), (vec![0, 0, 0], 1, Some("1+2".to_owned())));
    assert_eq!(risk(&rows, &[1, 2, 3, 4]), (vec![0, 0, 0], 1, None));
    mark_node_lost(&mut rows, volume.slots[0].node.0);
    assert_eq!(risk(&rows, &[]).0, [0, 1, 0]);
}

/// Shards that could not be rebuilt at the new place are fetched from the old one whenever it answers, even if other
/// slots moved meanwhile.
#[test]
fn an_old_place_that_may_have_the_last_shard_is_never_forgotten() {
    let mut rows = cluster_rows(&[3, 4, 4], DurabilityPolicy::SurviveDistrict, "4+2");
    let volume = add_full_closed_volume(&mut rows);
    let of = |nodes: std::ops::Range<u64>| *volume.slots.iter().find(|slot| nodes.contains(&slot.node.0)).expect("two");
    let first = of(4..8);
    let second = of(8..12);
    mark_node_lost(&mut rows, first.node.0);
    let [row] = plan(&mut rows)[..] else { panic!("{:?}", under_way(&rows)) };
    // It moves, and lacks a shard: the move does not end.
    apply_slot_move(&mut rows, &row);
    mark_node_lost(&mut rows, second.node.0);
    let [next] = plan(&mut rows)[..] else { panic!("{:?}", under_way(&rows)) };
    assert_eq!(next.from, second, "another slot goes");
    let kept =
        |rows: &MemoryRows| moves::unfinished_moves(rows).expect("reads").into_iter().find(|row| row.from == first);
    assert_eq!(kept(&rows).map(|row| row.to), Some(row.to), "its old place is still to be asked");
    apply_slot_move(&mut rows, &next);
    end_move(&mut rows, volume.id);
    assert!(erasable_vacated_places(&rows).iter().all(|place| place.disk != first.disk), "and erases nothing");

    // Where the slot goes on, its old place is asked for there.
    apply_expecting_success(&mut rows, &set_state_command(row.to.node.0, NodeState::Draining));
    let [further] = plan(&mut rows)[..] else { panic!("{:?}", under_way(&rows)) };
    apply_slot_move(&mut rows, &further);
    end_move(&mut rows, volume.id);
    let asked = kept(&rows).expect("kept");
    let since = stored_volume(&rows, volume.id).slot_placement_epoch(row.slot);
    assert_eq!((asked.to, asked.new_epoch()), (further.to, since), "by whom has it now, as it is there");

    // Once it has answered, it is left like any other.
    apply_expecting_success(&mut rows, &reachability_command(first.node.0, Reachability::Back, 1));
    apply_expecting_success(&mut rows, &Command::LeaveOldPlace(asked.old_place()));
    assert_eq!(kept(&rows), None);
    assert!(erasable_vacated_places(&rows).contains(&asked.old_place()));
}

#[test]
fn two_places_that_are_lost_one_after_the_other_are_both_asked_again() {
    let mut rows = cluster_rows(&[3, 4, 4], DurabilityPolicy::SurviveDistrict, "4+2");
    let volume = add_full_closed_volume(&mut rows);
    mark_node_lost(&mut rows, volume.slots[0].node.0);
    let [row] = plan(&mut rows)[..] else { panic!("{:?}", under_way(&rows)) };
    apply_slot_move(&mut rows, &row);
    mark_node_lost(&mut rows, row.to.node.0);
    let coming = moves::unfinished_moves(&rows).expect("reads");
    assert!(coming.iter().any(|row| row.from == volume.slots[0]), "{coming:?}");
}

/// Sixty-four volumes without a place kept all others waiting.
#[test]
fn volumes_that_have_no_place_now_do_not_stand_before_those_that_have_one() {
    let mut rows = cluster_rows(&[7], DurabilityPolicy::SurviveNode, "4+2");
    let volumes: Vec<_> = (0..3 * moves::MOVES_MAX).map(|_| add_full_closed_volume(&mut rows)).collect();
    mark_node_lost(&mut rows, 1);
    // Every possible target for the first slots does not answer, or is full.
    let room = |node: u64| DiskSpace { disk: disk_id(node, 0), free_bytes: 1 << 40, total_bytes: 2 << 40 };
    let seen = PlanMoves {
        avoid: vec![NodeId(2)],
        avoid_disks: vec![disk_id(3, 0)],
        rooms: (4..=7)
            .map(|node| DiskSpace { free_bytes: if node == 7 { 1 << 40 } else { 1 << 20 }, ..room(node) })
            .collect(),
        ..PlanMoves::default()
    };
    let planned = plan_with_view(&mut rows, seen);
    assert!(!planned.is_empty() && planned.iter().all(|row| row.to.node == NodeId(7)), "{planned:?}");
    let places =
        |volume: &VolumeRow| volume.slot_on_node(NodeId(1)).is_some() && volume.slot_on_node(NodeId(7)).is_none();
    assert_eq!(planned.len(), volumes.iter().filter(|volume| places(volume)).count(), "all that can go, go");
}

#[test]
fn moves_of_volumes_that_cannot_be_read_any_more_keep_no_others_waiting() {
    let mut rows = cluster_rows(&[9], DurabilityPolicy::SurviveNode, "4+2");
    let mut fill = |avoid: &[u64]| {
        let volume = ensure_one_volume(&mut rows, avoid).id;
        apply_expecting_success(&mut rows, &Command::CloseVolume { volume, why: CloseReason::Full });
        volume
    };
    let doomed: Vec<_> = (0..moves::MOVES_MAX).map(|_| fill(&[7, 8, 9])).collect();
    let readable = fill(&[1, 3, 9]);
    mark_node_lost(&mut rows, 1);
    assert_eq!(plan(&mut rows).len(), doomed.len());
    mark_node_lost(&mut rows, 2);
    let is_planned = |mut rows: MemoryRows, stalled| {
        apply_expecting_success(
            &mut rows,
            &Command::PlanMoves(PlanMoves { volumes: vec![readable], stalled, ..PlanMoves::default() }),
        );
        under_way(&rows).iter().any(|row| row.volume == readable)
    };
    assert!(!is_planned(rows.clone(), Vec::new()));
    assert!(is_planned(rows.clone(), doomed), "slots enough are left of them, but their disks came back empty");
    mark_node_lost(&mut rows, 3);
    assert!(is_planned(rows, Vec::new()));
}

/// A disk that is nearly full was tried, given up and tried again.
#[test]
fn a_disk_takes_no_more_slots_than_it_has_room_for() {
    let mut rows = cluster_rows(&[7], DurabilityPolicy::SurviveNode, "2+2");
    for _ in 0..20 {
        add_full_closed_volume(&mut rows);
    }
    mark_node_lost(&mut rows, 1);
    let slot_bytes = read::volumes_page(&rows, None, 1).expect("reads")[0].slot_bytes();
    let rooms = (2..=7).map(|node| DiskSpace {
        disk: disk_id(node, 0),
        free_bytes: slot_bytes + slot_bytes / 4,
        total_bytes: 1 << 40,
    });
    let planned = plan_with_view(&mut rows, PlanMoves { rooms: rooms.collect(), ..PlanMoves::default() });
    let to: BTreeSet<_> = planned.iter().map(|row| row.to.disk).collect();
    assert!(planned.len() > 1 && to.len() == planned.len(), "one each, and not a second: {planned:?}");
}

#[test]
fn a_node_that_comes_back_without_a_disk_keeps_what_is_made_anew_of_it_going() {
    let mut rows = cluster_with_disks(&[3, 3, 3], 2, DurabilityPolicy::SurviveDistrict, "4+2");
    let volumes: Vec<_> = (0..8).map(|_| add_full_closed_volume(&mut rows)).collect();
    let Slot { node, disk: gone } = volumes[0].slots[0];
    mark_node_lost(&mut rows, node.0);
    let before = plan(&mut rows);
    let of_it = |moves: &[MoveRow]| moves.iter().filter(|row| row.from.disk == gone).copied().collect::<Vec<_>>();
    assert!(!of_it(&before).is_empty() && of_it(&before).len() < before.len(), "both disks had slots: {before:?}");

    let back = apply_expecting_success(&mut rows, &Command::NoteReturn(NodeReturn { node, without: vec![gone] }));
    let lost = NodeOrDisk { node, disk: Some(gone) };
    let expected = [Event::PartLost { part: lost, since: UnixMillis(0) }, Event::PartBack { part: whole_node(node.0) }];
    assert_eq!(back.events, expected);
    assert_eq!(under_way(&rows), of_it(&before), "what came back ends its moves, and what did not goes on");
    apply_expecting_success(
        &mut rows,
        &Command::NoteReachability(ReachabilityNote { part: lost, says: Reachability::Back, at: UnixMillis(9) }),
    );
    assert_eq!(under_way(&rows), []);
}

#[test]
fn a_disk_that_was_removed_is_known_for_good() {
    let mut rows = cluster_with_disks(&[1], 2, DurabilityPolicy::SurviveNode, "1+1");
    let mut update = unchanged_node_update(&rows, 1);
    let removed = update.disks.remove(0).id;
    let is_removed = |rows: &MemoryRows, disk| read::is_removed_disk(rows, NodeId(1), disk).expect("reads");
    assert!(!is_removed(&rows, removed));
    apply_expecting_success(&mut rows, &Command::UpdateNode(update.clone()));
    assert!(is_removed(&rows, removed) && !is_removed(&rows, update.disks[0].id));
}

/// An event that may happen at any moment.
#[derive(Clone, Debug)]
enum Step {
    Lose(Index),
    Return(Index),
    Drain(Index),
    Undrain(Index),
    Fill,
    Plan,
    Arrive(Index),
    End(Index),
}

fn step_strategy() -> impl Strategy<Value = Step> {
    let any = any::<Index>;
    prop_oneof![
        1 => any().prop_map(Step::Lose),
        2 => any().prop_map(Step::Return),
        1 => any().prop_map(Step::Drain),
        1 => any().prop_map(Step::Undrain),
        2 => Just(Step::Fill),
        4 => Just(Step::Plan),
        4 => any().prop_map(Step::Arrive),
        4 => any().prop_map(Step::End),
    ]
}

fn take_step(rows: &mut MemoryRows, step: &Step, nodes: u64) {
    let node = |index: &Index| u64::try_from(index.index(usize::try_from(nodes).expect("few"))).expect("few") + 1;
    let planned = under_way(rows);
    let pick = |index: &Index| (!planned.is_empty()).then(|| *index.get(&planned));
    match step {
        Step::Lose(index) => mark_node_lost(rows, node(index)),
        Step::Return(index) => {
            drop(apply_expecting_success(rows, &reachability_command(node(index), Reachability::Back, 0)))
        }
        Step::Drain(index) => drop(apply_and_check_replica(rows, &set_state_command(node(index), NodeState::Draining))),
        Step::Undrain(index) => {
            drop(apply_and_check_replica(rows, &set_state_command(node(index), NodeState::InService)))
        }
        Step::Fill => {
            if let Ok(Applied { answer: Answer::Volumes(volumes), .. }) =
                apply_and_check_replica(rows, &ensure_volume_command(&[]))
            {
                apply_expecting_success(rows, &Command::AddVolumeBytes { volume: volumes[0].id, bytes: 300 << 30 });
            }
        }
        Step::Plan => drop(plan(rows)),
        Step::Arrive(index) => {
            if let Some(row) = pick(index).filter(|row| !row.moved) {
                apply_slot_move(rows, &row);
            }
        }
        Step::End(index) => {
            if let Some(row) = pick(index) {
                end_move(rows, row.volume);
            }
        }
    }
}

/// Places that are released are nowhere named, and nobody holds two slots of a volume.
fn assert_placement_invariants(rows: &MemoryRows) {
    for place in erasable_vacated_places(rows) {
        let volume = stored_volume(rows, place.volume);
        let slot = volume.slots[usize::from(place.slot.0)];
        assert!(
            slot.disk != place.disk || volume.slot_placement_epoch(place.slot) > place.epoch,
            "{place:?} is where {volume:?} lives"
        );
    }
    for volume in read::volumes_page(rows, None, 1000).expect("reads") {
        assert_eq!(nodes_of(&volume).len(), volume.slots.len(), "one slot for each node: {volume:?}");
    }
}

/// Whether some node that takes slots could take one of this volume so that it keeps its promise.
fn could_move_restore_durability(rows: &MemoryRows, promise: DurabilityPolicy, volume: &VolumeRow) -> bool {
    let places = read::slot_nodes_and_districts(rows, volume).expect("reads");
    let lost = crate::read::unreachable_nodes_and_disks(rows).expect("reads");
    let is_free = |node: &crate::NodeRow| {
        node.state == NodeState::InService
            && volume.slot_on_node(node.id).is_none()
            && !lost.iter().any(|away| away.lost && away.part.node == node.id)
    };
    read::nodes(rows).expect("reads").iter().filter(|node| is_free(node)).any(|node| {
        (0..places.len()).any(|position| {
            let mut places = places.clone();
            places[position] = (node.id, node.district.clone());
            meets_policy(promise, volume.scheme, &places, &vec![true; places.len()])
        })
    })
}

proptest! {
    #![proptest_config(ProptestConfig { cases: 96, failure_persistence: None, ..ProptestConfig::default() })]

    #[test]
    fn however_nodes_fail_and_moves_end_everything_is_whole_again_where_there_is_room(
        districts in prop::collection::vec(2..5_usize, 2..5),
        steps in prop::collection::vec(step_strategy(), 1..40),
        district_promise in any::<bool>(),
    ) {
        let promise = if district_promise { DurabilityPolicy::SurviveDistrict } else { DurabilityPolicy::SurviveNode };
        let mut rows = cluster_rows(&districts, promise, "4+2");
        let nodes = districts.iter().sum::<usize>() as u64;
        for step in &steps {
            take_step(&mut rows, step, nodes);
            assert_placement_invariants(&rows);
        }
        complete_all_moves(&mut rows);
        assert_placement_invariants(&rows);
        let waiting = volumes_waiting_to_move(&rows);
        prop_assert!(waiting.iter().all(|one| !one.has_place), "what waits has no place to go: {:?}", waiting);
        for volume in read::volumes_page(&rows, None, 1000).expect("reads").iter().filter(|volume| !volume.is_open()) {
            let places = read::slot_nodes_and_districts(&rows, volume).expect("reads");
            let is_kept = meets_policy(promise, volume.scheme, &places, &vec![true; places.len()]);
            let waits = waiting.iter().any(|one| one.volume == volume.id && one.cause != MoveCause::DurabilityPolicy);
            prop_assert!(is_kept || waits || !could_move_restore_durability(&rows, promise, volume), "{:?}", volume);
        }
        // When everybody is back, nothing is lost and every promise is kept.
        for node in 1..=nodes {
            apply_expecting_success(&mut rows, &reachability_command(node, Reachability::Back, 0));
            let _ = apply_and_check_replica(&mut rows, &set_state_command(node, NodeState::InService));
        }
        complete_all_moves(&mut rows);
        prop_assert_eq!(self::volumes_waiting_to_move(&rows), vec![], "each volume fitted these nodes when it was opened");
    }
}

#[test]
fn a_disk_is_drained_to_the_others_of_its_node() {
    let mut rows = cluster_with_disks(&[2, 2, 2], 2, DurabilityPolicy::SurviveDistrict, "4+2");
    let volume = add_full_closed_volume(&mut rows);
    let Slot { node, disk } = volume.slots[1];
    apply_expecting_success(&mut rows, &Command::SetDiskState { node, disk, state: DiskState::Draining });
    let [row] = plan(&mut rows)[..] else { panic!("{:?}", under_way(&rows)) };
    apply_slot_move(&mut rows, &row);
    let now = stored_volume(&rows, volume.id).slots[1];
    assert_eq!((now.node, now.disk == disk), (node, false));
    let mut update = unchanged_node_update(&rows, node.0);
    update.disks.retain(|row| row.id != disk);
    let early = apply_expecting_refusal(&mut rows, &Command::UpdateNode(update.clone()));
    assert_eq!(early.reason, Reason::WrongState, "what was added meanwhile is only on the old disk");
    end_move(&mut rows, volume.id);
    apply_expecting_success(&mut rows, &Command::UpdateNode(update));
}
