//! The seal: an item, its retention and its record in one entry.

mod earlier;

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
        cluster::newest_first,
        names,
        record::{Fact, Facts},
        step::Stop,
    },
    field::{
        activity::{self, ITEM_TIMES, row::ItemTimesRow},
        device::units,
        intake, long_term, mark, naming, owner, strays, ties, undated,
    },
    ingest::{derivation, returned, takeover, upload::count},
    item::{
        DEVICE_TIME_MIN, Description, ITEMS, ITEMS_BY_UNIT, ItemRow, LabelValue, RETURNED, ReceivedOriginal, bytes,
        companion, derived, index, quota,
        recording::{self, RECORDINGS, recording},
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
    if !decision.rules.ties_by_every_name() {
        return earlier::seal_item(decision, item, description, original, station);
    }
    let clock = clock::read(decision.rows)?;
    let sealed_at = decision.wall;
    let (version, profile) = profile_of(decision.rows, &description)?;
    let seq = decision.next_seq();
    let device = DEVICES.read(decision.rows, &description.device)?;
    let now = clock.start(sealed_at);
    let first_kept = returned::first_kept(decision, (&description, &original), now)?;
    let takeover = takeover::of(&*decision.rows, station, &description)?;
    let quarantined = (device.is_none() && !description.device.is_desk() && takeover.is_none()) || first_kept.is_some();
    let first_kept = first_kept.or(returned::companions::first_kept(decision, (&description, &original), now)?);
    let start = first_kept.unwrap_or_else(|| takeover.as_ref().map_or(now, |row| row.start(&description, now)));
    let retention = retention::at_seal(&profile, version, start);
    let undated = undated::of(&*decision.rows, &description, &station.id, sealed_at)?;
    let mut findings = findings(&description, &clock, sealed_at, device.as_ref());
    findings.extend(intake::findings_at_seal(decision.rows, &description, &profile.profile, sealed_at)?);
    if first_kept.is_some() {
        findings.retain(|finding| finding != intake::LATE);
        findings.push(RETURNED.to_owned());
    }
    let disputed = names_other_camera(&*decision.rows, &description)?.then_some(Finding::DeviceDisputed);
    let found = description.findings().chain(undated.as_ref().map(|_| Finding::ClockFault)).chain(disputed);
    for found in found.map(|finding| finding.name().to_owned()) {
        if !findings.contains(&found) {
            findings.push(found);
        }
    }
    findings.extend(description.blanks().filter(|(_, found)| !found.is_empty()).map(|(name, _)| name.to_owned()));
    units::remember(decision.rows, &description.device)?;
    let is_uncertain = owner::is_uncertain(&*decision.rows, &description, &station.id, sealed_at)?;
    findings.extend(is_uncertain.then(|| owner::UNCERTAIN.to_owned()));

    let said = description.clone();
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
    intake::note_seal(decision.rows, item, &row, &profile.profile)?;
    if let Some(undated) = undated {
        let times = activity::times(&*decision.rows, item)?;
        ITEM_TIMES.write(
            decision.rows,
            &item,
            &ItemTimesRow { user: undated.user, undated_at: Some(sealed_at), ..times },
        );
    }
    file(decision.rows, (item, &row), &said, &profile.profile)?;

    let floor = profile.profile.floor.as_ref();
    let rule = floor.map_or_else(|| profile.profile.open_floor_rule(), |floor| (&floor.source).into());
    let facts = seal_facts(decision, &row)?;
    let texts: Vec<_> = row.description.labels.values().map(String::as_str).collect();
    long_term::look_at_item(decision, (item, &row), &texts, &profile.profile)?;
    decision.record(Act::ItemSeal, rule, vec![item], facts);
    returned::restrict_if_suspect(decision, (item, &row), derived::recording_of(&said))?;
    takeover.map_or(Ok(()), |takeover| takeover::note_seal(decision, takeover, (item, &row)))?;
    Ok((item, seq, sealed_at))
}

/// Enters a new item in the indexes that do not follow by themselves. `said` is its description as it was sent.
fn file(
    rows: &mut dyn Rows,
    (id, item): (ItemId, &ItemRow),
    said: &Description,
    profile: &Profile,
) -> Result<(), Stop> {
    RECORDINGS.write(rows, &recording(&item.description, &item.original), &id);
    if let Some(content) = recording::content(&item.description, &item.original)
        && RECORDINGS.read(rows, &content)?.is_none()
    {
        RECORDINGS.write(rows, &content, &id);
    }
    bytes::add_sealed(rows, id, item);
    strays::note(rows, id, item)?;
    ties::hear(rows, (id, item), said)?;
    naming::number(rows, id, item, profile)?;
    ITEMS_BY_UNIT.write(rows, &(item.description.unit.clone(), newest_first(item.seq.0)), &id);
    index::add(rows, id, item);
    quota::note_sealed(rows, id, item)?;
    if let Some(source) = &profile.sm3 {
        sm3::queue(rows, id, &source.rule);
    }
    count(rows, |counters| counters.items += 1)?;
    Ok(())
}

fn profile_of(rows: &dyn Rows, description: &Description) -> Result<(u64, Arc<ProfileRow>), Stop> {
    // A station may name a unit that has ended since: its successor's profile governs what it sends.
    newest_profile(rows, &unit::current(rows, &description.unit)?.profile)
}

fn first_labels(
    description: &Description,
    station: &PrincipalRow,
    seq: RecordSeq,
) -> BTreeMap<String, Vec<LabelValue>> {
    let value = |value: &String| vec![LabelValue { value: value.clone(), by: station.id.clone(), seq }];
    description.labels.iter().map(|(name, text)| (name.clone(), value(text))).collect()
}

/// Findings never refuse: footage is taken as it comes, and what is odd about it is written beside it.
fn findings(
    description: &Description,
    clock: &ClockRow,
    sealed_at: UnixMillis,
    device: Option<&DeviceRow>,
) -> Vec<String> {
    let mut findings = Vec::new();
    let (start, end) = (description.recorded_start, description.recorded_end);
    if start.max(end) > sealed_at.max(clock.t) || start.min(end) < DEVICE_TIME_MIN {
        findings.push("CLOCK_FAULT".to_owned());
    }
    if end < start {
        findings.push("CLOCK_SET_BACK".to_owned());
    }
    match device {
        None if description.device.is_desk() => {}
        None => findings.push("UNREGISTERED_DEVICE".to_owned()),
        Some(device) if !device.device_type.records() => findings.push("DEVICE_DOES_NOT_RECORD".to_owned()),
        Some(_) => {}
    }
    findings
}

/// Whether the file's name begins with the number of another registered camera, as in `A1001_…` or `DCAM_A1001_…`.
fn names_other_camera(rows: &dyn Rows, about: &Description) -> Result<bool, RowError> {
    let name = about.file_name.strip_prefix("DCAM_").unwrap_or(&about.file_name);
    let number = name.split_once('_').and_then(|(number, _)| number.parse::<DeviceId>().ok());
    let Some(number) = number.filter(|number| *number != about.device && !about.device.is_desk()) else {
        return Ok(false);
    };
    let named = strays::meant(rows, &names::registered(rows, &DEVICES, &number)?)?;
    Ok(named != about.device && DEVICES.read(rows, &named)?.is_some_and(|row| row.device_type.records()))
}

fn seal_facts(decision: &Decision<'_>, row: &ItemRow) -> Result<Facts, Stop> {
    let cluster = decision.cluster()?;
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
    facts.extend(Fact::FloorUntil.optional(row.retention.floor_until));
    if let Some(bytes) = &row.description.file_name_bytes {
        facts.insert(Fact::FileNameBytes, bytes.as_slice().into());
    }
    if let Some(media_type) = row.description.media_type {
        facts.insert(Fact::MediaType, media_type.name().into());
    }
    facts.extend(row.description.facts.as_deref().and_then(media_form).map(|form| (Fact::Form, form.into())));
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
    facts.extend(Fact::Activity.optional(row.description.activity.as_ref()));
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
fn tie_companion(rows: &mut dyn Rows, id: ItemId, description: &mut Description) -> Result<(), RowError> {
    let Some(film) = derived::recording_of(description) else { return Ok(()) };
    if companion::may_accompany(rows, description, film)? {
        paper::about_items(rows, id, &[film]);
    } else if let Some(facts) = &mut description.facts {
        facts.companion_of = None;
    }
    Ok(())
}

/// The facts as lines of one text, which the verifiers of every release can decode. Position and path stay out.
pub(super) fn media_form(facts: &MediaFacts) -> Option<String> {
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
    check::form(
        &lines.into_iter().filter(|(_, text)| !text.is_empty()).map(|(name, text)| (name.to_owned(), text)).collect(),
    )
}
