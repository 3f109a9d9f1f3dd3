//! The parts of a later release's records that this program is too old to explain.
//!
//! Courts and auditors keep their programs for years. The ledger proves a record's bytes, so an old program can still tell
//! that a record is genuine. It then names what it does not know, and calls the record neither valid nor forged.

use std::collections::{BTreeMap, BTreeSet};

use crate::{Message, RecordSeq, msg};

/// One unknown part of a record, by its stored number.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Unknown {
    Act(u64),
    /// The reason of a refusal.
    Reason(u64),
    /// A fact, or the form of its value.
    Fact(u64),
    /// A field of the record itself, from 0.
    Field(u64),
    /// A rules version that the cluster began to decide by.
    Rules(u64),
}

impl Unknown {
    /// The name of its kind, for programs, and its number.
    #[must_use]
    pub const fn kind_and_number(self) -> (&'static str, u64) {
        match self {
            Self::Act(number) => ("act", number),
            Self::Reason(number) => ("reason", number),
            Self::Fact(number) => ("fact", number),
            Self::Field(number) => ("field", number),
            Self::Rules(number) => ("rules", number),
        }
    }

    /// Whether the whole record is unknown because of it. Any other part leaves the rest its meaning.
    #[must_use]
    pub const fn is_act(&self) -> bool {
        matches!(self, Self::Act(_))
    }

    fn describe(self) -> Message {
        match self {
            Self::Act(number) => msg!("the-unknown-act", number),
            Self::Reason(number) => msg!("the-unknown-reason", number),
            Self::Fact(number) => msg!("the-unknown-fact", number),
            Self::Field(number) => msg!("the-unknown-field", number),
            Self::Rules(number) => msg!("the-unknown-rules", number),
        }
    }
}

/// Each unknown part, with the records that have it.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Unexplained(BTreeMap<Unknown, BTreeSet<RecordSeq>>);

impl Unexplained {
    /// Adds the unknown parts of one record.
    pub fn add_record(&mut self, seq: RecordSeq, parts: impl IntoIterator<Item = Unknown>) {
        for part in parts {
            self.0.entry(part).or_default().insert(seq);
        }
    }

    #[must_use]
    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// Each part, the first record that has it, and how many records do.
    pub fn part_summaries(&self) -> impl Iterator<Item = (Unknown, RecordSeq, usize)> {
        self.0.iter().filter_map(|(part, records)| Some((*part, *records.first()?, records.len())))
    }

    /// A line for each part.
    pub fn describe_parts(&self) -> impl Iterator<Item = Message> {
        self.part_summaries().map(|(part, first, count)| match count {
            1 => msg!("unexplained-in-record", part = part.describe(), record = first.0),
            _ => msg!("unexplained-in-records", part = part.describe(), record = first.0, count),
        })
    }
}
