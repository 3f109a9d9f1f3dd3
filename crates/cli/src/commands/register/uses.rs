//! `strongroom register uses`: what was shown and handed out, in the agency's own forms.

use clap::Args;
use serde_json::Value;
use strongroom_client::Failure;
use strongroom_i18n::json;
use strongroom_proto::report::{ListUsesRequest, Use};
use strongroom_terminal::parse;
use strongroom_terminal::session::{Globals, Usual};
use strongroom_terminal::shown::{or_empty, tell_of_more};
use strongroom_types::{UnitId, UnixMillis};

use crate::act::Act;

/// Which uses to list.
#[derive(Debug, Args)]
pub(crate) struct Uses {
    #[arg(long, value_name = "NAME")]
    register: Option<String>,
    #[arg(long, value_enum)]
    act: Option<Act>,
    #[arg(long)]
    unit: Option<UnitId>,
    #[arg(long, value_name = "TIME")]
    from: Option<UnixMillis>,
    #[arg(long, value_parser = parse::end, value_name = "TIME")]
    to: Option<UnixMillis>,
    #[arg(long, default_value_t = 1000, value_name = "COUNT")]
    limit: usize,
}

impl Uses {
    pub(super) async fn run(self, globals: &Globals) -> Result<(), Failure> {
        let request = ListUsesRequest {
            unit_id: or_empty(self.unit),
            act: self.act.map(Act::name).unwrap_or_default(),
            register: or_empty(self.register.as_ref()),
            from_unix_ms: self.from.map(|from| from.0),
            to_unix_ms: self.to.map(|to| to.0),
            ..Default::default()
        };
        let listed = globals.client(Usual::UnitHead)?.list(request, self.limit).await?;
        tell_of_more(globals, listed.is_cut);
        let uses: Vec<_> = listed.rows.iter().map(json::of).collect();
        let columns = [
            "when=at",
            "act",
            "request",
            "items",
            "shown by=by",
            "requester",
            "approved by=approvers",
            "reason",
            "basis",
            "register=title",
            "record",
        ];
        if self.register.is_none() {
            return globals.output().things(&uses, &columns);
        }
        form(globals, &uses, &listed.rows)
    }
}

/// A register as the agency's text has it: its fields under their own words, and what the cluster adds to each line.
fn form(globals: &Globals, uses: &[Value], rows: &[Use]) -> Result<(), Failure> {
    let added = ["shown by=by", "approved by=approvers", "request", "record"];
    let lang = globals.output().lang;
    let fields = rows.first().map_or(&[][..], |first| &first.fields);
    // The words are those of a profile, and the process ends once they are printed.
    let words = fields.iter().map(|field| &*field.words.clone().leak());
    let heads = words.chain(added.iter().map(|column| json::shown(lang, &Value::Null, column).0)).collect::<Vec<_>>();
    let line = |(row, json): (&Use, &Value)| {
        let text = |name: &str| row.fields.iter().find(|field| field.name == name).map(|field| field.text.clone());
        let given = fields.iter().map(|field| text(&field.name).unwrap_or_default());
        given.chain(added.iter().map(|column| json::shown(lang, json, column).1)).collect()
    };
    let lines: Vec<Vec<String>> = rows.iter().zip(uses).map(line).collect();
    globals.output().list(&Value::from(uses), &heads, &lines)
}
