//! What `node migrate` says of a rehearsal and of a plan.

use serde::{Deserialize, Serialize};
use serde_json::{Value, json};
use strongroom_bootstrap::home::offline_node_failure;
use strongroom_client::Failure;
use strongroom_machine::rules;
use strongroom_node::offline::migration::{Cut, LocalNode, Outcome, Survey};
use strongroom_terminal::output::Output;
use strongroom_types::{Joint, Message, msg};

/// The answer of `--rehearse` for one node, which `cluster upgrade` reads.
#[derive(Debug, Serialize, Deserialize)]
pub(crate) struct Rehearsal {
    pub(crate) cluster: String,
    pub(crate) node: String,
    /// None if the node has no state of an earlier release.
    pub(crate) changes: Option<RowChanges>,
}

#[derive(Debug, Serialize, Deserialize)]
pub(crate) struct RowChanges {
    rules_before: u32,
    changed_rows: usize,
    /// The indexes that the cluster fills after its start.
    indexes: Vec<String>,
    recomputes: Option<bool>,
}

impl RowChanges {
    fn from_outcome(outcome: &Outcome) -> Self {
        Self {
            rules_before: outcome.migrated.rules_before,
            changed_rows: outcome.changed_rows,
            indexes: outcome.indexes.iter().map(|name| (*name).to_owned()).collect(),
            recomputes: outcome.recomputes,
        }
    }

    pub(crate) fn describe(&self) -> Vec<Message> {
        let before = self.rules_before;
        let mut lines = vec![msg!("migration-changes", before, now = rules::CURRENT, count = self.changed_rows)];
        if !self.indexes.is_empty() {
            lines.push(msg!("migration-fills-indexes", indexes = Joint::Comma.join(&self.indexes)));
        }
        if self.recomputes == Some(false) {
            lines.push(msg!("migration-rows-differ"));
        }
        lines
    }
}

pub(super) fn rehearse<'a>(nodes: impl Iterator<Item = &'a LocalNode>, output: Output) -> Result<(), Failure> {
    let mut all = Vec::new();
    for node in nodes {
        let changes = node.rehearse().map_err(offline_node_failure)?.as_ref().map(RowChanges::from_outcome);
        all.push(Rehearsal { cluster: node.cluster().to_string(), node: node.config().node.to_string(), changes });
    }
    output.print_json_or_text(&json!(all), |page| {
        for Rehearsal { node, changes, .. } in &all {
            for line in changes.as_ref().map_or_else(|| vec![msg!("migration-no-earlier-state")], RowChanges::describe)
            {
                page.write_message(Joint::Colon.join([Message::text(node.clone()), line]));
            }
        }
    })
}

/// Returns the plan as JSON.
pub(super) fn show_plan(cut: &Cut, outcome: &Outcome, output: Output) -> Value {
    let record = outcome.migrated.record.0;
    output.print_page_to_stderr(|page| {
        page.write_message(msg!("migration-plan-source", source = cut.source, index = cut.entry.index, record));
        for line in RowChanges::from_outcome(outcome).describe() {
            page.write_message(line);
        }
        if cut.dropped > 0 {
            page.write_message(msg!("migration-plan-dropped", count = cut.dropped));
        }
        for node in &cut.absent {
            page.write_message(msg!("migration-plan-node-absent", node));
        }
        page.write_message(msg!("migration-plan-earlier-metadata"));
    });
    let nodes = cut.nodes.iter().map(|(node, planned)| {
        json!({ "node": node.to_string(), "log_index": planned.log_index, "behind": planned.is_behind })
    });
    json!({
        "source": cut.source.to_string(),
        "log_index": cut.entry.index,
        "record_seq": record,
        "dropped": cut.dropped,
        "recomputes": outcome.recomputes,
        "nodes": nodes.collect::<Vec<_>>(),
        "unnamed": cut.absent.iter().map(ToString::to_string).collect::<Vec<_>>(),
    })
}

/// Tells the operator what to copy to the other machines.
pub(super) fn show_what_to_carry(cut: &Cut, surveys: &[Survey], output: Output) {
    let planned = || surveys.iter().filter(|survey| cut.nodes.contains_key(&survey.node));
    output.print_page_to_stderr(|page| {
        for survey in planned().filter(|survey| survey.node == cut.source) {
            page.write_message(msg!("migration-order-written", path = survey.order_folder));
        }
        for Survey { node, order_folder: path, .. } in planned().filter(|survey| survey.node != cut.source) {
            page.write_message(if cut.is_behind(*node) {
                msg!("migration-carry-folder", node, path)
            } else {
                msg!("migration-carry-order", node, path)
            });
        }
        page.write_message(msg!("migration-then-switch"));
    });
}
