//! Lines and shares from made-up reports.

use strongroom_proto::peer::PingDistrict;

use super::{
    seen::{BREAK_MS, CONCERN_MS, Lines},
    *,
};
use crate::line_states::{FREE, FULL, UNKNOWN};

/// Node n stands in district dn. `change` gets each node's number and its calls to another.
fn reports_for_districts(districts: u64, change: impl Fn(u64, &mut PingDistrict)) -> Reports {
    let mut reports = Reports::default();
    for id in 1..=districts {
        let idle = |node_id| PingDistrict { node_id, round_trip_ms: 20, ..PingDistrict::default() };
        let mut districts: Vec<_> = (1..=districts).filter(|far| *far != id).map(idle).collect();
        districts.iter_mut().for_each(|calls| change(id, calls));
        reports.districts.insert(NodeId(id), format!("d{id}").parse().expect("a name"));
        reports.told.insert(NodeId(id), PingLines { districts, ..PingLines::default() });
    }
    reports
}

fn line_states(reports: &Reports) -> Vec<String> {
    reports.line_statuses().into_iter().map(|line| line.state).collect()
}

#[test]
fn a_byte_leaves_by_one_line_and_enters_by_another() {
    let reports = reports_for_districts(3, |id, calls| {
        if id == 1 {
            (calls.sent_kbit_per_second, calls.received_kbit_per_second) = (5, calls.node_id);
        }
    });
    let rates: Vec<_> =
        reports.line_statuses().iter().map(|it| (it.out_bits_per_second(), it.in_bits_per_second())).collect();
    assert_eq!(rates, [(10_000, 5000), (2000, 5000), (3000, 5000)]);
    assert!(reports.line_statuses().iter().all(|line| line.round_trip_ms == Some(20) && !line.partial));
    assert_eq!(reports_for_districts(1, |_, _| {}).line_statuses(), []);
}

#[test]
fn the_end_with_more_strained_paths_is_full() {
    for (full, delayed, expected) in [
        (vec![(1, 2), (1, 3)], None, [FULL, FREE, FREE]),
        (vec![(1, 2)], Some((3, 2)), [FREE, FULL, FREE]),
        (vec![(1, 2)], None, [FULL, FULL, FREE]),
        (vec![], Some((1, 2)), [FREE; 3]),
    ] {
        let reports = reports_for_districts(3, |id, calls| {
            (calls.full, calls.delayed) = (full.contains(&(id, calls.node_id)), delayed == Some((id, calls.node_id)));
        });
        assert_eq!(line_states(&reports), expected, "{full:?} {delayed:?}");
    }
}

#[test]
fn a_line_that_is_too_slow_for_any_shard_is_full() {
    let reports = reports_for_districts(3, |id, calls| {
        if id == 3 || calls.node_id == 3 {
            (calls.round_trip_ms, calls.delayed) = (369, true);
        }
    });
    assert_eq!(line_states(&reports), [FREE, FREE, FULL]);
}

#[test]
fn a_district_that_reports_nothing_is_unknown() {
    let mut reports = reports_for_districts(3, |_, _| {});
    reports.told.remove(&NodeId(3));
    assert_eq!(line_states(&reports), [FREE, FREE, UNKNOWN]);
    assert_eq!(reports.line_statuses()[2].out_bits_per_second, None);
}

#[test]
fn only_other_nodes_lessen_a_share() {
    let mut reports = reports_for_districts(3, |_, _| {});
    for told in reports.told.values_mut().take(2) {
        (told.wanted_node_ids, told.uploaders) = (vec![3, 99], vec![7]);
    }
    let limit = BandwidthLimit { bits_per_second: 480_000, hours: None };
    let of = |(own, line)| share_of_limit(&reports, NodeId(own), &reports.districts[&NodeId(line)], limit);
    assert_eq!([(1, 3), (3, 3), (1, 2)].map(of), [30_000, 20_000, 60_000]);
    assert_eq!(other_node_counts_by_uploader(&reports, NodeId(1)), HashMap::from([(7, 1)]));
}

#[test]
fn a_line_is_a_concern_once_it_has_been_full_for_long_without_a_real_break() {
    let lines = Lines::default();
    let concerns = |is_full, now_ms| {
        lines.store_lines_and_return_removed(
            reports_for_districts(2, |_, calls| calls.full = is_full).line_statuses(),
            now_ms,
        );
        lines.full_line_concerns().len()
    };
    assert!((0..CONCERN_MS).step_by(10_000).all(|now_ms| concerns(now_ms != 50_000, now_ms) == 0));
    assert_eq!(concerns(true, CONCERN_MS), 2);
    assert_eq!(concerns(false, CONCERN_MS + 1), 0);
    assert_eq!(concerns(true, CONCERN_MS + BREAK_MS + 1), 0);
}
