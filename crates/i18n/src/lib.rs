//! Chinese and English for the command line and the console. Text is translated where it is shown: [`Lang::column_head`] for
//! heads, [`cell`] for values, [`Lang::render`] for messages. JSON, records, names and typed text stay as they are.

pub mod agency;
pub mod cell;
pub mod chinese;
pub mod csv;
pub mod facts;
pub mod figures;
pub mod hand_over;
pub mod json;
pub mod lists;
pub mod naming;
pub mod offices;
pub mod pages;
pub mod reasons;
pub mod signing;
pub mod staying;
pub mod table;
pub mod text_file;
pub mod traffic;
pub mod units;
pub mod upgrade;
pub mod version_1;
pub mod words;

mod catalogue;
mod labelled_texts;
mod terms;

use std::ffi::OsString;
use std::fmt::Display;

use strongroom_types::Message;
use strongroom_types::message::{Catalogue, ENGLISH};
use strongroom_types::text;

/// A language.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Lang {
    /// 中文.
    Zh,
    /// English.
    En,
}

impl Lang {
    /// The language of the environment (`LC_ALL`, then `LC_MESSAGES`, then `LANG`); English unless it is Chinese.
    pub fn from_environment(variable: impl Fn(&str) -> Option<String>) -> Self {
        let set = ["LC_ALL", "LC_MESSAGES", "LANG"].into_iter().filter_map(variable).find(|text| !text.is_empty());
        if set.is_some_and(|text| text.to_ascii_lowercase().starts_with("zh")) { Self::Zh } else { Self::En }
    }

    /// The language that a command line asks for, which has to be known before it is understood; else that of the environment.
    pub fn from_command_line(words: &[OsString], variable: impl Fn(&str) -> Option<String>) -> Self {
        let words: Vec<_> = words.iter().map(|word| word.to_string_lossy()).take_while(|word| word != "--").collect();
        let next = words.iter().skip(1).map(AsRef::as_ref).chain([""]);
        let named = words.iter().zip(next).filter_map(|(word, next)| match word.strip_prefix("--lang") {
            Some("") => Some(next),
            Some(value) => value.strip_prefix('='),
            None => None,
        });
        let asked = named
            .filter_map(|name| match name {
                "zh" => Some(Self::Zh),
                "en" => Some(Self::En),
                _ => None,
            })
            .last();
        asked.unwrap_or_else(|| Self::from_environment(variable))
    }

    pub fn catalogue(self) -> &'static Catalogue {
        match self {
            Self::En => &ENGLISH,
            Self::Zh => &catalogue::CHINESE,
        }
    }

    /// A message, a hint or an answer of the cluster in this language.
    pub fn render(self, message: &Message) -> String {
        match self {
            Self::En => message.render_english(),
            Self::Zh => chinese::render(message),
        }
    }

    /// The text of a record's fact. The wire gives it no type, so its name says how it is read.
    pub fn translate_fact(self, name: &str, english: &str) -> String {
        match self {
            Self::En => english.to_owned(),
            Self::Zh => chinese::translate_fact(name, english),
        }
    }

    /// A subject and a statement about it.
    pub fn join_with_colon(self, about: impl Display, said: impl Display) -> String {
        format!("{about}{}{said}", self.pick_english_or_chinese(": ", "："))
    }

    /// A remark in brackets, to follow a word.
    pub fn in_brackets(self, said: impl Display) -> String {
        match self {
            Self::En => format!(" ({said})"),
            Self::Zh => format!("（{said}）"),
        }
    }

    /// The text of this language, of data that has both. Our own sentences are messages.
    pub const fn pick_english_or_chinese<'a>(self, en: &'a str, zh: &'a str) -> &'a str {
        match self {
            Self::En => en,
            Self::Zh => zh,
        }
    }

    /// Like [`Self::pick_english_or_chinese`], of a sentence that is stored in both languages.
    pub fn pick_stored_sentence(self, en: &str, zh: &str) -> String {
        match self {
            Self::En => en.to_owned(),
            Self::Zh => chinese::localise_instants(zh),
        }
    }

    /// The name of a field of the part `of` as people read it: the word of the glossary, where it has one.
    pub fn field_label(self, of: &str, field: &str) -> String {
        let head = |name: &str| words::find_column_head(self, name);
        let known =
            || head(&format!("{of}_{field}")).or_else(|| head(field)).or_else(|| words::chinese_detail_name(field));
        (self == Self::Zh).then(known).flatten().map_or_else(|| field.replace('_', " "), str::to_owned)
    }

    /// The head of a column or a fact: the entry `head-NAME` of the catalogue, or the name with spaces.
    pub fn column_head(self, name: &str) -> String {
        let known = words::find_column_head(self, name).or_else(|| words::find_column_head(Self::En, name));
        known.map_or_else(|| name.replace('_', " "), str::to_owned)
    }
}

/// Whether a character is not seen itself, and can hide text or turn it round.
pub fn is_hidden_character(letter: char) -> bool {
    let is_mark = text::is_invisible(letter) && !text::is_shaping_character(letter);
    is_mark || (letter.is_control() && !letter.is_ascii_whitespace())
}

/// A text for a terminal. Characters that could steer it, hide text or turn it round are written out, as `\u{1b}`. Lines stay.
pub fn escape_for_terminal(text: &str) -> String {
    let mut shown = String::with_capacity(text.len());
    for letter in text.chars() {
        if is_hidden_character(letter) || matches!(letter, '\r' | '\u{c}') {
            shown.extend(letter.escape_default());
        } else {
            shown.push(letter);
        }
    }
    shown
}

/// The same on one line, so that no part of it can pass for a line of ours.
pub fn escape_to_one_line(text: &str) -> String {
    escape_for_terminal(text).replace('\n', "\\n").replace('\t', " ")
}
