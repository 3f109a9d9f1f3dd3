//! Operators ask for a pass through the disks, or have them rest for a while that ends by itself.

use strongroom_custody::{
    Answer, Command, Fact,
    organisation::scrub::{self, SteerScrub},
};
use strongroom_profile::act::Act;
use strongroom_types::{Reason, limits};

use crate::fixture::Cluster;

fn steer(rest_ms: i64) -> Command {
    Command::SteerScrub(SteerScrub { rest_ms, reason: "搬迁机柜".to_owned() })
}

#[test]
fn a_rest_has_an_end_and_asking_for_a_pass_ends_it_at_once() {
    let mut cluster = Cluster::new();
    cluster.apply_ok("ops", steer(8 * 3600 * 1000));
    let until = scrub::read_orders(&cluster.rows).expect("reads").rests_until.expect("rests");
    assert!((until.ms_since(cluster.wall) - 8 * 3600 * 1000).abs() <= limits::CLOCK_GAP_MS_MAX, "{until}");
    let record = cluster.last_record();
    assert_eq!((record.act, record.fact_as_text(Fact::ReasonGiven)), (Act::ScrubSteer, Some("搬迁机柜")));

    let Answer::Recorded(seq) = cluster.apply_ok("ops", steer(0)) else { panic!("no record") };
    let orders = scrub::read_orders(&cluster.rows).expect("reads");
    assert_eq!((orders.asked, orders.rests_until), (Some(seq), None));
}

#[test]
fn nobody_lets_evidence_go_unlooked_at_for_long_or_without_a_reason() {
    let mut cluster = Cluster::new();
    for rest_ms in [-1, limits::SCRUB_REST_MS_MAX + 1, i64::MAX] {
        assert_eq!(
            cluster.apply_as("ops", steer(rest_ms)).expect_err("refused").reason,
            Reason::InvalidArgument,
            "{rest_ms}"
        );
    }
    let silent = Command::SteerScrub(SteerScrub { rest_ms: 1, reason: " ".to_owned() });
    assert_eq!(cluster.apply_as("ops", silent).expect_err("refused").reason, Reason::FieldMissing);
    assert_eq!(cluster.apply_as("legal", steer(0)).expect_err("refused").reason, Reason::RoleNotAllowed);
}
