//! Buffers the bad shards that reads find (missing, corrupt or wrong) until they reach the repair queue.
//!
//! A reader only adds a note and continues. [`Engine::report_faults`] submits one command for each bad shard. A refused
//! report is dropped, but one that fails for lack of a leader or from overload is retried.

use strongroom_custody::Actor;
use strongroom_topology::{Command, ShardFault, faults};
use strongroom_types::{Reason, Refusal};
use tracing::warn;

use crate::system::Engine;

pub use crate::bad_shards::{BadShard, BadShards};

impl Engine {
    /// Submits every unreported bad shard to the catalog. After an error the next call reports the rest.
    pub async fn report_faults(&self) -> Result<(), Refusal> {
        for bad in self.faults.unreported() {
            match self.report_fault(&bad).await {
                Ok(()) => {}
                Err(refusal) if matches!(refusal.reason, Reason::NoLeader | Reason::Overloaded) => return Err(refusal),
                Err(refusal) => warn!(error = %refusal, shard = %bad.address, "bad shard was not queued for repair"),
            }
            self.faults.mark_reported(&bad);
        }
        Ok(())
    }

    pub(crate) async fn report_fault(&self, bad: &BadShard) -> Result<(), Refusal> {
        let command = Command::NoteShardFault(self.fault_report_for_bad_shard(bad));
        self.catalog.submit(Actor::Node(self.node), command.into(), None).await.map(|_| ())
    }

    /// Forgets the bad shards that have left the repair queue.
    pub fn forget_repaired_faults(&self) -> Result<(), Refusal> {
        let rows = self.catalog.read_here()?;
        // Keep a shard if its lookup fails.
        self.faults.forget_dequeued(|shard| {
            faults::awaits_repair(&*rows, shard.volume, shard.slot, shard.item, shard.index).unwrap_or(true)
        });
        Ok(())
    }

    fn fault_report_for_bad_shard(&self, bad: &BadShard) -> ShardFault {
        ShardFault {
            item: bad.address.item,
            chunk: bad.address.index,
            upload_epoch: bad.address.upload_epoch,
            volume: bad.address.volume,
            placement_epoch: bad.address.placement_epoch,
            slot: bad.address.slot,
            disk: bad.disk,
            kind: bad.fault,
            reporter: self.node,
            seen_at: self.system.clock.wall(),
            repairs_before: Some(bad.repairs_before),
        }
    }
}
