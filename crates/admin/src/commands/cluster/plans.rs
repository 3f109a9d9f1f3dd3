//! Several changes of the cluster at once: planned, read by whoever has to answer for them, and then carried out as they were planned.

use std::collections::BTreeSet;
use std::fs;
use std::path::{Path, PathBuf};

use clap::Args;
use serde::{Deserialize, Serialize};
use strongroom_client::{Client, Failure};
use strongroom_i18n::text_file;
use strongroom_node::config::ByteSize;
use strongroom_proto::cluster::{
    ApplyPlanRequest, NodeStatus, PlanMachineRequest, PlannedChange, PlannedClass, PlannedNodes,
};
use strongroom_proto::request;
use strongroom_terminal::parse::{self, parse_name_and_value};
use strongroom_terminal::session::Globals;
use strongroom_types::{DiskId, DistrictName, Joint, Message, NodeId, argument, msg};

use super::risks::show_machine_change_plan;
use crate::show;

#[derive(Debug, Args)]
pub(crate) struct Plan {
    #[arg(long, value_name = "DISTRICT=COUNTxSIZE", value_parser = parse_planned_nodes)]
    add: Vec<PlannedNodes>,
    #[arg(long, value_name = "CLASS=SCHEME", value_parser = parse_name_and_value)]
    class: Vec<(String, String)>,
    #[arg(long, value_name = "NODE|NODE/DISK|DISTRICT")]
    undrain: Vec<String>,
    #[arg(long, value_name = "NODE|NODE/DISK|DISTRICT")]
    drain: Vec<String>,
    #[arg(long, value_name = "NODE|NODE/DISK|DISTRICT")]
    lost: Vec<String>,
    #[arg(long, value_name = "NODE|NODE/DISK|DISTRICT")]
    remove: Vec<String>,
    #[arg(long = "rebalance")]
    spread: bool,
    #[arg(long, value_name = "FILE")]
    to: Option<PathBuf>,
}

/// A plan as people read it and carry it about.
#[derive(Debug, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case", deny_unknown_fields)]
struct PlanFile {
    cluster: String,
    /// The cluster that it was planned for.
    planned_for: Vec<String>,
    /// Such as `drain n3`.
    changes: Vec<String>,
    /// Such as `evidence=6+3`.
    classes: Vec<String>,
}

impl Plan {
    pub(crate) async fn plan_cluster_changes(self, globals: &Globals, client: &Client) -> Result<(), Failure> {
        let nodes = client.show_status().await?.nodes;
        let mut changes = Vec::new();
        for (change, of) in
            [("undrain", &self.undrain), ("drain", &self.drain), ("lost", &self.lost), ("remove", &self.remove)]
        {
            for name in of {
                changes.extend(resolve_targets(name, &nodes)?.into_iter().map(|whom| format!("{change} {whom}")));
            }
        }
        if self.spread {
            changes.push("spread".to_owned());
        }
        parse::collect_unique_pairs(self.class.clone())?;
        let classes: Vec<_> = self.class.iter().map(|(name, scheme)| format!("{name}={scheme}")).collect();
        if changes.is_empty() && classes.is_empty() && self.add.is_empty() {
            return Err(Failure::usage(msg!("plan-has-no-changes")).or_hint(msg!("hint-name-plan-change")));
        }
        // It is not refused, since a cluster also grows by new districts.
        let districts: BTreeSet<_> = nodes.iter().map(|node| node.district.as_str()).collect();
        for added in self.add.iter().filter(|added| !districts.contains(added.district.as_str())) {
            let known = Joint::Comma.join(districts.iter().map(Message::text));
            globals.output().warn(msg!("plan-district-new", district = added.district, known));
        }
        let request = PlanMachineRequest {
            changes: changes.iter().map(|change| parse_change(change)).collect::<Result<_, _>>()?,
            classes: classes.iter().map(|class| parse_class(class)).collect::<Result<_, _>>()?,
            joining: self.add,
            ..Default::default()
        };
        let is_for_later = !request.joining.is_empty();
        let planned = client.ask(request).await?;
        show_machine_change_plan(globals, &planned)?;
        let output = globals.output();
        if planned.reason.is_empty() && !classes.is_empty() {
            output.warn(msg!("parity-increase-irreversible"));
        }
        let Some(to) = self.to else { return Ok(()) };
        if !planned.reason.is_empty() {
            return Err(Failure::failed(msg!("plan-not-written")));
        }
        if is_for_later {
            return Err(Failure::failed(msg!("plan-nodes-not-admitted")).or_hint(msg!("hint-admit-nodes-then-replan")));
        }
        let file =
            PlanFile { cluster: client.cluster().to_string(), planned_for: planned.planned_for, changes, classes };
        let text = toml::to_string(&file).map_err(|error| Failure::failed(argument!(error)))?;
        fs::write(&to, text).map_err(Failure::file_error_mapper("write", &to))?;
        show::warn_with_subject(output, to.display(), &msg!("hint-apply-cluster-plan"));
        Ok(())
    }
}

/// Carries out a plan.
pub(crate) async fn apply_plan_file(
    globals: &Globals,
    client: &Client,
    file: &Path,
    reason: String,
) -> Result<(), Failure> {
    let text = text_file::read_normalised_toml_text(file).map_err(Failure::file_error_mapper("read", file))?;
    let plan: PlanFile = toml::from_str(&text)
        .map_err(|error| Failure::failed(msg!("plan-file-invalid", path = file.display(), error)))?;
    if plan.cluster != client.cluster().to_string() {
        return Err(Failure::failed(msg!("plan-wrong-cluster")));
    }
    let request = ApplyPlanRequest {
        changes: plan.changes.iter().map(|change| parse_change(change)).collect::<Result<_, _>>()?,
        classes: plan.classes.iter().map(|class| parse_class(class)).collect::<Result<_, _>>()?,
        planned_for: plan.planned_for,
        reason,
        ..Default::default()
    };
    show::print_record_seq(globals, client.ask(request).await?.record_seq)
}

/// Whom a name means: a node, a disk of it, or all nodes of a district.
fn resolve_targets(name: &str, nodes: &[NodeStatus]) -> Result<Vec<String>, Failure> {
    let node = name.split('/').next().unwrap_or_default();
    if node.parse::<NodeId>().is_ok() {
        return Ok(vec![name.to_owned()]);
    }
    let here: Vec<_> = nodes.iter().filter(|node| node.district == name).map(|node| node.name.clone()).collect();
    if here.is_empty() {
        return Err(Failure::usage(msg!("plan-target-unknown", name = Message::quoted(name))));
    }
    Ok(here)
}

/// Reads `drain n3`, `drain n3/DISK` or `spread`.
fn parse_change(text: &str) -> Result<PlannedChange, Failure> {
    let wrong = || Failure::usage(msg!("plan-change-invalid", text = Message::quoted(text)));
    let Some((change, whom)) = text.split_once(' ') else {
        return Ok(request!(PlannedChange { change: text }));
    };
    let (node, disk) = whom.split_once('/').map_or((whom, None), |(node, disk)| (node, Some(disk)));
    let node: NodeId = node.parse().map_err(|_| wrong())?;
    let disk = disk.map(str::parse::<DiskId>).transpose().map_err(|_| wrong())?;
    Ok(request!(PlannedChange { node_id: node, disk_id: disk, change }))
}

/// Reads `evidence=6+3`.
fn parse_class(text: &str) -> Result<PlannedClass, Failure> {
    let (class_name, scheme) = parse_name_and_value(text).map_err(|error| Failure::usage(error.0))?;
    Ok(PlannedClass { class_name, promise: String::new(), scheme })
}

/// Reads `d4=2x8TiB`.
fn parse_planned_nodes(text: &str) -> Result<PlannedNodes, strongroom_types::message::MessageError> {
    let told = || msg!("hint-planned-nodes-format").into_error();
    let (district, of) = parse_name_and_value(text)?;
    let (count, size) = of.split_once(['x', '×']).ok_or_else(told)?;
    let district: DistrictName = district.parse().map_err(|_| told())?;
    let count: u32 = count.parse().map_err(|_| told())?;
    let size: ByteSize = size.parse().map_err(|_| told())?;
    Ok(PlannedNodes { district: district.to_string(), node_count: count, disk_bytes: size.0 })
}
