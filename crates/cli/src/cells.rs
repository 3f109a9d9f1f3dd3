//! Cells and tables that several commands show alike.

use serde_json::Value;
use strongroom_i18n::cell::{self, Cell};
use strongroom_i18n::table::Page;
use strongroom_i18n::{columns, fields, json};
use strongroom_profile::words::Of;
use strongroom_proto::UNNAMED_HOLD;
use strongroom_proto::catalog::{Prompt, RetentionReason};
use strongroom_types::{UnixMillis, msg};

/// A percentage on the wire, where 0 is none.
pub(crate) fn percent(percent: u32) -> Cell {
    if percent == 0 { Cell::Empty } else { cell::text(format!("{percent} %")) }
}

/// All classes of an item. `open` is never in the list.
pub(crate) fn item_classes(all: &[String], strongest: &str) -> Cell {
    if all.is_empty() { cell::code("class", strongest) } else { cell::codes("class", all) }
}

/// The holds on an item.
pub(crate) fn hold_names(names: &[String]) -> Cell {
    cell::list(
        names,
        |name| if name == UNNAMED_HOLD { Cell::Message(msg!("label-unnamed-hold")) } else { cell::text(name) },
    )
}

/// A flag whose "yes" has a word of its own in a set of codes.
pub(crate) fn yes_or_empty(set: &'static str, is_set: bool) -> Cell {
    if is_set { cell::code(set, "yes") } else { Cell::Empty }
}

/// A time that the cluster sent in a field of text. Other spellings are typed text, and stay as they are.
pub(crate) fn parse_sent_time(text: &str) -> Option<UnixMillis> {
    text.parse().ok().filter(|time: &UnixMillis| time.to_string() == text)
}

/// The same as a cell.
pub(crate) fn parse_time_cell(text: &str) -> Option<Cell> {
    parse_sent_time(text).map(Cell::Time)
}

/// The end of an item's retention, which an open question outlasts.
pub(crate) fn kept_until(unix_ms: Option<i64>, waits: bool) -> Cell {
    let until = cell::kept_until(unix_ms);
    if waits && unix_ms.is_some() {
        Cell::Parts(vec![until, Cell::Aside(Box::new(Cell::Message(msg!("label-question-open"))))])
    } else {
        until
    }
}

/// The end of one reason to keep an item.
pub(crate) fn retention_reason_end_cell(it: &RetentionReason) -> Cell {
    if it.waits {
        cell::period_end(it.until_unix_ms).or(Cell::Message(msg!("label-until-decided")))
    } else {
        cell::kept_until(it.until_unix_ms)
    }
}

/// An answer as JSON, with a further key.
pub(crate) fn json_with_extra_key(answer: &impl prost::Name, key: &str, value: impl Into<Value>) -> Value {
    let mut json = json::message_to_json(answer);
    json[key] = value.into();
    json
}

/// The disk of a part of an erasure. A replica of the metadata has none: it erases keys.
pub(crate) fn erasure_disk(disk_id: &[u8]) -> Cell {
    if disk_id.is_empty() { cell::code("disk", "(keys)") } else { cell::text(hex::encode(disk_id)) }
}

/// Long-term triggers that somebody has to decide about, with the commands that do.
pub(crate) fn print_trigger_prompts(page: &mut Page, prompts: &[Prompt]) {
    let columns = columns![it: Prompt;
        trigger: cell::agency_word(&[Of::Trigger], &it.trigger), circumstance: it.words, article, rule,
    ];
    page.write_table_if_any(prompts, &columns);
    for prompt in prompts {
        page.write_line("");
        page.write_fields(
            fields![set_it: prompt.command, burn_a_disc_too: prompt.disc, does_not_apply: prompt.dismissal],
        );
    }
}

/// What to do about these nodes, whose removed media an erasure waits for. None without any.
pub(crate) fn removed_media_hint(nodes: impl Iterator<Item = u64>) -> Option<strongroom_types::Message> {
    let nodes: std::collections::BTreeSet<_> = nodes.map(strongroom_types::NodeId).collect();
    let names = strongroom_types::Joint::Comma.join(nodes.iter().map(ToString::to_string));
    (!nodes.is_empty()).then(|| msg!("erasure-awaits-removed-media", nodes = names))
}
