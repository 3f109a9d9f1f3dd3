//! Bytes that arrive again after their item has gone.
//!
//! A removed secret is turned away, and the secrecy office is told. Disposed footage may be wanted after all, so it is sealed in
//! quarantine. Its retention counts from its first seal, so the legal office finds it among what is due.

use strongroom_types::{ItemId, PrincipalId, Refusal, UnixMillis};

use crate::{
    base::step::Stop,
    holders::report,
    item::{
        Description, UploadEnd, bytes,
        tombstone::{self, Tombstone},
    },
    keeping::standing::{self, Standing},
    registers::decision::Decision,
};

/// The refusal of a removed secret. The sighting is recorded.
pub(super) fn turn_away(
    decision: &mut Decision<'_>,
    (about, original): (&Description, &UploadEnd),
    by: &PrincipalId,
) -> Result<Option<Refusal>, Stop> {
    let Some((item, was @ Tombstone::Removed(_))) = gone(decision, about, original)? else { return Ok(None) };
    report::sight(decision, item, by, Some(&about.device))?;
    Ok(Some(was.refusal(item)))
}

/// When the retention of these bytes began, if they were disposed of. A companion or a derived item stays as long as its footage.
pub(super) fn first_kept(
    decision: &Decision<'_>,
    about: &Description,
    original: &UploadEnd,
) -> Result<Option<UnixMillis>, Stop> {
    Ok(match gone(decision, about, original)? {
        Some((_, Tombstone::Disposed(was))) if !about.is_companion() && !about.device.is_desk() => {
            Some(was.retention.start)
        }
        Some(_) | None => None,
    })
}

fn gone(
    decision: &Decision<'_>,
    about: &Description,
    original: &UploadEnd,
) -> Result<Option<(ItemId, Tombstone)>, Stop> {
    if !decision.rules.knows_standings() || !bytes::are_telling(original.size_bytes, about.is_companion()) {
        return Ok(None);
    }
    Ok(match standing::of_bytes(&*decision.rows, original.blake3)? {
        Some((Standing::Removed(_) | Standing::Disposed(_), item)) => {
            tombstone::tombstone(&*decision.rows, item)?.map(|was| (item, was))
        }
        Some((Standing::Stored(_) | Standing::Lost(_), _)) | None => None,
    })
}
