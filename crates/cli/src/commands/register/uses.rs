//! `strongroom register uses`: what was shown and handed out, in the agency's own forms.

use clap::Args;
use strongroom_client::Failure;
use strongroom_i18n::cell::{self, Cell, Columns, Fields, ToCell as _};
use strongroom_i18n::{columns, hand_over, reasons};
use strongroom_proto::report::{Field, ListUsesRequest, Use};
use strongroom_proto::request;
use strongroom_terminal::output::Format;
use strongroom_terminal::parse;
use strongroom_terminal::session::{Globals, UsualRole};
use strongroom_terminal::shown;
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
    #[arg(long, value_parser = parse::parse_period_end, value_name = "TIME")]
    to: Option<UnixMillis>,
    #[arg(long, default_value_t = 1000, value_name = "COUNT")]
    limit: usize,
}

impl Uses {
    pub(super) async fn run(self, globals: &Globals) -> Result<(), Failure> {
        let request = request!(ListUsesRequest {
            unit_id: self.unit,
            act: self.act.map(Act::name),
            register: self.register.clone(),
            from_unix_ms: self.from,
            to_unix_ms: self.to
        });
        let uses = shown::fetch_rows_warning_if_cut(
            globals,
            &globals.connect_client(UsualRole::UnitHead)?,
            request,
            self.limit,
        )
        .await?;
        if self.register.is_some() {
            return print_as_agency_form(globals, &uses);
        }
        let is_for_people = globals.output().format == Format::Text;
        let columns = columns![it: Use;
            when: cell::time(it.at_unix_ms), act: cell::code("act", &it.act), request: it.request_id,
            items: it.item_ids, shown_by: it.by, requester, approved_by: approvers_cell(it),
            reason: if is_for_people { Cell::Message(reasons::describe_use_reason(it)) } else { cell::text(&it.reason) },
            basis: cell::code("basis", &it.basis), register: it.title, record: cell::record_from_wire(it.record_seq),
        ];
        globals.output().print_rows(&uses, &columns)
    }
}

/// A register as the agency's text has it: its fields under their own words, and what the cluster adds to each line.
fn print_as_agency_form(globals: &Globals, uses: &[Use]) -> Result<(), Failure> {
    let added = columns![it: Use;
        shown_by: it.by, approved_by: approvers_cell(it), request: it.request_id, record: cell::record_from_wire(it.record_seq),
    ];
    let fields = uses.first().map_or(&[][..], |first| &first.fields);
    // The words are those of a profile, and the process ends once they are printed.
    let words = fields.iter().map(|field| &*field.words.clone().leak());
    let heads: &[_] = words.chain(added.heads.iter().copied()).collect::<Vec<_>>().leak();
    let is_for_people = globals.output().format == Format::Text;
    let text_of = |field: &Field| {
        if is_for_people { hand_over::register_field_text(field).to_owned() } else { field.text.clone() }
    };
    let line = |row: &Use| {
        let text = |name: &str| row.fields.iter().find(|field| field.name == name).map(text_of).to_cell();
        Fields(heads.iter().zip(fields).map(|(head, field)| (*head, text(&field.name))).collect())
            .followed_by(added.fields_of_row(row))
    };
    globals.output().print_rows(uses, &Columns::new(heads, line))
}

fn approvers_cell(row: &Use) -> Cell {
    let separator = if row.approvers.iter().any(|approver| approver.contains(' ')) { "; " } else { " " };
    cell::code("approved_by", row.approvers.join(separator))
}
