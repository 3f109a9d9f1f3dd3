//! What the cells of a row mean as texts, cases and people. Each problem names its column.

use std::collections::BTreeMap;

use strongroom_types::case_number::{self, SEPARATORS};
use strongroom_types::{Joint, Message, msg, text};

use super::placeholders::{means_no_case, means_nothing};
use super::{Headings, numbers};
use crate::sheet::{Cell, Row};

pub(crate) struct Values<'a> {
    pub(super) headings: &'a Headings,
    pub(super) row: Row,
}

impl Values<'_> {
    /// Empty where the column or the cell is missing, or only says that there is nothing.
    pub(crate) fn text_or_empty(&self, field: &str) -> Result<&str, Message> {
        self.raw_text(field).map(|text| if means_nothing(text) { "" } else { text })
    }

    /// As it stands, also where that is 无.
    pub(crate) fn required_text(&self, field: &str) -> Result<&str, Message> {
        match self.raw_text(field)? {
            "" => Err(msg!("import-cell-empty", heading = self.heading(field))),
            text => Ok(text),
        }
    }

    /// The target of the cell's hyperlink, as it is written.
    pub(crate) fn link_target(&self, field: &str) -> Option<&str> {
        self.row.links.get(&self.headings.fields.get(field)?.0).map(String::as_str)
    }

    pub(crate) fn parse_case_number(&self, field: &str) -> Result<Option<String>, Message> {
        let number = self.refuse_number_as_amount(field, self.text_without_export_guard(field)?)?;
        if means_no_case(number) {
            return Ok(None);
        }
        if number.contains(SEPARATORS) {
            return Err(self.problem_in_column(field, msg!("takeover-cases-several")));
        }
        numbers::validate_case_id(number).map(Some).map_err(|problem| self.problem_in_column(field, problem))
    }

    /// Names, each with its card or an empty text. A card stands in its own column, or in brackets after the name.
    pub(crate) fn parse_officers(&self, names: &str, cards: &str) -> Result<Vec<(String, String)>, Message> {
        let mut named = split_on_separators(self.required_text(names)?);
        let mut listed = split_on_separators(self.text_without_export_guard(cards)?);
        listed.iter().try_for_each(|card| self.refuse_number_as_amount(cards, card).map(drop))?;
        // A space also pads a name of two characters, so it parts names only where the cards bear that out.
        if let ([all], [_, ..]) = (&named[..], &listed[..]) {
            let words: Vec<_> = all.split_whitespace().collect();
            let numbers: Vec<_> = listed.iter().flat_map(|cards| cards.split_whitespace()).collect();
            if words.len() == numbers.len() && words.iter().all(|word| !word.is_ascii() && word.chars().count() > 1) {
                (named, listed) = (words, numbers);
            }
        }
        if !listed.is_empty() && listed.len() != named.len() {
            return Err(self.problem_in_column(cards, msg!("matter-cards-do-not-pair")));
        }
        listed.resize(named.len(), "");
        let officer = |(name, card): (&str, &str)| {
            let bracketed = name.strip_suffix([')', '）']).and_then(|rest| rest.split_once(['(', '（']));
            // 王伟(2) and 王伟（二中队） are names.
            match bracketed.filter(|(_, own)| own.chars().filter(|letter| letter.is_numeric()).count() > 2) {
                Some((name, own)) if card.is_empty() || text::are_lookalikes(own, card) => {
                    (name.trim().to_owned(), own.to_owned())
                }
                _ => (name.to_owned(), card.to_owned()),
            }
        };
        Ok(named.into_iter().zip(listed).map(officer).collect())
    }

    pub(crate) fn labels(&self) -> Result<BTreeMap<String, String>, Message> {
        let mut labels = BTreeMap::new();
        for (name, (column, heading)) in &self.headings.labels {
            let text = match self.row.cells.get(column) {
                None => continue,
                Some(Cell::Time(text)) => text.trim_end_matches(".000").trim_end_matches(" 00:00:00"),
                Some(Cell::Worded(number)) => number.as_str(),
                Some(cell) => cell.typed_text(heading)?,
            };
            labels.insert(name.clone(), text.to_owned());
        }
        Ok(labels)
    }

    /// Names the column of a problem.
    pub(crate) fn problem_in_column(&self, field: &str, problem: Message) -> Message {
        Joint::Colon.join([Message::text(self.heading(field)), problem])
    }

    pub(super) fn heading<'a>(&'a self, field: &'a str) -> &'a str {
        self.headings.fields.get(field).map_or(field, |(_, heading)| heading)
    }

    pub(super) fn cell(&self, field: &str) -> Option<&Cell> {
        self.row.cells.get(&self.headings.fields.get(field)?.0)
    }

    pub(super) fn text_without_export_guard(&self, field: &str) -> Result<&str, Message> {
        self.text_or_empty(field).map(numbers::strip_export_guard)
    }

    /// Refuses a name that a program has printed as an amount: `17.0` may have been `0017`, and `1,001` would be a second `1001`.
    pub(crate) fn refuse_number_as_amount<'a>(&self, field: &str, number: &'a str) -> Result<&'a str, Message> {
        if case_number::is_formatted_as_amount(number) {
            return Err(msg!("import-cell-rounded", heading = self.heading(field), number));
        }
        Ok(number)
    }

    fn raw_text(&self, field: &str) -> Result<&str, Message> {
        self.cell(field).map_or(Ok(""), |cell| cell.typed_text(self.heading(field)))
    }
}

fn split_on_separators(text: &str) -> Vec<&str> {
    let parts = text.split(|letter| letter == '/' || SEPARATORS.contains(&letter));
    parts.map(str::trim).filter(|part| !part.is_empty()).collect()
}
