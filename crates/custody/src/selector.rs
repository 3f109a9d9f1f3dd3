//! Which items the query of a hold selects. The hold, its preview and its count all ask here.
//!
//! A hold may cover more than a search shows, and never less. So it matches words with the search's own code, and against
//! more: a search reads what the catalogue shows of an item now, and a hold also all that it has ever shown.

use std::collections::{BTreeMap, BTreeSet};

use strongroom_types::{
    ActivityId, ItemId, RecordSeq, UnitId, UnixMillis,
    rows::{RowError, Rows},
    text,
};

use crate::{
    base::step::Stop,
    field::{
        activity::{
            self, ACTIVITIES,
            row::{ActivityRow, ItemTimesRow},
        },
        known,
        matter::MATTERS,
        owner::OwningUnitFinder,
    },
    item::{
        ItemRow, LabelValue,
        query::{self, HoldQuery},
        words::{self, CharacterMask, Field, SearchText, Wanted, truncated_search_text},
    },
    keeping::case,
    registers::unit::{self, UNITS},
};

/// Queries, prepared once for many items.
pub struct QueryMatcher {
    queries: Vec<Prepared>,
    owners: OwningUnitFinder,
}

struct Prepared {
    query: HoldQuery,
    /// Its unit with predecessors and successors, each with the record from which its items count.
    units: BTreeMap<UnitId, RecordSeq>,
    /// For each label, the normal form of its value, and its words if the search has such a field.
    labels: Vec<(String, Vec<Wanted>)>,
    words: Vec<Wanted>,
}

/// Every text that the catalogue shows or has shown of an item.
struct Shown {
    /// With the labels that the registers and case systems know.
    item: ItemRow,
    /// The normal forms of their values.
    values: BTreeSet<String>,
    lines: Vec<(SearchText, CharacterMask)>,
}

impl QueryMatcher {
    pub fn new(rows: &(impl Rows + ?Sized), queries: impl IntoIterator<Item = HoldQuery>) -> Result<Self, RowError> {
        let mut prepared = Vec::new();
        let mut related = BTreeMap::new();
        // A label's value that is no search is compared as a whole. The text was checked when the hold was placed.
        let wanted = |text: &str, fields| match words::parse_search_words(rows, &[(text, fields)]) {
            Ok(words) => Ok(words),
            Err(Stop::Refused(_)) => Ok(Vec::new()),
            Err(Stop::Rows(error)) => Err(error),
        };
        for query in queries {
            if let Some(unit) = query.unit.as_ref().filter(|unit| !related.contains_key(*unit)) {
                related.insert(unit.clone(), predecessor_and_successor_units(rows, unit)?);
            }
            let mut labels = Vec::new();
            for (name, value) in &query.labels {
                let words = Field::search_fields_for_label(name).map(|fields| wanted(value, fields)).transpose()?;
                labels.push((text::fold_lookalikes(value), words.unwrap_or_default()));
            }
            let units = query.unit.as_ref().map(|unit| related[unit].clone()).unwrap_or_default();
            prepared.push(Prepared { units, labels, words: wanted(&query.text, &Field::ALL)?, query });
        }
        Ok(Self { queries: prepared, owners: OwningUnitFinder::default() })
    }

    /// The units whose minimum an item has: those whose holds cover it, though not always their successors.
    pub(crate) fn units_whose_minimum_applies(
        &self,
        rows: &(impl Rows + ?Sized),
        id: ItemId,
        item: &ItemRow,
    ) -> Result<BTreeSet<UnitId>, RowError> {
        if self.owners.has_item_only_one_owning_unit(rows, item)? {
            return Ok(item.past_and_present_units().cloned().collect());
        }
        let starts: Vec<_> = corrected_spans(item, &activity::item_times(rows, id)?).map(|[start, _]| start).collect();
        self.owners.all_owning_units(rows, item, &starts)
    }

    /// The indexes of the queries that select an item which was ever in these activities.
    pub fn matching_query_indexes(
        &self,
        rows: &(impl Rows + ?Sized),
        (id, item): (ItemId, &ItemRow),
        activities: &BTreeSet<ActivityId>,
    ) -> Result<Vec<usize>, RowError> {
        let mut found = Vec::new();
        if self.queries.is_empty() {
            return Ok(found);
        }
        let times = activity::item_times(rows, id)?;
        let span = query::widest_time_span(item, corrected_spans(item, &times).flatten());
        let mut units = BTreeSet::new();
        if self.queries.iter().any(|one| one.query.unit.is_some()) {
            let starts: Vec<_> = corrected_spans(item, &times).map(|[start, _]| start).collect();
            units = self.owners.all_owning_units(rows, item, &starts)?;
        }
        let mut shown = None;
        for (index, one) in self.queries.iter().enumerate() {
            let is_of_unit = units.iter().filter_map(|unit| one.units.get(unit)).any(|from| *from <= item.seq);
            if !(one.query.unit.is_none() || is_of_unit)
                || !one.query.fits_device_and_time(item, span, activities, text::are_lookalikes)
            {
                continue;
            }
            let has_texts = (one.labels.is_empty() && one.words.is_empty())
                || match &mut shown {
                    Some(shown) => shown,
                    none => none.insert(Shown::new(rows, (id, item), &times, activities)?),
                }
                .matches_labels_and_words(rows, id, one)?;
            found.extend(has_texts.then_some(index));
        }
        Ok(found)
    }
}

impl Shown {
    fn new(
        rows: &(impl Rows + ?Sized),
        (id, item): (ItemId, &ItemRow),
        times: &ItemTimesRow,
        activities: &BTreeSet<ActivityId>,
    ) -> Result<Self, RowError> {
        let mut lines = item_search_lines(item, times);
        let mut labelled = item.clone();
        let mut label = |name: &str, value: String| {
            let value = LabelValue { value, by: item.sent_by.clone(), seq: item.seq };
            labelled.labels.entry(name.to_owned()).or_default().push(value);
        };
        let earlier = corrected_spans(item, times).skip(1).flat_map(known::date_and_time_labels);
        known::known_labels(rows, id, item)?.into_iter().chain(earlier).for_each(|(name, value)| label(name, value));
        for unit in item.past_and_present_units() {
            unit::former_names(rows, unit)?.into_iter().for_each(|was| label("department", was.name));
        }
        for refiling in &item.refilings {
            UNITS.read(rows, &refiling.from)?.into_iter().for_each(|was| label("department", was.full_name));
        }
        for device in &item.filed_before {
            label("device_no", device.to_string());
        }
        lines.extend(
            times
                .earlier
                .iter()
                .flat_map(|(user, _)| user)
                .map(|user| truncated_search_text(Field::User, user.as_str())),
        );
        lines.extend(item.statements.iter().map(|statement| truncated_search_text(Field::File, &statement.file_name)));
        for number in activities {
            lines.insert(truncated_search_text(Field::Activity, number.as_str()));
            let Some(row) = ACTIVITIES.read(rows, number)? else { continue };
            lines.extend(activity_search_lines(&row));
            for correction in row.corrections {
                label(if correction.field == "matter" { "content" } else { &correction.field }, correction.before);
            }
            // Where two systems differ, only the first value became a label.
            for (name, value) in MATTERS.read(rows, number)?.into_iter().flat_map(|row| row.matter.labels) {
                label(&name, value);
            }
        }
        for (case, _) in case::all_bindings_of_item(rows, id)? {
            let numbers = case.formers.iter().map(|former| &former.number).chain([&case.id]);
            lines.extend(numbers.map(|number| truncated_search_text(Field::Case, number.as_str())));
        }
        let mut values = BTreeSet::new();
        for (name, all) in &labelled.labels {
            values.extend(all.iter().map(|label| text::fold_lookalikes(&label.value)));
            // Nobody searches times as words, and their digits would be in nearly every item.
            if item.labels.contains_key(name) || !known::OF_SPAN.contains(&name.as_str()) {
                let field = Field::search_fields_for_label(name).map_or(Field::Label, |fields| fields[0]);
                lines.extend(all.iter().map(|label| SearchText { field, text: label.value.clone() }));
            }
        }
        let lines = lines
            .into_iter()
            .map(|line| (CharacterMask::from_text(&line.text), line))
            .map(|(letters, line)| (line, letters));
        Ok(Self { item: labelled, values, lines: lines.collect() })
    }

    fn matches_labels_and_words(
        &self,
        rows: &(impl Rows + ?Sized),
        id: ItemId,
        one: &Prepared,
    ) -> Result<bool, RowError> {
        let has_word = |word: &Wanted| {
            word.matches_id_or_digest(id)
                || self.lines.iter().any(|(line, letters)| word.matches_part_of_text(line, *letters))
        };
        for ((name, value), (folded, words)) in one.query.labels.iter().zip(&one.labels) {
            let has_label = (!words.is_empty() && words.iter().all(has_word))
                || (self.values.contains(folded)
                    && query::was_ever_labelled(rows, &self.item, (name, value), text::are_lookalikes)?);
            if !has_label {
                return Ok(false);
            }
        }
        Ok(one.words.iter().all(has_word))
    }
}

/// Start and end in corrected time: as they are shown now, and then as they were before.
fn corrected_spans(item: &ItemRow, times: &ItemTimesRow) -> impl Iterator<Item = [UnixMillis; 2]> {
    let stated = item.statements.iter().map(|statement| [statement.start, statement.end]);
    let by_device = [[item.description.recorded_start, item.description.recorded_end]].into_iter().chain(stated);
    by_device.map(|span| span.map(|at| times.corrected_time(at))).chain(times.earlier.iter().map(|(_, span)| *span))
}

/// A unit's predecessors count with all their items, and its successors with those since they took over.
fn predecessor_and_successor_units(
    rows: &(impl Rows + ?Sized),
    unit: &UnitId,
) -> Result<BTreeMap<UnitId, RecordSeq>, RowError> {
    let mut related: BTreeMap<_, _> =
        unit::former_units(rows, unit)?.into_iter().map(|it| (it, RecordSeq(0))).collect();
    let mut open = BTreeSet::from([(RecordSeq(0), unit.clone())]);
    while let Some((from, next)) = open.pop_first() {
        if let Some(end) = UNITS.read(rows, &next)?.and_then(|row| row.ended) {
            open.extend(end.successors.into_iter().map(|successor| (end.seq, successor)));
        }
        related.entry(next).or_insert(from);
    }
    Ok(related)
}

/// The lines that an item has by itself.
pub(crate) fn item_search_lines(item: &ItemRow, times: &ItemTimesRow) -> BTreeSet<SearchText> {
    let about = &item.description;
    let mut lines = BTreeSet::from([
        truncated_search_text(Field::Device, about.device.as_str()),
        truncated_search_text(Field::File, &about.file_name),
    ]);
    lines.extend(times.user.iter().map(|user| truncated_search_text(Field::User, user.as_str())));
    for (name, values) in &item.labels {
        lines.extend(values.last().map(|label| truncated_search_text(Field::from_label(name), &label.value)));
    }
    lines
}

/// The lines that an activity adds to the cards of its items.
pub(crate) fn activity_search_lines(activity: &ActivityRow) -> Vec<SearchText> {
    let said = [(Field::Party, &activity.party), (Field::Place, &activity.place), (Field::Matter, &activity.matter)];
    let officers = activity.officers.iter();
    let officers = officers.flat_map(|one| [(Field::Officer, &one.name), (Field::Certificate, &one.certificate)]);
    said.into_iter().chain(officers).map(|(field, text)| truncated_search_text(field, text)).collect()
}
