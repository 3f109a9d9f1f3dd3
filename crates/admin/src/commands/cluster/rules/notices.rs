//! What this program does for nodes of earlier releases: 0.3.0 records no hold, and 0.2.0 cannot hold at all. Both take
//! the announcement that [`Notice`] describes.

use strongroom_client::{Client, Failure};
use strongroom_machine::rules::notice::{NodeMaintenance, Notice};
use strongroom_proto::cluster::{AnnounceMaintenanceRequest, Maintenance, ShowStatusResponse};
use strongroom_proto::convert;
use strongroom_types::UnixMillis;

/// Returns whether the cluster can take this notice.
pub(super) async fn post_as_maintenance_if_possible(
    client: &Client,
    status: &ShowStatusResponse,
    notice: Notice,
) -> Result<bool, Failure> {
    let mut nodes = Vec::new();
    for node in &status.nodes {
        let announced = status.maintenances.iter().find(|one| one.node == node.name);
        nodes.push(NodeMaintenance {
            node: convert::parse_text("name", &node.name)?,
            announced: announced.map(|one| UnixMillis(one.from_unix_ms)..UnixMillis(one.until_unix_ms)),
        });
    }
    let Some(command) = notice.to_maintenance_command(rules_in_force(status), UnixMillis(status.wall_unix_ms), &nodes)
    else {
        return Ok(false);
    };
    let request = AnnounceMaintenanceRequest {
        node_ids: command.nodes.iter().map(|node| node.0).collect(),
        from_unix_ms: command.from.map(|from| from.0),
        length_ms: command.length_ms,
        reason: command.reason,
        ..AnnounceMaintenanceRequest::default()
    };
    client.ask(request).await?;
    Ok(true)
}

/// The announcements that hold the rules, as long as the answering node does not know of holds itself.
pub(in crate::commands::cluster) fn find_notices_holding_rules(status: &ShowStatusResponse) -> Vec<&Maintenance> {
    let words = Notice::HeldAhead.reason_text(rules_in_force(status));
    status.maintenances.iter().filter(|one| status.upgrade.is_none() && one.reason == words).collect()
}

/// A node that was upgraded and does not answer may carry a later decision, which would overrule a notice.
pub(super) fn has_newer_node(status: &ShowStatusResponse) -> bool {
    status.nodes.iter().any(|node| node.rules_version > status.rules_version)
}

fn rules_in_force(status: &ShowStatusResponse) -> u32 {
    status.rules_version.unwrap_or(1)
}
