//! One thing that waits in an inbox.

use strongroom_profile::inbox::Kind;
use strongroom_types::{ItemId, Message, PrincipalId, RecordSeq, Role, UnitId, UnixMillis};

/// Something that waits.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Entry {
    pub kind: Kind,
    /// The id of what it is about; empty where it is about many items.
    pub subject: String,
    /// The text that people wrote.
    pub text: String,
    /// For a rectification, the problem that was found.
    pub problem: String,
    /// The cluster's own message, in place of a text.
    pub concern: Message,
    /// A code that tells it apart within its kind.
    pub detail: String,
    /// Who began it.
    pub from: Option<PrincipalId>,
    pub unit: Option<UnitId>,
    pub items: u64,
    /// The one item of its subject that it concerns.
    pub item: Option<ItemId>,
    pub since: Option<UnixMillis>,
    pub due: Option<UnixMillis>,
    pub needs_signature: bool,
    /// The person's role for the step; where others are waited for, the roles that can take it.
    pub roles: Vec<Role>,
    pub rule: String,
    /// The record that it rests on.
    pub seq: Option<RecordSeq>,
}

impl Entry {
    /// An entry that says nothing yet but its step and what that is about.
    #[must_use]
    pub fn new(kind: Kind, subject: &dyn std::fmt::Display) -> Self {
        Self {
            kind,
            subject: subject.to_string(),
            text: String::new(),
            problem: String::new(),
            concern: Message::none(),
            detail: String::new(),
            from: None,
            unit: None,
            items: 0,
            item: None,
            since: None,
            due: None,
            needs_signature: false,
            roles: Vec::new(),
            rule: String::new(),
            seq: None,
        }
    }

    pub(super) fn with_initiator(self, by: &PrincipalId, at: UnixMillis, seq: RecordSeq) -> Self {
        Self { from: Some(by.clone()), since: Some(at), seq: Some(seq), ..self }
    }
}
