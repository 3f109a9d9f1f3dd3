//! Carries the shards that a batch of small originals has for one disk in one call.

use bytes::Bytes;
use futures::future::try_join_all;
use strongroom_proto::peer::{PutShards, ShardStored, shard_answer::Answer, shard_call::Call};
use strongroom_shardstore::{PutError, PutShard, ShardStore, TransferProgress};
use strongroom_types::{Priority, limits};

use super::{Fault, RemoteShards, ShardPort, put_error_to_fault, put_request_from_wire, put_request_to_wire};

impl RemoteShards {
    pub(super) async fn send_batch(&self, shards: Vec<PutShard>, transfer: &TransferProgress) -> Result<(), PutError> {
        let bytes: usize = shards.iter().map(|shard| shard.payload.len()).sum();
        if (2..=limits::ORIGINALS_PER_CALL_MAX).contains(&shards.len()) && bytes <= limits::SHARD_BYTES_MAX {
            let (messages, payloads): (_, Vec<_>) = shards.iter().cloned().map(put_request_to_wire).unzip();
            let payload_bytes = payloads.iter().map(|payload| payload.len() as u64).collect();
            let call = Call::PutAll(PutShards { shards: messages, payload_bytes });
            let answer = self.call_node(call, payloads.concat().into(), transfer).await;
            if let (Answer::Stored(_), _) = answer.map_err(|why| PutError::Unavailable { why })? {
                return Ok(());
            }
        }
        // After a fault, single puts tell which shard is refused and why.
        try_join_all(shards.into_iter().map(|shard| self.send(shard, transfer))).await.map(drop)
    }
}

impl ShardPort {
    pub(super) async fn answer_put_all(
        &self,
        message: PutShards,
        mut payload: Bytes,
    ) -> Result<(Answer, Bytes), Fault> {
        let PutShards { shards, payload_bytes } = message;
        let total = payload_bytes.iter().copied().try_fold(0, u64::checked_add);
        if shards.len() != payload_bytes.len() || total != Some(payload.len() as u64) {
            return Err(Fault::new("unavailable").with_fact("why", "the lengths of the shards do not fit their bytes"));
        }
        let shards = shards.into_iter().zip(payload_bytes).map(|(shard, bytes)| {
            put_request_from_wire(shard, payload.split_to(usize::try_from(bytes).expect("it is a part of the payload")))
        });
        let shards = shards.collect::<Result<_, _>>()?;
        let here = TransferProgress::begin(Priority::SmallOriginal);
        self.store.send_all(shards, &here).await.map_err(|error| put_error_to_fault(&error))?;
        Ok((Answer::Stored(ShardStored {}), Bytes::new()))
    }
}
