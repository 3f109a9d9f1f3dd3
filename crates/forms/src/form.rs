//! A filled form. Its JSON is what a template reads (`docs/use/forms.md`).

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};
use strongroom_types::{Joint, Reason, Refusal, msg};

use crate::{FormError, Kind};

pub(crate) const FORMAT: &str = "strongroom-form/1";
/// So many rows with an empty cell are named.
const ROWS_NAMED_MAX: usize = 10;

/// A filled form: a draft, until [`Form::finalise`] finds no empty field.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Form {
    pub(crate) format: String,
    pub(crate) kind: Kind,
    pub(crate) draft: bool,
    pub(crate) trial: bool,
    pub(crate) agency: String,
    pub(crate) title: String,
    pub(crate) subject: String,
    pub(crate) rule: String,
    pub(crate) article: String,
    pub(crate) fields: Vec<Field>,
    pub(crate) columns: Vec<Column>,
    pub(crate) rows: Vec<BTreeMap<String, Cell>>,
    pub(crate) signers: Vec<String>,
    pub(crate) seal: bool,
    pub(crate) notes: Vec<String>,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Field {
    pub(crate) name: String,
    pub(crate) words: String,
    /// What the paper says in place of `words`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) printed: Option<String>,
    pub(crate) cell: Cell,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Column {
    pub(crate) name: String,
    pub(crate) words: String,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Cell {
    pub(crate) text: String,
    pub(crate) from: Origin,
    /// The words on the paper, where they are clearer than `text`. Programs read `text`, which stays as it was released.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) printed: Option<String>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub(crate) enum Origin {
    Records,
    /// Typed for this print, or for a film with its request or at its hand-out.
    Hand,
    /// As on the blank form: empty, or its usual words.
    Blank,
}

impl Form {
    /// The form that may be signed. `FIELD_MISSING` names every empty field.
    pub fn finalise(self) -> Result<Self, FormError> {
        refuse_empty_fields(std::slice::from_ref(&self))?;
        Ok(Self { draft: false, ..self })
    }

    /// Its title, as the agency has it.
    pub fn title(&self) -> &str {
        &self.title
    }

    /// Name and words of each empty field or column that people can fill.
    pub fn fields_to_type(&self) -> Vec<(&str, &str)> {
        let is_open = |name: &str| {
            self.cells().any(|(of, cell)| of == name && cell.text.is_empty() && cell.from == Origin::Blank)
        };
        self.field_names_and_titles().filter(|(name, _)| is_open(name)).collect()
    }

    /// A name for its file that Windows and discs take.
    pub fn file_name(&self, ending: &str) -> String {
        let safe =
            |letter: char| if letter.is_alphanumeric() || "（）〔〕-".contains(letter) { letter } else { '_' };
        let part = |text: &str| text.chars().take(28).map(safe).collect::<String>();
        format!("{}_{}{}.{ending}", part(&self.title), part(&self.subject), if self.draft { "_草稿" } else { "" })
    }

    /// For programs and templates.
    pub fn to_json(&self) -> Vec<u8> {
        let mut json = serde_json::to_vec_pretty(self).expect("all keys are texts");
        json.push(b'\n');
        json
    }

    pub(crate) fn cells(&self) -> impl Iterator<Item = (&str, &Cell)> {
        let fields = self.fields.iter().map(|field| (&field.name, &field.cell));
        fields.chain(self.rows.iter().flatten()).map(|(name, cell)| (name.as_str(), cell))
    }

    pub(crate) fn field_names_and_titles(&self) -> impl Iterator<Item = (&str, &str)> {
        let fields = self.fields.iter().map(|field| (field.name.as_str(), field.words.as_str()));
        fields.chain(self.columns.iter().map(|column| (column.name.as_str(), column.words.as_str())))
    }

    /// The form with nothing on it but this field or column, as an empty field. None if it has no such one.
    pub(crate) fn reduced_to_one_empty_field(self, name: &str) -> Option<Self> {
        let words = self.field_names_and_titles().find(|(known, _)| *known == name)?.1.to_owned();
        let cell = Cell { text: String::new(), from: Origin::Blank, printed: None };
        let fields = vec![Field { name: name.to_owned(), words, printed: None, cell }];
        Some(Self { fields, columns: Vec::new(), rows: Vec::new(), ..self })
    }

    /// Each empty field, and each column with the rows in which it is empty.
    fn describe_empty_fields(&self) -> Vec<String> {
        let fields = self.fields.iter().filter(|field| field.cell.text.is_empty());
        let mut empty: Vec<_> = fields.map(|field| format!("{} {}", field.words, field.name)).collect();
        for Column { name, words } in &self.columns {
            let rows = (1_usize..).zip(&self.rows).filter(|(_, row)| row[name].text.is_empty());
            let mut rows: Vec<_> = rows
                .map(|(number, row)| row.get("seq").map_or_else(|| number.to_string(), |seq| seq.text.clone()))
                .collect();
            if rows.len() > ROWS_NAMED_MAX {
                rows.truncate(ROWS_NAMED_MAX);
                rows.push("…".to_owned());
            }
            if !rows.is_empty() {
                empty.push(format!("{words} {name}.{}", rows.join("/")));
            }
        }
        empty
    }
}

/// One refusal for all forms, so that people need to try only once more.
pub(crate) fn refuse_empty_fields(forms: &[Form]) -> Result<(), Refusal> {
    let open: Vec<_> = forms.iter().filter(|form| !form.describe_empty_fields().is_empty()).collect();
    let Some(first) = open.first() else { return Ok(()) };
    // A value that is typed once fills the field on every form.
    let mut seen = BTreeSet::new();
    let mut named = Vec::new();
    for form in &open {
        // Each entry ends with the field's name. Its words differ from form to form.
        let is_new = |field: &String| seen.insert(field.rsplit(' ').next().map(str::to_owned));
        let new: Vec<_> = form.describe_empty_fields().into_iter().filter(is_new).collect();
        if !new.is_empty() {
            named.push(msg!("the-fields-of-form", form = form.title, fields = Joint::Comma.join(new)));
        }
    }
    let message = msg!("form-fields-unfilled", fields = Joint::Semicolon.join(named));
    let refusal = match open.iter().flat_map(|form| form.fields_to_type()).next() {
        Some((name, _)) => {
            let remedy = msg!("hint-fill-form-fields", field = name);
            Refusal::new(Reason::FieldMissing, &first.rule, message, remedy)
        }
        None => {
            let remedy = msg!("hint-print-draft-meanwhile");
            Refusal::new(Reason::FieldMissing, &first.rule, message, remedy)
        }
    };
    Err(Refusal { article: first.article.clone(), ..refusal })
}
