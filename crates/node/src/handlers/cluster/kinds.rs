//! Calls and concerns about which nodes keep the catalogue. The rules judge the rows; this adds who answers now.

use std::collections::{BTreeMap, BTreeSet};

use strongroom_custody::organisation::plans::PlannedChange;
use strongroom_i18n::units::format_short_size;
use strongroom_machine::machine;
use strongroom_proto::cluster::*;
use strongroom_topology::{NODES_MAX, NodeKind, NodeRow, NodeState, kinds, read};
use strongroom_types::{Rule, rows::Overlay};

use crate::{handlers::prelude::*, node::Node};

/// A replica this far behind is still copying the catalogue. Heartbeats are some seconds old, so a few entries always
/// seem to be missing.
const ENTRIES_BEHIND_MAX: u64 = 10_000;

pub(super) async fn build_set_kind_command(caller: &Caller, asked: SetKindRequest) -> Result<Box<SetKind>, Stop> {
    let SetKindRequest { node_ids, kind, last_in_district, reason, .. } = asked;
    let order = parse_kind_command(PlanKindRequest { node_ids, kind, last_in_district })?;
    let impossible = refusal_from_live_state(&caller.edge.node, &*caller.rows_without_access_check().await?, &order)?;
    Ok(Box::new(SetKind { reason, impossible, ..order }))
}

pub(super) fn plan_kind_change(look: &ReadContext<'_>, asked: PlanKindRequest) -> Result<PlanKindResponse, Stop> {
    let order = parse_kind_command(asked)?;
    let mut changed = Overlay::new(look.rows);
    let hindrance = refusal_from_live_state(look.node, look.rows, &order)?;
    if let Some(refusal) = machine::change_node_kinds(&mut changed, &order)?.err().or(hindrance) {
        return Ok(refusing!(refusal, PlanKindResponse { ..PlanKindResponse::default() }));
    }
    let before = read::nodes(look.rows)?;
    let after = read::nodes(&changed)?;
    let mut districts = BTreeMap::new();
    for row in after.iter().filter(|row| row.state != NodeState::Removed) {
        let empty = || DistrictKinds { district: row.district.to_string(), ..DistrictKinds::default() };
        let of = districts.entry(&row.district).or_insert_with(empty);
        let alike = if row.kind.serves_catalogue() { &mut of.catalogue_nodes } else { &mut of.storage_nodes };
        alike.push(row.id.to_string());
    }
    Ok(PlanKindResponse {
        changing_nodes: to_strings(before.iter().zip(&after).filter(|(old, new)| old != new).map(|(row, _)| row.id)),
        districts: districts.into_values().collect(),
        ..PlanKindResponse::default()
    })
}

/// The districts that have no dependable catalogue node once these changes are made, although one of theirs is changed.
pub(in crate::handlers) fn districts_losing_catalogue(
    changed: &dyn Rows,
    changes: &[PlannedChange],
) -> Result<Vec<String>, RowError> {
    let staying = kinds::dependable_catalogue_nodes(changed)?;
    let mut leaving = read::nodes(changed)?;
    leaving
        .retain(|row| row.kind.serves_catalogue() && changes.iter().any(|it| it.node == row.id && it.disk.is_none()));
    leaving.retain(|row| staying.iter().all(|other| other.district != row.district));
    Ok(to_strings(leaving.iter().map(|row| &row.district).collect::<BTreeSet<_>>()))
}

/// Concerns about unfinished changes of kind, and about storage nodes that nobody looks after.
pub(in crate::handlers) fn status_concerns(node: &Node, nodes: &[NodeRow]) -> Vec<Message> {
    let concern = |row: &NodeRow| {
        let answer = node.beats.fresh_answer(row.id, node.boottime_ms());
        match row.kind {
            NodeKind::Shedding => Some(match answer.map(|it| it.old_metadata).filter(|paths| !paths.is_empty()) {
                Some(paths) => msg!("node-shedding-leftovers", node = row.id, paths = paths.join(", ")),
                None => msg!("node-still-shedding", node = row.id),
            }),
            NodeKind::Storage => (answer?.steward_node_id == 0).then(|| msg!("health-no-steward", node = row.id)),
            NodeKind::Catalogue => {
                (answer?.applied_index == 0).then(|| msg!("health-copying-catalogue", node = row.id))
            }
        }
    };
    let living = || nodes.iter().filter(|row| row.state != NodeState::Removed);
    let mut concerns: Vec<_> = living().filter_map(concern).collect();
    for row in living() {
        let Some(answer) = node.beats.fresh_answer(row.id, node.boottime_ms()) else { continue };
        let wards = answer.rollback_seen_by_node_ids.iter().map(|id| NodeId(*id));
        concerns.extend(wards.map(|ward| msg!("health-rollback-suspected", node = ward, steward = row.id)));
        if !answer.genesis_with_names.is_empty() {
            concerns.push(msg!("health-node-keeps-names", node = row.id, path = answer.genesis_with_names));
        }
    }
    concerns
}

fn parse_kind_command(asked: PlanKindRequest) -> Result<SetKind, Refusal> {
    let storage = match NodeKind::from_name(&asked.kind) {
        Some(NodeKind::Storage) => true,
        Some(NodeKind::Catalogue) => false,
        Some(NodeKind::Shedding) | None => {
            return Err(Refusal::invalid(msg!("node-kind-unknown", kind = Message::quoted(&asked.kind))));
        }
    };
    if asked.node_ids.len() > NODES_MAX {
        return Err(Refusal::invalid(msg!("kind-change-nodes-invalid")));
    }
    let nodes = asked.node_ids.into_iter().map(NodeId).collect();
    Ok(SetKind { nodes, storage, last_in_district: asked.last_in_district, reason: String::new(), impossible: None })
}

/// What stands against an order now, and is not in the rows.
fn refusal_from_live_state(node: &Node, rows: &dyn Rows, order: &SetKind) -> Result<Option<Refusal>, RowError> {
    let raft = node.metastore.metrics();
    let mut changing = read::nodes(rows)?;
    changing.retain(|row| order.nodes.contains(&row.id) && row.kind.serves_catalogue() == order.storage);
    // Raft follows the rows a moment later. Until then it counts on a former voter's log, and on a former learner's.
    let is_counted_on = |row: &&NodeRow| match order.storage {
        true => raft.members.changing || raft.members.voters.contains(&row.id),
        false => raft.members.addresses.contains_key(&row.id),
    };
    if let Some(row) = changing.iter().find(is_counted_on) {
        let message = msg!("node-membership-changing", node = row.id);
        let remedy = msg!("hint-await-membership");
        return Ok(Some(Refusal::new(Reason::WrongState, Rule::C3, message, remedy)));
    }
    if !order.storage {
        let used_bytes = node.room.used_bytes();
        let now = node.boottime_ms();
        let room = |id| node.beats.fresh_answer(id, now)?.catalogue_room_bytes;
        return Ok(changing
            .iter()
            .find_map(|row| refusal_if_node_lacks_metadata_space(row.id, room(row.id)?, used_bytes)));
    }
    let least_index = raft.last_applied.saturating_sub(ENTRIES_BEHIND_MAX).max(1);
    let has_caught_up =
        |id| node.beats.fresh_answer(id, node.boottime_ms()).is_some_and(|it| it.applied_index >= least_index);
    let mut staying = kinds::dependable_catalogue_nodes(rows)?;
    staying.retain(|row| !order.nodes.contains(&row.id) && has_caught_up(row.id));
    Ok(kinds::refuse_too_few_catalogue_nodes(&changing, &staying, order.last_in_district).err())
}

/// A node with less would be short of metadata space as soon as it has caught up.
fn refusal_if_node_lacks_metadata_space(node: NodeId, free_bytes: u64, catalogue_bytes: u64) -> Option<Refusal> {
    let needed_bytes = catalogue_bytes.saturating_add(limits::METADATA_ROOM_FOR_UPLOADS);
    let [free, needed] = [free_bytes, needed_bytes].map(format_short_size);
    let message = msg!("node-lacks-catalogue-room", node, free, needed);
    let remedy = msg!("hint-for-metadata-space-low");
    (free_bytes < needed_bytes).then(|| Refusal::new(Reason::WrongState, Rule::C3, message, remedy))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_new_catalogue_node_needs_room_for_the_catalogue_and_a_gibibyte_more() {
        let lacks = |free_gib: u64| refusal_if_node_lacks_metadata_space(NodeId(4), free_gib << 30, 10 << 30).is_some();
        assert_eq!([0, 10, 11].map(lacks), [true, true, false]);
    }
}
