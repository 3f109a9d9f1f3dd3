//! Puts the words of an agency into codes before a command is decided. Rules, records and programs know only codes;
//! clients may send either.

use std::collections::{BTreeMap, BTreeSet};

use strongroom_profile::{
    Profile,
    fields::{PURPOSE, RECIPIENT, RECIPIENT_KIND},
    words::{self, Of, Word, looks_like_code},
};
use strongroom_types::{ActivityId, ItemId, Message, Refusal, UnitId, msg, rows::Rows};

use crate::{
    base::{check::all_rows, cluster::newest_first_key, step::Stop},
    command::Command,
    field::activity::{ACTIVITIES, row::CorrectedField},
    ingest::upload::{OpenUpload, SealOriginal},
    item::{ITEMS, query::HoldQuery},
    registers::{decision::Decision, unit::UNITS},
    request::{
        REQUESTS, RequestRow, SubmitRequest, act_rule_of_request,
        session::{BeginSession, SessionRight},
    },
    rulebook::in_force::{self, PROFILES, newest_profile},
};

/// The command with codes where words were said; none where it says none.
/// Refuses with the choices where a word names several things.
pub(crate) fn replace_words_by_codes(decision: &Decision<'_>, command: &Command) -> Result<Option<Command>, Stop> {
    match command_with_codes(&*decision.rows, command) {
        // A caller who may not do this at all is told only that, and not which words the profile knows.
        Err(Stop::Refused(refusal)) => decision.authorize(command.act()).and_then(|_| Err(refusal.into())),
        coded => coded,
    }
}

fn command_with_codes(rows: &dyn Rows, command: &Command) -> Result<Option<Command>, Stop> {
    let one = |profile: Option<Profile>, of, said: &str| match profile {
        Some(profile) => words::resolve_code(&words::profile_words(&profile), of, said),
        None => Ok(said.to_owned()),
    };
    Ok(Some(match command {
        Command::OpenActivity(open) if !looks_like_code(&open.kind) => {
            let mut open = open.clone();
            open.kind = one(profile_of_unit(rows, &open.unit)?, Of::Activity, &open.kind)?;
            open.into()
        }
        Command::CorrectActivity(correct) => {
            let CorrectedField::Kind(kind) = &correct.to else { return Ok(None) };
            if looks_like_code(kind) {
                return Ok(None);
            }
            let kind = one(profile_of_activity(rows, &correct.activity)?, Of::Activity, kind)?;
            let mut correct = correct.clone();
            correct.to = CorrectedField::Kind(kind);
            correct.into()
        }
        Command::RecordInterruption(record) if !looks_like_code(&record.cause) => {
            let mut record = record.clone();
            record.cause = one(profile_of_activity(rows, &record.activity)?, Of::Cause, &record.cause)?;
            record.into()
        }
        Command::RecordExemption(record) if !looks_like_code(&record.cause) => {
            let mut record = record.clone();
            record.cause = one(profile_of_activity(rows, &record.activity)?, Of::Exemption, &record.cause)?;
            record.into()
        }
        Command::TriggerItem(trigger) if !looks_like_code(&trigger.code) => {
            let mut trigger = trigger.clone();
            trigger.code = one(profile_of_item(rows, trigger.item)?, Of::Trigger, &trigger.code)?;
            trigger.into()
        }
        Command::TriggerActivity(trigger) if !looks_like_code(&trigger.code) => {
            let mut trigger = trigger.clone();
            trigger.code = one(profile_of_activity(rows, &trigger.activity)?, Of::Trigger, &trigger.code)?;
            trigger.into()
        }
        Command::LabelActivity(label) if !looks_like_code(&label.name) => {
            let Some(profile) = profile_of_activity(rows, &label.activity)? else { return Ok(None) };
            let mut label = label.clone();
            label.name = words::stored_label_name(&words::profile_words(&profile), &label.name);
            label.into()
        }
        Command::LabelItem(label) if !looks_like_code(&label.name) => {
            let Some(profile) = profile_of_item(rows, label.item)? else { return Ok(None) };
            let mut label = label.clone();
            label.name = words::stored_label_name(&words::profile_words(&profile), &label.name);
            label.into()
        }
        Command::OpenUpload(open) => match encode_upload_labels(rows, open)? {
            Some(open) => open.into(),
            None => return Ok(None),
        },
        Command::SealOriginal(seal) => match encode_upload_labels(rows, &seal.open)? {
            Some(open) => SealOriginal { open, ..seal.clone() }.into(),
            None => return Ok(None),
        },
        Command::PlaceHold(place) if place.scope.queries.iter().any(|query| has_non_code_keys(&query.labels)) => {
            let mut place = place.clone();
            for of_query in &mut place.scope.queries {
                encode_query_labels(rows, of_query)?;
            }
            place.into()
        }
        Command::SubmitRequest(submit) => match encode_form_fields(rows, submit)? {
            Some(fields) => SubmitRequest { fields, ..submit.clone() }.into(),
            None => return Ok(None),
        },
        Command::BeginSession(begin) if has_non_code_keys(&begin.registered) => {
            let (SessionRight::CopyOut(id) | SessionRight::View(id, _)) = &begin.under else { return Ok(None) };
            let Some(row) = REQUESTS.read(rows, &newest_first_key(id.0))? else { return Ok(None) };
            let Some(item) = row.items.first() else { return Ok(None) };
            let Some(profile) = profile_of_item(rows, *item)? else { return Ok(None) };
            let words = words::act_words(&profile, row.act);
            let of_papers = words::act_paperwork_words(&profile, row.act);
            let of_other_forms = aliases_of_register_fields(rows, &row)?;
            let code = |name: &str| {
                let own = [&words, &of_papers]
                    .into_iter()
                    .find_map(|known| words::find_code_by_exact_words(known, Of::Field, name));
                Ok(own.unwrap_or_else(|| field_code_for_word(&of_other_forms, name)))
            };
            BeginSession { registered: rename_keys_to_codes(&begin.registered, code)?, ..begin.clone() }.into()
        }
        Command::RecordResult(record) if has_non_code_keys(&record.heads) => {
            let Some(profile) = profile_of_item(rows, record.item)? else { return Ok(None) };
            let words = words::profile_words(&profile);
            let mut record = record.clone();
            record.heads = rename_keys_to_codes(&record.heads, |name| words::resolve_code(&words, Of::Head, name))?;
            record.into()
        }
        _ => return Ok(None),
    }))
}

/// Puts the labels of a query into codes. Refuses where a label is named twice.
pub fn encode_query_labels(rows: &dyn Rows, query: &mut HoldQuery) -> Result<(), Stop> {
    if !has_non_code_keys(&query.labels) {
        return Ok(());
    }
    let units = match &query.unit {
        Some(unit) => vec![unit.clone()],
        None => all_rows(&UNITS, rows)?.into_iter().map(|unit| unit.id).collect(),
    };
    let mut agencies = BTreeMap::new();
    for profile in units.iter().map(|unit| profile_of_unit(rows, unit)) {
        agencies.extend(profile?.map(|profile| (profile.name.clone(), words::profile_words(&profile))));
    }
    query.labels = rename_keys_to_codes(&query.labels, |name| {
        let codes: BTreeSet<_> = agencies.values().map(|words| words::stored_label_name(words, name)).collect();
        // A word that agencies have several codes for stays as it was said: each item compares it in its own agency's
        // words.
        Ok(match codes.first() {
            Some(code) if codes.len() == 1 => code.clone(),
            _ => name.to_owned(),
        })
    })?;
    Ok(())
}

/// A request's form: names of its fields, its purpose and its kind of recipient.
fn encode_form_fields(rows: &dyn Rows, submit: &SubmitRequest) -> Result<Option<BTreeMap<String, String>>, Stop> {
    let is_said = |name: &str| submit.fields.get(name).is_some_and(|value| !looks_like_code(value));
    if !has_non_code_keys(&submit.fields) && !is_said(PURPOSE) && !is_said(RECIPIENT_KIND) {
        return Ok(None);
    }
    let Some(item) = submit.items.first() else { return Ok(None) };
    let Some(profile) = profile_of_item(rows, *item)? else { return Ok(None) };
    let words = words::act_words(&profile, submit.act);
    let mut fields = rename_keys_to_codes(&submit.fields, |name| Ok(field_code_for_word(&words, name)))?;
    for (name, of) in [(PURPOSE, Of::Purpose), (RECIPIENT_KIND, Of::Recipient)] {
        let Some(said) = fields.get(name).filter(|value| !looks_like_code(value)).cloned() else { continue };
        let code = words::resolve_code(&words, of, &said)?;
        // The signer reads which court it is, and not only that it is one.
        if name == RECIPIENT_KIND
            && looks_like_code(&code)
            && words::is_longer_name_containing_words(&words, of, &code, &said)
        {
            fields.entry(RECIPIENT.to_owned()).or_insert(said);
        }
        fields.insert(name.to_owned(), code);
    }
    Ok(Some(fields))
}

/// Puts the labels of an upload into codes, if some of them have names of the text.
fn encode_upload_labels(rows: &dyn Rows, open: &OpenUpload) -> Result<Option<OpenUpload>, Stop> {
    if !has_non_code_keys(&open.description.labels) {
        return Ok(None);
    }
    let Some(profile) = profile_of_unit(rows, &open.description.unit)? else { return Ok(None) };
    let words = words::profile_words(&profile);
    let mut open = open.clone();
    open.description.labels =
        rename_keys_to_codes(&open.description.labels, |name| Ok(words::stored_label_name(&words, name)))?;
    Ok(Some(open))
}

/// What any form of any agency calls the fields of this request's register. Clients show one word for each code, and it
/// may be another form's.
fn aliases_of_register_fields(rows: &dyn Rows, request: &RequestRow) -> Result<Vec<Word>, Stop> {
    let registered = act_rule_of_request(rows, request)?.registered;
    let profiles = all_rows(&PROFILES, rows)?;
    let all = profiles.iter().flat_map(|row| words::profile_words(&row.profile));
    Ok(all.filter(|word| registered.contains(&word.code)).collect())
}

fn field_code_for_word(words: &[Word], said: &str) -> String {
    words::find_code_by_exact_words(words, Of::Field, said).unwrap_or_else(|| said.to_owned())
}

fn has_non_code_keys<T>(named: &BTreeMap<String, T>) -> bool {
    named.keys().any(|name| !looks_like_code(name))
}

/// The same values under codes. A field that is given under its code and under its words is refused.
fn rename_keys_to_codes<T: Clone>(
    named: &BTreeMap<String, T>,
    code: impl Fn(&str) -> Result<String, Refusal>,
) -> Result<BTreeMap<String, T>, Refusal> {
    let mut coded = BTreeMap::new();
    for (name, value) in named {
        let code = if looks_like_code(name) { name.clone() } else { code(name)? };
        if coded.insert(code, value.clone()).is_some() {
            return Err(Refusal::invalid(msg!("form-field-given-twice", field = Message::quoted(name))));
        }
    }
    Ok(coded)
}

fn profile_of_unit(rows: &dyn Rows, unit: &UnitId) -> Result<Option<Profile>, Stop> {
    none_if_missing(in_force::profile_of_unit(rows, unit))
}

fn profile_of_activity(rows: &dyn Rows, activity: &ActivityId) -> Result<Option<Profile>, Stop> {
    let row = ACTIVITIES.read(rows, activity)?;
    row.map_or(Ok(None), |row| profile_of_unit(rows, &row.unit))
}

fn profile_of_item(rows: &dyn Rows, item: ItemId) -> Result<Option<Profile>, Stop> {
    let row = ITEMS.read(rows, &item)?;
    row.map_or(Ok(None), |row| {
        none_if_missing(newest_profile(rows, &row.retention.profile).map(|(_, row)| row.profile.clone()))
    })
}

/// Treats a missing profile as none: the rule that needs it refuses the command later.
fn none_if_missing(profile: Result<Profile, Stop>) -> Result<Option<Profile>, Stop> {
    match profile {
        Ok(profile) => Ok(Some(profile)),
        Err(Stop::Refused(_)) => Ok(None),
        Err(stop @ Stop::Rows(_)) => Err(stop),
    }
}
