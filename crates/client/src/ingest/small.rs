//! One small original: in a call of its own, or as a member of a batch.

use std::io;
use std::sync::Arc;

use prost::Message as _;
use strongroom_proto::convert::fixed;
use strongroom_proto::ingest::{IngestOriginalRequest, IngestOriginalResponse, OriginalDescription};
use strongroom_types::{IdempotencyKey, ItemDigest, Message};
use tokio::sync::{mpsc, oneshot};
use tokio::time::{Instant, timeout};

use super::batch::{Member, Verified};
use super::reading::Reader;
use super::station::{self, Entry, EntryName, SealedOriginal};
use super::window::weight;
use super::{Batches, Ingest, IngestError, IngestOptions, IngestProgress, IngestedItem, Stored, item_of, wrong_answer};

/// With longer descriptions, a full batch might not fit into a message.
const DESCRIPTION_BYTES_MAX: usize = 16 << 10;

impl Ingest<'_> {
    pub(super) async fn ingest_small(
        &self,
        key: &IdempotencyKey,
        progress: &mut (impl FnMut(IngestProgress) + Send),
    ) -> Result<Stored, IngestError> {
        let (key, description) = (key.to_string(), self.description());
        let request = self.on_reader(|reader| request(reader, key, description)).await?;
        progress(IngestProgress::Sealing);
        self.stored_by(self.ask(progress, request).await?)
    }

    /// Like [`Self::alone`], but in a batch if the cluster and the line allow one.
    pub(super) async fn among_others(
        &self,
        batches: &Arc<Batches>,
        name: &EntryName,
        progress: &mut (impl FnMut(IngestProgress) + Send),
    ) -> Result<IngestedItem, IngestError> {
        let (began, size_bytes, description) = (Instant::now(), self.reader.size_bytes(), self.description());
        let patience_left = || self.options.patience.saturating_sub(began.elapsed());
        let _probe = batches.probe().await;
        if batches.admits(size_bytes) && description.encoded_len() <= DESCRIPTION_BYTES_MAX {
            let (answer, answered) = oneshot::channel();
            let member = Member {
                reader: self.reader.clone(),
                station: Arc::clone(&self.options.station),
                name: name.clone(),
                description,
                fingerprint: station::fingerprint(self.original),
                // A stream is another request, and must not have the same key. The cluster still makes one item of both.
                key_ending: if self.is_one_call { "" } else { "-whole" },
                patience: self.options.patience,
                answer,
            };
            batches.join(self.client, member);
            progress(IngestProgress::Sealing);
            match answered.await {
                Ok(Ok((sealed, keep))) => {
                    return self.keep_with_others(name, self.stored_by(sealed)?, keep, progress).await;
                }
                Ok(Err(error)) if !error.is_outage() => {
                    let error = IngestError::from(error);
                    if !error.is_of_an_earlier_upload() {
                        return Err(error);
                    }
                }
                Ok(Err(_)) | Err(_) => {}
            }
        }
        // When patience has ended, a last attempt gives the error.
        let _turn = timeout(patience_left(), batches.alone.acquire()).await;
        let options = &IngestOptions { patience: patience_left(), ..self.options.clone() };
        let (job, flight) = (Ingest { options, ..self.clone() }, batches.begin());
        let done = Box::pin(job.alone(name, progress)).await;
        batches.end(&flight, (done.is_ok() && self.client.takes_batches()).then(|| weight(size_bytes)));
        done
    }

    async fn keep_with_others(
        &self,
        name: &EntryName,
        stored: Stored,
        keep: mpsc::Sender<Verified>,
        progress: &mut (impl FnMut(IngestProgress) + Send),
    ) -> Result<IngestedItem, IngestError> {
        // Without a receipt, `keep` is dropped here, so that the others do not wait for this one.
        if let Some((receipt, keep)) = stored.receipt.clone().zip(Some(keep)) {
            let facts = self.check_receipt(stored.item, &receipt)?;
            let sealed =
                SealedOriginal::new(facts.item, facts.blake3, self.reader.look(), self.shown_path(), self.claims());
            let (note, (kept, path)) = (self.options.station.note(name, &Entry::Sealed(sealed)), oneshot::channel());
            // The channel has room for every member. If it is closed, so is `path`.
            drop(keep.try_send(Verified {
                places: self.places(),
                blake3: facts.blake3,
                receipt: receipt.clone(),
                note,
                kept,
            }));
            drop(keep);
            if let Ok(path) = path.await {
                return Ok(IngestedItem { already_ingested: stored.was_there, ..item_of(&facts, receipt, path) });
            }
        }
        let done = Box::pin(self.keep_receipt(stored, progress)).await?;
        self.remember(name, &done, self.claims()).await.map(|()| done)
    }

    fn stored_by(&self, sealed: IngestOriginalResponse) -> Result<Stored, IngestError> {
        let theirs = fixed::<ItemDigest>("blake3", &sealed.blake3).map_err(wrong_answer)?;
        self.compare(Message::term("BLAKE3"), &theirs, &self.digests()?.blake3)?;
        let item = fixed("item_id", &sealed.item_id).map_err(wrong_answer)?;
        let receipt = Some(sealed.receipt).filter(|receipt| !receipt.is_empty());
        Ok(Stored { item, receipt, was_there: sealed.was_there })
    }
}

/// Reads the whole original into its request. Blocks.
pub(super) fn request(
    reader: &Reader,
    idempotency_key: String,
    description: OriginalDescription,
) -> io::Result<IngestOriginalRequest> {
    let (data, digests) = (reader.read_all()?, reader.finish()?);
    let (blake3, sha256) = (digests.blake3.into(), digests.sha256_bytes());
    Ok(IngestOriginalRequest { idempotency_key, original: Some(description), data, blake3, sha256 })
}
