//! Translates a field of a thing by the field `…_typed` beside it, which JSON keeps for scripts.

use std::borrow::Cow;

use serde_json::Value;
use strongroom_types::{Joint, Message};

use crate::Lang;

pub(super) const SUFFIX: &str = "_typed";

/// The field `name` of `thing`, in this language if it is a message or holds messages.
pub(super) fn field<'a>(lang: Lang, thing: &'a Value, name: &str) -> Cow<'a, Value> {
    let (english, typed) = (&thing[name], &thing[format!("{name}{SUFFIX}")]);
    if lang == Lang::En || typed.is_null() {
        return Cow::Borrowed(english);
    }
    let read = |english: &Value, typed: &Value| {
        message(typed)
            .filter(|message| message.is_bounded() && message.is_known())
            .unwrap_or_else(|| Message::prose(english.as_str().unwrap_or_default()))
    };
    Cow::Owned(match english {
        Value::Array(all) => {
            let all = all.iter().enumerate().map(|(index, english)| read(english, &typed[index]));
            lang.render(&Joint::Semicolon.of(all)).into()
        }
        Value::Object(named) => {
            let one = |(name, english): (&String, &Value)| match &typed[name] {
                Value::Null => (name.clone(), english.clone()),
                typed => (name.clone(), lang.render(&read(english, typed)).into()),
            };
            Value::Object(named.iter().map(one).collect())
        }
        _ => lang.render(&read(english, typed)).into(),
    })
}

/// Reads back what [`super::of`] makes of `strongroom.message.v1.Message`.
fn message(typed: &Value) -> Option<Message> {
    let (kind, value) = typed.as_object()?.iter().next()?;
    let text = value.as_str().unwrap_or_default();
    Some(match kind.as_str() {
        "phrase" => {
            let arguments = value["arguments"].as_object()?.iter();
            let arguments = arguments.map(|(name, value)| Some((name.clone().into(), message(value)?)));
            Message::phrase(value["id"].as_str()?.to_owned(), arguments.collect::<Option<_>>()?)
        }
        "list" => {
            let parts = value["parts"].as_array()?.iter().map(message);
            Message::List(Joint::from_name(value["joint"].as_str()?)?, parts.collect::<Option<_>>()?)
        }
        "text" => Message::text(text),
        "quoted" => Message::quoted(text),
        "term" => Message::term(text),
        "number" => Message::Number(value.as_i64()?),
        "time" => Message::Time(text.parse().ok()?),
        "prose" => Message::prose(text),
        _ => return None,
    })
}
