//! A chain of approval 审批链: `all` and `any` of roles, nested. A role stands in a chain at most once, so that an
//! approval always counts for one place. `"none"` stands where the text asks for no approval: the use is registered all the
//! same.

use strongroom_types::{Joint, Message, Role, ToMessage, msg};
use toml::de::DeValue;

use crate::{
    act::Act,
    reader::{Section, SpannedValue},
};

/// Most steps that a chain is nested: `all` of (`any` of (`all` of roles)).
const DEPTH_MAX: usize = 3;

/// Stands in place of a role where the text asks for no approval.
const NOBODY: &str = "none";

#[derive(Clone, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub enum Chain {
    /// One approval in this role.
    #[n(0)]
    Role(#[n(0)] Role),
    /// Everything of these.
    #[n(1)]
    All(#[n(0)] Vec<Chain>),
    /// Any one of these.
    #[n(2)]
    Any(#[n(0)] Vec<Chain>),
}

impl Chain {
    /// Every role that stands in it, in order.
    #[must_use]
    pub fn roles(&self) -> Vec<Role> {
        match self {
            Self::Role(role) => vec![*role],
            Self::All(parts) | Self::Any(parts) => parts.iter().flat_map(Self::roles).collect(),
        }
    }

    /// This and the other: what the other asks for is not asked twice.
    #[must_use]
    pub fn and(self, other: Self) -> Self {
        match self {
            Self::All(parts) if parts.contains(&other) => Self::All(parts),
            Self::All(mut parts) => {
                parts.push(other);
                Self::All(parts)
            }
            own if own == other => own,
            own => Self::All(vec![own, other]),
        }
    }

    /// Whether approvals in these roles are enough.
    #[must_use]
    pub fn satisfied_by(&self, given: &[Role]) -> bool {
        match self {
            Self::Role(role) => given.contains(role),
            Self::All(parts) => parts.iter().all(|part| part.satisfied_by(given)),
            Self::Any(parts) => parts.iter().any(|part| part.satisfied_by(given)),
        }
    }

    /// Roles in which an approval would bring it nearer to its end.
    #[must_use]
    pub fn open_roles(&self, given: &[Role]) -> Vec<Role> {
        if self.satisfied_by(given) {
            return Vec::new();
        }
        match self {
            Self::Role(role) => vec![*role],
            Self::All(parts) | Self::Any(parts) => parts.iter().flat_map(|part| part.open_roles(given)).collect(),
        }
    }

    /// The approvals that are still missing, one entry for each.
    #[must_use]
    pub fn missing(&self, given: &[Role]) -> Vec<Message> {
        match self {
            _ if self.satisfied_by(given) => Vec::new(),
            Self::All(parts) => parts.iter().flat_map(|part| part.missing(given)).collect(),
            Self::Role(_) | Self::Any(_) => vec![msg!("the-approval-by-roles", roles = self)],
        }
    }
}

impl ToMessage for Chain {
    fn to_message(&self) -> Message {
        let part = |part: &Self| match part {
            Self::Role(_) => part.to_message(),
            Self::All(_) | Self::Any(_) => msg!("in-brackets", message = part),
        };
        match self {
            Self::Role(role) => Message::term(role),
            Self::All(parts) if parts.is_empty() => msg!("the-empty-chain"),
            Self::All(parts) => Joint::And.of(parts.iter().map(part)),
            Self::Any(parts) => Joint::Or.of(parts.iter().map(part)),
        }
    }
}

/// Reads `approvers = "head"`, `["legal", "approver"]` (all of them), `{ any = [...] }`, `{ all = [...] }` or `"none"`.
pub(crate) fn read(section: &Section<'_>, key: &'static str) -> Chain {
    let Some(value) = section.value(key) else {
        section.wrong(key, msg!("profile-approvers-missing"));
        return Chain::All(Vec::new());
    };
    if value.get_ref().as_str() == Some(NOBODY) {
        return Chain::All(Vec::new());
    }
    let chain = part(section, key, value, 0);
    let roles = chain.roles();
    if roles.is_empty() {
        section.wrong(key, msg!("profile-chain-empty"));
    }
    if let Some(role) = roles.iter().enumerate().find(|(at, role)| roles[..*at].contains(role)).map(|(_, role)| role) {
        section.wrong(key, msg!("profile-approver-duplicate", role = Message::term(role)));
    }
    if let Some(role) = roles.iter().find(|role| !Act::RequestApprove.roles().contains(role)) {
        section.wrong(
            key,
            msg!(
                "profile-role-cannot-approve",
                role = Message::term(role),
                act = Message::term(Act::RequestApprove.name())
            ),
        );
    }
    chain
}

fn part(section: &Section<'_>, key: &str, value: &SpannedValue<'_>, depth: usize) -> Chain {
    let parts = |list: &[SpannedValue<'_>]| -> Vec<Chain> {
        list.iter().map(|value| part(section, key, value, depth + 1)).collect()
    };
    match value.get_ref() {
        DeValue::String(_) => section.role_of(key, value).map_or_else(|| Chain::All(Vec::new()), Chain::Role),
        DeValue::Array(list) if depth <= DEPTH_MAX => simplified(Chain::All(parts(list))),
        DeValue::Table(table) if depth <= DEPTH_MAX && table.len() == 1 => {
            let (name, list) = table.iter().next().expect("it has one");
            match (name.get_ref().as_ref(), list.get_ref()) {
                ("all", DeValue::Array(list)) => simplified(Chain::All(parts(list))),
                ("any", DeValue::Array(list)) => simplified(Chain::Any(parts(list))),
                _ => refused(section, key),
            }
        }
        _ => refused(section, key),
    }
}

/// A list of one is that one.
fn simplified(chain: Chain) -> Chain {
    match chain {
        Chain::All(mut parts) | Chain::Any(mut parts) if parts.len() == 1 => parts.remove(0),
        other => other,
    }
}

fn refused(section: &Section<'_>, key: &str) -> Chain {
    section.wrong(key, msg!("profile-chain-invalid"));
    Chain::All(Vec::new())
}

#[cfg(test)]
mod tests {
    use super::*;

    const LEGAL: Chain = Chain::Role(Role::Legal);
    const HEAD: Chain = Chain::Role(Role::Head);
    const APPROVER: Chain = Chain::Role(Role::Approver);

    #[test]
    fn chains_are_satisfied_by_what_they_name_and_say_what_is_missing() {
        let either = || Chain::Any(vec![APPROVER, HEAD]);
        let nested = || Chain::All(vec![LEGAL, either()]);
        let other = || Chain::Any(vec![Chain::All(vec![LEGAL, APPROVER]), HEAD]);
        for (chain, given, missing) in [
            (HEAD, vec![], vec!["approval by head"]),
            (HEAD, vec![Role::Legal], vec!["approval by head"]),
            (either(), vec![], vec!["approval by approver or head"]),
            (either(), vec![Role::Head], vec![]),
            (nested(), vec![], vec!["approval by legal", "approval by approver or head"]),
            (nested(), vec![Role::Legal], vec!["approval by approver or head"]),
            (nested(), vec![Role::Head], vec!["approval by legal"]),
            (nested(), vec![Role::Head, Role::Legal], vec![]),
            (other(), vec![Role::Legal], vec!["approval by (legal and approver) or head"]),
            (other(), vec![Role::Legal, Role::Approver], vec![]),
        ] {
            assert_eq!(
                chain.missing(&given).iter().map(Message::english).collect::<Vec<_>>(),
                missing,
                "{chain:?} given {given:?}"
            );
            assert_eq!(chain.satisfied_by(&given), missing.is_empty(), "{chain:?} given {given:?}");
        }
        assert_eq!(nested().open_roles(&[Role::Head]), [Role::Legal]);
        assert_eq!(nested().open_roles(&[Role::Legal]), [Role::Approver, Role::Head]);
        assert_eq!(nested().open_roles(&[Role::Legal, Role::Head]), []);
    }
}
