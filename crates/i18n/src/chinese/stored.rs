//! Values that records hold and nodes send in small fixed forms, such as `P12M` or `li (legal)`. A form is read only under
//! its own head, and what people typed in it stays as it is.

use strongroom_types::{Message, Role, msg};

use super::{instant, plain, render};
use crate::{Lang, version_1, words};

/// `text` in Chinese, if it has a form of the section that begins with `head`.
pub(super) fn read(head: &str, text: &str) -> Option<String> {
    // A row of values is read one by one.
    if text.contains("; ") || text.contains('\n') {
        return None;
    }
    let message = match head {
        "approved_by" => approver(text),
        "basis" => basis(text),
        "copy_place" => copy_place(text),
        "covers" => condition(text),
        "facts" => mandate(text).or_else(|| detail(text)),
        "floor" => floor(text),
        "follows_it" => version_1::one_of(&KEEPERS, text),
        "found" => found(text),
        "state" => version_1::one_of(&STATES, text),
        _ => None,
    };
    message.as_ref().map(render)
}

/// Where the cluster knows a copy to be. People name other places in their own words.
const COPIES: [&str; 4] = ["the-copy-at-station", "the-copy-handed-out", "the-copy-on-carrier", "the-copy-on-disc"];

/// States of nodes and disks in records of rules version 1.
const STATES: [&str; 6] = [
    "state-class-defined",
    "state-disk-count",
    "state-lost-since",
    "state-rules-raised",
    "state-shard-place",
    "state-voters-changed",
];

/// The things that can keep an item.
const KEEPERS: [&str; 5] = ["the-case", "the-hold", "the-profile", "the-retention-extension-by-person", "the-trigger"];

fn copy_place(text: &str) -> Option<Message> {
    match text.strip_suffix(strongroom_types::message::OR_UPLOADED_FILE) {
        Some(place) => Some(msg!("stored-copy-or-uploaded-file", place = version_1::one_of(&COPIES, place)?)),
        None => version_1::one_of(&COPIES, text),
    }
}

/// `li (legal)`.
fn approver(text: &str) -> Option<Message> {
    let (person, role) = text.strip_suffix(')')?.rsplit_once(" (")?;
    Some(msg!("stored-approver", person, role = Message::term(role.parse::<Role>().ok()?)))
}

/// Why somebody could view or approve.
fn basis(text: &str) -> Option<Message> {
    let review = || text.strip_prefix("review ")?.split_once(" in list ");
    let review = review().map(|(document, list)| msg!("stored-basis-review", document, list));
    review
        .or_else(|| Some(msg!("stored-basis-appointment", person = text.strip_prefix("appointment by ")?)))
        .or_else(|| Some(msg!("stored-basis-delegation", person = text.strip_prefix("delegation by ")?)))
        .or_else(|| version_1::one_of(&["the-activity", "the-case"], text))
}

/// `unit=U1`, in a query. Other names are those of labels.
fn condition(text: &str) -> Option<Message> {
    let (name, value) = text.split_once('=')?;
    let is_ours = ["unit", "device", "activity", "from", "to"].contains(&name);
    let name = words::head(Lang::Zh, name).filter(|_| is_ours).unwrap_or(name);
    Some(Message::text(format!("{name}={}", plain(value))))
}

/// `17 as head until TIME`.
fn mandate(text: &str) -> Option<Message> {
    let (record, rest) = text.split_once(" as ")?;
    let (role, until) = rest.split_once(" until ").filter(|(_, until)| instant(until).is_some())?;
    Some(msg!("stored-mandate", record, role = Message::term(role), until = plain(until)))
}

/// `way=issue`.
fn detail(text: &str) -> Option<Message> {
    // A name in Chinese was translated already, and what follows it may be typed text.
    let (name, value) = text.split_once('=').filter(|(name, _)| name.is_ascii())?;
    let value = if ["way", "shows_time"].contains(&name) { render(&Message::term(value)) } else { plain(value) };
    Some(Message::text(format!("{}={value}", words::detail(name).unwrap_or(name))))
}

/// `P12M`.
fn floor(text: &str) -> Option<Message> {
    Some(msg!("the-months", months = text.strip_prefix('P')?.strip_suffix('M')?.parse::<u32>().ok()?))
}

/// `not met: NOTE`.
fn found(text: &str) -> Option<Message> {
    let (result, note) = text.split_once(": ").filter(|(result, _)| ["met", "not met"].contains(result))?;
    Some(Message::text(Lang::Zh.pair(super::fact("found", result), note)))
}
