//! `strongroom cluster status`: the concerns first, and then the nodes, disks and volumes.

use std::collections::BTreeSet;
use std::time::Duration;

use strongroom_client::{Client, Failure};
use strongroom_i18n::cell::{self, Cell, Fields};
use strongroom_i18n::table::Page;
use strongroom_i18n::units::format_short_size;
use strongroom_i18n::{Lang, columns, fields, json, lists};
use strongroom_proto::cluster::{
    BadShard, Concern, DiskStatus, NodeStatus, RemovedMedium, ShowRepairRequest, ShowStatusResponse, SilentDisk,
    VolumeStatus,
};
use strongroom_proto::typed;
use strongroom_terminal::output::Output;
use strongroom_topology::NodeKind;
use strongroom_types::states::{KeyPlace, Severity};
use strongroom_types::{DiskId, Joint, Message, limits, msg};

use super::risks::{disk_or_replica_name, show_losses_survived_by_class, time_left_cell};
use super::{line, maintenance, rules, views};

/// After this, the status is shown without the end of the repair.
const REPAIR_TIMEOUT: Duration = Duration::from_secs(5);

pub(super) async fn show(output: Output, client: &Client) -> Result<ShowStatusResponse, Failure> {
    let status = views::status_or_fail_with_views(output, client).await?;
    let mut json = json::message_to_json(&status);
    let mut left = Fields::default();
    if !status.concerns.is_empty()
        && let Ok(Ok(repair)) = tokio::time::timeout(REPAIR_TIMEOUT, client.ask(ShowRepairRequest {})).await
        && repair.left_bytes > 0
    {
        (json["left_bytes"], json["left_ms"]) = (repair.left_bytes.into(), repair.left_ms.into());
        left = fields![left_to_move: cell::size(repair.left_bytes), lasts: time_left_cell(&repair)];
    }
    json["healthy"] = status.concerns.is_empty().into();
    let fields = fields![status;
        cluster: status.cluster_id, cluster_fingerprint: status.fingerprint, trial, leader, term, rules_version,
        items, days_until_full,
        ledger: status.ledger_size, checkpoint: status.checkpoint_size,
        receipts_wait: cell::duration(Some(status.checkpoint_lag_ms).filter(|ms| *ms != 0)),
        compliance_clock: cell::time(status.clock_unix_ms), repair_queue,
        repairing_since: cell::time(status.repairing_since_unix_ms),
    ];
    let reencoding = status.reencoding.map(
        |it| fields![left_to_re_encode: cell::size(it.narrow_bytes), old_shards_kept_of: cell::size(it.kept_bytes)],
    );
    output.print_json_or_text(&json, |page| {
        show_concerns(page, &status);
        page.write_fields(fields.followed_by(left).followed_by(reencoding));
        if status.reencoding.is_some_and(|reencoding| reencoding.waits) {
            page.write_message(msg!("reencoding-waits"));
        }
        rules::print_upgrade_progress(page, &status);
        show_nodes(page, &status.nodes);
        describe_encryption_at_rest(&status.nodes).for_each(|remark| page.write_message(remark));
        page.write_table_if_any(&status.lines, &line::district_link_columns());
        page.write_table_if_any(&status.maintenances, &maintenance::columns());
        show_losses_survived_by_class(page, &status.risks);
        page.write_table_if_any(
            &status.nodes.iter().flat_map(disks_taking_no_shards).collect::<Vec<_>>(),
            &columns![it: IdleDisk<'_>;
                disk: cell::code("disk", &it.disk), node, state: cell::code("state", it.state),
                reason: cell::code("disk_reason", &it.why),
            ],
        );
        show_absent_media(page, &status);
        page.write_table_if_any(
            &status.volumes,
            &columns![it: VolumeStatus;
                volume: it.volume_id, scheme, state: cell::code("volume_state", &it.state),
                size: cell::size(it.user_bytes), slots: it.nodes,
            ],
        );
        page.write_table_if_any(
            &status.bad_shards,
            &columns![it: BadShard;
                bad_shard: cell::code("bad_shard", &it.fault), item: it.item_id, chunk: it.chunk_index,
                volume: it.volume_id, slot, node, disk: it.disk_id, first_seen: cell::time(it.first_seen_unix_ms),
                not_repaired: cell::code("not_repaired", &it.hindrance),
            ],
        );
    })?;
    Ok(status)
}

/// A severity that this program does not know counts as grave.
pub(super) fn fail_on_grave_concerns(status: &ShowStatusResponse) -> Result<(), Failure> {
    let is_grave = |concern: &&Concern| Severity::from_name(&concern.severity).is_none_or(|it| it == Severity::Grave);
    let codes: BTreeSet<_> = status.concern_details.iter().filter(is_grave).map(|concern| &concern.code).collect();
    if codes.is_empty() {
        return Ok(());
    }
    Err(Failure::failed(msg!("cluster-has-grave-concerns", codes = Joint::Comma.join(codes))))
}

/// Each concern has a line that begins with its code, and its remedy below.
pub(super) fn show_concerns(page: &mut Page, status: &ShowStatusResponse) {
    let lang = page.lang();
    let concerns = typed::messages_from_wire(&status.concerns, &status.concerns_typed);
    page.write_message(match concerns.len() {
        0 => msg!("cluster-healthy"),
        count => msg!("cluster-needs-attention", concerns = count),
    });
    for (concern, detail) in concerns.iter().zip(&status.concern_details) {
        page.write_line(format!("  {}", lang.join_with_colon(&detail.code, lang.render(concern))));
        page.write_line(format!(
            "    → {}",
            lang.render(&typed::message_from_wire(&detail.remedy, detail.remedy_typed.as_ref()))
        ));
    }
    if !concerns.is_empty() {
        page.write_line("");
    }
}

/// The disks that do not report, and the media that have left without a record of their fate.
fn show_absent_media(page: &mut Page, status: &ShowStatusResponse) {
    let silent = status.nodes.iter().flat_map(|node| node.silent_disks.iter().map(move |disk| (&node.name, disk)));
    page.write_table_if_any(
        &silent.collect::<Vec<_>>(),
        &columns![it: (&String, &SilentDisk);
            silent_disk: it.1.disk_id, node: it.0, volumes_on_it: it.1.volumes,
            state: cell::code("away_state", if it.1.lost { "lost" } else { "away" }),
        ],
    );
    let (awaited, removed): (Vec<_>, Vec<_>) = status
        .unaccounted_media
        .iter()
        .cloned()
        .partition(|medium| medium.awaits_readmission && !medium.closed_as_lost);
    page.write_table_if_any(&awaited, &columns![it: RemovedMedium; node, medium: disk_or_replica_name(it)]);
    if !awaited.is_empty() {
        page.write_message(msg!("hint-readmit-before-wiping"));
    }
    page.write_table_if_any(
        &removed,
        &columns![it: RemovedMedium; removed_from: it.node, medium: disk_or_replica_name(it), closed_as_lost],
    );
    if removed.iter().any(|medium| !medium.closed_as_lost) {
        page.write_message(msg!("hint-sign-removed-media"));
    }
    if removed.iter().any(|medium| medium.closed_as_lost) {
        page.write_message(msg!("hint-sign-fate-when-known"));
    }
}

/// What a thief of a node's disks would get. It is no fault of health: the disks may encrypt by themselves.
fn describe_encryption_at_rest(nodes: &[NodeStatus]) -> impl Iterator<Item = Message> {
    let those = |is_so: fn(&NodeStatus) -> bool| {
        let names: Vec<_> = nodes.iter().filter(|node| is_so(node)).map(|node| &node.name).collect();
        (!names.is_empty()).then(|| lists::first_few_and_rest_count(names))
    };
    let plain = those(|node| node.kind != NodeKind::Storage.name() && node.metadata_encrypted == Some(false));
    let wrapped = those(|node| matches!(node.key_place(), Some(KeyPlace::Device | KeyPlace::DeviceAway)));
    let in_files = if wrapped.is_some() { those(|node| node.key_place() == Some(KeyPlace::File)) } else { None };
    let remarks = [
        plain.map(|nodes| msg!("status-metadata-not-encrypted", nodes)),
        wrapped.map(|nodes| msg!("status-keys-under-device", nodes)),
        in_files.map(|nodes| msg!("status-keys-in-files", nodes)),
    ];
    remarks.into_iter().flatten()
}

fn show_nodes(page: &mut Page, nodes: &[NodeStatus]) {
    let lang = page.lang();
    let unknown = || Cell::Message(msg!("label-view-unknown"));
    let rounded = |ms: i64| Cell::Span(ms.saturating_add(ms.signum() * 500) / 1000 * 1000);
    page.write_table_if_any(
        nodes,
        &columns![it: NodeStatus;
            node: it.name, district, state: cell::code("state", &it.state),
            raft_role: cell::code("raft_role", it.raft_role_or_kind()),
            applied: it.keeps_catalogue().then_some(it.applied_index), bad_shards,
            disks: disk_summary(lang, it), address,
        ],
    );
    page.write_table_if_any(
        nodes,
        &columns![it: NodeStatus;
            node: it.name, clock_offset: it.clock_offset_ms.map_or_else(unknown, rounded),
            does_not_reach: if it.view_known { node_names_cell(&it.unreached_nodes) } else { unknown() },
        ],
    );
    page.write_table_if_any(
        nodes.iter().filter(|node| !node.keeps_catalogue()),
        &columns![it: NodeStatus; storage_node: it.name, steward],
    );
    // A build from a source archive does not know its commit.
    page.write_table_if_any(
        nodes,
        &columns![it: NodeStatus;
            node: it.name, version, commit: (it.commit != "unknown").then_some(&it.commit), data_version, rules_version,
        ],
    );
}

/// JSON has them all.
fn node_names_cell(names: &[String]) -> Cell {
    if names.is_empty() { Cell::Empty } else { Cell::Message(lists::first_few_and_rest_count(names)) }
}

/// The disks of a node in a few words.
fn disk_summary(lang: Lang, node: &NodeStatus) -> Message {
    let size = |bytes| Cell::Size(bytes).render(lang);
    let disk = |disk: &DiskStatus| {
        let id = DiskId::try_from(&disk.disk_id[..]).map(|id| id.short()).unwrap_or_default();
        let used = size(disk.used_bytes);
        let free = size(disk.free_bytes);
        msg!("disk-state-and-usage", disk = id, state = Message::term(&disk.state), used, free)
    };
    let silent = |disk: &SilentDisk| {
        msg!("disk-state-unknown", disk = DiskId::try_from(&disk.disk_id[..]).map(|id| id.short()).unwrap_or_default())
    };
    Joint::Semicolon.join(node.disks.iter().map(disk).chain(node.silent_disks.iter().map(silent)))
}

struct IdleDisk<'a> {
    disk: String,
    node: &'a str,
    state: &'a str,
    why: String,
}

/// Disks that take no shards, and that of the metadata where it is nearly full.
fn disks_taking_no_shards(node: &NodeStatus) -> Vec<IdleDisk<'_>> {
    let row = |disk, state, why| IdleDisk { disk, node: &node.name, state, why };
    let idle = node.disks.iter().filter(|disk| !disk.why.is_empty());
    let idle = idle.map(|disk| row(hex::encode(&disk.disk_id), &disk.state, disk.why.clone()));
    let free = node.metadata_free_bytes;
    let is_short = free > 0 && free < limits::METADATA_ROOM_FOR_UPLOADS;
    let why = || format!("{} free for metadata; make room, or uploads are refused", format_short_size(free));
    idle.chain(is_short.then(|| row("metadata".to_owned(), "nearly full", why()))).collect()
}
