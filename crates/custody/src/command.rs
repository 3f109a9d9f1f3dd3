//! The commands of custody, and their answers. Both are stored in log entries: numbers are never reused.

use std::collections::BTreeMap;

use strongroom_profile::act::Act;
use strongroom_types::{
    CorrectionId, ItemId, RecordSeq, Refusal, SessionId, ToMessage, UnixMillis, UploadEpoch, limits,
};

use crate::{
    base::{
        record::{Fact, Value},
        step::Stop,
    },
    disposal::{self, BatchRow, removal::RemovalRow},
    ingest::upload,
    inspection::{
        self,
        draw::{DrawPreparation, row::DrawRow},
    },
    item,
    keeping::hold::HoldRow,
    organisation,
    registers::decision::{About, Decision},
    request::{self, RequestRow},
};

/// Makes [`Command`] of the table in the crate `declarations`, and exports the struct of each command from here.
macro_rules! commands {
    ($(
        $number:tt $name:ident [$($module:ident)+] $rule:ident [$($boxed:ident)?] [$act:tt $($_act:tt)?]
        [$about:tt $($_about:tt)?] [$answer:ident $($_answer:ident)?] [$($full_disk:ident)?] [$($signed:ident)?];
    )*) => {
        $(pub use crate::$($module)::+::$name;)*

        /// A command. The node that proposed it has already drawn its ids and random values.
        #[derive(Clone, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
        pub enum Command {$(
            #[n($number)]
            $name(#[n(0)] commands!(@type $name $($boxed)?)),
        )*}

        $(impl From<commands!(@type $name $($boxed)?)> for Command {
            fn from(says: commands!(@type $name $($boxed)?)) -> Self {
                Self::$name(says)
            }
        })*

        impl Command {
            /// The number of every command in log entries.
            pub const NUMBERS: &[u16] = &[$($number),*];

            /// The act that its record names.
            #[must_use]
            pub fn act(&self) -> Act {
                match self {$(Self::$name(_says) => commands!(@act _says $act),)*}
            }

            /// Whether a caller may send it while the metadata disks are full.
            #[must_use]
            pub const fn runs_on_full_disk(&self) -> bool {
                match self {$(Self::$name(_) => commands!(@flag $($full_disk)?),)*}
            }

            /// Its items and facts, before anything is looked up.
            pub(crate) fn about(&self) -> About {
                match self {$(Self::$name(_says) => commands!(@about _says $about),)*}
            }

            /// Decides it by its rule.
            pub(crate) fn decide(&self, decision: &mut Decision<'_>) -> Result<Answer, Stop> {
                match self {$(Self::$name(says) => crate::$($module)::+::$rule(decision, says).map(Answer::$answer),)*}
            }
        }
    };
    (@type $name:ident Box) => { Box<$name> };
    (@type $name:ident) => { $name };
    (@flag on_full_disk) => { true };
    (@flag) => { false };
    (@act $says:ident $act:ident) => {
        Act::$act
    };
    (@about $says:ident [$($fact:ident $($field:ident).+),*]) => {
        (Vec::new(), BTreeMap::from([$((Fact::$fact, Value::from(&$says.$($field).+)),)*]))
    };
    (@about $says:ident [$($item:ident).+ $(, $fact:ident $($field:ident).+)*]) => {
        commands!(@about $says { says => [says.$($item).+]; $($fact = &says.$($field).+),* })
    };
    (@about $says:ident [$($items:ident).+ ..$max:ident $(, $fact:ident $($field:ident).+)*]) => {
        commands!(@about $says {
            says => says.$($items).+.iter().take(limits::$max).copied(); $($fact = &says.$($field).+),*
        })
    };
    (@about $says:ident { $named:ident => $items:expr; $($fact:ident = $value:expr),* }) => {{
        let $named = $says;
        ($items.into_iter().collect(), BTreeMap::from([$((Fact::$fact, Value::from($value)),)*]))
    }};
    (@$part:ident $says:ident { $named:ident => $value:expr }) => {{
        let $named = $says;
        $value
    }};
}

strongroom_declarations::commands!(commands);

/// The beginning of a text: one that is too long is refused, and its record need not be as long.
fn truncate_text(text: &str, chars_max: usize) -> String {
    text.chars().take(chars_max).collect()
}

/// The answer to a command.
#[derive(Clone, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub enum Answer {
    #[n(0)]
    UploadOpened(#[n(0)] ItemId),
    /// The stream owns the upload.
    #[n(1)]
    UploadResumed(#[n(0)] UploadEpoch),
    #[n(2)]
    ProgressCommitted(#[n(0)] u64),
    #[n(3)]
    Sealed(#[n(0)] ItemId, #[n(1)] RecordSeq, #[n(2)] UnixMillis),
    /// Done; this is its record.
    #[n(4)]
    Recorded(#[n(0)] RecordSeq),
    /// The request as it now stands.
    #[n(5)]
    Request(#[n(0)] Box<RequestRow>),
    #[n(6)]
    SessionBegun(#[n(0)] SessionId, #[n(1)] RecordSeq),
    #[n(7)]
    Ticked(#[n(0)] UnixMillis),
    /// So many uploads were expired.
    #[n(8)]
    Expired(#[n(0)] u32),
    /// The hold as it now stands, and the record of this step.
    #[n(9)]
    Hold(#[n(0)] Box<HoldRow>, #[n(1)] RecordSeq),
    /// The correction, and the record of this step.
    #[n(10)]
    Correction(#[n(0)] CorrectionId, #[n(1)] RecordSeq),
    /// The batch as it now stands.
    #[n(21)]
    Disposal(#[n(0)] Box<BatchRow>),
    /// The disk has followed its orders up to this one.
    #[n(22)]
    Followed(#[n(0)] RecordSeq),
    /// So many rows were swept.
    #[n(23)]
    Swept(#[n(0)] u32),
    /// The draw as it now stands.
    #[n(60)]
    Draw(#[n(0)] Box<DrawRow>),
    /// A step of counting a draw's items is done. The same command again, with this number, goes on.
    #[n(61)]
    Counting(#[n(0)] u64),
    /// The removal as it now stands.
    #[n(70)]
    Removal(#[n(0)] Box<RemovalRow>),
    /// So many items or chunks have changed.
    #[n(71)]
    Changed(#[n(0)] u32),
    /// The original is a removed secret. Its upload has expired, and the caller gets this refusal.
    #[n(72)]
    TurnedAway(#[n(0)] Box<Refusal>),
    /// The record of one office's step, and whether it was the last that is needed.
    #[n(73)]
    Signed(#[n(0)] RecordSeq, #[n(1)] bool),
}

/// An answer of what a rule gives.
impl Answer {
    pub(crate) fn from_request(row: RequestRow) -> Self {
        Self::Request(Box::new(row))
    }

    pub(crate) fn from_disposal(row: BatchRow) -> Self {
        Self::Disposal(Box::new(row))
    }

    pub(crate) fn from_removal(row: RemovalRow) -> Self {
        Self::Removal(Box::new(row))
    }

    pub(crate) fn from_draw(row: DrawRow) -> Self {
        Self::Draw(Box::new(row))
    }

    pub(crate) fn from_draw_preparation(recording: DrawPreparation) -> Self {
        match recording {
            DrawPreparation::Counting(number) => Self::Counting(number),
            DrawPreparation::Recorded(row) => Self::Draw(row),
        }
    }

    pub(crate) fn from_hold((row, seq): (HoldRow, RecordSeq)) -> Self {
        Self::Hold(Box::new(row), seq)
    }

    pub(crate) const fn from_correction((id, seq): (CorrectionId, RecordSeq)) -> Self {
        Self::Correction(id, seq)
    }

    pub(crate) const fn from_session((id, seq): (SessionId, RecordSeq)) -> Self {
        Self::SessionBegun(id, seq)
    }

    pub(crate) const fn from_signed((seq, is_decided): (RecordSeq, bool)) -> Self {
        Self::Signed(seq, is_decided)
    }

    pub(crate) fn from_sealing(sealing: upload::Sealing) -> Self {
        sealing
            .map_or_else(|refusal| Self::TurnedAway(Box::new(refusal)), |(item, seq, at)| Self::Sealed(item, seq, at))
    }
}
