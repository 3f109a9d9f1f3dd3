//! `strongroom inbox`: what waits for the caller.

use clap::Args;
use strongroom_proto::inbox::ListInboxRequest;

use crate::failure::Failure;
use crate::json;
use crate::session::{Globals, Usual};

#[derive(Debug, Args)]
pub(crate) struct Inbox {
    /// What you began, while it is the turn of others
    #[arg(long)]
    waiting: bool,
}

impl Inbox {
    pub(crate) async fn run(self, globals: &Globals) -> Result<(), Failure> {
        let (inbox, output) = (globals.client(Usual::Legal)?.ask(ListInboxRequest {}).await?, globals.output());
        let entries = if self.waiting { &inbox.waiting } else { &inbox.entries };
        let columns = ["due", "inbox.task=kind", "about=subject", "text", "person=from", "roles", "record"];
        output.things(&entries.iter().map(json::of).collect::<Vec<_>>(), &columns)?;
        for list in &inbox.cut_lists {
            let more = output.pick("More may wait in the ", "此类事项较多，可能还有未列出的：");
            output.talk(format!("{more}{}", output.lang.value("inbox.list", &format!("{list} list"))));
        }
        Ok(())
    }
}
