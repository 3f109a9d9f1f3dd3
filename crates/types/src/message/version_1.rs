//! The wording of rules version 1, whose records hold English sentences. Nothing here may change, because some
//! stored texts are still worded by it, and are compared with those that earlier releases stored.
//!
//! A line of `version_1.txt` is an id and a sentence between double quotes. `{name}` is an argument; a `*` behind the
//! name says that it can be a term or a phrase, and a `?` that it is quoted.

use std::{collections::BTreeMap, sync::LazyLock};

use super::{Joint, Message, Phrase};

/// A sentence, cut at its arguments.
pub struct SentenceTemplate {
    /// One more than there are arguments.
    pub around: Vec<String>,
    /// Each with its `*` or `?`.
    pub arguments: Vec<&'static str>,
}

/// Every sentence by its id.
pub static WORDINGS: LazyLock<BTreeMap<&str, SentenceTemplate>> =
    LazyLock::new(|| TABLE.lines().map(parse_template_line).collect());

const TABLE: &str = include_str!("version_1.txt");

fn parse_template_line(line: &'static str) -> (&'static str, SentenceTemplate) {
    let (id, sentence) = line.strip_suffix('"').and_then(|line| line.split_once(" \"")).expect("an id and a sentence");
    let pieces = || sentence.split(['{', '}']);
    let unescaped = |text: &str| text.replace("\\n", "\n").replace("\\(", "{").replace("\\)", "}");
    (
        id,
        SentenceTemplate {
            around: pieces().step_by(2).map(unescaped).collect(),
            arguments: pieces().skip(1).step_by(2).collect(),
        },
    )
}

/// The message as version 1 words it. A phrase that came later is written as its id and arguments.
#[must_use]
pub fn render_message(message: &Message) -> String {
    match message {
        Message::Phrase(phrase) => {
            render_known_phrase(phrase).unwrap_or_else(|| render_id_and_arguments(phrase, render_message))
        }
        Message::Text(text) | Message::Term(text) | Message::Prose(text) => text.to_string(),
        Message::Quoted(text) => format!("{text:?}"),
        Message::Number(number) => number.to_string(),
        Message::Time(time) => time.to_string(),
        Message::List(between, parts) => {
            parts.iter().map(render_message).collect::<Vec<_>>().join(list_separator(*between))
        }
    }
}

fn render_known_phrase(phrase: &Phrase) -> Option<String> {
    let SentenceTemplate { around, arguments } = WORDINGS.get(phrase.id.as_ref())?;
    let mut sentence = around[0].clone();
    for (argument, after) in arguments.iter().zip(&around[1..]) {
        let (_, value) = phrase.arguments.iter().find(|(name, _)| name == argument.trim_end_matches(['*', '?']))?;
        sentence = sentence + &render_message(value) + after;
    }
    Some(sentence)
}

pub(super) fn render_id_and_arguments(phrase: &Phrase, text: impl Fn(&Message) -> String) -> String {
    let arguments: Vec<_> = phrase.arguments.iter().map(|(name, value)| format!("{name}: {}", text(value))).collect();
    if arguments.is_empty() { phrase.id.to_string() } else { format!("{} ({})", phrase.id, arguments.join(", ")) }
}

/// What stands between the parts of a list.
#[must_use]
pub const fn list_separator(joint: Joint) -> &'static str {
    match joint {
        Joint::Nothing => "",
        Joint::Space => " ",
        Joint::Comma => ", ",
        Joint::Semicolon => "; ",
        Joint::Colon => ": ",
        Joint::And => " and ",
        Joint::Or => " or ",
        Joint::Line => "\n",
    }
}

impl Message {
    /// The wording of version 1, for stored text whose form is part of a format.
    #[must_use]
    pub fn render_frozen_wording(&self) -> String {
        render_message(self)
    }
}
