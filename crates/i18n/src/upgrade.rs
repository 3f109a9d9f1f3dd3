//! Where an upgrade stands, in the same words for the command line and the console.

use strongroom_proto::cluster::{Filling, ShowStatusResponse};
use strongroom_types::{Joint, Message, UnixMillis, msg};

use crate::cell::{self, Columns};
use crate::{columns, traffic};

/// What the cluster waits for. Empty if no upgrade is under way.
#[must_use]
pub fn remarks(status: &ShowStatusResponse) -> Vec<Message> {
    let (upgrade, mut remarks) = (status.upgrade.clone().unwrap_or_default(), Vec::new());
    if upgrade.held {
        remarks.push(msg!("rules-held", version = status.rules_version.unwrap_or(1)));
    }
    if !status.rules_held_back_by.is_empty() {
        remarks.push(msg!("rules-await-nodes", nodes = Joint::Comma.of(&status.rules_held_back_by)));
    }
    remarks.extend(upgrade.filling_since_unix_ms.map(|since| msg!("indexes-filling-since", time = UnixMillis(since))));
    remarks
}

/// The indexes that are not whole yet.
#[must_use]
pub fn fillings(status: &ShowStatusResponse) -> &[Filling] {
    status.upgrade.as_ref().map_or(&[], |upgrade| &upgrade.fillings)
}

#[must_use]
pub fn filling_columns() -> Columns<'static, Filling> {
    columns![it: Filling;
        index_to_fill: cell::code("index_name", &it.index), filling_step: format!("{}/{}", it.step, it.steps),
        progress: it.done_millionths.map(|done| format!("{}.{} %", done / 10_000, done / 1000 % 10)),
        time_left: traffic::time(it.left_ms),
    ]
}
