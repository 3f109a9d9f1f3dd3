//! Reads the facts of a file whose sender has not looked into it, with the parsers that stations use. So every way in gives the
//! same catalogue, and no library needs parsers of its own.
//!
//! It runs before the seal, so that the receipt has the facts. It never fails an upload: what it cannot read stays unknown.

use std::collections::VecDeque;
use std::io;
use std::time::{Duration, Instant};

use bytes::Bytes;
use strongroom_codec::seal::ItemKey;
use strongroom_custody::{
    ingest::upload::{CommitProgress, UPLOADS},
    item::Description,
};
use strongroom_machine::error::internal_refusal;
use strongroom_media::{Content, FileDescription, SentFile, needs_parser};
use strongroom_types::{ChunkIndex, Refusal, limits};
use tokio::sync::{mpsc, oneshot};

use crate::{permits::Caller, read::Original, system::Engine};

/// A stream keeps so much of its file's beginning. A file of no known format is then not read back at all.
pub(super) const HEAD_BYTES: usize = 64 << 10;
/// A larger file is read only at its ends, and may get the finding `PAUSES_NOT_CHECKED`. A browser's upload has the same limit.
const WHOLE_BYTES_MAX: u64 = 32 << 20;
/// The sender waits for these reads.
const CHUNKS_MAX: usize = 24;
/// A batch hands its worker on after so long, so that other callers get their turn.
const TURN: Duration = Duration::from_millis(50);
const CHUNK_BYTES: u64 = limits::CHUNK_BYTES as u64;

type ChunkRequest = (ChunkIndex, oneshot::Sender<Bytes>);

/// A file's bytes for a parser, read on a blocking thread. It holds two chunks, because the search for a stream's pauses goes to
/// and fro across the border between them.
struct Chunks {
    /// Each with its offset in the file, the newer first.
    held: [(u64, Bytes); 2],
    requests: mpsc::Sender<ChunkRequest>,
}

impl Engine {
    /// Completes the descriptions of originals that came in one call. Those that need a parser share a blocking thread.
    pub(super) async fn complete_small_descriptions(&self, caller: Caller, files: Vec<(&mut Description, &Bytes)>) {
        let (parsed, plain): (Vec<_>, Vec<_>) =
            files.into_iter().filter(|(about, _)| lacks_file_facts(about)).partition(|(_, data)| needs_parser(data));
        let waiting = parsed.iter().map(|(_, data)| (*data).clone()).collect();
        let mut contents = self.probe_in_turns(caller, waiting).await;
        contents.extend(plain.iter().map(|(_, data)| probe_whole_file((*data).clone())));
        for ((about, data), content) in parsed.into_iter().chain(plain).zip(contents) {
            let sent = sent_file_from_description(about);
            if let Some(read) = strongroom_media::complete_description(&sent, data.len() as u64, &content) {
                about.fill_from_file(read);
            }
        }
    }

    async fn probe_in_turns(&self, caller: Caller, mut waiting: VecDeque<Bytes>) -> Vec<Content> {
        let mut contents = Vec::new();
        while !waiting.is_empty() {
            let permit = self.small_parsers.acquire(caller).await;
            let turn = tokio::task::spawn_blocking(move || {
                let _permit = permit;
                let began = Instant::now();
                while let Some(data) = waiting.pop_front() {
                    contents.push(probe_whole_file(data));
                    if began.elapsed() > TURN {
                        break;
                    }
                }
                (waiting, contents)
            });
            (waiting, contents) = turn.await.expect("a parser's panic stays in its worker");
        }
        contents
    }

    /// The complete description of an upload whose last step is durable, and about to be committed. `head` may be empty.
    pub(super) async fn completed_description(
        &self,
        caller: Caller,
        last: &CommitProgress,
        (key, head): (&ItemKey, Bytes),
    ) -> Option<FileDescription> {
        let size_bytes = last.end?.size_bytes;
        let unread = self.find_upload_lacking_facts(last, size_bytes);
        let (about, original) = unread
            .inspect_err(|error| tracing::warn!(item_id = %last.item, %error, "a file's facts were not read"))
            .ok()??;

        let (requests, mut wanted) = mpsc::channel(1);
        let may_need_parser = head.is_empty() || needs_parser(&head);
        let permit = if may_need_parser { Some(self.parsers.acquire(caller).await) } else { None };
        let chunks = Chunks::new(head, requests);
        let parser = tokio::task::spawn_blocking(move || {
            let _permit = permit;
            chunks.probe_media(size_bytes)
        });
        for _ in 0..CHUNKS_MAX {
            let Some((index, answer)) = wanted.recv().await else { break };
            let _permit = self.chunks.acquire(caller).await;
            match Box::pin(self.read_chunk(&original, key, index)).await {
                Ok(plain) => drop(answer.send(plain)),
                Err(error) => tracing::warn!(item_id = %last.item, %error, "a file's facts were not read whole"),
            }
        }
        // A parser that still asks now gets an error, and leaves the length unknown.
        drop(wanted);
        strongroom_media::complete_description(&sent_file_from_description(&about), size_bytes, &parser.await.ok()?)
    }

    /// None if there is nothing to complete.
    fn find_upload_lacking_facts(
        &self,
        last: &CommitProgress,
        size_bytes: u64,
    ) -> Result<Option<(Description, Original)>, Refusal> {
        let rows = self.catalog.read_here()?;
        let upload = UPLOADS.read(&*rows, &last.item).map_err(internal_refusal)?;
        let Some(upload) = upload.filter(|row| row.recovers.is_none() && lacks_file_facts(&row.description)) else {
            return Ok(None);
        };
        Ok(Some((upload.description, Original::load_with_last_step(&*rows, last.item, size_bytes, &last.step)?)))
    }
}

impl Chunks {
    const fn new(head: Bytes, requests: mpsc::Sender<ChunkRequest>) -> Self {
        Self { held: [(0, head), (0, Bytes::new())], requests }
    }

    /// The content of a file whose parser was stopped is unknown.
    fn probe_media(mut self, size_bytes: u64) -> Content {
        let probe = if size_bytes <= WHOLE_BYTES_MAX {
            strongroom_media::probe_content
        } else {
            strongroom_media::probe_skipping_middle
        };
        probe(size_bytes, &mut |offset, buffer| self.read_at(offset, buffer)).unwrap_or_default()
    }

    fn read_at(&mut self, mut offset: u64, mut buffer: &mut [u8]) -> io::Result<()> {
        while !buffer.is_empty() {
            if self.held_bytes_from(offset).is_empty() {
                self.fetch_into_cache(ChunkIndex(offset / CHUNK_BYTES)).ok_or(io::ErrorKind::UnexpectedEof)?;
            }
            match io::Write::write(&mut buffer, self.held_bytes_from(offset))? {
                0 => return Err(io::ErrorKind::UnexpectedEof.into()),
                count => offset += count as u64,
            }
        }
        Ok(())
    }

    fn held_bytes_from(&self, offset: u64) -> &[u8] {
        let found = self.held.iter().find_map(|(start, bytes)| {
            let from = usize::try_from(offset.checked_sub(*start)?).ok()?;
            bytes.get(from..).filter(|rest| !rest.is_empty())
        });
        found.unwrap_or_default()
    }

    fn fetch_into_cache(&mut self, index: ChunkIndex) -> Option<()> {
        let (answer, answered) = oneshot::channel();
        self.requests.try_send((index, answer)).ok()?;
        self.held[1] = (index.0 * CHUNK_BYTES, answered.blocking_recv().ok()?);
        self.held.swap(0, 1);
        Some(())
    }
}

fn probe_whole_file(data: Bytes) -> Content {
    let size_bytes = data.len() as u64;
    Chunks::new(data, mpsc::channel(1).0).probe_media(size_bytes)
}

/// Papers and derived items have no times of their own.
fn lacks_file_facts(about: &Description) -> bool {
    !about.device.is_desk() && about.derived.is_none() && sent_file_from_description(about).has_only_typed_facts()
}

fn sent_file_from_description(about: &Description) -> SentFile<'_> {
    SentFile {
        name: &about.file_name,
        start: about.recorded_start,
        end: about.recorded_end,
        media_type: about.media_type,
        facts: about.facts.as_deref(),
    }
}
