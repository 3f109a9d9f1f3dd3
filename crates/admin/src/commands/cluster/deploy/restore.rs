//! `strongroom cluster restore run`: the steps of a manual restore, on the machines of an inventory.
//!
//! ```text
//!  look ─▶ survey and plan, or a kit for new machines ─▶ two people sign ─▶ apply ─▶ start ─▶ adopt, compare
//! ```
//!
//! Its only state is the order in its folder, and a note on each machine that has taken the order. So it can be repeated
//! after any interruption, and again for a machine that comes back later.

mod afterwards;
mod contexts;
mod fire;
mod guards;
mod machine;
mod signatures;
mod survivors;

use std::path::{Path, PathBuf};
use std::time::Duration;

use clap::Args;
use strongroom_bootstrap::restore::RestoreFile;
use strongroom_client::Failure;
use strongroom_i18n::columns;
use strongroom_terminal::parse::parse_timeout;
use strongroom_terminal::session::Globals;
use strongroom_types::{Joint, Message, NodeId, msg};

use super::install;
use super::inventory::Inventory;
use crate::passphrase::Passphrase;
use machine::Machine;

#[derive(Debug, Args)]
pub(crate) struct Run {
    inventory: PathBuf,
    #[arg(long, value_name = "TEXT")]
    reason: String,
    #[arg(long = "share", value_name = "FILE")]
    shares: Vec<PathBuf>,
    #[arg(long, value_name = "DIR")]
    backup: Option<PathBuf>,
    #[arg(long = "archive", value_name = "PLACE")]
    archives: Vec<String>,
    #[arg(long, value_name = "FILE", requires = "archives")]
    credentials: Option<PathBuf>,
    #[arg(long, value_name = "NAME", default_value = "us-east-1")]
    region: String,
    #[arg(long, value_name = "NAME", requires = "archives")]
    head: Option<String>,
    #[arg(long, value_name = "DIR")]
    proofs: Option<PathBuf>,
    #[arg(long, value_name = "NODE", value_delimiter = ',')]
    lost: Vec<NodeId>,
    #[arg(long, value_name = "DIR")]
    bundle: Option<PathBuf>,
    #[arg(long, value_name = "FILE", default_value = "cluster/genesis.cbor")]
    genesis: PathBuf,
    #[arg(long, value_name = "DIR", default_value = "restore")]
    to: PathBuf,
    #[arg(long, value_name = "DIR")]
    safe: Option<PathBuf>,
    #[arg(long)]
    set_aside: bool,
    #[arg(long, value_name = "TIME", value_parser = parse_timeout, default_value = "1h")]
    wait: Duration,
    #[arg(long)]
    dry_run: bool,
    #[command(flatten)]
    passphrase: Passphrase,
}

impl Run {
    pub(crate) async fn run(mut self, globals: &Globals) -> Result<(), Failure> {
        let output = globals.output();
        let inventory = Inventory::read(&self.inventory)?;
        self.check_paths_and_reason()?;
        if let Some(bundle) = &self.bundle {
            let to_install = install::install_missing_packages(globals, &inventory, bundle, self.dry_run)?;
            // Only the program can say what a machine holds.
            if !to_install.is_empty() {
                return output.print_json_or_text(
                    &to_install.iter().map(|it| install::plan_fields(it).to_json()).collect(),
                    |_| {},
                );
            }
        }
        let (machines, unreached) = machine::probe_machines(&inventory, output)?;
        let known = self.find_existing_order().map(|path| RestoreFile::read(&path)).transpose()?;
        let is_fire = match &known {
            Some(file) => !file.order.plan.machines.is_empty(),
            None => machines.iter().all(|machine| machine.node.is_none()),
        };
        let key = known.as_ref().map(|file| file.order.plan.key.to_string());
        let is_begun = machines.iter().any(|machine| machine.has_applied_order(key.as_deref()));
        let serving = guards::restored_nodes_or_require_outage(globals, &machines, is_begun).await?;
        if let Some(file) = &known
            && !is_begun
        {
            guards::require_same_sources(&self, output, file)?;
        }
        let is_open = |machine: &&Machine<'_>| match machine.node {
            Some(node) => !machine.has_applied_order(key.as_deref()) && !serving.contains(&node),
            None => is_fire,
        };
        let open: Vec<_> = machines.iter().filter(is_open).collect();
        print_plan(globals, (&machines, &unreached), &open, is_fire);
        if is_fire && known.is_none() {
            fire::check_preconditions(&self, &unreached)?;
        }
        if self.dry_run {
            return Ok(());
        }
        if !is_begun && !unreached.is_empty() {
            let question = msg!("confirm-restore-unreached", machines = Joint::Comma.join(&unreached));
            globals.ask_to_confirm(&output.lang.render(&question))?;
        }
        if !open.is_empty() {
            globals.ask_to_confirm(&output.lang.render(&msg!("confirm-restore-steps")))?;
        }
        let order = match (self.find_existing_order(), is_fire) {
            (Some(path), _) => path,
            (None, true) => fire::plan_from_archive(&mut self, globals, &machines).await?,
            (None, false) => survivors::stop_survivors_and_plan_restore(&self, globals, &open)?,
        };
        if known.is_none() {
            guards::write_sources_file(&self)?;
        }
        let file = signatures::collect_signatures(globals, &inventory, &order, self.wait).await?;
        let open = match is_fire {
            true => fire::join_ordered_machines(&self, &inventory, &file, open)?,
            false => open,
        };
        machine::apply_order_on_machines(&self, output, (&order, &file), &open)?;
        let machines = machine::start_restored_nodes(&inventory, output, &file)?;
        let next_steps = contexts::update_contexts(&self, globals, &inventory, (&machines, &file))?;
        afterwards::finish_restore(&self, globals, (&machines, &file), next_steps).await
    }

    /// The order of an earlier run, if that has come so far.
    fn find_existing_order(&self) -> Option<PathBuf> {
        [self.to.join(ORDER), self.to.join("machines").join(ORDER)].into_iter().find(|path| path.exists())
    }

    /// A mistyped path must show before any node is stopped.
    fn check_paths_and_reason(&self) -> Result<(), Failure> {
        let named = self.shares.iter().chain(&self.backup).chain(&self.credentials).chain(&self.proofs);
        let is_needed = |path: &&PathBuf| self.find_existing_order().is_none() || self.proofs.as_ref() == Some(*path);
        for path in named.filter(is_needed) {
            path.metadata().map_err(Failure::file_error_mapper("read", path))?;
        }
        if self.reason.trim().is_empty() {
            return Err(Failure::usage(msg!("archive-restore-needs-reason")));
        }
        Ok(())
    }
}

const ORDER: &str = "restore.order";

fn path_text(path: &Path) -> String {
    path.display().to_string()
}

fn print_plan(
    globals: &Globals,
    (machines, unreached): (&[Machine<'_>], &[String]),
    open: &[&Machine<'_>],
    is_fire: bool,
) {
    let step = |machine: &Machine<'_>| match open.iter().any(|one| one.name() == machine.name()) {
        true if is_fire => msg!("restore-step-new-machine"),
        true => msg!("restore-step-survivor"),
        false if machine.node.is_some() => msg!("restore-step-done"),
        false => msg!("restore-step-no-node"),
    };
    let reached = machines.iter().map(|machine| (machine.name(), machine.node, step(machine)));
    let unreached = unreached.iter().map(|name| (name.as_str(), None, msg!("restore-step-unreached")));
    globals.output().print_page_to_stderr(|page| {
        page.write_table_if_any(
            &reached.chain(unreached).collect::<Vec<_>>(),
            &columns![it: (&str, Option<NodeId>, Message); machine: it.0, node: it.1, next_step: it.2],
        );
    });
}
