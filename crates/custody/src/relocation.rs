//! Chunks of a sealed item go to other volumes. Their names and epochs stay, so receipts and archives stay valid.

use std::collections::BTreeSet;

use strongroom_types::{ChunkIndex, Cite, ItemId, Message, Reason, Refusal, Rule, VolumeId, limits, msg, rows::Rows};

use crate::{
    base::step::Stop,
    ingest::upload,
    item::{
        ITEMS, ItemRow,
        loss::{self, ChunkRanges},
        manifest::{self, CommittedChunks, ManifestRun},
    },
    registers::decision::Decision,
};

/// Gives chunks of a narrow volume the volumes where a node has stored them again. It leaves no record.
#[derive(Clone, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub struct ReencodeChunks {
    #[n(0)]
    pub item: ItemId,
    #[n(1)]
    pub from: VolumeId,
    /// One run for each chunk, in order.
    #[n(2)]
    pub step: CommittedChunks,
    /// Plain bytes in them.
    #[n(3)]
    pub bytes: u64,
}

/// Another node or a disposal was faster. That is nobody's fault, so this refusal is of a kind that is not recorded.
#[must_use]
pub fn overtaken_refusal(item: ItemId) -> Refusal {
    Refusal::new(Reason::ReceiptPending, Cite::NONE, msg!("chunks-moved-meanwhile", item), Message::none())
}

/// Answers how many chunks have moved.
pub(crate) fn commit_reencoded_chunks(decision: &mut Decision<'_>, command: &ReencodeChunks) -> Result<u32, Stop> {
    decision.require_calling_node()?;
    let id = command.item;
    let runs = &command.step.runs;
    let item = ITEMS.read(&*decision.rows, &id)?.ok_or_else(|| overtaken_refusal(id))?;
    check_and_list_step_chunks((id, &item), runs, command.bytes)?;
    for run in runs {
        if current_volume_of_chunk(&*decision.rows, id, run)? != command.from
            || loss::is_chunk_lost(&*decision.rows, id, run.first)?
        {
            return Err(overtaken_refusal(id).into());
        }
    }
    move_chunks_in_manifest(decision.rows, id, runs)
}

/// The chunks of runs that make one step of so many bytes.
pub(crate) fn check_and_list_step_chunks(
    (id, item): (ItemId, &ItemRow),
    runs: &[ManifestRun],
    bytes: u64,
) -> Result<BTreeSet<ChunkIndex>, Refusal> {
    let chunks: BTreeSet<_> = runs.iter().map(|run| run.first).collect();
    let is_step = (1..=limits::PROGRESS_CHUNKS).contains(&runs.len())
        && chunks.len() == runs.len()
        && ChunkRanges::from_iter(chunks.iter().copied()).byte_count(item.original.size_bytes) == bytes;
    if is_step { Ok(chunks) } else { Err(chunks_differ_refusal(id)) }
}

/// Where the chunk of a run is now. Refuses a run that is not exactly that chunk.
pub(crate) fn current_volume_of_chunk(rows: &dyn Rows, id: ItemId, run: &ManifestRun) -> Result<VolumeId, Stop> {
    let old = upload::find_run_of_chunk(rows, id, run.first)?.and_then(|old| old.run_of_single_chunk(run.first));
    let is_same = |old: &ManifestRun| {
        old.epoch == run.epoch && old.chunks == run.chunks && run.absent.iter().all(|absent| absent.chunk == run.first)
    };
    Ok(old.filter(is_same).ok_or_else(|| chunks_differ_refusal(id))?.volume)
}

pub(crate) fn move_chunks_in_manifest(rows: &mut dyn Rows, id: ItemId, runs: &[ManifestRun]) -> Result<u32, Stop> {
    let steps = upload::read_manifest(rows, id)?;
    manifest::relocate_chunks(rows, id, steps, runs);
    Ok(u32::try_from(runs.len()).expect("at most a step"))
}

pub(crate) fn chunks_differ_refusal(item: ItemId) -> Refusal {
    Refusal::new(Reason::OriginalImmutable, Rule::G1, msg!("recovered-chunks-differ", item), Message::none())
}
