//! Writes the metadata to an archive, keeps its newest state locked, and deletes older states when their locks end.
//!
//! Item keys are only here, never in a pack. So a key has left the archive once every part that may hold it is deleted, and this
//! job reports an erasure only after a listing has shown that.

use std::{
    collections::{BTreeMap, BTreeSet},
    io,
    sync::Arc,
    time::Duration,
};

use async_trait::async_trait;
use bytes::Bytes;
use serde_json::{Value, json};
use strongroom_codec::{backup::BackupKey, wrap::WrappedKey};
use strongroom_custody::{
    archive::{
        self, ArchiveRow, Work,
        copies::{COPIES, GROUPED, GROUPS, PACKS, QUEUE},
        notes::Note,
    },
    disposal::erasure::{self, Keeper},
    ingest::upload,
    item::{self, ITEM_KEYS},
    organisation::restore,
    registers::freeze,
};
use strongroom_engine::{
    Catalog, Snapshot,
    catalog::{broken, refusal_of},
};
use strongroom_ledger::tree;
use strongroom_metastore::backup::{Backup, PartName};
use strongroom_types::{ItemId, RecordSeq, UnixMillis, limits, rows::Rows};
use tokio::{sync::mpsc, time::Instant};
use zeroize::Zeroizing;

use crate::{
    layout::{self, FORMAT, Head, Part},
    site::{FAILURES_MAX, IDLE, Job, Share, Site, Stop},
    targets::Object,
};

/// A head under way keeps this replica from erasing keys, so it gives way. But not for good, because locks have to be extended.
const GIVE_WAY_MAX: Duration = Duration::from_secs(600);
const COMPACTION_TIMEOUT: Duration = Duration::from_secs(120);

#[derive(Default)]
pub(crate) struct Writer {
    /// Parts that the archive has confirmed, by id; none before the newest head was read.
    parts: Option<BTreeMap<String, Part>>,
    /// For parts that a head of ours has listed, the `clean` of the last such head.
    clean: BTreeMap<String, RecordSeq>,
    /// The locks of objects that wait for their deletion.
    locks: BTreeMap<Object, UnixMillis>,
    /// What the last head was of, and when it was done.
    last: Option<(State, Instant)>,
    /// Whether this replica is known to have compacted the keys of disposals that it had no part in.
    is_compacted: bool,
    /// The erasure that this replica works at, and since when.
    erasing: Option<(RecordSeq, Instant)>,
}

/// What makes a new head worth writing.
#[derive(Clone, Copy, PartialEq, Eq)]
struct State {
    records: u64,
    last_copy: u64,
    rewrites: u64,
    /// This replica holds no key that was taken out before this record.
    clean: RecordSeq,
}

/// One head under way.
struct Round<'a> {
    site: &'a Arc<Site>,
    share: Share,
    state: State,
    /// Every part is locked until then.
    least: UnixMillis,
    /// And a new lock runs until then, so that the next heads need not extend it.
    until: UnixMillis,
    known: &'a mut BTreeMap<String, Part>,
}

#[async_trait]
impl Job for Writer {
    async fn step(&mut self, site: &Arc<Site>, share: Share) -> Result<Duration, Stop> {
        let (state, row) = site.rows().and_then(|(rows, row)| Ok((self.state(site, &*rows, &row)?, row)))?;
        let waited_ms = |at: Instant| i64::try_from(at.elapsed().as_millis()).unwrap_or(i64::MAX);
        let is_due = self.last.is_none_or(|(last, at)| {
            let is_new = last != state || row.erasures.first().is_some_and(|erasure| erasure.until < site.now());
            waited_ms(at)
                >= if is_new { site.settings.every_ms } else { (site.settings.key_lock_ms / 8).min(3_600_000) }
        });
        let mut erasing = self.erasing;
        if is_due && !gives_way(site, &mut erasing) {
            let is_in_the_way = async {
                while !gives_way(site, &mut erasing) {
                    tokio::time::sleep(IDLE).await;
                }
            };
            tokio::select! {
                written = self.write(site, share, &row) => written?,
                () = is_in_the_way => {}
            }
        }
        self.erasing = erasing;
        Ok(IDLE)
    }
}

/// The first erasure that this replica has not attested.
fn pending(site: &Site, rows: &dyn Rows) -> Result<Option<RecordSeq>, Stop> {
    Ok(erasure::pending(rows, Keeper::Replica(site.host.node), 1)?.first().map(|(order, _)| *order))
}

fn gives_way(site: &Site, erasing: &mut Option<(RecordSeq, Instant)>) -> bool {
    let order = site.rows().and_then(|(rows, _)| pending(site, &*rows)).unwrap_or(None);
    *erasing =
        order.map(|order| erasing.filter(|(known, _)| *known == order).unwrap_or_else(|| (order, Instant::now())));
    erasing.is_some_and(|(_, since)| since.elapsed() < GIVE_WAY_MAX)
}

impl Writer {
    fn state(&self, site: &Site, rows: &dyn Rows, row: &ArchiveRow) -> Result<State, Stop> {
        // The tables hold a deleted key until this replica has compacted them. Nobody asks that of one that was closed as lost.
        let is_asked = erasure::LOST.read(rows, &Keeper::Replica(site.host.node))?.is_none();
        let records = tree::size(rows)?;
        let clean = if self.is_compacted && is_asked {
            pending(site, rows)?.unwrap_or(RecordSeq(records))
        } else {
            RecordSeq(0)
        };
        Ok(State { records, last_copy: row.counts.last_copy, rewrites: row.rewrites, clean })
    }

    async fn write(&mut self, site: &Arc<Site>, share: Share, before: &ArchiveRow) -> Result<(), Stop> {
        site.target.check().await?;
        if before.head.is_some() {
            site.confirm().await?;
        }
        if !self.is_compacted {
            let (metastore, applied) = (&site.host.metastore, *site.host.metastore.applied_watch().borrow());
            self.is_compacted =
                before.erasures.is_empty() || metastore.forget_through(applied, COMPACTION_TIMEOUT).await.is_ok();
        }
        // Whoever has the credentials can make a listing too long. The locks must be extended all the same.
        if self.parts.is_none() {
            let parts = newest_head(site).await.ok().flatten().map(|head| [head.tables, head.indexes].concat());
            self.parts = Some(parts.into_iter().flatten().map(|part| (part.id.clone(), part)).collect());
        }
        site.host.catalog.read().await?;
        let (rows, row) = site.rows()?;
        let rows = Arc::new(rows);
        let state = self.state(site, &**rows, &row)?;
        let (at, term) = (site.cluster_now(&**rows)?, restore::last(&**rows)?.map_or(0, |last| last.plan.next_term));
        let backup = Arc::new(site.host.catalog.backup(state.records).await?);
        let known = self.parts.get_or_insert_default();
        known.retain(|_, part| part.rewrites == state.rewrites);
        let least = site.now().plus_ms(site.settings.key_lock_ms);
        let mut round = Round { site, share, state, least, until: least.plus_ms(site.settings.key_lock_ms / 4), known };
        let (mut tables, mut indexes) = (round.tables(&backup).await?, round.indexes(&rows, &backup, term).await?);
        round.confirm([&mut tables, &mut indexes]).await?;
        if before.head.is_some() {
            site.confirm().await?;
        }
        let head = Head {
            format: FORMAT.to_owned(),
            name: site.names.head((term, state.records, site.now().0), site.host.system.draw()),
            at_unix_ms: at.0,
            records: state.records,
            genesis: hex::encode(site.host.genesis.to_bytes()),
            client_ca: site.host.client_ca.clone(),
            contents: hex::encode(backup.contents()),
            tables,
            indexes,
        };
        let mut upload = site.target.create(&head.name, round.fresh(least)).await?;
        upload.write(backup.key().seal(&serde_json::to_vec(&head).map_err(|error| broken(&error))?).into()).await?;
        upload.finish().await?;
        let first = QUEUE.scan(&**rows, &site.id, None, 1)?.pop();
        let first = first.map(|(_, item)| COPIES.read(&**rows, &(site.id, item))).transpose()?.flatten();
        let (records, last_copy, covers) = (state.records, state.last_copy, first.map_or(at, |first| first.since));
        drop((rows, backup));
        site.note(Note::Head(archive::Head { at, records, last_copy, covers, locked_until: least })).await?;
        let parts: BTreeMap<_, _> =
            head.tables.into_iter().chain(head.indexes).map(|part| (part.id.clone(), part)).collect();
        self.clean.extend(parts.values().map(|part| (part.object.name.clone(), state.clean)));
        let mut needed: BTreeSet<_> = parts.values().map(|part| part.object.name.clone()).collect();
        self.parts = Some(parts);
        needed.insert(head.name);
        self.last = Some((state, Instant::now()));
        // Its own trouble, because another voter that took over would meet the same.
        let pruned = self.prune(site, &needed, state.clean).await;
        site.report(Work::Prune, pruned.err()).await
    }

    /// Deletes what the newest head does not need, and reports the erasures that this completes.
    async fn prune(&mut self, site: &Site, needed: &BTreeSet<String>, mut clean: RecordSeq) -> Result<(), Stop> {
        // After a restore, a state that was left behind may be the better one.
        if freeze::in_force(&*site.rows()?.0)?.is_some() {
            return Ok(());
        }
        let (parts, heads) =
            (site.target.list(&site.names.parts()).await?, site.target.list(&site.names.heads()).await?);
        let listed: Vec<_> = heads.into_iter().chain(parts).map(|(object, _)| object).collect();
        let names: BTreeSet<_> = listed.iter().map(|object| &object.name).collect();
        // The listing of an empty mount point would show every key as erased.
        if !needed.iter().all(|name| names.contains(name)) {
            return Err(site.not_here().into());
        }
        self.clean.retain(|name, _| names.contains(name));
        self.locks.retain(|object, _| names.contains(&object.name));
        let mut failures = Vec::new();
        for object in listed.iter().filter(|object| !needed.contains(&object.name)) {
            match self.delete(site, object).await {
                Ok(false) if object.name.starts_with(&site.names.parts()) => {
                    clean = clean.min(
                        self.clean.get(&object.name).copied().unwrap_or_else(|| site.names.clean_of(&object.name)),
                    );
                }
                Ok(_) => {}
                Err(stop) => failures.push(stop),
            }
            if failures.len() >= FAILURES_MAX {
                break;
            }
        }
        failures.into_iter().next().map_or(Ok(()), Err)?;
        if site.rows()?.1.erasures.first().is_some_and(|erasure| erasure.last < clean) {
            site.confirm().await?;
            site.note(Note::Erased(clean)).await?;
        }
        Ok(())
    }

    /// Whether an object is deleted now. One that has vanished counts only once a listing lacks it.
    async fn delete(&mut self, site: &Site, object: &Object) -> Result<bool, Stop> {
        let until = match self.locks.get(object) {
            Some(until) if *until >= site.now() => return Ok(false),
            Some(_) | None => site.target.locked_until(object).await?,
        };
        let Some(until) = until else { return Ok(false) };
        self.locks.insert(object.clone(), until);
        Ok(until < site.now() && site.target.delete(object).await?)
    }
}

impl Round<'_> {
    /// A bucket refuses a lock that has ended, which a short one may have during a long round.
    fn fresh(&self, until: UnixMillis) -> UnixMillis {
        until.max(self.site.now().plus_ms(self.site.settings.key_lock_ms))
    }

    /// Refuses a head of which a part has gone meanwhile, and locks those again that a long round has left short.
    async fn confirm(&mut self, lists: [&mut Vec<Part>; 2]) -> Result<(), Stop> {
        let (site, mut is_whole) = (self.site, true);
        let listed = site.target.list(&site.names.parts()).await.ok().map(BTreeSet::from_iter);
        let (least, until) = (site.now().plus_ms(site.settings.key_lock_ms / 2), self.fresh(self.until));
        for list in lists {
            for part in list {
                let mut is_there =
                    listed.as_ref().is_none_or(|listed| listed.contains(&(part.object.clone(), part.size_bytes)));
                if is_there && part.locked_until_unix_ms < least.0 {
                    (is_there, part.locked_until_unix_ms) = (site.target.lock(&part.object, until).await?, until.0);
                }
                if !is_there {
                    self.known.remove(&part.id);
                    is_whole = false;
                }
            }
        }
        if is_whole { Ok(()) } else { Err(site.not_here().into()) }
    }

    async fn tables(&mut self, backup: &Arc<Backup>) -> Result<Vec<Part>, Stop> {
        let mut tables = Vec::new();
        for name in backup.parts().map(|(name, _)| name).collect::<Vec<PartName>>() {
            let backup = Arc::clone(backup);
            let fill = move |pieces: mpsc::Sender<Vec<u8>>| {
                let sent =
                    backup.send(|part| *part == name, |piece| pieces.blocking_send(piece).map_err(io::Error::other));
                Ok(sent.map_err(|error| broken(&error))?)
            };
            tables.push(self.part(hex::encode(name), fill).await?);
        }
        Ok(tables)
    }

    async fn indexes(&mut self, rows: &Arc<Snapshot>, backup: &Arc<Backup>, term: u64) -> Result<Vec<Part>, Stop> {
        let (mut indexes, mut after) = (Vec::new(), None::<Vec<u8>>);
        loop {
            let page = GROUPS.scan(&***rows, &self.site.id, after.as_deref(), limits::PAGE_ROWS_MAX)?;
            let Some((last, _)) = page.last() else { return Ok(indexes) };
            after = Some(last.clone());
            for (_, (group, changes)) in page {
                if GROUPED.scan(&***rows, &(self.site.id, group), None, 1)?.is_empty() {
                    continue;
                }
                let id = format!("index-{group}-{changes}-{term}-{}", backup.key().kek());
                let (site, rows, backup) = (Arc::clone(self.site), Arc::clone(rows), Arc::clone(backup));
                let fill = move |pieces: mpsc::Sender<Vec<u8>>| {
                    // The receiver is gone only after an error of its own.
                    let _ = pieces.blocking_send(index(&site, &rows, backup.key(), group)?);
                    Ok(())
                };
                indexes.push(self.part(id, fill).await?);
            }
        }
    }

    /// The part of this id, locked for long enough. Where the archive lacks it, `fill` sends its bytes, and may block.
    async fn part(
        &mut self,
        id: String,
        fill: impl FnOnce(mpsc::Sender<Vec<u8>>) -> Result<(), Stop> + Send + 'static,
    ) -> Result<Part, Stop> {
        let (site, until) = (self.site, self.fresh(self.until));
        if let Some(part) = self.known.get_mut(&id) {
            if part.locked_until_unix_ms < self.least.0 && site.target.lock(&part.object, until).await? {
                part.locked_until_unix_ms = until.0;
            }
            if part.locked_until_unix_ms >= self.least.0 {
                return Ok(part.clone());
            }
        }
        let mut upload = site.target.create(&site.names.part(self.state.clean, site.host.system.draw()), until).await?;
        let ((sender, mut pieces), mut hasher) = (mpsc::channel(2), blake3::Hasher::new());
        let filling = tokio::task::spawn_blocking(move || fill(sender));
        while let Some(piece) = pieces.recv().await {
            let (began, size_bytes) = (Instant::now(), piece.len());
            hasher.update(&piece);
            upload.write(Bytes::from(piece)).await?;
            site.pace(self.share, size_bytes, began).await;
        }
        filling.await.map_err(|error| broken(&error))??;
        let part = Part {
            id: id.clone(),
            rewrites: self.state.rewrites,
            object: upload.finish().await?,
            size_bytes: hasher.count(),
            blake3: hasher.finalize().to_hex().to_string(),
            locked_until_unix_ms: until.0,
        };
        self.known.insert(id, part.clone());
        Ok(part)
    }
}

/// The newest head of this archive that the key in force opens.
pub(crate) async fn newest_head(site: &Site) -> Result<Option<Head>, Stop> {
    let (key, heads) = (site.host.catalog.backup_key()?, layout::heads(&*site.target, &site.names.heads()).await?);
    for listed in &heads {
        if let Some(head) = layout::open_head(&*site.target, &key, listed).await? {
            return Ok(Some(head));
        }
    }
    Ok(None)
}

/// The encrypted index of a group: all that a script needs to recover its items.
fn index(site: &Site, rows: &Snapshot, key: &BackupKey, group: u64) -> Result<Vec<u8>, Stop> {
    // Later rows, because they have a checkpoint that covers every seal.
    let (later, mut entries) = (site.host.catalog.read_here()?, Vec::new());
    for (_, item) in GROUPED.scan(&**rows, &(site.id, group), None, limits::PAGE_ROWS_MAX)? {
        if item::ITEMS.read(&*later, &item)?.is_some() {
            let receipt = site.host.engine.receipt_now(&later, item)?;
            entries.push(entry(site, &**rows, item, &String::from_utf8_lossy(&receipt))?);
        }
    }
    Ok(key.seal(&Zeroizing::new(serde_json::to_vec(&entries).map_err(|error| broken(&error))?)))
}

fn entry(site: &Site, rows: &dyn Rows, id: ItemId, receipt: &str) -> Result<Value, Stop> {
    let original = item::sealed(rows, id).map_err(refusal_of)?.original;
    let wrapped: WrappedKey = minicbor::decode(&ITEM_KEYS.read(rows, &id)?.unwrap_or_else(|| Vec::new().into()))
        .map_err(|error| broken(&error))?;
    let key = site.host.catalog.secrets()?.ring.open(rows, id, &wrapped)?;
    let runs = upload::manifest(rows, id)?.into_iter().flat_map(|step| step.runs);
    let mut epochs: Vec<_> = runs.map(|run| (run.first.0, run.epoch.0)).collect();
    epochs.dedup_by_key(|(_, epoch)| *epoch);
    let mut extents = Vec::new();
    for extent in COPIES.read(rows, &(site.id, id))?.map(|row| row.extents).unwrap_or_default() {
        let version = PACKS.read(rows, &(site.id, extent.pack))?.map(|pack| pack.version).unwrap_or_default();
        let Object { name, version } = site.names.pack(extent.pack, &version);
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
