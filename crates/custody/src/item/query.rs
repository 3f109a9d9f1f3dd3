//! Queries: they select items by unit, device, activity, labels and time.

use std::collections::BTreeMap;

use strongroom_profile::words::{self, check_label_name};
use strongroom_types::{
    ActivityId, DeviceId, Message, Refusal, Rule, UnitId, UnixMillis, limits, msg,
    rows::{RowError, Rows},
};

use crate::{
    base::{check::check_text_length, names, step::Stop},
    item::{
        ItemRow, LabelValue, index,
        words::{Field, parse_search_words},
    },
    registers::{
        access::{PrincipalRow, require_within_unit},
        equipment::DEVICES,
        unit,
    },
    rulebook::in_force::newest_profile,
};

/// The query of a hold. It covers items that meet every condition it names.
#[derive(Clone, Debug, Default, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub struct HoldQuery {
    /// Recorded by this unit.
    #[n(0)]
    pub unit: Option<UnitId>,
    /// Recorded with this device.
    #[n(1)]
    pub device: Option<DeviceId>,
    /// Recorded in this activity.
    #[n(2)]
    pub activity: Option<ActivityId>,
    /// Ever labelled so.
    #[n(3)]
    pub labels: BTreeMap<String, String>,
    /// Recorded or sealed at this instant or later.
    #[n(4)]
    pub from: Option<UnixMillis>,
    /// Recorded or sealed before this instant.
    #[n(5)]
    pub to: Option<UnixMillis>,
    /// Found by these words, as a search takes them. Only [`crate::selector`] knows them.
    #[n(6)]
    #[cbor(default, skip_if = "strongroom_types::is_default")]
    pub text: String,
}

impl HoldQuery {
    /// Whether it covers an item, by the activity that it was sent with.
    pub fn covers_item(&self, rows: &(impl Rows + ?Sized), item: &ItemRow) -> Result<bool, RowError> {
        let covers = self.unit.as_ref().is_none_or(|unit| item.description.unit == *unit)
            && self.fits_device_and_time(item, widest_time_span(item, []), &item.description.activity, str::eq);
        if !covers {
            return Ok(false);
        }
        for (name, text) in &self.labels {
            if !was_ever_labelled(rows, item, (name, text), str::eq)? {
                return Ok(false);
            }
        }
        Ok(true)
    }

    /// Whether device, activity and time fit.
    pub(crate) fn fits_device_and_time<'a>(
        &self,
        item: &ItemRow,
        (earliest, latest): (UnixMillis, UnixMillis),
        activities: impl IntoIterator<Item = &'a ActivityId>,
        same: Same,
    ) -> bool {
        let mut devices = item.filed_before.iter().chain([&item.description.device]);
        let mut activities = activities.into_iter();
        self.from.is_none_or(|from| latest >= from)
            && self.to.is_none_or(|to| earliest < to)
            && self.device.as_ref().is_none_or(|wanted| devices.any(|own| same(own.as_str(), wanted.as_str())))
            && self.activity.as_ref().is_none_or(|wanted| activities.any(|own| same(own.as_str(), wanted.as_str())))
    }

    fn is_empty(&self) -> bool {
        *self == Self::default()
    }
}

/// The earliest and the latest of an item's seal, all that was stated of its times, and `more`.
pub(crate) fn widest_time_span(item: &ItemRow, more: impl IntoIterator<Item = UnixMillis>) -> (UnixMillis, UnixMillis) {
    let others = item.statements.iter().flat_map(|statement| [statement.start, statement.end]);
    let times = others.chain([item.description.recorded_start, item.description.recorded_end]).chain(more);
    times.fold((item.sealed_at, item.sealed_at), |(min, max), at| (min.min(at), max.max(at)))
}

/// How two texts are compared.
type Same = fn(&str, &str) -> bool;

/// Whether an item was ever labelled so, under this name or another that its agency has for the same.
pub(crate) fn was_ever_labelled(
    rows: &(impl Rows + ?Sized),
    item: &ItemRow,
    (name, text): (&str, &str),
    same: Same,
) -> Result<bool, RowError> {
    let said = |(_, values): &(&String, &Vec<LabelValue>)| values.iter().any(|value| same(&value.value, text));
    let under: Vec<_> = item.labels.iter().filter(said).map(|(name, _)| name.as_str()).collect();
    if under.is_empty() || under.iter().any(|own| same(own, name)) {
        return Ok(!under.is_empty());
    }
    let words = match newest_profile(rows, &item.retention.profile) {
        Ok((_, row)) => words::profile_words(&row.profile),
        Err(Stop::Refused(_)) => words::common_words(),
        Err(Stop::Rows(error)) => return Err(error),
    };
    let meant = words::stored_label_name(&words, name);
    Ok(under.into_iter().any(|own| words::stored_label_name(&words, own) == meant))
}

pub(crate) fn check_query(by: &PrincipalRow, query: &HoldQuery) -> Result<(), Refusal> {
    if query.is_empty() {
        return Err(Refusal::invalid(msg!("query-condition-missing")));
    }
    if query.labels.len() > limits::LABELS_MAX {
        return Err(Refusal::invalid(msg!("query-too-many-labels", max = limits::LABELS_MAX)));
    }
    for (name, text) in &query.labels {
        check_label_name(name)?;
        check_text_length(Message::text(name), text)?;
    }
    if query.from.zip(query.to).is_some_and(|(from, to)| from >= to) {
        return Err(Refusal::invalid(msg!("query-times-reversed")));
    }
    match (&by.unit, &query.unit) {
        (None, _) => Ok(()),
        (Some(_), Some(unit)) => require_within_unit(by, unit),
        (Some(own), None) => refuse!(
            OutsideUnit,
            Rule::C5,
            msg!("query-exceeds-own-unit", person = by.id, unit = own),
            msg!("hint-limit-query-to-unit", unit = own)
        ),
    }
}

/// Refuses a unit or a device that neither the register nor any footage knows, and words that no search takes.
pub fn check_units_devices_and_words(rows: &dyn Rows, query: &HoldQuery) -> Result<(), Stop> {
    check_text_length(msg!("the-search-words"), &query.text)?;
    if !query.text.is_empty() && parse_search_words(rows, &[(&query.text, &Field::ALL)])?.is_empty() {
        return Err(Refusal::invalid(msg!("query-condition-missing")).into());
    }
    if let Some(unit) = &query.unit {
        unit::read_live_or_ended(rows, unit)?;
    }
    if let Some(device) = query.device.as_ref().filter(|device| !device.is_desk())
        && DEVICES.read(rows, &names::registered_spelling(rows, &DEVICES, device)?)?.is_none()
        && index::is_backfill_complete(rows)?
        && index::ITEMS_BY_DEVICE.scan(rows, device, None, 1)?.is_empty()
    {
        return Err(Refusal::not_found(msg!("the-device", device)).into());
    }
    Ok(())
}

/// A query in one line, as records and people see it.
#[must_use]
pub fn describe_query(query: &HoldQuery) -> String {
    let mut parts = Vec::new();
    let mut part =
        |name: &str, value: String| parts.push(format!("{name}={}", value.replace('\\', "\\\\").replace('\n', "\\n")));
    if let Some(unit) = &query.unit {
        part("unit", unit.to_string());
    }
    if let Some(device) = &query.device {
        part("device", device.to_string());
    }
    if let Some(activity) = &query.activity {
        part("activity", activity.to_string());
    }
    for (name, text) in &query.labels {
        part(&format!("label:{name}"), text.clone());
    }
    if !query.text.is_empty() {
        part("text", query.text.clone());
    }
    if let Some(from) = query.from {
        part("from", from.to_string());
    }
    if let Some(to) = query.to {
        part("to", to.to_string());
    }
    parts.join(" ")
}
