//! The general rules: those that follow from several regulations together (`G…`) and those that no regulation settles
//! (`B…`, `C…`). The articles of an agency's own regulation are in its profile.

use crate::{Message, Reason, msg};

macro_rules! rules {
    ($($(#[$doc:meta])* $id:ident $words:expr, [$($reason:ident),*];)*) => {
        /// A general rule. Records store its id, so an id never changes its meaning.
        #[derive(Clone, Copy, Debug, PartialEq, Eq)]
        pub enum Rule {
            $($(#[$doc])* $id,)*
        }

        impl Rule {
            pub const ALL: &'static [Self] = &[$(Self::$id,)*];

            #[must_use]
            pub const fn id(self) -> &'static str {
                match self { $(Self::$id => stringify!($id),)* }
            }

            /// What the rule says.
            #[must_use]
            pub fn words(self) -> Message {
                match self { $(Self::$id => $words,)* }
            }

            /// The refusals that the rule's words explain.
            const fn explains(self) -> &'static [Reason] {
                match self { $(Self::$id => &[$(Reason::$reason),*],)* }
            }
        }
    };
}

rules! {
    /// An original is never changed.
    G1 msg!("general-rule-g1"), [OriginalImmutable];
    /// A retention period is a minimum.
    G2 msg!("general-rule-g2"), [RetentionActive, FloorUnspecified, NoSuchAct];
    /// The longest retention counts.
    G3 msg!("general-rule-g3"), [RetentionActive, FloorUnspecified, HoldActive, RetentionShortenRefused];
    /// Retention starts at the seal.
    G4 msg!("general-rule-g4"), [];
    /// Periods are calendar months of Beijing time.
    G5 msg!("general-rule-g5"), [];
    /// Evidence is kept as long as its case file.
    G6 msg!("general-rule-g6"), [RetentionActive, TermMissing, PolicyLoosenRefused];
    /// Long-term retention has no end, and an open question about it keeps the item.
    G7 msg!("general-rule-g7"), [RetentionActive, HoldActive, PolicyLoosenRefused];
    /// Each kind of use needs its own request, and three people.
    G8 msg!("general-rule-g8"), [OutsideGrant, SamePerson];
    /// Every refusal is recorded.
    G9 msg!("general-rule-g9"), [];
    /// A device is cleared only against a receipt.
    G10 msg!("general-rule-g10"), [DevicesOutstanding];
    /// A class of confidentiality asks for further approvals.
    G11 msg!("general-rule-g11"), [ApprovalMissing, ActUnspecified, GrantEnded, Restricted];
    /// A disc never replaces the copy in the cluster.
    G12 msg!("general-rule-g12"), [];
    /// Administrators are kept apart.
    B9 msg!("general-rule-b9"), [RoleNotAllowed, SamePerson];
    /// Everyday work: one step for each person.
    B10 msg!("general-rule-b10"), [SamePerson, NotYourStep];
    /// Items: retention only grows, and what is sealed stays.
    C1 msg!("general-rule-c1"), [RetentionActive, RetentionShortenRefused, PolicyLoosenRefused, OriginalImmutable];
    /// The compliance clock.
    C2 msg!("general-rule-c2"), [ClockUntrusted, NotATrial];
    /// The ledger, and the nodes that sign it.
    C3 msg!("general-rule-c3"), [ReceiptPending, RollbackSuspected];
    /// Disposal.
    C4 msg!("general-rule-c4"),
        [CoolingOff, ApprovalMissing, RoleNotAllowed, SamePerson, InDisposal, DisposalIncomplete, PermitInvalid, Disposed];
    /// Access: who is registered, and what was granted.
    C5 msg!("general-rule-c5"), [UnknownPrincipal, ApprovalMissing, GrantEnded, OutsideGrant];
    /// Packages.
    C6 msg!("general-rule-c6"), [];
    /// Draws for spot checks, and reports.
    C7 msg!("general-rule-c7"), [];
}

impl Rule {
    /// None for the id of an article, and for an unknown id.
    ///
    /// ```
    /// use strongroom_types::Rule;
    /// assert_eq!(Rule::from_id("G6").unwrap().words().render_english(), "evidence is kept as long as the case file");
    /// assert_eq!(Rule::from_id("R-000-21a"), None);
    /// ```
    #[must_use]
    pub fn from_id(id: &str) -> Option<Self> {
        Self::ALL.iter().copied().find(|rule| rule.id() == id)
    }
}

/// The id to cite to a reader who was refused for `reason`, or nothing.
///
/// A record files each refusal under a rule, also where that rule only names the subject: a restricted item falls under
/// C1, which speaks of retention. Records keep that id, because released rules versions wrote it. A reader is shown a
/// general rule only if its words explain the refusal. An article is always shown.
#[must_use]
pub fn id_to_cite(id: &str, reason: Reason) -> &str {
    if Rule::from_id(id).is_none_or(|rule| rule.explains().contains(&reason)) { id } else { "" }
}
