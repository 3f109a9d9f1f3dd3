//! Finds the erasures that will not finish unless somebody acts.

use std::collections::BTreeSet;

use strongroom_types::{NodeId, UnixMillis, rows::Rows};

use super::{
    ErasureSite, joint, removed,
    sites::{self, PARTS, PARTS_PENDING},
};
use crate::{
    base::{scan, step::Stop},
    disposal::numbers,
};

/// A disk erases within seconds, and a replica purges within minutes.
const PATIENCE_MS: i64 = 3600 * 1000;
/// The most waiting parts that are looked at.
const PARTS_MAX: usize = 20_000;

/// The oldest erasure that waits for one disk or replica.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct StuckErasure {
    pub site: ErasureSite,
    pub node: NodeId,
    /// Such as `DSP-7` or `RMV-3`.
    pub matter: String,
    pub since: UnixMillis,
    /// Whether the medium has left the cluster, so that waiting is of no use.
    pub is_removed: bool,
}

/// One for each medium that has left the cluster or has kept an erasure waiting for an hour.
pub fn find_all(rows: &dyn Rows, now: UnixMillis) -> Result<Vec<StuckErasure>, Stop> {
    let mut stuck = Vec::new();
    let mut seen = BTreeSet::new();
    for row in scan::rows_with_keys(&PARTS_PENDING, rows, &()).take(PARTS_MAX) {
        let (key, number) = row?;
        // The key ends with the order's record, so a medium's oldest part comes first.
        let site = sites::parse_site_key(&key[..key.len().saturating_sub(size_of::<u64>())])?;
        if !seen.insert(site) {
            continue;
        }
        let (Some(part), Some(execution)) =
            (PARTS.read(rows, &(number, site))?, numbers::read_execution(rows, number)?)
        else {
            continue;
        };
        let since = execution.step.at;
        let is_removed = removed::read_medium(rows, site)?.is_some();
        let is_running = joint::find_covering_erasure(rows, number)?.is_some_and(|joint| joint.waiting > 0);
        if is_removed || !is_running && now.ms_since(since) > PATIENCE_MS {
            let matter = numbers::batch_or_removal_fact(rows, number)?.1.to_string();
            stuck.push(StuckErasure { site, node: part.node, matter, since, is_removed });
        }
    }
    Ok(stuck)
}
