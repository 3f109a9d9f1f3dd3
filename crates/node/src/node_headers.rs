//! The headers by which answers tell clients of the cluster's nodes.

use std::collections::BTreeMap;

use axum::http::{HeaderMap, HeaderValue};
use strongroom_proto::{GATEWAYS_HEADER, NODES_HEADER};
use strongroom_topology::{NodeRow, NodeState};
use strongroom_types::{NodeId, limits};

/// Names the nodes that serve clients.
pub(crate) fn name_serving_nodes(headers: &mut HeaderMap, nodes: &[NodeRow]) {
    let serving = choose_serving_nodes(nodes.iter());
    insert_list(headers, NODES_HEADER, serving.map(|row| row.client_address.clone()));
}

/// Names those of them that this node hears from, with their districts.
pub(crate) fn name_answering_nodes(headers: &mut HeaderMap, nodes: &[NodeRow], answers: impl Fn(NodeId) -> bool) {
    let answering = choose_serving_nodes(nodes.iter().filter(|row| answers(row.id)));
    let entry = |row: &NodeRow| format!("{} {}", row.client_address, hex::encode(row.district.as_str()));
    insert_list(headers, GATEWAYS_HEADER, answering.map(entry));
}

/// Districts take turns, so that a list which is full still has a node of the newest district.
fn choose_serving_nodes<'a>(nodes: impl Iterator<Item = &'a NodeRow>) -> impl Iterator<Item = &'a NodeRow> {
    let mut counts = BTreeMap::new();
    let mut numbered = Vec::new();
    for row in nodes.filter(|row| row.state == NodeState::InService && row.kind.serves_catalogue()) {
        let count = counts.entry(&row.district).or_insert(0_usize);
        *count += 1;
        numbered.push((*count, row));
    }
    numbered.sort_by_key(|(count, _)| *count);
    numbered.into_iter().map(|(_, row)| row).take(limits::NODES_TOLD_MAX)
}

fn insert_list(headers: &mut HeaderMap, name: &'static str, entries: impl Iterator<Item = String>) {
    if let Ok(list) = HeaderValue::from_str(&entries.collect::<Vec<_>>().join(",")) {
        headers.insert(name, list);
    }
}

#[cfg(test)]
mod tests {
    use strongroom_topology::NodeKind;

    use super::*;
    use crate::{directory::row_from_registration, jobs::testing::sample_registration};

    #[test]
    fn a_full_list_names_the_newest_district_and_no_storage_node() {
        let row = |node, district: &str| NodeRow {
            district: district.parse().expect("a name"),
            ..row_from_registration(&sample_registration(node), false)
        };
        let mut nodes: Vec<_> = (1..=40).map(|node| row(node, "old")).collect();
        nodes.push(NodeRow { kind: NodeKind::Storage, ..row(41, "new") });
        nodes.push(row(42, "new"));
        let chosen: Vec<_> = choose_serving_nodes(nodes.iter()).map(|row| row.id.0).collect();
        assert_eq!(chosen.len(), limits::NODES_TOLD_MAX);
        assert!(chosen.contains(&42) && !chosen.contains(&41), "{chosen:?}");
    }
}
