//! The disks of a ward. Only the ward's own answer can say that a shard is missing; anything else is `Unavailable`.

use std::{path::PathBuf, sync::Arc, time::Duration};

use async_trait::async_trait;
use strongroom_custody::{Command, organisation::register::NoteRefusal};
use strongroom_ledger::{PolicyFingerprint, TreeHead};
use strongroom_proto::peer::{KeepRequest, PingDisk, keep_shard::Work};
use strongroom_shardstore::{
    CheckpointProof, Chore, ChoreResult, DiskKeeper, DiskStat, DiskState, EraseError, ErasePermit, EraseResult,
    GetError, ListError, ListedShard, PermitError, PermitProof, PutError, PutShard, ShardAddress, ShardHeader,
    ShardStore, VerifiedShard, VoterChangeProof,
};
use strongroom_topology::NodeRow;
use strongroom_types::{Cite, DiskId, Message, Reason, Refusal, msg, rows::encode};

use crate::{
    disk_states::{FULL, IN_SERVICE, REBUILDING},
    member::Member,
    remote_shards::{RemoteShards, ShardDeadlines},
    site::{Disks, NotErased, Trust},
    storage::calls::{self, Call, Failed, Listed, Trusted},
    wards::Ward,
};

/// Long enough for a large erasure, or a sector that takes minutes to fail. The jobs of a dead ward end much sooner,
/// with its check-ins.
const TIMEOUT: Duration = Duration::from_secs(600);

pub(crate) struct WardDisks {
    pub(super) steward: Arc<Member>,
    pub(super) ward: Arc<Ward>,
}

impl WardDisks {
    /// The callers that the ward has turned away since this was last asked.
    pub(crate) async fn drain_refusals(&self) -> Result<Vec<NoteRefusal>, Failed> {
        self.call_ward(Call::TakeRefusals).await
    }

    async fn call_ward<T: for<'b> minicbor::Decode<'b, ()>>(&self, call: Call) -> Result<T, Failed> {
        let request = KeepRequest { call_cbor: encode(&call).into() };
        let answer = self.steward.call_peer(&self.node_row().map_err(Failed::Unreached)?, request, TIMEOUT).await;
        let answer = answer.map_err(|status| Failed::Unreached(status.message().to_owned()))?;
        minicbor::decode(&answer.answer_cbor).map_err(|error| Failed::Unreached(error.to_string()))?
    }

    fn remote_shards(&self) -> Result<RemoteShards, String> {
        let links = self.steward.channels.shard_links(self.ward.id, &self.node_row()?.peer_address);
        Ok(RemoteShards::new(links.map_err(|error| error.to_string())?, ShardDeadlines { put: TIMEOUT, get: TIMEOUT }))
    }

    fn node_row(&self) -> Result<NodeRow, String> {
        self.steward.directory.node(self.ward.id).ok_or_else(|| format!("{} is not registered", self.ward.id))
    }
}

#[async_trait]
impl Disks for WardDisks {
    fn is_written(&self) -> bool {
        self.ward.with_last_report(|report| report.is_written)
    }

    async fn trust(&self, disk: DiskId) -> Result<Trust, PermitError> {
        let (size, root, policy): Trusted = self.call_ward(Call::Trust(disk)).await?;
        Ok(Trust { newest: TreeHead { size, root }, policy: PolicyFingerprint::new(policy) })
    }

    async fn follow(&self, disk: DiskId, proof: CheckpointProof) -> Result<(), PermitError> {
        self.call_ward(Call::for_checkpoint(disk, proof)).await.map_err(PermitError::from)
    }

    async fn trust_new_voters(&self, disk: DiskId, change: VoterChangeProof) -> Result<(), PermitError> {
        self.call_ward(Call::for_voter_change(disk, change)).await.map_err(PermitError::from)
    }

    async fn erase_proved(&self, disk: DiskId, proof: PermitProof) -> Result<EraseResult, NotErased> {
        match self.call_ward(Call::for_erasure(disk, proof)).await {
            Ok((shards, payload_bytes)) => Ok(EraseResult { shards, payload_bytes }),
            Err(Failed::Unreached(why)) => Err(NotErased::Erase(EraseError::Unavailable { why })),
            Err(Failed::Disk(why)) => Err(NotErased::Erase(EraseError::DiskFailed { disk, why })),
            Err(refused @ Failed::Proof(..)) => Err(NotErased::Permit(refused.into())),
        }
    }

    async fn tend(&self, disk: DiskId, chore: Chore) -> Result<ChoreResult, EraseError> {
        self.call_ward(Call::Tend(disk, chore)).await.map_err(|failed| match failed {
            Failed::Unreached(why) => EraseError::Unavailable { why },
            Failed::Disk(why) | Failed::Proof(_, why) => EraseError::DiskFailed { disk, why },
        })
    }

    async fn attest(&self, command: Command) -> Result<Command, Refusal> {
        self.call_ward(Call::Attest(Box::new(command))).await.map_err(|failed| {
            let why = Message::english_prose(PermitError::from(failed));
            Refusal::new(Reason::Overloaded, Cite::NONE, why, msg!("hint-retry-shortly"))
        })?
    }
}

#[async_trait]
impl DiskKeeper for WardDisks {
    async fn scrub(&self, disk: DiskId, address: &ShardAddress) -> Result<ShardHeader, GetError> {
        self.remote_shards().map_err(|why| GetError::Unavailable { why })?.scrub(disk, address).await
    }

    async fn mend(&self, shard: PutShard) -> Result<(), PutError> {
        self.remote_shards()
            .map_err(|why| PutError::Unavailable { why })?
            .store_shard_as_steward(Work::Mend, shard)
            .await
    }

    async fn list(
        &self,
        disk: DiskId,
        after: Option<ShardAddress>,
        limit: usize,
    ) -> Result<Vec<ListedShard>, ListError> {
        let listed = |(address, payload_bytes, payload_crc32c)| ListedShard {
            address: calls::unpack_address(address),
            payload_bytes,
            payload_crc32c,
        };
        match self.call_ward::<Vec<Listed>>(Call::List(disk, after.map(calls::pack_address), limit)).await {
            Ok(page) => Ok(page.into_iter().map(listed).collect()),
            Err(Failed::Unreached(why)) => Err(ListError::Unavailable { why }),
            Err(Failed::Disk(why) | Failed::Proof(_, why)) => Err(ListError::DiskUnavailable { disk, why }),
        }
    }

    /// Only registered disks count: each gets jobs, and a ward could invent any number.
    fn stat(&self) -> Vec<DiskStat> {
        let nodes = self.steward.directory.nodes();
        let registered = nodes.iter().filter(|row| row.id == self.ward.id).flat_map(|row| &row.disks);
        self.ward.with_last_report(|report| {
            registered.filter_map(|disk| disk_stat_from_report(disk.id, &report.disks)).collect()
        })
    }

    async fn erase(&self, _: DiskId, _: &ErasePermit) -> Result<EraseResult, EraseError> {
        Err(EraseError::Unavailable { why: "a permit counts only on the node that verified it".to_owned() })
    }
}

#[async_trait]
impl ShardStore for WardDisks {
    async fn put(&self, shard: PutShard) -> Result<(), PutError> {
        self.remote_shards()
            .map_err(|why| PutError::Unavailable { why })?
            .store_shard_as_steward(Work::Bring, shard)
            .await
    }

    async fn get(&self, disk: DiskId, address: &ShardAddress) -> Result<VerifiedShard, GetError> {
        self.remote_shards().map_err(|why| GetError::Unavailable { why })?.get(disk, address).await
    }
}

fn disk_stat_from_report(disk: DiskId, reported: &[PingDisk]) -> Option<DiskStat> {
    let told = reported.iter().find(|told| told.disk_id.as_ref() == disk.as_bytes())?;
    let state = match told.state.as_str() {
        IN_SERVICE => DiskState::InService,
        FULL => DiskState::Full,
        REBUILDING => DiskState::Rebuilding,
        _ => DiskState::Failed { why: told.why.clone() },
    };
    let PingDisk { used_bytes, free_bytes, total_bytes, shards, missing_segments, .. } = *told;
    let waiting = std::time::Duration::from_millis(told.waiting_ms);
    Some(DiskStat {
        disk,
        path: PathBuf::new(),
        state,
        used_bytes,
        free_bytes,
        total_bytes,
        shards,
        missing_segments,
        waiting,
    })
}
