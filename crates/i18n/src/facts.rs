//! Maps of names to texts: the facts of a record, and labels and fields that people filled in. The wire gives these no
//! types, so a fact's name says how its text is read.

use std::collections::BTreeMap;

use strongroom_profile::words::Of;
use strongroom_proto::{message::Message as WireMessage, typed};

use crate::cell::Cell;
pub use crate::labelled_texts::LabelledTexts;
use crate::labelled_texts::Names;

/// The facts of a record, with the field `facts_typed` beside them.
pub fn record_facts_cell(facts: &BTreeMap<String, String>, messages: &BTreeMap<String, WireMessage>) -> Cell {
    labelled_texts_cell(Names::Ours("facts"), facts, messages)
}

/// The details of a task, or of an entry in the register of devices.
pub fn details_cell(details: &BTreeMap<String, String>, messages: &BTreeMap<String, WireMessage>) -> Cell {
    labelled_texts_cell(Names::Ours("details"), details, messages)
}

/// Labels or the fields of a form, whose names are codes of the agency.
pub fn labels_or_fields_cell(of: Of, values: &BTreeMap<String, String>) -> Cell {
    labelled_texts_cell(Names::Agency(of), values, &BTreeMap::new())
}

fn labelled_texts_cell(
    names: Names,
    texts: &BTreeMap<String, String>,
    messages: &BTreeMap<String, WireMessage>,
) -> Cell {
    let value = |(name, text): (&String, &String)| {
        (name.clone(), (text.clone(), messages.get(name).map(|message| typed::message_from_wire(text, Some(message)))))
    };
    Cell::Facts(Box::new(LabelledTexts {
        names,
        values: texts.iter().map(value).collect(),
        agency: Default::default(),
    }))
}
