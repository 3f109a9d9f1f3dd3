//! `strongroom cluster span`: over how many districts a new volume spreads, and what that costs in nines.

use std::collections::BTreeSet;
use std::str::FromStr;

use clap::Subcommand;
use serde_json::{Value, json};
use strongroom_client::{Client, Failure};
use strongroom_i18n::cell::{self, Cell, ToCell};
use strongroom_i18n::{columns, fields};
use strongroom_proto::cluster::{ClassSpan, PlanSpanRequest, SetSpanRequest};
use strongroom_proto::request;
use strongroom_terminal::session::Globals;
use strongroom_topology::nines;
use strongroom_types::{message::MessageError, msg};

/// The time that a rebuild is assumed to take.
const REPAIR_HOURS: u32 = 24;

#[derive(Debug, Subcommand)]
pub(crate) enum Span {
    Set {
        #[arg(value_name = "COUNT")]
        districts: Districts,
        #[arg(long, value_name = "TEXT", required_unless_present = "dry_run")]
        reason: Option<String>,
        #[arg(long)]
        dry_run: bool,
    },
}

/// A number, or `all` for as many as possible.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Districts(pub(super) Option<u32>);

impl FromStr for Districts {
    type Err = MessageError;

    fn from_str(text: &str) -> Result<Self, MessageError> {
        let count = (text != "all").then(|| text.parse()).transpose();
        count.map(Self).map_err(|_| msg!("hint-span-format").into_error())
    }
}

/// A class's districts under the span that is shown, and before a change.
struct Row<'a> {
    class: &'a ClassSpan,
    districts: u32,
    before: Option<u32>,
}

pub(super) async fn show_or_set_district_span(
    globals: &Globals,
    client: &Client,
    step: Option<Span>,
) -> Result<(), Failure> {
    let Some(Span::Set { districts: Districts(district_count), reason, dry_run }) = step else {
        let now = client.ask(PlanSpanRequest::default()).await?;
        let rows = now.classes.iter().map(|class| Row { class, districts: class.districts_before, before: None });
        return print_district_span_per_class(globals, now.district_count, &rows.collect::<Vec<_>>(), None);
    };
    let planned = client.ask(PlanSpanRequest { district_count }).await?;
    let nodes = client.show_status().await?.nodes;
    let districts = nodes.iter().map(|node| &node.district).collect::<BTreeSet<_>>().len();
    // It is not refused, since a span may be set before the districts are added.
    if let Some(span) = district_count.filter(|span| *span as usize > districts) {
        globals.output().warn(msg!("span-exceeds-districts", span, districts));
    }
    let record = match dry_run {
        true => None,
        false => Some(client.ask(request!(SetSpanRequest { district_count, reason })).await?.record_seq),
    };
    let classes = planned.classes.iter();
    let rows =
        classes.map(|class| Row { class, districts: class.districts_after, before: Some(class.districts_before) });
    print_district_span_per_class(globals, district_count, &rows.collect::<Vec<_>>(), record)?;
    if dry_run {
        globals.output().warn(msg!("span-not-changed"));
    }
    Ok(())
}

fn print_district_span_per_class(
    globals: &Globals,
    span: Option<u32>,
    rows: &[Row<'_>],
    record: Option<u64>,
) -> Result<(), Failure> {
    let json = json!({ "span": span, "record": record, "classes": rows.iter().map(Row::json).collect::<Value>() });
    let text = |nines: f64| format!("{nines:.1}");
    globals.output().print_json_or_text(&json, |page| {
        let volume_span = span.to_cell().or(Cell::Message(msg!("label-span-all")));
        page.write_fields(fields![volume_span, record: cell::record_from_wire(record)]);
        page.write_table_if_any(
            rows,
            &columns![it: Row<'_>;
                storage_class: it.class.class_name, scheme: it.class.scheme, districts_per_volume: it.districts,
                nines: it.durability_nines(Some(it.districts)).map(text), districts_before: it.before,
                nines_before: it.durability_nines(it.before).map(text),
            ],
        );
        page.write_line("");
        page.write_message(msg!("span-nines-assume", hours = REPAIR_HOURS));
    })
}

impl Row<'_> {
    fn durability_nines(&self, districts: Option<u32>) -> Option<f64> {
        let nines = nines::volume_nines(self.class.scheme.parse().ok()?, districts? as usize, REPAIR_HOURS.into())?;
        Some((nines * 10.0).round() / 10.0)
    }

    fn json(&self) -> Value {
        json!({
            "class_name": self.class.class_name, "scheme": self.class.scheme, "districts": self.districts,
            "nines": self.durability_nines(Some(self.districts)), "districts_before": self.before,
            "nines_before": self.durability_nines(self.before),
        })
    }
}
