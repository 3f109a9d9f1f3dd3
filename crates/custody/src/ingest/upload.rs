//! From the first byte to the seal: opening, resuming, committing progress, sealing, expiring.
//!
//! Only the newest stream of an upload (its epoch) can commit; the seal puts the item, its retention and its record
//! into one entry, and from there on the original is immutable.

mod checks;
mod row;

use std::collections::BTreeSet;

use minicbor::bytes::ByteVec;
use strongroom_profile::act::Act;
use strongroom_types::{
    ChunkIndex, Cite, EraseList, EraseTarget, ItemId, Reason, RecordSeq, Refusal, Rule, UnixMillis, UploadEpoch,
    VolumeId, limits, msg,
    rows::{Key, RowError, Rows, Table},
};

use crate::{
    base::{
        clock,
        cluster::update_counters,
        record::{Fact, Facts},
        scan,
        step::Stop,
        stored_key,
    },
    disposal::erasure,
    field::{owner, strays},
    ingest::{
        returned,
        seal::seal_item,
        statement,
        upload::checks::{
            check_chunk_runs, check_may_continue, check_may_open, check_progress_step, check_repeated_seal,
            check_sender, check_size_and_digests, find_item_with_same_recording, out_of_order_refusal,
            superseded_refusal, with_registered_names,
        },
    },
    item::{
        ITEM_KEYS, ITEMS,
        loss::{COPIES, LOSSES},
        manifest::{self, CommittedChunks, MANIFEST, ManifestRun},
        quota, read_sealed,
        tombstone::{self, Tombstone},
    },
    registers::decision::Decision,
};

pub(super) use checks::check_description;
pub use checks::{check_quota, check_rights_over_upload, read_upload_if_stream_owns, resolve_description_names};

pub use row::{CommitProgress, ExpireUploads, OpenUpload, ResumeUpload, Seal, SealOriginal, UploadRow};

pub const UPLOADS: Table<ItemId, UploadRow> = Table::new(6, "uploads");

/// Uploads that were open when the cluster was restored, with the restore's record. Such an upload may have been sealed
/// and acknowledged after the backup was made. Its shards may be the only copy, so the upload never times out.
pub const UPLOADS_KEPT: Table<ItemId, RecordSeq> = Table::new(202, "uploads_kept");

/// Epochs that a restore skips for each lost history. Streams after the backup may have used epochs that the restored
/// rows do not show. An epoch is part of the nonce, so giving one out again would reuse a nonce with the same key.
const EPOCHS_LEFT_OUT: u32 = 1 << 16;

/// Open uploads by the instant of their last progress.
pub const UPLOADS_BY_PROGRESS: Table<(UnixMillis, ItemId), ()> = Table::new(19, "uploads_by_progress");

/// The result of an upload that repeats an item stays this long, for callers who did not get the answer.
const REPEATED_MS: i64 = 3600 * 1000;

/// Opens an upload. Its epoch 0 belongs to the first stream at the node that took the call.
pub(crate) fn open(decision: &mut Decision<'_>, command: &OpenUpload) -> Result<ItemId, Stop> {
    let station = decision.authorize(Act::UploadOpen)?;
    let command = &with_registered_names(decision, &station, command)?;
    check_may_open(decision, &station, command)?;
    let now = clock::read(decision.rows)?.t;
    let row = UploadRow {
        description: command.description.clone(),
        opened_by: station.id,
        epoch: UploadEpoch(0),
        gateway: command.gateway,
        chunks: ChunkIndex(0),
        committed_bytes: 0,
        sha256_midstate: ByteVec::from(Vec::new()),
        progress_at: now,
        end: None,
        repeats: None,
        recovers: command.recovers,
    };
    ITEM_KEYS.write(decision.rows, &command.item, &command.wrapped_key);
    write_upload(decision.rows, command.item, &row);
    update_counters(decision.rows, |counters| counters.uploads += 1)?;
    let facts = facts!(..stream_facts(&row), Device = &row.description.device);
    decision.append_record(Act::UploadOpen, Rule::C1, vec![command.item], facts);
    Ok(command.item)
}

/// Gives the upload to a new stream; every older stream is cut off.
pub(crate) fn resume(decision: &mut Decision<'_>, command: &ResumeUpload) -> Result<UploadEpoch, Stop> {
    let station = decision.authorize(Act::UploadResume)?;
    let mut row = read_upload(decision.rows, command.item)?;
    check_may_continue(&*decision.rows, &station, &row)?;
    check_quota(&*decision.rows, &row, decision.wall)?;
    // List the debris before raising the epoch, or the erase order would name the new stream's shards.
    let debris = superseded_shards_erase_list(command.item, &row);
    row.epoch = UploadEpoch(row.epoch.0.checked_add(1).ok_or_else(|| Refusal::invalid(msg!("upload-resume-limit")))?);
    row.gateway = command.gateway;
    UPLOADS.write(decision.rows, &command.item, &row);
    let mut facts = facts!(..stream_facts(&row), SizeBytes = row.committed_bytes);
    facts.extend(erasure::erase_list_commitment_facts(decision, Fact::EraseRoot, &debris)?);
    let seq = decision.next_seq();
    erasure::write_erase_order(decision.rows, seq, None, debris)?;
    decision.append_record(Act::UploadResume, Rule::C1, vec![command.item], facts);
    Ok(row.epoch)
}

/// Commits chunks that are durable. Called by the gateway, which is a node of the cluster. It leaves no record: what
/// arrived is recorded whole by the seal, or by the expiry.
pub(crate) fn commit_progress(decision: &mut Decision<'_>, command: &CommitProgress) -> Result<u64, Stop> {
    let gateway = decision.require_calling_node()?;
    let mut row = read_upload(decision.rows, command.item)?;
    // A superseded stream must not commit: `resume` has ordered its uncommitted shards erased.
    if row.epoch != command.epoch || row.gateway != gateway {
        return Err(superseded_refusal(command.item).into());
    }
    if row.chunks != command.first || row.end.is_some() {
        return Err(out_of_order_refusal(command, &row).into());
    }
    check_progress_step(command, &row)?;
    if let Some(read) = command.completed.clone() {
        row.description.fill_from_file(*read);
        check_description(&row.description)?;
    }
    // The last step is exempt: its shards are on the disks already and no more follow, so refusing would save no space.
    if command.end.is_none() {
        check_quota(&*decision.rows, &row, decision.wall)?;
    }
    if row.recovers.is_none() {
        quota::add_to_daily_bytes(decision, (&row.opened_by, &row.description), command.bytes)?;
    }
    // The index is keyed by `progress_at`, so the old entry must go before that time changes.
    remove_from_progress_index(decision.rows, command.item, &row);
    row.chunks = ChunkIndex(row.chunks.0 + command.step.chunk_count());
    row.committed_bytes += command.bytes;
    row.sha256_midstate = command.sha256_midstate.clone();
    row.end = command.end;
    row.progress_at = clock::read(decision.rows)?.t;
    manifest::write_step(decision.rows, command.item, command.first, &command.step);
    write_upload(decision.rows, command.item, &row);
    Ok(row.committed_bytes)
}

/// The item, with the record and time of its seal; or the refusal of bytes that were removed as a state secret. That
/// refusal is an answer and not a `Stop`, because a `Stop` would also undo the upload's expiry and its erase order.
pub(crate) type Sealing = Result<(ItemId, RecordSeq, UnixMillis), Refusal>;

/// Seals a received upload.
pub(crate) fn seal(decision: &mut Decision<'_>, command: &Seal) -> Result<Sealing, Stop> {
    let station = decision.authorize(Act::ItemSeal)?;
    // Look for the item first: a seal removes the upload's row, so a repeated seal would find no upload.
    if let Some(item) = ITEMS.read(decision.rows, &command.item)? {
        check_sender(&*decision.rows, &station, &item.description)?;
        return Ok(Ok(check_repeated_seal(command, &item)?));
    }
    if let Some(tombstone) = tombstone::read_tombstone(&*decision.rows, command.item)? {
        return Err(tombstone.refusal(command.item).into());
    }
    let mut row = read_upload(decision.rows, command.item)?;
    check_may_continue(&*decision.rows, &station, &row)?;
    row.description.device = strays::resolve_device(&*decision.rows, &row.description.device)?;
    // The camera may have been registered or docked since the upload began.
    if let Some(unit) = owner::unit_of_new_original(&*decision.rows, &row.description, &station.id, decision.wall)? {
        row.description.unit = unit;
        check_sender(&*decision.rows, &station, &row.description)?;
    }
    let end = row.end.ok_or_else(|| {
        Refusal::new(
            Reason::WrongState,
            Cite::NONE,
            msg!("upload-incomplete", item = command.item, committed_bytes = row.committed_bytes),
            msg!("hint-finish-upload-then-seal"),
        )
    })?;
    // Compare the digests before looking for a duplicate, so that no seal is confirmed for bytes damaged in transit.
    check_size_and_digests(command, &end)?;
    let before = find_item_with_same_recording(&*decision.rows, (&row.description, row.recovers), &end)?;
    if let Some(before) = row.repeats.or(before) {
        return mark_upload_as_duplicate(decision, command.item, row, before).map(Ok);
    }
    if let Some(refusal) = returned::refuse_returned_secret_and_record(decision, (&row.description, &end), &station.id)?
    {
        return expire_duplicate_upload(decision, command.item, &row).map(|()| Err(refusal));
    }
    let answer = seal_item(decision, command.item, row.description.clone(), end, &station)?;
    UPLOADS.remove(decision.rows, &command.item);
    UPLOADS_KEPT.remove(decision.rows, &command.item);
    remove_from_progress_index(decision.rows, command.item, &row);
    update_counters(decision.rows, |counters| counters.uploads -= 1)?;
    Ok(Ok(answer))
}

/// Answers a duplicate upload with the existing item. The upload is a second copy of the footage, so its progress is
/// backdated to make it expire after `REPEATED_MS`.
fn mark_upload_as_duplicate(
    decision: &mut Decision<'_>,
    upload: ItemId,
    mut row: UploadRow,
    before: ItemId,
) -> Result<(ItemId, RecordSeq, UnixMillis), Stop> {
    let item = read_sealed(&*decision.rows, before)?;
    if row.repeats.is_none() {
        if row.recovers.is_none() {
            statement::record_repeated_upload(decision, (before, item.clone()), &row.description, &row.opened_by)?;
        }
        if ITEM_KEYS.read(&*decision.rows, &upload)?.is_some() {
            COPIES.write(decision.rows, &before, &(before, upload));
        }
        remove_from_progress_index(decision.rows, upload, &row);
        row.repeats = Some(before);
        row.progress_at = clock::read(&*decision.rows)?.t.plus_ms(REPEATED_MS - limits::UPLOAD_EXPIRY_MS);
        write_upload(decision.rows, upload, &row);
    }
    Ok((before, item.seq, item.sealed_at))
}

/// Opens, fills and seals a small original in one entry.
pub(crate) fn upload_and_seal_small_original(
    decision: &mut Decision<'_>,
    command: &SealOriginal,
) -> Result<Sealing, Stop> {
    let station = decision.authorize(Act::ItemSeal)?;
    let command = &SealOriginal { open: with_registered_names(decision, &station, &command.open)?, ..command.clone() };
    let item = command.open.item;
    check_may_open(decision, &station, &command.open)?;
    // A node sends a draft without its shards to have a refusal recorded. If the cause has just ended, the node stores
    // the file and tries again, and the ledger must not say that it was too large.
    let is_small = (1..=limits::SMALL_ORIGINAL_BYTES_MAX as u64).contains(&command.end.size_bytes);
    if is_small && command.step.chunk_count() == 0 {
        refuse!(Overloaded, Rule::C1, msg!("upload-single-call-too-large"), strongroom_types::Message::none());
    }
    if command.end.size_bytes > limits::SMALL_ORIGINAL_BYTES_MAX as u64
        || command.step.chunk_count() != u64::from(command.end.size_bytes > 0)
    {
        return Err(Refusal::invalid(msg!("upload-single-call-too-large")).into());
    }
    check_chunk_runs(&command.step, ChunkIndex(0), UploadEpoch(0))?;
    if command.open.recovers.is_none() {
        quota::add_to_daily_bytes(decision, (&station.id, &command.open.description), command.end.size_bytes)?;
    }
    // The chunk is on the disks already. If no new item results, an upload stands in, whose expiry erases the shards.
    let as_upload = |decision: &mut Decision<'_>| -> Result<UploadRow, RowError> {
        update_counters(decision.rows, |counters| counters.uploads += 1)?;
        Ok(UploadRow {
            description: command.open.description.clone(),
            opened_by: station.id.clone(),
            epoch: UploadEpoch(0),
            gateway: command.open.gateway,
            chunks: ChunkIndex(command.step.chunk_count()),
            committed_bytes: command.end.size_bytes,
            sha256_midstate: Vec::new().into(),
            progress_at: clock::read(&*decision.rows)?.t,
            end: Some(command.end),
            repeats: None,
            recovers: command.open.recovers,
        })
    };
    if let Some(before) = find_item_with_same_recording(
        &*decision.rows,
        (&command.open.description, command.open.recovers),
        &command.end,
    )? {
        if command.open.recovers.is_some() {
            // The item is recovered out of this copy.
            ITEM_KEYS.write(decision.rows, &item, &command.open.wrapped_key);
            manifest::write_step(decision.rows, item, ChunkIndex(0), &command.step);
        }
        let row = as_upload(decision)?;
        return mark_upload_as_duplicate(decision, item, row, before).map(Ok);
    }
    if let Some(refusal) =
        returned::refuse_returned_secret_and_record(decision, (&command.open.description, &command.end), &station.id)?
    {
        let row = as_upload(decision)?;
        return expire_upload(decision, item, &row).map(|()| Err(refusal));
    }
    ITEM_KEYS.write(decision.rows, &item, &command.open.wrapped_key);
    manifest::write_step(decision.rows, item, ChunkIndex(0), &command.step);
    seal_item(decision, item, command.open.description.clone(), command.end, &station).map(Ok)
}

/// Expires uploads whose last progress is older than the limit, by the compliance clock. Each expiry's record permits
/// the disks to erase the upload's shards. The key is removed at once, and the id is never used again.
pub(crate) fn expire_idle_uploads(decision: &mut Decision<'_>, command: &ExpireUploads) -> Result<u32, Stop> {
    decision.require_calling_node()?;
    let now = clock::read(decision.rows)?.t;
    let limit = usize::try_from(command.limit).unwrap_or(usize::MAX).min(limits::PAGE_ROWS_MAX);
    let mut expired = 0;
    for (key, ()) in UPLOADS_BY_PROGRESS.scan(decision.rows, &(), None, limit)? {
        let item = ItemId::try_from(&key[8..])
            .map_err(|error| RowError::Corrupt { table: UPLOADS_BY_PROGRESS.name, detail: error.to_string() })?;
        let row = read_upload(decision.rows, item)?;
        if now.ms_since(row.progress_at) < limits::UPLOAD_EXPIRY_MS {
            break;
        }
        // Remove the index entry even for a kept upload, or kept uploads would fill every later scan.
        remove_from_progress_index(decision.rows, item, &row);
        if UPLOADS_KEPT.read(&*decision.rows, &item)?.is_some() {
            continue;
        }
        if is_copy_of_lost_item(&*decision.rows, item, &row)? {
            // This upload may be the only copy of the lost item, so its expiry is put off.
            let progress_at = now.plus_ms(REPEATED_MS - limits::UPLOAD_EXPIRY_MS);
            write_upload(decision.rows, item, &UploadRow { progress_at, ..row });
            continue;
        }
        expire_upload(decision, item, &row)?;
        expired += 1;
    }
    Ok(expired)
}

fn is_copy_of_lost_item(rows: &dyn Rows, upload: ItemId, row: &UploadRow) -> Result<bool, RowError> {
    let Some(item) = row.repeats else { return Ok(false) };
    Ok(COPIES.read(rows, &item)? == Some((item, upload)) && LOSSES.read(rows, &item)?.is_some())
}

/// After a restore, exempts every open upload from timing out: see [`UPLOADS_KEPT`]. The uploads can be resumed.
pub(crate) fn exempt_all_open_uploads_from_expiry(
    rows: &mut dyn Rows,
    seq: RecordSeq,
    lost_histories: u8,
) -> Result<u64, Stop> {
    let mut kept = 0;
    let mut after = None::<Vec<u8>>;
    loop {
        let page = UPLOADS.scan(rows, &(), after.as_deref(), limits::PAGE_ROWS_MAX)?;
        let Some((last, _)) = page.last() else { return Ok(kept) };
        after = Some(last.clone());
        for (key, mut row) in page {
            let item = ItemId::try_from(key.as_slice())
                .map_err(|error| RowError::Corrupt { table: UPLOADS.name, detail: error.to_string() })?;
            row.epoch = UploadEpoch(row.epoch.0.saturating_add(EPOCHS_LEFT_OUT * u32::from(lost_histories)));
            UPLOADS.write(rows, &item, &row);
            UPLOADS_KEPT.write(rows, &item, &seq);
            kept += 1;
        }
    }
}

/// Expires an upload that is a copy of an item, even if a restore has kept the upload. The copy has its own key, so
/// erasing the item's key would leave the copy readable.
pub(crate) fn expire_duplicate_upload(decision: &mut Decision<'_>, copy: ItemId, row: &UploadRow) -> Result<(), Stop> {
    remove_from_progress_index(decision.rows, copy, row);
    UPLOADS_KEPT.remove(decision.rows, &copy);
    expire_upload(decision, copy, row)
}

/// Expires the open uploads that are copies of items which this command has removed. Each upload has its own key, so
/// the footage would otherwise survive its disposal.
pub(crate) fn expire_copies_of_gone_items(decision: &mut Decision<'_>) -> Result<(), Stop> {
    if decision.gone.is_empty() {
        return Ok(());
    }
    let mut after = None::<Vec<u8>>;
    loop {
        let page = UPLOADS.scan(&*decision.rows, &(), after.as_deref(), limits::PAGE_ROWS_MAX)?;
        let Some((last, _)) = page.last() else { return Ok(()) };
        after = Some(last.clone());
        for (key, row) in page {
            let id = stored_key::parse_trailing_item_id(UPLOADS.name, &key)?;
            let is_of_gone = match row.repeats.or(row.recovers) {
                Some(item) => ITEMS.read(&*decision.rows, &item)?.is_none(),
                None => holds_bytes_of_gone_item(decision, id, &row)?,
            };
            if is_of_gone {
                expire_duplicate_upload(decision, id, &row)?;
            }
        }
    }
}

/// Whether an upload holds the bytes of an item that this command has removed. A complete upload is matched by its
/// digest, and an unfinished one by its first chunk. File names would not do: a camera reuses them after a clock reset.
fn holds_bytes_of_gone_item(decision: &Decision<'_>, id: ItemId, row: &UploadRow) -> Result<bool, RowError> {
    if let Some(end) = row.end {
        return Ok(decision.gone.values().any(|(_, blake3)| *blake3 == end.blake3));
    }
    let first_value = |item: ItemId| {
        let step = MANIFEST.read(&*decision.rows, &(item, ChunkIndex(0)))?;
        Ok::<_, RowError>(step.and_then(|step| Some(step.runs.first()?.chunks.first()?.value)))
    };
    let Some(own) = first_value(id)? else { return Ok(false) };
    for (item, _) in decision.gone.iter().filter(|(_, (size_bytes, _))| *size_bytes >= row.committed_bytes) {
        if first_value(*item)? == Some(own) {
            return Ok(true);
        }
    }
    Ok(false)
}

/// Ends an upload for good. Its tombstone refuses a later seal, so the erase order can never meet a sealed item.
fn expire_upload(decision: &mut Decision<'_>, item: ItemId, row: &UploadRow) -> Result<(), Stop> {
    UPLOADS.remove(decision.rows, &item);
    update_counters(decision.rows, |counters| counters.uploads -= 1)?;
    let seq = decision.next_seq();
    let debris = EraseList::new([EraseTarget::Item(item)]).expect("one target is a list");
    let mut facts = facts!(Unit = &row.description.unit, SizeBytes = row.committed_bytes);
    facts.extend(erasure::erase_list_commitment_facts(decision, Fact::EraseRoot, &debris)?);
    if let Some(repeated) = row.repeats
        && COPIES.read(&*decision.rows, &repeated)? == Some((repeated, item))
    {
        COPIES.remove(decision.rows, &repeated);
    }
    ITEM_KEYS.remove(decision.rows, &item);
    tombstone::write_tombstone(decision.rows, item, &Tombstone::Expired(row.description.unit.clone(), seq));
    erasure::write_erase_order(decision.rows, seq, None, debris)?;
    decision.append_record(Act::UploadExpire, Rule::C4, vec![item], facts);
    Ok(())
}

/// The shards that a superseded stream may have put beyond its committed progress: it can no longer commit them.
fn superseded_shards_erase_list(item: ItemId, row: &UploadRow) -> EraseList {
    EraseList::new([EraseTarget::Upload(item, row.epoch, row.chunks)]).expect("one target is a list")
}

/// The item's upload, where it is open.
pub fn read_upload(rows: &(impl Rows + ?Sized), item: ItemId) -> Result<UploadRow, Stop> {
    UPLOADS.read(rows, &item)?.ok_or_else(|| {
        Refusal::new(Reason::NotFound, Cite::NONE, msg!("upload-not-open", item), msg!("hint-reopen-expired-upload"))
            .into()
    })
}

fn stream_facts(row: &UploadRow) -> Facts {
    facts!(Unit = &row.description.unit, Node = row.gateway.to_string(), Count = u64::from(row.epoch.0))
}

fn write_upload(rows: &mut dyn Rows, item: ItemId, row: &UploadRow) {
    UPLOADS.write(rows, &item, row);
    UPLOADS_BY_PROGRESS.write(rows, &(row.progress_at, item), &());
}

fn remove_from_progress_index(rows: &mut dyn Rows, item: ItemId, row: &UploadRow) {
    UPLOADS_BY_PROGRESS.remove(rows, &(row.progress_at, item));
}

/// How many bytes of an item its manifest covers: all of a sealed original, or what is committed of an upload. None
/// where the item is gone.
pub fn committed_size_bytes(rows: &(impl Rows + ?Sized), item: ItemId) -> Result<Option<u64>, RowError> {
    if let Some(sealed) = ITEMS.read(rows, &item)? {
        return Ok(Some(sealed.original.size_bytes));
    }
    Ok(UPLOADS.read(rows, &item)?.map(|upload| upload.committed_bytes))
}

/// The committed run that holds a chunk of an item, where there is one.
pub fn find_run_of_chunk(
    rows: &(impl Rows + ?Sized),
    item: ItemId,
    chunk: ChunkIndex,
) -> Result<Option<ManifestRun>, RowError> {
    // A step has at most `PROGRESS_CHUNKS` chunks, so the scan can skip steps that begin that far before the chunk.
    let behind = chunk.0.checked_sub(limits::PROGRESS_CHUNKS as u64);
    let after = behind.map(|first| (item, ChunkIndex(first)).to_bytes());
    let steps = MANIFEST.scan(rows, &item, after.as_deref(), limits::PROGRESS_CHUNKS)?;
    Ok(steps.into_iter().flat_map(|(_, step)| step.runs).find(|run| run.holds_chunk(chunk)))
}

/// The volumes that hold an item, and the number of steps in its manifest. `None` if that exceeds `steps_max`.
pub fn volumes_and_step_count(
    rows: &(impl Rows + ?Sized),
    item: ItemId,
    steps_max: usize,
) -> Result<Option<(BTreeSet<VolumeId>, usize)>, RowError> {
    let mut volumes = BTreeSet::new();
    let mut steps = 0;
    let mut after = None::<Vec<u8>>;
    loop {
        let page = MANIFEST.scan(rows, &item, after.as_deref(), limits::PAGE_ROWS_MAX)?;
        let last_page = page.len() < limits::PAGE_ROWS_MAX;
        steps += page.len();
        if steps > steps_max {
            return Ok(None);
        }
        for (key, step) in page {
            after = Some(key);
            volumes.extend(step.runs.iter().map(|run| run.volume));
        }
        if last_page {
            return Ok(Some((volumes, steps)));
        }
    }
}

/// The committed steps of an item, in order.
pub fn read_manifest(rows: &(impl Rows + ?Sized), item: ItemId) -> Result<Vec<CommittedChunks>, RowError> {
    scan::values_under_prefix(&MANIFEST, rows, &item)
}
