//! A profile 管理制度配置: one agency's regulation as data. Values that a text leaves open stay unspecified, and the
//! system refuses to guess: an act without an approver is refused, a profile without a floor keeps everything.
//!
//! Beside it stand the names that the rules share with clients: acts, steps of an inbox, figures, fields of a request.
//!
//! `docs/use/profiles.md` says field by field how an agency writes one.

pub mod acts;
pub mod chain;
mod code;
pub mod equipment;
pub mod explain;
pub mod parts;
pub mod quotations;
pub mod read;
mod read_chain;
pub mod reader;
pub mod topic;
pub mod words;

pub mod act;
pub mod derived;
pub mod fields;
pub mod figures;
pub mod inbox;

#[cfg(test)]
mod tests;

use std::collections::BTreeMap;

use strongroom_types::{Cite, ProfileName, Role};

use crate::{
    acts::{ActRule, MissingActRule, RequestAct, StandingView},
    equipment::Ratio,
    parts::{
        Accountability, ActivityKinds, CaseEvidenceRule, Confidentiality, ExemptionRule, FolderLayout, Form,
        IngestRule, InspectionRule, InterruptionRule, LabelRule, LongTermRule, NamingRule, Office, Regulation,
    },
    reader::{Diagnostics, Mistakes},
    topic::Topic,
};

pub const TEXT_BYTES_MAX: usize = 64 << 10;

#[derive(Clone, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub struct Profile {
    #[n(0)]
    pub name: ProfileName,
    #[n(1)]
    pub agency: String,
    /// Least retention; none where the text gives no number.
    #[n(2)]
    pub floor: Option<Floor>,
    /// The rules of each act, one for each purpose that the text tells apart; an act that is not here is refused.
    #[n(3)]
    pub acts: BTreeMap<RequestAct, Vec<ActRule>>,
    /// Standing views: viewing that needs no request.
    #[n(4)]
    pub standing_views: Vec<StandingView>,
    /// The text that it is made from.
    #[n(5)]
    pub regulation: Option<Regulation>,
    /// The agency's names for the holders of roles.
    #[n(6)]
    pub roles: BTreeMap<Role, Office>,
    /// How long evidence of a case is kept.
    #[n(7)]
    pub evidence: Option<CaseEvidenceRule>,
    #[n(8)]
    pub long_term: Option<LongTermRule>,
    /// Until when recordings are brought in.
    #[n(9)]
    pub ingest: Option<IngestRule>,
    /// When an item counts as labelled, and until when it should be.
    #[n(10)]
    pub labels: Option<LabelRule>,
    /// How an item's display name is made.
    #[n(11)]
    pub naming: Option<NamingRule>,
    /// Folders of the virtual tree.
    #[n(12)]
    pub layout: Option<FolderLayout>,
    /// Kinds of activity that must be recorded.
    #[n(13)]
    pub activities: Option<ActivityKinds>,
    /// When recording may be left out.
    #[n(14)]
    pub exemption: Option<ExemptionRule>,
    /// When recording may be interrupted.
    #[n(15)]
    pub interruption: Option<InterruptionRule>,
    /// Registers and forms by name.
    #[n(16)]
    pub forms: BTreeMap<String, Form>,
    #[n(17)]
    pub confidentiality: Vec<Confidentiality>,
    #[n(18)]
    pub inspection: Option<InspectionRule>,
    // Fields 19 and 20, as others in the sections, held what nothing followed from. Their numbers must not be used again.
    /// Values that the text leaves open, by place in the file. They are never guessed.
    #[n(21)]
    pub open: BTreeMap<String, Source>,
    /// By which article it asks for what the cluster does for every agency.
    #[n(22)]
    pub articles: BTreeMap<Topic, Source>,
    /// How many devices it asks for.
    #[n(23)]
    #[cbor(default, skip_if = "strongroom_types::is_default")]
    pub equipment: Vec<Ratio>,
    /// How whoever is at fault is held to account.
    #[n(30)]
    pub accountability: Option<Accountability>,
    /// Where it asks for an SM3 digest of each item.
    #[n(40)]
    pub sm3: Option<Source>,
    /// Duties for which it allows no view.
    #[n(41)]
    pub duty_views: Option<acts::DutyViews>,
}

#[derive(Clone, Debug, PartialEq, Eq, Default, minicbor::Encode, minicbor::Decode)]
pub struct Source {
    /// Requirement id, such as `R-000-21a`.
    #[n(0)]
    pub rule: String,
    /// The article's words, in the language of the text; `……` stands for words left out.
    #[n(1)]
    pub article: String,
    /// True where the text is silent and the stricter reading was taken.
    #[n(2)]
    pub interpreted: bool,
    /// A note for readers; may be empty.
    #[n(3)]
    pub note: String,
}

impl<'a> From<&'a Source> for Cite<'a> {
    fn from(source: &'a Source) -> Self {
        Self { rule: &source.rule, article: &source.article }
    }
}

impl From<Cite<'_>> for Source {
    fn from(Cite { rule, article }: Cite<'_>) -> Self {
        Self { rule: rule.to_owned(), article: article.to_owned(), ..Self::default() }
    }
}

/// Least retention in calendar months of Beijing time (G5).
#[derive(Clone, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub struct Floor {
    #[n(0)]
    pub months: u32,
    #[n(1)]
    pub source: Source,
    /// True where the agency knows that a lower floor leaves stored items as they are.
    #[n(2)]
    pub future_items_only: bool,
}

impl Profile {
    /// Reads and checks a profile file. The error lists every mistake with its line.
    pub fn from_toml(text: &str) -> Result<Self, Mistakes> {
        read::parse_and_validate(Diagnostics::new(text))
    }

    /// Reads the text of a profile that a cluster holds. Keys that only earlier releases knew are passed over.
    pub fn from_stored_toml(text: &str) -> Result<Self, Mistakes> {
        read::parse_and_validate(Diagnostics::for_stored(text))
    }

    /// The rule for an act and purpose. A purpose is named where the text tells several apart.
    pub fn act_rule(&self, act: RequestAct, purpose: Option<&str>) -> Result<&ActRule, MissingActRule> {
        let rules = self.acts.get(&act).map_or(&[][..], Vec::as_slice);
        let purposes = self.purposes(act);
        let open = |place: &str| MissingActRule::Open(self.open.get(place).cloned().unwrap_or_default());
        if purposes.is_empty() {
            return rules.first().ok_or_else(|| open(&format!("acts.{}", act.name())));
        }
        let Some(purpose) = purpose.filter(|purpose| purposes.iter().any(|known| known == purpose)) else {
            return Err(MissingActRule::Purpose(purposes));
        };
        let of_purpose = |rule: &&ActRule| rule.purpose.as_ref().is_some_and(|own| own.code == purpose);
        rules.iter().find(of_purpose).ok_or_else(|| open(&format!("acts.{}.{purpose}", act.name())))
    }

    /// Purposes that the text tells apart for an act, those that it leaves open too.
    #[must_use]
    pub fn purposes(&self, act: RequestAct) -> Vec<String> {
        let stated = self.acts.get(&act).into_iter().flatten().filter_map(|rule| rule.purpose.as_ref());
        let prefix = format!("acts.{}.", act.name());
        let open = self.open.keys().filter_map(|key| key.strip_prefix(&prefix));
        stated.map(|code| code.code.as_str()).chain(open).map(str::to_owned).collect()
    }
}
