//! `strongroom copy-out`: granted footage as plain files, without the forms and histories of a package.

use std::path::PathBuf;

use clap::Args;
use serde_json::json;
use strongroom_client::CopyOutError;
use strongroom_client::Failure;
use strongroom_terminal::parse;
use strongroom_terminal::session::{Globals, Usual};
use strongroom_types::RequestId;
use strongroom_types::{Reason, msg};

use crate::copied::{Bars, ITEMS, item_json};

#[derive(Debug, Args)]
pub(crate) struct CopyOut {
    request: RequestId,
    #[arg(long, value_name = "DIR")]
    to: PathBuf,
    #[arg(long = "field", value_parser = parse::pair, value_name = "NAME=VALUE")]
    fields: Vec<(String, String)>,
}

impl CopyOut {
    pub(crate) async fn run(self, globals: &Globals) -> Result<(), Failure> {
        let output = globals.output();
        let client = globals.client(Usual::Archivist)?;
        let mut bars = Bars::new(output);
        let copied =
            client.copy_out(self.request, &parse::once(self.fields)?, &self.to, |progress| bars.tell(&progress)).await;
        bars.finish();
        if matches!(&copied, Err(CopyOutError::Client(error)) if error.is(Reason::ShardsMissing)) {
            output.warn(msg!("copy-out-others-copied", request = self.request));
        }
        let copied = copied?;
        let json = json!({
            "request": copied.request.to_string(),
            "session": copied.session.to_string(),
            "begun": copied.begun.0,
            "ended": copied.ended.0,
            "items": copied.items.iter().map(item_json).collect::<Vec<_>>(),
        });
        output.show(&json, |page| page.things(&json["items"], &ITEMS))
    }
}
