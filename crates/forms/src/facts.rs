//! The recorded facts about the subject of a form, and how they fill the form.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};
pub(crate) use strongroom_i18n::units::format_beijing_time as time;
use strongroom_profile::{Profile, acts::ActRule};
use strongroom_types::{Message, Refusal, Role, msg};

use crate::{
    Form, Kind, SubjectKind,
    form::{Cell, Column, FORMAT, Field, Origin},
    kind::{Blank, BlankField},
};

/// Texts by the names of their fields.
pub type FieldValues = BTreeMap<String, String>;

/// The field that chooses a disc of a set.
pub const DISC_NO: &str = "disc_no";
/// Before a column's name in a row: what its cell says when nothing is known and nothing is typed.
pub(crate) const OR: &str = "or:";
/// Before a column's name in a row: what was typed for it with the request or at the hand-out. It is empty in a row that
/// the register's value is not about.
pub(crate) const TYPED: &str = "typed:";
/// Before the name of a field or column: what the paper says in place of its recorded text.
pub(crate) const PRINTED: &str = "printed:";

/// The recorded facts about the subject of a form.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Facts {
    /// The unit that it belongs to; the first, if there are several.
    pub unit: String,
    pub(crate) agency: Agency,
    pub(crate) subject: String,
    pub(crate) values: FieldValues,
    /// Default values, used unless another is known or typed.
    pub(crate) usual: FieldValues,
    /// Values that override all others, so that nobody can type a mask away.
    #[serde(default)]
    pub(crate) claims: FieldValues,
    pub(crate) rows: Vec<FieldValues>,
    pub(crate) notes: Vec<String>,
    /// For a form of one disc of a set: the facts of each disc, by its number such as `2/3`.
    #[serde(skip)]
    pub(crate) discs: Vec<(String, Self)>,
}

/// A profile's settings for forms.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Agency {
    pub(crate) name: String,
    pub(crate) is_trial: bool,
    pub(crate) forms: BTreeMap<String, AgencyForm>,
    /// The agency's offices for one request, each under the office that our blank of the slip names in its place.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub(crate) slip_offices: BTreeMap<String, String>,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct AgencyForm {
    pub(crate) title: String,
    fields: Vec<Column>,
    signers: Vec<String>,
    rule: String,
    article: String,
}

impl Facts {
    /// The draft of a form. `said` fills what the records leave empty: a field by its name or its words, a whole column
    /// likewise, and one cell as `name.3`.
    pub fn form_draft(&self, kind: Kind, said: &FieldValues) -> Form {
        if let Some(disc) = self.chosen_disc_facts(kind, said) {
            return disc.form_draft(kind, said);
        }
        let blank = self.agency_form_layout(kind);
        let field = |field: &BlankField| {
            let mut cell = fill_cell(field, &self.values, said, None);
            if let Some(claim) = self.claims.get(&field.name) {
                cell.text = match cell.from {
                    Origin::Blank => claim.clone(),
                    Origin::Records | Origin::Hand => format!("{claim}\n经办人另填：{}", cell.text),
                };
            }
            let printed = self.agency.reword_office(kind, &field.words);
            Field { name: field.name.clone(), words: field.words.clone(), printed, cell }
        };
        let row = |(index, row): (usize, &FieldValues)| {
            let number = row.get("seq").cloned().unwrap_or_else(|| (index + 1).to_string());
            let mut row = row.clone();
            row.insert("seq".to_owned(), number.clone());
            blank
                .columns
                .iter()
                .map(|column| (column.name.clone(), fill_cell(column, &row, said, Some(&number))))
                .collect()
        };
        let column = |column: &BlankField| Column { name: column.name.clone(), words: column.words.clone() };
        let mut form = Form {
            format: FORMAT.to_owned(),
            kind,
            draft: true,
            trial: self.agency.is_trial,
            agency: mark_hidden_characters(&self.agency.name),
            subject: mark_hidden_characters(&self.subject),
            article: self.agency.agency_version_of_form(kind).map(|own| own.article.clone()).unwrap_or_default(),
            fields: blank.fields.iter().map(field).collect(),
            columns: blank.columns.iter().map(column).collect(),
            rows: if blank.columns.is_empty() { Vec::new() } else { self.rows.iter().enumerate().map(row).collect() },
            notes: blank.notes.iter().chain(&self.notes).cloned().collect(),
            title: blank.title,
            rule: blank.rule,
            signers: blank
                .signers
                .into_iter()
                .map(|signer| self.agency.reword_office(kind, &signer).unwrap_or(signer))
                .filter(|signer| !signer.is_empty())
                .collect(),
            seal: blank.seal,
        };
        if kind == Kind::DiscRecord {
            form.signers = signers_with_each_officer(&form);
        }
        form
    }

    /// Checks that everything in `said` comes onto the form. Refuses a field that the form lacks, or that records fill.
    pub fn check_typed_fields(&self, kind: Kind, said: &FieldValues) -> Result<(), Refusal> {
        if let Some(number) = self.typed_disc_number(kind, said)
            && self.chosen_disc_facts(kind, said).is_none()
        {
            let disc = Message::quoted(number);
            let discs = self.disc_numbers().join(", ");
            return Err(Refusal::invalid(msg!("form-disc-unknown", disc, discs)));
        }
        let untyped = self.form_draft(kind, &FieldValues::new());
        let is_taken =
            |name: &&String| self.form_draft(kind, &FieldValues::from([((*name).clone(), "?".to_owned())])) != untyped;
        said.keys().find(|name| !is_taken(name)).map_or(Ok(()), |name| Err(not_editable_refusal(name)))
    }

    /// The values that [`DISC_NO`] can have, if the form is of one disc of a set.
    pub fn disc_numbers(&self) -> Vec<&str> {
        self.discs.iter().map(|(number, _)| number.as_str()).collect()
    }

    fn chosen_disc_facts(&self, kind: Kind, said: &FieldValues) -> Option<&Self> {
        let chosen = self.typed_disc_number(kind, said)?;
        self.discs.iter().find(|(number, _)| number == chosen).map(|(_, disc)| disc)
    }

    fn typed_disc_number<'a>(&self, kind: Kind, said: &'a FieldValues) -> Option<&'a str> {
        self.discs.first()?;
        let field = self.agency_form_layout(kind).fields.into_iter().find(|field| field.name == DISC_NO)?;
        Some(first_filled(said, &[DISC_NO, &field.words]).trim()).filter(|number| !number.is_empty())
    }

    /// Our blank, with the title, words, further fields and signers of the agency's own.
    pub(crate) fn agency_form_layout(&self, kind: Kind) -> Blank {
        let mut blank = kind.form_layout().clone();
        for field in &mut blank.fields {
            field.or = text_or(first_filled(&self.usual, &[&field.name]), &field.or).to_owned();
            if field.name == DISC_NO && !self.discs.is_empty() {
                field.or.clear();
            }
        }
        let Some(own) = self.agency.agency_version_of_form(kind).cloned() else { return blank };
        for Column { name, words } in own.fields {
            match blank.fields.iter_mut().chain(&mut blank.columns).find(|field| field.name == name) {
                Some(field) => field.words = words,
                None if blank.of == SubjectKind::Unit => {
                    blank.columns.push(BlankField { name, words, ..Default::default() })
                }
                None => blank.fields.push(BlankField { name, words, ..Default::default() }),
            }
        }
        if own.signers.iter().any(|signer| !blank.signers.contains(signer)) {
            blank.signers = own.signers;
        }
        Blank { title: own.title, rule: own.rule, ..blank }
    }
}

impl Agency {
    pub(crate) fn from_profile(profile: &Profile) -> Self {
        let forms = profile.forms.iter().map(|(name, form)| {
            let fields =
                form.fields.iter().map(|field| Column { name: field.name.clone(), words: field.words.clone() });
            let own = AgencyForm {
                title: form.title.clone(),
                fields: fields.collect(),
                signers: form.signed_by.clone(),
                rule: form.source.rule.clone(),
                article: form.source.article.clone(),
            };
            (name.clone(), own)
        });
        Self { name: profile.agency.clone(), is_trial: false, forms: forms.collect(), slip_offices: BTreeMap::new() }
    }

    /// Has the slip name those who approve and hand out under this rule, unless the agency has a slip of its own.
    pub(crate) fn name_offices_on_slip(&mut self, profile: &Profile, rule: &ActRule) {
        if self.agency_version_of_form(Kind::RetrievalSlip).is_some() {
            return;
        }
        let approvers = rule.approvers.roles_still_needed(&[]);
        for (ours, usual, roles, joint) in
            [("主管领导", Role::Approver, &approvers, "、"), ("档案管理员", Role::Archivist, &rule.executors, "或")]
        {
            // Where the usual office takes part, its line stays its own.
            let roles = if roles.contains(&usual) { vec![usual] } else { roles.clone() };
            let words: Option<Vec<_>> =
                roles.iter().map(|role| profile.roles.get(role).map(|office| office.words.as_str())).collect();
            // Where nobody approves, the words are empty, and that line is left out.
            if let Some(words) = words {
                self.slip_offices.insert(ours.to_owned(), words.join(joint));
            }
        }
    }

    /// Words of a blank that begin with an office, as this agency says them. None where they stay.
    fn reword_office(&self, kind: Kind, words: &str) -> Option<String> {
        if kind != Kind::RetrievalSlip {
            return None;
        }
        let reword =
            |(ours, theirs): (&String, &String)| Some(format!("{theirs}{}", words.strip_prefix(ours.as_str())?));
        self.slip_offices.iter().find_map(reword).filter(|reworded| reworded != words)
    }

    pub(crate) fn agency_version_of_form(&self, kind: Kind) -> Option<&AgencyForm> {
        kind.form_layout().in_profile.iter().find_map(|name| self.forms.get(name))
    }
}

pub(crate) fn not_editable_refusal(name: &str) -> Refusal {
    Refusal::invalid(msg!("form-field-not-editable", field = Message::quoted(name)))
}

fn fill_cell(field: &BlankField, known: &FieldValues, said: &FieldValues, row: Option<&str>) -> Cell {
    let filled = |text: &String| Some(mark_hidden_characters(text)).filter(|text| !text.is_empty());
    let names = [&field.name, &field.words];
    let mut of_row = row.into_iter().flat_map(|row| names.map(|name| format!("{name}.{row}")));
    // A register takes one value for all the films that lack one, so a value for a single row goes before it.
    let typed = of_row
        .find_map(|name| filled(said.get(&name)?))
        .or_else(|| filled(known.get(&format!("{TYPED}{}", field.name))?))
        .or_else(|| names.into_iter().find_map(|name| filled(said.get(name)?)));
    let (text, from) = match (known.get(&field.name).and_then(filled), typed) {
        (Some(text), _) => (text, Origin::Records),
        (None, _) if field.recorded => (field.or.clone(), Origin::Records),
        (None, Some(text)) => (text, Origin::Hand),
        (None, None) => {
            let usual = row.and_then(|_| known.get(&format!("{OR}{}", field.name))).and_then(filled);
            (usual.unwrap_or_else(|| field.or.clone()), Origin::Blank)
        }
    };
    let printed = known.get(&format!("{PRINTED}{}", field.name)).and_then(filled);
    let printed = printed.filter(|printed| from == Origin::Records && *printed != text);
    Cell { text, from, printed }
}

/// A box for each officer, in place of one for all of them (R-000-23).
fn signers_with_each_officer(form: &Form) -> Vec<String> {
    let officers =
        form.rows.iter().flat_map(|row| row["officers"].text.split(strongroom_profile::words::NAME_SEPARATORS));
    let boxes = distinct_nonempty(officers.map(str::trim)).into_iter().map(|officer| format!("执法人员 {officer}"));
    boxes.chain(form.signers.iter().filter(|signer| !signer.ends_with("执法人员")).cloned()).collect()
}

/// With a mark in place of each character that hides text or turns it round.
fn mark_hidden_characters(text: &str) -> String {
    let shown =
        |letter| if strongroom_i18n::is_hidden_character(letter) { char::REPLACEMENT_CHARACTER } else { letter };
    let lines = text.split(['\n', '\r', '\x0c']).map(str::trim).filter(|line| !line.is_empty());
    lines.collect::<Vec<_>>().join("\n").chars().map(shown).collect()
}

/// Has the paper say these words in a field or column.
pub(crate) fn set_printed_text(values: &mut FieldValues, name: &str, words: String) {
    values.insert(format!("{PRINTED}{name}"), words);
}

/// Each text once, in order, without the empty one.
pub(crate) fn distinct_nonempty<'a>(texts: impl Iterator<Item = &'a str>) -> Vec<&'a str> {
    let mut seen = std::collections::BTreeSet::from([""]);
    texts.filter(|text| seen.insert(text)).collect()
}

/// The first of these fields that has a text.
pub(crate) fn first_filled<'a>(values: &'a FieldValues, names: &[&str]) -> &'a str {
    names.iter().filter_map(|name| values.get(*name)).find(|text| !text.trim().is_empty()).map_or("", String::as_str)
}

/// `text`, or `other` if it is empty.
pub(crate) const fn text_or<'a>(text: &'a str, other: &'a str) -> &'a str {
    if text.is_empty() { other } else { text }
}

/// The end of a period. At midnight the day before ends, and screens name that day.
pub(crate) fn format_period_end(unix_ms: i64) -> String {
    let exact = time(unix_ms);
    if exact.ends_with(" 00:00:00") { format!("{:.10}", time(unix_ms - 1)) } else { exact }
}

/// Like [`time`]; empty for none.
pub(crate) fn format_optional_time(unix_ms: Option<i64>) -> String {
    unix_ms.map(time).unwrap_or_default()
}

/// [`FieldValues`] from `name: text` pairs.
macro_rules! values {
    ($($name:ident: $text:expr),* $(,)?) => {{
        let mut values = $crate::FieldValues::new();
        $(values.insert(stringify!($name).to_owned(), ToString::to_string(&$text));)*
        values
    }};
}
pub(crate) use values;
