//! Values that records hold and nodes send in small fixed forms, such as `P12M` or `li (legal)`. A form is read only under
//! its own head, and what people typed in it stays as it is.

use strongroom_types::{Message, Role, msg};

use super::{parse_instant, render, translate_stored_value};
use crate::{Lang, version_1, words};

/// `text` in Chinese, if it has a form of the section that begins with `head`.
pub(super) fn translate(head: &str, text: &str) -> Option<String> {
    // A row of values is read one by one.
    if text.contains("; ") || text.contains('\n') {
        return None;
    }
    let message = match head {
        "approved_by" => parse_approver(text),
        "basis" => parse_basis(text),
        "copy_place" => parse_copy_place(text),
        "covers" => parse_query_condition(text),
        "facts" => parse_mandate(text).or_else(|| parse_detail(text)),
        "floor" => parse_minimum_retention(text),
        "follows_it" => version_1::recognise_among_ids(&KEEPERS, text),
        "found" => parse_inspection_finding(text),
        "state" => version_1::recognise_among_ids(&STATES, text),
        _ => None,
    };
    message.as_ref().map(render)
}

/// Where the cluster knows a copy to be. People name other places in their own words.
const COPIES: [&str; 5] =
    ["the-backups-in-place", "the-copy-at-station", "the-copy-handed-out", "the-copy-on-carrier", "the-copy-on-disc"];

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

fn parse_copy_place(text: &str) -> Option<Message> {
    if text == strongroom_types::message::FILE_WITHOUT_DEVICE {
        return Some(msg!("stored-copy-without-device"));
    }
    match text.strip_suffix(strongroom_types::message::OR_UPLOADED_FILE) {
        Some(place) => {
            Some(msg!("stored-copy-or-uploaded-file", place = version_1::recognise_among_ids(&COPIES, place)?))
        }
        None => version_1::recognise_among_ids(&COPIES, text),
    }
}

/// `li (legal)`.
fn parse_approver(text: &str) -> Option<Message> {
    let (person, role) = text.strip_suffix(')')?.rsplit_once(" (")?;
    Some(msg!("stored-approver", person, role = Message::term(role.parse::<Role>().ok()?)))
}

/// Why somebody could view or approve.
fn parse_basis(text: &str) -> Option<Message> {
    let review = || text.strip_prefix("review ")?.split_once(" in list ");
    let review = review().map(|(document, list)| msg!("stored-basis-review", document, list));
    review
        .or_else(|| Some(msg!("stored-basis-appointment", person = text.strip_prefix("appointment by ")?)))
        .or_else(|| Some(msg!("stored-basis-delegation", person = text.strip_prefix("delegation by ")?)))
        .or_else(|| version_1::recognise_among_ids(&["the-activity", "the-case"], text))
}

/// `unit=U1`, in a query. Other names are those of labels.
fn parse_query_condition(text: &str) -> Option<Message> {
    let (name, value) = text.split_once('=')?;
    let is_ours = ["unit", "device", "activity", "from", "to"].contains(&name);
    let name = if is_ours { words::find_column_head(Lang::Zh, name).unwrap_or(name) } else { name };
    Some(Message::text(format!("{name}={}", translate_stored_value(value))))
}

/// `17 as head until TIME`.
fn parse_mandate(text: &str) -> Option<Message> {
    let (record, rest) = text.split_once(" as ")?;
    let (role, until) = rest.split_once(" until ").filter(|(_, until)| parse_instant(until).is_some())?;
    Some(msg!("stored-mandate", record, role = Message::term(role), until = translate_stored_value(until)))
}

/// `way=issue`.
fn parse_detail(text: &str) -> Option<Message> {
    // A name in Chinese was translated already, and what follows it may be typed text.
    let (name, value) = text.split_once('=').filter(|(name, _)| name.is_ascii())?;
    let value = if ["way", "shows_time"].contains(&name) {
        render(&Message::term(value))
    } else {
        translate_stored_value(value)
    };
    Some(Message::text(format!("{}={value}", words::chinese_detail_name(name).unwrap_or(name))))
}

/// `P12M`.
fn parse_minimum_retention(text: &str) -> Option<Message> {
    Some(msg!("the-months", months = text.strip_prefix('P')?.strip_suffix('M')?.parse::<u32>().ok()?))
}

/// `not met: NOTE`.
fn parse_inspection_finding(text: &str) -> Option<Message> {
    let (result, note) = text.split_once(": ").filter(|(result, _)| ["met", "not met"].contains(result))?;
    Some(Message::text(Lang::Zh.join_with_colon(super::translate_fact("found", result), note)))
}

#[cfg(test)]
mod tests {
    #[test]
    fn the_copy_of_an_item_without_a_device_is_told_in_chinese() {
        let told = super::translate("copy_place", strongroom_types::message::FILE_WITHOUT_DEVICE);
        assert_eq!(told.as_deref(), Some("上传或制作时所用的文件（非设备摄录）"));
    }
}
