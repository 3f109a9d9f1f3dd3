//! The roles of people and machines. The table of what each role may do is in `custody`.

use std::{fmt, str::FromStr};

use crate::{Joint, Message, ToMessage, named};

named! {
    /// A role of a principal. One person may hold several, but takes only one step of a request.
    pub enum Role {
        /// Officer who records 执法人员.
        0 Recorder = "recorder",
        /// Ingest station: may only write.
        1 Station = "station",
        /// Keeper of devices and registers 保管人.
        2 Custodian = "custodian",
        /// Head of a unit 部门负责人.
        3 UnitHead = "unit-head",
        /// Legal office 法制科.
        4 Legal = "legal",
        /// Hands out copies 档案管理员.
        5 Archivist = "archivist",
        /// Approves requests 主管领导.
        6 Approver = "approver",
        /// Head of the agency 局主要领导.
        7 Head = "head",
        /// Inspects by drawn samples 督察.
        8 Inspector = "inspector",
        /// Runs the machines; sees no footage 系统管理员.
        9 Ops = "ops",
        /// Registers principals and profiles; sees no footage 安全管理员.
        10 Security = "security",
        /// Reads the ledger; sees no footage 审计员.
        11 Auditor = "auditor",
        /// Secrecy office 保密办: decides on what may be a state secret; sees no footage.
        12 Secrecy = "secrecy",
        /// Web console 控制台: passes on the logins of people, and may do nothing itself.
        13 Console = "console",
        /// Another system of the agency 业务系统: says who was on which matter, and follows events; sees no footage.
        14 System = "system",
    }
}

impl Role {
    /// Reads a role of a profile. Released rules refuse `system` there, and their refusal lists the other roles.
    pub fn from_profile_text(text: &str) -> Result<Self, RoleError> {
        Self::parse_among(text, &Self::ALL[..Self::System as usize])
    }

    fn parse_among(text: &str, known: &'static [Self]) -> Result<Self, RoleError> {
        Self::from_name(text).filter(|role| known.contains(role)).ok_or_else(|| RoleError(text.to_owned(), known))
    }

    /// Whether people have this role, and not machines.
    #[must_use]
    pub const fn is_person(self) -> bool {
        !matches!(self, Self::Station | Self::Console | Self::System)
    }

    /// Whether it ends retention, or decides who does and where. No passkey gives it a certificate.
    #[must_use]
    pub const fn is_privileged(self) -> bool {
        matches!(self, Self::Legal | Self::Head | Self::Secrecy | Self::Security | Self::Console)
    }
}

/// A word that names no role.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error, ToMessage)]
#[message("role-name-unknown", text = Message::quoted(_0), roles = Joint::Comma.join_terms(_1.iter()))]
pub struct RoleError(String, &'static [Role]);

impl fmt::Display for Role {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.name())
    }
}

impl FromStr for Role {
    type Err = RoleError;

    fn from_str(text: &str) -> Result<Self, RoleError> {
        Self::parse_among(text, &Self::ALL)
    }
}
