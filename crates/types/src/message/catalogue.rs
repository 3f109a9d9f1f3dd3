//! Turns messages into sentences with a Fluent catalogue. English is here, because logs and errors need it everywhere.

use std::{
    borrow::Cow,
    cell::Cell,
    collections::{BTreeSet, HashMap},
    iter,
    sync::{LazyLock, OnceLock},
};

use fluent_bundle::{FluentArgs, FluentResource, FluentValue, concurrent::FluentBundle};
use fluent_syntax::ast::{self, Expression, InlineExpression, PatternElement};

use super::{Joint, Message, Phrase, version_1};
use crate::{Role, UnixMillis};

/// `locales/en.ftl`.
pub static ENGLISH: LazyLock<Catalogue> = LazyLock::new(|| Catalogue::new("en", &[&read_locale_file("en.ftl")]));

static EMBEDDED: OnceLock<&[(&str, &str)]> = OnceLock::new();

/// Hands over the files of `locales/` by name, before the first message is rendered. Only the binary embeds them, so
/// an edited sentence rebuilds no library.
pub fn register_embedded_catalogues(files: &'static [(&str, &str)]) {
    EMBEDDED.get_or_init(|| files);
}

/// A file of `locales/`. Tests and tools embed none, and read it from the checkout.
pub fn read_locale_file(name: &str) -> Cow<'static, str> {
    match EMBEDDED.get() {
        Some(files) => files.iter().find(|(known, _)| *known == name).expect("every catalogue is embedded").1.into(),
        None => std::fs::read_to_string(format!("{}/../../locales/{name}", env!("CARGO_MANIFEST_DIR")))
            .expect("the checkout has the catalogue")
            .into(),
    }
}

/// Fluent holds numbers as `f64`, which is exact up to this.
const EXACT_MAX: u64 = 1 << 53;

/// The sentences of one language. A command says a few of thousands, so each entry is parsed when it is first needed.
/// An entry therefore cannot refer to another.
pub struct Catalogue {
    /// Holds no entries, only the rules of the language.
    formatter: FluentBundle<FluentResource>,
    entries: HashMap<Box<str>, Entry>,
    marks: Marks,
}

struct Entry {
    source: Box<str>,
    parsed: OnceLock<Box<FluentResource>>,
}

/// Which of the parts `<cli>…</cli>` and `<web>…</web>` a catalogue has.
#[derive(Clone, Copy)]
struct Marks {
    shown: &'static str,
    hidden: &'static str,
}

const FOR_CLI: Marks = Marks { shown: "cli", hidden: "web" };
const FOR_WEB: Marks = Marks { shown: "web", hidden: "cli" };

impl Catalogue {
    /// Reads Fluent sources for terminals, logs and JSON: with the parts `<cli>…</cli>`, and without `<web>…</web>`.
    ///
    /// # Panics
    /// If a source defines an id again.
    #[must_use]
    pub fn new(language: &str, sources: &[&str]) -> Self {
        Self::from_fluent_sources(language, sources, FOR_CLI)
    }

    /// Like [`Self::new`], for the console: with the parts `<web>…</web>`, and without `<cli>…</cli>`.
    #[must_use]
    pub fn for_web_console(language: &str, sources: &[&str]) -> Self {
        Self::from_fluent_sources(language, sources, FOR_WEB)
    }

    fn from_fluent_sources(language: &str, sources: &[&str], marks: Marks) -> Self {
        let mut formatter = FluentBundle::new_concurrent(vec![language.parse().expect("a language tag")]);
        // Terminals print the isolation marks as boxes, and both languages run left to right.
        formatter.set_use_isolating(false);
        let sources: Vec<_> = sources.iter().flat_map(|source| split_into_entries(source)).collect();
        let mut entries = HashMap::with_capacity(sources.len());
        for source in sources {
            let (id, _) = source.split_once('=').expect("an entry begins with its id");
            let entry = Entry { source: source.into(), parsed: OnceLock::new() };
            assert!(entries.insert(id.trim_ascii_end().into(), entry).is_none(), "a catalogue has {id} twice");
        }
        Self { formatter, entries, marks }
    }

    fn message(&self, id: &str) -> Option<&ast::Message<&str>> {
        let entry = self.entries.get(id)?;
        let parsed = entry.parsed.get_or_init(|| Box::new(parse_with_marks(&entry.source, self.marks)));
        let Some(ast::Entry::Message(message)) = parsed.get_entry(0) else { return None };
        Some(message)
    }

    /// The text of an entry without arguments, or of one of its attributes.
    #[must_use]
    pub fn entry_text(&self, id: &str, attribute: Option<&str>) -> Option<Cow<'_, str>> {
        let message = self.message(id)?;
        let pattern = match attribute {
            Some(name) => &message.attributes.iter().find(|attribute| attribute.id.name == name)?.value,
            None => message.value.as_ref()?,
        };
        Some(self.formatter.format_pattern(pattern, None, &mut Vec::new()))
    }

    /// Like [`Self::entry_text`], of a text on one line.
    #[must_use]
    pub fn text_if_single_line(&self, id: &str, attribute: Option<&str>) -> Option<&str> {
        match self.entry_text(id, attribute)? {
            Cow::Borrowed(text) => Some(text),
            Cow::Owned(_) => None,
        }
    }

    /// The names of the arguments that the sentence of an entry inserts.
    #[must_use]
    pub fn argument_names(&self, id: &str) -> Option<BTreeSet<&str>> {
        let elements = self.message(id)?.value.as_ref()?.elements.iter();
        let names = elements.filter_map(|element| match element {
            PatternElement::Placeable {
                expression: Expression::Inline(InlineExpression::VariableReference { id }),
            } => Some(id.name),
            PatternElement::Placeable { .. } | PatternElement::TextElement { .. } => None,
        });
        Some(names.collect())
    }

    /// None if the id is unknown, or if the sentence needs an argument that the phrase lacks.
    fn render_phrase(&self, phrase: &Phrase, text_of: impl Fn(&Message) -> String) -> Option<String> {
        let pattern = self.message(&phrase.id)?.value.as_ref()?;
        let value = |argument: &Message| match argument {
            Message::Number(number) if number.unsigned_abs() < EXACT_MAX => FluentValue::from(*number),
            other => text_of(other).into(),
        };
        let arguments: FluentArgs<'_> = phrase.arguments.iter().map(|(name, it)| (name.as_ref(), value(it))).collect();
        let mut errors = Vec::new();
        let sentence = self.formatter.format_pattern(pattern, Some(&arguments), &mut errors).into_owned();
        errors.is_empty().then_some(sentence)
    }
}

/// In Fluent, only the first line of a message begins with a letter.
fn split_into_entries(source: &str) -> Vec<&str> {
    let lines = iter::once(0).chain(source.match_indices('\n').map(|(at, _)| at + 1));
    let starts = lines.filter(|at| source.as_bytes().get(*at).is_some_and(u8::is_ascii_alphabetic));
    let bounds: Vec<_> = starts.chain([source.len()]).collect();
    bounds.array_windows().map(|&[start, end]| &source[start..end]).collect()
}

fn parse_with_marks(source: &str, marks: Marks) -> FluentResource {
    let resource = FluentResource::try_new(resolve_cli_and_web_marks(source, marks));
    resource.map_err(|(_, errors)| errors).expect("a catalogue is Fluent")
}

/// A source without its marks and without the `hidden` parts. Marks are resolved here and never in a rendered sentence,
/// where an argument could hold one.
fn resolve_cli_and_web_marks(source: &str, Marks { shown, hidden }: Marks) -> String {
    let source = source.replace(&format!("<{shown}>"), "").replace(&format!("</{shown}>"), "");
    let opening = format!("<{hidden}>");
    let closing = format!("</{hidden}>");
    let mut pieces = source.split(&opening);
    let first = pieces.next();
    let others = pieces.map(|piece| piece.split_once(&closing).expect("a catalogue closes each mark").1);
    // Fluent has no empty entries, but it has empty strings.
    first.into_iter().chain(others).collect::<Vec<_>>().join(r#"{ "" }"#)
}

/// How a language writes messages. The defaults are those of English.
pub trait Language {
    fn catalogue(&self) -> &Catalogue;

    fn term(&self, code: &str) -> String {
        code.to_owned()
    }

    fn quoted(&self, text: &str) -> String {
        format!("{text:?}")
    }

    fn time(&self, time: UnixMillis) -> String {
        time.to_string()
    }

    fn prose(&self, english: &str) -> String {
        english.to_owned()
    }

    fn joint(&self, joint: Joint) -> &str {
        version_1::list_separator(joint)
    }

    /// The text of an argument as it goes into a sentence.
    fn argument(&self, argument: &Message) -> String {
        self.render(argument)
    }

    /// A phrase that the catalogue does not know, such as one of a newer release, is shown as its id and arguments.
    fn render(&self, message: &Message) -> String {
        match message {
            Message::Phrase(phrase) => {
                let sentence = self.catalogue().render_phrase(phrase, |argument| self.argument(argument));
                sentence.unwrap_or_else(|| version_1::render_id_and_arguments(phrase, |argument| self.render(argument)))
            }
            Message::Text(text) => text.to_string(),
            Message::Quoted(text) => self.quoted(text),
            Message::Term(code) => self.term(code),
            Message::Number(number) => number.to_string(),
            Message::Time(time) => self.time(*time),
            Message::List(joint, parts) => {
                parts.iter().map(|part| self.render(part)).collect::<Vec<_>>().join(self.joint(*joint))
            }
            Message::Prose(english) => self.prose(english),
        }
    }
}

struct English;

thread_local!(static RENDERINGS: Cell<u64> = const { Cell::new(0) });

impl Language for English {
    fn catalogue(&self) -> &Catalogue {
        RENDERINGS.set(RENDERINGS.get() + 1);
        &ENGLISH
    }
}

/// How often this thread has read the English catalogue. A test shows by it that the rules never do.
#[must_use]
pub fn english_rendering_count() -> u64 {
    RENDERINGS.get()
}

impl Message {
    /// The message in today's English: for logs, JSON and callers that do not read ids. Never store it in a row.
    #[must_use]
    pub fn render_english(&self) -> String {
        English.render(self)
    }

    /// The roles that the message names: as arguments, or in the attribute `.roles` of its entries in `en.ftl`.
    #[must_use]
    pub fn mentioned_roles(&self) -> Vec<Role> {
        let names = self.self_and_nested_parts().into_iter().filter_map(|part| match part {
            Self::Term(code) => Some(&**code),
            Self::Phrase(phrase) => ENGLISH.text_if_single_line(&phrase.id, Some("roles")),
            _ => None,
        });
        let names: Vec<_> = names.flat_map(|names| names.split(' ')).collect();
        Role::ALL.into_iter().filter(|role| names.contains(&role.name())).collect()
    }

    /// Whether this program has a sentence for every phrase in the message.
    #[must_use]
    pub fn has_only_known_phrases(&self) -> bool {
        let is_known = |phrase: &Phrase| ENGLISH.render_phrase(phrase, |_| String::new()).is_some();
        self.self_and_nested_parts()
            .into_iter()
            .all(|part| if let Self::Phrase(phrase) = part { is_known(phrase) } else { true })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_entry_is_the_same_alone_as_in_its_whole_file() {
        for file in ["en.ftl", "zh.ftl", "console/en.ftl", "console/zh.ftl"] {
            let source = read_locale_file(file);
            for marks in [FOR_CLI, FOR_WEB] {
                let catalogue = Catalogue::from_fluent_sources("en", &[&source], marks);
                let whole = parse_with_marks(&source, marks);
                assert_eq!(catalogue.entries.len(), whole.entries().count(), "{file}");
                for entry in whole.entries() {
                    let ast::Entry::Message(message) = entry else { panic!("{file}: {entry:?} is no message") };
                    assert_eq!(catalogue.message(message.id.name), Some(message), "{file}");
                    let tree = format!("{message:?}");
                    assert!(!tree.contains("MessageReference"), "{file}: {} refers to another entry", message.id.name);
                }
            }
        }
    }
}
