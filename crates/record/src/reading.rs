//! Reads a record that a later release may have written, for programs that are not upgraded with the cluster.
//!
//! A later release only adds to records: what this one knows of them keeps its meaning (`docs/dev/releases.md`). The rules
//! and the permits to erase take only records that they know as a whole, by [`Record::from_bytes`].

use std::collections::BTreeSet;

use minicbor::{Decoder, decode::Error};
use strongroom_profile::act::Act;
use strongroom_types::{ItemId, Reason, UnixMillis, Unknown, rows::encode};

use crate::record::{Facts, Record, RecordError, RecordedActor, Value};

/// The number of fields of [`Record`].
const RECORD_FIELDS: u64 = 7;
/// The number of fields of [`RecordedActor`], which is field 1 of the record.
const STAMP_FIELDS: u64 = 3;

/// A [`Record`] as far as this program knows it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct PartlyKnownRecord {
    pub wall: UnixMillis,
    pub stamp: RecordedActor,
    /// None if it is unknown.
    pub act: Option<Act>,
    pub is_refused: bool,
    /// None if nothing was refused, or the reason is unknown.
    pub reason: Option<Reason>,
    pub rule: String,
    pub items: Vec<ItemId>,
    /// The known ones.
    pub facts: Facts,
    pub unknown: Vec<Unknown>,
}

impl PartlyKnownRecord {
    /// Bytes without an unknown part are taken only in their canonical form.
    pub fn from_bytes(bytes: &[u8]) -> Result<Self, RecordError> {
        Record::from_bytes(bytes).map(Self::from).or_else(|error| {
            Self::decode_with_unknown_parts(bytes).ok().filter(|reading| !reading.unknown.is_empty()).ok_or(error)
        })
    }

    /// The record without its unknown facts and fields. Fails if its act or its reason is unknown.
    pub fn into_known(self) -> Result<Record, RecordError> {
        let Self { wall, stamp, act, is_refused, reason: refused, rule, items, facts, unknown: _ } = self;
        // Without its reason, a refusal would read as if the act had been done.
        if is_refused != refused.is_some() {
            return Err(RecordError::OfLaterRelease);
        }
        let act = act.ok_or(RecordError::OfLaterRelease)?;
        Ok(Record { wall, stamp, act, refused, rule, items, facts })
    }

    fn decode_with_unknown_parts(bytes: &[u8]) -> Result<Self, Error> {
        let malformed = || Error::message("not the form of a record");
        let mut decoder = Decoder::new(bytes);
        let mut unknown = Vec::new();
        let field_count = decoder.array()?.filter(|count| *count >= RECORD_FIELDS).ok_or_else(malformed)?;
        let wall = decoder.decode()?;
        if decoder.probe().array()? > Some(STAMP_FIELDS) {
            unknown.push(Unknown::Field(1));
        }
        let stamp = decoder.decode()?;
        let act = decode_number_or_note_unknown(decoder.u64()?, Unknown::Act, &mut unknown);
        let refused: Option<u64> = decoder.decode()?;
        let reason = refused.and_then(|number| decode_number_or_note_unknown(number, Unknown::Reason, &mut unknown));
        let rule = decoder.decode()?;
        let items = decoder.decode()?;
        let mut facts = Facts::new();
        let mut numbers = BTreeSet::new();
        for _ in 0..decoder.map()?.ok_or_else(malformed)? {
            let number = decoder.u64()?;
            let start = decoder.position();
            decoder.skip()?;
            if !numbers.insert(number) {
                return Err(malformed());
            }
            let stored = &bytes[start..decoder.position()];
            match minicbor::decode::<Value>(stored).ok().filter(|value| encode(value) == stored) {
                Some(value) => facts.extend(
                    decode_number_or_note_unknown(number, Unknown::Fact, &mut unknown).map(|fact| (fact, value)),
                ),
                None => unknown.push(Unknown::Fact(number)),
            }
        }
        for index in RECORD_FIELDS..field_count {
            decoder.skip()?;
            unknown.push(Unknown::Field(index));
        }
        if decoder.position() < bytes.len() {
            return Err(malformed());
        }
        Ok(Self { wall, stamp, act, is_refused: refused.is_some(), reason, rule, items, facts, unknown })
    }
}

impl From<Record> for PartlyKnownRecord {
    fn from(Record { wall, stamp, act, refused: reason, rule, items, facts }: Record) -> Self {
        let act = Some(act);
        let is_refused = reason.is_some();
        Self { wall, stamp, act, is_refused, reason, rule, items, facts, unknown: Vec::new() }
    }
}

/// The act, reason or fact that has this number. Where none has, the number is noted as that kind of part.
fn decode_number_or_note_unknown<T>(number: u64, kind: fn(u64) -> Unknown, unknown: &mut Vec<Unknown>) -> Option<T>
where
    T: for<'b> minicbor::Decode<'b, ()>,
{
    let known = minicbor::decode(&encode(&number)).ok();
    unknown.extend(known.is_none().then(|| kind(number)));
    known
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::record::Fact;

    /// A request by `legal` with the fact `size_bytes`, written by hand from `docs/formats.md`.
    const FIELDS: [&str; 8] = ["87", "01", "81656c6567616c", "0b", "f6", "60", "80", "a10182028109"];

    fn parse_with_changed_fields(changes: &[(usize, &str)]) -> Result<PartlyKnownRecord, RecordError> {
        let mut fields = FIELDS;
        changes.iter().for_each(|(index, field)| fields[*index] = field);
        let digits = fields.concat();
        let byte = |at| u8::from_str_radix(&digits[at..at + 2], 16).expect("hex");
        PartlyKnownRecord::from_bytes(&(0..digits.len()).step_by(2).map(byte).collect::<Vec<_>>())
    }

    #[test]
    fn an_unknown_fact_or_field_is_named_and_leaves_the_rest_its_meaning() {
        let plain = parse_with_changed_fields(&[]).and_then(PartlyKnownRecord::into_known).expect("a record");
        assert_eq!((plain.act, plain.fact_as_number(Fact::SizeBytes)), (Act::RequestSubmit, Some(9)));
        for (changes, part) in [
            (&[(7, "a2018202810919232882028101")][..], Unknown::Fact(9000)),
            (&[(7, "a2192328820281010182028109")], Unknown::Fact(9000)),
            (&[(7, "a201820281090282098101")], Unknown::Fact(2)),
            (&[(7, "a20182028109028202820101")], Unknown::Fact(2)),
            (&[(0, "88"), (7, "a101820281098101")], Unknown::Field(7)),
            (&[(2, "84656c6567616cf6f601")], Unknown::Field(1)),
        ] {
            let reading = parse_with_changed_fields(changes).expect("reads");
            assert_eq!(reading.unknown, [part]);
            assert_eq!(reading.into_known().as_ref(), Ok(&plain));
        }
    }

    #[test]
    fn an_unknown_act_or_reason_is_taken_for_no_known_one_and_a_refusal_for_no_deed() {
        for (change, part) in [((3, "192328"), Unknown::Act(9000)), ((4, "192328"), Unknown::Reason(9000))] {
            let reading = parse_with_changed_fields(&[change]).expect("reads");
            assert_eq!((&reading.unknown[..], reading.is_refused), (&[part][..], !part.is_act()));
            assert_eq!(reading.into_known(), Err(RecordError::OfLaterRelease));
        }
    }

    #[test]
    fn damaged_bytes_are_not_taken_for_a_later_release() {
        let later = (3, "192328");
        for changes in [
            &[(3, "180b")][..],
            &[later, (7, "a1018202810900")],
            &[later, (7, "a101820281")],
            &[later, (7, "a201820281090182028108")],
            &[later, (0, "86"), (7, "")],
            &[later, (0, "9b7fffffffffffffff")],
        ] {
            assert!(parse_with_changed_fields(changes).is_err(), "{changes:?}");
        }
    }
}
