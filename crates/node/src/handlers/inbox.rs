//! The inbox. `custody::inbox` decides whose turn it is, and [`watch`] adds the entries that custody cannot see.

mod watch;

use strongroom_custody::inbox::{self, Entry};
use strongroom_profile::inbox::Kind;
use strongroom_proto::inbox::*;

use super::prelude::*;

/// Free text is truncated to about a line. The request, case or other subject still has all of it.
const TEXT_CHARS_MAX: usize = 120;

service! { inbox_service_server::InboxService, caller, asked;
    list_inbox(ListInboxRequest) => caller.look(Act::InboxList, asked, list).await?;
}

fn list(look: &ReadContext<'_>, _: ListInboxRequest) -> Result<ListInboxResponse, Stop> {
    let mut inbox = inbox::of(look.rows, &look.principal, look.node.system.clock.wall())?;
    watch::add(look, &mut inbox)?;
    Ok(ListInboxResponse {
        entries: inbox.entries.into_iter().map(message).collect(),
        waiting: inbox.waiting.into_iter().map(message).collect(),
        cut_lists: texts(inbox.cut),
        now_unix_ms: look.now()?.0,
    })
}

fn message(mut entry: Entry) -> InboxEntry {
    let is_told_only_here = matches!(entry.kind, Kind::Help | Kind::ReadAnswer | Kind::TendMachines);
    if !is_told_only_here && let Some((end, _)) = entry.text.char_indices().nth(TEXT_CHARS_MAX) {
        entry.text.replace_range(end.., "…");
    }
    InboxEntry {
        kind: entry.kind.name().to_owned(),
        subject: entry.subject,
        text: if entry.concern.is_empty() { entry.text } else { entry.concern.english() },
        text_typed: typed::one(&entry.concern),
        detail: entry.detail,
        from: text(entry.from),
        unit_id: text(entry.unit),
        items: entry.items,
        since_unix_ms: entry.since.map(|at| at.0),
        due_unix_ms: entry.due.map(|at| at.0),
        needs_signature: entry.needs_signature,
        roles: texts(entry.roles),
        rule: entry.rule,
        record_seq: entry.seq.map(|seq| seq.0),
        item_id: entry.item.map(Into::into).unwrap_or_default(),
    }
}
