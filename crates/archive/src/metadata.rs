//! Writes the metadata to an archive, and keeps its newest state locked.
//!
//! States share their parts, so one bad sector would spoil them all. Every part and head is therefore written twice.

use std::{
    collections::{BTreeMap, BTreeSet},
    io,
    sync::Arc,
    time::Duration,
};

use async_trait::async_trait;
use bytes::Bytes;
use sha2::{Digest as _, Sha256};
use strongroom_custody::{
    archive::{
        self, ArchiveJob, ArchiveRow,
        copies::{COPIES, QUEUE},
        notes::ArchiveEvent,
    },
    base::cluster::COUNTERS,
    disposal::erasure::{self, ErasureSite},
};
use strongroom_engine::Snapshot;
use strongroom_ledger::tree as ledger;
use strongroom_machine::error::internal_refusal;
use strongroom_types::{RecordSeq, UnixMillis, msg, rows::Rows};
use tokio::{sync::mpsc, time::Instant};

use crate::{
    history::{HistoryId, Lineage, StatePosition},
    index,
    layout::{self, Format, HEAD_BYTES_MAX, Head},
    part::{MetadataPart, Pair, SPARE},
    prune::Pruner,
    site::{Damage, IDLE, Job, Share, Site},
    stock,
    stop::Stop,
    targets::{self, Object, wrong_state_refusal},
    tree::{self, Tree},
    voter::EncryptedMetadata,
};

/// Writing a head keeps this replica from erasing keys, so it yields to an erasure. It yields only this long, because
/// locks have to be extended.
const GIVE_WAY_MAX: Duration = Duration::from_secs(600);
/// The same limit for a head with an urgent decision. A small catalogue is compacted by then.
const URGENT_WAIT_MAX: Duration = Duration::from_secs(10);
const TOOLS: [(&str, &str); 2] = [
    ("recover.py", include_str!("../../../docs/formats/recover.py")),
    ("archive.md", include_str!("../../../docs/formats/archive.md")),
];

#[derive(Default)]
pub(crate) struct Writer {
    /// Parts that the archive has confirmed, by id. None until the newest head has been read.
    parts: Option<BTreeMap<String, MetadataPart>>,
    pruner: Pruner,
    /// Since when an urgent decision has waited.
    urgent_since: Option<Instant>,
    /// No urgent head is written before then, so that urgent heads take at most a quarter of the time.
    rests_until: Option<Instant>,
    /// The state of the last head, and when it was finished.
    last: Option<(State, Instant)>,
    /// The number of the newest copy that this writer has covered with a ledger record.
    recorded_copy: u64,
    /// When the target was last compared with the rows.
    stock_taken_at: Option<Instant>,
    /// The last head whose loss this writer has recorded.
    lost: Option<archive::Head>,
    /// Whether this replica is known to have compacted the keys of disposals that it had no part in.
    is_compacted: bool,
    /// The erasure that is pending on this replica, and since when.
    erasing: Option<(RecordSeq, Instant)>,
}

/// A change in any of these fields makes a new head worth writing.
#[derive(Clone, Copy, PartialEq, Eq)]
struct State {
    records: u64,
    last_copy: u64,
    rewrites: u64,
    /// This replica holds no key that was deleted before this record.
    clean: RecordSeq,
}

/// The writing of one head.
struct Round<'a> {
    site: &'a Arc<Site>,
    share: Share,
    state: State,
    history: &'a HistoryId,
    backup: &'a Arc<dyn EncryptedMetadata>,
    /// Every part must be locked at least until then.
    least: UnixMillis,
    /// A new lock runs until then, so that the next heads need not extend it.
    until: UnixMillis,
    known: &'a mut BTreeMap<String, MetadataPart>,
    lost: &'a mut Option<archive::Head>,
}

#[async_trait]
impl Job for Writer {
    async fn step(&mut self, site: &Arc<Site>, share: Share) -> Result<Duration, Stop> {
        let (state, row) =
            site.snapshot_and_row().and_then(|(rows, row)| Ok((self.current_state(site, &*rows, &row)?, row)))?;
        let waited_ms = |at: Instant| i64::try_from(at.elapsed().as_millis()).unwrap_or(i64::MAX);
        // Writing a head runs this check too. Between heads, nothing else would notice a rolled-back archive.
        if self.stock_taken_at.is_some_and(|at| waited_ms(at) >= 2 * site.settings.every_ms) {
            self.record_missing_objects(site, &row).await?;
        }
        let is_due = self.last.is_none_or(|(last, at)| {
            let is_new = last != state
                || row.forks.values().any(|fork| fork.is_discarded())
                || row.erasures.first().is_some_and(|erasure| erasure.until < site.now_for_locks());
            waited_ms(at)
                >= if is_new { site.settings.every_ms } else { (site.settings.key_lock_ms / 8).min(3_600_000) }
        });
        let mut erasing = self.erasing;
        let is_urgent = !row.unsent.is_empty() && !self.pruner.is_crowded && self.rests_until < Some(Instant::now());
        self.urgent_since = is_urgent.then(|| self.urgent_since.unwrap_or_else(Instant::now));
        let insists = self.urgent_since.is_some_and(|since| since.elapsed() >= URGENT_WAIT_MAX);
        if insists || ((is_due || is_urgent) && !should_wait_for_erasure(site, &mut erasing)) {
            let is_in_the_way = async {
                while insists || !should_wait_for_erasure(site, &mut erasing) {
                    tokio::time::sleep(IDLE).await;
                }
            };
            let began = Instant::now();
            tokio::select! {
                written = self.write_state_and_prune(site, share, &row) => {
                    written?;
                    self.rests_until = is_urgent.then(|| began + began.elapsed() * 4);
                }
                () = is_in_the_way => {}
            }
        }
        self.erasing = erasing;
        Ok(IDLE)
    }
}

/// The first erasure that this replica has not attested.
fn first_unattested_erasure(site: &Site, rows: &dyn Rows) -> Result<Option<RecordSeq>, Stop> {
    Ok(erasure::pending_orders_of_site(rows, ErasureSite::Replica(site.host.node), 1)?.first().map(|(order, _)| *order))
}

fn should_wait_for_erasure(site: &Site, erasing: &mut Option<(RecordSeq, Instant)>) -> bool {
    let order = site.snapshot_and_row().and_then(|(rows, _)| first_unattested_erasure(site, &*rows)).unwrap_or(None);
    *erasing =
        order.map(|order| erasing.filter(|(known, _)| *known == order).unwrap_or_else(|| (order, Instant::now())));
    erasing.is_some_and(|(_, since)| since.elapsed() < GIVE_WAY_MAX)
}

impl Writer {
    fn current_state(&self, site: &Site, rows: &dyn Rows, row: &ArchiveRow) -> Result<State, Stop> {
        // The tables hold a deleted key until this replica has compacted them. A replica that was closed as lost is
        // never asked to.
        let is_asked = erasure::LOST.read(rows, &ErasureSite::Replica(site.host.node))?.is_none();
        let records = ledger::size(rows)?;
        let clean = if self.is_compacted && is_asked {
            erasure::purged::first_record_with_unpurged_keys(rows, site.host.node)?.unwrap_or(RecordSeq(records))
        } else {
            RecordSeq(0)
        };
        Ok(State { records, last_copy: row.counts.last_copy, rewrites: row.rewrites, clean })
    }

    /// If the target lacks the newest state, records that and forgets the written parts, so that a new state is due.
    async fn record_missing_objects(&mut self, site: &Site, row: &ArchiveRow) -> Result<(), Stop> {
        match stock::check_head_and_report_missing_packs(site, row).await {
            Ok(true) => {}
            Ok(false) => {
                record_metadata_loss(site, &mut self.lost).await?;
                (self.parts, self.last) = (None, None);
            }
            // Anybody with the credentials can make a listing too long. The locks must be extended regardless.
            Err(Stop(refusal)) if refusal == targets::listing_too_long_refusal() => {}
            Err(stop) => return Err(stop),
        }
        self.stock_taken_at = Some(Instant::now());
        Ok(())
    }

    async fn write_state_and_prune(&mut self, site: &Arc<Site>, share: Share, before: &ArchiveRow) -> Result<(), Stop> {
        site.target.check().await?;
        self.record_missing_objects(site, before).await?;
        self.is_compacted = self.is_compacted || before.erasures.is_empty() || site.host.voter.compact().await;
        if self.parts.is_none() {
            let newest = match read_newest_full_head(site).await {
                Err(Stop(refusal)) if refusal == targets::listing_too_long_refusal() => None,
                newest => newest?,
            };
            // If our ledger does not continue the newest head's, a new head would hide the one that shows this.
            let rows = site.host.catalog.read().await?;
            if let Some(head) = newest.as_ref().filter(|head| !head.is_ledger_prefix_of(&*rows)) {
                return Err(wrong_state_refusal(
                    msg!("archive-ahead-of-cluster", records = head.records),
                    msg!("hint-archive-ahead"),
                )
                .into());
            }
            self.parts =
                Some(newest.iter().flat_map(Head::parts).map(|part| (part.id.clone(), part.clone())).collect());
        }
        site.host.catalog.read().await?;
        // A state without these copies must have fewer records than this head, or its restore would prune this head.
        let (copied, claimed) = site
            .snapshot_and_row()
            .map(|(_, row)| (row.counts.last_copy, row.head.map_or(0, |head| head.last_copy)))?;
        if copied > claimed.max(self.recorded_copy) {
            site.commit_event(ArchiveEvent::Copied(copied - claimed)).await?;
            self.recorded_copy = copied;
        }
        let (rows, mut row) = site.snapshot_and_row()?;
        row.counts.last_copy = copied;
        let rows = Arc::new(rows);
        let state = self.current_state(site, &**rows, &row)?;
        let at = site.cluster_now(&**rows)?;
        let lineage = Lineage::read(&**rows)?;
        let backup = site.host.voter.tables(state.records).await?;
        let history = lineage.own_history();
        let known = self.parts.get_or_insert_default();
        let lost = &mut self.lost;
        forget_damaged_parts(site, known, state.rewrites);
        let least = site.now_for_locks().plus_ms(site.settings.key_lock_ms);
        let until = least.plus_ms(site.settings.key_lock_ms / 4);
        let mut round = Round { site, share, state, history: &history, backup: &backup, least, until, known, lost };
        let mut head = Head {
            format: Format::Tree,
            name: String::new(),
            at_unix_ms: at.0,
            records: state.records,
            genesis: hex::encode(site.host.genesis.to_bytes()),
            client_ca: site.host.client_ca.clone(),
            contents: hex::encode(backup.contents()),
            tables: Vec::new(),
            indexes: Vec::new(),
            spares: Vec::new(),
            lineage,
            root: Some(hex::encode(ledger::head(&**rows)?.root.as_bytes())),
            items: Some(COUNTERS.read(&**rows, &())?.unwrap_or_default().items),
            tree: None,
            lists: Vec::new(),
            tables_unlisted: None,
        };
        round.write_parts_for_head(&mut head, &rows, &row).await?;
        if before.head.is_some() {
            site.require_archive_present().await?;
        }
        let mut needed: BTreeSet<_> = head.parts().map(|part| part.object.name.clone()).collect();
        let position = StatePosition { history: history.clone(), records: state.records, at: site.now_for_locks() };
        for _ in 0..2 {
            head.name = site.names.head_name(&position, site.host.system.random_bytes());
            let sealed = head.encrypt_for_storage(backup.key(), HEAD_BYTES_MAX)?;
            site.target.put(&head.name, sealed.into(), round.fresh_lock_end(least)).await?;
            needed.insert(head.name.clone());
        }
        let first = QUEUE.scan(&**rows, &site.id, None, 1)?.pop();
        let first = first.map(|(_, item)| COPIES.read(&**rows, &(site.id, item))).transpose()?.flatten();
        let records = state.records;
        let last_copy = state.last_copy;
        let covers = first.map_or(at, |first| first.since);
        drop((rows, backup));
        site.commit_event(ArchiveEvent::Head(archive::Head { at, records, last_copy, covers, locked_until: least }))
            .await?;
        self.parts = Some(head.parts().map(|part| (part.id.clone(), part.clone())).collect());
        (self.last, self.urgent_since) = (Some((state, Instant::now())), None);
        // Pruning reports its failures separately, because another voter that took over would meet them too.
        let pruned = self.pruner.prune(site, &needed, (&history, state.clean)).await;
        site.report_or_clear_trouble(ArchiveJob::Prune, pruned.and(store_recovery_tools(site).await).err()).await
    }
}

/// The locked parts that have vanished, also those that the next head will not need. Only names count, because a bucket
/// that was copied has other versions.
fn vanished_parts(
    listed: &BTreeSet<(Object, u64)>,
    known: &BTreeMap<String, MetadataPart>,
    now: UnixMillis,
) -> BTreeSet<Object> {
    let names: BTreeSet<_> = listed.iter().map(|(object, _)| &object.name).collect();
    let is_gone = |part: &&MetadataPart| part.locked_until_unix_ms > now.0 && !names.contains(&part.object.name);
    known.values().filter(is_gone).map(|part| part.object.clone()).collect()
}

/// Records that metadata has vanished. That is done once for each head, however often its replacement fails.
async fn record_metadata_loss(site: &Site, recorded: &mut Option<archive::Head>) -> Result<(), Stop> {
    let head = site.snapshot_and_row()?.1.head;
    if head != *recorded {
        site.require_archive_present().await?;
        site.commit_event(ArchiveEvent::MetadataDamaged).await?;
        *recorded = head;
    }
    Ok(())
}

/// After a report of damage, forgets the parts that have to be written again: all, unless this node found the damage and
/// so knows which.
fn forget_damaged_parts(site: &Site, known: &mut BTreeMap<String, MetadataPart>, rewrites: u64) {
    if let Some(damage) = site.lock_damage().as_ref().filter(|damage| damage.rewrites == rewrites) {
        for part in known.values_mut() {
            if part.rewrites + 1 == rewrites && !damage.objects.contains(&part.object) {
                part.rewrites = rewrites;
            }
        }
    }
    known.retain(|_, part| part.rewrites == rewrites);
}

/// Keeps the recovery script and the format description in the archive, so that it can be read without this program.
async fn store_recovery_tools(site: &Site) -> Result<(), Stop> {
    let until = site.now_for_locks().plus_ms(site.settings.key_lock_ms);
    for (name, text) in TOOLS {
        let start = format!("tools/{}-", hex::encode(&Sha256::digest(text)[..8]));
        let mut good = None;
        for (object, size_bytes) in site.target.list(&start).await? {
            if good.is_none() && object.name.ends_with(name) && size_bytes == text.len() as u64 {
                good = match site.target.read(&object, 0, text.len()).await {
                    Err(refusal) if targets::is_permanent_error(&refusal) => None,
                    read => read?.filter(|bytes| bytes == text.as_bytes()).map(|_| object),
                };
            }
        }
        match good {
            Some(object) => drop(site.target.lock(&object, until).await?),
            None => {
                site.require_archive_present().await?;
                site.target
                    .put(
                        &format!("{start}{}-{name}", hex::encode(site.host.system.random_bytes::<2>())),
                        text.into(),
                        until,
                    )
                    .await?;
            }
        }
    }
    Ok(())
}

#[async_trait]
impl tree::Store for Round<'_> {
    async fn list(&mut self, text: Vec<u8>) -> Result<Pair, Stop> {
        let id = format!("list-{}-{}", &blake3::hash(&text).to_hex()[..32], self.backup.key().kek_id());
        let backup = Arc::clone(self.backup);
        let fill = single_piece_sender(move || Ok(backup.key().encrypt(&text)));
        Ok([self.put_or_relock_part(id.clone(), fill.clone()).await?, self.put_or_relock_part(id + SPARE, fill).await?])
    }
}

fn single_piece_sender(
    make: impl FnOnce() -> Result<Vec<u8>, Stop> + Clone,
) -> impl FnOnce(mpsc::Sender<Vec<u8>>) -> Result<(), Stop> + Clone {
    move |pieces| {
        // The receiver is gone only after an error of its own.
        let _ = pieces.blocking_send(make()?);
        Ok(())
    }
}

impl Round<'_> {
    /// Gives a head its parts, and writes those that the archive lacks.
    async fn write_parts_for_head(
        &mut self,
        head: &mut Head,
        rows: &Arc<Snapshot>,
        row: &ArchiveRow,
    ) -> Result<(), Stop> {
        let wanted = index::list_for_state(&***rows, row)?;
        let tables = self.put_table_parts("").await?;
        let indexes = self.put_index_parts(rows, &wanted, "").await?;
        let pairs = |parts: Vec<MetadataPart>, spares: Vec<MetadataPart>| {
            parts.into_iter().zip(spares).map(Pair::from).collect()
        };
        let mut tables: Vec<Pair> = pairs(tables, self.put_table_parts(SPARE).await?);
        let mut indexes: Vec<Pair> = pairs(indexes, self.put_index_parts(rows, &wanted, SPARE).await?);
        // By age, because new tables are replaced soonest, and so change few lists.
        tables.sort_by_cached_key(|[part, _]| {
            self.site.names.parse_keys_erased_before_seq(self.history, &part.object.name)
        });
        head.tree = Some(Tree {
            rewrites: self.state.rewrites,
            tables: tree::write_lists(self, &mut tables, &mut head.lists).await?,
            indexes: tree::write_lists(self, &mut indexes, &mut head.lists).await?,
        });
        head.set_parts(tables, indexes);
        self.check_and_relock_parts([&mut head.tables, &mut head.indexes, &mut head.spares, &mut head.lists]).await
    }

    /// Moves `until` forward if needed: a bucket refuses a lock in the past, and a short one can expire mid-round.
    fn fresh_lock_end(&self, until: UnixMillis) -> UnixMillis {
        until.max(self.site.now_for_locks().plus_ms(self.site.settings.key_lock_ms))
    }

    /// Fails if a part of the head has vanished meanwhile, and extends the locks that a long round has run down.
    async fn check_and_relock_parts(&mut self, lists: [&mut Vec<MetadataPart>; 4]) -> Result<(), Stop> {
        let site = self.site;
        let mut is_whole = true;
        let listed = site.target.list(&site.names.parts_prefix()).await.ok().map(BTreeSet::from_iter);
        let objects =
            listed.as_ref().map(|listed| vanished_parts(listed, self.known, site.now_for_locks())).unwrap_or_default();
        if !objects.is_empty() {
            let row = site.snapshot_and_row()?.1;
            if row.head != *self.lost {
                // Otherwise every part would be written again.
                *site.lock_damage() = Some(Damage { rewrites: row.rewrites + 1, objects });
            }
            record_metadata_loss(site, self.lost).await?;
        }
        let least = site.now_for_locks().plus_ms(site.settings.key_lock_ms / 2);
        let until = self.fresh_lock_end(self.until);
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
        if is_whole { Ok(()) } else { Err(site.archive_absent_refusal().into()) }
    }

    async fn put_table_parts(&mut self, copy: &str) -> Result<Vec<MetadataPart>, Stop> {
        let mut tables = Vec::new();
        for name in self.backup.names() {
            let backup = Arc::clone(self.backup);
            let fill = move |pieces: mpsc::Sender<Vec<u8>>| {
                let sent = backup.send(name, &mut |piece| pieces.blocking_send(piece).map_err(io::Error::other));
                Ok(sent.map_err(internal_refusal)?)
            };
            tables.push(self.put_or_relock_part(hex::encode(name) + copy, fill).await?);
        }
        Ok(tables)
    }

    async fn put_index_parts(
        &mut self,
        rows: &Arc<Snapshot>,
        wanted: &[index::Index],
        copy: &str,
    ) -> Result<Vec<MetadataPart>, Stop> {
        let mut indexes = Vec::new();
        for index in wanted {
            // The id names no format, so that an upgrade keeps the indexes that are there.
            let id = format!("index-{}-{}-{}{copy}", index.name, self.history.term, self.backup.key().kek_id());
            let site = Arc::clone(self.site);
            let rows = Arc::clone(rows);
            let backup = Arc::clone(self.backup);
            let index = index.clone();
            indexes.push(
                self.put_or_relock_part(
                    id,
                    single_piece_sender(move || index.build_encrypted(&site, &rows, backup.key())),
                )
                .await?,
            );
        }
        Ok(indexes)
    }

    /// Returns the part with this id, locked for long enough. If the archive lacks it, `fill` sends its bytes, and may
    /// block.
    async fn put_or_relock_part(
        &mut self,
        id: String,
        fill: impl FnOnce(mpsc::Sender<Vec<u8>>) -> Result<(), Stop> + Send + 'static,
    ) -> Result<MetadataPart, Stop> {
        let site = self.site;
        let until = self.fresh_lock_end(self.until);
        if let Some(part) = self.known.get_mut(&id) {
            if part.locked_until_unix_ms < self.least.0 && site.target.lock(&part.object, until).await? {
                part.locked_until_unix_ms = until.0;
            }
            if part.locked_until_unix_ms >= self.least.0 {
                return Ok(part.clone());
            }
        }
        let _memory = site.charge_memory_budget(1);
        let mut upload = site
            .target
            .create(&site.names.part_name(self.history, self.state.clean, site.host.system.random_bytes()), until)
            .await?;
        let (sender, mut pieces) = mpsc::channel(2);
        let mut hasher = blake3::Hasher::new();
        let filling = tokio::task::spawn_blocking(move || fill(sender));
        while let Some(piece) = pieces.recv().await {
            let began = Instant::now();
            let size_bytes = piece.len();
            hasher.update(&piece);
            upload.write(Bytes::from(piece)).await?;
            site.throttle(self.share, size_bytes, began).await;
        }
        filling.await.map_err(internal_refusal)??;
        let part = MetadataPart {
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

/// [`read_newest_head`], with all that its lists name.
pub(crate) async fn read_newest_full_head(site: &Site) -> Result<Option<Head>, Stop> {
    let Some(mut head) = read_newest_head(site).await? else { return Ok(None) };
    layout::load_parts_into_head(&*site.target, &site.host.voter.backup_key()?, &mut head).await?;
    Ok(Some(head))
}

/// The newest head of this cluster's own history that the key in force decrypts. Its lists are not read.
pub(crate) async fn read_newest_head(site: &Site) -> Result<Option<Head>, Stop> {
    let key = site.host.voter.backup_key()?;
    let own = Lineage::read(&*site.snapshot_and_row()?.0)?.own_history();
    let mut heads = layout::list_heads(&*site.target, &site.names.heads_prefix()).await?;
    heads.retain(|(name, _)| own.matches(&name.position.history));
    let mut failures = Vec::new();
    for (_, listed) in &heads {
        match layout::open_without_lists(&*site.target, &key, listed, HEAD_BYTES_MAX).await {
            Ok(Some(head)) => return Ok(Some(head)),
            Ok(None) => {}
            // Anybody with the credentials can write such an object, and it must not hide the heads behind it.
            Err(refusal) if listed.1 > HEAD_BYTES_MAX as u64 => {
                tracing::warn!(error = %refusal, "a head of an archive is passed over");
            }
            Err(refusal) => failures.push(refusal),
        }
        // Each state has two heads, so stop after two failures.
        if failures.len() > 1 {
            break;
        }
    }
    // Heads in cold storage must not keep a new one from being written.
    failures
        .pop()
        .filter(|refusal| !targets::is_permanent_error(refusal))
        .map_or(Ok(None), |refusal| Err(refusal.into()))
}
