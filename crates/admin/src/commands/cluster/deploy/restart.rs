//! Restarts one node while the cluster can spare it, by what every node sees.

use std::time::Duration;

use clap::Args;
use strongroom_client::{Client, Failure};
use strongroom_machine::rules;
use strongroom_proto::cluster::{NodeStatus, ShowRepairRequest};
use strongroom_proto::typed;
use strongroom_terminal::output::Output;
use strongroom_types::states::Absence;
use strongroom_types::{Joint, Message, msg};
use tokio::time::{Instant, sleep};

use super::inventory::Node;
use crate::commands::cluster::machines::{await_safe_to_stop, parse_stop_request};

/// By then the other nodes have forgotten the answers of the process that ended.
pub(super) const NOTICED_AFTER: Duration = Duration::from_secs(8);
/// Nodes that were started are in service within this.
const START_TIMEOUT: Duration = Duration::from_secs(180);
/// A cluster that does not answer within this counts as stopped.
pub(super) const LOOK_PATIENCE: Duration = Duration::from_secs(5);
/// The node before has repaired what it missed within this.
const REPAIR_TIMEOUT: Duration = Duration::from_secs(30 * 60);
/// Concerns that pass by themselves.
const REPAIRS: [&str; 2] = ["bad-shards-await-repair", "disk-lacks-shards-scrub-unfinished"];

/// Concerns that forbid a restart even if uploads may pause.
const OUTAGES: [&str; 3] = ["health-line-cut", "health-node-in-maintenance", "health-node-unreachable"];

const IS_DOWN: &str = "systemctl is-active strongroom > /dev/null || echo down";

#[derive(Debug, Args)]
pub(super) struct Restarts {
    #[arg(long)]
    pause_uploads: bool,
}

impl Restarts {
    /// Waits until a node may be restarted. One that the asked node does not reach may still serve others.
    pub(super) async fn await_safe_to_restart(
        &self,
        output: Output,
        client: &Client,
        node: &Node,
    ) -> Result<(), Failure> {
        if is_down(node)? {
            return Ok(());
        }
        let nodes = client.show_status().await?.nodes;
        let known = nodes.iter().rfind(|known| node.is_at(&known.address));
        let known = known.ok_or_else(|| Failure::failed(msg!("upgrade-node-unknown", address = node.address)))?;
        let mut others = nodes.iter().filter(|other| other.name != known.name);
        let misses_it = |other: &NodeStatus| other.is_unreachable() || other.unreached_nodes.contains(&known.name);
        if known.is_unreachable() && others.clone().all(misses_it) {
            return Ok(());
        }
        // Otherwise a node that is gone for good would keep a cluster of three from ever being upgraded.
        let away = client.ask(ShowRepairRequest {}).await?.away.into_iter();
        let lost: Vec<_> = away
            .filter(|one| one.disk_id.is_empty() && one.state() == Some(Absence::Lost))
            .map(|one| one.node)
            .collect();
        let is_awaited = |other: &&NodeStatus| other.is_unreachable() && !lost.contains(&other.name);
        if let Some(away) = others.find(is_awaited)
            && self.pause_uploads
        {
            return Err(Failure::failed(msg!("upgrade-other-node-down", node = away.name)));
        }
        let request = parse_stop_request(std::slice::from_ref(&known.name))?;
        let mut planned = await_safe_to_stop(output, client, request.clone(), Duration::ZERO).await?;
        let first = typed::messages_from_wire(&planned.concerns, &planned.concerns_typed);
        let only_repairs = first.iter().all(|one| REPAIRS.contains(&one.id().unwrap_or_default()));
        // Waiting brings no voter back.
        let lacks_voters = first.iter().any(|one| one.id() == Some("voter-quorum-lost"));
        if !planned.possible && !self.pause_uploads && !lacks_voters && (nodes.len() > 3 || only_repairs) {
            planned = await_safe_to_stop(output, client, request.clone(), REPAIR_TIMEOUT).await?;
        }
        if !planned.unknown_nodes.is_empty() {
            output.warn(msg!("stop-views-unknown", nodes = Joint::Comma.join(&planned.unknown_nodes)));
        }
        let mut concerns = typed::messages_from_wire(&planned.concerns, &planned.concerns_typed);
        let is_of_lost = |one: &Message| {
            lost.iter().any(|node| one.render_english() == msg!("health-node-unreachable", node).render_english())
        };
        if self.pause_uploads {
            concerns.retain(|one| !is_of_lost(one) && OUTAGES.contains(&one.id().unwrap_or_default()));
        }
        if concerns.is_empty() {
            return Ok(());
        }
        let message = msg!("restart-node-needed", node = known.name, concerns = Joint::Semicolon.join(concerns));
        Err(Failure::failed(message).or_hint(msg!("hint-upgrade-pause")))
    }
}

/// Waits until the cluster counts a node as reachable, and the node knows the time.
pub(super) async fn await_node_in_service(client: &Client, node: &Node) -> Result<(), Failure> {
    let deadline = Instant::now() + START_TIMEOUT;
    loop {
        let nodes = client.show_status().await.map(|status| status.nodes);
        let serves = |known: &NodeStatus| !known.is_unreachable() && known.clock_offset_ms.is_some();
        if nodes.iter().flatten().any(|known| node.is_at(&known.address) && serves(known)) {
            return Ok(());
        }
        if Instant::now() >= deadline || is_down(node)? {
            nodes?;
            return Err(Failure::failed(msg!("deploy-node-not-in-service", address = node.address))
                .or_hint(msg!("hint-deploy-node-log")));
        }
        sleep(Duration::from_secs(2)).await;
    }
}

/// Waits until the cluster answers under this program's rules, and reaches all these nodes, each with its name.
pub(super) async fn await_cluster_in_service(client: &Client, nodes: &[(&str, &Node)]) -> Result<(), Failure> {
    let deadline = Instant::now() + START_TIMEOUT;
    let mut look_at = Instant::now() + NOTICED_AFTER;
    loop {
        let status = client.with_patience(LOOK_PATIENCE).show_status().await.ok();
        let status = status.filter(|status| status.rules_version == Some(rules::CURRENT) && !status.leader.is_empty());
        let is_missed = |name: &str| {
            status.as_ref().is_none_or(|status| status.nodes.iter().any(|it| it.name == name && it.is_unreachable()))
        };
        let missed: Vec<_> = nodes.iter().filter(|(name, _)| is_missed(name)).map(|(_, node)| *node).collect();
        let Some(first) = missed.first() else { return Ok(()) };
        let not_in_service = |node: &Node| {
            Failure::failed(msg!("deploy-node-not-in-service", address = node.address))
                .or_hint(msg!("hint-deploy-node-log"))
        };
        if Instant::now() >= deadline {
            return Err(not_in_service(first));
        }
        if Instant::now() >= look_at {
            for node in missed {
                if is_down(node)? {
                    return Err(not_in_service(node));
                }
            }
            look_at = Instant::now() + NOTICED_AFTER;
        }
        sleep(Duration::from_millis(250)).await;
    }
}

pub(super) fn is_down(node: &Node) -> Result<bool, Failure> {
    Ok(!node.host().run_script(IS_DOWN, &[], None)?.is_empty())
}
