//! Damage to stored shards, done to the segment files behind the store's back. It knows their format from
//! `docs/formats.md` alone. A running node reads what is written here at its next read.

use std::{
    fs::{self, File, OpenOptions},
    os::unix::fs::FileExt,
    path::{Path, PathBuf},
    sync::LazyLock,
};

use strongroom_types::limits::{CHUNK_BYTES, WHOLE_CHUNK_BYTES_MAX};

use crate::Cluster;

pub(crate) const BLOCK_BYTES: usize = 4096;
pub(crate) const HEADER_BYTES: usize = 192;
pub(crate) const HEADER_CRC_AT: usize = 188;
pub(crate) const PAYLOAD_CRC_AT: usize = 116;

/// A shard's record in a segment of a node.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct StoredShard {
    /// Such as `n1`.
    pub node: String,
    /// Its slot in the volume.
    pub slot: u8,
    /// Position of its chunk.
    pub chunk: u64,
    /// The volume that it was written to.
    pub volume: u64,
    path: PathBuf,
    at: u64,
    record_bytes: usize,
    payload_bytes: usize,
}

/// The shards of an item on all nodes, by slot.
///
/// # Panics
/// Where segments cannot be read, as everything here.
#[must_use]
pub fn find_item_shards(cluster: &Cluster, item: &str) -> Vec<StoredShard> {
    let mut found = Vec::new();
    for node in cluster.node_names() {
        let folder = cluster.file_path(&format!("nodes/{node}/disk0/segments"));
        if !folder.exists() {
            // Its disk is destroyed.
            continue;
        }
        for entry in fs::read_dir(folder).expect("segments") {
            let path = entry.expect("an entry").path();
            if path.extension().is_some_and(|extension| extension == "seg") {
                found.extend(shards_in_segment(&node, &path, item));
            }
        }
    }
    found.sort_by_key(|shard| shard.slot);
    found
}

/// The shards of an item that reads use, by chunk and slot: what a repair replaced is left out.
#[must_use]
pub fn find_current_item_shards(cluster: &Cluster, item: &str) -> Vec<StoredShard> {
    let mut shards = find_item_shards(cluster, item);
    shards.sort_by_key(|shard| (shard.chunk, shard.slot, std::cmp::Reverse((shard.path.clone(), shard.at))));
    shards.dedup_by_key(|shard| (shard.chunk, shard.slot));
    shards
}

/// Whether each chunk of an item was written to one volume only, and that spans all nodes. A short chunk is copied whole
/// to a few.
#[must_use]
pub fn is_stored_on_all_nodes(cluster: &Cluster, item: &str, length: usize) -> bool {
    let shards = find_item_shards(cluster, item);
    (0..).zip((0..length).step_by(CHUNK_BYTES)).all(|(chunk, start)| {
        let own: Vec<_> = shards.iter().filter(|shard| shard.chunk == chunk).collect();
        own.iter().all(|shard| shard.volume == own[0].volume)
            && (length - start <= WHOLE_CHUNK_BYTES_MAX
                || cluster.node_names().iter().all(|node| own.iter().any(|shard| shard.node == *node)))
    })
}

/// Whether any disk holds a byte of the item's shards. Erasure leaves their headers.
#[must_use]
pub fn has_unerased_payload(cluster: &Cluster, item: &str) -> bool {
    find_item_shards(cluster, item).iter().any(|shard| shard.read_payload().iter().any(|&byte| byte != 0))
}

/// Opens a segment that was listed; none if its node has freed it since.
pub(crate) fn open_segment(path: &Path) -> Option<File> {
    match File::open(path) {
        Err(error) if error.kind() == std::io::ErrorKind::NotFound => None,
        opened => Some(opened.expect("opens")),
    }
}

fn shards_in_segment(node: &str, path: &Path, item: &str) -> Vec<StoredShard> {
    let Some(file) = open_segment(path) else { return Vec::new() };
    let mut at = BLOCK_BYTES as u64;
    let mut found = Vec::new();
    let mut header = [0; HEADER_BYTES];
    while file.read_exact_at(&mut header, at).is_ok() {
        if !header.starts_with(b"SRrecord") || header[HEADER_CRC_AT..] != crc32c(&header[..HEADER_CRC_AT]).to_be_bytes()
        {
            // Damage: the next record begins at some block behind it.
            at += BLOCK_BYTES as u64;
            continue;
        }
        let payload_bytes = u32::from_be_bytes(header[112..116].try_into().expect("four")) as usize;
        let record_bytes = (HEADER_BYTES + payload_bytes).next_multiple_of(BLOCK_BYTES);
        let of_item: String = header[16..32].iter().map(|byte| format!("{byte:02x}")).collect();
        if header[10] == 1 && of_item == item {
            let node = node.to_owned();
            let slot = header[11];
            let path = path.to_owned();
            let chunk = u64::from_be_bytes(header[32..40].try_into().expect("eight"));
            let volume = u64::from_be_bytes(header[40..48].try_into().expect("eight"));
            found.push(StoredShard { node, slot, chunk, volume, path, at, record_bytes, payload_bytes });
        }
        at += record_bytes as u64;
    }
    found
}

impl StoredShard {
    /// The header of its record, as `docs/formats/shardstore.md` lays it out.
    #[must_use]
    pub fn read_header(&self) -> Vec<u8> {
        read_file_range(&self.path, self.at, HEADER_BYTES)
    }

    /// Flips one bit of the payload.
    pub fn flip_fixed_payload_bit(&self) {
        self.flip_payload_bit(8000);
    }

    /// Flips one bit of the header; `bit` may be any number.
    pub fn flip_header_bit(&self, bit: usize) {
        self.flip_bit_from_offset(self.at, bit % (HEADER_BYTES * 8));
    }

    /// Flips one bit of the payload; `bit` may be any number.
    pub fn flip_payload_bit(&self, bit: usize) {
        self.flip_bit_from_offset(self.payload_offset(), bit % (self.payload_bytes * 8));
    }

    fn flip_bit_from_offset(&self, start: u64, bit: usize) {
        let at = start + bit as u64 / 8;
        self.write_to_segment_at(at, &[read_file_range(&self.path, at, 1)[0] ^ (1 << (bit % 8))]);
    }

    /// Puts zeros in place of the payload.
    pub fn zero_payload(&self) {
        self.write_to_segment_at(self.payload_offset(), &vec![0; self.payload_bytes]);
    }

    /// Puts zeros in place of the whole record: nothing tells that there was one.
    pub fn wipe_record(&self) {
        self.write_to_segment_at(self.at, &vec![0; self.record_bytes]);
    }

    /// Cuts the file in the middle of the payload.
    pub fn truncate_segment_mid_payload(&self) {
        let file = OpenOptions::new().write(true).open(&self.path).expect("opens");
        file.set_len(self.payload_offset() + self.payload_bytes as u64 / 2).expect("cuts");
    }

    /// Puts the whole record of another shard of the same size in its place.
    pub fn overwrite_with_other_shard(&self, other: &Self) {
        assert_eq!(self.record_bytes, other.record_bytes, "records of one size");
        self.write_to_segment_at(self.at, &read_file_range(&other.path, other.at, other.record_bytes));
    }

    /// Alters the payload and makes all checksums fit: nothing on this disk tells that it was done.
    pub fn forge_payload(&self) {
        let mut payload = self.read_payload();
        payload.iter_mut().step_by(997).for_each(|byte| *byte ^= 0x5a);
        let mut header = self.read_header();
        header[PAYLOAD_CRC_AT..PAYLOAD_CRC_AT + 4].copy_from_slice(&crc32c(&payload).to_be_bytes());
        let checksum = crc32c(&header[..HEADER_CRC_AT]);
        header[HEADER_CRC_AT..].copy_from_slice(&checksum.to_be_bytes());
        self.write_to_segment_at(self.payload_offset(), &payload);
        self.write_to_segment_at(self.at, &header);
    }

    fn payload_offset(&self) -> u64 {
        self.at + (self.record_bytes - self.payload_bytes) as u64
    }

    /// What it stores.
    #[must_use]
    pub fn read_payload(&self) -> Vec<u8> {
        read_file_range(&self.path, self.payload_offset(), self.payload_bytes)
    }

    fn write_to_segment_at(&self, at: u64, bytes: &[u8]) {
        let file = OpenOptions::new().write(true).open(&self.path).expect("opens");
        file.write_all_at(bytes, at).expect("writes");
        file.sync_all().expect("syncs");
    }
}

fn read_file_range(path: &PathBuf, at: u64, length: usize) -> Vec<u8> {
    let mut bytes = vec![0; length];
    File::open(path).expect("opens").read_exact_at(&mut bytes, at).expect("reads");
    bytes
}

/// CRC-32C (Castagnoli), byte by byte: small, and not the product's.
pub(crate) fn crc32c(bytes: &[u8]) -> u32 {
    static OF_BYTES: LazyLock<Vec<u32>> = LazyLock::new(|| {
        let of = |byte: u32| (0..8).fold(byte, |crc, _| (crc >> 1) ^ (0x82f6_3b78 & 0_u32.wrapping_sub(crc & 1)));
        (0..256).map(of).collect()
    });
    let table = OF_BYTES.as_slice();
    let mut crc = u32::MAX;
    for byte in bytes {
        crc = (crc >> 8) ^ table[(crc & 0xff) as usize ^ *byte as usize];
    }
    !crc
}

#[cfg(test)]
mod tests {
    use super::crc32c;

    #[test]
    fn the_checksum_is_the_one_of_the_standard() {
        assert_eq!(crc32c(b"123456789"), 0xe306_9283);
    }
}
