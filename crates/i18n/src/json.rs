//! Messages of the cluster as JSON, by their descriptors: each field under its name and in the form in which people and
//! scripts read it. The name on the wire says what a field holds: `_unix_ms` is a time, `_id` names something. Bytes
//! are hex digits, and an empty field is `null`.

mod typed;

use std::sync::LazyLock;

use prost::{Message, Name};
use prost_reflect::{
    DescriptorPool, DynamicMessage, EnumValueDescriptor, FieldDescriptor, Kind, MapKey, ReflectMessage, Value as Field,
};
use serde_json::{Map, Value};
use strongroom_profile::words::Of;
use strongroom_types::{NodeId, UnixMillis, msg};

use crate::units::{length_text, short_size, size};
use crate::{Lang, agency};

static DESCRIPTORS: LazyLock<DescriptorPool> =
    LazyLock::new(|| DescriptorPool::decode(strongroom_proto::DESCRIPTORS).expect("the build wrote them"));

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

/// What a column of a list, or a line of facts, shows of `thing`: its head, and the text under it. `placed at` shows the field
/// `placed_at`, `letter=document` another one, and `carrier=form.carrier` one of a part.
/// `items=items.count` says how many there are, `size=size_bytes.exact` a size to the byte.
pub fn shown(lang: Lang, thing: &Value, column: &'static str) -> (&'static str, String) {
    let (head, path) = column.split_once('=').unwrap_or_else(|| (column, column.rsplit('.').next().unwrap_or(column)));
    let path = path.replace(' ', "_");
    let field = |path: &str| path.split('.').fold(thing, |part, name| &part[name]);
    if let Some(list) = path.strip_suffix(".count") {
        return (head, field(list).as_array().map_or(0, Vec::len).to_string());
    }
    if let Some(bytes) = path.strip_suffix(".exact") {
        return (head, field(bytes).as_u64().map(size).unwrap_or_default());
    }
    let (part, name) = path.rsplit_once('.').map_or((thing, path.as_str()), |(part, name)| (field(part), name));
    let value = &*typed::field(lang, part, name);
    let profile = thing["retention"]["profile"].as_str().or_else(|| thing["profile"].as_str()).unwrap_or_default();
    let whose = [profile.split('@').next().unwrap_or_default(), thing["unit"].as_str().unwrap_or_default()];
    let teller = Renderer { lang, whose };
    let text = match value {
        Value::Null if head == "kept until" => "never".to_owned(),
        value if head == "explained by" => teller.text("record", value),
        value => teller.text(if ["record", "number"].contains(&head) { head } else { name }, value),
    };
    (head, text)
}

/// Fields whose parts have names of their own, with what the agency's words for these names are said of.
const MAPS: [(&str, &[Of]); 5] = [
    ("labels", &[Of::Label]),
    ("known_labels", &[Of::Label]),
    ("fields", &[Of::Field]),
    ("facts", &[]),
    ("details", &[]),
];

/// Fields whose values are codes of the agency.
const CODES: [(&str, &[Of]); 13] = [
    ("activity_kind", &[Of::Activity]),
    ("after", &[Of::Activity]),
    ("before", &[Of::Activity]),
    ("cause", &[Of::Cause, Of::Exemption, Of::Delay]),
    ("delay", &[Of::Delay]),
    ("detail", &[Of::Head]),
    ("kind", &[Of::Activity]),
    ("label", &[Of::Label]),
    ("labels_missing", &[Of::Label]),
    ("purpose", &[Of::Purpose]),
    ("recipient_kind", &[Of::Recipient]),
    ("trigger", &[Of::Trigger]),
    ("triggers", &[Of::Trigger]),
];

/// Tells values in a language, and in the words of the agency that they are of: its profile or its unit.
#[derive(Clone, Copy)]
struct Renderer<'a> {
    lang: Lang,
    whose: [&'a str; 2],
}

impl Renderer<'_> {
    /// The agency's word for a code of the field `name`; the code where there is none.
    fn word(self, words: &[(&str, &[Of])], name: &str, code: &str) -> String {
        let of = words.iter().find(|(known, _)| self.lang == Lang::Zh && *known == name).map(|(_, of)| *of);
        of.and_then(|of| agency::word(of, code, &self.whose)).unwrap_or(code).to_owned()
    }

    /// The value of the field `name` on one line.
    fn text(self, name: &str, value: &Value) -> String {
        match value {
            Value::Null | Value::Bool(false) => String::new(),
            Value::Bool(true) => "yes".to_owned(),
            Value::Number(number) => {
                let whole = number.as_i64().unwrap_or_default();
                match name.rsplit('_').next().unwrap_or_default() {
                    "record" | "records" | "seq" => format!("#{whole}"),
                    "percent" | "months" if whole == 0 => String::new(),
                    "percent" => format!("{whole} %"),
                    "bytes" => short_size(whole.unsigned_abs()),
                    "ms" if whole % 1000 != 0 && whole.unsigned_abs() < 60_000 => format!("{whole} ms"),
                    "ms" => length_text(whole),
                    _ => number.to_string(),
                }
            }
            // Whether the bytes are good is looked at for one activity only.
            Value::String(text) if name == "preservation" && text == "fixity_unknown" => "no open gap".to_owned(),
            Value::String(text) => self.word(&CODES, name, text),
            Value::Array(acts) if name == "acts" && acts.is_empty() => "every act".to_owned(),
            Value::Array(values) => {
                let texts: Vec<_> = values.iter().map(|value| self.text(name, value)).collect();
                texts.join(if texts.iter().any(|text| text.contains(' ')) { "; " } else { self.between(name) })
            }
            // A case has `archives` too: the times at which its file was archived.
            Value::Object(copy) if name == "archives" && copy.contains_key("archive") => {
                let archive = copy["archive"].as_str().unwrap_or_default();
                self.lang.render(&match copy["locked_until"].as_str() {
                    Some(time) => msg!("archive-has-item", archive, time),
                    None if copy["state"] == "withheld" => msg!("archive-withheld-item", archive),
                    None => msg!("archive-lacks-item", archive),
                })
            }
            Value::Object(offer) if name == "offer" => {
                let part = |name: &str| Self { lang: Lang::En, ..self }.text(name, &offer[name]);
                let to = Some(part("to")).filter(|to| !to.is_empty());
                let to = to.map_or_else(|| msg!("device-offer-to-store"), strongroom_types::Message::text);
                self.lang.render(&msg!(
                    "device-offer",
                    way = self.lang.value("way", &part("way")),
                    from = part("by"),
                    to
                ))
            }
            // What people or records have named: the names are to be used again as they are.
            Value::Object(named) if MAPS.iter().any(|(map, _)| *map == name) => {
                let pair = |(key, value): (&String, &Value)| {
                    let (word, value) = (self.word(&MAPS, name, key), self.text(key, value));
                    // Names in records are ours and have their Chinese. Names that people gave stay as they are.
                    let is_ours = self.lang == Lang::Zh && ["facts", "details"].contains(&name);
                    let english = key.replace('_', " ");
                    let ours = self.lang.name(name, key);
                    // What an inspection looks at, and the fields of forms, are named by the agency.
                    // A head may be called like a fact, such as `devices`: what it says tells them apart.
                    let is_judged = value.trim_start_matches("not ").split(':').next() == Some("met");
                    let theirs = |of: &[Of]| {
                        agency::word(of, key, &self.whose).filter(|_| is_ours && (is_judged || ours == english))
                    };
                    if let Some(head) = theirs(&[Of::Head]) {
                        format!("{head}={}", self.lang.value("found", &value))
                    } else if is_ours {
                        let ours = theirs(&[Of::Field, Of::Label]).unwrap_or(&ours);
                        format!("{ours}={}", self.lang.value(&english, &value))
                    } else {
                        format!("{word}={value}")
                    }
                };
                named.iter().map(pair).collect::<Vec<_>>().join(self.between(name))
            }
            Value::Object(fields) => self.parts(name, value, fields),
        }
    }

    /// What stands between several values of the field `name`.
    fn between(self, name: &str) -> &'static str {
        match self.lang {
            Lang::Zh if MAPS.iter().any(|(map, _)| *map == name) => "；",
            Lang::Zh if CODES.iter().any(|(known, _)| *known == name) => "、",
            Lang::Zh | Lang::En => " ",
        }
    }

    /// The parts of a thing. The person, their role, the time and the record come first, in the order in which people
    /// write them.
    fn parts(self, of: &str, thing: &Value, fields: &Map<String, Value>) -> String {
        const FIRST: [&[&str]; 4] =
            [&["by", "principal", "approver", "name"], &["role", "certificate"], &["at", "approved_at"], &["record"]];
        let said = |name: &str| {
            let text = self.text(name, &typed::field(self.lang, thing, name));
            Some(self.lang.value(name, &text)).filter(|text| !text.is_empty())
        };
        let first = FIRST.map(|names| names.iter().copied().find(|name| fields.contains_key(*name)));
        let mut told = Vec::new();
        for name in first.into_iter().flatten() {
            let in_brackets = |text| match self.lang {
                _ if !FIRST[1].contains(&name) => text,
                Lang::En => format!("({text})"),
                Lang::Zh => format!("（{text}）"),
            };
            told.extend(said(name).map(in_brackets));
        }
        let rest = fields.keys().filter(|name| !first.contains(&Some(name.as_str())) && !name.ends_with(typed::SUFFIX));
        told.extend(rest.filter_map(|name| Some(format!("{}={}", self.lang.name(of, name), said(name)?))));
        told.join(" ").replace(" （", "（")
    }
}

/// A message as JSON.
pub fn of<M: Message + Name>(message: &M) -> Value {
    let descriptor = DESCRIPTORS.get_message_by_name(&M::full_name()).expect("every message is described");
    let message = DynamicMessage::decode(descriptor, message.encode_to_vec().as_slice());
    object(&message.expect("it was encoded just now"))
}

fn object(message: &DynamicMessage) -> Value {
    let descriptor = message.descriptor();
    // Of a choice only what was chosen.
    let is_there = |field: &FieldDescriptor| {
        message.has_field(field) || field.containing_oneof().is_none_or(|choice| choice.is_synthetic())
    };
    let mut object = Value::Object(Map::new());
    for field in descriptor.fields().filter(is_there) {
        let is_absent = field.supports_presence() && !message.has_field(&field);
        let value = if is_absent { Value::Null } else { value(&field, &message.get_field(&field)) };
        match (name(&field).as_str(), value) {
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

fn value(field: &FieldDescriptor, given: &Field) -> Value {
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
        Field::EnumNumber(number) => word(field, *number).into(),
        Field::Message(message) => object(message),
        Field::List(list) => list.iter().map(|given| value(field, given)).collect(),
        Field::Map(map) => {
            let entry = |(key, given): (&MapKey, &Field)| match key {
                MapKey::String(key) => (key.clone(), plain(given)),
                other => (format!("{other:?}"), plain(given)),
            };
            Value::Object(map.iter().map(entry).collect::<Map<_, _>>())
        }
    }
}

/// What a map holds: texts stay as they are, also empty ones.
fn plain(given: &Field) -> Value {
    match given {
        Field::String(given) => given.as_str().into(),
        Field::Message(message) => object(message),
        _ => Value::Null,
    }
}

/// The value of an enumeration without what it shares with the others: `HOLD_STATE_STANDING` is `standing`.
fn word(field: &FieldDescriptor, number: i32) -> String {
    let Kind::Enum(all) = field.kind() else { return number.to_string() };
    all.get_value(number).map_or_else(|| number.to_string(), |value| word_of(&value))
}

fn word_of(value: &EnumValueDescriptor) -> String {
    let zero = value.parent_enum().default_value();
    let shared = zero.name().trim_end_matches("UNSPECIFIED");
    value.name().trim_start_matches(shared).to_lowercase().replace('_', "-")
}

/// The words of all enumerations.
pub fn words() -> impl Iterator<Item = String> {
    let values =
        DESCRIPTORS.all_enums().flat_map(|all| all.values().skip(1).map(|value| word_of(&value)).collect::<Vec<_>>());
    values.into_iter()
}

/// The key of a field in JSON, with a point if it lies within a part. Empty if its fields stand in its place.
#[must_use]
pub fn name(field: &FieldDescriptor) -> String {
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
