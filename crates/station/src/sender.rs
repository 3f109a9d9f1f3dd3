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
use crate::link::{Missed, log_journal_write_error};
use crate::service::Service;
use crate::threads::lock;
use crate::{blanks, dropping, orders, reading};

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
    fn release_for_sending(&self, service: &Service, count: usize) {
        let is_unsealed =
            |id: &String| service.spool.with_all_entries(|slots| slots.get(id).is_some_and(|slot| !slot.is_sealed()));
        let next = || lock(&self.0).pop_first();
        std::iter::from_fn(next).filter(is_unsealed).take(count).for_each(|id| service.spool.release_for_sending(&id));
    }
}

pub(crate) async fn keep_sending_entries(service: Arc<Service>) {
    let mut running = JoinSet::new();
    let over_quota = Arc::new(OverQuota::default());
    let mut probed = Instant::now();
    // All bays share the room for uploads.
    let batches = Batches::new();
    loop {
        if probed.elapsed() >= QUOTA_PROBE {
            probed = Instant::now();
            over_quota.release_for_sending(&service, 1);
        }
        while batches.has_room()
            && service.link.is_online()
            && let Some((entry, source)) = service.spool.claim_next_to_send()
        {
            let service = Arc::clone(&service);
            let over_quota = Arc::clone(&over_quota);
            let room = batches.wait_for_room(entry.size_bytes).await;
            let batches = Arc::clone(&batches);
            running.spawn(async move {
                let _room = room;
                match Box::pin(upload_entry(&service, &entry, source, &over_quota, batches)).await {
                    Ok(item) => {
                        log_journal_write_error(block_in_place(|| {
                            service.spool.note_sealed_and_drop_useless_copies(&entry.id, item)
                        }));
                        // There is room again. Two for one soon fill all places, and risk few refusals.
                        over_quota.release_for_sending(&service, 2);
                    }
                    Err((wait, trouble)) => service.spool.defer_sending(&entry.id, wait, trouble),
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

async fn upload_entry(
    service: &Service,
    entry: &Entry,
    source: Option<PathBuf>,
    over_quota: &OverQuota,
    batches: Arc<Batches>,
) -> Result<ItemId, Later> {
    let Service { link, spool, config, .. } = service;
    let outage = || {
        link.mark_contact_check_due();
        (3 * SOON, None)
    };
    // A check may also have ended since the entry was taken from the queue.
    let is_outdated =
        || spool.with_all_entries(|slots| slots.get(&entry.id).is_some_and(|slot| slot.entry.facts != entry.facts));
    if blanks::is_blank_check_pending(service, &entry.id) || is_outdated() {
        return Err((SOON, None));
    }
    link.report_new_dockings().await.map_err(|_| outage())?;
    match orders::may_send(service, entry.known.blake3).await {
        Ok(true) => {}
        // Where the order is to erase it, the next round does.
        Ok(false) => return Err((AFTER_REFUSAL, Some((Trouble::Secret, Message::none())))),
        Err(Missed::Outage) => return Err(outage()),
        Err(Missed::Refused(why)) => return Err((60 * SOON, Some((Trouble::Refused, why)))),
    }
    let original = build_original_details(service, entry)?;
    let (path, key) = match &source {
        Some(source) => (source.clone(), None),
        None => block_in_place(|| spool.locate_copy_encrypting_if_plain(&entry.id))
            .map_err(|error| (AFTER_REFUSAL, Some((Trouble::SpoolFailed, Message::english_prose(error)))))?,
    };
    blanks::mark_entry_to_skip_blank_check(service, entry);
    let options = IngestOptions {
        receipt: ReceiptDestination::In(config.state.join("receipts")),
        patience: PATIENCE,
        recovers: entry.recovers,
        expected: Some(entry.known.blake3),
        key,
        batches: Some(batches),
        ..IngestOptions::new(Arc::new(UploadStateFolder::stateless_with_seed(entry.seed)))
    };
    let progress = |progress| match progress {
        IngestProgress::Committed { arrived_bytes, .. } => spool.set_sent_bytes(&entry.id, arrived_bytes),
        IngestProgress::Hashing { .. } | IngestProgress::Sealing | IngestProgress::Waiting { .. } => {}
    };
    let error = match link.client().ingest_file(&path, &original, &options, &*link.cluster.verify, progress).await {
        Ok(sealed) => return Ok(sealed.item),
        Err(error) => error,
    };
    tracing::warn!(bay = entry.bay, entry = entry.id, %error, "a file was not sent");
    if matches!(&error, IngestError::Client(error) if error.is_refused_for(Reason::QuotaExceeded)) {
        lock(&over_quota.0).insert(entry.id.clone());
    }
    let is_removed = matches!(&error, IngestError::Client(error) if error.is_refused_for(Reason::Removed));
    let (trouble, why) = match error {
        IngestError::Client(error) => match Missed::from(error) {
            Missed::Outage => return Err(outage()),
            // It was removed while it was sent. The next round erases it.
            Missed::Refused(_) if is_removed => return Err((AFTER_REFUSAL, None)),
            // Somebody else has recovered the item, or it was written off. The copy is then sent as any other.
            Missed::Refused(_) if entry.recovers.is_some() => {
                log_journal_write_error(block_in_place(|| spool.reset_and_queue_for_resend(&entry.id, None)).map(drop));
                return Err((SOON, None));
            }
            Missed::Refused(why) => (Trouble::Refused, why),
        },
        IngestError::Stalled { .. } => return Err(outage()),
        // Its docking finds that out, and reads the card again.
        IngestError::File { .. } | IngestError::FileChanged { .. } if source.is_some() => {
            log_journal_write_error(block_in_place(|| spool.discard_bad_copy(&entry.id)));
            return Err((SOON, None));
        }
        IngestError::FileChanged { .. } if block_in_place(|| adopt_digest_of_changed_copy(service, entry)) => {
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
fn adopt_digest_of_changed_copy(service: &Service, entry: &Entry) -> bool {
    let read = service.spool.locate_copy_encrypting_if_plain(&entry.id).and_then(|(path, key)| {
        match path.metadata()?.len() == entry.size_bytes {
            true => reading::hash_spooled_copy(&path, key.as_ref()),
            false => Err(std::io::ErrorKind::UnexpectedEof.into()),
        }
    });
    let Ok(blake3) = read else { return false };
    tracing::error!(entry = entry.id, "a copy has changed in the spool");
    let change =
        |entry: &mut Entry| (entry.known.blake3, entry.known.reads, entry.recovers) = (blake3, Reads::Differ, None);
    blake3 != entry.known.blake3 && service.spool.update_entry(&entry.id, change).is_ok()
}

fn build_original_details(service: &Service, entry: &Entry) -> Result<OriginalDetails, Later> {
    let camera = service.link.roster().unwrap_or_default().identify_camera(&entry.claims);
    // The register has no row for an empty file.
    if camera.is_secret && entry.size_bytes == 0 {
        return Err((60 * SOON, Some((Trouble::Secret, Message::text(camera.device)))));
    }
    let mut facts = entry.facts.clone();
    if let Some(film) = entry.film.as_ref().and_then(|film| block_in_place(|| service.spool.find_remembered_file(film)))
    {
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
pub(crate) async fn reconcile_sealed_copies_daily(service: Arc<Service>) {
    let Service { link, spool, config, .. } = &*service;
    loop {
        let began = Instant::now();
        let return_count = link.contact_state().return_count.max(1);
        let sealed = |entry: &Entry| entry.known.item.map(|item| (entry.id.clone(), item, entry.taken_at));
        for (id, item, taken_at) in
            spool.with_all_entries(|slots| slots.values().filter_map(|slot| sealed(&slot.entry)).collect::<Vec<_>>())
        {
            let age = Duration::from_millis(link.client().now().ms_since(taken_at).max(0).unsigned_abs());
            while let Err(missed) =
                dropping::reconcile_and_drop_if_spare(&service, &id, age >= config.keep.duration()).await
            {
                if let Missed::Refused(why) = missed {
                    tracing::warn!(item_id = %item, error = why.render_english(), "the cluster did not confirm an item; its copy stays");
                    break;
                }
                sleep(3 * SOON).await;
            }
        }
        let mut made_room_at = Instant::now();
        while began.elapsed() < DAY && link.contact_state().return_count <= return_count {
            sleep(3 * SOON).await;
            if made_room_at.elapsed() >= ROOM_PERIOD && link.is_online() {
                dropping::drop_copies_to_restore_reserve(&service).await;
                made_room_at = Instant::now();
            }
        }
    }
}
