//! `strongroom cluster status`: the concerns first, and then the nodes, disks and volumes.

use std::time::Duration;

use strongroom_client::{Client, Failure};
use strongroom_i18n::cell::{self, Cell, Fields};
use strongroom_i18n::table::Page;
use strongroom_i18n::units::short_size;
use strongroom_i18n::{Lang, columns, fields, json};
use strongroom_proto::cluster::{
    BadShard, DiskStatus, NodeStatus, RemovedMedium, ShowRepairRequest, ShowStatusResponse, SilentDisk, VolumeStatus,
};
use strongroom_proto::typed;
use strongroom_terminal::output::Output;
use strongroom_topology::NodeKind;
use strongroom_types::{DiskId, Joint, Message, limits, msg};

use super::risks::{show_risks, time_left};
use super::{line, maintenance, rules, views};

/// After this, the status is shown without the end of the repair.
const REPAIR_TIMEOUT: Duration = Duration::from_secs(5);

pub(super) async fn show(output: Output, client: &Client) -> Result<(), Failure> {
    let status = views::status_or_views(output, client).await?;
    let (mut json, mut left) = (json::of(&status), Fields::default());
    if !status.concerns.is_empty()
        && let Ok(Ok(repair)) = tokio::time::timeout(REPAIR_TIMEOUT, client.ask(ShowRepairRequest {})).await
        && repair.left_bytes > 0
    {
        (json["left_bytes"], json["left_ms"]) = (repair.left_bytes.into(), repair.left_ms.into());
        left = fields![left_to_move: cell::size(repair.left_bytes), lasts: time_left(&repair)];
    }
    json["healthy"] = status.concerns.is_empty().into();
    let fields = fields![status;
        cluster: status.cluster_id, cluster_fingerprint: status.fingerprint, trial, leader, term, rules_version,
        rules_held_back_by, items, days_until_full, ledger: status.ledger_size, checkpoint: status.checkpoint_size,
        receipts_wait: cell::span(Some(status.checkpoint_lag_ms).filter(|ms| *ms != 0)),
        compliance_clock: cell::time(status.clock_unix_ms), repair_queue,
        repairing_since: cell::time(status.repairing_since_unix_ms),
    ];
    let reencoding = status.reencoding.map(
        |it| fields![left_to_re_encode: cell::size(it.narrow_bytes), old_shards_kept_of: cell::size(it.kept_bytes)],
    );
    output.show(&json, |page| {
        show_concerns(page, &status);
        page.fields(fields.and(left).and(reencoding));
        if status.reencoding.is_some_and(|reencoding| reencoding.waits) {
            page.print(msg!("reencoding-waits"));
        }
        rules::show(page, &status);
        show_nodes(page, &status.nodes);
        at_rest(&status.nodes).for_each(|remark| page.print(remark));
        page.sublist(&status.lines, &line::columns());
        page.sublist(&status.maintenances, &maintenance::columns());
        show_risks(page, &status.risks);
        page.sublist(
            &status.nodes.iter().flat_map(idle_disks).collect::<Vec<_>>(),
            &columns![it: IdleDisk<'_>;
                disk: cell::code("disk", &it.disk), node, state: cell::code("state", it.state),
                reason: cell::code("disk_reason", &it.why),
            ],
        );
        show_absent_media(page, &status);
        page.sublist(
            &status.volumes,
            &columns![it: VolumeStatus;
                volume: it.volume_id, scheme, state: cell::code("volume_state", &it.state),
                size: cell::size(it.user_bytes), slots: it.nodes,
            ],
        );
        page.sublist(
            &status.bad_shards,
            &columns![it: BadShard;
                bad_shard: cell::code("bad_shard", &it.fault), item: it.item_id, chunk: it.chunk_index,
                volume: it.volume_id, slot, node, disk: it.disk_id, first_seen: cell::time(it.first_seen_unix_ms),
                not_repaired: cell::code("not_repaired", &it.hindrance),
            ],
        );
    })
}

/// Each concern has a line that begins with its code, and its remedy below. A node before 0.4.0 sends neither.
pub(super) fn show_concerns(page: &mut Page, status: &ShowStatusResponse) {
    let (lang, concerns) = (page.lang(), typed::read_all(&status.concerns, &status.concerns_typed));
    page.print(match concerns.len() {
        0 => msg!("cluster-healthy"),
        count => msg!("cluster-needs-attention", concerns = count),
    });
    for (index, concern) in concerns.iter().enumerate() {
        let Some(detail) = status.concern_details.get(index) else {
            page.line(format!("  {}", lang.render(concern)));
            continue;
        };
        page.line(format!("  {}", lang.pair(&detail.code, lang.render(concern))));
        page.line(format!("    → {}", lang.render(&typed::read(&detail.remedy, detail.remedy_typed.as_ref()))));
    }
    if !concerns.is_empty() {
        page.line("");
    }
}

/// The disks that do not report, and the media that have left without a record of their fate.
fn show_absent_media(page: &mut Page, status: &ShowStatusResponse) {
    let silent = status.nodes.iter().flat_map(|node| node.silent_disks.iter().map(move |disk| (&node.name, disk)));
    page.sublist(
        &silent.collect::<Vec<_>>(),
        &columns![it: (&String, &SilentDisk);
            silent_disk: it.1.disk_id, node: it.0, volumes_on_it: it.1.volumes,
            state: cell::code("away_state", if it.1.lost { "lost" } else { "away" }),
        ],
    );
    page.sublist(
        &status.unaccounted_media,
        &columns![it: RemovedMedium; removed_from: it.node, medium: medium(it), closed_as_lost],
    );
    if !status.unaccounted_media.is_empty() {
        page.print(msg!("hint-sign-removed-media"));
    }
}

pub(super) fn medium(medium: &RemovedMedium) -> Message {
    match DiskId::try_from(&medium.disk_id[..]) {
        Ok(disk) => msg!("the-disk-to-erase", disk),
        Err(_) => msg!("the-replica-of-node", node = medium.node),
    }
}

/// What a thief of a node's disks would get. It is no fault of health: the disks may encrypt by themselves.
fn at_rest(nodes: &[NodeStatus]) -> impl Iterator<Item = Message> {
    let those = |is_so: fn(&NodeStatus) -> bool| {
        let names: Vec<_> = nodes.iter().filter(|node| is_so(node)).map(|node| &node.name).collect();
        (!names.is_empty()).then(|| Joint::Comma.of(names))
    };
    let plain = those(|node| node.kind != NodeKind::Storage.name() && node.metadata_encrypted == Some(false));
    let wrapped = those(|node| node.key_place.starts_with("device"));
    let in_files = those(|node| node.key_place == "file").filter(|_| wrapped.is_some());
    let remarks = [
        plain.map(|nodes| msg!("status-metadata-not-encrypted", nodes)),
        wrapped.map(|nodes| msg!("status-keys-under-device", nodes)),
        in_files.map(|nodes| msg!("status-keys-in-files", nodes)),
    ];
    remarks.into_iter().flatten()
}

fn show_nodes(page: &mut Page, nodes: &[NodeStatus]) {
    let (lang, unknown) = (page.lang(), || Cell::Message(msg!("label-view-unknown")));
    let rounded = |ms: i64| Cell::Span(ms.saturating_add(ms.signum() * 500) / 1000 * 1000);
    page.sublist(
        nodes,
        &columns![it: NodeStatus;
            node: it.name, district, state: cell::code("state", &it.state),
            raft_role: cell::code("raft_role", it.role()),
            applied: it.keeps_catalogue().then_some(it.applied_index), bad_shards,
            disks: disks(lang, it), address,
        ],
    );
    page.sublist(
        nodes,
        &columns![it: NodeStatus;
            node: it.name, clock_offset: it.clock_offset_ms.map_or_else(unknown, rounded),
            does_not_reach: if it.view_known { cell::list(&it.unreached_nodes, cell::text) } else { unknown() },
        ],
    );
    page.sublist(
        nodes.iter().filter(|node| !node.keeps_catalogue()),
        &columns![it: NodeStatus; storage_node: it.name, steward],
    );
    // A build from a source archive does not know its commit.
    page.sublist(
        nodes,
        &columns![it: NodeStatus;
            node: it.name, version, commit: (it.commit != "unknown").then_some(&it.commit), data_version, rules_version,
        ],
    );
}

/// The disks of a node in a few words.
fn disks(lang: Lang, node: &NodeStatus) -> Message {
    let size = |bytes| Cell::Size(bytes).render(lang);
    let disk = |disk: &DiskStatus| {
        let id = DiskId::try_from(&disk.disk_id[..]).map(|id| id.short()).unwrap_or_default();
        let (used, free) = (size(disk.used_bytes), size(disk.free_bytes));
        msg!("disk-state-and-usage", disk = id, state = Message::term(&disk.state), used, free)
    };
    let silent = |disk: &SilentDisk| {
        msg!("disk-state-unknown", disk = DiskId::try_from(&disk.disk_id[..]).map(|id| id.short()).unwrap_or_default())
    };
    Joint::Semicolon.of(node.disks.iter().map(disk).chain(node.silent_disks.iter().map(silent)))
}

struct IdleDisk<'a> {
    disk: String,
    node: &'a str,
    state: &'a str,
    why: String,
}

/// Disks that take no shards, and that of the metadata where it is nearly full.
fn idle_disks(node: &NodeStatus) -> Vec<IdleDisk<'_>> {
    let row = |disk, state, why| IdleDisk { disk, node: &node.name, state, why };
    let idle = node.disks.iter().filter(|disk| !disk.why.is_empty());
    let idle = idle.map(|disk| row(hex::encode(&disk.disk_id), &disk.state, disk.why.clone()));
    let free = node.metadata_free_bytes;
    let is_short = free > 0 && free < limits::METADATA_ROOM_FOR_UPLOADS;
    let why = || format!("{} free for metadata; make room, or uploads are refused", short_size(free));
    idle.chain(is_short.then(|| row("metadata".to_owned(), "nearly full", why()))).collect()
}
