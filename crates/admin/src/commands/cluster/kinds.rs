//! `strongroom cluster set-kind`: nodes give up the catalogue and hold only shards, or take the catalogue.

use clap::Args;
use strongroom_client::{Client, Failure};
use strongroom_i18n::table::Page;
use strongroom_i18n::{cell, columns, fields, json};
use strongroom_proto::cluster::{DistrictKinds, PlanKindRequest, PlanKindResponse, SetKindRequest};
use strongroom_proto::typed;
use strongroom_terminal::session::Globals;
use strongroom_terminal::shown;
use strongroom_topology::NodeKind;
use strongroom_types::{Joint, NodeId, msg};

#[derive(Debug, Args)]
pub(crate) struct SetKind {
    #[arg(value_parser = [NodeKind::Storage.name(), NodeKind::Catalogue.name()])]
    kind: String,
    #[arg(required = true, value_name = "NODE")]
    nodes: Vec<NodeId>,
    #[arg(long)]
    last_in_district: bool,
    #[arg(long, value_name = "TEXT", required_unless_present = "dry_run")]
    reason: Option<String>,
    #[arg(long)]
    dry_run: bool,
}

impl SetKind {
    pub(super) async fn run(self, globals: &Globals, client: &Client) -> Result<(), Failure> {
        let output = globals.output();
        let last_in_district = self.last_in_district;
        let node_ids: Vec<_> = self.nodes.iter().map(|node| node.0).collect();
        let kind = self.kind.clone();
        let asked = PlanKindRequest { node_ids: node_ids.clone(), kind: kind.clone(), last_in_district };
        let planned = client.ask(asked).await?;
        let mut json = json::message_to_json(&planned);
        json["possible"] = planned.reason.is_empty().into();
        if self.dry_run || planned.reason.is_empty() && planned.changing_nodes.is_empty() {
            return output.print_json_or_text(&json, |page| self.print_plan(page, &planned));
        }
        // An order that the plan refuses is sent all the same, so that its refusal is recorded.
        if planned.reason.is_empty() {
            output.print_page_to_stderr(|page| self.print_plan(page, &planned));
            globals.ask_to_confirm(&output.lang.render(&msg!("confirm-kind-change")))?;
        }
        let reason = self.reason.unwrap_or_default();
        let order = SetKindRequest { node_ids, kind, last_in_district, reason, ..Default::default() };
        let record = client.ask(order).await?.record_seq;
        json["record"] = record.into();
        output.print_json_or_text(&json, |page| {
            page.write_fields(fields![record: cell::record_from_wire(record)]);
            page.write_message(msg!("hint-watch-kind-change"));
        })
    }

    fn print_plan(&self, page: &mut Page, planned: &PlanKindResponse) {
        if !planned.reason.is_empty() {
            let message = typed::message_from_wire(&planned.message, planned.message_typed.as_ref());
            let remedy = typed::message_from_wire(&planned.remedy, planned.remedy_typed.as_ref());
            return page.write_line(shown::render_refusal_line(
                page.lang(),
                [&planned.reason, &planned.rule],
                message,
                remedy,
            ));
        }
        page.write_table(&planned.districts, &columns![it: DistrictKinds; district, catalogue_nodes, storage_nodes]);
        page.write_line("");
        let nodes = Joint::Comma.join(&planned.changing_nodes);
        page.write_message(if planned.changing_nodes.is_empty() {
            msg!("kind-plan-no-change")
        } else if self.kind == NodeKind::Storage.name() {
            msg!("kind-plan-storage", nodes)
        } else {
            msg!("kind-plan-catalogue", nodes)
        });
        for bare in planned.districts.iter().filter(|district| district.catalogue_nodes.is_empty()) {
            page.write_message(msg!(
                "cluster-create-warning",
                warning = msg!("district-without-catalogue", district = bare.district)
            ));
        }
    }
}
