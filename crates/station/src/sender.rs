//! Sends what the spool holds, and asks daily what has become of it.

use std::collections::{BTreeMap, BTreeSet};
use std::path::PathBuf;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use strongroom_client::{
    Batches, Failure, IngestError, IngestOptions, IngestProgress, OriginalDetails, ReceiptDestination,
    UploadStateFolder,
};
use strongroom_types::media_facts::Finding;
use strongroom_types::station::Trouble;
use strongroom_types::{ItemId, Message, Reason, UnitId};
use tokio::task::{JoinSet, block_in_place};
use tokio::time::{Instant, sleep};

use crate::journal::{Entry, Reads};
use crate::link::{Missed, logged};
use crate::service::Service;
use crate::{blanks, dropping, lock, orders, reading};

const SOON: Duration = Duration::from_secs(1);
/// An upload that stands still for so long gives way, and goes on later where it was.
const PATIENCE: Duration = Duration::from_secs(30);
/// Each refusal is a record, so what was refused is tried seldom.
const AFTER_REFUSAL: Duration = Duration::from_secs(3600);
/// But one of the entries that a quota holds back finds out so often whether it was raised.
const QUOTA_PROBE: Duration = Duration::from_secs(300);
const ROOM_PERIOD: Duration = Duration::from_secs(300);
const DAY: Duration = Duration::from_secs(24 * 3600);
/// The label of a file that changed after it was taken: the BLAKE3 of what it was before.
const EARLIER: &str = "此前版本";

/// Why an entry is not sent now, and when it is tried again.
type Later = (Duration, Option<(Trouble, Message)>);

/// The entries that a quota has refused.
#[derive(Default)]
struct OverQuota(Mutex<BTreeSet<String>>);

impl OverQuota {
    /// Lets so many be sent before their time. One that was sealed meanwhile does not count.
    fn release(&self, service: &Service, count: usize) {
        let is_unsealed = |id: &String| service.spool.look(|slots| slots.get(id).is_some_and(|slot| !slot.is_sealed()));
        let next = || lock(&self.0).pop_first();
        std::iter::from_fn(next).filter(is_unsealed).take(count).for_each(|id| service.spool.release(&id));
    }
}

pub(crate) async fn send_all(service: Arc<Service>) {
    let (mut running, over_quota, mut probed) = (JoinSet::new(), Arc::new(OverQuota::default()), Instant::now());
    // All bays share the room for uploads.
    let batches = Batches::new();
    loop {
        if probed.elapsed() >= QUOTA_PROBE {
            probed = Instant::now();
            over_quota.release(&service, 1);
        }
        while batches.has_room()
            && service.link.is_online()
            && let Some((entry, source)) = service.spool.next()
        {
            let (service, over_quota) = (Arc::clone(&service), Arc::clone(&over_quota));
            let (room, batches) = (batches.room(entry.size_bytes).await, Arc::clone(&batches));
            running.spawn(async move {
                let _room = room;
                match Box::pin(send(&service, &entry, source, &over_quota, batches)).await {
                    Ok(item) => {
                        logged(block_in_place(|| service.spool.note_sealed(&entry.id, item)));
                        // There is room again. Two for one soon fill all places, and risk few refusals.
                        over_quota.release(&service, 2);
                    }
                    Err((wait, trouble)) => service.spool.defer(&entry.id, wait, trouble),
                }
            });
        }
        tokio::select! {
            Some(_) = running.join_next() => {}
            () = service.spool.bell.notified() => {}
            () = sleep(SOON) => {}
        }
    }
}

async fn send(
    service: &Service,
    entry: &Entry,
    source: Option<PathBuf>,
    over_quota: &OverQuota,
    batches: Arc<Batches>,
) -> Result<ItemId, Later> {
    let Service { link, spool, config, .. } = service;
    let outage = || {
        link.doubt();
        (3 * SOON, None)
    };
    // A check may also have ended since the entry was taken from the queue.
    let is_outdated = || spool.look(|slots| slots.get(&entry.id).is_some_and(|slot| slot.entry.facts != entry.facts));
    if blanks::is_pending(service, &entry.id) || is_outdated() {
        return Err((SOON, None));
    }
    link.enter_dockings().await.map_err(|_| outage())?;
    match orders::may_send(service, entry.known.blake3).await {
        Ok(true) => {}
        // Where the order is to erase it, the next round does.
        Ok(false) => return Err((AFTER_REFUSAL, Some((Trouble::Secret, Message::none())))),
        Err(Missed::Outage) => return Err(outage()),
        Err(Missed::Refused(why)) => return Err((60 * SOON, Some((Trouble::Refused, why)))),
    }
    let original = original(service, entry)?;
    let (path, key) = match &source {
        Some(source) => (source.clone(), None),
        None => block_in_place(|| spool.copy(&entry.id))
            .map_err(|error| (AFTER_REFUSAL, Some((Trouble::SpoolFailed, Message::prose(error)))))?,
    };
    blanks::forgo(service, entry);
    let options = IngestOptions {
        receipt: ReceiptDestination::In(config.state.join("receipts")),
        patience: PATIENCE,
        recovers: entry.recovers,
        expected: Some(entry.known.blake3),
        key,
        batches: Some(batches),
        ..IngestOptions::new(Arc::new(UploadStateFolder::with_seed(entry.seed)))
    };
    let progress = |progress| match progress {
        IngestProgress::Committed { arrived_bytes, .. } => spool.note_sent(&entry.id, arrived_bytes),
        IngestProgress::Hashing { .. } | IngestProgress::Sealing | IngestProgress::Waiting { .. } => {}
    };
    let error = match link.client().ingest_file(&path, &original, &options, &*link.cluster.verify, progress).await {
        Ok(sealed) => return Ok(sealed.item),
        Err(error) => error,
    };
    tracing::warn!(bay = entry.bay, entry = entry.id, %error, "a file was not sent");
    if matches!(&error, IngestError::Client(error) if error.is(Reason::QuotaExceeded)) {
        lock(&over_quota.0).insert(entry.id.clone());
    }
    let is_removed = matches!(&error, IngestError::Client(error) if error.is(Reason::Removed));
    let (trouble, why) = match error {
        IngestError::Client(error) => match Missed::from(error) {
            Missed::Outage => return Err(outage()),
            // It was removed while it was sent. The next round erases it.
            Missed::Refused(_) if is_removed => return Err((AFTER_REFUSAL, None)),
            // Somebody else has recovered the item, or it was written off. The copy is then sent as any other.
            Missed::Refused(_) if entry.recovers.is_some() => {
                logged(block_in_place(|| spool.send_again(&entry.id, None)).map(drop));
                return Err((SOON, None));
            }
            Missed::Refused(why) => (Trouble::Refused, why),
        },
        IngestError::Stalled { .. } => return Err(outage()),
        // Its docking finds that out, and reads the card again.
        IngestError::File { .. } | IngestError::FileChanged { .. } if source.is_some() => {
            logged(block_in_place(|| spool.discard(&entry.id)));
            return Err((SOON, None));
        }
        IngestError::FileChanged { .. } if block_in_place(|| take_as_it_is(service, entry)) => {
            return Err((SOON, None));
        }
        IngestError::File { .. } | IngestError::FileChanged { .. } => {
            (Trouble::SpoolFailed, Failure::from(error).message().clone())
        }
        IngestError::DigestMismatch { .. } | IngestError::ReceiptRejected { .. } => {
            (Trouble::Refused, Failure::from(error).message().clone())
        }
    };
    Err((AFTER_REFUSAL, Some((trouble, why))))
}

/// The spool's disk has changed a copy. It may be all that is left, so it is sent as one of several versions. The next
/// docking finds that the card differs, and copies it again.
fn take_as_it_is(service: &Service, entry: &Entry) -> bool {
    let read = service.spool.copy(&entry.id).and_then(|(path, key)| match path.metadata()?.len() == entry.size_bytes {
        true => reading::digest(&path, key.as_ref()),
        false => Err(std::io::ErrorKind::UnexpectedEof.into()),
    });
    let Ok(blake3) = read else { return false };
    tracing::error!(entry = entry.id, "a copy has changed in the spool");
    let change =
        |entry: &mut Entry| (entry.known.blake3, entry.known.reads, entry.recovers) = (blake3, Reads::Differ, None);
    blake3 != entry.known.blake3 && service.spool.update(&entry.id, change).is_ok()
}

fn original(service: &Service, entry: &Entry) -> Result<OriginalDetails, Later> {
    let camera = service.link.roster().unwrap_or_default().camera(&entry.claims);
    // The register has no row for an empty file.
    if camera.is_secret && entry.size_bytes == 0 {
        return Err((60 * SOON, Some((Trouble::Secret, Message::text(camera.device)))));
    }
    let mut facts = entry.facts.clone();
    if let Some(film) = entry.film.as_ref().and_then(|film| block_in_place(|| service.spool.find(film))) {
        // Once it is sealed, a companion cannot be tied to its recording.
        facts.companion_of = Some(film.item.ok_or((SOON, None))?);
    }
    facts.findings.extend(camera.is_disputed.then_some(Finding::DeviceDisputed));
    facts.findings.extend(match entry.known.reads {
        Reads::Once => Some(Finding::ReadOnce),
        Reads::Differ => Some(Finding::ReadsDiffer),
        Reads::Twice => None,
    });
    Ok(OriginalDetails {
        device: camera.device,
        unit: UnitId::clone(&service.config.unit),
        file_name: entry.file_name.clone(),
        file_name_bytes: entry.file_name_bytes.as_ref().map(|bytes| bytes.to_vec().into()),
        recorded_start: entry.start,
        recorded_end: entry.end,
        activity: None,
        labels: entry.earlier.iter().map(|digest| (EARLIER.to_owned(), digest.to_string())).collect::<BTreeMap<_, _>>(),
        media_type: entry.media_type,
        device_proof: None,
        derived: None,
        facts: Some(facts),
    })
}

/// Reviews each copy that has a receipt: at the start, daily, and after each outage, which may have been a restore. Meanwhile it keeps
/// room for the next outage.
pub(crate) async fn review_daily(service: Arc<Service>) {
    let Service { link, spool, config, .. } = &*service;
    loop {
        let (began, return_count) = (Instant::now(), link.contact().return_count.max(1));
        let sealed = |entry: &Entry| entry.known.item.map(|item| (entry.id.clone(), item, entry.taken_at));
        for (id, item, taken_at) in
            spool.look(|slots| slots.values().filter_map(|slot| sealed(&slot.entry)).collect::<Vec<_>>())
        {
            let age = Duration::from_millis(link.client().now().since_ms(taken_at).max(0).unsigned_abs());
            while let Err(missed) = dropping::review(&service, &id, age >= config.keep.duration()).await {
                if let Missed::Refused(why) = missed {
                    tracing::warn!(item_id = %item, error = why.english(), "the cluster did not confirm an item; its copy stays");
                    break;
                }
                sleep(3 * SOON).await;
            }
        }
        let mut made_room_at = Instant::now();
        while began.elapsed() < DAY && link.contact().return_count <= return_count {
            sleep(3 * SOON).await;
            if made_room_at.elapsed() >= ROOM_PERIOD && link.is_online() {
                dropping::keep_room(&service).await;
                made_room_at = Instant::now();
            }
        }
    }
}
