//! What operators are told of disks and replicas that do not answer, hang, keep an erasure waiting, or leave the cluster.

use std::collections::BTreeMap;

use strongroom_custody::disposal::erasure::{
    ErasureSite, closing,
    removed::{self, RemovedMedium},
    stuck,
};
use strongroom_i18n::units::format_duration;
use strongroom_machine::keepers;
use strongroom_proto::{cluster as wire, peer::PingDisk};
use strongroom_topology::{NodeRow, Slot, read, unreachable};
use strongroom_types::{DiskId, MediumFate};

use super::prelude::*;
use crate::{disk_states::REMOVED, node::Node};

/// A disk answers within seconds, also one that has to spin up or to retry a sector.
const HANGS_MS: i64 = 30_000;
/// The most media that a status lists.
const LISTED_MAX: usize = 100;

/// The concerns about the disks that a node has reported.
pub(super) fn disk_concerns(node: NodeId, disks: &[PingDisk]) -> Vec<Message> {
    let mut concerns = Vec::new();
    for told in disks.iter().filter(|told| told.state != REMOVED) {
        let disk = hex::encode(&told.disk_id);
        let waiting_ms = i64::try_from(told.waiting_ms).unwrap_or(i64::MAX);
        if waiting_ms > HANGS_MS {
            concerns.push(msg!("health-disk-hangs", disk, node, length = format_duration(waiting_ms / 1000 * 1000)));
        }
        if told.missing_segments > 0 {
            concerns.push(msg!("health-disk-misses-segments", disk, node, count = told.missing_segments));
        }
    }
    concerns
}

/// One concern for each node whose media keep an erasure from finishing. It names the oldest of those erasures.
pub(super) fn erasure_concerns(node: &Node, rows: &dyn Rows) -> Result<Vec<Message>, Stop> {
    let mut by_node = BTreeMap::<_, Vec<_>>::new();
    for one in stuck::find_all(rows, node.time_for_deadlines(rows)?)? {
        by_node.entry((one.node, one.is_removed)).or_default().push(one);
    }
    let concern = |((node, is_removed), all): ((NodeId, bool), Vec<stuck::StuckErasure>)| {
        let oldest = all.iter().min_by_key(|one| one.since)?;
        let matter = &oldest.matter;
        let time = oldest.since;
        let media = Joint::Comma.join(all.iter().map(|one| strongroom_types::ToMessage::to_message(&one.site)));
        Some(match is_removed {
            true => msg!("health-erasure-awaits-removed", matter, node, media),
            false => msg!("health-erasure-stuck", matter, node, media, time),
        })
    };
    Ok(by_node.into_iter().filter_map(concern).collect())
}

/// A concern for a node that answers although its replica is closed as lost. No disposal asks it to erase keys.
pub(super) fn returned_replica_concern(rows: &dyn Rows, node: &NodeRow) -> Result<Option<Message>, RowError> {
    let has_returned =
        node.kind.serves_catalogue() && closing::is_lost_but_in_cluster(rows, ErasureSite::Replica(node.id))?;
    Ok(has_returned.then(|| msg!("health-lost-replica-returned", node = node.id)))
}

/// The registered disks of a node that are not among those which it reports.
pub(super) fn disks_missing_from_node_report(
    rows: &dyn Rows,
    node: &NodeRow,
    told: &[PingDisk],
) -> Result<Vec<wire::SilentDisk>, RowError> {
    let mut silent = Vec::new();
    for disk in node.disks.iter().filter(|disk| told.iter().all(|told| told.disk_id != disk.id.as_bytes()[..])) {
        let slot = Slot { node: node.id, disk: disk.id };
        let lost = unreachable::unreachable_nodes_and_disks(rows)?
            .iter()
            .any(|away| away.lost && away.part.contains_slot(&slot));
        silent.push(wire::SilentDisk {
            disk_id: disk.id.into(),
            volumes: read::volume_count_on_disk(rows, &slot)?,
            lost,
        });
    }
    Ok(silent)
}

/// The media that have left the cluster, and of which nobody has signed that they were wiped or destroyed.
pub(super) fn removed_media_of_unknown_fate(rows: &dyn Rows) -> Result<Vec<wire::RemovedMedium>, RowError> {
    let mut listed = Vec::new();
    for medium in removed::read_disks_and_replicas(rows)? {
        let fate = closing::signed_fate(rows, medium.site)?;
        if listed.len() < LISTED_MAX && !fate.is_some_and(MediumFate::is_known) {
            listed.push(wire::RemovedMedium {
                closed_as_lost: fate.is_some(),
                awaits_readmission: read::node(rows, medium.node)?.is_none(),
                ..removed_medium_to_wire(&medium)
            });
        }
    }
    Ok(listed)
}

/// The media that leave the cluster between two states, with what is known to be on them.
pub(super) fn media_removed_between_states(
    before: &dyn Rows,
    after: &dyn Rows,
) -> Result<Vec<wire::RemovedMedium>, RowError> {
    let known = removed::read_disks_and_replicas(before)?;
    let mut new = removed::read_disks_and_replicas(after)?;
    new.retain(|medium| !known.contains(medium));
    let disks: Vec<_> = new.iter().filter_map(medium_disk_id).collect();
    let holding = keepers::disks_still_holding_shards(after, &disks)?;
    let told = |medium: &RemovedMedium| wire::RemovedMedium {
        holds_data: Some(medium_disk_id(medium).is_none_or(|disk| holding.contains(&disk))),
        ..removed_medium_to_wire(medium)
    };
    Ok(new.iter().map(told).collect())
}

const fn medium_disk_id(medium: &RemovedMedium) -> Option<DiskId> {
    match medium.site {
        ErasureSite::Disk(disk) => Some(disk),
        ErasureSite::Replica(_) => None,
    }
}

fn removed_medium_to_wire(medium: &RemovedMedium) -> wire::RemovedMedium {
    let node = medium.node.to_string();
    let disk_id = super::disposal::site_disk_id_to_wire(medium.site);
    wire::RemovedMedium { node, disk_id, ..Default::default() }
}
