//! Shards on another node's disks, and the only conversion of shards and their errors to and from wire messages.
//!
//! Payloads are not copied. The receiver verifies crc32c: the remote store on a put, this side on a get. If a call
//! stands still for its timeout, the node counts as unreachable.
//!
//! Scrubbing and mending are offered only by a storage node, and only to its steward. No call here erases.

mod batch;
mod keeping;
mod room;

use std::collections::BTreeMap;
use std::io;
use std::sync::Arc;
use std::time::Duration;

use async_trait::async_trait;
use bytes::Bytes;
use strongroom_net::{
    listen::TlsConnection,
    shard_link::{self, ShardLinks},
};
use strongroom_proto::convert::{parse_fixed_bytes, require_field};
use strongroom_proto::peer::{
    GetShard, PutShard as WirePut, ShardAddress as WireAddress, ShardAnswer, ShardCall, ShardExcerpt, ShardFault,
    ShardFound, ShardStored, shard_answer::Answer, shard_call::Call,
};
use strongroom_shardstore::{
    Corruption, GetError, PutError, PutShard, ShardAddress, ShardHeader, ShardStore, TransferProgress, VerifiedShard,
    crc32c,
};
use strongroom_types::{
    ChunkIndex, DiskId, KeyHash, PlacementEpoch, Priority, Refusal, ShardIndex, UploadEpoch, VolumeId, msg,
};
use tokio::io::AsyncReadExt;
use tokio::time::timeout;

use room::Room;

/// For how long a shard call may stand still.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ShardDeadlines {
    /// Includes the fsync.
    pub put: Duration,
    pub get: Duration,
}

impl Default for ShardDeadlines {
    fn default() -> Self {
        Self { put: Duration::from_secs(10), get: Duration::from_secs(5) }
    }
}

/// The shards of one other node.
#[derive(Clone, Debug)]
pub struct RemoteShards {
    links: ShardLinks,
    deadlines: ShardDeadlines,
}

impl RemoteShards {
    /// `links` are connections to that node's peer port.
    #[must_use]
    pub const fn new(links: ShardLinks, deadlines: ShardDeadlines) -> Self {
        Self { links, deadlines }
    }

    /// The answer of the other node, or why there is none.
    async fn call_node(
        &self,
        call: Call,
        payload: Bytes,
        transfer: &TransferProgress,
    ) -> Result<(Answer, Bytes), String> {
        let silence =
            if matches!(call, Call::Put(_) | Call::PutAll(_)) { self.deadlines.put } else { self.deadlines.get };
        let call = ShardCall { call: Some(call) };
        let moving = |until| transfer.mark_active_until(until);
        let asked = Box::pin(self.links.call::<_, ShardAnswer>(&call, &payload, (transfer.priority, &moving)));
        match transfer.run_with_idle_timeout(silence, asked).await {
            Some(Ok((ShardAnswer { answer: Some(answer) }, payload))) => Ok((answer, payload)),
            Some(Ok((ShardAnswer { answer: None }, _))) => {
                Err("it gave an answer that this version does not know".into())
            }
            Some(Err(error)) => Err(error.to_string()),
            None => Err(format!("no answer within {silence:?}")),
        }
    }
}

#[async_trait]
impl ShardStore for RemoteShards {
    async fn put(&self, shard: PutShard) -> Result<(), PutError> {
        self.send(shard, &TransferProgress::begin(Priority::Foreground)).await
    }

    async fn get(&self, disk: DiskId, address: &ShardAddress) -> Result<VerifiedShard, GetError> {
        self.fetch(disk, address, &TransferProgress::begin(Priority::Foreground)).await
    }

    async fn send(&self, shard: PutShard, transfer: &TransferProgress) -> Result<(), PutError> {
        let disk = shard.disk;
        let address = shard.address;
        let (message, payload) = put_request_to_wire(shard);
        match self.call_node(Call::Put(message), payload, transfer).await {
            Ok((Answer::Stored(ShardStored {}), _)) => Ok(()),
            Ok((Answer::Fault(fault), _)) => Err(put_error_from_fault(disk, address, &fault)),
            Ok((Answer::Found(_) | Answer::Excerpt(_), _)) => {
                Err(PutError::Unavailable { why: describe_unexpected_answer() })
            }
            Err(why) => Err(PutError::Unavailable { why }),
        }
    }

    async fn send_all(&self, shards: Vec<PutShard>, transfer: &TransferProgress) -> Result<(), PutError> {
        self.send_batch(shards, transfer).await
    }

    async fn fetch(
        &self,
        disk: DiskId,
        address: &ShardAddress,
        transfer: &TransferProgress,
    ) -> Result<VerifiedShard, GetError> {
        match self.call_node(Call::Get(read_request_to_wire(disk, address)), Bytes::new(), transfer).await {
            Ok((Answer::Found(found), payload)) => verify_shard(disk, address, &found, payload),
            Ok((Answer::Fault(fault), _)) => Err(read_error_from_fault(disk, *address, &fault)),
            Ok((Answer::Stored(_) | Answer::Excerpt(_), _)) => {
                Err(GetError::Unavailable { why: describe_unexpected_answer() })
            }
            Err(why) => Err(GetError::Unavailable { why }),
        }
    }

    async fn excerpt(
        &self,
        disk: DiskId,
        address: &ShardAddress,
        transfer: &TransferProgress,
    ) -> Result<(ShardHeader, Bytes), GetError> {
        match self.call_node(Call::Excerpt(read_request_to_wire(disk, address)), Bytes::new(), transfer).await {
            Ok((Answer::Excerpt(ShardExcerpt { found, payload_bytes, excerpt }), _)) => {
                Ok((header_from_wire(address, &found.unwrap_or_default(), payload_bytes)?, excerpt))
            }
            Ok((Answer::Fault(fault), _)) => Err(read_error_from_fault(disk, *address, &fault)),
            Ok((Answer::Stored(_) | Answer::Found(_), _)) => {
                Err(GetError::Unavailable { why: describe_unexpected_answer() })
            }
            Err(why) => Err(GetError::Unavailable { why }),
        }
    }
}

fn describe_unexpected_answer() -> String {
    "it answered with something that was not asked for".to_owned()
}

/// A call waits this long for buffer space; then the connection is closed and the caller does without this node.
const ROOM_TIMEOUT: Duration = Duration::from_secs(4);

/// Serves this node's disks to other nodes over the peer port.
pub struct ShardPort {
    store: Arc<dyn ShardStore>,
    room: Room,
    for_steward: keeping::ForSteward,
}

impl ShardPort {
    #[must_use]
    pub fn new(store: Arc<dyn ShardStore>) -> Self {
        Self { store, room: Room::new(), for_steward: Box::new(|_| None) }
    }

    /// Answers the calls of a connection until the caller closes it or `stopped` is ready. A call in progress is
    /// answered first, unless its caller hangs up. `admits` is checked for each call before its shard is received,
    /// because a node may be removed while its connection is open.
    pub async fn serve(
        &self,
        mut connection: TlsConnection,
        admits: impl Fn() -> bool,
        stopped: impl Future<Output = ()>,
    ) -> io::Result<()> {
        let mut stopped = std::pin::pin!(stopped);
        loop {
            let next = tokio::select! {
                () = &mut stopped => None,
                next = shard_link::read_next_call_lengths(&mut connection) => next?,
            };
            let Some(lengths) = next else { return Ok(()) };
            if !admits() {
                return Ok(());
            }
            let room = self.room.reserve_payload_bytes(connection.identity().key, lengths.payload);
            let Ok(_room) = timeout(ROOM_TIMEOUT, room).await else { return Ok(()) };
            let (call, payload) = shard_link::receive_call(&mut connection, lengths).await?;
            let (answer, payload) = tokio::select! {
                answer = self.answer_call(connection.identity().key, call, payload) => answer,
                // A caller sends nothing before its answer, so it has hung up. Returning frees its buffer space even if
                // the disk hangs.
                _ = connection.read_u8() => return Ok(()),
            };
            shard_link::answer_call(&mut connection, &ShardAnswer { answer: Some(answer) }, payload).await?;
        }
    }

    async fn answer_call(&self, caller: KeyHash, ShardCall { call }: ShardCall, payload: Bytes) -> (Answer, Bytes) {
        let answered = match call {
            Some(Call::Put(message)) => self.answer_put(message, payload).await,
            Some(Call::PutAll(message)) => self.answer_put_all(message, payload).await,
            Some(Call::Get(message)) => self.answer_get(message).await,
            Some(Call::Excerpt(message)) => self.answer_excerpt(message).await,
            Some(Call::Keep(message)) => self.answer_steward_call(&caller, message, payload).await,
            None => Err(Fault::new("unavailable").with_fact("why", "this version of the node does not know the call")),
        };
        answered.unwrap_or_else(|fault| (Answer::Fault(fault.0), Bytes::new()))
    }

    async fn answer_put(&self, message: WirePut, payload: Bytes) -> Result<(Answer, Bytes), Fault> {
        let shard = put_request_from_wire(message, payload)?;
        self.store.put(shard).await.map_err(|error| put_error_to_fault(&error))?;
        Ok((Answer::Stored(ShardStored {}), Bytes::new()))
    }

    async fn answer_get(&self, message: GetShard) -> Result<(Answer, Bytes), Fault> {
        let (disk, address) = read_request_from_wire(message)?;
        let (header, payload) =
            self.store.get(disk, &address).await.map_err(|error| read_error_to_fault(&error))?.into_parts();
        Ok((Answer::Found(header_to_wire(&header)), payload))
    }

    async fn answer_excerpt(&self, message: GetShard) -> Result<(Answer, Bytes), Fault> {
        let (disk, address) = read_request_from_wire(message)?;
        let here = TransferProgress::begin(Priority::Foreground);
        let (header, excerpt) =
            self.store.excerpt(disk, &address, &here).await.map_err(|error| read_error_to_fault(&error))?;
        let read = ShardExcerpt { found: Some(header_to_wire(&header)), payload_bytes: header.payload_bytes, excerpt };
        Ok((Answer::Excerpt(read), Bytes::new()))
    }
}

impl std::fmt::Debug for ShardPort {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("ShardPort").field("room", &self.room).finish_non_exhaustive()
    }
}

/// A shard as a message and its payload. Computes the checksum if the sender has not.
fn put_request_to_wire(shard: PutShard) -> (WirePut, Bytes) {
    let message = WirePut {
        disk_id: Bytes::copy_from_slice(shard.disk.as_bytes()),
        address: Some(address_to_wire(&shard.address)),
        chunk_digest: Bytes::copy_from_slice(shard.chunk.as_bytes()),
        tag: Bytes::copy_from_slice(&shard.tag),
        sealed_bytes: shard.sealed_bytes,
        payload_crc32c: shard.payload_crc32c.unwrap_or_else(|| crc32c(&shard.payload)),
    };
    (message, shard.payload)
}

/// The shard that a message asks to store. Its checksum is not compared here: the store does it, once.
fn put_request_from_wire(message: WirePut, payload: Bytes) -> Result<PutShard, Refusal> {
    Ok(PutShard {
        disk: parse_fixed_bytes("disk_id", &message.disk_id)?,
        address: address_from_wire(&require_field("address", message.address)?)?,
        chunk: parse_fixed_bytes("chunk_digest", &message.chunk_digest)?,
        tag: tag_from_wire(&message.tag)?,
        sealed_bytes: message.sealed_bytes,
        payload,
        payload_crc32c: Some(message.payload_crc32c),
    })
}

fn read_request_to_wire(disk: DiskId, address: &ShardAddress) -> GetShard {
    GetShard { disk_id: Bytes::copy_from_slice(disk.as_bytes()), address: Some(address_to_wire(address)) }
}

fn read_request_from_wire(message: GetShard) -> Result<(DiskId, ShardAddress), Refusal> {
    Ok((
        parse_fixed_bytes("disk_id", &message.disk_id)?,
        address_from_wire(&require_field("address", message.address)?)?,
    ))
}

fn header_to_wire(header: &ShardHeader) -> ShardFound {
    ShardFound {
        chunk_digest: Bytes::copy_from_slice(header.chunk.as_bytes()),
        tag: Bytes::copy_from_slice(&header.tag),
        sealed_bytes: header.sealed_bytes,
        payload_crc32c: header.payload_crc32c,
    }
}

fn header_from_wire(asked: &ShardAddress, found: &ShardFound, payload_bytes: u32) -> Result<ShardHeader, GetError> {
    let unavailable = |refusal: Refusal| GetError::Unavailable { why: refusal.to_string() };
    Ok(ShardHeader {
        address: *asked,
        chunk: parse_fixed_bytes("chunk_digest", &found.chunk_digest).map_err(unavailable)?,
        tag: tag_from_wire(&found.tag).map_err(unavailable)?,
        sealed_bytes: found.sealed_bytes,
        payload_bytes,
        payload_crc32c: found.payload_crc32c,
    })
}

fn verify_shard(
    disk: DiskId,
    asked: &ShardAddress,
    found: &ShardFound,
    payload: Bytes,
) -> Result<VerifiedShard, GetError> {
    let header =
        header_from_wire(asked, found, u32::try_from(payload.len()).expect("no frame is longer than a shard"))?;
    VerifiedShard::verify(asked, header, payload).map_err(|what| GetError::Corrupt { disk, address: *asked, what })
}

fn address_to_wire(address: &ShardAddress) -> WireAddress {
    WireAddress {
        item_id: Bytes::copy_from_slice(address.item.as_bytes()),
        chunk_index: address.index.0,
        upload_epoch: address.upload_epoch.0,
        volume_id: address.volume.0,
        placement_epoch: address.placement_epoch.0,
        slot: u32::from(address.slot.0),
    }
}

fn address_from_wire(address: &WireAddress) -> Result<ShardAddress, Refusal> {
    Ok(ShardAddress {
        item: parse_fixed_bytes("address.item_id", &address.item_id)?,
        index: ChunkIndex(address.chunk_index),
        upload_epoch: UploadEpoch(address.upload_epoch),
        volume: VolumeId(address.volume_id),
        placement_epoch: PlacementEpoch(address.placement_epoch),
        slot: u8::try_from(address.slot)
            .map(ShardIndex)
            .map_err(|_| Refusal::invalid(msg!("shard-address-slot-invalid", slot = address.slot)))?,
    })
}

fn tag_from_wire(tag: &Bytes) -> Result<[u8; 16], Refusal> {
    <[u8; 16]>::try_from(tag.as_ref()).map_err(|_| Refusal::invalid(msg!("shard-tag-wrong-length", bytes = tag.len())))
}

fn put_error_to_fault(error: &PutError) -> Fault {
    match error {
        PutError::UnknownDisk { disk: _ } => Fault::new("unknown-disk"),
        PutError::PayloadSize { found, max } => {
            Fault::new("payload-size").with_fact("found", found).with_fact("max", max)
        }
        PutError::ChecksumMismatch { address: _, announced, found } => {
            Fault::new("checksum-mismatch").with_fact("announced", announced).with_fact("found", found)
        }
        PutError::Conflict { address: _ } => Fault::new("conflict"),
        PutError::Erased { address: _ } => Fault::new("erased"),
        PutError::DiskFull { disk: _, needed_bytes, free_bytes } => {
            Fault::new("disk-full").with_fact("needed_bytes", needed_bytes).with_fact("free_bytes", free_bytes)
        }
        PutError::DiskFailed { disk: _, why } => Fault::new("disk-failed").with_fact("why", why),
        PutError::Unavailable { why } => Fault::new("unavailable").with_fact("why", why),
    }
}

fn read_error_to_fault(error: &GetError) -> Fault {
    match error {
        GetError::UnknownDisk { disk: _ } => Fault::new("unknown-disk"),
        GetError::NotFound { disk: _, address: _ } => Fault::new("not-found"),
        GetError::Erased { disk: _, address: _ } => Fault::new("erased"),
        GetError::Corrupt { disk: _, address: _, what } => Fault::new("corrupt").with_fact("what", what),
        GetError::DiskUnavailable { disk: _, why } => Fault::new("disk-unavailable").with_fact("why", why),
        GetError::Unavailable { why } => Fault::new("unavailable").with_fact("why", why),
    }
}

/// Converts a fault to a put error. A fault that this version does not know counts as an unreachable node.
fn put_error_from_fault(disk: DiskId, address: ShardAddress, fault: &ShardFault) -> PutError {
    let known = || {
        Some(match fault.name.as_str() {
            "unknown-disk" => PutError::UnknownDisk { disk },
            "payload-size" => {
                PutError::PayloadSize { found: parse_fault_fact(fault, "found")?, max: parse_fault_fact(fault, "max")? }
            }
            "checksum-mismatch" => PutError::ChecksumMismatch {
                address,
                announced: parse_fault_fact(fault, "announced")?,
                found: parse_fault_fact(fault, "found")?,
            },
            "conflict" => PutError::Conflict { address },
            "erased" => PutError::Erased { address },
            "disk-full" => PutError::DiskFull {
                disk,
                needed_bytes: parse_fault_fact(fault, "needed_bytes")?,
                free_bytes: parse_fault_fact(fault, "free_bytes")?,
            },
            "disk-failed" => PutError::DiskFailed { disk, why: parse_fault_fact(fault, "why")? },
            "unavailable" => PutError::Unavailable { why: parse_fault_fact(fault, "why")? },
            _ => return None,
        })
    };
    known().unwrap_or_else(|| PutError::Unavailable { why: describe_unknown_fault(fault) })
}

/// Converts a fault to a get error. Corruption arrives as text: only the node that holds the bytes can tell more. A
/// fault that this version does not know counts as an unreachable node.
fn read_error_from_fault(disk: DiskId, address: ShardAddress, fault: &ShardFault) -> GetError {
    let known = || {
        Some(match fault.name.as_str() {
            "unknown-disk" => GetError::UnknownDisk { disk },
            "not-found" => GetError::NotFound { disk, address },
            "erased" => GetError::Erased { disk, address },
            "corrupt" => GetError::Corrupt {
                disk,
                address,
                what: Corruption::Unreadable { why: parse_fault_fact(fault, "what")? },
            },
            "disk-unavailable" => GetError::DiskUnavailable { disk, why: parse_fault_fact(fault, "why")? },
            "unavailable" => GetError::Unavailable { why: parse_fault_fact(fault, "why")? },
            _ => return None,
        })
    };
    known().unwrap_or_else(|| GetError::Unavailable { why: describe_unknown_fault(fault) })
}

fn parse_fault_fact<T: std::str::FromStr>(fault: &ShardFault, fact: &str) -> Option<T> {
    fault.facts.get(fact)?.parse().ok()
}

fn describe_unknown_fault(fault: &ShardFault) -> String {
    format!("it answered {:?} with {:?}", fault.name, fault.facts)
}

/// An error on the wire, as a name and facts. Disk and address are omitted: the caller knows which it asked for.
struct Fault(ShardFault);

impl Fault {
    fn new(name: &str) -> Self {
        Self(ShardFault { name: name.to_owned(), facts: BTreeMap::new() })
    }

    fn with_fact(mut self, fact: &str, value: impl ToString) -> Self {
        self.0.facts.insert(fact.to_owned(), value.to_string());
        self
    }
}

/// A message with a wrong field: the two nodes do not understand each other.
impl From<Refusal> for Fault {
    fn from(refusal: Refusal) -> Self {
        Self::new("unavailable").with_fact("why", refusal)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use strongroom_shardstore::PAYLOAD_BYTES_MAX;
    use strongroom_types::{ChunkDigest, ItemId};

    const DISK: DiskId = DiskId::new([9; 16]);

    fn sample_shard_address() -> ShardAddress {
        ShardAddress {
            item: ItemId::new([1; 16]),
            index: ChunkIndex(u64::MAX),
            upload_epoch: UploadEpoch(u32::MAX),
            volume: VolumeId(4),
            placement_epoch: PlacementEpoch(5),
            slot: ShardIndex(u8::MAX),
        }
    }

    fn sample_put_request() -> PutShard {
        PutShard {
            disk: DISK,
            address: sample_shard_address(),
            chunk: ChunkDigest::new([2; 32]),
            tag: [3; 16],
            sealed_bytes: 8,
            payload: Bytes::from_static(b"payload"),
            payload_crc32c: None,
        }
    }

    #[test]
    fn every_put_error_survives_the_wire() {
        let disk = DISK;
        let address = sample_shard_address();
        for error in [
            PutError::UnknownDisk { disk },
            PutError::PayloadSize { found: 0, max: PAYLOAD_BYTES_MAX },
            PutError::ChecksumMismatch { address, announced: u32::MAX, found: 0 },
            PutError::Conflict { address },
            PutError::Erased { address },
            PutError::DiskFull { disk, needed_bytes: u64::MAX, free_bytes: 0 },
            PutError::DiskFailed { disk, why: "fdatasync: 输入/输出错误".to_owned() },
            PutError::Unavailable { why: "shutting down".to_owned() },
        ] {
            assert_eq!(put_error_from_fault(disk, address, &put_error_to_fault(&error).0), error);
        }
    }

    #[test]
    fn every_get_error_survives_the_wire() {
        let disk = DISK;
        let address = sample_shard_address();
        for error in [
            GetError::UnknownDisk { disk },
            GetError::NotFound { disk, address },
            GetError::Erased { disk, address },
            GetError::DiskUnavailable { disk, why: "gone".to_owned() },
            GetError::Unavailable { why: "shutting down".to_owned() },
        ] {
            assert_eq!(read_error_from_fault(disk, address, &read_error_to_fault(&error).0), error);
        }
        let unreadable = Corruption::Unreadable { why: "the segment ends inside the record".to_owned() };
        let corrupt = GetError::Corrupt { disk, address, what: unreadable };
        let back = read_error_from_fault(disk, address, &read_error_to_fault(&corrupt).0);
        assert!(matches!(back, GetError::Corrupt { .. }), "{back:?}");
        assert!(back.to_string().contains("the segment ends inside the record"), "{back}");
    }

    #[test]
    fn a_strange_fault_means_that_the_node_cannot_be_reached() {
        let lacks_its_facts = Fault::new("disk-full");
        for Fault(fault) in [Fault::new("of-a-later-version"), lacks_its_facts] {
            assert!(matches!(put_error_from_fault(DISK, sample_shard_address(), &fault), PutError::Unavailable { .. }));
            assert!(matches!(
                read_error_from_fault(DISK, sample_shard_address(), &fault),
                GetError::Unavailable { .. }
            ));
        }
    }

    #[test]
    fn a_put_with_a_wrong_field_is_refused_by_its_name() {
        type Spoil = fn(&mut WirePut);
        let spoilt: [(&str, Spoil); 5] = [
            ("disk_id", |message| message.disk_id = Bytes::new()),
            ("address", |message| message.address = None),
            ("chunk_digest", |message| message.chunk_digest = Bytes::from_static(b"short")),
            ("tag", |message| message.tag = Bytes::from_static(&[0; 17])),
            ("address.slot", |message| message.address.as_mut().expect("there").slot = 256),
        ];
        for (field, spoil) in spoilt {
            let (mut message, payload) = put_request_to_wire(sample_put_request());
            spoil(&mut message);
            let refusal = put_request_from_wire(message, payload).expect_err(field);
            assert!(
                refusal.message.render_english().starts_with(field),
                "{field}: {}",
                refusal.message.render_english()
            );
        }
    }

    #[test]
    fn bytes_that_changed_on_the_way_are_corrupt() {
        let sent = sample_put_request();
        let found = ShardFound {
            chunk_digest: Bytes::copy_from_slice(sent.chunk.as_bytes()),
            tag: Bytes::copy_from_slice(&sent.tag),
            sealed_bytes: sent.sealed_bytes,
            payload_crc32c: crc32c(&sent.payload),
        };
        verify_shard(DISK, &sample_shard_address(), &found, sent.payload).expect("good");
        let other = verify_shard(DISK, &sample_shard_address(), &found, Bytes::from_static(b"pazload"));
        assert!(matches!(other, Err(GetError::Corrupt { .. })), "{other:?}");
    }
}
