//! Losses 灭失 (rule G1): nodes mark what cannot be read, a copy brings it back, or legal and the head write it off.
//!
//! ```text
//!  readable ── a node finds too few shards ──▶ lost ── legal and the head ──▶ written off
//!      ▲────── the shards return, or a copy is taken back ──┴────────────────────────┘
//! ```
//!
//! No step erases anything. A copy is taken back under the same item, chunk by chunk, and only with the names that the
//! manifest has had since the seal.

use std::collections::{BTreeMap, BTreeSet};

use strongroom_profile::act::Act;
use strongroom_types::{ChunkIndex, ItemId, RecordSeq, Refusal, Rule, limits, msg};

use crate::{
    archive::{ArchiveRegister, copies},
    base::{
        check::{check_reason, join_names},
        record::{Fact, Value},
        step::Stop,
    },
    ingest::upload::{self, UPLOADS},
    item::{
        ITEMS, ItemRow,
        loss::{self, ChunkRanges, LOSSES, LossRow, RECOVERED},
        manifest::CommittedChunks,
        read_sealed,
    },
    keeping::transfer::check_rights_over_item,
    registers::{decision::Decision, two_person, unanswered},
    relocation,
};

/// Items in one command.
pub const ITEMS_MAX: usize = limits::PAGE_ROWS_MAX;

/// A node's findings when it tried to read chunks.
#[derive(Clone, Debug, Default, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub struct NoteLoss {
    /// Chunks with too few good shards, even if every silent disk that is not lost had one.
    #[n(0)]
    pub lost: Vec<(ItemId, ChunkRanges)>,
    /// Marked chunks that it has read and verified.
    #[n(1)]
    pub readable: Vec<(ItemId, ChunkRanges)>,
}

/// Gives lost chunks the volumes where a node has stored them again.
#[derive(Clone, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub struct RecoverChunks {
    #[n(0)]
    pub item: ItemId,
    /// The upload that brought the copy.
    #[n(1)]
    pub upload: ItemId,
    /// One run for each chunk, in order.
    #[n(2)]
    pub step: CommittedChunks,
    /// Plain bytes in them.
    #[n(3)]
    pub bytes: u64,
    /// The archive that had the chunks; `upload` then means nothing.
    #[n(4)]
    pub archive: Option<RecordSeq>,
}

/// Signs that lost items will not come back. Legal and the head each sign.
#[derive(Clone, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub struct WriteOff {
    #[n(0)]
    pub items: Vec<ItemId>,
    #[n(1)]
    pub reason: String,
    /// The signers know that an archive has some of them, and give that up too.
    #[n(2)]
    #[cbor(default, skip_if = "strongroom_types::is_default")]
    pub archived_too: bool,
}

/// Answers how many items were marked or unmarked.
pub(crate) fn mark_lost_and_readable_chunks(decision: &mut Decision<'_>, command: &NoteLoss) -> Result<u32, Stop> {
    decision.require_calling_node()?;
    check_item_count(command.lost.len() + command.readable.len())?;
    let mut marked = Vec::new();
    let mut recovered = Vec::new();
    for (id, chunks) in &command.lost {
        let Some(item) = ITEMS.read(&*decision.rows, id)? else { continue };
        unanswered::possible_erasure_refusal(&*decision.rows, item.seq)?.map_or(Ok(()), Err)?;
        let size = item.original.size_bytes;
        let known = LOSSES.read(&*decision.rows, id)?;
        let before = known.as_ref().map(|row| row.chunks.chunks_within_size(size)).unwrap_or_default();
        let after = &before | &chunks.chunks_within_size(size);
        if after == before {
            continue;
        }
        let chunks = after.into_iter().collect();
        // People have signed for less than is lost now, so it is a new loss.
        let row = if let Some(row) = known.filter(|row| row.signatures.is_empty()) {
            LossRow { chunks, ..row }
        } else {
            // The mark of an erased item only ends its repair.
            marked.extend((!item.was_erased_before_restore()).then_some(*id));
            let found_at = decision.wall;
            let seq = decision.next_seq();
            LossRow { item: *id, chunks, found_at, seq, signatures: Vec::new(), reason: String::new() }
        };
        loss::write(decision.rows, &row);
    }
    let mut count = marked.len();
    if !marked.is_empty() {
        decision.append_record(Act::ItemLose, Rule::G1, marked, BTreeMap::new());
    }
    for (id, chunks) in &command.readable {
        let Some(item) = ITEMS.read(&*decision.rows, id)? else { continue };
        if unmark_chunks(decision, *id, &item, &chunks.chunks_within_size(item.original.size_bytes))? {
            recovered.push(*id);
        }
    }
    count += recovered.len();
    if !recovered.is_empty() {
        decision.append_record(Act::ItemRecover, Rule::G1, recovered, BTreeMap::new());
    }
    Ok(u32::try_from(count).expect("at most ITEMS_MAX"))
}

/// Answers how many chunks were taken back.
pub(crate) fn recover_lost_chunks(decision: &mut Decision<'_>, command: &RecoverChunks) -> Result<u32, Stop> {
    decision.require_calling_node()?;
    let id = command.item;
    let runs = &command.step.runs;
    if ITEMS.read(&*decision.rows, &id)?.is_none() {
        return Err(relocation::overtaken_refusal(id).into());
    }
    let item = read_sealed(&*decision.rows, id)?;
    unanswered::possible_erasure_refusal(&*decision.rows, item.seq)?.map_or(Ok(()), Err)?;
    if item.was_erased_before_restore() {
        return Err(crate::item::quarantine_refusal(id, &item).into());
    }
    let copy = UPLOADS.read(&*decision.rows, &command.upload)?.filter(|copy| copy.repeats == Some(id));
    let chunks = relocation::check_and_list_step_chunks((id, &item), runs, command.bytes)?;
    let source = match (command.archive, &copy) {
        (Some(archive), _) => {
            (Fact::Archive, ArchiveRegister::read(&*decision.rows)?.find_by_id(archive)?.name.as_str().into())
        }
        (None, Some(copy)) => (Fact::Principal, Value::from(&copy.opened_by)),
        (None, None) => return Err(relocation::overtaken_refusal(id).into()),
    };
    for run in runs {
        relocation::current_volume_of_chunk(&*decision.rows, id, run)?;
        if !loss::is_chunk_lost(&*decision.rows, id, run.first)? {
            return Err(relocation::overtaken_refusal(id).into());
        }
    }
    let count = relocation::move_chunks_in_manifest(decision.rows, id, runs)?;
    if unmark_chunks(decision, id, &item, &chunks)? {
        let facts = BTreeMap::from([
            source,
            (Fact::SizeBytes, item.original.size_bytes.into()),
            (Fact::Blake3, item.original.blake3.as_bytes().as_slice().into()),
            (Fact::Sha256, item.original.sha256.as_bytes().as_slice().into()),
        ]);
        decision.append_record(Act::ItemRecover, Rule::G1, vec![id], facts);
        if let Some(copy) = copy {
            upload::expire_duplicate_upload(decision, command.upload, &copy)?;
        }
    }
    Ok(count)
}

/// The first office to sign an item proposes its write-off, and the other one completes it.
pub(crate) fn sign_write_off(decision: &mut Decision<'_>, command: &WriteOff) -> Result<RecordSeq, Stop> {
    let by = decision.authorize(Act::LossWriteOff)?;
    check_reason(&command.reason)?;
    check_item_count(command.items.len())?;
    let seq = decision.next_seq();
    let mut deciders = BTreeSet::new();
    let mut completed = 0_u64;
    let mut bytes = 0_u64;
    for id in &command.items {
        let item = read_sealed(&*decision.rows, *id)?;
        check_rights_over_item(&*decision.rows, &by, *id, &item)?;
        let Some(mut row) = LOSSES.read(&*decision.rows, id)?.filter(|row| !row.is_written_off()) else {
            let message = msg!("item-has-no-open-loss", item = id);
            refuse!(WrongState, Rule::G1, message, msg!("hint-list-losses"));
        };
        if !command.archived_too
            && let Some(archive) = copies::archives_with_all_chunks(&*decision.rows, *id)?.first()
        {
            let message = msg!("write-off-of-archived", item = id, archive);
            refuse!(WrongState, Rule::G1, message, msg!("hint-write-off-archived"));
        }
        if !command.archived_too
            && let Some(archive) = crate::archive::forks::find_archive_with_open_fork(&*decision.rows)?
        {
            let message = msg!("write-off-beside-other-history", item = id, archive);
            refuse!(WrongState, Rule::G1, message, msg!("hint-write-off-other-history"));
        }
        two_person::drop_void_first_signature(&*decision.rows, &mut row.signatures)?;
        if row.signatures.is_empty() {
            row.reason.clone_from(&command.reason);
        }
        two_person::add_legal_or_head_signature(decision, &by, &mut row.signatures)?;
        if row.is_written_off() {
            completed += 1;
            deciders.extend(row.signatures.iter().map(|step| step.by.clone()));
        }
        bytes += row.chunks.byte_count(item.original.size_bytes);
        loss::write(decision.rows, &row);
    }
    // One record says one thing of all its items.
    if ![0, command.items.len() as u64].contains(&completed) {
        let message = msg!("write-off-mixes-steps");
        refuse!(WrongState, Rule::G1, message, msg!("hint-list-losses"));
    }
    let mut facts = facts!(
        ReasonGiven = &command.reason,
        SizeBytes = bytes,
        State = if completed == 0 { "proposed" } else { "written-off" }
    );
    if completed > 0 {
        facts.insert(Fact::DecidedBy, join_names(&Vec::from_iter(deciders)).into());
    }
    decision.append_record(Act::LossWriteOff, Rule::G1, command.items.clone(), facts);
    Ok(seq)
}

/// Takes chunks out of an item's loss. Answers whether that ends the loss; then the next record has to say so.
fn unmark_chunks(
    decision: &mut Decision<'_>,
    id: ItemId,
    item: &ItemRow,
    readable: &BTreeSet<ChunkIndex>,
) -> Result<bool, Stop> {
    let Some(row) = LOSSES.read(&*decision.rows, &id)? else { return Ok(false) };
    let left = &row.chunks.chunks_within_size(item.original.size_bytes) - readable;
    if !left.is_empty() {
        loss::write(decision.rows, &LossRow { chunks: left.into_iter().collect(), ..row });
        return Ok(false);
    }
    loss::remove(decision.rows, id)?;
    let seq = decision.next_seq();
    RECOVERED.write(decision.rows, &id, &seq);
    Ok(true)
}

fn check_item_count(count: usize) -> Result<(), Refusal> {
    if (1..=ITEMS_MAX).contains(&count) {
        return Ok(());
    }
    Err(Refusal::invalid(msg!("loss-item-count-invalid", max = ITEMS_MAX, count)))
}
