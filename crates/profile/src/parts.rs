//! The sections of a profile besides its acts: deadlines, labels, forms, classes, inspection and the rest.

use std::fmt;

use strongroom_types::Role;
use strongroom_types::named;

use crate::{Source, acts::RequestAct, chain::Chain};

pub use crate::code::CodeWithWords;

/// The text that a profile is made from.
#[derive(Clone, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub struct Regulation {
    #[n(0)]
    pub title: String,
    /// Its document number 文号.
    #[n(1)]
    pub number: Option<String>,
    /// From when it holds, where that is known.
    #[n(3)]
    pub effective: Option<Day>,
    #[n(4)]
    pub source: Source,
}

/// A day of the calendar.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, minicbor::Encode, minicbor::Decode)]
pub struct Day {
    #[n(0)]
    pub year: u16,
    /// Month, from 1.
    #[n(1)]
    pub month: u8,
    /// Day of the month, from 1.
    #[n(2)]
    pub day: u8,
}

impl fmt::Display for Day {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{:04}-{:02}-{:02}", self.year, self.month, self.day)
    }
}

/// The agency's name for the holders of a role.
#[derive(Clone, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub struct Office {
    /// Its name for them.
    #[n(0)]
    pub words: String,
    #[n(1)]
    pub source: Source,
}

/// A field of a form or of an item's labels.
#[derive(Clone, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub struct Field {
    /// For programs.
    #[n(0)]
    pub name: String,
    /// In the language of the text.
    #[n(1)]
    pub words: String,
}

/// That evidence of a case is kept as long as its dossier 与案卷保存期限相同 (G6).
#[derive(Clone, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub struct CaseEvidenceRule {
    #[n(3)]
    pub source: Source,
}

/// Keeping without an end (G7).
#[derive(Clone, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub struct LongTermRule {
    /// Circumstances that ask for it.
    #[n(0)]
    pub triggers: Vec<Trigger>,
    /// On what it is kept; the cluster always keeps it.
    #[n(1)]
    pub media: Vec<Medium>,
    #[n(2)]
    pub source: Source,
}

/// A circumstance 长期保存情形 that asks for keeping without an end.
#[derive(Clone, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub struct Trigger {
    /// For programs.
    #[n(0)]
    pub code: String,
    /// In the words of the text.
    #[n(1)]
    pub words: String,
    /// Words in labels that prompt for it.
    #[n(2)]
    pub prompts: Vec<String>,
    #[n(3)]
    pub source: Source,
}

named! {
    /// On what footage is kept.
    pub enum Medium {
        /// Here.
        0 Cluster = "cluster",
        /// On a burnt disc 刻录光盘, besides.
        1 OpticalDisc = "optical-disc",
    }
}

/// Until when recordings are brought in.
#[derive(Clone, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub struct IngestRule {
    /// Usually.
    #[n(0)]
    pub deadline: Deadline,
    /// Where a reason is given.
    #[n(1)]
    pub exceptions: Vec<DeadlineException>,
    /// For activities that end late in the day.
    #[n(2)]
    pub evening: Option<EveningDeadline>,
    #[n(5)]
    pub source: Source,
}

/// A deadline. Late footage is taken in all the same: lateness is a finding.
#[derive(Clone, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub struct Deadline {
    #[n(0)]
    pub start: Start,
    #[n(1)]
    pub due: Due,
    /// The start of the warning period, if it differs.
    #[n(2)]
    pub warn_start: Option<Start>,
    /// Hours after the start at which people are warned.
    #[n(3)]
    pub warn_hours: Vec<u32>,
}

named! {
    /// The event from which a deadline runs.
    pub enum Start {
        0 ActivityEnd = "activity-end",
        1 WorkDayEnd = "work-day-end",
        /// The end of the matter 行政执法事项结束.
        2 MatterEnd = "matter-end",
        3 ReturnedToUnit = "returned-to-unit",
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub enum Due {
    /// At the end of the start's day in Beijing.
    #[n(0)]
    SameDay,
    /// So many hours after the start.
    #[n(1)]
    Hours(#[n(0)] u32),
}

/// Another deadline, where this reason is given.
#[derive(Clone, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub struct DeadlineException {
    /// For programs.
    #[n(0)]
    pub code: String,
    /// In the words of the text.
    #[n(1)]
    pub words: String,
    #[n(2)]
    pub start: Start,
    /// Hours after it.
    #[n(3)]
    pub hours: u32,
    #[n(4)]
    pub source: Source,
}

/// A same-day deadline for what ends late in the day: in minutes after midnight.
#[derive(Clone, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub struct EveningDeadline {
    /// Applies to what ends after this.
    #[n(0)]
    pub after_minute: u32,
    /// Due on the next day at this.
    #[n(1)]
    pub due_minute: u32,
    #[n(2)]
    pub source: Source,
}

/// When an item counts as labelled.
#[derive(Clone, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub struct LabelRule {
    /// Until when it should be.
    #[n(0)]
    pub deadline: Option<Deadline>,
    #[n(1)]
    pub required: Vec<Field>,
    #[n(3)]
    pub source: Source,
}

/// How an item's display name is made from its fields; never typed.
#[derive(Clone, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub struct NamingRule {
    /// Text with fields in braces.
    #[n(0)]
    pub format: String,
    #[n(1)]
    pub source: Source,
}

/// Folders of the virtual tree, read only.
#[derive(Clone, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub struct FolderLayout {
    /// Folder names with `{year}`, `{month}`, `{day}` and `{case}`.
    #[n(0)]
    pub path: String,
    #[n(1)]
    pub source: Source,
}

/// Kinds of activity that must be recorded.
#[derive(Clone, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub struct ActivityKinds {
    #[n(0)]
    pub kinds: Vec<CodeWithWords>,
    #[n(1)]
    pub source: Source,
}

/// How whoever is at fault is held to account 责任追究方式. The office decides; the cluster records it.
#[derive(Clone, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub struct Accountability {
    #[n(0)]
    pub sanctions: Vec<CodeWithWords>,
    #[n(1)]
    pub source: Source,
}

/// When recording may be left out 免录.
#[derive(Clone, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub struct ExemptionRule {
    /// For which reasons.
    #[n(0)]
    pub reasons: Vec<CodeWithWords>,
    /// Who agrees: any one of them; none where the text asks for no consent.
    #[n(1)]
    pub consent: Vec<NamedOfficial>,
    /// To whom it is reported.
    #[n(2)]
    pub report_to: Option<NamedOfficial>,
    /// Fields that must be written down.
    #[n(3)]
    pub required: Vec<Field>,
    #[n(4)]
    pub source: Source,
}

/// Somebody whom the text names.
#[derive(Clone, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub struct NamedOfficial {
    /// In the words of the text.
    #[n(0)]
    pub words: String,
}

/// When recording may be interrupted.
#[derive(Clone, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub struct InterruptionRule {
    /// For which causes.
    #[n(0)]
    pub causes: Vec<CodeWithWords>,
    /// Gaps that are none: they need no report.
    #[n(1)]
    pub gaps: Vec<CodeWithWords>,
    /// The cause is spoken on resuming 语音说明.
    #[n(2)]
    pub voice_note: bool,
    /// An interruption must be explained in writing 书面说明.
    #[n(3)]
    pub statement: bool,
    /// To whom it is reported at once.
    #[n(4)]
    pub report_to: Option<NamedOfficial>,
    /// Who keeps the written report.
    #[n(5)]
    pub kept_by: Option<NamedOfficial>,
    #[n(6)]
    pub source: Source,
}

/// A register, to which lines are appended, or a form of one case.
#[derive(Clone, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub struct Form {
    #[n(0)]
    pub title: String,
    /// Fields that must be filled in.
    #[n(1)]
    pub fields: Vec<Field>,
    /// Who signs it.
    #[n(3)]
    pub signed_by: Vec<String>,
    #[n(4)]
    pub source: Source,
}

/// A class of confidentiality 密级 and what it lifts (G11).
#[derive(Clone, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub struct Confidentiality {
    /// For programs.
    #[n(0)]
    pub code: String,
    /// In the words of the text.
    #[n(1)]
    pub words: String,
    /// Acts that it forbids.
    #[n(2)]
    pub refuses: Vec<RequestAct>,
    /// Approvals that every act takes besides.
    #[n(3)]
    pub approvers: Option<Chain>,
    #[n(4)]
    pub source: Source,
}

/// Inspection by samples 抽查.
#[derive(Clone, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub struct InspectionRule {
    /// Roles that inspect.
    #[n(0)]
    pub by: Vec<Role>,
    /// How much of the population; none where the text names no number.
    #[n(2)]
    pub ratio_percent: Option<u32>,
    #[n(3)]
    pub heads: Vec<CodeWithWords>,
    #[n(5)]
    pub source: Source,
    /// Daily inspections by the heads of units, if the text asks for them.
    #[n(6)]
    pub daily: Option<DailyInspection>,
    /// Requirements of other articles, which an inspector may judge too.
    #[n(10)]
    #[cbor(default, skip_if = "strongroom_types::is_default")]
    pub points: Vec<InspectionCriterion>,
}

/// Something that a recording should show or be.
#[derive(Clone, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub struct InspectionCriterion {
    /// For programs.
    #[n(0)]
    pub code: String,
    /// In the words of the text.
    #[n(1)]
    pub words: String,
    #[n(2)]
    pub source: Source,
}

/// Inspection by the heads of units 日常检查, each of their own.
#[derive(Clone, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub struct DailyInspection {
    /// Roles that inspect.
    #[n(0)]
    pub by: Vec<Role>,
    #[n(1)]
    pub source: Source,
}
