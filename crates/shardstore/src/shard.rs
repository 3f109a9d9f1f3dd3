//! A shard: its address, its header, and the verification of its payload.

use std::fmt;

use bytes::Bytes;
use strongroom_types::{
    ChunkDigest, ChunkIndex, DiskId, ItemId, PlacementEpoch, ShardIndex, UploadEpoch, VolumeId, limits,
};

/// Largest payload of a shard in bytes.
pub const PAYLOAD_BYTES_MAX: usize = limits::SHARD_BYTES_MAX;

/// The address of a shard. An address is written once, and addresses sort in the order of the index.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct ShardAddress {
    pub item: ItemId,
    /// Position of the chunk in the original.
    pub index: ChunkIndex,
    /// The upload stream that wrote the chunk.
    pub upload_epoch: UploadEpoch,
    /// The volume that holds the chunk.
    pub volume: VolumeId,
    /// The placement that this shard was written under.
    pub placement_epoch: PlacementEpoch,
    /// Position of the shard in its stripe.
    pub slot: ShardIndex,
}

impl fmt::Display for ShardAddress {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { item, index, upload_epoch, volume, placement_epoch, slot } = self;
        write!(f, "{item}/{index} (upload {}) {volume}.{slot} (placement {})", upload_epoch.0, placement_epoch.0)
    }
}

/// The facts that are stored with a shard's payload and checked against it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ShardHeader {
    pub address: ShardAddress,
    /// Name of the sealed chunk.
    pub chunk: ChunkDigest,
    /// GCM tag of the sealed chunk.
    pub tag: [u8; 16],
    /// Length of the whole sealed chunk, without the padding of its last data shard.
    pub sealed_bytes: u64,
    pub payload_bytes: u32,
    pub payload_crc32c: u32,
}

#[derive(Clone, Debug)]
pub struct PutShard {
    pub disk: DiskId,
    pub address: ShardAddress,
    /// Name of the sealed chunk.
    pub chunk: ChunkDigest,
    /// GCM tag of the sealed chunk.
    pub tag: [u8; 16],
    /// Length of the whole sealed chunk, without the padding of its last data shard.
    pub sealed_bytes: u64,
    /// From 1 byte to [`PAYLOAD_BYTES_MAX`] (4 MiB + 64 KiB).
    pub payload: Bytes,
    /// crc32c as the sender computed it. It is compared with the bytes here, once, and then stored.
    pub payload_crc32c: Option<u32>,
}

/// Why a stored shard cannot be used. The bytes stay where they are.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum Corruption {
    /// A whole segment is gone.
    #[error("segment {segment} is missing")]
    SegmentMissing { segment: u64 },
    /// The medium returned a read error.
    #[error("the medium could not be read: {why}")]
    Unreadable {
        /// The operating system's error.
        why: String,
    },
    /// The segment ends inside the record.
    #[error("its segment ends inside the record")]
    Short,
    /// No header begins where one should.
    #[error("there is no record header")]
    NoHeader,
    /// The header's own checksum does not match.
    #[error("its header has checksum {found:08x} instead of {expected:08x}")]
    HeaderChecksum {
        /// As stored.
        expected: u32,
        /// As computed.
        found: u32,
    },
    #[error("its record version {found} is unknown")]
    UnknownVersion {
        /// The version in the header.
        found: u16,
    },
    /// A valid header that was written for another location.
    #[error("its header was written for another place: segment {segment} offset {offset}")]
    Misplaced {
        /// The segment that the header names.
        segment: u64,
        /// The offset that the header names.
        offset: u64,
    },
    /// A header field has an impossible value.
    #[error("its header has an impossible {field}")]
    BadField { field: &'static str },
    /// A valid header of another shard.
    #[error("its header is that of {found}")]
    OtherAddress {
        /// The address in the header.
        found: Box<ShardAddress>,
    },
    /// The payload has another length than its header says.
    #[error("its payload has {found} bytes instead of {expected}")]
    PayloadLength {
        /// As the header says.
        expected: u32,
        found: usize,
    },
    /// The payload's checksum does not match.
    #[error("its payload has checksum {found:08x} instead of {expected:08x}")]
    PayloadChecksum {
        /// As the header says.
        expected: u32,
        /// As computed.
        found: u32,
    },
}

/// A shard whose payload matches its header, and whose header names the shard that was asked for.
///
/// This is no proof against a malicious node: only decoding the chunk and checking its name is.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct VerifiedShard {
    header: ShardHeader,
    payload: Bytes,
}

impl VerifiedShard {
    /// Verifies a header and payload, from a disk or the network, against the address `asked` for.
    pub fn verify(asked: &ShardAddress, header: ShardHeader, payload: Bytes) -> Result<Self, Corruption> {
        if header.address != *asked {
            return Err(Corruption::OtherAddress { found: Box::new(header.address) });
        }
        if u32::try_from(payload.len()) != Ok(header.payload_bytes) {
            return Err(Corruption::PayloadLength { expected: header.payload_bytes, found: payload.len() });
        }
        let found = crc32c(&payload);
        if found != header.payload_crc32c {
            return Err(Corruption::PayloadChecksum { expected: header.payload_crc32c, found });
        }
        Ok(Self { header, payload })
    }

    #[must_use]
    pub const fn header(&self) -> &ShardHeader {
        &self.header
    }

    #[must_use]
    pub const fn payload(&self) -> &Bytes {
        &self.payload
    }

    #[must_use]
    pub fn into_parts(self) -> (ShardHeader, Bytes) {
        (self.header, self.payload)
    }
}

/// The checksum of records and of shards in transit: CRC-32C (Castagnoli).
#[must_use]
pub fn crc32c(bytes: &[u8]) -> u32 {
    crc_fast::crc32_iscsi(bytes)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_checksum_is_castagnoli() {
        assert_eq!(crc32c(b"123456789"), 0xe306_9283);
    }

    #[test]
    fn a_shard_is_verified_only_if_address_length_and_checksum_fit() {
        let address = ShardAddress {
            item: ItemId::new([1; 16]),
            index: ChunkIndex(2),
            upload_epoch: UploadEpoch(3),
            volume: VolumeId(4),
            placement_epoch: PlacementEpoch(5),
            slot: ShardIndex(6),
        };
        let payload = Bytes::from_static(b"payload");
        let header = ShardHeader {
            address,
            chunk: ChunkDigest::new([7; 32]),
            tag: [8; 16],
            sealed_bytes: 9,
            payload_bytes: 7,
            payload_crc32c: crc32c(&payload),
        };
        let good = VerifiedShard::verify(&address, header, payload.clone()).expect("verifies");
        assert_eq!(good.into_parts(), (header, payload.clone()));

        let other = ShardAddress { slot: ShardIndex(0), ..address };
        assert!(matches!(
            VerifiedShard::verify(&other, header, payload.clone()),
            Err(Corruption::OtherAddress { found }) if *found == address
        ));
        assert!(matches!(
            VerifiedShard::verify(&address, header, payload.slice(1..)),
            Err(Corruption::PayloadLength { expected: 7, found: 6 })
        ));
        assert!(matches!(
            VerifiedShard::verify(&address, header, Bytes::from_static(b"pazload")),
            Err(Corruption::PayloadChecksum { .. })
        ));
    }
}
