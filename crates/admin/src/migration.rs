//! `strongroom node migrate`, which `dev up` runs too: says what it will do with a cluster of data version 1, and does it.

use std::path::PathBuf;

use clap::Args;
use serde_json::{Value, json};
use strongroom_bootstrap::home::{NodeHome, offline_node_failure};
use strongroom_client::Failure;
use strongroom_i18n::{cell, keys};
use strongroom_node::Config;
use strongroom_node::offline::migration::{self, Plan};
use strongroom_terminal::output::Output;
use strongroom_types::msg;

#[derive(Debug, Args)]
pub(crate) struct Migrate {
    #[arg(required = true, value_name = "DIR")]
    homes: Vec<PathBuf>,
    #[arg(long)]
    dry_run: bool,
}

impl Migrate {
    pub(crate) fn run(self, output: Output) -> Result<(), Failure> {
        let configs = self.homes.iter().map(|home| NodeHome::at(home).load_config()).collect::<Result<_, _>>()?;
        let plan = migration::plan_migration(configs).map_err(offline_node_failure)?;
        let json = plan.as_ref().map_or_else(|| json!({ "nodes": [] }), plan_json);
        match plan {
            None => output.print_page_to_stderr(|page| page.write_message(msg!("migration-not-needed"))),
            Some(plan) if self.dry_run => print_plan(&plan, output),
            Some(plan) => run_migration(plan, output)?,
        }
        output.print_json_or_text(&json, |_| ())
    }
}

/// Migrates a trial cluster, if it needs that.
pub(crate) fn migrate_if_needed(configs: impl Iterator<Item = PathBuf>, output: Output) -> Result<(), Failure> {
    // A configuration that does not load is for its node to complain of.
    let configs = configs.filter_map(|file| Config::load(&file).ok()).collect();
    migration::plan_migration(configs).map_err(offline_node_failure)?.map_or(Ok(()), |plan| run_migration(plan, output))
}

fn run_migration(plan: Plan, output: Output) -> Result<(), Failure> {
    print_plan(&plan, output);
    plan.carry_out().map_err(offline_node_failure)?;
    output.print_page_to_stderr(|page| page.write_message(msg!("migration-done")));
    Ok(())
}

fn print_plan(plan: &Plan, output: Output) {
    let Plan { source, log_index, dropped, migrated, .. } = plan;
    output.print_page_to_stderr(|page| {
        page.write_message(msg!("migration-plan-source", source, index = log_index));
        page.write_message(msg!("migration-plan-indexes", record = migrated.record.0));
        if *dropped > 0 {
            page.write_message(msg!("migration-plan-dropped", count = dropped));
        }
        for step in plan.remaining_steps() {
            let kept = step.kept.display();
            page.write_message(msg!("migration-plan-node", node = step.node, index = step.log_index, path = kept));
        }
        for node in &plan.unnamed {
            page.write_message(msg!("migration-plan-node-unnamed", node));
        }
        if !migrated.recomputes {
            page.write_message(msg!("migration-rows-differ"));
        }
    });
}

fn plan_json(plan: &Plan) -> Value {
    let nodes: Vec<_> = plan.remaining_steps().map(|step| keys![step; node, log_index, kept]).collect();
    let fields = keys![plan;
        source, log_index, record_seq: plan.migrated.record, dropped, recomputes: plan.migrated.recomputes,
        nodes: nodes, unnamed: cell::list(&plan.unnamed, cell::text),
    ];
    fields.to_json()
}
