//! The fields of each message and the values of each enumeration, and walks through encoded messages by them.
//!
//! The decoder drops a field that it does not know without a word, so the [handshake](crate::handshake) looks at the bytes.
//! These tables are static, because every request is checked by them.

use std::{
    collections::BTreeMap,
    sync::{PoisonError, RwLock},
};

use prost::encoding::{self, DecodeContext, WireType};

include!(concat!(env!("OUT_DIR"), "/shapes.rs"));

/// Stands for a value that neither this program nor a node has named.
const UNKNOWN: &str = "unknown";
const LEARNED_MAX: usize = 1000;
const WORD_BYTES_MAX: usize = 64;

/// The words for the values that nodes of later releases have sent. A number never changes its meaning, so one table serves
/// every client of this process.
static LEARNED: RwLock<BTreeMap<(&str, i32), &str>> = RwLock::new(BTreeMap::new());

/// A message type.
pub struct Shape {
    /// With its package.
    pub name: &'static str,
    pub fields: &'static [Field],
}

pub struct Field {
    pub number: u32,
    pub name: &'static str,
    pub holds: Holds,
}

#[derive(Clone, Copy)]
pub enum Holds {
    Plain,
    Message(&'static Shape),
    Enumeration(&'static Enumeration),
}

pub struct Enumeration {
    /// With its package.
    pub name: &'static str,
    /// Each with its word.
    pub values: &'static [(i32, &'static str)],
}

/// One field of an encoded message, or one entry of a list.
pub struct Found<'a> {
    pub within: &'static Shape,
    pub number: u32,
    /// None if this program does not know it.
    pub field: Option<&'static Field>,
    /// What follows the key and the length.
    pub contents: &'a [u8],
    encoded: &'a [u8],
}

/// What [`rewrite_message`] does with a field.
#[derive(Clone, Debug)]
pub enum Edit {
    Keep,
    Drop,
    /// Gives an enumeration this value.
    Set(i32),
    /// Gives a message these encoded contents.
    Replace(Vec<u8>),
}

impl Shape {
    #[must_use]
    pub fn all() -> &'static [Self] {
        &MESSAGES
    }
}

impl Enumeration {
    #[must_use]
    pub fn all() -> &'static [Self] {
        &ENUMERATIONS
    }

    #[must_use]
    pub fn by_name(name: &str) -> Option<&'static Self> {
        ENUMERATIONS.iter().find(|known| known.name == name)
    }

    /// Whether this program was built with the value.
    #[must_use]
    pub fn has_value(&self, value: i32) -> bool {
        self.values.iter().any(|(known, _)| *known == value)
    }

    /// The value as JSON and the catalogues name it, also one of a later release. Empty if it is unspecified.
    #[must_use]
    pub fn value_name_or_unknown(&self, value: i32) -> &'static str {
        self.known_name_of_value(value).unwrap_or(UNKNOWN)
    }

    #[must_use]
    pub fn known_name_of_value(&self, value: i32) -> Option<&'static str> {
        let built = self.values.iter().find(|(known, _)| *known == value).map(|(_, word)| *word);
        built.or_else(|| LEARNED.read().unwrap_or_else(PoisonError::into_inner).get(&(self.name, value)).copied())
    }

    /// Notes the word that a node has for a value.
    pub fn learn_name_of_value(&self, value: i32, word: &str) {
        let is_word = word.bytes().all(|byte| byte.is_ascii_alphanumeric() || byte == b'-');
        let mut learned = LEARNED.write().unwrap_or_else(PoisonError::into_inner);
        if is_word && (1..=WORD_BYTES_MAX).contains(&word.len()) && learned.len() < LEARNED_MAX {
            learned.entry((self.name, value)).or_insert_with(|| word.to_owned().leak());
        }
    }
}

impl Found<'_> {
    /// Its enumeration and value, if it is of one.
    #[must_use]
    pub fn enum_value(&self) -> Option<(&'static Enumeration, i32)> {
        let Holds::Enumeration(enumeration) = self.field?.holds else { return None };
        let number = encoding::decode_varint(&mut &*self.contents).ok()?;
        Some((enumeration, i32::try_from(number.cast_signed()).unwrap_or(i32::MIN)))
    }

    #[must_use]
    pub fn nested_message_shape(&self) -> Option<&'static Shape> {
        match self.field?.holds {
            Holds::Message(shape) => Some(shape),
            Holds::Plain | Holds::Enumeration(_) => None,
        }
    }
}

/// Shows every field of a message and of the messages within it. The message must have been decoded or encoded by this
/// program, which bounds its depth.
pub fn visit_nested_fields(shape: &'static Shape, message: &[u8], visit: &mut dyn FnMut(&Found<'_>)) {
    for found in iter_encoded_fields(shape, message) {
        visit(&found);
        if let Some(inner) = found.nested_message_shape() {
            visit_nested_fields(inner, found.contents, visit);
        }
    }
}

/// As [`visit_nested_fields`], and gives the message with these edits. What is within a dropped field is not shown.
pub fn rewrite_message(shape: &'static Shape, message: &[u8], edit: &mut dyn FnMut(&Found<'_>) -> Edit) -> Vec<u8> {
    let mut written = Vec::with_capacity(message.len());
    for found in iter_encoded_fields(shape, message) {
        match (edit(&found), found.nested_message_shape()) {
            (Edit::Drop, _) => {}
            (Edit::Set(value), _) => encoding::int32::encode(found.number, &value, &mut written),
            (Edit::Replace(contents), _) => encoding::bytes::encode(found.number, &contents, &mut written),
            (Edit::Keep, Some(inner)) => {
                encoding::bytes::encode(found.number, &rewrite_message(inner, found.contents, edit), &mut written);
            }
            (Edit::Keep, None) => written.extend_from_slice(found.encoded),
        }
    }
    written
}

fn iter_encoded_fields<'a>(within: &'static Shape, mut rest: &'a [u8]) -> impl Iterator<Item = Found<'a>> {
    std::iter::from_fn(move || {
        let start = rest;
        let (number, wire_type) = encoding::decode_key(&mut rest).ok()?;
        let mut contents = rest;
        encoding::skip_field(wire_type, number, &mut rest, DecodeContext::default()).ok()?;
        if wire_type == WireType::LengthDelimited {
            encoding::decode_varint(&mut contents).ok()?;
        }
        let field = within.fields.iter().find(|field| field.number == number);
        let before_rest = |bytes: &'a [u8]| &bytes[..bytes.len() - rest.len()];
        Some(Found { within, number, field, contents: before_rest(contents), encoded: before_rest(start) })
    })
}
