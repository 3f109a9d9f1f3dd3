//! What a caller and a node tell each other of their releases, and the node's side of that (`docs/dev/design/upgrades.md`).
//!
//! A node refuses a request with a field or a value that it does not know. It gives a caller no state, figure or task that
//! is newer than the caller's release.

use std::{fmt, str::FromStr};

use prost::Message as _;
use strongroom_types::{Message, Refusal, msg};
use tonic::metadata::MetadataMap;

use crate::{
    inbox::InboxEntry,
    report::Counted,
    request::RequestState,
    shape::{self, Edit, Found, Shape},
};

/// Header of a call: the release whose states, figures and tasks the caller understands. Of an answer: the node's release.
pub const RELEASE_HEADER: &str = "strongroom-release";

/// Header of every answer: the rules version in force.
pub const RULES_HEADER: &str = "strongroom-rules";

/// A state that callers of earlier releases do not know. The message must tell it in another field too.
struct NewerState {
    enumeration: &'static str,
    value: i32,
    since: Release,
    /// What such callers get.
    before: i32,
}

const NEWER_STATES: [NewerState; 1] = [NewerState {
    enumeration: "strongroom.request.v1.RequestState",
    value: RequestState::Ended as i32,
    since: Release::new(0, 3),
    before: RequestState::Approved as i32,
}];

/// Figures that callers of earlier releases do not get. Whatever they count, an older figure must go on counting.
pub const NEWER_FIGURES: [(&str, Release); 5] = [
    ("interruptions", Release::new(0, 3)),
    ("docked-in-time", Release::new(0, 3)),
    ("backfilled", Release::new(0, 3)),
    ("unapproved", Release::new(0, 3)),
    ("coverage-unknown", Release::new(0, 4)),
];

/// Newer figures that were split off an older one, under which earlier callers still get them.
const SPLIT_FIGURES: [(&str, &str); 1] = [("coverage-unknown", "gaps")];

/// Kinds of tasks that callers of earlier releases do not get in an inbox, since they could not say what to do about them.
pub const NEWER_TASKS: [(&str, Release); 6] = [
    ("close-lost", Release::new(0, 4)),
    ("correct-camera", Release::new(0, 4)),
    ("refile-items", Release::new(0, 4)),
    ("try-camera", Release::new(0, 4)),
    ("file-receipt", Release::new(0, 4)),
    ("note-ended-request", Release::new(0, 4)),
];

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

    /// The last release whose programs do not name theirs.
    pub const UNSAID: Self = Self::new(0, 3);

    #[must_use]
    pub const fn new(major: u16, minor: u16) -> Self {
        Self { major, minor }
    }

    /// The release that the other side has named. None if it has named none.
    pub fn from_headers(headers: &MetadataMap) -> Result<Option<Self>, Refusal> {
        headers.get(RELEASE_HEADER).map(|said| String::from_utf8_lossy(said.as_bytes()).parse()).transpose()
    }
}

impl FromStr for Release {
    type Err = Refusal;

    fn from_str(text: &str) -> Result<Self, Refusal> {
        match text.splitn(4, '.').map(str::parse).collect::<Result<Vec<u16>, _>>().as_deref() {
            Ok([major, minor] | [major, minor, _]) => Ok(Self::new(*major, *minor)),
            Ok(_) | Err(_) => {
                let given = Message::quoted(text.chars().take(40).collect::<String>());
                Err(Refusal::invalid(msg!(
                    "release-header-invalid",
                    header = RELEASE_HEADER,
                    given,
                    own = Self::OWN.to_string()
                )))
            }
        }
    }
}

impl fmt::Display for Release {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}.{}", self.major, self.minor)
    }
}

/// Refuses a request that says something which this program would not hear.
pub(crate) fn refuse_unknown_fields(shape: &'static Shape, request: &[u8]) -> Result<(), Refusal> {
    let mut unknown = None;
    shape::visit_nested_fields(shape, request, &mut |found| {
        if unknown.is_none() {
            unknown = describe_if_unknown(found);
        }
    });
    unknown.map_or(Ok(()), |message| {
        Err(Refusal { remedy: msg!("hint-upgrade-nodes-first"), ..Refusal::invalid(message) })
    })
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

/// Whether this caller may get answers as they are.
pub(crate) fn needs_no_downgrade(caller: Release) -> bool {
    let named = NEWER_FIGURES.iter().chain(&NEWER_TASKS).map(|(_, since)| *since);
    let changes = NEWER_STATES.iter().map(|state| state.since).chain(named);
    changes.max().is_none_or(|newest| newest <= caller)
}

/// An answer as a node of the caller's release would have given it, with any newer fields beside that.
pub(crate) fn downgrade_answer_for_caller(shape: &'static Shape, answer: &[u8], caller: Release) -> Vec<u8> {
    shape::rewrite_message(shape, answer, &mut |found| {
        if let Some((enumeration, value)) = found.enum_value() {
            return Edit::Set(downgrade_enum_value(caller, enumeration.name, value));
        }
        match found.nested_message_shape().map(|shape| shape.name) {
            Some("strongroom.report.v1.Counted") => downgrade_figure(found.contents, caller),
            Some("strongroom.inbox.v1.InboxEntry") => drop_task_if_newer(found.contents, caller),
            Some(_) | None => Edit::Keep,
        }
    })
}

fn downgrade_figure(encoded: &[u8], caller: Release) -> Edit {
    let Ok(counted) = Counted::decode(encoded) else { return Edit::Keep };
    if !is_newer_than_caller(&NEWER_FIGURES, &counted.figure, caller) {
        return Edit::Keep;
    }
    match SPLIT_FIGURES.iter().find(|(newer, _)| *newer == counted.figure) {
        Some((_, older)) => Edit::Replace(Counted { figure: (*older).to_owned(), ..counted }.encode_to_vec()),
        None => Edit::Drop,
    }
}

fn drop_task_if_newer(encoded: &[u8], caller: Release) -> Edit {
    let is_newer = InboxEntry::decode(encoded).is_ok_and(|task| is_newer_than_caller(&NEWER_TASKS, &task.kind, caller));
    if is_newer { Edit::Drop } else { Edit::Keep }
}

fn is_newer_than_caller(newer: &[(&str, Release)], name: &str, caller: Release) -> bool {
    newer.iter().any(|(listed, since)| *listed == name && caller < *since)
}

fn downgrade_enum_value(caller: Release, enumeration: &str, value: i32) -> i32 {
    let newer = NEWER_STATES.iter().find(|state| state.enumeration == enumeration && state.value == value);
    newer
        .filter(|state| caller < state.since)
        .map_or(value, |state| downgrade_enum_value(caller, enumeration, state.before))
}

const fn parse_version_part(digits: &str) -> u16 {
    match u16::from_str_radix(digits, 10) {
        Ok(part) => part,
        Err(_) => panic!("a part of the version is a small number"),
    }
}

#[cfg(test)]
mod tests;
