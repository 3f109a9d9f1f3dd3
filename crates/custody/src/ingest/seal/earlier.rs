//! The seal under rules versions 1 to 6. Frozen: the replayed logs depend on it.

use strongroom_profile::act::Act;
use strongroom_types::{ItemId, RecordSeq, UnixMillis, media_facts::Finding};

use super::{findings, first_labels, profile_of, seal_facts, tie_companion};
use crate::{
    base::{clock, cluster::newest_first, step::Stop},
    field::{
        activity::{self, ITEM_TIMES, row::ItemTimesRow},
        device::{self, row::DeviceLocation, units},
        intake, long_term, mark, naming, owner, strays, undated,
    },
    ingest::{derivation, returned, takeover, upload::count},
    item::{
        Description, ITEMS, ITEMS_BY_UNIT, ItemRow, RETURNED, ReceivedOriginal, bytes, companion, derived, index,
        quota,
        recording::{self, RECORDINGS, Recording, recording},
        sm3,
    },
    keeping::{
        restriction,
        standing::{self, ItemStatus},
        twins,
    },
    registers::{access::PrincipalRow, decision::Decision, equipment::DEVICES},
    retention,
};

pub(super) fn seal_item(
    decision: &mut Decision<'_>,
    item: ItemId,
    mut description: Description,
    original: ReceivedOriginal,
    station: &PrincipalRow,
) -> Result<(ItemId, RecordSeq, UnixMillis), Stop> {
    let clock = clock::read(decision.rows)?;
    let sealed_at = decision.wall;
    let (version, profile) = profile_of(decision.rows, &description)?;
    let seq = decision.next_seq();
    let device = DEVICES.read(decision.rows, &description.device)?;
    let now = clock.start(sealed_at);
    let first_kept = returned::first_kept(decision, (&description, &original), now)?;
    let takeover = takeover::of(&*decision.rows, station, &description)?;
    let quarantined = (device.is_none() && !description.device.is_desk() && takeover.is_none()) || first_kept.is_some();
    let start = first_kept
        .or(returned::with_film(decision, &description, &original)?)
        .unwrap_or_else(|| takeover.as_ref().map_or(now, |row| row.start(&description, now)));
    let retention = retention::at_seal(&profile, version, start);
    let undated = undated::of(&*decision.rows, &description, &station.id, sealed_at)?;
    let mut findings = findings(&description, &clock, sealed_at, device.as_ref());
    findings.extend(intake::findings_at_seal(decision.rows, &description, &profile.profile, sealed_at)?);
    if first_kept.is_some() {
        findings.retain(|finding| finding != intake::LATE);
        findings.push(RETURNED.to_owned());
    }
    let found = description.findings().chain(undated.as_ref().map(|_| Finding::ClockFault));
    for found in found.map(|finding| finding.name().to_owned()) {
        if !findings.contains(&found) {
            findings.push(found);
        }
    }
    findings.extend(description.blanks().filter(|(_, found)| !found.is_empty()).map(|(name, _)| name.to_owned()));
    if decision.rules.files_by_register() {
        units::remember(decision.rows, &description.device)?;
        let is_uncertain = owner::is_uncertain(&*decision.rows, &description, &station.id, sealed_at)?;
        findings.extend(is_uncertain.then(|| owner::UNCERTAIN.to_owned()));
    }
    let film = derived::recording_of(&description);
    tie_companion(decision.rows, item, &mut description)?;
    let is_marked = mark::is_on(&description, decision.rules);
    let mut row = ItemRow {
        statements: Vec::new(),
        filed_before: Vec::new(),
        refilings: Vec::new(),
        labels: first_labels(&description, station, seq),
        findings,
        retention: if takeover.is_some() { takeover::with_grace(retention, now) } else { retention },
        sent_by: station.id.clone(),
        description,
        original,
        sealed_at,
        seq,
        quarantined,
    };
    if is_marked {
        mark::set(decision, (item, &mut row))?;
    }
    derivation::note_seal(decision.rows, station, item, &row)?;
    ITEMS.write(decision.rows, &item, &row);
    RECORDINGS.write(decision.rows, &recording(&row.description, &row.original), &item);
    if let Some(content) = recording::content(&row.description, &row.original).filter(|_| decision.rules.knows_media())
        && RECORDINGS.read(&*decision.rows, &content)?.is_none()
    {
        RECORDINGS.write(decision.rows, &content, &item);
    }
    intake::note_seal(decision.rows, item, &row, &profile.profile)?;
    if let Some(undated) = undated {
        let times = activity::times(&*decision.rows, item)?;
        ITEM_TIMES.write(
            decision.rows,
            &item,
            &ItemTimesRow { user: undated.user, undated_at: Some(sealed_at), ..times },
        );
    }
    if decision.rules.knows_standings() {
        bytes::add_sealed(decision.rows, item, &row);
        strays::note(decision.rows, item, &row)?;
    }
    if decision.rules.protects_recordings() {
        companion::earlier::tie(decision.rows, item, &row.description, film)?;
        let numbers = crate::field::device::numbers::of(&*decision.rows, &row.description.device)?;
        companion::earlier::tie_under(decision.rows, item, &row.description, numbers)?;
    }
    naming::number(decision.rows, item, &row, &profile.profile)?;
    ITEMS_BY_UNIT.write(decision.rows, &(row.description.unit.clone(), newest_first(seq.0)), &item);
    index::add(decision.rows, item, &row);
    quota::note_sealed(decision.rows, item, &row)?;
    if let Some(source) = &profile.profile.sm3 {
        sm3::queue(decision.rows, item, &source.rule);
    }
    count(decision.rows, |counters| counters.items += 1)?;
    let floor = profile.profile.floor.as_ref();
    let rule = floor.map_or_else(|| profile.profile.open_floor_rule(), |floor| (&floor.source).into());
    let facts = seal_facts(decision, &row)?;
    let texts: Vec<_> = row.description.labels.values().map(String::as_str).collect();
    long_term::look_at_item(decision, (item, &row), &texts, &profile.profile)?;
    decision.record(Act::ItemSeal, rule, vec![item], facts);
    restrict_if_suspect(decision, (item, &row), film)?;
    takeover.map_or(Ok(()), |takeover| takeover::note_seal(decision, takeover, (item, &row)))?;
    Ok((item, seq, sealed_at))
}

/// Restricts a new item if its bytes are a secret's or wait for the secrecy office, if its camera is sealed, or if it was sent as
/// the companion of a `film` that is removed.
fn restrict_if_suspect(
    decision: &mut Decision<'_>,
    (id, item): (ItemId, &ItemRow),
    film: Option<ItemId>,
) -> Result<(), Stop> {
    if !decision.rules.knows_standings() {
        return Ok(());
    }
    let (rows, camera) = (&*decision.rows, &item.description.device);
    let is_suspect = match bytes::SUSPECT.read(rows, &item.original.blake3)? {
        Some(is_suspect) => is_suspect,
        None => matches!(device::custody(rows, camera)?.place, DeviceLocation::Sealed(..)) && !was_here(decision, id)?,
    };
    let reason = match film.map(|film| standing::of(rows, film)).transpose()?.flatten().zip(film) {
        Some((ItemStatus::Removed(_), film)) => Some(format!("= {film}")),
        Some((ItemStatus::Disposed(_) | ItemStatus::Stored(_) | ItemStatus::Lost(_), _)) | None => {
            is_suspect.then(|| format!("= {camera}"))
        }
    };
    if let Some(reason) = reason {
        restriction::suspect(decision, id, &reason, &item.sent_by)?;
    }
    twins::share_secret(decision, id, &item.sent_by)
}

/// Whether a new item only repeats a stored one. By most roads such bytes make no item, so their camera's seal changes nothing.
fn was_here(decision: &Decision<'_>, id: ItemId) -> Result<bool, Stop> {
    let recording = Recording::of(&*decision.rows, id)?;
    Ok(decision.rules.protects_recordings() && recording.stored().any(|other| other != id && recording.is_of(other)))
}
