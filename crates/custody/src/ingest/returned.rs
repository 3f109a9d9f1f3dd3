//! Bytes that arrive again after their item has gone.
//!
//! A removed secret is turned away, and the secrecy office is told. Disposed footage may be wanted after all, so it is sealed in
//! quarantine. Its retention counts from its first seal, so the legal office finds it among what is due.

pub(super) mod companions;

use strongroom_types::{ItemId, PrincipalId, Refusal, UnixMillis};

use crate::{
    base::step::Stop,
    field::envelope,
    holders::report,
    item::{
        Description, ITEMS, ItemRow, ReceivedOriginal, bytes, companion, derived,
        recording::Recording,
        tombstone::{self, Tombstone},
    },
    keeping::{
        restriction,
        standing::{self, ItemStatus},
    },
    registers::decision::Decision,
};

/// The refusal of a removed secret. The sighting is recorded.
pub(super) fn refuse_returned_secret_and_record(
    decision: &mut Decision<'_>,
    (about, original): (&Description, &ReceivedOriginal),
    by: &PrincipalId,
) -> Result<Option<Refusal>, Stop> {
    let removed = if bytes::are_enough_to_identify(original.size_bytes, about.is_companion()) {
        standing::find_removed_item_with_bytes(&*decision.rows, original.blake3)?
    } else {
        companions::find_matching_removed_item(decision, about, original)?
    };
    let Some((item, was)) = removed else { return Ok(None) };
    report::record_secret_sighting(decision, item, by, Some(&about.device))?;
    Ok(Some(was.refusal(item)))
}

/// Restricts a new item if its bytes wait for the secrecy office, if its camera is sealed, or if it was sent as the companion
/// of a `film` that is removed.
pub(super) fn restrict_if_suspect(
    decision: &mut Decision<'_>,
    (id, item): (ItemId, &ItemRow),
    film: Option<ItemId>,
) -> Result<(), Stop> {
    if let Some(film) = film
        && let Some(ItemStatus::Removed(_)) = standing::item_status(&*decision.rows, film)?
    {
        restriction::restrict_as_suspected_secret(decision, id, &format!("= {film}"), &item.sent_by)?;
    }
    let camera = &item.description.device;
    if bytes::SUSPECT.read(&*decision.rows, &item.original.blake3)? == Some(true) {
        restriction::restrict_as_suspected_secret(decision, id, &format!("= {camera}"), &item.sent_by)?;
    }
    envelope::restrict_if_camera_sealed(decision, (id, item), camera)
}

/// When the retention of these bytes began, if they were disposed of and no first copy of the footage is left. It begins `now`
/// beside a copy that two people chose to keep, since that may be held, and may turn out to be lost.
pub(super) fn earlier_retention_start(
    decision: &Decision<'_>,
    (about, original): (&Description, &ReceivedOriginal),
    now: UnixMillis,
) -> Result<Option<UnixMillis>, Stop> {
    if !is_footage(about) {
        return Ok(None);
    }
    retention_start_by_bytes(decision, (about, original), now)
}

/// A companion or a derived item stays as long as its footage.
fn is_footage(about: &Description) -> bool {
    !about.is_companion() && !about.device.is_desk()
}

fn retention_start_by_bytes(
    decision: &Decision<'_>,
    (about, original): (&Description, &ReceivedOriginal),
    now: UnixMillis,
) -> Result<Option<UnixMillis>, Stop> {
    if !bytes::are_enough_to_identify(original.size_bytes, about.is_companion()) {
        return Ok(None);
    }
    let rows = &*decision.rows;
    let mut start = None;
    for id in bytes::items_with_blake3(rows, original.blake3)? {
        match ITEMS.read(rows, &id)? {
            Some(item) if item.has_returned_after_disposal() => {
                start = start.max(Some(if item.quarantined { item.retention.start } else { now }));
            }
            Some(item) if is_footage(&item.description) => return Ok(None),
            Some(_) => {}
            None => match tombstone::read_tombstone(rows, id)? {
                Some(Tombstone::Disposed(was)) => start = start.max(Some(was.retention.start)),
                Some(Tombstone::Removed(_) | Tombstone::Expired(..)) | None => {}
            },
        }
    }
    Ok(start)
}

/// When the retention of a companion began that comes back after its film went. A new term would keep the returned film as long.
pub(super) fn companion_retention_start(
    decision: &Decision<'_>,
    about: &Description,
    original: &ReceivedOriginal,
) -> Result<Option<UnixMillis>, Stop> {
    let rows = &*decision.rows;
    let films = match derived::film_named_by_companion(about) {
        Some(film) if companion::is_valid_film_for_companion(rows, about, film)? => vec![film],
        Some(_) | None => companion::find_namesake_films_or_companions(rows, about)?,
    };
    let mut start = None;
    for film in films {
        if ITEMS.read(rows, &film)?.is_some_and(|row| !row.is_resealed_after_disposal()) {
            continue;
        }
        for member in Recording::load(rows, film)?.members() {
            if let Some(Tombstone::Disposed(was)) = tombstone::read_tombstone(rows, member)?
                && was.original == *original
            {
                start = start.max(Some(was.retention.start));
            }
        }
    }
    Ok(start)
}
