//! Stored rows of activities, and the commands that change them. Field numbers are stored and never reused.

use std::collections::BTreeMap;

use strongroom_types::states::DelayState;
pub use strongroom_types::states::Moment;
use strongroom_types::{ActivityId, DeviceId, ItemId, PrincipalId, RecordSeq, UnitId, UnixMillis};

use crate::{field::device::row::ClockOffset, item::Description};

/// The finding, and the notice to the head of the unit, while a reason for delay is not answered.
pub(crate) const DELAY_TO_CONFIRM: &str = "DELAY_TO_CONFIRM";

#[derive(Clone, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub struct ActivityRow {
    #[n(0)]
    pub id: ActivityId,
    #[n(1)]
    pub unit: UnitId,
    /// Code from the profile's list, if it has one.
    #[n(2)]
    pub kind: String,
    /// The first one records.
    #[n(3)]
    pub officers: Vec<Officer>,
    #[n(4)]
    pub place: String,
    #[n(5)]
    pub started_at: UnixMillis,
    /// 执法事项.
    #[n(6)]
    pub matter: String,
    /// 相对人: a name, or 无特定相对人, 身份不明, 拒不提供.
    #[n(7)]
    pub party: String,
    /// The recordings must fit its times (R-000-10).
    #[n(8)]
    pub document: Option<Document>,
    /// Camera angles that a special operation needs (R-000-17).
    #[n(9)]
    pub angles: Vec<String>,
    #[n(10)]
    pub opened_by: PrincipalId,
    #[n(11)]
    pub opened_at: UnixMillis,
    #[n(12)]
    pub seq: RecordSeq,
    /// In the order in which they were added.
    #[n(13)]
    pub phases: Vec<Phase>,
    /// The moments that deadlines are counted from, each with every value that it was given.
    #[n(14)]
    pub moments: BTreeMap<Moment, Vec<GivenTime>>,
    /// Oldest first.
    #[n(15)]
    pub corrections: Vec<Correction>,
    /// Interruption records, oldest first.
    #[n(16)]
    pub interruptions: Vec<RecordSeq>,
    /// Oldest first.
    #[n(17)]
    pub exemptions: Vec<RecordSeq>,
    /// The earliest start that was ever given.
    #[n(18)]
    pub earliest_start: UnixMillis,
    /// Devices that recorded it and were sealed as a possible state secret, each with the record of its sealing.
    #[n(19)]
    #[cbor(default)]
    pub sealed: Vec<(DeviceId, RecordSeq)>,
}

#[derive(Clone, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub struct Officer {
    #[n(0)]
    pub name: String,
    /// 执法证号.
    #[n(1)]
    pub certificate: String,
}

/// The document that belongs to an activity.
#[derive(Clone, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub struct Document {
    /// 文书名称.
    #[n(0)]
    pub name: String,
    /// Start that the document states.
    #[n(1)]
    pub start: Option<UnixMillis>,
    /// End that the document states.
    #[n(2)]
    pub end: Option<UnixMillis>,
}

/// 执法环节.
#[derive(Clone, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub struct Phase {
    #[n(0)]
    pub name: String,
    #[n(1)]
    pub place: String,
    #[n(2)]
    pub started_at: UnixMillis,
    /// None if the next phase, or the end of the activity, ends it.
    #[n(3)]
    pub ended_at: Option<UnixMillis>,
    #[n(4)]
    pub seq: RecordSeq,
}

/// One value that was given for a [`Moment`].
#[derive(Clone, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub struct GivenTime {
    #[n(0)]
    pub at: UnixMillis,
    #[n(1)]
    pub by: PrincipalId,
    #[n(2)]
    pub entered_at: UnixMillis,
    /// Why it differs from the value before; empty for the first.
    #[n(3)]
    pub reason: String,
    // Field 4 held a reason for delay from a fixed list. Profiles list them now; the number must not be used again.
    #[n(5)]
    pub seq: RecordSeq,
    /// Why export was delayed; only with the return to the unit.
    #[n(6)]
    pub delay: Option<Delay>,
}

/// Why export was delayed (R-000-19).
#[derive(Clone, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub struct Delay {
    /// The profile's code; empty for an explanation in somebody's own words, which gives no other deadline.
    #[n(0)]
    pub code: String,
    /// The regulation's words for it, or their own.
    #[n(1)]
    pub words: String,
    /// The answer of the head of the unit.
    #[n(2)]
    pub answer: Option<DelayAnswer>,
}

#[derive(Clone, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub struct DelayAnswer {
    #[n(0)]
    pub by: PrincipalId,
    #[n(1)]
    pub at: UnixMillis,
    #[n(2)]
    pub seq: RecordSeq,
    /// Why it is refused; none confirms it.
    #[n(3)]
    pub refused: Option<String>,
}

impl Delay {
    /// Its code, or the words of whoever explained it.
    #[must_use]
    pub fn code_or_words(&self) -> &str {
        if self.code.is_empty() { &self.words } else { &self.code }
    }

    /// Whether it gives another deadline.
    #[must_use]
    pub fn is_confirmed(&self) -> bool {
        self.answer.as_ref().is_some_and(|answer| answer.refused.is_none())
    }

    /// Stable word for people and scripts.
    #[must_use]
    pub const fn state_word(&self) -> &'static str {
        match &self.answer {
            None => DelayState::Waits.name(),
            Some(DelayAnswer { refused: None, .. }) if self.code.is_empty() => DelayState::Noted.name(),
            Some(DelayAnswer { refused: None, .. }) => DelayState::Confirmed.name(),
            Some(DelayAnswer { refused: Some(_), .. }) => DelayState::Refused.name(),
        }
    }
}

/// Both values stay visible.
#[derive(Clone, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub struct Correction {
    #[n(0)]
    pub field: String,
    #[n(1)]
    pub before: String,
    #[n(2)]
    pub after: String,
    #[n(3)]
    pub reason: String,
    #[n(4)]
    pub by: PrincipalId,
    #[n(5)]
    pub at: UnixMillis,
    #[n(6)]
    pub seq: RecordSeq,
}

/// Clock offset, time of labelling and user of an item. The times that its device gave are not changed.
#[derive(Clone, Debug, Default, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub struct ItemTimesRow {
    /// Offset of the device's clock, as the docking that brought the item measured it.
    #[n(0)]
    pub clock: Option<ClockOffset>,
    /// When it first had every label that it needs.
    #[n(1)]
    pub labelled_at: Option<UnixMillis>,
    #[n(2)]
    pub labelled_seq: Option<RecordSeq>,
    /// The person who had the device when the recording started.
    #[n(3)]
    pub user: Option<PrincipalId>,
    /// When it came, if the device's time cannot be true.
    #[n(4)]
    pub undated_at: Option<UnixMillis>,
    /// The user, and start and end in corrected time, before each correction or refiling. Holds still match them.
    #[n(5)]
    #[cbor(default, skip_if = "strongroom_types::is_default")]
    pub earlier: Vec<(Option<PrincipalId>, [UnixMillis; 2])>,
}

impl ItemTimesRow {
    /// Notes what the catalogue shows of an item, before that changes.
    pub(crate) fn with_shown_values_added_to_history(mut self, about: &Description) -> Self {
        let span = [about.recorded_start, about.recorded_end].map(|at| self.corrected_time(at));
        self.earlier.push((self.user.clone(), span));
        self
    }

    /// The device's time, corrected by the measured offset of its clock 推算时间.
    #[must_use]
    pub fn corrected_time(&self, device_time: UnixMillis) -> UnixMillis {
        self.clock.as_ref().map_or(device_time, |clock| device_time.plus_ms(clock.offset_ms.saturating_neg()))
    }
}

#[derive(Clone, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub struct OpenActivity {
    #[n(0)]
    pub activity: ActivityId,
    #[n(1)]
    pub unit: UnitId,
    #[n(2)]
    pub kind: String,
    /// The first one records.
    #[n(3)]
    pub officers: Vec<Officer>,
    #[n(4)]
    pub place: String,
    #[n(5)]
    pub started_at: UnixMillis,
    #[n(6)]
    pub matter: String,
    #[n(7)]
    pub party: String,
    #[n(8)]
    pub document: Option<Document>,
    #[n(9)]
    pub angles: Vec<String>,
}

#[derive(Clone, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub struct AddPhase {
    #[n(0)]
    pub activity: ActivityId,
    #[n(1)]
    pub name: String,
    #[n(2)]
    pub place: String,
    #[n(3)]
    pub started_at: UnixMillis,
    #[n(4)]
    pub ended_at: Option<UnixMillis>,
}

/// Sets when something happened, or corrects it.
#[derive(Clone, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub struct SetMoment {
    #[n(0)]
    pub activity: ActivityId,
    #[n(1)]
    pub moment: Moment,
    #[n(2)]
    pub at: UnixMillis,
    // Field 3 held a reason for delay from a fixed list. Profiles list them now; the number must not be used again.
    /// Needed if there is a value already.
    #[n(4)]
    pub reason: String,
    /// Why export was delayed, by its code or its words in the profile, or in words of one's own where that has none; only with
    /// the return to the unit.
    #[n(5)]
    pub delay: Option<String>,
}

#[derive(Clone, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub struct CorrectActivity {
    #[n(0)]
    pub activity: ActivityId,
    #[n(1)]
    pub to: CorrectedField,
    #[n(2)]
    pub reason: String,
}

/// A field and its new value.
#[derive(Clone, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub enum CorrectedField {
    #[n(0)]
    Kind(#[n(0)] String),
    #[n(1)]
    Place(#[n(0)] String),
    #[n(2)]
    Matter(#[n(0)] String),
    #[n(3)]
    Party(#[n(0)] String),
    #[n(4)]
    StartedAt(#[n(0)] UnixMillis),
    #[n(5)]
    Document(#[n(0)] Document),
    #[n(6)]
    Officers(#[n(0)] Vec<Officer>),
}

impl CorrectedField {
    #[must_use]
    pub const fn name(&self) -> &'static str {
        match self {
            Self::Kind(_) => "kind",
            Self::Place(_) => "place",
            Self::Matter(_) => "matter",
            Self::Party(_) => "party",
            Self::StartedAt(_) => "started_at",
            Self::Document(_) => "document",
            Self::Officers(_) => "officers",
        }
    }
}

/// Attaches an item to an activity, changes its place in it, or detaches it.
#[derive(Clone, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub struct AttachItem {
    #[n(0)]
    pub activity: ActivityId,
    #[n(1)]
    pub item: ItemId,
    /// Counted from 1.
    #[n(2)]
    pub phase: Option<u32>,
    #[n(3)]
    pub angle: Option<String>,
    /// Why the item does not belong here. Given, it detaches the item.
    #[n(4)]
    pub detach: Option<String>,
}

impl ActivityRow {
    /// Every value that was given, oldest first.
    #[must_use]
    pub fn times_given_for(&self, moment: Moment) -> &[GivenTime] {
        self.moments.get(&moment).map_or(&[], Vec::as_slice)
    }

    /// The newest value: the one that counts.
    #[must_use]
    pub fn newest_time_for(&self, moment: Moment) -> Option<UnixMillis> {
        self.times_given_for(moment).last().map(|value| value.at)
    }

    /// The phase at this time, counted from 1.
    #[must_use]
    pub fn phase_number_at(&self, at: UnixMillis) -> Option<u32> {
        let holds = |phase: &Phase| phase.started_at <= at && phase.ended_at.is_none_or(|end| at <= end);
        let index = self.phases.iter().rposition(holds)?;
        u32::try_from(index + 1).ok()
    }

    /// Findings from what the activity itself says.
    #[must_use]
    pub fn derive_findings(&self) -> Vec<String> {
        let mut findings = Vec::new();
        if self.officers.len() < 2 {
            findings.push("SECOND_OFFICER_MISSING".to_owned());
        }
        let ended = self.times_given_for(Moment::ActivityEnded);
        let latest_end = ended.iter().map(|value| value.at).max();
        if self.started_at > self.earliest_start || latest_end > ended.last().map(|value| value.at) {
            findings.push("SPAN_NARROWED".to_owned());
        }
        let delay = self.times_given_for(Moment::ReturnedToUnit).last().and_then(|value| value.delay.as_ref());
        if delay.is_some_and(|delay| delay.answer.is_none()) {
            findings.push(DELAY_TO_CONFIRM.to_owned());
        }
        findings
    }
}

/// A statement that was added later to an interruption or an exemption.
#[derive(Clone, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub struct FiledStatement {
    #[n(0)]
    pub item: ItemId,
    #[n(1)]
    pub reported_to: String,
    #[n(2)]
    pub by: PrincipalId,
    #[n(3)]
    pub at: UnixMillis,
    #[n(4)]
    pub seq: RecordSeq,
}
