//! The inbox. `custody::inbox` decides whose turn it is, and [`watch`] adds the entries that custody cannot see.

mod watch;

use strongroom_custody::inbox::{self, Entry};
use strongroom_profile::inbox::Kind;
use strongroom_proto::inbox::*;

use super::{
    device::{self, RecordedMove},
    prelude::*,
};

/// Free text is truncated to about a line. The request, case or other subject still has all of it.
const TEXT_CHARS_MAX: usize = 120;

service! { inbox_service_server::InboxService, caller, asked;
    list_inbox(ListInboxRequest) => caller.read_authorized(Act::InboxList, asked, list).await?;
}

fn list(look: &ReadContext<'_>, _: ListInboxRequest) -> Result<ListInboxResponse, Stop> {
    let mut inbox = inbox::build_inbox(look.rows, &look.principal, look.node.system.clock.wall())?;
    watch::add_monitoring_entries(look, &mut inbox)?;
    inbox.entries.iter_mut().try_for_each(|entry| add_device_move_details(look, entry))?;
    Ok(ListInboxResponse {
        entries: inbox.entries.into_iter().map(entry_to_wire).collect(),
        waiting: inbox.waiting.into_iter().map(entry_to_wire).collect(),
        cut_lists: to_strings(inbox.cut),
        now_unix_ms: look.now()?.0,
    })
}

/// The notice of a camera that has come to the unit names only the camera. The rest is in the ledger.
fn add_device_move_details(look: &ReadContext<'_>, entry: &mut Entry) -> Result<(), RowError> {
    let is_device_notice = entry.kind == Kind::ReadNotice && entry.detail == "DEVICE_RECEIVED";
    if is_device_notice
        && let Some(seq) = entry.seq
        && let Some(RecordedMove { from, reason, backdated_to }) = device::read_move_from_ledger(look.rows, seq)?
    {
        let device = &entry.text;
        let time = backdated_to.or(entry.since).unwrap_or_default();
        entry.concern = msg!("device-came-from-unit", device, unit = from, time, reason);
    }
    Ok(())
}

fn entry_to_wire(mut entry: Entry) -> InboxEntry {
    let is_told_only_here = matches!(entry.kind, Kind::Help | Kind::ReadAnswer | Kind::TendMachines);
    if !is_told_only_here && let Some((end, _)) = entry.text.char_indices().nth(TEXT_CHARS_MAX) {
        entry.text.replace_range(end.., "…");
    }
    InboxEntry {
        kind: entry.kind.name().to_owned(),
        subject: entry.subject,
        text: if entry.concern.is_empty() { entry.text } else { entry.concern.render_english() },
        text_typed: typed::message_to_wire(&entry.concern),
        problem: entry.problem,
        detail: entry.detail,
        from: text_or_empty(entry.from),
        unit_id: text_or_empty(entry.unit),
        items: entry.items,
        since_unix_ms: entry.since.map(|at| at.0),
        due_unix_ms: entry.due.map(|at| at.0),
        needs_signature: entry.needs_signature,
        roles: to_strings(entry.roles),
        rule: entry.rule,
        record_seq: entry.seq.map(|seq| seq.0),
        item_id: entry.item.map(Into::into).unwrap_or_default(),
    }
}
