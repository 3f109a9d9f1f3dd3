//! The seal: an item, its retention and its record in one entry.

use std::{collections::BTreeMap, sync::Arc};

use strongroom_profile::{Profile, act::Act};
use strongroom_types::{
    DeviceId, ItemId, RecordSeq, UnixMillis,
    media_facts::{Finding, MediaFacts, Pause},
    rows::{RowError, Rows},
};

use crate::{
    base::{
        check,
        clock::{self, ClockRow},
        cluster::{newest_first_key, update_counters},
        names,
        record::{Fact, Facts},
        step::Stop,
    },
    field::{
        activity::{self, ITEM_TIMES, row::ItemTimesRow},
        device::units,
        envelope, intake, long_term, mark, naming, owner, strays, ties, undated,
    },
    ingest::{derivation, returned, takeover},
    item::{
        DEVICE_TIME_MIN, Description, ITEMS, ITEMS_BY_UNIT, ItemRow, LabelValue, RETURNED, ReceivedOriginal, bytes,
        companion, derived, index, quota,
        recording::{self, RECORDINGS, content_and_description_digest},
        sm3,
    },
    keeping::paper,
    registers::{
        access::PrincipalRow,
        decision::Decision,
        equipment::{DEVICES, DeviceRow},
        unit,
    },
    retention,
    rulebook::in_force::{ProfileRow, newest_profile},
};

/// Writes the item, its retention and its record.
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
    // The item names the record of its seal by this number.
    let seq = decision.next_seq();
    let device = DEVICES.read(decision.rows, &description.device)?;

    // Footage that was disposed of and comes again keeps its first start, or every upload would renew its retention.
    let now = clock.term_start_with_tick_margin(sealed_at);
    let mut returned_footage = returned::earlier_retention_start(decision, (&description, &original), now)?;
    if returned_footage.is_some()
        && returned::companions::is_named_for_kept_film(&*decision.rows, (&description, &original), sealed_at)?
    {
        returned_footage = None;
    }
    let takeover = takeover::authorize_claimed_takeover(&*decision.rows, station, &description)?;
    let returned_companion = returned::companions::earlier_retention_start(decision, (&description, &original), now)?;
    let first_kept = returned_footage.or(returned_companion);
    let start =
        first_kept.unwrap_or_else(|| takeover.as_ref().map_or(now, |row| row.retention_start(&description, now)));
    let retention = retention::retention_at_seal(&profile, version, start);

    // Doubtful footage is never refused, since this may be its only copy. It waits in quarantine for a person.
    let is_of_unknown_device = device.is_none() && !description.device.is_desk() && takeover.is_none();
    let quarantined = is_of_unknown_device || returned_footage.is_some();

    let undated = undated::detect_impossible_time(&*decision.rows, &description, &station.id, sealed_at)?;
    let mut findings = clock_and_device_findings(&description, &clock, sealed_at, device.as_ref());
    findings.extend(intake::findings_at_seal(decision.rows, &description, &profile.profile, sealed_at)?);
    if first_kept.is_some() {
        // Its first upload may well have been in time.
        findings.retain(|finding| finding != intake::LATE);
        findings.push(RETURNED.to_owned());
    }
    add_findings_of_file(&*decision.rows, &mut findings, &description, undated.is_some())?;
    units::store_unit_moves_if_absent(decision.rows, &description.device)?;
    if owner::is_unit_uncertain(&*decision.rows, &description, &station.id, sealed_at)? {
        findings.push(owner::UNCERTAIN.to_owned());
    }

    // `link_to_named_film_or_drop_claim` may drop a link from the description, which the indexes and a suspicion still need.
    let said = description.clone();
    link_to_named_film_or_drop_claim(decision.rows, item, &mut description)?;
    let is_marked = mark::is_marked_by_sender(&description);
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
    intake::store_attachment_and_times(decision.rows, item, &row, &profile.profile)?;
    if let Some(undated) = undated {
        let times = activity::item_times(&*decision.rows, item)?;
        let times = ItemTimesRow { user: undated.user, undated_at: Some(sealed_at), ..times };
        ITEM_TIMES.write(decision.rows, &item, &times);
    }
    add_to_indexes(decision.rows, item, &row, &said, &profile.profile)?;
    record_seal(decision, item, &row, &profile.profile)?;

    // These two may write records of their own. They share the seal's entry, so nobody can read the item before them.
    returned::restrict_if_suspect(decision, (item, &row), derived::film_named_by_companion(&said))?;
    // The sender may have named the wrong camera for a sealed one's card.
    if let Some(camera) = other_camera_in_file_name(&*decision.rows, &said)? {
        envelope::restrict_if_camera_sealed(decision, (item, &row), &camera)?;
    }
    if let Some(takeover) = takeover {
        takeover::count_item_and_bind_case(decision, takeover, (item, &row))?;
    }
    Ok((item, seq, sealed_at))
}

/// Adds what the file itself shows, without repeating a finding.
fn add_findings_of_file(
    rows: &dyn Rows,
    findings: &mut Vec<String>,
    description: &Description,
    is_undated: bool,
) -> Result<(), RowError> {
    let clock_fault = is_undated.then_some(Finding::ClockFault);
    let disputed = other_camera_in_file_name(rows, description)?.map(|_| Finding::DeviceDisputed);
    for found in description.sender_reported_findings().chain(clock_fault).chain(disputed) {
        if findings.iter().all(|known| known != found.name()) {
            findings.push(found.name().to_owned());
        }
    }
    findings.extend(
        description.dark_and_silent_spans().filter(|(_, found)| !found.is_empty()).map(|(name, _)| name.to_owned()),
    );
    Ok(())
}

/// Writes the record that the receipt will prove. It cites the article that sets the item's minimum retention.
fn record_seal(decision: &mut Decision<'_>, item: ItemId, row: &ItemRow, profile: &Profile) -> Result<(), Stop> {
    let rule =
        profile.floor.as_ref().map_or_else(|| profile.unspecified_floor_citation(), |floor| (&floor.source).into());
    let facts = seal_facts(decision, row)?;
    let labels: Vec<_> = row.description.labels.values().map(String::as_str).collect();
    long_term::raise_item_trigger_questions(decision, (item, row), &labels, profile)?;
    decision.append_record(Act::ItemSeal, rule, vec![item], facts);
    Ok(())
}

/// Enters a new item in the indexes that do not follow by themselves. `said` is its description as it was sent.
fn add_to_indexes(
    rows: &mut dyn Rows,
    id: ItemId,
    item: &ItemRow,
    said: &Description,
    profile: &Profile,
) -> Result<(), Stop> {
    RECORDINGS.write(rows, &content_and_description_digest(&item.description, &item.original), &id);
    if let Some(content) = recording::content_and_device_digest(&item.description, &item.original)
        && RECORDINGS.read(rows, &content)?.is_none()
    {
        RECORDINGS.write(rows, &content, &id);
    }
    bytes::index_digests_and_link_companion(rows, id, item);
    strays::index_if_camera_unregistered(rows, id, item)?;
    ties::link_companion_as_sender_says(rows, (id, item), said)?;
    naming::assign_name_number(rows, id, item, profile)?;
    ITEMS_BY_UNIT.write(rows, &(item.description.unit.clone(), newest_first_key(item.seq.0)), &id);
    index::add(rows, id, item);
    quota::add_to_stored_bytes(rows, id, item)?;
    if let Some(source) = &profile.sm3 {
        sm3::queue_item(rows, id, &source.rule);
    }
    update_counters(rows, |counters| counters.items += 1)?;
    Ok(())
}

fn newest_profile_of_unit(rows: &dyn Rows, description: &Description) -> Result<(u64, Arc<ProfileRow>), Stop> {
    // A station may name a unit that has ended since: its successor's profile governs what it sends.
    newest_profile(rows, &unit::current_successor(rows, &description.unit)?.profile)
}

fn initial_label_values(
    description: &Description,
    station: &PrincipalRow,
    seq: RecordSeq,
) -> BTreeMap<String, Vec<LabelValue>> {
    let value = |value: &String| vec![LabelValue { value: value.clone(), by: station.id.clone(), seq }];
    description.labels.iter().map(|(name, text)| (name.clone(), value(text))).collect()
}

/// Findings never refuse: footage is taken as it comes, and what is odd about it is written beside it.
fn clock_and_device_findings(
    description: &Description,
    clock: &ClockRow,
    sealed_at: UnixMillis,
    device: Option<&DeviceRow>,
) -> Vec<String> {
    let mut findings = Vec::new();
    let start = description.recorded_start;
    let end = description.recorded_end;
    if start.max(end) > sealed_at.max(clock.t) || start.min(end) < DEVICE_TIME_MIN {
        findings.push("CLOCK_FAULT".to_owned());
    }
    if end < start {
        findings.push("CLOCK_SET_BACK".to_owned());
    }
    match device {
        None if description.device.is_desk() => {}
        None => findings.push("UNREGISTERED_DEVICE".to_owned()),
        Some(device) if !device.device_type.is_recording_device() => findings.push("DEVICE_DOES_NOT_RECORD".to_owned()),
        Some(_) => {}
    }
    findings
}

/// The other registered camera with whose number the file's name begins, as in `A1001_…` or `DCAM_A1001_…`.
fn other_camera_in_file_name(rows: &dyn Rows, about: &Description) -> Result<Option<DeviceId>, RowError> {
    let name = about.file_name.strip_prefix("DCAM_").unwrap_or(&about.file_name);
    let number = name.split_once('_').and_then(|(number, _)| number.parse::<DeviceId>().ok());
    let Some(number) = number.filter(|number| *number != about.device && !about.device.is_desk()) else {
        return Ok(None);
    };
    let named = strays::resolve_device(rows, &names::registered_spelling(rows, &DEVICES, &number)?)?;
    if named == about.device {
        return Ok(None);
    }
    let is_camera = DEVICES.read(rows, &named)?.is_some_and(|row| row.device_type.is_recording_device());
    Ok(if is_camera { Some(named) } else { None })
}

fn seal_facts(decision: &Decision<'_>, row: &ItemRow) -> Result<Facts, Stop> {
    let cluster = decision.read_cluster_row()?;
    let mut facts = facts!(
        Cluster = cluster.cluster.as_bytes().as_slice(),
        SizeBytes = row.original.size_bytes,
        Blake3 = row.original.blake3.as_bytes().as_slice(),
        Sha256 = row.original.sha256.as_bytes().as_slice(),
        Device = &row.description.device,
        Unit = &row.description.unit,
        FileName = &row.description.file_name,
        RecordedStart = row.description.recorded_start,
        RecordedEnd = row.description.recorded_end,
        RetentionStart = row.retention.start,
        Profile = format!("{}@{}", row.retention.profile, row.retention.version),
        SealedAt = row.sealed_at,
        Policy = cluster.policy_digest.as_slice()
    );
    facts.extend(Fact::FloorUntil.pair_with_value_if_some(row.retention.floor_until));
    if let Some(bytes) = &row.description.file_name_bytes {
        facts.insert(Fact::FileNameBytes, bytes.as_slice().into());
    }
    if let Some(media_type) = row.description.media_type {
        facts.insert(Fact::MediaType, media_type.name().into());
    }
    facts.extend(row.description.facts.as_deref().and_then(render_media_facts).map(|form| (Fact::Form, form.into())));
    if let Some(proof) = &row.description.device_proof {
        facts.insert(Fact::DeviceScheme, proof.scheme.as_str().into());
        facts.insert(Fact::DeviceProof, proof.value.as_slice().into());
    }
    if let Some(derived) = &row.description.derived {
        facts.insert(Fact::DerivedFrom, derived.from.as_bytes().as_slice().into());
        facts.insert(Fact::Method, derived.method.name().into());
        facts.insert(Fact::Tool, derived.tool.as_str().into());
        facts.insert(Fact::Request, derived.request.into());
    }
    facts.extend(Fact::Activity.pair_with_value_if_some(row.description.activity.as_ref()));
    if !row.description.labels.is_empty() {
        // The digest alone: receipts carry this record, and labels name people.
        facts.insert(Fact::LabelsDigest, check::labels_digest(&row.description.labels).as_slice().into());
    }
    if row.quarantined {
        facts.insert(Fact::Quarantined, true.into());
    }
    if cluster.trial {
        facts.insert(Fact::Trial, true.into());
    }
    if !row.findings.is_empty() {
        facts.insert(Fact::Finding, row.findings.join(" ").into());
    }
    Ok(facts)
}

/// Keeps a companion as long as its recording. A link to anything but a recording of the same device is dropped.
fn link_to_named_film_or_drop_claim(
    rows: &mut dyn Rows,
    id: ItemId,
    description: &mut Description,
) -> Result<(), RowError> {
    let Some(film) = derived::film_named_by_companion(description) else { return Ok(()) };
    if companion::is_valid_film_for_companion(rows, description, film)? {
        paper::link_to_items(rows, id, &[film]);
    } else if let Some(facts) = &mut description.facts {
        facts.companion_of = None;
    }
    Ok(())
}

/// The facts as lines of one text, which the verifiers of every release can decode. Position and path stay out.
pub(super) fn render_media_facts(facts: &MediaFacts) -> Option<String> {
    let listed = |pauses: &[Pause]| {
        pauses.iter().map(|pause| format!("{}-{}", pause.from_ms, pause.to_ms)).collect::<Vec<_>>().join(" ")
    };
    // A reader must be able to tell "none was found" from "nobody checked".
    let checked = |found: &[Pause]| if found.is_empty() { "none".to_owned() } else { listed(found) };
    let lines = [
        ("start_source", facts.start_source.name().to_owned()),
        ("length_source", facts.length_source.name().to_owned()),
        ("type_source", facts.type_source.name().to_owned()),
        ("container", facts.container.clone()),
        ("codecs", facts.codecs.join(" ")),
        ("picture", facts.picture.map(|(width, height)| format!("{width}x{height}")).unwrap_or_default()),
        ("pauses_ms", listed(&facts.pauses)),
        ("dark_ms", facts.dark.as_deref().map(checked).unwrap_or_default()),
        ("silent_ms", facts.silent.as_deref().map(checked).unwrap_or_default()),
        ("companion", if facts.is_companion { "yes" } else { "" }.to_owned()),
        ("companion_of", facts.companion_of.map(|film| film.to_string()).unwrap_or_default()),
    ];
    check::render_form_fields(
        &lines.into_iter().filter(|(_, text)| !text.is_empty()).map(|(name, text)| (name.to_owned(), text)).collect(),
    )
}
