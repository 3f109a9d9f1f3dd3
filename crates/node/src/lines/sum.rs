//! Works out each line from the nodes' reports. Only the node that makes a call counts its bytes, so none counts twice.
//!
//! A transfer crosses two lines, and cannot tell for which it waits. A full line strains all paths of its district, so
//! the end that has more strained paths counts as full. Where they have as many, both do.

use std::collections::{BTreeMap, BTreeSet};

use strongroom_proto::{
    cluster::LineStatus,
    peer::{PingDistrict, PingLines},
};
use strongroom_types::{DistrictName, NodeId};

use crate::line_states::{FREE, FULL, UNKNOWN};

/// A line on which every ping takes this long is full, even if no shard tries it any more.
const CHOKED_MS: u32 = 250;

#[derive(Default)]
pub(super) struct Reports {
    /// The district of each node that is not removed.
    pub(super) districts: BTreeMap<NodeId, DistrictName>,
    /// The nodes that answer.
    pub(super) told: BTreeMap<NodeId, PingLines>,
}

/// Reported calls as one district sees them, after the district at their other end.
type Paths<'a> = Vec<(&'a DistrictName, PingDistrict)>;

impl Reports {
    pub(super) fn district_of_node(&self, node_id: u64) -> Option<&DistrictName> {
        self.districts.get(&NodeId(node_id))
    }

    pub(super) fn reports_of_others(&self, own: NodeId) -> impl Iterator<Item = &PingLines> {
        self.told.iter().filter(move |(id, _)| **id != own).map(|(_, told)| told)
    }

    /// Each line, by district. A lone district has none.
    pub(super) fn line_statuses(&self) -> Vec<LineStatus> {
        let all = self.paths_by_district();
        let strained: BTreeMap<_, _> =
            all.iter().map(|(district, paths)| (*district, count_districts_with_strained_path(paths))).collect();
        let line = |(district, paths): (&&DistrictName, &Paths<'_>)| {
            let reports = self.told.keys().any(|id| self.district_of_node(id.0) == Some(*district));
            if !reports || paths.is_empty() {
                return unknown_status(district.as_str());
            }
            let calls = || paths.iter().map(|(_, calls)| calls);
            let bits =
                |kbit: fn(&PingDistrict) -> u64| calls().map(kbit).fold(0, u64::saturating_add).saturating_mul(1000);
            let is_full = paths.iter().any(|(far, calls)| calls.full && strained[district] >= strained[far]);
            let is_choked = calls().all(|calls| calls.delayed && calls.round_trip_ms >= CHOKED_MS);
            LineStatus {
                state: if is_full || is_choked { FULL } else { FREE }.to_owned(),
                out_bits_per_second: Some(bits(|calls| calls.sent_kbit_per_second)),
                in_bits_per_second: Some(bits(|calls| calls.received_kbit_per_second)),
                round_trip_ms: calls().map(|calls| i64::from(calls.round_trip_ms)).filter(|ms| *ms > 0).min(),
                ..unknown_status(district.as_str())
            }
        };
        if all.len() > 1 { all.iter().map(line).collect() } else { Vec::new() }
    }

    fn paths_by_district(&self) -> BTreeMap<&DistrictName, Paths<'_>> {
        let mut paths: BTreeMap<_, _> = self.districts.values().map(|district| (district, Vec::new())).collect();
        for (id, told) in &self.told {
            for calls in &told.districts {
                let Some((near, far)) = self.district_of_node(id.0).zip(self.district_of_node(calls.node_id)) else {
                    continue;
                };
                let mut mirrored = *calls;
                std::mem::swap(&mut mirrored.sent_kbit_per_second, &mut mirrored.received_kbit_per_second);
                paths.entry(near).or_default().push((far, *calls));
                paths.entry(far).or_default().push((near, mirrored));
            }
        }
        paths
    }
}

pub(super) fn unknown_status(district: &str) -> LineStatus {
    LineStatus { district: district.to_owned(), state: UNKNOWN.to_owned(), ..LineStatus::default() }
}

/// To how many districts the path is full or delayed.
fn count_districts_with_strained_path(paths: &Paths<'_>) -> usize {
    paths.iter().filter(|(_, calls)| calls.full || calls.delayed).map(|(far, _)| far).collect::<BTreeSet<_>>().len()
}
