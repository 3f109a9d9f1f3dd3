//! The seal under rules versions 1 to 6. Frozen: the replayed logs depend on it.

use strongroom_profile::act::Act;
use strongroom_types::{ItemId, RecordSeq, UnixMillis, media_facts::Finding};

use super::{
    clock_and_device_findings, initial_label_values, link_to_named_film_or_drop_claim, newest_profile_of_unit,
    seal_facts,
};
use crate::{
    base::{
        clock,
        cluster::{newest_first_key, update_counters},
        step::Stop,
    },
    field::{
        activity::{self, ITEM_TIMES, row::ItemTimesRow},
        device::{self, row::DeviceLocation, units},
        intake, long_term, mark, naming, owner, strays, undated,
    },
    ingest::{derivation, returned, takeover},
    item::{
        Description, ITEMS, ITEMS_BY_UNIT, ItemRow, RETURNED, ReceivedOriginal, bytes, companion, derived, index,
        quota,
        recording::{self, RECORDINGS, Recording, content_and_description_digest},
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
    let (version, profile) = newest_profile_of_unit(decision.rows, &description)?;
    let seq = decision.next_seq();
    let device = DEVICES.read(decision.rows, &description.device)?;
    let now = clock.term_start_with_tick_margin(sealed_at);
    let first_kept = returned::earlier_retention_start(decision, (&description, &original), now)?;
    let takeover = takeover::authorize_claimed_takeover(&*decision.rows, station, &description)?;
    let quarantined = (device.is_none() && !description.device.is_desk() && takeover.is_none()) || first_kept.is_some();
    let start = first_kept
        .or(returned::companion_retention_start(decision, &description, &original)?)
        .unwrap_or_else(|| takeover.as_ref().map_or(now, |row| row.retention_start(&description, now)));
    let retention = retention::retention_at_seal(&profile, version, start);
    let undated = undated::detect_impossible_time(&*decision.rows, &description, &station.id, sealed_at)?;
    let mut findings = clock_and_device_findings(&description, &clock, sealed_at, device.as_ref());
    findings.extend(intake::findings_at_seal(decision.rows, &description, &profile.profile, sealed_at)?);
    if first_kept.is_some() {
        findings.retain(|finding| finding != intake::LATE);
        findings.push(RETURNED.to_owned());
    }
    let found = description.sender_reported_findings().chain(undated.as_ref().map(|_| Finding::ClockFault));
    for found in found.map(|finding| finding.name().to_owned()) {
        if !findings.contains(&found) {
            findings.push(found);
        }
    }
    findings.extend(
        description.dark_and_silent_spans().filter(|(_, found)| !found.is_empty()).map(|(name, _)| name.to_owned()),
    );
    if decision.rules.attributes_by_device_register() {
        units::store_unit_moves_if_absent(decision.rows, &description.device)?;
        let is_uncertain = owner::is_unit_uncertain(&*decision.rows, &description, &station.id, sealed_at)?;
        findings.extend(is_uncertain.then(|| owner::UNCERTAIN.to_owned()));
    }
    let film = derived::film_named_by_companion(&description);
    link_to_named_film_or_drop_claim(decision.rows, item, &mut description)?;
    let is_marked = mark::is_marked_by_sender(&description, decision.rules);
    let mut row = ItemRow {
        statements: Vec::new(),
        filed_before: Vec::new(),
        refilings: Vec::new(),
        labels: initial_label_values(&description, station, seq),
        findings,
        retention: if takeover.is_some() { takeover::with_grace_period(retention, now) } else { retention },
        sent_by: station.id.clone(),
        description,
        original,
        sealed_at,
        seq,
        quarantined,
    };
    if is_marked {
        mark::mark_item_and_notify_head(decision, (item, &mut row))?;
    }
    derivation::check_and_tie_to_original(decision.rows, station, item, &row)?;
    ITEMS.write(decision.rows, &item, &row);
    RECORDINGS.write(decision.rows, &content_and_description_digest(&row.description, &row.original), &item);
    if let Some(content) = recording::content_and_device_digest(&row.description, &row.original)
        && decision.rules.knows_media_facts()
        && RECORDINGS.read(&*decision.rows, &content)?.is_none()
    {
        RECORDINGS.write(decision.rows, &content, &item);
    }
    intake::store_attachment_and_times(decision.rows, item, &row, &profile.profile)?;
    if let Some(undated) = undated {
        let times = activity::item_times(&*decision.rows, item)?;
        ITEM_TIMES.write(
            decision.rows,
            &item,
            &ItemTimesRow { user: undated.user, undated_at: Some(sealed_at), ..times },
        );
    }
    if decision.rules.tracks_item_status_and_holder_copies() {
        bytes::index_digests_and_link_companion(decision.rows, item, &row);
        strays::index_if_camera_unregistered(decision.rows, item, &row)?;
    }
    if decision.rules.protects_whole_recordings() {
        companion::earlier::index_and_tie_to_film(decision.rows, item, &row.description, film)?;
        let numbers = crate::field::device::numbers::device_numbers(&*decision.rows, &row.description.device)?;
        companion::earlier::tie_under_camera_numbers(decision.rows, item, &row.description, numbers)?;
    }
    naming::assign_name_number(decision.rows, item, &row, &profile.profile)?;
    ITEMS_BY_UNIT.write(decision.rows, &(row.description.unit.clone(), newest_first_key(seq.0)), &item);
    index::add(decision.rows, item, &row);
    quota::add_to_stored_bytes(decision.rows, item, &row)?;
    if let Some(source) = &profile.profile.sm3 {
        sm3::queue_item(decision.rows, item, &source.rule);
    }
    update_counters(decision.rows, |counters| counters.items += 1)?;
    let floor = profile.profile.floor.as_ref();
    let rule = floor.map_or_else(|| profile.profile.unspecified_floor_citation(), |floor| (&floor.source).into());
    let facts = seal_facts(decision, &row)?;
    let texts: Vec<_> = row.description.labels.values().map(String::as_str).collect();
    long_term::raise_item_trigger_questions(decision, (item, &row), &texts, &profile.profile)?;
    decision.append_record(Act::ItemSeal, rule, vec![item], facts);
    restrict_if_suspect(decision, (item, &row), film)?;
    takeover.map_or(Ok(()), |takeover| takeover::count_item_and_bind_case(decision, takeover, (item, &row)))?;
    Ok((item, seq, sealed_at))
}

/// Restricts a new item if its bytes are a secret's or wait for the secrecy office, if its camera is sealed, or if it was sent as
/// the companion of a `film` that is removed.
fn restrict_if_suspect(
    decision: &mut Decision<'_>,
    (id, item): (ItemId, &ItemRow),
    film: Option<ItemId>,
) -> Result<(), Stop> {
    if !decision.rules.tracks_item_status_and_holder_copies() {
        return Ok(());
    }
    let rows = &*decision.rows;
    let camera = &item.description.device;
    let is_suspect = match bytes::SUSPECT.read(rows, &item.original.blake3)? {
        Some(is_suspect) => is_suspect,
        None => {
            matches!(device::read_custody_row(rows, camera)?.place, DeviceLocation::Sealed(..))
                && !repeats_stored_item(decision, id)?
        }
    };
    let reason = match film.map(|film| standing::item_status(rows, film)).transpose()?.flatten().zip(film) {
        Some((ItemStatus::Removed(_), film)) => Some(format!("= {film}")),
        Some((ItemStatus::Disposed(_) | ItemStatus::Stored(_) | ItemStatus::Lost(_), _)) | None => {
            is_suspect.then(|| format!("= {camera}"))
        }
    };
    if let Some(reason) = reason {
        restriction::restrict_as_suspected_secret(decision, id, &reason, &item.sent_by)?;
    }
    twins::spread_secret_to_twins(decision, id, &item.sent_by)
}

/// Whether a new item only repeats a stored one. By most roads such bytes make no item, so their camera's seal changes nothing.
fn repeats_stored_item(decision: &Decision<'_>, id: ItemId) -> Result<bool, Stop> {
    let recording = Recording::load(&*decision.rows, id)?;
    Ok(decision.rules.protects_whole_recordings()
        && recording.stored_members().any(|other| other != id && recording.is_item_or_its_copy(other)))
}
