//! What a node tells a caller of its release, and how it refuses what that release does not know.
//!
//! A node serves any caller whose request it fully understands, and gives all callers the same answer.

use std::fmt;

use strongroom_types::{Message, Refusal, msg};
use tonic::metadata::MetadataMap;

use crate::shape::{self, Found, Shape};

/// Header of every answer: the node's release.
pub const RELEASE_HEADER: &str = "strongroom-release";

/// Header of every answer: the rules version in force.
pub const RULES_HEADER: &str = "strongroom-rules";

/// The first two parts of a version. The last part counts fixes, which add nothing to the API.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Release {
    major: u16,
    minor: u16,
}

impl Release {
    pub const OWN: Self = Self::new(
        parse_version_part(env!("CARGO_PKG_VERSION_MAJOR")),
        parse_version_part(env!("CARGO_PKG_VERSION_MINOR")),
    );

    #[must_use]
    pub const fn new(major: u16, minor: u16) -> Self {
        Self { major, minor }
    }

    /// The release that a node has named in its answer. Nodes before 0.4.0 name none.
    #[must_use]
    pub fn from_headers(headers: &MetadataMap) -> Option<Self> {
        let (major, minor) = headers.get(RELEASE_HEADER)?.to_str().ok()?.split_once('.')?;
        Some(Self::new(major.parse().ok()?, minor.parse().ok()?))
    }
}

impl fmt::Display for Release {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}.{}", self.major, self.minor)
    }
}

/// Adds this program's release to an answer. A client calls no node whose health check lacks it.
pub fn name_own_release(headers: &mut http::HeaderMap) {
    headers.insert(RELEASE_HEADER, Release::OWN.to_string().parse().expect("it is ASCII"));
}

/// The remedy for a request that this node does not understand.
#[must_use]
pub fn hint_to_install_own_release() -> Message {
    msg!("hint-install-node-release", release = Release::OWN.to_string())
}

/// Refuses a request that says something which this program would not hear.
pub(crate) fn refuse_unknown_fields(shape: &'static Shape, request: &[u8]) -> Result<(), Refusal> {
    let mut unknown = None;
    shape::visit_nested_fields(shape, request, &mut |found| {
        if unknown.is_none() {
            unknown = describe_if_unknown(found);
        }
    });
    unknown
        .map_or(Ok(()), |message| Err(Refusal { remedy: hint_to_install_own_release(), ..Refusal::invalid(message) }))
}

fn describe_if_unknown(found: &Found<'_>) -> Option<Message> {
    let within = found.within.name;
    let number = found.number;
    let Some(field) = found.field else {
        return Some(msg!("request-field-unknown", number, within, release = Release::OWN.to_string()));
    };
    let (_, value) = found.enum_value().filter(|(enumeration, value)| !enumeration.has_value(*value))?;
    Some(msg!(
        "request-value-unknown",
        value = value.to_string(),
        field = field.name,
        release = Release::OWN.to_string()
    ))
}

const fn parse_version_part(digits: &str) -> u16 {
    match u16::from_str_radix(digits, 10) {
        Ok(part) => part,
        Err(_) => panic!("a part of the version is a small number"),
    }
}

#[cfg(test)]
mod tests;
