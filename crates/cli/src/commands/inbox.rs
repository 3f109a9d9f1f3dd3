//! `strongroom inbox`: what waits for the caller.

use clap::{Args, Subcommand};
use strongroom_client::Failure;
use strongroom_i18n::{cell, columns};
use strongroom_proto::inbox::{AskHelpRequest, CloseHelpRequest, InboxEntry, ListInboxRequest};
use strongroom_proto::request;
use strongroom_terminal::parse;
use strongroom_terminal::session::{Globals, UsualRole};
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
        #[arg(value_parser = parse::parse_record_number)]
        record: u64,
        #[arg(long)]
        text: Option<String>,
    },
}

impl Note {
    async fn ask_for_help_or_close_note(self, globals: &Globals) -> Result<(), Failure> {
        let client = globals.connect_client(UsualRole::Legal)?;
        match self {
            Self::Ask { person, text } => {
                let asked = client.ask(request!(AskHelpRequest { to: &person, text })).await?;
                shown::print_change_and_record(globals, "person", person, asked.record_seq)
            }
            Self::Close { person, record, text } => {
                let request = request!(CloseHelpRequest { from: &person, note_record_seq: record, answer: text });
                shown::print_change_and_record(globals, "person", person, client.ask(request).await?.record_seq)
            }
        }
    }
}

impl Inbox {
    pub(crate) async fn run(self, globals: &Globals) -> Result<(), Failure> {
        if let Some(note) = self.note {
            return note.ask_for_help_or_close_note(globals).await;
        }
        let inbox = globals.connect_client(UsualRole::Legal)?.ask(ListInboxRequest {}).await?;
        let output = globals.output();
        let entries = if self.waiting { &inbox.waiting } else { &inbox.entries };
        let columns = columns![it: InboxEntry;
            due: cell::period_end(it.due_unix_ms), task: cell::code("inbox_task", &it.kind), about: it.subject,
            text: if it.text_typed.is_some() { cell::message_from_wire(&it.text, &it.text_typed) } else { cell::text(&it.text) },
            person: it.from, roles: cell::codes("role", &it.roles),
            record: cell::record_from_wire(it.record_seq),
        ];
        output.print_rows(entries, &columns)?;
        for list in &inbox.cut_lists {
            let more = output.lang.render(&msg!("inbox-list-truncated"));
            output.warn(more + &cell::code("inbox_list", format!("{list} list")).render(output.lang));
        }
        Ok(())
    }
}
