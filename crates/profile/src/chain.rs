//! A chain of approval 审批链: `all` and `any` of roles, nested. A role stands in a chain at most once, so that an
//! approval always counts for one place. `"none"` stands where the text asks for no approval: the use is registered all the
//! same.

use strongroom_types::{Joint, Message, Role, ToMessage, msg};

/// Stands in place of a role where the text asks for no approval.
pub(crate) const NOBODY: &str = "none";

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
    pub fn merge_requiring_both(self, other: Self) -> Self {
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
    pub fn is_satisfied_by(&self, given: &[Role]) -> bool {
        match self {
            Self::Role(role) => given.contains(role),
            Self::All(parts) => parts.iter().all(|part| part.is_satisfied_by(given)),
            Self::Any(parts) => parts.iter().any(|part| part.is_satisfied_by(given)),
        }
    }

    /// Roles in which an approval would bring it nearer to its end.
    #[must_use]
    pub fn roles_still_needed(&self, given: &[Role]) -> Vec<Role> {
        if self.is_satisfied_by(given) {
            return Vec::new();
        }
        match self {
            Self::Role(role) => vec![*role],
            Self::All(parts) | Self::Any(parts) => {
                parts.iter().flat_map(|part| part.roles_still_needed(given)).collect()
            }
        }
    }

    /// The approvals that are still missing, one entry for each.
    #[must_use]
    pub fn describe_missing_approvals(&self, given: &[Role]) -> Vec<Message> {
        match self {
            _ if self.is_satisfied_by(given) => Vec::new(),
            Self::All(parts) => parts.iter().flat_map(|part| part.describe_missing_approvals(given)).collect(),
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
            Self::All(parts) => Joint::And.join(parts.iter().map(part)),
            Self::Any(parts) => Joint::Or.join(parts.iter().map(part)),
        }
    }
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
                chain.describe_missing_approvals(&given).iter().map(Message::render_english).collect::<Vec<_>>(),
                missing,
                "{chain:?} given {given:?}"
            );
            assert_eq!(chain.is_satisfied_by(&given), missing.is_empty(), "{chain:?} given {given:?}");
        }
        assert_eq!(nested().roles_still_needed(&[Role::Head]), [Role::Legal]);
        assert_eq!(nested().roles_still_needed(&[Role::Legal]), [Role::Approver, Role::Head]);
        assert_eq!(nested().roles_still_needed(&[Role::Legal, Role::Head]), []);
    }
}
