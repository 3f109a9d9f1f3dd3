//! `strongroom inbox`: what waits for the caller.

use clap::{Args, Subcommand};
use strongroom_client::Failure;
use strongroom_i18n::json;
use strongroom_proto::inbox::{AskHelpRequest, CloseHelpRequest, ListInboxRequest};
use strongroom_terminal::session::{Globals, Usual};
use strongroom_terminal::shown;
use strongroom_types::{PrincipalId, msg};

#[derive(Debug, Args)]
pub(crate) struct Inbox {
    #[arg(long)]
    waiting: bool,
    #[command(subcommand)]
    note: Option<Note>,
}

#[derive(Debug, Subcommand)]
enum Note {
    Ask {
        person: PrincipalId,
        #[arg(long)]
        text: String,
    },
    Close {
        person: PrincipalId,
        record: u64,
        #[arg(long)]
        text: Option<String>,
    },
}

impl Note {
    async fn run(self, globals: &Globals) -> Result<(), Failure> {
        let client = globals.client(Usual::Legal)?;
        match self {
            Self::Ask { person, text } => {
                let asked = client.ask(AskHelpRequest { to: person.to_string(), text, ..Default::default() }).await?;
                shown::done(globals, "person", person, asked.record_seq)
            }
            Self::Close { person, record, text } => {
                let (from, answer) = (person.to_string(), text.unwrap_or_default());
                let request = CloseHelpRequest { from, note_record_seq: record, answer, ..Default::default() };
                shown::done(globals, "person", person, client.ask(request).await?.record_seq)
            }
        }
    }
}

impl Inbox {
    pub(crate) async fn run(self, globals: &Globals) -> Result<(), Failure> {
        if let Some(note) = self.note {
            return note.run(globals).await;
        }
        let (inbox, output) = (globals.client(Usual::Legal)?.ask(ListInboxRequest {}).await?, globals.output());
        let entries = if self.waiting { &inbox.waiting } else { &inbox.entries };
        let columns = ["due", "inbox.task=kind", "about=subject", "text", "person=from", "roles", "record"];
        output.things(&entries.iter().map(json::of).collect::<Vec<_>>(), &columns)?;
        for list in &inbox.cut_lists {
            let more = output.render(&msg!("inbox-list-truncated"));
            output.warn(format!("{more}{}", output.lang.value("inbox.list", &format!("{list} list"))));
        }
        Ok(())
    }
}
