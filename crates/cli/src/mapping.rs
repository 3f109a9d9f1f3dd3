//! The options that say how another system's spreadsheet is read.

use clap::Args;
use strongroom_client::Failure;
use strongroom_import::{ColumnChoices, Layout, UnknownWords};
use strongroom_terminal::{output::Output, parse};
use strongroom_types::{Joint, UnitId, msg};

#[derive(Debug, Args)]
pub(crate) struct Mapped {
    #[arg(long = "column", value_name = "FIELD=HEADING", value_parser = parse::parse_name_and_value)]
    columns: Vec<(String, String)>,
    #[arg(long = "label", value_name = "NAME=HEADING", value_parser = parse::parse_name_and_value)]
    labels: Vec<(String, String)>,
    #[arg(long)]
    unit: Option<UnitId>,
    #[arg(long = "map", value_name = "WORD=UNIT", value_parser = parse::parse_name_and_value)]
    meanings: Vec<(String, String)>,
}

impl Mapped {
    /// Adds these options to what was said before. A label without a heading is dropped.
    pub(crate) fn merge_over_earlier(&self, mut before: ColumnChoices) -> Result<ColumnChoices, Failure> {
        before.columns.extend(parse::collect_unique_pairs(self.columns.clone())?);
        before.labels.extend(parse::collect_unique_pairs(self.labels.clone())?);
        before.labels.retain(|_, heading| !heading.is_empty());
        before.meanings.extend(parse::collect_unique_pairs(self.meanings.clone())?);
        Ok(ColumnChoices { unit: self.unit.as_ref().map_or_else(|| before.unit.clone(), UnitId::to_string), ..before })
    }
}

/// Says which column was read as what, and how to name the words that mean nothing yet.
pub(crate) fn print_mapping(output: Output, layout: &Layout, unknown: &UnknownWords) {
    let read = layout.read.iter().map(|(field, heading)| format!("{field}={heading}"));
    output.warn(msg!("table-columns-read", columns = Joint::Comma.join(read)));
    if !layout.unread.is_empty() {
        output.warn(msg!("import-headings-unread", headings = Joint::Comma.join(&layout.unread)));
    }
    if layout.has_wide_lines {
        output.warn(msg!("table-lines-wide"));
    }
    warn_of_unknown_words(output, unknown);
}

pub(crate) fn warn_of_unknown_words(output: Output, unknown: &UnknownWords) {
    if let Some((word, choices)) = unknown.first_key_value() {
        let code = choices.first().map_or("", |(code, _)| code);
        let words = Joint::Comma.join(unknown.keys().take(20));
        output.warn(msg!("hint-import-meanings", word, code, words));
    }
}
