//! Indexes: all that a script needs to recover items, without the database.
//!
//! An index has one group of items. In the second format, the group that is still growing has several small indexes, so
//! that a new item does not have a thousand others written again.

use std::{collections::HashMap, ops::Range};

use serde_json::{Value, json};
use strongroom_codec::{backup::BackupKey, wrap::WrappedKey};
use strongroom_custody::{
    archive::{
        ArchiveRow,
        copies::{COPIES, GROUP_ITEMS, GROUPED, GROUPS, PACKS},
    },
    ingest::upload,
    item::{self, ITEM_KEYS},
};
use strongroom_engine::Snapshot;
use strongroom_machine::error::{internal_refusal, refusal_from_stop};
use strongroom_types::{
    ItemId, limits,
    rows::{Rows, encode},
};
use zeroize::Zeroizing;

use crate::{site::Site, stop::Stop, targets::Object};

/// Consecutive numbers in one index of the growing group.
const SLICE_ITEMS: u64 = 25;

/// An index that a state needs.
#[derive(Clone)]
pub(crate) struct Index {
    /// Changes with its entries, within one history.
    pub(crate) name: String,
    group: u64,
    /// Positions among the complete copies of its group.
    positions: Range<usize>,
}

/// The indexes of a state, oldest items first.
pub(crate) fn list_for_state(rows: &dyn Rows, archive: &ArchiveRow) -> Result<Vec<Index>, Stop> {
    let mut indexes = Vec::new();
    let mut after = None::<Vec<u8>>;
    loop {
        let page = GROUPS.scan(rows, &archive.id, after.as_deref(), limits::PAGE_ROWS_MAX)?;
        let Some((last, _)) = page.last() else { return Ok(indexes) };
        after = Some(last.clone());
        for (_, (group, changes)) in page {
            if group == archive.counts.last_number / GROUP_ITEMS {
                indexes.extend(slice_group_into_indexes(rows, archive, group)?);
            } else if !GROUPED.scan(rows, &(archive.id, group), None, 1)?.is_empty() {
                indexes.push(Index { name: format!("{group}-{changes}"), group, positions: 0..limits::PAGE_ROWS_MAX });
            }
        }
    }
}

impl Index {
    /// Its stored bytes, from the rows that [`list_for_state`] was given.
    pub(crate) fn build_encrypted(&self, site: &Site, rows: &Snapshot, key: &BackupKey) -> Result<Vec<u8>, Stop> {
        // Later rows, because they have a checkpoint that covers every seal.
        let later = site.host.catalog.read_here()?;
        let mut entries = Vec::new();
        let mut lines = Lines::default();
        let items = GROUPED.scan(&**rows, &(site.id, self.group), None, self.positions.end)?;
        for (_, item) in items.into_iter().skip(self.positions.start) {
            if item::ITEMS.read(&*later, &item)?.is_some() {
                let receipt = String::from_utf8(site.host.engine.receipt_without_waiting(&later, item)?)
                    .map_err(internal_refusal)?;
                let receipt = lines.intern_receipt_lines(&receipt).into();
                entries.push(item_entry_json(site, &**rows, item, receipt)?);
            }
        }
        let index = json!({ "lines": lines.texts, "entries": entries });
        Ok(key.encrypt(&Zeroizing::new(serde_json::to_vec(&index).map_err(internal_refusal)?)))
    }
}

/// The lines of an index's receipts, each once. Receipts share their checkpoint, their policies and much of their proofs.
///
/// Compression would save more, but the size of an index would then depend on its keys and on names that senders choose.
#[derive(Default)]
struct Lines {
    texts: Vec<String>,
    numbers: HashMap<String, usize>,
}

impl Lines {
    fn intern_receipt_lines(&mut self, receipt: &str) -> Vec<usize> {
        // A proof is a text of several lines inside a JSON string.
        let lines = receipt.split_inclusive('\n').flat_map(|line| line.split_inclusive("\\n"));
        let number = |line: &str| {
            *self.numbers.entry(line.to_owned()).or_insert_with(|| {
                self.texts.push(line.to_owned());
                self.texts.len() - 1
            })
        };
        lines.map(number).collect()
    }
}

fn slice_group_into_indexes(rows: &dyn Rows, archive: &ArchiveRow, group: u64) -> Result<Vec<Index>, Stop> {
    let mut copies = Vec::new();
    let mut indexes = Vec::new();
    let mut start = 0;
    for (_, item) in GROUPED.scan(rows, &(archive.id, group), None, limits::PAGE_ROWS_MAX)? {
        let copy = COPIES.read(rows, &(archive.id, item))?;
        copies.push((copy.as_ref().map(|copy| copy.number / SLICE_ITEMS), item, copy));
    }
    for slice in copies.chunk_by(|one, next| one.0 == next.0) {
        let name = format!("{group}-{}", &blake3::hash(&encode(&slice)).to_hex()[..32]);
        indexes.push(Index { name, group, positions: start..start + slice.len() });
        start += slice.len();
    }
    Ok(indexes)
}

fn item_entry_json(site: &Site, rows: &dyn Rows, id: ItemId, receipt: Value) -> Result<Value, Stop> {
    let original = item::read_sealed(rows, id).map_err(refusal_from_stop)?.original;
    let wrapped: WrappedKey =
        minicbor::decode(&ITEM_KEYS.read(rows, &id)?.unwrap_or_else(|| Vec::new().into())).map_err(internal_refusal)?;
    let key = site.host.voter.item_key(rows, id, &wrapped)?;
    let runs = upload::read_manifest(rows, id)?.into_iter().flat_map(|step| step.runs);
    let mut epochs: Vec<_> = runs.map(|run| (run.first.0, run.epoch.0)).collect();
    epochs.dedup_by_key(|(_, epoch)| *epoch);
    let mut extents = Vec::new();
    for extent in COPIES.read(rows, &(site.id, id))?.map(|row| row.extents).unwrap_or_default() {
        let version = PACKS.read(rows, &(site.id, extent.pack))?.map(|pack| pack.version).unwrap_or_default();
        let Object { name, version } = site.names.pack_object(extent.pack, &version);
        extents.push(
            json!({ "name": name, "version": version, "offset_bytes": extent.offset_bytes, "chunks": extent.chunks }),
        );
    }
    Ok(json!({
        "item": hex::encode(id.as_bytes()),
        "key": hex::encode(key.expose()),
        "size_bytes": original.size_bytes,
        "sha256": original.sha256.to_string(),
        "epochs": epochs,
        "extents": extents,
        "receipt": receipt,
    }))
}
