//! `strongroom cluster maintenance`: times in which nodes may be off without a rebuild.

use clap::{Args, Subcommand};
use strongroom_client::{Client, Failure};
use strongroom_i18n::cell::{self, Cell, Columns};
use strongroom_i18n::units::parse_duration_ms;
use strongroom_i18n::{columns, fields};
use strongroom_proto::cluster::{self, AnnounceMaintenanceRequest};
use strongroom_proto::{request, typed};
use strongroom_terminal::{parse::parse_instant_with_time, session::Globals};
use strongroom_types::{Joint, Message, UnixMillis, msg};

use super::machines::parse_stop_request;

#[derive(Debug, Subcommand)]
pub(crate) enum Maintenance {
    Announce {
        #[command(flatten)]
        which: Which,
        #[arg(long = "for", value_name = "LENGTH", value_parser = parse_duration_ms)]
        length_ms: i64,
        #[arg(long, value_name = "TIME", value_parser = parse_instant_with_time)]
        from: Option<UnixMillis>,
    },
    End(Which),
}

#[derive(Debug, Args)]
pub(crate) struct Which {
    #[arg(required = true, value_name = "NODE|DISTRICT")]
    what: Vec<String>,
    #[arg(long, value_name = "TEXT")]
    reason: String,
}

pub(super) fn columns() -> Columns<'static, cluster::Maintenance> {
    columns![it: cluster::Maintenance;
        maintenance: it.node, from: cell::time(it.from_unix_ms), until: cell::period_end(it.until_unix_ms), announced_by,
        reason,
    ]
}

pub(super) async fn list_announce_or_end_maintenance(
    globals: &Globals,
    client: &Client,
    step: Option<Maintenance>,
) -> Result<(), Failure> {
    let output = globals.output();
    let (Which { what, reason }, from_unix_ms, length_ms) = match step {
        Some(Maintenance::Announce { which, length_ms, from }) => (which, from.map(|from| from.0), Some(length_ms)),
        Some(Maintenance::End(which)) => (which, None, None),
        None => return output.print_rows(&client.show_status().await?.maintenances, &columns()),
    };
    let planned = client.ask(parse_stop_request(&what)?).await?;
    let node_ids = parse_stop_request(&planned.nodes)?.node_ids;
    let mut replaced = client.show_status().await?.maintenances;
    replaced.retain(|old| length_ms.is_some() && planned.nodes.contains(&old.node));
    let request = request!(AnnounceMaintenanceRequest { node_ids, from_unix_ms, length_ms, reason });
    let record = client.ask(request).await?.record_seq;
    for old in replaced {
        let from = UnixMillis(old.from_unix_ms);
        let until = UnixMillis(old.until_unix_ms);
        let node = old.node;
        let person = old.announced_by;
        let reason = Message::quoted(old.reason);
        output.warn(msg!("maintenance-replaced", node, from, until, person, reason));
    }
    // A power cut comes whether the cluster can bear it or not.
    if length_ms.is_some() && !planned.possible {
        let concerns = Joint::Semicolon.join(typed::messages_from_wire(&planned.concerns, &planned.concerns_typed));
        output.warn(msg!("maintenance-would-interrupt", concerns));
    }
    output.print_fields(fields![nodes: planned.nodes, record: Cell::Record(record)])
}
