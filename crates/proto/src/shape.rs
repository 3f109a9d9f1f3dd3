//! The fields of each message and the values of each enumeration, and a walk through encoded messages by them.
//!
//! The decoder drops a field that it does not know without a word, so the [handshake](crate::handshake) looks at the bytes.
//! These tables are static, because every request is checked by them.

use prost::encoding::{self, DecodeContext, WireType};

include!(concat!(env!("OUT_DIR"), "/shapes.rs"));

/// Stands for a value of a later release.
const UNKNOWN: &str = "unknown";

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
pub(crate) struct Found<'a> {
    pub(crate) within: &'static Shape,
    pub(crate) number: u32,
    /// None if this program does not know it.
    pub(crate) field: Option<&'static Field>,
    /// What follows the key and the length.
    contents: &'a [u8],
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
    pub(crate) fn has_value(&self, value: i32) -> bool {
        self.values.iter().any(|(known, _)| *known == value)
    }

    /// The value as JSON and the catalogues name it. Empty if it is unspecified.
    #[must_use]
    pub fn value_name_or_unknown(&self, value: i32) -> &'static str {
        self.values.iter().find(|(known, _)| *known == value).map_or(UNKNOWN, |(_, word)| *word)
    }
}

impl Found<'_> {
    /// Its enumeration and value, if it is of one.
    pub(crate) fn enum_value(&self) -> Option<(&'static Enumeration, i32)> {
        let Holds::Enumeration(enumeration) = self.field?.holds else { return None };
        let number = encoding::decode_varint(&mut &*self.contents).ok()?;
        Some((enumeration, i32::try_from(number.cast_signed()).unwrap_or(i32::MIN)))
    }

    fn nested_message_shape(&self) -> Option<&'static Shape> {
        match self.field?.holds {
            Holds::Message(shape) => Some(shape),
            Holds::Plain | Holds::Enumeration(_) => None,
        }
    }
}

/// Shows every field of a message and of the messages within it. The message must have been decoded by this
/// program, which bounds its depth.
pub(crate) fn visit_nested_fields(shape: &'static Shape, message: &[u8], visit: &mut dyn FnMut(&Found<'_>)) {
    for found in iter_encoded_fields(shape, message) {
        visit(&found);
        if let Some(inner) = found.nested_message_shape() {
            visit_nested_fields(inner, found.contents, visit);
        }
    }
}

fn iter_encoded_fields<'a>(within: &'static Shape, mut rest: &'a [u8]) -> impl Iterator<Item = Found<'a>> {
    std::iter::from_fn(move || {
        let (number, wire_type) = encoding::decode_key(&mut rest).ok()?;
        let mut contents = rest;
        encoding::skip_field(wire_type, number, &mut rest, DecodeContext::default()).ok()?;
        if wire_type == WireType::LengthDelimited {
            encoding::decode_varint(&mut contents).ok()?;
        }
        let field = within.fields.iter().find(|field| field.number == number);
        Some(Found { within, number, field, contents: &contents[..contents.len() - rest.len()] })
    })
}
