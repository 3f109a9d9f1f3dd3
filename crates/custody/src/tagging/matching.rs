//! Which matter a recording belongs to, by the camera's holder and the corrected time, and the tags that follow from that.
//!
//! The outcome depends on the rows alone, so it is the same whether the matter or the recording came first.

use std::collections::{BTreeMap, BTreeSet};

use strongroom_profile::act::Act;
use strongroom_types::{
    ActivityId, ItemId, PrincipalId, Refusal, Rule, UnixMillis, limits,
    media_facts::{Finding, Source},
    msg,
    rows::{Key as _, RowError, Rows},
    time::{DAY_MS, MINUTE_MS},
};

use crate::{
    base::{clock, scan, step::Stop, stored_key},
    field::{
        activity::{self, ACTIVITIES, row::ItemTimesRow},
        activity_rules::{self, AttachItem},
        device::history,
        matter::{
            DECLINED, DOUBTS, Doubt, DoubtRow, MATTERS, MATTERS_BY_OFFICER, Matter, MatterRow, SYSTEMS,
            is_case_binding_pending,
        },
        unassigned,
    },
    ingest::label::{self, LabelItem},
    item::{ITEMS, ItemRow, LabelValue},
    keeping::{
        self,
        case::{self, BindCase, CaseRow, CaseState},
        correction,
        shared::{self, ACTIVITY_ITEMS},
    },
    registers::{
        access::{self, PrincipalRow},
        decision::Decision,
        unit,
    },
    tagging::people,
};

/// A recording may begin this long before its matter, and end this long after it.
pub(super) const MARGIN_MS: i64 = 10 * MINUTE_MS;
/// The longest matter.
pub(super) const MATTER_MS_MAX: i64 = DAY_MS;
/// More matters than this are not offered for one recording.
const CHOICES_MAX: usize = 16;
/// So many of an officer's matters of about a day are looked at for one recording.
const LOOKED_MAX: usize = 256;
/// These make a recording's time uncertain, unless a person has corrected it.
const TIME_FINDINGS: [Finding; 3] = [Finding::TimesDisagree, Finding::ZoneAssumed, Finding::FirstChapterTime];

/// A recording in corrected time, and who may have made it.
struct Recording {
    id: ItemId,
    item: ItemRow,
    times: ItemTimesRow,
    start: UnixMillis,
    end: UnixMillis,
    officers: Vec<PrincipalId>,
    is_changing_hands: bool,
}

/// Tags a recording, or leaves it to its officer. It never refuses the command that it follows.
pub(super) fn match_recording(decision: &mut Decision<'_>, id: ItemId) -> Result<(), Stop> {
    let item = ITEMS.read(&*decision.rows, &id)?;
    let Some(item) = item.filter(is_taggable_recording) else { return Ok(()) };
    let key = (item.description.unit.clone(), id);
    let (placed, tagged) = placed_and_tagged_matters(&*decision.rows, id, &item)?;
    let matters = [&placed[..], &tagged].concat();
    clear_dropped_labels(decision, id, &matters)?;
    let doubt = if placed.is_empty() {
        tag_by_time_or_raise_doubt(decision, (id, item), tagged)?
    } else {
        tag_explicit_matters(decision, id, placed, tagged)?
    };
    matters.iter().try_for_each(|row| replace_withdrawn_labels(decision, id, row))?;
    match (doubt, DOUBTS.read(&*decision.rows, &key)?) {
        (None, None) => {}
        (None, Some(_)) => DOUBTS.remove(decision.rows, &key),
        (Some(new), Some(old)) if DoubtRow { since: old.since, ..new.clone() } == old => {}
        (Some(new), _) => {
            let matters: Vec<_> = new.matters.iter().map(ActivityId::as_str).collect();
            let facts = facts!(Cause = new.why.name(), Activity = matters.join("\n"));
            let record =
                |decision: &mut Decision<'_>| Ok(decision.append_record(Act::MatterDoubt, Rule::B10, vec![id], facts));
            if let Some(system) =
                access::read_principal(&*decision.rows, &read_matter(&*decision.rows, &new.matters[0])?.system)?
            {
                decision.run_as_external_system(&system, record)??;
            }
            DOUBTS.write(decision.rows, &key, &new);
        }
    }
    Ok(())
}

/// Tags a recording that a person or a station has `placed` in matters, without waiting for overlaps.
fn tag_explicit_matters(
    decision: &mut Decision<'_>,
    id: ItemId,
    placed: Vec<MatterRow>,
    tagged: Vec<MatterRow>,
) -> Result<Option<DoubtRow>, Stop> {
    let mut why = (!tagged.is_empty()).then_some(Doubt::Changed);
    for row in &placed {
        let is_settled = !is_case_binding_pending(&*decision.rows, &row.matter.activity, id)?;
        if !tag_recording(decision, id, &MatterRow { is_settled, ..row.clone() })?
            && lacks_case_binding(&*decision.rows, id, row)?
        {
            why = Some(Doubt::Refused);
        }
    }
    let officers = activity::item_times(&*decision.rows, id)?.user.into_iter().collect();
    let matters = tagged.into_iter().chain(placed).map(|row| row.matter.activity).take(CHOICES_MAX).collect();
    Ok(why.map(|why| DoubtRow { item: id, officers, why, matters, since: decision.wall }))
}

/// Tags a recording that fits one matter for certain. `tagged` are the matters that it was attached to in this way before.
fn tag_by_time_or_raise_doubt(
    decision: &mut Decision<'_>,
    (id, item): (ItemId, ItemRow),
    tagged: Vec<MatterRow>,
) -> Result<Option<DoubtRow>, Stop> {
    let rows = &*decision.rows;
    let Some(recording) = Recording::load(rows, id, item)? else { return Ok(None) };
    let (mut matters, has_rival) = recording.candidate_matters(rows)?;
    let is_changed = tagged.iter().any(|row| !matters.contains(row));
    let why = match &matters[..] {
        _ if is_changed => Doubt::Changed,
        [] => return Ok(None),
        [only] if !has_rival => match recording.reason_for_doubt(rows, only)? {
            Some(why) => why,
            None if tag_recording(decision, id, only)? => return Ok(None),
            None => Doubt::Refused,
        },
        _ if recording.is_changing_hands => Doubt::Holder,
        _ => Doubt::Overlap,
    };
    matters.retain(|row| !tagged.contains(row));
    let matters = tagged.into_iter().chain(matters).map(|row| row.matter.activity).take(CHOICES_MAX).collect();
    Ok(Some(DoubtRow { item: id, officers: recording.officers, why, matters, since: decision.wall }))
}

impl Recording {
    /// None if it has no plausible time, or its holder has disowned it. None also if it came back after its disposal,
    /// because what people had ruled out went with its first item.
    fn load(rows: &dyn Rows, id: ItemId, item: ItemRow) -> Result<Option<Self>, RowError> {
        let times = activity::item_times(rows, id)?;
        let is_disowned = times.user.as_ref().is_some_and(|user| activity::is_item_disowned_by(&item, user));
        let Some(start) = unassigned::corrected_start(&item, &times) else { return Ok(None) };
        if is_disowned || item.is_resealed_after_disposal() {
            return Ok(None);
        }
        let end = start.plus_ms(item.description.length_ms().unwrap_or(0));
        let receivers = history::pending_receivers_during(rows, &item.description.device, start, end)?;
        let is_changing_hands = !receivers.is_empty();
        let officers: BTreeSet<_> = receivers.into_iter().flatten().chain(times.user.clone()).collect();
        Ok(Some(Self { id, item, times, start, end, officers: officers.into_iter().collect(), is_changing_hands }))
    }

    /// Its officers' matters that overlap it or could hold it, but for those that a person has ruled out. Also says
    /// whether it may belong to something else: an ordinary activity, another unit's matter, or one beyond those looked at.
    fn candidate_matters(&self, rows: &dyn Rows) -> Result<(Vec<MatterRow>, bool), RowError> {
        let mut has_rival = false;
        for activity in shared::current_activities(rows, self.id, &self.item)? {
            has_rival |= ACTIVITIES.read(rows, &activity)?.is_some() && MATTERS.read(rows, &activity)?.is_none();
        }
        let declined = DECLINED.read(rows, &self.id)?.unwrap_or_default();
        let mut found = BTreeMap::new();
        for officer in &self.officers {
            let after = (officer, self.start.plus_ms(-MATTER_MS_MAX - MARGIN_MS - 1)).to_bytes();
            for (number, listed) in
                scan::rows_with_keys_after(&MATTERS_BY_OFFICER, rows, officer, Some(after)).enumerate()
            {
                let row = read_matter(rows, &listed?.1)?;
                let said = &row.matter;
                if said.start > self.end.plus_ms(MARGIN_MS) {
                    break;
                }
                if number == LOOKED_MAX {
                    has_rival = true;
                    break;
                }
                if !(self.overlaps(said) || self.is_within(said)) || declined.contains(&said.activity) {
                    continue;
                }
                if !unit::is_same_unit(rows, &said.unit, &self.item.description.unit)? {
                    has_rival = true;
                } else if ACTIVITY_ITEMS
                    .read(rows, &(said.activity.clone(), self.id))?
                    .is_none_or(|it| it.detached.is_none())
                {
                    found.insert((said.start, said.activity.clone()), row);
                }
            }
        }
        Ok((found.into_values().collect(), has_rival))
    }

    fn overlaps(&self, matter: &Matter) -> bool {
        self.start <= matter.end && matter.start <= self.end
    }

    fn is_within(&self, matter: &Matter) -> bool {
        matter.start.plus_ms(-MARGIN_MS) <= self.start && self.end <= matter.end.plus_ms(MARGIN_MS)
    }

    /// What speaks against the only matter that fits.
    fn reason_for_doubt(&self, rows: &dyn Rows, row: &MatterRow) -> Result<Option<Doubt>, Stop> {
        let said = &row.matter;
        let about = &self.item.description;
        let has = |finding: &Finding| self.item.findings.iter().any(|found| found == finding.name());
        let is_timed = match about.facts.as_ref().map(|facts| facts.start_source) {
            Some(Source::Correction) => true,
            Some(Source::FileSystem) if self.times.clock.is_none() => false,
            _ if TIME_FINDINGS.iter().any(has) => false,
            // A fast clock puts a recording in the future. That fault is explained if the measured offset brings it back.
            _ => match &self.times.clock {
                Some(clock) => !has(&Finding::ClockFault) || self.end <= clock.measured_at.plus_ms(MARGIN_MS),
                None => !has(&Finding::ClockFault) && said.trusts_clocks,
            },
        };
        let own = case_of_matter(rows, row)?;
        let t = clock::read(rows)?.t;
        let mut is_of_other_case = false;
        for (case, binding) in case::all_bindings_of_item(rows, self.id)? {
            is_of_other_case |= own.as_ref().is_some_and(|own| own.id != case.id)
                && binding.by != row.system
                && !correction::is_in_force(rows, binding.corrected, t)?;
        }
        let is_unbound = lacks_case_binding(rows, self.id, row)?;
        let is_ended = is_unbound && own.is_some_and(|own| !matches!(own.state, CaseState::Open(_)));
        let doubts = [
            (self.is_changing_hands || has(&Finding::DeviceDisputed), Doubt::Holder),
            (
                people::officers_with_possible_namesakes(rows, row)?.iter().any(|id| self.officers.contains(id)),
                Doubt::Namesake,
            ),
            (!is_timed, Doubt::Clock),
            (!self.overlaps(said) || !self.is_within(said), Doubt::Outside),
            (is_of_other_case, Doubt::OtherCase),
            (is_ended, Doubt::CaseEnded),
            (
                is_unbound && keeping::protection_in_effect(rows, self.id)?.strongest_restriction().is_some(),
                Doubt::Restricted,
            ),
        ];
        Ok(doubts.into_iter().find_map(|(applies, doubt)| applies.then_some(doubt)))
    }
}

/// Gives a recording what it lacks of a matter, in the system's name. False if a rule refuses that, which is recorded.
fn tag_recording(decision: &mut Decision<'_>, id: ItemId, row: &MatterRow) -> Result<bool, Stop> {
    let system = access::read_principal(&*decision.rows, &row.system)?;
    // What a revoked system said is no longer acted on without a person.
    let Some(system) = system.filter(|system| system.revoked_at.is_none()) else { return Ok(false) };
    let said = &row.matter;
    let about = (vec![id], facts!(Activity = &row.matter.activity));
    let steps = |decision: &mut Decision<'_>| {
        if ACTIVITY_ITEMS.read(&*decision.rows, &(said.activity.clone(), id))?.is_none() {
            let attach =
                AttachItem { activity: said.activity.clone(), item: id, phase: None, angle: None, detach: None };
            activity_rules::attach_or_detach_item(decision, &attach)?;
        }
        let item = crate::item::read_sealed(&*decision.rows, id)?;
        let own = item_matters_from_system(&*decision.rows, (id, &item), &system.id)?;
        let systems = SYSTEMS.read(&*decision.rows, &())?.unwrap_or_default();
        // A system replaces its own label, and one that any system has blanked.
        let is_free = |it: &LabelValue| it.by == system.id || (it.value.is_empty() && systems.contains_key(&it.by));
        for (name, value) in &said.labels {
            let values = item.labels.get(name).map_or(&[][..], Vec::as_slice);
            // Two matters that differ each write their value once. A hold by query looks at all values.
            let is_done = |it: &LabelValue| {
                any_matter_has_label(&own, name, &it.value) && values.iter().any(|was| was.value == *value)
            };
            if values.last().is_none_or(|it| is_free(it) && it.value != *value && !is_done(it)) {
                label::label_item(decision, &LabelItem { item: id, name: name.clone(), value: value.clone() })?;
            }
        }
        if row.is_settled { bind_to_matter_case(decision, id, row) } else { Ok(()) }
    };
    let outcome = decision.run_as_external_system(&system, steps)?;
    if let Err(refusal) = &outcome {
        decision.append_refusal_record(
            decision.actor_for_external_system(&system),
            Act::MatterPost,
            refusal,
            about.0,
            about.1,
        );
    }
    Ok(outcome.is_ok())
}

/// Blanks the labels that a recording has from a matter which it was taken out of, so that those of the right one can follow.
pub(super) fn clear_labels_of_former_matter(
    decision: &mut Decision<'_>,
    id: ItemId,
    row: &MatterRow,
) -> Result<(), Stop> {
    let Some(system) = access::read_principal(&*decision.rows, &row.system)? else { return Ok(()) };
    let own =
        item_matters_from_system(&*decision.rows, (id, &crate::item::read_sealed(&*decision.rows, id)?), &system.id)?;
    // A label may be of an earlier version of the matter, so all that the system gave go, unless another of its matters has it.
    clear_system_labels(decision, id, &system, |name, value| any_matter_has_label(&own, name, value))
}

/// Blanks the labels that corrections have dropped from all of a recording's `matters`.
fn clear_dropped_labels(decision: &mut Decision<'_>, id: ItemId, matters: &[MatterRow]) -> Result<(), Stop> {
    for system in matters.iter().map(|row| &row.system).collect::<BTreeSet<_>>() {
        if let Some(system) = access::read_principal(&*decision.rows, system)?.filter(|it| it.revoked_at.is_none()) {
            let own = matters.iter().filter(|row| row.system == system.id);
            clear_system_labels(decision, id, &system, |name, _| {
                own.clone().any(|row| row.matter.labels.contains_key(name))
            })?;
        }
    }
    Ok(())
}

/// Blanks a system's labels, but for those of which `stays` takes the name and the value.
fn clear_system_labels(
    decision: &mut Decision<'_>,
    id: ItemId,
    system: &PrincipalRow,
    stays: impl Fn(&str, &str) -> bool,
) -> Result<(), Stop> {
    for (name, values) in crate::item::read_sealed(&*decision.rows, id)?.labels {
        if values.last().is_some_and(|it| it.by == system.id && !it.value.is_empty() && !stays(&name, &it.value)) {
            set_label(decision, system, &LabelItem { item: id, name, value: String::new() })?;
        }
    }
    Ok(())
}

/// Puts a matter's value in place of one that its system no longer reports. [`tag_recording`] does not reach a matter that is in doubt.
fn replace_withdrawn_labels(decision: &mut Decision<'_>, id: ItemId, row: &MatterRow) -> Result<(), Stop> {
    let system = access::read_principal(&*decision.rows, &row.system)?;
    let Some(system) = system.filter(|system| system.revoked_at.is_none()) else { return Ok(()) };
    let item = crate::item::read_sealed(&*decision.rows, id)?;
    let own = item_matters_from_system(&*decision.rows, (id, &item), &system.id)?;
    for (name, value) in &row.matter.labels {
        let shown = item.labels.get(name).and_then(|values| values.last());
        if shown.is_some_and(|it| {
            it.by == system.id && !it.value.is_empty() && !any_matter_has_label(&own, name, &it.value)
        }) {
            set_label(decision, &system, &LabelItem { item: id, name: name.clone(), value: value.clone() })?;
        }
    }
    Ok(())
}

/// A refusal is recorded, and stops nothing.
fn set_label(decision: &mut Decision<'_>, system: &PrincipalRow, said: &LabelItem) -> Result<(), Stop> {
    if let Err(refusal) = decision.run_as_external_system(system, |decision| label::label_item(decision, said))? {
        decision.append_refusal_record(
            decision.actor_for_external_system(system),
            Act::ItemLabel,
            &refusal,
            vec![said.item],
            BTreeMap::new(),
        );
    }
    Ok(())
}

fn any_matter_has_label(matters: &[MatterRow], name: &str, value: &str) -> bool {
    matters.iter().any(|row| row.matter.labels.get(name).is_some_and(|said| said == value))
}

fn item_matters_from_system(
    rows: &dyn Rows,
    (id, item): (ItemId, &ItemRow),
    system: &PrincipalId,
) -> Result<Vec<MatterRow>, RowError> {
    let (placed, tagged) = placed_and_tagged_matters(rows, id, item)?;
    Ok(placed.into_iter().chain(tagged).filter(|row| row.system == *system).collect())
}

/// Binds once: a binding that two people have corrected stays corrected.
pub(super) fn bind_to_matter_case(decision: &mut Decision<'_>, id: ItemId, row: &MatterRow) -> Result<(), Stop> {
    let Some(number) = &row.matter.case else { return Ok(()) };
    if !lacks_case_binding(&*decision.rows, id, row)? {
        return Ok(());
    }
    let case =
        case_of_matter(&*decision.rows, row)?.ok_or_else(|| Refusal::not_found(msg!("the-case", case = number)))?;
    case::named::check_unit_and_not_mistaken(
        &*decision.rows,
        &case,
        &crate::item::read_sealed(&*decision.rows, id)?.description.unit,
    )?;
    case::bind_items(decision, &BindCase { case: case.id, items: vec![id] }).map(drop)
}

/// Whether the matter has a case that the recording was never bound to.
fn lacks_case_binding(rows: &dyn Rows, id: ItemId, row: &MatterRow) -> Result<bool, RowError> {
    match case_of_matter(rows, row)? {
        Some(case) => Ok(case::CASE_ITEMS.read(rows, &(case.id, id))?.is_none()),
        None => Ok(row.matter.case.is_some()),
    }
}

/// The matter's case, also if it was renumbered since.
pub(super) fn case_of_matter(rows: &dyn Rows, row: &MatterRow) -> Result<Option<CaseRow>, RowError> {
    let named = row.matter.case.as_ref().zip(row.case_opened);
    named.map_or(Ok(None), |(number, opened)| case::named::follow_renumbering(rows, number, opened))
}

/// The matters that a person or a station has put a recording in, and those that their systems have.
fn placed_and_tagged_matters(
    rows: &dyn Rows,
    id: ItemId,
    item: &ItemRow,
) -> Result<(Vec<MatterRow>, Vec<MatterRow>), RowError> {
    let mut placed = Vec::new();
    let mut tagged = Vec::new();
    for activity in shared::current_activities(rows, id, item)? {
        let Some(row) = MATTERS.read(rows, &activity)? else { continue };
        let by = ACTIVITY_ITEMS.read(rows, &(activity, id))?.and_then(|attached| attached.by);
        // The sender of what comes back repeats what it said the first time, which a person may have corrected.
        let is_repeated = by.is_none() && item.is_resealed_after_disposal();
        if by.as_ref() == Some(&row.system) {
            tagged.push(row);
        } else if !is_repeated && unit::is_same_unit(rows, &row.matter.unit, &item.description.unit)? {
            placed.push(row);
        }
    }
    Ok((placed, tagged))
}

/// Every item that was ever in an activity.
pub(super) fn items_ever_attached(rows: &dyn Rows, activity: &ActivityId) -> Result<Vec<ItemId>, RowError> {
    let attached = ACTIVITY_ITEMS.scan(rows, activity, None, limits::ACTIVITY_ITEMS_MAX)?;
    attached.iter().map(|(key, _)| stored_key::parse_trailing_item_id(ACTIVITY_ITEMS.name, key)).collect()
}

/// A matter that an index names.
pub(super) fn read_matter(rows: &dyn Rows, activity: &ActivityId) -> Result<MatterRow, RowError> {
    let missing = || RowError::Corrupt { table: MATTERS.name, detail: format!("{activity} is listed but not there") };
    MATTERS.read(rows, activity)?.ok_or_else(missing)
}

/// A companion follows its film, whether its sender or its name calls it one.
fn is_taggable_recording(item: &ItemRow) -> bool {
    let about = &item.description;
    !(about.device.is_desk()
        || about.is_paper_document()
        || crate::item::ending::is_companion_by_sender_or_name(item)
        || about.is_from_old_store()
        || item.quarantined)
}
