//! The disks of this machine. Writes through here are not measured, so they do not count as uploads.

use std::sync::Arc;

use async_trait::async_trait;
use strongroom_custody::Command;
use strongroom_shardstore::{
    CheckpointProof, Chore, ChoreResult, DiskKeeper, DiskStat, EraseError, ErasePermit, EraseResult, GetError,
    ListError, ListedShard, LocalShards, PermitError, PermitProof, PutError, PutShard, ShardAddress, ShardHeader,
    ShardStore, VerifiedShard, VoterChangeProof,
};
use strongroom_types::{DiskId, Refusal};

use super::{Disks, NotErased, Trust, attest};
use crate::member::Member;

pub(crate) struct OwnDisks(pub(crate) Arc<Member>);

impl OwnDisks {
    fn local_shards(&self) -> &Arc<LocalShards> {
        &self.0.local.0
    }

    /// Runs a check that ends with an fsync.
    async fn run_permit_check_off_runtime<T: Send + 'static>(
        &self,
        check: impl FnOnce(&LocalShards) -> Result<T, PermitError> + Send + 'static,
    ) -> Result<T, PermitError> {
        let disks = Arc::clone(self.local_shards());
        let checked = tokio::task::spawn_blocking(move || check(&disks)).await;
        checked.map_err(|error| PermitError::Unavailable { why: error.to_string() })?
    }
}

#[async_trait]
impl Disks for OwnDisks {
    fn is_written(&self) -> bool {
        self.0.local.has_recent_puts()
    }

    async fn trust(&self, disk: DiskId) -> Result<Trust, PermitError> {
        Ok(Trust {
            newest: self.local_shards().newest_checkpoint(disk)?,
            policy: self.local_shards().trusted_policy_fingerprint(disk)?,
        })
    }

    async fn follow(&self, disk: DiskId, proof: CheckpointProof) -> Result<(), PermitError> {
        self.run_permit_check_off_runtime(move |disks| disks.accept_checkpoint(disk, &proof)).await
    }

    async fn trust_new_voters(&self, disk: DiskId, change: VoterChangeProof) -> Result<(), PermitError> {
        self.run_permit_check_off_runtime(move |disks| disks.accept_voter_change(disk, &change)).await
    }

    async fn erase_proved(&self, disk: DiskId, proof: PermitProof) -> Result<EraseResult, NotErased> {
        let permit = self
            .run_permit_check_off_runtime(move |disks| disks.verify_permit_and_advance_trust(disk, &proof))
            .await
            .map_err(NotErased::Permit)?;
        self.erase(disk, &permit).await.map_err(NotErased::Erase)
    }

    async fn tend(&self, disk: DiskId, chore: Chore) -> Result<ChoreResult, EraseError> {
        self.local_shards().run_erase_chore(disk, chore).await
    }

    async fn attest(&self, command: Command) -> Result<Command, Refusal> {
        attest::sign_erasure_statement(&self.0, command)
    }
}

#[async_trait]
impl DiskKeeper for OwnDisks {
    async fn scrub(&self, disk: DiskId, address: &ShardAddress) -> Result<ShardHeader, GetError> {
        self.local_shards().scrub(disk, address).await
    }

    async fn mend(&self, shard: PutShard) -> Result<(), PutError> {
        self.local_shards().mend(shard).await
    }

    async fn list(
        &self,
        disk: DiskId,
        after: Option<ShardAddress>,
        limit: usize,
    ) -> Result<Vec<ListedShard>, ListError> {
        self.local_shards().list(disk, after, limit).await
    }

    fn stat(&self) -> Vec<DiskStat> {
        self.local_shards().stat()
    }

    async fn erase(&self, disk: DiskId, permit: &ErasePermit) -> Result<EraseResult, EraseError> {
        self.local_shards().erase(disk, permit).await
    }
}

#[async_trait]
impl ShardStore for OwnDisks {
    async fn put(&self, shard: PutShard) -> Result<(), PutError> {
        self.local_shards().put(shard).await
    }

    async fn get(&self, disk: DiskId, address: &ShardAddress) -> Result<VerifiedShard, GetError> {
        self.local_shards().get(disk, address).await
    }
}
