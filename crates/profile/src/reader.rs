//! Reads the values of a profile file with their places in the text, and collects all mistakes before it reports them.
//!
//! After a mistake, the reader goes on with a substitute value. Such a value never leaves this folder, because a file
//! with a mistake gives no profile.

use std::{
    cell::RefCell,
    ops::{Range, RangeInclusive},
};

use strongroom_types::{Joint, Message, Role, ToMessage, argument, limits, msg};
use toml::{
    Spanned,
    de::{DeTable, DeValue},
};

use crate::{
    Source,
    act::Act,
    code::CodeWithWords,
    parts::{Day, Field},
};

/// A mistake in a profile file: where it is, what is wrong and what would be right.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ParseError {
    /// Line, from 1.
    pub line: usize,
    /// Column in characters, from 1.
    pub column: usize,
    /// Which value, such as `acts.copy.executors`; empty where the text is no TOML.
    pub place: String,
    /// The mistake and its correction.
    pub what: Message,
}

impl ToMessage for ParseError {
    fn to_message(&self) -> Message {
        let place = (!self.place.is_empty()).then(|| Message::text(&self.place));
        let position = msg!("profile-error-position", line = self.line, column = self.column);
        Joint::Nothing.join([position, Joint::Colon.join(place.iter().chain([&self.what]))])
    }
}

/// Every mistake of a file, in the order of the text.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error, ToMessage)]
#[message("as-given", message = Joint::Line.join(_0))]
pub struct Mistakes(pub Vec<ParseError>);

/// Most mistakes that are told of one file: a refusal, and its record, must not be as long as the file.
const MISTAKES_MAX: usize = 50;

/// Longest place or message of a mistake in characters, for the same reason.
const TOLD_MAX: usize = 400;

/// Where something stands in the text, in bytes.
pub(super) type Span = Range<usize>;

/// A value with its place.
pub(crate) type SpannedValue<'a> = Spanned<DeValue<'a>>;

/// The text with the mistakes found in it so far.
pub(crate) struct Diagnostics<'a> {
    pub(super) text: &'a str,
    /// Whether the keys in [`GONE`] are no mistakes.
    is_stored: bool,
    mistakes: RefCell<Vec<(usize, ParseError)>>,
}

impl<'a> Diagnostics<'a> {
    pub(super) const fn new(text: &'a str) -> Self {
        Self { text, is_stored: false, mistakes: RefCell::new(Vec::new()) }
    }

    pub(super) fn for_stored(text: &'a str) -> Self {
        Self { is_stored: true, ..Self::new(text) }
    }

    pub(super) fn note_mistake(&self, at: &Span, place: &str, what: Message) {
        let before = &self.text[..at.start.min(self.text.len())];
        let line_start = before.rfind('\n').map_or(0, |end| end + 1);
        let mistake = ParseError {
            line: before.matches('\n').count() + 1,
            column: before[line_start..].chars().count() + 1,
            place: truncate_with_ellipsis(place),
            what: truncate_message(what),
        };
        self.mistakes.borrow_mut().push((at.start, mistake));
    }

    /// Returns `read` if the file has no mistakes, and otherwise all of them.
    pub(super) fn into_result<T>(self, read: T) -> Result<T, Mistakes> {
        let mut mistakes = self.mistakes.into_inner();
        if mistakes.is_empty() {
            return Ok(read);
        }
        mistakes.sort_by_key(|(start, _)| *start);
        let mut mistakes: Vec<_> = mistakes.into_iter().map(|(_, mistake)| mistake).collect();
        mistakes.dedup();
        mistakes.truncate(MISTAKES_MAX);
        Err(Mistakes(mistakes))
    }
}

/// A table of the file.
pub(crate) struct Section<'a> {
    book: &'a Diagnostics<'a>,
    place: String,
    at: Span,
    table: &'a DeTable<'a>,
    asked: RefCell<Vec<&'static str>>,
}

impl<'a> Section<'a> {
    pub(super) fn root(book: &'a Diagnostics<'a>, table: &'a Spanned<DeTable<'a>>) -> Self {
        Self::new(book, String::new(), 0..0, table.get_ref())
    }

    const fn new(book: &'a Diagnostics<'a>, place: String, at: Span, table: &'a DeTable<'a>) -> Self {
        Self { book, place, at, table, asked: RefCell::new(Vec::new()) }
    }

    /// Its place in the file, such as `acts.copy`.
    pub(super) fn key_path(&self) -> &str {
        &self.place
    }

    /// Place of one of its values.
    pub(super) fn path_of_key(&self, key: &str) -> String {
        if self.place.is_empty() { key.to_owned() } else { format!("{}.{key}", self.place) }
    }

    /// Notes a mistake of one of its values, or of the section where the value is not there.
    pub(super) fn note_mistake(&self, key: &str, what: Message) {
        let at = self.peek_value(key).map_or_else(|| self.at.clone(), |value| value.span());
        self.book.note_mistake(&at, &self.path_of_key(key), what);
    }

    /// Notes a mistake of the section as a whole.
    pub(super) fn note_section_mistake(&self, what: Message) {
        self.book.note_mistake(&self.at, &self.place, what);
    }

    fn peek_value(&self, key: &str) -> Option<&'a SpannedValue<'a>> {
        self.table.iter().find(|(name, _)| name.get_ref().as_ref() == key).map(|(_, value)| value)
    }

    /// A value as it is spelt.
    pub(super) fn read_raw_value(&self, key: &'static str) -> Option<&'a SpannedValue<'a>> {
        self.asked.borrow_mut().push(key);
        self.peek_value(key)
    }

    /// Whether the file has the value at all.
    pub(super) fn has_key(&self, key: &'static str) -> bool {
        self.read_raw_value(key).is_some()
    }

    /// A text that must be there.
    pub(super) fn read_required_text(&self, key: &'static str) -> String {
        self.read_optional_text(key).unwrap_or_else(|| {
            if !self.has_key(key) {
                self.note_mistake(key, msg!("profile-text-missing"));
            }
            String::new()
        })
    }

    /// A text, where it is there.
    pub(super) fn read_optional_text(&self, key: &'static str) -> Option<String> {
        let value = self.read_raw_value(key)?;
        self.parse_text_value(key, value)
    }

    fn parse_text_value(&self, key: &str, value: &SpannedValue<'_>) -> Option<String> {
        let Some(text) = value.get_ref().as_str() else {
            self.book.note_mistake(
                &value.span(),
                &self.path_of_key(key),
                msg!("profile-text-expected", found = describe_toml_type(value.get_ref())),
            );
            return None;
        };
        if text.trim().is_empty() || text.len() > limits::TEXT_BYTES_MAX {
            let max = limits::TEXT_BYTES_MAX;
            self.book.note_mistake(&value.span(), &self.path_of_key(key), msg!("profile-text-length-invalid", max));
        }
        Some(text.to_owned())
    }

    /// A number that must be there.
    pub(super) fn read_required_number(&self, key: &'static str, within: &RangeInclusive<u32>, unit: &str) -> u32 {
        self.read_optional_number(key, within, unit).unwrap_or_else(|| {
            if !self.has_key(key) {
                self.note_mistake(
                    key,
                    msg!(
                        "profile-number-missing",
                        min = within.start(),
                        max = within.end(),
                        unit = Message::term(unit)
                    ),
                );
            }
            *within.start()
        })
    }

    /// A number, where it is there.
    pub(super) fn read_optional_number(
        &self,
        key: &'static str,
        within: &RangeInclusive<u32>,
        unit: &str,
    ) -> Option<u32> {
        let value = self.read_raw_value(key)?;
        self.parse_number_value(key, value, within, unit)
    }

    fn parse_number_value(
        &self,
        key: &str,
        value: &SpannedValue<'_>,
        within: &RangeInclusive<u32>,
        unit: &str,
    ) -> Option<u32> {
        let number = value
            .get_ref()
            .as_integer()
            .and_then(|integer| u32::from_str_radix(integer.as_str(), integer.radix()).ok())
            .filter(|number| within.contains(number));
        if number.is_none() {
            let what = msg!(
                "profile-number-out-of-range",
                min = within.start(),
                max = within.end(),
                unit = Message::term(unit)
            );
            self.book.note_mistake(&value.span(), &self.path_of_key(key), what);
        }
        number
    }

    /// Numbers in a list, ascending; none where there is no list.
    pub(super) fn read_ascending_numbers(
        &self,
        key: &'static str,
        within: &RangeInclusive<u32>,
        unit: &str,
    ) -> Vec<u32> {
        let numbers: Vec<_> =
            self.read_list(key).iter().filter_map(|value| self.parse_number_value(key, value, within, unit)).collect();
        if !numbers.is_sorted_by(|a, b| a < b) {
            self.note_mistake(key, msg!("profile-numbers-not-ascending"));
        }
        numbers
    }

    /// Yes or no; no where it is not there.
    pub(super) fn read_flag(&self, key: &'static str) -> bool {
        let Some(value) = self.read_raw_value(key) else { return false };
        value.get_ref().as_bool().unwrap_or_else(|| {
            self.note_mistake(key, msg!("profile-boolean-expected", found = describe_toml_type(value.get_ref())));
            false
        })
    }

    /// A day of the calendar, where it is there.
    pub(super) fn read_day(&self, key: &'static str) -> Option<Day> {
        let value = self.read_raw_value(key)?;
        let date = value.get_ref().as_datetime().filter(|time| time.time.is_none()).and_then(|time| time.date);
        let Some(date) = date else {
            self.note_mistake(key, msg!("profile-date-expected"));
            return None;
        };
        Some(Day { year: date.year, month: date.month, day: date.day })
    }

    /// A time of day in minutes after midnight, where it is there.
    pub(super) fn read_minute_of_day(&self, key: &'static str) -> Option<u32> {
        let text = self.read_optional_text(key)?;
        let minute = text.split_once(':').and_then(|(hour, minute)| {
            let hour = hour.parse::<u32>().ok()?;
            let minute = minute.parse::<u32>().ok()?;
            (hour < 24 && minute < 60).then_some(hour * 60 + minute)
        });
        if minute.is_none() {
            self.note_mistake(key, msg!("profile-time-of-day-expected"));
        }
        minute
    }

    /// The elements of a list; none where there is no list.
    pub(super) fn read_list(&self, key: &'static str) -> &'a [SpannedValue<'a>] {
        let Some(value) = self.read_raw_value(key) else { return &[] };
        if let DeValue::Array(array) = value.get_ref() {
            return array;
        }
        self.note_mistake(key, msg!("profile-list-expected", found = describe_toml_type(value.get_ref())));
        &[]
    }

    /// Texts of a list, each once.
    pub(super) fn read_distinct_texts(&self, key: &'static str) -> Vec<String> {
        let mut texts: Vec<String> = Vec::new();
        for value in self.read_list(key) {
            let Some(text) = self.parse_text_value(key, value) else { continue };
            if texts.contains(&text) {
                self.book.note_mistake(
                    &value.span(),
                    &self.path_of_key(key),
                    msg!("profile-code-duplicate", code = text),
                );
            } else {
                texts.push(text);
            }
        }
        texts
    }

    /// Names of fields in a list, each once.
    pub(super) fn read_field_names(&self, key: &'static str) -> Vec<String> {
        let names = self.read_distinct_texts(key);
        if names.iter().any(|name| !is_valid_label_name(name)) {
            self.note_mistake(key, msg!("profile-list-name-invalid", max = limits::NAME_BYTES_MAX));
        }
        if names.len() > limits::LABELS_MAX {
            self.note_mistake(key, msg!("profile-too-many-fields", max = limits::LABELS_MAX));
        }
        names
    }

    /// Fields with their words: `{ name = "viewer", words = "查阅人" }`.
    pub(super) fn read_field_definitions(&self, key: &'static str) -> Vec<Field> {
        let mut fields: Vec<Field> = Vec::new();
        for section in self.read_subsection_list(key) {
            let field = Field { name: section.read_required_text("name"), words: section.read_required_text("words") };
            if !is_valid_label_name(&field.name) {
                section.note_mistake("name", msg!("profile-name-value-invalid", max = limits::NAME_BYTES_MAX));
            } else if fields.iter().any(|other| other.name == field.name) {
                section.note_mistake("name", msg!("profile-code-duplicate", code = field.name));
            }
            section.note_unread_keys();
            fields.push(field);
        }
        if fields.len() > limits::LABELS_MAX {
            self.note_mistake(key, msg!("profile-too-many-fields", max = limits::LABELS_MAX));
        }
        fields
    }

    /// Codes with their words: `{ code = "fault", words = "设备故障" }`.
    pub(super) fn read_codes_with_words(&self, key: &'static str) -> Vec<CodeWithWords> {
        let mut codes: Vec<CodeWithWords> = Vec::new();
        for section in self.read_subsection_list(key) {
            let code = section.read_own_code_and_words();
            if codes.iter().any(|other| other.code == code.code) {
                section.note_mistake("code", msg!("profile-code-duplicate", code = code.code));
            }
            section.note_unread_keys();
            codes.push(code);
        }
        codes
    }

    /// The section's own `code` and `words`.
    pub(super) fn read_own_code_and_words(&self) -> CodeWithWords {
        let code = CodeWithWords { code: self.read_required_text("code"), words: self.read_required_text("words") };
        if !is_valid_code(&code.code) {
            self.note_mistake("code", msg!("profile-identifier-invalid"));
        }
        code
    }

    /// Roles that may take this step at all: a profile narrows the table of acts and never widens it.
    pub(super) fn read_roles_allowed_for_act(&self, key: &'static str, step: Act) -> Vec<Role> {
        let roles = self.read_roles(key);
        if let Some(role) = roles.iter().find(|role| !step.roles().contains(role)) {
            let able: Vec<_> = step.roles().iter().map(|role| role.name()).collect();
            self.note_mistake(
                key,
                msg!(
                    "profile-role-step-forbidden",
                    role = Message::term(role),
                    step = Message::term(step.name()),
                    roles = Joint::Comma.join_terms(able)
                ),
            );
        }
        roles
    }

    /// At least one role, each once.
    pub(super) fn read_roles(&self, key: &'static str) -> Vec<Role> {
        let mut roles = Vec::new();
        for value in self.read_list(key) {
            let Some(role) = self.parse_role_value(key, value) else { continue };
            if roles.contains(&role) {
                self.book.note_mistake(
                    &value.span(),
                    &self.path_of_key(key),
                    msg!("profile-code-duplicate", code = role),
                );
            } else {
                roles.push(role);
            }
        }
        if roles.is_empty()
            && self
                .read_raw_value(key)
                .is_none_or(|value| value.get_ref().as_array().is_some_and(|list| list.is_empty()))
        {
            self.note_mistake(key, msg!("profile-roles-empty"));
        }
        roles
    }

    /// The role that a value spells.
    pub(super) fn parse_role_value(&self, key: &str, value: &SpannedValue<'_>) -> Option<Role> {
        let name = self.parse_text_value(key, value)?;
        match Role::from_profile_text(&name) {
            Ok(role) => Some(role),
            Err(error) => {
                self.book.note_mistake(&value.span(), &self.path_of_key(key), argument!(error));
                None
            }
        }
    }

    /// One word out of a known few; none where it is not there.
    pub(super) fn read_choice<T: Copy>(&self, key: &'static str, all: &[T], name: fn(T) -> &'static str) -> Option<T> {
        let value = self.read_raw_value(key)?;
        self.parse_choice_value(key, value, all, name)
    }

    /// Words out of a known few.
    pub(super) fn read_choices<T: Copy + PartialEq>(
        &self,
        key: &'static str,
        all: &[T],
        name: fn(T) -> &'static str,
    ) -> Vec<T> {
        let mut found = Vec::new();
        for value in self.read_list(key) {
            let Some(word) = self.parse_choice_value(key, value, all, name) else { continue };
            if found.contains(&word) {
                self.book.note_mistake(
                    &value.span(),
                    &self.path_of_key(key),
                    msg!("profile-code-duplicate", code = name(word)),
                );
            } else {
                found.push(word);
            }
        }
        found
    }

    fn parse_choice_value<T: Copy>(
        &self,
        key: &str,
        value: &SpannedValue<'_>,
        all: &[T],
        name: fn(T) -> &'static str,
    ) -> Option<T> {
        let text = self.parse_text_value(key, value)?;
        let found = all.iter().copied().find(|word| name(*word) == text);
        if found.is_none() {
            let known: Vec<_> = all.iter().map(|word| name(*word)).collect();
            let what =
                msg!("profile-choice-unknown", text = Message::quoted(text), choices = Joint::Comma.join_terms(known));
            self.book.note_mistake(&value.span(), &self.path_of_key(key), what);
        }
        found
    }

    /// A table within this one.
    pub(super) fn read_subsection(&self, key: &'static str) -> Option<Section<'a>> {
        let value = self.read_raw_value(key)?;
        if let DeValue::Table(table) = value.get_ref() {
            return Some(Section::new(self.book, self.path_of_key(key), value.span(), table));
        }
        self.note_mistake(
            key,
            msg!(
                "profile-named-section-expected",
                section = self.path_of_key(key),
                found = describe_toml_type(value.get_ref())
            ),
        );
        None
    }

    /// A list of tables within this one; a single table counts as a list of one.
    pub(super) fn read_subsection_list(&self, key: &'static str) -> Vec<Section<'a>> {
        let Some(value) = self.read_raw_value(key) else { return Vec::new() };
        let place = self.path_of_key(key);
        match value.get_ref() {
            DeValue::Table(table) => vec![Section::new(self.book, place, value.span(), table)],
            DeValue::Array(array) => array
                .iter()
                .enumerate()
                .filter_map(|(at, value)| self.list_element_as_section(&place, at, value))
                .collect(),
            other => {
                self.note_mistake(
                    key,
                    msg!("profile-section-array-expected", section = place, found = describe_toml_type(other)),
                );
                Vec::new()
            }
        }
    }

    fn list_element_as_section(&self, place: &str, at: usize, value: &'a SpannedValue<'a>) -> Option<Section<'a>> {
        let place = format!("{place}[{}]", at + 1);
        if let DeValue::Table(table) = value.get_ref() {
            return Some(Section::new(self.book, place, value.span(), table));
        }
        self.book.note_mistake(
            &value.span(),
            &place,
            msg!("profile-inline-table-expected", found = describe_toml_type(value.get_ref())),
        );
        None
    }

    /// Every table within this one with its name, in the order of the text.
    pub(super) fn read_named_subsections(&self) -> Vec<(&'a str, Section<'a>)> {
        let mut named: Vec<_> = self
            .table
            .iter()
            .filter_map(|(name, value)| {
                let name = name.get_ref().as_ref();
                let place = self.path_of_key(name);
                if let DeValue::Table(table) = value.get_ref() {
                    return Some((name, Section::new(self.book, place, value.span(), table)));
                }
                self.book.note_mistake(
                    &value.span(),
                    &place,
                    msg!("profile-section-expected", found = describe_toml_type(value.get_ref())),
                );
                None
            })
            .collect();
        named.sort_by_key(|(_, section)| section.at.start);
        named
    }

    /// Where the section's rule stands.
    pub(super) fn read_source_citation(&self) -> Source {
        let open = self.read_flag("unspecified");
        let rule = self.read_optional_text("rule");
        if rule.is_none() && !open && !self.has_key("rule") {
            self.note_section_mistake(msg!("profile-source-rule-missing"));
        }
        Source {
            rule: rule.unwrap_or_default(),
            article: self.read_optional_text("article").unwrap_or_default(),
            interpreted: self.read_flag("interpreted"),
            note: self.read_optional_text("note").unwrap_or_default(),
        }
    }

    /// The source of what the text leaves open, where the section says so.
    pub(super) fn source_if_unspecified(&self) -> Option<Source> {
        self.read_flag("unspecified").then(|| self.read_source_citation())
    }

    /// Notes every value that has none of these names.
    pub(super) fn note_unknown_keys(&self, names: &[&str], what: Message) {
        for (name, _) in self.table.iter().filter(|(name, _)| !names.contains(&name.get_ref().as_ref())) {
            self.book.note_mistake(&name.span(), &self.path_of_key(name.get_ref()), what.clone());
        }
    }

    /// Notes a mistake for every key that the reader never asked for.
    pub(super) fn note_unread_keys(&self) {
        let asked = self.asked.borrow();
        for (name, _) in self.table.iter() {
            let key = name.get_ref().as_ref();
            if asked.contains(&key) || self.book.is_stored && self.is_obsolete_key(key) {
                continue;
            }
            let mut known: Vec<_> = asked.clone();
            known.sort_unstable();
            known.dedup();
            let what = if self.is_obsolete_key(key) {
                msg!("profile-key-obsolete", key)
            } else if asked.contains(&"unspecified") && self.peek_value("unspecified").is_some() {
                msg!("profile-key-in-unspecified-section", key)
            } else {
                msg!("profile-key-unknown", key, keys = known.join(", "))
            };
            self.book.note_mistake(&name.span(), &self.path_of_key(key), what);
        }
    }

    fn is_obsolete_key(&self, key: &str) -> bool {
        let section = self.place.split(['.', '[']).next().unwrap_or_default();
        GONE.iter().any(|(within, keys)| *within == section && keys.contains(&key))
    }
}

/// Keys that profiles had, by their sections.
const GONE: [(&str, &[&str]); 9] = [
    ("", &["devices", "review"]),
    ("regulation", &["published"]),
    ("evidence", &["term", "scope", "inferred"]),
    ("ingest", &["saved-to", "sources"]),
    ("labels", &["accepted"]),
    ("exemption", &["role"]),
    ("interruption", &["role"]),
    ("forms", &["kept-by"]),
    ("inspection", &["words", "report"]),
];

fn truncate_with_ellipsis(text: &str) -> String {
    match text.char_indices().nth(TOLD_MAX) {
        Some((end, _)) => format!("{}…", &text[..end]),
        None => text.to_owned(),
    }
}

fn is_valid_label_name(name: &str) -> bool {
    crate::words::check_label_name(name).is_ok()
}

fn is_valid_code(code: &str) -> bool {
    let mut letters = code.chars();
    letters.next().is_some_and(|first| first.is_ascii_lowercase())
        && code.len() <= limits::NAME_BYTES_MAX
        && letters.all(|letter| letter.is_ascii_lowercase() || letter.is_ascii_digit() || letter == '_')
}

fn describe_toml_type(value: &DeValue<'_>) -> Message {
    match value {
        DeValue::String(_) => Message::term("text"),
        DeValue::Integer(_) | DeValue::Float(_) => msg!("the-toml-number"),
        DeValue::Boolean(_) => msg!("the-toml-boolean"),
        DeValue::Datetime(_) => msg!("the-toml-date"),
        DeValue::Array(_) => msg!("the-toml-list"),
        DeValue::Table(_) => msg!("the-toml-section"),
    }
}

/// The limit counts in the wording of rules version 1, because it is part of what that version records.
fn truncate_message(what: Message) -> Message {
    let whole = what.render_frozen_wording();
    let short = truncate_with_ellipsis(&whole);
    if short == whole { what } else { Message::text(short) }
}
