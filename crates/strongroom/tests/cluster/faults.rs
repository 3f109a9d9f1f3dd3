//! A short slice of the fault rounds on the real binary, and the proof that they would notice.
//! docs/dev/fault-testing.md says what a round is and how to play more of them.

use std::path::Path;

use strongroom_testkit::{healing, repairs, rounds};

use crate::BINARY;

#[test]
fn what_was_acknowledged_survives_kills_and_power_cuts() {
    // The first rounds of this seed hold kills of all nodes, and cuts with full loss and with torn writes.
    if let Err(failed) =
        rounds::play_fault_rounds(Path::new(BINARY), 1, 1..=8, |round, report| eprintln!("round {round}: {report}"))
    {
        panic!("seed 1 round {}: {}; kept: {:?}", failed.round, failed.why, failed.folder);
    }
}

/// The leader is replaced while another voter is away, and goes; a voter of later is wiped while who comes back first is behind.
#[test]
fn what_was_acknowledged_survives_the_repairs_of_the_group() {
    let tell = |number, repair: &repairs::Repair, _| eprintln!("repair {number}: {repair}");
    if let Err(failed) = repairs::play_voter_replacements(Path::new(BINARY), 1, 1..=2, tell) {
        panic!("seed 1 repair {}: {}; kept: {:?}", failed.round, failed.why, failed.folder);
    }
}

#[test]
fn a_cluster_that_is_struck_while_it_heals_loses_nothing_and_is_whole_again_by_itself() {
    let mut healed = 0;
    let tell = |round, report: &healing::Report| {
        eprintln!("healing {round}: {report}");
        healed += report.healed_shard_count();
    };
    if let Err(failed) = healing::play_rounds(Path::new(BINARY), 1, 1..=4, tell) {
        panic!("seed 1 healing {}: {}; kept: {:?}", failed.round, failed.why, failed.folder);
    }
    assert!(healed > 0, "no shard was moved or mended");
}

/// RustFS "relaxed", Garage by default: writes were acknowledged before they were synced.
#[test]
fn an_item_is_lost_in_a_power_cut_where_syncs_do_nothing_and_kept_where_they_count() {
    assert!(rounds::item_survives_power_cut(Path::new(BINARY), true));
    assert!(!rounds::item_survives_power_cut(Path::new(BINARY), false), "the rounds would not notice a missing sync");
}
