//! Shows what stays beside the items of a disposal or a removal.

use serde_json::Value;
use strongroom_i18n::table::Page;
use strongroom_i18n::{cell, columns, json, staying::summary};
use strongroom_proto::disposal::{Staying, StayingItem};
use strongroom_terminal::output::Output;

pub(crate) fn print_staying_items(page: &mut Page, staying: Option<&Staying>) {
    let Some((staying, summary)) = staying.zip(staying.and_then(summary)) else { return };
    let columns = columns![it: StayingItem;
        item_that_stays: it.item_id, item_that_goes: it.beside_item_id, in_common: cell::code("shares", &it.tie),
        why: cell::message_from_wire(&it.why, &it.why_typed),
    ];
    page.write_line("");
    page.write_message(summary);
    page.write_table_if_any(&staying.items, &columns);
}

pub(crate) fn warn_of_staying_items(output: Output, staying: Option<&Staying>) {
    if staying.and_then(summary).is_some() {
        output.print_page_to_stderr(|page| print_staying_items(page, staying));
    }
}

/// An item of a dry run as JSON, with what stays beside it.
pub(crate) fn add_staying_to_json(mut planned: Value, item_id: &[u8], staying: &Staying) -> Value {
    planned["staying"] =
        staying.items.iter().filter(|it| it.beside_item_id == item_id).map(json::message_to_json).collect();
    planned
}
