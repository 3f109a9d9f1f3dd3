//! `strongroom cluster orphans`: shards that are newer than the restored metadata, which two people adopt or erase.

use clap::Subcommand;
use strongroom_client::Failure;
use strongroom_i18n::cell::Cell;
use strongroom_i18n::{columns, fields, json, keys};
use strongroom_proto::backup::{
    AdoptStraysRequest, DisposeStraysRequest, ListStraysRequest, ListStraysResponse, StraySlot,
};
use strongroom_proto::request;
use strongroom_terminal::output::Output;
use strongroom_terminal::session::{Globals, UsualRole};
use strongroom_types::{NodeId, msg};

use super::arguments::Why;
use crate::show;

#[derive(Debug, Subcommand)]
pub(crate) enum Orphans {
    Adopt {
        #[arg(long, value_name = "NODE")]
        without: Vec<NodeId>,
        #[arg(long, value_name = "TEXT")]
        reason: String,
    },
    Dispose(Why),
}

pub(super) async fn list_adopt_or_dispose_orphans(globals: &Globals, step: Option<Orphans>) -> Result<(), Failure> {
    let usual = if matches!(step, Some(Orphans::Dispose(_))) { UsualRole::Legal } else { UsualRole::Ops };
    let client = globals.connect_client(usual)?;
    let output = globals.output();
    let mut listed = client.ask(ListStraysRequest {}).await?;
    if let Some(Orphans::Adopt { without, .. }) = &step {
        listed.slots.retain(|slot| !without.contains(&NodeId(slot.node_id)));
    }
    let (record, waits) = match (step, listed.slots.first().cloned(), listed.item_ids.first().cloned()) {
        (Some(Orphans::Adopt { reason, .. }), Some(first), _) => {
            let signed = client.sign_and_ask(request!(AdoptStraysRequest { slots: listed.slots, reason })).await?;
            (signed.record_seq, client.ask(ListStraysRequest {}).await?.slots.contains(&first))
        }
        (Some(Orphans::Dispose(Why { reason })), _, Some(first)) => {
            let request = request!(DisposeStraysRequest { item_ids: listed.item_ids, reason });
            let signed = client.sign_and_ask(request).await?;
            (signed.record_seq, client.ask(ListStraysRequest {}).await?.item_ids.contains(&first))
        }
        _ => return show(output, &listed),
    };
    let note = if waits { msg!("orphans-second-person-pending") } else { msg!("orphans-decision-complete") };
    show::print_with_notes(
        output,
        &keys![record, decided: !waits].to_json(),
        fields![record: Cell::Record(record)],
        [note],
    )
}

fn show(output: Output, listed: &ListStraysResponse) -> Result<(), Failure> {
    output.print_json_or_text(&json::message_to_json(listed), |page| {
        page.write_table_if_any(
            &listed.slots,
            &columns![it: StraySlot; volume, slot, node: NodeId(it.node_id), disk: it.disk_id],
        );
        page.write_message(msg!("orphans-adoptable-slot-count", count = listed.slots.len()));
        page.write_message(msg!("orphans-unknown-item-count", count = listed.item_ids.len()));
        listed.item_ids.iter().for_each(|item| page.write_line(format!("  {}", hex::encode(item))));
        for disk in &listed.absent_disk_ids {
            page.write_message(msg!("orphan-scan-disk-skipped", disk = hex::encode(disk)));
        }
        for node in &listed.waiting_node_ids {
            page.write_message(msg!("orphan-scan-incomplete", node = NodeId(*node)));
        }
    })
}
