//! Labels that the cluster knows, so that people need not type them: the device and who used it, the unit, the officers
//! of the activity, and the times. If a profile requires one of them by its name, the item has it already.

use std::collections::BTreeMap;

use strongroom_types::{
    ItemId, UnixMillis,
    rows::{RowError, Rows},
    takeover,
};

use crate::{
    field::{
        activity::{
            self, ACTIVITIES,
            row::{ItemTimesRow, Officer},
        },
        deadline::IngestDeadlines,
        matter::SYSTEMS,
    },
    item::ItemRow,
    keeping::shared,
    registers::unit::UNITS,
};

/// The word in labels and registers for an end or a length that nobody knows.
pub const UNKNOWN: &str = "不明";

/// The labels that follow from a start and an end.
pub(crate) const OF_SPAN: [&str; 3] = ["inspect_date", "rec_start", "rec_end"];

/// The known labels of an item, under the names that profiles have for them.
pub fn known_labels(
    rows: &(impl Rows + ?Sized),
    id: ItemId,
    item: &ItemRow,
) -> Result<BTreeMap<&'static str, String>, RowError> {
    let about = &item.description;
    let times = activity::item_times(rows, id)?;
    let mut known: BTreeMap<_, _> =
        date_and_time_labels([about.recorded_start, about.recorded_end].map(|at| times.corrected_time(at))).collect();
    known.insert("device_no", about.device.to_string());
    if let Some(unit) = UNITS.read(rows, &about.unit)? {
        known.insert("department", unit.full_name);
    }
    if let Some(user) = &times.user {
        known.extend([("officer", user.to_string()), ("user_identity", user.to_string())]);
    }
    if let Some(claimed) = about.labels.get(takeover::OFFICER)
        && about.is_from_old_store()
    {
        known.extend([("officer", claimed.clone()), ("user_identity", claimed.clone())]);
    }
    if about.is_video_or_audio() && about.length_ms().is_none() {
        known.insert("rec_end", UNKNOWN.to_owned());
    }
    for activity in shared::current_activities(rows, id, item)? {
        let Some(row) = ACTIVITIES.read(rows, &activity)? else { continue };
        let each = |part: fn(&Officer) -> String| row.officers.iter().map(part).collect::<Vec<_>>().join("、");
        let officers = each(|officer| format!("{} {}", officer.name, officer.certificate));
        known.extend([("officer", officers.clone()), ("officers", officers)]);
        known.insert("cert_numbers", each(|officer| officer.certificate.clone()));
    }
    Ok(known)
}

pub(crate) fn date_and_time_labels(span: [UnixMillis; 2]) -> impl Iterator<Item = (&'static str, String)> {
    let [start, end] = span.map(|at| at.to_string());
    OF_SPAN.into_iter().zip([start.chars().take("2026-03-01".len()).collect(), start, end])
}

/// Required labels of an item that were not typed.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct UntypedLabels {
    /// Those that the registers know.
    pub known: BTreeMap<String, String>,
    /// The others (R-000-20).
    pub missing: Vec<String>,
}

/// The labels that the profile requires and that were not typed, neither under the field's name nor under its words. A
/// value such as 无特定相对人 counts as typed, a blank does not.
pub fn missing_required_labels(
    rows: &(impl Rows + ?Sized),
    rules: &IngestDeadlines,
    id: ItemId,
    item: &ItemRow,
) -> Result<UntypedLabels, RowError> {
    let newest = |name: &String| item.labels.get(name).and_then(|values| values.last());
    let has = |name: &String| newest(name).is_some_and(|label| !label.value.trim().is_empty());
    let mut fields = rules.labels_required.iter().filter(|field| !has(&field.name) && !has(&field.words)).peekable();
    let mut untyped = UntypedLabels::default();
    let about = &item.description;
    if fields.peek().is_none() || about.derived.is_some() || about.is_companion() || about.is_from_old_store() {
        return Ok(untyped);
    }
    let mut known = known_labels(rows, id, item)?;
    for field in fields {
        match known.remove(field.name.as_str()) {
            Some(value) => drop(untyped.known.insert(field.name.clone(), value)),
            None => untyped.missing.push(field.name.clone()),
        }
    }
    Ok(untyped)
}

/// Whether somebody may have to label an item: it never had all its labels, or a case system has taken one back. Reports
/// still count it as labelled then, since nobody here is at fault, and it opens no view.
pub(crate) fn may_lack_labels(rows: &dyn Rows, item: &ItemRow, times: &ItemTimesRow) -> Result<bool, RowError> {
    let mut blanks =
        item.labels.values().filter_map(|values| values.last()).filter(|it| it.value.is_empty()).peekable();
    if times.labelled_at.is_none() || blanks.peek().is_none() {
        return Ok(times.labelled_at.is_none());
    }
    let systems = SYSTEMS.read(rows, &())?.unwrap_or_default();
    Ok(blanks.any(|blank| systems.contains_key(&blank.by)))
}
