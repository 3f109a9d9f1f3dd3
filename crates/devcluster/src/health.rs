//! Waiting until nodes are in service: by condition, with a deadline, and with the node's own words where it ended.

use std::time::Duration;

use strongroom_client::{Client, ClientSettings, Context, Failure};

use strongroom_proto::cluster::{NodeStatus, ShowStatusResponse};
use strongroom_topology::NodeKind;
use strongroom_types::states::NodeHealth;
use strongroom_types::{Message, msg, with_causes};
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
use tokio::time::{Instant, sleep, timeout};

use super::folder::{DevFolder, NodeFolder};
use super::process;

const POLL_INTERVAL: Duration = Duration::from_millis(100);
/// One look may take this long.
const LOOK_DEADLINE: Duration = Duration::from_secs(2);

/// Waits until every catalogue node that runs answers, knows a leader, and sees the named ones healthy.
pub async fn wait_until_healthy(cluster: &DevFolder, names: &[String], patience: Duration) -> Result<(), Failure> {
    let context = cluster.load_context()?;
    let deadline = Instant::now() + patience;
    for observer in cluster.nodes() {
        let client = connect_to_one_node(&context, &observer.node.client)?;
        while is_running_catalogue_node(&observer) {
            let why = match client.show_status().await {
                Ok(status) => match first_fault(&status, names) {
                    None => break,
                    Some(why) => why,
                },
                Err(error) => with_causes!(error),
            };
            require_running(cluster, names)?;
            if Instant::now() > deadline {
                let message = msg!("dev-service-timeout", node = observer.node.name, timeout = patience, reason = why);
                return Err(Failure::failed(message).or_hint(msg!("hint-see-process-log", path = observer.log_file())));
            }
            sleep(POLL_INTERVAL).await;
        }
    }
    require_running(cluster, names)
}

/// Waits until the named nodes have opened their data.
pub async fn wait_until_node_data_opened(
    cluster: &DevFolder,
    names: &[String],
    patience: Duration,
) -> Result<(), Failure> {
    let deadline = Instant::now() + patience;
    for name in names {
        let node = cluster.node(name)?;
        let ask =
            || timeout(LOOK_DEADLINE, probe_first_reply_byte(&node.node.metrics, "GET /health/ready HTTP/1.0\r\n\r\n"));
        while Instant::now() < deadline && !ask().await.is_ok_and(|read| read.is_ok()) {
            sleep(POLL_INTERVAL).await;
            require_running(cluster, names)?;
        }
    }
    require_running(cluster, names)
}

/// A process binds its ports first of all. It answers there only when it has opened, if only that it is not ready.
pub(crate) async fn probe_first_reply_byte(address: &str, request: &str) -> std::io::Result<u8> {
    let mut stream = tokio::net::TcpStream::connect(address).await?;
    stream.write_all(request.as_bytes()).await?;
    stream.read_u8().await
}

/// Whether a node runs, and not as a storage node, which answers no client.
fn is_running_catalogue_node(node: &NodeFolder<'_>) -> bool {
    let is_storage = |config| strongroom_node::is_storage_node(&config).unwrap_or(false);
    process::running_pid(node).is_some() && !strongroom_node::Config::load(&node.config_file()).is_ok_and(is_storage)
}

fn require_running(cluster: &DevFolder, names: &[String]) -> Result<(), Failure> {
    for name in names {
        let node = cluster.node(name)?;
        if process::running_pid(&node).is_none() {
            return Err(node.exit_failure());
        }
    }
    Ok(())
}

/// The cluster as any node that runs sees it; none where none answers.
pub async fn fetch_cluster_status(cluster: &DevFolder) -> Result<Option<ShowStatusResponse>, Failure> {
    let context = cluster.load_context()?;
    for node in cluster.nodes().filter(is_running_catalogue_node) {
        if let Ok(status) = connect_to_one_node(&context, &node.node.client)?.show_status().await {
            return Ok(Some(status));
        }
    }
    Ok(None)
}

/// The first fault of the cluster, as far as one node sees.
fn first_fault(status: &ShowStatusResponse, healthy: &[String]) -> Option<Message> {
    if status.leader.is_empty() {
        return Some(msg!("cluster-has-no-leader"));
    }
    // Until then it gives no receipt, and could not be restored.
    if status.checkpoint_size == 0 {
        return Some(msg!("current-voters-without-checkpoint"));
    }
    // Only these: the cluster's folder also has nodes that were removed.
    let nodes = healthy.len();
    let known = status.nodes.iter().filter(|node| healthy.contains(&node.name)).count();
    if known < nodes {
        return Some(msg!("dev-nodes-not-all-registered", registered = known, total = nodes));
    }
    let is_unwell = |node: &&NodeStatus| node.state() != Some(NodeHealth::Healthy);
    let bad = status.nodes.iter().find(|node| is_unwell(node) && healthy.contains(&node.name));
    if let Some(node) = bad {
        return Some(msg!("dev-node-state", node = node.name, state = Message::term(&node.state)));
    }
    let is_alone = |node: &&NodeStatus| node.kind == NodeKind::Storage.name() && node.steward.is_empty();
    let alone = status.nodes.iter().filter(is_alone).find(|node| healthy.contains(&node.name));
    alone.map(|node| msg!("health-no-steward", node = node.name))
}

/// A client of one node alone, with little patience.
fn connect_to_one_node(context: &Context, endpoint: &str) -> Result<Client, Failure> {
    let mut context = context.clone();
    context.endpoints = vec![endpoint.to_owned()];
    context.only_endpoints = true;
    let settings =
        ClientSettings { call_deadline: LOOK_DEADLINE, patience: Duration::ZERO, ..ClientSettings::default() };
    Ok(Client::connect_with(&context, Some("ops"), settings)?)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_cluster_is_in_service_when_the_wanted_nodes_are_healthy() {
        let node = |name: &str, state: &str| NodeStatus {
            name: name.to_owned(),
            state: state.to_owned(),
            ..NodeStatus::default()
        };
        let both = ["n1".to_owned(), "n2".to_owned()];
        let mut status = ShowStatusResponse { nodes: vec![node("n1", "healthy")], ..ShowStatusResponse::default() };
        assert_eq!(first_fault(&status, &both).map(|why| why.render_english()).as_deref(), Some("there is no leader"));
        status.leader = "n1".to_owned();
        assert_eq!(first_fault(&status, &both[..1]), Some(msg!("current-voters-without-checkpoint")));
        status.checkpoint_size = 1;
        assert_eq!(
            first_fault(&status, &both).map(|why| why.render_english()).as_deref(),
            Some("1 of 2 nodes are registered")
        );
        assert_eq!(first_fault(&status, &both[..1]), None, "n2 may have been removed");
        status.nodes.push(node("n2", "unreachable"));
        assert_eq!(first_fault(&status, &both).map(|why| why.render_english()).as_deref(), Some("n2 is unreachable"));
        assert_eq!(first_fault(&status, &both[..1]), None, "nobody asked for n2");
    }
}
