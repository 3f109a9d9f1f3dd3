//! Starts the nodes of a cluster, and waits until they are in service.

use std::time::Duration;

use strongroom_client::Failure;
use strongroom_client::report::Reporter;
use strongroom_types::msg;

use crate::folder::DevFolder;
use crate::{health, process};

/// A cluster must be in service after this long.
pub const UP_TIMEOUT: Duration = Duration::from_secs(90);
/// Many nodes take longer, because they share one machine.
const UP_TIMEOUT_PER_NODE: Duration = Duration::from_secs(4);

/// Starts what does not run and waits until all is in service. What this started and could not bring up, it ends.
pub async fn start_and_wait(cluster: &DevFolder, reporter: &dyn Reporter) -> Result<(), Failure> {
    let down: Vec<_> = cluster.nodes().filter(|node| process::running_pid(node).is_none()).collect();
    let names: Vec<_> = cluster.nodes().map(|node| node.node.name.clone()).collect();
    reporter.note(&reporter.render(&msg!("dev-starting-nodes", count = down.len())));
    let outcome = match down.iter().try_for_each(|node| process::start(node).map(drop)) {
        Ok(()) => {
            health::wait_until_healthy(cluster, &names, UP_TIMEOUT.max(down.iter().map(|_| UP_TIMEOUT_PER_NODE).sum()))
                .await
        }
        failed => failed,
    };
    if outcome.is_err() {
        process::kill_all(down.into_iter());
    }
    outcome
}
