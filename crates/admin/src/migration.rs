//! `strongroom node migrate`: takes the nodes on this machine through the steps of a migration, as far as they can go
//! without the other machines. `cluster upgrade` runs it on each machine, and `dev up` for a trial.

mod earlier_program;
mod report;

use std::path::{Path, PathBuf};
use std::time::Duration;

use clap::Args;
use serde_json::{Value, json};
use strongroom_bootstrap::home::{HOME, NodeHome, offline_node_failure};
use strongroom_client::Failure;
use strongroom_i18n::text_file;
use strongroom_node::Config;
use strongroom_node::offline::migration::{self, Cut, LocalNode, NextStep, ORDER_FILE, Order, Survey};
use strongroom_terminal::output::Output;
use strongroom_terminal::parse::parse_timeout;
use strongroom_types::{Joint, Message, NodeId, PrincipalId, msg};

pub(crate) use earlier_program::RUN_SECONDS;
pub(crate) use report::Rehearsal;

#[derive(Debug, Args)]
pub(crate) struct Migrate {
    #[arg(value_name = "DIR", default_value = HOME)]
    homes: Vec<PathBuf>,
    #[arg(long, group = "step")]
    rehearse: bool,
    #[arg(long, group = "step")]
    survey: bool,
    #[arg(long, value_name = "FILE", group = "step")]
    with: Vec<PathBuf>,
    #[arg(long, value_name = "FILE", conflicts_with_all = ["rehearse", "with", "dry_run"])]
    earlier_program: Option<PathBuf>,
    #[arg(long, value_name = "TIME", value_parser = parse_timeout, default_value = "20s", requires_all = ["survey", "earlier_program"])]
    run_for: Duration,
    #[arg(long, value_name = "NAME")]
    operator: Option<PrincipalId>,
    #[arg(long, conflicts_with_all = ["rehearse", "survey"])]
    dry_run: bool,
}

/// The nodes on this machine, and what the others have said of themselves.
struct Migration {
    /// Each with its configuration file.
    nodes: Vec<(PathBuf, LocalNode)>,
    others: Vec<Survey>,
    earlier_program: Option<PathBuf>,
    operator: Option<String>,
    is_dry: bool,
    output: Output,
}

impl Migrate {
    pub(crate) fn run(self, output: Output) -> Result<(), Failure> {
        let homes = self.homes.iter().map(NodeHome::at);
        let configs = homes.map(|home| Ok((home.config_path(), home.load_config()?)));
        let mut migration = Migration::lock(configs.collect::<Result<_, Failure>>()?, output)?;
        if self.rehearse {
            return report::rehearse(migration.nodes.iter().map(|(_, node)| node), output);
        }
        if self.survey {
            if let Some(program) = &self.earlier_program {
                migration.run_earlier_program(program, self.run_for.as_secs().max(1))?;
            }
            let lines = migration.survey()?.into_iter().map(|survey| survey.to_string() + "\n");
            return output.print_raw_text(&lines.collect::<String>());
        }
        for file in &self.with {
            for survey in read_surveys(file)? {
                if !migration.others.contains(&survey) {
                    migration.others.push(survey);
                }
            }
        }
        migration.earlier_program = self.earlier_program;
        migration.operator = self.operator.map(|name| name.to_string()).or(migration.operator);
        migration.is_dry = self.dry_run;
        output.print_json_or_text(&migration.run()?, |_| ())
    }
}

/// Migrates a stopped trial cluster, if it needs that.
pub(crate) fn migrate_if_needed(files: impl Iterator<Item = PathBuf>, output: Output) -> Result<(), Failure> {
    // A configuration that does not load is for its node to complain of.
    let configs: Vec<_> = files.filter_map(|file| Some((file.clone(), Config::load(&file).ok()?))).collect();
    if configs.iter().any(|(_, config)| matches!(migration::read_earlier_format(config), Ok(Some(_)))) {
        Migration::lock(configs, output)?.run()?;
    }
    Ok(())
}

/// Fails unless most voters hold the order, so that another node may do without it.
pub(crate) fn require_most_voters(order: &Order, surveys: &[Survey]) -> Result<(), Failure> {
    if order.is_held_by_most_voters(surveys) {
        return Ok(());
    }
    let failure = Failure::failed(msg!("migration-order-not-held", source = order.cut.source));
    Err(failure.or_hint(msg!("hint-migration-begin-again")))
}

/// The surveys in a text, one on each line.
pub(crate) fn parse_surveys(text: &str) -> Result<Vec<Survey>, Message> {
    text.lines().filter(|line| !line.trim().is_empty()).map(str::parse).collect()
}

fn read_surveys(file: &Path) -> Result<Vec<Survey>, Failure> {
    let text = text_file::read(file).map_err(Failure::file_error_mapper("read", file))?;
    let unreadable = |cause| Failure::failed(Joint::Colon.join([Message::text(file.display().to_string()), cause]));
    match parse_surveys(&text).map_err(unreadable)? {
        surveys if surveys.is_empty() => Err(unreadable(msg!("migration-survey-unreadable"))),
        surveys => Ok(surveys),
    }
}

impl Migration {
    fn lock(configs: Vec<(PathBuf, Config)>, output: Output) -> Result<Self, Failure> {
        let mut nodes = Vec::<(PathBuf, LocalNode)>::new();
        for (file, config) in configs {
            if nodes.iter().any(|(_, other)| other.config().meta_dir == config.meta_dir) {
                return Err(Failure::failed(msg!("migration-node-named-twice", node = config.node)));
            }
            nodes.push((file, LocalNode::lock(config).map_err(offline_node_failure)?));
        }
        let operator = ["SUDO_USER", "USER"].into_iter().find_map(|name| std::env::var(name).ok());
        Ok(Self { nodes, others: Vec::new(), earlier_program: None, operator, is_dry: false, output })
    }

    /// Returns the plan as JSON.
    fn run(&self) -> Result<Value, Failure> {
        let mut json = json!({ "nodes": [] });
        let mut runs = RUN_SECONDS.into_iter();
        loop {
            let own = self.survey()?;
            let is_local =
                |other: &Survey| own.iter().any(|own| (own.cluster, own.node) == (other.cluster, other.node));
            let all: Vec<_> = own.iter().chain(self.others.iter().filter(|other| !is_local(other))).cloned().collect();
            match migration::decide_next_step(&all).map_err(|error| self.explain(offline_node_failure(error)))? {
                NextStep::Nothing => {
                    self.output.warn(msg!("migration-not-needed"));
                    return Ok(json);
                }
                NextStep::RunEarlierProgram(refusal) => match (&self.earlier_program, runs.next()) {
                    (Some(program), Some(seconds)) => self.run_earlier_program(program, seconds)?,
                    _ => return Err(Failure::failed(refusal).or_hint(msg!("hint-migration-earlier-program"))),
                },
                NextStep::WriteOrder(cut) => {
                    let source = self.find_node(cut.source);
                    let source =
                        source.ok_or_else(|| Failure::failed(msg!("migration-elsewhere", node = cut.source)))?;
                    let outcome = source.plan(&cut, self.operator.as_deref()).map_err(offline_node_failure)?;
                    json = report::show_plan(&cut, &outcome, self.output);
                    if self.is_dry {
                        return Ok(json);
                    }
                    self.write_order(&cut, source)?;
                    if cut.nodes.keys().any(|node| self.find_node(*node).is_none()) {
                        report::show_what_to_carry(&cut, &all, self.output);
                        return Ok(json);
                    }
                }
                NextStep::Switch(order) => return self.switch(&all, order.as_ref()).map(|()| json),
            }
        }
    }

    /// A node that is named alone was meant to switch, so what it lacks is an order that fits.
    fn explain(&self, failure: Failure) -> Failure {
        let ([(_, node)], []) = (&self.nodes[..], &self.others[..]) else { return failure };
        let folder = node.order_folder();
        if folder.join(ORDER_FILE).exists() {
            let node = node.config().node;
            return Failure::failed(msg!("migration-node-has-run", node)).or_hint(msg!("hint-migration-begin-again"));
        }
        failure.or_hint(msg!("hint-migration-copy-order", path = folder.display()))
    }

    fn survey(&self) -> Result<Vec<Survey>, Failure> {
        self.nodes.iter().map(|(_, node)| node.survey().map_err(offline_node_failure)).collect()
    }

    fn run_earlier_program(&self, program: &Path, seconds: u64) -> Result<(), Failure> {
        let is_earlier = |node: &LocalNode| matches!(migration::read_earlier_format(node.config()), Ok(Some(_)));
        let files = self.nodes.iter().filter(|(_, node)| is_earlier(node)).map(|(file, _)| file.as_path());
        self.output.warn(msg!("migration-runs-earlier-program", seconds));
        earlier_program::run_nodes(program, files, seconds)
    }

    fn write_order(&self, cut: &Cut, source: &LocalNode) -> Result<(), Failure> {
        let order = source.write_order(cut, self.operator.as_deref()).map_err(offline_node_failure)?;
        let others = cut.nodes.keys().filter(|node| **node != cut.source).filter_map(|node| self.find_node(*node));
        others.into_iter().try_for_each(|node| node.copy_order(&order, source)).map_err(offline_node_failure)
    }

    /// `surveys` begin with those of the local nodes, in their order.
    fn switch(&self, surveys: &[Survey], order: Option<&Order>) -> Result<(), Failure> {
        let mut steps = Vec::new();
        for ((_, node), survey) in self.nodes.iter().zip(surveys).filter(|(_, survey)| survey.position().is_some()) {
            let held = order.filter(|order| survey.order.as_ref() == Some(order));
            match (held, order) {
                // A node that cannot follow must show before the first one has switched.
                (Some(order), _) => node.check_switch(order).map_err(offline_node_failure)?,
                (None, Some(order)) => require_most_voters(order, surveys)?,
                (None, None) => {}
            }
            steps.push((node, held));
        }
        for (node, order) in steps {
            let id = node.config().node;
            self.output.warn(match order {
                Some(order) => msg!("migration-node-switches", node = id, index = order.cut.entry.index),
                None => msg!("migration-node-switches-without-state", node = id),
            });
            if !self.is_dry {
                order
                    .map_or_else(|| node.switch_without_state(), |order| node.switch(order))
                    .map_err(offline_node_failure)?;
            }
        }
        if !self.is_dry {
            self.output.warn(msg!("migration-done"));
        }
        Ok(())
    }

    fn find_node(&self, id: NodeId) -> Option<&LocalNode> {
        self.nodes.iter().map(|(_, node)| node).find(|node| node.config().node == id)
    }
}
