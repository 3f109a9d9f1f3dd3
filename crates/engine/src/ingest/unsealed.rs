//! Has the shards of small originals erased that were written and not sealed: the call broke off, too few disks took
//! them, or the seal was refused.
//!
//! The node only names ids that it drew itself. `apply` decides whether they are unused, and a disk demands its permit.
//! The list is in memory, so a crash leaves such shards.

use std::collections::BTreeMap;

use strongroom_custody::{
    Actor, Command,
    organisation::{orphans, unsealed::AbandonOriginals},
    registers::freeze,
};
use strongroom_types::{ItemId, Refusal, UnitId, limits};

use crate::system::Engine;

const LISTED_MAX: usize = 100_000;
/// By then a seal with an unknown outcome has been applied, and the last put has ended.
const SETTLED_AFTER_MS: i64 = 60_000;

/// The originals of one call that may have shards and no seal. Those that are left when it is dropped are given up.
pub(super) struct Writing<'a> {
    pub(super) engine: &'a Engine,
    pub(super) items: BTreeMap<ItemId, UnitId>,
}

impl Engine {
    /// Orders the erasure of the oldest such shards, with one record for each unit. A failure leaves them listed.
    pub async fn order_erasure_of_unsealed(&self) -> Result<(), Refusal> {
        let settled_ms = self.system.clock.boottime_ms() - SETTLED_AFTER_MS;
        let is_due = |(at_ms, ..): &&(i64, ItemId, UnitId)| *at_ms <= settled_ms;
        let due: Vec<_> =
            self.unsealed.lock().iter().take_while(is_due).take(limits::ERASE_TARGETS_MAX).cloned().collect();
        if due.is_empty() {
            return Ok(());
        }
        if self.read_rows(|rows| freeze::current_freeze(rows))?.is_some() {
            return Ok(());
        }
        let mut units = BTreeMap::<UnitId, Vec<ItemId>>::new();
        self.read_rows(|rows| {
            for (_, item, unit) in &due {
                if !orphans::is_item_known(rows, *item)? {
                    units.entry(unit.clone()).or_default().push(*item);
                }
            }
            Ok(())
        })?;
        for (unit, items) in units {
            let command = Command::from(AbandonOriginals { items, unit });
            self.catalog.submit(Actor::Node(self.node), command.into(), None).await?;
        }
        self.unsealed.lock().drain(..due.len());
        Ok(())
    }
}

impl Drop for Writing<'_> {
    fn drop(&mut self) {
        if !self.items.is_empty() {
            let now_ms = self.engine.system.clock.boottime_ms();
            let mut listed = self.engine.unsealed.lock();
            let room = LISTED_MAX - listed.len();
            listed.extend(
                std::mem::take(&mut self.items).into_iter().take(room).map(|(item, unit)| (now_ms, item, unit)),
            );
        }
    }
}
