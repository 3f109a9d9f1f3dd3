//! Papers are kept as long as the footage that they are about: signed forms, statements and work records.

use strongroom_custody::{Command, keeping::ExtendItem};
use strongroom_types::Reason;

use crate::{
    approvals::{file, with_form},
    chains::QIDONG,
    fixture::{Cluster, DAY, START, item, small},
    holds::{on_items, release},
    interruptions::{interrupted, interruption, told},
};

fn extend(number: u8, days: i64) -> Command {
    let until = START.plus_ms(days * DAY);
    Command::ExtendItem(ExtendItem { item: item(number), until, reason: "行政诉讼".to_owned() })
}

/// Why an item has to be kept.
fn kept(cluster: &Cluster, number: u8) -> Option<(Reason, String)> {
    cluster.refusal_to_dispose(number).map(|refusal| (refusal.reason, refusal.to_string()))
}

#[test]
fn a_signed_form_is_kept_as_long_as_the_footage_that_it_allowed_to_show_r_000_25a() {
    let (mut cluster, request) = with_form();
    cluster.requested("legal-2", file(request, 8, "head"));
    cluster.done("legal", extend(QIDONG, 4000));
    cluster.pass(3900 * DAY);
    let (reason, message) = kept(&cluster, 8).expect("the footage is still here");
    assert_eq!(reason, Reason::RetentionActive);
    assert!(message.contains(&item(QIDONG).to_string()), "it says for what it is kept: {message}");
    cluster.done("legal", on_items("H-1", &[QIDONG]));
    cluster.pass(200 * DAY);
    assert_eq!(kept(&cluster, 8).map(|(reason, _)| reason), Some(Reason::HoldActive), "a hold reaches it too");
    cluster.done("legal", release("H-1"));
    cluster.done("head", release("H-1"));
    assert_eq!([QIDONG, 8].map(|number| kept(&cluster, number)), [None, None]);
}

#[test]
fn a_statement_is_kept_as_long_as_everything_of_its_activity_r_000_13() {
    let mut cluster = interrupted();
    let mut row = interruption("device_fault", 20, 30);
    row.statement = Some(item(9));
    row.reported_to = "队长".to_owned();
    cluster.done("recorder", told(row));
    cluster.done("station", Command::SealOriginal(small(10, "U1")));
    cluster.done("legal", extend(10, 4000));
    cluster.pass(3900 * DAY);
    assert_eq!([1, 2].map(|number| kept(&cluster, number)), [None, None], "only one recording is extended");
    let (reason, message) = kept(&cluster, 9).expect("it explains the gap before that recording");
    assert_eq!(reason, Reason::RetentionActive);
    assert!(message.contains(&item(10).to_string()), "{message}");
    cluster.pass(200 * DAY);
    assert_eq!([9, 10].map(|number| kept(&cluster, number)), [None, None]);
}
