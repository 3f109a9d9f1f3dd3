//! Reading the topology. Nothing here writes.

use std::collections::BTreeMap;

use strongroom_types::{
    ChunkIndex, Cite, DiskId, DistrictName, ItemId, NodeId, Reason, Refusal, ShardIndex, ToMessage, VolumeId, limits,
    msg,
    rows::{Key, RowError, Rows, Table},
};

use crate::{
    name::ClassName,
    outcome::Stop,
    row::{
        CLASSES, ClassRow, DISK_USE, FaultKind, NODES, NodeRow, NodeState, OPEN_VOLUMES, REMOVED_DISKS, REPAIRS,
        RepairRow, Slot, UNREACHABLE, UnreachableRow, VOLUMES, VolumeRow,
    },
};

/// One node, removed ones included.
pub fn node(rows: &dyn Rows, node: NodeId) -> Result<Option<NodeRow>, RowError> {
    NODES.read(rows, &node)
}

/// Every node that was ever registered, by id.
pub fn nodes(rows: &dyn Rows) -> Result<Vec<NodeRow>, RowError> {
    all_rows(&NODES, rows, &())
}

/// The nodes that keep the catalogue and serve clients, by id. Removed ones are left out.
pub fn catalogue_nodes(rows: &dyn Rows) -> Result<Vec<NodeRow>, RowError> {
    Ok(nodes(rows)?
        .into_iter()
        .filter(|node| node.state != NodeState::Removed && node.kind.serves_catalogue())
        .collect())
}

/// The topology that plans are made for: a line for each node with its disks, for each class, and for the lost parts.
/// Where nodes are reached and what they are called does not matter, nor does what they hold: that changes all the
/// time.
pub fn summary_lines(rows: &dyn Rows) -> Result<Vec<String>, RowError> {
    let mut shape = Vec::new();
    for node in nodes(rows)?.iter().filter(|node| node.state != NodeState::Removed) {
        let disks = node.disks.iter().map(|disk| format!(" {} {}", disk.id.short(), disk.state));
        shape.push(format!("{} {} {}{}", node.id, node.district, node.state, disks.collect::<String>()));
    }
    shape.extend(classes(rows)?.iter().map(|class| format!("class {} {} {}", class.name, class.promise, class.widest)));
    shape.extend(
        unreachable_nodes_and_disks(rows)?
            .iter()
            .filter(|away| away.lost)
            .map(|away| format!("{} lost", away.part.to_message().render_frozen_wording())),
    );
    Ok(shape)
}

/// Whether a disk was removed from its node for good. It does not come back into service.
pub fn is_removed_disk(rows: &dyn Rows, node: NodeId, disk: DiskId) -> Result<bool, RowError> {
    Ok(REMOVED_DISKS.read(rows, &(node, disk))?.is_some())
}

/// Every disk that was removed from a node, or transferred from it, with that node.
pub fn removed_disks(rows: &dyn Rows) -> Result<Vec<(NodeId, DiskId)>, RowError> {
    let mut found = Vec::new();
    let mut after = None::<Vec<u8>>;
    loop {
        let page = REMOVED_DISKS.scan(rows, &(), after.as_deref(), limits::PAGE_ROWS_MAX)?;
        after = page.last().map(|(key, _)| key.clone());
        found.extend(page.iter().filter_map(|(key, node)| Some((*node, DiskId::new(*key.last_chunk()?)))));
        if page.len() < limits::PAGE_ROWS_MAX {
            return Ok(found);
        }
    }
}

/// The number of volumes with a slot on a disk.
pub fn volume_count_on_disk(rows: &dyn Rows, place: &Slot) -> Result<u64, RowError> {
    Ok(DISK_USE.read(rows, &(place.node, place.disk))?.map_or(0, |used| used.volumes))
}

/// The voters of the metadata group, by id.
pub fn voters(rows: &dyn Rows) -> Result<Vec<NodeId>, RowError> {
    Ok(nodes(rows)?.into_iter().filter(|node| node.voter).map(|node| node.id).collect())
}

pub fn class(rows: &dyn Rows, name: &ClassName) -> Result<Option<ClassRow>, RowError> {
    CLASSES.read(rows, name)
}

/// Every class, by name.
pub fn classes(rows: &dyn Rows) -> Result<Vec<ClassRow>, RowError> {
    all_rows(&CLASSES, rows, &())
}

/// One volume, open or closed.
pub fn volume(rows: &dyn Rows, volume: VolumeId) -> Result<Option<VolumeRow>, RowError> {
    VOLUMES.read(rows, &volume)
}

/// Up to `limit` volumes by id, after the one given.
pub fn volumes_page(rows: &dyn Rows, after: Option<VolumeId>, limit: usize) -> Result<Vec<VolumeRow>, RowError> {
    let after = after.map(|volume| volume.to_bytes());
    Ok(VOLUMES.scan(rows, &(), after.as_deref(), limit)?.into_iter().map(|(_, volume)| volume).collect())
}

/// Shows every volume that is not abandoned, by id, page by page.
pub(crate) fn for_each_unabandoned_volume(
    rows: &dyn Rows,
    mut show: impl FnMut(VolumeRow) -> Result<(), RowError>,
) -> Result<(), RowError> {
    let mut after = None;
    let abandoned = all_rows(&crate::row::ABANDONED, rows, &())?;
    loop {
        let page = volumes_page(rows, after, limits::PAGE_ROWS_MAX)?;
        let is_last = page.len() < limits::PAGE_ROWS_MAX;
        after = page.last().map(|volume| volume.id);
        page.into_iter().filter(|volume| abandoned.binary_search(&volume.id).is_err()).try_for_each(&mut show)?;
        if is_last {
            return Ok(());
        }
    }
}

/// The open volumes of a class, by id.
pub fn open_volumes(rows: &dyn Rows, class: &ClassName) -> Result<Vec<VolumeRow>, RowError> {
    volumes_by_ids(rows, all_rows(&OPEN_VOLUMES, rows, class)?)
}

/// The open volumes of all classes, by class, then id.
pub fn open_volumes_of_all_classes(rows: &dyn Rows) -> Result<Vec<VolumeRow>, RowError> {
    volumes_by_ids(rows, all_rows(&OPEN_VOLUMES, rows, &())?)
}

/// How many shards of an item in a volume were found bad and wait for repair; counting ends at a page for each slot.
pub fn bad_shard_count_of_item(rows: &dyn Rows, volume: VolumeId, item: ItemId) -> Result<usize, RowError> {
    // Nothing happened to what a chunk counted without.
    Ok(queued_repairs_of_item(rows, volume, item)?.iter().filter(|shard| shard.kind != FaultKind::Absent).count())
}

/// Slots whose shards of an item wait for repair, by chunk; at most a page for each slot.
pub fn bad_slots_by_chunk(
    rows: &dyn Rows,
    volume: VolumeId,
    item: ItemId,
) -> Result<BTreeMap<ChunkIndex, Vec<ShardIndex>>, RowError> {
    let mut bad = BTreeMap::<_, Vec<_>>::new();
    for shard in queued_repairs_of_item(rows, volume, item)? {
        bad.entry(shard.chunk).or_default().push(shard.slot);
    }
    Ok(bad)
}

fn queued_repairs_of_item(rows: &dyn Rows, volume: VolumeId, item: ItemId) -> Result<Vec<RepairRow>, RowError> {
    // Nearly always nothing waits in a volume.
    if REPAIRS.scan(rows, &volume, None, 1)?.is_empty() {
        return Ok(Vec::new());
    }
    let slots = VOLUMES.read(rows, &volume)?.map_or(0, |row| row.slots.len());
    let mut repairs = Vec::new();
    for slot in (0_u8..).map(ShardIndex).take(slots) {
        let page = REPAIRS.scan(rows, &OfItem { volume, slot, item }, None, limits::PAGE_ROWS_MAX)?;
        repairs.extend(page.into_iter().map(|(_, row)| row));
    }
    Ok(repairs)
}

/// The key prefix of an item's bad shards in a slot.
struct OfItem {
    volume: VolumeId,
    slot: ShardIndex,
    item: ItemId,
}

impl Key for OfItem {
    fn write_to(&self, bytes: &mut Vec<u8>) {
        self.volume.write_to(bytes);
        bytes.push(self.slot.0);
        self.item.write_to(bytes);
    }
}

/// The node and district of each slot of a volume, in slot order: what [`crate::meets_policy`] takes.
pub fn slot_nodes_and_districts(rows: &dyn Rows, volume: &VolumeRow) -> Result<Vec<(NodeId, DistrictName)>, RowError> {
    volume
        .slots
        .iter()
        .map(|slot| {
            let node = NODES.read(rows, &slot.node)?.ok_or_else(|| RowError::Corrupt {
                table: VOLUMES.name,
                detail: format!("volume {} has a slot on {}, which is not registered", volume.id, slot.node),
            })?;
            Ok((node.id, node.district))
        })
        .collect()
}

fn volumes_by_ids(rows: &dyn Rows, ids: Vec<VolumeId>) -> Result<Vec<VolumeRow>, RowError> {
    ids.into_iter()
        .map(|id| {
            VOLUMES.read(rows, &id)?.ok_or_else(|| RowError::Corrupt {
                table: OPEN_VOLUMES.name,
                detail: format!("volume {id} is listed as open but is not there"),
            })
        })
        .collect()
}

/// Every row under a prefix, read page by page.
pub(crate) fn all_rows<K: Key, V>(table: &Table<K, V>, rows: &dyn Rows, prefix: &impl Key) -> Result<Vec<V>, RowError>
where
    V: minicbor::Encode<()> + for<'b> minicbor::Decode<'b, ()>,
{
    let mut found = Vec::new();
    let mut after: Option<Vec<u8>> = None;
    loop {
        let page = table.scan(rows, prefix, after.as_deref(), limits::PAGE_ROWS_MAX)?;
        let full = page.len() == limits::PAGE_ROWS_MAX;
        for (key, value) in page {
            after = Some(key);
            found.push(value);
        }
        if !full {
            return Ok(found);
        }
    }
}

/// Nodes and disks that do not answer, by node.
pub fn unreachable_nodes_and_disks(rows: &dyn Rows) -> Result<Vec<UnreachableRow>, RowError> {
    all_rows(&UNREACHABLE, rows, &())
}

pub(crate) fn require_unremoved_node(rows: &dyn Rows, id: NodeId) -> Result<NodeRow, Stop> {
    let node = NODES.read(rows, &id)?.ok_or_else(|| Refusal::not_found(msg!("the-node", node = id)))?;
    if node.state == NodeState::Removed {
        let message = msg!("node-permanently-removed", node = id);
        return Err(Refusal::new(Reason::WrongState, Cite::NONE, message, msg!("hint-reregister-with-new-id")).into());
    }
    Ok(node)
}
