//! Things that the cluster does for every agency, each with the article of the agency's own text that it rests on.
//!
//! A refusal, record or finding never names an article of another agency's text. If a text says nothing about a topic,
//! a general rule is named instead: how people and offices work together, or the semantics of the cluster.

use strongroom_types::{Cite, Message, Rule, ToMessage, msg, named};

use crate::{Profile, Source};

named! {
    /// Something that a text may speak of.
    pub enum Topic {
        /// Who has which device: issue, hand-over, return, loss, clearance, the register of it.
        0 DeviceCustody = "device-custody",
        /// Faults of devices and their repair.
        1 DeviceFault = "device-fault",
        /// Checks of a device: its clock, battery and space.
        2 DeviceCheck = "device-check",
        /// Custodians and their deputies.
        3 Custodian = "custodian",
        /// The written record of an activity: who, where, whom it concerned.
        4 Archive = "archive",
        /// Phases of an activity, and what belongs to them.
        5 Phases = "phases",
        /// Documents whose times are those of the recording.
        6 Documents = "documents",
        /// Certificate numbers of officers.
        7 Certificates = "certificates",
    }
}

impl ToMessage for Topic {
    fn to_message(&self) -> Message {
        match self {
            Self::DeviceCustody => msg!("explain-topic-device-custody"),
            Self::DeviceFault => msg!("explain-topic-device-fault"),
            Self::DeviceCheck => msg!("explain-topic-device-check"),
            Self::Custodian => msg!("explain-topic-custodian"),
            Self::Archive => msg!("explain-topic-archive"),
            Self::Phases => msg!("explain-topic-phases"),
            Self::Documents => msg!("explain-topic-documents"),
            Self::Certificates => msg!("explain-topic-certificates"),
        }
    }
}

impl Topic {
    /// The rule where the agency's own text says nothing of it.
    #[must_use]
    pub const fn general_rule(self) -> Rule {
        match self {
            Self::DeviceCheck => Rule::G4,
            Self::DeviceCustody
            | Self::DeviceFault
            | Self::Custodian
            | Self::Archive
            | Self::Phases
            | Self::Documents
            | Self::Certificates => Rule::B10,
        }
    }
}

impl Profile {
    /// The rule by which this agency's text speaks of a topic, or the general one.
    #[must_use]
    pub fn citation_for_topic(&self, topic: Topic) -> Cite<'_> {
        citation_or_general_rule(self.articles.get(&topic), topic.general_rule())
    }

    /// Whether the custodian takes the devices back each day 收回: the register of devices then has a column for that.
    #[must_use]
    pub fn collects_devices_daily(&self) -> bool {
        self.forms.get("device_ledger").is_some_and(|form| form.fields.iter().any(|field| field.name == "collected_at"))
    }

    /// The rule by which recordings are brought in.
    #[must_use]
    pub fn ingest_citation(&self) -> Cite<'_> {
        citation_or_general_rule(
            self.ingest.as_ref().map(|ingest| &ingest.source).or_else(|| self.open.get("ingest")),
            Rule::C1,
        )
    }

    /// The rule by which items are labelled.
    #[must_use]
    pub fn labels_citation(&self) -> Cite<'_> {
        citation_or_general_rule(
            self.labels.as_ref().map(|labels| &labels.source).or_else(|| self.open.get("labels")),
            Rule::C1,
        )
    }

    /// The rule by which recording may be left out, or must not be.
    #[must_use]
    pub fn exemption_citation(&self) -> Cite<'_> {
        citation_or_general_rule(
            self.exemption.as_ref().map(|exemption| &exemption.source).or_else(|| self.open.get("exemption")),
            Rule::B10,
        )
    }

    /// The rule by which recording may be interrupted.
    #[must_use]
    pub fn interruption_citation(&self) -> Cite<'_> {
        let stated = self.interruption.as_ref().map(|interruption| &interruption.source);
        citation_or_general_rule(stated.or_else(|| self.open.get("interruption")), Rule::B10)
    }

    /// The rule that names the kinds of activity.
    #[must_use]
    pub fn activity_kinds_citation(&self) -> Cite<'_> {
        citation_or_general_rule(self.activities.as_ref().map(|activities| &activities.source), Rule::B10)
    }

    /// The rule by which everything is kept while no floor is named.
    #[must_use]
    pub fn unspecified_floor_citation(&self) -> Cite<'_> {
        citation_or_general_rule(self.open.get("floor"), Rule::G2)
    }
}

/// The rule and its sentence, or a general rule where the text names none.
#[must_use]
pub fn citation_or_general_rule<'a>(source: Option<&'a Source>, general: Rule) -> Cite<'a> {
    source.filter(|source| !source.rule.is_empty()).map_or_else(|| general.into(), Cite::from)
}
