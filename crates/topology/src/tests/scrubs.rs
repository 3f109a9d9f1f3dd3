//! Passes through disks: begun, gone on with, finished once.

use strongroom_types::{ItemId, UnixMillis};

use super::*;
use crate::{ScrubCounts, ScrubPosition, ScrubReport, scrubs};

fn scrub_report(place: Option<ScrubPosition>, at: i64) -> ScrubReport {
    ScrubReport {
        node: NodeId(1),
        disk: disk_id(1, 0),
        place,
        counts: ScrubCounts { shards: 7, ..ScrubCounts::default() },
        shards_on_disk: 9,
        asked_for: false,
        order: None,
        seen_at: UnixMillis(at),
    }
}

#[test]
fn a_pass_goes_on_from_where_its_node_said_it_was_and_is_recorded_when_it_is_finished() {
    let mut rows = cluster_rows(&[1], DurabilityPolicy::SurviveNode, "1+1");
    let place = ScrubPosition::Named { volume: VolumeId(3), after: Some(ItemId::new([5; 16])) };
    assert_eq!(
        apply_expecting_refusal(&mut rows, &Command::NoteScrub(scrub_report(Some(place), 1))).reason,
        Reason::WrongState,
        "none began"
    );
    assert_eq!(apply_expecting_success(&mut rows, &Command::NoteScrub(scrub_report(None, 1000))).events, []);
    assert_eq!(apply_expecting_success(&mut rows, &Command::NoteScrub(scrub_report(Some(place), 2000))).events, []);
    let row = scrubs::progress_of_disk(&rows, disk_id(1, 0)).expect("reads").expect("a pass");
    assert_eq!((row.began, row.seen_at, row.place, row.counts.shards), (UnixMillis(1000), UnixMillis(2000), place, 7));

    let done = apply_expecting_success(&mut rows, &Command::NoteScrub(scrub_report(Some(ScrubPosition::Done), 3000)));
    let [Event::ScrubFinished(row)] = done.events.as_slice() else { panic!("{done:?}") };
    assert_eq!((row.began, row.finished.map(|last| last.at)), (UnixMillis(1000), Some(UnixMillis(3000))));
    let again = apply_expecting_success(&mut rows, &Command::NoteScrub(scrub_report(Some(ScrubPosition::Done), 4000)));
    assert_eq!(again.events, [], "said twice, it is recorded once");
    apply_expecting_success(&mut rows, &Command::NoteScrub(scrub_report(None, 5000)));
    let row = scrubs::progress_of_disk(&rows, disk_id(1, 0)).expect("reads").expect("a pass");
    let last = row.finished.expect("one was finished");
    assert_eq!((row.counts, last.counts.shards), (ScrubCounts::default(), 7), "the next one begins");
}

#[test]
fn a_node_speaks_of_its_own_disks_only() {
    let mut rows = cluster_rows(&[1, 1], DurabilityPolicy::SurviveNode, "1+1");
    let other = ScrubReport { disk: disk_id(2, 0), ..scrub_report(None, 1) };
    assert_eq!(apply_expecting_refusal(&mut rows, &Command::NoteScrub(other)).reason, Reason::NotFound);
}
