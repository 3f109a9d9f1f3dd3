//! The bytes of the index's keys and values. The parent module has their layout.

use strongroom_types::{ChunkIndex, ItemId, PlacementEpoch, ShardIndex, UploadEpoch, VolumeId};

use super::error::IndexError;
use crate::{
    EraseScope, ShardAddress,
    layout::{self, ADDRESS_BYTES, take_bytes},
};

pub(super) const META: u8 = b'm';
pub(super) const TOTALS: u8 = b't';
pub(super) const SEGMENT: u8 = b'g';
pub(super) const SHARD: u8 = b's';
pub(super) const BY_SLOT: u8 = b'v';
pub(super) const COPY: u8 = b'o';
pub(super) const ERASED: u8 = b'e';
pub(super) const TRACE: u8 = b'h';
pub(super) const SURVEYED_TRACE: u8 = b'p';
pub(super) const SURVEY: u8 = b'u';
pub(super) const FENCE: u8 = b'f';
pub(super) const MARK: u8 = b'c';
pub(super) const AGE: u8 = b'a';
pub(super) const PENDING: u8 = 0;
pub(super) const DONE: u8 = 1;

/// Key and value as RocksDB gives them.
pub(crate) type Row = (Box<[u8]>, Box<[u8]>);

/// A record's position, with its payload's length and checksum.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Location {
    pub(crate) segment: u64,
    pub(crate) offset: u64,
    pub(crate) payload_bytes: u32,
    pub(crate) payload_crc32c: u32,
}

/// Shards in the index.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct Totals {
    pub(crate) shards: u64,
    pub(crate) payload_bytes: u64,
}

/// The same key in another kind of row.
pub(super) fn replace_key_kind(kind: u8, mut key: Vec<u8>) -> Vec<u8> {
    key[0] = kind;
    key
}

pub(super) fn segment_key(number: u64) -> Vec<u8> {
    [&[SEGMENT], number.to_be_bytes().as_slice()].concat()
}

pub(super) fn shard_key(address: &ShardAddress) -> Vec<u8> {
    let mut key = Vec::with_capacity(1 + ADDRESS_BYTES);
    key.push(SHARD);
    layout::write_address(address, &mut key);
    key
}

pub(super) fn decode_shard_row((key, value): Row) -> Result<(ShardAddress, Location), IndexError> {
    layout::read_address(&mut &key[1..]).zip(decode_location(&value)).ok_or(IndexError::Row { kind: 's' })
}

pub(super) fn slot_key(address: &ShardAddress) -> Vec<u8> {
    let mut key = Vec::with_capacity(1 + ADDRESS_BYTES);
    key.push(BY_SLOT);
    key.extend_from_slice(&address.volume.0.to_be_bytes());
    key.push(address.slot.0);
    key.extend_from_slice(&address.placement_epoch.0.to_be_bytes());
    key.extend_from_slice(address.item.as_bytes());
    key.extend_from_slice(&address.index.0.to_be_bytes());
    key.extend_from_slice(&address.upload_epoch.0.to_be_bytes());
    key
}

pub(super) fn decode_slot_key(key: &[u8]) -> Option<ShardAddress> {
    let bytes = &mut &key[1..];
    let volume = VolumeId(u64::from_be_bytes(take_bytes(bytes)?));
    let slot = ShardIndex(u8::from_be_bytes(take_bytes(bytes)?));
    let placement_epoch = PlacementEpoch(u32::from_be_bytes(take_bytes(bytes)?));
    let item = ItemId::new(take_bytes(bytes)?);
    let index = ChunkIndex(u64::from_be_bytes(take_bytes(bytes)?));
    let upload_epoch = UploadEpoch(u32::from_be_bytes(take_bytes(bytes)?));
    Some(ShardAddress { item, index, upload_epoch, volume, placement_epoch, slot })
}

pub(super) fn copy_key(address: &ShardAddress, location: &Location) -> Vec<u8> {
    let mut key = Vec::with_capacity(1 + ADDRESS_BYTES + 16);
    key.push(COPY);
    layout::write_address(address, &mut key);
    key.extend_from_slice(&location.segment.to_be_bytes());
    key.extend_from_slice(&location.offset.to_be_bytes());
    key
}

pub(super) fn decode_copy_row(key: &[u8], value: &[u8]) -> Option<(ShardAddress, Location)> {
    let key = &mut &key[1..];
    let value = &mut &value[..];
    let address = layout::read_address(key)?;
    let location = Location {
        segment: u64::from_be_bytes(take_bytes(key)?),
        offset: u64::from_be_bytes(take_bytes(key)?),
        payload_bytes: u32::from_be_bytes(take_bytes(value)?),
        payload_crc32c: u32::from_be_bytes(take_bytes(value)?),
    };
    Some((address, location))
}

pub(super) fn encode_length_and_checksum(location: &Location) -> Vec<u8> {
    [location.payload_bytes.to_be_bytes(), location.payload_crc32c.to_be_bytes()].concat()
}

pub(super) fn encode_location(location: &Location) -> Vec<u8> {
    let mut bytes = [location.segment.to_be_bytes(), location.offset.to_be_bytes()].concat();
    bytes.extend(encode_length_and_checksum(location));
    bytes
}

pub(super) fn decode_location(mut bytes: &[u8]) -> Option<Location> {
    let bytes = &mut bytes;
    Some(Location {
        segment: u64::from_be_bytes(take_bytes(bytes)?),
        offset: u64::from_be_bytes(take_bytes(bytes)?),
        payload_bytes: u32::from_be_bytes(take_bytes(bytes)?),
        payload_crc32c: u32::from_be_bytes(take_bytes(bytes)?),
    })
}

pub(super) fn encode_totals(totals: &Totals) -> Vec<u8> {
    [totals.shards.to_be_bytes(), totals.payload_bytes.to_be_bytes()].concat()
}

pub(super) fn decode_totals(mut bytes: &[u8]) -> Result<Totals, IndexError> {
    take_bytes(&mut bytes)
        .zip(take_bytes(&mut bytes))
        .map(|(shards, payload)| Totals {
            shards: u64::from_be_bytes(shards),
            payload_bytes: u64::from_be_bytes(payload),
        })
        .ok_or(IndexError::Row { kind: 't' })
}

pub(super) fn erased_scope_key(scope: &EraseScope) -> Vec<u8> {
    let mut key = vec![ERASED];
    match scope {
        EraseScope::Item(item) => {
            key.push(1);
            key.extend_from_slice(item.as_bytes());
        }
        EraseScope::Upload { item, upload_epoch, .. } => {
            key.push(2);
            key.extend_from_slice(item.as_bytes());
            key.extend_from_slice(&upload_epoch.0.to_be_bytes());
        }
        EraseScope::Slot { volume, slot, .. } => {
            key.push(3);
            key.extend_from_slice(&volume.0.to_be_bytes());
            key.push(slot.0);
        }
        EraseScope::Shard(address) => {
            key.push(4);
            layout::write_address(address, &mut key);
        }
    }
    key
}

/// The rows that may cover a shard.
pub(super) fn covering_scope_keys(address: &ShardAddress) -> [Vec<u8>; 4] {
    let ShardAddress { item, index, upload_epoch, volume, placement_epoch, slot } = *address;
    [
        erased_scope_key(&EraseScope::Item(item)),
        erased_scope_key(&EraseScope::Upload { item, upload_epoch, chunks_from: index }),
        erased_scope_key(&EraseScope::Slot { volume, slot, placement_epoch }),
        erased_scope_key(&EraseScope::Shard(*address)),
    ]
}

pub(super) fn encode_erased_scope_value(scope: &EraseScope, phase: u8) -> Vec<u8> {
    let mut value = vec![phase];
    match scope {
        EraseScope::Item(_) | EraseScope::Shard(_) => {}
        EraseScope::Upload { chunks_from, .. } => value.extend_from_slice(&chunks_from.0.to_be_bytes()),
        EraseScope::Slot { placement_epoch, .. } => value.extend_from_slice(&placement_epoch.0.to_be_bytes()),
    }
    value
}

pub(super) fn decode_erased_scope_row(key: &[u8], value: &[u8]) -> Option<(EraseScope, u8)> {
    let key = &mut &key[1..];
    let value = &mut &value[..];
    let [kind] = take_bytes(key)?;
    let [phase] = take_bytes(value)?;
    let scope = match kind {
        1 => EraseScope::Item(ItemId::new(take_bytes(key)?)),
        2 => EraseScope::Upload {
            item: ItemId::new(take_bytes(key)?),
            upload_epoch: UploadEpoch(u32::from_be_bytes(take_bytes(key)?)),
            chunks_from: ChunkIndex(u64::from_be_bytes(take_bytes(value)?)),
        },
        3 => EraseScope::Slot {
            volume: VolumeId(u64::from_be_bytes(take_bytes(key)?)),
            slot: ShardIndex(u8::from_be_bytes(take_bytes(key)?)),
            placement_epoch: PlacementEpoch(u32::from_be_bytes(take_bytes(value)?)),
        },
        4 => EraseScope::Shard(layout::read_address(key)?),
        _ => return None,
    };
    (phase == PENDING || phase == DONE).then_some((scope, phase))
}
