//! Checks stopped nodes and their disks. It needs no key and no network, and repairs nothing.
//!
//! ```text
//!  a disk alone     every shard against its checksums
//!  with metadata    rows against their digest, records against the tree and its checkpoint, the ledger against
//!                   each disk's checkpoint, and every shard that has to be on these disks
//!  k shards or more each chunk against its name
//! ```
//!
//! Disks and databases are opened as at startup, so an index recovers from a crash first.

use std::{
    collections::{BTreeMap, BTreeSet},
    path::{Path, PathBuf},
};

use anyhow::{Context, bail, ensure};
use futures::future::join_all;
use strongroom_codec::{erasure, seal::GcmTag};
use strongroom_custody::item::{loss::LOSSES, manifest};
use strongroom_engine::gather::ChunkAddress;
use strongroom_ledger::{Frontier, commitment, tree};
use strongroom_machine::{StoredChunk, machine::CHECKPOINT, policies};
use strongroom_metastore::{OpenError, StoreError, offline::Replica};
use strongroom_shardstore::{
    self as shardstore, Disk, DiskConfig, ExpectedMarker, GetError, MarkerError, StoreSettings,
};
use strongroom_topology::{NodeState, moves, read};
use strongroom_types::{DiskId, ItemId, Message, RecordSeq, ShardIndex, argument, msg, rows::Rows};
use tokio::runtime::Handle;

use crate::{Config, home};

/// The findings of a check.
#[derive(Debug, Default)]
pub struct Report {
    /// Records in the newest intact metadata; `None` if there was no metadata to compare the disks with.
    pub records: Option<u64>,
    pub disks: BTreeMap<DiskId, Counts>,
    /// Problems of a whole disk or replica, by its folder.
    pub troubles: Vec<(PathBuf, Message)>,
    /// Items with a shard that is missing or bad.
    pub damaged: BTreeSet<ItemId>,
    /// Damaged items that cannot be read, even if every unchecked disk that is not lost is intact.
    pub lost: BTreeSet<ItemId>,
    /// Items whose loss is written off. Their lost chunks are skipped.
    pub written_off: BTreeSet<ItemId>,
    /// Disks of the cluster that were not checked, because their nodes were not named.
    pub unchecked: BTreeSet<DiskId>,
}

/// The shards of one disk.
#[derive(Debug, Default)]
pub struct Counts {
    pub path: PathBuf,
    pub good: u64,
    pub corrupt: u64,
    pub missing: u64,
    /// Shards that the metadata does not expect on the disk: of unfinished uploads or moves, or orphaned. They are not
    /// read.
    pub extra: u64,
}

struct Check<'a> {
    disks: BTreeMap<DiskId, Disk>,
    /// Disks that the metadata expects in one of these nodes, and that did not open.
    absent: BTreeSet<DiskId>,
    report: Report,
    progress: &'a dyn Fn(u64, u64),
    /// Shards read so far, and the total on all disks.
    done: (u64, u64),
}

/// Checks these nodes with their disks, and the further `disks`. `progress` gets the number of shards read and the
/// total. Blocks, so do not call it on a thread of `runtime`. Nodes and disks must be idle and of one cluster. Damage
/// is not an error: it is in the report.
pub fn check_nodes_and_disks(
    runtime: &Handle,
    nodes: &[Config],
    disks: &[PathBuf],
    progress: &dyn Fn(u64, u64),
) -> anyhow::Result<Report> {
    let paths: BTreeSet<_> = nodes.iter().flat_map(|node| &node.disks).map(|disk| &disk.path).chain(disks).collect();
    let of_disks = paths.iter().filter_map(|path| Some(Disk::read_marker(path).ok()?.cluster));
    let of_nodes = nodes.iter().filter_map(|node| Some(home::read_genesis(&node.genesis).ok()?.create.cluster.cluster));
    ensure!(
        of_disks.chain(of_nodes).collect::<BTreeSet<_>>().len() <= 1,
        msg!("fsck-folders-mixed-clusters").into_error()
    );

    let mut check =
        Check { disks: BTreeMap::new(), absent: BTreeSet::new(), report: Report::default(), progress, done: (0, 0) };
    let mut newest = None::<Replica>;
    for node in nodes.iter().filter(|node| !crate::is_storage_node(node).unwrap_or(false)) {
        let checked = match super::open_own_replica(node) {
            Err(OpenError::Store(StoreError::InUse)) => {
                bail!(msg!("node-must-be-stopped", node = node.node).into_error())
            }
            opened => opened.map_err(Into::into).and_then(verify_replica),
        };
        match checked {
            Ok(replica) => newest = newest.into_iter().chain([replica]).max_by_key(Replica::log_end),
            Err(error) => check.note_trouble(&node.meta_dir, crate::error_to_message(&error)),
        }
    }
    paths.into_iter().try_for_each(|path| check.open_disk(path))?;
    let checked = match newest {
        Some(replica) => {
            replica.read_at_log_end(|rows| runtime.block_on(check.check_expected_shards(&*rows, nodes)))?
        }
        None => runtime.block_on(check.check_indexed_shards()),
    };
    runtime.block_on(join_all(check.disks.values().map(Disk::shutdown)));
    checked.map(|()| check.report)
}

fn verify_replica(replica: Option<Replica>) -> anyhow::Result<Replica> {
    let replica = replica.context(msg!("node-metadata-absent").into_error())?;
    ensure!(replica.matches_stored_digest()?, msg!("fsck-rows-digest-mismatch").into_error());
    replica.read_at_log_end(|rows| check_ledger(&*rows))??;
    Ok(replica)
}

fn check_ledger(rows: &dyn Rows) -> anyhow::Result<()> {
    let head = tree::head(rows)?;
    let mut frontier = Frontier::default();
    for seq in (0..head.size).map(RecordSeq) {
        let leaf = tree::find_leaf(rows, seq)?
            .with_context(|| msg!("fsck-record-ledger-mismatch", record = seq).into_error())?;
        let stored = tree::read_verified_record(rows, seq)?;
        let fits = stored.is_none_or(|stored| commitment::compute(&stored.salt, &stored.record) == leaf.commitment);
        ensure!(fits, msg!("fsck-record-ledger-mismatch", record = seq).into_error());
        frontier.push(leaf.hash());
    }
    ensure!(frontier.head() == head, msg!("fsck-records-signature-mismatch").into_error());
    if let Some(checkpoint) = CHECKPOINT.read(rows, &())? {
        let policy = policies::changes_and_policy_of_checkpoint(rows, checkpoint.size)?
            .1
            .context(msg!("metadata-without-cluster").into_error())?;
        let signed = policy.verify(&checkpoint.note)?.head();
        ensure!(
            tree::root_at_size(rows, signed.size)? == signed.root,
            msg!("fsck-records-signature-mismatch").into_error()
        );
    }
    Ok(())
}

impl Check<'_> {
    fn open_disk(&mut self, path: &Path) -> anyhow::Result<()> {
        let opened = Disk::read_marker(path).map_err(Into::into).and_then(|marker| {
            let expected = ExpectedMarker { cluster: marker.cluster, node: marker.node, genesis: marker.genesis };
            Disk::open(
                &DiskConfig { path: path.to_owned(), capacity_bytes: None },
                &expected,
                &StoreSettings::default(),
            )
        });
        match opened {
            Err(shardstore::OpenError::Marker(MarkerError::InUse { .. })) => {
                bail!(msg!("fsck-folder-in-use", path = path.display()).into_error())
            }
            Err(error) => self.note_trouble(path, argument!(error)),
            Ok(disk) => {
                if let Err(error) = Disk::read_trust(path) {
                    self.note_trouble(path, argument!(error));
                }
                let recovered = disk.recovery_report();
                let cut = recovered.damaged.iter().map(|range| &range.segment).chain(&recovered.segments_missing);
                for segment in cut.collect::<BTreeSet<_>>() {
                    self.note_trouble(path, msg!("fsck-segment-missing-or-damaged", segment));
                }
                let extra = disk.stat().shards;
                self.done.1 += extra;
                self.report.disks.insert(disk.id(), Counts { path: path.to_owned(), extra, ..Counts::default() });
                ensure!(
                    self.disks.insert(disk.id(), disk).is_none(),
                    msg!("fsck-disk-duplicate", path = path.display()).into_error()
                );
            }
        }
        Ok(())
    }

    /// Reads every shard in the disks' indexes.
    async fn check_indexed_shards(&mut self) -> anyhow::Result<()> {
        for id in self.disks.keys().copied().collect::<Vec<_>>() {
            let mut after = None;
            while let Some(shard) = self.disks[&id].list_shards(after, 1).await?.pop() {
                after = Some(shard.address);
                let is_good = self.disks[&id].scrub_shard(&shard.address).await.is_ok();
                self.count_shard(id, shard.address.item, if is_good { Shard::Good } else { Shard::Corrupt });
            }
        }
        Ok(())
    }

    fn note_absent_disks(&mut self, rows: &dyn Rows, nodes: &[Config]) -> anyhow::Result<()> {
        for row in read::nodes(rows)?.iter().filter(|row| row.state != NodeState::Removed) {
            for disk in row.disks.iter().map(|disk| disk.id).filter(|disk| !self.disks.contains_key(disk)) {
                let Some(node) = nodes.iter().find(|node| node.node == row.id) else {
                    self.report.unchecked.insert(disk);
                    continue;
                };
                let node = node.with_disks_as_mounted();
                let path = node.named_disks.iter().find(|(_, id)| *id == disk).map_or(&node.file, |(path, _)| path);
                let message = msg!("fsck-disk-missing", disk, node = row.id);
                self.report.troubles.push((path.clone(), message));
                self.report.disks.insert(disk, Counts { path: path.clone(), ..Counts::default() });
                self.absent.insert(disk);
            }
        }
        Ok(())
    }

    /// Reads every shard that the rows expect on the disks.
    async fn check_expected_shards(&mut self, rows: &dyn Rows, nodes: &[Config]) -> anyhow::Result<()> {
        self.note_absent_disks(rows, nodes)?;
        self.report.records = Some(tree::size(rows)?);
        for (id, disk) in &self.disks {
            let Ok(verified) = disk.newest_checkpoint() else { continue };
            if verified.size > 0 && tree::root_at_size(rows, verified.size).ok() != Some(verified.root) {
                let message = msg!("fsck-disk-ahead-of-metadata", size = verified.size);
                self.report.troubles.push((self.report.disks[id].path.clone(), message));
            }
        }
        let mut last_volume = None;
        while let Some(volume) = read::volumes_page(rows, last_volume, 1)?.pop() {
            last_volume = Some(volume.id);
            let alive = moves::alive_slots(rows, &volume)?;
            let unseen = alive.iter().filter(|slot| !self.report.disks.contains_key(&slot.disk)).count();
            if unseen == volume.slots.len() {
                continue;
            }
            let mut last_item = None;
            while let Some(item) = manifest::items_in_volume(rows, volume.id, last_item, 1)?.pop() {
                last_item = Some(item);
                let loss = LOSSES.read(rows, &item)?;
                for chunk in StoredChunk::load_all_in_volume(rows, &volume, item)? {
                    match loss.as_ref().filter(|loss| loss.chunks.contains(chunk.index)) {
                        Some(loss) if loss.is_written_off() => drop(self.report.written_off.insert(item)),
                        // The cluster has already searched the unchecked disks for this chunk.
                        Some(_) => self.check_chunk_shards(&chunk, 0).await,
                        None => self.check_chunk_shards(&chunk, unseen).await,
                    }
                }
            }
        }
        Ok(())
    }

    /// Checks a chunk. `unseen` counts its slots on unchecked disks, which may hold good shards.
    async fn check_chunk_shards(&mut self, chunk: &StoredChunk, unseen: usize) {
        let scheme = chunk.volume.scheme;
        let slots = &chunk.volume.slots;
        let here =
            (0..).map(ShardIndex).zip(slots).filter_map(|(slot, place)| Some((slot, self.disks.get(&place.disk)?)));
        let read = join_all(here.map(|(slot, disk)| async move { (slot, disk.get(&chunk.address(slot)).await) })).await;
        let mut found = BTreeMap::new();
        let mut pieces = Vec::new();
        for (slot, shard) in read {
            let state = match shard {
                Ok(shard) if chunk.is_claimed_by(shard.header()) => {
                    pieces.push((slot, shard.payload().clone(), GcmTag::new(shard.header().tag)));
                    Shard::Good
                }
                Err(GetError::NotFound { .. } | GetError::Erased { .. }) => Shard::Missing,
                Ok(_) | Err(_) => Shard::Corrupt,
            };
            found.insert(slot, state);
        }
        let absent = (0..).map(ShardIndex).zip(slots).filter(|(_, place)| self.absent.contains(&place.disk));
        found.extend(absent.map(|(slot, _)| (slot, Shard::Missing)));
        let mut good_at_most = pieces.len();
        if pieces.len() >= scheme.data_shards() {
            if let Ok(decoded) = erasure::decode_verified(scheme, pieces, chunk.plain_bytes, &chunk.entry.name) {
                found.extend(decoded.liars.iter().map(|slot| (*slot, Shard::Corrupt)));
            } else {
                // The checksums are valid, but too few shards are correct to tell which are wrong.
                good_at_most = scheme.data_shards() - 1;
                self.report.damaged.insert(chunk.item);
            }
        }
        if good_at_most + unseen < scheme.data_shards() {
            self.report.damaged.insert(chunk.item);
            self.report.lost.insert(chunk.item);
        }
        for (slot, state) in found {
            self.count_shard(slots[usize::from(slot.0)].disk, chunk.item, state);
        }
    }

    fn count_shard(&mut self, disk: DiskId, item: ItemId, shard: Shard) {
        let counts = self.report.disks.entry(disk).or_default();
        match shard {
            Shard::Good => counts.good += 1,
            Shard::Corrupt => counts.corrupt += 1,
            Shard::Missing => counts.missing += 1,
        }
        if shard != Shard::Missing {
            counts.extra = counts.extra.saturating_sub(1);
            self.done.0 += 1;
            (self.progress)(self.done.0, self.done.1);
        }
        if shard != Shard::Good {
            self.report.damaged.insert(item);
        }
    }

    fn note_trouble(&mut self, path: &Path, what: Message) {
        self.report.troubles.push((path.to_owned(), what));
    }
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Shard {
    Good,
    Corrupt,
    Missing,
}
