//! The Chinese words for heads and codes, from `locales/zh-words.ftl`. English shows heads and codes as they are.

use std::collections::BTreeMap;
use std::sync::LazyLock;

use fluent_syntax::ast::{Entry, Pattern, PatternElement};

/// The whole file.
pub static WORDS: LazyLock<Words> = LazyLock::new(|| Words::read(include_str!("../../../locales/zh-words.ftl")));

/// Words by the heads, names or codes that they stand for.
pub type Table = BTreeMap<String, &'static str>;

/// The entries, by the kind that their ids begin with.
#[derive(Default)]
pub struct Words {
    /// Heads of tables, and names of facts.
    pub heads: Table,
    /// Names in `name=value`.
    pub pairs: Table,
    /// What the reasons of refusals mean.
    pub reasons: Table,
    /// In the order of the file.
    pub sections: Vec<Section>,
}

/// The words under some heads.
pub struct Section {
    /// A head may name its table, as `volume.state` does.
    pub heads: Vec<&'static str>,
    pub words: Table,
}

impl Words {
    /// The words that a code has under any head, in the order of the file.
    pub fn of(&self, code: &str) -> impl Iterator<Item = &'static str> {
        self.sections.iter().filter_map(move |section| section.words.get(code).copied())
    }

    fn read(source: &'static str) -> Self {
        let entries = fluent_syntax::parser::parse(source).map_err(|(_, errors)| errors).expect("the words are Fluent");
        let mut all = Self::default();
        for entry in entries.body {
            let Entry::Message(entry) = entry else { continue };
            let value = text(&entry.value.expect("an entry has a value"));
            match entry.id.name.split_once('-') {
                Some(("head", name)) => insert(&mut all.heads, name, value),
                Some(("pair", name)) => insert(&mut all.pairs, name, value),
                Some(("reason", name)) => insert(&mut all.reasons, name, value),
                Some(("values", _)) => {
                    let mut words = Table::new();
                    entry.attributes.iter().for_each(|code| insert(&mut words, code.id.name, text(&code.value)));
                    all.sections.push(Section { heads: value.split(", ").collect(), words });
                }
                _ => panic!("{} is of no kind of words", entry.id.name),
            }
        }
        all
    }
}

impl Section {
    /// Whether messages stand there too.
    pub(crate) fn has_messages(&self) -> bool {
        self.heads.contains(&"…")
    }
}

fn insert(table: &mut Table, identifier: &str, word: &'static str) {
    assert!(table.insert(code(identifier), word).is_none(), "{identifier} has two words");
}

fn text(pattern: &Pattern<&'static str>) -> &'static str {
    let [PatternElement::TextElement { value }] = pattern.elements[..] else { panic!("{pattern:?} is no plain word") };
    value
}

/// The code that an identifier spells. Fluent allows only letters, digits, `-` and `_` there.
fn code(identifier: &str) -> String {
    let spelled = identifier.replace("__", " ").replace("--", ".");
    let mut parts = spelled.split("xx");
    let first = parts.next().unwrap_or_default().to_owned();
    parts.fold(first, |code, part| {
        let byte = part.get(..2).and_then(|digits| u8::from_str_radix(digits, 16).ok());
        format!("{code}{}{}", char::from(byte.expect("two hex digits follow xx")), &part[2..])
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_identifier_spells_its_code() {
        for (identifier, expected) in [
            ("kept__until", "kept until"),
            ("copy-out--begin", "copy-out.begin"),
            ("LATE_INGEST", "LATE_INGEST"),
            ("xx28keysxx29", "(keys)"),
        ] {
            assert_eq!(code(identifier), expected);
        }
    }
}
