//! Uses 使用登记 (R-000-25a, R-000-26, R-002-16, R-003-6c, R-004-18): a line for each session that showed footage or handed it
//! out, in the fields and words of the form that the profile names for the act.
//!
//! The cluster fills in the fields that it knows. The others come from the request and from the person who handed out.

use std::collections::{BTreeMap, BTreeSet};

use strongroom_profile::parts::Field;
use strongroom_profile::words::NOT_SHOWN;
use strongroom_types::{
    Cite, ItemId, Joint, Message, PrincipalId, RecordSeq, UnixMillis, msg,
    rows::{RowError, Rows, Table},
};

use crate::{
    base::{check::all_rows, cluster::newest_first_key, step::Stop},
    keeping,
    request::{
        self, RequestRow,
        package::PACKAGE_PLANS,
        register::{self, AutomaticEntries, LABELLED, RECORDER, UNLESS_SAID},
    },
    rulebook::in_force::PROFILES,
};

/// Beginnings of sessions that show footage or hand it out, newest first: the key is [`newest_first_key`] of the record.
pub const USES: Table<u64, ()> = Table::new(110, "uses");

/// The fields of a form that are among a restricted item's words: where and by whom it was recorded, and what it holds.
pub const RESTRICTED_FIELDS: [&str; 5] = ["place", "officers", RECORDER, "transcript", "purpose_of_proof"];

/// One session, as a line of a register tells it.
pub struct RegisteredUse<'a> {
    /// The record of its beginning.
    pub seq: RecordSeq,
    pub at: UnixMillis,
    /// The person who showed it or handed it out.
    pub by: Option<&'a PrincipalId>,
    /// The values that they wrote into the register.
    pub registered: &'a BTreeMap<String, String>,
    /// The values that the cluster entered when it began; sessions from before that was stored have none, and are told
    /// as things are now.
    pub entered: Option<&'a AutomaticEntries>,
    /// The items that the reader of the register may know of.
    pub items: &'a [ItemId],
    /// Whether they may read the words of restricted items.
    pub sees_restricted: bool,
}

/// A line of a register.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct RegisterLine {
    /// Name of the form in the profile.
    pub register: String,
    pub title: String,
    pub fields: Vec<FilledField>,
}

/// A field with what stands in it.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct FilledField {
    pub name: String,
    /// Its words in the text.
    pub words: String,
    /// May be empty.
    pub text: String,
    /// The part of `text` that somebody typed; empty if the cluster knew all of it.
    pub typed: String,
    /// The recordings that `typed` stands for, if the others have values of their own; else empty.
    pub typed_for: Vec<ItemId>,
}

pub(crate) fn index_use_record(rows: &mut dyn Rows, seq: RecordSeq) {
    USES.write(rows, &newest_first_key(seq.0), &());
}

/// The line that a session under this request has in its register, with the fields of the papers that go along and room for
/// signatures. None if the profile names no register for the act.
pub fn build_register_line(
    rows: &(impl Rows + ?Sized),
    row: &RequestRow,
    used: &RegisteredUse<'_>,
) -> Result<Option<RegisterLine>, Stop> {
    let rule = request::find_act_rule(rows, &row.profile, row.version, row.act, &row.fields)?;
    let Some(register) = rule.register else { return Ok(None) };
    let profile = request::read_profile_version(rows, &row.profile, row.version)?;
    let Some(form) = profile.forms.get(&register) else { return Ok(None) };
    let now = match used.entered {
        Some(_) => None,
        None => Some(register::automatic_entries(rows, row, used.items)?),
    };
    let entered = used.entered.or(now.as_ref()).expect("one of the two is there");
    let hidden = used.items_with_hidden_text(rows, entered)?;
    let entered = &with_restricted_fields_masked(entered, &hidden);
    let known = entered.common_fields(used.items);
    let filled = |field: &Field| -> Result<FilledField, RowError> {
        let text = match register::is_field_from_record(&field.name) {
            // A package leaves later than its session begins, and only its receipt says when.
            true if field.name == "transferred_at"
                && let Some(plan) = PACKAGE_PLANS.read(rows, &row.id)? =>
            {
                Some(plan.handed_over.map(|time| time.to_string()).unwrap_or_default())
            }
            true => Some(used.recorded_value(rows, entered, &field.name)?),
            false => known.get(field.name.as_str()).cloned(),
        };
        let said = used.typed_field_value(row, &field.name).map(String::as_str);
        let value = used.per_recording_field_value(entered, &field.name, said, &hidden);
        let value = value.unwrap_or_else(|| used.session_wide_field_value(&field.name, said, text, &hidden));
        Ok(FilledField { name: field.name.clone(), words: field.words.clone(), ..value })
    };
    let papers = rule.papers.iter().filter_map(|paper| profile.forms.get(paper));
    let mut fields: Vec<FilledField> = Vec::new();
    for field in form.fields.iter().chain(papers.flat_map(|paper| &paper.fields)) {
        if fields.iter().all(|other| other.name != field.name) {
            fields.push(filled(field)?);
        }
    }
    // Empty on purpose: they sign what is printed.
    fields.extend(form.signed_by.iter().enumerate().map(|(at, who)| FilledField {
        name: format!("signature_{}", at + 1),
        words: format!("{who}签字"),
        ..FilledField::default()
    }));
    Ok(Some(RegisterLine { title: form.title.clone(), fields, register }))
}

/// The title of the register that `said` names: by its name in a profile, by its title, or by a part of the title that no other
/// register has. Refuses with every title where it names none, or several.
pub fn find_register_title(rows: &(impl Rows + ?Sized), said: &str) -> Result<String, Stop> {
    let mut titles = BTreeSet::new();
    for row in all_rows(&PROFILES, rows)? {
        for register in row.profile.acts.values().flatten().filter_map(|rule| rule.register.as_ref()) {
            let Some(form) = row.profile.forms.get(register) else { continue };
            if register == said || form.title == said {
                return Ok(said.to_owned());
            }
            titles.insert(form.title.clone());
        }
    }
    let named: Vec<_> = titles.iter().filter(|title| !said.trim().is_empty() && title.contains(said.trim())).collect();
    if let [title] = named.as_slice() {
        return Ok((*title).clone());
    }
    let (message, among) = match named.is_empty() {
        true => (msg!("use-register-unknown", register = Message::quoted(said)), titles.iter().collect()),
        false => (msg!("use-register-ambiguous", register = Message::quoted(said)), named),
    };
    let among: Vec<_> = among.into_iter().map(String::as_str).collect();
    refuse!(NotFound, Cite::NONE, message, msg!("hint-choose-one-of", choices = Joint::Semicolon.join_terms(among)))
}

fn with_restricted_fields_masked(entered: &AutomaticEntries, hidden: &BTreeSet<ItemId>) -> AutomaticEntries {
    let mut shown = entered.clone();
    for (item, fields) in &mut shown.of_items {
        for (name, value) in fields {
            if hidden.contains(item) && RESTRICTED_FIELDS.contains(&name.as_str()) && !value.is_empty() {
                NOT_SHOWN.clone_into(value);
            }
        }
    }
    shown
}

impl RegisteredUse<'_> {
    /// The value of a field: from the person who handed out, or else from the request.
    fn typed_field_value<'a>(&'a self, row: &'a RequestRow, name: &str) -> Option<&'a String> {
        let mut given = [self.registered, &row.fields].into_iter().filter_map(|form| form.get(name));
        given.find(|text| !text.trim().is_empty())
    }

    /// The session's items whose words the reader may not read. Those outside the reader's part of the session count
    /// too, because a typed value may be about them.
    fn items_with_hidden_text(
        &self,
        rows: &(impl Rows + ?Sized),
        entered: &AutomaticEntries,
    ) -> Result<BTreeSet<ItemId>, RowError> {
        let mut hidden = BTreeSet::new();
        if self.sees_restricted {
            return Ok(hidden);
        }
        let all: BTreeSet<ItemId> = entered.of_items.keys().chain(self.items).copied().collect();
        for item in all {
            if keeping::protection_in_effect(rows, item)?.is_text_hidden() {
                hidden.insert(item);
            }
        }
        Ok(hidden)
    }

    /// A field that the cluster knew for only some of the session's recordings. Each keeps its own value, and what was
    /// typed stands for the others alone. None for any other field.
    fn per_recording_field_value(
        &self,
        entered: &AutomaticEntries,
        name: &str,
        said: Option<&str>,
        hidden: &BTreeSet<ItemId>,
    ) -> Option<FilledField> {
        // The reader may see only a part of the session, and what was typed may be about the rest.
        let known_count = entered.of_items.keys().filter(|id| entered.value_of_item(**id, name).is_some()).count();
        if known_count == 0 || known_count == entered.of_items.len() {
            return None;
        }
        let is_said_hidden =
            RESTRICTED_FIELDS.contains(&name) && hidden.iter().any(|id| entered.value_of_item(*id, name).is_none());
        let of_others = match said {
            None => "未登记".to_owned(),
            Some(_) if is_said_hidden => NOT_SHOWN.to_owned(),
            Some(said) => format!("{said}（据填写）"),
        };
        let mut values: Vec<&str> = Vec::new();
        let mut others = Vec::new();
        for id in self.items {
            let own = entered.value_of_item(*id, name);
            if own.is_none() {
                others.push(*id);
            }
            let value = own.unwrap_or(&of_others);
            if !values.contains(&value) {
                values.push(value);
            }
        }
        let value = FilledField { text: values.join("；"), ..FilledField::default() };
        Some(match said {
            Some(said) if !others.is_empty() && !is_said_hidden => {
                FilledField { typed: said.to_owned(), typed_for: others, ..value }
            }
            Some(_) | None => value,
        })
    }

    /// A field that the cluster knew for all recordings, or for none.
    fn session_wide_field_value(
        &self,
        name: &str,
        said: Option<&str>,
        known: Option<String>,
        hidden: &BTreeSet<ItemId>,
    ) -> FilledField {
        // A label can be set after the approval, and must not replace the value that was approved.
        let may_be_disputed = LABELLED.contains(&name) || self.registered.contains_key(name);
        let is_said_hidden = RESTRICTED_FIELDS.contains(&name) && !hidden.is_empty();
        let (text, typed) = match (said, known) {
            // What is known has been masked item by item.
            (Some(_), known) if is_said_hidden => (known.unwrap_or_else(|| NOT_SHOWN.to_owned()), ""),
            (Some(said), known) if known.is_none() || UNLESS_SAID.contains(&name) => (said.to_owned(), said),
            (Some(said), Some(known)) if may_be_disputed && said != known && !register::is_field_from_record(name) => {
                (format!("{said}（据填写；登记为{known}）"), said)
            }
            (_, known) => (known.unwrap_or_default(), ""),
        };
        FilledField { text, typed: typed.to_owned(), ..FilledField::default() }
    }

    /// The value from the session's record.
    fn recorded_value(
        &self,
        rows: &(impl Rows + ?Sized),
        entered: &AutomaticEntries,
        name: &str,
    ) -> Result<String, RowError> {
        Ok(match name {
            "content_viewed" | "content_copied" => {
                let contents = self.items.iter().map(|item| self.visible_content(rows, entered, *item));
                contents.collect::<Result<Vec<_>, _>>()?.join("；")
            }
            "copy_id" => self.seq.to_string(),
            "produced_by" | "extracted_by" => self.by.map(ToString::to_string).unwrap_or_default(),
            _ => self.at.to_string(),
        })
    }

    /// An item's content. For a restricted item that the reader may not know of, its id.
    fn visible_content(
        &self,
        rows: &(impl Rows + ?Sized),
        entered: &AutomaticEntries,
        item: ItemId,
    ) -> Result<String, RowError> {
        let hidden = !self.sees_restricted && keeping::protection_in_effect(rows, item)?.is_text_hidden();
        let shown = if hidden { None } else { entered.contents.get(&item) };
        Ok(shown.cloned().unwrap_or_else(|| item.to_string()))
    }
}
