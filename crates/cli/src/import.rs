//! What `device import`, `case import` and `principal import` share.

use std::path::PathBuf;

use clap::Args;
use serde_json::json;
use strongroom_client::{Client, Failure};
use strongroom_i18n::text_file;
use strongroom_import::{Plan, Register, State};
use strongroom_terminal::session::Globals;
use strongroom_types::{UnitId, msg};

#[derive(Debug, Args)]
pub(crate) struct Import {
    /// The spreadsheet, as XLSX or CSV, with a row of headings
    file: PathBuf,
    /// Unit of the rows that name none
    #[arg(long)]
    unit: Option<UnitId>,
    /// Enter the new rows; without this, only the plan is shown
    #[arg(long)]
    apply: bool,
}

impl Import {
    pub(crate) async fn run(self, globals: &Globals, client: &Client, register: Register) -> Result<(), Failure> {
        let bytes = text_file::read_bytes(&self.file).map_err(Failure::file("read", &self.file))?;
        let (output, unit) = (globals.output(), self.unit.as_ref().map_or("", UnitId::as_str));
        let Plan { mut rows, note } = Box::pin(strongroom_import::plan(client, register, &bytes, unit)).await?;
        let (bar, mut ended) = (output.counter("rows", rows.len() as u64), Ok(()));
        for row in rows.iter_mut().filter(|_| self.apply) {
            ended = Box::pin(row.enter(client)).await;
            bar.inc(1);
            if ended.is_err() {
                break;
            }
        }
        bar.finish_and_clear();
        let shown = rows.iter().map(|row| {
            let problem = row.state.problem().map(|problem| output.say(problem));
            json!({ "row": row.place, "name": row.name, "details": row.details, "plan": row.state.name(), "problem": problem })
        });
        output.things(&shown.collect::<Vec<_>>(), &["row", "name", "details", "plan", "problem"])?;
        note.iter().for_each(|note| output.talk(output.say(note)));
        ended?;
        if rows.iter().any(|row| matches!(row.state, State::New(_))) {
            output.talk(output.say(&msg!("hint-import-apply")));
        }
        match rows.iter().filter(|row| row.state.problem().is_some()).count() {
            0 => Ok(()),
            count => Err(Failure::failed(msg!("import-bad-rows", count)).hint(msg!("hint-import-again"))),
        }
    }
}
