//! Text for people, as data: an id with typed arguments. It becomes a sentence only where it is shown.
//!
//! The sentences are in `locales/`, one catalogue for each language. A [`Message`] has no `Display`, so that `format!`
//! cannot turn it into English before the reader's language is known, or put its wording into a record.

mod catalogue;
mod convert;
mod stored;
#[cfg(test)]
mod tests;
pub mod version_1;

use std::{borrow::Cow, error::Error, fmt};

pub use catalogue::{
    Catalogue, ENGLISH, Language, english_rendering_count, read_locale_file, register_embedded_catalogues,
};
pub use convert::{MessageError, ToMessage, specialise};
pub use stored::{DEPTH_MAX, REPEATS_MAX};

use crate::{UnixMillis, named};

/// What a removal stores behind the place of a sender's copy, from rules version 6 on.
pub const OR_UPLOADED_FILE: &str = ", or the file that was uploaded";

/// What a removal stores as the place of a sender's copy of an item that no device recorded, from rules version 7 on.
pub const FILE_WITHOUT_DEVICE: &str = "the file that was uploaded or made without a device";

/// A message with its arguments: `msg!("request-not-approved", request = row.id)`. A variable that is called like its
/// argument needs no `=`.
///
/// A value that implements [`ToMessage`] keeps its type. Any other error becomes [`Message::Prose`], and whatever else
/// has `Display` becomes [`Message::Text`].
#[macro_export]
macro_rules! msg {
    ($id:literal $(, $name:ident $(= $value:expr)?)* $(,)?) => {
        $crate::Message::phrase($id, vec![$((stringify!($name).into(), $crate::argument!($name $(, $value)?))),*])
    };
}

/// A sentence, a part of one, or a value in one.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Message {
    /// An entry of the catalogues.
    Phrase(Box<Phrase>),
    /// A name, an id, or what a person typed. It is never translated.
    Text(Box<str>),
    /// The same, shown in quotation marks and with control characters escaped.
    Quoted(Box<str>),
    /// A code that has a word in the glossary or in the agency's profile: a role, a state, an act.
    Term(Box<str>),
    Number(i64),
    Time(UnixMillis),
    List(Joint, Box<[Message]>),
    /// Finished English from elsewhere: a library's error, or what a node or a record of rules version 1 says.
    Prose(Box<str>),
}

/// An id and its arguments.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Phrase {
    pub id: Cow<'static, str>,
    /// In the order of their names.
    pub arguments: Vec<(Cow<'static, str>, Message)>,
}

named! {
    /// The separator between the parts of a list.
    pub enum Joint {
        0 Nothing = "nothing",
        1 Space = "space",
        2 Comma = "comma",
        3 Semicolon = "semicolon",
        4 Colon = "colon",
        5 And = "and",
        6 Or = "or",
        7 Line = "line",
    }
}

impl Joint {
    /// A list of these parts.
    pub fn join(self, parts: impl IntoIterator<Item = impl ToMessage>) -> Message {
        Message::List(self, parts.into_iter().map(|part| part.to_message()).collect())
    }

    /// A list of these codes.
    pub fn join_terms(self, codes: impl IntoIterator<Item = impl fmt::Display>) -> Message {
        Message::List(self, codes.into_iter().map(|code| Message::Term(code.to_string().into())).collect())
    }
}

impl Default for Message {
    fn default() -> Self {
        Self::none()
    }
}

impl Message {
    /// Nothing to say, as for a refusal without a remedy.
    #[must_use]
    pub fn none() -> Self {
        Self::Text("".into())
    }

    /// The entry `id` of the catalogues. Code uses [`msg!`], where tests can check the id and the arguments.
    #[must_use]
    pub fn phrase(id: impl Into<Cow<'static, str>>, mut arguments: Vec<(Cow<'static, str>, Self)>) -> Self {
        arguments.sort_by(|(one, _), (other, _)| one.cmp(other));
        Self::Phrase(Box::new(Phrase { id: id.into(), arguments }))
    }

    pub fn text(text: impl fmt::Display) -> Self {
        Self::Text(text.to_string().into())
    }

    pub fn quoted(text: impl AsRef<str>) -> Self {
        Self::Quoted(text.as_ref().into())
    }

    pub fn term(code: impl fmt::Display) -> Self {
        Self::Term(code.to_string().into())
    }

    pub fn english_prose(english: impl fmt::Display) -> Self {
        Self::Prose(english.to_string().into())
    }

    /// Any error with its causes. Prefer [`ToMessage::with_causes`] where the type is known, because only that finds
    /// the ids of our own errors.
    pub fn from_error(error: &(dyn Error + 'static)) -> Self {
        let links = std::iter::successors(Some(error), |error| (*error).source());
        links.map(convert::single_error_to_message).reduce(Self::with_cause).unwrap_or_default()
    }

    /// This, then its cause. Parts of the cause that this names already are left out.
    #[must_use]
    pub fn with_cause(self, cause: Self) -> Self {
        match cause {
            Self::List(Joint::Colon, links) => links.into_iter().fold(self, Self::with_cause),
            cause if version_1::render_message(&self).contains(&version_1::render_message(&cause)) => self,
            cause => match self {
                Self::List(Joint::Colon, links) => Self::List(Joint::Colon, links.into_iter().chain([cause]).collect()),
                first => Self::List(Joint::Colon, [first, cause].into()),
            },
        }
    }

    /// Whether it is shown as nothing at all.
    #[must_use]
    pub fn is_empty(&self) -> bool {
        match self {
            Self::Text(text) | Self::Term(text) | Self::Prose(text) => text.is_empty(),
            Self::List(_, parts) => parts.len() < 2 && parts.iter().all(Self::is_empty),
            Self::Phrase(_) | Self::Quoted(_) | Self::Number(_) | Self::Time(_) => false,
        }
    }

    /// The id, if this is an entry of the catalogues.
    #[must_use]
    pub fn id(&self) -> Option<&str> {
        if let Self::Phrase(phrase) = self { Some(&phrase.id) } else { None }
    }

    /// This and everything in it, the outermost first.
    #[must_use]
    pub fn self_and_nested_parts(&self) -> Vec<&Self> {
        let inner: Vec<_> = match self {
            Self::Phrase(phrase) => phrase.arguments.iter().map(|(_, value)| value).collect(),
            Self::List(_, parts) => parts.iter().collect(),
            Self::Text(_) | Self::Quoted(_) | Self::Term(_) | Self::Number(_) | Self::Time(_) | Self::Prose(_) => {
                Vec::new()
            }
        };
        [self].into_iter().chain(inner.into_iter().flat_map(Self::self_and_nested_parts)).collect()
    }

    /// The same, with each part replaced by what `change` makes of it, the innermost first.
    #[must_use]
    pub fn map_nested_parts(self, change: &impl Fn(Self) -> Self) -> Self {
        change(match self {
            Self::Phrase(phrase) => {
                let arguments =
                    phrase.arguments.into_iter().map(|(name, value)| (name, value.map_nested_parts(change)));
                Self::phrase(phrase.id, arguments.collect())
            }
            Self::List(joint, parts) => {
                Self::List(joint, parts.into_iter().map(|part| part.map_nested_parts(change)).collect())
            }
            value => value,
        })
    }

    /// The same, with at most `max` characters of each text and `max / 8` parts of each list. A mark shows each cut.
    #[must_use]
    pub fn shortened(self, max: usize) -> Self {
        let cut = |text: Box<str>| match text.char_indices().nth(max) {
            Some((end, _)) => format!("{}…", &text[..end]).into(),
            None => text,
        };
        let parts_max = (max / 8).max(3);
        self.map_nested_parts(&|part| match part {
            Self::Text(text) => Self::Text(cut(text)),
            Self::Quoted(text) => Self::Quoted(cut(text)),
            Self::Term(text) => Self::Term(cut(text)),
            Self::Prose(text) => Self::Prose(cut(text)),
            Self::List(joint, parts) if parts.len() > parts_max + 1 => {
                let rest = msg!("list-rest", count = parts.len() - parts_max);
                Self::List(joint, parts.into_iter().take(parts_max).chain([rest]).collect())
            }
            other => other,
        })
    }

    /// The message as an error, for `anyhow` and `clap`.
    #[must_use]
    pub const fn into_error(self) -> MessageError {
        MessageError(self)
    }
}
