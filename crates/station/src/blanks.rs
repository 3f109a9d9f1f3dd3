//! Checks each new copy for dark and silent stretches, while its camera is still being read.
//!
//! It reads the spool and never the camera, so an officer can leave as early as without it. The result is sealed with the item,
//! so the upload waits for it. A check that fails holds nothing up: the item is then sealed as not checked.

use std::sync::Arc;
use std::time::Duration;

use strongroom_client::Failure;
use strongroom_film::ffmpeg::blanks;
use strongroom_film::player::LocalFile;
use strongroom_types::{media_facts::MediaFacts, msg};
use tokio::task::{JoinSet, block_in_place};

use crate::journal::Entry;
use crate::link::log_journal_write_error;
use crate::reading;
use crate::service::Service;
use crate::spool::{BlankCheck, Slot};

const POLL_INTERVAL: Duration = Duration::from_millis(250);
/// A copy that has waited so long for its turn, or for its check, is sent unchecked. Until it is sealed, the station's disk may have the only one.
const WAIT_MAX: Duration = Duration::from_secs(30 * 60);

/// Whether the upload of an entry has to wait.
pub(crate) fn is_blank_check_pending(service: &Service, id: &str) -> bool {
    let is_pending = |slot: &Slot| slot.blank_check == BlankCheck::Running || is_check_due(service, slot);
    service.spool.with_all_entries(|slots| slots.get(id).is_some_and(is_pending))
}

/// Runs a check on each processor, the oldest copy first. It never returns.
pub(crate) async fn keep_checking_new_copies(service: Arc<Service>) {
    let mut running = JoinSet::new();
    let at_once = std::thread::available_parallelism().map_or(1, usize::from);
    loop {
        while running.len() < at_once
            && let Some(entry) = service.spool.claim_oldest_for_blank_check(|slot| is_check_due(&service, slot))
        {
            running.spawn(detect_and_store_blanks(Arc::clone(&service), entry));
        }
        tokio::select! {
            Some(_) = running.join_next() => {}
            () = tokio::time::sleep(POLL_INTERVAL) => {}
        }
    }
}

/// Notes that an upload begins without a result. A later one would change its description, and so begin another upload.
pub(crate) fn mark_entry_to_skip_blank_check(service: &Service, entry: &Entry) {
    if needs_blank_check(entry) {
        log_journal_write_error(
            block_in_place(|| service.spool.update_entry(&entry.id, |own| own.goes_unchecked = true)).map(drop),
        );
    }
}

fn is_check_due(service: &Service, slot: &Slot) -> bool {
    matches!(slot.blank_check, BlankCheck::NotBegun(since) if since.elapsed() < WAIT_MAX)
        && service.config.detect_blanks
        && !slot.is_sealed()
        && slot.source.is_none()
        && needs_blank_check(&slot.entry)
}

fn needs_blank_check(Entry { facts, media_type, start, end, recovers, goes_unchecked, .. }: &Entry) -> bool {
    !goes_unchecked
        && recovers.is_none()
        && facts.dark_and_silent_stretches().next().is_none()
        && blanks::may_have_blank_stretches(facts, *media_type, end.ms_since(*start))
}

async fn detect_and_store_blanks(service: Arc<Service>, mut entry: Entry) {
    let checked = tokio::time::timeout(WAIT_MAX, Box::pin(detect_blanks(&service, &mut entry))).await;
    if let Err(why) = checked.unwrap_or_else(|_| Err(Failure::failed(msg!("viewing-timed-out", duration = WAIT_MAX)))) {
        tracing::warn!(entry = entry.id, error = why.message().render_english(), "a file was not checked for blanks");
    }
    if entry.facts.dark_and_silent_stretches().next().is_some() {
        let MediaFacts { dark, silent, .. } = entry.facts;
        let note = |own: &mut Entry| (own.facts.dark, own.facts.silent) = (dark, silent);
        log_journal_write_error(block_in_place(|| service.spool.update_entry(&entry.id, note)).map(drop));
    }
    service.spool.end_blank_check(&entry.id);
}

async fn detect_blanks(service: &Service, entry: &mut Entry) -> Result<(), Failure> {
    let open = || {
        service
            .spool
            .locate_copy_encrypting_if_plain(&entry.id)
            .and_then(|(path, key)| Ok((reading::open_regular_file(&path)?, key)))
    };
    let (file, key) = block_in_place(open).map_err(Failure::file_error_mapper("read", &service.config.state))?;
    blanks::detect_blanks(LocalFile { file, key, size_bytes: entry.size_bytes }, &mut entry.facts).await
}
