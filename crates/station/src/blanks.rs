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
use crate::link::logged;
use crate::reading;
use crate::service::Service;
use crate::spool::{BlankCheck, Slot};

const POLL_INTERVAL: Duration = Duration::from_millis(250);
/// A copy that has waited so long for its turn, or for its check, is sent unchecked. Until it is sealed, the station's disk may have the only one.
const WAIT_MAX: Duration = Duration::from_secs(30 * 60);

/// Whether the upload of an entry has to wait.
pub(crate) fn is_pending(service: &Service, id: &str) -> bool {
    let is_pending = |slot: &Slot| slot.blank_check == BlankCheck::Running || is_due(service, slot);
    service.spool.look(|slots| slots.get(id).is_some_and(is_pending))
}

/// Runs a check on each processor, the oldest copy first. It never returns.
pub(crate) async fn check_all(service: Arc<Service>) {
    let (mut running, at_once) = (JoinSet::new(), std::thread::available_parallelism().map_or(1, usize::from));
    loop {
        while running.len() < at_once
            && let Some(entry) = service.spool.begin_blank_check(|slot| is_due(&service, slot))
        {
            running.spawn(check(Arc::clone(&service), entry));
        }
        tokio::select! {
            Some(_) = running.join_next() => {}
            () = tokio::time::sleep(POLL_INTERVAL) => {}
        }
    }
}

/// Notes that an upload begins without a result. A later one would change its description, and so begin another upload.
pub(crate) fn forgo(service: &Service, entry: &Entry) {
    if lacks_check(entry) {
        logged(block_in_place(|| service.spool.update(&entry.id, |own| own.goes_unchecked = true)).map(drop));
    }
}

fn is_due(service: &Service, slot: &Slot) -> bool {
    matches!(slot.blank_check, BlankCheck::NotBegun(since) if since.elapsed() < WAIT_MAX)
        && service.config.detect_blanks
        && !slot.is_sealed()
        && slot.source.is_none()
        && lacks_check(&slot.entry)
}

fn lacks_check(Entry { facts, media_type, start, end, recovers, goes_unchecked, .. }: &Entry) -> bool {
    !goes_unchecked
        && recovers.is_none()
        && facts.blanks().next().is_none()
        && blanks::can_have(facts, *media_type, end.since_ms(*start))
}

async fn check(service: Arc<Service>, mut entry: Entry) {
    let checked = tokio::time::timeout(WAIT_MAX, Box::pin(detect(&service, &mut entry))).await;
    if let Err(why) = checked.unwrap_or_else(|_| Err(Failure::failed(msg!("viewing-timed-out", duration = WAIT_MAX)))) {
        tracing::warn!(entry = entry.id, error = why.message().english(), "a file was not checked for blanks");
    }
    if entry.facts.blanks().next().is_some() {
        let MediaFacts { dark, silent, .. } = entry.facts;
        let note = |own: &mut Entry| (own.facts.dark, own.facts.silent) = (dark, silent);
        logged(block_in_place(|| service.spool.update(&entry.id, note)).map(drop));
    }
    service.spool.end_blank_check(&entry.id);
}

async fn detect(service: &Service, entry: &mut Entry) -> Result<(), Failure> {
    let open = || service.spool.copy(&entry.id).and_then(|(path, key)| Ok((reading::open(&path)?, key)));
    let (file, key) = block_in_place(open).map_err(Failure::file("read", &service.config.state))?;
    blanks::detect(LocalFile { file, key, size_bytes: entry.size_bytes }, &mut entry.facts).await
}
