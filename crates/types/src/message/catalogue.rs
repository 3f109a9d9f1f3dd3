//! Turns messages into sentences with a Fluent catalogue. English is here, because logs and errors need it everywhere.

use std::{
    borrow::Cow,
    cell::Cell,
    collections::BTreeSet,
    sync::{LazyLock, OnceLock},
};

use fluent_bundle::{FluentArgs, FluentResource, FluentValue, concurrent::FluentBundle};
use fluent_syntax::ast::{Expression, InlineExpression, PatternElement};

use super::{Joint, Message, Phrase, version_1};
use crate::{Role, UnixMillis, unicode};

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

/// The sentences of one language.
pub struct Catalogue(FluentBundle<FluentResource>);

impl Catalogue {
    /// Reads Fluent sources for terminals, logs and JSON: with the parts `<cli>…</cli>`, and without `<web>…</web>`.
    ///
    /// # Panics
    /// If a source has a syntax error, or defines an id again.
    #[must_use]
    pub fn new(language: &str, sources: &[&str]) -> Self {
        Self::from_fluent_sources(
            language,
            sources.iter().map(|source| resolve_cli_and_web_marks(source, "cli", "web")),
        )
    }

    /// Like [`Self::new`], for the console: with the parts `<web>…</web>`, and without `<cli>…</cli>`.
    #[must_use]
    pub fn for_web_console(language: &str, sources: &[&str]) -> Self {
        Self::from_fluent_sources(
            language,
            sources.iter().map(|source| resolve_cli_and_web_marks(source, "web", "cli")),
        )
    }

    fn from_fluent_sources(language: &str, sources: impl Iterator<Item = String>) -> Self {
        let mut bundle = FluentBundle::new_concurrent(vec![language.parse().expect("a language tag")]);
        // Terminals print the isolation marks as boxes, and both languages run left to right.
        bundle.set_use_isolating(false);
        for source in sources {
            let resource = FluentResource::try_new(source).map_err(|(_, errors)| errors);
            bundle.add_resource(resource.expect("a catalogue is Fluent")).expect("a catalogue has each id once");
        }
        Self(bundle)
    }

    /// The text of an entry without arguments, or of one of its attributes.
    #[must_use]
    pub fn entry_text(&self, id: &str, attribute: Option<&str>) -> Option<Cow<'_, str>> {
        let entry = self.0.get_message(id)?;
        let pattern = attribute.map_or_else(|| entry.value(), |name| Some(entry.get_attribute(name)?.value()))?;
        Some(self.0.format_pattern(pattern, None, &mut Vec::new()))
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
        let elements = self.0.get_message(id)?.value()?.elements.iter();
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
        let pattern = self.0.get_message(&phrase.id)?.value()?;
        let value = |argument: &Message| match argument {
            Message::Number(number) if number.unsigned_abs() < EXACT_MAX => FluentValue::from(*number),
            other => text_of(other).into(),
        };
        let arguments: FluentArgs<'_> = phrase.arguments.iter().map(|(name, it)| (name.as_ref(), value(it))).collect();
        let mut errors = Vec::new();
        let sentence = self.0.format_pattern(pattern, Some(&arguments), &mut errors).into_owned();
        errors.is_empty().then_some(sentence)
    }
}

/// A source without its marks and without the `hidden` parts. Marks are resolved here and never in a rendered sentence,
/// where an argument could hold one.
fn resolve_cli_and_web_marks(source: &str, shown: &str, hidden: &str) -> String {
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
        unicode::quote(text)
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
