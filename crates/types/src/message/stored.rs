//! A message as CBOR, for records and commands (`docs/formats.md`): a text is a string, a number an integer, and
//! everything else an array that begins with its kind.

use minicbor::{Decode, Decoder, Encode, Encoder, data::Type, decode, encode};

use super::Message;

/// How deep messages can be nested. Reading is recursive, so input must not choose the depth.
pub const DEPTH_MAX: usize = 32;

/// How often a sentence of a catalogue may show one argument.
pub const REPEATS_MAX: usize = 3;
/// Of a message that comes from outside, as text.
const TEXT_BYTES_MAX: usize = 16 << 20;
/// More than any sentence has of its own.
const SENTENCE_BYTES: usize = 1024;

impl Message {
    /// Whether it is safe to render. Sentences that repeat an argument, nested in each other, make gigabytes of a kilobyte.
    #[must_use]
    pub fn is_within_render_limit(&self) -> bool {
        self.rendered_bytes_upper_bound() <= TEXT_BYTES_MAX
    }

    fn rendered_bytes_upper_bound(&self) -> usize {
        match self {
            Self::Phrase(phrase) => {
                let arguments = phrase
                    .arguments
                    .iter()
                    .map(|(name, value)| value.rendered_bytes_upper_bound().saturating_add(name.len()));
                arguments
                    .fold(phrase.id.len(), usize::saturating_add)
                    .saturating_mul(REPEATS_MAX)
                    .saturating_add(SENTENCE_BYTES)
            }
            Self::List(_, parts) => parts
                .iter()
                .map(|part| part.rendered_bytes_upper_bound().saturating_add(8))
                .fold(0, usize::saturating_add),
            Self::Text(text) | Self::Quoted(text) | Self::Term(text) | Self::Prose(text) => text.len(),
            Self::Number(_) | Self::Time(_) => 32,
        }
    }
}

const PHRASE: u8 = 0;
const QUOTED: u8 = 1;
const TERM: u8 = 2;
const TIME: u8 = 3;
const LIST: u8 = 4;
const PROSE: u8 = 5;

impl<C> Encode<C> for Message {
    fn encode<W: encode::Write>(&self, to: &mut Encoder<W>, _: &mut C) -> Result<(), encode::Error<W::Error>> {
        match self {
            Self::Text(text) => to.str(text)?,
            Self::Number(number) => to.i64(*number)?,
            Self::Phrase(phrase) => to.encode((PHRASE, &phrase.id, &phrase.arguments))?,
            Self::Quoted(text) => to.encode((QUOTED, &**text))?,
            Self::Term(code) => to.encode((TERM, &**code))?,
            Self::Time(time) => to.encode((TIME, time))?,
            Self::List(joint, parts) => to.encode((LIST, joint, &**parts))?,
            Self::Prose(english) => to.encode((PROSE, &**english))?,
        };
        Ok(())
    }
}

impl<'b, C> Decode<'b, C> for Message {
    fn decode(from: &mut Decoder<'b>, _: &mut C) -> Result<Self, decode::Error> {
        Some(decode_message(from, DEPTH_MAX)?)
            .filter(Self::is_within_render_limit)
            .ok_or_else(|| decode::Error::message("a message is too long"))
    }
}

fn decode_message(from: &mut Decoder<'_>, depth_left: usize) -> Result<Message, decode::Error> {
    let wrong = |what| decode::Error::message(what);
    let inner = depth_left.checked_sub(1).ok_or_else(|| wrong("a message is nested too deep"))?;
    let length = |from: &mut Decoder<'_>| from.array()?.ok_or_else(|| wrong("an array of a message has no length"));
    match from.datatype()? {
        Type::String => return Ok(Message::Text(from.str()?.into())),
        Type::Array => {}
        _ => return Ok(Message::Number(from.i64()?)),
    }
    Ok(match (length(from)?, from.u8()?) {
        (3, PHRASE) => {
            let id = from.str()?.to_owned();
            let argument = |from: &mut Decoder<'_>| match length(from)? {
                2 => Ok((from.str()?.to_owned().into(), decode_message(from, inner)?)),
                _ => Err(wrong("an argument is a name and a value")),
            };
            Message::phrase(id, (0..length(from)?).map(|_| argument(from)).collect::<Result<_, _>>()?)
        }
        (2, QUOTED) => Message::Quoted(from.str()?.into()),
        (2, TERM) => Message::Term(from.str()?.into()),
        (2, TIME) => Message::Time(from.decode()?),
        (3, LIST) => {
            let joint = from.decode()?;
            Message::List(joint, (0..length(from)?).map(|_| decode_message(from, inner)).collect::<Result<_, _>>()?)
        }
        (2, PROSE) => Message::Prose(from.str()?.into()),
        _ => return Err(wrong("an unknown kind of message")),
    })
}
