//! Where an upgrade stands, in the same words for the command line and the console.

use strongroom_proto::cluster::{Filling, ShowStatusResponse};
use strongroom_types::{Message, UnixMillis, msg};

use crate::cell::{self, Columns};
use crate::{columns, traffic};

/// Since when indexes are being filled, if any are.
#[must_use]
pub fn describe_filling(status: &ShowStatusResponse) -> Option<Message> {
    let since = status.upgrade.as_ref()?.filling_since_unix_ms?;
    Some(msg!("indexes-filling-since", time = UnixMillis(since)))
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
