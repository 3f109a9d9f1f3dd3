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
        let (output, last_in_district) = (globals.output(), self.last_in_district);
        let (node_ids, kind): (Vec<_>, _) = (self.nodes.iter().map(|node| node.0).collect(), self.kind.clone());
        let asked = PlanKindRequest { node_ids: node_ids.clone(), kind: kind.clone(), last_in_district };
        let planned = client.ask(asked).await?;
        let mut json = json::of(&planned);
        json["possible"] = planned.reason.is_empty().into();
        if self.dry_run || planned.reason.is_empty() && planned.changing_nodes.is_empty() {
            return output.show(&json, |page| self.tell(page, &planned));
        }
        // An order that the plan refuses is sent all the same, so that its refusal is recorded.
        if planned.reason.is_empty() {
            output.warn_page(|page| self.tell(page, &planned));
            globals.agree(&output.lang.render(&msg!("confirm-kind-change")))?;
        }
        let reason = self.reason.unwrap_or_default();
        let order = SetKindRequest { node_ids, kind, last_in_district, reason, ..Default::default() };
        let record = client.ask(order).await?.record_seq;
        json["record"] = record.into();
        output.show(&json, |page| {
            page.fields(fields![record: cell::record(record)]);
            page.print(msg!("hint-watch-kind-change"));
        })
    }

    fn tell(&self, page: &mut Page, planned: &PlanKindResponse) {
        if !planned.reason.is_empty() {
            let message = typed::read(&planned.message, planned.message_typed.as_ref());
            let remedy = typed::read(&planned.remedy, planned.remedy_typed.as_ref());
            return page.line(shown::refused(page.lang(), [&planned.reason, &planned.rule], message, remedy));
        }
        page.list(&planned.districts, &columns![it: DistrictKinds; district, catalogue_nodes, storage_nodes]);
        page.line("");
        let nodes = Joint::Comma.of(&planned.changing_nodes);
        page.print(if planned.changing_nodes.is_empty() {
            msg!("kind-plan-no-change")
        } else if self.kind == NodeKind::Storage.name() {
            msg!("kind-plan-storage", nodes)
        } else {
            msg!("kind-plan-catalogue", nodes)
        });
        for bare in planned.districts.iter().filter(|district| district.catalogue_nodes.is_empty()) {
            page.print(msg!(
                "cluster-create-warning",
                warning = msg!("district-without-catalogue", district = bare.district)
            ));
        }
    }
}
