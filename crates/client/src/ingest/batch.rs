//! Sends one batch of small originals, and keeps their receipts.
//!
//! ```text
//!  read ─ "begun" entries, synced ─ one call ─ each member verifies ─ receipts, synced ─ "sealed" entries, synced
//! ```
//!
//! A batch reports no errors. If a step fails for a member, its channel is dropped. The member then takes that step
//! alone, which succeeds or gives the error of that very file.

use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use strongroom_files::{file, together};
use strongroom_proto::ingest::original_outcome::Outcome;
use strongroom_proto::ingest::{
    IngestOriginalRequest, IngestOriginalResponse, IngestOriginalsRequest, OriginalDescription,
};
use strongroom_types::ItemDigest;
use tokio::sync::{mpsc, oneshot};
use tokio::task::spawn_blocking;

use super::reading::Reader;
use super::receipt::Places;
use super::station::{self, EntryName, Note, UploadStateFolder};
use super::window::size_with_overhead;
use super::{Batches, whole};
use crate::call::{Attempts, Client};
use crate::error::ClientError;

/// Several times what the window allows a batch. After it, the line or the node is not what it was.
const PATIENCE: Duration = Duration::from_secs(15);

/// An original that waits for its batch.
pub(super) struct Member {
    pub(super) reader: Reader,
    pub(super) station: Arc<UploadStateFolder>,
    pub(super) name: EntryName,
    pub(super) description: OriginalDescription,
    pub(super) fingerprint: String,
    /// Follows the idempotency key.
    pub(super) key_ending: &'static str,
    pub(super) patience: Duration,
    /// The batch's receipts are written when each member has used or dropped its sender.
    pub(super) answer: oneshot::Sender<Result<(IngestOriginalResponse, mpsc::Sender<Verified>), ClientError>>,
}

/// A receipt that its member has verified.
pub(super) struct Verified {
    pub(super) places: Places,
    pub(super) blake3: ItemDigest,
    pub(super) receipt: Bytes,
    pub(super) note: Option<Note>,
    /// Is told the receipt's path once receipt and note are durable.
    pub(super) kept: oneshot::Sender<Option<PathBuf>>,
}

pub(super) async fn ingest_batch(client: &Client, batches: &Batches, members: Vec<Member>) -> Option<()> {
    let (members, originals) = spawn_blocking(|| prepare_requests_and_keys(members)).await.ok()??;
    let patience = members.iter().map(|member| member.patience / 2).min()?.min(PATIENCE);
    let weight: u64 = members.iter().map(|member| size_with_overhead(member.reader.size_bytes())).sum();
    // Like a film, a large batch goes to the node whose turn it is.
    let is_large = weight > strongroom_types::limits::SMALL_ORIGINAL_BYTES_MAX as u64;
    let client =
        if is_large { client.for_upload().await } else { client.clone() }.with_deadline(&Attempts::new(patience, 1));
    let flight = batches.begin_measurement();
    let answer = client.call_mutating(IngestOriginalsRequest { originals }, None).await;
    let outcomes = answer.inspect_err(|error| tracing::debug!(%error, "a batch failed")).unwrap_or_default().outcomes;
    let has_sealed = outcomes.iter().any(|one| matches!(one.outcome, Some(Outcome::Sealed(_))));
    batches.end_measurement(&flight, has_sealed.then_some(weight));
    let (keep, mut coming) = mpsc::channel(members.len());
    for (member, one) in members.into_iter().zip(outcomes) {
        // The member may have stopped waiting.
        let _ = member.answer.send(match one.outcome {
            Some(Outcome::Sealed(sealed)) => Ok((sealed, keep.clone())),
            Some(Outcome::Refused(refusal)) => Err(ClientError::Refused(refusal.into())),
            None => continue,
        });
    }
    drop(keep);
    let mut verified = Vec::new();
    while let Some(one) = coming.recv().await {
        verified.push(one);
    }
    spawn_blocking(|| write_receipts_and_entries(verified)).await.ok()?
}

/// Reads the originals, and makes their idempotency keys durable.
fn prepare_requests_and_keys(members: Vec<Member>) -> Option<(Vec<Member>, Vec<IngestOriginalRequest>)> {
    let mut notes = Vec::new();
    let read = members.into_iter().filter(|member| !member.answer.is_closed()).filter_map(|member| {
        let (state, note) = member.station.plan_upload(&member.name, member.fingerprint.clone()).ok()?;
        let key = format!("{}{}", state.key, member.key_ending);
        let request = whole::read_into_request(&member.reader, key, member.description.clone()).ok()?;
        notes.extend(note);
        Some((member, request))
    });
    let read = read.unzip();
    station::write_entry_files(&notes).ok().map(|()| read)
}

/// The receipts come first, because a "sealed" entry says that its receipt was kept.
fn write_receipts_and_entries(verified: Vec<Verified>) -> Option<()> {
    let mut receipts = Vec::new();
    let mut notes = Vec::new();
    let mut waiting = Vec::new();
    for Verified { places, blake3, receipt: bytes, note, kept } in verified {
        let Ok(path) = places.vacant_path(&blake3) else { continue };
        receipts.extend(path.clone().map(|path| together::AtomicFile { path, draft_ending: file::DRAFT, bytes }));
        notes.extend(note);
        waiting.push((kept, path));
    }
    together::replace_all_atomically(&receipts).and_then(|()| station::write_entry_files(&notes)).ok()?;
    waiting.into_iter().for_each(|(kept, path)| drop(kept.send(path)));
    Some(())
}
