//! Checks, from restored metadata, that an archive's items can be recovered. It only reads the archive.

use std::collections::BTreeSet;

use sha2::{Digest as _, Sha256};
use strongroom_codec::wrap::{KeyEncryptionKey, WrappedKey};
use strongroom_custody::{
    archive::copies::{COPIES, CopyRow, CopyState, PACKS},
    base::cluster::CLUSTER,
    item::{self, ITEM_KEYS},
};
use strongroom_engine::last_source;
use strongroom_machine::{
    error::{internal_refusal, refusal_from_stop},
    key_ring::KeyRing,
};
use strongroom_types::{ItemId, Message, RecordSeq, Refusal, limits, rows::Rows};

use crate::{
    layout::{Head, Names},
    part,
    stop::Stop,
    targets::{self, ArchiveReader},
};

/// The most items that a report lists.
const NAMED_MAX: usize = 1000;

pub struct Drill<'a> {
    pub target: &'a dyn ArchiveReader,
    pub archive: RecordSeq,
    pub head: &'a Head,
    pub kek: &'a KeyEncryptionKey,
    /// Decides whether the next item is sampled.
    pub takes: &'a mut dyn FnMut() -> bool,
}

#[derive(Debug, Default)]
pub struct Findings {
    pub checked: u64,
    pub checked_bytes: u64,
    pub failed: u64,
    pub failed_items: Vec<ItemId>,
    /// Tables and indexes of which a copy is bad.
    pub damaged_parts: u64,
}

impl Drill<'_> {
    /// An object that is missing or in cold storage is a finding, not an error.
    pub async fn run(mut self, rows: &dyn Rows) -> Result<Findings, Refusal> {
        self.check_parts_and_items(rows).await.map_err(|Stop(refusal)| refusal)
    }

    async fn check_parts_and_items(&mut self, rows: &dyn Rows) -> Result<Findings, Stop> {
        let names = read_naming_scheme(rows, self.archive)?;
        let ring = KeyRing::new(self.kek.clone());
        let mut found = Findings::default();
        let mut after = None::<Vec<u8>>;
        for part in self.head.parts() {
            let read = part::read_verified_part(self.target, part, |_| Ok(())).await;
            found.damaged_parts += u64::from(!permanent_error_as_false(read.map_err(Stop))?);
        }
        loop {
            let page = COPIES.scan(rows, &self.archive, after.as_deref(), limits::PAGE_ROWS_MAX)?;
            let Some((last, _)) = page.last() else { return Ok(found) };
            after = Some(last.clone());
            for (key, copy) in page {
                if !matches!(copy.state, CopyState::Copied(_)) || !(self.takes)() {
                    continue;
                }
                let id = ItemId::try_from(&key[size_of::<RecordSeq>()..]).map_err(internal_refusal)?;
                (found.checked, found.checked_bytes) = (found.checked + 1, found.checked_bytes + copy.size_bytes);
                if !permanent_error_as_false(self.is_item_recoverable(rows, (&names, &ring), (id, &copy)).await)? {
                    found.failed += 1;
                    found.failed_items.extend((found.failed_items.len() < NAMED_MAX).then_some(id));
                }
            }
        }
    }

    /// Whether the packs decrypt, with the item's key, to the original that was sealed.
    async fn is_item_recoverable(
        &self,
        rows: &dyn Rows,
        (names, ring): (&Names, &KeyRing),
        (id, copy): (ItemId, &CopyRow),
    ) -> Result<bool, Stop> {
        let wrapped = ITEM_KEYS.read(rows, &id)?.and_then(|wrapped| minicbor::decode::<WrappedKey>(&wrapped).ok());
        let Some(key) = wrapped.and_then(|wrapped| ring.unwrap_item_key(rows, id, &wrapped).ok()) else {
            return Ok(false);
        };
        let mut hasher = Sha256::new();
        for chunk in last_source::load_item_chunks(rows, id)? {
            let Some(extent) = copy.extents_of_chunk(chunk.index.0).next() else { return Ok(false) };
            let Some(pack) = PACKS.read(rows, &(self.archive, extent.pack))? else { return Ok(false) };
            let sealed = names.read_verified_chunk(self.target, &chunk, (&pack, *extent)).await?;
            let Some(plain) = sealed.and_then(|sealed| last_source::decrypt_chunk(&chunk, &key, sealed)) else {
                return Ok(false);
            };
            hasher.update(plain);
        }
        Ok(hasher.finalize()[..]
            == item::read_sealed(rows, id).map_err(refusal_from_stop)?.original.sha256.as_bytes()[..])
    }
}

/// Counts the items that need a pack which the target does not list, as after an interrupted copy. It reads no pack.
pub async fn count_items_missing_packs(
    target: &dyn ArchiveReader,
    archive: RecordSeq,
    rows: &dyn Rows,
) -> Result<usize, Refusal> {
    let count = async {
        let names = read_naming_scheme(rows, archive)?;
        let mut items = BTreeSet::new();
        let mut after = None::<Vec<u8>>;
        let mut listed = (None, BTreeSet::new());
        loop {
            let page = PACKS.scan(rows, &archive, after.as_deref(), limits::PAGE_ROWS_MAX)?;
            if page.is_empty() {
                return Ok(items.len());
            }
            for (key, pack) in page {
                if listed.0 != Some(pack.id.0) {
                    let objects = target.list(&names.packs_prefix(pack.id.0)).await?;
                    listed = (Some(pack.id.0), objects.into_iter().map(|(object, _)| object.name).collect());
                }
                if !listed.1.contains(&names.pack_object(pack.id, &pack.version).name) {
                    items.extend(pack.items);
                }
                after = Some(key);
            }
        }
    };
    count.await.map_err(|Stop(refusal)| refusal)
}

fn read_naming_scheme(rows: &dyn Rows, archive: RecordSeq) -> Result<Names, Stop> {
    let cluster = CLUSTER.read(rows, &())?.ok_or_else(|| Refusal::not_found(Message::term("cluster")))?.cluster;
    Ok(Names::new(cluster, archive))
}

fn permanent_error_as_false(read: Result<bool, Stop>) -> Result<bool, Stop> {
    read.or_else(|stop| if targets::is_permanent_error(&stop.0) { Ok(false) } else { Err(stop) })
}
