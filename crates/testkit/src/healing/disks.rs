//! What lies on the disks of a cluster, read from the segment files by `docs/formats/shardstore.md` alone. No node and no index is asked.
//!
//! It knows originals of one chunk. A disk that is written meanwhile is seen as it was at some moment of the look.

use std::collections::{BTreeMap, BTreeSet};
use std::fs::{self, File, OpenOptions};
use std::os::unix::fs::FileExt;
use std::path::{Path, PathBuf};
use std::time::SystemTime;

use serde_json::Value;

use super::json::{expect_json_array, expect_json_str};
use super::plan::PARITY;
use crate::damage::{BLOCK_BYTES, HEADER_BYTES, HEADER_CRC_AT, PAYLOAD_CRC_AT, crc32c};
use crate::random::Random;

/// The disks of all nodes that belong to the cluster.
pub(super) struct Disks {
    folder: PathBuf,
    /// By node and file.
    segments: BTreeMap<(String, PathBuf), Segment>,
    /// Of every item that was found whole, its shards by slot as they were found last.
    whole: BTreeMap<u128, Vec<Shard>>,
}

/// What has become of shards since the items were found whole before.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Changes {
    /// They are on another node.
    pub(super) moved: usize,
    /// They were written anew on the same one.
    pub(super) mended: usize,
}

#[derive(Default)]
struct Segment {
    /// Length and time of the file when it was read.
    read_at: Option<(u64, SystemTime)>,
    shards: Vec<Shard>,
    erased: Vec<Scope>,
}

#[derive(Clone, Debug, PartialEq, Eq)]
struct Shard {
    node: String,
    stripe: Stripe,
    slot: u8,
    placement_epoch: u32,
    payload: Payload,
}

/// Shards that belong together. An upload that was interrupted leaves parts of further stripes.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
struct Stripe {
    item: u128,
    upload_epoch: u32,
    volume: u64,
}

#[derive(Clone, Debug, PartialEq, Eq)]
struct Payload {
    file: PathBuf,
    at: u64,
    length: usize,
    crc32c: u32,
}

/// What a tombstone covers.
#[derive(Clone, Copy)]
enum Scope {
    Item(u128),
    Upload { item: u128, epoch: u32, first_chunk: u64 },
    Slot { volume: u64, slot: u8, last_epoch: u32 },
}

impl Disks {
    /// Those of the nodes below this folder.
    pub(super) fn from_nodes_folder(folder: PathBuf) -> Self {
        Self { folder, segments: BTreeMap::new(), whole: BTreeMap::new() }
    }

    /// Reads what has changed on the disks of these nodes. Answers one that has got a shard of an old item: it moves or mends.
    ///
    /// # Panics
    /// Where a shard was released early: it is erased at its old place, and at no other.
    pub(super) fn rescan_and_find_healing_node(&mut self, nodes: &[String]) -> Option<String> {
        let changed = self.rescan_changed_segments(nodes);
        if changed.values().any(|change| change.has_erased) && self.find_item_released_early().is_some() {
            // Its new place may have been read just before it came there.
            self.segments.clear();
            self.rescan_changed_segments(nodes);
            assert_eq!(self.find_item_released_early(), None, "a shard was released early");
        }
        changed.into_iter().find(|(_, change)| change.has_healed).map(|(node, _)| node)
    }

    /// Whether each item has all its shards, good and unchanged, on the nodes that the volumes of `status` name, and the loss of any
    /// district leaves enough of them.
    pub(super) fn check_and_remember_whole_items(
        &mut self,
        items: &[String],
        status: &Value,
    ) -> Result<Changes, String> {
        let stripes = self.live_shards_by_stripe();
        let mut whole = BTreeMap::new();
        let mut changes = Changes::default();
        for name in items {
            let item = u128::from_str_radix(name, 16).expect("an item");
            let mut found = Err("no disk has a shard of it".to_owned());
            for (_, shards) in stripes.iter().filter(|(stripe, _)| stripe.item == item) {
                // The last one is the one that counted: each attempt takes a later epoch, or a volume that is opened for it.
                found = require_complete_stripe(shards, status).or_else(|why| found.map_err(|_| why));
            }
            let found = found.map_err(|why| format!("item {name}: {why}"))?;
            let before = self.whole.get(&item).into_iter().flatten();
            for (before, now) in before.zip(&found).filter(|(before, now)| before.stripe == now.stripe) {
                assert_eq!(before.payload.crc32c, now.payload.crc32c, "{before:?} was altered: {now:?}");
                changes.moved += usize::from(before.node != now.node);
                changes.mended += usize::from(before.node == now.node && before.payload != now.payload);
            }
            whole.insert(item, found);
        }
        self.whole = whole;
        Ok(changes)
    }

    /// Flips a bit in `count` shards of every second item.
    pub(super) fn flip_bits(&self, count: usize, random: &mut Random) {
        for shards in self.whole.values().skip(random.next_index(2)).step_by(2) {
            for Shard { payload, .. } in shards.iter().cycle().skip(random.next_index(shards.len())).take(count) {
                let file = OpenOptions::new().read(true).write(true).open(&payload.file).expect("opens");
                let at = payload.at + random.next_below(payload.length as u64);
                let mut byte = [0];
                file.read_exact_at(&mut byte, at).expect("reads");
                file.write_all_at(&[byte[0] ^ (1 << random.next_below(8))], at).expect("writes");
            }
        }
    }

    /// Whole items with fewer shards than `width`, apart from those that are too short to be cut.
    pub(super) fn narrow_item_count(&self, width: usize) -> usize {
        let is_short = |shards: &[Shard]| shards.len() == 1 + PARITY && shards[0].payload.length <= 16 << 10;
        self.whole.values().filter(|shards| shards.len() < width && !is_short(shards)).count()
    }

    /// Bytes of whole items on a node.
    pub(super) fn bytes_on_node(&self, node: &str) -> usize {
        self.whole.values().flatten().filter(|shard| shard.node == node).map(|shard| shard.payload.length).sum()
    }

    /// How many shards are erased, on all disks.
    pub(super) fn erased_shard_count(&self) -> usize {
        let written: usize = self.segments.values().map(|segment| segment.shards.len()).sum();
        written - self.live_shards_by_stripe().values().map(Vec::len).sum::<usize>()
    }

    fn rescan_changed_segments(&mut self, nodes: &[String]) -> BTreeMap<String, Change> {
        let mut known = std::mem::take(&mut self.segments);
        let mut changed = BTreeMap::<String, Change>::new();
        for node in nodes {
            for entry in fs::read_dir(self.folder.join(node).join("disk0/segments")).expect("segments").flatten() {
                let key = (node.clone(), entry.path());
                if key.1.extension().is_none_or(|extension| extension != "seg") {
                    continue;
                }
                let read_at = entry.metadata().ok().and_then(|file| Some((file.len(), file.modified().ok()?)));
                let mut segment = known.remove(&key).unwrap_or_default();
                if segment.read_at != read_at {
                    let now = Segment { read_at, ..Segment::read(node, &key.1) };
                    let change = changed.entry(node.clone()).or_default();
                    let mut new = now.shards.iter().skip(segment.shards.len());
                    change.has_healed |= new.any(|shard| self.whole.contains_key(&shard.stripe.item));
                    change.has_erased |=
                        now.erased.len() > segment.erased.len() || now.shards.len() < segment.shards.len();
                    segment = now;
                }
                self.segments.insert(key, segment);
            }
        }
        changed
    }

    /// Shards that no tombstone of their disk covers, in the order in which each disk got them.
    fn live_shards_by_stripe(&self) -> BTreeMap<Stripe, Vec<&Shard>> {
        let mut erased = BTreeMap::<&str, Vec<Scope>>::new();
        for ((node, _), segment) in &self.segments {
            erased.entry(node).or_default().extend(&segment.erased);
        }
        let mut stripes = BTreeMap::<_, Vec<_>>::new();
        for shard in self.segments.values().flat_map(|segment| &segment.shards) {
            if !erased[shard.node.as_str()].iter().any(|scope| scope.covers(shard)) {
                stripes.entry(shard.stripe).or_default().push(shard);
            }
        }
        stripes
    }

    /// An item that was whole, and of which no stripe has all slots any more, on whatever disks.
    fn find_item_released_early(&self) -> Option<String> {
        let stripes = self.live_shards_by_stripe();
        let slots = |shards: &[&Shard]| shards.iter().map(|shard| shard.slot).collect::<BTreeSet<_>>();
        self.whole.iter().find_map(|(item, before)| {
            let of_item = stripes.iter().filter(|(stripe, _)| stripe.item == *item);
            let left = of_item.map(|(_, shards)| slots(shards)).max_by_key(BTreeSet::len).unwrap_or_default();
            (left.len() < before.len()).then(|| format!("item {item:032x} has slots {left:?} of {before:?}"))
        })
    }
}

/// What a disk has done between two looks.
#[derive(Default)]
struct Change {
    has_healed: bool,
    has_erased: bool,
}

/// The shard of each slot, or what is missing.
fn require_complete_stripe(shards: &[&Shard], status: &Value) -> Result<Vec<Shard>, String> {
    let id = shards[0].stripe.volume;
    let has_id =
        |volume: &&Value| expect_json_str(&volume["volume"]).trim_start_matches(char::is_alphabetic).parse() == Ok(id);
    let volume =
        expect_json_array(&status["volumes"]).iter().find(has_id).ok_or_else(|| format!("there is no volume {id}"))?;
    let mut whole = Vec::new();
    let mut districts = BTreeMap::<_, BTreeSet<_>>::new();
    for (slot, node) in (0..).zip(expect_json_array(&volume["nodes"]).iter().map(expect_json_str)) {
        let there = shards.iter().filter(|shard| shard.slot == slot && shard.node == node);
        let newest = there.clone().map(|shard| shard.placement_epoch).max();
        let good =
            there.rev().find(|shard| Some(shard.placement_epoch) == newest && shard.payload.read_verified().is_some());
        whole.push((*good.ok_or_else(|| format!("{node} has no good shard for slot {slot} of volume {id}"))?).clone());
        let told =
            expect_json_array(&status["nodes"]).iter().find(|told| told["name"] == node && told["state"] == "healthy");
        let told = told.ok_or_else(|| format!("slot {slot} of volume {id} is on {node}, which is not in service"))?;
        let district = districts.entry(expect_json_str(&told["district"])).or_default();
        if !district.insert(node) || district.len() > PARITY {
            return Err(format!("too much of volume {id} is in the district of {node}"));
        }
    }
    Ok(whole)
}

impl Segment {
    fn read(node: &str, path: &Path) -> Self {
        let mut segment = Self::default();
        let Some(file) = crate::damage::open_segment(path) else { return segment };
        let mut at = BLOCK_BYTES as u64;
        let mut header = [0; HEADER_BYTES];
        while file.read_exact_at(&mut header, at).is_ok() {
            let word = |at| u32::from_be_bytes(byte_array_at(&header, at));
            if !header.starts_with(b"SRrecord") || crc32c(&header[..HEADER_CRC_AT]) != word(HEADER_CRC_AT) {
                at += BLOCK_BYTES as u64;
                continue;
            }
            let length = word(112) as usize;
            at += (HEADER_BYTES + length).next_multiple_of(BLOCK_BYTES) as u64;
            let payload =
                Payload { file: path.to_owned(), at: at - length as u64, length, crc32c: word(PAYLOAD_CRC_AT) };
            if header[10] == 1 {
                let item = u128::from_be_bytes(byte_array_at(&header, 16));
                let volume = u64::from_be_bytes(byte_array_at(&header, 40));
                let stripe = Stripe { item, upload_epoch: word(12), volume };
                segment.shards.push(Shard {
                    node: node.to_owned(),
                    stripe,
                    slot: header[11],
                    placement_epoch: word(48),
                    payload,
                });
            } else {
                segment.erased.extend(Scope::decode_tombstone(&payload.read_verified().unwrap_or_default()));
            }
        }
        segment
    }
}

impl Payload {
    /// Its bytes, where they fit their checksum.
    fn read_verified(&self) -> Option<Vec<u8>> {
        let mut bytes = vec![0; self.length];
        File::open(&self.file).ok()?.read_exact_at(&mut bytes, self.at).ok()?;
        (crc32c(&bytes) == self.crc32c).then_some(bytes)
    }
}

impl Scope {
    fn decode_tombstone(mut tombstone: &[u8]) -> Vec<Self> {
        let mut scopes = Vec::new();
        while let Some((kind, rest)) = tombstone.split_first() {
            let item = || u128::from_be_bytes(byte_array_at(rest, 0));
            let word = |at| u32::from_be_bytes(byte_array_at(rest, at));
            let long = |at| u64::from_be_bytes(byte_array_at(rest, at));
            let (scope, length) = match kind {
                1 => (Self::Item(item()), 16),
                2 => (Self::Upload { item: item(), epoch: word(16), first_chunk: long(20) }, 28),
                3 => (Self::Slot { volume: long(0), slot: rest[8], last_epoch: word(9) }, 13),
                _ => panic!("no permit leads to a tombstone of kind {kind}"),
            };
            scopes.push(scope);
            tombstone = &rest[length..];
        }
        scopes
    }

    fn covers(&self, shard: &Shard) -> bool {
        let stripe = shard.stripe;
        match *self {
            Self::Item(item) => item == stripe.item,
            Self::Upload { item, epoch, first_chunk } => {
                (item, epoch, first_chunk) == (stripe.item, stripe.upload_epoch, 0)
            }
            Self::Slot { volume, slot, last_epoch } => {
                volume == stripe.volume && slot == shard.slot && shard.placement_epoch <= last_epoch
            }
        }
    }
}

fn byte_array_at<const LENGTH: usize>(bytes: &[u8], at: usize) -> [u8; LENGTH] {
    bytes[at..at + LENGTH].try_into().expect("so many")
}

#[cfg(test)]
mod tests {
    use std::io::Write;

    use serde_json::json;

    use super::*;

    /// Appends a record of item 0 in volume 1.
    fn append_record(disks: &Disks, node: &str, [kind, slot, epoch]: [u8; 3], payload: &[u8]) {
        let mut record = vec![0; BLOCK_BYTES - payload.len()];
        record[..8].copy_from_slice(b"SRrecord");
        (record[10], record[11], record[47], record[51]) = (kind, slot, 1, epoch);
        record[115] = u8::try_from(payload.len()).unwrap();
        record[PAYLOAD_CRC_AT..][..4].copy_from_slice(&crc32c(payload).to_be_bytes());
        let checksum = crc32c(&record[..HEADER_CRC_AT]);
        record[HEADER_CRC_AT..][..4].copy_from_slice(&checksum.to_be_bytes());
        let path = disks.folder.join(node).join("disk0/segments/1.seg");
        OpenOptions::new().append(true).open(path).unwrap().write_all(&[&record, payload].concat()).unwrap();
    }

    #[test]
    #[should_panic(expected = "a shard was released early")]
    fn a_shard_that_is_missing_or_released_early_is_noticed_whatever_the_cluster_says() {
        let folder = tempfile::tempdir().unwrap();
        let nodes = ["n1", "n2", "n3"].map(str::to_owned);
        for node in &nodes {
            let segments = folder.path().join(node).join("disk0/segments");
            fs::create_dir_all(&segments).unwrap();
            fs::write(segments.join("1.seg"), [0; BLOCK_BYTES]).unwrap();
        }
        let told = nodes.each_ref().map(|node| json!({ "name": node, "district": node, "state": "healthy" }));
        let status = |slots: [&str; 2]| json!({ "nodes": told, "volumes": [{ "volume": "v1", "nodes": slots }] });
        let release = |slot| [3, 0, 0, 0, 0, 0, 0, 0, 1, slot, 0, 0, 0, 0];
        let mut disks = Disks::from_nodes_folder(folder.path().to_owned());
        let items = ["0".to_owned()];
        append_record(&disks, "n1", [1, 0, 0], b"first");
        append_record(&disks, "n2", [1, 1, 0], b"second");
        assert_eq!(disks.rescan_and_find_healing_node(&nodes), None);
        disks.check_and_remember_whole_items(&items, &status(["n1", "n2"])).unwrap();
        disks.check_and_remember_whole_items(&items, &status(["n1", "n3"])).unwrap_err();

        append_record(&disks, "n3", [1, 1, 1], b"second");
        append_record(&disks, "n2", [2, 0, 0], &release(1));
        disks.rescan_changed_segments(&nodes);
        assert_eq!((disks.find_item_released_early(), disks.erased_shard_count()), (None, 1));
        assert_eq!(disks.check_and_remember_whole_items(&items, &status(["n1", "n3"])).unwrap().moved, 1);

        append_record(&disks, "n1", [2, 0, 0], &release(0));
        disks.rescan_and_find_healing_node(&nodes);
    }
}
