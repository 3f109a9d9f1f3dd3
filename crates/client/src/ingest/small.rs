//! One small original: in a call of its own, or as a member of a batch.

use std::sync::Arc;

use prost::Message as _;
use strongroom_proto::convert::parse_fixed_bytes;
use strongroom_proto::ingest::IngestOriginalResponse;
use strongroom_types::{IdempotencyKey, ItemDigest, Message};
use tokio::sync::{mpsc, oneshot};
use tokio::time::{Instant, timeout};

use super::batch::{Member, Verified};
use super::station::{self, Entry, EntryName, SealedOriginal};
use super::whole;
use super::window::size_with_overhead;
use super::{
    Batches, Ingest, IngestError, IngestOptions, IngestProgress, IngestedItem, Stored, item_from_receipt,
    protocol_error,
};

/// With longer descriptions, a full batch might not fit into a message.
const DESCRIPTION_BYTES_MAX: usize = 16 << 10;

impl Ingest<'_> {
    pub(super) async fn ingest_small(
        &self,
        key: &IdempotencyKey,
        progress: &mut (impl FnMut(IngestProgress) + Send),
    ) -> Result<Stored, IngestError> {
        let key = key.to_string();
        let description = self.description_to_wire();
        let request = self.run_on_reader_thread(|reader| whole::read_into_request(reader, key, description)).await?;
        progress(IngestProgress::Sealing);
        self.check_digest_in_response(self.ask_through_outages(progress, request).await?)
    }

    /// Like [`Self::ingest_unbatched`], but in a batch if the line allows one.
    pub(super) async fn ingest_batched_if_possible(
        &self,
        batches: &Arc<Batches>,
        name: &EntryName,
        progress: &mut (impl FnMut(IngestProgress) + Send),
    ) -> Result<IngestedItem, IngestError> {
        let began = Instant::now();
        let size_bytes = self.reader.size_bytes();
        let description = self.description_to_wire();
        let patience_left = || self.options.patience.saturating_sub(began.elapsed());
        let _probe = batches.lock_if_speed_unknown().await;
        if batches.may_batch_size(size_bytes) && description.encoded_len() <= DESCRIPTION_BYTES_MAX {
            let (answer, answered) = oneshot::channel();
            let member = Member {
                reader: self.reader.clone(),
                station: Arc::clone(&self.options.station),
                name: name.clone(),
                description,
                fingerprint: station::description_digest(self.original),
                // A stream is another request, and must not have the same key. The cluster still makes one item of both.
                key_ending: if self.is_one_call { "" } else { "-whole" },
                patience: self.options.patience,
                answer,
            };
            batches.enqueue(self.client, member);
            progress(IngestProgress::Sealing);
            match answered.await {
                Ok(Ok((sealed, keep))) => {
                    return self
                        .store_receipt_with_batch(name, self.check_digest_in_response(sealed)?, keep, progress)
                        .await;
                }
                Ok(Err(error)) if !error.is_outage() => {
                    let error = IngestError::from(error);
                    if !error.is_from_stale_upload() {
                        return Err(error);
                    }
                }
                Ok(Err(_)) | Err(_) => {}
            }
        }
        // When patience has ended, a last attempt gives the error.
        let _turn = timeout(patience_left(), batches.alone.acquire()).await;
        let options = &IngestOptions { patience: patience_left(), ..self.options.clone() };
        let job = Ingest { options, ..self.clone() };
        let flight = batches.begin_measurement();
        let done = Box::pin(job.ingest_unbatched(name, progress)).await;
        batches.end_measurement(&flight, done.is_ok().then(|| size_with_overhead(size_bytes)));
        done
    }

    async fn store_receipt_with_batch(
        &self,
        name: &EntryName,
        stored: Stored,
        keep: mpsc::Sender<Verified>,
        progress: &mut (impl FnMut(IngestProgress) + Send),
    ) -> Result<IngestedItem, IngestError> {
        // Without a receipt, `keep` is dropped here, so that the others do not wait for this one.
        if let Some((receipt, keep)) = stored.receipt.clone().zip(Some(keep)) {
            let facts = self.check_receipt(stored.item, &receipt)?;
            let sealed = SealedOriginal::new(
                facts.item,
                facts.blake3,
                self.reader.file_state(),
                self.absolute_path_text(),
                self.hash_claims_that_keep_footage(),
            );
            let note = self.options.station.prepare_entry_file(name, &Entry::Sealed(sealed));
            let (kept, path) = oneshot::channel();
            // The channel has room for every member. If it is closed, so is `path`.
            drop(keep.try_send(Verified {
                places: self.receipt_locations(),
                blake3: facts.blake3,
                receipt: receipt.clone(),
                note,
                kept,
            }));
            drop(keep);
            if let Ok(path) = path.await {
                return Ok(IngestedItem {
                    already_ingested: stored.was_there,
                    ..item_from_receipt(&facts, receipt, path)
                });
            }
        }
        let done = Box::pin(self.verify_and_store_receipt(stored, progress)).await?;
        self.write_sealed_entry(name, &done, self.hash_claims_that_keep_footage()).await.map(|()| done)
    }

    fn check_digest_in_response(&self, sealed: IngestOriginalResponse) -> Result<Stored, IngestError> {
        let theirs = parse_fixed_bytes::<ItemDigest>("blake3", &sealed.blake3).map_err(protocol_error)?;
        self.require_same_digest(Message::term("BLAKE3"), &theirs, &self.digests()?.blake3)?;
        let item = parse_fixed_bytes("item_id", &sealed.item_id).map_err(protocol_error)?;
        let receipt = Some(sealed.receipt).filter(|receipt| !receipt.is_empty());
        Ok(Stored { item, receipt, was_there: sealed.was_there })
    }
}
