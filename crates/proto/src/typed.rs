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
            Message::List(joint, parts) => {
                Kind::List(wire::List { joint: joint.name().to_owned(), parts: messages_to_wire(parts) })
            }
            Message::Prose(english) => Kind::Prose(english.to_string()),
        };
        Self { kind: Some(kind) }
    }
}

/// The value of a `…_typed` field. An empty message has none.
#[must_use]
pub fn message_to_wire(message: &Message) -> Option<wire::Message> {
    (!message.is_empty()).then(|| message.into())
}

/// The value of a repeated `…_typed` field.
#[must_use]
pub fn messages_to_wire(messages: &[Message]) -> Vec<wire::Message> {
    messages.iter().map(Into::into).collect()
}

/// The value of the repeated field before it.
#[must_use]
pub fn messages_to_english(messages: &[Message]) -> Vec<String> {
    messages.iter().map(Message::render_english).collect()
}

/// The message of a pair of fields. It is the English if the node is older and sends nothing else, or newer and names
/// an id that this program lacks.
#[must_use]
pub fn message_from_wire(english: &str, typed: Option<&wire::Message>) -> Message {
    let known = typed
        .and_then(decode_typed_message)
        .filter(|message| message.is_within_render_limit() && message.has_only_known_phrases());
    known.unwrap_or_else(|| if english.is_empty() { Message::none() } else { Message::english_prose(english) })
}

/// Like [`message_from_wire`], of repeated fields.
#[must_use]
pub fn messages_from_wire(english: &[String], typed: &[wire::Message]) -> Vec<Message> {
    english.iter().enumerate().map(|(index, english)| message_from_wire(english, typed.get(index))).collect()
}

/// The fact `name` of a record, if it is a message.
#[must_use]
pub fn fact_message_from_wire(name: &str, english: &str, typed: &BTreeMap<String, wire::Message>) -> Option<Message> {
    (name == "message" || typed.contains_key(name)).then(|| message_from_wire(english, typed.get(name)))
}

/// prost has limited the depth.
fn decode_typed_message(message: &wire::Message) -> Option<Message> {
    Some(match message.kind.as_ref()? {
        Kind::Phrase(wire::Phrase { id, arguments }) => {
            let arguments =
                arguments.iter().map(|(name, value)| Some((name.clone().into(), decode_typed_message(value)?)));
            Message::phrase(id.clone(), arguments.collect::<Option<_>>()?)
        }
        Kind::Text(text) => Message::text(text),
        Kind::Quoted(text) => Message::quoted(text),
        Kind::Term(code) => Message::term(code),
        Kind::Number(number) => Message::Number(*number),
        Kind::TimeUnixMs(ms) => Message::Time(UnixMillis(*ms)),
        Kind::List(wire::List { joint, parts }) => {
            Message::List(Joint::from_name(joint)?, parts.iter().map(decode_typed_message).collect::<Option<_>>()?)
        }
        Kind::Prose(english) => Message::english_prose(english),
    })
}

#[cfg(test)]
mod tests {
    use strongroom_types::msg;

    use super::*;

    #[test]
    fn a_message_survives_the_wire_and_an_unknown_one_is_read_as_its_english() {
        let values =
            [Message::quoted("a"), Message::term("legal"), Message::Time(UnixMillis(7)), Message::english_prose("b")];
        let message = Joint::Or.join(values.into_iter().chain([msg!("list-rest", count = 3), Message::text("c")]));
        assert_eq!(message_from_wire("ignored", message_to_wire(&message).as_ref()), message);
        for newer in [Message::phrase("of-a-later-release", Vec::new()), Message::phrase("list-rest", Vec::new())] {
            let nested = msg!("as-given", message = newer);
            assert_eq!(
                message_from_wire("what the node says", message_to_wire(&nested).as_ref()),
                Message::english_prose("what the node says")
            );
        }
        assert_eq!(
            (message_from_wire("old", None), message_from_wire("", None)),
            (Message::english_prose("old"), Message::none())
        );
    }
}
