//! Statements about an item after its seal: a correction of its times, type or blanks, and another name or time under which the
//! same recording comes. Both are appended. The receipt keeps the sealed values, and holds cover every time that was given.

use strongroom_profile::act::Act;
use strongroom_types::{
    ItemId, MediaType, PrincipalId, RecordSeq, Refusal, Rule, UnixMillis,
    media_facts::{Blanks, DARK_STRETCH, Finding, MediaFacts, SILENT_STRETCH, Source},
    msg,
    rows::{RowError, Rows},
};

use crate::{
    base::{
        check::{check_required_field, refuse_future_time},
        record::{Fact, Facts},
        step::Stop,
    },
    field::{
        activity::{self, ITEM_TIMES, row::ItemTimesRow},
        device::units::Camera,
        mark, naming, ties,
    },
    ingest::{seal::render_media_facts, upload::check_description},
    item::{
        DEVICE_TIME_MIN, Description, EarlierDescription, ITEMS, ItemRow, ReceivedOriginal, bytes, index, read_sealed,
        recording::{self, RECORDINGS},
    },
    keeping::{shared, transfer::check_rights_over_item},
    registers::decision::Decision,
    rulebook::in_force::newest_profile,
};

/// Most corrections of one item, and most other names and times.
const STATEMENTS_MAX: usize = 16;
const LENGTH_MS_MAX: i64 = 7 * 24 * 3600 * 1000;
pub(super) const CORRECTED: &str = "FACTS_CORRECTED";

/// Corrects what an item was sealed as.
#[derive(Clone, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub struct CorrectItem {
    #[n(0)]
    pub item: ItemId,
    /// Without an end, the length stays.
    #[n(1)]
    pub start: Option<UnixMillis>,
    #[n(2)]
    pub end: Option<UnixMillis>,
    #[n(3)]
    pub media_type: Option<MediaType>,
    #[n(4)]
    pub reason: String,
    /// They replace the item's dark and silent stretches.
    #[n(5)]
    pub blanks: Option<Blanks>,
}

pub(crate) fn correct_item_description(decision: &mut Decision<'_>, command: &CorrectItem) -> Result<RecordSeq, Stop> {
    let who = decision.authorize(Act::ItemCorrect)?;
    check_required_field(msg!("the-reason"), &command.reason, Rule::G4)?;
    let id = command.item;
    let mut item = read_sealed(decision.rows, command.item)?;
    check_rights_over_item(decision.rows, &who, id, &item)?;
    if item.statements.iter().filter(|statement| statement.is_replaced).count() >= STATEMENTS_MAX {
        return Err(Refusal::invalid(msg!("item-correction-limit", item = id, max = STATEMENTS_MAX)).into());
    }
    command.start.map_or(Ok(()), |start| refuse_future_time(start, decision.wall))?;
    let about = corrected_description(&item.description, command)?;

    index::remove(decision.rows, id, &item);
    let before = std::mem::replace(&mut item.description, about);
    item.statements
        .push(EarlierDescription { is_replaced: true, ..to_history_entry(&before, &who.id, decision.next_seq()) });
    let has_lost_pauses = before.pauses() != item.description.pauses();
    for finding in [CORRECTED].into_iter().chain(has_lost_pauses.then_some(Finding::PausesNotChecked.name())) {
        if !item.findings.iter().any(|known| known == finding) {
            item.findings.push(finding.to_owned());
        }
    }
    if command.blanks.is_some() {
        item.findings.retain(|finding| ![DARK_STRETCH, SILENT_STRETCH].contains(&finding.as_str()));
        let found = item.description.dark_and_silent_spans().filter(|(_, found)| !found.is_empty());
        item.findings.extend(found.map(|(finding, _)| finding.to_owned()));
    }
    ITEMS.write(decision.rows, &id, &item);
    index::add(decision.rows, id, &item);
    if item.description.recorded_start != before.recorded_start {
        let ItemTimesRow { clock, user, .. } =
            activity::clock_offset_and_officer_at_seal(decision.rows, &item.description)?;
        let times = ItemTimesRow {
            clock,
            user,
            undated_at: None,
            ..activity::item_times(decision.rows, id)?.with_shown_values_added_to_history(&before)
        };
        ITEM_TIMES.write(decision.rows, &id, &times);
        let (_, profile) = newest_profile(decision.rows, &item.retention.profile)?;
        naming::assign_name_number(decision.rows, id, &item, &profile.profile)?;
    }

    let mut facts = description_facts(&item.description);
    let was = format!(
        "{} – {} {}",
        before.recorded_start,
        before.recorded_end,
        before.media_type.map_or("", MediaType::name)
    );
    facts.insert(Fact::Before, was.trim_end().into());
    // The record of the seal, or of an earlier correction, has the stretches that these replace.
    if command.blanks.is_some()
        && let Some(form) = item.description.facts.as_deref().and_then(render_media_facts)
    {
        facts.insert(Fact::Form, form.into());
    }
    facts.insert(Fact::ReasonGiven, command.reason.as_str().into());
    Ok(decision.append_record(Act::ItemCorrect, Rule::G4, vec![id], facts))
}

fn corrected_description(before: &Description, command: &CorrectItem) -> Result<Description, Refusal> {
    let start = command.start.unwrap_or(before.recorded_start);
    let end = command.end.unwrap_or_else(|| {
        command.start.map_or(before.recorded_end, |start| start.plus_ms(before.length_ms().unwrap_or(0)))
    });
    let media_type = command.media_type.or(before.media_type);
    let is_moved = start != before.recorded_start;
    let is_retyped = media_type != before.media_type;
    let is_retimed = is_moved || end != before.recorded_end;
    let mut facts = before.facts.clone().unwrap_or_else(|| Box::new(MediaFacts::UNKNOWN));
    let blanks = command.blanks.clone().filter(|new| (&new.dark, &new.silent) != (&facts.dark, &facts.silent));
    if !is_retimed && !is_retyped && blanks.is_none() {
        return Err(Refusal::invalid(msg!("item-correction-changes-nothing", item = command.item)));
    }
    if is_retimed && (start < DEVICE_TIME_MIN || !(0..=LENGTH_MS_MAX).contains(&end.ms_since(start))) {
        return Err(Refusal::invalid(msg!("item-correction-times-invalid")));
    }
    // A paper is kept by what it is about, and needs no labels.
    if is_retyped && (before.device.is_desk() || media_type == Some(MediaType::Document)) {
        return Err(Refusal::invalid(msg!("item-correction-type-invalid")));
    }
    if let Some(Blanks { dark, silent }) = blanks {
        (facts.dark, facts.silent) = (dark, silent);
    }
    let is_resized = end.ms_since(start) != before.recorded_end.ms_since(before.recorded_start);
    for (is_changed, source) in [
        (is_moved, &mut facts.start_source),
        (is_resized, &mut facts.length_source),
        (is_retyped, &mut facts.type_source),
    ] {
        if is_changed {
            *source = Source::Correction;
        }
    }
    facts.is_companion &= !is_retyped;
    // Pauses are part of the length that was wrong. The record of the seal keeps them.
    facts.pauses.retain(|_| !is_resized);
    let about =
        Description { recorded_start: start, recorded_end: end, media_type, facts: Some(facts), ..before.clone() };
    command.blanks.iter().try_for_each(|_| check_description(&about))?;
    Ok(about)
}

/// The item that has these bytes of this device. An upload that brings another activity, label or signature is not that
/// item, because holds and proofs go by those.
pub(super) fn find_same_recording(
    rows: &(impl Rows + ?Sized),
    said: &Description,
    original: &ReceivedOriginal,
) -> Result<Option<ItemId>, RowError> {
    let id = recording::content_and_device_digest(said, original)
        .map(|digest| RECORDINGS.read(rows, &digest))
        .transpose()?
        .flatten();
    if let Some((id, item)) = id.zip(id.map(|id| ITEMS.read(rows, &id)).transpose()?.flatten())
        && upload_adds_nothing_new(rows, said, (id, &item))?
    {
        return Ok(Some(id));
    }
    if !bytes::are_enough_to_identify(original.size_bytes, said.is_companion())
        || Camera::read(rows, &said.device)?.is_none()
    {
        return Ok(None);
    }
    // It may be misfiled, have come with another time before its camera moved, or have had its camera corrected.
    for id in bytes::items_with_blake3(rows, original.blake3)? {
        let Some(item) = ITEMS.read(rows, &id)?.filter(|item| item.original == *original) else { continue };
        let is_elsewhere = item.description.unit != said.unit || !item.refilings.is_empty();
        let was_its_camera = item.filed_before.contains(&said.device);
        let is_same = was_its_camera || is_elsewhere && item.description.device == said.device;
        if is_same && upload_adds_nothing_new(rows, said, (id, &item))? {
            return Ok(Some(id));
        }
    }
    Ok(None)
}

/// Whether an upload of an item's bytes says nothing that the item could not take.
fn upload_adds_nothing_new(
    rows: &(impl Rows + ?Sized),
    said: &Description,
    (id, item): (ItemId, &ItemRow),
) -> Result<bool, RowError> {
    let activities = shared::all_activities_of_item(rows, id, item)?;
    let has_label = |(name, text): (&String, &String)| {
        item.labels.get(name).is_some_and(|values| values.iter().any(|label| label.value == *text))
    };
    let adds_nothing = said.activity.as_ref().is_none_or(|activity| activities.contains(activity))
        && said.labels.iter().all(has_label)
        && (said.device_proof.is_none() || said.device_proof == item.description.device_proof);
    let has_room = item.statements.iter().filter(|statement| !statement.is_replaced).count() < STATEMENTS_MAX;
    Ok(adds_nothing && (has_room || has_same_name_and_times(item, said)))
}

/// Appends the name, the times and the mark under which an item's recording has come again, if they are new.
pub(super) fn record_repeated_upload(
    decision: &mut Decision<'_>,
    (id, mut item): (ItemId, ItemRow),
    said: &Description,
    by: &PrincipalId,
) -> Result<(), Stop> {
    let is_known = has_same_name_and_times(&item, said);
    let brings_mark = mark::is_marked_by_sender(said) && !mark::is_item_marked(&item);
    if !is_known || brings_mark {
        let mut facts = facts!(..description_facts(said), FileName = said.file_name.as_str());
        if brings_mark {
            mark::mark_item_and_notify_head(decision, (id, &mut item))?;
            facts.insert(Fact::Finding, mark::FINDING.into());
        }
        let seq = decision.append_record(Act::ItemRepeat, Rule::C1, vec![id], facts);
        item.statements.extend((!is_known).then(|| to_history_entry(said, by, seq)));
        ITEMS.write(decision.rows, &id, &item);
    }
    ties::link_companion_as_sender_says(decision.rows, (id, &item), said)?;
    Ok(())
}

fn has_same_name_and_times(item: &ItemRow, said: &Description) -> bool {
    let others = item.statements.iter().map(|statement| (&statement.file_name, statement.start, statement.end));
    let [own, new] =
        [&item.description, said].map(|about| (&about.file_name, about.recorded_start, about.recorded_end));
    others.chain([own]).any(|known| known == new)
}

fn to_history_entry(about: &Description, by: &PrincipalId, seq: RecordSeq) -> EarlierDescription {
    let Description { recorded_start: start, recorded_end: end, media_type, .. } = *about;
    EarlierDescription {
        is_replaced: false,
        file_name: about.file_name.clone(),
        start,
        end,
        media_type,
        by: by.clone(),
        seq,
    }
}

fn description_facts(about: &Description) -> Facts {
    let times = [(Fact::RecordedStart, about.recorded_start.into()), (Fact::RecordedEnd, about.recorded_end.into())];
    times.into_iter().chain(about.media_type.map(|known| (Fact::MediaType, known.name().into()))).collect()
}
