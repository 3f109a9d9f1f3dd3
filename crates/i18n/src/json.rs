//! Messages of the cluster as JSON, by their descriptors: each field under its name and in the form in which people and
//! scripts read it. The name on the wire says what a field holds: `_unix_ms` is a time, `_id` names something. Bytes
//! are hex digits, and an empty field is `null`.

mod descriptors;

use prost::{Message, Name};
use prost_reflect::{DynamicMessage, FieldDescriptor, MapKey, ReflectMessage, Value as Field};
use serde_json::{Map, Value};
use strongroom_proto::shape::Enumeration;
use strongroom_types::{NodeId, UnixMillis};

/// Fields whose name in JSON is another than their name on the wire gives. One with a point is within a part; where there is no
/// name, the fields of the part are those of the whole.
const NAMES: &[(&str, &str)] = &[
    ("activity.v1.ActivityItem.labelled_unix_ms", "labelled_at"),
    ("activity.v1.ActivityItem.sealed_unix_ms", "sealed_at"),
    ("activity.v1.ActivityReport.activity", ""),
    ("activity.v1.Deadline.earliest_unix_ms", "decides"),
    ("activity.v1.Exemption.consented_unix_ms", "consented_at"),
    ("activity.v1.Exemption.record_seq", "number"),
    ("activity.v1.Interruption.record_seq", "number"),
    ("activity.v1.Moment.entered_unix_ms", "entered_at"),
    ("activity.v1.Moment.name", "what"),
    ("activity.v1.Notice.record_seq", "number"),
    ("admin.v1.Device.asset_no", "asset"),
    ("admin.v1.Device.brand_model", "model"),
    ("admin.v1.Device.device_type", "type"),
    ("admin.v1.FormerName.full_name", "name"),
    ("admin.v1.ShowUnitResponse.unit", ""),
    ("admin.v1.Unit.ended_unix_ms", "until"),
    ("admin.v1.Unit.full_name", "name"),
    ("case.v1.Transfer.from_unit_id", "from"),
    ("case.v1.Transfer.to_unit_id", "to"),
    ("case.v1.TransferStep.item_count", "items"),
    ("catalog.v1.Item.activity_ids", "activities"),
    ("catalog.v1.Item.derivation_method", "method"),
    ("catalog.v1.Item.derivation_tool", "tool"),
    ("catalog.v1.Item.derived_from_item_id", "derived_from"),
    ("catalog.v1.Item.device_proof", "device_proof.value_hex"),
    ("catalog.v1.Item.device_scheme", "device_proof.scheme"),
    ("catalog.v1.Item.file_name_bytes", "file_name_hex"),
    ("catalog.v1.Item.kept_until_unix_ms", "retention.kept_until"),
    ("catalog.v1.Item.profile", "retention.profile"),
    ("catalog.v1.Item.retention_start_unix_ms", "retention.start"),
    ("catalog.v1.Record.wall_unix_ms", "when"),
    ("catalog.v1.Removed.removed_unix_ms", "at"),
    ("catalog.v1.TriggerItemResponse.activity_ids", "activities"),
    ("cluster.v1.BadShard.chunk_index", "chunk"),
    ("cluster.v1.VoterChange.new_node_id", "new"),
    ("cluster.v1.VoterChange.old_node_id", "old"),
    ("correction.v1.Step.principal_id", "by"),
    ("correction.v1.Step.taken_at_unix_ms", "at"),
    ("device.v1.DeviceEntry.kind", "what"),
    ("device.v1.DeviceEntry.number", "entry"),
    ("device.v1.DeviceState.asset_no", "asset"),
    ("device.v1.DeviceState.brand_model", "model"),
    ("device.v1.DeviceState.clock_measured_unix_ms", "clock_measured_at"),
    ("device.v1.DeviceState.collected_unix_ms", "collected_at"),
    ("device.v1.DeviceState.device_type", "type"),
    ("device.v1.DeviceState.offer_by", "offer.by"),
    ("device.v1.DeviceState.offer_to", "offer.to"),
    ("device.v1.DeviceState.offer_way", "offer.way"),
    ("device.v1.ListTiesResponse.cleared_unix_ms", "cleared_at"),
    ("device.v1.ListTiesResponse.ties", "devices"),
    ("device.v1.Tie.kind", "state"),
    ("disposal.v1.Disposal.disposal_id", "batch"),
    ("disposal.v1.Execution.disposed_count", "disposed"),
    ("disposal.v1.Execution.dropped_count", "dropped"),
    ("disposal.v1.ShowDisposalResponse.disposal", ""),
    ("hold.v1.Hold.removed_items", "removed"),
    ("hold.v1.Step.principal_id", "by"),
    ("hold.v1.Step.taken_at_unix_ms", "at"),
    ("inspection.v1.Draw.item_count", "items"),
    ("inspection.v1.Draw.missing_node_ids", "missing"),
    ("inspection.v1.Draw.population_digest", "population"),
    ("inspection.v1.Draw.repeats_draw_id", "repeats"),
    ("inspection.v1.Draw.sample_count", "sample_size"),
    ("inspection.v1.PreviewDrawResponse.item_count", "items"),
    ("inspection.v1.PreviewDrawResponse.repeats_draw_id", "repeats"),
    ("inspection.v1.PreviewDrawResponse.sample_count", "sample_size"),
    ("inspection.v1.ResultEntry.corrects_record_seq", "corrects"),
    ("inspection.v1.ResultEntry.done", "rectification.done"),
    ("inspection.v1.ResultEntry.done_at_unix_ms", "rectification.done_at"),
    ("inspection.v1.ResultEntry.done_by", "rectification.done_by"),
    ("inspection.v1.ResultEntry.state", "rectification.state"),
    ("inspection.v1.ShowDrawResponse.draw", ""),
    ("inspection.v1.ShowDrawResponse.sample_item_ids", "sample"),
    ("inspection.v1.ShowSheetResponse.missing_count", "missing"),
    ("ledger.v1.LedgerRecord.wall_unix_ms", "when"),
    ("ledger.v1.RetentionDigest.wall_unix_ms", "when"),
    ("mandate.v1.Mandate.scope", ""),
    ("organisation.v1.ListTasksResponse.leaves_unix_ms", "leaves_on"),
    ("organisation.v1.Share.case_count", "cases"),
    ("organisation.v1.Share.device_count", "devices"),
    ("organisation.v1.Share.from_unit_id", "from"),
    ("organisation.v1.Share.notice_count", "notices"),
    ("organisation.v1.Share.people_count", "people"),
    ("organisation.v1.Share.request_count", "requests"),
    ("organisation.v1.Share.to_unit_id", "to"),
    ("organisation.v1.Task.kind", "task"),
    ("profile.v1.UnitEffects.ending_count", "ending"),
    ("profile.v1.UnitEffects.left_count", "left"),
    ("profile.v1.UnitEffects.lengthened_count", "lengthened"),
    ("profile.v1.UnitEffects.unending_count", "unending"),
    ("request.v1.Approval.mandate_record_seq", "mandate"),
    ("request.v1.Request.executor_role", "executor"),
    ("search.v1.DueItem.item", ""),
    ("search.v1.Hit.item", ""),
    ("secret.v1.ShowRemovalResponse.copies", "copy_list"),
    ("secret.v1.ShowRemovalResponse.removal", ""),
    ("station.v1.Station.report", ""),
];

/// A message as JSON.
pub fn message_to_json<M: Message + Name>(message: &M) -> Value {
    let message = DynamicMessage::decode(descriptors::message_descriptor::<M>(), message.encode_to_vec().as_slice());
    message_to_object(&message.expect("it was encoded just now"))
}

fn message_to_object(message: &DynamicMessage) -> Value {
    let descriptor = message.descriptor();
    // Of a choice only what was chosen.
    let is_there = |field: &FieldDescriptor| {
        message.has_field(field) || field.containing_oneof().is_none_or(|choice| choice.is_synthetic())
    };
    let mut object = Value::Object(Map::new());
    for field in descriptor.fields().filter(is_there) {
        let is_absent = field.supports_presence() && !message.has_field(&field);
        let value = if is_absent { Value::Null } else { field_to_json(&field, &message.get_field(&field)) };
        match (key_for_field(&field).as_str(), value) {
            ("", Value::Object(part)) => part.into_iter().for_each(|(name, value)| object[name] = value),
            ("", _) => {}
            (path, value) => match path.split_once('.') {
                None => object[path] = value,
                Some((part, name)) => {
                    let part = &mut object[part];
                    // A part without anything is not there.
                    if !(part.is_null() && value.is_null()) {
                        part[name] = value;
                    }
                }
            },
        }
    }
    object
}

fn field_to_json(field: &FieldDescriptor, given: &Field) -> Value {
    let text = |text: &str| if text.is_empty() { Value::Null } else { text.into() };
    let name = field.name();
    match given {
        Field::Bool(given) => (*given).into(),
        Field::I32(given) => (*given).into(),
        // The cluster has no such time. A camera may.
        Field::I64(0) if name.ends_with("unix_ms") && !name.starts_with("recorded_") => Value::Null,
        Field::I64(given) if name.ends_with("unix_ms") => UnixMillis(*given).to_string().into(),
        Field::I64(given) => (*given).into(),
        Field::U32(given) => (*given).into(),
        // Nodes are counted from 1.
        Field::U64(0) if name.ends_with("node_id") => Value::Null,
        Field::U64(given) if name.contains("node_id") || name.starts_with("voters_") => {
            NodeId(*given).to_string().into()
        }
        // The first record is of the cluster, and nothing else points to it.
        Field::U64(0) if name.ends_with("record_seq") => Value::Null,
        Field::U64(given) => (*given).into(),
        Field::F32(given) => (*given).into(),
        Field::F64(given) => (*given).into(),
        Field::String(given) => text(given),
        Field::Bytes(given) => text(&hex::encode(given)),
        Field::EnumNumber(0) => Value::Null,
        Field::EnumNumber(number) => enum_word(field, *number).into(),
        Field::Message(message) => message_to_object(message),
        Field::List(list) => list.iter().map(|given| field_to_json(field, given)).collect(),
        Field::Map(map) => {
            let entry = |(key, given): (&MapKey, &Field)| match key {
                MapKey::String(key) => (key.clone(), map_value_to_json(given)),
                other => (format!("{other:?}"), map_value_to_json(given)),
            };
            Value::Object(map.iter().map(entry).collect::<Map<_, _>>())
        }
    }
}

/// A value of a map. Texts stay as they are, also empty ones.
fn map_value_to_json(given: &Field) -> Value {
    match given {
        Field::String(given) => given.as_str().into(),
        Field::Message(message) => message_to_object(message),
        _ => Value::Null,
    }
}

/// The value of an enumeration without what it shares with the others: `HOLD_STATE_STANDING` is `standing`.
fn enum_word(field: &FieldDescriptor, number: i32) -> &'static str {
    let all = field.kind().as_enum().and_then(|all| Enumeration::by_name(all.full_name()));
    all.expect("the tables and the descriptors come from one build").value_name_or_unknown(number)
}

/// The words of all enumerations.
pub fn words_of_all_enums() -> impl Iterator<Item = String> {
    Enumeration::all().iter().flat_map(|enumeration| &enumeration.values[1..]).map(|(_, word)| (*word).to_owned())
}

/// The key of a field in JSON, with a point if it lies within a part. Empty if its fields stand in its place.
#[must_use]
pub fn key_for_field(field: &FieldDescriptor) -> String {
    let full = field.full_name().trim_start_matches("strongroom.");
    if let Some((_, name)) = NAMES.iter().find(|(wire, _)| *wire == full) {
        return (*name).to_owned();
    }
    let name = field.name();
    let name = name.strip_suffix("_unix_ms").unwrap_or(name);
    let name = name.strip_suffix("_item_id").unwrap_or(name);
    if let Some(name) = name.strip_suffix("_ids") {
        return format!("{name}s");
    }
    let name = name.strip_suffix("_id").unwrap_or(name);
    if let Some(before) = name.strip_suffix("record_seq") {
        return format!("{before}record");
    }
    name.to_owned()
}
