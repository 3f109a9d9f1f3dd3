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
pub(super) fn turn_away(
    decision: &mut Decision<'_>,
    (about, original): (&Description, &ReceivedOriginal),
    by: &PrincipalId,
) -> Result<Option<Refusal>, Stop> {
    if !is_known_by_bytes(decision, about, original) {
        return Ok(None);
    }
    let Some((item, was)) = standing::removed_with(&*decision.rows, original.blake3)? else { return Ok(None) };
    report::sight(decision, item, by, Some(&about.device))?;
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
        && let Some(ItemStatus::Removed(_)) = standing::of(&*decision.rows, film)?
    {
        restriction::suspect(decision, id, &format!("= {film}"), &item.sent_by)?;
    }
    let camera = &item.description.device;
    if bytes::SUSPECT.read(&*decision.rows, &item.original.blake3)? == Some(true) {
        restriction::suspect(decision, id, &format!("= {camera}"), &item.sent_by)?;
    }
    envelope::restrict(decision, (id, item), camera)
}

/// When the retention of these bytes began, if they were disposed of and no first copy of the footage is left. It begins `now`
/// beside a copy that two people chose to keep, since that may be held, and may turn out to be lost.
pub(super) fn first_kept(
    decision: &Decision<'_>,
    (about, original): (&Description, &ReceivedOriginal),
    now: UnixMillis,
) -> Result<Option<UnixMillis>, Stop> {
    // A companion or a derived item stays as long as its footage.
    let is_footage = |about: &Description| !about.is_companion() && !about.device.is_desk();
    if !is_known_by_bytes(decision, about, original) || !is_footage(about) {
        return Ok(None);
    }
    let (rows, mut start) = (&*decision.rows, None);
    for id in bytes::items_with(rows, original.blake3)? {
        match ITEMS.read(rows, &id)? {
            Some(item) if item.has_returned() => {
                start = start.max(Some(if item.quarantined { item.retention.start } else { now }));
            }
            Some(item) if is_footage(&item.description) => return Ok(None),
            Some(_) => {}
            None => match tombstone::tombstone(rows, id)? {
                Some(Tombstone::Disposed(was)) => start = start.max(Some(was.retention.start)),
                Some(Tombstone::Removed(_) | Tombstone::Expired(..)) | None => {}
            },
        }
    }
    Ok(start)
}

/// When the retention of a companion began that comes back after its film went. A new term would keep the returned film as long.
pub(super) fn with_film(
    decision: &Decision<'_>,
    about: &Description,
    original: &ReceivedOriginal,
) -> Result<Option<UnixMillis>, Stop> {
    let rows = &*decision.rows;
    if !about.is_companion() || !decision.rules.protects_recordings() {
        return Ok(None);
    }
    let films = match derived::recording_of(about) {
        Some(film) if companion::may_accompany(rows, about, film)? => vec![film],
        Some(_) | None => companion::namesakes(rows, about)?,
    };
    let mut start = None;
    for film in films {
        if ITEMS.read(rows, &film)?.is_some_and(|row| !row.is_sealed_again()) {
            continue;
        }
        for member in Recording::of(rows, film)?.members() {
            if let Some(Tombstone::Disposed(was)) = tombstone::tombstone(rows, member)?
                && was.original == *original
            {
                start = start.max(Some(was.retention.start));
            }
        }
    }
    Ok(start)
}

fn is_known_by_bytes(decision: &Decision<'_>, about: &Description, original: &ReceivedOriginal) -> bool {
    decision.rules.knows_standings() && bytes::are_telling(original.size_bytes, about.is_companion())
}
