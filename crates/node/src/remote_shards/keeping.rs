//! The shard calls that a storage node answers only for its steward. None of them can take bytes off a disk.

use std::sync::Arc;

use bytes::Bytes;
use strongroom_proto::peer::{
    KeepShard, ShardExcerpt, ShardStored, keep_shard::Work, shard_answer::Answer, shard_call::Call,
};
use strongroom_shardstore::{
    Corruption, DiskKeeper, GetError, PutError, PutShard, ShardAddress, ShardHeader, TransferProgress,
};
use strongroom_types::{DiskId, KeyHash, Priority};

use super::{
    Fault, RemoteShards, ShardPort, WirePut, describe_unexpected_answer, header_from_wire, header_to_wire,
    parse_fault_fact, put_error_from_fault, put_error_to_fault, put_request_from_wire, put_request_to_wire,
    read_error_from_fault, read_error_to_fault, read_request_from_wire, read_request_to_wire,
};

/// The disks, if the caller with this key is the steward.
pub(crate) type ForSteward = Box<dyn Fn(&KeyHash) -> Option<Arc<dyn DiskKeeper>> + Send + Sync>;

impl RemoteShards {
    /// Stores a shard by [`Work::Bring`] or [`Work::Mend`].
    pub(crate) async fn store_shard_as_steward(
        &self,
        work: fn(WirePut) -> Work,
        shard: PutShard,
    ) -> Result<(), PutError> {
        let disk = shard.disk;
        let address = shard.address;
        let (message, payload) = put_request_to_wire(shard);
        match self.send_steward_call(work(message), payload).await {
            Ok(Answer::Stored(ShardStored {})) => Ok(()),
            Ok(Answer::Fault(fault)) => Err(put_error_from_fault(disk, address, &fault)),
            Ok(Answer::Found(_) | Answer::Excerpt(_)) => {
                Err(PutError::Unavailable { why: describe_unexpected_answer() })
            }
            Err(why) => Err(PutError::Unavailable { why }),
        }
    }

    /// See [`DiskKeeper::scrub`].
    pub(crate) async fn scrub(&self, disk: DiskId, address: &ShardAddress) -> Result<ShardHeader, GetError> {
        match self.send_steward_call(Work::Scrub(read_request_to_wire(disk, address)), Bytes::new()).await {
            Ok(Answer::Excerpt(read)) => header_from_wire(address, &read.found.unwrap_or_default(), read.payload_bytes),
            Ok(Answer::Fault(fault)) => Err(match parse_fault_fact(&fault, "missing_segment") {
                Some(segment) => {
                    GetError::Corrupt { disk, address: *address, what: Corruption::SegmentMissing { segment } }
                }
                None => read_error_from_fault(disk, *address, &fault),
            }),
            Ok(Answer::Stored(_) | Answer::Found(_)) => {
                Err(GetError::Unavailable { why: describe_unexpected_answer() })
            }
            Err(why) => Err(GetError::Unavailable { why }),
        }
    }

    async fn send_steward_call(&self, work: Work, payload: Bytes) -> Result<Answer, String> {
        // Fetching the shard has waited for its turn on the lines already.
        let transfer = TransferProgress::begin(Priority::UrgentRepair);
        Ok(self.call_node(Call::Keep(KeepShard { work: Some(work) }), payload, &transfer).await?.0)
    }
}

impl ShardPort {
    pub(crate) fn with_steward_access(self, for_steward: ForSteward) -> Self {
        Self { for_steward, ..self }
    }

    pub(super) async fn answer_steward_call(
        &self,
        caller: &KeyHash,
        call: KeepShard,
        payload: Bytes,
    ) -> Result<(Answer, Bytes), Fault> {
        let unavailable = |why| Fault::new("unavailable").with_fact("why", why);
        let disks = (self.for_steward)(caller).ok_or_else(|| unavailable("the caller is not its steward"))?;
        let stored = match call.work.ok_or_else(|| unavailable("this version of the node does not know the call"))? {
            Work::Bring(message) => disks.put(put_request_from_wire(message, payload)?).await,
            Work::Mend(message) => disks.mend(put_request_from_wire(message, payload)?).await,
            Work::Scrub(message) => {
                let (disk, address) = read_request_from_wire(message)?;
                let header = disks.scrub(disk, &address).await.map_err(|error| scrub_error_to_fault(&error))?;
                let found = Some(header_to_wire(&header));
                let payload_bytes = header.payload_bytes;
                return Ok((
                    Answer::Excerpt(ShardExcerpt { found, payload_bytes, excerpt: Bytes::new() }),
                    Bytes::new(),
                ));
            }
        };
        stored.map(|()| (Answer::Stored(ShardStored {}), Bytes::new())).map_err(|error| put_error_to_fault(&error))
    }
}

/// A missing segment is told apart from other damage, because it starts a scrub of the whole disk.
fn scrub_error_to_fault(error: &GetError) -> Fault {
    if let GetError::Corrupt { what: Corruption::SegmentMissing { segment }, .. } = error {
        return read_error_to_fault(error).with_fact("missing_segment", segment);
    }
    read_error_to_fault(error)
}
