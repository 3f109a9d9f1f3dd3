//! `strongroom copy-out`: granted footage as plain files, without the forms and histories of a package.

use std::path::PathBuf;

use clap::Args;
use strongroom_client::{CopyOutError, Failure, copy_out::DigestsToCompare};
use strongroom_i18n::{cell, keys};
use strongroom_terminal::parse;
use strongroom_terminal::session::{Globals, UsualRole};
use strongroom_types::{Reason, RequestId, msg};

use crate::copied::{Bars, columns, written_files_cell};

#[derive(Debug, Args)]
pub(crate) struct CopyOut {
    request: RequestId,
    #[arg(long, value_name = "DIR")]
    to: PathBuf,
    #[arg(long = "field", value_parser = parse::parse_name_and_value, value_name = "NAME=VALUE")]
    fields: Vec<(String, String)>,
    #[arg(long)]
    sha256: bool,
}

impl CopyOut {
    pub(crate) async fn run(self, globals: &Globals) -> Result<(), Failure> {
        let output = globals.output();
        let client = globals.connect_client(UsualRole::Archivist)?;
        crate::protected::warn_if_request_has_protected_items(globals, &client, self.request).await?;
        let mut bars = Bars::new(output);
        let compared = if self.sha256 { DigestsToCompare::Both } else { DigestsToCompare::Blake3 };
        let copied = client
            .copy_out(self.request, &parse::collect_unique_pairs(self.fields)?, compared, &self.to, |progress| {
                bars.show_progress(&progress)
            })
            .await;
        bars.finish();
        if matches!(&copied, Err(CopyOutError::Client(error)) if error.is_refused_for(Reason::ShardsMissing)) {
            output.warn(msg!("copy-out-others-copied", request = self.request));
        }
        let copied = copied?;
        let json = keys![copied;
            request, session: cell::text(copied.session), begun, ended, items: written_files_cell(&copied.items),
        ];
        output.print_json_or_text(&json.to_json(), |page| page.write_table_if_any(&copied.items, &columns()))
    }
}
