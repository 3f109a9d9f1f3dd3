//! Papers are kept as long as the footage that they are about: signed forms, statements and work records.

use strongroom_custody::{Command, keeping::ExtendItem};
use strongroom_types::Reason;

use crate::{
    approvals::{cluster_with_signed_form, file_paper_command},
    chains::QIDONG,
    fixture::{Cluster, DAY, START, item_id, small_original_seal},
    holds::{hold_on_items, release},
    interruptions::{cluster_with_recording_gap, interruption, record_interruption_command},
};

fn extend(number: u8, days: i64) -> Command {
    let until = START.plus_ms(days * DAY);
    Command::ExtendItem(ExtendItem { item: item_id(number), until, reason: "行政诉讼".to_owned() })
}

/// Why an item has to be kept.
fn disposal_refusal(cluster: &Cluster, number: u8) -> Option<(Reason, String)> {
    cluster.refusal_to_dispose(number).map(|refusal| (refusal.reason, refusal.to_string()))
}

#[test]
fn a_signed_form_is_kept_as_long_as_the_footage_that_it_allowed_to_show_r_000_25a() {
    let (mut cluster, request) = cluster_with_signed_form();
    cluster.apply_expecting_request("legal-2", file_paper_command(request, 8, "head"));
    cluster.apply_ok("legal", extend(QIDONG, 4000));
    cluster.pass_time_and_tick(3900 * DAY);
    let (reason, message) = disposal_refusal(&cluster, 8).expect("the footage is still here");
    assert_eq!(reason, Reason::RetentionActive);
    assert!(message.contains(&item_id(QIDONG).to_string()), "it says for what it is kept: {message}");
    cluster.apply_ok("legal", hold_on_items("H-1", &[QIDONG]));
    cluster.pass_time_and_tick(200 * DAY);
    assert_eq!(
        disposal_refusal(&cluster, 8).map(|(reason, _)| reason),
        Some(Reason::HoldActive),
        "a hold reaches it too"
    );
    cluster.apply_ok("legal", release("H-1"));
    cluster.apply_ok("head", release("H-1"));
    assert_eq!([QIDONG, 8].map(|number| disposal_refusal(&cluster, number)), [None, None]);
}

#[test]
fn a_statement_is_kept_as_long_as_everything_of_its_activity_r_000_13() {
    let mut cluster = cluster_with_recording_gap();
    let mut row = interruption("device_fault", 20, 30);
    row.statement = Some(item_id(9));
    row.reported_to = "队长".to_owned();
    cluster.apply_ok("recorder", record_interruption_command(row));
    cluster.apply_ok("station", Command::SealOriginal(small_original_seal(10, "U1")));
    cluster.apply_ok("legal", extend(10, 4000));
    cluster.pass_time_and_tick(3900 * DAY);
    assert_eq!([1, 2].map(|number| disposal_refusal(&cluster, number)), [None, None], "only one recording is extended");
    let (reason, message) = disposal_refusal(&cluster, 9).expect("it explains the gap before that recording");
    assert_eq!(reason, Reason::RetentionActive);
    assert!(message.contains(&item_id(10).to_string()), "{message}");
    cluster.pass_time_and_tick(200 * DAY);
    assert_eq!([9, 10].map(|number| disposal_refusal(&cluster, number)), [None, None]);
}
