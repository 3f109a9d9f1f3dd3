//! Registers 登记 of viewing and handing out footage. The cluster fills in what it knows, such as the time, so that nobody can
//! backdate it. The requester gives the reason. The person who hands out fills in the rest, before the first byte is read
//! (后，方可查阅).

use std::collections::{BTreeMap, BTreeSet};

use strongroom_profile::{
    acts::{ActRule, RequestAct},
    fields::{LETTER_NO, RECIPIENT_KIND},
    words::{DISOWNED_NOTE, NAME_SEPARATORS, check_label_name},
};
use strongroom_types::{
    ItemId, Joint, Message, Refusal, Rule, limits, msg,
    rows::{RowError, Rows},
};

use crate::{
    base::{
        check::{all_rows, check_text_length},
        step::Stop,
    },
    field::{
        activity::{self, ACTIVITIES},
        known as labels,
    },
    item::{ITEMS, ItemRow, LabelValue, words},
    keeping::{
        hold::{self, HOLDS, HoldScope, HoldState, PlaceHold},
        shared,
    },
    registers::{access::PRINCIPALS, decision::Decision, equipment::DEVICES, unit::UNITS},
    request::{self, RequestRow, session::SessionRow},
};

/// Fields that the record of a session itself fills in: when, what, and by whose hand.
const STAMPED: [&str; 10] = [
    "viewed_at",
    "transferred_at",
    "provided_at",
    "produced_at",
    "extracted_at",
    "produced_by",
    "extracted_by",
    "content_viewed",
    "content_copied",
    "copy_id",
];

/// Fields that the cluster fills in unless people say something else: an office numbers its slips, and somebody may ask or copy
/// for another.
pub(super) const UNLESS_SAID: [&str; 5] = ["slip_no", "applicant", "applicant_unit", "produced_by", "extracted_by"];

/// The field 摄录人员.
pub(super) const RECORDER: &str = "recorder";

/// The field 执法人员.
const OFFICERS: &str = "officers";

/// The field 摄录地点.
const PLACE: &str = "place";

/// Fields that name whoever asks.
const APPLICANTS: [&str; 2] = ["applicant", "applicant_unit"];

/// Labels that say what a recording shows, as the profiles call them.
const CONTENTS: [&str; 2] = ["content", "inspect_content"];

/// Fields that a recording's label fills where no register does, as on the printed forms.
pub(super) const LABELLED: [&str; 5] = [OFFICERS, RECORDER, PLACE, "brand_model", "format"];

/// Values that the cluster itself enters into a register. It is stored with the session that it tells of, so that
/// nobody changes a register afterwards by another name, unit or device.
#[derive(Clone, Debug, Default, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub struct AutomaticEntries {
    /// Values that follow from the request.
    #[n(0)]
    pub of_request: BTreeMap<String, String>,
    /// Values of each recording.
    #[n(1)]
    pub of_items: BTreeMap<ItemId, BTreeMap<String, String>>,
    /// The content of each recording, by its label or else its file name.
    #[n(2)]
    pub contents: BTreeMap<ItemId, String>,
}

impl AutomaticEntries {
    /// The fields that each of these recordings has a value for, and those of the request. Different values are joined.
    #[must_use]
    pub fn common_fields(&self, items: &[ItemId]) -> BTreeMap<&str, String> {
        let mut joined: Option<BTreeMap<&str, Vec<&str>>> = None;
        for id in items {
            let one =
                self.of_items.get(id).into_iter().flatten().map(|(field, value)| (field.as_str(), value.as_str()));
            let one: BTreeMap<_, _> = one.filter(|(_, value)| !value.is_empty()).collect();
            let Some(fields) = &mut joined else {
                joined = Some(one.into_iter().map(|(field, value)| (field, vec![value])).collect());
                continue;
            };
            fields.retain(|field, _| one.contains_key(field));
            for (field, values) in fields {
                values.extend(one.get(field).filter(|value| !values.contains(value)));
            }
        }
        let of_items = joined.into_iter().flatten().map(|(field, values)| (field, values.join("；")));
        self.of_request.iter().map(|(field, value)| (field.as_str(), value.clone())).chain(of_items).collect()
    }

    /// The value that one recording has for a field.
    pub(super) fn value_of_item(&self, item: ItemId, field: &str) -> Option<&str> {
        self.of_items.get(&item)?.get(field).map(String::as_str).filter(|value| !value.is_empty())
    }
}

/// Whether the record of a session itself says it.
pub(super) fn is_field_from_record(field: &str) -> bool {
    STAMPED.contains(&field)
}

/// The register's present values for these items of a request.
pub(super) fn automatic_entries(
    rows: &(impl Rows + ?Sized),
    row: &RequestRow,
    items: &[ItemId],
) -> Result<AutomaticEntries, RowError> {
    let mut entered = AutomaticEntries::default();
    entered.of_request.insert("slip_no".to_owned(), row.id.to_string());
    // Where footage leaves the agency, the applicant is somebody outside.
    if matches!(row.act, RequestAct::View | RequestAct::Copy) {
        entered.of_request.insert("applicant".to_owned(), row.requester.to_string());
        let unit = PRINCIPALS.read(rows, &row.requester)?.and_then(|requester| requester.unit);
        entered.of_request.extend(unit.map(|unit| ("applicant_unit".to_owned(), unit.to_string())));
    }
    let is_said = |label: &&LabelValue| !label.value.trim().is_empty();
    for id in items {
        let Some(item) = ITEMS.read(rows, id)? else { continue };
        let known = recording_field_values(rows, *id, &item)?;
        entered.of_items.insert(*id, known.into_iter().map(|(field, value)| (field.to_owned(), value)).collect());
        let label = CONTENTS.iter().find_map(|name| item.labels.get(*name)?.last().filter(is_said));
        entered.contents.insert(*id, label.map_or(item.description.file_name, |label| label.value.clone()));
    }
    Ok(entered)
}

/// The register entry of a session that begins now: the fields that its forms ask for, and no more.
pub(super) fn register_entries_for_session(
    rows: &(impl Rows + ?Sized),
    row: &RequestRow,
    rule: &ActRule,
    items: &[ItemId],
) -> Result<Option<AutomaticEntries>, RowError> {
    if rule.register.is_none() {
        return Ok(None);
    }
    let mut entered = automatic_entries(rows, row, items)?;
    add_labels_to_entries(rows, &mut entered)?;
    let forms = entered.of_items.values_mut().chain([&mut entered.of_request]);
    forms.for_each(|fields| fields.retain(|field, _| rule.registered.contains(field)));
    if !["content_viewed", "content_copied"].iter().any(|field| rule.registered.iter().any(|asked| asked == field)) {
        entered.contents.clear();
    }
    Ok(Some(entered))
}

/// Any recorder can set a label, so the field is still asked for. The label is entered so that no typed value hides it.
fn add_labels_to_entries(rows: &(impl Rows + ?Sized), entered: &mut AutomaticEntries) -> Result<(), RowError> {
    for (id, fields) in &mut entered.of_items {
        let Some(item) = ITEMS.read(rows, id)? else { continue };
        // Without an activity, which would name the officers, this is the camera's holder.
        let holder = fields.get(RECORDER).cloned();
        for name in LABELLED {
            if fields.get(name).is_none_or(String::is_empty) {
                let fallback = if name == OFFICERS { holder.clone() } else { None };
                fields.extend(value_from_labels(&item, name).or(fallback).map(|value| (name.to_owned(), value)));
            }
        }
    }
    Ok(())
}

/// What an item's labels say of a field: under its own name, or else under those that a search, and so a paper, takes for it.
fn value_from_labels(item: &ItemRow, field: &str) -> Option<String> {
    let newest = item.labels.iter().filter_map(|(name, values)| Some((name.as_str(), values.last()?.value.as_str())));
    let labels: BTreeMap<_, _> = newest.filter(|(_, value)| !value.trim().is_empty()).collect();
    let values_of = |kind: words::Field| -> BTreeSet<&str> {
        labels.iter().filter(|(name, _)| words::Field::from_label(name) == kind).map(|(_, value)| *value).collect()
    };
    let values = match (field, labels.get(field)) {
        (OFFICERS, _) => values_of(words::Field::Officer),
        (PLACE, _) => values_of(words::Field::Place),
        (_, Some(label)) => BTreeSet::from([*label]),
        // Of several officers, any may have held the camera.
        (RECORDER, None) => {
            let officers = values_of(words::Field::Officer);
            let is_one_name = officers.len() == 1 && !officers.iter().any(|names| names.contains(NAME_SEPARATORS));
            is_one_name.then_some(officers)?
        }
        (_, None) => return None,
    };
    (!values.is_empty()).then(|| Vec::from_iter(values).join("、"))
}

/// The fields of registers that the cluster fills in for this request.
fn automatic_field_names(rows: &(impl Rows + ?Sized), row: &RequestRow) -> Result<BTreeSet<String>, RowError> {
    let entered = automatic_entries(rows, row, &row.items)?;
    Ok(STAMPED.into_iter().chain(entered.common_fields(&row.items).into_keys()).map(str::to_owned).collect())
}

fn recording_field_values(
    rows: &(impl Rows + ?Sized),
    id: ItemId,
    item: &ItemRow,
) -> Result<BTreeMap<&'static str, String>, RowError> {
    let about = &item.description;
    // These are labels, too, and have the same values there.
    let mut fields = labels::known_labels(rows, id, item)?;
    fields.retain(|field, _| ["device_no", "officers", "rec_start", "rec_end"].contains(field));
    let duration = match about.length_ms() {
        Some(length_ms) => format_duration(length_ms),
        None if about.is_video_or_audio() => labels::UNKNOWN.to_owned(),
        None => "—".to_owned(),
    };
    fields.insert("duration", duration);
    let ending = about.file_name.rsplit_once('.').map(|(_, ending)| ending.to_uppercase());
    fields.extend(ending.map(|ending| ("format", ending)));
    let device = DEVICES.read(rows, &about.device)?;
    fields.extend(device.map(|device| ("brand_model", device.brand_model)));
    let current = shared::current_activities(rows, id, item)?.into_iter().next();
    let activity = current.as_ref().map(|activity| ACTIVITIES.read(rows, activity)).transpose()?.flatten();
    let holder = activity::item_times(rows, id)?.user;
    let holder = holder
        .map(|user| format!("{user}{}", if activity::is_item_disowned_by(item, &user) { DISOWNED_NOTE } else { "" }));
    let present = activity.iter().flat_map(|activity| &activity.officers).map(|officer| officer.name.as_str());
    let by_activity = match present.collect::<Vec<_>>().as_slice() {
        [] => None,
        [only] => Some((*only).to_owned()),
        // An activity does not say which of its officers held the camera.
        all => Some(format!("未登记（在场：{}）", all.join("、"))),
    };
    fields.extend(holder.or(by_activity).map(|name| (RECORDER, name)));
    fields.extend(activity.map(|activity| ("place", activity.place)));
    Ok(fields)
}

/// Hours, minutes and seconds.
fn format_duration(ms: i64) -> String {
    let seconds = ms.max(0) / 1000;
    format!("{:02}:{:02}:{:02}", seconds / 3600, seconds / 60 % 60, seconds % 60)
}

/// Fields of the register that are still empty: the cluster does not know them, and neither the request nor `given` has them.
pub fn missing_fields(
    rows: &(impl Rows + ?Sized),
    row: &RequestRow,
    rule: &ActRule,
    given: &BTreeMap<String, String>,
) -> Result<Vec<String>, RowError> {
    let filled = |name: &String| {
        [&row.fields, given].iter().any(|form| form.get(name).is_some_and(|text| !text.trim().is_empty()))
    };
    let mut missing: Vec<_> = rule.registered.iter().filter(|name| !filled(name)).cloned().collect();
    if !missing.is_empty() {
        let known = automatic_field_names(rows, row)?;
        missing.retain(|name| !known.contains(name));
    }
    Ok(missing)
}

/// Checks what the person who hands out adds to the register (`given`): each is an empty field of this register, and afterwards
/// no field is empty.
pub(crate) fn check_added_fields(
    rows: &(impl Rows + ?Sized),
    row: &RequestRow,
    rule: &ActRule,
    given: &BTreeMap<String, String>,
) -> Result<(), Stop> {
    if given.len() > limits::LABELS_MAX {
        return Err(Refusal::invalid(msg!("use-register-too-many-fields", max = limits::LABELS_MAX)).into());
    }
    for (name, text) in given {
        check_label_name(name)?;
        check_text_length(Message::text(name), text)?;
        if !rule.registered.contains(name) {
            let message = msg!("use-register-field-unknown", request = row.id, field = Message::quoted(name));
            let remedy = msg!("hint-use-register-fields", fields = Joint::Comma.join_terms(&rule.registered));
            refuse!(InvalidArgument, &rule.source, message, remedy);
        }
        if row.fields.get(name).is_some_and(|asked| !asked.trim().is_empty()) {
            let message = msg!("request-field-already-approved", request = row.id, field = Message::quoted(name));
            refuse!(InvalidArgument, &rule.source, message, msg!("hint-omit-approved-field"));
        }
    }
    refuse_outside_applicant(rows, row, rule, given)?;
    refuse_automatic_fields(rows, row, given)?;
    let missing = missing_fields(rows, row, rule, given)?;
    let Some(first) = missing.first() else { return Ok(()) };
    let forms: Vec<_> = rule.register.iter().chain(&rule.papers).map(String::as_str).collect();
    let message = msg!(
        "use-register-incomplete",
        forms = Joint::Comma.join_terms(forms),
        request = row.id,
        fields = Joint::Comma.join_terms(&missing)
    );
    let remedy = msg!("hint-fill-field-at-handout", field = Message::term(first));
    refuse!(FieldMissing, &rule.source, message, remedy)
}

/// Refuses fields that the cluster fills in itself, so that nobody enters another time or device.
pub(crate) fn refuse_automatic_fields(
    rows: &(impl Rows + ?Sized),
    row: &RequestRow,
    given: &BTreeMap<String, String>,
) -> Result<(), Stop> {
    let mut known = automatic_field_names(rows, row)?;
    // People may enter a recorder beside the camera's holder. The register shows both names.
    known.remove(RECORDER);
    let is_fixed = |name: &&String| known.contains(*name) && !UNLESS_SAID.contains(&name.as_str());
    let Some(name) = given.keys().find(is_fixed) else { return Ok(()) };
    let message = msg!("use-register-field-automatic", field = Message::quoted(name));
    refuse!(InvalidArgument, Rule::C5, message, msg!("hint-omit-approved-field"))
}

/// Refuses somebody outside as the applicant of an act that serves the agency's own people: what leaves it takes another act, with
/// its letter and whoever collects it.
pub(crate) fn refuse_outside_applicant(
    rows: &(impl Rows + ?Sized),
    row: &RequestRow,
    rule: &ActRule,
    given: &BTreeMap<String, String>,
) -> Result<(), Stop> {
    if !matches!(row.act, RequestAct::View | RequestAct::Copy) || !rule.recipients.is_empty() {
        return Ok(());
    }
    for said in APPLICANTS.iter().filter_map(|name| given.get(*name)).map(|said| said.trim()) {
        if said.is_empty() || is_agency_person_or_unit(rows, said)? {
            continue;
        }
        let profile = request::read_profile_version(rows, &row.profile, row.version)?;
        let serves = |act: &&RequestAct| profile.acts[*act].iter().any(|rule| !rule.recipients.is_empty());
        let acts: Vec<_> = profile.acts.keys().filter(serves).map(|act| format!("`--act {}`", act.name())).collect();
        let message =
            msg!("recipient-not-in-agency", recipient = Message::quoted(said), act = Message::term(row.act.name()));
        let remedy = match acts.is_empty() {
            true => msg!("hint-name-agency-recipient"),
            false => msg!("hint-agency-recipient-or-acts", acts = acts.join(", ")),
        };
        refuse!(InvalidArgument, &rule.source, message, remedy);
    }
    Ok(())
}

/// Whether this is the name of a registered person, or the short or full name of a unit.
fn is_agency_person_or_unit(rows: &(impl Rows + ?Sized), said: &str) -> Result<bool, Stop> {
    if let Ok(person) = said.parse()
        && PRINCIPALS.read(rows, &person)?.is_some()
    {
        return Ok(true);
    }
    Ok(all_rows(&UNITS, rows)?.iter().any(|unit| unit.id.as_str() == said || unit.full_name == said))
}

/// Places a hold on what was handed out 复制留存. The cluster cannot know when the receiver's case ends, so legal and head release
/// the hold.
pub(crate) fn place_hold_on_handed_out_items(
    decision: &mut Decision<'_>,
    request: &RequestRow,
    rule: &ActRule,
    session: &SessionRow,
) -> Result<(), Stop> {
    let said = |name: &str| [&session.registered, &request.fields].into_iter().find_map(|form| form.get(name)).cloned();
    let authority = receiver_name(request, &session.registered);
    // One hold for each request. If its release was asked for already, later footage gets a new hold: that release was not about it.
    for number in 1_u32.. {
        let name = if number == 1 { request.id.to_string() } else { format!("{}.{number}", request.id) };
        let hold = name.parse().expect("the number of a request is a name");
        if HOLDS.read(&*decision.rows, &hold)?.is_some_and(|row| row.state != HoldState::Standing) {
            continue;
        }
        let command = PlaceHold {
            hold,
            authority: authority.unwrap_or_else(|| request.requester.to_string()),
            document: said(LETTER_NO).unwrap_or_default(),
            reason: format!("复制留存 {}", request.id),
            scope: HoldScope { items: session.items.clone(), ..HoldScope::default() },
        };
        return hold::place_by_rule(decision, &session.principal, &command, (&rule.source).into());
    }
    Ok(())
}

/// Who got what a session handed out, as its request or its entry in the register names them.
#[must_use]
pub fn receiver_name(request: &RequestRow, registered: &BTreeMap<String, String>) -> Option<String> {
    let said = |name: &str| [registered, &request.fields].into_iter().find_map(|form| form.get(name));
    let receivers = ["receiving_org", "viewer_org", "viewer_dept", "applicant_unit", RECIPIENT_KIND];
    let approved = ["receiving_org", "recipient"].into_iter().find_map(|name| request.fields.get(name));
    approved.or_else(|| receivers.into_iter().find_map(said)).cloned()
}
