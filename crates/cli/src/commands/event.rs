//! `strongroom event`: the feed for other systems.

mod answer;
mod feed;
mod forward;
mod syslog;
mod trust;

use clap::Subcommand;
use serde_json::json;
use strongroom_client::Failure;
use strongroom_i18n::{cell, columns, json};
use strongroom_proto::event::{Event as Told, ListEventsRequest};
use strongroom_terminal::session::{Globals, UsualRole};
use strongroom_types::{limits, msg};

#[derive(Debug, Subcommand)]
pub(crate) enum Event {
    List {
        #[arg(long, value_name = "CURSOR", default_value = "", hide_default_value = true)]
        after: String,
        #[arg(long, default_value_t = 100, value_parser = clap::value_parser!(u32).range(1..))]
        limit: u32,
    },
    Forward(forward::Forward),
    Syslog(syslog::Syslog),
}

impl Event {
    pub(crate) async fn run(self, globals: &Globals) -> Result<(), Failure> {
        let usual = if matches!(self, Self::Syslog(_)) { UsualRole::Auditor } else { UsualRole::System };
        let client = globals.connect_client(usual)?;
        let output = globals.output();
        let (mut after, limit) = match self {
            Self::Forward(forward) => return Box::pin(forward.run(output, &client)).await,
            Self::Syslog(syslog) => return Box::pin(syslog.run(output, &client)).await,
            Self::List { after, limit } => (after, limit as usize),
        };
        let mut events = Vec::new();
        let mut is_all = false;
        while !is_all && events.len() < limit {
            let page_size = u32::try_from((limit - events.len()).min(limits::PAGE_ROWS_MAX)).expect("a page is small");
            let page = client.ask(ListEventsRequest { after, page_size, ..Default::default() }).await?;
            events.extend(page.events);
            (after, is_all) = (page.cursor, page.caught_up);
        }
        let columns = columns![it: Told;
            when: cell::time(it.at_unix_ms), event: cell::code("event", &it.kind), about: it.subject, cases: it.case_ids,
            items: it.item_ids.len() as u64, record: cell::record_from_wire(it.record_seq),
        ];
        let all = json!({ "events": events.iter().map(json::message_to_json).collect::<Vec<_>>(), "cursor": after, "caught_up": is_all });
        output.print_rows_with_json(&all, &events, &columns)?;
        output.warn(msg!("hint-feed-go-on", cursor = after));
        Ok(())
    }
}
