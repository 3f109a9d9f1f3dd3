//! `strongroom doctor`: what is wrong with one machine, each with its remedy. It changes nothing, and needs no quorum.
//!
//! The bundle for support takes only what is listed here. Logs, paths and sentences stay out, because any of them may name a person.

pub(super) mod machine;
mod node;

use std::path::{Path, PathBuf};

use clap::Args;
use serde_json::{Map, Value, json};
use strongroom_bootstrap::home::{HOME, NodeHome};
use strongroom_client::Failure;
use strongroom_terminal::session::Globals;
use strongroom_types::{Message, ToMessage, msg};

/// Labels of metrics whose values nobody has typed.
const NAMELESS_LABELS: [&str; 7] = ["node", "peer", "disk", "certificate", "reason", "kind", "le"];

#[derive(Debug, Args)]
pub(crate) struct Doctor {
    #[arg(long, value_name = "FILE")]
    config: Option<PathBuf>,
    #[arg(long, value_name = "FILE")]
    bundle: Option<PathBuf>,
}

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, serde::Serialize)]
#[serde(rename_all = "lowercase")]
enum Verdict {
    Good,
    Unknown,
    Warning,
    Problem,
}

#[derive(Default)]
struct Report {
    /// The check, its verdict, and the finding with its remedy.
    findings: Vec<(&'static str, Verdict, Message)>,
    versions: Map<String, Value>,
    /// Of the node, if it runs.
    metrics: String,
    /// Whether the machine has a node.
    is_of_node: bool,
}

impl Doctor {
    pub(crate) async fn run(self, globals: &Globals) -> Result<(), Failure> {
        let mut report = Report::default();
        let installed = NodeHome::at(HOME).config_path();
        report.is_of_node = self.config.is_some() || installed.exists();
        machine::check(&mut report).await;
        match (self.config, installed.try_exists()) {
            (Some(file), _) => node::check(&mut report, &file),
            (None, Ok(true)) => node::check(&mut report, &installed),
            (None, _) => report.add_finding("node", Verdict::Unknown, msg!("doctor-no-node", path = installed)),
        }
        if globals.context.is_some() {
            match globals.load_context() {
                Ok(context) => machine::check_context(&mut report, &context).await?,
                Err(failure) => report.add_finding("certificates", Verdict::Problem, failure.message().clone()),
            }
        }
        report.findings.sort_by_key(|(_, verdict, _)| *verdict);
        let output = globals.output();
        output.print_json_or_text(&report.json(|said| said.render_english().into()), |page| {
            for (_, verdict, said) in &report.findings {
                page.write_line(format!("{} {}", ["✓", "?", "!", "✗"][*verdict as usize], output.lang.render(said)));
            }
        })?;
        if let Some(path) = &self.bundle {
            report.write_support_bundle(path).map_err(Failure::file_error_mapper("create", path))?;
            output.warn(msg!("doctor-bundle-written", path));
        }
        match report.findings.iter().filter(|(_, verdict, _)| *verdict == Verdict::Problem).count() {
            0 => Ok(()),
            count => Err(Failure::failed(msg!("doctor-problem-count", count))),
        }
    }
}

impl Report {
    fn add_finding(&mut self, check: &'static str, verdict: Verdict, said: Message) {
        self.findings.push((check, verdict, said));
    }

    /// Something is not installed that only consoles and clients need. On a node that is as it should be.
    fn warn_missing_program_unless_on_node(&mut self, program: impl ToMessage, warning: Message) {
        if self.is_of_node {
            self.add_finding("programs", Verdict::Good, msg!("doctor-node-needs-no-program", program));
        } else {
            self.add_finding("programs", Verdict::Warning, warning);
        }
    }

    fn json(&self, tell: fn(&Message) -> Value) -> Value {
        let findings: Value = self
            .findings
            .iter()
            .map(|(check, verdict, said)| json!({ "check": check, "verdict": verdict, "finding": tell(said) }))
            .collect();
        json!({ "versions": self.versions, "findings": findings })
    }

    fn write_support_bundle(&self, path: &Path) -> std::io::Result<()> {
        let is_nameless = |line: &&str| {
            let labels = line.split_once('{').into_iter().flat_map(|(_, labels)| labels.split(','));
            line.starts_with("strongroom_")
                && labels.filter_map(|label| label.split('=').next()).all(|name| NAMELESS_LABELS.contains(&name))
        };
        let mut bundle = self.json(|said| said.self_and_nested_parts().into_iter().filter_map(Message::id).collect());
        bundle["metrics"] = self.metrics.lines().filter(is_nameless).collect();
        Ok(serde_json::to_writer_pretty(std::fs::File::create_new(path)?, &bundle)?)
    }
}
