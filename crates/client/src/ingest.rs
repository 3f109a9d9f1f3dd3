//! One file into the cluster: read once, hashed as it is read, sent from where the cluster says, sealed, its receipt
//! verified and stored.
//!
//! ```text
//!  known? ─ begun ─ OpenUpload ─┬─ hash what is committed ─ stream ─┬─ Seal ─ receipt ─ verify ─ kept ─ sealed
//!                               └──────── broken: another node ─────┘
//! ```
//!
//! Before the first call, the upload is noted in the [`UploadStateFolder`]'s folder with its idempotency key. A process that was
//! broken off goes on with the same upload, and an original that is ingested twice by accident is still one item. The
//! BLAKE3 that the seal announces, and that the receipt must show, is of the bytes that this process read.
//!
//! On the word "it is there already" a card is cleared, and a cluster that was restored from a backup may lack what it gave a
//! receipt for. So that word is never said on a local receipt alone: the cluster reads the item each time, and one that it
//! cannot read is sent again and recovered under the same id.

mod batch;
mod batches;
mod error;
mod reading;
mod receipt;
mod relay;
mod small;
mod station;
mod stream;
mod whole;
mod window;
mod wire;

use std::collections::{BTreeMap, BTreeSet};
use std::io;
use std::path::{Path, PathBuf};
use std::sync::{Arc, OnceLock};
use std::time::Duration;

use bytes::Bytes;
use strongroom_proto::ingest::{Derivation, FetchReceiptRequest, OriginalDescription};
use strongroom_types::media_facts::{Finding, MediaFacts};
use strongroom_types::{
    ActivityId, ClusterId, DeviceId, ItemDigest, ItemId, MediaType, Message, Reason, RecordSeq, Refusal, Sha256Digest,
    UnitId, UnixMillis, limits, msg,
};

use crate::call::Client;
use crate::error::ClientError;
pub use batches::{BatchSlot, Batches};
pub use error::IngestError;
use reading::Reader;
use receipt::Places;
pub use receipt::{find_receipt_by_digest, has_digest_suffix};
pub use station::UploadStateFolder;
use station::{Entry, EntryName, SealedOriginal, UploadState};

/// Catalogue data of an original, sent before its bytes.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct OriginalDetails {
    /// Register number of the recording device.
    pub device: DeviceId,
    pub unit: UnitId,
    /// File name on the device, as people read it.
    pub file_name: String,
    /// The file name byte for byte, where it is no UTF-8.
    pub file_name_bytes: Option<Bytes>,
    /// Start by the device's clock.
    pub recorded_start: UnixMillis,
    /// End by the device's clock.
    pub recorded_end: UnixMillis,
    /// Enforcement activity, where known.
    pub activity: Option<ActivityId>,
    /// Labels known now.
    pub labels: BTreeMap<String, String>,
    pub media_type: Option<MediaType>,
    /// The device's signature or digest of the file: its format and its bytes.
    pub device_proof: Option<(String, Bytes)>,
    /// Present where the file was made of an item, and is no original.
    pub derived: Option<Derivation>,
    /// The facts read from the file, with the sources of its times and type.
    pub facts: Option<MediaFacts>,
}

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub enum ReceiptDestination {
    /// `FILE.receipt`; where the original lies on a camera's card, or its folder takes none, [`UploadStateFolder::receipts_folder`].
    #[default]
    Beside,
    /// This folder.
    In(PathBuf),
    /// Nowhere: the caller keeps the bytes.
    Nowhere,
}

#[derive(Clone, Debug)]
pub struct IngestOptions {
    /// The station's local record of uploads.
    pub station: Arc<UploadStateFolder>,
    pub receipt: ReceiptDestination,
    /// Read known originals again to the end, although they look as they did.
    pub reread: bool,
    /// Also compute SHA-256 here and announce it (0.65 CPU-seconds per GiB). The cluster computes it anyway, and BLAKE3
    /// compares the bytes from end to end.
    pub sha256: bool,
    /// Without any progress for this long, at any node, ingesting ends, two seconds later at most: an outage is waited for,
    /// whether the upload begins, is under way or ends. It can be begun again, and goes on.
    pub patience: Duration,
    /// The lost item that the file is a copy of. Without it the station finds that out by itself.
    pub recovers: Option<ItemId>,
    /// The BLAKE3 that an earlier reading gave. A file that has another now has changed, and is not sealed.
    pub expected: Option<ItemDigest>,
    /// The key under which the file rests.
    pub key: Option<strongroom_files::at_rest::Key>,
    /// Lets a small original share a call with others that have the same [`Batches`].
    pub batches: Option<Arc<Batches>>,
}

impl IngestOptions {
    /// The usual way, for this station.
    #[must_use]
    pub fn new(station: Arc<UploadStateFolder>) -> Self {
        Self {
            station,
            receipt: ReceiptDestination::Beside,
            reread: false,
            sha256: false,
            patience: Duration::from_secs(12 * 3600),
            recovers: None,
            expected: None,
            key: None,
            batches: None,
        }
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum IngestProgress {
    /// Reading again what an earlier attempt has committed, for the digest.
    Hashing {
        /// Bytes read.
        done_bytes: u64,
        total_bytes: u64,
    },
    /// Bytes that are durable in the cluster.
    Committed {
        /// Bytes that a later attempt will not send again.
        done_bytes: u64,
        /// Those and the further bytes that have reached the node.
        arrived_bytes: u64,
        total_bytes: u64,
    },
    /// Everything is there; the seal and its receipt are under way.
    Sealing,
    /// The cluster does not answer, or asks to try again for this reason. It is waited for.
    Waiting {
        /// The reason; none if the cluster gave none.
        reason: Option<Reason>,
    },
}

/// The facts in a verified receipt.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ReceiptFacts {
    pub cluster: ClusterId,
    pub item: ItemId,
    pub size_bytes: u64,
    pub blake3: ItemDigest,
    pub sha256: Sha256Digest,
    pub sealed_at: UnixMillis,
    pub record: RecordSeq,
    pub sealed_as: SealedDescription,
}

/// As what an original was sealed: this never changes, whatever is said of it later.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct SealedDescription {
    /// Register number of the recording device.
    pub device: DeviceId,
    pub unit: UnitId,
    pub activity: Option<ActivityId>,
    /// Start by the device's clock.
    pub recorded_start: UnixMillis,
    /// End by the device's clock.
    pub recorded_end: UnixMillis,
    /// Whether it waits in quarantine until two people release it.
    pub quarantined: bool,
    /// Anomalies, such as `CLOCK_FAULT`.
    pub findings: Vec<String>,
    /// The device's signature or digest of the file: its format and its bytes.
    pub device_proof: Option<(String, Bytes)>,
}

/// Verifies a receipt offline and says what it says; the error is told to people as it is.
pub type ReceiptVerifier = dyn Fn(&[u8]) -> Result<ReceiptFacts, Message> + Send + Sync;

/// A file that is in the cluster, by a receipt that was verified.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct IngestedItem {
    pub item: ItemId,
    pub size_bytes: u64,
    pub blake3: ItemDigest,
    pub sha256: Sha256Digest,
    pub sealed_at: UnixMillis,
    /// Ledger position of the seal.
    pub record: RecordSeq,
    pub sealed_as: SealedDescription,
    /// The receipt file, byte for byte.
    pub receipt: Bytes,
    pub receipt_path: Option<PathBuf>,
    /// True where the original was in the cluster already.
    pub already_ingested: bool,
    /// Another file that this one is a copy of, where it was ingested from there.
    pub copy_of: Option<String>,
    /// The item that it was by an earlier receipt, and that the cluster does not know any more.
    pub lost_as: Option<ItemId>,
    /// True where the item was disposed of or removed since. It was not sent again.
    pub is_gone: bool,
    /// True where the item was lost in the cluster, and this file has brought it back.
    pub recovered: bool,
    /// False where the file was known by samples and times alone. That is no reason to clear a card.
    pub is_read_whole: bool,
}

impl Client {
    /// Ingests a file; see the module. `progress` is called on the way, on this task. After any error, another run is
    /// safe and resumes.
    pub async fn ingest_file(
        &self,
        path: &Path,
        original: &OriginalDetails,
        options: &IngestOptions,
        verify: &ReceiptVerifier,
        mut progress: impl FnMut(IngestProgress) + Send,
    ) -> Result<IngestedItem, IngestError> {
        let reader = Reader::open(path, options).map_err(IngestError::file_error_mapper("read", path))?;
        // A small original costs its node less than the calls that another node would add.
        let is_small = reader.size_bytes() <= limits::SMALL_ORIGINAL_BYTES_MAX as u64;
        // A single call shows no progress. If a slow link may need longer for it than the caller waits, send a stream
        // instead.
        let in_time = Duration::from_secs(reader.size_bytes() / limits::CALL_BYTES_PER_SECOND_MIN) <= options.patience;
        let job = Ingest {
            is_one_call: is_small && in_time,
            client: &if is_small { self.clone() } else { self.for_upload().await },
            path,
            original,
            options,
            verify,
            reader,
            lost_as: &OnceLock::new(),
            recovers: &options.recovers.map_or_else(OnceLock::new, OnceLock::from),
        };
        let mut name = EntryName::new(self.cluster(), &job.sampled_content_fingerprint().await?);
        let _in_hand = options.station.lock_original(&name).await;
        if options.recovers.is_none()
            && let Some(known) = job.find_already_ingested(&mut name, &mut progress).await?
            && !job.has_unreported_claims(&name, &known).await?
        {
            return Ok(known);
        }
        let done = match &options.batches {
            Some(batches) if is_small => {
                Box::pin(job.ingest_batched_if_possible(batches, &name, &mut progress)).await?
            }
            _ => job.ingest_unbatched(&name, &mut progress).await?,
        };
        let recovered = job.recovers.get() == Some(&done.item);
        let already_ingested = done.already_ingested && !recovered;
        Ok(IngestedItem { lost_as: job.lost_as.get().copied(), recovered, already_ingested, ..done })
    }
}

#[derive(Clone)]
struct Ingest<'a> {
    client: &'a Client,
    path: &'a Path,
    original: &'a OriginalDetails,
    options: &'a IngestOptions,
    verify: &'a ReceiptVerifier,
    reader: Reader,
    /// Whether it needs no stream when it goes alone.
    is_one_call: bool,
    lost_as: &'a OnceLock<ItemId>,
    /// The item that this file is, and that the cluster cannot read.
    recovers: &'a OnceLock<ItemId>,
}

impl Ingest<'_> {
    /// By what the station knows the original again.
    async fn sampled_content_fingerprint(&self) -> Result<[u8; 32], IngestError> {
        if self.original.derived.is_some() {
            // The same bytes may be known as an original, or as made in another way.
            let sample = self.run_on_reader_thread(Reader::sample_digest).await?;
            return Ok(blake3::keyed_hash(&sample, station::description_digest(self.original).as_bytes()).into());
        }
        if self.reader.size_bytes() > 0 {
            return self.run_on_reader_thread(Reader::sample_digest).await;
        }
        // Nothing but names and times tells empty recordings apart, and each says that one was begun.
        let name = self.path.file_name().unwrap_or_default().as_encoded_bytes();
        Ok(blake3::Hasher::new().update(name).update(&self.reader.file_state().modified_time_bytes()).finalize().into())
    }

    /// The original may be in the cluster already: the station remembers it, or its receipt stands beside it.
    async fn find_already_ingested(
        &self,
        name: &mut EntryName,
        progress: &mut (impl FnMut(IngestProgress) + Send),
    ) -> Result<Option<IngestedItem>, IngestError> {
        while let Some(Entry::Sealed(sealed)) = self.read_state_entry(name).await? {
            let Some((item, blake3)) = sealed.item_and_digest() else { break };
            let looks_the_same = sealed.look == self.reader.file_state() && !self.options.reread;
            if !looks_the_same {
                self.hash_up_to(self.reader.size_bytes(), progress).await?;
                let digests = self.digests()?;
                if digests.blake3 != blake3 {
                    let whole = EntryName::new(self.client.cluster(), digests.blake3.as_bytes());
                    if *name == whole {
                        break;
                    }
                    // Another original, of which no sample differs: it goes by the whole of it.
                    *name = whole;
                    continue;
                }
            }
            // Not known there any more: it is sent again.
            let Some(mut done) = self.read_or_refetch_known_receipt(item, blake3, progress).await? else { break };
            done.is_read_whole = !looks_the_same || self.reader.is_sampled_whole();
            // One that is gone was moved here, or its card was mounted elsewhere.
            done.copy_of =
                Some(sealed.path).filter(|path| *path != self.absolute_path_text() && Path::new(path).exists());
            if !looks_the_same && done.copy_of.is_none() {
                self.write_sealed_entry(name, &done, sealed.said).await?;
            }
            return Ok(Some(done));
        }
        // An item that was sealed without the old system's claims is not this one, and the old store is never written to.
        if self.original.derived.is_some() || self.is_from_takeover() {
            return Ok(None);
        }
        self.adopt_receipt_beside_file(name, progress).await
    }

    /// Whether a known original comes with a mark, label, activity or name that the cluster may not have heard of. A
    /// takeover compares with the old store by itself.
    async fn has_unreported_claims(&self, name: &EntryName, known: &IngestedItem) -> Result<bool, IngestError> {
        let mut news = self.hash_claims_that_keep_footage();
        if let Some(activity) = &known.sealed_as.activity {
            news.remove(&station::activity_claim_digest(activity));
        }
        if news.is_empty() || known.is_gone || self.is_from_takeover() {
            return Ok(false);
        }
        Ok(!matches!(self.read_state_entry(name).await?, Some(Entry::Sealed(sealed)) if sealed.said.is_superset(&news)))
    }

    fn hash_claims_that_keep_footage(&self) -> BTreeSet<String> {
        station::hash_claims_that_keep_footage(self.original)
    }

    fn is_from_takeover(&self) -> bool {
        self.original.facts.as_ref().is_some_and(|facts| facts.findings.contains(&Finding::TakenOver))
    }

    /// For an original that is known to be sealed: only its receipt is needed, which may have to be fetched again. None
    /// if the cluster does not know the item.
    async fn read_or_refetch_known_receipt(
        &self,
        item: ItemId,
        blake3: ItemDigest,
        progress: &mut (impl FnMut(IngestProgress) + Send),
    ) -> Result<Option<IngestedItem>, IngestError> {
        let fits = |(path, receipt): (PathBuf, Vec<u8>)| {
            let facts = (self.verify)(&receipt).ok()?;
            self.is_receipt_for(&facts, item, blake3).then(|| item_from_receipt(&facts, receipt.into(), Some(path)))
        };
        let there =
            match self.run_on_file_thread(|places| Ok(places.read_beside_if_stored_there())).await?.and_then(fits) {
                None => self
                    .run_on_file_thread(move |places| places.read_from_receipt_folder(item, &blake3))
                    .await?
                    .and_then(fits),
                beside => beside,
            };
        let mut done = match (self.fetch_known_receipt(item, blake3, progress).await, there) {
            (Ok(None), _) => return Ok(None),
            (Ok(Some(_)), Some(done)) => done,
            (Err(IngestError::Client(error)), Some(done))
                if error.is_refused_for(Reason::Disposed) || error.is_refused_for(Reason::Removed) =>
            {
                IngestedItem { is_gone: true, ..done }
            }
            // Only an item that is there is refused so.
            (Err(IngestError::Client(error)), Some(done))
                if error.is_refused_for(Reason::OutsideUnit) || error.is_refused_for(Reason::Restricted) =>
            {
                done
            }
            (Err(error), _) => return Err(error),
            (Ok(Some((facts, receipt))), None) => {
                let path = self.store_receipt(&facts, receipt.clone()).await?;
                item_from_receipt(&facts, receipt, path)
            }
        };
        done.already_ingested = true;
        Ok(Some(done))
    }

    /// The cluster's own receipt of an original that it should have; none where it cannot read the item or does
    /// not know it. The receipts of an unknown item are set aside at once, so that nobody clears a card on their word.
    async fn fetch_known_receipt(
        &self,
        item: ItemId,
        blake3: ItemDigest,
        progress: &mut (impl FnMut(IngestProgress) + Send),
    ) -> Result<Option<(ReceiptFacts, Bytes)>, IngestError> {
        let receipt = match self
            .ask_through_outages(progress, FetchReceiptRequest { item_id: item.into(), check_stored: true })
            .await
        {
            Ok(answer) if answer.lost => {
                self.recovers.get_or_init(|| item);
                return Ok(None);
            }
            Err(IngestError::Client(error)) if error.is_refused_for(Reason::NotFound) => {
                self.lost_as.get_or_init(|| item);
                return self
                    .run_on_file_thread(move |places| places.rename_receipts_as_lost(item, &blake3))
                    .await
                    .map(|()| None);
            }
            answer => answer?.receipt,
        };
        let rejected = |detail| IngestError::ReceiptRejected { path: self.path.to_owned(), item, detail };
        let facts = (self.verify)(&receipt).map_err(rejected)?;
        if self.is_receipt_for(&facts, item, blake3) {
            return Ok(Some((facts, receipt)));
        }
        let ReceiptFacts { cluster, item: other, blake3, .. } = facts;
        Err(rejected(msg!("receipt-for-other-content", item = other, cluster, digest = blake3)))
    }

    fn is_receipt_for(&self, facts: &ReceiptFacts, item: ItemId, blake3: ItemDigest) -> bool {
        (facts.cluster, facts.item, facts.blake3) == (self.client.cluster(), item, blake3)
    }

    /// A receipt that stands beside the file says so itself, if it is this file's: another station may have put it there.
    /// Without a policy anybody can make one that verifies, and on its word a card is cleared: so the cluster is asked too.
    async fn adopt_receipt_beside_file(
        &self,
        name: &EntryName,
        progress: &mut (impl FnMut(IngestProgress) + Send),
    ) -> Result<Option<IngestedItem>, IngestError> {
        let Some((path, receipt)) = self.run_on_file_thread(|places| Ok(places.read_beside_original())).await? else {
            return Ok(None);
        };
        let size_bytes = self.reader.size_bytes();
        let ours = |facts: &ReceiptFacts| facts.cluster == self.client.cluster() && facts.size_bytes == size_bytes;
        let Some(facts) = (self.verify)(&receipt).ok().filter(ours) else { return Ok(None) };
        self.hash_up_to(size_bytes, progress).await?;
        if self.digests()?.check_against_receipt(&facts).is_err() {
            return Ok(None);
        }
        let known = match self.fetch_known_receipt(facts.item, facts.blake3, progress).await {
            // The item has other bytes, or is another unit's.
            Err(IngestError::ReceiptRejected { .. }) => None,
            Err(IngestError::Client(error)) if error.is_refused_for(Reason::OutsideUnit) => None,
            known => known?,
        };
        if known.is_none() {
            return Ok(None);
        }
        let receipt = Bytes::from(receipt);
        // One on a card goes when the card is cleared.
        let path = if self.options.receipt == ReceiptDestination::Beside && !self.reader.is_on_card() {
            Some(path)
        } else {
            self.store_receipt(&facts, receipt.clone()).await?
        };
        let done = IngestedItem { already_ingested: true, ..item_from_receipt(&facts, receipt, path) };
        self.write_sealed_entry(name, &done, station::companion_name_claim_digest(self.original).into_iter().collect())
            .await?;
        Ok(Some(done))
    }

    async fn read_state_entry(&self, name: &EntryName) -> Result<Option<Entry>, IngestError> {
        let name = name.clone();
        self.run_on_file_thread(move |places| places.station.read_entry(&name)).await
    }

    async fn write_sealed_entry(
        &self,
        name: &EntryName,
        done: &IngestedItem,
        said: BTreeSet<String>,
    ) -> Result<(), IngestError> {
        let sealed =
            SealedOriginal::new(done.item, done.blake3, self.reader.file_state(), self.absolute_path_text(), said);
        let name = name.clone();
        self.run_on_file_thread(move |places| places.station.write_entry(&name, &Entry::Sealed(sealed))).await
    }

    async fn store_receipt(&self, facts: &ReceiptFacts, receipt: Bytes) -> Result<Option<PathBuf>, IngestError> {
        let item = facts.item;
        let blake3 = facts.blake3;
        // The receipt of a lost item may be in the way, where the station does not remember that item.
        let there = self
            .run_on_file_thread(move |places| {
                Ok([
                    places.read_beside_if_stored_there(),
                    places.read_from_receipt_folder(item, &blake3).unwrap_or_default(),
                ])
            })
            .await?;
        for found in there {
            let other = found.and_then(|(_, receipt)| (self.verify)(&receipt).ok());
            if let Some(other) =
                other.filter(|other| other.item != item && self.is_receipt_for(other, other.item, blake3))
            {
                // On any other answer the old receipt stays, and the new one gets another name.
                let _ = Box::pin(self.fetch_known_receipt(other.item, blake3, &mut |_| {})).await;
            }
        }
        self.run_on_file_thread(move |places| places.write_receipt(item, &blake3, &receipt)).await
    }

    fn absolute_path_text(&self) -> String {
        std::path::absolute(self.path).unwrap_or_else(|_| self.path.to_owned()).display().to_string()
    }

    /// Reads and writes small files on a thread of their own, so that other originals in the same task need not wait.
    async fn run_on_file_thread<T: Send + 'static>(
        &self,
        work: impl FnOnce(&Places) -> Result<T, IngestError> + Send + 'static,
    ) -> Result<T, IngestError> {
        let places = self.receipt_locations();
        let done = tokio::task::spawn_blocking(move || work(&places));
        done.await.map_err(|_| ClientError::protocol(msg!("file-thread-died")))?
    }

    fn receipt_locations(&self) -> Places {
        Places {
            original: self.path.to_owned(),
            name: self.original.file_name.clone(),
            wanted: self.options.receipt.clone(),
            station: Arc::clone(&self.options.station),
            on_card: self.reader.is_on_card(),
        }
    }

    /// Begins, sends and remembers the original, outside any batch.
    async fn ingest_unbatched(
        &self,
        name: &EntryName,
        progress: &mut (impl FnMut(IngestProgress) + Send),
    ) -> Result<IngestedItem, IngestError> {
        let known_as = name.clone();
        let description = station::description_digest(self.original);
        let begun = self
            .run_on_file_thread(move |places| places.station.resume_or_begin_upload(&known_as, description))
            .await?;
        let done = match self.upload_and_store_receipt(name, &begun, progress).await {
            Err(error) if (begun.continued && error.is_from_stale_upload()) || error.is_lost_upload() => {
                let known_as = name.clone();
                let description = station::description_digest(self.original);
                let anew = self
                    .run_on_file_thread(move |places| places.station.begin_new_upload(&known_as, description))
                    .await?;
                self.upload_and_store_receipt(name, &anew, progress).await
            }
            outcome => outcome,
        }?;
        self.write_sealed_entry(name, &done, self.hash_claims_that_keep_footage()).await?;
        Ok(done)
    }

    async fn upload_and_store_receipt(
        &self,
        name: &EntryName,
        state: &UploadState,
        progress: &mut (impl FnMut(IngestProgress) + Send),
    ) -> Result<IngestedItem, IngestError> {
        let stored = if self.is_one_call {
            self.ingest_small(&state.key, progress).await?
        } else {
            self.ingest_large(name, state, progress).await?
        };
        self.verify_and_store_receipt(stored, progress).await
    }

    async fn verify_and_store_receipt(
        &self,
        Stored { item, receipt, was_there }: Stored,
        progress: &mut (impl FnMut(IngestProgress) + Send),
    ) -> Result<IngestedItem, IngestError> {
        let receipt = match receipt {
            Some(receipt) => receipt,
            None => self.wait_for_receipt(item, progress).await?,
        };
        let facts = self.check_receipt(item, &receipt)?;
        let path = self.store_receipt(&facts, receipt.clone()).await?;
        Ok(IngestedItem { already_ingested: was_there, ..item_from_receipt(&facts, receipt, path) })
    }

    /// Only a receipt that verifies and speaks of these very bytes is kept.
    fn check_receipt(&self, item: ItemId, receipt: &[u8]) -> Result<ReceiptFacts, IngestError> {
        let rejected = |detail| IngestError::ReceiptRejected { path: self.path.to_owned(), item, detail };
        let facts = (self.verify)(receipt).map_err(rejected)?;
        if (facts.cluster, facts.item) != (self.client.cluster(), item) {
            return Err(rejected(msg!("receipt-for-other-item", item = facts.item, cluster = facts.cluster)));
        }
        self.digests()?.check_against_receipt(&facts).map_err(rejected)?;
        Ok(facts)
    }

    async fn run_on_reader_thread<T: Send + 'static>(
        &self,
        work: impl FnOnce(&Reader) -> io::Result<T> + Send + 'static,
    ) -> Result<T, IngestError> {
        let reader = self.reader.clone();
        tokio::task::spawn_blocking(move || work(&reader))
            .await
            .map_err(|_| ClientError::protocol(msg!("ingest-reader-thread-died")))?
            .map_err(|error| self.map_read_error(error))
    }

    /// The digests of the whole file, provided that it is still the file that was opened.
    fn digests(&self) -> Result<reading::Digests, IngestError> {
        self.reader.final_digests().map_err(|error| self.map_read_error(error))
    }

    fn map_read_error(&self, error: io::Error) -> IngestError {
        if reading::is_file_changed_error(&error) {
            IngestError::FileChanged { path: self.path.to_owned() }
        } else {
            IngestError::File { doing: "read", path: self.path.to_owned(), source: error }
        }
    }

    fn require_same_digest<T: PartialEq + std::fmt::Display>(
        &self,
        what: Message,
        theirs: &T,
        ours: &T,
    ) -> Result<(), IngestError> {
        if theirs == ours {
            return Ok(());
        }
        Err(IngestError::DigestMismatch {
            path: self.path.to_owned(),
            what,
            theirs: theirs.to_string(),
            ours: ours.to_string(),
        })
    }

    fn description_to_wire(&self) -> OriginalDescription {
        let recovers_item_id = self.recovers.get().copied().map(Into::into).unwrap_or_default();
        OriginalDescription { recovers_item_id, ..self.original.into() }
    }
}

impl From<&OriginalDetails> for OriginalDescription {
    fn from(original: &OriginalDetails) -> Self {
        Self {
            device_id: original.device.to_string(),
            unit_id: original.unit.to_string(),
            derived: original.derived.clone(),
            facts: original.facts.as_ref().map(Into::into),
            recovers_item_id: Bytes::new(),
            file_name: original.file_name.clone(),
            file_name_bytes: original.file_name_bytes.clone().unwrap_or_default(),
            recorded_start_unix_ms: original.recorded_start.0,
            recorded_end_unix_ms: original.recorded_end.0,
            activity_id: original.activity.as_ref().map(ToString::to_string).unwrap_or_default(),
            labels: original.labels.clone().into_iter().collect(),
            media_type: original.media_type.map_or("", MediaType::name).to_owned(),
            device_proof: original
                .device_proof
                .clone()
                .map(|(scheme, value)| strongroom_proto::ingest::DeviceProof { scheme, value }),
        }
    }
}

struct Stored {
    item: ItemId,
    /// None while its checkpoint is not cosigned.
    receipt: Option<Bytes>,
    /// Whether the cluster knew the recording from before.
    was_there: bool,
}

fn item_from_receipt(facts: &ReceiptFacts, receipt: Bytes, receipt_path: Option<PathBuf>) -> IngestedItem {
    IngestedItem {
        item: facts.item,
        size_bytes: facts.size_bytes,
        blake3: facts.blake3,
        sha256: facts.sha256,
        sealed_at: facts.sealed_at,
        record: facts.record,
        sealed_as: facts.sealed_as.clone(),
        receipt,
        receipt_path,
        already_ingested: false,
        copy_of: None,
        lost_as: None,
        is_gone: false,
        recovered: false,
        is_read_whole: true,
    }
}

fn protocol_error(refusal: Refusal) -> ClientError {
    ClientError::protocol(refusal.message)
}

#[cfg(test)]
mod tests;
