//! The rules of placement: nodes, disks, districts, classes and volumes.
//!
//! A *class* is a promise ("survives the loss of a district") with the widest erasure scheme to keep it by. A
//! *volume* is a placement group: k+m slots, each on its own disk and node, chosen so that the promise holds when
//! every slot is durable. This crate decides which volume a chunk goes to, opens and closes volumes, and says in a
//! refusal what is missing where no set of nodes can keep the promise.
//!
//! It promises:
//! - **Determinism.** The same rows and the same command give the same rows, answer and events, byte for byte. No
//!   clock, randomness, thread or file is used.
//! - **All or nothing.** A refused command has written no row.
//! - **One truth about "safe enough".** [`meets_policy`] is the predicate that placement aims at and that the
//!   engine asks of the shards that became durable.
//!
//! It never erases anything: a closed volume keeps its row for good, as does a removed node, whose id is not reused.

pub mod command;
pub mod crossing;
pub mod durability;
pub mod faults;
pub mod kinds;
pub mod losses;
pub mod moves;
pub mod name;
pub mod narrow;
pub mod nines;
mod node_kind;
pub mod read;
pub mod rebalance;
pub mod row;
pub mod scrubs;
pub mod span;
pub mod unreachable;
pub mod voters;

mod classes;
mod nodes;
mod outcome;
mod place;
mod volumes;

#[cfg(test)]
mod tests;

use strongroom_types::{
    Refusal,
    rows::{RowError, Rows},
};

use crate::place::Avoid;

pub use command::{
    AbsentShards, Answer, Applied, Command, DiskSpace, Event, KindChange, NodeReturn, NodeUpdate, PlanMoves,
    Reachability, ReachabilityNote, RebalanceStep, Registration, RepairOutcome, RepairReport, ScrubReport, ShardFault,
    SlotMove, TriedShard,
};
pub use durability::{DurabilityPolicy, meets_policy};
pub use name::ClassName;
pub use node_kind::NodeKind;
pub use row::{
    ClassRow, CloseReason, DiskRow, DiskState, FaultKind, FinishedScrub, Hindrance, MoveCause, MoveRow, NodeOrDisk,
    NodeRow, NodeState, RebalanceRow, RepairRow, ScrubCounts, ScrubPosition, ScrubRow, Slot, UnreachableRow,
    VacatedPlace, VolumeRow, VolumeState,
};

/// Nodes that a cluster may ever have registered, removed ones included.
pub const NODES_MAX: usize = 1024;
pub const DISKS_PER_NODE_MAX: usize = 64;
pub const CLASSES_MAX: usize = 64;
/// Volumes of one class that stand open at once. Beyond it the oldest that the caller cannot use are closed.
pub const OPEN_VOLUMES_MAX: usize = 64;
/// Volumes that one `EnsureVolume` keeps open to spread the load of a large cluster.
pub const OPEN_VOLUMES_WANTED_MAX: usize = 32;

/// Shards of one volume that were found bad and wait for repair at once. Shards that were never written do not count.
pub const REPAIRS_PER_VOLUME_MAX: u64 = 1024;
/// Those of them that one node may have reported, so that no node alone can fill the queue.
pub const REPAIRS_PER_VOLUME_AND_REPORTER_MAX: u64 = 256;
/// Shards that wait for repair on the word of one node.
pub const REPAIRS_PER_REPORTER_MAX: u64 = 8192;
/// Repairs that one command settles.
pub const REPAIRS_PER_REPORT_MAX: usize = 256;

const _: () = assert!(REPAIRS_PER_VOLUME_AND_REPORTER_MAX < REPAIRS_PER_VOLUME_MAX);
const _: () = assert!(REPAIRS_PER_VOLUME_AND_REPORTER_MAX < REPAIRS_PER_REPORTER_MAX);
const _: () = assert!(OPEN_VOLUMES_WANTED_MAX <= OPEN_VOLUMES_MAX);

/// Applies one command: the only way that topology rows change. A node that gets a [`RowError`] must stop. A
/// [`Refusal`] inside is an ordinary answer, and nothing was written.
pub fn apply(rows: &mut dyn Rows, command: &Command) -> Result<Result<Applied, Refusal>, RowError> {
    let outcome = match command {
        Command::RegisterNode(registration) => nodes::register(rows, registration),
        Command::ReplaceKeys(registration) => nodes::replace_keys(rows, registration),
        Command::UpdateNode(update) => nodes::update(rows, update),
        Command::SetNodeState { node, state } => nodes::set_node_state(rows, *node, *state),
        Command::SetVoters { voters } => nodes::set_voters(rows, voters),
        Command::DefineClass(class) => classes::define_class(rows, class),
        Command::EnsureVolume { class, avoid, avoid_disks, whole } => {
            volumes::ensure_open_volumes(rows, class, Avoid { nodes: avoid, disks: avoid_disks }, *whole)
        }
        Command::CloseVolume { volume, why } => volumes::close_volume(rows, *volume, *why),
        Command::AddVolumeBytes { volume, bytes } => volumes::add_bytes(rows, *volume, *bytes),
        Command::MoveSlot(slot_move) => volumes::move_slot(rows, slot_move),
        Command::NoteShardFault(fault) => faults::queue_fault(rows, fault),
        Command::SettleRepairs(report) => faults::apply_repair_report(rows, report),
        Command::NoteAbsentShards(absent) => faults::queue_absent_shards(rows, absent),
        Command::NoteScrub(report) => scrubs::apply_report(rows, report),
        Command::PlanMoves(asked) => moves::plan_and_begin_moves(rows, asked),
        Command::EndMove { volume, whole } => moves::finish_or_abort_move(rows, *volume, *whole),
        Command::NoteReachability(note) => unreachable::note_reachability(rows, note),
        Command::SetDiskState { node, disk, state } => nodes::set_disk_state(rows, *node, *disk, *state),
        Command::ForgetLeft { places } => moves::forget_vacated_places(rows, places),
        Command::LeaveOldPlace(place) => moves::vacate_kept_old_place(rows, place),
        Command::NoteReturn(note) => unreachable::note_node_return(rows, note),
        Command::SteerRebalance(step) => rebalance::begin_pause_or_end(rows, *step),
        Command::RebalanceSlots(seen) => rebalance::plan_and_begin_moves(rows, seen),
        Command::RestoreCluster => volumes::reset_volumes_after_restore(rows),
        Command::AdoptSlots(found) => volumes::adopt_orphaned_slots(rows, found),
        Command::DropRepairs { volume, item, chunks } => {
            losses::dequeue_lost_chunk_repairs(rows, *volume, *item, chunks)
        }
        Command::AbandonVolume(volume) => losses::abandon_volume(rows, *volume),
        Command::ReviveVolume(volume) => losses::revive_volume(rows, *volume),
        Command::AdvanceReencoding(volume, stage) => narrow::advance_reencoding_stage(rows, *volume, *stage),
        Command::CountReencoded(volume, bytes) => narrow::add_reencoded_bytes(rows, *volume, *bytes),
        Command::ChangeKind(change) => kinds::change_node_kinds(rows, change),
        Command::NoteKind(node, reported) => kinds::note_reported_kind(rows, *node, *reported),
        Command::SetSpan(districts) => span::set_span(rows, *districts),
        Command::TransferDisk { disk, to } => losses::transfer_disk(rows, *disk, *to),
    };
    outcome::into_nested_result(outcome)
}
