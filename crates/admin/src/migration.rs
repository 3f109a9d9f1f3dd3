//! `strongroom node migrate`, which `dev up` runs too: says what it will do with a cluster of data version 1, and does it.

use std::path::PathBuf;

use clap::Args;
use serde_json::{Value, json};
use strongroom_bootstrap::home::{Home, of_node};
use strongroom_client::Failure;
use strongroom_node::Config;
use strongroom_node::offline::migration::{self, Plan};
use strongroom_terminal::output::Output;

#[derive(Debug, Args)]
pub(crate) struct Migrate {
    /// Folders of all nodes of the cluster
    #[arg(required = true, value_name = "DIR")]
    homes: Vec<PathBuf>,
    /// Only says what it would do
    #[arg(long)]
    dry_run: bool,
}

impl Migrate {
    pub(crate) fn run(self, output: Output) -> Result<(), Failure> {
        let configs = self.homes.iter().map(|home| Home::at(home).load()).collect::<Result<_, _>>()?;
        let plan = migration::plan(configs).map_err(of_node)?;
        let json = plan.as_ref().map_or_else(|| json!({ "nodes": [] }), shown);
        match plan {
            None => output.talk_page(|page| page.tell("none of these nodes has data version 1")),
            Some(plan) if self.dry_run => tell(&plan, output),
            Some(plan) => carry_out(plan, output)?,
        }
        output.show(&json, |_| ())
    }
}

/// Migrates a trial cluster, if it needs that.
pub(crate) fn where_due(configs: impl Iterator<Item = PathBuf>, output: Output) -> Result<(), Failure> {
    // A configuration that does not load is for its node to complain of.
    let configs = configs.filter_map(|file| Config::load(&file).ok()).collect();
    migration::plan(configs).map_err(of_node)?.map_or(Ok(()), |plan| carry_out(plan, output))
}

fn carry_out(plan: Plan, output: Output) -> Result<(), Failure> {
    tell(&plan, output);
    plan.carry_out().map_err(of_node)?;
    output.talk_page(|page| {
        page.tell(
            "migrated. Delete the old metadata once the cluster works: it holds keys, and no disposal reaches it",
        );
    });
    Ok(())
}

fn tell(plan: &Plan, output: Output) {
    let Plan { source, log_index, dropped, migrated, .. } = plan;
    output.talk_page(|page| {
        page.tell(format!("data version 1 becomes 3: each node gets the state of {source} after entry {log_index}"));
        page.tell(format!("the indexes that it lacks are added, and record #{} says so", migrated.record.0));
        if *dropped > 0 {
            page.tell(format!("later entries that nobody was answered for are left out: {dropped}"));
        }
        for step in plan.steps() {
            let kept = step.kept.display();
            page.tell(format!("{} stands at entry {}; its old metadata stays in {kept}", step.node, step.log_index));
        }
        for node in &plan.unnamed {
            page.tell(format!("{node} is not named, and does not start until it is migrated too"));
        }
        if !migrated.recomputes {
            page.tell(
                "careful: the rows are not what the records come to; `strongroom ledger recompute` will say where",
            );
        }
    });
}

fn shown(plan: &Plan) -> Value {
    let nodes = plan.steps().map(|step| {
        json!({ "node": step.node.to_string(), "log_index": step.log_index, "kept": step.kept.display().to_string() })
    });
    json!({
        "source": plan.source.to_string(),
        "log_index": plan.log_index,
        "record_seq": plan.migrated.record.0,
        "dropped": plan.dropped,
        "recomputes": plan.migrated.recomputes,
        "nodes": nodes.collect::<Vec<_>>(),
        "unnamed": plan.unnamed.iter().map(ToString::to_string).collect::<Vec<_>>(),
    })
}
