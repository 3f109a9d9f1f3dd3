//! Messages on the wire. Each travels twice: as English for callers that know no ids, and in a field `…_typed`.

use std::collections::BTreeMap;

use strongroom_types::{Joint, Message, UnixMillis};

use crate::message::{self as wire, message::Kind};

impl From<&Message> for wire::Message {
    fn from(message: &Message) -> Self {
        let kind = match message {
            Message::Phrase(phrase) => Kind::Phrase(wire::Phrase {
                id: phrase.id.to_string(),
                arguments: phrase.arguments.iter().map(|(name, value)| (name.to_string(), value.into())).collect(),
            }),
            Message::Text(text) => Kind::Text(text.to_string()),
            Message::Quoted(text) => Kind::Quoted(text.to_string()),
            Message::Term(code) => Kind::Term(code.to_string()),
            Message::Number(number) => Kind::Number(*number),
            Message::Time(time) => Kind::TimeUnixMs(time.0),
            Message::List(joint, parts) => Kind::List(wire::List { joint: joint.name().to_owned(), parts: all(parts) }),
            Message::Prose(english) => Kind::Prose(english.to_string()),
        };
        Self { kind: Some(kind) }
    }
}

/// The value of a `…_typed` field. An empty message has none.
#[must_use]
pub fn one(message: &Message) -> Option<wire::Message> {
    (!message.is_empty()).then(|| message.into())
}

/// The value of a repeated `…_typed` field.
#[must_use]
pub fn all(messages: &[Message]) -> Vec<wire::Message> {
    messages.iter().map(Into::into).collect()
}

/// The value of the repeated field before it.
#[must_use]
pub fn english(messages: &[Message]) -> Vec<String> {
    messages.iter().map(Message::english).collect()
}

/// The message of a pair of fields. It is the English if the node is older and sends nothing else, or newer and names
/// an id that this program lacks.
#[must_use]
pub fn read(english: &str, typed: Option<&wire::Message>) -> Message {
    let known = typed.and_then(decoded).filter(|message| message.is_bounded() && message.is_known());
    known.unwrap_or_else(|| if english.is_empty() { Message::none() } else { Message::prose(english) })
}

/// Like [`read`], of repeated fields.
#[must_use]
pub fn read_all(english: &[String], typed: &[wire::Message]) -> Vec<Message> {
    english.iter().enumerate().map(|(index, english)| read(english, typed.get(index))).collect()
}

/// The fact `name` of a record, if it is a message.
#[must_use]
pub fn fact(name: &str, english: &str, typed: &BTreeMap<String, wire::Message>) -> Option<Message> {
    (name == "message" || typed.contains_key(name)).then(|| read(english, typed.get(name)))
}

/// prost has limited the depth.
fn decoded(message: &wire::Message) -> Option<Message> {
    Some(match message.kind.as_ref()? {
        Kind::Phrase(wire::Phrase { id, arguments }) => {
            let arguments = arguments.iter().map(|(name, value)| Some((name.clone().into(), decoded(value)?)));
            Message::phrase(id.clone(), arguments.collect::<Option<_>>()?)
        }
        Kind::Text(text) => Message::text(text),
        Kind::Quoted(text) => Message::quoted(text),
        Kind::Term(code) => Message::term(code),
        Kind::Number(number) => Message::Number(*number),
        Kind::TimeUnixMs(ms) => Message::Time(UnixMillis(*ms)),
        Kind::List(wire::List { joint, parts }) => {
            Message::List(Joint::from_name(joint)?, parts.iter().map(decoded).collect::<Option<_>>()?)
        }
        Kind::Prose(english) => Message::prose(english),
    })
}

#[cfg(test)]
mod tests {
    use strongroom_types::msg;

    use super::*;

    #[test]
    fn a_message_survives_the_wire_and_an_unknown_one_is_read_as_its_english() {
        let values = [Message::quoted("a"), Message::term("legal"), Message::Time(UnixMillis(7)), Message::prose("b")];
        let message = Joint::Or.of(values.into_iter().chain([msg!("list-rest", count = 3), Message::text("c")]));
        assert_eq!(read("ignored", one(&message).as_ref()), message);
        for newer in [Message::phrase("of-a-later-release", Vec::new()), Message::phrase("list-rest", Vec::new())] {
            let nested = msg!("as-given", message = newer);
            assert_eq!(read("what the node says", one(&nested).as_ref()), Message::prose("what the node says"));
        }
        assert_eq!((read("old", None), read("", None)), (Message::prose("old"), Message::none()));
    }
}
