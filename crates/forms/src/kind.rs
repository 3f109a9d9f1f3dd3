//! Which forms there are. What stands on each is in `kinds.toml`.

use std::{collections::BTreeMap, str::FromStr, sync::LazyLock};

use serde::{Deserialize, Serialize};
use strongroom_types::{Message, Refusal, msg};

macro_rules! kinds {
    ($($variant:ident $name:literal,)*) => {
        #[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
        pub enum Kind {
            $(#[doc = $name] #[serde(rename = $name)] $variant,)*
        }

        impl Kind {
            pub const ALL: &'static [Self] = &[$(Self::$variant,)*];

            /// Its name on the command line, and that of its template.
            pub const fn name(self) -> &'static str {
                match self {
                    $(Self::$variant => $name,)*
                }
            }
        }
    };
}

kinds! {
    ArchiveEntry "archive-entry",
    DeviceLedger "device-ledger",
    FaultRegister "fault-register",
    InterruptionRecord "interruption-record",
    ExemptionRecord "exemption-record",
    MattersList "matters-list",
    ReviewSheet "review-sheet",
    ProductionNote "production-note",
    ExtractionList "extraction-list",
    DiscRecord "disc-record",
    DiscLabel "disc-label",
    RetrievalSlip "retrieval-slip",
    PublishApproval "publish-approval",
    TransferLetter "transfer-letter",
    ViewRegister "view-register",
    TransferRegister "transfer-register",
    InspectionSheet "inspection-sheet",
    DisposalApproval "disposal-approval",
    DisposalCertificate "disposal-certificate",
    HoldOrder "hold-order",
    Transcript "transcript",
}

/// The kind of subject that fills a form.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum SubjectKind {
    Request,
    /// A case, or the items of a request.
    Case,
    /// A unit in a period.
    Unit,
    /// A device in a period.
    Device,
    Activity,
    /// A draw, or the record of a targeted inspection.
    Inspection,
    Disposal,
    Hold,
    /// A file of WebVTT.
    Transcript,
}

impl Kind {
    /// Its title, unless a profile gives another.
    pub fn title(self) -> &'static str {
        &self.form_layout().title
    }

    pub fn subject_kind(self) -> SubjectKind {
        self.form_layout().of
    }

    /// The requirement that asks for it.
    pub fn rule(self) -> &'static str {
        &self.form_layout().rule
    }

    pub(crate) fn form_layout(self) -> &'static Blank {
        static BLANKS: LazyLock<BTreeMap<String, Blank>> =
            LazyLock::new(|| toml::from_str(include_str!("kinds.toml")).expect("a test reads it"));
        &BLANKS[self.name()]
    }
}

impl FromStr for Kind {
    type Err = Refusal;

    /// By its name, or by a part of its title that no other has.
    fn from_str(said: &str) -> Result<Self, Refusal> {
        let mut named = Self::ALL.iter().filter(|kind| kind.name() == said || kind.title().contains(said));
        match named.next() {
            Some(only) if named.next().is_none() => Ok(*only),
            _ => Err(Refusal::invalid(msg!("form-name-unresolved", name = Message::quoted(said)))),
        }
    }
}

/// A form before it is filled.
#[derive(Clone, Debug, Deserialize)]
#[serde(rename_all = "kebab-case", deny_unknown_fields)]
pub(crate) struct Blank {
    pub(crate) title: String,
    pub(crate) of: SubjectKind,
    pub(crate) rule: String,
    pub(crate) in_profile: Vec<String>,
    pub(crate) fields: Vec<BlankField>,
    #[serde(default)]
    pub(crate) columns: Vec<BlankField>,
    #[serde(default)]
    pub(crate) signers: Vec<String>,
    #[serde(default)]
    pub(crate) seal: bool,
    #[serde(default)]
    pub(crate) notes: Vec<String>,
}

#[derive(Clone, Debug, Default, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub(crate) struct BlankField {
    pub(crate) name: String,
    pub(crate) words: String,
    pub(crate) or: String,
    pub(crate) recorded: bool,
}
