//! Where an upgrade stands, in the same words for the command line and the console.

use strongroom_proto::cluster::{Filling, ShowStatusResponse};
use strongroom_types::{Message, UnixMillis, msg};

use crate::cell::{self, Columns};
use crate::{columns, lists, traffic};

/// What the cluster waits for. Empty if no upgrade is under way.
#[must_use]
pub fn describe_what_upgrade_awaits(status: &ShowStatusResponse) -> Vec<Message> {
    let upgrade = status.upgrade.clone().unwrap_or_default();
    let mut remarks = Vec::new();
    if upgrade.held {
        remarks.push(msg!("rules-held", version = status.rules_version.unwrap_or(1)));
    }
    if !status.rules_held_back_by.is_empty() {
        remarks.push(msg!("rules-await-nodes", nodes = lists::first_few_and_rest_count(&status.rules_held_back_by)));
    }
    let stopped = stopped_nodes_blocking_commit(status);
    if !stopped.is_empty() {
        remarks.push(msg!("rules-await-stopped-nodes", nodes = lists::first_few_and_rest_count(stopped)));
    }
    remarks.extend(upgrade.filling_since_unix_ms.map(|since| msg!("indexes-filling-since", time = UnixMillis(since))));
    remarks
}

/// The stopped nodes that keep newer rules waiting, although all nodes know those and nobody holds them. Such a node
/// has yet to report that its hold has ended.
#[must_use]
pub fn stopped_nodes_blocking_commit(status: &ShowStatusResponse) -> Vec<String> {
    let is_committed = status.upgrade.as_ref().is_some_and(|upgrade| !upgrade.held)
        && status.nodes.iter().all(|node| node.rules_version > status.rules_version);
    let stopped = status.nodes.iter().filter(|node| is_committed && node.is_unreachable());
    stopped.map(|node| node.name.clone()).collect()
}

/// The indexes that are not whole yet.
#[must_use]
pub fn incomplete_indexes(status: &ShowStatusResponse) -> &[Filling] {
    status.upgrade.as_ref().map_or(&[], |upgrade| &upgrade.fillings)
}

#[must_use]
pub fn index_progress_columns() -> Columns<'static, Filling> {
    columns![it: Filling;
        index_to_fill: cell::code("index_name", &it.index), filling_step: format!("{}/{}", it.step, it.steps),
        progress: it.done_millionths.map(|done| format!("{}.{} %", done / 10_000, done / 1000 % 10)),
        time_left: traffic::duration_cell(it.left_ms),
    ]
}
