//! The only way in which the station drops a whole copy of its own accord. The copy may be the last, so the cluster reads the item
//! back first. During an outage nothing is dropped.

use std::collections::BTreeSet;

use tokio::task::block_in_place;

use crate::journal::Id;
use crate::link::{Confirmed, Missed, log_journal_write_error};
use crate::service::Service;

/// So much of the spool is kept free while the cluster answers, for the next outage.
const FREE_SHARE: u64 = 4;

/// That a copy may go. Only this module makes one.
pub(crate) struct Droppable<'a>(&'a str);

impl Droppable<'_> {
    pub(crate) const fn id(&self) -> &str {
        self.0
    }
}

/// Asks the cluster about a sealed copy. A lost item is sent again, and a disposed or removed one is dropped.
/// With `is_spare` it is dropped too where the cluster has read these very bytes back.
pub(crate) async fn reconcile_and_drop_if_spare(service: &Service, id: &str, is_spare: bool) -> Result<(), Missed> {
    if confirm_resend_or_drop(service, id, is_spare).await? && is_spare {
        log_journal_write_error(block_in_place(|| service.spool.drop_sealed_copy(&Droppable(id))));
    }
    Ok(())
}

/// As [`reconcile_and_drop_if_spare`] with a read-back, of a copy that stays.
pub(crate) async fn reconcile_with_read_back(service: &Service, id: &str) -> Result<(), Missed> {
    confirm_resend_or_drop(service, id, true).await.map(drop)
}

async fn confirm_resend_or_drop(
    Service { link, spool, .. }: &Service,
    id: &str,
    reads_back: bool,
) -> Result<bool, Missed> {
    let Some((known, item)) = spool.find_remembered_file(id).and_then(|known| Some((known, known.item?))) else {
        return Ok(false);
    };
    if !link.is_online() {
        return Err(Missed::Outage);
    }
    match link.confirm_item_stored(item, reads_back).await? {
        Confirmed::Stored(receipt) => return Ok(receipt.blake3 == known.blake3),
        Confirmed::Lost(recovers) => {
            log_journal_write_error(block_in_place(|| spool.reset_and_queue_for_resend(id, recovers)).map(drop))
        }
        Confirmed::Gone { .. } => log_journal_write_error(block_in_place(|| spool.drop_sealed_copy(&Droppable(id)))),
    }
    Ok(false)
}

/// Drops the oldest sealed copies until so many bytes fit. Returns whether they do.
pub(crate) async fn make_room(service: &Service, size_bytes: u64) -> bool {
    let mut tried = BTreeSet::<Id>::new();
    loop {
        let Ok(room) = block_in_place(|| service.spool.measure_space()) else { return false };
        if size_bytes <= room.free_bytes {
            return true;
        }
        let Some(id) = service.spool.oldest_sealed_entry_id(&tried) else { return false };
        if size_bytes > room.free_bytes + room.sealed_bytes {
            return false;
        }
        if let Err(Missed::Outage) = reconcile_and_drop_if_spare(service, &id, true).await {
            service.link.mark_contact_check_due();
            return false;
        }
        tried.insert(id);
    }
}

pub(crate) async fn drop_copies_to_restore_reserve(service: &Service) {
    if let Ok(room) = block_in_place(|| service.spool.measure_space()) {
        let wanted_bytes = room.free_bytes.saturating_add(room.stored_bytes) / FREE_SHARE;
        make_room(service, wanted_bytes.min(room.free_bytes + room.sealed_bytes)).await;
    }
}
