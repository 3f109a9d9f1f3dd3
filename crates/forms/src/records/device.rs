//! The register of a device: all its entries, or its faults.

use strongroom_i18n::{Lang, chinese};
use strongroom_proto::{
    convert,
    device::{DeviceEntry, ListEntriesRequest, ListKeepersRequest, ShowDeviceRequest},
    search::SearchItemsRequest,
};
use strongroom_types::UnixMillis;
use strongroom_types::states::DevicePlace;

use super::{FormSubject, Reader};
use crate::{
    Facts, FieldValues, FormError, Kind,
    facts::{first_filled, format_optional_time, text_or, time, values},
};

pub(crate) async fn fetch_form_facts(
    reader: &mut Reader<'_>,
    kind: Kind,
    about: &FormSubject,
) -> Result<Facts, FormError> {
    let id = || about.subject.clone();
    let device = convert::require_field("device", reader.call(ShowDeviceRequest { device_id: id() }).await?.device)?;
    let mut facts = reader.new_facts_for_unit(&device.unit_id, &about.form_number()).await?;
    // Entries before the period say who held it, and entries after it what became of a fault.
    let asked = ListEntriesRequest { device_id: id(), ..Default::default() };
    let entries = Box::pin(reader.client.list(asked, usize::MAX)).await?.rows;
    let terms = reader.call(ListKeepersRequest { unit_id: device.unit_id.clone() }).await?.terms;
    let (from_unix_ms, to_unix_ms) = about.period_bounds_ms();
    let asked = SearchItemsRequest { device_id: id(), from_unix_ms, to_unix_ms, page_size: 1, ..Default::default() };
    let found = reader.call(asked).await?;

    let keeper = terms.iter().find(|term| term.current && !term.deputy).map_or("", |term| term.principal_id.as_str());
    let last = |way| {
        let taken =
            entries.iter().rfind(|entry| entry.kind == "accepted" && first_filled(&entry.details, &["way"]) == way);
        format_optional_time(taken.map(|entry| entry.at_unix_ms))
    };
    facts.values = values! {
        device_no: device.device_id,
        brand_model: device.brand_model,
        asset_no: device.asset_no,
        accessories: device.accessories,
        department: reader.unit_name(&device.unit_id),
        custodian: text_or(&device.custodian, keeper),
        user_identity: if device.place() == Some(DevicePlace::Person) { device.holder.as_str() } else { "" },
        state: chinese::word_for_code("device.place", &device.place),
        issued_at: last("issue"),
        returned_at: last("return"),
        collected_at: format_optional_time(device.collected_unix_ms),
        collected_by: device.collected_by,
        clock_offset: device.clock_offset_ms.map(|ms| format!("{ms} 毫秒")).unwrap_or_default(),
        period: about.describe_period(),
        recordings: format!("现存{} {} 件", if found.count_is_exact { "" } else { "至少" }, found.count),
    };
    let mut user = "";
    for (index, entry) in entries.iter().enumerate() {
        if !entry.place.is_empty() {
            user = if entry.place() == Some(DevicePlace::Repair) { "" } else { &entry.holder };
        }
        if about.period.is_some_and(|(from, to)| !(from.0..to.0).contains(&entry.at_unix_ms)) {
            continue;
        }
        if kind == Kind::DeviceLedger {
            facts.rows.push(entry_values(entry, user));
        } else if entry.kind == "fault" {
            facts.rows.push(fault_values(entry, &entries[index + 1..]));
        }
    }
    Ok(facts)
}

fn entry_values(entry: &DeviceEntry, user: &str) -> FieldValues {
    values! {
        // Corrections name an entry by this number.
        seq: entry.number,
        handover_at: time(entry.at_unix_ms),
        used_at: chinese::word_for_code("what", &entry.kind),
        user: user,
        by: entry.by,
        content: first_filled(&entry.details, &["content"]),
        details: describe_entry_details(entry),
        record: entry.record_seq,
    }
}

fn describe_entry_details(entry: &DeviceEntry) -> String {
    let details = entry
        .details
        .iter()
        .filter(|(name, text)| !["content", "docking"].contains(&name.as_str()) && !text.is_empty());
    let details = details.map(|(name, text)| {
        let own = chinese::word_for_code("facts", &format!("{name}={text}"));
        let (words, text) = own.split_once('=').unwrap_or((name, text));
        let words = if words == name { Lang::Zh.field_label("facts", name) } else { words.to_owned() };
        match text.parse::<UnixMillis>() {
            Ok(at) if text.contains('T') => format!("{words}：{}", time(at.0)),
            _ => format!("{words}：{text}"),
        }
    });
    details
        .chain(entry.findings.iter().map(|finding| chinese::word_for_code("finding", finding)))
        .collect::<Vec<_>>()
        .join("；")
}

fn fault_values(entry: &DeviceEntry, later: &[DeviceEntry]) -> FieldValues {
    let until_repaired = later.split_inclusive(|entry| entry.kind == "restored").next().unwrap_or_default();
    let steps = |kinds: &[&str]| {
        let steps = until_repaired.iter().filter(|step| kinds.contains(&step.kind.as_str()));
        let steps = steps.map(|step| {
            format!("{} {}（{}）", time(step.at_unix_ms), chinese::word_for_code("what", &step.kind), step.by)
        });
        steps.collect::<Vec<_>>().join("\n")
    };
    let number = entry.number.to_string();
    let corrections =
        later.iter().filter(|step| step.kind == "corrected" && first_filled(&step.details, &["entry"]) == number);
    let corrections: String = corrections.map(|step| format!("\n更正（{}）", describe_entry_details(step))).collect();
    values! {
        found_at: format_optional_time(first_filled(&entry.details, &["found_at"]).parse().ok().map(|at: UnixMillis| at.0)),
        fault: first_filled(&entry.details, &["fault"]).to_owned() + &corrections,
        by: entry.by,
        reported_to: first_filled(&entry.details, &["reported_to"]),
        confirmed: steps(&["fault-confirmed"]),
        repair: steps(&["repair", "restored"]),
    }
}
