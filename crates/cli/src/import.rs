//! The common part of `device import`, `case import` and `principal import`.

use std::path::PathBuf;

use clap::Args;
use strongroom_client::{Client, Failure};
use strongroom_i18n::{cell, columns, text_file};
use strongroom_import::{Plan, Register, Row, State};
use strongroom_terminal::{parse, session::Globals};
use strongroom_types::{UnitId, msg};

#[derive(Debug, Args)]
pub(crate) struct Import {
    file: PathBuf,
    #[arg(long)]
    unit: Option<UnitId>,
    #[arg(long = "map", value_name = "WORD=CODE", value_parser = parse::parse_name_and_value)]
    meanings: Vec<(String, String)>,
    #[arg(long)]
    apply: bool,
}

impl Import {
    pub(crate) async fn import_spreadsheet_into_register(
        self,
        globals: &Globals,
        client: &Client,
        register: Register,
    ) -> Result<(), Failure> {
        let bytes = text_file::read_bytes(&self.file).map_err(Failure::file_error_mapper("read", &self.file))?;
        let output = globals.output();
        let unit = self.unit.as_ref().map_or("", UnitId::as_str);
        let meanings = parse::collect_unique_pairs(self.meanings.clone())?;
        let planned = strongroom_import::plan_rows(client, register, bytes.to_vec(), (unit, &meanings));
        let Plan { mut rows, note, unknown } = Box::pin(planned).await?;
        let bar = output.new_count_progress_bar("rows", rows.len() as u64);
        let mut ended = Ok(());
        if self.apply {
            ended = Box::pin(strongroom_import::register_people_in_batches(client, &mut rows)).await;
        }
        if self.apply && ended.is_ok() {
            for row in &mut rows {
                ended = Box::pin(row.submit_if_new(client)).await;
                bar.inc(1);
                if ended.is_err() {
                    break;
                }
            }
        }
        bar.finish_and_clear();
        let columns = columns![it: Row;
            row: it.place, name, details, plan: cell::code("plan", it.state.name()),
            problem: it.problem().map(|problem| output.lang.render(problem)),
        ];
        output.print_rows_with_json(
            &rows.iter().map(|row| columns.fields_of_row(row).to_json()).collect(),
            &rows,
            &columns,
        )?;
        note.iter().for_each(|note| output.warn(note));
        crate::mapping::warn_of_unknown_words(output, &unknown);
        ended?;
        if rows.iter().any(|row| matches!(row.state, State::New(_))) {
            output.warn(msg!("hint-import-apply"));
        }
        match rows.iter().filter(|row| matches!(row.state, State::Bad(_))).count() {
            0 => Ok(()),
            count => Err(Failure::failed(msg!("import-bad-rows", count)).or_hint(msg!("hint-import-again"))),
        }
    }
}
