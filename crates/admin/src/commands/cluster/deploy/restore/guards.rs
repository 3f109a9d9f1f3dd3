//! Keeps a guided restore from stopping a cluster that serves, and from applying an order that the operator did not mean.

use std::time::Duration;

use strongroom_bootstrap::home::{read_text, write_private_atomically};
use strongroom_bootstrap::restore::RestoreFile;
use strongroom_client::Failure;
use strongroom_terminal::output::Output;
use strongroom_terminal::session::{Globals, UsualRole};
use strongroom_types::states::NodeHealth;
use strongroom_types::{Joint, NodeId, msg};

use super::machine::Machine;
use super::{Run, path_text};
use crate::commands::cluster::views;

/// A cluster that serves answers within this.
const ANSWER_TIMEOUT: Duration = Duration::from_secs(10);
const SOURCES: &str = "sources.txt";

/// The nodes that already serve in the restored cluster. Before any machine has taken the order, this fails unless the
/// cluster is known to be down: a wrong context or a closed port does not show that.
pub(super) async fn restored_nodes_or_require_outage(
    globals: &Globals,
    machines: &[Machine<'_>],
    is_begun: bool,
) -> Result<Vec<NodeId>, Failure> {
    let client = globals.connect_client(UsualRole::Ops)?;
    match tokio::time::timeout(ANSWER_TIMEOUT, client.show_status()).await {
        Ok(Ok(status)) if is_begun => {
            let serving = status.nodes.iter().filter(|node| node.state() == Some(NodeHealth::Healthy));
            return Ok(serving.filter_map(|node| node.name.parse().ok()).collect());
        }
        Ok(Ok(_)) => return Err(Failure::failed(msg!("restore-not-needed")).or_hint(msg!("hint-restore-not-needed"))),
        Ok(Err(error)) if !is_begun && !error.is_outage() => return Err(error.into()),
        Ok(Err(_)) | Err(_) => {}
    }
    let running = machines.iter().filter(|machine| machine.is_running && machine.entry.kind().serves_catalogue());
    let running: Vec<_> = running.map(Machine::name).collect();
    if !is_begun && !running.is_empty() && !views::is_any_node_answering(&client).await {
        let message = msg!("restore-running-nodes-unasked", machines = Joint::Comma.join(running));
        return Err(Failure::failed(message).or_hint(msg!("hint-restore-check-context")));
    }
    Ok(Vec::new())
}

/// Keeps, beside a new order, the options that chose its state.
pub(super) fn write_sources_file(run: &Run) -> Result<(), Failure> {
    write_private_atomically(&run.to.join(SOURCES), source_options_text(run).as_bytes())
}

/// Says that an earlier run's order goes on, and refuses options that it has not looked at.
pub(super) fn require_same_sources(run: &Run, output: Output, file: &RestoreFile) -> Result<(), Failure> {
    let path = &run.to;
    let planned = read_text(&run.to.join(SOURCES)).unwrap_or_default();
    if source_options_text(run).lines().any(|line| !planned.lines().any(|known| known == line)) {
        let message = msg!("restore-order-has-other-sources", path);
        return Err(Failure::failed(message).or_hint(msg!("hint-restore-plan-anew", path)));
    }
    output.warn(msg!("restore-order-goes-on", path, records = file.order.plan.size));
    Ok(())
}

fn source_options_text(run: &Run) -> String {
    let backup = run.backup.iter().map(|folder| path_text(folder));
    backup.chain(run.archives.iter().cloned()).chain(run.head.clone()).collect::<Vec<_>>().join("\n")
}
