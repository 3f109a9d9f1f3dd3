//! Where an upgrade stands.

use strongroom_custody::indexes::{self, Progress};
use strongroom_i18n::units::format_short_size;
use strongroom_proto::{cluster::*, peer::ArrivingSnapshot};
use strongroom_types::time::HOUR_MS;

use super::prelude::*;
use crate::{meter, node::Node, progress::Total};

pub(crate) fn index_progress(node: &Node, rows: &dyn Rows) -> Result<Upgrade, RowError> {
    let fillings = indexes::list_unfilled(rows)?.into_iter().map(|(index, Progress { step, steps, millionths })| {
        let left_ms =
            millionths.zip(node.progress.rate_per_hour(Total::Filled(index.name, step))).and_then(|(done, rate)| {
                meter::checked_mul_div((Progress::WHOLE - done).into(), HOUR_MS.unsigned_abs(), rate)?.try_into().ok()
            });
        Filling { index: index.name.to_owned(), step, steps, done_millionths: millionths, left_ms }
    });
    let fillings: Vec<_> = fillings.collect();
    let since = indexes::filling_since(rows)?;
    let since = if fillings.is_empty() { None } else { since };
    Ok(Upgrade { fillings, filling_since_unix_ms: since.map(|since| since.0) })
}

/// What the status and the readiness check say of a node that receives a snapshot.
pub(crate) fn catching_up_message(node: NodeId, snapshot: ArrivingSnapshot) -> Message {
    let [received, size] = [snapshot.received_bytes, snapshot.size_bytes].map(format_short_size);
    msg!("health-node-catching-up", node, received, size)
}
