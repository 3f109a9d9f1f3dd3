//! What `cluster upgrade` finds out about a cluster before it touches a machine.
//!
//! It asks only what the role `ops` may read, and only what every node understands: a refusal would be a record.

use strongroom_client::Client;
use strongroom_proto::archive::ListArchivesRequest;
use strongroom_proto::backup::ListFoldersRequest;
use strongroom_proto::cluster::ShowStatusResponse;
use strongroom_proto::identity::ShowConsolesRequest;
use strongroom_proto::station::{ListStationsRequest, Station};
use strongroom_types::states::Concern;

use super::inventory::Inventory;
use super::release::Release;

/// Under these rules, every node has the calls for archives and stations.
const CALLS_SINCE: u32 = 4;

/// `None` stands for unknown.
#[derive(Debug, Default)]
pub(super) struct Findings {
    /// The rules version in force.
    pub(super) rules: Option<u32>,
    pub(super) is_held: Option<bool>,
    pub(super) has_items: Option<bool>,
    pub(super) has_key_devices: Option<bool>,
    pub(super) has_archives: Option<bool>,
    pub(super) has_backups: Option<bool>,
    pub(super) has_stations: Option<bool>,
    pub(super) has_consoles: Option<bool>,
    /// Whether an `OpenID` provider is admitted.
    pub(super) has_provider: Option<bool>,
    pub(super) unreachable_nodes: Vec<String>,
    /// Those whose last report names an earlier release than the package's.
    pub(super) earlier_stations: Vec<String>,
    /// Registered consoles that the inventory lacks.
    pub(super) unlisted_consoles: Vec<String>,
}

impl Findings {
    /// Never fails: another package may be what brings a cluster back.
    pub(super) async fn fetch(
        client: &Client,
        status: &ShowStatusResponse,
        inventory: &Inventory,
        release: &Release,
    ) -> Self {
        let mut found = Self::from_status(status);
        if found.rules < Some(CALLS_SINCE) {
            return found;
        }
        found.has_archives = client.ask(ListArchivesRequest::default()).await.ok().map(|it| !it.archives.is_empty());
        found.has_backups = client.ask(ListFoldersRequest {}).await.ok().map(|it| !it.folders.is_empty());
        if let Ok(mut listed) = client.ask(ListStationsRequest::default()).await {
            listed.stations.retain(|one| one.concern_kinds.iter().all(|kind| kind != Concern::Revoked.name()));
            found.has_stations = Some(!listed.stations.is_empty());
            let is_earlier =
                |one: &Station| one.report.as_ref().is_none_or(|it| release.is_newer_than_number(&it.version));
            found.earlier_stations = listed.stations.into_iter().filter(is_earlier).map(|one| one.station).collect();
        }
        if let Ok(shown) = client.ask(ShowConsolesRequest {}).await {
            found.has_provider = Some(shown.provider.is_some());
            found.has_consoles = Some(!shown.consoles.is_empty());
            let is_unlisted = |name: &String| inventory.consoles.iter().all(|known| known.name.0.as_str() != name);
            found.unlisted_consoles =
                shown.consoles.into_iter().map(|it| it.principal_id).filter(is_unlisted).collect();
        }
        found
    }

    fn from_status(status: &ShowStatusResponse) -> Self {
        let unreachable = status.nodes.iter().filter(|node| node.is_unreachable());
        let unreachable_nodes: Vec<_> = unreachable.map(|node| node.name.clone()).collect();
        let has_key_devices = status.nodes.iter().any(|node| node.key_place.starts_with("device"));
        Self {
            rules: Some(status.rules_version.unwrap_or(1)),
            is_held: Some(false),
            has_items: Some(status.items > 0),
            has_key_devices: (has_key_devices || unreachable_nodes.is_empty()).then_some(has_key_devices),
            unreachable_nodes,
            ..Self::default()
        }
    }
}
